//! Checks whether a cluster is healthy, or would stay healthy without one of its nodes.
//!
//! Two consecutive polls show whether the members keep up: entries committed at the first must be applied everywhere at
//! the second.
//! Invariant: missing information counts as a problem.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::wire::Topology;

use crate::resharding::Resharding;
use crate::status::{ClusterStatus, GroupStatus};

/// The maximum number of groups named in one problem.
const NAMED_MAX: usize = 4;

/// The highest known commit index of each group, for the next poll.
#[must_use]
pub fn commits(status: &ClusterStatus) -> BTreeMap<u32, u64> {
    let mut commits = BTreeMap::new();
    for group in status.shards.iter().flat_map(|shard| &shard.groups) {
        let known = commits.entry(group.group).or_insert(0);
        *known = group.commit_index.max(*known);
    }
    commits
}

/// The reasons why the cluster is not healthy, one sentence each. With `without`, the reasons not to stop that node;
/// its own health is then ignored. `before` holds the [`commits`] of an earlier poll.
#[must_use]
pub fn problems(
    topology: &Topology,
    before: &BTreeMap<u32, u64>,
    status: &ClusterStatus,
    without: Option<u64>,
) -> Vec<String> {
    let mut problems = of_nodes(topology, status, without);
    // In a change of the number of shards, only the restart that takes it further is allowed.
    let change = Resharding::of(status);
    let is_next =
        |change: &Resharding| change.unaware.is_empty() && without.is_some_and(|node| change.unchanged.contains(&node));
    problems.extend(change.iter().filter(|change| !is_next(change)).map(Resharding::to_string));
    let mut groups: BTreeMap<String, Vec<u32>> = BTreeMap::new();
    for (group, (voters, wanted)) in status.groups_short_of_voters() {
        groups.entry(format!("it has {voters} of {wanted} voters")).or_default().push(group);
    }
    for group in 0..topology.groups {
        for problem in of_group(group, before.get(&group).copied(), status, without, change.as_ref()) {
            groups.entry(problem).or_default().push(group);
        }
    }
    problems.extend(groups.into_iter().map(|(problem, groups)| format!("{}: {problem}", named(&groups))));
    problems
}

fn named(groups: &[u32]) -> String {
    let named: Vec<String> = groups.iter().take(NAMED_MAX).map(u32::to_string).collect();
    let more = groups.len().saturating_sub(NAMED_MAX);
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    format!("group {}{more}", named.join(", "))
}

/// A warning for each voter that is out of memory, because its groups then refuse the writes that add data.
///
/// Unlike a full disk, this is not one of the [`problems`]: a restart with more memory is a remedy, and must stay possible.
#[doc(hidden)]
#[must_use]
pub fn write_refusals(status: &ClusterStatus) -> Vec<String> {
    let full_nodes = status.nodes_where(|shard| shard.room.is_some_and(|room| room.memory_room_bytes == Some(0)));
    let warning = |node: u64| {
        let replicas = status.shards.iter().filter(|shard| shard.node == node).flat_map(|shard| &shard.groups);
        let voting = replicas
            .map(GroupStatus::report)
            .filter(|replica| replica.voters.contains(&node) || replica.outgoing.contains(&node));
        let mut groups: Vec<u32> = voting.map(|replica| replica.group).collect();
        groups.sort_unstable();
        (!groups.is_empty()).then(|| {
            format!(
                "writes that add data are refused in {}: node {node} is out of memory. Delete keys, or raise its \
                 memory_bytes_max",
                named(&groups)
            )
        })
    };
    full_nodes.into_iter().filter_map(warning).collect()
}

