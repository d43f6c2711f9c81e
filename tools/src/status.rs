//! Collects the status of the nodes, and derives the state of the whole cluster.
//!
//! Invariant: every request has a deadline. A node that does not answer is listed and does not delay the others.
//!
//! The public structs here are frozen, so they cannot hold the typed `ShardReport`, and their `report` methods parse `rest`
//! again. Code that only reads a status gets the report as it was first parsed, from `shard_report` or `cluster_report`.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;

use anyhow::{Context, Result, bail};
use ringraft_engine::internal::ClusterReport;
use ringraft_net::internal::{ReplicaReport, ShardReport, StatusRefusal};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::admin;

/// The status that one shard reported.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardStatus {
    /// Node id.
    pub node: u64,
    /// Shard of that node.
    pub shard: u16,
    /// Replicas that live there.
    pub groups: Vec<GroupStatus>,
    /// All other fields, unchanged.
    #[serde(flatten)]
    pub rest: BTreeMap<String, Value>,
}

/// One replica of one group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Group id.
    pub group: u32,
    /// `follower`, `pre_candidate`, `candidate` or `leader`.
    pub role: String,
    /// The replica's current term.
    pub term: u64,
    /// The leader it knows.
    pub leader: Option<u64>,
    /// Whether it has applied what was committed before its start.
    pub serving: bool,
    /// Highest committed entry it knows.
    pub commit_index: u64,
    /// Highest applied entry.
    pub last_applied: u64,
    /// Last entry of its log.
    pub last_index: u64,
    /// State hash at `last_applied`.
    pub state_hash: String,
    /// Keys it holds.
    pub keys: u64,
    /// All other fields.
    #[serde(flatten)]
    pub rest: BTreeMap<String, Value>,
}

impl ShardStatus {
    /// All fields but `groups`, with their types. If a caller has put a value of the wrong type into `rest`, the report
    /// says so in its `warnings`. The function [`shard`] never returns such a status.
    #[doc(hidden)]
    #[must_use]
    pub fn report(&self) -> ShardReport {
        let rest = serde_json::to_string(&self.rest).and_then(|text| ShardReport::parse(&text));
        let rest = rest.unwrap_or_else(|error| ShardReport {
            warnings: vec![format!("invalid status: {error}")],
            ..ShardReport::default()
        });
        ShardReport { node: self.node, shard: self.shard, ..rest }
    }
}

impl GroupStatus {
    /// All fields, with their types. Only those in `rest` are parsed, and the function [`shard`] has checked them.
    #[doc(hidden)]
    #[must_use]
    pub fn report(&self) -> ReplicaReport {
        let Self { group, role, term, leader, serving, commit_index, last_applied, last_index, state_hash, keys, rest } =
            self.clone();
        let rest: ReplicaReport = serde_json::from_value(Value::Object(rest.into_iter().collect())).unwrap_or_default();
        ReplicaReport {
            group,
            role,
            term,
            leader,
            serving,
            commit_index,
            last_applied,
            last_index,
            state_hash,
            keys,
            ..rest
        }
    }

    /// A leader that has applied an entry of its own term: it takes writes and reads.
    #[must_use]
    pub fn is_serving_leader(&self) -> bool {
        self.role == "leader" && self.serving
    }
}

/// A shard that did not answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Unreachable {
    /// The address of the shard.
    pub address: String,
    /// The error message.
    pub error: String,
}

/// All shards of a cluster that were asked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The shards that answered, sorted by node and shard.
    pub shards: Vec<ShardStatus>,
    /// The shards that did not answer.
    pub unreachable: Vec<Unreachable>,
}

impl ClusterStatus {
    /// All fields, with their types.
    #[doc(hidden)]
    #[must_use]
    pub fn report(&self) -> ClusterReport {
        let whole = |shard: &ShardStatus| ShardReport {
            groups: shard.groups.iter().map(GroupStatus::report).collect(),
            ..shard.report()
        };
        ClusterReport {
            shards: self.shards.iter().map(whole).collect(),
            silent: self.unreachable.iter().map(|silent| (silent.address.clone(), silent.error.clone())).collect(),
        }
    }

    /// The [report](ShardStatus::report) of each shard.
    #[doc(hidden)]
    pub fn reports(&self) -> impl Iterator<Item = ShardReport> + Clone {
        self.shards.iter().map(ShardStatus::report)
    }

