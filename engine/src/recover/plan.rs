//! Chooses the surviving node that supplies each group, using only the reports.
//!
//! ```text
//!   every member is either surviving or lost ──> some group has no majority ──> per group, the most up-to-date replica
//! ```
//! Invariants: the same reports give the same plan, in any order. A cluster that could continue by itself gets no plan,
//! except from `all_stopped.rs`.
//! A group counts as complete only if its surviving replicas could elect a leader, which then has all committed entries
//! (Raft 5.4.1).
//! There is no I/O here. The caller must check whether a node that should be off still responds.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_raft::NodeId;
use serde::{Deserialize, Serialize};

use super::report::{DirectoryReport, ReplicaReport, digest_of};

const FORMAT: u32 = 1;

/// Assigns each group to the node that supplies it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecoveryPlan {
    format: u32,
    /// The cluster, 32 hexadecimal digits.
    pub cluster_id: String,
    /// The surviving nodes, each with the digest of its report.
    pub survivors: BTreeMap<u64, String>,
    /// The nodes that are lost.
    pub lost: Vec<u64>,
    /// The groups, in order.
    pub groups: Vec<Source>,
    digest: String,
}

/// Where a group comes from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    /// The node that supplies the group.
    pub node: u64,
    /// Term of the last entry; 0 if no survivor has the group, which is then exported empty.
    pub term: u64,
    /// Index of that entry.
    pub index: u64,
    /// Live keys.
    pub keys: u64,
    /// Whether this replica is known to hold every acknowledged write.
    pub is_complete: bool,
}

impl Source {
    /// Whether no survivor has the group.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.term == 0
    }
}

/// Why there is no plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// The reports come from different clusters.
    #[error("the reports come from two clusters, {0} and {1}: give the reports of only one")]
    Clusters(String, String),
    /// Two reports are for the same node, and it is unclear which is newer.
    #[error(
        "there are two reports of node {0}: give one. If there are two copies of its data, use the one that the node wrote to last"
    )]
    Twice(u64),
    /// These members have no report and are not declared lost.
    #[error(
        "there is no report of {}: make a report on each machine that still has its data, and name the others with \
         --lost",
        nodes(.0)
    )]
    Unmentioned(Vec<u64>),
    /// A node is declared lost but has a report.
    #[error("--lost names node {0}, and there is a report of it: leave one of them out")]
    Both(u64),
    /// The node is not a member of the cluster.
    #[error("node {0} is not a cluster member: leave it out")]
    Stranger(u64),
    /// Every group still has a majority.
    #[error(
        "every group still has a majority, so nothing is lost: start the surviving nodes, and replace the others (ringraft join \
         --replace)"
    )]
    Alive,
    /// No survivor has these groups, so their keys are lost.
    #[error(
        "no surviving node has {groups}: all keys in {it} are lost. To recover the others, add --without-group {list}",
        groups = groups(.0), it = if .0.len() == 1 { "it" } else { "them" }, list = list(.0)
    )]
    NoSurvivor(Vec<u32>),
    /// There is no such group.
    #[error("--without-group names group {0}, but the cluster has groups 0 to {1}")]
    NoGroup(u32, u32),
    /// A group that was to be left empty has a surviving replica.
    #[error("--without-group names group {group}, but node {node} has it: leave it out")]
    HasSurvivor {
        /// The group.
        group: u32,
        /// The node that has the replica.
        node: u64,
    },
}

fn list<T: ToString>(numbers: &[T]) -> String {
    numbers.iter().map(T::to_string).collect::<Vec<_>>().join(",")
}

pub(super) fn nodes(numbers: &[u64]) -> String {
    format!("node{} {}", if numbers.len() == 1 { "" } else { "s" }, list(numbers).replace(',', ", "))
}

pub(super) fn groups(numbers: &[u32]) -> String {
    format!("group{} {}", if numbers.len() == 1 { "" } else { "s" }, list(numbers).replace(',', ", "))
}

