//! Redis, Valkey and others that speak RESP2: SET, GET and DEL, pipelined over a few connections.
//!
//! A compare-and-set is a script. Redis has no scan in the order of keys, but the keys of the load are consecutive
//! numbers, so a scan is an MGET of them. It fails at ringraft and in a Redis Cluster, which want all keys in one slot.
//!
//! It reports which server answered and how it is configured (`appendonly`, `appendfsync`), because figures without
//! `always` compare a memory cache with a durable store.

use super::pipelined::{Malformed, Parsed, PipelinedTarget, Wire};
use super::resp::{self, RespReply};
use super::socket::resolve;
use super::{Busy, Observation, TargetError};
use crate::clock::MonotonicClock;
use crate::targets::operation::{ErrorKind, KEY_BYTES, KEY_PREFIX, Operation, OperationKind};

/// Answers as SET does if the key has the first argument as its value, and otherwise as GET does.
const COMPARE_AND_SET: &[u8] =
    b"local v=redis.call('GET',KEYS[1]) if v==ARGV[1] then return redis.call('SET',KEYS[1],ARGV[2]) end return v";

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
        Ok(parsed.map(|(reply, consumed)| (judge(reply), consumed)))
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
            Some((RespReply::Error(_), consumed)) => return Ok(Some((Err(ErrorKind::ServerError), consumed))),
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
        Ok(Some((Ok(Observation::of_read(first)), consumed)))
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
    /// Connects and asks for the settings.
    pub fn connect(address: &str, connections: usize, clock: MonotonicClock) -> Result<Self, TargetError> {
        let mut target = Self::open(RedisWire, &[resolve(address)?], connections, clock)?;
        let settings = ask_settings(&mut target)
            .map_err(|reason| TargetError::Handshake { address: address.to_owned(), reason })?;
        let durable = settings.iter().any(|(name, value)| name == "appendonly" && value == "yes")
            && settings.iter().any(|(name, value)| name == "appendfsync" && value == "always");
        if !durable {
            let warning = "the server does not flush before it answers (appendonly yes and appendfsync always would)";
            target.facts.warnings.push(warning.to_owned());
        }
        target.facts.settings.extend(settings);
        Ok(target)
    }

    /// Connects to the one node of a cluster that serves all slots.
    pub fn connect_to_leader(
        endpoints: &[String],
        connections: usize,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let address = endpoints.first().map(String::as_str).unwrap_or_default();
        let failed = |reason| TargetError::Handshake { address: address.to_owned(), reason };
        let mut target = Self::open(RedisWire, &[resolve(address)?], 1, clock)?;
        let nodes = ask(&mut target, &[b"CLUSTER", b"NODES"], 1).map_err(failed)?.concat();
        let leader = leader_of_all(&nodes).ok_or_else(|| {
            failed(String::from("no node leads all groups: measure a cluster with one group, or use another protocol"))
        })?;
        let mut target = Self::connect(leader, connections, clock)?;
        target.facts.nodes = nodes.lines().count();
        Ok(target)
    }
}

/// The address of the node with all slots, in the answer to `CLUSTER NODES`.
fn leader_of_all(nodes: &str) -> Option<&str> {
    let line = nodes.lines().find(|line| line.ends_with(" 0-16383"))?;
    line.split(' ').nth(1)?.split('@').next()
}

fn judge(reply: RespReply<'_>) -> Result<Observation, ErrorKind> {
    match reply {
        RespReply::Simple(b"OK") => Ok(Observation::Written),
        RespReply::Integer(0) => Ok(Observation::Missing),
        RespReply::Integer(1) => Ok(Observation::Deleted),
        RespReply::Bulk(value) => Ok(Observation::of_read(value)),
        RespReply::Error(_) => Err(ErrorKind::ServerError),
        RespReply::Simple(_) | RespReply::Integer(_) | RespReply::Array(_) => Err(ErrorKind::Protocol),
    }
}

/// Queries the server's name, version and durability settings, within the connect timeout.
fn ask_settings(target: &mut RedisTarget) -> Result<Vec<(String, String)>, String> {
    let mut settings = Vec::new();
    for name in ["appendonly", "appendfsync", "save"] {
        let words = ask(target, &[b"CONFIG", b"GET", name.as_bytes()], 3)?;
        if let [_, _, value] = words.as_slice() {
            settings.push((name.to_owned(), value.clone()));
        }
    }
    if let Some((server, version)) = identity(&ask(target, &[b"INFO", b"server"], 1)?.concat()) {
        settings.push(("server".to_owned(), server.to_owned()));
        settings.push(("version".to_owned(), version.to_owned()));
    }
    Ok(settings)
}

/// Name and version of a server by its answer to `INFO server`.
fn identity(info: &str) -> Option<(&str, &str)> {
    let field = |name: &str| info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    // Valkey has a redis_version too: that of the Redis it is compatible with. Redis has no server_name.
    let server = field("server_name").unwrap_or("redis");
    Some((server, field(&format!("{server}_version"))?))
}

/// Sends a command and waits for `replies` replies (an array header counts as one) or one error.
fn ask(target: &mut RedisTarget, command: &[&[u8]], replies: usize) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    let read = |input: &[u8]| {
        let mut consumed = 0;
        while words.len() < replies {
            let parsed = resp::parse(&input[consumed..]).map_err(|error| error.to_string())?;
            let Some((reply, bytes)) = parsed else { return Ok((consumed, false)) };
            consumed += bytes;
            words.push(match reply {
                RespReply::Simple(text) | RespReply::Bulk(Some(text)) => String::from_utf8_lossy(text).into_owned(),
                RespReply::Error(text) => {
                    let text = String::from_utf8_lossy(text).into_owned();
                    // A managed Redis may refuse CONFIG; one that wants a password refuses everything.
                    if text.starts_with("NOAUTH") {
                        return Err(text);
                    }
                    words.clear();
                    return Ok((consumed, true));
                }
                RespReply::Integer(_) | RespReply::Bulk(None) => String::new(),
                RespReply::Array(_) => "array".to_owned(),
            });
        }
        Ok((consumed, true))
    };
    target.ask(|output| resp::encode(output, command), read)?;
    Ok(words)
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
        assert_eq!(RedisWire.scan_answer(&answer.repeat(2)), Ok(Some((Ok(first), answer.len()))));
        assert_eq!(RedisWire.scan_answer(b"-ERR\r\n"), Ok(Some((Err(ErrorKind::ServerError), 6))));
        assert_eq!(RedisWire.scan_answer(b"*1\r\n*1\r\n"), Err(Malformed));
    }

    #[test]
    fn the_leader_of_all_slots_is_found() {
        let nodes = "01 10.0.0.1:7000@7000 myself,slave 02 0 0 1 connected\n02 10.0.0.2:7000@7000 master - 0 0 1 connected 0-16383\n";
        assert_eq!(leader_of_all(nodes), Some("10.0.0.2:7000"));
        assert_eq!(leader_of_all("01 10.0.0.1:7000@7000 master - 0 0 1 connected 0-8191\n"), None);
    }

    #[test]
    fn a_server_is_named_by_what_it_says_of_itself() {
        assert_eq!(identity("# Server\r\nredis_version:7.0.15\r\nos:Linux\r\n"), Some(("redis", "7.0.15")));
        let valkey = "# Server\r\nredis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.2\r\n";
        assert_eq!(identity(valkey), Some(("valkey", "9.1.2")));
        assert_eq!(identity(""), None, "INFO was refused");
    }
}
