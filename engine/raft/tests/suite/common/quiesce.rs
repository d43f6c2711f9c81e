//! Checks that a quiesced core sends the same messages and reaches the same state as one that is awake.
//!
//! Relations: every tick and every message without entries of every cluster in these tests goes through here.
//!
//! Deliberately absent: long quiescence, which has its own test file; the cluster's own cores stay awake.

use ringraft_raft::{Message, NodeId, QuiescedStep, RaftCore, Ready};
use similar_asserts::SimpleDiff;

/// Takes a core's messages, and asserts that its `ready` holds nothing else.
pub fn said(core: &mut RaftCore) -> Vec<(NodeId, Message)> {
    let mut ready = Ready::new();
    core.ready(&mut ready);
    assert!(ready.has_only_messages() && ready.after_flush.is_empty(), "quiescing changes nothing: {ready:?}");
    ready.messages
}

pub fn assert_same(mut awake: RaftCore, mut slept: RaftCore) {
    assert_eq!(said(&mut awake), [], "all was said");
    assert_eq!(said(&mut slept), [], "all messages were sent while quiesced");
    if format!("{awake:?}") != format!("{slept:?}") {
        let (awake, slept) = (format!("{awake:#?}"), format!("{slept:#?}"));
        panic!("{}", SimpleDiff::from_str(&awake, &slept, "awake", "quiesced"));
    }
}

/// Picks a sample of states to check, because comparing is slow.
fn is_picked(core: &RaftCore) -> bool {
    (core.term() + core.commit_index() + core.last().index).is_multiple_of(7) && {
        let mut polled = core.clone();
        !polled.ready(&mut Ready::new()) // the host took the last `ready`
    }
}

pub fn tick(core: &mut RaftCore) {
    if let Some(mut quiesced) = core.quiesce().filter(|_| is_picked(core)) {
        let (mut awake, mut slept, mut received) = (core.clone(), core.clone(), Vec::new());
        awake.tick();
        if quiesced.tick(1, 0, |to, message| received.push((to, message))) {
            slept.wake(&quiesced, 1);
            assert_eq!(said(&mut awake), received);
            assert_same(awake, slept);
        }
    }
    core.tick();
}

pub fn step(core: &mut RaftCore, from: NodeId, message: Message) {
    if let Some(mut quiesced) = core.quiesce().filter(|_| is_picked(core)) {
        let (mut awake, mut slept) = (core.clone(), core.clone());
        awake.step(from, message);
        let received = match quiesced.step(0, from, &message) {
            QuiescedStep::Wake => None,
            QuiescedStep::Handled => Some(Vec::new()),
            QuiescedStep::Reply(answer) => Some(vec![(from, answer)]),
        };
        if let Some(received) = received {
            slept.wake(&quiesced, 0);
            assert_eq!(said(&mut awake), received);
            assert_same(awake, slept);
        }
    }
    core.step(from, message);
}
