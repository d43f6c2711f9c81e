//! `ringraft dashboard`: a live view of the cluster in the terminal.
//!
//! ```text
//!   polling thread ── status of all shards, once an interval ──▶ channel ──▶ model: rows and rates ──▶ frame
//!   keyboard ────────────────────────────────────────────────────────────▶ choice ───────────────────▶
//! ```
//! Invariants: an unresponsive node delays the numbers but never the keyboard. The terminal is always restored on exit.

mod model;
mod view;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::Args;
use libc::{SIGINT, SIGTERM};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use ringraft_tools::admin;
use ringraft_tools::status;

use self::model::{Model, StatusSample};
use self::view::ViewSelection;
use super::settle::settled_status;
use super::status::Roster;
use crate::command::shared::client::{ClusterArgs, or_own_node};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};
use crate::command::shared::signals;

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

/// The timeout for polling the keyboard.
const KEY_WAIT: Duration = Duration::from_millis(50);

pub(crate) fn run(arguments: &Dashboard) -> Result<CommandOutcome> {
    let addresses = arguments.target.all_addresses()?;
    if arguments.once || arguments.target.json {
        return once(arguments, &addresses);
    }
    let samples = observe(arguments.target.endpoints()?, addresses, Duration::from_millis(arguments.interval_ms));
    // A signal must not leave the terminal in raw mode.
    let caught = Arc::new(AtomicUsize::new(0));
    for signal in [SIGTERM, SIGINT].into_iter().filter(|signal| signals::Inherited::get().is_fatal(*signal)) {
        signal_hook::flag::register_usize(signal, Arc::clone(&caught), signal as usize)?;
    }
    signals::are_handled();
    let mut terminal = ratatui::try_init().context("cannot use the terminal; `--once` prints a frame as text")?;
    let ended = show(&mut terminal, &samples, &caught);
    drop(terminal);
    ratatui::restore();
    if let signal @ 1.. = caught.load(Ordering::Relaxed) {
        signals::die_of(signal as i32);
    }
    ended.map(|()| SUCCESS)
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

/// Starts a thread that polls the cluster, including nodes that join. It ends when the receiver is dropped.
fn observe(endpoints: Vec<String>, mut addresses: Vec<String>, interval: Duration) -> Receiver<StatusSample> {
    let (sender, samples) = mpsc::sync_channel(1);
    thread::spawn(move || {
        let (started, mut members) = (Instant::now(), Vec::new());
        loop {
            let status = if let Ok(mut topology) = admin::welcome(&endpoints) {
                let status = ringraft_tools::resharding::report(&mut topology);
                members = topology.nodes.iter().map(|node| node.node).collect();
                addresses = topology.nodes.into_iter().flat_map(|node| node.addresses).collect();
                status
            } else {
                status::cluster(&addresses)
            };
            if sender.send(StatusSample { at: started.elapsed(), status, members: members.clone() }).is_err() {
                return;
            }
            thread::sleep(interval);
        }
    });
    samples
}

fn show(terminal: &mut ratatui::DefaultTerminal, samples: &Receiver<StatusSample>, caught: &AtomicUsize) -> Result<()> {
    let (mut choice, mut newest) = (ViewSelection::default(), None::<StatusSample>);
    let mut model = None::<Model>;
    while caught.load(Ordering::Relaxed) == 0 {
        if let Ok(sample) = samples.try_recv()
            && !choice.paused
        {
            model = Some(Model::new(newest.as_ref(), &sample));
            newest = Some(sample);
        }
        let groups = model.as_ref().map_or(0, |model| model.groups.len());
        choice.group = choice.group.min(groups.saturating_sub(1));
        terminal.draw(|frame| match &model {
            Some(model) => view::draw(frame, model, choice),
            None => frame.render_widget("looking at the cluster ...", frame.area()),
        })?;
        if event::poll(KEY_WAIT)?
            && let Event::Key(key) = event::read()?
            && key.kind != KeyEventKind::Release
            && !press(key, &mut choice)
        {
            break;
        }
    }
    Ok(())
}

/// Handles a key press. Returns `false` to quit.
fn press(key: KeyEvent, choice: &mut ViewSelection) -> bool {
    match key.code {
        KeyCode::Char('q') | KeyCode::Esc => return false,
        KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => return false,
        KeyCode::Down | KeyCode::Char('j') => choice.group = choice.group.saturating_add(1),
        KeyCode::Up | KeyCode::Char('k') => choice.group = choice.group.saturating_sub(1),
        KeyCode::Char(' ') => choice.paused = !choice.paused,
        _ => {}
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_move_pause_and_end() {
        let mut choice = ViewSelection::default();
        let mut press_code = |code| press(KeyEvent::from(code), &mut choice);
        assert!(press_code(KeyCode::Down) && press_code(KeyCode::Char('j')) && press_code(KeyCode::Up));
        assert!(press_code(KeyCode::Char(' ')) && press_code(KeyCode::Char('x')));
        assert!(!press_code(KeyCode::Char('q')) && !press_code(KeyCode::Esc));
        assert_eq!(choice, ViewSelection { group: 1, paused: true });
        assert!(press(KeyEvent::from(KeyCode::Char('c')), &mut choice));
        assert!(!press(KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL), &mut choice));
    }
}
