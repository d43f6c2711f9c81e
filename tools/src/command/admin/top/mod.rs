//! `ringraft top`: the hot keys, the largest values, the busy clients and the slow requests of a cluster.

mod model;
mod view;

use std::thread;
use std::time::Duration;

use anyhow::{Result, bail};
use clap::Args;
use ringraft_tools::status;

use self::model::Traffic;
use super::live::{self, Screen};
use crate::command::shared::client::{ClusterArgs, or_own_node};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

/// The rows of each table that are printed as text. The JSON has all.
const TEXT_ROWS_MAX: usize = 10;

const EXAMPLES: &str = "\
Examples:
  ringraft top --dir ./cluster
  ringraft top --endpoints 10.0.0.1:7100 --once          as text, for a pipe
  ringraft top --dir ./cluster --json | jq '.read_keys[0]'

Rates are estimates from a sample of the last five seconds. Slow requests are those of the last minute. You see only the \
names of keys that you may read.

Keys: q quits, the arrow keys (or j and k) scroll, space pauses.

Exit code 1 (only with --once or --json): a shard does not reply, so its keys and clients are missing.";

/// Shows the hottest keys, the largest values, the busiest clients and the slowest requests.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("endpoints", or_own_node))]
pub(crate) struct Top {
    #[command(flatten)]
    target: ClusterArgs,
    /// Refresh interval in milliseconds; with --once or --json: the time in which the nodes look for large values.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(100..=60_000))]
    interval_ms: u64,
    /// Print the tables as text and exit.
    #[arg(long)]
    once: bool,
}

pub(crate) fn run(arguments: &Top) -> Result<CommandOutcome> {
    let addresses = arguments.target.all_addresses()?;
    let interval = Duration::from_millis(arguments.interval_ms);

    // The first question makes the shards look for their largest values. It also shows a missing permission at once.
    let first = status::cluster_with_traffic(&addresses);
    if let ([], Some(silent)) = (first.shards.as_slice(), first.unreachable.first()) {
        bail!("{}: {}", silent.address, silent.error);
    }

    if !arguments.once && !arguments.target.json {
        let screen = Screen {
            has_traffic: true,
            model: |_, now| Traffic::of(&now.status),
            draw: view::draw,
            rows: Traffic::rows,
        };
        live::run(&screen, arguments.target.endpoints()?, addresses, interval)?;
        return Ok(SUCCESS);
    }

    thread::sleep(interval);
    let traffic = Traffic::of(&status::cluster_with_traffic(&addresses));
    if arguments.target.json {
        println!("{}", serde_json::to_string(&traffic)?);
    } else {
        println!("{}", view::text(&traffic, TEXT_ROWS_MAX));
    }
    Ok(CommandOutcome::of(traffic.silent_shards.is_empty()))
}
