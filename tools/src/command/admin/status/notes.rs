//! The lines below the tables of `ringraft status`: the space of each node, what is wrong, and what to do.

use std::collections::BTreeSet;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::resharding::Resharding;

use super::leader_moves;
use super::troubles::{Troubles, named};
use crate::command::admin::tls;

/// All lines. Scripts parse them, so their order and their words stay.
pub(super) fn lines(status: &ClusterReport, troubles: Troubles) -> Vec<String> {
    let mut lines: Vec<String> = spaces(status).collect();
    lines.extend(troubles.silent);
    lines.extend(troubles.groups);

    // Who the nodes are.
    lines.extend(two_clusters(status));
    for node in status.doubled_nodes() {
        lines.push(format!(
            "node {node} runs twice: one of the processes uses a copy of the data directory; stop that process at once"
        ));
    }
    for (node, missing) in status.newcomers() {
        lines.push(format!(
            "node {node} is new and waits until it has met more of the nodes {missing:?}: start them, and check that node \
             {node} reaches them"
        ));
    }

    // What the nodes say of themselves. A node's own warning explains its full disk better than this command can.
    lines.extend(troubles.warnings);
    let warning_nodes = status.nodes_where(|shard| !shard.warnings.is_empty());
    for node in status.full_nodes().difference(&warning_nodes) {
        lines.push(format!(
            "node {node}: its disk is full. Free some space: it soon takes no more writes, and cannot become a leader"
        ));
    }
    for node in status.nodes_where(|shard| shard.drained) {
        lines.push(format!("node {node} is drained: `ringraft node drain {node} --undo` lets it lead again"));
    }
    lines.extend(pins(status));
    lines.extend(leader_moves::lines(status));
    lines.extend(status.caveats());

    // Changes that are under way.
    for node in status.nodes_where(|shard| shard.stopping) {
        lines.push(format!("node {node} is stopping"));
    }
    for node in status.joining_nodes() {
        lines.push(format!("node {node} is still joining"));
    }
    lines.extend(Resharding::of(status).map(|change| change.to_string()));

    // Risks for the data.
    lines.extend(zone_risks(status));
    let short = status.groups_short_of_voters();
    if let Some((voters, wanted)) = short.values().min() {
        lines.push(format!(
            "{} group(s) have too few copies, as few as {voters} of {wanted}: let the new nodes run until \
             `ringraft wait --healthy` succeeds, and remove those that never will",
            short.len()
        ));
    }
    lines.extend(troubles.losses);

    // While a node is silent, that is what the operator must see to. `ringraft tls status` still names the step.
    if status.unreachable.is_empty()
        && let Some(step) = tls::next_step(status).filter(|step| step.is_pressing)
    {
        lines.push(format!("next step for the security of this cluster: {}", step.text));
    }
    lines
}

/// A line for each node that reports its memory: how much it uses, and how much the data may still grow.
fn spaces(status: &ClusterReport) -> impl Iterator<Item = String> {
    status.shards.chunk_by(|one, other| one.node == other.node).filter_map(|shards| {
        let room = shards[0].room;
        let [used, budget, space] =
            [room.memory_bytes, room.memory_budget_bytes, room.memory_room_bytes?].map(|bytes| bytes >> 20);
        let disk = shards.iter().map(|shard| shard.room.disk_room_bytes).sum::<Option<u64>>();
        let disk = disk.map(|bytes| format!(", and by {} MiB on the disk", bytes >> 20)).unwrap_or_default();
        let node = shards[0].node;
        Some(format!("node {node} uses {used} of {budget} MiB of memory; data can grow by {space} MiB there{disk}"))
    })
}

/// A line for each node that an operator has pinned as the leader of some groups.
fn pins(status: &ClusterReport) -> impl Iterator<Item = String> {
    status.shards.chunk_by(|one, other| one.node == other.node).filter_map(|shards| {
        let groups: Vec<u32> = shards.iter().flat_map(|shard| &shard.pinned_groups).copied().collect();
        let node = shards[0].node;
        (!groups.is_empty()).then(|| {
            let groups = named(&groups);
            format!("node {node} is pinned as the leader of {groups}: `ringraft transfer --group N --undo` lifts that")
        })
    })
}

/// A line for each zone whose loss would stop groups, by the newest topology.
fn zone_risks(status: &ClusterReport) -> impl Iterator<Item = String> {
    let newest = status.shards.iter().filter(|shard| shard.shard == 0).max_by_key(|shard| shard.topology_epoch);
    newest.into_iter().flat_map(|shard| shard.stopped_by_zones.clone()).map(|(zone, groups)| {
        let named = named(&groups);
        format!("if zone {zone} fails, {named} would stop: a group is safe only with replicas in three zones")
    })
}

/// The warning to print if these nodes belong to different clusters.
fn two_clusters(status: &ClusterReport) -> Option<String> {
    let clusters = status.clusters();
    let of = |(id, nodes): (&&str, &BTreeSet<u64>)| {
        let nodes: Vec<String> = nodes.iter().map(u64::to_string).collect();
        format!("node{} {} of cluster {id}", if nodes.len() == 1 { "" } else { "s" }, nodes.join(", "))
    };
    let parts: Vec<String> = clusters.iter().map(of).collect();
    (parts.len() > 1).then(|| {
        format!(
            "these nodes belong to {} clusters: {}. Clients may write to either: stop the cluster that is no longer used",
            parts.len(),
            parts.join("; ")
        )
    })
}
