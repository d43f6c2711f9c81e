//! How soon a lost leader is replaced, and by whom. The election timeout is 10 to 20 ticks.

use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::{AdminRequest, Outcome};
use ringraft_raft::NodeId;

use crate::cluster::{Cluster, LEASE_DRIFT_PERCENT, put, settings_of, with};

const GROUPS: u32 = 8;

/// A cluster in which node 1 leads all groups. Only the `leasing` nodes use leases.
fn led_by_node_1(nodes: u64, leasing: &[u64], prepare: impl FnOnce(&mut Cluster)) -> Cluster {
    let drift_percent = |node| if leasing.contains(&node) { LEASE_DRIFT_PERCENT } else { 100 };
    let own =
        |node| with(settings_of(node, nodes, GROUPS), |own| own.consensus.lease_drift_percent = drift_percent(node));
    let mut cluster = Cluster::of((1..=nodes).map(own));
    prepare(&mut cluster);
    for group in 0..GROUPS {
        let leader = cluster.leader(group);
        cluster.administrate(leader, &AdminRequest::Transfer { group, to: 1 });
    }
    cluster.tick(40);
    assert_led_by(&cluster, 1);
    cluster
}

#[track_caller]
fn assert_led_by(cluster: &Cluster, node: u64) {
    let leaders: Vec<_> = (0..GROUPS).map(|group| cluster.find_leader(group)).collect();
    assert_eq!(leaders, [Some(node); GROUPS as usize]);
}

/// These nodes lose their links to node 1, and find its port closed. It lives on.
fn refuse(cluster: &mut Cluster, nodes: impl IntoIterator<Item = u64>) {
    for node in nodes {
        cluster.cut.extend([(1, node), (node, 1)]);
        cluster.nodes[node as usize - 1].shard.peer_disconnected(NodeId(1));
        cluster.nodes[node as usize - 1].shard.peer_ended(NodeId(1));
    }
}

#[test]
fn all_groups_of_an_ended_process_go_to_the_next_node_in_one_tick() {
    for nodes in [3, 5] {
        let mut cluster = led_by_node_1(nodes, &[2, 3], |_| {});
        refuse(&mut cluster, 2..=nodes);
        cluster.tick(1);
        assert_led_by(&cluster, 2);
    }
}

#[test]
fn all_groups_of_a_silent_leader_go_to_the_next_node_one_heartbeat_after_the_shortest_timeout() {
    for nodes in [3, 5] {
        let mut cluster = led_by_node_1(nodes, &[1], |_| {});
        cluster.crash(1);
        cluster.tick(12);
        assert_led_by(&cluster, 2);
    }
}

#[test]
fn one_refused_follower_deposes_nobody_but_the_second_does_at_once() {
    let mut cluster = led_by_node_1(3, &[], |_| {});
    refuse(&mut cluster, [2]);
    cluster.tick(100);
    assert_led_by(&cluster, 1);

    let mut cluster = led_by_node_1(3, &[], |_| {});
    cluster.crash(1);
    for node in [2, 3] {
        refuse(&mut cluster, [node]);
        cluster.tick(1);
    }
    assert_led_by(&cluster, 3);
}

#[test]
fn followers_with_longer_logs_take_over_without_splitting_the_votes() {
    for nodes in [3, 5] {
        let mut cluster = led_by_node_1(nodes, &[], |_| {});
        cluster.cut = vec![(1, 2)];
        for key in 0..100 {
            assert!(matches!(cluster.ask(1, &put(&key.to_string(), "")), Some(Outcome::Done(_))));
        }
        let term = cluster.status(1, 0).term;
        refuse(&mut cluster, 2..=nodes);
        cluster.tick(2);
        assert_led_by(&cluster, 3);
        assert_eq!(cluster.status(3, 0).term, term + 1);
    }
}

#[test]
fn followers_keep_their_promise_to_a_leader_with_leases_and_to_one_of_an_older_release() {
    let as_older_release = |cluster: &mut Cluster| {
        for node in [2, 3].map(NodeId) {
            cluster.nodes[0].shard.peer_disconnected(node);
            cluster.nodes[0].shard.peer_connected(node, 9);
        }
    };
    for mut cluster in [led_by_node_1(3, &[1], |_| {}), led_by_node_1(3, &[], as_older_release)] {
        refuse(&mut cluster, [2, 3]);
        cluster.tick(8);
        assert_led_by(&cluster, 1);
        cluster.tick(4);
        assert_led_by(&cluster, 2);
    }
}

#[test]
fn a_link_that_is_too_slow_for_an_election_is_reported_as_silent() {
    let mut cluster = led_by_node_1(3, &[], |_| {});
    for (delay_ticks, expected) in [(4, &[][..]), (30, &[3])] {
        for _ in 0..5 {
            cluster.nodes[2].paused = true;
            cluster.tick(delay_ticks);
            cluster.resume(3);
            cluster.settle();
        }
        assert_eq!(ShardReport::parse(&cluster.nodes[1].shard.status_json()).unwrap().silent_peers, expected);
    }
}

#[test]
fn a_leader_that_receives_nothing_is_replaced_as_soon_as_a_silent_one() {
    for nodes in [3, 5] {
        let mut cluster = led_by_node_1(nodes, &[1], |_| {});
        cluster.cut.extend((2..=nodes).map(|node| (node, 1)));
        cluster.tick(12);
        assert_led_by(&cluster, 2);
    }
}

#[test]
fn a_leader_that_receives_nothing_sends_no_entry_behind_its_nomination() {
    let mut cluster = led_by_node_1(3, &[], |_| {});
    cluster.cut.extend([(2, 1), (3, 1)]);

    // Node 2 campaigns, but cannot ask for votes before its disk has its own.
    cluster.nodes[1].flushing = false;
    cluster.tick(12);
    assert_eq!(cluster.ask(1, &put("a", "1")), None);

    cluster.nodes[1].flushing = true;
    cluster.settle();
    assert_led_by(&cluster, 2);
}

#[test]
fn a_leader_whose_only_follower_pauses_nominates_nobody() {
    let mut cluster = led_by_node_1(3, &[], |_| {});
    cluster.crash(3);
    cluster.nodes[1].paused = true;
    cluster.tick(15);
    cluster.resume(2);
    cluster.tick(30);
    assert_led_by(&cluster, 1);
}
