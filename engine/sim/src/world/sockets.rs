//! The connections of a shard: the life of accepted connections, and the output on all connections.
//!
//! It is the counterpart of `engine/src/host/{accept,executor}.rs`. The production `ShardServer` makes the decisions;
//! only the transport is virtual. A socket accepts as many bytes as fit, even if that splits a frame.

use std::net::{IpAddr, Ipv4Addr};

use ringraft_engine::server::{AfterReceive, Greeting, HostCommand, OutgoingBuffer, To};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame;
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, PeerMessage};
use ringraft_raft::NodeId;

use super::World;
use crate::checkers::turns::WorkBefore;
use crate::checkers::{Checked, Violation};
use crate::events::Event;
use crate::nemesis::Hazard;
use crate::network::{Delivery, LinkId, Party, Side};
use crate::node::{Deferred, InboundLink, Reading, SimNodeState, Writer};
use crate::trace::Trace;

/// As in the production host.
pub(crate) const HANDSHAKE_TIMEOUT_US: u64 = 3_000_000;
/// The interval for polling whether an introduction is durable (as in the production host).
const HOUSEKEEPING_PAUSE_US: u64 = 5_000;
/// The maximum delay before a new peer is dialed.
const LINK_US: u64 = 1_000;

/// The address of a machine.
fn machine(party: Party) -> IpAddr {
    let (network, host) = match party {
        Party::Shard { node, .. } => (0, node),
        Party::Client { client, .. } => (1, client),
    };
    IpAddr::V4(Ipv4Addr::new(10, 0, network, host as u8 + 1))
}

impl World {
    /// Fires a timer of a process, or defers it while the process is paused.
    pub(crate) fn timer(&mut self, event: Event) -> Checked {
        let (Event::Link { node, incarnation, .. }
        | Event::Greet { node, incarnation, .. }
        | Event::LinkTimeout { node, incarnation, .. }
        | Event::Close { node, incarnation, .. }
        | Event::Housekeeping { node, incarnation, .. }
        | Event::Kept { node, incarnation }) = event
        else {
            return Ok(());
        };
        if !self.nodes[node].is(incarnation) {
            return Ok(());
        }
        if self.nodes[node].state == SimNodeState::Paused {
            self.nodes[node].deferred.push(Deferred::Event(event));
            return Ok(());
        }
        match event {
            Event::Link { shard, sender, .. } => {
                self.take_steps(node, shard, sender);
                return self.run_commands(node, shard);
            }
            Event::Greet { shard, link, .. } => return self.read(node, shard, link),
            Event::LinkTimeout { shard, link, .. } => return self.handshake_took_too_long(node, shard, link),
            Event::Close { shard, link, .. } => self.forget_accepted(node, shard, link),
            Event::Housekeeping { round, .. } => self.keep(node, round),
            Event::Kept { .. } => self.kept(node),
            _ => {}
        }
        Ok(())
    }

    fn handshake_took_too_long(&mut self, node: usize, shard: usize, link: LinkId) -> Checked {
        let Some((host, _)) = self.nodes[node].host_and_board(shard) else { return Ok(()) };
        if host.dialed.get(&link).is_some_and(|dialed| !dialed.stands) {
            return self.end_dialed(node, shard, link, "it took too long");
        }
        if host.accepted.get(&link).is_some_and(|accepted| accepted.reading == Reading::First) {
            self.forget_accepted(node, shard, link);
        }
        Ok(())
    }

    /// Executes the commands of a shard's server.
    pub(crate) fn run_commands(&mut self, node: usize, shard: usize) -> Checked {
        let incarnation = self.nodes[node].incarnation;
        loop {
            let host = self.nodes[node].host(incarnation, shard);
            let Some(command) = host.and_then(|host| host.server.next_command()) else { return Ok(()) };
            match command {
                HostCommand::Close(link) => {
                    self.end_dialed(node, shard, link, "closed")?;
                    self.end_accepted(node, shard, link)?;
                }
                HostCommand::LookAgain(link) => self.resume_reading(node, shard, link)?,
                HostCommand::Link(sender) => {
                    let delay_us = self.streams.host.below(LINK_US);
                    self.events.after(delay_us, Event::Link { node, incarnation, shard, sender });
                }
                HostCommand::Tell(notice) => self.note(format_args!("n{} shard {shard}: {notice:?}", node + 1)),
            }
        }
    }

