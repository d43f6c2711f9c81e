//! Deletes all keys in a range that match a filter.
//!
//! Invariant: the number of requests in flight is bounded. Keys written meanwhile may survive.

use anyhow::{Context, Result};
use ringraft_client::RangeQuery;
use ringraft_client::tokio::Client;
use tokio::task::JoinSet;

/// The maximum number of deletes in flight.
const IN_FLIGHT_MAX: usize = 256;

/// Returns the number of keys removed, and the number whose delete failed or has an unknown outcome.
pub(crate) async fn remove(
    client: &Client,
    range: RangeQuery,
    is_wanted: impl Fn(&[u8]) -> bool,
) -> Result<(u64, u64)> {
    let (mut removed, mut failed) = (0, 0);
    let mut query = RangeQuery { keys_only: true, ..range };
    loop {
        let page = client.explained(client.range(&query).await).await.context("cannot list the keys")?;
        let mut running = JoinSet::new();
        let keys = page.items.into_iter().map(|item| item.key).filter(|key| is_wanted(key));
        for key in keys {
            if running.len() >= IN_FLIGHT_MAX {
                count(running.join_next().await.as_ref(), &mut removed, &mut failed);
            }
            let client = client.clone();
            running.spawn(async move { client.delete(key).await.map(|answer| answer.value) });
        }
        while let Some(ended) = running.join_next().await {
            count(Some(&ended), &mut removed, &mut failed);
        }
        match page.next {
            Some(next) => query = query.after(next),
            None => return Ok((removed, failed)),
        }
    }
}

/// Counts the result of one delete.
fn count<E, F>(ended: Option<&Result<Result<bool, E>, F>>, removed: &mut u64, failed: &mut u64) {
    match ended {
        Some(Ok(Ok(existed))) => *removed += u64::from(*existed),
        Some(_) => *failed += 1,
        None => {}
    }
}
