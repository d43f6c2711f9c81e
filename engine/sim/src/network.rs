//! The virtual network: byte streams between clients and shards, and faults between hosts.
//!
//! A link behaves like a TCP connection. Bytes arrive in order in each direction. Only a suffix can be lost, and then
//! the connection ends. The path between two hosts can be blocked in either direction (bytes wait and are
//! retransmitted), be slow, or corrupt data.
//!
//! Invariants: the parts of a stream arrive in order. A link is removed once both sides have left it.
//! The network schedules no events: calls return the new due time of a stream's front, if any. It does not parse
//! frames.

use std::collections::{BTreeMap, VecDeque};

use crate::random::Random;

/// Identifies a connection; never reused within a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct LinkId(pub(crate) u64);

/// The two ends of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Dialer,
    Acceptor,
}

impl Side {
    pub(crate) fn other(self) -> Self {
        match self {
            Self::Dialer => Self::Acceptor,
            Self::Acceptor => Self::Dialer,
        }
    }
}

/// The owner of one end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Party {
    Client { client: usize, generation: u32 },
    Shard { node: usize, incarnation: u32, shard: usize },
}

/// One item of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    /// The dialer wants a connection.
    Open,
    /// The acceptor accepts the connection.
    Opened,
    /// Bytes.
    Bytes(Vec<u8>),
    /// The other side is gone; nothing follows.
    End,
}

/// One direction; named by the side that receives.
#[derive(Debug, Default)]
struct SimStream {
    parts: VecDeque<(u64, Delivery)>,
    last_us: u64,
    bytes: usize,
    /// Bytes that have arrived but are unread.
    unread: usize,
    scheduled: bool,
    /// The time since which sent data has gone unacknowledged.
    unacknowledged_since_us: Option<u64>,
}

/// One connection.
#[derive(Debug)]
pub(crate) struct SimLink {
    pub(crate) dialer: Party,
    /// The dialed shard. Its incarnation is filled in when it accepts.
    pub(crate) acceptor: Party,
    dialer_left: bool,
    acceptor_left: bool,
    to_dialer: SimStream,
    to_acceptor: SimStream,
    /// The side whose machine has no power, and so sends no reset.
    unpowered: Option<Side>,
    /// The other side has sent something meanwhile, and repeats it.
    is_unanswered: bool,
}

impl SimLink {
    pub(crate) fn party(&self, side: Side) -> Party {
        match side {
            Side::Dialer => self.dialer,
            Side::Acceptor => self.acceptor,
        }
    }

    fn stream(&mut self, receiver: Side) -> &mut SimStream {
        match receiver {
            Side::Dialer => &mut self.to_dialer,
            Side::Acceptor => &mut self.to_acceptor,
        }
    }

    pub(crate) fn has_left(&self, side: Side) -> bool {
        match side {
            Side::Dialer => self.dialer_left,
            Side::Acceptor => self.acceptor_left,
        }
    }
}

/// One-way network latency.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NetworkLatency {
    /// The minimum delay.
    pub(crate) min_us: u64,
    /// The mean extra delay.
    pub(crate) jitter_us: u64,
}

/// The path from one host to another.
#[derive(Clone, Copy, Debug, Default)]
struct NetworkPath {
    /// Number of faults that block it now.
    blocked: u32,
    slow_until_us: u64,
    slow_us: u64,
    /// Start and end of congestion. In this interval, the extra delay equals the time since its start.
    congested_us: (u64, u64),
}

/// What lastingly delays the messages between one node and the others.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Uplink {
    pub(crate) one_way_us: u64,
    pub(crate) lost_per_million: u32,
    /// What the node's network card sends, to peers and clients together; `None` if that is no limit.
    pub(crate) bytes_per_second: Option<u64>,
    /// When that card has sent all that it was given.
    idle_at_us: u64,
}

/// The size of a packet that a narrow network card sends.
const CARD_PACKET_BYTES: usize = 1_400;

/// The size of a packet on a narrow link. It is small, so that one arrives in every heartbeat interval.
const PACKET_BYTES: usize = 64;

/// The least time after which TCP sends a lost packet again.
const RESEND_US: u64 = 200_000;

/// The result of trying to deliver the front of a stream.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// The part has arrived.
    Part(Delivery),
    /// The path is blocked; retry at this time.
    Later(u64),
    /// Data went unacknowledged for too long: the sender's kernel drops the connection.
    GivenUp,
    /// Nothing is due.
    Nothing,
}

