//! A change of the number of shards: what a node does at its start, and what the operator does.
//!
//! The first is the counterpart of `engine/src/host/reshard.rs`. The new logs take the place of the old ones in one step, so
//! a crash finds either. The operator restarts nodes at random times, without regard to their groups.

use std::sync::Arc;

use ringraft_net::slots::shard_of_group;
use ringraft_wal::internal::Carried;
use ringraft_wal::{Recovered, SnapshotName, Wal};

use super::World;
use super::process::{LOCK_PAUSE_US, SPACE_SEGMENTS};
use crate::checkers::{Checked, ReplicaKey, Violation, durability};
use crate::disk::{DiskVerdict, Medium, ProcessEnding, SimDisk};
use crate::events::Event;
use crate::node::{Lost, RepairFolders, SimNodeState};
use crate::plan::SHARDS_MAX;

/// After the faults, a change ends within this.
const FINISH_US: u64 = 90_000_000;
const STEP_US: u64 = 250_000;

impl World {
    /// Gives a node empty folders for this many shards.
    pub(super) fn make_media(&mut self, node: usize, shards: u16) {
        let media = (0..shards).map(|shard| self.new_medium(node, shard)).collect();
        self.nodes[node].set_media(media);
    }

    /// A folder whose operations no event of an earlier one can complete.
    fn new_medium(&self, node: usize, shard: u16) -> Medium {
        Medium::new(self.plan.wal_of(node, shard.into())).numbered_from(u64::from(self.nodes[node].incarnation) << 32)
    }

    /// Whether the start of a node begins with new logs.
    pub(super) fn wants_other_shards(&self, node: usize) -> bool {
        self.nodes[node].kept.wanted_shards() != self.nodes[node].shards()
    }

    /// Writes the new logs of a node that starts, if it can, and then opens its shards.
    pub(super) fn reshard(&mut self, node: usize, incarnation: u32) -> Checked {
        let place = &self.nodes[node];
        if (place.incarnation, place.state) != (incarnation, SimNodeState::Opening)
            || place.trouble.stalled_until_us == u64::MAX
        {
            return Ok(());
        }
        if place.media.iter().any(Medium::is_written_to) {
            self.events.after(LOCK_PAUSE_US, Event::Reshard { node, incarnation });
            return Ok(());
        }
        let (shards, trouble) = (place.kept.wanted_shards(), place.trouble);
        let has_trouble =
            trouble.full || [trouble.failing_reads, trouble.failing_writes, trouble.failing_creates] != [0; 3];
        let logs: Option<Vec<_>> = (0..place.media.len()).map(|shard| self.old_log(node, shard)).collect();
        match logs.filter(|_| !has_trouble) {
            Some(logs) => self.write_logs(node, &logs, shards)?,
            None => self.note(format_args!("n{} keeps its shards", node + 1)),
        }
        for shard in 0..self.nodes[node].media.len() {
            let delay_us = self.streams.host.magnitude(2_000, self.plan.open_us);
            self.events.after(delay_us, Event::Opened { node, incarnation, shard });
        }
        Ok(())
    }

    /// Reads an old log. The inner `None` means that it is given up, the outer one that the node cannot change.
    #[allow(clippy::option_option, reason = "both are explained above")]
    fn old_log(&mut self, node: usize, shard: usize) -> Option<Option<Recovered>> {
        let place = &mut self.nodes[node];
        if place.repairs[shard] == RepairFolders::GivenUp {
            return Some(None);
        }
        let medium = Some(&mut place.media[shard]).filter(|medium| !medium.is_empty())?;
        let recovered = medium.open_with(false, medium.file_count(), None).ok().and_then(|()| medium.recover().ok());
        (recovered.is_some() || self.plan.repairs && place.lost == Some(Lost::Damaged)).then_some(recovered)
    }

