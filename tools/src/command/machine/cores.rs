//! How many shards suit a machine.
//!
//! Three things bound the number. A shard needs a core, and a group to work for. It also flushes a log of its own, so
//! a disk holds only as many shards as it can flush for in time.
//!
//! Invariant: a warning proposes a number only if the disk has been measured, and never one above any of the bounds.

use ringraft_engine::config::NodeConfig;

/// The fewest cores on which shards should be pinned. With fewer, other work is too likely to need a shard's core.
pub(super) const PINNED_CORES_MIN: usize = 4;
/// The bound of the setting `shards`.
pub(super) const SHARDS_MAX: u16 = 256;
/// The load of a node by which a disk is judged.
pub(crate) const PUTS_PER_SECOND: u32 = 10_000;

/// The number of shards that makes full use of `cores`. On a large machine, one core in eight stays free for
/// interrupts, the kernel, and HTTP and gRPC.
pub(crate) fn shards_for(cores: usize) -> u16 {
    let free = if cores < PINNED_CORES_MIN { 0 } else { cores.div_ceil(8) };
    (cores - free).clamp(1, SHARDS_MAX.into()) as u16
}

/// The disk space of one shard's log before it holds any data: the file that it writes, and those that it keeps ready.
pub(crate) fn log_bytes_min(node: &NodeConfig) -> u64 {
    u64::from((node.segment_pool + 1).min(node.segments_max)) * node.segment_bytes
}

/// What limits the number of shards of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShardBounds {
    pub(crate) cores: usize,
    /// The groups of the cluster; `None` if their number is not chosen yet.
    pub(crate) groups: Option<u32>,
    /// The most shards that the disk holds; `None` if that has not been measured.
    pub(crate) disk_shards: Option<u16>,
}

impl ShardBounds {
    /// The most shards within all known bounds. It is 1 even on a disk that holds none.
    pub(crate) fn best(self) -> u16 {
        let of_groups = self.groups.and_then(|groups| u16::try_from(groups).ok());
        let bounds = of_groups.into_iter().chain(self.disk_shards);
        bounds.fold(shards_for(self.cores), u16::min).max(1)
    }

    /// A warning if a node with this number of shards leaves cores unused that it could use.
    pub(crate) fn unused(self, shards: u16) -> Option<String> {
        let (cores, best) = (self.cores, self.best());
        if shards >= best {
            return None;
        }

        let advice = if self.disk_shards.is_some() {
            format!(
                "and its cores, disk and groups allow shards = {best}. `ringraft cluster prepare` chooses the number for \
                 a new cluster"
            )
        } else {
            String::from("but more shards are faster only if its disk holds them. `ringraft doctor` names the number")
        };
        Some(format!(
            "with shards = {shards}, cores stay unused: this machine has {cores}, {advice}, and `ringraft node shards` \
             changes it later"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGE: ShardBounds = ShardBounds { cores: 32, groups: None, disk_shards: Some(SHARDS_MAX) };

    #[test]
    fn what_is_chosen_for_a_machine_leaves_nothing_unused_there() {
        assert_eq!([1, 2, 3, 4, 8, 32, 1_024].map(shards_for), [1, 2, 3, 3, 7, 28, 256]);
        assert!((1..=1_024).all(|cores| ShardBounds { cores, ..LARGE }.unused(shards_for(cores)).is_none()));
        assert!(LARGE.unused(1).is_some_and(|text| text.contains("shards = 28") && text.contains("node shards")));
    }

    #[test]
    fn no_warning_proposes_more_than_the_disk_or_the_groups_allow() {
        for (groups, disk_shards, best) in [(168, 3, 3), (6, 256, 6), (6, 4, 4), (16_384, 42, 28)] {
            let bounds = ShardBounds { groups: Some(groups), disk_shards: Some(disk_shards), ..LARGE };
            let warning = bounds.unused(1).unwrap();
            assert!(warning.contains(&format!("allow shards = {best}.")), "{warning}");
            assert_eq!(bounds.unused(best), None);
        }
        assert_eq!(ShardBounds { disk_shards: Some(0), ..LARGE }.unused(1), None);
    }

    #[test]
    fn an_unknown_disk_gets_no_number() {
        let bounds = ShardBounds { groups: Some(6), disk_shards: None, ..LARGE };
        let warning = bounds.unused(1).unwrap();
        assert!(warning.contains("`ringraft doctor`") && warning.matches("shards = ").count() == 1, "{warning}");
        assert_eq!(bounds.unused(6), None, "each group has a shard already");
    }
}
