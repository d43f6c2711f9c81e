//! Gives space back: makes groups take snapshots so that the oldest segments, and the older snapshots, can be freed.
//!
//! | when | what |
//! |---|---|
//! | the log is longer than the settings allow, or has half of the files that it should keep | the groups in its oldest segment take snapshots |
//! | the log has too many files or a damaged one, or the disk is full | they also cut their logs up to their newest snapshots |
//! | the next snapshot has no space | all groups do that, which removes their older snapshots; it waits for that |
//! | the data has shrunk by half, or at all while space is short | all groups take a snapshot, and files of the log are removed |
//!
//! Invariants: no group writes its state more often than `snapshot_state_percent` implies, unless disk space requires
//! it. Entries that leaders retain for other members are released first. For a member that recovers from a snapshot
//! they stay beyond the settings, until half of the space for the log is taken.

use ringraft_net::wire::Condition;
use ringraft_raft::GroupId;
use ringraft_wal::{Disk, Stats, WalConfig};

use super::port::ShardPort;
use super::room::{Gauges, SNAPSHOTS_KEPT};
use crate::group::Group;
use crate::ports::settings::SnapshotSettings;

/// Report intervals between two rounds of snapshots for data that shrinks.
const SHRINK_REPORTS: u64 = 2;

/// Report intervals for which the log removes files after the data has shrunk.
const TRIM_REPORTS: u64 = 10;

/// Watches whether the data of a shard shrinks.
#[derive(Debug, Default)]
pub(super) struct Shrinking {
    /// The largest size of the data since all groups took a snapshot.
    peak_bytes: u64,
}

impl SnapshotSettings {
    /// Whether the groups in the log's oldest segment must take snapshots, however little they wrote.
    ///
    /// `state_bytes` is the size of all states. An active group takes a snapshot after each `state_percent` of its
    /// state anyway, and the log goes back to the second newest one. That much log is allowed, or a state larger than
    /// the log's limit would be rewritten constantly. Groups that retain their log for members add `kept_bytes`, the
    /// size of their states. Neither allowance applies if the log has half of its maximum files.
    fn is_too_long(&self, log: &Stats, config: &WalConfig, state_bytes: u64, kept_bytes: u64) -> bool {
        let asked_bytes =
            SNAPSHOTS_KEPT * (state_bytes.saturating_mul(u64::from(self.state_percent)) / 100) + kept_bytes;
        let asked = usize::try_from(asked_bytes.div_ceil(config.segment_bytes)).unwrap_or(usize::MAX);
        log.segments > config.segments_max as usize / 2 || log.segments > self.segments.saturating_add(asked)
    }
}

impl Shrinking {
    /// On each tick: tells the groups what they must release.
    pub(super) fn unpin_log<D: Disk>(&mut self, gauges: &mut Gauges, shard: &mut ShardPort<'_, D>) {
        let (log, limits) = (shard.io.storage.wal.stats(), gauges.log);
        let is_urgent = log.disk_full
            || log.files > limits.files_kept
            || shard.io.room.log_bytes <= 0
            || shard.io.storage.wal.retiring().is_some();
        let is_long =
            log.segments as u32 > limits.files_kept.saturating_sub(shard.io.storage.wal.config().segments_ready) / 2;
        // The entries of a long log take memory too.
        let spares_recovery = !is_long
            && log.segments as u32 <= shard.io.storage.wal.config().segments_max / 2
            && shard.io.room.own.memory_room_bytes > 0;
        if log.segments > 1
            && (is_urgent || is_long || shard.settings.is_report_due(shard.ticks) && is_log_too_long(&log, shard))
        {
            for (group, end) in shard.io.storage.wal.oldest_segment_groups() {
                let Some(group) = shard.groups.get_mut(GroupId(group)) else { continue };
                let applied = group.state.last_applied();
                if is_urgent {
                    group.snapshots.release(applied.min(end - 1));
                } else if !(spares_recovery && group.snapshots.keep_log_for_recovery()) {
                    group.snapshots.unpin(&mut group.replication, applied, &mut shard.io.storage);
                }
            }
        }
        shard.io.room.is_crowded = is_crowded(gauges, shard);
        if self.has_shrunk(gauges.sizes.state_bytes, shard) {
            gauges.trims_until = shard.ticks + TRIM_REPORTS * u64::from(shard.settings.report_ticks);
            shard.groups.for_each(|group| group.snapshots.release(group.state.last_applied()));
        } else if shard.io.room.is_crowded {
            for id in shard.groups.ids() {
                if let [_, newest] = *shard.io.storage.wal.continued_marks(id.0)
                    && let Some(group) = shard.groups.get_mut(id)
                {
                    group.snapshots.release(newest.index.min(group.state.last_applied()));
                }
            }
        }
    }

