//! The shape of a local cluster, and the file `cluster.json` that records it.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use ringraft_engine::config::ClusterId;
use serde::{Deserialize, Serialize};

use super::certificates;
use crate::credentials;
use crate::ports::{self, Http};

/// The parameters of a new cluster.
#[derive(Clone, Debug)]
pub struct Shape {
    /// Node processes.
    pub nodes: u64,
    /// Raft groups.
    pub groups: u32,
    /// Executors of each node.
    pub shards: u16,
    /// First port; node K then listens from `base_port + (K - 1) * shards`. Free ports are looked for when absent.
    pub base_port: Option<u16>,
    /// HTTP and gRPC of each node.
    pub http: Http,
    /// Where each node runs; empty: all of them on loopback.
    pub hosts: Vec<NamespaceHost>,
    /// Further arguments of every node, as `ringraft node` takes them.
    pub node_arguments: Vec<String>,
    /// Whether all connections are TLS, with certificates of the cluster's own authority.
    pub secure: bool,
}

/// A network namespace that stands for a machine.
#[derive(Clone, Debug)]
pub struct NamespaceHost {
    /// The name of the network namespace, as `ip netns` lists it.
    pub namespace: String,
    /// The IP address in that namespace.
    pub address: String,
}

/// First port of a node that has a namespace of its own.
const NAMESPACE_PORT: u16 = 7_100;

/// `D/cluster.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClusterFile {
    /// Cluster id, 32 hexadecimal digits.
    pub cluster_id: String,
    /// Raft groups.
    pub groups: u32,
    /// Executors of each node.
    pub shards: u16,
    /// Whether all groups have had a leader. From then on, data directories are not created again.
    pub initialised: bool,
    /// Further arguments of every node.
    pub node_arguments: Vec<String>,
    /// The `--peers` value of the nodes that founded the cluster, saved at the first membership change. Until then it
    /// follows from `nodes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founders: Option<String>,
    /// Whether all connections are TLS: see [`Shape::secure`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secure: bool,
    /// A backup is being restored, and some nodes are still missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restoring: bool,
    /// The nodes, by id.
    pub nodes: Vec<NodeEntry>,
}

/// One node in `D/cluster.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeEntry {
    /// Node id, from 1.
    pub id: u64,
    /// Process id of the last start.
    pub pid: Option<u32>,
    /// Listen address of each shard.
    pub addresses: Vec<String>,
    /// The node's address for HTTP and gRPC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<String>,
    /// The network namespace that the node runs in; `None` for this process's namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Whether the node joined a running cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joined: bool,
    /// Further arguments of this node alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
}

/// The arguments that the nodes of a new cluster get at every start. A secured one begins with permissions on, for the
/// user whose certificate it has.
#[must_use]
pub fn stored_arguments(given: &[String], is_secured: bool) -> Vec<String> {
    let mut arguments = given.to_vec();
    if is_secured && !given.iter().any(|argument| argument.starts_with("--first-users")) {
        arguments.push(String::from("--first-users=admin=admin"));
    }
    arguments
}

impl NodeEntry {
    pub(super) fn for_certificate(&self) -> certificates::CertificateSubject<'_> {
        certificates::CertificateSubject { id: self.id, addresses: self.addresses.iter().chain(&self.http).collect() }
    }

    /// Id and first address, as `--peers` takes them.
    pub(super) fn as_peer(&self) -> String {
        format!("{}={}", self.id, self.addresses.first().map_or("", String::as_str))
    }
}

impl ClusterFile {
    /// Reads `D/cluster.json`.
    ///
    /// # Errors
    /// When the directory holds no cluster or the file is damaged.
    pub fn read(directory: &Path) -> Result<Self> {
        let path = directory.join("cluster.json");
        let text = ringraft_net::text::read(&path, ringraft_net::text::FILE_BYTES_MAX).with_context(|| {
            format!(
                "no cluster at {} (expected a directory made by `ringraft cluster start`): cannot read {}",
                directory.display(),
                path.display()
            )
        })?;
        let file: Self = serde_json::from_str(&text).with_context(|| format!("{} is damaged", path.display()))?;
        file.take_credentials(directory)?;
        Ok(file)
    }

    /// Selects the credentials for this cluster: if it is secured, those in its directory.
    pub(super) fn take_credentials(&self, directory: &Path) -> Result<()> {
        if self.secure {
            return certificates::take(directory, self.addresses(), &self.cluster_id);
        }
        credentials::take_none_for(self.addresses(), &self.cluster_id);
        Ok(())
    }

    /// Every address of every node.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.nodes.iter().flat_map(|node| node.addresses.iter().cloned()).collect()
    }

    /// One address of each node: the address of its first shard.
    #[must_use]
    pub fn endpoints(&self) -> Vec<String> {
        self.nodes.iter().filter_map(|node| node.addresses.first().cloned()).collect()
    }

    /// The nodes as `--peers` takes them.
    pub(super) fn peers(&self) -> String {
        self.nodes.iter().map(NodeEntry::as_peer).collect::<Vec<_>>().join(",")
    }

    pub(super) fn write(&self, directory: &Path) -> Result<()> {
        let path = directory.join("cluster.json");
        let next = directory.join("cluster.json.next");
        fs::write(&next, serde_json::to_vec_pretty(self)?)
            .with_context(|| format!("cannot write {}", next.display()))?;
        fs::rename(&next, &path).with_context(|| format!("cannot write {}", path.display()))
    }

    pub(crate) fn plan(shape: &Shape) -> Result<Self> {
        ensure!(matches!(shape.nodes, 1..=9), "a local cluster has 1 to 9 nodes, not {}", shape.nodes);
        ensure!(shape.shards >= 1 && shape.groups >= 1, "a cluster needs at least one shard and one group");
        ensure!(
            shape.hosts.is_empty() || shape.hosts.len() as u64 == shape.nodes,
            "{} hosts for {} nodes",
            shape.hosts.len(),
            shape.nodes
        );
        let mut nodes = Vec::new();
        for id in 1..=shape.nodes {
            let host = shape.hosts.get(id as usize - 1);
            let first = match (host, shape.base_port) {
                (Some(_), _) => NAMESPACE_PORT,
                (None, Some(base)) => ports::of_node(base, id, shape.shards)?,
                (None, None) => ports::free_run(shape.shards)?,
            };
            let ip = host.map_or("127.0.0.1", |host| host.address.as_str());
            let addresses = (0..shape.shards).map(|shard| format!("{ip}:{}", first + shard)).collect();
            let namespace = host.map(|host| host.namespace.clone());
            let http = shape.http.address(id, ip)?;
            nodes.push(NodeEntry { id, pid: None, addresses, http, namespace, joined: false, arguments: Vec::new() });
        }
        Ok(Self {
            cluster_id: ClusterId(rand::random()).to_string(),
            groups: shape.groups,
            shards: shape.shards,
            initialised: false,
            node_arguments: stored_arguments(&shape.node_arguments, shape.secure),
            founders: None,
            secure: shape.secure,
            restoring: false,
            nodes,
        })
    }
}
