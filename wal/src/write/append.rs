//! Appends records to the open batch: entries built in place, entries received from a leader, and hard states.
//!
//! Steps 4 and 6a of a write: batching, and group commit.
//!
//! # The problem
//!
//! All groups of a shard share one log. The log is a chain of *segments*, files of a fixed size, and a segment is a row
//! of *batches*, each of whole blocks. An append copies its record into the *open batch*, the buffer that a later flush
//! writes (`group_commit.rs`). If the record does not fit there, the append closes that batch and opens the next. If
//! that one does not fit into the active segment, the log *rolls*: a last batch, the *seal*, names a free file, and the
//! log continues there.
//!
//! Besides its entries, a group has three kinds of records:
//!
//! - A *hard state* is its current term and vote.
//! - A *snapshot mark* says that a snapshot file covers its entries up to an index, so that they may be dropped.
//! - A *beginning* says that its log starts over, because the replica was created or dropped.
//!
//! When no file is free, the log cannot roll, and fills up. But a segment becomes free only when its entries are
//! covered or replaced, and that takes further records. If entries could use every block, the log would stay full
//! for ever, and its replicas could not even vote.
//!
//! # The reserve
//!
//! So while no file is free, the last blocks of the active segment are a *reserve*. With the default sizes and 10
//! groups, it has 88 of the segment's 16,384 blocks:
//!
//! ```text
//!                                            |<----------- the reserve ----------->|
//!   | batches so far | ...                   | for hard states  | for freeing      | seal |
//!                                            | 48 blocks        | 40 blocks        | 1    |
//!   entries          ----------------------->|                  |                  |
//!   hard states      ------------------------------------------>|                  |
//!   snapshot marks, beginnings, cuts --------------------------------------------->|
//! ```
//!
//! With 60 blocks left, an entry gets [`WalError::Full`], while a vote is still accepted. With 40 left, only the
//! records that can free a segment are accepted. As soon as a file is free, every record may use every block but the
//! seal's.
//!
//! A *cut* is an entry without payload that replaces a *stale tail*: uncommitted entries that conflict with the
//! leader's log. No snapshot covers those, so they would keep their segment in use. See [`Wal::make_space_to_shrink`].
//!
//! # Invariants
//!
//! - A record goes from the caller straight into the buffer of its batch. Its position on disk is final at once.
//! - An entry replaces its group's entries from its index on, both in memory and in recovery.
//! - The first batch of a segment begins with the latest hard state, the latest beginning and the newest two snapshot
//!   marks of every group. So older segments never hold the only copy, and can be reused.
//! - This module submits nothing to the disk. It asks the disk only for buffers.

use super::open_batch::{BatchPlacement, Durable, OpenBatch, Purpose, hard_state_bytes};
use crate::config::ValidConfig;
use crate::disk::Disk;
use crate::error::WalError;
use crate::format::batch::{self, FLAG_SEAL};
use crate::format::record::{
    self, BEGINNING_BYTES, FLAG_MEMBERSHIP, HARD_STATE_BYTES, HardState, RecordError, RecordHeader, RecordKind,
    SNAPSHOT_MARK_BYTES,
};
use crate::read::index::GroupIndex;
use crate::read::locations::Location;
use crate::recovery::WriteCursor;
use crate::space::segments::NextSegment;
use crate::wal::{Appended, QueuedBatch, Wal};

/// The blocks that the cut of a stale tail takes: two for the copies of a new term, and one for the empty entry.
const CUT_BLOCKS: u64 = 3;

/// A seal is one short record in a batch of its own.
const SEAL_BLOCKS: u64 = 1;

/// The space that an append needs.
#[derive(Clone, Copy)]
pub(crate) struct SpaceNeeded {
    /// The bytes of its records other than hard states, with their padding.
    pub(crate) bytes: usize,
    /// Hard states are counted apart, because a batch holds each twice, in different blocks. A vote then survives the
    /// loss of one block.
    pub(crate) hard_states: usize,
    /// How far into the reserve the records may reach.
    pub(crate) purpose: Purpose,
}

