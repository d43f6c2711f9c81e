//! `ringraft node move`: gives the cluster the new address of a node.
//!
//! Invariants: a node is identified by the instance of its data directory, so no other node can take its place. A retry
//! is safe.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::Args;
use ringraft_engine::config::ClusterId;
use ringraft_net::wire::AdminRequest;
use ringraft_raft::NodeId;
use ringraft_tools::admin::{self, Changed, TopologyPoller};
use ringraft_tools::status;
use serde_json::json;

use super::change::{WaitArgs, refused, shard_addresses};
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft node move 3 --address 10.1.0.3:7100 --endpoints 10.0.0.1:7100

Then stop the node, move its machine or its data, and start it with the new address in `peers`. The command waits until it replies \
there. tools/docs/operate.md, \"Move a node to another address\", also says what to do if all nodes move.

Exit code 1: the cluster refused the new address, or the node does not reply there yet.";

/// The pause between attempts to reach the node.
const PAUSE: Duration = Duration::from_millis(500);

/// Gives a node a new address, and waits until it replies there.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Move {
    /// Id of the node.
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
    /// New address of the node: `host:port` of its first shard, the other shards use the next ports; or one address per shard,
    /// separated by commas.
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', required = true)]
    address: Vec<String>,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    target: ClusterArgs,
}

pub(crate) fn run(arguments: &Move) -> Result<CommandOutcome> {
    let Move { node, address, waiting, target } = arguments;
    let (node, given) = (*node, target.endpoints()?);
    let mut watch = TopologyPoller::new(&given);
    let view = watch.look()?;
    let addresses = shard_addresses(address, view.topology.shards())?;
    let known = view.topology.node(NodeId(node));
    let known = known.ok_or_else(|| Usage::of(format!("the cluster has no node {node}")))?.addresses.clone();
    let new = &addresses[0];
    let id = view.shared.iter().find(|(key, _)| key == "cluster_id").map_or("", |(_, id)| id);
    let node_of_cluster = format!("node {node} of cluster {id}");
    if let Some(other) = who_answers(new).ok().filter(|other| *other != node_of_cluster) {
        bail!("{other} answers at {new}: give the new address of {node_of_cluster}");
    }
    let everywhere = [given, view.endpoints(), vec![addresses[0].clone()]].concat();
    let instance = instance(&everywhere, node)?;
    let deadline = Instant::now() + target.timeout();
    // The cluster accepts a new address only for a known instance, so register the instance first.
    for addresses in [&known, &addresses] {
        let request = AdminRequest::AddNode { node, addresses: addresses.clone(), instance };
        if let Changed::Refused(reply) = admin::change_nodes_at(&everywhere, &request, deadline)? {
            return Ok(refused(&reply, target.json));
        }
    }
    let answers = who_answers(new).is_ok_and(|found| found == node_of_cluster)
        || !waiting.no_wait && {
            eprintln!("the cluster now expects node {node} at {new}: start it there, with this address in `peers`");
            wait(new, &node_of_cluster, Duration::from_secs(waiting.timeout))
        };
    if target.json {
        println!("{}", json!({ "node": node, "addresses": addresses, "answers": answers }));
    } else if answers {
        println!("node {node} answers at {new}");
    } else if waiting.no_wait {
        println!("accepted; start node {node} at {new}");
    } else {
        eprintln!("ringraft: the cluster has the new address, but node {node} does not answer at {new} yet");
    }
    Ok(CommandOutcome::of(answers || waiting.no_wait))
}

/// Identifies the node at an address: `node 3 of cluster 0001...`.
fn who_answers(address: &str) -> Result<String> {
    let (_, welcome) = admin::connect(address)?;
    Ok(format!("node {} of cluster {}", welcome.node, ClusterId(welcome.cluster)))
}

fn wait(address: &str, wanted: &str, timeout: Duration) -> bool {
    let (deadline, mut reported) = (Instant::now() + timeout, String::new());
    while Instant::now() < deadline {
        let problem = match who_answers(address) {
            Ok(found) if found == wanted => return true,
            Ok(other) => format!("{other} answers there"),
            Err(error) => format!("{error:#}"),
        };
        if problem != reported {
            eprintln!("ringraft: waiting for {address}: {problem}");
            reported = problem;
        }
        thread::sleep(PAUSE);
    }
    false
}

/// The instance of a node's data directory, as any node knows it.
fn instance(addresses: &[String], node: u64) -> Result<u64> {
    let reports = status::cluster(addresses).shards;
    let instance = reports.iter().find_map(|shard| shard.instances.get(&node)?.parse().ok());
    instance.with_context(|| {
        format!("none of the nodes that answer knows the data directory of node {node}: start node {node} once, where it was or at its new address")
    })
}
