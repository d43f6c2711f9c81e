//! Measures how long the threads of the servers and the generator were ready to run and had no core.
//!
//! Busy cores prove nothing: programs of a lower priority can fill them all, and delay nobody. So this reads what the
//! kernel has counted for each thread, the second number of `/proc/PID/task/TID/schedstat`.
//!
//! Invariant: a thread that has lowered its own priority does not count, because no operation waits for it.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use procfs_core::FromRead as _;
use procfs_core::process::Stat;

use crate::watch::system::ServerProcess;

/// The waits of all threads at the previous look, in nanoseconds, by their directories in `/proc`.
#[derive(Default)]
pub(super) struct CoreWaits(BTreeMap<PathBuf, u64>);

impl CoreWaits {
    /// The nanoseconds that the worst hit thread has waited since the previous call. A sum would grow with the number of
    /// threads, though an operation passes through only a few of them.
    pub(super) fn take_longest_ns(&mut self, servers: &[ServerProcess]) -> u64 {
        let before = std::mem::take(&mut self.0);
        let mut longest_ns = 0;

        // While the generator has no core, the servers get no requests, and sleep instead of waiting.
        for pid in servers.iter().map(|server| server.pid).chain([std::process::id()]) {
            let process = PathBuf::from(format!("/proc/{pid}"));

            // A process or a thread may have ended, which is no error.
            for thread in fs::read_dir(process.join("task")).into_iter().flatten().flatten() {
                let thread = thread.path();
                let Some(total_ns) = waited_ns(&thread) else { continue };

                let growth_ns = before.get(&thread).map_or(0, |before_ns| total_ns.saturating_sub(*before_ns));
                if growth_ns > longest_ns && !yields_to(&thread, &process) {
                    longest_ns = growth_ns;
                }
                self.0.insert(thread, total_ns);
            }
        }
        longest_ns
    }
}

fn waited_ns(thread: &Path) -> Option<u64> {
    fs::read_to_string(thread.join("schedstat")).ok()?.split_ascii_whitespace().nth(1)?.parse().ok()
}

/// Whether a thread has a lower priority than the main thread of its process.
fn yields_to(thread: &Path, process: &Path) -> bool {
    let humility_of = |task: &Path| Stat::from_file(task.join("stat")).ok().map(|stat| humility(&stat));
    humility_of(thread) > humility_of(process)
}

/// Whether a task is of the idle class, and its nice value. A greater pair is a lower priority.
fn humility(stat: &Stat) -> (bool, i64) {
    (stat.policy == Some(libc::SCHED_IDLE as u32), stat.nice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_with_a_lower_priority_yields() {
        let yields = |nice: i32| {
            let ask = move || {
                let own = rustix::process::getpriority_process(None).unwrap();
                rustix::process::setpriority_process(Some(rustix::thread::gettid()), own + nice).unwrap();
                (yields_to(Path::new("/proc/thread-self"), Path::new("/proc/self")), own)
            };
            std::thread::spawn(ask).join().unwrap()
        };

        assert!(!yields(0).0);
        // No priority is lower than a nice value of 19.
        let (has_yielded, own) = yields(1);
        assert_eq!(has_yielded, own < 19);
    }

    #[test]
    fn the_priority_is_read_behind_any_name() {
        let read = |policy| {
            let line = format!("7 (a) b) S{} 5{} {policy} 0", " 0".repeat(15), " 0".repeat(21));
            humility(&Stat::from_read(line.as_bytes()).unwrap())
        };
        assert_eq!([0, 5].map(read), [(false, 5), (true, 5)]);
    }
}
