//! The operator: adds, removes and replaces nodes during load and faults, and changes the number of shards and the
//! replication factor.
//!
//! The operator sends the frames of `ringraft join` and `ringraft remove` to the apparent leader of group 0. It retries
//! until it succeeds, because replies get lost, leaders change and nodes die.
//!
//! ```text
//!   add, replace:  data directory with some node's topology -> retry until granted -> the new node is started
//!   remove:        retry until granted -> the node drains, learns that it was removed, and stops
//!   burnt:         the machine and its disk are gone -> replace or remove; or sleep, and remove it in the end
//!   refused:       retry; if too few nodes would be left, lower the factor first, as the refusal says
//! ```
//!
//! Invariants: one change is requested at a time. A removed or destroyed node never returns under its id. No machine is
//! destroyed while the cluster relies on the previous one (`plan/members.rs`).

use std::collections::VecDeque;
use std::sync::Arc;

use ringraft_engine::ports::clients::ConnectionId;
use ringraft_engine::shard::Shard;
use ringraft_engine::topology::Topology;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, AdminCommand, AdminRefusal, AdminReply, AdminRequest};
use ringraft_raft::Role;

use super::World;
use crate::checkers::{Checked, Violation};
use crate::disk::{Medium, ProcessEnding};
use crate::events::Event;
use crate::nemesis::{FaultAction, OperatorTask};
use crate::node::{Lost, Process, SimNodeState};
use crate::plan::{self, FACTOR_MAX, RunPlan};
use crate::random::Random;

/// The operator's current task, with node indexes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Job {
    Add {
        new: usize,
    },
    Remove {
        old: usize,
    },
    Replace {
        old: usize,
        new: usize,
    },
    /// Asks for another number of shards; with 0, for the end of such a change.
    Reshard {
        shards: u16,
    },
    Factor {
        factor: u32,
    },
}

/// An admin request in flight.
#[derive(Debug)]
struct PendingRequest {
    node: usize,
    incarnation: u32,
    connection: ConnectionId,
    received: Vec<u8>,
    until_us: u64,
}

/// The operator.
#[derive(Debug)]
pub(crate) struct Operator {
    pub(super) random: Random,
    /// Indexes of the nodes that are meant to stay.
    members: Vec<usize>,
    /// The replication factor that was granted last.
    pub(super) factor: u32,
    tasks: VecDeque<OperatorTask>,
    next_task_us: u64,
    job: Option<Job>,
    /// A job that waits for the end of a change of the number of shards, of which the operator did not know.
    postponed: Option<Job>,
    /// The jobs that follow the present one at once.
    next_jobs: Vec<Job>,
    pending: Option<PendingRequest>,
    correlation: u32,
    /// When it next asks for another number of shards, or restarts a node for that.
    pub(super) next_resharding_us: u64,
    pub(super) has_had_break: bool,
}

/// Group 0 lives in this shard.
const CONTROL_SHARD: usize = 0;
/// The timeout after which the operator retries a request.
const TIMEOUT_US: u64 = 6_000_000;
/// The chance that a removal in progress is hidden from one node.
const MISLED_PER_MILLION: u32 = 400_000;
/// The share of its tasks that change the replication factor, in a plan that has such changes.
const FACTOR_PER_MILLION: u32 = 400_000;
/// The share of its tasks in which it sleeps through the death of a machine, in a plan that has such deaths.
const SLEEP_PER_MILLION: u32 = 300_000;
/// What the refusal of a change says if it would hurt now. After the last one, a lower factor may help.
const HARMS: [&str; 4] = ["lost the majority", "nodes that work", "no room for", "node(s) would work"];
/// The minimum interval between the operator's steps.
const STEP_US: u64 = 150_000;

