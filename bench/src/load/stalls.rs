//! The times in which operations waited for long. They stay exact when the intervals of a long run grow to minutes.
//!
//! Invariant: of too many, those with the shortest waits are only counted.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// The shortest stall.
pub(crate) const STALL_S: f64 = 0.1;
/// The shortest series of quick failures that is a stall. In a shorter one, other threads may not have reported their answers yet.
const FAILING_S: f64 = 0.5;
const STALLS_MAX: usize = 320;

pub(crate) fn length(span: &Range<f64>) -> f64 {
    span.end - span.start
}

/// A time in which some operation waited for long, or all failed, without a break. Times are seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Stall {
    pub(crate) span: Range<f64>,
    /// Its longest wait, or its longest series of failures.
    pub(crate) longest: Range<f64>,
    pub(crate) latency_max_s: f64,
    pub(crate) errors: u64,
    /// Whether nothing at all was answered for a while.
    pub(crate) has_gap: bool,
}

impl Stall {
    pub(crate) fn of(wait: Range<f64>) -> Self {
        Self { span: wait.clone(), longest: wait, ..Self::default() }
    }

    /// Takes in another one if they overlap.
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
pub(crate) struct Stalls {
    pub(crate) listed: Vec<Stall>,
    pub(crate) unlisted: u64,
    #[serde(skip)]
    answered_s: f64,
    /// Since when all operations have failed, and how many of those are in no stall yet.
    #[serde(skip)]
    failing: Option<(f64, u64)>,
}

impl Stalls {
    /// Takes operations in about the order in which they end. Without `errors` they have succeeded.
    pub(crate) fn note(&mut self, wait: Range<f64>, errors: u64) {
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

    /// Adds those of a window that began so much later.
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

    /// Joins those that overlap, keeps the longest, and sorts them by time.
    pub(crate) fn tidy(&mut self) {
        let by_time = |one: &Stall, other: &Stall| one.span.start.total_cmp(&other.span.start);
        self.listed.sort_by(by_time);
        self.listed.dedup_by(|later, earlier| earlier.absorb(later));
        self.listed.sort_by(|one, other| length(&other.longest).total_cmp(&length(&one.longest)));
        self.unlisted = self.unlisted.saturating_add(self.listed.len().saturating_sub(STALLS_MAX) as u64);
        self.listed.truncate(STALLS_MAX);
        self.listed.sort_by(by_time);
    }

    pub(crate) fn spans(&self) -> Vec<Range<f64>> {
        self.listed.iter().map(|stall| stall.span.clone()).collect()
    }
}
