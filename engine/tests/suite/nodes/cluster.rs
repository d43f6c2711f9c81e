//! Nodes of several shards over in-memory disks, with boards and links as the production host keeps them.
//!
//! Invariants: same calls, same result; a link is made when the accepting node's topology admits the dialing one, and
//! stays until one of them breaks it; after a crash a process knows only what its disks and its `topology.json` hold.

use std::collections::BTreeMap;
use std::sync::Arc;

use ringraft_engine::ports::settings::LiveSettings;
use ringraft_engine::shard::board::{NodeBoard, Reloaded};
use ringraft_engine::shard::{Shard, ShardSettings};
use ringraft_engine::topology::{NodeState, Topology};
use ringraft_net::slots;
use ringraft_net::wire::{AdminReply, AdminRequest, Operation, OperationResult, Outcome, PROTOCOL_VERSION, Request};
use ringraft_raft::{Config, Membership, NodeId, Role};
use ringraft_sim::kit::{Answers, TestShard};
use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::{ValidConfig, WalConfig, WalIdentity};

pub(crate) const GROUPS: u32 = 8;
pub(crate) const SHARDS: u16 = 2;
const REPORT_TICKS: u32 = 10;
/// The setting `rebuild_after_ms` of the nodes that rebuild, in ticks.
pub(crate) const REBUILD_TICKS: u32 = 400;

pub(crate) struct Process {
    shards: Vec<TestShard>,
    board: NodeBoard,
}

pub(crate) struct Node {
    pub(crate) id: u64,
    pub(crate) process: Option<Process>,
    disks: Vec<MemDisk>,
    initial: Vec<Membership>,
    /// `topology.json`.
    kept: Arc<Topology>,
    /// It stopped because it was removed.
    pub(crate) removed: bool,
    pub(crate) leader_priority: u32,
    /// Whether the others take over the groups of a node within a test.
    pub(crate) rebuilds: bool,
    starts: u64,
}

pub(crate) struct TestCluster {
    pub(crate) nodes: Vec<Node>,
    answers: Answers,
    /// The acknowledged writes.
    pub(crate) acknowledged: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The largest number of groups that one topology change moved.
    pub(crate) moved_most: usize,
    last_seen: Option<Arc<Topology>>,
    /// The result of reloading the configuration on any node.
    pub(crate) configuration: (Option<LiveSettings>, Result<Reloaded, String>),
    /// A paused node: it receives and sends nothing, and no time passes for it.
    pub(crate) asleep: Option<u64>,
    /// A shard that receives nothing from other nodes, although its links stay up.
    pub(crate) deaf: Option<(u64, usize)>,
    /// Two nodes between which nothing arrives, although their links stay up.
    pub(crate) parted: Option<[u64; 2]>,
}

fn wal_config(node: u64, shard: u16) -> ValidConfig {
    let config = WalConfig { segment_bytes: 8 << 20, cache_bytes_max: 64 << 10, ..WalConfig::default() };
    config.validate(WalIdentity { cluster: [7; 16], node, shard: shard.into() }).expect("valid")
}

pub(crate) fn addresses(node: u64) -> Vec<String> {
    (0..SHARDS).map(|shard| format!("10.0.0.{node}:{}", 7_000 + shard)).collect()
}

fn settings(node: &Node, shard: u16) -> ShardSettings {
    let mut settings = ShardSettings::new(NodeId(node.id), shard, Arc::clone(&node.kept));
    settings.initial.clone_from(&node.initial);
    settings.shared = Arc::new(vec![(String::from("groups"), GROUPS.to_string())]);
    settings.consensus = Config {
        election_ticks_min: 10,
        election_ticks_max: 20,
        heartbeat_ticks: 2,
        append_bytes_max: 64 << 10,
        inflight_bytes_max: 1 << 20,
        uncommitted_bytes_max: 16 << 20,
        catch_up_bytes_per_tick: 2 << 10,
        lease_drift_percent: 10,
        seed: 42,
        ..settings.consensus
    };
    (settings.entry_bytes_max, settings.leader_priority) = (64 << 10, node.leader_priority);
    (settings.report_ticks, settings.first_election_ticks) = (REPORT_TICKS, 2);
    settings.incarnation = node.starts;
    settings.live.places_evenly = false; // the tests compare the topology with the ring
    (settings.live.connections_max, settings.live.commit_delay_max_us) = (4, 0);
    (settings.live.disk_stall_ticks, settings.live.digest_ticks) = (50, 5);
    settings.live.catch_up_bytes = 8 << 10;
    if node.rebuilds {
        settings.live.rebuild_after_ms = u64::from(REBUILD_TICKS) * settings.consensus.tick_us / 1_000;
    }
    settings
}

