//! Builds a shard from its directory: recovers the WAL and loads the groups, or begins a repair.
//!
//! Invariants:
//! - A log is created only while the node is being created, or for a repair: a node that lost its log must not come back
//!   empty.
//! - A new node listens only when the logs of all its shards are durable.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ringraft_net::tls::Mode;
use ringraft_wal::glommio::{DiskCompletions, FirstSegments, FlushMethod, OpenError, Opened, measure_with};
use ringraft_wal::opening::OpenProgress;
use ringraft_wal::{Recovered, RecoveryError};
use tracing::{info, warn};

use super::load;
use crate::config::{FlushMethod as FlushSetting, ValidNodeConfig};
use crate::data_dir::Task;
use crate::data_dir::disk::{OnDisk, check_movable};
use crate::exit;
use crate::host::machine::clock;
use crate::host::machine::sharing;
use crate::host::maintenance::repair::HostRepair;
use crate::host::supervision::watchdog::TurnCounter;
use crate::host::waiting::{ThisThread, sleep};
use crate::host::{HostError, NodeContext};
use crate::identity::finish_creation;
use crate::repair::{Unloaded, is_bad_block, is_damage};
use crate::shard::{Shard, ShardSettings};

/// Rounds of the start-up test that chooses the flush method.
const MEASURE_ROUNDS: usize = 64;

/// While a start waits for the previous process's writes, it logs once per this many tries: every ten seconds.
const TRIES_PER_LINE: u64 = 1_000;

/// Polling interval while waiting for the other shards to create their logs.
const OTHERS_PAUSE: Duration = Duration::from_millis(5);

/// What a shard needs to open its directory.
pub(in crate::host) struct Opening<'a> {
    pub(in crate::host) shard: u16,
    pub(in crate::host) config: &'a ValidNodeConfig,
    pub(in crate::host) node: &'a NodeContext,
    pub(in crate::host) completions: &'a DiskCompletions,
    pub(in crate::host) counter: &'a TurnCounter,
}

/// Why a shard cannot run on its log.
enum Refusal {
    /// What is damaged, and the exit code if it is not repaired.
    Damage(String, i32),
    Other(HostError),
}