impl RecoveryPlan {
    /// Makes a plan. `lost` lists the nodes whose data is gone, `without` the groups that may end up empty.
    ///
    /// # Errors
    /// [`PlanError`]
    ///
    /// # Panics
    /// If there is no report.
    pub fn make(reports: &[DirectoryReport], lost: &BTreeSet<u64>, without: &BTreeSet<u32>) -> Result<Self, PlanError> {
        let survivors = by_node(reports)?;
        check_members(&survivors, lost)?;
        let sources = sources(&survivors);
        let count = sources.len() as u32;

        // A damaged node can supply its readable groups, but it cannot start again.
        let able: BTreeMap<u64, &DirectoryReport> =
            survivors.clone().into_iter().filter(|(_, report)| report.damage.is_empty()).collect();
        if !able.is_empty() && (0..count).all(|group| source(&able, group).is_complete) {
            return Err(PlanError::Alive);
        }

        for group in without.iter().copied() {
            match sources.get(group as usize) {
                None => return Err(PlanError::NoGroup(group, count - 1)),
                Some(source) if !source.is_lost() => {
                    return Err(PlanError::HasSurvivor { group, node: source.node });
                }
                Some(_) => {}
            }
        }
        let is_missing = |group: &u32| sources[*group as usize].is_lost() && !without.contains(group);
        let missing: Vec<u32> = (0..count).filter(is_missing).collect();
        if !missing.is_empty() {
            return Err(PlanError::NoSurvivor(missing));
        }
        Ok(Self::new(&survivors, lost, sources))
    }

    /// The plan that takes the groups from these sources.
    pub(super) fn new(survivors: &BTreeMap<u64, &DirectoryReport>, lost: &BTreeSet<u64>, groups: Vec<Source>) -> Self {
        let first = survivors.values().next().expect("there is a report");
        Self {
            format: FORMAT,
            cluster_id: first.cluster_id.clone(),
            survivors: survivors.iter().map(|(node, report)| (*node, report.state())).collect(),
            lost: lost.iter().copied().collect(),
            groups,
            digest: String::new(),
        }
    }

    /// Serializes the plan as JSON, with its digest.
    ///
    /// # Panics
    /// Never: numbers, lists and strings always serialize.
    #[must_use]
    pub fn encode(&self) -> String {
        let signed = Self { digest: self.own_digest(), ..self.clone() };
        serde_json::to_string_pretty(&signed).expect("numbers, lists and texts")
    }

    /// Parses a plan.
    ///
    /// # Errors
    /// The text is malformed, has another format version, or does not match its digest.
    pub fn decode(text: &str) -> Result<Self, String> {
        let plan: Self = serde_json::from_str(text).map_err(|error| format!("not a recovery plan: {error}"))?;
        if plan.format != FORMAT {
            return Err(format!("this plan has format {}, and this release reads format {FORMAT}", plan.format));
        }
        if plan.digest != plan.own_digest() {
            return Err(String::from("this plan was changed after it was made: copy it again"));
        }
        Ok(Self { digest: String::new(), ..plan })
    }

    pub(super) fn own_digest(&self) -> String {
        let plain = Self { digest: String::new(), ..self.clone() };
        digest_of(&serde_json::to_string(&plain).expect("numbers, lists and texts"))
    }
}

/// The reports by their nodes. Checks that they are of one cluster, and of different nodes.
pub(super) fn by_node(reports: &[DirectoryReport]) -> Result<BTreeMap<u64, &DirectoryReport>, PlanError> {
    let mut survivors = BTreeMap::new();
    for report in reports {
        if report.cluster_id != reports[0].cluster_id {
            return Err(PlanError::Clusters(reports[0].cluster_id.clone(), report.cluster_id.clone()));
        }
        if survivors.insert(report.node, report).is_some() {
            return Err(PlanError::Twice(report.node));
        }
    }
    Ok(survivors)
}

/// Checks that every member is either surviving or declared lost. The members are the nodes of the newest topology and
/// of every group.
pub(super) fn check_members(
    survivors: &BTreeMap<u64, &DirectoryReport>,
    lost: &BTreeSet<u64>,
) -> Result<(), PlanError> {
    let newest = survivors.values().max_by_key(|report| report.epoch).expect("there is a report");
    let replicas = survivors.values().flat_map(|report| &report.replicas);
    let in_groups = replicas.flat_map(|replica| [&replica.voters, &replica.outgoing, &replica.learners]).flatten();
    let mut members: BTreeSet<u64> =
        newest.members.iter().map(|member| member.node).chain(in_groups.copied()).collect();
    members.retain(|node| !newest.removed.contains(node));
    if let Some(node) = lost.iter().find(|node| survivors.contains_key(node)) {
        return Err(PlanError::Both(*node));
    }
    if let Some(node) = survivors.keys().chain(lost).find(|node| !members.contains(node)) {
        return Err(PlanError::Stranger(*node));
    }
    members.retain(|node| !survivors.contains_key(node) && !lost.contains(node));
    if members.is_empty() { Ok(()) } else { Err(PlanError::Unmentioned(members.into_iter().collect())) }
}

