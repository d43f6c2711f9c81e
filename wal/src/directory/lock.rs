//! The lock that tells a new process when the writes of a dead one have ended.
//!
//! A killed process leaves writes with the kernel, and they may reach the file seconds later. An `flock` belongs to the
//! open file, not to the process: the kernel drops it with the last reference, and a write in flight holds one. So a
//! process that gets the lock of a file knows that no earlier write is in flight to it.
//! Invariant: this WAL writes to a file only through a handle that has locked it, or to a file that this process made.

use std::io;
use std::os::fd::AsFd;

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

/// Locks the file behind a handle for as long as the handle, or a write through it, lives. Returns `false` if another
/// handle holds the lock.
///
/// # Errors
/// The file system does not support locks.
pub(crate) fn try_lock(file: impl AsFd) -> io::Result<bool> {
    match flock(file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(true),
        Err(Errno::WOULDBLOCK | Errno::INTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
