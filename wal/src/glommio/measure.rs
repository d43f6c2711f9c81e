//! Measures which flush method suits a device.
//!
//! One `O_DSYNC` write wakes a shard once, a write and an fdatasync wake it twice. So the second way has to be clearly
//! faster.

use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

use ::glommio::allocate_dma_buffer_global;
use ::glommio::io::OpenOptions;

use super::files::{create_anew, glommio_error};
use super::folder::FlushMethod;
use crate::folder::{self, OpenError, io_error};
use crate::opening::{OnProgress, OpenProgress};

/// What [`measure`] found: one duration per durable write.
#[derive(Clone, Debug, Default)]
pub struct Measured {
    /// Direct write and fdatasync.
    pub fdatasync: Vec<Duration>,
    /// One `O_DSYNC` direct write.
    pub dsync_write: Vec<Duration>,
}

impl Measured {
    /// Prefers `O_DSYNC` writes, unless their median time is more than a quarter longer.
    ///
    /// The bare times are usually close. But an `O_DSYNC` write wakes the shard once, and a write with `fdatasync`
    /// twice. On shared cores that second wake-up costs about a tenth of the puts per second.
    #[must_use]
    pub fn better(&self) -> FlushMethod {
        let median = |durations: &[Duration]| {
            let mut sorted = durations.to_vec();
            sorted.sort_unstable();
            sorted.get(sorted.len() / 2).copied().unwrap_or_default()
        };
        if median(&self.dsync_write) * 4 <= median(&self.fdatasync) * 5 {
            FlushMethod::DsyncWrite
        } else {
            FlushMethod::Fdatasync
        }
    }
}

/// Times durable writes of one block with both methods, alternating, on a scratch file in `directory`. It calls
/// `on_progress` after each round.
///
/// # Errors
/// The file system cannot do direct I/O, or has no space.
pub async fn measure(
    directory: &Path,
    block_bytes: usize,
    rounds: usize,
    on_progress: OnProgress<'_>,
) -> Result<Measured, OpenError> {
    folder::check_direct_io(directory, block_bytes)?;
    let path = directory.join("wal.measure");
    let measured = time_writes(&path, block_bytes, rounds, on_progress).await;
    let removed = fs::remove_file(&path).map_err(io_error("remove", &path)); // free the space even after a failure
    let measured = measured?;
    removed.map(|()| measured)
}

async fn time_writes(
    path: &Path,
    block_bytes: usize,
    rounds: usize,
    on_progress: OnProgress<'_>,
) -> Result<Measured, OpenError> {
    const BLOCKS: usize = 64;
    let failed = || glommio_error("measure", path);
    let plain = create_anew(path).await.map_err(failed())?;
    let mut buffer = allocate_dma_buffer_global(block_bytes * BLOCKS);
    buffer.as_bytes_mut().fill(0);
    plain.write_at(buffer, 0).await.map_err(failed())?;
    plain.fdatasync().await.map_err(failed())?;
    let mut options = OpenOptions::new();
    let dsync = options.write(true).custom_flags(libc::O_DSYNC).dma_open(path).await.map_err(failed())?;
    let mut block = allocate_dma_buffer_global(block_bytes);
    block.as_bytes_mut().fill(0x5A);
    let block = Rc::new(block);
    let mut measured = Measured::default();
    for round in 0..rounds {
        let offset = (round % BLOCKS * block_bytes) as u64;
        let start = Instant::now();
        plain.write_rc_at(Rc::clone(&block), offset).await.map_err(failed())?;
        plain.fdatasync().await.map_err(failed())?;
        measured.fdatasync.push(start.elapsed());
        let start = Instant::now();
        dsync.write_rc_at(Rc::clone(&block), offset).await.map_err(failed())?;
        measured.dsync_write.push(start.elapsed());
        on_progress(OpenProgress::Step);
    }
    plain.close().await.map_err(failed())?;
    dsync.close().await.map_err(failed())?;
    Ok(measured)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_wake_up_must_save_a_quarter() {
        let better = |fdatasync: [u64; 3], dsync_write: [u64; 3]| {
            let [fdatasync, dsync_write] =
                [fdatasync, dsync_write].map(|times| times.map(Duration::from_micros).to_vec());
            Measured { fdatasync, dsync_write }.better()
        };
        assert_eq!(better([100, 100, 900], [120, 125, 125]), FlushMethod::DsyncWrite);
        assert_eq!(better([100, 100, 100], [90, 126, 126]), FlushMethod::Fdatasync);
    }
}
