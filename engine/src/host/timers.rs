//! The timers of an executor: any number of sleeping tasks share a few timers of glommio.
//!
//! The timers of glommio-ng 0.12 cannot be used freely:
//! - Each poll registers a timer once more, and only the last registration is ever removed.
//! - The 257th registration moves all timers to a wheel for good. The wheel first steps through every millisecond since
//!   the executor began, which stalls an old shard. Then it wakes up to a millisecond early, and the shard spins.
//! - After 2^32 registrations a cancelled timer stays until it expires.
//!
//! Invariant: a timer of glommio is polled once, and only for the earliest deadline.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::mem::ManuallyDrop;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use glommio::timer::Timer;

/// Bounds the cancelled timers that glommio may still hold. Beyond it a timer stays, and wakes the executor for nothing.
const CANCELLED_MAX: usize = 64;
/// Longer sleeps end after this time, because an `Instant` can overflow.
const SLEEP_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);
/// Must exceed the time between creating a timer and polling it: a timer that has already expired does not yield.
const BETWEEN_SLICES: Duration = Duration::from_micros(20);

/// A deadline, and a number that tells equal ones apart.
type Deadline = (Instant, u64);

#[derive(Default)]
struct Sleepers {
    waiting: BTreeMap<Deadline, Waker>,
    numbers: u64,
    /// The executor that runs [`drive`], and the waker of that task once it has run.
    executor: Option<usize>,
    driver: Option<Waker>,
}

thread_local! {
    /// Never dropped: wakers must not be touched after the end of their executor.
    static SLEEPERS: RefCell<ManuallyDrop<Sleepers>> = RefCell::default();
}

impl Sleepers {
    /// Lets the driver know if this is the earliest deadline, which has just come or gone.
    fn changed(&self, deadline: Deadline) {
        if self.waiting.first_key_value().is_none_or(|(first, _)| deadline <= *first) {
            self.driver.iter().for_each(Waker::wake_by_ref);
        }
    }

    /// Wakes those whose time has come. Returns the next deadline.
    fn wake_due(&mut self, now: Instant) -> Option<Instant> {
        loop {
            let first = self.waiting.first_entry()?;
            if first.key().0 > now {
                return Some(first.key().0);
            }
            first.remove().wake();
        }
    }
}

/// A future that is ready at its deadline. To drop it cancels it.
pub(super) struct Sleep(Deadline);

/// Waits for this time. It does not yield if the time is over at the first poll.
pub(super) fn sleep(time: Duration) -> Sleep {
    let executor = Some(glommio::executor().id());
    let (number, has_driver) = SLEEPERS.with_borrow_mut(|sleepers| {
        let has_driver = sleepers.executor == executor;
        if !has_driver {
            *sleepers = ManuallyDrop::new(Sleepers { executor, ..Sleepers::default() });
        }
        sleepers.numbers += 1;
        (sleepers.numbers, has_driver)
    });
    if !has_driver {
        glommio::spawn_local(drive()).detach();
    }
    Sleep((Instant::now() + time.min(SLEEP_MAX), number))
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if Instant::now() >= self.0.0 {
            return Poll::Ready(());
        }
        SLEEPERS.with_borrow_mut(|sleepers| {
            if sleepers.waiting.insert(self.0, context.waker().clone()).is_none() {
                sleepers.changed(self.0);
            }
        });
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        SLEEPERS.with_borrow_mut(|sleepers| {
            if sleepers.waiting.remove(&self.0).is_some() {
                sleepers.changed(self.0);
            }
        });
    }
}

/// The timers that glommio has for the driver.
#[derive(Default)]
struct Armed {
    /// Each is earlier than the one before it. So the tick stays armed while the alarms of rounds come and go.
    timers: Vec<(Instant, Timer)>,
    /// The deadlines of cancelled timers that are not over yet.
    cancelled: Vec<Instant>,
}

