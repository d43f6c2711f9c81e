//! Disks that lie about flushes: decides when a log loses its tail, and limits faults until the node knows.
//!
//! Invariants: nodes that lack acknowledged entries count against the same budget as nodes lost for good. A node that
//! is unaware of its loss never sends a vote: its process is killed first. The protocol cannot survive more than that:
//! if the only other copy of an entry is unreachable, no node can detect the loss.
//! `checkers/losses.rs` tracks which nodes know, and `disk/lies.rs` decides which data is lost.

use super::World;
use crate::checkers::Checked;
use crate::checkers::ShardFindings;
use crate::disk::ProcessEnding;
use crate::events::Event;
use crate::nemesis::{Cut, FaultAction, FaultTarget, Trap};
use crate::node::{SetTrap, SimNodeState};
use crate::plan::Fault;

/// The least downtime of a node killed to suppress its vote.
const AWAY_US: u64 = 1_000_000;
/// How long the other disks stay stalled after a node may have lost entries.
const STILL_US: u64 = 1_500_000;
/// The chance per million of a follow-up fault when a node learns of its loss: its leader is isolated, and the nodes
/// that could not write the lost entries restart.
const AMBUSH_PER_MILLION: u32 = 800_000;

impl World {
    /// Nodes other than this one that are lost for good, or lack what they had acknowledged.
    pub(crate) fn losers_beside(&self, node: usize) -> usize {
        let is_loser = |other: &usize| self.nodes[*other].lost.is_some() || self.checkers.losses.is_short(*other);
        (0..self.plan.nodes).filter(|other| *other != node).filter(is_loser).count()
    }

    /// Stalls some followers' disks, so that entries commit without them. Then the target loses the tail of its log.
    pub(crate) fn lie(&mut self, target: FaultTarget, aside_us: u64, down_us: u64) -> Checked {
        let node = self.aim(target);
        if aside_us == 0 {
            return self.lose_tail(node, down_us);
        }
        let leader = self.aim(FaultTarget::Leader(0));
        let others = (0..self.plan.nodes).filter(|other| *other != node && *other != leader);
        let aside: Vec<usize> = others.take((self.plan.nodes - 1) / 2).collect();
        for other in aside {
            self.act(FaultAction::Stall { target: FaultTarget::Node(other), for_us: aside_us + STILL_US })?;
        }
        let delay_us = self.streams.nemesis.below(aside_us);
        self.events.after(delay_us, Event::Act(FaultAction::LoseTail { node, down_us }));
        Ok(())
    }

    /// Cuts a node's power, and makes one of its disks lose flushed writes.
    pub(crate) fn lose_tail(&mut self, node: usize, down_us: u64) -> Checked {
        let sim_node = &self.nodes[node];
        let is_sound = sim_node.state == SimNodeState::Running && sim_node.lost.is_none();
        if self.are_faults_over() || !is_sound || self.losers_beside(node) + 1 > (self.plan.nodes - 1) / 2 {
            return Ok(());
        }
        self.end_process(node, ProcessEnding::PowerLost, Some(down_us))?;
        let random = &mut self.streams.crash;
        let shard = random.below(u64::from(self.nodes[node].shards())) as usize;
        let batches = self.nodes[node].media[shard].lose_tail(random);
        if batches > 0 {
            self.statistics.lies += 1;
            self.checkers.losses.lie(node);

            // Peers of 0.1.4 remember no positions, and then the leader must find the loss. A log that passes for a new
            // one has the same effect. It would hide an older copy too.
            let is_unwitnessed = self.plan.weight(Fault::OlderCopy) == 0 && self.streams.crash.chance(600_000);
            self.nodes[node].unwitnessed_losses += u64::from(is_unwitnessed);
            self.note(format_args!("n{} shard {shard}: the last {batches} batches were never flushed", node + 1));
        }
        Ok(())
    }

    /// Schedules faults in response to the checkers' observations about losses.
    pub(crate) fn follow_losses(&mut self, node: usize, seen: &ShardFindings) {
        if seen.unaware_vote {
            self.note(format_args!("n{} votes and does not know what it lost", node + 1));

            // The vote may be stored, and the candidate asks for it again as long as its election lasts.
            let down_us = AWAY_US.max(self.plan.election_us());
            let set = SetTrap { trap: Trap::BeforeSend, ending: ProcessEnding::Killed, down_us, tripped: false };
            self.nodes[node].trap = Some(set);
        }
        self.statistics.losses_told += u64::from(seen.aware.is_some());
        let may_lie = self.plan.weight(Fault::LyingDisk) > 0 && !self.are_faults_over();
        if !may_lie || self.now_us() >= self.plan.faults_until_us {
            return;
        }
        let random = &mut self.streams.nemesis;
        if let Some(Some(leader)) = seen.aware
            && random.chance(AMBUSH_PER_MILLION)
        {
            let cut = Cut::Isolate(FaultTarget::Node(leader.0 as usize - 1));
            let for_us = random.magnitude(1_000_000, 5_000_000);
            let down_us = random.magnitude(1_000, 50_000);
            self.events.after(0, Event::Act(FaultAction::Cut { cut, for_us })); // before it resends the lost entries
            let now_us = self.events.now_us();
            for other in (0..self.plan.nodes).filter(|other| self.nodes[*other].trouble.stalled_until_us > now_us) {
                let crash =
                    FaultAction::Crash { target: FaultTarget::Node(other), ending: ProcessEnding::PowerLost, down_us };
                self.events.after(0, Event::Act(crash));
            }
        }
        if seen.replaced {
            // Lose the tail just after the replacement is acknowledged, so that the old entries reappear.
            let (delay_us, down_us) = (random.magnitude(2_000, 50_000), random.magnitude(1_000, 50_000));
            self.events.after(delay_us, Event::Act(FaultAction::LoseTail { node, down_us }));
        }
    }
}
