//! One replica of one Raft group.
//!
//! # The problem
//!
//! A replica hears from clients, peers, the disk, a timer and operators. Almost any of these events can make Raft ask
//! for something to be persisted, sent, applied or answered, and that is safe only in one order. If each handler did
//! this itself, each would have to get the order right.
//!
//! So [`Group`] is made of parts. Each part owns its state, and gets only the ports that it needs (`ports/io.rs`). This
//! file routes each event to its part. A handler that may have given the *core*, the Raft state machine `RaftCore`,
//! something to do then ends with [`Group::advance`], unless it leaves that to the next turn. That function is in
//! `ordering.rs`, which decides in which order the parts run.
//!
//! # An example
//!
//! A put becomes entry 41 in a group of three. The drawing shows one of the two followers.
//!
//! ```text
//!   leader                                                 follower
//!   writes.push   the shard queues the put
//!   turn          41 is appended and sent  ──────────────> on_append    41 is appended
//!   on_durable    the leader's own copy counts             on_durable   the acknowledgement leaves
//!   on_message    two of three have 41     <────────────────────┘
//!     └ advance   41 is applied, and the client gets its reply
//! ```
//!
//! # Words
//!
//! A *turn* is one pass of the shard's event loop, and a *tick* is one step of Raft's timer. A write is *open* from its
//! admission until its entry is applied. All groups of a shard keep their Raft logs in one write-ahead log (WAL). A
//! *full log* is a WAL without space.
//!
//! # Invariants
//!
//! - `last_applied <= commit_index <= last index`.
//! - A request is answered at most once.
//! - A part never calls `Group`. It returns what has to happen next.
//! - The replica owns no socket and no file, and never reads a clock.

pub(crate) mod apply;
mod catch_up;
mod command_rules;
pub(crate) mod digests;
pub(crate) mod leader_moves;
pub(crate) mod leadership;
mod log_time;
pub(crate) mod membership;
pub(crate) mod memory;
pub(crate) mod ordering;
pub(crate) mod reads;
pub(crate) mod replication;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub(crate) mod snapshots;
pub(crate) mod stats;
pub(crate) mod status;
mod tail;
pub(crate) mod watches;
pub(crate) mod writes;

use ringraft_net::condition::{Condition, Reason};
use ringraft_net::wire::{AdminReply, LogTimeReading, Pins, SnapshotAnswer, SnapshotPiece};
use ringraft_raft::{
    EntryId, GroupId, HardState, Index, Message, NodeId, Quiesced, RaftCore, ReadContext, Ready, Reluctance, Role,
};
use ringraft_wal::{Durable, ReadTicket, SnapshotDone};

use self::apply::AppliedState;
use self::catch_up::CatchUp;
use self::leader_moves::LeaderMoves;
use self::leadership::{LeaderChange, Leadership};
use self::membership::driver::MembershipDriver;
use self::memory::Footprint;
use self::ordering::Input;
use self::reads::serve::ReadServer;
use self::reads::{CommitQuery, NoReadIndex, ReadIndexId, Reads};
use self::replication::{RefusedAppend, Replication};
use self::snapshots::{ReceivedChunk, Snapshots};
use self::stats::ReplicaStats;
use self::status::Inspector;
use self::tail::TailMover;
use self::watches::Watches;
use self::writes::Writes;
use crate::capacity::rules::refuses_entries;
use crate::limits::Limits;
use crate::ports::clients::Requester;
use crate::ports::convert::Append;
use crate::ports::io::{Handled, Io};
use crate::ports::peers::Peers;
use crate::ports::protocol_error::PeerError;
use crate::ports::settings::LiveSettings;
use crate::ports::storage::{FileOwner, Offered, ReadOwner};
use crate::rounds::RoundEvent;
use crate::state_machine::StateMachine;
use crate::verdict::Counts;

/// The settings that a replica starts with.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupSettings<'a> {
    /// Identifies this run of the process.
    pub(crate) incarnation: u64,
    pub(crate) limits: Limits,
    /// The most bytes of requests in one entry.
    pub(crate) entry_bytes_max: usize,
    /// The bytes of recent changes that are kept for watches.
    pub(crate) recent_bytes: usize,
    /// The last entry whose state the node has held in memory before this start.
    pub(crate) held_before: Index,
    pub(crate) live: &'a LiveSettings,
}

/// One replica of one group. The shard may call a part directly for anything that needs no [`Group::advance`].
pub(crate) struct Group {
    // The path of a write.
    /// The open writes, and their requesters.
    pub(crate) writes: Writes,
    /// The core, its records in the log, and its messages.
    pub(crate) replication: Replication,
    /// The output of the core. Its vectors are reused.
    ready: Ready,
    /// The state machine, and the loop that applies entries to it.
    pub(crate) state: AppliedState,

