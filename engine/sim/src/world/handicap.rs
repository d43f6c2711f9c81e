//! Applies the handicap of a plan, and the distance of a far node.

use ringraft_net::wire::AdminCommand;

use super::{Stage, World};
use crate::checkers::Checked;
use crate::events::Event;
use crate::nemesis::{Cut, FaultAction, FaultTarget};
use crate::network::Uplink;
use crate::plan::{Handicap, Handicapped};

/// A handicap is applied anew this often.
const PERIOD_US: u64 = 5_000_000;
/// How long a flapping node is cut off in each period, in microseconds.
const AWAY_US: u64 = 2_000_000;
/// The most that a slow disk adds to an operation.
const SLOW_DISK_US: u64 = 200_000;

impl World {
    /// Gives all nodes the disks and uplinks that they have without a handicap.
    pub(crate) fn clear_handicap(&mut self) {
        self.network.uplinks = vec![Uplink::default(); self.plan.nodes];
        if let Some(far) = self.plan.far {
            self.network.uplinks[far.node].one_way_us = far.one_way_us;
        }
        self.nodes.iter_mut().for_each(|node| node.trouble.handicap_us = 0);
    }

    /// Ends the handicap.
    pub(crate) fn end_handicap(&mut self) {
        self.clear_handicap();
        if let Some(Handicapped { handicap: Handicap::Drained, node: Some(node), .. }) = self.plan.handicapped.take() {
            self.ask_as_operator(node, 0, &AdminCommand::Undrain(node as u64 + 1).request());
        }
    }

    /// Begins a period of the handicap.
    pub(super) fn apply_handicap(&mut self) -> Checked {
        if self.plan.handicapped.is_some() {
            self.events.after(PERIOD_US, Event::Act(FaultAction::Handicap));
        }
        self.impose_handicap()
    }

    /// Puts the handicap in force, except on healed nodes during the trials of liveness.
    pub(super) fn impose_handicap(&mut self) -> Checked {
        self.clear_handicap();
        let Some(Handicapped { handicap, node, .. }) = self.plan.handicapped else { return Ok(()) };
        for node in node.map_or(0..self.plan.nodes, |node| node..node + 1) {
            match handicap {
                _ if self.stage < Stage::Unlimited && self.nodes[node].is_healed => {}
                Handicap::SlowDisk => self.nodes[node].trouble.handicap_us = SLOW_DISK_US,
                Handicap::Distant => self.network.uplinks[node].one_way_us = 60_000,
                Handicap::Lossy => self.network.uplinks[node].lost_per_million = 200_000,
                Handicap::Flapping if self.active_faults.is_stop_judged => {}
                Handicap::Flapping => {
                    self.active_faults.flap_ends_us = self.now_us() + AWAY_US;
                    self.act(FaultAction::Cut { cut: Cut::Isolate(FaultTarget::Node(node)), for_us: AWAY_US })?;
                }
                Handicap::Drained => {
                    self.ask_as_operator(node, 0, &AdminCommand::Drain.request());
                }
            }
        }
        Ok(())
    }
}
