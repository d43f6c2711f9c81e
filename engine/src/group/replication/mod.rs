//! Replication: the Raft core of a replica, its records in the WAL, and its messages to the other replicas.
//!
//! Steps 5 to 7 of a write: it drives the Raft core, and replicates up to the commit.
//! This part may touch the storage and the peers. It never sees a client or the state machine. A snapshot's *mark* is
//! the WAL record that names its file. A follower's *backlog* holds the appends that could not be sent to it at once.
//!
//! Invariants:
//! - Every record of the replica is appended here, so `flush_mark` is the WAL batch of its newest record.
//! - A message in `after_flush` leaves only when the batch that it was queued with is durable.
//! - The entries of an AppendEntries are sent as the exact bytes of their WAL records.
//! - When the core finds that this node's disk lost entries (`raft/src/loss.rs`), no message leaves until a note of the
//!   loss is durable. Otherwise the leader could forget what this node had acknowledged.

mod backlog;
mod full_log;

use std::collections::VecDeque;

use ringraft_net::status_report::{Counters, LossReport};
use ringraft_net::wire::{Conflict, ConflictCause};
use ringraft_raft::{
    AppendOutcome, EntryId, EntryMeta, GroupId, HardState, IncomingEntries, Index, InstallOutcome, Loss, Membership,
    Message, NodeId, ProgressState, Quiesced, RaftCore, Ready, Role, Term,
};
use ringraft_wal::{Durable, EntryBytes, ReadTicket, SnapshotMark, Wal, WalError, record};

use self::backlog::Backlog;
use self::full_log::Relief;
use super::membership::encode;
use crate::ports::convert::Append;
use crate::ports::fatal::Fatal;
use crate::ports::io::{AppendPort, Proposed};
use crate::ports::losses::Losses;
use crate::ports::peers::Peers;
use crate::ports::protocol_error::PeerError;
use crate::ports::storage::{Offered, Storage};
use crate::ports::tails::{Claim, Tails};

/// A message that waits for a flush of its sender.
#[derive(Debug)]
struct AfterFlush {
    /// The WAL batch that must be durable first.
    sequence: u64,
    to: NodeId,
    message: Message,
}

/// The progress of the note that records this node's latest loss of entries.
#[derive(Clone, Copy, Debug, Default)]
struct LossNote {
    /// The note's content, while the disk has no space for it: the entry that a log must reach to get this node's vote.
    unwritten: Option<EntryId>,
    /// The WAL batch that holds the note.
    sequence: u64,
}

/// A snapshot has replaced the log, and the mark that says so is not durable yet.
#[derive(Clone, Copy, Debug)]
struct Installing {
    /// The last entry of the snapshot.
    index: Index,
    /// The last durable entry of the old log.
    durable_index: Index,
}

/// The checked records of the latest AppendEntries. The vectors are reused.
#[derive(Debug, Default)]
struct CheckedRecords {
    metas: Vec<EntryMeta>,
    /// The configurations that the entries carry.
    changes: Vec<(Index, Membership)>,
    /// Where each record starts.
    offsets: Vec<usize>,
}

/// The latest AppendEntries, if the log had no space for it.
#[derive(Clone, Copy, Debug)]
pub(super) struct RefusedAppend {
    pub(super) from: NodeId,
    /// The refused append without its entries. Its rejection makes the leader go back to the first entry that is
    /// missing.
    pub(super) probe: Message,
    pub(super) offered: Offered,
}

impl RefusedAppend {
    pub(super) fn new(from: NodeId, append: &Append, offered: Offered) -> Self {
        let &Append { term, prev, leader_commit, .. } = append;
        Self { from, probe: Message::AppendEntries { term, prev, leader_commit, count: 0 }, offered }
    }
}

/// The size of an entry that a leader is about to append.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct EntrySize {
    pub(super) requests: usize,
    pub(super) payload_bytes: usize,
}

