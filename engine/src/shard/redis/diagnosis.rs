//! `SLOWLOG`, `CLIENT LIST` and `INFO commandstats`: the facts of `ringraft top`, for the tools of Redis.
//!
//! As in a Redis Cluster, each address tells only of itself. The slow requests are those of all protocols.

use std::fmt::Write as _;
use std::net::SocketAddr;

use ringraft_access::ClusterRight;
use ringraft_net::redis::{Words, reply};
use ringraft_net::traffic::SlowRequest;

use super::connection::Connection;
use super::port::RedisPort;
use super::table::refuse_part;
use crate::metrics::traffic::CommandStats;
use crate::ports::clients::ConnectionId;

/// The entries that `SLOWLOG GET` returns without a count.
const USUAL_ENTRIES: usize = 10;
/// The types of connections that Redis has, and ringraft does not.
const OTHER_CLIENT_TYPES: [&str; 4] = ["master", "replica", "slave", "pubsub"];
/// Stands for a key that the user may not read.
const HIDDEN_KEY: &str = "(hidden)";

/// `SLOWLOG GET [count]`, `SLOWLOG LEN`, `SLOWLOG RESET`
pub(super) fn answer_slowlog(client: &mut Connection<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
    let part = words.get(1).unwrap_or_default().to_ascii_uppercase();
    match (part.as_slice(), words.len()) {
        (b"GET", 2 | 3) | (b"LEN", 2) => {}
        (b"RESET", 2) => {
            if client.confirm_operator("reset the slow log", out) {
                client.shard.clients.traffic.slow.clear();
            }
            return;
        }
        (other, _) => return refuse_part("SLOWLOG", other, out),
    }
    if !client.has_right(ClusterRight::Status, "see the slow log", out) {
        return;
    }

    let RedisPort { clients, now, .. } = &client.shard;
    let mut requests = clients.traffic.slow.report(&|key| clients.may_read(client.id, key), now.clock_us);
    if part == b"LEN" {
        return reply::integer(out, requests.len() as i64);
    }

    // One request that runs long makes many wait, and they must not fill a short reply.
    requests.sort_by_key(|request| request.cause);
    match words.get(2).map(|count| str::from_utf8(count).ok()?.parse::<i64>().ok()) {
        None => requests.truncate(USUAL_ENTRIES),
        Some(Some(-1)) => {}
        Some(Some(count @ 0..)) => requests.truncate(count as usize),
        Some(_) => return reply::error(out, "ERR count should be greater than or equal to -1"),
    }
    requests.sort_by_key(|request| std::cmp::Reverse(request.id));

    reply::array(out, requests.len());
    for request in &requests {
        append_entry(request, now.unix_ms, out);
    }
}

/// An entry has the six fields of Redis. Those have no place for the cause and the user, so a remark stands in place of
/// the command's further arguments.
fn append_entry(request: &SlowRequest, unix_ms: u64, out: &mut Vec<u8>) {
    let SlowRequest { ran_us, waited_us, client, .. } = request;
    let user = if client.user.is_empty() { String::new() } else { format!(", user {}", client.user) };
    let remark =
        format!("({}: ran {ran_us} us, waited {waited_us} us; {}{user})", request.cause.text(), client.protocol);
    let address = client.address.parse().map(|address| SocketAddr::new(address, request.port).to_string());

    reply::array(out, 6);
    reply::integer(out, request.id as i64);
    reply::integer(out, (unix_ms.saturating_sub(request.age_ms) / 1_000) as i64);
    reply::integer(out, (ran_us + waited_us) as i64);

    reply::array(out, 3);
    reply::bulk(out, request.command.to_ascii_uppercase().as_bytes());
    reply::bulk(out, request.key.as_deref().unwrap_or(HIDDEN_KEY).as_bytes());
    reply::bulk(out, remark.as_bytes());

    reply::bulk(out, address.unwrap_or_default().as_bytes());
    reply::bulk(out, client.name.as_bytes());
}

/// `CLIENT LIST [TYPE type | ID id ...]`. Every connection has the type `normal`.
pub(super) fn answer_client_list(client: &mut Connection<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
    if !client.has_right(ClusterRight::Status, "list the clients", out) {
        return;
    }

    let ids: Option<Vec<i64>> = words.from(3).map(|id| str::from_utf8(id).ok()?.parse().ok()).collect();
    let filter = words.get(2).map(<[u8]>::to_ascii_uppercase);
    let is_type = |name: &str| words.get(3).is_some_and(|given| given.eq_ignore_ascii_case(name.as_bytes()));
    let wanted_ids = match (filter.as_deref(), words.len(), ids) {
        (None, ..) => None,
        (Some(b"TYPE"), 4, _) if is_type("normal") => None,
        (Some(b"TYPE"), 4, _) if OTHER_CLIENT_TYPES.into_iter().any(is_type) => Some(Vec::new()),
        (Some(b"TYPE"), 4, _) => return reply::error(out, "ERR Unknown client type"),
        (Some(b"ID"), 4.., Some(mut ids)) => {
            ids.sort_unstable();
            Some(ids)
        }
        _ => return reply::error(out, "ERR syntax error"),
    };

    let is_wanted = |id| wanted_ids.as_ref().is_none_or(|ids| ids.binary_search(&id_of(id)).is_ok());
    reply::bulk(out, client_lines(&client.shard, is_wanted).as_bytes());
}

/// One line for each wanted connection, with the fields of Redis that ringraft has, and its `protocol`.
pub(super) fn client_lines(shard: &RedisPort<'_>, is_wanted: impl Fn(ConnectionId) -> bool) -> String {
    let seconds_since = |at_us: u64| shard.now.clock_us.saturating_sub(at_us) / 1_000_000;

    let mut text = String::new();
    for (id, activity) in shard.clients.activities().filter(|(id, _)| is_wanted(*id)) {
        let Some(origin) = shard.clients.sender(id).map(|sender| sender.origin) else { continue };

        // Writing to a string does not fail.
        _ = writeln!(
            text,
            "id={} addr={} name={} age={} idle={} flags=N db=0 sub=0 psub=0 omem={} cmd={} user={} tot-cmds={} protocol={}",
            id_of(id),
            SocketAddr::new(origin.address, origin.port),
            String::from_utf8_lossy(&activity.name),
            seconds_since(activity.opened_us),
            seconds_since(activity.active_us),
            shard.clients.unsent_bytes(id),
            if activity.command.is_empty() { "NULL" } else { activity.command },
            if origin.user.is_empty() { "default" } else { &origin.user },
            activity.requests,
            origin.protocol.name(),
        );
    }
    text
}

/// The section `Commandstats` of `INFO`.
pub(super) fn command_stats(stats: &CommandStats) -> String {
    let mut text = String::from("# Commandstats\r\n");
    for (name, calls, time_us) in stats.iter() {
        let mean_us = time_us as f64 / calls as f64;
        _ = write!(text, "cmdstat_{name}:calls={calls},usec={time_us},usec_per_call={mean_us:.2}\r\n");
    }
    text
}

/// The Redis client id, never 0.
pub(super) fn id_of(connection: ConnectionId) -> i64 {
    (i64::from(connection.generation) << 20) + i64::from(connection.slot) + 1
}
