//! The send queues from one shard to the same shard of the other nodes. There are no sockets here.
//!
//! Step 6b of a write: replication. The frames of all groups to one peer collect in one buffer and leave in one send.
//! Invariants: unsent bytes are bounded. A frame that does not fit is dropped, and the Raft cores are notified of the
//! loss. When a link breaks, its queue is discarded.
//! Reconnecting and backoff are in `server/dialed.rs`.

use std::collections::BTreeSet;

use ringraft_net::link::Outgoing;
use ringraft_net::wire;
use ringraft_net::wire::{HealthReport, LogPosition};
use ringraft_raft::{GroupId, Message, NodeId};

use super::cluster_protocol::{ClusterProtocol, Sighting};
use super::convert;
use super::heartbeats::HeartbeatBatch;
use super::peer_table::PeerTable;
use super::promise::LeasePromise;

#[derive(Debug)]
struct Peer {
    node: NodeId,
    connected: bool,
    /// The protocol version of the latest link; 0 if there has been none.
    protocol: u16,
    dirty: bool,
    outgoing: Outgoing,
    heartbeats: HeartbeatBatch,
    /// When two processes were last seen running as this node; 0 if never.
    double_us: u64,
    promise: LeasePromise,
    /// The groups whose last frame of entries or snapshot data was dropped because the queue was full.
    crowded_out: BTreeSet<GroupId>,
    /// The position of this shard's log that was last sent on this link.
    told: Option<LogPosition>,
    /// The peer may not be told any position yet.
    is_position_withheld: bool,
}

impl Peer {
    /// Queues `position`, unless this link has carried it already.
    fn tell(&mut self, position: Option<LogPosition>) {
        if let Some(position) = position
            && self.told != Some(position)
            && self.protocol >= wire::WITNESS_SINCE
            && !self.is_position_withheld
            && self.outgoing.push(|out| _ = position.append_frame(out))
        {
            self.told = Some(position);
            self.dirty = true;
        }
    }
}

/// A duplicate node is reported for this long after it was last seen.
const DOUBLE_REPORTED_US: u64 = 10_000_000;

/// A link counts as full when this many bytes wait for its socket.
const FULL_BYTES: usize = 512 << 10;

/// All peers of a shard.
#[derive(Debug)]
pub struct Peers {
    peers: Vec<Peer>,
    queue_bytes_max: usize,
    /// Messages dropped by links that are gone.
    dropped_before: u64,
    /// What the peers have reported about themselves.
    pub(crate) table: PeerTable,
    /// The oldest protocol version of all members, linked or not.
    pub(crate) cluster_protocol: ClusterProtocol,
    /// How far this shard's log is durable, if the peers may be told (`shard/witness/`).
    pub(crate) position: Option<LogPosition>,
    /// The replicas send no Raft messages, as if they were cut off.
    pub(crate) is_muted: bool,
}

impl Peers {
    /// Links to `nodes`, `queue_bytes_max` unsent bytes for each.
    #[must_use]
    pub fn new(nodes: impl IntoIterator<Item = NodeId>, queue_bytes_max: usize) -> Self {
        let mut peers = Self {
            peers: Vec::new(),
            queue_bytes_max,
            dropped_before: 0,
            table: PeerTable::default(),
            cluster_protocol: ClusterProtocol::default(),
            position: None,
            is_muted: false,
        };
        nodes.into_iter().for_each(|node| peers.add(node));
        peers
    }

    fn add(&mut self, node: NodeId) {
        let outgoing = Outgoing::new(self.queue_bytes_max);
        let heartbeats = HeartbeatBatch::default();
        self.peers.push(Peer {
            node,
            connected: false,
            protocol: 0,
            dirty: false,
            outgoing,
            heartbeats,
            double_us: 0,
            promise: LeasePromise::default(),
            crowded_out: BTreeSet::new(),
            told: None,
            is_position_withheld: false,
        });
    }

