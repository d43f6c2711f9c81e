//! Tests of the verdict, on made-up runs of 10 s with one operation per millisecond.

#![expect(clippy::single_range_in_vec_init, reason = "a range is a pause, and a run may have just one")]

use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use ringraft_load::figures::LatencyPercentiles;
use ringraft_load::ledger::{Delay, Ledger};
use ringraft_load::recorder::Recorder;
use ringraft_load::targets::TargetFacts;
use ringraft_load::timeline::{INTERVALS_MAX, Timeline, placed, placed_stalls};
use ringraft_load::workload::LoadKind;

use super::*;
use crate::flags::{BenchArgs, TargetName};
use crate::reporting::report::{Deployment, of_system};

const MS: u64 = 1_000_000;

#[derive(Clone, Default)]
struct MadeUp {
    /// From and to which millisecond nothing is answered.
    pauses: Vec<Range<u64>>,
    events: Vec<RunEvent>,
    delays: Vec<Delay>,
    /// Background tasks of node 2, in milliseconds.
    tasks: Vec<(&'static str, Range<u64>)>,
    /// Instead of 1 ms.
    usual_ms: Option<u64>,
    /// From this millisecond on, the system answers only every other operation in time.
    overloaded_from: Option<u64>,
    timeout_ms: Option<u64>,
    intervals_max: Option<usize>,
    /// Instead of three.
    nodes: Option<usize>,
}

fn of_node(kind: EventKind, node: u64, span: Range<u64>) -> RunEvent {
    RunEvent { node: Some(node), ..RunEvent::new(span.start * MS, (span.end - span.start) * MS, kind, String::new()) }
}

fn silent_follower(node: u64, span: Range<u64>) -> RunEvent {
    of_node(EventKind::SilentNode, node, span)
}

fn silent_leader(node: u64, span: Range<u64>) -> RunEvent {
    RunEvent { led_before: vec![node], ..silent_follower(node, span) }
}

fn election(from: u64, to: u64, at_ms: u64) -> RunEvent {
    RunEvent { led_before: vec![from], ..of_node(EventKind::Election, to, at_ms..at_ms) }
}

/// A suspect costs this percentage of these milliseconds. A disk or link is that of node 1.
fn lost(suspect: Suspect, percent: u64, span: Range<u64>) -> Delay {
    let node = matches!(suspect, Suspect::Disk | Suspect::Link).then_some(1);
    Delay {
        suspect,
        node,
        span_ns: span.start * MS..span.end * MS,
        lost_ns: (span.end - span.start) * MS * percent / 100,
    }
}

/// Twenty pauses of 40 ms, which make the p99 but are no stalls.
fn hiccups() -> Vec<Range<u64>> {
    (0..20).map(|number| number * 500 + 10..number * 500 + 50).collect()
}

impl MadeUp {
    fn paused(pause: Range<u64>, events: &[RunEvent]) -> Self {
        Self { pauses: vec![pause], events: events.to_vec(), ..Self::default() }
    }

    fn delayed(pause: Range<u64>, delays: &[Delay]) -> Self {
        Self { pauses: vec![pause], delays: delays.to_vec(), ..Self::default() }
    }

