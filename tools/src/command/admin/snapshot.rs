//! `ringraft snapshot`: the replicas of groups take snapshots now.
//!
//! Invariant: exit code 0 means that every replica that was asked has a durable snapshot of the printed entry, and
//! that this snapshot covers all that the group had committed when the command began.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail, ensure};
use clap::Args;
use ringraft_net::wire::{AdminReply, AdminRequest};
use ringraft_raft::{GroupId, NodeId};
use ringraft_tools::admin::{self, TopologyPoller, TopologyView};
use serde_json::{Value, json};

use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft snapshot --dir ./cluster --all   before an upgrade: nodes then restart faster
  ringraft snapshot --endpoints 10.0.0.1:7100 --group 3 --json

Unless their snapshots are quick, the replicas of a group take them one after the other, which spares the clients.
A replica that lags catches up first, so each snapshot covers all that was committed when the command began.
A node that does not reply is not asked for the remaining groups.

Exit code 1: the replicas that are named took no snapshot, or could not catch up; the others did.";

/// The interval between lines about a node that has not answered yet.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// If every snapshot of a group takes less than this, the replicas of the next group are asked at the same time.
const QUICK: Duration = Duration::from_millis(250);

/// Takes a snapshot of one or all groups on every replica; prints the last log entry that each covers.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("json", |flag| flag.help("Print a JSON array with one object for each replica")))]
#[command(mut_arg("timeout_ms", |flag| flag.help("Milliseconds to wait for each replica")))]
pub(crate) struct Snapshot {
    #[command(flatten)]
    target: ClusterArgs,
    /// The group; give either this or --all.
    #[arg(long, required_unless_present = "all")]
    group: Option<u32>,
    /// Every group.
    #[arg(long, conflicts_with = "group")]
    all: bool,
}

pub(crate) fn run(arguments: &Snapshot) -> Result<CommandOutcome> {
    let target = &arguments.target;
    let mut watch = TopologyPoller::new(&target.endpoints()?);
    let view = watch.look()?;
    let groups = view.topology.groups();
    let chosen = match arguments.group {
        Some(group) => {
            ensure!(group < groups, "there is no group {group}; groups are 0 to {}", groups - 1);
            group..group + 1
        }
        None => 0..groups,
    };
    let (mut rows, mut failed, mut silent) = (Vec::new(), false, BTreeMap::new());
    let mut are_quick = false;
    for group in chosen {
        let replies = snapshots_of(view, group, target, &silent, are_quick);
        are_quick = replies.iter().all(|(.., took)| *took < QUICK);
        for (node, reply, _) in replies {
            if reply.is_err() {
                silent.entry(node).or_insert(group);
            }
            let taken = reply.and_then(index_of);
            failed |= taken.is_err();
            match (&taken, target.json) {
                (Ok(index), false) => println!("group {group}  node {node}  {index}"),
                (Err(error), false) => eprintln!("ringraft: group {group}, node {node}: {error:#}"),
                (_, true) => rows.push(row(group, node, &taken)),
            }
        }
    }
    if target.json {
        println!("{}", Value::from(rows));
    }
    Ok(if failed { CommandOutcome::of(false) } else { SUCCESS })
}

fn row(group: u32, node: u64, taken: &Result<u64>) -> Value {
    match taken {
        Ok(index) => json!({ "group": group, "node": node, "index": index }),
        Err(error) => json!({ "group": group, "node": node, "error": format!("{error:#}") }),
    }
}

/// The last entry that the snapshot covers.
fn index_of(reply: AdminReply) -> Result<u64> {
    match reply {
        AdminReply::SnapshotTaken { index, .. } => Ok(index),
        AdminReply::Refused { message, .. } => bail!("{message}"),
        AdminReply::NotLeader { .. } => bail!("the node has no replica of the group yet"),
        other => bail!("answered with {other:?}"),
    }
}

/// Asks all replicas of a group, and returns each node with its reply and its time. `silent` has the nodes to skip, each
/// with the group for which it did not answer.
fn snapshots_of(
    view: &TopologyView,
    group: u32,
    target: &ClusterArgs,
    silent: &BTreeMap<u64, u32>,
    together: bool,
) -> Vec<(u64, Result<AdminReply>, Duration)> {
    let topology = &view.topology;
    let replicas = topology.replicas(GroupId(group)).iter().copied().chain(topology.learners(GroupId(group)));
    let take = |id: NodeId| {
        if let Some(earlier) = silent.get(&id.0) {
            bail!(
                "not asked, because it did not answer for group {earlier}: start the node, or raise --timeout-ms if it is only slow"
            );
        }
        let address = topology.node(id).and_then(|node| node.addresses.first()); // it names the group's shard
        let address = address.ok_or_else(|| anyhow!("the node has no address"))?;
        let (_asking, answered) = mpsc::channel::<()>();
        thread::spawn(move || {
            while answered.recv_timeout(REPORT_EVERY) == Err(RecvTimeoutError::Timeout) {
                eprintln!("ringraft: group {group}: waiting for the snapshot of node {id}");
            }
        });
        admin::ask_node(address, &AdminRequest::Snapshot { group }, target.timeout())
    };
    let timed = |id: NodeId| {
        let began = Instant::now();
        (id.0, take(id), began.elapsed())
    };
    if !together {
        return replicas.map(timed).collect();
    }
    thread::scope(|scope| {
        let asked: Vec<_> = replicas.map(|id| scope.spawn(move || timed(id))).collect();
        asked.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}
