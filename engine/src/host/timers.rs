//! The timers of an executor: alarms of the kernel (timerfd), and any number of sleeping tasks that share one.
//!
//! The timers of glommio-ng 0.12 cannot be used freely:
//! - While one is pending, each sleep of the executor takes two more system calls, to arm it and to cancel it.
//! - Each poll registers a timer once more, and only the last registration is ever removed.
//! - The 257th registration moves all timers to a wheel for good. The wheel first steps through every millisecond since
//!   the executor began, which stalls an old shard. Then it wakes up to a millisecond early, and the shard spins.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::mem::ManuallyDrop;
use std::os::fd::OwnedFd;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::sync::Once;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use glommio::io::PollableFd;
use glommio::timer::Timer;
use rustix::time::{Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec};

/// Longer sleeps end after this time, because an `Instant` can overflow.
const SLEEP_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);
/// Must exceed the time between creating a timer and polling it: a timer that has already expired does not yield.
const BETWEEN_SLICES: Duration = Duration::from_micros(20);

/// Waits until a timer or an epoll set is readable. It may end early: the caller then finds nothing, and waits again.
pub(super) async fn readable(descriptor: &PollableFd<OwnedFd>) {
    static REPORTED: Once = Once::new();
    if let Err(error) = descriptor.readable().await {
        REPORTED
            .call_once(|| tracing::warn!(%error, "io_uring cannot wait for a timer or for clients; it tries again"));
    }
}

/// A timeout that can be set again. It costs nothing while it stays as it is.
pub(super) struct Alarm<T> {
    timer: PollableFd<OwnedFd>,
    /// The time that it is set to, by the clock of its owner.
    at: Cell<Option<T>>,
}

impl<T: Copy + PartialEq + 'static> Alarm<T> {
    /// Makes an alarm that calls `ring` when it goes off, for as long as the executor runs.
    pub(super) fn new(ring: impl Fn() + 'static) -> io::Result<Rc<Self>> {
        let flags = TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK;
        let timer = PollableFd::new(rustix::time::timerfd_create(TimerfdClockId::Monotonic, flags)?)?;
        let alarm = Rc::new(Self { timer, at: Cell::new(None) });
        let watched = Rc::clone(&alarm);
        let watch = async move {
            loop {
                // After an error, or if the alarm was set again meanwhile, the read finds nothing.
                readable(&watched.timer).await;
                if rustix::io::read(watched.timer.get_ref(), &mut [0; 8]).is_ok() {
                    watched.at.set(None);
                    ring();
                }
            }
        };
        glommio::spawn_local(watch).detach();
        Ok(alarm)
    }

    /// Replaces the previous time; `None` cancels the alarm. `time_until` says how far off a time is.
    pub(super) fn set(&self, at: Option<T>, time_until: impl FnOnce(T) -> Duration) {
        if self.at.replace(at) == at {
            return;
        }
        // Zero stops a timer.
        let after = at.map_or(Duration::ZERO, |at| time_until(at).clamp(Duration::from_nanos(1), SLEEP_MAX));
        let it_value = Timespec { tv_sec: after.as_secs() as i64, tv_nsec: after.subsec_nanos().into() };
        let once = Itimerspec { it_interval: Timespec::default(), it_value };
        // It cannot fail: the descriptor is a timer, and the time is valid.
        _ = rustix::time::timerfd_settime(self.timer.get_ref(), TimerfdTimerFlags::empty(), &once);
    }
}

/// A deadline, and a number that tells equal ones apart.
type Deadline = (Instant, u64);

#[derive(Default)]
struct Sleepers {
    waiting: BTreeMap<Deadline, Waker>,
    numbers: u64,
    alarm: Weak<Alarm<Instant>>,
}

thread_local! {
    /// Never dropped: wakers must not be touched after the end of their executor.
    static SLEEPERS: RefCell<ManuallyDrop<Sleepers>> = RefCell::default();
}