/// The replicated log of one replica.
pub(crate) struct Replication {
    pub(super) group: GroupId,
    pub(super) core: RaftCore,
    /// The WAL batch of this replica's newest record.
    flush_mark: u64,
    /// Ignore WAL completions below this sequence: they belong to a replica that was dropped.
    first_sequence: u64,
    after_flush: VecDeque<AfterFlush>,
    loss_note: LossNote,
    installing: Option<Installing>,
    /// One backlog for each follower that this replica has sent entries to.
    backlogs: Vec<Backlog>,
    /// The room that this leader's uncommitted entries need at its followers.
    pub(super) claim: Claim,
    checked: CheckedRecords,
    pub(super) refused: Option<RefusedAppend>,
    /// The entries up to this one were known to be committed before this process started.
    pub(crate) committed_before: Index,
}

impl Replication {
    pub(super) fn new(group: GroupId, core: RaftCore) -> Self {
        Self {
            group,
            core,
            flush_mark: 0,
            first_sequence: 0,
            after_flush: VecDeque::new(),
            loss_note: LossNote::default(),
            installing: None,
            backlogs: Vec::new(),
            claim: Claim::default(),
            checked: CheckedRecords::default(),
            refused: None,
            committed_before: 0,
        }
    }

    /// Starts a replica that a running shard has just created in the WAL batch `sequence`. The core is ticked `ticks`
    /// times, so that its heartbeats coincide with those of the other groups.
    pub(crate) fn start(&mut self, sequence: u64, ticks: u32) {
        (self.flush_mark, self.first_sequence) = (sequence, sequence);
        (0..ticks).for_each(|_| self.core.tick());
    }

    /// Wakes a core that was quiesced for `ticks` ticks.
    pub(crate) fn wake(&mut self, quiesced: &Quiesced, ticks: u64) {
        self.core.wake(quiesced, ticks);
    }

    /// The highest entry that is known to be on this disk. While a snapshot is being installed, that is an entry of the
    /// log that the snapshot replaces.
    pub(super) fn durable_index(&self) -> Index {
        self.installing.map_or_else(|| self.core.durable_index(), |installing| installing.durable_index)
    }

    /// Whether a snapshot has replaced the log, and its mark is not durable yet.
    pub(super) fn is_installing(&self) -> bool {
        self.installing.is_some()
    }

    /// This node's latest loss of entries since it started, once the note of it is durable.
    pub(crate) fn lost(&self, storage: &Storage) -> Option<Loss> {
        self.core.lost().filter(|_| self.is_loss_noted(storage))
    }

    /// Whether the note of a loss still waits for space in the log.
    pub(super) fn has_unwritten_loss_note(&self) -> bool {
        self.loss_note.unwritten.is_some()
    }

    fn is_loss_noted(&self, storage: &Storage) -> bool {
        self.loss_note.unwritten.is_none() && self.loss_note.sequence <= storage.wal.durable_sequence()
    }

    /// Whether the role is stable and nothing waits for the disk or for a link.
    pub(super) fn is_idle(&self, storage: &Storage) -> bool {
        matches!(self.core.role(), Role::Leader | Role::Follower)
            && !self.core.membership().is_joint()
            && !self.would_elect_itself()
            && self.after_flush.is_empty()
            && self.installing.is_none()
            && self.refused.is_none()
            && !self.backlogs.iter().any(Backlog::is_paused)
            && self.is_loss_noted(storage)
    }

    /// Whether this replica is the only voter and does not lead yet.
    fn would_elect_itself(&self) -> bool {
        let membership = self.core.membership();
        self.core.role() != Role::Leader && membership.voters() == [self.core.config().id] && !membership.is_joint()
    }

    /// Ticks the core. The only voter of a group is not ticked while its log has no space or is set aside, because it
    /// would win at once.
    pub(super) fn tick(&mut self, storage: &Storage, is_log_set_aside: bool) {
        if !self.would_elect_itself() || storage.has_space_to_lead() && !is_log_set_aside {
            self.core.tick();
        }
    }

    /// Ends a candidacy if the first entry of the term would not fit in the log. A full disk must not stop the node.
    pub(super) fn withdraw_if_full(&mut self, storage: &Storage) {
        if matches!(self.core.role(), Role::PreCandidate | Role::Candidate) && !storage.has_space_to_lead() {
            self.core.step_down();
        }
    }