/// The sizes of the two parts of the reserve, in blocks. The head of this file draws them.
#[derive(Clone, Copy)]
struct Reserve {
    for_hard_states: u64,
    for_freeing: u64,
}

impl Reserve {
    fn new(config: &ValidConfig, groups: usize) -> Self {
        // The smallest reserve is an eighth of a segment, and at most 64 blocks. A quarter of it is for freeing.
        let least_blocks = config.reserved_blocks();
        let least_for_freeing = (least_blocks / 4).max(1);

        // That part grows with the groups, because all of them may have entries in the oldest segment. Each may need a
        // batch of its own for the mark of a new snapshot, and before that for a new term and for a cut. The two bounds
        // keep a log with many groups from reserving its whole segment.
        let for_marks = groups as u64;
        let for_cuts = (groups as u64 * CUT_BLOCKS).min(config.segment_blocks() / 64);
        let for_all_groups = (for_marks + for_cuts).min(config.segment_blocks() * 2 / 3);

        Self { for_hard_states: least_blocks - least_for_freeing, for_freeing: for_all_groups.max(least_for_freeing) }
    }

    fn blocks(self) -> u64 {
        self.for_hard_states + self.for_freeing
    }

    /// The blocks that a record with this purpose must leave to others.
    fn kept_from(self, purpose: Purpose) -> u64 {
        match purpose {
            Purpose::Entry => self.blocks(),
            Purpose::HardState => self.for_freeing,
            Purpose::SnapshotMark => 0,
        }
    }
}

/// The size of what the first batch of a segment repeats of all groups; see [`Wal::carry_forward`].
#[derive(Clone, Copy)]
struct Carried {
    hard_states: usize,
    /// The bytes of snapshot marks and beginnings.
    bytes: usize,
}

impl Carried {
    const NOTHING: Self = Self { hard_states: 0, bytes: 0 };
}

impl Wal {
    // The entries of a leader, which are built in place

    /// Begins an entry. The caller then passes its payload, at most `payload_bytes`, to [`Wal::put`] in pieces.
    ///
    /// # Errors
    /// The log or its backlog is full, the entry is too large or out of order, or the WAL is poisoned. No entry is
    /// begun in these cases.
    pub fn begin_entry(
        &mut self,
        group: u32,
        term: u64,
        index: u64,
        payload_bytes: usize,
        disk: &mut dyn Disk,
    ) -> Result<(), WalError> {
        self.begin(entry_header(group, term, index), payload_bytes, disk)
    }

    /// Makes space for the whole entry at once, so that neither [`Wal::put`] nor [`Wal::finish_entry`] can be refused.
    fn begin(&mut self, header: RecordHeader, payload_bytes: usize, disk: &mut dyn Disk) -> Result<(), WalError> {
        self.prepare_for_entry(header.group, header.index, record::HEADER_BYTES + payload_bytes, disk)?;

        let open = self.open.as_mut().expect("space was made");
        open.begin_entry(payload_bytes, header);
        Ok(())
    }

    /// Adds bytes to the payload of the entry that was begun.
    ///
    /// # Panics
    /// If no entry was begun, or the payload exceeds the announced length.
    #[inline]
    pub fn put(&mut self, bytes: &[u8]) {
        self.open.as_mut().expect("no entry was begun").put(bytes);
    }

    /// Completes the entry that was begun; `count` is the number of requests in it. Only this call makes it part of its
    /// group's log.
    ///
    /// # Panics
    /// If none was begun.
    pub fn finish_entry(&mut self, count: u16) -> Appended {
        let open = self.open.as_mut().expect("no entry was begun");
        let (header, location) = open.finish_entry(count);
        self.index_entry(header.group, header.term, header.index, location)
    }

    /// Appends an entry that carries a configuration of the group instead of requests. Recovery returns its payload.
    ///
    /// # Errors
    /// The same as for [`Wal::begin_entry`].
    pub fn append_membership(
        &mut self,
        group: u32,
        term: u64,
        index: u64,
        payload: &[u8],
        disk: &mut dyn Disk,
    ) -> Result<Appended, WalError> {
        let header = RecordHeader { flags: FLAG_MEMBERSHIP, ..entry_header(group, term, index) };
        self.begin(header, payload.len(), disk)?;
        self.put(payload);
        Ok(self.finish_entry(0))
    }

