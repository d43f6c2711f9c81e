//! `/admin/...`: operator requests to add and remove nodes, transfer leadership and take snapshots.
//!
//! Invariants: any node forwards a request to the node responsible for it; a membership change is answered once decided
//! and then continues in the background; a retry is always safe.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::extract::Path;
use axum::http::{Request, StatusCode, Uri};
use ringraft_access::ClusterRight;
use ringraft_net::wire::{AdminCommand, AdminReply, AdminRequest, shard_addresses};
use serde::Deserialize;
use serde_json::{Value, json};

use super::answer::{HandlerResult, json_ok, json_with};
use super::query::Query;
use super::{body, cluster};
use crate::auth::callers::CallerState;
use crate::errors::{Code, Failure};
use crate::operator::warning;
use crate::state::GatewayState;

/// The group that decides which nodes there are.
const CONTROL_GROUP: u32 = 0;

/// A node id: a number, or a name that ends in one (`node4`).
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum NodeName {
    Number(u64),
    Name(String),
}

impl NodeName {
    fn id(&self) -> Result<u64, Failure> {
        let id = match self {
            Self::Number(id) => Some(*id),
            Self::Name(name) => id_of(name),
        };
        let problem =
            || Failure::bad_request("invalid node id: expected a positive number, or a name that ends in one");
        id.filter(|id| *id > 0).ok_or_else(problem)
    }
}

