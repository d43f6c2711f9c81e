//! The dashboard's data: rows of nodes and groups, computed from two samples of the cluster.
//!
//! Invariant: a rate is computed only from two counts of the same node process. Unknown values are `None`, never 0.

use std::collections::BTreeMap;
use std::time::Duration;

use ringraft_net::status_report::{FollowerReport, GroupRequestCounts, LatencyTotals, ReplicaReport, ShardReport};

use crate::command::admin::live::StatusSample;

/// The mean and the maximum of a latency.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct LatencyFigures {
    /// The mean between the two samples, in microseconds.
    pub(super) mean_us: Option<f64>,
    /// The maximum of the last minute, in microseconds.
    pub(super) max_us: Option<u64>,
}

/// A node.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct NodeRow {
    pub(super) node: u64,
    /// The shards that answer.
    pub(super) shards: usize,
    /// The number of replicas on the node.
    pub(super) replicas: usize,
    pub(super) leads: usize,
    pub(super) clients: u64,
    pub(super) writes: Option<f64>,
    pub(super) reads: Option<f64>,
    pub(super) flushes: Option<f64>,
    pub(super) bytes: Option<f64>,
    pub(super) flush: LatencyFigures,
    pub(super) commit: LatencyFigures,
    /// Requests that wait for an answer.
    pub(super) waiting: u64,
    /// The node's memory use and its memory budget.
    pub(super) memory_mib: Option<(u64, u64)>,
    pub(super) disk: &'static str,
}

/// A group.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct GroupRow {
    pub(super) group: u32,
    /// The leader that serves, and its term.
    pub(super) leader: Option<(u64, u64)>,
    /// The requests per second at all its replicas.
    pub(super) writes: Option<f64>,
    pub(super) reads: Option<f64>,
    pub(super) committed: u64,
    pub(super) applied: u64,
    pub(super) keys: u64,
    /// Role of each replica, by node.
    pub(super) roles: Vec<(u64, char)>,
    /// The lag of each follower, in entries, by node; `None` if the leader knows of no entry there yet.
    pub(super) lags: Vec<(u64, Option<u64>)>,
    pub(super) change: String,
}

/// The data of one frame.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Model {
    pub(super) nodes: Vec<NodeRow>,
    pub(super) groups: Vec<GroupRow>,
    /// Addresses that do not answer.
    pub(super) silent: Vec<String>,
    pub(super) writes: Option<f64>,
    pub(super) reads: Option<f64>,
}

impl Model {
    /// Computes the model from the sample `now`, with rates since the sample `before`.
    pub(super) fn new(before: Option<&StatusSample>, now: &StatusSample) -> Self {
        let status = &now.status;
        let mut shards: BTreeMap<u64, Vec<&ShardReport>> = now.members.iter().map(|node| (*node, Vec::new())).collect();
        for shard in &status.shards {
            shards.entry(shard.node).or_default().push(shard);
        }
        let leaders = status.leaders();
        let nodes: Vec<NodeRow> = shards
            .iter()
            .map(|(node, shards)| {
                let leads = leaders.values().filter(|(leader, _)| leader == node).count();
                node_row(*node, shards, leads, before, now.at)
            })
            .collect();
        let mut groups: BTreeMap<u32, Vec<(u64, &ReplicaReport)>> = BTreeMap::new();
        for shard in &status.shards {
            shard.groups.iter().for_each(|group| groups.entry(group.group).or_default().push((shard.node, group)));
        }
        let earlier = before.map(request_counts).unwrap_or_default();
        let seconds = before.and_then(|before| now.at.checked_sub(before.at)).unwrap_or_default().as_secs_f64();
        let group_row = |(group, replicas): (&u32, &Vec<_>)| GroupRow {
            writes: group_rate(replicas, &earlier, seconds, |counts| counts.writes),
            reads: group_rate(replicas, &earlier, seconds, |counts| counts.reads),
            ..group_row(*group, replicas, leaders.get(group).copied())
        };
        let groups = groups.iter().map(group_row).collect();
        let silent = status.unreachable.iter().map(|silent| silent.address.clone()).collect();
        let sum = |rate: fn(&NodeRow) -> Option<f64>| nodes.iter().filter_map(rate).reduce(|sum, rate| sum + rate);
        let (writes, reads) = (sum(|node| node.writes), sum(|node| node.reads));
        Self { nodes, groups, silent, writes, reads }
    }
}

