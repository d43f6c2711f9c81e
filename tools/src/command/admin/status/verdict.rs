//! The last line of `ringraft status`: the state of the whole cluster in one sentence.
//!
//! Whoever is called at night reads one line, such as `node 3 is down; 4 groups are moving; no further node may fail`. It
//! names what is wrong with the nodes, then with the groups, and ends with what the cluster can still take. The lines above
//! it have the details and the remedies.
//!
//! Invariant: whatever makes the command exit with 1 is in the verdict.

use std::collections::BTreeSet;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::Topology;
use ringraft_tools::resharding::Resharding;

use super::survival;
use super::troubles::{SUMMED_NAMED_MAX, listed};

/// The verdict.
pub(super) fn verdict(status: &ClusterReport, topology: &Topology) -> String {
    // The same id is another node in another cluster, so nothing else can be said.
    let clusters = status.clusters().len();
    if clusters > 1 {
        return format!("these nodes belong to {clusters} clusters");
    }

    let mut clauses = absent_nodes(status, topology);
    let is_any_absent = !clauses.is_empty();
    clauses.extend(troubled_nodes(status));
    if clauses.is_empty() {
        clauses.push(match topology.nodes.len() {
            1 => String::from("the node is up"),
            count => format!("all {count} nodes are up"),
        });
    }

    clauses.extend(has_broken_link(status).then(|| String::from("not all nodes reach each other")));

    // Without any answer, the groups may well be fine.
    if status.shards.is_empty() {
        return clauses.join("; ");
    }
    clauses.extend(troubled_groups(status, topology));
    clauses.extend(changes(status));

    if let Some(survived) = status.failures_survived(topology) {
        let has_lost_some = is_any_absent || survived < status.failures_planned();
        clauses.push(format!("{} may fail", survival::nodes(survived, if has_lost_some { "further " } else { "" })));
    }
    clauses.join("; ")
}

/// `node 3 is down` or `nodes 3, 4 are down`; `None` if there are no such nodes.
fn clause(noun: &str, numbers: impl IntoIterator<Item = u64>, of_one: &str, of_several: &str) -> Option<String> {
    let numbers: Vec<u64> = numbers.into_iter().collect();
    let predicate = match numbers.len() {
        0 => return None,
        1 => of_one,
        _ => of_several,
    };
    Some(format!("{} {predicate}", listed(noun, &numbers, SUMMED_NAMED_MAX)))
}

/// The members that have not answered, or only with some of their shards.
fn absent_nodes(report: &ClusterReport, topology: &Topology) -> Vec<String> {
    let is_silent = |address: &String| report.unreachable.iter().any(|silent| silent.address == *address);
    let is_heard = |node: u64| report.shards.iter().any(|shard| hears(shard, node));

    let mut down = Vec::new();
    let mut unanswered = Vec::new();
    let mut partly_down = Vec::new();
    for member in &topology.nodes {
        if report.shards.iter().any(|shard| shard.node == member.node) {
            partly_down.extend(member.addresses.iter().any(is_silent).then_some(member.node));
        } else if report.shards.is_empty() || is_heard(member.node) {
            // The fault may lie with this machine, its network or its credentials.
            unanswered.push(member.node);
        } else {
            down.push(member.node);
        }
    }

    let is_of_member = |address: &String| topology.nodes.iter().any(|member| member.addresses.contains(address));
    let has_silent_stranger = report.unreachable.iter().any(|silent| !is_of_member(&silent.address));

    let clauses = [
        clause("node", down, "is down", "are down"),
        clause("node", unanswered, "does not answer", "do not answer"),
        clause("node", partly_down, "is partly down", "are partly down"),
        has_silent_stranger.then(|| String::from("an address that you gave does not answer")),
    ];
    clauses.into_iter().flatten().collect()
}

/// What is wrong with the nodes that run.
fn troubled_nodes(status: &ClusterReport) -> Vec<String> {
    let nodes_where = |holds: fn(&ShardReport) -> bool| -> BTreeSet<u64> {
        status.shards.iter().filter(|shard| holds(shard)).map(|shard| shard.node).collect()
    };
    let is_out_of_memory = |shard: &ShardReport| shard.room.memory_room_bytes == Some(0);

    let troubles = [
        (
            status.holders_of_lost_writes(),
            "holds writes that the others have lost",
            "hold writes that the others have lost",
        ),
        (status.doubled_nodes(), "runs twice", "run twice"),
        (status.crashing_nodes().into_keys().collect(), "keeps crashing", "keep crashing"),
        (nodes_where(|shard| shard.needs_operator), "asks you to act", "ask you to act"),
        (nodes_where(|shard| shard.disk_stalled), "has a stalled disk", "have stalled disks"),
        (nodes_where(|shard| shard.wal.full), "has a full disk", "have full disks"),
        (nodes_where(is_out_of_memory), "has no memory left", "have no memory left"),
        (nodes_where(|shard| shard.repair.is_some()), "repairs its log", "repair their logs"),
        (nodes_where(|shard| !shard.missing_founders.is_empty()), "waits for other nodes", "wait for other nodes"),
        (nodes_where(|shard| shard.stopping), "is stopping", "are stopping"),
        (status.joining_nodes(), "is joining", "are joining"),
        (nodes_where(|shard| shard.groups.iter().any(|replica| !replica.serving)), "is behind", "are behind"),
    ];
    troubles.into_iter().filter_map(|(nodes, one, several)| clause("node", nodes, one, several)).collect()
}

/// Whether a shard does not hear a peer that has answered. Unlike the warning, this holds right after a start too, because it
/// explains why fewer nodes may fail.
fn has_broken_link(report: &ClusterReport) -> bool {
    // Nodes with different numbers of shards refuse each other on purpose.
    if Resharding::of(report).is_some() {
        return false;
    }

    report.shards.iter().any(|from| {
        let mut peers = report.shards.iter().filter(|to| to.shard == from.shard && to.node != from.node);
        peers.any(|to| !hears(from, to.node))
    })
}

fn hears(shard: &ShardReport, node: u64) -> bool {
    shard.peers_connected.contains(&node) && !shard.silent_peers.contains(&node)
}

fn troubled_groups(status: &ClusterReport, topology: &Topology) -> Vec<String> {
    // A group without a majority has no leader either, or soon will have none.
    let lost = status.groups_without_majority(topology);
    let mut leaderless = status.groups_without_leader(topology.groups);
    leaderless.retain(|group| lost.binary_search(group).is_err());

    let short_of_voters = status.groups_short_of_voters().into_keys().collect();
    let troubles = [
        (lost, "has no majority that answers", "have no majority that answers"),
        (leaderless, "has no leader", "have no leader"),
        (short_of_voters, "has too few copies", "have too few copies"),
    ];
    let of_groups =
        |(groups, one, several): (Vec<u32>, _, _)| clause("group", groups.into_iter().map(u64::from), one, several);
    troubles.into_iter().filter_map(of_groups).collect()
}

/// The changes that are under way, and those that cannot go on.
fn changes(report: &ClusterReport) -> Vec<String> {
    let resharding = Resharding::of(report).map(|change| match change.has_ended {
        true => String::from("a node has another number of shards"),
        false => String::from("the number of shards is changing"),
    });
    let held_moves = report.held_moves().map(|_| match report.lacks_room_for_moves() {
        true => String::from("moves are held back, because a node is short of memory or disk space"),
        false => String::from("moves are held back"),
    });
    let disagreement = report.placement_disagreement().map(|_| String::from("the nodes disagree on `placement`"));

    [resharding, report.moves(), held_moves, disagreement].into_iter().flatten().collect()
}
