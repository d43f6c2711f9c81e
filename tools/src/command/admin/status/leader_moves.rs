//! The lines of `ringraft status` that say why leaders have moved lately.

use std::collections::BTreeMap;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::status_report::LeaderMove;

use super::troubles::{SUMMED_NAMED_MAX, listed};

/// A move is shown for this long.
const SHOWN_US: u64 = 600_000_000;

/// A line for each former leader and cause. Planned moves are left out, because nothing was wrong.
pub(super) fn lines(status: &ClusterReport) -> Vec<String> {
    // The former leader knows better than its successor, so its word wins within a term.
    let mut latest: BTreeMap<u32, (u64, bool, &LeaderMove)> = BTreeMap::new();
    for shard in &status.shards {
        for replica in &shard.groups {
            let Some(moved) = &replica.leader_move else { continue };
            let is_own = moved.from == shard.node;
            if latest.get(&replica.group).is_none_or(|known| (known.0, known.1) < (moved.term, is_own)) {
                latest.insert(replica.group, (moved.term, is_own, moved));
            }
        }
    }

    // For each former leader and cause: the groups, and the time since the latest of their elections.
    let mut by_cause: BTreeMap<(u64, &str), (Vec<u32>, u64)> = BTreeMap::new();
    for shard in &status.shards {
        for leader in shard.groups.iter().filter(|replica| replica.is_serving_leader()) {
            let Some((.., moved)) = latest.get(&leader.group) else { continue };
            let age_us = shard.now_us.saturating_sub(leader.leader_since_us.unwrap_or(0));
            if !moved.was_planned && moved.from != shard.node && age_us < SHOWN_US {
                let (groups, least_us) = by_cause.entry((moved.from, &moved.why)).or_insert((Vec::new(), age_us));
                groups.push(leader.group);
                *least_us = age_us.min(*least_us);
            }
        }
    }

    let line = |((from, why), (mut groups, age_us)): ((u64, &str), (Vec<u32>, u64))| {
        groups.sort_unstable();
        let groups = listed("group", &groups, SUMMED_NAMED_MAX);
        format!("{groups}: the leader moved away from node {from} {} s ago ({why})", age_us / 1_000_000)
    };
    by_cause.into_iter().map(line).collect()
}
