//! Translates the settings of other programs: the `APP_*` environment, `raft.yaml`, `cluster.json`, and some flags.
//!
//! Invariants: a foreign setting is accepted only if it means the same here. One that cannot be honoured is an error,
//! and one that is honoured differently is a warning. Both messages name the setting. None is ignored silently.
//!
//! ```text
//!   APP_PEERS=node-1=:8081,node-2=:8082   raft.yaml: cluster.nodes[{id,address}]   cluster.json: nodes{"1":{id,rpc_addr}}
//!                    └───────────────────────────────┬───────────────────────────────────────┘
//!                                    peers = 1=127.0.0.1:8081,2=...     cluster_id, if none is given: follows from peers
//! ```
//! To support a new name, add a table row.

use std::path::Path;

use ringraft_net::excerpt::shell_word;
use serde_json::{Map, Value};
use xxhash_rust::xxh3::xxh3_128;

use super::NodeConfigError;
use super::file::plain_text;
use super::resolved::{Environment, Resolved};
use super::values::node_number;
use crate::address::Address;

/// The foreign environment variable that holds the node's id.
pub(super) const NODE_ID: &str = "APP_NODE_ID";

/// How a foreign value is converted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// The value is used unchanged.
    Same,
    /// See [`peers`].
    Peers,
    /// A number of entries; 0 means that the entry count never triggers a snapshot.
    Entries,
    /// Only the value `raft` is accepted.
    Raft,
}

/// Variable, setting, form. `APP_GRPC_ADDR` must come before `APP_PEERS`, whose conversion depends on it.
const ENVIRONMENT: &[(&str, &str, Form)] = &[
    (NODE_ID, "id", Form::Same),
    ("APP_GRPC_ADDR", "listen", Form::Same),
    ("APP_PEERS", "peers", Form::Peers),
    ("APP_DATA_DIR", "data_dir", Form::Same),
    ("APP_LOG_LEVEL", "log_level", Form::Same),
    ("APP_SNAPSHOT_EVERY", "snapshot_log_entries", Form::Entries),
    ("APP_METRICS_ADDR", "metrics_address", Form::Same),
    ("APP_TRACING_ENABLED", "tracing_enabled", Form::Same),
    ("APP_TRACING_ENDPOINT", "tracing_endpoint", Form::Same),
    ("APP_TRACING_SERVICE_NAME", "tracing_service_name", Form::Same),
    ("APP_CONSENSUS_TYPE", "", Form::Raft),
    ("APP_PPROF_ADDR", "pprof_address", Form::Same),
];

/// Applies the `APP_*` variables and ignores empty ones. `id` is this node's id, if known.
pub(super) fn take_environment(
    resolved: &mut Resolved,
    environment: Environment<'_>,
    id: Option<u64>,
) -> Result<(), NodeConfigError> {
    for (name, key, form) in ENVIRONMENT {
        let Some(value) = environment(name).filter(|value| !value.is_empty()) else { continue };
        match form {
            Form::Same => resolved.set(key, &value, name)?,
            Form::Peers => {
                let peers = peers(resolved, &value, id.unwrap_or(0))
                    .map_err(|problem| foreign(name, "the environment", &problem))?;
                resolved.set_founders(&peers, name)?;
            }
            Form::Entries => resolved.set_entries(&value, name)?,
            Form::Raft if value.trim() == "raft" => {}
            Form::Raft => return Err(foreign(name, "the environment", &format!("it must be `raft`, not `{value}`"))),
        }
    }
    Ok(())
}

/// Converts a list of `id=host:port`, or of `host:port` numbered by position. A missing host means this machine.
fn peers(resolved: &mut Resolved, text: &str, id: u64) -> Result<String, String> {
    let parts: Vec<&str> = text.split(',').map(str::trim).filter(|part| !part.is_empty()).collect();
    let named = parts.iter().filter(|part| part.contains('=')).count();
    let listen = resolved.config.listen.clone();
    if named == 0 {
        let own = usize::try_from(id).ok().and_then(|id| parts.get(id.checked_sub(1)?));
        let port = |text: &str| Address::read(&with_host(text)).ok().map(|address| address.port);
        if listen.is_some_and(|listen| own.and_then(|own| port(own)) != Some(listen.port)) {
            return Err(format!(
                "the list has no ids, so nodes are numbered by their position, but position {id} is not this node's: write \
                 id=host:port"
            ));
        }
        resolved.warn(String::from(
            "APP_PEERS has no ids, so nodes are numbered by their position: give every node the same list",
        ));
        let numbered = parts.iter().enumerate().map(|(at, part)| format!("{}={}", at + 1, with_host(part)));
        return Ok(numbered.collect::<Vec<_>>().join(","));
    }
    if named < parts.len() {
        return Err(String::from("some nodes have ids and others have none: write id=host:port for each"));
    }
    let mut all = Vec::new();
    let mut lists_own = false;
    for (name, address) in parts.iter().filter_map(|part| part.split_once('=')) {
        lists_own |= node_number(name) == Some(id);
        all.push(format!("{name}={}", with_host(address)));
    }
    // The list may omit this node if its listen address names a specific host, or if it and all others name none.
    let is_local = resolved.without_host.contains_key("listen") && parts.iter().all(|part| part.contains("=:"));
    match listen.filter(|_| !lists_own && id != 0) {
        Some(own) if is_local => all.push(format!("{id}=127.0.0.1:{}", own.port)),
        Some(own) if own.host != "0.0.0.0" => all.push(format!("{id}={}", own.of_shard(0))),
        _ => {}
    }
    Ok(all.join(","))
}

