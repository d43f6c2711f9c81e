//! What a cluster should consist of. The answers of its shards cannot tell: a silent address names no node.

use std::path::{Path, PathBuf};

use anyhow::Result;
use ringraft_net::wire::{NodeInfo, Topology};
use ringraft_tools::local_cluster::ClusterFile;

use crate::command::shared::client::ClusterArgs;

/// The nodes of a cluster and its number of groups.
#[derive(Debug)]
pub(crate) struct Roster {
    pub(super) nodes: Vec<NodeInfo>,
    pub(super) groups: u32,
    /// The directory of a local cluster.
    pub(super) directory: Option<PathBuf>,
}

impl Roster {
    /// Reads the roster from the cluster's directory, or asks one of its nodes.
    pub(crate) fn of(target: &ClusterArgs) -> Result<Self> {
        Ok(match &target.dir {
            Some(directory) => Self::from(ClusterFile::read(directory)?).in_directory(directory),
            None => target.topology()?.into(),
        })
    }

    /// Notes that the cluster is a local one, whose nodes are changed by other commands.
    pub(crate) fn in_directory(self, directory: &Path) -> Self {
        Self { directory: Some(directory.to_owned()), ..self }
    }

    /// The roster in the form that the judgements of a cluster take. They read only its nodes and its number of groups.
    pub(crate) fn topology(&self) -> Topology {
        Topology { epoch: 0, groups: self.groups, shards: 0, nodes: self.nodes.clone(), leaders: Vec::new() }
    }

    /// The addresses of a node, by shard. A node that is not a member has none.
    pub(super) fn addresses(&self, node: u64) -> &[String] {
        self.nodes.iter().find(|member| member.node == node).map_or(&[], |member| &member.addresses)
    }
}

impl From<Topology> for Roster {
    fn from(topology: Topology) -> Self {
        Self { nodes: topology.nodes, groups: topology.groups, directory: None }
    }
}

impl From<ClusterFile> for Roster {
    fn from(file: ClusterFile) -> Self {
        let nodes = file.nodes.into_iter().map(|node| NodeInfo { node: node.id, addresses: node.addresses });
        Self { nodes: nodes.collect(), groups: file.groups, directory: None }
    }
}
