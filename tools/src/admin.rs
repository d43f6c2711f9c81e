//! Admin requests: finds the leader of a group, or the right shard of a node, and sends the request there.
//!
//! Invariants: every request has a deadline. A request whose connection broke before the reply is not retried here,
//! because only the caller knows whether that is safe. The list of nodes comes from the newest topology seen.
//! Replies are not interpreted: a refusal is returned like any other reply.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ringraft_client::AdminError;
use ringraft_client::blocking::ShardConnection;
use ringraft_client::tokio::Connector;
use ringraft_engine::topology::{NODE_ID_MAX, NodeState, Topology};
use ringraft_net::wire::{self, AdminCommand, AdminRefusal, AdminReply, AdminRequest, NodeInfo, Welcome};

use crate::{credentials, greeting};

/// Longest wait for a connection or an answer.
pub const TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between attempts to find a leader, and between polls of the topology.
const PAUSE: Duration = Duration::from_millis(50);

/// The error for a change whose outcome is unknown: the cluster may still make it.
#[derive(Debug, thiserror::Error)]
#[error("the change may still be made, now or later: {0}")]
pub struct MayBeMade(pub String);

/// Connects to one shard with the credentials of this process.
///
/// # Errors
/// Nobody answers there, the shard refuses, or it belongs to another cluster than the command's.
pub fn connect(address: &str) -> Result<(ShardConnection, Welcome)> {
    let (connection, welcome) = ShardConnection::open(address, &credentials::tls(address), TIMEOUT)?;
    greeting::check(welcome.cluster)?;
    Ok((connection, welcome))
}

/// Fetches the topology from the first of these addresses that answers.
///
/// # Errors
/// When none answers; the error lists all reasons.
pub fn welcome(endpoints: &[String]) -> Result<wire::Topology> {
    let mut errors = Vec::new();
    for endpoint in endpoints {
        match connect(endpoint) {
            Ok((_, welcome)) => return Ok(welcome.topology),
            Err(error) => errors.push(format!("{endpoint}: {error:#}")),
        }
    }
    bail!("none of the given nodes answers: {}", errors.join("; "))
}

/// The addresses of the shards of a node. During a change of the number of shards, only the
/// node itself knows them.
///
/// # Errors
/// When the node does not answer.
pub fn own_addresses(node: &wire::NodeInfo) -> Result<Vec<String>> {
    let (_, welcome) = connect(address_of(node, 0)?)?;
    let own = welcome.topology.nodes.into_iter().find(|own| own.node == node.node && !own.addresses.is_empty());
    Ok(own.map_or_else(|| node.addresses.clone(), |own| own.addresses))
}

