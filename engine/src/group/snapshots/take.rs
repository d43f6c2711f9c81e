//! Takes a snapshot. Slices of the state become chunks of a file, while entries continue to be applied.
//!
//! The groups of a shard write their snapshots one after the other, because the disk has space for only one more. But
//! those of a backup must all begin at the same moment. So they are *parked* until it is their turn: a parked snapshot
//! writes only the old values of the keys that change, which would otherwise fill the memory.
//!
//! Invariants:
//! - One slice or one chunk is in progress at a time.
//! - A tick writes at most its budget plus one chunk, unless [`PENDING_BYTES_MAX`] is exceeded or writes wait for it.
//! - The mark (the WAL record that names the file) is appended only when the file is durable.

use std::collections::VecDeque;

use ringraft_raft::{Index, RaftCore};
use ringraft_wal::{SnapshotDone, SnapshotError, SnapshotMark, SnapshotName, Ticket, WalError};

use super::catalog::Catalog;
use crate::background::Pace;
use crate::group::apply::{AppliedState, LogGrowth};
use crate::group::membership::encode::members_of;
use crate::group::replication::Replication;
use crate::group::rules::{self, FileStage};
use crate::ports::fatal::Fatal;
use crate::ports::io::{Budget, SnapshotPort};
use crate::ports::storage::FileOwner;
use crate::ports::warnings::SNAPSHOTS;
use crate::snapshot::{ChunkWriter, FileHead};
use crate::state_machine::{SLICE_BYTES, SnapshotHead, StateMachine};

/// The state machine keeps the old values of keys that change during a snapshot. Above this many bytes of them, the
/// snapshot ignores the budget and is written as fast as the disk allows.
const PENDING_BYTES_MAX: usize = 64 << 20;

/// A snapshot that is being taken.
#[derive(Debug)]
struct Taking {
    name: SnapshotName,
    head: SnapshotHead,
    /// `None` once the whole state is in chunks.
    writer: Option<ChunkWriter>,
    slice: Vec<u8>,
    /// Complete chunks that are not written yet.
    chunks: VecDeque<Vec<u8>>,
    /// The bytes written so far.
    offset: u64,
    stage: TakeStage,
    /// `Some` while the snapshot waits for its turn: the ticks in a row for which the disk has had no space for it.
    parked: Option<u32>,
    /// While it is parked, it writes nothing until it has this many bytes of old values.
    rest_bytes: usize,
    /// The growth of the log that this snapshot covers.
    growth: LogGrowth,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TakeStage {
    /// The next slice may be copied.
    Copying,
    Writing(Ticket),
    Finishing(Ticket),
    /// The file is durable, and the mark waits for space in the log.
    Finished,
    /// The mark waits for its flush.
    Marked,
}

impl Taking {
    /// Whether the snapshot is parked, and has too few old values for a slice, which would copy other keys too.
    fn rests(&self, machine: &StateMachine) -> bool {
        self.parked.is_some()
            && self.stage == TakeStage::Copying
            && self.writer.is_some()
            && machine.snapshot_pending_bytes() < self.rest_bytes
    }

    /// The most bytes of old values that the snapshot may keep. All parked ones together get as much as one that runs.
    fn old_value_bytes_max(&self, port: &SnapshotPort<'_>) -> usize {
        let sharers = if self.parked.is_some() { port.budget.parked.max(1) } else { 1 };
        port.capacity.old_value_bytes_max() / sharers
    }

    /// Gives up the snapshot's turn, or its place among the parked ones.
    fn leave(&self, budget: &mut Budget) {
        match self.parked {
            Some(_) => budget.parked -= 1,
            None => budget.taking = None,
        }
    }

