//! Scans one segment image: its unbroken run of batches, and the blocks after them.
//!
//! Invariants: pure, reads only the image; the batches it yields are contiguous in place, sequence and chain;
//! everything from the first block that does not continue them is only *evidence* (claims of what was durable), never
//! content. It does not decide whether the end is a torn tail or corruption: `link` does, with all segments in view.
//!
//! A *claim* is what such a later header says: its `durable_sequence` proves that the batches up to it were durable.
//! The *salt* is a random number in `wal.meta` that is mixed into every header from format version 2 on, so that a client
//! cannot forge a header inside a value. A *seal* is the last batch of a segment, and names the next segment.

use std::collections::BTreeMap;

use super::{Note, RecoveryError};
use crate::config::ValidConfig;
use crate::disk::FileNumber;
use crate::format::batch::{
    self, BatchHeader, FLAG_SEAL, HEADER_BYTES, HeaderError, PREVIOUS_CRC_AT, UNSALTED_VERSION,
};
use crate::format::old_formats;
use crate::format::record::{
    self, Beginning, FLAG_CARRIED, FLAG_MEMBERSHIP, HARD_STATE_BYTES, HardState, RecordKind, RecordView, SnapshotMark,
};
use crate::read::locations::Location;
use crate::rules;

/// One intact batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ScannedBatch {
    pub(crate) header: BatchHeader,
    pub(crate) records_end: usize,
}

/// The parts of one record that the in-memory index needs.
#[derive(Clone, Debug)]
pub(crate) enum ScannedRecord {
    /// `membership`: the payload of an entry that carries a configuration.
    Entry {
        group: u32,
        term: u64,
        index: u64,
        location: Location,
        membership: Option<Box<[u8]>>,
    },
    HardState {
        group: u32,
        state: HardState,
    },
    SnapshotMark {
        group: u32,
        mark: SnapshotMark,
        carried: bool,
    },
    Beginning {
        group: u32,
        beginning: Beginning,
        carried: bool,
    },
}

/// The evidence about one segment id in the headers after the last intact batch.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claim {
    /// The lowest sequence found.
    pub(crate) sequence_min: u64,
    /// The highest batch that any of these headers declares durable.
    pub(crate) durable_max: u64,
    /// The lowest entry index per group among their intact records.
    pub(crate) first_indexes: BTreeMap<u32, u64>,
}

/// Why the intact batches of a segment end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StopReason {
    /// The segment is full.
    #[error("the segment is full")]
    Full,
    /// The last batch is a seal.
    #[error("the segment is sealed; {next} continues it")]
    Sealed {
        /// The file named by the seal.
        next: FileNumber,
        /// The segment id named by the seal.
        segment_id: u64,
    },
    /// A block of zeros.
    #[error("the block is all zeros")]
    Zero,
    /// Bytes that do not begin with a batch's magic: never written since the file was recycled, or overwritten.
    #[error("no batch begins here")]
    NotABatch,
    /// A batch of an earlier use of the file.
    #[error("the batch belongs to another segment ({segment_id})")]
    OtherSegment {
        /// The segment it belongs to.
        segment_id: u64,
    },
    /// A header whose checksum does not match.
    #[error("the checksum of the batch header does not match")]
    HeaderChecksum,
    /// A header of another format version.
    #[error("the batch has format version {0}, which does not match this program or wal.meta")]
    Version(u16),
    /// A header that contradicts itself.
    #[error("the batch header contradicts itself")]
    Contradiction,
    /// A header of another cluster, node or shard.
    #[error("the batch belongs to another cluster, node or shard")]
    Foreign,
    /// A header that belongs to another block.
    #[error("the batch was meant for block {block_offset}")]
    Misplaced {
        /// Where it belongs.
        block_offset: u32,
    },
    /// A header that does not follow the batch before.
    #[error("the batch (sequence {sequence}) does not follow the one before")]
    Chain {
        /// Its sequence.
        sequence: u64,
    },
    /// A batch that would reach beyond the segment.
    #[error("the batch would extend past the end of the segment")]
    Bounds,
    /// No file holds the segment.
    #[error("segment {segment_id}, which is still needed, is in none of the files")]
    SegmentMissing {
        /// The segment.
        segment_id: u64,
    },
    /// The header is intact, its records are not.
    #[error("records of the batch are damaged")]
    Body,
}

impl StopReason {
    /// Whether this segment apparently never wrote to this block.
    pub(crate) fn is_untouched(self) -> bool {
        matches!(self, Self::Zero | Self::NotABatch | Self::OtherSegment { .. })
    }
}

