//! Connections that are wrong, broken or hostile: each gets a clear answer or a closed connection, and nothing is lost.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use ringraft_net::frame::{self, FrameKind};
use ringraft_net::wire::{
    self, CLIENT_PROTOCOL_VERSION, Hello, Operation, PROTOCOL_VERSION, PROTOCOL_VERSION_BEFORE, Request, Role,
};
use ringraft_tools::ports;
use tempfile::TempDir;

use crate::client::Session;
use crate::harness::{TestCluster, binary, eventually, shape, temp_dir};
use crate::raw::{RawConnection, client_hello};

const TIMEOUT: Duration = Duration::from_secs(20);

fn refusal(address: &str, hello: &Hello) -> String {
    let answer = RawConnection::connect(address).and_then(|mut connection| connection.greet(hello));
    match answer {
        Ok(welcome) => panic!("welcomed by node {}: {hello:?}", welcome.node),
        Err(error) => format!("{error:#}"),
    }
}

#[test]
fn a_wrong_hello_is_refused_with_the_reason() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    let (_, welcome) = RawConnection::open(&address).expect("a right hello is welcome");
    let client = client_hello();
    let peer =
        Hello { role: Role::Peer, node: 2, to_node: 1, to_shard: 0, protocol: PROTOCOL_VERSION, ..client.clone() };
    let peer = Hello { cluster: welcome.cluster, ..peer };
    let newer = PROTOCOL_VERSION + 1;
    let versions = format!("versions {CLIENT_PROTOCOL_VERSION} to {PROTOCOL_VERSION}, the other side version {newer}");
    let of_peers = format!("speaks protocol versions {PROTOCOL_VERSION_BEFORE} to {PROTOCOL_VERSION}");
    let cases = [
        (Hello { cluster: [7; 16], ..client.clone() }, "07070707"),
        (Hello { protocol: newer, ..client.clone() }, versions.as_str()),
        (Hello { to_node: 9, ..client.clone() }, "wants node 9"),
        (Hello { to_shard: 5, ..client.clone() }, "wants shard 5"),
        (Hello { cluster: [7; 16], ..peer.clone() }, "07070707"),
        (Hello { protocol: 0, ..peer.clone() }, "protocol version"),
        (Hello { protocol: client.protocol, ..peer }, of_peers.as_str()),
    ];
    for (hello, expected) in cases {
        let said = refusal(&address, &hello);
        assert!(said.contains(expected), "{hello:?} was refused with {said:?}, not {expected:?}");
    }
    Session::without(&[address]).put("key", "value").expect("the node still serves");
}

/// A header with a valid checksum; body bytes may follow.
pub(crate) fn header(kind: FrameKind, head_length: u32, version: u8) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::begin(&mut bytes, kind, 1).finish();
    bytes[2] = version;
    bytes[4..8].copy_from_slice(&head_length.to_le_bytes());
    let checksum = crc32c::crc32c(&bytes[..20]);
    bytes[20..24].copy_from_slice(&checksum.to_le_bytes());
    bytes
}

fn request_with_a_flipped_bit() -> Vec<u8> {
    let operations = vec![Operation::Put { key: b"flipped".to_vec(), value: b"value".to_vec() }];
    let mut bytes = Vec::new();
    Request { operations, ..Request::default() }.append_frame(&mut bytes, 1);
    let last = bytes.len() - 1;
    bytes[last] ^= 1;
    bytes
}

/// Sends bytes and waits for the connection to close. Returns the text of any refusal.
fn outcome(address: &str, greet: bool, bytes: &[u8]) -> String {
    let mut connection = RawConnection::connect(address).expect("a connection");
    if greet {
        connection.greet(&client_hello()).expect("a welcome");
    }
    // The node may close before everything is sent.
    let _ = connection.send(bytes);
    let mut said = String::new();
    loop {
        match connection.receive_or_end() {
            Ok(Some(answer)) if answer.kind == FrameKind::Refused => {
                said.push_str(&wire::view_refused(&answer.head).expect("a refusal").message);
            }
            Ok(Some(answer)) => panic!("answered garbage with {:?}", answer.kind),
            Ok(None) => return said,
            Err(error) => {
                let reset = format!("{error:#}").contains("reset");
                assert!(reset, "the connection was not closed: {error:#}; said: {said}");
                return said;
            }
        }
    }
}

