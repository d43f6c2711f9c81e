//! Judges from the status of all shards whether a cluster is healthy, or would stay healthy without one of its nodes.
//!
//! `ringraft wait` and the simulator's operator both ask here.
//! Two consecutive polls show whether the members keep up: entries committed at the first must be applied everywhere at
//! the second.
//! `survival.rs` counts the nodes that may still fail, `moves.rs` says whether the groups have settled, and
//! `absences.rs` what follows from the nodes that are away.
//! Invariant: missing information counts as a problem.

mod absences;
mod moves;
mod resharding;
mod summary;
mod survival;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::condition::Reason;
use ringraft_net::status_report::{ReplicaReport, ShardReport};
use ringraft_net::wire::Topology;
use serde::{Deserialize, Serialize};

pub(crate) use self::absences::lost_majority;
pub use self::resharding::Resharding;
pub(crate) use self::survival::spare_voters;
use crate::verdict::{Counts, Verdict, condition_of_replica, condition_of_shard};

/// The maximum number of groups named in one problem.
const NAMED_MAX: usize = 4;

/// A node keeps crashing if it has crashed this often in a row. One power cut, or two, is no pattern.
/// The alert `RingraftNodeKeepsCrashing` has the same number.
const CRASH_LOOP_MIN: u32 = 3;

/// The result of one poll.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ClusterReport {
    /// The shards that have answered.
    pub shards: Vec<ShardReport>,
    /// The shards that have not answered.
    pub unreachable: Vec<Unreachable>,
}

/// A shard that did not answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Unreachable {
    /// The address of the shard.
    pub address: String,
    /// The error message.
    pub error: String,
}

/// The replicas of one group and their shards, by node.
type Replicas<'a> = BTreeMap<u64, (&'a ShardReport, &'a ReplicaReport)>;

impl ClusterReport {
    /// The highest known commit index of each group, for the next poll.
    #[must_use]
    pub fn commits(&self) -> BTreeMap<u32, u64> {
        let mut commits = BTreeMap::new();
        for replica in self.shards.iter().flat_map(|shard| &shard.groups) {
            let known = commits.entry(replica.group).or_insert(0);
            *known = replica.commit_index.max(*known);
        }
        commits
    }

    /// The reasons why the cluster is not healthy, one sentence each. With `without`, the reasons not to stop that node;
    /// its own health is then ignored. `before` holds the [`Self::commits`] of an earlier poll.
    #[must_use]
    pub fn problems(&self, topology: &Topology, before: &BTreeMap<u32, u64>, without: Option<u64>) -> Vec<String> {
        let mut problems = self.of_nodes(topology, without);
        // A change of the number of shards counts as a problem, unless the node to stop is one whose restart advances
        // that change.
        let change = Resharding::of(self);
        let is_next = |change: &Resharding| {
            change.unaware.is_empty() && without.is_some_and(|node| change.unchanged.contains(&node))
        };
        problems.extend(change.iter().filter(|change| !is_next(change)).map(Resharding::to_string));
        let mut groups: BTreeMap<String, Vec<u32>> = BTreeMap::new();
        let mut by_group = self.replicas_by_group();
        for group in 0..topology.groups {
            let replicas = by_group.remove(&group).unwrap_or_default();
            for problem in of_group(&replicas, before.get(&group).copied(), without, change.as_ref()) {
                groups.entry(problem).or_default().push(group);
            }
        }
        problems.extend(groups.into_iter().map(|(problem, groups)| format!("{}: {problem}", named(&groups))));

        // No wait ends such a problem, so it comes with its remedy.
        if !problems.is_empty() {
            problems.extend(self.lost_nodes(without));
        }
        problems
    }

    /// Conditions that an operator should know of, but that are not among the [`Self::problems`]. A problem would hold
    /// up the restart of a node, and that restart may be their remedy.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let is_full = |shard: &ShardReport| shard.room.memory_room_bytes == Some(0);
        let refusals = self.nodes_where(is_full).into_iter().filter_map(|node| self.write_refusal(node));

