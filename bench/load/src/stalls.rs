//! The times in which operations waited for long. They stay exact when the intervals of a long run grow to minutes.
//!
//! Invariant: if there are too many stalls, those with the shortest waits are counted but not listed.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// The shortest wait that counts as a stall, in seconds.
pub const STALL_S: f64 = 0.1;
/// The shortest series of quick failures that counts as a stall, in seconds. During a shorter series, other threads may
/// have had answers that they have not reported yet.
const FAILING_S: f64 = 0.5;
/// The maximum number of stalls that are listed.
const STALLS_MAX: usize = 320;

/// The length of a span, in its own unit.
pub fn length(span: &Range<f64>) -> f64 {
    span.end - span.start
}

/// An unbroken period in which some operation waited for long, or all failed. Times are seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Stall {
    /// Its start and its end.
    pub span: Range<f64>,
    /// Its longest wait, or its longest series of failures.
    pub longest: Range<f64>,
    /// The highest latency of its operations.
    pub latency_max_s: f64,
    /// Its failed operations.
    pub errors: u64,
    /// Whether nothing at all was answered for a while.
    pub has_gap: bool,
}

impl Stall {
    /// A stall that consists of one wait.
    pub fn of(wait: Range<f64>) -> Self {
        Self { span: wait.clone(), longest: wait, ..Self::default() }
    }

    /// Merges another stall into this one if they overlap. Returns whether they do.
    fn absorb(&mut self, other: &Self) -> bool {
        let overlaps = other.span.start < self.span.end && self.span.start < other.span.end;
        if overlaps {
            self.span = self.span.start.min(other.span.start)..self.span.end.max(other.span.end);
            if length(&other.longest) > length(&self.longest) {
                self.longest = other.longest.clone();
            }
            self.latency_max_s = self.latency_max_s.max(other.latency_max_s);
            self.errors = self.errors.saturating_add(other.errors);
            self.has_gap |= other.has_gap;
        }
        overlaps
    }
}

/// The stalls of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Stalls {
    /// The stalls that are known one by one.
    pub listed: Vec<Stall>,
    /// The number of stalls that were dropped from the list.
    pub unlisted: u64,
    /// When the latest successful operation ended.
    #[serde(skip)]
    answered_s: f64,
    /// During a series of failures: when it began, and how many of its failures no stall has counted yet.
    #[serde(skip)]
    failing: Option<(f64, u64)>,
}

impl Stalls {
    /// Records the wait of operations, which must come roughly in the order in which they end. `errors` is their number
    /// if they failed, and 0 if they succeeded.
    pub fn note(&mut self, wait: Range<f64>, errors: u64) {
        let (from_s, earlier) = self.failing.take().filter(|_| errors > 0).unwrap_or((wait.start, 0));
        let (span, mut uncounted) = (from_s.min(wait.start)..wait.end, earlier + errors);
        if length(&wait) >= STALL_S || length(&span) >= FAILING_S {
            let has_gap = span.end - self.answered_s.max(span.start) >= STALL_S;
            let errors = std::mem::take(&mut uncounted);
            let stall = Stall { latency_max_s: length(&wait), errors, has_gap, ..Stall::of(span) };
            if !self.listed.last_mut().is_some_and(|last| last.absorb(&stall)) {
                if self.listed.len() > 2 * STALLS_MAX {
                    self.tidy();
                }
                self.listed.push(stall);
            }
        }
        match errors {
            0 => self.answered_s = self.answered_s.max(wait.end),
            _ => self.failing = Some((from_s, uncounted)),
        }
    }

    /// Adds the stalls of a window that began `later_s` seconds later.
    pub(crate) fn add(&mut self, other: &Self, later_s: f64) {
        let later = |span: &Range<f64>| span.start + later_s..span.end + later_s;
        self.listed.extend(other.listed.iter().map(|it| Stall {
            span: later(&it.span),
            longest: later(&it.longest),
            ..*it
        }));
        self.unlisted = self.unlisted.saturating_add(other.unlisted);
        self.tidy();
    }

    /// Merges overlapping stalls, keeps the longest, and sorts them by time.
    pub fn tidy(&mut self) {
        let by_time = |one: &Stall, other: &Stall| one.span.start.total_cmp(&other.span.start);
        self.listed.sort_by(by_time);
        self.listed.dedup_by(|later, earlier| earlier.absorb(later));
        self.listed.sort_by(|one, other| length(&other.longest).total_cmp(&length(&one.longest)));
        self.unlisted = self.unlisted.saturating_add(self.listed.len().saturating_sub(STALLS_MAX) as u64);
        self.listed.truncate(STALLS_MAX);
        self.listed.sort_by(by_time);
    }

    /// The start and end of each listed stall.
    pub fn spans(&self) -> Vec<Range<f64>> {
        self.listed.iter().map(|stall| stall.span.clone()).collect()
    }
}
