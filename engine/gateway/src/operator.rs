//! Sends admin requests to a group's leader or to a given node, and fetches the status of nodes.
//!
//! Invariants: every request has a deadline and its own connection, except local status requests, which reuse theirs;
//! an admin request whose connection breaks is not retried, since only the caller knows whether that is safe.
//!
//! Refusals become errors; other replies are left to the caller.

use std::collections::BTreeMap;
use std::time::Duration;

use ringraft_client::AdminError;
use ringraft_client::tokio::{Client, Connector, ShardConnection};
use ringraft_net::slots;
use ringraft_net::wire::{AdminReply, AdminRequest, NodeInfo, Topology};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::errors::{Code, Failure};
use crate::settings::Settings;

/// Longest wait for a connection, and for the status of another node.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The reply to an admin request. A refusal is an error.
pub type AdminAnswer = Result<AdminReply, Failure>;

fn unavailable(what: impl std::fmt::Display) -> Failure {
    Failure::new(Code::Unavailable, what.to_string())
}

impl From<AdminError> for Failure {
    fn from(error: AdminError) -> Self {
        match error {
            AdminError::AnswerLost(problem) => lost(&problem),
            other => unavailable(other),
        }
    }
}

/// A reusable connection to one local shard.
#[derive(Debug)]
struct StatusLink {
    address: String,
    /// The connection kept from the previous request.
    connection: Option<ShardConnection>,
    connector: Connector,
}

impl StatusLink {
    /// Fetches the status over the existing connection, or reconnects if that fails.
    async fn status(mut self) -> Result<(Self, String), Failure> {
        if let Some(mut connection) = self.connection.take()
            && let Ok(text) = connection.status().await
        {
            self.connection = Some(connection);
            return Ok((self, text));
        }
        let (mut connection, _) = self.connector.open(&self.address).await?;
        let status = connection.status().await;
        let text = status.map_err(|error| unavailable(format_args!("{}: {error}", self.address)))?;
        self.connection = Some(connection);
        Ok((self, text))
    }
}

/// Persistent status connections to all local shards. Client requests never use them, so client load cannot block them.
#[derive(Debug)]
pub(crate) struct StatusLinks {
    groups: u32,
    links: Vec<StatusLink>,
}

impl StatusLinks {
    /// Groups of the cluster.
    pub(crate) fn groups(&self) -> u32 {
        self.groups
    }

    /// Fetches the status of all shards concurrently.
    async fn ask(self) -> Result<(Self, Vec<String>), Failure> {
        let (mut links, mut texts) = (BTreeMap::new(), BTreeMap::new());
        let mut asked = JoinSet::new();
        for (shard, link) in self.links.into_iter().enumerate() {
            asked.spawn(async move { (shard, link.status().await) });
        }
        while let Some(joined) = asked.join_next().await {
            let (shard, status) = joined.map_err(|error| Failure::new(Code::Internal, error.to_string()))?;
            let (link, text) = status?;
            links.insert(shard, link);
            texts.insert(shard, text);
        }
        Ok((Self { groups: self.groups, links: links.into_values().collect() }, texts.into_values().collect()))
    }
}

/// Sends admin and status requests.
#[derive(Clone, Debug)]
pub struct Operator {
    client: Client,
    endpoint: Option<String>,
    node: u64,
    time_limit: Duration,
    connector: Connector,
}

impl Operator {
    pub(crate) fn new(client: Client, settings: &Settings) -> Self {
        let endpoint = settings.endpoints.first().map(ToString::to_string);
        let connector = Connector { cluster: None, tls: settings.tls.clone(), timeout: TIMEOUT };
        Self { client, endpoint, node: settings.node, time_limit: settings.request_timeout, connector }
    }

    /// The nodes and the leaders as the local node knows them.
    ///
    /// # Errors
    /// The local node does not answer.
    pub async fn topology(&self) -> Result<Topology, Failure> {
        let endpoint = self.endpoint.as_deref().ok_or_else(|| unavailable("this node has no address"))?;
        let (_, welcome) = self.connector.open(endpoint).await?;
        Ok(welcome.topology)
    }

    /// Fetches the JSON status of the shard at this address.
    ///
    /// # Errors
    /// The shard does not answer.
    pub async fn status(&self, address: &str) -> Result<String, Failure> {
        let (mut connection, _) = self.connector.open(address).await?;
        match timeout(TIMEOUT, connection.status()).await {
            Ok(status) => status.map_err(|error| unavailable(format_args!("{address}: {error}"))),
            Err(_) => Err(unavailable(format_args!("{address} does not answer within {TIMEOUT:?}"))),
        }
    }