/// A part of a stream becomes due: (link, receiving side, when).
pub(crate) type Due = (LinkId, Side, u64);

/// How long sent bytes may stay unacknowledged (`TCP_USER_TIMEOUT` of the production sockets).
const USER_TIMEOUT_US: u64 = 10_000_000;
/// How long an idle connection to a powered-off host survives, given the keepalive probes of the production sockets.
const KEEPALIVE_US: u64 = 15_000_000;
/// Bytes a socket takes before a write has to wait.
pub(crate) const SOCKET_BYTES: usize = 128 << 10;

/// All connections and paths.
#[derive(Debug)]
pub(crate) struct Network {
    links: BTreeMap<LinkId, SimLink>,
    next_link: u64,
    ways: Vec<NetworkPath>,
    /// By node. Of two uplinks the worse one counts.
    pub(crate) uplinks: Vec<Uplink>,
    /// The bytes per second of each connection between two nodes; `None` if that is no limit.
    pub(crate) bytes_per_second: Option<u64>,
    hosts: usize,
    latency: NetworkLatency,
    random: Random,
    /// Frames outside of any connection: (from node, bytes).
    datagrams: BTreeMap<u64, (usize, Vec<u8>)>,
    next_datagram: u64,
}

impl Network {
    pub(crate) fn new(hosts: usize, latency: NetworkLatency, random: Random) -> Self {
        Self {
            links: BTreeMap::new(),
            next_link: 1,
            ways: vec![NetworkPath::default(); hosts * hosts],
            uplinks: Vec::new(),
            bytes_per_second: None,
            hosts,
            latency,
            random,
            datagrams: BTreeMap::new(),
            next_datagram: 1,
        }
    }

    pub(crate) fn link(&self, link: LinkId) -> Option<&SimLink> {
        self.links.get(&link)
    }

    /// The open connection ends whose owner satisfies `of`.
    pub(crate) fn links_of(&self, of: impl Fn(Party) -> bool) -> Vec<(LinkId, Side)> {
        let sides = |(id, link): (&LinkId, &SimLink)| {
            let ends = [(Side::Dialer, link.dialer), (Side::Acceptor, link.acceptor)];
            let id = *id;
            let mine: Vec<_> = ends
                .into_iter()
                .filter(|(side, party)| of(*party) && !link.has_left(*side))
                .map(|(side, _)| (id, side))
                .collect();
            mine
        };
        self.links.iter().flat_map(sides).collect()
    }

    /// Begins a connection.
    pub(crate) fn dial(&mut self, dialer: Party, acceptor: Party, now_us: u64) -> (LinkId, Option<Due>) {
        let id = LinkId(self.next_link);
        self.next_link += 1;
        let (to_dialer, to_acceptor) = (SimStream::default(), SimStream::default());
        let link = SimLink {
            dialer,
            acceptor,
            dialer_left: false,
            acceptor_left: false,
            to_dialer,
            to_acceptor,
            unpowered: None,
            is_unanswered: false,
        };
        self.links.insert(id, link);
        let due = self.push(id, Side::Acceptor, Delivery::Open, now_us);
        (id, due)
    }

    /// The listening side accepts a connection with its current incarnation.
    pub(crate) fn accept(&mut self, link: LinkId, acceptor: Party, now_us: u64) -> Option<Due> {
        self.links.get_mut(&link)?.acceptor = acceptor;
        self.push(link, Side::Dialer, Delivery::Opened, now_us)
    }

    /// Sends bytes to the other side.
    pub(crate) fn send(&mut self, link: LinkId, from: Side, bytes: Vec<u8>, now_us: u64) -> Option<Due> {
        if bytes.is_empty() {
            return None;
        }
        if let Some(Party::Shard { node, .. }) = self.links.get(&link).map(|link| link.party(from))
            && self.uplinks.get(node).is_some_and(|uplink| uplink.bytes_per_second.is_some())
        {
            return self.send_through_card(node, link, from, &bytes, now_us);
        }

        let is_of_nodes = self.links.get(&link).is_some_and(|link| matches!(link.dialer, Party::Shard { .. }));
        let Some(bytes_per_second) = self.bytes_per_second.filter(|_| is_of_nodes) else {
            return self.push(link, from.other(), Delivery::Bytes(bytes), now_us);
        };

        // On a narrow link a frame arrives packet by packet, and each packet waits for those before it.
        let mut due = None;
        for packet in bytes.chunks(PACKET_BYTES) {
            let stream = self.links.get_mut(&link)?.stream(from.other());
            stream.last_us = stream.last_us.max(now_us) + packet.len() as u64 * 1_000_000 / bytes_per_second;
            due = due.or(self.push(link, from.other(), Delivery::Bytes(packet.to_vec()), now_us));
        }
        due
    }

