//! Outgoing links to peers: choosing an address, the handshake, and reconnecting with backoff.
//!
//! This code runs per link, not per message.
//!
//! ```text
//!            ┌──────────────── pause <── nobody answers ───────────────┐
//!            v                                                         │
//!   next_step: look the name up ──> found ──> next_step: connect ──> connected ──> answered ──> up ──> lost
//! ```
//! Invariants:
//! - When a link breaks, the shard drops its queue, and the Raft cores resume from the peer's last acknowledgement.
//! - Pauses grow, with jitter from a seeded generator. A pause ends early if a peer whose port was closed dials this shard.
//! - A name is resolved again for each link, and all its addresses are tried. A peer counts as dead only if all refuse.
//! - Addresses reported by other nodes are tried in turn with the topology's address. A refusal from such an address
//!   never makes this node consider itself removed or wiped, and a bulletin from there is ignored.

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ringraft_net::frame::{self, FrameKind};
use ringraft_net::handshake::{Dialer, HandshakeError};
use ringraft_net::limits::Limits;
use ringraft_net::link::Backoff;
use ringraft_net::wire::{
    Bulletin, LogPosition, PROTOCOL_VERSION, PROTOCOL_VERSION_BEFORE, RefusalCode, Tagged, Testimony,
};
use ringraft_raft::NodeId;

use super::send_buffers::Unsent;
use super::{HostCommand, Notice, SenderId, ShardServer, on_known_otherwise};
use crate::shard::board::NodeBoard;
use crate::shard::control::Contact;

/// The shortest pause between two attempts to link.
const PAUSE_MIN: Duration = Duration::from_millis(25);
/// The longest pause between two attempts to link.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// What a sender does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SenderStep {
    /// Resolve this `host:port`, then report the result.
    Resolve(String),
    /// Connect to this address, then report the result.
    Connect(SocketAddr),
    /// Wait for this long.
    Pause(Duration),
    /// Stop for good.
    End,
}

/// The host's next action after it received handshake bytes from a dialed peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterGreeting {
    /// Read more bytes.
    Read,
    /// The link is up. The peer never sends on it, so any further input closes it.
    Up,
    /// Close the connection and take the next step.
    Over,
}

/// Why a link to a peer could not be established.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotLinked {
    reason: String,
    /// The other side's refusal code, if any.
    code: Option<RefusalCode>,
}

impl NotLinked {
    /// Ranks failures when a name resolves to several machines. A refusal of this node as removed or wiped is the most
    /// informative, then any other refusal, then no answer.
    fn weight(&self) -> u8 {
        match self.code {
            Some(RefusalCode::Removed | RefusalCode::OtherDirectory) => 2,
            Some(_) => 1,
            None => 0,
        }
    }
}

impl From<String> for NotLinked {
    fn from(reason: String) -> Self {
        Self { reason, code: None }
    }
}

impl From<HandshakeError> for NotLinked {
    fn from(error: HandshakeError) -> Self {
        let code = if let HandshakeError::Refused(refused) = &error { Some(refused.code) } else { None };
        Self { reason: error.to_string(), code }
    }
}

/// The sending side of the link to one peer.
#[derive(Debug)]
pub(super) struct Sender<L> {
    pub(super) id: SenderId,
    address: String,
    /// Alternative addresses of the peer, kept as long as other nodes report them.
    elsewhere: Vec<String>,
    /// Counts attempts, to rotate through the addresses.
    attempts: usize,
    /// The IP addresses that the peer's topology address resolved to.
    found: Vec<IpAddr>,
    stage: DialStage<L>,
    /// Whether to back off before the next step.
    pauses: bool,
    /// Whether the latest attempt has found the peer's port closed, at any address.
    was_port_closed: bool,
    /// The names of the peer at which every address has refused the connection, since anything else last happened.
    closed_names: BTreeSet<String>,
    backoff: Backoff,
    last_reason: String,
    pub(super) unsent: Unsent,
}

