//! What speaks against the health of a cluster, or against stopping one of its nodes.

use std::collections::BTreeMap;

use ringraft_net::wire::{NodeInfo, Topology};
use serde_json::{Value, json};

use crate::cluster_health::ClusterReport;

fn look(voters: &[u64], applied: &[(u64, u64)]) -> (Topology, ClusterReport) {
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
    status.shards[0].joining_nodes = vec![2];
    status.shards[0].voters_wanted = 2;
    let found = status.problems(&topology, &status.commits(), None);
    assert_eq!(found, ["node 2 is still joining", "group 0: it has 1 of 2 voters"]);
}

#[test]
fn a_voter_without_memory_is_a_warning_and_no_problem() {
    for (full_node, is_voter) in [(1, true), (3, true), (4, false)] {
        let (topology, mut status) = look(&[1, 2, 3], &[(1, 5), (2, 5), (3, 5), (4, 5)]);
        for shard in &mut status.shards {
            shard.room.memory_room_bytes = Some(u64::from(shard.node != full_node));
        }
        let found = status.warnings();
        assert_eq!(found.len(), usize::from(is_voter), "{found:?}");
        assert!(found.iter().all(|warning| warning.contains(&format!("group 0: node {full_node} is out"))));
        assert!(status.problems(&topology, &status.commits(), None).is_empty());
    }
}

#[test]
fn the_voters_that_remain_must_reach_each_other() {
    for is_linked in [false, true] {
        let (topology, mut status) = look(&[1, 2, 3], &[(1, 5), (2, 5), (3, 5), (4, 5)]);
        if is_linked {
            status.shards[2].silent_peers = vec![2];
        } else {
            status.shards[1].peers_connected = vec![1, 4];
        }
        let against = |node| status.problems(&topology, &status.commits(), node);
        assert_eq!(against(Some(1)), ["group 0: node 2 does not reach node 3"]);
        assert!([None, Some(2), Some(3), Some(4)].into_iter().all(|node| against(node).is_empty()));
        let warnings = status.warnings();
        assert!(matches!(&warnings[..], [only] if only.starts_with("node 2 does not reach node 3")), "{warnings:?}");
        status.shards[2].just_started = true;
        assert!(status.warnings().is_empty());
        assert_eq!(status.problems(&topology, &status.commits(), Some(1)).len(), 1);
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
        let found = status.problems(&topology, &BTreeMap::from([(0, committed)]), without).join("; ");
        assert_eq!(found, expected, "{voters:?} {applied:?} without {without:?}");
    }
    let (topology, mut status) = look(&[1, 2, 3], &all);
    status.shards[2].groups[0].leader = None;
    let found = status.problems(&topology, &BTreeMap::from([(0, 8)]), Some(2));
    assert_eq!(found, ["group 0: node 3 does not hear the leader"], "whoever is cut off is in no majority");
    let (topology, status) = look(&[1], &[(1, 5)]);
    assert_eq!(status.problems(&topology, &BTreeMap::new(), None), ["group 0: node 1 has not caught up"]);
    assert_eq!(status.commits(), BTreeMap::from([(0, 5)]));
}
