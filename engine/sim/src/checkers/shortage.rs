//! A cluster that is short of something refuses, stays up, and can be emptied. `plan/shortage.rs` has the shortages.
//!
//! | shortage | property |
//! |---|---|
//! | memory | a group holds no more than its smallest voter; no group moves to a node too small for it |
//! | any space | no read and no delete is refused for want of space |
//! | a full volume | no write is refused while the data fits, whichever shard holds it |
//! | a small volume | no write is refused |
//! | any volume, also with other faults | the node itself never fills it |

use ringraft_engine::shard::Shard;
use ringraft_net::wire::{OUT_OF_MEMORY, Operation};
use ringraft_raft::{NodeId, Role};

use super::{Checked, Violation};
use crate::node::SimNode;
use crate::plan::{RunPlan, SHARDS_MAX, Shortage};

/// Checks a shard after a tick, while the shortage lasts.
pub(crate) fn tick(plan: &RunPlan, node: usize, shard: &Shard) -> Checked {
    let mut led = shard.group_views().filter(|view| view.role == Role::Leader).map(|view| view.group);
    let broken = |property, seen: String| Err(Violation::new(property, format!("node {} {seen}", node + 1)));
    if plan.resources.shortage != Some(Shortage::Memory) {
        return Ok(());
    }
    // With all voters present, the smallest one bounds the data.
    let (bytes, budgets) = (shard.room_status().data_bytes, &plan.resources.budget_bytes);
    let bounding = budgets[..plan.founders].iter().filter(|_| plan.resources.away.is_none());
    let budget_bytes = bounding.copied().fold(budgets[node], u64::min);
    if bytes > budget_bytes / 4 * 5 {
        return broken("no node runs out of memory", format!("has {bytes} bytes, and a budget of {budget_bytes}"));
    }
    let spare = NodeId(plan.founders as u64 + 1);
    let has_spare =
        |group: &u32| *group > 0 && shard.membership(*group).is_some_and(|view| view.members.contains(spare));
    led.find(has_spare).map_or(Ok(()), |group| {
        broken("no group moves to a node without space", format!("has added node {spare} to group {group}"))
    })
}

/// Whether a volume clearly holds the least logs of its shards, and the data twice: in its snapshots, and in the next ones.
pub(crate) fn fits(plan: &RunPlan, shards: u16, data_bytes: u64, volume_bytes: u64) -> bool {
    let files = u64::from(shards) * u64::from(plan.wal.segments_ready + 1);
    files * plan.wal.segment_bytes + 2 * data_bytes < volume_bytes / 8 * 7
}

/// Checks a call that was refused for want of space, with this message. The data has this size.
pub(crate) fn refused(plan: &RunPlan, operations: &[Operation], message: &str, data_bytes: u64) -> Checked {
    let frees =
        operations.iter().all(|operation| matches!(operation, Operation::Get { .. } | Operation::Delete { .. }));
    let shards = if plan.resharding_pause_us.is_some() { SHARDS_MAX } else { plan.shards };
    match plan.resources.shortage {
        Some(Shortage::SmallVolume) => Err(Violation::new("a small state never fills its volume", message)),
        shortage if frees && (shortage.is_some() || message.contains(OUT_OF_MEMORY)) => {
            Err(Violation::new("reads and deletes go on", format!("{operations:?}: {message}")))
        }
        Some(Shortage::FullVolume)
            if plan.resources.volume_bytes.is_some_and(|bytes| fits(plan, shards, data_bytes, bytes)) =>
        {
            Err(Violation::new("data that fits can be written to", format!("with {data_bytes} bytes: {message}")))
        }
        _ => Ok(()),
    }
}

/// Whether a node must keep its files within its volume, as long as it is sent no snapshot.
///
/// A repair and a change of shards keep two logs for a while. Data that is too large for the volume is judged only where
/// no other fault comes.
pub(crate) fn must_keep_space(plan: &RunPlan, node: &SimNode, data_bytes: u64) -> bool {
    let Some(volume_bytes) = plan.resources.volume_bytes else { return false };
    let has_one_log = plan.resharding_pause_us.is_none() && node.lost.is_none() && node.repairs.is_empty();
    plan.resources.shortage.is_some() || (has_one_log && fits(plan, node.shards(), data_bytes, volume_bytes))
}

/// Checks a volume that has no space for an operation of its node. The snapshots of all data have `data_bytes`.
pub(crate) fn filled(plan: &RunPlan, node_index: usize, node: &SimNode, data_bytes: u64, files: &str) -> Checked {
    if !must_keep_space(plan, node, data_bytes) {
        return Ok(());
    }
    let seen = format!("node {} has filled its volume: {files}", node_index + 1);
    Err(Violation::new("a node keeps the space that it needs", seen))
}