impl Operator {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        Self {
            random: Random::stream(plan.seed, "operator"),
            members: (0..plan.founders).collect(),
            factor: plan.replication_factor,
            tasks: VecDeque::new(),
            next_task_us: plan.faults_from_us,
            job: None,
            postponed: None,
            next_jobs: Vec::new(),
            pending: None,
            correlation: 0,
            has_had_break: false,
            next_resharding_us: plan.faults_from_us,
        }
    }

    /// Queues a task from a script.
    pub(crate) fn task(&mut self, task: OperatorTask) {
        self.tasks.push_back(task);
    }

    /// Whether no task is in progress or queued.
    pub(crate) fn is_idle(&self) -> bool {
        self.job.is_none() && self.postponed.is_none() && self.next_jobs.is_empty() && self.tasks.is_empty()
    }

    /// Whether the operator waits for the answer to a request about the number of shards.
    pub(super) fn asks_for_shards(&self) -> bool {
        matches!(self.job, Some(Job::Reshard { .. }))
    }

    /// Draws something to do, now and then.
    fn think(&mut self, plan: &RunPlan, now_us: u64) {
        let Some(members) = &plan.members else { return };
        if now_us < self.next_task_us || members.jobs.iter().all(|weight| *weight == 0) {
            return;
        }
        self.next_task_us = now_us + self.random.waiting_us(members.pause_us);
        if members.has_deaths && self.random.chance(SLEEP_PER_MILLION) {
            return self.tasks.push_back(OperatorTask::Sleep);
        }
        if members.changes_factor && self.random.chance(FACTOR_PER_MILLION) {
            let factor = self.random.between(members.floor as u64, FACTOR_MAX.into());
            return self.tasks.push_back(OperatorTask::Factor(factor as u32));
        }

        let all = [OperatorTask::Add, OperatorTask::Remove, OperatorTask::Replace, OperatorTask::ReplaceBurnt];
        if let Some(drawn) = self.random.weighted(&members.jobs) {
            self.tasks.push_back(all[drawn]);
        }
    }
}

impl World {
    /// The newest topology that any process knows. A node with other shards sees a change in it that has ended.
    pub(crate) fn newest_topology(&self) -> Option<&Arc<Topology>> {
        let shards = self.nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        shards.map(Shard::topology).max_by_key(|topology| (topology.epoch(), topology.next_shards().is_none()))
    }

    /// Takes one step: starts a task, or sends or retries its request.
    pub(crate) fn operator(&mut self) -> Checked {
        let now_us = self.now_us();
        let pause_us = STEP_US + self.operator.random.below(2 * STEP_US);
        self.events.after(pause_us, Event::Operator);
        if let Some(pending) = &self.operator.pending {
            let waits = now_us < pending.until_us && self.nodes[pending.node].is(pending.incarnation);
            if waits {
                return Ok(());
            }
            self.hang_up();
        }
        let is_resharding = self.restart_for_shards()?;
        if self.operator.job.is_none() {
            self.operator.job = self.shards_to_ask_for(is_resharding).map(|shards| Job::Reshard { shards });
        }
        if self.operator.job.is_none() && !is_resharding {
            self.resume_job()?;
        }
        if self.operator.job.is_none() && self.operator.postponed.is_none() {
            self.operator.job = self.operator.next_jobs.pop();
        }
        if self.operator.job.is_none() && self.operator.postponed.is_none() && !is_resharding {
            if !self.are_faults_over() {
                self.operator.think(&self.plan, now_us);
            }
            if let Some(task) = self.operator.tasks.pop_front() {
                self.begin_job(task)?;
            }
        }
        if let Some(job) = self.operator.job {
            self.ask(job);
        }
        Ok(())
    }

    /// Takes up the postponed job, with a new directory for the node that is to join.
    fn resume_job(&mut self) -> Checked {
        let Some(newest) = self.newest_topology().map(Arc::clone) else { return Ok(()) };
        self.operator.job = self.operator.postponed.take();
        if let Some(Job::Add { new } | Job::Replace { new, .. }) = self.operator.job
            && self.nodes[new].shards() != newest.shards()
        {
            self.end_process(new, ProcessEnding::PowerLost, None)?;
            self.nodes[new].has_identity = false;
            self.make_dir(new, newest);
        }
        Ok(())
    }

