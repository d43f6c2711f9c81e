//! What `put`, `cas` and `delete` share: a time to live, and the token of a lock as a condition.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use clap::{Args, value_parser};
use ringraft_client::tokio::token_key;
use ringraft_client::{Ttl, result_of_commands, write_as_commands};
use ringraft_net::slots::hash_tag;
use ringraft_net::wire::{Consistency, Operation, OperationResult};

use super::ttl::{TTL_MS_MAX, parse_ms};
use crate::command::shared::client::{self, ClusterArgs, OperationAnswer};
use crate::command::shared::outcome::{OldToken, Usage};

/// The time to live of a key that is set.
#[derive(Debug, Args)]
pub(super) struct TtlArgs {
    /// The key expires after this time, such as 30s, 1h30m or 7d [default: it never expires, even if it had a TTL].
    #[arg(long = "ttl", value_name = "TIME", value_parser = parse_ms, conflicts_with_all = ["ttl_ms", "keep_ttl"])]
    parsed_ttl_ms: Option<u64>,
    /// The same as --ttl, in milliseconds.
    #[arg(long, value_name = "MS", value_parser = value_parser!(u64).range(1..=TTL_MS_MAX))]
    ttl_ms: Option<u64>,
    /// The key expires when it would have without this write.
    #[arg(long, conflicts_with = "ttl_ms")]
    keep_ttl: bool,
}

impl TtlArgs {
    pub(super) fn ttl(&self) -> Option<Ttl> {
        match self.parsed_ttl_ms.or(self.ttl_ms) {
            Some(ms) => Some(Ttl::After(Duration::from_millis(ms))),
            None => self.keep_ttl.then_some(Ttl::Keep),
        }
    }
}

/// The lock that guards a write.
#[derive(Debug, Args)]
pub(super) struct FenceArgs {
    /// Write only if this lock of `ringraft lock` still has --token; else exit with 4. The key needs the lock's {tag}, which
    /// is its name if it has none.
    #[arg(long, value_name = "NAME", requires = "token")]
    lock: Option<String>,
    /// The fencing token of --lock.
    #[arg(long, value_name = "N", requires = "lock", value_parser = value_parser!(u64).range(1..))]
    token: Option<u64>,
}

impl FenceArgs {
    /// The check that goes before a write of `key`.
    fn check(&self, key: &[u8]) -> Result<Option<Operation>> {
        let Some((lock, version)) = self.lock.as_ref().zip(self.token) else { return Ok(None) };
        let tag = hash_tag(lock.as_bytes());
        let token_key = token_key(lock.as_bytes()).map_err(Usage::of)?;
        // Require the lock's hash tag. A key with another tag may be in the lock's group by chance, but not in every
        // cluster.
        if hash_tag(key) != tag {
            bail!(Usage::of(format!(
                "the lock {lock:?} guards only keys with the tag {{{}}}",
                String::from_utf8_lossy(tag)
            )));
        }
        Ok(Some(Operation::Check { key: token_key, version }))
    }
}

/// Carries out a write. With a time to live, a successful write has the result `Compared`, even if it is a plain put.
pub(super) fn execute(
    target: &ClusterArgs,
    write: &Operation,
    ttl: Option<Ttl>,
    fence: &FenceArgs,
) -> Result<OperationAnswer> {
    let check = fence.check(write.as_operation_ref().key().unwrap_or_default())?;
    let checks = usize::from(check.is_some());
    let writes = if ttl.is_some() { write_as_commands(write, ttl).map_err(Usage::of)? } else { vec![write.clone()] };
    let answer = client::within_timeout(target, async |client, rest| {
        let operations = check.into_iter().chain(writes).collect();
        client::explained(&client, client.request_within(operations, Consistency::Linearizable, Some(rest)).await).await
    })?;
    let (checked, results) = answer.value.split_at(checks.min(answer.value.len()));
    if let ([OperationResult::ComparedVersion { swapped: false, .. }], Some(lock), Some(token)) =
        (checked, &fence.lock, fence.token)
    {
        bail!(OldToken { lock: lock.clone(), token });
    }
    let result = match ttl {
        Some(_) => result_of_commands(write, results).map_err(|problem| anyhow!("not done: {problem}"))?,
        None => results.first().cloned().context("the server answered without a result")?,
    };
    Ok(OperationAnswer { result, position: answer.position })
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    fn ttl(line: &str) -> Result<Option<Ttl>, clap::Error> {
        let command = TtlArgs::augment_args(clap::Command::new("put")).no_binary_name(true);
        Ok(TtlArgs::from_arg_matches(&command.try_get_matches_from(line.split_whitespace())?)?.ttl())
    }

    #[test]
    fn a_time_to_live_is_given_in_one_way() {
        for line in ["--ttl 30s", "--ttl-ms 30000"] {
            assert!(matches!(ttl(line), Ok(Some(Ttl::After(time))) if time == Duration::from_secs(30)), "{line}");
        }
        assert!(matches!(ttl("--keep-ttl"), Ok(Some(Ttl::Keep))) && matches!(ttl(""), Ok(None)));
        for line in ["--ttl 30", "--ttl 30s --ttl-ms 5", "--ttl 30s --keep-ttl"] {
            assert!(ttl(line).is_err(), "{line}");
        }
    }
}