/// Tries the nodes in turn until one leads the group. Returns `None` if the connection broke before the leader replied.
///
/// # Errors
/// When no leader is found by the deadline.
pub fn ask_leader(
    topology: wire::Topology,
    group: u32,
    request: &AdminRequest,
    deadline: Instant,
) -> Result<Option<AdminReply>> {
    let endpoints: Vec<String> = topology.nodes.iter().flat_map(|node| node.addresses.clone()).collect();
    let connector = Connector { cluster: greeting::cluster(), tls: credentials::tls_of(&endpoints), timeout: TIMEOUT };
    let ask = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let answer = runtime.block_on(connector.ask_leader(topology, group, request, deadline.into()));
        runtime.shutdown_background(); // a lookup of a name may still hang
        match answer {
            Err(AdminError::AnswerLost(_)) => Ok(None),
            answer => Ok(Some(answer?)),
        }
    };
    // The caller's thread may already run a runtime.
    thread::scope(|scope| scope.spawn(ask).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn address_of(node: &NodeInfo, shard: u16) -> Result<&str> {
    let address = node.addresses.get(usize::from(shard)).map(String::as_str);
    address.with_context(|| format!("node {} has no shard {shard}", node.node))
}

/// Sends a request to the node at an address, and follows a redirect to another of its shards.
///
/// # Errors
/// When it does not answer in time.
pub fn ask_node(address: &str, request: &AdminRequest, timeout: Duration) -> Result<AdminReply> {
    let (mut connection, welcome) = connect(address)?;
    connection.set_timeout(timeout)?;
    let reply = connection.administrate(request)?;
    let AdminReply::Moved { shard, .. } = reply else { return Ok(reply) };
    let node = welcome.topology.nodes.iter().find(|node| node.node == welcome.node);
    let address = address_of(node.context("the node is missing from its own topology")?, shard)?;
    let (mut connection, _) = connect(address)?;
    connection.set_timeout(timeout)?;
    Ok(connection.administrate(request)?)
}

/// The topology as a node knows it, and the settings all nodes share.
#[derive(Clone, Debug)]
pub struct TopologyView {
    /// The nodes, and where each group is to be.
    pub topology: Topology,
    /// The shared settings, as key and value.
    pub shared: Vec<(String, String)>,
}

impl TopologyView {
    fn of(reply: AdminReply) -> Result<Self> {
        match reply {
            AdminReply::Topology { text, shared } => Ok(Self { topology: Topology::decode(text.as_bytes())?, shared }),
            AdminReply::Refused { message, .. } => bail!("{message}"),
            other => bail!("answered with {other:?}"),
        }
    }

    /// One address of each node: the address of its first shard.
    #[must_use]
    pub fn endpoints(&self) -> Vec<String> {
        self.topology.nodes().iter().filter_map(|node| node.addresses.first().cloned()).collect()
    }

    /// An id that no node ever had, because ids are never reused. Existing ids of `NODE_ID_MAX` and above are ignored.
    #[must_use]
    pub fn unused_id(&self) -> u64 {
        let nodes = self.topology.nodes().iter().map(|node| node.id.0);
        let used = nodes.chain(self.topology.removed().iter().copied());
        used.filter(|id| *id < NODE_ID_MAX).max().unwrap_or(0) + 1
    }
}

/// Polls all nodes for the topology and keeps the newest.
#[derive(Debug)]
pub struct TopologyPoller {
    endpoints: BTreeSet<String>,
    newest: Option<TopologyView>,
}

impl TopologyPoller {
    /// Starts with these addresses and learns the others from the topology.
    #[must_use]
    pub fn new(endpoints: &[String]) -> Self {
        Self { endpoints: endpoints.iter().cloned().collect(), newest: None }
    }

    /// Asks all nodes in parallel for the topology.
    ///
    /// # Errors
    /// When no node returns one.
    pub fn look(&mut self) -> Result<&TopologyView> {
        let answers: Vec<(&String, Result<TopologyView>)> = thread::scope(|scope| {
            let ask = |address: &str| ask_node(address, &AdminRequest::Topology, TIMEOUT).and_then(TopologyView::of);
            let asked: Vec<_> =
                self.endpoints.iter().map(|address| (address, scope.spawn(move || ask(address)))).collect();
            let panicked = |_| Err(anyhow::anyhow!("panicked"));
            asked.into_iter().map(|(address, thread)| (address, thread.join().unwrap_or_else(panicked))).collect()
        });
        let mut errors = Vec::new();
        let mut seen = None::<TopologyView>;
        for (address, answer) in answers {
            match answer {
                Ok(view) if seen.as_ref().is_none_or(|seen| view.topology.epoch() > seen.topology.epoch()) => {
                    seen = Some(view);
                }
                Ok(_) => {}
                Err(error) => errors.push(format!("{address}: {error:#}")),
            }
        }
        let seen = seen.with_context(|| format!("no node answered with the topology: {}", errors.join("; ")))?;
        self.endpoints.extend(seen.endpoints());
        let newest = self.newest.take().filter(|newest| newest.topology.epoch() >= seen.topology.epoch());
        Ok(self.newest.insert(newest.unwrap_or(seen)))
    }

    /// Addresses to ask.
    #[must_use]
    pub fn endpoints(&self) -> Vec<String> {
        match &self.newest {
            Some(view) => view.endpoints(),
            None => self.endpoints.iter().cloned().collect(),
        }
    }
}

/// The state in which a membership change is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// The node has caught up.
    Active(u64),
    /// The node is no longer part of the cluster.
    Removed(u64),
}

impl Goal {
    /// The goals of a membership change; empty for other requests.
    #[must_use]
    pub fn of(request: &AdminRequest) -> Vec<Self> {
        if let AdminCommand::KeepNode(node) = AdminCommand::of(request.clone(), |_| false) {
            return vec![Self::Active(node)];
        }
        match request {
            AdminRequest::AddNode { node, .. } => vec![Self::Active(*node)],
            AdminRequest::RemoveNode { node } => vec![Self::Removed(*node)],
            AdminRequest::ReplaceNode { old, node, .. } => vec![Self::Active(*node), Self::Removed(*old)],
            AdminRequest::Transfer { .. }
            | AdminRequest::Snapshot { .. }
            | AdminRequest::ReadSnapshot { .. }
            | AdminRequest::Backup(_)
            | AdminRequest::Topology
            | AdminRequest::Reload
            | AdminRequest::Times
            | AdminRequest::Access
            | AdminRequest::SetAccess { .. } => Vec::new(),
        }
    }

    /// Whether the goal is reached.
    #[must_use]
    pub fn is_reached(self, topology: &Topology) -> bool {
        let state = |id| topology.nodes().iter().find(|node| node.id.0 == id).map(|node| node.state);
        match self {
            Self::Active(id) => state(id) == Some(NodeState::Active),
            Self::Removed(id) => state(id).is_none(),
        }
    }