    /// Sends through a narrow network card, in which the packets of all connections of `node` wait in one queue.
    fn send_through_card(&mut self, node: usize, link: LinkId, from: Side, bytes: &[u8], now_us: u64) -> Option<Due> {
        let mut due = None;
        for packet in bytes.chunks(CARD_PACKET_BYTES) {
            let card = &mut self.uplinks[node];
            card.idle_at_us = card.idle_at_us.max(now_us) + packet.len() as u64 * 1_000_000 / card.bytes_per_second?;

            let leaves_us = card.idle_at_us;
            due = due.or(self.push(link, from.other(), Delivery::Bytes(packet.to_vec()), leaves_us));
        }
        due
    }

    /// How many of `bytes` bytes fit into the socket now.
    pub(crate) fn takes(&mut self, link: LinkId, from: Side, bytes: usize) -> usize {
        let stream = self.links.get_mut(&link).map(|link| link.stream(from.other()));
        bytes.min(SOCKET_BYTES.saturating_sub(stream.map_or(0, |stream| stream.bytes + stream.unread)))
    }

    /// Counts `bytes` as arrived but unread.
    pub(crate) fn wait(&mut self, link: LinkId, receiver: Side, bytes: usize) {
        if let Some(link) = self.links.get_mut(&link) {
            link.stream(receiver).unread += bytes;
        }
    }

    /// Marks all arrived bytes as read.
    pub(crate) fn read(&mut self, link: LinkId, receiver: Side) {
        if let Some(link) = self.links.get_mut(&link) {
            link.stream(receiver).unread = 0;
        }
    }

    /// One side closes: the other reads the data sent so far, then the end. Data in flight to the closing side is lost.
    pub(crate) fn leave(&mut self, link: LinkId, side: Side, now_us: u64) -> Option<Due> {
        let due = self.push(link, side.other(), Delivery::End, now_us);
        self.vanish(link, side);
        due
    }

    /// Removes one side without notifying the other.
    pub(crate) fn vanish(&mut self, id: LinkId, side: Side) {
        let Some(link) = self.links.get_mut(&id) else { return };
        match side {
            Side::Dialer => link.dialer_left = true,
            Side::Acceptor => link.acceptor_left = true,
        }
        let stream = link.stream(side);
        stream.parts.clear();
        stream.bytes = 0;
        if link.dialer_left && link.acceptor_left {
            self.links.remove(&id);
        }
    }

    /// One side loses power. Only a prefix of its in-flight data arrives. The other side finds out through its
    /// keepalive probes, or by a reset after the [reboot](Self::reboot).
    pub(crate) fn fall_silent(&mut self, id: LinkId, side: Side, now_us: u64) -> Option<Due> {
        let link = self.links.get_mut(&id)?;
        link.unpowered = Some(side);
        if !link.has_left(side.other()) {
            let stream = link.stream(side.other());
            let kept = self.random.below(stream.parts.len() as u64 + 1) as usize;
            stream.parts.truncate(kept);
            stream.bytes = stream.parts.iter().map(|(_, part)| part_bytes(part)).sum();
            stream.last_us = stream.last_us.max(now_us + KEEPALIVE_US);
        }
        self.leave(id, side, now_us)
    }

    /// A node has power again. Its kernel resets each old connection on which the other side sends.
    pub(crate) fn reboot(&mut self, node: usize, now_us: u64) -> Vec<Due> {
        let mut repeating = Vec::new();
        for (id, link) in &mut self.links {
            let is_own = |side: &Side| matches!(link.party(*side), Party::Shard { node: of, .. } if of == node);
            if let Some(side) = link.unpowered.filter(is_own) {
                link.unpowered = None;
                repeating.extend(link.is_unanswered.then_some((*id, side.other())));
            }
        }
        repeating.into_iter().filter_map(|(id, sender)| self.reset(id, sender, now_us + RESEND_US)).collect()
    }

