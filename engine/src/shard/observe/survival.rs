//! Counts for the metrics how many further nodes may fail before one of this shard's groups loses its majority.
//!
//! `ringraft status` asks every node. A shard has only the reports of the groups' leaders and of its peers, so it counts
//! from those, also for the groups of which it has no replica.
//!
//! Invariant: a voter counts only if this shard hears it. So a node that is cut off says 0.

use ringraft_raft::{GroupId, NodeId};

use crate::cluster_health::spare_voters;
use crate::shard::Shard;
use crate::shard::board::KnownGroups;

impl Shard {
    /// The failures that all groups of this shard survive. It is 0 too while one of them has no known leader or no majority.
    pub(super) fn failures_survived(&self, known: &KnownGroups) -> u32 {
        let silent = self.silent_peers();

        let of_group = |group: GroupId| {
            let led = known.get(&group.0)?;
            let members = &led.view.members;

            // Until a configuration is committed, an election may bring back the one before it. A joint one includes that.
            if !led.view.is_committed() && !members.is_joint() {
                return None;
            }

            let counts = |voter: NodeId| {
                !led.behind.contains(&voter) && !silent.contains(&voter.0) && self.is_working(voter, group)
            };
            spare_voters(members.voters(), members.outgoing(), counts)
        };
        self.groups.ids().map(of_group).min().flatten().unwrap_or(0)
    }

    /// Whether the replica on `node` could vote and acknowledge entries, by what this shard knows of that node.
    fn is_working(&self, node: NodeId, group: GroupId) -> bool {
        if node == self.settings.node {
            let is_serving = self.groups.get(group).is_some_and(|replica| replica.state.is_serving());
            let can_write = !self.stall.is_stalled() && self.io.capacity.health().free_space_bytes > 0;
            return is_serving && can_write && !self.control.is_stopping;
        }

        let peers = &self.io.peers;
        let has_space = peers.table.health(node).is_some_and(|health| health.free_space_bytes > 0);
        peers.is_connected(node) && has_space && !peers.table.lacks_log(node)
    }
}
