//! Gives a node the number of shards that its topology wants, before the node starts.
//!
//! `data_dir` names the steps. This file checks that the machine allows the change, and reads and writes the logs.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};

use ringraft_wal::glommio::{DiskCompletions, FirstSegments, FlushMethod, OpenError, open_with};
use ringraft_wal::{Carried, FileNumber, RecordPlace, Recovered, SnapshotName};

use super::new_log::{NewLog, on_executor};
use super::repair::HostRepair;
use crate::config::memory::BUDGET_BYTES_MIN;
use crate::config::{Cpus, NodeConfig, ValidNodeConfig};
use crate::data_dir::disk::{self, OnDisk};
use crate::data_dir::layout::RESHARDING;
use crate::data_dir::{Carry, NewShard, Step, Task, next_steps};
use crate::exit;
use crate::host::HostError;
use crate::host::machine::quota;
use crate::host::startup::open::has_log;
use crate::host::supervision::service::Service;
use crate::host::threads::ShardThreads;
use crate::host::waiting::ThisThread;
use crate::identity::{self, IdentityError, NodeIdentity};
use crate::repair::{Unloaded, is_bad_block, is_damage, load_dir};
use crate::topology::Topology;

const READ_BYTES: usize = 1 << 20;

/// Changes the number of shards of a node if its topology wants another number. `report` gets a line for each step. If
/// the machine does not allow the new number, it says why, and the node keeps the old one.
///
/// # Errors
/// The new logs are complete, but cannot be put in place. The node must not start.
pub fn change_shards(config: &ValidNodeConfig, report: impl Fn(&str)) -> Result<(), HostError> {
    // Ignore a topology that is damaged or belongs to another cluster here: the start refuses it afterwards.
    let topology = Topology::read_file(&config.data_dir).ok().flatten().filter(|known| known.groups() == config.groups);
    let (layout, mut shards) = (config.layout(), config.shards);
    let mut wanted = Some(topology.as_ref().map_or(shards, Topology::wanted_shards));
    let steps = |shards, wanted| next_steps(Task::Start { shards, wanted }, &layout, &OnDisk);
    if steps(shards, wanted).is_empty() {
        return Ok(());
    }
    let _lock = identity::lock(&layout.data)?;
    if layout.obstacle(&OnDisk) != Some(RESHARDING) {
        NodeIdentity::check(config)?;
    }
    identity::record_start(config)?;
    let has_copies = topology.as_ref().is_some_and(|known| known.nodes().len() > 1 && known.replication_factor() > 1);
    let failed = |error| IdentityError::Io { action: "change the shards of", path: layout.wal.clone(), error };
    let _alive = Service::keep_alive();
    // The last process may have been killed between a step and its flush.
    disk::flush(&layout.data).and_then(|()| disk::flush(&layout.wal)).map_err(failed)?;
    while let next @ [_, ..] = &steps(shards, wanted)[..] {
        for step in next {
            match step {
                Step::Carry(carry) => {
                    report(&format!("note: the cluster changes to {} shard(s): writing new logs", carry.shards));
                    if let Err(cause) = write_logs(config, carry.clone(), has_copies) {
                        let result = if carry.is_resumed { "old logs unread" } else { &format!("{shards} shard(s)") };
                        report(&format!(
                            "warning: this node keeps its {result}, because {cause}. Fix that, and restart the node"
                        ));
                        wanted = None;
                        break;
                    }
                }
                Step::SetShards(number) => {
                    shards = *number;
                    wanted = topology.as_ref().map(Topology::wanted_shards);
                    config
                        .wal_dir
                        .iter()
                        .chain([&layout.data])
                        .try_for_each(|dir| identity::set_shards(dir, shards))?;
                    report(&format!("note: this node has {shards} shard(s) now"));
                }
                step => disk::perform(step).map_err(failed)?,
            }
        }
    }
    Ok(())
}

