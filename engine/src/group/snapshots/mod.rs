//! The snapshots of a replica. Each activity has a file and owns its state; this file coordinates them.
//!
//! ```text
//!   take.rs      due -> slices of the state -> chunks -> part file -> finished -> mark in the log -> durable
//!   compact.rs   then the log is cut up to the previous snapshot, and older files are removed
//!   send.rs      a finished file goes to a follower, a window of chunks at a time
//!   receive.rs   chunks -> part file and a new state machine -> finished -> installed
//!   load.rs      the installed file -> the keys of a state that was installed hollow
//!   requests.rs  an operator waits for a snapshot
//!   backup.rs    an operator reads a finished file
//! ```
//! Only the last two reply to clients.
//!
//! Invariants:
//! - A replica takes at most one snapshot at a time, and receives at most one. Writes continue meanwhile.
//! - A snapshot that cannot be taken or sent does not stop the node. It is reported, and tried again.
//! - The `Budget` of the shard bounds the bytes that all its groups write and send per tick.

mod backup;
mod catalog;
mod compact;
mod load;
pub(super) mod receive;
mod requests;
mod send;
mod take;

use ringraft_net::wire::{AdminRefusal, AdminReply, SnapshotAnswer, SnapshotPiece};
use ringraft_raft::{EntryId, GroupId, Index, NodeId, RaftCore, Role};
use ringraft_wal::{Disk, SnapshotDone};

use self::backup::BackupReaders;
use self::catalog::Catalog;
use self::compact::Compaction;
use self::load::SnapshotLoader;
use self::receive::{Installed, SnapshotReceiver};
use self::requests::SnapshotRequests;
use self::send::SnapshotSender;
use self::take::SnapshotTaker;
use super::apply::AppliedState;
use super::replication::Replication;
use super::rules;
use crate::limits::Limits;
use crate::ports::clients::Requester;
use crate::ports::io::{Budget, Replies, SnapshotPort};
use crate::ports::settings::SnapshotSettings;
use crate::ports::storage::Storage;

/// The snapshots of one replica.
#[derive(Debug)]
pub(crate) struct Snapshots {
    catalog: Catalog,
    taker: SnapshotTaker,
    compaction: Compaction,
    sender: SnapshotSender,
    receiver: SnapshotReceiver,
    loader: Option<Box<SnapshotLoader>>,
    requests: SnapshotRequests,
    backups: BackupReaders,
}

/// A chunk of a snapshot, as a leader has sent it.
#[derive(Clone, Copy)]
pub(super) struct ReceivedChunk<'a> {
    pub(super) from: NodeId,
    pub(super) piece: &'a SnapshotPiece,
    pub(super) chunk: &'a [u8],
}

impl Snapshots {
    /// `files` holds the indexes of the finished files on the disk.
    pub(super) fn new(group: GroupId, settings: SnapshotSettings, limits: Limits, mut files: Vec<Index>) -> Self {
        files.sort_unstable();
        Self {
            catalog: Catalog {
                group,
                settings,
                limits,
                files,
                wanted: false,
                pause_ticks: 0,
                failure: None,
                releases: None,
            },
            taker: SnapshotTaker::default(),
            compaction: Compaction::default(),
            sender: SnapshotSender::default(),
            receiver: SnapshotReceiver::default(),
            loader: None,
            requests: SnapshotRequests::default(),
            backups: BackupReaders::default(),
        }
    }

    /// Changes the settings. A snapshot in progress keeps its chunk size.
    pub(crate) fn set_settings(&mut self, settings: SnapshotSettings) {
        self.catalog.settings = settings;
    }

    /// The activity as metrics show it: 0 none, 1 taking, 2 sending, 3 receiving, 4 installing.
    pub(super) fn activity(&self, is_installing: bool) -> u64 {
        let (takes, receives) = (self.taker.index().is_some(), self.receiver.index().is_some());
        let active = [takes, self.sender.is_active(), receives, is_installing || self.loader.is_some()];
        active.iter().rposition(|is_active| *is_active).map_or(0, |at| at as u64 + 1)
    }

    /// Whether a part of the log that could be compacted is kept for lagging members.
    pub(crate) fn keep_log(&self) -> bool {
        self.compaction.is_deferred()
    }

    /// The memory that the replica needs with a snapshot that it receives, if its state has `state_bytes`.
    pub(super) fn memory_bytes(&self, state_bytes: u64) -> u64 {
        self.receiver.memory_bytes(state_bytes)
    }

