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
    /// A leader sent entries that contradict what is committed here: some node has lost or invented a part of its log.
    #[error(
        "leader {leader} of group {group} sent entries from index {index} that contradict what is committed here: \
         the others have lost acknowledged writes, and this node may hold the only copy. It stops, and keeps its log as it is. \
         See \"A node holds entries that the others have lost\" in recovery.md"
    )]
    Conflict {
        /// The group.
        group: u32,
        /// The leader's node.
        leader: u64,
        /// The first entry of the message.
        index: Index,
    },
    /// The topology stored in group 0 is invalid. This is a bug.
    #[error(
        "the topology in group 0 (key \\0ringraft/topology) cannot be used: {0}; the node stops rather than guess where \
         groups belong; report this"
    )]
    Topology(String),
    /// This replica's state differs from the leader's at the same index.
    #[error(
        "the state of group {group} differs from its leader's at index {index} (here {here:016x}, there {there:016x}); \
         the node stops rather than serve it. If it runs an older release than it did before, or than the other nodes, start \
         the newer binary, which cures this. Otherwise replace this replica: see exit code 72 in troubleshoot.md"
    )]
    Diverged {
        /// The group.
        group: u32,
        /// The compared index.
        index: Index,
        /// This replica's hash.
        here: u64,
        /// The leader's hash.
        there: u64,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_that_differs_names_a_downgrade_before_it_has_the_replica_replaced() {
        let said = Fatal::Diverged { group: 0, index: 1, here: 2, there: 3 }.to_string();
        let (cure, replacement) = (said.find("start the newer binary"), said.find("replace this replica"));
        assert!(cure.is_some() && cure < replacement, "{said}");
    }
}
