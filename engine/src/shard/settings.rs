//! The settings of a shard.
//!
//! `config` derives them from a node's configuration. Code without one starts from [`ShardSettings::new`].
//! Invariant: a value keeps its name from the configuration to its use, and appears here only once.

use std::sync::Arc;
use std::time::Duration;

use ringraft_access::Document;
use ringraft_net::tls::Mode;
use ringraft_raft::{Config, GroupId, Membership, NodeId};

use crate::limits::Limits;
use crate::ports::promise_record::PromiseRecord;
use crate::ports::protocol_error::UnusableTopology;
use crate::ports::settings::LiveSettings;
use crate::topology::Topology;

/// All settings of one shard.
#[derive(Clone, Debug)]
pub struct ShardSettings {
    /// This node.
    pub node: NodeId,
    /// This shard's number.
    pub shard: u16,
    /// Shards of every node.
    pub shards: u16,
    /// Groups of the cluster.
    pub groups: u32,
    /// The newest topology that this node knows. It names the peers and their addresses.
    pub topology: Arc<Topology>,
    /// The initial members of each group, by group. They are the same on every founder and at every start. An initial
    /// member holds a replica from its first start, unless its log records a drop. Empty on a node that joined later.
    pub initial: Vec<Membership>,
    /// The settings that all nodes share, for nodes that join.
    pub shared: Arc<Vec<(String, String)>>,
    /// Bounds on frames, keys, values and sessions, which all nodes share.
    pub limits: Limits,
    /// The base configuration of every group's Raft core; see [`ShardSettings::core`].
    pub consensus: Config,
    /// Bytes of requests in one entry.
    pub entry_bytes_max: usize,
    /// Unsent bytes per peer.
    pub peer_queue_bytes_max: usize,
    /// Among the nodes that could lead a group, those with the highest priority are preferred.
    pub leader_priority: u32,
    /// Limits on watches and their history.
    pub watches: WatchSettings,
    /// Ticks between two reports to other nodes: a second.
    pub report_ticks: u32,
    /// Ticks after which the preferred node of a brand-new group starts the first election.
    pub first_election_ticks: u32,
    /// Identifies this run of the node's process. No two runs of a node share it.
    pub incarnation: u64,
    /// Tells the shard's log from its earlier and later ones.
    pub log_id: u64,
    /// The node's `promises.json` at the start.
    pub promises: PromiseRecord,
    /// Settings for authentication.
    pub security: SecuritySettings,
    /// Each script is charged this time, and not its CPU time. The simulator sets it, so that a run repeats exactly.
    pub script_time: Option<Duration>,
    /// The reloadable settings.
    pub live: LiveSettings,
}

/// Settings for authentication and for unpredictable session ids.
#[derive(Clone, Debug, Default)]
pub struct SecuritySettings {
    /// The cluster id, by which node certificates are recognized.
    pub cluster: [u8; 16],
    /// Which connections use TLS.
    pub tls: Mode,
    /// The users that the leader of group 0 stores if the cluster has none yet.
    pub first_users: Option<Document>,
    /// The source of random numbers. Without one, session ids are predictable.
    pub random: Option<fn() -> u64>,
}

impl ShardSettings {
    /// The shortest election timeout.
    pub(super) fn election_us(&self) -> u64 {
        u64::from(self.consensus.election_ticks_min) * self.consensus.tick_us
    }

    /// The time after which a disk that finishes nothing is stalled.
    pub(super) fn stall_us(&self) -> u64 {
        u64::from(self.live.disk_stall_ticks) * self.consensus.tick_us
    }

    /// The other nodes of the topology.
    pub(super) fn others(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.topology.nodes().iter().map(|node| node.id).filter(|node| *node != self.node)
    }

    /// Whether a group runs on this shard.
    pub(super) fn has_group(&self, group: u32) -> bool {
        group % u32::from(self.shards) == u32::from(self.shard)
    }

