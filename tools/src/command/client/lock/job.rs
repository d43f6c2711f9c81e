//! The command of `ringraft lock`, with all processes that it starts.
//!
//! These processes stay in the process group of the shell, so that they can use its terminal. This process adopts any
//! whose parent ends, so all remain its descendants and can be found in `/proc`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitStatus};
use std::time::Duration;
use std::{fs, io, thread};

use libc::{SIGCONT, SIGKILL, SIGTERM};
use procfs_core::FromRead as _;
use procfs_core::process::Stat;
use ringraft_client::internal::lock_clock_us;
use rustix::process::{self, Signal, WaitOptions};

use crate::command::shared::signals::{self, Inherited};

/// How often the processes and the clock are looked at.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// How long processes may outlive SIGKILL before they are reported, in microseconds.
const KILL_US: u64 = 3_000_000;

/// The processes that descend from this one.
pub(super) struct Job {
    /// The command, while it runs.
    pub(super) command: Option<i32>,
    pub(super) status: Option<ExitStatus>,
    /// The descendants that existed before the command started, as after `exec` in a shell.
    strangers: BTreeSet<i32>,
}

impl Job {
    /// A job without processes.
    pub(super) fn new() -> io::Result<Self> {
        process::set_child_subreaper(Some(process::getpid()))?;
        let mut job = Self { command: None, status: None, strangers: BTreeSet::new() };
        if job.reap() {
            job.strangers = job.processes();
        }
        Ok(job)
    }

    /// Starts the command. `words` are the program and its arguments. Unless the command changes its user, the kernel
    /// kills it when this thread ends.
    #[allow(unsafe_code, reason = "std has no safe way to set the signals of a child")]
    pub(super) fn start(&mut self, words: &[OsString], variables: [(&str, String); 2]) -> io::Result<()> {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).envs(variables);
        let inherited = Inherited::get();
        // SAFETY: between fork and exec the closure only makes system calls. It allocates nothing and takes no lock.
        unsafe {
            command.pre_exec(|| {
                inherited.restore();
                Ok(process::set_parent_process_death_signal(Some(Signal::KILL))?)
            })
        };
        self.command = Some(command.spawn()?.id().cast_signed());
        Ok(())
    }

    /// Collects the processes that have ended. Returns whether any is left.
    pub(super) fn reap(&mut self) -> bool {
        loop {
            match process::wait(WaitOptions::NOHANG) {
                Ok(Some((pid, status))) if self.command == Some(pid.as_raw_pid()) => {
                    self.command = None;
                    self.status = Some(ExitStatus::from_raw(status.as_raw()));
                }
                Ok(Some(_)) => {}
                Ok(None) => return self.strangers.is_empty() || !self.processes().is_empty(),
                Err(_) => return false,
            }
        }
    }

    /// Sends a signal to all processes. Returns `false` if that is not allowed for one of them.
    pub(super) fn signal(&self, signal: i32) -> bool {
        self.processes().into_iter().filter(|pid| !signals::send(*pid, signal)).count() == 0
    }

    /// Asks all processes to end, and waits for them until `until_us`.
    pub(super) fn terminate(&mut self, until_us: u64) {
        self.signal(SIGTERM);
        if lock_clock_us() < until_us {
            self.signal(SIGCONT);
        }
        while self.reap() && lock_clock_us() < until_us {
            thread::sleep(CHECK_INTERVAL);
        }
    }

    /// Kills all processes, including those that start meanwhile. Returns whether all have ended, and prints the ids of
    /// any that have not.
    pub(super) fn kill(&mut self) -> bool {
        let until_us = lock_clock_us() + KILL_US;
        while self.reap() {
            let cause = if self.signal(SIGKILL) { "they have outlived SIGKILL" } else { "this user may not kill them" };
            if lock_clock_us() >= until_us {
                let pids = Vec::from_iter(self.processes());
                eprintln!("ringraft: processes of the command still run without the lock, because {cause}: {pids:?}");
                return false;
            }
            thread::sleep(CHECK_INTERVAL);
        }
        true
    }

    pub(super) fn processes(&self) -> BTreeSet<i32> {
        let own = process::getpid().as_raw_pid();
        // Ignore a `/proc` that belongs to another PID namespace, because it shows other process ids.
        let is_ours = fs::read_link("/proc/self").is_ok_and(|pid| pid.as_os_str() == own.to_string().as_str());
        let mut children = BTreeMap::<i32, Vec<i32>>::new();
        for entry in fs::read_dir("/proc").into_iter().filter(|_| is_ours).flatten().flatten() {
            let pid = entry.file_name().to_str().and_then(|name| name.parse().ok());
            let Some(pid) = pid.filter(|pid| !self.strangers.contains(pid)) else { continue };
            if let Ok(stat) = Stat::from_file(entry.path().join("stat")) {
                children.entry(stat.ppid).or_default().push(pid);
            }
        }
        // Always include the command, even if `/proc` does not show it.
        let mut found = BTreeSet::from_iter(self.command);
        let mut parents = vec![own];
        while let Some(parent) = parents.pop() {
            let own = children.remove(&parent).unwrap_or_default();
            found.extend(&own);
            parents.extend(own);
        }
        found
    }
}

/// Whether a process ignores one of the signals up to 31.
pub(super) fn ignores(pid: i32, signal: i32) -> bool {
    Stat::from_file(format!("/proc/{pid}/stat")).is_ok_and(|stat| stat.sigignore >> (signal - 1) & 1 == 1)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_parent_is_found_whatever_a_process_is_called(name in prop::collection::vec(any::<u8>(), 0..16)) {
            let line = [b"7 (", &name[..], b") 1 2) S 42", " 7".repeat(48).as_bytes()].concat();
            prop_assert_eq!(Stat::from_read(&line[..]).unwrap().ppid, 42);
        }
    }
}
