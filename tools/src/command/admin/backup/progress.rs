//! Says on standard error what a backup is doing or waiting for: a live line on a terminal, else a line now and then.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

/// The time between two redraws of the live line.
const REDRAW_EVERY: Duration = Duration::from_millis(100);
/// Without a terminal, the time until the first line. It is shorter than the default timeout of a request.
const FIRST_LINE_AFTER: Duration = Duration::from_secs(2);
/// Without a terminal, the time between two lines.
const LINE_EVERY: Duration = Duration::from_secs(5);

/// The progress of one backup. Another thread shows it, because the backup blocks while it waits. Dropping it clears the line.
pub(super) struct Progress {
    /// Holds the group as its prefix, the activity as its message, and the bytes written as its position.
    bar: ProgressBar,
    /// The thread that prints lines if there is no terminal. It ends when the sender is dropped.
    logger: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Progress {
    /// Begins to show progress, with this first activity.
    pub(super) fn start(activity: &'static str) -> Self {
        let style = ProgressStyle::with_template("{spinner} {elapsed}, {binary_bytes}: {prefix}{wide_msg}");
        let style = style.unwrap_or_else(|_| ProgressStyle::default_spinner());
        let bar = ProgressBar::new_spinner().with_style(style).with_message(activity);
        if !bar.is_hidden() {
            bar.enable_steady_tick(REDRAW_EVERY);
            return Self { bar, logger: None };
        }
        let (stop, stopped) = mpsc::channel();
        let watched = bar.clone();
        let logger = thread::Builder::new().spawn(move || log_until_stopped(&watched, &stopped));
        Self { bar, logger: logger.ok().map(|logger| (stop, logger)) }
    }

    /// The following activities concern `group`, which is one of `groups`.
    pub(super) fn begin_group(&self, group: u32, groups: u32) {
        self.bar.set_prefix(format!("group {group} ({} of {groups}): ", group + 1));
    }

    /// The following activities concern the whole backup.
    pub(super) fn end_groups(&self) {
        self.bar.set_prefix("");
    }

    /// Says what the backup does or waits for from now on.
    pub(super) fn set_activity(&self, activity: &str) {
        self.bar.set_message(activity.to_owned());
    }

    /// Records how many bytes the backup has so far.
    pub(super) fn set_written(&self, bytes: u64) {
        self.bar.set_position(bytes);
    }

    /// Prints a line that stays, above the live line.
    pub(super) fn print(&self, text: &str) {
        self.bar.suspend(|| eprintln!("ringraft: {text}"));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some((stop, logger)) = self.logger.take() {
            drop(stop);
            _ = logger.join();
        }
        self.bar.finish_and_clear();
    }
}

fn log_until_stopped(bar: &ProgressBar, stopped: &Receiver<()>) {
    let mut pause = FIRST_LINE_AFTER;
    while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
        eprintln!("ringraft: {}", line(bar));
        pause = LINE_EVERY;
    }
}

fn line(bar: &ProgressBar) -> String {
    format!("{}{}; {} MiB after {} s", bar.prefix(), bar.message(), bar.position() >> 20, bar.elapsed().as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_the_group_the_activity_and_the_size() {
        let progress = Progress { bar: ProgressBar::hidden(), logger: None };
        progress.begin_group(2, 6);
        progress.set_activity("waiting for its leader");
        progress.set_written(3 << 20);
        assert!(line(&progress.bar).starts_with("group 2 (3 of 6): waiting for its leader; 3 MiB after "));
        progress.end_groups();
        progress.set_activity("verifying the backup");
        assert!(line(&progress.bar).starts_with("verifying the backup; 3 MiB after "));
    }
}
