//! What the disk needs of a host that does its own sleeping: in an io_uring, or in epoll with threads for its files.

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use ::glommio::io::{DmaBuffer, DmaFile};

pub(super) type Task<T> = Pin<Box<dyn Future<Output = T>>>;

/// The queue that an operation takes, so that a commit never waits behind a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// The writes and flushes of the log. On threads they run one after the other: of two concurrent flushes of cached
    /// pages, Linux reports an error to only one.
    Log,
    /// All other work on files.
    Background,
}

/// The host of a disk.
pub trait DiskHost {
    /// Starts a task. If it `uses_glommio`, the host must let glommio run until it ends.
    fn spawn(&self, task: Task<()>, uses_glommio: bool);

    /// Lets any task sleep.
    fn sleep(&self, time: Duration) -> Task<()>;

    /// Lets a task that uses glommio sleep. Meanwhile the host need not let glommio run for it.
    fn pause(&self, time: Duration) -> Task<()>;

    /// Reports that a read or write is retried, and why.
    fn on_retry(&self, cause: String);

    /// Whether io_uring is available. If so, the disk uses glommio, `write` and `flush`. Otherwise it uses only
    /// `on_thread`.
    fn has_io_uring(&self) -> bool;

    /// Writes to `file`, and returns the number of bytes written. The write must use this very handle: if the process
    /// dies, a write in flight then keeps the handle's lock held. A write that `may_sleep` must not be tried on the
    /// calling thread.
    fn write(&self, file: Rc<DmaFile>, bytes: Rc<DmaBuffer>, offset: u64, may_sleep: bool) -> Task<io::Result<usize>>;

    /// `fdatasync`.
    fn flush(&self, file: Rc<DmaFile>) -> Task<io::Result<usize>>;

    /// Runs a blocking call on another thread, and waits for its end.
    fn on_thread(&self, lane: Lane, call: Box<dyn FnOnce() + Send>) -> Task<()>;
}
