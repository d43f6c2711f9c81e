//! Measures which flush method suits a device.
//!
//! One `O_DSYNC` write wakes a shard once, a write and an fdatasync wake it twice. So fdatasync is chosen only if it is
//! clearly faster.

use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::fs::OFlags;

use super::files::{Backend, padded};
use super::host::{DiskHost, Lane};
use super::log_directory::FlushMethod;
use crate::directory::checks::{DSYNC, OpenError, io_error};
use crate::directory::opening::{OnProgress, OpenProgress};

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
    measure_with(None, directory, block_bytes, rounds, on_progress).await
}

/// Like [`measure`], for a disk with this host.
///
/// # Errors
/// The file system cannot hold a log, or has no space.
pub async fn measure_with(
    host: Option<&'static dyn DiskHost>,
    directory: &Path,
    block_bytes: usize,
    rounds: usize,
    on_progress: OnProgress<'_>,
) -> Result<Measured, OpenError> {
    let backend = Backend::new(host, directory, block_bytes)?;
    let path = directory.join("wal.measure");
    let measured = time_writes(backend, &path, block_bytes, rounds, on_progress).await;
    let removed = fs::remove_file(&path).map_err(io_error("remove", &path)); // free the space even after a failure
    let measured = measured.map_err(io_error("measure", &path))?;
    removed.map(|()| measured)
}

async fn time_writes(
    backend: Backend,
    path: &Path,
    block_bytes: usize,
    rounds: usize,
    on_progress: OnProgress<'_>,
) -> io::Result<Measured> {
    const BLOCKS: usize = 64;
    let plain = backend.create_anew(path).await?;
    plain.write(Lane::Log, &padded(&[], block_bytes * BLOCKS), 0).await?;
    plain.flush(Lane::Log).await?;
    let dsync = backend.open(path, OFlags::WRONLY | DSYNC).await?;
    let block = padded(&vec![0x5A; block_bytes], block_bytes);
    let mut measured = Measured::default();
    for round in 0..rounds {
        let offset = (round % BLOCKS * block_bytes) as u64;
        let start = Instant::now();
        plain.write(Lane::Log, &block, offset).await?;
        plain.flush(Lane::Log).await?;
        measured.fdatasync.push(start.elapsed());
        let start = Instant::now();
        dsync.write(Lane::Log, &block, offset).await?;
        measured.dsync_write.push(start.elapsed());
        on_progress(OpenProgress::Step);
    }
    plain.close().await?;
    dsync.close().await?;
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
