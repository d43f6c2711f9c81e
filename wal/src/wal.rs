//! The WAL of one shard: its cursors, batches and public interface.
//!
//! Step 6a of a write: group commit.
//!
//! ```text
//!   append ----> open batch --close--> closed batches --submit--> in flight --complete--> cached --evict--> pool
//!   accepted >=                        submitted >=               durable
//! ```
//!
//! Invariants: accepted >= submitted >= durable; batches are submitted and reported durable in order of their sequence;
//! after the first failed write nothing succeeds any more. The WAL decides and never waits: it hands operations to a
//! [`Disk`] and gets their completions through [`Wal::complete`]. It does not interpret entries and has no clock.

use std::collections::VecDeque;

use crate::config::ValidConfig;
use crate::disk::{Disk, DiskError, FileNumber, Ticket, Tickets};
use crate::error::WalError;
use crate::format::reach::ReachNotes;
use crate::format::record::{Beginning, HardState, SnapshotMark};
use crate::read::index::{GroupIndex, Groups};
use crate::read::packed::Packs;
use crate::read::reader::{self, EntryReader, ReadTicket};
use crate::recovery::Recovered;
use crate::snapshots::files::SnapshotFiles;
use crate::space::scrub::SegmentScrub;
use crate::space::segments::Segments;
use crate::write::buffers::Buffers;
use crate::write::idle::IdleWatch;
use crate::write::open_batch::{ClosedBatch, Durable, OpenBatch};

/// What an append returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// The batch that holds the record: it is durable when [`Wal::durable_sequence`] has reached this.
    pub sequence: u64,
    /// Bytes of the record, padding included.
    pub length: u32,
}

/// Where the bytes of an entry are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryBytes<'a> {
    /// In memory: the whole record with its padding.
    Cached(&'a [u8]),
    /// Only on disk: [`Wal::read_entries`].
    OnDisk,
    /// Not in the log.
    Missing,
}

/// The position of a record in the segment files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordPlace {
    /// The segment file.
    pub file: FileNumber,
    /// The first byte in it.
    pub offset: u64,
    /// The whole record with its padding.
    pub bytes: usize,
}

/// How large a flush batch is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BatchSize {
    /// Bytes written, header and padding included.
    pub bytes: usize,
    /// Records in it.
    pub records: u32,
}

/// Counters since the start, and sizes now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Batches that became durable.
    pub flushes: u64,
    /// Batches submitted.
    pub batches: u64,
    /// Bytes submitted, headers and padding included.
    pub bytes_written: u64,
    /// Bytes of records accepted, padding to 8 included.
    pub record_bytes: u64,
    /// Read operations submitted.
    pub reads: u64,
    /// Bytes of batches in memory.
    pub cache_bytes: usize,
    /// Segment files.
    pub files: u32,
    /// Segments that may hold live entries.
    pub segments: usize,
    /// Free segments that can be written now or soon.
    pub pool_free: usize,
    /// Times a segment was used again.
    pub segments_recycled: u64,
    /// Times a segment was needed and none was ready.
    pub pool_empty: u64,
    /// Whether the disk lacks the space for a segment file that is needed, or for the write of a batch.
    pub disk_full: bool,
}

/// A closed batch, waiting, in flight, or kept as cache.
#[derive(Debug)]
pub(crate) struct QueuedBatch {
    pub(crate) closed: ClosedBatch,
    pub(crate) ticket: Option<Ticket>,
    pub(crate) done: bool,
}

/// A cached batch is rarely smaller than this many bytes. The estimate sizes the list of batches up front, because
/// growing the list by copying would cause a pause. The memory is not touched until it is used.
const CACHED_BATCH_BYTES: usize = 512;
/// The most batches for which that list is sized up front.
const CACHED_BATCHES_MAX: usize = 1 << 17;

/// The write-ahead log of one shard.
#[derive(Debug)]
pub struct Wal {
    pub(crate) config: ValidConfig,
    pub(crate) identity: u32,
    pub(crate) groups: Groups,
    /// The sequences of the batches in flight whose write failed for lack of disk space, and has not succeeded since.
    pub(crate) refused: Vec<u64>,
    /// Whether such a write is retried at a later tick. Otherwise it poisons the WAL.
    pub(crate) repeats_refused: bool,
    pub(crate) segments: Segments,
    pub(crate) buffers: Buffers,
    pub(crate) open: Option<OpenBatch>,
    /// Closed batches, contiguous by sequence: cached ones first, then those in flight, then those waiting.
    pub(crate) batches: VecDeque<QueuedBatch>,
    pub(crate) next_sequence: u64,
    pub(crate) submitted_sequence: u64,
    pub(crate) durable_sequence: u64,
    pub(crate) previous_crc: u32,
    /// Nothing may be written to the active segment before this batch is durable.
    pub(crate) segment_submit_after: u64,
    pub(crate) cache_bytes: usize,
    /// The cached batches that were copied out of their buffers.
    pub(crate) packs: Packs,
    pub(crate) waiting_bytes: usize,
    pub(crate) tickets: Tickets,
    /// The number of durability marks after the newest record. They are empty batches that declare the earlier ones
    /// durable.
    pub(crate) marks: u32,
    pub(crate) idle: IdleWatch,
    /// The first fatal disk error. Once it is set the WAL is *poisoned*, and accepts nothing more.
    pub(crate) poison: Option<DiskError>,
    pub(crate) reach: ReachNotes,
    pub(crate) reader: EntryReader,
    pub(crate) scrub: SegmentScrub,
    pub(crate) snapshot_files: SnapshotFiles,
    pub(crate) spare_durables: Vec<Vec<Durable>>,
    pub(crate) stats: Stats,
}

