//! The host's part of a repair: it decides whether a damaged log is discarded, and carries out the steps of `data_dir`.
//!
//! The steps flush directories, and freeing a damaged log takes a second per gigabyte. So a running shard leaves them to
//! a thread, and looks for its end at each tick. It blocks only to put a new log in place, before it has any replica,
//! and to give up.

use std::cell::{Cell, RefCell};
use std::io;
use std::path::Path;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use ringraft_wal::glommio::GlommioDisk;
use tracing::{error, info, warn};

use crate::config::{Repair, ValidNodeConfig};
use crate::data_dir::disk::{self, OnDisk};
use crate::data_dir::{Layout, ShardDirectories, Step, Task, next_steps};
use crate::exit;
use crate::host::HostError;
use crate::identity::promises;
use crate::shard::{RepairStep, Shard};
use crate::topology::Topology;

/// The repair of one shard.
pub(in crate::host) struct HostRepair {
    pub(in crate::host) shard: u16,
    layout: Layout,
    pub(in crate::host) dirs: ShardDirectories,
    /// There is at most one, so that no two steps change the directories at once.
    worker: RefCell<Option<Worker>>,
    /// Whether removing the damaged log has failed, and the operator was notified.
    is_stuck: Cell<bool>,
}

/// A thread that does the step for which the shard has `asked`.
struct Worker {
    asked: RepairStep,
    thread: JoinHandle<io::Result<Outcome>>,
}

/// How far a worker has come.
enum Outcome {
    Done,
    /// The open log must be renamed, which only the shard's disk can do.
    NeedsDisk,
    /// The damaged log cannot be removed. That need not stop the node.
    NotRemoved(io::Error),
}

impl HostRepair {
    pub(in crate::host) fn new(shard: u16, config: &ValidNodeConfig) -> Self {
        let layout = config.layout();
        let dirs = layout.shard(shard, &OnDisk);
        Self { shard, layout, dirs, worker: RefCell::default(), is_stuck: Cell::new(false) }
    }

    /// Does all steps of a task for this shard.
    pub(in crate::host) fn carry_out(&self, task: fn(u16) -> Task) -> Result<(), HostError> {
        let steps = next_steps(task(self.shard), &self.layout, &OnDisk);
        steps.iter().try_for_each(disk::perform).map_err(|error| self.failed(&error))
    }

    /// Decides whether the node may discard a damaged log and repair it without an operator. `Ok` means that it may.
    ///
    /// # Errors
    /// The node stops with `exit_code`, because it may not discard the log by itself.
    pub(in crate::host) fn allow(
        &self,
        damage: &str,
        exit_code: i32,
        config: &ValidNodeConfig,
    ) -> Result<(), HostError> {
        let wal_dir = config.wal_dir.as_ref().map_or_else(String::new, |path| format!(" --wal-dir {}", path.display()));
        let command = format!("run `ringraft repair {}{wal_dir}` and start the node", config.data_dir.display());
        let recent =
            disk::since_repair(&self.dirs).filter(|since| *since < Duration::from_millis(config.repair_pause_ms));
        let keeps_copy = promises::read(&config.data_dir)?.keeps_copy(config.id, self.shard, config.shards);
        let remedy = match (config.repair, recent) {
            _ if keeps_copy => format!(
                "This log holds acknowledged writes that the other nodes have lost, so copy the data directory. `ringraft repair {}{wal_dir}` says how to discard it",
                config.data_dir.display()
            ),
            // With other nodes, only their answers show whether they have every group. The log is kept until then.
            _ if is_alone(config) => String::from(
                "The cluster has no other node to get the data from, so the log is unchanged: restore a backup",
            ),
            (Repair::Auto, None) => {
                error!(shard = self.shard, damage, "the shard is damaged: it gets its data from the other nodes");
                return Ok(());
            }
            (Repair::Auto, Some(since)) => format!(
                "This shard was repaired {} min ago (repair_pause_ms), so its disk may be failing. To repair it again, {command}",
                since.as_secs() / 60
            ),
            (Repair::Off, _) => format!("To get this shard's data from the other nodes, {command}"),
        };
        Err(HostError::Start { shard: self.shard, reason: format!("{damage}. {remedy}"), exit_code })
    }

