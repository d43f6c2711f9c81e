//! Who sends requests to a shard, and what the shard reports of them: the data of `ringraft top`.
//!
//! A shard knows its own clients. Those of HTTP and gRPC reach it through a gateway, which names each request's
//! [`Origin`] in the tail of its frame:
//!
//! ```text
//!   | protocol: 1 byte | port: 2 bytes, little endian | IPv6 address: 16 bytes | user: the rest |
//! ```
//! Invariants: an origin is only shown to operators, and grants no permission. No report has a value.

use std::fmt::Write as _;
use std::net::{IpAddr, Ipv6Addr};

use arrayvec::ArrayString;
use serde::{Deserialize, Serialize};

use crate::protocols::RequestProtocol;

/// The name of a user, or the one that a Redis client gives itself. A longer one is cut.
pub type ShortName = ArrayString<60>;

/// The beginning of `text`, with `_` for all but graphic ASCII. Such a name is one word in any line.
#[must_use]
pub fn short_name(text: &[u8]) -> ShortName {
    let mut name = ShortName::new();
    for byte in text.iter().take(name.capacity()) {
        name.push(if byte.is_ascii_graphic() { char::from(*byte) } else { '_' });
    }
    name
}

/// The client that has made a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The protocol that it speaks.
    pub protocol: RequestProtocol,
    /// Its machine.
    pub address: IpAddr,
    /// The port of its connection.
    pub port: u16,
    /// Empty if it has not proved to be a user.
    pub user: ShortName,
}

impl Origin {
    /// The most bytes of an encoded origin.
    pub const BYTES_MAX: usize = 19 + size_of::<ShortName>();

    /// Appends the encoded origin.
    pub fn append_to(&self, out: &mut Vec<u8>) {
        let address = match self.address {
            IpAddr::V4(address) => address.to_ipv6_mapped(),
            IpAddr::V6(address) => address,
        };

        out.push(self.protocol as u8);
        out.extend_from_slice(&self.port.to_le_bytes());
        out.extend_from_slice(&address.octets());
        out.extend_from_slice(self.user.as_bytes());
    }

    /// Reads the tail of a request's frame. `None` if that is empty or malformed.
    #[must_use]
    pub fn parse(tail: &[u8]) -> Option<Self> {
        let (protocol, rest) = tail.split_first()?;
        let (port, rest) = rest.split_first_chunk::<2>()?;
        let (address, user) = rest.split_first_chunk::<16>()?;

        Some(Self {
            protocol: *RequestProtocol::ALL.get(usize::from(*protocol))?,
            address: Ipv6Addr::from(*address).to_canonical(),
            port: u16::from_le_bytes(*port),
            user: short_name(user),
        })
    }
}

/// The bytes that a report has of a key.
pub const SHOWN_KEY_BYTES_MAX: usize = 128;

/// A key as text that a terminal does not obey, with Rust's escapes. If `start` is only the beginning of the key, the
/// `checksum` of the whole key follows, which tells it from others that begin alike.
#[must_use]
pub fn shown_key(start: &[u8], checksum: Option<u32>) -> String {
    let mut text = String::new();
    for chunk in start.utf8_chunks() {
        // Writing to a string does not fail.
        _ = write!(text, "{}{}", chunk.valid().escape_debug(), chunk.invalid().escape_ascii());
    }

    if let Some(checksum) = checksum {
        _ = write!(text, "... (CRC32C {checksum:08x})");
    }
    text
}

/// What the clients of one shard have done in the last seconds. Each list begins with its greatest item. A `key` is
/// written by [`shown_key`], and is `None` if the user who has asked may not read it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TrafficReport {
    /// The keys that are read most often.
    pub read_keys: Vec<KeyRate>,
    /// The keys that are written most often.
    pub written_keys: Vec<KeyRate>,
    /// The clients with the most operations.
    pub clients: Vec<ClientRate>,
    /// The largest values of the groups that the shard leads.
    pub largest_values: Vec<LargeValue>,
    /// Whether the shard has looked at all those values yet.
    pub has_seen_all_values: bool,
    /// The latest slow requests, the newest first.
    pub slow_requests: Vec<SlowRequest>,
}

