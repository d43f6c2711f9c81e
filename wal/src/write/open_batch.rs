//! The batch that gathers records until it can be written.
//!
//! Records are built in place: the caller's bytes go straight into the buffer that is written to disk and kept as the
//! entry cache.
//! Invariants: a batch's position in the segment is fixed when it is opened, so locations are final at once; a batch
//! holds one hard state per group, and closing it adds a second copy of each in different blocks. It does not touch the
//! disk.

use std::rc::Rc;

use super::buffers::Buffers;
use crate::buffer::Buffer;
use crate::disk::{Disk, FileNumber};
use crate::format::batch::{self, BatchHeader, FLAG_FIRST, HEADER_BYTES, VERSION};
use crate::format::record::{
    self, BEGINNING_BYTES, Beginning, HARD_STATE_BYTES, HardState, RecordHeader, SNAPSHOT_MARK_BYTES, SnapshotMark,
};
use crate::read::locations::Location;
use crate::read::packed::{Packed, Packs};

/// Reports which records of one group became durable with one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Durable {
    /// The batch.
    pub sequence: u64,
    /// The group.
    pub group: u32,
    /// Term and index of the group's last entry in the batch. Entries before a beginning, or before a snapshot mark
    /// that replaces the log, do not count.
    pub entry: Option<(u64, u64)>,
    /// Current term and vote, if the batch holds them.
    pub hard_state: Option<(u64, Option<u64>)>,
    /// Index of the newest snapshot mark in the batch. Marks before a beginning do not count.
    pub snapshot: Option<u64>,
}

/// The kind of record to append. It decides how many of a segment's last blocks the record may use while no free
/// segment is ready. Entries leave some blocks unused, so that terms and votes can still be written. Hard states in
/// turn leave some of these blocks, so that a snapshot mark can still be written and free up space.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Entry,
    HardState,
    SnapshotMark,
}

/// The position of a new batch and how far it may grow.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchPlacement {
    pub(crate) sequence: u64,
    pub(crate) segment_id: u64,
    pub(crate) file: FileNumber,
    pub(crate) block: u64,
    /// Blocks it may take at most.
    pub(crate) blocks_max: u64,
    /// Blocks it may take when a hard state is added: some are left for snapshot marks when no segment is ready.
    pub(crate) hard_state_blocks_max: u64,
    /// Blocks it may take when an entry is added: some are left for hard states when no segment is ready.
    pub(crate) entry_blocks_max: u64,
    /// The batch may not be submitted before the batch with this sequence is durable.
    pub(crate) submit_after: u64,
}

impl BatchPlacement {
    pub(crate) fn blocks_max_for(&self, purpose: Purpose) -> u64 {
        match purpose {
            Purpose::Entry => self.entry_blocks_max,
            Purpose::HardState => self.hard_state_blocks_max,
            Purpose::SnapshotMark => self.blocks_max,
        }
    }

    /// Lets records of every purpose grow the batch to `blocks`, which a snapshot mark could.
    pub(crate) fn allow_for_all(&mut self, blocks: u64) {
        assert!(blocks <= self.blocks_max, "a batch of {blocks} blocks where {} may be", self.blocks_max);
        self.hard_state_blocks_max = self.hard_state_blocks_max.max(blocks);
        self.entry_blocks_max = self.entry_blocks_max.max(blocks);
    }
}

/// The entry record that is being built at the end of the batch.
#[derive(Clone, Copy, Debug)]
struct OpenEntry {
    start: usize,
    payload_bytes: usize,
    header: RecordHeader,
}

/// The open batch.
#[derive(Debug)]
pub(crate) struct OpenBatch {
    pub(crate) placement: BatchPlacement,
    block_bytes: usize,
    buffer: Rc<Buffer>,
    used: usize,
    record_count: u32,
    /// Group and offset of each hard state.
    hard_states: Vec<(u32, usize)>,
    pub(crate) durables: Vec<Durable>,
    open_entry: Option<OpenEntry>,
}

/// Where the bytes of a closed batch are.
#[derive(Debug)]
pub(crate) enum BatchBytes {
    /// In the buffer in which the batch was built.
    Buffer(Rc<Buffer>),
    /// Durable, and copied out of its buffer.
    Packed(Packed),
}

