//! The queue in which a shard passes HTTP connections to the gateway that shares its port.
//!
//! Invariant: at most [`WAITING_MAX`] more connections are queued than the gateway has free places, so the node keeps
//! within its open files. The shard refuses further ones.

use std::net::TcpStream;
use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::sync::mpsc::{self, Receiver, Sender};

use crate::limits::places::ConnectionPlaces;

/// The most connections that wait for a place.
const WAITING_MAX: usize = 16;

/// The shard's end of the queue.
#[derive(Clone, Debug)]
pub struct SharedPort {
    queue: Sender<TcpStream>,
    free_places: Arc<Semaphore>,
}

impl SharedPort {
    pub(crate) fn new(places: &ConnectionPlaces) -> (Self, Receiver<TcpStream>) {
        let free_places = Arc::clone(&places.permits);
        let (queue, receiver) = mpsc::channel(free_places.available_permits() + WAITING_MAX);
        (Self { queue, free_places }, receiver)
    }

    /// Queues a connection. Returns `false` if the gateway is full.
    #[must_use]
    pub fn offer(&self, stream: TcpStream) -> bool {
        let queued = self.queue.max_capacity() - self.queue.capacity();
        queued < self.free_places.available_permits() + WAITING_MAX && self.queue.try_send(stream).is_ok()
    }
}