    /// Lets a candidate commit what was committed before this process started. As a leader it could do so only with its
    /// own first entry, and a follower that lags would need room for all entries up to that one at once.
    pub(super) fn recall_commit_if_candidate(&mut self) {
        if self.core.role() != Role::Candidate {
            return;
        }

        // A former voter may campaign only while the entry that has removed it is not known to be committed.
        if self.core.membership().is_voter(self.core.config().id) {
            self.core.recall_commit(self.committed_before);
        }
    }

    /// Tells the shard what the followers lack of the uncommitted entries now.
    #[inline]
    pub(super) fn update_claim(&mut self, tails: &mut Tails, now_us: u64) {
        tails.update(&mut self.claim, &self.core, now_us);
    }

    /// Checks the checksum, the group and the index of each record of a leader. It prepares [`Self::step_append`].
    /// Returns the number of requests in the records.
    ///
    /// # Errors
    /// Says what is wrong with the records.
    pub(super) fn check_records(&mut self, append: &Append, records: &[u8]) -> Result<usize, PeerError> {
        let (CheckedRecords { metas, changes, offsets }, group) = (&mut self.checked, self.group);
        metas.clear();
        changes.clear();
        offsets.clear();
        let (mut offset, mut requests) = (0, 0);
        while offset < records.len() {
            let (view, consumed) = record::parse(&records[offset..])?.ok_or(PeerError::CutShort)?;
            let index = append.prev.index + 1 + metas.len() as u64;
            if view.kind != record::RecordKind::Entry || view.group != group.0 || view.index != index {
                return Err(PeerError::Misplaced { group, index, found: (view.group, view.index) });
            }
            if view.flags & record::FLAG_MEMBERSHIP != 0 {
                let failed = |error| PeerError::Configuration { group, index, error: Box::new(error) };
                changes.push((index, encode::decode(view.payload).map_err(failed)?));
            }
            metas.push(EntryMeta { term: view.term, length: consumed as u32 });
            offsets.push(offset);
            offset += consumed;
            requests += usize::from(view.count);
        }
        if metas.len() != append.count as usize {
            return Err(PeerError::EntryCount { announced: append.count, sent: metas.len() });
        }
        Ok(requests)
    }

    /// Checks that the entries from the leader of `term` agree with the entries that this replica knows to be
    /// committed, including those committed before a restart.
    ///
    /// # Errors
    /// An entry conflicts with a committed one. The shard then stops taking part, so that its log stays as it is.
    pub(super) fn check_committed(
        &self,
        term: Term,
        entries: impl IntoIterator<Item = EntryId>,
    ) -> Result<(), Conflict> {
        let committed = self.known_commit();
        let differs = |entry: &EntryId| {
            // Terms never decrease along a log, so no compacted entry has a higher term than the last compacted entry.
            let is_too_new = entry.index < self.core.base().index && entry.term > self.core.base().term;
            entry.index <= committed && self.core.term_at(entry.index).map_or(is_too_new, |own| own != entry.term)
        };
        match entries.into_iter().filter(|_| term >= self.core.term()).find(differs) {
            Some(entry) => Err(self.conflict_at(entry.index)),
            None => Ok(()),
        }
    }

    /// The last entry that is known to be committed, also from before this process started.
    pub(crate) fn known_commit(&self) -> Index {
        self.committed_before.max(self.core.commit_index())
    }

    fn conflict_at(&self, index: Index) -> Conflict {
        Conflict { group: self.group.0, index, cause: ConflictCause::OtherEntries }
    }

