//! Disks that lied about flushes: when one loses its end of a log, and what must not happen before its node knows.
//!
//! Invariants: only as many nodes lack what they had acknowledged, or are lost for good, as may be lost at all; a node that
//! does not know what it lost elects nobody: its process is killed before such a vote leaves. More than that the protocol cannot
//! survive: what stands on one other node only is gone when that one is away, and nobody is left who could tell.
//! Who knows is in `checkers/losses.rs`, what a disk loses in `disk/lies.rs`.

use super::World;
use crate::checkers::Checked;
use crate::checkers::ShardFindings;
use crate::disk::ProcessEnding;
use crate::events::Event;
use crate::nemesis::{Cut, FaultAction, FaultTarget, Trap};
use crate::node::{SetTrap, SimNodeState};
use crate::plan::Fault;

/// A node that was killed with its vote is away for so long: nobody stands in that term any more when it is back.
const AWAY_US: u64 = 1_000_000;
/// The disks of others stand still for so long after a node may have lost something.
const STILL_US: u64 = 1_500_000;
/// So many of a million nodes that learn of their loss see the one who told them go, and those restart who could not write
/// what is lost.
const AMBUSH_PER_MILLION: u32 = 800_000;

impl World {
    /// Nodes other than this one that are lost for good, or lack what they had acknowledged.
    pub(crate) fn losers_beside(&self, node: usize) -> usize {
        let is_loser = |other: &usize| self.nodes[*other].lost.is_some() || self.checkers.losses.is_short(*other);
        (0..self.plan.nodes).filter(|other| *other != node).filter(is_loser).count()
    }

    /// Some disks stand still, so that the others commit without them while their leader goes on; then the target loses the
    /// end of its log.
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

    /// The power of a node fails, and one of its disks had not kept what it called flushed.
    pub(crate) fn lose_tail(&mut self, node: usize, down_us: u64) -> Checked {
        let place = &self.nodes[node];
        let is_sound = place.state == SimNodeState::Running && place.lost.is_none();
        if self.active_faults.over || !is_sound || self.losers_beside(node) + 1 > (self.plan.nodes - 1) / 2 {
            return Ok(());
        }
        self.end_process(node, ProcessEnding::PowerLost, Some(down_us))?;
        let random = &mut self.streams.crash;
        let shard = random.below(u64::from(self.plan.shards)) as usize;
        let batches = self.nodes[node].media[shard].lose_tail(random);
        if batches > 0 {
            self.statistics.lies += 1;
            self.checkers.losses.lie(node);
            self.note(format_args!("n{} shard {shard}: the last {batches} batches were never flushed", node + 1));
        }
        Ok(())
    }

    /// What follows from what the checkers saw of losses.
    pub(crate) fn follow_losses(&mut self, node: usize, seen: &ShardFindings) {
        if seen.unaware_vote {
            self.note(format_args!("n{} votes and does not know what it lost", node + 1));
            let set =
                SetTrap { trap: Trap::BeforeSend, ending: ProcessEnding::Killed, down_us: AWAY_US, tripped: false };
            self.nodes[node].trap = Some(set);
        }
        self.statistics.losses_told += u64::from(seen.aware.is_some());
        let may_lie = self.plan.weight(Fault::LyingDisk) > 0 && !self.active_faults.over;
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
            self.events.after(0, Event::Act(FaultAction::Cut { cut, for_us })); // before it sends again what was lost
            let now_us = self.events.now_us();
            for other in (0..self.plan.nodes).filter(|other| self.nodes[*other].trouble.stalled_until_us > now_us) {
                let crash =
                    FaultAction::Crash { target: FaultTarget::Node(other), ending: ProcessEnding::PowerLost, down_us };
                self.events.after(0, Event::Act(crash));
            }
        }
        if seen.replaced {
            // When that was acknowledged, and before much else is: then the old entries are there again.
            let (delay_us, down_us) = (random.magnitude(2_000, 50_000), random.magnitude(1_000, 50_000));
            self.events.after(delay_us, Event::Act(FaultAction::LoseTail { node, down_us }));
        }
    }
}
