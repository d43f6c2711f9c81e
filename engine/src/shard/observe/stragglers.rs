//! Warns the operator of members that answer, but do not catch up with the groups that this shard leads.
//!
//! A member has caught up when it holds what was committed a second ago. This code does not affect behaviour.

use std::collections::BTreeMap;

use ringraft_net::condition::Reason;
use ringraft_raft::{GroupId, Index, NodeId};

use crate::shard::port::ObserverPort;

const TOPIC: &str = "member_lags";
/// A member is reported after this many seconds.
const REPORTED_S: u64 = 10;
/// A lagging member needs an operator if its lag has not shrunk for this many seconds, not counting snapshot transfers.
const GAIN_S: u64 = 60;
/// The number of snapshots after which a member that still lags needs an operator.
const SNAPSHOTS_MAX: u32 = 3;

/// A member that is behind.
#[derive(Clone, Copy, Debug, Default)]
struct Straggler {
    /// The group's commit index a second ago.
    commit_index: Index,
    seconds: u64,
    /// The member's smallest lag in entries since its last snapshot, and the value of `seconds` at that time.
    best: (u64, u64),
}

impl Straggler {
    /// Counts a second after which the member lacks `lag` entries.
    fn after_a_second(self, commit_index: Index, lag: u64, gets_snapshot: bool) -> Self {
        let seconds = self.seconds + 1;
        let gains = gets_snapshot || seconds == 1 || lag < self.best.0;
        Self { commit_index, seconds, best: if gains { (lag, seconds) } else { self.best } }
    }

    fn gains_nothing(&self) -> bool {
        self.seconds >= self.best.1 + GAIN_S
    }
}

/// The members that are behind, by group.
#[derive(Debug, Default)]
pub(in crate::shard) struct Stragglers(BTreeMap<(GroupId, NodeId), Straggler>);

impl Stragglers {
    /// Once a second: warns of the member that is worst off.
    pub(in crate::shard) fn observe(&mut self, shard: &mut ObserverPort<'_>) {
        let (before, mut worst) = (std::mem::take(&mut self.0), None);
        for group in shard.groups.iter().filter(|group| group.is_leader()) {
            let commit_index = group.core().commit_index();
            for (node, match_index, ..) in group.core().progress() {
                let known = before.get(&(group.id(), node)).copied().filter(|known| match_index < known.commit_index);
                let condition = shard.peers.table.condition(node);
                let answers = !condition.has(Reason::Silent) && !condition.has(Reason::LacksLog);
                if match_index >= commit_index || !answers {
                    continue;
                }
                let lag = commit_index - match_index;
                let now =
                    known.unwrap_or_default().after_a_second(commit_index, lag, group.snapshots.is_sending_to(node));
                let is_stuck = now.gains_nothing() || group.snapshots.sent_in_vain(node) >= SNAPSHOTS_MAX;
                worst = worst.max(Some((is_stuck, now.seconds, group.id(), node, lag)));
                self.0.insert((group.id(), node), now);
            }
        }
        let Some((is_stuck, seconds @ REPORTED_S.., GroupId(group), NodeId(node), lag)) = worst else { return };
        let state = format!("node {node} has lagged in group {group} for {seconds} s, and lacks {lag} entries");
        let condition = shard.peers.table.condition(NodeId(node));
        let outlook = if condition.has(Reason::Stalled) {
            "its disk is stalled"
        } else if condition.has(Reason::Full) {
            "its disk is full"
        } else if is_stuck {
            "it does not catch up at this rate of writes: write less, or give it a faster disk or network, or replace it"
        } else {
            "it is catching up"
        };
        shard.warnings.state(TOPIC, format!("{state}; {outlook}"));
        shard.warnings.concerns(TOPIC, NodeId(node));
        if is_stuck {
            shard.warnings.call_operator(TOPIC);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_gains_nothing_if_its_lag_does_not_shrink_for_a_minute_without_a_snapshot() {
        let after = |seconds: u64, lag: fn(u64) -> u64, gets_snapshot: bool| {
            (0..seconds)
                .fold(Straggler::default(), |known, at| known.after_a_second(0, lag(at), gets_snapshot))
                .gains_nothing()
        };
        assert_eq!((after(60, |at| 100 + at, false), after(61, |at| 100 + at, false)), (false, true));
        assert_eq!((after(90, |at| 100 - at, false), after(90, |at| 100 + at, true)), (false, false));
    }
}
