//! The failures that a cluster survives, and the reasons why it has not settled.

mod stops;

use proptest::prelude::*;
use ringraft_net::status_report::{AbsenceReport, OutlookReport, RepairProgress, TargetReport};

use super::*;

const EPOCH: u64 = 7;

/// A settled cluster with one shard on each of the nodes 1 to `nodes`. Each group has these voters, and the first leads it.
fn cluster(nodes: u64, groups: &[&[u64]]) -> ClusterReport {
    let replica = |node: u64, group: u32, voters: &[u64]| ReplicaReport {
        group,
        role: String::from(if node == voters[0] { "leader" } else { "follower" }),
        term: 2,
        leader: Some(voters[0]),
        serving: true,
        commit_index: 9,
        last_applied: 9,
        last_index: 9,
        voters: voters.to_vec(),
        membership_index: 5,
        target: Some(TargetReport { voters: voters.to_vec(), learners: Vec::new() }),
        change: String::from("settled"),
        ..ReplicaReport::default()
    };
    let outlook = OutlookReport { epoch: EPOCH, placement: Some(String::from("even")), ..OutlookReport::default() };
    let shard = |node: u64| {
        let own = (0..).zip(groups).filter(|(_, voters)| voters.contains(&node));
        ShardReport {
            node,
            topology_epoch: EPOCH,
            groups: own.map(|(group, voters)| replica(node, group, voters)).collect(),
            peers_connected: (1..=nodes).filter(|peer| *peer != node).collect(),
            placement: String::from("even"),
            outlook: (node == groups[0][0]).then(|| outlook.clone()),
            ..ShardReport::default()
        }
    };
    ClusterReport { shards: (1..=nodes).map(shard).collect(), unreachable: Vec::new() }
}

fn topology(groups: u32) -> Topology {
    Topology { epoch: EPOCH, groups, shards: 1, nodes: Vec::new(), leaders: Vec::new() }
}

fn without(mut report: ClusterReport, down: &[u64]) -> ClusterReport {
    report.shards.retain(|shard| !down.contains(&shard.node));
    report
}

fn survived(report: &ClusterReport) -> Option<u32> {
    report.failures_survived(&topology(1))
}

fn unsettled(report: &ClusterReport) -> String {
    report.unsettled(&topology(1), &report.commits()).join("; ")
}

fn outlook_of(report: &mut ClusterReport) -> &mut OutlookReport {
    report.shards[0].outlook.as_mut().unwrap()
}

const FIVE: &[u64] = &[1, 2, 3, 4, 5];

// Survival.

#[test]
fn the_weakest_group_decides_how_many_nodes_may_fail() {
    let survived = |groups: &[&[u64]], down: &[u64]| without(cluster(5, groups), down).failures_survived(&topology(2));
    assert_eq!(survived(&[FIVE, FIVE], &[]), Some(2));
    assert_eq!(survived(&[FIVE, &[1, 2, 3]], &[]), Some(1));
    assert_eq!(survived(&[&[1, 2, 3], FIVE], &[]), Some(1), "group 0 counts like any other");
    assert_eq!(survived(&[FIVE, &[1, 2, 3, 4]], &[]), Some(1));
    assert_eq!(survived(&[FIVE, &[1, 2, 3]], &[5]), Some(1), "node 5 has no vote in the weakest group");
    assert_eq!(survived(&[FIVE, &[1, 2, 3]], &[1]), Some(0), "the others elect a leader");
    assert_eq!(survived(&[FIVE, &[1, 2, 3]], &[2, 3]), None, "the leader has not stepped down yet");
    assert_eq!(survived(&[FIVE, &[4]], &[4]), None, "no replica answers");

    let broken = without(cluster(5, &[FIVE, &[1, 2, 3], &[3, 4, 5]]), &[1, 2]);
    assert_eq!(broken.groups_without_majority(&topology(3)), [1]);
}

#[test]
fn a_voter_that_cannot_be_relied_on_counts_as_failed() {
    let flaws: [fn(&mut ShardReport); 8] = [
        |shard| shard.groups[0].serving = false,
        |shard| shard.groups.clear(),
        |shard| shard.wal.full = true,
        |shard| shard.disk_stalled = true,
        |shard| shard.stopping = true,
        |shard| shard.repair = Some(RepairProgress::default()),
        |shard| shard.missing_founders = vec![1],
        |shard| shard.peers_connected.clear(),
    ];
    for (number, flaw) in flaws.into_iter().enumerate() {
        let mut report = cluster(5, &[FIVE]);
        flaw(&mut report.shards[1]);
        assert_eq!(survived(&report), Some(1), "flaw {number}");
    }
}

