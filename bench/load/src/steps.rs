//! Latency breakdown of writes: joins the load generator's timestamps with those that the nodes keep per log entry.
//!
//! ```text
//!  intended start ── sent ── commit round begins ── committed and applied ── answer received
//!        | generator |  transit and waiting   |   a disk, or a follower    |  transit back |
//! ```
//! Invariant: the steps of a write add up to its latency.

mod breakdown;
mod sums;
mod tracer;

use rustix::time::{ClockId, clock_gettime};

pub use self::breakdown::rows;
pub use self::breakdown::{StepsReport, WriteStep, format};
pub use self::sums::StepSums;
pub(crate) use self::tracer::AcknowledgedWrite;
pub use self::tracer::Tracer;
use crate::clock::Clock;

/// Number of attempts to measure the clock offset; the fastest one is used.
const CLOCK_READINGS: usize = 16;

/// The start of the run's clock in nanoseconds since boot, which is the nodes' time base.
pub fn clock_began_ns(clock: &impl Clock) -> i64 {
    let look = |_| {
        let before = clock.now() as i64;
        let now = clock_gettime(ClockId::Boottime);
        let took = clock.now() as i64 - before;
        (took, now.tv_sec * 1_000_000_000 + now.tv_nsec - before - took / 2)
    };
    // Preemption between the two clock reads skews the offset, so use the fastest attempt.
    (0..CLOCK_READINGS).map(look).min().map_or(0, |(_, began_ns)| began_ns)
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::EntryTimes;

    use super::sums::StepTime;
    use super::tracer::{EntryBook, path_of};
    use super::*;

    /// A write and its steps, in nanoseconds.
    #[derive(Clone, Debug, PartialEq, Eq)]
    struct Traced {
        latency_ns: i64,
        steps: Vec<StepTime>,
    }

    /// Joins writes with the entry timestamps of nodes on this machine. Writes without known steps are left out.
    fn join<'a>(
        writes: impl IntoIterator<Item = &'a AcknowledgedWrite>,
        nodes: &[(u64, Vec<EntryTimes>)],
        clock_began_ns: i64,
    ) -> Vec<Traced> {
        let mut books = [EntryBook::default()];
        nodes.iter().for_each(|(node, entries)| books[0].add(*node, entries));
        let traced = |write: &AcknowledgedWrite| {
            let mut steps = Vec::new();
            path_of(&books, write.entry)?.steps(write, clock_began_ns, &mut steps);
            Some(Traced { latency_ns: write.ended_ns as i64 - write.intended_ns as i64, steps })
        };
        writes.into_iter().filter_map(traced).collect()
    }

    /// Summarizes the writes; `None` if there are none.
    fn summary(writes: Vec<Traced>) -> Option<StepsReport> {
        let mut sums = StepSums::default();
        writes.into_iter().for_each(|write| sums.add(write.latency_ns, &write.steps, 1));
        sums.report()
    }

    /// The step in which the slowest writes spent most of their time.
    fn longest_step(report: &StepsReport) -> Option<(WriteStep, Option<u64>)> {
        let longest = report.slowest.steps.iter().max_by(|one, other| one.mean_us.total_cmp(&other.mean_us))?;
        Some((longest.step, longest.node))
    }

    fn entry(index: u64, times: [u64; 4], decided_by: u64) -> EntryTimes {
        let [begun_us, submitted_us, durable_us, applied_us] = times;
        EntryTimes { group: 3, index, begun_us, submitted_us, durable_us, applied_us, decided_by }
    }

    #[test]
    fn steps_add_up_to_what_the_client_saw() {
        // The run's clock began 1,000 us after the machine. Node 2 leads, node 1 follows with a clock of its own.
        let leads = vec![entry(7, [1_500, 1_500, 1_900, 1_800], 1), entry(8, [2_000, 2_050, 2_300, 2_300], 0)];
        let follows = vec![entry(7, [77_000, 77_040, 77_200, 0], 0)];
        let write = |index, times: [u64; 3]| {
            let [intended_ns, sent_ns, ended_ns] = times.map(|us| us * 1_000);
            AcknowledgedWrite { intended_ns, sent_ns, ended_ns, entry: (3, index) }
        };
        let writes = [write(7, [300, 310, 850]), write(8, [900, 900, 1_350]), write(9, [900, 900, 1_350])];
        let traced = join(&writes, &[(1, follows), (2, leads)], 1_000_000);
        assert_eq!(traced.len(), 2, "nobody remembers entry 9");
        for write in &traced {
            assert_eq!(write.latency_ns, write.steps.iter().map(|(_, _, ns)| ns).sum::<i64>());
        }
        let us =
            |write: &Traced| write.steps.iter().map(|(step, node, ns)| (*step, *node, ns / 1_000)).collect::<Vec<_>>();
        let by_follower = [
            (WriteStep::Generator, None, 10),
            (WriteStep::Round, Some(2), 190),
            (WriteStep::Messages, Some(1), 100),
            (WriteStep::BusyDisk, Some(1), 40),
            (WriteStep::Disk, Some(1), 160),
            (WriteStep::Answer, None, 50),
        ];
        assert_eq!(us(&traced[0]), by_follower);
        let by_leader = [
            (WriteStep::Generator, None, 0),
            (WriteStep::Round, Some(2), 100),
            (WriteStep::BusyDisk, Some(2), 50),
            (WriteStep::Disk, Some(2), 250),
            (WriteStep::Answer, None, 50),
        ];
        assert_eq!(us(&traced[1]), by_leader);
        let report = summary(traced).expect("there are writes");
        assert_eq!(report.slowest.mean_us, 550.0);
        assert_eq!(longest_step(&report), Some((WriteStep::Round, Some(2))));
        let text = format(&report);
        assert!(text.contains("way to node 2 (leader), and wait for its next batch"), "{text}");
        assert!(text.contains("messages to node 1 and back"), "{text}");
    }

    #[test]
    fn an_entry_behind_a_backlog_has_no_steps() {
        let write = AcknowledgedWrite { intended_ns: 0, sent_ns: 0, ended_ns: 900_000, entry: (3, 7) };
        let traced = |decided_by| {
            let leads = vec![entry(7, [1_500, 1_500, 1_600, 1_800], decided_by)];
            join(std::slice::from_ref(&write), &[(2, leads)], 1_000_000).len()
        };
        assert_eq!((traced(1), traced(2)), (1, 0));
    }

    #[test]
    fn the_median_is_the_middle_tenth() {
        let write = |us: i64| Traced { latency_ns: us * 1_000, steps: vec![(WriteStep::Answer, None, us * 1_000)] };
        let report = summary((1..=1_000).rev().map(write).collect()).expect("there are writes");
        assert_eq!((report.median.mean_us, report.slowest.mean_us), (500.5, 995.5));
        assert_eq!(summary(Vec::new()), None);
        assert_eq!(summary(vec![write(7)]).map(|report| report.median.mean_us), Some(7.0));
    }

    /// Ten seconds of writes of 1 ms through a leader whose clock is `ahead_us` ahead, with a pause in the first second.
    fn traced_run(ahead_us: u64, is_remembered: impl Fn(u64) -> bool) -> StepsReport {
        let mut tracer = Tracer::new(0);
        for index in 0..10_000 {
            let sent_us = index * 1_000;
            let paused_us = if (500..600).contains(&index) { 300_000 } else { 0 };
            let [begun, applied] = [100, 900 + paused_us].map(|us| sent_us + us + ahead_us);
            if is_remembered(index) {
                tracer.add_times(2, &[entry(index, [begun, begun, applied, applied], 0)]);
            }
            let [sent_ns, ended_ns] = [sent_us, sent_us + 1_000 + paused_us].map(|us| us * 1_000);
            tracer.add_write(AcknowledgedWrite { intended_ns: sent_ns, sent_ns, ended_ns, entry: (3, index) }, 2);
            tracer.advance(sent_ns);
        }
        tracer.finish().report().expect("there are writes")
    }

    #[test]
    fn an_early_pause_is_in_the_table_whatever_the_leaders_clock_says() {
        for ahead_us in [0, 86_400_000_000] {
            let report = traced_run(ahead_us, |_| true);
            assert_eq!((report.writes, report.median.mean_us, report.slowest.mean_us), (20_000, 1_000.0, 301_000.0));
            let steps: Vec<f64> = report.slowest.steps.iter().map(|step| step.mean_us.trunc()).collect();
            let expected =
                if ahead_us == 0 { [0.0, 100.0, 0.0, 300_800.0, 100.0] } else { [0.0, 99.0, 0.0, 300_800.0, 100.0] };
            assert_eq!(steps, expected);
        }
    }

    #[test]
    fn the_times_of_a_leader_that_applied_a_write_after_its_answer_are_not_used() {
        let mut tracer = Tracer::new(0);
        tracer.add_times(2, &[entry(7, [100, 100, 300, 2_000_000], 1)]);
        tracer.add_write(AcknowledgedWrite { intended_ns: 0, sent_ns: 0, ended_ns: 600_000_000, entry: (3, 7) }, 1);
        assert_eq!(tracer.finish().report(), None, "no step of any write is known");
    }

    #[test]
    fn writes_that_no_node_remembers_stay_in_the_tail() {
        let report = traced_run(0, |index| index > 1_000);
        assert_eq!(report.slowest.mean_us, 301_000.0);
        assert_eq!(longest_step(&report), Some((WriteStep::Round, None)));
        assert!(format(&report).contains("not known: no node has the times of their commit"));
    }
}
