//! Counts for the metrics how many further nodes may fail before one of this shard's groups loses its majority.
//!
//! `ringraft status` asks every node. A shard has only its own replicas and the reports of the groups' leaders and of its
//! peers. So it counts from those, also for the groups of which it has no replica.
//!
//! Invariant: a voter counts only if this shard hears it. So a node that is cut off says 0.

use ringraft_raft::{GroupId, Membership, NodeId};

use crate::cluster_health::spare_voters;
use crate::group::Group;
use crate::shard::Shard;
use crate::shard::board::KnownGroups;
use crate::verdict::{Counts, Verdict};

impl Shard {
    /// The failures that all groups of this shard survive. It is 0 too while one of them has no known leader or no majority.
    pub(super) fn failures_survived(&self, known: &KnownGroups) -> u32 {
        let of_group = |group: GroupId| {
            let led = known.get(&group.0)?;
            let members = &led.view.members;

            // Until a configuration is committed, an election may bring back the one before it. A joint one includes that.
            if !led.view.is_committed() && !members.is_joint() {
                return None;
            }

            let counts = |voter| !led.behind.contains(&voter) && self.counts_fully(voter, group);
            let spare_in = |members: &Membership| spare_voters(members.voters(), members.outgoing(), counts);

            // The leader's report may be a second old, so the replica here may know of later voters.
            let own = self.groups.get(group).map(Group::core);
            match own.filter(|own| own.memberships().last_index() > led.view.committed.index) {
                Some(own) => spare_in(members).min(spare_in(own.membership())),
                None => spare_in(members),
            }
        };
        self.groups.ids().map(of_group).min().flatten().unwrap_or(0)
    }

    fn counts_fully(&self, node: NodeId, group: GroupId) -> bool {
        let table = &self.io.peers.table;
        let verdict = if node == self.settings.node {
            let Some(replica) = self.groups.get(group) else { return false };
            Verdict::of(table.condition(node) | replica.condition())
        } else {
            table.verdict_in(group, node)
        };
        verdict.counts == Counts::Fully
    }
}
