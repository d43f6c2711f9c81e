//! Shared code of the membership commands: addresses, timeouts, and reporting a refusal.

use std::net::IpAddr;

use anyhow::{Result, bail, ensure};
use clap::Args;
use ringraft_client::addresses;
use ringraft_net::wire::{AdminRefusal, AdminReply};
use serde_json::json;

use crate::command::shared::outcome::{CommandOutcome, FAILURE, OUTCOME_UNKNOWN, Usage};

/// How long a change is waited for.
#[derive(Debug, Args)]
pub(crate) struct WaitArgs {
    /// Return as soon as the cluster has accepted the change; do not wait until it is complete.
    #[arg(long)]
    pub(super) no_wait: bool,
    /// How long to wait until the change is complete, in seconds.
    #[arg(long = "wait", alias = "timeout", value_name = "SECONDS", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub(super) timeout: u64,
}

/// The address of each shard: either listed explicitly, or on consecutive ports from a single address.
pub(crate) fn shard_addresses(given: &[String], shards: u16) -> Result<Vec<String>> {
    let given = addresses(given).map_err(Usage::of)?;
    if let [first] = &given[..] {
        let parts = first.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
        let Some((host, port)) = parts.filter(|(host, port)| !host.is_empty() && *port > 0) else {
            bail!("{first:?} is not an address: write host:port");
        };
        let is_any = host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
        ensure!(!is_any, "other nodes cannot connect to {first}: give the address of the machine that they reach");
        ensure!(u32::from(port) + u32::from(shards) <= 1 << 16, "{first} leaves no ports for {shards} shards");
        return Ok((0..shards).map(|shard| format!("{host}:{}", port + shard)).collect());
    }
    let count = given.len();
    ensure!(
        count == usize::from(shards),
        "{count} addresses were given, but nodes of this cluster have {shards} shards"
    );
    given.iter().map(|address| Ok(shard_addresses(std::slice::from_ref(address), 1)?.remove(0))).collect()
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
