//! Handles ^C, SIGTERM and a closed terminal for long-running commands: they end early, report, and clean up.

use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::command::shared::signals::{self, Inherited};

/// The exit code that a shell reports for a process ended by ^C.
const INTERRUPTED_EXIT_CODE: i32 = 130;
/// Signals within this time count as one, because `timeout` signals the process and then its process group.
const ECHO: Duration = Duration::from_millis(200);

/// The process of [`output`], or 0.
static CHILD: AtomicI32 = AtomicI32::new(0);

/// Returns a flag that the first signal sets, so that the run ends early and cleans up. A second ^C or SIGTERM ends the
/// process.
pub(super) fn stop_flag() -> Result<Arc<AtomicBool>> {
    let stop = Arc::new(AtomicBool::new(false));
    let hang_up = Inherited::get().is_fatal(SIGHUP).then_some(SIGHUP); // not under nohup
    let all = [SIGINT, SIGTERM].into_iter().chain(hang_up);
    let flagged = all.clone().try_for_each(|signal| signal_hook::flag::register(signal, Arc::clone(&stop)).map(drop));
    let mut arrived = flagged.and_then(|()| Signals::new(all)).context("cannot set up a signal handler")?;
    std::thread::spawn(move || {
        let mut first = None;
        for signal in &mut arrived {
            let is_first = first.is_none();
            let is_second = first.get_or_insert_with(Instant::now).elapsed() > ECHO && signal != SIGHUP;
            // Stop the child too. On ^C, that is needed only if it has its own process group, which the terminal does
            // not signal.
            if let child @ 1.. = CHILD.load(Ordering::SeqCst)
                && (is_first || is_second)
                && (signal != SIGINT || signals::group_of(child) == child)
            {
                signals::send(child, SIGTERM);
            }
            if is_second {
                signal_hook::low_level::exit(INTERRUPTED_EXIT_CODE);
            }
        }
    });
    signals::are_handled();
    Ok(stop)
}

/// Runs a child, which is stopped with this process.
pub(super) fn output(command: &mut Command) -> Result<Output> {
    let child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("it cannot be run")?;
    CHILD.store(child.id().cast_signed(), Ordering::SeqCst);
    let output = child.wait_with_output();
    CHILD.store(0, Ordering::SeqCst);
    Ok(output?)
}