    /// The number of files, also unfinished ones, and about their bytes. A new one has `state_bytes`.
    pub(crate) fn files<D: Disk>(&self, state_bytes: u64, storage: &Storage<D>) -> (usize, u64) {
        let marks = storage.wal.snapshot_marks(self.catalog.group.0);
        let bytes =
            |index: Index| marks.iter().find(|mark| mark.index == index).map_or(state_bytes, |mark| mark.file_bytes);
        let unfinished = [self.taker.index(), self.receiver.index()].into_iter().flatten();
        let files = self.catalog.files.iter().copied().chain(unfinished);
        (files.clone().count(), files.map(bytes).sum())
    }

    /// Whether it sends a snapshot to a member.
    pub(crate) fn is_sending(&self) -> bool {
        self.sender.is_active()
    }

    /// Whether it sends a snapshot to `node`.
    pub(crate) fn is_sending_to(&self, node: NodeId) -> bool {
        self.sender.index_for(node).is_some()
    }

    /// The snapshots that `node` has got since it last was up to date.
    pub(crate) fn sent_in_vain(&self, node: NodeId) -> u32 {
        self.sender.sent_in_vain(node)
    }

    /// Whether the log is kept for a member that gets a snapshot or catches up after one, and would need another without it.
    pub(crate) fn keep_log_for_recovery(&self) -> bool {
        self.keep_log() && rules::log_bytes_kept(self.sender.is_any_recovering(), 0) > 0
    }

    /// Whether a turn may have work to do here.
    pub(super) fn want_turn(&self) -> bool {
        self.taker.index().is_some() || self.sender.is_active() || self.backups.any_waits() || self.loader.is_some()
    }

    /// Whether a tick would have nothing to do here.
    pub(super) fn are_idle<D: Disk>(&self, state: &AppliedState, storage: &Storage<D>) -> bool {
        !self.want_turn()
            && self.receiver.is_idle()
            && self.catalog.releases.is_none()
            && self.requests.is_empty()
            && self.backups.is_empty()
            && !self.compaction.is_deferred()
            && self.catalog.pause_ticks == 0
            && !self.catalog.is_due(state)
            && !self.catalog.has_obsolete(storage)
    }

    /// The first part of a tick: counts timeouts, and gives up the followers that do not answer.
    pub(super) fn tick_timeouts<D: Disk>(&mut self, core: &mut RaftCore, port: &mut SnapshotPort<'_, D>) {
        self.catalog.pause_ticks = self.catalog.pause_ticks.saturating_sub(1);
        self.sender.tick(&self.catalog, core, port);
        self.receiver.tick(self.catalog.settings.patience_ticks, port.storage);
    }

    /// The second part of a tick: replies to operators. A durable snapshot covers the entries up to `durable`.
    pub(super) fn tick_operators(&mut self, durable: Index, replies: &mut Replies<'_>) {
        self.requests.tick(self.catalog.group.0, durable, self.catalog.failure.take().as_deref(), replies);
        self.catalog.wanted |= !self.requests.is_empty() && self.taker.index().is_none(); // retry a failed attempt
        self.backups.tick(replies.clients);
    }

    /// The last part of a tick: removes an old file, compacts the log, and starts a snapshot if one is due.
    pub(super) fn tick_files<D: Disk>(
        &mut self,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) {
        let written = [self.taker.index(), self.receiver.index(), self.loader.as_ref().map(|loader| loader.index())];
        let is_in_use = |index| written.contains(&Some(index)) || self.sender.uses(index) || self.backups.uses(index);
        self.catalog.remove_obsolete(is_in_use, port.storage);
        self.compaction.run(&self.catalog, &self.sender, replication, state.last_applied(), port.storage);
        if let Some(index) = self.catalog.releases {
            let durable = port.storage.durable_snapshot_index(self.catalog.group).min(state.last_applied());
            // A new snapshot may need the space of the older file, so the cut does not wait for it.
            if durable >= index || port.room.is_crowded {
                compact::cut_log(durable, replication, durable, port.storage);
            }
            self.catalog.releases = Some(index).filter(|index| durable < *index);
            self.catalog.wanted |=
                port.storage.snapshot_index(self.catalog.group) < index && self.taker.index().is_none();
        }
        let may_start = self.catalog.pause_ticks == 0 && !port.room.is_crowded && self.receiver.index().is_none();
        if may_start && self.catalog.is_due(state) {
            self.taker.start(&mut self.catalog, &replication.core, state, port);
        }
    }

    /// Continues all activities, as far as the budget of this tick allows.
    pub(super) fn turn<D: Disk>(
        &mut self,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) {
        self.taker.proceed(&mut self.catalog, replication, &mut state.machine, port);
        self.sender.start_reads(&self.catalog, port);
        self.backups.start_reads(&self.catalog, port);
        self.loader.iter_mut().for_each(|loader| loader.start_read(&self.catalog, port.storage));
    }

