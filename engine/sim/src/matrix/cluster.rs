//! Three production shards over disk images, driven until they are idle.
//!
//! The network loses nothing and disk operations complete at once: only the disk contents are under test.
//! Invariant: the same images give the same run.

use std::collections::BTreeMap;
use std::sync::Arc;

use ringraft_engine::shard::{RepairStep, Shard, ShardSettings};
use ringraft_engine::snapshot::{ChunkBytes, FileLoader};
use ringraft_engine::topology::Topology;
use ringraft_net::wire::{Operation, OperationResult, Outcome, PROTOCOL_VERSION, Request};
use ringraft_raft::{Config as ConsensusConfig, GroupId, NodeId};
use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::meta::Meta;
use ringraft_wal::{Recovered, ValidConfig, WalConfig, WalIdentity};

use super::image::Image;
use crate::kit::{Answers, TestShard};

/// Nodes of the cluster.
pub(crate) const NODES: usize = 3;
/// Groups, all on the one shard of each node.
pub(super) const GROUPS: u32 = 2;

/// Ticks after which a majority must have a leader.
const LEADER_TICKS_MAX: usize = 400;
/// Ticks after which replicas that are up must be healed, and have the same state.
const EQUAL_TICKS_MAX: usize = 400;
/// Ticks after which a cluster without requests has marked its logs.
pub(super) const IDLE_TICKS: usize = 12;
/// Rounds of turns and deliveries after which a cluster must be quiet.
const ROUNDS_MAX: usize = 2_000;