impl Sleepers {
    /// Sets the alarm to the earliest deadline.
    fn changed(&self) {
        if let Some(alarm) = self.alarm.upgrade() {
            let next = self.waiting.first_key_value().map(|((at, _), _)| *at);
            alarm.set(next, |at| at.saturating_duration_since(Instant::now()));
        }
    }

    /// Wakes those whose time has come.
    fn wake_due(&mut self) {
        let now = Instant::now();
        while let Some(due) = self.waiting.first_entry().filter(|first| first.key().0 <= now) {
            due.remove().wake();
        }
        self.changed();
    }
}

/// Lets the tasks of this executor [`sleep`].
pub(super) fn start() -> io::Result<()> {
    let alarm = Alarm::new(|| SLEEPERS.with_borrow_mut(|sleepers| sleepers.wake_due()))?;
    SLEEPERS.set(ManuallyDrop::new(Sleepers { alarm: Rc::downgrade(&alarm), ..Sleepers::default() }));
    Ok(())
}

/// A future that is ready at its deadline. To drop it cancels it.
pub(super) struct Sleep(Deadline);

/// Waits for this time. It does not yield if the time is over at the first poll.
pub(super) fn sleep(time: Duration) -> Sleep {
    SLEEPERS.with_borrow_mut(|sleepers| {
        assert!(sleepers.alarm.strong_count() > 0, "the timers of this executor were not started");
        sleepers.numbers += 1;
        Sleep((Instant::now() + time.min(SLEEP_MAX), sleepers.numbers))
    })
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if Instant::now() >= self.0.0 {
            return Poll::Ready(());
        }
        SLEEPERS.with_borrow_mut(|sleepers| {
            sleepers.waiting.insert(self.0, context.waker().clone());
            sleepers.changed();
        });
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        SLEEPERS.with_borrow_mut(|sleepers| {
            if sleepers.waiting.remove(&self.0).is_some() {
                sleepers.changed();
            }
        });
    }
}

/// Yields to sockets, disk and timers between two slices of long work. The executor polls them only when no task is
/// runnable, so the wake-up must come from glommio's own timer and not from a task.
pub(super) async fn between_slices() {
    Timer::new(BETWEEN_SLICES).await;
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::task::Wake;

    use super::super::executor_builder;
    use super::super::signal::Signal;
    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    /// Each registration holds one reference to it.
    struct Counted;

    impl Wake for Counted {
        fn wake(self: Arc<Self>) {}
    }

    fn on_executor<F: Future<Output = ()> + 'static>(test: fn() -> F) {
        let run = move || async move {
            start().unwrap();
            test().await;
        };
        executor_builder("timers", None, Duration::ZERO).spawn(run).unwrap().join().unwrap();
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
    fn an_alarm_goes_off_once_at_the_time_that_was_set_last() {
        on_executor(|| async {
            let (rung, short) = (Signal::default(), Duration::from_millis(5));
            let ring = rung.clone();
            let alarm = Alarm::new(move || ring.raise()).unwrap();
            for time in [short, short, Duration::ZERO] {
                let begin = Instant::now();
                alarm.set(Some(time), |time| time);
                alarm.set(Some(time), |_| HOUR);
                rung.wait().await;
                assert!(begin.elapsed() >= time);
            }
            for later in [None, Some(HOUR), Some(Duration::MAX)] {
                alarm.set(Some(Duration::ZERO), |time| time);
                std::thread::sleep(short); // it has expired, but its task has not run
                alarm.set(later, |time| time);
                sleep(short).await;
                assert!(futures_lite::future::poll_once(rung.wait()).await.is_none());
            }
        });
    }

    #[test]
    fn long_work_in_slices_keeps_nobody_out() {
        on_executor(|| async {
            let others = Rc::new(Cell::new(0));
            let count = Rc::clone(&others);
            let _counting = glommio::spawn_local(async move {
                loop {
                    sleep(Duration::from_micros(100)).await;
                    count.set(count.get() + 1);
                }
            });
            for _ in 0..100 {
                let begin = Instant::now();
                while begin.elapsed() < Duration::from_micros(300) {}
                between_slices().await;
            }
            assert!(others.get() > 20, "{} turns beside 100 slices", others.get());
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
