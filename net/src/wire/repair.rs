//! What a shard that has discarded its damaged log asks the same shard of every other node, and their answers.
//!
//! Both are heads of `Report` frames, with the correlations [`REPAIR_QUESTION`] and [`REPAIR_ANSWER`].

use rkyv::{Archive, Deserialize, Serialize};

use super::archive::{self, WireError};
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a [`RepairQuestion`].
pub const REPAIR_QUESTION: u32 = 2;
/// The correlation of a `Report` frame that holds a [`RepairAnswer`].
pub const REPAIR_ANSWER: u32 = 3;

/// The most groups, and the most members, in one answer.
const LISTED_MAX: usize = 1 << 16;

/// "I have forgotten my log. What may I have promised?"
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct RepairQuestion {
    /// Identifies this run of the asking process.
    pub incarnation: u64,
    /// The number of this round of questions within that run.
    pub round: u64,
}

/// What the answering node has on disk for one group, whether or not it has a replica of the group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct GroupWitness {
    /// The node's current term in the group.
    pub term: u64,
    /// The term of its last entry.
    pub last_term: u64,
    /// The index of its last entry.
    pub last_index: u64,
    /// The term of the vote floor: the entry that a candidate's log must reach to get this node's vote.
    pub floor_term: u64,
    /// The index of that entry.
    pub floor_index: u64,
    /// Whether the node has a replica that knows the voters.
    pub knows_voters: bool,
    /// Whether the node is one of those voters.
    pub is_voter: bool,
    /// Whether the asking node is a member of the group, according to the answering node.
    pub names_asker: bool,
    /// Whether the asking node is the group's only voter, or the only voter in one half of a joint configuration,
    /// according to the answering node.
    pub asker_votes_alone: bool,
}

/// The answer to a [`RepairQuestion`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct RepairAnswer {
    /// The question.
    pub question: RepairQuestion,
    /// The epoch of the sender's topology.
    pub epoch: u64,
    /// All members of the sender's replicas.
    pub members: Vec<u64>,
    /// Every group of the shard, in order. Empty if the sender has discarded its own log too.
    pub groups: Vec<GroupWitness>,
}

impl RepairQuestion {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, REPAIR_QUESTION);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

impl RepairAnswer {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, REPAIR_ANSWER);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

/// Reads the head of a `Report` frame whose correlation is [`REPAIR_QUESTION`].
///
/// # Errors
/// The bytes are malformed.
pub fn view_repair_question(bytes: &[u8]) -> Result<RepairQuestion, WireError> {
    const NAME: &str = "repair question";
    archive::check_bounds(bytes.len() == size_of::<ArchivedRepairQuestion>(), bytes, NAME)?;
    archive::to_native(archive::access::<ArchivedRepairQuestion>(bytes, NAME)?, NAME)
}

/// Reads the head of a `Report` frame whose correlation is [`REPAIR_ANSWER`].
///
/// # Errors
/// The bytes are malformed, or a list is too long.
pub fn view_repair_answer(bytes: &[u8]) -> Result<RepairAnswer, WireError> {
    const NAME: &str = "repair answer";
    let answer = archive::access::<ArchivedRepairAnswer>(bytes, NAME)?;
    archive::check_bounds(answer.members.len().max(answer.groups.len()) <= LISTED_MAX, bytes, NAME)?;
    archive::to_native(answer, NAME)
}
