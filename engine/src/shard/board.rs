//! The state that the shards of one node share: the topology, the groups that each leads, reports of other nodes,
//! introductions, leadership transfer requests, metrics, and whether the node is shutting down.
//!
//! Every shard reads and updates it after its tick.
//!
//! ```text
//!   shard 0 ── topology (from group 0), reports of other nodes ──> board ──> every shard
//!   every shard ── groups it leads, requests ──> board ──> shard 0, which reports to the other nodes
//!   shard 0 ── transfer requests ──> board ──> the shard of the group
//!   every shard ── its memory; the host ── the budget and the volume ──> board ──> every shard
//!   every shard ── metrics and replica transitions, once a second ──> board ──> other threads
//! ```
//! Invariants: its size is bounded by the numbers of groups and nodes, and by `TRANSITIONS_MAX`. Its topology never
//! goes back. It is soft state: anything lost is published again.
//! It is a plain value. The host decides how threads share it, and locks it for one exchange at a time.

pub(crate) mod saving;

pub use self::saving::Save;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use ringraft_access::Access;
use ringraft_net::condition::Condition;
use ringraft_net::slots;
use ringraft_net::wire::Inventory;
use ringraft_raft::{GroupId, NodeId};

use self::saving::Saved;
use super::lifecycle::introductions::Introductions;
use super::lifecycle::shutdown::NodeLife;
use super::observe::disk_queue::Flushes;
use crate::background::Activity;
use crate::capacity::disk::{ShardFiles, VolumeShare};
use crate::capacity::memory::{MemoryUse, loadable_bytes};
use crate::metrics::ShardSample;
use crate::metrics::record::Transition;
use crate::ports::cluster_protocol::ClusterProtocol;
use crate::ports::promise_record::PromiseRecord;
use crate::ports::settings::LiveSettings;
use crate::ports::views::MembershipView;
use crate::topology::{GroupReport, Topology};

/// Limit on pending transfer requests per shard.
const TRANSFER_REQUESTS_MAX: usize = 64;

/// Limit on transitions that wait to be collected. The oldest are dropped.
const TRANSITIONS_MAX: usize = 1_024;

/// A group as reported by its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedGroup {
    /// The leader.
    pub leader: NodeId,
    /// Epoch of the newest topology that any leader of the group has acted on; 0 if this leader does not know it yet.
    pub epoch: u64,
    /// The group's members, as the leader knows them.
    pub view: MembershipView,
    /// Members that have not caught up.
    pub behind: Vec<NodeId>,
}

impl LedGroup {
    /// The report for the controller. `None` while a membership change is uncommitted: the next leader may not have it.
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

/// The addresses of a node's gateway. An empty address means that the service is off.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Services {
    /// The HTTP address.
    pub http: String,
    /// The gRPC address.
    pub grpc: String,
}

/// The result of reloading the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reloaded {
    /// Settings that have new values now: key and value.
    pub changed: Vec<(String, String)>,
    /// Changed settings that take effect only after a restart.
    pub restart: Vec<String>,
}

/// How a running node differs from its configuration file and its binary on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unapplied {
    /// The settings whose new values wait for a restart.
    pub(crate) settings: Vec<String>,
    /// The binary on the disk is not the one that runs.
    pub(crate) has_new_program: bool,
    /// What is wrong with the configuration that was read last.
    pub(crate) problem: Option<String>,
}

impl Unapplied {
    pub(super) fn needs_restart(&self) -> Vec<String> {
        self.settings.iter().cloned().chain(self.has_new_program.then(|| String::from("program"))).collect()
    }
}

/// Reload requests, and the result of the latest reload.
#[derive(Clone, Debug, Default)]
struct Reloading {
    live: Option<Arc<LiveSettings>>,
    asked: u64,
    done: u64,
    outcome: Option<Arc<Result<Reloaded, String>>>,
}

/// The latest report on each group, by group id.
pub type KnownGroups = BTreeMap<u32, LedGroup>;

/// One shard's section of the board.
#[derive(Clone, Debug, Default)]
struct ShardPost {
    led: Vec<LedGroup>,
    pinned: Vec<u32>,
    inventory: Inventory,
    requests: u64,
    /// What the shard sends to peers and clients in a report interval.
    sent_bytes: u64,
    flushes: Flushes,
    transfer_requests: Vec<(GroupId, NodeId)>,
    sample: Option<Arc<ShardSample>>,
    /// `None` while the shard loads its snapshots.
    memory: Option<MemoryUse>,
    /// The node's free memory at the time when this shard last took its share of it.
    left_bytes: Option<i64>,
    /// The least disk space that the shard needs for its data to grow; `None` while the shard starts.
    needed_bytes: Option<u64>,
    activity: Activity,
}

