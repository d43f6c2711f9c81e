//! The encoding of a group's members, used in snapshot heads and in membership entries.
//!
//! ```text
//!  0        4          8          12
//!  | voters | outgoing | learners | ids of the voters, of the outgoing voters, of the learners: u64 each |
//! ```
//! Invariants: each list is sorted and has no duplicates. There is at least one voter, and no voter is a learner.
//! Reading never panics, and returns exactly the members that were written.
//! The Raft core decides which membership changes are allowed.

use ringraft_raft::NodeId;

use super::{read_u32, read_u64};

/// Maximum number of members of each kind.
pub const MEMBERS_MAX: usize = 128;

/// Bytes of the three counts.
const COUNTS_BYTES: usize = 12;
/// Maximum length of the encoding.
pub(super) const MEMBERS_BYTES_MAX: usize = COUNTS_BYTES + 3 * MEMBERS_MAX * 8;

/// The members of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotMembers {
    voters: Vec<NodeId>,
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
}

/// Why member lists are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembersError {
    /// A list is too long.
    #[error("more than {MEMBERS_MAX} members of one kind")]
    TooMany,
    /// A list is unsorted or has a duplicate.
    #[error("the members are not sorted, or one appears twice")]
    Order,
    /// There is no voter.
    #[error("no voter")]
    NoVoter,
    /// Both a voter and a learner.
    #[error("node {0} is a voter and a learner")]
    VoterAndLearner(u64),
}

impl SnapshotMembers {
    /// Takes the voters, the outgoing voters of a joint configuration, and the learners. Each list must be sorted.
    ///
    /// # Errors
    /// The lists are not a valid membership.
    pub fn new(voters: Vec<NodeId>, outgoing: Vec<NodeId>, learners: Vec<NodeId>) -> Result<Self, MembersError> {
        for list in [&voters, &outgoing, &learners] {
            if list.len() > MEMBERS_MAX {
                return Err(MembersError::TooMany);
            }
            if !list.is_sorted_by(|left, right| left < right) {
                return Err(MembersError::Order);
            }
        }
        if voters.is_empty() {
            return Err(MembersError::NoVoter);
        }
        if let Some(node) = learners.iter().find(|node| voters.contains(node) || outgoing.contains(node)) {
            return Err(MembersError::VoterAndLearner(node.0));
        }
        Ok(Self { voters, outgoing, learners })
    }

    /// The (incoming) voters.
    #[must_use]
    pub fn voters(&self) -> &[NodeId] {
        &self.voters
    }

    /// The outgoing voters of a joint configuration; empty otherwise.
    #[must_use]
    pub fn outgoing(&self) -> &[NodeId] {
        &self.outgoing
    }

    /// The learners.
    #[must_use]
    pub fn learners(&self) -> &[NodeId] {
        &self.learners
    }
}

/// Why members cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembersProblem {
    /// The length does not match the counts.
    #[error("the length does not match the counts")]
    Length,
    /// The decoded lists are invalid.
    #[error(transparent)]
    Members(#[from] MembersError),
}

impl SnapshotMembers {
    /// Appends the bytes.
    pub(crate) fn append(&self, out: &mut Vec<u8>) {
        let lists = [&self.voters, &self.outgoing, &self.learners];
        for list in lists {
            out.extend_from_slice(&(list.len() as u32).to_le_bytes());
        }
        for node in lists.into_iter().flatten() {
            out.extend_from_slice(&node.0.to_le_bytes());
        }
    }

    /// Reads bytes that hold members and nothing else.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, MembersProblem> {
        let (counts, mut ids) = bytes.split_at_checked(COUNTS_BYTES).ok_or(MembersProblem::Length)?;
        let mut list = |at: usize| -> Result<Vec<NodeId>, MembersProblem> {
            let count = read_u32(counts, at) as usize;
            if count > MEMBERS_MAX {
                return Err(MembersError::TooMany.into());
            }
            let (own, rest) = ids.split_at_checked(count * 8).ok_or(MembersProblem::Length)?;
            ids = rest;
            Ok(own.chunks_exact(8).map(|id| NodeId(read_u64(id, 0))).collect())
        };
        let (voters, outgoing, learners) = (list(0)?, list(4)?, list(8)?);
        if !ids.is_empty() {
            return Err(MembersProblem::Length);
        }
        Ok(Self::new(voters, outgoing, learners)?)
    }
}
