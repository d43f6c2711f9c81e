//! Finds out how many samples a recording lacks.
//!
//! The kernel drops records while the buffer of `perf` is full, as when its disk stalls. It later says how many, but
//! not of which kind or thread, and it says nothing if no record follows. So the samples are compared with the CPU time
//! that the kernel has counted for the process: 4 s are worth 3,988 samples, and if there are 1,000, then 2,988 are lost.
//!
//! A sound recording also falls a little short, because the clock of `perf` stands still for a part of each context
//! switch. Invariant: a shortfall counts as a loss only if the kernel gives a cause, or if it is too large for that.

use std::fs;
use std::time::Duration;

use procfs_core::FromRead as _;
use procfs_core::process::Stat;

/// The kernel counts user and system time in steps of 10 ms, so a shortfall of fewer samples may be rounding.
const SHORTFALL_MIN: u64 = 50;
/// Samples per second of a running thread. Not a round number, to avoid lockstep with periodic work.
pub const FREQUENCY: u32 = 997;

/// What a recording lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Losses {
    /// An estimate of the missing samples of running threads.
    pub samples: u64,
    /// The records of all kinds that the kernel says it has dropped.
    pub records: u64,
    /// The kernel allowed fewer than [`FREQUENCY`] samples per second.
    pub is_throttled: bool,
}

impl Losses {
    /// Counts the lost samples of a process that used `cpu_time` and has `sampled` samples, and returns them.
    pub(super) fn add_process(&mut self, cpu_time: Duration, sampled: u64) -> u64 {
        let expected = (cpu_time.as_secs_f64() * f64::from(FREQUENCY)) as u64;
        let shortfall = expected.saturating_sub(sampled);

        // A node that wakes for each request has sound recordings that lack a quarter, so only half is a proof.
        let is_evident = shortfall >= SHORTFALL_MIN && shortfall > expected / 2;
        let lost = if is_evident || self.is_throttled { shortfall } else { shortfall.min(self.records) };
        self.samples += lost;
        lost
    }
}

/// Whether `kernel.perf_event_max_sample_rate` is too low. `perf` then samples at that rate, and does not fail.
pub(super) fn is_throttled() -> bool {
    let rate_max = fs::read_to_string("/proc/sys/kernel/perf_event_max_sample_rate").unwrap_or_default();
    rate_max.trim().parse().is_ok_and(|rate_max: u32| rate_max < FREQUENCY)
}

/// The CPU time of all threads of a process so far.
pub(super) fn cpu_time(pid: u32) -> Option<Duration> {
    let stat = Stat::from_file(format!("/proc/{pid}/stat")).ok()?;
    Some(Duration::from_millis((stat.utime + stat.stime) * 1_000 / rustix::param::clock_ticks_per_second().max(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortfall_is_a_loss_only_with_a_cause_or_beyond_doubt() {
        let silent = Losses::default();
        let dropped = |records| Losses { records, ..silent };
        let throttled = Losses { is_throttled: true, ..silent };
        for (mut losses, cpu_ms, sampled, lost) in [
            (silent, 1_000, 760, 0),
            (silent, 1_000, 1_010, 0),
            (silent, 40, 0, 0),
            (silent, 1_000, 400, 597),
            (dropped(9_000), 1_000, 760, 237),
            (dropped(9_000), 1_000, 1_010, 0),
            (dropped(3), 1_000, 760, 3),
            (dropped(3), 1_000, 400, 597),
            (throttled, 1_000, 750, 247),
        ] {
            let counted = losses.add_process(Duration::from_millis(cpu_ms), sampled);
            assert_eq!((counted, losses.samples), (lost, lost), "{losses:?}, {sampled} samples of {cpu_ms} ms");
        }
    }
}