/// How often a key is used.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KeyRate {
    /// The key.
    pub key: Option<String>,
    /// Its group.
    pub group: u32,
    /// An estimate from samples.
    pub per_s: f64,
}

/// The connections that have one machine, user, name and protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClientName {
    /// The IP address.
    pub address: String,
    /// Empty without a user.
    pub user: String,
    /// That of `CLIENT SETNAME`, or empty.
    pub name: String,
    /// `native`, `redis`, `http` or `grpc`.
    pub protocol: String,
}

/// How busy a client is. The rates are estimates from samples, in which a request counts once for each of its keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientRate {
    /// Who it is.
    #[serde(flatten)]
    pub client: ClientName,
    /// The operations of all its connections.
    pub per_s: f64,
    /// The port of its busiest connection, by which its process can be found.
    pub busiest_port: u16,
    /// The operations of that connection.
    pub busiest_per_s: f64,
}

/// A key with a large value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LargeValue {
    /// The key.
    pub key: Option<String>,
    /// Its group.
    pub group: u32,
    /// The length of the value. A hash, list or set counts as a whole.
    pub bytes: u64,
}

/// Why a request was slow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SlowCause {
    /// It kept its shard busy, and so delayed other requests.
    RanLong,
    /// It waited: for other requests, for a disk or for another node.
    Waited,
}

impl SlowCause {
    /// The cause in words.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::RanLong => "ran long",
            Self::Waited => "waited",
        }
    }
}

/// A request that ran long, or waited long.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlowRequest {
    /// Rises with each slow request of the shard.
    pub id: u64,
    /// How long ago it was answered.
    pub age_ms: u64,
    /// Why it was slow.
    pub cause: SlowCause,
    /// The CPU time that it took on this node.
    pub ran_us: u64,
    /// The rest of the time until its reply.
    pub waited_us: u64,
    /// The name of its command, in lower case.
    pub command: String,
    /// Its first key; empty if it names none.
    pub key: Option<String>,
    /// Who has sent it.
    #[serde(flatten)]
    pub client: ClientName,
    /// The port of that client's connection.
    pub port: u16,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_origin_has_these_bytes() {
        let address = [10, 0, 0, 7].into();
        let origin = Origin { protocol: RequestProtocol::Grpc, address, port: 0x1234, user: short_name(b"shop") };
        let mut tail = Vec::new();
        origin.append_to(&mut tail);

        assert_eq!(tail, b"\x03\x34\x12\0\0\0\0\0\0\0\0\0\0\xff\xff\x0a\0\0\x07shop");
        assert_eq!(Origin::parse(&tail), Some(origin));
        assert_eq!(Origin::parse(&[]), None);
    }

    #[test]
    fn a_key_is_shown_as_text() {
        assert_eq!(shown_key("größe:1".as_bytes(), None), "größe:1");
        assert_eq!(shown_key(b"a\x1b[2J\n\xff\\", None), r"a\u{1b}[2J\n\xff\\");
        assert_eq!(shown_key("\u{202e}a".as_bytes(), Some(0xbeef)), r"\u{202e}a... (CRC32C 0000beef)");
    }

    proptest! {
        #[test]
        fn any_tail_gives_a_plain_name_or_nothing(protocol in 0..6_u8, rest: Vec<u8>) {
            let tail = [&[protocol][..], &rest].concat();
            let parsed = Origin::parse(&tail);

            prop_assert_eq!(parsed.is_some(), protocol < 4 && rest.len() >= 18);
            prop_assert!(parsed.iter().all(|origin| origin.user.bytes().all(|byte| byte.is_ascii_graphic())));
            prop_assert!(!shown_key(&tail, None).contains(char::is_control));
        }
    }
}
