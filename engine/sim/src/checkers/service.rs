//! A group serves its clients while a majority of its voters runs with one number of shards and nothing hinders them,
//! whichever others are down. A replica that has served stale reads goes on to, with or without a majority.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::{Consistency, Operation};
use ringraft_raft::{Index, Membership, NodeId, Role};

use super::chronicle::{Cause, Chronicle};
use super::losses::Losses;
use super::{Checked, Violation};
use crate::history::{CallOutcome, ClientCall};
use crate::node::{Process, SimNode};
use crate::plan::{RunPlan, SHARDS_MAX};

/// Votes may split, so an election is given this many timeouts.
const ELECTION_TIMEOUTS: u64 = 8;

/// One call may fail for reasons of its own, such as a short deadline.
const FAILURES_MIN: usize = 5;

/// The calls that have failed since the last one that was done.
#[derive(Debug, Default)]
struct Failures {
    /// When each was made.
    invoked_us: Vec<u64>,
    last_error: String,
}

/// What was seen of the groups.
#[derive(Debug, Default)]
pub(crate) struct Service {
    /// By group, for its `reads` and its `writes`.
    failures: BTreeMap<(u32, &'static str), Failures>,
    /// By group: when it last had a leader that serves.
    led_at_us: BTreeMap<u32, u64>,
    /// By group: the highest commit index. If it rises, a leader has served, though perhaps only between two checks.
    committed: BTreeMap<u32, Index>,
    /// By node and group: the start of a replica that serves, and the snapshots that its node has installed.
    serving: BTreeMap<(usize, u32), (Option<u64>, u64)>,
    /// By node and group, on a slow disk: its term, the end of its log, and when that last grew toward one leader's.
    filling: BTreeMap<(usize, u32), (u64, Index, u64)>,
    /// A group, a recent time, and the members that one of its replicas went by then.
    members: Vec<(u32, u64, Membership)>,
    /// Until when a disk has worked on a new file of the log.
    pub(crate) made_file_us: u64,
}

impl Service {
    /// Notes a call that has ended.
    pub(crate) fn on_call(&mut self, call: &ClientCall, plan: &RunPlan, error: &str) {
        let (key, kind) = match &call.operations[..] {
            [Operation::Get { key }] if call.consistency != Consistency::Stale => (key, "reads"),
            [Operation::Put { key, .. }] => (key, "writes"),
            _ => return,
        };
        let failures = self.failures.entry((group_of_key(key, plan.groups), kind)).or_default();
        let file_us = plan.disk.create_us * plan.disk_percent.iter().max().unwrap_or(&100) / 100;
        let waited_for_file = kind == "writes" && self.made_file_us > call.invoked;
        match call.ended.as_ref().map(|ended| &ended.outcome) {
            Some(CallOutcome::Done { .. }) => failures.invoked_us.clear(),
            // This client gives up before a sound disk has made two files.
            Some(CallOutcome::Unknown) if waited_for_file && plan.load.request_timeout_us < 2 * file_us => {}
            _ => {
                failures.invoked_us.push(call.invoked);
                error.clone_into(&mut failures.last_error);
            }
        }
    }

    /// Returns whether every group was judged.
    pub(super) fn check(
        &mut self,
        plan: &RunPlan,
        nodes: &[SimNode],
        (chronicle, losses): (&Chronicle, &Losses),
        now_us: u64,
    ) -> Result<bool, Violation> {
        self.check_stale_reads(nodes, chronicle)?;
        self.note_filling(plan, nodes, now_us);
        let election_us = u64::from(plan.consensus.election_ticks_max) * plan.tick_us;
        let Some(from_us) = now_us.checked_sub(ELECTION_TIMEOUTS * election_us + 2_000_000) else { return Ok(false) };
        let shards = || nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        for view in shards().flat_map(Shard::group_views) {
            let committed = self.committed.entry(view.group).or_default();
            if (view.role == Role::Leader && view.serving) || view.commit_index > *committed {
                self.led_at_us.insert(view.group, now_us);
            }
            *committed = view.commit_index.max(*committed);
        }
        self.members.retain(|(_, at_us, _)| *at_us > from_us.midpoint(now_us));
        for group in 0..plan.groups {
            let members = shards().filter_map(|shard| Some(shard.membership(group)?.members));
            self.members
                .extend(members.filter(|members| !members.voters().is_empty()).map(|members| (group, now_us, members)));
        }
        if [Cause::Network, Cause::Resources].into_iter().any(|cause| chronicle.was_hindered(cause, from_us)) {
            return Ok(false);
        }
        let mut judged = Vec::new();
        for group in 0..plan.groups {
            let led_at_us = *self.led_at_us.entry(group).or_insert(now_us);
            let has_run = |NodeId(id): NodeId| {
                let node = id as usize - 1;
                chronicle.held_since_us(node, group).is_some_and(|since_us| since_us <= from_us)
                    && chronicle.deaf_until_us(node) <= from_us
                    && !losses.is_short(node)
                    && self.filling.get(&(node, group)).is_none_or(|(.., grew_us)| *grew_us <= from_us)
            };
            let mut views: Vec<_> = shards().filter_map(|shard| shard.membership(group)).collect();
            views.retain(|view| !view.members.voters().is_empty()); // a new replica knows none yet
            let has_majority = (1..=SHARDS_MAX).any(|shards| {
                let counts = |node: NodeId| has_run(node) && nodes[node.0 as usize - 1].shards() == shards;
                !views.is_empty() && views.iter().all(|view| view.members.has_quorum(counts))
            });
            if has_majority && led_at_us < from_us {
                let seen =
                    format!("group {group} has had a majority since {from_us} us, and no leader since {led_at_us}");
                return Err(Violation::new("a majority serves", seen));
            }
            // Calls may have failed under earlier members, of whom no majority ran.
            let mut lately = self.members.iter().filter(|(of, ..)| *of == group);
            let has_majority = has_majority && lately.all(|(.., members)| members.has_quorum(has_run));
            // A node that has restarted learns the users from group 0.
            judged.push(has_majority && (!plan.users || judged.first() != Some(&false)));
        }
        for ((group, kind), failures) in self.failures.iter().filter(|((group, _), _)| judged[*group as usize]) {
            let late = failures.invoked_us.iter().filter(|at_us| **at_us > from_us.midpoint(now_us)).count();
            if late >= FAILURES_MIN && failures.invoked_us[0] < from_us {
                let seen =
                    format!("all {kind} of group {group} since {from_us} us have failed: {}", failures.last_error);
                return Err(Violation::new("a majority serves its clients", seen));
            }
        }
        Ok(!judged.contains(&false))
    }

    /// A replica helps to commit only when it has the leader's log, and a slow disk may need long for that.
    fn note_filling(&mut self, plan: &RunPlan, nodes: &[SimNode], now_us: u64) {
        let is_slow =
            |(place, node): &(usize, &SimNode)| node.trouble.handicap_us > 0 || plan.disk_percent[*place] > 100;
        for (place, node) in nodes.iter().enumerate().filter(is_slow) {
            for view in node.process.iter().flat_map(Process::shards).flat_map(Shard::group_views) {
                let (term, last, grew_us) = self.filling.entry((place, view.group)).or_default();
                let has_same_leader =
                    std::mem::replace(term, view.hard_state.current_term) == *term && view.leader.is_some();
                if std::mem::replace(last, view.last.index) < *last && has_same_leader && view.last.term < *term {
                    *grew_us = now_us;
                }
            }
        }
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
