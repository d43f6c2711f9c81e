//! Steps 1 to 4 of "What recovery decides" in `FORMAT.md`, written for clarity instead of speed.
//!
//! It handles crashes and damage. It does not handle files of another size, WAL or version, or forged checksums.

use std::collections::BTreeMap;

use ringraft_wal::mem::MemDisk;
use ringraft_wal::{SnapshotName, ValidConfig};

use super::bytes::{
    BEGINNING, CARRIED, COPY, ENTRY, FILLER, HARD_STATE, Header, MARK, Record, SEAL, hash_of_records,
    identity_checksum, number,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    Corruption,
    DuplicateSegment,
    Gap,
    SnapshotMissing,
}

/// What a log holds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) last_sequence: u64,
    pub(crate) groups: BTreeMap<u32, GroupContent>,
}

/// The records of a group that count. The flags "copy" and "carried" are cleared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupContent {
    pub(crate) entries: Vec<Record>,
    pub(crate) hard_state: Option<Record>,
    pub(crate) marks: Vec<Record>,
    pub(crate) beginning: Option<Record>,
}

impl GroupContent {
    pub(crate) fn covered(&self) -> u64 {
        self.marks.last().map_or(0, |mark| mark.index)
    }

    pub(crate) fn first(&self) -> u64 {
        self.entries.first().map_or(self.covered() + 1, |entry| entry.index)
    }

    pub(crate) fn next(&self) -> u64 {
        self.first() + self.entries.len() as u64
    }

    /// The rules of the section "Record".
    pub(crate) fn apply(&mut self, record: &Record) {
        let voids = record.kind == BEGINNING || (record.kind == MARK && record.payload[16] == 1);
        if voids && record.flags != CARRIED {
            self.entries.clear();
            self.marks.clear();
        }
        match record.kind {
            ENTRY => {
                self.entries.retain(|entry| entry.index < record.index);
                self.entries.push(record.clone());
            }
            MARK => {
                let older = self.marks.iter().rfind(|mark| mark.index < record.index).cloned();
                self.marks = older.into_iter().chain([record.with_flags(0)]).collect();
            }
            HARD_STATE => self.hard_state = Some(record.with_flags(0)),
            BEGINNING => self.beginning = Some(record.with_flags(0)),
            kind => panic!("a record of kind {kind} belongs to no group"),
        }
    }

    /// Rows 32 to 34.
    fn check(&self, disk: &MemDisk) -> Result<(), Refusal> {
        let is_contiguous = self.entries.iter().map(|entry| entry.index).eq(self.first()..self.next());
        if !is_contiguous || !(self.first() - 1..self.next()).contains(&self.covered()) {
            return Err(Refusal::Gap);
        }
        let is_usable = |mark: &Record| {
            let file = disk.snapshots().get(&SnapshotName { group: mark.group, index: mark.index });
            mark.index + 1 >= self.first() && file.is_some_and(|file| file.len() as u64 == number(&mark.payload[..8]))
        };
        if self.first() == 1 || self.marks.iter().any(is_usable) { Ok(()) } else { Err(Refusal::SnapshotMissing) }
    }
}

pub(crate) struct Batch {
    pub(crate) header: Header,
    pub(crate) records: Vec<Record>,
}

/// The records of a batch. A damaged hard state is rebuilt from its other copy (row 21).
fn read_records(header: &Header, body: &[u8]) -> Option<Vec<Record>> {
    let (mut slots, mut offset) = (Vec::new(), 0);
    while offset < body.len() {
        let record = Record::decode(&body[offset..]);
        offset += record.as_ref().map_or(48, Record::padded_length);
        slots.push(record);
    }
    let mut states: Vec<_> =
        slots.iter_mut().filter(|slot| slot.as_ref().is_none_or(|record| record.kind == HARD_STATE)).collect();
    let half = states.len() / 2;
    let (originals, copies) = states.split_at_mut(half);
    for (original, copy) in originals.iter_mut().zip(copies) {
        let intact = original.as_ref().or(copy.as_ref())?.clone();
        original.get_or_insert(intact.with_flags(0));
        copy.get_or_insert(intact.with_flags(COPY));
    }
    let records: Vec<Record> = slots.into_iter().collect::<Option<_>>()?;
    (records.len() as u64 == header.record_count && hash_of_records(header, &records) == header.body_hash)
        .then_some(records)
}

fn continues(before: &Header, after: &Header) -> bool {
    after.sequence == before.sequence + 1 && after.previous_crc == before.crc()
}

/// Step 1: the unbroken batches from block 0 on, and the highest batch that any header in the file calls durable.
pub(crate) fn read_file(config: &ValidConfig, image: &[u8]) -> (Vec<Batch>, u64) {
    let identity = identity_checksum(config.identity());
    let (mut batches, mut durable, mut next_block) = (Vec::<Batch>::new(), 0, 0);
    for (block, bytes) in image.chunks(config.block_bytes).enumerate() {
        let is_here = |header: &Header| header.identity == identity && header.block_offset == block as u64;
        let Some(header) = Header::decode(bytes).filter(is_here) else { continue };
        durable = durable.max(header.durable_sequence);
        let follows = |last: &Batch| last.header.segment_id == header.segment_id && continues(&last.header, &header);
        let body = &image[block * config.block_bytes + 64..][..header.body_length as usize];
        if block == next_block
            && batches.last().is_none_or(follows)
            && let Some(records) = read_records(&header, body)
        {
            next_block += (64 + body.len()).div_ceil(config.block_bytes);
            batches.push(Batch { header, records });
        }
    }
    (batches, durable)
}

/// Step 2: the batches of the log that ends with the segment `top`, or `None` if that chain is broken.
fn chain<'a>(segments: &'a BTreeMap<u64, Vec<Batch>>, top: &'a [Batch]) -> Option<Vec<&'a Batch>> {
    let last = top.last()?.header;
    let oldest = last.segment_id - last.live_segments;
    let mut chain: Vec<&Batch> = top.iter().collect();
    while chain[0].header.segment_id > oldest {
        let first = chain[0].header;
        let earlier = segments.range(oldest..first.segment_id).rev().find_map(|(_, batches)| {
            let end = batches.iter().position(|batch| continues(&batch.header, &first))?;
            Some(&batches[..=end])
        })?;
        chain.splice(..0, earlier);
    }
    Some(chain)
}

pub(crate) fn recover(config: &ValidConfig, disk: &MemDisk) -> Result<Content, Refusal> {
    let (mut segments, mut durable) = (BTreeMap::new(), 0);
    for image in disk.files().values() {
        let (batches, claimed) = read_file(config, image);
        durable = durable.max(claimed);
        if !batches.is_empty() && segments.insert(batches[0].header.segment_id, batches).is_some() {
            return Err(Refusal::DuplicateSegment);
        }
    }
    let log = segments.values().rev().find_map(|top| chain(&segments, top)).unwrap_or_default();
    let last_sequence = log.last().map_or(0, |batch| batch.header.sequence);
    if durable > last_sequence {
        return Err(Refusal::Corruption);
    }
    let mut groups = BTreeMap::<u32, GroupContent>::new();
    for record in log.iter().flat_map(|batch| &batch.records).filter(|record| ![SEAL, FILLER].contains(&record.kind)) {
        groups.entry(record.group).or_default().apply(record);
    }
    groups.values().try_for_each(|group| group.check(disk))?;
    Ok(Content { last_sequence, groups })
}