    /// Handles network input for the accepting side of a link.
    pub(crate) fn accepted_part(&mut self, node: usize, shard: usize, link: LinkId, part: Delivery) -> Checked {
        let now_us = self.now_us();
        let incarnation = self.nodes[node].incarnation;
        let is_refused = part == Delivery::Open && self.is_refused(link);
        let dialer = self.network.link(link).map(|link| link.dialer).filter(|_| !is_refused);
        let Some((host, dialer)) = self.nodes[node].host(incarnation, shard).zip(dialer) else {
            let due = self.network.leave(link, Side::Acceptor, now_us); // nobody listens
            self.due(due);
            return Ok(());
        };
        match part {
            Delivery::Open => {
                let here = Party::Shard { node, incarnation, shard };
                // Like an operator or a gateway, the prober gets a connection although other clients have taken all theirs.
                let is_prober = matches!(dialer, Party::Client { client, .. } if client == self.plan.prober());
                let from = if is_prober { here } else { dialer };
                let mut connection = host.server.accepted(link, (machine(from), 0).into(), machine(here));
                connection.prove(self.plan.proof(dialer));
                let (received, reading) = (ReceiveBuffer::new(), Reading::First);
                host.accepted
                    .insert(link, InboundLink { connection, received, unread: 0, reading, is_deferred: false });
                let due = self.network.accept(link, here, now_us);
                self.due(due);
                self.events.after(HANDSHAKE_TIMEOUT_US, Event::LinkTimeout { node, incarnation, shard, link });
            }
            Delivery::Bytes(bytes) => {
                let Some(accepted) = host.accepted.get_mut(&link) else { return Ok(()) };
                accepted.received.extend(&bytes);
                accepted.unread += bytes.len();
                self.network.wait(link, Side::Acceptor, bytes.len());
            }
            Delivery::End => return self.end_accepted(node, shard, link),
            Delivery::Opened => return Ok(()),
        }
        self.read(node, shard, link)
    }

    /// Handles the handshake frames of an accepted connection.
    fn greet(&mut self, node: usize, shard: usize, link: LinkId) -> Checked {
        let (now_us, incarnation) = (self.now_us(), self.nodes[node].incarnation);
        let clock_us = self.nodes[node].clock_us(now_us);
        let Some((host, board)) = self.nodes[node].host_and_board(shard) else { return Ok(()) };
        let Some(accepted) = host.accepted.get_mut(&link) else { return Ok(()) };
        let mut answer = Vec::new();
        let greeting =
            host.server.greet(&mut accepted.connection, &mut accepted.received, board, clock_us, &mut answer);
        if greeting == Greeting::Stays {
            accepted.reading = Reading::On;
        }
        let due = self.network.send(link, Side::Acceptor, answer, now_us);
        self.due(due);
        match greeting {
            Greeting::Wait => {
                self.wake_housekeeping(node);
                self.events.after(HOUSEKEEPING_PAUSE_US, Event::Greet { node, incarnation, shard, link });
            }
            Greeting::Refused => self.forget_accepted(node, shard, link),
            Greeting::Read | Greeting::Stays => {}
        }
        self.run_commands(node, shard)
    }

    /// Passes the input of an accepted connection to the server, unless its reader is suspended.
    fn read(&mut self, node: usize, shard: usize, link: LinkId) -> Checked {
        let (now, incarnation) = (self.clocks(node), self.nodes[node].incarnation);
        if let Some(host) = self.nodes[node].host(incarnation, shard)
            && let Some(accepted) = host.accepted.get_mut(&link).filter(|accepted| accepted.reading == Reading::On)
            && std::mem::take(&mut accepted.is_deferred)
            && host.is_deferring
        {
            accepted.reading = Reading::Deferred;
        }
        let accepted =
            |world: &mut Self| Some(world.nodes[node].host(incarnation, shard)?.accepted.get(&link)?.reading);
        if matches!(accepted(self), Some(Reading::First | Reading::On)) {
            self.network.read(link, Side::Acceptor);
            self.space_again(link, Side::Dialer)?;
        }
        if accepted(self) == Some(Reading::First) {
            self.greet(node, shard, link)?;
        }
        if accepted(self) != Some(Reading::On) {
            return Ok(());
        }
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        let Some(accepted) = host.accepted.get_mut(&link) else { return Ok(()) };
        let count = std::mem::take(&mut accepted.unread);
        let before = WorkBefore::of(host.server.shard());
        let after = host.server.received(&mut accepted.connection, &mut accepted.received, count, now);
        before.check(host.server.shard())?;
        match after {
            AfterReceive::Read => {}
            AfterReceive::Rest => (accepted.reading, host.is_deferring) = (Reading::Deferred, true),
            AfterReceive::Full => {
                accepted.reading = Reading::Full;
                self.statistics.full_connections += 1;
            }
            AfterReceive::Over => {
                self.statistics.links_refused += u64::from(accepted.connection.client().is_none());
                self.close_soon(node, shard, link);
            }
        }
        self.hand_to_disk(node, shard);
        self.raise(node, shard);
        self.run_commands(node, shard)
    }

