//! What the shards of one node share: the topology, the groups each leads, what was heard of other nodes, who introduced
//! itself, wishes, metrics, whether the node is to end.
//!
//! Every shard comes by after its tick.
//!
//! ```text
//!   shard 0 ── topology (from group 0), what other nodes report ──> board ──> every shard
//!   every shard ── groups it leads, requests ──> board ──> shard 0, which tells the other nodes
//!   shard 0 ── wishes for transfers ──> board ──> the shard of the group
//!   every shard ── its metrics and what its replicas have become, once a second ──> board ──> whoever asks for them
//! ```
//! Invariants: it is bounded by the groups and nodes there are, and `TRANSITIONS_MAX`; the topology on it never gets older; losing it loses
//! nothing that is not told again.
//! It is a plain value: the host decides how threads share it, and holds it for one exchange at a time.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use ringraft_access::Access;
use ringraft_net::slots;
use ringraft_raft::{GroupId, NodeId};

use super::introductions::Introductions;
use super::life::NodeLife;
use crate::metrics::ShardSample;
use crate::metrics::record::Transition;
use crate::ports::settings::LiveSettings;
use crate::ports::views::MembershipView;
use crate::topology::{GroupReport, Topology};

/// Wishes that may wait for one shard.
const TRANSFER_REQUESTS_MAX: usize = 64;

/// Transitions that wait to be asked for, if anybody asks; older ones are forgotten.
const TRANSITIONS_MAX: usize = 1_024;

/// What is known of a group from its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedGroup {
    /// The leader.
    pub leader: NodeId,
    /// Epoch of the newest topology that a leader of the group has acted on; 0: this one does not know yet.
    pub epoch: u64,
    /// Its members, as the leader knows them.
    pub view: MembershipView,
    /// Members that have not caught up.
    pub behind: Vec<NodeId>,
}

impl LedGroup {
    /// The same for the controller. `None`: a change of the members is not committed, and another leader may not know it.
    #[must_use]
    pub fn report(&self) -> Option<GroupReport> {
        self.view.is_committed().then(|| GroupReport {
            group: GroupId(self.view.group),
            term: self.view.term,
            epoch: self.epoch,
            leader: self.leader,
            membership: self.view.members.clone(),
            behind: self.behind.clone(),
        })
    }
}

/// Where else a node can be reached, besides its shards; empty: nowhere.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Services {
    /// Its HTTP.
    pub http: String,
    /// Its gRPC.
    pub grpc: String,
}

/// What came of a reading of the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reloaded {
    /// Settings that have new values now: key and value.
    pub changed: Vec<(String, String)>,
    /// Settings that are to have new values and get them by a restart.
    pub restart: Vec<String>,
}

/// The board's part in a reading of the configuration.
#[derive(Clone, Debug, Default)]
struct Reloading {
    live: Option<Arc<LiveSettings>>,
    asked: u64,
    done: u64,
    outcome: Option<Arc<Result<Reloaded, String>>>,
}

/// The newest that is known of each group, by group.
pub type KnownGroups = BTreeMap<u32, LedGroup>;

/// What one shard wrote.
#[derive(Clone, Debug, Default)]
struct ShardPost {
    led: Vec<LedGroup>,
    requests: u64,
    transfer_requests: Vec<(GroupId, NodeId)>,
    sample: Option<Arc<ShardSample>>,
}

/// How well the connections of this node are protected, as its host last counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Protection {
    /// When the node's certificate ends, seconds since 1970; 0: it has none.
    pub certificate_ends_s: u64,
    /// Open connections to this node that are not TLS.
    pub plain_connections: u64,
    /// All of them since its start.
    pub plain_connections_ever: u64,
}

/// Who may do what, as the node knows it.
#[derive(Clone, Debug, Default)]
struct NodeAccess {
    access: Arc<Access>,
    /// Before group 0 has said it: that nothing is known, and what the node kept.
    unconfirmed: Option<(Arc<Access>, Option<Arc<Access>>)>,
}

/// What the shards of a node share.
#[derive(Clone, Debug)]
pub struct NodeBoard {
    topology: Arc<Topology>,
    known: Arc<KnownGroups>,
    places: Vec<ShardPost>,
    services: Arc<Services>,
    protection: Protection,
    introductions: Introductions,
    users: NodeAccess,
    life: NodeLife,
    transitions: VecDeque<Transition>,
    reloading: Reloading,
}

/// A way to the board of a node, which its shards may have to lock.
pub trait Board {
    /// Uses it. To be short: others may wait.
    fn with<T>(&mut self, act: impl FnOnce(&mut NodeBoard) -> T) -> T;
}

