//! The reports on a replica, as plain values: for operators, for other nodes and for checkers.
//!
//! `group/status.rs` fills them in. The reports on a shard are in `shard/observe/status.rs` and `shard/observe/inspect.rs`.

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

/// Replication of one follower, as its leader sees it.
#[derive(Clone, Debug, serde::Serialize)]
pub struct FollowerStatus {
    /// The follower's node.
    pub node: u64,
    /// Highest entry known to be durable there.
    pub match_index: Index,
    /// Next entry to send.
    pub next_index: Index,
}

/// The state of one replica.
#[derive(Clone, Debug, serde::Serialize)]
pub struct GroupStatus {
    /// The group.
    pub group: u32,
    /// `follower`, `pre_candidate`, `candidate` or `leader`.
    pub role: &'static str,
    /// Current term.
    pub term: u64,
    /// The leader as far as this replica knows.
    pub leader: Option<u64>,
    /// When this leader became known, in microseconds of the node's clock. See `ShardStatus::now_us`.
    pub leader_since_us: Option<u64>,
    /// Whether this replica has applied what was committed before its start.
    pub serving: bool,
    /// Highest committed entry known here.
    pub commit_index: Index,
    /// Highest applied entry.
    pub last_applied: Index,
    /// The first entry of the log.
    pub first_index: Index,
    /// The last entry of the log.
    pub last_index: Index,
    /// The highest entry that is durable on this node's disk.
    pub durable_index: Index,
    /// The last entry in the newest snapshot; 0 without one.
    pub snapshot_index: Index,
    /// The number of keys, without the cluster's own.
    pub keys: u64,
    /// Open client sessions.
    pub sessions: u64,
    /// Rolling state hash at `last_applied`, in hexadecimal.
    pub state_hash: String,
    /// Requests waiting.
    pub waiting: usize,
    /// Elections started here.
    pub elections: u64,
    /// The voters of the last configuration in the log. The list is empty while they are unknown.
    pub voters: Vec<u64>,
    /// The old voters of a joint configuration.
    pub outgoing: Vec<u64>,
    /// The members that have no vote.
    pub learners: Vec<u64>,
    /// The index of the entry with this configuration, or 0 if it is older than the log.
    pub membership_index: Index,
    /// The members that the group should have, as far as this replica knows.
    pub target: Option<TargetStatus>,
    /// On a leader that has a target: `settled`, `committing`, `catching_up`, `handing_over`, `joint`, or `outdated` while this
    /// node does not know the newest topology that the group has acted on; else `idle`.
    pub change: &'static str,
    /// On a leader: the other members.
    pub followers: Vec<FollowerStatus>,
}

/// The members that a group should have.
#[derive(Clone, Debug, serde::Serialize)]
pub struct TargetStatus {
    /// The intended voters.
    pub voters: Vec<u64>,
    /// The intended learners.
    pub learners: Vec<u64>,
}
