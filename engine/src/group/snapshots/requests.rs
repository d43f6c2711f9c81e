//! The operators who wait for a snapshot. It is taken like any other, when the group's turn comes.
//!
//! Invariant: each operator gets one reply, when the snapshot is durable, has failed, or takes too long.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_raft::Index;

use super::catalog::Catalog;
use crate::ports::clients::Requester;
use crate::ports::io::Replies;

/// The most operators that may wait for a snapshot of one group.
const REQUESTS_MAX: usize = 16;

#[derive(Clone, Copy, Debug)]
struct SnapshotRequest {
    requester: Requester,
    /// The entry that the snapshot must cover.
    index: Index,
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

    /// Adds a request for a snapshot that covers the entry `index`.
    ///
    /// # Errors
    /// That entry is not applied yet, or too many operators wait.
    pub(super) fn add(
        &mut self,
        index: Index,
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
        self.waiting.push(SnapshotRequest { requester, index, ticks_left: catalog.operator_timeout_ticks() });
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
