//! `ringraft restore`: creates the first node of a new cluster from a backup.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Args;
use ringraft_access::Document;
use ringraft_engine::config::{NodeArgs, NodeConfig, NodeConfigError, ValidNodeConfig};
use ringraft_engine::host::restore::{self, RestoredUsers, SinceBackup};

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

Then start the node, and let others join it. The new cluster needs an id of its own. It can have other groups, shards and nodes than the old one; without --groups it has as many groups, but at least one for each shard. Its replication factor is that of its own settings, 3 by default. Keys keep their versions, and \
new versions are higher: the more so, the older the backup is. If another backup was restored since this one was made, give \
--versions-above. Sessions are not restored. Users and roles are; if their permissions were on, that needs \
tls = require.

Every setting of a node works here too, as a flag, as a variable or in the file of --config. `ringraft node --help` \
describes them all.";

const DROPPED: &str = "\
WARNING: THE RESTORED KEYS ARE NOT PROTECTED. In the backup, users have limited permissions. This node does not require TLS, so it \
cannot identify users: the users and roles were left out, and whoever can connect may read, change and delete everything. \
To keep the protection, delete the restored data, and restore the backup again with tls = require, or with `ringraft cluster \
start --secure`.";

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
    #[command(flatten)]
    node: NodeArgs,
}

/// By default the new cluster has as many groups as the old one, so keys that shared a group still do.
fn configuration(arguments: &Restore) -> Result<ValidNodeConfig, NodeConfigError> {
    let config = load(&arguments.node)?;
    let is_set = arguments.node.resolve()?.origins.contains_key("groups");
    match arguments.backups.first().filter(|_| !is_set).and_then(|backup| restore::groups_of(backup)) {
        Some(groups) => {
            (NodeConfig { groups: groups.max(config.shards.into()), ..NodeConfig::clone(&config) }).validate()
        }
        None => Ok(config),
    }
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
    let restored = restore::restore_above(&config, &arguments.backups, since, |bytes, all| {
        if reported_at.elapsed() >= REPORT_EVERY {
            reported_at = Instant::now();
            eprintln!("ringraft: {} of {} MiB", bytes >> 20, all >> 20);
        }
    });
    match restored {
        Ok((restored, users, version)) => {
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
        RestoredUsers::Dropped => eprintln!("ringraft: {DROPPED}"),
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
