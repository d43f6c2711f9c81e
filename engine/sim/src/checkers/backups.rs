//! A backup is one moment of the whole cluster, by true time.
//!
//! A group has the state of entry `i` from the commit of `i` until that of `i + 1`. These spans of all groups in a backup
//! must have a moment in common, which is not before the backup began. A write is acknowledged or read only after its
//! commit, and begins before it. So such a backup has every write that ended before one of its writes began.
//!
//! Each snapshot must also load, and have the state that a replay of the committed log gives at its index.

use std::collections::BTreeMap;

use ringraft_engine::snapshot::FileLoader;
use ringraft_raft::{GroupId, Index};

use super::log_replay::Replayed;
use super::{Checked, Violation};
use crate::plan::RunPlan;

const ONE_MOMENT: &str = "a backup is one moment";
const TRUE_STATES: &str = "a backup has the states of the log";

/// The state of one group in a backup.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupState {
    index: Index,
    hash: u64,
}

/// Loads the snapshot of one group.
pub(crate) fn load(group: u32, snapshot: &[u8], plan: &RunPlan) -> Result<GroupState, Violation> {
    let mut loader = FileLoader::new(GroupId(group), plan.snapshots.identity, plan.limits);
    let loaded = loader.push(snapshot).and_then(|()| loader.finish());
    let machine = loaded.map_err(|error| Violation::new(TRUE_STATES, format!("group {group}: {error}")))?.machine;
    Ok(GroupState { index: machine.last_applied(), hash: machine.digest().hash })
}

/// The times of all commits, and the backups so far.
#[derive(Debug, Default)]
pub(crate) struct Backups {
    /// By group and index: when the first replica knew that the entry is committed.
    committed_us: BTreeMap<u32, Vec<u64>>,
    /// The states in each backup, by group.
    complete: Vec<Vec<GroupState>>,
}

impl Backups {
    pub(super) fn observe(&mut self, group: u32, commit_index: Index, now_us: u64) {
        let times_us = self.committed_us.entry(group).or_default();
        times_us.resize(times_us.len().max(commit_index as usize + 1), now_us);
    }

    /// Judges a backup that is complete, and whose last attempt began at `begun_us`.
    pub(crate) fn judge(&mut self, begun_us: u64, states: Vec<GroupState>) -> Checked {
        let committed_us = |group: u32, index: Index| self.committed_us.get(&group)?.get(index as usize).copied();

        let mut from_us = begun_us;
        for (group, state) in (0..).zip(&states) {
            let uncommitted = || Violation::new(ONE_MOMENT, format!("group {group} has not committed {state:?}"));
            from_us = from_us.max(committed_us(group, state.index).ok_or_else(uncommitted)?);
        }

        for (group, state) in (0..).zip(&states) {
            let next = state.index + 1;
            if let Some(at_us) = committed_us(group, next).filter(|at_us| *at_us < from_us) {
                let seen =
                    format!("it is of {from_us} us or later, but lacks entry {next} of group {group}, of {at_us} us");
                return Err(Violation::new(ONE_MOMENT, seen));
            }
        }
        self.complete.push(states);
        Ok(())
    }

    /// Compares one group of all backups with the replay of its log.
    pub(crate) fn compare(&self, group: u32, replayed: &Replayed) -> Checked {
        for state in self.complete.iter().map(|states| states[group as usize]) {
            if replayed.hashes.get(state.index as usize) != Some(&state.hash) {
                return Err(Violation::new(TRUE_STATES, format!("group {group} never had {state:?}")));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payment_without_its_order_is_found() {
        // Group 0 commits the order at 20 us, and group 1 the payment at 30 us.
        let judge = |begun_us, indexes: [Index; 2]| {
            let mut backups = Backups::default();
            for (group, index, now_us) in [(0, 1, 10), (1, 1, 10), (0, 2, 20), (1, 2, 30)] {
                backups.observe(group, index, now_us);
            }
            backups.judge(begun_us, indexes.map(|index| GroupState { index, hash: 0 }).to_vec()).is_ok()
        };

        assert!(judge(15, [1, 1]) && judge(15, [2, 1]) && judge(15, [2, 2]));
        assert!(!judge(15, [1, 2]), "the order is missing");
        assert!(!judge(25, [1, 1]), "the order was acknowledged before the backup began");
        assert!(!judge(15, [3, 2]), "an entry is not committed");
    }
}
