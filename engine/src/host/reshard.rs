//! Gives a node the number of shards that its topology wants, before the node starts.
//!
//! ```text
//!   check ports, memory, disk -> wal/shards.new/shard-N: new logs, and links to the snapshots -> the file RESHARDING
//!      -> wal/shard-N moves to wal/shards.old, and the new ones take their places -> identity.json -> RESHARDED
//! ```
//! Invariants:
//! - Until the file RESHARDING exists, the old logs are unchanged, and the next start begins again. From then on, it goes on.
//! - A new shard that would get a group of a damaged log is given up instead, if other nodes have copies to repair it from.
//!   The old logs then stay in wal/shards.old, until a start finds that no shard is being repaired.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};

use ringraft_net::slots::shard_of_group;
use ringraft_wal::glommio::{DiskCompletions, FirstSegments, FlushMethod, OpenError};
use ringraft_wal::internal::Carried;
use ringraft_wal::{FileNumber, RecordPlace, Recovered, SnapshotName};

use super::new_log::{NewLog, on_executor};
use super::repair::HostRepair;
use super::threads::ShardThreads;
use super::waiting::ThisThread;
use super::{HostError, quota};
use crate::config::memory::BUDGET_BYTES_MIN;
use crate::config::{Cpus, NodeConfig, RESHARDING, ValidNodeConfig};
use crate::identity::{self, IdentityError, NodeIdentity};
use crate::repair::{GIVEN_UP, ShardFolders, is_bad_block, is_damage};
use crate::topology::Topology;
use crate::topology::file::RESHARDED;
use crate::{durable, exit};

const NEW: &str = "shards.new";
const OLD: &str = "shards.old";
const READ_BYTES: usize = 1 << 20;

/// Changes the number of shards of a node, if its cluster has. `tell` gets a line for each step. If the machine does not
/// allow the new number, it says why, and the node keeps the old one.
///
/// # Errors
/// The new logs are complete, but cannot be put in place. The node must not start.
pub fn change_shards(config: &ValidNodeConfig, tell: impl Fn(&str)) -> Result<(), HostError> {
    // The start refuses a topology that is damaged, or of another cluster.
    let topology = Topology::read_file(&config.data_dir).ok().flatten().filter(|known| known.groups() == config.groups);
    let wanted = topology.as_ref().map(Topology::wanted_shards).filter(|shards| *shards != config.shards);
    let marker = config.data_dir.join(RESHARDING);
    let folders = [NEW, OLD].map(|name| config.wal_directory().join(name));
    if wanted.is_none() && !marker.exists() && !folders.iter().any(|folder| folder.exists()) {
        return Ok(());
    }
    let _lock = identity::lock(&config.data_dir)?;
    let failed = |error| IdentityError::Io { action: "change the shards of", path: config.wal_directory(), error };
    if !marker.exists() {
        NodeIdentity::check(config)?;
        remove(&config.wal_directory().join(NEW)).map_err(failed)?;
        if wanted.is_some() || !is_repairing(&config.wal_directory(), config.shards) {
            remove(&config.wal_directory().join(OLD)).map_err(failed)?;
        }
        let Some(shards) = wanted else { return Ok(()) };
        tell(&format!("the cluster changes to {shards} shard(s): writing new logs"));
        let has_copies = topology.is_some_and(|known| known.nodes().len() > 1 && known.replication_factor() > 1);
        if let Err(cause) = write_logs(config, shards, has_copies) {
            let own = config.shards;
            tell(&format!("warning: this node keeps its {own} shard(s), because {cause}. Mend that, and restart it"));
            return Ok(remove(&config.wal_directory().join(NEW)).map_err(failed)?);
        }
        durable::replace(&config.data_dir, RESHARDING, shards.to_string().as_bytes()).map_err(failed)?;
    }
    let shards = fs::read_to_string(&marker).and_then(|text| text.parse().map_err(io::Error::other)).map_err(failed)?;
    put_in_place(&config.wal_directory(), shards).map_err(failed)?;
    config.wal_dir.iter().chain([&config.data_dir]).try_for_each(|folder| identity::set_shards(folder, shards))?;
    fs::rename(marker, config.data_dir.join(RESHARDED)).and_then(|()| flush(&config.data_dir)).map_err(failed)?;
    tell(&format!("this node has {shards} shard(s) now"));
    Ok(())
}

