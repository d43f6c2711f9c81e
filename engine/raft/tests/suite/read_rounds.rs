//! Whom a read round asks, and what it waits for.

use crate::common::solo::{Solo, answer, rejected};
use ringraft_raft::{Message, NodeId};

const TIMEOUT_US: u64 = 100;

fn asked(solo: &mut Solo) -> Vec<u64> {
    let heartbeats = solo.ready().messages.into_iter().filter(|(_, sent)| matches!(sent, Message::Heartbeat { .. }));
    heartbeats.map(|(node, _)| node.0).collect()
}

/// Returns the round of a new read, and the nodes that are asked at once.
fn read(solo: &mut Solo) -> (u64, Vec<u64>) {
    (solo.core.read_index().expect("a leader").sequence, asked(solo))
}

/// A leader whose first round these followers have answered, in this order.
fn after_race(order: &[u64]) -> Solo {
    let mut solo = Solo::settled_leader(order.len() as u64 + 1, 5, &[]);
    solo.core.set_read_timeout(TIMEOUT_US);
    solo.core.observe_time(1_000);
    let (round, nodes) = read(&mut solo);
    assert_eq!(nodes.len(), order.len());
    order.iter().for_each(|node| answer(&mut solo, *node, round));
    assert_eq!(solo.ready().reads.len(), 1);
    solo
}

#[test]
fn only_the_fastest_quorum_is_asked_until_the_next_tick() {
    for (order, fastest) in [(&[3, 2][..], &[3][..]), (&[5, 2, 3, 4], &[2, 5])] {
        let mut solo = after_race(order);
        for _ in 0..3 {
            let (round, nodes) = read(&mut solo);
            assert_eq!(nodes, fastest);
            nodes.iter().for_each(|node| answer(&mut solo, *node, round));
            assert_eq!((solo.ready().reads.len(), solo.core.read_deadline_us()), (1, None));
        }
        solo.tick(1);
        solo.ready();
        assert_eq!(read(&mut solo).1.len(), order.len());
    }
}

#[test]
fn a_silent_follower_delays_one_round_until_its_deadline() {
    let mut solo = after_race(&[3, 2]);
    let (round, _) = read(&mut solo);
    assert_eq!(solo.core.read_deadline_us(), Some(1_000 + TIMEOUT_US));
    solo.core.observe_time(1_000 + TIMEOUT_US - 1);
    assert_eq!(asked(&mut solo), []);
    solo.core.observe_time(1_000 + TIMEOUT_US);
    assert_eq!(asked(&mut solo), [2, 3]);
    answer(&mut solo, 2, round);
    assert_eq!(read(&mut solo), (round + 1, vec![2, 3]));
    answer(&mut solo, 2, round + 1);
    assert_eq!(read(&mut solo).1, [2]);
}

#[test]
fn rounds_overlap_only_where_they_are_late() {
    let mut solo = after_race(&[3, 2]);
    let (round, _) = read(&mut solo);
    assert_eq!(read(&mut solo), (round + 1, vec![]));
    solo.core.observe_time(1_000 + TIMEOUT_US);
    assert_eq!(read(&mut solo), (round + 1, vec![2, 3]));
    assert_eq!(read(&mut solo), (round + 2, vec![2, 3]));
}

#[test]
fn a_read_waits_until_its_floor_is_committed() {
    let mut solo = Solo::settled_leader(3, 5, &[]);
    solo.core.set_read_floor(u64::MAX);
    let (round, nodes) = read(&mut solo);
    assert_eq!(nodes, []);
    let index = solo.core.propose(10).unwrap().index;
    solo.core.set_read_floor(index);
    assert_eq!(asked(&mut solo), [2, 3]);
    answer(&mut solo, 2, round);
    assert_eq!(solo.ready().reads.len(), 0);
    solo.flush();
    solo.accepted(2, index);
    assert_eq!(solo.ready().reads.iter().map(|read| read.index).collect::<Vec<_>>(), [index]);
}

#[test]
fn a_lead_is_confirmed_by_a_later_answer_whatever_the_floor_is() {
    let mut solo = Solo::settled_leader(3, 5, &[]);
    solo.core.set_read_floor(u64::MAX);
    let round = solo.core.question_lead().unwrap();
    assert_eq!(asked(&mut solo), [2, 3]);

    answer(&mut solo, 2, round.sequence - 1);
    assert!(!solo.core.is_lead_confirmed(round));
    answer(&mut solo, 2, round.sequence);
    assert!(solo.core.is_lead_confirmed(round));
    solo.core.step_down();
    assert!(!solo.core.is_lead_confirmed(round));
}

