//! The steps that precede reading a log's files.
//!
//! An earlier process may have died a moment ago. Its last writes may still be in flight, or be in the file but not
//! durable. Recovery cannot detect either case. It would continue the log where a late write then lands, or treat bytes
//! as durable that the next power failure loses.
//! Invariant: a file is read only after its earlier writes have ended and were flushed.
//!
//! The production disk and the simulated one both take these steps, in this order.

pub use crate::disk::OpenStep;
use crate::rules;

/// The steps for a log of `file_count` segment files.
pub fn steps(file_count: u32) -> impl Iterator<Item = OpenStep> {
    rules::locks_before_reading(file_count).chain(rules::flushes_before_reading(file_count))
}

/// A progress report while a directory is being opened. A watchdog treats each as a sign of life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenProgress<'a> {
    /// A file was opened or flushed, a piece of one read or written.
    Step,
    /// A dead process still has writes in flight to this file. The lock is retried every 10 ms.
    Waiting {
        /// The file's name.
        file: &'a str,
        /// Tries so far.
        tries: u64,
    },
}

/// A callback that receives each [`OpenProgress`].
pub type OnProgress<'a> = &'a dyn Fn(OpenProgress<'_>);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::FileNumber;

    #[test]
    fn every_file_is_locked_before_any_is_flushed() {
        let (first, second) = (FileNumber(0), FileNumber(1));
        let expected = [
            OpenStep::Lock(first),
            OpenStep::Lock(second),
            OpenStep::Flush(first),
            OpenStep::Flush(second),
            OpenStep::FlushDirectory,
        ];
        assert!(steps(2).eq(expected));
    }
}
