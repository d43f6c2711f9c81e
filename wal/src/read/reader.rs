//! Reading entries back from the disk, for lagging followers and slow state machines.
//!
//! A leader needs this for a follower that lags behind the cache.
//!
//! The entries of all groups are mixed in one log. After a restart every group wants its part of every block, so reads
//! share disk operations. Otherwise a shard with 64 groups would read its whole log 64 times.
//!
//! ```text
//!   log        | window 0 | window 1 | window 2 |       a read ends with the window in which it begins
//!   group 1                 x  x   x                    one operation serves all reads that wait for one window
//!   group 2                  x    x
//!   group 3       x  x x                                most operations are for the earliest window, so a group that
//!                                                       lags catches up and then shares with the others
//! ```
//! Invariants: returned entries are verified (checksum, group, index) and contiguous; if the log changes while a read
//! waits, only entries that are still current are returned. At most one operation is in flight, so flushes never queue
//! behind many reads. Every fourth operation serves the oldest read, so none starves. The reader caches nothing: the
//! recent batches are the cache.

use super::index::{GroupIndex, Groups};
use super::locations::Location;
use crate::disk::{DiskError, DiskOperation, FileNumber, Ticket, Tickets};
use crate::error::ReadError;
use crate::format::record;
use crate::space::segments::Segments;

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

/// One operation reads the records that begin within this many bytes. The host handles all of them in one go.
const WINDOW_BYTES: u64 = 1 << 20;
/// One in this many operations serves the oldest read. With 2, a group that lags would never gain on the others.
const OLDEST_EVERY: u64 = 4;

/// An aligned part of a segment. Windows sort in the order of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Window {
    segment_id: u64,
    number: u64,
}

impl Window {
    fn of(location: &Location, segments: &Segments) -> Self {
        Self { segment_id: location.segment_id(segments.newest_id()), number: location.offset() / WINDOW_BYTES }
    }
}

/// A read that has not ended. Its entries begin in one window.
#[derive(Debug)]
struct PendingRead {
    ticket: ReadTicket,
    group: u32,
    first_index: u64,
    window: Window,
    file: FileNumber,
    locations: Vec<Location>,
}

/// The disk operation in flight, and the reads that it serves.
#[derive(Debug)]
struct SharedRead {
    ticket: Ticket,
    offset: u64,
    reads: Vec<PendingRead>,
}

/// The reads of entries that have not ended.
#[derive(Debug, Default)]
pub(crate) struct EntryReader {
    /// Oldest first.
    waiting: Vec<PendingRead>,
    running: Option<SharedRead>,
    /// Operations so far.
    started: u64,
    next: u64,
}

impl EntryReader {
    pub(crate) fn under_way(&self) -> usize {
        self.waiting.len() + self.running.as_ref().map_or(0, |running| running.reads.len())
    }

    pub(crate) fn knows(&self, ticket: Ticket) -> bool {
        self.running.as_ref().is_some_and(|running| running.ticket == ticket)
    }

    /// Queues a read of the entries at `locations`, which [`plan`] has chosen.
    pub(crate) fn queue(
        &mut self,
        group: u32,
        first_index: u64,
        locations: Vec<Location>,
        segments: &Segments,
    ) -> ReadTicket {
        assert!(!locations.is_empty(), "a read has at least one entry");
        let window = Window::of(&locations[0], segments);
        let file = segments.file_of(window.segment_id).expect("a live entry's segment is in the log");
        self.next += 1;
        let ticket = ReadTicket(self.next);
        self.waiting.push(PendingRead { ticket, group, first_index, window, file, locations });
        ticket
    }

    /// The next operation for the disk; `None` if one is in flight or no read waits.
    pub(crate) fn start(&mut self, block_bytes: u64, tickets: &mut Tickets) -> Option<DiskOperation> {
        let oldest = self.waiting.first().filter(|_| self.running.is_none())?;
        let earliest = self.waiting.iter().min_by_key(|read| read.window)?;
        self.started += 1;
        let &PendingRead { window, file, .. } =
            if self.started.is_multiple_of(OLDEST_EVERY) { oldest } else { earliest };
        let reads: Vec<PendingRead> = self.waiting.extract_if(.., |read| read.window == window).collect();
        let (mut offset, mut end) = (u64::MAX, 0);
        for location in reads.iter().flat_map(|read| &read.locations) {
            offset = offset.min(location.offset() / block_bytes * block_bytes);
            end = end.max((location.offset() + location.padded() as u64).next_multiple_of(block_bytes));
        }
        assert!(offset < end, "an operation serves at least one read");
        let ticket = tickets.take();
        self.running = Some(SharedRead { ticket, offset, reads });
        Some(DiskOperation::Read { ticket, file, offset, length: (end - offset) as usize })
    }

    /// Ends the reads of the operation in flight, oldest first.
    pub(crate) fn completed(&mut self, bytes: Result<&[u8], &DiskError>, groups: &Groups) -> Vec<ReadDone> {
        let SharedRead { offset, reads, .. } = self.running.take().expect("the operation is known");
        let end = |read: PendingRead| {
            let result = read.take_records(bytes, offset, groups.get(&read.group));
            ReadDone { ticket: read.ticket, group: read.group, first_index: read.first_index, result }
        };
        reads.into_iter().map(end).collect()
    }
}

impl PendingRead {
    /// Verifies and copies the records of this read. `bytes` were read from `offset` in its file.
    fn take_records(
        &self,
        bytes: Result<&[u8], &DiskError>,
        offset: u64,
        known: Option<&GroupIndex>,
    ) -> Result<Vec<u8>, ReadError> {
        let mut records = Vec::with_capacity(self.locations.iter().map(Location::padded).sum());
        for (index, location) in (self.first_index..).zip(&self.locations) {
            if known.and_then(|known| known.get(index)) != Some(location) {
                break; // the entry was replaced or reclaimed, so its bytes may be gone
            }
            let bytes = bytes.map_err(|error| ReadError::Disk(error.clone()))?;
            let start = (location.offset() - offset) as usize;
            let found = bytes.get(start..start + location.padded()).unwrap_or_default();
            check_record(found, self.group, index).map_err(|error| {
                let Self { group, file, .. } = *self;
                ReadError::Damaged { group, index, file, offset: location.offset(), error }
            })?;
            records.extend_from_slice(found);
        }
        Ok(records)
    }
}

/// The locations to read: flushed ones that begin in the window of the first.
pub(crate) fn plan(
    known: &GroupIndex,
    first_index: u64,
    bytes_max: usize,
    durable_sequence: u64,
    segments: &Segments,
) -> Vec<Location> {
    let first = known.get(first_index).expect("the caller has checked the first entry");
    let (window, mut locations, mut bytes) = (Window::of(first, segments), vec![*first], first.padded());
    while let Some(location) = known.get(first_index + locations.len() as u64) {
        bytes += location.padded();
        if bytes > bytes_max || !location.is_durable(durable_sequence) || Window::of(location, segments) != window {
            break;
        }
        locations.push(*location);
    }
    locations
}

/// Checks that `found` is exactly the intact record of this entry.
fn check_record(found: &[u8], group: u32, index: u64) -> Result<(), record::RecordError> {
    let (view, _) = record::parse(found)?.ok_or(record::RecordError::Unexpected)?;
    let is_expected = view.kind == record::RecordKind::Entry && view.group == group && view.index == index;
    if is_expected && view.bytes.len() == found.len() { Ok(()) } else { Err(record::RecordError::Unexpected) }
}
