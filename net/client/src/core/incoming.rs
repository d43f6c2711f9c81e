//! Incoming: turns received bytes into completions, retries and redirects.
//!
//! Invariants: a reply counts only for the attempt it belongs to, and only on that attempt's connection; a malformed or
//! unexpected frame closes that connection and has no other effect.
//!
//! Sending is done in `dispatch`.

use super::{
    ConnectionId, Core,
    connection::ConnectionState,
    dispatch::REDIRECTS_AT_ONCE,
    protocol::{Decoded, NodeMessage},
    slab::{NoSpace, RequestKind, SlotLocation},
    timers::LONG_REQUEST_BYTES,
};
use crate::{Address, ClientError};
use ringraft_net::wire::{self, ArchivedOutcome, ArchivedReply, Outcome};

impl Core {
    /// Handles bytes received on a connection.
    pub fn receive(&mut self, connection: ConnectionId, bytes: &[u8], now_us: u64) {
        let Some(connection_index) = self.connection_index_of(connection) else { return };
        let state = &mut self.connections[connection_index as usize];
        state.last_activity_us = now_us;
        let mut buffer = std::mem::take(&mut state.incoming);
        let result = if buffer.filled().is_empty() {
            self.process(connection_index, bytes, now_us).map(|consumed| buffer.extend(&bytes[consumed..]))
        } else {
            buffer.extend(bytes);
            self.process(connection_index, buffer.filled(), now_us).map(|consumed| buffer.consume(consumed))
        };
        if self.connection_index_of(connection).is_none() {
            // Processing these bytes closed the connection.
            return;
        }
        self.connections[connection_index as usize].incoming = buffer;
        if let Err(problem) = result {
            self.give_up(connection_index, &problem, now_us);
        }
    }

    /// Handles all complete frames. Returns the number of bytes consumed.
    fn process(&mut self, connection_index: u32, bytes: &[u8], now_us: u64) -> Result<usize, String> {
        let mut consumed = 0;
        loop {
            let connection = &mut self.connections[connection_index as usize];
            if !matches!(connection.state, ConnectionState::Greeting | ConnectionState::Ready) {
                return Ok(consumed);
            }
            match connection.protocol.decode(&bytes[consumed..], &self.options.limits) {
                Ok(Some(decoded)) => {
                    consumed += decoded.total_bytes;
                    self.handle(connection_index, decoded, now_us)?;
                }
                Ok(None) => return Ok(consumed),
                Err(error) => {
                    self.note_refusal(connection_index, &error, now_us);
                    return Err(error.to_string());
                }
            }
        }
    }

    #[inline]
    fn handle(&mut self, connection_index: u32, decoded: Decoded<'_>, now_us: u64) -> Result<(), String> {
        match decoded.message {
            NodeMessage::Welcome(welcome) => self.welcomed(connection_index, &welcome, now_us),
            NodeMessage::Reply(reply) => {
                let Some(index) = self.sent_on(connection_index, decoded.correlation) else { return Ok(()) };
                if self.slab.get(index).kind == RequestKind::Status {
                    return Err(String::from("a status request was answered with a Reply"));
                }
                self.reply(index, connection_index, reply, now_us)
            }
            NodeMessage::Status(json) => {
                let Some(index) = self.sent_on(connection_index, decoded.correlation) else { return Ok(()) };
                let slot = self.slab.get(index);
                if slot.kind != RequestKind::Status {
                    return Err(String::from("a request was answered with a StatusReply"));
                }
                let (tag, abandoned) = (slot.tag, matches!(slot.location, SlotLocation::Abandoned { .. }));
                self.unlist(index);
                if !abandoned {
                    self.completions.status(tag, json.to_owned());
                }
                self.release(index);
                Ok(())
            }
            NodeMessage::Goodbye => {
                self.leave(connection_index);
                Ok(())
            }
            NodeMessage::Admin(_) | NodeMessage::Watch(..) | NodeMessage::Unexpected => {
                Err(format!("a {:?} frame came after the handshake", decoded.kind))
            }
        }
    }

    /// Handles a `Goodbye`: the node is about to stop, so the client forgets it as the leader of any group.
    fn leave(&mut self, connection_index: u32) {
        let endpoint = self.connections[connection_index as usize].endpoint;
        for group in 0..self.routing.groups.len() as u32 {
            if self.routing.target(group) == endpoint {
                self.routing.forget_leader(group, endpoint);
            }
        }
    }

    #[inline]
    fn sent_on(&self, connection_index: u32, correlation: u32) -> Option<u32> {
        let index = self.slab.find(correlation)?;
        match self.slab.get(index).location {
            SlotLocation::Sent { connection } | SlotLocation::Abandoned { connection }
                if connection == connection_index =>
            {
                Some(index)
            }
            _ => None,
        }
    }