impl Armed {
    /// Makes sure that the task is woken at `next`, or before. Returns `false` if that time has come already.
    fn wake_at(&mut self, next: Instant, now: Instant, context: &mut Context<'_>) -> bool {
        self.cancelled.retain(|at| *at > now);
        while let Some((at, _)) =
            self.timers.pop_if(|(at, _)| *at <= now || (*at < next && self.cancelled.len() < CANCELLED_MAX))
        {
            self.cancelled.extend(Some(at).filter(|at| *at > now));
        }
        if self.timers.last().is_some_and(|(at, _)| *at <= next) {
            return true;
        }
        let mut timer = Timer::new(next - now);
        let is_armed = Pin::new(&mut timer).poll(context).is_pending();
        self.timers.push((next, timer));
        is_armed
    }
}

/// Wakes the sleepers of this executor for as long as it runs.
async fn drive() {
    let mut armed = Armed::default();
    poll_fn(|context| {
        SLEEPERS.with_borrow_mut(|sleepers| {
            sleepers.driver.get_or_insert_with(|| context.waker().clone());
            loop {
                let now = Instant::now();
                if sleepers.wake_due(now).is_none_or(|next| armed.wake_at(next, now, context)) {
                    return Poll::<()>::Pending;
                }
            }
        })
    })
    .await;
}

/// Yields to sockets, disk and timers between two slices of long work. The executor polls them only when no task is
/// runnable, so the wake-up must come from glommio's own timer and not from the driver.
pub(super) async fn between_slices() {
    Timer::new(BETWEEN_SLICES).await;
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::task::Wake;

    use super::super::executor_builder;
    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    /// Each registration holds one reference to it.
    struct Counted;

    impl Wake for Counted {
        fn wake(self: Arc<Self>) {}
    }

    fn on_executor<F: Future<Output = ()> + 'static>(test: fn() -> F) {
        executor_builder("timers", None, Duration::ZERO).spawn(test).unwrap().join().unwrap();
    }

    #[test]
    fn a_sleep_is_registered_once_however_often_it_is_polled() {
        on_executor(|| async {
            let counted = Arc::new(Counted);
            let (waker, mut long) = (Waker::from(Arc::clone(&counted)), sleep(Duration::MAX));
            for _ in 0..1_000 {
                assert!(Pin::new(&mut long).poll(&mut Context::from_waker(&waker)).is_pending());
            }
            drop(waker);
            assert_eq!(Arc::strong_count(&counted), 2);
            drop(long);
            assert_eq!(Arc::strong_count(&counted), 1);
        });
    }

    #[test]
    fn glommio_holds_few_timers_even_if_none_is_really_cancelled() {
        on_executor(|| async {
            let (mut armed, now, context) = (Armed::default(), Instant::now(), &mut Context::from_waker(Waker::noop()));
            for round in 0..10_000 {
                assert!(armed.wake_at(now + 2 * HOUR, now, context), "the tick");
                assert!(armed.wake_at(now + HOUR + Duration::from_micros(round), now, context), "an alarm");
            }
            assert_eq!((armed.timers.len(), armed.cancelled.len()), (2, CANCELLED_MAX));
            assert!(armed.wake_at(now + 4 * HOUR, now + 3 * HOUR, context));
            assert_eq!((armed.timers.len(), armed.cancelled.len()), (1, 0));
        });
    }

    #[test]
    fn thousands_of_sleepers_wake_and_none_too_early() {
        on_executor(|| async {
            let _never = glommio::spawn_local(sleep(HOUR));
            let sleeper = |number: u64| {
                glommio::spawn_local(async move {
                    let (begin, time) = (Instant::now(), Duration::from_micros(number * 7_919 % 50_000));
                    futures_lite::future::or(sleep(time), sleep(2 * time + Duration::from_micros(30))).await;
                    begin.elapsed() >= time
                })
            };
            for sleeper in (0..3_000).map(sleeper).collect::<Vec<_>>() {
                assert!(sleeper.await);
            }
            assert_eq!(SLEEPERS.with_borrow(|sleepers| sleepers.waiting.len()), 1);
        });
    }
}