    /// If a poll is due, reads the input of deferred clients before the turn.
    pub(crate) fn poll_clients(&mut self, node: usize, shard: usize) -> Checked {
        let (incarnation, now_us) = (self.nodes[node].incarnation, self.now_us());
        let clock_us = self.nodes[node].clock_us(now_us);
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        if host.server.clients_to_read(clock_us).is_empty() {
            return Ok(());
        }
        host.is_deferring = false;
        let deferred = host.accepted.iter().filter(|(_, accepted)| accepted.reading == Reading::Deferred);
        let deferred: Vec<LinkId> = deferred.map(|(link, _)| *link).collect();
        self.statistics.looks += 1;
        for link in deferred {
            let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
            let Some(accepted) = host.accepted.get_mut(&link) else { continue };
            if accepted.reading == Reading::Deferred {
                accepted.reading = Reading::On;
                accepted.is_deferred = accepted.unread == 0;
                if accepted.unread > 0 {
                    self.read(node, shard, link)?;
                }
            }
        }
        Ok(())
    }

    /// Ends an accepted connection because the other side or the server closed it.
    fn end_accepted(&mut self, node: usize, shard: usize, link: LinkId) -> Checked {
        let Some((host, _)) = self.nodes[node].host_and_board(shard) else { return Ok(()) };
        let Some(accepted) = host.accepted.get_mut(&link) else { return Ok(()) };
        if accepted.reading == Reading::Deferred {
            accepted.reading = Reading::On;
            self.read(node, shard, link)?; // process the input from before the close
        }
        self.close_soon(node, shard, link);
        Ok(())
    }

