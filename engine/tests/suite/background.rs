//! Long tasks on a large state: no turn grows with it, and replicas do not write their snapshots together.

use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_engine::snapshot::ChunkBytes;
use ringraft_engine::state_machine::keys_walked;
use ringraft_net::wire::{AdminRequest, Consistency, Operation, Outcome, Request};

use crate::cluster::{Cluster, group_of, put};

const KEYS: u64 = 30_000;

fn fill(cluster: &mut Cluster, leader: u64, keys: u64, write: impl Fn(&[u8]) -> Operation) {
    for first in (0..keys).step_by(500) {
        let operations = (first..first + 500).map(|key| write(format!("{{k}}{key}").as_bytes())).collect();
        assert!(matches!(cluster.ask(leader, &Request { operations, ..Request::default() }), Some(Outcome::Done(_))));
    }
}

fn lasting(key: &[u8]) -> Operation {
    Operation::Put { key: key.into(), value: b"v".into() }
}

/// Runs ticks whose turns and messages each go through few keys. Returns the keys of all.
fn run_in_short_turns(cluster: &mut Cluster, ticks: u32) -> u64 {
    let first = keys_walked();
    for step in 0..ticks as usize * 60 {
        let (before, node) = (keys_walked(), &mut cluster.nodes[step % 3]);
        if step % 60 < 3 && node.up {
            node.clock_us += node.tick_us;
            node.shard.tick();
        }
        cluster.turn(step % 3);
        assert!(keys_walked() - before < KEYS / 3, "{} keys at once", keys_walked() - before);
    }
    keys_walked() - first
}

#[test]
fn a_large_state_is_sorted_saved_and_replaced_in_short_turns() {
    let mut cluster = Cluster::with(3, SnapshotSettings { timeout_ticks: 20, ..SnapshotSettings::default() });
    let group = group_of("{k}");
    let leader = cluster.leader(group);
    fill(&mut cluster, leader, KEYS, lasting);
    cluster.tick(4);
    let range = Operation::Range { group, start: b"a".into(), end: b"b".into(), limit: 0, keys_only: false };
    let list = cluster.send(leader, &Request { operations: vec![range], ..Request::default() });
    assert!((KEYS..KEYS + 10).contains(&run_in_short_turns(&mut cluster, 20)), "one walk");
    assert!(matches!(cluster.answers.replies[&list].outcome, Outcome::Done(_)));

    let away = leader % 3 + 1;
    cluster.cut = (1..=3).flat_map(|other| [(away, other), (other, away)]).collect();
    for _ in 0..2 {
        cluster.ask(leader, &put("{k}", "new"));
        cluster.administrate(leader, &AdminRequest::Snapshot { group });
        assert!(run_in_short_turns(&mut cluster, 40) >= KEYS, "a snapshot");
    }
    cluster.cut.clear();
    assert!(run_in_short_turns(&mut cluster, 100) >= KEYS, "the old state is freed");
    assert_eq!(cluster.status(away, group).state_hash, cluster.status(leader, group).state_hash);
}

#[test]
fn under_load_one_replica_at_a_time_writes_a_snapshot_that_fell_due() {
    let chunk_bytes = ChunkBytes::new(4_096).unwrap();
    let settings =
        SnapshotSettings { log_entries: 300, chunk_bytes, write_bytes_per_tick: 1, ..SnapshotSettings::default() };
    let (mut cluster, group) = (Cluster::with(3, settings), group_of("{k}"));
    let leader = cluster.leader(group);
    fill(&mut cluster, leader, 2_000, lasting);
    for _ in 0..280 {
        (0..2).for_each(|_| _ = cluster.ask(leader, &put("{k}", "v")));
        cluster.tick(1);
        let replicas = cluster.nodes.iter().flat_map(|node| node.shard.sample(&Default::default()).groups);
        assert!(replicas.filter(|replica| replica.snapshot_state == 1).count() <= 1);
    }
    assert!((1..=3).all(|node| cluster.status(node, group).snapshot_index >= 300));
}

#[test]
fn scans_and_other_ranges_do_not_wait_for_a_mass_expiry() {
    let (mut cluster, group) = (Cluster::new(3), group_of("{k}"));
    let leader = cluster.leader(group);
    cluster.tick(4);
    let range = |start: &str, end: &str| Operation::Range {
        group,
        start: start.into(),
        end: end.into(),
        limit: 0,
        keys_only: false,
    };
    let read = |operation| Request {
        operations: vec![operation],
        consistency: Consistency::Linearizable,
        ..Request::default()
    };
    cluster.ask(leader, &read(range("", "")));
    fill(&mut cluster, leader, KEYS, |key| Operation::command(&[b"SET", key, b"v", b"PX", b"60"]));
    let left = |cluster: &Cluster| cluster.status(leader, group).keys;
    while left(&cluster) == KEYS {
        cluster.tick(1);
    }
    let Operation::Command { text, .. } = Operation::command(&[b"SCAN", b"0"]) else { unreachable!() };
    let waiting = cluster.send(leader, &read(range("", "")));
    for operation in [Operation::Command { group: Some(group), text }, range("a", "b")] {
        assert!(matches!(cluster.ask(leader, &read(operation)), Some(Outcome::Done(_))));
    }
    assert!(left(&cluster) > KEYS / 2 && !cluster.answers.replies.contains_key(&waiting));
    cluster.tick(20);
    assert_eq!(left(&cluster), 0);
    assert!(matches!(cluster.answers.replies[&waiting].outcome, Outcome::Done(_)));
}
