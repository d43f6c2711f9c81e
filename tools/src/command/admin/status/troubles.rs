//! The troubles that can strike every shard or every group at once, listed one by one or summed up.
//!
//! When a node of 28 shards is down, 28 addresses are silent and 168 groups lack a replica. Summed up, that is two lines.
//!
//! Invariant: the number of lines that are summed up grows with the nodes, but not with their shards or groups.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::condition::Reason;
use ringraft_net::status_report::{ReplicaReport, ShardReport, WarningTopic};

use super::roster::Roster;

/// The most groups that one line names; `--json` has all.
const GROUPS_NAMED_MAX: usize = 24;
/// The most groups or shards that a line names if it sums up.
pub(super) const SUMMED_NAMED_MAX: usize = 6;
/// The most lines for the warnings of one node, and for lost entries.
const LINES_MAX: usize = 5;

const NO_LEADER_REMEDY: &str = "start the nodes that are down, or see tools/docs/troubleshoot.md, No leader";

/// The lines for each kind of trouble.
pub(super) struct Troubles {
    pub(super) silent: Vec<String>,
    pub(super) groups: Vec<String>,
    pub(super) warnings: Vec<String>,
    pub(super) losses: Vec<String>,
}

impl Troubles {
    /// For scripts: a line for each address, each text of a warning, and each loss.
    pub(super) fn one_by_one(status: &ClusterReport) -> Self {
        Self {
            silent: status.unreachable.iter().map(|silent| format!("{}: {}", silent.address, silent.error)).collect(),
            groups: no_leader(&leaderless_groups(status), GROUPS_NAMED_MAX).into_iter().collect(),
            warnings: status.node_warnings().iter().map(|(node, text)| format!("node {node}: {text}")).collect(),
            losses: status.losses(),
        }
    }

    /// For a person: a line for each cause.
    pub(super) fn summed_up(status: &ClusterReport, roster: &Roster) -> Self {
        // The roster also has the groups of which no replica has answered.
        let mut groups = Vec::from_iter(no_leader(&status.groups_without_leader(roster.groups), SUMMED_NAMED_MAX));

        // Replicas of different clusters say nothing about each other.
        if status.clusters().len() <= 1 {
            groups.extend(troubled_groups(status, &status.leaders()));
        }

        Self {
            silent: silent_nodes(status, roster),
            groups,
            warnings: status.shards.chunk_by(|one, other| one.node == other.node).flat_map(warnings_of_node).collect(),
            losses: bounded(status.losses(), "losses of entries"),
        }
    }
}

/// Names one or more groups in a sentence: `group 3`, or `groups 0, 1`.
pub(crate) fn named(groups: &[u32]) -> String {
    listed("group", groups, GROUPS_NAMED_MAX)
}

/// Names up to `named_max` things and counts the rest: `shards 0, 1 and 26 more`.
pub(super) fn listed(noun: &str, numbers: &[impl Display], named_max: usize) -> String {
    let plural = if numbers.len() == 1 { "" } else { "s" };
    let named: Vec<String> = numbers.iter().take(named_max).map(ToString::to_string).collect();
    match numbers.len().saturating_sub(named_max) {
        0 => format!("{noun}{plural} {}", named.join(", ")),
        more => format!("{noun}{plural} {} and {more} more", named.join(", ")),
    }
}

/// Keeps the first lines, and counts the rest in one more.
fn bounded(mut lines: Vec<String>, what: &str) -> Vec<String> {
    if lines.len() > LINES_MAX + 1 {
        let more = lines.len() - LINES_MAX;
        lines.truncate(LINES_MAX);
        lines.push(format!("{more} more {what}: `ringraft status --json` has all"));
    }
    lines
}

// Shards.

/// What several shards of one node say on one topic.
struct SharedText<'a> {
    /// The text of the first shard.
    text: &'a str,
    shards: Vec<u16>,
    do_figures_differ: bool,
}

impl<'a> SharedText<'a> {
    /// Sorts texts by their topics. Each comes with its shard. A text without a topic joins only the very same text.
    fn gather(texts: impl Iterator<Item = (u16, &'a str, Option<&'a WarningTopic>)>) -> Vec<Self> {
        let mut by_topic: BTreeMap<Result<&WarningTopic, &str>, Self> = BTreeMap::new();
        for (shard, text, topic) in texts {
            let empty = Self { text, shards: Vec::new(), do_figures_differ: false };
            let shared = by_topic.entry(topic.ok_or(text)).or_insert(empty);
            shared.do_figures_differ |= shared.text != text;
            if !shared.shards.contains(&shard) {
                shared.shards.push(shard);
            }
        }
        by_topic.into_values().collect()
    }

