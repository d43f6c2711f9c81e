//! Reclaims the space of log prefixes that a group no longer needs.
//!
//! Segments are reused oldest first, once all their entries are reclaimed or replaced. Their hard states and snapshot
//! marks are safe: the first batch of every later segment carries the latest of all groups.
//! Invariants: only entries that a snapshot mark covers are reclaimed; a file is reused only when a batch after that
//! mark is durable; reclaiming is recorded only in memory and in batch headers, so the host reclaims again after a
//! restart.
//! The log moves no live entry by itself. A slow group keeps the oldest segment in use until the host takes a snapshot of
//! the group, or rewrites its entries.
//! Only the last file can be removed, because `wal.meta` holds just their number. So a log with too many files writes to
//! those with low numbers.

use crate::disk::{Disk, DiskOperation};
use crate::error::WalError;
use crate::read::index::GroupIndex;
use crate::wal::Wal;

impl Wal {
    /// Forgets the entries of a group below `before_index`. Returns the number of segments that became free.
    ///
    /// To be able to fall back to the older snapshot, a host reclaims only the entries that it covers.
    ///
    /// # Errors
    /// The newest snapshot mark does not cover all of them; nothing was forgotten.
    pub fn reclaim(&mut self, group: u32, before_index: u64) -> Result<usize, WalError> {
        let newest = self.segments.newest_id();
        let known: &mut GroupIndex = self.groups.entry(group).or_default();
        let covered = known.covered();
        if before_index > known.first.max(covered + 1) {
            return Err(WalError::NotCovered { group, before_index, covered });
        }
        let count = usize::try_from(before_index.saturating_sub(known.first)).unwrap_or(usize::MAX);
        let forgotten = known.locations.forget(count, |location, run| {
            self.segments.remove_live(location.segment_id(newest), run);
        });
        known.first += forgotten as u64;
        assert!(before_index <= known.first, "entries below {before_index} remain after a reclaim");
        known.check();
        Ok(self.segments.release_dead())
    }

    /// Adapts the number of segment files to the space on the volume: the log creates no file beyond `max`, and removes
    /// free files beyond `kept`. Neither limit goes below the number of files that a new log has.
    pub fn limit_files(&mut self, kept: u32, max: u32) {
        let least = self.config.segments_ready + 1;
        self.segments.files_kept = kept.max(least);
        self.segments.files_max = max.max(least).min(self.config.segments_max);
    }

    /// Bytes that the log can take before a segment is reclaimed, also in files that it may still make.
    #[must_use]
    pub fn spare_bytes(&self) -> u64 {
        let mark_bytes = self.more_mark_blocks() * self.config.block_bytes as u64;
        if self.refused.is_empty() { self.segments.spare_bytes(&self.config).saturating_sub(mark_bytes) } else { 0 }
    }

    /// Removes the last file if it is surplus. If that file holds the active segment, starts a new segment instead, so
    /// that the file can become free.
    pub(crate) fn shrink(&mut self, disk: &mut dyn Disk) {
        // Remove no file before the first flush: until then, the log on disk may end with a seal that names any free
        // file.
        if self.poison.is_some() || self.stats.flushes == 0 || self.reader.under_way() > 0 || self.is_scrubbing() {
            return;
        }
        if let Some(file) = self.segments.take_surplus(&self.config) {
            let ticket = self.tickets.take();
            self.segments.removing = Some(ticket);
            disk.submit(DiskOperation::CreateSegment { ticket, file, bytes: 0, room: 0 });
        } else if self.open.is_none() && self.segments.writes_to_surplus(&self.config) {
            _ = self.leave_segment(disk); // if this fails, a later tick tries again
        }
    }

    /// The groups with entries in the oldest segment, in order, each with the index after its last entry there.
    /// Snapshots of these groups free that segment.
    #[must_use]
    pub fn oldest_segment_groups(&self) -> Vec<(u32, u64)> {
        let Some(oldest) = self.segments.log().front().map(|segment| segment.id) else { return Vec::new() };
        let in_oldest = |index: &GroupIndex| {
            let count = index.locations.in_segment(oldest);
            (count > 0).then_some(index.first + count as u64)
        };
        let mut groups: Vec<(u32, u64)> =
            self.groups.iter().filter_map(|(group, index)| Some((*group, in_oldest(index)?))).collect();
        groups.sort_unstable();
        groups
    }
}
