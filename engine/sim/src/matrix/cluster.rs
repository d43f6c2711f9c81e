//! Three production shards over disk images, driven until they are idle.
//!
//! The network loses nothing and disk operations complete at once: only the disk contents are under test.
//! Invariant: the same images give the same run.

use std::sync::Arc;

use ringraft_engine::shard::ShardSettings;
use ringraft_engine::topology::Topology;
use ringraft_net::wire::{Operation, OperationResult, Outcome, PROTOCOL_VERSION, Request};
use ringraft_raft::{Config as ConsensusConfig, NodeId};
use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::meta::Meta;
use ringraft_wal::{Recovered, ValidConfig, WalConfig, WalIdentity};

use super::image::Image;
use crate::kit::{Answers, TestShard};

/// Nodes of the cluster.
pub const NODES: usize = 3;
/// Groups, all on the one shard of each node.
pub(super) const GROUPS: u32 = 2;

/// Ticks after which a majority must have a leader.
const LEADER_TICKS_MAX: usize = 400;
/// Rounds of turns and deliveries after which a cluster must be quiet.
const ROUNDS_MAX: usize = 2_000;

/// Small segments, so that a short log fills several.
#[must_use]
pub fn config(node: usize) -> ValidConfig {
    let config = WalConfig {
        block_bytes: 512,
        segment_bytes: 24 * 512,
        segments_max: 16,
        segments_ready: 2,
        batch_bytes_max: 4 * 512,
        record_bytes_max: 8 * 512,
        flushes_in_flight_max: 2,
        backlog_bytes_max: 64 << 10,
        cache_bytes_max: 1 << 10,
    };
    let identity = WalIdentity { cluster: *b"matrix of faults", node: node as u64 + 1, shard: 0 };
    config.validate(identity).unwrap_or_else(|error| panic!("{error}"))
}

fn settings(node: usize) -> ShardSettings {
    let addressed = (1..=NODES as u64).map(|node| (NodeId(node), vec![format!("n{node}:1")]));
    let topology = Topology::initial(addressed, GROUPS, 1, NODES as u32).unwrap_or_else(|error| panic!("{error}"));
    let mut settings = ShardSettings::new(NodeId(node as u64 + 1), 0, Arc::new(topology));
    settings.consensus = ConsensusConfig {
        election_ticks_min: 10,
        election_ticks_max: 20,
        heartbeat_ticks: 2,
        append_bytes_max: 16 << 10,
        inflight_bytes_max: 64 << 10,
        uncommitted_bytes_max: 64 << 10,
        catch_up_bytes_per_tick: 0,
        seed: 7,
        ..settings.consensus
    };
    (settings.entry_bytes_max, settings.first_election_ticks) = (1 << 10, 2);
    settings.live.commit_delay_max_us = 0;
    settings
}

/// The cluster; a node that did not start is `None`.
pub(super) struct MatrixCluster {
    nodes: Vec<Option<TestShard>>,
    answers: Answers,
}

fn disk_of(image: &Image, config: &ValidConfig) -> MemDisk {
    let mut disk = MemDisk::new(config, 0);
    disk.files_mut().clone_from(&image.files);
    disk
}

impl MatrixCluster {
    /// Starts the nodes whose logs can be recovered.
    pub(super) fn start(images: &[(&Image, Option<Recovered>)]) -> Self {
        let start = |(node, (image, recovered)): (usize, &(&Image, Option<Recovered>))| {
            let config = config(node);
            let started = TestShard::start(settings(node), &config, disk_of(image, &config));
            recovered.is_some().then(|| started.unwrap_or_else(|error| panic!("{error}")))
        };
        let nodes = images.iter().enumerate().map(start).collect();
        let mut cluster = Self { nodes, answers: Answers::default() };
        let up: Vec<usize> = (0..NODES).filter(|node| cluster.nodes[*node].is_some()).collect();
        for from in &up {
            for to in up.iter().filter(|to| *to != from) {
                cluster.node(*from).shard.peer_connected(NodeId(*to as u64 + 1), PROTOCOL_VERSION);
            }
        }
        cluster
    }

    fn node(&mut self, node: usize) -> &mut TestShard {
        self.nodes[node].as_mut().unwrap_or_else(|| panic!("a node that is down was asked"))
    }

    /// Completes disk operations and delivers messages until the cluster is idle.
    pub(super) fn settle(&mut self) -> Result<(), String> {
        for _ in 0..ROUNDS_MAX {
            let mut moved = false;
            for node in 0..NODES {
                moved |= self.nodes[node].is_some() && self.turn(node)?;
            }
            if !moved {
                return Ok(());
            }
        }
        Err(format!("the cluster is not quiet after {ROUNDS_MAX} rounds"))
    }

