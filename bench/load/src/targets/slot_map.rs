//! Which node of a Redis cluster serves each slot.
//!
//! A `MOVED` corrects one slot at once. It also makes a thread fetch the whole map, as cluster clients do, and so does a
//! node that cannot be reached. A node that hangs gives neither sign, so the map is also fetched once a second.
//! An `ASK` changes no slot: while a slot moves, its old master names the new one for each key that it does not have.
//!
//! Invariant: a node keeps its number.

use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use ringraft_net::slots::SLOTS;

use super::TargetError;
use super::greeting::{Greeting, shown_refusal};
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

/// The `TRYAGAIN` of Redis for keys of which only some have moved. Those of ringraft are refusals, which a report counts.
const SOME_KEYS_HAVE_MOVED: &[u8] = b"-TRYAGAIN Multiple keys";

/// A reply which says that a command has not run, and where it will.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Redirect {
    /// At the new master of its slot.
    Moved,
    /// At the master with this number, behind an `ASKING`.
    Ask { master: usize },
    /// At the master of its slot, after a pause.
    Later,
}

/// A line of the reply to `CLUSTER NODES`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ListedNode {
    /// `HOST:PORT`, as in a `MOVED`.
    pub(super) name: String,
    /// The same with the name that the node announces, which a cluster may prefer in its redirects.
    pub(super) announced: Option<String>,
    pub(super) address: SocketAddr,
    pub(super) slots: Vec<RangeInclusive<u16>>,
}

pub(super) struct SlotMap {
    /// The nodes that have ever served a slot, by number.
    pub(super) masters: Vec<SocketAddr>,
    /// The master's number for each slot.
    owners: Vec<u16>,
    listed: Vec<ListedNode>,
    greeting: Greeting,
    refreshing: Option<JoinHandle<Result<Vec<ListedNode>, TargetError>>>,
    refreshes: usize,
    asked_at: Instant,
}

