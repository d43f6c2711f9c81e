//! Lets the replicas of a group write their snapshots one after the other, so that a commit finds a majority that does not.
//!
//! A shard that writes says so to its peers. One whose snapshot falls due waits until the other voters have been quiet for
//! a time that grows with its rank among them. So of those that fall due together, the first begins and the others hear it.
//! Invariant: this is only advice. A notice expires, and the caller bounds the wait.

use std::collections::BTreeMap;

use ringraft_raft::NodeId;

/// The ticks between two notices, and between two ranks.
const NOTICE_TICKS: u64 = 4;

#[derive(Debug, Default)]
pub(crate) struct Stagger {
    ticks: u64,
    /// By peer: the tick at which its latest notice expires.
    writing_until: BTreeMap<NodeId, u64>,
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

    pub(crate) fn on_notice(&mut self, from: NodeId) {
        self.writing_until.insert(from, self.ticks + 2 * NOTICE_TICKS);
    }

    /// Whether the replica on `me` may begin. Call it at every tick at which its snapshot is due, with its own `quiet_ticks`.
    pub(crate) fn is_turn_of(&self, me: NodeId, voters: &[NodeId], quiet_ticks: &mut u64) -> bool {
        let is_quiet = !voters.iter().any(|node| self.writing_until.contains_key(node));
        *quiet_ticks = if is_quiet { *quiet_ticks + 1 } else { 0 };
        *quiet_ticks > NOTICE_TICKS * voters.iter().filter(|node| **node < me).count() as u64
    }
}
