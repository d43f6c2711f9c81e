//! Leases: for how long a leader may be sure, by its own clock, that nobody else leads (thesis 6.4.1).
//!
//! ```text
//!   leader    |--Heartbeat{sent_us}-->.          lease = sent_us + shield_us * (1 - drift), for a quorum
//!   follower  |                       on receipt: grants no vote for election_ticks_min
//!             |                       '--HeartbeatResponse{sent_us, shield_us}-->
//! ```
//!
//! Only the leader's clock is read: the follower echoes `sent_us`. `shield_us` is how long the follower promises not to
//! vote, according to its own configuration. It is one tick less than the follower waits, since the first tick may come
//! at once. Clock rates may differ by `lease_drift_percent`. Leases use the time that the host last reported
//! ([`RaftCore::observe_time`]), which advances while a process is paused. Ticks stop during a pause and would extend a
//! lease.
//!
//! Relations: after a message from a leader, a node neither votes nor becomes a candidate for `election_ticks_min`,
//! unless the leader requests it. Later changes of term or role do not shorten this period. A restart counts as such a
//! message ([`RaftCore::restarted`]). A lease ends when a transfer begins. After sending `TimeoutNow` the leader holds
//! no lease for the rest of the term, because that message may arrive at any later time. A leader has no lease until it
//! has committed an entry of its own term.
//!
//! A host that has sent no `shield_us` may end the period early (`succession.rs`).
//!
//! Deliberately absent: clocks, and the decision whether leases may be used; `lease_drift_percent` 100 means never.

use crate::{core::RaftCore, ids::NodeId, role::RoleState, rules};

impl RaftCore {
    /// Reports the host's time. The clock must be monotonic, above 0, and advance during pauses. Call this before every
    /// event, and again between receiving a request and checking [`RaftCore::holds_lease`] for it.
    pub fn observe_time(&mut self, now_us: u64) {
        self.observed_us = self.observed_us.max(now_us);
    }

    /// Treats a restart as a message from a leader, since the replica no longer knows when it received the last one.
    /// Call this after [`RaftCore::new`] unless the node never took part in this group.
    pub fn restarted(&mut self) {
        self.contact_tick = Some(self.now);
    }

    /// Whether nobody else can lead at the observed time, so that everything committed until then is known here.
    #[must_use]
    pub fn holds_lease(&self) -> bool {
        self.holds_lease_at(self.observed_us)
    }

    /// For checkers: the result that [`RaftCore::holds_lease`] will have at `now_us` if no event occurs until then.
    #[must_use]
    pub fn holds_lease_at(&self, now_us: u64) -> bool {
        let RoleState::Leader(leader) = &self.role else { return false };
        if self.commit_index < leader.first_index_of_term || rules::transfer_ends_lease(leader) {
            return false;
        }
        let id = self.config.id;
        let drift_percent = u64::from(self.config.lease_drift_percent);
        if drift_percent == 100 {
            return false;
        }
        let end_us = |node: NodeId| match leader.peers.iter().find(|peer| peer.id == node) {
            _ if node == id => u64::MAX,
            Some(peer) if peer.ack.sent_us > 0 => {
                peer.ack.sent_us.saturating_add(rules::lease_duration_us(peer.ack.shield_us, drift_percent))
            }
            _ => 0,
        };
        rules::quorum_grants_lease(self, now_us, end_us)
    }

    /// The latest time at which this node is known to have been leader: a quorum acknowledged heartbeats sent then.
    /// Every entry committed before that time is at or below its commit index. This makes no assumption about clocks.
    #[must_use]
    pub fn led_until_us(&self) -> Option<u64> {
        let RoleState::Leader(leader) = &self.role else { return None };
        let sent_us = |node: NodeId| match leader.peers.iter().find(|peer| peer.id == node) {
            Some(peer) => peer.ack.sent_us,
            None if node == self.config.id => self.observed_us,
            None => 0,
        };
        let until_us = self.membership().quorum_value(sent_us);
        (self.commit_index >= leader.first_index_of_term && until_us > 0).then_some(until_us)
    }

    /// How long this node promises not to vote after a message from a leader.
    pub(crate) fn shield_us(&self) -> u64 {
        u64::from(self.config.election_ticks_min - 1).saturating_mul(self.config.tick_us)
    }

    /// Whether this node considers a leader alive (thesis 4.2.3). Always true on a leader, until check-quorum deposes
    /// it.
    #[must_use]
    pub fn has_live_leader(&self) -> bool {
        let shield_ticks = u64::from(self.config.election_ticks_min);
        let in_contact = self.contact_tick.is_some_and(|tick| self.now - tick < shield_ticks);
        in_contact || matches!(self.role, RoleState::Leader(_))
    }
}
