//! `ringraft backup`: copies all data of a running cluster into one file. `ringraft backup verify` checks such a file.
//!
//! Invariants: a backup contains all writes acknowledged before it started, with each group as of one log entry. The
//! file gets its final name only when it is complete, verified and durable. Memory use does not grow with the cluster.
//! The target needs only to write, read and rename a file; locks, links and flushes are used where it has them. Every
//! wait for a node is reported, and has an end.
//!
//! `copies.rs` fetches several groups at once, from the shards that `sources.rs` chooses.

mod copies;
mod fetch;
mod output;
mod progress;
mod sources;
mod verification;

use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail};
use clap::{Args, Subcommand};
use ringraft_access::rfc3339;
use ringraft_client::tokio::Client;
use ringraft_engine::config::ClusterId;
use ringraft_engine::snapshot::{BLOCK_BYTES, BackupGroup, BackupHead};
use ringraft_net::slots;
use ringraft_net::wire::{Consistency, Operation, Topology};
use ringraft_tools::admin;
use serde_json::json;

pub(crate) use self::output::BackupOutput;
use self::progress::Progress;
use self::sources::Sources;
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
`backup`. --timeout-ms limits each reply, not the whole backup.";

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

    let (topology, needed) = with_client(target, async |client| {
        let topology = admin::welcome(&target.endpoints()?)?;
        let cluster_id = ClusterId(client.info().await?.cluster).to_string();
        let release = env!("CARGO_PKG_VERSION").to_owned();
        out.write(&BackupHead { cluster_id, groups: topology.groups, begun_s, release, part: None }.encode())?;

        let mut needed = Vec::new();
        for group in 0..topology.groups {
            progress.begin_group(group, topology.groups);
            progress.set_activity("waiting for its leader");
            needed.push(acknowledged_index(&client, group, topology.groups).await?);
        }
        Ok((topology, needed))
    })?;

    progress.end_groups();
    progress.set_activity("connecting to the nodes");
    copies::copy_groups(greet_nodes(topology), &needed, &mut out, &progress)?;

    progress.end_groups();
    progress.set_activity("flushing and verifying the backup");
    let finished = out.finish()?;
    drop(progress);
    if let Some((head, groups)) = finished {
        print_summary(&head, &groups, target.json);
    }
    Ok(SUCCESS)
}

/// A log index of `group` that covers all writes acknowledged so far.
async fn acknowledged_index(client: &Client, group: u32, groups: u32) -> Result<u64> {
    // A linearizable read of any key of the group gives such an index. Avoid a range read: the first one stalls the group
    // while its keys are sorted.
    let mut keys = (0_u32..).map(|number| number.to_string().into_bytes());
    let key = keys.find(|key| slots::group_of_key(key, groups) == group).unwrap_or_default();
    let answer = client.request_with(vec![Operation::Get { key }], Consistency::Linearizable, 0, None).await;
    Ok(client.explained(answer).await.with_context(|| format!("group {group} does not answer"))?.position.index)
}

/// Asks all nodes at once for the addresses of their shards. A node that does not answer is tried last for every group.
fn greet_nodes(mut topology: Topology) -> Sources {
    let answers: Vec<_> = thread::scope(|scope| {
        let ask = |node| thread::Builder::new().spawn_scoped(scope, move || admin::own_addresses(node).ok());
        let asked: Vec<_> = topology.nodes.iter().map(ask).collect();
        asked.into_iter().map(|thread| thread.ok()?.join().ok()?).collect()
    });

    let mut silent = Vec::new();
    for (node, answer) in topology.nodes.iter_mut().zip(answers) {
        match answer {
            Some(addresses) => node.addresses = addresses,
            None => silent.push(node.node),
        }
    }
    let mut sources = Sources::new(topology);
    for node in silent {
        sources.note_failure(node);
    }
    sources
}