    #[inline]
    fn reply(&mut self, index: u32, connection_index: u32, reply: &ArchivedReply, now_us: u64) -> Result<(), String> {
        self.unlist(index);
        if matches!(self.slab.get(index).location, SlotLocation::Abandoned { .. }) {
            if self.slab.get(index).kind == RequestKind::LeaderCheck {
                self.leader_checked(index, connection_index, reply, now_us);
            }
            self.release(index);
            return Ok(());
        }
        let ArchivedOutcome::Done(results) = &reply.outcome else {
            self.refused(index, connection_index, reply, now_us);
            return Ok(());
        };
        let slot = self.slab.get(index);
        let (tag, kind, group) = (slot.tag, slot.kind, slot.group);
        let (generation, sequence) = (slot.session_generation, slot.sequence);
        if slot.frame.len() > LONG_REQUEST_BYTES && now_us - slot.sent_us < self.times.stall_us {
            self.long_stalls = 0;
        }
        let asked = self.routing.endpoints[self.connections[connection_index as usize].endpoint as usize].node_index;
        let state = &mut self.routing.groups[group as usize];
        state.attempts = 0;
        if state.leader.is_none() && !matches!(kind, RequestKind::StaleRead | RequestKind::ReplicaRead) {
            state.leader = Some(asked);
        }
        if sequence != 0 {
            state.session.finish(generation, sequence);
        }
        if kind == RequestKind::OpenSession {
            self.session_opened(index, group, results, now_us)?;
        } else {
            self.completions.done(tag, reply.position.to_native(), reply.term.to_native(), results);
            self.release(index);
        }
        if !self.routing.groups[group as usize].is_quiet() {
            self.pump(group, now_us);
        }
        Ok(())
    }

    fn session_opened(
        &mut self,
        index: u32,
        group: u32,
        results: &[wire::ArchivedOperationResult],
        now_us: u64,
    ) -> Result<(), String> {
        let client = match results {
            [result] => match result.as_result_ref() {
                wire::OperationResultRef::Session { client } => client,
                _ => 0,
            },
            _ => 0,
        };
        if client == 0 {
            self.statistics.retries += 1;
            self.wait(index, true);
            self.pause(group, 0, now_us);
            return Err(String::from("open_session was answered without a session"));
        }
        self.release(index);
        self.statistics.sessions += 1;
        self.routing.groups[group as usize].session.opened(client);
        Ok(())
    }

    /// Handles a reply other than `Done`: retries on another node, retries later, or fails the request.
    fn refused(&mut self, index: u32, connection_index: u32, reply: &ArchivedReply, now_us: u64) {
        let slot = self.slab.get(index);
        let (kind, group, sequence) = (slot.kind, slot.group, slot.sequence);
        let maybe_applied = slot.maybe_applied;
        let is_write = matches!(kind, RequestKind::Write | RequestKind::OpenSession);
        let asked = self.connections[connection_index as usize].endpoint;
        match reply.to_owned_reply().outcome {
            Outcome::Done(_) => {}
            Outcome::NotLeader { .. } | Outcome::Unavailable { .. } if kind == RequestKind::ReplicaRead => {
                // That replica cannot tell how stale it is, so ask the leader.
                self.slab.get_mut(index).kind = RequestKind::Read;
                self.again(index);
            }
            Outcome::NotLeader { .. } | Outcome::Unavailable { .. } | Outcome::OutcomeUnknown
                if kind == RequestKind::StaleRead =>
            {
                self.stale_read_refused(index);
            }
            Outcome::NotLeader { leader, .. } => {
                self.again(index);
                self.redirect(group, asked, leader, now_us);
            }
            Outcome::Moved { node, shard, address, .. } => {
                self.again(index);
                self.moved(group, node, shard, &address, now_us);
            }
            Outcome::Overloaded { retry_after_us } => {
                let address = &self.connections[connection_index as usize].address;
                self.note_problem(format!("{address} is overloaded"), now_us);
                self.again(index);
                self.pause(group, retry_after_us.min(self.times.backoff_max_us), now_us);
            }
            Outcome::Unavailable { message } if is_write && wire::is_out_of_room(&message) => {
                // Add the leader's address here. The leader cannot put it into the message, because clients of older
                // releases match the whole text.
                let address = &self.connections[connection_index as usize].address;
                let message =
                    if message == wire::DISK_FULL { format!("{message} (the node at {address})") } else { message };
                self.out_of_space(index, message, now_us);
            }
            Outcome::Unavailable { message } => {
                self.note_problem(message, now_us);
                self.again(index);
                self.routing.forget_leader(group, asked);
                self.pause(group, 0, now_us);
            }
            Outcome::BadRequest { message } if kind == RequestKind::OpenSession => {
                self.no_session(index, group, &message);
            }
            Outcome::SessionExpired | Outcome::TooStale | Outcome::OutcomeUnknown
                if kind == RequestKind::OpenSession =>
            {
                self.again(index);
                self.pause(group, 0, now_us);
            }
            // Permissions may have been revoked between attempts, so an earlier one may have been applied.
            Outcome::BadRequest { .. } if maybe_applied => self.fail(index, ClientError::OutcomeUnknown),
            Outcome::BadRequest { message } => self.fail(index, ClientError::BadRequest { message }),
            Outcome::SessionExpired => self.session_expired(index, group, maybe_applied),
            Outcome::TooStale => self.fail(index, ClientError::OutcomeUnknown),
            Outcome::OutcomeUnknown if kind == RequestKind::Write && sequence == 0 => {
                self.fail(index, ClientError::OutcomeUnknown);
            }
            Outcome::OutcomeUnknown => {
                self.slab.get_mut(index).maybe_applied = kind == RequestKind::Write;
                self.again(index);
                self.routing.forget_leader(group, asked);
                self.pause(group, 0, now_us);
            }
        }
        self.pump(group, now_us);
    }

