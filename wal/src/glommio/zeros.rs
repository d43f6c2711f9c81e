//! Writes the zeros of a new segment to the production disk, at the pace of [`ZeroingPace`].
//!
//! Invariant: after a successful fill, the file has its full size and is flushed.
//! This module decides nothing: the pace says how many bytes are due.

use std::cell::Cell;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

use ::glommio::allocate_dma_buffer_global;
use ::glommio::timer::sleep;

use super::files::{DmaBuffer, create_anew, disk_error, short};
use super::ring::HostRing;
use crate::disk::{DiskError, FileNumber};
use crate::opening::{OnProgress, OpenProgress};
use crate::zeros::ZeroingPace;

/// Zeros are written in pieces of this size. A flush on the same disk waits for one piece at most.
const PIECE_BYTES: u64 = 256 << 10;
/// The piece size when the log needs the segment soon.
const URGENT_PIECE_BYTES: u64 = 1 << 20;
/// How often to check whether more zeros are due.
const STEP: Duration = Duration::from_millis(10);

/// A requested segment that is to be filled with zeros.
pub(crate) struct Zeroing {
    pace: ZeroingPace,
    began: Instant,
    /// Bytes that the log had written when the segment was requested.
    logged: u64,
    ring: Option<&'static dyn HostRing>,
}

impl Zeroing {
    /// Starts the pacing now. The log has written `logged` bytes since it was opened.
    pub(crate) fn begin(pace: ZeroingPace, logged: u64, ring: Option<&'static dyn HostRing>) -> Self {
        Self { pace, began: Instant::now(), logged, ring }
    }

    fn due(&self, logged: u64) -> u64 {
        self.pace.due(self.began.elapsed().as_micros() as u64, logged - self.logged)
    }

    /// Creates the file and fills it with zeros. `logged` keeps counting meanwhile. Calls `on_progress` after each piece.
    pub(crate) async fn fill(
        &self,
        file: FileNumber,
        path: &Path,
        logged: &Cell<u64>,
        on_progress: OnProgress<'_>,
    ) -> Result<(), DiskError> {
        let failed = |operation| move |error| disk_error(operation, file, error);
        let made = create_anew(path).await.map_err(failed("create"))?;
        let bytes = self.pace.bytes;
        made.pre_allocate(bytes, false).await.map_err(failed("preallocate"))?;
        let mut zeros = Rc::new(zeros_of(PIECE_BYTES.min(bytes)));
        let mut offset = 0;
        while offset < bytes {
            let due = self.due(logged.get());
            if due <= offset {
                match self.ring {
                    Some(ring) => ring.pause(STEP).await,
                    None => sleep(STEP).await,
                }
                continue;
            }
            let piece = if due - offset < URGENT_PIECE_BYTES { PIECE_BYTES } else { URGENT_PIECE_BYTES };
            let length = piece.min(bytes - offset);
            if zeros.len() as u64 != length {
                zeros = Rc::new(zeros_of(length));
            }
            let done = made.write_rc_at(Rc::clone(&zeros), offset).await.map_err(failed("write zeros to"))? as u64;
            if done != length {
                return Err(short("write zeros", file, done, length));
            }
            offset += length;
            on_progress(OpenProgress::Step);
        }
        made.fdatasync().await.map_err(failed("flush"))?;
        made.close().await.map_err(failed("close"))
    }
}

pub(crate) fn zeros_of(bytes: u64) -> DmaBuffer {
    let mut zeros = allocate_dma_buffer_global(bytes as usize);
    zeros.as_bytes_mut().fill(0);
    zeros
}
