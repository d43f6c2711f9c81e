//! `ringraft bench turns`: compares any commands that print figures. `compare` is its preset for two builds.

pub(super) mod compare;
mod contest;
mod plot;

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, ensure};
use clap::Args;
use ringraft_bench::hidden_line;
use ringraft_bench::page::Grid;
use ringraft_load::figures::median;
use serde_json::json;

use self::contest::{Contender, Contest, ContestArgs, WITHHELD};
use self::plot::Axis;
use super::reports;
use crate::command::shared::outcome::Usage;

/// The probability that a confidence interval misses the true median.
const CHANCE_MAX: f64 = 0.05;
/// The minimum number of rounds for a 95% interval. With fewer, even the full range of the ratios misses the true
/// median more often.
const ROUNDS_MIN: usize = 6;

const EXAMPLES: &str = "\
Examples:
  ringraft bench turns 'ringraft bench --json --closed' 'ringraft bench --json --closed --nodes 5'
      what two more nodes cost in throughput
  ringraft bench turns --figure latency_us.p99 'ringraft bench --json' 'ringraft bench --json --secure'
      what TLS does to the p99
  ringraft bench turns --over shards=1,2 --output plots 'ringraft bench --json --closed' 'ringraft bench --json --closed --shards 2'
      draws the rate over the shards, as plots/achieved_ops_s.svg

A command is split into words as by a shell, but no shell runs it. Its last line must be a JSON object.";

/// Runs commands in turns, and compares their figures within each round.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Turns {
    /// The commands, each in quotes; the others are compared with the first
    #[arg(value_name = "COMMAND", required = true, num_args = 1..=100)]
    commands: Vec<String>,
    /// Number of rounds; each runs every command once
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// The path of a number in their JSON. May be given several times
    #[arg(long, value_name = "PATH", default_value = "achieved_ops_s")]
    figure: Vec<String>,
    /// What the commands differ in, and a number for each, such as shards=1,2,4. It is the x axis of the plots
    #[arg(long, value_name = "NAME=N,..", requires = "output")]
    over: Option<Axis>,
    /// Draw each --figure over the numbers of --over, and write it to this directory as PATH.svg
    #[arg(long, value_name = "DIR", requires = "over")]
    output: Option<PathBuf>,
    /// Print one JSON object, with all reports and the ratios of every pair
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    contest: ContestArgs,
}

/// Checks before the first round that the plots can be drawn, and that they replace no file.
fn prepare_plots(turns: &Turns) -> Result<()> {
    let (Some(axis), Some(dir)) = (&turns.over, &turns.output) else { return Ok(()) };

    let numbers = axis.numbers.len();
    let commands = turns.commands.len();
    if numbers != commands {
        let problem = format!("--over has {numbers} number(s) for {commands} command(s): expected one for each");
        return Err(Usage::of(problem).into());
    }

    for path in &turns.figure {
        reports::prepare_dir(dir, &plot::file_name(path))?;
    }
    Ok(())
}

/// The values of one figure: for each command, those of its rounds.
fn values_of(contest: &Contest, path: &str) -> Vec<Vec<f64>> {
    (0..contest.reports.len()).map(|command| contest.values(command, path).unwrap_or_default()).collect()
}

fn write_plots(turns: &Turns, contest: &Contest) -> Result<()> {
    let (Some(axis), Some(dir)) = (&turns.over, &turns.output) else { return Ok(()) };

    for path in &turns.figure {
        let chart = plot::chart(axis, path, &values_of(contest, path));
        reports::write(dir, &plot::file_name(path), &chart.svg()?)?;
    }
    Ok(())
}

fn contender(command: &str) -> Result<Contender, Usage> {
    let shown = hidden_line(command);
    match shlex::split(command).as_deref() {
        Some([program, arguments @ ..]) => {
            Ok(Contender { shown, program: program.into(), arguments: arguments.to_vec(), has_own_group: false })
        }
        _ => Err(Usage::of(format!("the command `{shown}` is empty, or has a quote that is not closed"))),
    }
}

pub(super) fn run(turns: &Turns, stop: &AtomicBool) -> Result<()> {
    let contenders = turns.commands.iter().map(|command| contender(command)).collect::<Result<Vec<_>, _>>()?;
    prepare_plots(turns)?;
    let contest = Contest::run(&contenders, turns.rounds, &turns.figure, turns.contest, stop)?;

    let (mut figures, mut text) = (json!({}), Vec::new());
    for path in &turns.figure {
        let interval = if contest.rounds() < ROUNDS_MIN { "range" } else { "95% interval" };
        let (mut grid, mut each) = (Grid::new([path, "median", "/ the first", interval]), Vec::new());

        for (own, values) in values_of(&contest, path).into_iter().enumerate() {
            let middle = median(values).unwrap_or_default();
            let over: Vec<_> =
                (0..contenders.len()).map(|other| contest.ratio([own, other], path, CHANCE_MAX)).collect();

            let ratio = match over[0] {
                Some(it) => [format!("{:.2}", it.ratio), format!("{:.2} to {:.2}", it.ratio_low, it.ratio_high)],
                None if contest.is_withheld([own, 0], path) => [String::new(), WITHHELD.to_owned()],
                None => Default::default(),
            };
            let shown = if middle < 100.0 { format!("{middle:.2}") } else { format!("{middle:.0}") };
            grid.row([contenders[own].shown.clone(), shown].into_iter().chain(ratio));
            each.push(json!({ "median": middle, "over": over }));
        }
        figures[path] = each.into();
        text.push(grid.text());
    }
    for (own, Contender { shown, .. }) in contenders.iter().enumerate() {
        text.extend(contest.warnings(own).iter().map(|warning| format!("warning: {shown}: {warning}")));
    }

    // The figures are printed even if their plots cannot be written.
    let written = write_plots(turns, &contest);
    let shown: Vec<&str> = contenders.iter().map(|contender| contender.shown.as_str()).collect();
    let all = json!({ "commands": shown, "figures": figures, "reports": contest.reports });
    println!("{}", if turns.json { all.to_string() } else { text.join("\n") });

    let rounds = contest.rounds();
    ensure!(rounds == turns.rounds as usize, "stopped after {rounds} of {} rounds", turns.rounds);
    written
}
