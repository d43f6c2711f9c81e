//! Frees disk space and memory by making groups take snapshots, so that segments and older snapshots can be removed.
//!
//! | when | what |
//! |---|---|
//! | the log is longer than the settings allow, or has half of the files that it should keep | the groups in its oldest segment take snapshots, or move the entries that they cannot commit |
//! | the log has too many files or a damaged one, or the disk is full | those groups also compact their logs up to their newest snapshots, and ask for a leader if their entries cannot move |
//! | the next snapshot has no space | all groups compact their logs, which removes their older snapshots; the next one waits until then |
//! | the data has shrunk by half, or at all while space is short | all groups take a snapshot, and files of the log are removed |
//! | the index of the log takes the memory of the data | all groups take a snapshot, and compact their logs up to it |
//! | a replay of the log would need too much memory | the groups that have shrunk most take snapshots |
//!
//! Invariants: no group writes its state more often than `snapshot_state_percent` implies, unless disk space requires
//! it. Entries that leaders retain for other members are released first. For a member that recovers from a snapshot
//! they stay beyond the settings, until half of the space for the log is taken.

use ringraft_net::wire::HealthReport;
use ringraft_raft::GroupId;
use ringraft_wal::{Stats, WalConfig};

use super::health::HealthMonitor;
use super::sizes::{ENTRY_BYTES, GroupSizes, replay_excess_bytes};
use super::stranded;
use crate::capacity::disk::FILES_SHORT;
use crate::capacity::memory::working_bytes;
use crate::group::Group;
use crate::ports::settings::SnapshotSettings;
use crate::ports::storage::Reservation;
use crate::shard::port::ShardPort;

/// The number of snapshots that a group keeps. Its log goes back to the older one.
const SNAPSHOTS_KEPT: u64 = 2;

/// By default a log may have one file per this many groups, because even a small snapshot costs a file and several
/// flushes.
const GROUPS_PER_FILE: usize = 16;
/// The lowest default for the number of files that a log may have before its groups must take snapshots.
const DEFAULT_FILES_MIN: usize = 2;
/// The highest default for the number of files that a log may have, not counting those that the size of its data
/// allows.
const DEFAULT_FILES_MAX: usize = 32;

/// The report intervals (seconds) between two rounds of snapshots while the data shrinks.
const SHRINK_REPORTS: u64 = 2;

/// The report intervals (seconds) for which the log removes spare files after the data has shrunk.
const TRIM_REPORTS: u64 = 10;

/// Watches whether the data of a shard shrinks.
#[derive(Debug, Default)]
pub(super) struct Shrinking {
    /// The largest size of the data since all groups took a snapshot.
    peak_bytes: u64,
    /// The tick until which the log keeps only the files that its data justifies.
    trims_until: u64,
}

impl SnapshotSettings {
    /// These settings, with the default of `segments` filled in for a shard that has `groups` replicas.
    fn for_groups(self, groups: usize) -> Self {
        match self.segments {
            0 => Self { segments: (groups / GROUPS_PER_FILE).clamp(DEFAULT_FILES_MIN, DEFAULT_FILES_MAX), ..self },
            _ => self,
        }
    }

    /// Whether the groups in the log's oldest segment must take snapshots, however little they wrote.
    ///
    /// `state_bytes` is the size of all states. An active group takes a snapshot after each `state_percent` of its
    /// state anyway, and the log goes back to the second newest one. That much log is allowed, or a state larger than
    /// the log's limit would be rewritten constantly. Groups that retain their log for members add `kept_bytes`, the
    /// size of their states. Neither allowance applies if the log has half of its maximum files.
    fn is_too_long(&self, log: &Stats, config: &WalConfig, state_bytes: u64, kept_bytes: u64) -> bool {
        let asked_bytes =
            SNAPSHOTS_KEPT * (state_bytes.saturating_mul(u64::from(self.state_percent)) / 100) + kept_bytes;
        let asked = usize::try_from(asked_bytes / config.segment_bytes).unwrap_or(usize::MAX);
        log.segments > config.segments_max as usize / 2 || log.segments > self.segments.saturating_add(asked)
    }
}

impl Shrinking {
    /// The number of files that the log keeps.
    fn files_kept(&self, sizes: &GroupSizes, shard: &ShardPort<'_>) -> u32 {
        let config = shard.io.storage.wal.config();
        let files_kept = shard.io.capacity.limits().disk.files_kept;
        if shard.ticks >= self.trims_until {
            return files_kept;
        }
        let for_data = u32::try_from(SNAPSHOTS_KEPT * sizes.state_bytes / config.segment_bytes).unwrap_or(u32::MAX);
        files_kept.min(for_data.saturating_add(config.segments_ready + 1))
    }

