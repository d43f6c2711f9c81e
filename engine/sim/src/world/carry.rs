//! Reads and writes the logs of a `Step::Carry` on virtual disks.

use ringraft_engine::data_dir::{Carry, NewShard, Step};
use ringraft_engine::snapshot::{FileLoader, load_within};
use ringraft_wal::{Carried, Recovered, SnapshotName, Wal, WalError};

use super::World;
use super::process::SPACE_SEGMENTS;
use crate::checkers::{ReplicaKey, Violation, durability};
use crate::disk::{DiskVerdict, Medium, SimDisk};

/// The chance of a crash before each new log.
const CRASH_PER_MILLION: u32 = 40_000;

impl World {
    /// Returns whether all new logs were written.
    pub(super) fn carry(&mut self, node: usize, carry: &Carry) -> Result<bool, Violation> {
        let sim_node = &mut self.nodes[node];
        let may_repair = self.plan.repairs && sim_node.is_damaged();
        let mut logs = Vec::new();
        for source in &carry.sources {
            let medium = source.as_ref().and_then(|dir| sim_node.log_in(dir)).filter(|medium| !medium.is_empty());
            logs.push(medium.and_then(|medium| {
                medium.open_with(false, medium.file_count(), None).ok()?;
                let recovered = medium.recover().ok()?;
                let read = |name, loader: &mut FileLoader| {
                    loader.push(medium.snapshot(name)).map_err(|error| error.to_string())
                };
                let verify =
                    || load_within(1, &recovered, self.plan.snapshots.identity, self.plan.limits, read, |_, _| {});
                (!carry.mixes_sources() || verify().is_ok()).then_some(recovered)
            }));
        }
        let (trouble, needed_bytes) =
            (sim_node.trouble, sim_node.used_bytes() + carry.needed_bytes(&logs, &self.plan.wal));
        if trouble.full
            || [trouble.failing_reads, trouble.failing_writes, trouble.failing_creates] != [0; 3]
            || self.volume_bytes(node).is_some_and(|bytes| bytes < needed_bytes)
            || logs.iter().any(Option::is_none) && !may_repair
        {
            return Ok(false);
        }
        for new in carry.new_shards(self.plan.groups, &logs) {
            if self.crashes(node, CRASH_PER_MILLION)? {
                return Ok(false);
            }
            let written = self.write_log(node, &new, carry, &logs);
            let written = written
                .map_err(|error| Violation::new("a log can be carried over", format!("node {}: {error}", node + 1)))?;
            for group in (u32::from(new.shard)..self.plan.groups).step_by(carry.shards.into()) {
                let Some(old) = &logs[group as usize % logs.len()] else { continue };
                durability::check_carried(
                    ReplicaKey { node, group },
                    old.groups.get(&group),
                    written.groups.get(&group),
                )?;
            }
            new.repair_sign
                .into_iter()
                .for_each(|sign| self.nodes[node].directory.perform(&Step::CreateDirectory(sign)));
        }
        Ok(true)
    }

    /// Writes one new log, and reads it back.
    fn write_log(
        &mut self,
        node: usize,
        new: &NewShard,
        carry: &Carry,
        logs: &[Option<Recovered>],
    ) -> Result<Recovered, Box<dyn std::error::Error>> {
        let (mut medium, mut disk) = (Medium::new(self.plan.wal_of(node, new.shard.into())), SimDisk::default());
        medium.open(SPACE_SEGMENTS, Some(1)).map_err(|error| format!("{error:?}"))?;
        let mut wal = Wal::new(medium.config().hurried(), medium.recover()?, &mut disk);
        let mut let_disk_work = |wal: &mut Wal, disk: &mut SimDisk, medium: &mut Medium| {
            wal.submit(disk)?;
            disk.take().into_iter().try_for_each(|operation| {
                let name = medium.begin(operation);
                let done = medium.finish(name, DiskVerdict::Sound, &mut self.streams.disk).expect("it has just begun");
                wal.complete(done, &mut Vec::new(), disk).map(drop)
            })
        };
        for &(source, record) in &new.records {
            let mut bytes = Vec::new();
            match (record, carry.sources[source].as_ref().and_then(|dir| self.nodes[node].log_in(dir))) {
                (Carried::Entry(location), Some(old)) => bytes = old.record(location),
                (Carried::Mark(group, mark), Some(old)) => medium.link(old, SnapshotName { group, index: mark.index }),
                _ => {}
            }
            while let Err(error) = wal.append_carried(record, &bytes, &mut disk) {
                let is_final = !error.is_retryable() || error == WalError::Full && wal.has_filled_all_files();
                Some(()).filter(|()| !is_final).ok_or(error)?;
                let_disk_work(&mut wal, &mut disk, &mut medium)?;
            }
        }
        while wal.durable_sequence() < wal.accepted_sequence() || wal.is_making_segment() {
            let_disk_work(&mut wal, &mut disk, &mut medium)?;
        }
        let groups = logs.iter().flatten().flat_map(|log| &log.groups);
        wal.note_reach(true, groups.map(|(group, found)| (*group, found.first_uncommitted_index())), &mut disk);
        disk.reach.into_iter().for_each(|note| medium.write_reach(note));
        let recovered = medium.recover()?;
        self.nodes[node].directory.add_log(&new.dir, medium);
        Ok(recovered)
    }
}