    /// Copies the next slice of the state, unless a chunk still waits to be written. Returns the work.
    fn copy_slice(&mut self, machine: &mut StateMachine, slice_bytes: usize) -> usize {
        let Some(writer) = self.writer.as_mut().filter(|_| self.chunks.is_empty()) else { return 0 };
        self.slice.clear();
        let more = machine.snapshot_slice(&mut self.slice, slice_bytes);
        let mut emit = |chunk: &[u8]| self.chunks.push_back(chunk.to_vec());
        writer.push(&self.slice, &mut emit);
        if !more && let Some(writer) = self.writer.take() {
            writer.finish(&mut emit);
        }
        self.slice.len().max(slice_bytes)
    }

    /// Starts to write the next chunk, or to finish the file. Returns the new stage.
    fn write_next(&self, port: &mut SnapshotPort<'_>) -> Result<TakeStage, SnapshotError> {
        match self.chunks.front() {
            Some(chunk) => {
                port.budget.write_bytes = port.budget.write_bytes.saturating_sub(chunk.len() as u64);
                let started = port.storage.start_file_operation(FileOwner::Taker, |wal, disk| {
                    wal.write_snapshot(self.name, self.offset, chunk, disk)
                });
                started.map(TakeStage::Writing)
            }
            None if self.writer.is_some() => Ok(TakeStage::Copying),
            None => self.conclude(FileStage::Written, port),
        }
    }

    /// Makes a complete file durable, or notes that it is durable and can get its mark. Returns the new stage.
    fn conclude(&self, file: FileStage, port: &mut SnapshotPort<'_>) -> Result<TakeStage, SnapshotError> {
        if rules::may_mark(file) {
            return Ok(TakeStage::Finished);
        }
        let started =
            port.storage.start_file_operation(FileOwner::Taker, |wal, disk| wal.finish_snapshot(self.name, disk));
        started.map(TakeStage::Finishing)
    }

    fn mark(&self) -> SnapshotMark {
        let SnapshotHead { last, state_hash, .. } = self.head;
        SnapshotMark { term: last.term, index: last.index, file_bytes: self.offset, state_hash, replaces_log: false }
    }
}

/// Takes the snapshots of one replica.
#[derive(Debug, Default)]
pub(super) struct SnapshotTaker {
    taking: Option<Taking>,
    /// The index of the last snapshot that has failed, and the reason.
    failure: Option<(Index, String)>,
    /// The operations that still finish the files of snapshots which were discarded.
    finishing: Vec<Ticket>,
}

impl SnapshotTaker {
    /// The index of the snapshot that is being taken.
    pub(super) fn index(&self) -> Option<Index> {
        self.taking.as_ref().map(|taking| taking.name.index)
    }

    /// The bytes that are written of a snapshot that is parked.
    pub(super) fn parked_bytes(&self) -> Option<u64> {
        self.taking.as_ref().filter(|taking| taking.parked.is_some()).map(|taking| taking.offset)
    }

    /// Whether a snapshot is being taken that needs turns.
    pub(super) fn has_work(&self, machine: &StateMachine) -> bool {
        self.taking.as_ref().is_some_and(|taking| !taking.rests(machine))
    }

    /// Why the snapshot `index` has failed, if it has.
    pub(super) fn failure_of(&self, index: Index) -> Option<&str> {
        self.failure.as_ref().filter(|(failed, _)| *failed == index).map(|(_, why)| why.as_str())
    }

    /// Starts a snapshot of the applied state, unless the shard takes another one.
    pub(super) fn start(
        &mut self,
        catalog: &mut Catalog,
        core: &RaftCore,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) {
        // Parked snapshots come first, and an urgent one gets only every second turn. Otherwise groups that fall due
        // again and again could starve a backup.
        let is_urgent = catalog.wanted || port.background.is_pressed || port.background.is_log_overdue;
        let overtakes = port.budget.parked > 0;
        if overtakes && (!is_urgent || port.budget.were_parked_overtaken) {
            return;
        }

        if port.budget.taking.is_none() && self.taking.is_none() {
            self.begin(catalog, core, state, port);
            self.take_turn(catalog, port);
            port.budget.were_parked_overtaken = overtakes && self.taking.is_some();
        }
    }

