//! Links to peers: takes the steps of a sender with a virtual resolver and network.
//!
//! The counterpart of `engine/src/host/executor/peer.rs`.

use ringraft_engine::server::{AfterGreeting, SenderId, SenderStep};
use ringraft_net::buffer::ReceiveBuffer;

use super::World;
use super::sockets::HANDSHAKE_TIMEOUT_US;
use crate::checkers::Checked;
use crate::events::Event;
use crate::network::{Delivery, LinkId, Party, Side};
use crate::node::Dialed;
use crate::plan;

/// As in the production host.
const CONNECT_TIMEOUT_US: u64 = 2_000_000;
/// The chance per million that a name lookup times out.
const UNRESOLVED_PER_MILLION: u32 = 10_000;

impl World {
    /// Takes the steps of a sender until it has to wait.
    pub(crate) fn take_steps(&mut self, node: usize, shard: usize, sender: SenderId) {
        let (incarnation, now_us) = (self.nodes[node].incarnation, self.now_us());
        loop {
            let Some((host, board)) = self.nodes[node].host_and_board(shard) else { return };
            match host.server.next_step(sender) {
                SenderStep::Resolve(name) => {
                    let address =
                        name.parse().map(|address| vec![address]).map_err(|_| format!("invalid address {name}"));
                    let is_late = self.streams.host.chance(UNRESOLVED_PER_MILLION);
                    host.server.found(sender, (!is_late).then_some(address), board);
                }
                SenderStep::Connect(address) => {
                    let Some((peer, its_shard)) = plan::shard_at(address) else { return };
                    let dialer = Party::Shard { node, incarnation, shard };
                    let acceptor = Party::Shard { node: peer, incarnation: 0, shard: its_shard };
                    let (link, due) = self.network.dial(dialer, acceptor, now_us);
                    host.dialed
                        .insert(link, Dialed { sender, received: ReceiveBuffer::new(), is_open: false, stands: false });
                    self.due(due);
                    self.events.after(CONNECT_TIMEOUT_US, Event::LinkTimeout { node, incarnation, shard, link });
                    return;
                }
                SenderStep::Pause(time) => {
                    let pause_us = time.as_micros() as u64;
                    return self.events.after(pause_us, Event::Link { node, incarnation, shard, sender });
                }
                SenderStep::End => return,
            }
        }
    }

    /// Handles network input for the dialing side of a link between nodes.
    pub(crate) fn dialed_part(
        &mut self,
        node: usize,
        incarnation: u32,
        shard: usize,
        link: LinkId,
        part: Delivery,
    ) -> Checked {
        let now_us = self.now_us();
        if !self.nodes[node].is(incarnation) {
            return Ok(());
        }
        let Some((host, board)) = self.nodes[node].host_and_board(shard) else { return Ok(()) };
        let Some(dialed) = host.dialed.get_mut(&link) else { return Ok(()) };
        let sender = dialed.sender;
        match part {
            Delivery::Open => {}
            Delivery::Opened => {
                dialed.is_open = true;
                let mut hello = Vec::new();
                if !host.server.connected(sender, link, board, &mut hello) {
                    return self.end_dialed(node, shard, link, "it is not wanted any more");
                }
                let due = self.network.send(link, Side::Dialer, hello, now_us);
                self.due(due);
                self.events.after(HANDSHAKE_TIMEOUT_US, Event::LinkTimeout { node, incarnation, shard, link });
            }
            Delivery::Bytes(bytes) if !dialed.stands => {
                dialed.received.extend(&bytes);
                match host.server.answered(sender, dialed.received.filled(), board) {
                    AfterGreeting::Read => {}
                    AfterGreeting::Up => {
                        dialed.stands = true;
                        self.statistics.links += 1;
                        self.wake_housekeeping(node);
                        self.raise(node, shard);
                    }
                    AfterGreeting::Over => return self.end_dialed(node, shard, link, "refused"),
                }
            }
            Delivery::End if !dialed.is_open => {
                host.server.port_is_closed(sender);
                return self.end_dialed(node, shard, link, "connection refused");
            }
            // Peers never send on this connection after the handshake, so any input ends it.
            Delivery::Bytes(_) | Delivery::End => {
                return self.end_dialed(node, shard, link, "closed by the other side");
            }
        }
        self.run_commands(node, shard)
    }

    /// Ends a connection or connection attempt to a peer. Its sender then takes the next steps.
    pub(crate) fn end_dialed(&mut self, node: usize, shard: usize, link: LinkId, reason: &str) -> Checked {
        let now_us = self.now_us();
        let Some((host, board)) = self.nodes[node].host_and_board(shard) else { return Ok(()) };
        let Some(dialed) = host.dialed.remove(&link) else { return Ok(()) };
        host.end_writer(link);
        if dialed.stands {
            host.server.lost(dialed.sender);
        } else {
            host.server.failed(dialed.sender, String::from(reason), board);
        }
        let due = self.network.leave(link, Side::Dialer, now_us);
        self.due(due);
        self.take_steps(node, shard, dialed.sender);
        self.hand_to_disk(node, shard);
        self.raise(node, shard);
        self.run_commands(node, shard)
    }
}
