//! Counts how many further nodes may fail, whichever they are, before some group loses its majority.
//!
//! The number of nodes does not tell. Five nodes whose groups have three voters each survive one failure, not two. And a
//! group that is on its way from three voters to five gains nothing before the new ones vote.
//!
//! Invariant: the number is never too high. A voter counts only if its status shows that it works, and a group counts with
//! every configuration that may be in force after an election.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::status_report::ReplicaReport;
use ringraft_net::wire::Topology;

use super::{ClusterReport, Replicas, missing_link, serving_leader};
use crate::verdict::{Counts, Verdict, condition_of_replica, condition_of_shard};

/// How many voters of a configuration may fail, of those for which `counts` holds. `None` if they are no majority.
///
/// `outgoing` is empty unless the configuration is joint. It then needs a majority of both lists (Raft 6).
pub(crate) fn spare_voters<Node: Copy>(
    voters: &[Node],
    outgoing: &[Node],
    counts: impl Fn(Node) -> bool,
) -> Option<u32> {
    let spare_of = |half: &[Node]| {
        let majority = half.len() / 2 + 1;
        let counted = half.iter().filter(|voter| counts(**voter)).count();
        u32::try_from(counted.checked_sub(majority)?).ok()
    };

    let spare = spare_of(voters)?;
    if outgoing.is_empty() { Some(spare) } else { Some(spare.min(spare_of(outgoing)?)) }
}

impl ClusterReport {
    /// How many further nodes may fail, whichever they are, while every group keeps a majority. `None` if some group has no
    /// majority now, as far as the shards that have answered show.
    #[must_use]
    pub fn failures_survived(&self, topology: &Topology) -> Option<u32> {
        // `None` sorts below every number.
        self.failures_by_group(topology).into_iter().min().flatten()
    }

    /// The groups that have no majority among the shards that have answered.
    #[must_use]
    pub fn groups_without_majority(&self, topology: &Topology) -> Vec<u32> {
        let by_group = (0..).zip(self.failures_by_group(topology));
        by_group.filter(|(_, failures)| failures.is_none()).map(|(group, _)| group).collect()
    }

    /// What [`Self::failures_survived`] will be once all replicas work and no group moves.
    #[must_use]
    pub fn failures_planned(&self) -> u32 {
        let voters = self.newest_shard().map_or(0, |shard| shard.voters_wanted);
        u32::try_from(voters.saturating_sub(1) / 2).unwrap_or(0)
    }

    fn failures_by_group(&self, topology: &Topology) -> Vec<Option<u32>> {
        // The same id is another node in another cluster, so their replicas must not add up.
        let by_group = if self.is_one_cluster() { self.replicas_by_group() } else { BTreeMap::new() };
        (0..topology.groups).map(|group| failures_of_group(by_group.get(&group)?)).collect()
    }
}

fn failures_of_group(replicas: &Replicas<'_>) -> Option<u32> {
    let configurations = possible_configurations(replicas);
    let voters = configurations.iter().flat_map(|replica| replica.voters.iter().chain(&replica.outgoing));
    let dependable = dependable_voters(voters.copied(), replicas);

    let spare_in = |replica: &&ReplicaReport| {
        spare_voters(&replica.voters, &replica.outgoing, |voter| dependable.contains(&voter))
    };
    let spare = configurations.iter().map(spare_in).min().flatten();
    let spare = if shows_committed_voters(&configurations) { spare } else { spare.map(|_| 0) };

    // A group can serve with voters that we would not rely on, such as one that is still catching up.
    spare.or_else(|| is_led_by_majority(replicas).then_some(0))
}

/// The replicas whose configuration may be in force after an election: the newest that is committed, and all later ones.
fn possible_configurations<'a>(replicas: &Replicas<'a>) -> Vec<&'a ReplicaReport> {
    // A new replica knows no members until its leader has sent them.
    let informed = || replicas.values().map(|(_, replica)| *replica).filter(|replica| !replica.voters.is_empty());

    // The commit index says which is the newest. `membership_index` is 0 once a snapshot has the configuration.
    let committed = informed().filter(|replica| replica.membership_index <= replica.commit_index);
    let Some(newest) = committed.max_by_key(|replica| replica.commit_index) else { return informed().collect() };

    let is_newest = |replica: &ReplicaReport| replica.voters == newest.voters && replica.outgoing == newest.outgoing;
    informed().filter(|replica| is_newest(replica) || replica.membership_index > newest.commit_index).collect()
}

/// Whether one of the replicas shows the voters of the newest committed configuration. A replica reports only the last
/// one in its log, so for a moment during a change all may report one that is not committed.
fn shows_committed_voters(replicas: &[&ReplicaReport]) -> bool {
    let commit_index = replicas.iter().map(|replica| replica.commit_index).max().unwrap_or(0);
    replicas.iter().any(|replica| {
        // A joint configuration includes the voters of the one before it.
        let is_committed = replica.membership_index <= commit_index;
        replica.last_index >= commit_index && (is_committed || !replica.outgoing.is_empty())
    })
}

/// Those of the `voters` that work, and that all reach each other. Any majority of them can then elect a leader.
fn dependable_voters(voters: impl Iterator<Item = u64>, replicas: &Replicas<'_>) -> BTreeSet<u64> {
    let leader = serving_leader(replicas).map(|(_, leader)| leader);
    let works = |voter: &u64| {
        let condition = replicas.get(voter).map(|(shard, replica)| condition_of_replica(shard, replica, leader));
        condition.is_some_and(|condition| Verdict::of(condition).counts == Counts::Fully)
    };
    let mut dependable: BTreeSet<u64> = voters.filter(works).collect();

    // Leave out the voter with the most broken links first, so that a node which is cut off takes no other with it.
    let is_broken = |one: u64, other: u64| {
        missing_link(replicas[&one].0, other).is_some() || missing_link(replicas[&other].0, one).is_some()
    };
    loop {
        let broken_links = |voter: u64| dependable.iter().filter(|other| is_broken(voter, **other)).count();
        match dependable.iter().map(|voter| (broken_links(*voter), *voter)).max() {
            Some((1.., worst)) => dependable.remove(&worst),
            _ => return dependable,
        };
    }
}

/// Whether a leader serves, and a majority follows it. A leader alone proves nothing: it steps down only after a timeout.
fn is_led_by_majority(replicas: &Replicas<'_>) -> bool {
    let Some((leading, leader)) = serving_leader(replicas) else { return false };

    let follows = |voter: u64| {
        replicas.get(&voter).is_some_and(|(shard, replica)| {
            let is_linked = missing_link(leading, voter).is_none();
            let takes_entries = match Verdict::of(condition_of_shard(shard)).counts {
                Counts::No => false,
                // It may take a delete, but not the backlog before that.
                Counts::Barely => replica.last_index >= leader.last_index,
                Counts::ForNow | Counts::Fully => true,
            };
            (replica.term, replica.leader) == (leader.term, Some(leading.node)) && is_linked && takes_entries
        })
    };
    spare_voters(&leader.voters, &leader.outgoing, follows).is_some()
}