    /// Lets `side` read the end at `at_us`, even if it would have waited for a timeout.
    fn reset(&mut self, id: LinkId, side: Side, at_us: u64) -> Option<Due> {
        let Some((end_us, Delivery::End)) = self.links.get_mut(&id)?.stream(side).parts.back_mut() else {
            return self.push(id, side, Delivery::End, at_us);
        };
        (at_us < *end_us).then(|| {
            *end_us = at_us;
            (id, side, at_us)
        })
    }

    /// Breaks the connection and loses a suffix of the in-flight data in both directions.
    pub(crate) fn sever(&mut self, id: LinkId, now_us: u64) -> Vec<Due> {
        let Some(link) = self.links.get_mut(&id) else { return Vec::new() };
        for side in [Side::Dialer, Side::Acceptor] {
            let stream = link.stream(side);
            let kept = self.random.below(stream.parts.len() as u64 + 1) as usize;
            stream.parts.truncate(kept);
            stream.bytes = stream.parts.iter().map(|(_, part)| part_bytes(part)).sum();
        }
        [Side::Dialer, Side::Acceptor]
            .into_iter()
            .filter_map(|side| self.push(id, side, Delivery::End, now_us))
            .collect()
    }

    fn push(&mut self, id: LinkId, receiver: Side, part: Delivery, now_us: u64) -> Option<Due> {
        let (from, to) = self.hosts_of(id, receiver)?;
        let delay_us = self.delay_us(from, to, now_us);
        let link = self.links.get_mut(&id)?;
        if link.has_left(receiver) {
            // The receiver's kernel answers with a reset, which the sender reads as the end.
            let sender = receiver.other();
            if link.has_left(sender) || part == Delivery::End {
                return None;
            }
            link.is_unanswered = link.unpowered.is_some();
            return if link.is_unanswered { None } else { self.reset(id, sender, now_us + 2 * delay_us) };
        }
        let stream = link.stream(receiver);
        if stream.parts.back().is_some_and(|(_, last)| *last == Delivery::End) {
            return None; // nothing follows the end
        }
        let at_us = (now_us + delay_us).max(stream.last_us);
        stream.last_us = at_us;
        stream.bytes += part_bytes(&part);
        stream.parts.push_back((at_us, part));
        if stream.scheduled {
            return None;
        }
        stream.scheduled = true;
        Some((id, receiver, at_us))
    }

    fn hosts_of(&self, id: LinkId, receiver: Side) -> Option<(usize, usize)> {
        let link = self.links.get(&id)?;
        Some((self.host(link.party(receiver.other())), self.host(link.party(receiver))))
    }

    fn host(&self, party: Party) -> usize {
        match party {
            Party::Shard { node, .. } => node,
            Party::Client { client, .. } => self.hosts - 1 - client,
        }
    }

    fn delay_us(&mut self, from: usize, to: usize, now_us: u64) -> u64 {
        let way = self.ways[from * self.hosts + to];
        let mut delay_us = self.latency.min_us + self.random.waiting_us(self.latency.jitter_us);
        if let (Some(one), Some(other)) = (self.uplinks.get(from), self.uplinks.get(to)) {
            delay_us += one.one_way_us.max(other.one_way_us);
            let lost_per_million = one.lost_per_million.max(other.lost_per_million);
            delay_us += if lost_per_million > 0 && self.random.chance(lost_per_million) { RESEND_US } else { 0 };
        }
        if now_us < way.slow_until_us {
            delay_us += self.random.below(way.slow_us.max(1));
        }
        if now_us < way.congested_us.1 {
            delay_us += now_us - way.congested_us.0;
        }
        delay_us
    }

    /// Tries to deliver the front of a stream. Call [`Network::next_due`] afterwards. `unreachable` means that one host
    /// has no power. If only the return path is blocked, bytes arrive but are not acknowledged.
    pub(crate) fn arrive(&mut self, id: LinkId, receiver: Side, unreachable: bool, now_us: u64) -> Arrival {
        let Some((from, to)) = self.hosts_of(id, receiver) else { return Arrival::Nothing };
        let blocked = unreachable || self.is_blocked(from, to);
        let is_cut = blocked || self.is_blocked(to, from);
        let again_us = now_us + RESEND_US + self.random.below(400_000); // sent again, as TCP does
        let Some(link) = self.links.get_mut(&id) else { return Arrival::Nothing };
        let stream = link.stream(receiver);
        stream.scheduled = false;
        if stream.parts.front().is_none_or(|(at_us, _)| *at_us > now_us) {
            return Arrival::Nothing;
        }
        if is_cut {
            let since_us = *stream.unacknowledged_since_us.get_or_insert(now_us);
            if now_us - since_us >= USER_TIMEOUT_US {
                return Arrival::GivenUp;
            }
        } else {
            stream.unacknowledged_since_us = None;
        }
        if blocked {
            stream.scheduled = true;
            return Arrival::Later(again_us);
        }
        let Some((_, part)) = stream.parts.pop_front() else { return Arrival::Nothing };
        stream.bytes -= part_bytes(&part);
        Arrival::Part(part)
    }

