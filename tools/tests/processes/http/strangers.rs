//! Clients that are wrong, slow, idle, many or gone: the right status, bounded memory, nothing lost.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use ringraft_tools::local_cluster::Shape;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;

use super::{Reply, call, cluster, connect, exchange, get, http, send};
use crate::attacks::socket_from;
use crate::harness::{TestCluster, eventually, shape};

fn with(arguments: &[&str]) -> (TestCluster, String) {
    let mut shape: Shape = shape(1);
    shape.node_arguments.extend(arguments.iter().copied().map(String::from));
    let cluster = cluster(&shape);
    let address = http(&cluster, 1);
    (cluster, address)
}

/// (line, headers, body, status, code)
type Case<'a> = (&'a str, &'a [(&'a str, &'a str)], &'a [u8], u16, &'a str);

#[test]
fn wrong_requests_get_the_right_status() {
    let (_cluster, address) = with(&[]);
    let json = ("Content-Type", "application/json");
    let big = "x".repeat((1 << 20) + 1);
    let long_key = format!("PUT /kv/{}", "k".repeat(4_097));
    let huge = [b"{\"value\":\"".as_slice(), &[b'x'; 9 << 20], b"\"}"].concat();
    let (big, huge) = (json!({ "value": big }).to_string(), huge.as_slice());
    let cases: &[Case<'_>] = &[
        ("PUT /kv/k", &[json], b"{\"value\":", 400, "bad_request"),
        ("PUT /kv/k", &[json], b"", 400, "bad_request"),
        ("PUT /kv/k", &[json], b"\xff\xfe", 400, "bad_request"),
        ("PUT /kv/k", &[json], b"[1]", 400, "bad_request"),
        ("PUT /kv/k", &[json], b"{\"value\":1}", 400, "bad_request"),
        ("PUT /kv/k", &[json], b"{\"value\":\"a\",\"ttl\":1}", 400, "bad_request"),
        ("PUT /kv/put", &[json], b"{\"key\":\"\",\"value\":\"a\"}", 400, "bad_request"),
        ("PUT /kv/k", &[("Content-Type", "application/xml")], b"<value/>", 415, "unsupported_media_type"),
        ("POST /batch", &[("Content-Type", "text/plain")], b"{}", 415, "unsupported_media_type"),
        ("POST /batch", &[json], b"{\"operations\":[]}", 400, "bad_request"),
        ("PUT /kv/k", &[json], big.as_bytes(), 400, "bad_request"),
        (&long_key, &[json], b"{\"value\":\"a\"}", 400, "bad_request"),
        ("PUT /kv/k", &[json], huge, 413, "too_large"),
        ("PUT /kv/k", &[json, ("If-Match", "7")], b"{\"value\":\"a\"}", 400, "bad_request"),
        ("PUT /kv/k?ttl=1", &[json], b"{\"value\":\"a\"}", 400, "bad_request"),
        ("GET /kv/k?consistency=eventual", &[], b"", 400, "bad_request"),
        ("GET /kv/k%2", &[], b"", 400, "bad_request"),
        ("GET /kv?limit=0", &[], b"", 400, "bad_request"),
        ("GET /kv/absent", &[], b"", 404, "key_not_found"),
        ("GET /kv/", &[], b"", 404, "not_found"),
        ("GET /", &[], b"", 404, "not_found"),
        ("GET /../etc/passwd", &[], b"", 404, "not_found"),
        ("PATCH /kv/k", &[], b"", 405, "method_not_allowed"),
        ("DELETE /batch", &[], b"", 405, "method_not_allowed"),
        ("POST /cluster/status", &[], b"", 405, "method_not_allowed"),
    ];
    for (line, headers, body, status, code) in cases {
        let reply = call(&address, line, headers, body);
        let line = &line[..line.len().min(80)];
        assert_eq!((reply.status, reply.code().as_str()), (*status, *code), "{line}: {}", reply.text());
        assert_eq!(reply.json()["retryable"], false, "{line}");
    }
    // Input that is not HTTP at all.
    let long_head = format!("GET / HTTP/1.1\r\nX: {}\r\n\r\n", "x".repeat(200_000));
    for bytes in [
        b"\x00\x01\x02\x03\x04\r\n\r\n".as_slice(),
        b"GET\r\n\r\n",
        long_head.as_bytes(),
        b"PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n",
    ] {
        let status = exchange(&address, bytes).map(|reply| reply.status);
        assert!(matches!(status, None | Some(400 | 431)), "{status:?}");
    }
    // An oversized body without a declared length.
    let head = b"PUT /kv/k HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n".as_slice();
    let chunk = [b"100000\r\n".as_slice(), &[b'x'; 0x10_0000], b"\r\n"].concat();
    let mut stream = connect(&address);
    stream.write_all(head).unwrap();
    while stream.write_all(&chunk).is_ok() && !has_answer(&stream) {}
    assert_eq!(Reply::read(&mut stream).expect("an answer").status, 413);
    send(&address, "PUT /kv/k", &json!({ "value": "v" })).ok();
    assert_eq!(get(&address, "/kv/k").ok().text(), "v");
}

