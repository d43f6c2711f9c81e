//! A flag that one task waits for and that other tasks of the same executor raise. It triggers the shard's turns.
//!
//! Invariants: if the flag is raised while no task waits, the next wait sees it. It never crosses threads (it holds an
//! `Rc`).

use std::cell::{Cell, RefCell};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;

use glommio::timer::{Timer, sleep};

#[derive(Default)]
struct Inner {
    raised: Cell<bool>,
    waker: RefCell<Option<Waker>>,
}

/// The flag. Its clones share it within one executor.
#[derive(Clone, Default)]
pub(crate) struct Signal(Rc<Inner>);

impl Signal {
    /// Raises the flag and wakes the waiting task.
    pub(crate) fn raise(&self) {
        if !self.0.raised.replace(true)
            && let Some(waker) = self.0.waker.borrow_mut().take()
        {
            waker.wake();
        }
    }

    /// Waits until the flag is raised and lowers it.
    pub(crate) async fn wait(&self) {
        poll_fn(|context| if self.lower_or_wait(context.waker()) { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    /// Waits until the flag is raised and lowers it, or until the alarm goes off.
    pub(crate) async fn wait_or(&self, alarm: &mut Alarm) {
        poll_fn(|context| {
            if self.lower_or_wait(context.waker()) {
                return Poll::Ready(());
            }
            if alarm.is_set { Pin::new(&mut alarm.timer).poll(context).map(drop) } else { Poll::Pending }
        })
        .await;
    }

    /// Lowers the flag, because the signalled work is done.
    pub(crate) fn lower(&self) {
        self.0.raised.set(false);
    }

    fn lower_or_wait(&self, waker: &Waker) -> bool {
        let raised = self.0.raised.replace(false);
        if !raised {
            *self.0.waker.borrow_mut() = Some(waker.clone());
        }
        raised
    }
}

/// Must exceed the time between creating a timer and polling it: a timer that has already expired does not yield.
const BETWEEN_SLICES: Duration = Duration::from_micros(20);

/// Yields to sockets, disk and timers between two slices of long work. The executor polls them only when no task is
/// runnable.
pub(super) async fn between_slices() {
    sleep(BETWEEN_SLICES).await;
}

/// A reusable timer. Resetting it is cheaper than creating a new one.
pub(crate) struct Alarm {
    timer: Timer,
    is_set: bool,
}

/// The timeout of an alarm that is not set.
const FAR: Duration = Duration::from_secs(86_400);

impl Alarm {
    pub(crate) fn new() -> Self {
        Self { timer: Timer::new(FAR), is_set: false }
    }

    /// Replaces the previous timeout. `None` cancels the alarm.
    pub(crate) fn set(&mut self, after: Option<Duration>) {
        if self.is_set || after.is_some() {
            self.timer.reset(after.unwrap_or(FAR));
        }
        self.is_set = after.is_some();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::super::executor_builder;
    use super::*;

    #[test]
    fn long_work_in_slices_keeps_nobody_out() {
        let run = || async {
            let others = Rc::new(Cell::new(0));
            let count = Rc::clone(&others);
            ::glommio::spawn_local(async move {
                loop {
                    sleep(Duration::from_micros(100)).await;
                    count.set(count.get() + 1);
                }
            })
            .detach();
            for _ in 0..100 {
                let begin = Instant::now();
                while begin.elapsed() < Duration::from_micros(300) {}
                between_slices().await;
            }
            assert!(others.get() > 20, "{} turns beside 100 slices", others.get());
        };
        let executor = executor_builder("slices", None, Duration::ZERO).spawn(run).unwrap();
        executor.join().unwrap();
    }

    #[test]
    fn an_alarm_goes_off_when_it_was_set_last_or_not_at_all() {
        let run = || async {
            let (signal, mut alarm, begin) = (Signal::default(), Alarm::new(), Instant::now());
            for _ in 0..3 {
                alarm.set(Some(Duration::from_secs(3600)));
                alarm.set(Some(Duration::from_millis(5)));
                signal.wait_or(&mut alarm).await;
            }
            assert!(begin.elapsed() >= Duration::from_millis(15), "three times, one after the other");
            alarm.set(Some(Duration::from_millis(5)));
            alarm.set(None);
            let raised = signal.clone();
            ::glommio::spawn_local(async move {
                ::glommio::timer::sleep(Duration::from_millis(40)).await;
                raised.raise();
            })
            .detach();
            let begin = Instant::now();
            signal.wait_or(&mut alarm).await;
            assert!(begin.elapsed() >= Duration::from_millis(40), "the signal ended the wait, not the alarm");
        };
        let executor = executor_builder("alarm", None, Duration::ZERO).spawn(run).unwrap();
        executor.join().unwrap();
    }
}
