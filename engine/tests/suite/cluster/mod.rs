//! A few production shards over in-memory disks and a tiny deterministic host, for the tests of this directory.
//!
//! Invariant: nothing happens but what a test asks for; same calls, same result.

use std::collections::{BTreeMap, VecDeque};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use ringraft_engine::ports::io::Now;
use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_engine::ports::views::MembershipView;
use ringraft_engine::shard::{ShardSettings, Target, WatchSettings};
use ringraft_engine::topology::Topology;
use ringraft_net::status_report::ReplicaReport;
use ringraft_net::wire::{
    self, AdminRequest, Operation, OperationResult, Outcome, PROTOCOL_VERSION, Request, WatchRequest,
};
use ringraft_raft::{Config, Membership, NodeId, Role};
use ringraft_sim::kit::{Answers, TestShard};
use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::{ValidConfig, WalConfig, WalIdentity};

pub(crate) const GROUPS: u32 = 2;
pub(crate) const TICK_US: u64 = 10_000;
pub(crate) const LEASE_DRIFT_PERCENT: u32 = 10;

pub(crate) struct Node {
    machine: TestShard,
    pub(crate) up: bool,
    /// The node's own clock, and how far it advances per tick.
    pub(crate) clock_us: u64,
    pub(crate) tick_us: u64,
    /// How far its wall clock is ahead of the others.
    pub(crate) ahead_ms: u64,
    /// The node is paused while its clock advances. Its incoming messages are queued.
    pub(crate) paused: bool,
    inbox: Vec<(u64, Vec<u8>)>,
    pub(crate) settings: ShardSettings,
}

impl Deref for Node {
    type Target = TestShard;

    fn deref(&self) -> &TestShard {
        &self.machine
    }
}

impl DerefMut for Node {
    fn deref_mut(&mut self) -> &mut TestShard {
        &mut self.machine
    }
}

impl Node {
    pub(crate) fn show_clock(&mut self) {
        let ahead_ms = 1_700_000_000_000 - 1_000 * self.settings.node.0 + self.ahead_ms;
        let now = Now { clock_us: self.clock_us, unix_ms: self.clock_us / 1_000 + ahead_ms };
        self.machine.shard.observe_time(now);
    }
}

pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    pub(crate) answers: Answers,
    /// Clients do not read their replies.
    pub(crate) deaf: bool,
    pub(crate) cut: Vec<(u64, u64)>,
    /// The members each group is to have, once a test says so.
    pub(crate) targets: BTreeMap<u32, Target>,
    /// The leader of each group in each term.
    leaders: BTreeMap<(u32, u64), u64>,
    /// The membership reports of each group, newest last, and their delay in ticks.
    reports: BTreeMap<u32, VecDeque<Vec<(u64, MembershipView)>>>,
    pub(crate) report_delay_ticks: usize,
}

pub(crate) fn wal_config(node: u64) -> ValidConfig {
    let config = WalConfig { segment_bytes: 8 << 20, cache_bytes_max: 64 << 10, ..WalConfig::default() };
    config.validate(WalIdentity { cluster: [7; 16], node, shard: 0 }).expect("valid")
}

/// Returns `settings` with one change applied.
pub(crate) fn with(mut settings: ShardSettings, change: impl FnOnce(&mut ShardSettings)) -> ShardSettings {
    change(&mut settings);
    settings
}

/// A group is on all nodes, whatever their number.
pub(crate) fn settings(node: u64, nodes: u64) -> ShardSettings {
    settings_of(node, nodes, GROUPS)
}

pub(crate) fn settings_of(node: u64, nodes: u64, groups: u32) -> ShardSettings {
    let addressed = (1..=nodes).map(|node| (NodeId(node), vec![format!("127.0.0.1:{node}")]));
    let topology = Topology::initial(addressed, groups, 1, 64).expect("a topology");
    let mut settings = ShardSettings::new(NodeId(node), 0, Arc::new(topology));
    settings.initial = vec![Membership::new((1..=nodes).map(NodeId).collect()); groups as usize];
    settings.consensus = Config {
        election_ticks_min: 10,
        election_ticks_max: 20,
        heartbeat_ticks: 2,
        append_bytes_max: 64 << 10,
        inflight_bytes_max: 1 << 20,
        uncommitted_bytes_max: 16 << 20,
        catch_up_bytes_per_tick: 0,
        tick_us: TICK_US,
        lease_drift_percent: LEASE_DRIFT_PERCENT,
        seed: 42,
        ..settings.consensus
    };
    settings.watches = WatchSettings { ring_bytes: 64 << 10, ..WatchSettings::default() };
    (settings.entry_bytes_max, settings.peer_queue_bytes_max) = (64 << 10, 8 << 20);
    (settings.report_ticks, settings.first_election_ticks) = (20, 2);
    (settings.live.proposals_max, settings.live.connections_max) = (10_000, 16);
    (settings.live.reply_bytes_max, settings.live.commit_delay_max_us) = (1 << 20, 0);
    (settings.live.disk_stall_ticks, settings.live.digest_ticks) = (50, 5);
    settings.live.catch_up_bytes = 8 << 10;
    settings
}

