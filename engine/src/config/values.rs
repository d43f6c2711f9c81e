//! Parses and formats the values of settings.
//!
//! Invariant: `read` applied to the output of `show` returns the same value.

use bytesize::ByteSize;
use ringraft_net::tls::Mode;
use ringraft_net::wire::is_zone;
use std::collections::BTreeMap;
use std::path::PathBuf;

use ringraft_raft::NodeId;

use crate::address::Address;
use crate::topology::NODES_MAX;

/// A setting that is not a plain number.
pub(super) trait SettingText: Sized {
    /// Reads the value; the error says what is wrong with the text.
    fn read(text: &str) -> Result<Self, String>;

    /// Writes the value.
    fn show(&self) -> String;
}

/// Reads a number within bounds. It may have underscores, and a number of bytes may have a suffix such as MiB.
pub(super) fn number(text: &str, low: u64, high: u64, unit: &str) -> Result<u64, String> {
    let text = text.trim().replace('_', "");
    let value = match unit {
        "bytes" => size(&text).ok_or("it is not a whole number of bytes, or a number with KiB, MiB, GiB or TiB")?,
        _ => text.parse().map_err(|_| "it is not a whole number")?,
    };
    within(value, low, high, unit)?;
    Ok(value)
}

fn size(text: &str) -> Option<u64> {
    // `bytesize` would take more, but not as it may be meant: `64M` and `64MB` are powers of two to Redis or systemd
    // and powers of ten to others, and `1.000` would be one byte.
    if !text.ends_with("iB") {
        return text.parse().ok();
    }

    // It saturates where a size does not fit in 64 bits.
    text.parse().ok().map(|ByteSize(bytes)| bytes).filter(|bytes| *bytes < u64::MAX)
}

/// Checks a number against its bounds.
pub(super) fn within(value: u64, low: u64, high: u64, unit: &str) -> Result<(), String> {
    match value {
        value if value < low => Err(format!("it is below {low} ({unit})")),
        value if value > high => Err(format!("it is above {high} ({unit})")),
        _ => Ok(()),
    }
}

/// The id in `7`, `n7`, `node7`, `node-7` or `node_7`.
pub(super) fn node_number(text: &str) -> Option<u64> {
    let text = text.trim();
    let named = ["node-", "node_", "node", "n"].iter().find_map(|prefix| text.strip_prefix(prefix));
    let digits = named.unwrap_or(text);
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| digits.parse().ok()).flatten()
}

/// The 16 bytes every node of a cluster shares.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClusterId(pub [u8; 16]);

impl std::fmt::Display for ClusterId {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&hex::encode(self.0))
    }
}

impl SettingText for ClusterId {
    fn read(text: &str) -> Result<Self, String> {
        let mut bytes = [0; 16];
        if text.is_empty() {
            return Ok(Self(bytes));
        }
        hex::decode_to_slice(text, &mut bytes).map_err(|_| "it is not 32 hexadecimal digits")?;
        Ok(Self(bytes))
    }

    fn show(&self) -> String {
        if *self == Self::default() { String::new() } else { self.to_string() }
    }
}

impl SettingText for Option<Address> {
    fn read(text: &str) -> Result<Self, String> {
        if text.is_empty() { Ok(None) } else { Address::read(text).map(Some) }
    }

    fn show(&self) -> String {
        self.as_ref().map_or_else(String::new, |address| address.of_shard(0))
    }
}

/// The nodes of the cluster, this one included, in the order of their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Peers(pub BTreeMap<u64, Address>);

impl Peers {
    /// The nodes' ids.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.0.keys().copied().map(NodeId)
    }

    /// The ids as text.
    pub(super) fn ids(&self) -> String {
        let ids: Vec<String> = self.0.keys().map(u64::to_string).collect();
        ids.join(",")
    }
}

impl SettingText for Peers {
    fn read(text: &str) -> Result<Self, String> {
        let mut peers = BTreeMap::new();
        let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
        let is_local = parts.clone().all(|part| part.contains("=:") && !part.contains("::"));
        for part in parts {
            let (id, address) = part.split_once('=').ok_or_else(|| format!("`{part}` is not id=host:port"))?;
            let id = node_number(id).ok_or_else(|| format!("`{id}` is not a node id"))?;
            if id == 0 {
                return Err(String::from("node ids start at 1"));
            }
            let host = if is_local { "127.0.0.1" } else { "" };
            if peers.insert(id, Address::read(&format!("{host}{address}"))?).is_some() {
                return Err(format!("node {id} is named twice"));
            }
        }
        Ok(Self(peers))
    }

