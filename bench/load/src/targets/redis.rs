//! Redis, Valkey and others that speak RESP2: SET, GET and DEL, pipelined over a few connections.
//! In a cluster each command goes to the master of its slot, and follows `MOVED` and `ASK`.
//!
//! A compare-and-set is a script. Redis has no scan in the order of keys, but the keys of the load are consecutive
//! numbers, so a scan is an MGET of them. It fails at ringraft and in a Redis Cluster, which want all keys in one slot.
//!
//! It reports which server answered and how it is configured (`appendonly`, `appendfsync`), because figures without
//! `always` compare a memory cache with a durable store.

use ringraft_net::tls::Tls;

use super::access::Access;
use super::greeting::{Greeting, shown_refusal};
use super::pipelined::{Malformed, Parsed, PipelinedTarget, Wire};
use super::resp::{self, RespReply};
use super::slot_map::{self, FIRST_TIMEOUT, ListedNode, SlotMap};
use super::socket::resolve;
use super::{Busy, Observation, TargetError};
use crate::clock::MonotonicClock;
use crate::targets::operation::{ErrorKind, KEY_BYTES, KEY_PREFIX, Operation, OperationKind};

/// Answers as SET does if the key has the first argument as its value, and otherwise as GET does.
const COMPARE_AND_SET: &[u8] =
    b"local v=redis.call('GET',KEYS[1]) if v==ARGV[1] then return redis.call('SET',KEYS[1],ARGV[2]) end return v";

/// How many keys are tried to find one that a master of a cluster serves.
const PROBE_KEYS_MAX: usize = 1_000;

/// A Redis or a Valkey under load.
pub type RedisTarget = PipelinedTarget<RedisWire>;

/// SET, GET, DEL, EVAL and MGET.
#[derive(Clone, Copy, Debug)]
pub struct RedisWire;

impl Wire for RedisWire {
    fn put(&self, output: &mut Vec<u8>, key: &[u8], value: &[u8]) {
        resp::encode(output, &[b"SET", key, value]);
    }

    fn get(&self, output: &mut Vec<u8>, key: &[u8]) {
        resp::encode(output, &[b"GET", key]);
    }

    fn delete(&self, output: &mut Vec<u8>, key: &[u8]) {
        resp::encode(output, &[b"DEL", key]);
    }

    fn answer(&self, _kind: OperationKind, input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        let parsed = resp::parse(input).map_err(|_| Malformed)?;
        Ok(parsed.map(|(reply, consumed)| Parsed::new(judge(reply), consumed)))
    }

    fn error_text(&self, answer: &[u8]) -> Option<String> {
        Some(shown_refusal(answer.strip_prefix(b"-")?.trim_ascii_end()))
    }

    fn command_answer(&self, input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        let Some(bytes) = resp::whole_reply(input).map_err(|_| Malformed)? else { return Ok(None) };
        let result = input.strip_prefix(b"-").map_or(Ok(Observation::Written), |text| Err(kind_of(text)));
        Ok(Some(Parsed::new(result, bytes)))
    }

    fn compare_and_set(&self, output: &mut Vec<u8>, put: &Operation<'_>, expected: &[u8]) -> Result<(), Busy> {
        resp::encode(output, &[b"EVAL", COMPARE_AND_SET, b"1", put.key, expected, put.value]);
        Ok(())
    }

    fn scan(&self, output: &mut Vec<u8>, get: &Operation<'_>, keys: u32) -> Result<(), Busy> {
        resp::header(output, b'*', 1 + keys as usize);
        resp::append_word(output, b"MGET");
        let mut key = *get.key;
        for _ in 0..keys {
            resp::append_word(output, &key);
            count_up(&mut key);
        }
        Ok(())
    }

