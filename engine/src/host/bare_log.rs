//! A log without a shard, for benchmarks: it has the thread, the ring and the disk that it would have in a node.

use std::path::Path;

use ringraft_wal::glommio::{DiskCompletions, FlushMethod, GlommioDisk, OpenError, open};
use ringraft_wal::{Durable, ValidConfig, Wal, WalError};

use super::HostError;
use super::threads::ShardThreads;
use super::waiting::{Signal, ThisThread, in_glommio};
use crate::config::{IoBackend, NodeConfig};

/// An open log and its disk.
pub struct BareLog {
    /// The log.
    pub wal: Wal,
    /// Its disk.
    pub disk: GlommioDisk,
    signal: Signal,
}

impl BareLog {
    /// Runs `main` in place of a shard. Only there can a log be opened.
    pub fn host(main: impl AsyncFnOnce() + Clone + Send + 'static) -> Result<(), HostError> {
        let run = |_, _| async {
            main().await;
            Ok(())
        };
        ShardThreads::start(&NodeConfig::default(), IoBackend::IoUring, run)?.join()
    }

    /// Awaits work that uses the files of glommio.
    pub async fn in_glommio<T>(work: impl Future<Output = T>) -> T {
        in_glommio(work).await
    }

    /// Opens the log in `directory`, or creates it.
    pub async fn open(directory: &Path, config: ValidConfig, method: FlushMethod) -> Result<Self, OpenError> {
        let signal = Signal::default();
        let raised = signal.clone();
        let completions = DiskCompletions::of_host(move || raised.raise(), &ThisThread);
        let mut opened = in_glommio(open(directory, &config, method, completions, &|_| {})).await?;
        Ok(Self { wal: Wal::new(config, opened.recovered, &mut opened.disk), disk: opened.disk, signal })
    }

    /// Waits for the disk, and adds what has become durable to `durables`.
    pub async fn complete(&mut self, durables: &mut Vec<Durable>) -> Result<(), WalError> {
        self.signal.wait().await;
        while let Some(completion) = self.disk.completions().pop() {
            self.wal.complete(completion, durables, &mut self.disk)?;
        }
        Ok(())
    }
}
