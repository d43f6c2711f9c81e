//! Carries out the steps that `engine/src/data_dir` names, and crashes between any two. Also writes a node's small files.
//!
//! Invariant: it decides no step. A small file changes when its write completes, not when that begins.

use std::path::Path;

use ringraft_engine::data_dir::{Files, Step, Task, layout, next_steps};
use ringraft_engine::ports::promise_record::PromiseRecord;
use ringraft_engine::shard::RepairStep;
use ringraft_engine::shard::board::Save;

use super::World;
use super::process::{LOCK_PAUSE_US, SPACE_SEGMENTS};
use crate::checkers::{Checked, Violation};
use crate::disk::{Medium, ProcessEnding};
use crate::events::Event;
use crate::node::{LAYOUT, SimNodeState};

/// The chance of a crash at a step, in parts per million.
const AT_STEP_PER_MILLION: u32 = 40_000;
/// The chance of a crash at any other tick of a repair, in parts per million.
const AT_TICK_PER_MILLION: u32 = 15_000;
/// The interval at which the housekeeping thread checks for changes (as in production).
const ROUND_US: u64 = 200_000;
/// The maximum time to write a small file on a busy disk.
const WRITE_US_MAX: u64 = 20_000;

impl World {
    /// Gives a node an empty directory for this many shards.
    pub(super) fn make_media(&mut self, node: usize, shards: u16) {
        self.nodes[node].directory.perform(&Step::Remove(LAYOUT.data.clone()));
        self.nodes[node].repairs.clear();
        self.nodes[node].promises = PromiseRecord::default();
        self.set_shards(node, shards);
    }

    fn set_shards(&mut self, node: usize, shards: u16) {
        let sim_node = &mut self.nodes[node];
        sim_node.directory.unused.append(&mut sim_node.media);
        for shard in 0..shards {
            self.nodes[node].media.push(Medium::new(self.plan.wal_of(node, shard.into())));
            self.use_log(node, shard.into(), &LAYOUT.log(shard));
        }
    }

    /// Lets a shard use the log in a directory. That is empty if there was none.
    pub(super) fn use_log(&mut self, node: usize, shard: usize, dir: &Path) {
        let sim_node = &mut self.nodes[node];
        let id = sim_node.directory.log_in(dir);
        let id = id.unwrap_or_else(|| sim_node.directory.add_log(dir, Medium::new(self.plan.wal_of(node, shard))));
        sim_node.directory.swap(&mut sim_node.media[shard], id);
    }

    /// The task of a node that starts, if it has any step.
    pub(super) fn task_at_start(&self, node: usize) -> Option<Task> {
        let sim_node = &self.nodes[node];
        let wanted = (!sim_node.has_kept_shards).then(|| sim_node.kept.wanted_shards());
        let tasks = [Task::UndoRestore { owns_logs: true }, Task::Start { shards: sim_node.shards(), wanted }];
        let task = tasks.into_iter().find(|task| !next_steps(*task, &LAYOUT, &sim_node.directory).is_empty());
        task.or(sim_node.lacks_backup.then_some(Task::Restore))
    }

    /// Does those tasks, and then opens the shards.
    pub(crate) fn maintain(&mut self, node: usize, incarnation: u32) -> Checked {
        let sim_node = &self.nodes[node];
        if (sim_node.incarnation, sim_node.state) != (incarnation, SimNodeState::Opening)
            || sim_node.trouble.stalled_until_us == u64::MAX
        {
            return Ok(());
        }
        if sim_node.media.iter().any(Medium::is_written_to) {
            self.events.after(LOCK_PAUSE_US, Event::Maintain { node, incarnation });
            return Ok(());
        }
        while let Some(task) = self.task_at_start(node) {
            let sim_node = &mut self.nodes[node];
            sim_node.lacks_backup |= matches!(task, Task::UndoRestore { .. });
            if task == Task::Restore && !sim_node.directory.list(&LAYOUT.data).is_empty() {
                let seen = format!("nothing marks {:?}", sim_node.directory.list(&LAYOUT.data));
                return Err(Violation::new("no node starts from half a restore", seen));
            }
            if !self.carry_out(node, task)? {
                return Ok(());
            }
        }
        self.open_shards(node);
        Ok(())
    }

    /// Does the steps of a task. Returns whether the process has survived.
    pub(super) fn carry_out(&mut self, node: usize, task: Task) -> Result<bool, Violation> {
        for step in next_steps(task, &LAYOUT, &self.nodes[node].directory) {
            self.note(format_args!("n{}: {step:?}", node + 1));
            match &step {
                Step::Carry(carry) => self.nodes[node].has_kept_shards = !self.carry(node, carry)?,
                Step::SetShards(shards) => self.set_shards(node, *shards),
                Step::CopyBackup => self.copy_backup(node)?,
                Step::Remove(dir) if self.crashes(node, AT_STEP_PER_MILLION)? => {
                    let directory = &mut self.nodes[node].directory;
                    let gone = directory.list(dir).into_iter().filter(|_| self.streams.crash.chance(500_000));
                    gone.for_each(|path| directory.perform(&Step::Remove(path)));
                }
                step => self.nodes[node].directory.perform(step),
            }
            let has_failed = matches!(step, Step::Carry(_)) && self.nodes[node].has_kept_shards;
            if self.crashes(node, AT_STEP_PER_MILLION)? || has_failed {
                break;
            }
        }
        let sim_node = &mut self.nodes[node];
        let repairs = (0..sim_node.shards()).filter_map(|shard| {
            let (files, dirs) = (&sim_node.directory, LAYOUT.shard(shard, &sim_node.directory));
            let keeps_log = files.has(&dirs.new) && files.has(&dirs.log) || !files.list(&dirs.damaged).is_empty();
            (files.has(&dirs.new) || files.has(&dirs.damaged)).then_some((shard.into(), keeps_log))
        });
        sim_node.repairs = repairs.collect();
        Ok(sim_node.state != SimNodeState::Down)
    }

