//! Removes many keys of a cluster: all that a range has, as far as a caller wants them.
//!
//! Invariant: keys that come while it runs may stay; bounded requests are on their way at once.

use anyhow::{Context, Result};
use ringraft_client::RangeQuery;
use ringraft_client::tokio::Client;
use tokio::task::JoinSet;

/// Deletes on their way at once.
const IN_FLIGHT_MAX: usize = 256;

/// Keys that were removed, and keys of which that is not known.
pub(crate) async fn remove(
    client: &Client,
    range: RangeQuery,
    is_wanted: impl Fn(&[u8]) -> bool,
) -> Result<(u64, u64)> {
    let (mut removed, mut failed) = (0, 0);
    let mut query = RangeQuery { keys_only: true, ..range };
    loop {
        let page = client.range(&query).await.context("cannot list the keys")?;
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

/// Counts one answer: whether the key was there, or why it may be there still.
fn count<E, F>(ended: Option<&Result<Result<bool, E>, F>>, removed: &mut u64, failed: &mut u64) {
    match ended {
        Some(Ok(Ok(existed))) => *removed += u64::from(*existed),
        Some(_) => *failed += 1,
        None => {}
    }
}
