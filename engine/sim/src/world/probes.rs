//! The prober: after the faults, it puts, reads and deletes a key of each group that has a healthy majority.
//!
//! Invariants: a group has one probe at a time. A probe is repeated only if its outcome is unknown, and keeps its deadline then.
//! `checkers/service.rs` judges the results.

use std::collections::BTreeSet;

use ringraft_engine::shard::Shard;
use ringraft_net::slots;
use ringraft_net::wire::Operation;
use ringraft_raft::NodeId;

use super::load::Freshness;
use super::{Stage, World};
use crate::checkers::{Checked, shortage};
use crate::events::Event;
use crate::history::CallOutcome;
use crate::plan::{RunPlan, SHARDS_MAX};

/// The interval between the prober's steps, in microseconds.
pub(super) const STEP_US: u64 = 250_000;
/// The most probes per second, of all groups together.
const RATE_MAX: u64 = 12;
/// A probe's timeout in microseconds, without the time for elections.
const TIMEOUT_US: u64 = 5_000_000;
/// A probe also gets the time for this many elections: a leader outside the majority may fail at any time.
const ELECTIONS: u64 = 3;
/// After a stop that `wait` has allowed, a probe gets one election and this time, for slow disks and the client's retries.
const TRUSTED_TIMEOUT_US: u64 = 1_000_000;
/// A full log leaves less than this many files of its volume unused.
const SPARE_FILES: u64 = 4;
/// A full log stays this many files short of `segments_max`, unless it borrows them.
const BORROWED_FILES: u32 = 2;
/// Nodes may refuse puts for this long after the data was last seen not to fit.
const SHORT_US: u64 = 5_000_000;

/// The replicas of a group on the nodes with one number of shards. They have no link to the others.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct GroupSide {
    group: u32,
    shards: u16,
}

impl GroupSide {
    fn all_of(group: u32) -> impl Iterator<Item = Self> {
        (1..=SHARDS_MAX).map(move |shards| Self { group, shards })
    }
}

/// The probes of one group.
#[derive(Debug, Default)]
struct GroupProbes {
    key: Vec<u8>,
    /// How many have ended.
    count: u64,
    /// When the present one began, and its latest call in the history.
    began_us: u64,
    call: Option<usize>,
    error: String,
}

/// The probes of a run.
#[derive(Debug)]
pub(super) struct Prober {
    groups: Vec<GroupProbes>,
    /// When the data was last seen not to fit a node.
    pub(super) short_at_us: u64,
    /// The operator was told that the cluster can do without a node, so every group must serve.
    pub(super) trusts_verdict: bool,
}

impl Prober {
    pub(super) fn new(plan: &RunPlan) -> Self {
        let groups = (0..plan.groups).map(|group| GroupProbes { key: key_of(group, plan), ..GroupProbes::default() });
        Self { groups: groups.collect(), short_at_us: 0, trusts_verdict: false }
    }

    /// Notes the error with which a call has ended, for the report.
    pub(super) fn note_error(&mut self, call: usize, error: String) {
        if let Some(probes) = self.groups.iter_mut().find(|probes| probes.call == Some(call)) {
            probes.error = error;
        }
    }
}

/// The key with which a group is probed.
pub(crate) fn key_of(group: u32, plan: &RunPlan) -> Vec<u8> {
    let mut keys = (0..u32::MAX).map(|number| format!("probe{number}").into_bytes());
    keys.find(|key| slots::group_of_key(key, plan.groups) == group).expect("every group has slots")
}

impl RunPlan {
    /// The prober's index among the clients.
    pub(super) fn prober(&self) -> usize {
        self.load.clients + 1
    }

    /// The longest election timeout, on the slowest clock.
    pub(crate) fn election_us(&self) -> u64 {
        u64::from(self.consensus.election_ticks_max) * self.tick_us * self.slowest_clock_percent() / 100
    }
}

impl World {
    fn probe_timeout_us(&self) -> u64 {
        let election_us = self.plan.election_us();
        if self.prober.trusts_verdict { TRUSTED_TIMEOUT_US + election_us } else { TIMEOUT_US + ELECTIONS * election_us }
    }

    /// Whether a node has all that it has acknowledged, so that it is healthy once it is healed.
    pub(super) fn is_sound(&self, node: usize) -> bool {
        self.nodes[node].may_start() && self.nodes[node].lost.is_none() && !self.checkers.losses.is_short(node)
    }

