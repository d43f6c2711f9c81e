//! `ringraft backup`: copies all data of a running cluster into one file. `ringraft backup verify` checks such a file.
//!
//! Invariants: a backup contains all writes acknowledged before it started, with each group as of one log entry. The
//! file gets its final name only when it is complete, verified and durable. Memory use does not grow with the cluster.
//! The target needs only to write, read and rename a file; locks, links and flushes are used where it has them. Every
//! wait for a node is reported, and has an end.

mod progress;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, IsTerminal, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ringraft_access::rfc3339;
use ringraft_client::ConnectionError;
use ringraft_client::blocking::ShardConnection;
use ringraft_client::tokio::Client;
use ringraft_engine::config::ClusterId;
use ringraft_engine::snapshot::{BLOCK_BYTES, BackupGroup, BackupHead, BackupReader};
use ringraft_engine::state_machine::{KeyRecord, RESERVED};
use ringraft_net::slots;
use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest, Consistency, Operation, Topology};
use ringraft_tools::{admin, output};
use serde_json::json;

use self::progress::Progress;
use crate::command::shared::client::{ClusterArgs, with_client};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft backup --to today.backup --dir ./cluster
  ringraft backup --to /backups/monday.backup --endpoints 10.0.0.1:7100 --credentials ada.json
  ringraft backup --to - --endpoints 10.0.0.1:7100 | zstd > today.backup.zst
  ringraft backup verify today.backup
  ringraft cluster start --dir ./restored --restore today.backup

The cluster keeps serving, and progress goes to standard error. If permissions are on, the user needs the permission \
`backup`. --timeout-ms limits each reply, not the whole backup.";

const VERIFY_EXAMPLES: &str = "\
Examples:
  ringraft backup verify today.backup
  ringraft backup verify today.backup --json | jq .keys

Exit code 1: the backup is damaged or not complete.";

/// How long a node may answer nothing before another node is tried. A replica that takes a large snapshot replies late,
/// but its node still answers other requests.
const SILENCE: Duration = Duration::from_secs(10);
/// How long the nodes together may take for the snapshot of one group.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(1_800);
/// How long to wait for a lagging replica before trying another.
const LAG_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause before a lagging replica is asked again.
const PAUSE: Duration = Duration::from_millis(50);
/// The number of attempts per group when nodes fail.
const ATTEMPTS: usize = 5;
/// The size of the buffer for verifying a backup, in bytes.
const READ_BYTES: usize = 1 << 20;
/// Flush after this many bytes: one long flush at the end would stall nodes on the same disk.
const SYNC_BYTES: u64 = 4 << 20;

/// Writes a backup of everything in a running cluster.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct Backup {
    #[command(subcommand)]
    verify: Option<Verify>,
    /// File to write; `-` is standard output. The file must not exist.
    #[arg(long, value_name = "FILE", required = true)]
    to: Option<PathBuf>,
    #[command(flatten)]
    target: ClusterArgs,
}

#[derive(Debug, Subcommand)]
enum Verify {
    Verify(BackupFile),
}

/// Reads a backup and checks that it is whole.
#[derive(Debug, Args)]
#[command(after_help = VERIFY_EXAMPLES)]
struct BackupFile {
    /// The backup; `-` is standard input.
    file: PathBuf,
    /// Print one JSON object instead of lines.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Backup) -> Result<CommandOutcome> {
    match (&arguments.verify, &arguments.to) {
        (Some(Verify::Verify(BackupFile { file, json })), _) => {
            let (head, groups) = verify(file)?;
            print_summary(&head, &groups, *json);
            Ok(SUCCESS)
        }
        (None, Some(to)) => write(&arguments.target, to),
        (None, None) => bail!("give --to FILE"),
    }
}

/// Reads and checks the backup in a file, or on standard input.
pub(crate) fn verify(path: &Path) -> Result<(BackupHead, Vec<BackupGroup>)> {
    if path == Path::new("-") {
        return verify_from(io::stdin().lock(), path);
    }
    verify_from(File::open(path).with_context(|| format!("cannot read {}", path.display()))?, path)
}