    /// Stops reading an accepted connection, and closes it after its grace period.
    fn close_soon(&mut self, node: usize, shard: usize, link: LinkId) {
        let incarnation = self.nodes[node].incarnation;
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return };
        let Some(accepted) = host.accepted.get_mut(&link) else { return };
        let stays_for = accepted.connection.stays_for();
        if stays_for.is_zero() {
            return self.forget_accepted(node, shard, link);
        }
        if std::mem::replace(&mut accepted.reading, Reading::Over) != Reading::Over {
            self.events.after(stays_for.as_micros() as u64, Event::Close { node, incarnation, shard, link });
        }
    }

    fn forget_accepted(&mut self, node: usize, shard: usize, link: LinkId) {
        let (incarnation, now_us) = (self.nodes[node].incarnation, self.now_us());
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return };
        let Some(accepted) = host.accepted.remove(&link) else { return };
        host.server.left(accepted.connection);
        host.end_writer(link);
        let due = self.network.leave(link, Side::Acceptor, now_us);
        self.due(due);
    }

    /// Sends the output of a turn, as far as the sockets accept it.
    pub(crate) fn send_all(&mut self, node: usize, shard: usize) -> Checked {
        let incarnation = self.nodes[node].incarnation;
        if shard == 0 {
            self.operator_receives(node)?;
        }
        if let Some(host) = self.nodes[node].host(incarnation, shard) {
            std::mem::take(&mut host.lost).into_iter().for_each(|buffer| host.server.not_sent(buffer));
        }
        loop {
            let host = self.nodes[node].host(incarnation, shard);
            let Some(buffer) = host.and_then(|host| host.server.next_outgoing()) else { return Ok(()) };
            self.send(node, shard, buffer)?;
        }
    }

    /// Makes one write. A writer takes over the bytes that the socket does not accept.
    fn send(&mut self, node: usize, shard: usize, buffer: OutgoingBuffer<LinkId>) -> Checked {
        let (incarnation, link) = (self.nodes[node].incarnation, buffer.link);
        let count = self.write(node, shard, &buffer, 0)?;
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        if !host.server.sent(buffer, count) {
            host.writers.insert(link, Writer::default());
        }
        self.resume_reading(node, shard, link)
    }

    /// Writes a buffer from offset `start`. Returns the number of bytes that the socket accepted.
    fn write(
        &mut self,
        node: usize,
        shard: usize,
        buffer: &OutgoingBuffer<LinkId>,
        start: usize,
    ) -> Result<usize, Violation> {
        let (incarnation, now_us, link) = (self.nodes[node].incarnation, self.now_us(), buffer.link);
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(0) };
        let (side, peer) = match buffer.to {
            To::Peer(sender) => (Side::Dialer, Some(sender.node.0 as usize - 1)),
            To::Client(_) => (Side::Acceptor, None),
        };
        let bytes = &buffer.unsent()[start..];
        if let Some(peer) = peer.filter(|_| buffer.is_whole() && start == 0) {
            self.checkers.sends(node, peer, bytes, host.server.shard())?;
            if self.trace.prints() {
                print_messages(&mut self.trace, now_us, node, peer, bytes);
            }
            if let Some(hazard) = self.active_faults.hazard.filter(|_| !self.is_link_healed(link)) {
                self.checkers.readiness.has_loose_frames = true;
                self.send_loose(node, shard, peer, bytes, hazard);
                return Ok(bytes.len());
            }
        }
        let count = self.network.takes(link, side, bytes.len());
        let due = self.network.send(link, side, bytes[..count].to_vec(), now_us);
        self.due(due);
        Ok(count)
    }

    /// Resumes reading a client's requests after some of its replies have drained.
    fn resume_reading(&mut self, node: usize, shard: usize, link: LinkId) -> Checked {
        let incarnation = self.nodes[node].incarnation;
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        match host.accepted.get_mut(&link) {
            Some(accepted) if accepted.reading == Reading::Full => {
                accepted.reading = Reading::On;
                self.read(node, shard, link)
            }
            _ => Ok(()),
        }
    }

    /// Sends each frame as a datagram, which may be lost, duplicated, delayed or reordered.
    fn send_loose(&mut self, node: usize, shard: usize, peer: usize, bytes: &[u8], hazard: Hazard) {
        let now_us = self.now_us();
        self.statistics.datagrams += 1;
        let mut start = 0;
        while let Ok(Some(parsed)) = frame::parse(&bytes[start..], &Limits::PEER) {
            let one = &bytes[start..start + parsed.total_bytes];
            start += parsed.total_bytes;
            let random = &mut self.streams.host;
            if random.chance(hazard.lost_per_million) {
                continue;
            }
            let copies = 1 + u32::from(random.chance(hazard.doubled_per_million));
            for _ in 0..copies {
                let late = self.streams.host.chance(hazard.late_per_million);
                let extra_us = if late { self.streams.host.below(hazard.late_us + 1) } else { 0 };
                let (datagram, at_us) = self.network.datagram(node, peer, one.to_vec(), extra_us, now_us);
                self.events.at(at_us, Event::Frame { to: peer, shard, datagram });
            }
        }
    }

    /// Resumes the blocked writer, if any, of a socket that has space again.
    pub(crate) fn space_again(&mut self, link: LinkId, side: Side) -> Checked {
        let Some(Party::Shard { node, incarnation, shard }) = self.network.link(link).map(|link| link.party(side))
        else {
            return Ok(());
        };
        if self.nodes[node].state == SimNodeState::Paused {
            return Ok(());
        }
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        let Some(to) = host.other_end(link) else { return Ok(()) };
        while let Some(host) = self.nodes[node].host(incarnation, shard) {
            let Some(writer) = host.writers.get_mut(&link) else { return Ok(()) };
            let next = writer.buffer.take().or_else(|| Some((host.server.next_unsent(to)?, 0)));
            let Some((buffer, start)) = next else {
                host.writers.remove(&link);
                break;
            };
            let (count, length) = (self.write(node, shard, &buffer, start)?, buffer.unsent().len());
            let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
            if start + count < length {
                host.writers.insert(link, Writer { buffer: Some((buffer, start + count)) });
                return Ok(());
            }
            host.server.sent(buffer, length);
            self.resume_reading(node, shard, link)?;
        }
        self.raise(node, shard); // send waiting replies, and report dropped messages to the cores
        Ok(())
    }

    /// Delivers a datagram to a node.
    pub(crate) fn frame_arrived(&mut self, to: usize, shard: usize, datagram: u64) -> Checked {
        let Some((from, bytes)) = self.network.take_datagram(datagram, to) else { return Ok(()) };
        let now = self.clocks(to);
        let sim_node = &mut self.nodes[to];
        if sim_node.state == SimNodeState::Paused {
            return Ok(()); // lost
        }
        let incarnation = sim_node.incarnation;
        let Some(host) = sim_node.host(incarnation, shard) else { return Ok(()) };
        let machine = host.server.shard_mut();
        machine.observe_time(now);
        if machine.peer_bytes(NodeId(from as u64 + 1), &bytes).is_err() {
            self.statistics.links_refused += 1;
        }
        self.hand_to_disk(to, shard);
        self.raise(to, shard);
        Ok(())
    }
}

/// Traces one line per peer message in these frames.
fn print_messages(trace: &mut Trace, now_us: u64, from: usize, to: usize, bytes: &[u8]) {
    let mut start = 0;
    while let Ok(Some(parsed)) = frame::parse(&bytes[start..], &Limits::PEER) {
        start += parsed.total_bytes;
        if let Ok(PeerMessage { group, term, body }) = wire::view_peer_message(parsed.head) {
            trace.line(now_us, format_args!("n{} > n{} group {group} term {term}: {body:?}", from + 1, to + 1));
        }
    }
}
