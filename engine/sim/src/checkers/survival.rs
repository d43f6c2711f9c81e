//! The number of further failures that `ringraft status` promises is true.
//!
//! Properties:
//! - At any time, every group keeps a majority of its committed voters without any so many of the running nodes.
//! - In a cluster that has settled, one failure more can stop a group.

use ringraft_raft::{Membership, NodeId};

use super::{Checked, Checkers, Violation};
use crate::node::{SimNode, SimNodeState};

const PROPERTY: &str = "status knows how many nodes may fail";

impl Checkers {
    /// Checks that the cluster survives the failures that its status promises.
    pub(crate) fn survives(&self, promised: Option<u32>, nodes: &[SimNode]) -> Checked {
        let (survived, group) = self.failures_survived(nodes);
        if promised <= survived {
            return Ok(());
        }
        let members = self.committed_members(group);
        let seen = format!("it says {promised:?}, but group {group} with {members:?} survives {survived:?}");
        Err(Violation::new(PROPERTY, seen))
    }

    /// Checks that the status of a settled cluster promises no less than is true.
    pub(crate) fn survives_exactly(&self, promised: Option<u32>, nodes: &[SimNode]) -> Checked {
        let (survived, _) = self.failures_survived(nodes);
        if promised == survived {
            return Ok(());
        }
        Err(Violation::new(PROPERTY, format!("it says {promised:?}, but the settled cluster survives {survived:?}")))
    }

    /// The failures that the weakest group survives, and that group. `None` if it has no majority even now.
    fn failures_survived(&self, nodes: &[SimNode]) -> (Option<u32>, u32) {
        let runs = |node: &usize| nodes[*node].state == SimNodeState::Running;
        let running: Vec<NodeId> = (0..nodes.len()).filter(runs).map(|node| NodeId(node as u64 + 1)).collect();

        // A replica goes by the last configuration in its log. So a group may have a majority by one that is about to be
        // committed, although no failure is safe yet.
        let has_next_majority = |group| {
            let shards = nodes.iter().filter_map(|node| node.process.as_ref()?.shard_of(group));
            let mut next = shards.filter_map(|shard| shard.membership(group)).filter(|view| !view.is_committed());
            next.any(|view| fewest_fatal(&view.members, &running) > 0)
        };
        let of_group = |group| {
            let survived = fewest_fatal(self.committed_members(group), &running).checked_sub(1);
            (survived.or_else(|| has_next_majority(group).then_some(0)), group)
        };
        (0..self.groups).map(of_group).min().expect("a cluster has a group")
    }
}

/// The fewest of the running nodes without which the members have no majority. It tries every set of nodes, so that it
/// shares no arithmetic with the product.
fn fewest_fatal(members: &Membership, running: &[NodeId]) -> u32 {
    let is_fatal = |failed: &u32| {
        let survives = |node| running.iter().position(|other| *other == node).is_some_and(|at| failed >> at & 1 == 0);
        !members.has_quorum(survives)
    };
    (0..1_u32 << running.len()).filter(is_fatal).map(u32::count_ones).min().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn both_halves_of_a_joint_configuration_need_their_majority() {
        let (five, all) = (Membership::new(ids(&[1, 2, 3, 4, 5])), ids(&[1, 2, 3, 4, 5]));
        let joint = Membership::with(all.clone(), ids(&[1, 2, 3]), Vec::new());
        assert_eq!([fewest_fatal(&five, &all), fewest_fatal(&joint, &all)], [3, 2]);
        assert_eq!([fewest_fatal(&five, &ids(&[3, 4, 5])), fewest_fatal(&joint, &ids(&[3, 4, 5]))], [1, 0]);
    }
}
