//! Turns the answers of shards into news: what each node has used, and events.
//!
//! Invariants: it reads no clock and does no I/O. The state found by the first poll produces no event. A *fact*, which
//! is a change to one node in one group, is reported once, however many replicas report it. Facts of one kind about one
//! node that follow each other closely are one event.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use ringraft_load::nodes::{EventKind, NodeNews};
use ringraft_net::status_report::{ReplicaReport, ShardReport};
use ringraft_net::wire::Topology;

/// A node is silent if an answer takes this much longer than its fastest.
const SILENCE_NS: u64 = 100_000_000;
/// An event is reported once no fact has been added to it for this long. This exceeds the usual pause between statuses.
const QUIET_NS: u64 = 750_000_000;
/// An event is reported at the latest this long after its first fact was received.
const GATHERING_NS_MAX: u64 = 2_000_000_000;

/// What happened to a node in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    Leads,
    Snapshot,
    Joins,
    Votes,
    Leaves,
}

/// An event that still gathers facts: the groups in which the same change happened to one node.
#[derive(Default)]
struct OpenEvent {
    at_ns: u64,
    first_received_ns: u64,
    last_received_ns: u64,
    groups: BTreeSet<u32>,
    /// For an election: the nodes that led these groups before.
    led_before: BTreeSet<u64>,
}

impl OpenEvent {
    fn event(&self, fact: Fact, node: u64) -> NodeNews {
        let (kind, verb) = match fact {
            Fact::Leads => (EventKind::Election, "leads"),
            Fact::Snapshot => (EventKind::Snapshot, "has a new snapshot of"),
            Fact::Joins => (EventKind::Members, "joins"),
            Fact::Votes => (EventKind::Members, "becomes a voter of"),
            Fact::Leaves => (EventKind::Members, "leaves"),
        };
        let more = if fact == Fact::Leads { "more " } else { "" };
        let text = match (self.groups.first(), self.groups.len()) {
            (Some(group), 1) => format!("node {node} {verb} group {group}"),
            (_, count) => format!("node {node} {verb} {count} {more}groups"),
        };
        of_node(self.at_ns..self.at_ns, node, kind, text, self.led_before.iter().copied().collect())
    }
}

/// A node of the topology.
#[derive(Default)]
struct WatchedNode {
    /// When the node last answered, and its shortest response time, both in nanoseconds.
    answered: Option<(u64, u64)>,
    /// For each shard: when its last status came, and the flushes of its log.
    shards: BTreeMap<u16, (u64, u64)>,
    /// When the node's last status arrived, and the CPU time in µs that it stated; `None` once that is reported.
    used: Option<(u64, Option<u64>)>,
    /// The shards whose last status has not been reported.
    fresh: BTreeSet<u16>,
    /// The index of the newest snapshot of each of its replicas.
    snapshots: BTreeMap<u32, u64>,
    /// By shard: for how long each of its background tasks has been under way.
    background_us: BTreeMap<u16, BTreeMap<String, u64>>,
    /// How many groups it leads, and when another node last took one from it.
    groups_led: usize,
    deposed_ns: u64,
}

#[derive(Default)]
struct WatchedGroup {
    /// The highest term that is known to have a leader.
    term: u64,
    leader: Option<u64>,
    /// The members, as a leader last reported them, and whether they vote.
    members: Option<BTreeMap<u64, bool>>,
}

/// What is known of a cluster, and what has yet to be reported.
#[derive(Default)]
pub(super) struct News {
    started_ns: u64,
    epoch: Option<u64>,
    shards: usize,
    nodes: BTreeMap<u64, WatchedNode>,
    groups: BTreeMap<u32, WatchedGroup>,
    gathered: BTreeMap<(Fact, u64), OpenEvent>,
    /// By node and background task: the start and end of the unbroken period in which the task was seen running.
    tasks: BTreeMap<(u64, String), (u64, u64)>,
    ready: Vec<NodeNews>,
}

impl News {
    pub(super) fn new(started_ns: u64) -> Self {
        Self { started_ns, ..Self::default() }
    }