    fn scan_answer(&self, input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        let (count, mut consumed) = match resp::parse(input).map_err(|_| Malformed)? {
            Some((RespReply::Array(count), consumed)) => (count, consumed),
            Some((RespReply::Error(text), consumed)) => return Ok(Some(Parsed::new(Err(kind_of(text)), consumed))),
            Some(_) => return Err(Malformed),
            None => return Ok(None),
        };
        let mut first = None;
        for _ in 0..count {
            let Some((reply, bytes)) = resp::parse(&input[consumed..]).map_err(|_| Malformed)? else { return Ok(None) };
            let RespReply::Bulk(value) = reply else { return Err(Malformed) };
            first = first.or(value);
            consumed += bytes;
        }
        Ok(Some(Parsed::new(Ok(Observation::of_read(first)), consumed)))
    }
}

/// Makes the next key of the load. The last one is followed by a key that no load has.
fn count_up(key: &mut [u8; KEY_BYTES]) {
    for digit in key[KEY_PREFIX.len() - 1..].iter_mut().rev() {
        if *digit != b'9' {
            *digit = digit.wrapping_add(1);
            return;
        }
        *digit = b'0';
    }
}

impl RedisTarget {
    /// Connects and asks for the settings. If the server is a node of a cluster, each master gets `connections`.
    pub fn connect(address: &str, connections: usize, clock: MonotonicClock) -> Result<Self, TargetError> {
        Self::connect_with(address, &Access::default(), connections, clock)
    }

    /// Like [`connect`](Self::connect), for a server that may demand a login or TLS.
    pub(crate) fn connect_with(
        address: &str,
        access: &Access,
        connections: usize,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let resolved = resolve(address)?;
        let greeting = Greeting::new(access, address, resolved);
        let mut target = Self::open(RedisWire, &[resolved], greeting.clone(), connections, clock)?;

        let fetch_nodes = || slot_map::fetch(resolved, &greeting, FIRST_TIMEOUT);
        let listed = match target.describe(address)? {
            Some(info) if info.lines().any(|line| line.ends_with("_mode:cluster")) => fetch_nodes()?,
            Some(_) => return Ok(target),

            // A user without `@dangerous` may not ask for INFO. A server that names its nodes is part of a cluster.
            None => match fetch_nodes() {
                Ok(listed) => listed,
                Err(_) => return Ok(target),
            },
        };
        drop(target);
        Self::connect_to_masters(listed, greeting, connections, clock)
    }

    /// Connects to each node of ringraft that serves slots. The first endpoint that answers names them.
    pub fn connect_to_leader(
        endpoints: &[String],
        tls: &Tls,
        connections: usize,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let greeting = Greeting::of(Access::of_redis_port(tls));
        let fetch = |address: &str| slot_map::fetch(resolve(address)?, &greeting, FIRST_TIMEOUT);
        let listed = fetch(endpoints.first().map_or("", String::as_str))
            .or_else(|error| endpoints.iter().skip(1).find_map(|address| fetch(address).ok()).ok_or(error))?;
        Self::connect_to_masters(listed, greeting, connections, clock)
    }

    fn connect_to_masters(
        listed: Vec<ListedNode>,
        greeting: Greeting,
        connections: usize,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let nodes = listed.len();
        let map = SlotMap::new(listed, greeting.clone());
        let mut target = Self::open(RedisWire, &map.masters, greeting, connections * map.masters.len(), clock)?;
        target.describe(&map.masters[0].to_string())?;
        target.facts.nodes = nodes;
        target.route_by(map);
        Ok(target)
    }

    /// Counts a write only once so many replicas have flushed it. Fails if a master has fewer, or lacks `WAITAOF`.
    pub(crate) fn wait_for_replicas(&mut self, replicas: u16) -> Result<(), TargetError> {
        for (link, address) in self.link_to_each_master() {
            let checked = self.check_replicas(link, replicas);
            checked.map_err(|reason| TargetError::Handshake { address: address.to_string(), reason })?;
        }

        self.replicas = Some(replicas);
        self.facts.warnings.push("the CPU and memory of the replicas are not counted".to_owned());
        self.facts.settings.insert("wait_replicas".to_owned(), replicas.to_string());
        Ok(())
    }