impl Opening<'_> {
    /// Builds the shard from its log, or begins a repair. Returns `None` if the node is asked to stop first.
    pub(in crate::host) async fn build(&self, repair: &HostRepair) -> Result<Option<Shard>, HostError> {
        let dirs = &repair.dirs;
        repair.carry_out(Task::Open)?;
        if dirs.is_discarded(&OnDisk) {
            info!(shard = self.shard, "the log is marked for repair: the shard gets its data from the other nodes");
        } else {
            match self.load(&dirs.log).await {
                Ok(mut opened) => {
                    repair.carry_out(Task::AbandonRepair)?;
                    if let Some(shard) = &mut opened
                        && dirs.damaged.exists()
                    {
                        shard.resume_repair();
                    }
                    return Ok(opened);
                }
                Err(Refusal::Damage(damage, exit_code)) => repair.allow(&damage, exit_code, self.config)?,
                Err(Refusal::Other(error)) => return Err(error),
            }
        }
        check_movable(&dirs.log).map_err(|error| repair.failed(&error))?;
        repair.carry_out(Task::BeginRepair)?;
        let Opened { disk, recovered } =
            self.open_wal(&dirs.new).await.map_err(|error| match error.is_disk_full() {
                true => repair.no_space(&error),
                false => self.not_opened(&error),
            })?;
        let machine =
            Shard::repairing(self.settings(&recovered), self.config.wal(self.shard), recovered, Box::new(disk));
        Ok(all_logs_are_made(self.node, self.counter).await?.then_some(machine))
    }

    async fn load(&self, directory: &Path) -> Result<Option<Shard>, Refusal> {
        let Self { shard, config, node, counter, .. } = *self;
        if node.logs_to_make.load(Ordering::Relaxed) == 0 && !has_log(directory) {
            return Err(Refusal::Other(log_is_gone(shard, directory)));
        }
        let Opened { disk, recovered } = self.open_wal(directory).await.map_err(|error| match &error {
            OpenError::Recovery { error: cause, .. } if is_damage(cause) => {
                Refusal::Damage(error.to_string(), exit::DATA_CORRUPT)
            }
            OpenError::Io { operation: "read", error: cause, .. } if is_bad_block(cause) => {
                Refusal::Damage(error.to_string(), exit::CANNOT_START)
            }
            _ => Refusal::Other(self.not_opened(&error)),
        })?;
        if !all_logs_are_made(node, counter).await.map_err(Refusal::Other)? {
            return Ok(None);
        }
        let loaded = match load::load_snapshots(shard, config, &recovered, counter, &node.stop, || self.give_way()) {
            _ if node.stop.load(Ordering::Relaxed) => return Ok(None),
            Ok(loaded) => loaded,
            Err(Unloaded { text, is_damage: true }) => {
                disk.close().await;
                return Err(Refusal::Damage(text, exit::DATA_CORRUPT));
            }
            Err(Unloaded { text: reason, .. }) => {
                return Err(Refusal::Other(HostError::Start { shard, reason, exit_code: exit::DATA_CORRUPT }));
            }
        };
        Shard::from_log(self.settings(&recovered), config.wal(shard), recovered, loaded, Box::new(disk))
            .map(Some)
            .map_err(|error| {
                Refusal::Other(HostError::Start { shard, reason: error.to_string(), exit_code: exit::CANNOT_START })
            })
    }

    /// Pauses the start briefly if other processes want this core. Only a restarting node with at least two peers does
    /// so, because only then can the cluster serve without it meanwhile.
    fn give_way(&self) {
        if self.node.logs_to_make.load(Ordering::Relaxed) == 0 && self.node.board().topology().nodes().len() > 2 {
            sharing::give_way();
        }
    }

    fn not_opened(&self, error: &OpenError) -> HostError {
        let exit_code = match error {
            OpenError::Recovery { error, .. } => match **error {
                RecoveryError::Geometry { .. } => exit::USAGE,
                RecoveryError::Identity { .. } => exit::IDENTITY_MISMATCH,
                _ => exit::DATA_CORRUPT,
            },
            OpenError::Locked { .. } => exit::LOCKED,
            _ => exit::CANNOT_START,
        };
        HostError::Start { shard: self.shard, reason: error.to_string(), exit_code }
    }

    async fn open_wal(&self, directory: &Path) -> Result<Opened, OpenError> {
        let Self { shard, config, counter, .. } = *self;
        let on_progress = |progress: OpenProgress<'_>| {
            counter.fetch_add(1, Ordering::Relaxed);
            if let OpenProgress::Waiting { file, tries } = progress
                && tries % TRIES_PER_LINE == 1
            {
                warn!(shard, file, "waiting: the disk has not finished the writes of an earlier process of this node");
            }
        };
        let wal = config.wal(shard);
        let method = match config.flush_method {
            FlushSetting::Fdatasync => FlushMethod::Fdatasync,
            FlushSetting::Dsync => FlushMethod::DsyncWrite,
            FlushSetting::Auto => {
                let not_made =
                    |error| OpenError::Io { operation: "create the directory", path: directory.to_owned(), error };
                std::fs::create_dir_all(directory).map_err(not_made)?;
                match measure_with(Some(&ThisThread), directory, wal.block_bytes, MEASURE_ROUNDS, &on_progress).await {
                    Ok(measured) => measured.better(),
                    Err(error) if error.is_disk_full() => {
                        warn!(shard, %error, "flushes are not measured because the disk is full: using fdatasync (flush_method)");
                        FlushMethod::Fdatasync
                    }
                    Err(error) => return Err(error),
                }
            }
        };
        let is_new_node = self.node.logs_to_make.load(Ordering::Relaxed) > 0;
        let first_segments = if is_new_node { FirstSegments::Required } else { FirstSegments::IfThereIsSpace };
        let started = Instant::now();
        let opened = ringraft_wal::glommio::open_with(
            first_segments,
            directory,
            &wal,
            method,
            self.completions.clone(),
            &|progress| {
                on_progress(progress);
                self.give_way();
            },
        )
        .await?;
        let seconds = started.elapsed().as_secs_f64();
        let live = || opened.recovered.groups.values().flat_map(|group| &group.entries);
        let (entries, bytes) = (live().count(), live().map(|entry| u64::from(entry.length)).sum());
        let rate = load::gigabytes_per_second(bytes, seconds);
        let directory = directory.display();
        info!(shard, ?method, entries, bytes, seconds, gigabytes_per_second = rate, %directory, "the write-ahead log is open");
        for note in &opened.recovered.notes {
            info!(shard, %note, "recovery");
        }
        Ok(opened)
    }

    fn settings(&self, log: &Recovered) -> ShardSettings {
        let Self { shard, config, node, .. } = *self;
        let (topology, initial) = (Arc::clone(node.board().topology()), node.initial.clone());
        let mut settings = config.shard_settings(shard, topology, initial, clock::incarnation());
        settings.shared = Arc::clone(&node.shared);
        settings.log_id = log.log_id();
        settings.promises = node.board().promises().clone();
        settings.security.random = (config.tls == Mode::Require).then_some(random as fn() -> u64);
        settings
    }
}