    /// Starts a parked snapshot of the applied state. It replaces an older one that is being taken, because a state can
    /// keep the old values for only one.
    pub(super) fn start_parked(
        &mut self,
        catalog: &mut Catalog,
        core: &RaftCore,
        state: &mut AppliedState,
        port: &mut SnapshotPort<'_>,
    ) {
        if self.index() != Some(state.last_applied()) {
            self.put_off(catalog, state, port);
            self.begin(catalog, core, state, port);
        }
    }

    /// Gives a parked snapshot its turn if it can have it, or ends it if no backup can use it any more.
    pub(super) fn tick_parked(&mut self, catalog: &mut Catalog, state: &mut AppliedState, port: &mut SnapshotPort<'_>) {
        if self.parked_bytes().is_some() {
            self.bound_pre_images(catalog, &mut state.machine, port); // one that rests gets no turns
        }
        let Some(Taking { name, parked: Some(crowded_ticks), .. }) = &mut self.taking else { return };

        // A snapshot that has its turn frees the space of an older one when it is done.
        let is_stuck = port.budget.is_crowded && port.budget.taking.is_none();
        *crowded_ticks = if is_stuck { *crowded_ticks + 1 } else { 0 };

        if !port.budget.pins.has(*name) {
            self.put_off(catalog, state, port);
        } else if *crowded_ticks > catalog.settings.timeout_ticks {
            // The older snapshots are gone by now. So the parked ones take the space, and none of them could finish.
            self.failure = Some((name.index, String::from("the disk has no space for it")));
            self.put_off(catalog, state, port);
        } else if *crowded_ticks == 0 && port.budget.taking.is_none() {
            self.take_turn(catalog, port);
            port.budget.were_parked_overtaken = false;
        }
    }

    /// Makes the parked snapshot the one that the shard writes.
    fn take_turn(&mut self, catalog: &Catalog, port: &mut SnapshotPort<'_>) {
        if let Some(taking) = &mut self.taking {
            taking.leave(port.budget);
            taking.parked = None;
            port.budget.taking = Some(catalog.group);
        }
    }

    /// Begins a parked snapshot if the state has changed since the newest snapshot, or if that snapshot's file is
    /// damaged.
    fn begin(&mut self, catalog: &mut Catalog, core: &RaftCore, state: &mut AppliedState, port: &mut SnapshotPort<'_>) {
        let index = state.last_applied();
        let newest = port.storage.snapshot_index(catalog.group);
        let is_new = index > newest && !catalog.files.contains(&index);
        let replaces = index == newest && port.storage.wal.damaged_snapshots().any(|name| name == catalog.name(index));
        if !(is_new || replaces) || state.machine.is_hollow() {
            return;
        }
        let Ok(members) = members_of(core.memberships().at(index)) else { return };
        let Ok(head) = state.machine.begin_snapshot() else { return };
        state.machine.bound_pre_images(port.capacity.old_value_bytes_max());
        state.memory.on_snapshot(head.last.index, state.machine.data_bytes());
        let file_head = FileHead {
            identity: catalog.settings.identity,
            limits_digest: catalog.limits.digest(),
            source: core.config().id,
            chunk_bytes: catalog.settings.chunk_bytes,
            state: head,
            members,
        };
        let mut chunks = VecDeque::new();
        let writer = Some(ChunkWriter::new(catalog.group, &file_head, &mut |chunk| chunks.push_back(chunk.to_vec())));
        self.taking = Some(Taking {
            name: catalog.name(head.last.index),
            head,
            writer,
            slice: Vec::new(),
            chunks,
            offset: 0,
            stage: TakeStage::Copying,
            parked: Some(0),
            rest_bytes: SLICE_BYTES as usize,
            growth: std::mem::take(&mut state.since_snapshot),
        });
        catalog.on_begun();
        port.budget.parked += 1;
    }

