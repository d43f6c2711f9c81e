//! What a load thread reports to the collector: the operations that ended, a page at a time.
//!
//! Invariant: the queue of pages is bounded. If it is full the load thread waits, and the report says so.

use std::ops::Range;
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};

use ringraft_checker::linearizability::stream::KeyCall;

use crate::nodes::NodeNews;
use crate::targets::operation::ErrorKind;
use crate::workload::LoadKind;

/// A page is sent after this time, or when it has [`PAGE_OPERATIONS_MAX`] items. Each page wakes the collector, which
/// can delay a request.
const PAGE_NS: u64 = 200_000_000;
const PAGE_OPERATIONS_MAX: usize = 16_384;
/// A poll that ends less than this after its timeout is on time. Some targets have timers that count milliseconds.
const ABSENCE_NS_MIN: u64 = 2_000_000;

/// An operation that ended. Times are nanoseconds of the run's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Finished {
    /// What it did.
    pub kind: LoadKind,
    /// `None` if it succeeded.
    pub error: Option<ErrorKind>,
    /// It was meant to start within the window.
    pub is_measured: bool,
    /// When it was meant to start.
    pub intended_ns: u64,
    /// When it was sent.
    pub sent_ns: u64,
    /// When its answer arrived, or it failed.
    pub ended_ns: u64,
    /// Group and index of its log entry.
    pub entry: Option<(u32, u64)>,
}

/// One batch of results from a load thread.
#[derive(Debug, Default)]
pub struct JournalPage {
    /// The number of the load thread.
    pub thread: usize,
    /// The finished operations, each with a repeat count: under a high load, a whole batch has the same times.
    pub finished: Vec<(Finished, u32)>,
    /// The requests for the checker, if there is one.
    pub calls: Vec<KeyCall>,
    /// All requests of the thread that began before this time have been reported.
    pub reported_before_ns: u64,
    /// Sent and unanswered.
    pub outstanding: usize,
    /// Due and unsent.
    pub backlog: u64,
    /// The times in which the thread should have polled its connections, and did not.
    pub absences_ns: Vec<Range<u64>>,
}

/// A message to the collector.
#[derive(Debug)]
pub enum ToCollector {
    /// Results of a load thread.
    Page(JournalPage),
    /// Something that a node has reported.
    News(NodeNews),
    /// The window has ended at this time.
    WindowEnded(u64),
}

/// A thread's end of the queue.
#[derive(Debug)]
pub struct Journal {
    collector: SyncSender<ToCollector>,
    page: JournalPage,
    due_ns: u64,
    /// Whether the checker needs every request.
    pub(crate) takes_calls: bool,
    /// Whether operations count for the report.
    pub(crate) takes_finished: bool,
    /// How long the thread has waited for the collector.
    pub(crate) waited: Duration,
}

impl Journal {
    /// The journal of load thread number `thread`. With `takes_calls` it reports every request for the checker.
    pub fn new(collector: SyncSender<ToCollector>, thread: usize, takes_calls: bool) -> Self {
        let page = JournalPage { thread, ..JournalPage::default() };
        Self { collector, page, due_ns: 0, takes_calls, takes_finished: true, waited: Duration::ZERO }
    }

    pub(super) fn finished(&mut self, operation: Finished) {
        match self.page.finished.last_mut() {
            Some((last, count)) if *last == operation => *count += 1,
            _ if self.takes_finished => self.page.finished.push((operation, 1)),
            _ => {}
        }
    }

    pub(super) fn call(&mut self, call: KeyCall) {
        self.page.calls.push(call);
    }

    /// Notes that a poll has ended at `ended_ns`, which should have ended at `due_ns` at the latest.
    pub(super) fn polled(&mut self, due_ns: u64, ended_ns: u64) {
        if ended_ns >= due_ns.saturating_add(ABSENCE_NS_MIN) {
            self.page.absences_ns.push(due_ns..ended_ns);
        }
    }

    pub(super) fn is_due(&self, now_ns: u64) -> bool {
        now_ns >= self.due_ns || self.page.finished.len().max(self.page.calls.len()) >= PAGE_OPERATIONS_MAX
    }

    /// Sends the page, with the thread's state at `now_ns`.
    pub(super) fn send(&mut self, now_ns: u64, reported_before_ns: u64, outstanding: usize, backlog: u64) {
        let next = JournalPage {
            thread: self.page.thread,
            finished: Vec::with_capacity(self.page.finished.len()),
            calls: Vec::with_capacity(self.page.calls.len()),
            ..JournalPage::default()
        };
        let page = JournalPage { reported_before_ns, outstanding, backlog, ..std::mem::replace(&mut self.page, next) };
        self.due_ns = now_ns + PAGE_NS;
        // The collector is gone only if it panicked, which the end of its thread reports.
        if let Err(std::sync::mpsc::TrySendError::Full(page)) = self.collector.try_send(ToCollector::Page(page)) {
            let began = Instant::now();
            let _ = self.collector.send(page);
            self.waited += began.elapsed();
        }
    }
}
