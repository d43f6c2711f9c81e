//! Finds in the nodes' timestamps the disks and links for which commits waited, and when.
//!
//! # The problem
//!
//! A node that is frozen for 2 s in the middle of a commit shows a flush or a round trip of 2 s, though neither disk nor
//! link was at fault. So a step counts only as far as the shards at its ends were running. For flushes, a shard tells
//! that in its status. For messages, the evidence is *signs of life*: it stamped other entries, or answered the watch.
//!
//! ```text
//!   messages        |------------------ 100 ms ------------------|
//!   a slow link     ..  .. ... . ..  ... .. . ..  ... .. ... . ...     longest gap   3 ms: 95 ms count
//!   a frozen node   .                                            .     longest gap 100 ms: nothing counts
//! ```
//!
//! # Invariants
//!
//! - A *delay* is reported only for the disk or link that completed a majority. The pause of one disk among three delays
//!   nobody, and is merely an event.
//! - No moment is reported twice for one disk or link, however many entries waited in it.
//! - It reads no clock, and forgets all that is older than [`KEPT_NS`].

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::ops::Range;

use ringraft_load::figures::time;
use ringraft_load::nodes::{EventKind, NodeNews};
use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::EntryTimes;

const MS: u64 = 1_000_000;
/// This much of a commit is usual, and never counts. It is half of the p99 that needs an explanation.
const USUAL_NS: u64 = 5 * MS;
/// A flush that is overdue for this long is an event.
const EVENT_NS: u64 = 50 * MS;
/// A commit is judged this long after it ended. Each shard is asked for its timestamps at least once a second.
const NEWS_NS: u64 = 2_000 * MS;
/// The times of all entries are kept only until their commits have been judged, because they are many.
const ENTRIES_KEPT_NS: u64 = 3 * NEWS_NS;
/// Of a longer commit, only this much can count.
const KEPT_NS: u64 = 30_000 * MS;
/// A node's clock is compared with the run's by this many statuses. Older ones would hide a drift.
const CLOCK_READINGS: usize = 16;

/// A node and one of its shards. A group is on the shard with the same number on every node.
type Shard = (u64, u16);

/// What a span of time is reported as.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Finding {
    SlowFlush,
    DiskDelay,
    LinkDelay,
}

/// A finding, its node and its time. Like all times here, those are nanoseconds of the run's clock.
type Found = (Finding, u64, Range<u64>);

/// A commit that took longer than usual.
struct SlowCommit {
    leader: Shard,
    entry: EntryTimes,
    span_ns: Range<u64>,
}

/// What is known of one shard.
#[derive(Default)]
struct ShardPast {
    /// By how many nanoseconds its clock was ahead of the run's at least, in each of its latest statuses.
    leads_ns: VecDeque<i128>,
    /// The milliseconds in which it gave a sign of life.
    signs_ms: BTreeSet<u64>,
    /// From when it had an entry until that was durable, by group and index.
    stored_ns: HashMap<(u32, u64), Range<u64>>,
    /// The times in which its flushes were overdue, the oldest first.
    overdue_ns: VecDeque<Range<u64>>,
    /// The end of the newest of them by the shard's own clock, since several statuses have each.
    overdue_until_us: u64,
}

impl ShardPast {
    /// Converts a time of the shard's clock, from an answer that arrived at `at_ns`. `None` before its first status.
    fn run_ns(&self, node_us: u64, at_ns: u64) -> Option<u64> {
        // The status that was under way for the shortest time shows the greatest lead, and is closest to the truth.
        let lead_ns = self.leads_ns.iter().max()?;

        // Whatever a node says, nothing has happened after its answer came.
        Some((i128::from(node_us) * 1_000 - lead_ns).clamp(0, at_ns.into()) as u64)
    }

    /// The longest gap between two signs of life in a span.
    fn longest_gap_ns(&self, span_ns: &Range<u64>) -> u64 {
        let inside_ns = self.signs_ms.range(span_ns.start / MS..span_ns.end / MS).map(|sign_ms| sign_ms * MS);

        let mut previous_ns = span_ns.start;
        let mut longest_ns = 0;
        for sign_ns in inside_ns.chain([span_ns.end]) {
            longest_ns = longest_ns.max(sign_ns.saturating_sub(previous_ns));
            previous_ns = previous_ns.max(sign_ns);
        }
        longest_ns
    }

