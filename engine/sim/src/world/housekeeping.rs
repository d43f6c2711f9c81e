//! Simulates the housekeeping thread, which persists a node's metadata files, and founders that come back with an empty disk.
//!
//! It is the counterpart of `engine/src/host/housekeeping.rs` and uses the production rules in
//! `engine/src/shard/introductions.rs`.
//! Invariant: a file changes when its write completes, not when the write is requested.

use std::collections::BTreeSet;
use std::sync::Arc;

use ringraft_engine::shard::introductions::Introductions;

use super::World;
use crate::disk::ProcessEnding;
use crate::events::Event;
use crate::nemesis::Trap;
use crate::node::SetTrap;

/// The interval at which the housekeeping thread checks for changes (as in production).
const ROUND_US: u64 = 200_000;
/// The maximum time to write a small file on a busy disk.
const WRITE_US_MAX: u64 = 20_000;

impl World {
    /// The introductions that a starting process loads from its files.
    pub(crate) fn introductions(&self, node: usize) -> Introductions {
        let place = &self.nodes[node];
        let others = || (1..=self.plan.founders as u64).filter(|id| *id != node as u64 + 1).collect::<BTreeSet<u64>>();
        Introductions::new(place.others.clone(), place.newcomer.then(others)).of_joined(!place.founder)
    }

    /// Wakes the housekeeping thread early, because a connection waits for its write.
    pub(crate) fn wake_housekeeping(&mut self, node: usize) {
        let incarnation = self.nodes[node].incarnation;
        let Some(process) = &mut self.nodes[node].process else { return };
        let housekeeping = &mut process.housekeeping;
        if housekeeping.writes.is_some() {
            housekeeping.woken = true;
        } else {
            housekeeping.round += 1;
            self.events.after(10, Event::Housekeeping { node, incarnation, round: housekeeping.round });
        }
    }

    /// The housekeeping thread collects the state to persist and starts the write.
    pub(crate) fn keep(&mut self, node: usize, round: u32) {
        let incarnation = self.nodes[node].incarnation;
        let Some(process) = &mut self.nodes[node].process else { return };
        if process.housekeeping.round != round {
            return;
        }
        let topology = Arc::clone(process.board.topology());
        let access = process.board.is_access_confirmed().then(|| Arc::clone(process.board.access()));
        process.housekeeping.writes = Some((process.board.introductions_mut().to_keep(&topology), topology, access));
        let delay_us = self.streams.host.magnitude(100, WRITE_US_MAX);
        self.events.after(delay_us, Event::Kept { node, incarnation });
    }

    /// Completes the housekeeping thread's write. A founder starts to take part once enough other founders have admitted it.
    pub(crate) fn kept(&mut self, node: usize) {
        let place = &mut self.nodes[node];
        let Some(process) = &mut place.process else { return };
        let Some((introduced, topology, access)) = process.housekeeping.writes.take() else { return };
        let is_ending = process.board.life().end().is_some();
        let introductions = process.board.introductions_mut();
        if let Some(introduced) = introduced {
            introductions.kept(&introduced);
            place.others = introduced;
        }
        place.kept = topology;
        if let Some(access) = access {
            place.access = access.text().map(|text| (access.epoch(), text.to_vec()));
        }
        let takes_part = !is_ending && introductions.is_newcomer() && introductions.missing().is_empty();
        if takes_part {
            introductions.take_part();
            place.newcomer = false;
        }
        process.housekeeping.round += 1;
        let pause_us = if std::mem::take(&mut process.housekeeping.woken) { 1 } else { ROUND_US };
        let (incarnation, round) = (place.incarnation, process.housekeeping.round);
        self.events.after(pause_us, Event::Housekeeping { node, incarnation, round });
        if takes_part {
            self.note(format_args!("n{} has met enough founders", node + 1));
        }
    }

    /// Some first starts are interrupted: the folder is there, and any part of its logs.
    pub(crate) fn interrupt_first_starts(&mut self) {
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
        let place = &mut self.nodes[node];
        (place.instance, place.newcomer, place.kept) = (instance, true, topology);
        (place.has_identity, place.being_made) = (false, true);
        place.others.instances.clear();
        place.others.let_in_by.clear();
        self.statistics.founders_wiped += 1;
        self.note(format_args!("n{} is to start with --init over its wiped disk", node + 1));
    }
}
