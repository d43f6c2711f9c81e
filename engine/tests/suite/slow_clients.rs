//! Clients that do not read their replies delay only themselves, stay connected and miss nothing.

use crate::cluster::{Cluster, get, group_of, put, value};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame;
use ringraft_net::limits::Limits;
use ringraft_net::wire::{Operation, OperationResult, Outcome, Request, view_reply};

/// The limit on a connection's unsent reply bytes in these clusters.
const REPLY_BYTES_MAX: usize = 1 << 20;
const VALUE_BYTES: usize = 100 << 10;

/// A cluster in which "a" has a long value, and the leader of its group.
fn written() -> (Cluster, u64) {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(group_of("a"));
    let done = cluster.ask(leader, &put("a", &"x".repeat(VALUE_BYTES)));
    assert!(matches!(done, Some(Outcome::Done(_))), "{done:?}");
    cluster.tick(4);
    cluster.deaf = true;
    (cluster, leader)
}

/// Asserts that the fullest connection has reached the limit and exceeds it by at most one reply.
fn assert_is_full(cluster: &mut Cluster, leader: u64) {
    let held = cluster.nodes[leader as usize - 1].shard.held().reply_bytes;
    assert!((REPLY_BYTES_MAX..REPLY_BYTES_MAX + VALUE_BYTES + 4_096).contains(&held), "{held}");
}

#[test]
fn reads_wait_until_their_client_takes_replies_and_nobody_else_does() {
    let (mut cluster, leader) = written();
    let reads: Vec<_> = (0..40).map(|_| cluster.send(leader, &get("a"))).collect();
    cluster.settle();
    assert_is_full(&mut cluster, leader);

    let node = &mut cluster.nodes[leader as usize - 1];
    let (mut bytes, mut buffer) = (Vec::new(), ReceiveBuffer::new());
    let length = put("{a}b", "1").append_frame(&mut bytes, 7);
    buffer.extend(&bytes);
    let client = node.client;
    node.shard.client_bytes(client, &mut buffer).expect("a good frame");
    assert_eq!(buffer.filled().len(), length, "it is left where it is");
    let other = node.shard.clients().open().expect("space");
    node.shard.client_bytes(other, &mut buffer).expect("a good frame");
    assert!(buffer.filled().is_empty());
    cluster.settle();
    bytes.clear();
    let node = &mut cluster.nodes[leader as usize - 1];
    assert!(node.shard.clients().take_outgoing(other, &mut bytes));
    let answer = frame::parse(&bytes, &Limits::CLIENT).expect("frames").expect("the other is answered");
    assert!(matches!(view_reply(answer.head).expect("a reply").to_owned_reply().outcome, Outcome::Done(_)));

    cluster.listen();
    cluster.settle();
    let expected = value(&"x".repeat(VALUE_BYTES));
    for read in reads {
        assert!(cluster.answers.replies.remove(&read).map(|reply| reply.outcome) == expected, "a read was lost");
    }
    let counters = cluster.nodes[leader as usize - 1].shard.status().counters;
    assert!(counters.replies_put_off >= 29 && counters.clients_overflowed == 0, "{counters:?}");
}

#[test]
fn long_answers_of_writes_beyond_the_bound_are_reported_as_unknown() {
    let (mut cluster, leader) = written();
    let compare = Operation::CompareAndSet { key: b"a".to_vec(), expected: None, value: b"y".to_vec() };
    let request = Request { operations: vec![compare], ..Request::default() };
    let writes: Vec<_> = (0..40).map(|_| cluster.send(leader, &request)).collect();
    cluster.settle();
    assert_is_full(&mut cluster, leader);
    cluster.listen();
    cluster.settle();
    let outcomes: Vec<_> =
        writes.iter().map(|write| cluster.answers.replies.remove(write).expect("a reply").outcome).collect();
    let answered = outcomes.iter().filter(|outcome| match outcome {
        Outcome::Done(results) => matches!(results[..], [OperationResult::Compared { swapped: false, .. }]),
        other => **other != Outcome::OutcomeUnknown && panic!("{other:?}"),
    });
    assert!((10..12).contains(&answered.count()));
}
