//! Group commit: handing batches to the disk, and reporting what became durable.
//!
//! Data path 6a/9.
//! A batch holds the records that arrived while earlier flushes were in flight; up to `flushes_in_flight_max` overlap.
//! Invariants: a header says what was durable when its batch was submitted; completions are reported in sequence order
//! even if the disk completes out of order; the first error poisons the WAL. Only operations that failed for lack of
//! disk space are retried, on the host's ticks.

use super::open_batch::{BatchBytes, Durable};
use crate::disk::{Disk, DiskCompletion, DiskError, DiskOperation, Done, FileNumber};
use crate::error::WalError;
use crate::format::reach::ReachNotes;
use crate::read::reader::ReadDone;
use crate::rules;
use crate::snapshots::files::SnapshotDone;
use crate::wal::Wal;

/// Ticks without a new record after which a log is idle.
const IDLE_TICKS: u32 = 3;

/// The number of durability marks that an idle log writes: empty batches that declare the earlier batches durable. With
/// two, damage to the last record and one mark is still distinguishable from a torn write.
const IDLE_MARKS: u32 = 2;

/// The completion of an operation that the host requested.
#[derive(Debug)]
pub enum Completed<B> {
    /// The reads of entries that shared one disk operation, oldest first.
    Reads(Vec<ReadDone>),
    /// An operation on a snapshot file.
    Snapshot(SnapshotDone<B>),
}

impl<D: Disk> Wal<D> {
    /// Submits waiting batches up to the limit of flushes in flight: closed batches first, then the open one. Returns
    /// how many were submitted. It also starts queued reads, even if the WAL is poisoned.
    ///
    /// # Errors
    /// The WAL is poisoned.
    pub fn submit(&mut self, disk: &mut D) -> Result<usize, WalError> {
        if let Some(read) = self.reader.start(self.config.block_bytes as u64, &mut self.tickets) {
            self.stats.reads += 1;
            disk.submit(read);
        }
        self.check_poison()?;
        let mut submitted = 0;
        while self.in_flight() < self.config.flushes_in_flight_max {
            let waiting = self.open.as_ref().map_or(self.next_sequence, |open| open.placement.sequence);
            if self.submitted_sequence + 1 == waiting {
                match &self.open {
                    Some(open) if !open.is_empty() => self.close_open(),
                    _ => break,
                }
            }
            if !self.submit_next(disk) {
                break;
            }
            submitted += 1;
        }
        self.check_cursors();
        self.make_segments(disk);
        Ok(submitted)
    }

    /// Submits the oldest waiting batch; `false` if its segment may not be written yet.
    fn submit_next(&mut self, disk: &mut D) -> bool {
        let Some(front) = self.batches.front() else { return false };
        let sequence = self.submitted_sequence + 1;
        let position = (sequence - front.closed.placement.sequence) as usize;
        let batch = &mut self.batches[position];
        if batch.closed.placement.submit_after > self.durable_sequence {
            return false;
        }
        assert!(batch.ticket.is_none() && batch.closed.placement.sequence == sequence, "batch {sequence} is next");
        self.previous_crc = batch.closed.seal_header(self.durable_sequence, self.previous_crc);
        let length = batch.closed.length;
        self.write(position, disk);
        self.submitted_sequence = sequence;
        assert!(self.waiting_bytes >= length, "{length} bytes were submitted, and fewer waited");
        self.waiting_bytes -= length;
        self.stats.batches += 1;
        self.stats.bytes_written += length as u64;
        true
    }

    /// Hands a batch whose header is sealed to the disk.
    fn write(&mut self, position: usize, disk: &mut D) {
        let (batch, ticket) = (&mut self.batches[position], self.tickets.take());
        batch.ticket = Some(ticket);
        let (file, length) = (batch.closed.placement.file, batch.closed.length);
        let offset = batch.closed.placement.block * self.config.block_bytes as u64;
        assert!(offset + length as u64 <= self.config.segment_bytes, "a batch would extend {file}");
        disk.submit(DiskOperation::Write { ticket, file, offset, buffer: batch.closed.buffer(), length });
    }

