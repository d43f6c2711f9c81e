//! Returns freed memory to the system, which mimalloc calls purging.
//!
//! mimalloc keeps freed pages for a second, and purges only while some thread allocates. A page that is reused in that second
//! stays resident as a whole, however little of it is needed. That is fast, but a node near its budget cannot afford it.
//!
//! `unsafe`: the crate mimalloc has no functions for this.

use std::ffi::{c_int, c_long};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{self, Thread};
use std::time::Duration;

// SAFETY: these are the declarations of `mimalloc.h`. An option is one word that mimalloc reads anew each time, and only the
// thread below writes it.
#[allow(unsafe_code)]
unsafe extern "C" {
    safe fn mi_collect(force: bool);
    safe fn mi_option_get(option: c_int) -> c_long;
    safe fn mi_option_set(option: c_int, value: c_long);
}

/// `mi_option_purge_delay`, in milliseconds.
const PURGE_DELAY: c_int = 15;

static IS_AT_ONCE: AtomicBool = AtomicBool::new(false);
static THREAD: OnceLock<Thread> = OnceLock::new();

/// Starts a thread that returns freed memory to the system, also while the process is idle.
///
/// # Errors
/// The thread could not be started.
pub fn start_purging() -> std::io::Result<()> {
    let delay_ms = mi_option_get(PURGE_DELAY);
    let purge = move || loop {
        thread::park_timeout(Duration::from_secs(1));
        drop(std::hint::black_box(Box::new(0_u8))); // it does nothing on a thread that has never allocated
        let is_at_once = IS_AT_ONCE.load(Relaxed);
        mi_option_set(PURGE_DELAY, delay_ms); // without a delay, mimalloc would not look for the pages that wait
        mi_collect(is_at_once);
        if is_at_once {
            mi_option_set(PURGE_DELAY, 0);
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_ends_on_request_and_comes_back() {
        let becomes = |delay_ms| {
            (0..6_000).any(|_| {
                thread::sleep(Duration::from_millis(10));
                mi_option_get(PURGE_DELAY) == delay_ms
            })
        };
        assert_eq!(mi_option_get(PURGE_DELAY), 1_000, "no other option of mimalloc has this default");
        start_purging().unwrap();
        for (is_wanted, delay_ms) in [(true, 0), (false, 1_000)] {
            purge_at_once(is_wanted);
            assert!(becomes(delay_ms), "{delay_ms}");
        }
    }
}
