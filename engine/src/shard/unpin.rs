//! Shortens a log that is too long: makes the groups in its oldest segment take snapshots, so that it can be freed.
//!
//! Invariants: no group writes its state more often than `snapshot_state_percent` implies, unless disk space requires
//! it. Entries that leaders retain for other members are released first.

use ringraft_raft::GroupId;
use ringraft_wal::{Disk, Stats, WalConfig};

use super::Shard;
use crate::group::Group;
use crate::ports::settings::SnapshotSettings;

/// Snapshots of a group that are kept: the log goes back to the older one.
const KEPT: u64 = 2;

impl SnapshotSettings {
    /// Whether the groups in the log's oldest segment must take snapshots, however little they wrote.
    ///
    /// `state_bytes` is the size of all states. An active group takes a snapshot after each `state_percent` of its
    /// state anyway, and the log goes back to the second newest one. That much log is allowed, or a state larger than
    /// the log's limit would be rewritten constantly. Groups that retain their log for members add `kept_bytes`, the
    /// size of their states. Neither allowance applies if the disk is full or the log has half of its maximum files.
    fn is_too_long(&self, log: &Stats, config: &WalConfig, state_bytes: u64, kept_bytes: u64) -> bool {
        let asked_bytes = KEPT * (state_bytes.saturating_mul(u64::from(self.state_percent)) / 100) + kept_bytes;
        let asked = usize::try_from(asked_bytes.div_ceil(config.segment_bytes)).unwrap_or(usize::MAX);
        let is_pressed = log.disk_full || is_half_full(log, config);
        log.segments > self.segments && (is_pressed || log.segments - self.segments > asked)
    }
}

/// Whether the log has more than half of its maximum number of files.
fn is_half_full(log: &Stats, config: &WalConfig) -> bool {
    log.segments > config.segments_max as usize / 2
}

impl<D: Disk> Shard<D> {
    /// Once a second, if the log is too long, tells the groups with entries in the oldest segment to release them.
    pub(super) fn unpin_log(&mut self) {
        let (log, snapshots) = (self.io.storage.wal.stats(), &self.settings.live.snapshots);
        let is_time = self.ticks.is_multiple_of(u64::from(self.settings.report_ticks.max(1)));
        if log.segments <= snapshots.segments || !is_time {
            return;
        }
        let bytes = |groups: &mut dyn Iterator<Item = &Group>| groups.map(|group| group.state.machine().bytes()).sum();
        let state_bytes = bytes(&mut self.groups.iter());
        let kept_bytes = bytes(&mut self.groups.iter().filter(|group| group.snapshots.keep_log()));
        if !snapshots.is_too_long(&log, self.io.storage.wal.config(), state_bytes, kept_bytes) {
            return;
        }
        for (group, _) in self.io.storage.wal.oldest_segment_groups() {
            if let Some(group) = self.groups.get_mut(GroupId(group)) {
                group.snapshots.unpin(&mut group.replication, group.state.last_applied(), &mut self.io.storage);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a log of `segments` segments of 1 MiB, out of at most 100, is too long for a state of `state_mib` MiB.
    fn is_too_long(segments: usize, state_mib: u64, state_percent: u32, disk_full: bool) -> bool {
        let settings = SnapshotSettings { segments: 4, state_percent, ..SnapshotSettings::default() };
        let config = WalConfig { segment_bytes: 1 << 20, segments_max: 100, ..WalConfig::default() };
        settings.is_too_long(&Stats { segments, disk_full, ..Stats::default() }, &config, state_mib << 20, 0)
    }

    #[test]
    fn a_large_state_has_a_long_log() {
        assert!(!is_too_long(4, 0, 100, false) && is_too_long(5, 0, 100, false));
        assert!(!is_too_long(24, 10, 100, false) && is_too_long(25, 10, 100, false), "two snapshots of 10 are kept");
        assert!(!is_too_long(14, 10, 50, false) && is_too_long(15, 10, 50, false));
        assert!(is_too_long(5, 10, 0, false), "nobody asked for more");
    }

    #[test]
    fn room_on_the_disk_comes_before_the_cost_of_snapshots() {
        assert!(!is_too_long(50, 1_000, 100, false) && is_too_long(51, 1_000, 100, false), "half of what it may have");
        assert!(is_too_long(5, 1_000, 100, true) && !is_too_long(4, 1_000, 100, true));
    }
}
