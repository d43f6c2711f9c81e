//! `ringraft node list|add|remove|replace|move|drain|shards`: lists and changes the nodes of a cluster.
//!
//! Invariants: exit code 0 means that a change is complete or, with `--no-wait`, accepted. Changes are idempotent, so a
//! retry is safe.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::{Args, Subcommand};
use ringraft_engine::topology::{CONTROL_GROUP, NodeRecord, NodeState, Topology};
use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::{AdminCommand, AdminRequest};
use ringraft_tools::admin::{self, Changed, Goal, TopologyPoller};
use ringraft_tools::checked_change;
use ringraft_tools::status;
use serde_json::{Value, json};

use super::change::{WaitArgs, refused, shard_addresses, unconfirmed};
use super::drain::{self, Drain};
use super::relocate::{self, Move};
use super::shards::{self, Shards};
use crate::command::shared::client::{ClusterArgs, or_own_node};
use crate::command::shared::outcome::{CommandOutcome, FAILURE, SUCCESS};
use crate::command::shared::shard_list::shard_list;
use crate::command::shared::table;

const LIST_EXAMPLES: &str = "\
Examples:
  ringraft node list --dir ./cluster
  ringraft node list --endpoints 10.0.0.1:7100 --json | jq '.nodes[] | {id, state, down, drained}'

Exit code 1: a node is down.";

const ADD_EXAMPLES: &str = "\
Examples:
  ringraft node add 4 --address 10.0.0.4:7100 --endpoints 10.0.0.1:7100
  ringraft node add 4 --address 10.0.0.4:7100 --dir ./cluster --no-wait

To do this and start the node in one step, run `ringraft join` on the new machine.
To change the address of a node, use `ringraft node move`.

Exit code 1: the cluster refused the change, or the change is not complete yet; then it continues without this \
command.";

const REMOVE_EXAMPLES: &str = "\
Examples:
  ringraft node remove 3 --endpoints 10.0.0.1:7100
  ringraft node remove 3 --dir ./cluster --wait 3600
  ringraft node remove 3 --undo --endpoints 10.0.0.1:7100

Keep the node running: the cluster first moves its replicas to the other nodes. A node that is gone for good can be \
removed too. If the node is still joining in place of another one, that one stays.

The cluster refuses if fewer nodes than the replication factor would be left to work, if they have no room for the replicas, \
or if a group has no majority.

Exit code 1: the cluster refused the change, or the change is not complete yet; then it continues without this \
command.";

const REPLACE_EXAMPLES: &str = "\
Examples:
  ringraft node replace 3 --with 4 --address 10.0.0.4:7100 --endpoints 10.0.0.1:7100

To do this and start the node in one step, run `ringraft join --replace 3` on the new machine.

Exit code 1: the cluster refused the change, or the change is not complete yet; then it continues without this \
command.";

/// The subcommands of `ringraft node`.
#[derive(Debug, Subcommand)]
pub(crate) enum MembersCommand {
    List(ListNodes),
    Add(Add),
    Remove(Remove),
    Replace(Replace),
    Move(Move),
    Drain(Drain),
    Shards(Shards),
}

impl MembersCommand {
    /// Whether the subcommand changes the cluster.
    pub(crate) fn makes_a_change(&self) -> bool {
        !matches!(self, Self::List(_))
    }
}

/// Shows the nodes of a cluster, with their states, groups and versions, and whether they need a restart.
#[derive(Debug, Args)]
#[command(after_help = LIST_EXAMPLES, mut_arg("endpoints", or_own_node))]
pub(crate) struct ListNodes {
    #[command(flatten)]
    target: ClusterArgs,
}

/// Adds a node that `ringraft join` has prepared, and waits until it has caught up.
#[derive(Debug, Args)]
#[command(after_help = ADD_EXAMPLES)]
pub(crate) struct Add {
    /// Id of the new node; must never have been used in this cluster.
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
    #[command(flatten)]
    newcomer: Newcomer,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    target: ClusterArgs,
}

/// Moves all replicas off a node, then removes it from the cluster.
#[derive(Debug, Args)]
#[command(after_help = REMOVE_EXAMPLES)]
pub(crate) struct Remove {
    /// Id of the node.
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
    /// Take back a removal that is not complete yet: the node stays, and gets its share of the groups again.
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    target: ClusterArgs,
}

/// Replaces a node by a new one, for example after its disk was lost.
#[derive(Debug, Args)]
#[command(after_help = REPLACE_EXAMPLES)]
pub(crate) struct Replace {
    /// Id of the node that leaves.
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
    /// Id of the new node; must never have been used in this cluster.
    #[arg(long, value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    with: u64,
    #[command(flatten)]
    newcomer: Newcomer,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    target: ClusterArgs,
}

