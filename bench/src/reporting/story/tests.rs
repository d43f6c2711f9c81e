//! Tests of the verdict, on made-up runs of 10 s with one operation per millisecond.

use super::*;
use crate::figures::LatencyPercentiles;
use crate::load::arguments::{BenchArgs, TargetName};
use crate::load::recorder::Recorder;
use crate::load::timeline::{INTERVALS_MAX, Timeline, placed, placed_stalls};
use crate::load::workload::LoadKind;
use crate::reporting::report::{Deployment, of_system};
use crate::targets::TargetFacts;
use crate::watch::machine::MachineReport;

const MS: u64 = 1_000_000;

#[derive(Default)]
struct MadeUp {
    /// From and to which millisecond nothing is answered.
    pauses: Vec<Range<u64>>,
    events: Vec<RunEvent>,
    steal_percent: f64,
    steal_ordered_percent: Option<u8>,
    /// Instead of 1 ms.
    usual_ms: Option<u64>,
    timeout_ms: Option<u64>,
    intervals_max: Option<usize>,
}

fn event(kind: EventKind, span: Range<u64>) -> RunEvent {
    RunEvent::new(span.start * MS, (span.end - span.start) * MS, kind, String::new())
}

fn of_node(kind: EventKind, node: u64, span: Range<u64>) -> RunEvent {
    RunEvent { node: Some(node), ..event(kind, span) }
}

fn steal(percent: f64, span: Range<u64>) -> RunEvent {
    RunEvent { percent: Some(percent), ..event(EventKind::Steal, span) }
}

impl MadeUp {
    fn paused(pause: Range<u64>, events: &[RunEvent]) -> Self {
        Self { pauses: vec![pause], events: events.to_vec(), ..Self::default() }
    }

    fn story(&self) -> Story {
        let (mut window, mut total) = (Timeline::new(0, 10_000 * MS), Recorder::new());
        for due in 0..10_000 {
            let pause = self.pauses.iter().find(|pause| pause.contains(&due));
            let ended = pause.map_or(due + self.usual_ms.unwrap_or(1), |pause| pause.end);
            let failed = self.timeout_ms.map(|timeout| due + timeout).filter(|failed| *failed < ended);
            let ended = failed.unwrap_or(ended);
            let slice = window.at(ended * MS, self.intervals_max.unwrap_or(INTERVALS_MAX));
            *if failed.is_some() { &mut slice.errors } else { &mut slice.achieved } += 1;
            slice.latencies.add(LoadKind::Put, (ended - due) * MS, 1);
            slice.slowest = slice.slowest.max(((ended - due) * MS, ended * MS));
            window.stalls.note(due as f64 / 1e3..ended as f64 / 1e3, failed.is_some().into());
            total.record(LoadKind::Put, Ok(1), (ended - due) * MS);
        }
        let (args, deployment) = (BenchArgs::defaults(), Deployment::default());
        let watched = Some(0.0);
        let system = SystemReport {
            latency_us: LatencyPercentiles::of(&total.response()),
            steal_percent: Some(self.steal_percent),
            machine: Some(MachineReport {
                steal_felt_percent: watched,
                disk_stalled_percent: watched,
                ..Default::default()
            }),
            ..of_system(TargetName::Ringraft, &args, TargetFacts::default(), deployment, &[], &total)
        };
        let windows = [window];
        let Self { events, steal_ordered_percent, .. } = self;
        let events = &RunEvents { listed: events.clone(), ..RunEvents::default() };
        Evidence {
            system: &system,
            noted: &placed_stalls(&windows),
            sums: events.sums(),
            intervals: &placed(&windows),
            events,
            steal_ordered_percent: *steal_ordered_percent,
        }
        .story()
    }

    #[track_caller]
    fn says(&self, begin: &str, end: &str) {
        let said = self.story().sentences;
        assert!(matches!(&said[..], [only] if only.starts_with(begin) && only.ends_with(end)), "{said:?}");
    }
}

const CLEARED: &str = "neither steal nor the bare disk explains it";

