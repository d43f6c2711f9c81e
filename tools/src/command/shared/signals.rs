//! The settings that this process has inherited, and the calls for signals that the standard library lacks.

#![allow(unsafe_code, reason = "rustix has no calls for signals that may be used beside the C library")]

use std::mem::zeroed;
use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use libc::{SIG_DFL, SIG_IGN, SIGCHLD, SIGINT, SIGPIPE, SIGTERM};
use rustix::process::{DumpableBehavior, set_dumpable_behavior};
use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};

/// A set of signals.
#[derive(Clone, Copy)]
pub(crate) struct SignalSet(libc::sigset_t);

// SAFETY, for all calls here: zeros are valid values of these C types, and each pointer is to a live value or may be null.
impl SignalSet {
    pub(crate) fn of(signals: impl IntoIterator<Item = i32>) -> Self {
        let mut set = unsafe { zeroed() };
        signals.into_iter().for_each(|signal| _ = unsafe { libc::sigaddset(&mut set, signal) });
        Self(set)
    }

    pub(crate) fn all_but(others: &[i32]) -> Self {
        Self::of((1..=libc::SIGRTMAX()).filter(|signal| !others.contains(signal)))
    }

    /// The signals that have arrived while they were blocked.
    pub(crate) fn pending() -> Self {
        let mut set = Self::of([]);
        unsafe { libc::sigpending(&mut set.0) };
        set
    }

    pub(crate) fn contains(&self, signal: i32) -> bool {
        unsafe { libc::sigismember(&self.0, signal) == 1 }
    }

    /// Blocks exactly the signals of this set, in this thread and in the threads that it starts.
    pub(crate) fn block(&self) {
        self.mask(libc::SIG_SETMASK);
    }

    /// Changes this thread's signal mask with this set, as `how` says, and returns the previous mask.
    fn mask(&self, how: i32) -> Self {
        let mut before = Self::of([]);
        unsafe { libc::pthread_sigmask(how, &self.0, &mut before.0) };
        before
    }

    /// Waits up to `within` for a blocked signal of this set, and removes it. Returns the signal and its sender's
    /// process id.
    pub(crate) fn take(&self, within: Duration) -> Option<(i32, i32)> {
        let mut time: libc::timespec = unsafe { zeroed() };
        (time.tv_sec, time.tv_nsec) = (within.as_secs() as _, within.subsec_nanos().into());
        let mut info = unsafe { zeroed() };
        let signal = unsafe { libc::sigtimedwait(&self.0, &mut info, &time) };
        (signal > 0).then(|| (signal, unsafe { info.si_pid() }))
    }
}

/// The settings that this process has inherited from its parent, and changes for itself. All others reach a child
/// as they are.
pub(crate) struct Inherited {
    ignored: SignalSet,
    blocked: SignalSet,
    has_huge_pages: bool,
    /// Which of standard input, output and error were closed.
    is_closed: [bool; 3],
}

/// The C library calls this before `main`, and so before Rust ignores SIGPIPE and opens `/dev/null` for a closed
/// standard stream. The priority 100 puts it before the constructor of mimalloc, which has 101 and turns huge pages off.
#[used]
#[unsafe(link_section = ".init_array.00100")]
static NOTE_INHERITED: extern "C" fn() = {
    extern "C" fn note() {
        Inherited::get();
    }
    note
};

