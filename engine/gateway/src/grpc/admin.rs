//! `admin.v1.AdminService`: operator requests to a group's leader or to one node.
//!
//! Invariant: a change is answered once committed; a refusal becomes an error with the cluster's own message.

use ringraft_access::ClusterRight;
use ringraft_net::wire::{AdminCommand, AdminReply, AdminRequest, shard_addresses};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::call::CallContext;
use super::cluster::{self, TopologyDocument, TopologyNode};
use super::proto::admin::admin_service_server::AdminService;
use super::proto::admin::{
    AddNodeRequest, ChangeResponse, GetClusterStatusRequest, GetClusterStatusResponse, GetNodeInfoRequest,
    GetNodeInfoResponse, JoinRequest, JoinResponse, RemoveNodeRequest, ReplaceNodeRequest, TakeSnapshotRequest,
    TakeSnapshotResponse, TransferLeadershipRequest, TransferLeadershipResponse,
};
use super::status::{self, Problem};
use crate::auth::callers::asked;
use crate::errors::{Code, Failure};
use crate::operator::{Operator, warning};
use crate::state::GatewayState;

/// The group whose leader decides about nodes.
const CONTROL_GROUP: u32 = 0;

/// The service.
#[derive(Clone, Debug)]
pub(super) struct AdminApi {
    state: GatewayState,
}

impl AdminApi {
    pub(super) fn new(state: GatewayState) -> Self {
        Self { state }
    }

    /// The caller's state, if the caller has `right`.
    fn state<T>(&self, message: &Request<T>, right: ClusterRight) -> Result<GatewayState, Status> {
        let state = asked(&self.state, message.extensions()).map_err(status::of)?;
        state.check(right).map_err(status::of)?;
        Ok(state)
    }

    /// Asks the leader of a group.
    async fn ask<T>(
        &self,
        message: &Request<T>,
        group: u32,
        right: ClusterRight,
        asked: &AdminRequest,
    ) -> Result<AdminReply, Status> {
        let state = self.state(message, right)?;
        let timeout = CallContext::of(state.clone(), message.metadata())?.timeout;
        let operator = state.operate(right, asked).map_err(status::of)?;
        operator.ask_leader(group, asked, timeout).await.map_err(status::of)
    }

    /// Asks for a change of nodes.
    async fn change<T>(&self, message: &Request<T>, asked: &AdminRequest) -> Result<ChangedNodes, Status> {
        match self.ask(message, CONTROL_GROUP, ClusterRight::Nodes, asked).await? {
            AdminReply::Topology { text, shared } => {
                Ok(ChangedNodes { topology: TopologyDocument::of(&text)?, shared, warning: warning(asked) })
            }
            other => Err(unexpected(&other)),
        }
    }

    /// The address of each shard: either all are given, or they use consecutive ports from the first.
    async fn addresses<T>(&self, message: &Request<T>, given: Vec<String>) -> Result<Vec<String>, Status> {
        let state = self.state(message, ClusterRight::Nodes)?;
        let shards =
            state.operator(ClusterRight::Nodes).map_err(status::of)?.topology().await.map_err(status::of)?.shards;
        shard_addresses(&given, shards).map_err(status::bad_request)
    }
}

#[tonic::async_trait]
impl AdminService for AdminApi {
    async fn get_node_info(
        &self,
        message: Request<GetNodeInfoRequest>,
    ) -> Result<Response<GetNodeInfoResponse>, Status> {
        let state = self.state(&message, ClusterRight::Status)?;
        let CallContext { timeout: time_limit, .. } = CallContext::of(state.clone(), message.metadata())?;
        let reported = timeout(time_limit, cluster::node_info(&state)).await;
        reported.unwrap_or_else(|_| Err(status::too_late())).map(Response::new)
    }

    async fn get_cluster_status(
        &self,
        message: Request<GetClusterStatusRequest>,
    ) -> Result<Response<GetClusterStatusResponse>, Status> {
        let state = self.state(&message, ClusterRight::Status)?;
        let CallContext { timeout: time_limit, .. } = CallContext::of(state.clone(), message.metadata())?;
        let reported = timeout(time_limit, cluster::status(&state)).await;
        reported.unwrap_or_else(|_| Err(status::too_late())).map(Response::new)
    }

