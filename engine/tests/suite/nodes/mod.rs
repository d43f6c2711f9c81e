//! Nodes come and go: whole nodes with their boards and controllers, from the first topology to the last.
//!
//! Invariants: see the name of each test; nothing acknowledged is ever lost.

mod backups;
mod cluster;
mod disk_queue;
mod leaders;
mod lost;

use ringraft_engine::ports::settings::{LiveSettings, SnapshotSettings};
use ringraft_engine::shard::board::Reloaded;
use ringraft_engine::topology::{NodeState, Topology};
use ringraft_net::wire::{AdminCommand, AdminRefusal, AdminReply, AdminRequest, Operation, Outcome, Request};
use ringraft_raft::{GroupId, NodeId};

use self::cluster::{GROUPS, SHARDS, TestCluster, add, addresses};

/// A test cluster of `count` nodes that serve requests and know all leaders.
fn cluster(count: u64) -> TestCluster {
    let mut cluster = TestCluster::new(count);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    cluster.write(1);
    cluster.tick(30);
    cluster
}

fn grow(cluster: &mut TestCluster, nodes: &[u64]) {
    for node in nodes {
        cluster.boot_joining(*node);
        let topology = cluster.change(&add(*node));
        assert_eq!(topology.node(NodeId(*node)).unwrap().state, NodeState::Joining);
    }
}

fn wait_until_removed(cluster: &mut TestCluster, node: u64) {
    for _ in 0..3_000 {
        if cluster.newest().removed().contains(&node) {
            return;
        }
        cluster.tick(1);
    }
    panic!("node {node} is not removed: {:#?}", cluster.newest());
}

#[test]
fn two_nodes_join_and_get_their_share_and_one_leaves() {
    let mut cluster = cluster(3);
    grow(&mut cluster, &[4, 5]);
    cluster.rest();
    let held: Vec<usize> = cluster.nodes.iter().map(|node| node.held().len()).collect();
    assert_eq!(
        held.iter().sum::<usize>(),
        5 + 3 * (GROUPS as usize - 1),
        "group 0 everywhere, three of each other one"
    );
    assert!(held[3] > 1 && held[4] > 1, "the new nodes hold groups: {held:?}");
    assert!(cluster.moved_most <= 4, "{} groups were moved at once", cluster.moved_most);
    cluster.read_all();

    cluster.change(&AdminRequest::RemoveNode { node: 1 });
    for round in 0..2_000 {
        if cluster.node(1).removed {
            break;
        }
        if round % 50 == 0 {
            cluster.write(round);
        }
        cluster.tick(1);
    }
    assert!(cluster.node(1).removed, "it learns that it was removed: {:#?}", cluster.newest());
    assert!(cluster.newest().node(NodeId(1)).is_none() && cluster.newest().removed() == [1]);
    cluster.rest();
    for group in 0..GROUPS {
        assert_ne!(cluster.leader(group), 1);
    }
    cluster.write(2);
    cluster.read_all();
    let answered = cluster.node(2).shard(0).peer_bytes(NodeId(1), &[]);
    assert!(
        answered.unwrap_err().contains("removed"),
        "a link that it still has is closed: it learns why when it dials again"
    );
    // The removed node cannot rejoin, whatever its disk holds.
    cluster.node(1).removed = false;
    cluster.start(1);
    cluster.tick(40);
    assert!(cluster.node(1).removed);
    cluster.read_all();
}

#[test]
fn nodes_that_were_removed_while_they_were_away_learn_of_it_though_they_have_each_other() {
    let mut cluster = cluster(5);
    for gone in [4, 5] {
        cluster.crash(gone);
        cluster.change(&AdminRequest::RemoveNode { node: gone });
        wait_until_removed(&mut cluster, gone);
    }
    for gone in [4, 5] {
        cluster.start(gone);
    }
    cluster.tick(40);
    assert!(cluster.node(4).removed && cluster.node(5).removed);
    cluster.rest();
    cluster.read_all();
}

