//! Redis commands that a node has read, but could not run at once, go on without further bytes from their client.

use std::io::{Read, Write};
use std::net::Shutdown;

use ringraft_net::redis::reply;
use ringraft_tools::local_cluster::Shape;

use crate::harness::{TestCluster, shape};
use crate::http;

fn commands(lines: &[&str]) -> Vec<u8> {
    lines.iter().flat_map(|line| reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>())).collect()
}

#[test]
fn commands_behind_a_blocking_one_are_answered() {
    let cluster = TestCluster::start(&Shape { groups: 1, shards: 1, ..shape(1) });
    let mut stream = http::connect(&cluster.address(1));
    let mut expect = |lines: &[&str], replies: &str| {
        stream.write_all(&commands(lines)).expect("it is open");
        let mut answer = vec![0; replies.len()];
        stream.read_exact(&mut answer).unwrap_or_else(|error| panic!("{lines:?}: {error}"));
        assert_eq!(String::from_utf8_lossy(&answer), replies);
    };
    expect(&["RPUSH q 1", "BLPOP q 0", "PING"], ":1\r\n*2\r\n$1\r\nq\r\n$1\r\n1\r\n+PONG\r\n");
    expect(&["BLPOP q 0.1", "BLPOP q 0.1", "SET a 1"], "*-1\r\n*-1\r\n+OK\r\n");

    // The node still notices that such a client has gone, and pops nothing for it.
    let mut gone = http::connect(&cluster.address(1));
    gone.write_all(&commands(&["BLPOP q 0", "PING"])).expect("it is open");
    gone.shutdown(Shutdown::Write).expect("it is open");
    assert_eq!(gone.read(&mut [0]).expect("the node hangs up"), 0);
    expect(&["RPUSH q 2"], ":1\r\n");
    expect(&["LLEN q"], ":1\r\n");
}
