//! The steps of a write are where they truly were, whatever the clocks of the nodes show.

use std::time::SystemTime;

use opentelemetry::trace::SpanContext;
use proptest::prelude::*;

use super::*;

const LEADER: u64 = 1;
const FOLLOWER: u64 = 2;
const DAY_US: u64 = 86_400_000_000;

fn write(sent_us: u64, answered_us: u64) -> AnsweredWrite {
    let [sent_ns, answered_ns] = [sent_us, answered_us].map(nanoseconds);
    AnsweredWrite { parent: SpanContext::NONE, entry: (3, 7), sent_ns, answered_ns, sent_at: SystemTime::UNIX_EPOCH }
}

fn record(node: u64, times: [u64; 4], clock: NodeClock) -> EntryRecord {
    let [begun_us, submitted_us, durable_us, applied_us] = times;
    let times = EntryTimes { group: 3, index: 7, begun_us, submitted_us, durable_us, applied_us, decided_by: FOLLOWER };
    EntryRecord { node, times, clock }
}

/// A clock that is `ahead_us` ahead. It is asked, read and has answered at these true times.
fn read(ahead_us: u64, [asked_us, read_us, answered_us]: [u64; 3]) -> NodeClock {
    let [asked_ns, answered_ns] = [asked_us, answered_us].map(nanoseconds);
    NodeClock::Read { asked_ns, node_us: read_us + ahead_us, answered_ns }
}

/// The node, begin and end of a step, in microseconds.
fn place(step: Step) -> (u64, i64, i64) {
    (step.node, step.begin_ns / 1_000, step.end_ns / 1_000)
}

#[test]
fn on_one_machine_the_steps_have_the_recorded_times() {
    let leader = record(LEADER, [300, 310, 600, 900], NodeClock::Own);
    let follower = record(FOLLOWER, [400, 450, 800, 0], read(0, [2_000, 2_010, 2_500]));
    let steps = steps_of(&write(100, 1_000), leader, Some(follower)).unwrap();
    let flush = steps.flush.unwrap();
    let (waited, followed) = steps.follower.unwrap();

    assert_eq!(
        [steps.round, flush.step, waited, followed.step, steps.apply].map(place),
        [(LEADER, 100, 300), (LEADER, 310, 600), (FOLLOWER, 300, 900), (FOLLOWER, 450, 800), (LEADER, 900, 1_000)]
    );
    assert_eq!((flush.queued_us, followed.queued_us, steps.round.error_ns), (10, 50, 0));
}

#[test]
fn a_flush_that_the_write_did_not_wait_for_is_no_step() {
    for times in [[300, 0, 0, 900], [300, 310, 950, 900], [300, 310, 5_000, 900]] {
        let steps = steps_of(&write(100, 1_000), record(LEADER, times, NodeClock::Own), None).unwrap();
        assert_eq!((steps.flush, place(steps.apply)), (None, (LEADER, 900, 1_000)), "{times:?}");
    }
}

#[test]
fn a_follower_that_cannot_have_committed_the_entry_is_no_step() {
    let leader = record(LEADER, [300, 310, 600, 900], NodeClock::Own);
    // It has not flushed the entry; it took longer than the leader waited; it got the entry only later.
    for times in [[400, 0, 0, 0], [400, 450, 1_100, 0], [1_400, 1_450, 1_500, 0]] {
        let follower = record(FOLLOWER, times, read(0, [2_000, 2_010, 2_020]));
        let steps = steps_of(&write(100, 1_000), leader, Some(follower)).unwrap();
        assert_eq!((steps.follower, steps.flush.is_some()), (None, true), "{times:?}");
    }
}

#[test]
fn an_entry_from_another_time_gives_no_steps() {
    for times in [[50, 60, 70, 900], [300, 310, 600, 1_100], [300, 310, 600, 0]] {
        assert_eq!(steps_of(&write(100, 1_000), record(LEADER, times, NodeClock::Own), None), None, "{times:?}");
    }
}

#[test]
fn a_long_wait_for_the_round_of_another_machine_is_not_blamed_on_the_apply() {
    let times = [500_000, 500_000, 500_400, 500_400].map(|us| us + DAY_US);
    let leader = record(LEADER, times, read(DAY_US, [600_000, 600_050, 600_100]));
    let steps = steps_of(&write(0, 500_500), leader, None).unwrap();
    assert!(steps.round.error_ns < 200_000, "{steps:?}");
    assert!((steps.round.end_ns - 500_000_000).abs() <= steps.round.error_ns, "{steps:?}");
}

fn is_within(inner: Step, [begin_ns, end_ns]: [i64; 2]) -> bool {
    [begin_ns, inner.begin_ns, inner.end_ns, end_ns].is_sorted()
}

fn are_nested(steps: &WriteSteps, write: &AnsweredWrite) -> bool {
    let of_request = [Some(steps.round), steps.flush.map(|flush| flush.step), steps.follower.map(|both| both.0)];
    let sent_to_answered = [write.sent_ns, write.answered_ns];
    of_request.into_iter().flatten().chain([steps.apply]).all(|step| is_within(step, sent_to_answered))
        && steps.follower.is_none_or(|(waited, flush)| is_within(flush.step, [waited.begin_ns, waited.end_ns]))
}

proptest! {
    #[test]
    fn true_times_give_all_steps_within_their_error(
        gaps in prop::array::uniform10(1..3_000_u64),
        aheads in prop::array::uniform2(prop_oneof![Just(0), 0..5_000_u64, 0..DAY_US]),
        own in 0..3_u64,
    ) {
        let mut now_us = 0;
        let [sent, begun, received, submitted, durable, applied, answered, reading @ ..] = gaps.map(|gap| {
            now_us += gap;
            now_us
        });
        let of_node = |node, ahead_us, times: [u64; 4]| {
            if node == own {
                return record(node, times, NodeClock::Own);
            }
            record(node, times.map(|us| us + ahead_us), read(ahead_us, reading))
        };
        let leader = of_node(LEADER, aheads[0], [begun, begun, received, applied]);
        let follower = of_node(FOLLOWER, aheads[1], [received, submitted, durable, 0]);
        let write = write(sent, answered);

        let steps = steps_of(&write, leader, Some(follower)).unwrap();
        let (waited, followed) = steps.follower.unwrap();
        prop_assert!(are_nested(&steps, &write));
        for (step, begin_us, end_us) in [
            (steps.round, sent, begun),
            (steps.flush.unwrap().step, begun, received),
            (waited, begun, applied),
            (followed.step, submitted, durable),
            (steps.apply, applied, answered),
        ] {
            prop_assert!((step.begin_ns - nanoseconds(begin_us)).abs() <= step.error_ns, "{step:?}");
            prop_assert!((step.end_ns - nanoseconds(end_us)).abs() <= step.error_ns, "{step:?}");
        }
    }

    #[test]
    fn no_times_give_a_step_outside_its_parent(
        times in prop::array::uniform10(prop_oneof![8 => 0..8_u64, 1 => any::<u64>(), 1 => Just(u64::MAX)]),
    ) {
        let [a, b, c, d, e, f, g, h, leader_us, follower_us] = times;
        let clock = |node_us| NodeClock::Read { asked_ns: 0, node_us, answered_ns: 9_000 };
        let leader = record(LEADER, [a, b, c, d], clock(leader_us));
        let follower = record(FOLLOWER, [e, f, g, h], clock(follower_us));
        let write = write(1, 8);
        prop_assert!(steps_of(&write, leader, Some(follower)).is_none_or(|steps| are_nested(&steps, &write)));
    }
}