#[test]
fn a_leader_that_slept_refuses_no_operator_by_what_it_knew() {
    let mut cluster = cluster(3);
    let slept = cluster.leader(0);
    cluster.asleep = Some(slept);
    cluster.tick(60);
    grow(&mut cluster, &[4]);
    assert!(cluster.leader(0) != slept && cluster.node(slept).topology().unwrap().node(NodeId(4)).is_none());
    cluster.asleep = None;
    // The node that was paused knows nothing of node 4 and still believes that it leads.
    let answer = cluster.administrate(slept, 0, &AdminRequest::RemoveNode { node: 4 });
    assert!(matches!(answer, AdminReply::NotLeader { .. }), "{answer:?}");
    cluster.change(&AdminRequest::RemoveNode { node: 4 });
    // The actual leader refuses an invalid request.
    let leader = cluster.leader(0);
    let answer = cluster.administrate(leader, 0, &AdminRequest::RemoveNode { node: 9 });
    assert!(matches!(answer, AdminReply::Refused { code: AdminRefusal::NotAllowed, .. }), "{answer:?}");
}

/// Hands the leadership of a group to a node.
fn lead_by(cluster: &mut TestCluster, group: u32, node: u64) {
    for _ in 0..50 {
        let leader = cluster.leader(group);
        if leader == node {
            return;
        }
        cluster.administrate(leader, (group % 2) as u16, &AdminRequest::Transfer { group, to: node });
        cluster.tick(1);
    }
    panic!("node {node} does not lead group {group}");
}

#[test]
fn a_leader_that_knows_only_an_older_topology_brings_back_no_removed_node() {
    let mut cluster = cluster(5);
    let topology = Topology::clone(cluster.newest());
    let has = |group: u32, node| topology.replicas(GroupId(group)).contains(&NodeId(node));
    // Shard 1 learns of a new topology from shard 0, which receives nothing. So no group must move to that node.
    let gets_none = |behind: u64, gone: u64| {
        let others = (1..=5).filter(|node| *node != gone).map(|node| (NodeId(node), addresses(node)));
        let after = Topology::initial(others, GROUPS, SHARDS, 3).unwrap();
        (1..GROUPS).all(|group| has(group, behind) || !after.replicas(GroupId(group)).contains(&NodeId(behind)))
    };
    let pairs = (1..=5).flat_map(|behind| (1..=5).map(move |gone| (behind, gone)));
    let (group, behind, gone) = pairs
        .filter(|&(behind, gone)| behind != gone && gets_none(behind, gone))
        .find_map(|(behind, gone)| {
            let group = (1..GROUPS).step_by(2).find(|group| has(*group, gone) && has(*group, behind))?;
            Some((group, behind, gone))
        })
        .unwrap();
    cluster.deaf = Some((behind, 0));
    for _ in 0..1_000 {
        if cluster.leader(0) != behind {
            cluster.change(&AdminRequest::RemoveNode { node: gone });
            break;
        }
        cluster.tick(1);
    }
    for _ in 0..2_000 {
        // The lagging node must lead no group, so that all leaders know the new topology.
        for led in (1..GROUPS).filter(|group| cluster.find_leader(*group) == Some(behind)).collect::<Vec<_>>() {
            let others = |node: &NodeId| ![behind, gone].contains(&node.0);
            let to = topology.replicas(GroupId(led)).iter().copied().find(others).unwrap();
            lead_by(&mut cluster, led, to.0);
        }
        if cluster.newest().removed() == [gone] {
            break;
        }
        cluster.tick(1);
    }
    assert_eq!(cluster.newest().removed(), [gone]);
    assert!(cluster.node(behind).topology().unwrap().removed().is_empty(), "it does not know of it");

    lead_by(&mut cluster, group, behind);
    for _ in 0..100 {
        cluster.tick(1);
        let members = cluster.node(behind).shard(1).membership(group).unwrap().members;
        assert!(!members.contains(NodeId(gone)), "node {gone} was removed, and is a member again: {members:?}");
    }
    assert_eq!(cluster.leader(group), behind);
    cluster.deaf = None;
    cluster.rest();
    cluster.read_all();
}

