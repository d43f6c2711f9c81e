//! Only memory that is needed now, and that lasts, makes a node refuse writes.

use std::net::Ipv4Addr;

use ringraft_engine::ports::io::Now;
use ringraft_engine::server::{Greeting, Local, READ_BYTES_MIN, ShardServer};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::wire::{StateSize, StateSizes};
use ringraft_sim::kit::TestShard;
use ringraft_wal::mem::MemDisk;

use super::*;
use crate::cluster::{wal_config, with};

const VALUE_BYTES: u64 = 50_000;

fn put_value(cluster: &mut Cluster, leader: u64) {
    let outcome = cluster.ask(leader, &put("{k}", &"v".repeat(VALUE_BYTES as usize)));
    assert!(matches!(outcome, Some(Outcome::Done(_))), "{outcome:?}");
}

/// A cluster that holds one value, the leader of its group, and a follower.
fn with_a_value() -> (Cluster, u64, u64) {
    let wide_window = |node| with(settings(node, 3), |own| own.consensus.inflight_bytes_max = 8 << 20);
    let mut cluster = Cluster::of((1..=3).map(wide_window));
    let leader = cluster.leader(group_of("{k}"));
    put_value(&mut cluster, leader);
    cluster.tick(45);
    (cluster, leader, leader % 3 + 1)
}

/// How much the data may grow until `node` refuses writes.
fn free_bytes(cluster: &mut Cluster, node: u64) -> u64 {
    run(cluster, &[node], 1);
    cluster.nodes[node as usize - 1].shard.room_status().memory_room_bytes.expect("it has a budget")
}

#[test]
fn the_state_of_a_replica_without_a_leader_refuses_no_write() {
    let (mut cluster, _, follower) = with_a_value();
    let before_bytes = free_bytes(&mut cluster, follower);
    (1..=3).filter(|node| *node != follower).for_each(|node| cluster.crash(node));
    assert!(free_bytes(&mut cluster, follower) >= before_bytes + VALUE_BYTES);
}

#[test]
fn the_state_of_a_replica_whose_leader_still_replays_refuses_no_write() {
    let (mut cluster, leader, follower) = with_a_value();
    let before_bytes = free_bytes(&mut cluster, follower);
    let replaying = StateSize {
        applied: 0,
        data_bytes: 0,
        group: group_of("{k}"),
        is_current: false,
        is_starved: false,
        wants_snapshot: false,
    };
    let mut frame = Vec::new();
    StateSizes(vec![replaying]).append_frame(&mut frame);
    cluster.deliver(leader, follower, &frame);
    assert!(free_bytes(&mut cluster, follower) >= before_bytes + VALUE_BYTES);
}

#[test]
fn batches_that_wait_for_the_disk_refuse_no_write() {
    let (mut cluster, leader, follower) = with_a_value();
    let before_bytes = free_bytes(&mut cluster, follower);
    cluster.nodes[follower as usize - 1].flushing = false;
    for _ in 0..6 {
        (0..6).for_each(|_| put_value(&mut cluster, leader));
        cluster.tick(1);
    }
    assert!(free_bytes(&mut cluster, follower) + VALUE_BYTES > before_bytes);
    let used_bytes = cluster.nodes[follower as usize - 1].shard.room_status().memory_bytes;
    assert!(used_bytes > BUDGET_BYTES, "they count as used: {used_bytes}");
}

#[test]
fn the_connections_that_every_shard_must_take_do_not_count() {
    let used_bytes = |connections: usize| {
        let config = wal_config(1);
        let shard = TestShard::start(settings(1, 1), &config, MemDisk::new(&config, 3)).unwrap().shard;
        let mut board = NodeBoard::new(Arc::clone(shard.topology()));
        let local = Local {
            cluster: [7; 16],
            node: 1,
            shard: 0,
            config_digest: 9,
            instance: 11,
            connections_per_address_max: 16,
            stop_ticks_max: 10,
        };
        let mut server = ShardServer::new(shard, local);
        server.exchange(&mut board);
        for _ in 0..connections {
            let mut connection = server.accepted((), (Ipv4Addr::LOCALHOST, 50_000).into(), Ipv4Addr::LOCALHOST.into());
            let mut received = ReceiveBuffer::new();
            received.extend(b"PING\r\n");
            assert_eq!(server.greet(&mut connection, &mut received, &mut board, 0, &mut Vec::new()), Greeting::Stays);
        }
        server.tick(Now { clock_us: 1_000, unix_ms: 1 });
        server.exchange(&mut board);
        server.shard().room_status().memory_bytes
    };
    let buffers = [8, 10].map(|connections| (used_bytes(connections) - used_bytes(0)) / READ_BYTES_MIN as u64);
    assert_eq!(buffers, [0, 2]);
}
