//! What the inventory of a prepared directory says about the nodes that the cluster has now.
//!
//! An operator may have rewritten the file in any way that Ansible accepts. What cannot be parsed counts as unknown.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result};
use ringraft_net::text;
use serde_json::{Map, Value};

use super::{INVENTORY, insert};

/// The file `inventory.yml`.
pub(super) struct Inventory {
    text: String,
    /// The variables of each host, by its name. `None` if the hosts are not where this command puts them.
    hosts: Option<Map<String, Value>>,
}

impl Inventory {
    /// A missing file lists no node. One that is not text is an error, because the nodes in it would be overlooked.
    pub(super) fn read(dir: &Path) -> Result<Self> {
        let path = dir.join(INVENTORY);
        let text = match text::read(&path, text::FILE_BYTES_MAX) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            read => read.with_context(|| format!("cannot read {}", path.display()))?,
        };

        let hosts = insert::parse(&text).and_then(|mut inventory| insert::hosts(&mut inventory)?.as_object().cloned());
        Ok(Self { text, hosts })
    }

    /// The name and the variables of the host whose variable `key` has this value.
    fn host_with(&self, key: &str, value: impl Into<Value>) -> Option<(&String, &Value)> {
        let value = value.into();
        self.hosts.iter().flatten().find(|(_, host)| host[key] == value)
    }

    /// Whether some node has this address.
    pub(super) fn has_address(&self, address: &str) -> bool {
        if self.hosts.is_some() {
            self.host_with("ringraft_address", address).is_some()
        } else {
            self.text.contains(&format!("\"{address}\""))
        }
    }

    /// The node at this address.
    pub(super) fn node_at(&self, address: &str) -> Option<u64> {
        self.host_with("ringraft_address", address)?.1["ringraft_id"].as_u64()
    }

    /// The name under which this node is listed.
    pub(super) fn name_of(&self, id: u64) -> Option<&str> {
        self.host_with("ringraft_id", id).map(|(name, _)| name.as_str())
    }

    /// The node that has taken the place of this one.
    pub(super) fn successor_of(&self, id: u64) -> Option<u64> {
        self.host_with("ringraft_replaces", id)?.1["ringraft_id"].as_u64()
    }

    /// Whether this node is known not to be listed. An inventory that keeps ids elsewhere, or as text, does not show that.
    pub(super) fn lacks(&self, id: u64) -> bool {
        let has_ids = self.hosts.as_ref().is_some_and(|hosts| hosts.values().all(|host| host["ringraft_id"].is_u64()));
        has_ids && self.name_of(id).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inventory_that_is_not_utf8_is_refused_and_a_missing_one_is_empty() {
        let dir = tempfile::tempdir().unwrap();
        assert!(!Inventory::read(dir.path()).unwrap().has_address("db1:7100"));

        std::fs::write(dir.path().join(INVENTORY), b"# f\xfcr den Shop\n").unwrap();
        let said = format!("{:#}", Inventory::read(dir.path()).map(drop).unwrap_err());
        assert!(said.contains("inventory.yml: line 1: it is not valid UTF-8"), "{said}");
    }
}