    fn write_logs(&mut self, node: usize, logs: &[Option<Recovered>], shards: u16) -> Checked {
        let (mut media, mut given_up) = (Vec::new(), Vec::new());
        for shard in 0..shards {
            let groups = || (u32::from(shard)..self.plan.groups).step_by(shards.into());
            let old_log = |group: u32| logs[group as usize % logs.len()].as_ref();
            let mut medium = self.new_medium(node, shard);
            if groups().any(|group| old_log(group).is_none()) {
                given_up.push(usize::from(shard));
            } else {
                let groups: Vec<u32> = groups().collect();
                let written = self.write_log(node, logs, |group| shard_of_group(group, shards) == shard, &mut medium);
                let new = written.map_err(|error| {
                    Violation::new("a log can be carried over", format!("node {}: {error}", node + 1))
                })?;
                for group in groups {
                    let old = old_log(group).and_then(|log| log.groups.get(&group));
                    durability::check_floor(ReplicaKey { node, group }, old, new.groups.get(&group))?;
                }
            }
            media.push(medium);
        }
        self.note(format_args!("n{} has {shards} shards now, and gives up {given_up:?}", node + 1));
        let place = &mut self.nodes[node];
        let is_filling = place.repairs.contains(&RepairFolders::Replaced);
        place.set_media(media);
        place.repairs.fill(if is_filling { RepairFolders::Replaced } else { RepairFolders::None });
        for shard in given_up {
            place.repairs[shard] = RepairFolders::GivenUp;
        }
        Ok(())
    }

    /// Writes the `wanted` groups into a new folder, and reads it back.
    fn write_log(
        &mut self,
        node: usize,
        logs: &[Option<Recovered>],
        wanted: impl Fn(u32) -> bool,
        medium: &mut Medium,
    ) -> Result<Recovered, Box<dyn std::error::Error>> {
        medium.open(SPACE_SEGMENTS, None).map_err(|error| format!("{error:?}"))?;
        let mut disk = SimDisk::default();
        let mut wal = Wal::new(medium.config().clone(), medium.recover()?, &mut disk);
        let mut let_disk_work = |wal: &mut Wal<SimDisk>, disk: &mut SimDisk, medium: &mut Medium| {
            wal.submit(disk)?;
            disk.take().into_iter().try_for_each(|operation| {
                let name = medium.begin(operation);
                let done = medium.finish(name, DiskVerdict::Sound, &mut self.streams.disk).expect("it has just begun");
                wal.complete(done, &mut Vec::new(), disk).map(drop)
            })
        };
        for (old, recovered) in self.nodes[node].media.iter().zip(logs) {
            for record in recovered.iter().flat_map(|recovered| recovered.carried(&wanted)) {
                let bytes = if let Carried::Entry(place) = record { old.record(place) } else { Vec::new() };
                if let Carried::Mark(group, mark) = record {
                    medium.link(old, SnapshotName { group, index: mark.index });
                }
                while let Err(error) = wal.append_carried(record, &bytes, &mut disk) {
                    Some(()).filter(|()| error.is_retryable()).ok_or(error)?;
                    let_disk_work(&mut wal, &mut disk, medium)?;
                }
            }
        }
        while wal.durable_sequence() < wal.accepted_sequence() || wal.is_making_segment() {
            let_disk_work(&mut wal, &mut disk, medium)?;
        }
        let groups = logs.iter().flatten().flat_map(|log| &log.groups);
        wal.note_reach(true, groups.map(|(group, found)| (*group, found.first_uncommitted_index())), &mut disk);
        disk.reach.into_iter().for_each(|note| medium.write_reach(note));
        Ok(medium.recover()?)
    }

    /// The nodes that lack the number of shards which the newest topology wants, and could still get it.
    fn unchanged_nodes(&self) -> Vec<usize> {
        let Some(newest) = self.newest_topology() else { return Vec::new() };
        let ids = newest.nodes().iter().map(|node| node.id.0 as usize - 1);
        ids.filter(|node| self.nodes[*node].shards() != newest.wanted_shards() && !self.is_gone(*node)).collect()
    }

    /// Whether a node is down for good.
    fn is_gone(&self, node: usize) -> bool {
        let place = &self.nodes[node];
        let never_starts = matches!(place.lost, Some(Lost::Stalled | Lost::DeadDisk | Lost::Wiped));
        place.refused.is_some() || never_starts && place.state != SimNodeState::Running
    }