/// Reads and checks a whole backup. The key counts exclude the cluster's own keys, which any group may have.
fn verify_from(mut file: impl Read, path: &Path) -> Result<(BackupHead, Vec<BackupGroup>)> {
    let (mut reader, mut buffer, mut own) = (BackupReader::default(), vec![0; READ_BYTES], BTreeMap::new());
    loop {
        let count = file.read(&mut buffer).with_context(|| format!("cannot read {}", path.display()))?;
        if count == 0 {
            let (head, mut groups) = reader.finish().with_context(|| path.display().to_string())?;
            own.into_iter().for_each(|(group, keys): (u32, u64)| groups[group as usize].keys -= keys);
            return Ok((head, groups));
        }
        let count_own = |group, key: KeyRecord<'_>| {
            if key.key.starts_with(RESERVED) {
                *own.entry(group).or_default() += 1;
            }
        };
        reader.push(&buffer[..count], count_own).with_context(|| path.display().to_string())?;
    }
}

pub(crate) fn print_summary(head: &BackupHead, groups: &[BackupGroup], as_json: bool) {
    let ends = 2 * BLOCK_BYTES as u64; // the first and the last block: the sum is the length of the file
    let (keys, bytes) = groups.iter().fold((0, ends), |sum, group| (sum.0 + group.keys, sum.1 + group.bytes));
    let begun = rfc3339(UNIX_EPOCH + Duration::from_secs(head.begun_s));
    if !as_json {
        let is_whole = groups.iter().all(BackupGroup::is_there);
        let there = groups.iter().filter(|group| group.is_there()).count();
        let part = if is_whole { String::new() } else { format!("{there} of ") };
        println!(
            "{keys} keys in {part}{} groups, {bytes} bytes, begun at {begun}, cluster {}",
            groups.len(),
            head.cluster_id
        );
        if let Some(part) = head.part.as_ref().filter(|part| part.nodes.len() > 1) {
            let nodes: Vec<String> = part.nodes.iter().map(u64::to_string).collect();
            println!(
                "This is the part of node {}. `ringraft restore` needs the backups of nodes {}.",
                part.node,
                nodes.join(", ")
            );
        }
        return;
    }
    let groups: Vec<_> = (0..)
        .zip(groups)
        .map(|(number, group)| {
            json!({ "group": number, "index": group.last.index, "term": group.last.term, "keys": group.keys, "bytes": group.bytes })
        })
        .collect();
    let (cluster, release) = (&head.cluster_id, &head.release);
    println!(
        "{}",
        json!({ "cluster_id": cluster, "release": release, "begun": begun, "keys": keys, "bytes": bytes, "groups": groups, "part": head.part })
    );
}

fn write(target: &ClusterArgs, to: &Path) -> Result<CommandOutcome> {
    keep_files_private();
    let begun_s = SystemTime::now().duration_since(UNIX_EPOCH).context("the clock of this machine is wrong")?.as_secs();
    let mut out = BackupOutput::create(to)?;
    let progress = Progress::start("connecting to the cluster");
    with_client(target, async |client| {
        let topology = admin::welcome(&target.endpoints()?)?;
        let cluster = client.info().await?.cluster;
        let cluster_id = ClusterId(cluster).to_string();
        let release = env!("CARGO_PKG_VERSION").to_owned();
        out.write(&BackupHead { cluster_id, groups: topology.groups, begun_s, release, part: None }.encode())?;
        let mut failed = BTreeSet::new();
        for group in 0..topology.groups {
            progress.begin_group(group, topology.groups);
            copy_group(&client, &topology, group, &mut out, &mut failed, &progress).await?;
        }
        Ok(())
    })?;
    progress.end_groups();
    progress.set_activity("flushing and verifying the backup");
    let finished = out.finish()?;
    drop(progress);
    if let Some((head, groups)) = finished {
        print_summary(&head, &groups, target.json);
    }
    Ok(SUCCESS)
}

