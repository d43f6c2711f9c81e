//! Keeps a shard that goes to sleep from interrupting the other shards.
//!
//! glommio calls `membarrier` before each sleep, so that it cannot miss a wake from another thread. The call takes a lock
//! of the whole machine and interrupts every running thread of the process, so its cost grows with the square of the
//! shards. glommio has no switch for it. So a seccomp filter of the shard's thread lets the call succeed without effect.
//!
//! Invariant: only glommio's own helper thread, which renames and removes files, wakes a shard. Each pass of the reactor
//! collects its results, so one whose wake is missed waits until the next tick at most.
//!
//! The one `unsafe` block installs the filter.

use std::io;
use std::mem::offset_of;

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, c_ulong, seccomp_data, sock_filter, sock_fprog};
use rustix::thread::{SecureComputingMode, secure_computing_mode, set_no_new_privs};

/// Makes `membarrier` return 0 at once, in this thread and those that it starts. Call it after the executor was built.
#[allow(unsafe_code)]
pub(super) fn skip_in_this_thread() -> io::Result<()> {
    let step = |code: u32, k: u32, skip_unless: u8| sock_filter { code: code as u16, jt: 0, jf: skip_unless, k };
    let mut filter = [
        step(BPF_LD | BPF_W | BPF_ABS, offset_of!(seccomp_data, nr) as u32, 0),
        step(BPF_JMP | BPF_JEQ | BPF_K, libc::SYS_membarrier as u32, 1),
        step(BPF_RET | BPF_K, libc::SECCOMP_RET_ERRNO, 0), // with the error number 0
        step(BPF_RET | BPF_K, libc::SECCOMP_RET_ALLOW, 0),
    ];
    let program = sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    set_no_new_privs(true)?;
    // Before Linux 5.16 a filter switches on costly defences against Spectre, and only `seccomp` can decline them. But
    // an earlier filter, such as systemd's, may punish that call, and has made the choice already.
    let is_first = matches!(secure_computing_mode(), Ok(SecureComputingMode::Disabled));
    // SAFETY: `program` and `filter` outlive the calls, which only read them.
    let result = unsafe {
        if is_first {
            let (mode, flags) = (c_ulong::from(libc::SECCOMP_SET_MODE_FILTER), libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW);
            libc::syscall(libc::SYS_seccomp, mode, flags, &raw const program)
        } else {
            libc::prctl(libc::PR_SET_SECCOMP, c_ulong::from(libc::SECCOMP_MODE_FILTER), &raw const program).into()
        }
    };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

#[cfg(test)]
mod tests {
    use rustix::thread::membarrier_query;

    use super::*;

    #[test]
    fn only_the_thread_that_asks_for_it_skips_the_call() {
        let skipping = std::thread::spawn(|| {
            skip_in_this_thread().unwrap();
            skip_in_this_thread().unwrap(); // as under an earlier filter
            membarrier_query()
        });
        assert!(skipping.join().unwrap().is_empty(), "the kernel was not asked for its commands");
        assert!(!membarrier_query().is_empty());
    }
}
