//! The host's part of a repair, the crashes inside one, and the end of a damage.
//!
//! It is the counterpart of `engine/src/host/repair.rs`. A damaged log is never read again, so the new one takes its
//! medium at once. Invariant: a start empties that medium again unless the log was replaced.

use ringraft_engine::shard::RepairStep;
use ringraft_engine::topology::Topology;
use ringraft_raft::{GroupId, Membership, NodeId};

use super::World;
use crate::checkers::{Checked, Violation};
use crate::disk::{BlockDamage, ProcessEnding};
use crate::events::Event;
use crate::nemesis::{FaultAction, FaultTarget};
use crate::node::{Lost, Process, RepairFolders, SimNodeState};

/// The chance of a crash right before and right after a step of the host, and at any other tick of a repair.
const AT_STEP_PER_MILLION: u32 = 120_000;
const AT_TICK_PER_MILLION: u32 = 15_000;

impl World {
    /// Whether the nemesis may damage a shard in a plan with repairs. Two damaged nodes would wait for each other, and
    /// every group must keep a majority without this node and a destroyed one.
    pub(super) fn may_damage(&self, node: usize, shard: usize) -> bool {
        let place = &self.nodes[node];
        let is_made = place.may_start() && !place.being_made && !place.newcomer;
        let Some(newest) = self.newest_topology() else { return false };
        let is_there = |other: &usize| *other != node && newest.node(NodeId(*other as u64 + 1)).is_some();
        let is_other_damaged = (0..self.plan.nodes).any(|other| other != node && self.nodes[other].is_damaged());
        let burnt = (0..self.plan.nodes).filter(is_there).find(|other| self.nodes[*other].is_burnt());
        is_made
            && place.repairs[shard] != RepairFolders::GivenUp
            && !is_other_damaged
            && burnt.is_none_or(|burnt| self.has_majorities_without([node, burnt], newest))
    }

    /// Whether all groups have a majority without two nodes, and keep it: the second is leaving, and no group acts on
    /// a topology that could still bring the two together.
    fn has_majorities_without(&self, nodes: [usize; 2], newest: &Topology) -> bool {
        let gone = nodes.map(|node| NodeId(node as u64 + 1));
        let shards = || self.nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        let stays = |node: NodeId| !gone.contains(&node);
        let keeps_majority = |group: u32| {
            let mut views = shards().filter_map(|shard| shard.membership(group)).filter(|view| view.leads).peekable();
            views.peek().is_some()
                && views.all(|view| view.is_committed() && view.members.has_quorum(stays))
                && Membership::new(newest.replicas(GroupId(group)).to_vec()).has_quorum(stays)
        };
        let are_all_up = self.nodes.iter().all(|node| node.is_well() || node.is_burnt() || !node.may_start());
        are_all_up
            && newest.node(gone[1]).is_some_and(|node| !node.is_placeable())
            && shards().all(|shard| shard.topology().epoch() == newest.epoch())
            && (0..self.plan.groups).all(keeps_majority)
    }

    /// Aims damage at a node while a destroyed machine leaves the cluster. The repair then waits for that machine.
    pub(super) fn damage_during_removal(&mut self, node: usize) {
        if !self.plan.repairs || self.active_faults.over {
            return;
        }
        let target = FaultTarget::Node(node);
        for _ in 0..3 {
            let delay_us = self.streams.crash.magnitude(50_000, 2_000_000);
            self.events.after(delay_us, Event::Act(FaultAction::Damage { target, damage: BlockDamage::MetaLost }));
        }
    }

    /// Most damage is found by a start. The scrub must heal the rest.
    pub(super) fn restart_after_damage(&mut self, node: usize) {
        let random = &mut self.streams.crash;
        if random.chance(600_000) {
            let (delay_us, down_us) = (random.magnitude(10, 1_000_000), random.magnitude(5_000, 500_000));
            let crash = FaultAction::Crash { target: FaultTarget::Node(node), ending: ProcessEnding::Killed, down_us };
            self.events.after(delay_us, Event::Act(crash));
        }
    }

    /// After a tick: does the step that the shard waits for.
    pub(super) fn follow_repair(&mut self, node: usize, incarnation: u32, shard: usize) -> Checked {
        if self.nodes[node].repairs[shard] == RepairFolders::None {
            return self.check_whether_healed(node, shard);
        }
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        let step = host.server.shard_mut().repair_step();
        if self.crashes_in_repair(node, if step.is_some() { AT_STEP_PER_MILLION } else { AT_TICK_PER_MILLION })? {
            return Ok(());
        }
        self.nodes[node].repairs[shard] = match step {
            None => return Ok(()),
            Some(RepairStep::ReplaceLog) => {
                let nodes: Vec<_> =
                    self.newest_topology().into_iter().flat_map(|newest| newest.nodes()).map(|node| node.id).collect();
                let medium = &mut self.nodes[node].media[shard];
                self.checkers.log_is_replaced(node, incarnation, shard, medium, &nodes)?;
                RepairFolders::Replaced
            }
            Some(RepairStep::DiscardDamaged) => {
                self.nodes[node].damaged_log_fills[shard] = false;
                RepairFolders::None
            }
            Some(RepairStep::FreeSpace) => {
                self.nodes[node].damaged_log_fills[shard] = false;
                return Ok(());
            }
            Some(other) => {
                return Err(Violation::new(
                    "one damaged node heals",
                    format!("node {} shard {shard}: {other:?}", node + 1),
                ));
            }
        };
        self.note(format_args!("n{} shard {shard}: {step:?}", node + 1));
        self.nodes[node].host(incarnation, shard).into_iter().for_each(|host| host.server.shard_mut().advance_repair());
        self.crashes_in_repair(node, AT_STEP_PER_MILLION).map(|_| ())
    }

    fn crashes_in_repair(&mut self, node: usize, per_million: u32) -> Result<bool, Violation> {
        let random = &mut self.streams.crash;
        if self.active_faults.over || !random.chance(per_million) {
            return Ok(false);
        }
        let (ending, down_us) =
            (*random.pick(&[ProcessEnding::Killed, ProcessEnding::PowerLost]), random.magnitude(2_000, 500_000));
        self.statistics.crashes_in_repairs += 1;
        self.note(format_args!("n{} crashes in a repair: {ending:?}", node + 1));
        self.end_process(node, ending, Some(down_us)).map(|()| true)
    }

    /// A damaged node is sound again when a start would find nothing. After the faults, it restarts for the damage that
    /// only a start finds.
    fn check_whether_healed(&mut self, node: usize, shard: usize) -> Checked {
        let place = &mut self.nodes[node];
        let is_due =
            place.process.as_ref().and_then(|process| process.shard(0)).is_some_and(|first| first.ticks() % 16 == 0);
        let runs =
            place.state == SimNodeState::Running && place.repairs.iter().all(|folders| *folders == RepairFolders::None);
        if !self.plan.repairs || shard > 0 || !is_due || !runs || place.lost != Some(Lost::Damaged) {
            return Ok(());
        }
        if place.media.iter_mut().all(crate::disk::Medium::is_whole) {
            place.lost = None;
            self.statistics.nodes_healed += 1;
            self.note(format_args!("n{} is healed", node + 1));
        } else if self.active_faults.over && place.media.iter().any(|medium| medium.needs_start()) {
            self.stop_gracefully(node, 10_000);
        }
        Ok(())
    }
}
