//! A blocking connection to one Redis or Valkey, for a program that reads its data with pipelines.
//!
//! The caller queues commands, and then takes their replies item by item. So a reply of a gigabyte passes through a
//! buffer of one item.
//!
//! Invariants: no wait outlasts `SILENCE_MAX`; a string above `STRING_BYTES_MAX` is skipped, not held.

use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use ringraft_net::limits::VALUE_BYTES_MAX;

use super::TargetError;
use super::access::Access;
use super::greeting::{Greeting, shown_refusal};
use super::resp::{self, RespError, RespReply};
use super::slot_map::listed_node;
use super::socket::{BufferedSocket, Poller, resolve};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest time for which a server may send nothing while a reply is due.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// No longer string fits into ringraft.
const STRING_BYTES_MAX: usize = VALUE_BYTES_MAX;
/// The longest line with a number: its type, a sign, 19 digits and the end of the line.
const NUMBER_LINE_BYTES_MAX: usize = 23;

/// A reply, or one element of an array.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplyItem {
    /// A simple string or a bulk string.
    Bytes(Vec<u8>),
    /// A string of this length, which was skipped.
    Oversized(usize),
    /// The null of a missing key, or of a transaction whose watched key has changed.
    Null,
    /// A number.
    Integer(i64),
    /// So many items follow.
    Array(usize),
    /// An error, as a message may show it.
    Refusal(String),
}

/// What a node of a cluster says in `CLUSTER NODES`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterView {
    /// The nodes that serve slots.
    pub masters: Vec<SocketAddr>,
    /// `HOST:PORT` of every node, as the cluster knows it.
    pub names: Vec<String>,
    /// The same with the host names that nodes announce.
    pub announced: Vec<String>,
    /// The slots of the node that was asked.
    pub own_slots: Vec<RangeInclusive<u16>>,
    /// Its epoch, which rises when it takes slots over.
    pub own_epoch: String,
    /// Whether a slot is on its way to or from it.
    pub has_moving_slot: bool,
}

impl ClusterView {
    /// Reads the reply of the node at `asked`.
    pub fn parse(text: &str, asked: SocketAddr) -> Self {
        let mut view = Self::default();
        for line in text.lines() {
            let Some(node) = listed_node(line, asked) else { continue };
            view.names.push(node.name);
            view.announced.extend(node.announced);
            if !node.slots.is_empty() {
                view.masters.push(node.address);
            }

            let words: Vec<&str> = line.split(' ').collect();
            if let [_, _, flags, _, _, _, epoch, _, slots @ ..] = words.as_slice()
                && flags.contains("myself")
            {
                view.own_slots = node.slots;
                view.own_epoch = (*epoch).to_owned();
                view.has_moving_slot = slots.iter().any(|slot| slot.starts_with('['));
            }
        }
        view
    }
}

/// A connection that has logged in and chosen its database.
pub struct RedisReader {
    address: SocketAddr,
    greeting: Greeting,
    socket: BufferedSocket,
    poller: Poller,
}

impl RedisReader {
    /// Connects to `HOST:PORT`.
    pub fn connect(endpoint: &str, access: &Access) -> Result<Self, TargetError> {
        let address = resolve(endpoint)?;
        Self::greet(address, Greeting::new(access, endpoint, address))
    }

    /// Accepts the certificates of the nodes that this one has described in `view`, by the names that they announce.
    pub fn trust_nodes_of(&self, view: &ClusterView) {
        self.greeting.trust_names(view.announced.iter().map(String::as_str));
    }

    /// Connects to another node of the same cluster.
    pub fn connect_to_peer(&self, address: SocketAddr) -> Result<Self, TargetError> {
        Self::greet(address, self.greeting.clone())
    }

    fn greet(address: SocketAddr, greeting: Greeting) -> Result<Self, TargetError> {
        let socket = greeting.connect(address, CONNECT_TIMEOUT)?;
        let poller = Poller::new()?;
        poller.add(&socket, 0)?;
        Ok(Self { address, greeting, socket, poller })
    }

    /// Where the server listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Queues a command. It is sent when [`Self::next_item`] has to wait.
    pub fn queue(&mut self, words: &[&[u8]]) {
        resp::encode(self.socket.output(), words);
    }

    /// Waits for the next item of the replies. The connection is of no use after an error.
    pub fn next_item(&mut self) -> Result<ReplyItem, TargetError> {
        let reason = match self.take_item() {
            Ok(ReplyItem::Refusal(text)) if text.starts_with("NOAUTH") => self.greeting.access.missing_login(),
            Ok(item) => return Ok(item),
            Err(error) => self.greeting.access.explained(&error),
        };
        Err(TargetError::Handshake { address: self.address.to_string(), reason })
    }

    fn take_item(&mut self) -> io::Result<ReplyItem> {
        loop {
            let Some((item, consumed)) = parse_item(self.socket.input()).map_err(io::Error::other)? else {
                self.receive()?;
                continue;
            };
            self.socket.consume(consumed);

            if let ReplyItem::Oversized(bytes) = item {
                self.skip(bytes.saturating_add("\r\n".len()))?;
            }
            return Ok(item);
        }
    }