fn node_row(node: u64, shards: &[&ShardReport], leads: usize, before: Option<&StatusSample>, at: Duration) -> NodeRow {
    let difference = |count: &dyn Fn(&ShardReport) -> u64| {
        let before = before.filter(|_| !shards.is_empty())?;
        let of_shard = |shard: &ShardReport| {
            let same = before.status.shards.iter().find(|old| (old.node, old.shard) == (shard.node, shard.shard))?;
            count(shard).checked_sub(count(same)) // a count that decreased means that the node restarted
        };
        shards.iter().copied().map(of_shard).sum::<Option<u64>>()
    };
    let rate = |count: fn(&ShardReport) -> u64| {
        let seconds = at.checked_sub(before?.at)?.as_secs_f64();
        (seconds > 0.0).then_some(difference(&count)? as f64 / seconds)
    };
    let latency = |of: fn(&ShardReport) -> LatencyTotals| {
        let sum_us = difference(&|shard| of(shard).sum_us);
        let count = difference(&|shard| of(shard).count);
        let mean_us = count.filter(|count| *count > 0).and_then(|count| Some(sum_us? as f64 / count as f64));
        LatencyFigures { mean_us, max_us: shards.iter().map(|shard| of(shard).max_us).max() }
    };
    let disk = if shards.is_empty() {
        "-"
    } else if shards.iter().any(|shard| shard.disk_stalled) {
        "stalled"
    } else if shards.iter().any(|shard| shard.wal.full) {
        "full"
    } else {
        "ok"
    };
    let room = shards.first().map(|shard| shard.room);
    let groups = || shards.iter().flat_map(|shard| &shard.groups);
    NodeRow {
        node,
        shards: shards.len(),
        replicas: groups().count(),
        leads,
        clients: shards.iter().map(|shard| shard.clients).sum(),
        writes: rate(|shard| shard.counters.requests_proposed),
        reads: rate(|shard| shard.counters.reads),
        flushes: rate(|shard| shard.wal.flushes),
        bytes: rate(|shard| shard.wal.bytes_written),
        flush: latency(|shard| shard.wal.flush_latency),
        commit: latency(|shard| shard.commit_latency),
        waiting: groups().map(|group| group.waiting).sum(),
        memory_mib: room.map(|room| (room.memory_bytes >> 20, room.memory_budget_bytes >> 20)),
        disk,
    }
}

/// The requests of each replica, by node and group.
type RequestCounts = BTreeMap<(u64, u32), GroupRequestCounts>;

fn request_counts(sample: &StatusSample) -> RequestCounts {
    let replicas = sample.status.shards.iter().flat_map(|shard| shard.groups.iter().map(|group| (shard.node, group)));
    replicas.filter_map(|(node, group)| Some(((node, group.group), group.requests?))).collect()
}

/// The sum of the replicas' rates; `None` if that of any replica is unknown.
fn group_rate(
    replicas: &[(u64, &ReplicaReport)],
    earlier: &RequestCounts,
    seconds: f64,
    count: fn(&GroupRequestCounts) -> u64,
) -> Option<f64> {
    let growth_of = |(node, replica): &(u64, &ReplicaReport)| {
        count(&replica.requests?).checked_sub(count(earlier.get(&(*node, replica.group))?))
    };
    let growth: u64 = replicas.iter().map(growth_of).sum::<Option<u64>>()?;
    (seconds > 0.0).then(|| growth as f64 / seconds)
}

fn group_row(group: u32, replicas: &[(u64, &ReplicaReport)], leader: Option<(u64, u64)>) -> GroupRow {
    let leading = replicas.iter().find(|(node, _)| leader.is_some_and(|(leader, _)| leader == *node));
    let newest = leading.or_else(|| replicas.iter().max_by_key(|(_, replica)| replica.commit_index));
    let of_newest = |field: fn(&ReplicaReport) -> u64| newest.map_or(0, |(_, replica)| field(replica));
    let role = |replica: &ReplicaReport| match replica.role.as_str() {
        "leader" => 'L',
        "candidate" => 'C',
        "pre_candidate" => 'P',
        _ => 'F',
    };
    let report = leading.map(|(_, leader)| (*leader).clone()).unwrap_or_default();
    let lag = |&FollowerReport { node, match_index, .. }| {
        (node, (match_index > 0).then(|| report.last_index.saturating_sub(match_index)))
    };
    GroupRow {
        group,
        leader,
        writes: None,
        reads: None,
        committed: of_newest(|replica| replica.commit_index),
        applied: of_newest(|replica| replica.last_applied),
        keys: of_newest(|replica| replica.keys),
        roles: replicas.iter().map(|(node, replica)| (*node, role(replica))).collect(),
        lags: report.followers.iter().map(lag).collect(),
        change: if report.is_changing() { report.change } else { String::new() },
    }
}

