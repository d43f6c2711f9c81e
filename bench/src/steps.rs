//! Latency breakdown of writes: joins the load generator's timestamps with those that the nodes keep per log entry.
//!
//! ```text
//!  intended start ── sent ── commit round begins ── committed and applied ── answer received
//!        | generator |  transit and waiting   |   a disk, or a follower    |  transit back |
//! ```
//! Invariants: the steps of a write add up to its latency; each step is the difference of two readings of one clock, so
//! leaders must run on this machine, while followers may have any clock.
//! Writes whose entry a node no longer remembers are omitted: a shard keeps the latest `ENTRY_TIMES_MAX`.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;

use ringraft_net::wire::EntryTimes;
use rustix::time::{ClockId, clock_gettime};
use serde::Serialize;

use crate::clock::Clock;
use crate::figures::{count, rounded, time};

/// Number of most recent writes that are kept individually.
pub const WRITES_MAX: usize = 1 << 17;

/// Number of attempts to measure the clock offset; the fastest one is used.
const CLOCK_LOOKS: usize = 16;

/// Fetches the timestamps of every shard's latest entries, each list paired with its node id.
pub type AskTimes<'a> = dyn Fn() -> Vec<(u64, Vec<EntryTimes>)> + Sync + 'a;

/// One acknowledged write. Times are nanoseconds of the run's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcknowledgedWrite {
    /// When it was meant to start.
    pub intended_ns: u64,
    /// When it was sent.
    pub sent_ns: u64,
    /// When its answer arrived.
    pub ended_ns: u64,
    /// Group and index of its log entry.
    pub entry: (u32, u64),
}

/// A component of a write's latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum WriteStep {
    /// The load generator sent the write late.
    Generator,
    /// Transit to the leader, and the wait for its next commit round.
    Round,
    /// Messages to a follower and back.
    Messages,
    /// The wait for the disk to finish the previous batch.
    BusyDisk,
    /// Writing and flushing the entry.
    Disk,
    /// The answer on its way to the client.
    Answer,
}

/// The time that writes spent in one step.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct StepReport {
    /// The step.
    pub step: WriteStep,
    /// The node involved, if any.
    pub node: Option<u64>,
    /// Mean time in microseconds over all writes, including those without this step.
    pub mean_us: f64,
}

/// Writes of about the same latency.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ClassReport {
    /// The number of writes.
    pub writes: usize,
    /// Their mean latency from the intended start, in microseconds: the sum of the steps.
    pub mean_us: f64,
    /// The steps in chronological order.
    pub steps: Vec<StepReport>,
}

/// The latency breakdown of a run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct StepsReport {
    /// Number of writes analysed: the last ones of each round.
    pub writes: usize,
    /// The 10% of writes around the median.
    pub median: ClassReport,
    /// The slowest 1%.
    pub slowest: ClassReport,
}

/// A write and its steps, in nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traced {
    latency_ns: i64,
    steps: Vec<(WriteStep, Option<u64>, i64)>,
}

/// The start of the run's clock in nanoseconds since boot, which is the nodes' time base.
pub fn clock_began_ns(clock: &impl Clock) -> i64 {
    let look = |_| {
        let before = clock.now() as i64;
        let now = clock_gettime(ClockId::Boottime);
        let took = clock.now() as i64 - before;
        (took, now.tv_sec * 1_000_000_000 + now.tv_nsec - before - took / 2)
    };
    // Preemption between the two clock reads skews the offset, so use the fastest attempt.
    (0..CLOCK_LOOKS).map(look).min().map_or(0, |(_, began_ns)| began_ns)
}

/// Joins writes with the nodes' entry timestamps.
#[must_use]
pub fn join<'a>(
    writes: impl IntoIterator<Item = &'a AcknowledgedWrite>,
    nodes: &[(u64, Vec<EntryTimes>)],
    clock_began_ns: i64,
) -> Vec<Traced> {
    let mut led: HashMap<(u32, u64), (u64, &EntryTimes)> = HashMap::new();
    let mut followed: HashMap<(u64, u32, u64), &EntryTimes> = HashMap::new();
    for (node, entries) in nodes {
        for entry in entries {
            // An entry that followers committed may not be durable on its leader's disk yet.
            if entry.applied_us > 0 && (entry.submitted_us > 0 || entry.decided_by != 0) {
                led.insert((entry.group, entry.index), (*node, entry));
            } else if entry.durable_us > 0 {
                followed.insert((*node, entry.group, entry.index), entry);
            }
        }
    }
    let traced = |write: &AcknowledgedWrite| {
        let (leader, entry) = led.get(&write.entry)?;
        let at = |us: u64| us as i64 * 1_000 - clock_began_ns;
        let between = |from_us: u64, to_us: u64| (to_us as i64 - from_us as i64) * 1_000;
        let took_ns = between(entry.begun_us, entry.applied_us);
        let disk = |node, times: &EntryTimes| {
            let busy_ns = between(times.begun_us, times.submitted_us);
            [
                (WriteStep::BusyDisk, Some(node), busy_ns),
                (WriteStep::Disk, Some(node), between(times.submitted_us, times.durable_us)),
            ]
        };
        let mut steps = vec![
            (WriteStep::Generator, None, write.sent_ns as i64 - write.intended_ns as i64),
            (WriteStep::Round, Some(*leader), at(entry.begun_us) - write.sent_ns as i64),
        ];
        if entry.decided_by == 0 {
            steps.extend(disk(*leader, &EntryTimes { durable_us: entry.applied_us, ..**entry }));
        } else {
            let follower = entry.decided_by;
            let deciding = disk(follower, followed.get(&(follower, write.entry.0, write.entry.1))?);
            let messages_ns = took_ns - deciding.iter().map(|(_, _, ns)| ns).sum::<i64>();
            steps.push((WriteStep::Messages, Some(follower), messages_ns));
            steps.extend(deciding);
        }
        steps.push((WriteStep::Answer, None, write.ended_ns as i64 - at(entry.applied_us)));
        Some(Traced { latency_ns: write.ended_ns as i64 - write.intended_ns as i64, steps })
    };
    writes.into_iter().filter_map(traced).collect()
}

