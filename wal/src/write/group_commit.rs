//! Group commit: hands batches to the disk, and reports which records have become durable.
//!
//! Step 6a of a write: group commit.
//!
//! # The problem
//!
//! A flush for one record takes about as long as a flush for a hundred. So the records of all groups gather in the
//! *open batch* (`append.rs`), and one disk operation writes and flushes the whole batch. Each batch has a *sequence*:
//! 1, 2, 3 and so on.
//!
//! Up to `flushes_in_flight_max` flushes overlap, and the disk may complete them in any order. But recovery ends the
//! log at the first batch that is missing. So a batch is *durable* only when it and all earlier ones are flushed. From
//! its submission until then it is *in flight*.
//!
//! # An example
//!
//! Two flushes may overlap, and the batches up to 6 are durable. The host calls [`Wal::submit`] after each event.
//!
//! | event | what the WAL does | in flight |
//! |---|---|---|
//! | record a arrives | It submits batch 7 with a. The header calls 6 durable. | 7 |
//! | b arrives | It submits batch 8 with b. The header calls 6 durable. | 7, 8 |
//! | c, d and e arrive | It gathers them in the open batch 9. | 7, 8 |
//! | the disk completes 8 | It reports nothing, because a crash could still lose 7, and 8 with it. | 7, 8 |
//! | the disk completes 7 | It reports a and b, and submits batch 9. The header calls 8 durable. | 9 |
//!
//! # Durability marks
//!
//! Recovery may drop a batch that a crash has torn, but must not drop one that was acknowledged and damaged later. The
//! two look alike, unless a later header calls the batch durable. Under load the next batches do that. For the last
//! batch, an idle log writes *durability marks*: empty batches that exist only for their header.
//!
//! # When the disk fails
//!
//! A WAL is *poisoned* once it has met a fatal error. It then accepts no record, and the process must exit.
//!
//! | operation | the disk is full | no file descriptor is left | any other error |
//! |---|---|---|---|
//! | writing a batch | retried at the next tick, if the host has asked for that; else fatal | fatal | fatal |
//! | creating or removing a segment file, writing `wal.reach` | retried later | retried later | fatal |
//!
//! A failed read or a failed operation on a snapshot file poisons nothing. The error goes to whoever asked for it.
//!
//! # Invariants
//!
//! - A header says what was durable when its batch was first submitted.
//! - Batches are submitted and reported in the order of their sequence, even if the disk completes them out of order.
//! - A poisoned WAL writes no batch and reports none as durable. It keeps its first error as the cause.

use super::open_batch::{BatchBytes, Durable};
use crate::disk::{Disk, DiskCompletion, DiskError, DiskOperation, Done, FileNumber, Ticket};
use crate::error::WalError;
use crate::read::reader::ReadDone;
use crate::rules;
use crate::snapshots::files::SnapshotDone;
use crate::wal::Wal;

/// The number of durability marks that an idle log writes. With two, damage to the last record and to one mark is still
/// distinguishable from a torn write.
const IDLE_MARKS: u32 = 2;

/// The most empty lists of [`Durable`] reports that are kept, so that later batches need not allocate theirs.
const SPARE_DURABLES_MAX: usize = 64;

/// The completion of an operation that the host requested.
#[derive(Debug)]
pub enum Completed {
    /// The reads of entries that shared one disk operation, oldest first.
    Reads(Vec<ReadDone>),
    /// An operation on a snapshot file.
    Snapshot(SnapshotDone),
}

/// What a disk operation on the log was for.
///
/// A completion carries only a result and the *ticket*, the number that the operation got when it was submitted. So the
/// part that starts an operation keeps its ticket, and [`Wal::operation_of`] looks for it there.
#[derive(Clone, Copy)]
enum Operation {
    CreateSegment(FileNumber),
    RemoveSegment,
    /// A write of `wal.reach`, the note outside the segments that says how far the log has reached.
    WriteReach,
    /// A read of the scrub, which checks the segments for damage.
    Scrub,
    ReadEntries,
    /// The write and flush of the batch at this position of `Wal::batches`.
    Flush(usize),
    /// Nothing waits for the ticket, for example because its completion has come before.
    Unknown,
}