    /// The pace for the next slice; `None` if a step is in flight or the budget is used up.
    pub(super) fn pace(&self, machine: &StateMachine, port: &SnapshotPort<'_>) -> Option<Pace> {
        let taking = self.taking.as_ref().filter(|taking| taking.stage == TakeStage::Copying)?;

        // The space that is left on a crowded disk is for the snapshot whose turn it is.
        if taking.rests(machine) || (taking.parked.is_some() && port.budget.is_crowded) {
            return None;
        }

        let memory = &port.capacity.limits().memory;
        let is_urgent = machine.snapshot_pending_bytes() > PENDING_BYTES_MAX.min(taking.old_value_bytes_max(port) / 4)
            || (memory.wants_snapshots && memory.until_wait_bytes <= 0);
        if is_urgent { Some(Pace::FULL) } else { (port.budget.write_bytes > 0).then_some(port.budget.pace) }
    }

    /// Copies one slice, and starts to write a chunk if one is complete. Returns the work.
    pub(super) fn slice(
        &mut self,
        catalog: &mut Catalog,
        machine: &mut StateMachine,
        port: &mut SnapshotPort<'_>,
    ) -> u64 {
        self.bound_pre_images(catalog, machine, port);
        let Some(taking) = self.taking.as_mut().filter(|taking| taking.stage == TakeStage::Copying) else { return 0 };
        let slice_bytes = catalog.settings.chunk_bytes.get().min(SLICE_BYTES as usize);
        let work_bytes = taking.copy_slice(machine, slice_bytes);
        match taking.write_next(port) {
            Ok(stage) => taking.stage = stage,
            Err(error) if error.is_retryable() => {} // the next turn tries again
            Err(error) => self.fail(&error.to_string(), catalog, machine, port),
        }
        work_bytes as u64
    }

    /// Aborts the snapshot if an old value could not be kept for it.
    fn bound_pre_images(&mut self, catalog: &mut Catalog, machine: &mut StateMachine, port: &mut SnapshotPort<'_>) {
        let Some(taking) = &mut self.taking else { return };
        let bytes_max = taking.old_value_bytes_max(port);
        taking.rest_bytes = (bytes_max / 4).clamp(1, SLICE_BYTES as usize);

        if !machine.bound_pre_images(bytes_max) {
            catalog.wanted = true;
            let why = "keys change faster than it is written, and the memory has no space for their old values";
            self.fail(why, catalog, machine, port);
        }
    }

    /// Whether the file is finished, and the log has had no space for its mark.
    pub(super) fn awaits_mark(&self) -> bool {
        self.taking.as_ref().is_some_and(|taking| taking.stage == TakeStage::Finished)
    }

