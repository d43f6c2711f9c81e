//! SIGTERM and SIGINT: the node says at once that it is stopping, and stops after `stop_delay_ms`.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use signal_hook::iterator::Signals;

const SIGNALS: [i32; 2] = [SIGTERM, SIGINT];

/// Lets a signal set `stopping` at once, and `stop` after the delay.
pub(in crate::host) fn stop_after(delay: Duration, stopping: Arc<AtomicBool>, stop: Arc<AtomicBool>) -> io::Result<()> {
    let register = |flag: Arc<AtomicBool>| {
        SIGNALS.into_iter().try_for_each(|signal| flag::register(signal, Arc::clone(&flag)).map(drop))
    };
    if delay.is_zero() {
        register(stop)?;
    } else {
        let mut signals = Signals::new(SIGNALS)?;
        thread::Builder::new().name(String::from("stop-delay")).spawn(move || {
            signals.forever().next();
            tracing::info!(?delay, "the node is no longer ready, and stops after stop_delay_ms");
            thread::sleep(delay);
            stop.store(true, Ordering::Relaxed);
        })?;
    }
    register(stopping)
}