impl Node {
    fn new(id: u64, initial: Vec<Membership>, kept: Arc<Topology>) -> Self {
        let disks = (0..SHARDS).map(|shard| MemDisk::new(&wal_config(id, shard), 3)).collect();
        Self {
            id,
            process: None,
            disks,
            initial,
            kept,
            removed: false,
            leader_priority: 100,
            rebuilds: false,
            starts: 0,
        }
    }

    fn start(&mut self) {
        self.starts += 1;
        let disks = std::mem::take(&mut self.disks);
        let shards = (0..SHARDS).zip(disks).map(|(shard, disk)| {
            TestShard::start(settings(self, shard), &wal_config(self.id, shard), disk).expect("it starts")
        });
        let shards = shards.collect();
        self.process = Some(Process { shards, board: NodeBoard::new(Arc::clone(&self.kept)) });
    }

    fn crash(&mut self) {
        if let Some(process) = &mut self.process {
            let shards = process.shards.iter_mut();
            self.disks =
                shards.map(|machine| machine.shard.disk::<MemDisk>().crash(&mut |_, _| Survival::Lost)).collect();
            self.process = None;
        }
    }

    pub(crate) fn topology(&self) -> Option<&Arc<Topology>> {
        Some(self.process.as_ref()?.shards[0].shard.topology())
    }

    pub(crate) fn board(&mut self) -> &mut NodeBoard {
        &mut self.process.as_mut().expect("it runs").board
    }

    pub(crate) fn shard(&mut self, number: usize) -> &mut Shard {
        &mut self.process.as_mut().expect("it runs").shards[number].shard
    }

    /// The groups it holds a replica of.
    pub(crate) fn held(&self) -> Vec<u32> {
        let shards = self.process.iter().flat_map(|process| &process.shards);
        let mut held: Vec<u32> = shards.flat_map(|machine| machine.shard.replicas()).collect();
        held.sort_unstable();
        held
    }
}

impl TestCluster {
    pub(crate) fn new(count: u64) -> Self {
        let nodes = (1..=count).map(|node| (NodeId(node), addresses(node)));
        Self::of(Topology::initial(nodes, GROUPS, SHARDS, 3).expect("a topology"))
    }

    /// A new cluster with this first topology, whose nodes are numbered from 1.
    pub(crate) fn of(topology: Topology) -> Self {
        let count = topology.nodes().len() as u64;
        let topology = Arc::new(topology);
        let node = |id| Node::new(id, topology.memberships(), Arc::clone(&topology));
        let mut cluster = Self {
            nodes: (1..=count).map(node).collect(),
            answers: Answers::default(),
            acknowledged: BTreeMap::new(),
            moved_most: 0,
            last_seen: None,
            configuration: (None, Ok(Reloaded::default())),
            asleep: None,
            deaf: None,
            parted: None,
        };
        cluster.nodes.iter_mut().for_each(Node::start);
        cluster
    }

    pub(crate) fn node(&mut self, id: u64) -> &mut Node {
        self.nodes.iter_mut().find(|node| node.id == id).expect("a node")
    }

    pub(crate) fn crash(&mut self, id: u64) {
        self.node(id).crash();
        self.link(); // its links break, however soon it is back
    }

    /// Restarts a stopped node with its initial topology, as if its file were that old.
    pub(crate) fn start_with_the_first_topology(&mut self, id: u64) {
        let node = self.node(id);
        let addresses = (NodeId(id), addresses(id));
        node.kept = Arc::new(Topology::initial([addresses], GROUPS, SHARDS, 3).expect("a topology"));
        node.start();
    }

