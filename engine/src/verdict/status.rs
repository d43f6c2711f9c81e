//! Reads conditions from the status of a shard, for `ringraft status` and `wait`.

use ringraft_net::condition::{Condition, Reason};
use ringraft_net::status_report::{ReplicaReport, ShardReport};

/// The condition of a shard.
///
/// The shard collects its reasons once in a tick, and a node of the release before names none. So the fields that
/// show the same facts count too.
#[must_use]
pub fn condition_of_shard(shard: &ShardReport) -> Condition {
    let shown = Condition::of([
        (Reason::Stalled, shard.disk_stalled),
        (Reason::ToldToStop, shard.stopping),
        (Reason::Full, shard.wal.full),
        (Reason::Repairing, shard.repair.is_some()),
        (Reason::LacksLog, shard.holds_lost_writes()),
        (Reason::Newcomer, !shard.missing_founders.is_empty()),
    ]);
    shard.condition | shown
}

/// The condition of a replica, with that of its shard, and with what the group's `leader` sees of it.
#[must_use]
pub fn condition_of_replica(shard: &ShardReport, replica: &ReplicaReport, leader: Option<&ReplicaReport>) -> Condition {
    let is_behind = !replica.serving || leader.is_some_and(|leader| leader.behind.contains(&shard.node));
    condition_of_shard(shard) | replica.condition | Condition::of([(Reason::Behind, is_behind)])
}
