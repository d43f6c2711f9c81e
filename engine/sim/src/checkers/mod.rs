//! The checkers, one file per property. They run after every turn, when a process starts or ends, and at the end.
//!
//! | property | file | when |
//! |---|---|---|
//! | a log begins after a committed and applied entry | `archive`, `cursors` | every turn, every start |
//! | one leader per term and group | `election_safety` | every turn |
//! | state reported to peers is on the sender's disk | `promises` | every send |
//! | a committed entry is on the disks of a quorum (both majorities during a change) | `membership` | every commit |
//! | the members match the log; one change at a time | `membership` | every turn |
//! | a new leader has the votes of a quorum of its configuration | `membership` | every election |
//! | members keep their replicas; a dropped log still restricts votes | `membership` | every turn, every send |
//! | a leader commits by counting only in its own term | `commit_rule` | every turn |
//! | no leader is elected while another holds a lease | `leases` | every election |
//! | a new leader has every committed entry | `leader_completeness` | every election |
//! | the same entry (all bytes) at a committed index, never rewritten | `committed` | every turn, every start |
//! | logs that share an entry share all earlier entries | `log_matching` | every second, end |
//! | terms, commits, applied and durable cursors only grow | `cursors` | every turn |
//! | equal state hash at equal index; a loaded state matches the log | `state_hash` | every turn, every start, end |
//! | durable data survives a crash | `durability` | every start |
//! | a repaired shard keeps the promises of its old log | `repairs` | every repair |
//! | a sound replica and its floor survive a change of the number of shards | `durability` | every change |
//! | queues and tables stay within their bounds | `bounds` | every turn |
//! | no turn grows with the state | `turns` | every event of a shard |
//! | an older copy takes no part while a witness is within reach | `witnesses` | every turn |
//! | only real losses are reported | `losses` | every turn |
//! | a ready replica has applied the earlier commits | `readiness` | every turn |
//! | a leader with a stalled disk steps down | `stalled_leader` | every tick |
//! | a full link does not depose a leader | `full_links` | every tick |
//! | a segment that no group needs is freed | `dead_segments` | every few ticks |
//! | a cluster without space refuses and stays up | `shortage` | every tick, every refusal |
//! | a node stays within 9/8 of its budget; data that fits is not refused | `memory` | every turn, every start, every refusal |
//! | every node goes by the present users | `users` | every second |
//! | no zone holds a majority, if the nodes allow that | `zones` | after the faults |
//! | no move raises a risk from zones; none is for balance while the nodes disagree | `placement` | every new topology |
//! | no move, and no removal of a working node, goes below the replication factor | `placement` | every new topology |
//! | a cluster with room makes up for dead machines by itself, in bounded time | `rebuild` | after the faults |
//! | groups follow the replication factor; with `even`, the cores of a shard hold equally many | `placement` | after the faults |
//! | no change of members stops a group that served | `changes` | every change |
//! | the cluster survives as many failures as `status`, `wait` and the metric say | `survival` | every second, after the faults |
//! | a healthy majority serves its clients, also after a stop that `wait` allows | `service` | after the faults |
//! | under one fault that is no crash, clients see the latency of the healthy majority | `latency` | during that fault |
//! | stale reads go on without a majority | `stale_reads` | every second |
//! | a slow, distant, flapping or drained node does not lead | `leaders` | after the faults |
//! | every replica catches up while the load goes on | `catch_up` | after the faults |
//! | stale entries do not keep a log full | `catch_up` | before the faults end |
//! | scripts are atomic, and do what they reply | `scripts` | reply |
//! | a backup is one moment, and has the states of the log | `backups` | every backup, end |
//! | commands take effect as they are answered | `commands` | end |
//! | a lock lasts its length in true time; with right clocks, absolute times stay | `locks` | end |
//! | a lock has one holder, waiters take turns, and only the newest token writes | `holders` | end |
//! | a listing and the changes after it fit together | `listings` | end |
//! | the disks hold the committed entries, from their bases on | `disk_logs` | end |
//! | acknowledged writes survive, refused ones have no effect, none applies twice | `log_replay` | end |
//! | a watch reports every change of its keys, and loses none to other keys | `watches` | end |
//! | the reads of a Redis pipeline take effect in order | `pipelines` | end |
//! | load makes the commands of a Redis pipeline wait | `pipelines` | reply |
//! | a stale read respects its age bound | `staleness` | end |
//! | the answers of all clients fit one order | `crate::linearizability` | end |
//!
//! Snapshots compact the logs, so the `archive` keeps every committed entry. A replica's base and the entries after it
//! are compared with the archive. Its state is compared with a replay of the archive.
//!
//! Invariant: a checker only reads; it never changes what happens next.

