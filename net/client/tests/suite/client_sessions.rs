//! Sessions in the client core: expiry, the window, and acknowledgements.

use crate::fake::Verdict;
use crate::world::{World, options, put_done};
use ringraft_client::{ClientError, Options};

#[test]
fn an_expired_session_is_replaced_when_nothing_was_sent_before() {
    let mut world = World::new(1, 1, options());
    world.put(1, "a");
    world.settle();
    world.cluster.expire_sessions();
    for tag in 2..10 {
        world.put(tag, "a");
    }
    world.run(1_000_000, 9);
    for tag in 2..10 {
        assert_eq!(*world.results()[&tag], put_done(true), "{tag}");
    }
    assert_eq!(world.cluster.sessions(), 1);
    assert_eq!(world.core.statistics().sessions, 2);
}

#[test]
fn an_expired_session_leaves_writes_that_were_sent_before_unknown() {
    let mut world = World::new(1, 1, options());
    world.put(1, "a");
    world.settle();
    world.cluster.script = [Verdict::ApplyAndBreak].into();
    world.put(2, "a");
    world.settle();
    world.cluster.expire_sessions();
    world.put(3, "a");
    world.run(1_000_000, 3);
    assert_eq!(*world.results()[&2], Err(ClientError::SessionExpired));
    assert!(world.results()[&2].as_ref().unwrap_err().is_outcome_unknown());
    assert_eq!(*world.results()[&3], put_done(true));
}

#[test]
fn the_window_of_a_session_bounds_what_is_sent_not_what_is_submitted() {
    let mut world = World::new(1, 1, Options { session_window_max: 4, ..options() });
    world.put(0, "a");
    world.settle();
    world.silent.insert(1);
    for tag in 1..=10 {
        world.put(tag, "a");
    }
    world.settle();
    assert_eq!(world.core.statistics().sends, 2 + 4);
    world.silent.clear();
    world.cut(1);
    world.run(1_000_000, 11);
    assert_eq!(world.results().len(), 11);
    assert!(world.cluster.applied.values().all(|&times| times == 1));
    for received in &world.cluster.received {
        assert!(received.request.sequence < received.request.acknowledged + 4 || received.request.sequence == 0);
    }
}

#[test]
fn acknowledged_follows_the_answers() {
    let mut world = World::new(1, 1, options());
    for tag in 0..5 {
        world.put(tag, "a");
        world.settle();
    }
    let numbers: Vec<_> = world.cluster.received.iter().map(|received| &received.request).collect();
    let numbers: Vec<_> = numbers[1..].iter().map(|request| (request.sequence, request.acknowledged)).collect();
    assert_eq!(numbers, [(1, 1), (2, 2), (3, 3), (4, 4), (5, 5)]);
}

#[test]
fn a_write_does_not_acknowledge_earlier_ones_that_are_outstanding() {
    let mut world = World::new(1, 1, options());
    world.put(0, "a");
    world.settle();
    world.cluster.script = [Verdict::ApplySilently].into();
    world.put(1, "a");
    world.put(2, "a");
    world.settle();
    assert_eq!(world.cluster.received.last().map(|last| last.request.acknowledged), Some(2), "put 1 is outstanding");
    world.cut(1);
    world.run(1_000_000, 3);
    assert_eq!(*world.results()[&1], put_done(true), "its answer was still known");
}