    // Entries that are complete records already

    /// Verifies and appends one entry record as received from the leader: header, payload and padding.
    ///
    /// # Errors
    /// The bytes are not exactly one intact entry record. The other errors are those of [`Wal::begin_entry`].
    pub fn append_record(&mut self, bytes: &[u8], disk: &mut dyn Disk) -> Result<Appended, WalError> {
        let (view, consumed) = record::parse(bytes)?.ok_or(RecordError::Unexpected)?;

        // The bytes go into the log unchanged. So a leader could otherwise write a vote, a mark or a seal there.
        let is_one_entry = consumed == bytes.len() && view.kind == RecordKind::Entry && view.index != 0;
        if !is_one_entry {
            return Err(WalError::Record(RecordError::Unexpected));
        }

        self.append_verified(bytes, disk)
    }

    /// Like [`Wal::append_record`], for a record that the caller has verified in the same way.
    pub fn append_verified(&mut self, bytes: &[u8], disk: &mut dyn Disk) -> Result<Appended, WalError> {
        let RecordHeader { group, term, index, length, .. } = record::header(bytes);
        self.prepare_for_entry(group, index, length as usize, disk)?;

        let open = self.open.as_mut().expect("space was made");
        let location = open.push_record(bytes);
        Ok(self.index_entry(group, term, index, location))
    }

    /// The most bytes that [`Wal::rewrite`] accepts. It places its records like a single one, so the size limit of one
    /// record applies.
    #[must_use]
    pub fn rewrite_bytes_max(&self) -> usize {
        self.config.record_bytes_max
    }

    /// Appends the last entries of a group again, as they were read, so that they stop keeping an old segment in use.
    pub fn rewrite(&mut self, mut records: &[u8], disk: &mut dyn Disk) -> Result<(), WalError> {
        // All must share one batch. The first entry replaces the later ones, so a crash between two batches would lose
        // those.
        let first = record::header(records);
        self.prepare_for_entry(first.group, first.index, records.len(), disk)?;

        let range_before = self.entry_range(first.group);
        while !records.is_empty() {
            let (bytes, rest) = records.split_at(record::padded_record_length(records));
            let RecordHeader { group, term, index, .. } = record::header(bytes);
            let open = self.open.as_mut().expect("space was made");
            let location = open.push_record(bytes);
            self.index_entry(group, term, index, location);
            records = rest;
        }
        assert!(self.entry_range(first.group) == range_before, "a rewrite has changed which entries there are");

        // The old copies may have been the last entries in use in the oldest segment.
        self.segments.release_dead();
        Ok(())
    }

    // What every entry goes through

    /// Checks that the log accepts an entry record of `length` bytes at `index`, and makes space for it.
    fn prepare_for_entry(
        &mut self,
        group: u32,
        index: u64,
        length: usize,
        disk: &mut dyn Disk,
    ) -> Result<(), WalError> {
        // A new group is known from here on, even if its entry is refused.
        let known = self.groups.entry(group).or_default();
        check_order(known, group, index)?;
        self.check_poison()?;
        if length > self.config.record_bytes_max {
            return Err(WalError::RecordTooLarge { bytes: length, bytes_max: self.config.record_bytes_max });
        }

        // This bound is one batch above that of `has_room`. Entries for which it has promised space must not be
        // refused, and their batches add headers and padding to the backlog.
        let bytes = length.next_multiple_of(record::ALIGNMENT);
        let backlog_limit = self.config.backlog_bytes_max + self.config.batch_bytes_max;
        if self.backlog_bytes() + bytes > backlog_limit {
            return Err(WalError::Backlog { bytes_max: self.config.backlog_bytes_max });
        }

        self.make_space(SpaceNeeded { bytes, hard_states: 0, purpose: Purpose::Entry }, disk)
    }