pub(crate) mod archive;
pub(crate) mod backups;
mod bounds;
pub(crate) mod catch_up;
mod changes;
pub(crate) mod chronicle;
mod command_model;
pub(crate) mod commands;
mod commit_rule;
mod committed;
mod cursors;
mod dead_segments;
pub(crate) mod disk_logs;
pub(crate) mod durability;
mod election_safety;
pub(crate) mod excused;
pub(crate) mod full_links;
pub(crate) mod holders;
pub(crate) mod latency;
mod leader_completeness;
pub(crate) mod leaders;
mod leases;
pub(crate) mod listings;
pub(crate) mod locks;
mod log_matching;
pub(crate) mod log_replay;
pub(crate) mod losses;
mod membership;
pub(crate) mod memory;
pub(crate) mod pipelines;
pub(crate) mod placement;
mod promises;
mod readiness;
pub(crate) mod rebuild;
mod repairs;
pub(crate) mod scripts;
pub(crate) mod service;
pub(crate) mod shortage;
mod stale_reads;
pub(crate) mod staleness;
mod stalled_leader;
mod state_hash;
pub(crate) mod survival;
#[cfg(test)]
mod testing;
pub(crate) mod turns;
pub(crate) mod users;
pub(crate) mod watches;
mod witnesses;
pub(crate) mod zones;

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use ringraft_engine::ports::views::GroupView;
use ringraft_engine::shard::Shard;
use ringraft_engine::shard::inspect::EntryRecord;
use ringraft_engine::topology::Topology;
use ringraft_net::wire::{Conflict, ConflictCause};
use ringraft_raft::{EntryId, HardState, Membership, NodeId};
use ringraft_wal::record;

use self::archive::Archive;
use self::log_replay::Replayed;
use crate::disk::Medium;
use crate::node::{Lost, Process, SimNode};
use crate::plan::{RunPlan, SHARDS_MAX};

/// The result of a check.
pub(crate) type Checked = Result<(), Violation>;

/// A property that does not hold.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Violation {
    /// The name of the property.
    pub property: String,
    /// The evidence.
    pub seen: String,
}

impl Violation {
    /// A violation of `property`.
    pub(crate) fn new(property: &str, seen: impl Into<String>) -> Self {
        Self { property: property.to_owned(), seen: seen.into() }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.property, self.seen)
    }
}

/// A replica's key in the tables of the checkers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaKey {
    pub(crate) node: usize,
    pub(crate) group: u32,
}

impl fmt::Display for ReplicaKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "group {} on node {}", self.group, self.node + 1)
    }
}

/// Notable events found while checking a shard.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShardFindings {
    /// Some replica became leader since the last check.
    pub(crate) elected: bool,
    /// Some replica's term or vote is not on disk yet.
    pub(crate) voting: bool,
    /// Some leader has proposed another configuration.
    pub(crate) changing: bool,
    /// Set if a replica has just learnt that it lost entries. Holds its leader, if known.
    pub(crate) aware: Option<Option<NodeId>>,
    /// A replica has voted while unaware that it lost entries.
    pub(crate) unaware_vote: bool,
    /// Some replica's entries were replaced.
    pub(crate) replaced: bool,
    /// Names the group and term.
    pub(crate) text: String,
}

