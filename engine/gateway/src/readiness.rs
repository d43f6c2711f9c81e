//! Whether the node is ready for clients, as `/readyz` and `/health` report it.
//!
//! # The problem
//!
//! A healthy cluster hands groups over all the time, and during each handover a group has no leader for a few
//! milliseconds. Requests just wait for that long. But a probe that judged by one view would take the node out of its
//! load balancer, and a cached view makes those milliseconds last for 100 or more.
//!
//! So a missing leader counts only if it stays missing. A probe that finds group 3 without one looks again every 20 ms,
//! and replies as soon as group 3 has one, even if group 4 is being handed over by then.
//!
//! # Invariants
//!
//! - A group counts as leaderless only if every view during [`LEADER_WAIT`] shows it so, and the last of them was
//!   fetched in the second half of that time.
//! - Every other reason counts at once.
//! - All probes share their views, so more probes cause no more fetches.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::state::GatewayState;
use crate::view::ClusterView;

/// How long a probe waits for a missing leader. A handover takes a few flushes, and a probe of Kubernetes gives up
/// after a second.
const LEADER_WAIT: Duration = Duration::from_millis(500);
/// The pause between two looks during that wait.
const LOOK_PAUSE: Duration = Duration::from_millis(20);

/// Why the node is not ready; empty if it is.
pub(crate) async fn reasons(state: &GatewayState) -> Vec<String> {
    // A stopping node says so without a view, because its shards may have ended.
    let stopping = || vec![String::from("this node is stopping")];
    let silent = || vec![String::from("the shards of this node do not answer")];
    if state.is_stopping() {
        return stopping();
    }
    let Some(view) = state.view().await else { return silent() };
    let mut findings = Findings::of(&view);

    let deadline = Instant::now() + LEADER_WAIT;
    let mut is_time_over = false;
    while findings.lacks_only_leaders() && !is_time_over {
        sleep(LOOK_PAUSE).await;
        if state.is_stopping() {
            return stopping();
        }

        // Read the clock before the look, so that the last view is a late one even if this task was held up.
        is_time_over = Instant::now() >= deadline;
        let Some(view) = state.view_within(LOOK_PAUSE, LEADER_WAIT / 2).await else { return silent() };
        findings.update(&view);
    }
    findings.into_reasons()
}

/// What one probe has found against the node.
#[derive(Debug)]
struct Findings {
    /// The reasons of the latest view that need no second look.
    faults: Vec<String>,
    /// The groups that had no leader in any view.
    leaderless: BTreeSet<u32>,
}

impl Findings {
    fn of(view: &ClusterView) -> Self {
        let mut faults = Vec::new();
        if view.disk_stalled {
            faults.push(String::from("flushes have stopped"));
        }
        if view.disk_slow {
            faults.push(String::from("flushes are far slower than on the other nodes"));
        }
        if view.repairing {
            faults.push(String::from("a shard repairs its log"));
        }
        if view.replicas.is_empty() {
            faults.push(String::from("this node has no replicas"));
        }

        let mut leaderless = BTreeSet::new();
        for replica in view.replicas.values() {
            if !replica.serving {
                faults.push(format!("group {} has not applied what was committed", replica.group));
            } else if replica.leader.is_none() {
                leaderless.insert(replica.group);
            }
        }
        Self { faults, leaderless }
    }

    /// Whether a handover could explain all that was found.
    fn lacks_only_leaders(&self) -> bool {
        self.faults.is_empty() && !self.leaderless.is_empty()
    }

    /// Takes in a later view.
    fn update(&mut self, view: &ClusterView) {
        let later = Self::of(view);
        self.faults = later.faults;
        self.leaderless.retain(|group| later.leaderless.contains(group));
    }

    fn into_reasons(self) -> Vec<String> {
        let leaderless = self.leaderless.iter().map(|group| format!("group {group} has no leader"));
        self.faults.into_iter().chain(leaderless).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Fake, run};
    use crate::view::ReplicaReport;

    /// A node whose replicas all serve, and know these leaders.
    fn view(leaders: &[Option<u64>]) -> ClusterView {
        let replica = |(group, leader): (u32, &Option<u64>)| {
            (group, ReplicaReport { group, leader: *leader, serving: true, ..ReplicaReport::default() })
        };
        ClusterView { replicas: (0..).zip(leaders).map(replica).collect(), ..ClusterView::default() }
    }

    #[test]
    fn every_reason_but_a_missing_leader_counts_at_once() {
        assert!(Findings::of(&view(&[Some(2)])).into_reasons().is_empty());
        assert!(Findings::of(&view(&[Some(2), None])).lacks_only_leaders());
        assert_eq!(Findings::of(&view(&[])).into_reasons(), ["this node has no replicas"]);

        let mut behind = view(&[None, None]);
        behind.replicas.get_mut(&0).unwrap().serving = false;
        let repairing = ClusterView { repairing: true, ..view(&[None]) };
        let stalled = ClusterView { disk_stalled: true, ..view(&[None]) };
        let slow = ClusterView { disk_slow: true, ..view(&[None]) };
        for view in [behind, repairing, stalled, slow] {
            let findings = Findings::of(&view);
            assert!(!findings.lacks_only_leaders(), "{findings:?}");
            assert_eq!(findings.into_reasons().len(), 2);
        }
    }

    #[test]
    fn only_a_group_that_has_no_leader_in_any_view_counts() {
        let mut findings = Findings::of(&view(&[None, Some(1), None]));
        findings.update(&view(&[Some(2), None, None]));
        findings.update(&ClusterView { disk_stalled: true, ..view(&[None, None, None]) });
        assert_eq!(findings.into_reasons(), ["flushes have stopped", "group 2 has no leader"]);
    }

    #[test]
    fn a_node_stays_ready_during_a_handover() {
        run(async {
            let fake = Fake::start().await;
            fake.script().leaderless_statuses = 1;
            assert_eq!(reasons(&fake.state(|_| {})).await, Vec::<String>::new());
        });
    }

    #[test]
    fn a_node_whose_group_stays_without_a_leader_is_not_ready() {
        run(async {
            let fake = Fake::start().await;
            fake.script().leaderless_statuses = usize::MAX;
            assert_eq!(reasons(&fake.state(|_| {})).await, ["group 0 has no leader"]);
        });
    }
}
