//! Says what follows from the nodes that are away: since when, what the cluster will do by itself, and what it cannot.
//!
//! Invariant: every sentence on something that the cluster cannot do names the command that helps.

use std::path::Path;

use ringraft_net::excerpt::shell_word;
use ringraft_net::status_report::{AbsenceReport, Obstacle};
use ringraft_net::wire::Topology;

use super::{ClusterReport, named, nodes_named};

/// The sentence for groups that have no majority without the nodes that are `down`.
pub(crate) fn lost_majority(groups: &[u32], down: &[u64]) -> String {
    let verb = if groups.len() == 1 { "has" } else { "have" };
    format!(
        "{} {verb} lost the majority, with {} down, and no change of the nodes can bring it back. Start what is down. If that \
         is gone for good, only `ringraft recover` saves the data (tools/docs/recovery.md)",
        named(groups),
        nodes_named(down)
    )
}

impl ClusterReport {
    /// The sentence with the remedy, if groups have no majority because nodes do not answer.
    #[must_use]
    pub fn lost_majority(&self, topology: &Topology) -> Option<String> {
        let is_silent = |address: &String| self.unreachable.iter().any(|silent| silent.address == *address);
        let silent = topology.nodes.iter().filter(|member| member.addresses.iter().any(is_silent));
        let down: Vec<u64> = silent.map(|member| member.node).collect();

        // Without any answer, the fault may lie with whoever asks.
        if down.is_empty() || self.shards.is_empty() || !self.is_one_cluster() {
            return None;
        }

        let groups = self.groups_without_voters(topology, &down);
        (!groups.is_empty()).then(|| lost_majority(&groups, &down))
    }

    /// The groups in which the nodes that are not `down` are no majority, whatever their state is.
    fn groups_without_voters(&self, topology: &Topology, down: &[u64]) -> Vec<u32> {
        let by_group = self.replicas_by_group();
        let lacks_voters = |group: &u32| {
            let replicas = by_group.get(group).into_iter().flat_map(|replicas| replicas.values());
            let informed = replicas.map(|(_, replica)| replica).filter(|replica| !replica.voters.is_empty());
            informed.max_by_key(|replica| replica.commit_index).is_none_or(|newest| {
                super::spare_voters(&newest.voters, &newest.outgoing, |voter| !down.contains(&voter)).is_none()
            })
        };

        // A group may also lack its majority for other reasons, such as stalled disks, and those have other remedies.
        let stopped = self.groups_without_majority(topology);
        stopped.into_iter().filter(lacks_voters).collect()
    }

    /// A sentence for each node that is away or has only just returned, as the leader of group 0 sees it. With the
    /// `directory` of a local cluster, the commands are those that keep that up to date.
    #[must_use]
    pub fn absences(&self, directory: Option<&Path>) -> Vec<String> {
        let absences = self.outlook().into_iter().flat_map(|outlook| &outlook.absences);
        absences.map(|absence| sentence(absence, directory)).collect()
    }

    /// The remedy for the nodes that are lost, apart from `without`. It has no times, so that `wait` says it only once.
    pub(super) fn lost_nodes(&self, without: Option<u64>) -> Option<String> {
        let absences = self.outlook()?.absences.iter();
        let lost = absences.filter(|absence| absence.is_lost() && Some(absence.node) != without);
        let lost: Vec<u64> = lost.map(|absence| absence.node).collect();
        let remedy = "start, remove or replace what is lost (`ringraft status` has the commands)";
        (!lost.is_empty()).then(|| format!("the cluster has lost {}: {remedy}", nodes_named(&lost)))
    }
}

/// The commands that remove a node, and that replace it.
fn commands(node: u64, directory: Option<&Path>) -> [String; 2] {
    match directory.map(|path| shell_word(&path.to_string_lossy()).to_string()) {
        Some(directory) => [
            format!("`ringraft cluster remove {node} --dir {directory}`"),
            format!("`ringraft cluster add --dir {directory} --replace {node}`"),
        ],
        None => [
            format!("`ringraft node remove {node}`"),
            format!(
                "`ringraft cluster prepare --dir DIR --replace {node} HOST`, or without prepared files with `ringraft join \
                 --replace {node}`"
            ),
        ],
    }
}