    // The other parts.
    reads: Reads,
    pub(crate) watches: Watches,
    pub(crate) snapshots: Snapshots,
    pub(crate) members: MembershipDriver,
    pub(crate) leadership: Leadership,
    pub(crate) leader_moves: LeaderMoves,
    pub(crate) stats: ReplicaStats,
    /// Moves uncommitted entries to the end of the log, so that its oldest segment can be freed.
    tail: TailMover,

    // What belongs to no part.
    /// Nothing has happened since the last full tick, and only the core counts ticks.
    idle: bool,
    /// The applied index when this leader last asked for the removal of expired keys. Each tick resets it.
    expired_at: Option<Index>,
    /// When another member last sent a vote request, a pre-vote message, or entries for which the log had no space.
    /// Such an attempt shows that the group [could commit](Group::could_commit).
    peer_attempt_us: Option<u64>,
}

/// The replica as a whole: its start, and what the shard asks about it.
impl Group {
    /// Builds a replica from a core and a state machine that were loaded from the same log. `files` holds the indexes
    /// of its finished snapshot files.
    pub(crate) fn new(
        id: GroupId,
        mut core: RaftCore,
        machine: StateMachine,
        files: Vec<Index>,
        settings: &GroupSettings<'_>,
    ) -> Self {
        // If the keys did not fit into memory at the start, they are still in their snapshot file.
        let mut snapshots = Snapshots::new(id, settings.live.snapshots, settings.limits, files);
        snapshots.load_later(&machine);

        core.set_read_timeout(reads::TIMEOUT_US);
        Self {
            replication: Replication::new(id, core),
            state: AppliedState::new(id, machine, settings.recent_bytes, settings.held_before),
            writes: Writes::new(settings.entry_bytes_max),
            reads: Reads::new(id, settings.incarnation),
            watches: Watches::new(id),
            snapshots,
            members: MembershipDriver::new(settings.live.catch_up_bytes),
            leadership: Leadership::new(id),
            leader_moves: LeaderMoves::default(),
            stats: ReplicaStats::default(),
            ready: Ready::default(),
            tail: TailMover::default(),
            idle: false,
            expired_at: None,
            peer_attempt_us: None,
        }
    }

    pub(crate) fn id(&self) -> GroupId {
        self.replication.group
    }

    /// The Raft state: role, term, leader, members and the shape of the log.
    pub(crate) fn core(&self) -> &RaftCore {
        &self.replication.core
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.core().role() == Role::Leader
    }

    /// Whether this replica leads and has applied everything that was committed before its term.
    pub(crate) fn has_taken_over(&self) -> bool {
        self.is_leader() && self.state.has_caught_up()
    }

    /// Whether this replica has contact with a leader, and has the memory to apply committed entries.
    pub(crate) fn is_current(&self) -> bool {
        self.core().has_live_leader() && !self.is_starved()
    }

    /// Whether this replica has recovered from a loss of its log: it serves, and its disk again holds every entry that
    /// it may have acknowledged before the loss.
    pub(crate) fn is_whole(&self) -> bool {
        if !self.state.is_serving() {
            return false;
        }

        // The core knows the last such entry, because it votes for no candidate whose log ends before it.
        let acknowledged = self.core().votes_withheld_until();
        let index = self.replication.durable_index();
        self.core().term_at(index).is_some_and(|term| EntryId { term, index } >= acknowledged)
    }

    /// Whether this replica is *starved*: it waits for memory to apply an entry or to load its snapshot.
    pub(crate) fn is_starved(&self) -> bool {
        self.state.memory.is_closed() || self.snapshots.are_starved()
    }

    /// What speaks against this replica, beside the condition of its shard.
    pub(crate) fn condition(&self) -> Condition {
        Condition::of([(Reason::Starved, self.is_starved()), (Reason::Behind, !self.state.is_serving())])
    }

    /// On a leader: the other members that lag, or take no entries.
    pub(crate) fn lagging(&self, peers: &Peers) -> Vec<NodeId> {
        self.members.lagging(self.id(), self.core(), peers)
    }

    /// The memory of this replica's state machine, and of any state that is being built from a snapshot.
    pub(crate) fn footprint(&self) -> Footprint {
        self.snapshots.footprint(self.state.machine())
    }

    /// The number of writes and reads that wait for a reply.
    pub(crate) fn waiting(&self) -> usize {
        self.writes.len() + self.reads.len()
    }

