//! Tests the bounds on replies, and that replies reach the right connection.

use super::*;

fn answer(clients: &mut Clients, id: ConnectionId, bytes: usize) {
    let before = clients.unsent_bytes(id);
    let out = clients.outgoing(id);
    out.resize(out.len() + bytes, 0);
    clients.note_answer(id, before, 0);
}

#[test]
fn strangers_leave_slots_for_the_machines_of_the_cluster() {
    for (connections_max, strangers) in [(1_000, 936), (100, 75), (1, 1)] {
        let mut clients = Clients::new(connections_max, 1 << 20, 1);
        assert_eq!(std::iter::from_fn(|| clients.has_room(false).then(|| clients.open())).count(), strangers);
        assert_eq!(std::iter::from_fn(|| clients.open()).count(), connections_max - strangers);
    }
}

#[test]
fn long_answers_are_spread_over_turns() {
    let mut clients = Clients::new(2, 64 << 20, 1);
    let (greedy, other) = (clients.open().expect("space"), clients.open().expect("space"));
    answer(&mut clients, greedy, SLICE_BYTES);
    assert!(clients.is_slice_used_up() && clients.is_backlogged(greedy) && !clients.is_full(greedy));
    for connection in [greedy, other] {
        assert!(clients.hold(GroupId(0), 1, Requester { connection, correlation: 7 }, b"read", 0));
    }
    assert!(clients.next_held().is_none() && clients.has_answerable_reads(), "not in this turn, but soon");
    clients.begin_slice();
    let held: Vec<_> = std::iter::from_fn(|| clients.next_held()).map(|held| held.requester.connection).collect();
    assert_eq!(held, [other]);
    assert!(!clients.has_answerable_reads(), "the other has enough to send");
    assert!(clients.take_outgoing(greedy, &mut Vec::new()) && clients.next_held().is_some());
}

#[test]
fn connections_take_turns_at_long_answers() {
    let mut clients = Clients::new(3, 64 << 20, 1);
    let many: Vec<_> = (0..3).map(|_| clients.open().expect("space")).collect();
    answer(&mut clients, many[0], SLICE_BYTES);
    for correlation in 0..2 {
        many.iter()
            .for_each(|id| _ = clients.hold(GroupId(0), 1, Requester { connection: *id, correlation }, b"read", 0));
    }
    assert!(clients.take_outgoing(many[0], &mut Vec::new()));
    let mut answered = Vec::new();
    for _ in 0..3 {
        clients.begin_slice();
        let held = clients.next_held().expect("there is more");
        answered.push(held.requester.connection);
        answer(&mut clients, held.requester.connection, SLICE_BYTES);
        assert!(clients.next_held().is_none(), "that was a whole turn's");
        assert!(clients.take_outgoing(held.requester.connection, &mut Vec::new()));
    }
    answered.sort_unstable_by_key(|id| id.slot);
    assert_eq!(answered, many, "nobody waits while another one gets two");
}

#[test]
fn a_reply_never_reaches_the_next_user_of_a_slot() {
    let mut clients = Clients::new(1, 100, 1);
    let first = clients.open().expect("space for one");
    assert!(clients.open().is_none(), "the bound holds");
    clients.close(first);
    let second = clients.open().expect("the slot is free again");
    assert_eq!(first.slot, second.slot);
    clients.outgoing(first).extend_from_slice(b"late");
    assert!(clients.next_dirty().is_none());
    clients.outgoing(second).extend_from_slice(b"hello");
    assert_eq!(clients.next_dirty(), Some(second));
    let mut bytes = Vec::new();
    assert!(clients.take_outgoing(second, &mut bytes));
    assert_eq!(bytes, b"hello");
    assert_eq!(clients.open_count(), 1);
}

#[test]
fn new_bounds_hold_for_those_who_come() {
    let mut clients = Clients::new(2, 100, 2);
    let (first, second) = (clients.open().unwrap(), clients.open().unwrap());
    clients.set_bounds(1, 100);
    assert!(clients.find(first).is_some() && clients.find(second).is_some(), "who is there stays");
    clients.close(second);
    assert_eq!(clients.open(), None);
    clients.close(first);
    assert!(clients.open().is_some());
    assert_eq!(clients.open(), None, "reused slots do not raise the limit");
}