    fn show(&self) -> String {
        let parts: Vec<String> = self.0.iter().map(|(id, address)| format!("{id}={}", address.of_shard(0))).collect();
        parts.join(",")
    }
}

/// Changed addresses, as pairs of the old and the new address of shard 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Moved(pub Vec<(Address, Address)>);

impl SettingText for Moved {
    fn read(text: &str) -> Result<Self, String> {
        let mut moved: Vec<(Address, Address)> = Vec::new();
        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (old, new) = part.split_once('=').ok_or_else(|| format!("`{part}` is not old=new"))?;
            let (old, new) = (Address::read(old)?, Address::read(new)?);
            if moved.iter().any(|(known, _)| *known == old) {
                return Err(format!("{} is named twice", old.of_shard(0)));
            }
            moved.push((old, new));
        }
        if moved.len() > NODES_MAX {
            return Err(format!("a cluster has at most {NODES_MAX} nodes"));
        }
        Ok(Self(moved))
    }

    fn show(&self) -> String {
        let parts: Vec<String> =
            self.0.iter().map(|(old, new)| format!("{}={}", old.of_shard(0), new.of_shard(0))).collect();
        parts.join(",")
    }
}

/// How a batch is made durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum FlushMethod {
    /// Whichever is faster at start.
    #[default]
    Auto,
    /// A write, then fdatasync.
    Fdatasync,
    /// One `O_DSYNC` write.
    Dsync,
}

impl SettingText for FlushMethod {
    fn read(text: &str) -> Result<Self, String> {
        match text {
            "auto" => Ok(Self::Auto),
            "fdatasync" => Ok(Self::Fdatasync),
            "dsync" => Ok(Self::Dsync),
            _ => Err(String::from("unknown flush method")),
        }
    }

    fn show(&self) -> String {
        String::from(match self {
            Self::Auto => "auto",
            Self::Fdatasync => "fdatasync",
            Self::Dsync => "dsync",
        })
    }
}

/// What a start does with a damaged log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Repair {
    /// The node stops.
    #[default]
    Off,
    /// The shard gets its data from the other nodes.
    Auto,
}

impl SettingText for Repair {
    fn read(text: &str) -> Result<Self, String> {
        match text {
            "off" | "false" => Ok(Self::Off),
            "auto" => Ok(Self::Auto),
            _ => Err(String::from("it is neither `off` nor `auto`")),
        }
    }

    fn show(&self) -> String {
        String::from(if *self == Self::Auto { "auto" } else { "off" })
    }
}

/// A setting that is on or off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Switch {
    /// Disabled.
    #[default]
    Off,
    /// Enabled.
    On,
}

impl SettingText for Switch {
    fn read(text: &str) -> Result<Self, String> {
        match text {
            "off" | "false" => Ok(Self::Off),
            "on" | "true" => Ok(Self::On),
            _ => Err(String::from("it is neither `on` nor `off`")),
        }
    }

    fn show(&self) -> String {
        String::from(if *self == Self::On { "on" } else { "off" })
    }
}

impl SettingText for Mode {
    fn read(text: &str) -> Result<Self, String> {
        match text {
            "off" => Ok(Self::Off),
            "accept" => Ok(Self::Accept),
            "prefer" => Ok(Self::Prefer),
            "require" => Ok(Self::Require),
            _ => Err(String::from("it is none of `off`, `accept`, `prefer` and `require`")),
        }
    }

    fn show(&self) -> String {
        String::from(self.name())
    }
}

/// The core of each shard; empty: the kernel chooses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cpus(pub Vec<u16>);

impl SettingText for Cpus {
    fn read(text: &str) -> Result<Self, String> {
        if text == "none" {
            return Ok(Self::default());
        }
        let cpus: Result<Vec<u16>, _> = text.split(',').map(|cpu| cpu.trim().parse()).collect();
        cpus.map(Self).map_err(|_| String::from("it is neither `none` nor a list of core numbers"))
    }

