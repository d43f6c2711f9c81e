//! A node that the leader of group 0 can reach goes by that leader's users within seconds, however far its own replica is
//! behind, and whatever its number of shards. `world/users.rs` then checks that a removed user's calls fail.

use std::collections::VecDeque;

use ringraft_engine::shard::Shard;
use ringraft_raft::Role;

use super::Violation;
use super::chronicle::{Cause, Chronicle};
use crate::node::{Process, SimNode};

/// A link needs a second to come up, and the nodes compare their users once a second.
pub(crate) const LAG_S: usize = 4;

/// The last seconds.
#[derive(Debug, Default)]
pub(super) struct Users(VecDeque<Second>);

#[derive(Debug)]
struct Second {
    at_us: u64,
    leader: usize,
    epoch: u64,
    running_members: Vec<usize>,
}

impl Users {
    /// Once a second. Returns whether it could judge.
    pub(super) fn check(&mut self, nodes: &[SimNode], chronicle: &Chronicle, now_us: u64) -> Result<bool, Violation> {
        let firsts = nodes
            .iter()
            .enumerate()
            .filter_map(|(node_index, node)| Some((node_index, node.process.as_ref()?.shard(0)?)));
        let mut leaders = firsts.filter(|(_, shard)| {
            shard.group_views().any(|view| view.group == 0 && view.role == Role::Leader && view.serving)
        });
        let Some((leader, shard)) = leaders.next() else {
            self.0.clear();
            return Ok(false);
        };
        let members = shard.topology().nodes().iter().map(|node| node.id.0 as usize - 1);
        let running_members = members.filter(|node| nodes[*node].is_well() && !nodes[*node].newcomer).collect();
        self.0.push_back(Second { at_us: now_us, leader, epoch: shard.access().epoch(), running_members });
        let is_due = self.0.len() > LAG_S;
        let Some(then) = self.0.pop_front_if(|_| is_due) else { return Ok(false) };
        let has_run = |node: &usize| {
            self.0.iter().all(|second| second.running_members.contains(node))
                && !chronicle.has_ended(*node, then.at_us, now_us)
        };
        if chronicle.was_hindered(Cause::Network, then.at_us) || !has_run(&then.leader) {
            return Ok(false);
        }
        for node in then.running_members.into_iter().filter(has_run) {
            let process = nodes[node].process.iter().filter(|process| process.board.is_access_confirmed());
            let epoch = process.flat_map(Process::shards).map(Shard::access).map(|access| access.epoch()).min();
            if epoch < Some(then.epoch) {
                let seen = format!("node {} goes by document {epoch:?}, {LAG_S} s after {}", node + 1, then.epoch);
                return Err(Violation::new("every node goes by the present users", seen));
            }
        }
        Ok(true)
    }
}
