//! The clock of a node, which measures leases and the staleness of reads. The host reads it before every event.
//!
//! Invariants: it never goes back and is never 0. It is CLOCK_BOOTTIME, so it keeps running while the process is
//! stopped (SIGSTOP) or the machine is suspended. A virtual machine whose clock is paused with it cannot detect the
//! pause, so leases are unsafe on such hosts.

use std::time::{SystemTime, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};

use crate::ports::io::Now;
use crate::rounds::CoreTimes;

/// Microseconds since the machine was started.
pub(in crate::host) fn now_us() -> u64 {
    read_us(ClockId::Boottime) + 1
}

/// The CPU time that all threads of this process have used, in microseconds.
pub(in crate::host) fn cpu_us() -> u64 {
    read_us(ClockId::ProcessCPUTime)
}

/// The CPU time that the calling thread has used, in microseconds. Reading it takes a system call.
pub(in crate::host) fn thread_cpu_us() -> u64 {
    read_us(ClockId::ThreadCPUTime)
}

fn read_us(clock: ClockId) -> u64 {
    let now = clock_gettime(clock);
    let (seconds, nanoseconds) = (now.tv_sec.unsigned_abs(), now.tv_nsec.unsigned_abs());
    seconds * 1_000_000 + nanoseconds / 1_000
}

/// Reads both this clock and the wall clock.
pub(in crate::host) fn now() -> Now {
    let unix_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64);
    Now { clock_us: now_us(), unix_ms }
}

/// Identifies this run of the process by its start time.
pub(in crate::host) fn incarnation() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_nanos() as u64)
}

/// How long this thread has run, and has waited in a run queue. The file's first two fields have that in nanoseconds (Linux,
/// `Documentation/scheduler/sched-stats.rst`). Some kernels lack the file.
pub(in crate::host) fn core_times() -> Option<CoreTimes> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    let mut times_us = text.split(' ').map(|field| Some(field.parse::<u64>().ok()? / 1_000));
    Some(CoreTimes { ran_us: times_us.next()??, waited_us: times_us.next()?? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_goes_on_and_starts_differ() {
        let (before, first) = (now_us(), incarnation());
        std::thread::sleep(std::time::Duration::from_millis(2));
        assert!(before > 0 && now_us() >= before + 2_000);
        assert_ne!(incarnation(), first);
    }
}
