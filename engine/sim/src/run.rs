//! One run: the phases, from an empty cluster to the last comparison.
//!
//! ```text
//!   start --> faults and load --> heal a majority, and then all (liveness.rs) --> lift the limits
//!         --> all nodes get one number of shards --> load with the handicap alone
//!         --> load until all have caught up --> dead machines are made up for (deaths.rs) --> calls end
//!         --> members settle (settle.rs) --> converge --> read everything --> a backup --> watches end --> compare
//! ```
//!
//! Invariant: each phase ends within a bounded simulated time, or the run has found a violation of liveness.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;
use ringraft_net::wire::{Operation, OperationResult};

use crate::checkers::excused::Excused;
use crate::checkers::log_replay::{self, Replayed};
use crate::checkers::staleness;
use crate::checkers::watches::LoggedChanges;
use crate::checkers::{
    Checked, Violation, catch_up, commands, disk_logs, holders, leaders, listings, locks, pipelines,
};
use crate::events::Event;
use crate::history::CallOutcome;
use crate::linearizability;
use crate::nemesis::{self, FaultAction};
use crate::node::{Lost, Process};
use crate::plan::{RunPlan, Sequel};
use crate::statistics::Statistics;
use crate::trace::TraceMode;
use crate::world::load::{self, Freshness};
use crate::world::{World, probes};

/// The result of a run.
#[derive(Clone, Debug)]
pub struct RunOutcome {
    /// The violated property, if any.
    pub violation: Option<Violation>,
    /// Hash of everything that happened.
    pub trace_hash: u64,
    /// The last trace lines, if lines were kept.
    pub lines: Vec<String>,
    /// Counts.
    pub statistics: Statistics,
}

/// The events that the faults of a random plan may take under the whole load.
const FAULT_EVENTS_MAX: u64 = 120_000;
/// The load continues until every replica has caught up, which it must within this.
const CATCH_UP_US: u64 = 60_000_000;
/// A node with a handicap is watched for this long, once it has had the time to lose its groups.
const WATCH_US: u64 = 8_000_000;
/// Replicas must agree within this time after faults and load end.
const CONVERGE_US: u64 = 30_000_000;
/// New writes and reads must succeed within this.
const PROBE_US: u64 = 15_000_000;
/// Rounds of probes.
const PROBES_MAX: usize = 3;
/// The interval between checks for the end of a phase.
const STEP_US: u64 = 50_000;

/// Runs a plan with the nemesis, or with the actions of a scenario.
#[must_use]
pub(crate) fn run(plan: RunPlan, script: &[(u64, FaultAction)], mode: TraceMode, excused: &mut Excused) -> RunOutcome {
    let mut world = World::new(plan, mode);
    let violation = phases(&mut world, script).err();
    if let Some(violation) = &violation {
        let text = violation.to_string();
        world.note(format_args!("violation: {text}"));
    }
    (0..world.plan.nodes).for_each(|node| world.count_reads(node));
    excused.add(&world.checkers.excused);
    let mut statistics = std::mem::take(&mut world.statistics);
    statistics.simulated_us = world.now_us();
    statistics.events = world.trace.events();
    statistics.entries = world.checkers.archive().count();
    RunOutcome {
        violation,
        trace_hash: world.trace.digest(),
        lines: world.trace.lines().cloned().collect(),
        statistics,
    }
}

fn phases(world: &mut World, script: &[(u64, FaultAction)]) -> Checked {
    begin(world, script);
    world.judge_single_fault()?;
    world.run_until(world.plan.faults_until_us)?;
    judge_deposed(world)?;
    world.events.after(0, Event::Probes);
    if !world.plan.is_scenario {
        world.judge_majority()?;
    }
    world.judge_all()?;
    world.lift_limits()?;
    world.finish_resharding()?;
    judge_leaders(world)?;
    catch_up(world)?;
    world.judge_deaths()?;
    world.clients_active = false;
    end_of_calls(world)?;
    world.settle()?;
    converge(world, false)?;
    probe(world)?;
    world.demand_backup()?;
    world.end_of_lockers()?;
    converge(world, true)?;
    end_of_watches(world)?;
    world.checkers.compare(&world.nodes)?;
    compare(world)
}

