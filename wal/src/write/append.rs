//! Appends records: entries built in place, records received from a leader, and hard states.
//!
//! Data path 4/9 and 6a/9.
//! Invariants: a record's bytes are copied once; an entry replaces its group's entries from its index on, both in
//! memory and in recovery; the first batch of a segment begins with the latest hard state, beginning and newest two
//! snapshot marks of every group, so that older segments never hold the only copy. This module submits nothing to the
//! disk.
//!
//! The *reserve* is the last blocks of the active segment. While no free segment is ready, entries may not use these
//! blocks, so that votes and snapshot marks can still be written, and the empty entry that cuts a stale tail.

use super::open_batch::{BatchPlacement, Durable, OpenBatch, Purpose, hard_state_bytes};
use crate::disk::Disk;
use crate::error::WalError;
use crate::format::batch::{FLAG_SEAL, HEADER_BYTES};
use crate::format::record::{
    self, BEGINNING_BYTES, FLAG_MEMBERSHIP, HARD_STATE_BYTES, HardState, RecordError, RecordHeader, RecordKind,
    SNAPSHOT_MARK_BYTES,
};
use crate::read::locations::Location;
use crate::wal::{Appended, QueuedBatch, Wal};

/// The blocks that the cut of a stale tail takes: two for the copies of a new term, and one for the empty entry.
const CUT_BLOCKS: u64 = 3;

/// The space that an append needs.
#[derive(Clone, Copy)]
pub(crate) struct SpaceNeeded {
    pub(crate) bytes: usize,
    pub(crate) hard_states: usize,
    pub(crate) purpose: Purpose,
}

impl<D: Disk> Wal<D> {
    /// Begins an entry. The caller then passes its payload, at most `payload_bytes`, to [`Wal::put`] in pieces.
    ///
    /// # Errors
    /// Full, too large, out of order, or poisoned. No entry is begun in these cases.
    pub fn begin_entry(
        &mut self,
        group: u32,
        term: u64,
        index: u64,
        payload_bytes: usize,
        disk: &mut D,
    ) -> Result<(), WalError> {
        let kind = RecordKind::Entry as u8;
        let header = RecordHeader { crc32c: 0, length: 0, kind, flags: 0, count: 0, group, term, index };
        self.begin(header, payload_bytes, disk)
    }

    fn begin(&mut self, header: RecordHeader, payload_bytes: usize, disk: &mut D) -> Result<(), WalError> {
        self.check_order(header.group, header.index)?;
        self.make_space_for_entry(record::HEADER_BYTES + payload_bytes, disk)?;
        self.open.as_mut().expect("space was made").begin_entry(payload_bytes, header);
        Ok(())
    }

    /// Appends an entry that carries a configuration of the group instead of requests. Recovery returns its payload.
    ///
    /// # Errors
    /// Full, too large, out of order, or poisoned.
    pub fn append_membership(
        &mut self,
        group: u32,
        term: u64,
        index: u64,
        payload: &[u8],
        disk: &mut D,
    ) -> Result<Appended, WalError> {
        let (kind, flags) = (RecordKind::Entry as u8, FLAG_MEMBERSHIP);
        let header = RecordHeader { crc32c: 0, length: 0, kind, flags, count: 0, group, term, index };
        self.begin(header, payload.len(), disk)?;
        self.put(payload);
        Ok(self.finish_entry(0))
    }

    /// Adds bytes to the payload of the entry that was begun.
    ///
    /// # Panics
    /// If no entry was begun, or the payload exceeds the announced length.
    #[inline]
    pub fn put(&mut self, bytes: &[u8]) {
        self.open.as_mut().expect("no entry was begun").put(bytes);
    }

    /// Completes the entry that was begun; `count` is the number of requests in it.
    ///
    /// # Panics
    /// If none was begun.
    pub fn finish_entry(&mut self, count: u16) -> Appended {
        let open = self.open.as_mut().expect("no entry was begun");
        let (header, location) = open.finish_entry(count);
        self.install(header.group, header.term, header.index, location)
    }

    /// Verifies and appends one entry record as received from the leader: header, payload and padding.
    ///
    /// # Errors
    /// Not a whole, intact entry record; full, out of order, or poisoned.
    pub fn append_record(&mut self, bytes: &[u8], disk: &mut D) -> Result<Appended, WalError> {
        let (view, consumed) = record::parse(bytes)?.ok_or(RecordError::Unexpected)?;
        if consumed != bytes.len() || view.kind != RecordKind::Entry || view.index == 0 {
            return Err(WalError::Record(RecordError::Unexpected));
        }
        self.append_verified(bytes, disk)
    }

