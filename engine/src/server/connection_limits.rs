//! Limits on the resources that incoming connections use in a shard: slots, links, frame memory and log lines.
//!
//! They are checked when a connection opens or closes, and while a long frame arrives.
//!
//! | per | limit | beyond the limit |
//! |---|---|---|
//! | address | `connections_per_address_max` client connections | refused |
//! | address outside the cluster | 256 TLS handshakes at once, then one per millisecond | delayed, for up to a second |
//! | shard | `connections_max` clients, the peers, and 32 handshakes | the oldest silent connections are closed |
//! | member | two incoming links | the one that was silent longest is closed |
//! | shard | 256 MiB of incomplete frames | the connection with the longest is closed |
//! | shard | ten log lines of each kind in ten seconds | only counted |
//!
//! A member normally has one link. A second one exists while the first is broken but not yet detected. Closing the
//! oldest link would let an impostor cut off the member by dialing twice.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use ringraft_net::pending::PendingConnections;
use ringraft_net::socket::source;

/// Extra slots for connections in their handshake, in addition to those for clients and peers.
pub const HANDSHAKES_MAX: usize = 32;

/// A shard's accounting of its incoming connections. `L` is the handle that closes one.
#[derive(Debug)]
pub(super) struct ConnectionLimits<L> {
    pub(super) by_address: ConnectionsByAddress,
    pub(super) pending: PendingConnections<L>,
    pub(super) handshakes: HandshakeLimiter,
    pub(super) links: AcceptedLinks<L>,
    pub(super) partial_frames: PartialFrames<L>,
    pub(super) refused: LogLimiter,
    pub(super) closed: LogLimiter,
}

impl<L> Default for ConnectionLimits<L> {
    fn default() -> Self {
        Self {
            by_address: ConnectionsByAddress::default(),
            pending: PendingConnections::default(),
            handshakes: HandshakeLimiter::default(),
            links: AcceptedLinks::default(),
            partial_frames: PartialFrames::default(),
            refused: LogLimiter::default(),
            closed: LogLimiter::default(),
        }
    }
}

/// Counts accepted connections by source address.
#[derive(Debug, Default)]
pub(super) struct ConnectionsByAddress {
    of: BTreeMap<IpAddr, usize>,
    total: usize,
}

impl ConnectionsByAddress {
    /// The total number of connections.
    pub(super) fn total(&self) -> usize {
        self.total
    }

    /// The number of connections from one address.
    pub(super) fn of(&self, address: IpAddr) -> usize {
        self.of.get(&source(address)).copied().unwrap_or(0)
    }

    /// A connection came from this address.
    pub(super) fn add(&mut self, from: IpAddr) {
        *self.of.entry(source(from)).or_insert(0) += 1;
        self.total += 1;
    }

    /// A connection from this address has closed.
    pub(super) fn remove(&mut self, from: IpAddr) {
        if let Some(count) = self.of.get_mut(&source(from)) {
            *count -= 1;
            self.total -= 1;
            if *count == 0 {
                self.of.remove(&source(from));
            }
        }
    }
}

/// Gap between TLS handshakes from one address. Each handshake blocks the shard, for up to about 2 ms if the
/// client wants P-384 for the key exchange.
const HANDSHAKE_GAP_US: u64 = 1_000;
/// Burst of handshakes allowed without a gap, because all clients of a machine may connect at once.
const HANDSHAKES_AT_ONCE: u64 = 256;
/// A connection that would have to wait longer is closed.
const HANDSHAKE_WAIT_US_MAX: u64 = 1_000_000;
/// When this many addresses are tracked, those without recent handshakes are forgotten.
const ADDRESSES_MAX: usize = 1_024;

/// Rate limiter for the TLS handshakes of each address.
#[derive(Debug, Default)]
pub(super) struct HandshakeLimiter(BTreeMap<IpAddr, u64>);

impl HandshakeLimiter {
    /// The delay for the next handshake from this address. `None` if it is too long; that handshake is not counted.
    pub(super) fn take(&mut self, from: IpAddr, now_us: u64) -> Option<Duration> {
        if self.0.len() >= ADDRESSES_MAX {
            self.0.retain(|_, free_us| *free_us > now_us);
        }
        let free_us = self.0.entry(source(from)).or_insert(0);
        let next_us = now_us.max(*free_us) + HANDSHAKE_GAP_US;
        let wait_us = (next_us - now_us).saturating_sub(HANDSHAKES_AT_ONCE * HANDSHAKE_GAP_US);
        (wait_us <= HANDSHAKE_WAIT_US_MAX).then(|| {
            *free_us = next_us;
            Duration::from_micros(wait_us)
        })
    }
}

