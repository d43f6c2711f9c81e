//! Collects from the status of all shards what commands show or wait for: leaders, replicas, nodes in trouble.
//!
//! Nothing here judges the cluster.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::status_report::{ReplicaReport, ShardReport, caveat_lines};

use super::ClusterReport;

impl ClusterReport {
    /// The nodes that have a shard for which `holds` returns true.
    pub fn nodes_where(&self, holds: impl Fn(&ShardReport) -> bool) -> BTreeSet<u64> {
        self.shards.iter().filter(|shard| holds(shard)).map(|shard| shard.node).collect()
    }

    /// The serving leader of each group, as (node, term). If a deposed leader still claims to lead, the highest term
    /// wins.
    #[must_use]
    pub fn leaders(&self) -> BTreeMap<u32, (u64, u64)> {
        let mut leaders: BTreeMap<u32, (u64, u64)> = BTreeMap::new();
        for shard in &self.shards {
            for group in shard.groups.iter().filter(|group| group.is_serving_leader()) {
                let known = leaders.entry(group.group).or_insert((group.term, shard.node));
                *known = (*known).max((group.term, shard.node));
            }
        }
        leaders.into_iter().map(|(group, (term, node))| (group, (node, term))).collect()
    }

    /// Groups out of `0..groups` without a leader that serves.
    #[must_use]
    pub fn groups_without_leader(&self, groups: u32) -> Vec<u32> {
        let leaders = self.leaders();
        (0..groups).filter(|group| !leaders.contains_key(group)).collect()
    }

    /// The replicas of a group: (node, status).
    pub fn replicas(&self, group: u32) -> impl Iterator<Item = (u64, &ReplicaReport)> {
        let all = self.shards.iter().flat_map(|shard| shard.groups.iter().map(|status| (shard.node, status)));
        all.filter(move |(_, status)| status.group == group)
    }

    /// Nodes whose id is used by more than one process, according to their peers.
    #[must_use]
    pub fn doubled_nodes(&self) -> BTreeSet<u64> {
        self.shards.iter().flat_map(|shard| &shard.doubled_nodes).copied().collect()
    }

    /// New nodes that take no part yet, each with the founding nodes that it has not met.
    #[must_use]
    pub fn newcomers(&self) -> BTreeMap<u64, Vec<u64>> {
        self.shards
            .iter()
            .map(|shard| (shard.node, shard.missing_founders.clone()))
            .filter(|(_, missing)| !missing.is_empty())
            .collect()
    }

    /// Nodes whose disk has no space for more data.
    #[must_use]
    pub fn full_nodes(&self) -> BTreeSet<u64> {
        self.nodes_where(|shard| shard.wal.full)
    }

    /// The nodes that are still getting their first data.
    #[must_use]
    pub fn joining_nodes(&self) -> BTreeSet<u64> {
        self.shards.iter().flat_map(|shard| &shard.joining_nodes).copied().collect()
    }

    /// The groups that have too few voters, each with the actual and the wanted number.
    #[must_use]
    pub fn groups_short_of_voters(&self) -> BTreeMap<u32, (u64, u64)> {
        let counted = self.shards.iter().flat_map(|shard| {
            let led = shard.groups.iter().filter(|group| group.is_serving_leader());
            led.map(|group| (group.group, (group.voters.len() as u64, shard.voters_wanted)))
        });
        counted.filter(|(_, (voters, wanted))| voters < wanted).collect()
    }

    /// What the machines withhold from their nodes: one line for each such caveat, with the nodes that report it.
    #[must_use]
    pub fn caveats(&self) -> Vec<String> {
        let caveats = self.shards.iter().flat_map(|shard| shard.caveats.iter().map(|text| (shard.node, text.as_str())));
        caveat_lines(caveats.collect::<BTreeSet<_>>())
    }

    /// The acknowledged entries that nodes have lost, as reported by them or their leaders: one sentence per node and
    /// group.
    #[must_use]
    pub fn losses(&self) -> Vec<String> {
        let mut lost: BTreeMap<(u64, u64), (u64, u64)> = BTreeMap::new();
        for loss in self.shards.iter().flat_map(|shard| &shard.losses) {
            let (first, last) = (loss.first_index, loss.last_index);
            let known = lost.entry((loss.node, loss.group.into())).or_insert((first, last));
            *known = (known.0.min(first), known.1.max(last));
        }
        let reported = lost.into_iter().map(|((node, group), (first, last))| {
            format!(
                "node {node} lost entries {first} to {last} of group {group} after it had acknowledged them: its disk does not \
                 keep flushed writes; repair that, or replace the node"
            )
        });
        reported.collect()
    }

    /// The nodes that keep their copy because it holds acknowledged writes, whether they answer or not.
    #[must_use]
    pub fn holders_of_lost_writes(&self) -> BTreeSet<u64> {
        self.shards.iter().flat_map(|shard| &shard.lost_writes).map(|lost| lost.node).collect()
    }

    /// Lists the groups without a leader and the shards that do not answer, for an error message.
    #[must_use]
    pub fn why_not_serving(&self, unserved: &[u32]) -> String {
        let mut parts = Vec::new();
        if !unserved.is_empty() {
            let shown: Vec<String> = unserved.iter().take(8).map(u32::to_string).collect();
            parts.push(format!("{} group(s) without a leader that serves: {}", unserved.len(), shown.join(", ")));
        }
        for silent in &self.unreachable {
            parts.push(format!("{} does not answer: {}", silent.address, silent.error));
        }
        parts.join("; ")
    }

    /// The clusters that these nodes belong to, by id; more than one if an old cluster runs beside a recovered one.
    #[must_use]
    pub fn clusters(&self) -> BTreeMap<&str, BTreeSet<u64>> {
        let mut clusters: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
        for shard in &self.shards {
            clusters.entry(&shard.cluster_id).or_default().insert(shard.node);
        }
        clusters
    }

    /// What the nodes themselves warn of, each text once per node.
    #[must_use]
    pub fn node_warnings(&self) -> BTreeSet<(u64, &str)> {
        self.shards.iter().flat_map(|shard| shard.warnings.iter().map(|text| (shard.node, text.as_str()))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shard(node: u64, role: &str, term: u64) -> ShardReport {
        let replica = ReplicaReport { role: role.to_owned(), term, serving: true, ..ReplicaReport::default() };
        ShardReport { node, groups: vec![replica], ..ShardReport::default() }
    }

    #[test]
    fn the_leader_of_the_highest_term_counts() {
        let shards = vec![shard(1, "leader", 4), shard(2, "leader", 5), shard(3, "follower", 5)];
        let report = ClusterReport { shards, unreachable: Vec::new() };
        assert_eq!(report.leaders().get(&0), Some(&(2, 5)));
        assert_eq!(report.groups_without_leader(2), [1]);
    }

    #[test]
    fn nodes_of_two_clusters_are_told_apart() {
        let of = |node, cluster: &str| ShardReport { cluster_id: cluster.to_owned(), ..shard(node, "leader", 4) };
        let report = ClusterReport { shards: vec![of(1, "new"), of(2, "old"), of(3, "old")], unreachable: Vec::new() };
        assert_eq!(report.clusters(), BTreeMap::from([("new", BTreeSet::from([1])), ("old", BTreeSet::from([2, 3]))]));
    }
}