    /// Whether a node counts for a majority. What the node itself makes of its health plays no part.
    pub(super) fn is_healthy(&self, node: usize) -> bool {
        let has_handicap =
            self.plan.handicapped.is_some_and(|handicapped| handicapped.node.is_none_or(|of| of == node));
        let is_too_small = self.allowance(node).is_some_and(|allowance| {
            // The old states of the groups may not fit together although the present ones do. A lowered budget comes
            // with a smaller machine.
            let memory = &self.checkers.memory;
            allowance.is_lowered
                && (memory.largest_bytes() > allowance.budget_bytes
                    || memory.catch_up_bytes(&self.nodes[node]) > allowance.limit_bytes)
        });
        self.nodes[node].is_healed
            && self.is_sound(node)
            && !is_too_small
            && (self.stage < Stage::Unlimited || !has_handicap)
    }

    /// Whether the healthy nodes of a side are a majority of the committed members, and of any that a member among them, or
    /// a leader, goes by.
    fn has_healthy_majority(&self, GroupSide { group, shards }: GroupSide, stopped: &BTreeSet<GroupSide>) -> bool {
        let committed = self.checkers.committed_members(group);
        let view_of = |node: usize| Shard::membership(self.nodes[node].process.as_ref()?.shard_of(group)?, group);
        let counts = |NodeId(id)| {
            let node = id as usize - 1;
            self.nodes[node].shards() == shards && self.is_healthy(node) && !self.is_log_held(node, group, stopped)
        };
        let agrees = |member: NodeId| {
            let view = view_of(member.0 as usize - 1).filter(|view| counts(member) || view.leads);
            view.is_none_or(|view| view.members.voters().is_empty() || view.members.has_quorum(counts))
        };
        // A node that has restarted serves users again only when it has heard from a majority of group 0. One that knows
        // the users gives up that excuse.
        let lacks_users = |NodeId(id)| {
            self.plan.users
                && GroupSide::all_of(0).all(|side| stopped.contains(&side))
                && self.nodes[id as usize - 1]
                    .process
                    .as_ref()
                    .is_some_and(|process| !process.board.is_access_confirmed())
        };
        self.has_begun()
            && !committed.members().into_iter().any(lacks_users)
            && committed.has_quorum(counts)
            && committed.members().into_iter().all(agrees)
    }

    /// Whether the shard of a group has a volume that is too small even for groups without keys, or has filled its volume
    /// or its `segments_max` behind entries that it cannot move, such as those of a `stopped` group.
    fn is_log_held(&self, node: usize, group: u32, stopped: &BTreeSet<GroupSide>) -> bool {
        let sim_node = &self.nodes[node];
        let Some(shard) = sim_node.process.as_ref().and_then(|process| process.shard_of(group)) else { return false };
        let shards = sim_node.shards();
        let medium = &sim_node.media[usize::from(slots::shard_of_group(group, shards))];
        let is_pinned = || {
            shard.group_views().any(|view| {
                let movable_bytes = if view.leader.is_none() { self.plan.wal.record_bytes_max as u64 } else { 0 };
                stopped.contains(&GroupSide { group: view.group, shards })
                    && shard.uncommitted_bytes(view.group) > movable_bytes
            })
        };

        // The true files decide. A shard that still reports space gives up the excuse, but its report never earns it.
        let has_most_files = medium.file_count() + BORROWED_FILES >= self.plan.segments_max(node);
        // Without a file to borrow, it can neither move entries nor take those that would commit them.
        let is_stuck = || {
            self.plan.segments_max(node) == self.plan.wal.segments_ready + 1
                && shard.group_views().any(|view| view.last.index > view.commit_index)
        };
        if has_most_files && (is_pinned() || is_stuck()) && shard.status().wal.full {
            return true;
        }

        // On its volume, a shard also leaves space for its next snapshots.
        let Some(volume_bytes) = self.volume_bytes(node) else { return false };
        let is_tiny = !shortage::fits(&self.plan, shards, self.checkers.memory.empty_snapshot_bytes, volume_bytes);
        let spare_bytes = 2 * self.checkers.memory.newest().1 + SPARE_FILES * self.plan.wal.segment_bytes;
        let is_filled = medium.bytes() + spare_bytes >= volume_bytes / u64::from(shards);
        let is_outgrown = self.is_outgrown(shard, group, volume_bytes);
        (is_tiny || is_outgrown || (is_filled && is_pinned())) && shard.room_status().disk_room_bytes == Some(0)
    }

