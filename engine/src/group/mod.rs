//! One replica of one Raft group.
//!
//! Data path 4/9 to 9/9.
//! [`Group`] is made of parts. Each part owns its state, and gets only the ports that it needs (`ports/io.rs`). This file
//! routes each event to its part. `ordering.rs` decides in which order the parts run.
//!
//! The *core* is the Raft state machine, `RaftCore`. A *turn* is one pass of the shard's event loop, and a *tick* is
//! one step of Raft's timer. A write is *open* from its admission until its entry is applied.
//!
//! Invariants:
//! - `last_applied <= commit_index <= last index`.
//! - A request is answered at most once.
//! - A part never calls `Group`. It returns what has to happen next.
//! - The replica owns no socket and no file, and never reads a clock.

pub(crate) mod apply;
mod command_rules;
pub(crate) mod digests;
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

use ringraft_net::internal::{LogTimeReading, PINS_SINCE, Pins, STANDING_SINCE};
use ringraft_net::wire::{AdminReply, SnapshotAnswer, SnapshotPiece};
use ringraft_raft::{EntryId, GroupId, Index, Message, NodeId, Quiesced, RaftCore, ReadContext, Ready, Role};
use ringraft_wal::{Disk, Durable, ReadTicket, SnapshotDone};

use self::apply::AppliedState;
use self::leadership::{LeaderChange, Leadership};
use self::membership::driver::MembershipDriver;
use self::memory::{BeforeStart, Footprint};
use self::ordering::Input;
use self::reads::serve::ReadServer;
use self::reads::{CommitQuery, NoReadIndex, ReadIndexId, Reads};
use self::replication::Replication;
use self::snapshots::Snapshots;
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
use crate::ports::storage::{FileOwner, ReadOwner};
use crate::rounds::RoundEvent;
use crate::state_machine::StateMachine;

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
    pub(crate) before: BeforeStart,
    pub(crate) live: &'a LiveSettings,
}

/// One replica of one group. The shard may call a part directly for anything that needs no [`Group::advance`].
pub(crate) struct Group {
    pub(crate) replication: Replication,
    pub(crate) state: AppliedState,
    pub(crate) writes: Writes,
    reads: Reads,
    pub(crate) watches: Watches,
    pub(crate) snapshots: Snapshots,
    pub(crate) members: MembershipDriver,
    pub(crate) leadership: Leadership,
    pub(crate) stats: ReplicaStats,
    tail: TailMover,
    /// The output of the core. Its vectors are reused.
    ready: Ready,
    /// Nothing has happened since the last full tick, and only the core counts ticks.
    idle: bool,
    /// The applied index when this leader last asked for the removal of expired keys. Each tick resets it.
    expired_at: Option<Index>,
    /// When another member last sent a vote request, a pre-vote message, or entries for which the log had no space.
    asked_us: Option<u64>,
}

