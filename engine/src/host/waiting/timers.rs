//! The tasks of a shard that wait for a time. The earliest of them bounds the shard's sleep, so a timer costs no system call.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem::ManuallyDrop;
use std::time::{Duration, Instant};

use super::signal::Signal;

/// Longer sleeps end after this time, because an `Instant` can overflow.
const SLEEP_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);

/// A time, and a number that tells equal ones apart.
type Deadline = (Instant, u64);

#[derive(Default)]
struct Sleepers {
    waiting: BTreeMap<Deadline, Signal>,
    last_number: u64,
}

thread_local! {
    /// Never dropped, like the tasks that it refers to.
    static SLEEPERS: RefCell<ManuallyDrop<Sleepers>> = RefCell::default();
}

/// Waits for this time. However short that is, the shard sees to its sockets and its disk first.
pub(in crate::host) async fn sleep(time: Duration) {
    struct Cancel(Deadline);
    impl Drop for Cancel {
        fn drop(&mut self) {
            SLEEPERS.with_borrow_mut(|sleepers| sleepers.waiting.remove(&self.0));
        }
    }
    let is_due = Signal::default();
    let _cancel = SLEEPERS.with_borrow_mut(|sleepers| {
        sleepers.last_number += 1;
        let deadline = (Instant::now() + time.min(SLEEP_MAX), sleepers.last_number);
        sleepers.waiting.insert(deadline, is_due.clone());
        Cancel(deadline)
    });
    is_due.wait().await;
}

/// The time until the earliest deadline.
pub(super) fn time_to_next(now: Instant) -> Duration {
    let next = SLEEPERS.with_borrow(|sleepers| sleepers.waiting.keys().next().copied());
    next.map_or(SLEEP_MAX, |(at, _)| at.saturating_duration_since(now))
}

/// Wakes the tasks whose deadline has passed.
pub(super) fn wake_due(now: Instant) {
    SLEEPERS.with_borrow_mut(|sleepers| {
        while let Some(due) = sleepers.waiting.first_entry().filter(|first| first.key().0 <= now) {
            due.remove().raise();
        }
    });
}