    async fn add_node(&self, message: Request<AddNodeRequest>) -> Result<Response<ChangeResponse>, Status> {
        let AddNodeRequest { id: node, addresses, instance } = message.get_ref().clone();
        let addresses = self.addresses(&message, addresses).await?;
        Ok(self.change(&message, &AdminRequest::AddNode { node, addresses, instance }).await?.into_response())
    }

    async fn join(&self, message: Request<JoinRequest>) -> Result<Response<JoinResponse>, Status> {
        let JoinRequest { node_id, address, instance } = message.get_ref().clone();
        let id = node_number(&node_id).map_err(status::bad_request)?;
        let addresses = self.addresses(&message, vec![address]).await?;
        let change = self.change(&message, &AdminRequest::AddNode { node: id, addresses, instance }).await?;
        let info = self.state.info().await.map_err(|error| Status::from(Problem::from(error)))?;
        Ok(with_warning(
            change.warning,
            JoinResponse {
                id,
                cluster_id: hex::encode(info.cluster),
                epoch: change.topology.epoch,
                shared_settings: change.shared.into_iter().collect(),
                nodes: change.topology.nodes.into_iter().map(TopologyNode::into_status).collect(),
            },
        ))
    }

    async fn remove_node(&self, message: Request<RemoveNodeRequest>) -> Result<Response<ChangeResponse>, Status> {
        let node = message.get_ref().id;
        Ok(self.change(&message, &AdminRequest::RemoveNode { node }).await?.into_response())
    }

    async fn replace_node(&self, message: Request<ReplaceNodeRequest>) -> Result<Response<ChangeResponse>, Status> {
        let ReplaceNodeRequest { old_id: old, id: node, addresses, instance } = message.get_ref().clone();
        let addresses = self.addresses(&message, addresses).await?;
        Ok(self.change(&message, &AdminRequest::ReplaceNode { old, node, addresses, instance }).await?.into_response())
    }

    async fn transfer_leadership(
        &self,
        message: Request<TransferLeadershipRequest>,
    ) -> Result<Response<TransferLeadershipResponse>, Status> {
        let TransferLeadershipRequest { group, to, undo } = *message.get_ref();
        if undo && to != 0 {
            return Err(Status::invalid_argument("give either `to` or `undo`"));
        }
        let request = if undo { AdminCommand::Unpin(group).request() } else { AdminRequest::Transfer { group, to } };
        match self.ask(&message, group, ClusterRight::Operate, &request).await? {
            AdminReply::Transferred { group, leader, term } => {
                Ok(Response::new(TransferLeadershipResponse { group, leader_id: leader, term }))
            }
            other => Err(unexpected(&other)),
        }
    }

    async fn take_snapshot(
        &self,
        message: Request<TakeSnapshotRequest>,
    ) -> Result<Response<TakeSnapshotResponse>, Status> {
        let state = self.state(&message, ClusterRight::Operate)?;
        let CallContext { timeout: time_limit, .. } = CallContext::of(state.clone(), message.metadata())?;
        let TakeSnapshotRequest { group, node } = *message.get_ref();
        let asked = AdminRequest::Snapshot { group };
        let operator = state.operate(ClusterRight::Operate, &asked).map_err(status::of)?;
        let answer = timeout(time_limit, async {
            let node = if node == 0 { leader(operator, group).await? } else { node };
            operator.ask_node(node, group, &asked).await.map_err(status::of)
        });
        match answer.await.unwrap_or_else(|_| Err(status::lost()))? {
            AdminReply::SnapshotTaken { group, index } => Ok(Response::new(TakeSnapshotResponse { group, index })),
            other => Err(unexpected(&other)),
        }
    }
}

/// The leader of a group, as the local node knows it.
async fn leader(operator: &Operator, group: u32) -> Result<u64, Status> {
    let topology = operator.topology().await.map_err(status::of)?;
    let missing = || status::of(Failure::new(Code::NotFound, format!("there is no group {group}")));
    let leader = topology.leaders.get(group as usize).ok_or_else(missing)?;
    leader.ok_or_else(|| status::of(Failure::new(Code::Unavailable, format!("group {group} has no leader now"))))
}

