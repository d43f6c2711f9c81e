//! This crate's `print!`, `println!` and `eprintln!`, which all commands use for their output.
//!
//! Invariants:
//! - If the reader of standard output is gone (`| head -1`), the command ends quietly and cleans up as usual.
//! - Any other write error on standard output, such as a full disk, ends a read-only command. A command that changed
//!   something still exits with the result of its change.
//! - A closed standard error has no effect, and a node never blocks on a slow one
//!   (`ringraft_engine::host::standard_error`).
//!
//! SIGPIPE stays ignored: its default action would end the process at once and leave local nodes behind.

use std::any::Any;
use std::cell::Cell;
use std::io::{self, ErrorKind, StdoutLock, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use ringraft_engine::host::standard_error;
use ringraft_net::excerpt::excerpt;

/// The exit code when the reader of standard output is gone: 128 + 13, as shells report SIGPIPE.
pub const READER_GONE: u8 = 141;
/// The exit code when standard output cannot be written for another reason.
const UNWRITABLE: u8 = 1;

thread_local! {
    /// Whether the current output reports a change; see [`of_a_change`].
    static REPORTS_A_CHANGE: Cell<bool> = const { Cell::new(false) };
}

/// Whether the failure to print a change's result was already reported. It is reported only once.
static IS_REPORTED: AtomicBool = AtomicBool::new(false);

/// The unwinding payload when standard output cannot be written. It holds the exit code.
struct OutputFailed(u8);

/// `std::print`, but a closed pipe ends the command quietly.
#[macro_export]
macro_rules! print {
    ($($text:tt)*) => { $crate::output::to_standard_output(format_args!($($text)*)) };
}

/// `std::println`, but a closed pipe ends the command quietly.
#[macro_export]
macro_rules! println {
    ($($text:tt)*) => { $crate::output::to_standard_output(format_args!("{}\n", format_args!($($text)*))) };
}

/// `std::eprintln`, but a closed pipe is ignored.
#[macro_export]
macro_rules! eprintln {
    ($($text:tt)*) => { $crate::output::to_standard_error(format_args!($($text)*)) };
}

/// Standard output as a [`Write`]. Writes never return an error; see [`checked`].
pub struct StandardOutput(StdoutLock<'static>);

/// Locks standard output.
#[must_use]
pub fn standard() -> StandardOutput {
    StandardOutput(io::stdout().lock())
}

impl Write for StandardOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.0.write(bytes) {
            Err(error) if error.kind() != ErrorKind::Interrupted => {
                checked(Err(error));
                Ok(bytes.len())
            }
            result => result,
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        checked(self.0.flush());
        Ok(())
    }
}

/// Runs a command that changes something and prints the result. If printing fails, that is reported on standard error,
/// and the exit code still reflects the change.
pub fn of_a_change<T>(command: impl FnOnce() -> T) -> T {
    let before = REPORTS_A_CHANGE.replace(true);
    let ended = catch_unwind(AssertUnwindSafe(command));
    REPORTS_A_CHANGE.set(before);
    ended.unwrap_or_else(|end| resume_unwind(end))
}

/// Ends the command if this write to standard output failed: quietly if nobody reads it any more.
///
/// It ends by unwinding, so that temporary clusters stop and terminals are restored; [`ending`] gives the exit code.
pub fn checked(written: io::Result<()>) {
    let Err(error) = written else { return };
    if thread::panicking() {
        // The command is already unwinding; this write comes from cleanup code.
        return;
    }
    if error.kind() == ErrorKind::BrokenPipe {
        resume_unwind(Box::new(OutputFailed(READER_GONE)));
    }
    if REPORTS_A_CHANGE.get() {
        if !IS_REPORTED.swap(true, Ordering::Relaxed) {
            eprintln!(
                "ringraft: cannot write to standard output: {error}; the exit code says whether the change was made"
            );
        }
        return;
    }
    eprintln!("ringraft: cannot write to standard output: {error}");
    resume_unwind(Box::new(OutputFailed(UNWRITABLE)));
}

/// Runs a command, and turns an unwind from [`checked`] into its exit code.
pub fn ending(command: impl FnOnce() -> ExitCode) -> ExitCode {
    catch_unwind(AssertUnwindSafe(command)).unwrap_or_else(|panic: Box<dyn Any + Send>| {
        match panic.downcast::<OutputFailed>() {
            Ok(end) => ExitCode::from(end.0),
            Err(panic) => resume_unwind(panic),
        }
    })
}

/// What `print!` and `println!` of this crate call.
pub fn to_standard_output(text: std::fmt::Arguments<'_>) {
    checked(io::stdout().lock().write_fmt(text));
}

/// The most characters of one line on standard error.
const LINE_CHARS_MAX: usize = 8_000;

/// Truncates each line and makes its control characters harmless to a terminal, because messages quote files and flags.
fn harmless(text: &str) -> String {
    text.split('\n').map(|line| excerpt(line, LINE_CHARS_MAX) + "\n").collect()
}

/// What `eprintln!` of this crate calls.
pub fn to_standard_error(text: std::fmt::Arguments<'_>) {
    let line = harmless(&text.to_string());
    if !standard_error::say(line.as_bytes()) {
        let _ = io::stderr().write_all(line.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_keeps_its_lines_but_no_escape_and_no_endless_line() {
        assert_eq!(harmless("a\n\u{1b}[2Jb"), "a\n\\u{1b}[2Jb\n");
        assert!(harmless(&"x".repeat(1 << 20)).len() < LINE_CHARS_MAX + 100);
    }

    #[test]
    fn only_what_cannot_be_written_ends_a_command() {
        let code = |result: io::Result<()>| {
            format!(
                "{:?}",
                ending(move || {
                    checked(result);
                    ExitCode::from(7)
                })
            )
        };
        let expected = |code: u8| format!("{:?}", ExitCode::from(code));
        assert_eq!(code(Ok(())), expected(7));
        assert_eq!(code(Err(ErrorKind::BrokenPipe.into())), expected(READER_GONE));
        assert_eq!(code(Err(ErrorKind::StorageFull.into())), expected(UNWRITABLE));
    }

    #[test]
    fn a_change_keeps_its_exit_code_when_it_cannot_be_reported() {
        let full = || checked(Err(ErrorKind::StorageFull.into()));
        let code = |code: ExitCode| format!("{code:?}");
        let changed = ending(|| {
            of_a_change(full);
            ExitCode::from(4)
        });
        assert_eq!(code(changed), code(ExitCode::from(4)));
        let read_behind_it = ending(|| {
            of_a_change(full);
            full();
            ExitCode::SUCCESS
        });
        assert_eq!(code(read_behind_it), code(ExitCode::from(UNWRITABLE)));
        let nobody_reads = ending(|| {
            of_a_change(|| checked(Err(ErrorKind::BrokenPipe.into())));
            ExitCode::SUCCESS
        });
        assert_eq!(code(nobody_reads), code(ExitCode::from(READER_GONE)));
    }

    #[test]
    fn a_panic_stays_a_panic() {
        let panic = catch_unwind(|| ending(|| resume_unwind(Box::new("a bug"))));
        assert_eq!(panic.expect_err("it goes on").downcast_ref::<&str>(), Some(&"a bug"));
    }

    #[test]
    fn what_is_put_in_order_may_print() {
        struct Prints;
        impl Drop for Prints {
            fn drop(&mut self) {
                checked(Err(ErrorKind::BrokenPipe.into()));
            }
        }
        let code = ending(|| {
            let _prints = Prints;
            checked(Err(ErrorKind::BrokenPipe.into()));
            ExitCode::SUCCESS
        });
        assert_eq!(format!("{code:?}"), format!("{:?}", ExitCode::from(READER_GONE)));
    }
}