#[test]
fn garbage_and_oversize_frames_end_only_their_connection() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    let mut session = Session::without(std::slice::from_ref(&address));
    session.put("key", "value").expect("a write");
    let garbage: Vec<u8> = (0..100_000_u32).map(|number| (number.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    let cases: [(&str, bool, Vec<u8>, &str); 7] = [
        ("garbage first", false, garbage.clone(), "not a ringraft frame"),
        ("garbage later", true, garbage, ""),
        ("another frame version", false, header(FrameKind::Hello, 0, 9), "version 9"),
        ("oversize first", false, header(FrameKind::Hello, 1 << 30, 1), "at most"),
        ("oversize later", true, header(FrameKind::Request, 64 << 20, 1), ""),
        ("no hello", false, request_frame(), "not Hello"),
        ("a flipped bit", true, request_with_a_flipped_bit(), ""),
    ];
    for (name, greet, bytes, expected) in cases {
        let said = outcome(&address, greet, &bytes);
        assert!(said.contains(expected), "{name}: said {said:?}, not {expected:?}");
        assert_eq!(session.get("key").expect("a read").as_deref(), Some("value"), "after {name}");
    }
    assert_eq!(session.get("flipped").expect("a read"), None, "a damaged request must not be done");
}

#[test]
fn who_types_or_speaks_http_is_answered_with_text() {
    let cluster = TestCluster::start(&shape(1));
    for line in ["GET / HTTP/1.1\r\nHost: x\r\n\r\n", "?\r\n", "\r\n"] {
        let mut stream = TcpStream::connect(cluster.address(1)).expect("a connection");
        stream.write_all(line.as_bytes()).expect("it is sent");
        let mut said = String::new();
        stream.read_to_string(&mut said).expect("an answer and the end");
        let head = if line.starts_with("GET") { "HTTP/1.1 400 " } else { "-ERR this port" };
        assert!(
            said.starts_with(head) && said.contains("this port takes the protocols of ringraft and of Redis"),
            "{line}: {said}"
        );
    }
    let mut stream = TcpStream::connect(cluster.address(1)).expect("a connection");
    stream.write_all(b"PING\r\nQUIT\r\n").expect("it is sent");
    let mut said = String::new();
    stream.read_to_string(&mut said).expect("the replies and the end");
    assert_eq!(said, "+PONG\r\n+OK\r\n");
}

fn request_frame() -> Vec<u8> {
    let mut bytes = Vec::new();
    Request { operations: vec![Operation::Get { key: b"key".to_vec() }], ..Request::default() }
        .append_frame(&mut bytes, 1);
    bytes
}

#[test]
fn a_node_of_another_cluster_is_kept_out_and_says_so() {
    let mut cluster = TestCluster::start(&shape(3));
    let endpoints = cluster.file().endpoints();
    let term = cluster.serve().leaders()[&0].1;
    let stray = Stray::start(&endpoints);
    let reported = eventually(TIMEOUT, || stray.log().contains("belongs to cluster").then_some(()));
    assert!(reported.is_some(), "the stray's log lacks the line: {}", stray.log());
    Session::without(&endpoints).put("key", "value").expect("the cluster serves on");
    assert_eq!(cluster.serve().leaders()[&0].1, term, "the stray must not move the term");
}

/// A node of another cluster that is configured with this cluster's addresses.
struct Stray {
    child: Child,
    dir: TempDir,
}

impl Stray {
    fn start(endpoints: &[String]) -> Self {
        let dir = temp_dir();
        let log = File::create(dir.path().join("log")).expect("a log");
        let port = ports::free_run(1).expect("a port");
        let peers = format!("1=127.0.0.1:{port},2={},3={}", endpoints[1], endpoints[2]);
        let mut command = Command::new(binary());
        command.args(["node", "--init", "--id=1", "--cluster-id=0123456789abcdef0123456789abcdef", "--peers", &peers]);
        command.args(["--segment-bytes=32MiB", "--segment-pool=1", "--stop-on-stdin-end", "--data-dir"]);
        let child = command.arg(dir.path().join("data")).stdin(Stdio::piped()).stderr(log).spawn();
        Self { child: child.expect("the stray starts"), dir }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }
}

impl Drop for Stray {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
