//! The core of one replica: its state, the dispatch of events, and `ready`.
//!
//! ```text
//!   tick, step, step_append, propose, durable, hard_state_durable, read_index, ...
//!        |
//!        v                         (election.rs, append.rs, replication.rs, read_index.rs, lease.rs)
//!     RaftCore { hard_state, log, commit_index, role } --> Outbox --> ready(&mut Ready)
//! ```
//!
//! Relations: `base <= commit_index <= last`; `durable_index <= last`; `hard_state`, `commit_index` and every
//! `match_index` only grow. `invariants.rs` checks them after every event in debug builds.
//!
//! Deliberately absent: I/O, clocks, payloads, randomness from outside, threads.

use crate::{
    config::{Config, ValidConfig},
    ids::{EntryId, Index, NodeId, Term},
    log::LogTerms,
    membership::{Membership, Memberships},
    message::{AppendResult, EntryMeta, HardState, IncomingEntries, Message, VoteRequest},
    prng::Prng,
    progress::{HeartbeatAck, Progress},
    ready::{AppendOutcome, Loss, ProgressState, ProposeError, ReadReady, Ready, Role},
    role::{Follower, Reluctance, RoleState, Succession},
};
use alloc::vec::Vec;
use core::mem;

/// The record length, in bytes, that the core counts for a leader's no-op.
pub const NOOP_LENGTH: u32 = 48;

/// The Raft protocol of one group on one node, as a synchronous state machine.
#[derive(Clone, Debug)]
pub struct RaftCore {
    pub(crate) config: ValidConfig,
    pub(crate) memberships: Memberships,
    pub(crate) prng: Prng,
    pub(crate) hard_state: HardState,
    /// The hard state that the host has reported durable.
    pub(crate) durable_hard_state: HardState,
    pub(crate) log: LogTerms,
    pub(crate) durable_index: Index,
    pub(crate) commit_index: Index,
    pub(crate) role: RoleState,
    /// Ticks since the start.
    pub(crate) now: u64,
    /// The latest time that the host reported.
    pub(crate) observed_us: u64,
    pub(crate) read_timeout_us: u64,
    /// The tick of the last message from a leader of any term, or of this replica's restart.
    pub(crate) contact_tick: Option<u64>,
    /// Ticks since the last message from a leader, the last granted vote or the start of an election.
    pub(crate) election_elapsed: u32,
    /// A node requested this replica's vote since it last followed a leader, so that node counts it as a voter.
    pub(crate) asked_for_vote: bool,
    pub(crate) election_timeout: u32,
    /// `None` if every election timeout is random.
    pub(crate) succession: Option<Succession>,
    /// The nodes that campaign after the others.
    pub(crate) reluctant: Vec<(NodeId, Reluctance)>,
    pub(crate) outbox: Outbox,
    pub(crate) refused_conflicts: u64,
    /// This node votes only for candidates whose log reaches this entry.
    pub(crate) votes_from: EntryId,
    pub(crate) lost: Option<Loss>,
    #[cfg(debug_assertions)]
    pub(crate) witness: Witness,
}

/// Output that is pending for the next `ready`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    pub(crate) messages: Vec<(NodeId, Message)>,
    pub(crate) after_flush: Vec<(NodeId, Message)>,
    /// The single response to the leader that waits for the flush. A later response replaces it.
    pub(crate) append_response: Option<(NodeId, Message)>,
    pub(crate) noop: Option<EntryId>,
    pub(crate) reads: Vec<ReadReady>,
    pub(crate) reads_failed: bool,
    pub(crate) snapshots: Vec<NodeId>,
    pub(crate) membership_due: Option<Membership>,
    pub(crate) votes_from: Option<EntryId>,
    pub(crate) losses: Vec<Loss>,
    /// The values last reported to the host.
    reported_hard_state: HardState,
    reported_commit_index: Index,
    reported_role: Option<(Role, Option<NodeId>, Term)>,
}

impl Outbox {
    /// Notes that the log now starts after `index`, which the host knows to be committed and applied.
    pub(crate) fn begin_at(&mut self, index: Index) {
        self.noop = None;
        self.reported_commit_index = index;
    }
}

