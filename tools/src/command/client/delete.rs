//! `ringraft delete`: removes a key.

use anyhow::Result;
use clap::Args;
use ringraft_net::wire::{Operation, OperationResult};
use serde_json::json;

use super::write::{self, FenceArgs};
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, NOT_FOUND, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft delete --dir ./cluster greeting
  ringraft delete --dir ./cluster --json greeting

Exit code 3: the key did not exist.";

/// Deletes a key.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Delete {
    #[command(flatten)]
    target: ClusterArgs,
    /// The key.
    key: String,
    #[command(flatten)]
    fence: FenceArgs,
}

pub(crate) fn run(arguments: Delete) -> Result<CommandOutcome> {
    let answer = write::execute(
        &arguments.target,
        &Operation::Delete { key: arguments.key.into_bytes() },
        None,
        &arguments.fence,
    )?;
    let OperationResult::Deleted { existed } = answer.result else { return Err(answer.unexpected()) };
    if arguments.target.json {
        println!("{}", answer.with_position(json!({ "existed": existed })));
    } else {
        println!("{}", if existed { "OK" } else { "not found" });
    }
    Ok(if existed { SUCCESS } else { NOT_FOUND })
}
