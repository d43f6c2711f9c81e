//! A copy of this process that does one job, and the socket between the two.
//!
//! Invariant: the socket closes when either side ends, whatever the cause. But a child that is forked later
//! inherits the parent's end. So an earlier child notices that the parent has ended only after the later child has too.

use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use procfs_core::FromRead as _;
use procfs_core::process::Stat;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::net::{self, AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};
use rustix::process::{self, Pid, Signal, WaitOptions};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::command::shared::signals::SignalSet;

/// The other process has ended.
pub(super) struct Gone;

/// One end of the socket.
pub(super) struct Channel(OwnedFd);

impl Channel {
    /// Sends a message without waiting. The message is lost if the other process has ended, or has been stalled for long.
    pub(super) fn send(&self, message: &impl Serialize) {
        let bytes = serde_json::to_vec(message).expect("only numbers");
        _ = net::send(&self.0, &bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
    }

    pub(super) fn receive<T: DeserializeOwned>(&self, within: Duration) -> Result<Option<T>, Gone> {
        _ = poll(&mut [PollFd::new(&self.0, PollFlags::IN)], Timespec::try_from(within).ok().as_ref());
        let mut bytes = [0; 256];
        match net::recv(&self.0, &mut bytes, RecvFlags::DONTWAIT) {
            Ok((length, _)) => serde_json::from_slice(&bytes[..length]).map(Some).map_err(|_| Gone),
            // A reset does not prove that no message is left: if the other process ended with unread messages, the
            // reset is reported before the messages that it had sent.
            Err(Errno::AGAIN | Errno::CONNRESET) => Ok(None),
            Err(_) => Err(Gone),
        }
    }

    pub(super) fn next<T: DeserializeOwned>(&self) -> Result<T, Gone> {
        loop {
            if let Some(message) = self.receive(Duration::MAX)? {
                return Ok(message);
            }
        }
    }
}

/// The forked process, and the parent's end of the socket to it.
pub(super) struct Child {
    pid: Pid,
    pub(super) channel: Channel,
}

impl Child {
    /// Runs `job` in a copy that blocks all signals. Call it before this process starts a thread.
    #[allow(unsafe_code, reason = "std cannot fork")]
    pub(super) fn fork(name: &str, job: impl FnOnce(&Channel)) -> io::Result<Self> {
        let (own, other) = net::socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, SocketFlags::CLOEXEC, None)?;
        // SAFETY: there is no other thread, so the copy finds no lock taken.
        let pid = unsafe { libc::fork() };
        if pid < 0 {
            return Err(io::Error::last_os_error());
        }
        if let Some(pid) = Pid::from_raw(pid) {
            return Ok(Self { pid, channel: Channel(own) });
        }
        drop(own);
        SignalSet::all_but(&[]).block();
        rename(name);
        job(&Channel(other));
        signal_hook::low_level::exit(0)
    }

    /// Kills and reaps the child, unless it has already been reaped.
    pub(super) fn end(&self) {
        if let Ok(None) = process::waitpid(Some(self.pid), WaitOptions::NOHANG) {
            _ = process::kill_process(self.pid, Signal::KILL);
            _ = process::waitpid(Some(self.pid), WaitOptions::empty());
        }
    }
}

/// Replaces the name and the command line of this process, so that a `pkill` that is meant for its parent spares it.
fn rename(name: &str) -> Option<()> {
    fs::write("/proc/self/comm", name).ok()?;

    // The addresses of the command line in memory.
    let stat = Stat::from_file("/proc/self/stat").ok()?;
    let (start, end) = stat.arg_start.zip(stat.arg_end)?;

    let mut line = name.as_bytes().to_vec();
    line.resize(end.checked_sub(start + 1)? as usize, 0);
    File::options().write(true).open("/proc/self/mem").ok()?.write_all_at(&line, start).ok()
}