    /// Takes a topology. Returns whether it is newer than all before.
    pub(super) fn topology(&mut self, at_ns: u64, topology: &Topology) -> bool {
        if self.epoch >= Some(topology.epoch) {
            return false;
        }
        let is_first = self.epoch.replace(topology.epoch).is_none();
        self.shards = topology.shards.into();
        let members = |text| NodeNews::Event {
            at_ns,
            length_ns: 0,
            node: None,
            kind: EventKind::Members,
            text,
            led_before: Vec::new(),
        };
        let mut before = std::mem::take(&mut self.nodes);
        for id in topology.nodes.iter().map(|node| node.node) {
            let known = before.remove(&id);
            if known.is_none() && !is_first {
                self.ready.push(members(format!("node {id} joins the cluster")));
            }
            self.nodes.insert(id, known.unwrap_or_default());
        }
        for (id, node) in before {
            self.ready.extend(node.gone(id, at_ns));
            self.ready.push(members(format!("node {id} has left the cluster")));
        }
        true
    }

    /// Records when a request was sent to any shard of a node and when it was answered. A long delay becomes an event.
    pub(super) fn answer(&mut self, id: u64, asked_ns: u64, at_ns: u64) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let took_ns = at_ns.saturating_sub(asked_ns);
        let (last_ns, fastest_ns) = node.answered.unwrap_or((at_ns, took_ns));
        node.answered = Some((last_ns.max(at_ns), fastest_ns.min(took_ns)));
        if at_ns.saturating_sub(last_ns.max(asked_ns)) >= SILENCE_NS + fastest_ns {
            // Date the silence at most `SILENCE_NS` before the request: a longer pause between requests means that this
            // process was delayed, while the node may have been healthy.
            let since_ns = last_ns.max(asked_ns.saturating_sub(SILENCE_NS));
            self.ready.push(node.silence(id, since_ns..at_ns, ""));
        }
    }

    /// Takes the status of a shard.
    pub(super) fn status(&mut self, at_ns: u64, status: &ShardReport) {
        let Some(node) = self.nodes.get_mut(&status.node) else { return };
        let polled_ns = node.shards.insert(status.shard, (at_ns, status.wal.flushes)).map(|(polled_ns, _)| polled_ns);
        node.used = node.used.max(Some((at_ns, status.process_cpu_us)));
        node.fresh.insert(status.shard);
        let before = node.background_us.insert(status.shard, status.background_us.clone()).unwrap_or_default();
        for (task, _) in status.background_us.iter().filter(|(task, time_us)| before.get(*task) != Some(time_us)) {
            if let Some(polled_ns) = polled_ns {
                self.tasks.entry((status.node, task.replace('_', " "))).or_insert((polled_ns, at_ns)).1 = at_ns;
            }
        }
        let mut facts = Vec::new();
        let mut successions = Vec::new();
        for replica in &status.groups {
            let snapshot_index = node.snapshots.insert(replica.group, replica.snapshot_index).unwrap_or(0);
            // A status shows a snapshot only once it is finished, so date the snapshot at the previous poll.
            if let Some(polled_ns) = polled_ns.filter(|_| replica.snapshot_index > snapshot_index) {
                facts.push((Fact::Snapshot, status.node, replica.group, polled_ns, None));
            }
            let group = self.groups.entry(replica.group).or_default();
            if let Some(leader) = replica.leader.filter(|_| replica.term > group.term) {
                group.term = replica.term;
                let age_us = replica.leader_since_us.map_or(0, |since_us| status.now_us.saturating_sub(since_us));
                let since_ns = at_ns.saturating_sub(age_us.saturating_mul(1_000)).max(polled_ns.unwrap_or(0));
                let predecessor = group.leader.replace(leader);
                successions.push((predecessor, leader, since_ns));
                if since_ns > self.started_ns {
                    facts.push((Fact::Leads, leader, replica.group, since_ns, predecessor));
                }
            }
            // Take the members only from the leader of the newest term, because followers learn of changes late.
            if replica.leader == Some(status.node) && replica.term == group.term {
                facts.extend(
                    group.changes(replica).into_iter().map(|(fact, id)| (fact, id, replica.group, at_ns, None)),
                );
            }
        }
        for (predecessor, leader, since_ns) in successions {
            self.pass_leadership(predecessor, leader, since_ns);
        }
        for (fact, id, group, since_ns, predecessor) in facts {
            let new = OpenEvent { at_ns, first_received_ns: at_ns, ..OpenEvent::default() };
            let gathered = self.gathered.entry((fact, id)).or_insert(new);
            (gathered.at_ns, gathered.last_received_ns) = (gathered.at_ns.min(since_ns), at_ns);
            gathered.groups.insert(group);
            gathered.led_before.extend(predecessor.filter(|predecessor| *predecessor != id));
        }
    }

    fn pass_leadership(&mut self, predecessor: Option<u64>, leader: u64, since_ns: u64) {
        if let Some(node) = predecessor.and_then(|id| self.nodes.get_mut(&id)) {
            node.groups_led = node.groups_led.saturating_sub(1);
            node.deposed_ns = node.deposed_ns.max(since_ns);
        }
        if let Some(node) = self.nodes.get_mut(&leader) {
            node.groups_led += 1;
        }
    }

    /// The news that need not wait for more answers.
    pub(super) fn take_ready(&mut self, now_ns: u64) -> Vec<NodeNews> {
        for (id, node) in self.nodes.iter_mut().filter(|(_, node)| node.fresh.len() >= self.shards) {
            node.fresh.clear();
            let log_flushes = node.shards.values().try_fold(0, |sum: u64, (_, flushes)| sum.checked_add(*flushes));
            let used = node.used.take().map(|(at_ns, cpu_us)| NodeNews::Used { at_ns, node: *id, cpu_us, log_flushes });
            self.ready.extend(used);
        }
        self.gathered.retain(|&(fact, id), gathered| {
            let waits =
                now_ns < (gathered.last_received_ns + QUIET_NS).min(gathered.first_received_ns + GATHERING_NS_MAX);
            if !waits {
                self.ready.push(gathered.event(fact, id));
            }
            waits
        });
        for ((node, text), (at_ns, end_ns)) in self.tasks.extract_if(.., |_, (_, end_ns)| now_ns >= *end_ns + QUIET_NS)
        {
            let length_ns = end_ns.saturating_sub(at_ns);
            self.ready.push(NodeNews::of_node(at_ns, length_ns, node, EventKind::Background, text));
        }
        std::mem::take(&mut self.ready)
    }

    /// Returns all remaining news of a watch that was stopped at `stopped_ns`.
    pub(super) fn finish(mut self, stopped_ns: u64) -> Vec<NodeNews> {
        self.ready.extend(self.nodes.iter().filter_map(|(id, node)| node.gone(*id, stopped_ns)));
        self.take_ready(u64::MAX)
    }
}

