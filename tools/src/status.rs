//! Asks the shards of a cluster for their status.
//!
//! Invariant: every request has a deadline. A node that does not answer is listed and does not delay the others.

use std::thread;

use anyhow::{Context, Result, anyhow, bail, ensure};
use ringraft_engine::cluster_health::{ClusterReport, Unreachable};
use ringraft_net::status_report::{ShardReport, StatusRefusal};

use crate::admin;

/// Asks one shard.
///
/// # Errors
/// When it does not answer in time or answers something else.
pub fn shard(address: &str) -> Result<ShardReport> {
    ask(address, false)
}

fn ask(address: &str, with_traffic: bool) -> Result<ShardReport> {
    let (mut connection, _) = admin::connect(address)?;
    let text = if with_traffic { connection.status_with_traffic()? } else { connection.status()? };
    if let Ok(refusal) = serde_json::from_str::<StatusRefusal>(&text) {
        bail!(refusal);
    }
    parse(&text).with_context(|| format!("{address} answered with a status this version does not know"))
}

fn parse(text: &str) -> Result<ShardReport> {
    let report = ShardReport::parse(text)?;

    // Before 0.1.4 a status lacks keys that the commands judge by, and their defaults would mislead.
    ensure!(report.replication_factor > 0, "its release is older than 0.1.4: ask it with the `ringraft` of 0.1.4");
    Ok(report)
}

/// Asks all shards at once, each in a thread of its own. The answers have the order of the addresses.
#[must_use]
pub fn shards(addresses: &[String]) -> Vec<Result<ShardReport>> {
    ask_all(addresses, false)
}

fn ask_all(addresses: &[String], with_traffic: bool) -> Vec<Result<ShardReport>> {
    thread::scope(|scope| {
        let asked: Vec<_> = addresses.iter().map(|address| scope.spawn(move || ask(address, with_traffic))).collect();
        asked.into_iter().map(|thread| thread.join().unwrap_or_else(|_| Err(anyhow!("panicked")))).collect()
    })
}

/// Asks all shards. The answers are sorted by node and shard.
#[must_use]
pub fn cluster(addresses: &[String]) -> ClusterReport {
    report_of(addresses, shards(addresses))
}

/// Like [`cluster`], with the traffic of each shard.
#[must_use]
pub fn cluster_with_traffic(addresses: &[String]) -> ClusterReport {
    report_of(addresses, ask_all(addresses, true))
}

fn report_of(addresses: &[String], answers: Vec<Result<ShardReport>>) -> ClusterReport {
    let mut report = ClusterReport::default();
    for (address, answer) in addresses.iter().zip(answers) {
        match answer {
            Ok(shard) => report.shards.push(shard),
            Err(error) => {
                report.unreachable.push(Unreachable { address: address.clone(), error: format!("{error:#}") });
            }
        }
    }
    report.shards.sort_by_key(|shard| (shard.node, shard.shard));
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_of_a_release_before_0_1_4_is_refused() {
        assert_eq!(parse(r#"{"node":1,"release":"0.1.4","replication_factor":3}"#).unwrap().node, 1);
        let error = parse(r#"{"node":1,"release":"0.1.3"}"#).unwrap_err();
        assert!(error.to_string().contains("older than 0.1.4"), "{error}");
    }
}
