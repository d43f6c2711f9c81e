//! What the nodes of a ringraft cluster say about themselves during a run.

use std::sync::atomic::AtomicBool;

use ringraft_net::wire::EntryTimes;
use serde::{Deserialize, Serialize};

use crate::clock::MonotonicClock;
use crate::figures::rounded;

/// Asks the nodes and passes on their news until the flag is set, and once more after that. It must return within about
/// a second of the flag, also if a node does not answer.
pub type WatchNodes<'a> = dyn Fn(MonotonicClock, &AtomicBool, &(dyn Fn(NodeNews) + Sync)) + Sync + 'a;

/// One piece of news. Times are nanoseconds of the run's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NodeNews {
    /// The timestamps of one shard's latest log entries. A later message about an entry replaces an earlier one.
    Times {
        /// The node.
        node: u64,
        /// The entries, by the node's own clock.
        entries: Vec<EntryTimes>,
    },
    /// What a node has used since its start, all shards together.
    Used {
        /// When it answered.
        at_ns: u64,
        /// The node.
        node: u64,
        /// CPU time of its process; `None` if it does not say.
        cpu_us: Option<u64>,
        /// Flushes of its logs.
        log_flushes: Option<u64>,
    },
    /// Something that may explain a change of latency.
    Event {
        /// When it began.
        at_ns: u64,
        /// What it is.
        kind: EventKind,
        /// A few words, such as `node 2 leads group 0`.
        text: String,
    },
    /// An event of one node.
    #[doc(hidden)]
    OfNode { at_ns: u64, length_ns: u64, node: u64, kind: EventKind, text: String },
    /// What its machine withholds from a node.
    #[doc(hidden)]
    Caveat { node: u64, text: String },
}

/// The most events of a system that are kept.
pub(crate) const EVENTS_MAX: usize = 1_000;

/// Something that happened during the measurement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct RunEvent {
    /// Seconds of measured time: the windows of several rounds follow each other.
    pub(crate) at_s: f64,
    pub(crate) kind: EventKind,
    pub(crate) text: String,
    /// Zero for a moment.
    #[serde(default)]
    pub(crate) length_s: f64,
    pub(crate) node: Option<u64>,
    /// Of steal: the share of the processor time that was taken.
    pub(crate) percent: Option<f64>,
}

impl RunEvent {
    /// `since_ns` counts from the start of the window.
    pub(crate) fn new(since_ns: u64, length_ns: u64, kind: EventKind, text: String) -> Self {
        let [at_s, length_s] = [since_ns, length_ns].map(|ns| rounded(ns as f64 / 1e9));
        Self { at_s, kind, text, length_s, node: None, percent: None }
    }
}

/// Sorts events by time. Of too many it keeps silences, elections and changes of members first, and then what took
/// most time from the machine.
pub(crate) fn keep_important(events: &mut Vec<RunEvent>) {
    let weight = |event: &RunEvent| match event.kind {
        EventKind::SilentNode | EventKind::Election | EventKind::Members => f64::INFINITY,
        _ => event.length_s * event.percent.unwrap_or(100.0),
    };
    events.sort_by(|one, other| weight(other).total_cmp(&weight(one)));
    events.truncate(EVENTS_MAX);
    events.sort_by(|one, other| one.at_s.total_cmp(&other.at_s));
}

/// The kinds of events on the time axis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum EventKind {
    /// A node did not answer for a while, or is gone.
    SilentNode,
    /// A group has a new leader or term.
    Election,
    /// A replica wrote or installed a snapshot.
    Snapshot,
    /// A node joined or left the cluster or a group.
    Members,
    /// The disk was slow to flush one block.
    DiskStall,
    /// The host took processor time away.
    Steal,
    /// A node worked on a long task. The text of the event is the task.
    Background,
}

impl EventKind {
    /// The name in legends.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::SilentNode => "silent node",
            Self::Election => "election",
            Self::Snapshot => "snapshot",
            Self::Members => "members",
            Self::DiskStall => "disk stall",
            Self::Steal => "steal",
            Self::Background => "background work",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_events_that_matter_outlast_many_small_ones() {
        let event = |at_s: u64, length_ns, kind| RunEvent::new(at_s * 1_000_000_000, length_ns, kind, String::new());
        let mut events: Vec<RunEvent> = (0..2_000).map(|at_s| event(at_s, 20_000_000, EventKind::DiskStall)).collect();
        let late = [event(3_000, 900_000_000, EventKind::DiskStall), event(3_001, 0, EventKind::Election)];
        events.extend(late.clone());
        keep_important(&mut events);
        assert!(events.len() == EVENTS_MAX && events.ends_with(&late));
    }
}
