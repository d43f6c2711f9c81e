//! Where a shard sleeps without io_uring: an epoll set for its sockets, and threads for its files.
//!
//! Invariant: a descriptor is armed for one event whenever a task begins to wait for it, and that event wakes all its
//! tasks. So nothing is ever taken out of the set: the kernel does that when the descriptor is closed.
//!
//! The one `unsafe` line borrows a descriptor that the caller names by its number, as io_uring takes it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd, RawFd};
use std::time::Duration;

use ringraft_net::connection::Direction;
use ringraft_wal::glommio::Lane;
use rustix::event::epoll::{self, CreateFlags, EventData, EventFlags};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::file_threads::{Call, FileThreads};
use super::signal::Signal;
use super::timers;

/// The most events that one `epoll_wait` returns. Further events wait for the next call.
const EVENTS_MAX: usize = 128;
/// If the kernel has no memory to watch a descriptor, its task looks again after this time.
const UNWATCHED_PAUSE: Duration = Duration::from_millis(10);

struct Poller {
    set: OwnedFd,
    /// The tasks that wait, by descriptor and a number that tells them apart.
    waiting: BTreeMap<(RawFd, u64), (EventFlags, Signal)>,
    last_number: u64,
    files: FileThreads,
}

thread_local! {
    static POLLER: RefCell<Option<Poller>> = const { RefCell::new(None) };
}

fn with_poller<T>(act: impl FnOnce(&mut Poller) -> T) -> T {
    POLLER.with_borrow_mut(|poller| act(poller.as_mut().expect("this thread has an epoll set")))
}

/// Creates this thread's epoll set, and starts its threads for file operations.
pub(super) fn open() -> io::Result<()> {
    let set = epoll::create(CreateFlags::CLOEXEC)?;
    POLLER.set(Some(Poller { set, waiting: BTreeMap::new(), last_number: 0, files: FileThreads::start()? }));
    Ok(())
}

pub(super) fn close() {
    POLLER.take();
}

pub(super) fn is_open() -> bool {
    POLLER.with_borrow(Option::is_some)
}

impl Poller {
    fn waiting_for(&self, descriptor: RawFd) -> impl Iterator<Item = &(EventFlags, Signal)> {
        self.waiting.range((descriptor, 0)..=(descriptor, u64::MAX)).map(|(_, task)| task)
    }

    #[allow(unsafe_code)]
    fn arm(&self, descriptor: RawFd) -> rustix::io::Result<()> {
        let events = self.waiting_for(descriptor).fold(EventFlags::ONESHOT, |all, (events, _)| all | *events);
        let data = EventData::new_u64(descriptor.cast_unsigned().into());
        // SAFETY: a task keeps the descriptor open while it waits for it.
        let descriptor = unsafe { BorrowedFd::borrow_raw(descriptor) };
        epoll::modify(&self.set, descriptor, data, events).or_else(|_| epoll::add(&self.set, descriptor, data, events))
    }
}

/// Sleeps until a descriptor is ready or a call has ended, for `time` at most, and wakes their tasks.
pub(super) fn sleep_and_wake(time: Duration) {
    with_poller(|poller| {
        // Sleep in `poll`, because before Linux 5.11 epoll's own timeout has whole milliseconds. A signal only ends the
        // sleep early.
        let mut both = [&poller.set, poller.files.bell()].map(|descriptor| PollFd::new(descriptor, PollFlags::IN));
        _ = poll(&mut both, Timespec::try_from(time).ok().as_ref());
        let [has_events, has_ended_calls] = both.map(|one| !one.revents().is_empty());
        if has_ended_calls {
            poller.files.wake_callers();
        }
        let mut events = [MaybeUninit::uninit(); EVENTS_MAX];
        if has_events && let Ok((events, _)) = epoll::wait(&poller.set, &mut events, Some(&Timespec::default())) {
            let tasks = events.iter().flat_map(|event| poller.waiting_for(event.data.u64() as RawFd));
            tasks.for_each(|(_, task)| task.raise());
        }
    });
}

/// Waits until a descriptor can be read or written. It may end early: the caller then finds nothing, and waits again.
pub(super) async fn ready(descriptor: RawFd, direction: Direction) {
    struct Cancel((RawFd, u64));
    impl Drop for Cancel {
        fn drop(&mut self) {
            POLLER.with_borrow_mut(|poller| poller.as_mut()?.waiting.remove(&self.0));
        }
    }
    let events = match direction {
        Direction::Read => EventFlags::IN,
        Direction::Write => EventFlags::OUT,
    };
    let is_ready = Signal::default();
    let (_cancel, armed) = with_poller(|poller| {
        poller.last_number += 1;
        let key = (descriptor, poller.last_number);
        poller.waiting.insert(key, (events, is_ready.clone()));
        (Cancel(key), poller.arm(descriptor))
    });
    match armed {
        Ok(()) => is_ready.wait().await,
        Err(_) => timers::sleep(UNWATCHED_PAUSE).await,
    }
}

/// Runs a blocking call on a thread for files.
pub(super) async fn on_thread(lane: Lane, call: Call) {
    with_poller(|poller| poller.files.begin(lane, call)).wait().await;
}