    /// Adds an entry of the open batch to the index in memory, replacing its group's entries from `index` on.
    fn index_entry(&mut self, group: u32, term: u64, index: u64, location: Location) -> Appended {
        let newest_segment = self.segments.newest_id();
        let known = self.groups.entry(group).or_default();

        // Replaced entries are not erased on disk, because recovery drops them by the same rule. They only stop being
        // *live*, that is, keeping their segment in use.
        while known.next() > index {
            let replaced = known.locations.pop_back().expect("the log is that long");
            self.segments.remove_live(replaced.segment_id(newest_segment), 1);
        }

        assert!(known.next() == index, "entry {index} does not follow the one before, {} would", known.next());
        assert!(location.is_in(newest_segment), "a new entry is not in the newest segment");
        known.locations.push_back(location);
        self.segments.add_live(newest_segment);
        self.note_record(group).entry = Some((term, index));

        let length = location.padded();
        self.stats.record_bytes += length as u64;
        let sequence = self.open.as_ref().map_or(0, |open| open.placement.sequence);
        Appended { sequence, length: length as u32 }
    }

    /// Notes that the open batch has a record of `group`. Returns the group's *summary* for the caller to fill in: the
    /// report that the host gets when the batch is durable.
    pub(crate) fn note_record(&mut self, group: u32) -> &mut Durable {
        // The durability marks so far say nothing about this record, so an idle log must write new ones.
        self.marks = 0;

        // A group has one summary per batch. It remembers where its latest one is, so no append searches the list.
        let open = self.open.as_mut().expect("a batch is open");
        let sequence = open.placement.sequence;
        let known = self.groups.entry(group).or_default();
        let (summary_sequence, summary_position) = &mut known.summary;
        if *summary_sequence != sequence {
            *summary_sequence = sequence;
            *summary_position = open.durables.len() as u32;
            open.durables.push(Durable { sequence, group, entry: None, hard_state: None, snapshot: None });
        }

        let summary = &mut open.durables[*summary_position as usize];
        assert!(summary.group == group, "the summary belongs to another group");
        summary
    }

    // Records that may use the reserve

    /// Appends a group's current term and vote. A full backlog does not hold it up.
    ///
    /// # Errors
    /// The log is full, or the WAL is poisoned. Some blocks are reserved for hard states, so that this works for a
    /// while when entries are refused.
    pub fn append_hard_state(
        &mut self,
        group: u32,
        current_term: u64,
        voted_for: Option<u64>,
        disk: &mut dyn Disk,
    ) -> Result<Appended, WalError> {
        self.check_poison()?;
        self.make_space(SpaceNeeded { bytes: 0, hard_states: 1, purpose: Purpose::HardState }, disk)?;

        let state = HardState { current_term, voted_for };
        let open = self.open.as_mut().expect("space was made");
        open.push_hard_state(group, state);
        let sequence = open.placement.sequence;

        // Every later segment repeats the state from this copy in memory.
        self.groups.entry(group).or_default().hard_state = Some(state);
        self.note_record(group).hard_state = Some((current_term, voted_for));
        self.stats.record_bytes += HARD_STATE_BYTES as u64;
        Ok(Appended { sequence, length: HARD_STATE_BYTES as u32 })
    }

    /// Appends a durability mark: an empty batch whose header declares the earlier batches durable. Until some header
    /// does so, damage to a batch looks like a torn write. [`Wal::tick`] writes these marks when the log is idle.
    ///
    /// # Errors
    /// The log is full, or the WAL is poisoned.
    pub fn append_mark(&mut self, disk: &mut dyn Disk) -> Result<Appended, WalError> {
        self.check_poison()?;

        // A batch needs a record, so the mark is a *filler*: a record header that means nothing.
        let bytes = record::HEADER_BYTES;
        self.make_space(SpaceNeeded { bytes, hard_states: 0, purpose: Purpose::HardState }, disk)?;

        let open = self.open.as_mut().expect("space was made");
        open.push_mark();
        Ok(Appended { sequence: open.placement.sequence, length: bytes as u32 })
    }

