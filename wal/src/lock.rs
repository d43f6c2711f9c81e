//! The lock that tells a new process when the writes of a dead one have ended.
//!
//! A killed process leaves writes with the kernel, and they may reach the file seconds later. An `flock` belongs to the
//! open file, not to the process: the kernel drops it with the last reference, and a write in flight holds one. So a
//! process that gets the lock of a file knows that no earlier write is in flight to it.
//! Invariant: this WAL writes to a file only through a handle that has locked it, or to a file that this process made.
//!
//! The one `unsafe` line is the system call: glommio lends a descriptor by `AsRawFd` only.

use std::io;
use std::os::fd::AsRawFd;

/// Locks the file behind a handle for as long as the handle, or a write through it, lives. Returns `false` if another
/// handle holds the lock.
///
/// # Errors
/// The file system does not support locks.
#[allow(unsafe_code)]
pub(crate) fn try_lock(file: &impl AsRawFd) -> io::Result<bool> {
    // SAFETY: the descriptor is open for as long as `file` is borrowed, and the call touches no memory.
    let result = unsafe { libc::flock(file.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) };
    if result == 0 {
        return Ok(true);
    }
    let error = io::Error::last_os_error();
    if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) { Ok(false) } else { Err(error) }
}
