//! The local node's view of the cluster: roles, terms, leaders, and the HTTP and gRPC addresses of other nodes.
//!
//! The view caches the status of the local shards. It is fetched only on demand, and many requests share one fetch.
//!
//! Invariants:
//! - A view is fresh for [`AGE_MAX`], or for twenty times the duration of its fetch if that is longer.
//!   [`Views::recent`] returns it without waiting until it is [`LATE_FACTOR`] times that old.
//! - The only lock held during a fetch is the one that makes other callers wait for its result.
//! - A caller waits for at most two fetches, each with a timeout. A failed fetch fails all callers that arrived before
//!   it started.
//! - Fetches use none of the resources that client requests share.
//!
//! Correctness never depends on the view: a write sent to the wrong node is refused there.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant, SystemTime};

pub(crate) use ringraft_net::status_report::{
    ElsewhereReport, FollowerReport, PeerNodeReport, ReplicaReport, ShardReport,
};
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::task::JoinHandle;
use tracing::info;

use crate::operator::{Operator, StatusLinks};

/// Using a view older than this triggers a refresh.
pub(crate) const AGE_MAX: Duration = Duration::from_millis(100);

/// A view is still used up to this multiple of its refresh age.
const LATE_FACTOR: u32 = 4;

/// A view is refreshed only once its age exceeds this multiple of its fetch time.
const AGE_FACTOR: u32 = 20;

/// The cluster as one node sees it at one moment.
#[derive(Clone, Debug, Default)]
pub struct ClusterView {
    /// The node.
    pub node: u64,
    /// Groups of the cluster.
    pub groups: u32,
    /// Shards of each node.
    pub shards: u16,
    /// The node's replicas, by group.
    pub replicas: BTreeMap<u32, ReplicaReport>,
    /// The other groups, by group.
    pub elsewhere: BTreeMap<u32, ElsewhereReport>,
    /// All nodes it knows, itself included, by id.
    pub nodes: BTreeMap<u64, PeerNodeReport>,
    /// Whether flushes of one of its shards have stopped.
    pub disk_stalled: bool,
    /// Whether flushes of one of its shards are far slower than those of the other nodes.
    pub disk_slow: bool,
    /// Whether one of its shards repairs its log.
    pub repairing: bool,
}

impl ClusterView {
    /// Builds a view from the status of a node's shards.
    pub(crate) fn of(node: u64, groups: u32, shards: Vec<ShardReport>) -> Self {
        let mut view = Self { node, groups, shards: shards.len() as u16, ..Self::default() };
        for shard in shards {
            if view.nodes.is_empty() {
                let own = PeerNodeReport {
                    node,
                    alive: true,
                    release: String::from(env!("CARGO_PKG_VERSION")),
                    http_address: shard.http_address,
                    grpc_address: shard.grpc_address,
                    ..PeerNodeReport::default()
                };
                view.nodes.insert(node, own);
                view.nodes.extend(shard.nodes.into_iter().map(|node| (node.node, node)));
            }
            view.disk_stalled |= shard.disk_stalled;
            view.disk_slow |= shard.disk_slow;
            view.repairing |= shard.repair.is_some();
            view.replicas.extend(shard.groups.into_iter().map(|replica| (replica.group, replica)));
            view.elsewhere.extend(shard.elsewhere.into_iter().map(|group| (group.group, group)));
        }
        view
    }

    /// The leader of a group, as far as known.
    #[must_use]
    pub fn leader(&self, group: u32) -> Option<u64> {
        match self.replicas.get(&group) {
            Some(replica) => replica.leader,
            None => self.elsewhere.get(&group).map(|group| group.leader),
        }
    }

    /// The term of a group, as far as known; else 0.
    #[must_use]
    pub fn term(&self, group: u32) -> u64 {
        let elsewhere = || self.elsewhere.get(&group).map(|group| group.term);
        self.replicas.get(&group).map(|replica| replica.term).or_else(elsewhere).unwrap_or(0)
    }

    /// A node it knows.
    #[must_use]
    pub fn node(&self, node: u64) -> Option<&PeerNodeReport> {
        self.nodes.get(&node)
    }
}

/// A cached view, with its fetch time and how long it stays fresh.
#[derive(Clone, Debug)]
struct CachedView {
    view: Arc<ClusterView>,
    at: Instant,
    took: Duration,
    good_for: Duration,
}

/// State kept between fetches.
#[derive(Debug, Default)]
struct LastRefresh {
    /// The connections to reuse.
    links: Option<StatusLinks>,
    /// When the last failed fetch started.
    failed: Option<Instant>,
}

/// Estimates the wall-clock time at which the node's clock was 0, from a measurement that lasted `took`. Keeps the
/// `known` estimate, so that conversions are stable, unless the difference shows that the wall clock was set.
fn estimate(known: Option<SystemTime>, measured: SystemTime, took: Duration) -> SystemTime {
    let apart = |known: &SystemTime| measured.duration_since(*known).unwrap_or_else(|before| before.duration());
    known.filter(|known| apart(known) <= took + Duration::from_secs(1)).unwrap_or(measured)
}

/// Caches the latest view and fetches new ones.
#[derive(Debug)]
pub(crate) struct Views {
    operator: Operator,
    node: u64,
    newest: RwLock<Option<CachedView>>,
    asking: Arc<Mutex<LastRefresh>>,
    /// The wall-clock time at which the node's clock was 0. See [`estimate`].
    clock_began: RwLock<Option<SystemTime>>,
}

