//! The first start of a founder: interrupted, from a backup, or once more over an empty disk.

use std::collections::BTreeSet;
use std::sync::Arc;

use ringraft_engine::data_dir::Step;
use ringraft_engine::shard::introductions::Introductions;

use super::World;
use crate::disk::ProcessEnding;
use crate::nemesis::Trap;
use crate::node::{LAYOUT, SetTrap};

impl World {
    /// The introductions that a starting process loads from its files.
    pub(crate) fn introductions(&self, node: usize) -> Introductions {
        let sim_node = &self.nodes[node];
        let others = || (1..=self.plan.founders as u64).filter(|id| *id != node as u64 + 1).collect::<BTreeSet<u64>>();
        Introductions::new(sim_node.others.clone(), sim_node.newcomer.then(others)).of_joined(!sim_node.founder)
    }

    /// Some first starts are interrupted: the directory is there, and any part of its logs.
    pub(crate) fn interrupt_first_starts(&mut self) {
        if self.plan.founders == 1 && self.streams.crash.chance(500_000) {
            self.nodes[0].lacks_backup = true;
            self.nodes[0].directory.perform(&Step::Remove(LAYOUT.wal.clone()));
        }
        for node in 0..self.plan.founders {
            if self.streams.crash.chance(100_000) {
                let down_us = self.streams.crash.magnitude(1_000, 1_000_000);
                let (trap, ending) = (Trap::Opening, ProcessEnding::Killed);
                self.nodes[node].trap = Some(SetTrap { trap, ending, down_us, tripped: false });
            }
        }
    }

    /// Whether the cluster has formed. If a node is lost before that, an operator would recreate the cluster.
    pub(crate) fn has_begun(&self) -> bool {
        self.nodes[..self.plan.founders].iter().all(|founder| !founder.newcomer || founder.lost.is_some())
    }

    /// Simulates an operator who wrongly passes `--init` again on a wiped disk.
    pub(crate) fn found_again(&mut self, node: usize) {
        self.nodes[node].newcomer = false; // it may be the second time: then the first --init is gone, too
        if !self.nodes[node].founder || !self.streams.crash.chance(500_000) {
            return;
        }
        let topology = Arc::new(self.plan.initial_topology());
        let instance = self.streams.crash.number() | 1;
        self.make_media(node, self.plan.shards);
        let sim_node = &mut self.nodes[node];
        sim_node.instance = instance;
        sim_node.newcomer = true;
        sim_node.kept = topology;
        sim_node.has_identity = false;
        sim_node.being_made = true;
        sim_node.protocol = None;
        sim_node.others.instances.clear();
        sim_node.others.let_in_by.clear();
        self.statistics.founders_wiped += 1;
        self.note(format_args!("n{} is to start with --init over its wiped disk", node + 1));
    }
}
