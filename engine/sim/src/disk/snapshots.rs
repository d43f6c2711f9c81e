//! Snapshot files on the virtual disk: their operations, crash behaviour and corruption.
//!
//! A crash may leave the pieces of a part file lost, torn or whole. The next start removes all part files, so these
//! cases are not distinguished. A finish or a removal is atomic under crashes and errors, because the production disk
//! flushes the file before a rename and the directory after it.

use ringraft_wal::{Buffer, DiskError, DiskOperation, Done, FileName, SnapshotName};

use super::{DiskVerdict, Medium, injected};
use crate::random::Random;

impl Medium {
    pub(super) fn finish_snapshot_operation(
        &mut self,
        operation: &DiskOperation,
        verdict: DiskVerdict,
        random: &mut Random,
    ) -> Result<Done, DiskError> {
        match verdict {
            DiskVerdict::Sound => self.apply_snapshot_operation(operation),
            DiskVerdict::NoSpace => Err(DiskError::NoSpace),
            DiskVerdict::Failed => {
                self.survive_snapshot_operation(operation, random);
                let (name, file) = described(operation);
                Err(injected(name, file))
            }
        }
    }

    fn apply_snapshot_operation(&mut self, operation: &DiskOperation) -> Result<Done, DiskError> {
        match operation {
            DiskOperation::WriteSnapshot { snapshot, offset, buffer, length, .. } => {
                let part = self.parts.entry(*snapshot).or_default();
                part.resize(*offset as usize, 0);
                part.extend_from_slice(&buffer.as_ref().as_ref()[..*length]);
                Ok(Done::Written)
            }
            DiskOperation::FinishSnapshot { snapshot, bytes, .. } => self.finish_part(*snapshot, *bytes),
            DiskOperation::ReadSnapshot { snapshot, offset, length, .. } => {
                self.read_snapshot(*snapshot, *offset, *length)
            }
            DiskOperation::RemoveSnapshot { snapshot, part, .. } => {
                if *part {
                    self.parts.remove(snapshot)
                } else {
                    self.removed_snapshots.insert(*snapshot);
                    self.snapshots.remove(snapshot)
                };
                Ok(Done::Removed)
            }
            DiskOperation::Write { .. } | DiskOperation::Read { .. } | DiskOperation::CreateSegment { .. } => {
                unreachable!("the log's own operations end elsewhere")
            }
        }
    }

    fn finish_part(&mut self, snapshot: SnapshotName, bytes: u64) -> Result<Done, DiskError> {
        let file = FileName::Part(snapshot);
        let Some(part) = self.parts.remove(&snapshot) else {
            return Err(DiskError::Short { operation: "finish", file, done: 0, expected: bytes });
        };
        let done = part.len() as u64;
        if done != bytes {
            return Err(DiskError::Short { operation: "finish", file, done, expected: bytes });
        }
        self.damaged_snapshots.remove(&snapshot);
        self.removed_snapshots.remove(&snapshot);
        self.snapshots.insert(snapshot, part);
        Ok(Done::Finished)
    }

    fn read_snapshot(&self, snapshot: SnapshotName, offset: u64, length: usize) -> Result<Done, DiskError> {
        assert!(!self.removed_snapshots.contains(&snapshot), "the node reads {snapshot}, which it has removed");
        let bytes = self.snapshots.get(&snapshot).map_or(&[][..], Vec::as_slice);
        let behind = bytes.get(offset as usize..).unwrap_or_default();
        let (file, done) = (FileName::Snapshot(snapshot), behind.len() as u64);
        let short = DiskError::Short { operation: "read", file, done, expected: length as u64 };
        behind.get(..length).map(|found| Done::Read(Buffer::from(found.to_vec()))).ok_or(short)
    }

