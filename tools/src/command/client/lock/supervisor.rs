//! The process between `ringraft lock` and its command. It ends the work unless it hears in time that the lock is still held.
//!
//! "The work" is the command with all processes that it starts, and "the parent" is `ringraft lock`.
//!
//! Invariant: the supervisor never blocks on the parent, and has left the parent's process group. So it keeps running
//! when the parent is killed or stopped, alone or with its group.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use libc::{SIGCHLD, SIGHUP, SIGINT, SIGTERM};
use ringraft_client::internal::lock_clock_us;
use rustix::process::{getppid, setsid};
use serde::{Deserialize, Serialize};

use super::child::{Channel, Gone};
use super::job::{CHECK_INTERVAL, Job, ignores};
use super::{RunLocked, SignalScope};
use crate::command::shared::signals::{self, Inherited, SignalSet};
use crate::command::shared::variables::{LOCK_NAME, LOCK_TOKEN};

/// A message from `ringraft lock` to the supervisor.
#[derive(Serialize, Deserialize)]
pub(super) enum Order {
    Start {
        token: u64,
        until_us: u64,
    },
    HeldUntil(u64),
    /// The parent has received a signal. `is_for_group` means that it was sent to the parent's whole process group.
    Signal {
        signal: i32,
        is_for_group: bool,
        at_us: u64,
    },
    /// The parent has reported all signals that it got before this time.
    ReportedUntil(u64),
}

/// How the command and its processes have ended.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Ending {
    Code(u8),
    /// This signal ended the command. `ringraft lock` dies of the same signal, so that its caller sees no exit code.
    Signal(i32),
    /// The lock was lost, and all processes have ended.
    Lost,
    /// Some processes cannot be ended.
    StillRunning,
}

struct Supervisor<'a> {
    arguments: &'a RunLocked,
    job: Job,
    /// The process group of the parent.
    group: i32,
    started_us: u64,
    until_us: u64,
    ended_us: Option<u64>,
    reported_us: u64,
    /// The latest fatal signal, if it asked all processes of the command to end.
    sent_to_all: Option<i32>,
    /// The latest fatal signal, unless it was passed on to all processes. If the command dies of it, so does the
    /// parent.
    shared_signal: Option<i32>,
}

/// Waits for the order to start, runs the command, and reports its end.
pub(super) fn run(arguments: &RunLocked, parent: &Channel) {
    let Ok(Order::Start { token, until_us }) = parent.next() else { return };
    parent.send(&match Supervisor::start(arguments, token, until_us) {
        Ok(supervisor) => supervisor.supervise(parent),
        Err(error) => {
            eprintln!("ringraft: cannot run {:?}: {error}", arguments.command[0]);
            Ending::Code(if error.kind() == ErrorKind::NotFound { 127 } else { 126 })
        }
    });
}

impl<'a> Supervisor<'a> {
    fn start(arguments: &'a RunLocked, token: u64, until_us: u64) -> io::Result<Self> {
        let mut job = Job::new()?;
        let group = signals::group_of(0);
        let started_us = lock_clock_us();
        if started_us < until_us {
            job.start(&arguments.command, [(LOCK_NAME, arguments.name.clone()), (LOCK_TOKEN, token.to_string())])?;
        }
        // Leave the parent's process group by starting a new session. If this process, the command's parent, were in
        // another group of the same session, the kernel would treat Ctrl-Z and a hangup differently.
        _ = setsid();
        Ok(Self {
            arguments,
            job,
            group,
            started_us,
            until_us,
            ended_us: None,
            reported_us: 0,
            sent_to_all: None,
            shared_signal: None,
        })
    }

    fn supervise(mut self, parent: &Channel) -> Ending {
        let all = SignalSet::all_but(&[]);
        // Discard pending signals unless the command sent them. They were meant for the process group that this process
        // has just left.
        while let Some((signal, sender)) = all.take(Duration::ZERO) {
            if self.job.command == Some(sender) {
                self.on_own_signal(signal, sender);
            }
        }
        let mut is_rest_signalled = false;
        loop {
            let is_parent_gone = self.obey(parent, Duration::ZERO).is_err();
            if is_parent_gone || lock_clock_us() >= self.until_us {
                // If the parent was killed, kill the command's processes at once. Send SIGTERM first if the lock has
                // run out, or if this user may not signal all of them: `sudo` can end its command only if it is asked
                // to.
                if !is_parent_gone || !self.job.signal(0) {
                    self.job.terminate(lock_clock_us().min(self.until_us) + self.arguments.grace_us());
                }
                return if self.job.kill() { Ending::Lost } else { Ending::StillRunning };
            }
            let is_any_left = self.job.reap();
            if let Some(status) = self.job.status
                && self.is_up_to_date(parent)
            {
                if !is_any_left {
                    return self.ending(status);
                }
                if !std::mem::replace(&mut is_rest_signalled, true) {
                    self.signal_rest(status);
                }
            }
            if let Some((signal, sender)) = all.take(CHECK_INTERVAL) {
                self.on_own_signal(signal, sender);
            }
        }
    }

