//! `ringraft wait`: returns when a cluster is healthy, when one of its nodes may be stopped, or when its groups have settled.
//!
//! Invariant: exit code 0 means that the last poll found no problem.

mod settled;

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::{Arg, Args};
use ringraft_tools::resharding;
use serde_json::json;

use crate::command::shared::client::{ClusterArgs, TIMEOUT_MS_DEFAULT};
use crate::command::shared::outcome::{CommandOutcome, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft wait --healthy --dir ./cluster
  ringraft wait --healthy --node 2 --timeout-ms 600000 --endpoints 10.0.0.1:7100
  ringraft wait --settled --endpoints 10.0.0.1:7100

In a script, stop the node only if the command succeeds: `ringraft wait ... && ssh node-2 reboot`.
The other replicas of its groups must have caught up, and must reach each other.
A cluster of one or two nodes never stays healthy without one of them. While a cluster changes its number of \
shards, --node allows the restart of a node that has the old number, although its groups may pause.

A cluster can be healthy between two moves. So use --settled after you have created or restored a cluster, or changed its \
nodes, its placement or its replication factor. It waits for up to a day while the cluster makes progress, and gives up after \
2 minutes without any. If only you can help, as when a node has no room or the nodes disagree on `placement`, it gives up \
after 15 seconds without progress, also with --timeout-ms.

While the cluster refuses writes for lack of memory, one node does not reach another, or a node keeps crashing, a warning says \
so. A warning does not change the exit code, because a restart may be the remedy. With --json, a script finds it in `warnings`.

Exit code 1: it was not so in time; the message says why. The command checks at least twice, and a check takes up \
to 4 seconds while a node does not reply.";

/// The polling interval. A replica that keeps up has applied the previous poll's commits by the next poll.
const PAUSE: Duration = Duration::from_millis(300);

/// The default depends on what is waited for, and a move can take far longer than any single operation.
fn timeout_flag(flag: Arg) -> Arg {
    flag.default_value(None).value_parser(clap::value_parser!(u64).range(1..=settled::WAIT_MS_MAX)).help(format!(
        "How long to wait, in milliseconds [default: {TIMEOUT_MS_DEFAULT}; with --settled, while the cluster makes progress]"
    ))
}

/// Waits until every node works and every replica has caught up, or also until no group moves any more.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("timeout_ms", timeout_flag))]
pub(crate) struct Wait {
    /// Wait until the cluster is healthy: then the next node may be stopped.
    #[arg(long, required_unless_present = "settled")]
    healthy: bool,
    /// Wait until the cluster is healthy, and no group moves or is going to.
    #[arg(long, conflicts_with = "node")]
    settled: bool,
    /// Wait until the cluster stays healthy without this node: then you may stop it.
    #[arg(long, value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,
    #[command(flatten)]
    target: ClusterArgs,
}

pub(crate) fn run(arguments: &Wait) -> Result<CommandOutcome> {
    if arguments.settled { settled::wait(&arguments.target) } else { wait_until_healthy(arguments) }
}

fn wait_until_healthy(arguments: &Wait) -> Result<CommandOutcome> {
    let Wait { node, target, .. } = arguments;
    let deadline = Instant::now() + target.timeout();
    let mut before = BTreeMap::new();
    let mut reported = Vec::new();
    let mut checks = 0;
    let (problems, warnings, is_node_silent) = loop {
        checks += 1;
        let (problems, warnings, is_node_silent) = match target.topology() {
            Ok(mut topology) => {
                if let Some(node) = node.filter(|node| topology.nodes.iter().all(|known| known.node != *node)) {
                    return Err(Usage::of(format!("the cluster has no node {node}")).into());
                }
                let report = resharding::report(&mut topology);
                let problems = report.problems(&topology, &before, *node);
                before = report.commits();
                let is_silent = node.is_some_and(|node| report.shards.iter().all(|shard| shard.node != node));
                (problems, report.warnings(), is_silent)
            }
            Err(error) => (vec![format!("{error:#}")], Vec::new(), false),
        };
        if problems.is_empty() || checks > 1 && Instant::now() + PAUSE >= deadline {
            break (problems, warnings, is_node_silent);
        }
        if checks > 1 && problems != reported {
            eprintln!("ringraft: waiting: {}", problems.join("; "));
            reported = problems;
        }
        thread::sleep(PAUSE);
    };
    let is_healthy = problems.is_empty();
    if target.json {
        println!("{}", json!({ "healthy": is_healthy, "problems": problems, "warnings": warnings }));
    } else if is_healthy {
        match node {
            Some(node) => println!("node {node} may be stopped: the others have everything"),
            None => println!("healthy: every node works and has everything"),
        }
    } else {
        let what = node.map_or_else(|| "not healthy".to_owned(), |node| format!("node {node} must not be stopped yet"));
        eprintln!("ringraft: {what}: {}", problems.join("; "));
    }
    if is_node_silent && let Some(node) = node {
        eprintln!("ringraft: node {node} is already down, or cannot be reached from here");
    }
    for warning in warnings {
        eprintln!("ringraft: warning: {warning}");
    }
    Ok(CommandOutcome::of(is_healthy))
}
