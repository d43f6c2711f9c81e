//! The table "where the time went", as figures and as text.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::figures::{count, time};

/// A component of a write's latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct StepReport {
    /// The step.
    pub step: WriteStep,
    /// The node involved, if any.
    pub node: Option<u64>,
    /// Mean time in microseconds over all writes, including those without this step.
    pub mean_us: f64,
}

/// Writes of about the same latency.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClassReport {
    /// The number of writes.
    pub writes: usize,
    /// Their mean latency from the intended start, in microseconds: the sum of the steps.
    pub mean_us: f64,
    /// The steps in chronological order.
    pub steps: Vec<StepReport>,
}

/// The latency breakdown of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StepsReport {
    /// Number of writes analysed.
    pub writes: usize,
    /// The 10% of writes around the median.
    pub median: ClassReport,
    /// The slowest 1%.
    pub slowest: ClassReport,
}

/// The breakdown as rows of three cells: a head, one row per step, and the sum.
pub fn rows(report: &StepsReport) -> Vec<[String; 3]> {
    let classes = [&report.median, &report.slowest];
    let steps: BTreeSet<_> = classes.iter().flat_map(|class| &class.steps).map(|it| (it.step, it.node)).collect();
    let title = format!("where the time went, of {} puts", count(report.writes as f64));
    let mut rows = vec![[title, "median".to_owned(), format!("slowest {}", count(report.slowest.writes as f64))]];
    for (step, node) in steps {
        let of = |class: &ClassReport| {
            let found = class.steps.iter().find(|report| (report.step, report.node) == (step, node));
            found.map_or(0.0, |report| report.mean_us)
        };
        let [median, slowest] = classes.map(of);
        if median >= 0.5 || slowest >= 0.5 {
            rows.push([name(step, node), time(median), time(slowest)]);
        }
    }
    rows.push(["all together".to_owned(), time(report.median.mean_us), time(report.slowest.mean_us)]);
    rows
}

/// Formats the breakdown with one line per step.
#[must_use]
pub fn format(report: &StepsReport) -> String {
    let lines = rows(report).into_iter().enumerate().map(|(number, [name, median, slowest])| {
        format!("{:<60}{median:>10}{slowest:>16}", if number == 0 { name } else { format!("  {name}") })
    });
    lines.collect::<Vec<_>>().join("\n")
}

fn name(step: WriteStep, node: Option<u64>) -> String {
    if (step, node) == (WriteStep::Round, None) {
        return String::from("not known: no node has the times of their commit");
    }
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
