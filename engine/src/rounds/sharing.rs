//! Lets one flush carry the rounds of all leaders, if the groups of a shard are led by several nodes.
//!
//! Such nodes are leaders and followers at once. If each began its rounds by its own timer, each round would cost a flush
//! on its leader and another on a follower. So a node begins its round when the entries of another leader arrive, and
//! flushes when it has those of all leaders.
//!
//! ```text
//!   node 1   timer: round 1 ── waits ────────────── 2, 3 arrive ── flush 1+2+3
//!   node 2          1 arrives: round 2 ── waits ─── 3 arrives ──── flush 1+2+3
//!   node 3          1 arrives: round 3 ── waits ─── 2 arrives ──── flush 1+2+3
//! ```
//! A leader is *in time* for a round if its entries arrive within the longest wait before or after the round's start. A
//! flush waits only for leaders that were in time for the round before. So a distant or slow leader delays no flush, and
//! one that falls silent delays one.
//!
//! Invariants: a flush waits only until its deadline, and nothing moves that deadline. Silent leaders are forgotten, so
//! their list stays short.

use ringraft_raft::NodeId;

use super::{FORGET_US, rules};

/// A node that sent entries lately.
#[derive(Clone, Copy, Debug)]
struct OtherLeader {
    node: NodeId,
    /// When its latest entries arrived.
    sent_us: u64,
    /// It is in time for the latest round.
    is_in_time: bool,
    /// It was in time for the round before that.
    is_expected: bool,
}

/// The other leaders, and the flush that waits for them.
#[derive(Clone, Debug, Default)]
pub(super) struct Sharing {
    leaders: Vec<OtherLeader>,
    /// Entries are in time for the latest round until then, even if its flush has started.
    in_time_until_us: u64,
    deadline_us: Option<u64>,
}

impl Sharing {
    /// Records that entries of the leader `node` have arrived.
    pub(super) fn received(&mut self, node: NodeId, now_us: u64) {
        let is_in_time = now_us <= self.in_time_until_us;
        if let Some(leader) = self.leaders.iter_mut().find(|leader| leader.node == node) {
            leader.sent_us = now_us;
            leader.is_in_time |= is_in_time;
        } else {
            self.leaders.retain(|leader| leader.sent_us + FORGET_US > now_us);
            self.leaders.push(OtherLeader { node, sent_us: now_us, is_in_time, is_expected: false });
        }
    }

    /// Begins a round whose flush may wait up to `wait_us` for the other leaders.
    pub(super) fn begin(&mut self, now_us: u64, wait_us: u64) {
        for leader in &mut self.leaders {
            leader.is_expected = std::mem::replace(&mut leader.is_in_time, leader.sent_us + wait_us >= now_us);
        }
        self.in_time_until_us = now_us + wait_us;
        self.deadline_us.get_or_insert(self.in_time_until_us);
    }

    /// When the wait ends at the latest; `None` if no flush waits.
    pub(super) fn deadline_us(&self) -> Option<u64> {
        self.deadline_us
    }

    /// Lets the flush start, whoever is missing.
    pub(super) fn end_wait(&mut self) {
        self.deadline_us = None;
    }

    /// Whether the flush goes on waiting. If not, the caller starts it.
    pub(super) fn holds_flush(&mut self, now_us: u64) -> bool {
        let Some(deadline_us) = self.deadline_us.take() else { return false };
        let lacks_one = self.leaders.iter().any(|leader| leader.is_expected && !leader.is_in_time);
        lacks_one && rules::hold_flush(now_us, deadline_us, &mut self.deadline_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAIT_US: u64 = 500;

    /// Runs rounds 2 ms apart. Each item says how long after the start of its round the entries of the nodes 2 and 3
    /// arrive. Returns how long each flush waits.
    fn waits_us<const COUNT: usize>(rounds: [[Option<i64>; 2]; COUNT]) -> [i64; COUNT] {
        let (mut sharing, mut start_us) = (Sharing::default(), 0_u64);
        rounds.map(|arrivals| {
            start_us += 2_000;
            let mut waited_us = 0;
            for after_us in (-900..1_100).step_by(100) {
                let now_us = start_us.saturating_add_signed(after_us);
                let senders = (2..).zip(arrivals).filter(|(_, arrival)| *arrival == Some(after_us));
                senders.for_each(|(node, _)| sharing.received(NodeId(node), now_us));
                if after_us == 0 {
                    sharing.begin(now_us, WAIT_US);
                }
                let holds = sharing.holds_flush(now_us);
                assert_eq!(sharing.deadline_us(), holds.then_some(start_us + WAIT_US));
                waited_us += 100 * i64::from(holds);
            }
            waited_us
        })
    }

    #[test]
    fn a_flush_waits_for_the_last_of_the_leaders_that_were_in_time() {
        let (first, later) = ([Some(-100), Some(200)], [Some(300), Some(200)]);
        assert_eq!(waits_us([first, first, later, [Some(-400), Some(0)]]), [0, 200, 300, 0]);
    }

    #[test]
    fn a_leader_that_is_silent_or_distant_delays_only_one_flush() {
        let near = [Some(100), Some(100)];
        for away in [None, Some(600), Some(-600)] {
            let away = [Some(100), away];
            assert_eq!(waits_us([near, away, away, away, near, near]), [0, 500, 100, 100, 100, 100]);
        }
    }

    #[test]
    fn another_round_does_not_move_the_deadline() {
        let mut sharing = Sharing::default();
        sharing.received(NodeId(2), 1_000);
        sharing.begin(1_000, WAIT_US);
        assert!(!sharing.holds_flush(1_000));
        sharing.begin(3_000, WAIT_US);
        assert!(sharing.holds_flush(3_000));
        sharing.begin(3_400, WAIT_US);
        assert_eq!(sharing.deadline_us(), Some(3_500));
    }
}
