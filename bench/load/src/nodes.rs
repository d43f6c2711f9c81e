//! What the nodes of a ringraft cluster say about themselves during a run.

use std::collections::BTreeMap;
use std::ops::Range;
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
#[allow(missing_docs, reason = "the fields mean the same in every variant")]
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
        /// Zero if it took no time.
        length_ns: u64,
        /// `None` for an event of the whole cluster.
        node: Option<u64>,
        /// What it is.
        kind: EventKind,
        /// A few words, such as `node 2 leads group 0`.
        text: String,
        /// For an election, the leaders that it replaced. For a silence, the node itself if it led a group.
        led_before: Vec<u64>,
    },
    /// A node's warning about something that its machine does not provide.
    Caveat { node: u64, text: String },
    /// Commits waited for the disk of a node.
    DiskDelay { at_ns: u64, length_ns: u64, node: u64 },
    /// Commits of a leader waited for messages.
    LinkDelay { at_ns: u64, length_ns: u64, node: u64 },
}

impl NodeNews {
    /// An event of one node that concerns no leader.
    pub fn of_node(at_ns: u64, length_ns: u64, node: u64, kind: EventKind, text: String) -> Self {
        Self::Event { at_ns, length_ns, node: Some(node), kind, text, led_before: Vec::new() }
    }
}

/// The most events of a system that are kept.
pub const EVENTS_MAX: usize = 1_000;
/// The uncertainty of the time of a node's event, in seconds.
pub const NODE_SLACK_S: f64 = 0.3;

/// Something that happened during the measurement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunEvent {
    /// Seconds of measured time: the windows of several rounds follow each other.
    pub at_s: f64,
    /// What it is.
    pub kind: EventKind,
    /// A few words, such as `node 2 leads group 0`.
    pub text: String,
    /// The duration in seconds; zero for an instantaneous event.
    #[serde(default)]
    pub length_s: f64,
    /// `None` for an event of the machine or of the whole cluster.
    pub node: Option<u64>,
    /// For steal and other programs: the percentage of the processor time that was taken.
    pub percent: Option<f64>,
    /// For an election, the leaders that it replaced. For a silence, the node itself if it led a group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub led_before: Vec<u64>,
}

impl RunEvent {
    /// `since_ns` counts from the start of the window.
    pub fn new(since_ns: u64, length_ns: u64, kind: EventKind, text: String) -> Self {
        let [at_s, length_s] = [since_ns, length_ns].map(|ns| rounded(ns as f64 / 1e9));
        Self { at_s, kind, text, length_s, node: None, percent: None, led_before: Vec::new() }
    }
}

/// How many events there were of each kind, and their seconds together.
pub(crate) type EventSums = BTreeMap<EventKind, (u64, f64)>;

fn add_up(sums: &mut EventSums, more: impl IntoIterator<Item = (EventKind, (u64, f64))>) {
    for (kind, (count, seconds)) in more {
        let sum = sums.entry(kind).or_default();
        *sum = (sum.0.saturating_add(count), rounded(sum.1 + seconds));
    }
}

/// The events of a run. If there are too many, the least important are counted but not listed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunEvents {
    /// The events that the report lists one by one.
    #[serde(rename = "events")]
    pub listed: Vec<RunEvent>,
    /// The sums of the others.
    #[serde(rename = "events_unlisted", default)]
    pub unlisted: EventSums,
}

impl RunEvents {
    /// The count and total duration of each kind of event, including the unlisted events.
    pub fn sums(&self) -> EventSums {
        let mut sums = self.unlisted.clone();
        add_up(&mut sums, self.listed.iter().map(|event| (event.kind, (1, event.length_s))));
        sums
    }

    /// Adds the events of a round that began `later_s` seconds later.
    pub fn add(&mut self, other: Self, later_s: f64) {
        self.listed
            .extend(other.listed.into_iter().map(|event| RunEvent { at_s: rounded(later_s + event.at_s), ..event }));
        add_up(&mut self.unlisted, other.unlisted);
    }

    /// Keeps at most `most` events, sorted by time, and only counts the rest. The kinds take turns in filling the list,
    /// so that a flood of one kind hides no other. Within a kind, events rank by their own length plus the length of
    /// the longest stall at their time.
    pub fn keep(&mut self, most: usize, stalls: &[Range<f64>]) {
        let weight = |event: &RunEvent| {
            let (from_s, to_s) = (event.at_s - NODE_SLACK_S, event.at_s + event.length_s + NODE_SLACK_S);
            let near = stalls.iter().filter(|stall| stall.start <= to_s && from_s <= stall.end);
            near.map(|stall| stall.end - stall.start).fold(0.0, f64::max)
                + event.length_s * event.percent.unwrap_or(100.0) / 100.0
        };
        if self.listed.len() > most {
            self.listed.sort_by_cached_key(|event| (-weight(event) * 1e6) as i64);
            let mut counts = BTreeMap::new();
            let rank =
                |event: RunEvent| (*counts.entry(event.kind).and_modify(|count| *count += 1).or_insert(0), event);
            let mut ranked: Vec<(usize, RunEvent)> = self.listed.drain(..).map(rank).collect();
            ranked.sort_by_key(|it| it.0);
            add_up(&mut self.unlisted, ranked.drain(most..).map(|(_, event)| (event.kind, (1, event.length_s))));
            self.listed = ranked.into_iter().map(|it| it.1).collect();
        }
        self.listed.sort_by(|one, other| one.at_s.total_cmp(&other.at_s));
    }
}

/// The kinds of events on the time axis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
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
    /// The cores were busy, much of it with programs other than the servers and the generator.
    OtherPrograms,
    /// A node's disk was slow to flush its log, while the node was running.
    SlowFlush,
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
            Self::OtherPrograms => "other programs",
            Self::SlowFlush => "slow flush",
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
        let mut events = RunEvents { listed: events, ..RunEvents::default() };
        events.keep(EVENTS_MAX, &[]);
        assert!(events.listed.len() == EVENTS_MAX && events.listed.ends_with(&late));
        assert_eq!(events.sums()[&EventKind::DiskStall], (2_001, 40.9));
    }
}
