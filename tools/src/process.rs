//! Identifies the process of a node, and checks whether a new process can replace it.
//!
//! Invariants: a process is the node if it holds the lock of the node's data directory, even if the directory was renamed.
//! Only before it holds a lock does its command line identify it. A killed process does not count as running, although
//! it keeps its command line, files and lock until the kernel has torn it down.

use std::fs::{self, File, TryLockError};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use procfs_core::FromRead as _;
use procfs_core::process::{Stat, StatFlags};
use rustix::process::Signal;

use crate::ports;

/// The lock file in a node's data directory.
const LOCK: &str = "LOCK";
/// The pause between two checks while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Whether the process is the node of this data directory, and not another process that reuses its id. A process that
/// has exited has no command line.
pub(crate) fn is_node(pid: u32, data: &Path) -> bool {
    let Ok(line) = fs::read(format!("/proc/{pid}/cmdline")) else { return false };
    let words: Vec<&[u8]> = line.split(|byte| *byte == 0).collect();
    // Until its next start, a node that joined runs in the `join` process.
    let is_any_node = words.get(1).is_some_and(|word| matches!(*word, b"node" | b"join"));
    let data_follows = |pair: &[&[u8]]| pair[0] == b"--data-dir" && pair[1] == data.as_os_str().as_encoded_bytes();
    is_any_node && holds_lock(pid, &data.join(LOCK)).unwrap_or_else(|| words.windows(2).any(data_follows))
}

/// Whether SIGKILL was sent to a process: it stays pending until the process is gone.
pub(crate) fn is_killed(pid: u32) -> bool {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let pending = status.lines().filter_map(|line| line.strip_prefix("ShdPnd:").or(line.strip_prefix("SigPnd:")));
    let is_kill = |set: u64| set >> (Signal::KILL.as_raw() - 1) & 1 == 1;
    pending.filter_map(|set| u64::from_str_radix(set.trim(), 16).ok()).any(is_kill)
}

/// Whether the kernel is tearing a process down. It has no command line then, but holds its locks until its memory is freed.
pub(crate) fn is_exiting(pid: u32) -> bool {
    Stat::from_file(format!("/proc/{pid}/stat")).is_ok_and(|stat| shows_exit(&stat))
}

/// Whether a process is still exiting. A zombie counts only while it has other threads, which may still be freeing its
/// memory.
fn shows_exit(stat: &Stat) -> bool {
    // `Stat::flags` fails on a flag that the library does not know.
    let has_begun = stat.flags & StatFlags::PF_EXITING.bits() != 0;
    has_begun && (stat.state != 'Z' || stat.num_threads > 1)
}

/// Whether a process has this lock file open; `None` if it has no lock file open or its files cannot be listed.
fn holds_lock(pid: u32, lock: &Path) -> Option<bool> {
    let own = fs::metadata(lock).ok().map(|file| (file.dev(), file.ino()));
    let files = fs::read_dir(format!("/proc/{pid}/fd")).ok()?.filter_map(Result::ok).map(|file| file.path());
    let locks = files.filter(|file| fs::read_link(file).is_ok_and(|name| name.ends_with(LOCK)));
    let held: Vec<_> = locks.filter_map(|file| fs::metadata(file).ok()).map(|file| (file.dev(), file.ino())).collect();
    (!held.is_empty()).then(|| own.is_some_and(|own| held.contains(&own)))
}

/// Waits until a node's addresses and data directory are free: the kernel takes a while to tear down a killed process.
pub(crate) fn wait_until_free(addresses: &[&str], data: &Path, timeout: Duration) -> Result<()> {
    let deadline = Instant::now() + timeout;
    loop {
        let taken = addresses.iter().find(|address| ports::is_listened_to(address));
        let is_locked = is_locked(&data.join(LOCK));
        if taken.is_none() && !is_locked {
            return Ok(());
        }
        if Instant::now() >= deadline {
            if let Some(address) = taken {
                anyhow::bail!("another process uses {address}: stop it (`ss -ltnp` names it) and start again");
            }
            ensure!(!is_locked, "another process uses {}: stop it and start again", data.display());
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn is_locked(lock: &Path) -> bool {
    File::open(lock).is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn what_a_node_needs_is_waited_for_and_named() {
        let dir = tempfile::tempdir().unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let wait = |timeout| wait_until_free(&[&address], dir.path(), Duration::from_secs(timeout));
        assert!(wait(0).unwrap_err().to_string().contains(&address));
        thread::scope(|scope| {
            let waiting = scope.spawn(|| wait(600));
            drop(listener);
            waiting.join().unwrap().unwrap();
        });
        let lock = File::create(dir.path().join(LOCK)).unwrap();
        lock.lock().unwrap();
        assert!(wait(0).unwrap_err().to_string().contains(&*dir.path().to_string_lossy()));
        drop(lock);
        wait(0).unwrap();
    }

    #[test]
    fn a_process_that_was_killed_is_known_while_it_is_still_there() {
        let mut child = std::process::Command::new("sleep").arg("600").spawn().unwrap();
        assert!(!is_killed(child.id()));
        child.kill().unwrap();
        // The signal stays visible until the parent reaps the process.
        assert!(is_killed(child.id()));
        child.wait().unwrap();
        assert!(!is_killed(child.id()));
    }

    #[test]
    fn a_process_exits_until_its_last_thread_is_a_zombie() {
        let exits = |state, flags, threads| {
            let line = format!("7 (a) b) {state} 1 7 7 0 -1 {flags} 9 0 0 0 5 5 0 0 20 0 {threads}{}", " 0".repeat(32));
            shows_exit(&Stat::from_read(line.as_bytes()).unwrap())
        };
        assert!(exits("R", 0x40_0004, 1) && exits("Z", 0x40_0004, 2));
        assert!(!exits("Z", 0x40_0004, 1) && !exits("S", 0x40_0000, 9) && !is_exiting(u32::MAX));
        assert!(!is_exiting(std::process::id()));
    }

    #[test]
    fn a_lock_is_known_under_another_name_of_its_directory() {
        let dir = tempfile::tempdir().unwrap();
        let [before, after, other] = ["before", "after", "other"].map(|name| dir.path().join(name));
        let pid = std::process::id();
        for data in [&before, &other] {
            fs::create_dir(data).unwrap();
            fs::write(data.join(LOCK), "").unwrap();
        }
        let held = File::open(before.join(LOCK)).unwrap();
        fs::rename(&before, &after).unwrap();
        assert_eq!(holds_lock(pid, &after.join(LOCK)), Some(true));
        assert_eq!(holds_lock(pid, &other.join(LOCK)), Some(false));
        drop(held);
        assert!(!is_node(pid, &after), "this is a test, no node");
    }
}
