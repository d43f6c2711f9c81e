//! `ringraft status`: prints the status of every shard, as a table or as JSON.

use std::collections::BTreeSet;

use anyhow::Result;
use clap::Args;
use comfy_table::Table;
use ringraft_net::wire::Topology;
use ringraft_tools::admin;
use ringraft_tools::greeting::SeveralClusters;
use ringraft_tools::resharding::{self, Resharding};
use ringraft_tools::status::{self, ClusterStatus};

use super::settle::{poll_until_settled, settled_status};
use super::tls;
use crate::command::shared::client::{ClusterArgs, or_own_node};
use crate::command::shared::outcome::{CommandOutcome, FAILURE, SUCCESS};
use crate::command::shared::table;

const EXAMPLES: &str = "\
Examples:
  ringraft status --dir ./cluster
  sudo ringraft status                      on the machine of a node
  ringraft status --endpoints 10.0.0.1:7100,10.0.0.2:7100 --json | jq '.shards[].groups[]'

Exit code 1: a group has no leader that serves requests, a shard does not reply, a disk is full, the nodes belong to different clusters, a group has fewer copies than it should, or a replica cannot get back until you act. The lines below the table say what to do.

If a group has no leader but a majority of its voters replies, the command first waits about 2 seconds for one, or for --timeout-ms if that is shorter. Each poll also waits for the nodes that are silent, so the command can take longer than --timeout-ms.

While the cluster refuses writes for lack of memory, or one node does not reach another, a warning on standard error says so.";

/// The most groups that one line names; `--json` has all.
const GROUPS_NAMED_MAX: usize = 24;

/// Shows every replica: role, term, progress, state hash. Then the memory and disk space of each node, and its warnings.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("endpoints", or_own_node))]
pub(crate) struct Status {
    #[command(flatten)]
    target: ClusterArgs,
}

pub(crate) fn run(arguments: &Status) -> Result<CommandOutcome> {
    print(&observe(&arguments.target)?, arguments.target.json)
}

/// Asks every shard that the cluster knows, and the given addresses too: a node may have moved, or belong to another cluster.
fn observe(target: &ClusterArgs) -> Result<ClusterStatus> {
    if target.dir.is_some() {
        return Ok(settled_status(&target.all_addresses()?, target.timeout()));
    }
    let given = target.given_endpoints()?;
    let mut topology = match target.topology() {
        Err(error) if error.is::<SeveralClusters>() => admin::welcome(&given)?, // it shows both
        topology => topology?,
    };
    let ask = |topology: &Topology| {
        let known: Vec<String> = topology.nodes.iter().flat_map(|node| node.addresses.clone()).collect();
        let others: Vec<String> = given.iter().filter(|address| !known.contains(address)).cloned().collect();
        status::cluster(&[known, others].concat())
    };
    let mut status = poll_until_settled(target.timeout(), || {
        let status = ask(&topology);
        let reports: Vec<_> = status.reports().collect();
        if resharding::correct(&mut topology, &reports) { ask(&topology) } else { status }
    });
    let nodes = topology.nodes;
    status.shards.dedup_by_key(|shard| (shard.node, shard.shard, shard.report().cluster_id)); // two names of one address
    if status.clusters().len() > 1 {
        return Ok(status); // the same id is another node there
    }
    let found: BTreeSet<(u64, u16)> = status.shards.iter().map(|shard| (shard.node, shard.shard)).collect();
    let is_silent = |at: &String| status.unreachable.iter().any(|silent| silent.address == *at);
    let reaches_any = !nodes.iter().flat_map(|node| &node.addresses).all(is_silent);
    status.unreachable.retain(|silent| {
        let mut shards = nodes.iter().flat_map(|node| (0..).zip(&node.addresses).map(|(shard, at)| (node.node, shard, at)));
        let moved = shards.find(|(node, shard, at)| **at == silent.address && found.contains(&(*node, *shard)));
        match moved {
            Some((node, _, at)) if reaches_any => eprintln!(
                "ringraft: node {node} answers, but the cluster expects it at {at}: if it has moved, `ringraft node move` \
                 gives the cluster its new address"
            ),
            Some((node, _, at)) => eprintln!(
                "ringraft: node {node} answers at the address that you gave, but this machine reaches no node at its own, \
                 such as {at}. That is normal through a tunnel; most other commands need those addresses"
            ),
            None => {}
        }
        moved.is_none()
    });
    Ok(status)
}

