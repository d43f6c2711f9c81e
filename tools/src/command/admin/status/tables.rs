//! The tables of `ringraft status`: one with a row for each node, and one with a row for each replica.

use std::collections::{BTreeMap, BTreeSet};

use comfy_table::Table;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::status_report::ShardReport;

use super::roster::Roster;
use crate::command::shared::table;

/// A row for each node, also for one that does not answer.
pub(super) fn nodes(report: &ClusterReport, roster: &Roster) -> Table {
    // If the addresses belong to several clusters, one id can stand for several nodes.
    let mut nodes: BTreeMap<(u64, &str), Vec<&ShardReport>> = BTreeMap::new();
    for shard in &report.shards {
        nodes.entry((shard.node, &shard.cluster_id)).or_default().push(shard);
    }
    for member in &roster.nodes {
        if report.shards.iter().all(|shard| shard.node != member.node) {
            nodes.insert((member.node, ""), Vec::new());
        }
    }

    let joining: BTreeSet<u64> = report.shards.iter().flat_map(|shard| shard.joining_nodes.clone()).collect();
    let crashing = report.crashing_nodes();
    let mut table = table::headed(["node", "address", "state", "release", "shards", "replicas", "leads", "keys"]);
    for ((node, _), shards) in nodes {
        let state = state(&shards, joining.contains(&node), crashing.contains_key(&node));
        table.add_row(node_row(node, &shards, roster.addresses(node), state));
    }
    table
}

/// `shards` are those that have answered, and `addresses` those at which the cluster expects the node.
fn node_row(node: u64, shards: &[&ShardReport], addresses: &[String], state: &str) -> Vec<String> {
    // A node knows its own shards best, for example while their number changes. It reports none while it is no member.
    let own = shards.first().map(|shard| shard.shard_addresses.as_slice());
    let addresses = own.filter(|own| !own.is_empty()).unwrap_or(addresses);
    let address = addresses.first().map_or("?", String::as_str);
    let mut row = vec![node.to_string(), address.to_owned()];

    let Some(first) = shards.first() else {
        row.extend(["no answer", "-", &format!("0 of {}", addresses.len()), "-", "-", "-"].map(String::from));
        return row;
    };

    let is_complete = shards.len() >= addresses.len();
    let state = if is_complete { state } else { "partly up" };
    let release = &first.release;
    row.extend([state, release].map(String::from));
    row.push(if is_complete { shards.len().to_string() } else { format!("{} of {}", shards.len(), addresses.len()) });

    let replicas = || shards.iter().flat_map(|shard| &shard.groups);
    row.push(replicas().count().to_string());
    row.push(replicas().filter(|replica| replica.role == "leader" && replica.serving).count().to_string());
    row.push(replicas().map(|replica| replica.keys).sum::<u64>().to_string());
    row
}

/// The most pressing thing that a shard says of its node. The lines below the table explain it.
fn state(shards: &[&ShardReport], is_joining: bool, keeps_crashing: bool) -> &'static str {
    let any = |holds: fn(&ShardReport) -> bool| shards.iter().any(|shard| holds(shard));
    let states = [
        (any(|shard| shard.stopping), "stopping"),
        (any(ShardReport::holds_lost_writes), "holds lost writes"),
        (any(|shard| shard.disk_stalled), "disk stalled"),
        (any(|shard| shard.wal.full), "disk full"),
        (any(|shard| shard.repair.is_some()), "repairing"),
        (keeps_crashing, "crashing"),
        (is_joining, "joining"),
        (any(|shard| shard.drained), "drained"),
        (any(|shard| shard.slow || shard.disk_slow), "slow"),
        (any(|shard| !shard.warnings.is_empty()), "warns"),
    ];
    states.into_iter().find(|(holds, _)| *holds).map_or("up", |(_, state)| state)
}

/// A row for each replica that has answered.
pub(super) fn replicas(status: &ClusterReport) -> Table {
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
