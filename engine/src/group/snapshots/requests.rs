//! The operators who wait for a snapshot. It is taken like any other, when the group's turn comes.
//!
//! Invariant: each operator gets one reply, when the snapshot is durable, has failed, or takes too long.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_raft::Index;

use super::catalog::Catalog;
use crate::background::{Background, Pace, Task};
use crate::ports::clients::Requester;
use crate::ports::io::{Handled, Replies};

/// The most operators that may wait for a snapshot of one group.
const REQUESTS_MAX: usize = 16;

/// The longest time over which a requested snapshot is spread.
pub(super) const SPREAD_MS_MAX: u64 = 60_000;

/// The time over which to spread the writing of a snapshot. It is 70% of the operator's timeout, which leaves the rest
/// for the flushes. A client that has sent no timeout has 0.
fn spread_ms(timeout_ms: u64) -> u64 {
    (timeout_ms * 7 / 10).min(SPREAD_MS_MAX)
}

#[derive(Clone, Copy, Debug)]
struct SnapshotRequest {
    requester: Requester,
    /// The entry that the snapshot must cover.
    index: Index,
    /// The time over which to spread the writing of the snapshot.
    within_ms: u64,
    /// The time that is left for writing the snapshot. It drops to 0 if the request has to wait for another snapshot.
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

    /// Returns the pace that the waiting requests need, if there are any. Called once per tick. `taking` is the index
    /// of the snapshot under way, and `bytes` is its size.
    pub(super) fn pace(
        &mut self,
        taking: Option<Index>,
        bytes: u64,
        tick_us: u64,
        background: &Background,
    ) -> Option<Pace> {
        let pace = |request: &mut SnapshotRequest| {
            request.left_us = if taking < Some(request.index) { 0 } else { request.left_us.saturating_sub(tick_us) };
            if request.left_us == 0 {
                return Pace::FULL;
            }
            Pace::within(bytes, request.within_ms).max(background.share(Task::Snapshot, Pace::STEADY))
        };
        self.waiting.iter_mut().map(pace).max()
    }

    /// Adds a request, or refuses it if its entry is not applied yet or too many operators wait.
    pub(super) fn add(&mut self, timeout_ms: u64, requester: Requester, applied: Index, catalog: &Catalog) -> Handled {
        let group = catalog.group.0;
        let refuse = |message| Handled::Now(AdminReply::Refused { code: AdminRefusal::Pending, message });
        let index = applied.max(1);
        if index > applied {
            return refuse(format!("this replica of group {group} has applied entry {applied}, but needs {index}"));
        }
        if self.waiting.len() >= REQUESTS_MAX {
            return refuse(format!("{REQUESTS_MAX} clients are already waiting for a snapshot of group {group}"));
        }
        self.waiting.push(SnapshotRequest {
            requester,
            index,
            within_ms: spread_ms(timeout_ms),
            left_us: spread_ms(timeout_ms) * 1_000,
            ticks_left: catalog.settings.operator_timeout_ticks(),
        });
        Handled::Later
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ringraft_net::frame;
    use ringraft_net::limits::Limits;
    use ringraft_net::wire::{AdminRequest, admin_timeout_ms, append_admin_request, view_admin_request};

    use super::*;

    #[test]
    fn only_a_client_that_sends_its_timeout_waits_for_a_slower_snapshot() {
        let pace = |seconds: Option<u64>| {
            let (asked, mut bytes) = (AdminRequest::Snapshot { group: 1 }, Vec::new());
            append_admin_request(&asked, seconds.map(Duration::from_secs), &mut bytes, 0);
            let parsed = frame::parse(&bytes, &Limits::default()).unwrap().unwrap();
            assert_eq!(view_admin_request(parsed.head).unwrap(), asked);
            assert!(seconds != Some(1) || parsed.tail == [0xe8, 3, 0, 0]);
            let within_ms = spread_ms(admin_timeout_ms(parsed.tail));
            let left_us = within_ms * 1_000;
            let request = SnapshotRequest { requester: Requester::EPOCH, index: 1, within_ms, left_us, ticks_left: 9 };
            SnapshotRequests { waiting: vec![request] }
                .pace(Some(1), 100 << 20, 25_000, &Background::default())
                .unwrap()
        };
        assert_eq!([None, Some(1), Some(u64::MAX)].map(pace), [Pace::FULL, Pace::within(100 << 20, 700), Pace::STEADY]);
    }
}