/// All checkers and their state.
pub(crate) struct Checkers {
    archive: Archive,
    elections: election_safety::ElectionSafety,
    committed: committed::Committed,
    hashes: state_hash::StateHashes,
    cursors: cursors::Cursors,
    durability: durability::Durability,
    bounds: bounds::ShardBounds,
    pub(crate) stalled: stalled_leader::StalledLeader,
    dead_segments: dead_segments::DeadSegments,
    pub(crate) readiness: readiness::Readiness,
    commit_rule: commit_rule::CommitRule,
    members: membership::MembershipChecker,
    moves: placement::Moves,
    changes: changes::Changes,
    survival: survival::Survival,
    pub(crate) losses: losses::Losses,
    repairs: repairs::Repairs,
    pub(crate) witnesses: witnesses::Witnesses,
    pub(crate) chronicle: chronicle::Chronicle,
    pub(crate) service: service::Service,
    pub(crate) scripts: scripts::Scripts,
    pub(crate) backups: backups::Backups,
    stale_reads: stale_reads::StaleReads,
    users: users::Users,
    pub(crate) excused: excused::Excused,
    pub(crate) memory: memory::DataSize,
    /// By node: a leader has sent it a chunk of a snapshot.
    pub(crate) was_sent_snapshot: Vec<bool>,
    groups: u32,
    /// The number of shards of each node.
    shards: Vec<u16>,
}

impl Checkers {
    pub(crate) fn new(plan: &RunPlan, topology: &Topology) -> Self {
        let (nodes, groups) = (plan.nodes, plan.groups as usize);
        Self {
            archive: Archive::new(groups),
            elections: election_safety::ElectionSafety::default(),
            committed: committed::Committed::new(nodes, groups),
            hashes: state_hash::StateHashes::new(nodes, groups, plan.limits),
            cursors: cursors::Cursors::new(nodes, groups, usize::from(SHARDS_MAX)),
            durability: durability::Durability::new(nodes, groups),
            bounds: bounds::ShardBounds::new(plan),
            dead_segments: dead_segments::DeadSegments::default(),
            stalled: stalled_leader::StalledLeader::new(plan),
            readiness: readiness::Readiness::default(),
            commit_rule: commit_rule::CommitRule::new(nodes, groups),
            members: membership::MembershipChecker::new(topology),
            moves: placement::Moves::new(topology),
            changes: changes::Changes::new(plan),
            survival: survival::Survival::default(),
            losses: losses::Losses::default(),
            repairs: repairs::Repairs::default(),
            witnesses: witnesses::Witnesses::default(),
            chronicle: chronicle::Chronicle::default(),
            service: service::Service::default(),
            scripts: scripts::Scripts::default(),
            backups: backups::Backups::default(),
            stale_reads: stale_reads::StaleReads::default(),
            users: users::Users::default(),
            excused: excused::Excused::default(),
            memory: memory::DataSize::new(plan.groups, plan.limits),
            was_sent_snapshot: vec![false; nodes],
            groups: plan.groups,
            shards: vec![plan.shards; nodes],
        }
    }

    fn groups_of(&self, node: usize, shard: usize) -> impl Iterator<Item = u32> + use<> {
        (shard as u32..self.groups).step_by(usize::from(self.shards[node]))
    }

    /// Checks a shard after an event.
    pub(crate) fn observe(
        &mut self,
        node: usize,
        shard: usize,
        nodes: &[SimNode],
        now_us: u64,
    ) -> Result<ShardFindings, Violation> {
        let Some(machine) = nodes[node].process.as_ref().and_then(|process| process.shard(shard)) else {
            return Ok(ShardFindings::default());
        };
        // No write is ever lost here. But a replica cannot know that, if another node has forgotten something and voted.
        let is_unsure =
            |conflict: &Conflict| conflict.cause == ConflictCause::NotComparable && self.losses.has_other_loser(node);
        if let Some(conflict) = machine.conflict().filter(|conflict| !is_unsure(conflict)) {
            let seen = format!("node {} shard {shard} keeps its copy: {conflict:?}", node + 1);
            return Err(Violation::new("no leader contradicts a replica", seen));
        }

        let mut seen = ShardFindings::default();
        self.cursors.log(node, shard, machine.log_cursors())?;
        self.bounds.shard(node, shard, &machine.held())?;
        for view in machine.group_views() {
            let replica = ReplicaKey { node, group: view.group };
            self.bounds.group(replica, &view)?;
            self.changes.observe(replica, &view, now_us);
            self.backups.observe(view.group, view.commit_index, now_us);
            self.readiness.observe(replica, &view, |index| machine.term_at(view.group, index))?;
            self.witnesses.check(replica, shard, &view, (nodes, &self.chronicle), now_us)?;
            let reported = machine.lost(view.group);
            if self.losses.observe(replica, &view, reported)? {
                seen.aware = Some(view.leader);
                let index = reported.map_or(0, |loss| loss.last);
                let term = self.archive.term_at(view.group, index).unwrap_or(0);
                self.members.forgets(replica, EntryId { term, index });
            }
            seen.unaware_vote |= self.losses.votes_unaware(replica, &view, self.archive.last_index(view.group));
            let last = self.cursors.last(replica).unwrap_or(EntryId::ZERO);
            seen.replaced |= last.index > view.base.index && machine.term_at(view.group, last.index) != Some(last.term);
            let news = self.cursors.group(replica, &view)?;
            seen.voting |= view.hard_state != view.durable_hard_state;
            let elected = news && self.replica(replica, shard, &view, nodes, machine)?;
            let found = machine.memberships(view.group).filter(|_| news);
            if let Some(found) = found.filter(|found| self.members.proposes(replica, &view, found)) {
                seen.changing = true;

                // A new leader must go on with the change that it finds in its log.
                let index = found.last_index();
                if machine.term_at(view.group, index) == Some(view.hard_state.current_term) {
                    self.changes.check(replica, &view, found.at(index), nodes, now_us)?;
                }
            }
            if elected {
                leases::check(replica, view.hard_state.current_term, nodes, now_us)?;
                let members = machine.membership(view.group).into_iter().flat_map(|view| view.members.members());
                self.chronicle.elected(view.group, members.map(|member| member.0 as usize - 1), now_us);
                seen.elected = true;
                seen.text = format!("group {} in term {}", view.group, view.hard_state.current_term);
            }
        }
        self.check_for_missing(node, shard, machine)?;
        Ok(seen)
    }

