//! Describes the content of a surviving directory, as text that an operator copies to another machine.
//!
//! Invariant: a truncated or modified report is refused.

use ringraft_raft::{Membership, NodeId};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

const FORMAT: u32 = 1;

/// The report on one directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DirectoryReport {
    pub(super) format: u32,
    /// The cluster, 32 hexadecimal digits.
    pub cluster_id: String,
    /// Groups of the cluster.
    pub groups: u32,
    /// The node that owns the directory.
    pub node: u64,
    /// Distinguishes the directory from others of the same node. Stored as text, because many programs round large
    /// numbers.
    pub instance: String,
    /// The epoch of the newest topology that this node knew.
    pub epoch: u64,
    /// The nodes of the cluster in that epoch.
    pub members: Vec<MemberReport>,
    /// The nodes that had been removed by that epoch.
    pub removed: Vec<u64>,
    /// The readable replicas, by group.
    pub replicas: Vec<ReplicaReport>,
    /// Why other replicas cannot be read: a text for each shard or group.
    pub damage: Vec<String>,
    pub(super) digest: String,
}

/// A node of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberReport {
    /// Its id.
    pub node: u64,
    /// The addresses of its shards; none if they are not known.
    pub addresses: Vec<String>,
}

/// One replica with its whole log applied, including entries that may never have been committed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicaReport {
    /// Its group.
    pub group: u32,
    /// Term of its last entry.
    pub term: u64,
    /// Index of its last entry.
    pub index: u64,
    /// Term and index up to which the replica may have acknowledged entries before its log was reset; zeros if none.
    pub before: (u64, u64),
    /// Live keys that users wrote.
    pub keys: u64,
    /// Hash of the state after the last entry.
    pub state_hash: String,
    /// The voters of the last configuration in the log.
    pub voters: Vec<u64>,
    /// The voters of the old configuration, during joint consensus.
    pub outgoing: Vec<u64>,
    /// Members without a vote.
    pub learners: Vec<u64>,
}

impl ReplicaReport {
    /// The members of the group.
    pub(super) fn membership(&self) -> Membership {
        let list = |nodes: &[u64]| nodes.iter().copied().map(NodeId).collect();
        Membership::with(list(&self.voters), list(&self.outgoing), list(&self.learners))
    }
}

/// The digest of a document's text, which is stored as the document's last field.
pub(super) fn digest_of(text: &str) -> String {
    format!("{:016x}", xxh3_64(text.as_bytes()))
}

impl DirectoryReport {
    /// Serializes the report as JSON, with its digest.
    ///
    /// # Panics
    /// Never: numbers, lists and strings always serialize.
    #[must_use]
    pub fn encode(&self) -> String {
        let mut signed = Self { format: FORMAT, digest: String::new(), ..self.clone() };
        signed.digest = signed.state();
        serde_json::to_string_pretty(&signed).expect("numbers, lists and texts")
    }

    /// Parses a report.
    ///
    /// # Errors
    /// The text is malformed, has another format version, or does not match its digest.
    pub fn decode(text: &str) -> Result<Self, String> {
        let report: Self = serde_json::from_str(text).map_err(|error| format!("not a recovery report: {error}"))?;
        if report.format != FORMAT {
            return Err(format!("this report has format {}, and this release reads format {FORMAT}", report.format));
        }
        if report.digest != report.state() {
            return Err(String::from("this report was changed after it was made: copy it again"));
        }
        Ok(Self { digest: String::new(), format: 0, ..report })
    }

    /// The report's digest. It stays the same as long as the directory's content does.
    pub(super) fn state(&self) -> String {
        let plain = Self { format: FORMAT, digest: String::new(), ..self.clone() };
        digest_of(&serde_json::to_string(&plain).expect("numbers, lists and texts"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_as_it_was_written_and_changes_are_found() {
        let replicas =
            vec![ReplicaReport { group: 3, term: 2, index: 17, voters: vec![1, 2], ..ReplicaReport::default() }];
        let report = DirectoryReport { node: 2, groups: 4, replicas, ..DirectoryReport::default() };
        let text = report.encode();
        assert_eq!(DirectoryReport::decode(&text).as_ref(), Ok(&report));
        for (changed, said) in [
            (text.replace("17", "18"), "changed after"),
            (text[..text.len() / 2].to_owned(), "not a recovery report"),
            (text.replace("\"format\": 1", "\"format\": 2"), "format 2"),
        ] {
            let error = DirectoryReport::decode(&changed).expect_err(said);
            assert!(error.contains(said), "{error}");
        }
    }
}