#[derive(Debug)]
enum DialStage<L> {
    /// No attempt is in progress.
    Away,
    /// This name is being resolved.
    Resolving(String),
    /// The addresses of a name are tried, one after the other.
    Trying(Attempt<L>),
    /// The link is up. Also holds the name that was dialed.
    Up(L, String),
}

#[derive(Debug)]
struct Attempt<L> {
    name: String,
    /// The remaining addresses. The first one is being tried.
    addresses: VecDeque<SocketAddr>,
    /// The protocol version being tried.
    protocol: u16,
    greeting: Option<(L, Dialer)>,
    /// What this shard remembered of the peer's log when it sent its `Hello`.
    remembered: Option<LogPosition>,
    /// How many of the name's addresses have not refused the connection, including the remaining ones.
    unrefused: usize,
    /// The most informative failure so far.
    failure: Option<NotLinked>,
}

impl<L: Clone> Sender<L> {
    fn new(id: SenderId, contact: &Contact, seed: u64) -> Self {
        Self {
            id,
            address: contact.addresses[0].clone(),
            elsewhere: contact.addresses[1..].to_vec(),
            attempts: 0,
            found: Vec::new(),
            stage: DialStage::Away,
            pauses: false,
            was_port_closed: false,
            closed_names: BTreeSet::new(),
            backoff: Backoff::new(PAUSE_MIN, PAUSE_MAX, seed),
            last_reason: String::new(),
            unsent: Unsent::default(),
        }
    }

    /// Whether this sender serves the contact. If so, updates the alternative addresses from it.
    fn is_to(&mut self, contact: &Contact) -> bool {
        let is_same = (self.id.node, &self.address) == (contact.node, &contact.addresses[0]);
        if is_same {
            self.elsewhere = contact.addresses[1..].to_vec();
        }
        is_same
    }

    /// Whether this name is no longer a known address of the peer. It may now lead to another node.
    fn is_astray(&self, name: &str) -> bool {
        name != self.address && !self.elsewhere.iter().any(|known| known == name)
    }

    /// Whether this IP address belongs to the peer's machine.
    pub(super) fn is_at(&self, address: IpAddr) -> bool {
        self.found.contains(&address)
    }

    /// The link, if it is up.
    pub(super) fn link(&self) -> Option<L> {
        if let DialStage::Up(link, _) = &self.stage { Some(link.clone()) } else { None }
    }

    /// The next of the peer's names, in rotation.
    fn next_name(&mut self) -> String {
        let turn = self.attempts % (self.elsewhere.len() + 1);
        self.attempts = self.attempts.wrapping_add(1);
        self.was_port_closed = false;

        let name = if turn == 0 { self.address.clone() } else { self.elsewhere[turn - 1].clone() };
        self.closed_names
            .retain(|closed| *closed != name && (*closed == self.address || self.elsewhere.contains(closed)));
        name
    }

    /// Notes that the address being tried refuses connections. Returns whether every address of every name does.
    ///
    /// One refusal proves nothing: a node that listens on `0.0.0.0` refuses at the IPv6 address of its name, and a node
    /// that has moved refuses at its old address.
    fn note_closed_port(&mut self) -> bool {
        let DialStage::Trying(attempt) = &mut self.stage else { return false };
        attempt.unrefused = attempt.unrefused.saturating_sub(1);
        if attempt.unrefused == 0 {
            self.closed_names.insert(attempt.name.clone());
        }
        std::iter::once(&self.address).chain(&self.elsewhere).all(|name| self.closed_names.contains(name))
    }
}

impl<L: Clone> ShardServer<L> {
    pub(super) fn sender(&mut self, id: SenderId) -> Option<&mut Sender<L>> {
        self.senders.iter_mut().find(|sender| sender.id == id)
    }

