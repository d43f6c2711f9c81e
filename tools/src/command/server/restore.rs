//! `ringraft restore`: creates the first node of a new cluster from a backup.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Args;
use ringraft_access::Document;
use ringraft_engine::config::{NodeArgs, NodeConfig, NodeConfigError, ValidNodeConfig};
use ringraft_engine::data_dir::layout::IDENTITY;
use ringraft_engine::host::restore::{self, Origin, RestoredUsers, SinceBackup, WithoutTls};

use super::node::{exit_code, load};
use crate::command::shared::permissions::keep_files_private;
use crate::command::shared::settings;

const EXAMPLES: &str = "\
Examples:
  ringraft cluster start --dir ./restored --restore today.backup
  ringraft restore today.backup --id 1 --cluster-id 0f0e0d0c0b0a09080706050403020100 \\
      --data-dir /var/lib/ringraft/data --peers 1=10.0.0.1:7100 --config tls.toml
  ringraft node --config /etc/ringraft.toml
  ringraft join --data-dir /var/lib/ringraft/data --address 10.0.0.2:7100 --seed 10.0.0.1:7100

Then start the node, and let others join it. The new cluster needs an id of its own. It can have other groups, shards and nodes than the old one; without --groups it has as many groups, but at least one for each shard. Without --replication-factor it has the old cluster's. Keys keep their versions, and \
new versions are higher: the more so, the older the backup is. If another backup was restored since this one was made, give \
--versions-above. Sessions are not restored. Users and roles are. The backup of a secured cluster needs \
tls = require, or --open.

Every setting of a node works here too, as a flag, as a variable or in the file of --config. `ringraft node --help` \
describes them all.";

const OPENED: &str = "\
WARNING: THE RESTORED KEYS ARE NOT PROTECTED. The backup is of a secured cluster, and this node does not require TLS: \
whoever can connect may read, change and delete everything. To keep the protection, delete the restored data, and restore \
the backup again without --open.";

/// The interval between progress lines.
const REPORT_EVERY: Duration = Duration::from_secs(5);

/// Creates the first node of a new cluster from a backup.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_args(settings::in_brief))]
pub(crate) struct Restore {
    /// The backup, from `ringraft backup`; or all backups that `ringraft recover backup` has made.
    #[arg(required = true, value_name = "BACKUP")]
    backups: Vec<PathBuf>,
    /// The highest version or fencing token that you know any earlier cluster has given. New ones begin far above it
    /// [default: go by the backup and its age].
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u64).range(..=1 << 62))]
    versions_above: Option<u64>,
    /// Restore the backup of a secured cluster to a node without tls = require. Whoever can connect to the node can
    /// then read and change all data.
    #[arg(long)]
    open: bool,
    #[command(flatten)]
    node: NodeArgs,
}

/// The node's settings. Where they are silent, the new cluster has the numbers of the old one.
fn configuration(arguments: &Restore) -> Result<ValidNodeConfig, NodeConfigError> {
    let given = load(&arguments.node)?;
    let Some(origin) = Origin::of(&arguments.backups) else { return Ok(given) };

    // What an interrupted restore has left in the directory is not the operator's choice.
    let sources = arguments.node.resolve()?.origins;
    let is_chosen = |key: &str| sources.get(key).is_some_and(|source| source != IDENTITY);

    // With as many groups as before, keys that shared a group still do.
    let mut config = NodeConfig::clone(&given);
    if !is_chosen("groups") {
        config.groups = origin.groups.max(config.shards.into());
    }

    let own = config.replication_factor;
    match origin.replication_factor {
        Some(old) if !is_chosen("replication_factor") => {
            config.replication_factor = old;
            eprintln!("ringraft: the replication factor is {old}, as in the backup");
        }
        Some(old) if old != own => {
            eprintln!("ringraft: the replication factor is {own}, as this node's settings say; the backup has {old}");
        }
        None if !is_chosen("replication_factor") => {
            eprintln!(
                "ringraft: the replication factor is {own}, because the backup does not record one; `ringraft cluster \
                 replicas` changes it once the other nodes have joined"
            );
        }
        _ => {}
    }
    config.validate()
}

pub(crate) fn run(arguments: &Restore) -> ExitCode {
    keep_files_private();
    let config = match configuration(arguments) {
        Ok(config) => config,
        Err(error) => {
            eprintln!("ringraft: {error}");
            if matches!(error, NodeConfigError::Missing { .. }) {
                eprintln!("ringraft: for a local cluster, run `ringraft cluster start --dir NEW_DIR --restore BACKUP`");
            }
            return exit_code(error.exit_code());
        }
    };
    let (dir, groups) = (config.data_dir.clone(), config.groups);
    let mut reported_at = Instant::now();
    let since = SinceBackup::now(arguments.versions_above.unwrap_or(0));
    let without_tls = if arguments.open { WithoutTls::Open } else { WithoutTls::Refuse };
    let restored = restore::restore_above(&config, &arguments.backups, since, without_tls, |bytes, all| {
        if reported_at.elapsed() >= REPORT_EVERY {
            reported_at = Instant::now();
            eprintln!("ringraft: {} of {} MiB", bytes >> 20, all >> 20);
        }
    });
    match restored {
        Ok((restored, users, version)) => {
            if restored.is_opened {
                eprintln!("ringraft: {OPENED}");
            }
            report_users(&users);
            report_versions(version, since.now_ms / 1_000 < restored.backup.begun_s);
            let keys = restored.keys;
            println!("{keys} keys in {groups} groups are in {}: start the node without --init", dir.display());
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("ringraft: not restored: {error}");
            exit_code(error.exit_code())
        }
    }
}

/// Reports the version above which new versions begin. Warns if the clock is behind the backup or the version is near
/// 2^53.
fn report_versions(version: u64, is_clock_behind: bool) {
    eprintln!("ringraft: new versions and fencing tokens are above {version}");
    if is_clock_behind {
        eprintln!(
            "ringraft: warning: by this machine's clock, the backup is from the future. If it was restored before, tokens can \
             repeat: set the clock or give --versions-above, and restore it again"
        );
    }
    // The threshold is seven eighths of 2^53.
    if version > 7 << 50 {
        eprintln!(
            "ringraft: warning: versions are near or above 2^53, from where JavaScript and jq round the numbers of JSON"
        );
    }
}

/// Says what became of the users and roles.
fn report_users(users: &RestoredUsers) {
    match users {
        RestoredUsers::Absent => {}
        RestoredUsers::Dropped => {
            eprintln!("ringraft: the users and roles were left out, because only TLS identifies users");
        }
        RestoredUsers::Kept(text) => match Document::decode(text) {
            Ok(Document { users, roles, enforced, .. }) => eprintln!(
                "ringraft: {} user(s) and {} role(s) are restored, and permissions are {}. Their certificates and token files \
                 work if this node's files are from `ringraft cluster prepare --restore BACKUP --authority OLD`; otherwise \
                 they need new ones",
                users.values().filter(|user| !user.is_removed()).count(),
                roles.len(),
                if enforced { "on" } else { "off" }
            ),
            Err(error) => eprintln!("ringraft: warning: no client can connect to the new cluster, because {error}"),
        },
    }
}