impl Wal {
    // Handing batches to the disk

    /// Submits waiting batches up to the limit of flushes in flight: closed batches first, then the open one. Returns
    /// how many were submitted. It also starts queued reads, even if the WAL is poisoned.
    ///
    /// # Errors
    /// The WAL is poisoned.
    pub fn submit(&mut self, disk: &mut dyn Disk) -> Result<usize, WalError> {
        // Reads come before the check for poison, so that every read that was queued also ends.
        if let Some(read) = self.reader.start(self.config.block_bytes as u64, &mut self.tickets) {
            self.stats.reads += 1;
            disk.submit(read);
        }
        self.check_poison()?;

        let mut submitted = 0;
        while self.in_flight() < self.config.flushes_in_flight_max {
            // Close the open batch only when its turn has come. Until then, further records can share its flush.
            if !self.has_closed_batch_waiting() {
                let has_records = self.open.as_ref().is_some_and(|open| !open.is_empty());
                if !has_records {
                    break;
                }
                self.close_open();
            }

            if !self.try_submit_next(disk) {
                break;
            }
            submitted += 1;
        }
        self.check_cursors();

        // An append may have taken a free file for a new segment, and appends submit nothing themselves.
        self.make_segments(disk);
        Ok(submitted)
    }

    /// Whether a batch is closed and not submitted yet. An append closes the open batch when its record does not fit.
    fn has_closed_batch_waiting(&self) -> bool {
        let first_unclosed = match &self.open {
            Some(open) => open.placement.sequence,
            None => self.next_sequence,
        };
        self.submitted_sequence + 1 != first_unclosed
    }

    /// Whether the oldest waiting batch begins a reused file that may not be written yet; see [`Self::try_submit_next`].
    pub(crate) fn is_next_batch_held(&self) -> bool {
        let next = self.batches.get(self.position_of(self.submitted_sequence + 1));
        next.is_some_and(|batch| batch.closed.placement.submit_after > self.durable_sequence)
    }

    /// Submits the oldest waiting batch and returns `true`, unless its segment may not be written yet.
    fn try_submit_next(&mut self, disk: &mut dyn Disk) -> bool {
        let sequence = self.submitted_sequence + 1;
        let position = self.position_of(sequence);
        let Some(batch) = self.batches.get_mut(position) else { return false };

        // A reused file still holds an old segment. Recovery needs that segment until a durable header says otherwise.
        if batch.closed.placement.submit_after > self.durable_sequence {
            return false;
        }
        assert!(batch.ticket.is_none() && batch.closed.placement.sequence == sequence, "batch {sequence} is next");

        // The header is finished as late as possible, so that it calls as many batches durable as it can. It also holds
        // the checksum of the header before it, which was not final until that batch was submitted.
        self.previous_crc = batch.closed.seal_header(self.durable_sequence, self.previous_crc);
        let length = batch.closed.length;
        self.write_batch(position, disk);

        self.submitted_sequence = sequence;
        assert!(self.waiting_bytes >= length, "{length} bytes were submitted, and fewer waited");
        self.waiting_bytes -= length;
        self.stats.batches += 1;
        self.stats.bytes_written += length as u64;
        true
    }

    /// Where the batch `sequence` stands in `batches`. That queue holds the closed batches without gaps: first the
    /// durable ones that are still cached, then those in flight, then those that wait.
    fn position_of(&self, sequence: u64) -> usize {
        let oldest_sequence = self.batches.front().map_or(0, |oldest| oldest.closed.placement.sequence);
        (sequence - oldest_sequence) as usize
    }

    /// Asks the disk to write and flush a batch whose header is finished.
    fn write_batch(&mut self, position: usize, disk: &mut dyn Disk) {
        let batch = &mut self.batches[position];
        let ticket = self.tickets.take();
        batch.ticket = Some(ticket);

        let file = batch.closed.placement.file;
        let offset = batch.closed.placement.block * self.config.block_bytes as u64;
        let length = batch.closed.length;
        assert!(offset + length as u64 <= self.config.segment_bytes, "a batch would extend {file}");
        disk.submit(DiskOperation::Write { ticket, file, offset, buffer: batch.closed.buffer(), length });
    }

    // Completions