    fn turn(&mut self, node: usize) -> Result<bool, String> {
        let turned = self.node(node).turn();
        let mut moved = turned.map_err(|fatal| format!("node {} stopped while it served: {fatal}", node + 1))?;
        while let Some((to, bytes)) = self.node(node).next_sent() {
            if let Some(target) = &mut self.nodes[to.0 as usize - 1] {
                target.shard.peer_bytes(NodeId(node as u64 + 1), &bytes)?;
            }
            moved = true;
        }
        while let Some(bytes) = self.node(node).next_replied() {
            self.answers.take(&bytes)?;
            moved = true;
        }
        Ok(moved)
    }

    /// One tick of every node.
    pub(super) fn tick(&mut self) -> Result<(), String> {
        for node in self.nodes.iter_mut().flatten() {
            node.shard.tick();
        }
        self.settle()
    }

    /// The node that leads a group and serves.
    pub(super) fn leader(&mut self, group: u32) -> Result<usize, String> {
        for _ in 0..LEADER_TICKS_MAX {
            let serves = |node: &TestShard| {
                let status = &node.shard.status().groups[group as usize];
                status.role == "leader" && status.serving
            };
            if let Some(place) = self.nodes.iter().position(|node| node.as_ref().is_some_and(serves)) {
                return Ok(place);
            }
            self.tick()?;
        }
        Err(format!("no leader of group {group} after {LEADER_TICKS_MAX} ticks although a majority started"))
    }

    /// Sends an operation to the leader of the key's group, and returns the result once the cluster is idle.
    pub(super) fn ask(&mut self, key: &str, operation: Operation) -> Result<Option<OperationResult>, String> {
        let leader = self.leader(ringraft_net::slots::group_of_key(key.as_bytes(), GROUPS))?;
        let request = Request { operations: vec![operation], ..Request::default() };
        let (number, frame) = self.answers.ask(|out, number| _ = request.append_frame(out, number));
        self.node(leader).receive_from_client(&frame)?;
        self.settle()?;
        match self.answers.replies.remove(&number).map(|reply| reply.outcome) {
            Some(Outcome::Done(results)) => Ok(results.into_iter().next()),
            Some(other) => Err(format!("{key} was answered {other:?}")),
            None => Ok(None),
        }
    }

    /// Sets a key and waits for the acknowledgement.
    pub(super) fn put(&mut self, key: &str, value: &str) -> Result<(), String> {
        match self.ask(key, Operation::Put { key: key.into(), value: value.into() })? {
            Some(_) => Ok(()),
            None => Err(format!("{key} was not acknowledged")),
        }
    }

    /// Sets a key while the disks complete no operations.
    pub(super) fn put_without_flush(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.nodes.iter_mut().flatten().for_each(|node| node.flushing = false);
        match self.ask(key, Operation::Put { key: key.into(), value: value.into() })? {
            Some(_) => Err(format!("{key} was acknowledged although no disk finished")),
            None => Ok(()),
        }
    }

    /// Reads a key.
    pub(super) fn get(&mut self, key: &str) -> Result<Option<String>, String> {
        match self.ask(key, Operation::Get { key: key.into() })? {
            Some(OperationResult::Value(value)) => Ok(value.map(|value| String::from_utf8_lossy(&value).into_owned())),
            other => Err(format!("a get of {key} was answered {other:?}")),
        }
    }

    /// Whether all running nodes have the same applied indexes and state hashes.
    pub(super) fn states_are_equal(&mut self) -> bool {
        let mut states = self.nodes.iter().flatten().map(|node| {
            let groups = node.shard.status().groups;
            groups.into_iter().map(|group| (group.last_applied, group.state_hash)).collect::<Vec<_>>()
        });
        let first = states.next();
        states.all(|state| Some(&state) == first.as_ref())
    }

    /// Kills all processes at once. Each block of an unfinished write is kept, torn or lost.
    pub(super) fn kill(mut self) -> Vec<Image> {
        (0..NODES)
            .map(|node| {
                let survivals = [Survival::Kept, Survival::Torn(200), Survival::Lost];
                let disk = self.node(node).shard.disk().crash(&mut |_, block| survivals[(block as usize + node) % 3]);
                let count = disk.files().keys().next_back().map_or(0, |last| last.0 + 1);
                Image { files: disk.files().clone(), meta: Some(Meta::new(&config(node), count).encode()) }
            })
            .collect()
    }
}
