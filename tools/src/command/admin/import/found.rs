//! What a source finds, and the bounded way on which it reaches the writer.

use std::mem::take;
use std::time::Instant;

use anyhow::{Result, anyhow};
use indicatif::ProgressBar;
use ringraft_net::limits::VALUE_BYTES_MAX;
use ringraft_net::redis::collection::Kind;
use tokio::sync::mpsc::{self, Receiver, Sender};

/// A batch is sent when it has so many keys, or so many bytes.
const BATCH_KEYS: usize = 1_024;
const BATCH_BYTES: usize = 1 << 20;
/// The batches by which the source may be ahead of the writer.
const BATCHES_MAX: usize = 4;

/// When a key expires. Neither form moves while the key waits to be written.
#[derive(Clone, Copy, Debug)]
pub(super) enum End {
    /// A server has said how much time is left, so its own wall clock does not matter.
    Counted(Instant),
    /// In milliseconds since 1970, as a backup has it.
    At(u64),
}

/// A key as ringraft stores it: a collection is one value.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
    pub(super) end: Option<End>,
}

/// One key of the source.
#[derive(Debug)]
pub(super) enum Found {
    Entry(Entry),
    /// It cannot be stored.
    LeftOut {
        key: Vec<u8>,
        reason: String,
    },
    /// It is the token, the lease or the queue of a lock, and means nothing outside its cluster.
    OfLock,
}

impl Found {
    /// A string of another system. Redis clients would take it for a collection if it began like one.
    pub(super) fn string(entry: Entry) -> Self {
        if Kind::of(&entry.value).is_none() {
            return Self::Entry(entry);
        }
        Self::left_out(entry.key, "its value begins with \\0ringraft/, as only hashes, lists and sets may")
    }

    pub(super) fn left_out(key: Vec<u8>, reason: impl Into<String>) -> Self {
        Self::LeftOut { key, reason: reason.into() }
    }

    /// A key whose value is too large for any cluster, and was not read to its end.
    pub(super) fn too_large(key: Vec<u8>) -> Self {
        Self::left_out(key, format!("its value has more than {VALUE_BYTES_MAX} bytes: split it"))
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Entry(entry) => entry.key.len() + entry.value.len(),
            Self::LeftOut { key, .. } => key.len(),
            Self::OfLock => 0,
        }
    }
}

/// The end of the channel that the source holds.
pub(super) struct Sink {
    /// The source passes on only keys that begin with this.
    pub(super) prefix: Vec<u8>,
    /// For what the source does before it has keys.
    pub(super) progress: ProgressBar,
    sender: Sender<Vec<Found>>,
    batch: Vec<Found>,
    batch_bytes: usize,
}

impl Sink {
    pub(super) fn new(prefix: &[u8], progress: ProgressBar) -> (Self, Receiver<Vec<Found>>) {
        let (sender, receiver) = mpsc::channel(BATCHES_MAX);
        (Self { prefix: prefix.to_vec(), progress, sender, batch: Vec::new(), batch_bytes: 0 }, receiver)
    }

    /// Passes a key on. It blocks while the writer is behind, and fails if that has given up.
    pub(super) fn push(&mut self, found: Found) -> Result<()> {
        self.batch_bytes += found.bytes();
        self.batch.push(found);
        if self.batch.len() < BATCH_KEYS && self.batch_bytes < BATCH_BYTES { Ok(()) } else { self.flush() }
    }

    pub(super) fn flush(&mut self) -> Result<()> {
        self.batch_bytes = 0;
        self.sender.blocking_send(take(&mut self.batch)).map_err(|_| anyhow!("the import has stopped"))
    }
}
