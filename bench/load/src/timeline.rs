//! A window cut into intervals, each with the latencies of the operations that ended in it.
//!
//! Invariants: the intervals together have exactly the latencies of the window's histograms; their number is bounded,
//! because their length doubles when there are too many.

use std::ops::Range;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use crate::recorder::histogram;
use crate::stalls::Stalls;
use crate::workload::LoadKind;

/// The initial length of an interval.
pub const INTERVAL_NS: u64 = 100_000_000;
/// The maximum number of intervals in all rounds of a system together. The default run just fits without doubling.
pub const INTERVALS_MAX: usize = 320;
/// The leading bits that a histogram of three significant digits tells apart.
const VALUE_BITS: u32 = 11;
/// The bit position of the operation's kind in a packed latency.
const KIND_SHIFT: u32 = 24;

/// Latencies with the precision of [`histogram`], in memory that grows with the number of different ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Latencies {
    /// Packed latencies, each with its count. From the high bits down: the operation's kind, the exponent, and the
    /// latency's leading bits.
    counts: Vec<(u32, u32)>,
    /// The length of `counts` when it was last without duplicates.
    compacted: usize,
}

impl Latencies {
    /// Records `count` operations with the same latency.
    pub fn add(&mut self, kind: LoadKind, latency_ns: u64, count: u32) {
        let latency_ns = latency_ns.max(1);
        let shift = (u64::BITS - latency_ns.leading_zeros()).saturating_sub(VALUE_BITS);
        self.counts
            .push(((kind.number() as u32) << KIND_SHIFT | shift << VALUE_BITS | (latency_ns >> shift) as u32, count));
        if self.counts.len() > 2 * self.compacted + 8_192 {
            self.compact();
        }
    }

    fn compact(&mut self) {
        self.counts.sort_unstable_by_key(|count| count.0);
        self.counts.dedup_by(|later, earlier| {
            earlier.1 = earlier.1.saturating_add(if later.0 == earlier.0 { later.1 } else { 0 });
            later.0 == earlier.0
        });
        self.counts.shrink_to_fit();
        self.compacted = self.counts.len();
    }

    /// The latencies of one kind, or of all.
    pub fn histogram(&self, kind: Option<LoadKind>) -> Histogram<u64> {
        let mut histogram = histogram();
        for (key, count) in
            self.counts.iter().filter(|it| kind.is_none_or(|kind| it.0 >> KIND_SHIFT == kind.number() as u32))
        {
            let (shift, bits) = ((key % (1 << KIND_SHIFT)) >> VALUE_BITS, key % (1 << VALUE_BITS));
            histogram.record_n(u64::from(bits) << shift, u64::from(*count)).expect("it grows");
        }
        histogram
    }
}

/// The counts and latencies of the operations that ended in one interval.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slice {
    /// Successful answers, also to operations of the warm-up.
    pub achieved: u64,
    /// Failed operations of the window.
    pub errors: u64,
    /// The longest latency, and when that operation ended: nanoseconds since the window began.
    #[serde(default)]
    pub slowest: (u64, u64),
    /// Not serialized here, because the interval log (`.hlog`) stores the latencies.
    #[serde(skip)]
    pub latencies: Latencies,
}

impl Slice {
    fn add(&mut self, other: &Self) {
        self.achieved = self.achieved.saturating_add(other.achieved);
        self.errors = self.errors.saturating_add(other.errors);
        self.slowest = self.slowest.max(other.slowest);
        self.latencies.counts.extend_from_slice(&other.latencies.counts);
        self.latencies.compact();
    }
}

/// The intervals of one measurement window. Intervals after its end hold the answers that came late.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Timeline {
    /// When the window began, in nanoseconds since 1970.
    pub began_unix_ns: u64,
    /// The length of the window.
    pub window_ns: u64,
    /// The length of each interval.
    pub interval_ns: u64,
    /// From the start of the window on.
    pub intervals: Vec<Slice>,
    /// Empty when read from the files of a release that did not record stalls.
    #[serde(default)]
    pub stalls: Stalls,
}

impl Timeline {
    /// A timeline without intervals.
    pub fn new(began_unix_ns: u64, window_ns: u64) -> Self {
        Self { began_unix_ns, window_ns, interval_ns: INTERVAL_NS, intervals: Vec::new(), stalls: Stalls::default() }
    }

    /// The interval that contains a time since the window began. Merges pairs of intervals until it is among the first
    /// `intervals_max`.
    pub fn at(&mut self, since_ns: u64, intervals_max: usize) -> &mut Slice {
        while since_ns / self.interval_ns >= intervals_max as u64 {
            self.interval_ns *= 2;
            let pairs = self.intervals.chunks(2).map(|pair| {
                let mut both = Slice::default();
                pair.iter().for_each(|half| both.add(half));
                both
            });
            self.intervals = pairs.collect();
        }
        let number = (since_ns / self.interval_ns) as usize;
        while self.intervals.len() <= number {
            // Compact an older interval, to which no thread should add latencies any more.
            if let Some(finished) = self.intervals.len().checked_sub(2) {
                self.intervals[finished].latencies.compact();
            }
            self.intervals.push(Slice::default());
        }
        &mut self.intervals[number]
    }

