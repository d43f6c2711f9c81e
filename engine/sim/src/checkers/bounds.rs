//! Bounded queues: no queue exceeds its configured limit.

use ringraft_engine::ports::views::GroupView;
use ringraft_engine::shard::inspect::ResourceUsage;

use super::{Checked, ReplicaKey, Violation};
use crate::plan::RunPlan;

/// The bounds of every shard.
#[derive(Debug)]
pub(crate) struct ShardBounds {
    proposals_max: usize,
    peer_bytes_max: usize,
    reply_bytes_max: usize,
    connections_max: usize,
}

impl ShardBounds {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        // A frame that alone exceeds the bound may go into an empty queue; the last reply may cross its bound.
        let append = plan.wal.record_bytes_max + plan.consensus.append_bytes_max as usize;
        let frame = append.max(plan.snapshots.chunk_bytes.get()) + 4_096;
        Self {
            // The cluster's own writes come on top of client requests, one of each kind: the topology, the time, the
            // probe before a change of voters, the users, and the rules of commands.
            proposals_max: plan.proposals_max
                + 2
                + usize::from(plan.members.is_some())
                + usize::from(plan.users)
                + usize::from(plan.commands_per_million > 0 || plan.flushes || plan.scripts),
            peer_bytes_max: plan.peer_queue_bytes_max.max(frame),
            // Reads wait at the bound. The short replies to writes may fill the buffer to twice the bound.
            reply_bytes_max: 2 * (plan.reply_bytes_max + plan.limits.request_bytes_max as usize),
            connections_max: plan.connections_max,
        }
    }

    pub(crate) fn group(&self, replica: ReplicaKey, view: &GroupView) -> Checked {
        if view.waiting <= self.proposals_max {
            return Ok(());
        }
        let seen = format!("{replica}: {} requests wait, at most {} may", view.waiting, self.proposals_max);
        Err(Violation::new("bounded queues", seen))
    }

    pub(crate) fn shard(&self, node: usize, shard: usize, held: &ResourceUsage) -> Checked {
        let within = held.peer_bytes <= self.peer_bytes_max
            && held.reply_bytes <= self.reply_bytes_max
            && held.connections <= self.connections_max;
        if within {
            return Ok(());
        }
        Err(Violation::new("bounded queues", format!("node {} shard {shard} holds {held:?}: {self:?}", node + 1)))
    }
}
