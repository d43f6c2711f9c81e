//! Attacks by strangers who can reach a node's ports and know only its address.
//!
//! Each test attacks the real binary with raw frames or raw HTTP. `tools/docs/security.md` says what is protected and what
//! is not yet.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use ringraft_net::frame::{self, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::wire::items;
use ringraft_net::wire::{
    self, Hello, Introduction, Operation, Outcome, PROTOCOL_VERSION_BEFORE, RefusalCode, Refused, Report, Request,
    Role, WatchEnd, WatchEvent, WatchRequest,
};
use ringraft_tools::admin;
use rustix::net::{AddressFamily, SocketType};
use serde_json::json;

use crate::bad_peers::header;
use crate::client::Session;
use crate::harness::{TestCluster, binary, eventually, ringraft, shape, temp_dir, text};
use crate::http::{call, cluster, exchange, get, http};
use crate::raw::{RawConnection, client_hello};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The information that a stranger can get from a node.
struct Stranger {
    cluster: [u8; 16],
    digest: u64,
}

impl Stranger {
    /// A welcome reveals the cluster id, and a refusal reveals the digest of the settings.
    fn learn(address: &str) -> Self {
        let (_, welcome) = RawConnection::open(address).expect("a client is welcome");
        let somebody = Self { cluster: welcome.cluster, digest: 0 };
        let other = welcome.topology.nodes.iter().find(|node| node.node != welcome.node).expect("another node").node;
        let refused = somebody.speak_as(other, 1, welcome.node, address).expect_err("the digest is wrong");
        let digest = refused.split_once("(digest ").and_then(|(_, rest)| rest.split_once(' ')).expect("a digest").0;
        Self { digest: u64::from_str_radix(digest, 16).expect("a number"), ..somebody }
    }

    /// Gets a node's instance from its refusal of a peer that expects a different instance.
    fn instance_of(&self, node: u64, address: &str) -> u64 {
        let other = if node == 1 { 2 } else { 1 };
        let introduction = Introduction { instance: 1, newcomer: false, expects: 1 };
        let refused = self.introduce(other, node, address, introduction).expect_err("it is another one");
        let reported = refused.split_once("is another one (instance ").and_then(|(_, rest)| rest.split_once(')'));
        reported.and_then(|(number, _)| number.parse().ok()).unwrap_or_else(|| panic!("{refused}"))
    }

    /// A link that claims to come from node `from`.
    fn speak_as(&self, from: u64, instance: u64, to: u64, address: &str) -> Result<RawConnection, String> {
        self.introduce(from, to, address, Introduction { instance, newcomer: false, expects: 0 })
    }

    fn introduce(&self, from: u64, to: u64, address: &str, said: Introduction) -> Result<RawConnection, String> {
        let mut connection = RawConnection::connect(address).expect("a connection");
        let hello = Hello {
            cluster: self.cluster,
            protocol: PROTOCOL_VERSION_BEFORE,
            role: Role::Peer,
            node: from,
            to_node: to,
            to_shard: 0,
            config_digest: self.digest,
            ..client_hello()
        };
        connection.greet_as(&hello, Some(said)).map_err(|error| format!("{error:#}"))?;
        Ok(connection)
    }
}

/// A fake node that records which nodes dial it, and tells each that it was removed.
fn made_up_node() -> (String, Arc<Mutex<BTreeMap<u64, u32>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let dialed = Arc::new(Mutex::new(BTreeMap::new()));
    let noted = Arc::clone(&dialed);
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let (mut bytes, mut chunk) = (Vec::new(), [0; 4_096]);
            while let (Ok(None), Ok(count @ 1..)) = (frame::parse(&bytes, &Limits::HANDSHAKE), stream.read(&mut chunk))
            {
                bytes.extend_from_slice(&chunk[..count]);
            }
            let Ok(Some(first)) = frame::parse(&bytes, &Limits::HANDSHAKE) else { continue };
            let Ok(hello) = wire::view_hello(first.head) else { continue };
            *noted.lock().expect("a lock").entry(hello.node).or_insert(0) += 1;
            let mut answer = Vec::new();
            Refused { code: RefusalCode::Removed, message: String::from("go away") }.append_frame(&mut answer);
            let _ = stream.write_all(&answer);
        }
    });
    (address, dialed)
}

