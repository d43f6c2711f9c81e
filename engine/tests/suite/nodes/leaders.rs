//! The groups of a shard gather at as few leaders as they can, whatever has scattered them.

use std::collections::BTreeSet;

use ringraft_engine::ports::settings::LiveSettings;
use ringraft_net::wire::{AdminCommand, AdminReply, AdminRequest};
use ringraft_raft::{GroupId, NodeId};

use super::cluster::{GROUPS, SHARDS, TestCluster};
use super::{cluster, grow, wait_until_removed};

fn groups_of(shard: u16) -> impl Iterator<Item = u32> {
    (u32::from(shard)..GROUPS).step_by(SHARDS.into())
}

/// The leaders of a shard's groups; `None` stands for a group without one.
fn leaders(cluster: &TestCluster, shard: u16) -> BTreeSet<Option<u64>> {
    groups_of(shard).map(|group| cluster.find_leader(group)).collect()
}

/// Whether one node leads each shard, or two if no node has all its groups. No node leads two whole shards.
fn is_gathered(cluster: &TestCluster) -> bool {
    let topology = cluster.newest();
    let has_all = |shard, node: NodeId| groups_of(shard).all(|group| topology.replicas(GroupId(group)).contains(&node));
    let fewest = |shard| if topology.nodes().iter().any(|node| has_all(shard, node.id)) { 1 } else { 2 };
    let found: BTreeSet<_> = (0..SHARDS).map(|shard| leaders(cluster, shard)).collect();
    (0..SHARDS).all(|shard| leaders(cluster, shard).len() == fewest(shard))
        && found.iter().flatten().all(Option::is_some)
        && (topology.nodes().len() > 3 || found.len() == usize::from(SHARDS))
}

/// Waits until the shards have gathered, and checks that they then stay.
fn gather(cluster: &mut TestCluster) {
    let all = |cluster: &TestCluster| (0..GROUPS).map(|group| cluster.find_leader(group)).collect::<Vec<_>>();
    for _ in 0..50 {
        let before = all(cluster);
        cluster.tick(100);
        if is_gathered(cluster) && all(cluster) == before {
            return;
        }
    }
    panic!("{:?} {:#?}", all(cluster), cluster.newest());
}

#[test]
fn a_new_cluster_begins_gathered_and_gathers_again_after_each_restart() {
    let mut cluster = cluster(3);
    assert!(is_gathered(&cluster));
    for down in [&[1][..], &[2], &[3], &[1, 2, 3]] {
        down.iter().for_each(|node| cluster.crash(*node));
        cluster.tick(if down.len() == 3 { 0 } else { 60 });
        down.iter().for_each(|node| cluster.start(*node));
        gather(&mut cluster);
    }
    cluster.read_all();
}

#[test]
fn shards_gather_after_joins_and_removals() {
    let mut cluster = cluster(3);
    grow(&mut cluster, &[4, 5]);
    cluster.rest();
    gather(&mut cluster);
    for node in [1, 2] {
        cluster.change(&AdminRequest::RemoveNode { node });
        wait_until_removed(&mut cluster, node);
        cluster.rest();
        gather(&mut cluster);
    }
    cluster.read_all();
}

#[test]
fn a_running_cluster_spreads_its_leaders_and_gathers_them_again() {
    let mut cluster = cluster(3);
    let tune = |cluster: &mut TestCluster, spreads_leaders| {
        for node in 1..=3 {
            let shard = cluster.node(node).shard(0);
            shard.set_live(LiveSettings { spreads_leaders, ..shard.live() });
        }
    };
    tune(&mut cluster, true);
    cluster.tick(200);
    let led = [1, 2, 3].map(|node| (0..GROUPS).filter(|group| cluster.find_leader(*group) == Some(node)).count());
    assert!(led.iter().all(|count| count.abs_diff(GROUPS as usize / 3) <= 1), "{led:?}");
    tune(&mut cluster, false);
    gather(&mut cluster);
}