impl Inherited {
    pub(crate) fn get() -> &'static Self {
        static INHERITED: OnceLock<Inherited> = OnceLock::new();
        // SAFETY: without a new action, the call only fills in the old one.
        let is_ignored = |signal: &i32| unsafe {
            let mut action: libc::sigaction = zeroed();
            libc::sigaction(*signal, null(), &mut action) == 0 && action.sa_sigaction == SIG_IGN
        };
        // SAFETY: the call takes only numbers, and changes nothing.
        let is_closed = |descriptor| unsafe { libc::fcntl(descriptor, libc::F_GETFD) == -1 };
        INHERITED.get_or_init(|| Self {
            ignored: SignalSet::of((1..=libc::SIGRTMAX()).filter(is_ignored)),
            blocked: SignalSet::of([]).mask(libc::SIG_BLOCK),
            has_huge_pages: transparent_huge_pages_are_disabled() == Ok(false),
            is_closed: [0, 1, 2].map(is_closed),
        })
    }

    /// Whether this signal would end a program that inherits these settings and has no handler for it.
    pub(crate) fn is_fatal(&self, signal: i32) -> bool {
        use libc::{SIGCONT, SIGTSTP, SIGURG, SIGWINCH};
        let is_harmless = [SIGCHLD, SIGCONT, SIGTSTP, SIGURG, SIGWINCH].contains(&signal);
        !(is_harmless || self.ignored.contains(signal) || self.blocked.contains(signal))
    }

    /// Restores the inherited settings. Call it only between fork and exec: it allocates nothing and takes no lock.
    pub(crate) fn restore(&self) {
        for signal in [SIGPIPE, SIGCHLD] {
            set_ignored(signal, self.ignored.contains(signal));
        }

        // mimalloc leaves any other setting as it is, such as "off, except where a program asks for them".
        if self.has_huge_pages {
            _ = disable_transparent_huge_pages(false);
        }

        for (descriptor, is_closed) in (0..).zip(self.is_closed) {
            if is_closed {
                // SAFETY: it is the `/dev/null` that Rust has opened, and nothing uses it before the exec.
                unsafe { libc::close(descriptor) };
            }
        }

        self.blocked.block();
    }
}

fn set_ignored(signal: i32, is_ignored: bool) {
    // SAFETY: neither action runs any code.
    unsafe {
        let mut action: libc::sigaction = zeroed();
        action.sa_sigaction = if is_ignored { SIG_IGN } else { SIG_DFL };
        libc::sigaction(signal, &action, null_mut());
    }
}

/// Sends any signal, also a real-time one. Returns `false` if that is not allowed.
pub(crate) fn send(pid: i32, signal: i32) -> bool {
    // SAFETY: the call takes only numbers.
    unsafe { libc::kill(pid, signal) == 0 || *libc::__errno_location() != libc::EPERM }
}

/// The process group of a process, or with 0 of this one. It is 0 if the group is from outside a container.
pub(crate) fn group_of(pid: i32) -> i32 {
    // SAFETY: the call takes only a number.
    unsafe { libc::getpgid(pid) }
}

/// Unblocks and raises a signal, so that it has its usual effect on this process. Then restores the signal mask.
pub(crate) fn suffer(signal: i32) {
    let before = SignalSet::of([signal]).mask(libc::SIG_UNBLOCK);
    _ = signal_hook::low_level::raise(signal);
    before.block();
}

/// Ends this process by a signal, without a core file. Process 1 cannot die that way, and exits with 128 plus the
/// signal.
pub(crate) fn die_of(signal: i32) -> ! {
    _ = set_dumpable_behavior(DumpableBehavior::NotDumpable);
    set_ignored(signal, false);
    suffer(signal);
    signal_hook::low_level::exit(128 + signal)
}

static ARE_UNHANDLED: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(AtomicBool::new(true)));

/// Makes signal handling independent of where the command runs.
///
/// SIGCHLD is reset, because a process that ignores it cannot wait for its children. Process 1 of a container gets
/// handlers for SIGTERM and SIGINT, because it receives no signal without one. These exit with `code`, or else with 128
/// plus the signal.
pub(crate) fn set_defaults(code: Option<i32>) {
    set_ignored(SIGCHLD, false);
    for signal in [SIGTERM, SIGINT] {
        if std::process::id() == 1 && Inherited::get().is_fatal(signal) {
            let code = code.unwrap_or(128 + signal);
            _ = signal_hook::flag::register_conditional_shutdown(signal, code, Arc::clone(&ARE_UNHANDLED));
        }
    }
}

/// Turns off the exit handlers of `set_defaults`. Call it once the command has its own handlers for SIGTERM and SIGINT.
pub(crate) fn are_handled() {
    ARE_UNHANDLED.store(false, Ordering::Relaxed);
}