        let crash_loops = self.crashing_nodes().into_iter().map(|(node, crashes)| {
            format!(
                "node {node} keeps crashing: it has ended {crashes} times in a row without being asked to stop. Its log \
                 or that of its supervisor says why (tools/docs/troubleshoot.md, A node keeps crashing)"
            )
        });
        refusals.chain(self.missing_links()).chain(crash_loops).collect()
    }

    /// The nodes that run now but keep crashing, each with the number of its crashes in a row.
    #[must_use]
    pub fn crashing_nodes(&self) -> BTreeMap<u64, u32> {
        let crashing = self.shards.iter().filter(|shard| shard.recent_crashes >= CRASH_LOOP_MIN);
        crashing.map(|shard| (shard.node, shard.recent_crashes)).collect()
    }

    /// The replication factor in the newest topology; `None` if no node answers.
    #[must_use]
    pub fn replication_factor(&self) -> Option<u32> {
        self.newest_shard().map(|shard| shard.replication_factor)
    }

    /// A shard with the newest topology.
    #[must_use]
    pub fn newest_shard(&self) -> Option<&ShardReport> {
        self.shards.iter().max_by_key(|shard| shard.topology_epoch)
    }

    /// The warning for a node that is out of memory, if it votes in any group.
    fn write_refusal(&self, node: u64) -> Option<String> {
        let replicas = self.shards.iter().filter(|shard| shard.node == node).flat_map(|shard| &shard.groups);
        let voting = replicas.filter(|replica| replica.voters.contains(&node) || replica.outgoing.contains(&node));
        let mut groups: Vec<u32> = voting.map(|replica| replica.group).collect();
        groups.sort_unstable();
        (!groups.is_empty()).then(|| {
            format!(
                "writes that add data are refused in {}: node {node} is out of memory. Delete keys, or raise its \
                 memory_bytes_max",
                named(&groups)
            )
        })
    }

    /// One warning for each pair of running members in which one does not reach the other.
    fn missing_links(&self) -> BTreeSet<String> {
        let running = || self.shards.iter().filter(|shard| !shard.stopping && !shard.just_started);
        let change = Resharding::of(self);
        let mut warnings = BTreeSet::new();
        for from in running() {
            let is_peer = |to: &&ShardReport| {
                (to.shard, &to.cluster_id) == (from.shard, &from.cluster_id)
                    && change.as_ref().is_none_or(|change| change.are_alike(from.node, to.node))
            };
            let missing = running().filter(is_peer).filter_map(|to| missing_link(from, to.node));
            warnings.extend(missing.map(|link| {
                format!(
                    "{link}, so the loss of a third node may stop groups. If this lasts, check the logs and firewalls of both"
                )
            }));
        }
        warnings
    }

    fn is_one_cluster(&self) -> bool {
        let named = self.shards.iter().map(|shard| &shard.cluster_id).filter(|id| !id.is_empty());
        named.collect::<BTreeSet<_>>().len() <= 1
    }

    fn replicas_by_node(&self, group: u32) -> Replicas<'_> {
        let all = self.shards.iter().flat_map(|shard| shard.groups.iter().map(move |replica| (shard, replica)));
        all.filter(|(_, replica)| replica.group == group).map(|found| (found.0.node, found)).collect()
    }

    /// The replicas of every group of which one has answered.
    fn replicas_by_group(&self) -> BTreeMap<u32, Replicas<'_>> {
        let mut by_group: BTreeMap<u32, Replicas<'_>> = BTreeMap::new();
        for shard in &self.shards {
            for replica in &shard.groups {
                by_group.entry(replica.group).or_default().insert(shard.node, (shard, replica));
            }
        }
        by_group
    }

    fn of_nodes(&self, topology: &Topology, without: Option<u64>) -> Vec<String> {
        let mut problems = Vec::new();
        let counts = |node: &u64| Some(*node) != without;
        for Unreachable { address, error } in &self.unreachable {
            let node = topology.nodes.iter().find(|node| node.addresses.contains(address)).map(|node| node.node);
            if node.as_ref().is_none_or(counts) {
                let name = node.map_or_else(|| address.clone(), |node| format!("node {node}"));
                problems.push(format!("{name} does not answer: {error}"));
            }
        }
        let listed_in = |list: fn(&ShardReport) -> &[u64]| self.shards.iter().flat_map(list).copied().collect();
        let mut troubles: Vec<(BTreeSet<u64>, String)> = [
            (listed_in(|shard| &shard.doubled_nodes), "runs twice"),
            (listed_in(|shard| &shard.joining_nodes), "is still joining"),
            (self.holders_of_lost_writes(), "holds acknowledged writes that the others have lost"),
            (self.nodes_where(|shard| !shard.damaged_files.is_empty()), "replaces a damaged file"),
        ]
        .map(|(nodes, what)| (nodes, String::from(what)))
        .into();
        for reason in Reason::ALL.iter().copied().filter(|reason| Verdict::of((*reason).into()).counts < Counts::Fully)
        {
            troubles.push((self.nodes_where(|shard| condition_of_shard(shard).has(reason)), in_words(reason)));
        }

        for (nodes, what) in troubles {
            problems.extend(nodes.into_iter().filter(counts).map(|node| format!("node {node} {what}")));
        }
        problems.dedup();
        problems
    }
}