fn transfer(cluster: &mut TestCluster, group: u32, to: u64) -> u64 {
    let from = cluster.leader(group);
    match cluster.administrate(from, group as u16 % SHARDS, &AdminRequest::Transfer { group, to }) {
        AdminReply::Transferred { leader, .. } => leader,
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_choice_of_an_operator_holds_and_the_other_groups_come_to_rest() {
    for (spreads_leaders, to) in [false, true].into_iter().flat_map(|spreads| (0..=3).map(move |to| (spreads, to))) {
        let mut cluster = cluster(3);
        let chosen = [2, 3, 5, 0].map(|group| (group, transfer(&mut cluster, group, to)));
        for node in 1..=3 {
            let shard = cluster.node(node).shard(0);
            shard.set_live(LiveSettings { spreads_leaders, ..shard.live() });
        }
        cluster.tick(300);
        let all = |cluster: &TestCluster| (0..GROUPS).map(|group| cluster.find_leader(group)).collect::<Vec<_>>();
        let settled = all(&cluster);
        assert!(chosen.iter().all(|(group, node)| settled[*group as usize] == Some(*node)), "{chosen:?} {settled:?}");
        for _ in 0..20 {
            cluster.tick(10);
            assert_eq!(all(&cluster), settled);
        }
    }
}

#[test]
fn a_pin_ends_when_it_is_lifted_or_its_node_fails_is_drained_or_leaves() {
    let endings: [fn(&mut TestCluster, u64); 4] = [
        |cluster, node| assert_eq!(transfer(cluster, 2, u64::MAX), node), // lifts the pin
        |cluster, node| {
            cluster.crash(node);
            cluster.start(node);
        },
        |cluster, node| {
            cluster.administrate(node, 0, &AdminCommand::Drain.request());
            cluster.tick(100);
            assert_ne!(cluster.leader(2), node);
            cluster.administrate(node, 0, &AdminCommand::Undrain(node).request());
        },
        |cluster, node| {
            grow(cluster, &[4]);
            cluster.change(&AdminRequest::RemoveNode { node });
            wait_until_removed(cluster, node);
        },
    ];
    for end in endings {
        let mut cluster = cluster(3);
        let node = transfer(&mut cluster, 2, 0);
        cluster.tick(200);
        assert!(cluster.leader(2) == node && !is_gathered(&cluster));
        end(&mut cluster, node);
        gather(&mut cluster);
    }
}

/// Three nodes, of which node 2 has priority 0.
fn with_a_last_resort() -> TestCluster {
    let mut cluster = cluster(3);
    cluster.crash(2);
    cluster.node(2).leader_priority = 0;
    cluster.start(2);
    cluster.tick(300);
    assert!((0..GROUPS).all(|group| cluster.leader(group) != 2));
    cluster
}

/// Ticks until all groups have a leader other than `gone`, and asserts that `avoided` leads none meanwhile.
fn assert_replaced_without(cluster: &mut TestCluster, gone: u64, avoided: u64) {
    for _ in 0..40 {
        cluster.tick(1);
        assert!((0..GROUPS).all(|group| cluster.find_leader(group) != Some(avoided)));
    }
    assert!((0..GROUPS).all(|group| cluster.find_leader(group).is_some_and(|leader| leader != gone)));
}

#[test]
fn a_node_with_priority_0_wins_no_election_and_gets_no_handover() {
    for gone in [1, 3] {
        let mut cluster = with_a_last_resort();
        cluster.crash(gone);
        assert_replaced_without(&mut cluster, gone, 2);

        let mut cluster = with_a_last_resort();
        (0..usize::from(SHARDS)).for_each(|shard| cluster.node(gone).shard(shard).begin_stop());
        assert_replaced_without(&mut cluster, gone, 2);
    }
}

#[test]
fn a_node_that_has_just_restarted_takes_over_before_one_with_priority_0() {
    let mut cluster = with_a_last_resort();
    cluster.crash(3);
    cluster.tick(40);
    cluster.start(3);

    // It has caught up, but its first regular report is not due yet.
    cluster.tick(8);
    (0..usize::from(SHARDS)).for_each(|shard| cluster.node(1).shard(shard).begin_stop());
    assert_replaced_without(&mut cluster, 1, 2);
}

#[test]
fn a_drained_node_wins_no_election() {
    for gone in [1, 3] {
        let mut cluster = cluster(3);
        let process = cluster.node(2).shard(0);
        let operator = process.clients().open().expect("space");
        let (mut frame, mut received) = (Vec::new(), ringraft_net::buffer::ReceiveBuffer::new());
        AdminCommand::Drain.request().append_frame(&mut frame, 1);
        received.extend(&frame);
        process.client_bytes(operator, &mut received).expect("a good frame");
        process.clients().close(operator);
        cluster.tick(100);

        cluster.crash(gone);
        assert_replaced_without(&mut cluster, gone, 2);
    }
}

#[test]
fn a_node_with_priority_0_leads_if_no_other_can() {
    let mut cluster = with_a_last_resort();
    cluster.crash(3);
    cluster.tick(40);
    cluster.write(2);

    // Only node 2 has the last writes.
    cluster.crash(1);
    cluster.start(3);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    cluster.read_all();
}

#[test]
fn every_node_names_a_new_leader_within_four_ticks() {
    for delay_ticks in 0..10 {
        let mut cluster = cluster(5);
        cluster.tick(delay_ticks);
        let group = GROUPS - 1;
        let old = cluster.leader(group);
        cluster.crash(old);
        let new = cluster.leader(group);

        cluster.tick(4);
        for node in (1..=5).filter(|node| *node != old) {
            for shard in 0..usize::from(SHARDS) {
                let named = cluster.node(node).shard(shard).client_topology().leaders[group as usize];
                assert_eq!(named, Some(new), "shard {shard} of node {node}");
            }
        }
    }
}
