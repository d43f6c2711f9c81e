//! Asks the shards when the entries of sampled writes were made, flushed and applied.
//!
//! Every shard keeps these times for its latest entries, its *timeline*, whether anything is traced or not.
//! `ringraft bench` reads the same record. A shard sends it whole, so one *lookup* serves many writes: first it asks
//! the leaders of their groups, and then the followers that those name.
//!
//! Invariants: a lookup asks each shard at most once, and waits at most [`TIMEOUT`] in each of its three passes; it
//! uses no connection of the clients' requests; a shard that does not answer costs only steps.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use ringraft_client::tokio::ShardConnection;
use ringraft_net::slots;
use ringraft_net::wire::{AdminReply, AdminRequest, EntryTimes};
use serde::Deserialize;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::steps::{EntryRecord, NodeClock};
use super::writes::{EntryId, clock_ns};
use crate::operator::Operator;
use crate::view::{ClusterView, Views};

/// The longest wait for a shard, including the connection to it.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A shard: its node and its number.
type ShardId = (u64, u16);

/// The shards to ask, each with one of its groups.
type Questions = BTreeMap<ShardId, u32>;

/// What one lookup has found.
pub(super) struct FoundRecords {
    view: Arc<ClusterView>,
    asked: HashSet<ShardId>,
    /// The records of each wanted entry, at most one of each node.
    records: HashMap<EntryId, BTreeMap<u64, EntryRecord>>,
}

impl FoundRecords {
    /// The record of the node that has proposed and answered an entry.
    pub(super) fn of_leader(&self, entry: EntryId) -> Option<EntryRecord> {
        self.records.get(&entry)?.values().find(|record| record.times.applied_us > 0).copied()
    }

    /// The record of the follower that a leader's record names. A leader that knows of none names itself, or 0.
    pub(super) fn of_follower(&self, leader: &EntryRecord) -> Option<EntryRecord> {
        let EntryTimes { group, index, decided_by, .. } = leader.times;
        self.records.get(&(group, index))?.get(&decided_by).filter(|record| record.node != leader.node).copied()
    }

    fn add(&mut self, node: u64, timeline: &Timeline) {
        // A new leader may have replaced an entry. The later record is then the true one, and overwrites the other.
        for times in &timeline.entries {
            if let Some(records) = self.records.get_mut(&(times.group, times.index)) {
                records.insert(node, EntryRecord { node, times: *times, clock: timeline.clock });
            }
        }
    }

    /// The shards that are not asked yet, on the nodes that `nodes_of` gives for each wanted entry.
    fn questions<N: IntoIterator<Item = u64>>(&self, nodes_of: impl Fn(EntryId) -> N) -> Questions {
        let mut questions = Questions::new();
        for &(group, index) in self.records.keys() {
            let shard = slots::shard_of_group(group, self.view.shards);
            let shards = nodes_of((group, index)).into_iter().map(|node| (node, shard));
            questions.extend(shards.filter(|shard| !self.asked.contains(shard)).map(|shard| (shard, group)));
        }
        questions
    }

    /// The nodes that may have led the group of an entry, if its leader is not found yet.
    fn possible_leaders(&self, entry: EntryId) -> Vec<u64> {
        if self.of_leader(entry).is_some() {
            return Vec::new();
        }

        // Only a node with a replica knows the voters of a group.
        let replica = self.view.replicas.get(&entry.0);
        let living = self.view.nodes.values().filter(|node| node.alive).map(|node| node.node);
        living.filter(|node| replica.is_none_or(|replica| replica.voters.contains(node))).collect()
    }

    /// The node that an entry's leader names: the follower that has committed the entry, or the leader itself.
    fn deciding_follower(&self, entry: EntryId) -> Option<u64> {
        self.of_leader(entry).map(|leader| leader.times.decided_by).filter(|node| *node != 0)
    }
}

/// The answer of one shard.
struct Timeline {
    entries: Vec<EntryTimes>,
    clock: NodeClock,
}

/// Looks entries up, and keeps its connections from one lookup to the next.
pub(crate) struct Timelines {
    operator: Operator,
    views: Arc<Views>,
    connections: BTreeMap<ShardId, ShardConnection>,
}

impl Timelines {
    pub(crate) fn new(operator: Operator, views: Arc<Views>) -> Self {
        Self { operator, views, connections: BTreeMap::new() }
    }

