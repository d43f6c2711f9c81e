//! A group serves while a majority of its voters runs and nothing hinders them, whichever others are down. A replica
//! that has served stale reads goes on to, with or without a majority.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;
use ringraft_raft::{Index, NodeId, Role};

use super::chronicle::Chronicle;
use super::losses::Losses;
use super::{Checked, Violation};
use crate::node::{Process, SimNode};
use crate::plan::RunPlan;

/// Votes may split, so an election is given this many timeouts.
const ELECTION_TIMEOUTS: u64 = 8;

/// What was seen of the groups.
#[derive(Debug, Default)]
pub(super) struct Service {
    /// By group: when it last had a leader that serves.
    led_at_us: BTreeMap<u32, u64>,
    /// By group: the highest commit index. If it rises, a leader has served, though perhaps only between two checks.
    committed: BTreeMap<u32, Index>,
    /// By node and group: the start of a replica that serves, and the snapshots that its node has installed.
    serving: BTreeMap<(usize, u32), (Option<u64>, u64)>,
}

impl Service {
    pub(super) fn check(
        &mut self,
        plan: &RunPlan,
        nodes: &[SimNode],
        (chronicle, losses): (&Chronicle, &Losses),
        now_us: u64,
    ) -> Checked {
        self.check_stale_reads(nodes, chronicle)?;
        let election_us = u64::from(plan.consensus.election_ticks_max) * plan.tick_us;
        let Some(from_us) = now_us.checked_sub(ELECTION_TIMEOUTS * election_us + 2_000_000) else { return Ok(()) };
        let shards = || nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        for view in shards().flat_map(Shard::group_views) {
            let committed = self.committed.entry(view.group).or_default();
            if (view.role == Role::Leader && view.serving) || view.commit_index > *committed {
                self.led_at_us.insert(view.group, now_us);
            }
            *committed = view.commit_index.max(*committed);
        }
        if chronicle.hindered_until_us(from_us, now_us).is_some() {
            return Ok(());
        }
        for group in 0..plan.groups {
            let led_at_us = *self.led_at_us.entry(group).or_insert(now_us);
            let has_run = |NodeId(id): NodeId| {
                let node = id as usize - 1;
                chronicle.held_since_us(node, group).is_some_and(|since_us| since_us <= from_us)
                    && chronicle.deaf_until_us(node) <= from_us
                    && !losses.is_short(node)
            };
            let mut views = shards().filter_map(|shard| shard.membership(group)).peekable();
            if led_at_us < from_us && views.peek().is_some() && views.all(|view| view.members.has_quorum(has_run)) {
                let seen =
                    format!("group {group} has had a majority since {from_us} us, and no leader since {led_at_us}");
                return Err(Violation::new("a majority serves", seen));
            }
        }
        Ok(())
    }

    fn check_stale_reads(&mut self, nodes: &[SimNode], chronicle: &Chronicle) -> Checked {
        let before = std::mem::take(&mut self.serving);
        for (place, node) in nodes.iter().enumerate() {
            let shards = || node.process.iter().flat_map(Process::shards);
            // A replica may have to load a leader's snapshot before it serves again.
            let installed: u64 = shards().map(Shard::snapshots_installed).sum();
            for view in shards().flat_map(Shard::group_views) {
                let (key, run) = ((place, view.group), (chronicle.held_since_us(place, view.group), installed));
                if view.serving {
                    self.serving.insert(key, run);
                } else if run.0.is_some() && view.base.index > 0 && before.get(&key) == Some(&run) {
                    let seen = format!("group {} on node {} has stopped to serve", view.group, place + 1);
                    return Err(Violation::new("stale reads go on", seen));
                }
            }
        }
        Ok(())
    }
}