impl WatchedNode {
    /// The event for a node that is still silent when its watch ends at `end_ns`; `None` if it answered recently.
    fn gone(&self, id: u64, end_ns: u64) -> Option<NodeNews> {
        let (at_ns, fastest_ns) = self.answered?;
        let is_gone = end_ns.saturating_sub(at_ns) >= 2 * SILENCE_NS + fastest_ns;
        is_gone.then(|| self.silence(id, at_ns..end_ns, " and was not heard again"))
    }

    fn silence(&self, id: u64, span_ns: Range<u64>, ending: &str) -> NodeNews {
        let length = match (span_ns.end - span_ns.start) / 1_000_000 {
            ms @ ..1_000 => format!("{ms} ms"),
            ms => format!("{:.1} s", ms as f64 / 1e3),
        };
        let text = format!("node {id} did not answer for {length}{ending}");

        // A silence is reported at its end, when the node may have lost its groups because of it.
        let has_led = self.groups_led > 0 || self.deposed_ns >= span_ns.start;
        of_node(span_ns, id, EventKind::SilentNode, text, if has_led { vec![id] } else { Vec::new() })
    }
}

impl WatchedGroup {
    /// Takes the members from the leader's replica. Returns what has happened to which node.
    fn changes(&mut self, replica: &ReplicaReport) -> Vec<(Fact, u64)> {
        let voters = replica.voters.iter().map(|id| (*id, true));
        let now: BTreeMap<u64, bool> = replica.learners.iter().map(|id| (*id, false)).chain(voters).collect();
        let mut changes = Vec::new();
        if let Some(before) = &self.members {
            changes.extend(before.keys().filter(|id| !now.contains_key(id)).map(|id| (Fact::Leaves, *id)));
            changes.extend(now.iter().filter_map(|(id, votes)| match (before.get(id), votes) {
                (None, false) => Some((Fact::Joins, *id)),
                (None | Some(false), true) => Some((Fact::Votes, *id)),
                (Some(_), _) => None,
            }));
        }
        self.members = Some(now);
        changes
    }
}

