//! The fault switches of a disk: a scenario sets them, and every request is checked against them.
//!
//! Invariant: a request passes, waits or fails according to the switches at the time when its turn comes.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The type of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IoKind {
    Read,
    Write,
    Flush,
}

/// The fault that hits a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The request ends with `EIO` and has no effect.
    Error,
    /// The power failed while it was in flight: a write may be torn.
    PowerLoss,
    /// The request reports success, but nothing that it wrote or flushed is durable.
    Lie,
}

/// The switches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// Nothing is answered.
    pub stalled: bool,
    /// Every read, write and flush takes this much longer.
    pub delay: Duration,
    /// Reads end with `EIO`.
    pub fail_reads: bool,
    /// Writes end with `EIO`.
    pub fail_writes: bool,
    /// Flushes fail with `EIO`, and the unflushed data is lost.
    pub fail_flushes: bool,
    /// Flushes report success but do nothing. No system can tolerate such a lying disk.
    pub lie: bool,
    /// New writes are set aside until [`super::FaultyDisk::land`]. Later requests overtake them.
    pub late_writes: bool,
}

#[derive(Debug, Default)]
struct FaultState {
    settings: Settings,
    /// The power is off.
    off: bool,
    /// The number of requests that have met a fault: failed, delayed, stalled or set aside.
    hit: u64,
    /// Whether the writes that were set aside are released and may now run ("land").
    landing: bool,
}

impl FaultState {
    fn fault(&self, kind: IoKind) -> Option<Fault> {
        let fails = match kind {
            IoKind::Read => self.settings.fail_reads,
            IoKind::Write => self.settings.fail_writes,
            IoKind::Flush => self.settings.fail_flushes,
        };
        match (self.off, fails, self.settings.lie && kind != IoKind::Read) {
            (true, _, _) => Some(Fault::PowerLoss),
            (false, true, _) => Some(Fault::Error),
            (false, false, lie) => lie.then_some(Fault::Lie),
        }
    }
}

/// The switches of one disk.
#[derive(Debug, Default)]
pub(super) struct Faults {
    state: Mutex<FaultState>,
    changed: Condvar,
}

impl Faults {
    fn lock(&self) -> MutexGuard<'_, FaultState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the switches.
    pub(super) fn set(&self, settings: Settings) {
        let mut state = self.lock();
        state.settings = settings;
        state.off = false;
        self.changed.notify_all();
    }

    /// Holds every request from now on.
    pub(super) fn hold_all(&self) {
        self.set(Settings { stalled: true, ..Settings::default() });
    }

    /// Whether a request that arrives now is set aside.
    pub(super) fn sets_aside(&self, kind: IoKind) -> bool {
        let mut state = self.lock();
        let aside = kind == IoKind::Write && state.settings.late_writes && !state.off;
        state.hit += u64::from(aside);
        state.landing &= !aside;
        aside
    }

    /// Releases the writes that were set aside.
    pub(super) fn land(&self) {
        self.lock().landing = true;
    }

    /// Whether the writes that were set aside may run now. A power loss also releases them.
    pub(super) fn is_landing(&self) -> bool {
        let state = self.lock();
        state.landing || state.off
    }

    /// Fails every request, including the held ones, as a power loss does.
    pub(super) fn switch_off(&self) {
        let mut state = self.lock();
        state.settings = Settings::default();
        state.off = true;
        self.changed.notify_all();
    }

    /// Requests that met a fault so far.
    pub(super) fn hit(&self) -> u64 {
        self.lock().hit
    }

    /// Waits until a request may proceed, then calls `work` with its fault, if any. The switches cannot change while
    /// `work` runs.
    pub(super) fn pass(&self, kind: IoKind, arrived: Instant, work: impl FnOnce(Result<(), Fault>)) {
        let mut state = self.lock();
        let mut met = false;
        loop {
            let settings = state.settings;
            let wait = (arrived + settings.delay).saturating_duration_since(Instant::now());
            met |= settings.stalled || !settings.delay.is_zero();
            if settings.stalled {
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
            } else if let Some(fault) = state.fault(kind) {
                state.hit += 1;
                return work(Err(fault));
            } else if wait.is_zero() {
                state.hit += u64::from(met);
                return work(Ok(()));
            } else {
                state = self.changed.wait_timeout(state, wait).unwrap_or_else(PoisonError::into_inner).0;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fault(faults: &Faults, kind: IoKind, arrived: Instant) -> Result<(), Fault> {
        let mut met = Ok(());
        faults.pass(kind, arrived, |fault| met = fault);
        met
    }

    #[test]
    fn each_switch_stops_its_kind() {
        let faults = Faults::default();
        let now = Instant::now();
        assert!(fault(&faults, IoKind::Flush, now).is_ok());
        faults.set(Settings { fail_flushes: true, ..Settings::default() });
        assert_eq!(fault(&faults, IoKind::Flush, now), Err(Fault::Error));
        assert!(fault(&faults, IoKind::Write, now).is_ok());
        faults.switch_off();
        assert_eq!(fault(&faults, IoKind::Read, now), Err(Fault::PowerLoss));
        assert_eq!(faults.hit(), 2);
    }

    #[test]
    fn only_new_writes_are_set_aside_and_until_they_may_land() {
        let faults = Faults::default();
        assert!(!faults.sets_aside(IoKind::Write));
        faults.set(Settings { late_writes: true, ..Settings::default() });
        assert!(faults.sets_aside(IoKind::Write) && !faults.sets_aside(IoKind::Read));
        faults.set(Settings::default());
        assert!(!faults.sets_aside(IoKind::Write) && !faults.is_landing(), "those set aside still wait");
        faults.land();
        assert!(faults.is_landing());
    }

    #[test]
    fn a_delay_counts_from_the_arrival_and_a_stall_holds() {
        let faults = Faults::default();
        let delay = Duration::from_millis(30);
        faults.set(Settings { delay, ..Settings::default() });
        let start = Instant::now();
        fault(&faults, IoKind::Write, start).unwrap();
        assert!(start.elapsed() >= delay);
        faults.hold_all();
        std::thread::scope(|scope| {
            let held = scope.spawn(|| fault(&faults, IoKind::Write, Instant::now()));
            std::thread::sleep(Duration::from_millis(50));
            assert!(!held.is_finished());
            faults.switch_off();
            assert_eq!(held.join().unwrap(), Err(Fault::PowerLoss));
        });
    }
}
