//! A host's own io_uring, which the log's writes go through instead of glommio's.
//!
//! Data path 6a/9.

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use ::glommio::io::DmaFile;

use super::files::DmaBuffer;

type Task<T> = Pin<Box<dyn Future<Output = T>>>;

/// What a disk needs of a host that sleeps in a ring of its own.
pub trait HostRing {
    /// Starts a task. If it `uses_glommio`, the host must let glommio run until it ends.
    fn spawn(&self, task: Task<()>, uses_glommio: bool);

    /// Lets a task that uses glommio sleep. Meanwhile the host need not let glommio run for it.
    fn pause(&self, time: Duration) -> Task<()>;

    /// Writes through this very handle, whose lock must outlast a write that a dead process leaves behind. Returns the
    /// number of bytes written.
    fn write(&self, file: Rc<DmaFile>, bytes: Rc<DmaBuffer>, offset: u64) -> Task<io::Result<usize>>;

    /// `fdatasync`.
    fn flush(&self, file: Rc<DmaFile>) -> Task<io::Result<usize>>;
}