    /// Gives the checked records to the core. Returns the offset of the first record that is new to the log, if any.
    ///
    /// # Errors
    /// The entries contradict committed ones.
    pub(super) fn step_append(&mut self, from: NodeId, append: &Append) -> Result<Option<usize>, Conflict> {
        let (&Append { term, prev, leader_commit, .. }, checked) = (append, &self.checked);
        if prev.index <= self.committed_before.max(self.core.base().index) {
            let entries =
                (prev.index + 1..).zip(&checked.metas).map(|(index, meta)| EntryId { term: meta.term, index });
            self.check_committed(term, entries.chain([prev]))?;
        }
        let incoming =
            IncomingEntries { term, prev, leader_commit, entries: &checked.metas, changes: &checked.changes };
        let outcome = self.core.step_append(from, &incoming);
        if self.core.refused_conflicts() > 0 {
            return Err(self.conflict_at(prev.index + 1));
        }
        Ok(match outcome {
            AppendOutcome::Accepted { skip, .. } => checked.offsets.get(skip).copied(),
            AppendOutcome::Ignored => None,
        })
    }

    /// The index after this replica's last entry in the oldest segment, if uncommitted entries keep that segment in use.
    fn pinning_end(&self, storage: &Storage) -> Option<Index> {
        let commit_index = self.core.commit_index();
        (commit_index < self.core.last().index).then(|| storage.pinning_end(self.group, commit_index))?
    }

    /// Takes the last reserve of a full log for a leader's new term, if that leader can free the oldest segment.
    /// Returns whether the term can be stored.
    pub(super) fn make_space_for_term(&self, storage: &mut Storage) -> bool {
        self.pinning_end(storage).is_some() && storage.wal.make_space_to_shrink(true, &mut *storage.disk)
    }

    /// Whether the log has space for the mark of a leader's snapshot. The last reserve is kept for a snapshot that
    /// replaces the entries which keep the log full.
    pub(super) fn has_room_to_install(&self, storage: &Storage) -> bool {
        storage.wal.has_room_for_hard_state()
            || (self.pinning_end(storage).is_some() && storage.wal.has_room_for_snapshot_mark())
    }

    /// Shortens the checked records to the part that a full log takes (`full_log.rs`), and makes space for that part.
    /// Returns it with the bytes of its records, or `None` if the log takes nothing.
    pub(super) fn shorten_for_full_log(&mut self, append: &Append, storage: &mut Storage) -> Option<(Relief, usize)> {
        let end = self.pinning_end(storage)?;
        let relief = Relief::of(&self.core, append, &self.checked.metas, self.known_commit(), end)?;

        let changes_term = append.term > self.core.term();
        let needs_space = changes_term || relief.writes();
        if needs_space && !storage.wal.make_space_to_shrink(changes_term, &mut *storage.disk) {
            return None;
        }

        let CheckedRecords { metas, changes, offsets } = &mut self.checked;
        metas.truncate(relief.count);
        offsets.truncate(relief.count);
        changes.retain(|(index, _)| *index <= append.prev.index + relief.count as Index);
        Some((relief, metas.iter().map(|meta| meta.length as usize).sum()))
    }

