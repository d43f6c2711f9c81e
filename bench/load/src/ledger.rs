//! Records, for each tenth of a second of a round, how long operations waited and how much time each suspect cost.
//!
//! ```text
//!   slot                  41     42     43     44
//!   longest wait, ms       2      3     96      2
//!   cores, ms lost         8     11      9     10
//!   disk of node 1         0     40     51      0
//! ```
//! It keeps the calm slots too, because only they show what is usual. `reporting/causes.rs` draws the conclusions.
//!
//! Invariants: times are seconds since the window began, and what lies before that is dropped. A slot takes 24 bytes,
//! and 4 more for each suspect, so a day takes about 50 MB.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

/// The length of a slot in seconds. The machine is sampled at the same pace.
pub const SLOT_S: f64 = 0.1;

/// Something that can make operations wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Suspect {
    /// The hypervisor gave a core to another guest.
    Steal,
    /// A thread of the servers or the generator was ready to run, and had no core.
    Cores,
    /// A load thread did not come back in time from its sleep or its own work.
    Generator,
    /// A commit waited for the flush of a node that was running.
    Disk,
    /// The generator's own flush beside the servers' data was slow.
    BareDisk,
    /// A commit waited for messages between two nodes that were both running.
    Link,
    /// A node did not answer. The events of a run know these times, so the ledger has none.
    SilentNode,
    /// A node worked on a long task. The ledger knows when, but not what that cost.
    Background,
}

/// Time that a suspect has cost, by the run's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delay {
    /// What has cost the time.
    pub suspect: Suspect,
    /// `None` if it concerns no single node.
    pub node: Option<u64>,
    /// The span in which the time was lost.
    pub span_ns: Range<u64>,
    /// A sample tells only how much of its span was lost, and not which part.
    pub lost_ns: u64,
}

impl Delay {
    /// A delay that fills its span.
    pub fn throughout(suspect: Suspect, node: Option<u64>, span_ns: Range<u64>) -> Self {
        Self { suspect, node, lost_ns: span_ns.end.saturating_sub(span_ns.start), span_ns }
    }
}

/// The operations that ended in one slot.
#[derive(Clone, Debug, Default)]
pub struct EndedWaits {
    /// The longest wait; empty if no operation ended.
    pub longest: Range<f64>,
    /// Whether any of them failed.
    pub has_failure: bool,
}

/// The record of one round.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// When the window began, by the run's clock.
    window_start_ns: u64,
    /// When it began on the report's time axis, where the windows of several rounds follow each other.
    pub placed_at_s: f64,
    /// One for each slot.
    pub waits: Vec<EndedWaits>,
    /// The seconds lost in each slot, by suspect and node.
    pub lost_s: BTreeMap<(Suspect, Option<u64>), Vec<f32>>,
    /// For each background task: which node worked on it, and when.
    pub tasks: BTreeMap<String, Vec<(u64, Range<f64>)>>,
}

/// The slots that a span touches.
pub fn slots(span: &Range<f64>) -> Range<usize> {
    // The cast turns a negative time into slot 0.
    let slot = |at_s: f64| (at_s / SLOT_S) as usize;
    slot(span.start)..slot(span.end) + 1
}

impl Ledger {
    /// An empty ledger for a window that begins at this time of the run's clock.
    pub fn new(window_start_ns: u64) -> Self {
        Self { window_start_ns, ..Self::default() }
    }

    /// Records the wait of an operation, from its intended start to its end.
    pub fn add_wait(&mut self, wait: Range<f64>, has_failed: bool) {
        let slot = slots(&wait).end - 1;
        if self.waits.len() <= slot {
            self.waits.resize(slot + 1, EndedWaits::default());
        }

        let ended = &mut self.waits[slot];
        ended.has_failure |= has_failed;
        if wait.end - wait.start > ended.longest.end - ended.longest.start {
            ended.longest = wait;
        }
    }

    /// Spreads a delay evenly over the slots of its span, which must not reach into the future.
    pub fn add_delay(&mut self, delay: &Delay) {
        let seconds = |at_ns: u64| (at_ns as f64 - self.window_start_ns as f64) / 1e9;
        let span = seconds(delay.span_ns.start)..seconds(delay.span_ns.end);
        if span.is_empty() || span.end <= 0.0 || delay.lost_ns == 0 {
            return;
        }

        let touched = slots(&span);
        let series = self.lost_s.entry((delay.suspect, delay.node)).or_default();
        if series.len() < touched.end {
            series.resize(touched.end, 0.0);
        }

        let lost_share = delay.lost_ns as f64 / 1e9 / (span.end - span.start);
        for slot in touched {
            let slot_start_s = slot as f64 * SLOT_S;
            let overlap_s = span.end.min(slot_start_s + SLOT_S) - span.start.max(slot_start_s);
            series[slot] += (overlap_s.max(0.0) * lost_share) as f32;
        }
    }

    /// Records that a node worked on a background task, in seconds of the window.
    pub fn add_task(&mut self, task: &str, node: u64, span: Range<f64>) {
        self.tasks.entry(task.to_owned()).or_default().push((node, span));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn a_delay_is_spread_over_its_slots_and_the_warm_up_is_dropped() {
        let mut ledger = Ledger::new(1_000 * MS);
        ledger.add_delay(&Delay::throughout(Suspect::Disk, Some(1), 0..900 * MS));
        ledger.add_delay(&Delay::throughout(Suspect::Disk, Some(1), 950 * MS..1_130 * MS));
        ledger.add_delay(&Delay {
            suspect: Suspect::Disk,
            node: Some(1),
            span_ns: 1_250 * MS..1_350 * MS,
            lost_ns: 20 * MS,
        });

        let lost_ms = ledger.lost_s[&(Suspect::Disk, Some(1))].iter().map(|lost_s| (lost_s * 1e3).round());
        assert_eq!(lost_ms.collect::<Vec<_>>(), [100.0, 30.0, 10.0, 10.0]);
    }
}
