//! A follower goes away, returns and catches up: the experiment of `outage` and `slow_follower_recovery`.
//!
//! Invariant: a lag is the number of entries that are committed and that the follower has not applied, in all groups.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::status;
use rustix::process::Signal;

use crate::command::experiment::testbed::Testbed;

/// How a follower goes away.
#[derive(Clone, Copy, Debug)]
pub(super) enum OutageKind {
    Sleep,
    Kill,
}

/// The outage of one follower. Times are those of the testbed's clock.
#[derive(Debug)]
pub(super) struct Outage {
    pub(super) way: OutageKind,
    pub(super) node: u64,
    pub(super) left_ns: u64,
    pub(super) returned_ns: u64,
    pub(super) caught_up_ns: u64,
    /// Its lag when it first answered again.
    pub(super) behind: u64,
    /// Its lag over time.
    pub(super) lags: Vec<(u64, u64)>,
    /// Its applied index of each group when it left.
    applied: BTreeMap<u32, u64>,
}

impl Outage {
    /// Pauses or kills the highest node that does not lead group 0.
    pub(super) fn begin(testbed: &mut Testbed<'_>, way: OutageKind) -> Result<Self> {
        let leader = testbed.leader(&testbed.cluster.file().addresses())?;
        let others = testbed.cluster.file().nodes.iter().map(|node| node.id).filter(|id| *id != leader);
        let node = others.max().context("the cluster has one node")?;
        let applied = applied(&status::cluster(&testbed.cluster.file().addresses()), node)
            .with_context(|| format!("node {node} does not answer"))?;
        let left_ns = testbed.now();
        match way {
            OutageKind::Sleep => testbed.cluster.signal(node, Signal::STOP)?,
            OutageKind::Kill => testbed.cluster.kill(node)?,
        }
        Ok(Self { way, node, left_ns, returned_ns: 0, caught_up_ns: 0, behind: 0, lags: Vec::new(), applied })
    }

    /// Notes the lag of the follower while it is away.
    pub(super) fn observe(&mut self, testbed: &Testbed<'_>) {
        let lag = lag(&status::cluster(&testbed.addresses_without(self.node)), &self.applied);
        self.lags.push((testbed.now(), lag));
    }

    /// Brings the follower back, and waits until its lag is at most `lag_max`: some entries are always in flight.
    pub(super) fn end(mut self, testbed: &mut Testbed<'_>, lag_max: u64) -> Result<Self> {
        let node = self.node;
        self.returned_ns = testbed.now();
        match self.way {
            OutageKind::Sleep => testbed.cluster.signal(node, Signal::CONT)?,
            OutageKind::Kill => testbed.cluster.start_node(node)?,
        }
        let (addresses, mut first) = (testbed.cluster.file().addresses(), None);
        (self.behind, self.caught_up_ns) = testbed.wait(&format!("node {node} to catch up"), || {
            let status = status::cluster(&addresses);
            let applied = applied(&status, node)?;
            let (lag, now_ns) = (lag(&status, &applied), testbed.now());
            self.lags.push((now_ns, lag));
            let first = *first.get_or_insert(lag);
            (lag <= lag_max).then_some((first, now_ns))
        })?;
        let took_s = (self.caught_up_ns - self.returned_ns) as f64 / 1e9;
        eprintln!("  node {node} lacked {} entries and has them after {took_s:.2} s", self.behind);
        Ok(self)
    }
}

/// The applied index of each group of a node; `None` if it does not answer.
fn applied(status: &ClusterReport, node: u64) -> Option<BTreeMap<u32, u64>> {
    let mut shards = status.shards.iter().filter(|shard| shard.node == node).peekable();
    shards.peek()?;
    Some(shards.flat_map(|shard| &shard.groups).map(|group| (group.group, group.last_applied)).collect())
}

fn lag(status: &ClusterReport, applied: &BTreeMap<u32, u64>) -> u64 {
    let committed = |group| status.replicas(group).map(|(_, replica)| replica.commit_index).max().unwrap_or(0);
    applied.iter().map(|(group, applied)| committed(*group).saturating_sub(*applied)).sum()
}
