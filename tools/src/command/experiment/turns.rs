//! `ringraft bench turns`: compares any commands that print figures, as `compare` does with two builds.

mod plot;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, ensure};
use clap::Args;
use ringraft_bench::page::Grid;
use ringraft_bench::{MedianRatio, hidden_in_message, hidden_line};
use ringraft_load::figures::median;
use serde_json::{Value, json};

use self::plot::Axis;
use super::reports;
use crate::command::shared::outcome::Usage;

/// The probability that a confidence interval misses the true median.
const CHANCE_MAX: f64 = 0.05;
/// The minimum number of rounds for a 95% interval. With fewer, even the full range of the ratios misses the true
/// median more often.
const ROUNDS_MIN: u32 = 6;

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
}

fn figure(report: &Value, path: &str) -> Option<f64> {
    report.pointer(&format!("/{}", path.replace('.', "/")))?.as_f64()
}

fn report_of(output: &Output, figures: &[String]) -> Result<Value> {
    ensure!(
        output.status.success(),
        "{}: {}",
        output.status,
        hidden_in_message(String::from_utf8_lossy(&output.stderr).trim())
    );
    let printed = String::from_utf8_lossy(&output.stdout);
    let last = printed.trim_end().lines().last().unwrap_or_default();
    let report = serde_json::from_str(last).context("its last line is not JSON")?;
    for path in figures {
        figure(&report, path).with_context(|| format!("its JSON has no number at {path}"))?;
    }
    Ok(report)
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
fn values_of(reports: &[Vec<Value>], path: &str) -> Vec<Vec<f64>> {
    let of_command = |rounds: &Vec<Value>| rounds.iter().filter_map(|report| figure(report, path)).collect();
    reports.iter().map(of_command).collect()
}

fn write_plots(turns: &Turns, reports: &[Vec<Value>]) -> Result<()> {
    let (Some(axis), Some(dir)) = (&turns.over, &turns.output) else { return Ok(()) };

    for path in &turns.figure {
        let chart = plot::chart(axis, path, &values_of(reports, path));
        reports::write(dir, &plot::file_name(path), &chart.svg()?)?;
    }
    Ok(())
}

pub(super) fn run(turns: &Turns, stop: &AtomicBool) -> Result<()> {
    let split = |command: &String| {
        let words = shlex::split(command).filter(|words| !words.is_empty());
        let command = hidden_line(command);
        words.ok_or_else(|| Usage::of(format!("the command `{command}` is empty, or has a quote that is not closed")))
    };
    let commands = turns.commands.iter().map(split).collect::<Result<Vec<_>, _>>()?;
    let shown: Vec<String> = turns.commands.iter().map(|command| hidden_line(command)).collect();
    prepare_plots(turns)?;

    let reports = reports::whole_rounds(commands.len(), turns.rounds, |round, index| {
        let turn = format!("round {} of {}: {}", round + 1, turns.rounds, shown[index]);
        eprintln!("{turn}");
        let output = reports::output(Command::new(&commands[index][0]).args(&commands[index][1..]), "running", stop);
        output.and_then(|output| output.map(|output| report_of(&output, &turns.figure)).transpose()).context(turn)
    })?;
    let rounds = reports[0].len() as u32;
    let (mut figures, mut text) = (json!({}), Vec::new());
    for path in &turns.figure {
        let values = values_of(&reports, path);
        let interval = if rounds < ROUNDS_MIN { "range" } else { "95% interval" };
        let (mut grid, mut each) = (Grid::new([path, "median", "/ the first", interval]), Vec::new());
        for (command, own) in shown.iter().zip(&values) {
            let over = |other: &Vec<f64>| MedianRatio::of(std::iter::zip(own.clone(), other.clone()), CHANCE_MAX);
            let (middle, over) = (median(own.clone()).unwrap_or_default(), values.iter().map(over).collect::<Vec<_>>());
            let ratio =
                over[0].map(|it| [format!("{:.2}", it.ratio), format!("{:.2} to {:.2}", it.ratio_low, it.ratio_high)]);
            let shown = if middle < 100.0 { format!("{middle:.2}") } else { format!("{middle:.0}") };
            grid.row([command.clone(), shown].into_iter().chain(ratio.unwrap_or_default()));
            each.push(json!({ "median": middle, "over": over }));
        }
        figures[path] = each.into();
        text.push(grid.text());
    }
    for (command, reports) in shown.iter().zip(&reports) {
        let warnings: BTreeSet<String> = reports.iter().flat_map(reports::caveats).collect();
        text.extend(warnings.iter().map(|warning| format!("warning: {command}: {warning}")));
    }

    // The figures are printed even if their plots cannot be written.
    let written = write_plots(turns, &reports);
    let all = json!({ "commands": shown, "figures": figures, "reports": reports });
    println!("{}", if turns.json { all.to_string() } else { text.join("\n") });
    ensure!(rounds == turns.rounds, "stopped after {rounds} of {} rounds", turns.rounds);
    written
}