#[test]
fn a_calm_run_has_no_story_whatever_the_machine_did() {
    let story = MadeUp { events: vec![steal(60.0, 0..10_000)], ..MadeUp::default() }.story();
    assert!(story.sentences.is_empty() && story.stalls_s.is_empty() && story.of_tail.is_none());
}

#[test]
fn a_dead_leader_comes_first_however_coarse_the_intervals_are() {
    let events = [
        steal(20.0, 1_000..9_000),
        of_node(EventKind::SilentNode, 3, 2_000..10_000),
        of_node(EventKind::Election, 3, 500..500),
        of_node(EventKind::SilentNode, 1, 7_030..10_000),
        of_node(EventKind::Election, 2, 8_480..8_480),
    ];
    for intervals_max in [None, Some(4)] {
        let run = MadeUp { steal_percent: 16.0, intervals_max, ..MadeUp::paused(7_100..8_500, &events) };
        run.says("node 1 went silent at 7.1 s, and node 2 took over at 8.5 s: ", "operations waited up to 1.40 s");
        assert!(run.story().of_tail.unwrap().starts_with("neither steal nor"));
    }
}

#[test]
fn a_failover_that_is_quicker_than_a_stall_is_reported() {
    let silence = of_node(EventKind::SilentNode, 1, 4_000..10_000);
    let events = [silence.clone(), of_node(EventKind::Election, 2, 4_100..4_100)];
    let expected = "node 1 went silent at 4.0 s, and node 2 took over at 4.1 s: ";
    let quick = MadeUp::paused(4_020..4_090, &events);
    // The histogram rounds the waits up.
    quick.says(expected, "operations waited up to 70.06 ms");
    assert!(quick.story().stalls_s.is_empty());
    MadeUp { timeout_ms: Some(50), ..quick }.says(expected, "50.00 ms and 20 failed");
    // The failover made most of this tail, so no further sentence looks for its cause.
    MadeUp { pauses: vec![4_020..4_115, 8_000..8_040], ..MadeUp::paused(0..0, &events) }.says(expected, "95.03 ms");
    // A slower failover is a stall, and is described only once.
    MadeUp::paused(4_000..4_250, &events).says(expected, "250.09 ms");
    // A stall shortly before or after neither hides the failover nor adds to its cost.
    for stall in [3_500..3_900, 4_320..4_450] {
        let said = MadeUp { pauses: vec![stall, 4_020..4_090], ..MadeUp::paused(0..0, &events) }.story().sentences;
        assert_eq!(said[1], format!("{expected}operations waited up to 70.06 ms"));
    }

    let unrelated = [silence, of_node(EventKind::Election, 2, 8_000..8_000)];
    assert!(MadeUp::paused(4_020..4_090, &unrelated).story().sentences.is_empty());
}

#[test]
fn a_cause_at_another_time_or_a_small_one_is_not_named() {
    for (events, steal_percent) in [
        (vec![steal(90.0, 1_000..2_000), event(EventKind::DiskStall, 5_000..6_000)], 9.0),
        (vec![steal(15.0, 2_900..3_600), event(EventKind::DiskStall, 3_100..3_130)], 1.0),
        (vec![steal(50.0, 0..10_000), event(EventKind::DiskStall, 3_400..3_900)], 50.0),
        (vec![of_node(EventKind::SilentNode, 2, 3_000..3_120), of_node(EventKind::Election, 1, 9_000..9_000)], 0.0),
    ] {
        let run = MadeUp { steal_percent, steal_ordered_percent: Some(20), ..MadeUp::paused(3_000..3_500, &events) };
        run.says("answers stalled from 3.0 s to 3.5 s", CLEARED);
        assert!(run.story().of_tail.unwrap().starts_with("neither steal nor"));
    }
}

#[test]
fn a_large_cause_at_the_same_time_is_named() {
    for (event, said) in [
        (steal(50.0, 3_000..3_500), "while the host took processor time away (steal)"),
        (event(EventKind::DiskStall, 3_050..3_490), "while the bare disk stood still"),
    ] {
        let run = MadeUp { steal_percent: 2.5, ..MadeUp::paused(3_000..3_500, &[event]) };
        run.says("answers stalled from 3.0 s to 3.5 s", said);
        assert!(run.story().of_tail.unwrap().starts_with("this machine can explain"));
    }
}

