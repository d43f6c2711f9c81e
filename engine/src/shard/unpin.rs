//! A log that is too long: who has to take a snapshot, so that its oldest segment can go.
//!
//! Invariants: nobody writes its state more often than `snapshot_state_percent` asks, unless room on the disk demands it; of
//! a log that is too long first goes what leaders keep for members.

use ringraft_raft::GroupId;
use ringraft_wal::{Disk, Stats, WalConfig};

use super::Shard;
use crate::group::Group;
use crate::ports::settings::SnapshotSettings;

/// Snapshots of a group that are kept: the log goes back to the older one.
const KEPT: u64 = 2;

impl SnapshotSettings {
    /// Whether the groups in the oldest segment of a log take snapshots, however little they wrote. All groups together
    /// have `state_bytes`. Whoever writes takes a snapshot for each `state_percent` of its state by itself, and the log
    /// goes back to the second newest: that much is no reason. Else a state larger than the log may be would be written
    /// again and again. A full disk is one, and so is a log of half the files that it may have.
    /// Those that keep their log for members may have `kept_bytes` more: as much as their states.
    fn is_too_long(&self, log: &Stats, config: &WalConfig, state_bytes: u64, kept_bytes: u64) -> bool {
        let asked_bytes = KEPT * (state_bytes.saturating_mul(u64::from(self.state_percent)) / 100) + kept_bytes;
        let asked = usize::try_from(asked_bytes.div_ceil(config.segment_bytes)).unwrap_or(usize::MAX);
        let is_pressed = log.disk_full || is_half_full(log, config);
        log.segments > self.segments && (is_pressed || log.segments - self.segments > asked)
    }
}

/// Whether the log has half of the files that it may have.
fn is_half_full(log: &Stats, config: &WalConfig) -> bool {
    log.segments > config.segments_max as usize / 2
}

impl<D: Disk> Shard<D> {
    /// Once a second: a log of too many segments is kept by those who have entries in the oldest one.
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

    /// Whether a log of so many segments of 1 MiB, of 100 that it may have, is too long beside a state of so many MiB.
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