/// Prints a status. The exit code says whether the cluster is healthy.
pub(crate) fn print(status: &ClusterStatus, as_json: bool) -> Result<CommandOutcome> {
    if as_json {
        println!("{}", serde_json::to_string_pretty(status)?);
    } else {
        println!("{}", table(status));
        spaces(status).for_each(|line| println!("{line}"));
        for silent in &status.unreachable {
            println!("{}: {}", silent.address, silent.error);
        }
        let leaderless = leaderless_groups(status);
        if !leaderless.is_empty() {
            println!(
                "no leader serves {}: start the nodes that are down, or see tools/docs/troubleshoot.md, No leader",
                named(&leaderless)
            );
        }
        if let Some(problem) = two_clusters(status) {
            println!("{problem}");
        }
        for node in status.doubled_nodes() {
            println!(
                "node {node} runs twice: one of the processes uses a copy of the data directory; stop that process at once"
            );
        }
        for (node, missing) in status.newcomers() {
            println!(
                "node {node} is new and waits until it has met more of the nodes {missing:?}: start them, and check that node \
                 {node} reaches them"
            );
        }
        let warnings = status.warnings();
        warnings.iter().for_each(|(node, text)| println!("node {node}: {text}"));
        for node in status.full_nodes().into_iter().filter(|node| warnings.iter().all(|(other, _)| other != node)) {
            println!(
                "node {node}: its disk is full. Free some space: it soon takes no more writes, and cannot become a leader"
            );
        }
        for node in status.nodes_where(|shard| shard.drained) {
            println!("node {node} is drained: `ringraft node drain {node} --undo` lets it lead again");
        }
        pins(status).chain(status.caveats()).for_each(|line| println!("{line}"));
        for node in status.nodes_where(|shard| shard.stopping) {
            println!("node {node} is stopping");
        }
        for node in status.joining_nodes() {
            println!("node {node} is still joining");
        }
        Resharding::of(&status.report()).iter().for_each(|change| println!("{change}"));
        zone_risks(status).for_each(|line| println!("{line}"));
        let short = status.groups_short_of_voters();
        if let Some((voters, wanted)) = short.values().min() {
            println!(
                "{} group(s) have too few copies, as few as {voters} of {wanted}: let the new nodes run until \
                 `ringraft wait --healthy` succeeds, and remove those that never will",
                short.len()
            );
        }
        status.losses().iter().for_each(|loss| println!("{loss}"));
        if let Some(step) = tls::next_step(status).filter(|step| step.is_pressing) {
            println!("next step for the security of this cluster: {}", step.text);
        }
    }
    for warning in status.report().warnings() {
        eprintln!("ringraft: warning: {warning}");
    }
    Ok(if is_whole(status) { SUCCESS } else { FAILURE })
}

/// A line for each node that reports its memory: how much it uses, and how much the data may still grow.
fn spaces(status: &ClusterStatus) -> impl Iterator<Item = String> {
    status.shards.chunk_by(|one, other| one.node == other.node).filter_map(|shards| {
        let room = shards[0].report().room?;
        let [used, budget, space] =
            [room.memory_bytes, room.memory_budget_bytes, room.memory_room_bytes?].map(|bytes| bytes >> 20);
        let disk = shards.iter().map(|shard| shard.report().room?.disk_room_bytes).sum::<Option<u64>>();
        let disk = disk.map(|bytes| format!(", and by {} MiB on the disk", bytes >> 20)).unwrap_or_default();
        let node = shards[0].node;
        Some(format!("node {node} uses {used} of {budget} MiB of memory; data can grow by {space} MiB there{disk}"))
    })
}