/// A sample for tests: four nodes, one group, node 3 behind by 12, node 4 silent, `writes` so far.
#[cfg(test)]
pub(super) fn sample(seconds: u64, writes: u64) -> StatusSample {
    use serde_json::json;
    let group = |group: u32, role: &str, applied: u64| {
        let followers = if role == "leader" {
            json!([{ "node": 2, "match_index": 100, "next_index": 101 }, { "node": 3, "match_index": 88, "next_index": 89 }])
        } else {
            json!([])
        };
        json!({
            "group": group, "role": role, "term": 4, "leader": 1, "serving": true, "commit_index": 100,
            "last_applied": applied, "last_index": 100, "state_hash": "00ff", "keys": 42, "waiting": 1,
            "requests": { "reads": 10 * seconds, "writes": if role == "leader" { writes } else { 0 } },
            "followers": followers, "change": if role == "leader" { "settled" } else { "idle" },
        })
    };
    let shard = |node: u64, role: &str, applied: u64, writes: u64| {
        let busy = if writes > 0 { seconds } else { 0 };
        let flushes = 100 * seconds;
        json!({
            "node": node, "shard": 0, "groups": [group(0, role, applied)], "clients": 3, "disk_stalled": node == 3,
            "commit_latency": { "count": 10 * busy, "sum_us": 15_000 * busy, "max_us": 9_000 * u64::from(busy > 0) },
            "room": { "memory_bytes": 30 << 20, "memory_budget_bytes": 320 << 20 },
            "counters": { "requests_proposed": writes, "reads": 10 * seconds },
            "wal": {
                "flushes": flushes, "bytes_written": 1_048_576 * seconds, "full": false,
                "flush_latency": { "count": flushes, "sum_us": 400 * flushes, "max_us": 12_300 },
            },
        })
    };
    let shards = [shard(1, "leader", 100, writes), shard(2, "follower", 99, 0), shard(3, "follower", 88, 0)];
    let unreachable = vec![ringraft_engine::cluster_health::Unreachable {
        address: "10.0.0.4:7100".to_owned(),
        error: "refused".to_owned(),
    }];
    let shards = shards.into_iter().map(|shard| serde_json::from_value(shard).expect("a status")).collect();
    StatusSample {
        at: Duration::from_secs(seconds),
        status: ringraft_engine::cluster_health::ClusterReport { shards, unreachable },
        members: vec![1, 2, 3, 4],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_differences_over_time() {
        let (before, now) = (sample(10, 1_000), sample(12, 4_000));
        let model = Model::new(Some(&before), &now);
        assert_eq!(
            (model.nodes[0].writes, model.nodes[1].writes, model.writes),
            (Some(1_500.0), Some(0.0), Some(1_500.0))
        );
        assert_eq!((model.nodes[0].reads, model.reads), (Some(10.0), Some(30.0)));
        assert_eq!((model.nodes[2].flushes, model.nodes[2].bytes), (Some(100.0), Some(1_048_576.0)));
        assert_eq!(Model::new(None, &now).writes, None, "one check gives no rate");
        assert_eq!(Model::new(Some(&now), &sample(13, 5)).nodes[0].writes, None, "the node was started again");
    }

    #[test]
    fn nodes_and_groups_as_they_said() {
        let model = Model::new(None, &sample(1, 1));
        let node = &model.nodes[2];
        assert_eq!(
            (node.node, node.replicas, node.leads, node.clients, node.waiting, node.disk),
            (3, 1, 0, 3, 1, "stalled")
        );
        assert_eq!((model.nodes[0].leads, model.nodes[0].disk), (1, "ok"));
        let group = &model.groups[0];
        assert_eq!((group.leader, group.committed, group.applied, group.keys), (Some((1, 4)), 100, 100, 42));
        assert_eq!(group.roles, [(1, 'L'), (2, 'F'), (3, 'F')]);
        assert_eq!(group.lags, [(2, Some(0)), (3, Some(12))]);
        assert_eq!((group.change.as_str(), model.silent.as_slice()), ("", &["10.0.0.4:7100".to_owned()][..]));
    }

    #[test]
    fn a_follower_that_has_not_answered_its_leader_has_no_known_lag() {
        let mut now = sample(1, 1);
        now.status.shards[0].groups[0].followers[1].match_index = 0;
        assert_eq!(Model::new(None, &now).groups[0].lags, [(2, Some(0)), (3, None)]);
    }

    #[test]
    fn a_group_without_a_leader_shows_the_newest_replica() {
        let mut now = sample(1, 1);
        now.status.shards[0].groups[0].role = "follower".to_owned();
        let group = Model::new(None, &now).groups.remove(0);
        assert_eq!((group.leader, group.committed, group.lags.len()), (None, 100, 0));
    }
}