impl SlotMap {
    /// `listed` is not empty. A slot that nobody serves goes to the first master.
    pub(super) fn new(listed: Vec<ListedNode>, greeting: Greeting) -> Self {
        let first = listed.iter().find(|node| !node.slots.is_empty()).unwrap_or(&listed[0]);
        let mut map = Self {
            masters: vec![first.address],
            owners: vec![0; SLOTS.into()],
            listed: Vec::new(),
            greeting,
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
        let is_named = |node: &&ListedNode| node.name == name || node.announced.as_deref() == Some(name);
        self.listed.iter().find(is_named).map(|node| node.address)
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

    /// Learns from a reply of `server`, if it is a redirect.
    pub(super) fn follow(&mut self, reply: &[u8], server: SocketAddr) -> Option<Redirect> {
        if reply.starts_with(SOME_KEYS_HAVE_MOVED) {
            return Some(Redirect::Later);
        }

        let mut words = str::from_utf8(reply.strip_prefix(b"-")?).ok()?.trim_end().split(' ');
        let kind = words.next().filter(|kind| matches!(*kind, "MOVED" | "ASK"))?;
        let slot = words.next()?.parse::<u16>().ok().filter(|slot| *slot < SLOTS)?;
        let name = words.next()?;

        // A name without a host stands for the host of the node that has replied.
        let on_same_host = || Some(SocketAddr::new(server.ip(), name.strip_prefix(':')?.parse().ok()?));
        let address = self.address_of(name).or_else(|| name.parse().ok()).or_else(on_same_host);
        let Some(master) = address.map(|address| self.number_of(address)) else {
            // To look a name up would block the load. The thread that fetches the map does that.
            self.refresh();
            return Some(Redirect::Later);
        };

        if kind == "ASK" {
            return Some(Redirect::Ask { master: master.into() });
        }
        self.owners[usize::from(slot)] = master;
        self.refresh();
        Some(Redirect::Moved)
    }

    /// Asks the next node for the map, unless one was asked a moment ago.
    pub(super) fn refresh(&mut self) {
        if self.refreshing.is_none() && self.asked_at.elapsed() >= REFRESH_PAUSE {
            self.refreshes += 1;
            let address = self.listed[self.refreshes % self.listed.len()].address;
            let greeting = self.greeting.clone();
            self.refreshing = thread::Builder::new().spawn(move || fetch(address, &greeting, REFRESH_TIMEOUT)).ok();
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
pub(super) fn fetch(
    address: SocketAddr,
    greeting: &Greeting,
    timeout: Duration,
) -> Result<Vec<ListedNode>, TargetError> {
    let failed = |reason| TargetError::Connect { address: address.to_string(), reason };

    let mut socket = greeting.connect(address, timeout)?;
    resp::encode(socket.output(), &[b"CLUSTER", b"NODES"]);
    let text = socket.block_on(timeout, |socket, poller, token| {
        socket.exchange(poller, token)?;
        match resp::parse(socket.input()).map_err(io::Error::other)? {
            None => Ok(None),
            Some((RespReply::Error(text), _)) => {
                Err(io::Error::other(format!("CLUSTER NODES: {}", shown_refusal(text))))
            }
            Some((RespReply::Bulk(Some(text)), _)) => Ok(Some(String::from_utf8_lossy(text).into_owned())),
            Some(_) => Ok(Some(String::new())),
        }
    });
    let text = text.map_err(|error| failed(greeting.access.explained(&error)))?;

    let listed: Vec<_> = text.lines().filter_map(|line| listed_node(line, address)).collect();
    greeting.trust_names(listed.iter().filter_map(|node| node.announced.as_deref()));
    if listed.is_empty() { Err(failed("CLUSTER NODES names no node".to_owned())) } else { Ok(listed) }
}

/// Reads `ID HOST:PORT@BUS[,NAME] FLAGS MASTER PING PONG EPOCH LINK SLOTS...`. The node that was `asked` may not know
/// its own address.
pub(super) fn listed_node(line: &str, asked: SocketAddr) -> Option<ListedNode> {
    let mut words = line.split(' ');
    let mut names = words.nth(1)?.split(',');
    let name = names.next()?.split('@').next()?.to_owned();
    let port = name.rsplit(':').next()?;
    let announced = names.next().filter(|host| !host.is_empty()).map(|host| format!("{host}:{port}"));

    let address = if words.next()?.contains("myself") { asked } else { resolve(&name).ok()? };
    let range = |word: &str| {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        Some(first.parse().ok()?..=last.parse().ok().filter(|last| *last < SLOTS)?)
    };
    Some(ListedNode { name, announced, address, slots: words.skip(5).filter_map(range).collect() })
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;
    use rand::seq::IndexedRandom as _;
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn an_ask_names_a_master_in_any_form_and_changes_no_slot() {
        let first = SocketAddr::from(([127, 0, 0, 1], 1));
        let lines = ["a :1@2 myself,master - 0 0 1 connected 0-16383", "b 127.0.0.1:3@4,new master - 0 0 1 connected"];
        let mut map = SlotMap::new(lines.map(|line| listed_node(line, first).unwrap()).into(), Greeting::default());

        for name in ["127.0.0.1:3", "new:3", ":3"] {
            assert_eq!(map.follow(format!("-ASK 7 {name}\r\n").as_bytes(), first), Some(Redirect::Ask { master: 1 }));
        }
        assert_eq!((map.masters[1].port(), map.master_of(7)), (3, 0));

        for other in ["-ASK 16384 :3", "-ASK 7", "-ASKED 7 :3", "+ASK 7 :3", "-TRYAGAIN not done", "-", ""] {
            assert_eq!(map.follow(other.as_bytes(), first), None, "{other}");
        }
    }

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
            let expected = ListedNode {
                name: ":7000".into(),
                announced: Some("name:7000".into()),
                address: asked,
                slots: slots.into_iter().flatten().collect(),
            };
            assert_eq!(listed_node(&line, asked), Some(expected));
        }
    }
}