#[test]
fn who_was_away_learns_of_new_nodes_from_those_it_knows() {
    let mut cluster = cluster(3);
    cluster.crash(1);
    grow(&mut cluster, &[4, 5]);
    for _ in 0..40 {
        cluster.tick(20);
        if cluster.newest().nodes().iter().all(|node| node.state == NodeState::Active) {
            break;
        }
    }
    let leader = cluster.leader(0);
    for _ in 0..20 {
        if cluster.leader(0) == 4 {
            break;
        }
        let from = cluster.leader(0);
        cluster.administrate(from, 0, &AdminRequest::Transfer { group: 0, to: 4 });
        cluster.tick(5);
    }
    assert_eq!(cluster.leader(0), 4, "{leader} hands over");
    let epoch = cluster.newest().epoch();
    cluster.start(1);
    assert_eq!(cluster.node(1).topology().unwrap().epoch(), 1, "it knows neither the leader nor the other new node");
    cluster.tick(60);
    assert!(cluster.node(1).topology().unwrap().epoch() >= epoch);
    cluster.rest();
    cluster.read_all();
}

#[test]
fn who_was_away_while_all_it_knows_were_replaced_is_found_by_the_others() {
    let mut cluster = cluster(3);
    cluster.crash(1);
    for (old, node) in [(2, 4), (3, 5)] {
        cluster.boot_joining(node);
        let addresses = cluster::addresses(node);
        cluster.change(&AdminRequest::ReplaceNode { old, node, addresses, instance: node });
        wait_until_removed(&mut cluster, old);
    }
    cluster.start(1);
    assert_eq!(cluster.node(1).topology().unwrap().epoch(), 1);
    cluster.tick(60);
    cluster.rest();
    assert!(cluster.node(1).topology().unwrap().node(NodeId(5)).is_some());
    cluster.read_all();
}

#[test]
fn nodes_that_have_only_each_other_admit_unknown_nodes_until_they_hear_a_leader() {
    let mut cluster = cluster(5);
    let admitted = |cluster: &mut TestCluster| [1, 2].map(|id| cluster.node(id).shard(0).admitted().len());
    assert_eq!(admitted(&mut cluster), [5, 5]);
    (3..=5).for_each(|id| cluster.crash(id));
    cluster.tick(100);
    assert_eq!(admitted(&mut cluster), [0, 0], "the others may all have been replaced");
    (3..=5).for_each(|id| cluster.start(id));
    cluster.tick(100);
    assert_eq!(admitted(&mut cluster), [5, 5]);
}

#[test]
fn a_node_follows_the_topology_while_its_first_shard_is_repaired() {
    let mut cluster = cluster(3);
    cluster.crash(1);
    cluster.start_repairing(1);
    grow(&mut cluster, &[4]);
    cluster.tick(60);
    assert!(!cluster.node(1).held().contains(&0), "it cannot read the topology from group 0");
    assert!(cluster.node(1).shard(1).topology().node(NodeId(4)).is_some());
}

#[test]
fn who_founded_a_cluster_alone_and_lost_its_lead_is_found_by_the_others() {
    let mut cluster = cluster(1);
    cluster.boot_joining(2);
    let addresses = cluster::addresses(2);
    cluster.change(&AdminRequest::ReplaceNode { old: 1, node: 2, addresses, instance: 2 });
    for _ in 0..400 {
        if cluster.find_leader(0) == Some(2) {
            break;
        }
        cluster.tick(1);
    }
    assert_eq!(cluster.leader(0), 2);
    cluster.crash(1);
    cluster.tick(1); // the link breaks
    cluster.start_with_the_first_topology(1);
    for _ in 0..400 {
        if cluster.node(1).removed {
            break;
        }
        cluster.tick(1);
    }
    assert!(cluster.node(1).removed, "it discarded what it held, and was notified: {:#?}", cluster.newest());
    cluster.rest();
    cluster.read_all();
}

