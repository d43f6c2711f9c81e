//! A client of HTTP/2 for tests, which builds its frames by hand.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The frame of a whole `GET` request.
pub(crate) fn get(stream: u32, path: &str) -> Vec<u8> {
    frame(1, 5, stream, &[&[0x82, 0x86, 0x04, path.len() as u8], path.as_bytes(), &[0x01, 1, b'x']].concat())
}

pub(crate) fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Opens an HTTP/2 connection with this flow-control window per stream.
pub(crate) async fn connect(address: &str, window: u32) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    let settings = frame(4, 0, 0, &[&[0, 4][..], &window.to_be_bytes()].concat());
    let window = frame(8, 0, 0, &(0x7fff_ffff_u32 - 65_535).to_be_bytes());
    stream.write_all(&[preface, settings, window].concat()).await.unwrap();
    stream
}

/// Sends `count` requests at once on a fresh connection.
pub(crate) async fn ask(stream: &mut TcpStream, count: u32, path: &str) {
    ask_behind(stream, 0, count, path).await;
}

/// Sends `count` requests on a connection that has already sent `before`.
pub(crate) async fn ask_behind(stream: &mut TcpStream, before: u32, count: u32, path: &str) {
    let requests: Vec<u8> = (before..before + count).flat_map(|number| get(2 * number + 1, path)).collect();
    stream.write_all(&requests).await.unwrap();
}

/// Reads until `answers` responses are complete. Returns their total body size.
pub(crate) async fn read(stream: &mut TcpStream, answers: usize) -> usize {
    let (mut ended, mut bytes) = (0, 0);
    while ended < answers {
        let mut head = [0; 9];
        stream.read_exact(&mut head).await.unwrap();
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
        stream.read_exact(&mut vec![0; length]).await.unwrap();
        assert_ne!(head[3], 3, "a stream was reset");
        bytes += if head[3] == 0 { length } else { 0 };
        ended += usize::from(matches!(head[3], 0 | 1) && head[4] & 1 == 1);
    }
    bytes
}
