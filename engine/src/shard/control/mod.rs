//! The control plane of a shard. Every shard follows the topology, which shard 0 reads from group 0.
//!
//! It runs after each tick.
//!
//! ```text
//!   group 0's state machine ── key \0ringraft/topology ──> shard 0 ──> NodeBoard ──> every shard: adopt
//!   adopt: update links, addresses and group targets; create missing replicas; drop unwanted ones, given a proof
//! ```
//! Invariants:
//! - A shard adopts only the node's initial topology or one from group 0's log, and never an older one. A newer
//!   topology reported by a peer only adds contacts (`contacts.rs`).
//! - One exception is a shard 0 that has discarded its log, and takes everything from its peers. Its repair may wait
//!   for a removal. That removal in turn waits for the groups that the node's other shards lead, so they must not keep
//!   an old topology.
//! - The other exception is a node whose number of shards differs from a peer's. No log reaches that node, so it takes
//!   the topology from the peer's bulletin (`Shard::on_bulletin`).
//! - A replica is dropped only if its group's leader has proved that it is no longer needed.
//! - Between exchanges, a shard keeps acting on its previous information.
//!
//! | part | what it knows or decides |
//! |---|---|
//! | `lead.rs` | the leader of group 0 decides which groups move, and changes the nodes for operators |
//! | `gossip.rs`, `leaders.rs` | the reports between nodes, and from them who leads each group |
//! | `attendance.rs` | which nodes work |
//! | `placing.rs` | whether the nodes agree on `placement`, and how much room each has |
//! | `contacts.rs` | whom this shard links to |
//! | `users.rs` | users and their permissions |
//!
//! `Shard::exchange` runs them in order, and `../lifecycle/replicas.rs` creates and drops the replicas.

mod attendance;
mod contacts;
mod gossip;
mod lead;
mod leaders;
mod placing;
mod users;

use std::collections::BTreeSet;
use std::sync::Arc;

use ringraft_net::wire::AdminReply;
use ringraft_raft::NodeId;

use self::gossip::Gossip;
use self::lead::Lead;
use self::users::ShardUsers;
use super::board::{NodeBoard, Protection, Services};
use super::groups::Groups;
use super::lifecycle::introductions::Introductions;
use super::port::ShardPort;
use super::settings::ShardSettings;
use crate::group::Group;
use crate::ports::clients::Requester;
use crate::ports::io::Handled;
use crate::ports::peers::Peers;
use crate::topology::{CONTROL_GROUP, Outlook, Topology};

pub use self::contacts::Contact;
pub(super) use self::lead::{TopologyChange, topology_reply};
pub(super) use self::leaders::Leaders;

/// A shard's knowledge of the cluster, apart from the topology.
#[derive(Debug, Default)]
pub(super) struct Control {
    pub(super) leaders: Leaders,
    pub(super) gossip: Gossip,
    pub(super) lead: Lead,
    pub(super) users: ShardUsers,
    /// The addresses of this node's gateway.
    pub(super) services: Arc<Services>,
    /// The node's TLS statistics.
    pub(super) protection: Protection,
    /// The nodes that this shard links to.
    pub(super) contacts: Arc<Vec<Contact>>,
    /// Nodes that refused this node's latest link because it was removed.
    pub(super) refused_by: BTreeSet<NodeId>,
    /// An operator has just drained this node, or has undone that.
    pub(super) drain_request: Option<bool>,
    /// Whether the data directory says that the node is drained.
    pub(super) is_drain_saved: bool,
    /// The number of shards that the next start would want.
    pub(super) saved_shards: u16,
    /// Whether the node was asked to stop.
    pub(super) is_stopping: bool,
}

impl Control {
    /// Copies the state that the node's other shards have published on the board.
    pub(super) fn read_board(&mut self, board: &NodeBoard) {
        self.leaders.known = Arc::clone(board.known());
        self.services = Arc::clone(board.services());
        self.protection = board.protection();
        self.is_drain_saved = board.saved.is_drained;
        self.saved_shards = board.saved.wanted_shards();
        self.is_stopping = board.is_stopping;
    }

    /// On each tick of shard 0: follows the users. A removed node's certificate is refused as soon as any peer reports
    /// the removal.
    pub(super) fn read_users(&mut self, shard: &mut ShardPort<'_>) {
        let topology = self.gossip.topologies.newest().unwrap_or(&shard.settings.topology);
        self.users.read(topology.removed(), &mut shard.for_users());
    }

    /// On each tick of shard 0: reports to the other nodes, and does the work of the leader of group 0.
    pub(super) fn tick(&mut self, board: &mut NodeBoard, shard: &mut ShardPort<'_>) {
        self.gossip.exchange(board, shard);
        self.leaders.known = Arc::clone(board.known()); // a new leader need not wait for the next tick
        self.lead.tick(board, &self.gossip, &self.leaders, shard);
        self.users.settle(&mut shard.for_users());
    }