    /// Appends the mark once the file is finished.
    pub(super) fn proceed(
        &mut self,
        catalog: &mut Catalog,
        replication: &mut Replication,
        machine: &mut StateMachine,
        port: &mut SnapshotPort<'_>,
    ) {
        self.bound_pre_images(catalog, machine, port);
        let Some(taking) = self.taking.as_mut().filter(|taking| taking.stage == TakeStage::Finished) else { return };
        match replication.append_mark(taking.mark(), port.storage) {
            Ok(()) => taking.stage = TakeStage::Marked,
            Err(error) if error.is_retryable() => {} // the log is full, and the next turn tries again
            Err(WalError::SnapshotMark { .. }) => self.abort(catalog, machine, port), // a newer one was installed
            Err(error) => port.storage.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Continues after a chunk was written or the file was finished.
    pub(super) fn on_done(
        &mut self,
        done: &SnapshotDone,
        catalog: &mut Catalog,
        replication: &mut Replication,
        machine: &mut StateMachine,
        port: &mut SnapshotPort<'_>,
    ) {
        // The file has got its final name after all. No mark names it, so the catalog will remove it.
        if let Some(at) = self.finishing.iter().position(|ticket| *ticket == done.ticket) {
            self.finishing.swap_remove(at);
            if done.result.is_ok() && !catalog.files.contains(&done.snapshot.index) {
                catalog.files.push(done.snapshot.index);
            }
        }

        let awaited = [TakeStage::Writing(done.ticket), TakeStage::Finishing(done.ticket)];
        let Some(taking) = self.taking.as_mut().filter(|taking| awaited.contains(&taking.stage)) else {
            return; // the snapshot was aborted
        };
        let next = match (&done.result, taking.stage) {
            (Err(error), _) => Err(error.to_string()),
            (_, TakeStage::Writing(_)) => {
                let chunk_bytes = taking.chunks.pop_front().map_or(0, |chunk| chunk.len() as u64);
                taking.offset += chunk_bytes;
                port.budget.written_bytes += chunk_bytes;
                Ok(TakeStage::Copying)
            }
            _ => {
                catalog.files.retain(|index| *index != taking.name.index);
                catalog.files.push(taking.name.index);
                taking.conclude(FileStage::Durable, port).map_err(|error| error.to_string())
            }
        };
        match next {
            Ok(next) => taking.stage = next,
            Err(error) => {
                catalog.failure = Some(catalog.cannot_take(&error, machine));
                self.fail(&error, catalog, machine, port);
            }
        }
        self.proceed(catalog, replication, machine, port);
    }

    /// Completes the snapshot if `index` is that of its mark.
    pub(super) fn on_mark_durable(&mut self, index: Index, port: &mut SnapshotPort<'_>) {
        let is_done = |taking: &mut Taking| taking.stage == TakeStage::Marked && taking.name.index == index;
        if let Some(taking) = self.taking.take_if(is_done) {
            port.counters.snapshots_taken += 1;
            port.warnings.end(SNAPSHOTS);
            taking.leave(port.budget);
        }
    }

    /// Ends a snapshot that has failed, and warns the operator.
    fn fail(&mut self, why: &str, catalog: &mut Catalog, machine: &mut StateMachine, port: &mut SnapshotPort<'_>) {
        port.warnings.error(SNAPSHOTS, catalog.cannot_take(why, machine));
        self.failure = self.index().map(|index| (index, why.to_owned()));
        self.abort(catalog, machine, port);
    }

    /// Ends a snapshot that has failed or is no longer needed.
    pub(super) fn abort(&mut self, catalog: &mut Catalog, machine: &mut StateMachine, port: &mut SnapshotPort<'_>) {
        if self.discard(machine, port).is_some() {
            port.counters.snapshots_failed += 1;
            catalog.pause();
        }
    }

    /// Ends a snapshot that has not failed. Whatever has made it due still holds.
    fn put_off(&mut self, catalog: &mut Catalog, state: &mut AppliedState, port: &mut SnapshotPort<'_>) {
        if let Some(growth) = self.discard(&mut state.machine, port) {
            state.since_snapshot = state.since_snapshot.with(growth);
            catalog.wanted |= catalog.was_wanted;
        }
    }

    /// Drops the snapshot that is being taken, and returns the growth of the log that it would have covered.
    fn discard(&mut self, machine: &mut StateMachine, port: &mut SnapshotPort<'_>) -> Option<LogGrowth> {
        let taking = self.taking.take()?;
        machine.abort_snapshot();
        taking.leave(port.budget);

        if let TakeStage::Finishing(ticket) = taking.stage {
            self.finishing.push(ticket);
        }
        let has_part = match taking.stage {
            TakeStage::Copying => taking.offset > 0,
            TakeStage::Writing(_) | TakeStage::Finishing(_) => true,
            TakeStage::Finished | TakeStage::Marked => false,
        };
        if has_part {
            port.storage.remove_part(taking.name);
        }
        Some(taking.growth)
    }
}
