//! `ringraft node drain`: makes a running node lead no group, or lets it lead again.
//!
//! Invariants: exit code 0 means that the node has stored the order and, if drained, leads nothing. A retry is safe.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::Args;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::wire::{AdminCommand, AdminReply};
use ringraft_raft::NodeId;
use ringraft_tools::admin::{self, TopologyPoller};
use ringraft_tools::status;
use serde_json::json;

use super::change::{refused, unconfirmed};
use super::status::named;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft node drain 2 --endpoints 10.0.0.1:7100
  ringraft node drain 2 --undo --dir ./cluster

The node keeps its replicas and its votes, and stays drained over restarts. It still leads a group if no other node can. With --json, a node that replies gives `node`, `drained` and `leads`.

Exit code 1: the node has refused or does not reply, or it is drained but still leads a group after --timeout-ms. Exit code 2: there is no such node.";

/// The pause between two polls of the node's status.
const PAUSE: Duration = Duration::from_millis(100);

/// The node's next report and the next plan take a second each.
const RECORD_WITHIN: Duration = Duration::from_secs(5);

/// Makes a node hand over the groups that it leads, and get no others; no request is lost.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Drain {
    /// Id of the node.
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
    /// Let the node lead again.
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    target: ClusterArgs,
}

pub(super) fn run(&Drain { node, undo, ref target }: &Drain) -> Result<CommandOutcome> {
    let deadline = Instant::now() + target.timeout();
    let known = target.topology()?.nodes.into_iter().find(|known| known.node == node);
    let known = known.ok_or_else(|| Usage::of(format!("the cluster has no node {node}")))?;
    let addresses = admin::own_addresses(&known).with_context(|| format!("node {node} does not answer"))?;
    let request = if undo { AdminCommand::Undrain(node) } else { AdminCommand::Drain }.request();
    let first = addresses.first().with_context(|| format!("node {node} has no address"))?;
    match admin::ask_node(first, &request, target.timeout()).with_context(|| format!("node {node} does not answer"))? {
        AdminReply::Transferred { .. } => {}
        reply @ AdminReply::Refused { .. } => return Ok(refused(&reply, target.json)),
        other => bail!("node {node} answered with {other:?}"),
    }
    if let Some(outcome) = unconfirmed(target) {
        return Ok(outcome);
    }
    let (is_stored, led) = loop {
        let status = status::cluster(&addresses);
        let is_stored =
            status.unreachable.is_empty() && status.nodes_where(|shard| shard.drained).contains(&node) != undo;
        let led = led_groups(&status);
        if (is_stored && (undo || led.is_empty())) || Instant::now() >= deadline {
            break (is_stored, led);
        }
        thread::sleep(PAUSE);
    };
    if !is_stored {
        bail!("node {node} has not stored the change, and may forget it at a restart: see its log, and try again");
    }
    if !is_recorded_soon(target, node, !undo)? {
        eprintln!(
            "ringraft: warning: the other nodes have not recorded this yet. They cannot without a leader of group 0, during \
             an upgrade, or during a change of shards. If node {node} stops now, they may go by its former state when they \
             decide whether it is lost"
        );
    }

    let is_done = undo || led.is_empty();
    if target.json {
        println!("{}", json!({ "node": node, "drained": !undo, "leads": led }));
    } else if undo {
        println!("node {node} may lead again");
    } else if is_done {
        println!("node {node} is drained: it leads no group");
    } else {
        eprintln!(
            "ringraft: node {node} is drained, but still leads {}. It hands a group over when another voter is up, \
             has caught up, and is neither drained nor slow",
            named(&led)
        );
    }
    Ok(CommandOutcome::of(is_done))
}

/// Waits until the topology says whether the node is drained. A node that stopped sooner could count as lost.
fn is_recorded_soon(target: &ClusterArgs, node: u64, is_drained: bool) -> Result<bool> {
    let deadline = Instant::now() + target.timeout().min(RECORD_WITHIN);
    let mut poller = TopologyPoller::new(&target.endpoints()?);
    while !poller.look().is_ok_and(|view| view.topology.is_drained(NodeId(node)) == is_drained) {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        thread::sleep(PAUSE);
    }
    Ok(true)
}

fn led_groups(status: &ClusterReport) -> Vec<u32> {
    let replicas = status.shards.iter().flat_map(|shard| &shard.groups);
    replicas.filter(|replica| replica.role == "leader").map(|replica| replica.group).collect()
}