    /// Starts and ends senders so that there is exactly one per contact.
    pub(super) fn follow(&mut self, contacts: &[Contact]) {
        let mut gone = Vec::new();
        for mut sender in std::mem::take(&mut self.senders) {
            let is_wanted = contacts.iter().any(|contact| sender.is_to(contact));
            if is_wanted { self.senders.push(sender) } else { gone.push(sender) }
        }
        gone.into_iter().for_each(|sender| self.end_sender(sender));
        let astray = |sender: &Sender<L>| match &sender.stage {
            DialStage::Up(link, name) if sender.is_astray(name) => Some(link.clone()),
            _ => None,
        };
        let astray: Vec<L> = self.senders.iter().filter_map(astray).collect();
        astray.into_iter().for_each(|link| self.command(HostCommand::Close(link)));
        for contact in contacts {
            if self.senders.iter().all(|sender| sender.id.node != contact.node) {
                self.senders_made += 1;
                let id = SenderId { node: contact.node, number: self.senders_made };
                let seed = (self.local.node << 16 | u64::from(self.local.shard)) ^ contact.node.0;
                self.senders.push(Sender::new(id, contact, seed));
                self.command(HostCommand::Link(id));
            }
        }
    }

    fn end_sender(&mut self, sender: Sender<L>) {
        if let Some(rest) = sender.unsent.rest {
            self.shard.peers().give_back(sender.id.node, rest.bytes);
        }
        self.shard.peer_disconnected(sender.id.node);
        match sender.stage {
            DialStage::Up(link, _) | DialStage::Trying(Attempt { greeting: Some((link, _)), .. }) => {
                self.command(HostCommand::Close(link));
            }
            _ => {}
        }
    }

    /// The next step of a sender whose link is down. A stopping node does not dial.
    pub fn next_step(&mut self, id: SenderId) -> SenderStep {
        let is_stopping = self.is_stopping();
        let Some(sender) = self.sender(id).filter(|_| !is_stopping) else { return SenderStep::End };
        if std::mem::take(&mut sender.pauses) {
            return SenderStep::Pause(sender.backoff.next_pause());
        }
        match &sender.stage {
            DialStage::Trying(attempt) => SenderStep::Connect(attempt.addresses[0]),
            DialStage::Resolving(name) => SenderStep::Resolve(name.clone()),
            DialStage::Away | DialStage::Up(..) => {
                let name = sender.next_name();
                sender.stage = DialStage::Resolving(name.clone());
                SenderStep::Resolve(name)
            }
        }
    }

    /// Handles the result of resolving a name. `None` means that the lookup is still pending.
    pub fn found(&mut self, id: SenderId, found: Option<Result<Vec<SocketAddr>, String>>, board: &mut NodeBoard) {
        let Some(sender) = self.sender(id) else { return };
        let DialStage::Resolving(name) = &sender.stage else { return };
        let name = name.clone();
        let (reason, stays) = match found {
            Some(Ok(addresses)) if !addresses.is_empty() => {
                if name == sender.address {
                    sender.found = addresses.iter().map(|address| address.ip().to_canonical()).collect();
                }
                sender.stage = DialStage::Trying(Attempt {
                    name,
                    unrefused: addresses.len(),
                    addresses: addresses.into(),
                    protocol: PROTOCOL_VERSION,
                    remembered: None,
                    greeting: None,
                    failure: None,
                });
                return;
            }
            Some(Ok(_)) => (format!("{name} has no address"), false),
            Some(Err(reason)) => (reason, false),
            None => (format!("cannot resolve {name} yet: no name server has answered"), true),
        };
        self.on_attempt_failed(id, &name, reason.into(), board);
        if stays && let Some(sender) = self.sender(id) {
            sender.stage = DialStage::Resolving(name);
        }
    }