#[test]
fn a_broken_link_costs_one_voter_and_a_partition_the_majority() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[1].silent_peers = vec![3];
    assert_eq!(survived(&report), Some(0));

    report.shards.iter_mut().for_each(|shard| shard.peers_connected.clear());
    assert_eq!(survived(&report), None);
}

#[test]
fn a_group_that_serves_with_doubtful_voters_has_a_majority_but_none_to_spare() {
    let mut report = without(cluster(3, &[&[1, 2, 3]]), &[3]);
    report.shards[1].groups[0].serving = false;
    assert_eq!(survived(&report), Some(0));

    report.shards[1].disk_stalled = true;
    assert_eq!(survived(&report), None);
}

#[test]
fn a_full_voter_makes_no_majority_once_it_lags() {
    let mut report = without(cluster(3, &[&[1, 2, 3]]), &[3]);
    report.shards[1].wal.full = true;
    assert_eq!(survived(&report), Some(0));

    report.shards[0].groups[0].last_index += 1;
    assert_eq!(survived(&report), None);
}

#[test]
fn planned_voters_and_learners_do_not_count() {
    let mut report = cluster(5, &[FIVE]);
    for shard in &mut report.shards {
        shard.voters_wanted = 5;
        shard.groups[0].voters = vec![1, 2, 3];
        shard.groups[0].learners = vec![4, 5];
    }
    assert_eq!((survived(&report), report.failures_planned()), (Some(1), 2));
}

#[test]
fn a_joint_configuration_counts_until_its_end_is_committed() {
    let mut report = cluster(5, &[FIVE]);
    report.shards.iter_mut().for_each(|shard| shard.groups[0].outgoing = vec![1, 2, 3]);
    assert_eq!(survived(&report), Some(1));

    // Only the leader has the entry that leaves it.
    report.shards[0].groups[0].outgoing.clear();
    report.shards[0].groups[0].membership_index = 10;
    report.shards[0].groups[0].last_index = 10;
    assert_eq!(survived(&report), Some(1));

    // All have it, so none shows the voters that are still committed.
    let mut unknown = cluster(5, &[FIVE]);
    for replica in unknown.shards.iter_mut().map(|shard| &mut shard.groups[0]) {
        (replica.membership_index, replica.last_index) = (10, 10);
    }
    assert_eq!(survived(&unknown), Some(0));

    report.shards[0].groups[0].commit_index = 10;
    assert_eq!(survived(&report), Some(2));
}

#[test]
fn a_configuration_in_a_snapshot_is_newer_than_that_of_a_replica_which_lags() {
    let mut report = cluster(5, &[FIVE]);
    for replica in report.shards[..4].iter_mut().map(|shard| &mut shard.groups[0]) {
        replica.voters = vec![1, 2];
        (replica.membership_index, replica.commit_index, replica.last_index) = (0, 20, 20);
    }
    assert_eq!(survived(&report), Some(0));
    assert_eq!(survived(&without(report, &[2])), None);
}

#[test]
fn the_nodes_of_two_clusters_make_no_majority() {
    let mut report = without(cluster(3, &[&[1, 2, 3]]), &[3]);
    report.shards[0].cluster_id = String::from("a");
    report.shards[1].cluster_id = String::from("b");
    assert_eq!(survived(&report), None);
}

proptest! {
    /// Tries every set of nodes that could fail next.
    #[test]
    fn the_number_is_the_most_failures_that_leave_every_majority(
        groups in prop::collection::vec(prop::sample::subsequence(vec![1_u64, 2, 3, 4, 5, 6], 1..=6), 1..4),
        down in prop::sample::subsequence(vec![1_u64, 2, 3, 4, 5, 6], 0..3),
    ) {
        let stops_a_group = |failing: &u32| {
            let runs = |voter: &&u64| !down.contains(voter) && failing & (1 << (**voter - 1)) == 0;
            groups.iter().any(|voters| 2 * voters.iter().filter(runs).count() <= voters.len())
        };
        let fewest_that_stop = (0..64).filter(stops_a_group).map(u32::count_ones).min().unwrap();

        let lists: Vec<&[u64]> = groups.iter().map(Vec::as_slice).collect();
        let report = without(cluster(6, &lists), &down);
        prop_assert_eq!(report.failures_survived(&topology(groups.len() as u32)), fewest_that_stop.checked_sub(1));
    }
}

// Moves.

#[test]
fn a_healthy_cluster_has_not_settled_while_groups_wait_for_their_move() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    assert_eq!(unsettled(&report), "");

    outlook_of(&mut report).groups_waiting = 7;
    assert!(report.problems(&topology(1), &report.commits(), None).is_empty());
    assert_eq!(unsettled(&report), "7 groups are about to move");

    report.shards[0].groups[0].target = Some(TargetReport { voters: vec![1, 2, 4], learners: Vec::new() });
    assert_eq!(unsettled(&report), "1 group is moving, and 7 more will");
    outlook_of(&mut report).epoch -= 1;
    assert_eq!(unsettled(&report), "1 group is moving, and 6 more will", "that plan has started the move");
}

