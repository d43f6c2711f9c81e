//! A node whose shards queue for its disk says so once, and only while that lasts.

use ringraft_engine::ports::io::Now;
use ringraft_net::wire::{Operation, Request};

use super::cluster;
use super::cluster::{SHARDS, TestCluster};

/// Sets the clocks, and whether the disks complete their work from now on.
fn set_disks(cluster: &mut TestCluster, clock_us: u64, flushing: bool) {
    for machine in cluster.machines() {
        machine.shard.observe_time(Now { clock_us, unix_ms: 0 });
        machine.flushing = flushing;
    }
}

/// The warnings about a queue on node 1, after 300 ticks in each of which every shard flushes for `flush_us`.
fn warnings_after(cluster: &mut TestCluster, clock_us: &mut u64, flush_us: u64) -> usize {
    for number in 0..300 {
        *clock_us += 25_000;
        set_disks(cluster, *clock_us, false);
        for group in 0..u32::from(SHARDS) {
            let put = Operation::Put { key: TestCluster::key(group, number), value: Vec::new() };
            assert_eq!(cluster.ask(1, group, &Request { operations: vec![put], ..Request::default() }), None);
        }

        set_disks(cluster, *clock_us + flush_us, true);
        cluster.tick(1);
    }

    let warnings = (0..usize::from(SHARDS)).flat_map(|shard| cluster.node(1).shard(shard).status().warnings);
    warnings.filter(|text| text.starts_with("the shards of this node queue for the disk")).count()
}

#[test]
fn a_node_warns_while_its_shards_queue_for_the_disk() {
    let (mut cluster, mut clock_us) = (cluster(1), 0);
    assert_eq!(warnings_after(&mut cluster, &mut clock_us, 300), 0);
    assert_eq!(warnings_after(&mut cluster, &mut clock_us, 20_000), 1);
    assert_eq!(warnings_after(&mut cluster, &mut clock_us, 300), 0);
}