fn of_nodes(topology: &Topology, status: &ClusterStatus, without: Option<u64>) -> Vec<String> {
    let mut problems = Vec::new();
    let counts = |node: &u64| Some(*node) != without;
    for silent in &status.unreachable {
        let node = topology.nodes.iter().find(|node| node.addresses.contains(&silent.address)).map(|node| node.node);
        if node.as_ref().is_none_or(counts) {
            let name = node.map_or_else(|| silent.address.clone(), |node| format!("node {node}"));
            problems.push(format!("{name} does not answer: {}", silent.error));
        }
    }
    let listed = |nodes: BTreeSet<u64>, what: &str| -> Vec<String> {
        nodes.into_iter().filter(counts).map(|node| format!("node {node} {what}")).collect()
    };
    problems.extend(listed(status.doubled_nodes(), "runs twice"));
    problems.extend(listed(status.newcomers().into_keys().collect(), "is new and waits for other nodes"));
    problems.extend(listed(status.joining_nodes(), "is still joining"));
    problems.extend(listed(status.nodes_where(|shard| shard.stopping), "is stopping"));
    problems.extend(listed(status.full_nodes(), "has a full disk"));
    problems.extend(listed(status.nodes_where(|shard| shard.disk_stalled), "has a disk that does not answer"));
    problems.extend(listed(status.nodes_where(|shard| shard.repair.is_some()), "repairs a damaged log"));
    problems.extend(listed(status.nodes_where(|shard| !shard.damaged_files.is_empty()), "replaces a damaged file"));
    problems.dedup();
    problems
}

