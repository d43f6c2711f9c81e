//! `ringraft status`: asks every shard, and prints the answers for a person, for a script, or as JSON.
//!
//! Three nodes of 28 shards have 504 replicas. A person cannot read a line for each, but scripts parse those lines. So a
//! terminal gets the nodes and whatever is wrong (`troubles.rs`), and a pipe gets everything.
//!
//! Both end with the same verdict (`verdict.rs`).
//!
//! Invariants: the exit code does not depend on the view. A pipe keeps the lines that it has got in any release, and new
//! lines come after them. Only the advice on security is left out while a node is down.

mod leader_moves;
mod notes;
pub(super) mod roster;
mod survival;
mod tables;
#[cfg(test)]
mod tests;
pub(super) mod troubles;
mod verdict;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal};

use anyhow::Result;
use clap::Args;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::wire::Topology;
use ringraft_tools::greeting::SeveralClusters;
use ringraft_tools::resharding::{self, Resharding};
use ringraft_tools::{admin, status};
use serde::Serialize;

pub(crate) use self::roster::Roster;
pub(crate) use self::survival::survival_line;
use self::troubles::{Troubles, leaderless_groups};
pub(crate) use self::troubles::{named, silent_nodes};
use self::verdict::verdict;
use super::settle::{poll_until_settled, settled_status};
use crate::command::shared::client::{ClusterArgs, or_own_node};
use crate::command::shared::outcome::CommandOutcome;

const EXAMPLES: &str = "\
Examples:
  ringraft status --dir ./cluster
  sudo ringraft status                      on the machine of a node
  ringraft status --dir ./cluster --groups  every replica too
  watch ringraft status --dir ./cluster --short
  ringraft status --endpoints 10.0.0.1:7100,10.0.0.2:7100 --json | jq '.shards[].groups[]'

On a terminal it shows the nodes, and whatever is wrong. A pipe gets a line for every replica, and every warning of every shard. \
The last line is the verdict, such as `node 3 is down; 4 groups are moving; no further node may fail`. With --json it is in \
`verdict`, and `failures_survived` has the number of nodes that may still fail.

Exit code 1: a group has no leader that serves requests, a shard does not reply, a disk is full or stalled, the nodes belong to different clusters, a group has fewer copies than it should, or a replica cannot get back until you act. The lines below the table say what to do.

If a group has no leader but a majority of its voters replies, the command first waits about 2 seconds for one, or for --timeout-ms if that is shorter. Each poll also waits for the nodes that are silent, so the command can take longer than --timeout-ms.

While the cluster refuses writes for lack of memory, one node does not reach another, or a node keeps crashing, a warning on standard error says so.";

/// Shows the nodes, their memory and disk space, and whatever is wrong; on request also every replica.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("endpoints", or_own_node))]
pub(crate) struct Status {
    #[command(flatten)]
    target: ClusterArgs,
    #[command(flatten)]
    view: ViewArgs,
}

/// How much of a status is shown as text.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct ViewArgs {
    /// Show every replica of every group: role, term, progress, state hash [default: only in a pipe].
    #[arg(long)]
    groups: bool,
    /// Show only the nodes and whatever is wrong, also in a pipe.
    #[arg(long, conflicts_with_all = ["groups", "json"])]
    short: bool,
}

/// The forms of a status as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum View {
    /// The nodes, and whatever is wrong.
    Nodes,
    /// Every replica, and below them the same as `Nodes`.
    ReplicasAndNodes,
    /// Every replica, and a line for every single trouble.
    ForScripts,
}

impl ViewArgs {
    /// For the shell, whose `status` takes no flags.
    pub(crate) const WITH_GROUPS: Self = Self { groups: true, short: false };

    fn view(self, is_terminal: bool) -> View {
        if !is_terminal && !self.short {
            View::ForScripts
        } else if self.groups {
            View::ReplicasAndNodes
        } else {
            View::Nodes
        }
    }
}

pub(crate) fn run(arguments: &Status) -> Result<CommandOutcome> {
    let (status, roster) = observe(&arguments.target)?;
    print(&status, &roster, arguments.view, arguments.target.json)
}

