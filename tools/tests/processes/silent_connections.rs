//! Connections that send nothing keep no client out, whatever its protocol, and the log names them.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use ringraft_tools::local_cluster::{Http, Shape};
use rustix::net::{AddressFamily, SocketType, bind, connect, socket};

use crate::backup::does;
use crate::harness::{START_TIMEOUT, TestCluster, eventually, shape};
use crate::http;

/// Many times the connection slots of a listener, but within its backlog and the usual limit of open files.
const SILENT: usize = 900;

fn start(shards: u16) -> TestCluster {
    let mut shape = Shape { http: Http::Free, shards, groups: shards.into(), ..shape(1) };
    shape.node_arguments.extend(["--connections-max=50", "--http-connections-max=50"].map(String::from));
    TestCluster::start(&shape)
}

/// Opens silent connections from so many loopback addresses.
fn silent(address: &str, sources: usize) -> Vec<TcpStream> {
    let open = |number: usize| {
        let own = socket(AddressFamily::INET, SocketType::STREAM, None).expect("a socket");
        bind(&own, &SocketAddr::from(([127, 0, 0, 1 + (number % sources) as u8], 0))).expect("an address");
        connect(&own, &address.parse::<SocketAddr>().expect("an address")).expect("it connects");
        TcpStream::from(own)
    };
    (0..SILENT).map(open).collect()
}

#[track_caller]
fn expect_line(cluster: &TestCluster, line: &str, count_max: usize) {
    let count = || fs::read_to_string(cluster.log_path(1)).expect("a log").matches(line).count();
    let count = eventually(START_TIMEOUT, || Some(count()).filter(|count| *count > 0));
    assert!(count.is_some_and(|count| count <= count_max), "{count:?} {}", cluster.log_tail(1));
}

#[test]
fn native_and_redis_clients_get_in() {
    let cluster = start(1);
    let address = cluster.address(1);
    let _silent = silent(&address, 1);
    does(&["put", "k", "v", "--timeout-ms=15000", "--addr", &address]);
    let (mut redis, mut pong) = (http::connect(&address), [0; 7]);
    redis.write_all(b"*1\r\n$4\r\nPING\r\n").and_then(|()| redis.read_exact(&mut pong)).expect("an answer");
    assert_eq!(&pong, b"+PONG\r\n");
    expect_line(&cluster, "all places are taken (connections_max = 50)", 50);
}

#[test]
fn http_clients_get_in_and_keep_their_connections() {
    [1, 2].into_iter().for_each(http_clients_get_in); // the gateway has a thread for each shard
}

fn http_clients_get_in(shards: u16) {
    let cluster = start(shards);
    let address = http::http(&cluster, 1);
    let mut kept = http::connect(&address);
    let mut ask = || {
        let mut answer = [0; 4_096];
        kept.write_all(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n").expect("it is open");
        assert!(kept.read(&mut answer).is_ok() && answer.starts_with(b"HTTP/1.1 200"));
    };
    ask();
    for sources in [1, 5] {
        let _silent = silent(&address, sources);
        http::get(&address, "/livez").ok();
        ask();
    }
    expect_line(&cluster, "connections that have sent no request are closed", 5);
}