    /// The most bytes that the open writes can add to a value.
    pub(crate) fn open_bytes(&self) -> u64 {
        let unapplied_bytes = self.core().bytes_after(self.state.last_applied());

        // A short Redis command can write a long value, so the cost of the commands counts as well as their size.
        unapplied_bytes + self.writes.queued_bytes() + self.writes.cost_bytes()
    }

    /// The view from which status and metrics are built.
    pub(crate) fn inspect<'a>(&'a self, peers: &'a Peers) -> Inspector<'a> {
        Inspector {
            peers,
            condition: self.condition(),
            leader_move: self.leader_moves.latest,
            id: self.id(),
            core: self.core(),
            state: &self.state,
            members: &self.members,
            stats: &self.stats,
            durable_index: self.replication.durable_index(),
            snapshot_state: self.snapshots.activity(self.replication.is_installing()),
            waiting: self.waiting(),
        }
    }
}

/// Turns and idleness. A shard may have a thousand groups, so it visits only those that have work.
impl Group {
    /// Whether a turn has work to do here.
    pub(crate) fn wants_turn(&self) -> bool {
        if self.idle {
            return false;
        }

        // Work for clients.
        self.writes.has_queued()
            || self.reads.want_turn()
            || self.watches.want_turn(self.state.last_applied())
            || self.state.can_apply(self.core())
            // Followers that were left out of a commit round still lack its entries.
            || self.core().leaves_out_any()
            // Long tasks, which run in slices: snapshots, and freeing, sorting and expiring keys.
            || self.snapshots.want_turn(self.state.machine())
            || self.state.machine.has_leftovers()
            || self.state.machine.unsorted_spans() > 0
            || self.may_expire()
    }

    /// Whether this leader has expired keys to remove, and no entry that does so is on its way.
    fn may_expire(&self) -> bool {
        // Keys are removed by an entry that sets the log time. Only a leader that counts that time may write one.
        if !self.state.machine.has_expired_keys() || !self.state.log_time.is_counting(self.core()) {
            return false;
        }

        let applied = self.state.last_applied();
        let is_removal_proposed = self.writes.clock_index() > applied;
        let has_just_asked = self.expired_at == Some(applied);
        !is_removal_proposed && !has_just_asked
    }

    /// Notes that an event arrives, so that the next tick and the next turn visit all parts.
    pub(crate) fn mark_busy(&mut self) {
        self.idle = false;
    }

    /// The stand-in that handles ticks and heartbeats, if this replica is idle.
    pub(crate) fn quiesce(&self) -> Option<Quiesced> {
        if self.idle { self.core().quiesce() } else { None }
    }
}

