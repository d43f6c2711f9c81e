//! The nodes that a prepared cluster has, and the settings that an added node takes from them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use ringraft_engine::config::{NodeArgs, NodeConfig};

use super::host::is_address;
use super::plan::PreparedNode;

/// The settings in which every node has its own value.
const OWN: [&str; 5] = ["id", "peers", "zone", "tls_certificate", "tls_key"];

/// The settings of a node, as its `node.toml` has them now.
pub(super) struct PresentNode {
    pub(super) id: u64,
    pub(super) host: String,
    /// The address of its first shard.
    pub(super) address: String,
    pub(super) values: BTreeMap<&'static str, String>,
}

impl PresentNode {
    /// Reads the `node.toml` of node `id`. Returns `None`, with a warning, if the file cannot be used.
    pub(super) fn read(dir: &Path, id: u64) -> Option<Self> {
        let arguments = NodeArgs { config: Some(dir.join(format!("node-{id}/node.toml"))), ..NodeArgs::default() };
        let warn = |error: &_| eprintln!("ringraft: warning: no settings are taken from node {id}: {error}");
        let mut resolved = arguments.resolve_file().inspect_err(warn).ok()?;

        // Prepared files state the factor. Those that do not are from a release that gave every cluster three replicas,
        // however many founders it had.
        if !resolved.origins.contains_key("replication_factor") {
            resolved.config.replication_factor = NodeConfig::default().replication_factor;
        }

        let own = resolved.config.peers.0.get(&id);
        let host = own.map(|own| own.host.clone()).unwrap_or_default();
        let address = own.map(|own| own.of_shard(0)).unwrap_or_default();
        Some(Self { id, host, address, values: resolved.config.values().into_iter().collect() })
    }

    /// This node's value of the setting `key`, with its own host replaced by that of the `new` node. `planned` is the value
    /// that the new node has so far.
    fn value_for(&self, new: &PreparedNode, key: &str, planned: &str) -> String {
        let value = &self.values[key];
        // A machine that is given by name listens on all its addresses.
        let is_own =
            |host: &str| host == self.host || host == "0.0.0.0" && !is_address(self.host.trim_matches(['[', ']']));
        match ringraft_net::address::split(value).filter(|(host, _)| is_own(host)).map(|(_, port)| port) {
            port if key == "listen" && (port.is_some() || value.is_empty()) => planned.to_owned(),
            Some(port) if key.ends_with("_address") && value != planned => new.host.listens_at(port),
            _ => value.clone(),
        }
    }
}

/// The value of a setting, if all nodes have the same.
pub(super) fn common<'a>(present: &'a [PresentNode], key: &str) -> Option<&'a str> {
    let first = present.first()?.values.get(key)?;
    present.iter().all(|node| node.values[key] == *first).then_some(first)
}

/// The settings in which some present node differs from the `new` node. Each comes with the value that the new node
/// should take, or `None` if the present nodes disagree or their value does not suit another machine.
pub(super) fn differences(present: &[PresentNode], new: &PreparedNode) -> Vec<(&'static str, Option<String>)> {
    let differs = |(key, planned): &(&'static str, String)| {
        let mut values: BTreeSet<String> = present.iter().map(|node| node.value_for(new, key, planned)).collect();
        let is_same = OWN.contains(key) || values.iter().all(|value| value == planned);
        let fits = |value: &String| *key != "listen" || value.starts_with("0.0.0.0:") || value.starts_with("[::]:");
        (!is_same).then(|| (*key, values.pop_first().filter(|value| values.is_empty() && fits(value))))
    };
    new.values.iter().filter_map(differs).collect()
}
