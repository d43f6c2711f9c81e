//! `idle`: measures the cost of idle groups, and how soon all have a leader after a restart.
//!
//! Invariants: the nodes get no requests while their CPU time is measured. The figure is the sum over all node
//! processes, including their io_uring workers, relative to one core.
//!
//! ```text
//!   start ── all lead ── settle ── count ── stop all ── start ── all lead ── settle ── count
//!     └─ elected_ms ─┘   --warmup  --duration             └─ elected_ms ─┘
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use ringraft_bench::BenchArgs;
use ringraft_bench::page::{Block, Grid};
use ringraft_bench::system::Sampler;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::status;
use serde::Serialize;
use serde_json::json;

use super::Plan;
use super::section::Section;
use crate::command::experiment::testbed::{START_TIMEOUT, STOP_TIMEOUT, Testbed, servers};

/// The measurements after one start of all nodes.
#[derive(Clone, Debug, Serialize)]
struct Phase {
    phase: &'static str,
    /// From the start of the processes until every group had a leader that serves.
    elected_ms: u64,
    /// The number of groups that each node led right after the elections.
    leaders_at_once: BTreeMap<u64, usize>,
    /// Processor time of all nodes in percent of one core.
    cpu_percent: f64,
    /// Groups each node led at the end.
    leaders: BTreeMap<u64, usize>,
    /// Resident memory of all nodes.
    rss_bytes: u64,
}

/// Measures a newly started cluster.
pub(super) fn run(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let first = counted(&plan.load, testbed, "first start", testbed.started)?;
    testbed.cluster.stop(STOP_TIMEOUT)?;
    let started = Instant::now();
    testbed.cluster.start()?;
    let phases = [first, counted(&plan.load, testbed, "restart", started)?];

    let (groups, nodes) = (testbed.cluster.file().groups, testbed.cluster.file().nodes.len());
    let mut section = Section::new("idle", format!("{groups} groups on {nodes} nodes"));
    section.blocks.push(Block::Table(table(&phases)));
    section.figures =
        json!({ "idle": phases, "groups": groups, "nodes": nodes, "duration_s": plan.load.duration.as_secs_f64() });
    section.host = ringraft_bench::host::facts(&BTreeSet::new());
    Ok(section)
}

fn counted(bench: &BenchArgs, testbed: &mut Testbed<'_>, phase: &'static str, started: Instant) -> Result<Phase> {
    let status = &testbed.cluster.wait_until_serving(START_TIMEOUT)?;
    let elected = started.elapsed();
    eprintln!("{phase}: all groups have a leader after {:.2} s", elected.as_secs_f64());
    testbed.sleep(bench.warmup)?;
    let nodes = servers(&mut testbed.cluster);
    ensure!(nodes.len() == testbed.cluster.file().nodes.len(), "a node ended by itself");
    let sampler = Sampler::new(&nodes);
    let (before, begun) = (sampler.sample(0), Instant::now());
    testbed.sleep(bench.duration)?;
    let (after, counted) = (sampler.sample(0), begun.elapsed());
    let cpu_us = |sample: Option<u64>| sample.context("the processor time of a node cannot be read");
    let used_us = cpu_us(after.server_cpu_us)? - cpu_us(before.server_cpu_us)?;
    Ok(Phase {
        phase,
        elected_ms: u64::try_from(elected.as_millis()).unwrap_or(u64::MAX),
        leaders_at_once: led(status),
        cpu_percent: used_us as f64 * 100.0 / counted.as_micros() as f64,
        leaders: led(&status::cluster(&testbed.cluster.file().addresses())),
        rss_bytes: after.server_rss_bytes.unwrap_or(0),
    })
}

/// The number of groups that each node leads.
fn led(status: &ClusterReport) -> BTreeMap<u64, usize> {
    let mut led = BTreeMap::new();
    for (leader, _) in status.leaders().values() {
        *led.entry(*leader).or_default() += 1;
    }
    led
}

fn table(phases: &[Phase]) -> Grid {
    let mut table = Grid::new(["", "all have a leader", "leaders then", "CPU of all nodes", "leaders later", "memory"]);
    let shown = |led: &BTreeMap<u64, usize>| {
        led.iter().map(|(node, count)| format!("n{node} {count}")).collect::<Vec<_>>().join(", ")
    };
    for phase in phases {
        table.row([
            phase.phase.to_owned(),
            format!("{:.2} s", phase.elected_ms as f64 / 1e3),
            shown(&phase.leaders_at_once),
            format!("{:.2} % of one core", phase.cpu_percent),
            shown(&phase.leaders),
            format!("{} MiB", phase.rss_bytes >> 20),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_for_each_start() {
        let leaders = BTreeMap::from([(1, 3), (2, 4)]);
        let (leaders_at_once, rss_bytes) = (leaders.clone(), 5 << 20);
        let phase =
            Phase { phase: "restart", elected_ms: 1_500, leaders_at_once, cpu_percent: 3.25, leaders, rss_bytes };
        let text = table(&[phase]).text();
        assert!(
            text.contains("1.50 s") && text.contains("3.25 % of one core") && text.contains("n1 3, n2 4"),
            "{text}"
        );
    }
}
