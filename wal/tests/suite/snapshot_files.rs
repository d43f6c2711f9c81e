//! Snapshot files under random operations, completions in any order and failures, against a model of what each file
//! must hold.

use std::collections::BTreeMap;

use proptest::prelude::*;
use ringraft_wal::snapshots::OPERATIONS_MAX;
use ringraft_wal::{Completed, DiskError, Done, SnapshotError, SnapshotName, Ticket};

use crate::common::{BLOCK, Log, config};

#[derive(Clone, Debug)]
enum Step {
    /// Writes a piece `off` blocks from the end of the part file, or at offset 0 if `off` is `None`.
    Write {
        name: u64,
        off: Option<i64>,
        blocks: usize,
    },
    Finish {
        name: u64,
    },
    Read {
        name: u64,
        block: u64,
        blocks: usize,
    },
    Remove {
        name: u64,
        part: bool,
    },
    End {
        position: usize,
        fails: bool,
    },
}

fn step() -> impl Strategy<Value = Step> {
    let name = 1..5_u64;
    let off = prop_oneof![2 => Just(None), 6 => Just(Some(0)), 1 => (-2..3_i64).prop_map(Some)];
    prop_oneof![
        6 => (name.clone(), off, 1..4_usize).prop_map(|(name, off, blocks)| Step::Write { name, off, blocks }),
        3 => name.clone().prop_map(|name| Step::Finish { name }),
        3 => (name.clone(), 0..4_u64, 1..3_usize).prop_map(|(name, block, blocks)| Step::Read { name, block, blocks }),
        1 => (name, any::<bool>()).prop_map(|(name, part)| Step::Remove { name, part }),
        9 => (0..8_usize, prop::bool::weighted(0.15)).prop_map(|(position, fails)| Step::End { position, fails }),
    ]
}

/// The operation in flight on a file.
#[derive(Clone, Debug)]
enum Doing {
    Write,
    Finish,
    Read(Vec<u8>, usize),
    Remove { part: bool },
}

#[derive(Default)]
struct Model {
    /// For each part file: the submitted bytes, and whether an operation on it failed.
    parts: BTreeMap<u64, (Vec<u8>, bool)>,
    finished: BTreeMap<u64, Vec<u8>>,
    doing: Vec<(Ticket, u64, Doing)>,
}

impl Model {
    fn is_busy(&self, name: u64, reads: bool) -> bool {
        let alone =
            |(_, other, doing): &(_, u64, Doing)| *other == name && !(reads && matches!(doing, Doing::Read(..)));
        self.doing.len() >= OPERATIONS_MAX || self.doing.iter().any(alone)
    }

    /// The expected result of submitting a piece at `offset`.
    fn extended(&self, snapshot: SnapshotName, offset: u64) -> Result<(), SnapshotError> {
        let (part, failed) = self.parts.get(&snapshot.index).cloned().unwrap_or_default();
        match (self.is_busy(snapshot.index, false), offset) {
            (true, _) => Err(SnapshotError::Busy { snapshot }),
            (false, 0) => Ok(()),
            (false, _) if failed => Err(SnapshotError::Failed { snapshot }),
            (false, _) if offset != part.len() as u64 => {
                Err(SnapshotError::Order { snapshot, offset, expected: part.len() as u64 })
            }
            _ => Ok(()),
        }
    }

    fn ended(&mut self, ticket: Ticket, result: &Result<Done, DiskError>) {
        let position = self.doing.iter().position(|(known, ..)| *known == ticket).expect("it was begun");
        let (_, name, doing) = self.doing.remove(position);
        match (doing, result) {
            (Doing::Write | Doing::Finish, Err(_)) => {
                self.parts.get_mut(&name).unwrap().1 = true;
            }
            (Doing::Finish, Ok(Done::Finished)) => {
                let (part, _) = self.parts.remove(&name).unwrap();
                self.finished.insert(name, part);
            }
            (Doing::Read(content, length), Ok(Done::Read(bytes))) => {
                assert_eq!((bytes.as_ref(), bytes.as_ref().len()), (&content[..], length));
            }
            (Doing::Read(content, length), Err(DiskError::Short { done, .. })) => {
                assert!(content.len() < length && *done == content.len() as u64);
            }
            (Doing::Remove { part: true }, Ok(Done::Removed)) => {
                self.parts.remove(&name);
            }
            (Doing::Remove { part: false }, Ok(Done::Removed)) => {
                self.finished.remove(&name);
            }
            (Doing::Write, Ok(Done::Written)) | (Doing::Read(..) | Doing::Remove { .. }, Err(_)) => {}
            (doing, result) => panic!("{doing:?} ended with {result:?}"),
        }
    }
}

