//! Redis, Valkey and others that speak RESP2: SET, GET and DEL, pipelined over a few connections.
//!
//! It reports which server answered and how it is configured (`appendonly`, `appendfsync`), because figures without
//! `always` compare a memory cache with a durable store.

use super::pipelined::{Malformed, Parsed, PipelinedTarget, Wire};
use super::resp::{self, RespReply};
use super::socket::resolve;
use super::{Observation, TargetError};
use crate::clock::MonotonicClock;
use crate::recorder::ErrorKind;
use crate::workload::{OperationKind, mark_of};

/// A Redis or a Valkey under load.
pub type RedisTarget = PipelinedTarget<RedisWire>;

/// SET, GET and DEL.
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
        RespReply::Bulk(None) | RespReply::Integer(0) => Ok(Observation::Missing),
        RespReply::Integer(1) => Ok(Observation::Deleted),
        RespReply::Bulk(Some(value)) => Ok(Observation::Value { length: value.len(), mark: mark_of(value) }),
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
    use super::{identity, leader_of_all};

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