    /// The error for a directory that a repair cannot use.
    pub(in crate::host) fn failed(&self, error: &io::Error) -> HostError {
        if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) {
            return self.no_space(error);
        }
        let reason = format!("cannot repair {}: {error}", self.dirs.log.display());
        HostError::Start { shard: self.shard, reason, exit_code: exit::DATA_CORRUPT }
    }

    /// The error for a disk that cannot even hold an empty log beside the damaged one.
    pub(in crate::host) fn no_space(&self, error: &dyn std::fmt::Display) -> HostError {
        let reason = format!(
            "the repair has no space for its own files: {error}. Free a few MiB. If all other nodes are well, you may remove a segment file of \
             the damaged log in {}",
            self.dirs.log.display()
        );
        HostError::Start { shard: self.shard, reason, exit_code: exit::CANNOT_START }
    }

    /// Goes on with the step that the shard waits for, if there is one.
    ///
    /// # Errors
    /// The node must stop.
    pub(in crate::host) fn follow(&self, machine: &mut Shard) -> Result<(), HostError> {
        let Some(asked) = machine.repair_step() else { return Ok(()) };
        if self.worker.borrow().as_ref().is_some_and(|worker| !worker.thread.is_finished()) {
            return Ok(());
        }
        if let RepairStep::GiveUp(group) = asked {
            return Err(self.give_up(group));
        }

        let is_done = self.try_step(asked, machine.disk()).map_err(|error| self.failed(&error))?;
        if !is_done || asked == RepairStep::FreeSpace {
            return Ok(());
        }

        if asked == RepairStep::ReplaceLog && !self.dirs.damaged.exists() {
            info!(shard = self.shard, "all nodes have answered: the leaders send what the log lacks");
        } else if asked == RepairStep::ReplaceLog {
            let kept = self.dirs.damaged.display();
            info!(shard = self.shard, %kept, "all nodes have answered: the leaders fill the new log, and the damaged one is kept");
        } else {
            info!(shard = self.shard, "the repair is complete");
        }
        machine.advance_repair();
        Ok(())
    }

    /// Starts a worker, or takes the outcome of the one that has ended. Returns whether the step is done.
    fn try_step(&self, asked: RepairStep, open_log: &mut GlommioDisk) -> io::Result<bool> {
        let Some(worker) = self.worker.take() else {
            let (shard, layout, may_remove) = (self.shard, self.layout.clone(), !self.is_stuck.get());
            let builder = thread::Builder::new().name(String::from("repair"));
            let thread = builder.spawn(move || work(asked, shard, &layout, may_remove))?;
            self.worker.replace(Some(Worker { asked, thread }));
            return Ok(false);
        };

        match worker.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))? {
            Outcome::NotRemoved(error) => {
                let dir = self.dirs.damaged.display();
                warn!(shard = self.shard, %error, directory = %dir, "cannot remove the damaged log: remove it yourself");
                self.is_stuck.set(true);
                Ok(false)
            }
            // The shard has asked for something else meanwhile.
            _ if worker.asked != asked => Ok(false),
            Outcome::NeedsDisk => self.replace_log(open_log),
            Outcome::Done => Ok(true),
        }
    }

    /// Puts the new log in the place of the damaged one. Returns `false` while an operation on it is in flight.
    fn replace_log(&self, open_log: &mut GlommioDisk) -> io::Result<bool> {
        for step in next_steps(Task::ReplaceLog(self.shard), &self.layout, &OnDisk) {
            if let Some(to) = new_path_of_open_log(&step, &self.dirs) {
                if !open_log.rename(to)? {
                    return Ok(false);
                }
            } else {
                disk::perform(&step)?;
            }
        }
        Ok(true)
    }

    /// Removes what the repair has made, and returns the error with which the node stops.
    fn give_up(&self, group: u32) -> HostError {
        if let Err(error) = self.carry_out(Task::AbandonRepair) {
            return error;
        }

        let kept = if self.dirs.log.exists() { "The log is unchanged" } else { "The damaged log was removed" };
        self.failed(&io::Error::other(format!(
            "no other node has all of group {group}. {kept}: restore a backup, or see `ringraft recover`"
        )))
    }
}

/// Whether the cluster has no other node, as far as this one has stored it.
fn is_alone(config: &ValidNodeConfig) -> bool {
    let topology = Topology::read_file(&config.data_dir).ok().flatten();
    topology.map_or(config.peers.0.len(), |known| known.nodes().len()) == 1
}

/// Where a step moves the log that the shard has open. A repair renames only that log and the damaged one.
fn new_path_of_open_log<'a>(step: &'a Step, dirs: &ShardDirectories) -> Option<&'a Path> {
    match step {
        Step::Rename(from, to) if *from != dirs.log => Some(to),
        _ => None,
    }
}

/// What a worker does. Unless it `may_remove`, the repair goes on without removing the damaged log.
fn work(asked: RepairStep, shard: u16, layout: &Layout, may_remove: bool) -> io::Result<Outcome> {
    let dirs = layout.shard(shard, &OnDisk);
    for step in next_steps(asked.task(shard), layout, &OnDisk) {
        if new_path_of_open_log(&step, &dirs).is_some() {
            return Ok(Outcome::NeedsDisk);
        }

        match step {
            Step::Remove(_) if !may_remove => {}
            Step::Remove(path) => {
                disk::free_slowly(&path).ok(); // another shard may remove the same old logs
                if let Err(error) = disk::remove(&path) {
                    return Ok(Outcome::NotRemoved(error));
                }
                if asked == RepairStep::FreeSpace {
                    info!(shard, "the damaged log was removed, because the repair needs its space");
                }
            }
            step => disk::perform(&step)?,
        }
    }
    Ok(Outcome::Done)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_worker_does_every_step_but_the_rename_of_the_open_log() {
        let dir = tempfile::tempdir().unwrap();
        let layout = Layout { data: dir.path().to_owned(), wal: dir.path().join("wal") };
        let dirs = layout.shard(0, &OnDisk);
        fs::create_dir_all(&dirs.log).unwrap();
        fs::create_dir_all(&dirs.new).unwrap();
        let run = |asked, may_remove| work(asked, 0, &layout, may_remove).unwrap();

        assert!(matches!(run(RepairStep::ReplaceLog, true), Outcome::NeedsDisk));
        assert!(dirs.log.exists() && dirs.new.exists());

        assert!(matches!(run(RepairStep::FreeSpace, true), Outcome::Done));
        assert!(!dirs.log.exists() && dirs.damaged.exists());

        for may_remove in [false, true] {
            assert!(matches!(run(RepairStep::DiscardDamaged, may_remove), Outcome::Done));
            assert_eq!(dirs.damaged.exists(), !may_remove);
        }
    }
}