    /// Fetches the JSON status of each local shard, in shard order. `kept` has the connections from an earlier call.
    ///
    /// # Errors
    /// A shard does not answer within [`TIMEOUT`].
    pub(crate) async fn own_status(&self, kept: Option<StatusLinks>) -> Result<(StatusLinks, Vec<String>), Failure> {
        let asked = async {
            let links = match kept {
                Some(links) => links,
                None => self.links().await?,
            };
            links.ask().await
        };
        let late = |_| unavailable(format_args!("the shards of this node do not answer within {TIMEOUT:?}"));
        timeout(TIMEOUT, asked).await.map_err(late)?
    }

    async fn links(&self) -> Result<StatusLinks, Failure> {
        let Topology { groups, nodes, .. } = self.topology().await?;
        let own = nodes.into_iter().find(|node| node.node == self.node).filter(|_| groups > 0);
        let own = own.ok_or_else(|| unavailable("this node is not a cluster member"))?;
        let links = own
            .addresses
            .into_iter()
            .map(|address| StatusLink { address, connection: None, connector: self.connector.clone() })
            .collect();
        Ok(StatusLinks { groups, links })
    }

    /// Sends a request to the shard of `node` that hosts `group`.
    ///
    /// # Errors
    /// The node refuses or times out. After a timeout the request may have taken effect.
    pub async fn ask_node(&self, node: u64, group: u32, request: &AdminRequest) -> AdminAnswer {
        let mut connection = self.connect(node, group).await?;
        match timeout(self.time_limit, connection.administrate(request)).await {
            Ok(Ok(reply)) => judged(reply),
            Ok(Err(error)) => Err(lost(&error.to_string())),
            Err(_) => Err(lost(&format!("no answer within {:?}", self.time_limit))),
        }
    }

    /// Opens a connection to the shard of `node` that hosts `group`.
    pub(crate) async fn connect(&self, node: u64, group: u32) -> Result<ShardConnection, Failure> {
        let topology = self.topology().await?;
        check_group(&topology, group)?;
        let known = topology.nodes.iter().find(|known| known.node == node);
        let known = known.ok_or_else(|| Failure::new(Code::NotFound, format!("there is no node {node}")))?;

        // During a change of the number of shards, only the node itself knows how many it has.
        let topology = self.connector.open(address_of(known, 0, &topology)?).await?.1.topology;
        let own = topology.nodes.iter().find(|own| own.node == node).unwrap_or(known);
        let (connection, _) = self.connector.open(address_of(own, group, &topology)?).await?;
        Ok(connection)
    }

    /// Sends a request to the group's leader, trying nodes in turn.
    ///
    /// # Errors
    /// The leader refuses, no leader is found in time, or the reply is lost. In the last case the request may have
    /// taken effect.
    pub async fn ask_leader(&self, group: u32, request: &AdminRequest, time_limit: Duration) -> AdminAnswer {
        let deadline = Instant::now() + time_limit;
        let topology = self.topology().await?;
        check_group(&topology, group)?;
        judged(self.connector.ask_leader(topology, group, request, deadline).await?)
    }

    /// The client for data requests.
    #[must_use]
    pub fn client(&self) -> &Client {
        &self.client
    }
}

/// A warning for the operator about an accepted request: a new node was given a wildcard address.
pub(crate) fn warning(request: &AdminRequest) -> Option<String> {
    let (AdminRequest::AddNode { addresses, .. } | AdminRequest::ReplaceNode { addresses, .. }) = request else {
        return None;
    };
    ringraft_net::wire::wildcard_problem(addresses)
}

fn lost(problem: &str) -> Failure {
    Failure::new(Code::OutcomeUnknown, format!("{problem}: it may have been or may yet be done; asking again is safe"))
}

fn judged(reply: AdminReply) -> AdminAnswer {
    match reply {
        AdminReply::Refused { code, message } => Err(Failure::of_refusal(code, message)),
        AdminReply::NotLeader { leader, .. } => {
            let failure = Failure::new(Code::NotLeader, "this replica does not lead the group");
            Err(Failure { leader, ..failure })
        }
        AdminReply::Moved { .. } => Err(Failure::new(Code::Internal, "the shard does not host the group")),
        reply => Ok(reply),
    }
}

fn check_group(topology: &Topology, group: u32) -> Result<(), Failure> {
    let known = group < topology.groups;
    known.then_some(()).ok_or_else(|| Failure::new(Code::NotFound, format!("there is no group {group}")))
}

fn address_of<'a>(node: &'a NodeInfo, group: u32, topology: &Topology) -> Result<&'a str, Failure> {
    let shard = slots::shard_of_group(group, topology.shards);
    let address = node.addresses.get(usize::from(shard)).map(String::as_str);
    address.ok_or_else(|| unavailable(format_args!("node {} has no shard {shard}", node.node)))
}