/// The state after the previous event, for `invariants.rs`.
#[cfg(debug_assertions)]
#[derive(Clone, Debug, Default)]
pub(crate) struct Witness {
    pub(crate) hard_state: HardState,
    pub(crate) durable_hard_state: HardState,
    pub(crate) commit_index: Index,
    /// Match indexes of the peers while this node led.
    pub(crate) matched: Vec<(NodeId, Index)>,
    pub(crate) leads: bool,
}

impl RaftCore {
    /// Creates a replica at a start or restart. It begins as a follower, whatever its earlier role (openraft #1511).
    /// `memberships` holds the configurations at the log's base and in its entries. `log` and `recovered` must be
    /// durable. The commit index begins as that of the base or of the second-to-last membership change.
    ///
    /// A crash between the two writes can leave the log in a later term than the hard state. The node has sent no
    /// response in that term yet, so it adopts the term without a vote, and the first `ready` persists that.
    ///
    /// A membership without voters means that the replica knows no members yet. It receives messages but never
    /// campaigns.
    #[must_use]
    pub fn new(config: ValidConfig, memberships: Memberships, recovered: HardState, log: LogTerms) -> Self {
        let hard_state = if log.last().term > recovered.current_term {
            HardState { current_term: log.last().term, voted_for: None }
        } else {
            recovered
        };
        let reported_commit_index = log.base().index;
        let commit_index = memberships.committed_index().max(reported_commit_index);
        let mut core = Self {
            prng: Prng::new(config.seed, config.id),
            config,
            memberships,
            hard_state,
            durable_hard_state: recovered,
            durable_index: log.last().index,
            commit_index,
            log,
            role: RoleState::Follower(Follower::default()),
            now: 0,
            observed_us: 0,
            read_timeout_us: 0,
            contact_tick: None,
            election_elapsed: 0,
            asked_for_vote: false,
            election_timeout: 0,
            succession: None,
            reluctant: Vec::new(),
            outbox: Outbox {
                reported_hard_state: recovered,
                reported_commit_index,
                reported_role: Some((Role::Follower, None, hard_state.current_term)),
                ..Outbox::default()
            },
            refused_conflicts: 0,
            votes_from: EntryId::ZERO,
            lost: None,
            #[cfg(debug_assertions)]
            witness: Witness::default(),
        };
        core.reset_election_timer();
        core.check();
        core
    }

    /// Restricts this node's votes, also for itself, to candidates whose log reaches `entry`. The replica may have
    /// acknowledged entries up to `entry` and then dropped its log or lost the tail. Any other vote would break the
    /// promise of those acknowledgements.
    pub fn withhold_votes_until(&mut self, entry: EntryId) {
        self.votes_from = entry;
    }

    /// The entry that a candidate's log must reach to get this node's vote. Zero unless a log was dropped or entries
    /// were lost.
    #[must_use]
    pub fn votes_withheld_until(&self) -> EntryId {
        self.votes_from
    }

    /// Advances time by one tick.
    pub fn tick(&mut self) {
        self.now += 1;
        match &mut self.role {
            RoleState::Leader(_) => self.tick_leader(),
            _ => self.tick_election(),
        }
        self.check();
    }

