//! Runs a step, such as a membership change or a profile recording, while a load is running.
//!
//! Invariant: the step starts only after the measurement has started, and the load ends after the step.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail, ensure};
use ringraft_bench::RunSignals;
use ringraft_bench::clock::{Clock, MonotonicClock};
use ringraft_tools::local_cluster::LocalCluster;
use ringraft_tools::status;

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
pub(super) fn run_under_load<L: Send, S>(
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

/// The context for work that runs during a load.
pub(super) struct LoadContext<'a> {
    pub(super) cluster: &'a mut LocalCluster,
    pub(super) clock: MonotonicClock,
    pub(super) stop: &'a AtomicBool,
    /// Longest wait for anything the cluster has to do.
    pub(super) patience: Duration,
    /// The polling interval.
    pub(super) look: Duration,
}

impl LoadContext<'_> {
    /// Now, by the load's clock.
    pub(super) fn now(&self) -> u64 {
        self.clock.now()
    }

    /// Lets time pass.
    pub(super) fn sleep(&self, duration: Duration) -> Result<()> {
        let end = Instant::now() + duration;
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            ensure!(!self.stop.load(Ordering::Relaxed), "interrupted");
            thread::sleep(left.min(self.look));
        }
        Ok(())
    }

    /// Polls until `look` returns a value.
    pub(super) fn wait<T>(&self, what: &str, mut look: impl FnMut() -> Result<Option<T>>) -> Result<T> {
        let deadline = Instant::now() + self.patience;
        loop {
            if let Some(answer) = look()? {
                return Ok(answer);
            }
            ensure!(!self.stop.load(Ordering::Relaxed), "interrupted");
            if Instant::now() > deadline {
                bail!("waited {:?} in vain for {what}", self.patience);
            }
            thread::sleep(self.look);
        }
    }

    /// Addresses of all nodes but one.
    pub(super) fn addresses_without(&self, id: u64) -> Vec<String> {
        let nodes = self.cluster.file().nodes.iter().filter(|node| node.id != id);
        nodes.flat_map(|node| node.addresses.clone()).collect()
    }

    /// The node that leads the group.
    pub(super) fn leader(&self) -> Result<u64> {
        let addresses = self.cluster.file().addresses();
        self.wait("a leader", || Ok(status::cluster(&addresses).leaders().get(&0).map(|(node, _)| *node)))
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
        let taken = run_under_load(load, Duration::from_millis(1), &never, step).expect("both went well");
        assert_eq!(taken, Some(("figures", true)));
    }

    #[test]
    fn no_step_without_a_load() {
        let never = AtomicBool::new(false);
        let load = |_: RunSignals<'_>| -> Result<()> { bail!("nobody is there") };
        let error =
            run_under_load(load, BEGIN_LOOK, &never, || -> Result<()> { panic!("it was taken") }).expect_err("no load");
        assert_eq!(error.to_string(), "nobody is there");
        let load = |signals: RunSignals<'_>| {
            while !signals.stop.load(Ordering::Relaxed) {
                thread::sleep(BEGIN_LOOK);
            }
            Ok(())
        };
        let stopped =
            run_under_load(load, BEGIN_LOOK, &AtomicBool::new(true), || -> Result<()> { panic!("it was taken") });
        assert!(stopped.is_ok_and(|taken| taken.is_none()));
    }
}