    /// Treats replicas that have disappeared since the last check as dropped.
    fn check_for_missing(&mut self, node: usize, shard: usize, machine: &Shard) -> Checked {
        for group in self.groups_of(node, shard) {
            let replica = ReplicaKey { node, group };
            let Some(last) = self.cursors.last(replica).filter(|_| machine.replicas().all(|held| held != group)) else {
                continue;
            };
            self.cursors.forget(replica);
            self.committed.forget(replica);
            self.commit_rule.forget(replica);
            self.hashes.forget(replica);
            self.readiness.forget(replica);
            self.losses.on_dropped(replica);
            let promised = self.durability.discarded(replica);
            self.members.discarded(replica, last, promised)?;
        }
        Ok(())
    }

    /// Checks the bytes that a node is about to send to a peer.
    pub(crate) fn sends(&mut self, node: usize, peer: usize, bytes: &[u8], machine: &Shard) -> Checked {
        self.was_sent_snapshot[peer] |=
            promises::check(node, peer, bytes, machine, (&mut self.members, &mut self.repairs))?;
        Ok(())
    }

    /// Checks a replica that has changed, and returns whether it has just become leader.
    fn replica(
        &mut self,
        replica: ReplicaKey,
        shard: usize,
        view: &GroupView,
        nodes: &[SimNode],
        machine: &Shard,
    ) -> Result<bool, Violation> {
        let node = &nodes[replica.node];
        let log = committed::Log {
            damaged: node.lost == Some(Lost::Damaged),
            term_at: |index| machine.term_at(replica.group, index),
            record: |entry| record_of(machine, &node.media[shard], replica.group, entry),
        };
        self.archive.covers_base(replica, view)?;
        let elected = self.elections.observe(replica, view)?;
        if elected {
            leader_completeness::check(replica, view, &self.archive, log.term_at)?;
        }
        self.commit_rule.observe(replica, view, machine)?;
        let committed = self.committed.observe(replica, view, &log, &mut self.archive)?;
        let configurations = self.members.learn(replica.group, &self.archive)?;
        let Some(found) = machine.memberships(replica.group) else { return Ok(elected) };
        if elected {
            self.members.elected(replica, view.hard_state.current_term, found.current())?;
        }
        for entry in configurations {
            let topologies = nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
            let newest = topologies.map(Shard::topology).max_by_key(|topology| topology.epoch());
            self.members.keeps_out(replica.group, entry.index, newest.map_or(&[], |newest| newest.removed()))?;
            let holds = |node_index| self.holds(node_index, replica.group, entry, nodes);
            self.on_quorum(replica, entry, &[self.members.at(replica.group, entry.index)], holds)?;
        }
        if let Some(entry) = committed {
            // A configuration after this entry may or may not count already.
            let holds = |node_index| self.holds(node_index, replica.group, entry, nodes);
            let either = [found.current(), self.members.at(replica.group, entry.index)];
            self.on_quorum(replica, entry, &either, holds)?;
        }
        let record = |index| {
            let term = machine.term_at(replica.group, index)?;
            record_of(machine, &node.media[shard], replica.group, EntryId { term, index })
        };
        if let Some(withheld_until) = machine.votes_withheld_until(replica.group) {
            self.members.remembers(replica, view.last, withheld_until)?;
        }
        if !log.damaged {
            self.members.replica(replica, view, found, record)?;
        }
        self.hashes.observe(replica, view, &self.archive)?;
        Ok(elected)
    }

