//! The host's part of a repair: it decides whether a damaged log is given up, and moves the folders when the shard asks.

use std::cell::{Cell, RefCell};
use std::io;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use ringraft_wal::glommio::GlommioDisk;
use tracing::{error, info, warn};

use super::HostError;
use crate::config::{Repair, ValidNodeConfig};
use crate::exit;
use crate::repair::ShardFolders;
use crate::shard::{RepairStep, Shard};

/// The repair of one shard.
pub(super) struct HostRepair {
    pub(super) shard: u16,
    pub(super) folders: ShardFolders,
    /// The thread that removes the damaged log.
    discarding: RefCell<Option<JoinHandle<io::Result<()>>>>,
    /// Its files were removed early, for their space.
    has_freed_space: Cell<bool>,
}

impl HostRepair {
    pub(super) fn new(shard: u16, config: &ValidNodeConfig) -> Self {
        let folders = ShardFolders::of(&config.wal_directory(), shard);
        Self { shard, folders, discarding: RefCell::default(), has_freed_space: Cell::new(false) }
    }

    /// Decides about a log that is damaged.
    ///
    /// # Errors
    /// The node stops with `exit_code`, because it may not give the log up by itself.
    pub(super) fn allow(&self, damage: &str, exit_code: i32, config: &ValidNodeConfig) -> Result<(), HostError> {
        let wal_dir = config.wal_dir.as_ref().map_or_else(String::new, |path| format!(" --wal-dir {}", path.display()));
        let command = format!("run `ringraft repair {}{wal_dir}` and start the node", config.data_dir.display());
        let recent = self.folders.since_repair().filter(|since| *since < Duration::from_millis(config.repair_pause_ms));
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

    /// The error for a folder that a repair cannot use.
    pub(super) fn failed(&self, error: &io::Error) -> HostError {
        if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) {
            return self.no_space(error);
        }
        let reason = format!("cannot repair {}: {error}", self.folders.log.display());
        HostError::Start { shard: self.shard, reason, exit_code: exit::DATA_CORRUPT }
    }

    /// The error for a disk that cannot even hold an empty log beside the damaged one.
    pub(super) fn no_space(&self, error: &dyn std::fmt::Display) -> HostError {
        let reason = format!(
            "the repair has no space for its own files: {error}. Free a few MiB. If all other nodes are well, you may remove a segment file of \
             the damaged log in {}",
            self.folders.log.display()
        );
        HostError::Start { shard: self.shard, reason, exit_code: exit::CANNOT_START }
    }

    /// Does the step that the shard waits for, if there is one.
    ///
    /// # Errors
    /// The node must stop.
    pub(super) fn follow(&self, machine: &mut Shard<GlommioDisk>) -> Result<(), HostError> {
        let (shard, folders) = (self.shard, &self.folders);
        match machine.repair_step() {
            Some(RepairStep::ReplaceLog) => {
                let is_replaced = self.replace_log(machine.disk()).map_err(|error| self.failed(&error))?;
                if is_replaced {
                    let kept = folders.damaged.display();
                    info!(shard, %kept, "all nodes have answered: the leaders fill the new log, and the damaged one is kept");
                    machine.advance_repair();
                }
            }
            Some(RepairStep::DiscardDamaged) => {
                if let Some(discarded) = self.discard() {
                    let discarded = discarded.and_then(|()| folders.remove_damaged());
                    if let Err(error) = discarded {
                        warn!(shard, %error, folder = %folders.damaged.display(), "cannot remove the damaged log: remove it yourself");
                    }
                    info!(shard, "the repair is complete");
                    machine.advance_repair();
                }
            }
            Some(RepairStep::GiveUp(group)) => {
                let kept = if folders.log.exists() { "The log is unchanged" } else { "The damaged log was removed" };
                folders.abandon();
                return Err(self.failed(&io::Error::other(format!(
                    "no other node has all of group {group}. {kept}: restore a backup, or see `ringraft recover`"
                ))));
            }
            Some(RepairStep::FreeSpace) if !self.has_freed_space.get() => {
                if folders.new.exists() {
                    folders.set_aside().map_err(|error| self.failed(&error))?;
                }
                if let Some(discarded) = self.discard() {
                    self.has_freed_space.set(true);
                    match discarded {
                        Ok(()) => info!(shard, "the damaged log was removed, because the repair needs its space"),
                        Err(error) => {
                            warn!(shard, %error, folder = %folders.damaged.display(), "the repair needs the space of the damaged log: remove it yourself");
                        }
                    }
                }
            }
            Some(RepairStep::FreeSpace) | None => {}
        }
        Ok(())
    }

    /// Returns `false` if the disk is busy.
    fn replace_log(&self, disk: &mut GlommioDisk) -> io::Result<bool> {
        Ok(disk.rename(&self.folders.next)?
            && self.folders.set_aside().and_then(|()| disk.rename(&self.folders.log))?)
    }

    /// Starts to remove the files of the damaged log. Returns the result once that has ended.
    fn discard(&self) -> Option<io::Result<()>> {
        let mut discarding = self.discarding.borrow_mut();
        if discarding.is_none() {
            let folders = self.folders.clone();
            match thread::Builder::new().name(String::from("discard")).spawn(move || folders.empty_damaged()) {
                Ok(thread) => *discarding = Some(thread),
                Err(error) => return Some(Err(error)),
            }
        }
        discarding.take_if(|thread| thread.is_finished()).and_then(|thread| thread.join().ok())
    }
}
