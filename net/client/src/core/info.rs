//! A copy of what the core knows about its cluster, for callers that do not own the core.

use std::collections::BTreeMap;

use ringraft_net::wire::{NodeInfo, Topology};

use super::{Core, CoreStatistics};

/// The client's view of its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterInfo {
    /// The cluster's id.
    pub cluster: [u8; 16],
    /// The version of the topology.
    pub epoch: u64,
    /// Number of groups.
    pub groups: u32,
    /// Number of shards per node. While that number changes, this is the higher one, and `addresses` has each node's
    /// shards.
    pub shards: u16,
    /// The ids of the nodes.
    pub nodes: Vec<u64>,
    /// Where each shard of each node listens, `host:port`.
    pub addresses: BTreeMap<(u64, u16), String>,
    /// The leader of each group, if known.
    pub leaders: Vec<Option<u64>>,
    /// The latest connection error.
    pub problem: Option<String>,
    /// The client's counters.
    pub statistics: CoreStatistics,
}

impl ClusterInfo {
    /// Returns the nodes and leaders in the form in which a node reports them.
    #[must_use]
    pub fn topology(&self) -> Topology {
        let addresses = |node| (0..self.shards).map_while(move |shard| self.addresses.get(&(node, shard)).cloned());
        let nodes = self.nodes.iter().map(|&node| NodeInfo { node, addresses: addresses(node).collect() }).collect();
        Topology { epoch: self.epoch, groups: self.groups, shards: self.shards, nodes, leaders: self.leaders.clone() }
    }
}

impl Core {
    /// Returns what this client knows about its cluster.
    #[must_use]
    pub fn info(&self) -> ClusterInfo {
        let groups = self.groups();
        ClusterInfo {
            cluster: self.cluster().unwrap_or_default(),
            epoch: self.epoch(),
            groups,
            shards: self.shards(),
            nodes: self.nodes().to_vec(),
            addresses: self
                .addresses()
                .map(|(node_and_shard, address)| (node_and_shard, address.to_string()))
                .collect(),
            leaders: (0..groups).map(|group| self.leader(group)).collect(),
            problem: self.problem().map(str::to_owned),
            statistics: self.statistics(),
        }
    }
}
