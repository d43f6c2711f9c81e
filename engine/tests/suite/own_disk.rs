//! A leader whose own disk pauses commits with its followers, and loses nothing if it crashes meanwhile.

use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_net::wire::{Consistency, Outcome, Request};

use crate::cluster::{Cluster, get, group_of, put, value, wal_config};

/// More than a flush needs to be late.
const LATE_US: u64 = 1_000;

/// Three nodes, and the leader of the key `a`. Its disk pauses from now on.
fn with_paused_leader(snapshots: SnapshotSettings) -> (Cluster, u64) {
    let mut cluster = Cluster::with(3, snapshots);
    let leader = cluster.leader(group_of("a"));
    cluster.tick(10);
    assert!(is_acknowledged(&mut cluster, leader, "0"));
    cluster.nodes[leader as usize - 1].flushing = false;
    (cluster, leader)
}

/// Puts a value a millisecond after the last one.
fn is_acknowledged(cluster: &mut Cluster, leader: u64, value: &str) -> bool {
    for node in &mut cluster.nodes {
        node.clock_us += LATE_US;
    }
    matches!(cluster.ask(leader, &put("a", value)), Some(Outcome::Done(_)))
}

fn write_fifty(cluster: &mut Cluster, leader: u64) {
    for number in 1..=50 {
        assert!(is_acknowledged(cluster, leader, &number.to_string()), "put {number} waits for the leader's disk");
    }
    let status = cluster.status(leader, group_of("a"));
    assert_eq!(status.last_applied, status.durable_index + 50);
}

#[test]
fn writes_go_on_and_reach_the_disk_afterwards() {
    let (mut cluster, leader) = with_paused_leader(SnapshotSettings::default());
    write_fifty(&mut cluster, leader);
    assert_eq!(cluster.ask(leader, &get("a")), value("50"));

    cluster.nodes[leader as usize - 1].flushing = true;
    cluster.settle();
    let status = cluster.status(leader, group_of("a"));
    assert_eq!((status.durable_index, status.role.as_str()), (status.last_index, "leader"));
}

#[test]
fn writes_form_one_batch_if_all_disks_pause() {
    let (mut cluster, leader) = with_paused_leader(SnapshotSettings::default());
    cluster.nodes.iter_mut().for_each(|node| node.flushing = false);
    let before = cluster.status(leader, group_of("a")).last_index;
    for _ in 0..50 {
        assert!(!is_acknowledged(&mut cluster, leader, "1"));
    }

    cluster.nodes.iter_mut().for_each(|node| node.flushing = true);
    cluster.settle();
    let flushes_in_flight = wal_config(leader).flushes_in_flight_max as u64;
    assert!(cluster.status(leader, group_of("a")).last_index <= before + flushes_in_flight + 1);
    assert_eq!(cluster.answers.replies.len(), 50);
}

#[test]
fn at_the_bound_writers_wait_and_none_is_refused() {
    let (mut cluster, leader) = with_paused_leader(SnapshotSettings::default());
    let large = "v".repeat(200_000);
    let passed = (0..1_000).take_while(|_| is_acknowledged(&mut cluster, leader, &large)).count();
    assert!(
        passed > 10 && passed * large.len() <= wal_config(leader).backlog_bytes_max / 2 + 3 * large.len(),
        "{passed}"
    );
    assert!(cluster.answers.replies.is_empty());

    cluster.nodes[leader as usize - 1].flushing = true;
    cluster.settle();
    let outcomes: Vec<_> = cluster.answers.replies.values().map(|reply| &reply.outcome).collect();
    assert!(matches!(outcomes[..], [Outcome::Done(_)]), "{outcomes:?}");
}

#[test]
fn a_leader_that_stays_paused_hands_over() {
    let (mut cluster, leader) = with_paused_leader(SnapshotSettings::default());
    write_fifty(&mut cluster, leader);
    cluster.tick(55);
    let successor = cluster.leader(group_of("a"));
    assert_ne!(successor, leader);
    assert_eq!(cluster.ask(successor, &get("a")), value("50"));
}

#[test]
fn a_leader_that_crashes_ahead_of_its_log_serves_nothing_older_afterwards() {
    let frequent = SnapshotSettings { log_entries: 10, ..SnapshotSettings::default() };
    for snapshots in [SnapshotSettings::default(), frequent] {
        let (mut cluster, leader) = with_paused_leader(snapshots);
        write_fifty(&mut cluster, leader);
        cluster.tick(5);

        // Only one follower returns with it.
        (1..=3).for_each(|node| cluster.crash(node));
        let follower = leader % 3 + 1;
        cluster.restart(leader);
        cluster.restart(follower);

        let stale = Request { consistency: Consistency::Stale, ..get("a") };
        let mut outcome = None;
        for _ in 0..100 {
            outcome = cluster.ask(leader, &stale);
            assert!(outcome == value("50") || !matches!(outcome, Some(Outcome::Done(_))), "{outcome:?}");
            cluster.tick(1);
        }
        assert_eq!((outcome, cluster.leader(group_of("a"))), (value("50"), follower));
    }
}