impl Wal {
    /// Resumes from the recovered state and starts preparing free segments.
    pub fn new(config: ValidConfig, recovered: Recovered, disk: &mut dyn Disk) -> Self {
        let mut wal = Self::without_new_files(config, recovered);
        wal.make_segments(disk);
        wal
    }

    /// Like [`Wal::new`], but makes no file before the first submit or tick, so that [`Wal::limit_files`] can come first.
    #[must_use]
    pub fn without_new_files(config: ValidConfig, recovered: Recovered) -> Self {
        let mut segments = Segments::new(&config, &recovered);
        let mut groups = Groups::default();
        let newest = segments.newest_id();
        for (group, found) in recovered.groups {
            let index: &mut GroupIndex = groups.entry(group).or_default();
            index.hard_state = found.hard_state;
            index.first = found.first_index();
            index.marks = found.marks;
            index.beginning = found.beginning;
            for entry in found.entries {
                segments.add_live(entry.location.segment_id(newest));
                index.locations.push_back(entry.location);
            }
            index.check();
        }
        segments.release_dead();
        let batches = VecDeque::with_capacity((config.cache_bytes_max / CACHED_BATCH_BYTES).min(CACHED_BATCHES_MAX));
        Self {
            identity: config.identity().checksum() ^ recovered.salt.expect("a log gets its salt before it is written"),
            buffers: Buffers::new(config.block_bytes),
            config,
            groups,
            segments,
            open: None,
            batches,
            next_sequence: recovered.next_sequence,
            submitted_sequence: recovered.next_sequence - 1,
            durable_sequence: recovered.next_sequence - 1,
            previous_crc: recovered.previous_crc,
            segment_submit_after: 0,
            cache_bytes: 0,
            packs: Packs::default(),
            waiting_bytes: 0,
            tickets: Tickets::default(),
            marks: 0,
            idle: IdleWatch::default(),
            poison: None,
            refused: Vec::new(),
            repeats_refused: false,
            reach: ReachNotes::after(recovered.reach, recovered.remark),
            reader: EntryReader::default(),
            scrub: SegmentScrub::default(),
            snapshot_files: SnapshotFiles::default(),
            spare_durables: Vec::new(),
            stats: Stats::default(),
        }
    }

    /// The sequence of the batch that holds the newest record.
    #[must_use]
    pub fn accepted_sequence(&self) -> u64 {
        self.next_sequence - 1
    }

    /// The last batch that was handed to the disk.
    #[must_use]
    pub fn submitted_sequence(&self) -> u64 {
        self.submitted_sequence
    }

    /// All batches up to this one are durable.
    #[must_use]
    pub fn durable_sequence(&self) -> u64 {
        self.durable_sequence
    }

    /// Whether records wait in the open batch.
    #[must_use]
    pub fn has_open_batch(&self) -> bool {
        self.open.is_some()
    }

