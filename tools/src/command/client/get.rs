//! `ringraft get`: reads a key.

use anyhow::{Context, Result};
use clap::Args;
use ringraft_net::wire::{Consistency, Operation, OperationResult};
use serde_json::json;

use crate::command::shared::bytes::{print_bytes, put_bytes};
use crate::command::shared::client::{self, ClusterArgs};
use crate::command::shared::outcome::{CommandOutcome, NOT_FOUND, SUCCESS, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft get --dir ./cluster greeting
  ringraft get --dir ./cluster --consistency follower greeting   the newest value, any replica
  ringraft get --dir ./cluster --consistency stale greeting      perhaps an old value, any replica
  ringraft get --dir ./cluster --consistency stale --max-staleness-ms 500 greeting
      a value that is at most half a second old
  ringraft get --dir ./cluster --json greeting
  ringraft get --dir ./cluster picture > picture.png

For a key that is not UTF-8 use `ringraft get-batch`, which takes it in hexadecimal, as key_hex:
  echo '{\"key_hex\": \"ff00\"}' | ringraft get-batch --dir ./cluster

Exit code 3: the key does not exist.";

/// Prints the value of a key, byte for byte, without a line break after it.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Get {
    #[command(flatten)]
    target: ClusterArgs,
    /// The key.
    key: String,
    /// How fresh the value must be: `linearizable` (the leader checks with a majority that it still leads), `lease`
    /// (the leader replies alone while it holds a lease; see the setting lease_reads), `follower` (any replica replies,
    /// after it has caught up with the leader), `stale` (any replica replies with what it has).
    #[arg(long, value_name = "KIND", default_value = "linearizable")]
    consistency: Consistency,
    /// With --consistency stale: how old the value may be, in milliseconds
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    max_staleness_ms: Option<u32>,
}

pub(crate) fn run(arguments: &Get) -> Result<CommandOutcome> {
    let (consistency, bound) = (arguments.consistency, arguments.max_staleness_ms);
    if bound.is_some() && consistency != Consistency::Stale {
        return Err(Usage::of("--max-staleness-ms bounds stale reads only; add --consistency stale").into());
    }
    if arguments.target.json {
        return with_version(arguments, bound.unwrap_or(0));
    }
    let operation = Operation::Get { key: arguments.key.clone().into_bytes() };
    let answer = client::run(&arguments.target, operation, consistency, bound.unwrap_or(0))?;
    let OperationResult::Value(value) = &answer.result else { return Err(answer.unexpected()) };
    if let Some(value) = value {
        print_bytes(value);
    } else {
        eprintln!("ringraft: the key has no value");
    }
    Ok(if value.is_some() { SUCCESS } else { NOT_FOUND })
}

/// Prints one JSON object that includes the key's version.
fn with_version(arguments: &Get, max_staleness_ms: u32) -> Result<CommandOutcome> {
    let answer = client::with_client(&arguments.target, async |client| {
        let key = arguments.key.clone();
        let answer = client.get_versioned(key, arguments.consistency, max_staleness_ms).await;
        client.explained(answer).await.context("not done")
    })?;
    let found = answer.value;
    let mut object = json!({ "key": arguments.key, "found": found.is_some() });
    put_bytes(&mut object, "value", found.as_ref().map(|item| &*item.value));
    if let Some(item) = &found {
        object["version"] = json!(item.version);
    }
    println!("{}", client::with_position(object, answer.position));
    Ok(if found.is_some() { SUCCESS } else { NOT_FOUND })
}