    /// Handles a successful connect, and writes the first handshake message. Returns `false` if the connection is no
    /// longer needed.
    pub fn connected(&mut self, id: SenderId, link: L, board: &NodeBoard, hello: &mut Vec<u8>) -> bool {
        let identity = self.identity(board);
        let remembered = self.shard.testimony_for(id.node).remembered;
        let Some(sender) = self.sender(id) else { return false };
        let DialStage::Trying(attempt) = &mut sender.stage else { return false };
        let dialer = Dialer::peer(&identity, id.node.0, attempt.protocol);
        dialer.start(hello);
        attempt.greeting = Some((link, dialer));
        attempt.remembered = remembered;
        sender.was_port_closed = false;
        sender.closed_names.clear();
        true
    }

    /// Processes all handshake bytes received so far on a dialed connection.
    pub fn answered(&mut self, id: SenderId, mut received: &[u8], board: &mut NodeBoard) -> AfterGreeting {
        // A bulletin may precede a refusal, and a testimony a `Welcome`.
        let mut testimony = Testimony::default();
        match frame::parse(received, &Limits::PEER) {
            Ok(None) => return AfterGreeting::Read,
            Ok(Some(first)) if first.kind == FrameKind::Report => match Tagged::read(&first) {
                Ok(Tagged::Bulletin(bulletin)) => {
                    self.take_bulletin(id, &bulletin, board);
                    received = &received[first.total_bytes..];
                }
                Ok(Tagged::Testimony(given)) => {
                    testimony = given;
                    received = &received[first.total_bytes..];
                }
                _ => {}
            },
            _ => {}
        }

        let Some(sender) = self.sender(id) else { return AfterGreeting::Over };
        let DialStage::Trying(attempt) = &mut sender.stage else { return AfterGreeting::Over };
        let Some((link, dialer)) = &attempt.greeting else { return AfterGreeting::Over };
        match dialer.receive(received) {
            Ok(None) => AfterGreeting::Read,
            Ok(Some(_)) => {
                board.introductions_mut().let_in_by(id.node.0);
                let protocol = attempt.protocol;
                let remembered = attempt.remembered;
                let (link, name) = (link.clone(), std::mem::take(&mut attempt.name));
                sender.backoff.reset();
                sender.last_reason.clear();
                if sender.is_astray(&name) {
                    sender.stage = DialStage::Away;
                    sender.pauses = true;
                    return AfterGreeting::Over;
                }
                sender.stage = DialStage::Up(link, name.clone());
                self.shard.peer_testifies(id.node, &testimony, remembered);
                self.shard.peer_connected(id.node, protocol);
                self.notify(Notice::Linked { node: id.node, address: name });
                AfterGreeting::Up
            }
            Err(error) => {
                self.failed(id, error, board);
                AfterGreeting::Over
            }
        }
    }

    /// Passes a bulletin on to the shard, if it comes from the address that the topology has for its node.
    fn take_bulletin(&mut self, id: SenderId, bulletin: &Bulletin, board: &mut NodeBoard) {
        let is_at_home = |sender: &mut Sender<L>| matches!(&sender.stage, DialStage::Trying(attempt) if attempt.name == sender.address);
        if self.shard.topology().node(id.node).is_some() && self.sender(id).is_some_and(is_at_home) {
            self.shard.on_bulletin(bulletin, board);
        }
    }

    /// Notes that nobody listens at the address of a peer that was just tried. Call [`ShardServer::failed`] too.
    pub fn port_is_closed(&mut self, id: SenderId) {
        let Some(sender) = self.sender(id) else { return };
        sender.was_port_closed = true;
        if sender.note_closed_port() && !self.limits.links.has_any(id.node.0) {
            self.shard.peer_ended(id.node);
        }
    }

    /// Ends the pause before the next attempt to dial `node`, which has just dialed this shard and so is running again.
    ///
    /// The sender gets a new id, so the task that sleeps under the old id ends when it wakes. The pause is cut short
    /// only if the last attempt found the port closed. Otherwise two nodes whose links break at once could dial each
    /// other endlessly without a pause.
    pub(super) fn dial_back(&mut self, node: NodeId) {
        let waits = |sender: &&mut Sender<L>| sender.was_port_closed && matches!(sender.stage, DialStage::Away);
        let Some(sender) = self.senders.iter_mut().find(|sender| sender.id.node == node).filter(waits) else { return };
        self.senders_made += 1;
        let id = SenderId { node, number: self.senders_made };
        sender.id = id;
        sender.pauses = false;
        sender.was_port_closed = false;
        self.command(HostCommand::Link(id));
    }

