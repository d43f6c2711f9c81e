//! The snapshots that one backup has pinned on this shard.
//!
//! Invariant: if one of them fails, all are released, because the backup must begin again at another moment.

use std::collections::BTreeMap;

use ringraft_net::wire::{AdminRefusal, AdminReply, BackupFile, GroupIndex};
use ringraft_raft::{GroupId, Index};
use ringraft_wal::SnapshotName;

use crate::ports::io::Io;
use crate::shard::port::ShardPort;

#[derive(Clone, Copy, Debug)]
struct Pinned {
    index: Index,
    /// `None` until the file is finished.
    file_bytes: Option<u64>,
}

/// The snapshots of one session.
#[derive(Debug, Default)]
pub(super) struct PinnedSnapshots {
    by_group: BTreeMap<u32, Pinned>,
    /// The ticks since they were pinned.
    ticks: u32,
    failure: Option<(AdminRefusal, String)>,
}

impl PinnedSnapshots {
    /// Makes the replicas take these snapshots.
    pub(super) fn pin(snapshots: &[GroupIndex], shard: &mut ShardPort<'_>) -> Self {
        let pinned = |&GroupIndex { group, index }| (group, Pinned { index, file_bytes: None });
        let mut own = Self { by_group: snapshots.iter().map(pinned).collect(), ..Self::default() };

        // A state keeps the old values for only one snapshot, so a second backup would end that of the first.
        let pins = &shard.io.snapshots.pins;
        let is_taken = |(group, pinned): &(&u32, &Pinned)| {
            pins.unfinished(GroupId(**group)).is_some_and(|other| other != pinned.index)
        };
        if let Some((group, _)) = own.by_group.iter().find(is_taken) {
            own.fail(AdminRefusal::Failed, format!("it is taking a snapshot of group {group} for another backup"));
            return own;
        }

        let mut is_overtaken = false;
        for (group, pinned) in &own.by_group {
            if let Some(replica) = shard.groups.get_mut(GroupId(*group)) {
                is_overtaken |= replica.state.last_applied() > pinned.index;
                replica.take_snapshot_at(pinned.index, shard.io);
            }
        }

        // A replica that is beyond its entry has done nothing wrong: the hold was too short.
        if let Err(why) = own.follow(shard) {
            own.fail(if is_overtaken { AdminRefusal::TimedOut } else { AdminRefusal::Failed }, why);
        }
        own
    }

    /// Notes which snapshots are finished, or that one never will be.
    pub(super) fn tick(&mut self, is_sound: bool, shard: &ShardPort<'_>) {
        self.ticks = self.ticks.saturating_add(1);
        if !is_sound && self.by_group.values().any(|pinned| pinned.file_bytes.is_none()) {
            self.fail(
                AdminRefusal::Failed,
                String::from("its disk is stalled, its log is being repaired, or it is stopping"),
            );
        }
        if let Err(why) = self.follow(shard) {
            self.fail(AdminRefusal::Failed, why);
        }
    }

    fn follow(&mut self, shard: &ShardPort<'_>) -> Result<(), String> {
        let is_late = self.ticks > shard.settings.live.snapshots.timeout_ticks;

        for (group, pinned) in self.by_group.iter_mut().filter(|(_, pinned)| pinned.file_bytes.is_none()) {
            let replica = shard.groups.get(GroupId(*group));
            let replica = replica.ok_or_else(|| format!("it has no replica of group {group}"))?;
            pinned.file_bytes = replica.snapshots.pinned_file(pinned.index, &replica.state, &shard.io.storage)?;

            let applied = replica.state.last_applied();
            if is_late && applied < pinned.index {
                return Err(format!("its replica of group {group} stays at entry {applied}, before {}", pinned.index));
            }
        }
        Ok(())
    }

    fn fail(&mut self, code: AdminRefusal, why: String) {
        self.by_group.clear();
        self.failure = Some((code, why));
    }

    /// The reply that says how far the snapshots are.
    pub(super) fn reply(&self, io: &Io) -> AdminReply {
        if let Some((code, why)) = &self.failure {
            return AdminReply::Refused { code: *code, message: why.clone() };
        }

        let file =
            |(group, pinned): (&u32, &Pinned)| Some(BackupFile { group: *group, file_bytes: pinned.file_bytes? });
        let finished = self.by_group.iter().filter_map(file).collect();
        AdminReply::BackupFiles { finished, written_bytes: io.snapshots.written_bytes }
    }

    /// The size of a snapshot that may be read.
    ///
    /// # Errors
    /// It is not pinned, or not finished.
    pub(super) fn file_bytes(&self, SnapshotName { group, index }: SnapshotName) -> Result<u64, String> {
        let pinned = self.by_group.get(&group).filter(|pinned| pinned.index == index);
        pinned.and_then(|pinned| pinned.file_bytes).ok_or_else(|| {
            format!("it keeps no snapshot {index} of group {group} for this backup, which may have paused for too long")
        })
    }

    pub(super) fn release(&mut self, group: u32) {
        self.by_group.remove(&group);
    }

    /// The names of the snapshots, each with whether it is finished.
    pub(super) fn pins(&self) -> impl Iterator<Item = (SnapshotName, bool)> {
        self.by_group
            .iter()
            .map(|(group, pinned)| (SnapshotName { group: *group, index: pinned.index }, pinned.file_bytes.is_some()))
    }
}
