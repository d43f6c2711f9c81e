//! Lets a test look at the pending disk operations of a [`Log`], and complete or fail them one by one.

use ringraft_wal::batch::BatchHeader;
use ringraft_wal::{Completed, DiskError, DiskOperation, FileNumber, WalConfig, WalError};

use super::{Log, identity};

/// What `Wal::complete` returns.
pub(crate) type CompleteResult = Result<Option<Completed>, WalError>;

pub(crate) fn io_error() -> DiskError {
    DiskError::Io { operation: "flush", file: FileNumber(0).into(), errno: 5, message: String::from("EIO") }
}

/// One error of each kind.
pub(crate) fn disk_errors() -> [DiskError; 4] {
    let short = DiskError::Short { operation: "write", file: FileNumber(0).into(), done: 512, expected: 1_024 };
    [DiskError::NoSpace, DiskError::NoDescriptors, short, io_error()]
}

/// All orders in which `count` pending operations can complete. Each number is a position among those that are left.
pub(crate) fn completion_orders(count: usize) -> Vec<Vec<usize>> {
    if count == 0 {
        return vec![Vec::new()];
    }
    let rests = completion_orders(count - 1);
    (0..count).flat_map(|first| rests.iter().map(move |rest| [&[first], &rest[..]].concat())).collect()
}

impl Log {
    pub(crate) fn with(config: WalConfig) -> Self {
        Self::new(config.validate(identity()).unwrap())
    }

    /// The log after a crash that loses all pending writes.
    pub(crate) fn restarted(&self) -> Self {
        Self::open(self.config.clone(), self.crashed()).unwrap().0
    }

    pub(crate) fn complete(&mut self, position: usize) -> CompleteResult {
        let completion = self.disk.finish(position);
        self.wal.complete(completion, &mut self.durables, &mut self.disk)
    }

    pub(crate) fn fail(&mut self, position: usize, error: DiskError) -> CompleteResult {
        let completion = self.disk.fail(position, error);
        self.wal.complete(completion, &mut self.durables, &mut self.disk)
    }

    /// Poisons the log with a failed write of group 99.
    pub(crate) fn poison(&mut self) {
        let position = self.disk.pending().len();
        self.entry(99, 1, 1, 0);
        self.submit();
        assert!(self.fail(position, io_error()).is_err());
    }

    pub(crate) fn ticks(&mut self, count: u32) {
        (0..count).for_each(|_| self.wal.tick(&mut self.disk));
    }

    /// The file and the header of each pending batch.
    pub(crate) fn pending_batches(&self) -> Vec<(u32, BatchHeader)> {
        let batch = |operation: &DiskOperation| match operation {
            DiskOperation::Write { file, buffer, .. } => {
                Some((file.0, BatchHeader::decode((**buffer).as_ref()).unwrap()))
            }
            _ => None,
        };
        self.disk.pending().iter().filter_map(batch).collect()
    }

    /// The numbers of the segment files that are being created.
    pub(crate) fn pending_files(&self) -> Vec<u32> {
        let file = |operation: &DiskOperation| match operation {
            DiskOperation::CreateSegment { file, .. } => Some(file.0),
            _ => None,
        };
        self.disk.pending().iter().filter_map(file).collect()
    }

    /// Flushes entries of group 1, one block each, until the log is full. Returns the last index.
    pub(crate) fn fill_up(&mut self) -> u64 {
        let mut last = self.wal.entry_range(1).map_or(0, |(_, last)| last);
        loop {
            match self.try_entry(1, 1, last + 1, 100) {
                Ok(_) => last += 1,
                Err(WalError::Full) => return last,
                Err(error) => panic!("{error}"),
            }
            self.flush();
            assert!(last < 10_000, "the log never becomes full");
        }
    }
}
