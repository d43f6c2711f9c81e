//! Checks that the process has the permissions that an executor needs, before the first executor starts.
//!
//! glommio panics if io_uring or a core is not allowed, sometimes in its own threads. A missing permission is not a
//! bug, and must not look like one.

use std::fs;
use std::thread;
use std::time::Duration;

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

use super::{HostError, executor_builder};
use crate::config::ValidNodeConfig;

/// Name of the thread that probes io_uring. It is allowed to panic.
const TRIAL: &str = "io_uring-trial";
/// The probe uses the smallest rings and buffers, because old kernels count them as locked memory for a while.
const TRIAL_ENTRIES: usize = 128;
const TRIAL_BYTES: usize = 64 << 10;

/// Probes the cores and io_uring.
///
/// # Errors
/// Names the missing permission and the remedy.
pub(super) fn check(config: &ValidNodeConfig) -> Result<(), HostError> {
    let setup = |error: std::io::Error| HostError::Setup { what: "a thread", reason: error.to_string() };
    let cores: Vec<usize> = (0..config.shards).filter_map(|shard| config.cpu(shard)).collect();
    let tried = thread::Builder::new().spawn(move || cores.into_iter().try_for_each(core)).map_err(setup)?;
    tried.join().unwrap_or(Ok(()))?;
    try_io_uring()
}

/// Probes io_uring on a separate thread. A panic there means that io_uring is refused, so panic hooks should not report
/// it.
///
/// # Errors
/// The reason why io_uring cannot be used, with the remedy.
pub fn try_io_uring() -> Result<(), HostError> {
    let tried = thread::Builder::new().name(String::from(TRIAL)).spawn(io_uring);
    let tried = tried.map_err(|error| HostError::Setup { what: "a thread", reason: error.to_string() })?;
    match tried.join() {
        Ok(made) => made.map_err(|reason| HostError::Executor { shard: 0, reason }),
        Err(_) => {
            let setting = fs::read_to_string("/proc/sys/kernel/io_uring_disabled").unwrap_or_default();
            Err(HostError::Refused { cause: refusal(setting.trim()) })
        }
    }
}

/// Explains why io_uring is refused and how to allow it, given the value of `kernel.io_uring_disabled`.
fn refusal(setting: &str) -> String {
    match setting {
        "" | "0" => String::from(
            "allow io_uring_setup, io_uring_enter and io_uring_register in the seccomp profile of its container or service \
             (to see whether that is it: `docker run --security-opt seccomp=unconfined`); Linux must be 5.8 or newer",
        ),
        "1" => String::from(
            "kernel.io_uring_disabled = 1 allows it to the members of kernel.io_uring_group only: run this process in that \
             group, or run `sysctl -w kernel.io_uring_disabled=0`",
        ),
        other => format!("kernel.io_uring_disabled = {other}: run `sysctl -w kernel.io_uring_disabled=0`"),
    }
}

/// Whether this is the probe thread, whose panic is an expected result.
pub(super) fn is_trial() -> bool {
    thread::current().name() == Some(TRIAL)
}

/// Pins this thread to a core.
fn core(core: usize) -> Result<(), HostError> {
    let allowed = sched_getaffinity(None).unwrap_or_default();
    let refused = |reason: String| {
        let allowed: Vec<String> =
            (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).map(|core| core.to_string()).collect();
        HostError::Core { core, reason, allowed: allowed.join(",") }
    };
    if core >= CpuSet::MAX_CPU {
        return Err(refused(format!("cores are numbered up to {}", CpuSet::MAX_CPU - 1)));
    }
    let mut wanted = CpuSet::new();
    wanted.set(core);
    sched_setaffinity(None, &wanted).map_err(|error| refused(error.to_string()))
}

fn io_uring() -> Result<(), String> {
    let builder = executor_builder("trial", None, Duration::ZERO).ring_depth(TRIAL_ENTRIES).io_memory(TRIAL_BYTES);
    builder.make().map(drop).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_who_refuses_and_the_remedy() {
        for (setting, cause) in
            [("", "seccomp"), ("0", "seccomp"), ("1", "io_uring_group"), ("2", "io_uring_disabled = 2")]
        {
            let said = HostError::Refused { cause: refusal(setting) }.to_string();
            assert!(
                said.contains("does not let this process use io_uring") && said.contains(cause),
                "{setting}: {said}"
            );
        }
    }
}