#[test]
fn forged_topology() {
    let mut cluster = TestCluster::start(&shape(3));
    let stranger = Stranger::learn(&cluster.address(1));
    let (address, dialed) = made_up_node();
    let topology = json!({
        "format": 1, "epoch": 1_000, "shards": 1, "replication_factor": 3, "removed": [1, 2, 3], "placements": [[77]],
        "nodes": [{"id": 77, "seat": 77, "addresses": [address], "instance": 0, "state": "active"}],
    });
    let pairs = (1..=3).flat_map(|from| (1..=3).map(move |to| (from, to))).filter(|(from, to)| from != to);
    let pairs: Vec<(u64, u64)> = pairs.collect();
    let instances = [1, 2, 3].map(|node| stranger.instance_of(node, &cluster.address(node)));
    // Forged reports from all peers tell each node that all are removed. The fake node that they name confirms it.
    let all_have_dialed = eventually(TIMEOUT, || {
        for (from, to) in &pairs {
            let report = Report { node: *from, epoch: 1_000, topology: topology.to_string(), ..Report::default() };
            let mut bytes = Vec::new();
            report.append_frame(&mut bytes);
            // The checks below detect a node that has stopped.
            let link = TcpStream::connect(cluster.address(*to)).ok()?;
            drop(link);
            let instance = instances[*from as usize - 1];
            stranger.speak_as(*from, instance, *to, &cluster.address(*to)).ok()?.send(&bytes).ok()?;
        }
        let dialed = dialed.lock().expect("a lock");
        (1..=3).all(|node| dialed.get(&node).is_some_and(|times| *times > 1)).then_some(())
    });
    for node in 1..=3 {
        assert!(cluster.running_pid(node).is_some(), "node {node} stopped: {}", cluster.log_tail(node));
    }
    all_have_dialed.expect("a node that a peer tells of is dialed");
    cluster.serve();
    Session::without(&cluster.file().endpoints()).put("key", "value").expect("the cluster serves");
    let kept = fs::read_to_string(cluster.data_directory(1).join("topology.json")).expect("its topology");
    assert!(kept.contains("\"removed\":[]"), "it is on disk: {kept}");
}

#[test]
fn reserved_keys() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    let key = b"\0ringraft/topology".to_vec();
    let range = |start: &[u8], end: &[u8]| Operation::Range {
        group: 0,
        start: start.to_vec(),
        end: end.to_vec(),
        limit: 0,
        keys_only: false,
    };
    let (mut connection, _) = RawConnection::open(&address).expect("a connection");
    for operation in [
        Operation::Get { key: key.clone() },
        range(&key, &[]),
        range(b"\0ringraft/", b"\0ringraft0"),
        Operation::Put { key, value: b"x".to_vec() },
    ] {
        let reply = connection.request(&Request { operations: vec![operation.clone()], ..Request::default() });
        let outcome = reply.expect("an answer").outcome;
        assert!(matches!(outcome, Outcome::BadRequest { .. }), "{operation:?}: {outcome:?}");
    }
    for prefix in [b"\0ringraft/".as_slice(), b"\0ringraft/topology"] {
        let reported = watch(&address, prefix);
        assert!(matches!(reported, WatchEvent::Ended { end: WatchEnd::BadRequest, .. }), "{prefix:?}: {reported:?}");
    }
    // Even a watch of all keys does not receive the cluster's own keys.
    Session::without(std::slice::from_ref(&address)).put("key", "value").expect("a write");
    for prefix in [b"".as_slice(), b"\0", b"\0ringraft"] {
        let WatchEvent::Changes { items, .. } = watch(&address, prefix) else { panic!("a watch of {prefix:?}") };
        let keys: Vec<Vec<u8>> = items::items(&items).map(|item| item.expect("an item").key.to_vec()).collect();
        let expected: &[&[u8]] = if prefix.is_empty() { &[b"key"] } else { &[] };
        assert_eq!(keys, expected, "{prefix:?}");
    }
}

/// The first event of a watch that starts at the beginning of the log.
fn watch(address: &str, prefix: &[u8]) -> WatchEvent {
    let (mut connection, _) = RawConnection::open(address).expect("a connection");
    let mut bytes = Vec::new();
    WatchRequest { group: 0, from: 1, prefix: prefix.to_vec() }.append_frame(&mut bytes, 1);
    connection.send(&bytes).expect("a connection");
    let answer = connection.receive().expect("an answer");
    assert_eq!(answer.kind, FrameKind::WatchEvent);
    wire::view_watch_event(&answer.head).expect("an event")
}

