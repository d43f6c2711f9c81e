//! `ringraft cas`: sets a key when its value, or its version, is the expected one.

use anyhow::Result;
use clap::{ArgGroup, Args};
use ringraft_net::wire::{Operation, OperationResult};
use serde_json::{Value, json};

use super::write::{self, FenceArgs, TtlArgs};
use crate::command::shared::bytes::{argument_bytes, put_bytes};
use crate::command::shared::client::{ClusterArgs, OperationAnswer};
use crate::command::shared::outcome::{COMPARE_FAILED, CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft cas --dir ./cluster seat --absent anna --ttl 1m         takes the key for a minute if it is free
  ringraft cas --dir ./cluster seat --expected anna ben --keep-ttl
  ringraft cas --dir ./cluster counter --expected 41 42
  ringraft cas --dir ./cluster --json counter --expected 41 42
  ringraft get --dir ./cluster --json counter                      shows the version
  ringraft cas --dir ./cluster counter --expected-version 458752 42
  ringraft cas --dir ./cluster seat --expected-version 0 anna      the same as --absent

The version of a key grows with every write and is never reused. So --expected-version also notices when a key was \
changed and then changed back.

Without --ttl or --keep-ttl the key never expires, even if it had a TTL. For a lock, use `ringraft lock`.

Exit code 4: the key has another value or version, which is printed.";

/// Sets a key only if it has the expected value or version (compare-and-set).
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
#[command(group(ArgGroup::new("condition").required(true).args(["expected", "absent", "expected_version"])))]
pub(crate) struct Cas {
    #[command(flatten)]
    target: ClusterArgs,
    /// The key.
    key: String,
    /// Set the key only if it has this value.
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    expected: Option<String>,
    /// Set the key only if it does not exist.
    #[arg(long)]
    absent: bool,
    /// Set the key only if it has this version; 0: only if it does not exist.
    #[arg(long, value_name = "N")]
    expected_version: Option<u64>,
    /// The new value; `-` reads it from standard input.
    #[arg(allow_hyphen_values = true)]
    value: String,
    #[command(flatten)]
    ttl: TtlArgs,
    #[command(flatten)]
    fence: FenceArgs,
}

pub(crate) fn run(arguments: Cas) -> Result<CommandOutcome> {
    let (key, value) = (arguments.key.into_bytes(), argument_bytes(&arguments.value)?);
    let operation = match arguments.expected_version {
        Some(version) => Operation::CompareVersion { key, version, value: Some(value) },
        None => Operation::CompareAndSet { key, expected: arguments.expected.map(String::into_bytes), value },
    };
    let answer = write::execute(&arguments.target, &operation, arguments.ttl.ttl(), &arguments.fence)?;
    let (swapped, object, text) = describe(&answer)?;
    if arguments.target.json {
        println!("{}", answer.with_position(object));
    } else {
        println!("{text}");
    }
    Ok(if swapped { SUCCESS } else { COMPARE_FAILED })
}

/// Whether the swap happened, and the result as JSON and as text.
fn describe(answer: &OperationAnswer) -> Result<(bool, Value, String)> {
    match &answer.result {
        OperationResult::Compared { swapped: true, .. } => Ok(done(answer.version())),
        OperationResult::ComparedVersion { swapped: true, version } => Ok(done(*version)),
        OperationResult::Compared { current, .. } => {
            let mut object = json!({ "swapped": false });
            put_bytes(&mut object, "current", current.as_deref());
            let found = current.as_deref().map(String::from_utf8_lossy);
            let found = found.map_or_else(|| "absent".to_owned(), |text| format!("{text:?}"));
            Ok((false, object, format!("not swapped: the value is {found}")))
        }
        OperationResult::ComparedVersion { version, .. } => {
            let found =
                if *version == 0 { "the key is absent".to_owned() } else { format!("the version is {version}") };
            Ok((false, json!({ "swapped": false, "version": version }), format!("not swapped: {found}")))
        }
        _ => Err(answer.unexpected()),
    }
}

fn done(version: u64) -> (bool, Value, String) {
    (true, json!({ "swapped": true, "version": version }), "OK".to_owned())
}