fn begin(world: &mut World, script: &[(u64, FaultAction)]) {
    for node in 0..world.plan.founders {
        let delay_us = world.streams.host.below(100_000);
        world.start_after(node, delay_us);
    }
    for client in 0..world.plan.load.clients {
        let delay_us = world.streams.host.below(500_000);
        world.events.after(delay_us, Event::ClientAsk { client, generation: 0 });
    }
    world.events.at(1_000_000, Event::Check);
    if world.plan.has_pipelines() {
        world.events.at(0, Event::Pipelines);
    }
    if world.plan.scripts {
        world.events.at(0, Event::Scripts);
    }
    if world.plan.backups {
        world.events.at(1_000_000, Event::Backups { timer: 0 });
    }
    if !world.watchers.is_empty() || !world.lockers.is_empty() {
        world.events.at(0, Event::Watchers);
    }
    if !world.plan.is_scenario {
        world.events_max = FAULT_EVENTS_MAX;
    }
    let plan = format!("{:?}", world.plan);
    world.note(format_args!("{plan}"));
    world.clear_handicap();
    if let Some(handicapped) = world.plan.handicapped {
        world.events.at(handicapped.from_us, Event::Act(FaultAction::Handicap));
    }
    let resources = &world.plan.resources;
    if resources.tenancy.is_some() {
        world.events.at(500_000, Event::Tenant);
    }
    if world.plan.members.is_some() || world.plan.resharding_pause_us.is_some() {
        world.events.at(world.plan.faults_from_us, Event::Operator);
    }
    if world.plan.users {
        world.events.at(world.plan.faults_from_us, Event::Users);
    }
    if script.is_empty() {
        world.interrupt_first_starts();
        for (at_us, action) in nemesis::script_of_clocks(&world.plan) {
            world.events.at(at_us, Event::Act(action));
        }
        world.events.at(world.plan.faults_from_us, Event::Nemesis);
    }
    for (at_us, action) in script.iter().chain(&nemesis::script_of_shortage(&world.plan)) {
        world.events.at(*at_us, Event::Act(*action));
    }
}

/// Runs until a deserted leader that was deposed has caught up with every leader that it reaches, while its log stays
/// small and its link broken.
fn judge_deposed(world: &mut World) -> Checked {
    let desertion = world.plan.resources.desertion.filter(|desertion| desertion.sequel != Sequel::Stays);
    let Some(desertion) = desertion else { return Ok(()) };
    let (node, _) = world.plan.deserted_and_successor(desertion.group);

    let installed = |world: &World| -> u64 {
        world.nodes[node].process.iter().flat_map(Process::shards).map(Shard::snapshots_installed).sum()
    };

    let until_us = world.now_us() + CONVERGE_US;
    loop {
        let (committed, installed_before) = (catch_up::commits(&world.nodes), installed(world));
        world.run_until(world.now_us() + 2_000_000)?;

        // A full log takes no entries, but can keep up for a while by one snapshot after the other.
        let by_snapshots = (installed(world) > installed_before).then(|| format!("node {} needs snapshots", node + 1));
        let reaches = |leader| !world.network.is_blocked(node, leader) && !world.network.is_blocked(leader, node);
        let lags = catch_up::what_lags_at(node, &world.nodes, &committed, reaches);
        let Some(reason) = lags.or(by_snapshots) else { return Ok(()) };
        if world.now_us() >= until_us {
            world.describe_leaders();
            return Err(Violation::new("stale entries do not keep a log full", reason));
        }
    }
}

/// Lets the handicap outlast the other faults, and checks who leads then.
fn judge_leaders(world: &mut World) -> Checked {
    let Some(handicapped) = world.plan.handicapped else { return Ok(()) };
    let mut leaders = leaders::Leaders::default();
    world.run_until(world.now_us() + leaders::HAND_OVER_US / 2)?; // a rolling restart may go on
    // The last steps of a fault may begin after the others have ended.
    let hindered_until_us = world.checkers.chronicle.hindered_until_us(world.now_us(), world.now_us());
    let from_us = hindered_until_us.unwrap_or(world.now_us()) + leaders::HAND_OVER_US / 2;
    while world.now_us() < from_us {
        world.run_until(from_us.min(world.now_us() + STEP_US))?;
        if let Some(node) = handicapped.node {
            leaders.kept_group(node, &world.nodes, world.now_us());
        }
    }
    while world.now_us() < from_us + WATCH_US {
        world.run_until(world.now_us() + STEP_US)?;
        leaders.observe(handicapped, &world.nodes, world.now_us());
    }
    leaders.check(handicapped).inspect_err(|_| world.describe_leaders())?;
    world.end_handicap();
    Ok(())
}