    /// Handles a disk completion. Adds reports of newly durable records to `out`, in batch order. Returns the results
    /// of reads or of an operation on a snapshot file. May submit new operations.
    ///
    /// # Errors
    /// The WAL is poisoned, by this operation or an earlier one. The completion of a read or of an operation on a
    /// snapshot file never returns this error.
    pub fn complete(
        &mut self,
        completion: DiskCompletion,
        out: &mut Vec<Durable>,
        disk: &mut dyn Disk,
    ) -> Result<Option<Completed>, WalError> {
        let DiskCompletion { ticket, result } = completion;

        // Snapshot files are not part of the log. They track their own operations, and the host gets the result.
        if let Some(snapshot) = self.snapshot_files.ended(ticket, &result) {
            return Ok(Some(Completed::Snapshot(SnapshotDone { ticket, snapshot, result })));
        }

        match self.operation_of(ticket) {
            // A read changes no file, so its failure poisons nothing, and its result counts even in a poisoned WAL.
            Operation::ReadEntries => return Ok(Some(Completed::Reads(self.on_entries_read(result)))),
            Operation::Scrub => {
                self.on_scrub_read(result);
                return Ok(None);
            }

            Operation::Flush(position) => self.on_flush_done(position, result, out),
            Operation::CreateSegment(file) => self.on_creation_done(file, result, disk),
            Operation::RemoveSegment => self.on_removal_done(result),
            Operation::WriteReach => self.on_reach_done(result),
            Operation::Unknown => {} // ignored, even if it reports an error
        }

        self.check_poison()?;
        Ok(None)
    }

    /// Finds the operation that has this ticket.
    fn operation_of(&self, ticket: Ticket) -> Operation {
        if let Some((creating, file)) = self.segments.creating
            && creating == ticket
        {
            return Operation::CreateSegment(file);
        }
        if self.segments.removing == Some(ticket) {
            return Operation::RemoveSegment;
        }
        if self.reach.writing == Some(ticket) {
            return Operation::WriteReach;
        }
        if self.scrub.reading == Some(ticket) {
            return Operation::Scrub;
        }
        if self.reader.knows(ticket) {
            return Operation::ReadEntries;
        }

        // Search from the back, because thousands of cached batches may stand before those in flight.
        match self.batches.iter().rposition(|batch| batch.ticket == Some(ticket) && !batch.done) {
            Some(position) => Operation::Flush(position),
            None => Operation::Unknown,
        }
    }

    /// Handles the end of a batch's write and flush.
    fn on_flush_done(&mut self, position: usize, result: Result<Done, DiskError>, out: &mut Vec<Durable>) {
        let batch = &mut self.batches[position];
        let sequence = batch.closed.placement.sequence;

        // This may have been a retry. If the disk has refused it again, the batch returns to the list below.
        self.refused.retain(|refused| *refused != sequence);

        // A refused batch stays in flight, so no later one becomes durable before a tick has written it again.
        if self.repeats_refused && result.as_ref().is_err_and(rules::may_write_again) {
            batch.ticket = None;
            self.refused.push(sequence);
            return;
        }

        // Any other failure poisons the WAL, because nobody knows what the file holds after a failed flush. Even a
        // flush that succeeds is not reported from then on.
        rules::finish_flush(result, &mut batch.done, &mut self.poison);
        if self.poison.is_none() {
            self.advance_durable(out);
        }
    }

    fn on_creation_done(&mut self, file: FileNumber, result: Result<Done, DiskError>, disk: &mut dyn Disk) {
        self.segments.creating = None;
        match result {
            Ok(_) => {
                self.segments.file_created(file);
                self.make_segments(disk); // files are created one at a time, and the log may need another
            }
            Err(error) if is_shortage(&error) => self.segments.creation_refused(),
            Err(error) => self.poison(error),
        }
    }

    fn on_removal_done(&mut self, result: Result<Done, DiskError>) {
        self.segments.removing = None;
        match result {
            Ok(_) => {} // the log stopped counting the file when the removal began
            Err(error) if is_shortage(&error) => self.segments.removal_refused(),
            Err(error) => self.poison(error),
        }
    }