/// Links of one member.
const LINKS_MAX: usize = 2;
/// Grace period for an older link after a newer one is accepted: data that was in flight may still arrive.
const GRACE_US: u64 = 5_000_000;
/// If the older link keeps sending for this long after the grace period, two processes run as the same node.
const OVERLAP_US_MAX: u64 = 5_000_000;

/// Accepted links of other nodes.
///
/// A process closes its link to a shard before it dials again, so only one link of a node carries traffic. If an older
/// one keeps sending beside the newest, two processes run as that node: one was started from a copy of its data
/// directory. This node cannot know which one is legitimate, so it only logs the problem.
#[derive(Debug)]
pub(super) struct AcceptedLinks<L> {
    of: BTreeMap<u64, NodeLinks<L>>,
    made: u64,
}

#[derive(Debug)]
struct NodeLinks<L> {
    newest: u64,
    /// When the newest link was accepted.
    newest_us: u64,
    links: Vec<AcceptedLink<L>>,
}

#[derive(Debug)]
struct AcceptedLink<L> {
    number: u64,
    link: L,
    from: IpAddr,
    /// When data last arrived; 0 if none has arrived since the `Hello`.
    at_us: u64,
    /// When data first arrived after the grace period that a newer link started.
    overlap_us: Option<u64>,
}

impl<L> Default for AcceptedLinks<L> {
    fn default() -> Self {
        Self { of: BTreeMap::new(), made: 0 }
    }
}

impl<L> AcceptedLinks<L> {
    /// Registers a node's new link. Returns its number and, if the node has too many, the link to close with its
    /// address.
    pub(super) fn accept(&mut self, node: u64, link: L, from: IpAddr, now_us: u64) -> (u64, Option<(L, IpAddr)>) {
        self.made += 1;
        let number = self.made;
        let of_node = self.of.entry(node).or_insert(NodeLinks { newest: 0, newest_us: 0, links: Vec::new() });
        (of_node.newest, of_node.newest_us) = (number, now_us);
        let silent = (0..of_node.links.len()).min_by_key(|position| of_node.links[*position].at_us);
        let gone = silent.filter(|_| of_node.links.len() >= LINKS_MAX).map(|position| of_node.links.remove(position));
        of_node.links.push(AcceptedLink { number, link, from, at_us: 0, overlap_us: None });
        (number, gone.map(|gone| (gone.link, gone.from)))
    }

    /// Records traffic on a link. Returns whether this shows that the newest link belongs to another process.
    pub(super) fn note_activity(&mut self, node: u64, number: u64, now_us: u64) -> bool {
        let Some(of_node) = self.of.get_mut(&node) else { return false };

        // The newest link may be dead: its process has ended, or its `Hello` came late from a dial that was given up.
        let newest = of_node.links.iter().find(|accepted| accepted.number == of_node.newest);
        let is_newest_busy = newest.is_some_and(|newest| now_us < newest.at_us + GRACE_US);

        let Some(accepted) = of_node.links.iter_mut().find(|accepted| accepted.number == number) else { return false };
        accepted.at_us = now_us;
        if of_node.newest == number || !is_newest_busy || now_us < of_node.newest_us + GRACE_US {
            accepted.overlap_us = None;
            return false;
        }
        now_us >= *accepted.overlap_us.get_or_insert(now_us) + OVERLAP_US_MAX
    }

    /// Whether a link of this node is open.
    pub(super) fn has_any(&self, node: u64) -> bool {
        self.of.contains_key(&node)
    }

    /// Forgets a closed link.
    pub(super) fn end(&mut self, node: u64, number: u64) {
        if let Some(of_node) = self.of.get_mut(&node) {
            of_node.links.retain(|accepted| accepted.number != number);
            if of_node.links.is_empty() {
                self.of.remove(&node);
            }
        }
    }
}

/// Bound on the bytes of incomplete frames, over all connections of a shard.
const PARTIAL_BYTES_MAX: usize = 256 << 20;

/// Shorter frames are not counted, because every connection has a buffer of this size anyway.
const SHORT_BYTES: usize = 32 << 10;

/// Long frames that are partly received, by connection. `L` is the handle that closes one.
#[derive(Debug)]
pub(super) struct PartialFrames<L> {
    frames: BTreeMap<u64, PartialFrame<L>>,
    bytes: usize,
    noted: u64,
}

#[derive(Debug)]
struct PartialFrame<L> {
    bytes: usize,
    link: L,
    from: IpAddr,
}

impl<L> Default for PartialFrames<L> {
    fn default() -> Self {
        Self { frames: BTreeMap::new(), bytes: 0, noted: 0 }
    }
}