/// Goes on with the load until every replica has caught up.
fn catch_up(world: &mut World) -> Checked {
    let until_us = world.now_us() + CATCH_UP_US;
    loop {
        world.switch_strangers_off()?;
        let committed = catch_up::commits(&world.nodes);
        world.run_until(world.now_us() + 1_000_000)?;
        let lags = catch_up::who_lags(&world.plan, &world.nodes, &committed);
        let Some(reason) = lags.or_else(|| world.why_tenant_is_not_done()) else { return Ok(()) };
        if world.now_us() >= until_us {
            world.describe_leaders();
            return Err(Violation::new("a replica gets back under load", reason));
        }
    }
}

/// Every call ends, by its deadline at the latest.
fn end_of_calls(world: &mut World) -> Checked {
    let timeout_us = world.plan.load.request_timeout_us + 2_000_000;
    let until_us = world.now_us() + timeout_us;
    while world.clients.iter().any(|client| !client.open.is_empty()) {
        // A probe may take longer than the calls of the load.
        let open: Vec<usize> = world.clients.iter().flat_map(|client| client.overdue(world.now_us())).collect();
        if world.now_us() >= until_us && !open.is_empty() {
            return Err(Violation::new("every call ends", format!("still open after their deadlines: calls {open:?}")));
        }
        world.run_until(world.now_us() + STEP_US)?;
    }
    Ok(())
}

/// Checks the watches against the log, and waits until they have all of it.
fn end_of_watches(world: &mut World) -> Checked {
    if !world.plan.has_watchers() {
        return Ok(());
    }
    let (until_us, mut logs) = (world.now_us() + CONVERGE_US, BTreeMap::new());
    for group in 0..world.plan.groups {
        let replayed = log_replay::replay(group, world.checkers.archive().entries(group), world.plan.limits)?;
        logs.insert(group, LoggedChanges::of(group, &replayed));
    }
    loop {
        let mut lacks = Vec::new();
        for own in world.watchers.values() {
            lacks.push(own.record.check(&logs)?);
            if let Some(listing) = &own.listing {
                lacks.push(listings::check(&own.record.prefix, &listing.messages, &logs)?);
            }
        }
        let Some(lacks) = lacks.into_iter().flatten().next() else { return converge(world, true) };
        if world.now_us() >= until_us {
            return Err(Violation::new("a watch goes on", lacks));
        }
        world.run_until(world.now_us() + 10 * STEP_US)?;
    }
}

/// Waits until all live replicas agree and every group has a leader. Until every group was `written` to, a leader may
/// have a stalled disk: it cannot notice that without a write.
fn converge(world: &mut World, written: bool) -> Checked {
    let until_us = world.now_us() + CONVERGE_US;
    loop {
        world.switch_strangers_off()?; // one may have been restarted since
        let Some(reason) = world.why_not_converged(written) else { return Ok(()) };
        if world.now_us() >= until_us {
            return Err(Violation::new("convergence after faults end", reason));
        }
        world.run_until(world.now_us() + STEP_US)?;
    }
}

impl World {
    /// Why the replicas do not agree yet, if they do not.
    fn why_not_converged(&self, written: bool) -> Option<String> {
        for (node_index, node) in self.nodes.iter().enumerate() {
            let excused = node.lost.is_some() || !node.may_start();
            if !node.is_well() && !excused {
                return Some(format!("node {} does not run: {:?}", node_index + 1, node.state));
            }
            let is_all_sound = self.nodes.iter().all(|node| node.lost.is_none() || node.is_burnt());
            if is_all_sound && node.process.iter().flat_map(Process::shards).any(Shard::needs_operator) {
                return Some(format!("node {} calls for an operator, and nothing is left to do", node_index + 1));
            }
        }
        let may_wait = |group: &u32| written || !self.is_led_by_a_lost_node(*group);
        (0..self.plan.groups).filter(may_wait).find_map(|group| self.why_not_equal(group))
    }

