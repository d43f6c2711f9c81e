//! Reads the log back while it runs, to find damage before a start does. The host sets the pace.
//!
//! A damaged segment is *retired*: the log leaves it, and the host takes snapshots until it holds no live entry. Recovery
//! ignores a segment once a durable batch declares it dead.
//! Invariants: a segment is checked by the scan that recovery uses, up to the last batch that was durable when its check
//! began. One read is in flight at most, and its file is not removed meanwhile.

use crate::disk::{Disk, DiskError, DiskOperation, Done, FileNumber, Ticket};
use crate::recovery::Scan;
use crate::wal::Wal;

/// The check of one segment.
#[derive(Debug)]
struct Check {
    segment_id: u64,
    file: FileNumber,
    last_sequence: u64,
    scan: Scan,
    /// What was read and not scanned yet: the beginning of a batch.
    unread: Vec<u8>,
}

/// The progress of the scrub, and what it has found.
#[derive(Debug, Default)]
pub(crate) struct SegmentScrub {
    /// The segments of this pass that are left.
    left: std::ops::Range<u64>,
    check: Option<Box<Check>>,
    pub(crate) reading: Option<Ticket>,
    /// What is wrong with the newest damaged segment, until the host takes it.
    finding: Option<String>,
    /// The newest damaged segment, while it is in the log.
    retiring: Option<u64>,
}

impl<D: Disk> Wal<D> {
    /// Begins a pass over the segments that the log has now.
    pub fn begin_scrub(&mut self) {
        self.scrub.left = self.segments.live_id()..self.segments.newest_id() + 1;
    }

    /// Whether a read of the scrub is in flight.
    #[must_use]
    pub fn is_scrubbing(&self) -> bool {
        self.scrub.reading.is_some()
    }

    /// Starts the next read of the pass, of at most `bytes` or one block. Returns `false` if the pass is over.
    pub fn scrub(&mut self, bytes: usize, disk: &mut D) -> bool {
        if self.is_scrubbing() {
            return true;
        }
        let live = self.scrub.check.take().filter(|check| self.segments.file_of(check.segment_id).is_some());
        let Some(check) = live.or_else(|| self.next_check()) else { return false };
        let (block, offset) = (self.config.block_bytes, check.scan.from() + check.unread.len() as u64);
        let length = ((bytes / block).max(1) * block).min((self.config.segment_bytes - offset) as usize);
        let ticket = self.tickets.take();
        disk.submit(DiskOperation::Read { ticket, file: check.file, offset, length });
        (self.scrub.check, self.scrub.reading) = (Some(check), Some(ticket));
        true
    }

    fn next_check(&mut self) -> Option<Box<Check>> {
        let log = self.segments.log();
        let at = log.iter().position(|segment| self.scrub.left.contains(&segment.id))?;
        let (segment, durable) = (log[at], self.durable_sequence);
        self.scrub.left.start = segment.id + 1;
        let last_sequence = log.get(at + 1).map_or(durable, |next| durable.min(next.first_sequence - 1));
        let config = self.config.with_salt(Some(self.identity ^ self.config.identity().checksum()));
        let scan = Scan::new(&config, segment.file);
        let check = Check { segment_id: segment.id, file: segment.file, last_sequence, scan, unread: Vec::new() };
        (last_sequence >= segment.first_sequence).then(|| Box::new(check))
    }

    /// Takes the result of the read in flight.
    pub(crate) fn scrubbed(&mut self, result: Result<Done<D::Buffer>, DiskError>) {
        let live = self.scrub.check.take().filter(|check| self.segments.file_of(check.segment_id).is_some());
        let Some(mut check) = live else { return };
        let reached = result.map_err(|error| error.to_string()).and_then(|done| {
            let Done::Read(buffer) = done else { return Ok(false) };
            check.unread.extend_from_slice(buffer.as_ref());
            let from = check.scan.from();
            let reached = check.scan.verify(&check.unread, check.segment_id, check.last_sequence);
            check.unread.drain(..(check.scan.from() - from) as usize);
            reached
        });
        match reached {
            Ok(true) => {}
            Ok(false) => self.scrub.check = Some(check),
            Err(problem) => self.retire(check.segment_id, format!("{}: {problem}", check.file)),
        }
    }

    /// Retires the segment of an entry that could not be read.
    pub fn retire_entry(&mut self, group: u32, index: u64, problem: String) {
        if let Some(location) = self.groups.get(&group).and_then(|known| known.get(index)) {
            self.retire(location.segment_id(self.segments.newest_id()), problem);
        }
    }

    fn retire(&mut self, segment_id: u64, problem: String) {
        if self.scrub.retiring < Some(segment_id) {
            (self.scrub.retiring, self.scrub.finding) = (Some(segment_id), Some(problem));
        }
    }

    /// What is wrong with a segment that was found damaged since the last call.
    pub fn take_damage(&mut self) -> Option<String> {
        self.scrub.finding.take()
    }

    /// The file of the newest damaged segment that is still in the log. It leaves after all older ones, so the host must
    /// release the [`Wal::oldest_segment_groups`].
    #[must_use]
    pub fn retiring(&self) -> Option<FileNumber> {
        self.segments.file_of(self.scrub.retiring?)
    }

    /// Once per tick: leaves a damaged segment, and has it declared dead when it is.
    pub(crate) fn go_on_retiring(&mut self, disk: &mut D) {
        let Some(segment_id) = self.scrub.retiring.filter(|_| self.poison.is_none()) else { return };
        if segment_id < self.segments.live_id() {
            (self.scrub.retiring, self.marks) = (None, 0); // an idle log declares it with its next mark
        } else if segment_id == self.segments.newest_id() {
            self.close_open();
            _ = self.leave_segment(disk); // without a free file, a later tick tries again
        }
        self.segments.release_dead();
    }
}