    fn check_replicas(&mut self, link: usize, replicas: u16) -> Result<(), String> {
        // Without a write, `WAITAOF` also counts replicas that flush nothing. In a cluster, the key of that write must
        // be in a slot that this master has, and is not giving away.
        for number in 0..PROBE_KEYS_MAX {
            let key = format!("{KEY_PREFIX}wait-replicas-{number}");
            match ask(self, link, &[b"SET", key.as_bytes(), b"", b"PX", b"1000"], 1)? {
                Reply::Refused(text) if text.starts_with("MOVED ") || text.starts_with("ASK ") => {}
                _ => break,
            }
        }

        let reply = ask(self, link, &[b"WAITAOF", b"1", replicas.to_string().as_bytes(), b"1500"], 3)?;
        match reply.last_word().and_then(|count| count.parse::<u16>().ok()) {
            Some(count) if count >= replicas => Ok(()),
            Some(count) => Err(format!("--wait-replicas {replicas}: only {count} replica(s) flush its writes")),
            None if reply.is_forbidden() => Err("--wait-replicas needs a user who may run WAITAOF".to_owned()),
            None => Err("--wait-replicas needs a primary of version 7.2 or later with appendonly yes".to_owned()),
        }
    }

    /// Notes the settings of the first connection's server. Returns its reply to `INFO server`, unless that is refused.
    fn describe(&mut self, address: &str) -> Result<Option<String>, TargetError> {
        let failed = |reason| TargetError::Handshake { address: address.to_owned(), reason };

        for name in ["appendonly", "appendfsync", "save"] {
            if let Reply::Words(words) = ask(self, 0, &[b"CONFIG", b"GET", name.as_bytes()], 3).map_err(failed)?
                && let [_, _, value] = &words[..]
            {
                self.facts.settings.insert(name.to_owned(), value.clone());
            }
        }
        let setting = |name: &str| self.facts.settings.get(name).map(String::as_str);
        let warning = match (setting("appendonly"), setting("appendfsync")) {
            (Some("yes"), Some("always")) => None,
            (None, _) => Some("the server refuses CONFIG GET, so it is not known whether it flushes before it answers"),
            _ => Some("the server does not flush before it answers (appendonly yes and appendfsync always would)"),
        };
        self.facts.warnings.extend(warning.map(str::to_owned));

        if self.greeting.access.tls.is_some() {
            self.facts.settings.insert("tls".to_owned(), "on".to_owned());
        }

        let info = ask(self, 0, &[b"INFO", b"server"], 1).map_err(failed)?.last_word().map(str::to_owned);
        if let Some((server, version)) = info.as_deref().and_then(identity) {
            self.facts.settings.insert("server".to_owned(), server.to_owned());
            self.facts.settings.insert("version".to_owned(), version.to_owned());
        }
        Ok(info)
    }
}

fn judge(reply: RespReply<'_>) -> Result<Observation, ErrorKind> {
    match reply {
        RespReply::Simple(b"OK") => Ok(Observation::Written),
        RespReply::Integer(0) => Ok(Observation::Missing),
        RespReply::Integer(1) => Ok(Observation::Deleted),
        RespReply::Bulk(value) => Ok(Observation::of_read(value)),
        RespReply::Error(text) => Err(kind_of(text)),
        RespReply::Simple(_) | RespReply::Integer(_) | RespReply::Array(_) => Err(ErrorKind::Protocol),
    }
}

/// Tells the errors of a server in trouble from those that it would give at any rate.
fn kind_of(error: &[u8]) -> ErrorKind {
    match error.split(u8::is_ascii_whitespace).next().unwrap_or_default() {
        b"TRYAGAIN" | b"CLUSTERDOWN" | b"LOADING" | b"MASTERDOWN" | b"BUSY" | b"OOM" | b"MISCONF" | b"NOREPLICAS" => {
            ErrorKind::Unavailable
        }
        b"MOVED" | b"ASK" => ErrorKind::Moved,
        b"TIMEOUT" => ErrorKind::OutcomeUnknown,
        _ => ErrorKind::ServerError,
    }
}