/// One connection's entry in [`PartialFrames`].
#[derive(Debug, Default)]
pub(super) struct PartialFrameId(Option<u64>);

impl<L: Clone> PartialFrames<L> {
    /// Records that a connection holds `bytes` of an incomplete frame. If the total exceeds the bound, returns the
    /// connection to close and its address.
    #[inline]
    pub(super) fn note(
        &mut self,
        part: &mut PartialFrameId,
        bytes: usize,
        link: &L,
        from: IpAddr,
    ) -> Option<(L, IpAddr)> {
        if bytes <= SHORT_BYTES && part.0.is_none() { None } else { self.change(part, bytes, link, from) }
    }

    fn change(&mut self, part: &mut PartialFrameId, bytes: usize, link: &L, from: IpAddr) -> Option<(L, IpAddr)> {
        if let Some(before) = part.0.take().and_then(|number| self.frames.remove(&number)) {
            self.bytes -= before.bytes;
        }
        if bytes <= SHORT_BYTES {
            return None;
        }
        self.noted += 1;
        part.0 = Some(self.noted);
        self.frames.insert(self.noted, PartialFrame { bytes, link: link.clone(), from });
        self.bytes += bytes;
        if self.bytes <= PARTIAL_BYTES_MAX {
            return None;
        }
        let longest = self.frames.iter().max_by_key(|(_, frame)| frame.bytes).map(|(number, _)| *number)?;
        let longest = self.frames.remove(&longest)?;
        self.bytes -= longest.bytes;
        Some((longest.link, longest.from))
    }
}

/// Log lines of one kind that are written in one round. Further lines are only counted.
const LINES_MAX: u32 = 10;
/// The length of a round of the log limiter.
const ROUND_US: u64 = 10_000_000;

/// Rate limit that keeps a client that reconnects repeatedly from flooding the log.
#[derive(Debug, Default)]
pub(super) struct LogLimiter {
    begun_us: u64,
    count: u32,
}

impl LogLimiter {
    /// Whether the next line would be written.
    pub(super) fn has_room(&self) -> bool {
        self.count < LINES_MAX
    }

    /// Counts a line and returns whether to write it.
    pub(super) fn allows(&mut self) -> bool {
        self.count = self.count.saturating_add(1);
        self.count <= LINES_MAX
    }

