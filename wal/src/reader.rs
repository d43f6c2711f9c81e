//! Reading entries back from the disk, for lagging followers and slow state machines.
//!
//! Data path 6b/9 when a follower lags behind the cache.
//! Invariants: returned entries are verified (checksum, group, index) and contiguous; if the log changes while the disk
//! reads, only entries that are still current are returned. Neighbouring records are read together. The reader caches
//! nothing: the recent batches are the cache.

use crate::disk::{DiskError, DiskOperation, FileNumber, Ticket, Tickets};
use crate::error::{ReadError, WalError};
use crate::index::{GroupIndex, Groups};
use crate::locations::Location;
use crate::record;
use crate::segments::Segments;

/// Identifies one call of [`Wal::read_entries`](crate::Wal::read_entries).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ReadTicket(u64);

/// The result of a read.
#[derive(Debug)]
pub struct ReadDone {
    /// Which call.
    pub ticket: ReadTicket,
    /// The group.
    pub group: u32,
    /// The first index requested.
    pub first_index: u64,
    /// Whole records with their padding, contiguous from `first_index`. Empty if the log changed meanwhile.
    pub result: Result<Vec<u8>, ReadError>,
}

/// Records further apart than this are not read with one operation.
const GAP_BYTES_MAX: u64 = 64 << 10;
/// One operation reads at most this, or one record.
const RANGE_BYTES_MAX: u64 = 1 << 20;

/// One read operation: a range of blocks and the entries in it.
#[derive(Debug)]
pub(crate) struct Range {
    ticket: Ticket,
    segment_id: u64,
    file: FileNumber,
    offset: u64,
    end: u64,
    /// The range covers the positions `first..behind` in the read's list of locations.
    first: usize,
    behind: usize,
    done: bool,
}

#[derive(Debug)]
struct PendingRead {
    ticket: ReadTicket,
    group: u32,
    first_index: u64,
    locations: Vec<Location>,
    /// The offset of each record in `bytes`, followed by the total length.
    places: Vec<usize>,
    ranges: Vec<Range>,
    bytes: Vec<u8>,
    error: Option<ReadError>,
}

/// The reads in flight.
#[derive(Debug, Default)]
pub(crate) struct EntryReader {
    pending: Vec<PendingRead>,
    next: u64,
}

impl EntryReader {
    pub(crate) fn under_way(&self) -> usize {
        self.pending.len()
    }

    pub(crate) fn knows(&self, ticket: Ticket) -> bool {
        self.pending.iter().any(|read| read.ranges.iter().any(|range| range.ticket == ticket))
    }

    /// Notes a read of the entries from `first_index` on, whose operations are handed to the disk.
    pub(crate) fn begin(
        &mut self,
        group: u32,
        first_index: u64,
        locations: Vec<Location>,
        ranges: Vec<Range>,
    ) -> ReadTicket {
        let mut places = Vec::with_capacity(locations.len() + 1);
        let mut total = 0;
        for location in &locations {
            places.push(total);
            total += location.padded();
        }
        places.push(total);
        let covered = ranges.first().zip(ranges.last()).map(|(first, last)| (first.first, last.behind));
        assert!(covered == Some((0, locations.len())), "an entry is in no range");
        self.next += 1;
        let (ticket, bytes) = (ReadTicket(self.next), vec![0; total]);
        self.pending.push(PendingRead { ticket, group, first_index, locations, places, ranges, bytes, error: None });
        ticket
    }