/// The memory and disk space that are available to a node, as its host last measured them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Resources {
    /// The memory budget; 0 if there is none.
    pub memory_budget_bytes: u64,
    /// The memory of the machine, or the limit of the cgroup; 0 if it is not known.
    pub memory_limit_bytes: u64,
    /// The memory of the process that the kernel cannot take back.
    pub resident_bytes: u64,
    /// The additional memory that is charged to the process's cgroup, mostly for socket buffers.
    pub kernel_bytes: u64,
    /// For each shard: the bytes of its files, plus its share of the free space of their volume. Empty if unknown.
    pub volume_bytes: Vec<u64>,
    /// For each shard: the volume that it is on, and the bytes of its files. Empty if no shards share a volume.
    pub files: Vec<ShardFiles>,
    /// Whether a quota limits the node to less than the volume's free space.
    pub is_under_quota: bool,
}

/// The node's TLS statistics, as the host last counted them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Protection {
    /// When the node's certificate expires, in seconds since 1970; 0 if it has none.
    pub certificate_ends_s: u64,
    /// Open connections to this node that are not TLS.
    pub plain_connections: u64,
    /// Connections without TLS since the node started.
    pub plain_connections_ever: u64,
}

/// The access permissions, as the node knows them.
#[derive(Clone, Debug, Default)]
struct NodeAccess {
    access: Arc<Access>,
    /// Until group 0 supplies the permissions: the placeholder for unknown permissions, and the permissions stored on disk.
    unconfirmed: Option<(Arc<Access>, Option<Arc<Access>>)>,
}

/// The state that the shards of a node share.
#[derive(Clone, Debug)]
pub struct NodeBoard {
    topology: Arc<Topology>,
    known: Arc<KnownGroups>,
    /// A shard has published a group that it has just won. Shard 0 then reports at once.
    pub(super) has_new_leader: bool,
    /// The other nodes whose `leader_priority` is 0.
    pub(super) last_resorts: Arc<[NodeId]>,
    posts: Vec<ShardPost>,
    services: Arc<Services>,
    protection: Protection,
    resources: Resources,
    introductions: Introductions,
    users: NodeAccess,
    life: NodeLife,
    transitions: VecDeque<Transition>,
    reloading: Reloading,
    pub(crate) unapplied: Arc<Unapplied>,
    /// The setting `zone`.
    pub zone: String,
    /// Whether an operator has asked the node to lead no group.
    pub(crate) is_drained: bool,
    /// The oldest protocol version of the members, as far as any shard knows it.
    pub(super) cluster_protocol: ClusterProtocol,
    /// What the shards want in `promises.json`.
    pub(crate) promises: PromiseRecord,
    pub(super) saved: Saved,
    /// The node was asked to stop. It may still serve for its `stop_delay_ms`.
    pub(crate) is_stopping: bool,
}

