//! Polls a cluster again while one of its groups is between two leaders.
//!
//! A healthy cluster hands groups over by itself, for example after a restart. A poll during a handover finds no leader.
//! So does one that asks the new leader just before the handover, and the old one just after it.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::status;

/// The longest wait for a leader. A handover takes a few flushes and round trips.
pub(crate) const LEADER_WAIT_MAX: Duration = Duration::from_secs(2);
/// The pause between two polls.
const PAUSE: Duration = Duration::from_millis(50);

/// Calls `poll` until no group is between two leaders, and returns the last status.
///
/// It gives up after a poll that began when `timeout` or [`LEADER_WAIT_MAX`] had passed. The beginning counts, because a
/// silent node delays the end of a poll by seconds, and the answers of the other nodes are that old by then.
pub(crate) fn poll_until_settled(timeout: Duration, mut poll: impl FnMut() -> ClusterReport) -> ClusterReport {
    let mut began = Instant::now();
    let deadline = began + timeout.min(LEADER_WAIT_MAX);
    loop {
        let status = poll();
        if !is_between_leaders(&status) || began >= deadline {
            return status;
        }
        thread::sleep(PAUSE);
        began = Instant::now();
    }
}

/// Like [`poll_until_settled`], for the shards at these addresses.
pub(crate) fn settled_status(addresses: &[String], timeout: Duration) -> ClusterReport {
    poll_until_settled(timeout, || status::cluster(addresses))
}

/// Whether some group has no serving leader, although enough of its voters have answered to elect one.
fn is_between_leaders(status: &ClusterReport) -> bool {
    let leaders = status.leaders();
    let replicas = || status.shards.iter().flat_map(|shard| shard.groups.iter().map(|replica| (shard.node, replica)));
    let leaderless = || replicas().filter(|(_, replica)| !leaders.contains_key(&replica.group));
    let mut answering_nodes: BTreeMap<u32, BTreeSet<u64>> = BTreeMap::new();
    for (node, replica) in leaderless() {
        answering_nodes.entry(replica.group).or_default().insert(node);
    }
    leaderless().any(|(_, replica)| {
        let voters = &replica.voters;
        let answering_voters = voters.iter().filter(|voter| answering_nodes[&replica.group].contains(voter));
        2 * answering_voters.count() > voters.len()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// One group with the voters 1, 2 and 3. Each given node answers with this role, and says whether it serves.
    fn status(replicas: &[(u64, &str, bool)]) -> ClusterReport {
        let shard = |(node, role, serving): &(u64, &str, bool)| {
            let group = json!({
                "group": 0, "role": role, "term": 6, "leader": null, "serving": serving, "commit_index": 1,
                "last_applied": 1, "last_index": 1, "state_hash": "0", "keys": 0, "voters": [1, 2, 3],
            });
            json!({ "node": node, "shard": 0, "groups": [group] })
        };
        let shards: Vec<Value> = replicas.iter().map(shard).collect();
        serde_json::from_value(json!({ "shards": shards, "unreachable": [] })).expect("a status")
    }

    /// Answers the first poll with `first`, and all later ones with a leader. Returns the number of polls.
    /// Each poll takes the whole timeout, as it does while a node is silent.
    fn polls_after(first: &[(u64, &str, bool)]) -> usize {
        let mut polls = 0;
        poll_until_settled(PAUSE, || {
            polls += 1;
            thread::sleep(PAUSE);
            status(if polls == 1 { first } else { &[(1, "leader", true), (2, "follower", true)] })
        });
        polls
    }

    #[test]
    fn every_stage_of_a_handover_is_polled_again() {
        for (role, serving) in [("follower", true), ("candidate", true), ("leader", false)] {
            let (first, second, third) = ((1, role, serving), (2, "follower", true), (3, "follower", true));
            assert!(is_between_leaders(&status(&[first, second, third])), "{role}");
            assert!(is_between_leaders(&status(&[first, second])), "{role}, and node 3 is down");
        }
        assert_eq!(polls_after(&[(1, "candidate", true), (2, "follower", true)]), 2);
    }

    #[test]
    fn the_leader_of_one_group_does_not_hide_the_handover_of_another() {
        let mut both = status(&[(1, "candidate", true), (2, "follower", true)]);
        let mut led = status(&[(1, "leader", true)]).shards.remove(0);
        led.groups[0].group = 1;
        both.shards.push(led);
        assert!(is_between_leaders(&both));
    }

    #[test]
    fn a_leader_and_a_lost_majority_are_reported_at_once() {
        assert_eq!(polls_after(&[(1, "leader", true), (2, "follower", true), (3, "follower", true)]), 1);
        assert_eq!(polls_after(&[]), 1);
        assert_eq!(polls_after(&[(1, "pre_candidate", true)]), 1);
        assert_eq!(polls_after(&[(1, "pre_candidate", true), (4, "follower", true)]), 1, "node 4 has no vote");
        assert_eq!(polls_after(&[(1, "pre_candidate", true); 2]), 1, "one node answers at two addresses");
    }

    #[test]
    fn a_group_that_elects_nobody_is_reported_in_the_end() {
        let last = poll_until_settled(PAUSE, || status(&[(1, "candidate", true), (2, "candidate", true)]));
        assert_eq!(last.groups_without_leader(1), [0]);
    }
}
