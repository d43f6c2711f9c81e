//! Everything that a shard waits for: sockets, writes and time, in one io_uring that it sleeps in.
//!
//! ```text
//!   one task of glommio:  ┌─> run the shard's tasks until none can go on, or 1 ms             mod.rs
//!                         │   submit what they began, and sleep until the next deadline       ring.rs, one system call
//!                         └── wake the tasks whose operation has ended or whose time has come  timers.rs
//! ```
//! glommio keeps the files: it opens and reads them, and its helper thread renames and removes them. While such work is
//! under way ([`in_glommio`]), glommio does the sleeping, and watches this ring too.
//!
//! Without io_uring the same loop runs on a plain thread, and sleeps in `epoll.rs`.
//!
//! Why the shard avoids glommio-ng 0.12 otherwise:
//! - It has three rings, and needs about ten system calls for each sleep.
//! - One of them is `membarrier`, which interrupts all other threads of the process.
//! - Each poll of one of its timers registers it once more. The 257th registration moves all timers to a wheel for good,
//!   which stalls an old executor and then makes it spin.
//! - It can go to sleep although a task could run, if its preemption timer or another thread has just signalled it. So
//!   `executor_builder` makes that timer too long to matter, and each sleep in glommio has a backup timer that ends it
//!   at most [`OVERSLEEP_MAX`] late.
//!
//! Invariants: tasks are not preempted, so long work goes in slices that end in a [`sleep`]. No other thread wakes a task:
//! the threads for files write to an eventfd that the shard polls, and signals set a flag that its tick reads.

mod epoll;
mod file_threads;
mod ring;
mod signal;
mod socket_set;
mod timers;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::mem::ManuallyDrop;
use std::os::fd::RawFd;
use std::rc::Rc;
use std::time::{Duration, Instant};

use async_task::Runnable;
use futures_lite::future::{BoxedLocal, or};
use glommio::io::{DmaBuffer, DmaFile, PollableFd};
use ringraft_net::connection::Direction;
use ringraft_wal::glommio::{DiskHost, Lane};

pub(super) use self::ring::{LOCKED_BYTES, check_allowed};
pub(super) use self::signal::Signal;
pub(super) use self::socket_set::{Member, SocketSet};
pub(super) use self::timers::sleep;

/// The longest delay that results if glommio goes to sleep although a task could run.
const OVERSLEEP_MAX: Duration = Duration::from_millis(20);

/// Tasks that keep waking each other run for this long. Then sockets, the disk and the timers are looked at.
const QUANTUM: Duration = Duration::from_millis(1);

thread_local! {
    /// The tasks that can go on. They are never dropped: they may own files of glommio, which ends before the thread.
    static RUNNABLE: RefCell<ManuallyDrop<VecDeque<Runnable>>> = RefCell::default();
    /// The calls of [`in_glommio`] that have not ended.
    static GLOMMIO_USERS: Cell<usize> = const { Cell::new(0) };
    /// Whether the thread sleeps in glommio, and no task has been woken since that sleep began.
    static IS_PARKED: Cell<bool> = const { Cell::new(false) };
    /// Whether glommio must run once more, because a call of `in_glommio` has ended since it last ran. The call may
    /// have dropped a file, which glommio has yet to close.
    static OWES_PASS: Cell<bool> = const { Cell::new(false) };
    /// Why the disk last had to try a read or write again.
    static RETRIED: Cell<Option<String>> = const { Cell::new(None) };
}

/// Makes the ring of this thread, which runs an executor of glommio.
pub(super) fn prepare_ring() -> io::Result<()> {
    ring::open()
}

/// Lets this thread wait without io_uring.
pub(super) fn prepare_epoll() -> io::Result<()> {
    epoll::open()
}

/// Takes the cause of the disk's latest retry of a read or write; `None` if there was no retry since the last call.
pub(super) fn take_retry() -> Option<String> {
    RETRIED.take()
}

