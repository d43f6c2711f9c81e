//! Runs a step, such as a membership change or a profile recording, while a load is running.
//!
//! Invariant: the step starts only after the measurement has started, and the load ends after the step.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use ringraft_bench::RunSignals;

/// The interval for polling whether the load has started.
const BEGIN_LOOK: Duration = Duration::from_millis(5);
/// Longer than any step, so that the end of the step ends the load.
pub(super) const LOAD_MAX: Duration = Duration::from_secs(86_400);

/// Ends the load, also when the step panics.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs `step` once the load has been measured for `before`, and then ends the load. The load gets two flags: it sets
/// the first when its measurement starts, and ends when the second is set. Returns `None` if stopped before the step.
pub(super) fn beside<L: Send, S>(
    load: impl FnOnce(RunSignals<'_>) -> Result<L> + Send,
    before: Duration,
    stop: &AtomicBool,
    step: impl FnOnce() -> Result<S>,
) -> Result<Option<(L, S)>> {
    let (begun, done) = (AtomicBool::new(false), AtomicBool::new(false));
    let (loaded, stepped) = thread::scope(|scope| {
        let loading = scope.spawn(|| load(RunSignals { begun: &begun, stop: &done }));
        while !(begun.load(Ordering::Acquire) || loading.is_finished() || stop.load(Ordering::Relaxed)) {
            thread::sleep(BEGIN_LOOK);
        }
        let is_loaded = begun.load(Ordering::Acquire) && !stop.load(Ordering::Relaxed);
        let ends = StopOnDrop(&done);
        if is_loaded {
            thread::sleep(before);
        }
        let stepped = (is_loaded && !stop.load(Ordering::Relaxed)).then(step);
        drop(ends);
        (loading.join().map_err(|_| anyhow!("the load panicked")), stepped)
    });
    match stepped {
        // Report the step's error first: it is the reason why the load ended.
        Some(stepped) => {
            let stepped = stepped?;
            Ok(Some((loaded??, stepped)))
        }
        None if stop.load(Ordering::Relaxed) => Ok(None),
        None => {
            loaded??;
            bail!("the load ended by itself")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_waits_for_a_load_that_is_slow_to_begin() {
        let (measuring, never) = (AtomicBool::new(false), AtomicBool::new(false));
        let load = |signals: RunSignals<'_>| {
            thread::sleep(Duration::from_millis(300));
            measuring.store(true, Ordering::SeqCst);
            signals.begun.store(true, Ordering::Release);
            while !signals.stop.load(Ordering::Relaxed) {
                thread::sleep(BEGIN_LOOK);
            }
            Ok("figures")
        };
        let step = || Ok(measuring.load(Ordering::SeqCst));
        let taken = beside(load, Duration::from_millis(1), &never, step).expect("both went well");
        assert_eq!(taken, Some(("figures", true)));
    }

    #[test]
    fn no_step_without_a_load() {
        let never = AtomicBool::new(false);
        let load = |_: RunSignals<'_>| -> Result<()> { bail!("nobody is there") };
        let error = beside(load, BEGIN_LOOK, &never, || -> Result<()> { panic!("it was taken") }).expect_err("no load");
        assert_eq!(error.to_string(), "nobody is there");
        let load = |signals: RunSignals<'_>| {
            while !signals.stop.load(Ordering::Relaxed) {
                thread::sleep(BEGIN_LOOK);
            }
            Ok(())
        };
        let stopped = beside(load, BEGIN_LOOK, &AtomicBool::new(true), || -> Result<()> { panic!("it was taken") });
        assert!(stopped.is_ok_and(|taken| taken.is_none()));
    }
}