    /// Batches handed to the disk and not yet known to be durable.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        (self.submitted_sequence - self.durable_sequence) as usize
    }

    /// The number of entry and snapshot reads that have not ended.
    #[must_use]
    pub fn reads_in_flight(&self) -> usize {
        self.reader.under_way() + self.snapshot_files.reads()
    }

    /// The size of a closed batch that is still in memory, as every batch is until it is durable.
    #[must_use]
    pub fn batch_size(&self, sequence: u64) -> Option<BatchSize> {
        let first = self.batches.front()?.closed.placement.sequence;
        let batch = self.batches.get(usize::try_from(sequence.checked_sub(first)?).ok()?)?;
        Some(BatchSize { bytes: batch.closed.length, records: batch.closed.header.record_count })
    }

    /// Whether a segment file is being made.
    #[must_use]
    pub fn is_making_segment(&self) -> bool {
        self.segments.creating.is_some()
    }

    /// Whether [`Wal::submit`] would hand a batch to the disk if there is one.
    #[must_use]
    pub fn can_submit(&self) -> bool {
        self.poison.is_none() && self.in_flight() < self.config.flushes_in_flight_max && !self.is_next_batch_held()
    }

    /// Whether a write failed.
    #[must_use]
    pub fn is_poisoned(&self) -> bool {
        self.poison.is_some()
    }

    /// The configuration.
    #[must_use]
    pub fn config(&self) -> &ValidConfig {
        &self.config
    }

    /// First and last index of a group's entries.
    #[must_use]
    pub fn entry_range(&self, group: u32) -> Option<(u64, u64)> {
        self.groups.get(&group)?.range()
    }

    /// The latest hard state accepted for a group.
    #[must_use]
    pub fn hard_state(&self, group: u32) -> Option<HardState> {
        self.groups.get(&group)?.hard_state
    }

    /// The newest two snapshot marks accepted for a group, oldest first.
    #[must_use]
    pub fn snapshot_marks(&self, group: u32) -> &[SnapshotMark] {
        self.groups.get(&group).map_or(&[], |known| &known.marks)
    }

    /// The latest beginning accepted for a group; `None`: its log never began anew.
    #[must_use]
    pub fn beginning(&self, group: u32) -> Option<Beginning> {
        self.groups.get(&group)?.beginning
    }

    /// Where the bytes of an entry are.
    #[must_use]
    pub fn entry_bytes(&self, group: u32, index: u64) -> EntryBytes<'_> {
        let Some(location) = self.groups.get(&group).and_then(|group| group.get(index)) else {
            return EntryBytes::Missing;
        };
        if let Some(open) = &self.open
            && location.is_of_batch(open.placement.sequence)
        {
            return EntryBytes::Cached(open.record(location));
        }
        let Some(front) = self.batches.front() else { return EntryBytes::OnDisk };
        let cached = self.batches.get(location.batches_after(front.closed.placement.sequence)).and_then(|batch| {
            let here = location.is_in(batch.closed.placement.segment_id);
            if here { batch.closed.record(location, self.config.block_bytes, &self.packs) } else { None }
        });
        cached.map_or(EntryBytes::OnDisk, EntryBytes::Cached)
    }

    /// Queues a read of a group's entries: contiguous from `first_index`, at least one, at most `bytes_max` bytes. It
    /// returns fewer if they lie far apart. [`Wal::submit`] starts it, and [`Wal::complete`] returns the result.
    /// Callers must bound their reads that have not ended.
    ///
    /// # Errors
    /// The first entry is not in the log, or not flushed yet (then it is in the cache).
    pub fn read_entries(&mut self, group: u32, first_index: u64, bytes_max: usize) -> Result<ReadTicket, WalError> {
        let found = self.groups.get(&group).and_then(|known| Some((known, known.get(first_index)?)));
        let (known, first) = found.ok_or(WalError::Missing { group, index: first_index })?;
        if !first.is_durable(self.durable_sequence) {
            return Err(WalError::NotFlushed { group, index: first_index });
        }
        let locations = reader::plan(known, first_index, bytes_max, self.durable_sequence, &self.segments);
        Ok(self.reader.queue(group, first_index, locations, &self.segments))
    }

    /// The position of an entry on disk, whether or not it is written yet.
    #[must_use]
    pub fn entry_place(&self, group: u32, index: u64) -> Option<RecordPlace> {
        let location = self.groups.get(&group)?.get(index)?;
        let file = self.segments.file_of(location.segment_id(self.segments.newest_id()))?;
        Some(RecordPlace { file, offset: location.offset(), bytes: location.padded() })
    }

    /// Counters and sizes.
    #[must_use]
    pub fn stats(&self) -> Stats {
        Stats {
            cache_bytes: self.cache_bytes,
            files: self.segments.file_count(),
            segments: self.segments.log().len(),
            pool_free: self.segments.free_count(),
            disk_full: self.segments.disk_full(&self.config) || !self.refused.is_empty(),
            ..self.stats
        }
    }

    /// Asserts the relations between the cursors. Called whenever one moves.
    pub(crate) fn check_cursors(&self) {
        assert!(self.durable_sequence <= self.submitted_sequence, "a batch is durable that was not submitted");
        assert!(self.submitted_sequence < self.next_sequence, "a batch was submitted that does not exist");
        assert!(self.in_flight() <= self.config.flushes_in_flight_max);
        let newest = self.open.as_ref().map(|open| open.placement.sequence);
        let newest = newest.or_else(|| self.batches.back().map(|batch| batch.closed.placement.sequence));
        assert!(newest.is_none_or(|newest| newest == self.accepted_sequence()), "a batch got lost");
    }

    /// Whether the counters match a full recount over all batches and segments.
    pub(crate) fn counts_are_right(&self) -> bool {
        let held: usize = self.batches.iter().map(|batch| batch.closed.held_bytes()).sum();
        // A batch that found no space has no ticket either, but it was submitted.
        let unwritten = self.batches.iter().filter(|batch| batch.ticket.is_none());
        let waiting = unwritten.filter(|batch| !self.refused.contains(&batch.closed.placement.sequence));
        let waiting: usize = waiting.map(|batch| batch.closed.length).sum();
        let live: u64 = self.segments.log().iter().map(|segment| segment.live_entries).sum();
        let entries: usize = self.groups.values().map(|group| group.locations.len()).sum();
        (self.cache_bytes, self.waiting_bytes, live) == (held, waiting, entries as u64)
    }

    pub(crate) fn check_poison(&self) -> Result<(), WalError> {
        match &self.poison {
            None => Ok(()),
            Some(cause) => Err(WalError::Poisoned { cause: cause.clone() }),
        }
    }
}