/// Puts an address without a host, such as `:8081`, on loopback.
fn with_host(address: &str) -> String {
    let address = address.trim();
    if address.starts_with(':') { format!("127.0.0.1{address}") } else { address.to_owned() }
}

fn foreign(name: &str, origin: &str, problem: &str) -> NodeConfigError {
    NodeConfigError::Foreign { name: name.to_owned(), origin: origin.to_owned(), problem: problem.to_owned() }
}

impl Resolved {
    /// Sets the peers from a foreign setting.
    fn set_founders(&mut self, peers: &str, origin: &str) -> Result<(), NodeConfigError> {
        self.set("peers", peers, origin)?;
        self.founders = Some(origin.to_owned());
        Ok(())
    }

    fn set_entries(&mut self, value: &str, origin: &str) -> Result<(), NodeConfigError> {
        if value.trim() != "0" {
            return self.set("snapshot_log_entries", value, origin);
        }
        self.warn(format!(
            "{origin} = 0: the number of log entries no longer triggers snapshots, but the size of the log still does \
             (snapshot_log_bytes, snapshot_segments), because it would grow without limit"
        ));
        self.set("snapshot_log_entries", "1000000000000", origin)
    }
}

/// Whether a top-level key belongs to `raft.yaml` or `cluster.json`.
pub(super) fn is_foreign(key: &str) -> bool {
    matches!(key, "cluster" | "raft" | "storage" | "api" | "nodes")
}

/// Applies the keys of `raft.yaml` and `cluster.json`. `id` is this node's id, if known.
pub(super) fn take_file(
    resolved: &mut Resolved,
    path: &Path,
    table: &Map<String, Value>,
    id: Option<u64>,
) -> Result<(), NodeConfigError> {
    let file = path.display().to_string();
    let mut timing = Timing::default();
    let mut compaction = None;
    for (section, value) in table {
        let Value::Object(keys) = value else {
            let own = "it must be a table (the cluster.json of `ringraft cluster start` is not a configuration file)";
            return Err(foreign(section, &file, own));
        };
        if section == "nodes" {
            take_nodes(resolved, &file, keys, id)?;
            continue;
        }
        for (key, value) in keys {
            let name = format!("{section}.{key}");
            let (text, origin) = (plain_text(value), format!("{name} in {file}"));
            let malformed = |problem: String| foreign(&name, &file, &problem);
            match name.as_str() {
                "cluster.nodes" => resolved.set_founders(&listed(value).map_err(malformed)?, &origin)?,
                "raft.election_timeout" => timing.election_ms = Some(milliseconds(&text).map_err(malformed)?),
                "raft.heartbeat_interval" => timing.heartbeat_ms = Some(milliseconds(&text).map_err(malformed)?),
                "raft.snapshot_interval" => resolved.set_entries(&text, &origin)?,
                "raft.log_compaction_threshold" => compaction = Some((text, origin)),
                "storage.data_dir" => resolved.set("data_dir", &text, &origin)?,
                "storage.wal_dir" => resolved.set("wal_dir", &text, &origin)?,
                "storage.sync_writes" => synchronous(&text).map_err(malformed)?,
                "api.http_port" => resolved.set("http_address", &format!(":{text}"), &origin)?,
                "api.grpc_port" => resolved.set("grpc_address", &format!(":{text}"), &origin)?,
                _ => return Err(NodeConfigError::UnknownKey { path: path.into(), key: name, hint: String::new() }),
            }
        }
    }
    compaction.map_or(Ok(()), |(text, origin)| note_compaction(resolved, &text, &origin))?;
    timing.apply(resolved, &file)
}

/// Converts `cluster.nodes` of `raft.yaml` to the format of `--peers`.
fn listed(value: &Value) -> Result<String, String> {
    let nodes = value.as_array().ok_or("it must be a list of nodes, each with `id` and `address`")?;
    let peer = |node: &Value| {
        let table = node.as_object().filter(|table| table.len() == 2)?;
        Some(format!("{}={}", plain_text(table.get("id")?), plain_text(table.get("address")?)))
    };
    let peers: Option<Vec<String>> = nodes.iter().map(peer).collect();
    Ok(peers.ok_or("each node must have `id` and `address`, and nothing else")?.join(","))
}

