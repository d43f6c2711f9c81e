//! The tenant of `plan/tenants.rs`, and the memory that the machines give their nodes.
//!
//! The tenant uses the client that probes in the end. Invariant: it forgets a key only when a delete of it was done.

use std::collections::BTreeSet;

use ringraft_net::slots;
use ringraft_net::wire::Operation;

use super::load::Freshness;
use super::{Stage, World};
use crate::checkers::chronicle::Cause;
use crate::checkers::memory::Allowance;
use crate::checkers::{Checked, shortage};
use crate::events::Event;
use crate::node::SimNode;
use crate::plan::{RunPlan, Tenancy};

/// With its key, a value fills a block of 8 KiB.
const VALUE_BYTES: u64 = 8_000;
/// The interval between the tenant's steps during the faults, in microseconds.
const STEP_US: u64 = 10_000;
/// The shortest interval between the tenant's steps after the faults, in microseconds.
const CALM_STEP_US: u64 = 30_000;
/// The interval between checks of the memory that a restart would need, in microseconds.
const REPLAY_CHECK_US: u64 = 50 * STEP_US;
/// A budget that no load of the simulator fills.
const AMPLE_BYTES: u64 = 64 << 20;
/// The most calls that the tenant's client has in flight.
const OPEN_MAX: usize = 3;

/// What the tenant has written.
#[derive(Debug, Default)]
pub(crate) struct Tenant {
    /// The number of the tag that it fills, and the values that it has put there.
    tag: u64,
    puts: u64,
    /// The keys that may exist.
    keys: BTreeSet<Vec<u8>>,
    steps: usize,
    /// After the faults a node was lost, so the small one is needed, and has got more memory.
    is_small_node_enlarged: bool,
}

impl Tenant {
    pub(crate) fn on_done(&mut self, operations: &[Operation]) {
        if let [Operation::Delete { key }] = operations {
            self.keys.remove(key);
        }
    }

    /// Deletes an old value if it has `count` of them, and else puts a new one.
    fn next(&mut self, count: u64, plan: &RunPlan) -> Operation {
        if self.puts >= count {
            self.tag += 1;
            self.puts = 0;
        }
        self.steps += 1;
        if self.keys.len() as u64 >= count {
            // Several of the oldest in turn, because the delete of the first may be on its way.
            let key = self.keys.iter().take(OPEN_MAX).cycle().nth(self.steps % OPEN_MAX);
            return Operation::Delete { key: key.cloned().unwrap_or_default() };
        }
        let keys = (0..).map(|salt| format!("{:04}.{:03}{{m{salt}}}", self.tag, self.puts).into_bytes());
        // A small node then has the memory for either half, but not for both.
        let is_halved = plan.restarts_small_node() && plan.seed % 4 == 3;
        let group = if is_halved { self.puts % 2 } else { self.tag % u64::from(plan.groups) };
        let mut keys = keys.filter(|key| u64::from(slots::group_of_key(key, plan.groups)) == group);
        let key = keys.next().unwrap_or_default();
        let mut value = key.clone();
        value.resize(VALUE_BYTES as usize, b'_');
        self.puts += 1;
        self.keys.insert(key.clone());
        Operation::Put { key, value }
    }
}

impl World {
    pub(crate) fn tenant_step(&mut self) -> Checked {
        if !self.clients_active {
            return Ok(());
        }
        let (now_us, client) = (self.now_us(), self.plan.load.clients);
        let step_us = if self.are_faults_over() { self.calm_step_us() } else { STEP_US };
        self.events.after(step_us * self.load_divisor(), Event::Tenant);
        self.tenant.is_small_node_enlarged |=
            self.are_faults_over() && self.nodes.iter().any(|node| node.lost.is_some());
        self.checkers.weigh_data(now_us)?;
        if now_us.is_multiple_of(REPLAY_CHECK_US) {
            for (node_index, node) in self.nodes.iter().enumerate() {
                self.allowance(node_index)
                    .map_or(Ok(()), |allowance| self.checkers.memory.check_replay(node_index, node, allowance))?;
            }
        }
        if self.clients[client].open.len() >= OPEN_MAX || self.plan.tenant_rests(now_us) {
            return Ok(());
        }
        let operation = self.tenant.next(self.plan.tenant_bytes(now_us) / VALUE_BYTES, &self.plan);
        self.submit(client, vec![operation], Freshness::LINEARIZABLE, None)
    }