/// Copies a group from the first up-to-date node, or from another if that fails. Nodes in `failed` are tried last.
async fn copy_group(
    client: &Client,
    topology: &Topology,
    group: u32,
    out: &mut BackupOutput,
    failed: &mut BTreeSet<u64>,
    progress: &Progress,
) -> Result<()> {
    progress.set_activity("waiting for its leader");
    // A linearizable read gives a log index that covers all writes acknowledged so far. Any key of the group will do.
    // Avoid a range read: the first one stalls the group while its keys are sorted.
    let key = (0_u32..).map(|number| number.to_string().into_bytes());
    let key = key.into_iter().find(|key| slots::group_of_key(key, topology.groups) == group).unwrap_or_default();
    let answer = client.request_with(vec![Operation::Get { key }], Consistency::Linearizable, 0, None).await;
    let needed =
        client.explained(answer).await.with_context(|| format!("group {group} does not answer"))?.position.index;
    let leader = topology.leaders.get(group as usize).copied().flatten();
    let mut nodes: Vec<_> = topology.nodes.iter().collect();
    nodes.sort_by_key(|node| (failed.contains(&node.node), Some(node.node) == leader)); // followers have more time
    let (bytes_before, reader_before) = (out.bytes, out.reader.clone());
    let (mut problems, deadline) = (Vec::new(), Instant::now() + SNAPSHOT_TIMEOUT);
    for node in nodes.iter().cycle().take(ATTEMPTS.max(nodes.len())) {
        let addresses = admin::own_addresses(node).unwrap_or_else(|_| node.addresses.clone());
        let Ok(shards @ 1..) = u16::try_from(addresses.len()) else { continue };
        let address = &addresses[usize::from(slots::shard_of_group(group, shards))];
        progress.set_activity(&format!("waiting for a snapshot from node {}", node.node));
        let copied = await_snapshot(address, group, needed, deadline)
            .and_then(|(connection, index)| copy_from(connection, group, index, out, progress));
        let problem = match copied {
            Ok(()) => return Ok(()),
            Err(error) if error.is::<BackupTargetError>() => return Err(error),
            Err(error) if error.is::<NoReplica>() => continue,
            Err(error) => format!("{address}: {error:#}"),
        };
        if !problems.contains(&problem) {
            progress.print(&format!("group {group}: trying again after a failure of {problem}"));
            problems.push(problem);
        }
        failed.insert(node.node);
        out.go_back(bytes_before, &reader_before).with_context(|| problems.join("; "))?;
    }
    ensure!(!problems.is_empty(), "no node has a replica of group {group} just now: try again");
    bail!("no node could send all of group {group}: {}", problems.join("; "))
}

/// Waits until a node has a snapshot that covers the entry `needed`. Returns the connection and the snapshot's index.
fn await_snapshot(address: &str, group: u32, needed: u64, deadline: Instant) -> Result<(ShardConnection, u64)> {
    let connect = || -> Result<ShardConnection> {
        let (mut connection, _) = admin::connect(address)?;
        connection.set_timeout(SILENCE)?;
        Ok(connection)
    };
    let (mut connection, begun) = (connect()?, Instant::now());
    loop {
        let answer = match connection.administrate(&AdminRequest::ReadSnapshot { group, index: 0, offset: needed }) {
            Err(ConnectionError::TimedOut) => {
                let waited = begun.elapsed().as_secs();
                ensure!(Instant::now() < deadline, "it has taken no snapshot within {waited} s: read its log");
                connection = connect()?; // a handshake shows that the node is still alive
                continue;
            }
            answer => answer?,
        };
        match answer {
            AdminReply::SnapshotTaken { index, .. } => return Ok((connection, index)),
            AdminReply::Refused { code: AdminRefusal::Pending, .. } if begun.elapsed() < LAG_TIMEOUT => {
                thread::sleep(PAUSE);
            }
            AdminReply::Refused { message, .. } => bail!("{message}"),
            AdminReply::NotLeader { .. } => bail!(NoReplica),
            other => bail!("unexpected reply {other:?}"),
        }
    }
}

/// Copies the snapshot of `group` at the log index `index` into the backup.
fn copy_from(
    mut connection: ShardConnection,
    group: u32,
    index: u64,
    out: &mut BackupOutput,
    progress: &Progress,
) -> Result<()> {
    let mut offset = 0;
    loop {
        match connection.administrate(&AdminRequest::ReadSnapshot { group, index, offset })? {
            AdminReply::SnapshotPiece { file_bytes, bytes } if !bytes.is_empty() => {
                out.write(&bytes)?;
                offset += bytes.len() as u64;
                progress.set_written(out.bytes);
                if offset >= file_bytes {
                    return Ok(());
                }
                progress.set_activity(&format!("copying its snapshot, {}% done", offset * 100 / file_bytes));
            }
            AdminReply::Refused { message, .. } => bail!("{message}"),
            _ => bail!("unexpected reply: expected a piece of the snapshot"),
        }
    }
}

/// The node has no replica of the group. That is normal in a cluster with more nodes than replicas.
#[derive(Debug, thiserror::Error)]
#[error("it has no replica of the group")]
struct NoReplica;

/// The target of a backup has failed. Another node would not help.
#[derive(Debug, thiserror::Error)]
#[error("cannot write {}: {error}", path.display())]
struct BackupTargetError {
    path: PathBuf,
    error: io::Error,
}

fn of_target(path: &Path) -> impl FnOnce(io::Error) -> BackupTargetError {
    |error| BackupTargetError { path: path.to_owned(), error }
}