/// What one segment image holds.
#[derive(Debug)]
pub(crate) struct SegmentScan {
    pub(crate) file: FileNumber,
    /// `None`: block 0 does not begin a batch.
    pub(crate) segment_id: Option<u64>,
    pub(crate) batches: Vec<ScannedBatch>,
    pub(crate) records: Vec<ScannedRecord>,
    /// First block after the intact batches.
    pub(crate) stop_block: u64,
    pub(crate) stop: StopReason,
    /// The claims of the salted headers after the intact batches, by segment id.
    pub(crate) claims: BTreeMap<u64, Claim>,
    /// The claims of headers of version 1. They are kept apart because, without a salt, a client's value can imitate
    /// one.
    pub(crate) unsalted_claims: BTreeMap<u64, Claim>,
    /// The first header after the intact batches that has a salt which `wal.meta` does not have.
    pub(crate) other_salt: Option<BatchHeader>,
    pub(crate) notes: Vec<Note>,
}

impl SegmentScan {
    pub(crate) fn first_sequence(&self) -> u64 {
        self.batches.first().map_or(0, |batch| batch.header.sequence)
    }

    /// The intact batch of this sequence.
    pub(crate) fn batch(&self, sequence: u64) -> Option<&ScannedBatch> {
        self.batches.get(usize::try_from(sequence.checked_sub(self.first_sequence())?).ok()?)
    }

    /// The records of the batches up to and including `sequence`.
    pub(crate) fn records_up_to(&self, sequence: u64) -> &[ScannedRecord] {
        let end = self.batch(sequence).or(self.batches.last()).map_or(0, |batch| batch.records_end);
        &self.records[..end]
    }
}

/// Scans one segment file.
///
/// # Errors
/// See [`Scan::finish`].
pub(crate) fn scan(config: &ValidConfig, file: FileNumber, image: &[u8]) -> Result<SegmentScan, RecoveryError> {
    let mut scan = Scan::new(config, file);
    scan.advance(image);
    scan.finish()
}

/// The segment that the first block of a file names: 0 for zeros, and `None` for anything but a header of this log.
pub(super) fn named_segment(config: &ValidConfig, image: &[u8]) -> Option<u64> {
    let scanner = Scanner { config, image, base: 0, identity: config.identity().checksum() };
    match scanner.has(0, 1).then(|| scanner.header(0))? {
        Ok(header) => Some(header.segment_id),
        Err(reason) => (reason == StopReason::Zero).then_some(0),
    }
}

/// An incremental scan of one segment file. Scanning a whole file at once would block the processor and need the whole
/// file in memory.
#[derive(Debug)]
pub struct Scan {
    config: ValidConfig,
    found: SegmentScan,
    /// The next block to search for claims; `None` while the scan is still among the intact batches.
    claims_from: Option<u64>,
    read_bytes: u64,
}

impl Scan {
    pub(crate) fn new(config: &ValidConfig, file: FileNumber) -> Self {
        let found = SegmentScan {
            file,
            segment_id: None,
            batches: Vec::new(),
            records: Vec::new(),
            stop_block: 0,
            stop: StopReason::Full,
            claims: BTreeMap::new(),
            unsalted_claims: BTreeMap::new(),
            other_salt: None,
            notes: Vec::new(),
        };
        Self { config: config.clone(), found, claims_from: None, read_bytes: 0 }
    }

    /// The file offset before which the scan needs no more bytes.
    #[must_use]
    pub fn from(&self) -> u64 {
        self.claims_from.unwrap_or(self.found.stop_block) * self.config.block_bytes as u64
    }

    /// Scans the bytes read so far, from [`Scan::from`] on.
    pub fn advance(&mut self, image: &[u8]) {
        let (base, identity) = (self.from(), self.config.identity().checksum());
        let scanner = Scanner { config: &self.config, image, base, identity };
        self.read_bytes = base + image.len() as u64;
        if self.claims_from.is_none() && scanner.read_batches(&mut self.found) {
            self.claims_from = Some(self.found.stop_block);
        }
        if let Some(block) = self.claims_from {
            self.claims_from = Some(scanner.read_claims(block, &mut self.found));
        }
        assert!((base..=self.read_bytes).contains(&self.from()), "a scan moved back, or beyond what was read");
    }

