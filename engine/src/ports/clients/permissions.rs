//! The permissions and usage limits of client connections.
//!
//! A request of an unrestricted client costs one comparison.
//! Invariant: a connection has its user's current permissions, not those from when it was opened.

use ringraft_access::{Access, Caller};
use ringraft_net::wire::{OperationRef, Outcome};

use super::{ClientState, Clients, ConnectionId};

/// One user may hold at most `1 / WATCHES_PART` of all watches.
const WATCHES_PART: usize = 4;

impl Clients {
    /// The permissions of a connection.
    #[inline]
    pub(crate) fn caller(&self, id: ConnectionId) -> &Caller {
        let client = self.slots.get(id.slot as usize).filter(|client| client.generation == id.generation);
        match client {
            Some(client) => &client.caller,
            None if id == ConnectionId::SCRIPTS => const { &Caller::UNBOUND },
            None => &self.nobody,
        }
    }

    /// Checks that a connection may run these operations. The error is the reply to send.
    #[inline]
    pub(crate) fn check<'a>(
        &self,
        id: ConnectionId,
        operations: impl IntoIterator<Item = OperationRef<'a>>,
    ) -> Result<(), Outcome> {
        let caller = self.caller(id);
        caller.check(operations).map_err(|denied| match caller.is_nobody() {
            // The connection is about to be closed, perhaps only because this node does not know the users right now.
            true => Outcome::Unavailable { message: String::from("this node is closing the connection: reconnect") },
            false if denied.is_temporary() => Outcome::Unavailable { message: denied.to_string() },
            false => Outcome::BadRequest { message: denied.to_string() },
        })
    }

    /// The names in the certificate of a connection.
    pub(crate) fn names(&self, id: ConnectionId) -> &[String] {
        let client = self.slots.get(id.slot as usize).filter(|client| client.generation == id.generation);
        client.map_or(&[], |client| &client.names)
    }

    /// Refreshes the permissions of all connections. Returns the connections that have lost all permissions, with the
    /// reason.
    pub(crate) fn look_up(&mut self, access: &Access) -> Vec<(ConnectionId, String)> {
        let mut dismissed = Vec::new();
        for (slot, client) in (0..).zip(&mut self.slots).filter(|(_, client)| client.open) {
            client.caller = access.caller(&client.names).unwrap_or_else(|refusal| {
                dismissed.push((ConnectionId { slot, generation: client.generation }, refusal.to_string()));
                Caller::nobody()
            });
        }
        dismissed
    }

    /// Charges a number of operations and bytes to the connection's user.
    ///
    /// # Errors
    /// The user has reached a rate limit. The error is the time to wait, in microseconds.
    #[inline]
    pub(crate) fn take(&mut self, id: ConnectionId, operations: usize, bytes: usize, now_us: u64) -> Result<(), u64> {
        let client = self.slots.get(id.slot as usize);
        client.map_or(Ok(()), |client| self.usages.take(&client.caller, operations, bytes, now_us))
    }

    /// Whether the connection's user has exceeded a rate limit.
    pub(crate) fn has_to_wait(&self, id: ConnectionId, now_us: u64) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| self.usages.has_to_wait(&client.caller, now_us))
    }

    /// Charges reply bytes to the connection's user.
    pub(crate) fn note_bytes(&mut self, id: ConnectionId, bytes: usize, now_us: u64) {
        if let Some(client) = self.slots.get(id.slot as usize) {
            self.usages.add(&client.caller, bytes, now_us);
        }
    }

    /// Whether the connection's user has reached the per-user share of watches.
    pub(super) fn has_many_watches(&self, id: ConnectionId) -> bool {
        let Some(user) = self.caller(id).name() else { return false };
        let own = self.slots.iter().filter(|client| client.open && client.caller.name() == Some(user));
        own.map(|client| client.watches).sum::<usize>() >= self.watches_max.div_ceil(WATCHES_PART)
    }

    /// Discards old usage records.
    pub(crate) fn forget_usages(&mut self, now_us: u64) {
        self.usages.forget(now_us);
    }

    /// The user's number of connections if it has reached the limit, otherwise `None`.
    #[must_use]
    pub fn too_many_of(&self, caller: &Caller) -> Option<usize> {
        let (user, limits) = caller.limits()?;
        let max = limits.connections? as usize;
        let is_his = |client: &&ClientState| client.open && client.caller.name() == Some(user);
        let count = self.slots.iter().filter(is_his).count();
        (count >= max).then_some(count)
    }
}