/// Applies `nodes` of `cluster.json`: `rpc_addr` is the address for peers, `http_addr` this node's HTTP address.
fn take_nodes(
    resolved: &mut Resolved,
    file: &str,
    nodes: &Map<String, Value>,
    id: Option<u64>,
) -> Result<(), NodeConfigError> {
    let mut peers = Vec::new();
    for (key, node) in nodes {
        let name = format!("nodes.{key}");
        let malformed = |problem: &str| foreign(&name, file, problem);
        let node = node.as_object().ok_or_else(|| malformed("it must be a table"))?;
        if let Some(other) = node.keys().find(|key| !["id", "http_addr", "rpc_addr"].contains(&key.as_str())) {
            return Err(malformed(&format!("there is no key `{other}`; use `id`, `http_addr` and `rpc_addr`")));
        }
        let given = node.get("id").map_or_else(|| key.clone(), plain_text);
        if given != *key {
            return Err(malformed(&format!("its `id` is {given}, but must be the same as its key")));
        }
        let address = node.get("rpc_addr").map(plain_text).ok_or_else(|| malformed("rpc_addr is missing"))?;
        peers.push(format!("{key}={address}"));
        let http = node.get("http_addr").map(plain_text);
        if let Some(http) = http
            && id.is_some()
            && node_number(key) == id
        {
            resolved.set("http_address", &http, &format!("{name}.http_addr in {file}"))?;
        }
    }
    resolved.set_founders(&peers.join(","), &format!("nodes in {file}"))
}

fn synchronous(text: &str) -> Result<(), String> {
    match text {
        "true" => Ok(()),
        "false" => Err(String::from(
            "it cannot be switched off: every acknowledged write is durable on a majority. Remove the key. Writes that \
             wait share a flush, so it costs little",
        )),
        _ => Err(format!("`{text}` is neither `true` nor `false`")),
    }
}

/// Warns if the log can exceed the compaction threshold: it keeps all entries since the second newest snapshot.
fn note_compaction(resolved: &mut Resolved, text: &str, origin: &str) -> Result<(), NodeConfigError> {
    let threshold: u64 =
        text.trim().parse().map_err(|_| foreign(origin, "the file", "it must be a number of entries"))?;
    let every = resolved.config.snapshot_log_entries;
    if every.saturating_mul(2) > threshold {
        resolved.warn(format!(
            "{origin} is ignored: the log keeps the entries of up to two snapshots, here twice {every} \
             (snapshot_log_entries, raft.snapshot_interval)"
        ));
    }
    Ok(())
}

/// The election timeout and heartbeat interval of `raft.yaml`.
#[derive(Clone, Copy, Debug, Default)]
struct Timing {
    election_ms: Option<u64>,
    heartbeat_ms: Option<u64>,
}

/// Candidate tick lengths, longest first. The first one that divides both times is used.
const TICKS_MS: [u64; 5] = [25, 10, 5, 2, 1];

impl Timing {
    /// Converts the times to ticks. An election starts after one to two times the election timeout.
    fn apply(self, resolved: &mut Resolved, file: &str) -> Result<(), NodeConfigError> {
        let (election, heartbeat) = match (self.election_ms, self.heartbeat_ms) {
            (None, None) => return Ok(()),
            (election, heartbeat) => (election.unwrap_or(500), heartbeat.unwrap_or(50)),
        };
        let fits = |tick: &u64| election.is_multiple_of(*tick) && heartbeat.is_multiple_of(*tick);
        let tick = TICKS_MS.into_iter().find(fits).unwrap_or(1);
        let origin = format!("raft.election_timeout and raft.heartbeat_interval in {file}");
        for (key, value) in [
            ("tick_ms", tick),
            ("heartbeat_ticks", heartbeat / tick),
            ("election_ticks_min", election / tick),
            ("election_ticks_max", 2 * election / tick),
        ] {
            resolved.set(key, &value.to_string(), &origin)?;
        }
        Ok(())
    }
}

/// Parses `150ms`, `1s` or `1.5s` into whole milliseconds.
fn milliseconds(text: &str) -> Result<u64, String> {
    let problem = || format!("`{text}` is not a time in whole milliseconds, such as 150ms or 2s");
    let text = text.trim();
    let (number, factor) = match text.strip_suffix("ms") {
        Some(number) => (number, 1.0),
        None => (text.strip_suffix('s').ok_or_else(problem)?, 1_000.0),
    };
    if !number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return Err(problem());
    }
    let value = number.parse::<f64>().map_err(|_| problem())? * factor;
    if value.fract() != 0.0 || !(1.0..=3_600_000.0).contains(&value) { Err(problem()) } else { Ok(value as u64) }
}