    /// Makes space for an entry without payload, and for a hard state if `has_hard_state`. Returns whether the log
    /// takes these records now. The caller then appends them in the usual way.
    ///
    /// They may use the whole reserve, like a snapshot mark. Call this only for records that free the oldest segment.
    pub fn make_space_to_shrink(&mut self, has_hard_state: bool, disk: &mut dyn Disk) -> bool {
        // The append of the entry checks both, and must not fail after a promise.
        if self.poison.is_some() || self.backlog_bytes() > self.config.backlog_bytes_max {
            return false;
        }

        // One record header is the entry, and the other is the filler below.
        let bytes = 2 * record::HEADER_BYTES;
        let space = SpaceNeeded { bytes, hard_states: has_hard_state.into(), purpose: Purpose::SnapshotMark };
        if self.make_space(space, disk).is_err() {
            return false;
        }

        // The usual appends obey the batch's limits for entries and hard states, which keep them out of this part of
        // the reserve. Raise those limits just as far as these records need.
        let open = self.open.as_mut().expect("space was made");
        let blocks = self.config.blocks(open.closing_bytes(space.bytes, space.hard_states));
        open.placement.allow_for_all(blocks);

        // The caller may find that it has nothing to append after all, and a batch needs a record.
        if open.is_empty() {
            open.push_mark();
        }
        true
    }

    // Is there space? A replica asks first, because it stops the node if the log refuses what Raft has accepted.

    /// Whether entry records totalling `bytes` (padding included) would be accepted now. The answer errs on the safe
    /// side: an append may succeed although it is `false`.
    #[must_use]
    pub fn has_room(&self, bytes: usize) -> bool {
        if self.poison.is_some() || self.backlog_bytes() + bytes > self.config.backlog_bytes_max {
            return false;
        }

        let blocks = self.config.blocks_of_entries(bytes, self.groups.len());
        if self.fits_behind_open_batch(blocks, Purpose::Entry) {
            return true;
        }

        // A free file helps only if the entries fit beside what its first batch repeats of all groups.
        self.segments.can_roll() && self.config.segment_takes(bytes, self.groups.len())
    }

    /// Whether a hard state would be accepted now. It may use reserved blocks that entries cannot. The answer errs on
    /// the safe side, like that of [`Wal::has_room`].
    #[must_use]
    pub fn has_room_for_hard_state(&self) -> bool {
        if self.poison.is_some() {
            return false;
        }

        // Assume the largest batch: one with the state of every known group, and of one that is new.
        let bytes = batch::HEADER_BYTES + self.config.carried_bytes_max(self.groups.len() + 1);
        self.fits_behind_open_batch(self.config.blocks(bytes), Purpose::HardState) || self.segments.can_roll()
    }

    /// Whether a snapshot mark would be accepted now. It may use the whole reserve.
    #[must_use]
    pub fn has_room_for_snapshot_mark(&self) -> bool {
        if self.poison.is_some() {
            return false;
        }

        // At worst the mark needs a batch of its own, which takes one block.
        self.fits_behind_open_batch(1, Purpose::SnapshotMark) || self.segments.can_roll()
    }

    /// The *backlog*: the bytes of the batches that are not submitted to the disk yet.
    #[must_use]
    pub fn backlog_bytes(&self) -> usize {
        self.waiting_bytes + self.open.as_ref().map_or(0, OpenBatch::used)
    }

    /// Whether the active segment has `blocks` for this purpose, after the open batch if there is one.
    fn fits_behind_open_batch(&self, blocks: u64, purpose: Purpose) -> bool {
        // `blocks_left` still includes the blocks of the open batch, whose size is known only when it is closed.
        let open_blocks = self.open.as_ref().map_or(0, |open| self.config.blocks(open.closing_bytes(0, 0)));
        blocks + open_blocks + self.kept_blocks(purpose) <= self.segments.blocks_left()
    }

    /// The blocks at the end of the active segment that a record with this purpose may not use.
    fn kept_blocks(&self, purpose: Purpose) -> u64 {
        // With a free file the log can roll, so the end of this segment is not the end of its space.
        if self.segments.free_count() > 0 {
            return 0;
        }
        Reserve::new(&self.config, self.groups.len()).kept_from(purpose)
    }