/// Writes the logs of the new shards into the folder [`NEW`].
fn write_logs(config: &ValidNodeConfig, shards: u16, has_copies: bool) -> Result<(), String> {
    let next = config.with(NodeConfig { shards, cpus: Cpus(Vec::new()), ..NodeConfig::clone(config) });
    let (next, old) = (next.map_err(|error| error.to_string())?, config.clone());
    check_machine(config, &next)?;
    on_executor(config, async move || {
        let mut logs = Vec::new();
        for shard in 0..old.shards {
            logs.push(recover(&old, shard, has_copies).await?);
        }
        check_space(&next, &logs)?;
        for shard in 0..shards {
            write_log(&old, &logs, &next, shard).await?;
        }
        flush(&old.wal_directory()).map_err(|error| error.to_string())
    })
}

fn check_machine(config: &ValidNodeConfig, next: &ValidNodeConfig) -> Result<(), String> {
    let (budget_bytes, needed_bytes) = (config.memory_budget_bytes(), BUDGET_BYTES_MIN * u64::from(next.shards));
    if next.shards > config.shards && (1..needed_bytes).contains(&budget_bytes) {
        return Err(format!("they need a memory budget of {} MiB (memory_bytes_max)", needed_bytes >> 20));
    }
    for address in (config.shards..next.shards).map(|shard| next.listen_address(shard)) {
        // After a power outage, the machine may not have its address yet. The start waits for it.
        let bound = address.to_socket_addrs().into_iter().flatten().next().map(ringraft_net::internal::listener);
        if bound.is_some_and(|bound| bound.is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)) {
            return Err(format!("another process listens on {address}"));
        }
    }
    let threads = ShardThreads::start(next, next.added().io_backend, |_, _| async { Ok(()) });
    threads.and_then(ShardThreads::join).map_err(|error| error.to_string())
}

/// Reads an old log. `None` if it is given up.
async fn recover(config: &ValidNodeConfig, shard: u16, has_copies: bool) -> Result<Option<Recovered>, String> {
    let (repair, own) = (HostRepair::new(shard, config), config.wal_directory().join(format!("shard-{shard}")));
    let (folders, name) = (&repair.folders, own.display());
    if folders.log != own || folders.check_movable().is_err() {
        return Err(format!("{name} is a link or a mount point, and all shards must be folders of one file system"));
    }
    folders.finish_replacing().map_err(|error| format!("{name}: {error}"))?;
    if folders.is_given_up() {
        return Ok(None);
    }
    if !own.join(ringraft_wal::meta::FILE_NAME).exists() {
        return Err(format!("{name} holds no log"));
    }
    let (wal, completions, first) =
        (config.wal(shard), DiskCompletions::of_host(|| {}, &ThisThread), FirstSegments::IfThereIsSpace);
    let error =
        match ringraft_wal::glommio::open_with(first, &own, &wal, FlushMethod::Fdatasync, completions, &|_| {}).await {
            Ok(opened) => {
                opened.disk.close().await;
                return Ok(Some(opened.recovered));
            }
            Err(error) => error,
        };
    let is_damaged = matches!(&error, OpenError::Recovery { error, .. } if is_damage(error))
        || matches!(&error, OpenError::Io { operation: "read", error, .. } if is_bad_block(error));
    let may_repair = is_damaged && has_copies && repair.allow(&error.to_string(), exit::DATA_CORRUPT, config).is_ok();
    if may_repair { Ok(None) } else { Err(error.to_string()) }
}

