//! The limits of a shard on its volume, as a pure function of its files.
//!
//! ```text
//!   the volume  | log files | the newest snapshot of each group | the next one | free space, twice | margin |
//! ```
//! The snapshots need the size of the data, and the largest group needs its size once more while it writes its next
//! snapshot. So the data may grow by half of the space that is left. Until the data needs that space, the log and older
//! snapshots may use it (`shard/resources/shrinking.rs`).
//!
//! Example: a volume of 1,024 MiB keeps 32 as a margin. Snapshots of 200 MiB, of which the largest has 100, leave 692. A log
//! needs two files of 64 MiB, so the data may grow by (692 - 128) / 2 = 282 MiB. Meanwhile the log may have 10 - 2 files.
//!
//! Shards on one volume first get what their data needs, and then equal parts of the rest. So a shard that holds all the data
//! can grow until the volume is full.
//!
//! Invariant: the data never grows into the space that a snapshot needs, because only a snapshot frees the log.

use super::rules;

/// The number of files by which the log stays below what would fit, so that it can remove a file before the data needs
/// that space.
pub(crate) const FILES_SHORT: u32 = 2;
/// The fewest files that a log keeps beside its spare ones if the volume allows it, so that it need not create them
/// again.
const FILES_KEPT_MIN: u32 = 4;
/// A log reserves 1/`RESERVE_PARTS` of one file for deletes and for the first entries of a new leader.
const RESERVE_PARTS: u64 = 4;

/// The measurements from which [`DiskLimits`] are computed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskMeasurement {
    /// The bytes of the volume that the shard has or may take; `None` if the host has not said.
    pub(crate) volume_bytes: Option<u64>,
    /// The sum over all groups of the largest of three sizes: the newest snapshot, a snapshot of the present state, and
    /// a snapshot that is being received.
    pub(crate) snapshot_bytes: u64,
    pub(crate) largest_snapshot_bytes: u64,
    pub(crate) segment_bytes: u64,
    /// The spare files that the log keeps ready.
    pub(crate) files_ready: u32,
    /// The number of files that the log has now.
    pub(crate) files: u32,
}

impl DiskMeasurement {
    /// The size of the smallest volume on which the data fits.
    pub(crate) fn needed_bytes(&self) -> u64 {
        let bytes =
            self.snapshot_bytes + self.largest_snapshot_bytes + u64::from(self.files_ready + 1) * self.segment_bytes;
        bytes + (bytes / 31).min(1 << 30) // the margin of `rules::usable_bytes`
    }
}

/// The files of one shard, as its host has measured them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardFiles {
    /// Shards with the same number share a volume.
    pub volume: u64,
    /// The total size of the shard's files.
    pub bytes: u64,
}

/// The part of a volume that a shard has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VolumeShare {
    /// The bytes that this shard may use now.
    pub(crate) own_bytes: u64,
    /// The spare bytes that are assigned to the other shards. This shard gets them as its data grows.
    pub(crate) lent_bytes: u64,
}

impl VolumeShare {
    /// Computes the share of the shard `own` among `all` shards on a volume. Each pair is the bytes of a shard's files,
    /// and the bytes that the shard needs.
    pub(crate) fn of(volume_bytes: u64, own: (u64, u64), all: &(impl Iterator<Item = (u64, u64)> + Clone)) -> Self {
        let shards = all.clone().count() as i64;
        let part = |claim: fn((u64, u64)) -> u64| {
            let rest_bytes = volume_bytes.cast_signed() - all.clone().map(claim).sum::<u64>().cast_signed();
            Self {
                own_bytes: claim(own).saturating_add_signed(rest_bytes / shards),
                lent_bytes: (rest_bytes - rest_bytes / shards).max(0).unsigned_abs(),
            }
        };
        // Files beyond a fair part are removed soon, but no other shard can use their space before that.
        let fair = part(|(files, needed)| rules::claimed_space(files, needed).fair_bytes);
        let present = part(|(files, needed)| rules::claimed_space(files, needed).present_bytes);
        Self { own_bytes: fair.own_bytes.min(present.own_bytes), ..fair }
    }
}

