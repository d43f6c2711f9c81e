//! A shard that starts hears its witnesses before it takes part, and believes one that remembers more than its log has.

use std::sync::Arc;

use ringraft_engine::ports::promise_record::PromiseRecord;
use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_engine::shard::RepairStep;
use ringraft_engine::shard::board::{NodeBoard, Save};
use ringraft_net::wire::{Consistency, LogPosition, PROTOCOL_VERSION, Request, Testimony};
use ringraft_raft::NodeId;

use crate::cluster::{Cluster, Node, get, group_of, put, start_with, value};
use crate::snapshots::{eager, write};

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
    shard.peer_testifies(NodeId(to), &Testimony { remembered, ..Testimony::default() }, None);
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

#[test]
fn stale_reads_go_on_after_a_late_witness() {
    let (mut cluster, [follower, leader, third]) = with_a_restarted_follower();
    let remembered = position(&cluster, follower, 1);
    link(&mut cluster, follower, leader, None);
    cluster.tick(TIMEOUT_TICKS + 2);
    assert!(cluster.ask(leader, &put("key", "value")).is_some());
    cluster.tick(4);

    link(&mut cluster, follower, third, remembered);
    assert!(is_asking(&cluster, follower) && !cluster.status(follower, 0).serving);
    assert_eq!(cluster.ask(follower, &Request { consistency: Consistency::Stale, ..get("key") }), value("value"));
}

#[test]
fn the_only_voter_of_a_group_does_not_lead_on_an_older_copy() {
    let mut cluster = Cluster::founded(2, 1, SnapshotSettings::default());
    assert_eq!(cluster.leader(0), 1);
    cluster.crash(2);

    let remembered = position(&cluster, 1, 1);
    link(&mut cluster, 1, 2, remembered);
    cluster.tick(10 * TIMEOUT_TICKS);
    assert!(is_asking(&cluster, 1) && !follows(&cluster, 1));
}

#[test]
fn a_lone_write_is_told_to_the_followers_before_its_reply() {
    let mut cluster = Cluster::with_groups(3, 1);
    let leader = cluster.leader(0);
    store_records(&mut cluster);
    cluster.tick(TIMEOUT_TICKS);

    assert!(cluster.ask(leader, &put("key", "value")).is_some());
    let follower = &cluster.nodes[leader as usize % 3].shard;
    assert_eq!(follower.testimony_for(NodeId(leader)).remembered, position(&cluster, leader, 0));
}

#[test]
fn an_older_copy_knows_that_it_is_one_after_a_restart_without_its_witness() {
    let (mut cluster, [follower, leader, third]) = with_a_restarted_follower();
    cluster.crash(third);
    let remembered = position(&cluster, follower, 1);
    link(&mut cluster, follower, leader, remembered);

    let records = store_records(&mut cluster);
    cluster.nodes[follower as usize - 1].settings.promises = records[follower as usize - 1].clone();
    cluster.crash(leader);
    cluster.restart(follower);
    assert!(is_asking(&cluster, follower));
}

#[test]
fn an_older_copy_that_restarts_before_it_has_caught_up_is_still_in_repair() {
    let (mut cluster, [follower, leader, third]) = with_a_restarted_follower();
    let slot = follower as usize - 1;
    assert!(cluster.ask(leader, &put("key", "value")).is_some());
    let remembered = position(&cluster, follower, 1);
    link(&mut cluster, follower, leader, remembered);
    link(&mut cluster, follower, third, None);
    cluster.tick(TIMEOUT_TICKS);
    assert_eq!(cluster.nodes[slot].shard.repair_step(), Some(RepairStep::ReplaceLog));
    cluster.nodes[slot].shard.advance_repair();

    // It cannot lead, and votes for no log without that put. So it must not count as a sound node.
    cluster.restart(follower);
    let stage = |cluster: &Cluster| cluster.nodes[slot].shard.repair_status().map(|repair| repair.stage);
    assert_eq!(stage(&cluster).as_deref(), Some("filling"));

    cluster.tick(4 * TIMEOUT_TICKS);
    assert_eq!(cluster.nodes[slot].shard.repair_step(), Some(RepairStep::DiscardDamaged));
    cluster.restart(follower);
    assert_eq!(stage(&cluster), None);
}

#[test]
fn a_replica_that_was_cut_off_takes_no_snapshot_before_it_has_dialed_all_peers() {
    let mut cluster = Cluster::with(3, eager());
    let group = group_of("{k}");
    let leader = cluster.leader(group);
    let [away, third] = [leader % 3 + 1, (leader + 1) % 3 + 1];
    cluster.cut = vec![(leader, away), (third, away)];
    for peer in [leader, third] {
        cluster.nodes[away as usize - 1].shard.peer_disconnected(NodeId(peer));
    }
    write(&mut cluster, 0, 300);
    cluster.tick(TIMEOUT_TICKS);

    cluster.cut.clear();
    link(&mut cluster, away, leader, None);
    cluster.tick(3 * TIMEOUT_TICKS);
    let installed = |cluster: &Cluster| cluster.nodes[away as usize - 1].shard.snapshots_installed();
    assert_eq!(installed(&cluster), 0);

    cluster.tick(3 * TIMEOUT_TICKS);
    assert!(installed(&cluster) > 0, "a peer that stays away holds nothing up for long");
}

/// Lets each node store its `promises.json`, and returns these.
fn store_records(cluster: &mut Cluster) -> Vec<PromiseRecord> {
    let store = |node: &mut Node| {
        let mut board = NodeBoard::new(Arc::clone(node.shard.topology()));
        node.shard.exchange(&mut board);
        board.on_saved(Save::Promises(board.promises().clone()));
        node.shard.exchange(&mut board);
        board.promises().clone()
    };
    cluster.nodes.iter_mut().map(store).collect()
}
