//! A group whose queue of requests is full.

use ringraft_net::wire::{Operation, OperationResult, Outcome, Request};

use crate::cluster::{Cluster, get, group_of, put, settings, with};

const PROPOSALS_MAX: usize = 4;

#[test]
fn a_token_without_a_lease_is_deleted_within_the_bound_of_a_queue_that_clients_keep_full() {
    let small = |node| with(settings(node, 3), |settings| settings.live.proposals_max = PROPOSALS_MAX);
    let (mut cluster, group) = (Cluster::of((1..=3).map(small)), group_of("{k}"));
    let leader = cluster.leader(group);
    cluster.tick(4);
    let lease = vec![Operation::command(&[b"SET", b"{k}:token:ringraft-lease", b"", b"PX", b"50"])];
    for request in [put("{k}:token", "1"), Request { operations: lease, ..Request::default() }] {
        assert!(matches!(cluster.ask(leader, &request), Some(Outcome::Done(_))));
    }
    for _ in 0..100 {
        (0..=PROPOSALS_MAX).for_each(|_| _ = cluster.send(leader, &put("{k}busy", "v")));
        for node in &mut cluster.nodes {
            node.clock_us += node.tick_us;
            node.show_clock();
            node.shard.tick();
        }
        assert_eq!(cluster.status(leader, group).waiting, PROPOSALS_MAX as u64);
        cluster.settle();
    }
    assert_eq!(cluster.ask(leader, &get("{k}:token")), Some(Outcome::Done(vec![OperationResult::Value(None)])));
}