/// Runs `main` to its end, beside the tasks that it spawns. Before it sleeps, the thread polls for the time `spin`.
/// Call it after [`prepare_ring`] or [`prepare_epoll`].
pub(super) async fn run<T: 'static>(spin: Duration, main: impl Future<Output = T> + 'static) -> T {
    let ring = (!epoll::is_open()).then(|| PollableFd::new(ring::descriptor()).expect("glommio only keeps the number"));
    let (first, main) = async_task::spawn_local(main, schedule);
    first.schedule();
    let mut idle_since = None;
    loop {
        let mut now = Instant::now();
        timers::wake_due(now);
        let until = now + QUANTUM;
        while now < until
            && let Some(task) = RUNNABLE.with_borrow_mut(|tasks| tasks.pop_front())
        {
            task.run();
            now = Instant::now();
            idle_since = None;
        }
        if main.is_finished() {
            ring::close();
            epoll::close();
            return main.await;
        }
        let timeout =
            if RUNNABLE.with_borrow(|tasks| tasks.is_empty()) { timers::time_to_next(now) } else { Duration::ZERO };
        let spins = now < *idle_since.get_or_insert(now) + spin;
        let own_sleep = if spins { Duration::ZERO } else { timeout };
        match &ring {
            None => epoll::sleep_and_wake(own_sleep),
            Some(ring) if OWES_PASS.take() => sleep_in_glommio(ring, Duration::ZERO).await,
            Some(ring) if GLOMMIO_USERS.get() > 0 => sleep_in_glommio(ring, timeout).await,
            Some(_) => {
                ring::submit_and_sleep(own_sleep);
                ring::wake_completed();
            }
        }
    }
}

async fn sleep_in_glommio(descriptor: &PollableFd<RawFd>, time: Duration) {
    ring::become_readable_within(time);
    IS_PARKED.set(true);
    // The ring becomes readable within `time`. The later timer is a backup that ends the sleep if glommio misses that.
    let is_readable = async { _ = descriptor.readable().await }; // an error only ends the sleep early
    or(is_readable, glommio::timer::sleep(time + OVERSLEEP_MAX)).await;
    IS_PARKED.set(false);
    ring::wake_completed();
}

fn schedule(task: Runnable) {
    RUNNABLE.with_borrow_mut(|tasks| tasks.push_back(task));
    if IS_PARKED.take() {
        ring::become_readable_within(Duration::ZERO);
    }
}

/// Starts a task. It first runs after the tasks that can go on now.
pub(super) fn spawn(task: impl Future<Output = ()> + 'static) {
    let (first, task) = async_task::spawn_local(task, schedule);
    first.schedule();
    task.detach();
}

/// Awaits work that uses the files or timers of glommio. glommio only runs during such a call, so without it the work
/// would never end.
pub(super) async fn in_glommio<T>(work: impl Future<Output = T>) -> T {
    struct User;
    impl Drop for User {
        fn drop(&mut self) {
            GLOMMIO_USERS.set(GLOMMIO_USERS.get() - 1);
            OWES_PASS.set(true);
        }
    }
    GLOMMIO_USERS.set(GLOMMIO_USERS.get() + 1);
    let _user = User;
    work.await
}

/// Waits until a socket can be read or written, or has ended.
pub(super) fn socket_ready(socket: RawFd, direction: Direction) -> BoxedLocal<()> {
    Box::pin(ready(socket, direction))
}

async fn ready(descriptor: RawFd, direction: Direction) {
    if epoll::is_open() {
        epoll::ready(descriptor, direction).await;
    } else {
        ring::ready(descriptor, direction).await;
    }
}

/// This thread, as the host of a disk.
pub(super) struct ThisThread;

impl DiskHost for ThisThread {
    fn spawn(&self, task: BoxedLocal<()>, uses_glommio: bool) {
        if uses_glommio { spawn(in_glommio(task)) } else { spawn(task) }
    }

    fn sleep(&self, time: Duration) -> BoxedLocal<()> {
        Box::pin(sleep(time))
    }

    fn pause(&self, time: Duration) -> BoxedLocal<()> {
        struct Absent;
        impl Drop for Absent {
            fn drop(&mut self) {
                GLOMMIO_USERS.set(GLOMMIO_USERS.get() + 1);
            }
        }
        Box::pin(async move {
            GLOMMIO_USERS.set(GLOMMIO_USERS.get().checked_sub(1).expect("the task uses glommio"));
            let _absent = Absent;
            sleep(time).await;
        })
    }

    fn on_retry(&self, cause: String) {
        RETRIED.set(Some(cause));
    }

    fn has_io_uring(&self) -> bool {
        !epoll::is_open()
    }

    fn on_thread(&self, lane: Lane, call: file_threads::Call) -> BoxedLocal<()> {
        Box::pin(epoll::on_thread(lane, call))
    }

    fn write(
        &self,
        file: Rc<DmaFile>,
        bytes: Rc<DmaBuffer>,
        offset: u64,
        may_sleep: bool,
    ) -> BoxedLocal<io::Result<usize>> {
        Box::pin(ring::write(file, bytes, offset, may_sleep))
    }

    fn flush(&self, file: Rc<DmaFile>) -> BoxedLocal<io::Result<usize>> {
        Box::pin(ring::flush(file))
    }
}

#[cfg(test)]
pub(super) mod tests;