/// Raft messages from peers.
impl Group {
    /// Takes a peer's message that carries no entries. A message that needs log space which is not there is dropped, as
    /// if the network had lost it.
    pub(crate) fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io) {
        // Note the attempt even if the message is dropped below: it lets a full log borrow space for the next one.
        if matches!(message, Message::RequestVote { .. } | Message::PreVote { .. } | Message::PreVoteResponse { .. }) {
            self.peer_attempt_us = Some(io.now_us);
        }

        // The core must not change its term or its vote unless the log can store them, or the node would have to stop.
        if !self.try_make_space_for(&message, io) {
            io.counters.messages_refused_full += 1;
            return;
        }

        // This log is too full to lead, and the old leader can at least serve reads.
        if matches!(message, Message::TimeoutNow { .. }) && !self.has_space_to_take_over(io) {
            return;
        }

        // A heartbeat names no higher commit index than this replica has acknowledged. An append names the real one.
        let core = &self.replication.core;
        let catch_up = &mut self.state.catch_up;
        match message {
            Message::Heartbeat { term, leader_commit, .. } => catch_up.on_any_commit(term, leader_commit, core),
            Message::AppendEntries { term, leader_commit, .. } => catch_up.on_real_commit(term, leader_commit, core),
            _ => {}
        }

        // The message may be the deciding vote. A candidate that could not append its first entry must withdraw first.
        self.replication.withdraw_if_full(&io.storage);
        self.replication.recall_commit_if_candidate();

        self.replication.core.step(from, message);
        self.advance(Input::Nothing, io);
    }

    /// Returns whether the log can store the term or the vote that `message` may lead to. It may use up the log's last
    /// reserve for that.
    fn try_make_space_for(&self, message: &Message, io: &mut Io) -> bool {
        // A pre-vote stores nothing. But if the real vote could not follow it, the candidate would fill its own log
        // with new terms.
        let asks_for_vote = matches!(message, Message::RequestVote { .. } | Message::PreVote { .. });
        let needs_space = asks_for_vote || message.term() > self.core().term();
        if !needs_space || io.storage.wal.has_room_for_hard_state() {
            return true;
        }

        // The reserve is only for a leader, which can commit or replace the entries that keep the log full.
        let is_of_leader = matches!(message, Message::Heartbeat { .. } | Message::AppendEntries { .. });
        is_of_leader && self.replication.make_space_for_term(&mut io.storage)
    }

    /// Takes a leader's entries. `records` are WAL records, as they came off the wire.
    ///
    /// # Errors
    /// Says what is wrong with the records. Nothing was taken, and the link must be closed.
    pub(crate) fn on_append(
        &mut self,
        from: NodeId,
        append: &Append,
        records: &[u8],
        io: &mut Io,
    ) -> Result<(), PeerError> {
        let requests = self.replication.check_records(append, records)?;

        // A full log refuses the entries, and the leader sends them again. The refusal is remembered, so that a tick
        // can ask for them as soon as there is space.
        let last_index = append.prev.index.saturating_add(u64::from(append.count));
        let offered = Offered { bytes: records.len(), is_committed: last_index <= append.leader_commit };
        if !io.storage.has_space_to_follow(self.id(), offered) {
            io.counters.appends_refused_full += 1;
            self.peer_attempt_us = Some(io.now_us);
            self.replication.refused = Some(RefusedAppend::new(from, append, offered));
            self.free_full_log(from, append, records, io);
            return Ok(());
        }
        self.replication.refused = None;

        if self.stays_behind(append, io) {
            return Ok(());
        }

        self.state.catch_up.on_real_commit(append.term, append.leader_commit, &self.replication.core);
        match self.replication.step_append(from, append) {
            // The log holds the records before `start` already.
            Ok(Some(start)) => {
                let new_records = &records[start..];
                io.rounds.note(RoundEvent::Received(new_records.len()), io.now_us);

                // An entry without requests, such as the first of a term, is no load and cannot set the log time.
                if requests > 0 {
                    io.background.followed_requests += requests as u64;
                    self.state.log_time.on_append(append.term, append.prev.index, io.now_us);
                }
                self.advance(Input::Records(new_records), io);
            }

            // No record is new, or the core has rejected them. It may still have an answer or a new commit index.
            Ok(None) => self.advance(Input::Nothing, io),
            Err(conflict) => io.conflict = Some(conflict),
        }
        Ok(())
    }

    /// Takes the part of a refused append that lets the full log free its oldest segment, if there is such a part.
    ///
    /// Only a leader can commit or replace the uncommitted entries in that segment. If the log refused all that the
    /// leader sends, it would stay full for ever (`replication/full_log.rs`).
    fn free_full_log(&mut self, from: NodeId, append: &Append, records: &[u8], io: &mut Io) {
        let Some((relief, taken_bytes)) = self.replication.shorten_for_full_log(append, &mut io.storage) else {
            return;
        };

        // `step_append` gives the core the checked records that `Replication` keeps, which were just shortened.
        self.state.catch_up.on_real_commit(append.term, append.leader_commit, &self.replication.core);
        let input = match self.replication.step_append(from, append) {
            Ok(Some(start)) => Input::Records(&records[start..taken_bytes]),
            Ok(None) => Input::Nothing,
            Err(conflict) => {
                io.conflict = Some(conflict);
                return;
            }
        };

        // If the first entry of one of this log's terms, a no-op, conflicts with the leader's log, all entries after it
        // can go. The conflict proves something only if the core has accepted the sender as its leader. Only a faulty
        // leader commits the very entry that it contradicts. Such an append has brought no new record.
        let follows_sender = self.core().leader() == Some(from) && self.core().term() == append.term;
        if let Some(noop) = relief.cuts_after
            && follows_sender
            && noop.index > self.core().commit_index()
        {
            self.replication.core.drop_entries_after(noop.index);
            self.advance(Input::CutAfter(noop), io);
        } else {
            self.advance(input, io);
        }
    }

    /// Whether to ignore `append`, because this replica lacks the memory to apply its log. The new entries would only
    /// fill a log that cannot be compacted. The replica gets a snapshot instead, once its leader has compacted them.
    #[inline]
    fn stays_behind(&self, append: &Append, io: &Io) -> bool {
        // A shortage of up to an election timeout changes nothing.
        let has_starved_long =
            refuses_entries(self.state.memory.starved_ticks(), self.core().config().election_ticks_max);
        if !has_starved_long || !self.is_starved() {
            return false;
        }

        // The voter that has committed them may have failed since. No later entry then commits before this log has them all.
        let me = self.core().config().id;
        let table = &io.peers.table;
        let acknowledges = |voter| table.verdict_in(self.id(), voter).counts > Counts::No && !table.lacks_log(voter);
        let works = |voter| voter != me && acknowledges(voter);
        if !self.core().membership().has_quorum(works) {
            return false;
        }

        // It ignores an append whose first entry the group has committed without it, so that nobody needs this copy.
        // But it takes even that one if it has earlier entries, which the append's commit index lets it commit.
        let is_committed_without_it = append.prev.index < append.leader_commit;
        let commits_earlier_entries = append.prev.index > self.core().commit_index();
        is_committed_without_it && !commits_earlier_entries
    }
}

