//! `ringraft put`: sets a key.

use anyhow::Result;
use clap::Args;
use ringraft_net::wire::{Operation, OperationResult};
use serde_json::json;

use super::write::{self, FenceArgs, TtlArgs};
use crate::command::shared::bytes::argument_bytes;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft put --dir ./cluster greeting hello
  ringraft put --endpoints 10.0.0.1:7100,10.0.0.2:7100 greeting hello
  ringraft put --dir ./cluster picture - < picture.png
  ringraft put --dir ./cluster session anna --ttl 30s

For a key or a value that is not UTF-8 use `ringraft put-batch`, which takes them in hexadecimal, as key_hex and value_hex:
  echo '{\"key_hex\": \"ff00\", \"value_hex\": \"00ff\"}' | ringraft put-batch --dir ./cluster";

/// Sets a key to a value.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Put {
    #[command(flatten)]
    target: ClusterArgs,
    /// The key.
    key: String,
    /// The new value; `-` reads it from standard input.
    #[arg(allow_hyphen_values = true)]
    value: String,
    #[command(flatten)]
    ttl: TtlArgs,
    #[command(flatten)]
    fence: FenceArgs,
}

pub(crate) fn run(arguments: Put) -> Result<CommandOutcome> {
    let operation = Operation::Put { key: arguments.key.into_bytes(), value: argument_bytes(&arguments.value)? };
    let answer = write::execute(&arguments.target, &operation, arguments.ttl.ttl(), &arguments.fence)?;
    let mut object = json!({ "version": answer.version() });
    match answer.result {
        OperationResult::Put { replaced } => object["replaced"] = replaced.into(),
        OperationResult::Compared { swapped: true, .. } => {}
        _ => return Err(answer.unexpected()),
    }
    if arguments.target.json {
        println!("{}", answer.with_position(object));
    } else {
        println!("OK");
    }
    Ok(SUCCESS)
}