    /// Whether a node has an entry on its disk. A node that lost its data counts as still having it. A destroyed
    /// machine counts with its last durable state.
    fn holds(&self, node_index: usize, group: u32, entry: EntryId, nodes: &[SimNode]) -> bool {
        let node = &nodes[node_index];
        match node.process.as_ref().and_then(|process| process.shard_of(group)) {
            _ if self.losses.had(ReplicaKey { node: node_index, group }, entry) => true,
            _ if node.lost.is_some() && !node.is_burnt() => true,
            None => self.durability.holds(ReplicaKey { node: node_index, group }, entry),
            Some(machine) => {
                let durable = |view: GroupView| {
                    let covered = || entry.index <= view.base.index;
                    view.group == group
                        && view.durable_index >= entry.index
                        && (machine.term_at(group, entry.index) == Some(entry.term) || covered())
                };
                machine.group_views().any(durable)
            }
        }
    }

    /// A newly committed entry is on the disks of a quorum of one of these configurations.
    fn on_quorum(
        &self,
        replica: ReplicaKey,
        entry: EntryId,
        any_of: &[&Membership],
        holds: impl Fn(usize) -> bool,
    ) -> Checked {
        let has = |node: NodeId| holds(node.0 as usize - 1);
        if any_of.iter().any(|membership| membership.has_quorum(has)) {
            return Ok(());
        }
        let members = any_of.first().map(|membership| membership.members()).unwrap_or_default();
        let holders: Vec<NodeId> = members.into_iter().filter(|node| has(*node)).collect();
        let seen = format!("{replica} calls entry {entry} committed, it is on the disks of {holders:?} by {any_of:?}");
        Err(Violation::new("committed is on a quorum of disks", seen))
    }

    /// Checks a shard after one of its ticks.
    pub(crate) fn tick(&mut self, node: usize, shard: usize, machine: &Shard) -> Checked {
        self.dead_segments.tick(node, shard, machine)?;
        self.stalled.tick(node, shard, machine)
    }

    /// Records the durable state of a shard whose process ends. That state must survive the restart.
    pub(crate) fn shard_ends(&mut self, node: usize, machine: &Shard) {
        for view in machine.group_views() {
            let term_at = |index| machine.term_at(view.group, index);
            self.durability.note(ReplicaKey { node, group: view.group }, &view, term_at);
        }
    }

    /// A process begins, and none of its shards has recovered yet.
    pub(crate) fn process_starts(&mut self, node: usize, shards: u16) {
        self.shards[node] = shards;
        self.cursors.restart(node);
        self.committed.restart(node);
        self.stalled.restart(node);
        self.commit_rule.restart(node);
        self.hashes.restart(node);
    }

    /// A shard of a process recovered.
    pub(crate) fn shard_starts(
        &mut self,
        node: usize,
        shard: usize,
        machine: &Shard,
        running: &[usize],
        now_us: u64,
    ) -> Checked {
        self.witnesses.release(node, shard);
        if self.losses.take_put_back(node, shard) {
            self.witnesses.shard_starts(node, shard, machine, running, now_us);
        }

        let (mut held, has_lost) = (Vec::new(), self.losses.has_lied(node));
        for view in machine.group_views() {
            held.push(view.group);
            let replica = ReplicaKey { node, group: view.group };
            let index = self.archive.last_index(view.group);
            let term = self.archive.term_at(view.group, index).unwrap_or(0);
            self.readiness.starts(replica, &view, EntryId { term, index });
            let term_at = |index| machine.term_at(view.group, index);
            if has_lost && let Some(last) = self.durability.lose(replica, &view, term_at) {
                self.losses.begin(replica, last, view.hard_state);
                self.repairs.begin(replica, HardState::default(), self.committed_up_to(view.group, last), &[]);
            }
            self.losses.restart(replica, &view);
            self.archive.covers_base(replica, &view)?;
            self.durability.check(replica, &view, &self.archive, |index| machine.term_at(view.group, index))?;
            self.hashes.observe(replica, &view, &self.archive)?;
        }
        let groups = self.groups_of(node, shard);
        let missing = groups.filter(|group| !held.contains(group)).map(|group| ReplicaKey { node, group });
        missing.into_iter().try_for_each(|replica| self.durability.check_absent(replica))
    }

