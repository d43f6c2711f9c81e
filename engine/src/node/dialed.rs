//! Links to peers: where a node is dialed, what is said first, and again after a pause when it fails or breaks.
//!
//! Once per link.
//!
//! ```text
//!            ┌──────────────── pause <── nobody answers ───────────────┐
//!            v                                                         │
//!   next_step: look the name up ──> found ──> next_step: connect ──> connected ──> answered ──> up ──> lost
//! ```
//! Invariants: after a break the shard forgets what was queued, and the cores start again from what the peer has acknowledged;
//! pauses grow and carry jitter from a seeded generator; a name is looked up anew for each link, and all its addresses are
//! tried; where others say that a node is, it is tried in turns with its address of the topology, and what is said there of
//! this node counts nothing.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ringraft_net::handshake::{Dialer, HandshakeError};
use ringraft_net::link::Backoff;
use ringraft_net::wire::{PROTOCOL_VERSION, PROTOCOL_VERSION_BEFORE, RefusalCode};
use ringraft_wal::Disk;

use super::parcels::Unsent;
use super::{HostCommand, Notice, SenderId, ShardServer, known_otherwise};
use crate::shard::board::NodeBoard;
use crate::shard::control::Contact;

const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// What a sender does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SenderStep {
    /// Look up the addresses of this `host:port`, then say what was found.
    Resolve(String),
    /// Connect to this address, then say what came of it.
    Connect(SocketAddr),
    /// Nothing for so long.
    Pause(Duration),
    /// Nothing, ever.
    End,
}

/// What is to be done with a connection on which a peer said something first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterGreeting {
    /// Read more of it.
    Read,
    /// The link stands. Peers never send on it: whatever comes ends it.
    Up,
    /// Close it, and take the next step.
    Over,
}

/// Why a peer is not linked to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotLinked {
    reason: String,
    /// What the other side says of it.
    code: Option<RefusalCode>,
}

impl NotLinked {
    /// How much it tells, where a name leads to several machines: that this node is not wanted more than that another one
    /// answered, and that more than that nobody did.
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
    /// Where it may be too, for as long as others say so.
    elsewhere: Vec<String>,
    /// Attempts, to take turns.
    attempts: usize,
    /// Its machine, as far as it was looked up at its address of the topology.
    found: Vec<IpAddr>,
    stage: DialStage<L>,
    /// It pauses before the next step.
    pauses: bool,
    backoff: Backoff,
    last_reason: String,
    pub(super) unsent: Unsent,
}

#[derive(Debug)]
enum DialStage<L> {
    /// Nothing is under way.
    Away,
    /// This name is looked up.
    Resolving(String),
    /// The addresses of a name are tried, one after the other.
    Trying(Attempt<L>),
    /// The link stands, with the name that led there.
    Up(L, String),
}

#[derive(Debug)]
struct Attempt<L> {
    name: String,
    /// The first one is tried.
    addresses: VecDeque<SocketAddr>,
    /// With this version of the protocol.
    protocol: u16,
    greeting: Option<(L, Dialer)>,
    /// What tells most of those that were tried.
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
            backoff: Backoff::new(PAUSE_MIN, PAUSE_MAX, seed),
            last_reason: String::new(),
            unsent: Unsent::default(),
        }
    }

    /// Whether it is the sender to this contact; learns then where else that may be.
    fn is_to(&mut self, contact: &Contact) -> bool {
        let is_same = (self.id.node, &self.address) == (contact.node, &contact.addresses[0]);
        if is_same {
            self.elsewhere = contact.addresses[1..].to_vec();
        }
        is_same
    }

    /// Whether nobody says any more that the node is where this name leads: it may lead to somebody else.
    fn is_astray(&self, name: &str) -> bool {
        name != self.address && !self.elsewhere.iter().any(|known| known == name)
    }

    /// Whether this is an address of its machine.
    pub(super) fn is_at(&self, address: IpAddr) -> bool {
        self.found.contains(&address)
    }

    /// Its link, if that stands.
    pub(super) fn link(&self) -> Option<L> {
        if let DialStage::Up(link, _) = &self.stage { Some(link.clone()) } else { None }
    }

    /// The next of all its names.
    fn next_name(&mut self) -> String {
        let turn = self.attempts % (self.elsewhere.len() + 1);
        self.attempts = self.attempts.wrapping_add(1);
        if turn == 0 { self.address.clone() } else { self.elsewhere[turn - 1].clone() }
    }
}

impl<D: Disk, L: Clone> ShardServer<D, L> {
    pub(super) fn sender(&mut self, id: SenderId) -> Option<&mut Sender<L>> {
        self.senders.iter_mut().find(|sender| sender.id == id)
    }

    /// Senders to exactly these contacts.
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

    /// What a sender whose link does not stand does next. A node that is stopping dials nobody.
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

