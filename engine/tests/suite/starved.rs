//! Replicas that have no memory for their log. The simulator seldom reaches these cases, because its clients keep writing.

mod counted;
mod full_log;
mod long_tail;
mod stale_tail;
mod stranded;

use std::sync::Arc;

use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_engine::shard::board::NodeBoard;
use ringraft_engine::topology::Topology;
use ringraft_net::wire::{AdminRequest, LogPosition, Operation, Outcome, Request, Testimony};
use ringraft_raft::NodeId;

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

/// Runs ticks. Before each, the nodes measure themselves against what `provide` puts on their boards.
fn run_with(cluster: &mut Cluster, ticks: u32, provide: impl Fn(u64, &mut NodeBoard)) {
    for _ in 0..ticks {
        for (id, node) in (1..).zip(&mut cluster.nodes).filter(|(_, node)| node.up) {
            let mut board = NodeBoard::new(Arc::clone(node.shard.topology()));
            provide(id, &mut board);
            node.shard.exchange(&mut board);
            // The targets of the test overrule those of the topology.
            for (group, target) in &cluster.targets {
                node.shard.set_target(*group, target.clone());
            }
        }
        cluster.tick(1);
    }
}

/// Gives the budget to a node that had `before_bytes` until its start.
fn limit_memory(board: &mut NodeBoard, before_bytes: u64) {
    board.resources_mut().memory_budget_bytes = BUDGET_BYTES;
    board.start_as(false, before_bytes, false);
}

/// Runs ticks in which the `small` nodes have the budget, and must keep to it.
fn run(cluster: &mut Cluster, small: &[u64], ticks: u32) {
    for _ in 0..ticks {
        run_with(cluster, 1, |id, board| {
            if small.contains(&id) {
                limit_memory(board, BUDGET_BYTES);
            }
        });
        for id in small {
            assert!(cluster.nodes[*id as usize - 1].shard.state_memory_bytes() <= BUDGET_BYTES / 8 * 9, "node {id}");
        }
    }
}

/// Returns a follower that has held more than the budget, and has just restarted.
fn restart_outgrown_follower(cluster: &mut Cluster) -> u64 {
    write(cluster, false);
    cluster.tick(100);
    let follower = cluster.leader(group_of("{k}")) % 3 + 1;
    cluster.crash(follower);
    cluster.restart(follower);
    follower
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
fn a_follower_that_has_stayed_behind_takes_the_entries_when_the_other_follower_fails() {
    a_starved_follower_makes_the_majority_after(|cluster, other, _| cluster.crash(other));
}

#[test]
fn a_follower_that_has_stayed_behind_takes_the_entries_when_the_other_follower_lacks_its_log() {
    a_starved_follower_makes_the_majority_after(|cluster, other, leader| {
        cluster.restart(other);
        let remembered = Some(LogPosition { generation: 1, sequence: 1 << 40 });
        let shard = &mut cluster.nodes[other as usize - 1].shard;
        shard.peer_testifies(NodeId(leader), &Testimony { remembered, ..Testimony::default() }, None);
        assert!(shard.repair_status().is_some());
    });
}

/// `fail` gets the other follower and the leader.
fn a_starved_follower_makes_the_majority_after(fail: impl Fn(&mut Cluster, u64, u64)) {
    let (mut cluster, group) = (Cluster::new(3), group_of("{k}"));
    let small = restart_outgrown_follower(&mut cluster);
    run(&mut cluster, &[small], 200);
    let leader = cluster.leader(group);
    let delete = |key: &str| Request { operations: vec![Operation::Delete { key: key.into() }], ..Request::default() };

    // The small node misses an entry, and ignores it afterwards, because the group has committed it.
    cluster.cut = [(leader, small), (small, leader)].into_iter().collect();
    assert!(matches!(cluster.ask(leader, &delete("{k}0")), Some(Outcome::Done(_))));
    cluster.cut.clear();
    run(&mut cluster, &[small], 40);
    assert!(cluster.status(small, group).last_index < cluster.status(leader, group).commit_index);

    fail(&mut cluster, 1 + 2 + 3 - leader - small, leader);
    let needing = cluster.send(leader, &delete("{k}1"));
    run(&mut cluster, &[small], 200);
    assert!(matches!(cluster.answers.replies[&needing].outcome, Outcome::Done(_)));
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

#[test]
fn a_follower_does_not_wait_for_ever_for_work_that_may_free_memory() {
    let mut cluster = Cluster::new(3);
    let small = cluster.leader(group_of("{k}")) % 3 + 1;
    cluster.crash(small);
    write(&mut cluster, false);
    write(&mut cluster, true);
    cluster.restart(small);
    // Its board has a second shard, which never finishes loading its snapshots.
    let addresses = vec![String::from("127.0.0.1:1"), String::from("127.0.0.1:2")];
    let two_shards = Arc::new(Topology::initial([(NodeId(small), addresses)], 2, 2, 64).unwrap());
    for (ticks, installed) in [(100, 0), (300, 1)] {
        run_with(&mut cluster, ticks, |id, board| {
            if id == small {
                *board = NodeBoard::new(Arc::clone(&two_shards));
                limit_memory(board, BUDGET_BYTES);
            }
        });
        assert_eq!(cluster.nodes[small as usize - 1].shard.snapshots_installed(), installed);
    }
}

#[test]
fn a_follower_passes_only_a_budget_that_was_lowered() {
    for (before_bytes, passes) in [(BUDGET_BYTES, false), (4 * BUDGET_BYTES, true)] {
        let mut cluster = Cluster::new(3);
        let small = restart_outgrown_follower(&mut cluster);
        run_with(&mut cluster, 200, |id, board| {
            if id == small {
                limit_memory(board, before_bytes);
            }
        });
        let held_bytes = cluster.nodes[small as usize - 1].shard.state_memory_bytes();
        assert_eq!(held_bytes > BUDGET_BYTES / 8 * 9, passes, "{held_bytes} after a budget of {before_bytes}");
    }
}

#[test]
fn a_new_leader_hands_over_however_long_it_has_waited_as_a_follower() {
    let (mut cluster, group) = (Cluster::new(3), group_of("{k}"));
    let small = restart_outgrown_follower(&mut cluster);
    // That is longer than a leader tries to hand over.
    run(&mut cluster, &[small], 40 * settings(1, 3).report_ticks);
    let leader = cluster.leader(group);
    cluster.administrate(leader, &AdminRequest::Transfer { group, to: small });
    cluster.settle();
    assert_eq!(cluster.status(small, group).role, "leader");
    run(&mut cluster, &[small], 200);
    assert_ne!(cluster.leader(group), small);
}

#[test]
fn the_only_voter_stays_until_its_starved_successor_has_a_smaller_snapshot() {
    let (mut cluster, group) = (Cluster::founded(2, 1, SnapshotSettings::default()), group_of("{k}"));
    write(&mut cluster, false);
    write(&mut cluster, true);
    cluster.retarget(group, &[1], &[2]);
    // The learner reports that it is starved, but has not asked for a snapshot yet.
    run(&mut cluster, &[2], settings(1, 2).report_ticks + 5);
    assert_eq!(cluster.nodes[1].shard.snapshots_installed(), 0);
    cluster.retarget(group, &[2], &[]);
    run(&mut cluster, &[2], 200);
    assert_eq!(cluster.status(2, group).voters, [2]);
    assert_eq!(cluster.nodes[1].shard.snapshots_installed(), 1);
}
