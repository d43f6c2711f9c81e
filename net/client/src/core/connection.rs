//! The client's state for one connection. The driver owns the socket.
//!
//! ```text
//!   Connect ──▶ Connecting ── connected ──▶ Greeting ── Welcome ──▶ Ready
//!                   └── disconnected, timeout, Refused, damage ─────┴──▶ free
//! ```
//!
//! Invariants: a reused table slot gets a new id, so that late events of the old socket are ignored; `sent` holds
//! exactly the unanswered requests whose frames were appended to `outgoing`.

use super::{
    protocol::{ClientProtocol, Destination},
    slab::SlotList,
};
use crate::Address;
use ringraft_net::buffer::{ReceiveBuffer, SendBuffer};

/// The lifecycle state of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConnectionState {
    Free,
    Connecting,
    Greeting,
    Ready,
}

/// One connection.
#[derive(Debug)]
pub(super) struct PooledConnection {
    pub(super) state: ConnectionState,
    pub(super) generation: u16,
    pub(super) address: Address,
    pub(super) endpoint: u32,
    pub(super) protocol: ClientProtocol,
    pub(super) incoming: ReceiveBuffer,
    pub(super) outgoing: SendBuffer,
    pub(super) sent: SlotList,
    /// When the connection was requested, or when it last received bytes.
    pub(super) last_activity_us: u64,
    /// On the list of connections with bytes to write.
    pub(super) writable: bool,
}

impl PooledConnection {
    pub(super) fn new(address: Address, endpoint: u32, to: Destination, now_us: u64) -> Self {
        Self {
            state: ConnectionState::Connecting,
            generation: 0,
            address,
            endpoint,
            protocol: ClientProtocol::new(to),
            incoming: ReceiveBuffer::new(),
            outgoing: SendBuffer::new(),
            sent: SlotList::new(),
            last_activity_us: now_us,
            writable: false,
        }
    }

    /// Reuses a free table slot for a new connection.
    pub(super) fn reuse(&mut self, address: Address, endpoint: u32, to: Destination, now_us: u64) {
        self.state = ConnectionState::Connecting;
        self.generation = self.generation.wrapping_add(1);
        self.address = address;
        self.endpoint = endpoint;
        self.protocol = ClientProtocol::new(to);
        self.incoming.clear();
        self.outgoing.reset();
        self.sent = SlotList::new();
        self.last_activity_us = now_us;
        self.writable = false;
    }
}
