//! Writes a new log while its node does not run, for a restore or for another number of shards.
//!
//! Invariant: a log that is reported as written is durable.

use std::path::Path;
use std::time::Duration;

use ringraft_wal::glommio::{DiskCompletions, FlushMethod, GlommioDisk, Opened};
use ringraft_wal::internal::Carried;
use ringraft_wal::{ValidConfig, Wal, WalError};

use super::environment;
use crate::config::NodeConfig;

/// Polling interval for disk completions.
const PAUSE: Duration = Duration::from_millis(1);

/// Runs `work` on an executor of its own, and waits for it.
pub(super) fn on_executor<T: Send + 'static>(
    config: &NodeConfig,
    work: impl AsyncFnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    environment::raise_limit(rustix::process::Resource::Memlock);
    let thread = environment::sized_builder("new-log", None, config).spawn(move || async move { work().await });
    let ended = thread.and_then(glommio::ExecutorJoinHandle::join);
    ended.map_err(|error| environment::not_built(0, config, &error).to_string())?
}

/// A log that is being written.
pub(super) struct NewLog {
    wal: Wal<GlommioDisk>,
    disk: GlommioDisk,
}

impl NewLog {
    pub(super) async fn create(directory: &Path, config: ValidConfig) -> Result<Self, String> {
        let completions = DiskCompletions::new(|| {});
        let opened =
            ringraft_wal::glommio::open(directory, &config, FlushMethod::Fdatasync, completions, &|_| {}).await;
        let Opened { mut disk, recovered } = opened.map_err(|error| error.to_string())?;
        Ok(Self { wal: Wal::new(config, recovered, &mut disk), disk })
    }

    /// See [`Wal::append_carried`].
    pub(super) async fn append(&mut self, record: Carried, bytes: &[u8]) -> Result<(), String> {
        while let Err(error) = self.wal.append_carried(record, bytes, &mut self.disk) {
            if !error.is_retryable() || self.wal.stats().disk_full {
                return Err(error.to_string());
            }
            self.let_disk_work().await.map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Makes all records durable, and notes where the log ends. `uncommitted` is as in [`Wal::note_reach`].
    pub(super) async fn finish(mut self, uncommitted: impl Iterator<Item = (u32, u64)>) -> Result<(), String> {
        while self.wal.durable_sequence() < self.wal.accepted_sequence() || self.wal.is_making_segment() {
            self.let_disk_work().await.map_err(|error| error.to_string())?;
        }
        self.wal.note_reach(true, uncommitted, &mut self.disk);
        self.disk.close().await;
        Ok(())
    }

    /// Submits pending writes, waits briefly, and handles the completions.
    async fn let_disk_work(&mut self) -> Result<(), WalError> {
        self.wal.submit(&mut self.disk)?;
        glommio::timer::sleep(PAUSE).await;
        while let Some(done) = self.disk.completions().pop() {
            self.wal.complete(done, &mut Vec::new(), &mut self.disk)?;
        }
        Ok(())
    }
}
