//! The thread that takes the signals of `ringraft lock`.
//!
//! A signal for the whole process group, such as Ctrl-C, reaches the command by itself, and must not be passed on too. The
//! kernel does not say which kind a signal is. So a *witness* stays in the group: a process that only reports the signals that it gets.

use std::thread;
use std::time::Duration;

use libc::{SIGCHLD, SIGCONT, SIGTSTP, SIGTTIN, SIGTTOU};
use ringraft_client::internal::lock_clock_us;
use rustix::process::{self, Signal, WaitOptions};

use super::Family;
use super::child::Channel;
use super::supervisor::Order;
use crate::command::shared::signals::{self, Inherited, SignalSet};

/// How long the witness waits for its own copy of a signal. systemd signals the processes one after the other.
const SPREAD: Duration = Duration::from_millis(20);
/// The longest wait for the witness's answer, or for a cancelled run to leave the lock's queue.
const TIMEOUT: Duration = Duration::from_secs(1);

/// How far `ringraft lock` has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LockStage {
    Waiting,
    /// This signal has ended the wait.
    Cancelled(i32),
    Running,
}

/// The signals that the relay thread handles: all but SIGTTIN and SIGTTOU, with which a terminal stops the whole group.
pub(super) fn taken() -> SignalSet {
    SignalSet::all_but(&[SIGTTIN, SIGTTOU])
}

/// Runs the witness. For each signal and sender that the parent names, it answers whether it has received that signal
/// too.
pub(super) fn witness(parent: &Channel) {
    _ = process::set_parent_process_death_signal(Some(Signal::KILL)); // it may be stopped then
    while let Ok((signal, sender)) = parent.next() {
        parent.send(&SignalSet::of([signal]).take(SPREAD).is_some_and(|got| got == (signal, sender)));
    }
}

/// Passes signals on while the command runs. Before the command starts, a signal has its usual effect on this process.
pub(super) fn run(family @ Family { supervisor, stage, .. }: &Family) {
    loop {
        let Some((signal, sender)) = taken().take(Duration::from_secs(3_600)) else { continue };
        match signal {
            SIGCHLD => {
                while std::process::id() == 1 && matches!(process::wait(WaitOptions::NOHANG), Ok(Some(_))) {}
                // The supervisor sends SIGCHLD to ask for all signals that have not been reported to it yet.
                let asked_us = lock_clock_us();
                while let Some((signal, sender)) = SignalSet::all_but(&[SIGCHLD]).take(Duration::ZERO) {
                    handle(signal, sender, family);
                }
                if *stage.borrow() == LockStage::Running {
                    supervisor.channel.send(&Order::ReportedUntil(asked_us));
                }
            }
            signal => handle(signal, sender, family),
        }
    }
}

fn handle(signal: i32, sender: i32, Family { witness, supervisor, stage }: &Family) {
    let at_us = lock_clock_us();
    let is_cancelled = stage.send_if_modified(|stage| {
        let cancels = *stage == LockStage::Waiting && Inherited::get().is_fatal(signal);
        if cancels {
            *stage = LockStage::Cancelled(signal);
        }
        cancels
    });
    if is_cancelled {
        thread::sleep(TIMEOUT);
        signals::die_of(signal);
    }
    while let Ok(Some(_late)) = witness.channel.receive::<bool>(Duration::ZERO) {}
    witness.channel.send(&(signal, sender));
    let is_for_group = matches!(witness.channel.receive(TIMEOUT), Ok(Some(true)));
    if signal == SIGTSTP && SignalSet::pending().contains(SIGCONT) {
        return;
    }
    if *stage.borrow() == LockStage::Running {
        supervisor.channel.send(&Order::Signal { signal, is_for_group, at_us });
    }
    if signal == SIGTSTP {
        signals::suffer(signal);
    }
}