/// Access to a node's board, which may involve a lock.
pub trait Board {
    /// Calls `act` with the board. Keep it short, because other shards may be waiting.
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
        let posts = vec![ShardPost::default(); usize::from(topology.shards())];
        Self {
            saved: Saved::at_start(&topology),
            topology,
            known: Arc::default(),
            has_new_leader: false,
            last_resorts: Arc::default(),
            posts,
            services: Arc::default(),
            protection: Protection::default(),
            resources: Resources::default(),
            introductions: Introductions::default(),
            users: NodeAccess::default(),
            life: NodeLife::default(),
            transitions: VecDeque::new(),
            reloading: Reloading::default(),
            unapplied: Arc::default(),
            zone: String::new(),
            is_drained: false,
            cluster_protocol: ClusterProtocol::default(),
            promises: PromiseRecord::default(),
            is_stopping: false,
        }
    }

    /// Sets the gateway's addresses, which are reported to other nodes.
    #[must_use]
    pub fn with_services(mut self, services: Services) -> Self {
        self.services = Arc::new(services);
        self
    }

    /// Sets the introductions of a node that has met others before, or is a new founder.
    #[must_use]
    pub fn with_introductions(mut self, introductions: Introductions) -> Self {
        self.introductions = introductions;
        self
    }

    /// Sets up access control for a node whose clients present certificates. The stored permissions `kept` do not apply at
    /// once, because they may be outdated.
    #[must_use]
    pub fn with_users(mut self, cluster: [u8; 16], kept: Option<Access>) -> Self {
        let unknown = Arc::new(Access::unknown(cluster));
        self.users = NodeAccess {
            access: Arc::clone(&unknown),
            unconfirmed: Some((unknown, kept.map(|kept| Arc::new(kept.of_old())))),
        };
        self
    }

    /// The current access permissions.
    #[must_use]
    pub fn access(&self) -> &Arc<Access> {
        &self.users.access
    }

    /// Whether the permissions were read from group 0 since this node started.
    #[must_use]
    pub fn is_access_confirmed(&self) -> bool {
        self.users.unconfirmed.is_none()
    }

    /// The epoch of the permissions stored on disk; 0 if there are none, or once group 0 has supplied the permissions.
    pub(super) fn kept_access_epoch(&self) -> u64 {
        self.users.unconfirmed.as_ref().and_then(|(_, kept)| kept.as_ref()).map_or(0, |kept| kept.epoch())
    }

    /// Sets the permissions that were read from group 0.
    pub(super) fn set_access(&mut self, access: Arc<Access>) {
        self.users = NodeAccess { access, unconfirmed: None };
    }

    /// Sets whether the stored permissions apply while group 0 has not supplied any.
    pub(super) fn count_kept_access(&mut self, counts: bool) {
        if let Some((unknown, Some(kept))) = &self.users.unconfirmed {
            self.users.access = Arc::clone(if counts { kept } else { unknown });
        }
    }

    /// The known instances, which decide which process may connect as which node.
    #[must_use]
    pub fn introductions(&self) -> &Introductions {
        &self.introductions
    }

    /// Mutable access to the introductions, for the host.
    pub fn introductions_mut(&mut self) -> &mut Introductions {
        &mut self.introductions
    }

    /// The node's shutdown state.
    #[must_use]
    pub fn life(&self) -> &NodeLife {
        &self.life
    }

    /// Mutable access to the shutdown state, to set a reason for stopping.
    pub fn life_mut(&mut self) -> &mut NodeLife {
        &mut self.life
    }

    /// The addresses of this node's gateway.
    pub(super) fn services(&self) -> &Arc<Services> {
        &self.services
    }

    /// See [`Protection`].
    pub(super) fn protection(&self) -> Protection {
        self.protection
    }

    /// Stores the host's TLS statistics.
    pub fn set_protection(&mut self, protection: Protection) {
        self.protection = protection;
    }

    pub(crate) fn resources(&self) -> &Resources {
        &self.resources
    }

    /// Mutable access to the measured resources, for the host.
    pub fn resources_mut(&mut self) -> &mut Resources {
        &mut self.resources
    }

    /// Publishes a shard's memory use, and returns the sum over all shards. A shard that is still starting counts with
    /// the memory that it may load.
    pub(super) fn share_memory(&mut self, shard: u16, memory: MemoryUse) -> MemoryUse {
        self.posts.get_mut(usize::from(shard)).into_iter().for_each(|post| post.memory = Some(memory));
        let promised_bytes = loadable_bytes(self.resources().memory_budget_bytes / self.posts.len().max(1) as u64);
        let starting = MemoryUse { promised_bytes, is_freeing: true, ..MemoryUse::default() };
        self.posts.iter().fold(MemoryUse::default(), |sum, post| sum + post.memory.unwrap_or(starting))
    }

    /// Records that a shard takes an equal share of the node's free memory, `left_bytes`, until its next tick. Returns
    /// the total by which the other shards' shares exceed that share, because they were taken when more memory was
    /// free. The other shards may have spent this excess without publishing it yet.
    pub(super) fn take_share(&mut self, shard: u16, left_bytes: i64) -> u64 {
        self.posts.get_mut(usize::from(shard)).into_iter().for_each(|post| post.left_bytes = Some(left_bytes));
        let earlier = self.posts.iter().filter_map(|post| post.left_bytes);
        earlier.map(|bytes| bytes.saturating_sub(left_bytes).max(0).unsigned_abs() / self.posts.len() as u64).sum()
    }

    /// Publishes the space that a shard needs, and returns its part of its volume; `None` if the host has not measured that.
    pub(super) fn share_volume(&mut self, shard: u16, needed_bytes: u64) -> Option<VolumeShare> {
        let (at, Resources { volume_bytes, files, .. }) = (usize::from(shard), &self.resources);
        self.posts.get_mut(at)?.needed_bytes = Some(needed_bytes);
        let even = VolumeShare { own_bytes: *volume_bytes.get(at)?, lent_bytes: 0 };
        let Some(own) = files.get(at) else { return Some(even) };
        let all = files.iter().zip(&self.posts).zip(volume_bytes).filter(|((files, _), _)| files.volume == own.volume);
        let uses = all.clone().map(|((files, post), _)| (files.bytes, post.needed_bytes.unwrap_or(files.bytes)));
        Some(VolumeShare::of(all.map(|(_, bytes)| bytes).sum(), (own.bytes, needed_bytes), &uses))
    }

    /// The newest topology that a shard of this node knows.
    #[must_use]
    pub fn topology(&self) -> &Arc<Topology> {
        &self.topology
    }

    /// Adopts a shard's topology if it is newer, or equally new and from the source. Returns the board's topology.
    pub(super) fn meet(&mut self, topology: &Arc<Topology>, is_source: bool) -> &Arc<Topology> {
        if topology.epoch() > self.topology.epoch() || is_source && topology.epoch() == self.topology.epoch() {
            self.topology = Arc::clone(topology);
        }
        &self.topology
    }

    /// The latest reports of the groups' leaders.
    pub(super) fn known(&self) -> &Arc<KnownGroups> {
        &self.known
    }

    pub(super) fn set_known(&mut self, known: KnownGroups) {
        self.known = Arc::new(known);
    }

    /// Publishes the groups that a shard leads.
    pub(super) fn publish_groups(&mut self, shard: u16, led: Vec<LedGroup>, pinned: Vec<u32>) {
        if let Some(post) = self.posts.get_mut(usize::from(shard)) {
            post.led = led;
            post.pinned = pinned;
        }
    }

    /// Publishes the condition of a shard, and the sizes of the groups that it leads.
    pub(super) fn publish_inventory(&mut self, shard: u16, inventory: Inventory) {
        if let Some(post) = self.posts.get_mut(usize::from(shard)) {
            post.inventory = inventory;
        }
    }

    /// The inventories of all shards together.
    pub(super) fn inventory(&self) -> Inventory {
        let all = || self.posts.iter().map(|post| &post.inventory);
        Inventory {
            condition: all().fold(Condition::default(), |sum, inventory| sum | inventory.condition),
            groups: all().flat_map(|inventory| inventory.groups.iter().copied()).collect(),
        }
    }

    /// Publishes the requests that a shard has taken in a report interval.
    pub(super) fn publish_requests(&mut self, shard: u16, requests: u64) {
        if let Some(post) = self.posts.get_mut(usize::from(shard)) {
            post.requests = requests;
        }
    }

    /// Publishes what a shard sends in a report interval, and returns what the other shards send.
    pub(super) fn exchange_sent_bytes(&mut self, shard: u16, sent_bytes: u64) -> u64 {
        let Some(post) = self.posts.get_mut(usize::from(shard)) else { return 0 };
        post.sent_bytes = sent_bytes;
        self.posts.iter().map(|post| post.sent_bytes).sum::<u64>() - sent_bytes
    }

    pub(super) fn post_flushes(&mut self, shard: u16, flushes: Flushes) {
        if let Some(post) = self.posts.get_mut(usize::from(shard)) {
            post.flushes = flushes;
        }
    }

    /// The flushes of each shard in its last report interval.
    pub(super) fn flushes(&self) -> impl Iterator<Item = Flushes> {
        self.posts.iter().map(|post| post.flushes)
    }

    /// Queues the transitions of a shard's replicas.
    pub(super) fn note_transitions(&mut self, transitions: impl Iterator<Item = Transition>) {
        for transition in transitions {
            if self.transitions.len() == TRANSITIONS_MAX {
                self.transitions.pop_front();
            }
            self.transitions.push_back(transition);
        }
    }

    /// Takes the transitions since the last call. They are ordered within each group.
    pub fn take_transitions(&mut self) -> Vec<Transition> {
        self.transitions.drain(..).collect()
    }

    /// Publishes a shard's metrics.
    pub(super) fn publish_sample(&mut self, shard: u16, sample: ShardSample) {
        if let Some(post) = self.posts.get_mut(usize::from(shard)) {
            post.sample = Some(Arc::new(sample));
        }
    }

    /// Posts the background work of a shard, and returns the work of the other shards.
    pub(super) fn exchange_activity(&mut self, shard: u16, own: Activity) -> Activity {
        let mut others = Activity::default();
        for (number, post) in (0..).zip(&mut self.posts) {
            if number == shard {
                post.activity = own;
            } else {
                others = others.with(post.activity);
            }
        }
        others
    }

    /// The latest sample of each shard, in shard order. Shards without a sample are omitted.
    #[must_use]
    pub fn samples(&self) -> Vec<Arc<ShardSample>> {
        self.posts.iter().filter_map(|post| post.sample.clone()).collect()
    }

    /// How many further nodes may fail, by the samples of all shards. It is 0 while a shard has published none, because
    /// nothing is known of that shard's groups.
    #[must_use]
    pub fn failures_survived(&self) -> u32 {
        let of_shard = |post: &ShardPost| post.sample.as_ref().map_or(0, |sample| sample.failures_survived);
        self.posts.iter().map(of_shard).min().unwrap_or(0)
    }

    /// The groups that this node leads.
    pub(super) fn led(&self) -> impl Iterator<Item = &LedGroup> {
        self.posts.iter().flat_map(|post| &post.led)
    }

    /// The groups that this node leads because an operator has pinned them to it.
    pub(super) fn pinned(&self) -> impl Iterator<Item = u32> {
        self.posts.iter().flat_map(|post| &post.pinned).copied()
    }

    /// Requests that this node took in the last second.
    pub(super) fn requests(&self) -> u64 {
        self.posts.iter().map(|post| post.requests).sum()
    }

    /// Queues a leadership transfer request for the group's shard.
    pub(super) fn request_transfer(&mut self, group: GroupId, to: NodeId) {
        let shard = slots::shard_of_group(group.0, self.topology.shards());
        if let Some(post) = self.posts.get_mut(usize::from(shard))
            && post.transfer_requests.len() < TRANSFER_REQUESTS_MAX
        {
            post.transfer_requests.push((group, to));
        }
    }

    pub(super) fn take_transfer_requests(&mut self, shard: u16) -> Vec<(GroupId, NodeId)> {
        self.posts
            .get_mut(usize::from(shard))
            .map(|post| std::mem::take(&mut post.transfer_requests))
            .unwrap_or_default()
    }

    /// Requests a configuration reload. Returns a number with which to fetch the result.
    pub(super) fn ask_for_reload(&mut self) -> u64 {
        self.reloading.asked += 1;
        self.reloading.asked
    }

    /// The number of the newest reload request, if the host has not served it yet.
    #[must_use]
    pub fn reload_asked(&self) -> Option<u64> {
        (self.reloading.asked > self.reloading.done).then_some(self.reloading.asked)
    }

    /// Stores the result of a reload, which answers all requests up to `asked`.
    pub fn reloaded(&mut self, asked: u64, live: Option<LiveSettings>, outcome: Result<Reloaded, String>) {
        if let Some(live) = live {
            self.reloading.live = Some(Arc::new(live));
        }
        self.reloading.done = self.reloading.done.max(asked);
        self.reloading.outcome = Some(Arc::new(outcome));
    }

    /// The reloaded settings for the shards; `None` if the initial ones still apply.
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
    fn the_shares_of_all_shards_fit_into_what_is_left() {
        let mut board = NodeBoard::new(topology(3, 0));
        assert_eq!([board.take_share(0, 1_000), board.take_share(1, 1_000)], [0, 0]);
        // Shard 0 has spent its 500 bytes. Shard 1 may have spent the other 500.
        assert_eq!(board.take_share(0, 500), 500 / 2);
        assert_eq!([board.take_share(1, 500), board.take_share(0, 500)], [0, 0]);
    }

    #[test]
    fn the_worst_shard_decides_how_many_nodes_may_fail_and_one_that_starts_is_the_worst() {
        let mut board = NodeBoard::new(topology(5, 0));
        let mut after_sample = |shard: usize, failures_survived| {
            board.posts[shard].sample = Some(Arc::new(ShardSample { failures_survived, ..ShardSample::default() }));
            board.failures_survived()
        };
        assert_eq!([after_sample(0, 2), after_sample(1, 1), after_sample(1, 2)], [0, 1, 2]);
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
