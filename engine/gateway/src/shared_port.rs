//! The queue in which a shard passes HTTP connections to the gateway that shares its port.
//!
//! Invariant: at most [`WAITING_MAX`] more connections are queued than the gateway has free slots, so the node keeps
//! within its open files. The shard refuses further ones.

use std::net::TcpStream;
use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::sync::mpsc::{self, Receiver, Sender};

use crate::limits::slots::ConnectionSlots;

/// The most connections that wait for a slot.
const WAITING_MAX: usize = 16;

/// The shard's end of the queue.
#[derive(Clone, Debug)]
pub struct SharedPort {
    queue: Sender<TcpStream>,
    free_slots: Arc<Semaphore>,
}

impl SharedPort {
    pub(crate) fn new(slots: &ConnectionSlots) -> (Self, Receiver<TcpStream>) {
        let free_slots = Arc::clone(&slots.permits);
        let (queue, receiver) = mpsc::channel(free_slots.available_permits() + WAITING_MAX);
        (Self { queue, free_slots }, receiver)
    }

    /// Queues a connection. Returns `false` if the gateway is full.
    #[must_use]
    pub fn offer(&self, stream: TcpStream) -> bool {
        let queued = self.queue.max_capacity() - self.queue.capacity();
        queued < self.free_slots.available_permits() + WAITING_MAX && self.queue.try_send(stream).is_ok()
    }
}