    /// Handles a failed connect or handshake.
    pub fn failed(&mut self, id: SenderId, why: impl Into<NotLinked>, board: &mut NodeBoard) {
        let why = why.into();
        let Some(sender) = self.sender(id) else { return };
        let DialStage::Trying(attempt) = &mut sender.stage else { return };
        attempt.greeting = None;
        if why.code == Some(RefusalCode::Protocol) && attempt.protocol > PROTOCOL_VERSION_BEFORE {
            attempt.protocol -= 1; // the same address again
            return;
        }
        attempt.protocol = PROTOCOL_VERSION;
        attempt.addresses.pop_front();
        if attempt.failure.as_ref().is_none_or(|failure| failure.weight() <= why.weight()) {
            attempt.failure = Some(why);
        }
        if attempt.addresses.is_empty()
            && let Some(failure) = attempt.failure.take()
        {
            let name = std::mem::take(&mut attempt.name);
            self.on_attempt_failed(id, &name, failure, board);
        }
    }

    /// Ends a failed attempt and backs off.
    fn on_attempt_failed(&mut self, id: SenderId, name: &str, why: NotLinked, board: &mut NodeBoard) {
        let Some(sender) = self.sender(id) else { return };
        sender.stage = DialStage::Away;
        sender.pauses = true;
        let is_known = name == sender.address;
        let is_news = why.reason != sender.last_reason;
        if is_news {
            sender.last_reason.clone_from(&why.reason);
        }
        if is_known {
            self.shard.note_unlinked(id.node, why.code == Some(RefusalCode::Config));
        }
        match why.code.filter(|_| is_known) {
            Some(RefusalCode::Removed) => self.shard.refused_as_removed(id.node),
            Some(RefusalCode::OtherDirectory) => on_known_otherwise(board),
            _ => {}
        }
        if is_news {
            let reason = ringraft_net::shared_settings::with_differences(why.reason, self.shard.shared_settings());
            self.notify(Notice::NotLinked { node: id.node, reason });
        }
    }

    /// The link of a sender broke.
    pub fn lost(&mut self, id: SenderId) {
        let Some(sender) = self.sender(id) else { return }; // the shard knows already
        if sender.link().is_none() {
            return;
        }
        sender.stage = DialStage::Away;
        sender.pauses = true;
        let rest = std::mem::take(&mut sender.unsent).rest;
        if let Some(rest) = rest {
            self.shard.peers().give_back(id.node, rest.bytes);
        }
        self.shard.peer_disconnected(id.node);
        self.notify(Notice::LinkBroke { node: id.node });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Dials the next name, whose one address refuses or not. Returns whether the peer counts as dead.
    fn dial(sender: &mut Sender<()>, is_refused: bool) -> bool {
        let (name, addresses) = (sender.next_name(), VecDeque::new());
        let attempt =
            Attempt { name, addresses, protocol: 0, greeting: None, remembered: None, unrefused: 1, failure: None };
        sender.stage = DialStage::Trying(attempt);
        is_refused && sender.note_closed_port()
    }

    #[test]
    fn a_peer_that_has_moved_is_dead_only_if_its_old_and_its_new_address_refuse() {
        let contact = Contact { node: NodeId(2), addresses: vec![String::from("old:1"), String::from("new:1")] };
        let mut sender = Sender::new(SenderId { node: NodeId(2), number: 1 }, &contact, 0);
        let is_dead = [true, false, true, true, false, true].map(|is_refused| dial(&mut sender, is_refused));
        assert_eq!(is_dead, [false, false, false, true, false, false]);
    }
}