fn of_group(
    group: u32,
    committed: Option<u64>,
    status: &ClusterStatus,
    without: Option<u64>,
    resharding: Option<&Resharding>,
) -> Vec<String> {
    let are_alike = |one, other| resharding.is_none_or(|change| change.are_alike(one, other));
    let is_halved = |(node, replica): (u64, &GroupStatus)| {
        let voters = replica.report().voters;
        !voters.is_empty() && 2 * voters.iter().filter(|voter| are_alike(node, **voter)).count() == voters.len()
    };
    if resharding.is_some() && status.replicas(group).any(is_halved) {
        return Vec::new(); // it has no majority until the next node has restarted
    }
    let leader = status.leaders().get(&group).map(|(node, _)| *node);
    let leader = leader.and_then(|leader| status.replicas(group).find(|(node, _)| *node == leader));
    let Some((leading, leader)) = leader else { return vec!["no leader serves requests".to_owned()] };
    let leader = leader.report();
    let (voters, learners) = (&leader.voters, &leader.learners);
    if leader.is_changing() {
        return vec!["its members are being changed".to_owned()];
    }
    let mut problems = Vec::new();
    if let Some(node) = without.filter(|node| voters.contains(node) && resharding.is_none())
        && (voters.len() - 1) * 2 <= voters.len()
    {
        problems.push(format!("without node {node} it has no majority, since {} of its members vote", voters.len()));
    }
    for member in
        voters.iter().chain(learners).filter(|member| Some(**member) != without && are_alike(leading, **member))
    {
        let replica = status.replicas(group).find(|(node, _)| node == member);
        let follows = |replica: &GroupStatus| (replica.term, replica.leader) == (leader.term, Some(leading));
        match replica {
            Some((_, replica)) if !follows(replica) => problems.push(format!("node {member} does not hear the leader")),
            Some((_, replica))
                if replica.serving && committed.is_some_and(|committed| replica.last_applied >= committed) => {}
            _ => problems.push(format!("node {member} has not caught up")),
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::NodeInfo;
    use serde_json::{Value, json};

    use super::*;

    fn look(voters: &[u64], applied: &[(u64, u64)]) -> (Topology, ClusterStatus) {
        let address = |node| format!("10.0.0.{node}:7100");
        let nodes = voters.iter().map(|node| NodeInfo { node: *node, addresses: vec![address(*node)] }).collect();
        let shards: Vec<Value> = applied
            .iter()
            .map(|(node, index)| {
                let role = if *node == applied[0].0 { "leader" } else { "follower" };
                let group = json!({
                    "group": 0, "role": role, "term": 3, "leader": applied[0].0, "serving": true, "commit_index": index,
                    "last_applied": index, "last_index": index, "state_hash": "0", "keys": 0, "voters": voters,
                    "outgoing": [], "learners": [], "change": "idle",
                });
                json!({ "node": node, "shard": 0, "groups": [group] })
            })
            .collect();
        let silent = voters.iter().filter(|node| applied.iter().all(|(other, _)| other != *node));
        let silent: Vec<Value> = silent.map(|node| json!({ "address": address(*node), "error": "refused" })).collect();
        let status = serde_json::from_value(json!({ "shards": shards, "unreachable": silent })).expect("a status");
        (Topology { epoch: 1, groups: 1, shards: 1, nodes, leaders: vec![None] }, status)
    }

    #[test]
    fn a_node_that_is_joining_and_a_missing_copy_are_not_healthy() {
        let (topology, mut status) = look(&[1], &[(1, 5)]);
        status.shards[0].rest.extend([("joining_nodes".into(), json!([2])), ("voters_wanted".into(), json!(2))]);
        let found = problems(&topology, &commits(&status), &status, None);
        assert_eq!(found, ["node 2 is still joining", "group 0: it has 1 of 2 voters"]);
    }

    #[test]
    fn a_voter_without_memory_is_a_warning_and_no_problem() {
        for (full_node, is_voter) in [(1, true), (3, true), (4, false)] {
            let (topology, mut status) = look(&[1, 2, 3], &[(1, 5), (2, 5), (3, 5), (4, 5)]);
            for shard in &mut status.shards {
                shard.rest.insert("room".into(), json!({ "memory_room_bytes": u64::from(shard.node != full_node) }));
            }
            let found = write_refusals(&status);
            assert_eq!(found.len(), usize::from(is_voter), "{found:?}");
            assert!(found.iter().all(|warning| warning.contains(&format!("group 0: node {full_node} is out"))));
            assert!(problems(&topology, &commits(&status), &status, None).is_empty());
        }
    }

    #[test]
    fn what_speaks_against_a_stop_is_named() {
        let all = [(1, 9), (2, 9), (3, 8)];
        for (voters, applied, committed, without, expected) in [
            (&[1, 2, 3][..], &all[..], 8, None, ""),
            (&[1, 2, 3], &all, 9, None, "group 0: node 3 has not caught up"),
            (&[1, 2, 3], &all, 9, Some(2), "group 0: node 3 has not caught up"),
            (&[1, 2, 3], &all, 9, Some(3), ""),
            (&[1, 2, 3], &all[..2], 9, Some(3), ""),
            (&[1, 2, 3], &all[..2], 9, Some(1), "node 3 does not answer: refused; group 0: node 3 has not caught up"),
            (&[1, 2], &all[..2], 9, None, ""),
            (&[1, 2], &all[..2], 9, Some(1), "group 0: without node 1 it has no majority, since 2 of its members vote"),
            (&[1, 2], &[(2, 9)], 9, Some(1), "group 0: without node 1 it has no majority, since 2 of its members vote"),
        ] {
            let (topology, status) = look(voters, applied);
            let found = problems(&topology, &BTreeMap::from([(0, committed)]), &status, without).join("; ");
            assert_eq!(found, expected, "{voters:?} {applied:?} without {without:?}");
        }
        let (topology, mut status) = look(&[1, 2, 3], &all);
        status.shards[2].groups[0].leader = None;
        let found = problems(&topology, &BTreeMap::from([(0, 8)]), &status, Some(2));
        assert_eq!(found, ["group 0: node 3 does not hear the leader"], "whoever is cut off is in no majority");
        let (topology, status) = look(&[1], &[(1, 5)]);
        assert_eq!(problems(&topology, &BTreeMap::new(), &status, None), ["group 0: node 1 has not caught up"]);
        assert_eq!(commits(&status), BTreeMap::from([(0, 5)]));
    }
}
