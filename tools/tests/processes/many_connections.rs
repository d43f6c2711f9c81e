//! A node serves clients with a connection each, also while it leaves the requests of a steady stream in their sockets.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

use ringraft_net::redis::reply;
use ringraft_tools::local_cluster::Shape;

use crate::harness::{TestCluster, shape};
use crate::http;

fn send(stream: &mut TcpStream, words: &[&[u8]]) {
    stream.write_all(&reply::command(words)).expect("it is open");
}

fn expect(stream: &mut TcpStream, reply: &[u8]) {
    let mut answer = vec![0; reply.len()];
    stream.read_exact(&mut answer).expect("an answer");
    assert_eq!(answer, reply);
}

fn skip_lines(stream: &mut TcpStream, mut count: usize) {
    let mut byte = [0];
    while count > 0 {
        stream.read_exact(&mut byte).expect("an answer");
        count -= usize::from(byte == *b"\n");
    }
}

#[test]
fn writers_are_served_whatever_they_do_next() {
    let cluster = TestCluster::start(&Shape { groups: 1, shards: 1, ..shape(1) });
    let mut streams: Vec<TcpStream> = (0..100).map(|_| http::connect(&cluster.address(1))).collect();
    let (large, mut count) = (vec![b'x'; 300_000], 0);
    for round in 0..12 {
        // A steady stream, in which no client waits for its answer.
        for _ in 0..3 {
            for stream in &mut streams {
                send(stream, &[b"INCR", b"count"]);
                count += 1;
                std::thread::sleep(Duration::from_micros(30));
            }
        }
        let mut stream = streams.pop().expect("there are enough");
        skip_lines(&mut stream, 3);
        match round % 3 {
            0 => send(&mut stream, &[b"SET", b"large", &large]),
            1 => send(&mut stream, &[b"SELECT", b"0"]),
            _ => send(&mut stream, &[b"SET", b"small", b"1"]),
        }
        expect(&mut stream, b"+OK\r\n");
        stream.shutdown(Shutdown::Write).expect("it is open");
        assert_eq!(stream.read(&mut [0]).expect("the node hangs up"), 0);
        for stream in &mut streams {
            skip_lines(stream, 3);
        }
    }
    send(&mut streams[0], &[b"GET", b"count"]);
    expect(&mut streams[0], format!("$4\r\n{count}\r\n").as_bytes());
}