    /// Retries the writes of the batches that failed for lack of disk space.
    fn write_refused(&mut self, disk: &mut D) {
        let first = self.batches.front().map_or(0, |front| front.closed.placement.sequence);
        for at in 0..self.refused.len() {
            let position = (self.refused[at] - first) as usize;
            if self.batches[position].ticket.is_none() && self.poison.is_none() {
                self.write(position, disk);
            }
        }
    }

    /// Makes a write that finds no space wait for a later tick, instead of poisoning the WAL. The disk must never report
    /// [`DiskError::NoSpace`] for a separate flush, which may cover other writes.
    #[doc(hidden)]
    pub fn repeat_refused_writes(&mut self) {
        self.repeats_refused = true;
    }

    /// Whether a batch waits for space on the disk. The disk is full then, not stalled.
    #[doc(hidden)]
    #[must_use]
    pub fn waits_for_space(&self) -> bool {
        !self.refused.is_empty()
    }

    /// Handles a disk completion. Adds reports of newly durable records to `out`, in batch order. Returns the results
    /// of reads or of an operation on a snapshot file. May submit new operations.
    ///
    /// # Errors
    /// A write failed, now or before: the WAL is poisoned.
    pub fn complete(
        &mut self,
        completion: DiskCompletion<D::Buffer>,
        out: &mut Vec<Durable>,
        disk: &mut D,
    ) -> Result<Option<Completed<D::Buffer>>, WalError> {
        let DiskCompletion { ticket, result } = completion;
        if let Some(snapshot) = self.snapshot_files.ended(ticket, &result) {
            return Ok(Some(Completed::Snapshot(SnapshotDone { ticket, snapshot, result })));
        }
        if let Some((creating, file)) = self.segments.creating
            && creating == ticket
        {
            self.segments.creating = None;
            match result {
                Ok(_) => {
                    self.segments.file_created(file);
                    self.make_segments(disk);
                }
                Err(DiskError::NoSpace | DiskError::NoDescriptors) => self.segments.creation_refused(),
                Err(error) => self.poison(error),
            }
            return self.check_poison().map(|()| None);
        }
        if self.segments.removing.take_if(|removing| *removing == ticket).is_some() {
            match result {
                Ok(_) => {}
                Err(DiskError::NoSpace | DiskError::NoDescriptors) => self.segments.removal_refused(),
                Err(error) => self.poison(error),
            }
            return self.check_poison().map(|()| None);
        }
        if self.reach.writing.take_if(|writing| *writing == ticket).is_some() {
            match result {
                Ok(_) => {}
                Err(DiskError::NoSpace | DiskError::NoDescriptors) => self.reach = ReachNotes::default(), // try again
                Err(error) => self.poison(error),
            }
            return self.check_poison().map(|()| None);
        }
        if self.scrub.reading.take_if(|reading| *reading == ticket).is_some() {
            self.scrub.read(&self.segments, result);
            return Ok(None);
        }
        if self.reader.knows(ticket) {
            let buffer = match result {
                Ok(Done::Read(buffer)) => Ok(buffer),
                Ok(_) => Err(DiskError::Short { operation: "read", file: FileNumber(0).into(), done: 0, expected: 0 }),
                Err(error) => Err(error),
            };
            let reads = self.reader.completed(buffer.as_ref().map(AsRef::as_ref), &self.groups);
            return Ok(Some(Completed::Reads(reads)));
        }
        let in_flight =
            self.batches.iter_mut().rev().filter(|batch| batch.ticket == Some(ticket)).find(|batch| !batch.done);
        let Some(batch) = in_flight else { return self.check_poison().map(|()| None) };
        let sequence = batch.closed.placement.sequence;
        self.refused.retain(|refused| *refused != sequence);
        if self.repeats_refused && result.as_ref().is_err_and(rules::may_write_again) {
            batch.ticket = None;
            self.refused.push(sequence);
            return self.check_poison().map(|()| None);
        }
        rules::finish_flush(result, &mut batch.done, &mut self.poison);
        self.check_poison()?;
        self.advance_durable(out);
        Ok(None)
    }

    /// Keeps the first error; nothing is reported durable from here on.
    fn poison(&mut self, error: DiskError) {
        self.poison.get_or_insert(error);
    }