    /// Decides at random whether an interrupted operation on a snapshot file took effect.
    pub(super) fn survive_snapshot_operation(&mut self, operation: &DiskOperation, random: &mut Random) {
        let has_effect = !matches!(operation, DiskOperation::ReadSnapshot { .. });
        if has_effect && random.chance(500_000) {
            self.apply_snapshot_operation(operation).ok(); // a failed operation has no effect
        }
    }

    /// Flips one bit of a finished file and describes where. Returns `None` if there is no such file.
    pub(super) fn damage_snapshot(&mut self, random: &mut Random) -> Option<String> {
        let names: Vec<SnapshotName> = self.snapshots.keys().copied().collect();
        if names.is_empty() {
            return None;
        }
        let name = *random.pick(&names);
        let bytes = self.snapshots.get_mut(&name)?;
        let bit = random.below(bytes.len() as u64 * 8) as usize;
        bytes[bit / 8] ^= 1 << (bit % 8);
        self.damaged_snapshots.insert(name);
        Some(format!("bit {bit} of {name}"))
    }
}

fn described(operation: &DiskOperation) -> (&'static str, FileName) {
    match operation {
        DiskOperation::WriteSnapshot { snapshot, .. } => ("write", FileName::Part(*snapshot)),
        DiskOperation::FinishSnapshot { snapshot, .. } => ("flush", FileName::Part(*snapshot)),
        DiskOperation::ReadSnapshot { snapshot, .. } => ("read", FileName::Snapshot(*snapshot)),
        DiskOperation::RemoveSnapshot { snapshot, part: true, .. } => ("remove", FileName::Part(*snapshot)),
        DiskOperation::RemoveSnapshot { snapshot, .. } => ("remove", FileName::Snapshot(*snapshot)),
        DiskOperation::Write { file, .. }
        | DiskOperation::Read { file, .. }
        | DiskOperation::CreateSegment { file, .. } => ("use", FileName::Segment(*file)),
    }
}

#[cfg(test)]
mod tests {
    use ringraft_wal::{Completed, SnapshotMark, Wal, WalConfig, WalIdentity};

    use super::super::{ProcessEnding, SimDisk};
    use super::*;

    const BLOCK: usize = 512;

    fn medium() -> Medium {
        let config = WalConfig {
            block_bytes: BLOCK,
            segment_bytes: 32 * BLOCK as u64,
            segments_ready: 1,
            batch_bytes_max: 4 * BLOCK,
            record_bytes_max: 8 * BLOCK,
            backlog_bytes_max: 64 * BLOCK,
            ..WalConfig::default()
        };
        let mut medium = Medium::new(config.validate(WalIdentity::default()).expect("valid"));
        medium.open(64, None).expect("an empty directory");
        medium
    }

    fn start(medium: &mut Medium, disk: &mut SimDisk) -> Wal {
        let recovered = medium.recover().expect("a disk nobody damaged");
        Wal::new(medium.config().clone(), recovered, disk)
    }

    /// Completes the submitted operations. A snapshot operation ends according to `verdict`; its result is returned.
    fn end(
        medium: &mut Medium,
        wal: &mut Wal,
        disk: &mut SimDisk,
        verdict: DiskVerdict,
        random: &mut Random,
    ) -> Option<Result<(), DiskError>> {
        let mut ended = None;
        for operation in disk.take() {
            let name = medium.begin(operation);
            let verdict = if medium.kind(name).is_some_and(super::super::OperationKind::is_of_snapshot) {
                verdict
            } else {
                DiskVerdict::Sound
            };
            let completion = medium.finish(name, verdict, random).expect("it was begun");
            if let Some(Completed::Snapshot(done)) =
                wal.complete(completion, &mut Vec::new(), disk).expect("no log error")
            {
                ended = Some(done.result.map(|_| ()));
            }
        }
        ended
    }

    const NAME: SnapshotName = SnapshotName { group: 4, index: 9 };

