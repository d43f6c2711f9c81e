//! Replicas that have no memory for their log. The simulator seldom reaches these cases, because its clients keep writing.

use std::sync::Arc;

use ringraft_engine::shard::board::NodeBoard;
use ringraft_net::wire::{Operation, Outcome, Request};

use crate::cluster::{Cluster, group_of, put, settings};

const BUDGET_BYTES: u64 = 1 << 20;

/// Puts or deletes twice as much as the budget holds.
fn write(cluster: &mut Cluster, deletes: bool) {
    let leader = cluster.leader(group_of("{k}"));
    for key in (0..256).map(|number| format!("{{k}}{number}")) {
        let request = match deletes {
            true => Request { operations: vec![Operation::Delete { key: key.into() }], ..Request::default() },
            false => put(&key, &"v".repeat(8_000)),
        };
        assert!(matches!(cluster.ask(leader, &request), Some(Outcome::Done(_))));
    }
}

/// Runs ticks in which the `small` nodes have the budget, and must keep to it.
fn run(cluster: &mut Cluster, small: &[u64], ticks: u32) {
    for _ in 0..ticks {
        for (id, node) in (1..).zip(&mut cluster.nodes).filter(|(_, node)| node.up) {
            let mut board = NodeBoard::new(Arc::clone(node.shard.topology()));
            if small.contains(&id) {
                board.resources_mut().memory_budget_bytes = BUDGET_BYTES;
                board.start_as(false, BUDGET_BYTES, false);
                assert!(node.shard.state_memory_bytes() <= BUDGET_BYTES / 8 * 9, "node {id}");
            }
            node.shard.exchange(&mut board);
        }
        cluster.tick(1);
    }
}

#[test]
fn a_follower_skips_a_log_that_it_cannot_apply_although_nobody_writes() {
    let (mut cluster, group) = (Cluster::new(3), group_of("{k}"));
    let leader = cluster.leader(group);
    let small = leader % 3 + 1;
    cluster.crash(small);
    write(&mut cluster, false);
    write(&mut cluster, true);
    let committed = cluster.status(leader, group).commit_index;
    cluster.restart(small);
    run(&mut cluster, &[small], 400);
    assert!(cluster.status(small, group).last_applied >= committed);
    assert_eq!(cluster.nodes[small as usize - 1].shard.snapshots_installed(), 1);
}

#[test]
fn a_leader_waits_for_a_larger_voter_before_it_passes_its_budget() {
    let (mut cluster, group) = (Cluster::new(3), group_of("{k}"));
    write(&mut cluster, false);
    (1..=3).for_each(|node| cluster.crash(node));
    (1..=2).for_each(|node| cluster.restart(node));
    let is_elected = (0..200).any(|_| {
        run(&mut cluster, &[1, 2], 1);
        (1..=2).any(|node| cluster.status(node, group).role == "leader")
    });
    assert!(is_elected);
    // It waits one report interval for memory, and then one for another voter.
    run(&mut cluster, &[1, 2], settings(1, 3).report_ticks * 3 / 2);
    cluster.restart(3);
    run(&mut cluster, &[1, 2], 200);
    assert_eq!(cluster.find_leader(group), Some(3));
}