fn sentence(absence: &AbsenceReport, directory: Option<&Path>) -> String {
    let node = absence.node;
    if let Some(steady_in_ms) = absence.steady_in_ms {
        return format!("node {node} is back, and may get further groups in {}", time(steady_in_ms));
    }
    format!("node {node} has been away for {}: {}", time(absence.since_ms), prospect(absence, directory))
}

/// What happens to the groups of a node that is away.
fn prospect(absence: &AbsenceReport, directory: Option<&Path>) -> String {
    let &AbsenceReport { node, groups, groups_kept, .. } = absence;
    let [remove, replace] = commands(node, directory);
    let replace = format!("If it is gone for good, replace it with {replace}");

    if groups == 0 {
        return format!(
            "the other nodes have all its groups, and it gets its share if it returns. If it is gone for good, run {remove}"
        );
    }
    if absence.drained {
        return format!("it is drained, so its {groups} group(s) wait for it. {replace}");
    }
    let Some(rebuild_in_ms) = absence.rebuild_in_ms else {
        return format!("rebuild_after_ms is 0, so its {groups} group(s) wait for it. {replace}");
    };

    let when = if rebuild_in_ms == 0 { String::from("now") } else { format!("in {}", time(rebuild_in_ms)) };
    let Some(obstacle) = absence.kept_for else {
        return format!("the other nodes take over its {groups} group(s) {when}");
    };

    let cause = match obstacle {
        Obstacle::NoMajority => {
            return format!("{groups_kept} of its {groups} group(s) cannot move without a majority");
        }
        Obstacle::NoSpareNode => "there is no spare node",
        Obstacle::Zones => "every spare node is in a zone on which they would then depend",
        Obstacle::NoRoom => "the other nodes have too little memory or disk space",
    };
    match groups.saturating_sub(groups_kept) {
        0 => format!("its {groups} group(s) cannot be rebuilt, because {cause}. {replace}"),
        moved => format!(
            "the other nodes take over {moved} of its group(s) {when}. {groups_kept} cannot be rebuilt, because {cause}. {replace}"
        ),
    }
}

/// A duration for a person: `40 s`, `14 min 20 s`, or `9 h 5 min`.
fn time(ms: u64) -> String {
    match ms.div_ceil(1_000) {
        seconds @ ..60 => format!("{seconds} s"),
        seconds @ ..3_600 => format!("{} min {} s", seconds / 60, seconds % 60),
        seconds => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_prospect_says_since_when_and_what_comes() {
        let away =
            AbsenceReport { node: 3, since_ms: 40_000, rebuild_in_ms: Some(860_000), groups: 6, ..Default::default() };
        assert_eq!(
            sentence(&away, None),
            "node 3 has been away for 40 s: the other nodes take over its 6 group(s) in 14 min 20 s"
        );

        let kept = |groups_kept, obstacle| AbsenceReport { groups_kept, kept_for: Some(obstacle), ..away.clone() };
        for (absence, parts) in [
            (kept(6, Obstacle::NoSpareNode), ["cannot be rebuilt, because there is no spare node", "--replace 3 HOST"]),
            (kept(2, Obstacle::NoRoom), ["take over 4 of its group(s) in 14 min", "too little memory"]),
            (AbsenceReport { groups: 0, since_ms: 32_700_000, ..away.clone() }, ["9 h 5 min", "node remove 3"]),
            (AbsenceReport { drained: true, rebuild_in_ms: None, ..away.clone() }, ["drained", "--replace 3"]),
            (AbsenceReport { rebuild_in_ms: None, ..away.clone() }, ["rebuild_after_ms is 0", "--replace 3"]),
            (AbsenceReport { steady_in_ms: Some(9_000), ..away.clone() }, ["is back", "in 9 s"]),
        ] {
            let sentence = sentence(&absence, None);
            assert!(parts.iter().all(|part| sentence.contains(part)), "{sentence}");
        }

        let local = |absence| sentence(&absence, Some(Path::new("./local")));
        assert!(local(kept(6, Obstacle::NoSpareNode)).ends_with("`ringraft cluster add --dir ./local --replace 3`"));
        assert!(
            local(AbsenceReport { groups: 0, ..away.clone() }).ends_with("`ringraft cluster remove 3 --dir ./local`")
        );
    }
}