    /// After a measurement: limits the number of log files to what the volume and the data allow. A full log may borrow
    /// files beyond that limit if it must write in order to shrink.
    pub(super) fn limit_log(&self, sizes: &GroupSizes, shard: &mut ShardPort<'_>) {
        let files_kept = self.files_kept(sizes, shard);
        let files_max = files_max(shard);
        let log = shard.io.storage.wal.stats();
        let last_file = files_max.saturating_add(FILES_SHORT).min(shard.io.storage.wal.config().segments_max);
        let is_borrowing = log.pool_free == 0 && needs_space_to_shrink(shard);
        let files = log.files + u32::from(is_borrowing);
        let files_allowed = if is_borrowing { files.clamp(files_max, last_file) } else { files_max };
        shard.io.storage.wal.limit_files(files_kept, files_allowed);

        // If other groups filled a borrowed file, the entries that free the oldest segment might never fit.
        let has_borrowed = files > files_max && log.pool_free <= 1 && log.segments > 1;
        shard.io.storage.reservation = if has_borrowed { reservation(shard) } else { None };
    }

    /// On each tick: asks the groups to release the log segments and the memory that the shard needs.
    pub(super) fn tick(&mut self, health: &HealthMonitor, shard: &mut ShardPort<'_>) {
        self.shrink_log(&health.sizes, shard);
        free_memory(health, shard);
    }

    /// Makes the groups take snapshots and compact their logs when the log is too long or the disk too full.
    fn shrink_log(&mut self, sizes: &GroupSizes, shard: &mut ShardPort<'_>) {
        let log = shard.io.storage.wal.stats();
        let files_kept = self.files_kept(sizes, shard);
        let is_urgent = log.disk_full
            || log.files > files_kept
            || shard.io.capacity.limits().log_bytes <= 0
            || shard.io.storage.wal.retiring().is_some();
        let is_long = log.segments as u32 > files_kept.saturating_sub(shard.io.storage.wal.config().segments_ready) / 2;
        let memory = &shard.io.capacity.limits().memory;
        // Snapshots are paced until the log is both 50% and two files longer than it should be.
        let shorter = Stats { segments: log.segments.saturating_sub((log.segments / 3).max(2)), ..log };
        let config = shard.io.storage.wal.config();
        let settings = shard.settings.live.snapshots.for_groups(shard.groups.iter().count());
        // A busy log fills several files in a second, so it is checked in each tick.
        let is_too_long = settings.is_too_long(&log, config, sizes.state_bytes, 0)
            && settings.is_too_long(&log, config, sizes.state_bytes, kept_bytes(shard));
        let has_many_files = log.segments as u32 > config.segments_max / 2;
        shard.io.background.is_log_overdue = settings.is_too_long(&shorter, config, sizes.state_bytes, 0);
        shard.io.background.is_pressed =
            is_urgent || is_long || has_many_files || memory.is_short || memory.wants_snapshots;
        // The entries of a long log take memory too.
        let spares_recovery = !is_long && !has_many_files && shard.io.capacity.health().free_memory_bytes > 0;
        if log.segments > 1 && (is_urgent || is_long || is_too_long) {
            for (group, end) in shard.io.storage.wal.oldest_segment_groups() {
                let Some(group) = shard.groups.get_mut(GroupId(group)) else { continue };
                if is_urgent || shard.settings.is_report_due(shard.ticks) {
                    group.move_tail(end, shard.io);
                }
                let applied = group.state.last_applied();
                if is_urgent {
                    group.snapshots.release(applied.min(end - 1));
                } else if !(spares_recovery && group.snapshots.keep_log_for_recovery()) {
                    group.snapshots.release_log(&mut group.replication, applied, &mut shard.io.storage);
                }
            }
        }
        if log.segments > 1 && is_urgent && shard.settings.is_report_due(shard.ticks) {
            let unmovable = holders(shard).into_iter().filter(|group| !group.has_movable_tail(shard.io));
            for group in unmovable.map(Group::id).collect::<Vec<_>>() {
                stranded::ask_for_leader(group, shard);
            }
        }
        note_crowding(sizes, shard);
        if self.has_shrunk(sizes.state_bytes, shard) {
            self.trims_until = shard.ticks + TRIM_REPORTS * u64::from(shard.settings.report_ticks);
            shard.groups.for_each(|group| group.snapshots.release(group.state.last_applied()));
        } else if shard.io.snapshots.is_crowded {
            for id in shard.groups.ids() {
                if let [_, newest] = *shard.io.storage.wal.continued_marks(id.0)
                    && let Some(group) = shard.groups.get_mut(id)
                {
                    group.snapshots.release(newest.index.min(group.state.last_applied()));
                }
            }
        }
    }