fn begin(log: &mut Log, model: &mut Model, step: &Step, number: u8) -> Result<(), TestCaseError> {
    let (wal, disk) = (&mut log.wal, &mut log.disk);
    let named = |index: u64| SnapshotName { group: 1, index };
    let (begun, expected, name, doing) = match *step {
        Step::Write { name, off, blocks } => {
            let end = model.parts.get(&name).map_or(0, |(part, _)| part.len());
            let offset = off.map_or(0, |off| (end as i64 + off * BLOCK as i64).max(0) as u64);
            let bytes = vec![number; blocks * BLOCK];
            let expected = model.extended(named(name), offset);
            if expected.is_ok() {
                let part = model.parts.entry(name).or_default();
                if offset == 0 {
                    *part = Default::default();
                }
                part.0.extend_from_slice(&bytes);
            }
            (wal.write_snapshot(named(name), offset, &bytes, disk), expected, name, Doing::Write)
        }
        Step::Finish { name } => {
            let snapshot = named(name);
            let expected = match model.parts.get(&name) {
                _ if model.is_busy(name, false) => Err(SnapshotError::Busy { snapshot }),
                None => Err(SnapshotError::Order { snapshot, offset: 0, expected: 0 }),
                Some((_, true)) => Err(SnapshotError::Failed { snapshot }),
                Some(_) => Ok(()),
            };
            (wal.finish_snapshot(snapshot, disk), expected, name, Doing::Finish)
        }
        Step::Read { name, block, blocks } => {
            let snapshot = named(name);
            let busy = model.is_busy(name, true);
            let expected = if busy { Err(SnapshotError::Busy { snapshot }) } else { Ok(()) };
            let (from, length) = (block as usize * BLOCK, blocks * BLOCK);
            let content = model.finished.get(&name).and_then(|content| content.get(from..)).unwrap_or_default();
            let content = content[..length.min(content.len())].to_vec();
            (wal.read_snapshot(snapshot, from as u64, length, disk), expected, name, Doing::Read(content, length))
        }
        Step::Remove { name, part } => {
            let snapshot = named(name);
            let busy = model.is_busy(name, false);
            let expected = if busy { Err(SnapshotError::Busy { snapshot }) } else { Ok(()) };
            (wal.remove_snapshot(snapshot, part, disk), expected, name, Doing::Remove { part })
        }
        Step::End { .. } => return Ok(()),
    };
    prop_assert_eq!(begun.clone().map(|_| ()), expected);
    if let Ok(ticket) = begun {
        model.doing.push((ticket, name, doing));
    }
    Ok(())
}

fn end(log: &mut Log, model: &mut Model, position: usize, fails: bool) {
    let pending = log.disk.pending().len();
    if pending == 0 {
        return;
    }
    let position = position % pending;
    let completion = if fails { log.disk.fail(position, DiskError::NoSpace) } else { log.disk.finish(position) };
    let ended = log.wal.complete(completion, &mut log.durables, &mut log.disk).unwrap();
    let Some(Completed::Snapshot(done)) = ended else { panic!("{ended:?}") };
    model.ended(done.ticket, &done.result);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, ..ProptestConfig::default() })]

    #[test]
    fn a_finished_snapshot_is_its_pieces_in_order_whatever_fails(steps in prop::collection::vec(step(), 1..150)) {
        let (mut log, mut model) = (Log::new(config()), Model::default());
        for (number, step) in steps.iter().enumerate() {
            match step {
                Step::End { position, fails } => end(&mut log, &mut model, *position, *fails),
                step => begin(&mut log, &mut model, step, number as u8)?,
            }
            let found: Vec<_> = log.disk.snapshots().iter().map(|(name, bytes)| (name.index, bytes)).collect();
            prop_assert_eq!(found, model.finished.iter().map(|(name, bytes)| (*name, bytes)).collect::<Vec<_>>());
            prop_assert!(!log.wal.is_poisoned());
        }
        while !model.doing.is_empty() {
            end(&mut log, &mut model, 0, false);
        }
        prop_assert_eq!(log.wal.reads_in_flight(), 0);
    }
}