#[test]
fn a_node_of_a_higher_priority_leads_whatever_it_can() {
    let mut cluster = cluster(3);
    let led_by = |cluster: &mut TestCluster, id| (0..GROUPS).all(|group| cluster.find_leader(group) == Some(id));
    assert!(!led_by(&mut cluster, 3));
    cluster.crash(3);
    cluster.node(3).leader_priority = 200;
    cluster.start(3);
    for _ in 0..400 {
        if led_by(&mut cluster, 3) {
            break;
        }
        cluster.tick(1);
    }
    assert!(led_by(&mut cluster, 3), "{:#?}", cluster.newest());
    cluster.crash(3);
    cluster.tick(100);
    cluster.write(2);
    cluster.start(3);
    cluster.tick(400);

    assert!(led_by(&mut cluster, 3), "and again when it is back");
    cluster.rest();
    cluster.read_all();
}

#[test]
fn a_dead_node_is_replaced_by_a_new_one() {
    let mut cluster = cluster(4);
    let before = cluster.newest().clone();
    cluster.crash(2);
    cluster.boot_joining(9);
    let addresses = cluster::addresses(9);
    cluster.change(&AdminRequest::ReplaceNode { old: 2, node: 9, addresses, instance: 7 });
    cluster.rest();
    let after = cluster.newest().clone();
    assert!(after.node(NodeId(2)).is_none() && after.removed() == [2]);
    for group in (0..GROUPS).map(ringraft_raft::GroupId) {
        let mut expected: Vec<NodeId> =
            before.replicas(group).iter().map(|node| if node.0 == 2 { NodeId(9) } else { *node }).collect();
        expected.sort_unstable();
        assert_eq!(after.replicas(group), expected, "group {group}: only the replaced node's replicas moved");
    }
    cluster.read_all();
    // The dead node restarts and learns that it was removed.
    cluster.start(2);
    cluster.tick(40);
    assert!(cluster.node(2).removed);
}

#[test]
fn a_lower_factor_keeps_no_node_that_has_just_died_in_place_of_a_sound_one() {
    for ticks_before in 0..12 {
        let mut cluster = cluster(5);
        cluster.change(&AdminCommand::ReplicationFactor(5).request());
        cluster.tick(300);
        assert!((1..GROUPS).all(|group| cluster.newest().replicas(GroupId(group)).len() == 5));
        let controller = cluster.leader(0);
        let dead = controller % 5 + 1;

        cluster.tick(ticks_before);
        cluster.crash(dead);
        cluster.change(&AdminCommand::ReplicationFactor(3).request());
        cluster.tick(300);

        for group in 1..GROUPS {
            let leader = cluster.leader(group);
            let members =
                cluster.node(leader).shard(group as usize % usize::from(SHARDS)).membership(group).unwrap().members;
            let has_moved = members.voters().len() == 3 && !members.contains(NodeId(dead));
            assert!(has_moved, "group {group}, after {ticks_before} ticks: {members:?}");
        }
    }
}

#[test]
fn the_next_controller_carries_on() {
    let mut cluster = cluster(3);
    grow(&mut cluster, &[4, 5]);
    for round in 0..4 {
        let controller = cluster.leader(0);
        cluster.crash(controller);
        cluster.tick(25 + round);
        cluster.start(controller);
        cluster.tick(15);
    }
    cluster.rest();
    cluster.read_all();
}

#[test]
fn everything_is_restarted_in_the_middle() {
    let mut cluster = cluster(3);
    grow(&mut cluster, &[4, 5]);
    for round in 0..4 {
        cluster.tick(17 + 11 * round);
        for node in 1..=5 {
            cluster.crash(node);
        }
        for node in 1..=5 {
            cluster.start(node);
        }
        cluster.write(100 + round);
    }
    cluster.rest();
    cluster.read_all();
}