    /// Like [`Wal::append_record`], for a record that the caller has verified in the same way.
    #[doc(hidden)]
    pub fn append_verified(&mut self, bytes: &[u8], disk: &mut D) -> Result<Appended, WalError> {
        let RecordHeader { group, term, index, length, .. } = record::header(bytes);
        self.check_order(group, index)?;
        self.make_space_for_entry(length as usize, disk)?;
        let location = self.open.as_mut().expect("space was made").push_record(bytes);
        Ok(self.install(group, term, index, location))
    }

    /// The most bytes that [`Wal::rewrite`] accepts. This is the size limit of one record, so they fit into any new
    /// batch.
    #[doc(hidden)]
    #[must_use]
    pub fn rewrite_bytes_max(&self) -> usize {
        self.config.record_bytes_max
    }

    /// Appends the last entries of a group again, as they were read. They share one batch, so a crash loses none of them.
    #[doc(hidden)]
    pub fn rewrite(&mut self, mut records: &[u8], disk: &mut D) -> Result<(), WalError> {
        let first = record::header(records);
        self.check_order(first.group, first.index)?;
        self.make_space_for_entry(records.len(), disk)?;
        let range = self.entry_range(first.group);
        while !records.is_empty() {
            let (bytes, rest) = records.split_at(record::padded_record_length(records));
            let RecordHeader { group, term, index, .. } = record::header(bytes);
            let location = self.open.as_mut().expect("space was made").push_record(bytes);
            self.install(group, term, index, location);
            records = rest;
        }
        assert!(self.entry_range(first.group) == range, "a rewrite has changed which entries there are");
        self.segments.release_dead();
        Ok(())
    }

    /// Appends a group's current term and vote.
    ///
    /// # Errors
    /// Full or poisoned. Some blocks are reserved for hard states, so that this works for a while when entries are
    /// refused.
    pub fn append_hard_state(
        &mut self,
        group: u32,
        current_term: u64,
        voted_for: Option<u64>,
        disk: &mut D,
    ) -> Result<Appended, WalError> {
        self.check_poison()?;
        let state = HardState { current_term, voted_for };
        self.make_space(SpaceNeeded { bytes: 0, hard_states: 1, purpose: Purpose::HardState }, disk)?;
        let open = self.open.as_mut().expect("space was made");
        open.push_hard_state(group, state);
        let sequence = open.placement.sequence;
        self.groups.entry(group).or_default().hard_state = Some(state);
        self.summary(group).hard_state = Some((current_term, voted_for));
        self.stats.record_bytes += HARD_STATE_BYTES as u64;
        Ok(Appended { sequence, length: HARD_STATE_BYTES as u32 })
    }

    /// Appends a durability mark: an empty batch whose header declares the earlier batches durable. Until some header
    /// does so, damage to a batch looks like a torn write. [`Wal::tick`] writes these marks when the log is idle.
    ///
    /// # Errors
    /// Full or poisoned.
    pub fn append_mark(&mut self, disk: &mut D) -> Result<Appended, WalError> {
        self.check_poison()?;
        let bytes = record::HEADER_BYTES;
        self.make_space(SpaceNeeded { bytes, hard_states: 0, purpose: Purpose::HardState }, disk)?;
        let open = self.open.as_mut().expect("space was made");
        open.push_mark();
        Ok(Appended { sequence: open.placement.sequence, length: record::HEADER_BYTES as u32 })
    }

    /// Makes space for an entry without payload, and for a hard state if `has_hard_state`. Returns whether the log
    /// takes these records now.
    ///
    /// They may use the whole reserve, like a snapshot mark. Call this only for records that free the oldest segment.
    #[doc(hidden)]
    pub fn make_space_to_shrink(&mut self, has_hard_state: bool, disk: &mut D) -> bool {
        if self.poison.is_some() || self.backlog_bytes() > self.config.backlog_bytes_max {
            return false;
        }

        let bytes = 2 * record::HEADER_BYTES;
        let space = SpaceNeeded { bytes, hard_states: has_hard_state.into(), purpose: Purpose::SnapshotMark };
        if self.make_space(space, disk).is_err() {
            return false;
        }

        // The batch was sized for what entries and hard states may use outside the reserve.
        let open = self.open.as_mut().expect("space was made");
        let blocks = self.config.blocks(open.closing_bytes(space.bytes, space.hard_states));
        open.placement.allow_for_all(blocks);

        // The caller may find that it has nothing to append after all, and a batch needs a record.
        if open.is_empty() {
            open.push_mark();
        }
        true
    }

