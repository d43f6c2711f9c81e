//! Where the nemesis may damage a node that repairs itself, and when that damage has ended.

use ringraft_engine::topology::Topology;
use ringraft_raft::{GroupId, Membership, NodeId};

use super::World;
use crate::checkers::Checked;
use crate::disk::{BlockDamage, ProcessEnding};
use crate::events::Event;
use crate::nemesis::{FaultAction, FaultTarget};
use crate::node::{LAYOUT, Lost, Process, SimNodeState};

impl World {
    /// Whether the nemesis may damage a shard in a plan with repairs. Two nodes that lose the same group would wait for each
    /// other, and every group must keep a majority without this node and a destroyed one.
    pub(super) fn may_damage(&self, node: usize, shard: usize) -> bool {
        let sim_node = &self.nodes[node];
        let is_made = sim_node.may_start() && !sim_node.being_made && !sim_node.newcomer;
        let Some(newest) = self.newest_topology() else { return false };
        let is_there = |other: &usize| *other != node && newest.node(NodeId(*other as u64 + 1)).is_some();
        let burnt = (0..self.plan.nodes).filter(is_there).find(|other| self.nodes[*other].is_burnt());
        let mut others = (0..self.plan.nodes).filter(|other| *other != node).map(|other| &self.nodes[other]);
        let is_here = |group: &u32| *group as usize % sim_node.media.len() == shard;
        is_made
            && sim_node.directory.log_in(&LAYOUT.log(shard as u16)) == Some(sim_node.media[shard].id)
            && !others.any(|other| other.is_damaged() && (burnt.is_some() || other.damaged_groups.iter().any(is_here)))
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
        if !self.plan.repairs || self.are_faults_over() {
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

    /// A damaged node is sound again when a start would find nothing. After the faults, it restarts for the damage that
    /// only a start finds.
    pub(super) fn check_whether_healed(&mut self, node: usize, shard: usize) -> Checked {
        let sim_node = &mut self.nodes[node];
        let is_due =
            sim_node.process.as_ref().and_then(|process| process.shard(0)).is_some_and(|first| first.ticks() % 16 == 0);
        let runs = sim_node.state == SimNodeState::Running && sim_node.repairs.is_empty();
        let keeps_copy = sim_node.process.iter().flat_map(Process::shards).any(|shard| shard.conflict().is_some());
        let heals = (self.plan.repairs || sim_node.has_discarded_copy) && !keeps_copy;
        if !heals || shard > 0 || !is_due || !runs || sim_node.lost != Some(Lost::Damaged) {
            return Ok(());
        }
        if sim_node.media.iter_mut().all(crate::disk::Medium::is_whole) {
            sim_node.lost = None;
            sim_node.has_discarded_copy = false;
            sim_node.damaged_groups.clear();
            self.statistics.nodes_healed += 1;
            self.note(format_args!("n{} is healed", node + 1));
        } else if sim_node.media.iter().any(|medium| medium.needs_start()) && self.are_faults_over() {
            self.stop_gracefully(node, 10_000);
        }
        Ok(())
    }
}