    /// What the controller still has to do. `None` unless this shard leads group 0, and has planned since.
    pub(super) fn outlook(&self) -> Option<&Outlook> {
        self.lead.outlook.as_ref()
    }

    /// Handles a new or re-established link, before the peers know of it.
    pub(super) fn on_link(&mut self, node: NodeId, shard: &ShardPort<'_>) {
        self.gossip.relinked(node);
        self.leaders.on_link(!shard.io.peers.was_linked(node), shard.ticks, shard.settings);
        self.refused_by.remove(&node);
        self.lead.differing.remove(&node);
    }

    /// Whether the topologies reported by other nodes have changed.
    pub(super) fn has_new_contacts(&mut self, settings: &ShardSettings) -> bool {
        self.gossip.topologies.is_news(settings.topology.epoch())
    }

    /// The newest topology that another node has reported, if it names this node and this shard has an older one.
    pub(super) fn reported_topology(&self, settings: &ShardSettings) -> Option<&Topology> {
        let newer = self.gossip.topologies.newest().filter(|reported| reported.epoch() > settings.topology.epoch());
        newer.filter(|reported| reported.node(settings.node).is_some())
    }

    /// Finds the contacts in the topology and in the reports. Returns their nodes if they have changed.
    pub(super) fn update_contacts(&mut self, settings: &ShardSettings) -> Option<Vec<NodeId>> {
        let contacts = self.gossip.topologies.contacts(&settings.topology, settings.node, settings.shard);
        if contacts == *self.contacts {
            return None;
        }
        self.contacts = Arc::new(contacts);
        Some(self.contacts.iter().map(|contact| contact.node).collect())
    }

    /// Whether this node was removed, according to the topology or to a majority of the other nodes. A minority is not
    /// enough, because it may be wrong or consist of impostors.
    pub(super) fn is_removed(&self, settings: &ShardSettings) -> bool {
        let refused = settings.others().filter(|node| self.refused_by.contains(node));
        settings.topology.removed().binary_search(&settings.node.0).is_ok()
            || !self.refused_by.is_empty() && 2 * refused.count() > settings.others().count()
    }

    /// The nodes that may link to this one; see `Shard::admitted`.
    pub(super) fn admitted(&self, settings: &ShardSettings, groups: &Groups, peers: &Peers) -> Vec<u64> {
        let is_cut_off = settings.others().next().is_some() && !settings.others().any(|node| peers.is_connected(node));
        let may_be_outdated = match groups.get(CONTROL_GROUP).and_then(|replica| replica.core().leader()) {
            Some(leader) => is_cut_off && leader != settings.node,
            None => is_cut_off || settings.shard == 0,
        };
        if may_be_outdated {
            return Vec::new();
        }
        std::iter::once(settings.node.0).chain(self.contacts.iter().map(|contact| contact.node.0)).collect()
    }

    /// Takes an operator's request to change the nodes.
    pub(super) fn change_nodes(
        &mut self,
        change: TopologyChange,
        requester: Requester,
        introductions: &Introductions,
        shard: &ShardPort<'_>,
    ) -> Handled {
        if let Some(redirect) = self.redirect(Group::is_leader, shard) {
            return Handled::Now(redirect);
        }
        self.lead.change_nodes(change, requester, introductions, shard)
    }

    /// Takes an operator's request to read the users, or to replace them with `next`.
    pub(super) fn ask_users(
        &mut self,
        next: Option<String>,
        requester: Requester,
        shard: &mut ShardPort<'_>,
    ) -> Handled {
        if let Some(redirect) =
            self.redirect(|replica| replica.has_taken_over() && self.users.are_read(shard.settings), shard)
        {
            return Handled::Now(redirect);
        }
        match next {
            Some(text) => self.users.begin_change(text, requester, &mut shard.for_users()),
            None => Handled::Now(self.users.reply()),
        }
    }

    /// The reply that sends an operator to the leader of group 0; `None` if this shard's replica of it `leads`.
    fn redirect(&self, leads: impl Fn(&Group) -> bool, shard: &ShardPort<'_>) -> Option<AdminReply> {
        let group = CONTROL_GROUP.0;
        if shard.settings.shard != 0 {
            Some(AdminReply::Moved { group, shard: 0 })
        } else if shard.stopping || !shard.groups.get(CONTROL_GROUP).is_some_and(leads) {
            Some(AdminReply::NotLeader {
                group,
                leader: self.leaders.hint(CONTROL_GROUP, shard.settings, shard.groups),
            })
        } else {
            None
        }
    }
}