    /// Like [`Scan::advance`], but keeps no records. Returns whether the batches have reached `last_sequence`.
    ///
    /// # Errors
    /// The intact batches end before `last_sequence`, or belong to a segment other than `segment_id`.
    pub(crate) fn verify(&mut self, image: &[u8], segment_id: u64, last_sequence: u64) -> Result<bool, String> {
        let scanner =
            Scanner { config: &self.config, image, base: self.from(), identity: self.config.identity().checksum() };
        let has_ended = scanner.read_batches(&mut self.found);
        let SegmentScan { batches, records, stop, stop_block, .. } = &mut self.found;
        records.clear();
        batches.drain(..batches.len().saturating_sub(1));
        match batches.last().map(|batch| batch.header) {
            Some(last) if last.segment_id != segment_id => Err(format!("it holds segment {}", last.segment_id)),
            Some(last) if last.sequence >= last_sequence => Ok(true),
            _ if has_ended => Err(format!("at byte {}, {stop}", *stop_block * self.config.block_bytes as u64)),
            _ => Ok(false),
        }
    }

    /// Ends the scan of a free file without reading the file, and returns the empty result.
    pub(super) fn skip(self) -> SegmentScan {
        self.found
    }

    /// Finishes the scan once the whole file is read.
    ///
    /// # Errors
    /// A size other than the configured one, a batch of another WAL or format version at the very start.
    pub(crate) fn finish(self) -> Result<SegmentScan, RecoveryError> {
        let (file, expected) = (self.found.file, self.config.segment_bytes);
        if self.read_bytes != expected {
            return Err(RecoveryError::FileSize { file, expected, found: self.read_bytes });
        }
        match self.found.stop {
            StopReason::Foreign if self.found.stop_block == 0 => Err(RecoveryError::ForeignSegment { file }),
            StopReason::Version(version) if self.found.stop_block == 0 => {
                Err(RecoveryError::Version { file, offset: 0, version })
            }
            _ => Ok(self.found),
        }
    }
}

struct Scanner<'a> {
    config: &'a ValidConfig,
    /// Bytes of the file from `base` on.
    image: &'a [u8],
    base: u64,
    identity: u32,
}

