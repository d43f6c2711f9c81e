//! Follows a load: shows the progress of a pass over all keys, and samples the servers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;

use ringraft_load::driver::{Observer, ProgressView};
use ringraft_load::progress::{Field, ProgressLine, clear_line};

use crate::watch::system::{ResourceSample, Sampler};

/// Shows progress and takes the servers' figures at the edges of the window.
pub(super) struct RunObserver<'a> {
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
    pub(super) fn new(sampler: &'a Sampler, label: String, enabled: bool) -> Self {
        Self { sampler, label, enabled, last: (0, 0), begun: None, edge: None, before: None, after: None }
    }

    fn notify_edge(&self) {
        // The receiver may be gone.
        let _ = self.edge.as_ref().map(|edge| edge.send(()));
    }

    fn line(&mut self, view: &ProgressView) -> ProgressLine {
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

    fn second(&mut self, view: &ProgressView) {
        if self.enabled {
            self.line(view).show();
        }
    }
}