/// Names one or more groups in a sentence: `group 3`, or `groups 0, 1`.
pub(super) fn named(groups: &[u32]) -> String {
    let noun = if groups.len() == 1 { "group" } else { "groups" };
    let numbers: Vec<String> = groups.iter().take(GROUPS_NAMED_MAX).map(u32::to_string).collect();
    match groups.len().saturating_sub(GROUPS_NAMED_MAX) {
        0 => format!("{noun} {}", numbers.join(", ")),
        more => format!("{noun} {} and {more} more", numbers.join(", ")),
    }
}

/// A line for each node that an operator has pinned as the leader of some groups.
fn pins(status: &ClusterStatus) -> impl Iterator<Item = String> {
    status.shards.chunk_by(|one, other| one.node == other.node).filter_map(|shards| {
        let groups: Vec<u32> = shards.iter().flat_map(|shard| shard.report().pinned_groups).collect();
        let node = shards[0].node;
        (!groups.is_empty()).then(|| {
            let groups = named(&groups);
            format!("node {node} is pinned as the leader of {groups}: `ringraft transfer --group N --undo` lifts that")
        })
    })
}

/// A line for each zone whose loss would stop groups, by the newest topology.
fn zone_risks(status: &ClusterStatus) -> impl Iterator<Item = String> {
    let newest = status.reports().filter(|shard| shard.shard == 0).max_by_key(|shard| shard.topology_epoch);
    newest.into_iter().flat_map(|shard| shard.stopped_by_zones).map(|(zone, groups)| {
        let named = named(&groups);
        format!("if zone {zone} fails, {named} would stop: a group is safe only with replicas in three zones")
    })
}

/// The warning to print if these nodes belong to different clusters.
fn two_clusters(status: &ClusterStatus) -> Option<String> {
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

/// The groups of which a replica has answered, but no serving leader.
fn leaderless_groups(status: &ClusterStatus) -> Vec<u32> {
    let leaders = status.leaders();
    let groups: BTreeSet<u32> =
        status.shards.iter().flat_map(|shard| &shard.groups).map(|replica| replica.group).collect();
    groups.into_iter().filter(|group| !leaders.contains_key(group)).collect()
}

/// Whether every group is led, every shard answers, and no node needs an operator.
pub(crate) fn is_whole(status: &ClusterStatus) -> bool {
    status.unreachable.is_empty()
        && status.clusters().len() <= 1
        && status.doubled_nodes().is_empty()
        && status.newcomers().is_empty()
        && status.full_nodes().is_empty()
        && status.nodes_where(|shard| shard.needs_operator).is_empty()
        && status.groups_short_of_voters().is_empty()
        && Resharding::of(&status.report()).is_none_or(|change| !change.has_ended)
        && status.shards.iter().any(|shard| !shard.groups.is_empty())
        && leaderless_groups(status).is_empty()
}

fn table(status: &ClusterStatus) -> Table {
    let mut table = table::headed([
        "group",
        "node",
        "shard",
        "role",
        "term",
        "leader",
        "committed",
        "applied",
        "last",
        "keys",
        "state hash",
    ]);
    let mut rows = Vec::new();
    for shard in &status.shards {
        for group in &shard.groups {
            let role = if group.serving { group.role.clone() } else { format!("{} (not serving)", group.role) };
            let leader = group.leader.map_or_else(|| "?".to_owned(), |node| node.to_string());
            let numbers =
                [group.commit_index, group.last_applied, group.last_index, group.keys].map(|number| number.to_string());
            let mut row = vec![group.group.to_string(), shard.node.to_string(), shard.shard.to_string(), role];
            row.extend([group.term.to_string(), leader]);
            row.extend(numbers);
            row.push(group.state_hash.clone());
            rows.push((group.group, shard.node, row));
        }
    }
    rows.sort();
    table.add_rows(rows.into_iter().map(|(_, _, row)| row));
    table
}
