//! Which files a shard reads back, and at what pace.
//!
//! Tests only.

use ringraft_net::wire::AdminRequest;
use ringraft_wal::mem::MemDisk;

use crate::cluster::{Cluster, TICK_US, group_of, put};

const SECOND_TICKS: u32 = (1_000_000 / TICK_US) as u32;

#[test]
fn a_scrub_goes_on_soon_after_one_of_its_reads_met_a_stall() {
    let mut cluster = Cluster::new(1);
    let leader = cluster.leader(0);
    cluster.tick(SECOND_TICKS);
    assert!(cluster.ask(leader, &put("a", "1")).is_some());
    let passes = |cluster: &Cluster| cluster.nodes[0].shard.status().counters.scrubs;

    cluster.nodes[0].flushing = false;
    cluster.nodes[0].shard.scrub_every(1);
    cluster.tick(10 * SECOND_TICKS);
    assert_eq!(passes(&cluster), 0, "the first read waits for the disk");

    cluster.nodes[0].flushing = true;
    cluster.tick(6 * SECOND_TICKS);
    assert!(passes(&cluster) > 0);
}

/// A start forgets how far the log was cut, so the log seems to continue that snapshot again.
#[test]
fn a_scrub_does_not_look_for_a_snapshot_that_was_removed_before_a_restart() {
    let (mut cluster, group) = (Cluster::new(1), group_of("a"));
    cluster.leader(group);
    for value in ["older", "newer"] {
        assert!(cluster.ask(1, &put("a", value)).is_some());
        cluster.administrate(1, &AdminRequest::Snapshot { group });
        cluster.tick(20);
    }
    let damages_found = |cluster: &mut Cluster| {
        cluster.nodes[0].shard.scrub_every(1);
        cluster.tick(SECOND_TICKS);
        let counters = cluster.nodes[0].shard.status().counters;
        assert!(counters.scrubs > 0);
        counters.damages_found
    };
    cluster.nodes[0].shard.disk::<MemDisk>().snapshots_mut().values_mut().next().expect("the older one").fill(0);
    assert_eq!(damages_found(&mut cluster), 1);
    assert_eq!(cluster.nodes[0].shard.disk::<MemDisk>().snapshots().len(), 1, "the node has removed it");
    cluster.restart(1);
    assert_eq!(damages_found(&mut cluster), 0);
}
