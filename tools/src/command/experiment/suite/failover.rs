//! `failover_time`: repeatedly kills the leader under load, and measures how long writes are unavailable.
//!
//! Invariant: a failover ends with the first acknowledged put whose intended start is after the old leader's exit. So a
//! reply from the old leader never counts.

use std::time::Duration;

use anyhow::{Context, Result};
use ringraft_bench::plot::Moments;
use ringraft_bench::samples::first_success_after;
use ringraft_bench::{BenchArgs, Sampled};
use ringraft_tools::status;
use serde::Serialize;
use serde_json::json;

use super::section::{self, Grid, Section, seconds};
use super::testbed::{LoadContext, PATIENCE, Testbed};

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
pub(super) fn run(testbed: &mut Testbed<'_>) -> Result<Section> {
    let rounds = testbed.suite.rounds;
    let load = BenchArgs { timeout: Duration::from_secs(30), ..testbed.load()? };
    let (sampled, kills) = testbed.run_during(&load, |context| {
        let kills = (0..rounds).map(|_| kill(context)).collect::<Result<Vec<_>>>()?;
        context.sleep(CALM)?;
        Ok(kills)
    })?;
    let about = format!(
        "{} puts per second (open loop) while the leader is killed (kill -9) {rounds} times and started again. A failover is \
         over when a put that was meant to start after the process was gone is acknowledged.",
        load.rate
    );
    let mut section = Section::new("failover_time", about);
    section.expect_no_errors("failover_time", &sampled);
    fill(&mut section, &sampled, &kills)?;
    Ok(section)
}

fn kill(context: &mut LoadContext<'_>) -> Result<Kill> {
    context.sleep(CALM)?;
    let old = context.leader()?;
    let others = context.addresses_without(old);
    let killed_ns = context.now();
    context.cluster.kill(old)?;
    let gone_ns = context.now();
    let new = context.wait("a new leader", || Ok(status::cluster(&others).leaders().get(&0).map(|(node, _)| *node)))?;
    let elected_ns = context.now();
    context.sleep(CALM)?;
    let started_ns = context.now();
    context.cluster.start_node(old)?;
    context.cluster.wait_until_serving(PATIENCE).with_context(|| format!("node {old} does not come back"))?;
    eprintln!("  node {old} was killed, node {new} leads");
    Ok(Kill { old, new, killed_ns, gone_ns, elected_ns, started_ns })
}

fn fill(section: &mut Section, sampled: &Sampled, kills: &[Kill]) -> Result<()> {
    let start_ns = sampled.window_start_ns;
    let rounds: Vec<FailoverRound> = kills.iter().map(|kill| round(kill, sampled)).collect();
    let unfinished = rounds.iter().filter(|round| round.first_write_ms.is_none()).count();
    if unfinished > 0 {
        section.problems.push(format!("{unfinished} failovers without a write after them"));
    }
    let mut grid = Grid::new(&["kill", "at", "old leader", "new leader", "elected after", "first write after"]);
    for (number, round) in rounds.iter().enumerate() {
        let first = round.first_write_ms.map_or_else(|| "never".to_owned(), |ms| format!("{ms:.0} ms"));
        let (old, new) = (round.old_leader, round.new_leader);
        let elected = format!("{:.0} ms", round.elected_ms);
        let at = format!("{:.1} s", round.killed_at_s);
        grid.row([format!("{}", number + 1), at, format!("node {old}"), format!("node {new}"), elected, first]);
    }
    section.grids.push(grid);
    let mut sorted: Vec<f64> = rounds.iter().filter_map(|round| round.first_write_ms).collect();
    sorted.sort_by(f64::total_cmp);
    let mut summary = Grid::new(&["first write after a kill", "time"]);
    if let (Some(least), Some(greatest)) = (sorted.first(), sorted.last()) {
        let middle = sorted[(sorted.len() - 1) / 2];
        for (name, value) in [("least", least), ("median", &middle), ("greatest", greatest)] {
            summary.row([name.to_owned(), format!("{value:.0} ms")]);
        }
        section.figures["first_write_ms"] = json!({ "min": least, "p50": middle, "max": greatest });
    }
    section.grids.push(summary);
    section.grids.push(section::loads(&[("put", sampled)]));
    section.figures["rounds"] = json!(rounds);
    section.figures["load"] = section::load_figures(sampled);
    let times = |at: fn(&Kill) -> u64| kills.iter().map(|kill| seconds(at(kill), start_ns)).collect();
    let killed = Moments { name: "leader killed", at_s: times(|kill| kill.killed_ns) };
    let started = Moments { name: "old leader started", at_s: times(|kill| kill.started_ns) };
    let title = "puts while leaders are killed: latency over time";
    section.plots.push(section::over_time(title, sampled, vec![killed, started])?);
    section
        .plots
        .push(section::percentiles("puts while leaders are killed: latency by percentile", &[("put", sampled)])?);
    Ok(())
}

fn round(kill: &Kill, sampled: &Sampled) -> FailoverRound {
    let since = |at_ns: u64| (at_ns.saturating_sub(kill.killed_ns) as f64 / 1e5).round() / 10.0;
    FailoverRound {
        old_leader: kill.old,
        new_leader: kill.new,
        killed_at_s: seconds(kill.killed_ns, sampled.window_start_ns),
        elected_ms: since(kill.elected_ns),
        first_write_ms: first_success_after(&sampled.samples, kill.gone_ns).map(since),
    }
}
