//! `ringraft dashboard`: a live view of the nodes and the groups of a cluster.

mod model;
mod view;

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Args;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ringraft_tools::status;

use self::model::Model;
use super::live::{self, Screen, StatusSample, ViewSelection};
use super::settle::settled_status;
use super::status::Roster;
use crate::command::shared::client::{ClusterArgs, or_own_node};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft dashboard --dir ./cluster
  ringraft dashboard --addr 10.0.0.1:7100,10.0.0.2:7100 --interval-ms 500
  ringraft dashboard --dir ./cluster --once              one frame as text, for a pipe
  ringraft dashboard --dir ./cluster --once --json       the status of every shard

Keys: q quits, the arrow keys (or j and k) select a group, space pauses.

Exit code 1 (only with --once): a group has no leader that serves requests, or a shard does not reply. Like `ringraft status`, it first waits for a group that is changing its leader.";

/// Shows a live dashboard: nodes, roles, terms, replication lag, request rates.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("endpoints", or_own_node))]
pub(crate) struct Dashboard {
    #[command(flatten)]
    target: ClusterArgs,
    /// Refresh interval in milliseconds; with --once: the time over which rates are measured.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(100..=60_000))]
    interval_ms: u64,
    /// Print one frame as text and exit.
    #[arg(long)]
    once: bool,
}

pub(crate) fn run(arguments: &Dashboard) -> Result<CommandOutcome> {
    let addresses = arguments.target.all_addresses()?;
    if arguments.once || arguments.target.json {
        return once(arguments, &addresses);
    }

    let screen = Screen { has_traffic: false, model: Model::new, draw: view::draw, rows: |model| model.groups.len() };
    live::run(&screen, arguments.target.endpoints()?, addresses, Duration::from_millis(arguments.interval_ms))?;
    Ok(SUCCESS)
}

fn once(arguments: &Dashboard, addresses: &[String]) -> Result<CommandOutcome> {
    let started = Instant::now();
    let settled = || settled_status(addresses, arguments.target.timeout());
    let sample = |status| StatusSample { at: started.elapsed(), status, members: Vec::new() };
    if arguments.target.json {
        let roster = Roster::of(&arguments.target)?;
        return super::status::print_json(&settled(), &roster);
    }
    let nodes = arguments.target.topology().map(|topology| topology.nodes).unwrap_or_default();
    let before = sample(status::cluster(addresses));
    thread::sleep(Duration::from_millis(arguments.interval_ms));
    let now = StatusSample { members: nodes.iter().map(|node| node.node).collect(), ..sample(settled()) };
    print!("{}", text(&Model::new(Some(&before), &now))?);
    Ok(CommandOutcome::of(super::status::is_whole(&now.status)))
}

/// Renders the whole model as text.
fn text(model: &Model) -> Result<String> {
    let mut terminal = Terminal::new(TestBackend::new(view::WIDTH, view::height(model)))?;
    terminal.draw(|frame| view::draw(frame, model, ViewSelection::default()))?;
    let buffer = terminal.backend().buffer();
    let rows = buffer.content().chunks(usize::from(view::WIDTH));
    let lines = rows.map(|row| row.iter().map(ratatui::buffer::Cell::symbol).collect::<String>());
    Ok(lines.map(|line| format!("{}\n", line.trim_end())).collect())
}
