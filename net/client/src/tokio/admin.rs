//! Admin calls with tokio. Each has a connection of its own, because its answer may take long.
//!
//! Invariants: every call has a deadline. A call whose answer was lost is not repeated.

use std::time::Duration;

use ::tokio::time::{Instant, sleep, timeout, timeout_at};
use ringraft_net::tls::Tls;
use ringraft_net::wire::{AdminReply, AdminRequest, Topology, Welcome};

use super::Client;
use super::shard::ShardConnection;
use super::stream::NodeStream;
use crate::AdminError;
use crate::core::{Destination, LeaderSearch};

/// An admin call refreshes a topology that is older than this, for the calls after it.
const TOPOLOGY_AGE_MAX: Duration = Duration::from_secs(1);

/// Opens connections to single shards.
#[derive(Clone, Debug)]
pub struct Connector {
    /// The cluster that must answer. `None` accepts any.
    pub cluster: Option<[u8; 16]>,
    /// The client's credentials.
    pub tls: Tls,
    /// The timeout for connecting, including the handshake.
    pub timeout: Duration,
}

impl Connector {
    /// Connects to the shard at `address` and performs the handshake.
    ///
    /// # Errors
    /// [`AdminError::Unreachable`].
    pub async fn open(&self, address: &str) -> Result<(ShardConnection, Welcome), AdminError> {
        let greet = async {
            let stream = NodeStream::connect(address, &self.tls).await?;
            ShardConnection::greet(stream, Destination::any_shard(self.cluster)).await
        };
        match timeout(self.timeout, greet).await {
            Ok(greeted) => greeted.map_err(|error| AdminError::Unreachable(format!("{address}: {error}"))),
            Err(_) => Err(AdminError::Unreachable(format!("{address} does not answer within {:?}", self.timeout))),
        }
    }

    /// Asks the nodes of `topology` until one answers as the leader of `group`. A refusal counts as an answer.
    ///
    /// # Errors
    /// No leader is found before `deadline`, or its answer is lost.
    pub async fn ask_leader(
        &self,
        topology: Topology,
        group: u32,
        request: &AdminRequest,
        deadline: Instant,
    ) -> Result<AdminReply, AdminError> {
        let mut search = LeaderSearch::new(topology, group);
        loop {
            let (node, address) = search.candidate()?;
            let (pause, problem) = match self.open(&address).await {
                // Do not send the call after the deadline: it could take effect although nobody waits for its answer.
                Ok(_) if Instant::now() >= deadline => (Duration::ZERO, format!("node {node} was reached too late")),
                Ok((mut connection, welcome)) => match timeout_at(deadline, connection.administrate(request)).await {
                    Ok(Ok(AdminReply::NotLeader { leader, .. })) => {
                        (search.redirected(node, leader, welcome.topology), format!("node {node} does not lead it"))
                    }
                    Ok(Ok(AdminReply::Moved { .. })) => (
                        search.redirected(node, None, welcome.topology),
                        format!("node {node} has it on another shard"),
                    ),
                    Ok(Ok(reply)) => return Ok(reply),
                    Ok(Err(error)) => return Err(AdminError::AnswerLost(error.to_string())),
                    Err(_) => return Err(AdminError::AnswerLost(String::from("no answer in time"))),
                },
                Err(error) => (search.skip(), error.to_string()),
            };
            // Stop unless there is time for the pause, and as much time again for the next node to answer.
            if Instant::now() + 2 * pause >= deadline {
                return Err(AdminError::NoLeader { group, problem });
            }
            sleep(pause).await;
        }
    }
}

impl Client {
    /// Sends an admin call to the leader of `group`. Group 0 decides about nodes and users.
    /// The call times out after `request_timeout`, but first finishes a connection attempt that is in progress.
    ///
    /// # Errors
    /// [`AdminError`]. A refusal is not an error but an [`AdminReply::Refused`].
    pub async fn administrate(&self, group: u32, request: &AdminRequest) -> Result<AdminReply, AdminError> {
        let deadline = Instant::now() + self.request_timeout;
        self.refresh(TOPOLOGY_AGE_MAX).await?; // a client that sends no requests learns of new nodes only here
        let info = self.known_info().await?;
        let connector = Connector { cluster: Some(info.cluster), tls: self.tls.clone(), timeout: self.connect_timeout };
        connector.ask_leader(info.topology(), group, request, deadline).await
    }
}
