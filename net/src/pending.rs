//! Accepted connections that have not finished their handshake, and which of them makes space when a listener is full.
//!
//! A client that wants something sends its first bytes at once. So connections that have sent nothing go first, the
//! oldest of them first. One that has begun its handshake goes only if there is no silent one.
//!
//! Invariant: it uses no I/O and no clock.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::socket::source;

/// How long a connection may take to send its first bytes, in microseconds. A listener's number of slots divided by
/// this time is the rate at which the listener clears a backlog of silent connections.
const SILENT_US: u64 = 20_000;
/// How long a connection that has sent something may take for its handshake, in microseconds.
const BEGUN_US: u64 = 250_000;

/// One connection in its handshake. `L` is the handle that closes it.
#[derive(Debug)]
pub struct PendingConnection<L> {
    /// The handle.
    pub link: L,
    /// Where it comes from.
    pub from: IpAddr,
    since_us: u64,
}

/// The connections of a listener that are in their handshake, by rising numbers.
#[derive(Debug)]
pub struct PendingConnections<L> {
    silent: BTreeMap<u64, PendingConnection<L>>,
    begun: BTreeMap<u64, PendingConnection<L>>,
    added: u64,
}

impl<L> Default for PendingConnections<L> {
    fn default() -> Self {
        Self { silent: BTreeMap::new(), begun: BTreeMap::new(), added: 0 }
    }
}

impl<L> PendingConnections<L> {
    /// Adds a connection that has sent nothing yet, and returns its number.
    pub fn add(&mut self, link: L, from: IpAddr, now_us: u64) -> u64 {
        self.added += 1;
        self.silent.insert(self.added, PendingConnection { link, from, since_us: now_us });
        self.added
    }

    /// Records that bytes have arrived on a connection.
    pub fn begin(&mut self, number: u64) {
        self.begun.extend(self.silent.remove_entry(&number));
    }

    /// Forgets a connection that has finished its handshake, or has ended.
    pub fn remove(&mut self, number: u64) {
        self.silent.remove(&number);
        self.begun.remove(&number);
    }

    /// Whether no connection is in its handshake.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.silent.is_empty() && self.begun.is_empty()
    }

    /// Removes and returns the connection to close in favour of a new one: the oldest silent connection, or else the
    /// oldest that has begun its handshake. Returns `None` if that connection's time is not up yet.
    pub fn take_overdue(&mut self, now_us: u64) -> Option<PendingConnection<L>> {
        let (connections, time_us) =
            if self.silent.is_empty() { (&mut self.begun, BEGUN_US) } else { (&mut self.silent, SILENT_US) };
        let oldest = connections.first_entry().filter(|oldest| oldest.get().since_us + time_us <= now_us)?;
        Some(oldest.remove())
    }

    /// Removes and returns a connection from the address `from` to close in favour of a new one from that address. A
    /// silent connection is chosen at once, so that one address cannot make the listener wait.
    pub fn take_of(&mut self, from: IpAddr, now_us: u64) -> Option<PendingConnection<L>> {
        let is_same = |connection: &PendingConnection<L>| source(connection.from) == source(from);
        let silent = self.silent.extract_if(.., |_, connection| is_same(connection)).next();
        let is_overdue = |connection: &PendingConnection<L>| connection.since_us + BEGUN_US <= now_us;
        let begun = || self.begun.extract_if(.., |_, connection| is_same(connection) && is_overdue(connection)).next();
        silent.or_else(begun).map(|(_, connection)| connection)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, last])
    }

    #[test]
    fn silent_connections_go_first_and_none_before_its_time() {
        let mut pending = PendingConnections::default();
        let [begun, done, _, _] = ["begun", "done", "old", "young"].map(|name| pending.add(name, address(1), 0));
        pending.begin(begun);
        pending.remove(done);
        let mut take = |now_us| pending.take_overdue(now_us).map(|connection| connection.link);
        assert_eq!([SILENT_US - 1, SILENT_US, BEGUN_US].map(&mut take), [None, Some("old"), Some("young")]);
        assert_eq!([BEGUN_US - 1, BEGUN_US].map(&mut take), [None, Some("begun")]);
        assert!(pending.is_empty());
    }

    #[test]
    fn an_address_makes_space_with_its_own_connections() {
        let mut pending = PendingConnections::default();
        let [_, begun, _] =
            [("other", 2), ("begun", 1), ("silent", 1)].map(|own| pending.add(own.0, address(own.1), 0));
        pending.begin(begun);
        let take = |now_us| pending.take_of(address(1), now_us).map(|connection| connection.link);
        assert_eq!([0, 0, BEGUN_US, BEGUN_US].map(take), [Some("silent"), None, Some("begun"), None]);
    }
}