#[test]
fn requests_for_groups_that_are_elsewhere_are_redirected() {
    let mut cluster = cluster(5);
    cluster.tick(100); // leaders are balanced, and all nodes know them
    for group in 1..GROUPS {
        let leader = cluster.leader(group);
        let stranger = (1..=5).find(|node| !cluster.node(*node).held().contains(&group)).unwrap();
        let get = Operation::Get { key: TestCluster::key(group, 1) };
        let outcome = cluster.ask(stranger, group, &Request { operations: vec![get], ..Request::default() });
        assert_eq!(outcome, Some(Outcome::NotLeader { group, leader: Some(leader) }));
    }
}

#[test]
fn the_keys_of_the_cluster_are_its_own() {
    let mut cluster = cluster(3);
    let leader = cluster.leader(0);
    let key = (0..).map(|salt| format!("\0ringraft/{salt}").into_bytes());
    let mut key = key.filter(|key| ringraft_net::slots::group_of_key(key, GROUPS) == 0);
    let key = key.next().unwrap();
    for operation in [
        Operation::Put { key: key.clone(), value: b"x".to_vec() },
        Operation::Delete { key: key.clone() },
        Operation::CompareAndSet { key: key.clone(), expected: None, value: b"x".to_vec() },
        Operation::Get { key: key.clone() },
        Operation::Range { group: 0, start: key, end: Vec::new(), limit: 0, keys_only: true },
    ] {
        let outcome = cluster.ask(leader, 0, &Request { operations: vec![operation], ..Request::default() });
        assert!(matches!(&outcome, Some(Outcome::BadRequest { message }) if message.contains("own")), "{outcome:?}");
    }
}

#[test]
fn operators_are_answered() {
    let mut cluster = cluster(3);
    let (leader, follower) = (cluster.leader(0), (1..=3).find(|node| Some(*node) != cluster.find_leader(0)).unwrap());
    for node in [leader, follower] {
        for shard in 0..cluster::SHARDS {
            let AdminReply::Topology { text, shared } = cluster.administrate(node, shard, &AdminRequest::Topology)
            else {
                panic!("any node and shard answers");
            };
            assert_eq!(&Topology::decode(text.as_bytes()).unwrap(), &**cluster.newest());
            assert_eq!(shared, [(String::from("groups"), GROUPS.to_string())]);
        }
    }
    let remove = |node| AdminRequest::RemoveNode { node };
    assert_eq!(cluster.administrate(leader, 1, &remove(1)), AdminReply::Moved { group: 0, shard: 0 });
    let elsewhere = AdminReply::NotLeader { group: 0, leader: Some(leader) };
    assert_eq!(cluster.administrate(follower, 0, &remove(1)), elsewhere);
    let reply = cluster.administrate(leader, 0, &remove(77));
    assert!(
        matches!(&reply, AdminReply::Refused { code: AdminRefusal::NotAllowed, message } if message.contains("77"))
    );
    // A repeated request takes effect once.
    cluster.boot_joining(4);
    let first = cluster.change(&add(4));
    assert!(cluster.change(&add(4)).epoch() >= first.epoch());
    cluster.rest();
    let mut other = add(4);
    if let AdminRequest::AddNode { instance, .. } = &mut other {
        *instance = 12;
    }
    let leader = cluster.leader(0);
    let reply = cluster.administrate(leader, 0, &other);
    assert!(matches!(reply, AdminReply::Refused { code: AdminRefusal::NotAllowed, .. }), "{reply:?}");
}

