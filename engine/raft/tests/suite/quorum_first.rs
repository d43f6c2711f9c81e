//! Quorum-first replication: which members are skipped, for how long, and when none is.
//!
//! Deliberately absent: a check that it changes nothing else; `properties.rs` mixes it into every schedule.

use crate::common::solo::{Solo, appends, id};
use ringraft_raft::{Membership, NodeId};

/// The leader of `nodes` nodes in term 5, with one committed entry.
fn leader(nodes: u64) -> Solo {
    Solo::settled_leader(nodes, 5, &[])
}

/// Proposes an entry to a quorum. Returns the resulting messages as (node, previous index, count).
fn propose(solo: &mut Solo, turn: usize) -> Vec<(u64, u64, u32)> {
    solo.core.propose(10).expect("a leader");
    solo.core.send_to_quorum(turn);
    sent(solo)
}

fn sent(solo: &mut Solo) -> Vec<(u64, u64, u32)> {
    let ready = solo.ready();
    let to = |node| appends(node, &ready).into_iter().map(move |(prev, count)| (node, prev.index, count));
    (2..=7).flat_map(to).collect()
}

#[test]
fn followers_take_turns_and_get_what_they_missed() {
    let mut solo = leader(3);
    assert_eq!(propose(&mut solo, 0), [(2, 1, 1)]);
    solo.accepted(2, 2);
    assert_eq!(propose(&mut solo, 1), [(3, 1, 2)]);
    solo.accepted(3, 3);
    solo.flush();
    assert_eq!(solo.core.commit_index(), 3);
    assert_eq!(propose(&mut solo, 2), [(2, 2, 2)]);
}

#[test]
fn five_nodes_need_two_others_and_groups_agree_on_them() {
    for mut solo in [leader(5), leader(5)] {
        assert_eq!(propose(&mut solo, 0), [(2, 1, 1), (3, 1, 1)]);
        [2, 3].into_iter().for_each(|node| solo.accepted(node, 2));
        assert_eq!(propose(&mut solo, 1), [(4, 1, 2), (5, 1, 2)]);
    }
}

#[test]
fn who_has_not_answered_is_not_waited_for() {
    let mut solo = leader(3);
    assert_eq!(propose(&mut solo, 0), [(2, 1, 1)]);
    assert_eq!(propose(&mut solo, 2), [(3, 1, 2)], "it is the turn of node 2 again, which is slow");
    solo.accepted(3, 3);
    assert_eq!(propose(&mut solo, 4), [(3, 3, 1)]);
}

#[test]
fn who_is_left_out_gets_everything_soon() {
    let mut solo = leader(3);
    assert_eq!(propose(&mut solo, 0), [(2, 1, 1)]);
    assert!(solo.core.leaves_out_any());
    solo.core.send_to_all();
    assert_eq!(sent(&mut solo), [(3, 1, 1)], "the quorum is late");

    let mut solo = leader(3);
    propose(&mut solo, 0);
    solo.tick(1);
    assert_eq!(sent(&mut solo), [], "the tick may have come at once");
    solo.tick(1);
    assert_eq!(sent(&mut solo), [(3, 1, 1)], "nothing else comes");
    assert!(!solo.core.leaves_out_any());

    let mut solo = leader(3);
    propose(&mut solo, 0);
    solo.core.propose(10).expect("a leader");
    assert_eq!(sent(&mut solo), [(2, 2, 1), (3, 1, 2)], "an entry that is not for a quorum only");
}

#[test]
fn nobody_is_left_out_who_may_be_needed() {
    let mut solo = leader(3);
    propose(&mut solo, 0);
    solo.core.transfer_leadership(NodeId(3)).expect("a voter");
    assert_eq!(sent(&mut solo), [(3, 1, 1)], "it is to lead");

    let mut solo = leader(3);
    propose(&mut solo, 0);
    solo.accepted(2, 2);
    solo.flush();
    let joint = solo.core.membership().enter_joint(vec![NodeId(1), NodeId(3)], vec![]);
    solo.core.propose_membership(10, joint).expect("a change");
    assert_eq!(sent(&mut solo), [(2, 2, 1), (3, 1, 2)], "a change of members");
    assert_eq!(propose(&mut solo, 0), [(2, 3, 1), (3, 3, 1)], "two majorities are needed");

    let membership = Membership::with(vec![NodeId(1), NodeId(2)], vec![], vec![NodeId(3)]);
    let mut solo = Solo::with(membership, Default::default(), crate::common::solo::log_after(id(0, 0), &[]));
    solo.win();
    solo.flush();
    solo.ready();
    [2, 3].into_iter().for_each(|node| solo.accepted(node, 1));
    solo.ready();
    assert_eq!(propose(&mut solo, 0), [(2, 1, 1), (3, 1, 1)], "a learner catches up");
}

#[test]
fn nobody_who_lacks_much_is_left_out() {
    let mut solo = leader(3);
    solo.core.propose(600).expect("a leader"); // more than half of a message's capacity
    solo.core.send_to_quorum(0);
    assert_eq!(sent(&mut solo), [(2, 1, 1), (3, 1, 1)]);
}
