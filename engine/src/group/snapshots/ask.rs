//! A snapshot that an operator asks for.
//!
//! Invariants: every request is answered once: when a snapshot of what was applied then is durable, at once if there is one,
//! or when it took too long; at most [`ASKERS_MAX`] wait.
//! How it is taken is `take.rs`'s; it waits for its turn as any other.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_wal::Disk;

use super::super::Group;
use crate::ports::clients::Requester;
use crate::ports::io::Io;

/// Operators that may wait for a snapshot of one group.
const REQUESTERS_MAX: usize = 16;

/// How often the patience with a peer an operator's is: the state is written at a bounded rate.
const PATIENCE_TIMES: u32 = 30;

/// An operator who waits for a snapshot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waiting {
    requester: Requester,
    /// It covers what was applied when it was asked for.
    index: u64,
    ticks_left: u32,
}

impl Group {
    /// Takes a snapshot for an operator, of what is applied, or of what is known to cover entry `needed`.
    pub(crate) fn take_for<D: Disk>(&mut self, needed: Option<u64>, requester: Requester, io: &mut Io<D>) {
        let (group, applied) = (self.id.0, self.machine.last_applied());
        let (index, durable) = (needed.unwrap_or(applied).max(1), self.snapshot_index(io)); // 0 is no entry
        if durable >= index {
            return io.reply_admin(requester, &AdminReply::SnapshotTaken { group, index: durable });
        }
        let refusal = if index > applied {
            Some((
                AdminRefusal::Pending,
                format!("this replica of group {group} is at entry {applied}, and {index} is needed"),
            ))
        } else if self.snapshots.waiting.len() >= REQUESTERS_MAX {
            Some((
                AdminRefusal::Pending,
                format!("{REQUESTERS_MAX} operators wait for a snapshot of group {group} already"),
            ))
        } else {
            None
        };
        if let Some((code, message)) = refusal {
            return io.reply_admin(requester, &AdminReply::Refused { code, message });
        }
        let ticks_left = self.snapshots.settings.patience_ticks.saturating_mul(PATIENCE_TIMES);
        self.snapshots.waiting.push(Waiting { requester, index, ticks_left });
        self.snapshots.wanted = true;
    }

    /// A tick: whoever waits is answered or waits on; an attempt that failed is made again.
    pub(super) fn tick_requesters<D: Disk>(&mut self, io: &mut Io<D>) {
        if self.snapshots.waiting.is_empty() {
            return;
        }
        let (group, durable) = (self.id.0, self.snapshot_index(io));
        self.snapshots.waiting.retain_mut(|waiting| {
            if !io.clients.is_open(waiting.requester.connection) {
                return false;
            }
            waiting.ticks_left = waiting.ticks_left.saturating_sub(1);
            let reply = if durable >= waiting.index {
                AdminReply::SnapshotTaken { group, index: durable }
            } else if waiting.ticks_left == 0 {
                let message = format!("no snapshot of group {group} was durable in time; see the log and the status");
                AdminReply::Refused { code: AdminRefusal::TimedOut, message }
            } else {
                return true;
            };
            io.reply_admin(waiting.requester, &reply);
            false
        });
        self.snapshots.wanted |= !self.snapshots.waiting.is_empty() && self.snapshots.taking.is_none();
    }

    /// The replica is given up: nobody is left waiting.
    pub(super) fn close_requesters<D: Disk>(&mut self, io: &mut Io<D>) {
        for waiting in std::mem::take(&mut self.snapshots.waiting) {
            let message = format!("the replica of group {} was given up", self.id);
            io.reply_admin(waiting.requester, &AdminReply::Refused { code: AdminRefusal::Failed, message });
        }
    }
}
