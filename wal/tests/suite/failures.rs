//! The first failed write poisons a log: nothing succeeds after it, and nothing that was acknowledged is lost.

use proptest::prelude::*;
use ringraft_wal::mem::Survival;
use ringraft_wal::{Beginning, DiskError, DiskOperation, FileNumber, WalError};

use crate::common::steps::{Step, apply, step};
use crate::common::{Tracked, identity, small};

fn errors() -> impl Strategy<Value = DiskError> {
    let file = FileNumber(0).into();
    prop::sample::select(vec![
        DiskError::NoSpace,
        DiskError::NoDescriptors,
        DiskError::Short { operation: "write", file, done: 512, expected: 1_024 },
        DiskError::Io { operation: "flush", file, errno: 5, message: String::from("EIO") },
    ])
}

/// Runs the steps, leaves at least one write in flight, and fails the one that `position` selects.
fn failed(steps: &[Step], flushes: usize, position: usize, error: &DiskError) -> Tracked {
    let mut config = small();
    config.flushes_in_flight_max = flushes;
    let mut tracked = Tracked::new(config.validate(identity()).unwrap());
    steps.iter().enumerate().for_each(|(number, step)| apply(&mut tracked, step, number as u64 + 1));
    let index = tracked.next_index(1);
    tracked.surely_entry(1, 500, index, 100);
    tracked.log.submit();
    let writes = |tracked: &Tracked| -> Vec<usize> {
        let pending = tracked.log.disk.pending().iter().enumerate();
        let writes = pending.filter(|(_, operation)| matches!(operation, DiskOperation::Write { .. }));
        writes.map(|(position, _)| position).collect()
    };
    let pending = writes(&tracked);
    let completion = tracked.log.disk.fail(pending[position % pending.len()], error.clone());
    let log = &mut tracked.log;
    let ended = log.wal.complete(completion, &mut log.durables, &mut log.disk).map(|_| ());
    assert_eq!(ended, Err(WalError::Poisoned { cause: error.clone() }));
    tracked
}

proptest! {
    #[test]
    fn after_a_failed_write_nothing_succeeds_and_nothing_is_written(
        steps in prop::collection::vec(step(), 0..60), flushes in 1..5_usize, position in 0..4_usize, error in errors(),
    ) {
        let mut tracked = failed(&steps, flushes, position, &error);
        let log = &mut tracked.log;
        let (durable, reported, mut pending) = (log.wal.durable_sequence(), log.durables.len(), log.disk.pending().len());
        let poisoned = Err(WalError::Poisoned { cause: error });
        let next = log.wal.entry_range(1).unwrap().1 + 1;
        loop {
            prop_assert_eq!(log.try_entry(1, 501, next, 10).map(|_| ()), poisoned.clone());
            prop_assert_eq!(log.try_membership(1, 501, next).map(|_| ()), poisoned.clone());
            prop_assert_eq!(log.try_mark(1, next - 1, false).map(|_| ()), poisoned.clone());
            let beginning = Beginning { held: true, term: 1, index: 1, is_first: false };
            prop_assert_eq!(log.try_begin(1, beginning).map(|_| ()), poisoned.clone());
            prop_assert_eq!(log.wal.append_hard_state(1, 501, None, &mut log.disk).map(|_| ()), poisoned.clone());
            prop_assert_eq!(log.wal.append_mark(&mut log.disk).map(|_| ()), poisoned.clone());
            prop_assert_eq!(log.wal.submit(&mut log.disk).map(|_| ()), poisoned.clone());
            log.wal.tick(&mut log.disk);
            prop_assert_eq!(log.disk.pending().len(), pending);
            if pending == 0 {
                break;
            }
            // Writes that were in flight succeed, but are still not reported durable.
            let completion = log.disk.finish(pending - 1);
            prop_assert_eq!(log.wal.complete(completion, &mut log.durables, &mut log.disk).map(|_| ()), poisoned.clone());
            pending -= 1;
        }
        prop_assert_eq!((log.wal.durable_sequence(), log.durables.len()), (durable, reported));
    }

    #[test]
    fn after_a_failed_write_a_start_finds_all_that_was_acknowledged(
        steps in prop::collection::vec(step(), 0..60), flushes in 1..5_usize, position in 0..4_usize, error in errors(),
        kept in any::<u64>(),
    ) {
        let tracked = failed(&steps, flushes, position, &error);
        let mut number = 0;
        let disk = tracked.log.disk.crash(&mut |_, _| {
            number += 1;
            if kept >> (number % 64) & 1 == 1 { Survival::Kept } else { Survival::Lost }
        });
        let mut again = tracked.reopen(disk);
        let index = again.next_index(1);
        again.surely_entry(1, 501, index, 100);
        again.log.flush();
        again.check(&again.log.crashed());
    }
}