    /// Sets the peers to exactly `nodes`. Returns the peers that were removed.
    pub(crate) fn set(&mut self, nodes: &[NodeId]) -> Vec<NodeId> {
        let (kept, gone): (Vec<Peer>, Vec<Peer>) =
            std::mem::take(&mut self.peers).into_iter().partition(|peer| nodes.contains(&peer.node));
        self.peers = kept;
        self.table.keep(nodes);
        for node in nodes {
            if self.find(*node).is_none() {
                self.add(*node);
            }
        }
        self.dropped_before += gone.iter().map(|peer| peer.outgoing.statistics().dropped_frames).sum::<u64>();
        gone.into_iter().map(|peer| peer.node).collect()
    }

    fn find(&mut self, node: NodeId) -> Option<&mut Peer> {
        self.peers.iter_mut().find(|peer| peer.node == node)
    }

    /// The lease promise (`promise.rs`) that the followers of this shard make to the leaders on `node`.
    pub(crate) fn promise(&mut self, node: NodeId) -> Option<&mut LeasePromise> {
        self.find(node).map(|peer| &mut peer.promise)
    }

    /// Records that two processes run as this node.
    pub(crate) fn note_double(&mut self, node: NodeId, now_us: u64) {
        self.find(node).into_iter().for_each(|peer| peer.double_us = now_us);
    }