#[test]
fn cross_site_post() {
    let cluster = cluster(&shape(1));
    let address = http(&cluster, 1);
    let port = address.rsplit_once(':').expect("a port").1;
    let own = format!("http://{address}");
    let json = ("Content-Type", "application/json");
    let put = |headers: &[(&str, &str)]| call(&address, "POST /kv/key", headers, b"{\"value\":\"v\"}").status;
    for origin in ["http://evil.example", "https://evil.example:1", "null", &format!("http://127.0.0.1:1{port}")] {
        assert_eq!(put(&[json, ("Origin", origin)]), 403, "{origin}");
        let moved = call(&address, "POST /admin/snapshot", &[json, ("Origin", origin)], b"{\"group\":0}");
        assert_eq!(moved.status, 403, "{origin}: {}", moved.text());
        assert_eq!(call(&address, "GET /metrics", &[("Origin", origin)], b"").status, 403, "{origin}");
    }
    assert_eq!(get(&address, "/kv/key").status, 404, "nothing was written");
    assert_eq!((put(&[json, ("Origin", &own)]), put(&[json])), (200, 200), "its own pages and programs may");
    // DNS rebinding: an attacker points their own host name at this machine.
    let read = |host: &str| {
        let request = format!("GET /kv/key HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
        exchange(&address, request.as_bytes()).expect("an answer").status
    };
    for host in [format!("evil.example:{port}"), String::from("127.0.0.1.evil.example"), String::from("evil.example.")]
    {
        assert_eq!(read(&host), 403, "{host}");
    }
    for host in [format!("localhost:{port}"), String::from("LOCALHOST"), format!("[::1]:{port}"), String::from("box")] {
        assert_eq!(read(&host), 200, "{host}");
    }
}

/// The paths below a directory that users other than the owner may read, write or enter.
fn open_to_others(dir: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).expect("a directory").flatten() {
        let metadata = entry.metadata().expect("a file");
        if metadata.permissions().mode() & 0o077 != 0 {
            found.push(format!("{} {:o}", entry.path().display(), metadata.permissions().mode()));
        }
        if metadata.is_dir() {
            found.extend(open_to_others(&entry.path()));
        }
    }
    found
}

#[test]
fn files_are_for_their_owner_alone() {
    let cluster = TestCluster::start(&shape(1));
    assert_eq!(open_to_others(&cluster.data_directory(1)), [""; 0], "of a node");
    drop(cluster);
    let _exclusive = crate::harness::place();
    let dir = temp_dir();
    let directory = dir.path().join("cluster");
    let path = directory.to_str().expect("a path");
    let small = ["--", "--segment-bytes=32MiB", "--segment-pool=1"];
    let started = ringraft(&[&["cluster", "start", "--nodes=1", "--dir", path][..], &small].concat());
    let open = open_to_others(dir.path());
    let stopped = ringraft(&["cluster", "stop", "--dir", path]);
    assert!(started.status.success() && stopped.status.success(), "{} {started:?}", text(&started));
    assert_eq!(open, [""; 0], "of a local cluster of {}", binary().display());
}

/// The number of connections that the other side has not closed.
fn count_open(connections: &mut [RawConnection]) -> usize {
    let is_open = |connection: &mut RawConnection| {
        connection.set_timeout(Duration::from_millis(1)).expect("a socket");
        connection.receive_or_end().is_err_and(|error| error.to_string().contains("no answer in time"))
    };
    connections.iter_mut().map(|connection| usize::from(is_open(connection))).sum()
}

#[test]
fn hoarder_of_links() {
    let cluster = TestCluster::start(&shape(3));
    let address = cluster.address(1);
    let stranger = Stranger::learn(&address);
    let instance = stranger.instance_of(2, &cluster.address(2));
    let links = (0..40).map(|_| stranger.speak_as(2, instance, 1, &address).expect("nothing tells it from node 2"));
    let mut links: Vec<RawConnection> = links.collect();
    let few = eventually(TIMEOUT, || (count_open(&mut links) <= 2).then_some(()));
    few.unwrap_or_else(|| panic!("{} links of one member are open", count_open(&mut links)));
    let is_linked = || {
        let status: serde_json::Value =
            serde_json::from_str(&admin::connect(&cluster.address(2)).ok()?.0.status().ok()?).ok()?;
        status["peers_connected"].as_array()?.contains(&json!(1)).then_some(())
    };
    eventually(TIMEOUT, is_linked).expect("node 2 itself is not shut out");
}

