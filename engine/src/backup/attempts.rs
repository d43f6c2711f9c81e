//! Decides whether a backup tries again after a setback, and what it does differently.
//!
//! Invariant: a backup ends. Only a few attempts may pause the cluster, and every wait has a limit.

use std::collections::BTreeSet;

use ringraft_net::wire::HOLD_MS_MAX;

use super::{Cut, Setback, ShardId};

/// The most attempts that may pause the cluster.
const PAUSES_MAX: u32 = 6;
/// The time after which the first hold ends by itself. It is far longer than a hold should take, even from another
/// continent, and yet too short for a client to time out.
const FIRST_HOLD_MS: u32 = 500;
/// How long to wait before the next attempt. An election takes about as long.
const RETRY_US: u64 = 500_000;
/// How long to wait for other backups to finish their snapshots.
const BUSY_US_MAX: u64 = 1_800_000_000;

/// What a backup has learnt from its attempts.
#[derive(Debug)]
pub struct Attempts {
    /// How long a group may be without a leader.
    leader_timeout_us: u64,
    /// When the backup gives up if a group is still not ready, and if other backups are still in its way.
    not_ready_until_us: Option<u64>,
    busy_until_us: Option<u64>,
    pauses: u32,
    hold_ms: u32,
    failed_nodes: BTreeSet<u64>,
}

impl Attempts {
    /// A backup that waits up to `leader_timeout_us` for a group to have a leader.
    #[must_use]
    pub fn new(leader_timeout_us: u64) -> Self {
        Self {
            leader_timeout_us,
            not_ready_until_us: None,
            busy_until_us: None,
            pauses: 0,
            hold_ms: FIRST_HOLD_MS,
            failed_nodes: BTreeSet::new(),
        }
    }

    /// Begins an attempt on a cluster with `groups` groups. `shards` are those of all its nodes.
    #[must_use]
    pub fn begin(&self, groups: u32, shards: Vec<ShardId>) -> Cut {
        Cut::new(groups, shards, self.failed_nodes.clone(), self.hold_ms)
    }

    /// Returns how long to wait before the next attempt, or `None` if the backup has failed.
    pub fn after(&mut self, setback: &Setback, now_us: u64) -> Option<u64> {
        let not_ready_until_us = self.not_ready_until_us.take();

        let may_go_on = match setback {
            // Wrong credentials do not get better. But the only node may be restarting after it has failed.
            Setback::Unserved(_) if self.pauses == 0 => false,
            Setback::Unserved(_) | Setback::NotReady(_) => {
                let until_us = not_ready_until_us.unwrap_or(now_us.saturating_add(self.leader_timeout_us));
                self.not_ready_until_us = Some(until_us);
                now_us < until_us
            }
            Setback::Busy(_) => now_us < *self.busy_until_us.get_or_insert(now_us + BUSY_US_MAX),
            Setback::Moved(_) | Setback::Late(_) => {
                self.hold_ms = (2 * self.hold_ms).min(HOLD_MS_MAX);
                self.count_pause()
            }
            Setback::Source(shard, _) => {
                self.failed_nodes.insert(shard.node);
                self.count_pause()
            }
        };
        may_go_on.then_some(RETRY_US)
    }

    /// Returns whether the cluster may be paused once more.
    fn count_pause(&mut self) -> bool {
        self.pauses += 1;
        self.pauses < PAUSES_MAX
    }
}