    /// Whether a snapshot mark would be accepted now. It may use the whole reserve.
    #[doc(hidden)]
    #[must_use]
    pub fn has_room_for_snapshot_mark(&self) -> bool {
        let open_blocks = self.open.as_ref().map_or(0, |open| self.config.blocks(open.closing_bytes(0, 0)));
        self.poison.is_none() && (open_blocks < self.segments.blocks_left() || self.segments.can_roll())
    }

    /// Whether entry records totalling `bytes` (padding included) would be accepted now.
    #[must_use]
    pub fn has_room(&self, bytes: usize) -> bool {
        if self.poison.is_some() || self.backlog_bytes() + bytes > self.config.backlog_bytes_max {
            return false;
        }
        let needed = self.config.blocks_of_entries(bytes, self.groups.len());
        let open_blocks = self.open.as_ref().map_or(0, |open| self.config.blocks(open.closing_bytes(0, 0)));
        if needed + open_blocks + self.kept_blocks(Purpose::Entry) <= self.segments.blocks_left() {
            return true;
        }
        self.segments.can_roll() && self.config.segment_takes(bytes, self.groups.len())
    }

    /// Whether a hard state would be accepted now. It may use reserved blocks that entries cannot.
    #[must_use]
    pub fn has_room_for_hard_state(&self) -> bool {
        if self.poison.is_some() {
            return false;
        }
        let needed = self.config.blocks(HEADER_BYTES + self.config.carried_bytes_max(self.groups.len() + 1));
        let kept = self.kept_blocks(Purpose::HardState);
        let open_blocks = self.open.as_ref().map_or(0, |open| self.config.blocks(open.closing_bytes(0, 0)));
        needed + open_blocks + kept <= self.segments.blocks_left() || self.segments.can_roll()
    }

    /// The bytes of the batches that are not submitted to the disk yet.
    #[must_use]
    pub fn backlog_bytes(&self) -> usize {
        self.waiting_bytes + self.open.as_ref().map_or(0, OpenBatch::used)
    }

    /// Reserved blocks of the active segment that a record with this purpose may not use.
    fn kept_blocks(&self, purpose: Purpose) -> u64 {
        match purpose {
            _ if self.segments.free_count() > 0 => 0,
            Purpose::Entry => self.config.reserved_blocks() + self.more_mark_blocks(),
            Purpose::HardState => self.least_mark_blocks() + self.more_mark_blocks(),
            Purpose::SnapshotMark => 0,
        }
    }

    /// The smallest number of reserved blocks that only snapshot marks may use.
    fn least_mark_blocks(&self) -> u64 {
        (self.config.reserved_blocks() / 4).max(1)
    }

    /// The additional blocks that are reserved for the writes that free a segment. Each group may need a batch of its own
    /// for the mark of a new snapshot, and before that for a new term and for the cut of a stale tail.
    pub(crate) fn more_mark_blocks(&self) -> u64 {
        let (groups, segment_blocks) = (self.groups.len() as u64, self.config.segment_blocks());
        let for_cuts = (groups * CUT_BLOCKS).min(segment_blocks / 64);
        let blocks = (groups + for_cuts).min(segment_blocks * 2 / 3);
        blocks.saturating_sub(self.least_mark_blocks())
    }

    fn check_order(&mut self, group: u32, index: u64) -> Result<(), WalError> {
        let known = self.groups.entry(group).or_default();
        if !record::is_entry_index(index) {
            return Err(WalError::Gap { group, index, next: known.next() });
        }
        if index <= known.covered() {
            return Err(WalError::Covered { group, index, covered: known.covered() });
        }
        if index > known.next() {
            return Err(WalError::Gap { group, index, next: known.next() });
        }
        Ok(())
    }

    fn make_space_for_entry(&mut self, length: usize, disk: &mut D) -> Result<(), WalError> {
        self.check_poison()?;
        if length > self.config.record_bytes_max {
            return Err(WalError::RecordTooLarge { bytes: length, bytes_max: self.config.record_bytes_max });
        }
        let bytes = length.next_multiple_of(record::ALIGNMENT);
        if self.backlog_bytes() + bytes > self.config.backlog_bytes_max + self.config.batch_bytes_max {
            return Err(WalError::Backlog { bytes_max: self.config.backlog_bytes_max });
        }
        self.make_space(SpaceNeeded { bytes, hard_states: 0, purpose: Purpose::Entry }, disk)
    }