    /// Whether new snapshots are worth their cost. A member without room catches up only from a smaller snapshot.
    fn has_shrunk<D: Disk>(&mut self, bytes: u64, shard: &ShardPort<'_, D>) -> bool {
        let segment_bytes = shard.io.storage.wal.config().segment_bytes;
        self.peak_bytes = self.peak_bytes.max(bytes);
        let gone_bytes = self.peak_bytes - bytes;
        if gone_bytes <= segment_bytes / 64
            || !shard.ticks.is_multiple_of(SHRINK_REPORTS * u64::from(shard.settings.report_ticks))
        {
            return false;
        }
        let is_short = |node: &Condition| {
            node.disk_room_bytes <= 0 || node.memory_room_bytes <= -(node.memory_budget_bytes / 16).cast_signed()
        };
        let mut lagging = shard
            .groups
            .iter()
            .filter(|group| group.is_leader() && !group.snapshots.is_sending())
            .flat_map(|group| group.members.lagging(group.core()));
        let has_shrunk = gone_bytes > bytes.max(segment_bytes)
            || shard.io.room.own.disk_room_bytes <= 0
            || lagging.any(|node| {
                shard.io.peers.conditions.of(node).is_some_and(|node| is_short(node) || gone_bytes > bytes / 4)
            });
        if has_shrunk {
            self.peak_bytes = bytes;
        }
        has_shrunk
    }
}

/// Whether older snapshots take the space of the next one.
pub(super) fn is_crowded<D: Disk>(gauges: &Gauges, shard: &ShardPort<'_, D>) -> bool {
    let bytes_max = gauges.log.snapshot_bytes_max;
    let files = || {
        shard
            .groups
            .iter()
            .map(|group| group.snapshots.files(group.state.machine().snapshot_bytes(), &shard.io.storage))
    };
    bytes_max / 16 < gauges.sizes.newest_bytes
        && files().any(|(count, _)| count > 1)
        && files().map(|(_, bytes)| bytes).sum::<u64>() > bytes_max
}

fn is_log_too_long<D: Disk>(log: &Stats, shard: &ShardPort<'_, D>) -> bool {
    let bytes = |groups: &mut dyn Iterator<Item = &Group>| groups.map(|group| group.state.machine().bytes()).sum();
    let state_bytes = bytes(&mut shard.groups.iter());
    let kept_bytes = bytes(&mut shard.groups.iter().filter(|group| group.snapshots.keep_log()));
    shard.settings.live.snapshots.is_too_long(log, shard.io.storage.wal.config(), state_bytes, kept_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a log of `segments` segments of 1 MiB, out of at most 100, is too long for a state of `state_mib` MiB.
    fn is_too_long(segments: usize, state_mib: u64, state_percent: u32) -> bool {
        let settings = SnapshotSettings { segments: 4, state_percent, ..SnapshotSettings::default() };
        let config = WalConfig { segment_bytes: 1 << 20, segments_max: 100, ..WalConfig::default() };
        settings.is_too_long(&Stats { segments, ..Stats::default() }, &config, state_mib << 20, 0)
    }

    #[test]
    fn a_large_state_has_a_long_log() {
        assert!(!is_too_long(4, 0, 100) && is_too_long(5, 0, 100));
        assert!(!is_too_long(24, 10, 100) && is_too_long(25, 10, 100), "two snapshots of 10 are kept");
        assert!(!is_too_long(14, 10, 50) && is_too_long(15, 10, 50));
        assert!(is_too_long(5, 10, 0), "nobody asked for more");
    }

    #[test]
    fn room_on_the_disk_comes_before_the_cost_of_snapshots() {
        assert!(!is_too_long(50, 1_000, 100) && is_too_long(51, 1_000, 100), "half of what it may have");
    }
}