    /// Retries a refused stale read on the other replicas, and finally on the leader. The refusal says nothing about
    /// who leads, so the known leader is kept.
    fn stale_read_refused(&mut self, index: u32) {
        let slot = self.slab.get_mut(index);
        slot.refusals += 1;
        if slot.refusals as usize >= self.routing.nodes.len() {
            slot.kind = RequestKind::Read;
        }
        self.again(index);
    }

    /// Handles a write, or the opening of a session, that was refused for want of disk space or memory. The node still
    /// leads and serves reads, so only writes back off.
    fn out_of_space(&mut self, index: u32, message: String, now_us: u64) {
        let slot = self.slab.get(index);
        let (kind, group) = (slot.kind, slot.group as usize);
        let lacks_disk = wire::Lack::of(&message) == Some(wire::Lack::Disk);
        if slot.maybe_applied || kind != RequestKind::Write || lacks_disk {
            self.routing.groups[group].writes_paused_until_us = now_us + self.times.backoff_max_us / 2;
        }
        self.note_problem(message.clone(), now_us);
        let error = if lacks_disk {
            self.disk_full = Some(message);
            ClientError::DiskFull
        } else {
            ClientError::unavailable(message)
        };
        self.again(index);
        if kind == RequestKind::Write {
            return self.note_no_space(index, error, now_us);
        }
        // The opening of a session was refused, so treat all writes that wait for that session as refused too.
        let mut next = self.routing.groups[group].writes.front();
        while let Some(write) = next {
            next = self.slab.after(write);
            self.note_no_space(write, error.clone(), now_us);
        }
    }

    /// Records the refusal of a waiting write. Fails it if it was certainly not applied and has been retried long enough.
    fn note_no_space(&mut self, index: u32, error: ClientError, now_us: u64) {
        let slot = self.slab.get_mut(index);
        let since_us = slot.no_space.as_ref().map_or(now_us, |no_space| no_space.since_us);
        // Keep retrying after a full disk, because another leader may have free space. A lack of memory fails at once:
        // another leader would also refuse a write that a voter's memory cannot hold.
        if slot.maybe_applied || error == ClientError::DiskFull && now_us - since_us < self.times.disk_full_us {
            slot.no_space = Some(Box::new(NoSpace { since_us, error }));
        } else {
            self.unlist(index);
            self.fail(index, error);
        }
    }

    /// The client may not write to this group. Fails the writes that wait for a session; writes of an earlier session
    /// continue.
    fn no_session(&mut self, index: u32, group: u32, message: &str) {
        let mut next = self.routing.groups[group as usize].writes.front();
        while let Some(write) = next {
            next = self.slab.after(write);
            if self.slab.get(write).sequence == 0 {
                self.unlist(write);
                self.fail(write, ClientError::BadRequest { message: message.to_owned() });
            }
        }
        self.fail(index, ClientError::BadRequest { message: message.to_owned() });
    }

    fn again(&mut self, index: u32) {
        self.statistics.retries += 1;
        self.wait(index, true);
    }

    fn session_expired(&mut self, index: u32, group: u32, maybe_applied: bool) {
        let generation = self.slab.get(index).session_generation;
        self.routing.groups[group as usize].session.expired(generation);
        if maybe_applied {
            self.fail(index, ClientError::SessionExpired);
        } else {
            // This attempt was refused and no earlier one can have been applied, so a new session may renumber it.
            self.slab.get_mut(index).sequence = 0;
            self.again(index);
        }
    }

    /// Handles `Moved`: the group is on a different shard than the client assumed.
    fn moved(&mut self, group: u32, node: u64, shard: u16, address: &str, now_us: u64) {
        self.statistics.redirects += 1;
        if self.routing.node_index_of(node).is_none() {
            self.refresh_topology(now_us);
        }
        if shard >= self.routing.shards || self.routing.groups[group as usize].shard == shard {
            // The reply names no usable new shard. Back off until client and node agree again.
            return self.pause(group, 0, now_us);
        }
        let state = &mut self.routing.groups[group as usize];
        state.shard = shard;
        let endpoint = self.routing.find(node, shard);
        if let (Some(endpoint), Some(address)) = (endpoint, Address::parse(address)) {
            self.routing.endpoints[endpoint as usize].address = Some(address);
        }
        let state = &mut self.routing.groups[group as usize];
        state.attempts += 1;
        if state.attempts > REDIRECTS_AT_ONCE {
            self.pause(group, 0, now_us);
        }
    }
}
