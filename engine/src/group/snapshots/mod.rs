//! The snapshots of a replica. Each activity has a file and owns its state; this file coordinates them.
//!
//! ```text
//!   take.rs      due -> slices of the state -> chunks -> part file -> finished -> mark in the log -> durable
//!   compact.rs   then the log is cut up to the previous snapshot, and older files are removed
//!   send.rs      a finished file goes to a follower, a window of chunks at a time
//!   receive.rs   chunks -> part file and a new state machine -> finished -> installed
//!   load.rs      the installed file -> the keys of a state that was installed hollow
//!   requests.rs  an operator waits for a snapshot, and before that for the replica to catch up (catching_up.rs)
//! ```
//! Only the last one replies to clients.
//!
//! A snapshot's *mark* is the WAL record that names its file. A *hollow* state has the position and the hash of a
//! snapshot, but not yet its keys. A *starved* replica waits for memory. A *slice* is a bounded piece of a long task.
//! A snapshot is *pinned* while a backup needs it (`ports/pins.rs`).
//!
//! Invariants:
//! - A replica takes at most one snapshot at a time, and receives at most one. Writes continue meanwhile.
//! - A snapshot that cannot be taken or sent does not stop the node. It is reported, and tried again.
//! - The `Budget` of the shard bounds the bytes that all its groups write and send per tick. Within that, `background` sets the pace.

mod catalog;
mod catching_up;
mod compact;
mod load;
pub(super) mod receive;
mod requests;
mod send;
mod take;

use ringraft_net::wire::{AdminRefusal, AdminReply, SnapshotAnswer, SnapshotPiece};
use ringraft_raft::{EntryId, GroupId, Index, NodeId, RaftCore, Role};
use ringraft_wal::{SnapshotDone, SnapshotMark, SnapshotName};

use self::catalog::{Catalog, Postponed};
use self::catching_up::{CatchingUp, Caught};
use self::compact::Compaction;
use self::load::SnapshotLoader;
use self::receive::{Installed, SnapshotReceiver};
use self::requests::{SPREAD_MS_MAX, SnapshotRequests};
use self::send::SnapshotSender;
use self::take::SnapshotTaker;
use super::apply::AppliedState;
use super::memory::Footprint;
use super::reads::CommitQuery;
use super::replication::Replication;
use super::rules;
use crate::background::{Pace, Task};
use crate::limits::Limits;
use crate::ports::clients::{Clients, Requester};
use crate::ports::io::{Budget, Handled, Replies, SnapshotPort};
use crate::ports::pins::Pins;
use crate::ports::settings::SnapshotSettings;
use crate::ports::storage::Storage;
use crate::ports::warnings::OUTGROWN;
use crate::state_machine::StateMachine;