/// Accepts the failure of a flush if the file system has no such operation.
fn if_supported(flushed: io::Result<()>) -> io::Result<()> {
    match flushed {
        Err(error) if matches!(error.kind(), ErrorKind::Unsupported | ErrorKind::InvalidInput) => Ok(()),
        flushed => flushed,
    }
}

fn check_absent(path: &Path) -> Result<()> {
    ensure!(path.symlink_metadata().is_err(), "{} exists already: choose another name", path.display());
    Ok(())
}

/// The output of a backup. Every byte is validated before it is written.
pub(crate) struct BackupOutput {
    file: Option<File>,
    path: PathBuf,
    part: PathBuf,
    reader: BackupReader,
    bytes: u64,
}

impl BackupOutput {
    pub(crate) fn create(path: &Path) -> Result<Self> {
        let mut part = path.as_os_str().to_owned();
        part.push(".part");
        let (path, part, reader) = (path.to_owned(), PathBuf::from(part), BackupReader::default());
        if path == Path::new("-") {
            ensure!(
                !io::stdout().is_terminal(),
                "cannot write a backup to a terminal: give --to FILE, or pipe it to another program"
            );
            return Ok(Self { file: None, path, part, reader, bytes: 0 });
        }
        check_absent(&path)?;
        let file = OpenOptions::new().create(true).truncate(false).read(true).write(true).mode(0o600).open(&part);
        let file = file.map_err(of_target(&part))?;
        // Any other error means that the file system has no locks.
        let is_busy = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
        ensure!(!is_busy, "another backup is being written to {}", part.display());
        check_absent(&path)?; // the open file may be the one that another backup has just finished
        let found = file.metadata().map_err(of_target(&part))?;
        if found.len() > 0 {
            file.set_len(0).map_err(of_target(&part))?;
        }
        if found.permissions().mode() & 0o044 != 0 {
            eprintln!("ringraft: warning: the file system lets other users read {}", path.display());
        }
        Ok(Self { file: Some(file), path, part, reader, bytes: 0 })
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.reader.push(bytes, |_, _| {})?;
        match &mut self.file {
            Some(file) => {
                let is_due = self.bytes / SYNC_BYTES != (self.bytes + bytes.len() as u64) / SYNC_BYTES;
                let written =
                    file.write_all(bytes).and_then(|()| if is_due { if_supported(file.sync_data()) } else { Ok(()) });
                written.map_err(of_target(&self.part))?;
            }
            None => output::checked(io::stdout().write_all(bytes)),
        }
        self.bytes += bytes.len() as u64;
        Ok(())
    }

    /// Discards everything written after this checkpoint.
    fn go_back(&mut self, bytes: u64, reader: &BackupReader) -> Result<()> {
        self.reader = reader.clone();
        if self.bytes == bytes {
            return Ok(());
        }
        let lost = "a node failed, and what was written to standard output cannot be taken back";
        let file = self.file.as_mut().context(lost)?;
        file.set_len(bytes).and_then(|()| file.seek(SeekFrom::Start(bytes))).map_err(of_target(&self.part))?;
        self.bytes = bytes;
        Ok(())
    }

    /// Finishes the file, verifies it, and gives it its final name.
    pub(crate) fn finish(&mut self) -> Result<Option<(BackupHead, Vec<BackupGroup>)>> {
        let end = self.reader.end();
        self.write(&end)?;
        std::mem::take(&mut self.reader).finish()?;
        let Some(file) = &mut self.file else {
            output::checked(io::stdout().flush());
            return Ok(None);
        };
        if_supported(file.sync_all()).and_then(|()| file.rewind()).map_err(of_target(&self.part))?;
        let found = verify_from(file, &self.part)?; // on CIFS, the lock keeps every other descriptor from reading
        // Unlike a rename, a link never replaces an existing file. But many file systems have no links.
        if fs::hard_link(&self.part, &self.path).is_ok() {
            let _ = fs::remove_file(&self.part);
        } else {
            check_absent(&self.path)?;
            fs::rename(&self.part, &self.path).map_err(of_target(&self.path))?;
        }
        self.file = None;
        let dir = self.path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        // Skip the flush if the directory cannot be opened: it may be writable but not readable.
        if let Ok(opened) = File::open(dir) {
            if_supported(opened.sync_all()).map_err(of_target(dir))?;
        }
        Ok(Some(found))
    }
}

impl Drop for BackupOutput {
    /// Removes the part file of a backup that is not complete.
    fn drop(&mut self) {
        if self.file.is_some() {
            let _ = fs::remove_file(&self.part);
        }
    }
}