    /// Takes a piece of the snapshot of a hollow state. Returns whether the state is whole now.
    pub(super) fn on_loader_done<D: Disk>(
        &mut self,
        done: &SnapshotDone<D::Buffer>,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        let loaded = SnapshotLoader::on_read(&mut self.loader, done).map_err(|fatal| port.storage.fail(fatal));
        loaded.ok().flatten().map(|machine| state.replace(machine)).is_some()
    }

    /// Handles a completed write to the snapshot that is being taken.
    pub(super) fn on_taker_done<D: Disk>(
        &mut self,
        done: &SnapshotDone<D::Buffer>,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) {
        self.taker.on_done(done, &mut self.catalog, replication, &mut state.machine, port);
    }

    /// The mark of the snapshot `index` is durable. The log is compacted up to the snapshot before it.
    pub(super) fn on_mark_durable<D: Disk>(
        &mut self,
        index: Index,
        replication: &mut Replication,
        applied: Index,
        port: &mut SnapshotPort<'_, D>,
    ) {
        self.taker.on_mark_durable(index, port);
        if let [older, _] = *port.storage.wal.snapshot_marks(self.catalog.group.0) {
            self.compaction.allow(older.index);
            self.compaction.run(&self.catalog, &self.sender, replication, applied, port.storage);
        }
    }

    /// Frees log space, because the WAL has too many segments and this group holds entries in the oldest one.
    ///
    /// Entries that were kept for lagging members go first. Otherwise a new snapshot is requested. If the newest one
    /// already covers everything, the log is compacted up to it.
    pub(crate) fn unpin<D: Disk>(&mut self, replication: &mut Replication, applied: Index, storage: &mut Storage<D>) {
        if let Some(index) = self.compaction.take_deferred() {
            return compact::cut_log(index, replication, applied, storage);
        }
        if self.taker.index().is_some() {
            return; // wait and see whether this snapshot helps
        }
        match storage.wal.snapshot_marks(self.catalog.group.0).last() {
            Some(newest) if newest.index >= applied => compact::cut_log(newest.index, replication, applied, storage),
            _ => self.catalog.wanted = true,
        }
    }

    /// Whether the snapshot of this index has a finished file.
    pub(crate) fn has_file(&self, index: Index) -> bool {
        self.catalog.files.contains(&index)
    }

    /// Takes a snapshot however little the log has grown, unless one is being taken.
    pub(crate) fn want(&mut self) {
        self.catalog.wanted |= self.taker.index().is_none();
    }

    /// Frees the log up to the applied entry `index` and the files before it, with a new snapshot if that is needed.
    pub(crate) fn release(&mut self, index: Index) {
        self.catalog.releases = self.catalog.releases.max(Some(index));
    }

    /// Starts to send a snapshot to `to`, because the core has asked for that.
    pub(super) fn start_sending<D: Disk>(
        &mut self,
        to: NodeId,
        core: &mut RaftCore,
        applied: Index,
        port: &mut SnapshotPort<'_, D>,
    ) {
        self.sender.start(to, &self.catalog, core, applied, port);
    }

    /// Stops sending snapshots to the nodes for which `stops` holds.
    pub(super) fn stop_sending(&mut self, stops: impl Fn(NodeId) -> bool, budget: &mut Budget) {
        self.sender.stop(stops, budget);
    }

    /// Sends the chunk that was read for a follower. Returns whether the core was told that the transfer has ended.
    pub(super) fn on_sender_done<D: Disk>(
        &mut self,
        done: &SnapshotDone<D::Buffer>,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        self.sender.on_read(done, &mut self.catalog, core, port)
    }

    /// Takes a follower's answer to a chunk. Returns whether the core was told that the transfer has ended.
    pub(super) fn on_answer<D: Disk>(
        &mut self,
        from: NodeId,
        answer: &SnapshotAnswer,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        self.sender.on_answer(from, answer, &mut self.catalog, core, port)
    }