fn of_node(span_ns: Range<u64>, node: u64, kind: EventKind, text: String, led_before: Vec<u64>) -> NodeNews {
    let at_ns = span_ns.start;
    let length_ns = span_ns.end - span_ns.start;
    NodeNews::Event { at_ns, length_ns, node: Some(node), kind, text, led_before }
}

#[cfg(test)]
mod tests {
    use ringraft_net::status_report::WalReport;
    use ringraft_net::wire::NodeInfo;

    use super::*;

    const MS: u64 = 1_000_000;

    fn topology(epoch: u64, ids: &[u64]) -> Topology {
        let nodes = ids.iter().map(|&node| NodeInfo { node, addresses: Vec::new() }).collect();
        Topology { epoch, shards: 2, nodes, ..Topology::default() }
    }

    /// A watch of three nodes that starts at 1,000 ms.
    fn started() -> News {
        let mut news = News::new(1_000 * MS);
        assert!(news.topology(1_000 * MS, &topology(1, &[1, 2, 3])));
        news
    }

    fn led(leader: u64, term: u64, since_ms: u64) -> ReplicaReport {
        let leader_since_us = Some(since_ms * 1_000);
        ReplicaReport { term, leader: Some(leader), leader_since_us, voters: vec![1, 2, 3], ..ReplicaReport::default() }
    }

    /// A node reports this replica for each of `groups` groups.
    fn report(news: &mut News, at_ms: u64, node: u64, groups: u32, replica: &ReplicaReport) {
        let groups = (0..groups).map(|group| ReplicaReport { group, ..replica.clone() }).collect();
        news.status(at_ms * MS, &ShardReport { node, now_us: at_ms * 1_000, groups, ..ShardReport::default() });
    }

    fn events(news: Vec<NodeNews>) -> Vec<String> {
        let shown = |news| match news {
            NodeNews::Event { at_ns, text, .. } => Some(format!("{}: {text}", at_ns / MS)),
            _ => None,
        };
        news.into_iter().filter_map(shown).collect()
    }

    #[test]
    fn the_first_look_is_no_event_even_if_a_node_lags() {
        let mut news = started();
        report(&mut news, 1_010, 3, 1, &led(3, 1, 100));
        report(&mut news, 1_020, 1, 1, &ReplicaReport { snapshot_index: 70, ..led(1, 2, 900) });
        news.answer(1, 1_000 * MS, 1_900 * MS);
        assert_eq!(events(news.finish(2_000 * MS)), [""; 0]);
    }

    #[test]
    fn an_election_is_reported_once_with_the_time_of_the_node() {
        let mut news = started();
        (1..=3).for_each(|node| report(&mut news, 1_100, node, 1, &led(1, 1, 0)));
        (2..=3).for_each(|node| report(&mut news, 1_200, node, 1, &led(2, 2, 1_150)));
        assert_eq!(events(news.take_ready(1_700 * MS)), [""; 0], "more groups may follow");
        assert_eq!(events(news.take_ready(1_950 * MS)), ["1150: node 2 leads group 0"]);
        report(&mut news, 2_000, 1, 1, &led(2, 2, 1_990));
        report(&mut news, 2_100, 2, 1, &led(2, 3, 2_090));
        assert_eq!(events(news.finish(2_200 * MS)), ["2090: node 2 leads group 0"]);
    }