    fn is_led_by_a_lost_node(&self, group: u32) -> bool {
        let lost = self.nodes.iter().filter(|node| node.lost.is_some());
        let shards = lost.filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        let mut views = shards.flat_map(Shard::group_views);
        views.any(|view| view.group == group && view.role == ringraft_raft::Role::Leader)
    }

    fn why_not_equal(&self, group: u32) -> Option<String> {
        let running = self.nodes.iter().enumerate().filter(|(_, node)| node.is_well());
        let views: Vec<_> = running
            .filter_map(|(node_index, node)| Some((node_index, node.process.as_ref()?)))
            .flat_map(|(node_index, process)| process.shards().map(move |shard| (node_index, shard)))
            .flat_map(|(node_index, shard)| shard.group_views().map(move |view| (node_index, view)))
            .filter(|(_, view)| view.group == group)
            .collect();
        let Some((leader, first)) = views.iter().find(|(_, view)| view.role == ringraft_raft::Role::Leader) else {
            return Some(format!("group {group} has no leader"));
        };
        for (node_index, view) in &views {
            let same = view.last == first.last
                && view.commit_index == first.last.index
                && view.last_applied == first.last.index
                && view.durable_index == first.last.index
                && view.state_hash == first.state_hash
                && view.serving;
            if !same {
                let (one, other) = (leader + 1, node_index + 1);
                let followers = self.followers_of(*leader, group);
                return Some(format!(
                    "group {group}: node {one} leads with {first:?}, node {other} has {view:?}; it sees {followers}"
                ));
            }
        }
        None
    }

    /// What a leader knows of its followers, for the report.
    fn followers_of(&self, node: usize, group: u32) -> String {
        let shards = self.nodes[node].process.iter().flat_map(Process::shards);
        let groups = shards.flat_map(|shard| shard.status().groups);
        groups.filter(|status| status.group == group).map(|status| format!("{:?}", status.followers)).collect()
    }
}

/// A separate client writes once to every group and reads every key. It retries writes with an unknown outcome, as a
/// real client would: a leader with a slow disk may step down during the write.
fn probe(world: &mut World) -> Checked {
    let mut asked = Vec::new();
    for group in 0..world.plan.groups {
        let key = probes::key_of(group, &world.plan);
        asked.push(vec![Operation::Put { key, value: format!("probe of group {group}").into_bytes() }]);
    }
    for (_, keys) in load::all_keys(&world.plan.load.clone()) {
        asked.push(keys.into_iter().map(|key| Operation::Get { key }).collect());
    }
    for _ in 0..PROBES_MAX {
        asked = probe_once(world, asked)?;
    }
    asked.first().map_or(Ok(()), |call| {
        let text = format!("of unknown outcome {PROBES_MAX} times: {call:?}");
        Err(Violation::new("service after faults end", text))
    })
}

/// The operation to retry in the next round. It gets a new value, because values identify calls.
fn marked(operation: &Operation) -> Operation {
    let mut operation = operation.clone();
    if let Operation::Put { value, .. } = &mut operation {
        value.push(b'+');
    }
    operation
}

/// Submits all requests and waits. Returns those with an unknown outcome.
fn probe_once(world: &mut World, asked: Vec<Vec<Operation>>) -> Result<Vec<Vec<Operation>>, Violation> {
    let client = world.plan.load.clients;
    let deadline_us = world.now_us() + PROBE_US;
    let first = world.history.calls.len();
    for operations in asked {
        world.submit(client, operations, Freshness::LINEARIZABLE, Some(deadline_us))?;
    }
    while !world.clients[client].open.is_empty() && world.now_us() < deadline_us + 1_000_000 {
        world.run_until(world.now_us() + STEP_US)?;
    }
    let mut again = Vec::new();
    for call in &world.history.calls[first..] {
        match call.ended.as_ref().map(|ended| &ended.outcome) {
            Some(CallOutcome::Done { .. }) => {}
            Some(CallOutcome::Unknown) => again.push(call.operations.iter().map(marked).collect()),
            _ => {
                let text = format!("not done in time: {call:?}");
                world.describe_leaders();
                return Err(Violation::new("service after faults end", text));
            }
        }
    }
    Ok(again)
}