    /// Starts a task, if it is allowed.
    fn begin_job(&mut self, task: OperatorTask) -> Checked {
        let Some(newest) = self.newest_topology().map(Arc::clone).filter(|_| self.has_begun()) else { return Ok(()) };
        let members = self.living_members();
        let floor = self.plan.members.as_ref().map_or(1, |members| members.floor);
        let new = self.nodes.iter().position(|node| !node.born);
        let may_burn = |node: usize| self.nodes[node].lost.is_none() || newest.removed().contains(&(node as u64 + 1));
        let one_burns = task != OperatorTask::ReplaceBurnt
            || (members.len() >= 3
                && (0..self.plan.groups).all(|group| self.can_lose_one(group))
                && (0..self.plan.nodes).all(may_burn));
        // Removing the newest node moves its replicas back to their former nodes. Its death hits moves that are under way.
        let newest_goes =
            matches!(task, OperatorTask::Remove | OperatorTask::Sleep) && self.operator.random.chance(500_000);
        let old = members.last().copied().filter(|_| newest_goes).unwrap_or_else(|| self.somebody(&members));
        let job = match (task, new) {
            (OperatorTask::Sleep, _) if self.may_lose_machine() => {
                self.note(format_args!("n{} dies, and nobody acts", old + 1));
                return self.burn(old);
            }
            (OperatorTask::Sleep, _) => None,
            (OperatorTask::Factor(factor), _) => {
                let is_allowed = factor <= self.operator.factor || factor as usize <= members.len();
                is_allowed.then_some(Job::Factor { factor })
            }
            (OperatorTask::Remove, _) => (members.len() > floor).then_some(Job::Remove { old }),
            (OperatorTask::ReplaceBurnt, _) if members.len() > 3 && self.operator.random.chance(500_000) => {
                one_burns.then_some(Job::Remove { old })
            }
            (OperatorTask::Add, Some(new)) => Some(Job::Add { new }),
            (OperatorTask::Replace | OperatorTask::ReplaceBurnt, Some(new)) => {
                one_burns.then_some(Job::Replace { old, new })
            }
            (_, None) => None,
        };
        let Some(job) = job else { return Ok(()) };
        self.note(format_args!("operator: {task:?}, {job:?}"));
        self.operator.job = Some(job);
        if let Job::Add { new } | Job::Replace { new, .. } = job {
            self.make_dir(new, newest);
        }
        if task == OperatorTask::ReplaceBurnt {
            self.burn(old)?;
        }
        Ok(())
    }

    /// The nodes that are meant to stay, and whose machines exist.
    pub(super) fn living_members(&self) -> Vec<usize> {
        self.operator.members.iter().copied().filter(|node| !self.nodes[*node].is_burnt()).collect()
    }

    /// Whether a group survives the loss of any member. It may have dropped the last destroyed machine before its
    /// successor votes.
    pub(super) fn can_lose_one(&self, group: u32) -> bool {
        let committed = self.checkers.committed_members(group);
        committed.members().into_iter().all(|lost| committed.has_quorum(|member| member != lost))
    }

    /// Lets the operator remove the machines that have died while it slept. Returns their number.
    pub(super) fn wake_operator(&mut self) -> u64 {
        let dead: Vec<usize> =
            self.operator.members.iter().copied().filter(|node| self.nodes[*node].is_burnt()).collect();
        self.operator.next_jobs.extend(dead.iter().map(|old| Job::Remove { old: *old }));
        dead.len() as u64
    }

    /// Picks a member, often the leader of group 0.
    pub(super) fn somebody(&mut self, members: &[usize]) -> usize {
        let leader = self.control_leader().filter(|leader| members.contains(leader));
        let any = *self.operator.random.pick(members);
        leader.filter(|_| self.operator.random.chance(350_000)).unwrap_or(any)
    }

    pub(crate) fn control_leader(&self) -> Option<usize> {
        let leads = |node_index: &usize| {
            let node = &self.nodes[*node_index];
            let mut views = node.process.iter().flat_map(Process::shards).flat_map(Shard::group_views);
            let stays_paused = node.state == SimNodeState::Paused && self.keeps_faults(*node_index);
            !stays_paused && views.any(|view| view.group == 0 && view.role == Role::Leader)
        };
        (0..self.nodes.len()).find(leads)
    }

    /// The data directory of a node that is to join.
    fn make_dir(&mut self, new: usize, topology: Arc<Topology>) {
        let instance = self.operator.random.number() | 1;
        self.make_media(new, topology.shards());
        let sim_node = &mut self.nodes[new];
        sim_node.born = true;
        sim_node.instance = instance;
        sim_node.kept = topology;
        if self.operator.random.chance(150_000) {
            self.start_after(new, 1_000); // start before the cluster has replied
        }
    }