pub(crate) fn start_with(settings: ShardSettings, disk: MemDisk) -> Node {
    let machine = TestShard::start(settings.clone(), &wal_config(settings.node.0), disk).expect("it starts");
    let (clock_us, inbox) = (1_000_000 * settings.node.0, Vec::new());
    Node { machine, up: true, clock_us, tick_us: TICK_US, ahead_ms: 0, paused: false, inbox, settings }
}

impl Cluster {
    pub(crate) fn new(count: u64) -> Self {
        Self::with(count, SnapshotSettings::default())
    }

    pub(crate) fn with(count: u64, snapshots: SnapshotSettings) -> Self {
        Self::founded(count, count, snapshots)
    }

    /// `count` nodes, the first `founders` of which have every group at the beginning.
    pub(crate) fn founded(count: u64, founders: u64, snapshots: SnapshotSettings) -> Self {
        Self::of((1..=count).map(|node| {
            let mut settings = settings(node, count);
            settings.initial = self::settings(node, founders).initial;
            settings.live.snapshots = snapshots;
            settings
        }))
    }

    /// `count` nodes that all hold `groups` groups.
    pub(crate) fn with_groups(count: u64, groups: u32) -> Self {
        Self::of((1..=count).map(|node| settings_of(node, count, groups)))
    }

    pub(crate) fn of(settings: impl Iterator<Item = ShardSettings>) -> Self {
        let start_one = |settings: ShardSettings| {
            let disk = MemDisk::new(&wal_config(settings.node.0), 3);
            start_with(settings, disk)
        };
        let nodes = settings.map(start_one).collect();
        let mut cluster = Self {
            nodes,
            answers: Answers::default(),
            deaf: false,
            cut: vec![],
            targets: BTreeMap::new(),
            leaders: BTreeMap::new(),
            reports: BTreeMap::new(),
            report_delay_ticks: 0,
        };
        cluster.link_all();
        cluster
    }

    pub(crate) fn link_all(&mut self) {
        let count = self.nodes.len() as u64;
        for from in 1..=count {
            for to in (1..=count).filter(|to| *to != from) {
                if self.nodes[to as usize - 1].up && self.nodes[from as usize - 1].up {
                    self.nodes[from as usize - 1].shard.peer_connected(NodeId(to), PROTOCOL_VERSION);
                }
            }
        }
    }

    /// Runs disks, turns and deliveries until the cluster is idle.
    pub(crate) fn settle(&mut self) {
        for _ in 0..400 {
            let mut moved = false;
            for slot in 0..self.nodes.len() {
                moved |= self.turn(slot);
            }
            if !moved {
                return;
            }
        }
    }

    pub(crate) fn turn(&mut self, slot: usize) -> bool {
        let node = &mut self.nodes[slot];
        if !node.up || node.paused {
            return false;
        }
        node.show_clock();
        let mut moved = node.turn().unwrap_or_else(|fatal| panic!("node {}: {fatal}", slot + 1));
        while let Some((to, bytes)) = self.nodes[slot].next_sent() {
            self.deliver(slot as u64 + 1, to.0, &bytes);
            moved = true;
        }
        while !self.deaf
            && let Some(bytes) = self.nodes[slot].next_replied()
        {
            self.answers.take(&bytes).expect("answers");
            moved = true;
        }
        moved
    }

    pub(crate) fn deliver(&mut self, from: u64, to: u64, bytes: &[u8]) {
        let target = &mut self.nodes[to as usize - 1];
        if target.up && !self.cut.contains(&(from, to)) {
            if target.paused {
                return target.inbox.push((from, bytes.to_vec()));
            }
            target.show_clock();
            let taken = target.shard.peer_bytes(NodeId(from), bytes).expect("frames of a peer");
            assert_eq!(taken, bytes.len(), "whole frames");
        }
    }