    /// A step of the operator: now and then it restarts a node that has the old number. Returns whether a change is under way.
    pub(super) fn restart_for_shards(&mut self) -> Result<bool, Violation> {
        let (now_us, unchanged) = (self.now_us(), self.unchanged_nodes());
        let Some(newest) = self.newest_topology().map(Arc::clone).filter(|_| !unchanged.is_empty()) else {
            // After a crash, a node that is still down may be the only one that knows.
            let kept = self.nodes.iter().filter(|node| node.lost.is_none()).map(|node| &node.kept);
            let known = kept.chain(self.newest_topology()).max_by_key(|topology| topology.epoch());
            return Ok(known.is_some_and(|known| known.next_shards().is_some()));
        };
        if newest.nodes().iter().any(|node| self.nodes[node.id.0 as usize - 1].shards() == newest.wanted_shards()) {
            self.checkers.chronicle.hinder(now_us, STEP_US); // a partition
        }
        if now_us < self.operator.next_resharding_us {
            return Ok(true);
        }
        let random = &mut self.operator.random;
        self.operator.next_resharding_us = now_us + random.magnitude(STEP_US, 3_000_000);
        let (node, down_us) = (*random.pick(&unchanged), random.magnitude(2_000, 500_000));
        let place = &mut self.nodes[node];
        if place.state != SimNodeState::Running {
            return Ok(true);
        }
        self.checkers.chronicle.hinder(now_us, STEP_US);
        if place.kept.epoch() < newest.epoch() && self.active_faults.over {
            // It has missed the change, and nobody with its number is left to tell it. The manual has this remedy.
            self.end_process(node, ProcessEnding::Killed, Some(down_us))?;
            self.nodes[node].kept = newest;
        } else if place.lost.is_some() || self.operator.random.chance(300_000) {
            self.end_process(node, ProcessEnding::Killed, Some(down_us))?;
        } else {
            self.stop_gracefully(node, down_us);
        }
        Ok(true)
    }

    /// The number that the operator asks for now, if any. With 0 it ends a change for which only lost nodes are missing.
    pub(super) fn shards_to_ask_for(&mut self, is_resharding: bool) -> Option<u16> {
        let (now_us, pause_us) = (self.now_us(), self.plan.resharding_pause_us?);
        let newest = self.newest_topology()?;
        if is_resharding {
            let misses_one = newest.nodes().iter().any(|node| self.is_gone(node.id.0 as usize - 1));
            return (misses_one && self.unchanged_nodes().is_empty()).then_some(0);
        }
        if self.active_faults.over || now_us < self.operator.next_resharding_us || !self.operator.is_idle() {
            return None;
        }
        let most = u32::from(SHARDS_MAX).min(self.plan.groups) as u16;
        let others: Vec<u16> = (1..=most).filter(|shards| *shards != newest.shards()).collect();
        self.operator.next_resharding_us = now_us + self.operator.random.waiting_us(pause_us);
        Some(*self.operator.random.pick(&others))
    }

    /// Runs until no change is under way, or asked for.
    pub(crate) fn finish_resharding(&mut self) -> Checked {
        let until_us = self.now_us() + FINISH_US;
        let mut calm_us = self.now_us();
        // The request of a leader that has lost its majority may be committed once it has one again.
        while self.plan.resharding_pause_us.is_some() && self.now_us() < calm_us + 20 * STEP_US {
            let is_changing = self.newest_topology().is_none_or(|newest| newest.next_shards().is_some());
            if is_changing || !self.unchanged_nodes().is_empty() || self.operator.asks_for_shards() {
                calm_us = self.now_us();
            }
            if self.now_us() >= until_us {
                self.describe_leaders();
                let seen =
                    format!("nodes {:?} lack the number of {:?}", self.unchanged_nodes(), self.newest_topology());
                return Err(Violation::new("a change of the number of shards ends", seen));
            }
            self.run_until(self.now_us() + STEP_US)?;
        }
        Ok(())
    }
}