    /// Ensures that the open batch has the requested `space` and can still be closed.
    pub(crate) fn make_space(&mut self, space: SpaceNeeded, disk: &mut D) -> Result<(), WalError> {
        if let Some(open) = &mut self.open {
            let bytes = open.closing_bytes(space.bytes, space.hard_states);
            let blocks_max = open.placement.blocks_max_for(space.purpose);
            if self.config.blocks(bytes) <= blocks_max && bytes <= self.config.batch_bytes_max {
                open.ensure_capacity(bytes, &mut self.buffers, disk);
                return Ok(());
            }
            self.close_open();
        }
        self.open_batch(space, false, disk)
    }

    /// Seals the active segment early, and begins the next one with a durability mark.
    pub(crate) fn leave_segment(&mut self, disk: &mut D) -> Result<Appended, WalError> {
        self.open_batch(SpaceNeeded { bytes: HEADER_BYTES, hard_states: 0, purpose: Purpose::HardState }, true, disk)?;
        self.append_mark(disk)
    }

    /// Opens the next batch. If the active segment has no space or `rolls` is set, first seals that segment and starts
    /// a new one.
    fn open_batch(&mut self, space: SpaceNeeded, rolls: bool, disk: &mut D) -> Result<(), WalError> {
        let block = self.config.block_bytes;
        let needed = |states: usize, others_bytes: usize| {
            let states = hard_state_bytes(states + space.hard_states, states + space.hard_states, block);
            self.config.blocks(HEADER_BYTES + space.bytes + states + others_bytes)
        };
        let mut blocks = needed(0, 0);
        if rolls || blocks + self.kept_blocks(space.purpose) > self.segments.blocks_left() {
            let (states, others_bytes) = self.carried();
            blocks = needed(states, others_bytes);
            if blocks + 1 > self.config.segment_blocks() {
                return Err(WalError::RecordTooLarge {
                    bytes: blocks as usize * block,
                    bytes_max: self.config.segment_bytes as usize,
                });
            }
            self.roll(disk)?;
        }
        self.start_batch(blocks, disk);
        Ok(())
    }

    /// Hard states, and bytes of snapshot marks and beginnings, that the first batch of a segment carries over.
    fn carried(&self) -> (usize, usize) {
        let counts = self.groups.values().map(|group| {
            let beginning = if group.beginning.is_some() { BEGINNING_BYTES } else { 0 };
            (usize::from(group.hard_state.is_some()), group.marks.len() * SNAPSHOT_MARK_BYTES + beginning)
        });
        counts.fold((0, 0), |(states, bytes), (state, more)| (states + state, bytes + more))
    }

    /// Seals the active segment and begins the next.
    fn roll(&mut self, disk: &mut D) -> Result<(), WalError> {
        assert!(self.open.is_none(), "the last batch before a seal is closed");
        debug_assert!(self.counts_are_right());
        let cursor = self.segments.cursor;
        let seal_sequence = cursor.map(|_| self.next_sequence);
        let Some((position, next)) = self.segments.next_segment(seal_sequence) else {
            self.stats.pool_empty += 1;
            return Err(WalError::Full);
        };
        if let Some(cursor) = cursor {
            assert!(cursor.next_block < self.config.segment_blocks(), "no block is left for the seal");
            let seal = BatchPlacement {
                sequence: self.next_sequence,
                segment_id: cursor.segment_id,
                file: cursor.file,
                block: cursor.next_block,
                blocks_max: 1,
                hard_state_blocks_max: 1,
                entry_blocks_max: 1,
                submit_after: 0,
            };
            self.next_sequence += 1;
            let buffer = self.buffers.take(self.config.block_bytes, self.config.block_bytes, disk);
            let mut batch =
                OpenBatch::new(seal, self.config.block_bytes, buffer, self.spare_durables.pop().unwrap_or_default());
            batch.push_seal(next.file, next.id);
            self.open = Some(batch);
            self.close_with(FLAG_SEAL);
        }
        if self.segments.log().front().is_some_and(|first| first.id > 1) {
            self.stats.segments_recycled += 1;
        }
        self.segments.begin(position, next, self.next_sequence);
        self.segment_submit_after = next.submit_after;
        Ok(())
    }

