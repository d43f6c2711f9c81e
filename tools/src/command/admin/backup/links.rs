//! The connections of one attempt: one to each shard, each on a thread of its own, so that a round reaches all at once.
//!
//! Invariants: every wait for a node has an end. Dropping the links closes the connections, which ends the attempt on
//! the nodes.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use ringraft_client::ConnectionError;
use ringraft_client::blocking::ShardConnection;
use ringraft_engine::backup::{Replies, Round, ShardId};
use ringraft_net::wire::{AdminReply, AdminRequest, NodeInfo};
use ringraft_tools::admin;

/// How long a shard may take for one reply.
const SILENCE: Duration = Duration::from_secs(10);

type Outcome = (ShardId, Result<AdminReply, String>);

/// The connections to all shards of a cluster.
pub(super) struct Links {
    requests: BTreeMap<ShardId, Sender<AdminRequest>>,
    outcomes: Receiver<Outcome>,
    /// The number of requests whose outcome has not been taken.
    awaited: usize,
}

impl Links {
    /// Connects to all shards of these nodes. A node that does not answer gets one link, on which every request fails.
    pub(super) fn open(nodes: &[NodeInfo]) -> Result<Self> {
        let (outcome_sender, outcomes) = mpsc::channel();
        let mut requests = BTreeMap::new();

        for (node, addresses) in nodes.iter().zip(ask_for_addresses(nodes)?) {
            let addresses: Vec<Result<String, String>> = match addresses {
                Ok(addresses) => addresses.into_iter().map(Ok).collect(),
                Err(error) => vec![Err(format!("{error:#}"))],
            };
            for (shard, address) in (0..=u16::MAX).zip(addresses) {
                let id = ShardId { node: node.node, shard };
                let (request_sender, own_requests) = mpsc::channel();
                let outcome_sender = outcome_sender.clone();

                // Nobody joins the thread: it may wait for a silent node, and must not hold up the next attempt.
                let run = move || serve(id, address, &own_requests, &outcome_sender);
                thread::Builder::new().name(String::from("backup")).spawn(run).context("cannot start a thread")?;
                requests.insert(id, request_sender);
            }
        }
        Ok(Self { requests, outcomes, awaited: 0 })
    }

    pub(super) fn shards(&self) -> Vec<ShardId> {
        self.requests.keys().copied().collect()
    }

    /// Sends the requests of a round, and does not wait.
    pub(super) fn send(&mut self, round: Round) -> Result<()> {
        for (shard, request) in round {
            self.requests[&shard].send(request).context("the thread that asks a node has ended")?;
            self.awaited += 1;
        }
        Ok(())
    }

    /// Waits for the outcomes of all requests that were sent.
    pub(super) fn receive(&mut self) -> Result<Replies> {
        let next = |_| self.outcomes.recv_timeout(3 * SILENCE).context("the thread that asks a node does not answer");
        (0..std::mem::take(&mut self.awaited)).map(next).collect()
    }
}

/// Asks all nodes at once for the addresses of their shards.
fn ask_for_addresses(nodes: &[NodeInfo]) -> Result<Vec<Result<Vec<String>>>> {
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for node in nodes {
            let thread = thread::Builder::new().spawn_scoped(scope, || admin::own_addresses(node));
            threads.push(thread.context("cannot start a thread")?);
        }
        let join = |thread: thread::ScopedJoinHandle<'_, _>| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        Ok(threads.into_iter().map(join).collect())
    })
}

/// Passes the `requests` to one shard, until the links are dropped.
fn serve(id: ShardId, address: Result<String, String>, requests: &Receiver<AdminRequest>, outcomes: &Sender<Outcome>) {
    let mut connection = address.and_then(|address| connect(&address).map_err(|error| format!("{address}: {error:#}")));

    for (number, request) in requests.iter().enumerate() {
        let outcome = match connection.as_mut().map(|connection| connection.administrate(&request)) {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(ConnectionError::Closed)) if number == 0 => {
                Err(String::from("it does not understand the request: if it runs 0.1.4, finish the upgrade first"))
            }
            Ok(Err(ConnectionError::TimedOut)) => Err(format!("no answer within {} s", SILENCE.as_secs())),
            Ok(Err(error)) => Err(error.to_string()),
            Err(problem) => Err(problem.clone()),
        };
        _ = outcomes.send((id, outcome));
    }
}

fn connect(address: &str) -> Result<ShardConnection> {
    let (mut connection, _) = admin::connect(address)?;
    connection.set_timeout(SILENCE)?;
    Ok(connection)
}
