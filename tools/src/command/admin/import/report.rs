//! The counts of an import: its progress on standard error, and its result on standard output.

use std::time::Duration;

use indicatif::{HumanBytes, ProgressBar, ProgressStyle};
use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};
use ringraft_net::limits::KEY_BYTES_MAX;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::found::Entry;
use super::spared::SparedKeys;
use crate::command::shared::bytes::put_bytes;

/// The time between two redraws of the live line.
const REDRAW_EVERY: Duration = Duration::from_millis(100);
/// Without a terminal, the time between two lines.
const LINE_EVERY: Duration = Duration::from_secs(5);
/// The left-out keys that the JSON object names. Standard error names all, and needs no memory for that.
const NAMED_KEYS_MAX: usize = 1_000;

/// What became of the keys, or would in a real run.
#[derive(Debug, Default, Serialize)]
pub(super) struct ImportCounts {
    pub(super) written: u64,
    /// The cluster had them already.
    pub(super) kept: u64,
    pub(super) deleted: u64,
    /// They ended before they could be written.
    pub(super) expired: u64,
    /// Tokens, leases and queues of locks.
    pub(super) lock_keys: u64,
    pub(super) left_out: u64,
    /// An estimate for one replica of the written keys.
    pub(super) memory_bytes: u64,
}

pub(super) struct Report {
    pub(super) counts: ImportCounts,
    /// In a dry run, the written keys that the cluster has already.
    pub(super) keys_to_overwrite: u64,
    /// Whether a write was sent.
    pub(super) may_have_changed: bool,
    pub(super) spared_keys: SparedKeys,
    is_dry_run: bool,
    left_out_keys: Vec<Value>,
    bar: ProgressBar,
    /// The task that prints lines if there is no terminal.
    logger: Option<JoinHandle<()>>,
}

impl Report {
    /// Begins to show progress.
    pub(super) fn start(is_dry_run: bool) -> Self {
        let style = ProgressStyle::with_template("{spinner} {elapsed}: {wide_msg}");
        let style = style.unwrap_or_else(|_| ProgressStyle::default_spinner());
        let bar = ProgressBar::new_spinner().with_style(style).with_message("waiting for the first keys");
        bar.enable_steady_tick(REDRAW_EVERY);
        let logger = bar.is_hidden().then(|| tokio::spawn(log_for_ever(bar.clone())));

        Self {
            counts: ImportCounts::default(),
            keys_to_overwrite: 0,
            may_have_changed: false,
            spared_keys: SparedKeys::default(),
            is_dry_run,
            left_out_keys: Vec::new(),
            bar,
            logger,
        }
    }

    /// A handle for the line of progress.
    pub(super) fn progress(&self) -> ProgressBar {
        self.bar.clone()
    }

    pub(super) fn show_progress(&self) {
        self.bar.set_message(self.summary());
    }

    pub(super) fn end_progress(&self) {
        if let Some(logger) = &self.logger {
            logger.abort();
        }
        self.bar.finish_and_clear();
    }

    /// Prints a line above that of the progress.
    pub(super) fn warn(&self, text: &str) {
        self.bar.suspend(|| eprintln!("ringraft: {text}"));
    }

    /// Names a key that cannot be stored, and saves it from a mirror.
    pub(super) fn leave_out(&mut self, key: &[u8], reason: &str) {
        self.counts.left_out += 1;
        self.spared_keys.insert(key);
        self.warn(&format!("left out \"{}\": {reason}", shown(key)));

        if self.left_out_keys.len() < NAMED_KEYS_MAX {
            let mut named = json!({ "reason": reason });
            put_bytes(&mut named, "key", Some(&key[..key.len().min(KEY_BYTES_MAX)]));
            self.left_out_keys.push(named);
        }
    }

    /// Says in what state an error leaves the cluster.
    pub(super) fn explain_interruption(&self, is_mirror: bool) {
        if !self.may_have_changed {
            eprintln!("ringraft: nothing was changed");
            return;
        }
        let how = if is_mirror { "" } else { " with --keep-existing" };
        eprintln!("ringraft: the import is not complete ({}): repeat it{how}", self.summary());
    }

    pub(super) fn print(&self, as_json: bool) {
        if as_json {
            let mut object = json!(self.counts);
            object["dry_run"] = json!(self.is_dry_run);
            object["left_out_keys"] = json!(self.left_out_keys);
            println!("{object}");
            return;
        }

        println!("{}", self.summary());
        if self.is_dry_run {
            println!("one replica of the written keys needs about {} of memory", HumanBytes(self.counts.memory_bytes));
        }
    }

    fn summary(&self) -> String {
        let ImportCounts { written, kept, deleted, expired, lock_keys, left_out, .. } = self.counts;
        let mut text = format!("{}keys: {written} written", if self.is_dry_run { "dry run, " } else { "" });
        for (count, fate) in [
            (kept, "kept as they were"),
            (deleted, "deleted"),
            (expired, "expired"),
            (lock_keys, "skipped as internals of locks"),
            (left_out, "left out"),
        ] {
            if count > 0 {
                text += &format!(", {count} {fate}");
            }
        }
        text
    }
}

async fn log_for_ever(bar: ProgressBar) {
    loop {
        tokio::time::sleep(LINE_EVERY).await;
        eprintln!("ringraft: {}; after {} s", bar.message(), bar.elapsed().as_secs());
    }
}

/// A key as a terminal may show it.
fn shown(key: &[u8]) -> String {
    match str::from_utf8(key) {
        Ok(text) => excerpt(text, VALUE_CHARS_MAX),
        Err(_) => excerpt(key.escape_ascii(), VALUE_CHARS_MAX),
    }
}

/// The memory of a key in a node, by the rule in `tools/docs/deploy.md`.
pub(super) fn memory_bytes(entry: &Entry) -> u64 {
    let name = entry.key.len();
    let of_name = if name < 96 { 5 * name / 2 + 60 } else { 2 * name + 90 };
    let of_end = if entry.end.is_some() { name + 50 } else { 0 };
    (entry.value.len() + of_name + of_end) as u64
}