    fn story(&self) -> Story {
        let (mut window, mut total) = (Timeline::new(0, 10_000 * MS), Recorder::new());
        let mut ledger = Ledger::new(0);
        let mut answered_in_window = 0;
        for due in 0..10_000 {
            let pause = self.pauses.iter().find(|pause| pause.contains(&due));
            let queued = self.overloaded_from.map_or(0, |from| due.saturating_sub(from));
            let ended = pause.map_or(due + queued + self.usual_ms.unwrap_or(1), |pause| pause.end);
            let failed = self.timeout_ms.map(|timeout| due + timeout).filter(|failed| *failed < ended);
            let ended = failed.unwrap_or(ended);

            let slice = window.at(ended * MS, self.intervals_max.unwrap_or(INTERVALS_MAX));
            *if failed.is_some() { &mut slice.errors } else { &mut slice.achieved } += 1;
            slice.latencies.add(LoadKind::Put, (ended - due) * MS, 1);
            slice.slowest = slice.slowest.max(((ended - due) * MS, ended * MS));
            window.stalls.note(due as f64 / 1e3..ended as f64 / 1e3, failed.is_some().into());
            ledger.add_wait(due as f64 / 1e3..ended as f64 / 1e3, failed.is_some());
            total.record(LoadKind::Put, Ok(1), (ended - due) * MS);
            answered_in_window += u32::from(failed.is_none() && ended < 10_000);
        }

        for delay in &self.delays {
            ledger.add_delay(delay);
        }
        for (task, span) in &self.tasks {
            ledger.add_task(task, 2, span.start as f64 / 1e3..span.end as f64 / 1e3);
        }

        let (args, deployment) = (BenchArgs::defaults(), Deployment::default());
        let system = SystemReport {
            latency_us: LatencyPercentiles::of(&total.response()),
            nodes: self.nodes.unwrap_or(3),
            duration_s: 10.0,
            asked_ops_s: Some(1_000),
            offered_ops_s: 1_000.0,
            achieved_ops_s: f64::from(answered_in_window) / 10.0,
            ..of_system(TargetName::Ringraft, &args, TargetFacts::default(), deployment, &[], &total)
        };
        let windows = [window];
        Evidence {
            system: &system,
            noted: &placed_stalls(&windows),
            intervals: &placed(&windows),
            events: &RunEvents { listed: self.events.clone(), ..RunEvents::default() },
            witness: Witness::Ledgers(&[ledger]),
            is_generator_limit: false,
        }
        .story()
    }

    #[track_caller]
    fn says(&self, begin: &str, end: &str) {
        let said = self.story().sentences;
        assert!(matches!(&said[..], [only] if only.starts_with(begin) && only.ends_with(end)), "{said:?}");
    }

