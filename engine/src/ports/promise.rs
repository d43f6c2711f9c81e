//! Whether the followers of a shard have promised a lease to the leaders on another node.
//!
//! A response to a heartbeat promises not to vote for a while. A follower that has promised nothing may elect another
//! leader as soon as the old one seems dead, even if it is mistaken. To allow such fast elections, nothing is promised
//! to a peer that has sent a *waiver*: a notice that it uses no leases.
//!
//! Invariant: each response itself says whether it makes a promise. So an outdated waiver can cost the peer its lease,
//! but the peer never relies on a promise that is not kept.

use ringraft_raft::Message;

use super::rules;

/// The promises to one peer.
#[derive(Debug, Default)]
pub(crate) struct LeasePromise {
    /// The peer has sent a waiver since it last connected.
    is_waived: bool,
    /// When the latest promise ends, on this node's monotonic clock.
    until_us: u64,
}

impl LeasePromise {
    /// The peer says that it uses no leases.
    pub(crate) fn waive(&mut self) {
        self.is_waived = true;
    }

    /// The peer has connected. It may be a new process with other settings.
    pub(crate) fn on_connected(&mut self) {
        self.is_waived = false;
    }

    /// Records the promise that an outgoing heartbeat response makes, or removes the promise if the peer has waived it.
    pub(super) fn on_send(&mut self, mut message: Message, now_us: u64) -> Message {
        if let Message::HeartbeatResponse { shield_us, .. } = &mut message {
            if self.is_waived {
                *shield_us = 0;
            }
            self.until_us = self.until_us.max(now_us + *shield_us);
        }
        message
    }

    /// Whether a leader on the peer may count on this node not to vote.
    pub(crate) fn binds(&self, now_us: u64) -> bool {
        rules::promise_binds(self.is_waived, self.until_us, now_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn response(shield_us: u64) -> Message {
        Message::HeartbeatResponse { term: 1, read_sequence: 0, sent_us: 5, shield_us }
    }

    #[test]
    fn a_waiver_ends_no_earlier_promise_and_outlasts_no_connection() {
        let mut promise = LeasePromise::default();
        assert!(promise.binds(1_000), "the process before this one may have promised");
        assert_eq!(promise.on_send(response(500), 1_000), response(500));
        promise.waive();
        assert_eq!(promise.on_send(response(500), 1_200), response(0));
        assert!(promise.binds(1_499) && !promise.binds(1_500));
        promise.on_connected();
        assert_eq!(promise.on_send(response(500), 2_000), response(500));
    }
}