/// What a sentence says of a node that does not count fully for this reason.
fn in_words(reason: Reason) -> String {
    String::from(match reason {
        Reason::Stalled => "has a disk that does not answer",
        Reason::Stopping | Reason::ToldToStop => "is stopping",
        Reason::Full => "has a full disk",
        Reason::Repairing => "repairs its log",
        Reason::LacksLog => "cannot use its log",
        Reason::Newcomer => "is new and waits for other nodes",
        other => return format!("is {}", other.code()),
    })
}

fn named(groups: &[u32]) -> String {
    let named: Vec<String> = groups.iter().take(NAMED_MAX).map(u32::to_string).collect();
    let more = groups.len().saturating_sub(NAMED_MAX);
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    let noun = if groups.len() == 1 { "group" } else { "groups" };
    format!("{noun} {}{more}", named.join(", "))
}

/// `node 3` or `nodes 3, 4`.
pub(crate) fn nodes_named(nodes: &[u64]) -> String {
    let noun = if nodes.len() == 1 { "node" } else { "nodes" };
    format!("{noun} {}", nodes.iter().map(u64::to_string).collect::<Vec<_>>().join(", "))
}

/// The sentence for a shard that has no link to the node `peer`, or hears nothing from it.
fn missing_link(shard: &ShardReport, peer: u64) -> Option<String> {
    if shard.node != peer && !shard.peers_connected.contains(&peer) {
        return Some(format!("node {} does not reach node {peer}", shard.node));
    }
    shard.silent_peers.contains(&peer).then(|| format!("node {peer} does not reach node {}", shard.node))
}

/// The leader that serves. If a deposed leader still claims to, the one with the highest term.
fn serving_leader<'a>(replicas: &Replicas<'a>) -> Option<(&'a ShardReport, &'a ReplicaReport)> {
    let leaders = replicas.values().filter(|(_, replica)| replica.role == "leader" && replica.serving);
    leaders.max_by_key(|(_, replica)| replica.term).copied()
}

fn of_group(
    replicas: &Replicas<'_>,
    committed: Option<u64>,
    without: Option<u64>,
    resharding: Option<&Resharding>,
) -> Vec<String> {
    let are_alike = |one, other| resharding.is_none_or(|change| change.are_alike(one, other));
    // Whether exactly half of a group's voters have the same number of shards as this replica's node.
    let is_halved = |(shard, replica): &(&ShardReport, &ReplicaReport)| {
        let alike = replica.voters.iter().filter(|voter| are_alike(shard.node, **voter));
        !replica.voters.is_empty() && 2 * alike.count() == replica.voters.len()
    };
    if resharding.is_some() && replicas.values().any(is_halved) {
        return Vec::new(); // the group has no majority until the next node has restarted
    }
    let Some((leading, leader)) = serving_leader(replicas) else {
        return vec!["no leader serves requests".to_owned()];
    };
    let voters = &leader.voters;
    let mut problems = Vec::new();
    if (voters.len() as u64) < leading.voters_wanted {
        problems.push(format!("it has {} of {} voters", voters.len(), leading.voters_wanted));
    }
    if leader.is_changing() {
        problems.push("its members are being changed".to_owned());
        return problems;
    }
    let stays = |member: &&u64| Some(**member) != without && are_alike(leading.node, **member);
    if let Some(node) = without.filter(|node| voters.contains(node)) {
        if resharding.is_none() && (voters.len() - 1) * 2 <= voters.len() {
            problems
                .push(format!("without node {node} it has no majority, since {} of its members vote", voters.len()));
        }
        let staying = || voters.iter().filter(stays).filter_map(|voter| Some(replicas.get(voter)?.0));
        problems.extend(staying().flat_map(|from| staying().filter_map(|to| missing_link(from, to.node))));
    }
    let follows = |replica: &ReplicaReport| (replica.term, replica.leader) == (leader.term, Some(leading.node));
    let has_caught_up = |shard: &ShardReport, replica: &ReplicaReport| {
        // The reasons of its shard are problems of the node, and are named there.
        let condition = condition_of_replica(shard, replica, Some(leader));
        let lags = condition.has(Reason::Behind) || condition.has(Reason::Starved);
        !lags && committed.is_some_and(|committed| replica.last_applied >= committed)
    };
    for member in voters.iter().chain(&leader.learners).filter(stays) {
        match replicas.get(member) {
            Some((_, replica)) if !follows(replica) => problems.push(format!("node {member} does not hear the leader")),
            Some((shard, replica)) if has_caught_up(shard, replica) => {}
            _ => problems.push(format!("node {member} has not caught up")),
        }
    }
    problems
}