    /// Destroys a machine and its disk.
    pub(super) fn burn(&mut self, node: usize) -> Checked {
        self.statistics.nodes_burnt += 1;
        self.checkers.before_death(&self.nodes, self.events.now_us());
        self.end_process(node, ProcessEnding::PowerLost, None)?;
        let sim_node = &mut self.nodes[node];
        sim_node.lost = Some(Lost::Burnt);
        sim_node.refused = Some(String::from("it burnt down"));
        sim_node.media.iter_mut().for_each(Medium::wipe);
        Ok(())
    }

    /// Sends the task's request to a running node, usually the leader of group 0.
    fn ask(&mut self, job: Job) {
        let running: Vec<usize> =
            (0..self.nodes.len()).filter(|node| self.nodes[*node].state == SimNodeState::Running).collect();
        if running.is_empty() {
            return;
        }
        let any = *self.operator.random.pick(&running);
        let asks_leader = self.operator.random.chance(800_000);
        let leader = self.control_leader().filter(|leader| asks_leader && running.contains(leader));
        let node = leader.unwrap_or(any);
        let (number, addresses) = (
            |node_index: usize| node_index as u64 + 1,
            |node_index| plan::addresses(node_index, self.nodes[node_index].shards()),
        );
        let request = match job {
            Job::Add { new } => AdminRequest::AddNode {
                node: number(new),
                addresses: addresses(new),
                instance: self.nodes[new].instance,
            },
            Job::Reshard { shards: 0 } => AdminCommand::EndResharding.request(),
            Job::Reshard { shards } => AdminCommand::BeginResharding(shards).request(),
            Job::Factor { factor } => AdminCommand::ReplicationFactor(factor).request(),
            Job::Remove { old } => AdminRequest::RemoveNode { node: number(old) },
            Job::Replace { old, new } => AdminRequest::ReplaceNode {
                old: number(old),
                node: number(new),
                addresses: addresses(new),
                instance: self.nodes[new].instance,
            },
        };
        self.operator.correlation += 1;
        let (mut bytes, mut received) = (Vec::new(), ReceiveBuffer::new());
        request.append_frame(&mut bytes, self.operator.correlation);
        received.extend(&bytes);
        let (incarnation, until_us) = (self.nodes[node].incarnation, self.now_us() + TIMEOUT_US);
        let Some(host) = self.nodes[node].host(incarnation, CONTROL_SHARD) else { return };
        let shard = host.server.shard_mut();
        let Some(connection) = shard.clients().open() else { return };
        shard.client_bytes(connection, &mut received).expect("a good frame is taken");
        self.operator.pending = Some(PendingRequest { node, incarnation, connection, received: Vec::new(), until_us });
        self.raise(node, CONTROL_SHARD);
    }

    fn hang_up(&mut self) {
        let Some(PendingRequest { node, incarnation, connection, .. }) = self.operator.pending.take() else { return };
        if let Some(host) = self.nodes[node].host(incarnation, CONTROL_SHARD) {
            host.server.shard_mut().clients().close(connection);
        }
    }

    /// Reads a node's reply to the operator, if there is one. The reply may get lost.
    pub(crate) fn operator_receives(&mut self, node: usize) -> Checked {
        let Some(pending) = self.operator.pending.as_mut().filter(|pending| pending.node == node) else {
            return Ok(());
        };
        let Some(host) = self.nodes[node].host(pending.incarnation, CONTROL_SHARD) else { return Ok(()) };
        let mut bytes = Vec::new();
        host.server.shard_mut().clients().take_outgoing(pending.connection, &mut bytes);
        pending.received.extend_from_slice(&bytes);
        let Ok(Some(answer)) = frame::parse(&pending.received, &Limits::CLIENT) else { return Ok(()) };
        let correlation = self.operator.correlation;
        if answer.kind != FrameKind::AdminReply || answer.correlation != correlation {
            return Err(Violation::new("operators are answered", format!("with a {:?} frame", answer.kind)));
        }
        let reply = wire::view_admin_reply(answer.head);
        let reply = reply.map_err(|error| Violation::new("operators are answered", error.to_string()))?;
        self.hang_up();
        if self.operator.random.chance(100_000) {
            return Ok(()); // the reply is lost; the operator retries
        }
        self.answered(node, reply)
    }

    /// Whether `node` rightly refuses a new node, because the number of shards has changed since its directory was made.
    fn refuses_old_dir(&self, node: usize, job: Job, message: &str) -> bool {
        let (Job::Add { new } | Job::Replace { new, .. }) = job else { return false };
        let (made, shards) = (self.nodes[new].shards(), self.nodes[node].shards());
        made != shards && message.contains(&format!("{made} addresses, but every node of this cluster has {shards} "))
    }

