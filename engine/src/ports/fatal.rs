//! Errors that stop a node at once.
//!
//! Invariant: each message says what happened, where, and what the operator can do.

use ringraft_raft::Index;

/// Why this node must stop at once.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fatal {
    /// The WAL failed. The outcome of unacknowledged writes is unknown.
    #[error(
        "the write-ahead log failed: {0}; the node stops and must be restarted, it then reads back what the disk holds"
    )]
    Wal(String),
    /// A committed entry cannot be read or understood.
    #[error("entry {index} of group {group} is committed but cannot be applied: {error}")]
    Unreadable {
        /// The group.
        group: u32,
        /// The entry's index.
        index: Index,
        /// What is wrong with it.
        error: String,
    },
    /// The topology stored in group 0 is invalid. This is a bug.
    #[error(
        "the topology in group 0 (key \\0ringraft/topology) cannot be used: {0}; the node stops rather than guess where \
         groups belong; report this"
    )]
    Topology(String),
}
