//! `ringraft wait`: returns when a cluster is healthy, or when one of its nodes may be stopped.
//!
//! Invariant: exit code 0 means that the last poll found no problem.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Args;
use ringraft_tools::resharding;
use serde_json::json;

use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft wait --healthy --dir ./cluster
  ringraft wait --healthy --node 2 --timeout-ms 600000 --endpoints 10.0.0.1:7100

In a script, stop the node only if the command succeeds: `ringraft wait ... && ssh node-2 reboot`.
The other replicas of its groups must have caught up, and must reach each other.
A cluster of one or two nodes never stays healthy without one of them. While a cluster changes its number of \
shards, --node allows the restart of a node that has the old number, although its groups may pause.

While the cluster refuses writes for lack of memory, or one node does not reach another, a warning says so. A warning does not change the exit code, because \
a restart may be the remedy. With --json, a script finds it in `warnings`.

Exit code 1: it was not so within --timeout-ms; the message says why. The command checks at least twice, and a check takes up \
to 4 seconds while a node does not reply.";

/// The polling interval. A replica that keeps up has applied the previous poll's commits by the next poll.
const PAUSE: Duration = Duration::from_millis(300);

/// Waits until every node works and every replica has caught up: then the next node may be stopped.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Wait {
    /// Wait until the cluster is healthy.
    #[arg(long, required = true)]
    healthy: bool,
    /// Wait until the cluster stays healthy without this node: then you may stop it.
    #[arg(long, value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,
    #[command(flatten)]
    target: ClusterArgs,
}

pub(crate) fn run(arguments: &Wait) -> Result<CommandOutcome> {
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