    pub(crate) fn start(&mut self, id: u64) {
        self.node(id).start();
    }

    /// Restarts a stopped node whose shard 0 has discarded its log. No host takes the steps of that repair.
    pub(crate) fn start_repairing(&mut self, id: u64) {
        let (node, config) = (self.node(id), wal_config(id, 0));
        node.start();
        let disk = MemDisk::new(&config, 3);
        let recovered = disk.recover(&config).expect("an empty log");
        let mut shard = Shard::repairing(settings(node, 0), config, recovered, Box::new(disk));
        let client = shard.clients().open().expect("space");
        node.process.as_mut().expect("it runs").shards[0] = TestShard { shard, client, flushing: true };
    }

    /// Starts a node with an empty directory and the topology that it would get from a member.
    pub(crate) fn boot_joining(&mut self, id: u64) {
        let known = Arc::clone(self.newest());
        let mut node = Node::new(id, Vec::new(), known);
        node.start();
        self.nodes.push(node);
    }

    /// The newest topology that any process knows.
    pub(crate) fn newest(&self) -> &Arc<Topology> {
        let known = self.nodes.iter().filter_map(Node::topology);
        known.max_by_key(|topology| topology.epoch()).expect("somebody runs")
    }

    /// Links as hosts keep them: dialed by the shard's peers, admitted by the other side's topology.
    fn link(&mut self) {
        let process = |node: &Node| node.process.as_ref().map(|process| process.shards[0].shard.admitted());
        let admitting: BTreeMap<u64, (Vec<u64>, Arc<Topology>)> = self
            .nodes
            .iter()
            .filter(|node| self.asleep != Some(node.id))
            .filter_map(|node| Some((node.id, (process(node)?, Arc::clone(node.topology()?)))))
            .collect();
        for node in &mut self.nodes {
            let (id, Some(process)) = (node.id, &mut node.process) else { continue };
            for TestShard { shard, .. } in &mut process.shards {
                let peers: Vec<NodeId> = shard.peers().nodes().collect();
                for peer in peers {
                    let other = admitting.get(&peer.0);
                    let removed = other.is_some_and(|(_, topology)| topology.removed().contains(&id));
                    let admits = |members: &[u64]| members.is_empty() || members.contains(&id);
                    let accepts = !removed && other.is_some_and(|(members, _)| admits(members));
                    match (shard.peers().is_connected(peer), accepts, removed) {
                        (false, true, _) => shard.peer_connected(peer, PROTOCOL_VERSION),
                        (false, _, true) => shard.refused_as_removed(peer),
                        // An accepted link stays until one side breaks it.
                        (true, _, _) if !admitting.contains_key(&peer.0) => shard.peer_disconnected(peer),
                        _ => {}
                    }
                }
            }
        }
    }

    pub(crate) fn tick(&mut self, ticks: u32) {
        for _ in 0..ticks {
            self.link();
            for node in self.nodes.iter_mut().filter(|node| self.asleep != Some(node.id)) {
                let Some(process) = &mut node.process else { continue };
                for TestShard { shard, .. } in &mut process.shards {
                    shard.tick();
                    shard.exchange(&mut process.board);
                }
                if let Some(asked) = process.board.reload_asked() {
                    let (live, outcome) = self.configuration.clone();
                    process.board.reloaded(asked, live, outcome);
                }
                node.kept = Arc::clone(process.board.topology());
                if process.shards.iter().any(|machine| machine.shard.is_removed()) {
                    node.removed = true;
                }
            }
            self.settle();
            for node in self.nodes.iter_mut().filter(|node| node.removed) {
                node.crash();
            }
            self.watch();
        }
    }

    /// Records how many groups each step of the controller moves.
    fn watch(&mut self) {
        let newest = Arc::clone(self.newest());
        if let Some(before) = self.last_seen.take().filter(|before| before.epoch() + 1 == newest.epoch()) {
            let groups = (1..GROUPS).map(ringraft_raft::GroupId);
            let moved = groups.filter(|group| before.replicas(*group) != newest.replicas(*group)).count();
            self.moved_most = self.moved_most.max(moved);
        }
        self.last_seen = Some(newest);
    }