/// Completions of the disk.
impl Group {
    /// Handles the flush of a WAL batch that holds records of this group.
    pub(crate) fn on_durable(&mut self, durable: &Durable, io: &mut Io) {
        // The records may be those of an earlier replica of this group, which the shard has dropped.
        let is_own = self.replication.on_durable(durable, &io.storage);
        if !is_own {
            return;
        }

        // The batch holds a *mark*, the record that names a snapshot file. A restart would begin at that snapshot, so
        // older peaks of memory stop counting, and the log can be compacted.
        if let Some(index) = durable.snapshot {
            self.state.memory.on_snapshot_durable(index);
            let applied = self.state.last_applied();
            self.snapshots.on_mark_durable(index, &mut self.replication, applied, &mut io.snapshot_port());
        }

        // Votes and acknowledgements have waited for this flush. On a leader, its own copy may complete a majority.
        self.replication.send_flushed(&mut io.storage, &mut io.peers);
        self.advance(Input::Nothing, io);
    }

    /// Gives verified records from the disk to the part that has asked for them.
    pub(crate) fn on_log_read(&mut self, owner: ReadOwner, ticket: ReadTicket, records: &[u8], io: &mut Io) {
        match owner {
            ReadOwner::Follower(node) => {
                self.replication.on_read(node, ticket, records, &mut io.storage, &mut io.peers);
            }
            ReadOwner::Apply => self.on_entries_fetched(ticket, records, io),
            ReadOwner::Tail => self.tail.on_read(ticket, records, &self.replication.core, &mut io.storage),
        }
    }

    /// Applies committed entries that had left the WAL's cache.
    fn on_entries_fetched(&mut self, ticket: ReadTicket, records: &[u8], io: &mut Io) {
        // A snapshot may have replaced the state while the disk was read.
        let is_awaited = self.state.end_fetch(ticket);
        if !is_awaited {
            return;
        }

        let core = &self.replication.core;
        let mut port = io.apply_port(&mut self.stats.tally);
        if let Err(fatal) = self.state.apply_fetched(records, core, &mut self.writes.waiters, &mut port) {
            io.storage.fail(fatal);
        }

        // This goes on with the next entries, and answers the reads that have waited for these.
        self.advance(Input::Nothing, io);
    }

    /// Gives a completed operation on a snapshot file to the part that has started it.
    pub(crate) fn on_file_done(&mut self, owner: FileOwner, done: &SnapshotDone, io: &mut Io) {
        let Self { snapshots, replication, state, .. } = self;
        match owner {
            FileOwner::Taker => snapshots.on_taker_done(done, replication, state, &mut io.snapshot_port()),
            FileOwner::Backup | FileOwner::Scrub => {} // parts of the shard, which has given them the completion

            // No entry is applied while the keys of the state are only in their file.
            FileOwner::Loader => {
                let has_all_keys = snapshots.on_loader_done(done, state, &mut io.snapshot_port());
                if has_all_keys {
                    self.advance(Input::Nothing, io);
                }
            }

            // The core hears only of the end of a transfer.
            FileOwner::Sender => {
                let has_ended = snapshots.on_sender_done(done, &mut replication.core, &mut io.snapshot_port());
                if has_ended {
                    self.advance(Input::Nothing, io);
                }
            }

            // If the log has no space to record the snapshot, a later tick installs it.
            FileOwner::Receiver => {
                let is_complete = snapshots.on_receiver_done(done, &replication.core, &mut io.snapshot_port());
                if is_complete && let Some(installed) = snapshots.install(replication, state, &mut io.snapshot_port()) {
                    self.finish_install(installed, io);
                }
            }
        }
    }
}

/// Reads. A *read round* is an exchange of heartbeats by which a quorum confirms that the leader still leads. A
/// follower gets the outcome, the index up to which it must apply, with a ReadIndex request (thesis 6.4).
impl Group {
    /// Borrows the waiting reads together with the parts that are needed to answer them.
    pub(crate) fn read_server<'a>(&'a mut self, io: &'a mut Io) -> ReadServer<'a> {
        let arrived_us = io.now_us;
        let replies = io.replies(&mut self.stats.tally);
        ReadServer {
            reads: &mut self.reads,
            core: &mut self.replication.core,
            state: &mut self.state,
            replies,
            arrived_us,
        }
    }

