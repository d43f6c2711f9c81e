//! Checks whether a cluster is healthy, or would stay healthy without one of its nodes.
//!
//! The judgement itself is in the engine's `cluster_health`, where the simulator tests it.

use std::collections::BTreeMap;

use ringraft_net::wire::Topology;

use crate::status::ClusterStatus;

/// The highest known commit index of each group, for the next poll.
#[must_use]
pub fn commits(status: &ClusterStatus) -> BTreeMap<u32, u64> {
    status.report().commits()
}

/// The reasons why the cluster is not healthy, one sentence each. With `without`, the reasons not to stop that node;
/// its own health is then ignored. `before` holds the [`commits`] of an earlier poll.
#[must_use]
pub fn problems(
    topology: &Topology,
    before: &BTreeMap<u32, u64>,
    status: &ClusterStatus,
    without: Option<u64>,
) -> Vec<String> {
    status.report().problems(topology, before, without)
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::NodeInfo;
    use serde_json::{Value, json};

    use super::*;

    fn look(voters: &[u64], applied: &[(u64, u64)]) -> (Topology, ClusterStatus) {
        let address = |node| format!("10.0.0.{node}:7100");
        let nodes = voters.iter().map(|node| NodeInfo { node: *node, addresses: vec![address(*node)] }).collect();
        let shards: Vec<Value> = applied
            .iter()
            .map(|(node, index)| {
                let role = if *node == applied[0].0 { "leader" } else { "follower" };
                let group = json!({
                    "group": 0, "role": role, "term": 3, "leader": applied[0].0, "serving": true, "commit_index": index,
                    "last_applied": index, "last_index": index, "state_hash": "0", "keys": 0, "voters": voters,
                    "outgoing": [], "learners": [], "change": "idle",
                });
                json!({ "node": node, "shard": 0, "groups": [group], "peers_connected": [1, 2, 3, 4] })
            })
            .collect();
        let silent = voters.iter().filter(|node| applied.iter().all(|(other, _)| other != *node));
        let silent: Vec<Value> = silent.map(|node| json!({ "address": address(*node), "error": "refused" })).collect();
        let status = serde_json::from_value(json!({ "shards": shards, "unreachable": silent })).expect("a status");
        (Topology { epoch: 1, groups: 1, shards: 1, nodes, leaders: vec![None] }, status)
    }

    #[test]
    fn a_node_that_is_joining_and_a_missing_copy_are_not_healthy() {
        let (topology, mut status) = look(&[1], &[(1, 5)]);
        status.shards[0].rest.extend([("joining_nodes".into(), json!([2])), ("voters_wanted".into(), json!(2))]);
        let found = problems(&topology, &commits(&status), &status, None);
        assert_eq!(found, ["node 2 is still joining", "group 0: it has 1 of 2 voters"]);
    }

    #[test]
    fn a_voter_without_memory_is_a_warning_and_no_problem() {
        for (full_node, is_voter) in [(1, true), (3, true), (4, false)] {
            let (topology, mut status) = look(&[1, 2, 3], &[(1, 5), (2, 5), (3, 5), (4, 5)]);
            for shard in &mut status.shards {
                shard.rest.insert("room".into(), json!({ "memory_room_bytes": u64::from(shard.node != full_node) }));
            }
            let found = status.report().warnings();
            assert_eq!(found.len(), usize::from(is_voter), "{found:?}");
            assert!(found.iter().all(|warning| warning.contains(&format!("group 0: node {full_node} is out"))));
            assert!(problems(&topology, &commits(&status), &status, None).is_empty());
        }
    }

    #[test]
    fn the_voters_that_remain_must_reach_each_other() {
        for (index, key, peers) in [(1, "peers_connected", json!([1, 4])), (2, "silent_peers", json!([2]))] {
            let (topology, mut status) = look(&[1, 2, 3], &[(1, 5), (2, 5), (3, 5), (4, 5)]);
            status.shards[index].rest.insert(key.into(), peers);
            let against = |node| problems(&topology, &commits(&status), &status, node);
            assert_eq!(against(Some(1)), ["group 0: node 2 does not reach node 3"]);
            assert!([None, Some(2), Some(3), Some(4)].into_iter().all(|node| against(node).is_empty()));
            let warnings = status.report().warnings();
            assert!(
                matches!(&warnings[..], [only] if only.starts_with("node 2 does not reach node 3")),
                "{warnings:?}"
            );
            status.shards[2].rest.insert("just_started".into(), json!(true));
            assert!(status.report().warnings().is_empty());
            assert_eq!(problems(&topology, &commits(&status), &status, Some(1)).len(), 1);
        }
    }

    #[test]
    fn what_speaks_against_a_stop_is_named() {
        let all = [(1, 9), (2, 9), (3, 8)];
        for (voters, applied, committed, without, expected) in [
            (&[1, 2, 3][..], &all[..], 8, None, ""),
            (&[1, 2, 3], &all, 9, None, "group 0: node 3 has not caught up"),
            (&[1, 2, 3], &all, 9, Some(2), "group 0: node 3 has not caught up"),
            (&[1, 2, 3], &all, 9, Some(3), ""),
            (&[1, 2, 3], &all[..2], 9, Some(3), ""),
            (&[1, 2, 3], &all[..2], 9, Some(1), "node 3 does not answer: refused; group 0: node 3 has not caught up"),
            (&[1, 2], &all[..2], 9, None, ""),
            (&[1, 2], &all[..2], 9, Some(1), "group 0: without node 1 it has no majority, since 2 of its members vote"),
            (&[1, 2], &[(2, 9)], 9, Some(1), "group 0: without node 1 it has no majority, since 2 of its members vote"),
        ] {
            let (topology, status) = look(voters, applied);
            let found = problems(&topology, &BTreeMap::from([(0, committed)]), &status, without).join("; ");
            assert_eq!(found, expected, "{voters:?} {applied:?} without {without:?}");
        }
        let (topology, mut status) = look(&[1, 2, 3], &all);
        status.shards[2].groups[0].leader = None;
        let found = problems(&topology, &BTreeMap::from([(0, 8)]), &status, Some(2));
        assert_eq!(found, ["group 0: node 3 does not hear the leader"], "whoever is cut off is in no majority");
        let (topology, status) = look(&[1], &[(1, 5)]);
        assert_eq!(problems(&topology, &BTreeMap::new(), &status, None), ["group 0: node 1 has not caught up"]);
        assert_eq!(commits(&status), BTreeMap::from([(0, 5)]));
    }
}