/// Asks every shard that the cluster knows, and the given addresses too: a node may have moved, or belong to another cluster.
fn observe(target: &ClusterArgs) -> Result<(ClusterReport, Roster)> {
    if target.dir.is_some() {
        return Ok((settled_status(&target.all_addresses()?, target.timeout()), Roster::of(target)?));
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
        if resharding::correct(&mut topology, &status.shards) { ask(&topology) } else { status }
    });
    let roster = Roster::from(topology);
    let nodes = &roster.nodes;
    status.shards.dedup_by_key(|shard| (shard.node, shard.shard, shard.cluster_id.clone())); // two names of one address
    if status.clusters().len() > 1 {
        return Ok((status, roster)); // the same id is another node there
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
    Ok((status, roster))
}

/// Prints a status. The exit code says whether the cluster is healthy.
pub(crate) fn print(status: &ClusterReport, roster: &Roster, view: ViewArgs, as_json: bool) -> Result<CommandOutcome> {
    if as_json {
        return print_json(status, roster);
    }
    println!("{}", text(status, roster, view.view(io::stdout().is_terminal())));

    // A terminal shows standard error too, and the verdict must be its last line.
    warn(status);
    println!("{}", verdict(status, &roster.topology()));
    Ok(CommandOutcome::of(is_whole(status)))
}

/// What `--json` prints: the answers of the shards, and what follows from them.
#[derive(Serialize)]
struct JudgedStatus<'a> {
    #[serde(flatten)]
    status: &'a ClusterReport,
    /// How many further nodes may fail; `None` if a group has no majority now.
    failures_survived: Option<u32>,
    verdict: String,
}

/// Like [`print()`], as JSON.
pub(crate) fn print_json(status: &ClusterReport, roster: &Roster) -> Result<CommandOutcome> {
    let topology = roster.topology();
    let judged = JudgedStatus {
        status,
        failures_survived: status.failures_survived(&topology),
        verdict: verdict(status, &topology),
    };
    println!("{}", serde_json::to_string_pretty(&judged)?);

    warn(status);
    Ok(CommandOutcome::of(is_whole(status)))
}

/// All lines above the verdict.
fn text(status: &ClusterReport, roster: &Roster, view: View) -> String {
    let mut lines = Vec::new();
    if view != View::Nodes {
        lines.push(tables::replicas(status).to_string());
    }
    if view == View::ForScripts {
        lines.extend(notes::lines(status, Troubles::one_by_one(status)));
        lines.extend(prospects(status, roster));
        return lines.join("\n");
    }

    // The nodes and their troubles come last, so that they stay on the screen when the replicas have scrolled by.
    if view == View::ReplicasAndNodes {
        lines.push(String::new());
    }
    lines.push(tables::nodes(status, roster).to_string());

    let hint = if view == View::Nodes { "; `ringraft status --groups` shows every replica" } else { "" };
    let led = status.leaders().range(..roster.groups).count();
    lines.push(format!("{led} of {} group(s) have a leader{hint}", roster.groups));

    lines.extend(notes::lines(status, Troubles::summed_up(status, roster)));
    lines.extend(prospects(status, roster));
    lines.join("\n")
}

/// The lines on the nodes that are away, on what keeps groups from moving, and on the failures that the cluster survives.
fn prospects(report: &ClusterReport, roster: &Roster) -> impl Iterator<Item = String> {
    let topology = roster.topology();
    let survival = survival_line(report, &topology, None);
    let others = [report.held_moves(), report.placement_disagreement(), survival];

    // Without a majority, the cluster refuses the commands that are the remedies for single nodes.
    let absences = match report.lost_majority(&topology) {
        Some(sentence) => vec![sentence],
        None => report.absences(roster.directory.as_deref()),
    };
    absences.into_iter().chain(others.into_iter().flatten())
}

/// Prints the warnings that go to standard error in every view.
fn warn(report: &ClusterReport) {
    for warning in report.warnings() {
        eprintln!("ringraft: warning: {warning}");
    }
}

/// Whether every group is led, every shard answers, and no node needs an operator.
pub(crate) fn is_whole(status: &ClusterReport) -> bool {
    status.unreachable.is_empty()
        && status.clusters().len() <= 1
        && status.doubled_nodes().is_empty()
        && status.newcomers().is_empty()
        && status.full_nodes().is_empty()
        && status.nodes_where(|shard| shard.disk_stalled).is_empty()
        && status.nodes_where(|shard| shard.needs_operator).is_empty()
        && status.groups_short_of_voters().is_empty()
        && Resharding::of(status).is_none_or(|change| !change.has_ended)
        && status.shards.iter().any(|shard| !shard.groups.is_empty())
        && leaderless_groups(status).is_empty()
}