    fn show(&self) -> String {
        if self.0.is_empty() {
            return String::from("none");
        }
        let cpus: Vec<String> = self.0.iter().map(u16::to_string).collect();
        cpus.join(",")
    }
}

impl SettingText for PathBuf {
    fn read(text: &str) -> Result<Self, String> {
        Ok(Self::from(text))
    }

    fn show(&self) -> String {
        self.display().to_string()
    }
}

impl SettingText for Option<PathBuf> {
    fn read(text: &str) -> Result<Self, String> {
        Ok(if text.is_empty() { None } else { Some(PathBuf::from(text)) })
    }

    fn show(&self) -> String {
        self.as_ref().map_or_else(String::new, |path| path.display().to_string())
    }
}

/// A collector of spans: a host and a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Collector(pub Address);

impl SettingText for Collector {
    fn read(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if text.starts_with("https://") {
            return Err(String::from(
                "TLS is not supported here: use a collector near the node, which can forward the traces over TLS",
            ));
        }
        let plain = text.strip_prefix("http://").unwrap_or(text);
        let address = Address::read(plain.strip_suffix('/').unwrap_or(plain))?;
        if address.host.contains(['/', '@', '?', '#']) {
            return Err(format!("`{}` is not a host name", address.host));
        }
        Ok(Self(address))
    }

    fn show(&self) -> String {
        self.0.of_shard(0)
    }
}

/// The service name in traces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceName(pub String);

impl SettingText for ServiceName {
    fn read(text: &str) -> Result<Self, String> {
        let text = text.trim();
        match text.chars().count() {
            1..=255 if !text.contains(char::is_control) => Ok(Self(text.to_owned())),
            1..=255 => Err(String::from("it has control characters")),
            count => Err(format!("it has {count} characters")),
        }
    }

    fn show(&self) -> String {
        self.0.clone()
    }
}

/// The name of a zone; empty if the node has none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone(pub String);

impl SettingText for Zone {
    fn read(text: &str) -> Result<Self, String> {
        let name = text.trim();
        if name.is_empty() || is_zone(name) {
            Ok(Self(name.to_owned()))
        } else {
            Err(String::from("it is too long, or has invalid characters"))
        }
    }

    fn show(&self) -> String {
        self.0.clone()
    }
}

/// A ratio from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ratio {
    /// The ratio in parts per million.
    pub millionths: u32,
}

impl Ratio {
    /// As a fraction of 1.
    #[must_use]
    pub fn fraction(self) -> f64 {
        f64::from(self.millionths) / 1e6
    }
}

impl SettingText for Ratio {
    fn read(text: &str) -> Result<Self, String> {
        let value: f64 = text.trim().parse().map_err(|_| String::from("it is not a number"))?;
        if !(0.0..=1.0).contains(&value) {
            return Err(String::from("it is not between 0 and 1"));
        }
        let millionths = (value * 1e6).round() as u32;
        if millionths == 0 && value > 0.0 {
            return Err(String::from("it is below 0.000001, the smallest step; 0 traces nothing"));
        }
        Ok(Self { millionths })
    }

    fn show(&self) -> String {
        self.fraction().to_string()
    }
}

/// How much is logged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLevel(pub String);

impl SettingText for LogLevel {
    fn read(text: &str) -> Result<Self, String> {
        match text {
            "off" | "error" | "warn" | "info" | "debug" | "trace" => Ok(Self(text.to_owned())),
            _ => Err(String::from("unknown log level")),
        }
    }