    /// Writes two pieces, finishes the file and appends the mark, but loses power before step `crash_before` completes.
    /// Returns whether the file was finished and whether the mark is durable.
    fn written(medium: &mut Medium, crash_before: u32, random: &mut Random) -> (bool, bool) {
        let mut disk = SimDisk::default();
        let mut wal = start(medium, &mut disk);
        let (mut finished, mut marked) = (false, false);
        for step in 0..4 {
            match step {
                0 | 1 => {
                    let offset = u64::from(step) * BLOCK as u64;
                    wal.write_snapshot(NAME, offset, &[step as u8; BLOCK], &mut disk).map(|_| ()).expect("in order");
                }
                2 => wal.finish_snapshot(NAME, &mut disk).map(|_| ()).expect("both pieces are there"),
                _ => {
                    let mark = SnapshotMark { term: 1, index: 9, file_bytes: 1024, state_hash: 5, replaces_log: true };
                    wal.append_snapshot_mark(4, mark, &mut disk).expect("space");
                    wal.submit(&mut disk).expect("sound");
                }
            }
            if step == crash_before {
                disk.take().into_iter().for_each(|operation| {
                    medium.begin(operation);
                });
                break;
            }
            end(medium, &mut wal, &mut disk, DiskVerdict::Sound, random);
            finished |= step == 2;
            marked |= step == 3;
        }
        medium.crash(ProcessEnding::PowerLost, random);
        medium.open(64, None).expect("a disk nobody damaged");
        (finished, marked)
    }

    #[test]
    fn whatever_a_crash_leaves_a_durable_mark_has_its_file_whole() {
        let mut random = Random::stream(7, "snapshots");
        let mut seen = [0; 3];
        for round in 0..400 {
            let mut medium = medium();
            let (finished, marked) = written(&mut medium, round % 5, &mut random);
            assert!(medium.parts.is_empty(), "a start removes them");
            let recovered = medium.recover().expect("a disk nobody damaged");
            let there = medium.snapshots.get(&NAME);
            if let Some(bytes) = there {
                assert_eq!(*bytes, [[0; BLOCK], [1; BLOCK]].concat(), "whole or not there");
            }
            assert!(there.is_some() || !finished);
            let usable = recovered.usable_snapshots(NAME.group).count();
            assert!(usable == 1 || !marked);
            seen[usize::from(there.is_some()) + usize::from(usable == 1)] += 1;
        }
        assert!(seen.iter().all(|count| *count > 20), "{seen:?}");
    }

    #[test]
    fn errors_are_typed_and_the_log_goes_on() {
        let mut random = Random::stream(8, "snapshots");
        let (mut medium, mut disk) = (medium(), SimDisk::default());
        let mut wal = start(&mut medium, &mut disk);
        wal.write_snapshot(NAME, 0, &[1; BLOCK], &mut disk).expect("the first piece");
        let full = end(&mut medium, &mut wal, &mut disk, DiskVerdict::NoSpace, &mut random);
        assert_eq!(full, Some(Err(DiskError::NoSpace)));
        wal.write_snapshot(NAME, 0, &[1; BLOCK], &mut disk).expect("it begins anew");
        let failed = end(&mut medium, &mut wal, &mut disk, DiskVerdict::Failed, &mut random);
        assert!(matches!(failed, Some(Err(DiskError::Io { operation: "write", file: FileName::Part(NAME), .. }))));
        assert!(!wal.is_poisoned());
        assert_eq!(medium.damage_snapshot(&mut random), None, "none is finished");
    }

    #[test]
    fn a_flipped_bit_is_one_bit_of_a_finished_file() {
        let mut random = Random::stream(9, "snapshots");
        let mut medium = medium();
        written(&mut medium, 4, &mut random);
        let before = medium.snapshots[&NAME].clone();
        assert!(medium.damage_snapshot(&mut random).is_some());
        let flipped = before.iter().zip(&medium.snapshots[&NAME]).map(|(one, other)| (one ^ other).count_ones());
        assert_eq!(flipped.sum::<u32>(), 1);
        assert!(medium.recover().is_ok(), "the log does not look into it");
    }
}
