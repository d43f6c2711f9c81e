//! A client that requests far more than it reads blocks only itself, not the node's other clients.

use std::io::Write;
use std::net::TcpStream;

use super::{call, cluster, connect, get, http};
use crate::harness::shape;

const ASKED: u32 = 400;
const LONG_BYTES: usize = 1 << 20;
const SHORT_READS: usize = 200;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Requests the same long value many times over HTTP/2, and reads none of it.
fn ask(address: &str, head: &[u8], message: Option<&[u8]>) -> TcpStream {
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    bytes.extend(frame(4, 0, 0, &[0, 4, 0, 0, 0, 0]));
    for stream in (0..ASKED).map(|number| 2 * number + 1) {
        bytes.extend(frame(1, if message.is_some() { 4 } else { 5 }, stream, head));
        bytes.extend(message.into_iter().flat_map(|message| frame(0, 1, stream, message)));
    }
    let mut stream = connect(address);
    stream.write_all(&bytes).expect("it listens");
    stream
}

/// An uncompressed HPACK header: an indexed or literal name, and a value.
fn header(name: &[u8], value: &str) -> Vec<u8> {
    [name, &[value.len() as u8], value.as_bytes()].concat()
}

#[test]
fn whoever_takes_nothing_of_long_answers_holds_up_nobody_else() {
    let cluster = cluster(&shape(1));
    let address = http(&cluster, 1);
    let raw = [("Content-Type", "application/octet-stream")];
    call(&address, "PUT /kv/long", &raw, &vec![b'x'; LONG_BYTES]).ok();
    call(&address, "PUT /kv/short", &raw, b"v").ok();
    let (path, authority) = (header(&[0x04], "/kv/long"), header(&[0x01], "x"));
    let by_http = [&[0x82, 0x86][..], &path, &authority].concat();
    let path = header(&[0x04], "/kv.v1.KVService/Get");
    let kind = header(&[0x0f, 0x10], "application/grpc");
    let by_grpc = [&[0x83, 0x86][..], &path, &authority, &kind].concat();
    let message = b"\0\0\0\0\x06\x0a\x04long";
    for (head, message) in [(&by_http, None), (&by_grpc, Some(&message[..]))] {
        let _greedy = ask(&address, head, message);
        for _ in 0..SHORT_READS {
            get(&address, "/kv/short").ok();
        }
        // A long answer needs memory, which the greedy client would have taken.
        assert!(get(&address, "/kv/long").ok().body.len() >= LONG_BYTES);
    }
}