/// The snapshots of one replica.
#[derive(Debug)]
pub(crate) struct Snapshots {
    catalog: Catalog,
    taker: SnapshotTaker,
    compaction: Compaction,
    sender: SnapshotSender,
    receiver: SnapshotReceiver,
    loader: Option<Box<SnapshotLoader>>,
    catching_up: CatchingUp,
    requests: SnapshotRequests,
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
                was_wanted: false,
                postponed: Postponed::default(),
                pause_ticks: 0,
                failure: None,
                releases: None,
            },
            taker: SnapshotTaker::default(),
            compaction: Compaction::default(),
            sender: SnapshotSender::default(),
            receiver: SnapshotReceiver::default(),
            loader: None,
            catching_up: CatchingUp::default(),
            requests: SnapshotRequests::default(),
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

    /// If the state is hollow, arranges to load its keys once there is memory for them.
    pub(super) fn load_later(&mut self, machine: &StateMachine) {
        self.loader = SnapshotLoader::of(machine, &self.catalog);
    }

    fn stop_loading(&mut self, port: &mut SnapshotPort<'_>) {
        self.loader.take().into_iter().for_each(|loader| port.background.free(loader.into_leftovers()));
    }

    /// The memory of the replica whose state is `machine`, with the states that are being built.
    pub(super) fn footprint(&self, machine: &StateMachine) -> Footprint {
        let (loaded_bytes, reserved_bytes) =
            self.loader.as_ref().map_or((0, 0), |loader| (loader.held_bytes(), loader.reserved_bytes()));
        let held_bytes = machine.held_bytes() + self.receiver.held_bytes() + loaded_bytes;
        Footprint { held_bytes, claimed_bytes: held_bytes + reserved_bytes.saturating_sub(loaded_bytes) }
    }

    /// Whether the state is hollow, and waits for memory.
    pub(super) fn are_starved(&self) -> bool {
        self.loader.as_ref().is_some_and(|loader| !loader.has_memory())
    }

    /// Whether a snapshot is being taken, received or loaded.
    pub(crate) fn are_under_way(&self) -> bool {
        self.taker.index().is_some() || self.incoming_bytes() > 0 || self.is_loading()
    }

    fn is_loading(&self) -> bool {
        self.loader.as_ref().is_some_and(|loader| loader.has_memory())
    }

    /// The size of the file that arrives from the leader, or 0.
    pub(crate) fn incoming_bytes(&self) -> u64 {
        self.receiver.file_bytes()
    }

    /// Whether a backup has pinned a file that could be removed otherwise.
    pub(crate) fn are_held_by_backup(&self, pins: &Pins, storage: &Storage) -> bool {
        let marks = storage.wal.continued_marks(self.catalog.group.0);
        let is_held = |index: &Index| pins.has(self.catalog.name(*index)) && !rules::is_snapshot_needed(*index, marks);
        self.catalog.files.iter().any(is_held)
    }

    /// The starved follower `node` asks for a snapshot that covers the entry `applied`.
    pub(crate) fn on_wish(&mut self, node: NodeId, applied: Index) {
        self.sender.note_wish(node, applied);
    }

    /// The number of snapshot files, including unfinished ones, and their estimated total bytes. A file without a mark
    /// is assumed to have `state_bytes`, unless it is parked: it then has what is written, or does not exist yet.
    pub(crate) fn files(&self, state_bytes: u64, storage: &Storage) -> (usize, u64) {
        let marks = storage.wal.snapshot_marks(self.catalog.group.0);
        let bytes =
            |index: Index| marks.iter().find(|mark| mark.index == index).map_or(state_bytes, |mark| mark.file_bytes);

        let taken_bytes = self.taker.parked_bytes().or(self.taker.index().map(bytes)).filter(|bytes| *bytes > 0);
        let others = self.catalog.files.iter().copied().chain(self.receiver.index());
        let sizes = others.map(bytes).chain(taken_bytes);
        (sizes.clone().count(), sizes.sum())
    }

    /// Whether a new snapshot lacks only the space for its mark in the log.
    pub(crate) fn await_mark(&self) -> bool {
        self.taker.awaits_mark() || self.receiver.awaits_mark()
    }

    /// Whether this replica is sending a snapshot to any member.
    pub(crate) fn is_sending(&self) -> bool {
        self.sender.is_active()
    }

    /// Whether this replica is sending a snapshot to `node`.
    pub(crate) fn is_sending_to(&self, node: NodeId) -> bool {
        self.sender.index_for(node).is_some()
    }

    /// The number of snapshots that were sent to `node` since it was last up to date.
    pub(crate) fn sent_in_vain(&self, node: NodeId) -> u32 {
        self.sender.sent_in_vain(node)
    }

    /// Whether the log is kept for a member that gets a snapshot or catches up after one, and would need another without it.
    pub(crate) fn keep_log_for_recovery(&self) -> bool {
        self.keep_log() && rules::log_bytes_kept(self.sender.is_any_recovering(), 0) > 0
    }

    /// Whether a turn may have work to do here.
    pub(super) fn want_turn(&self, machine: &StateMachine) -> bool {
        self.taker.has_work(machine) || self.sender.is_active() || self.is_loading() || self.receiver.has_chunk()
    }

    /// Whether a tick would have nothing to do here.
    pub(super) fn are_idle(&self, state: &AppliedState, storage: &Storage) -> bool {
        !self.want_turn(state.machine())
            && self.taker.index().is_none()
            && state.stop_at.is_none()
            && self.receiver.index().is_none()
            && !self.sender.has_wishes()
            && self.catalog.releases.is_none()
            && self.catching_up.is_empty()
            && self.requests.is_empty()
            && !self.compaction.is_deferred()
            && self.catalog.pause_ticks == 0
            && !self.catalog.is_due(state)
            && !self.catalog.has_obsolete(storage)
    }

    /// Counts timeouts, and aborts the transfers to followers that do not answer.
    pub(super) fn tick_timeouts(&mut self, core: &mut RaftCore, port: &mut SnapshotPort<'_>) {
        self.catalog.pause_ticks = self.catalog.pause_ticks.saturating_sub(1);
        self.sender.tick(&self.catalog, core, port);
        self.receiver.tick(self.catalog.settings.timeout_ticks, port);
    }

    /// Replies to operators. A durable snapshot covers the entries up to `durable`.
    pub(super) fn tick_operators(&mut self, durable: Index, replies: &mut Replies<'_>) {
        self.requests.tick(self.catalog.group.0, durable, self.catalog.failure.take().as_deref(), replies);
        self.catalog.wanted |= !self.requests.is_empty() && self.taker.index().is_none(); // retry a failed attempt
    }

    /// Sets memory aside for a hollow state, and serves the followers that are starved.
    pub(super) fn tick_memory(&mut self, core: &mut RaftCore, state: &AppliedState, port: &mut SnapshotPort<'_>) {
        if let Some(loader) = &mut self.loader {
            loader.reserve(state.memory.ceiling(loader.index()), port.capacity);
        }
        let lacks_snapshot = self.sender.grant_wishes(&self.catalog, core, state.last_applied(), port);
        self.catalog.wanted |= lacks_snapshot && self.taker.index().is_none();
    }

    /// Removes an old file, compacts the log, and starts a snapshot if one is due.
    pub(super) fn tick_files(
        &mut self,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) {
        let written = [self.taker.index(), self.receiver.index(), self.loader.as_ref().map(|loader| loader.index())];
        let (group, pins) = (self.catalog.group.0, &port.budget.pins);
        let is_in_use = |index| {
            written.contains(&Some(index)) || self.sender.uses(index) || pins.has(SnapshotName { group, index })
        };
        self.catalog.remove_obsolete(is_in_use, port.storage);
        self.compaction.run(&self.catalog, &self.sender, replication, state.last_applied(), port.storage);
        if let Some(index) = self.catalog.releases {
            let durable = port.storage.durable_snapshot_index(self.catalog.group).min(state.last_applied());
            // If the disk is crowded, compact without waiting for the new snapshot, which may need the older file's
            // space.
            if durable >= index || port.budget.is_crowded {
                compact::cut_log(durable, replication, durable, port.storage);
            }
            self.catalog.releases = Some(index).filter(|index| durable < *index);
            self.catalog.wanted |=
                port.storage.snapshot_index(self.catalog.group) < index && self.taker.index().is_none();
        }

        // A backup that has ended needs no stop and no parked snapshot any more.
        state.stop_at.take_if(|index| !port.budget.pins.has(self.catalog.name(*index)));
        self.taker.tick_parked(&mut self.catalog, state, port);

        let may_start = self.catalog.pause_ticks == 0 && !port.budget.is_crowded && self.receiver.index().is_none();
        if may_start && self.catalog.is_due(state) && !self.catalog.postpones(&replication.core, state, port) {
            self.taker.start(&mut self.catalog, &replication.core, state, port);
        }
        self.raise_pace(state.machine().snapshot_bytes(), replication.core.config().tick_us, port);
    }

    /// Raises the pace of the shard's snapshots to what this replica needs for its own, which has `bytes`.
    fn raise_pace(&mut self, bytes: u64, tick_us: u64, port: &mut SnapshotPort<'_>) {
        let is_needed = self.catalog.wanted || (self.catalog.was_wanted && self.taker.index().is_some());
        let is_pinned = self.taker.index().is_some_and(|index| port.budget.pins.has(self.catalog.name(index)));
        if is_needed {
            port.background.note_copy_snapshot();
        }

        let mut asked = self.requests.pace(self.taker.index(), bytes, tick_us, port.background);
        if is_pinned {
            port.background.note_backup_snapshot();
            let of_backup = port.background.copy_share(Task::Snapshot, Pace::RELAXED);
            asked = asked.max(Some(of_backup.max(Pace::within(bytes, SPREAD_MS_MAX))));
        }

        // The log may need this snapshot to shrink, so a low limit of copies does not slow it.
        let unasked = if is_needed { port.background.copy_pace(Pace::BRISK).max(Pace::BRISK) } else { Pace::RELAXED };
        let unasked = port.background.share(Task::Snapshot, unasked);
        port.budget.pace = port.budget.pace.max(asked.unwrap_or(unasked));
    }

    /// Appends the mark of a finished snapshot, and offers the scheduler the slices that could run now.
    pub(super) fn offer(
        &mut self,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) {
        self.taker.proceed(&mut self.catalog, replication, &mut state.machine, port);
        let loads = self.receiver.has_chunk() || self.loader.as_ref().is_some_and(|loader| loader.may_read());
        for (task, pace) in [
            (Task::Snapshot, self.taker.pace(&state.machine, port)),
            (Task::Send, self.sender.ready(port).map(|_| port.background.copy_share(Task::Send, Pace::BRISK))),
            // The receiver must keep up with a sender that has room.
            (Task::Load, loads.then(|| port.background.copy_pace(Pace::BRISK).max(Pace::AWAITED))),
        ] {
            pace.into_iter().for_each(|pace| port.background.offer(task, self.catalog.group, pace));
        }
    }

    /// Runs a slice that was offered, and returns its work.
    pub(super) fn slice(
        &mut self,
        task: Task,
        core: &RaftCore,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) -> u64 {
        match (task, self.loader.as_mut().filter(|loader| loader.may_read())) {
            (Task::Snapshot, _) => self.taker.slice(&mut self.catalog, &mut state.machine, port),
            (Task::Send, _) => self.sender.slice(&self.catalog, port),
            (_, Some(loader)) if !self.receiver.has_chunk() => loader.slice(&self.catalog, port.storage),
            _ => self.receiver.slice(&self.catalog, core.term(), port),
        }
    }

    /// Loads a piece that was read from the snapshot file of a hollow state. Returns whether the state now has all its
    /// keys.
    pub(super) fn on_loader_done(
        &mut self,
        done: &SnapshotDone,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        let loaded = SnapshotLoader::on_read(&mut self.loader, done).map_err(|fatal| port.storage.fail(fatal));
        loaded.ok().flatten().map(|machine| port.background.free(state.replace(machine))).is_some()
    }

    /// Handles a completed write to the snapshot that is being taken.
    pub(super) fn on_taker_done(
        &mut self,
        done: &SnapshotDone,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) {
        self.taker.on_done(done, &mut self.catalog, replication, &mut state.machine, port);
    }

    /// The mark of the snapshot `index` is durable. The log is compacted up to the snapshot before it.
    pub(super) fn on_mark_durable(
        &mut self,
        index: Index,
        replication: &mut Replication,
        applied: Index,
        port: &mut SnapshotPort<'_>,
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
    pub(crate) fn release_log(&mut self, replication: &mut Replication, applied: Index, storage: &mut Storage) {
        if let Some(index) = self.compaction.take_deferred() {
            return compact::cut_log(index, replication, applied, storage);
        }
        if self.taker.index().is_some() {
            return; // wait and see whether this snapshot helps
        }
        match storage.wal.snapshot_marks(self.catalog.group.0).last() {
            Some(newest) if newest.index >= applied => compact::cut_log(newest.index, replication, applied, storage),
            _ => self.catalog.postponed.is_log_long = true,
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
    pub(super) fn start_sending(
        &mut self,
        to: NodeId,
        core: &mut RaftCore,
        applied: Index,
        port: &mut SnapshotPort<'_>,
    ) {
        self.sender.start(to, &self.catalog, core, applied, port);
    }

    /// Stops sending snapshots to the nodes for which `stops` holds.
    pub(super) fn stop_sending(&mut self, stops: impl Fn(NodeId) -> bool, budget: &mut Budget) {
        self.sender.stop(stops, budget);
    }

    /// Sends the chunk that was read for a follower. Returns whether the core was notified that the transfer has ended.
    pub(super) fn on_sender_done(
        &mut self,
        done: &SnapshotDone,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        self.sender.on_read(done, &mut self.catalog, core, port)
    }

    /// Takes a follower's answer to a chunk. Returns whether the core was notified that the transfer has ended.
    pub(super) fn on_answer(
        &mut self,
        from: NodeId,
        answer: &SnapshotAnswer,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        self.sender.on_answer(from, answer, &mut self.catalog, core, port)
    }

    /// Takes a chunk of a leader's snapshot. If the log already holds the snapshot's last entry, the transfer ends at
    /// once, unless the replica lacks the memory to apply the log up to that entry.
    pub(super) fn on_chunk(
        &mut self,
        received: &ReceivedChunk<'_>,
        core: &mut RaftCore,
        state: &AppliedState,
        port: &mut SnapshotPort<'_>,
    ) -> Option<Installed> {
        let ReceivedChunk { from, piece, chunk } = *received;
        let (last, term) = (EntryId { term: piece.last_term, index: piece.last_index }, core.term());
        let is_outdated = piece.term < term || (piece.term == term && core.role() == Role::Leader);
        if is_outdated || last.index == 0 || piece.file_bytes == 0 {
            return None;
        }
        let offer = receive::SnapshotOffer { from, term: piece.term, last, file_bytes: piece.file_bytes };
        let skips_log = state.memory.starved_ticks() > 0 && last.index > state.last_applied();
        if core.covers(last) && !skips_log {
            self.receiver.discard(port);
            let _ = core.install_snapshot(from, piece.term, last, core.membership().clone());
            return Some(Installed { offer, mark: None });
        }
        if piece.offset == 0 && self.is_outgrown(state, port) {
            let GroupId(group) = self.catalog.group;
            let text = format!(
                "this node has no memory for group {group}, and stays behind: delete keys, or give it more memory (memory_bytes_max)"
            );
            port.warnings.error(OUTGROWN, text);
            port.warnings.call_operator(OUTGROWN);
            return None; // the leader tries again after a timeout
        }
        if piece.offset == 0 && port.budget.is_crowded && self.receiver.index().is_none() {
            offer.answer(0, self.catalog.group, term, port.peers); // old snapshots must be removed first
            return None;
        }

        let selected = self.receiver.select(offer, piece.offset, self.taker.index(), &self.catalog, port);
        if let Err(next_offset) = selected.and_then(|()| self.receiver.queue(piece.offset, chunk)) {
            offer.answer(next_offset, self.catalog.group, term, port.peers);
        }
        None
    }

    /// Whether this node has no free memory, and the group's current state is too large for this replica. The replica
    /// then ignores the snapshot and keeps its old state.
    fn is_outgrown(&self, state: &AppliedState, port: &SnapshotPort<'_>) -> bool {
        let bytes_max = port.capacity.largest_state_bytes(self.footprint(state.machine()).claimed_bytes);
        port.capacity.health().free_memory_bytes <= 0
            && port.peers.table.newest_state(self.catalog.group).is_some_and(|newest| newest.data_bytes > bytes_max)
    }

    /// Handles a completed write to the snapshot that is being received. Returns whether it can be installed now.
    pub(super) fn on_receiver_done(
        &mut self,
        done: &SnapshotDone,
        core: &RaftCore,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        self.receiver.on_done(done, &mut self.catalog, core.term(), port)
    }

    /// Replaces the state, and the log if need be, with the received snapshot, if one is complete and the WAL has space for its mark.
    pub(super) fn install(
        &mut self,
        replication: &mut Replication,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) -> Option<Installed> {
        let (offer, loaded) = self.receiver.take_complete(replication, port)?;
        let replaces_log = replication.install(offer.from, offer.term, offer.last, loaded.members);
        // A follower that holds the entries but has not applied them replaces only its state, and keeps its log.
        let is_ahead = (state.last_applied() + 1..=replication.core.commit_index()).contains(&offer.last.index);
        if !(replaces_log || (is_ahead && replication.core.role() != Role::Leader)) {
            port.background.free(loaded.machine.into_leftovers());
            return Some(Installed { offer, mark: None });
        }
        self.taker.abort(&mut self.catalog, &mut state.machine, port);
        self.stop_loading(port);
        self.load_later(&loaded.machine);
        port.background.free(state.replace(loaded.machine));
        self.catalog.on_begun();
        port.counters.snapshots_installed += 1;
        Some(Installed { offer, mark: Some(SnapshotMark { replaces_log, ..loaded.mark }) })
    }

    /// Takes an operator's request for a snapshot of everything that is committed now. `query` finds out what that is.
    pub(super) fn request_current(&mut self, requester: Requester, query: CommitQuery, timeout_ms: u64) -> Handled {
        match self.catching_up.add(requester, query, timeout_ms) {
            Ok(()) => Handled::Later,
            Err(problem) => {
                let message = format!("{problem} of group {}", self.catalog.group.0);
                Handled::Now(AdminReply::Refused { code: AdminRefusal::Pending, message })
            }
        }
    }

    /// The queries of the requests that wait for this replica to catch up.
    pub(super) fn commit_queries(&mut self) -> impl Iterator<Item = &mut CommitQuery> {
        self.catching_up.queries()
    }

    /// Lets the requests go on for which this replica has caught up, and returns the replies that are due.
    pub(super) fn tick_catching_up(
        &mut self,
        core: &RaftCore,
        applied: Index,
        storage: &Storage,
        clients: &Clients,
    ) -> Vec<(Requester, AdminReply)> {
        let mut replies = Vec::new();
        for (requester, caught) in
            self.catching_up.tick(core, applied, self.catalog.settings.operator_timeout_ticks(), clients)
        {
            let handled = match caught {
                Caught::Up { timeout_ms } => self.request(timeout_ms, requester, applied, storage),
                Caught::Behind(reason) => {
                    // A snapshot of what is applied still frees the log, which may be why the operator has asked.
                    self.catalog.wanted |= storage.snapshot_index(self.catalog.group) < applied;
                    let (group, node) = (self.catalog.group.0, core.config().id.0);
                    let message = format!("the replica of group {group} on node {node} {reason}");
                    Handled::Now(AdminReply::Refused { code: AdminRefusal::TimedOut, message })
                }
            };
            if let Handled::Now(reply) = handled {
                replies.push((requester, reply));
            }
        }
        replies
    }

    /// Takes an operator's request for a snapshot. Replies at once if a durable snapshot already covers it.
    fn request(&mut self, timeout_ms: u64, requester: Requester, applied: Index, storage: &Storage) -> Handled {
        let index = applied.max(1);
        let durable = storage.durable_snapshot_index(self.catalog.group);
        if durable >= index {
            return Handled::Now(AdminReply::SnapshotTaken { group: self.catalog.group.0, index: durable });
        }
        let handled = self.requests.add(timeout_ms, requester, applied, &self.catalog);
        if matches!(handled, Handled::Later) {
            self.catalog.wanted |= self.taker.index() < Some(index);
        }
        handled
    }

    /// Begins the snapshot for which the state has stopped, and lets the state go on.
    pub(super) fn begin_pinned(&mut self, core: &RaftCore, state: &mut AppliedState, port: &mut SnapshotPort<'_>) {
        state.stop_at = None;

        // A snapshot that is arriving will replace this state.
        if self.receiver.index().is_none() {
            self.taker.start_parked(&mut self.catalog, core, state, port);
        }
    }

    /// The size of the pinned snapshot `index`, or `None` while it is not finished.
    ///
    /// # Errors
    /// This replica will never have that snapshot.
    pub(crate) fn pinned_file(
        &self,
        index: Index,
        state: &AppliedState,
        storage: &Storage,
    ) -> Result<Option<u64>, String> {
        if state.stop_at == Some(index) || self.taker.index() == Some(index) {
            return Ok(None);
        }

        let group = self.catalog.group.0;
        let mark = storage.wal.snapshot_marks(group).iter().find(|mark| mark.index == index);
        match (mark.filter(|_| self.has_file(index)), self.taker.failure_of(index)) {
            (Some(mark), _) => Ok(Some(mark.file_bytes)),
            (None, Some(why)) => Err(format!("it cannot take a snapshot of group {group}: {why}")),
            (None, None) => Err(format!("its replica of group {group} no longer has the state of entry {index}")),
        }
    }

    /// Refuses all waiting operators, because the node drops this replica.
    pub(super) fn close_operators(&mut self, replies: &mut Replies<'_>) {
        let message = format!("the replica of group {} was discarded", self.catalog.group.0);
        let reply = AdminReply::Refused { code: AdminRefusal::Failed, message };
        for requester in self.catching_up.drain().chain(self.requests.drain()) {
            replies.admin(requester, &reply);
        }
    }

    /// Discards unfinished files, because the node drops this replica. Returns the indexes of the finished ones.
    pub(super) fn close_files(&mut self, state: &mut AppliedState, port: &mut SnapshotPort<'_>) -> Vec<Index> {
        self.taker.abort(&mut self.catalog, &mut state.machine, port);
        self.receiver.discard(port);
        self.stop_loading(port);
        std::mem::take(&mut self.catalog.files)
    }
}