/// The disk limits of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskLimits {
    /// The log removes unused files beyond this number.
    pub(crate) files_kept: u32,
    /// The log makes no files beyond this number.
    pub(crate) files_max: u32,
    /// The space for finished snapshots, beside the log and the next snapshot.
    pub(crate) snapshot_bytes_max: u64,
    /// How much the data may grow. Negative if it is too large.
    pub(crate) free_bytes: i64,
    /// The log occupies the space of `free_bytes`, and must remove a file before the data can grow.
    pub(crate) log_must_shrink: bool,
    /// The last bytes of the log, which are kept for deletes and for the first entries of a new leader.
    pub(crate) log_reserve_bytes: i64,
}

impl DiskLimits {
    pub(crate) const NONE: Self = Self {
        files_kept: u32::MAX,
        files_max: u32::MAX,
        snapshot_bytes_max: u64::MAX,
        free_bytes: i64::MAX,
        log_must_shrink: false,
        log_reserve_bytes: 0,
    };

    pub(crate) fn of(measured: &DiskMeasurement) -> Self {
        let &DiskMeasurement { snapshot_bytes, largest_snapshot_bytes, segment_bytes, files_ready, files, .. } =
            measured;
        let bytes_of = |files: u32| (u64::from(files) * segment_bytes).cast_signed();
        let files_min = files_ready + 1;
        let usable_bytes = rules::usable_bytes(measured.volume_bytes);
        let left_bytes = usable_bytes.saturating_sub_unsigned(snapshot_bytes + largest_snapshot_bytes);
        let files_fitting = (left_bytes / bytes_of(1) - i64::from(FILES_SHORT)).max(0);
        let files_max = u32::try_from(files_fitting).unwrap_or(u32::MAX).max(files_min);
        let beside_log_bytes = (usable_bytes - bytes_of(files + 1)).max(0).unsigned_abs();
        Self {
            files_kept: (files_max / 2).max(files_ready + FILES_KEPT_MIN).min(files_max),
            files_max,
            snapshot_bytes_max: beside_log_bytes.saturating_sub(largest_snapshot_bytes),
            free_bytes: measured.volume_bytes.map_or(i64::MAX, |_| (left_bytes - bytes_of(files_min)) / 2),
            log_must_shrink: files > files_min && left_bytes < bytes_of(files + 1),
            log_reserve_bytes: (segment_bytes / RESERVE_PARTS).cast_signed(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_gets_what_it_needs_but_not_what_others_still_hold() {
        let parts = |all: [(u64, u64); 3]| all.map(|own| VolumeShare::of(700, own, &all.into_iter()).own_bytes);
        assert_eq!(parts([(250, 440), (100, 100), (100, 100)]), [460, 120, 120]);
        assert_eq!(parts([(250, 440), (190, 100), (100, 100)]), [430, 120, 90]);
    }

    #[test]
    fn the_log_has_what_the_snapshots_leave() {
        // Snapshots, the largest, files; and files kept, files at most, space for snapshots, free space, must shrink.
        for (case, (snapshots, largest, files), expected) in [
            ("an empty shard", (0, 0, 2), (6, 13, 800, 432, false)),
            ("the example", (200, 100, 5), (5, 8, 508, 282, false)),
            ("the log has the data's space", (400, 200, 6), (4, 4, 344, 132, true)),
            ("a full volume", (576, 288, 2), (2, 2, 512, 0, false)),
            ("more than fits", (900, 300, 2), (2, 2, 500, -168, false)),
        ] {
            let found = DiskLimits::of(&DiskMeasurement {
                volume_bytes: Some(1_024 << 20),
                snapshot_bytes: snapshots << 20,
                largest_snapshot_bytes: largest << 20,
                segment_bytes: 64 << 20,
                files_ready: 1,
                files,
            });
            let (space, free) = (found.snapshot_bytes_max >> 20, found.free_bytes >> 20);
            assert_eq!((found.files_kept, found.files_max, space, free, found.log_must_shrink), expected, "{case}");
        }
    }
}