    /// The ticks of this many report intervals.
    pub(super) fn reports(&self, count: u64) -> u64 {
        count * u64::from(self.report_ticks.max(1))
    }

    pub(super) fn is_report_due(&self, ticks: u64) -> bool {
        ticks.is_multiple_of(self.reports(1))
    }

    /// Decodes a topology of this cluster, as this node sees it. `None` if the node knows a newer one.
    pub(super) fn decode(&self, text: &[u8]) -> Result<Option<Topology>, UnusableTopology> {
        let topology = Topology::decode(text)?;
        if topology.groups() != self.groups {
            return Err(UnusableTopology::Size { found: topology.groups(), own: self.groups });
        }
        Ok((topology.epoch() >= self.topology.epoch()).then(|| topology.with_shards(self.shards)).transpose()?)
    }

    /// The settings of a founder with this topology. All other values are the defaults of the node configuration.
    #[must_use]
    pub fn new(node: NodeId, shard: u16, topology: Arc<Topology>) -> Self {
        Self {
            node,
            shard,
            shards: topology.shards(),
            groups: topology.groups(),
            initial: topology.memberships(),
            topology,
            shared: Arc::default(),
            limits: Limits::default(),
            consensus: Config {
                election_ticks_min: 20,
                election_ticks_max: 40,
                heartbeat_ticks: 4,
                append_bytes_max: 1 << 20,
                inflight_bytes_max: 8 << 20,
                catch_up_bytes_per_tick: (8 << 20) / 40,
                uncommitted_bytes_max: 64 << 20,
                tick_us: 25_000,
                lease_drift_percent: 100,
                ..Config::new(node, 0)
            },
            entry_bytes_max: 256 << 10,
            peer_queue_bytes_max: 32 << 20,
            leader_priority: 100,
            watches: WatchSettings::default(),
            report_ticks: 40,
            first_election_ticks: FIRST_ELECTION_TICKS,
            incarnation: 1,
            log_id: 0,
            promises: PromiseRecord::default(),
            security: SecuritySettings::default(),
            script_time: None,
            live: LiveSettings::default(),
        }
    }

    /// The configuration of a group's core: each has its own election jitter.
    #[must_use]
    pub fn core(&self, group: GroupId) -> Config {
        Config { seed: self.consensus.seed ^ (u64::from(group.0) << 32) ^ self.node.0, ..self.consensus }
    }
}

/// The default of `first_election_ticks`: long enough for the links to come up.
pub const FIRST_ELECTION_TICKS: u32 = 8;

/// Limits on watches and their history.
#[derive(Clone, Copy, Debug)]
pub struct WatchSettings {
    /// Limit on the watches of all clients of a shard. A watch that covers all groups of the shard counts once.
    pub watches_max: usize,
    /// Bytes of the latest changes kept in a shard; each group has an equal part.
    pub ring_bytes: usize,
}

/// A group's minimum share of [`WatchSettings::ring_bytes`], however many groups there are.
const RING_BYTES_MIN: usize = 16 << 10;

impl WatchSettings {
    /// Bytes of the latest changes kept for each of `groups` groups on nodes of `shards` shards.
    pub(super) fn bytes_of_group(&self, groups: u32, shards: u16) -> usize {
        let groups_here = groups.div_ceil(u32::from(shards.max(1))).max(1) as usize;
        (self.ring_bytes / groups_here).max(RING_BYTES_MIN)
    }
}

impl Default for WatchSettings {
    /// The defaults of the node configuration.
    fn default() -> Self {
        Self { watches_max: 16_384, ring_bytes: 4 << 20 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_share_the_memory_and_each_has_some() {
        let settings = WatchSettings { watches_max: 1, ring_bytes: 1 << 20 };
        assert_eq!(settings.bytes_of_group(1, 1), 1 << 20);
        assert_eq!(settings.bytes_of_group(9, 2), (1 << 20) / 5);
        assert_eq!(settings.bytes_of_group(16_384, 1), RING_BYTES_MIN);
    }
}