    pub(crate) fn tick(&mut self, ticks: u32) {
        for _ in 0..ticks {
            for node in self.nodes.iter_mut().filter(|node| node.up) {
                node.clock_us += node.tick_us;
                if !node.paused {
                    node.show_clock();
                    node.shard.tick();
                }
            }
            self.settle();
            self.follow_targets();
            self.note_leaders();
        }
    }

    /// At most one node leads a group in a term.
    fn note_leaders(&mut self) {
        for (slot, node) in self.nodes.iter().enumerate().filter(|(_, node)| node.up) {
            for view in node.shard.group_views().filter(|view| view.role == Role::Leader) {
                let (group, term, own) = (view.group, view.hard_state.current_term, slot as u64 + 1);
                let leader = *self.leaders.entry((group, term)).or_insert(own);
                assert_eq!(leader, own, "two leaders of group {group} in term {term}");
            }
        }
    }

    /// Stands in for the topology and reports of a real cluster: gives replicas their target, creates missing replicas,
    /// and drops those that a leader reports as removed.
    fn follow_targets(&mut self) {
        for (group, target) in self.targets.clone() {
            let up = self.nodes.iter().enumerate().filter(|(_, node)| node.up);
            let views = up.filter_map(|(slot, node)| Some((slot as u64 + 1, node.shard.membership(group)?))).collect();
            let reports = self.reports.entry(group).or_default();
            reports.push_back(views);
            let old = reports.len().saturating_sub(1 + self.report_delay_ticks);
            reports.drain(..old);
            let views = &reports[0];
            for (slot, node) in self.nodes.iter_mut().enumerate().filter(|(_, node)| node.up) {
                let own = NodeId(slot as u64 + 1);
                node.shard.set_target(group, target.clone());
                let here = node.shard.replicas().any(|held| held == group);
                let belongs = target.voters().contains(&own) || target.learners().contains(&own);
                if belongs && !here {
                    let made = node.shard.create_replica(group);
                    assert!(made.as_ref().is_ok_and(|()| true) || made.is_err_and(|error| error.is_retryable()));
                } else if here && !belongs {
                    let received = views.iter().filter(|(from, _)| !self.cut.contains(&(*from, own.0)));
                    for proof in received.filter_map(|(_, view)| view.excludes(own)) {
                        let _ = node.shard.drop_replica(group, proof); // it may be too early
                    }
                }
            }
        }
    }

    /// Sets a group's target.
    pub(crate) fn retarget(&mut self, group: u32, voters: &[u64], learners: &[u64]) {
        let ids = |nodes: &[u64]| nodes.iter().copied().map(NodeId).collect();
        self.targets.insert(group, Target::new(ids(voters), ids(learners)).expect("a target"));
    }

    /// Whether all running nodes have the group's target members and replicas, with no change pending.
    pub(crate) fn is_settled(&self, group: u32) -> bool {
        let target = &self.targets[&group];
        let numbers = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
        let (voters, learners) = (numbers(target.voters()), numbers(target.learners()));
        let leads = |node: &Node| {
            node.up
                && node.shard.status().groups.iter().any(|status| {
                    status.group == group
                        && status.change == "settled"
                        && status.voters == voters
                        && status.learners == learners
                })
        };
        let holds = |slot: usize| {
            let own = slot as u64 + 1;
            let held = self.nodes[slot].shard.replicas().any(|held| held == group);
            !self.nodes[slot].up || held == (voters.contains(&own) || learners.contains(&own))
        };
        self.nodes.iter().any(leads) && (0..self.nodes.len()).all(holds)
    }

    /// Ticks until the group is at its target.
    pub(crate) fn settle_members(&mut self, group: u32) {
        for _ in 0..2_000 {
            if self.is_settled(group) {
                return;
            }
            self.tick(1);
        }
        let all: Vec<_> = self.nodes.iter().map(|node| (node.up, node.shard.status())).collect();
        panic!("group {group} does not come to {:?}: {all:#?}", self.targets[&group]);
    }

    pub(crate) fn status(&self, node: u64, group: u32) -> ReplicaReport {
        let found =
            self.nodes[node as usize - 1].shard.status().groups.into_iter().find(|status| status.group == group);
        found.unwrap_or_else(|| panic!("node {node} has a replica of group {group}"))
    }

    pub(crate) fn leader(&mut self, group: u32) -> u64 {
        for _ in 0..200 {
            if let Some(node) = self.find_leader(group) {
                return node;
            }
            self.tick(1);
        }
        panic!("no leader of group {group}");
    }