fn check_space(next: &ValidNodeConfig, logs: &[Option<Recovered>]) -> Result<(), String> {
    let entries = logs.iter().flatten().flat_map(|log| log.groups.values()).flat_map(|group| &group.entries);
    let spare_bytes = u64::from(next.shards) * u64::from(next.segment_pool + 1) * next.segment_bytes;
    let needed_bytes = spare_bytes + entries.map(|entry| u64::from(entry.length)).sum::<u64>();
    let folder = next.wal_directory();
    let Some(found) = rustix::fs::statvfs(&folder).ok().filter(|found| found.f_blocks > 0) else { return Ok(()) };
    let free_bytes = (found.f_bavail * found.f_frsize).min(quota::bytes_left(&folder).unwrap_or(u64::MAX));
    if free_bytes < needed_bytes {
        let (needed, free) = (needed_bytes.div_ceil(1 << 20), free_bytes >> 20);
        return Err(format!("the new logs need {needed} MiB in {}, which has {free} MiB free", folder.display()));
    }
    Ok(())
}

/// Writes the folder of one new shard.
async fn write_log(
    old: &ValidNodeConfig,
    logs: &[Option<Recovered>],
    next: &ValidNodeConfig,
    shard: u16,
) -> Result<(), String> {
    let folder = old.wal_directory().join(NEW).join(format!("shard-{shard}"));
    let failed = |error: io::Error| format!("{}: {error}", folder.display());
    if next.groups_of_shard(shard).any(|group| logs[usize::from(shard_of_group(group.0, old.shards))].is_none()) {
        let marked = fs::create_dir_all(&folder).and_then(|()| durable::replace(&folder, GIVEN_UP, &[]));
        return marked.and_then(|()| flush(&folder.join(".."))).map_err(failed);
    }
    let mut log = NewLog::create(&folder, next.wal(shard)).await?;
    for (source, recovered) in (0..).zip(logs).filter_map(|(source, log)| Some((source, log.as_ref()?))) {
        let mut from =
            OldLog { folder: ShardFolders::of(&old.wal_directory(), source).log, segment: None, bytes: Vec::new() };
        for record in recovered.carried(|group| shard_of_group(group, next.shards) == shard) {
            match record {
                Carried::Entry(place) => from.read(place),
                Carried::Mark(group, mark) => from.link(SnapshotName { group, index: mark.index }, &folder),
                Carried::Beginning(..) | Carried::HardState(..) => Ok(()),
            }
            .map_err(|error| format!("{}: {error}", from.folder.display()))?;
            log.append(record, &from.bytes).await?;
        }
    }
    let groups = logs.iter().flatten().flat_map(|log| &log.groups);
    log.finish(groups.map(|(group, found)| (*group, found.first_uncommitted_index()))).await?;
    flush(&folder).map_err(failed)
}

/// The files of an old shard.
struct OldLog {
    folder: PathBuf,
    /// The segment that was read last, and the offset at which that ended.
    segment: Option<(FileNumber, BufReader<File>, u64)>,
    /// The entry that was read last.
    bytes: Vec<u8>,
}

impl OldLog {
    fn read(&mut self, place: RecordPlace) -> io::Result<()> {
        let (_, mut reader, offset) = match self.segment.take().filter(|(file, ..)| *file == place.file) {
            Some(open) => open,
            None => (
                place.file,
                BufReader::with_capacity(READ_BYTES, File::open(self.folder.join(place.file.to_string()))?),
                0,
            ),
        };
        reader.seek_relative(place.offset.cast_signed() - offset.cast_signed())?;
        self.bytes.resize(place.bytes, 0);
        reader.read_exact(&mut self.bytes)?;
        self.segment = Some((place.file, reader, place.offset + place.bytes as u64));
        Ok(())
    }

    /// Gives a snapshot a second name in a new folder. A log can do without an older one that is missing.
    fn link(&self, snapshot: SnapshotName, folder: &Path) -> io::Result<()> {
        let (from, to) = (self.folder.join(snapshot.to_string()), folder.join(snapshot.to_string()));
        if from.exists() { fs::hard_link(from, to) } else { Ok(()) }
    }
}