    fn on_reach_done(&mut self, result: Result<Done, DiskError>) {
        self.reach.writing = None;
        match result {
            Ok(_) => {}
            Err(error) if is_shortage(&error) => self.reach.forget_written(),
            Err(error) => self.poison(error),
        }
    }

    fn on_scrub_read(&mut self, result: Result<Done, DiskError>) {
        self.scrub.reading = None;
        self.scrub.read(&self.segments, result);
    }

    /// Returns the results of all reads of entries that shared the disk operation.
    fn on_entries_read(&mut self, result: Result<Done, DiskError>) -> Vec<ReadDone> {
        let buffer = match result {
            Ok(Done::Read(buffer)) => Ok(buffer),
            // Only a faulty disk answers a read without bytes. The file and the sizes in this error are placeholders.
            Ok(_) => Err(DiskError::Short { operation: "read", file: FileNumber(0).into(), done: 0, expected: 0 }),
            Err(error) => Err(error),
        };

        let bytes = buffer.as_ref().map(AsRef::as_ref);
        self.reader.completed(bytes, &self.groups)
    }

    /// Keeps the first error; nothing is reported durable from here on.
    fn poison(&mut self, error: DiskError) {
        self.poison.get_or_insert(error);
    }

    // Durable batches, and the cache

    /// Reports the batches in flight as durable, oldest first, up to the first one whose flush has not ended.
    fn advance_durable(&mut self, out: &mut Vec<Durable>) {
        while self.durable_sequence < self.submitted_sequence {
            let position = self.position_of(self.durable_sequence + 1);
            let flushed = self.batches.range(position..).map(|batch| batch.done);
            if !rules::oldest_is_durable(flushed) {
                break;
            }

            self.durable_sequence += 1;
            self.on_batch_durable(position, out);
        }

        // If one of these headers says that an old segment is not needed, its file may be overwritten from here on.
        self.segments.on_durable(self.durable_sequence);
        self.evict();
        self.check_cursors();
    }

    /// Keeps a batch that has just become durable as cache, and moves its reports, one for each group, to `out`.
    fn on_batch_durable(&mut self, position: usize, out: &mut Vec<Durable>) {
        let batch = &mut self.batches[position].closed;
        assert!(batch.placement.sequence == self.durable_sequence, "the durable sequence skipped a batch");
        assert!(self.cache_bytes >= batch.length, "a durable batch was not counted in the cache");

        // The entries stay in memory, to be applied and sent to followers. A small batch is *packed*: it is copied
        // without the padding of its last block, so that the cache holds more, and a later batch reuses its buffer.
        self.cache_bytes -= batch.length;
        if let Some(buffer) = batch.pack(&mut self.packs) {
            self.buffers.give(buffer);
        }
        self.cache_bytes += batch.held_bytes();

        self.stats.flushes += 1;
        let mut durables = std::mem::take(&mut batch.durables);
        out.append(&mut durables);
        if self.spare_durables.len() < SPARE_DURABLES_MAX {
            self.spare_durables.push(durables);
        }
    }

    /// Evicts the oldest durable batches while the cache exceeds its bound. The other batches stay even beyond the
    /// bound, because their entries cannot be read from the disk yet.
    fn evict(&mut self) {
        while self.cache_bytes > self.config.cache_bytes_max
            && let Some(oldest) = self.batches.front()
            && oldest.closed.placement.sequence <= self.durable_sequence
        {
            self.cache_bytes -= oldest.closed.held_bytes();
            if let BatchBytes::Packed(packed) = &oldest.closed.held {
                self.packs.forget(packed);
            }
            self.batches.pop_front();
        }

        assert!(self.in_flight() <= self.batches.len(), "a batch was evicted before it was durable");
        assert!(!self.batches.is_empty() || self.cache_bytes == 0, "{} bytes are held by nothing", self.cache_bytes);
    }

    /// Frees the buffers that wait for their next batch.
    pub fn free_spare_buffers(&mut self) {
        self.buffers.clear();
    }

    // Ticks