    fn forget(&mut self, now_ns: u64) {
        let oldest_ns = now_ns.saturating_sub(KEPT_NS);
        self.signs_ms = self.signs_ms.split_off(&(oldest_ns / MS));
        self.overdue_ns.retain(|span_ns| span_ns.end >= oldest_ns);
        self.stored_ns.retain(|_, span_ns| span_ns.end >= now_ns.saturating_sub(ENTRIES_KEPT_NS));
    }
}

#[derive(Default)]
pub(super) struct SlowSteps {
    shards: BTreeMap<Shard, ShardPast>,
    waiting: Vec<SlowCommit>,
    found: Vec<Found>,
    /// Until when each finding has been reported for each node.
    reported_ns: BTreeMap<(Finding, u64), u64>,
    /// When the next commits are judged.
    due_ns: u64,
}

impl SlowSteps {
    pub(super) fn sign_of_life(&mut self, shard: Shard, at_ns: u64) {
        self.shards.entry(shard).or_default().signs_ms.insert(at_ns / MS);
    }

    /// Takes the clock and the slow flushes from a status that arrived at `at_ns`.
    pub(super) fn status(&mut self, at_ns: u64, status: &ShardReport) {
        let past = self.shards.entry((status.node, status.shard)).or_default();
        if past.leads_ns.len() == CLOCK_READINGS {
            past.leads_ns.pop_front();
        }
        past.leads_ns.push_back(i128::from(status.now_us) * 1_000 - i128::from(at_ns));

        // The clock of a machine that has booted anew is behind all that was seen before.
        past.overdue_until_us = past.overdue_until_us.min(status.now_us);

        for &[start_us, end_us] in &status.slow_flushes_us {
            if end_us > past.overdue_until_us
                && let Some((start_ns, end_ns)) = past.run_ns(start_us, at_ns).zip(past.run_ns(end_us, at_ns))
            {
                past.overdue_until_us = end_us;
                past.overdue_ns.push_back(start_ns..end_ns);
                self.found.push((Finding::SlowFlush, status.node, start_ns..end_ns));
            }
        }
    }

    /// Takes the timestamps of a shard's entries, which arrived at `at_ns`.
    pub(super) fn times(&mut self, shard: Shard, entries: &[EntryTimes], at_ns: u64) {
        let past = self.shards.entry(shard).or_default();

        for entry in entries {
            // A stage that the entry has not reached has the time 0. Only a leader stamps an entry as applied.
            let stamps_us = [entry.begun_us, entry.durable_us, entry.applied_us];
            let stamps_ns = stamps_us.map(|us| past.run_ns(us, at_ns).filter(|_| us > 0));
            let [Some(begun_ns), durable_ns, applied_ns] = stamps_ns else { continue };

            past.signs_ms.extend(stamps_ns.into_iter().flatten().map(|stamp_ns| stamp_ns / MS));
            if let Some(durable_ns) = durable_ns {
                past.stored_ns.insert((entry.group, entry.index), begun_ns..durable_ns);
            }
            if let Some(applied_ns) = applied_ns.filter(|applied_ns| *applied_ns > begun_ns + USUAL_NS) {
                self.waiting.push(SlowCommit { leader: shard, entry: *entry, span_ns: begun_ns..applied_ns });
            }
        }
    }

    /// Judges the commits about which all shards must have reported by now.
    pub(super) fn take_ready(&mut self, now_ns: u64) -> Vec<NodeNews> {
        // Forgetting passes over all entries, so it is not done for every answer.
        if now_ns < self.due_ns {
            return Vec::new();
        }
        self.due_ns = now_ns.saturating_add(NEWS_NS / 2);

        let is_ready = |commit: &mut SlowCommit| commit.span_ns.end + NEWS_NS <= now_ns;
        let ready: Vec<SlowCommit> = self.waiting.extract_if(.., is_ready).collect();
        let mut found = std::mem::take(&mut self.found);
        for commit in &ready {
            self.judge(commit, &mut found);
        }

        for past in self.shards.values_mut() {
            past.forget(now_ns);
        }
        self.report(found)
    }