    /// The time at which the read round in flight becomes overdue, if a client or a follower waits for that round.
    pub(crate) fn read_deadline_us(&self) -> Option<u64> {
        if self.reads.need_quorum() { self.core().read_deadline_us() } else { None }
    }

    /// Sets a fence: every linearizable read that arrives from now on waits for the writes that are open now.
    pub(crate) fn fence(&mut self) {
        self.writes.fence(&mut self.replication.core);
    }

    /// Whether a fence would hold up reads for no more than the next commit round.
    pub(crate) fn may_fence(&self) -> bool {
        self.has_taken_over() && self.core().transfer_target().is_none() && !self.writes.are_held_up()
    }

    /// Takes a follower's ReadIndex request. It joins the clients' reads, whose next round a turn begins.
    pub(crate) fn on_read_index(&mut self, from: NodeId, id: ReadIndexId, io: &mut Io) {
        io.rounds.note(RoundEvent::ReadIndex, io.now_us);
        self.reads.on_request(from, id, &mut self.replication.core, &mut io.peers);
    }

    /// Takes the leader's response to a ReadIndex request. `index` is `None` for a refusal.
    pub(crate) fn on_read_index_response(&mut self, from: NodeId, id: ReadIndexId, index: Option<Index>, io: &mut Io) {
        match self.reads.on_response(from, id, index, self.state.last_applied()) {
            Ok(true) => {
                // A read index also tells a restarted follower how far it must apply before it serves.
                if let Some(index) = index {
                    let core = &self.replication.core;
                    self.state.catch_up.on_real_commit(core.term(), index, core);
                }
                self.advance(Input::Nothing, io);
            }
            Ok(false) => {} // the response is not for the request in flight
            Err(NoReadIndex) => self.read_server(io).fail_unconfirmed_follower_reads(),
        }
    }

    /// Runs a linearizable read for the shard itself, which calls it until it returns `true`. It does so once a quorum
    /// has confirmed `round`, and the state at the index `seen` is current as of that round. `round` is `None` at
    /// first.
    pub(crate) fn confirm_state(&mut self, round: &mut Option<ReadContext>, seen: Index, io: &mut Io) -> bool {
        // A round is confirmed only within its term. A replica that does not lead gets none, and tries again later.
        let needs_round = round.is_none_or(|round| round.term != self.core().term());
        if needs_round {
            *round = self.replication.core.read_index().ok();
            self.advance(Input::Nothing, io);
        }

        round.is_some_and(|round| self.reads.is_confirmed(round, seen))
    }
}

/// The *log time*, by which keys expire (`log_time.rs`). One leader at a time *counts* it, and writes it into entries.
/// Replicas exchange their estimates, the *readings*, so that the next leader can continue from the best one.
impl Group {
    /// Takes another replica's reading of the log time.
    pub(crate) fn on_log_time(&mut self, from: NodeId, reading: &LogTimeReading, io: &mut Io) {
        self.state.log_time.on_reading(from, reading, &self.replication.core, &io.peers, io.now_us);
        if reading.is_question {
            self.send_log_time(from, &mut io.peers, io.now_us);
        }

        // A new leader may have waited for this reading before it counts the time.
        self.advance(Input::Nothing, io);
    }

    /// Sends this replica's reading of the log time to `to`.
    pub(crate) fn send_log_time(&self, to: NodeId, peers: &mut Peers, now_us: u64) {
        let reading = self.state.log_time.reading(self.id(), self.core(), now_us);
        peers.send_frame(to, |out| reading.append_frame(out));
    }

    /// Sends the log time to all members, so that their estimates do not drift away, if this replica leads and has keys
    /// that will expire. The shard calls it once a second.
    pub(crate) fn repeat_log_time(&self, peers: &mut Peers, now_us: u64) {
        let keys_will_expire = self.state.machine.next_due_ms().is_some();
        if keys_will_expire && self.state.log_time.is_counting(self.core()) {
            self.state.log_time.broadcast(self.id(), self.core(), peers, now_us);
        }
    }
}

/// Snapshots that a peer sends or an operator asks for.
impl Group {
    /// Takes a chunk of a leader's snapshot.
    pub(crate) fn on_snapshot_piece(&mut self, from: NodeId, piece: &SnapshotPiece, chunk: &[u8], io: &mut Io) {
        // A snapshot that contradicts a committed entry must not replace the log.
        let last = EntryId { term: piece.last_term, index: piece.last_index };
        if let Err(conflict) = self.replication.check_committed(piece.term, [last]) {
            io.conflict = Some(conflict);
            return;
        }

        // The transfer ends here only if the log holds the snapshot's last entry already. Otherwise the file must be
        // written first, and `on_file_done` or a tick installs it.
        let received = ReceivedChunk { from, piece, chunk };
        let core = &mut self.replication.core;
        if let Some(installed) = self.snapshots.on_chunk(&received, core, &self.state, &mut io.snapshot_port()) {
            self.finish_install(installed, io);
        }
    }

