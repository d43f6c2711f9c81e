//! The nodes that a prepared cluster has, and the settings that an added node takes from them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use ringraft_engine::config::NodeArgs;

use super::plan::PreparedNode;

/// Every node has its own value for these.
const OWN: [&str; 5] = ["id", "peers", "zone", "tls_certificate", "tls_key"];
/// Stands for a node's own host in an address.
const HOST: &str = "HOST:";

/// The settings of a node, as its `node.toml` has them now.
pub(super) struct PresentNode {
    pub(super) id: u64,
    pub(super) values: BTreeMap<&'static str, String>,
}

impl PresentNode {
    /// `None`, with a warning, if the file cannot be used.
    pub(super) fn read(dir: &Path, id: u64) -> Option<Self> {
        let arguments = NodeArgs { config: Some(dir.join(format!("node-{id}/node.toml"))), ..NodeArgs::default() };
        let warn = |error: &_| eprintln!("ringraft: warning: no settings are taken from node {id}: {error}");
        let resolved = arguments.resolve_file().inspect_err(warn).ok()?;
        let own = resolved.config.peers.0.get(&id).map(|own| format!("{}:", own.host));
        let general = |(key, value): (&'static str, String)| {
            let port = own.as_ref().and_then(|own| value.strip_prefix(own)).filter(|_| key.ends_with("_address"));
            (key, port.map(|port| format!("{HOST}{port}")).unwrap_or(value))
        };
        Some(Self { id, values: resolved.values().into_iter().map(general).collect() })
    }
}

/// The value of a setting, if all nodes have the same.
pub(super) fn common<'a>(present: &'a [PresentNode], key: &str) -> Option<&'a str> {
    let first = present.first()?.values.get(key)?;
    present.iter().all(|node| node.values[key] == *first).then_some(first)
}

/// The settings in which one of the present nodes differs from a new one, each with the value for that node if they agree.
pub(super) fn differences(present: &[PresentNode], new: &PreparedNode) -> Vec<(&'static str, Option<String>)> {
    let for_new = |value: &String| match value.strip_prefix(HOST).and_then(|port| port.parse().ok()) {
        Some(port) => new.host.listens_at(port),
        None => value.clone(),
    };
    let differs = |(key, own): &(&'static str, String)| {
        let mut values: BTreeSet<String> = present.iter().map(|node| for_new(&node.values[key])).collect();
        // Whether a machine is given by name decides `listen`.
        let is_usual =
            |value: &String| value == own || *key == "listen" && (value.is_empty() || value.starts_with("0.0.0.0:"));
        let is_same = OWN.contains(key) || values.iter().all(is_usual);
        (!is_same).then(|| (*key, values.pop_first().filter(|_| values.is_empty())))
    };
    new.values.iter().filter_map(differs).collect()
}