impl Views {
    pub(crate) fn new(operator: Operator, node: u64) -> Self {
        let (newest, asking) = (RwLock::new(None), Arc::new(Mutex::new(LastRefresh::default())));
        Self { operator, node, newest, asking, clock_began: RwLock::new(None) }
    }

    /// Converts a reading of the node's clock to wall-clock time; `None` until a shard has replied.
    pub(crate) fn time_of(&self, clock_us: u64) -> Option<SystemTime> {
        (*self.clock_began.read().unwrap_or_else(PoisonError::into_inner))?.checked_add(Duration::from_micros(clock_us))
    }

    fn newest(&self) -> Option<CachedView> {
        self.newest.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// A recent view; `None` if the local node does not answer.
    pub(crate) async fn recent(self: &Arc<Self>) -> Option<Arc<ClusterView>> {
        match self.cached() {
            Some(view) => Some(view),
            None => self.now().await,
        }
    }

    /// A recent view, if there is one without a wait.
    pub(crate) fn cached(self: &Arc<Self>) -> Option<Arc<ClusterView>> {
        let taken = self.newest()?;
        let age = taken.at.elapsed();
        if age > taken.good_for * LATE_FACTOR {
            return None;
        }
        if age > taken.good_for {
            self.renew();
        }
        Some(taken.view)
    }

    /// Starts a background refresh, unless a fetch is already running.
    fn renew(self: &Arc<Self>) {
        if let Ok(asked) = Arc::clone(&self.asking).try_lock_owned() {
            self.begin(asked);
        }
    }

    /// A view whose fetch started after this call.
    pub(crate) async fn now(self: &Arc<Self>) -> Option<Arc<ClusterView>> {
        self.since(Instant::now()).await
    }

    /// A view no older than `age_max` or twenty times the fetch time, whichever is longer. So fetches stay a small part
    /// of the shards' work, however many callers there are.
    pub(crate) async fn confirmed(self: &Arc<Self>, age_max: Duration) -> Option<Arc<ClusterView>> {
        self.within(age_max, Duration::MAX).await
    }

    /// Like `confirmed` with the age `wanted`, but never older than `age_max`, however long a fetch takes.
    pub(crate) async fn within(self: &Arc<Self>, wanted: Duration, age_max: Duration) -> Option<Arc<ClusterView>> {
        let took = self.newest().map_or(Duration::ZERO, |taken| taken.took);
        let age = (took * AGE_FACTOR).clamp(wanted, age_max);

        let now = Instant::now();
        self.since(now.checked_sub(age).unwrap_or(now)).await
    }

    /// A view whose fetch started at `earliest` or later.
    pub(crate) async fn since(self: &Arc<Self>, earliest: Instant) -> Option<Arc<ClusterView>> {
        let asked = Arc::clone(&self.asking).lock_owned().await;
        if let Some(taken) = self.newest().filter(|taken| taken.at >= earliest) {
            return Some(taken.view);
        }
        if asked.failed.is_some_and(|at| at >= earliest) {
            return None;
        }
        self.begin(asked).await.ok().flatten()
    }

    /// Fetches in a separate task, so that later callers get the result even if this one stops waiting.
    fn begin(self: &Arc<Self>, mut asked: OwnedMutexGuard<LastRefresh>) -> JoinHandle<Option<Arc<ClusterView>>> {
        let views = Arc::clone(self);
        tokio::spawn(async move {
            let at = Instant::now();
            let view = views.ask(&mut asked.links, at).await;
            if view.is_none() {
                asked.failed = Some(at);
            }
            view
        })
    }

    async fn ask(&self, kept: &mut Option<StatusLinks>, at: Instant) -> Option<Arc<ClusterView>> {
        let status = self.operator.own_status(kept.take()).await;
        // This does not flood the node's log, which suppresses repeated lines.
        let (links, texts) =
            status.inspect_err(|failure| info!(%failure, "the gateway gets no status of its node")).ok()?;
        let groups = links.groups();
        *kept = Some(links);
        let mut shards = Vec::with_capacity(texts.len());
        for text in texts {
            let view = ShardReport::parse(&text).ok()?;
            if let Some(began) = SystemTime::now().checked_sub(Duration::from_micros(view.now_us)) {
                let mut known = self.clock_began.write().unwrap_or_else(PoisonError::into_inner);
                *known = Some(estimate(*known, began, at.elapsed()));
            }
            shards.push(view);
        }
        let view = Arc::new(ClusterView::of(self.node, groups, shards));
        let took = at.elapsed();
        let taken = CachedView { view: Arc::clone(&view), at, took, good_for: AGE_MAX.max(took * AGE_FACTOR) };
        *self.newest.write().unwrap_or_else(PoisonError::into_inner) = Some(taken);
        Some(view)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_stable_until_the_clock_is_set() {
        let [noon, jittered, next_day] =
            [0, 300, 86_400_000].map(|ms| SystemTime::UNIX_EPOCH + Duration::from_millis(ms));
        assert_eq!(estimate(Some(noon), jittered, Duration::ZERO), noon);
        assert_eq!(estimate(Some(next_day), noon, Duration::ZERO), noon);
        assert_eq!(estimate(Some(noon), next_day, Duration::ZERO), next_day);
    }
}
