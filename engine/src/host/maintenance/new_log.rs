//! Writes a new log while its node does not run, for a restore or for another number of shards.
//!
//! Invariant: a log that is reported as written is durable.

use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use ringraft_wal::glommio::{DiskCompletions, FlushMethod, GlommioDisk, Opened};
use ringraft_wal::{Carried, ValidConfig, Wal, WalError};

use crate::config::{Cpus, IoBackend, NodeConfig, ValidNodeConfig};
use crate::host::machine::environment::lack_of_direct_io;
use crate::host::threads::ShardThreads;
use crate::host::waiting::{ThisThread, in_glommio, sleep};

/// Polling interval for disk completions.
const PAUSE: Duration = Duration::from_millis(1);

/// Runs `work` on a thread like a shard's thread, and waits for it.
pub(in crate::host) fn on_executor<T: Send + 'static>(
    config: &ValidNodeConfig,
    work: impl AsyncFnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    let work = Arc::new(Mutex::new(Some(work)));
    let (done, result) = mpsc::channel();
    let backend = match config.io_backend {
        IoBackend::Auto if lack_of_direct_io(config).is_some() => IoBackend::Epoll,
        backend => backend,
    };
    let one_shard = NodeConfig { shards: 1, cpus: Cpus::default(), ..NodeConfig::clone(config) };
    let threads = ShardThreads::start(&one_shard, backend, move |_, _| async move {
        let work = work.lock().ok().and_then(|mut work| work.take());
        _ = done.send(in_glommio(work.expect("there is one thread")()).await);
        Ok(())
    });
    threads.and_then(ShardThreads::join).map_err(|error| error.to_string())?;
    result.try_recv().expect("it has done the work")
}

/// A log that is being written.
pub(in crate::host) struct NewLog {
    wal: Wal,
    disk: GlommioDisk,
}

impl NewLog {
    pub(in crate::host) async fn create(directory: &Path, config: ValidConfig) -> Result<Self, String> {
        let completions = DiskCompletions::of_host(|| {}, &ThisThread);
        let opened =
            ringraft_wal::glommio::open(directory, &config, FlushMethod::Fdatasync, completions, &|_| {}).await;
        let Opened { mut disk, recovered } = opened.map_err(|error| error.to_string())?;
        Ok(Self { wal: Wal::new(config, recovered, &mut disk), disk })
    }

    /// See [`Wal::append_carried`].
    pub(in crate::host) async fn append(&mut self, record: Carried, bytes: &[u8]) -> Result<(), String> {
        while let Err(error) = self.wal.append_carried(record, bytes, &mut self.disk) {
            if !error.is_retryable() || self.wal.stats().disk_full {
                return Err(error.to_string());
            }
            if error == WalError::Full && self.wal.has_filled_all_files() {
                return Err("the new log needs more files than segments_max allows: raise that setting".to_owned());
            }
            self.let_disk_work().await.map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Makes all records durable, and notes where the log ends. `uncommitted` is as in [`Wal::note_reach`].
    pub(in crate::host) async fn finish(mut self, uncommitted: impl Iterator<Item = (u32, u64)>) -> Result<(), String> {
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
        sleep(PAUSE).await;
        while let Some(done) = self.disk.completions().pop() {
            self.wal.complete(done, &mut Vec::new(), &mut self.disk)?;
        }
        Ok(())
    }
}
