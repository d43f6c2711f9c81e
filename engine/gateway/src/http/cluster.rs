//! `/health`, `/livez`, `/readyz`, `/cluster/status` and `/cluster/nodes`: the status of the node and its cluster.
//!
//! Invariants: cluster data comes from the local node, except replication progress, which is fetched from the leader;
//! an unresponsive node leaves gaps in the response but delays it by at most a second.
//!
//! No client guarantee depends on this data.

use std::collections::BTreeSet;

use axum::extract::State as Shared;
use axum::http::{StatusCode, Uri};
use ringraft_access::{ClusterRight, rfc3339};
use ringraft_net::slots;
use ringraft_net::wire::Topology;
use serde_json::{Map, Value, json};

use super::answer::{HandlerResult, json_ok, json_with};
use super::query::Query;
use super::reply::Reply;
use crate::auth::callers::CallerState;
use crate::errors::{Code, Failure};
use crate::readiness;
use crate::state::GatewayState;
use crate::view::{ClusterView, FollowerReport, ReplicaReport, ShardReport};

/// The group that includes every node. It represents the cluster in fields that assume a single group.
const FIRST_GROUP: u32 = 0;

pub(super) async fn livez() -> Reply {
    json_ok(&json!({ "status": "ok" }))
}

/// The node is ready if it has applied what it knew to be committed, its disk works, all its groups have a known
/// leader, and it is not stopping. It stays ready while a group is handed over.
pub(super) async fn readyz(Shared(state): Shared<GatewayState>) -> Reply {
    let node = state.settings().node;
    let reasons = readiness::reasons(&state).await;
    if reasons.is_empty() {
        return json_ok(&json!({ "status": "ok", "id": node }));
    }
    json_with(StatusCode::SERVICE_UNAVAILABLE, &json!({ "status": "not ready", "id": node, "reasons": reasons }))
}

pub(super) async fn status(CallerState(state): CallerState, uri: Uri) -> HandlerResult {
    Query::of(&uri, &[])?;
    Ok(json_ok(&Value::Object(status_of(&state).await?)))
}

/// All documented status fields of a node and a cluster, plus a row for each group.
pub(super) async fn status_of(state: &GatewayState) -> Result<Map<String, Value>, Failure> {
    let view = seen(state).await?;
    let topology = state.operator(ClusterRight::Status)?.topology().await?;
    let members: BTreeSet<u64> = topology.nodes.iter().map(|node| node.node).collect();
    let live = view.nodes.values().filter(|node| node.alive && members.contains(&node.node)).count();
    let first = view.replicas.get(&FIRST_GROUP);
    let leader = view.leader(FIRST_GROUP);
    let progress = progress(state, &view, &topology).await;
    let since = first.and_then(|replica| replica.leader_since_us);
    let elected = since.and_then(|since| state.time_of(since)).map(rfc3339);
    let groups: Vec<_> = (0..view.groups).filter_map(|group| group_row(&view, group)).collect();
    let status = json!({
        "id": view.node,
        "role": first.map(|replica| replica.role.as_str()),
        "currentTerm": view.term(FIRST_GROUP),
        "leaderId": leader,
        "commitIndex": first.map(|replica| replica.commit_index),
        "lastApplied": first.map(|replica| replica.last_applied),
        "leader": leader,
        "liveNodes": live,
        "totalNodes": members.len(),
        "electedAt": elected,
        "replicationProgress": progress,
        "groups": groups,
    });
    Ok(super::answer::object(status))
}

pub(super) async fn seen(state: &GatewayState) -> Result<std::sync::Arc<ClusterView>, Failure> {
    let view = state.view_now().await;
    view.ok_or_else(|| Failure::new(Code::Unavailable, "the shards of this node do not answer"))
}

fn group_row(view: &ClusterView, group: u32) -> Option<Value> {
    if let Some(replica) = view.replicas.get(&group) {
        return Some(json!({
            "group": group,
            "role": replica.role,
            "term": replica.term,
            "leaderId": replica.leader,
            "serving": replica.serving,
            "commitIndex": replica.commit_index,
            "lastApplied": replica.last_applied,
            "lastIndex": replica.last_index,
            "snapshotIndex": replica.snapshot_index,
            "keys": replica.keys,
            "voters": replica.voters,
            "learners": replica.learners,
            "replicationProgress": by_node(&replica.followers),
        }));
    }
    let elsewhere = view.elsewhere.get(&group)?;
    Some(json!({ "group": group, "role": null, "term": elsewhere.term, "leaderId": elsewhere.leader }))
}

fn by_node(followers: &[FollowerReport]) -> Value {
    let row = |follower: &FollowerReport| {
        let progress = json!({ "matchIndex": follower.match_index, "nextIndex": follower.next_index });
        (follower.node.to_string(), progress)
    };
    Value::Object(followers.iter().map(row).collect())
}