/// Reads the logs back from the disks, replays the committed entries and checks all replies against them.
fn compare(world: &mut World) -> Checked {
    let archive = world.checkers.archive();
    let sound = |node: &crate::node::SimNode| node.is_well() && node.lost != Some(Lost::Damaged);
    let mut sound_nodes = 0;
    for (node_index, node) in world.nodes.iter_mut().enumerate().filter(|(_, node)| sound(node)) {
        sound_nodes += 1;
        let shards = node.process.iter().flat_map(Process::shards); // a running node has all shards
        for (shard, medium) in shards.zip(&mut node.media) {
            disk_logs::check(node_index, medium, shard.group_views(), archive)?;
        }
    }
    if sound_nodes == 0 {
        return Err(Violation::new("the plan", "no sound node is left"));
    }
    let mut logs: BTreeMap<u32, Replayed> = BTreeMap::new();
    for group in 0..world.plan.groups {
        let replayed = log_replay::replay(group, archive.entries(group), world.plan.limits)?;
        world.checkers.compare_states(group, &replayed)?;
        world.checkers.backups.compare(group, &replayed)?;
        logs.insert(group, replayed);
    }
    log_replay::compare(&world.history, &logs)?;
    commands::check(&world.commands.calls, &logs)?;
    let judge = locks::Judge { plan: &world.plan, chronicle: &world.checkers.chronicle };
    locks::check(&world.commands.calls, &logs, &judge)?;
    locks::check_absolute_times(&logs, &judge)?;
    let attempts: Vec<_> = world.lockers.values().flat_map(|locker| &locker.attempts).collect();
    holders::check(&attempts, &logs, &judge)?;
    compare_reads(world, &logs)?;
    pipelines::check(&world.pipelines.all, &world.history, &logs)?;
    if world.plan.scripts {
        world.checkers.scripts.check_progress()?;
    }
    staleness::check(&world.history, &world.bounded, world.plan.slowest_clock_percent())?;
    check_linearizability(world, &logs)
}

/// Checks the final read of every key against the log at the read's position. A call with an unknown outcome may still
/// have written after that.
fn compare_reads(world: &World, logs: &BTreeMap<u32, Replayed>) -> Checked {
    let prober = world.plan.load.clients as u32;
    for call in world.history.calls.iter().filter(|call| call.client == prober) {
        let Some(CallOutcome::Done { position, results }) = call.ended.as_ref().map(|ended| &ended.outcome) else {
            continue;
        };
        for (operation, result) in call.operations.iter().zip(results) {
            let (Operation::Get { key }, OperationResult::Value(found)) = (operation, result) else { continue };
            let group = ringraft_net::slots::group_of_key(key, world.plan.groups);
            let expected = logs.get(&group).and_then(|log| log.value_at(key, position.index));
            if found.as_ref() != expected {
                let key = String::from_utf8_lossy(key);
                let text = format!("key {key} reads {found:?} in the end, its log says {expected:?}");
                return Err(Violation::new("acknowledged is never lost", text));
            }
        }
    }
    Ok(())
}

/// The answers of all clients fit one order of their calls.
fn check_linearizability(world: &mut World, logs: &BTreeMap<u32, Replayed>) -> Checked {
    let unfinished = world.history.calls.iter().filter(|call| call.ended.is_none()).count() as u64;
    let restarted = world.clients.iter().any(|client| client.generation > 0);
    if unfinished > 0 && !restarted {
        let text = format!("{unfinished} calls of clients that never stopped have no end");
        return Err(Violation::new("every call ends", text));
    }
    let now_us = world.now_us();
    log_replay::resolve(&mut world.history, logs, now_us)?;
    log_replay::add_flushes(&mut world.history, &world.commands.calls, logs, now_us);
    let summary = linearizability::check(&world.history);
    let summary = summary.map_err(|violation| Violation::new("linearizability", violation.to_string()))?;
    world.statistics.undecided += summary.undecided as u64;
    Ok(())
}