    /// Takes a follower's answer to a chunk of a snapshot.
    pub(crate) fn on_snapshot_answer(&mut self, from: NodeId, answer: &SnapshotAnswer, io: &mut Io) {
        // The core hears only of the end of a transfer.
        let has_ended = self.snapshots.on_answer(from, answer, &mut self.replication.core, &mut io.snapshot_port());
        if has_ended {
            self.advance(Input::Nothing, io);
        }
    }

    /// Takes an operator's request for a snapshot that covers everything which the group has committed by now.
    pub(crate) fn request_snapshot(&mut self, requester: Requester, timeout_ms: u64, io: &mut Io) -> Handled {
        // This replica may lag without knowing it, so it asks for the commit index as a linearizable read does.
        let query = self.reads.pursue(CommitQuery::Unasked, &mut self.replication.core, &mut io.peers, io.now_us);
        self.advance(Input::Nothing, io); // sends the heartbeats of a leader's round

        self.snapshots.request_current(requester, query, timeout_ms)
    }
}

/// Backups (`shard/backups/`).
impl Group {
    /// Asks a quorum whether this replica still leads. Returns the round that must be confirmed, or `None` if this
    /// replica does not know the group's commit index.
    pub(crate) fn question_lead(&mut self, io: &mut Io) -> Option<ReadContext> {
        let round = self.replication.core.question_lead().ok()?;
        self.advance(Input::Nothing, io); // sends the heartbeats
        Some(round)
    }

    /// Whether this leader has applied its whole log, so that nothing is committed unless it makes a new entry.
    pub(crate) fn is_at_rest(&self) -> bool {
        self.has_taken_over() && self.state.last_applied() == self.core().last().index
    }

    /// Whether this replica has all its keys, and can be expected to apply what its group commits.
    pub(crate) fn can_be_copied(&self) -> bool {
        self.state.is_serving() && self.is_current() && self.snapshots.incoming_bytes() == 0
    }

    /// Arranges a snapshot as of exactly the committed entry `index`. It begins now, or when that entry is applied.
    /// If the state is beyond that entry, `Snapshots::pinned_file` says so.
    pub(crate) fn take_snapshot_at(&mut self, index: Index, io: &mut Io) {
        if self.state.last_applied() <= index {
            self.state.stop_at = Some(index);
            self.advance(Input::Nothing, io);
        }
    }
}

/// Trouble with a peer or its link.
impl Group {
    /// Handles a link to `peer` that broke or lost messages.
    pub(crate) fn on_unreachable(&mut self, peer: NodeId, io: &mut Io) {
        self.replication.on_unreachable(peer);
        self.snapshots.stop_sending(|node| node == peer, &mut io.snapshots);

        // The ReadIndex request or its response may be lost, so the reads that depend on it would wait in vain.
        if self.reads.wait_for(peer) {
            self.read_server(io).fail_unconfirmed_follower_reads();
        }

        self.advance(Input::Nothing, io);
    }

    /// Handles a heartbeat interval in which the messages of `peer` have waited behind a long frame. That interval does
    /// not count as silence.
    pub(crate) fn excuse_silence(&mut self, peer: NodeId, io: &mut Io) {
        self.replication.core.excuse_silence(peer);
        self.advance(Input::Nothing, io); // a follower sends its leader a sign of life
    }

    /// Delays the next resend of entries to `peer` by one tick, because the link is full and they may not have left
    /// yet.
    pub(crate) fn put_off_resend(&mut self, peer: NodeId) {
        self.replication.core.put_off_resend(peer);
    }

    /// Handles a peer that has discarded its log. A leader stops counting on what that peer has acknowledged.
    pub(crate) fn on_log_discarded(&mut self, peer: NodeId, io: &mut Io) {
        self.on_unreachable(peer, io);
        self.replication.core.forget_log_of(peer);
    }
}

/// A log that cannot be trusted (`shard/witness/`).
impl Group {
    /// Stops leading and serving, until a leader has shown that this replica has caught up. Stale reads go on,
    /// unless the state `is_contradicted`, and may hold writes that the others have lost.
    pub(crate) fn withdraw(&mut self, is_contradicted: bool, io: &mut Io) {
        self.replication.core.step_down();
        if is_contradicted {
            self.state.catch_up = CatchUp::default();
        } else {
            self.state.catch_up.begin_again();
        }
        self.advance(Input::Nothing, io);
    }

