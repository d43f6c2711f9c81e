//! Checkpoints of the rolling state hash, compared between replicas at equal index.
//!
//! Replicas that are busy are compared at checkpoints, and quiet ones at their latest entry.
//! An applied entry costs one store, and one more if it is a checkpoint.
//! Invariant: two replicas of a group that applied the same index have the same hash; if not, one of them is wrong and
//! the follower stops taking part (etcd 3.5 postmortem: detection is always on).

use ringraft_net::wire::{Conflict, ConflictCause};
use ringraft_raft::{GroupId, Index};

/// Entries between two checkpoints.
pub(crate) const CHECKPOINT_ENTRIES: u64 = 64;

const CHECKPOINTS: usize = 64;

/// The newest checkpoints of one replica.
#[derive(Debug)]
pub(crate) struct Digests {
    ring: [(Index, u64); CHECKPOINTS],
    newest: Index,
    /// The last applied entry and its hash.
    latest: (Index, u64),
}

impl Default for Digests {
    fn default() -> Self {
        Self { ring: [(0, 0); CHECKPOINTS], newest: 0, latest: (0, 0) }
    }
}

impl Digests {
    /// Notes the hash after `index` was applied.
    pub(crate) fn note(&mut self, index: Index, hash: u64) {
        self.latest = (index, hash);
        if index.is_multiple_of(CHECKPOINT_ENTRIES) {
            self.ring[slot(index)] = (index, hash);
            self.newest = index;
        }
    }

    /// The index and hash that a leader sends in this round. It alternates between the newest checkpoint and the latest
    /// entry.
    pub(crate) fn of_round(&self, round: u64) -> Option<(Index, u64)> {
        let digest = if round.is_multiple_of(2) { self.ring[slot(self.newest)] } else { self.latest };
        (digest.0 > 0).then_some(digest)
    }

    /// Compares the leader's checkpoint with the local one. Returns `false` if there is no local one at `index`.
    ///
    /// # Errors
    /// The hashes differ.
    pub(crate) fn compare(&self, group: GroupId, index: Index, there: u64) -> Result<bool, Conflict> {
        let (own_index, here) = if index == self.latest.0 { self.latest } else { self.ring[slot(index)] };
        let is_comparable = own_index == index && index > 0;
        if is_comparable && here != there {
            return Err(Conflict { group: group.0, index, cause: ConflictCause::OtherState });
        }
        Ok(is_comparable)
    }
}

fn slot(index: Index) -> usize {
    (index / CHECKPOINT_ENTRIES) as usize % CHECKPOINTS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equal_indexes_are_compared() {
        let mut digests = Digests::default();
        assert_eq!(digests.of_round(0), None);
        assert_eq!(digests.compare(GroupId(1), 0, 0), Ok(false));
        for index in 1..=CHECKPOINT_ENTRIES * 2 {
            digests.note(index, index * 3);
        }
        let index = CHECKPOINT_ENTRIES * 2;
        assert_eq!(digests.of_round(0), Some((index, index * 3)));
        assert_eq!(digests.compare(GroupId(1), index, index * 3), Ok(true));
        assert_eq!(
            digests.compare(GroupId(1), index, 1),
            Err(Conflict { group: 1, index, cause: ConflictCause::OtherState })
        );
        assert_eq!(digests.compare(GroupId(1), index + CHECKPOINT_ENTRIES, 1), Ok(false), "not applied yet");
        digests.note(index + 1, 7);
        assert_eq!((digests.of_round(1), digests.compare(GroupId(1), index + 1, 7)), (Some((index + 1, 7)), Ok(true)));
        assert!(digests.compare(GroupId(1), index + 1, 8).is_err(), "a quiet group reaches no checkpoint");
    }
}