    /// A human-readable description of the progress.
    #[must_use]
    pub fn progress(self, topology: &Topology) -> String {
        let (Self::Active(id) | Self::Removed(id)) = self;
        let Some(node) = topology.nodes().iter().find(|node| node.id.0 == id) else {
            let gone = matches!(self, Self::Removed(_)) || topology.removed().contains(&id);
            return if gone { format!("node {id} is removed") } else { format!("node {id} is not in the cluster yet") };
        };
        let groups = groups_of(topology, id);
        match node.state {
            NodeState::Joining => format!("node {id} is joining, {groups} group(s) are assigned to it"),
            NodeState::Active => format!("node {id} is active, {groups} group(s) are assigned to it"),
            NodeState::Leaving => format!("node {id} is leaving, {groups} group(s) are still assigned to it"),
        }
    }
}

/// The number of groups in which a node votes. Group 0 does not count on a node that is only its learner.
#[must_use]
pub fn groups_of(topology: &Topology, id: u64) -> usize {
    let groups = (0..topology.groups()).map(ringraft_raft::GroupId);
    groups.filter(|group| topology.replicas(*group).iter().any(|node| node.0 == id)).count()
}

/// The result of requesting a membership change.
#[derive(Debug)]
pub enum Changed {
    /// The change is decided and proceeds automatically.
    Accepted,
    /// The change was not made, and the reply says why.
    Refused(AdminReply),
}

/// Asks the leader of group 0 for a membership change. Retries if a connection breaks: the request is idempotent.
///
/// # Errors
/// When no leader answers by the deadline.
pub fn change_nodes(endpoints: &[String], request: &AdminRequest, deadline: Instant) -> Result<Changed> {
    change(deadline, || welcome(endpoints).and_then(|topology| ask_leader(topology, 0, request, deadline)))
}

/// Like `change_nodes`, but tries only these addresses of first shards. Use it when the topology's addresses are stale.
///
/// # Errors
/// When none of them leads group 0 by the deadline.
pub fn change_nodes_at(addresses: &[String], request: &AdminRequest, deadline: Instant) -> Result<Changed> {
    change(deadline, || ask_each(addresses, request, deadline))
}

fn ask_each(addresses: &[String], request: &AdminRequest, deadline: Instant) -> Result<Option<AdminReply>> {
    let mut problem = String::from("no address was given");
    loop {
        for address in addresses {
            let rest = deadline.saturating_duration_since(Instant::now());
            ensure!(!rest.is_zero(), "no leader of group 0 was found in time: {problem}");
            let answer = connect(address).and_then(|(mut connection, _)| {
                connection.set_timeout(rest)?;
                Ok(connection.administrate(request).ok())
            });
            match answer {
                Ok(Some(AdminReply::NotLeader { .. })) => problem = format!("{address} does not lead the group"),
                Ok(answer) => return Ok(answer),
                Err(error) => problem = format!("{address}: {error:#}"),
            }
        }
        thread::sleep(PAUSE);
    }
}

fn change(deadline: Instant, ask: impl Fn() -> Result<Option<AdminReply>>) -> Result<Changed> {
    let (mut may_be_made, mut refusal) = (false, None::<String>);
    loop {
        let answer = ask().map_err(|error| given_up(error, refusal.as_deref(), may_be_made))?;
        may_be_made |= matches!(answer, None | Some(AdminReply::Refused { code: AdminRefusal::TimedOut, .. }));
        match answer {
            Some(AdminReply::Refused { code, message }) if code.is_retryable() && Instant::now() < deadline => {
                refusal = Some(message);
            }
            Some(refused @ AdminReply::Refused { .. }) => return Ok(Changed::Refused(refused)),
            Some(AdminReply::Topology { .. }) => return Ok(Changed::Accepted),
            Some(other) => bail!("answered with {other:?}"),
            None if Instant::now() < deadline => {}
            None => return Err(MayBeMade(String::from("every connection broke before the answer")).into()),
        }
        thread::sleep(PAUSE);
    }
}

/// Builds the error to report when the attempts to make a change end. `refusal` is the last refusal that was retried.
/// `may_be_made` means that the outcome of an earlier attempt is unknown.
#[must_use]
pub fn given_up(error: anyhow::Error, refusal: Option<&str>, may_be_made: bool) -> anyhow::Error {
    let error = match refusal {
        Some(refusal) => anyhow::anyhow!("{error:#}; the last answer was: {refusal}"),
        None => error,
    };
    if may_be_made { MayBeMade(format!("{error:#}")).into() } else { error }
}