    /// Takes over the bounds of what this replica may have promised and forgotten. Returns whether the log has accepted
    /// them. Otherwise it lacks space, and the call must be repeated.
    pub(crate) fn keep_forgotten_promises(&mut self, stored: Option<HardState>, floor: EntryId, io: &mut Io) -> bool {
        if !io.storage.wal.has_room_for_hard_state() {
            return false;
        }

        self.replication.core.keep_forgotten_promises(stored, floor);
        self.advance(Input::Nothing, io);
        !self.replication.has_unwritten_loss_note()
    }
}

/// A log that is short of space. It frees its segments oldest first, so one replica can keep it full for all groups.
impl Group {
    /// Whether the group might commit if this replica's log had space: the replica is the only voter, or another member
    /// has tried to hold an election or to send entries within the last election timeout. A full log borrows space for
    /// a commit only then.
    pub(crate) fn could_commit(&self, now_us: u64) -> bool {
        let config = self.core().config();
        let is_only_voter = self.core().membership().voters() == [config.id];
        let election_timeout_us = u64::from(config.election_ticks_max) * config.tick_us;
        is_only_voter || self.peer_attempt_us.is_some_and(|at_us| now_us <= at_us + election_timeout_us)
    }

    /// The leader's latest entries, if the log had no space for them.
    pub(crate) fn refused(&self) -> Option<Offered> {
        self.replication.refused.map(|refused| refused.offered)
    }

    /// Frees the WAL segment that this replica's entries before `end` keep in use.
    pub(crate) fn move_tail(&mut self, end: Index, io: &mut Io) {
        // Entries that were committed before this process started are applied without waiting for a leader, so that a
        // snapshot can free them.
        self.replication.core.recall_commit(self.replication.committed_before);

        // No snapshot frees the *tail*, the uncommitted entries. They are rewritten at the end of the WAL.
        self.tail.begin(self.id(), end, &self.replication.core, &mut io.storage);
    }

    /// Whether [`Self::move_tail`] needs nothing but space.
    pub(crate) fn has_movable_tail(&self, io: &Io) -> bool {
        tail::is_movable(self.core(), &io.storage)
    }

    /// Whether the log has space for the largest entry, so that this replica would accept the leadership.
    pub(crate) fn has_space_to_take_over(&self, io: &Io) -> bool {
        io.storage.wal.has_room(self.writes.entry_bytes_max)
    }
}

/// Changes of the leader. A leader that an operator has chosen is *pinned*: the cluster does not move its group to
/// balance the load.
impl Group {
    /// Starts a change of the leader, if it is possible.
    pub(crate) fn change_leader(&mut self, change: LeaderChange, io: &mut Io) {
        let has_started = self.leadership.start(change, &mut self.replication.core, &io.peers);
        if has_started {
            self.advance(Input::Nothing, io);
        }
    }

    /// Sets the nodes that campaign last if the leader is lost.
    pub(crate) fn set_reluctant(&mut self, reluctant: &[(NodeId, Reluctance)]) {
        self.replication.core.set_reluctant(reluctant);
    }

    /// Transfers leadership to the node `to` for an operator, or to the best voter if `to` is 0.
    pub(crate) fn transfer(&mut self, to: u64, requester: Requester, io: &mut Io) -> Handled {
        // The operator wants the group where it is, so only the pin is missing.
        if to == self.core().config().id.0 {
            return Handled::Now(self.leadership.set_pinned(true, &self.replication.core));
        }

        let successor = match self.leadership.start_transfer(to, requester, &mut self.replication.core, &io.peers) {
            Ok(successor) => successor,
            Err(refusal) => return Handled::Now(refusal),
        };

        // The pin arrives before the group does, so the cluster has no moment in which to undo the transfer.
        let pin = Pins { node: successor.0, groups: vec![self.id().0] };
        io.peers.send_frame(successor, |out| pin.append_frame(out));
        self.advance(Input::Nothing, io);
        Handled::Later
    }

    /// Notes that an operator has chosen this replica as the next leader, so that it is pinned if it wins the election.
    pub(crate) fn expect_pin(&mut self) {
        self.leadership.expect_pin(&self.replication.core);
    }

    /// Lets the cluster move this group's leadership again, and returns the reply for the operator.
    pub(crate) fn unpin(&mut self) -> AdminReply {
        self.leadership.set_pinned(false, &self.replication.core)
    }

    /// Notes that this replica has asked for the leadership on behalf of the replica on `node`. That one is *stranded*:
    /// it cannot reach the present leader, and its uncommitted entries keep its log from shrinking.
    pub(crate) fn expect_rescue(&mut self, node: NodeId) {
        self.leadership.expect_rescue(node, &self.replication.core);
    }
}
