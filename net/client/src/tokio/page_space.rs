//! The memory for the pages that listings have read and their callers have not taken yet.
//!
//! Invariant: a caller that pauses does not block other callers. A listing that finds no free memory evicts pages that
//! have been unread for [`KEPT`]. The listings that own those pages read the keys again.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use ::tokio::sync::{OwnedSemaphorePermit, Semaphore};
use ::tokio::time::{Instant, timeout};

use crate::watch::Change;
use ringraft_net::limits::RANGE_BYTES_MAX;

/// The memory for all pages of a client, in bytes. It is separate from the memory for events, because a watch keeps its
/// events while it waits for a page.
const PAGES_BYTES: usize = 32 << 20;
/// How long an unread page keeps its memory before another listing may take that memory.
const KEPT: Duration = Duration::from_millis(500);

type Content = Mutex<Option<(VecDeque<Change>, OwnedSemaphorePermit)>>;

/// The keys of a page that are not delivered yet.
#[derive(Debug, Default)]
pub(super) struct Page(Arc<Content>);

impl Page {
    /// The next key; `None` at the end, or if the page has lost its space.
    pub(super) fn pop(&self) -> Option<Change> {
        locked(&self.0).as_mut()?.0.pop_front()
    }
}

#[derive(Debug)]
pub(super) struct PageSpace {
    free: Arc<Semaphore>,
    /// The pages that take space, oldest first.
    pages: Mutex<VecDeque<(Instant, Weak<Content>)>>,
}

fn locked<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}

impl PageSpace {
    pub(super) fn new() -> Self {
        Self { free: Arc::new(Semaphore::new(PAGES_BYTES)), pages: Mutex::default() }
    }

    /// Waits until memory for a page of the maximum size is free, and reserves it. Evicts old unread pages if needed.
    pub(super) async fn reserve(&self) -> Option<OwnedSemaphorePermit> {
        let mut space = std::pin::pin!(Arc::clone(&self.free).acquire_many_owned(RANGE_BYTES_MAX as u32));
        loop {
            while self.free.available_permits() < RANGE_BYTES_MAX
                && let Some((_, page)) = locked(&self.pages).pop_front_if(|(since, _)| since.elapsed() >= KEPT)
            {
                page.upgrade().inspect(|page| *locked(page) = None);
            }
            if let Ok(space) = timeout(KEPT / 8, &mut space).await {
                return space.ok();
            }
        }
    }

    /// Stores the keys of a page. Keeps `bytes` of the reserved `space`, and releases the rest.
    pub(super) fn keep(&self, keys: VecDeque<Change>, bytes: usize, mut space: OwnedSemaphorePermit) -> Page {
        drop(space.split(RANGE_BYTES_MAX.saturating_sub(bytes)));
        let page = Arc::new(Mutex::new(Some((keys, space))));
        if bytes > 0 {
            let mut pages = locked(&self.pages);
            pages.retain(|(_, page)| page.strong_count() > 0);
            pages.push_back((Instant::now(), Arc::downgrade(&page)));
        }
        Page(page)
    }
}