    /// The node that leads in the highest term, if any does.
    pub(crate) fn find_leader(&self, group: u32) -> Option<u64> {
        let up = self.nodes.iter().enumerate().filter(|(_, node)| node.up);
        let all = up.flat_map(|(slot, node)| node.shard.group_views().map(move |view| (slot as u64 + 1, view)));
        let leaders = all.filter(|(_, view)| view.group == group && view.role == Role::Leader && view.serving);
        leaders.max_by_key(|(_, view)| view.hard_state.current_term).map(|(node, _)| node)
    }

    pub(crate) fn send(&mut self, node: u64, request: &Request) -> u32 {
        let (correlation, frame) = self.answers.ask(|out, number| _ = request.append_frame(out, number));
        self.client_frame(node, &frame);
        correlation
    }

    fn client_frame(&mut self, node: u64, frame: &[u8]) {
        let target = &mut self.nodes[node as usize - 1];
        target.show_clock();
        target.receive_from_client(frame).expect("a good frame");
    }

    pub(crate) fn ask(&mut self, node: u64, request: &Request) -> Option<Outcome> {
        let correlation = self.send(node, request);
        self.settle();
        self.answers.replies.remove(&correlation).map(|reply| reply.outcome)
    }

    /// Lets the clients read their replies from now on.
    pub(crate) fn listen(&mut self) {
        self.deaf = false;
        for slot in 0..self.nodes.len() {
            let (mut bytes, id) = (Vec::new(), self.nodes[slot].client);
            assert!(self.nodes[slot].shard.clients().take_outgoing(id, &mut bytes));
            self.answers.take(&bytes).expect("answers");
        }
    }

    /// Starts a watch at a node. Its events are collected with the answers.
    pub(crate) fn watch(&mut self, node: u64, request: &WatchRequest) -> u32 {
        let (correlation, frame) = self.answers.ask(|out, number| _ = request.append_frame(out, number));
        self.client_frame(node, &frame);
        self.settle();
        correlation
    }

    /// Ends a watch.
    pub(crate) fn unwatch(&mut self, node: u64, correlation: u32) {
        let mut frame = Vec::new();
        wire::append_unwatch(&mut frame, correlation);
        self.client_frame(node, &frame);
        self.settle();
    }

    /// Sends an admin request. The reply is collected with the answers.
    pub(crate) fn administrate(&mut self, node: u64, request: &AdminRequest) -> u32 {
        let (correlation, frame) = self.answers.ask(|out, number| _ = request.append_frame(out, number));
        self.nodes[node as usize - 1].receive_from_client(&frame).expect("a good frame");
        correlation
    }

    pub(crate) fn crash(&mut self, node: u64) {
        let slot = node as usize - 1;
        self.nodes[slot].up = false;
        for other in 0..self.nodes.len() {
            if other != slot && self.nodes[other].up {
                self.nodes[other].shard.peer_disconnected(NodeId(node));
            }
        }
    }

    /// Resumes a paused node and delivers its queued messages at once.
    pub(crate) fn resume(&mut self, node: u64) {
        let slot = node as usize - 1;
        self.nodes[slot].paused = false;
        for (from, bytes) in std::mem::take(&mut self.nodes[slot].inbox) {
            self.deliver(from, node, &bytes);
        }
    }

    pub(crate) fn restart(&mut self, node: u64) {
        let disk = self.disk_now(node);
        self.restart_with(node, disk);
    }

    /// What a node would find if its power failed now.
    pub(crate) fn disk_now(&mut self, node: u64) -> MemDisk {
        self.nodes[node as usize - 1].shard.disk::<MemDisk>().crash(&mut |_, _| Survival::Lost)
    }

    pub(crate) fn restart_with(&mut self, node: u64, disk: MemDisk) {
        let slot = node as usize - 1;
        let (clock_us, incarnation) = (self.nodes[slot].clock_us, self.nodes[slot].settings.incarnation + 1);
        self.nodes[slot].settings.incarnation = incarnation;
        self.nodes[slot] = start_with(self.nodes[slot].settings.clone(), disk);
        self.nodes[slot].clock_us = clock_us;
        self.link_all();
    }
}

pub(crate) fn put(key: &str, value: &str) -> Request {
    Request { operations: vec![Operation::Put { key: key.into(), value: value.into() }], ..Request::default() }
}

pub(crate) fn get(key: &str) -> Request {
    Request { operations: vec![Operation::Get { key: key.into() }], ..Request::default() }
}

pub(crate) fn value(value: &str) -> Option<Outcome> {
    Some(Outcome::Done(vec![OperationResult::Value(Some(value.into()))]))
}

pub(crate) fn group_of(key: &str) -> u32 {
    ringraft_net::slots::group_of_key(key.as_bytes(), GROUPS)
}
