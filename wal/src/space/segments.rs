//! Which segment files hold the log, which are free, and where the next batch goes.
//!
//! ```text
//!   free (ready) --take--> log (active) --seal--> log --no live entries--> free (undeclared)
//!        ^                                                                      |
//!        +------ the batch that says so in its header is durable <-- declare ---+
//! ```
//!
//! Invariants: `log` is ordered by segment id and its last element is the active segment; a free file is written only
//! after a batch that declares its segment dead is durable; the last block of every segment is kept for its seal.
//! It does no I/O and knows no groups.
//!
//! A segment is *dead* once it has left the log. A batch *declares* that by naming a later segment as the oldest needed
//! one in its header. A *surplus* file is one whose number is `files_kept` or higher.

use std::collections::VecDeque;

use crate::config::ValidConfig;
use crate::disk::{FileNumber, Ticket};
use crate::recovery::{Recovered, RecoveredSegment, WriteCursor};

/// A segment of the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Segment {
    pub(crate) id: u64,
    pub(crate) file: FileNumber,
    /// The sequence of its first batch.
    pub(crate) first_sequence: u64,
    pub(crate) live_entries: u64,
}

/// When a free file may be written again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reusable {
    Now,
    /// When this batch is durable: it declares the segment dead.
    After(u64),
    /// No closed batch declares the segment dead yet.
    Undeclared,
}

/// A segment to write next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NextSegment {
    pub(crate) file: FileNumber,
    pub(crate) id: u64,
    /// Nothing may be written to it before this batch is durable.
    pub(crate) submit_after: u64,
}

/// The segments of a WAL.
#[derive(Debug)]
pub(crate) struct Segments {
    log: VecDeque<Segment>,
    free: VecDeque<(FileNumber, Reusable)>,
    next_id: u64,
    file_count: u32,
    segment_blocks: u64,
    pub(crate) cursor: Option<WriteCursor>,
    pub(crate) creating: Option<(Ticket, FileNumber)>,
    /// The last attempt to create a file met a full disk.
    no_space: bool,
    /// Ticks until a file may be created or removed again, after the disk has refused that.
    retry_ticks: u32,
    /// The operation that is removing the last file, if any. `file_count` already excludes that file.
    pub(crate) removing: Option<Ticket>,
    /// Files beyond this number are removed when they are free.
    pub(crate) files_kept: u32,
    /// No file is made beyond this number.
    pub(crate) files_max: u32,
}

/// Pause between two attempts to create a file on a full disk: each attempt briefly uses up the remaining space.
const RETRY_TICKS: u32 = 8;

impl Segments {
    pub(crate) fn new(config: &ValidConfig, recovered: &Recovered) -> Self {
        let log = recovered.segments.iter();
        let segments = Self {
            log: log
                .map(|&RecoveredSegment { id, file, first_sequence }| Segment {
                    id,
                    file,
                    first_sequence,
                    live_entries: 0,
                })
                .collect(),
            free: recovered.free_files.iter().map(|file| (*file, Reusable::Now)).collect(),
            next_id: recovered.next_segment_id,
            file_count: recovered.file_count,
            segment_blocks: config.segment_blocks(),
            cursor: recovered.cursor,
            creating: None,
            no_space: false,
            retry_ticks: 0,
            removing: None,
            files_kept: u32::MAX,
            files_max: if config.is_hurried() { recovered.file_count } else { config.segments_max },
        };
        segments.check();
        segments
    }

    /// Asserts the invariants. Called whenever a segment changes state.
    fn check(&self) {
        let files = self.log.len() + self.free.len();
        assert!(files == self.file_count as usize, "{files} files are used or free, there are {}", self.file_count);
        assert!(self.log.back().is_none_or(|newest| newest.id < self.next_id), "a segment id is used twice");
        debug_assert!(self.log.iter().is_sorted_by(|older, newer| older.id < newer.id));
        if let Some(cursor) = self.cursor {
            let is_newest = self.log.back().is_some_and(|newest| newest.id == cursor.segment_id);
            assert!(is_newest, "segment {} is written to and is not the newest", cursor.segment_id);
            assert!(cursor.next_block <= self.segment_blocks);
        }
    }

    /// Moves the cursor past a batch that was just closed.
    pub(crate) fn advance(&mut self, segment_id: u64, block: u64, blocks: u64) {
        let cursor = self.cursor.as_mut().expect("a batch is closed in the active segment");
        assert!((cursor.segment_id, cursor.next_block) == (segment_id, block), "a batch does not stand at the cursor");
        cursor.next_block += blocks;
        assert!(cursor.next_block <= self.segment_blocks, "a batch reaches beyond its segment");
    }