    /// Finds the records of these entries. Returns `None` if the local node does not answer.
    pub(super) async fn look_up(&mut self, entries: impl Iterator<Item = EntryId>) -> Option<FoundRecords> {
        let records = entries.map(|entry| (entry, BTreeMap::new())).collect();
        let view = self.views.recent().await?;
        self.connections.retain(|(node, _), _| view.node(*node).is_some());
        let mut found = FoundRecords { view, asked: HashSet::new(), records };

        // Asking all replicas at once would be simpler, but one that hangs would then delay every lookup, and a busy
        // leader would forget the next entries meanwhile.
        let leaders = found.questions(|(group, _)| found.view.leader(group));
        self.ask(leaders, &mut found).await;

        // Another node may have led at the time of the write, or the view may be outdated.
        let others = found.questions(|entry| found.possible_leaders(entry));
        self.ask(others, &mut found).await;

        let followers = found.questions(|entry| found.deciding_follower(entry));
        self.ask(followers, &mut found).await;
        Some(found)
    }

    /// Asks shards concurrently, and adds their answers to `found`.
    async fn ask(&mut self, questions: Questions, found: &mut FoundRecords) {
        let mut answers = JoinSet::new();
        for (shard, group) in questions {
            found.asked.insert(shard);
            let (node, _) = shard;
            let question = Question { operator: self.operator.clone(), node, group, is_own: node == found.view.node };
            let kept = self.connections.remove(&shard);
            answers.spawn(async move { (shard, timeout(TIMEOUT, question.ask(kept)).await) });
        }

        while let Some(answer) = answers.join_next().await {
            if let Ok((shard, Ok(Some((connection, timeline))))) = answer {
                self.connections.insert(shard, connection);
                found.add(shard.0, &timeline);
            }
        }
    }
}

/// The request for the timeline of the shard that hosts `group` on `node`.
struct Question {
    operator: Operator,
    node: u64,
    group: u32,
    is_own: bool,
}

/// The part of a shard's status that shows its clock.
#[derive(Deserialize)]
struct StatusClock {
    now_us: u64,
}

impl Question {
    /// Asks over the `kept` connection, or over a new one if the node has closed that.
    async fn ask(&self, kept: Option<ShardConnection>) -> Option<(ShardConnection, Timeline)> {
        if let Some(mut connection) = kept
            && let Some(timeline) = self.ask_over(&mut connection).await
        {
            return Some((connection, timeline));
        }

        let mut connection = self.operator.connect(self.node, self.group).await.ok()?;
        let timeline = self.ask_over(&mut connection).await?;
        Some((connection, timeline))
    }

    async fn ask_over(&self, connection: &mut ShardConnection) -> Option<Timeline> {
        let entries = match connection.administrate(&AdminRequest::Times).await.ok()? {
            AdminReply::Times { node, entries } if node == self.node => entries,
            _ => return None,
        };
        if self.is_own {
            return Some(Timeline { entries, clock: NodeClock::Own });
        }

        let asked_ns = clock_ns();
        let status = connection.status().await.ok()?;
        let answered_ns = clock_ns();
        let StatusClock { now_us } = serde_json::from_str(&status).ok()?;
        Some(Timeline { entries, clock: NodeClock::Read { asked_ns, node_us: now_us, answered_ns } })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The follower of an entry that node 1 has led and node 2 has flushed.
    fn follower(decided_by: u64) -> Option<u64> {
        let records = HashMap::from([((3, 7), BTreeMap::new())]);
        let mut found = FoundRecords { view: Arc::default(), asked: HashSet::new(), records };
        let flushed = EntryTimes {
            group: 3,
            index: 7,
            begun_us: 1,
            submitted_us: 2,
            durable_us: 3,
            applied_us: 0,
            decided_by: 0,
        };
        for (node, times) in [(1, EntryTimes { applied_us: 4, decided_by, ..flushed }), (2, flushed)] {
            found.add(node, &Timeline { entries: vec![times], clock: NodeClock::Own });
        }

        let leader = found.of_leader((3, 7)).expect("node 1 has applied it");
        found.of_follower(&leader).map(|record| record.node)
    }

    #[test]
    fn a_leader_is_not_its_own_follower() {
        assert_eq!([0, 1, 2].map(follower), [None, None, Some(2)]);
    }
}