impl Board for NodeBoard {
    fn with<T>(&mut self, act: impl FnOnce(&mut NodeBoard) -> T) -> T {
        act(self)
    }
}

impl NodeBoard {
    /// A board for a node that knows this topology.
    #[must_use]
    pub fn new(topology: Arc<Topology>) -> Self {
        let places = vec![ShardPost::default(); usize::from(topology.shards())];
        Self {
            topology,
            known: Arc::default(),
            places,
            services: Arc::default(),
            protection: Protection::default(),
            introductions: Introductions::default(),
            users: NodeAccess::default(),
            life: NodeLife::default(),
            transitions: VecDeque::new(),
            reloading: Reloading::default(),
        }
    }

    /// The same for a node that serves more than its shards do: other nodes are told.
    #[must_use]
    pub fn with_services(mut self, services: Services) -> Self {
        self.services = Arc::new(services);
        self
    }

    /// The same for a node that has met others before, or is a new founder.
    #[must_use]
    pub fn with_introductions(mut self, introductions: Introductions) -> Self {
        self.introductions = introductions;
        self
    }

    /// The same for a node of this cluster whose clients show certificates. What it kept of the users does not count at once:
    /// they may be others by now.
    #[must_use]
    pub fn with_users(mut self, cluster: [u8; 16], kept: Option<Access>) -> Self {
        let unknown = Arc::new(Access::unknown(cluster));
        self.users = NodeAccess {
            access: Arc::clone(&unknown),
            unconfirmed: Some((unknown, kept.map(|kept| Arc::new(kept.of_old())))),
        };
        self
    }

    /// Who may do what.
    #[must_use]
    pub fn access(&self) -> &Arc<Access> {
        &self.users.access
    }

    /// Whether that is what group 0 says, since this node started.
    #[must_use]
    pub fn is_access_confirmed(&self) -> bool {
        self.users.unconfirmed.is_none()
    }

    /// Group 0 says so.
    pub(super) fn set_access(&mut self, access: Arc<Access>) {
        self.users = NodeAccess { access, unconfirmed: None };
    }

    /// Whether what the node kept counts, as long as group 0 has said nothing.
    pub(super) fn count_kept_access(&mut self, counts: bool) {
        if let Some((unknown, Some(kept))) = &self.users.unconfirmed {
            self.users.access = Arc::clone(if counts { kept } else { unknown });
        }
    }

    /// Who may speak as which node.
    #[must_use]
    pub fn introductions(&self) -> &Introductions {
        &self.introductions
    }

    /// The same, for the host.
    pub fn introductions_mut(&mut self) -> &mut Introductions {
        &mut self.introductions
    }

    /// Whether the node is going to end.
    #[must_use]
    pub fn life(&self) -> &NodeLife {
        &self.life
    }

    /// The same, to give a reason for its end.
    pub fn life_mut(&mut self) -> &mut NodeLife {
        &mut self.life
    }

    /// What this node serves besides its shards.
    pub(super) fn services(&self) -> &Arc<Services> {
        &self.services
    }

    /// See [`Protection`].
    pub(super) fn protection(&self) -> Protection {
        self.protection
    }

    /// What the host counted.
    pub fn set_protection(&mut self, protection: Protection) {
        self.protection = protection;
    }

    /// The newest topology that a shard of this node knows.
    #[must_use]
    pub fn topology(&self) -> &Arc<Topology> {
        &self.topology
    }

    /// Takes the topology of a shard if it is not older; returns the board's.
    pub(super) fn meet(&mut self, topology: &Arc<Topology>, is_source: bool) -> &Arc<Topology> {
        if topology.epoch() > self.topology.epoch() || is_source && topology.epoch() == self.topology.epoch() {
            self.topology = Arc::clone(topology);
        }
        &self.topology
    }

    /// What is known of the groups that other nodes lead.
    pub(super) fn known(&self) -> &Arc<KnownGroups> {
        &self.known
    }

    pub(super) fn set_known(&mut self, known: KnownGroups) {
        self.known = Arc::new(known);
    }

    /// A shard says which groups it leads and how many requests it took since it last said so.
    pub(super) fn publish(&mut self, shard: u16, led: Vec<LedGroup>, requests: u64) {
        if let Some(place) = self.places.get_mut(usize::from(shard)) {
            (place.led, place.requests) = (led, requests);
        }
    }

    /// A shard tells what its replicas have become.
    pub(super) fn note_transitions(&mut self, transitions: impl Iterator<Item = Transition>) {
        for transition in transitions {
            if self.transitions.len() == TRANSITIONS_MAX {
                self.transitions.pop_front();
            }
            self.transitions.push_back(transition);
        }
    }

