//! `Ready`: everything the host has to do after it gave the core an event, and the values that go with it.
//!
//! This is the core's only output.
//!
//! ```text
//!   messages      may go at once ----------------------------------> network
//!   hard_state --> WAL --+
//!   (records)  --> WAL --+-- durable --> after_flush --------------> network
//!   commit_index --> apply --> reads whose index is applied -------> replies
//! ```
//!
//! Relations: `after_flush` waits for `hard_state` and for every record accepted or proposed before this `Ready`, in
//! the order of the WAL; at most one `AppendEntriesResponse` is in it.
//!
//! Deliberately absent: the records; the host has them already when it steps or proposes.

use crate::{
    ids::{EntryId, Index, NodeId, Term},
    membership::Membership,
    message::{HardState, Message},
};
use alloc::vec::Vec;
use core::fmt;

/// Reusable output of `RaftCore::ready`, which clears it first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Ready {
    /// The host persists this in WAL order with the records around it.
    pub hard_state: Option<HardState>,
    /// The empty entry of a new leader: append an entry record of this id without requests, before any proposal.
    /// The core counts it with `NOOP_LENGTH` bytes.
    pub noop: Option<EntryId>,
    /// May be sent at once. An `AppendEntries` names entries whose records the host adds.
    pub messages: Vec<(NodeId, Message)>,
    /// Send these only when `hard_state` and all records so far are durable; at once if no flush is pending.
    pub after_flush: Vec<(NodeId, Message)>,
    /// `Some` when it advanced: entries up to it may be applied.
    pub commit_index: Option<Index>,
    /// Confirmed read rounds in order: every read with the context may be served once `index` is applied.
    pub reads: Vec<ReadReady>,
    /// Leadership was lost. Reads that neither this `Ready` nor an earlier one confirmed will never be confirmed.
    pub reads_failed: bool,
    /// Members that need compacted entries. The host sends each its newest snapshot, then calls `snapshot_sent` or
    /// `snapshot_failed`.
    pub snapshots: Vec<NodeId>,
    /// This node lost acknowledged entries, and votes only for logs that reach this entry. The host persists it before
    /// sending anything from this `Ready` or a later one, and passes it to `withhold_votes_until` at the next start.
    pub votes_from: Option<EntryId>,
    /// Entries that this node or another member lost. That node's disk does not keep data that it reports as flushed.
    pub losses: Vec<Loss>,
    /// The configuration that follows a committed joint one. The leader's host proposes it.
    pub membership_due: Option<Membership>,
    /// `Some` when role, leader or term changed: the new ones.
    pub role: Option<(Role, Option<NodeId>, Term)>,
}

impl Ready {
    /// An empty value.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Empties it, keeping its memory.
    pub fn clear(&mut self) {
        self.hard_state = None;
        self.noop = None;
        self.messages.clear();
        self.after_flush.clear();
        self.commit_index = None;
        self.reads.clear();
        self.reads_failed = false;
        self.snapshots.clear();
        self.votes_from = None;
        self.losses.clear();
        self.membership_due = None;
        self.role = None;
    }

    /// Whether there is nothing to do but to send.
    #[must_use]
    pub fn has_only_messages(&self) -> bool {
        self.hard_state.is_none()
            && self.noop.is_none()
            && self.commit_index.is_none()
            && self.reads.is_empty()
            && !self.reads_failed
            && self.snapshots.is_empty()
            && self.votes_from.is_none()
            && self.losses.is_empty()
            && self.membership_due.is_none()
            && self.role.is_none()
    }

    /// Whether there is nothing to do.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.has_only_messages() && self.messages.is_empty() && self.after_flush.is_empty()
    }
}

/// Entries that a member had acknowledged and does not hold any more.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Loss {
    /// The member: this node, or one that it leads.
    pub node: NodeId,
    /// The first entry that is known to be lost.
    pub first: Index,
    /// The last one.
    pub last: Index,
}

/// The current role of a replica.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Role {
    /// Follows a leader, or waits for one.
    Follower,
    /// Asks whether it could win an election (thesis 9.6).
    PreCandidate,
    /// Asks for votes.
    Candidate,
    /// Leads.
    Leader,
}

impl fmt::Display for Role {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(match self {
            Self::Follower => "follower",
            Self::PreCandidate => "pre-candidate",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
        })
    }
}

/// How a leader currently replicates to a follower.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ProgressState {
    /// Looks for the point where the logs meet: one message at a time.
    Probe,
    /// Streams within the window.
    Replicate,
    /// Waits for a snapshot to be installed.
    Snapshot,
}

