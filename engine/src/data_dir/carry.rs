//! What the logs for another number of shards get from the old ones.
//!
//! Invariant: every group of a sound log is carried. A group of a damaged log gets the beginning [`LOST`] instead, and its
//! shard repairs that group alone (`shard/repair`).

use std::path::PathBuf;

use ringraft_net::slots::shard_of_group;
use ringraft_wal::{Carried, LOST, Recovered, WalConfig};

use super::Files;
use super::layout::Layout;
use crate::rules;

/// The logs to read, and the logs to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Carry {
    /// The directory of each old shard; `None` if its log is marked for repair, or a repair has removed it.
    pub sources: Vec<Option<PathBuf>>,
    /// The new number of shards.
    pub shards: u16,
    /// The shards that get a log, and its directory.
    pub(crate) targets: Vec<(u16, PathBuf)>,
    /// Whether this completes a change that release 0.1.1 left undone. That change has already discarded the damaged
    /// sources.
    pub(crate) is_resumed: bool,
    /// Whether an earlier start may have begun to remove the sources. If so, a group that none of them names counts as
    /// lost.
    pub(super) may_lack_sources: bool,
}

/// One log to write.
#[derive(Debug)]
pub struct NewShard {
    /// Its shard.
    pub shard: u16,
    /// Its directory.
    pub dir: PathBuf,
    /// Its records in their order, each with the number of its source.
    pub records: Vec<(usize, Carried)>,
    /// The directory whose existence marks the shard as being repaired; `None` if the shard has lost no group.
    pub repair_sign: Option<PathBuf>,
}

impl Carry {
    /// The change of a node from `old_shards` to `shards`.
    pub(super) fn to(shards: u16, old_shards: u16, layout: &Layout, files: &impl Files) -> Self {
        let source = |shard| (!layout.shard(shard, files).is_discarded(files)).then(|| layout.log(shard));
        let targets = (0..shards).map(|shard| (shard, layout.staged().log(shard))).collect();
        let sources = (0..old_shards).map(source).collect();
        Self { sources, shards, targets, is_resumed: false, may_lack_sources: false }
    }

    /// Whether a new log gets groups of several old ones. A source then counts as sound only if its snapshots are sound
    /// too, because one damaged snapshot would make the start discard the whole new log.
    #[must_use]
    pub fn mixes_sources(&self) -> bool {
        !usize::from(self.shards).is_multiple_of(self.sources.len())
    }

    /// The free bytes that the change needs: the minimum files of each new log, plus the larger of two amounts. One is
    /// the copied entries, which exist twice during the change. The other is the largest snapshot of each new shard,
    /// less the space that the old logs free afterwards.
    #[must_use]
    pub fn needed_bytes(&self, logs: &[Option<Recovered>], config: &WalConfig) -> u64 {
        let groups = || logs.iter().flatten().flat_map(|log| &log.groups);
        let entry_bytes: u64 =
            groups().flat_map(|(_, group)| &group.entries).map(|entry| u64::from(entry.length)).sum();
        let largest_snapshots = self.targets.iter().filter_map(|(shard, _)| {
            let own = groups().filter(|(group, _)| shard_of_group(**group, self.shards) == *shard);
            own.filter_map(|(_, group)| Some(group.marks.last()?.file_bytes)).max()
        });
        let least_log_bytes = u64::from(config.segments_ready + 1) * config.segment_bytes;
        let snapshot_bytes = largest_snapshots.sum::<u64>().saturating_sub(logs.len() as u64 * least_log_bytes);
        self.targets.len() as u64 * least_log_bytes + entry_bytes.max(snapshot_bytes)
    }

    /// The logs to write for a cluster with this many groups. `logs` are the sources; a damaged one is `None`.
    pub fn new_shards(&self, groups: u32, logs: &[Option<Recovered>]) -> impl Iterator<Item = NewShard> {
        let source_of = |group: u32| usize::from(shard_of_group(group, logs.len() as u16));
        let is_damaged = move |group: u32| {
            logs[source_of(group)].as_ref().is_none_or(|log| self.may_lack_sources && !log.groups.contains_key(&group))
        };
        self.targets.iter().cloned().map(move |(shard, dir)| {
            let own: Vec<u32> = (u32::from(shard)..groups).step_by(self.shards.into()).collect();
            let lost = rules::lost_groups(&own, is_damaged);
            let is_carried = |group| shard_of_group(group, self.shards) == shard && !lost.contains(&group);
            let mut records: Vec<_> =
                lost.iter().map(|group| (source_of(*group), Carried::Beginning(*group, LOST))).collect();
            for (source, log) in logs.iter().enumerate() {
                records.extend(log.iter().flat_map(|log| log.carried(is_carried)).map(|record| (source, record)));
            }
            let repair_sign = (!lost.is_empty()).then(|| dir.with_extension("damaged"));
            NewShard { shard, dir, records, repair_sign }
        })
    }
}
