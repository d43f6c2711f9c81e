//! A shard that starts hears its witnesses before it takes part, and believes one that remembers more than its log has.

use ringraft_net::wire::{LogPosition, PROTOCOL_VERSION, Testimony};
use ringraft_raft::NodeId;

use crate::cluster::{Cluster, put, start_with};

/// The election timeout of the test cluster.
const TIMEOUT_TICKS: u32 = 10;

/// A cluster in which a follower of group 0 has just restarted, and has no link yet. Also returns that follower, its
/// leader and the third node.
fn with_a_restarted_follower() -> (Cluster, [u64; 3]) {
    let mut cluster = Cluster::with_groups(3, 1);
    let leader = cluster.leader(0);
    let [follower, third] = [leader % 3 + 1, (leader + 1) % 3 + 1];

    let disk = cluster.disk_now(follower);
    let node = &mut cluster.nodes[follower as usize - 1];
    *node = start_with(node.settings.clone(), disk);
    (cluster, [follower, leader, third])
}

fn link(cluster: &mut Cluster, node: u64, to: u64, remembered: Option<LogPosition>) {
    let shard = &mut cluster.nodes[node as usize - 1].shard;
    shard.peer_testifies(NodeId(to), &Testimony { remembered, ..Testimony::default() });
    shard.peer_connected(NodeId(to), PROTOCOL_VERSION);
}

fn follows(cluster: &Cluster, node: u64) -> bool {
    cluster.nodes[node as usize - 1].shard.group_views().all(|view| view.leader.is_some())
}

fn is_asking(cluster: &Cluster, node: u64) -> bool {
    cluster.nodes[node as usize - 1].shard.repair_status().is_some_and(|repair| repair.stage == "asking")
}

fn position(cluster: &Cluster, node: u64, ahead: u64) -> Option<LogPosition> {
    let sequence = cluster.nodes[node as usize - 1].shard.status().wal.durable_sequence + ahead;
    Some(LogPosition { generation: 1, sequence })
}

#[test]
fn a_start_waits_for_no_timeout_if_all_peers_testify() {
    let (mut cluster, [follower, leader, third]) = with_a_restarted_follower();
    let remembered = position(&cluster, follower, 0);
    link(&mut cluster, follower, leader, remembered);
    link(&mut cluster, follower, third, None);

    cluster.tick(2);
    assert!(follows(&cluster, follower));
}

#[test]
fn a_start_waits_for_an_absent_peer_for_one_election_timeout_after_its_first_link() {
    let (mut cluster, [follower, leader, _]) = with_a_restarted_follower();
    cluster.tick(3 * TIMEOUT_TICKS);
    link(&mut cluster, follower, leader, None);

    cluster.tick(TIMEOUT_TICKS - 1);
    assert!(!follows(&cluster, follower));
    cluster.tick(3);
    assert!(follows(&cluster, follower));
}

#[test]
fn a_late_witness_is_believed_although_the_log_has_grown_past_what_it_remembers() {
    let (mut cluster, [follower, leader, third]) = with_a_restarted_follower();
    let remembered = position(&cluster, follower, 1);
    link(&mut cluster, follower, leader, None);
    cluster.tick(TIMEOUT_TICKS + 2);
    for _ in 0..3 {
        assert!(cluster.ask(leader, &put("key", "value")).is_some());
    }
    cluster.tick(1);
    assert!(position(&cluster, follower, 0) > remembered);

    link(&mut cluster, follower, third, remembered);
    assert!(is_asking(&cluster, follower));
}
