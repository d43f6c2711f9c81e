//! The pace at which a shard reads its files back.
//!
//! Tests only.

use crate::cluster::{Cluster, TICK_US, put};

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
