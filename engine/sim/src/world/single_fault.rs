//! Applies the one fault of a plan that has only one, and has the clients' latency judged while it lasts.

use ringraft_engine::shard::Shard;

use super::World;
use crate::checkers::chronicle::Cause;
use crate::checkers::{Checked, Violation, latency};
use crate::events::Event;
use crate::nemesis::{Cut, FaultAction, FaultTarget};
use crate::node::Process;
use crate::plan::{SingleFault, Struck};

const SECOND_US: u64 = 1_000_000;
/// The mean pause of a client while the fault lasts. It is short, so that several writes meet one pause of a disk.
const BUSY_PAUSE_US: u64 = 12_000;
/// The mean pause of a client with large values: all together write about 600 kB a second.
const LARGE_PAUSE_US: u64 = 40_000;
/// The same before and after the fault, when nothing is measured.
const LIGHT_PAUSE_US: u64 = 400_000;
/// What a narrow network card sends.
const NARROW_BYTES_PER_SECOND: u64 = 250_000;

impl World {
    /// Runs until the single fault of the plan has ended, if it has one.
    pub(crate) fn judge_single_fault(&mut self) -> Checked {
        let Some(Struck { fault, is_of_leader }) = self.plan.single_fault else { return Ok(()) };
        let (from_us, until_us) = (self.plan.faults_from_us, self.plan.faults_until_us);

        // The load begins a little before the fault, so that the shards know their usual times.
        self.plan.load.pause_us = LIGHT_PAUSE_US;
        self.run_until(from_us - 2 * SECOND_US)?;
        let has_large_values = fault.is_of_bandwidth();
        self.plan.load.pause_us = if has_large_values { LARGE_PAUSE_US } else { BUSY_PAUSE_US };
        self.events_max = u64::MAX;
        self.run_until(from_us)?;

        let node = self.aim(if is_of_leader { FaultTarget::Leader(0) } else { FaultTarget::Follower(0) });
        self.note(format_args!("n{} is struck: {fault:?}", node + 1));
        self.strike(fault, node, until_us - from_us)?;
        while self.now_us() < until_us {
            self.run_until(self.now_us() + SECOND_US)?;
            if fault == SingleFault::NarrowLinks {
                self.check_nobody_is_slow()?;
            }
        }

        // The calls of the last second may still be open.
        if fault != SingleFault::NarrowLinks {
            let watched_us = from_us + fault.takeover_us()..until_us - SECOND_US;
            let judged = latency::check(&self.history.calls, &watched_us, self.plan.majority_latency_us());
            judged.inspect_err(|_| self.describe_leaders())?;
        }

        // The other faults end by themselves.
        self.clear_handicap();
        self.plan.load.pause_us = LIGHT_PAUSE_US;
        Ok(())
    }

    fn strike(&mut self, fault: SingleFault, node: usize, for_us: u64) -> Checked {
        let target = FaultTarget::Node(node);
        match fault {
            SingleFault::DiskPauses { pause_us } => {
                for after_us in (0..for_us).step_by(SECOND_US as usize) {
                    let stall = FaultAction::Stall { target, for_us: pause_us };
                    self.events.after(after_us, Event::Act(stall));
                }
                Ok(())
            }
            SingleFault::NarrowLink | SingleFault::NarrowLinks => {
                let nodes = if fault == SingleFault::NarrowLink { node..node + 1 } else { 0..self.plan.nodes };
                for uplink in &mut self.network.uplinks[nodes] {
                    uplink.bytes_per_second = Some(NARROW_BYTES_PER_SECOND);
                }
                self.checkers.chronicle.hinder(Cause::Network, self.events.now_us(), for_us);
                Ok(())
            }
            SingleFault::SlowDisk { slow_us } => self.act(FaultAction::SlowDisk { target, slow_us, for_us }),
            SingleFault::Frozen => self.act(FaultAction::Pause { target, for_us }),
            SingleFault::Isolated => self.act(FaultAction::Cut { cut: Cut::Isolate(target), for_us }),
            SingleFault::Deaf => self.act(FaultAction::Cut { cut: Cut::Deaf(target), for_us }),
        }
    }

    /// A node that takes itself for slow hands its groups over.
    fn check_nobody_is_slow(&self) -> Checked {
        let is_slow = |node: &usize| self.nodes[*node].process.iter().flat_map(Process::shards).any(Shard::is_slow);
        let Some(node) = (0..self.plan.nodes).find(is_slow) else { return Ok(()) };
        let seen = format!("all links are equally narrow, and node {} takes itself for slow", node + 1);
        Err(Violation::new("an evenly slow cluster keeps its leaders", seen))
    }
}