    /// Opens a batch of at least `blocks` at the cursor.
    fn start_batch(&mut self, blocks: u64, disk: &mut D) {
        assert!(self.open.is_none(), "the previous batch is still open");
        assert!(self.segment_submit_after < self.next_sequence, "a batch would wait for itself or a later one");
        let cursor = self.segments.cursor.expect("a segment is active");
        let left = self.segments.blocks_left();
        assert!((1..=left).contains(&blocks), "a batch of {blocks} blocks where {left} are left");
        let grown = blocks.max((self.config.batch_bytes_max / self.config.block_bytes) as u64);
        let without = |purpose| left.saturating_sub(self.kept_blocks(purpose));
        let blocks_max = grown.min(left);
        let placement = BatchPlacement {
            sequence: self.next_sequence,
            segment_id: cursor.segment_id,
            file: cursor.file,
            block: cursor.next_block,
            blocks_max,
            hard_state_blocks_max: blocks_max.min(without(Purpose::HardState)).max(blocks),
            entry_blocks_max: blocks_max.min(without(Purpose::Entry)).max(blocks),
            submit_after: self.segment_submit_after,
        };
        self.next_sequence += 1;
        let block = self.config.block_bytes;
        let buffer = self.buffers.take(blocks as usize * block, blocks_max as usize * block, disk);
        let durables = self.spare_durables.pop().unwrap_or_default();
        self.open = Some(OpenBatch::new(placement, block, buffer, durables));
        if cursor.next_block == 0 {
            self.carry_forward();
        }
    }

    /// Rewrites every group's latest hard state, latest beginning and newest snapshot marks, in group order.
    fn carry_forward(&mut self) {
        let open = self.open.as_mut().expect("a batch is open");
        assert!(open.is_empty(), "carried records must come first, or they would override newer ones");
        let mut groups: Vec<_> = self.groups.iter().collect();
        groups.sort_unstable_by_key(|(group, _)| **group);
        for (group, known) in &groups {
            known.marks.iter().for_each(|mark| open.push_snapshot_mark(**group, mark, true));
            known.beginning.iter().for_each(|beginning| open.push_beginning(**group, beginning, true));
        }
        for (group, known) in groups {
            if let Some(state) = known.hard_state {
                open.push_hard_state(*group, state);
            }
        }
    }

    /// Closes the open batch; it waits to be submitted.
    pub(crate) fn close_open(&mut self) {
        self.close_with(0);
    }

    fn close_with(&mut self, flags: u16) {
        let Some(open) = self.open.take() else { return };
        let (sequence, block) = (open.placement.sequence, open.placement.block);
        assert!(self.submitted_sequence < sequence, "batch {sequence} was submitted while it was open");
        let closed = open.close(self.identity, self.segments.live_id(), flags);
        self.segments.declare(sequence);
        self.segments.advance(closed.placement.segment_id, block, (closed.length / self.config.block_bytes) as u64);
        let before = self.batches.back().map(|batch| batch.closed.placement.sequence);
        assert!(before.is_none_or(|before| before + 1 == sequence), "batch {sequence} does not follow {before:?}");
        // Leave a segment's first batch out of the estimate of buffer sizes, because it also holds the hard states of
        // all groups. Otherwise the next hundred buffers would be allocated too large, and once trimmed they would be
        // too short to be reused.
        if block > 0 {
            self.buffers.note_length(closed.length);
        }
        self.cache_bytes += closed.length;
        self.waiting_bytes += closed.length;
        assert!(self.waiting_bytes <= self.cache_bytes, "a waiting batch is not counted in the cache");
        self.batches.push_back(QueuedBatch { closed, ticket: None, done: false });
    }

    /// The report for `group` that the open batch yields once it is durable.
    pub(crate) fn summary(&mut self, group: u32) -> &mut Durable {
        self.marks = 0;
        let open = self.open.as_mut().expect("a batch is open");
        let sequence = open.placement.sequence;
        let index = self.groups.entry(group).or_default();
        if index.summary.0 != sequence {
            index.summary = (sequence, open.durables.len() as u32);
            open.durables.push(Durable { sequence, group, entry: None, hard_state: None, snapshot: None });
        }
        let summary = &mut open.durables[index.summary.1 as usize];
        assert!(summary.group == group, "the summary belongs to another group");
        summary
    }

    /// Adds an entry to the index, replacing its group's entries from `index` on.
    fn install(&mut self, group: u32, term: u64, index: u64, location: Location) -> Appended {
        let newest = self.segments.newest_id();
        let known = self.groups.entry(group).or_default();
        while known.next() > index {
            let replaced = known.locations.pop_back().expect("the log is that long");
            self.segments.remove_live(replaced.segment_id(newest), 1);
        }
        assert!(known.next() == index, "entry {index} does not follow the one before, {} would", known.next());
        assert!(location.is_in(newest), "a new entry is not in the newest segment");
        known.locations.push_back(location);
        self.segments.add_live(newest);
        self.summary(group).entry = Some((term, index));
        let length = location.padded();
        self.stats.record_bytes += length as u64;
        let sequence = self.open.as_ref().map_or(0, |open| open.placement.sequence);
        Appended { sequence, length: length as u32 }
    }
}