#[test]
fn new_settings_reach_every_shard_and_who_asked_learns_of_it() {
    let mut cluster = cluster(3);
    assert!(
        (0..2).all(|shard| cluster.node(1).shard(shard).clients().open().is_some()),
        "four connections are allowed"
    );
    let live = LiveSettings {
        proposals_max: 10_000,
        connections_max: 2,
        reply_bytes_max: 1 << 20,
        commit_delay_max_us: 0,
        disk_stall_ticks: 50,
        digest_ticks: 5,
        catch_up_bytes: 8 << 10,
        places_evenly: false,
        snapshots: SnapshotSettings { log_entries: 3, ..SnapshotSettings::default() },
        ..LiveSettings::default()
    };
    let (changed, restart) = (vec![(String::from("connections_max"), String::from("2"))], vec![String::from("groups")]);
    cluster.configuration = (Some(live), Ok(Reloaded { changed: changed.clone(), restart: restart.clone() }));
    assert_eq!(cluster.administrate(1, 1, &AdminRequest::Reload), AdminReply::Reloaded { changed, restart });
    cluster.tick(1);
    assert!((0..2).all(|shard| cluster.node(1).shard(shard).clients().open().is_none()), "on every shard of the node");
    assert!((0..2).all(|shard| cluster.node(2).shard(shard).clients().open().is_some()), "and on no other node");
    (0..5).for_each(|_| cluster.write(1));
    cluster.tick(30);
    let taken = |cluster: &mut TestCluster, node| {
        (0..2).map(|shard| cluster.node(node).shard(shard).status().counters.snapshots_taken).sum::<u64>()
    };
    assert!(taken(&mut cluster, 1) > 0 && taken(&mut cluster, 2) == 0);
    cluster.configuration = (None, Err(String::from("tick_ms is wrong")));
    let refused = AdminReply::Refused { code: AdminRefusal::Failed, message: String::from("tick_ms is wrong") };
    assert_eq!(cluster.administrate(2, 0, &AdminRequest::Reload), refused);
}

#[test]
fn a_snapshot_is_taken_when_asked_for() {
    let mut cluster = cluster(3);
    let AdminReply::SnapshotTaken { group: 3, index } =
        cluster.administrate(1, 1, &AdminRequest::Snapshot { group: 3 })
    else {
        panic!("a snapshot");
    };
    assert!(index > 0);
    let again = cluster.administrate(1, 1, &AdminRequest::Snapshot { group: 3 });
    assert_eq!(again, AdminReply::SnapshotTaken { group: 3, index }, "nothing is new");
    cluster.write(5);
    cluster.tick(5);
    let reply = cluster.administrate(1, 1, &AdminRequest::Snapshot { group: 3 });
    assert!(matches!(reply, AdminReply::SnapshotTaken { index: later, .. } if later > index), "{reply:?}");
    let reply = cluster.administrate(1, 0, &AdminRequest::Snapshot { group: 99 });
    assert!(matches!(reply, AdminReply::Refused { code: AdminRefusal::UnknownGroup, .. }));
    let (from, to) = (cluster.leader(2), (1..=3).find(|node| Some(*node) != cluster.find_leader(2)).unwrap());
    let reply = cluster.administrate(from, 0, &AdminRequest::Transfer { group: 2, to });
    assert!(matches!(reply, AdminReply::Transferred { group: 2, leader, .. } if leader == to), "{reply:?}");
}

#[test]
fn a_change_of_shards_ends_although_a_disk_is_stalled() {
    // The way to one shard and back leaves a change to the number that the nodes have.
    let nodes = (1..=5).map(|node| (NodeId(node), addresses(node)));
    let first = Topology::initial(nodes, GROUPS, SHARDS, 3).expect("a topology");
    let changing = first.with_shards(1).and_then(|one| one.with_shards(SHARDS)).expect("the ports are free");
    let mut cluster = TestCluster::of(changing);

    // The change waits for node 5, while the disk of node 3 stalls.
    cluster.crash(5);
    cluster.write(1);
    for machine in cluster.machines().skip(2 * usize::from(SHARDS)).take(1) {
        machine.flushing = false;
    }
    cluster.write(2);
    cluster.tick(100);
    assert!(cluster.node(3).shard(0).status().disk_stalled);
    assert_eq!(cluster.newest().next_shards(), Some(SHARDS));

    cluster.start(5);
    cluster.tick(200);
    assert_eq!(cluster.newest().next_shards(), None);
}
