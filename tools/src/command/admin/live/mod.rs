//! What `ringraft dashboard` and `ringraft top` share: they poll a cluster, and draw it in the terminal.
//!
//! ```text
//!   polling thread ── status of all shards, once an interval ──▶ channel ──▶ model: rows and rates ──▶ frame
//!   keyboard ────────────────────────────────────────────────────────────▶ choice ───────────────────▶
//! ```
//! Invariants: an unresponsive node delays the numbers but never the keyboard. The terminal is always restored on exit.

pub(super) mod tables;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use libc::{SIGINT, SIGTERM};
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use ratatui::{DefaultTerminal, Frame};
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::{admin, resharding, status};

use crate::command::shared::signals;

/// The timeout for polling the keyboard.
const KEY_WAIT: Duration = Duration::from_millis(50);

/// One sample of the cluster's status.
#[derive(Clone, Debug)]
pub(super) struct StatusSample {
    /// The time since the command started.
    pub(super) at: Duration,
    /// The status of every shard.
    pub(super) status: ClusterReport,
    /// The nodes of the cluster, whether they answer or not.
    pub(super) members: Vec<u64>,
}

/// The view state that the user controls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ViewSelection {
    /// The row at the cursor.
    pub(super) row: usize,
    pub(super) paused: bool,
}

/// What a command shows. `M` is the data of one frame.
pub(super) struct Screen<M> {
    /// Whether the shards are asked for their traffic too.
    pub(super) has_traffic: bool,
    /// Makes the data from the sample before, and the newest one.
    pub(super) model: fn(Option<&StatusSample>, &StatusSample) -> M,
    pub(super) draw: fn(&mut Frame<'_>, &M, ViewSelection),
    /// The number of rows that the cursor can reach.
    pub(super) rows: fn(&M) -> usize,
}

/// Shows the cluster until the user quits. `addresses` are those of all shards.
pub(super) fn run<M>(
    screen: &Screen<M>,
    endpoints: Vec<String>,
    addresses: Vec<String>,
    interval: Duration,
) -> Result<()> {
    let samples = observe(screen.has_traffic, endpoints, addresses, interval);

    // A signal must not leave the terminal in raw mode.
    let caught = Arc::new(AtomicUsize::new(0));
    for signal in [SIGTERM, SIGINT].into_iter().filter(|signal| signals::Inherited::get().is_fatal(*signal)) {
        signal_hook::flag::register_usize(signal, Arc::clone(&caught), signal as usize)?;
    }
    signals::are_handled();

    let mut terminal = ratatui::try_init().context("cannot use the terminal; `--once` prints a frame as text")?;
    let ended = show(screen, &mut terminal, &samples, &caught);
    drop(terminal);
    ratatui::restore();

    if let signal @ 1.. = caught.load(Ordering::Relaxed) {
        signals::die_of(signal as i32);
    }
    ended
}

/// Starts a thread that polls the cluster, including nodes that join. It ends when the receiver is dropped.
fn observe(
    has_traffic: bool,
    endpoints: Vec<String>,
    mut addresses: Vec<String>,
    interval: Duration,
) -> Receiver<StatusSample> {
    let (sender, samples) = mpsc::sync_channel(1);
    thread::spawn(move || {
        let (started, mut members) = (Instant::now(), Vec::new());
        loop {
            // Only the status tells which shards a node has while their number changes.
            let mut plain = None;
            if let Ok(mut topology) = admin::welcome(&endpoints) {
                plain = Some(resharding::report(&mut topology));
                members = topology.nodes.iter().map(|node| node.node).collect();
                addresses = topology.nodes.into_iter().flat_map(|node| node.addresses).collect();
            }

            let status = if has_traffic {
                status::cluster_with_traffic(&addresses)
            } else {
                plain.unwrap_or_else(|| status::cluster(&addresses))
            };
            if sender.send(StatusSample { at: started.elapsed(), status, members: members.clone() }).is_err() {
                return;
            }
            thread::sleep(interval);
        }
    });
    samples
}

fn show<M>(
    screen: &Screen<M>,
    terminal: &mut DefaultTerminal,
    samples: &Receiver<StatusSample>,
    caught: &AtomicUsize,
) -> Result<()> {
    let (mut choice, mut newest) = (ViewSelection::default(), None::<StatusSample>);
    let mut model = None::<M>;
    while caught.load(Ordering::Relaxed) == 0 {
        if let Ok(sample) = samples.try_recv()
            && !choice.paused
        {
            model = Some((screen.model)(newest.as_ref(), &sample));
            newest = Some(sample);
        }

        let rows = model.as_ref().map_or(0, screen.rows);
        choice.row = choice.row.min(rows.saturating_sub(1));
        terminal.draw(|frame| match &model {
            Some(model) => (screen.draw)(frame, model, choice),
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
        KeyCode::Down | KeyCode::Char('j') => choice.row = choice.row.saturating_add(1),
        KeyCode::Up | KeyCode::Char('k') => choice.row = choice.row.saturating_sub(1),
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
        assert_eq!(choice, ViewSelection { row: 1, paused: true });
        assert!(press(KeyEvent::from(KeyCode::Char('c')), &mut choice));
        assert!(!press(KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL), &mut choice));
    }
}