    /// The nodes that have a shard for which `holds` returns true.
    #[doc(hidden)]
    pub fn nodes_where(&self, holds: impl Fn(&ShardReport) -> bool) -> BTreeSet<u64> {
        self.reports().filter(holds).map(|shard| shard.node).collect()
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
    pub fn replicas(&self, group: u32) -> impl Iterator<Item = (u64, &GroupStatus)> {
        let all = self.shards.iter().flat_map(|shard| shard.groups.iter().map(|status| (shard.node, status)));
        all.filter(move |(_, status)| status.group == group)
    }

    /// Nodes whose id is used by more than one process, according to their peers.
    #[must_use]
    pub fn doubled_nodes(&self) -> BTreeSet<u64> {
        self.reports().flat_map(|shard| shard.doubled_nodes).collect()
    }

    /// New nodes that take no part yet, each with the founding nodes that it has not met.
    #[must_use]
    pub fn newcomers(&self) -> BTreeMap<u64, Vec<u64>> {
        self.reports()
            .map(|shard| (shard.node, shard.missing_founders))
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
        self.reports().flat_map(|shard| shard.joining_nodes).collect()
    }

    /// The groups that have too few voters, each with the actual and the wanted number.
    #[must_use]
    pub fn groups_short_of_voters(&self) -> BTreeMap<u32, (u64, u64)> {
        let counted = self.shards.iter().flat_map(|shard| {
            let (led, wanted) =
                (shard.groups.iter().filter(|group| group.is_serving_leader()), shard.report().voters_wanted);
            led.map(move |group| (group.group, (group.report().voters.len() as u64, wanted)))
        });
        counted.filter(|(_, (voters, wanted))| voters < wanted).collect()
    }

    /// What the machines withhold from their nodes: one line for each such caveat, with the nodes that report it.
    #[doc(hidden)]
    #[must_use]
    pub fn caveats(&self) -> Vec<String> {
        let of_shard = |shard: ShardReport| shard.caveats.into_iter().map(move |text| (shard.node, text));
        let caveats: BTreeSet<_> = self.reports().flat_map(of_shard).collect();
        ringraft_net::internal::caveat_lines(caveats.iter().map(|(node, text)| (*node, text.as_str())))
    }

    /// The acknowledged entries that nodes have lost, as reported by them or their leaders: one sentence per node and
    /// group.
    #[must_use]
    pub fn losses(&self) -> Vec<String> {
        let mut lost: BTreeMap<(u64, u64), (u64, u64)> = BTreeMap::new();
        for loss in self.reports().flat_map(|shard| shard.losses) {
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
}

// These methods look up fields of `rest` by name, because their frozen signatures take a key or return borrowed text.
// All other code uses the typed reports.
impl ClusterStatus {
    /// The clusters that these nodes belong to, by id; more than one if an old cluster runs beside a recovered one.
    #[must_use]
    pub fn clusters(&self) -> BTreeMap<&str, BTreeSet<u64>> {
        let mut clusters: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
        for shard in &self.shards {
            if let Some(id) = shard.rest.get("cluster_id").and_then(Value::as_str) {
                clusters.entry(id).or_default().insert(shard.node);
            }
        }
        clusters
    }

    /// The nodes of which a shard reports `true` under this key, such as `drained` or `needs_operator`.
    #[must_use]
    pub fn nodes_with(&self, key: &str) -> BTreeSet<u64> {
        let says_so = |shard: &&ShardStatus| shard.rest.get(key) == Some(&Value::Bool(true));
        self.shards.iter().filter(says_so).map(|shard| shard.node).collect()
    }

    /// What the nodes warn of, each text once per node.
    #[must_use]
    pub fn warnings(&self) -> BTreeSet<(u64, &str)> {
        let listed = self.shards.iter().filter_map(|shard| Some((shard.node, shard.rest.get("warnings")?.as_array()?)));
        listed.flat_map(|(node, texts)| texts.iter().filter_map(move |text| Some((node, text.as_str()?)))).collect()
    }
}

/// Asks one shard.
///
/// # Errors
/// When it does not answer in time or answers something else.
pub fn shard(address: &str) -> Result<ShardStatus> {
    let text = status_text(address)?;
    // The first parse checks the types of the fields in `rest`.
    let status = ShardReport::parse(&text).and_then(|_| serde_json::from_str(&text));
    status.with_context(|| unknown_status(address))
}

/// Asks one shard, and returns the status with all its types.
///
/// # Errors
/// As for [`shard`].
#[doc(hidden)]
pub fn shard_report(address: &str) -> Result<ShardReport> {
    ShardReport::parse(&status_text(address)?).with_context(|| unknown_status(address))
}

/// Asks all shards at once.
#[must_use]
pub fn cluster(addresses: &[String]) -> ClusterStatus {
    let (mut shards, unreachable) = ask_all(addresses, shard);
    shards.sort_by_key(|shard| (shard.node, shard.shard));
    ClusterStatus { shards, unreachable }
}

/// Asks all shards at once, and returns each status with all its types. Prefer this to [`cluster`], unless you pass on the
/// keys of later releases or need a method of [`ClusterStatus`].
#[doc(hidden)]
#[must_use]
pub fn cluster_report(addresses: &[String]) -> ClusterReport {
    let (mut shards, unreachable) = ask_all(addresses, shard_report);
    shards.sort_by_key(|shard| (shard.node, shard.shard));
    ClusterReport { shards, silent: unreachable.into_iter().map(|silent| (silent.address, silent.error)).collect() }
}

/// The status of one shard as JSON text.
fn status_text(address: &str) -> Result<String> {
    let (mut connection, _) = admin::connect(address)?;
    let text = connection.status()?;
    if let Ok(refusal) = serde_json::from_str::<StatusRefusal>(&text) {
        bail!(refusal);
    }
    Ok(text)
}

fn unknown_status(address: &str) -> String {
    format!("{address} answered with a status this version does not know")
}

/// Calls `ask` for every address, each in a thread of its own. Returns the answers and the failures.
fn ask_all<T: Send>(addresses: &[String], ask: fn(&str) -> Result<T>) -> (Vec<T>, Vec<Unreachable>) {
    let results: Vec<Result<T>> = thread::scope(|scope| {
        let asked: Vec<_> = addresses.iter().map(|address| scope.spawn(move || ask(address))).collect();
        asked.into_iter().map(|thread| thread.join().unwrap_or_else(|_| Err(anyhow::anyhow!("panicked")))).collect()
    });
    let mut answers = Vec::new();
    let mut unreachable = Vec::new();
    for (address, result) in addresses.iter().zip(results) {
        match result {
            Ok(answer) => answers.push(answer),
            Err(error) => unreachable.push(Unreachable { address: address.clone(), error: format!("{error:#}") }),
        }
    }
    (answers, unreachable)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replica(node: u64, role: &str, term: u64) -> ShardStatus {
        let group = serde_json::json!({
            "group": 0, "role": role, "term": term, "leader": null, "serving": true, "commit_index": 1,
            "last_applied": 1, "last_index": 1, "state_hash": "0", "keys": 0, "elections": 7,
        });
        serde_json::from_value(serde_json::json!({ "node": node, "shard": 0, "groups": [group], "clients": 3 }))
            .unwrap()
    }

    #[test]
    fn the_leader_of_the_highest_term_counts() {
        let shards = vec![replica(1, "leader", 4), replica(2, "leader", 5), replica(3, "follower", 5)];
        let status = ClusterStatus { shards, unreachable: Vec::new() };
        assert_eq!(status.leaders().get(&0), Some(&(2, 5)));
        assert_eq!(status.groups_without_leader(2), [1]);
    }

    #[test]
    fn nodes_of_two_clusters_are_told_apart() {
        let of = |node, cluster: &str| {
            let mut shard = replica(node, "leader", 4);
            shard.rest.insert(String::from("cluster_id"), Value::from(cluster));
            shard
        };
        let shards = vec![of(1, "new"), of(2, "old"), of(3, "old"), replica(4, "follower", 4)];
        let status = ClusterStatus { shards, unreachable: Vec::new() };
        assert_eq!(status.clusters(), BTreeMap::from([("new", BTreeSet::from([1])), ("old", BTreeSet::from([2, 3]))]));
    }

    #[test]
    fn a_report_has_every_field_and_names_a_wrong_type() {
        let mut status = replica(1, "leader", 4);
        let group = status.groups[0].report();
        assert_eq!((group.role.as_str(), group.term, group.elections), ("leader", 4, 7));
        assert_eq!((status.report().node, status.report().clients), (1, 3));
        status.rest.insert(String::from("clients"), Value::from("three"));
        assert!(status.report().warnings[0].starts_with("invalid status: "));
    }

    #[test]
    fn what_is_not_known_here_is_passed_on() {
        let text = serde_json::to_value(replica(1, "leader", 4)).unwrap();
        assert_eq!(text["clients"], 3);
        assert_eq!(text["groups"][0]["elections"], 7);
    }
}