impl Group {
    /// Builds a replica from a core and a state machine that were loaded from the same log. `files` holds the indexes of
    /// its finished snapshot files.
    pub(crate) fn new(
        id: GroupId,
        mut core: RaftCore,
        machine: StateMachine,
        files: Vec<Index>,
        settings: &GroupSettings<'_>,
    ) -> Self {
        let mut snapshots = Snapshots::new(id, settings.live.snapshots, settings.limits, files);
        snapshots.load_later(&machine);
        core.set_read_timeout(reads::TIMEOUT_US);
        Self {
            replication: Replication::new(id, core),
            state: AppliedState::new(id, machine, settings.recent_bytes, settings.before),
            writes: Writes::new(settings.entry_bytes_max),
            reads: Reads::new(id, settings.incarnation),
            watches: Watches::new(id),
            snapshots,
            members: MembershipDriver::new(settings.live.catch_up_bytes),
            leadership: Leadership::new(id),
            stats: ReplicaStats::default(),
            ready: Ready::default(),
            idle: false,
            tail: TailMover::default(),
            expired_at: None,
            asked_us: None,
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

    /// Whether this replica has recovered from a loss of its log: it serves, and its disk again holds every entry that
    /// it may have acknowledged before the loss.
    pub(crate) fn is_whole(&self) -> bool {
        let (core, index) = (self.core(), self.replication.durable_index());
        self.state.is_serving()
            && core.term_at(index).is_some_and(|term| EntryId { term, index } >= core.votes_withheld_until())
    }

    /// The number of writes and reads that wait for a reply.
    pub(crate) fn waiting(&self) -> usize {
        self.writes.len() + self.reads.len()
    }

    /// The view from which status and metrics are built.
    pub(crate) fn inspect(&self) -> Inspector<'_> {
        Inspector {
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

    /// Borrows the waiting reads together with the parts that are needed to answer them.
    pub(crate) fn read_server<'a, D: Disk>(&'a mut self, io: &'a mut Io<D>) -> ReadServer<'a> {
        let (arrived_us, replies) = (io.now_us, io.replies(&mut self.stats.tally));
        ReadServer {
            reads: &mut self.reads,
            core: &mut self.replication.core,
            state: &mut self.state,
            replies,
            arrived_us,
        }
    }

    /// The stand-in that handles ticks and heartbeats, if this replica is idle.
    pub(crate) fn quiesce(&self) -> Option<Quiesced> {
        self.idle.then(|| self.core().quiesce()).flatten()
    }

    /// Notes that an event arrives, so that the next tick and the next turn visit all parts.
    pub(crate) fn mark_busy(&mut self) {
        self.idle = false;
    }

    /// Whether this replica has contact with a leader, and has the memory to apply committed entries.
    pub(crate) fn is_current(&self) -> bool {
        self.core().has_live_leader() && !self.is_starved()
    }

    /// The time at which the read round in flight becomes overdue, if a client or a follower waits for that round.
    pub(crate) fn read_deadline_us(&self) -> Option<u64> {
        self.reads.need_quorum().then(|| self.core().read_deadline_us())?
    }

    /// Sets a fence: every linearizable read that arrives from now on waits for the writes that are open now.
    pub(crate) fn fence(&mut self) {
        self.writes.fence(&mut self.replication.core);
    }

    /// Whether a fence would hold up reads for no more than the next commit round.
    pub(crate) fn may_fence(&self) -> bool {
        self.has_taken_over() && self.core().transfer_target().is_none() && !self.writes.are_held_up()
    }

    /// The most bytes that the open writes can add to a value.
    pub(crate) fn open_bytes(&self) -> u64 {
        self.core().bytes_after(self.state.last_applied()) + self.writes.queued_bytes() + self.writes.cost_bytes()
    }

    /// Whether the group might commit if this replica's log had space: the replica is the only voter, or another member
    /// has tried to hold an election or to send entries within the last election timeout.
    pub(crate) fn could_commit(&self, now_us: u64) -> bool {
        let config = self.core().config();
        let recent_us = u64::from(config.election_ticks_max) * config.tick_us;
        self.core().membership().voters() == [config.id]
            || self.asked_us.is_some_and(|at_us| now_us <= at_us + recent_us)
    }

    /// The size of its leader's latest entries if the log had no space for them, and otherwise 0.
    pub(crate) fn refused_bytes(&self) -> usize {
        self.replication.refused.map_or(0, |refused| refused.bytes)
    }

    /// Whether a turn has work to do here.
    pub(crate) fn wants_turn(&self) -> bool {
        !self.idle
            && (self.writes.has_queued()
                || self.reads.want_turn()
                || self.watches.want_turn(self.state.last_applied())
                || self.state.can_apply(self.core())
                || self.snapshots.want_turn()
                || self.core().leaves_out_any()
                || self.state.machine.has_leftovers()
                || self.state.machine.unsorted_spans() > 0
                || self.may_expire())
    }

    /// Whether this leader has expired keys to remove, and no entry that does so is on its way.
    fn may_expire(&self) -> bool {
        let applied = self.state.last_applied();
        self.state.machine.has_expired_keys()
            && self.state.log_time.is_counting(self.core())
            && self.writes.clock_index() <= applied
            && self.expired_at != Some(applied)
    }

    /// Takes a peer's message that carries no entries. A message that needs log space which is not there is dropped, as if
    /// the network had lost it.
    pub(crate) fn on_message<D: Disk>(&mut self, from: NodeId, message: Message, io: &mut Io<D>) {
        // A pre-vote without the vote would make the candidate fill its own log with new terms.
        let votes = matches!(message, Message::RequestVote { .. } | Message::PreVote { .. });
        if votes || matches!(message, Message::PreVoteResponse { .. }) {
            self.asked_us = Some(io.now_us);
        }
        let changes_term = message.term() > self.core().term();
        let is_of_leader = matches!(message, Message::Heartbeat { .. } | Message::AppendEntries { .. });
        if (votes || changes_term)
            && !io.storage.wal.has_room_for_hard_state()
            && !(is_of_leader && self.replication.make_space_for_term(&mut io.storage))
        {
            io.counters.messages_refused_full += 1;
            return;
        }
        if matches!(message, Message::TimeoutNow { .. }) && !self.has_space_to_take_over(io) {
            return; // this log is too full to lead, and the old leader can at least serve reads
        }
        let core = &self.replication.core;
        match message {
            Message::Heartbeat { term, leader_commit, .. } => self.state.note_leader_commit(term, leader_commit, core),
            Message::AppendEntries { term, leader_commit, .. } => {
                self.state.note_commit_index(term, leader_commit, core);
            }
            _ => {}
        }
        self.replication.withdraw_if_full(&io.storage);
        self.replication.core.step(from, message);
        self.advance(Input::Nothing, io);
    }

    /// Takes a leader's entries. `records` are WAL records, as they came off the wire.
    ///
    /// # Errors
    /// Says what is wrong with the records. Nothing was taken, and the link must be closed.
    pub(crate) fn on_append<D: Disk>(
        &mut self,
        from: NodeId,
        append: &Append,
        records: &[u8],
        io: &mut Io<D>,
    ) -> Result<(), PeerError> {
        let requests = self.replication.check_records(append, records)?;
        if !io.storage.has_space_to_follow(self.id(), records.len()) {
            io.counters.appends_refused_full += 1;
            self.asked_us = Some(io.now_us);
            self.replication.refused = Some(replication::RefusedAppend::new(from, append, records.len()));
            self.free_full_log(from, append, records, io);
            return Ok(()); // the leader sends them again
        }
        self.replication.refused = None;
        if self.stays_behind(append) {
            return Ok(());
        }
        self.state.note_commit_index(append.term, append.leader_commit, &self.replication.core);
        match self.replication.step_append(from, append) {
            Ok(Some(start)) => {
                io.rounds.note(RoundEvent::Received(records.len() - start), io.now_us);
                if requests > 0 {
                    io.background.followed_requests += requests as u64;
                    self.state.log_time.on_append(append.term, append.prev.index, io.now_us);
                }
                self.advance(Input::Records(&records[start..]), io);
            }
            Ok(None) => self.advance(Input::Nothing, io),
            Err(fatal) => io.storage.fail(fatal),
        }
        Ok(())
    }

    /// Takes the part of a refused append that lets the full log free its oldest segment, if there is such a part.
    fn free_full_log<D: Disk>(&mut self, from: NodeId, append: &Append, records: &[u8], io: &mut Io<D>) {
        let Some((relief, bytes)) = self.replication.shorten_for_full_log(append, &mut io.storage) else { return };

        self.state.note_commit_index(append.term, append.leader_commit, &self.replication.core);
        let new_records = match self.replication.step_append(from, append) {
            Ok(start) => start.map(|start| &records[start..bytes]),
            Err(fatal) => return io.storage.fail(fatal),
        };

        // The conflict proves something only if the core has accepted the sender as its leader. Only a faulty leader
        // commits the very entry that it contradicts.
        let follows = self.core().leader() == Some(from) && self.core().term() == append.term;
        if let Some(noop) = relief.cuts_after.filter(|noop| follows && noop.index > self.core().commit_index()) {
            self.replication.cut_after(noop, &mut io.storage);
        }
        self.advance(new_records.map_or(Input::Nothing, Input::Records), io);
    }

    /// Whether to ignore `append`, because this replica has lacked the memory to apply its log for more than an
    /// election timeout, and the group has committed the new entries without it. They would only fill a log that cannot
    /// be compacted. An append is still accepted if it tells the replica that earlier entries are committed.
    #[inline]
    fn stays_behind(&self, append: &Append) -> bool {
        refuses_entries(self.state.memory.starved_ticks(), self.core().config().election_ticks_max)
            && self.is_starved()
            && append.prev.index < append.leader_commit
            && append.prev.index <= self.core().commit_index()
    }

    /// Whether this replica is *starved*: it waits for memory to apply an entry or to load its snapshot.
    pub(crate) fn is_starved(&self) -> bool {
        self.state.memory.is_closed() || self.snapshots.are_starved()
    }

    /// The memory of this replica's state machine, and of any state that is being built from a snapshot.
    pub(crate) fn footprint(&self) -> Footprint {
        self.snapshots.footprint(self.state.machine())
    }

    /// Takes another replica's reading of the log time.
    pub(crate) fn on_log_time<D: Disk>(&mut self, from: NodeId, reading: &LogTimeReading, io: &mut Io<D>) {
        self.state.log_time.on_reading(from, reading, &self.replication.core, &io.peers, io.now_us);
        if reading.is_question {
            self.send_log_time(from, &mut io.peers, io.now_us);
        }
        self.advance(Input::Nothing, io);
    }

    /// Sends this replica's reading of the log time to `to`.
    pub(crate) fn send_log_time(&self, to: NodeId, peers: &mut Peers, now_us: u64) {
        let reading = self.state.log_time.reading(self.id(), self.core(), now_us);
        peers.send_since(STANDING_SINCE, to, |out| reading.append_frame(out));
    }

    /// Once a second: a leader whose keys expire sends the log time to all members.
    pub(crate) fn repeat_log_time(&self, peers: &mut Peers, now_us: u64) {
        if self.state.machine.next_due_ms().is_some() && self.state.log_time.is_counting(self.core()) {
            self.state.log_time.broadcast(self.id(), self.core(), peers, now_us);
        }
    }

    /// Takes a follower's ReadIndex request.
    pub(crate) fn on_read_index<D: Disk>(&mut self, from: NodeId, id: ReadIndexId, io: &mut Io<D>) {
        io.rounds.note(RoundEvent::ReadIndex, io.now_us);
        self.reads.on_request(from, id, &mut self.replication.core, &mut io.peers);
    }

    /// Takes the leader's response to a ReadIndex request. `index` is `None` for a refusal.
    pub(crate) fn on_read_index_response<D: Disk>(
        &mut self,
        from: NodeId,
        id: ReadIndexId,
        index: Option<Index>,
        io: &mut Io<D>,
    ) {
        match self.reads.on_response(from, id, index, self.state.last_applied()) {
            Ok(true) => {
                let core = &self.replication.core;
                index.into_iter().for_each(|index| self.state.note_commit_index(core.term(), index, core));
                self.advance(Input::Nothing, io);
            }
            Ok(false) => {}
            Err(NoReadIndex) => self.read_server(io).fail_unconfirmed_follower_reads(),
        }
    }

    /// Takes a chunk of a leader's snapshot.
    pub(crate) fn on_snapshot_piece<D: Disk>(
        &mut self,
        from: NodeId,
        piece: &SnapshotPiece,
        chunk: &[u8],
        io: &mut Io<D>,
    ) {
        let last = EntryId { term: piece.last_term, index: piece.last_index };
        if let Err(fatal) = self.replication.check_committed(from, piece.term, [last]) {
            return io.storage.fail(fatal);
        }
        let (core, received) = (&mut self.replication.core, snapshots::ReceivedChunk { from, piece, chunk });
        if let Some(installed) = self.snapshots.on_chunk(&received, core, &self.state, &mut io.snapshot_port()) {
            self.finish_install(installed, io);
        }
    }

    /// Takes a follower's answer to a chunk of a snapshot.
    pub(crate) fn on_snapshot_answer<D: Disk>(&mut self, from: NodeId, answer: &SnapshotAnswer, io: &mut Io<D>) {
        if self.snapshots.on_answer(from, answer, &mut self.replication.core, &mut io.snapshot_port()) {
            self.advance(Input::Nothing, io);
        }
    }

    /// Handles a link to `peer` that broke or lost messages.
    pub(crate) fn on_unreachable<D: Disk>(&mut self, peer: NodeId, io: &mut Io<D>) {
        self.replication.on_unreachable(peer);
        self.snapshots.stop_sending(|node| node == peer, &mut io.snapshots);
        if self.reads.wait_for(peer) {
            self.read_server(io).fail_unconfirmed_follower_reads();
        }
        self.advance(Input::Nothing, io);
    }

    /// Handles a heartbeat interval in which the messages of `peer` have waited behind a long frame.
    pub(crate) fn excuse_silence<D: Disk>(&mut self, peer: NodeId, io: &mut Io<D>) {
        self.replication.core.excuse_silence(peer);
        self.advance(Input::Nothing, io);
    }

    /// Delays the next resend of entries to `peer` by one tick, because the link is full and they may not have left
    /// yet.
    pub(crate) fn put_off_resend(&mut self, peer: NodeId) {
        self.replication.core.put_off_resend(peer);
    }

    /// Handles a peer that has discarded its log.
    pub(crate) fn on_log_discarded<D: Disk>(&mut self, peer: NodeId, io: &mut Io<D>) {
        self.on_unreachable(peer, io);
        self.replication.core.forget_log_of(peer);
    }

    /// Handles the flush of a WAL batch that holds records of this group.
    pub(crate) fn on_durable<D: Disk>(&mut self, durable: &Durable, io: &mut Io<D>) {
        if !self.replication.on_durable(durable, &io.storage) {
            return;
        }
        if let Some(index) = durable.snapshot {
            self.state.memory.on_snapshot_durable(index);
            let applied = self.state.last_applied();
            self.snapshots.on_mark_durable(index, &mut self.replication, applied, &mut io.snapshot_port());
        }
        self.replication.send_flushed(&mut io.storage, &mut io.peers);
        self.advance(Input::Nothing, io);
    }

    /// Gives verified records from the disk to the part that has asked for them.
    pub(crate) fn on_log_read<D: Disk>(
        &mut self,
        owner: ReadOwner,
        ticket: ReadTicket,
        records: &[u8],
        io: &mut Io<D>,
    ) {
        match owner {
            ReadOwner::Follower(node) => {
                self.replication.on_read(node, ticket, records, &mut io.storage, &mut io.peers);
            }
            ReadOwner::Apply if self.state.end_fetch(ticket) => {
                let (core, port) = (&self.replication.core, &mut io.apply_port(&mut self.stats.tally));
                if let Err(fatal) = self.state.apply_fetched(records, core, &mut self.writes.waiters, port) {
                    io.storage.fail(fatal);
                }
                self.advance(Input::Nothing, io);
            }
            ReadOwner::Apply => {}
            ReadOwner::Tail => self.tail.on_read(ticket, records, &self.replication.core, &mut io.storage),
        }
    }

    /// Frees the WAL segment that this replica's entries before `end` keep in use. Entries that were committed before
    /// this process started are applied without waiting for a leader, so that a snapshot can free them. The uncommitted
    /// entries are rewritten at the end of the WAL.
    pub(crate) fn move_tail<D: Disk>(&mut self, end: Index, io: &mut Io<D>) {
        self.replication.core.recall_commit(self.replication.committed_before);
        self.tail.begin(self.id(), end, &self.replication.core, &mut io.storage);
    }

    /// Whether [`Self::move_tail`] needs nothing but space.
    pub(crate) fn has_movable_tail<D: Disk>(&self, io: &Io<D>) -> bool {
        tail::is_movable(self.core(), &io.storage)
    }

    /// Gives a completed operation on a snapshot file to the part that has started it.
    pub(crate) fn on_file_done<D: Disk>(&mut self, owner: FileOwner, done: &SnapshotDone<D::Buffer>, io: &mut Io<D>) {
        let Self { snapshots, replication, state, stats, .. } = self;
        match owner {
            FileOwner::Taker => snapshots.on_taker_done(done, replication, state, &mut io.snapshot_port()),
            FileOwner::Loader => {
                if snapshots.on_loader_done(done, state, &mut io.snapshot_port()) {
                    self.advance(Input::Nothing, io);
                }
            }
            FileOwner::Scrub => {}
            FileOwner::Backup => snapshots.on_backup_done(done, &mut io.replies(&mut stats.tally)),
            FileOwner::Sender => {
                if snapshots.on_sender_done(done, &mut replication.core, &mut io.snapshot_port()) {
                    self.advance(Input::Nothing, io);
                }
            }
            FileOwner::Receiver => {
                if snapshots.on_receiver_done(done, &replication.core, &mut io.snapshot_port())
                    && let Some(installed) = snapshots.install(replication, state, &mut io.snapshot_port())
                {
                    self.finish_install(installed, io);
                }
            }
        }
    }

    /// Starts a change of the leader, if it is possible.
    pub(crate) fn change_leader<D: Disk>(&mut self, change: LeaderChange, io: &mut Io<D>) {
        if self.leadership.start(change, &mut self.replication.core, &io.peers) {
            self.advance(Input::Nothing, io);
        }
    }

    /// Transfers leadership to the node `to` for an operator, or to the best voter if `to` is 0.
    pub(crate) fn transfer<D: Disk>(&mut self, to: u64, requester: Requester, io: &mut Io<D>) -> Handled {
        if to == self.core().config().id.0 {
            return Handled::Now(self.leadership.set_pinned(true, &self.replication.core));
        }
        let successor = match self.leadership.start_transfer(to, requester, &mut self.replication.core, &io.peers) {
            Ok(successor) => successor,
            Err(refusal) => return Handled::Now(refusal),
        };
        // The pin arrives before the group does, so the cluster has no moment in which to undo the transfer.
        let pin = Pins { node: successor.0, groups: vec![self.id().0] };
        io.peers.send_since(PINS_SINCE, successor, |out| pin.append_frame(out));
        self.advance(Input::Nothing, io);
        Handled::Later
    }

    /// Takes an operator's request for a snapshot that covers everything which the group has committed by now.
    pub(crate) fn request_snapshot<D: Disk>(
        &mut self,
        requester: Requester,
        timeout_ms: u64,
        io: &mut Io<D>,
    ) -> Handled {
        let query = self.reads.pursue(CommitQuery::Unasked, &mut self.replication.core, &mut io.peers, io.now_us);
        self.advance(Input::Nothing, io); // sends the heartbeats of a leader's round
        self.snapshots.request_current(requester, query, timeout_ms)
    }

    /// Notes that an operator has chosen this replica as the next leader, so that it is pinned if it wins the election.
    pub(crate) fn expect_pin(&mut self) {
        self.leadership.expect_pin(&self.replication.core);
    }

    /// Whether the log has space for the largest entry, so that this replica would accept the leadership.
    pub(crate) fn has_space_to_take_over<D: Disk>(&self, io: &Io<D>) -> bool {
        io.storage.wal.has_room(self.writes.entry_bytes_max)
    }

    /// Notes that this replica has asked for the leadership on behalf of the stranded replica on `node`.
    pub(crate) fn expect_rescue(&mut self, node: NodeId) {
        self.leadership.expect_rescue(node, &self.replication.core);
    }

    /// Lets the cluster move this group's leadership again, and returns the reply for the operator.
    pub(crate) fn unpin(&mut self) -> AdminReply {
        self.leadership.set_pinned(false, &self.replication.core)
    }

    /// A linearizable read for the shard itself. Returns whether a quorum has confirmed `round`, and the state at the index
    /// `seen` is current as of that round. Starts a new round if `round` is `None` or belongs to another term.
    pub(crate) fn confirm_state<D: Disk>(
        &mut self,
        round: &mut Option<ReadContext>,
        seen: Index,
        io: &mut Io<D>,
    ) -> bool {
        if round.is_none_or(|round| round.term != self.core().term()) {
            *round = self.replication.core.read_index().ok();
            self.advance(Input::Nothing, io);
        }
        round.is_some_and(|round| self.reads.is_confirmed(round, seen))
    }
}
