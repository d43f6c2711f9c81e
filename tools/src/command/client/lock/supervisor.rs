//! The process between `ringraft lock` and its command. It ends the work unless it hears in time that the lock is still held.
//!
//! Invariant: it never blocks on its parent, and has left the process group. So it outlasts whatever kills or stops
//! the parent, alone or with its group.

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
    /// The parent got a signal, alone or with its process group.
    Signal {
        signal: i32,
        is_for_group: bool,
        at_us: u64,
    },
    /// The parent has reported all signals that it got before this time.
    ReportedUntil(u64),
}

/// How the work has ended.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Ending {
    Code(u8),
    /// The caller must see this signal, not an exit code.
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
    /// A signal has come that may have cut the command short, before it has waited for its processes.
    is_interrupted: bool,
    /// The latest signal, if it has asked all processes to end.
    sent_to_all: Option<i32>,
    /// The latest signal of which the parent dies if the command does.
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
        // A parent in another group of the same session would change how the kernel treats Ctrl-Z and a hangup.
        _ = setsid();
        Ok(Self {
            arguments,
            job,
            group,
            started_us,
            until_us,
            ended_us: None,
            reported_us: 0,
            is_interrupted: false,
            sent_to_all: None,
            shared_signal: None,
        })
    }

    fn supervise(mut self, parent: &Channel) -> Ending {
        let all = SignalSet::all_but(&[]);
        // Signals from outside that are pending were for the group, which this process has just left.
        while let Some((signal, sender)) = all.take(Duration::ZERO) {
            if self.job.command == Some(sender) {
                self.on_own_signal(signal, sender);
            }
        }
        let mut is_rest_signalled = false;
        loop {
            let is_parent_gone = self.obey(parent, Duration::ZERO).is_err();
            if is_parent_gone || lock_clock_us() >= self.until_us {
                // The work dies with a killed parent. But `sudo` can end its command only if it is asked to.
                if !is_parent_gone || !self.job.signal(0) {
                    self.job.terminate(lock_clock_us().min(self.until_us) + self.arguments.grace_us());
                }
                return if self.job.kill() { Ending::Lost } else { Ending::StillRunning };
            }
            let is_any_left = self.job.reap();
            if let Some(status) = self.job.status
                && self.is_up_to_date(parent)
            {
                if !(is_any_left && (self.is_interrupted || status.signal().is_some())) {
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

    /// A signal for this process is meant for the command, as with `kill $PPID` or `pidof`. But systemd signals each process itself.
    fn on_own_signal(&mut self, signal: i32, sender: i32) {
        let is_of_systemd = || fs::read(format!("/proc/{sender}/comm")).is_ok_and(|name| name == b"systemd\n");
        if signal != SIGCHLD && sender.cast_unsigned() != std::process::id() && !is_of_systemd() {
            self.pass_on(signal, false);
        }
    }

    /// Asks the processes that a failed command has left to end, unless they are ending already.
    fn signal_rest(&self, status: ExitStatus) {
        // A SIGHUP that the command has survived was a reload.
        let sent = self.sent_to_all.filter(|signal| *signal != SIGHUP || status.signal() == Some(SIGHUP));
        let rest = self.job.processes();
        if status.success() && sent.is_none() {
            eprintln!(
                "ringraft: the command has exited after a signal; the lock is held until its processes end: {rest:?}"
            );
            return;
        }
        for pid in rest.into_iter().filter(|pid| sent.is_none_or(|signal| ignores(*pid, signal))) {
            signals::send(pid, SIGTERM);
        }
    }

    /// Whether the parent has reported all signals that came before the command ended. One for the whole group can end the
    /// command before the parent has seen it.
    fn is_up_to_date(&mut self, parent: &Channel) -> bool {
        let ended_us = *self.ended_us.get_or_insert_with(lock_clock_us);
        if self.reported_us < ended_us {
            _ = getppid().map(|parent| signals::send(parent.as_raw_pid(), SIGCHLD));
            _ = self.obey(parent, CHECK_INTERVAL);
        }
        self.reported_us >= ended_us
    }

    /// Carries out the orders that have come. It waits for the first one for so long.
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

    /// Sends a signal to those whom it is meant for, unless they have got it with their group.
    fn pass_on(&mut self, signal: i32, is_for_group: bool) {
        let is_fatal = Inherited::get().is_fatal(signal);
        let asks_to_end = is_fatal && [SIGTERM, SIGINT, SIGHUP].contains(&signal);
        // A shell ends its script only if the program that it waits for dies of Ctrl-C.
        let is_typed = signal == SIGINT && is_for_group;
        let is_for_all = asks_to_end && !is_typed && self.arguments.signals == SignalScope::All;
        let receivers =
            self.job.command.filter(|_| !is_for_all).map_or_else(|| self.job.processes(), |pid| [pid].into());
        for pid in receivers.into_iter().filter(|pid| !is_for_group || signals::group_of(*pid) != self.group) {
            signals::send(pid, signal);
        }
        if is_fatal {
            self.is_interrupted = true;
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