#[test]
fn a_head_has_at_most_64_kib() {
    let (_cluster, address) = with(&[]);
    let status_of = |bytes: usize| {
        let (start, end) = ("GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\nX: ", "\r\n\r\n");
        let head = [start, &"x".repeat(bytes - start.len() - end.len()), end].concat();
        exchange(&address, head.as_bytes()).map(|reply| reply.status)
    };
    assert_eq!([65_536, 65_537, 100_000].map(status_of), [Some(200), Some(431), Some(431)]);
}

#[test]
fn a_key_that_is_too_long_gets_the_same_refusal_from_every_method() {
    let (_cluster, address) = with(&[]);
    let longest = "k".repeat(4_096);
    assert_eq!(get(&address, &format!("/kv/{longest}")).status, 404);
    for start in ["GET /kv/", "GET /kv/get?key=", "DELETE /kv/"] {
        let reply = call(&address, &format!("{start}{longest}k"), &[], b"");
        assert_eq!(reply.status, 400);
        assert!(reply.text().contains("a key has 4097 bytes, 1 to 4096 are allowed"), "{start}: {}", reply.text());
    }
}

fn has_answer(stream: &TcpStream) -> bool {
    stream.set_nonblocking(true).expect("a socket");
    let found = stream.peek(&mut [0]).is_ok_and(|count| count > 0);
    stream.set_nonblocking(false).expect("a socket");
    found
}

#[test]
fn slow_clients_are_dropped_and_hold_nobody_up() {
    let (_cluster, address) = with(&["--http-head-timeout-ms=5000"]);
    let silent = connect(&address);
    let mut half_a_head = connect(&address);
    half_a_head.write_all(b"PUT /kv/k HTTP/1.1\r\nHost: x\r\n").unwrap();
    let mut half_a_preface = connect(&address);
    half_a_preface.write_all(b"PR").unwrap();
    let mut half_a_body = connect(&address);
    half_a_body.write_all(b"PUT /kv/k HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{\"value\"").unwrap();
    send(&address, "PUT /kv/k", &json!({ "value": "v" })).ok();
    silent.set_nonblocking(true).unwrap();
    assert!(silent.peek(&mut [0]).is_err(), "the put was answered while they were still connected");
    silent.set_nonblocking(false).unwrap();
    for mut stream in [silent, half_a_head, half_a_preface] {
        let status = Reply::read(&mut stream).map(|reply| reply.status);
        assert!(matches!(status, None | Some(408)), "{status:?}");
    }
    let late = Reply::read(&mut half_a_body).expect("an answer");
    assert_eq!((late.status, late.code().as_str()), (408, "request_timeout"));
    assert_eq!(get(&address, "/kv/k").ok().text(), "v");
}

