//! The operators who wait for a snapshot. It is taken like any other, when the group's turn comes.
//!
//! Invariant: each operator gets one reply, when the snapshot is durable, has failed, or takes too long.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_raft::Index;

use super::catalog::Catalog;
use crate::background::Pace;
use crate::ports::clients::Requester;
use crate::ports::io::Replies;

/// The most operators that may wait for a snapshot of one group.
const REQUESTS_MAX: usize = 16;

/// The time in which a snapshot is written for an operator, whose clients wait for 5 s by default, and for a backup.
pub(super) const OPERATOR_MS: u64 = 3_500;
pub(super) const BACKUP_MS: u64 = 60_000;

#[derive(Clone, Copy, Debug)]
struct SnapshotRequest {
    requester: Requester,
    /// The entry that the snapshot must cover.
    index: Index,
    within_ms: u64,
    /// The part of that time which is left. None is, once it has had to wait for another snapshot.
    left_us: u64,
    ticks_left: u32,
}

/// The open snapshot requests of one replica.
#[derive(Debug, Default)]
pub(super) struct SnapshotRequests {
    waiting: Vec<SnapshotRequest>,
}

impl SnapshotRequests {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Once per tick: the pace that these requests need, if there are any. `taking` is the snapshot under way, which has `bytes`.
    pub(super) fn pace(&mut self, taking: Option<Index>, bytes: u64, tick_us: u64) -> Option<Pace> {
        let pace = |request: &mut SnapshotRequest| {
            request.left_us = if taking < Some(request.index) { 0 } else { request.left_us.saturating_sub(tick_us) };
            match (request.left_us == 0, Pace::within(bytes, request.within_ms)) {
                (false, pace) => pace,
                (true, _) if request.within_ms == OPERATOR_MS => Pace::FULL,
                (true, pace) => pace.max(Pace::BRISK),
            }
        };
        self.waiting.iter_mut().map(pace).max()
    }

    /// Adds a request for a snapshot that covers the entry `index`.
    ///
    /// # Errors
    /// That entry is not applied yet, or too many operators wait.
    pub(super) fn add(
        &mut self,
        index: Index,
        within_ms: u64,
        requester: Requester,
        applied: Index,
        catalog: &Catalog,
    ) -> Result<(), AdminReply> {
        let (group, refuse) =
            (catalog.group.0, |message| Err(AdminReply::Refused { code: AdminRefusal::Pending, message }));
        if index > applied {
            return refuse(format!("this replica of group {group} is at entry {applied}, and {index} is needed"));
        }
        if self.waiting.len() >= REQUESTS_MAX {
            return refuse(format!("{REQUESTS_MAX} operators wait for a snapshot of group {group} already"));
        }
        self.waiting.push(SnapshotRequest {
            requester,
            index,
            within_ms,
            left_us: within_ms * 1_000,
            ticks_left: catalog.operator_timeout_ticks(),
        });
        Ok(())
    }

    /// Replies to the requests that the snapshot `durable` covers, and to those that time out or meet a `failure`.
    pub(super) fn tick(&mut self, group: u32, durable: Index, failure: Option<&str>, replies: &mut Replies<'_>) {
        self.waiting.retain_mut(|request| {
            if !replies.clients.is_open(request.requester.connection) {
                return false;
            }
            request.ticks_left = request.ticks_left.saturating_sub(1);
            let reply = if durable >= request.index {
                AdminReply::SnapshotTaken { group, index: durable }
            } else if let Some(message) = failure {
                AdminReply::Refused { code: AdminRefusal::Failed, message: message.to_owned() }
            } else if request.ticks_left == 0 {
                let message = format!("no snapshot of group {group} was durable in time; see the log and the status");
                AdminReply::Refused { code: AdminRefusal::TimedOut, message }
            } else {
                return true;
            };
            replies.admin(request.requester, &reply);
            false
        });
    }

    /// Removes all requests, and returns their requesters.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = Requester> {
        self.waiting.drain(..).map(|request| request.requester)
    }
}
