//! No change of members stops a group that served.
//!
//! A leader cannot know of a fault that begins just now. So a voter is *out* only if it has flushed nothing for longer
//! than a proof lasts, and could not flush now: its disk hangs, it does not run, or it lacks committed entries.
//! Property: a leader proposes no voters whose majority is out, while that of the present voters is not.

use std::collections::BTreeMap;

use ringraft_engine::ports::views::GroupView;
use ringraft_raft::{Index, Membership, NodeId};

use super::{Checked, ReplicaKey, Violation};
use crate::node::{SimNode, SimNodeState};
use crate::plan::RunPlan;

/// The election timeouts for which a flush may count as proof. The product takes four, by a clock that may be slow.
const PROOF_ELECTIONS: u64 = 5;

/// When each replica has last flushed.
#[derive(Debug)]
pub(crate) struct Changes {
    proof_us: u64,
    /// By node and group: the last durable entry, and since when that is the last.
    flushed: BTreeMap<(usize, u32), (Index, u64)>,
}

impl Changes {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        Self { proof_us: PROOF_ELECTIONS * plan.election_us(), flushed: BTreeMap::new() }
    }

    pub(crate) fn observe(&mut self, replica: ReplicaKey, view: &GroupView, now_us: u64) {
        let known = self.flushed.entry((replica.node, replica.group)).or_insert((view.durable_index, now_us));
        if known.0 != view.durable_index {
            *known = (view.durable_index, now_us);
        }
    }

    /// Judges the configuration that `leader` has just proposed.
    pub(crate) fn check(
        &self,
        leader: ReplicaKey,
        view: &GroupView,
        proposed: &Membership,
        nodes: &[SimNode],
        now_us: u64,
    ) -> Checked {
        let works = |NodeId(id)| {
            let node = id as usize - 1;
            let Some(&(durable_index, at_us)) = self.flushed.get(&(node, leader.group)) else { return false };
            let can_flush = nodes[node].state == SimNodeState::Running
                && nodes[node].trouble.stalled_until_us <= now_us
                && durable_index >= view.commit_index;
            can_flush || now_us <= at_us + self.proof_us
        };
        let has_majority = |voters: &[NodeId]| Membership::new(voters.to_vec()).has_quorum(works);

        if !proposed.is_joint() || has_majority(proposed.voters()) || !has_majority(proposed.outgoing()) {
            return Ok(());
        }
        let out: Vec<&NodeId> = proposed.voters().iter().filter(|voter| !works(**voter)).collect();
        let seen = format!("{leader} proposes {proposed:?}, although {out:?} cannot flush");
        Err(Violation::new("no change of members stops a group that served", seen))
    }
}