    /// The nodes that were recently seen running as more than one process.
    pub(crate) fn doubles(&self, now_us: u64) -> impl Iterator<Item = NodeId> + '_ {
        let is_double = move |peer: &&Peer| peer.double_us > 0 && now_us < peer.double_us + DOUBLE_REPORTED_US;
        self.peers.iter().filter(is_double).map(|peer| peer.node)
    }

    /// All peers, connected or not.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.peers.iter().map(|peer| peer.node)
    }

    /// Whether the link to `node` is up.
    #[must_use]
    pub fn is_connected(&self, node: NodeId) -> bool {
        self.peers.iter().any(|peer| peer.node == node && peer.connected)
    }

    /// Whether the link to `node` is up, and that node has not fallen silent.
    pub(crate) fn is_reached(&self, node: NodeId) -> bool {
        self.is_connected(node) && self.table.silent().all(|silent| silent != node)
    }

    /// Whether a link to `node` has been up since this shard started.
    pub(crate) fn was_linked(&self, node: NodeId) -> bool {
        self.peers.iter().any(|peer| peer.node == node && peer.protocol != 0)
    }

    /// The handshake with `node` is done.
    pub fn connected(&mut self, node: NodeId, protocol: u16) {
        self.table.link(node);
        if let Some(peer) = self.find(node) {
            peer.connected = true;
            peer.protocol = protocol;
        }
    }

    /// The protocol version of the latest link to `node`; `None` if there was no link yet.
    pub(crate) fn protocol(&self, node: NodeId) -> Option<u16> {
        self.peers.iter().find(|peer| peer.node == node).map(|peer| peer.protocol).filter(|protocol| *protocol > 0)
    }

    /// What the links show now, in the topology `epoch`. A link that is down shows nothing, because its node may return
    /// with another release.
    pub(crate) fn sighting(&self, epoch: u64) -> Sighting {
        let linked = self.peers.iter().filter(|peer| peer.connected);
        let oldest = linked.map(|peer| peer.protocol).fold(wire::PROTOCOL_VERSION, u16::min);
        Sighting { epoch, oldest, is_complete: self.peers.iter().all(|peer| peer.connected) }
    }

    /// The link to `node` broke.
    pub fn disconnected(&mut self, node: NodeId) {
        self.table.unlink(node);
        if let Some(peer) = self.find(node) {
            peer.connected = false;
            peer.dirty = false;
            peer.told = None;
            peer.outgoing.disconnected();
            peer.heartbeats.clear();
        }
    }

    /// Queues the one frame that `encode` appends, if the link to `node` is up and has space.
    fn push(&mut self, node: NodeId, encode: impl FnOnce(&mut Vec<u8>)) {
        if let Some(peer) = self.peers.iter_mut().find(|peer| peer.node == node && peer.connected)
            && peer.outgoing.push(encode)
        {
            peer.dirty = true;
        }
    }

    /// Like `push`, for entries and snapshots. Other frames may overtake them.
    fn push_bulk(&mut self, node: NodeId, group: GroupId, encode: impl FnOnce(&mut Vec<u8>)) {
        if let Some(peer) = self.find(node).filter(|peer| peer.connected) {
            if peer.outgoing.push_bulk(encode) {
                peer.dirty = true;
                peer.crowded_out.remove(&group);
            } else {
                peer.crowded_out.insert(group);
            }
        }
    }

    /// Whether the last entries of a group for `node` were dropped, so that no response will come.
    pub(crate) fn has_crowded_out(&self, node: NodeId, group: GroupId) -> bool {
        self.peers.iter().any(|peer| peer.node == node && peer.crowded_out.contains(&group))
    }

    /// The peers whose links cannot keep up with the bytes queued for them.
    pub(crate) fn with_full_links(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.peers.iter().filter(|peer| peer.outgoing.bytes() >= FULL_BYTES).map(|peer| peer.node)
    }

    /// The bytes that wait for the link to `node` if that link is full, and otherwise 0.
    pub(crate) fn backlog_bytes(&self, node: NodeId) -> usize {
        let bytes = self.peers.iter().find(|peer| peer.node == node).map(|peer| peer.outgoing.bytes());
        bytes.filter(|bytes| *bytes >= FULL_BYTES).unwrap_or(0)
    }

    /// Messages dropped because a queue was at its bound or a link broke.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        let dropped: u64 = self.peers.iter().map(|peer| peer.outgoing.statistics().dropped_frames).sum();
        self.dropped_before + dropped
    }

    /// The length of the longest send queue, in bytes.
    #[must_use]
    pub fn longest_queue_bytes(&self) -> usize {
        self.peers.iter().map(|peer| peer.outgoing.bytes()).max().unwrap_or(0)
    }

    /// The bytes in all send queues.
    pub(crate) fn queued_bytes(&self) -> usize {
        self.peers.iter().map(|peer| peer.outgoing.bytes()).sum()
    }

    /// Frees the unused capacity of the send queues.
    pub(crate) fn free_spare_buffers(&mut self) {
        self.peers.iter_mut().for_each(|peer| peer.outgoing.shrink());
    }

    /// Whether the send queue to `node` is at least half full. The other half is for messages that cannot wait.
    pub(crate) fn is_congested(&self, node: NodeId) -> bool {
        self.peers.iter().any(|peer| peer.node == node && peer.outgoing.bytes() >= self.queue_bytes_max / 2)
    }

    /// Queues a message without entries. Heartbeats and their answers wait for [`Peers::end_turn`].
    pub(crate) fn send(&mut self, to: NodeId, group: GroupId, message: &Message) {
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.node == to && peer.connected) else { return };
        if self.is_muted {
            return;
        }

        // The message may be a vote or an acknowledgement. Whoever gets that promise also learns where it is stored.
        peer.tell(self.position);

        peer.dirty |= match convert::to_wire(group, message) {
            Some(message) => peer.outgoing.push(|out| _ = message.append_frame(out)),
            None => {
                let message = peer.promise.on_send(*message, self.table.now_us());
                peer.heartbeats.take(group, &message, &mut peer.outgoing)
            }
        };
    }

    /// Sets whether the position of the log is kept from `node`.
    pub(crate) fn withhold_position(&mut self, node: NodeId, is_withheld: bool) {
        if let Some(peer) = self.find(node) {
            peer.is_position_withheld = is_withheld;
        }
    }

    /// Tells the position of the log to the peers that have not got it with a message.
    pub(crate) fn tell_position(&mut self) {
        for peer in self.peers.iter_mut().filter(|peer| peer.connected) {
            peer.tell(self.position);
        }
    }

    /// Queues the heartbeats and responses batched in this turn.
    pub(crate) fn end_turn(&mut self) {
        for peer in &mut self.peers {
            peer.dirty |= peer.heartbeats.flush(&mut peer.outgoing);
        }
    }

    /// Queues a message that does not come from the Raft core.
    pub(crate) fn send_wire(&mut self, to: NodeId, message: &wire::PeerMessage) {
        self.push(to, |out| {
            message.append_frame(out);
        });
    }

    /// Queues an AppendEntries. `write_records` appends the records after its head, or returns `false` to cancel it.
    /// Returns that result, or `true` if the link is down, since the caller can do nothing about that.
    pub(crate) fn send_append(
        &mut self,
        to: NodeId,
        group: GroupId,
        message: &Message,
        write_records: impl FnOnce(&mut Vec<u8>) -> bool,
    ) -> bool {
        let mut complete = true;
        self.push_bulk(to, group, |out| {
            let Some(head) = convert::to_wire(group, message) else { return };
            let mut frame = wire::begin_append(out, &head);
            complete = write_records(frame.bytes());
            if complete {
                frame.finish();
            }
        });
        complete
    }

    /// Queues a chunk of a snapshot.
    pub(crate) fn send_snapshot_piece(&mut self, to: NodeId, piece: &wire::SnapshotPiece, chunk: &[u8]) {
        self.push_bulk(to, GroupId(piece.group), |out| {
            let mut frame = wire::begin_snapshot_piece(out, piece);
            frame.bytes().extend_from_slice(chunk);
            frame.finish();
        });
    }

    /// Queues the response to a snapshot chunk.
    pub(crate) fn send_snapshot_answer(&mut self, to: NodeId, answer: &wire::SnapshotAnswer) {
        self.push(to, |out| {
            answer.append_frame(out);
        });
    }

    /// Queues a report for some peers.
    pub(crate) fn send_report(&mut self, nodes: &[NodeId], report: &wire::Report) {
        for node in nodes {
            self.push(*node, |out| {
                report.append_frame(out);
            });
        }
    }

    /// Queues this shard's health report.
    pub(crate) fn send_health(&mut self, to: NodeId, report: HealthReport) {
        let report = HealthReport { echo_us: self.table.echo_us(to), ..report };
        self.send_frame(to, |out| report.append_frame(out));
    }

    /// Queues a frame that every peer understands.
    pub(crate) fn send_frame(&mut self, to: NodeId, append_frame: impl FnOnce(&mut Vec<u8>) -> usize) {
        self.send_since(wire::PROTOCOL_VERSION_BEFORE, to, append_frame);
    }

    /// Queues a frame that the protocol version `since` introduced, unless the peer may speak an older one.
    pub(crate) fn send_since(&mut self, since: u16, to: NodeId, append_frame: impl FnOnce(&mut Vec<u8>) -> usize) {
        if self.protocol(to) >= Some(since) {
            self.push(to, |out| _ = append_frame(out));
        }
    }

    /// Queues a leadership transfer request for the node that leads a group.
    pub(crate) fn send_transfer_request(&mut self, to: NodeId, request: wire::TransferWish) {
        self.push(to, |out| {
            request.append_frame(out);
        });
    }

    /// Queues a checkpoint of a group's state hash for every peer.
    pub(crate) fn send_digest(&mut self, group: GroupId, index: u64, hash: u64) {
        let nodes: Vec<NodeId> = self.nodes().collect();
        for node in nodes {
            self.push(node, |out| {
                wire::Digest { group: group.0, index, hash }.append_frame(out);
            });
        }
    }

    /// The next peer with unsent frames since the last call.
    pub fn next_dirty(&mut self) -> Option<NodeId> {
        let peer = self.peers.iter_mut().find(|peer| peer.dirty)?;
        peer.dirty = false;
        Some(peer.node)
    }

    /// The next peer that missed a message because its queue was full, now that there is space again.
    pub fn next_lost(&mut self) -> Option<NodeId> {
        let mut with_space = self.peers.iter_mut().filter(|peer| peer.outgoing.is_empty());
        with_space.find_map(|peer| peer.outgoing.take_overflow().then_some(peer.node))
    }

    /// Takes a peer's queued bytes; `None` while an earlier buffer is in flight. Return it with [`Peers::give_back`].
    pub fn take_outgoing(&mut self, node: NodeId) -> Option<Vec<u8>> {
        self.find(node)?.outgoing.take()
    }

    /// Returns a buffer after it was sent or the link broke.
    pub fn give_back(&mut self, node: NodeId, bytes: Vec<u8>) {
        if let Some(peer) = self.find(node) {
            peer.outgoing.give_back(bytes);
            peer.dirty |= !peer.outgoing.is_empty();
        }
    }
}
