//! One line per second on standard error while a run goes on.
//!
//! On a terminal the line is rewritten in place, else lines follow each other; both are flushed.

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

    fn line(&mut self, view: &ProgressView<'_>) -> String {
        let (last_ns, last_completed) = std::mem::replace(&mut self.last, (view.now_ns, view.completed));
        let seconds = view.now_ns.saturating_sub(last_ns).max(1) as f64 / 1e9;
        let rate = (view.completed - last_completed.min(view.completed)) as f64 / seconds;
        let mut line = format!("{} {rate:>9.0} ops/s", self.label);
        line.push_str(&format!("  outstanding {}", view.outstanding));
        if view.backlog > 0 {
            line.push_str(&format!("  behind {}", view.backlog));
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
            show_line(&self.line(view));
        }
    }
}

pub(crate) fn show_line(line: &str) {
    let mut stderr = std::io::stderr().lock();
    // A closed standard error must not end a run. A line that wrapped could not be rewritten, so wrapping is off.
    let _ = if stderr.is_terminal() {
        write!(stderr, "\r\x1b[2K\x1b[?7l{line}\x1b[?7h")
    } else {
        writeln!(stderr, "{line}")
    };
    let _ = stderr.flush();
}

/// Shows a line of progress. On a terminal it begins with a bar, if the share that is `done` is known.
pub(crate) fn show_line_with_bar(line: &str, done: Option<f64>) {
    if let Some(done) = done
        && std::io::stderr().is_terminal()
    {
        show_line(&format!("{} {line}", bar(done)));
    } else {
        show_line(line);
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