#[test]
fn too_many_requests_are_refused_at_once_and_probes_are_not() {
    let (_cluster, address) = with(&["--http-requests-max=2"]);
    let slow = [(); 2].map(|()| begin_put(&address).expect("a slot"));
    let refused = get(&address, "/kv/k");
    assert_eq!(refused.status, 429);
    assert_eq!((refused.code().as_str(), refused.header("retry-after")), ("overloaded", "1"));
    assert_eq!(refused.json()["retryable"], true);
    get(&address, "/readyz").ok();
    get(&address, "/cluster/status").ok();
    slow.into_iter().for_each(finish_put);
    assert_eq!(get(&address, "/kv/k").ok().text(), "v");
}

#[test]
fn clients_that_disconnect_leave_nothing_behind() {
    let (_cluster, address) = with(&["--http-requests-max=8"]);
    // Less than the time after which the node gives a body up, which frees a slot too.
    let with_slot = || eventually(Duration::from_secs(8), || begin_put(&address)).expect("a free slot");
    for _ in 0..30 {
        // Disconnect in the head, in the body, and before the reply.
        connect(&address).write_all(b"PUT /kv/k HTTP/1.1\r\n").unwrap();
        with_slot().write_all(&BODY[..5]).unwrap();
        with_slot().write_all(BODY).unwrap();
    }
    let slow = [(); 8].map(|()| with_slot());
    slow.into_iter().for_each(finish_put);
}

const BODY: &[u8; 13] = b"{\"value\":\"v\"}";

/// Sends the head of a put, and returns its connection if the node asks for the body: only then does it hold a slot.
/// Without that wait, a later request on another connection can overtake it.
fn begin_put(address: &str) -> Option<TcpStream> {
    const ASKED: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";
    let head =
        "PUT /kv/k HTTP/1.1\r\nHost: x\r\nConnection: close\r\nExpect: 100-continue\r\nContent-Length: 13\r\n\r\n";
    let (mut stream, mut answer) = (connect(address), [0; ASKED.len()]);
    stream.write_all(head.as_bytes()).and_then(|()| stream.read_exact(&mut answer)).expect("an answer");
    (answer == ASKED).then_some(stream)
}

fn finish_put(mut stream: TcpStream) {
    stream.write_all(BODY).expect("it is open");
    assert_eq!(Reply::read(&mut stream).expect("an answer").status, 200);
}

/// Memory of a process, in bytes.
fn resident_bytes(pid: u32) -> u64 {
    let text = fs::read_to_string(format!("/proc/{pid}/statm")).expect("a process");
    text.split(' ').nth(1).and_then(|pages| pages.parse::<u64>().ok()).expect("its pages") * 4_096
}

/// Idle connections.
const IDLE: usize = 5_000;
/// The memory limit per idle connection.
const IDLE_BYTES_MAX: u64 = 24 << 10;

#[test]
fn five_thousand_idle_connections_cost_little_and_hold_nobody_up() {
    let limit = getrlimit(Resource::Nofile);
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
    let (mut cluster, address) = with(&[]);
    let pid = cluster.running_pid(1).expect("it runs");
    get(&address, "/kv/k");
    let before = resident_bytes(pid);
    let request = b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n";
    let mut idle = Vec::with_capacity(IDLE);
    for number in 0..IDLE {
        // One source address may use only half of the connections that the open-file limit allows.
        let mut stream = socket_from(["127.0.0.2", "127.0.0.3"][number % 2], &address);
        stream.write_all(request).unwrap();
        idle.push(stream);
    }
    for stream in &idle {
        let mut begin = [0; 12];
        while stream.peek(&mut begin).unwrap() < begin.len() {}
        assert_eq!(&begin, b"HTTP/1.1 200");
    }
    let each = (resident_bytes(pid).saturating_sub(before)) / IDLE as u64;
    println!("an idle connection costs {each} bytes");
    assert!(each < IDLE_BYTES_MAX, "{each} bytes each");
    for number in 0..50 {
        send(&address, "PUT /kv/k", &json!({ "value": number.to_string() })).ok();
    }
    for stream in idle.iter_mut().step_by(500) {
        stream.write_all(b"GET /kv/k HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").unwrap();
        let reply = Reply::read(stream).expect("the connection is alive");
        assert!(reply.text().ends_with("49"), "{}", reply.text());
    }
}