fn write_logs(config: &ValidNodeConfig, carry: Carry, has_copies: bool) -> Result<(), String> {
    let next = (NodeConfig { shards: carry.shards, cpus: Cpus(Vec::new()), ..NodeConfig::clone(config) }).validate();
    let next = next.map_err(|error| error.to_string())?;
    check_machine(config, &next)?;
    on_executor(config, async move || {
        let mut logs = Vec::new();
        for shard in 0..carry.sources.len() as u16 {
            logs.push(recover(&next, &carry, shard, has_copies).await?);
        }
        check_space(&next.wal_directory(), carry.needed_bytes(&logs, &next.wal(0)))?;
        for shard in carry.new_shards(next.groups, &logs) {
            write_log(shard, &carry, &logs, &next).await?;
        }
        disk::flush(&next.wal_directory()).map_err(|error| error.to_string())
    })
}

fn check_machine(config: &ValidNodeConfig, next: &ValidNodeConfig) -> Result<(), String> {
    let (budget_bytes, needed_bytes) = (config.memory_budget_bytes(), BUDGET_BYTES_MIN * u64::from(next.shards));
    if next.shards > config.shards && (1..needed_bytes).contains(&budget_bytes) {
        return Err(format!("they need a memory budget of {} MiB (memory_bytes_max)", needed_bytes >> 20));
    }
    let mut logs = (0..config.shards).map(|shard| config.layout().log(shard));
    if let Some(log) = logs.find(|log| log.is_symlink() || disk::check_movable(log).is_err()) {
        let name = log.display();
        return Err(format!(
            "{name} is a link or a mount point, and all shards must be directories of one file system"
        ));
    }
    for address in (config.shards..next.shards).map(|shard| next.listen_address(shard)) {
        // Only a port that is in use counts as an obstacle. After a power outage the machine may not have its address
        // yet, and the start waits for that.
        let bound = address.to_socket_addrs().into_iter().flatten().next().map(ringraft_net::connection::listener);
        if bound.is_some_and(|bound| bound.is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)) {
            return Err(format!("another process listens on {address}"));
        }
    }
    let threads = ShardThreads::start(next, next.io_backend, |_, _| async { Ok(()) });
    threads.and_then(ShardThreads::join).map_err(|error| error.to_string())
}

/// Reads an old log. `None` if it is discarded.
async fn recover(
    config: &ValidNodeConfig,
    carry: &Carry,
    shard: u16,
    has_copies: bool,
) -> Result<Option<Recovered>, String> {
    let Some(dir) = &carry.sources[usize::from(shard)] else {
        let only_copy = || format!("the log of shard {shard} is marked for repair, and no other node has its groups");
        return (has_copies || carry.is_resumed).then_some(None).ok_or_else(only_copy);
    };
    let may_discard = |damage: &str| HostRepair::new(shard, config).allow(damage, exit::DATA_CORRUPT, config).is_ok();
    match read_log(config, dir, shard, carry.mixes_sources()).await {
        Ok(recovered) => Ok(Some(recovered)),
        Err(Unloaded { text, is_damage: true }) if carry.is_resumed || has_copies && may_discard(&text) => Ok(None),
        Err(Unloaded { text, .. }) => Err(text),
    }
}

async fn read_log(
    config: &ValidNodeConfig,
    dir: &Path,
    shard: u16,
    with_snapshots: bool,
) -> Result<Recovered, Unloaded> {
    if !has_log(dir) {
        return Err(Unloaded { text: format!("{} holds no log", dir.display()), is_damage: false });
    }
    let (wal, completions) = (config.wal(shard), DiskCompletions::of_host(|| {}, &ThisThread));
    let opened = open_with(FirstSegments::IfThereIsSpace, dir, &wal, FlushMethod::Fdatasync, completions, &|_| {});
    let opened = opened.await.map_err(|error| Unloaded {
        text: error.to_string(),
        is_damage: matches!(&error, OpenError::Recovery { error, .. } if is_damage(error))
            || matches!(&error, OpenError::Io { operation: "read", error, .. } if is_bad_block(error)),
    })?;
    opened.disk.close().await;
    if with_snapshots {
        // A memory budget of one byte makes this verify the snapshots without keeping their content.
        load_dir(dir, &opened.recovered, config, 1, |_| true, |_, _| {})?;
    }
    Ok(opened.recovered)
}

