//! Buffers audit events for allowed and refused client actions, until the host takes them.
//!
//! Invariant: the buffer is bounded.

use std::net::SocketAddr;

use ringraft_access::{AuditEvent, Refusals, change, identity};
use ringraft_net::wire::AdminRequest;

use super::{Clients, ConnectionId};

/// Events that may wait: the host takes them after each tick.
const EVENTS_MAX: usize = 1_024;

/// Audit events that the host has not taken yet.
#[derive(Debug, Default)]
pub(super) struct Audit {
    events: Vec<AuditEvent>,
    refusals: Refusals,
}

impl Clients {
    /// Records where a new connection comes from.
    pub fn came_from(&mut self, id: ConnectionId, from: SocketAddr, now_us: u64) {
        if let Some(client) = self.find(id) {
            client.from = Some(from.ip());
            client.activity.port = from.port();
            client.activity.opened_us = now_us;
            client.activity.active_us = now_us;
        }
    }

    /// Records an operator's request that is passed on, if it asks for a change.
    pub(crate) fn note_operator(&mut self, id: ConnectionId, request: &AdminRequest) {
        if let Some(action) = change(request) {
            self.note_done(id, action);
        }
    }

    /// Records an action performed for a client.
    pub(crate) fn note_done(&mut self, id: ConnectionId, action: String) {
        self.note(id, action, None, 0);
    }

    /// Records a refusal for lack of permissions.
    pub(crate) fn note_denied(&mut self, id: ConnectionId, kind: &'static str, why: &str, now_us: u64) {
        self.note_denied_as(id, kind, kind, why, now_us);
    }

    /// Like `note_denied`, but logs `action`. Repeated refusals are still grouped by `kind`.
    pub(crate) fn note_denied_as(
        &mut self,
        id: ConnectionId,
        kind: &'static str,
        action: &str,
        why: &str,
        now_us: u64,
    ) {
        let user = identity(self.caller(id), self.names(id));
        if let Some(more) = self.audit.refusals.note(&user, kind, now_us) {
            self.note(id, action.to_owned(), Some(why.to_owned()), more);
        }
    }

    fn note(&mut self, id: ConnectionId, action: String, refused: Option<String>, more: u64) {
        if self.audit.events.len() < EVENTS_MAX {
            let from = self.slots.get(id.slot as usize).and_then(|client| client.from);
            let user = identity(self.caller(id), self.names(id));
            self.audit.events.push(AuditEvent { from, user, action, refused, more });
        }
    }

    /// Takes the pending events for the audit log.
    pub fn take_audited(&mut self) -> Vec<AuditEvent> {
        std::mem::take(&mut self.audit.events)
    }
}
