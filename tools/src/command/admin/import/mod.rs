//! `ringraft import`: copies the keys of a backup, a Redis or Valkey, or an etcd into a running cluster.
//!
//! ```text
//!   a thread reads the source ── bounded channel ──▶ requests by group ──▶ with --mirror: delete the older keys
//!   source.rs                    found.rs            writer.rs             mirror.rs
//! ```
//! Invariants:
//! - Each key is one `SET`, with its whole value and its end. So an import may die at any moment.
//! - Nothing is deleted unless the source was read to its end, and each of its keys was written or named as left out.
//! - Memory does not grow with the number of keys.

mod backup_file;
mod clock;
mod found;
mod limits;
mod mirror;
mod redis;
mod report;
mod source;
mod spared;
mod writer;

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt as _;
use std::thread;

use anyhow::{Context, Result, anyhow, bail};
use clap::Args;
use ringraft_bench::SourceCredentials;
use ringraft_client::RangeQuery;
use ringraft_client::tokio::Client;

use self::found::{Found, Sink};
use self::limits::TargetLimits;
use self::mirror::Mirror;
use self::report::Report;
use self::source::Source;
use self::writer::{WriteMode, Writer};
use crate::command::shared::client::{ClusterArgs, explained, with_client};
use crate::command::shared::outcome::CommandOutcome;

const EXAMPLES: &str = "\
Examples:
  ringraft import redis://old-cache:6379 --dir ./cluster --dry-run
  ringraft import rediss://old-cache:6379 --redis-cacert ca.pem --dir ./cluster --mirror
  ringraft import etcd://10.0.0.7:2379 --prefix /config/ --dir ./cluster
  ringraft import monday.backup --prefix orders/ --keep-existing --dir ./cluster

Keys keep their bytes, types and times to live. The source is only read. --timeout-ms applies to each request.
The exit code is 0 only if no key was left out. After an interruption, repeat the command with --keep-existing or \
--mirror.";

const CHOICES: &str = "give --keep-existing to write only the keys that are absent, or --mirror to make the cluster \
                       equal to the source, which overwrites and deletes keys";

/// Copies the keys of a backup, a Redis or Valkey, or an etcd into a running cluster.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Import {
    /// A backup file, or `-` for one on standard input; `redis://HOST:PORT[/DATABASE]` of a server or of any node of a
    /// cluster, or `valkey://`; `etcd://HOST:PORT`. With TLS: `rediss://`, `valkeys://`, `etcds://`.
    source: OsString,
    /// Only the keys that begin with this. No other key of the cluster is touched.
    #[arg(long, default_value = "", hide_default_value = true)]
    prefix: OsString,
    /// Write only the keys that the cluster does not have.
    #[arg(long, conflicts_with = "mirror")]
    keep_existing: bool,
    /// Make the cluster equal to the source: overwrite its keys, and delete those that the source lacks.
    #[arg(long)]
    mirror: bool,
    /// Change nothing: count the keys and their memory, and name those that cannot be stored.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    target: ClusterArgs,
    #[command(flatten)]
    login: SourceCredentials,
}

impl Import {
    /// Whether the command changes the cluster.
    pub(crate) fn makes_a_change(&self) -> bool {
        !self.dry_run
    }
}

/// Runs the command.
pub(crate) fn run(arguments: &Import) -> Result<CommandOutcome> {
    let source = Source::of(&arguments.source, &arguments.login)?;
    with_client(&arguments.target, async |client| import(arguments, source, &client).await)
}

async fn import(arguments: &Import, source: Source, client: &Client) -> Result<CommandOutcome> {
    let prefix = arguments.prefix.as_bytes();

    // A dry run goes on without a choice, because its counts help to make one.
    let any_key = RangeQuery { keys_only: true, ..RangeQuery::prefix(prefix).limit(1) };
    let page = explained(client, client.range(&any_key).await).await.context("cannot list the keys of the cluster")?;
    let lacks_choice = !page.items.is_empty() && !arguments.keep_existing && !arguments.mirror;
    let place = if prefix.is_empty() { "" } else { " with this prefix" };
    if lacks_choice && !arguments.dry_run {
        bail!("not done: the cluster has keys{place} already: {CHOICES}");
    }

    let mut report = Report::start(arguments.dry_run);
    let copied = copy(arguments, source, client, &mut report).await;
    report.end_progress();
    if let Err(error) = copied {
        report.explain_interruption(arguments.mirror);
        return Err(error);
    }

    report.print(arguments.target.json);
    if lacks_choice {
        eprintln!("ringraft: a real run would change nothing, because the cluster has keys{place} already: {CHOICES}");
    }
    Ok(CommandOutcome::of(report.counts.left_out == 0 && !lacks_choice))
}

/// Moves the keys, and counts them in `report`.
async fn copy(arguments: &Import, source: Source, client: &Client, report: &mut Report) -> Result<()> {
    let prefix = arguments.prefix.as_bytes();
    let cluster = client.info().await?;
    let endpoints = arguments.target.endpoints()?;
    let limits = TargetLimits::ask(client, endpoints.first().context("no node has answered")?, prefix).await?;

    // The mirror must know the position of each group before the first write.
    let mirror = if arguments.mirror { Some(Mirror::begin(client, prefix, cluster.groups).await?) } else { None };
    let mode = WriteMode { overwrites: arguments.mirror, is_dry_run: arguments.dry_run };
    let mut writer = Writer::new(client, cluster.groups, limits, mode);

    // After an error the thread is left behind: it may be waiting for a silent server, and it changes nothing.
    let (sink, mut batches) = Sink::new(prefix, report.progress());
    let own_addresses: Vec<String> = cluster.addresses.into_values().collect();
    let reading = thread::Builder::new().spawn(move || source.read(sink, &own_addresses))?;

    let mut has_found_any = false;
    while let Some(batch) = batches.recv().await {
        has_found_any |= !batch.is_empty();
        for found in batch {
            match found {
                Found::Entry(entry) => writer.add(entry, report).await?,
                Found::LeftOut { key, reason } => report.leave_out(&key, &reason),
                Found::OfLock => report.counts.lock_keys += 1,
            }
        }
        report.show_progress();
    }
    writer.finish(report).await?;
    reading.join().map_err(|_| anyhow!("the thread that reads the source has failed"))??;

    // That is most often a mistyped prefix, or the wrong backup.
    if !has_found_any {
        report.warn(if prefix.is_empty() {
            "the source has no keys"
        } else {
            "the source has no key with this prefix"
        });
    }

    match mirror {
        Some(mirror) => mirror.finish(limits, arguments.dry_run, report).await,
        None => Ok(()),
    }
}