    fn show(&self) -> String {
        self.0.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_trip<T: SettingText + PartialEq + std::fmt::Debug>(text: &str) {
        let value = T::read(text).unwrap();
        assert_eq!(value.show(), text);
        assert_eq!(T::read(&value.show()).unwrap(), value);
    }

    #[test]
    fn texts_survive_reading_and_showing() {
        round_trip::<ClusterId>("00112233445566778899aabbccddeeff");
        round_trip::<ClusterId>("");
        round_trip::<Peers>("1=127.0.0.1:7000,2=[::1]:7100,9=host.example:7200");
        round_trip::<Option<Address>>("0.0.0.0:7000");
        round_trip::<Option<Address>>("");
        round_trip::<Cpus>("none");
        round_trip::<Cpus>("0,2,5");
        round_trip::<FlushMethod>("auto");
        round_trip::<FlushMethod>("dsync");
        round_trip::<FlushMethod>("fdatasync");
        round_trip::<LogLevel>("debug");
        round_trip::<Collector>("[::1]:4317");
        round_trip::<ServiceName>("key value store");
        ["0", "0.25", "0.000001", "0.333333", "1"].into_iter().for_each(round_trip::<Ratio>);
        round_trip::<Option<PathBuf>>("/var/lib/ringraft/wal");
    }

    #[test]
    fn malformed_texts_are_refused_with_the_reason() {
        for text in
            ["1", "1=host", "1=host:0", "1=:7000,2=h:1", "1=host:70000", "x=host:1", "0=h:1", "1=h:1,1=h:2", "1=::1:7"]
        {
            assert!(Peers::read(text).is_err(), "{text}");
        }
        assert!(ClusterId::read("0011").is_err());
        assert!(ClusterId::read(&"g".repeat(32)).is_err());
        assert!(Cpus::read("0,x").is_err());
        assert!(FlushMethod::read("fsync").is_err());
        assert!(LogLevel::read("verbose").is_err());
        for text in
            ["", "host", "http://", "https://host:4317", "http://host:4317/v1", "http://a@host:1", "a b:1", "ftp://h:1"]
        {
            assert!(Collector::read(text).is_err(), "{text}");
        }
        for text in ["", " ", "a\tb", &"x".repeat(256)] {
            assert!(ServiceName::read(text).is_err(), "{text:?}");
        }
        for text in ["", "-0.1", "1.000001", "NaN", "inf", "half", "50%", "0.0000001"] {
            assert!(Ratio::read(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_collector_may_be_named_as_a_url_and_a_ratio_as_any_number() {
        for text in ["http://jaeger:4317", "http://jaeger:4317/", " jaeger:4317 "] {
            assert_eq!(Collector::read(text).map(|collector| collector.show()).as_deref(), Ok("jaeger:4317"));
        }
        for (text, millionths) in [("1.0", 1_000_000), ("0.50", 500_000), ("1e-3", 1_000), ("0", 0)] {
            assert_eq!(Ratio::read(text), Ok(Ratio { millionths }), "{text}");
        }
    }

    #[test]
    fn node_ids_may_have_names_that_end_in_them() {
        for text in ["7", "n7", "node7", "node-7", "node_7", " 7 "] {
            assert_eq!(node_number(text), Some(7), "{text}");
        }
        for text in ["", "n", "+7", "-7", "seven", "7n", "node--7", "n1.0", "99999999999999999999"] {
            assert_eq!(node_number(text), None, "{text}");
        }
        assert_eq!(Peers::read("n1=a:1,node-2=b:2").unwrap(), Peers::read("1=a:1,2=b:2").unwrap());
        assert!(Peers::read("n1=a:1,node1=b:2").is_err());
    }

    #[test]
    fn numbers_have_bounds_and_suffixes() {
        assert_eq!(number("64MiB", 0, u64::MAX, "bytes"), Ok(64 << 20));
        assert_eq!(number(" 4 KiB ", 0, u64::MAX, "bytes"), Ok(4096));
        assert_eq!(number("1.5GiB", 0, u64::MAX, "bytes"), Ok(3 << 29));
        assert_eq!(number("1_024TiB", 0, u64::MAX, "bytes"), Ok(1 << 50));
        assert_eq!(number("1_000", 1, 1000, "x"), Ok(1000));
        for text in
            ["", "-1", "1.5", "12q", "64M", "64MB", "1,5GiB", "99999999999999999999", "18446744073709551615KiB", "MiB"]
        {
            assert!(number(text, 0, u64::MAX, "bytes").is_err(), "{text}");
        }
        assert_eq!(number("0", 1, 9, "ticks"), Err(String::from("it is below 1 (ticks)")));
        assert_eq!(number("10", 1, 9, "ticks"), Err(String::from("it is above 9 (ticks)")));
    }

    #[test]
    fn only_sizes_have_a_suffix() {
        assert!(number("4kB", 0, u64::MAX, "bytes").unwrap_err().contains("KiB"));
        assert_eq!(number("many", 0, u64::MAX, "files"), Err(String::from("it is not a whole number")));
        assert_eq!(number("1KiB", 0, u64::MAX, "files"), Err(String::from("it is not a whole number")));
    }
}
