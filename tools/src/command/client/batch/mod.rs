//! `ringraft put-batch|get-batch|delete-batch`: processes keys from a file or standard input, with many in flight.
//!
//! ```text
//!   reader thread ── bounded channel ──▶ at most --in-flight requests, one at a time for a key ──▶ counts, progress bar
//! ```
//! Invariants: lines with the same key take effect in order. --in-flight bounds the lines held in memory. A malformed
//! line ends the batch, but the lines before it are executed. The summary counts every line that was sent.

mod input;
mod reading;
mod run;
mod window;

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use ringraft_net::wire::Consistency;

pub(super) use self::input::{EXPIRES_AT_MS, line_of, object_of};
use self::reading::Reading;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::CommandOutcome;

const PUT_EXAMPLES: &str = "\
Examples:
  ringraft put-batch --dir ./cluster pairs.txt
  printf 'a=1\\nb=2\\n' | ringraft put-batch --addr 10.0.0.1:7100,10.0.0.2:7100
  ringraft put-batch --dir ./cluster --format json --json < pairs.jsonl

A line is `key=value`, `key<TAB>value`, or a JSON object {\"key\": \"k\", \"value\": \"v\"}, with key_hex and \
value_hex for bytes that are not text, and expires_at_ms for the end of a key, in milliseconds since 1970. A key \
whose end has passed is absent afterwards. A member that ringraft does not write is an error. A line that starts with {\" is always JSON, and the file may also be one JSON \
array. Without --format, the first other line decides how all others are read.

The file may be UTF-8, or UTF-16 with a byte order mark, with any line ends; name any other --encoding. \
Blanks around keys and values, comments and the quotation marks \
of a spreadsheet are dropped, except from lines with a tab in a file as ringraft writes it: UTF-8 with LF. Either way \
a warning names the line; --exact, --tidy and --encoding say what you mean.

Empty lines are skipped. If a key occurs twice, the later line wins. put-batch reads back what `ringraft get-batch` \
and `ringraft list` print. For a backup, Redis or etcd, use `ringraft import`.

Exit code 1: some keys were not set. Exit code 5: the outcome is unknown for some keys. The messages name the lines \
and keys.";

const GET_EXAMPLES: &str = "\
Examples:
  ringraft get-batch --dir ./cluster keys.txt
  ringraft get-batch --addr 10.0.0.1:7100 --consistency stale keys.txt > pairs.tsv
  ringraft get-batch --dir ./cluster --json < keys.txt

Each line is a key, or a pair as `ringraft put-batch` reads it, whose value is ignored. With --format pairs a key \
ends at the first `=`.

The command prints `key<TAB>value` in the order in which replies arrive. A pair that does not fit on such a line, \
for example because of a line break or because the key expires, is printed as a JSON object. With --json every line \
is an object with key, found, value and perhaps expires_at_ms, and the last line is the summary. `ringraft put-batch` reads both forms.

Exit code 3: some keys do not exist. Exit code 1: some keys could not be read.";

const DELETE_EXAMPLES: &str = "\
Examples:
  ringraft delete-batch --dir ./cluster keys.txt
  ringraft delete-batch --addr 10.0.0.1:7100 --format pairs pairs.txt   deletes the keys of the pairs
  cut -f1 pairs.tsv | ringraft delete-batch --dir ./cluster --json

Exit code 3: some keys did not exist. Exit code 1: some keys were not deleted. Exit code 5: the outcome is unknown \
for some keys.";

/// Sets many keys, read from a file or standard input.
#[derive(Debug, Args)]
#[command(after_help = PUT_EXAMPLES)]
pub(crate) struct PutBatch {
    #[command(flatten)]
    batch: BatchArgs,
}

/// Prints the values of many keys.
#[derive(Debug, Args)]
#[command(after_help = GET_EXAMPLES)]
pub(crate) struct GetBatch {
    #[command(flatten)]
    batch: BatchArgs,
    /// How fresh the values must be: linearizable, lease, follower or stale; see `ringraft get --help`.
    #[arg(long, value_name = "KIND", default_value = "linearizable")]
    consistency: Consistency,
}

/// Deletes many keys.
#[derive(Debug, Args)]
#[command(after_help = DELETE_EXAMPLES)]
pub(crate) struct DeleteBatch {
    #[command(flatten)]
    batch: BatchArgs,
}

/// The arguments common to the three batch commands.
#[derive(Debug, Args)]
struct BatchArgs {
    #[command(flatten)]
    target: ClusterArgs,
    /// File to read; `-` reads standard input.
    #[arg(default_value = "-")]
    file: PathBuf,
    #[command(flatten)]
    reading: Reading,
    /// The most requests to keep in flight. With long values or on a slow link there are fewer.
    #[arg(long, value_name = "N", default_value_t = 256, value_parser = clap::value_parser!(u32).range(1..=4_096))]
    in_flight: u32,
}

/// The operation to run for each line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BatchAction {
    Put,
    Get(Consistency),
    Delete,
}

pub(crate) fn put(arguments: &PutBatch) -> Result<CommandOutcome> {
    run::run(&arguments.batch, BatchAction::Put)
}

pub(crate) fn get(arguments: &GetBatch) -> Result<CommandOutcome> {
    run::run(&arguments.batch, BatchAction::Get(arguments.consistency))
}

pub(crate) fn delete(arguments: &DeleteBatch) -> Result<CommandOutcome> {
    run::run(&arguments.batch, BatchAction::Delete)
}
