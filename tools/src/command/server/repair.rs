//! `ringraft repair`: makes a stopped node discard its damaged shards, and get their data from the other nodes.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use ringraft_engine::repair::StoppedNode;

use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft repair /var/lib/ringraft/data
  ringraft repair /var/lib/ringraft/data --wal-dir /fast/ringraft --shard 1

Stop the node first, and start it afterwards: the repair runs in the node, and needs all other nodes. The damaged files are kept until it is complete. `ringraft status` shows what it waits for. A node needs this command only with `repair = off`, or if its message names it.";

/// Lets a node with a damaged log get its data from the other nodes.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Repair {
    /// Data directory of the node.
    data_dir: PathBuf,
    /// Directory of its write-ahead log, if the node has a wal_dir.
    #[arg(long, value_name = "DIR")]
    wal_dir: Option<PathBuf>,
    /// Discard the logs of these shards, even if their files are whole. Without it: all that are damaged.
    #[arg(long, value_name = "SHARDS", value_delimiter = ',')]
    shard: Vec<u16>,
}

pub(crate) fn run(arguments: &Repair) -> Result<CommandOutcome> {
    keep_files_private();
    let node = StoppedNode::open(&arguments.data_dir, arguments.wal_dir.as_deref())?;
    if let Some(shard) = arguments.shard.iter().find(|shard| **shard >= node.shards()) {
        return Err(Usage::of(format!("--shard {shard}: this node has the shards 0 to {}", node.shards() - 1)).into());
    }
    let mut discarded = Vec::new();
    for shard in (0..node.shards()).filter(|shard| arguments.shard.is_empty() || arguments.shard.contains(shard)) {
        let damage = node.damage(shard)?;
        println!("shard {shard}: {}", damage.as_deref().unwrap_or("whole"));
        if node.holds_lost_writes(shard)? {
            println!(
                "shard {shard} holds acknowledged writes that the other nodes have lost, and `--shard {shard}` discards them. \
                 To save them first, see \"Acknowledged writes were lost\" in recovery.md"
            );

            // Only an operator who names the shard has decided that, even if its log is damaged.
            if arguments.shard.is_empty() {
                continue;
            }
        }
        if damage.is_some() || !arguments.shard.is_empty() {
            discarded.push(shard);
        }
    }
    for shard in &discarded {
        node.give_up(*shard)?;
        println!(
            "shard {shard} is marked for repair: start the node, and it gets this shard's data from the other nodes"
        );
    }
    if discarded.is_empty() && (0..node.shards()).any(|shard| node.is_repairing(shard)) {
        println!("an earlier repair continues when the node starts, and nothing was changed");
    } else if discarded.is_empty() {
        println!("nothing needs a repair, and nothing was changed");
    }
    Ok(SUCCESS)
}
