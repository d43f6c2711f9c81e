//! Real-time scheduling of the calling thread.
//!
//! The one `unsafe` block calls the C library, since none of our dependencies has a safe call for this.

use std::io;

/// The lowest real-time priority, which still preempts all normal threads.
const PRIORITY: libc::c_int = 1;

/// Gives the calling thread real-time priority over all normal threads on its core.
///
/// # Errors
/// The system does not permit it.
#[allow(unsafe_code)]
pub(crate) fn enter() -> io::Result<()> {
    // SAFETY: the parameters are integers, of which musl has more than glibc, so zeros are valid. The thread is the
    // calling one, and the call only reads the parameters, which live until it returns.
    let error = unsafe {
        let mut parameters: libc::sched_param = std::mem::zeroed();
        parameters.sched_priority = PRIORITY;
        libc::pthread_setschedparam(libc::pthread_self(), libc::SCHED_FIFO, &raw const parameters)
    };
    if error == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(error)) }
}
