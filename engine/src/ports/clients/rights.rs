//! What each client connection may do, and how much.
//!
//! Data path: one comparison for whoever may do everything.
//! Invariant: a connection has the rights that its user has now, not those of when it was made.

use ringraft_access::{Access, Caller};
use ringraft_net::wire::{OperationRef, Outcome};

use super::{ClientState, Clients, ConnectionId};

/// A single user may have such a part of all watches.
const WATCHES_PART: usize = 4;

impl Clients {
    /// What a connection may do.
    #[inline]
    pub(crate) fn caller(&self, id: ConnectionId) -> &Caller {
        let client = self.slots.get(id.slot as usize).filter(|client| client.generation == id.generation);
        client.map_or(&self.nobody, |client| &client.caller)
    }

    /// Whether a connection may do this; else what it is answered.
    #[inline]
    pub(crate) fn check<'a>(
        &self,
        id: ConnectionId,
        operations: impl IntoIterator<Item = OperationRef<'a>>,
    ) -> Result<(), Outcome> {
        let caller = self.caller(id);
        caller.check(operations).map_err(|denied| match caller.is_nobody() {
            // It is about to be closed, perhaps only until this node knows the users again.
            true => Outcome::Unavailable { message: String::from("this node closes the connection: connect again") },
            false if denied.is_temporary() => Outcome::Unavailable { message: denied.to_string() },
            false => Outcome::BadRequest { message: denied.to_string() },
        })
    }

    /// The names in the certificate of a connection.
    pub(crate) fn names(&self, id: ConnectionId) -> &[String] {
        let client = self.slots.get(id.slot as usize).filter(|client| client.generation == id.generation);
        client.map_or(&[], |client| &client.names)
    }

    /// Looks up again what each connection may do; those that may do nothing any more, and why.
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

    /// A connection wants to use so many operations and bytes.
    ///
    /// # Errors
    /// Its user has used what he may, and has to wait so many microseconds.
    #[inline]
    pub(crate) fn take(&mut self, id: ConnectionId, operations: usize, bytes: usize, now_us: u64) -> Result<(), u64> {
        let client = self.slots.get(id.slot as usize);
        client.map_or(Ok(()), |client| self.usages.take(&client.caller, operations, bytes, now_us))
    }

    /// Whether the user of a connection has used more than he may.
    pub(crate) fn has_to_wait(&self, id: ConnectionId, now_us: u64) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| self.usages.has_to_wait(&client.caller, now_us))
    }

    /// The user of a connection got so many bytes.
    pub(crate) fn note_bytes(&mut self, id: ConnectionId, bytes: usize, now_us: u64) {
        if let Some(client) = self.slots.get(id.slot as usize) {
            self.usages.add(&client.caller, bytes, now_us);
        }
    }

    /// Whether a user has so many watches that others would find no place.
    pub(super) fn has_many_watches(&self, id: ConnectionId) -> bool {
        let Some(user) = self.caller(id).name() else { return false };
        let own = self.slots.iter().filter(|client| client.open && client.caller.name() == Some(user));
        own.map(|client| client.watches).sum::<usize>() >= self.watches_max.div_ceil(WATCHES_PART)
    }

    /// Forgets what was used long ago.
    pub(crate) fn forget_usages(&mut self, now_us: u64) {
        self.usages.forget(now_us);
    }

    /// How many connections a user has; `None`: as he may have more.
    #[must_use]
    pub fn too_many_of(&self, caller: &Caller) -> Option<usize> {
        let (user, limits) = caller.limits()?;
        let max = limits.connections? as usize;
        let is_his = |client: &&ClientState| client.open && client.caller.name() == Some(user);
        let count = self.slots.iter().filter(is_his).count();
        (count >= max).then_some(count)
    }
}