    /// The blocks by which the number of groups makes the reserve larger than its smallest size.
    pub(crate) fn more_mark_blocks(&self) -> u64 {
        Reserve::new(&self.config, self.groups.len()).blocks() - self.config.reserved_blocks()
    }

    // Opening and closing batches

    /// Ensures that the open batch has the requested `space` and can still be closed. It tries the batch that is open,
    /// then a new batch, and then a new segment.
    pub(crate) fn make_space(&mut self, space: SpaceNeeded, disk: &mut dyn Disk) -> Result<(), WalError> {
        if let Some(open) = &mut self.open {
            // Closing adds the second copies of the hard states, and must not fail. So they count from the start.
            let bytes = open.closing_bytes(space.bytes, space.hard_states);
            let blocks_max = open.placement.blocks_max_for(space.purpose);
            if self.config.blocks(bytes) <= blocks_max && bytes <= self.config.batch_bytes_max {
                open.ensure_capacity(bytes, &mut self.buffers, disk);
                return Ok(());
            }
            self.close_open();
        }

        let blocks = self.blocks_of_new_batch(space, Carried::NOTHING);
        if self.fits_behind_open_batch(blocks, space.purpose) {
            self.open_batch(blocks, disk);
            return Ok(());
        }

        self.open_batch_in_new_segment(space, disk)
    }

    /// The blocks that a new batch needs for `space`, and for what it carries forward.
    fn blocks_of_new_batch(&self, space: SpaceNeeded, carried: Carried) -> u64 {
        // The batch holds no hard state yet, so all of them are also added ones.
        let hard_states = carried.hard_states + space.hard_states;
        let state_bytes = hard_state_bytes(hard_states, hard_states, self.config.block_bytes);
        self.config.blocks(batch::HEADER_BYTES + space.bytes + state_bytes + carried.bytes)
    }

    /// Opens a batch of at least `blocks` at the *cursor*, the first unused block of the active segment.
    fn open_batch(&mut self, blocks: u64, disk: &mut dyn Disk) {
        assert!(self.open.is_none(), "the previous batch is still open");
        assert!(self.segment_submit_after < self.next_sequence, "a batch would wait for itself or a later one");
        let placement = self.placement_of_next_batch(blocks);
        self.next_sequence += 1;

        let block_bytes = self.config.block_bytes;
        let bytes_min = blocks as usize * block_bytes;
        let bytes_max = placement.blocks_max as usize * block_bytes;
        let buffer = self.buffers.take(bytes_min, bytes_max, disk);
        let durables = self.spare_durables.pop().unwrap_or_default();
        self.open = Some(OpenBatch::new(placement, block_bytes, buffer, durables));

        let is_first_of_segment = placement.block == 0;
        if is_first_of_segment {
            self.carry_forward();
        }
    }

    /// Where a batch of at least `blocks` goes, and how far the records of each purpose may grow it. These limits are
    /// set when the batch is opened, so the appends that join it need not look at the reserve.
    fn placement_of_next_batch(&self, blocks: u64) -> BatchPlacement {
        let cursor = self.segments.cursor.expect("a segment is active");
        let left = self.segments.blocks_left();
        assert!((1..=left).contains(&blocks), "a batch of {blocks} blocks where {left} are left");

        // A record is never split, so one that is larger than `batch_bytes_max` gets a larger batch.
        let usual_blocks_max = (self.config.batch_bytes_max / self.config.block_bytes) as u64;
        let blocks_max = blocks.max(usual_blocks_max).min(left);

        // The first `blocks` are spent in any case. So every record may share them, even if they lie in the reserve.
        let blocks_max_for = |purpose| {
            let allowed = left.saturating_sub(self.kept_blocks(purpose));
            blocks_max.min(allowed).max(blocks)
        };

        BatchPlacement {
            sequence: self.next_sequence,
            segment_id: cursor.segment_id,
            file: cursor.file,
            block: cursor.next_block,
            blocks_max,
            hard_state_blocks_max: blocks_max_for(Purpose::HardState),
            entry_blocks_max: blocks_max_for(Purpose::Entry),
            submit_after: self.segment_submit_after,
        }
    }