/// Flags of other programs that stand for several settings.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ForeignFlags {
    /// As `--init`.
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    bootstrap: Option<bool>,
    /// The gRPC port.
    #[arg(long, hide = true)]
    port: Option<u16>,
    /// The port of ringraft's own protocol; with `--bootstrap` this node alone founds the cluster.
    #[arg(long, alias = "raft_port", hide = true)]
    raft_port: Option<u16>,
    /// Names the command that joins.
    #[arg(long, alias = "join_addr", hide = true)]
    join_addr: Option<String>,
}

impl ForeignFlags {
    /// The `ringraft join` that does what `--join_addr` and the other flags ask for.
    fn join_command(&self, seed: &str, resolved: &Resolved) -> String {
        let is_local = Address::read(seed).is_ok_and(|seed| seed.is_loopback());
        let (host, port) = (if is_local { "127.0.0.1" } else { "THIS_HOST" }, self.raft_port.unwrap_or(7_100));
        let (mut own, mut of_node) = (format!("--seed {} --address {host}:{port}", shell_word(seed)), String::new());
        let is_flag = |key: &str| resolved.origins.get(key).is_some_and(|origin| origin.starts_with("--"));
        let given = resolved.config.values().into_iter().filter(|(key, _)| is_flag(key));
        let data_dir = (!is_flag("data_dir")).then(|| ("data_dir", format!("data-{port}")));
        for (key, value) in given.chain(data_dir).chain(self.port.map(|port| ("grpc_address", format!(":{port}")))) {
            let flags = if matches!(key, "id" | "data_dir") { &mut own } else { &mut of_node };
            *flags += &format!(" --{} {}", key.replace('_', "-"), shell_word(&value));
        }
        format!("ringraft join {own} --{of_node}")
    }

    /// Applies the foreign flags. The native flags were applied before, and take precedence.
    pub(super) fn take(&self, resolved: &mut Resolved) -> Result<(), NodeConfigError> {
        if let Some(seed) = &self.join_addr {
            let problem = format!("to join a cluster, use another command: {}", self.join_command(seed, resolved));
            return Err(foreign("--join_addr", "a flag", &problem));
        }
        resolved.config.init |= self.bootstrap == Some(true);
        let by_flag =
            |resolved: &Resolved, key: &str| resolved.origins.get(key).is_some_and(|origin| origin.starts_with("--"));
        if let Some(port) = self.port
            && !by_flag(resolved, "grpc_address")
        {
            resolved.set("grpc_address", &format!(":{port}"), "--port")?;
        }
        let Some(port) = self.raft_port else { return Ok(()) };
        if !by_flag(resolved, "listen") {
            resolved.set("listen", &format!(":{port}"), "--raft_port")?;
        }
        if self.bootstrap == Some(true) && !resolved.is_set("peers") && resolved.config.id != 0 {
            let own = format!("{}=127.0.0.1:{port}", resolved.config.id);
            resolved.set_founders(&own, "--raft_port")?;
        }
        Ok(())
    }
}

/// Says so if `APP_GRPC_ADDR` does not serve what its name promises.
pub(super) fn warn_without_grpc(resolved: &mut Resolved) {
    let is_foreign = resolved.origins.get("listen").is_some_and(|origin| origin == "APP_GRPC_ADDR");
    if let Some(own) = resolved.config.listen.as_ref().filter(|_| is_foreign && !resolved.config.shares_port()) {
        let flag = format!("`--http-address {}`", own.of_shard(0));
        resolved.warn(format!(
            "APP_GRPC_ADDR serves ringraft's own protocol. Without TLS, {flag} adds gRPC and HTTP there"
        ));
    }
}

/// Derives a missing cluster id from the peers, so that all nodes with the same peers agree on it.
pub(super) fn derive_cluster_id(resolved: &mut Resolved) -> Result<(), NodeConfigError> {
    if resolved.is_set("cluster_id") || resolved.config.peers.0.is_empty() {
        return Ok(());
    }
    let peers = resolved
        .config
        .values()
        .into_iter()
        .find(|(key, _)| *key == "peers")
        .map_or_else(String::new, |(_, peers)| peers);
    let id = format!("{:032x}", xxh3_128(format!("ringraft cluster of {peers}").as_bytes()));
    resolved.warn(format!(
        "no cluster_id is given, so it is derived from the peers: {id}. Another cluster at the same addresses would \
         get the same id: set cluster_id for a permanent cluster"
    ));
    resolved.set("cluster_id", &id, "follows from peers")
}

#[cfg(test)]
mod tests;
