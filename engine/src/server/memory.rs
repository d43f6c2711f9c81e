//! Bounds the memory of all client connections of a shard together.
//!
//! The connections may use a share of the node's working memory and of the memory that its data leaves free
//! (`capacity/memory.rs`). The bytes in their sockets count too. Beyond that share, empty buffers are freed, the
//! connections with the most waiting bytes are closed, and new connections are refused.
//! Invariant: a connection without waiting bytes is never closed.

use ringraft_net::buffer::ReceiveBuffer;

use super::{HostCommand, READ_BYTES_MIN, ShardServer};
use crate::ports::clients::ConnectionId;

/// The memory of an idle connection.
const CONNECTION_BYTES: u64 = READ_BYTES_MIN as u64 + (4 << 10);

/// Extra connections that the cluster's own machines may open when memory is short, for gateways and operators.
const CLUSTER_CONNECTIONS: usize = 64;
/// However short memory is, a shard takes this many clients. Somebody must be able to delete keys.
const CONNECTIONS_MIN: usize = 8;

/// A peer's link keeps its buffer for at least this long. Growing it again for each batch would take many reads.
const KEPT_US: u64 = 1_000_000;

/// The kernel is asked about a socket only when it may hold this much.
const PROBED_BYTES_MIN: u64 = 16 << 10;

/// What a host can report and do about the kernel's side of a connection.
pub(crate) struct SocketProbe<L> {
    /// The bytes that wait in the kernel, in both directions.
    pub(crate) queued_bytes: fn(&L) -> u64,
    /// Makes closing the connection discard those bytes at once.
    pub(crate) discard: fn(&L),
}

impl<L> Default for SocketProbe<L> {
    fn default() -> Self {
        Self { queued_bytes: |_| 0, discard: |_| {} }
    }
}

/// The memory of a shard's client connections.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ConnectionMemory {
    /// The connections had more than their share when they were measured.
    is_short: bool,
    /// The bytes that the connections have received or queued for sending since that measurement.
    moved_bytes: u64,
}

impl<L: Clone> ShardServer<L> {
    pub(crate) fn probe_sockets(&mut self, probe: SocketProbe<L>) {
        self.probe = probe;
    }

    /// Closes a client's connection, and discards the bytes that wait in its socket.
    pub(super) fn reset(&mut self, link: L) {
        (self.probe.discard)(&link);
        self.command(HostCommand::Close(link));
    }

    /// Notes the receive buffer of a client, to which a read has added `count` bytes.
    #[inline]
    pub(super) fn note_received(&mut self, id: ConnectionId, received: &mut ReceiveBuffer, count: usize) {
        if self.memory.is_short {
            free_if_large(received);
        }
        self.memory.moved_bytes += count as u64;
        if let Some(client) = self.client(id) {
            client.received = (received.filled().len(), received.capacity());
        }
    }

    /// Frees the receive buffer of a peer's link if memory is short, unless that was done shortly before, at `freed_us`.
    #[inline]
    pub(super) fn note_received_of_peer(&self, received: &mut ReceiveBuffer, freed_us: &mut u64, now_us: u64) {
        if self.shard.is_short_of_memory() && now_us >= *freed_us + KEPT_US && free_if_large(received) {
            *freed_us = now_us;
        }
    }

    /// Whether there is memory for another connection. The cluster's machines may open `CLUSTER_CONNECTIONS` more.
    pub(super) fn has_memory_for_client(&mut self, is_of_cluster: bool) -> bool {
        let count =
            self.shard.clients().open_count().saturating_sub(if is_of_cluster { CLUSTER_CONNECTIONS } else { 0 });
        count < CONNECTIONS_MIN || count as u64 * CONNECTION_BYTES < self.shard.connection_bytes_max().saturating_mul(2)
    }

    /// After a turn: measures the connections if they may have grown by much.
    #[inline]
    pub(super) fn watch_connections(&mut self) {
        self.memory.moved_bytes += self.shard.clients().slice_bytes() as u64;
        if self.memory.moved_bytes > self.shard.connection_bytes_max() / 4 {
            self.measure_connections();
        }
    }

    /// Measures the memory of the connections. While the waiting bytes exceed the limit, closes the connection with the
    /// most.
    pub(super) fn measure_connections(&mut self) {
        let (bytes_max, frees) = (self.shard.connection_bytes_max(), self.memory.is_short);
        let (mut held_bytes, mut waiting) = (0, Vec::new());
        for client in self.clients.iter_mut().flatten() {
            let (lent_bytes, spare_bytes) = client.sending_bytes(frees);
            let outgoing_bytes = self.shard.clients().outgoing_capacity(client.id, frees);
            if lent_bytes > 0 || client.socket_bytes >= PROBED_BYTES_MIN {
                client.socket_bytes = (self.probe.queued_bytes)(&client.link);
            }
            let socket_bytes = if client.socket_bytes >= PROBED_BYTES_MIN { client.socket_bytes } else { 0 };
            let delayed_bytes =
                self.shard.clients().queue(client.id).and_then(|queue| queue.delayed_bytes).unwrap_or(0);
            held_bytes +=
                (delayed_bytes + lent_bytes + spare_bytes + outgoing_bytes + client.received.1.max(READ_BYTES_MIN))
                    as u64
                    + socket_bytes;
            let unsent_bytes = self.shard.clients().unsent_redis_bytes(client.id);
            let bytes = (delayed_bytes + lent_bytes + unsent_bytes + client.received.0) as u64 + socket_bytes;
            waiting.extend((bytes > READ_BYTES_MIN as u64).then_some((bytes, client.id)));
        }
        self.memory = ConnectionMemory { is_short: held_bytes > bytes_max, moved_bytes: 0 };
        let mut waiting_bytes: u64 = waiting.iter().map(|(bytes, _)| bytes).sum();
        // The buffers of the first `CONNECTIONS_MIN` connections are fixed overhead, like the shard's stack, and do not
        // reduce the memory for data.
        let granted_bytes = (self.shard.clients().open_count().min(CONNECTIONS_MIN) * READ_BYTES_MIN) as u64;
        self.shard.set_connection_bytes(held_bytes.saturating_sub(granted_bytes), waiting_bytes);
        waiting.sort_unstable_by_key(|(bytes, id)| (*bytes, id.slot));
        // Never close the last connection with waiting bytes: the per-connection limits bound it.
        while waiting_bytes > bytes_max
            && waiting.len() > 1
            && let Some((bytes, id)) = waiting.pop()
            && let Some((link, from)) = self.client(id).map(|client| (client.link.clone(), client.from))
        {
            waiting_bytes -= bytes;
            let reason =
                format!("the node is short of memory (memory_bytes_max), and {bytes} bytes wait in this connection");
            self.notify_closed(from, reason);
            self.reset(link);
            self.shard.clients().overflow(id);
        }
    }
}

/// Frees a buffer that has grown, unless bytes wait in it. Returns whether it did.
fn free_if_large(received: &mut ReceiveBuffer) -> bool {
    let is_spare = received.filled().is_empty() && received.capacity() > 2 * READ_BYTES_MIN;
    if is_spare {
        *received = ReceiveBuffer::new();
    }
    is_spare
}
