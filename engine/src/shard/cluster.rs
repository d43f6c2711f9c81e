//! A shard as a member of its node and its cluster: what it exchanges after a tick, and what its host asks about that.

use std::sync::Arc;

use ringraft_access::Access;
use ringraft_net::tls::Mode;
use ringraft_net::wire;
use ringraft_net::wire::Bulletin;
use ringraft_raft::{EntryId, GroupId, NodeId};

use super::board::{NodeBoard, Services};
use super::control::Contact;
use super::lifecycle::replicas::ReplicaError;
use super::observe::disk_queue::Flushes;
use super::port::port;
use super::{Shard, Target, links};
use crate::group::leadership::LeaderChange;
use crate::ports::clients::ConnectionId;
use crate::topology::{CONTROL_GROUP, Topology};
use crate::verdict::Cause;

impl Shard {
    /// Exchanges state with the node's other shards. The host calls it after each tick.
    pub fn exchange(&mut self, board: &mut NodeBoard) {
        // 1. Learn what holds for the whole node. The later steps act on this topology.
        self.read_node_state(board);
        self.exchange_topology_and_users(board);

        // 2. Put on the board what the node must store before this shard may go on.
        self.exchange_promises(board);

        // 3. Do what the leader of group 0 and the operator have asked for.
        self.follow_transfer_requests(board);
        if let Some(live) = self.reloads.exchange(board, &mut port!(self).for_reloads()) {
            self.set_live(live);
        }

        // 4. Share the load, the memory and the disk. That sets the limits of the next tick.
        self.io.background.others = board.exchange_activity(self.settings.shard, self.io.background.activity());
        let pressure = self.resources.measure(board, self.buffers.bytes(), &port!(self));
        if pressure.is_full() {
            self.note_shortage();
        }
        self.resources.enforce(&pressure, &self.speed, board, &mut port!(self));

        // 5. Report. Shard 0 comes last, because it sends and plans from what all shards have published.
        self.control.gossip.publish(board, &mut port!(self));
        if self.settings.is_report_due(self.ticks) {
            self.end_second(board);
        }
        if self.settings.shard == 0 {
            self.control.tick(board, &mut port!(self));
            board.restart_if_left_behind();
        }
    }

    fn read_node_state(&mut self, board: &mut NodeBoard) {
        self.control.read_board(board);
        self.io.peers.table.last_resorts = Arc::clone(&board.last_resorts);

        // An operator may ask any shard to drain the node.
        board.is_drained = self.control.drain_request.take().unwrap_or(board.is_drained);
        self.findings.is_drained = board.is_drained;
    }

    /// Shard 0 reads both from group 0, and the other shards get them from the board.
    fn exchange_topology_and_users(&mut self, board: &mut NodeBoard) {
        let is_source = self.settings.shard == 0;
        if is_source {
            // A repair needs the list of nodes before it has group 0 again, so it takes the word of the peers.
            let topology = match self.repair.asks_about(CONTROL_GROUP) {
                false => self.control.lead.read_topology(&mut port!(self)),
                true => self.control.reported_topology(&self.settings).cloned(),
            };
            if let Some(topology) = topology {
                self.adopt(Arc::new(topology));
            }
            self.control.users.publish(board);
        }

        self.control.users.adopt(board, &mut port!(self).for_users());
        self.adopt(Arc::clone(board.meet(&self.settings.topology, is_source)));
        if self.control.has_new_contacts(&self.settings) {
            self.meet_contacts();
        }
    }

    /// Exchanges the oldest protocol of the cluster, the positions that peers were told, and the founders' admissions.
    fn exchange_promises(&mut self, board: &mut NodeBoard) {
        links::observe_protocols(Some(board.cluster_protocol), &mut port!(self));
        board.cluster_protocol.merge(self.io.peers.cluster_protocol);

        let is_saved = board.is_promise_record_saved();
        self.witness.exchange(&mut board.promises, is_saved, !self.repair.is_log_new(), &mut port!(self));
        self.founding.follow(board.introductions(), self.ticks);
    }

    fn follow_transfer_requests(&mut self, board: &mut NodeBoard) {
        let stays = self.settings.topology.node(self.settings.node).is_some_and(|node| node.is_placeable());
        for (group, to) in board.take_transfer_requests(self.settings.shard) {
            let Some(replica) = self.groups.get_mut(group) else { continue };

            // A pin must not keep a node in the cluster.
            if !stays {
                replica.unpin();
            }
            replica.change_leader(LeaderChange::HandTo(to, Cause::Balance), &mut self.io);
        }
    }

