//! `ringraft get`: reads a key.

use anyhow::{Context, Result};
use clap::Args;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};
use serde_json::{Value, json};

use super::batch::EXPIRES_AT_MS;
use super::stored::{StoredKey, StoredKeys};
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

With --json, a key that expires has expires_at_ms: its end, in milliseconds since 1970.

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
        return print_json(arguments, bound.unwrap_or(0));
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

fn print_json(arguments: &Get, max_staleness_ms: u32) -> Result<CommandOutcome> {
    let (found, position) = client::with_client(&arguments.target, async |client| {
        let stored_keys = StoredKeys::new(&client, arguments.consistency, max_staleness_ms);
        let answer = stored_keys.get(arguments.key.as_bytes()).await;
        client.explained(answer).await.context("not done")
    })?;
    println!("{}", object(&arguments.key, found.as_ref(), position));
    Ok(if found.is_some() { SUCCESS } else { NOT_FOUND })
}

/// What was `found` under `key` as a JSON object, with its version and its end.
pub(super) fn object(key: &str, found: Option<&StoredKey>, position: Position) -> Value {
    let mut object = json!({ "key": key, "found": found.is_some() });
    put_bytes(&mut object, "value", found.map(|stored| &*stored.item.value));
    if let Some(stored) = found {
        object["version"] = json!(stored.item.version);
    }
    if let Some(expires_at_ms) = found.and_then(|stored| stored.expires_at_ms) {
        object[EXPIRES_AT_MS] = json!(expires_at_ms);
    }
    client::with_position(object, position)
}