    /// Restores a backup without keys.
    fn copy_backup(&mut self, node: usize) -> Checked {
        self.nodes[node].directory.perform(&Step::Write(LAYOUT.data.join(layout::IDENTITY), String::new()));
        for shard in 0..self.plan.shards {
            if self.crashes(node, 300_000)? {
                return Ok(());
            }
            self.use_log(node, shard.into(), &LAYOUT.log(shard));
            self.nodes[node].media[usize::from(shard)].open(SPACE_SEGMENTS, None).expect("it is empty");
        }
        let sim_node = &mut self.nodes[node];
        sim_node.lacks_backup = false;
        sim_node.being_made = false;
        sim_node.has_identity = true;
        Ok(())
    }

    /// After a tick: does what the repair of a shard waits for.
    pub(super) fn follow_repair(&mut self, node: usize, incarnation: u32, shard: usize) -> Checked {
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        if host.server.shard().conflict().is_some() {
            return self.discard_kept_copy(node, shard);
        }
        let Some(asked) = host.server.shard_mut().repair_step() else {
            return match self.nodes[node].repairs.contains_key(&shard) {
                true => self.crashes(node, AT_TICK_PER_MILLION).map(drop),
                false => self.check_whether_healed(node, shard),
            };
        };
        if self.crashes(node, AT_STEP_PER_MILLION)? {
            return Ok(());
        }
        if let RepairStep::GiveUp(_) = asked {
            return Err(Violation::new(
                "one damaged node heals",
                format!("node {} shard {shard}: {asked:?}", node + 1),
            ));
        } else if asked == RepairStep::ReplaceLog {
            let nodes = self.newest_topology().into_iter().flat_map(|newest| newest.nodes());
            let nodes: Vec<_> = nodes.map(|node| node.id).collect();
            self.checkers.log_is_replaced(node, shard, &mut self.nodes[node], &nodes)?;
        }
        self.carry_out(node, asked.task(shard as u16))?;
        if let Some(host) = self.nodes[node].host(incarnation, shard).filter(|_| asked != RepairStep::FreeSpace) {
            host.server.shard_mut().advance_repair();
        }
        Ok(())
    }

    /// Ends the process with this chance. Returns whether it is down.
    pub(super) fn crashes(&mut self, node: usize, per_million: u32) -> Result<bool, Violation> {
        let may_crash = self.nodes[node].state != SimNodeState::Down && !self.are_faults_over();
        let random = &mut self.streams.crash;
        if may_crash && random.chance(per_million) {
            let ending = *random.pick(&[ProcessEnding::Killed, ProcessEnding::PowerLost]);
            let down_us = random.magnitude(2_000, 500_000);
            self.statistics.crashes_in_repairs += u64::from(self.nodes[node].is_damaged());
            self.note(format_args!("n{} crashes in its maintenance: {ending:?}", node + 1));
            self.end_process(node, ending, Some(down_us))?;
        }
        Ok(self.nodes[node].state == SimNodeState::Down)
    }

    /// Wakes the housekeeping thread, unless it is writing.
    pub(crate) fn wake_housekeeping(&mut self, node: usize) {
        let incarnation = self.nodes[node].incarnation;
        let thread = self.nodes[node].process.as_mut().map(|process| &mut process.housekeeping);
        if let Some(thread) = thread.filter(|thread| thread.writes.is_none()) {
            thread.round += 1;
            self.events.after(10, Event::Housekeeping { node, incarnation, round: thread.round });
        }
    }

    /// The housekeeping thread begins its next write, or sleeps.
    pub(crate) fn keep(&mut self, node: usize, round: u32) {
        let incarnation = self.nodes[node].incarnation;
        let process = self.nodes[node].process.as_mut();
        let Some(process) = process.filter(|process| process.housekeeping.round == round) else { return };
        process.housekeeping.writes = process.board.unsaved(self.plan.users).into_iter().next();
        match process.housekeeping.writes {
            Some(_) => {
                self.events.after(self.streams.host.magnitude(100, WRITE_US_MAX), Event::Kept { node, incarnation });
            }
            None => self.events.after(ROUND_US, Event::Housekeeping { node, incarnation, round }),
        }
    }

    /// Completes the housekeeping thread's current write.
    pub(crate) fn kept(&mut self, node: usize) {
        let sim_node = &mut self.nodes[node];
        let Some(process) = &mut sim_node.process else { return };
        let Some(save) = process.housekeeping.writes.take() else { return };
        process.board.on_saved(save.clone());
        match save {
            Save::Instances(others) => sim_node.others = others,
            Save::Protocol(oldest) => sim_node.protocol = Some(oldest),
            Save::Promises(record) => sim_node.promises = record,
            Save::Budget(bytes) => sim_node.budget_before = bytes,
            Save::Admission => sim_node.newcomer = false,
            Save::Drain(is_drained) => sim_node.is_drained = is_drained,
            Save::Users(access) => sim_node.access = access.text().map(|text| (access.epoch(), text.to_vec())),
            Save::Topology(topology) => sim_node.kept = topology,
        }
        self.wake_housekeeping(node);
    }
}
