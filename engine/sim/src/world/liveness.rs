//! The trials of liveness between the faults and the last checks, after the model of TigerBeetle's simulator.
//!
//! ```text
//!   heal a majority ──> its groups serve for 30 s ──> a removed user is refused
//!     ──> stop a node if `ringraft wait` allows it: all groups serve ──> heal the rest: all groups serve
//! ```
//! Invariant: no volume and no budget grows before the last of these trials has ended, except that of a small node which
//! must stand in for a lost one (`tenant.rs`).

use ringraft_engine::cluster_health::{ClusterReport, Unreachable};
use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::{NodeInfo, Topology};

use super::World;
use super::probes::STEP_US;
use crate::checkers::service::GRACE_US;
use crate::checkers::{Checked, Violation};
use crate::node::SimNodeState;
use crate::{nemesis, plan};

/// The groups of the healed majority must serve for this long.
const SERVICE_US: u64 = 30_000_000;
/// The later trials last for a put, a read and a delete.
const BRIEF_US: u64 = 1_500_000;
/// The clients keep up their whole load for so many events after the majority is healed.
const LOADED_EVENTS: u64 = 10_000;
/// The time between two polls of `ringraft wait`.
const POLL_US: u64 = 300_000;

impl World {
    /// Heals a majority alone, and judges the cluster in that state.
    pub(crate) fn judge_majority(&mut self) -> Checked {
        let members = self.member_nodes();
        let mut majority = self.order_of_healing(&members);
        let mut minority = majority.split_off(majority.len().min(members.len() / 2 + 1));
        for node in &minority {
            let action = nemesis::draw_lasting(*node, &self.plan, &mut self.streams.nemesis);
            action.map_or(Ok(()), |action| self.act(action))?;
        }
        self.keep_faults();
        self.events_max = self.trace.events() + LOADED_EVENTS;
        majority.into_iter().try_for_each(|node| self.heal_node(node))?;
        self.impose_handicap()?;
        // A majority of the nodes need not be one of any group.
        while !self.await_service(SERVICE_US)? {
            if minority.is_empty() {
                return Ok(());
            }
            self.heal_node(minority.remove(0))?;
            self.impose_handicap()?;
        }
        self.checkers.excused.set_judged("service", true);
        if self.plan.users {
            self.judge_removal()?;
        }
        // The checker of a shortage relies on having all nodes.
        if self.plan.resources.shortage.is_some() { Ok(()) } else { self.judge_verdict() }
    }

    /// Heals all nodes, and waits until all groups serve within the limits of the plan.
    pub(crate) fn judge_all(&mut self) -> Checked {
        self.heal()?;
        self.await_service(BRIEF_US).map(drop)
    }

    /// The sound members in random order, except that one which is far, small or has a handicap comes last.
    fn order_of_healing(&mut self, members: &[usize]) -> Vec<usize> {
        let mut nodes: Vec<usize> = members.iter().copied().filter(|node| self.is_sound(*node)).collect();
        self.streams.nemesis.shuffle(&mut nodes);
        let handicapped = self.plan.handicapped.and_then(|handicapped| handicapped.node);
        let away = self.plan.resources.away.map(|(node, ..)| node);
        nodes.sort_by_key(|node| (away == Some(*node), handicapped == Some(*node)));
        nodes
    }

    /// Runs until every group with a healthy majority has served for so long. Returns false if no group has one.
    fn await_service(&mut self, for_us: u64) -> Result<bool, Violation> {
        // Each change of the members can begin a new grace period.
        let until_us = self.now_us() + 4 * (GRACE_US + SERVICE_US);
        let mut judged_at_us = self.now_us();
        while self.now_us() < judged_at_us + BRIEF_US {
            self.run_until(self.now_us() + STEP_US)?;
            self.switch_strangers_off()?;
            let Some(served_us) = self.checkers.service.served_us() else { continue };
            if served_us >= for_us {
                return Ok(true);
            } else if self.now_us() > until_us {
                return Err(Violation::new("a majority serves its clients", format!("{:?}", self.checkers.service)));
            }
            judged_at_us = self.now_us();
        }
        Ok(false)
    }

    /// Stops a node of the majority if `ringraft wait --healthy --node` allows that. All groups must then serve.
    fn judge_verdict(&mut self) -> Checked {
        let before = self.poll_status().1.commits();
        self.run_until(self.now_us() + POLL_US)?;
        let (topology, report) = self.poll_status();
        let mut allowed = self.member_nodes();
        allowed.retain(|node| {
            self.nodes[*node].is_healed && report.problems(&topology, &before, Some(*node as u64 + 1)).is_empty()
        });
        // In a change of shards, `wait` allows a restart although groups pause. And it cannot know of damage that no read has met.
        let is_resharding = self.is_changing_shards();
        let is_damaged = self.member_nodes().into_iter().any(|node| self.nodes[node].lost.is_some());
        let is_judged = !allowed.is_empty() && !is_resharding && !is_damaged;
        self.checkers.excused.set_judged("wait", is_judged);
        if !is_judged {
            return Ok(());
        }

        // The guarantee gives `wait` 3 s to see a link that drops its packets, and a flap is shorter. So it is asked again.
        let flap_ends_us = self.active_faults.flap_ends_us;
        if self.now_us() < flap_ends_us {
            self.run_until(flap_ends_us)?;
            return self.judge_verdict();
        }

        let node = *self.streams.nemesis.pick(&allowed);
        self.note(format_args!("operator: `wait` allows the stop of n{}", node + 1));
        (0..self.plan.nodes).for_each(|node| self.cancel_coming_faults(node));
        self.active_faults.is_stop_judged = true;
        self.stop_gracefully(node, u64::MAX);
        let until_us = self.now_us() + GRACE_US;
        while self.nodes[node].state == SimNodeState::Running {
            if self.now_us() > until_us {
                return Err(Violation::new("a node stops when it is told to", format!("node {} runs", node + 1)));
            }
            self.run_until(self.now_us() + STEP_US)?;
        }

        // The node may have failed to hand a group over. Nothing else is wrong, so one election must be enough.
        let (election_us, now_us) = (self.plan.election_us(), self.now_us());
        self.checkers.service.demand_all(self.plan.groups, now_us);
        self.prober.trusts_verdict = true;
        self.run_until(now_us + election_us)?;
        self.await_service(BRIEF_US)?;
        self.prober.trusts_verdict = false;
        self.active_faults.is_stop_judged = false;
        Ok(())
    }

    /// What `ringraft wait` learns in one poll.
    pub(super) fn poll_status(&self) -> (Topology, ClusterReport) {
        let mut report = ClusterReport::default();
        let mut nodes = Vec::new();
        for node in self.member_nodes() {
            let sim_node = &self.nodes[node];
            let addresses = plan::addresses(node, sim_node.shards());
            let process = sim_node.process.as_ref().filter(|_| sim_node.state != SimNodeState::Paused);
            for (shard, address) in addresses.iter().enumerate() {
                match process.and_then(|process| process.shard(shard)) {
                    Some(shard) => report.shards.push(ShardReport::parse(&shard.status_json()).expect("a status")),
                    None => report
                        .unreachable
                        .push(Unreachable { address: address.clone(), error: String::from("it does not run") }),
                }
            }
            nodes.push(NodeInfo { node: node as u64 + 1, addresses });
        }
        (Topology { epoch: 0, groups: self.plan.groups, shards: self.plan.shards, nodes, leaders: Vec::new() }, report)
    }
}
