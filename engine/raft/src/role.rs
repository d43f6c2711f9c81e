//! The roles of a replica, each with the state that exists only in that role.
//!
//! Relations: a leader's `peers` are exactly the other members, sorted by id.
//!
//! Deliberately absent: how one role becomes another (`election.rs`), and what each does.

use crate::{
    config::Config,
    ids::{EntryId, Index, NodeId, Term},
    log::LogTerms,
    pace::Pace,
    progress::Progress,
};
use alloc::{boxed::Box, collections::VecDeque, vec::Vec};

/// The current role and the state that exists only in that role.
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
    /// According to heartbeats, this node acknowledged entries up to here in this term, perhaps before a restart.
    pub(crate) acknowledged: Index,
}

/// What a replica knows of the succession to its leader.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Succession {
    pub(crate) is_descending: bool,
    /// The latest term in which this replica has followed a leader; `None` once it has yielded to a rival.
    pub(crate) followed_term: Option<Term>,
    /// The last pre-vote that it has refused because its leader seemed alive.
    pub(crate) refused: Option<RefusedPreVote>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct RefusedPreVote {
    pub(crate) tick: u64,
    pub(crate) candidate: NodeId,
    /// The end of the candidate's log.
    pub(crate) last: EntryId,
}

/// How much a node should avoid leading. A greater one campaigns later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reluctance {
    /// Nothing speaks against the node.
    None,
    /// The node has had trouble lately. The nodes may disagree about that.
    Slight,
    /// The operator wants the node to lead only if no other can.
    LastResort,
    /// The node would serve its clients badly, or not at all.
    Unfit,
}

/// Votes by voter.
pub(crate) type Tally = Vec<(NodeId, bool)>;

/// Records a vote. Only the first response of each voter counts.
pub(crate) fn record_vote(tally: &mut Tally, from: NodeId, granted: bool) {
    if tally.iter().all(|(node, _)| *node != from) {
        tally.push((from, granted));
    }
}

/// State of a leader.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// All other members.
    pub(crate) peers: Vec<Progress>,
    /// Index of the leader's no-op. Only entries from here on are committed by counting replicas (Raft 5.4.2).
    pub(crate) first_index_of_term: Index,
    /// Ticks since heartbeats were last sent, aligned so that the heartbeats of all groups are due together.
    pub(crate) heartbeat_elapsed: u32,
    pub(crate) heartbeat_due: bool,
    pub(crate) reads: ReadRounds,
    pub(crate) transfer: Option<Transfer>,
    /// A `TimeoutNow` was sent in this term, and may arrive at any time.
    pub(crate) timeout_now_sent: bool,
    pub(crate) pace: Pace,
    /// Index of the joint configuration that the host was last asked to leave.
    pub(crate) left_joint: Index,
}

impl Leader {
    /// Updates the catch-up rate and the allowances at tick number `now`.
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
    /// A round is collecting reads. Its sequence is `closed_sequence + 1`.
    pub(crate) open: bool,
    /// The latest sequence handed to heartbeats.
    pub(crate) closed_sequence: u64,
    /// The rounds that are closed, and not yet both confirmed and committed.
    pub(crate) waiting: VecDeque<ReadRound>,
    /// The host lets no round close.
    pub(crate) is_held: bool,
    /// A transfer or a suspected loss ends with the answer to the open round. The floor may wait for that, so the round waits
    /// neither for the floor nor for the host.
    pub(crate) is_needed: bool,
    /// The lowest index that a round may get.
    pub(crate) floor: Index,
    /// Until this time, no other round closes while one is in flight.
    pub(crate) deadline_us: Option<u64>,
    /// The tick in which a round to all members has shown the fastest quorum.
    pub(crate) raced_at: Option<u64>,
    /// A heartbeat to the fastest quorum is due.
    pub(crate) asks_fastest: bool,
}

impl ReadRounds {
    /// Whether the newest round is in flight, and only the acknowledgements of an entry will confirm it.
    pub(crate) fn is_newest_carried(&self) -> bool {
        self.waiting.back().is_some_and(|round| round.carrier.is_some())
    }

    /// Opens a round for the core itself.
    pub(crate) fn need(&mut self) {
        self.open = true;
        self.is_needed = true;
    }
}

/// A closed round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadRound {
    pub(crate) sequence: u64,
    pub(crate) index: Index,
    /// `Some` if no heartbeats were sent for the round: the first entry that was made after it closed.
    pub(crate) carrier: Option<Index>,
}

/// A transfer under way.
#[derive(Clone, Debug)]
pub(crate) struct Transfer {
    pub(crate) to: NodeId,
    pub(crate) ticks_left: u32,
    /// Whether each commit restarts `ticks_left`.
    pub(crate) waits_for_backlog: bool,
    /// Once `TimeoutNow` is sent: the first read round whose heartbeats follow it.
    pub(crate) sent_before: Option<u64>,
}