    #[test]
    fn a_silence_and_an_election_tell_who_led() {
        let mut news = started();
        report(&mut news, 1_100, 2, 1, &led(1, 1, 0));
        (1..=3).for_each(|node| news.answer(node, 1_099 * MS, 1_100 * MS));

        // Nodes 1 and 3 fall silent, and node 2 takes over. Later node 1 is silent again, as a follower.
        report(&mut news, 1_600, 2, 1, &led(2, 2, 1_500));
        for (node, asked_ms, at_ms) in [(1, 1_200, 1_900), (3, 1_200, 1_900), (1, 2_000, 2_500)] {
            news.answer(node, asked_ms * MS, at_ms * MS);
        }

        let concerning_leaders = news.take_ready(3_000 * MS).into_iter().filter_map(|news| match news {
            NodeNews::Event { text, led_before, .. } if !led_before.is_empty() => {
                Some(format!("{text}: {led_before:?}"))
            }
            _ => None,
        });
        let expected = ["node 1 did not answer for 800 ms: [1]", "node 2 leads group 0: [1]"];
        assert_eq!(concerning_leaders.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn many_groups_at_once_are_one_event() {
        let mut news = started();
        report(&mut news, 1_100, 2, 120, &led(1, 1, 0));
        report(&mut news, 1_200, 2, 50, &led(2, 2, 1_150));
        report(&mut news, 1_300, 2, 120, &ReplicaReport { snapshot_index: 9, ..led(2, 2, 1_250) });
        let expected = ["1150: node 2 leads 120 more groups", "1200: node 2 has a new snapshot of 120 groups"];
        assert_eq!(events(news.finish(1_300 * MS)), expected);
    }

    #[test]
    fn a_background_task_is_one_event_while_its_time_grows() {
        let mut news = started();
        for (at_ms, time_us) in [(1_000, 7), (1_500, 7), (2_000, 8), (2_500, 9)] {
            let background_us = [(String::from("sorting_keys"), time_us)].into();
            news.status(at_ms * MS, &ShardReport { node: 2, background_us, ..ShardReport::default() });
            assert_eq!(events(news.take_ready(at_ms * MS)), [""; 0]);
        }
        assert_eq!(events(news.take_ready(3_500 * MS)), ["1500: sorting keys"]);
    }

    #[test]
    fn a_pause_is_one_event_for_all_shards() {
        let mut news = started();
        for (asked_ms, at_ms) in [(1_099, 1_100), (1_125, 1_400), (1_200, 1_401), (1_425, 1_480)] {
            news.answer(2, asked_ms * MS, at_ms * MS);
        }
        assert_eq!(events(news.finish(1_500 * MS)), ["1100: node 2 did not answer for 300 ms"]);
    }

    #[test]
    fn neither_a_far_node_nor_a_late_request_is_a_silence() {
        let mut news = started();
        for (node, asked_ms, at_ms) in [(1, 1_000, 1_250), (1, 1_250, 1_520), (2, 1_000, 1_001), (2, 1_500, 1_501)] {
            news.answer(node, asked_ms * MS, at_ms * MS);
        }
        assert_eq!(events(news.finish(1_550 * MS)), [""; 0]);
    }

    #[test]
    fn a_node_that_never_answers_again_is_gone() {
        let mut news = started();
        (1..=2).for_each(|node| news.answer(node, 1_099 * MS, 1_100 * MS));
        assert!(news.topology(2_600 * MS, &topology(2, &[2, 3, 4])));
        assert!(!news.topology(2_700 * MS, &topology(2, &[2, 3, 4])));
        let expected = [
            "2600: node 4 joins the cluster",
            "1100: node 1 did not answer for 1.5 s and was not heard again",
            "2600: node 1 has left the cluster",
            "1100: node 2 did not answer for 3.0 s and was not heard again",
        ];
        assert_eq!(events(news.finish(4_100 * MS)), expected);
    }

    #[test]
    fn the_members_of_a_group_are_those_of_its_leader() {
        let mut news = started();
        let members = |voters: &[u64], learners: &[u64]| ReplicaReport {
            voters: voters.to_vec(),
            learners: learners.to_vec(),
            ..led(1, 1, 0)
        };
        report(&mut news, 1_100, 1, 1, &members(&[1, 2, 3], &[]));
        report(&mut news, 1_200, 1, 1, &members(&[1, 2, 3], &[4]));
        report(&mut news, 1_250, 2, 1, &members(&[1, 2, 3], &[]));
        report(&mut news, 1_300, 1, 1, &members(&[1, 2, 4], &[]));
        let expected =
            ["1200: node 4 joins group 0", "1300: node 4 becomes a voter of group 0", "1300: node 3 leaves group 0"];
        assert_eq!(events(news.finish(1_300 * MS)), expected);
    }

    #[test]
    fn what_a_node_used_is_reported_when_all_its_shards_have_answered_anew() {
        let mut news = started();
        let status = |shard, flushes, cpu_us| ShardReport {
            node: 1,
            shard,
            process_cpu_us: Some(cpu_us),
            wal: WalReport { flushes, ..WalReport::default() },
            ..ShardReport::default()
        };
        news.status(5, &status(0, 10, 70));
        assert_eq!(news.take_ready(5), []);
        news.status(6, &status(1, 20, 71));
        assert_eq!(news.take_ready(6), [NodeNews::Used { at_ns: 6, node: 1, cpu_us: Some(71), log_flushes: Some(30) }]);
        news.status(7, &status(0, 11, 72));
        assert_eq!(news.take_ready(7), []);
    }
}