    fn answered(&mut self, node: usize, reply: AdminReply) -> Checked {
        let Some(job) = self.operator.job else { return Ok(()) };
        match reply {
            AdminReply::Topology { text, .. } => {
                let topology = Topology::decode(text.as_bytes());
                let topology = topology.map_err(|error| Violation::new("operators are answered", error.to_string()))?;
                self.granted(job);
                // Removing a replacement that is joining brings the old node back. It is not meant to stay.
                let mut staying =
                    topology.nodes().iter().filter(|node| node.is_placeable()).map(|node| node.id.0 as usize - 1);
                self.operator.job =
                    staying.find(|node| !self.operator.members.contains(node)).map(|old| Job::Remove { old });
                Ok(())
            }
            AdminReply::NotLeader { .. } | AdminReply::Moved { .. } => Ok(()),
            // The cluster is not healthy. An earlier attempt may have been granted all the same.
            AdminReply::Refused { code: AdminRefusal::Pending | AdminRefusal::NotAllowed, .. }
                if matches!(job, Job::Reshard { .. }) =>
            {
                self.operator.job = None;
                Ok(())
            }
            AdminReply::Refused { code: AdminRefusal::TimedOut | AdminRefusal::Pending, .. } => Ok(()),
            AdminReply::Refused { message, .. }
                if message.contains("allows no other change") || self.refuses_old_dir(node, job, &message) =>
            {
                self.operator.postponed = self.operator.job.take();
                Ok(())
            }
            AdminReply::Refused { message, .. } if HARMS.iter().any(|harm| message.contains(harm)) => {
                self.on_harmful(job, &message);
                Ok(())
            }
            other => Err(Violation::new("operators may do what is allowed", format!("{job:?}: {other:?}"))),
        }
    }

    /// Handles the refusal of a change that would hurt now. The operator tries again, so a refusal that outlasts its cause
    /// keeps the changes from ending.
    fn on_harmful(&mut self, job: Job, message: &str) {
        self.note(format_args!("operator: refused, {job:?}: {message}"));
        self.statistics.changes_refused += 1;

        // Only if too few nodes are left for good does it lower the factor.
        let leaving = if let Job::Remove { old } = job { Some(old) } else { None };
        let left = self.living_members().into_iter().filter(|node| Some(*node) != leaving).count() as u32;
        if message.contains(HARMS[3]) && left < self.operator.factor {
            self.operator.next_jobs.push(job);
            self.operator.job = Some(Job::Factor { factor: left });
        }
    }

    fn granted(&mut self, job: Job) {
        self.note(format_args!("operator: granted, {job:?}"));
        self.operator.job = None;
        let (new, old) = match job {
            Job::Reshard { .. } => (None, None),
            Job::Factor { factor } => {
                self.operator.factor = factor;
                (None, None)
            }
            Job::Add { new } => (Some(new), None),
            Job::Remove { old } => (None, Some(old)),
            Job::Replace { old, new } => (Some(new), Some(old)),
        };
        if let Job::Remove { .. } = job
            && self.operator.random.chance(MISLED_PER_MILLION)
        {
            // The node leaves a few reports later. By then, a node that does not know of that should lead.
            let for_us = self.operator.random.between(6, 20) * self.plan.report_us;
            self.events.after(1, Event::Act(FaultAction::Mislead { for_us }));
        }
        if let Some(old) = old {
            self.operator.members.retain(|member| *member != old);
            if self.nodes[old].is_burnt() {
                let victim = new.unwrap_or_else(|| *self.operator.random.pick(&self.operator.members));
                self.damage_during_removal(victim);
            }
            self.statistics.nodes_removed += 1;
        }
        if let Some(new) = new {
            self.operator.members.push(new);
            self.statistics.nodes_added += 1;

            // It has lowered the factor only for lack of nodes.
            if old.is_none() && self.operator.factor < self.plan.replication_factor {
                self.operator.tasks.push_front(OperatorTask::Factor(self.operator.factor + 1));
            }
            if self.nodes[new].state == SimNodeState::Down {
                let delay_us = self.operator.random.magnitude(1_000, 500_000);
                self.start_after(new, delay_us);
            }
        }
    }
}
