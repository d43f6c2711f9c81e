//! `ringraft restore`: creates the first node of a new cluster from a backup.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Args;
use ringraft_engine::config::{NodeArgs, NodeConfig, NodeConfigError, ValidNodeConfig};
use ringraft_engine::host::restore;

use super::node::{exit_code, load};
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft cluster start --dir ./restored --restore today.backup
  ringraft restore today.backup --id 1 --cluster-id 0f0e0d0c0b0a09080706050403020100 \\
      --data-dir /var/lib/ringraft/data --peers 1=10.0.0.1:7100 --config tls.toml
  ringraft node --config /etc/ringraft.toml
  ringraft join --data-dir /var/lib/ringraft/data --address 10.0.0.2:7100 --seed 10.0.0.1:7100

Then start the node, and let others join it. The new cluster needs an id of its own. It can have other groups, shards and nodes than the old one; without --groups it has as many groups, but at least one for each shard. Keys keep their versions, and \
new versions are higher. Users, roles and sessions are not restored.";

/// The interval between progress lines.
const REPORT_EVERY: Duration = Duration::from_secs(5);

/// Creates the first node of a new cluster from a backup.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Restore {
    /// The backup, from `ringraft backup`; or all backups that `ringraft recover backup` has made.
    #[arg(required = true, value_name = "BACKUP")]
    backups: Vec<PathBuf>,
    #[command(flatten)]
    node: NodeArgs,
}

/// By default the new cluster has as many groups as the old one, so keys that shared a group still do.
fn configuration(arguments: &Restore) -> Result<ValidNodeConfig, NodeConfigError> {
    let config = load(&arguments.node)?;
    let is_set = arguments.node.resolve()?.origins.contains_key("groups");
    match arguments.backups.first().filter(|_| !is_set).and_then(|backup| restore::groups_of(backup)) {
        Some(groups) => {
            NodeConfig { groups: groups.max(config.shards.into()), ..NodeConfig::clone(&config) }.validate()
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
            return exit_code(error.exit_code());
        }
    };
    let (folder, groups) = (config.data_dir.clone(), config.groups);
    let mut reported_at = Instant::now();
    let restored = restore::restore(&config, &arguments.backups, |bytes, all| {
        if reported_at.elapsed() >= REPORT_EVERY {
            reported_at = Instant::now();
            eprintln!("ringraft: {} of {} MiB", bytes >> 20, all >> 20);
        }
    });
    match restored {
        Ok(restored) => {
            let keys = restored.keys;
            println!("{keys} keys in {groups} groups are in {}: start the node without --init", folder.display());
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("ringraft: not restored: {error}");
            exit_code(error.exit_code())
        }
    }
}
