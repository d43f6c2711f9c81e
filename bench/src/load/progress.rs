//! One line per second on standard error while a run goes on.
//!
//! On a terminal the line is rewritten in place, else lines follow each other; both are flushed. A line that wrapped
//! could not be rewritten, so it must fit the terminal. With a stalled server it needs more than 100 columns:
//!
//! ```text
//!   [######    ] ringraft     4 s       0 ops/s  p50 503.32 ms  p99 505.15 ms  max 505.41 ms  outstanding 100  errors 200
//! ```
//!
//! So the line consists of fields, and the least important ones are left out until it fits. The errors go last.

use std::io::{IsTerminal as _, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;

use crate::load::driver::{Observer, ProgressView};
use crate::watch::system::{ResourceSample, Sampler};

/// Shows progress and takes the servers' figures at the edges of the window.
pub struct RunObserver<'a> {
    sampler: &'a Sampler,
    label: String,
    enabled: bool,
    last: (u64, u64),
    /// Set when the window begins, for callers that act during the run.
    pub begun: Option<&'a AtomicBool>,
    /// Notified when the window begins and when it ends.
    pub edge: Option<Sender<()>>,
    /// The sample at the start of the window.
    pub before: Option<ResourceSample>,
    /// The sample at the end of the window.
    pub after: Option<ResourceSample>,
}

impl<'a> RunObserver<'a> {
    /// With `enabled`, progress lines are shown even if standard error is not a terminal.
    #[must_use]
    pub fn new(sampler: &'a Sampler, label: String, enabled: bool) -> Self {
        Self { sampler, label, enabled, last: (0, 0), begun: None, edge: None, before: None, after: None }
    }

    fn notify_edge(&self) {
        // The receiver may be gone.
        let _ = self.edge.as_ref().map(|edge| edge.send(()));
    }

    fn line(&mut self, view: &ProgressView<'_>) -> ProgressLine {
        let (last_ns, last_completed) = std::mem::replace(&mut self.last, (view.now_ns, view.completed));
        let seconds = view.now_ns.saturating_sub(last_ns).max(1) as f64 / 1e9;
        let rate = (view.completed - last_completed.min(view.completed)) as f64 / seconds;

        let mut line = ProgressLine::default();
        line.add(Field::Label, self.label.clone());
        line.add(Field::Rate, format!(" {rate:>9.0} ops/s"));
        line.add(Field::Outstanding, format!("  outstanding {}", view.outstanding));
        if view.backlog > 0 {
            line.add(Field::Behind, format!("  behind {}", view.backlog));
        }
        line
    }
}

impl Observer for RunObserver<'_> {
    fn window_begins(&mut self, completed: u64) {
        self.before = Some(self.sampler.sample(completed));
        self.notify_edge();
        if let Some(begun) = self.begun {
            begun.store(true, Ordering::Release);
        }
    }

    fn window_ended(&mut self, completed: u64) {
        self.after = Some(self.sampler.sample(completed));
        self.notify_edge();
        if self.enabled {
            clear_line();
        }
    }

    fn second(&mut self, view: &ProgressView<'_>) {
        if self.enabled {
            self.line(view).show();
        }
    }
}

/// The parts of a line of progress, the least important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Field {
    Max,
    P50,
    Outstanding,
    Bar,
    Label,
    P99,
    Behind,
    Phase,
    Rate,
    Errors,
}

/// A line of progress: its fields from left to right. Their texts are ASCII, and include the spaces between them.
#[derive(Debug, Default)]
pub(crate) struct ProgressLine(Vec<(Field, String)>);

impl ProgressLine {
    pub(crate) fn add(&mut self, field: Field, text: String) {
        self.0.push((field, text));
    }

    /// Adds a bar for the share that is `done`.
    pub(crate) fn add_bar(&mut self, done: f64) {
        self.add(Field::Bar, format!("{} ", bar(done)));
    }

    /// The text with the most important fields that fit. The last one stays even if it does not.
    pub(crate) fn fitted(mut self, columns: usize) -> String {
        loop {
            let whole: String = self.0.iter().map(|(_, text)| text.as_str()).collect();
            let text = whole.trim_start();
            if text.len() <= columns || self.0.len() == 1 {
                return text.to_owned();
            }

            let least_important = self.0.iter().map(|(field, _)| *field).min();
            self.0.retain(|(field, _)| Some(*field) != least_important);
        }
    }

    pub(crate) fn show(self) {
        let mut stderr = std::io::stderr().lock();

        // A closed standard error must not end a run.
        let _ = if stderr.is_terminal() {
            // The width is asked anew for each line, because a window can be resized. It is 80 if the terminal does not
            // tell it, which may be too much, so wrapping is turned off too.
            let (_, columns) = console::Term::stderr().size();
            write!(stderr, "\r\x1b[2K\x1b[?7l{}\x1b[?7h", self.fitted(columns.into()))
        } else {
            writeln!(stderr, "{}", self.fitted(usize::MAX))
        };
        let _ = stderr.flush();
    }
}

fn bar(done: f64) -> String {
    const CELLS: usize = 10;
    let filled = ((done * CELLS as f64).round() as usize).min(CELLS);
    format!("[{:<CELLS$}]", "#".repeat(filled))
}

/// Lets what follows begin on a clean line.
pub(crate) fn clear_line() {
    if std::io::stderr().is_terminal() {
        let _ = write!(std::io::stderr(), "\r\x1b[2K");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_keeps_its_width() {
        assert_eq!([0.0, 0.31, 7.0].map(bar), ["[          ]", "[###       ]", "[##########]"]);
    }
}