#[test]
fn a_tail_of_short_waits_is_explained_as_far_as_their_times_agree() {
    let pauses: Vec<Range<u64>> = (0..20).map(|number| number * 500 + 10..number * 500 + 50).collect();
    let run = |events: &[RunEvent]| MadeUp { pauses: pauses.clone(), events: events.to_vec(), ..MadeUp::default() };
    run(&[]).says("neither steal nor the bare disk explains the p99 of ", "ms");
    run(&[steal(20.0, 0..7_800)]).says(
        "this machine can explain",
        "80% of the slowest operations waited while the host took processor time away (steal)",
    );
    run(&[steal(20.0, 0..1_800)]).says("this machine explains only a part", "(steal)");
    MadeUp { steal_ordered_percent: Some(20), ..run(&[]) }.says("this machine can explain", "--steal took the cores");
}

#[test]
fn the_longest_stalls_are_reported_and_a_slow_system_has_none() {
    let pauses = vec![1_000..1_200, 2_000..2_600, 4_000..4_300, 5_000..5_400, 7_000..7_150];
    let story = MadeUp { pauses, ..MadeUp::default() }.story();
    assert!(story.sentences[0].starts_with("answers stalled from 2.0 s"), "{:?}", story.sentences);
    assert_eq!((story.sentences[3].as_str(), story.stalls_s.len()), ("there were 2 shorter stalls", 5));
    assert!(MadeUp { usual_ms: Some(300), ..MadeUp::default() }.story().stalls_s.is_empty());
}

#[test]
fn an_outage_is_a_stall_however_short_the_timeout_is() {
    let events = [1, 2, 3].map(|node| of_node(EventKind::SilentNode, node, 2_950..5_000));
    let run = MadeUp { timeout_ms: Some(50), ..MadeUp::paused(3_000..5_000, &events) };
    run.says("nodes 1, 2 and 3 went silent at 3.", "and 1,950 failed");
}

#[test]
fn a_takeover_follows_its_silence_and_late_answers_are_reported() {
    let events = [
        of_node(EventKind::Election, 1, 3_050..3_050),
        of_node(EventKind::SilentNode, 1, 3_200..10_000),
        of_node(EventKind::Election, 2, 3_700..3_700),
    ];
    let expected = "node 1 went silent at 3.2 s, and node 2 took over at 3.7 s, and answers were back at 4.5 s";
    MadeUp::paused(3_000..4_500, &events).says(expected, "1.50 s");
}

#[test]
fn the_background_task_that_fits_the_tail_is_named() {
    let task = |text: &str, span| RunEvent { text: text.to_owned(), ..of_node(EventKind::Background, 2, span) };
    let said = |events| {
        let pauses = (30..50).map(|tenth| tenth * 100..tenth * 100 + 40).collect();
        MadeUp { pauses, events, ..MadeUp::default() }.story().sentences.join(". ")
    };
    let both = said(vec![task("scrubbing", 0..9_000), task("sorting keys", 3_000..5_000)]);
    assert!(both.ends_with("background work: sorting keys on node 2"), "{both}");
    assert!(!said(vec![task("scrubbing", 6_000..9_000)]).contains("scrubbing"));
}

#[test]
fn the_largest_cause_of_a_tail_comes_first() {
    let programs = RunEvent { kind: EventKind::OtherPrograms, ..steal(40.0, 0..10_000) };
    for (stolen, [first, second]) in [(20.0, [PROGRAMS, STEAL]), (60.0, [STEAL, PROGRAMS])] {
        let pauses = (0..20).map(|turn| turn * 500..turn * 500 + 40).collect();
        let run = MadeUp { pauses, events: vec![steal(stolen, 0..10_000), programs.clone()], ..MadeUp::default() };
        run.says(
            "this machine can explain",
            &format!("100% of the slowest operations waited while {first}, or {second}"),
        );
        let long = MadeUp { intervals_max: Some(2), ..run };
        long.says("this machine may have a part", &format!("{second} in 100.0% of the time"));
        assert_eq!(long.story().disturbances, [first, second]);
    }
    MadeUp::paused(3_000..6_000, &[programs]).says("answers stalled", PROGRAMS);
}