/// A batch that is complete except for its header.
#[derive(Debug)]
pub(crate) struct ClosedBatch {
    pub(crate) placement: BatchPlacement,
    pub(crate) header: BatchHeader,
    pub(crate) held: BatchBytes,
    pub(crate) length: usize,
    pub(crate) durables: Vec<Durable>,
}

impl OpenBatch {
    pub(crate) fn new(
        placement: BatchPlacement,
        block_bytes: usize,
        buffer: Rc<Buffer>,
        durables: Vec<Durable>,
    ) -> Self {
        assert!(durables.is_empty(), "what an earlier batch reported was taken");
        let for_marks = placement.blocks_max_for(Purpose::SnapshotMark);
        let for_hard_states = placement.blocks_max_for(Purpose::HardState);
        assert!(for_hard_states <= for_marks && placement.blocks_max_for(Purpose::Entry) <= for_hard_states);
        Self {
            placement,
            block_bytes,
            buffer,
            used: HEADER_BYTES,
            record_count: 0,
            hard_states: Vec::new(),
            durables,
            open_entry: None,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.record_count == 0
    }

    pub(crate) fn used(&self) -> usize {
        self.used
    }

    /// The size that the batch would have if it were closed after adding `bytes` of records and `hard_states` hard
    /// states.
    pub(crate) fn closing_bytes(&self, bytes: usize, hard_states: usize) -> usize {
        self.used + bytes + hard_state_bytes(self.hard_states.len() + hard_states, hard_states, self.block_bytes)
    }

    /// Makes the buffer large enough to be closed at `bytes`.
    pub(crate) fn ensure_capacity(&mut self, bytes: usize, buffers: &mut Buffers, disk: &mut dyn Disk) {
        let capacity = (*self.buffer).as_ref().len();
        if bytes <= capacity {
            return;
        }
        let bytes_max = self.placement.blocks_max as usize * self.block_bytes;
        assert!(self.used <= capacity && bytes <= bytes_max, "a batch grows beyond its {bytes_max} bytes");
        let mut larger = buffers.take(bytes.max((2 * capacity).min(bytes_max)), bytes_max, disk);
        let target = Rc::get_mut(&mut larger).expect("a pooled buffer is not shared").bytes_mut();
        target[..self.used].copy_from_slice(&(*self.buffer).as_ref()[..self.used]);
        buffers.give(std::mem::replace(&mut self.buffer, larger));
    }

    fn bytes_mut(&mut self) -> &mut [u8] {
        Rc::get_mut(&mut self.buffer).expect("the open batch's buffer is not shared").bytes_mut()
    }

    /// Moves the end of the batch behind a record of `bytes` that was just written there.
    #[inline]
    fn advance(&mut self, bytes: usize) {
        assert!(self.open_entry.is_none(), "a record was appended inside an unfinished entry");
        self.used += bytes;
        self.record_count += 1;
        assert!(self.used.is_multiple_of(record::ALIGNMENT), "the next record would not be aligned");
    }

    fn location(&self, start: usize, length: usize) -> Location {
        let batch_bytes = self.placement.blocks_max * self.block_bytes as u64;
        assert!((start + length) as u64 <= batch_bytes, "a record reaches beyond its batch");
        let offset = self.placement.block * self.block_bytes as u64 + start as u64;
        Location::new(self.placement.segment_id, offset, length as u32, self.placement.sequence)
    }

    pub(crate) fn begin_entry(&mut self, payload_bytes: usize, header: RecordHeader) {
        assert!(self.open_entry.is_none(), "the entry before was not finished");
        let start = self.used;
        self.open_entry = Some(OpenEntry { start, payload_bytes, header });
        self.used += record::HEADER_BYTES;
    }

    #[inline]
    pub(crate) fn put(&mut self, bytes: &[u8]) {
        let end = self.used + bytes.len();
        let open_entry = self.open_entry.as_ref().expect("no entry was begun");
        assert!(
            end - open_entry.start <= record::HEADER_BYTES + open_entry.payload_bytes,
            "more payload than announced to begin_entry"
        );
        let start = std::mem::replace(&mut self.used, end);
        self.bytes_mut()[start..end].copy_from_slice(bytes);
    }

    /// Completes the entry; returns its header and where it is.
    pub(crate) fn finish_entry(&mut self, count: u16) -> (RecordHeader, Location) {
        let open_entry = self.open_entry.take().expect("no entry was begun");
        let (start, length) = (open_entry.start, self.used - open_entry.start);
        let header = RecordHeader { count, ..open_entry.header };
        record::finish(&mut self.bytes_mut()[start..], length, header);
        self.used = start + length.next_multiple_of(record::ALIGNMENT);
        self.record_count += 1;
        (header, self.location(start, length))
    }

    /// Copies a verified record.
    pub(crate) fn push_record(&mut self, bytes: &[u8]) -> Location {
        let start = self.used;
        self.bytes_mut()[start..start + bytes.len()].copy_from_slice(bytes);
        self.advance(bytes.len());
        self.location(start, record::header(bytes).length as usize)
    }

    /// Adds or replaces the hard state of a group.
    pub(crate) fn push_hard_state(&mut self, group: u32, state: HardState) {
        if let Some((_, offset)) = self.hard_states.iter().find(|(known, _)| *known == group).copied() {
            record::write_hard_state(&mut self.bytes_mut()[offset..], group, state, false);
            return;
        }
        let start = self.used;
        record::write_hard_state(&mut self.bytes_mut()[start..], group, state, false);
        self.hard_states.push((group, start));
        self.advance(HARD_STATE_BYTES);
    }

    pub(crate) fn push_snapshot_mark(&mut self, group: u32, mark: &SnapshotMark, carried: bool) {
        let start = self.used;
        record::write_snapshot_mark(&mut self.bytes_mut()[start..], group, mark, carried);
        self.advance(SNAPSHOT_MARK_BYTES);
    }

    pub(crate) fn push_beginning(&mut self, group: u32, beginning: &Beginning, carried: bool) {
        let start = self.used;
        record::write_beginning(&mut self.bytes_mut()[start..], group, beginning, carried);
        self.advance(BEGINNING_BYTES);
    }

    pub(crate) fn push_seal(&mut self, next_file: FileNumber, next_segment: u64) {
        assert!(self.is_empty(), "a seal shares its batch with another record");
        assert!(
            next_segment > self.placement.segment_id && next_file != self.placement.file,
            "a seal does not point forward"
        );
        let start = self.used;
        record::write_seal(&mut self.bytes_mut()[start..], next_file.0, next_segment);
        self.advance(record::SEAL_BYTES);
    }

    /// Adds the only record of a durability mark: a filler, so that the batch is not empty.
    pub(crate) fn push_mark(&mut self) {
        let start = self.used;
        record::write_pad(&mut self.bytes_mut()[start..], record::HEADER_BYTES);
        self.advance(record::HEADER_BYTES);
    }

    /// The padded bytes of a record of this batch.
    pub(crate) fn record(&self, location: &Location) -> &[u8] {
        let start = (location.offset() - self.placement.block * self.block_bytes as u64) as usize;
        &(*self.buffer).as_ref()[start..start + location.padded()]
    }

    /// Appends the second copies of the hard states, in blocks that hold no first copy.
    fn push_copies(&mut self) {
        let Some((_, last)) = self.hard_states.last().copied() else { return };
        let last_block = (last + HARD_STATE_BYTES - 1) / self.block_bytes;
        if self.used / self.block_bytes == last_block {
            let gap = self.used.next_multiple_of(self.block_bytes) - self.used;
            let pad = if gap >= record::HEADER_BYTES { gap } else { gap + self.block_bytes };
            let start = self.used;
            record::write_pad(&mut self.bytes_mut()[start..], pad);
            self.advance(pad);
        }
        assert!(self.used / self.block_bytes > last_block, "a copy would stand in the block of the first one");
        let hard_states = std::mem::take(&mut self.hard_states);
        for (group, offset) in &hard_states {
            let bytes = &(*self.buffer).as_ref()[*offset..*offset + HARD_STATE_BYTES];
            let header = record::header(bytes);
            let voted_for =
                (bytes[record::HEADER_BYTES + 8] != 0).then(|| record::read_u64(bytes, record::HEADER_BYTES));
            let state = HardState { current_term: header.term, voted_for };
            let start = self.used;
            record::write_hard_state(&mut self.bytes_mut()[start..], *group, state, true);
            self.advance(HARD_STATE_BYTES);
        }
    }

    /// Closes the batch. The fields that depend on the time of submission are filled in by
    /// [`ClosedBatch::seal_header`].
    pub(crate) fn close(mut self, identity: u32, live_segment: u64, flags: u16) -> ClosedBatch {
        assert!(self.open_entry.is_none(), "an entry was not finished");
        assert!(live_segment <= self.placement.segment_id, "a batch declares its own segment dead");
        self.push_copies();
        let used = self.used;
        let length = used.next_multiple_of(self.block_bytes);
        assert!(length as u64 <= self.placement.blocks_max * self.block_bytes as u64, "a batch outgrew its blocks");
        self.bytes_mut()[used..length].fill(0);
        Rc::get_mut(&mut self.buffer).expect("the open batch's buffer is not shared").trim(length);
        let first = if self.placement.block == 0 { FLAG_FIRST } else { 0 };
        let header = BatchHeader {
            version: VERSION,
            flags: flags | first,
            segment_id: self.placement.segment_id,
            sequence: self.placement.sequence,
            durable_sequence: 0,
            block_offset: self.placement.block as u32,
            body_length: (used - HEADER_BYTES) as u32,
            body_hash: batch::body_hash(identity, &(*self.buffer).as_ref()[HEADER_BYTES..used]),
            record_count: self.record_count,
            previous_crc: 0,
            identity,
            live_segments: u32::try_from(self.placement.segment_id - live_segment).expect("a log has fewer segments"),
            header_crc: 0,
        };
        ClosedBatch {
            placement: self.placement,
            header,
            held: BatchBytes::Buffer(self.buffer),
            length,
            durables: self.durables,
        }
    }
}

impl ClosedBatch {
    /// Fills in the two fields that are known only at submission and writes the header; returns its checksum.
    pub(crate) fn seal_header(&mut self, durable_sequence: u64, previous_crc: u32) -> u32 {
        assert!(durable_sequence < self.header.sequence, "a batch calls itself durable");
        self.header.durable_sequence = durable_sequence;
        self.header.previous_crc = previous_crc;
        let BatchBytes::Buffer(buffer) = &mut self.held else { unreachable!("what is packed was submitted") };
        let buffer = Rc::get_mut(buffer).expect("an unsubmitted batch's buffer is not shared");
        self.header.header_crc = self.header.encode(buffer.bytes_mut());
        self.header.header_crc
    }