    /// Adds the parts of a commit that a disk or a link has cost.
    fn judge(&self, commit: &SlowCommit, found: &mut Vec<Found>) {
        let SlowCommit { leader, entry, span_ns } = commit;

        // Nothing tells how much of the span the entry spent in its leader's backlog, when it was already committed.
        if entry.decided_by == leader.0 {
            return;
        }

        // Without the times of the node that completed the majority, nothing tells its disk from the link.
        let decider = if entry.decided_by == 0 { *leader } else { (entry.decided_by, leader.1) };
        let Some(past) = self.shards.get(&decider) else { return };
        let Some(stored_ns) = past.stored_ns.get(&(entry.group, entry.index)) else { return };

        let first_overdue = past.overdue_ns.partition_point(|overdue_ns| overdue_ns.end <= stored_ns.start);
        for overdue_ns in past.overdue_ns.range(first_overdue..).take_while(|it| it.start < stored_ns.end) {
            let waited_ns = overdue_ns.start.max(stored_ns.start)..overdue_ns.end.min(stored_ns.end);
            found.push((Finding::DiskDelay, decider.0, waited_ns));
        }

        // The messages took what the follower's flush leaves of the commit, and both ends must have been running.
        if decider != *leader {
            let gap_ns = past.longest_gap_ns(span_ns).max(self.shards[leader].longest_gap_ns(span_ns));
            let excused_ns = gap_ns.max(USUAL_NS) + stored_ns.end.saturating_sub(stored_ns.start);
            found.push((Finding::LinkDelay, leader.0, span_ns.start + excused_ns..span_ns.end));
        }
    }