    /// Drops the entries after this replica's own `noop` from the WAL. It has no record for that, but an entry replaces
    /// all entries from its index on, so the no-op is written again.
    pub(super) fn cut_after(&mut self, noop: EntryId, storage: &mut Storage) {
        match storage.wal.begin_entry(self.group.0, noop.term, noop.index, 0, &mut *storage.disk) {
            Ok(()) => self.flush_mark = storage.wal.finish_entry(0).sequence,
            Err(error) => storage.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Offers the core a leader's snapshot that ends at `last`. Returns whether the snapshot replaces the log.
    pub(super) fn install(&mut self, from: NodeId, term: Term, last: EntryId, members: Membership) -> bool {
        let durable_index = self.durable_index().min(last.index - 1);
        let replaces = matches!(self.core.install_snapshot(from, term, last, members), InstallOutcome::Replaced);
        if replaces {
            self.installing = Some(Installing { index: last.index, durable_index });
        }
        replaces
    }

    /// Appends the term and the vote.
    pub(super) fn append_hard_state(&mut self, hard_state: HardState, storage: &mut Storage) {
        let voted_for = hard_state.voted_for.map(|node| node.0);
        match storage.wal.append_hard_state(self.group.0, hard_state.current_term, voted_for, &mut *storage.disk) {
            Ok(accepted) => self.flush_mark = accepted.sequence,
            Err(error) => storage.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Appends the mark that names a finished snapshot file.
    pub(super) fn append_mark(&mut self, mark: SnapshotMark, storage: &mut Storage) -> Result<(), WalError> {
        self.flush_mark = storage.wal.append_snapshot_mark(self.group.0, mark, &mut *storage.disk)?.sequence;
        Ok(())
    }

    /// Appends a leader's records unchanged.
    pub(super) fn append_records(&mut self, mut records: &[u8], port: &mut AppendPort<'_>) {
        while !records.is_empty() {
            let (bytes, rest) = records.split_at(record::padded_record_length(records));
            port.entry_begun(self.group, record::header(bytes).index);
            match port.storage.wal.append_verified(bytes, &mut *port.storage.disk) {
                Ok(accepted) => self.flush_mark = accepted.sequence,
                Err(error) => return port.storage.fail(Fatal::Wal(error.to_string())),
            }
            port.entry_appended(self.flush_mark);
            records = rest;
        }
    }

    /// Appends an entry of this leader. `fill` puts exactly `size.payload_bytes` bytes into the WAL.
    pub(super) fn append_entry(
        &mut self,
        id: EntryId,
        size: EntrySize,
        port: &mut AppendPort<'_>,
        fill: impl FnOnce(&mut Wal, Proposed),
    ) {
        let Storage { wal, disk, .. } = port.storage;
        if let Err(error) = wal.begin_entry(self.group.0, id.term, id.index, size.payload_bytes, disk.as_mut()) {
            return port.storage.fail(Fatal::Wal(error.to_string()));
        }
        let proposed = port.entry_begun(self.group, id.index);
        fill(&mut port.storage.wal, proposed);
        self.flush_mark = port.storage.wal.finish_entry(size.requests as u16).sequence;
        port.entry_appended(self.flush_mark);
        port.counters.entries_proposed += 1;
        port.counters.requests_proposed += size.requests as u64;
    }

    /// Proposes a configuration and appends its entry. Returns `None` if the core refuses it or the log has no space; a
    /// later tick then tries again.
    pub(super) fn append_membership(
        &mut self,
        membership: &Membership,
        port: &mut AppendPort<'_>,
    ) -> Option<(EntryId, Proposed)> {
        let payload = encode::encode(membership).ok()?;
        let length = record::padded_length(payload.len());
        if !port.storage.wal.has_room(length) {
            return None;
        }
        let id = self.core.propose_membership(length as u32, membership.clone()).ok()?;
        let proposed = port.entry_begun(self.group, id.index);
        match port.storage.wal.append_membership(self.group.0, id.term, id.index, &payload, &mut *port.storage.disk) {
            Ok(accepted) => self.flush_mark = accepted.sequence,
            Err(error) => port.storage.fail(Fatal::Wal(error.to_string())),
        }
        port.entry_appended(self.flush_mark);
        port.counters.memberships_proposed += 1;
        Some((id, proposed))
    }

    /// Appends the note of this node's own loss, if `ready` has one, and reports all losses to the operator.
    pub(super) fn note_losses(
        &mut self,
        ready: &mut Ready,
        storage: &mut Storage,
        losses: &mut Losses,
        counters: &mut Counters,
    ) {
        if ready.votes_from.is_some() {
            self.loss_note.unwritten = ready.votes_from;
            self.append_loss_note(storage);
        }
        for Loss { node, first, last } in ready.losses.drain(..) {
            counters.losses_of_followers += u64::from(node != self.core.config().id);
            losses.push(LossReport {
                group: self.group.0,
                node: node.0,
                first_index: first.min(last),
                last_index: last,
            });
        }
    }

    /// Appends the note of a loss if one is unwritten. If the disk is full, the next tick tries again.
    pub(super) fn append_loss_note(&mut self, storage: &mut Storage) {
        let Some(EntryId { term, index }) = self.loss_note.unwritten else { return };
        match storage.wal.note_loss(self.group.0, term, index, &mut *storage.disk) {
            Ok(accepted) => {
                self.flush_mark = accepted.sequence;
                self.loss_note = LossNote { unwritten: None, sequence: accepted.sequence };
            }
            Err(error) if error.is_retryable() => {}
            Err(error) => storage.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Reports to the core which records are durable now. Returns `false` if they belong to a replica that was dropped.
    pub(super) fn on_durable(&mut self, durable: &Durable, storage: &Storage) -> bool {
        if durable.sequence < self.first_sequence {
            return false;
        }
        if let Some((current_term, voted_for)) = durable.hard_state {
            self.withdraw_if_full(storage);
            self.core.hard_state_durable(HardState { current_term, voted_for: voted_for.map(NodeId) });
        }
        if let Some((term, index)) = durable.entry {
            self.note_old_log_durable(index);
            self.core.durable(EntryId { term, index });
        }
        if let Some(index) = durable.snapshot {
            self.installing.take_if(|installing| installing.index <= index);
            self.note_old_log_durable(index); // a newer snapshot may be installing already
        }
        true
    }

    /// Tracks how much of a replaced log is durable. The core does not know that log any more.
    fn note_old_log_durable(&mut self, index: Index) {
        if let Some(installing) = &mut self.installing {
            installing.durable_index = installing.durable_index.max(index.min(installing.index - 1));
        }
    }

    /// Sends the messages of `ready`. Those that promise durability wait until the replica's newest record is flushed.
    pub(super) fn send_ready(&mut self, ready: &mut Ready, storage: &mut Storage, peers: &mut Peers) {
        for (to, message) in ready.messages.drain(..) {
            if self.is_loss_noted(storage) {
                self.send(to, message, storage, peers);
            } else if self.loss_note.unwritten.is_none() {
                self.queue_after_flush(to, message);
            } // Otherwise the message is dropped, as if the network had lost it.
        }
        for (to, message) in ready.after_flush.drain(..) {
            self.queue_after_flush(to, message);
        }
        self.send_flushed(storage, peers);
    }

    /// Queues a message until the replica's newest record is durable. A later acknowledgement replaces an earlier one of
    /// the same batch, so the leader gets one response per group and flush.
    fn queue_after_flush(&mut self, to: NodeId, message: Message) {
        let sequence = self.flush_mark;
        match self.after_flush.back_mut() {
            Some(last) if last.to == to && last.sequence == sequence && supersedes(&message, &last.message) => {
                last.message = message;
            }
            _ => self.after_flush.push_back(AfterFlush { sequence, to, message }),
        }
    }

    /// Sends the messages whose flush has completed.
    pub(super) fn send_flushed(&mut self, storage: &mut Storage, peers: &mut Peers) {
        let durable = storage.wal.durable_sequence();
        while let Some(flushed) = self.after_flush.pop_front_if(|first| first.sequence <= durable) {
            self.send(flushed.to, flushed.message, storage, peers);
        }
    }

    /// Puts one message on the link to `to`. Entries that have left the WAL's cache go through the follower's backlog.
    fn send(&mut self, to: NodeId, message: Message, storage: &mut Storage, peers: &mut Peers) {
        let Message::AppendEntries { count: 1.., .. } = message else {
            return peers.send(to, self.group, &message);
        };
        let at = self.backlogs.iter().position(|backlog| backlog.node == to).unwrap_or_else(|| {
            self.backlogs.push(Backlog::new(to));
            self.backlogs.len() - 1
        });
        let (backlog, leader) = (&mut self.backlogs[at], EntrySender { group: self.group, core: &self.core });
        if !backlog.is_empty() {
            backlog.push(message);
        } else if !leader.send_cached(to, message, &storage.wal, peers) {
            backlog.push(message);
            backlog.start_read(leader, storage, peers);
        }
    }

    /// Sends the entries that were read from the disk for `follower`.
    pub(super) fn on_read(
        &mut self,
        follower: NodeId,
        ticket: ReadTicket,
        records: &[u8],
        storage: &mut Storage,
        peers: &mut Peers,
    ) {
        if let Some(backlog) = self.backlogs.iter_mut().find(|backlog| backlog.node == follower) {
            backlog.on_read(ticket, records, EntrySender { group: self.group, core: &self.core }, storage, peers);
        }
    }

    /// Continues the backlogs that paused because their link was congested.
    pub(super) fn resume_backlogs(&mut self, storage: &mut Storage, peers: &mut Peers) {
        for backlog in self.backlogs.iter_mut().filter(|backlog| backlog.is_paused()) {
            backlog.resume(EntrySender { group: self.group, core: &self.core }, storage, peers);
        }
    }

    /// Handles a link to `peer` that broke or lost messages.
    pub(super) fn on_unreachable(&mut self, peer: NodeId) {
        self.backlogs.retain(|backlog| backlog.node != peer);
        self.core.unreachable(peer);
    }

    /// Drops all unsent entries, because this replica no longer leads.
    pub(super) fn drop_backlogs(&mut self) {
        self.backlogs.clear();
    }

    /// Drops the unsent entries for nodes that are no longer members.
    pub(super) fn forget_former_members(&mut self) {
        self.backlogs.retain(|backlog| self.core.membership().contains(backlog.node));
    }

    /// Removes the entries up to `index` from the core and the WAL. A follower that still waits for some of them will get
    /// a snapshot.
    pub(super) fn compact(&mut self, index: Index, storage: &mut Storage) {
        if index >= self.core.first_index() {
            self.core.compact(index);
            for backlog in self.backlogs.extract_if(.., |backlog| backlog.starts_before(index)) {
                self.core.unreachable(backlog.node);
            }
        }
        let first = storage.wal.entry_range(self.group.0).map_or(0, |(first, _)| first);
        if index >= first
            && let Err(error) = storage.wal.reclaim(self.group.0, index + 1)
        {
            storage.fail(Fatal::Wal(error.to_string()));
        }
    }
}

/// A replica that sends entries, as a backlog sees it.
#[derive(Clone, Copy)]
struct EntrySender<'a> {
    group: GroupId,
    core: &'a RaftCore,
}

impl EntrySender<'_> {
    /// Whether the replica still leads in `term`. A message of an earlier term must not be sent, because its indexes
    /// may refer to other entries by now.
    fn leads_in(self, term: Term) -> bool {
        term == self.core.term() && self.core.role() == Role::Leader
    }

    /// Rebuilds an AppendEntries that may have waited in a backlog, with the current commit index. A restarted follower
    /// learns from that index when it has caught up.
    fn message(self, term: Term, prev: EntryId, count: u32) -> Message {
        Message::AppendEntries { term, prev, leader_commit: self.core.commit_index(), count }
    }

    /// Sends the entries of `message` straight from the WAL's cache. Returns `false`, and sends nothing, if some of them are
    /// only on the disk, or if they would crowd out the entries of other groups on a congested link.
    fn send_cached(self, to: NodeId, message: Message, wal: &Wal, peers: &mut Peers) -> bool {
        let Message::AppendEntries { term, prev, count, .. } = message else { return true };
        if !self.leads_in(term) {
            return true;
        }
        let is_behind_others =
            |(node, match_index, _, state)| node == to && state == ProgressState::Replicate && match_index < prev.index;
        if peers.is_congested(to) && self.core.progress().any(is_behind_others) {
            return false;
        }
        peers.send_append(to, self.group, &self.message(term, prev, count), |tail| {
            for index in prev.index + 1..=prev.index + u64::from(count) {
                let EntryBytes::Cached(record) = wal.entry_bytes(self.group.0, index) else { return false };
                tail.extend_from_slice(record);
            }
            true
        })
    }
}

/// Whether both messages accept entries of the same term, and the later one accepts at least as many.
fn supersedes(later: &Message, earlier: &Message) -> bool {
    use ringraft_raft::AppendResult::Accepted;
    match (later, earlier) {
        (
            Message::AppendEntriesResponse { term: later_term, result: Accepted { match_index: later_match } },
            Message::AppendEntriesResponse { term: earlier_term, result: Accepted { match_index: earlier_match } },
        ) => later_term == earlier_term && later_match >= earlier_match,
        _ => false,
    }
}