    /// Closes the open batch, if there is one. It then waits to be submitted.
    pub(crate) fn close_open(&mut self) {
        self.close_with_flags(0);
    }

    fn close_with_flags(&mut self, flags: u16) {
        let Some(open) = self.open.take() else { return };
        let sequence = open.placement.sequence;
        let first_block = open.placement.block;
        assert!(self.submitted_sequence < sequence, "batch {sequence} was submitted while it was open");

        // The header names the oldest segment that is still needed, and so *declares* the older ones dead. Their files
        // may be overwritten once this batch is durable.
        let closed = open.close(self.identity, self.segments.live_id(), flags);
        self.segments.declare(sequence);

        let blocks = (closed.length / self.config.block_bytes) as u64;
        self.segments.advance(closed.placement.segment_id, first_block, blocks);
        let before = self.batches.back().map(|batch| batch.closed.placement.sequence);
        assert!(before.is_none_or(|before| before + 1 == sequence), "batch {sequence} does not follow {before:?}");

        // Leave a segment's first batch out of the estimate of buffer sizes, because it also holds the hard states of
        // all groups. Otherwise the next hundred buffers would be allocated too large, and once trimmed they would be
        // too short to be reused.
        if first_block > 0 {
            self.buffers.note_length(closed.length);
        }

        // One queue holds the batch while it waits, while it is flushed, and afterwards as the cache of its entries.
        self.cache_bytes += closed.length;
        self.waiting_bytes += closed.length;
        assert!(self.waiting_bytes <= self.cache_bytes, "a waiting batch is not counted in the cache");
        self.batches.push_back(QueuedBatch { closed, ticket: None, done: false });
    }

    // Rolling to a new segment

    /// Seals the active segment early, and begins the next one with a durability mark. No batch may be open.
    pub(crate) fn leave_segment(&mut self, disk: &mut dyn Disk) -> Result<Appended, WalError> {
        let space = SpaceNeeded { bytes: batch::HEADER_BYTES, hard_states: 0, purpose: Purpose::HardState };
        self.open_batch_in_new_segment(space, disk)?;
        self.append_mark(disk)
    }

    /// Rolls, and opens the first batch of the new segment with the requested `space`.
    fn open_batch_in_new_segment(&mut self, space: SpaceNeeded, disk: &mut dyn Disk) -> Result<(), WalError> {
        // Check the size first, so that a record that fits into no segment does not use up a free file.
        let blocks = self.blocks_of_new_batch(space, self.carried());
        if blocks + SEAL_BLOCKS > self.config.segment_blocks() {
            return Err(WalError::RecordTooLarge {
                bytes: blocks as usize * self.config.block_bytes,
                bytes_max: self.config.segment_bytes as usize,
            });
        }

        self.roll(disk)?;
        self.open_batch(blocks, disk);
        Ok(())
    }

    /// Seals the active segment and begins the next. It fails with [`WalError::Full`] if no free file can be used.
    fn roll(&mut self, disk: &mut dyn Disk) -> Result<(), WalError> {
        assert!(self.open.is_none(), "the last batch before a seal is closed");
        debug_assert!(self.counts_are_right());

        // There may be nothing to seal: a new log has no active segment, and neither has one whose end a crash tore.
        let cursor = self.segments.cursor;
        let seal_sequence = cursor.map(|_| self.next_sequence);

        // Choose the next file first, because the seal names it. If no batch has declared the old segment in that file
        // dead yet, the seal does.
        let Some((position, next)) = self.segments.next_segment(seal_sequence) else {
            self.stats.pool_empty += 1;
            return Err(WalError::Full);
        };
        if let Some(cursor) = cursor {
            self.append_seal(cursor, next, disk);
        }

        // Once the first segment has left the log, every roll counts as a reuse, even one into a new file.
        let has_freed_a_segment = self.segments.log().front().is_some_and(|oldest| oldest.id > 1);
        if has_freed_a_segment {
            self.stats.segments_recycled += 1;
        }

        // Appends go on at once, but their batches are not submitted before that declaration is durable.
        self.segments.begin(position, next, self.next_sequence);
        self.segment_submit_after = next.submit_after;
        Ok(())
    }

