//! The slots of a gateway's connections, and who gets one when all are taken.
//!
//! Invariants:
//! - At most `connections_max` connections are served, at most half of them from one address.
//! - A connection that has sent no request loses its slot to a new one. One that has sent a request keeps it.
//! - The log names a limit that is reached, at most once in ten seconds for each cause.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use ringraft_net::pending::{PendingConnection, PendingConnections};
use ringraft_net::socket;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::yield_now;
use tokio::time::timeout;
use tracing::warn;

/// The interval at which a waiting connection looks for an overdue one to close.
const FULL_PAUSE: Duration = Duration::from_millis(5);
/// The minimum time between two log lines with the same text, in microseconds.
const LINE_PAUSE_US: u64 = 10_000_000;

/// Logged when a connection is closed to free its slot.
const DISPLACED: &str = "connections that have sent no request are closed, because new ones need their slots";
/// Logged when a connection waits for a slot. The manual quotes this line, so it keeps its wording.
const FULL: &str = "new connections wait, because all places are taken: close some, or raise http_connections_max";
/// Logged when a connection is refused because its address has used up its share of the slots.
const OF_ONE_ADDRESS: &str = "connections are closed, because half of http_connections_max are from their address";

/// The slots of all listeners of a gateway.
pub(crate) struct ConnectionSlots {
    max: usize,
    /// One permit for each free slot.
    pub(crate) permits: Arc<Semaphore>,
    started: Instant,
    holders: Mutex<SlotHolders>,
}

#[derive(Default)]
struct SlotHolders {
    /// The number of connections of each source address.
    counts: BTreeMap<IpAddr, usize>,
    pending: PendingConnections<mpsc::Sender<()>>,
    /// When each line was last logged.
    logged_us: BTreeMap<&'static str, u64>,
}

/// Why a connection gets no slot at once.
enum NoSlot {
    AllTaken,
    /// The client's address holds half of all slots. The value is a connection from that address that may be closed to
    /// make room, if there is one.
    ShareUsed(Option<PendingConnection<mpsc::Sender<()>>>),
}

/// The slot of one connection. Dropping it frees the slot.
pub(crate) struct ConnectionSlot {
    ticket: SlotTicket,
    from: IpAddr,
    _permit: OwnedSemaphorePermit,
    displaced: mpsc::Receiver<()>,
}

/// Reports the progress of a connection's handshake.
#[derive(Clone)]
pub(crate) struct SlotTicket {
    slots: Arc<ConnectionSlots>,
    number: u64,
    is_settled: Arc<AtomicBool>,
}

impl ConnectionSlots {
    pub(crate) fn new(max: usize) -> Self {
        Self { max, permits: Arc::new(Semaphore::new(max)), started: Instant::now(), holders: Mutex::default() }
    }

    fn holders(&self) -> MutexGuard<'_, SlotHolders> {
        self.holders.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now_us(&self) -> u64 {
        self.started.elapsed().as_micros() as u64
    }

    /// Waits for a slot. Returns `None` if the address has used up its share.
    pub(crate) async fn take(self: &Arc<Self>, from: IpAddr) -> Option<ConnectionSlot> {
        loop {
            match self.try_take(from) {
                Ok(slot) => return Some(slot),
                Err(NoSlot::AllTaken) => self.make_space(from).await,
                Err(NoSlot::ShareUsed(Some(own))) => self.displace(own).await,
                Err(NoSlot::ShareUsed(None)) => {
                    self.log(OF_ONE_ADDRESS, from);
                    return None;
                }
            }
        }
    }

    /// Takes a slot without waiting. The check and the count happen under one lock, because several listeners accept
    /// concurrently.
    fn try_take(self: &Arc<Self>, from: IpAddr) -> Result<ConnectionSlot, NoSlot> {
        let mut holders = self.holders();
        if holders.counts.get(&socket::source(from)).is_some_and(|count| *count >= self.max.div_ceil(2)) {
            return Err(NoSlot::ShareUsed(holders.pending.take_of(from, self.now_us())));
        }
        let permit = Arc::clone(&self.permits).try_acquire_owned().map_err(|_| NoSlot::AllTaken)?;
        let (link, displaced) = mpsc::channel(1);
        *holders.counts.entry(socket::source(from)).or_insert(0) += 1;
        let number = holders.pending.add(link, from, self.now_us());
        let ticket = SlotTicket { slots: Arc::clone(self), number, is_settled: Arc::default() };
        Ok(ConnectionSlot { ticket, from, _permit: permit, displaced })
    }

    /// Closes an overdue connection, or waits a moment for a free slot.
    async fn make_space(&self, from: IpAddr) {
        let overdue = self.holders().pending.take_overdue(self.now_us());
        if let Some(overdue) = overdue {
            return self.displace(overdue).await;
        }
        if self.holders().pending.is_empty() {
            self.log(FULL, from);
        }
        let _ = timeout(FULL_PAUSE, self.permits.acquire()).await;
    }

    /// Ends a connection, and waits until its slot is free or it has sent a request after all.
    async fn displace(&self, connection: PendingConnection<mpsc::Sender<()>>) {
        self.log(DISPLACED, connection.from);
        let _ = connection.link.try_send(()); // it may have ended
        connection.link.closed().await;
        yield_now().await; // on a single thread, this lets other connections record that they have sent bytes
    }

    fn log(&self, line: &'static str, from: IpAddr) {
        let (mut holders, now_us) = (self.holders(), self.now_us());
        if holders.logged_us.get(line).is_none_or(|logged_us| logged_us + LINE_PAUSE_US <= now_us) {
            holders.logged_us.insert(line, now_us);
            warn!(%from, http_connections_max = self.max, "{line}");
        }
    }
}

impl ConnectionSlot {
    pub(crate) fn ticket(&self) -> SlotTicket {
        self.ticket.clone()
    }

    /// Returns when the connection loses its slot.
    pub(crate) async fn is_displaced(&mut self) {
        // Keep the slot if a request has arrived: another thread may have chosen this connection for closing just
        // before that.
        if self.displaced.recv().await.is_none() || self.ticket.is_settled.load(Ordering::Relaxed) {
            self.displaced.close();
            std::future::pending::<()>().await;
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let (mut holders, from) = (self.ticket.slots.holders(), socket::source(self.from));
        holders.pending.remove(self.ticket.number);
        if let Some(count) = holders.counts.get_mut(&from) {
            *count -= 1;
            if *count == 0 {
                holders.counts.remove(&from);
            }
        }
    }
}

impl SlotTicket {
    /// Records that the first bytes have arrived.
    pub(crate) fn begin(&self) {
        self.slots.holders().pending.begin(self.number);
    }

    /// Records that a request has arrived: the connection keeps its slot.
    pub(crate) fn settle(self) {
        self.is_settled.store(true, Ordering::Relaxed);
        self.slots.holders().pending.remove(self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::run;

    #[test]
    fn a_request_that_comes_while_its_connection_is_displaced_keeps_the_slot() {
        run(async {
            let (slots, from) = (Arc::new(ConnectionSlots::new(2)), IpAddr::from([10, 0, 0, 1]));
            let mut slot = slots.take(from).await.unwrap();
            let Err(NoSlot::ShareUsed(Some(chosen))) = slots.try_take(from) else { panic!("it must make space") };
            slot.ticket().settle();
            tokio::select! {
                () = slot.is_displaced() => panic!("its request would get no answer"),
                () = slots.displace(chosen) => {}
            }
            assert!(slots.take(from).await.is_none());
        });
    }
}
