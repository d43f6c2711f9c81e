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

use super::timers::{Sleep, sleep};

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
            alarm.0.as_mut().map_or(Poll::Pending, |sleep| Pin::new(sleep).poll(context))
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

/// A timeout that can be set again.
#[derive(Default)]
pub(crate) struct Alarm(Option<Sleep>);

impl Alarm {
    /// Replaces the previous timeout. `None` cancels the alarm.
    pub(crate) fn set(&mut self, after: Option<Duration>) {
        self.0 = after.map(sleep);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::super::executor_builder;
    use super::super::timers::between_slices;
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
            let (signal, mut alarm, begin) = (Signal::default(), Alarm::default(), Instant::now());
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
                sleep(Duration::from_millis(40)).await;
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