    /// Merges another generator's window, which must not begin earlier or have longer intervals. Each of its intervals
    /// is added to the interval that contains its midpoint.
    pub fn merge(&mut self, other: &Self) {
        let later_ns = other.began_unix_ns - self.began_unix_ns;
        self.window_ns = self.window_ns.max(later_ns + other.window_ns);
        // Both generators saw the same stalls, so their counts must not be added.
        let unlisted = self.stalls.unlisted.max(other.stalls.unlisted);
        self.stalls.add(&other.stalls, later_ns as f64 / 1e9);
        self.stalls.unlisted = unlisted;
        for (number, interval) in (0..).zip(&other.intervals) {
            let slowest = (interval.slowest.0, interval.slowest.1.saturating_add(later_ns));
            let middle_ns = later_ns + number * other.interval_ns + other.interval_ns / 2;
            self.at(middle_ns, INTERVALS_MAX).add(&Slice { slowest, ..interval.clone() });
        }
    }
}

/// An interval on the time axis of a report, where the windows of several rounds follow each other.
pub struct Placed<'a> {
    /// Its counts.
    pub slice: &'a Slice,
    /// The latencies of all kinds of operations.
    pub latencies: Histogram<u64>,
    /// The part of the interval that lies in its window, in seconds. It is empty for the answers that came late.
    pub span: Range<f64>,
    /// Whether the interval lies entirely in its window, or contains the entire window.
    pub is_whole: bool,
    /// When its slowest operation was due, and when that ended.
    pub wait: Range<f64>,
}

/// The stalls of a system's windows, on the time axis of the report.
pub fn placed_stalls(windows: &[Timeline]) -> Stalls {
    let (mut all, mut earlier_s) = (Stalls::default(), 0.0);
    for window in windows {
        all.add(&window.stalls, earlier_s);
        earlier_s += window.window_ns as f64 / 1e9;
    }
    all
}

/// All intervals of a system's windows.
pub fn placed(windows: &[Timeline]) -> Vec<Placed<'_>> {
    let (mut all, mut earlier_ns) = (Vec::new(), 0);
    for window in windows {
        let seconds = |ns: u64| (earlier_ns + ns) as f64 / 1e9;
        for (number, slice) in (0..).zip(&window.intervals) {
            let (start_ns, end_ns) = (number * window.interval_ns, (number + 1) * window.interval_ns);
            let latencies = slice.latencies.histogram(None);
            // Clamp the end of the slowest operation, because a file may lack it or hold an invalid value.
            let ended_ns = slice.slowest.1.clamp(start_ns, end_ns);
            let wait = seconds(ended_ns.saturating_sub(latencies.max()))..seconds(ended_ns);
            let span = seconds(start_ns.min(window.window_ns))..seconds(end_ns.min(window.window_ns));
            let is_whole = !span.is_empty() && (end_ns <= window.window_ns || number == 0);
            all.push(Placed { slice, latencies, span, is_whole, wait });
        }
        earlier_ns += window.window_ns;
    }
    all
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    #[test]
    fn a_long_window_has_few_intervals_and_all_latencies() {
        let (mut timeline, mut gets, mut random) = (Timeline::new(0, 0), histogram(), SmallRng::seed_from_u64(1));
        for number in 0..100_000 {
            let latency_ns = 1 + (random.random::<u64>() >> random.random_range(23..64));
            let kind = if number % 3 == 0 { LoadKind::CompareAndSet } else { LoadKind::Get };
            let interval = timeline.at(number * 36_000_000, 50);
            interval.latencies.add(kind, latency_ns, 2);
            interval.achieved += 2;
            gets.record_n(latency_ns, if kind == LoadKind::Get { 2 } else { 0 }).unwrap();
        }
        assert_eq!((timeline.intervals.len(), timeline.interval_ns), (36, INTERVAL_NS << 10));
        let mut all = Slice::default();
        timeline.intervals.iter().for_each(|interval| all.add(interval));
        assert_eq!((all.achieved, all.latencies.histogram(None).len()), (200_000, 200_000));
        let counts = |histogram: &Histogram<u64>| -> Vec<(u64, u64)> {
            histogram.iter_recorded().map(|it| (it.value_iterated_to(), it.count_at_value())).collect()
        };
        assert_eq!(counts(&all.latencies.histogram(Some(LoadKind::Get))), counts(&gets));
    }
}