    fn skip(&mut self, mut bytes: usize) -> io::Result<()> {
        loop {
            let present = bytes.min(self.socket.input().len());
            self.socket.consume(present);
            bytes -= present;
            if bytes == 0 {
                return Ok(());
            }
            self.receive()?;
        }
    }

    /// Sends what is queued, until more bytes have arrived.
    fn receive(&mut self) -> io::Result<()> {
        let deadline = Instant::now() + SILENCE_MAX;
        let bytes_before = self.socket.input().len();
        loop {
            self.socket.exchange(&self.poller, 0)?;
            if self.socket.input().len() > bytes_before {
                return Ok(());
            }

            let Some(left) = deadline.checked_duration_since(Instant::now()) else {
                return Err(io::Error::new(io::ErrorKind::TimedOut, format!("no answer for {SILENCE_MAX:?}")));
            };
            self.poller.wait(left, &mut Vec::new())?;
        }
    }
}

/// Parses the first item, and says how many bytes it took. Of an oversized string, that is only the header.
fn parse_item(input: &[u8]) -> Result<Option<(ReplyItem, usize)>, RespError> {
    // The parser of the load refuses both: a string may have 512 MiB, and a time to live 19 digits.
    match (input.first(), leading_number(input)) {
        (Some(b':'), Some((number, consumed))) => return Ok(Some((ReplyItem::Integer(number), consumed))),
        (Some(b'$'), Some((length, consumed))) if length > STRING_BYTES_MAX as i64 => {
            return Ok(Some((ReplyItem::Oversized(length as usize), consumed)));
        }

        // That parser takes this for an empty array, which would hide a failed transaction.
        (Some(b'*'), Some((-1, consumed))) => return Ok(Some((ReplyItem::Null, consumed))),
        _ => {}
    }

    let Some((reply, consumed)) = resp::parse(input)? else { return Ok(None) };
    let item = match reply {
        RespReply::Simple(bytes) | RespReply::Bulk(Some(bytes)) => ReplyItem::Bytes(bytes.to_vec()),
        RespReply::Bulk(None) => ReplyItem::Null,
        RespReply::Integer(number) => ReplyItem::Integer(number),
        RespReply::Array(items) => ReplyItem::Array(items),
        RespReply::Error(text) => ReplyItem::Refusal(shown_refusal(text)),
    };
    Ok(Some((item, consumed)))
}

/// The number behind the type of the first line, and the length of that line.
fn leading_number(input: &[u8]) -> Option<(i64, usize)> {
    let end = input.windows(2).take(NUMBER_LINE_BYTES_MAX).position(|pair| pair == b"\r\n")?;
    let number = str::from_utf8(input.get(1..end)?).ok()?.parse().ok()?;
    Some((number, end + 2))
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;
    use rand::seq::IndexedRandom as _;
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn an_item_is_complete_only_with_its_last_byte() {
        for (text, item) in [
            (":9223372036854775807\r\n", ReplyItem::Integer(i64::MAX)),
            ("$536870912\r\n", ReplyItem::Oversized(512 << 20)),
            ("$2\r\n\r\n\r\n", ReplyItem::Bytes(b"\r\n".to_vec())),
            ("$-1\r\n", ReplyItem::Null),
            ("*-1\r\n", ReplyItem::Null),
            ("*0\r\n", ReplyItem::Array(0)),
            ("*3\r\n", ReplyItem::Array(3)),
        ] {
            for bytes in 0..text.len() {
                assert_eq!(parse_item(&text.as_bytes()[..bytes]), Ok(None), "{text:?}");
            }
            assert_eq!(parse_item(text.as_bytes()), Ok(Some((item, text.len()))));
        }
    }

    #[test]
    fn no_item_takes_more_bytes_than_there_are() {
        let pieces = ["$", ":", "*", "+", "-", "\r\n", "\r", "0", "2", "9999999999", "é"];
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for count in 0..20_000 {
            let text: String = (0..count % 8).map(|_| *pieces.choose(&mut random).unwrap()).collect();
            if let Ok(Some((_, consumed))) = parse_item(text.as_bytes()) {
                assert!((1..=text.len()).contains(&consumed), "{text:?}");
            }
        }
    }

    #[test]
    fn a_view_has_the_masters_and_the_slots_of_the_node_itself() {
        let asked = SocketAddr::from(([127, 0, 0, 1], 1));
        let text = "a :1@2 myself,master - 0 0 7 connected 0-99 [5->-b]\n\
                    b 127.0.0.1:3@4 master - 0 0 8 connected 100-16383\n\
                    c 127.0.0.1:5@6 slave b 0 0 8 connected\n";
        let view = ClusterView::parse(text, asked);

        assert_eq!(view.masters, [asked, SocketAddr::from(([127, 0, 0, 1], 3))]);
        assert_eq!((view.own_slots, view.own_epoch.as_str(), view.has_moving_slot), (vec![0..=99], "7", true));
    }
}
