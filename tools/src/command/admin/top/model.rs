//! Adds the traffic of all shards up. The result is also the JSON of `ringraft top`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::traffic::{ClientName, ClientRate, KeyRate, LargeValue, SlowCause, SlowRequest, TrafficReport};
use serde::Serialize;

/// The most items of each list.
const LISTED_MAX: usize = 32;
/// Older slow requests are left out.
const SLOW_AGE_MS_MAX: u64 = 60_000;

/// The slow requests that have one cause, command, key and client.
#[derive(Clone, Debug, Serialize)]
pub(super) struct SlowRow {
    /// The slowest of them.
    #[serde(flatten)]
    pub(super) request: SlowRequest,
    /// The node that has answered that one.
    pub(super) node: u64,
    /// How many of them the nodes still know.
    pub(super) count: usize,
}

/// What the clients of a cluster do. Each list begins with its greatest item.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Traffic {
    pub(super) read_keys: Vec<KeyRate>,
    pub(super) written_keys: Vec<KeyRate>,
    pub(super) largest_values: Vec<LargeValue>,
    pub(super) has_seen_all_values: bool,
    pub(super) clients: Vec<ClientRate>,
    /// Those that ran long come first, because they are often why the others waited.
    pub(super) slow_requests: Vec<SlowRow>,
    /// The addresses that do not answer.
    pub(super) silent_shards: Vec<String>,
    /// The nodes whose release reports no traffic.
    pub(super) older_nodes: BTreeSet<u64>,
}

impl Traffic {
    pub(super) fn of(status: &ClusterReport) -> Self {
        let reports = || status.shards.iter().filter_map(|shard| shard.traffic.as_ref());

        // Two nodes may both have led a group while they were asked.
        let mut largest_values: Vec<_> = reports().flat_map(|report| report.largest_values.clone()).collect();
        largest_values.sort_by_key(|value| (Reverse(value.bytes), value.key.clone()));
        largest_values.dedup_by(|one, other| one.key.is_some() && one == other);
        largest_values.truncate(LISTED_MAX);

        Self {
            read_keys: hottest(reports().flat_map(|report| &report.read_keys)),
            written_keys: hottest(reports().flat_map(|report| &report.written_keys)),
            largest_values,
            has_seen_all_values: reports().all(|report| report.has_seen_all_values),
            clients: busiest(reports()),
            slow_requests: slowest(status),
            silent_shards: status.unreachable.iter().map(|silent| silent.address.clone()).collect(),
            older_nodes: status.nodes_where(|shard| shard.traffic.is_none()),
        }
    }

    /// The length of the longest list.
    pub(super) fn rows(&self) -> usize {
        let keys = self.read_keys.len().max(self.written_keys.len()).max(self.largest_values.len());
        keys.max(self.clients.len()).max(self.slow_requests.len())
    }
}

/// Followers may serve reads of a key too, so its rates at several nodes add up. Hidden keys cannot be matched.
fn hottest<'a>(rates: impl Iterator<Item = &'a KeyRate>) -> Vec<KeyRate> {
    let (mut all, mut named) = (Vec::new(), BTreeMap::new());
    for rate in rates {
        match &rate.key {
            Some(key) => named.entry(key).or_insert_with(|| KeyRate { per_s: 0.0, ..rate.clone() }).per_s += rate.per_s,
            None => all.push(rate.clone()),
        }
    }

    all.extend(named.into_values());
    all.sort_by(|one, other| other.per_s.total_cmp(&one.per_s));
    all.truncate(LISTED_MAX);
    all
}

fn busiest<'a>(reports: impl Iterator<Item = &'a TrafficReport>) -> Vec<ClientRate> {
    // One connection to a gateway reaches many shards, so the rates of a port add up too.
    let mut sums: BTreeMap<&ClientName, (f64, BTreeMap<u16, f64>)> = BTreeMap::new();
    for rate in reports.flat_map(|report| &report.clients) {
        let (per_s, by_port) = sums.entry(&rate.client).or_default();
        *per_s += rate.per_s;
        *by_port.entry(rate.busiest_port).or_default() += rate.busiest_per_s;
    }

    let mut all = Vec::new();
    for (client, (per_s, by_port)) in sums {
        let busiest = by_port.into_iter().max_by(|(_, one), (_, other)| one.total_cmp(other));
        let (busiest_port, busiest_per_s) = busiest.unwrap_or_default();
        all.push(ClientRate { client: client.clone(), per_s, busiest_port, busiest_per_s });
    }

    all.sort_by(|one, other| other.per_s.total_cmp(&one.per_s));
    all.truncate(LISTED_MAX);
    all
}

