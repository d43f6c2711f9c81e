//! The control plane of a shard. Every shard follows the topology, which shard 0 reads from group 0.
//!
//! It runs after each tick.
//!
//! ```text
//!   group 0's state machine ── key \0ringraft/topology ──> shard 0 ──> NodeBoard ──> every shard: adopt
//!   adopt: update links, addresses and group targets; create missing replicas; drop unwanted ones, given a proof
//! ```
//! Invariants:
//! - A shard adopts only the node's initial topology or one from group 0's log, and never an older one. A newer
//!   topology reported by a peer only adds contacts (`contacts.rs`).
//! - A replica is dropped only if its group's leader has proved that it is no longer needed.
//! - Between exchanges, a shard keeps acting on its previous information.
//!
//! Reports between nodes are in `gossip.rs`, and the decisions of group 0's leader in `lead.rs`.

mod access;
mod contacts;
mod gossip;
mod lead;

use std::collections::BTreeSet;
use std::sync::Arc;

use ringraft_net::wire;
use ringraft_raft::{GroupId, NodeId};
use ringraft_wal::Disk;

use self::access::ShardAccess;
use self::gossip::Gossip;
use self::lead::Lead;
use super::board::{KnownGroups, NodeBoard, Protection, Services};
use super::replicas::ReplicaError;
use super::rules;
use super::{Shard, ShardSettings, Target};
use crate::group::Group;
use crate::group::leadership::LeaderChange;
use crate::ports::fatal::Fatal;
use crate::state_machine::TOPOLOGY_KEY;
use crate::topology::{CONTROL_GROUP, Topology};

pub use self::contacts::Contact;
pub use self::gossip::{ElsewhereStatus, NodeStatus};
pub(super) use self::lead::TopologyChange;

/// A shard's knowledge of the cluster, apart from the topology.
#[derive(Debug, Default)]
pub(super) struct Control {
    /// The latest reports of the groups' leaders.
    known: Arc<KnownGroups>,
    /// The addresses of this node's gateway.
    services: Arc<Services>,
    protection: Protection,
    gossip: Gossip,
    lead: Lead,
    users: ShardAccess,
    /// The topology text in the local replica of group 0.
    stored: Option<Vec<u8>>,
    /// `last_applied` of group 0 when it was read.
    read_at: u64,
    /// The nodes that this shard links to.
    contacts: Arc<Vec<Contact>>,
    /// Nodes that refused this node's latest link because it was removed.
    refused_by: BTreeSet<NodeId>,
    /// The request count at the last report.
    requests_reported: u64,
    /// The tick at which the latest link came up.
    linked_at: u64,
    /// The same for the latest link to a node that this shard has no report of.
    awaits_since: u64,
}

impl<D: Disk> Shard<D> {
    /// Exchanges state with the node's other shards. The host calls it after each tick.
    pub fn exchange(&mut self, board: &mut NodeBoard) {
        let is_source = self.settings.shard == 0;
        self.control.known = Arc::clone(board.known());
        self.control.services = Arc::clone(board.services());
        self.control.protection = board.protection();
        if is_source {
            self.read_topology();
            self.tell_access(board);
        }
        self.take_access(board);
        let newest = Arc::clone(board.meet(&self.settings.topology, is_source));
        if newest != self.settings.topology {
            self.adopt(newest);
        }
        if self.has_new_contacts() {
            self.meet_contacts();
        }
        self.founding.follow(board.introductions(), self.ticks);
        for (group, to) in board.take_transfer_requests(self.settings.shard) {
            if let Some(replica) = self.groups.get_mut(group) {
                replica.change_leader(LeaderChange::Prefer(to), &mut self.io);
            }
        }
        self.exchange_reloads(board);
        self.exchange_room(board);
        if self.is_report_due() {
            self.publish(board);
            self.io.metrics.end_second();
            board.publish_sample(self.settings.shard, self.sample());
            board.note_transitions(self.io.metrics.take_transitions());
            self.follow_topology();
        }
        if is_source {
            self.tell_and_forget(board);
            self.lead_cluster(board);
            self.settle_access();
        }
    }