    pub(crate) fn settle(&mut self) {
        for _ in 0..400 {
            let mut moved = false;
            for slot in 0..self.nodes.len() {
                for shard in 0..usize::from(SHARDS) {
                    moved |= self.turn(slot, shard);
                }
            }
            if !moved {
                return;
            }
        }
    }

    fn turn(&mut self, slot: usize, number: usize) -> bool {
        let node = &mut self.nodes[slot];
        let (from, Some(process)) = (node.id, &mut node.process) else { return false };
        if self.asleep == Some(from) {
            return false;
        }
        let machine = &mut process.shards[number];
        let mut moved = machine.turn().unwrap_or_else(|fatal| panic!("node {from} shard {number}: {fatal}"));
        let sent: Vec<_> = std::iter::from_fn(|| machine.next_sent()).collect();
        let replied: Vec<_> = std::iter::from_fn(|| machine.next_replied()).collect();
        moved |= !sent.is_empty() || !replied.is_empty();
        for (to, bytes) in sent {
            let is_parted = self.parted.is_some_and(|pair| pair.contains(&from) && pair.contains(&to.0));
            let receives = |id| self.asleep != Some(id) && self.deaf != Some((id, number)) && !is_parted;
            let target = self.nodes.iter_mut().find(|node| node.id == to.0 && receives(to.0));
            let Some(process) = target.and_then(|node| node.process.as_mut()) else { continue };
            match process.shards[number].shard.peer_bytes(NodeId(from), &bytes) {
                Ok(taken) => assert_eq!(taken, bytes.len(), "whole frames"),
                Err(reason) => {
                    assert!(reason.contains("was removed"), "{reason}");
                    let process = self.nodes[slot].process.as_mut().expect("it runs");
                    process.shards[number].shard.peer_disconnected(to);
                }
            }
        }
        replied.iter().for_each(|bytes| self.answers.take(bytes).expect("answers"));
        moved
    }

    fn send(&mut self, id: u64, shard: u16, write: impl FnOnce(&mut Vec<u8>, u32)) -> u32 {
        let (correlation, frame) = self.answers.ask(write);
        let process = self.node(id).process.as_mut().expect("it runs");
        process.shards[usize::from(shard)].receive_from_client(&frame).expect("a good frame");
        correlation
    }

    /// Sends a request for a group to a node. Returns `None` if there is no reply yet.
    pub(crate) fn ask(&mut self, id: u64, group: u32, request: &Request) -> Option<Outcome> {
        let shard = slots::shard_of_group(group, SHARDS);
        let correlation = self.send(id, shard, |out, correlation| _ = request.append_frame(out, correlation));
        self.settle();
        self.answers.replies.remove(&correlation).map(|reply| reply.outcome)
    }

    /// Sends an admin request and waits for the reply.
    pub(crate) fn administrate(&mut self, id: u64, shard: u16, request: &AdminRequest) -> AdminReply {
        let correlation = self.send(id, shard, |out, correlation| _ = request.append_frame(out, correlation));
        for _ in 0..400 {
            self.settle();
            if let Some(reply) = self.answers.admin_replies.remove(&correlation) {
                return reply;
            }
            self.tick(1);
        }
        panic!("no answer to {request:?}");
    }

    /// Sends the request to the leader of group 0, and retries until a leader executes it.
    pub(crate) fn change(&mut self, request: &AdminRequest) -> Topology {
        for _ in 0..50 {
            let leader = self.leader(0);
            match self.administrate(leader, 0, request) {
                AdminReply::Topology { text, .. } => return Topology::decode(text.as_bytes()).expect("a topology"),
                AdminReply::NotLeader { .. } => self.tick(5),
                other => panic!("{request:?}: {other:?}"),
            }
        }
        panic!("nobody does {request:?}");
    }

    /// The serving leader of a group with the highest term.
    pub(crate) fn find_leader(&self, group: u32) -> Option<u64> {
        let views = self.nodes.iter().filter_map(|node| {
            let TestShard { shard, .. } =
                node.process.as_ref()?.shards.get(usize::from(slots::shard_of_group(group, SHARDS)))?;
            let view = shard.group_views().find(|view| view.group == group)?;
            (view.role == Role::Leader && view.serving).then_some((view.hard_state.current_term, node.id))
        });
        views.max().map(|(_, node)| node)
    }

