//! The reports on a replica, as plain values: for other nodes and for checkers.
//!
//! `group/status.rs` fills them in. Those on a shard are in `shard/observe/inspect.rs`.

use ringraft_raft::{EntryId, HardState, Index, Membership, NodeId, Role, Term};

/// One replica, at this moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupView {
    /// The group.
    pub group: u32,
    /// The replica's role.
    pub role: Role,
    /// The leader as far as it knows.
    pub leader: Option<NodeId>,
    /// Term and vote, durable or not.
    pub hard_state: HardState,
    /// Term and vote known to be on disk.
    pub durable_hard_state: HardState,
    /// Highest committed entry known here.
    pub commit_index: Index,
    /// Highest applied entry.
    pub last_applied: Index,
    /// The last entry that exists only in a snapshot. The log starts after it. Index 0 if the log is complete.
    pub base: EntryId,
    /// The last entry of the log, or its base.
    pub last: EntryId,
    /// Highest entry known to be on this disk. While an installed snapshot replaces the log, it refers to the old log.
    pub durable_index: Index,
    /// Rolling state hash at `last_applied`.
    pub state_hash: u64,
    /// Requests and reads waiting.
    pub waiting: usize,
    /// Whether it has applied what was committed before its start.
    pub serving: bool,
    /// Whether it answers stale reads.
    pub answers_stale_reads: bool,
}

/// The members of a group, as one replica knows them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembershipView {
    /// The group.
    pub group: u32,
    /// Whether this replica leads.
    pub leads: bool,
    /// The replica's term.
    pub term: Term,
    /// The last configuration of its log.
    pub members: Membership,
    /// The index of that configuration's entry; 0 if it is older than the log.
    pub index: Index,
    /// The last entry it knows to be committed.
    pub committed: EntryId,
}

impl MembershipView {
    /// Whether the configuration is committed.
    #[must_use]
    pub fn is_committed(&self) -> bool {
        self.index <= self.committed.index
    }

    /// If this is a leader's view and its committed configuration excludes `node`, returns the entry up to which the
    /// node's replica is no longer needed (see `Shard::drop_replica`). `None` if the view proves nothing.
    #[must_use]
    pub fn excludes(&self, node: NodeId) -> Option<EntryId> {
        let out = self.leads && self.is_committed() && !self.members.contains(node);
        (out && self.committed.term == self.term).then_some(self.committed)
    }
}