/// The number that a name ends in: `node4`, `node-4` and `4` are 4.
fn id_of(name: &str) -> Option<u64> {
    let digits = name.trim_start_matches(|letter: char| letter.is_ascii_alphabetic() || matches!(letter, '-' | '_'));
    if digits.bytes().all(|byte| byte.is_ascii_digit()) { digits.parse().ok() } else { None }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct NewNode {
    id: NodeName,
    /// The first shard's address; the other shards use consecutive ports.
    #[serde(default, deserialize_with = "body::some")]
    address: Option<String>,
    /// The addresses of all shards.
    #[serde(default, deserialize_with = "body::some")]
    addresses: Option<Vec<String>>,
    /// The node to replace.
    #[serde(default, deserialize_with = "body::some")]
    replace: Option<NodeName>,
    /// Identity of its data directory.
    #[serde(default, deserialize_with = "body::some")]
    instance: Option<u64>,
}

/// `POST /admin/nodes`.
pub(super) async fn add_node(CallerState(state): CallerState, request: Request<Body>) -> HandlerResult {
    Query::of(request.uri(), &[])?;
    let new: NewNode = read(&state, request).await?;
    let shards = state.operator(ClusterRight::Nodes)?.topology().await?.shards;
    let (node, instance) = (new.id.id()?, new.instance.unwrap_or(0));
    let addresses = addresses(new.address, new.addresses, shards)?;
    let request = match new.replace {
        Some(old) => AdminRequest::ReplaceNode { old: old.id()?, node, addresses, instance },
        None => AdminRequest::AddNode { node, addresses, instance },
    };
    change(&state, node, request).await
}

/// `DELETE /admin/nodes/{id}`.
pub(super) async fn remove_node(CallerState(state): CallerState, Path(name): Path<String>, uri: Uri) -> HandlerResult {
    Query::of(&uri, &[])?;
    let node = NodeName::Name(name).id()?;
    change(&state, node, AdminRequest::RemoveNode { node }).await
}

/// `DELETE /admin/nodes?id=`.
pub(super) async fn remove_named(CallerState(state): CallerState, uri: Uri) -> HandlerResult {
    let query = Query::of(&uri, &["id"])?;
    let name = query
        .text("id")?
        .ok_or_else(|| Failure::bad_request("missing node id: expected a path like DELETE /admin/nodes/4"))?;
    let node = NodeName::Name(name.to_owned()).id()?;
    change(&state, node, AdminRequest::RemoveNode { node }).await
}

async fn change(state: &GatewayState, node: u64, request: AdminRequest) -> HandlerResult {
    let timeout = state.settings().request_timeout;
    match state.operate(ClusterRight::Nodes, &request)?.ask_leader(CONTROL_GROUP, &request, timeout).await? {
        AdminReply::Topology { text, .. } => {
            let topology: Value = serde_json::from_str(&text).unwrap_or(Value::Null);
            let mut body = json!({ "id": node, "accepted": true, "topology": topology });
            if let Some(warning) = warning(&request) {
                body["warning"] = warning.into();
            }
            Ok(json_with(StatusCode::ACCEPTED, &body))
        }
        other => Err(unexpected(&other)),
    }
}

fn addresses(first: Option<String>, all: Option<Vec<String>>, shards: u16) -> Result<Vec<String>, Failure> {
    match (first, all) {
        (None, Some(all)) if all.len() == usize::from(shards) => Ok(all),
        (None, Some(all)) => {
            let message = format!("{} addresses for {shards} shards: give one for each", all.len());
            Err(Failure::bad_request(message))
        }
        (Some(first), None) => shard_addresses(&[first], shards).map_err(Failure::bad_request),
        (None, None) => Err(Failure::bad_request("the body has no \"address\"")),
        (Some(_), Some(_)) => Err(Failure::bad_request("address and addresses exclude each other")),
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "struct Transfer")]
struct TransferBody {
    #[serde(default, deserialize_with = "body::some")]
    group: Option<u32>,
    #[serde(default, deserialize_with = "body::some")]
    to: Option<NodeName>,
    #[serde(default)]
    undo: bool,
}

/// `POST /admin/transfer`.
pub(super) async fn transfer(CallerState(state): CallerState, request: Request<Body>) -> HandlerResult {
    Query::of(request.uri(), &[])?;
    let wanted: TransferBody = read(&state, request).await?;
    let group = wanted.group.unwrap_or(CONTROL_GROUP);
    let request = match (wanted.to, wanted.undo) {
        (Some(_), true) => return Err(Failure::bad_request("give either `to` or `undo`")),
        (None, true) => AdminCommand::Unpin(group).request(),
        (to, false) => AdminRequest::Transfer { group, to: to.map_or(Ok(0), |to| to.id())? },
    };
    let timeout = state.settings().request_timeout;
    match state.operate(ClusterRight::Operate, &request)?.ask_leader(group, &request, timeout).await? {
        AdminReply::Transferred { group, leader, term } => {
            Ok(json_ok(&json!({ "group": group, "leaderId": leader, "term": term })))
        }
        other => Err(unexpected(&other)),
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Snapshot {
    #[serde(default, deserialize_with = "body::some")]
    group: Option<u32>,
    #[serde(default, deserialize_with = "body::some")]
    node: Option<NodeName>,
}

/// `POST /admin/snapshot`.
pub(super) async fn snapshot(CallerState(state): CallerState, request: Request<Body>) -> HandlerResult {
    Query::of(request.uri(), &[])?;
    let wanted: Snapshot = read(&state, request).await?;
    let node = wanted.node.map_or(Ok(state.settings().node), |node| node.id())?;
    let groups = match wanted.group {
        Some(group) => vec![group],
        None if node == state.settings().node => cluster::seen(&state).await?.replicas.keys().copied().collect(),
        None => return Err(Failure::bad_request("missing group: expected a body like {\"node\": 2, \"group\": 0}")),
    };
    let mut taken = BTreeMap::new();
    for group in groups {
        let request = AdminRequest::Snapshot { group };
        match state.operate(ClusterRight::Operate, &request)?.ask_node(node, group, &request).await? {
            AdminReply::SnapshotTaken { group, index } => _ = taken.insert(group, index),
            other => return Err(unexpected(&other)),
        }
    }
    let rows: Vec<_> = taken.iter().map(|(group, index)| json!({ "group": group, "index": index })).collect();
    Ok(json_ok(&json!({ "node": node, "snapshots": rows })))
}

async fn read<T: serde::de::DeserializeOwned>(state: &GatewayState, request: Request<Body>) -> Result<T, Failure> {
    let (head, body) = request.into_parts();
    body::object_or_nothing(&head.headers, &body::read(&head.headers, body, state.settings()).await?)
}

fn unexpected(reply: &AdminReply) -> Failure {
    Failure::new(Code::Internal, format!("unexpected reply from the node: {reply:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_numbers_or_names_that_end_in_one() {
        for (name, id) in [("4", Some(4)), ("node4", Some(4)), ("node-12", Some(12)), ("n_1", Some(1))] {
            assert_eq!(id_of(name), id, "{name}");
        }
        for name in ["", "node", "4x", "+4", "n4-5", "99999999999999999999"] {
            assert_eq!(id_of(name), None, "{name}");
        }
        assert!(NodeName::Number(0).id().is_err() && NodeName::Name("n0".into()).id().is_err());
    }

    #[test]
    fn shards_follow_port_by_port() {
        let first = |text: &str, shards| addresses(Some(text.to_owned()), None, shards);
        assert_eq!(first("h:7100", 2).unwrap(), ["h:7100", "h:7101"]);
        for (text, shards) in [("h", 1), (":7100", 1), ("h:0", 1), ("h:x", 1), ("h:65535", 2)] {
            assert!(first(text, shards).is_err(), "{text}");
        }
        let all = vec![String::from("a:1"), String::from("b:1")];
        assert_eq!(addresses(None, Some(all.clone()), 2).unwrap(), all);
        assert!(addresses(None, Some(all.clone()), 3).is_err() && addresses(None, None, 1).is_err());
        assert!(addresses(Some(String::from("h:1")), Some(all), 2).is_err());
    }
}
