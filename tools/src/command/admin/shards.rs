//! `ringraft node shards`: records another number of shards, which each node takes at its next start.
//!
//! Invariants: exit code 0 means that every node knows the new number. A retry is safe.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use clap::Args;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::wire::AdminCommand;
use ringraft_tools::admin::{self, Changed};
use ringraft_tools::resharding::{self, Resharding};
use serde_json::json;

use super::change::{refused, unconfirmed};
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft node shards 4 --endpoints 10.0.0.1:7100
  ringraft node shards --end --endpoints 10.0.0.1:7100

Then restart the nodes one after the other, each when `ringraft wait --healthy --node ID` allows it. The cluster keeps its \
data, users and certificates, but each group pauses once (tools/docs/operate.md, Change the number of shards).

Exit code 1: the cluster refused the change, or not every node knows of it yet.";

/// The pause between two polls of the cluster's status.
const PAUSE: Duration = Duration::from_millis(100);

/// Changes the number of shards (CPU cores) of every node. Each node follows at its next start.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Shards {
    /// The new number; at most the number of groups.
    #[arg(required_unless_present = "end", value_parser = clap::value_parser!(u16).range(1..=256))]
    shards: Option<u16>,
    /// End a change without the nodes that are down. The cluster keeps the number that its running nodes have.
    #[arg(long, conflicts_with = "shards")]
    end: bool,
    #[command(flatten)]
    target: ClusterArgs,
}

pub(super) fn run(&Shards { shards, ref target, .. }: &Shards) -> Result<CommandOutcome> {
    if shards.is_some() && target.dir.is_some() {
        let remedy = "start another one with `ringraft cluster start --shards`";
        return Err(Usage::of(format_args!("the ports of a local cluster are fixed: {remedy}")).into());
    }
    let observe = || anyhow::Ok(resharding::report(&mut target.topology()?));
    let before = observe()?;
    let request = shards.map_or(AdminCommand::EndResharding, AdminCommand::BeginResharding).request();
    let deadline = Instant::now() + target.timeout();
    // Do not ask again for a change that is already recorded: halfway through it, group 0 may have no leader.
    let is_recorded = Resharding::of(&before).is_some_and(|change| Some(change.shards) == shards);
    match if is_recorded { Changed::Accepted } else { admin::change_nodes(&target.endpoints()?, &request, deadline)? } {
        Changed::Accepted => {}
        Changed::Refused(reply) => return Ok(refused(&reply, target.json)),
    }
    if let Some(outcome) = unconfirmed(target) {
        return Ok(outcome);
    }
    let deadline = Instant::now() + target.timeout();
    let change = loop {
        let report = observe()?;
        let change = Resharding::of(&report);
        let is_known = match (&change, shards) {
            (Some(change), Some(_)) => change.unaware.is_empty() && report.unreachable.is_empty(),
            (None, Some(shards)) => target.topology()?.shards == shards,
            (change, None) => change.is_none(),
        };
        if is_known {
            break change;
        }
        ensure!(
            Instant::now() < deadline,
            "it is recorded, but not every node knows of it yet: `ringraft status` names them"
        );
        thread::sleep(PAUSE);
    };
    let topology = target.topology()?;
    let shards = change.as_ref().map_or(topology.shards, |change| change.shards);
    let warnings = if change.is_some() { warnings(&before, topology.groups, shards) } else { Vec::new() };
    if target.json {
        let restart = change.map(|change| change.unchanged).unwrap_or_default();
        println!("{}", json!({ "shards": shards, "restart": restart, "warnings": warnings }));
    } else {
        warnings.iter().for_each(|warning| eprintln!("ringraft: warning: {warning}"));
        println!(
            "{}",
            change.map_or_else(|| format!("the cluster has {shards} shard(s)"), |change| change.to_string())
        );
    }
    Ok(SUCCESS)
}

fn warnings(report: &ClusterReport, groups: u32, shards: u16) -> Vec<String> {
    let old_clients: u64 = report.shards.iter().map(|shard| shard.old_clients).sum();
    let of_clients = (old_clients > 0).then(|| {
        format!(
            "native clients of an older release have connected {old_clients} time(s) since the nodes started. They do not \
             follow the change: upgrade them first, or restart them after the last node"
        )
    });
    let (fewest, most) = (groups / u32::from(shards), groups.div_ceil(shards.into()));
    let of_groups = (fewest < most && fewest < 3).then(|| {
        format!("with {groups} groups, some shards get {most} and others {fewest}, so the cores are loaded unevenly")
    });
    of_clients.into_iter().chain(of_groups).collect()
}