#[test]
fn only_a_plan_from_the_newest_topology_and_settings_proves_that_nothing_is_to_come() {
    let doubts: [fn(&mut ClusterReport); 5] = [
        |report| report.shards[0].outlook = None,
        |report| outlook_of(report).epoch -= 1,
        |report| outlook_of(report).groups_moving = 1,
        |report| outlook_of(report).placement = None,
        |report| outlook_of(report).placement = Some(String::from("ring")),
    ];
    for (number, doubt) in doubts.into_iter().enumerate() {
        let mut report = cluster(3, &[&[1, 2, 3]]);
        doubt(&mut report);
        assert!(unsettled(&report).starts_with("node 1, which plans the moves, "), "doubt {number}");
    }

    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[2].topology_epoch -= 1;
    assert_eq!(unsettled(&report), "node 3 does not have the newest topology yet");
}

#[test]
fn nodes_that_disagree_on_the_placement_are_named() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[0].placement = String::from("ring");
    assert!(unsettled(&report).contains("it is `even` on nodes 2, 3, and `ring` on node 1. Give"), "{report:?}");
}

#[test]
fn the_outlook_of_a_deposed_leader_does_not_count() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[1].groups[0].role = String::from("leader");
    report.shards[1].groups[0].term = 3;
    assert_eq!(report.outlook(), None);
}

#[test]
fn moves_that_are_held_back_name_their_cause() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    outlook_of(&mut report).short_nodes = vec![3];
    assert_eq!(unsettled(&report), "", "no group is to move there");

    outlook_of(&mut report).groups_held_back = 2;
    assert!(unsettled(&report).starts_with("2 groups cannot move, because node 3 is short of memory or disk space: "));

    assert!(report.is_held_back());

    outlook_of(&mut report).short_nodes.clear();
    report.unreachable.push(Unreachable { address: String::from("db4:7100"), error: String::from("refused") });
    assert_eq!(report.held_moves().unwrap(), "2 groups cannot move while a node is down");
    assert!(!report.is_held_back(), "that node may be starting");

    // A group's own leader holds a move back too, also one of an older release.
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[0].outlook = None;
    report.shards[0].groups[0].target = Some(TargetReport { voters: vec![1, 2, 4], learners: Vec::new() });
    report.shards[0].groups[0].change = String::from("no_room");
    assert!(unsettled(&report).starts_with("1 group cannot move, because a new member is short of memory"));
}

#[test]
fn a_replica_that_needs_an_operator_holds_the_cluster_back() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[2].warnings = vec![String::from("no memory: delete keys")];
    assert_eq!((unsettled(&report).as_str(), report.is_held_back()), ("", false));

    report.shards[2].needs_operator = true;
    assert_eq!(unsettled(&report), "node 3 asks you to act: no memory: delete keys");
    assert!(report.is_held_back());
}

#[test]
fn a_move_ends_when_the_old_node_has_dropped_its_replica() {
    let mut report = cluster(4, &[&[1, 2, 3]]);
    report.shards[3].groups = report.shards[2].groups.clone();
    assert_eq!(unsettled(&report), "node 4 has yet to drop its replica of group 0");
}

#[test]
fn copies_are_progress_and_the_writes_of_clients_are_not() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[0].background_us.insert(String::from("writing_snapshots"), 500);
    assert_eq!(report.copy_progress(), 0);

    report.shards[0].background_us.insert(String::from("sending_snapshots"), 100);
    report.shards[2].groups[0].voters = vec![1, 2];
    assert_eq!(report.copy_progress(), 100 + 9);
}

// Crashes.

#[test]
fn a_node_that_keeps_crashing_is_a_warning_and_no_problem() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    report.shards[0].recent_crashes = 2;
    report.shards[1].recent_crashes = 3;

    let warnings = report.warnings();
    assert!(matches!(&warnings[..], [only] if only.starts_with("node 2 keeps crashing: it has ended 3 times")));
    assert_eq!(unsettled(&report), "");
}

#[test]
fn a_lost_node_is_named_with_its_remedy_unless_it_is_left_out() {
    let mut report = cluster(3, &[&[1, 2, 3]]);
    let away = |node, rebuild_in_ms| AbsenceReport { node, rebuild_in_ms: Some(rebuild_in_ms), ..Default::default() };
    outlook_of(&mut report).absences = vec![away(4, 0), away(5, 60_000)];

    let sentence = report.lost_nodes(None).unwrap();
    assert!(sentence.starts_with("the cluster has lost node 4: start, remove or replace"), "{sentence}");
    assert_eq!(report.lost_nodes(Some(4)), None);
}
