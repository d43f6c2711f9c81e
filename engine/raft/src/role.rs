//! The roles of a replica, each with the state that lives and dies with it.
//!
//! Data path 5/9.
//!
//! Relations: a leader's `peers` are exactly the other members, by id.
//!
//! Deliberately absent: how one role becomes another (`election.rs`), and what each does.

use crate::{
    config::Config,
    ids::{Index, NodeId},
    log::LogTerms,
    pace::Pace,
    progress::Progress,
};
use alloc::{boxed::Box, collections::VecDeque, vec::Vec};

/// The role with the state that lives and dies with it.
#[derive(Clone, Debug)]
pub(crate) enum RoleState {
    Follower(Follower),
    PreCandidate(Tally),
    Candidate(Tally),
    Leader(Box<Leader>),
}

/// State of a follower.
#[derive(Clone, Debug, Default)]
pub(crate) struct Follower {
    pub(crate) leader: Option<NodeId>,
    /// The log is known to equal the leader's up to here.
    pub(crate) match_index: Index,
    /// This node acknowledged so much to the leader in this term, as heartbeats say; perhaps before a restart.
    pub(crate) acknowledged: Index,
}

/// Votes by voter.
pub(crate) type Tally = Vec<(NodeId, bool)>;

/// The first answer of a voter stands.
pub(crate) fn record_vote(tally: &mut Tally, from: NodeId, granted: bool) {
    if tally.iter().all(|(node, _)| *node != from) {
        tally.push((from, granted));
    }
}

/// State of a leader.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// Everyone else.
    pub(crate) peers: Vec<Progress>,
    /// Index of its no-op: only from here on commits are counted (Raft 5.4.2).
    pub(crate) first_index_of_term: Index,
    /// Ticks since heartbeats were sent, or since the tick before at which those of all groups are due.
    pub(crate) heartbeat_elapsed: u32,
    pub(crate) heartbeat_due: bool,
    pub(crate) reads: ReadRounds,
    pub(crate) transfer: Option<Transfer>,
    /// A `TimeoutNow` left in this term, and may arrive at any time.
    pub(crate) timeout_now_sent: bool,
    pub(crate) pace: Pace,
    /// The joint configuration, by index, whose end was asked for last.
    pub(crate) left_joint: Index,
}

impl Leader {
    /// One tick; `now` counts them.
    pub(crate) fn tick_pace(&mut self, now: u64, log: &LogTerms, commit_index: Index, config: &Config) {
        self.pace.tick(now, log, commit_index, config.catch_up_bytes_per_tick);
        for peer in &mut self.peers {
            peer.refill(self.pace.bytes_per_tick());
        }
    }
}

/// The rounds of one leader, in order of their sequence.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReadRounds {
    /// Taking reads; the sequence is the next one.
    pub(crate) open: bool,
    /// The latest sequence handed to heartbeats.
    pub(crate) closed_sequence: u64,
    /// Closed and unconfirmed.
    pub(crate) waiting: VecDeque<ReadRound>,
}

/// A closed round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadRound {
    pub(crate) sequence: u64,
    pub(crate) index: Index,
}

/// A transfer under way.
#[derive(Clone, Debug)]
pub(crate) struct Transfer {
    pub(crate) to: NodeId,
    pub(crate) ticks_left: u32,
    pub(crate) sent: bool,
}
