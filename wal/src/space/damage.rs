//! Finds damage in a running log, at the pace that the host sets, and gets rid of it.
//!
//! A damaged segment is *retired*: the log leaves it, and the host takes snapshots until it holds no live entry. Recovery
//! ignores a segment once a durable batch declares it dead.

use crate::disk::{Disk, DiskOperation, FileNumber};
use crate::wal::Wal;

impl Wal {
    /// Begins a pass over the segments that the log has now.
    pub fn begin_scrub(&mut self) {
        self.scrub.begin(&self.segments);
        // The scrub skips dead segments, but recovery reads them until a batch declares them dead. Reset the count of
        // durability marks, so that an idle log writes such a batch too.
        if self.segments.has_undeclared() {
            self.marks = 0;
        }
    }

    /// Whether a read of the scrub is in flight.
    #[must_use]
    pub fn is_scrubbing(&self) -> bool {
        self.scrub.reading.is_some()
    }

    /// Starts the next read of the pass, of at most `bytes` or one block. Returns `false` if the pass is over.
    pub fn scrub(&mut self, bytes: usize, disk: &mut dyn Disk) -> bool {
        if self.is_scrubbing() {
            return true;
        }
        let config = self.config.with_salt(Some(self.identity ^ self.config.identity().checksum()));
        let Some((file, offset)) = self.scrub.next_read(&self.segments, &config, self.durable_sequence) else {
            return false;
        };
        let block = config.block_bytes;
        let length = ((bytes / block).max(1) * block).min((config.segment_bytes - offset) as usize);
        let ticket = self.tickets.take();
        disk.submit(DiskOperation::Read { ticket, file, offset, length });
        self.scrub.reading = Some(ticket);
        true
    }

    /// Retires the segment of an entry that could not be read.
    pub fn retire_entry(&mut self, group: u32, index: u64, problem: String) {
        if let Some(location) = self.groups.get(&group).and_then(|known| known.get(index)) {
            self.scrub.retire(location.segment_id(self.segments.newest_id()), problem);
        }
    }

    /// What is wrong with a segment that was found damaged since the last call.
    pub fn take_damage(&mut self) -> Option<String> {
        self.scrub.finding.take()
    }

    /// The file of the newest damaged segment that is still in the log. Segments are freed oldest first, so to get rid
    /// of it the host must release the entries of the [`Wal::oldest_segment_groups`].
    #[must_use]
    pub fn retiring(&self) -> Option<FileNumber> {
        self.segments.file_of(self.scrub.retiring?)
    }

    /// Advances the retirement of a damaged segment; called once per tick. If the segment is active, starts a new one.
    /// Once it is dead, makes sure that a batch declares so.
    pub(crate) fn go_on_retiring(&mut self, disk: &mut dyn Disk) {
        let Some(segment_id) = self.scrub.retiring.filter(|_| self.poison.is_none()) else { return };
        if segment_id < self.segments.live_id() {
            self.scrub.retiring = None;
            self.marks = 0; // an idle log declares it with its next mark
        } else if segment_id == self.segments.newest_id() {
            self.close_open();
            _ = self.leave_segment(disk); // without a free file, a later tick tries again
        }
    }
}