    /// Handles the completion of one range. Returns the whole read after its last range.
    pub(crate) fn completed(
        &mut self,
        ticket: Ticket,
        bytes: Result<&[u8], &DiskError>,
        groups: &Groups,
    ) -> Option<ReadDone> {
        let place = self.pending.iter().position(|read| read.ranges.iter().any(|range| range.ticket == ticket))?;
        let read = &mut self.pending[place];
        let (group, first_index) = (read.group, read.first_index);
        let known = groups.get(&group);
        let range = read.ranges.iter_mut().find(|range| range.ticket == ticket)?;
        range.done = true;
        for entry in range.first..range.behind {
            let (location, index) = (read.locations[entry], first_index + entry as u64);
            // Skip an entry that was replaced or reclaimed during the read.
            if known.and_then(|known| known.get(index)) != Some(&location) {
                continue;
            }
            let target = &mut read.bytes[read.places[entry]..read.places[entry + 1]];
            let taken = bytes.map_err(|error| ReadError::Disk(error.clone())).and_then(|bytes| {
                let start = (location.offset() - range.offset) as usize;
                let found = bytes.get(start..start + location.padded()).unwrap_or_default();
                take_record(found, group, index, target).map_err(|error| {
                    let (file, offset) = (range.file, location.offset());
                    ReadError::Damaged { group, index, file, offset, error }
                })
            });
            if let Err(error) = taken {
                read.error.get_or_insert(error);
            }
        }
        if read.ranges.iter().any(|range| !range.done) {
            return None;
        }
        let mut read = self.pending.swap_remove(place);
        let current = read.locations.iter().enumerate().take_while(|(entry, location)| {
            known.and_then(|known| known.get(first_index + *entry as u64)) == Some(*location)
        });
        let entries = current.count();
        read.bytes.truncate(read.places[entries]);
        let result = match read.error {
            Some(error) => Err(error),
            None => Ok(read.bytes),
        };
        Some(ReadDone { ticket: read.ticket, group, first_index, result })
    }
}

impl Range {
    pub(crate) fn operation<B>(&self) -> DiskOperation<B> {
        let length = (self.end - self.offset) as usize;
        DiskOperation::Read { ticket: self.ticket, file: self.file, offset: self.offset, length }
    }
}

/// The locations to read: flushed ones only.
pub(crate) fn plan(
    known: &GroupIndex,
    group: u32,
    first_index: u64,
    bytes_max: usize,
    durable_sequence: u64,
) -> Result<Vec<Location>, WalError> {
    let mut locations = Vec::new();
    let mut bytes = 0;
    let mut index = first_index;
    while let Some(location) = known.get(index) {
        let too_many = !locations.is_empty() && bytes + location.padded() > bytes_max;
        if too_many || !location.is_durable(durable_sequence) {
            break;
        }
        bytes += location.padded();
        locations.push(*location);
        index += 1;
    }
    match locations.is_empty() {
        false => Ok(locations),
        true if known.get(first_index).is_some() => Err(WalError::NotFlushed { group, index: first_index }),
        true => Err(WalError::Missing { group, index: first_index }),
    }
}

/// Joins neighbouring records into ranges of whole blocks.
pub(crate) fn ranges(
    locations: &[Location],
    segments: &Segments,
    block_bytes: usize,
    tickets: &mut Tickets,
) -> Vec<Range> {
    let newest = segments.newest_id();
    let block = block_bytes as u64;
    let mut ranges: Vec<Range> = Vec::new();
    for (place, location) in locations.iter().enumerate() {
        let segment_id = location.segment_id(newest);
        let offset = location.offset() / block * block;
        let end = (location.offset() + location.padded() as u64).next_multiple_of(block);
        if let Some(last) = ranges.last_mut()
            && last.segment_id == segment_id
            && offset >= last.offset
            && offset <= last.end + GAP_BYTES_MAX
            && end - last.offset <= RANGE_BYTES_MAX
        {
            last.end = last.end.max(end);
            last.behind = place + 1;
            continue;
        }
        let file = segments.file_of(segment_id).expect("a live entry's segment is in the log");
        let ticket = tickets.take();
        ranges.push(Range { ticket, segment_id, file, offset, end, first: place, behind: place + 1, done: false });
    }
    ranges
}

/// Verifies one record and copies it.
fn take_record(found: &[u8], group: u32, index: u64, target: &mut [u8]) -> Result<(), record::RecordError> {
    let (view, _) = record::parse(found)?.ok_or(record::RecordError::Unexpected)?;
    if view.kind != record::RecordKind::Entry
        || view.group != group
        || view.index != index
        || view.bytes.len() != target.len()
    {
        return Err(record::RecordError::Unexpected);
    }
    target.copy_from_slice(view.bytes);
    Ok(())
}