    /// Turns findings into news, and leaves out the moments that have been reported.
    fn report(&mut self, mut found: Vec<Found>) -> Vec<NodeNews> {
        found.sort_by_key(|(_, _, span_ns)| span_ns.start);

        let mut news = Vec::new();
        for (finding, node, span_ns) in found {
            let reported_ns = self.reported_ns.entry((finding, node)).or_default();
            let at_ns = span_ns.start.max(*reported_ns);
            let length_ns = span_ns.end.saturating_sub(at_ns);

            let shortest_ns = if finding == Finding::SlowFlush { EVENT_NS } else { 1 };
            if length_ns < shortest_ns {
                continue;
            }
            *reported_ns = span_ns.end;

            news.push(match finding {
                Finding::DiskDelay => NodeNews::DiskDelay { at_ns, length_ns, node },
                Finding::LinkDelay => NodeNews::LinkDelay { at_ns, length_ns, node },
                Finding::SlowFlush => {
                    let text = format!("a flush of node {node} was overdue for {}", time(length_ns as f64 / 1e3));
                    NodeNews::of_node(at_ns, length_ns, node, EventKind::SlowFlush, text)
                }
            });
        }
        news
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The clock of node `n` is `n` hours ahead of the run's.
    fn node_us(node: u64, run_ms: u64) -> u64 {
        node * 3_600_000_000 + run_ms * 1_000
    }

    /// Node 1 leads, and begins an entry at each of these milliseconds. `path` tells when node 2 gets it, when it is
    /// durable there, and when the leader hears of that. The leader's own flush ends at `own_flush`. `overdue` is a node
    /// that reports a slow flush in [`PAUSE`].
    fn found(
        begun_ms: impl Iterator<Item = u64>,
        path: impl Fn(u64) -> [u64; 3],
        own_flush: impl Fn(u64) -> u64,
        overdue: Option<u64>,
    ) -> Vec<String> {
        let mut steps = SlowSteps::default();
        for node in [1, 2] {
            let slow_flush_us = [PAUSE.start + 5, PAUSE.end].map(|ms| node_us(node, ms));
            let slow_flushes_us = Vec::from_iter((overdue == Some(node)).then_some(slow_flush_us));
            let status = |ms| ShardReport {
                node,
                now_us: node_us(node, ms),
                slow_flushes_us: slow_flushes_us.clone(),
                ..ShardReport::default()
            };

            // The second status was under way for long, and must not shift the clock.
            steps.status(1_500 * MS, &status(1_500));
            steps.status(2_300 * MS, &status(2_000));
        }

        for begun in begun_ms {
            let [received, durable, applied] = path(begun);
            let times = |node, from, to| EntryTimes {
                group: 0,
                index: begun,
                begun_us: node_us(node, from),
                submitted_us: node_us(node, from),
                durable_us: node_us(node, to),
                applied_us: 0,
                decided_by: 0,
            };
            let led =
                EntryTimes { applied_us: node_us(1, applied), decided_by: 2, ..times(1, begun, own_flush(begun)) };
            steps.times((1, 0), &[led], 4_000 * MS);
            steps.times((2, 0), &[times(2, received, durable)], 4_000 * MS);
        }

        // Add up the pieces of each finding.
        let mut sums_ms: BTreeMap<String, u64> = BTreeMap::new();
        for news in steps.take_ready(u64::MAX) {
            let (name, length_ns) = match news {
                NodeNews::DiskDelay { node, length_ns, .. } => (format!("disk {node}"), length_ns),
                NodeNews::LinkDelay { node, length_ns, .. } => (format!("link {node}"), length_ns),
                NodeNews::Event { node: Some(node), length_ns, .. } => (format!("event {node}"), length_ns),
                other => panic!("{other:?}"),
            };
            *sums_ms.entry(name).or_default() += length_ns / MS;
        }
        sums_ms.into_iter().map(|(name, ms)| format!("{name}: {ms}")).collect()
    }

    const PAUSE: Range<u64> = 1_100..1_200;

    fn after_pause(begun: u64) -> u64 {
        if PAUSE.contains(&begun) { PAUSE.end } else { begun + 1 }
    }

    #[test]
    fn the_disk_that_a_majority_waited_for_is_a_delay() {
        let path = |begun| [begun, after_pause(begun), after_pause(begun)];
        assert_eq!(found(1_000..1_300, path, |begun| begun + 1, Some(2)), ["disk 2: 95", "event 2: 95"]);
    }

    #[test]
    fn a_disk_that_nobody_waited_for_is_only_an_event() {
        assert_eq!(found(1_000..1_300, |begun| [begun, begun + 1, begun + 1], after_pause, Some(1)), ["event 1: 95"]);
    }

    #[test]
    fn late_messages_between_running_nodes_are_the_link() {
        let path = |begun| [begun + 40, begun + 41, begun + 41];
        let found = found(1_000..1_300, path, |begun| begun + 1, None);

        // It counts from the follower's first sign of life, at 1,041 ms, to the last commit.
        assert_eq!(found, ["link 1: 299"]);
    }

    #[test]
    fn a_frozen_node_is_neither_a_disk_nor_a_link() {
        // The leader is frozen with one entry in flight, and begins none meanwhile.
        let begun = (1_000..=PAUSE.start).chain(PAUSE.end..1_300);
        assert_eq!(found(begun, |begun| [begun, begun + 1, after_pause(begun)], after_pause, None), [""; 0]);

        // The follower is frozen in a flush, and receives the later entries only afterwards.
        let path = |begun| {
            let received = if begun == PAUSE.start { begun } else { after_pause(begun) };
            [received, after_pause(begun), after_pause(begun)]
        };
        assert_eq!(found(1_000..1_300, path, |begun| begun + 1, None), [""; 0]);
    }

    #[test]
    fn an_entry_behind_a_backlog_blames_no_disk() {
        let delays = |decided_by| {
            let mut steps = SlowSteps::default();
            let slow_flushes_us = vec![[10_000, 40_000]];
            steps.status(50 * MS, &ShardReport { node: 1, now_us: 50_000, slow_flushes_us, ..ShardReport::default() });

            let (begun_us, durable_us, applied_us) = (5_000, 40_000, 41_000);
            let entry =
                EntryTimes { group: 0, index: 1, begun_us, submitted_us: begun_us, durable_us, applied_us, decided_by };
            steps.times((1, 0), &[entry], 50 * MS);
            steps.take_ready(u64::MAX).len()
        };
        assert_eq!((delays(0), delays(1)), (1, 0));
    }

    #[test]
    fn absurd_timestamps_stay_within_the_run() {
        let stamps = [0, 1, 7_000, u64::MAX];
        for now_us in stamps {
            let mut steps = SlowSteps::default();
            let slow_flushes_us = stamps.iter().flat_map(|from| stamps.map(|to| [*from, to])).collect();
            steps.status(10 * MS, &ShardReport { node: 1, now_us, slow_flushes_us, ..ShardReport::default() });
            steps.status(10 * MS, &ShardReport { node: 2, now_us, ..ShardReport::default() });
            for number in 0..512 {
                let [begun_us, submitted_us, durable_us, applied_us] =
                    [0, 2, 4, 6].map(|bit| stamps[number >> bit & 3]);
                let decided_by = 2 * (number as u64 >> 8);
                let entry = EntryTimes {
                    group: 0,
                    index: number as u64,
                    begun_us,
                    submitted_us,
                    durable_us,
                    applied_us,
                    decided_by,
                };
                steps.times((1, 0), &[entry], 900 * MS);
                steps.times((2, 0), &[entry], 900 * MS);
            }

            for news in steps.take_ready(u64::MAX) {
                let (NodeNews::DiskDelay { at_ns, length_ns, .. }
                | NodeNews::LinkDelay { at_ns, length_ns, .. }
                | NodeNews::Event { at_ns, length_ns, .. }) = news
                else {
                    panic!("{news:?}");
                };
                assert!(at_ns + length_ns <= 900 * MS);
            }
        }
    }
}