    /// The addresses of a name; `None`: nobody has told them yet, and the question stays.
    pub fn found(&mut self, id: SenderId, found: Option<Result<Vec<SocketAddr>, String>>, board: &mut NodeBoard) {
        let Some(sender) = self.sender(id) else { return };
        let DialStage::Resolving(name) = &sender.stage else { return };
        let name = name.clone();
        let (reason, stays) = match found {
            Some(Ok(addresses)) if !addresses.is_empty() => {
                if name == sender.address {
                    sender.found = addresses.iter().map(|address| address.ip().to_canonical()).collect();
                }
                let (addresses, protocol) = (addresses.into(), PROTOCOL_VERSION);
                sender.stage = DialStage::Trying(Attempt { name, addresses, protocol, greeting: None, failure: None });
                return;
            }
            Some(Ok(_)) => (format!("{name} has no address"), false),
            Some(Err(reason)) => (reason, false),
            None => (format!("cannot resolve {name} yet: no name server has answered"), true),
        };
        self.give_up(id, &name, reason.into(), board);
        if stays && let Some(sender) = self.sender(id) {
            sender.stage = DialStage::Resolving(name);
        }
    }

    /// The connection to the address of the last step stands: writes what is to be said first. `false`: it is not wanted any
    /// more.
    pub fn connected(&mut self, id: SenderId, link: L, board: &NodeBoard, hello: &mut Vec<u8>) -> bool {
        let identity = self.identity(board);
        let Some(sender) = self.sender(id) else { return false };
        let DialStage::Trying(attempt) = &mut sender.stage else { return false };
        let dialer = Dialer::peer(&identity, id.node.0, attempt.protocol);
        dialer.start(hello);
        attempt.greeting = Some((link, dialer));
        true
    }

    /// Looks at everything that a peer said on a connection that was dialed.
    pub fn answered(&mut self, id: SenderId, received: &[u8], board: &mut NodeBoard) -> AfterGreeting {
        let Some(sender) = self.sender(id) else { return AfterGreeting::Over };
        let DialStage::Trying(attempt) = &mut sender.stage else { return AfterGreeting::Over };
        let Some((link, dialer)) = &attempt.greeting else { return AfterGreeting::Over };
        match dialer.receive(received) {
            Ok(None) => AfterGreeting::Read,
            Ok(Some(_)) => {
                board.introductions_mut().let_in_by(id.node.0);
                let protocol = attempt.protocol;
                let (link, name) = (link.clone(), std::mem::take(&mut attempt.name));
                sender.backoff.reset();
                sender.last_reason.clear();
                if sender.is_astray(&name) {
                    (sender.stage, sender.pauses) = (DialStage::Away, true);
                    return AfterGreeting::Over;
                }
                sender.stage = DialStage::Up(link, name.clone());
                self.shard.peer_connected(id.node, protocol);
                self.tell(Notice::Linked { node: id.node, address: name });
                AfterGreeting::Up
            }
            Err(error) => {
                self.failed(id, error, board);
                AfterGreeting::Over
            }
        }
    }

    /// The connection of the last step did not come to stand, or broke before the peer answered.
    pub fn failed(&mut self, id: SenderId, why: impl Into<NotLinked>, board: &mut NodeBoard) {
        let why = why.into();
        let Some(sender) = self.sender(id) else { return };
        let DialStage::Trying(attempt) = &mut sender.stage else { return };
        attempt.greeting = None;
        if why.code == Some(RefusalCode::Protocol) && attempt.protocol == PROTOCOL_VERSION {
            attempt.protocol = PROTOCOL_VERSION_BEFORE; // the same address again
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
            self.give_up(id, &name, failure, board);
        }
    }

    /// An attempt led nowhere.
    fn give_up(&mut self, id: SenderId, name: &str, why: NotLinked, board: &mut NodeBoard) {
        let Some(sender) = self.sender(id) else { return };
        (sender.stage, sender.pauses) = (DialStage::Away, true);
        let is_known = name == sender.address;
        let is_news = why.reason != sender.last_reason;
        if is_news {
            sender.last_reason.clone_from(&why.reason);
        }
        match why.code.filter(|_| is_known) {
            Some(RefusalCode::Removed) => self.shard.refused_as_removed(id.node),
            Some(RefusalCode::OtherDirectory) => known_otherwise(board),
            _ => {}
        }
        if is_news {
            self.tell(Notice::NotLinked { node: id.node, reason: why.reason });
        }
    }

    /// The link of a sender broke.
    pub fn lost(&mut self, id: SenderId) {
        let Some(sender) = self.sender(id) else { return }; // the shard knows already
        if sender.link().is_none() {
            return;
        }
        (sender.stage, sender.pauses) = (DialStage::Away, true);
        let rest = std::mem::take(&mut sender.unsent).rest;
        if let Some(rest) = rest {
            self.shard.peers().give_back(id.node, rest.bytes);
        }
        self.shard.peer_disconnected(id.node);
        self.tell(Notice::LinkBroke { node: id.node });
    }
}