    /// Ends the active segment with a closed batch that tells recovery where the log continues.
    fn append_seal(&mut self, cursor: WriteCursor, next: NextSegment, disk: &mut dyn Disk) {
        // `blocks_left` never offers the last block of a segment, so the seal always fits.
        assert!(cursor.next_block < self.config.segment_blocks(), "no block is left for the seal");
        let placement = BatchPlacement {
            sequence: self.next_sequence,
            segment_id: cursor.segment_id,
            file: cursor.file,
            block: cursor.next_block,
            blocks_max: SEAL_BLOCKS,
            hard_state_blocks_max: SEAL_BLOCKS,
            entry_blocks_max: SEAL_BLOCKS,
            submit_after: 0, // the batches before it have waited for this file already
        };
        self.next_sequence += 1;

        let block_bytes = self.config.block_bytes;
        let buffer = self.buffers.take(block_bytes, block_bytes, disk);
        let durables = self.spare_durables.pop().unwrap_or_default();
        let mut seal = OpenBatch::new(placement, block_bytes, buffer, durables);
        seal.push_seal(next.file, next.id);

        self.open = Some(seal);
        self.close_with_flags(FLAG_SEAL);
    }

    /// The size of what [`Wal::carry_forward`] would write.
    fn carried(&self) -> Carried {
        let mut carried = Carried::NOTHING;
        for known in self.groups.values() {
            carried.bytes += known.marks.len() * SNAPSHOT_MARK_BYTES;
            if known.beginning.is_some() {
                carried.bytes += BEGINNING_BYTES;
            }
            if known.hard_state.is_some() {
                carried.hard_states += 1;
            }
        }
        carried
    }

    /// Repeats every group's newest snapshot marks, latest beginning and latest hard state in the first batch of a
    /// segment. Older segments can then be freed as soon as their entries are not needed.
    fn carry_forward(&mut self) {
        let open = self.open.as_mut().expect("a batch is open");
        assert!(open.is_empty(), "carried records must come first, or they would override newer ones");

        // Sort the groups, so that the bytes on disk do not depend on the order of a hash map.
        let mut groups: Vec<_> = self.groups.iter().collect();
        groups.sort_unstable_by_key(|(group, _)| **group);

        // A beginning voids the entries before it, and so does the mark of a leader's snapshot. The flag tells recovery
        // that these are copies, which void nothing.
        let is_carried = true;
        for &(&group, known) in &groups {
            for mark in &known.marks {
                open.push_snapshot_mark(group, mark, is_carried);
            }
            if let Some(beginning) = &known.beginning {
                open.push_beginning(group, beginning, is_carried);
            }
        }

        for (&group, known) in groups {
            if let Some(state) = known.hard_state {
                open.push_hard_state(group, state);
            }
        }
    }
}

/// The header of an entry that is begun. Its checksum, length and count are filled in when it is finished.
fn entry_header(group: u32, term: u64, index: u64) -> RecordHeader {
    RecordHeader { crc32c: 0, length: 0, kind: RecordKind::Entry as u8, flags: 0, count: 0, group, term, index }
}

/// Checks that an entry at `index` continues the `known` log of its group, or replaces the end of it.
fn check_order(known: &GroupIndex, group: u32, index: u64) -> Result<(), WalError> {
    // An entry needs a predecessor and a successor, so its index is neither 0 nor the largest number.
    if !record::is_entry_index(index) {
        return Err(WalError::Gap { group, index, next: known.next() });
    }

    // What a snapshot covers is committed, and may never be replaced.
    if index <= known.covered() {
        return Err(WalError::Covered { group, index, covered: known.covered() });
    }

    // Recovery would refuse a log with a hole.
    if index > known.next() {
        return Err(WalError::Gap { group, index, next: known.next() });
    }
    Ok(())
}
