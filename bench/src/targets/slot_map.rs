//! Which node of a Redis cluster serves each slot.
//!
//! A `MOVED` corrects one slot at once. It also makes a thread fetch the whole map, as cluster clients do, and so does a
//! node that cannot be reached. A node that hangs gives neither sign, so the map is also fetched once a second.
//! Invariant: a node keeps its number.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::ops::RangeInclusive;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use ringraft_net::slots::SLOTS;

use super::resp::{self, RespReply};
use super::socket::resolve;

/// The timeout for fetching the first map. A node that has just started waits four seconds to hear of all leaders.
pub(super) const FIRST_TIMEOUT: Duration = Duration::from_secs(6);
/// The timeout for fetching a later map, after which the next node is asked.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(500);
/// The least time between two requests for the map.
const REFRESH_PAUSE: Duration = Duration::from_millis(50);
/// The longest time between two requests for the map.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// A line of the reply to `CLUSTER NODES`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ListedNode {
    /// `HOST:PORT`, as in a `MOVED`.
    name: String,
    address: SocketAddr,
    slots: Vec<RangeInclusive<u16>>,
}

pub(super) struct SlotMap {
    /// The nodes that have ever served a slot, by number.
    pub(super) masters: Vec<SocketAddr>,
    /// The master's number for each slot.
    owners: Vec<u16>,
    listed: Vec<ListedNode>,
    refreshing: Option<JoinHandle<io::Result<Vec<ListedNode>>>>,
    refreshes: usize,
    asked_at: Instant,
}

impl SlotMap {
    /// `listed` is not empty. A slot that nobody serves goes to the first master.
    pub(super) fn new(listed: Vec<ListedNode>) -> Self {
        let first = listed.iter().find(|node| !node.slots.is_empty()).unwrap_or(&listed[0]);
        let mut map = Self {
            masters: vec![first.address],
            owners: vec![0; SLOTS.into()],
            listed: Vec::new(),
            refreshing: None,
            refreshes: 0,
            asked_at: Instant::now(),
        };
        map.adopt(listed);
        map
    }

    pub(super) fn master_of(&self, slot: u16) -> usize {
        self.owners[usize::from(slot)].into()
    }

    fn address_of(&self, name: &str) -> Option<SocketAddr> {
        self.listed.iter().find(|node| node.name == name).map(|node| node.address)
    }

    fn number_of(&mut self, address: SocketAddr) -> u16 {
        let known = self.masters.iter().position(|master| *master == address);
        known.unwrap_or_else(|| {
            self.masters.push(address);
            self.masters.len() - 1
        }) as u16
    }

    fn adopt(&mut self, mut listed: Vec<ListedNode>) {
        // Keep the known address of each node: the first node was reached at the address that the user gave, which
        // other nodes may not list.
        for node in &mut listed {
            node.address = self.address_of(&node.name).unwrap_or(node.address);
        }
        for node in listed.iter().filter(|node| !node.slots.is_empty()) {
            let number = self.number_of(node.address);
            node.slots.iter().cloned().flatten().for_each(|slot| self.owners[usize::from(slot)] = number);
        }
        self.listed = listed;
    }

    /// Learns from a reply if it is a `MOVED`, and returns its slot.
    pub(super) fn follow(&mut self, reply: &[u8]) -> Option<u16> {
        let (slot, name) = str::from_utf8(reply.strip_prefix(b"-MOVED ")?).ok()?.trim_end().split_once(' ')?;
        let slot = slot.parse().ok().filter(|slot| *slot < SLOTS)?;
        if let Some(address) = self.address_of(name).or_else(|| name.parse().ok()) {
            self.owners[usize::from(slot)] = self.number_of(address);
        }
        self.refresh();
        Some(slot)
    }

    /// Asks the next node for the map, unless one was asked a moment ago.
    pub(super) fn refresh(&mut self) {
        if self.refreshing.is_none() && self.asked_at.elapsed() >= REFRESH_PAUSE {
            self.refreshes += 1;
            let address = self.listed[self.refreshes % self.listed.len()].address;
            self.refreshing = thread::Builder::new().spawn(move || fetch(address, REFRESH_TIMEOUT)).ok();
            self.asked_at = Instant::now();
        }
    }

    /// Takes over a map that has arrived, and asks for the next one when that is due.
    pub(super) fn poll(&mut self) {
        if let Some(Ok(Ok(listed))) = self.refreshing.take_if(|thread| thread.is_finished()).map(JoinHandle::join) {
            self.adopt(listed);
        }
        if self.asked_at.elapsed() >= REFRESH_INTERVAL {
            self.refresh();
        }
    }
}

/// Asks a node for all nodes and their slots. The result is not empty.
pub(super) fn fetch(address: SocketAddr, timeout: Duration) -> io::Result<Vec<ListedNode>> {
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(b"*2\r\n$7\r\nCLUSTER\r\n$5\r\nNODES\r\n")?;
    let mut input = Vec::new();
    loop {
        let mut bytes = [0; 4_096];
        match stream.read(&mut bytes)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => input.extend_from_slice(&bytes[..count]),
        }
        let listed: Vec<_> = match resp::parse(&input).map_err(io::Error::other)? {
            None => continue,
            Some((RespReply::Error(text), _)) => return Err(io::Error::other(text.escape_ascii().to_string())),
            Some((RespReply::Bulk(Some(text)), _)) => {
                String::from_utf8_lossy(text).lines().filter_map(|line| listed_node(line, address)).collect()
            }
            Some(_) => Vec::new(),
        };
        return if listed.is_empty() { Err(io::Error::other("CLUSTER NODES names no node")) } else { Ok(listed) };
    }
}

/// Reads `ID HOST:PORT@BUS FLAGS MASTER PING PONG EPOCH LINK SLOTS...`. The node that was `asked` may not know its own address.
fn listed_node(line: &str, asked: SocketAddr) -> Option<ListedNode> {
    let mut words = line.split(' ');
    let name = words.nth(1)?.split('@').next()?.to_owned();
    let address = if words.next()?.contains("myself") { asked } else { resolve(&name).ok()? };
    let range = |word: &str| {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        Some(first.parse().ok()?..=last.parse().ok().filter(|last| *last < SLOTS)?)
    };
    Some(ListedNode { name, address, slots: words.skip(5).filter_map(range).collect() })
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;
    use rand::seq::IndexedRandom as _;
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn a_line_gives_its_valid_ranges_in_any_order() {
        let words = [
            ("0-16383", Some(0..=16_383)),
            ("7", Some(7..=7)),
            ("0-16384", None),
            ("[93->-292f]", None),
            ("-", None),
            ("", None),
        ];
        let asked = SocketAddr::from(([127, 0, 0, 1], 1));
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for count in 0..200 {
            let (text, slots): (Vec<_>, Vec<_>) = words.choose_multiple(&mut random, count % 7).cloned().unzip();
            let line = format!("01 :7000@17000,name myself,master - 0 0 1 connected {}", text.join(" "));
            let expected =
                ListedNode { name: ":7000".into(), address: asked, slots: slots.into_iter().flatten().collect() };
            assert_eq!(listed_node(&line, asked), Some(expected));
        }
    }
}
