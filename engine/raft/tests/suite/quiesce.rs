//! Long quiescence: after any ticks and heartbeats, a woken replica is in the same state as if it had stayed awake.
//!
//! Relations: every quiesced core is compared with a copy that is awake, message by message and when it wakes.

use crate::common::{Cluster, quiesce};
use proptest::prelude::*;
use ringraft_raft::{Message, NodeId, QuiescedStep, RaftCore};

#[derive(Clone, Copy, Debug)]
enum Event {
    Tick,
    Heartbeat { from: u64, term: u64, leader_commit: u64, read_sequence: u64, sent_us: u64 },
    Answer { from: u64, term: u64, read_sequence: u64, sent_us: u64 },
    Vote,
}

fn event() -> impl Strategy<Value = Event> {
    let numbers = (1..=4_u64, prop_oneof![9 => Just(1_u64), 1 => 0..4_u64], 0..9_u64, 0..3_u64, 0..90_u64);
    prop_oneof![
        12 => Just(Event::Tick),
        6 => numbers.clone().prop_map(|(from, term, leader_commit, read_sequence, sent_us)| {
            Event::Heartbeat { from, term, leader_commit, read_sequence, sent_us }
        }),
        9 => numbers.prop_map(|(from, term, _, read_sequence, sent_us)| {
            Event::Answer { from, term, read_sequence, sent_us }
        }),
        1 => Just(Event::Vote),
    ]
}

fn message(event: Event) -> Option<(NodeId, Message)> {
    Some(match event {
        Event::Tick => return None,
        Event::Heartbeat { from, term, leader_commit, read_sequence, sent_us } => {
            (NodeId(from), Message::Heartbeat { term, leader_commit, read_sequence, sent_us })
        }
        Event::Answer { from, term, read_sequence, sent_us } => {
            (NodeId(from), Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us: 7 })
        }
        Event::Vote => (NodeId(2), Message::RequestVoteResponse { term: 1, granted: true }),
    })
}

/// Node 1 leads three nodes, all of which have everything.
fn idle() -> Cluster {
    let mut cluster = Cluster::new(3, 42);
    cluster.elect(1);
    for _ in 0..6 {
        cluster.tick_all();
        cluster.settle();
    }
    cluster
}

/// Gives the events to an awake and a quiesced core until the latter wakes. Returns how many it handled quiesced.
fn sleep(core: &RaftCore, events: &[Event]) -> usize {
    let (mut awake, mut quiesced, mut ticks) = (core.clone(), core.quiesce().expect("it is idle"), 0);
    for (position, event) in events.iter().enumerate() {
        let (mut received, before) = (Vec::new(), (awake.clone(), ticks));
        let now_us = 10 * position as u64;
        let quiesced_cores = match message(*event) {
            None => {
                ticks += 1;
                awake.tick();
                let quiesced_cores = quiesced.tick(ticks, now_us, |to, message| received.push((to, message)));
                if !received.is_empty() {
                    awake.observe_time(now_us); // the time matters only when a message is sent
                }
                assert!(!quiesced_cores || quiesced.due() > ticks, "what was due is done");
                quiesced_cores
            }
            Some((from, message)) => {
                awake.step(from, message);
                let step = quiesced.step(ticks, from, &message);
                received.extend(if let QuiescedStep::Reply(answer) = step { Some((from, answer)) } else { None });
                step != QuiescedStep::Wake
            }
        };
        if !quiesced_cores {
            let mut slept = core.clone();
            slept.wake(&quiesced, before.1);
            compare(before.0, slept);
            return position;
        }
        assert_eq!(quiesce::said(&mut awake), received);
    }
    let mut slept = core.clone();
    slept.wake(&quiesced, ticks);
    compare(awake, slept);
    events.len()
}

/// Compares the cores apart from the observed time, which does not matter while a core sends nothing.
fn compare(mut awake: RaftCore, mut slept: RaftCore) {
    awake.observe_time(1 << 40);
    slept.observe_time(1 << 40);
    quiesce::assert_same(awake, slept);
}

proptest! {
    #[test]
    fn nothing_depends_on_whether_a_leader_slept(events in prop::collection::vec(event(), 0..80)) {
        sleep(idle().core(1), &events);
    }

    #[test]
    fn nothing_depends_on_whether_a_follower_slept(events in prop::collection::vec(event(), 0..80)) {
        sleep(idle().core(2), &events);
    }
}

#[test]
fn idle_replicas_sleep_for_as_long_as_they_reach_each_other() {
    let heartbeat = Event::Heartbeat { from: 1, term: 1, leader_commit: 1, read_sequence: 0, sent_us: 0 };
    let follower: Vec<Event> = [Event::Tick, Event::Tick, heartbeat].repeat(200);
    assert_eq!(sleep(idle().core(2), &follower), follower.len());
    let answers = [2, 3].map(|from| Event::Answer { from, term: 1, read_sequence: 0, sent_us: 0 });
    let leader: Vec<Event> = [Event::Tick, answers[0], Event::Tick, answers[1]].repeat(200);
    assert_eq!(sleep(idle().core(1), &leader), leader.len());
}

#[test]
fn a_leader_sees_who_answers_again() {
    let (mut core, answer) = (idle().core(1).clone(), Event::Answer { from: 3, term: 1, read_sequence: 0, sent_us: 0 });
    assert!(core.has_caught_up(NodeId(3), 0));
    for _ in 0..40 {
        core.tick();
        core.step(NodeId(2), Message::HeartbeatResponse { term: 1, read_sequence: 0, sent_us: 0, shield_us: 0 });
        quiesce::said(&mut core);
    }
    assert!(!core.has_caught_up(NodeId(3), 0), "it was silent");
    assert_eq!(sleep(&core, &[answer]), 0, "a core that slept on would show it as silent");
}

#[test]
fn silence_wakes_them() {
    let ticks = [Event::Tick; 100];
    let (leader, follower) = (sleep(idle().core(1), &ticks), sleep(idle().core(2), &ticks));
    assert!((10..=20).contains(&leader), "an election timeout without answers: {leader}");
    assert!((8..=20).contains(&follower), "an election timeout without a leader: {follower}");
}