    /// Handles a message. An `AppendEntries` with entries goes to `step_append` instead and is ignored here.
    pub fn step(&mut self, from: NodeId, message: Message) {
        if from == self.config.id || message.term() == Term::MAX {
            return;
        }
        match message {
            Message::PreVote { term, last } => self.step_pre_vote(from, term, last),
            Message::PreVoteResponse { term, granted } => self.step_pre_vote_response(from, term, granted),
            Message::RequestVote { term, last, forced } => {
                self.step_request_vote(VoteRequest { candidate: from, term, last, forced });
            }
            Message::RequestVoteResponse { term, granted } => self.step_vote_response(from, term, granted),
            Message::AppendEntries { term, prev, leader_commit, count } => {
                if count == 0 {
                    let incoming = IncomingEntries { term, prev, leader_commit, entries: &[], changes: &[] };
                    let _: AppendOutcome = self.append(from, &incoming);
                }
            }
            Message::AppendEntriesResponse { term, result } => self.step_append_response(from, term, result),
            Message::Heartbeat { term, leader_commit, read_sequence, sent_us } => {
                self.step_heartbeat(from, term, leader_commit, read_sequence, sent_us);
            }
            Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us } => {
                self.step_heartbeat_response(from, term, read_sequence, HeartbeatAck { sent_us, shield_us });
            }
            Message::TimeoutNow { term } => self.step_timeout_now(from, term),
        }
        self.check();
    }

    /// Handles an `AppendEntries` with its entries and the configurations that they carry. The outcome says which
    /// entries the host must append right away.
    pub fn step_append(&mut self, from: NodeId, incoming: &IncomingEntries<'_>) -> AppendOutcome {
        if from == self.config.id || incoming.term == Term::MAX {
            return AppendOutcome::Ignored;
        }
        let outcome = self.append(from, incoming);
        self.check();
        outcome
    }

    /// Adds an entry whose record has `length` bytes. The host appends the record to its log right away.
    pub fn propose(&mut self, length: u32) -> Result<EntryId, ProposeError> {
        let noop_waits = self.outbox.noop.is_some();
        if noop_waits || !matches!(self.role, RoleState::Leader(_)) {
            let leader = if noop_waits { None } else { self.leader() };
            return Err(ProposeError::NotLeader { leader });
        }
        if self.is_transferring() {
            return Err(ProposeError::Transferring);
        }
        let uncommitted = self.log.bytes_between(self.commit_index, self.log.last().index);
        if uncommitted > 0 && uncommitted.saturating_add(u64::from(length)) > self.config.uncommitted_bytes_max {
            return Err(ProposeError::Overloaded);
        }
        self.send_to_all();
        Ok(self.log.push(EntryMeta { term: self.hard_state.current_term, length }))
    }

    /// Reports that the host's log is durable up to and including `entry`. Ignored if the entry has since been
    /// replaced: the log is flushed in order, so the replacement is reported later. (An entry that was replaced and
    /// then received again counts a little early. That is harmless: only a leader counts its own log, and its own vote
    /// was flushed after every entry that it had.)
    pub fn durable(&mut self, entry: EntryId) {
        if entry.index <= self.durable_index || !self.log.contains(entry) {
            return;
        }
        self.durable_index = entry.index;
        self.advance_commit();
        self.hand_over();
        self.check();
    }

    /// Reports that this hard state and every record appended before it are durable.
    pub fn hard_state_durable(&mut self, hard_state: HardState) {
        let order = |state: HardState| (state.current_term, state.voted_for.is_some());
        if order(hard_state) <= order(self.durable_hard_state) || order(hard_state) > order(self.hard_state) {
            return;
        }
        self.durable_hard_state = hard_state;
        self.count_votes();
        self.check();
    }

    /// Clears `ready` and moves all pending work into it. Returns whether there is any.
    pub fn ready(&mut self, ready: &mut Ready) -> bool {
        ready.clear();
        self.close_read_round();
        self.send_to_peers();
        self.ask_to_leave_joint();
        let role = (self.role(), self.leader(), self.hard_state.current_term);
        let outbox = &mut self.outbox;
        mem::swap(&mut ready.messages, &mut outbox.messages);
        mem::swap(&mut ready.after_flush, &mut outbox.after_flush);
        mem::swap(&mut ready.reads, &mut outbox.reads);
        mem::swap(&mut ready.snapshots, &mut outbox.snapshots);
        mem::swap(&mut ready.losses, &mut outbox.losses);
        ready.votes_from = outbox.votes_from.take();
        ready.membership_due = outbox.membership_due.take();
        ready.after_flush.extend(outbox.append_response.take());
        ready.noop = outbox.noop.take();
        ready.reads_failed = mem::take(&mut outbox.reads_failed);
        if outbox.reported_hard_state != self.hard_state {
            outbox.reported_hard_state = self.hard_state;
            ready.hard_state = Some(self.hard_state);
        }
        if outbox.reported_commit_index != self.commit_index {
            outbox.reported_commit_index = self.commit_index;
            ready.commit_index = Some(self.commit_index);
        }
        if outbox.reported_role != Some(role) {
            outbox.reported_role = Some(role);
            ready.role = Some(role);
        }
        self.check();
        !ready.is_empty()
    }

    /// The role at the moment.
    #[must_use]
    pub fn role(&self) -> Role {
        match self.role {
            RoleState::Follower(_) => Role::Follower,
            RoleState::PreCandidate(_) => Role::PreCandidate,
            RoleState::Candidate(_) => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// The current term.
    #[must_use]
    pub fn term(&self) -> Term {
        self.hard_state.current_term
    }

    /// The hard state, durable or not.
    #[must_use]
    pub fn hard_state(&self) -> HardState {
        self.hard_state
    }

    /// The hard state the host has confirmed to be on disk.
    #[must_use]
    pub fn durable_hard_state(&self) -> HardState {
        self.durable_hard_state
    }

    /// The leader of the current term, when it is known.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        match &self.role {
            RoleState::Follower(follower) => follower.leader,
            RoleState::Leader(_) => Some(self.config.id),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => None,
        }
    }

    /// The highest index known to be committed.
    #[must_use]
    pub fn commit_index(&self) -> Index {
        self.commit_index
    }

    /// The last entry.
    #[must_use]
    pub fn last(&self) -> EntryId {
        self.log.last()
    }

    /// The first index the log holds or will hold.
    #[must_use]
    pub fn first_index(&self) -> Index {
        self.log.first_index()
    }

    /// The last compacted entry. The log starts after it.
    #[must_use]
    pub fn base(&self) -> EntryId {
        self.log.base()
    }

    /// The term at an index of the log.
    #[must_use]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        self.log.term_at(index)
    }

    /// Everything up to here is durable on this node.
    #[must_use]
    pub fn durable_index(&self) -> Index {
        self.durable_index
    }

    /// Bytes of records that are not committed yet.
    #[must_use]
    pub fn uncommitted_bytes(&self) -> u64 {
        self.log.bytes_between(self.commit_index, self.log.last().index)
    }

    /// Bytes of the records after `index`.
    #[must_use]
    pub fn bytes_after(&self, index: Index) -> u64 {
        self.log.bytes_between(index, self.log.last().index)
    }

    /// On a leader, every other member: (node, match index, next index, state). Empty elsewhere.
    pub fn progress(&self) -> impl Iterator<Item = (NodeId, Index, Index, ProgressState)> + '_ {
        let peers: &[Progress] = match &self.role {
            RoleState::Leader(leader) => &leader.peers,
            _ => &[],
        };
        peers.iter().map(|peer| (peer.id, peer.match_index, peer.next_index, peer.state))
    }

    /// The number of `AppendEntries` that were refused because they contradicted committed entries. More than 0 means
    /// that some node has lost or invented a log: the host should stop and report it.
    #[must_use]
    pub fn refused_conflicts(&self) -> u64 {
        self.refused_conflicts
    }

    /// The configuration.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// All configurations of the log.
    #[must_use]
    pub fn memberships(&self) -> &Memberships {
        &self.memberships
    }

    /// Whether the current term is on disk, so that answers which only need the term may go at once.
    pub(crate) fn term_is_durable(&self) -> bool {
        self.durable_hard_state.current_term == self.hard_state.current_term
    }

    /// Queues a message that promises nothing but the current term.
    pub(crate) fn send_once_term_is_durable(&mut self, to: NodeId, message: Message) {
        if self.term_is_durable() {
            self.outbox.messages.push((to, message));
        } else {
            self.outbox.after_flush.push((to, message));
        }
    }

    /// Queues a refusal: a hint that needs the term on disk, but no entry.
    pub(crate) fn send_append_refusal(&mut self, to: NodeId, result: AppendResult) {
        let response = Message::AppendEntriesResponse { term: self.hard_state.current_term, result };
        if self.term_is_durable() {
            self.outbox.messages.push((to, response));
        } else {
            self.outbox.append_response = Some((to, response));
        }
    }
}