/// The topology after a change, and the shared settings.
struct ChangedNodes {
    topology: TopologyDocument,
    shared: Vec<(String, String)>,
    warning: Option<String>,
}

impl ChangedNodes {
    fn into_response(self) -> Response<ChangeResponse> {
        let nodes = self.topology.nodes.into_iter().map(TopologyNode::into_status).collect();
        with_warning(self.warning, ChangeResponse { epoch: self.topology.epoch, nodes })
    }
}

fn with_warning<T>(warning: Option<String>, message: T) -> Response<T> {
    let mut response = Response::new(message);
    if let Some(warning) = warning.and_then(|text| text.parse().ok()) {
        response.metadata_mut().insert("ringraft-warning", warning);
    }
    response
}

fn unexpected(reply: &AdminReply) -> Status {
    status::of(Failure::new(Code::Internal, format!("unexpected reply from the node: {reply:?}")))
}

/// Parses a node id: a number, or a name that ends in one.
fn node_number(name: &str) -> Result<u64, String> {
    let digits = name.len() - name.bytes().rev().take_while(u8::is_ascii_digit).count();
    match name[digits..].parse::<u64>() {
        Ok(number) if number > 0 => Ok(number),
        _ => Err(format!("invalid node {name:?}: expected a positive number, or a name that ends in one")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Fake, run};

    /// Makes all three read-only calls with the same timeout and returns their error codes.
    async fn asked(api: &AdminApi, grpc_timeout: &'static str) -> Vec<tonic::Code> {
        fn with<T>(message: T, grpc_timeout: &'static str) -> Request<T> {
            let mut request = Request::new(message);
            request.metadata_mut().insert("grpc-timeout", grpc_timeout.parse().unwrap());
            request
        }
        let info = api.get_node_info(with(GetNodeInfoRequest::default(), grpc_timeout)).await.unwrap_err();
        let status = api.get_cluster_status(with(GetClusterStatusRequest::default(), grpc_timeout)).await.unwrap_err();
        let wanted = TakeSnapshotRequest { group: 0, node: 1 };
        let snapshot = api.take_snapshot(with(wanted, grpc_timeout)).await.unwrap_err();
        vec![info.code(), status.code(), snapshot.code()]
    }

    #[test]
    fn every_call_has_the_deadline_it_names() {
        run(async {
            let fake = Fake::start().await;
            fake.script().answers = false;
            let api = AdminApi::new(fake.state(|_| {}));
            assert_eq!(asked(&api, "soon").await, [tonic::Code::InvalidArgument; 3]);
            assert_eq!(asked(&api, "1m").await, [tonic::Code::DeadlineExceeded; 3]);
        });
    }

    #[test]
    fn nodes_are_numbered() {
        for (name, number) in [("4", Ok(4)), ("node4", Ok(4)), ("node-12", Ok(12)), ("n1", Ok(1))] {
            assert_eq!(node_number(name), number, "{name}");
        }
        for name in ["", "node", "0", "node0", "4x", "99999999999999999999"] {
            assert!(node_number(name).is_err(), "{name}");
        }
    }

    #[test]
    fn addresses_of_shards() {
        let of =
            |given: &[&str], shards| shard_addresses(&Vec::from_iter(given.iter().copied().map(String::from)), shards);
        assert_eq!(of(&["a:7100"], 2).unwrap(), ["a:7100", "a:7101"]);
        assert_eq!(of(&["[::1]:7100"], 1).unwrap(), ["[::1]:7100"]);
        assert_eq!(of(&["a:1", "b:2"], 2).unwrap(), ["a:1", "b:2"]);
        for (bad, shards) in [
            (&["a"][..], 1),
            (&["a:x"], 1),
            (&[":1"], 1),
            (&["a:0"], 1),
            (&["a:65535"], 2),
            (&["a:1", "b:2"], 3),
            (&[], 1),
        ] {
            assert!(of(bad, shards).is_err(), "{bad:?}");
        }
    }
}