    /// Names the node, and the shards unless they are all of its `shard_count`.
    fn source(&self, node: u64, shard_count: usize) -> String {
        if self.shards.len() == shard_count {
            format!("node {node}")
        } else {
            format!("node {node}, {}", listed("shard", &self.shards, SUMMED_NAMED_MAX))
        }
    }
}

/// A line for each node and error, and one for each silent address that belongs to no node.
pub(crate) fn silent_nodes(status: &ClusterReport, roster: &Roster) -> Vec<String> {
    let mut errors: BTreeMap<&str, &str> =
        status.unreachable.iter().map(|silent| (silent.address.as_str(), silent.error.as_str())).collect();

    let mut lines = Vec::new();
    for member in &roster.nodes {
        let shards = (0..).zip(&member.addresses);
        let of_node = shards.filter_map(|(shard, address)| Some((shard, errors.remove(address.as_str())?, None)));
        for shared in SharedText::gather(of_node) {
            let source = shared.source(member.node, member.addresses.len());
            let address = &member.addresses[usize::from(shared.shards[0])];
            lines.push(format!("{source}: no answer at {address}: {}", shared.text));
        }
    }

    let others = errors.iter().map(|(address, error)| format!("no answer at {address}: {error}")).collect();
    lines.extend(bounded(others, "addresses do not answer"));
    lines
}

/// A line for each kind of warning. `shards` are those of one node, and not empty.
fn warnings_of_node(shards: &[ShardReport]) -> Vec<String> {
    let mut texts = Vec::new();
    for shard in shards {
        let numbered = shard.warnings.iter().enumerate();
        texts.extend(numbered.map(|(at, text)| (shard.shard, text.as_str(), shard.warning_topics.get(at))));
    }

    // The warnings of a shard that needs an operator come first, because the last ones may only be counted.
    let mut shared_texts = SharedText::gather(texts.into_iter());
    let needs_operator = |shared: &SharedText<'_>| {
        shards.iter().filter(|shard| shared.shards.contains(&shard.shard)).any(|shard| shard.needs_operator)
    };
    shared_texts.sort_by_key(|shared| !needs_operator(shared));

    let node = shards[0].node;
    let line = |shared: &SharedText<'_>| {
        let source = shared.source(node, shards.len());
        if shared.do_figures_differ {
            format!("{source}: {} (figures of shard {})", shared.text, shared.shards[0])
        } else {
            format!("{source}: {}", shared.text)
        }
    };
    bounded(shared_texts.iter().map(line).collect(), &format!("warnings of node {node}"))
}

// Groups.

/// The groups of which a replica has answered, but no serving leader.
pub(super) fn leaderless_groups(status: &ClusterReport) -> Vec<u32> {
    let leaders = status.leaders();
    let groups: BTreeSet<u32> =
        status.shards.iter().flat_map(|shard| &shard.groups).map(|replica| replica.group).collect();
    groups.into_iter().filter(|group| !leaders.contains_key(group)).collect()
}

fn no_leader(groups: &[u32], named_max: usize) -> Option<String> {
    (!groups.is_empty()).then(|| format!("no leader serves {}: {NO_LEADER_REMEDY}", listed("group", groups, named_max)))
}

/// A line for each thing that is wrong in groups that have a leader. `leaders` has the node and the term of each.
fn troubled_groups(report: &ClusterReport, leaders: &BTreeMap<u32, (u64, u64)>) -> Vec<String> {
    let mut replicas: BTreeMap<(u32, u64), &ReplicaReport> = BTreeMap::new();
    for shard in &report.shards {
        replicas.extend(shard.groups.iter().map(|replica| ((replica.group, shard.node), replica)));
    }

    let mut groups_by_trouble: BTreeMap<String, Vec<u32>> = BTreeMap::new();
    for (&group, &(leading_node, _)) in leaders {
        let Some(leader) = replicas.get(&(group, leading_node)) else { continue };
        let mut note = |trouble| groups_by_trouble.entry(trouble).or_default().push(group);

        // A member that is being added or removed need not have a replica.
        if leader.is_changing() {
            note(String::from("the members are being changed"));
            continue;
        }

        // A follower that is a few entries behind is normal under load. Its leader warns if the lag lasts.
        for &node in leader.voters.iter().chain(&leader.learners) {
            let trouble = match replicas.get(&(group, node)) {
                None => "does not answer",
                Some(replica) if replica.leader.is_none() => "knows no leader",
                Some(replica) if replica.condition.has(Reason::Starved) => "has no memory to catch up",
                Some(replica) if !replica.serving => "has not caught up",
                Some(_) => continue,
            };
            note(format!("the replica on node {node} {trouble}"));
        }
    }

    let line =
        |(trouble, groups): (String, Vec<u32>)| format!("{}: {trouble}", listed("group", &groups, SUMMED_NAMED_MAX));
    groups_by_trouble.into_iter().map(line).collect()
}