/// The replication progress of group 0, fetched from its leader.
async fn progress(state: &GatewayState, view: &ClusterView, topology: &Topology) -> Value {
    let here = view.replicas.get(&FIRST_GROUP).filter(|replica| replica.role == "leader");
    if let Some(replica) = here {
        return by_node(&replica.followers);
    }
    match leaders_replica(state, view.leader(FIRST_GROUP), topology).await {
        Some(replica) => by_node(&replica.followers),
        None => Value::Object(Map::new()),
    }
}

async fn leaders_replica(state: &GatewayState, leader: Option<u64>, topology: &Topology) -> Option<ReplicaReport> {
    let node = topology.nodes.iter().find(|node| Some(node.node) == leader)?;
    let shard = slots::shard_of_group(FIRST_GROUP, topology.shards);
    let operator = state.operator(ClusterRight::Status).ok()?;
    let text = operator.status(node.addresses.get(usize::from(shard))?).await.ok()?;
    let mut replicas = ShardReport::parse(&text).ok()?.groups.into_iter();
    replicas.find(|replica| replica.group == FIRST_GROUP && replica.role == "leader")
}

pub(super) async fn nodes(CallerState(state): CallerState, uri: Uri) -> HandlerResult {
    Query::of(&uri, &[])?;
    Ok(json_ok(&json!({ "nodes": nodes_of(&state).await? })))
}

/// A row for each node of the cluster.
pub(super) async fn nodes_of(state: &GatewayState) -> Result<Vec<Value>, Failure> {
    let view = seen(state).await?;
    let topology = state.operator(ClusterRight::Status)?.topology().await?;
    let led = |node: u64| topology.leaders.iter().filter(|leader| **leader == Some(node)).count();
    let first = view.leader(FIRST_GROUP);
    let row = |info: &ringraft_net::wire::NodeInfo| {
        let known = view.node(info.node);
        let alive = known.is_some_and(|known| known.alive);
        let known_text = |text: Option<&String>| text.filter(|text| !text.is_empty()).cloned();
        json!({
            "id": info.node,
            "address": info.addresses.first(),
            "addresses": info.addresses,
            "httpAddr": known_text(known.map(|known| &known.http_address)),
            "grpcAddr": known_text(known.map(|known| &known.grpc_address)),
            "status": if alive { "up" } else { "down" },
            "alive": alive,
            "leader": first == Some(info.node),
            "groupsLed": led(info.node),
            "release": known_text(known.map(|known| &known.release)),
            "requestsPerSecond": known.map(|known| known.requests_per_second),
        })
    };
    Ok(topology.nodes.iter().map(row).collect())
}

/// `GET /admin/status`: the cluster status, the nodes, and the full status of this node's shards.
pub(super) async fn admin_status(CallerState(state): CallerState, uri: Uri) -> HandlerResult {
    Query::of(&uri, &[])?;
    let mut status = status_of(&state).await?;
    status.insert("nodes".into(), nodes_of(&state).await?.into());
    status.insert("shards".into(), shards(&state).await?.into());
    Ok(json_ok(&Value::Object(status)))
}

async fn shards(state: &GatewayState) -> Result<Vec<Value>, Failure> {
    let (_, texts) = state.operator(ClusterRight::Status)?.own_status(None).await?;
    let read = |text: &String| serde_json::from_str(text);
    let read: Result<_, _> = texts.iter().map(read).collect();
    read.map_err(|error| Failure::new(Code::Internal, error.to_string()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn replica(group: u32, serving: bool, leader: Option<u64>) -> ReplicaReport {
        let text = json!({
            "group": group, "role": "follower", "term": 3, "leader": leader, "serving": serving, "commit_index": 5,
            "last_applied": 5, "last_index": 6, "keys": 1, "voters": [1, 2, 3], "learners": [], "snapshot_index": 0,
            "followers": [{ "node": 2, "match_index": 4, "next_index": 5 }],
        });
        serde_json::from_value(text).unwrap()
    }

    fn view(replicas: Vec<ReplicaReport>) -> ClusterView {
        let replicas: BTreeMap<_, _> = replicas.into_iter().map(|replica| (replica.group, replica)).collect();
        ClusterView { node: 1, groups: 2, shards: 1, replicas, ..ClusterView::default() }
    }

    #[test]
    fn progress_is_keyed_by_node() {
        let row = group_row(&view(vec![replica(0, true, Some(2))]), 0).unwrap();
        assert_eq!(row["replicationProgress"], json!({ "2": { "matchIndex": 4, "nextIndex": 5 } }));
        assert_eq!(group_row(&view(vec![]), 1), None);
    }
}