/// The description of a new node.
#[derive(Debug, Args)]
struct Newcomer {
    /// Address of the new node: `host:port` of its first shard, the other shards use the next ports; or one address per
    /// shard, separated by commas.
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', required = true)]
    address: Vec<String>,
    /// Instance number of its data directory, as `ringraft join` prints it; 0: unknown.
    #[arg(long, default_value_t = 0)]
    instance: u64,
}

pub(crate) fn run(arguments: &MembersCommand) -> Result<CommandOutcome> {
    match arguments {
        MembersCommand::List(arguments) => list(&arguments.target),
        MembersCommand::Add(Add { node, newcomer, waiting, target }) => {
            let addresses = newcomer.addresses(target)?;
            change(target, waiting, &AdminRequest::AddNode { node: *node, addresses, instance: newcomer.instance })
        }
        MembersCommand::Remove(Remove { node, undo: true, waiting, target }) => {
            change(target, waiting, &AdminCommand::KeepNode(*node).request())
        }
        MembersCommand::Remove(Remove { node, undo: false, waiting, target }) => {
            change(target, waiting, &AdminRequest::RemoveNode { node: *node })
        }
        MembersCommand::Replace(Replace { node: old, with, newcomer, waiting, target }) => {
            let (addresses, instance) = (newcomer.addresses(target)?, newcomer.instance);
            change(target, waiting, &AdminRequest::ReplaceNode { old: *old, node: *with, addresses, instance })
        }
        MembersCommand::Move(arguments) => relocate::run(arguments),
        MembersCommand::Drain(arguments) => drain::run(arguments),
        MembersCommand::Shards(arguments) => shards::run(arguments),
    }
}

impl Newcomer {
    fn addresses(&self, target: &ClusterArgs) -> Result<Vec<String>> {
        shard_addresses(&self.address, target.topology()?.shards)
    }
}

fn list(target: &ClusterArgs) -> Result<CommandOutcome> {
    let mut watch = TopologyPoller::new(&target.endpoints()?);
    let topology = &watch.look()?.topology;
    let down = down(topology);
    let outcome = CommandOutcome::of(down.is_empty());
    let up = topology.nodes().iter().filter(|node| !down.contains(&node.id.0));
    let firsts: Vec<String> = up.filter_map(|node| node.addresses.first().cloned()).collect();
    let reports = status::cluster(&firsts).shards;
    if target.json {
        let mut object = document(topology);
        for node in object["nodes"].as_array_mut().into_iter().flatten() {
            let id = node["id"].as_u64().unwrap_or(0);
            node["down"] = json!(down.contains(&id));
            node["drained"] = json!(is_drained(&reports, id));
            node["version"] = json!(version(&reports, id));
            node["needs_restart"] = json!(needs_restart(&reports, id));
        }
        println!("{}", serde_json::to_string_pretty(&object)?);
        return Ok(outcome);
    }
    let has_zones = topology.nodes().iter().any(|node| topology.zone(node.id).is_some());
    let head = ["node", "state", "addresses", "groups", "votes in group 0"];
    let mut table =
        table::headed(head.into_iter().chain(has_zones.then_some("zone")).chain(["version", "needs a restart"]));
    for node in topology.nodes() {
        let id = node.id.0;
        let mut state = state_name(node.state).to_owned();
        if down.contains(&id) {
            state.push_str(", down");
        }
        if is_drained(&reports, id).unwrap_or_else(|| topology.is_drained(node.id)) {
            state.push_str(", drained");
        }
        let groups = admin::groups_of(topology, id).to_string();
        let votes = if topology.replicas(CONTROL_GROUP).contains(&node.id) { "yes" } else { "no" };
        let zone = has_zones.then(|| topology.zone(node.id).unwrap_or("-").to_owned());
        let row = [id.to_string(), state, shard_list(&node.addresses), groups, votes.to_owned()];
        let restart =
            needs_restart(&reports, id).map(|names| if names.is_empty() { "no".into() } else { names.join(", ") });
        let running = [version(&reports, id), restart].map(|known| known.unwrap_or_else(|| "?".into()));
        table.add_row(row.into_iter().chain(zone).chain(running).collect::<Vec<_>>());
    }
    println!("{table}");
    println!("epoch {}, {} group(s)", topology.epoch(), topology.groups());
    // Print the nodes' warnings, because a warning may say that a node would not start again.
    for shard in &reports {
        shard.warnings.iter().for_each(|warning| eprintln!("ringraft: warning: node {}: {warning}", shard.node));
    }
    Ok(outcome)
}

/// Whether a node is drained; `None` if it has not answered.
fn is_drained(reports: &[ShardReport], id: u64) -> Option<bool> {
    reports.iter().find(|shard| shard.node == id).map(|shard| shard.drained)
}

/// The version of a node. If it does not answer, its peers may still know it.
fn version(reports: &[ShardReport], id: u64) -> Option<String> {
    let own = reports.iter().map(|shard| (shard.node, &shard.release));
    let of_peers = reports.iter().flat_map(|shard| &shard.nodes).map(|peer| (peer.node, &peer.release));
    own.chain(of_peers).find(|(node, release)| *node == id && !release.is_empty()).map(|(_, release)| release.clone())
}