/// Small segments, so that a short log fills several.
#[must_use]
pub(crate) fn config(node: usize) -> ValidConfig {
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

fn settings(node: usize, takes_snapshots: bool) -> ShardSettings {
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
    settings.entry_bytes_max = 1 << 10;
    settings.first_election_ticks = 2;
    settings.live.commit_delay_max_us = 0;
    if takes_snapshots {
        let snapshots = &mut settings.live.snapshots;
        snapshots.log_entries = 8;
        snapshots.chunk_bytes = ChunkBytes::new(4 << 10).expect("one block");
    }
    settings
}

/// The cluster; a node that did not start is `None`.
pub(super) struct MatrixCluster {
    nodes: Vec<Option<TestShard>>,
    answers: Answers,
    takes_snapshots: bool,
}

fn disk_of(image: &Image, config: &ValidConfig) -> MemDisk {
    let mut disk = MemDisk::new(config, 0);
    disk.files_mut().clone_from(&image.files);
    disk
}

impl MatrixCluster {
    /// Starts the nodes whose logs can be recovered.
    pub(super) fn start(images: &[(&Image, Option<Recovered>)]) -> Self {
        let disk = |(node, (image, recovered)): (usize, &(&Image, Option<Recovered>))| {
            recovered.is_some().then(|| disk_of(image, &config(node)))
        };
        Self::of_disks(images.iter().enumerate().map(disk).collect(), false)
    }

    /// Starts the nodes that have a disk and accept it.
    pub(super) fn of_disks(disks: Vec<Option<MemDisk>>, takes_snapshots: bool) -> Self {
        let start = |(node, disk): (usize, Option<MemDisk>)| {
            TestShard::start(settings(node, takes_snapshots), &config(node), disk?).ok()
        };
        let nodes = disks.into_iter().enumerate().map(start).collect();
        let mut cluster = Self { nodes, answers: Answers::default(), takes_snapshots };
        cluster.link();
        cluster
    }

    /// Starts all nodes.
    pub(super) fn restart(disks: Vec<MemDisk>, takes_snapshots: bool) -> Result<Self, String> {
        let cluster = Self::of_disks(disks.into_iter().map(Some).collect(), takes_snapshots);
        cluster
            .nodes
            .iter()
            .all(Option::is_some)
            .then_some(cluster)
            .ok_or_else(|| String::from("a healed node does not start"))
    }

    fn link(&mut self) {
        let up: Vec<usize> = (0..NODES).filter(|node| self.nodes[*node].is_some()).collect();
        for from in &up {
            for to in up.iter().filter(|to| *to != from) {
                self.node(*from).shard.peer_connected(NodeId(*to as u64 + 1), PROTOCOL_VERSION);
            }
        }
    }

    /// A loader of the snapshots of this cluster.
    pub(super) fn loader(group: u32) -> FileLoader {
        let settings = settings(0, true);
        FileLoader::new(GroupId(group), settings.live.snapshots.identity, settings.limits)
    }

    /// Repairs the node that did not start, and lets all nodes scrub their files. Returns whether there was such a node.
    pub(super) fn heal(&mut self) -> Result<bool, String> {
        let stopped = self.nodes.iter().position(Option::is_none);
        if let Some(node) = stopped {
            let disk = MemDisk::new(&config(node), 3);
            let recovered = disk.recover(&config(node)).map_err(|error| error.to_string())?;
            self.nodes[node] = Some(TestShard::of(Shard::repairing(
                settings(node, self.takes_snapshots),
                config(node),
                recovered,
                Box::new(disk),
            ))?);
            self.link();
        }
        self.nodes.iter_mut().flatten().for_each(|node| node.shard.scrub_every(1));
        for _ in 0..EQUAL_TICKS_MAX {
            self.tick()?;
            for TestShard { shard, .. } in self.nodes.iter_mut().flatten() {
                match shard.repair_step() {
                    Some(RepairStep::ReplaceLog | RepairStep::DiscardDamaged) => shard.advance_repair(),
                    Some(other) => return Err(format!("the repair ends with {other:?}")),
                    None => {}
                }
            }
            let mut states = self.nodes.iter().flatten().map(|node| node.shard.status());
            if states.all(|state| state.repair.is_none() && state.damaged_files.is_empty() && state.counters.scrubs > 1)
            {
                return (0..IDLE_TICKS).try_for_each(|_| self.tick()).map(|()| stopped.is_some());
            }
        }
        Err(format!("it is not healed after {EQUAL_TICKS_MAX} ticks"))
    }

    /// The acknowledged keys that the cluster does not have any more.
    pub(super) fn lost_keys(&mut self, acknowledged: &BTreeMap<String, String>) -> Result<Vec<String>, String> {
        let mut lost = Vec::new();
        for (key, value) in acknowledged {
            if self.get(key)?.as_ref() != Some(value) {
                lost.push(key.clone());
            }
        }
        self.put("written-after-the-restart", "1")?;
        for _ in 0..EQUAL_TICKS_MAX {
            if self.states_are_equal() {
                return Ok(lost);
            }
            self.tick()?;
        }
        Err(format!("the replicas differ after {EQUAL_TICKS_MAX} ticks"))
    }

    /// Kills an idle cluster whose nodes all run.
    pub(super) fn into_disks(mut self) -> Vec<MemDisk> {
        (0..NODES).map(|node| self.node(node).shard.disk::<MemDisk>().crash(&mut |_, _| Survival::Kept)).collect()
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
            if let Some(node_index) = self.nodes.iter().position(|node| node.as_ref().is_some_and(serves)) {
                return Ok(node_index);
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

    /// Kills all processes at once. Each block of an unfinished write is kept, torn or lost. Returns the images, each with
    /// its `wal.reach`.
    pub(super) fn kill(mut self) -> Vec<(Image, Vec<u8>)> {
        (0..NODES)
            .map(|node| {
                let survivals = [Survival::Kept, Survival::Torn(200), Survival::Lost];
                let disk = self
                    .node(node)
                    .shard
                    .disk::<MemDisk>()
                    .crash(&mut |_, block| survivals[(block as usize + node) % 3]);
                let count = disk.files().keys().next_back().map_or(0, |last| last.0 + 1);
                (
                    Image { files: disk.files().clone(), meta: Some(Meta::new(&config(node), count).encode()) },
                    disk.reach,
                )
            })
            .collect()
    }
}
