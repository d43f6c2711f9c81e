//! Shared code of the membership commands: addresses, timeouts, and reporting a refusal.

use anyhow::Result;
use clap::Args;
use ringraft_client::addresses;
use ringraft_net::status_report::StatusRefusal;
use ringraft_net::wire::{self, AdminRefusal, AdminReply, wildcard_problem};
use ringraft_tools::status;
use serde_json::json;

use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, OUTCOME_UNKNOWN, Usage};

/// How long a change is waited for.
#[derive(Debug, Args)]
pub(crate) struct WaitArgs {
    /// Return as soon as the cluster has accepted the change; do not wait until it is complete.
    #[arg(long)]
    pub(super) no_wait: bool,
    /// How long to wait until the change is complete, in seconds.
    #[arg(long = "wait", value_name = "SECONDS", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub(super) timeout: u64,
}

/// The address of each shard: either listed explicitly, or on consecutive ports from a single address.
pub(crate) fn shard_addresses(given: &[String], shards: u16) -> Result<Vec<String>> {
    let given = addresses(given).map_err(Usage::of)?;
    wildcard_problem(&given).map_or_else(|| wire::shard_addresses(&given, shards), Err).map_err(anyhow::Error::msg)
}

/// Handles a user who may change the cluster but not read its status: reports that the accepted change cannot be
/// confirmed, and returns the exit code. Returns `None` if the status is not refused.
pub(super) fn unconfirmed(target: &ClusterArgs) -> Option<CommandOutcome> {
    let refusal: StatusRefusal = status::shard(target.endpoints().ok()?.first()?).err()?.downcast().ok()?;
    let message = format!("the change is accepted, but not known to be complete: {refusal}");
    if target.json {
        println!("{}", json!({ "accepted": true, "complete": false, "message": message }));
    } else {
        eprintln!("ringraft: {message}");
    }
    Some(OUTCOME_UNKNOWN)
}

/// Prints why a change was not made.
pub(crate) fn refused(reply: &AdminReply, as_json: bool) -> CommandOutcome {
    let AdminReply::Refused { code, message } = reply else { return FAILURE };
    if as_json {
        println!("{}", json!({ "error": format!("{code:?}"), "message": message, "retryable": code.is_retryable() }));
    } else if *code == AdminRefusal::TimedOut {
        eprintln!("ringraft: not known whether it is done: {message}");
    } else {
        eprintln!("ringraft: not done: {message}");
    }
    if *code == AdminRefusal::TimedOut { OUTCOME_UNKNOWN } else { FAILURE }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_shards() {
        let given = |texts: &[&str]| texts.iter().copied().map(String::from).collect::<Vec<_>>();
        assert_eq!(shard_addresses(&given(&["a:7100"]), 2).unwrap(), ["a:7100", "a:7101"]);
        assert_eq!(shard_addresses(&given(&["[::1]:7100"]), 1).unwrap(), ["[::1]:7100"]);
        assert_eq!(shard_addresses(&given(&["a:1", "b:2"]), 2).unwrap(), ["a:1", "b:2"]);
        assert_eq!(shard_addresses(&given(&["a:1", " b:2", ""]), 2).unwrap(), ["a:1", "b:2"]);
        for (bad, shards) in [
            (&["a"][..], 1),
            (&["a:x"], 1),
            (&[":1"], 1),
            (&["a:0"], 1),
            (&["a:65535"], 2),
            (&["a:1", "b:2"], 3),
            (&["0.0.0.0:1"], 1),
            (&["[::]:1"], 1),
            (&["0.0.0.0:1"], 1),
            (&["[::]:1"], 1),
        ] {
            assert!(shard_addresses(&given(bad), shards).is_err(), "{bad:?}");
        }
        assert_eq!(shard_addresses(&given(&["a:65535"]), 1).unwrap(), ["a:65535"]);
    }
}
