//! Builds a shard from the recovered WAL, or over a new one if that is damaged.
//!
//! Invariants: the whole recovered log is durable, so each Raft core starts with all of it. A replica restarts as a
//! follower. Its entries are read back from the WAL and applied when a leader supplies the commit index, or when
//! the log needs their space and `wal.reach` proves them committed.

use std::collections::BTreeMap;

use ringraft_raft::RaftCore;
use ringraft_wal::{Disk, LOST, Recovered, RecoveredGroup, ValidConfig as ValidWalConfig, Wal};

pub use super::replica_start::RestoreError;
use super::replica_start::make_group;
pub(crate) use super::replica_start::{first_members, floor, is_held};
use crate::shard::groups::Groups;
use crate::shard::port::port;
use crate::shard::repair::Repair;
use crate::shard::{RepairStep, Shard, ShardSettings};
use crate::snapshot::Loaded;

impl Shard {
    /// Builds a shard from the result of recovery.
    ///
    /// `loaded` holds the state of each group that has a snapshot; see [`Loaded`].
    ///
    /// # Errors
    /// The consensus settings are out of bounds, or an entry's configuration cannot be decoded.
    pub fn from_log(
        settings: ShardSettings,
        wal_config: ValidWalConfig,
        recovered: Recovered,
        mut loaded: BTreeMap<u32, Loaded>,
        disk: Box<dyn Disk>,
    ) -> Result<Self, RestoreError> {
        let mut groups = Groups::new(settings.shard, settings.shards, settings.groups);
        let (empty, mut has_skipped) = (RecoveredGroup::default(), false);
        for group in groups.ids() {
            let found = recovered.groups.get(&group.0).unwrap_or(&empty);
            if !is_held(settings.initial.get(group.0 as usize), settings.node, found) {
                continue;
            }
            let newest = found.continued_marks().next().map(|mark| mark.index);
            has_skipped |= newest != loaded.get(&group.0).map(|loaded| loaded.head.state.last.index);
            let files = recovered.snapshots.iter().filter(|file| file.name.group == group.0);
            let files = files.map(|file| file.name.index).collect();
            groups.insert(make_group(&settings, group, found, loaded.remove(&group.0), files)?);
        }
        let files: Vec<_> = recovered.snapshots.iter().map(|file| file.name).collect();
        // A spare file could take the space of the next snapshot: the first exchange sets the limit.
        let wal = Wal::without_new_files(wal_config, recovered);
        let lost = groups.ids().filter(|group| wal.beginning(group.0) == Some(LOST)).collect();
        let mut repair = Repair::begin(lost, false, settings.incarnation);

        // The repair of an older copy leaves no damaged log behind. Only its bounds show that it has not ended. A replica
        // that was dropped and made again has such a bound too, but no vote until it has caught up.
        let is_short =
            |core: &RaftCore| core.last() < core.votes_withheld_until() && core.membership().is_voter(settings.node);
        if groups.iter().any(|group| is_short(group.core())) {
            repair.resume(true);
        }

        let mut shard = Self { repair, ..Self::new(settings, groups, wal, disk) };
        shard.replicas.note_leftovers(files.into_iter(), &shard.groups);
        shard.scrub.is_urgent = has_skipped;
        if shard.witness.is_older_copy() {
            shard.repair_older_copy();
        }
        Ok(shard)
    }

    /// Builds a shard that has discarded its damaged log. `recovered` is a new, empty one.
    #[must_use]
    pub fn repairing(
        settings: ShardSettings,
        wal_config: ValidWalConfig,
        recovered: Recovered,
        mut disk: Box<dyn Disk>,
    ) -> Self {
        let groups = Groups::new(settings.shard, settings.shards, settings.groups);
        let repair = Repair::begin(groups.ids().collect(), true, settings.incarnation);
        let wal = Wal::new(wal_config, recovered, &mut *disk);
        let mut shard = Self { repair, ..Self::new(settings, groups, wal, disk) };
        shard.witness.on_log_discarded();
        shard
    }

    /// Notifies a shard that has just started that the host still keeps a damaged log of it.
    pub fn resume_repair(&mut self) {
        self.repair.resume(false);
    }

    /// What the host must do for the repair. It asks after every tick.
    pub fn repair_step(&mut self) -> Option<RepairStep> {
        self.repair.step(&port!(self))
    }

    /// The host has done the [`Self::repair_step`].
    pub fn advance_repair(&mut self) {
        let has_renewed_promises = self.repair.advance(&mut port!(self));
        if has_renewed_promises {
            self.witness.on_promises_renewed(&port!(self));
            self.update_ports();
        }
    }

    /// Sets the ticks between two passes of the scrub. 0, the initial value, turns the scrub off.
    pub fn scrub_every(&mut self, ticks: u64) {
        self.scrub.interval_ticks = ticks;
    }
}