/// Identifies a read round. The leader assigns it and never reuses it (etcd #20418).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ReadContext {
    /// Term of the leader that made it.
    pub term: Term,
    /// Counts the rounds of that leader.
    pub sequence: u64,
}

/// A confirmed read round.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ReadReady {
    /// Which round.
    pub context: ReadContext,
    /// Reads of the round see at least every entry up to here.
    pub index: Index,
}

/// What `RaftCore::step_append` did.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[must_use]
pub enum AppendOutcome {
    /// No entry was accepted: the message is stale or malformed, or does not continue this log.
    Ignored,
    /// The host appends the records of `entries[skip..]` right away.
    Accepted {
        /// Leading entries that were held already.
        skip: usize,
        /// Local entries from this index on were replaced; always followed by at least one new entry.
        truncate_from: Option<Index>,
    },
}

/// Why a proposal was refused.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ProposeError {
    /// Only the leader proposes.
    NotLeader {
        /// The leader, when one is known.
        leader: Option<NodeId>,
    },
    /// `uncommitted_bytes_max` is reached; try again when something was committed.
    Overloaded,
    /// Leadership is being transferred. This node or the target accepts proposals within an election timeout.
    Transferring,
}

impl ProposeError {
    /// Whether a later retry on the same node may succeed.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Overloaded | Self::Transferring)
    }
}

impl fmt::Display for ProposeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader { leader: Some(leader) } => write!(formatter, "not the leader, {leader} is"),
            Self::NotLeader { leader: None } => formatter.write_str("not the leader, and none is known"),
            Self::Overloaded => formatter.write_str("too many uncommitted bytes"),
            Self::Transferring => formatter.write_str("leadership is being handed over"),
        }
    }
}

impl core::error::Error for ProposeError {}

/// Why a change of membership was not proposed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ChangeError {
    /// Only the leader proposes, and not while it hands over.
    NotLeader {
        /// The leader, when one is known.
        leader: Option<NodeId>,
    },
    /// The previous change is not committed yet, or no entry of this term is.
    Pending,
    /// The configuration may not follow the current one.
    NotAllowed,
}

impl ChangeError {
    /// Whether a later retry on the same node may succeed.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Pending)
    }
}

impl fmt::Display for ChangeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader { leader: Some(leader) } => write!(formatter, "not the leader, {leader} is"),
            Self::NotLeader { leader: None } => formatter.write_str("not the leader, and none is known"),
            Self::Pending => formatter.write_str("an earlier change of members is not finished yet"),
            Self::NotAllowed => formatter.write_str("voters change only through a joint configuration, one at a time"),
        }
    }
}

impl core::error::Error for ChangeError {}

/// Why leadership is not handed over.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum TransferError {
    /// Only the leader hands over.
    NotLeader {
        /// The leader, when one is known.
        leader: Option<NodeId>,
    },
    /// The target has no vote here, or is this node.
    NotAVoter,
    /// A transfer is already in progress.
    Pending,
}

impl fmt::Display for TransferError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader { leader: Some(leader) } => write!(formatter, "not the leader, {leader} is"),
            Self::NotLeader { leader: None } => formatter.write_str("not the leader, and none is known"),
            Self::NotAVoter => formatter.write_str("the target is not one of the other voters"),
            Self::Pending => formatter.write_str("leadership is being handed over already"),
        }
    }
}

impl core::error::Error for TransferError {}

/// What a replica did with a whole snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum InstallOutcome {
    /// No leader can have sent it: forget it.
    Ignored,
    /// The log holds all of it already: forget the snapshot, keep log and state.
    Held,
    /// The log was replaced: state and log now begin at the snapshot; the host voids the old one with a mark.
    Replaced,
}

/// Why a read was refused.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ReadError {
    /// Only the leader answers reads.
    NotLeader {
        /// The leader, when one is known.
        leader: Option<NodeId>,
    },
    /// The leader has not committed an entry of its own term yet, so it does not know the commit index (thesis 6.4).
    NotReady,
}

impl ReadError {
    /// Whether a later retry on the same node may succeed.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::NotReady)
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader { leader: Some(leader) } => write!(formatter, "not the leader, {leader} is"),
            Self::NotLeader { leader: None } => formatter.write_str("not the leader, and none is known"),
            Self::NotReady => formatter.write_str("the leader has not committed in its own term yet"),
        }
    }
}

impl core::error::Error for ReadError {}