    /// Handles one tick: retries the operations that found the disk full, removes a surplus file, moves on from a
    /// damaged segment, and appends a durability mark if the log is idle.
    pub fn tick(&mut self, disk: &mut dyn Disk) {
        // Count down the pause after a refused creation or removal first, so that the tick that ends it tries again.
        self.segments.tick();
        self.retry_refused_writes(disk);
        self.make_segments(disk);

        // Give up a file that the log has too many of, and leave a segment in which damage was found.
        self.shrink(disk);
        self.go_on_retiring(disk);

        // Release the segments that became empty without a reclaim, for example because a leader replaced their
        // entries. A full log might never get the snapshot that would release them.
        self.segments.release_dead();

        self.mark_when_idle(disk);
    }

    /// Requests another segment file if fewer than `segments_ready` are free, or if none of them can be used. Files are
    /// made ahead of need, because each must be filled with zeros before a batch can go there.
    pub(crate) fn make_segments(&mut self, disk: &mut dyn Disk) {
        if self.poison.is_some() || !self.segments.wants_file(&self.config) {
            return;
        }

        let ticket = self.tickets.take();
        let file = FileNumber(self.segments.file_count());
        self.segments.creating = Some((ticket, file));

        // The zeros delay flushes, so the disk writes them slowly. The space that is left tells it when to hurry.
        let space = self.segments.space(&self.config);
        disk.submit(DiskOperation::CreateSegment { ticket, file, bytes: self.config.segment_bytes, room: space });
    }

    // Writes that the disk has refused for lack of space

    /// Makes a write that finds no space wait for a later tick, instead of poisoning the WAL. The disk must never
    /// report [`DiskError::NoSpace`] for a separate flush, which may cover other writes.
    pub fn repeat_refused_writes(&mut self) {
        self.repeats_refused = true;
    }

    /// Whether a batch waits for space on the disk. The disk is full then, not stalled.
    #[must_use]
    pub fn waits_for_space(&self) -> bool {
        !self.refused.is_empty()
    }

    /// Writes the refused batches again. They keep their headers, whose checksums the next headers may hold already.
    ///
    /// Even a write into a preallocated file can need space, if the file shares its blocks with a copy.
    fn retry_refused_writes(&mut self, disk: &mut dyn Disk) {
        if self.poison.is_some() {
            return;
        }

        for at in 0..self.refused.len() {
            let position = self.position_of(self.refused[at]);

            // A batch stays on the list while it is written again, and that may take longer than a tick.
            let is_being_written = self.batches[position].ticket.is_some();
            if !is_being_written {
                self.write_batch(position, disk);
            }
        }
    }

    // Durability marks

    /// Whether a durability mark is useful: everything is durable, too few marks say so, and there is space to spare.
    #[must_use]
    pub fn wants_mark(&self) -> bool {
        let is_empty = self.durable_sequence == 0;
        let is_all_durable = self.durable_sequence == self.accepted_sequence();
        let lacks_marks = self.marks < IDLE_MARKS;
        !is_empty && is_all_durable && lacks_marks && self.has_spare_block() && self.poison.is_none()
    }

    /// Whether the log can spare a block for a durability mark. While no file is free, a mark leaves one block for
    /// entries, and the *reserve* behind it, which a full log needs for votes and to free a segment (`append.rs`).
    fn has_spare_block(&self) -> bool {
        if self.segments.free_count() > 0 {
            return true;
        }

        let reserve_blocks = self.config.reserved_blocks() + self.more_mark_blocks();
        self.segments.blocks_left() > reserve_blocks + 1
    }

    /// Appends a durability mark if the log is idle and wants one. The host's next turn submits the mark.
    fn mark_when_idle(&mut self, disk: &mut dyn Disk) {
        self.idle.on_tick(self.accepted_sequence(), self.durable_sequence);
        if !self.idle.is_idle() || !self.wants_mark() {
            return;
        }

        // If the log refuses the mark, it stays idle, and the next tick tries again.
        if self.append_mark(disk).is_ok() {
            self.marks += 1;
            assert!(self.marks <= IDLE_MARKS);
            self.idle.on_mark(self.accepted_sequence());
        }
    }
}

/// Whether an operation lacked disk space or a file descriptor. Both can come back, so a later attempt may succeed.
fn is_shortage(error: &DiskError) -> bool {
    matches!(error, DiskError::NoSpace | DiskError::NoDescriptors)
}