    /// Blocks left for batches in the active segment, excluding the seal's block.
    pub(crate) fn blocks_left(&self) -> u64 {
        self.cursor.map_or(0, |cursor| (self.segment_blocks - cursor.next_block).saturating_sub(1))
    }

    /// Bytes left for batches in the active segment and in files that are reusable now. A quarter of a segment is
    /// subtracted, because the log keeps a reserve and refuses entries before it reaches its last block.
    pub(crate) fn space(&self, config: &ValidConfig) -> u64 {
        let free = self.free.iter().filter(|(_, reusable)| *reusable == Reusable::Now).count() as u64;
        (self.blocks_left() * config.block_bytes as u64 + free * config.segment_bytes)
            .saturating_sub(config.segment_bytes / 4)
    }

    /// Bytes that the log can take before a segment is reclaimed, also in files that it may still make.
    pub(crate) fn spare_bytes(&self, config: &ValidConfig) -> u64 {
        let new = if self.no_space { 0 } else { self.files_max.saturating_sub(self.file_count) };
        self.blocks_left() * config.block_bytes as u64
            + (self.free.len() as u64 + u64::from(new)) * config.segment_bytes
    }

    /// The id of the oldest segment that is still needed.
    pub(crate) fn live_id(&self) -> u64 {
        self.log.front().map_or(self.next_id, |segment| segment.id)
    }

    pub(crate) fn log(&self) -> &VecDeque<Segment> {
        &self.log
    }

    pub(crate) fn free_count(&self) -> usize {
        self.free.len()
    }

    pub(crate) fn file_count(&self) -> u32 {
        self.file_count
    }

    fn find(&mut self, segment_id: u64) -> Option<&mut Segment> {
        let position = self.log.binary_search_by_key(&segment_id, |segment| segment.id).ok()?;
        self.log.get_mut(position)
    }

    pub(crate) fn file_of(&self, segment_id: u64) -> Option<FileNumber> {
        let position = self.log.binary_search_by_key(&segment_id, |segment| segment.id).ok()?;
        Some(self.log[position].file)
    }

    /// The highest id in use; every location's segment is near it.
    pub(crate) fn newest_id(&self) -> u64 {
        self.log.back().map_or(self.next_id, |segment| segment.id)
    }

    pub(crate) fn add_live(&mut self, segment_id: u64) {
        if let Some(segment) = self.find(segment_id) {
            segment.live_entries += 1;
        }
    }

    pub(crate) fn remove_live(&mut self, segment_id: u64, count: u64) {
        if let Some(segment) = self.find(segment_id) {
            assert!(segment.live_entries >= count, "an entry of segment {segment_id} was removed twice");
            segment.live_entries -= count;
        }
    }

    /// Moves the oldest segments without live entries to the free ones, in order. The newest segment stays: it holds the
    /// hard states. Returns how many moved.
    pub(crate) fn release_dead(&mut self) -> usize {
        let mut released = 0;
        while self.log.len() > 1
            && let Some(first) = self.log.front()
            && first.live_entries == 0
        {
            self.free.push_back((first.file, Reusable::Undeclared));
            self.log.pop_front();
            released += 1;
        }
        self.check();
        released
    }

    /// Whether a segment has left the log, and no closed batch says so yet.
    pub(crate) fn has_undeclared(&self) -> bool {
        self.free.iter().any(|(_, reusable)| *reusable == Reusable::Undeclared)
    }

    /// Records that the batch `sequence` was closed with the present [`Segments::live_id`] in its header. The files of
    /// all dead segments can be reused once that batch is durable.
    pub(crate) fn declare(&mut self, sequence: u64) {
        for (_, reusable) in &mut self.free {
            if *reusable == Reusable::Undeclared {
                *reusable = Reusable::After(sequence);
            }
        }
    }

    pub(crate) fn on_durable(&mut self, durable_sequence: u64) {
        for (_, reusable) in &mut self.free {
            if matches!(*reusable, Reusable::After(sequence) if sequence <= durable_sequence) {
                *reusable = Reusable::Now;
            }
        }
    }

    /// Whether a new segment could be started now. If no batch has declared a free file's segment dead, a seal must do
    /// so, and a seal needs an active segment.
    pub(crate) fn can_roll(&self) -> bool {
        self.free.iter().any(|(_, reusable)| self.cursor.is_some() || *reusable != Reusable::Undeclared)
    }