    pub(crate) fn leader(&mut self, group: u32) -> u64 {
        for _ in 0..600 {
            if let Some(node) = self.find_leader(group) {
                return node;
            }
            self.tick(1);
        }
        panic!("no leader of group {group}");
    }

    /// A key of a group.
    pub(crate) fn key(group: u32, number: u32) -> Vec<u8> {
        let keys = (0..).map(|salt| format!("k{number}-{salt}").into_bytes());
        let mut own = keys.filter(|key| slots::group_of_key(key, GROUPS) == group);
        own.next().expect("some key belongs to every group")
    }

    /// Writes a value to every group and records the acknowledged writes.
    pub(crate) fn write(&mut self, number: u32) {
        for group in 0..GROUPS {
            let leader = self.leader(group);
            let (key, value) = (Self::key(group, number), format!("v{number}").into_bytes());
            let put = Operation::Put { key: key.clone(), value: value.clone() };
            let request = Request { operations: vec![put], ..Request::default() };
            if let Some(Outcome::Done(_)) = self.ask(leader, group, &request) {
                self.acknowledged.insert(key, value);
            }
        }
    }

    pub(crate) fn machines(&mut self) -> impl Iterator<Item = &mut TestShard> {
        self.nodes.iter_mut().filter_map(|node| node.process.as_mut()).flat_map(|process| &mut process.shards)
    }

    /// Reads every acknowledged write back from the leaders.
    pub(crate) fn read_all(&mut self) {
        for (key, value) in self.acknowledged.clone() {
            let group = slots::group_of_key(&key, GROUPS);
            let request = Request { operations: vec![Operation::Get { key: key.clone() }], ..Request::default() };
            let found = (0..200).find_map(|_| {
                let leader = self.leader(group);
                let outcome = self.ask(leader, group, &request);
                self.tick(u32::from(outcome.is_none()));
                outcome.filter(|outcome| matches!(outcome, Outcome::Done(_)))
            });
            let expected = Outcome::Done(vec![OperationResult::Value(Some(value))]);
            assert_eq!(found, Some(expected), "{}", String::from_utf8_lossy(&key));
        }
    }

    /// Whether the topology matches the ring, and every running node holds exactly its assigned replicas.
    pub(crate) fn is_at_rest(&self) -> bool {
        let topology = self.newest();
        let ids = topology.nodes().iter().map(|node| (node.id, node.addresses.clone()));
        let ring = Topology::initial(ids, GROUPS, SHARDS, 3).expect("a topology");
        let groups = || (0..GROUPS).map(ringraft_raft::GroupId);
        let holds = |node: &Node| {
            let own =
                |group: &ringraft_raft::GroupId| group.0 == 0 || topology.replicas(*group).contains(&NodeId(node.id));
            node.process.is_none() || node.held() == groups().filter(own).map(|group| group.0).collect::<Vec<_>>()
        };
        topology.nodes().iter().all(|node| node.state == NodeState::Active)
            && (self.has_seats() || groups().all(|group| topology.replicas(group) == ring.replicas(group)))
            && self.nodes.iter().all(holds)
    }

    /// Whether a node has taken over another's position on the ring. The ring then does not follow from the node ids.
    fn has_seats(&self) -> bool {
        self.newest().nodes().iter().any(|node| node.seat != node.id.0)
    }

    /// Writes and ticks until the cluster is at rest.
    pub(crate) fn rest(&mut self) {
        for round in 0..3_000 {
            if self.is_at_rest() {
                return;
            }
            if round % 40 == 0 {
                self.write(10_000 + round);
            }
            self.tick(1);
        }
        let held: Vec<_> = self.nodes.iter().map(|node| (node.id, node.held())).collect();
        panic!("the cluster does not come to rest: {held:?} {:#?}", self.newest());
    }
}

pub(crate) fn add(node: u64) -> AdminRequest {
    AdminRequest::AddNode { node, addresses: addresses(node), instance: 70 + node }
}