    /// Whether the data, now `bytes`, has shrunk enough that new snapshots are worth their cost. That takes less if a
    /// member lags: one that is short of space can catch up only from a smaller snapshot.
    fn has_shrunk(&mut self, bytes: u64, shard: &ShardPort<'_>) -> bool {
        let segment_bytes = shard.io.storage.wal.config().segment_bytes;
        self.peak_bytes = self.peak_bytes.max(bytes);
        let gone_bytes = self.peak_bytes - bytes;
        if gone_bytes <= segment_bytes / 64
            || !shard.ticks.is_multiple_of(SHRINK_REPORTS * u64::from(shard.settings.report_ticks))
        {
            return false;
        }
        let is_short = |node: &HealthReport| node.free_space_bytes <= 0;
        let mut lagging = shard
            .groups
            .iter()
            .filter(|group| group.is_leader() && !group.snapshots.is_sending())
            .flat_map(|group| group.lagging(&shard.io.peers));
        let has_shrunk = gone_bytes > bytes.max(segment_bytes)
            || shard.io.capacity.health().free_space_bytes <= 0
            || lagging.any(|node| {
                shard.io.peers.table.health(node).is_some_and(|node| is_short(node) || gone_bytes > bytes / 4)
            });
        if has_shrunk {
            self.peak_bytes = bytes;
        }
        has_shrunk
    }
}

/// The most files that a log has while it borrows none.
///
/// It stays short of `segments_max` as it stays short of its volume. Otherwise the logs of a cluster could all fill up
/// with entries that only a write to another full log can commit. A small `segments_max` spares fewer files, because
/// the log needs more than half of them: only then are snapshots forced.
fn files_max(shard: &ShardPort<'_>) -> u32 {
    let config = shard.io.storage.wal.config();
    let needed = (config.segments_max / 2).max(config.segments_ready) + 1;
    let below_setting = config.segments_max.saturating_sub(FILES_SHORT).max(needed).min(config.segments_max);
    shard.io.capacity.limits().disk.files_max.min(below_setting)
}

/// The *holders*: the groups that have uncommitted entries in the oldest segment, and so keep it from being freed.
fn holders<'a>(shard: &'a ShardPort<'_>) -> Vec<&'a Group> {
    let holder = |(id, end)| shard.groups.get(GroupId(id)).filter(|group| group.core().commit_index() + 1 < end);
    shard.io.storage.wal.oldest_segment_groups().into_iter().filter_map(holder).collect()
}

/// Who may use a borrowed file; `None` if no holder needs it.
fn reservation(shard: &ShardPort<'_>) -> Option<Reservation> {
    let holders = holders(shard);
    if holders.is_empty() {
        return None;
    }

    let of_full_peers = led_by_full_peers(&holders, shard).into_iter().map(Group::id).collect();
    Some(Reservation { holders: holders.into_iter().map(Group::id).collect(), of_full_peers })
}

/// The groups whose entries this log must take so that the `holders` can commit.
///
/// A holder with a leader may wait for space on a full peer. The entries that fill that peer's log may in turn wait for
/// space here.
fn led_by_full_peers<'a>(holders: &[&Group], shard: &'a ShardPort<'_>) -> Vec<&'a Group> {
    if holders.iter().all(|group| group.core().leader().is_none()) {
        return Vec::new();
    }
    let is_full = |node| shard.io.peers.table.health(node).is_some_and(|report| report.free_space_bytes <= 0);
    shard.groups.iter().filter(|group| group.core().leader().is_some_and(is_full)).collect()
}

