//! The line that says how many failed nodes a cluster survives, and how to raise that.
//!
//! People expect that five nodes can lose two. With three replicas of each group they cannot, and they must learn that
//! before it happens.

use std::path::Path;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_engine::topology::REPLICATION_FACTOR_MAX;
use ringraft_net::excerpt::shell_word;
use ringraft_net::wire::Topology;

/// The line; `None` if a group has no majority now. With the `directory` of a local cluster, its commands name that.
pub(crate) fn survival_line(report: &ClusterReport, topology: &Topology, directory: Option<&Path>) -> Option<String> {
    let survived = report.failures_survived(topology)?;
    let planned = report.failures_planned();
    let subject = format!("with replication factor {}, the cluster", report.replication_factor()?);

    // More replicas are no remedy for a node that is down, or for a move that has not ended.
    if survived != planned {
        return Some(format!(
            "{subject} survives the loss of {} now, and of {} once all nodes work and no group moves",
            nodes(survived, "further "),
            nodes(planned, "")
        ));
    }

    let state = format!("{subject} survives the loss of {}", nodes(survived, ""));
    let raised = survived + 1;
    Some(match steps_to_survive(raised, report, topology, directory) {
        Some(steps) => format!("{state}; to survive the loss of {}, {steps}", nodes(raised, "")),
        None => state,
    })
}

/// What an operator must do so that the cluster survives this many failures; `None` if nothing helps.
fn steps_to_survive(
    failures: u32,
    report: &ClusterReport,
    topology: &Topology,
    directory: Option<&Path>,
) -> Option<String> {
    // The cluster refuses more replicas than it has nodes that work. Other lines say what to do about those that do not.
    if !report.unreachable.is_empty() {
        return None;
    }

    // Five replicas are what a cluster gets by default. More are only suggested to one that has the nodes for them.
    let replicas = 2 * failures + 1;
    if replicas > REPLICATION_FACTOR_MAX.min(topology.nodes.len().max(5) as u32) {
        return None;
    }

    let target = directory.map(|path| format!(" --dir {}", shell_word(&path.to_string_lossy()))).unwrap_or_default();
    let mut steps = Vec::new();

    let missing = replicas.saturating_sub(topology.nodes.len() as u32);
    if missing > 0 {
        let command = directory.map(|_| format!(" with `ringraft cluster add{target}`")).unwrap_or_default();
        steps.push(format!("add {}{command}", nodes(missing, "")));
    }

    if report.replication_factor()? < replicas {
        steps.push(format!("run `ringraft cluster replicas {replicas}{target}`"));
    }

    (!steps.is_empty()).then(|| steps.join(", then "))
}

/// `no node`, `1 further node` or `2 nodes`. `adjective` is empty, or ends with a blank.
pub(super) fn nodes(count: u32, adjective: &str) -> String {
    match count {
        0 => format!("no {adjective}node"),
        1 => format!("1 {adjective}node"),
        _ => format!("{count} {adjective}nodes"),
    }
}