    fn named(&self) -> BTreeSet<Suspect> {
        self.story().causes.iter().map(|cause| cause.cause).collect()
    }
}

const UNKNOWN: &str = "and the cause is not known";
const MEASURED: [(Suspect, &str); 6] = [
    (Suspect::Steal, "the host took processor time away (steal)"),
    (Suspect::Cores, "the servers or the generator waited for a core"),
    (Suspect::Generator, "the load generator was held up"),
    (Suspect::Disk, "the disk of node 1 was slow"),
    (Suspect::BareDisk, "the bare disk stood still"),
    (Suspect::Link, "messages between node 1 and the followers were slow"),
];

// Stalls and the nodes

#[test]
fn a_calm_run_has_no_story_whatever_the_machine_did() {
    let story = MadeUp { delays: vec![lost(Suspect::Steal, 60, 0..4_000)], ..MadeUp::default() }.story();
    assert!(story.sentences.is_empty() && story.stalls_s.is_empty() && story.disturbances.is_empty());
    assert_eq!(story.causes, []);
}

#[test]
fn a_machine_that_is_busy_for_a_whole_slow_run_is_named_but_is_no_cause() {
    let busy = |span| RunEvent { node: None, percent: Some(87.0), ..of_node(EventKind::OtherPrograms, 0, span) };
    let sentence = "other programs took 87% of the processor time for 10.0 s of the 10.0 s";

    let slow = MadeUp { usual_ms: Some(20), events: vec![busy(0..10_000)], ..MadeUp::default() };
    assert!(slow.story().sentences.iter().any(|said| said == sentence), "{:?}", slow.story().sentences);
    assert_eq!(slow.named(), BTreeSet::new());

    for other in [MadeUp { usual_ms: None, ..slow.clone() }, MadeUp { events: vec![busy(0..1_000)], ..slow }] {
        assert!(!other.story().sentences.concat().contains("other programs"));
    }
}

#[test]
fn a_dead_leader_comes_first_however_coarse_the_intervals_are() {
    let events = [
        silent_follower(3, 2_000..10_000),
        election(1, 3, 500),
        silent_leader(1, 7_030..10_000),
        election(1, 2, 8_480),
    ];
    for intervals_max in [None, Some(4)] {
        let delays = vec![lost(Suspect::Steal, 20, 1_000..9_000)];
        let run = MadeUp { delays, intervals_max, ..MadeUp::paused(7_100..8_500, &events) };
        run.says("node 1 went silent at 7.1 s, and node 2 took over at 8.5 s: ", "operations waited up to 1.40 s");
        assert!(!run.story().sentences.concat().contains("p99"), "the stall explains the tail");
        assert_eq!(run.named(), [Suspect::SilentNode].into());
    }
}

#[test]
fn a_failover_that_is_quicker_than_a_stall_is_reported() {
    let silence = silent_leader(1, 4_000..10_000);
    let events = [silence.clone(), election(1, 2, 4_100)];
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

    let unrelated = [silence, election(1, 2, 8_000)];
    assert!(MadeUp::paused(4_020..4_090, &unrelated).story().sentences.is_empty());
}

#[test]
fn a_silence_before_the_transfer_of_another_node_is_no_failover() {
    // Node 3 may lead other groups, which it keeps.
    for silence in [silent_follower(3, 4_000..4_400), silent_leader(3, 4_000..4_400)] {
        let events = [silence, election(1, 2, 4_100)];
        assert_eq!(MadeUp::paused(4_020..4_090, &events).story().sentences, [""; 0]);

        let said = MadeUp::paused(4_000..4_250, &events).story().sentences.concat();
        assert!(!(said.contains("silent") && said.contains("took over")), "{said}");
    }
}

#[test]
fn a_follower_explains_a_stall_only_if_another_node_is_missing_too() {
    let follower = silent_follower(2, 3_000..3_500);
    MadeUp::paused(3_000..3_500, std::slice::from_ref(&follower)).says("answers stalled", UNKNOWN);
    MadeUp::paused(3_000..3_500, &[silent_follower(3, 500..10_000), follower])
        .says("node 2 went silent at 3.0 s", "ms");
}

#[test]
fn two_silent_followers_of_five_nodes_explain_nothing() {
    let events = [silent_follower(2, 3_000..3_500), silent_follower(3, 500..10_000), silent_follower(4, 500..10_000)];
    let of_five = |events| MadeUp { nodes: Some(5), ..MadeUp::paused(3_000..3_500, events) };

    of_five(&events[..2]).says("answers stalled", UNKNOWN);
    of_five(&events).says("node 2 went silent at 3.0 s", "ms");
}

#[test]
fn an_election_without_a_silence_is_told_but_is_no_cause() {
    let run = MadeUp::paused(3_000..5_000, &[election(1, 2, 5_200)]);
    run.says("answers stalled from 3.0 s to 5.0 s, and node 2 took over at 5.2 s: ", UNKNOWN);
}

#[test]
fn a_short_silence_and_a_later_election_are_not_named() {
    let run = MadeUp::paused(3_000..3_500, &[silent_leader(2, 3_000..3_120), election(2, 1, 9_000)]);
    run.says("answers stalled from 3.0 s to 3.5 s", UNKNOWN);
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
    let events = [1, 2, 3].map(|node| silent_follower(node, 2_950..5_000));
    let run = MadeUp { timeout_ms: Some(50), ..MadeUp::paused(3_000..5_000, &events) };
    run.says("nodes 1, 2 and 3 went silent at 3.", "and 1,950 failed");
}

#[test]
fn a_takeover_follows_its_silence_and_late_answers_are_reported() {
    let events = [election(3, 1, 3_050), silent_leader(1, 3_200..10_000), election(1, 2, 3_700)];
    let expected = "node 1 went silent at 3.2 s, and node 2 took over at 3.7 s, and answers were back at 4.5 s";
    MadeUp::paused(3_000..4_500, &events).says(expected, "1.50 s");
}

#[test]
fn a_late_stall_is_no_overload() {
    for pause in [9_000..10_100, 3_000..10_100] {
        assert!(MadeUp::paused(pause, &[]).story().keeps_up_outside_stalls);
    }
    for from in [0, 3_000] {
        let story = MadeUp { overloaded_from: Some(from), ..MadeUp::default() }.story();
        assert!(!story.keeps_up_outside_stalls, "{from}");
        assert!(!story.sentences.concat().contains("p99"), "{:?}", story.sentences);
    }
}

// Measured causes

#[test]
fn a_large_cause_at_the_same_time_is_named() {
    for (suspect, clause) in MEASURED {
        let run = MadeUp::delayed(3_000..3_500, &[lost(suspect, 90, 3_000..3_500)]);
        run.says("answers stalled from 3.0 s to 3.5 s", &format!("while {clause}"));
        let of_tail = run.story().causes.into_iter().filter(|cause| cause.wait_s.is_none());
        assert_eq!(Vec::from_iter(of_tail.map(|cause| cause.cause)), [suspect]);

        let is_of_machine = matches!(suspect, Suspect::Steal | Suspect::Cores | Suspect::BareDisk);
        assert_eq!(run.story().disturbances, Vec::from_iter(is_of_machine.then_some(clause)));
    }
}

#[test]
fn a_cause_at_another_time_a_small_one_and_a_steady_one_are_not_named() {
    for (suspect, _) in MEASURED {
        for delay in [lost(suspect, 90, 1_000..2_000), lost(suspect, 30, 3_000..3_500), lost(suspect, 100, 0..10_000)] {
            let run = MadeUp::delayed(3_000..3_500, &[delay]);
            run.says("answers stalled from 3.0 s to 3.5 s", UNKNOWN);
            assert_eq!(run.named(), [].into());
        }
    }
}

#[test]
fn a_cause_goes_before_its_symptoms() {
    let during = |suspects: &[Suspect]| {
        let delays: Vec<Delay> = suspects.iter().map(|suspect| lost(*suspect, 90, 3_000..3_500)).collect();
        MadeUp { events: vec![silent_leader(1, 3_000..3_500)], ..MadeUp::delayed(3_000..3_500, &delays) }.named()
    };

    assert_eq!(during(&[Suspect::Cores, Suspect::Generator, Suspect::Disk]), [Suspect::Cores].into());
    assert_eq!(during(&[Suspect::Disk, Suspect::Link]), [Suspect::Disk].into());
    assert_eq!(during(&[Suspect::Link]), [Suspect::Link].into());
    assert_eq!(during(&[]), [Suspect::SilentNode].into());
}

#[test]
fn disks_that_take_turns_are_named_together() {
    let of = |node, span| Delay { node: Some(node), ..lost(Suspect::Disk, 100, span) };
    let run = MadeUp::delayed(3_000..3_500, &[of(1, 3_000..3_020), of(2, 3_020..3_240), of(3, 3_240..3_480)]);
    run.says("answers stalled", "while the disks of nodes 2 and 3 were slow");
}

#[test]
fn a_pause_of_a_shared_disk_counts_once() {
    let delays = [1, 2, 3].map(|node| Delay { node: Some(node), ..lost(Suspect::Disk, 100, 3_100..3_200) });
    MadeUp::delayed(3_000..3_500, &delays).says("answers stalled", UNKNOWN);
}

#[test]
fn a_busy_phase_gets_no_blame_for_a_frozen_leader() {
    let run = MadeUp::delayed(3_050..3_250, &[lost(Suspect::Cores, 80, 0..5_000)]);
    assert_eq!(MadeUp { events: vec![silent_leader(1, 3_050..3_250)], ..run }.named(), [Suspect::SilentNode].into());
}

#[test]
fn a_tail_of_short_waits_is_explained_if_most_of_them_are() {
    let with_steal = |count: usize| {
        let delays = hiccups().into_iter().take(count).map(|pause| lost(Suspect::Steal, 100, pause)).collect();
        MadeUp { pauses: hiccups(), delays, ..MadeUp::default() }
    };

    for intervals_max in [None, Some(2)] {
        let run = MadeUp { intervals_max, ..with_steal(16) };
        run.says("the p99 of ", "comes from times in which the host took processor time away (steal)");
    }
    with_steal(4).says("the cause of the p99 of ", "is not known");
    with_steal(0).says("the cause of the p99 of ", "is not known");
}

#[test]
fn nothing_is_named_without_a_calm_part() {
    let run = MadeUp { usual_ms: Some(30), delays: vec![lost(Suspect::Link, 100, 0..10_000)], ..MadeUp::default() };
    run.says("the cause of the p99 of ", "is not known");
}

/// On a busy machine the servers wait for a core all the time, and for more or less by chance.
#[test]
fn the_noise_of_a_busy_machine_gets_no_blame() {
    for seed in 0..20 {
        let mut random = SmallRng::seed_from_u64(seed);
        let noise =
            (0..100).map(|slot| lost(Suspect::Cores, random.random_range(20..70), slot * 100..slot * 100 + 100));
        let noise: Vec<Delay> = noise.collect();

        for pauses in [hiccups(), vec![3_000..3_500], vec![3_000..5_000]] {
            let mut run = MadeUp { pauses, delays: noise.clone(), ..MadeUp::default() };
            assert_eq!(run.named(), [].into(), "seed {seed}");

            run.delays.extend(run.pauses.iter().map(|pause| lost(Suspect::Disk, 95, pause.clone())));
            assert_eq!(run.named(), [Suspect::Disk].into(), "seed {seed}");
        }
    }
}

#[test]
fn the_background_task_that_sets_the_tail_apart_is_named() {
    let with = |pauses: &[Range<u64>], tasks| MadeUp { pauses: pauses.to_vec(), tasks, ..MadeUp::default() };
    let pauses: Vec<Range<u64>> = (30..50).map(|tenth| tenth * 100..tenth * 100 + 40).collect();

    let run = with(&pauses, vec![("scrubbing", 0..9_000), ("sorting keys", 3_000..5_000)]);
    run.says("the p99 of ", "comes from times in which node 2 was sorting keys");
    let delays = pauses.iter().map(|pause| lost(Suspect::Disk, 100, pause.clone())).collect();
    MadeUp { delays, ..run.clone() }.says("the p99 of ", "the disk of node 1 was slow, and node 2 was sorting keys");

    // The task did not make the host steal.
    let delays = pauses.iter().map(|pause| lost(Suspect::Steal, 100, pause.clone())).collect();
    assert_eq!(MadeUp { delays, ..run }.named(), [Suspect::Steal].into());

    // It ran at another time, or nearly always; or a single pause may have fallen into it by chance.
    assert_eq!(with(&pauses, vec![("scrubbing", 6_000..9_000)]).named(), [].into());
    assert_eq!(with(&pauses, vec![("scrubbing", 0..9_000)]).named(), [].into());
    assert_eq!(with(&[3_000..3_900], vec![("scrubbing", 2_900..4_000)]).named(), [].into());
}

#[test]
fn waits_just_below_the_p99_do_not_clear_a_task() {
    let length_ms = |tenth| if tenth % 7 == 0 { 60 } else { 40 };
    let pauses: Vec<Range<u64>> = (20..90).map(|tenth| tenth * 100..tenth * 100 + length_ms(tenth)).collect();

    let run = MadeUp { pauses, tasks: vec![("scrubbing", 2_000..9_000)], ..MadeUp::default() };
    run.says("the p99 of ", "comes from times in which node 2 was scrubbing");
}
