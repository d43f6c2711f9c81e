//! Staggers the snapshots of a group's replicas, so that a majority is always free to commit at full speed.
//!
//! A shard that is writing a snapshot sends notices to its peers. A replica whose snapshot is due waits until the other
//! voters have sent no notice for a time that grows with its rank among them. So if several are due together, the first
//! begins, and the others get its notice and wait.
//! Invariant: staggering is only advice. A notice expires, and the caller limits the wait.

use std::collections::BTreeMap;

use ringraft_raft::NodeId;

/// The ticks between two notices of a shard. Each rank also adds this many ticks to a replica's wait.
const NOTICE_TICKS: u64 = 4;

/// Tracks which peers are writing snapshots, and when this shard must announce its own.
#[derive(Debug, Default)]
pub(crate) struct Stagger {
    ticks: u64,
    /// By peer: the tick at which its latest notice expires.
    writing_until: BTreeMap<NodeId, u64>,
    /// The earliest tick at which this shard sends its next notice.
    next_notice: u64,
}

impl Stagger {
    /// Counts one tick. Returns whether to send a notice.
    pub(crate) fn tick(&mut self, is_writing: bool) -> bool {
        self.ticks += 1;
        self.writing_until.retain(|_, until| *until > self.ticks);
        let is_due = is_writing && self.ticks >= self.next_notice;
        if is_due {
            self.next_notice = self.ticks + NOTICE_TICKS;
        }
        is_due
    }

    /// Records that a peer is writing a snapshot.
    pub(crate) fn on_notice(&mut self, from: NodeId) {
        self.writing_until.insert(from, self.ticks + 2 * NOTICE_TICKS);
    }

    /// Whether the replica on the node `me` may begin its snapshot. Call this at every tick at which the snapshot is
    /// due. `quiet_ticks` is the replica's count of consecutive ticks in which no other voter was writing.
    pub(crate) fn is_turn_of(&self, me: NodeId, voters: &[NodeId], quiet_ticks: &mut u64) -> bool {
        let is_quiet = !voters.iter().any(|node| self.writing_until.contains_key(node));
        *quiet_ticks = if is_quiet { *quiet_ticks + 1 } else { 0 };
        *quiet_ticks > NOTICE_TICKS * voters.iter().filter(|node| **node < me).count() as u64
    }
}
