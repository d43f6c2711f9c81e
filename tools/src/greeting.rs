//! Greets all endpoints of a command at once, to find out whether they belong to one cluster and which of them answer.
//!
//! Invariants: a silent endpoint costs little time once another has answered. After a greeting that has found its cluster,
//! this process talks to no other.

use std::collections::BTreeMap;
use std::sync::{OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use ringraft_client::blocking::ShardConnection;
use ringraft_engine::config::ClusterId;

use crate::credentials;

/// After the first answer, how long to wait for the other endpoints. If that answer took longer, its time applies
/// instead.
const GRACE: Duration = Duration::from_millis(200);

/// The cluster that this process talks to.
static CLUSTER: OnceLock<[u8; 16]> = OnceLock::new();

/// The endpoints belong to several clusters, and nothing says which one is meant.
#[derive(Debug, thiserror::Error)]
#[error(
    "the endpoints belong to different clusters: {0}. Remove the wrong ones, or name the right cluster with --cluster-id"
)]
pub struct SeveralClusters(String);

/// The cluster that an earlier greeting has found, or that the user has named.
#[must_use]
pub fn cluster() -> Option<[u8; 16]> {
    CLUSTER.get().copied()
}

/// Checks that a node which says it belongs to `found` is one of this process's cluster.
pub(crate) fn check(found: [u8; 16]) -> Result<()> {
    let wanted = cluster().unwrap_or(found);
    ensure!(found == wanted, "it belongs to cluster {}, not to {}", ClusterId(found), ClusterId(wanted));
    Ok(())
}

/// Returns the endpoints: first those that have answered, then the silent ones. Those of another cluster than `wanted`
/// are left out, with a warning. It waits up to `timeout` for the first answer.
///
/// # Errors
/// [`SeveralClusters`], or all endpoints belong to other clusters than `wanted`.
pub fn greet(endpoints: &[String], wanted: Option<[u8; 16]>, timeout: Duration) -> Result<Vec<String>> {
    let answers = answers(endpoints, wanted, timeout);
    let mut clusters = BTreeMap::<_, Vec<&str>>::new();
    answers.iter().for_each(|(endpoint, cluster)| clusters.entry(*cluster).or_default().push(endpoint));
    let only = clusters.keys().next().copied().filter(|_| clusters.len() == 1);
    let meant = wanted.or(only);
    let own = meant.and_then(|meant| clusters.remove(&meant)).unwrap_or_default();
    let others =
        clusters.iter().map(|(id, endpoints)| format!("cluster {} is at {}", ClusterId(*id), endpoints.join(", ")));
    let others = others.collect::<Vec<_>>().join("; ");
    let silent = endpoints.iter().filter(|endpoint| answers.iter().all(|(answered, _)| answered != *endpoint));
    let usable: Vec<String> = own.into_iter().map(str::to_owned).chain(silent.cloned()).collect();
    match meant.map(ClusterId) {
        _ if others.is_empty() => {}
        None => bail!(SeveralClusters(others)),
        Some(meant) if usable.is_empty() => bail!("no endpoint belongs to cluster {meant}: {others}"),
        Some(meant) => {
            eprintln!("ringraft: warning: skipping endpoints that do not belong to cluster {meant}: {others}");
        }
    }
    _ = meant.map(|meant| CLUSTER.set(meant));
    Ok(usable)
}

/// The endpoints that answer in time, in the order of their answers, each with its cluster.
fn answers(endpoints: &[String], wanted: Option<[u8; 16]>, timeout: Duration) -> Vec<(String, [u8; 16])> {
    let ((sender, receiver), began) = (mpsc::channel(), Instant::now());
    for (endpoint, sender) in endpoints.iter().cloned().zip(std::iter::repeat_n(sender, endpoints.len())) {
        // Nobody waits for the thread of a silent endpoint.
        thread::spawn(move || {
            if let Ok((_, welcome)) = ShardConnection::open(&endpoint, &credentials::tls(&endpoint), timeout) {
                _ = sender.send((endpoint, welcome.cluster));
            }
        });
    }
    let (mut answers, mut deadline) = (Vec::new(), began + timeout);
    while let Ok((endpoint, cluster)) = receiver.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
        answers.push((endpoint, cluster));
        if wanted.is_none_or(|wanted| wanted == cluster) {
            deadline = deadline.min(Instant::now() + began.elapsed().max(GRACE));
        }
    }
    answers
}
