//! What operators ask: of the leader of a group wherever it is, or of one node; and what other nodes say of themselves.
//!
//! Invariants: every question has a deadline and, but for the status of the own node, a connection of its own; a question whose connection broke before the
//! answer is not asked again, since only the caller knows whether that is safe.
//! It does not judge answers but refusals.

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
const PATIENCE: Duration = Duration::from_secs(1);

/// What became of a question that was not refused.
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

/// The way to one shard of the own node.
#[derive(Debug)]
struct StatusLink {
    address: String,
    /// Of the question before.
    connection: Option<ShardConnection>,
    connector: Connector,
}

impl StatusLink {
    /// Asks on the connection there is, and on a new one if that is broken.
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

/// Connections to all shards of the own node, kept from one question to the next. No request of a client uses them: how
/// much clients ask for does not matter here.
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

    /// The status of each shard, all asked at once.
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

/// Asks what operators ask.
#[derive(Clone, Debug)]
pub struct Operator {
    client: Client,
    endpoint: Option<String>,
    node: u64,
    patience: Duration,
    connector: Connector,
}

impl Operator {
    pub(crate) fn new(client: Client, settings: &Settings) -> Self {
        let endpoint = settings.endpoints.first().map(ToString::to_string);
        let connector = Connector { cluster: None, tls: settings.tls.clone(), timeout: PATIENCE };
        Self { client, endpoint, node: settings.node, patience: settings.request_timeout, connector }
    }

    /// The nodes and the leaders as the own node knows them.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn topology(&self) -> Result<Topology, Failure> {
        let endpoint = self.endpoint.as_deref().ok_or_else(|| unavailable("the own node has no address"))?;
        let (_, welcome) = self.connector.open(endpoint).await?;
        Ok(welcome.topology)
    }

    /// The status of a node's shard, JSON text, asked for at this address.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn status(&self, address: &str) -> Result<String, Failure> {
        let (mut connection, _) = self.connector.open(address).await?;
        match timeout(PATIENCE, connection.status()).await {
            Ok(status) => status.map_err(|error| unavailable(format_args!("{address}: {error}"))),
            Err(_) => Err(unavailable(format_args!("{address} does not answer within {PATIENCE:?}"))),
        }
    }

    /// The status of each shard of the own node, JSON texts in their order, through what an earlier call gave back.
    ///
    /// # Errors
    /// One of them does not answer, or not within [`PATIENCE`].
    pub(crate) async fn own_status(&self, kept: Option<StatusLinks>) -> Result<(StatusLinks, Vec<String>), Failure> {
        let asked = async {
            let links = match kept {
                Some(links) => links,
                None => self.links().await?,
            };
            links.ask().await
        };
        let late = |_| unavailable(format_args!("the shards of this node do not answer within {PATIENCE:?}"));
        timeout(PATIENCE, asked).await.map_err(late)?
    }

    async fn links(&self) -> Result<StatusLinks, Failure> {
        let Topology { groups, nodes, .. } = self.topology().await?;
        let own = nodes.into_iter().find(|node| node.node == self.node).filter(|_| groups > 0);
        let own = own.ok_or_else(|| unavailable("the own node is no member of the cluster"))?;
        let links = own
            .addresses
            .into_iter()
            .map(|address| StatusLink { address, connection: None, connector: self.connector.clone() })
            .collect();
        Ok(StatusLinks { groups, links })
    }

    /// Asks the shard of a node that hosts a group.
    ///
    /// # Errors
    /// It refuses or does not answer in time; then it may have been done.
    pub async fn ask_node(&self, node: u64, group: u32, request: &AdminRequest) -> AdminAnswer {
        let topology = self.topology().await?;
        check_group(&topology, group)?;
        let known = topology.nodes.iter().find(|known| known.node == node);
        let known = known.ok_or_else(|| Failure::new(Code::NotFound, format!("there is no node {node}")))?;
        let address = address_of(known, group, &topology)?;
        let (mut connection, _) = self.connector.open(address).await?;
        match timeout(self.patience, connection.administrate(request)).await {
            Ok(Ok(reply)) => judged(reply),
            Ok(Err(error)) => Err(lost(&error.to_string())),
            Err(_) => Err(lost(&format!("no answer within {:?}", self.patience))),
        }
    }

    /// Asks one node after the other until one leads the group.
    ///
    /// # Errors
    /// The leader refuses, none is found in time, or its answer was lost; then it may have been done.
    pub async fn ask_leader(&self, group: u32, request: &AdminRequest, patience: Duration) -> AdminAnswer {
        let deadline = Instant::now() + patience;
        let topology = self.topology().await?;
        check_group(&topology, group)?;
        judged(self.connector.ask_leader(topology, group, request, deadline).await?)
    }

    /// The client, for questions about data.
    #[must_use]
    pub fn client(&self) -> &Client {
        &self.client
    }
}

fn lost(problem: &str) -> Failure {
    Failure::new(Code::OutcomeUnknown, format!("{problem}: it may have been or may yet be done; asking again is safe"))
}

fn judged(reply: AdminReply) -> AdminAnswer {
    match reply {
        AdminReply::Refused { code, message } => Err((code, message).into()),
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