    /// Once a second: publishes the measurements, and retries the changes of replicas that had to wait.
    fn end_second(&mut self, board: &mut NodeBoard) {
        let link_tests = &mut self.speed.link_tests;
        link_tests.others_bytes = board.exchange_sent_bytes(self.settings.shard, link_tests.own_bytes());
        self.watch_disk_queue(board);

        self.io.metrics.end_second();
        board.publish_sample(self.settings.shard, self.sample(board.known()));
        board.note_transitions(self.io.metrics.take_transitions());

        self.follow_topology();
        if self.is_short_of_memory() {
            self.io.storage.wal.free_spare_buffers();
            self.io.peers.free_spare_buffers();
        }
    }

    /// Once a second: posts how long this shard's flushes take. Shard 0 judges those of the whole node.
    fn watch_disk_queue(&mut self, board: &mut NodeBoard) {
        let cost = self.speed.cost();
        let are_queued = self.io.rounds.are_flushes_queued();
        board.post_flushes(
            self.settings.shard,
            Flushes { mean_us: cost.flush_us, bytes: cost.flushed_bytes, are_queued },
        );

        if self.settings.shard == 0 {
            self.disk_queue.warn(board.flushes(), &mut self.io.warnings);
        }
    }

    /// The bulletin for a peer with a different number of shards, to which group 0 cannot replicate.
    pub(crate) fn bulletin(&self) -> Bulletin {
        Bulletin { topology: self.settings.topology.encode(), ..self.control.users.bulletin(true) }
    }

    /// Handles the bulletin of a peer with a different number of shards.
    pub(crate) fn on_bulletin(&mut self, bulletin: &Bulletin, board: &mut NodeBoard) {
        self.control.users.learn(bulletin);
        let Ok(peer_topology) = Topology::decode(&bulletin.topology) else { return };
        let ended_at = peer_topology.next_shards().is_none().then_some(peer_topology.epoch());
        if peer_topology.groups() == self.settings.groups
            && peer_topology.node(self.settings.node).is_some()
            && let Ok(seen) = peer_topology.with_shards(self.settings.shards)
        {
            board.meet(&Arc::new(seen), false);
            board.saved.settled_epoch = board.saved.settled_epoch.max(ended_at);
        }
    }

    /// Switches to a topology, if it is a new one.
    fn adopt(&mut self, topology: Arc<Topology>) {
        debug_assert!(topology.epoch() >= self.settings.topology.epoch(), "a topology never goes back");
        if topology != self.settings.topology {
            self.settings.topology = topology;
            self.meet_contacts();
            self.follow_topology();
        }
    }

    /// Updates the links to match the topology and the reported nodes.
    fn meet_contacts(&mut self) {
        if let Some(nodes) = self.control.update_contacts(&self.settings) {
            self.set_peers(&nodes);
        }
    }

    fn follow_topology(&mut self) {
        if self.is_removed() || self.is_set_aside() {
            return;
        }

        // No leader talks to a replica that has been moved away, so nothing can end its doubts any more.
        let me = self.settings.node;
        let is_moved_away =
            |group| self.control.leaders.view_of_other(group, me).is_some_and(|view| view.excludes(me).is_some());
        if let Some(conflict) = self.witness.conflicts.first_doubt(is_moved_away) {
            self.keep_copy(conflict);
            return;
        }

        let may_drop = !self.witness.is_waiting();
        let is_lost = |group| self.repair.lacks(group);
        self.replicas.follow_topology(&self.control.leaders, is_lost, may_drop, &mut port!(self));
    }

    /// The topology this shard acts on.
    #[must_use]
    pub fn topology(&self) -> &Arc<Topology> {
        &self.settings.topology
    }

    /// The topology as clients see it, with the leaders that are known here.
    #[must_use]
    pub fn client_topology(&self) -> wire::Topology {
        self.control.leaders.client_topology(&self.settings, &self.groups)
    }

    /// The nodes that this shard links to. The `Arc` is replaced only when the list changes.
    #[must_use]
    pub fn contacts(&self) -> &Arc<Vec<Contact>> {
        &self.control.contacts
    }

