//! `failover_time`: repeatedly kills the leader under load, and measures how long writes are unavailable.
//!
//! Invariant: a failover ends with the first acknowledged put whose intended start is after the old leader's exit. So a
//! reply from the old leader never counts.

use std::time::Duration;

use anyhow::{Context, Result};
use ringraft_bench::Ended;
use ringraft_bench::page::{Block, Grid, Mark};
use ringraft_load::samples::first_success_after;
use serde::Serialize;
use serde_json::json;

use super::Plan;
use super::section::{self, Section, seconds};
use crate::command::experiment::testbed::{TIMEOUT, Testbed};

/// The time between two kills.
const CALM: Duration = Duration::from_secs(1);

/// One kill.
#[derive(Clone, Copy, Debug)]
struct Kill {
    old: u64,
    new: u64,
    /// Just before the signal.
    killed_ns: u64,
    /// When the process was gone.
    gone_ns: u64,
    /// When another node reported that it leads and serves.
    elected_ns: u64,
    started_ns: u64,
}

/// The measurements of one kill.
#[derive(Clone, Copy, Debug, Serialize)]
struct FailoverRound {
    old_leader: u64,
    new_leader: u64,
    /// Seconds since the window began.
    killed_at_s: f64,
    elected_ms: f64,
    first_write_ms: Option<f64>,
}

/// Runs the benchmark.
pub(super) fn run(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let rounds = plan.rounds;
    let mut load = plan.load.clone();
    load.bench.timeout = Duration::from_secs(30);
    let cluster = testbed.described(load.protocol);
    let (ended, kills) = testbed.measure_during(&load, &cluster, |testbed| {
        let kills = (0..rounds).map(|_| kill(testbed)).collect::<Result<Vec<_>>>()?;
        testbed.sleep(CALM)?;
        Ok(kills)
    })?;
    let about = format!(
        "{} puts per second (open loop) while the leader is killed (kill -9) {rounds} times and started again. A failover is \
         over when a put that was meant to start after the process was gone is acknowledged.",
        load.rate
    );
    let mut section = Section::new("failover_time", about);
    fill(&mut section, &ended, &kills);
    Ok(section)
}

fn kill(testbed: &mut Testbed<'_>) -> Result<Kill> {
    testbed.sleep(CALM)?;
    let old = testbed.leader(&testbed.cluster.file().addresses())?;
    let others = testbed.addresses_without(old);
    let killed_ns = testbed.now();
    testbed.cluster.kill(old)?;
    let gone_ns = testbed.now();
    let new = testbed.leader(&others)?;
    let elected_ns = testbed.now();
    testbed.sleep(CALM)?;
    let started_ns = testbed.now();
    testbed.cluster.start_node(old)?;
    testbed.cluster.wait_until_serving(TIMEOUT).with_context(|| format!("node {old} does not come back"))?;
    eprintln!("  node {old} was killed, node {new} leads");
    Ok(Kill { old, new, killed_ns, gone_ns, elected_ns, started_ns })
}

fn fill(section: &mut Section, ended: &Ended, kills: &[Kill]) {
    let start_ns = ended.window_start_ns;
    let rounds: Vec<FailoverRound> = kills.iter().map(|kill| round(kill, ended)).collect();
    let unfinished = rounds.iter().filter(|round| round.first_write_ms.is_none()).count();
    if unfinished > 0 {
        section.problems.push(format!("{unfinished} failovers without a write after them"));
    }
    let mut grid = Grid::new(["kill", "at", "old leader", "new leader", "elected after", "first write after"]);
    for (number, round) in rounds.iter().enumerate() {
        let first = round.first_write_ms.map_or_else(|| "never".to_owned(), |ms| format!("{ms:.0} ms"));
        let (old, new) = (round.old_leader, round.new_leader);
        let elected = format!("{:.0} ms", round.elected_ms);
        let at = format!("{:.1} s", round.killed_at_s);
        grid.row([format!("{}", number + 1), at, format!("node {old}"), format!("node {new}"), elected, first]);
    }
    section.blocks.push(Block::Table(grid));
    let mut sorted: Vec<f64> = rounds.iter().filter_map(|round| round.first_write_ms).collect();
    sorted.sort_by(f64::total_cmp);
    let mut summary = Grid::new(["first write after a kill", "time"]);
    if let (Some(least), Some(greatest)) = (sorted.first(), sorted.last()) {
        let middle = sorted[(sorted.len() - 1) / 2];
        for (name, value) in [("least", least), ("median", &middle), ("greatest", greatest)] {
            summary.row([name.to_owned(), format!("{value:.0} ms")]);
        }
        section.figures["first_write_ms"] = json!({ "min": least, "p50": middle, "max": greatest });
    }
    section.blocks.push(Block::Table(summary));
    section.add_loads(&[("put", ended)]);
    section.figures["rounds"] = json!(rounds);
    section.figures["load"] = section::load_figures(ended);
    let moments = |kill: &Kill| {
        let killed = Mark::moment("leader killed", 3, seconds(kill.killed_ns, start_ns));
        [killed, Mark::moment("old leader started", 2, seconds(kill.started_ns, start_ns))]
    };
    section.add_course(ended, kills.iter().flat_map(moments).collect());
}

fn round(kill: &Kill, ended: &Ended) -> FailoverRound {
    let since = |at_ns: u64| (at_ns.saturating_sub(kill.killed_ns) as f64 / 1e5).round() / 10.0;
    FailoverRound {
        old_leader: kill.old,
        new_leader: kill.new,
        killed_at_s: seconds(kill.killed_ns, ended.window_start_ns),
        elected_ms: since(kill.elected_ns),
        first_write_ms: first_success_after(&ended.samples, kill.gone_ns).map(since),
    }
}
