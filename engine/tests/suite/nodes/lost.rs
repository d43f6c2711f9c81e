//! Whole nodes find out that another one is lost, and agree on it whichever of them leads group 0.

use ringraft_engine::topology::Topology;
use ringraft_net::wire::{AdminCommand, AdminReply, AdminRequest};
use ringraft_raft::{GroupId, NodeId};

use super::cluster::{GROUPS, REBUILD_TICKS, SHARDS, TestCluster, addresses};
use super::lead_by;

/// Ample time for all moves of one node.
const MOVES_TICKS: u32 = 300;

/// Five nodes with three replicas, which take over the groups of a lost node.
fn rebuilding() -> TestCluster {
    let mut cluster = TestCluster::new(5);
    for id in 1..=5 {
        cluster.crash(id);
        cluster.node(id).rebuilds = true;
        cluster.start(id);
    }
    cluster.write(1);
    cluster.tick(100);
    cluster
}

fn groups_on(cluster: &TestCluster, node: u64) -> usize {
    (0..GROUPS).filter(|group| cluster.newest().replicas(GroupId(*group)).contains(&NodeId(node))).count()
}

#[test]
fn the_time_of_an_absence_outlasts_changes_of_the_leader_and_the_node_returns_to_its_share() {
    let mut cluster = rebuilding();
    let share = groups_on(&cluster, 5);
    cluster.crash(5);
    for leader in 1..=3 {
        lead_by(&mut cluster, 0, leader);
        cluster.tick(REBUILD_TICKS / 4);
        assert_eq!(groups_on(&cluster, 5), share);
    }

    lead_by(&mut cluster, 0, 4);
    cluster.tick(REBUILD_TICKS / 4 + MOVES_TICKS / 2);
    assert_eq!(groups_on(&cluster, 5), 0);
    cluster.write(2);

    cluster.start(5);
    cluster.tick(REBUILD_TICKS / 2);
    assert_eq!(cluster.node(5).held(), [0], "it drops what has moved");
    cluster.rest();
    assert_eq!(groups_on(&cluster, 5), share);
    cluster.read_all();
}

#[test]
fn groups_reach_a_lower_factor_although_they_must_keep_one_of_two_lost_nodes() {
    for disks_hang in [false, true] {
        let mut cluster = rebuilding();
        cluster.change(&AdminCommand::ReplicationFactor(5).request());
        cluster.tick(2 * MOVES_TICKS);
        assert_eq!(groups_on(&cluster, 4) + groups_on(&cluster, 5), 2 * GROUPS as usize);

        if disks_hang {
            cluster.machines().skip(3 * usize::from(SHARDS)).for_each(|machine| machine.flushing = false);
            cluster.write(2);
        } else {
            cluster.crash(4);
            cluster.crash(5);
        }
        cluster.tick(100);
        cluster.change(&AdminCommand::ReplicationFactor(4).request());
        cluster.tick(REBUILD_TICKS + 2 * MOVES_TICKS);

        for group in 0..GROUPS {
            let leader = cluster.leader(group);
            let shard = cluster.node(leader).shard(group as usize % usize::from(SHARDS));
            let members = shard.membership(group).unwrap().members;
            assert_eq!(members.voters().len(), 4, "{disks_hang}: group {group} in {:?}", cluster.newest());
        }
        cluster.write(3);
    }
}

#[test]
fn a_node_that_only_the_leader_of_group_0_does_not_hear_is_not_lost() {
    let mut cluster = rebuilding();
    let group = (1..GROUPS).find(|group| cluster.newest().replicas(GroupId(*group)).contains(&NodeId(5))).unwrap();
    let other = cluster.newest().replicas(GroupId(group)).iter().find(|node| ![1, 5].contains(&node.0)).unwrap().0;
    lead_by(&mut cluster, 0, 1);
    lead_by(&mut cluster, group, other);

    let epoch = cluster.newest().epoch();
    cluster.parted = Some([1, 5]);
    cluster.tick(REBUILD_TICKS + MOVES_TICKS);
    assert_eq!((cluster.leader(0), cluster.newest().epoch()), (1, epoch));
}

#[test]
fn a_node_is_lost_if_the_disk_of_any_of_its_shards_hangs() {
    let mut cluster = rebuilding();
    let shard = 4 * usize::from(SHARDS) + 1;
    cluster.machines().nth(shard).unwrap().flushing = false;
    cluster.write(2);
    cluster.tick(REBUILD_TICKS + 2 * MOVES_TICKS);
    assert_eq!(groups_on(&cluster, 5), 0);
}

#[test]
fn a_node_gets_no_groups_of_a_lost_one_while_the_disk_of_its_second_shard_is_full() {
    let mut cluster = rebuilding();
    let share = groups_on(&cluster, 4);
    cluster.node(4).board().resources_mut().volume_bytes = vec![1 << 40, 1 << 20];
    cluster.crash(5);
    cluster.tick(REBUILD_TICKS + MOVES_TICKS);
    assert_eq!(groups_on(&cluster, 5), 0);
    assert!(groups_on(&cluster, 4) <= share);
}

#[test]
fn a_node_that_is_leaving_already_is_not_replaced_without_a_majority() {
    let mut cluster = rebuilding();
    let voters = cluster.newest().replicas(GroupId(1)).to_vec();
    cluster.crash(voters[0].0);
    cluster.change(&AdminRequest::RemoveNode { node: voters[0].0 });
    cluster.crash(voters[1].0);
    cluster.tick(50);

    let replace = AdminRequest::ReplaceNode { old: voters[0].0, node: 6, addresses: addresses(6), instance: 0 };
    let leader = cluster.leader(0);
    let reply = cluster.administrate(leader, 0, &replace);
    assert!(
        matches!(&reply, AdminReply::Refused { message, .. } if message.contains("lost the majority")),
        "{reply:?}"
    );
}

#[test]
fn a_drained_node_keeps_its_groups_also_after_all_others_have_restarted() {
    let mut cluster = rebuilding();
    let share = groups_on(&cluster, 5);
    cluster.administrate(5, 0, &AdminCommand::Drain.request());
    cluster.tick(50);
    cluster.crash(5);
    for id in 1..=4 {
        cluster.crash(id);
        cluster.start(id);
    }
    cluster.tick(REBUILD_TICKS + MOVES_TICKS);
    assert_eq!(groups_on(&cluster, 5), share);
}

#[test]
fn seven_replicas_survive_three_failures() {
    let nodes = (1..=7).map(|node| (NodeId(node), addresses(node)));
    let first = Topology::initial(nodes, GROUPS, SHARDS, 7).unwrap();
    let first_voters = first.replicas(GroupId(0)).to_vec();
    let mut cluster = TestCluster::of(first);
    cluster.write(1);
    cluster.tick(MOVES_TICKS);

    first_voters[..3].iter().for_each(|node| cluster.crash(node.0));
    cluster.write(2);
    cluster.read_all();
}