/// Summarizes the writes; `None` if there are none.
#[must_use]
pub fn report(mut writes: Vec<Traced>) -> Option<StepsReport> {
    writes.sort_by_key(|write| write.latency_ns);
    let count = writes.len();
    let part = |from: f64, to: f64| {
        let at = |share: f64| (count as f64 * share) as usize;
        class(&writes[at(from).min(count - 1)..at(to).max(at(from) + 1).min(count)])
    };
    (count > 0).then(|| StepsReport { writes: count, median: part(0.45, 0.55), slowest: part(0.99, 1.0) })
}

fn class(writes: &[Traced]) -> ClassReport {
    let mean_us = |sum_ns: i64| rounded(sum_ns as f64 / 1_000.0 / writes.len() as f64);
    let mut sums: BTreeMap<(WriteStep, Option<u64>), i64> = BTreeMap::new();
    for (step, node, ns) in writes.iter().flat_map(|write| &write.steps) {
        *sums.entry((*step, *node)).or_default() += ns;
    }
    let steps = sums.into_iter().map(|((step, node), ns)| StepReport { step, node, mean_us: mean_us(ns) }).collect();
    ClassReport { writes: writes.len(), mean_us: mean_us(writes.iter().map(|write| write.latency_ns).sum()), steps }
}

/// The table label of the longest step of the slowest writes.
#[must_use]
pub fn slowest_waited_for(report: &StepsReport) -> Option<String> {
    let longest = report.slowest.steps.iter().max_by(|one, other| one.mean_us.total_cmp(&other.mean_us))?;
    Some(name(longest.step, longest.node))
}

/// Formats the breakdown with one line per step.
#[must_use]
pub fn format(report: &StepsReport) -> String {
    let mut rows: Vec<(WriteStep, Option<u64>)> = Vec::new();
    let classes = [&report.median, &report.slowest];
    rows.extend(classes.iter().flat_map(|class| &class.steps).map(|step| (step.step, step.node)));
    rows.sort_unstable();
    rows.dedup();
    let slowest = format!("slowest {}", count(report.slowest.writes as f64));
    let title = format!("where the time went, of {} puts", count(report.writes as f64));
    let mut text = format!("{title:<60}{:>10}{slowest:>16}\n", "median");
    for (step, node) in rows {
        let of = |class: &ClassReport| {
            let found = class.steps.iter().find(|report| (report.step, report.node) == (step, node));
            found.map_or(0.0, |report| report.mean_us)
        };
        let [median, slowest] = classes.map(of);
        if median >= 0.5 || slowest >= 0.5 {
            let _ = writeln!(text, "  {:<58}{:>10}{:>16}", name(step, node), time(median), time(slowest));
        }
    }
    let [median, slowest] = classes.map(|class| time(class.mean_us));
    let _ = write!(text, "  {:<58}{median:>10}{slowest:>16}", "all together");
    text
}

fn name(step: WriteStep, node: Option<u64>) -> String {
    let node = node.unwrap_or_default();
    match step {
        WriteStep::Generator => String::from("the load generator sends it late"),
        WriteStep::Round => format!("way to node {node} (leader), and wait for its next batch"),
        WriteStep::Messages => format!("messages to node {node} and back"),
        WriteStep::BusyDisk => format!("disk of node {node} is busy with the batch before"),
        WriteStep::Disk => format!("disk of node {node} writes and flushes"),
        WriteStep::Answer => String::from("answer to the client"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let report = report(traced).expect("there are writes");
        assert_eq!(report.slowest.mean_us, 550.0);
        assert_eq!(slowest_waited_for(&report).as_deref(), Some("way to node 2 (leader), and wait for its next batch"));
        let text = format(&report);
        assert!(text.contains("messages to node 1 and back"), "{text}");
    }

    #[test]
    fn the_median_is_the_middle_tenth() {
        let write = |us: i64| Traced { latency_ns: us * 1_000, steps: vec![(WriteStep::Answer, None, us * 1_000)] };
        let report = report((1..=1_000).rev().map(write).collect()).expect("there are writes");
        assert_eq!((report.median.mean_us, report.slowest.mean_us), (500.5, 995.5));
        assert_eq!(super::report(Vec::new()), None);
        assert_eq!(super::report(vec![write(7)]).map(|report| report.median.mean_us), Some(7.0));
    }
}