    /// The node's TLS statistics.
    pub(super) fn protection(&self) -> Protection {
        self.control.protection
    }

    /// The topology this shard acts on.
    #[must_use]
    pub fn topology(&self) -> &Arc<Topology> {
        &self.settings.topology
    }

    /// The nodes that this shard links to. The `Arc` is replaced only when the list changes.
    #[must_use]
    pub fn contacts(&self) -> &Arc<Vec<Contact>> {
        &self.control.contacts
    }

    /// Whether this node was permanently removed, according to group 0's log or to a majority of the other nodes that
    /// it last knew. A minority may be wrong or impostors, so the node then idles and keeps its data. Other removed
    /// nodes may still talk to it.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        let (topology, me) = (&self.settings.topology, self.settings.node);
        if topology.removed().binary_search(&me.0).is_ok() {
            return true;
        }
        let others = topology.nodes().iter().map(|node| node.id).filter(|node| *node != me);
        let refused = |node: &NodeId| self.control.refused_by.contains(node);
        !self.control.refused_by.is_empty() && 2 * others.clone().filter(refused).count() > others.count()
    }

    /// Records that a peer, dialed at its topology address, refused the link because this node was removed.
    pub fn refused_as_removed(&mut self, by: NodeId) {
        if self.settings.topology.node(by).is_some() {
            self.control.refused_by.insert(by);
        }
    }

    /// Records that a peer accepted the link.
    pub(super) fn taken_by(&mut self, node: NodeId) {
        self.control.refused_by.remove(&node);
    }

    /// The nodes that may link to this one. Empty, meaning any node, if it reaches no node of its topology and does not
    /// lead group 0: those nodes may all be gone, and a node that dials in may know more.
    #[must_use]
    pub fn admitted(&self) -> Vec<u64> {
        let topology = &self.settings.topology;
        let others = || topology.nodes().iter().map(|node| node.id).filter(|node| *node != self.settings.node);
        let reaches_some = others().any(|node| self.io.peers.is_connected(node));
        let knows_some = others().next().is_some();
        let leads = self.groups.get(CONTROL_GROUP).is_some_and(Group::is_leader);
        let is_alone = !reaches_some && !leads && (knows_some || self.settings.shard == 0);
        if is_alone {
            return Vec::new();
        }
        let contacts = self.control.contacts.iter().map(|contact| contact.node.0);
        std::iter::once(self.settings.node.0).chain(contacts).collect()
    }

    /// The topology as clients see it, with the leaders that are known here.
    #[must_use]
    pub fn client_topology(&self) -> wire::Topology {
        let topology = &self.settings.topology;
        let nodes = topology.nodes().iter();
        let nodes = nodes.map(|node| wire::NodeInfo { node: node.id.0, addresses: node.addresses.clone() }).collect();
        let mut leaders = vec![None; self.settings.groups as usize];
        for (group, known) in self.control.known.iter() {
            leaders[*group as usize] = Some(known.leader.0);
        }
        for group in self.groups.iter() {
            if let Some(leader) = group.core().leader() {
                leaders[group.id().0 as usize] = Some(leader.0);
            }
        }
        let epoch = topology.epoch();
        wire::Topology { epoch, groups: self.settings.groups, shards: self.settings.shards, nodes, leaders }
    }

    pub(super) fn is_report_due(&self) -> bool {
        self.ticks.is_multiple_of(u64::from(self.settings.report_ticks.max(1)))
    }

    /// Reads the topology from group 0 if new entries were applied.
    fn read_topology(&mut self) {
        let Some(replica) = self.groups.get(CONTROL_GROUP) else { return };
        let read_at = replica.state.last_applied();
        if read_at == self.control.read_at {
            return;
        }
        self.control.read_at = read_at;
        let text = replica.state.machine().get(TOPOLOGY_KEY);
        if text == self.control.stored.as_deref() {
            return;
        }
        let text = text.map(<[u8]>::to_vec);
        let decoded = text.as_deref().map(|text| self.settings.decode(text));
        self.control.stored = text;
        match decoded {
            Some(Ok(topology)) if topology.epoch() >= self.settings.topology.epoch() => self.adopt(Arc::new(topology)),
            Some(Ok(_)) | None => {} // this node stored a newer topology before it restarted
            Some(Err(error)) => self.io.storage.fail(Fatal::Topology(error)),
        }
    }

    /// Switches to a new topology.
    fn adopt(&mut self, topology: Arc<Topology>) {
        if topology == self.settings.topology {
            return;
        }
        self.settings.topology = topology;
        self.meet_contacts();
        self.follow_topology();
    }

    /// Updates the links to match the topology and the reported nodes.
    fn meet_contacts(&mut self) {
        let contacts = self.find_contacts();
        if contacts != *self.control.contacts {
            let nodes: Vec<NodeId> = contacts.iter().map(|contact| contact.node).collect();
            self.set_peers(&nodes);
            self.control.contacts = Arc::new(contacts);
        }
    }

    /// Updates targets and replicas to match the topology. Steps that fail now are retried in a later report interval.
    fn follow_topology(&mut self) {
        if self.is_removed() {
            return;
        }
        let topology = Arc::clone(&self.settings.topology);
        for group in self.groups.ids() {
            let voters = topology.replicas(group);
            // Every node is a member of group 0, and learns from it that it is one.
            let belongs = group == CONTROL_GROUP || voters.contains(&self.settings.node);
            match (belongs, self.groups.get(group).is_some()) {
                (true, false) if let Err(error @ ReplicaError::Full(_)) = self.create_replica(group.0) => {
                    self.io
                        .warnings
                        .state("creating replicas", format!("this node cannot take group {} yet: {error}", group.0));
                }
                (false, true) => self.drop_if_proved(group),
                _ => {}
            }
            if let Ok(target) = Target::new(voters.to_vec(), topology.learners(group)) {
                self.set_target(group.0, target.of_epoch(topology.epoch()));
            }
        }
    }

    fn drop_if_proved(&mut self, group: GroupId) {
        // Trust only another node's report: this node's own, from when it led, may be stale.
        let known = self.control.known.get(&group.0).filter(|known| known.leader != self.settings.node);
        if let Some(proof) = rules::proof_of_removal(known.map(|known| &known.view), self.settings.node) {
            // This fails while the replica is in contact with a leader, or if its log extends beyond the proof.
            let _ = self.drop_replica(group.0, proof);
        }
    }

    /// A redirect for a group that is not led here: its known leader, or else another node that should hold it.
    pub(super) fn leader_hint(&self, group: GroupId) -> Option<u64> {
        let me = self.settings.node;
        let others = || self.settings.topology.replicas(group).iter().copied().find(|node| *node != me);
        self.known_leader(group).filter(|node| *node != me).or_else(others).map(|node| node.0)
    }

    /// The group's leader, if known.
    pub(super) fn known_leader(&self, group: GroupId) -> Option<NodeId> {
        let here = self.groups.get(group).and_then(|replica| replica.core().leader());
        let known = || self.control.known.get(&group.0).map(|known| known.leader);
        here.or_else(known).filter(|node| self.settings.topology.node(*node).is_some())
    }
}

impl ShardSettings {
    /// Decodes a topology, and checks that its numbers of groups and shards match this cluster.
    fn decode(&self, text: &[u8]) -> Result<Topology, String> {
        let topology = Topology::decode(text).map_err(|error| error.to_string())?;
        let (groups, shards) = (topology.groups(), topology.shards());
        if (groups, shards) != (self.groups, self.shards) {
            let (own_groups, own_shards) = (self.groups, self.shards);
            return Err(format!(
                "it has {groups} groups and {shards} shards, this cluster has {own_groups} and {own_shards}"
            ));
        }
        Ok(topology)
    }
}
