//! Reclaims the space of log prefixes that a group no longer needs.
//!
//! Segments are reused oldest first, once all their entries are reclaimed or replaced. Their hard states and snapshot
//! marks are safe: the first batch of every later segment carries the latest of all groups.
//! Invariants: only entries that a snapshot mark covers are reclaimed; a file is reused only when a batch after that
//! mark is durable; reclaiming is recorded only in memory and in batch headers, so the host reclaims again after a
//! restart.
//! Live entries are never moved. A slow group keeps the oldest segment in use until the host takes a snapshot of the
//! group.

use crate::disk::Disk;
use crate::error::WalError;
use crate::index::GroupIndex;
use crate::wal::Wal;

impl<D: Disk> Wal<D> {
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
