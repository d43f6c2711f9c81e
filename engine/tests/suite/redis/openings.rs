//! The first bytes of a connection decide in which protocol it is served or refused.

use std::net::Ipv4Addr;
use std::sync::Arc;

use ringraft_engine::server::{Greeting, Local, ShardServer};
use ringraft_engine::shard::board::NodeBoard;
use ringraft_engine::shard::shutdown::End;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_sim::kit::TestShard;
use ringraft_wal::mem::MemDisk;

use crate::cluster::{settings, wal_config};

/// What a node does with a connection that has sent `text`, and its answer.
fn greet(text: &str, is_stopping: bool) -> (Greeting, String) {
    let config = wal_config(1);
    let shard = TestShard::start(settings(1, 1), &config, MemDisk::new(&config, 3)).expect("it starts").shard;
    let mut board = NodeBoard::new(Arc::clone(shard.topology()));
    let local = Local {
        cluster: [7; 16],
        node: 1,
        shard: 0,
        config_digest: 9,
        instance: 11,
        connections_per_address_max: 8,
        stop_ticks_max: 10,
    };
    let mut server = ShardServer::new(shard, local);
    if is_stopping {
        board.life_mut().end_as(End::Asked);
    }
    server.exchange(&mut board);
    let mut connection = server.accepted((), (Ipv4Addr::LOCALHOST, 50_000).into(), Ipv4Addr::LOCALHOST.into());
    let mut received = ReceiveBuffer::new();
    received.extend(text.as_bytes());
    let mut answer = Vec::new();
    let greeting = server.greet(&mut connection, &mut received, &mut board, 0, &mut answer);
    (greeting, String::from_utf8_lossy(&answer).into_owned())
}

#[test]
fn a_stopping_node_answers_in_resp_or_not_at_all() {
    assert_eq!(greet("", true), (Greeting::Refused, String::new()));
    for text in ["*1\r\n$4\r\nPING\r\n", "PING\r\n", "PIN"] {
        assert_eq!(greet(text, true), (Greeting::Refused, String::from("-LOADING this node is stopping\r\n")));
    }
}

#[test]
fn only_a_whole_line_that_is_not_http_opens_a_connection() {
    for (text, expected) in [
        ("PING\r\n", Greeting::Stays),
        ("info replication\r\n", Greeting::Stays),
        ("SET http/requests 1\r\n", Greeting::Stays),
        ("GET /k", Greeting::Read),
        ("SET /k HT", Greeting::Read),
        ("SET /k HTTP/1.1\r\n", Greeting::Refused),
        ("set /k HTTP/1.1\r\n", Greeting::Refused),
    ] {
        assert_eq!(greet(text, false).0, expected, "{text}");
    }
}