    /// The nodes that may link to this one. Empty, meaning any node, if it reaches no node of its topology and does not
    /// lead group 0: those nodes may all be gone, and a node that dials in may know more. On shard 0 it is also empty
    /// while group 0 has no leader here: the nodes that it reaches may be as far behind as itself.
    #[must_use]
    pub fn admitted(&self) -> Vec<u64> {
        self.control.admitted(&self.settings, &self.groups, &self.io.peers)
    }

    /// Whether this node was permanently removed, according to group 0's log or to a majority of the other nodes that
    /// it last knew. If only a minority says so, the node idles and keeps its data. Other removed nodes may still talk
    /// to it.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.control.is_removed(&self.settings)
    }

    /// Whether a shard of this node has a snapshot that a backup has yet to read. A removed node stays until then.
    pub(crate) fn is_needed_by_backup(&self) -> bool {
        self.io.background.keeps_backup || self.io.background.others.keeps_backup
    }

    /// Records that a peer, dialed at its topology address, refused the link because this node was removed.
    pub fn refused_as_removed(&mut self, by: NodeId) {
        self.control.refused_by.extend(self.settings.topology.node(by).map(|_| by));
    }

    /// Records whether linking to `node` has failed because its shared settings differ from this node's.
    pub(crate) fn note_unlinked(&mut self, node: NodeId, differs: bool) {
        let differing = &mut self.control.lead.differing;
        differing.remove(&node);
        differing.extend(self.settings.topology.node(node).filter(|_| differs).map(|_| node));
    }

    /// A hint for an HTTP or gRPC client: where this node serves it.
    pub(crate) fn way_to_gateway(&self) -> String {
        let Services { http, grpc } = &*self.control.services;
        let scheme = if self.settings.security.tls == Mode::Off { "http" } else { "https" };
        match (http.as_str(), grpc.as_str()) {
            ("", "") if scheme == "http" => format!(
                "For HTTP and gRPC, start the node with `--http-address {}`, or with another port",
                self.listen_address
            ),
            ("", "") => String::from("For HTTP and gRPC, give the node an http_address"),
            ("", _) => format!("gRPC is at {grpc}. For HTTP, give the node an http_address"),
            _ => format!("HTTP is at {scheme}://{http}, and gRPC at {grpc}"),
        }
    }

    /// The permissions that this shard enforces.
    #[must_use]
    pub fn access(&self) -> &Access {
        &self.control.users.access
    }

    /// Takes the clients that have lost all permissions, with the reason. The host closes their connections.
    pub fn take_dismissed(&mut self) -> Vec<(ConnectionId, String)> {
        std::mem::take(&mut self.control.users.dismissed)
    }

    /// Sets the target members of a group, if it has a replica here.
    pub fn set_target(&mut self, group: u32, target: Target) {
        self.groups.set_target(GroupId(group), target);
    }

    /// Sets the peers to `nodes`, except this node. Links to all others are dropped.
    pub fn set_peers(&mut self, nodes: &[NodeId]) {
        let mut peers: Vec<NodeId> = nodes.iter().copied().filter(|node| *node != self.settings.node).collect();
        peers.sort_unstable();
        peers.dedup();
        for gone in self.io.peers.set(&peers) {
            self.groups.for_each(|group| group.on_unreachable(gone, &mut self.io));
        }
    }

    /// The groups this node holds a replica of.
    pub fn replicas(&self) -> impl Iterator<Item = u32> + '_ {
        self.groups.iter().map(|group| group.id().0)
    }

    /// Creates an empty replica of a group. It knows no members until its leader sends them.
    ///
    /// # Errors
    /// The replica exists, does not belong to this shard, or cannot be created now.
    pub fn create_replica(&mut self, group: u32) -> Result<(), ReplicaError> {
        if self.repair.lacks(GroupId(group)) {
            return Err(ReplicaError::Busy(group));
        }
        self.replicas.create(group, &mut port!(self))
    }

    /// Drops the replica of a group that this node has left. Its log and snapshots are removed; its term and vote stay.
    /// `proof` comes from a leader of the group: an entry that is committed under a configuration without this node
    /// ([`crate::ports::views::MembershipView::excludes`]). Pending requests get the reply "not the leader".
    ///
    /// # Errors
    /// The replica does not exist, may still be needed, or cannot be dropped now.
    pub fn drop_replica(&mut self, group: u32, proof: EntryId) -> Result<(), ReplicaError> {
        self.replicas.drop(group, proof, &mut port!(self))
    }
}