    /// Passes a signal that was sent to the supervisor on to the command, for which `kill $PPID` or `pidof` meant it.
    /// Signals from systemd are not passed on, because systemd signals each process itself.
    fn on_own_signal(&mut self, signal: i32, sender: i32) {
        let is_of_systemd = || fs::read(format!("/proc/{sender}/comm")).is_ok_and(|name| name == b"systemd\n");
        if signal != SIGCHLD && sender.cast_unsigned() != std::process::id() && !is_of_systemd() {
            self.pass_on(signal, false);
        }
    }

    /// Sends SIGTERM to the processes that a failed command has left behind, unless they are already ending.
    fn signal_rest(&self, status: ExitStatus) {
        // A SIGHUP that the command has survived was a request to reload, not to end.
        let sent = self.sent_to_all.filter(|signal| *signal != SIGHUP || status.signal() == Some(SIGHUP));
        let rest = self.job.processes();
        if status.success() && sent.is_none() {
            eprintln!("ringraft: the command has exited; the lock is held until its processes end: {rest:?}");
            return;
        }
        for pid in rest.into_iter().filter(|pid| sent.is_none_or(|signal| ignores(*pid, signal))) {
            signals::send(pid, SIGTERM);
        }
    }

    /// Whether the parent has reported all signals that came before the command ended. A signal to the whole process
    /// group can end the command before the parent has seen that signal.
    fn is_up_to_date(&mut self, parent: &Channel) -> bool {
        let ended_us = *self.ended_us.get_or_insert_with(lock_clock_us);
        if self.reported_us < ended_us {
            _ = getppid().map(|parent| signals::send(parent.as_raw_pid(), SIGCHLD));
            _ = self.obey(parent, CHECK_INTERVAL);
        }
        self.reported_us >= ended_us
    }

    /// Carries out the orders that have arrived. Waits up to `within` for the first order.
    fn obey(&mut self, parent: &Channel, mut within: Duration) -> Result<(), Gone> {
        while let Some(order) = parent.receive(std::mem::take(&mut within))? {
            match order {
                Order::Start { until_us, .. } | Order::HeldUntil(until_us) => self.until_us = until_us,
                Order::ReportedUntil(at_us) => self.reported_us = at_us,
                Order::Signal { signal, is_for_group, at_us } => {
                    self.pass_on(signal, is_for_group && at_us > self.started_us);
                }
            }
        }
        Ok(())
    }

    /// Sends a signal to the command, or to all its processes. Skips processes that have already received it as members
    /// of the parent's process group.
    fn pass_on(&mut self, signal: i32, is_for_group: bool) {
        let is_fatal = Inherited::get().is_fatal(signal);
        let asks_to_end = is_fatal && [SIGTERM, SIGINT, SIGHUP].contains(&signal);
        // Ctrl-C is not passed on to all processes: a shell ends its script only if the program that it waits for dies
        // of Ctrl-C.
        let is_typed = signal == SIGINT && is_for_group;
        let is_for_all = asks_to_end && !is_typed && self.arguments.signals == SignalScope::All;
        let receivers =
            self.job.command.filter(|_| !is_for_all).map_or_else(|| self.job.processes(), |pid| [pid].into());
        for pid in receivers.into_iter().filter(|pid| !is_for_group || signals::group_of(*pid) != self.group) {
            signals::send(pid, signal);
        }
        if is_fatal {
            self.sent_to_all = (is_for_all || (asks_to_end && is_for_group)).then_some(signal);
            self.shared_signal = (!is_for_all).then_some(signal);
        }
    }

    fn ending(&self, status: ExitStatus) -> Ending {
        match status.signal() {
            Some(signal) if self.shared_signal == Some(signal) || self.arguments.signals == SignalScope::Command => {
                Ending::Signal(signal)
            }
            Some(signal) => Ending::Code(128 + signal as u8),
            None => Ending::Code(status.code().unwrap_or(1) as u8),
        }
    }
}