    /// If the round is over, starts a new one and returns the number of suppressed lines, if any.
    pub(super) fn end_round(&mut self, now_us: u64) -> Option<u32> {
        if now_us < self.begun_us + ROUND_US {
            return None;
        }
        self.begun_us = now_us;
        std::mem::take(&mut self.count).checked_sub(LINES_MAX).filter(|left_out| *left_out > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const SECOND_US: u64 = 1_000_000;

    #[test]
    fn handshakes_of_one_address_wait_for_one_another() {
        let (mut handshakes, other) = (HandshakeLimiter::default(), IpAddr::from([10, 0, 0, 1]));
        let mut wait = |from, now_us| handshakes.take(from, now_us).map(|wait| wait.as_micros() as u64);
        let waits: Vec<_> = (0..3_000).map(|_| wait(HERE, SECOND_US)).collect();
        assert!(waits[..256].iter().all(|wait| *wait == Some(0)) && waits[256] == Some(1_000));
        assert!(waits[1_255] == Some(SECOND_US) && waits[1_256..].iter().all(Option::is_none));
        assert_eq!(wait(other, SECOND_US), Some(0), "others do not");
        assert_eq!(wait(HERE, 4 * SECOND_US), Some(0), "however many came before");
        for number in 0..2_000_u32 {
            handshakes.take(IpAddr::from(number.to_be_bytes()), (20 + u64::from(number)) * SECOND_US);
        }
        assert!(handshakes.0.len() <= ADDRESSES_MAX);
    }

    #[test]
    fn connections_are_counted_by_address() {
        let mut by_address = ConnectionsByAddress::default();
        let addresses = ["10.0.0.1", "::ffff:10.0.0.1", "2001:db8::1", "10.0.0.1", "2001:db8::2:3", "2001:db8:1::1"]
            .map(|address| address.parse().unwrap());
        addresses.iter().for_each(|address| by_address.add(*address));
        assert_eq!((by_address.of(addresses[0]), by_address.of(addresses[2]), by_address.total()), (3, 2, 6));
        addresses.iter().for_each(|address| by_address.remove(*address));
        assert!(by_address.of.is_empty() && by_address.total() == 0);
    }

    #[test]
    fn of_a_members_links_the_one_that_was_silent_for_longest_goes() {
        let mut links = AcceptedLinks::default();
        let gone = |links: &mut AcceptedLinks<&'static str>, node, link| {
            let (number, gone) = links.accept(node, link, HERE, 0);
            (number, gone.map(|(link, _)| link))
        };
        let (own, none) = gone(&mut links, 2, "own");
        assert_eq!(none, None);
        assert_eq!((gone(&mut links, 3, "other").1, gone(&mut links, 2, "stranger 1").1), (None, None));
        links.note_activity(2, own, 30);
        for (stranger, expected) in [("stranger 2", "stranger 1"), ("stranger 3", "stranger 2")] {
            assert_eq!(gone(&mut links, 2, stranger).1, Some(expected), "it has said nothing");
        }
        let (newer, _) = gone(&mut links, 2, "own again");
        links.note_activity(2, newer, 50);
        assert_eq!(gone(&mut links, 2, "stranger 4").1, Some("own"), "it broke, and nobody has noticed");
        links.end(2, newer);
        assert_eq!(gone(&mut links, 2, "again").1, None, "there is space for one more");
    }

    #[test]
    fn two_links_of_a_node_that_both_go_on_are_two_processes() {
        let mut links = AcceptedLinks::default();
        let (first, other) = (links.accept(3, (), HERE, 0).0, links.accept(2, (), HERE, 0).0);
        let second = links.accept(3, (), HERE, 7 * SECOND_US).0;
        let mut seen = Vec::new();
        for now in 8..30 {
            assert!(
                !links.note_activity(3, second, now * SECOND_US) && !links.note_activity(2, other, now * SECOND_US)
            );
            seen.extend(links.note_activity(3, first, now * SECOND_US).then_some(now));
        }
        assert_eq!(seen, (17..30).collect::<Vec<_>>());
    }

    #[test]
    fn what_was_under_way_on_a_broken_link_is_no_process() {
        let mut links = AcceptedLinks::default();
        let broken = links.accept(3, (), HERE, 0).0;
        let newer = links.accept(3, (), HERE, SECOND_US).0;
        assert!(!links.note_activity(3, broken, 2 * SECOND_US));
        links.note_activity(3, newer, 90 * SECOND_US);
        assert!(!links.note_activity(3, broken, 90 * SECOND_US), "sent again when the network came back");
        assert!(!links.note_activity(3, broken, 91 * SECOND_US));
    }

    #[test]
    fn a_newer_link_that_is_silent_or_closed_is_no_process() {
        for is_closed in [false, true] {
            let mut links = AcceptedLinks::default();
            let own = links.accept(3, (), HERE, 0).0;
            let newer = links.accept(3, (), HERE, SECOND_US).0;
            links.note_activity(3, newer, SECOND_US);
            if is_closed {
                links.end(3, newer);
            }
            assert!((2..30).all(|now| !links.note_activity(3, own, now * SECOND_US)), "{is_closed}");
        }
    }

    #[test]
    fn the_longest_unfinished_frame_goes_when_all_are_too_many() {
        let mut partial_frames = PartialFrames::default();
        let mut note = |part: &mut PartialFrameId, bytes, link: i32| {
            let longest = partial_frames.note(part, bytes, &link, HERE).map(|(link, _)| link);
            (longest, partial_frames.bytes, partial_frames.frames.len())
        };
        let mut parts: Vec<PartialFrameId> = (0..64).map(|_| PartialFrameId::default()).collect();
        for (number, part) in parts.iter_mut().enumerate() {
            assert_eq!(note(part, 100, number as i32).0, None);
            assert_eq!(note(part, 4 << 20, number as i32), (None, (number + 1) * (4 << 20), number + 1));
        }
        let (mut own, mut long) = (PartialFrameId::default(), PartialFrameId::default());
        assert_eq!(note(&mut long, 5 << 20, 77).0, Some(77));
        assert_eq!(note(&mut own, 64 << 10, 88).0, Some(63), "whoever has few bytes stays");
        let mut last = (None, 0, 0);
        for (number, part) in parts.iter_mut().enumerate() {
            last = note(part, 0, number as i32);
        }
        assert_eq!(last, (None, 64 << 10, 1));
    }

    #[test]
    fn refusals_do_not_fill_the_log() {
        let mut refusals = LogLimiter::default();
        assert_eq!(refusals.end_round(ROUND_US), None);
        assert_eq!((0..1_000).filter(|_| refusals.allows()).count(), LINES_MAX as usize);
        assert_eq!((refusals.end_round(ROUND_US + 1), refusals.end_round(2 * ROUND_US)), (None, Some(990)));
        assert!(refusals.allows());
        assert_eq!(refusals.end_round(3 * ROUND_US), None);
    }
}