    /// The last committed entry of a group that a log which ends with `last` may have.
    fn committed_up_to(&self, group: u32, last: EntryId) -> EntryId {
        let index = self.archive.last_index(group).min(last.index);
        EntryId { term: self.archive.term_at(group, index).unwrap_or(0), index }
    }

    /// A node that is down gets the files that it had at `taken_us`. The cluster has these `nodes`.
    pub(crate) fn put_back(&mut self, node: usize, taken_us: u64, nodes: &[NodeId]) {
        for group in 0..self.groups {
            let replica = ReplicaKey { node, group };
            let (durable, hard_state) = self.durability.take(replica);

            // An earlier replica of the group may have left a promise, which the node forgets too.
            let last = durable.max(self.members.take_forgotten(replica));
            self.losses.put_back(replica, last, hard_state);
            self.repairs.begin(replica, hard_state, self.committed_up_to(group, last), nodes);
            self.readiness.forget(replica);
        }
        self.losses.on_put_back(node, self.shards[node]);
        self.witnesses.on_put_back(node, taken_us);
    }

    /// A shard of a damaged node starts, perhaps without the logs of some groups.
    pub(crate) fn logs_are_discarded(&mut self, node: usize, machine: &Shard) {
        let nodes: Vec<NodeId> = machine.topology().nodes().iter().map(|node| node.id).collect();
        for group in lost_groups(machine) {
            let (replica, index) = (ReplicaKey { node, group }, self.archive.last_index(group));
            let committed = EntryId { term: self.archive.term_at(group, index).unwrap_or(0), index };
            self.repairs.begin(replica, self.durability.take_hard_state(replica), committed, &nodes);
            self.readiness.forget(replica);
        }
    }

    /// The log that a shard uses replaces the damaged one. The cluster has these `nodes` now.
    pub(crate) fn log_is_replaced(
        &mut self,
        node: usize,
        shard: usize,
        sim_node: &mut SimNode,
        nodes: &[NodeId],
    ) -> Checked {
        self.repairs.check_answers(node, shard, u64::from(sim_node.incarnation), nodes)?;
        let recovered = sim_node.media[shard].recover();
        if recovered.is_err() && sim_node.media[shard].was_damaged {
            return Ok(()); // a shard that repairs single groups runs on a log that can be damaged anew
        }
        let recovered = recovered.map_err(|error| Violation::new("the log can be read back", error.to_string()))?;
        for group in sim_node.process.iter().filter_map(|process| process.shard(shard)).flat_map(lost_groups) {
            let replica = ReplicaKey { node, group };
            let found = recovered.groups.get(&group);
            self.members.forgets(replica, self.repairs.check(replica, found)?);
            self.losses
                .on_bounded(replica, found.and_then(|found| found.beginning).is_none_or(|beginning| beginning.held));
        }
        self.witnesses.release(node, shard);
        Ok(())
    }

    /// A node's disk was emptied on purpose.
    pub(crate) fn wiped(&mut self, node: usize) {
        self.durability.forget(node);
    }

