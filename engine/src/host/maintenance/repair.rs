//! The host's part of a repair: it decides whether a damaged log is discarded, and carries out the steps of `data_dir`.

use std::cell::{Cell, RefCell};
use std::io;
use std::path::PathBuf;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use ringraft_wal::glommio::GlommioDisk;
use tracing::{error, info, warn};

use crate::config::{Repair, ValidNodeConfig};
use crate::data_dir::disk::{self, OnDisk};
use crate::data_dir::{Layout, ShardDirectories, Step, Task, next_steps};
use crate::exit;
use crate::host::HostError;
use crate::shard::{RepairStep, Shard};

/// The repair of one shard.
pub(in crate::host) struct HostRepair {
    pub(in crate::host) shard: u16,
    layout: Layout,
    pub(in crate::host) dirs: ShardDirectories,
    /// The thread that removes the damaged log.
    removal: RefCell<Option<JoinHandle<io::Result<()>>>>,
    /// Whether removing the damaged log has failed, and the operator was notified.
    is_stuck: Cell<bool>,
}

impl HostRepair {
    pub(in crate::host) fn new(shard: u16, config: &ValidNodeConfig) -> Self {
        let layout = config.layout();
        let dirs = layout.shard(shard, &OnDisk);
        Self { shard, layout, dirs, removal: RefCell::default(), is_stuck: Cell::new(false) }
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
        let remedy = match (config.repair, recent) {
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

    /// Does the step that the shard waits for, if there is one.
    ///
    /// # Errors
    /// The node must stop.
    pub(in crate::host) fn follow(&self, machine: &mut Shard<GlommioDisk>) -> Result<(), HostError> {
        let (shard, dirs) = (self.shard, &self.dirs);
        let Some(asked) = machine.repair_step() else { return Ok(()) };
        if asked != RepairStep::ReplaceLog && self.is_removing() {
            return Ok(());
        }
        for step in next_steps(asked.task(shard), &self.layout, &OnDisk) {
            let is_done = match &step {
                // Rename the open log through the shard's disk, which must learn the new path. It returns `false` while
                // an operation is in flight.
                Step::Rename(from, to) if *from != dirs.log => machine.disk().rename(to),
                Step::Remove(path) if !matches!(asked, RepairStep::GiveUp(_)) => {
                    self.start_removal(path.clone(), asked)
                }
                step => disk::perform(step).map(|()| true),
            };
            if !is_done.map_err(|error| self.failed(&error))? {
                return Ok(());
            }
        }
        match asked {
            RepairStep::ReplaceLog => {
                let kept = dirs.damaged.display();
                info!(shard, %kept, "all nodes have answered: the leaders fill the new log, and the damaged one is kept");
            }
            RepairStep::DiscardDamaged => info!(shard, "the repair is complete"),
            RepairStep::FreeSpace => return Ok(()),
            RepairStep::GiveUp(group) => {
                let kept = if dirs.log.exists() { "The log is unchanged" } else { "The damaged log was removed" };
                return Err(self.failed(&io::Error::other(format!(
                    "no other node has all of group {group}. {kept}: restore a backup, or see `ringraft recover`"
                ))));
            }
        }
        machine.advance_repair();
        Ok(())
    }

    /// Starts a thread that removes a damaged log, and returns `false`. If an earlier removal has failed, returns
    /// `true` instead, so that the repair goes on without it.
    fn start_removal(&self, path: PathBuf, asked: RepairStep) -> io::Result<bool> {
        let shard = self.shard;
        let remove = move || {
            disk::free_slowly(&path).ok(); // another shard may remove the same old logs
            disk::remove(&path)?;
            if asked == RepairStep::FreeSpace {
                info!(shard, "the damaged log was removed, because the repair needs its space");
            }
            Ok(())
        };
        if !self.is_stuck.get() {
            self.removal.replace(Some(thread::Builder::new().name(String::from("discard")).spawn(remove)?));
        }
        Ok(self.is_stuck.get())
    }

    fn is_removing(&self) -> bool {
        let mut removal = self.removal.borrow_mut();
        if let Some(Ok(Err(error))) = removal.take_if(|thread| thread.is_finished()).map(JoinHandle::join) {
            let dir = self.dirs.damaged.display();
            warn!(shard = self.shard, %error, folder = %dir, "cannot remove the damaged log: remove it yourself");
            self.is_stuck.set(true);
        }
        removal.is_some()
    }
}