fn check_space(dir: &Path, needed_bytes: u64) -> Result<(), String> {
    let Some(found) = rustix::fs::statvfs(dir).ok().filter(|found| found.f_blocks > 0) else { return Ok(()) };
    let free_bytes = (found.f_bavail * found.f_frsize).min(quota::bytes_left(dir).unwrap_or(u64::MAX));
    if free_bytes < needed_bytes {
        let (needed, free) = (needed_bytes.div_ceil(1 << 20), free_bytes >> 20);
        return Err(format!("the new logs need {needed} MiB in {}, which has {free} MiB free", dir.display()));
    }
    Ok(())
}

/// Writes the directory of one new shard.
async fn write_log(
    NewShard { shard, dir, records, repair_sign }: NewShard,
    carry: &Carry,
    logs: &[Option<Recovered>],
    config: &ValidNodeConfig,
) -> Result<(), String> {
    let mut log = NewLog::create(&dir, config.wal(shard).hurried()).await?;
    for records in records.chunk_by(|one, other| one.0 == other.0) {
        let source = carry.sources[records[0].0].clone().unwrap_or_default();
        let mut from = OldLog { dir: source, segment: None, bytes: Vec::new() };
        for &(_, record) in records {
            match record {
                Carried::Entry(entry) => from.read(entry),
                Carried::Mark(group, mark) => from.link(SnapshotName { group, index: mark.index }, &dir),
                Carried::Beginning(..) | Carried::HardState(..) => Ok(()),
            }
            .map_err(|error| format!("{}: {error}", from.dir.display()))?;
            log.append(record, &from.bytes).await?;
        }
    }
    let groups = logs.iter().flatten().flat_map(|log| &log.groups);
    log.finish(groups.map(|(group, found)| (*group, found.first_uncommitted_index()))).await?;
    let signed = repair_sign.map_or(Ok(()), |sign| disk::perform(&Step::CreateDirectory(sign)));
    signed.and_then(|()| disk::flush(&dir)).map_err(|error| format!("{}: {error}", dir.display()))
}

/// The files of an old shard.
struct OldLog {
    dir: PathBuf,
    /// The segment that was read last, and the offset at which that ended.
    segment: Option<(FileNumber, BufReader<File>, u64)>,
    /// The entry that was read last.
    bytes: Vec<u8>,
}

impl OldLog {
    fn read(&mut self, record: RecordPlace) -> io::Result<()> {
        let (_, mut reader, offset) = match self.segment.take().filter(|(file, ..)| *file == record.file) {
            Some(open) => open,
            None => (
                record.file,
                BufReader::with_capacity(READ_BYTES, File::open(self.dir.join(record.file.to_string()))?),
                0,
            ),
        };
        reader.seek_relative(record.offset.cast_signed() - offset.cast_signed())?;
        self.bytes.resize(record.bytes, 0);
        reader.read_exact(&mut self.bytes)?;
        self.segment = Some((record.file, reader, record.offset + record.bytes as u64));
        Ok(())
    }

    /// Hard-links a snapshot file into a new directory. A missing file is skipped, because a log can do without an
    /// older snapshot.
    fn link(&self, snapshot: SnapshotName, dir: &Path) -> io::Result<()> {
        let (from, to) = (self.dir.join(snapshot.to_string()), dir.join(snapshot.to_string()));
        if from.exists() { fs::hard_link(from, to) } else { Ok(()) }
    }
}
