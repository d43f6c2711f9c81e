//! `ringraft backup`: copies all data of a running cluster into one file. `ringraft backup verify` checks such a file.
//!
//! Invariants: a backup is the state of the whole cluster at one moment, which is after the command has started. The
//! file gets its final name only when it is complete, verified and durable. Memory use does not grow with the cluster.
//! The target needs only to write, read and rename a file; locks, links and flushes are used where it has them. Every
//! wait for a node is reported, and has an end.
//!
//! `ringraft_engine::backup` decides what the nodes are asked, and `copies.rs` asks them over `links.rs`.

mod copies;
mod head;
mod links;
mod output;
mod progress;
mod verification;

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail};
use clap::{Args, Subcommand};
use ringraft_access::rfc3339;
use ringraft_engine::config::ClusterId;
use ringraft_engine::snapshot::{BLOCK_BYTES, BackupGroup, BackupHead};
use ringraft_tools::admin;
use serde_json::json;

pub(crate) use self::output::BackupOutput;
use self::progress::Progress;
pub(crate) use self::verification::verify;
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
`backup`. --timeout-ms limits the wait for a leader, not the whole backup.";

const VERIFY_EXAMPLES: &str = "\
Examples:
  ringraft backup verify today.backup
  ringraft backup verify today.backup --json | jq .keys

Exit code 1: the backup is damaged or not complete.";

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

pub(crate) fn print_summary(head: &BackupHead, groups: &[BackupGroup], as_json: bool) {
    let ends = 2 * BLOCK_BYTES as u64; // the first and the last block: the sum is the length of the file
    let (keys, bytes) = groups.iter().fold((0, ends), |sum, group| (sum.0 + group.keys, sum.1 + group.bytes));
    let begun = rfc3339(UNIX_EPOCH + Duration::from_secs(head.begun_s));
    if !as_json {
        let is_whole = groups.iter().all(BackupGroup::is_there);
        let there = groups.iter().filter(|group| group.is_there()).count();
        let part = if is_whole { String::new() } else { format!("{there} of ") };
        let factor = head.replication_factor.map(|factor| format!(", replication factor {factor}")).unwrap_or_default();
        let tls = match head.tls_required {
            Some(true) => ", TLS required",
            Some(false) => ", TLS not required",
            None => "",
        };
        println!(
            "{keys} keys in {part}{} groups, {bytes} bytes, begun at {begun}{factor}{tls}, cluster {}",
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
        json!({ "cluster_id": cluster, "release": release, "begun": begun, "keys": keys, "bytes": bytes, "groups": groups,
            "replication_factor": head.replication_factor, "tls_required": head.tls_required, "part": head.part })
    );
}

fn write(target: &ClusterArgs, to: &Path) -> Result<CommandOutcome> {
    keep_files_private();
    let begun_s = SystemTime::now().duration_since(UNIX_EPOCH).context("the clock of this machine is wrong")?.as_secs();
    let mut out = BackupOutput::create(to)?;
    let progress = Progress::start("connecting to the cluster");

    let topology = with_client(target, async |client| {
        let topology = admin::welcome(&target.endpoints()?)?;
        let cluster = ClusterId(client.info().await?.cluster);
        out.write(&head::describe(cluster, &topology, &target.endpoints()?, begun_s).encode())?;
        Ok(topology)
    })?;

    let paused = copies::copy_groups(topology, target.timeout(), &mut out, &progress)?;

    progress.end_groups();
    progress.set_activity("flushing and verifying the backup");
    let finished = out.finish()?;
    drop(progress);
    eprintln!("ringraft: the cluster held its writes for {:.1} ms", paused.as_secs_f64() * 1e3);
    if let Some((head, groups)) = finished {
        print_summary(&head, &groups, target.json);
    }
    Ok(SUCCESS)
}