impl Scanner<'_> {
    fn block(&self, block: u64) -> &[u8] {
        let start = (block * self.config.block_bytes as u64 - self.base) as usize;
        &self.image[start..start + self.config.block_bytes]
    }

    /// Whether `blocks` blocks from `block` on have been read.
    fn has(&self, block: u64, blocks: u64) -> bool {
        (block + blocks) * self.config.block_bytes as u64 <= self.base + self.image.len() as u64
    }

    /// Reads batches as long as each continues the previous one. Returns `false` if it needs more of the file.
    fn read_batches(&self, scan: &mut SegmentScan) -> bool {
        loop {
            if scan.stop_block == self.config.segment_blocks() {
                scan.stop = StopReason::Full;
                return true;
            }
            if !self.has(scan.stop_block, 1) {
                return false;
            }
            let header = self.next_header(scan);
            if header.is_ok_and(|header| !self.has(scan.stop_block, header.blocks(self.config.block_bytes))) {
                return false;
            }
            match header.and_then(|header| self.next_batch(header, scan)) {
                Ok(header) => {
                    scan.segment_id = Some(header.segment_id);
                    scan.stop_block += header.blocks(self.config.block_bytes);
                    if header.flags & FLAG_SEAL != 0 {
                        let (next, segment_id) = self.seal_target(&header);
                        scan.stop = StopReason::Sealed { next, segment_id };
                        return true;
                    }
                }
                Err(reason) => {
                    scan.stop = reason;
                    return true;
                }
            }
        }
    }

    /// Decodes the header that follows the intact batches.
    ///
    /// After a salted batch, a header of another version counts only if it holds that batch's header checksum, which no
    /// client can know. Any other such header is left over from an earlier use of the file, perhaps inside a value.
    fn next_header(&self, scan: &SegmentScan) -> Result<BatchHeader, StopReason> {
        let header = self.header(scan.stop_block);
        let has_other_version =
            matches!(header, Ok(BatchHeader { version: UNSALTED_VERSION, .. }) | Err(StopReason::Version(_)));
        let named = record::read_u32(self.block(scan.stop_block), PREVIOUS_CRC_AT);
        let names_last = scan.batches.last().is_some_and(|last| last.header.header_crc == named);
        if has_other_version && scan.ends_salted() && !names_last { Err(StopReason::NotABatch) } else { header }
    }

    fn next_batch(&self, header: BatchHeader, scan: &mut SegmentScan) -> Result<BatchHeader, StopReason> {
        if let Some(last) = scan.batches.last().map(|batch| batch.header) {
            if !rules::is_in_same_segment(&header, &last) {
                return Err(StopReason::OtherSegment { segment_id: header.segment_id });
            }
            if !rules::continues_chain(&header, &last) {
                return Err(StopReason::Chain { sequence: header.sequence });
            }
        }
        let known = scan.records.len();
        if let Err(reason) = self.read_body(&header, scan) {
            scan.records.truncate(known);
            return Err(reason);
        }
        scan.batches.push(ScannedBatch { header, records_end: scan.records.len() });
        Ok(header)
    }

    /// The header at a block, if it is intact, ours, and meant for this block.
    fn header(&self, block: u64) -> Result<BatchHeader, StopReason> {
        let header = BatchHeader::decode(self.block(block)).map_err(|error| match error {
            HeaderError::NotABatch { zero: true } => StopReason::Zero,
            HeaderError::NotABatch { zero: false } => StopReason::NotABatch,
            HeaderError::Checksum => StopReason::HeaderChecksum,
            HeaderError::Version(version) => StopReason::Version(version),
            HeaderError::Contradiction => StopReason::Contradiction,
        })?;
        let salt = match header.version {
            UNSALTED_VERSION => 0,
            version => self.config.salt().ok_or(StopReason::Version(version))?,
        };
        if header.identity != self.identity ^ salt {
            return Err(StopReason::Foreign);
        }
        if u64::from(header.block_offset) != block {
            return Err(StopReason::Misplaced { block_offset: header.block_offset });
        }
        if block + header.blocks(self.config.block_bytes) > self.config.segment_blocks() {
            return Err(StopReason::Bounds);
        }
        Ok(header)
    }

    fn body(&self, header: &BatchHeader) -> (u64, &[u8]) {
        let start = u64::from(header.block_offset) * self.config.block_bytes as u64 + HEADER_BYTES as u64;
        let at = (start - self.base) as usize;
        (start, &self.image[at..at + header.body_length as usize])
    }

    fn seal_target(&self, header: &BatchHeader) -> (FileNumber, u64) {
        let (_, body) = self.body(header);
        let target = record::parse(body).ok().flatten().and_then(|(view, _)| record::seal(&view).ok());
        target.map_or((FileNumber(u32::MAX), 0), |(file, segment)| (FileNumber(file), segment))
    }

    /// Reads the records of a batch; falls back to the second copies of hard states when only those are damaged.
    fn read_body(&self, header: &BatchHeader, scan: &mut SegmentScan) -> Result<(), StopReason> {
        let (start, body) = self.body(header);
        let known = scan.records.len();
        if self.read_strict(header, start, body, scan) {
            return Ok(());
        }
        scan.records.truncate(known);
        if self.read_salvaging(header, start, body, scan) {
            scan.notes.push(Note::HardStateCopyDamaged { file: scan.file, offset: start, sequence: header.sequence });
            return Ok(());
        }
        Err(StopReason::Body)
    }

    fn read_strict(&self, header: &BatchHeader, start: u64, body: &[u8], scan: &mut SegmentScan) -> bool {
        let (mut offset, mut count) = (0, 0);
        while offset < body.len() {
            let Ok(Some((view, consumed))) = record::parse(&body[offset..]) else { return false };
            if !note_record(header, start + offset as u64, &view, scan) {
                return false;
            }
            offset += consumed;
            count += 1;
        }
        count == header.record_count && is_as_written(header, body)
    }

    /// Accepts the batch if every damaged record is a hard state whose other copy is intact. A batch holds its hard
    /// states and, at its end and in the same order, their copies. So a damaged record can be rebuilt from its
    /// counterpart. The hash in the header then proves that this is what was written (and that no record is a stale
    /// one of an earlier use of the file). A batch whose whole content is known may be kept whether or not it was
    /// durable.
    fn read_salvaging(&self, header: &BatchHeader, start: u64, body: &[u8], scan: &mut SegmentScan) -> bool {
        let (mut offset, mut count) = (0, 0);
        // For each hard state: its offset in the body, and its value if it is intact.
        let mut states: Vec<(usize, Option<(u32, HardState)>)> = Vec::new();
        while offset < body.len() {
            count += 1;
            let Ok(Some((view, consumed))) = record::parse(&body[offset..]) else {
                states.push((offset, None));
                offset += HARD_STATE_BYTES;
                continue;
            };
            if let Ok(state) = record::hard_state(&view) {
                states.push((offset, Some((view.group, state))));
            }
            if !note_record(header, start + offset as u64, &view, scan) {
                return false;
            }
            offset += consumed;
        }
        if offset != body.len() || count != header.record_count || !states.len().is_multiple_of(2) {
            return false;
        }

        let mut rebuilt = body.to_vec();
        let half = states.len() / 2;
        for position in 0..states.len() {
            let counterpart = states[(position + half) % states.len()].1;
            let (at, state) = states[position];
            let Some((group, expected)) = state.or(counterpart) else { return false };
            record::write_hard_state(&mut rebuilt[at..], group, expected, position >= half);
        }
        is_as_written(header, &rebuilt)
    }

    /// Collects the claims after the last intact batch, starting at block `from`. Returns the block at which to resume
    /// when more is read.
    fn read_claims(&self, from: u64, scan: &mut SegmentScan) -> u64 {
        for block in from..self.config.segment_blocks() {
            if !self.has(block, 1) {
                return block;
            }
            if record::read_u32(self.block(block), 0) != batch::MAGIC {
                continue;
            }
            let Ok(header) = self.header(block) else {
                let is_salted_here = |header: &BatchHeader| {
                    header.version != UNSALTED_VERSION && u64::from(header.block_offset) == block
                };
                scan.other_salt =
                    scan.other_salt.or(BatchHeader::decode(self.block(block)).ok().filter(is_salted_here));
                continue;
            };
            if !self.has(block, header.blocks(self.config.block_bytes)) {
                return block;
            }
            let claims = if header.version == UNSALTED_VERSION { &mut scan.unsalted_claims } else { &mut scan.claims };
            let claim = claims
                .entry(header.segment_id)
                .or_insert_with(|| Claim { sequence_min: header.sequence, ..Claim::default() });
            claim.sequence_min = claim.sequence_min.min(header.sequence);
            claim.durable_max = claim.durable_max.max(header.durable_sequence);
            if scan.segment_id.is_none_or(|segment_id| segment_id == header.segment_id) {
                self.note_indexes(&header, claim);
            }
        }
        self.config.segment_blocks()
    }

    fn note_indexes(&self, header: &BatchHeader, claim: &mut Claim) {
        let (_, body) = self.body(header);
        let mut offset = 0;
        while let Ok(Some((view, consumed))) = record::parse(&body[offset..]) {
            if view.kind == RecordKind::Entry {
                let first = claim.first_indexes.entry(view.group).or_insert(view.index);
                *first = (*first).min(view.index);
            }
            offset += consumed;
        }
    }
}

