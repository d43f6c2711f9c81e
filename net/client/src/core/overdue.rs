//! Finds out whether a node whose replies are overdue has been replaced.
//!
//! A machine that has lost its power closes no connection, so it looks like a slow one. The client therefore sends a *leader
//! check* to the other nodes in turn: a linearizable read of an empty range, which only the leader can answer.
//!
//! Invariants: the client leaves a node only if another one has proved that it leads, or after `stall_timeout`. A check is
//! never queued or repeated, and the caller sees nothing of it.

use super::{
    Core,
    connection::ConnectionState,
    routing::NO_ENDPOINT,
    slab::{RequestKind, SlotLocation},
};
use ringraft_net::keys::LEADER_CHECK;
use ringraft_net::wire::{ArchivedReply, Consistency, OperationRef, Outcome, RequestRef};

/// A connection is overdue if it owes a reply or a greeting, and has received nothing for this many microseconds.
pub(super) const OVERDUE_US: u64 = 100_000;
/// The pause between two leader checks, in microseconds.
const PAUSE_US: u64 = 25_000;
/// The pause after a leader check was denied, in microseconds. Nodes of older releases deny these checks.
const DENIED_PAUSE_US: u64 = 60_000_000;

/// When the next leader checks may be sent, and to which node.
#[derive(Debug, Default)]
pub(super) struct LeaderChecks {
    next_us: u64,
    round: usize,
}

/// A read that costs nothing and needs no permission.
pub(crate) fn empty_range(group: u32) -> OperationRef<'static> {
    let (start, end) = LEADER_CHECK;
    OperationRef::Range { group, start, end, limit: 1, keys_only: true }
}

impl Core {
    /// Sends one check for each endpoint with an overdue connection.
    pub(super) fn tick_overdue(&mut self, now_us: u64) {
        let nodes = self.routing.nodes.len();
        let mut checked = Vec::new();
        for connection_index in 0..self.connections.len() as u32 {
            let Some(overdue_us) = self.overdue_at_us(connection_index).filter(|_| nodes > 1) else { continue };
            let due_us = overdue_us.max(self.leader_checks.next_us);
            if now_us < due_us {
                self.note_timer(due_us);
                continue;
            }
            self.note_timer(now_us + PAUSE_US);
            let endpoint = self.connections[connection_index as usize].endpoint;
            if !checked.contains(&endpoint)
                && let Some(group) = self.waiting_group(connection_index)
            {
                checked.push(endpoint);
                let silent = self.routing.endpoints[endpoint as usize].node_index;
                let other = (silent + 1 + self.leader_checks.round % (nodes - 1)) % nodes;
                self.send_leader_check(group, silent, other, now_us);
            }
        }
        if !checked.is_empty() {
            self.leader_checks.round += 1;
            self.leader_checks.next_us = now_us + PAUSE_US;
        }
    }

    /// When a connection to a known shard becomes overdue; `None` if it owes nothing.
    fn overdue_at_us(&self, connection_index: u32) -> Option<u64> {
        let connection = &self.connections[connection_index as usize];
        let since_us = match connection.state {
            _ if connection.endpoint == NO_ENDPOINT => return None,
            ConnectionState::Free => return None,
            ConnectionState::Connecting | ConnectionState::Greeting => connection.last_activity_us,
            ConnectionState::Ready => connection.last_activity_us.max(self.slab.get(connection.sent.front()?).sent_us),
        };
        Some(since_us + OVERDUE_US)
    }

    fn is_overdue(&self, connection_index: u32, now_us: u64) -> bool {
        self.overdue_at_us(connection_index).is_some_and(|overdue_us| overdue_us <= now_us)
    }

    /// A group whose requests wait for this connection because they need its leader.
    fn waiting_group(&self, connection_index: u32) -> Option<u32> {
        let connection = &self.connections[connection_index as usize];
        if connection.state != ConnectionState::Ready {
            let mut waiting = (0..self.groups()).filter(|group| !self.routing.groups[*group as usize].is_quiet());
            return waiting.find(|group| self.routing.target(*group) == connection.endpoint);
        }
        let sent = std::iter::successors(connection.sent.front(), |index| self.slab.after(*index));
        let needs_leader = |kind| matches!(kind, RequestKind::Read | RequestKind::Write | RequestKind::OpenSession);
        sent.map(|index| self.slab.get(index)).find(|slot| needs_leader(slot.kind)).map(|slot| slot.group)
    }

    /// Asks the node at index `other` whether it has replaced the node at index `silent` as the group's leader. Returns
    /// the slab index of the check, if one was sent.
    fn send_leader_check(&mut self, group: u32, silent: usize, other: usize, now_us: u64) -> Option<u32> {
        let connection_index = self.ready_connection(self.routing.endpoint_of(other, group), now_us)?;
        if self.is_overdue(connection_index, now_us) {
            return None;
        }
        let index = self.slab.take(0, RequestKind::LeaderCheck, u64::MAX)?;
        let operations = &[empty_range(group)];
        let request =
            RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency: Consistency::Linearizable, operations };
        let slot = self.slab.get_mut(index);
        slot.group = group;
        slot.asked = (self.routing.nodes[silent], 0);
        let bytes = request.append_frame(&mut slot.frame, 0);
        self.slab.pending_bytes += bytes;
        self.transmit(index, connection_index, now_us);
        self.slab.get_mut(index).location = SlotLocation::Abandoned { connection: connection_index };
        Some(index)
    }

    /// Handles the reply to a check, which has come on the connection `connection_index`.
    pub(super) fn leader_checked(&mut self, index: u32, connection_index: u32, reply: &ArchivedReply, now_us: u64) {
        let slot = self.slab.get(index);
        let group = slot.group;
        let Some(silent) = self.routing.node_index_of(slot.asked.0) else { return };
        match reply.to_owned_reply().outcome {
            Outcome::Done(_) => {
                let leader =
                    self.routing.endpoints[self.connections[connection_index as usize].endpoint as usize].node_index;
                self.move_to(leader, group, self.routing.endpoint_of(silent, group), now_us);
            }
            // Only one hint is followed, because two nodes may name each other.
            Outcome::NotLeader { leader: Some(hint), .. } if slot.refusals == 0 => {
                let other = self.routing.node_index_of(hint).filter(|other| *other != silent);
                if let Some(check) = other.and_then(|other| self.send_leader_check(group, silent, other, now_us)) {
                    self.slab.get_mut(check).refusals = 1;
                }
            }
            Outcome::BadRequest { .. } => self.leader_checks.next_us = now_us + DENIED_PAUSE_US,
            _ => {}
        }
    }

    /// Redirects all groups away from the `silent` endpoint after `leader` has proved that it leads `group`. The
    /// endpoint's other groups have probably moved to that node too. Does nothing if the endpoint has answered
    /// meanwhile.
    fn move_to(&mut self, leader: usize, group: u32, silent: u32, now_us: u64) {
        let mut overdue = self.routing.endpoints[silent as usize].connections.clone();
        overdue.retain(|connection_index| self.is_overdue(*connection_index, now_us));
        if overdue.is_empty() {
            return;
        }
        for other in 0..self.groups() {
            if self.routing.target(other) == silent {
                let state = &mut self.routing.groups[other as usize];
                state.leader = (other == group).then_some(leader);
                state.guess = leader;
            }
        }
        // Close the silent connections only if sessions are enabled. A write without a session cannot be retried, so
        // only its reply can reveal its outcome.
        if self.options.sessions {
            for connection_index in overdue {
                self.give_up(connection_index, "it is silent, and another node leads", now_us);
            }
        }
        self.pump_all(now_us);
    }
}
