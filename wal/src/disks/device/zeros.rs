//! Writes the zeros of a new segment to the production disk, at the pace of [`ZeroingPace`].
//!
//! Invariant: after a successful fill, the file has its full size and is flushed.
//! This module decides nothing: the pace says how many bytes are due.

use std::cell::Cell;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use rustix::fs::FallocateFlags;

use super::errors::disk_error;
use super::files::{Backend, padded};
use super::host::Lane;
use crate::directory::opening::{OnProgress, OpenProgress};
use crate::disk::{DiskError, FileNumber};
use crate::space::zeros::ZeroingPace;

/// Zeros are written in pieces of this size. A flush on the same disk waits for one piece at most.
const PIECE_BYTES: u64 = 256 << 10;
/// The piece size when the log needs the segment soon.
const URGENT_PIECE_BYTES: u64 = 1 << 20;
/// How often to check whether more zeros are due.
const STEP: Duration = Duration::from_millis(10);

/// The number of segments that this process is filling. Its logs usually share a disk, so these segments divide the
/// minimum rate of zeroing among them.
static UNDER_WAY: AtomicU32 = AtomicU32::new(0);

/// A requested segment that is to be filled with zeros.
pub(crate) struct Zeroing {
    pace: ZeroingPace,
    /// The time from the request until `counted_at`, with each interval divided by the number of segments then being
    /// filled.
    elapsed: Cell<Duration>,
    counted_at: Cell<Instant>,
    /// Bytes that the log had written when the segment was requested.
    logged: u64,
    backend: Backend,
}

impl Zeroing {
    /// Starts the pacing now. The log has written `logged` bytes since it was opened.
    pub(crate) fn begin(pace: ZeroingPace, logged: u64, backend: Backend) -> Self {
        UNDER_WAY.fetch_add(1, Ordering::Relaxed);
        Self { pace, elapsed: Cell::default(), counted_at: Cell::new(Instant::now()), logged, backend }
    }

    fn due(&self, logged: u64) -> u64 {
        let share = self.counted_at.replace(Instant::now()).elapsed() / UNDER_WAY.load(Ordering::Relaxed);
        self.elapsed.set(self.elapsed.get() + share);
        self.pace.due(self.elapsed.get().as_micros() as u64, logged - self.logged)
    }

    /// Creates the file and fills it with zeros. `logged` keeps counting meanwhile. Calls `on_progress` after each piece.
    /// If it `is_hurried`, it writes only the last piece, which gives the file its size on any file system.
    pub(crate) async fn fill(
        &self,
        file: FileNumber,
        path: &Path,
        logged: &Cell<u64>,
        is_hurried: bool,
        on_progress: OnProgress<'_>,
    ) -> Result<(), DiskError> {
        let failed = |operation| move |error| disk_error(operation, file, error);
        let made = self.backend.create_anew(path).await.map_err(failed("create"))?;
        let bytes = self.pace.bytes;
        made.preallocate(bytes, FallocateFlags::empty()).await.map_err(failed("preallocate"))?;
        let mut zeros = padded(&[], PIECE_BYTES.min(bytes) as usize);
        let mut offset = if is_hurried { bytes - zeros.len() as u64 } else { 0 };
        while offset < bytes {
            let due = if is_hurried { bytes } else { self.due(logged.get()) };
            if due <= offset {
                match self.backend.host {
                    Some(host) => host.pause(STEP).await,
                    None => self.backend.sleep(STEP).await,
                }
                continue;
            }
            let piece = if due - offset < URGENT_PIECE_BYTES { PIECE_BYTES } else { URGENT_PIECE_BYTES };
            let length = piece.min(bytes - offset);
            if zeros.len() as u64 != length {
                zeros = padded(&[], length as usize);
            }
            made.write(Lane::Background, &zeros, offset).await.map_err(failed("write zeros to"))?;
            offset += length;
            on_progress(OpenProgress::Step);
        }
        made.flush(Lane::Background).await.map_err(failed("flush"))?;
        made.close().await.map_err(failed("close"))
    }
}

impl Drop for Zeroing {
    fn drop(&mut self) {
        UNDER_WAY.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_segments_of_one_process_share_the_lowest_rate() {
        let pace = ZeroingPace { bytes: 1 << 40, space: 1 << 40 };
        let segments = [(); 4].map(|()| Zeroing::begin(pace, 0, Backend::default()));
        let began = Instant::now() - Duration::from_secs(1);
        segments.iter().for_each(|segment| segment.counted_at.set(began));
        let due_bytes: u64 = segments.iter().map(|segment| segment.due(0)).sum();
        assert!((1..=pace.due(began.elapsed().as_micros() as u64, 0)).contains(&due_bytes));
    }
}