/// Whether `body`, whose records are each intact, is the one that was written with this header.
fn is_as_written(header: &BatchHeader, body: &[u8]) -> bool {
    let hash = old_formats::body_hash(header, body).unwrap_or_else(|| batch::body_hash(header.identity, body));
    hash == header.body_hash
}

/// Keeps the parts of a record that the index needs. Returns `false` if the record is invalid.
fn note_record(header: &BatchHeader, offset: u64, view: &RecordView<'_>, scan: &mut SegmentScan) -> bool {
    match view.kind {
        kind if !rules::is_replayed(kind) => {}
        RecordKind::Entry if !record::is_entry_index(view.index) => return false,
        RecordKind::Entry => {
            let length = (record::HEADER_BYTES + view.payload.len()) as u32;
            let location = Location::new(header.segment_id, offset, length, header.sequence);
            let membership = (view.flags & FLAG_MEMBERSHIP != 0).then(|| Box::from(view.payload));
            let (group, term, index) = (view.group, view.term, view.index);
            scan.records.push(ScannedRecord::Entry { group, term, index, location, membership });
        }
        RecordKind::HardState => match record::hard_state(view) {
            Ok(state) => scan.records.push(ScannedRecord::HardState { group: view.group, state }),
            Err(_) => return false,
        },
        RecordKind::SnapshotMark => match record::snapshot_mark(view) {
            Ok(mark) => {
                let carried = view.flags & FLAG_CARRIED != 0;
                scan.records.push(ScannedRecord::SnapshotMark { group: view.group, mark, carried });
            }
            Err(_) => return false,
        },
        RecordKind::Beginning => match record::beginning(view) {
            Ok(beginning) => {
                let carried = view.flags & FLAG_CARRIED != 0;
                scan.records.push(ScannedRecord::Beginning { group: view.group, beginning, carried });
            }
            Err(_) => return false,
        },
        RecordKind::Seal | RecordKind::Pad => unreachable!("they are not replayed"),
    }
    true
}
