//! `ringraft cluster replicas`: changes the replication factor of a running cluster.
//!
//! The cluster checks that its nodes can follow, records the new number in one step, and moves the groups by itself. This
//! command only asks, and watches.
//!
//! Invariants: a refusal changes nothing. Exit code 0 without `--no-wait` means that every group has the new number of
//! voters. A retry is safe.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use clap::Args;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_engine::topology::{REPLICATION_FACTOR_MAX, Topology};
use ringraft_net::status_report::ReplicaReport;
use ringraft_net::wire::AdminCommand;
use ringraft_tools::admin::{Changed, TopologyPoller};
use ringraft_tools::checked_change;
use ringraft_tools::resharding;
use serde_json::json;

use super::change::{WaitArgs, refused};
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::CommandOutcome;

const EXAMPLES: &str = "\
Examples:
  ringraft cluster replicas 5 --endpoints 10.0.0.1:7100   survive the loss of two nodes; needs five nodes
  ringraft cluster replicas 3 --dir ./cluster             back to three replicas

The cluster serves meanwhile, and goes on with the change after any crash. Repeat the command to watch it again. Leave the \
setting replication_factor as it is, also for new nodes (tools/docs/operate.md, Change the replication factor).

Exit code 1: the change was refused, because too few nodes work, they lack memory or disk space, or a group has no majority. Or another \
command has changed the factor again. Or it is not complete yet; then it continues without this command.";

/// The pause between two polls of the cluster's status.
const PAUSE: Duration = Duration::from_millis(300);

/// The longest wait until the newest voters count as working, once every group has them.
const LAST_VOTERS_WAIT: Duration = Duration::from_secs(3);

/// Changes the replication factor of a running cluster: the number of nodes that hold each group.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Replicas {
    /// The new number. A group survives the loss of one node with 3, and of two nodes with 5.
    #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(REPLICATION_FACTOR_MAX)))]
    factor: u32,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    target: ClusterArgs,
}

/// How far a change has got.
struct Progress {
    /// The factor of the newest topology.
    present_factor: u32,
    groups: u32,
    /// The groups that have their new number of voters.
    groups_done: u32,
    /// Why some groups cannot go on.
    hindrance: Option<String>,
    failures_survived: Option<u32>,
    /// Whether `failures_survived` is all that the running nodes allow.
    is_final: bool,
}

pub(crate) fn run(Replicas { factor, waiting, target }: &Replicas) -> Result<CommandOutcome> {
    let endpoints = target.endpoints()?;

    // Ask even if the topology has the factor already: only the leader of group 0 knows that it is the newest.
    let request = AdminCommand::ReplicationFactor(*factor).request();
    if let Changed::Refused(reply) = checked_change::request(&endpoints, &request, Instant::now() + target.timeout())? {
        return Ok(refused(&reply, target.json));
    }
    let warnings = doubts(*factor);
    for warning in &warnings {
        eprintln!("ringraft: warning: {warning}");
    }

    let timeout = Duration::from_secs(waiting.timeout);
    let progress = if waiting.no_wait { None } else { Some(watch(*factor, target, timeout)?) };
    let done = progress.as_ref().filter(|progress| progress.groups_done == progress.groups);

    if target.json {
        let failures_survived = progress.as_ref().and_then(|progress| progress.failures_survived);
        let result = json!({
            "replication_factor": factor,
            "complete": done.is_some(),
            "failures_survived": failures_survived,
            "warnings": warnings,
        });
        println!("{result}");
    } else if let Some(done) = done {
        println!("done: the replication factor is {factor}{}", survival(done.failures_survived));
    } else {
        println!("accepted; the cluster continues with the change");
    }

    let is_late = progress.is_some() && done.is_none();
    if is_late {
        eprintln!("ringraft: the change is not complete after {} s but continues; repeat the command", waiting.timeout);
    }
    Ok(CommandOutcome::of(!is_late))
}

/// What speaks against a factor that is allowed.
fn doubts(factor: u32) -> Vec<String> {
    let doubt = match factor {
        1 => String::from("with 1 replica, the loss of any disk loses keys"),
        2 => String::from("with 2 replicas, the loss of any node stops groups"),
        _ if factor % 2 == 1 => return Vec::new(),
        _ => format!("{factor} replicas survive the loss of no more nodes than {} do", factor - 1),
    };
    vec![doubt]
}