    /// What replicas of this node have become since the last call; in their order as far as they are of one group.
    pub fn take_transitions(&mut self) -> Vec<Transition> {
        self.transitions.drain(..).collect()
    }

    /// A shard shows its metrics.
    pub(super) fn publish_sample(&mut self, shard: u16, sample: ShardSample) {
        if let Some(place) = self.places.get_mut(usize::from(shard)) {
            place.sample = Some(Arc::new(sample));
        }
    }

    /// What each shard showed last, in their order; a shard that has not begun is left out.
    #[must_use]
    pub fn samples(&self) -> Vec<Arc<ShardSample>> {
        self.places.iter().filter_map(|place| place.sample.clone()).collect()
    }

    /// The groups that this node leads.
    pub(super) fn led(&self) -> impl Iterator<Item = &LedGroup> {
        self.places.iter().flat_map(|place| &place.led)
    }

    /// Requests that this node took in the last second.
    pub(super) fn requests(&self) -> u64 {
        self.places.iter().map(|place| place.requests).sum()
    }

    /// A wish that a group be led by another node, for the shard it lives in.
    pub(super) fn request_transfer(&mut self, group: GroupId, to: NodeId) {
        let shard = slots::shard_of_group(group.0, self.topology.shards());
        if let Some(place) = self.places.get_mut(usize::from(shard))
            && place.transfer_requests.len() < TRANSFER_REQUESTS_MAX
        {
            place.transfer_requests.push((group, to));
        }
    }

    pub(super) fn take_transfer_requests(&mut self, shard: u16) -> Vec<(GroupId, NodeId)> {
        self.places
            .get_mut(usize::from(shard))
            .map(|place| std::mem::take(&mut place.transfer_requests))
            .unwrap_or_default()
    }

    /// A shard wants the configuration read again; the number to ask for the outcome with.
    pub(super) fn ask_for_reload(&mut self) -> u64 {
        self.reloading.asked += 1;
        self.reloading.asked
    }

    /// The newest question that no reading has answered yet, for the host.
    #[must_use]
    pub fn reload_asked(&self) -> Option<u64> {
        (self.reloading.asked > self.reloading.done).then_some(self.reloading.asked)
    }

    /// The host has read the configuration, in answer to all questions up to `asked`.
    pub fn reloaded(&mut self, asked: u64, live: Option<LiveSettings>, outcome: Result<Reloaded, String>) {
        if let Some(live) = live {
            self.reloading.live = Some(Arc::new(live));
        }
        self.reloading.done = self.reloading.done.max(asked);
        self.reloading.outcome = Some(Arc::new(outcome));
    }

    /// The settings that shards take while they run; `None`: those that they began with.
    pub(super) fn live(&self) -> Option<&Arc<LiveSettings>> {
        self.reloading.live.as_ref()
    }

    pub(super) fn reload_outcome(&self, asked: u64) -> Option<Arc<Result<Reloaded, String>>> {
        self.reloading.outcome.clone().filter(|_| self.reloading.done >= asked)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topology(nodes: u64, changes: u64) -> Arc<Topology> {
        let nodes = (1..=nodes).map(|node| (NodeId(node), vec![format!("h{node}:1"), format!("h{node}:2")]));
        let mut topology = Topology::initial(nodes, 4, 2, 3).unwrap();
        for node in 0..changes {
            let addresses = [format!("new{node}:1"), format!("new{node}:2")];
            topology = topology.add(NodeId(90 + node), &addresses, 0).unwrap().unwrap();
        }
        Arc::new(topology)
    }

    #[test]
    fn the_topology_never_gets_older() {
        let mut board = NodeBoard::new(topology(3, 1));
        assert_eq!(board.meet(&topology(3, 0), true).epoch(), 2);
        assert_eq!(board.meet(&topology(3, 3), false).epoch(), 4);
        assert_eq!(board.meet(&topology(3, 2), true).epoch(), 4);
        let same = topology(2, 3);
        assert_ne!(board.meet(&same, false), &same, "only group 0 knows which one is committed");
        assert_eq!(board.meet(&same, true), &same);
    }

    #[test]
    fn transfer_requests_reach_the_shard_of_their_group_once_and_are_bounded() {
        let mut board = NodeBoard::new(topology(3, 0));
        board.request_transfer(GroupId(3), NodeId(2));
        assert_eq!(board.take_transfer_requests(0), []);
        assert_eq!(board.take_transfer_requests(1), [(GroupId(3), NodeId(2))]);
        assert_eq!(board.take_transfer_requests(1), []);
        (0..200).for_each(|_| board.request_transfer(GroupId(2), NodeId(1)));
        assert_eq!(board.take_transfer_requests(0).len(), TRANSFER_REQUESTS_MAX);
    }
}
