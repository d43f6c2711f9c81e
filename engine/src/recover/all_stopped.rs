//! Plans the export of a cluster that has lost nothing, and whose nodes were all stopped to move it.
//!
//! A backup of a running cluster misses the writes that are acknowledged while it runs. The disks of a stopped cluster
//! miss none: an acknowledged write is on a majority of its group's voters, so the newest replica has it (Raft 5.4.1).
//!
//! Invariants: there is a plan only if every member has a report and every group is complete. The plan has the format
//! of any other, and names no lost node.

use std::collections::BTreeSet;

use super::plan::{PlanError, RecoveryPlan, by_node, check_members, groups, nodes, sources};
use super::report::DirectoryReport;

/// Why the reports do not prove that every acknowledged write would be exported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AllStoppedError {
    /// These members have no report.
    #[error(
        "there is no report of {}: --all-stopped needs one of every member. If a node has lost its data, start the \
         others and replace or remove it first; if a majority has, use --lost",
        nodes(.0)
    )]
    Unreported(Vec<u64>),
    /// The readable replicas of these groups are no majority.
    #[error(
        "{} may lack acknowledged writes, because too many replicas are damaged or empty: start all nodes, wait for \
         `ringraft wait --settled`, and make new reports. If the cluster does not get there, see \
         tools/docs/recovery.md",
        groups(.0)
    )]
    Incomplete(Vec<u32>),
    /// The reports do not belong together.
    #[error(transparent)]
    Reports(PlanError),
}

/// Makes a plan from the reports of all members.
///
/// # Errors
/// [`AllStoppedError`]
///
/// # Panics
/// If there is no report.
pub fn plan_all_stopped(reports: &[DirectoryReport]) -> Result<RecoveryPlan, AllStoppedError> {
    let members = by_node(reports).map_err(AllStoppedError::Reports)?;

    // A majority would have every write too. But a node without a report is never marked, and could start again.
    let lost = BTreeSet::new();
    check_members(&members, &lost).map_err(|error| match error {
        PlanError::Unmentioned(nodes) => AllStoppedError::Unreported(nodes),
        other => AllStoppedError::Reports(other),
    })?;

    let sources = sources(&members);
    let incomplete: Vec<u32> =
        (0..).zip(&sources).filter(|(_, source)| !source.is_complete).map(|(group, _)| group).collect();
    if !incomplete.is_empty() {
        return Err(AllStoppedError::Incomplete(incomplete));
    }
    Ok(RecoveryPlan::new(&members, &lost, sources))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recover::{MemberReport, ReplicaReport};

    const ALL: [u64; 5] = [1, 2, 3, 4, 5];

    /// Five nodes with group 0, and a group 1 on these voters. A node with a higher id has a longer log.
    fn reports(voters: &[u64]) -> Vec<DirectoryReport> {
        let members = ALL.map(|node| MemberReport { node, addresses: Vec::new() }).to_vec();
        let report = |node: u64| {
            let replica = |group, voters: &[u64]| ReplicaReport {
                group,
                term: 1,
                index: node,
                voters: voters.to_vec(),
                ..ReplicaReport::default()
            };
            let mut replicas = vec![replica(0, &ALL)];
            if voters.contains(&node) {
                replicas.push(replica(1, voters));
            }
            DirectoryReport { node, groups: 2, members: members.clone(), replicas, ..DirectoryReport::default() }
        };
        ALL.map(report).to_vec()
    }

    #[test]
    fn a_whole_cluster_gets_a_plan_in_the_usual_format() {
        let plan = plan_all_stopped(&reports(&[1, 2, 3])).unwrap();
        let chosen: Vec<_> = plan.groups.iter().map(|source| (source.node, source.is_complete)).collect();
        assert_eq!(chosen, [(5, true), (3, true)]);
        assert!(plan.lost.is_empty() && plan.survivors.keys().eq(&ALL));
        assert!(plan.encode().contains("\"format\": 1"));
        assert_eq!(RecoveryPlan::decode(&plan.encode()), Ok(plan));
    }

    #[test]
    fn every_member_needs_a_report_even_if_the_others_are_a_majority() {
        let all = reports(&[1, 2, 3]);
        assert_eq!(plan_all_stopped(&all[..4]), Err(AllStoppedError::Unreported(vec![5])));

        let twice = [&all[..], &all[..1]].concat();
        assert_eq!(plan_all_stopped(&twice), Err(AllStoppedError::Reports(PlanError::Twice(1))));
    }

    #[test]
    fn the_voters_of_a_group_decide_how_many_replicas_may_be_damaged() {
        let with_damage = |voters: &[u64], damaged_nodes: usize| {
            let mut all = reports(voters);
            for report in &mut all[..damaged_nodes] {
                report.replicas.retain(|replica| replica.group != 1);
            }
            plan_all_stopped(&all).map(drop)
        };
        let refused = Err(AllStoppedError::Incomplete(vec![1]));
        assert_eq!(with_damage(&[1], 1), refused);
        assert_eq!(with_damage(&[1, 2, 3], 1), Ok(()));
        assert_eq!(with_damage(&[1, 2, 3], 2), refused);
        assert_eq!(with_damage(&ALL, 2), Ok(()));
        assert_eq!(with_damage(&ALL, 3), refused);
    }

    #[test]
    fn replicas_that_have_forgotten_entries_are_no_majority() {
        let mut all = reports(&[1, 2, 3]);
        for report in &mut all[..2] {
            report.replicas[1].before = (1, 9);
        }
        assert_eq!(plan_all_stopped(&all), Err(AllStoppedError::Incomplete(vec![1])));
    }
}