#[test]
fn a_floor_without_an_index_does_not_hide_that_a_transfer_is_declined() {
    let mut solo = Solo::settled_leader(3, 5, &[]);
    solo.core.set_read_floor(u64::MAX);
    let (round, _) = read(&mut solo);
    solo.core.hold_read_round(true);
    solo.core.transfer_leadership(NodeId(2)).unwrap();
    assert_eq!(asked(&mut solo), [2, 3]);
    answer(&mut solo, 2, round);
    assert_eq!((solo.core.transfer_target(), solo.ready().reads.len()), (None, 0));
    let index = solo.core.propose(10).unwrap().index;
    solo.core.set_read_floor(index);
    assert_eq!(solo.ready().reads.len(), 0);
    solo.flush();
    solo.accepted(2, index);
    assert_eq!(solo.ready().reads.iter().map(|read| read.index).collect::<Vec<_>>(), [index]);
    assert_eq!(read(&mut solo).1, [2, 3], "a hold ends with its round");
}

#[test]
fn rounds_that_wait_for_a_floor_do_not_hide_that_a_voter_has_lost_entries() {
    for is_placed in [true, false] {
        let mut solo = Solo::settled_leader(3, 5, &[1; 9]);
        let index = solo.core.propose(10).unwrap().index;
        solo.core.set_read_floor(index);
        solo.flush();
        let last = (0..4).map(|_| read(&mut solo).0).last().unwrap();
        solo.core.set_read_floor(if is_placed { index } else { u64::MAX });
        solo.core.unreachable(NodeId(3));
        solo.tick(1);
        answer(&mut solo, 3, last);
        solo.ready();
        let refusal = Message::AppendEntriesResponse { term: 5, result: rejected(10, 1, 1, 7) };
        solo.step(3, refusal);
        solo.ready();
        solo.tick(2);
        answer(&mut solo, 3, last + 1);
        solo.ready();
        solo.step(3, refusal);
        assert_eq!(solo.ready().losses.len(), 1);
        solo.core.set_read_floor(index);
        solo.accepted(3, index);
        assert_eq!(solo.ready().reads.last().map(|read| (read.context.sequence, read.index)), Some((last + 1, index)));
    }
}

/// Begins a read that the next entry is to confirm, and proposes that entry. Returns its index.
fn carried_read(solo: &mut Solo) -> u64 {
    solo.core.read_index().expect("a leader");
    solo.core.confirm_reads_by_next_entry();
    let index = solo.core.propose(100).expect("a leader").index;
    assert_eq!(asked(solo), [0; 0], "no heartbeats");
    index
}

#[test]
fn the_acknowledgements_of_the_next_entry_confirm_a_read_and_no_earlier_ones() {
    let mut solo = after_race(&[2, 3, 4, 5]);
    let earlier = solo.core.propose(100).expect("a leader").index;
    solo.ready();
    let carriers = [carried_read(&mut solo), carried_read(&mut solo)];

    (2..=5).for_each(|node| solo.accepted(node, earlier));
    assert_eq!(solo.ready().reads.len(), 0, "they may have been sent before the reads arrived");

    solo.accepted(2, carriers[1]);
    assert_eq!(solo.ready().reads.len(), 0, "two of five are no quorum");
    for carrier in carriers {
        solo.accepted(3, carrier);
        assert_eq!(solo.ready().reads.len(), 1);
    }
    assert_eq!(solo.core.read_deadline_us(), None);
}

#[test]
fn a_read_whose_entry_is_late_is_confirmed_by_heartbeats() {
    let mut solo = Solo::settled_leader(3, 5, &[]);
    solo.core.set_read_timeout(TIMEOUT_US);
    solo.core.observe_time(1_000);
    carried_read(&mut solo);

    solo.core.observe_time(solo.core.read_deadline_us().expect("a deadline"));
    assert_eq!(asked(&mut solo), [2, 3]);
    answer(&mut solo, 2, 1);
    assert_eq!(solo.ready().reads.len(), 1);
}
