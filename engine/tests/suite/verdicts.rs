//! All parts act on one verdict: changes of members, the status and the choice of leaders.

use std::sync::Arc;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_engine::shard::board::NodeBoard;
use ringraft_net::condition::Reason;
use ringraft_net::wire::{AdminCommand, AdminRequest, Outcome, Topology};

use crate::cluster::{Cluster, GROUPS, group_of, put};

/// Lets node 1 lead all groups of an idle cluster.
fn led_by_node_1(nodes: u64) -> Cluster {
    let mut cluster = Cluster::new(nodes);
    for group in 0..GROUPS {
        let leader = cluster.leader(group);
        cluster.administrate(leader, &AdminRequest::Transfer { group, to: 1 });
        cluster.tick(40);
        assert_eq!(cluster.leader(group), 1);
    }
    cluster
}

fn hang(cluster: &mut Cluster, node: usize) {
    cluster.nodes[node - 1].flushing = false;
}

fn is_written(cluster: &mut Cluster) -> bool {
    let correlation = cluster.send(1, &put("k", "v"));
    cluster.tick(5);
    cluster.answers.replies.remove(&correlation).is_some_and(|reply| matches!(reply.outcome, Outcome::Done(_)))
}

fn failures_survived(cluster: &Cluster) -> Option<u32> {
    let shards = cluster.nodes.iter().map(|node| node.shard.status()).collect();
    let topology = Topology { epoch: 1, groups: GROUPS, shards: 1, nodes: Vec::new(), leaders: Vec::new() };
    ClusterReport { shards, unreachable: Vec::new() }.failures_survived(&topology)
}

#[test]
fn an_idle_group_gives_up_no_voter_until_the_others_have_flushed() {
    // Nobody has written, so not even the node itself knows that its disk hangs. The leader is one of those who stay.
    for (nodes, hung, staying) in [(3, &[2][..], &[1, 2][..]), (5, &[2, 3], &[1, 2, 3])] {
        let (mut cluster, group) = (led_by_node_1(nodes), group_of("k"));
        hung.iter().for_each(|node| hang(&mut cluster, *node));
        cluster.retarget(group, staying, &[]);
        for _ in 0..30 {
            cluster.tick(10);
            assert!(cluster.status(1, group).outgoing.is_empty(), "{nodes} nodes");
        }
        assert!(is_written(&mut cluster));

        hung.iter().for_each(|node| cluster.nodes[node - 1].flushing = true);
        cluster.settle_members(group);
    }
}

#[test]
fn a_leader_whose_own_disk_has_just_hung_does_not_rely_on_it() {
    let (mut cluster, group) = (led_by_node_1(3), group_of("k"));
    hang(&mut cluster, 1);
    cluster.retarget(group, &[1, 2], &[]);
    cluster.tick(300);

    let leader = cluster.leader(group);
    assert!(leader != 1 && cluster.status(leader, group).outgoing.is_empty());
}

#[test]
fn a_leader_that_is_to_go_hands_over_to_no_voter_that_would_hand_back() {
    let (mut cluster, group) = (led_by_node_1(3), group_of("k"));
    for node in [2, 3] {
        cluster.administrate(node, &AdminCommand::Drain.request());
        let shard = &mut cluster.nodes[node as usize - 1].shard;
        shard.exchange(&mut NodeBoard::new(Arc::clone(shard.topology())));
    }
    cluster.tick(5);

    let term = cluster.status(1, group).term;
    cluster.retarget(group, &[2, 3], &[]);
    for _ in 0..100 {
        let replica = cluster.status(2, group);
        if replica.voters == [2, 3] {
            return assert_eq!(replica.term, term, "node 1 makes the change itself");
        }
        cluster.tick(1);
    }
    panic!("the change does not begin");
}

#[test]
fn the_peers_and_the_status_learn_of_a_stalled_disk() {
    let mut cluster = led_by_node_1(3);
    assert_eq!(failures_survived(&cluster), Some(1));

    hang(&mut cluster, 2);
    assert!(is_written(&mut cluster));
    cluster.tick(60);
    assert!(cluster.nodes[1].shard.status().condition.has(Reason::Stalled));
    assert_eq!(failures_survived(&cluster), Some(0));
    for group in 0..GROUPS {
        assert_eq!(cluster.status(1, group).behind, [2], "also in the group that lacks nothing");
    }
}

#[test]
fn the_old_and_the_new_leader_say_why_a_group_has_moved() {
    let group = group_of("k");
    let why = |cluster: &Cluster, node| cluster.status(node, group).leader_move.map(|moved| (moved.from, moved.why));

    let mut cluster = led_by_node_1(3);
    cluster.administrate(1, &AdminRequest::Transfer { group, to: 2 });
    cluster.tick(20);
    assert_eq!(why(&cluster, 1), Some((1, String::from("operator"))));

    for cause in ["stalled", "gone", "silent"] {
        let mut cluster = led_by_node_1(3);
        match cause {
            "stalled" => {
                hang(&mut cluster, 1);
                cluster.send(1, &put("k", "v"));
            }
            "gone" => cluster.crash(1),
            _ => cluster.nodes[0].paused = true,
        }
        cluster.tick(120);

        let (leader, expected) = (cluster.leader(group), Some((1, String::from(cause))));
        assert_eq!(why(&cluster, leader), expected);
        assert!(cause != "stalled" || why(&cluster, 1) == expected);
    }
}
