//! The command of `ringraft lock`, with all processes that it starts.
//!
//! They stay in the process group of the shell, so that they can use its terminal. This process adopts those whose parents
//! end, so all of them remain its descendants, and `/proc` tells which they are.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{fs, io};

use rustix::process::{self, Pid, Signal, WaitOptions};

/// A running command.
pub(super) struct Job {
    command: Pid,
    exit_code: Option<u8>,
}

impl Job {
    /// `words` are the program and its arguments. Call it on the main thread: the command is killed when this thread ends.
    #[allow(unsafe_code, reason = "std has no safe way to set the signal for a parent's death")]
    pub(super) fn start(words: &[OsString], variables: [(&str, String); 2]) -> io::Result<Self> {
        process::set_child_subreaper(Some(process::getpid()))?;
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).envs(variables);
        // SAFETY: between fork and exec the closure makes one system call. It allocates nothing and takes no lock.
        unsafe { command.pre_exec(|| Ok(process::set_parent_process_death_signal(Some(Signal::KILL))?)) };
        Ok(Self { command: Pid::from_child(&command.spawn()?), exit_code: None })
    }

    /// Collects the processes that have ended. Returns whether any is left.
    pub(super) fn reap(&mut self) -> bool {
        loop {
            match process::wait(WaitOptions::NOHANG) {
                Ok(Some((pid, status))) if pid == self.command => {
                    let code = status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
                    self.exit_code = code.map(|code| code as u8);
                }
                Ok(Some(_)) => {}
                Ok(None) => return true,
                Err(_) => return false,
            }
        }
    }

    /// The exit code of the command as a shell gives it, once it was collected.
    pub(super) fn exit_code(&self) -> Option<u8> {
        self.exit_code
    }

    /// Sends a signal to all processes.
    pub(super) fn signal(&self, signal: Signal) {
        self.processes().into_iter().filter_map(Pid::from_raw).for_each(|pid| _ = process::kill_process(pid, signal));
    }

    /// Kills all processes, also those that they start meanwhile.
    pub(super) fn kill(&self) {
        let mut killed = BTreeSet::new();
        while !killed.is_superset(&self.processes()) {
            killed.extend(self.processes());
            self.signal(Signal::KILL);
        }
    }

    fn processes(&self) -> BTreeSet<i32> {
        let mut children = BTreeMap::<i32, Vec<i32>>::new();
        for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
            let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
            if let Some(parent) = fs::read(entry.path().join("stat")).ok().and_then(|stat| parent_in(&stat)) {
                children.entry(parent).or_default().push(pid);
            }
        }
        // The command is among them even where `/proc` is hidden.
        let mut found = BTreeSet::from_iter(self.exit_code.is_none().then_some(self.command.as_raw_pid()));
        let mut parents = vec![process::getpid().as_raw_pid()];
        while let Some(parent) = parents.pop() {
            let own = children.remove(&parent).unwrap_or_default();
            found.extend(&own);
            parents.extend(own);
        }
        found
    }
}

/// Whether this process ignores a signal.
pub(super) fn is_ignored(signal: Signal) -> bool {
    let status = fs::read("/proc/self/status").unwrap_or_default();
    let mask = String::from_utf8_lossy(&status)
        .lines()
        .find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_some_and(|mask| mask & (1 << (signal.as_raw() - 1)) != 0)
}

/// The parent in `/proc/PID/stat`: `PID (NAME) STATE PARENT ...`, where the name may have any bytes.
fn parent_in(stat: &[u8]) -> Option<i32> {
    let rest = &stat[stat.iter().rposition(|byte| *byte == b')')? + 1..];
    std::str::from_utf8(rest).ok()?.split_whitespace().nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_parent_is_found_whatever_a_process_is_called(name in prop::collection::vec(any::<u8>(), 0..16)) {
            prop_assert_eq!(parent_in(&[b"7 (", &name[..], b") 1 2) S 42 7 7"].concat()), Some(42));
        }
    }
}
