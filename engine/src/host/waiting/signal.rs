//! A flag that one task waits for and that other tasks of the same executor raise. It triggers the shard's turns.
//!
//! Invariants: if the flag is raised while no task waits, the next wait sees it. It never crosses threads (it holds an
//! `Rc`).

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Poll, Waker};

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
        poll_fn(|context| {
            if self.0.raised.replace(false) {
                return Poll::Ready(());
            }
            *self.0.waker.borrow_mut() = Some(context.waker().clone());
            Poll::Pending
        })
        .await;
    }

    /// Lowers the flag, because the signalled work is done.
    pub(crate) fn lower(&self) {
        self.0.raised.set(false);
    }
}
