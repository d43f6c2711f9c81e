//! The audit log: a file of JSON lines in the format of `engine/access/src/audit.rs`.
//!
//! Shards and the gateway queue lines here, and the housekeeping thread writes them.
//! Invariants: queuing never waits for the file. The queue is bounded, and the log reports how many lines were dropped.
//! The file is reopened for each write, so it can be rotated at any time.

use std::collections::VecDeque;
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use ringraft_access::AuditEvent;
use tracing::{error, warn};

use crate::config::ValidNodeConfig;
use crate::host::HostError;

const LINES_MAX: usize = 16_384;

/// The queue of lines for the housekeeping thread.
pub(in crate::host) struct AuditLog {
    file: Option<PathBuf>,
    node: u64,
    waiting: Mutex<AuditQueue>,
}

#[derive(Default)]
struct AuditQueue {
    lines: VecDeque<String>,
    left_out: u64,
    failed: bool,
}

impl AuditLog {
    /// # Errors
    /// The file cannot be written.
    pub(in crate::host) fn new(config: &ValidNodeConfig) -> Result<Self, HostError> {
        if let Some(file) = &config.audit_file {
            append(file, "").map_err(|error| {
                let reason = format!("{}: {error}", file.display());
                HostError::Setup { what: "the audit log (audit_file)", reason }
            })?;
        }
        Ok(Self { file: config.audit_file.clone(), node: config.id, waiting: Mutex::default() })
    }

    fn waiting(&self) -> MutexGuard<'_, AuditQueue> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a line for the event, or counts it as dropped if the queue is full.
    pub(in crate::host) fn note(&self, event: &AuditEvent) {
        if self.file.is_none() {
            return;
        }
        let line = event.line(SystemTime::now(), self.node);
        let mut waiting = self.waiting();
        if waiting.lines.len() < LINES_MAX {
            waiting.lines.push_back(line);
        } else {
            waiting.left_out += 1;
        }
    }

    /// Writes the queued lines at shutdown, and logs how many were lost.
    pub(in crate::host) fn end(&self) {
        self.write();
        let lost = self.waiting().lines.len();
        if lost > 0 {
            error!(lost, "lines of the audit log could not be written and are lost");
        }
    }

    /// Writes the queued lines. Runs on the housekeeping thread.
    pub(in crate::host) fn write(&self) {
        let Some(file) = &self.file else { return };
        let lines = std::mem::take(&mut self.waiting().lines);
        if lines.is_empty() {
            return;
        }
        let text: String = lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect();
        let written = append(file, &text);
        let mut waiting = self.waiting();
        if let Err(error) = written {
            if !std::mem::replace(&mut waiting.failed, true) {
                warn!(%error, file = %file.display(), "cannot write the audit log; trying again");
            }
            let newer = std::mem::replace(&mut waiting.lines, lines);
            waiting.lines.extend(newer);
            waiting.left_out += waiting.lines.len().saturating_sub(LINES_MAX) as u64;
            waiting.lines.truncate(LINES_MAX);
            return;
        }
        waiting.failed = false;
        let left_out = std::mem::take(&mut waiting.left_out);
        if left_out > 0 {
            warn!(left_out, "lines are missing in the audit log: it could not be written fast enough");
        }
    }
}

/// Appends and flushes. A new file is readable only by its owner.
fn append(file: &Path, text: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().append(true).create(true).mode(0o600).open(file)?;
    let length = file.metadata()?.len();
    let written = file.write_all(text.as_bytes()).and_then(|()| file.sync_data());
    if written.is_err() && file.metadata().is_ok_and(|found| found.is_file()) {
        let _ = file.set_len(length); // remove a partial line; the write is retried
    }
    written
}