    /// Picks the next segment without taking it. `seal_sequence`: the batch that will seal the active segment, if there is
    /// one.
    pub(crate) fn next_segment(&self, seal_sequence: Option<u64>) -> Option<(usize, NextSegment)> {
        let waits = |reusable: &Reusable| match *reusable {
            Reusable::Now => Some(0),
            Reusable::After(sequence) => Some(sequence),
            Reusable::Undeclared => seal_sequence,
        };
        let candidates = self.free.iter().enumerate();
        let (position, file, submit_after) = candidates
            .filter_map(|(position, (file, reusable))| Some((position, *file, waits(reusable)?)))
            .min_by_key(|(position, file, submit_after)| (*submit_after, self.surplus(*file), *position))?;
        Some((position, NextSegment { file, id: self.next_id, submit_after }))
    }

    /// How far the number of a file is beyond the first `files_kept` files; 0 if it is one of them.
    fn surplus(&self, file: FileNumber) -> u32 {
        (file.0 + 1).saturating_sub(self.files_kept)
    }

    /// Whether the last file is surplus and holds the active segment, while the log could move on to another file.
    pub(crate) fn writes_to_surplus(&self, config: &ValidConfig) -> bool {
        let is_last = self.cursor.is_some_and(|cursor| cursor.file.0 + 1 == self.file_count);
        is_last && self.has_surplus(config) && self.free.iter().any(|(_, reusable)| *reusable == Reusable::Now)
    }

    fn has_surplus(&self, config: &ValidConfig) -> bool {
        let is_idle = self.creating.is_none() && self.removing.is_none() && self.retry_ticks == 0;
        is_idle && self.file_count > self.files_kept && self.free.len() > config.segments_ready as usize
    }

    /// Stops counting the last file and returns it, if it is free and not needed.
    pub(crate) fn take_surplus(&mut self, config: &ValidConfig) -> Option<FileNumber> {
        let last = FileNumber(self.file_count.checked_sub(1)?);
        let position = self.free.iter().position(|free| *free == (last, Reusable::Now));
        self.free.remove(position.filter(|_| self.has_surplus(config))?);
        self.file_count -= 1;
        self.check();
        Some(last)
    }

    /// Makes the last file a free file again after its removal failed: even writing the lower count to `wal.meta` needs
    /// space.
    pub(crate) fn removal_refused(&mut self) {
        self.free.push_back((FileNumber(self.file_count), Reusable::Now));
        self.file_count += 1;
        self.retry_ticks = RETRY_TICKS;
        self.check();
    }

    /// Makes the picked segment the active one.
    pub(crate) fn begin(&mut self, position: usize, next: NextSegment, first_sequence: u64) {
        assert!(self.free[position].1 != Reusable::Undeclared, "no batch declares the segment in {} dead", next.file);
        let taken = self.free.remove(position).map(|(file, _)| file);
        assert!(taken == Some(next.file) && next.id == self.next_id, "another segment was picked");
        self.next_id += 1;
        self.log.push_back(Segment { id: next.id, file: next.file, first_sequence, live_entries: 0 });
        self.cursor = Some(WriteCursor { segment_id: next.id, file: next.file, next_block: 0 });
        self.check();
    }

    /// Whether too few files are free, or none of them can be used. After a torn end, released files stay unusable until a
    /// batch in a new file declares their segments dead.
    fn lacks_files(&self, config: &ValidConfig) -> bool {
        self.free.len() < config.segments_ready as usize || !self.can_roll()
    }

    /// Whether another file should be made now.
    pub(crate) fn wants_file(&self, config: &ValidConfig) -> bool {
        // A log that has no usable segment after a torn end gets a new file even beyond `files_max`, its share of the
        // volume.
        let is_stuck = self.cursor.is_none() && !self.can_roll();
        self.creating.is_none()
            && self.removing.is_none()
            && self.retry_ticks == 0
            && self.lacks_files(config)
            && self.file_count < if is_stuck { config.segments_max } else { self.files_max }
    }

    pub(crate) fn file_created(&mut self, file: FileNumber) {
        assert!(file.0 == self.file_count, "{file} was made, and there are {} files", self.file_count);
        self.file_count += 1;
        self.free.push_back((file, Reusable::Now));
        self.no_space = false;
        self.check();
    }

    /// Records that the disk has no space for another file, and starts the pause before the next attempt.
    pub(crate) fn creation_refused(&mut self) {
        assert!(self.retry_ticks == 0, "a file was requested during the pause after a refusal");
        self.no_space = true;
        self.retry_ticks = RETRY_TICKS;
    }

    /// One tick of the host's time.
    pub(crate) fn tick(&mut self) {
        self.retry_ticks = self.retry_ticks.saturating_sub(1);
        self.no_space &= self.file_count < self.files_max || self.cursor.is_none();
    }

    /// Whether a file is needed and the disk has no space for it.
    pub(crate) fn disk_full(&self, config: &ValidConfig) -> bool {
        self.no_space && self.lacks_files(config)
    }
}
