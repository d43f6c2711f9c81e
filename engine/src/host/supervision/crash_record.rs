//! Counts how often in a row the node has ended without being asked to.
//!
//! A supervisor restarts a crashed node within seconds. So a node that crashes every minute looks healthy nearly all the
//! time, and one that lives for two seconds is seldom scraped. A killed process cannot report its own end either. So each
//! start leaves the file `RUNNING` in the data directory, and only an orderly stop removes it:
//!
//! ```text
//!   the start finds                                      and writes
//!   no file                                              0 crashes
//!   N crashes, written less than half an hour ago        N + 1
//!   an older file, or one that it cannot understand      1
//! ```
//!
//! Invariants: the node runs whatever happens to this file. All calls block, so no shard makes them.

use std::fs::{self, File};
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use tracing::warn;

use crate::data_dir::{disk, layout};
use crate::metrics::crashes::CALM_S;

/// The file has two numbers. More bytes than these are not read.
const BYTES_MAX: u64 = 64;

/// The file of a run. Dropping it leaves the file behind, so an error or a panic counts as a crash.
#[derive(Debug)]
pub(in crate::host) struct CrashRecord {
    path: PathBuf,
    /// The crashes in a row that came before this run.
    pub(in crate::host) crashes: u32,
}

impl CrashRecord {
    /// Records that a run begins. The caller holds the lock of the directory.
    pub(in crate::host) fn begin(data_directory: &Path) -> Self {
        let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        Self::begin_at(data_directory, now_s)
    }

    fn begin_at(data_directory: &Path, now_s: u64) -> Self {
        let path = data_directory.join(layout::RUNNING);

        let mut left_behind = Vec::new();
        let read = File::open(&path).and_then(|file| file.take(BYTES_MAX).read_to_end(&mut left_behind));
        let crashes = if read.is_ok() { crashes_after(&left_behind, now_s) } else { 0 };
        if crashes > 0 {
            warn!(crashes_in_a_row = crashes, "the last run of this node did not end with an orderly stop");
        }

        if let Err(error) = disk::write(&path, format!("{crashes} {now_s}\n").as_bytes()) {
            warn!(%error, file = %path.display(), "cannot write this file, so a crash of this run may not be counted");
        }
        Self { path, crashes }
    }

    /// Records an orderly stop, which ends a series of crashes.
    pub(in crate::host) fn end(self) {
        // No flush: a stop must not wait for the disk. If the power fails right now, one crash too many is counted.
        if let Err(error) = fs::remove_file(&self.path)
            && error.kind() != ErrorKind::NotFound
        {
            warn!(%error, file = %self.path.display(), "cannot remove this file, so this stop counts as a crash");
        }
    }
}

/// The crashes in a row, including that of the run which left this text behind.
fn crashes_after(left_behind: &[u8], now_s: u64) -> u32 {
    // The clock may have been set back, so a start that seems to lie a little ahead is recent too.
    match parse(left_behind) {
        Some((crashes, started_s)) if now_s.abs_diff(started_s) < CALM_S => crashes.saturating_add(1),
        _ => 1,
    }
}

/// The crashes before a run, and its start in seconds since 1970.
fn parse(bytes: &[u8]) -> Option<(u32, u64)> {
    let (crashes, started_s) = str::from_utf8(bytes).ok()?.trim().split_once(' ')?;
    Some((crashes.parse().ok()?, started_s.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn crashes_add_up_until_an_orderly_stop_or_a_calm_run() {
        let directory = tempfile::tempdir().unwrap();
        let start = |now_s| CrashRecord::begin_at(directory.path(), now_s);

        let slow_loop = [0, 1, 2, 3].map(|run| start(9_000 + run * (CALM_S - 1)).crashes);
        assert_eq!(slow_loop, [0, 1, 2, 3]);
        assert_eq!(start(9_000 + 4 * CALM_S).crashes, 1, "the run before was calm");
        assert_eq!(start(8_000 + 4 * CALM_S).crashes, 2, "the clock was set back");

        start(90_000).end();
        for _ in 0..3 {
            let record = start(90_000);
            assert_eq!(record.crashes, 0);
            record.end();
        }
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
    }

    #[test]
    fn the_file_has_its_golden_text() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("RUNNING");
        fs::write(&path, "2 1799000000\n").unwrap();
        assert_eq!(CrashRecord::begin_at(directory.path(), 1_799_000_060).crashes, 3);
        assert_eq!(fs::read_to_string(&path).unwrap(), "3 1799000060\n");
    }

    #[test]
    fn a_file_that_cannot_be_used_counts_nothing() {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join(layout::RUNNING)).unwrap();
        let record = CrashRecord::begin_at(directory.path(), 5);
        assert_eq!(record.crashes, 0);
        record.end();
    }

    proptest! {
        #[test]
        fn any_content_is_at_least_one_crash(bytes: Vec<u8>, now_s: u64) {
            prop_assert!(crashes_after(&bytes, now_s) >= 1);
        }

        #[test]
        fn any_count_grows_by_one(crashes: u32, now_s: u64) {
            let text = format!("{crashes} {now_s}\n");
            prop_assert_eq!(crashes_after(text.as_bytes(), now_s), crashes.saturating_add(1));
        }
    }
}