/// Whether the log is full, and could free its oldest segment if it could write a little more. The log may then borrow
/// a file beyond its limit. If it borrowed any earlier, other writes would fill that file too.
///
/// Such writes are a snapshot mark, a vote, the entries that a commit needs, the entries of a full peer that the log waits
/// for, and uncommitted entries that move to the log's end.
fn needs_space_to_shrink(shard: &ShardPort<'_>) -> bool {
    let storage = &shard.io.storage;
    let holders = holders(shard);
    // A commit needs a vote, the first entry of a new leader, or the entries that were refused.
    let lacks_space = |group: &Group| {
        !storage.has_space_to_lead() || group.refused().is_some_and(|refused| !storage.wal.has_room(refused.bytes))
    };
    let for_commit = holders.iter().any(|group| lacks_space(group) && group.could_commit(shard.io.now_us));
    let waits_here = |group: &Group| group.refused().is_some_and(|refused| !refused.is_committed) && lacks_space(group);
    let for_peer = led_by_full_peers(&holders, shard).into_iter().any(waits_here);
    let for_move = holders.iter().any(|group| !storage.wal.has_room(group.core().uncommitted_bytes() as usize));
    let for_mark = shard.groups.iter().any(|group| group.snapshots.await_mark());
    let can_let_go = |group: &&Group| group.has_movable_tail(shard.io) || group.snapshots.await_mark();
    for_commit || for_peer || (for_move || for_mark) && holders.iter().all(can_let_go)
}

/// Takes the snapshots that lower the replay peak, or free the index of the log.
fn free_memory(health: &HealthMonitor, shard: &mut ShardPort<'_>) {
    let limits = *shard.io.capacity.limits();
    let shards = u64::from(shard.settings.shards);
    let excess_bytes = health.sizes.memory.replay_excess_bytes;
    if limits.memory.wants_snapshots && excess_bytes * shards >= health.node.replay_excess_bytes {
        let mean_bytes = excess_bytes / shard.groups.iter().count().max(1) as u64;
        let shrunk = shard.groups.iter().filter(|group| replay_excess_bytes(group) >= mean_bytes.max(1));
        for id in shrunk.map(Group::id).collect::<Vec<_>>() {
            shard.groups.get_mut(id).into_iter().for_each(|group| group.snapshots.want());
        }
    }
    // The index may have a quarter of the working memory, and as much as the data leaves free.
    let index_bytes = health.sizes.applied_entries * ENTRY_BYTES * shards;
    let bytes_max = limits
        .memory
        .until_refusal_bytes
        .max(0)
        .unsigned_abs()
        .max(working_bytes(limits.health.memory_budget_bytes) / 4);
    if index_bytes > bytes_max && shard.settings.is_report_due(shard.ticks) && !health.sizes.memory.is_freeing {
        shard.groups.for_each(|group| group.snapshots.release(group.state.last_applied()));
    }
}

/// Records whether older snapshots occupy the space that the next one needs.
pub(super) fn note_crowding(sizes: &GroupSizes, shard: &mut ShardPort<'_>) {
    let bytes_max = shard.io.capacity.limits().disk.snapshot_bytes_max;
    let files = || {
        shard
            .groups
            .iter()
            .map(|group| group.snapshots.files(group.state.machine().snapshot_bytes(), &shard.io.storage))
    };
    let is_crowded = bytes_max / 16 < sizes.newest_bytes
        && files().any(|(count, _)| count > 1)
        && files().map(|(_, bytes)| bytes).sum::<u64>() > bytes_max;
    shard.io.snapshots.is_crowded = is_crowded;
}

/// The total state size of the groups that retain their log for lagging members.
fn kept_bytes(shard: &ShardPort<'_>) -> u64 {
    shard.groups.iter().filter(|group| group.snapshots.keep_log()).map(|group| group.state.machine().bytes()).sum()
}

/// While memory is short, frees the indexes of collections, so that they never take the space of data.
pub(super) fn drop_indexes(shard: &ShardPort<'_>) {
    /// The most indexes that a tick frees. That takes about a millisecond, and is more than a tick can build.
    const COUNT_MAX: usize = 8_192;
    let memory = &shard.io.capacity.limits().memory;
    if memory.is_short || memory.until_wait_bytes <= 0 {
        let mut left = COUNT_MAX;
        for group in shard.groups.iter() {
            left -= group.state.machine().drop_indexes(left);
        }
    }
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
    fn many_groups_have_a_long_log() {
        let segments = |groups| SnapshotSettings::default().for_groups(groups).segments;
        assert_eq!([6, 64, 1_000, 16_384].map(segments), [2, 4, 32, 32]);
    }

    #[test]
    fn a_number_of_files_that_was_set_holds_for_any_number_of_groups() {
        let segments =
            |groups| SnapshotSettings { segments: 2, ..SnapshotSettings::default() }.for_groups(groups).segments;
        assert_eq!([6, 64, 1_000].map(segments), [2, 2, 2]);
    }

    #[test]
    fn space_on_the_disk_comes_before_the_cost_of_snapshots() {
        assert!(!is_too_long(50, 1_000, 100) && is_too_long(51, 1_000, 100), "half of what it may have");
    }
}