/// If the node is being created, waits until every shard has its log. Returns `false` if the node should stop.
async fn all_logs_are_made(node: &NodeContext, counter: &TurnCounter) -> Result<bool, HostError> {
    if node.logs_to_make.load(Ordering::Acquire) == 0 {
        return Ok(true);
    }
    // The counter starts at the number of shards plus one, so the last shard to arrive sees 2 and finishes the
    // creation.
    if node.logs_to_make.fetch_sub(1, Ordering::AcqRel) == 2 {
        finish_creation(&node.data_directory)?;
        node.logs_to_make.store(0, Ordering::Release);
    }
    while node.logs_to_make.load(Ordering::Acquire) > 0 {
        if node.stop.load(Ordering::Relaxed) {
            return Ok(false);
        }
        counter.fetch_add(1, Ordering::Relaxed); // a sign of life: the watchdog checks the awaited shard separately
        sleep(OTHERS_PAUSE).await;
    }
    Ok(true)
}

/// Whether any log file exists. Detecting damage is left to recovery.
pub(in crate::host) fn has_log(directory: &Path) -> bool {
    let Ok(mut entries) = std::fs::read_dir(directory) else { return false };
    entries.any(|entry| {
        entry.is_ok_and(|entry| {
            let name = entry.file_name();
            name == ringraft_wal::meta::FILE_NAME || Path::new(&name).extension().is_some_and(|last| last == "segment")
        })
    })
}

fn log_is_gone(shard: u16, directory: &Path) -> HostError {
    let reason = format!(
        "{}: the write-ahead log is missing, but this node was created before. If the node has a wal_dir, add that \
         setting. Otherwise mount or restore the directory, or replace the node (ringraft join --replace). Only if the \
         cluster has never served, delete the data directories of all its nodes and start them with --init",
        directory.display()
    );
    HostError::Start { shard, reason, exit_code: exit::DATA_CORRUPT }
}

/// An unpredictable number from the operating system.
fn random() -> u64 {
    let mut bytes = [0; 8];
    let filled = rustix::rand::getrandom(&mut bytes, rustix::rand::GetRandomFlags::empty());
    assert_eq!(filled, Ok(bytes.len()), "getrandom always fills a buffer this small");
    u64::from_ne_bytes(bytes)
}