#[test]
fn watches_are_counted_until_they_or_their_connections_end() {
    let mut clients = Clients::new(2, 100, 2);
    let (first, second) = (clients.open().expect("space"), clients.open().expect("space"));
    assert!(clients.begin_watch(first) && clients.begin_watch(second));
    assert!(!clients.begin_watch(first), "two are allowed");
    clients.end_watch(first);
    clients.end_watch(first);
    assert_eq!((clients.watches(), clients.takes_more(first, 1)), (1, Some(true)));
    clients.close(second);
    assert_eq!((clients.watches(), clients.takes_more(second, 1)), (0, None));
    assert!(!clients.begin_watch(second), "it is closed");
    clients.end_watch(second);
    assert!(clients.begin_watch(first) && clients.begin_watch(first));
    clients.outgoing(first).extend_from_slice(&[0; 100]);
    assert_eq!([99, 101, 1_000].map(|bytes| clients.takes_more(first, bytes)), [Some(false); 3]);
}

#[test]
fn a_connection_that_does_not_read_is_closed() {
    let mut clients = Clients::new(4, 10, 1);
    let id = clients.open().expect("space");
    for _ in 0..3 {
        clients.outgoing(id).extend_from_slice(b"0123456789");
        assert!(clients.is_full(id), "it gets nothing more to do long before");
    }
    clients.outgoing(id).extend_from_slice(&vec![0; CLIENT_FRAME_BYTES_MAX]);
    assert_eq!(clients.overflowed(), 0, "a long reply alone closes nothing");
    clients.outgoing(id).extend_from_slice(b"0123456789");
    let mut bytes = Vec::new();
    assert!(!clients.take_outgoing(id, &mut bytes), "it took nothing at all");
    assert!(bytes.is_empty() && !clients.is_full(id));
    assert_eq!(clients.overflowed(), 1);
}

#[test]
fn reads_wait_for_space_within_a_bound_and_end_with_their_connection() {
    let mut clients = Clients::new(4, 200, 1);
    let (id, other) = (clients.open().expect("space"), clients.open().expect("space"));
    let requester = |connection, correlation| Requester { connection, correlation };
    clients.outgoing(id).extend_from_slice(&[0; 200]);
    assert!(clients.is_full(id) && !clients.is_full(other));
    assert!(
        clients.hold(GroupId(1), 0, requester(id, 1), b"a", 0)
            && clients.hold(GroupId(2), 0, requester(id, 2), b"b", 0)
    );
    assert!(!clients.hold(GroupId(1), 0, requester(id, 3), &[0; 20], 0), "as many bytes wait as may");
    assert!(clients.next_held().is_none() && !clients.has_answerable_reads(), "nothing was taken yet");
    let mut bytes = Vec::new();
    assert!(clients.take_outgoing(id, &mut bytes) && clients.has_answerable_reads());
    let held = clients.next_held().expect("there is space");
    assert_eq!((held.group, held.requester.correlation, held.request), (GroupId(1), 1, b"a".to_vec()));
    clients.outgoing(id).extend_from_slice(&[0; 200]);
    assert!(clients.next_held().is_none(), "it is full again");
    clients.close(id);
    let next = clients.open().expect("space");
    assert!(clients.take_outgoing(next, &mut Vec::new()) && clients.next_held().is_none(), "it is another's read");
}

#[test]
fn a_long_answer_to_a_write_beyond_the_bound_is_asked_for_again() {
    let mut clients = Clients::new(4, 3_000, 1);
    let connection = clients.open().expect("space");
    let position = ringraft_net::wire::Position { group: 1, index: 2, position: 3 };
    let mut is_reported = |bytes: usize| {
        let value = vec![7; bytes];
        let current = [ringraft_net::wire::OperationResultRef::Compared { swapped: false, current: Some(&value) }];
        let reply = ReplyRef { position, outcome: OutcomeRef::Done(&current), term: 4 };
        clients.answer_write(Requester { connection, correlation: 1 }, reply)
    };
    assert_eq!([2_000, 2_000, 2_000, 100].map(&mut is_reported), [true, true, false, true]);
    assert!(clients.outgoing(connection).len() < 5_000);
}