    fn advance_durable(&mut self, out: &mut Vec<Durable>) {
        let Some(front) = self.batches.front() else { return };
        let first = front.closed.placement.sequence;
        while self.durable_sequence < self.submitted_sequence {
            let position = (self.durable_sequence + 1 - first) as usize;
            if !rules::oldest_is_durable(self.batches.range(position..).map(|batch| batch.done)) {
                break;
            }
            let batch = &mut self.batches[position];
            self.durable_sequence += 1;
            assert!(batch.closed.placement.sequence == self.durable_sequence, "the durable sequence skipped a batch");
            assert!(self.cache_bytes >= batch.closed.length, "a durable batch was not counted in the cache");
            self.cache_bytes -= batch.closed.length;
            if let Some(buffer) = batch.closed.pack(&mut self.packs) {
                self.buffers.give(buffer);
            }
            self.cache_bytes += batch.closed.held_bytes();
            self.stats.flushes += 1;
            let mut durables = std::mem::take(&mut batch.closed.durables);
            out.append(&mut durables);
            if self.spare_durables.len() < 64 {
                self.spare_durables.push(durables);
            }
        }
        self.segments.on_durable(self.durable_sequence);
        self.evict();
        self.check_cursors();
    }

    /// Evicts the oldest durable batches while the cache exceeds its bound.
    fn evict(&mut self) {
        while self.cache_bytes > self.config.cache_bytes_max
            && let Some(front) = self.batches.front()
            && front.closed.placement.sequence <= self.durable_sequence
            && let Some(batch) = self.batches.pop_front()
        {
            self.cache_bytes -= batch.closed.held_bytes();
            if let BatchBytes::Packed(packed) = batch.closed.held {
                self.packs.forget(&packed);
            }
        }
        assert!(self.in_flight() <= self.batches.len(), "a batch was evicted before it was durable");
        assert!(!self.batches.is_empty() || self.cache_bytes == 0, "{} bytes are held by nothing", self.cache_bytes);
    }

    /// Frees the buffers that wait for their next batch.
    #[doc(hidden)]
    pub fn free_spare_buffers(&mut self) {
        self.buffers.clear();
    }

    /// Requests another segment file if fewer than `segments_ready` are free, or if none of them can be used.
    pub(crate) fn make_segments(&mut self, disk: &mut D) {
        if self.poison.is_some() || !self.segments.wants_file(&self.config) {
            return;
        }
        let ticket = self.tickets.take();
        let file = FileNumber(self.segments.file_count());
        self.segments.creating = Some((ticket, file));
        let space = self.segments.space(&self.config);
        disk.submit(DiskOperation::CreateSegment { ticket, file, bytes: self.config.segment_bytes, room: space });
    }

    /// Handles one tick: retries the operations that found the disk full, removes a surplus file, moves on from a
    /// damaged segment, and appends a durability mark if the log is idle.
    pub fn tick(&mut self, disk: &mut D) {
        self.segments.tick();
        self.write_refused(disk);
        self.make_segments(disk);
        self.shrink(disk);
        self.go_on_retiring(disk);
        // Release the segments that became empty without a reclaim, for example because a leader replaced their
        // entries.
        self.segments.release_dead();
        self.mark_when_idle(disk);
    }

    /// Whether a durability mark is useful: everything is durable, too few marks say so, and there is space to spare.
    #[must_use]
    pub fn wants_mark(&self) -> bool {
        let durable = self.durable_sequence;
        let spare = self.segments.free_count() > 0
            || self.segments.blocks_left() > self.config.reserved_blocks() + self.more_mark_blocks() + 1;
        durable > 0 && durable == self.accepted_sequence() && self.marks < IDLE_MARKS && spare && self.poison.is_none()
    }

    /// Appends a durability mark if nothing was added to the log for `IDLE_TICKS` ticks; the host's next turn submits
    /// the mark.
    fn mark_when_idle(&mut self, disk: &mut D) {
        let newest = self.accepted_sequence();
        let (before, ticks) = self.idle;
        let idle = self.durable_sequence == newest && before == newest;
        self.idle = (newest, if idle { ticks.saturating_add(1) } else { 0 });
        if self.idle.1 < IDLE_TICKS || !self.wants_mark() {
            return;
        }
        if self.append_mark(disk).is_ok() {
            self.marks += 1;
            assert!(self.marks <= IDLE_MARKS);
            self.idle = (self.accepted_sequence(), IDLE_TICKS); // the second follows once this one is durable
        }
    }
}