/// Replaces the old folders by the new ones. It may be repeated after a crash at any point.
fn put_in_place(wal_directory: &Path, shards: u16) -> io::Result<()> {
    let (new, old) = (wal_directory.join(NEW), wal_directory.join(OLD));
    let names: Vec<String> = (0..shards).map(|shard| format!("shard-{shard}")).collect();
    // The first new folder moves first, and only when all old ones are out of the way.
    if new.join(&names[0]).exists() {
        fs::create_dir_all(&old)?;
        for entry in fs::read_dir(wal_directory)?.collect::<io::Result<Vec<_>>>()? {
            if entry.file_name().as_encoded_bytes().starts_with(b"shard-") {
                fs::rename(entry.path(), old.join(entry.file_name()))?;
            }
        }
        flush(&old).and_then(|()| flush(wal_directory))?;
    }
    for name in names.iter().filter(|name| new.join(name).exists()) {
        fs::rename(new.join(name), wal_directory.join(name))?;
        flush(&new).and_then(|()| flush(wal_directory))?;
    }
    // A repair that is still being filled goes on in all new shards. Each takes that from the folder of a damaged log.
    if fs::read_dir(&old)
        .into_iter()
        .flatten()
        .flatten()
        .any(|entry| entry.path().extension() == Some("damaged".as_ref()))
    {
        (0..shards).try_for_each(|shard| fs::create_dir_all(ShardFolders::of(wal_directory, shard).damaged))?;
    }
    if !is_repairing(wal_directory, shards) {
        remove(&old)?;
    }
    remove(&new).and_then(|()| flush(wal_directory))
}

fn is_repairing(wal_directory: &Path, shards: u16) -> bool {
    let mut folders = (0..shards).map(|shard| ShardFolders::of(wal_directory, shard));
    folders.any(|folders| folders.is_given_up() || folders.damaged.exists())
}

fn remove(folder: &Path) -> io::Result<()> {
    if folder.exists() { fs::remove_dir_all(folder) } else { Ok(()) }
}

fn flush(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repair_goes_on_in_the_new_shards_and_keeps_its_damaged_log() {
        let wal = tempfile::tempdir().unwrap();
        for name in ["shard-0", "shard-0.damaged/1", "shards.new/shard-0", "shards.new/shard-1"] {
            fs::create_dir_all(wal.path().join(name)).unwrap();
        }
        put_in_place(wal.path(), 2).unwrap();
        for name in ["shard-0.damaged", "shard-1.damaged", "shards.old/shard-0.damaged/1"] {
            assert!(wal.path().join(name).exists(), "{name}");
        }
    }

    #[test]
    fn the_folders_get_to_their_places_wherever_a_crash_has_left_them() {
        let moves =
            [("shard-0", "shards.old/shard-0"), ("shard-2", "shards.old/shard-2"), ("shard-1", "shards.old/shard-1")];
        let moves = [&moves[..], &[("shards.new/shard-0", "shard-0"), ("shards.new/shard-1", "shard-1")]].concat();
        for done in 0..=moves.len() {
            let wal = tempfile::tempdir().unwrap();
            let at = |name: &str| wal.path().join(name);
            fs::create_dir(at(OLD)).unwrap();
            for (from, _) in &moves {
                fs::create_dir_all(at(from)).unwrap();
                fs::write(at(from).join("origin"), from).unwrap();
            }
            moves[..done].iter().for_each(|(from, to)| fs::rename(at(from), at(to)).unwrap());
            for _ in 0..2 {
                put_in_place(wal.path(), 2).unwrap();
                let origins = ["shard-0/origin", "shard-1/origin"].map(|name| fs::read_to_string(at(name)).unwrap());
                assert_eq!(origins, ["shards.new/shard-0", "shards.new/shard-1"], "after {done} moves");
                assert_eq!(fs::read_dir(wal.path()).unwrap().count(), 2);
            }
        }
    }
}