    /// Takes a chunk of a leader's snapshot. If the log already holds its last entry, the transfer ends at once.
    pub(super) fn on_chunk<D: Disk>(
        &mut self,
        received: &ReceivedChunk<'_>,
        core: &mut RaftCore,
        state: &AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) -> Option<Installed> {
        let ReceivedChunk { from, piece, chunk } = *received;
        let (last, term) = (EntryId { term: piece.last_term, index: piece.last_index }, core.term());
        let is_outdated = piece.term < term || (piece.term == term && core.role() == Role::Leader);
        if is_outdated || last.index == 0 || piece.file_bytes == 0 {
            return None;
        }
        let offer = receive::SnapshotOffer { from, term: piece.term, last, file_bytes: piece.file_bytes };
        if last.index <= core.commit_index() || core.term_at(last.index) == Some(last.term) {
            self.receiver.discard(port.storage);
            let _ = core.install_snapshot(from, piece.term, last, core.membership().clone());
            return Some(Installed { offer, mark: None });
        }
        if self.receiver.ignores(piece.file_bytes, port.room) {
            return None;
        }
        if piece.offset == 0 && port.room.is_crowded && self.receiver.index().is_none() {
            offer.answer(0, self.catalog.group, term, port.peers); // older snapshots are being removed for it
            return None;
        }
        let state_bytes = state.machine().memory_bytes();
        let selected = self.receiver.select(offer, piece.offset, self.taker.index(), &self.catalog, port.storage);
        if selected.is_ok() && self.receiver.queue(piece.offset, chunk) {
            return None;
        }
        if let Err(next_offset) =
            selected.and_then(|()| self.receiver.write(piece.offset, chunk, state_bytes, &self.catalog, port))
        {
            offer.answer(next_offset, self.catalog.group, term, port.peers);
        }
        None
    }

    /// Handles a completed write to the snapshot that is being received. Returns whether it can be installed now.
    pub(super) fn on_receiver_done<D: Disk>(
        &mut self,
        done: &SnapshotDone<D::Buffer>,
        core: &RaftCore,
        state: &AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        let is_complete = self.receiver.on_done(done, &mut self.catalog, core.term(), port);
        if let Some((offer, offset, chunk)) = self.receiver.next_queued()
            && let Err(next_offset) =
                self.receiver.write(offset, &chunk, state.machine().memory_bytes(), &self.catalog, port)
        {
            offer.answer(next_offset, self.catalog.group, core.term(), port.peers);
        }
        is_complete
    }

    /// Replaces the log and the state with the received snapshot, if one is complete and the WAL has room for its mark.
    pub(super) fn install<D: Disk>(
        &mut self,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) -> Option<Installed> {
        let (offer, loaded) = self.receiver.take_complete(port)?;
        if !replication.install(offer.from, offer.term, offer.last, loaded.members) {
            return Some(Installed { offer, mark: None });
        }
        self.taker.abort(&mut self.catalog, &mut state.machine, port);
        self.loader = loaded.machine.is_hollow().then(|| Box::new(SnapshotLoader::new(loaded.mark, &self.catalog)));
        state.replace(loaded.machine);
        self.catalog.wanted = false;
        port.counters.snapshots_installed += 1;
        Some(Installed { offer, mark: Some(loaded.mark) })
    }

    /// Takes an operator's request for a snapshot that covers the entry `needed`, or all applied entries.
    ///
    /// # Errors
    /// The operator need not or cannot wait, and gets this reply at once.
    pub(crate) fn request<D: Disk>(
        &mut self,
        needed: Option<Index>,
        requester: Requester,
        applied: Index,
        storage: &Storage<D>,
    ) -> Result<(), AdminReply> {
        let (index, durable) = (needed.unwrap_or(applied).max(1), storage.durable_snapshot_index(self.catalog.group));
        if durable >= index {
            return Err(AdminReply::SnapshotTaken { group: self.catalog.group.0, index: durable });
        }
        self.requests.add(index, requester, applied, &self.catalog)?;
        self.catalog.wanted = true;
        Ok(())
    }

    /// Takes an operator's request for the piece at `offset` of the snapshot `index`.
    ///
    /// # Errors
    /// The refusal for the operator.
    pub(crate) fn read_backup<D: Disk>(
        &mut self,
        index: Index,
        offset: u64,
        requester: Requester,
        port: &mut SnapshotPort<'_, D>,
    ) -> Result<(), AdminReply> {
        self.backups.add(index, offset, requester, &self.catalog, port.storage)?;
        self.backups.start_reads(&self.catalog, port);
        Ok(())
    }

    /// Replies with the piece that was read for an operator.
    pub(super) fn on_backup_done(&mut self, done: &SnapshotDone<impl AsRef<[u8]>>, replies: &mut Replies<'_>) {
        self.backups.on_read(done, replies);
    }

    /// Refuses all waiting operators, because the node drops this replica.
    pub(super) fn close_operators(&mut self, replies: &mut Replies<'_>) {
        let message = format!("the replica of group {} was given up", self.catalog.group);
        let reply = AdminReply::Refused { code: AdminRefusal::Failed, message };
        self.requests.drain().chain(self.backups.drain()).for_each(|requester| replies.admin(requester, &reply));
    }

    /// Discards unfinished files, because the node drops this replica. Returns the indexes of the finished ones.
    pub(super) fn close_files<D: Disk>(
        &mut self,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_, D>,
    ) -> Vec<Index> {
        self.taker.abort(&mut self.catalog, &mut state.machine, port);
        self.receiver.discard(port.storage);
        std::mem::take(&mut self.catalog.files)
    }
}