    /// Notes which replicas run, checks stale reads and users, and counts the excuses.
    pub(crate) fn each_second(&mut self, plan: &RunPlan, nodes: &[SimNode], has_faults: bool, now_us: u64) -> Checked {
        self.chronicle.observe(nodes, now_us);
        self.moves.observe(nodes, now_us);
        self.losses.clear_suspects(nodes);
        self.witnesses.observe(nodes, |node| self.losses.is_short(node), &self.chronicle, now_us);
        self.stale_reads.check(nodes, &self.chronicle, &self.was_sent_snapshot)?;
        self.excused.count("service", self.service.groups().next().is_none());
        if plan.users {
            self.excused.count("users", !self.users.check(nodes, &self.chronicle, now_us)?);
        }
        let resources = &plan.resources;
        let has_loser = (0..nodes.len())
            .any(|node| nodes[node].lost.is_some() && !nodes[node].is_burnt() || self.losses.is_short(node));
        let data_bytes = self.memory.newest().1;
        let keeps_space = nodes.iter().zip(&self.was_sent_snapshot).any(|(node, was_sent_snapshot)| {
            node.process.is_some() && !was_sent_snapshot && shortage::must_keep_space(plan, node, data_bytes)
        });
        for (checker, applies, is_excused) in [
            ("locks", plan.commands_per_million > 0, self.chronicle.hindered_until_us(now_us, now_us).is_some()),
            ("memory", resources.tenancy.is_some(), has_faults && nodes.iter().any(|node| node.has_lowered_budget)),
            ("shortage", resources.volume_bytes.is_some(), has_faults && !keeps_space),
            ("leaders", plan.handicapped.is_some(), has_faults),
            ("catch_up", true, has_faults),
            ("zones", plan.zones > 0, has_faults),
            ("readiness", true, self.readiness.has_loose_frames),
            ("durability", true, has_loser),
            ("membership", true, has_loser),
            ("committed", true, nodes.iter().any(SimNode::is_damaged)),
        ] {
            if applies {
                self.excused.count(checker, is_excused);
            }
            let has_subject = has_faults || !matches!(checker, "memory" | "shortage");
            if applies && has_subject && !is_excused && now_us > plan.faults_from_us {
                self.excused.set_judged(checker, true);
            }
        }
        Ok(())
    }

    /// Notes the size of the committed data.
    pub(crate) fn weigh_data(&mut self, now_us: u64) -> Checked {
        self.memory.weigh(&self.archive, now_us)
    }

    /// Compares the logs of all replicas.
    pub(crate) fn compare(&self, nodes: &[SimNode]) -> Checked {
        log_matching::check(nodes, &self.archive)
    }

    /// Checks every observed state against the replay of the archive at the same index.
    pub(crate) fn compare_states(&self, group: u32, replayed: &Replayed) -> Checked {
        self.hashes.compare(group, &replayed.hashes)
    }

    /// The members of a group by its committed entries.
    pub(crate) fn committed_members(&self, group: u32) -> &Membership {
        self.members.at(group, self.archive.last_index(group))
    }

    /// Judges the topology of a shard, if it is new.
    pub(crate) fn judge_topology(&mut self, next: &Arc<Topology>, plan: &RunPlan, now_us: u64) -> Checked {
        let members = |group: u32| self.members.at(group, self.archive.last_index(group));
        self.moves.check(next, members, plan, &self.chronicle, now_us)
    }

    /// Everything that was committed.
    pub(crate) fn archive(&self) -> &Archive {
        &self.archive
    }
}

/// The groups for which a shard still asks the other nodes what it may have promised.
fn lost_groups(machine: &Shard) -> Vec<u32> {
    machine
        .status()
        .repair
        .filter(|repair| repair.stage == "asking")
        .map(|repair| repair.groups_left)
        .unwrap_or_default()
}

/// The verified record of an entry, from the cache of the log or from the medium.
fn record_of<'a>(machine: &'a Shard, medium: &Medium, group: u32, entry: EntryId) -> Option<Cow<'a, [u8]>> {
    let bytes = match machine.entry(group, entry.index)? {
        EntryRecord::Cached(bytes) => Cow::Borrowed(bytes),
        EntryRecord::OnDisk(location) => {
            let bytes = medium.record(location);
            record::parse(&bytes).ok()??;
            Cow::Owned(bytes)
        }
    };
    let header = record::header(&bytes);
    let is_it = (header.group, header.term, header.index) == (group, entry.term, entry.index);
    is_it.then_some(bytes)
}

/// Whether any field that the protocol checkers use has changed. If not, they can be skipped.
pub(crate) fn is_news(before: &GroupView, now: &GroupView) -> bool {
    before.hard_state != now.hard_state
        || before.role != now.role
        || before.commit_index != now.commit_index
        || before.last_applied != now.last_applied
        || before.base != now.base
        || before.last != now.last
        || before.durable_index != now.durable_index
}