/// The source of each group, in order.
pub(super) fn sources(survivors: &BTreeMap<u64, &DirectoryReport>) -> Vec<Source> {
    let count = survivors.values().map(|report| report.groups).max().expect("there is a report");
    (0..count).map(|group| source(survivors, group)).collect()
}

/// Picks the group's most up-to-date replica. The lowest node id breaks ties.
fn source(survivors: &BTreeMap<u64, &DirectoryReport>, group: u32) -> Source {
    let own = |report: &DirectoryReport| report.replicas.iter().find(|replica| replica.group == group).cloned();
    let replicas: BTreeMap<u64, ReplicaReport> =
        survivors.iter().filter_map(|(node, report)| Some((*node, own(report)?))).collect();
    let last = |replica: &ReplicaReport| (replica.term, replica.index);
    let Some((node, newest)) = replicas.iter().rev().max_by_key(|(_, replica)| last(replica)) else {
        let node = *survivors.keys().next().expect("there is a report");
        return Source { node, ..Source::default() };
    };

    // The group's own voters count. The replication factor may have changed, or be changing.
    let members = newest.membership();
    // A replica whose log was reset votes only for a candidate with all entries that it may have acknowledged before.
    let votes = |NodeId(node)| replicas.get(&node).is_some_and(|replica| replica.before <= last(newest));
    let is_complete = !members.voters().is_empty() && members.has_quorum(votes);
    Source { node: *node, term: newest.term, index: newest.index, keys: newest.keys, is_complete }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recover::MemberReport;

    fn members(nodes: &[u64]) -> Vec<MemberReport> {
        nodes.iter().map(|node| MemberReport { node: *node, addresses: vec![format!("n{node}:1")] }).collect()
    }

    /// A report of a node in a cluster of five; replicas are given as group, term, index and voters.
    fn report(node: u64, groups: u32, replicas: &[(u32, u64, u64, &[u64])]) -> DirectoryReport {
        let replica = |(group, term, index, voters): &(u32, u64, u64, &[u64])| ReplicaReport {
            group: *group,
            term: *term,
            index: *index,
            voters: voters.to_vec(),
            ..ReplicaReport::default()
        };
        let replicas = replicas.iter().map(replica).collect();
        DirectoryReport {
            node,
            groups,
            epoch: 3,
            members: members(&[1, 2, 3, 4, 5]),
            replicas,
            ..DirectoryReport::default()
        }
    }

    fn plan(reports: &[DirectoryReport], lost: &[u64], without: &[u32]) -> Result<RecoveryPlan, PlanError> {
        RecoveryPlan::make(reports, &lost.iter().copied().collect(), &without.iter().copied().collect())
    }

    #[test]
    fn each_group_comes_from_the_replica_with_the_last_entry() {
        let all: &[u64] = &[1, 2, 3, 4, 5];
        let first = report(1, 3, &[(0, 4, 90, all), (1, 2, 80, &[1, 4, 5]), (2, 1, 7, &[1, 2, 3])]);
        let second = report(2, 3, &[(0, 5, 10, all), (2, 1, 7, &[1, 2, 3])]);
        let made = plan(&[first.clone(), second.clone()], &[3, 4, 5], &[]).unwrap();
        let chosen: Vec<_> = made.groups.iter().map(|source| (source.node, source.index, source.is_complete)).collect();
        assert_eq!(
            chosen,
            [(2, 10, false), (1, 80, false), (1, 7, true)],
            "the term counts first; two of three are a majority"
        );
        assert_eq!(plan(&[second, first], &[5, 4, 3], &[]), Ok(made.clone()), "in any order");
        let text = made.encode();
        assert_eq!(RecoveryPlan::decode(&text), Ok(made));
        assert!(RecoveryPlan::decode(&text.replace("80", "81")).unwrap_err().contains("changed after"));
    }

    #[test]
    fn a_cluster_that_can_go_on_gets_no_plan() {
        let survivors = [1, 2, 3].map(|node| report(node, 1, &[(0, 1, node, &[1, 2, 3, 4, 5])]));
        assert_eq!(plan(&survivors, &[4, 5], &[]), Err(PlanError::Alive));
        assert!(plan(&survivors[..2], &[3, 4, 5], &[]).is_ok());
        let mut damaged = survivors.clone();
        damaged[2].damage.push(String::from("shard 1"));
        let made = plan(&damaged, &[4, 5], &[]).unwrap();
        assert!(made.groups[0].is_complete && made.groups[0].node == 3, "it does not start, but what it has counts");
        // In a joint configuration, both voter sets need a majority.
        let mut joint = survivors;
        joint[2].replicas[0].outgoing = vec![3, 4, 5];
        assert!(plan(&joint, &[4, 5], &[]).is_ok());
    }

    #[test]
    fn who_has_forgotten_entries_makes_no_majority() {
        let voters: &[u64] = &[1, 2, 3];
        let mut survivors = [1, 2].map(|node| report(node, 1, &[(0, 1, 5, voters)]));
        survivors.iter_mut().for_each(|report| report.members = members(voters));
        assert_eq!(plan(&survivors, &[3], &[]), Err(PlanError::Alive));
        survivors[1].replicas[0].before = (1, 6);
        assert!(
            !plan(&survivors, &[3], &[]).unwrap().groups[0].is_complete,
            "it had entry 6, perhaps with the lost node alone"
        );
    }

    #[test]
    fn every_member_is_surviving_or_lost() {
        let mut one = report(1, 1, &[(0, 1, 5, &[1, 2, 3, 6])]);
        assert_eq!(
            plan(&[one.clone()], &[2, 3], &[]),
            Err(PlanError::Unmentioned(vec![4, 5, 6])),
            "also those of a group"
        );
        assert_eq!(plan(&[one.clone()], &[1, 2, 3, 4, 5, 6], &[]), Err(PlanError::Both(1)));
        assert_eq!(plan(&[one.clone()], &[2, 3, 4, 5, 6, 7], &[]), Err(PlanError::Stranger(7)));
        assert!(plan(&[one.clone()], &[2, 3, 4, 5, 6], &[]).is_ok());
        one.removed = vec![6];
        assert_eq!(plan(&[one.clone()], &[2, 3, 4, 5, 6], &[]), Err(PlanError::Stranger(6)));
        assert!(plan(&[one.clone()], &[2, 3, 4, 5], &[]).is_ok());
        // The report with the newest topology determines the members.
        let left =
            DirectoryReport { epoch: 9, members: members(&[2, 3]), removed: vec![1, 4, 5, 6], ..report(2, 1, &[]) };
        assert_eq!(plan(&[one.clone(), left], &[3], &[]), Err(PlanError::Stranger(1)));
        assert_eq!(plan(&[one.clone(), one.clone()], &[2], &[]), Err(PlanError::Twice(1)));
        let other = DirectoryReport { cluster_id: String::from("b"), ..report(2, 1, &[]) };
        assert!(matches!(plan(&[one, other], &[3], &[]), Err(PlanError::Clusters(..))));
    }

    #[test]
    fn a_group_that_nobody_has_is_given_up_by_name_only() {
        let survivor = report(4, 4, &[(0, 1, 5, &[1, 2, 3, 4, 5]), (2, 1, 9, &[1, 2, 4])]);
        let all = [survivor];
        let error = plan(&all, &[1, 2, 3, 5], &[1]).unwrap_err();
        assert_eq!(error, PlanError::NoSurvivor(vec![3]));
        assert!(error.to_string().contains("--without-group 3"), "{error}");
        assert_eq!(plan(&all, &[1, 2, 3, 5], &[1, 2, 3]), Err(PlanError::HasSurvivor { group: 2, node: 4 }));
        assert_eq!(plan(&all, &[1, 2, 3, 5], &[4]), Err(PlanError::NoGroup(4, 3)));
        let made = plan(&all, &[1, 2, 3, 5], &[1, 3]).unwrap();
        assert_eq!(made.groups.iter().map(Source::is_lost).collect::<Vec<_>>(), [false, true, false, true]);
        assert!(made.groups.iter().all(|source| source.node == 4), "somebody gives it, empty");
    }
}