/// Name and version of a server by its answer to `INFO server`.
fn identity(info: &str) -> Option<(&str, &str)> {
    let field = |name: &str| info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    // Valkey has a redis_version too: that of the Redis it is compatible with. Redis has no server_name.
    let server = field("server_name").unwrap_or("redis");
    Some((server, field(&format!("{server}_version"))?))
}

/// The reply to a command before the load.
enum Reply {
    /// Its parts as text. The header of an array is one of them.
    Words(Vec<String>),
    /// The text of an error. It may name the user.
    Refused(String),
}

impl Reply {
    fn last_word(&self) -> Option<&str> {
        match self {
            Self::Words(words) => words.last().map(String::as_str),
            Self::Refused(_) => None,
        }
    }

    fn is_forbidden(&self) -> bool {
        matches!(self, Self::Refused(text) if text.starts_with("NOPERM"))
    }
}

/// Sends a command on a link, and waits for `parts` parts of its reply or one error.
fn ask(target: &mut RedisTarget, link: usize, command: &[&[u8]], parts: usize) -> Result<Reply, String> {
    let mut words = Vec::new();
    let mut refusal = None;
    let read = |input: &[u8]| {
        let mut consumed = 0;
        while words.len() < parts && refusal.is_none() {
            let parsed = resp::parse(&input[consumed..]).map_err(|error| error.to_string())?;
            let Some((reply, bytes)) = parsed else { return Ok((consumed, false)) };
            consumed += bytes;
            match reply {
                RespReply::Error(text) => refusal = Some(String::from_utf8_lossy(text).into_owned()),
                RespReply::Simple(text) | RespReply::Bulk(Some(text)) => {
                    words.push(String::from_utf8_lossy(text).into_owned());
                }
                RespReply::Integer(number) => words.push(number.to_string()),
                RespReply::Bulk(None) => words.push(String::new()),
                RespReply::Array(_) => words.push("array".to_owned()),
            }
        }
        Ok((consumed, true))
    };
    target.ask(link, |output| resp::encode(output, command), read)?;

    // A managed Redis may refuse CONFIG; one that wants a password refuses everything.
    match refusal {
        Some(text) if text.starts_with("NOAUTH") => Err(format!("{} (NOAUTH)", target.greeting.access.missing_login())),
        Some(text) => Ok(Reply::Refused(text)),
        None => Ok(Reply::Words(words)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scan_asks_for_consecutive_keys() {
        let (mut output, mut expected) = (Vec::new(), Vec::new());
        let get = Operation { kind: OperationKind::Get, key: b"bench-0000000098", value: &[] };
        RedisWire.scan(&mut output, &get, 3).unwrap();
        resp::encode(&mut expected, &[b"MGET", b"bench-0000000098", b"bench-0000000099", b"bench-0000000100"]);
        assert_eq!(output, expected);
    }

    #[test]
    fn a_scan_ends_with_its_first_value_once_all_have_come() {
        let answer = b"*3\r\n$-1\r\n$1\r\na\r\n$2\r\nbc\r\n";
        assert!((0..answer.len()).all(|bytes| RedisWire.scan_answer(&answer[..bytes]) == Ok(None)));
        let first = Observation::of_read(Some(b"a"));
        assert_eq!(RedisWire.scan_answer(&answer.repeat(2)), Ok(Some(Parsed::new(Ok(first), answer.len()))));
        assert_eq!(RedisWire.scan_answer(b"-ERR\r\n"), Ok(Some(Parsed::new(Err(ErrorKind::ServerError), 6))));
        assert_eq!(RedisWire.scan_answer(b"*1\r\n*1\r\n"), Err(Malformed));
    }

    #[test]
    fn a_server_is_named_by_what_it_says_of_itself() {
        assert_eq!(identity("# Server\r\nredis_version:7.0.15\r\nos:Linux\r\n"), Some(("redis", "7.0.15")));
        let valkey = "# Server\r\nredis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.2\r\n";
        assert_eq!(identity(valkey), Some(("valkey", "9.1.2")));
        assert_eq!(identity(""), None, "INFO was refused");
    }
}