/// Repetitions become one row, so that one frequent request does not hide all others.
fn slowest(status: &ClusterReport) -> Vec<SlowRow> {
    let mut recent = Vec::new();
    for shard in &status.shards {
        let requests = shard.traffic.iter().flat_map(|report| &report.slow_requests);
        recent
            .extend(requests.filter(|request| request.age_ms <= SLOW_AGE_MS_MAX).map(|request| (shard.node, request)));
    }
    recent.sort_by_key(|(_, request)| match request.cause {
        SlowCause::RanLong => (request.cause, Reverse(request.ran_us)),
        SlowCause::Waited => (request.cause, Reverse(request.waited_us)),
    });

    let (mut rows, mut positions) = (Vec::new(), BTreeMap::new());
    for (node, request) in recent {
        let alike = (request.cause, &request.command, &request.key, &request.client);
        let position = *positions.entry(alike).or_insert(rows.len());
        if position == rows.len() {
            rows.push(SlowRow { request: request.clone(), node, count: 0 });
        }
        rows[position].count += 1;
    }

    rows.truncate(LISTED_MAX);
    rows
}

/// A cluster for tests: two nodes that both serve the key `hot` and one client, one older node, and a silent one.
#[cfg(test)]
pub(super) fn example() -> Traffic {
    use serde_json::json;
    let slow = |cause: &str, command: &str, ran_us: u64, waited_us: u64, age_ms: u64| {
        json!({
            "id": 1, "age_ms": age_ms, "cause": cause, "ran_us": ran_us, "waited_us": waited_us, "command": command,
            "key": "all\u{1b}[2J", "address": "10.0.0.9", "user": "shop", "name": "", "protocol": "http", "port": 40_001,
        })
    };
    let shard = |node: u64| {
        json!({ "node": node, "traffic": {
            "read_keys": [{ "key": "hot", "group": 2, "per_s": 300.0 }, { "key": null, "group": 1, "per_s": 400.0 }],
            "largest_values": [{ "key": "big", "group": 3, "bytes": 900_000 }], "has_seen_all_values": node == 1,
            "clients": [{
                "address": "10.0.0.9", "user": "shop", "name": "", "protocol": "http", "per_s": 1_000.0,
                "busiest_port": 40_001, "busiest_per_s": 600.0,
            }],
            "slow_requests": [
                slow("waited", "get", 1, 90_000, 0), slow("ran_long", "sunion", 7_000 * node, 300, 2_000),
                slow("ran_long", "keys", 50_000, 0, 61_000),
            ],
        }})
    };
    let shards = [shard(1), shard(2), json!({ "node": 3 })].map(|shard| serde_json::from_value(shard).unwrap());
    let silent =
        ringraft_engine::cluster_health::Unreachable { address: "10.0.0.4:7100".into(), error: "refused".into() };
    Traffic::of(&ClusterReport { shards: shards.into(), unreachable: vec![silent] })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reports_of_all_shards_add_up() {
        let traffic = example();
        let keys: Vec<_> = traffic.read_keys.iter().map(|rate| (rate.key.as_deref(), rate.per_s)).collect();
        assert_eq!(keys, [(Some("hot"), 600.0), (None, 400.0), (None, 400.0)]);
        assert_eq!((traffic.largest_values.len(), traffic.has_seen_all_values), (1, false));
        assert_eq!(
            (traffic.clients.len(), traffic.clients[0].per_s, traffic.clients[0].busiest_per_s),
            (1, 2_000.0, 1_200.0)
        );

        let slow = traffic
            .slow_requests
            .iter()
            .map(|row| (row.request.command.as_str(), row.request.ran_us, row.node, row.count));
        assert_eq!(slow.collect::<Vec<_>>(), [("sunion", 14_000, 2, 2), ("get", 1, 1, 2)]);
        assert_eq!(traffic.older_nodes, BTreeSet::from([3]));
    }
}