fn survival(failures_survived: Option<u32>) -> String {
    match failures_survived {
        None => String::new(),
        Some(0) => String::from(", and no further node may fail"),
        Some(1) => String::from(", and the cluster survives the loss of 1 node"),
        Some(nodes) => format!(", and the cluster survives the loss of {nodes} nodes"),
    }
}

/// Prints the progress until every group has its voters or `timeout` has passed, and returns the last.
fn watch(factor: u32, target: &ClusterArgs, timeout: Duration) -> Result<Progress> {
    let mut poller = TopologyPoller::new(&target.endpoints()?);
    let mut deadline = Instant::now() + timeout;
    let mut printed = String::new();
    let mut has_seen_factor = false;
    loop {
        // All nodes may restart meanwhile, so only the last failure of a poll counts.
        let polled = poller.look().and_then(|view| Progress::poll(&view.topology, factor, target));

        // A node may answer with the topology from before the change, so only a later factor means another change.
        match polled.as_ref().map(|progress| progress.present_factor) {
            Ok(present) if present == factor => has_seen_factor = true,
            Ok(present) if has_seen_factor => bail!("another command has changed the replication factor to {present}"),
            _ => {}
        }

        let line = match &polled {
            Ok(progress) => progress.line(factor),
            Err(error) => format!("waiting: {error:#}"),
        };
        if line != printed {
            eprintln!("{line}");
            printed = line;
        }

        let done = polled.as_ref().ok().filter(|progress| progress.groups_done == progress.groups);
        if done.is_some() {
            deadline = deadline.min(Instant::now() + LAST_VOTERS_WAIT);
        }
        if done.is_some_and(|progress| progress.is_final) || Instant::now() >= deadline {
            return polled;
        }
        thread::sleep(PAUSE);
    }
}

impl Progress {
    fn poll(topology: &Topology, factor: u32, target: &ClusterArgs) -> Result<Self> {
        let mut nodes = target.topology()?;
        let report = resharding::report(&mut nodes);
        let failures_survived = report.failures_survived(&nodes);
        Ok(Self {
            present_factor: topology.replication_factor(),
            groups: topology.groups(),
            groups_done: groups_done(&report, topology, factor),
            hindrance: report.held_moves(),
            failures_survived,
            is_final: !report.unreachable.is_empty() || failures_survived >= Some(report.failures_planned()),
        })
    }

    fn line(&self, factor: u32) -> String {
        let line = format!("{} of {} groups follow the factor {factor}", self.groups_done, self.groups);
        match self.hindrance.as_ref().filter(|_| self.groups_done < self.groups) {
            Some(hindrance) => format!("{line}; {hindrance}"),
            None => line,
        }
    }
}

/// The number of groups whose leader has committed as many voters as `factor` asks for.
fn groups_done(report: &ClusterReport, topology: &Topology, factor: u32) -> u32 {
    let nodes = topology.nodes().iter().filter(|node| node.is_placeable()).count();
    let size = nodes.min(factor as usize);

    // A leader that was deposed may not know it yet.
    let mut leaders: BTreeMap<u32, &ReplicaReport> = BTreeMap::new();
    for replica in report.shards.iter().flat_map(|shard| &shard.groups).filter(|replica| replica.role == "leader") {
        let known = leaders.entry(replica.group).or_insert(replica);
        if replica.term > known.term {
            *known = replica;
        }
    }

    // Group 0 is on every node. It keeps up to five voters however low the factor is.
    let has_size = |leader: &ReplicaReport| match leader.group {
        0 => leader.voters.len() >= size,
        _ => leader.voters.len() == size && leader.target.as_ref().is_some_and(|target| target.voters.len() == size),
    };
    let is_committed =
        |leader: &ReplicaReport| leader.outgoing.is_empty() && leader.membership_index <= leader.commit_index;
    leaders.values().filter(|leader| has_size(leader) && is_committed(leader)).count() as u32
}