    /// Whether a group has committed without a replica, and its shard cannot hold the present data even with its whole
    /// volume. No leader can prevent that, because it must go on while a minority is away. A replica that every commit has
    /// needed lacks no entry, so it never has this excuse.
    fn is_outgrown(&self, shard: &Shard, group: u32, volume_bytes: u64) -> bool {
        let newest_of = |group| self.checkers.memory.newest_of(group);
        let is_behind = shard.group_views().any(|view| view.group == group && view.last.index < newest_of(group).0);

        let snapshots = || shard.group_views().map(|view| newest_of(view.group).1);
        let log_bytes = u64::from(self.plan.wal.segments_ready + 1) * self.plan.wal.segment_bytes;
        let needed_bytes = log_bytes + snapshots().sum::<u64>() + snapshots().max().unwrap_or(0);
        is_behind && needed_bytes > volume_bytes
    }

    /// The sides without a healthy majority. Each may fill a log, and so take the majority of the next.
    fn stopped_sides(&self) -> BTreeSet<GroupSide> {
        let mut stopped = BTreeSet::new();
        loop {
            let others = (0..self.plan.groups).flat_map(GroupSide::all_of).filter(|side| !stopped.contains(side));
            let more: Vec<GroupSide> = others.filter(|side| !self.has_healthy_majority(*side, &stopped)).collect();
            if more.is_empty() {
                return stopped;
            }
            stopped.extend(more);
        }
    }

    pub(super) fn probes_step(&mut self) -> Checked {
        if !self.clients_active {
            return Ok(());
        }
        self.events.after(STEP_US, Event::Probes);
        if self.stage == Stage::Majority {
            self.prolong_faults(2 * STEP_US);
        }
        let period_us = (2 * STEP_US).max(u64::from(self.plan.groups) * 1_000_000 / RATE_MAX);
        let stopped = if self.prober.trusts_verdict { BTreeSet::new() } else { self.stopped_sides() };
        for group in 0..self.plan.groups {
            let must_serve = GroupSide::all_of(group).any(|side| !stopped.contains(&side));
            self.checkers.service.observe(group, must_serve, self.events.now_us());
            self.follow_probe(group).inspect_err(|_| self.describe_leaders())?;
            let now_us = self.now_us();
            let probes = &mut self.prober.groups[group as usize];
            if must_serve && probes.call.is_none() && now_us >= probes.began_us + period_us {
                probes.began_us = now_us;
                self.send_probe(group)?;
            }
        }
        Ok(())
    }

    /// Reports a finished probe to the checker, or repeats the probe.
    fn follow_probe(&mut self, group: u32) -> Checked {
        let (now_us, timeout_us) = (self.now_us(), self.probe_timeout_us());
        let probes = &mut self.prober.groups[group as usize];
        let Some(call) = probes.call.map(|call| &self.history.calls[call]) else { return Ok(()) };
        let Some(ended) = &call.ended else { return Ok(()) };
        if ended.outcome == CallOutcome::Unknown && now_us < probes.began_us + timeout_us {
            return self.send_probe(group);
        }
        probes.call = None;
        probes.count += 1;
        let kind = match call.operations[..] {
            _ if matches!(ended.outcome, CallOutcome::Done { .. }) => {
                self.checkers.service.on_success(group, now_us);
                return Ok(());
            }
            [Operation::Put { .. }] if probes.began_us < self.prober.short_at_us + SHORT_US => return Ok(()),
            [Operation::Put { .. }] => "put",
            [Operation::Get { .. }] => "read",
            _ => "delete",
        };
        let verdict = if self.prober.trusts_verdict { ", after a stop that `wait` has allowed" } else { "" };
        let failure = format!("a {kind} fails in stage {:?}{verdict}: {}", self.stage, probes.error);
        self.trace.line(now_us, format_args!("probe of group {group}: {failure}"));
        self.checkers.service.on_failure(group, probes.began_us, &failure)
    }

    fn send_probe(&mut self, group: u32) -> Checked {
        let (call, timeout_us) = (self.history.calls.len(), self.probe_timeout_us());
        let probes = &mut self.prober.groups[group as usize];
        let key = probes.key.clone();
        let fits = probes.began_us >= self.prober.short_at_us + SHORT_US;
        let operation = match probes.count % 3 {
            0 if fits => Operation::Put { key, value: format!("probe {call}").into_bytes() },
            1 => Operation::Get { key },
            _ => Operation::Delete { key },
        };
        probes.call = Some(call);
        let deadline_us = probes.began_us + timeout_us;
        self.submit(self.plan.prober(), vec![operation], Freshness::LINEARIZABLE, Some(deadline_us))
    }
}