    /// After the faults the tenant writes no faster than the slowest disk can follow, with time left for its snapshots.
    fn calm_step_us(&self) -> u64 {
        let slowest_us = self.plan.disk.write_us * self.plan.disk_percent.iter().max().unwrap_or(&100) / 100;
        (2 * slowest_us).next_multiple_of(STEP_US).max(CALM_STEP_US)
    }

    /// Why the load must go on: the tenant has not deleted what it had too much.
    pub(crate) fn why_tenant_is_not_done(&self) -> Option<String> {
        let (count, wanted) = (self.tenant.keys.len() as u64, self.plan.tenant_bytes(self.now_us()) / VALUE_BYTES);
        (count > wanted).then(|| format!("the tenant has {count} values, and cannot get down to {wanted}"))
    }

    /// Once a second: notes whether a node truly lacks memory or space.
    pub(super) fn note_shortage(&mut self) -> Checked {
        let now_us = self.now_us();
        let has_no_limit = self.allowance(0).is_none() && self.volume_bytes(0).is_none();
        if has_no_limit || matches!(self.plan.resources.tenancy, Some(Tenancy::Fits(_))) {
            return Ok(());
        }
        self.checkers.weigh_data(now_us)?;
        let (memory_bytes, file_bytes) = self.checkers.memory.newest();
        let lacks = |(node_index, node): (usize, &SimNode)| {
            let held_bytes = memory_bytes.max(self.resident_bytes(node_index));
            node.process.is_some()
                && (self.allowance(node_index).is_some_and(|allowance| held_bytes > allowance.budget_bytes / 3 * 2)
                    || self
                        .volume_bytes(node_index)
                        .is_some_and(|bytes| !shortage::fits(&self.plan, node.shards(), file_bytes, bytes)))
        };
        if self.nodes.iter().enumerate().any(lacks) {
            self.checkers.chronicle.hinder(Cause::Resources, now_us - 1_000_000, 1_000_000);
            self.prober.short_at_us = now_us;
        }
        Ok(())
    }

    /// The resident memory that a node's host sees. Until the node is healed, it stays as it was when the faults ended.
    pub(super) fn resident_bytes(&self, node: usize) -> u64 {
        let at_us = self.now_us().min(self.plan.faults_until_us);
        if self.nodes[node].is_healed { 0 } else { self.plan.resident_bytes(node, at_us) }
    }

    /// The memory of a node now; `None` if it has no budget. A budget that the data may exceed grows in the last stage, but a
    /// small node stays small while no other is lost.
    pub(crate) fn allowance(&self, node: usize) -> Option<Allowance> {
        let (resources, is_over) = (&self.plan.resources, self.stage == Stage::Unlimited);
        let mut budget_bytes = *resources.budget_bytes.get(node)?;
        match resources.tenancy {
            None if is_over => budget_bytes = AMPLE_BYTES,
            Some(Tenancy::Outgrows(small)) if small == node && self.tenant.is_small_node_enlarged => budget_bytes *= 2,
            _ => {}
        }
        let is_lowered = self.nodes[node].has_lowered_budget && !is_over;
        budget_bytes /= if is_lowered { 2 } else { 1 };
        // Every other seed has large machines, so that only the budget holds the nodes.
        let is_tight = is_lowered || self.plan.seed % 2 == 1;
        Some(Allowance { budget_bytes, limit_bytes: if is_tight { budget_bytes / 4 * 5 } else { 0 }, is_lowered })
    }
}