    /// The padded bytes of a record of this batch.
    pub(crate) fn record<'a>(&'a self, location: &Location, block_bytes: usize, packs: &'a Packs) -> Option<&'a [u8]> {
        let start = location.offset().checked_sub(self.placement.block * block_bytes as u64)? as usize;
        let bytes = match &self.held {
            BatchBytes::Buffer(buffer) => (**buffer).as_ref(),
            BatchBytes::Packed(packed) => packs.get(packed),
        };
        bytes.get(start..start + location.padded())
    }

    /// The buffer, to be written.
    pub(crate) fn buffer(&self) -> Rc<Buffer> {
        match &self.held {
            BatchBytes::Buffer(buffer) => Rc::clone(buffer),
            BatchBytes::Packed(_) => unreachable!("what is packed was submitted"),
        }
    }

    /// Copies the used bytes into `packs` and returns the freed buffer. A batch too large to pack keeps its buffer.
    pub(crate) fn pack(&mut self, packs: &mut Packs) -> Option<Rc<Buffer>> {
        let used = HEADER_BYTES + self.header.body_length as usize;
        let BatchBytes::Buffer(buffer) = &self.held else { return None };
        if !Packs::pays(used) {
            return None;
        }
        let packed = packs.push(&(**buffer).as_ref()[..used]);
        match std::mem::replace(&mut self.held, BatchBytes::Packed(packed)) {
            BatchBytes::Buffer(buffer) => Some(buffer),
            BatchBytes::Packed(_) => None,
        }
    }

    /// The bytes that this batch counts against the cache's bound.
    pub(crate) fn held_bytes(&self) -> usize {
        match &self.held {
            BatchBytes::Buffer(_) => self.length,
            BatchBytes::Packed(packed) => packed.cost(),
        }
    }
}

/// The bytes that hard states still add to a batch: the records of the `added` ones, the filler up to the next block,
/// and the copies of `all` of them.
pub(crate) fn hard_state_bytes(all: usize, added: usize, block_bytes: usize) -> usize {
    if all == 0 { 0 } else { added * HARD_STATE_BYTES + block_bytes + record::HEADER_BYTES + all * HARD_STATE_BYTES }
}