#[test]
fn hoarder_of_half_frames() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    let bytes = [header(FrameKind::Request, (4 << 20) - 64, 1), vec![0; (4 << 20) - 4_096]].concat();
    let mut connections = Vec::new();
    for _ in 0..90 {
        let (mut connection, _) = RawConnection::open(&address).expect("a connection");
        connection.send(&bytes).expect("it is read");
        connections.push(connection);
    }
    // 64 such frames fill 256 MiB.
    let few = eventually(TIMEOUT, || (count_open(&mut connections) <= 65).then_some(()));
    few.unwrap_or_else(|| panic!("{} frames of 4 MiB wait for their ends", count_open(&mut connections)));
    assert!(count_open(&mut connections) >= 60, "not more are closed than must be");
    Session::without(&[address]).put("key", "value").expect("the node serves");
}

/// A connection from another address of this machine.
pub(crate) fn socket_from(source: &str, address: &str) -> TcpStream {
    let socket = rustix::net::socket(AddressFamily::INET, SocketType::STREAM, None).expect("a socket");
    let source: SocketAddr = format!("{source}:0").parse().expect("an address");
    rustix::net::bind(&socket, &source).expect("an address of this machine");
    rustix::net::connect(&socket, &address.parse::<SocketAddr>().expect("an address")).expect("a connection");
    let stream = TcpStream::from(socket);
    stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
    stream
}

/// Connects as a native client from the address `source`.
fn connect_from(source: &str, address: &str) -> Option<TcpStream> {
    let mut stream = socket_from(source, address);
    let mut hello = Vec::new();
    client_hello().append_frame(&mut hello);
    let _ = stream.write_all(&hello);
    let (mut bytes, mut chunk) = (Vec::new(), [0; 4_096]);
    while let Ok(count @ 1..) = stream.read(&mut chunk) {
        bytes.extend_from_slice(&chunk[..count]);
        if let Ok(Some(answer)) = frame::parse(&bytes, &Limits::HANDSHAKE) {
            return (answer.kind == FrameKind::Welcome).then_some(stream);
        }
    }
    None
}

#[test]
fn hoarder_of_connections() {
    let mut shape = shape(1);
    shape.node_arguments.extend(["--connections-max=300", "--connections-per-address-max=60"].map(String::from));
    let cluster = TestCluster::start(&shape);
    let address = cluster.address(1);
    let idle: Vec<TcpStream> = (0..200).filter_map(|_| connect_from("127.0.0.9", &address)).collect();
    assert_eq!(idle.len(), 60, "of one address");
    // The cluster's own machines are exempt from the limit, because its HTTP servers connect from there.
    let beside: Vec<TcpStream> = (0..130).filter_map(|_| connect_from("127.0.0.1", &address)).collect();
    assert_eq!(beside.len(), 130, "of a machine of the cluster");
    Session::without(std::slice::from_ref(&address)).put("key", "value").expect("others are served");
    drop(idle);
    let again = eventually(TIMEOUT, || connect_from("127.0.0.9", &address));
    again.expect("who has closed its connections may come back");
}

#[test]
fn who_was_refused_is_in_the_log_and_does_not_fill_it() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    for number in 0..300_u16 {
        let mut connection = RawConnection::connect(&address).expect("a connection");
        let [high, low] = number.to_be_bytes();
        let mut cluster = [7; 16];
        (cluster[0], cluster[1]) = (high, low);
        connection.greet(&Hello { cluster, ..client_hello() }).expect_err("another cluster");
    }
    let read = || fs::read_to_string(cluster.log_path(1)).expect("a log");
    let reported = eventually(TIMEOUT, || read().contains("more connections were refused").then_some(()));
    let log = read();
    let lines: Vec<&str> = log.lines().filter(|line| line.contains("a connection was refused")).collect();
    assert!(reported.is_some() && lines.iter().all(|line| line.contains("from=127.0.0.1 ")), "{log}");
    assert!((1..100).contains(&lines.len()), "{} lines for 300 refusals", lines.len());
}