/// What waits for a restart of a node: changed settings, or a replaced binary. `None` if that is unknown.
fn needs_restart(reports: &[ShardReport], id: u64) -> Option<Vec<String>> {
    let own = reports.iter().find(|shard| shard.node == id)?;
    let shards = own.next_shards.filter(|shards| usize::from(*shards) != own.shard_addresses.len());
    Some(own.needs_restart.iter().cloned().chain(shards.map(|_| String::from("shards"))).collect())
}

/// The nodes with at least one shard that does not answer.
fn down(topology: &Topology) -> Vec<u64> {
    let answers = |node: &NodeRecord| {
        // While the number of shards changes, only the address of a node's first shard is certain.
        let known = if topology.next_shards().is_some() { 1 } else { node.addresses.len() };
        node.addresses[..known].iter().all(|address| admin::connect(address).is_ok())
    };
    thread::scope(|scope| {
        let asked: Vec<_> =
            topology.nodes().iter().map(|node| (node.id.0, scope.spawn(move || answers(node)))).collect();
        asked.into_iter().filter_map(|(id, asked)| (!asked.join().unwrap_or(false)).then_some(id)).collect()
    })
}

fn state_name(state: NodeState) -> &'static str {
    match state {
        NodeState::Joining => "joining",
        NodeState::Active => "active",
        NodeState::Leaving => "leaving",
    }
}

fn document(topology: &Topology) -> Value {
    let nodes = topology.nodes().iter().map(|node| {
        let (id, state, groups) = (node.id.0, state_name(node.state), admin::groups_of(topology, node.id.0));
        let votes = topology.replicas(CONTROL_GROUP).contains(&node.id);
        let (addresses, zone) = (&node.addresses, topology.zone(node.id));
        json!({ "id": id, "state": state, "addresses": addresses, "groups": groups, "control_voter": votes, "zone": zone })
    });
    let (nodes, removed) = (nodes.collect::<Vec<_>>(), topology.removed());
    json!({ "epoch": topology.epoch(), "groups": topology.groups(), "nodes": nodes, "removed": removed })
}

/// Reports if removing a joining node has cancelled a replacement, so that the old node stays. The removal may not
/// complete while the old node is down.
fn report_undone_replacement(topology: &Topology, removed: u64) {
    let seat = topology.nodes().iter().find(|node| node.id.0 == removed).map(|node| node.seat);
    let is_former = |node: &&NodeRecord| Some(node.seat) == seat && node.state == NodeState::Active;
    if let Some(former) = topology.nodes().iter().filter(is_former).map(|node| node.id.0).find(|id| *id != removed) {
        eprintln!("ringraft: node {former} stays in place of node {removed}: let it run, or replace or remove it too");
    }
}

/// Only a node that does not work can be removed below the replication factor. The groups then stay short of copies.
fn warn_of_too_few_nodes(topology: &Topology) {
    let nodes = topology.nodes().iter().filter(|node| node.is_placeable()).count();
    let factor = topology.replication_factor() as usize;
    if nodes < factor {
        eprintln!("ringraft: warning: {nodes} node(s) are left for {factor} replicas of each group: add a node");
    }
}

/// Asks for a change, and waits until it is complete.
fn change(target: &ClusterArgs, waiting: &WaitArgs, request: &AdminRequest) -> Result<CommandOutcome> {
    let endpoints = target.endpoints()?;
    if let Changed::Refused(reply) = checked_change::request(&endpoints, request, Instant::now() + target.timeout())? {
        return Ok(refused(&reply, target.json));
    }
    if (target.json || !waiting.no_wait)
        && let Some(outcome) = unconfirmed(target)
    {
        return Ok(if waiting.no_wait { SUCCESS } else { outcome });
    }
    let mut watch = TopologyPoller::new(&endpoints);
    if let AdminRequest::RemoveNode { node } = *request
        && let Ok(view) = watch.look()
    {
        report_undone_replacement(&view.topology, node);
        warn_of_too_few_nodes(&view.topology);
    }
    let deadline = Instant::now() + Duration::from_secs(waiting.timeout);
    let complete =
        !waiting.no_wait && admin::wait_for(&mut watch, &Goal::of(request), deadline, |line| eprintln!("{line}"))?;
    if target.json {
        let mut object = document(&watch.look()?.topology);
        object["complete"] = json!(complete);
        println!("{object}");
    } else {
        println!("{}", if complete { "done" } else { "accepted; the cluster continues with the change" });
    }
    if !complete && !waiting.no_wait {
        eprintln!(
            "ringraft: the change is not complete after {} s but continues; `ringraft node list` shows its progress",
            waiting.timeout
        );
        return Ok(FAILURE);
    }
    Ok(SUCCESS)
}