/// Polls the topology until a change is complete; returns `false` at the deadline. `log` gets a line for each step.
///
/// # Errors
/// When no node returns the topology by the deadline, or a removal is taken back meanwhile.
pub fn wait_for(
    watch: &mut TopologyPoller,
    goals: &[Goal],
    deadline: Instant,
    mut log: impl FnMut(&str),
) -> Result<bool> {
    let mut reported = String::new();
    let mut leaving = BTreeSet::new();
    loop {
        let (line, is_complete) = match watch.look() {
            Ok(TopologyView { topology, .. }) => {
                // The first answers may be from before the change, so a node must first have been seen to leave.
                for node in topology.nodes().iter().filter(|node| goals.contains(&Goal::Removed(node.id.0))) {
                    if node.is_placeable() {
                        ensure!(!leaving.contains(&node.id), "the removal of node {} was taken back", node.id.0);
                    } else {
                        leaving.insert(node.id);
                    }
                }

                let steps: Vec<String> = goals.iter().map(|goal| goal.progress(topology)).collect();
                let line = format!("epoch {}: {}", topology.epoch(), steps.join("; "));
                (line, goals.iter().all(|goal| goal.is_reached(topology)))
            }
            Err(error) if Instant::now() >= deadline => return Err(error),
            Err(error) => (format!("trying again: {error:#}"), false),
        };
        if line != reported {
            log(&line);
            reported = line;
        }
        if is_complete {
            return Ok(true);
        }
        if Instant::now() >= deadline {
            return Ok(false);
        }
        thread::sleep(PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use ringraft_raft::NodeId;

    use super::*;

    fn three() -> Topology {
        let nodes = (1..=3).map(|id| (NodeId(id), vec![format!("10.0.0.{id}:7100")]));
        Topology::initial(nodes, 4, 1, 3).unwrap()
    }

    #[test]
    fn goals_follow_a_node_through_its_life() {
        let addresses = ["10.0.0.4:7100".to_owned()];
        let add = AdminRequest::AddNode { node: 4, addresses: addresses.to_vec(), instance: 0 };
        let (active, removed) = (Goal::of(&add)[0], Goal::of(&AdminRequest::RemoveNode { node: 3 })[0]);
        let before = three();
        assert!(!active.is_reached(&before) && active.progress(&before).contains("not in the cluster yet"));
        let joining = before.add(NodeId(4), &addresses, 0).unwrap().unwrap();
        assert!(!active.is_reached(&joining) && active.progress(&joining).contains("node 4 is joining"));
        let leaving = joining.remove(NodeId(3)).unwrap().unwrap();
        assert!(!removed.is_reached(&leaving), "its groups are on it still");
        assert!(removed.progress(&leaving).contains("node 3 is leaving, 4 group(s)"), "{}", removed.progress(&leaving));
        assert!(Goal::Active(1).is_reached(&leaving) && Goal::Removed(9).is_reached(&leaving));
    }

    #[test]
    fn an_id_is_never_given_twice() {
        let text = String::from_utf8(three().encode()).unwrap();
        let removed = text.replace("\"removed\":[]", "\"removed\":[7]");
        for (text, id) in [(text, 4), (removed, 8)] {
            let view = TopologyView::of(AdminReply::Topology { text, shared: Vec::new() }).unwrap();
            assert_eq!(view.unused_id(), id);
            assert_eq!(view.endpoints(), ["10.0.0.1:7100", "10.0.0.2:7100", "10.0.0.3:7100"]);
        }
    }

    #[test]
    fn a_refusal_that_was_retried_is_in_the_final_error() {
        let refusal = AdminReply::Refused { code: AdminRefusal::Pending, message: String::from("it is busy") };
        let first = std::cell::Cell::new(Some(refusal));
        let ask = || first.take().map(Some).context("no leader");
        let error = change(Instant::now() + Duration::from_secs(600), ask).unwrap_err();
        assert_eq!(error.to_string(), "no leader; the last answer was: it is busy");
    }

    #[test]
    fn a_wait_says_that_no_node_answers() {
        let (mut watch, mut lines) = (TopologyPoller::new(&[]), Vec::new());
        let deadline = Instant::now() + Duration::from_secs(1);
        assert!(wait_for(&mut watch, &[Goal::Active(1)], deadline, |line| lines.push(line.to_owned())).is_err());
        assert!(matches!(&lines[..], [line] if line.contains("no node answered")), "{lines:?}");
    }

    #[test]
    fn an_invalid_topology_is_reported() {
        let refused = AdminReply::Refused { code: wire::AdminRefusal::NotAllowed, message: "not here".to_owned() };
        assert_eq!(TopologyView::of(refused).unwrap_err().to_string(), "not here");
        assert!(TopologyView::of(AdminReply::Topology { text: "{}".to_owned(), shared: Vec::new() }).is_err());
    }
}
