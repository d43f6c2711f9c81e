//! All that the Redis front end sees of its shard, and what it may ask of it.
//!
//! It reads groups and routes, and writes only to clients and counters. It reaches neither the disk nor a peer.

use ringraft_net::limits::Limits;
use ringraft_net::protocols::{RequestEnd, RequestProtocol, RequestTime};
use ringraft_net::slots;
use ringraft_net::status_report::Counters;
use ringraft_net::wire::HealthReport;
use ringraft_raft::{GroupId, NodeId};

use super::cluster;
use crate::group::Group;
use crate::metrics::group_requests::{GroupRequests, RequestKind};
use crate::metrics::record::Tally;
use crate::metrics::requests::RequestStats;
use crate::ports::clients::{Clients, ConnectionId, Requester};
use crate::ports::io::Now;
use crate::ports::peers::Peers;
use crate::shard::control::Leaders;
use crate::shard::groups::Groups;
use crate::shard::port::ShardPort;
use crate::shard::requests::batch::RequestBatch;
use crate::shard::settings::ShardSettings;
use crate::verdict::Verdict;

/// What the shard must do for the front end.
pub(in crate::shard) enum RedisAction {
    /// Admit these requests.
    Submit(ConnectionId, RequestBatch),
    /// Make no entry in this group until its proposed writes are applied.
    Pause(GroupId),
    /// Put the request that was just admitted before the other queued writes of its group.
    Prefer(GroupId, Requester),
}

/// The shard, as the front end sees it.
pub(in crate::shard) struct RedisPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a Groups,
    pub(super) leaders: &'a Leaders,
    pub(super) peers: &'a Peers,
    pub(super) health: &'a HealthReport,
    /// Neither memory nor disk space is short.
    pub(super) has_credit: bool,
    pub(super) now: Now,
    pub(super) ticks: u64,
    pub(super) is_stopping: bool,
    pub(super) clients: &'a mut Clients,
    pub(super) counters: &'a mut Counters,
    pub(super) tally: &'a mut Tally,
    requests: &'a mut RequestStats,
    group_requests: &'a mut GroupRequests,
    pub(super) more_work: &'a mut bool,
}

/// Where a group's requests are served.
pub(super) enum Responder {
    Here,
    At(String),
    Unknown,
}

impl<'a> RedisPort<'a> {
    #[inline]
    pub(in crate::shard) fn new(shard: ShardPort<'a>, leaders: &'a Leaders) -> Self {
        let ShardPort { settings, groups, io, ticks, stopping } = shard;
        let (now, peers, health) = (io.now(), &io.peers, io.capacity.health());
        let (clients, counters, tally) = (&mut io.clients, &mut io.counters, &mut io.metrics.tally);
        Self {
            settings,
            groups,
            leaders,
            peers,
            health,
            has_credit: io.capacity.has_credit(0),
            now,
            ticks,
            is_stopping: stopping,
            clients,
            counters,
            tally,
            requests: &mut io.metrics.requests,
            group_requests: &mut io.metrics.group_requests,
            more_work: &mut io.more_work,
        }
    }

    /// Counts a command that no group answers.
    pub(super) fn count(&mut self, end: RequestEnd, time: Option<RequestTime>) {
        self.requests.record(RequestProtocol::Redis, end, time);
    }

    /// Counts a script for the group of its slot.
    pub(super) fn count_script(&mut self, slot: u16, is_read_only: bool) {
        let kind = if is_read_only { RequestKind::Read } else { RequestKind::Write };
        self.group_requests.count(self.group_of(slot), kind);
    }

    pub(super) fn limits(&self) -> Limits {
        self.settings.limits.client()
    }

    pub(super) fn group_of(&self, slot: u16) -> GroupId {
        GroupId(slots::group_of_slot(slot, self.settings.groups))
    }

    pub(super) fn leads(&self, group: GroupId) -> bool {
        self.groups.get(group).is_some_and(Group::is_leader)
    }

    /// Whether this shard leads a group, and is not handing it over.
    pub(super) fn keeps_leading(&self, group: GroupId) -> bool {
        self.groups.get(group).is_some_and(|replica| replica.is_leader() && replica.core().transfer_target().is_none())
    }

    /// How many ticks a command waits for its group to get a leader.
    pub(super) fn leader_wait_ticks(&self) -> u64 {
        2 * u64::from(self.settings.consensus.election_ticks_max)
    }

    pub(super) fn leads_any(&self) -> bool {
        self.groups.iter().any(Group::is_leader)
    }

    /// Where the requests for a group are served.
    pub(super) fn responder(&self, group: GroupId, reads_here: bool) -> Responder {
        let serves = |replica: &Group| {
            // A client may have learnt of this replica before it fell ill.
            replica.is_leader() || reads_here && (self.may_serve(replica) || self.reachable_leader(group).is_none())
        };
        if self.groups.get(group).is_some_and(serves) {
            return Responder::Here;
        }
        let shard = slots::shard_of_group(group.0, self.settings.shards);
        let is_own = |node| node == self.settings.node && shard == self.settings.shard;
        let leader = self.reachable_leader(group).filter(|node| !is_own(*node));
        let node = leader.and_then(|node| self.settings.topology.node(node));
        match node.and_then(|node| node.addresses.get(usize::from(shard))) {
            Some(address) => Responder::At(cluster::plain(address)),
            None => Responder::Unknown,
        }
    }

    /// The group's leader, if it is reachable. A local replica takes precedence over reports.
    pub(super) fn reachable_leader(&self, group: GroupId) -> Option<NodeId> {
        let leader = match self.groups.get(group) {
            Some(replica) => replica.core().leader(),
            None => self.leaders.of(group, self.settings, self.groups),
        };
        leader.filter(|node| self.is_reachable(*node))
    }

    /// The master that clients are shown for a group. Without a leader that is one of its members, which redirects to the
    /// next leader or waits for it.
    pub(super) fn shown_master(&self, group: GroupId) -> Option<NodeId> {
        let member = || self.settings.topology.replicas(group).iter().copied().find(|node| self.is_reachable(*node));
        self.reachable_leader(group).or_else(member)
    }

    fn may_serve(&self, replica: &Group) -> bool {
        Verdict::of(self.peers.table.own_condition | replica.condition()).may_serve
    }

    /// Whether clients may be told to read from the replicas on another node.
    pub(super) fn is_offered(&self, node: NodeId) -> bool {
        self.groups.ids().all(|group| self.peers.table.verdict_in(group, node).may_serve)
    }

    pub(super) fn is_reachable(&self, node: NodeId) -> bool {
        node == self.settings.node || self.peers.is_connected(node)
    }
}