    /// The sender's kernel drops a stream: queued data is lost, and the receiver finds out after its own timeout.
    pub(crate) fn give_up(&mut self, id: LinkId, receiver: Side, now_us: u64) -> Option<Due> {
        let stream = self.links.get_mut(&id)?.stream(receiver);
        let at_us = now_us + USER_TIMEOUT_US;
        *stream = SimStream { last_us: at_us, scheduled: true, ..SimStream::default() };
        stream.parts.push_back((at_us, Delivery::End));
        Some((id, receiver, at_us))
    }

    /// When the next part of a stream is due, if nothing is scheduled for it.
    pub(crate) fn next_due(&mut self, id: LinkId, receiver: Side) -> Option<Due> {
        let stream = self.links.get_mut(&id)?.stream(receiver);
        let at_us = stream.parts.front()?.0;
        if stream.scheduled {
            return None;
        }
        stream.scheduled = true;
        Some((id, receiver, at_us))
    }

    fn way(&mut self, from: usize, to: usize) -> &mut NetworkPath {
        &mut self.ways[from * self.hosts + to]
    }

    pub(crate) fn is_blocked(&self, from: usize, to: usize) -> bool {
        self.ways[from * self.hosts + to].blocked > 0
    }

    /// Adds or removes one fault that blocks the path.
    pub(crate) fn block(&mut self, from: usize, to: usize, blocked: bool) {
        let way = self.way(from, to);
        way.blocked = if blocked { way.blocked + 1 } else { way.blocked.saturating_sub(1) };
    }

    /// Makes a path slow for a while.
    pub(crate) fn slow(&mut self, from: usize, to: usize, slow_us: u64, until_us: u64) {
        let way = self.way(from, to);
        way.slow_us = slow_us;
        way.slow_until_us = until_us;
    }

    /// Congests a path from now on: it carries half of the traffic, and the rest queues up.
    pub(crate) fn congest(&mut self, from: usize, to: usize, now_us: u64, until_us: u64) {
        self.way(from, to).congested_us = (now_us, until_us);
    }

    /// Lets the paths that are slow now stay so until they are healed.
    pub(crate) fn prolong_delays(&mut self, now_us: u64) {
        self.ways.iter_mut().filter(|way| now_us < way.slow_until_us).for_each(|way| way.slow_until_us = u64::MAX);
    }

    /// Whether any path is blocked or slow.
    pub(crate) fn has_faults(&self, now_us: u64) -> bool {
        self.ways.iter().any(|way| way.blocked > 0 || now_us < way.slow_until_us)
    }

    /// Clears the faults between two hosts.
    pub(crate) fn heal_between(&mut self, one: usize, other: usize) {
        *self.way(one, other) = NetworkPath::default();
        *self.way(other, one) = NetworkPath::default();
    }

    /// Clears the faults on all paths.
    pub(crate) fn heal(&mut self) {
        self.ways.fill(NetworkPath::default());
    }

    /// Stores a frame sent as a datagram. Returns its id and arrival time.
    pub(crate) fn datagram(
        &mut self,
        from: usize,
        to: usize,
        bytes: Vec<u8>,
        extra_us: u64,
        now_us: u64,
    ) -> (u64, u64) {
        let name = self.next_datagram;
        self.next_datagram += 1;
        self.datagrams.insert(name, (from, bytes));
        let delay_us = self.delay_us(from, to, now_us) + extra_us;
        (name, now_us + delay_us)
    }

    /// Takes a datagram that is due. Returns `None` if the path is blocked: the datagram is lost.
    pub(crate) fn take_datagram(&mut self, name: u64, to: usize) -> Option<(usize, Vec<u8>)> {
        let (from, bytes) = self.datagrams.remove(&name)?;
        (!self.is_blocked(from, to)).then_some((from, bytes))
    }
}

fn part_bytes(part: &Delivery) -> usize {
    match part {
        Delivery::Bytes(bytes) => bytes.len(),
        Delivery::Open | Delivery::Opened | Delivery::End => 0,
    }
}
