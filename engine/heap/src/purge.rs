//! Returns freed memory to the system, which mimalloc calls purging.
//!
//! mimalloc would purge all that is due on whichever thread frees the next page, which stalls a shard after a large state
//! was freed. So its own delay is out of reach, and a thread here purges once a second. A page that is reused in that second
//! stays resident as a whole, however little of it is needed. That is fast, but a node near its budget cannot afford it.
//!
//! Its pages for large blocks have up to 4 MiB, one for each size and thread, and keep every free block resident. So such a
//! node also returns each large block as it frees it.
//!
//! `unsafe`: [`release`] calls `madvise` on a block of the allocator.

use std::ffi::c_long;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{self, Thread};
use std::time::Duration;

use mimalloc::sys::{mi_option_arena_purge_immediate_size, mi_option_purge_delay, mi_option_remap_threshold};

/// A delay in milliseconds, or a size in KiB, that is never reached.
const NEVER: c_long = c_long::MAX >> 16;

/// A larger block is worth a system call.
const KEPT_BYTES_MAX: usize = 32 << 10;

static IS_AT_ONCE: AtomicBool = AtomicBool::new(false);
static THREAD: OnceLock<Thread> = OnceLock::new();

/// Starts a thread that returns freed memory to the system, also while the process is idle.
///
/// # Errors
/// The thread could not be started.
pub fn start_purging() -> std::io::Result<()> {
    // By default, the thread that frees a block of 32 MiB purges it at once, or unmaps it if it has grown to that size.
    mimalloc::option_set(mi_option_arena_purge_immediate_size, NEVER);
    mimalloc::option_set(mi_option_remap_threshold, 0);
    let purge = || loop {
        mimalloc::option_set(mi_option_purge_delay, if IS_AT_ONCE.load(Relaxed) { 0 } else { NEVER });
        mimalloc::collect(true);
        thread::park_timeout(Duration::from_secs(1));
    };
    let started = thread::Builder::new().name(String::from("purge")).spawn::<_, ()>(purge)?;
    THREAD.get_or_init(|| started.thread().clone());
    Ok(())
}

/// Says whether that thread should make each page go back as soon as it is free.
pub fn purge_at_once(is_wanted: bool) {
    if IS_AT_ONCE.swap(is_wanted, Relaxed) != is_wanted
        && let Some(thread) = THREAD.get()
    {
        thread.unpark();
    }
}

/// Whether a block of this size must be [`release`]d before it is freed.
#[inline]
pub(crate) fn is_released(bytes: usize) -> bool {
    bytes > KEPT_BYTES_MAX && IS_AT_ONCE.load(Relaxed)
}

/// Returns the whole pages within a block to the system. They read as zeros afterwards.
///
/// # Safety
/// The caller owns the block, and needs none of its content.
#[cold]
#[allow(unsafe_code)]
pub(crate) unsafe fn release(memory: *mut u8, bytes: usize) {
    // SAFETY: the range lies within the block. If the call fails, as for locked memory, the pages only stay resident.
    unsafe {
        let page_bytes = libc::sysconf(libc::_SC_PAGESIZE) as usize;
        let skipped = memory.align_offset(page_bytes).min(bytes);
        libc::madvise(memory.add(skipped).cast(), (bytes - skipped) / page_bytes * page_bytes, libc::MADV_DONTNEED);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(unsafe_code)]
    fn a_release_touches_nothing_beside_its_block() {
        let mut bytes = vec![1_u8; 400_000];
        // SAFETY: the range lies within the vector.
        unsafe { release(bytes.as_mut_ptr().add(100_001), 199_999) };
        assert!(bytes[..100_001].iter().chain(&bytes[300_000..]).all(|byte| *byte == 1));
        assert_eq!(bytes[200_000], 0);
    }

    #[test]
    fn the_delay_ends_on_request_and_comes_back() {
        let becomes = |delay_ms| {
            (0..6_000).any(|_| {
                thread::sleep(Duration::from_millis(10));
                mimalloc::option_get(mi_option_purge_delay) == delay_ms
            })
        };
        start_purging().unwrap();
        for (is_wanted, delay_ms) in [(true, 0), (false, NEVER)] {
            purge_at_once(is_wanted);
            assert!(becomes(delay_ms), "{delay_ms}");
        }
    }
}
