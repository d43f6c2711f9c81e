//! Serves the whole requests of an HTTP/1.1 connection, one after the other, until another kind of request comes.
//! From then on, hyper keeps the connection.
//!
//! A *whole* request is for one key, and has arrived with its body (`entrance/client.rs`). It is parsed where it was received,
//! and its response is written from its fields. hyper would build a map of headers for each, a channel for the body, and a
//! timer, which together cost more than the handler.
//!
//! Invariants:
//! - Every byte that is not answered here goes to hyper, from the beginning of its request.
//! - A request is dropped when its client closes the connection, unless that client has sent further bytes.
//! - The connection is closed if its next head takes longer than `head_timeout`, or if it takes no piece of a response for
//!   `write_timeout`.

use std::cell::Cell;
use std::future::pending;
use std::io;
use std::pin::pin;
use std::time::Duration;

use hyper::body::Buf;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::text::{self, Parsed};
use crate::entrance::ClientEntrance;
use crate::http::reply::Reply;
use crate::limits::answers::PIECE_BYTES;
use crate::request_head::HEAD_BYTES_MAX;
use crate::settings::Settings;

/// How long the rest of a body is awaited. Many clients send the head and the body apart. A slower one goes to hyper,
/// which has the timeout and its error.
const BODY_WAIT: Duration = Duration::from_millis(100);
/// The least space for one read. The buffer doubles from there, so that short requests keep it short.
const READ_BYTES_MIN: usize = 1 << 10;
/// A body up to this length is copied behind its head, because the kernel takes longer for `writev` than for `send`.
const JOINED_BYTES_MAX: usize = 4 << 10;

thread_local! {
    /// The connections of a thread take turns with one buffer, which so stays in the CPU's cache.
    static OUTPUT: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Returns `None` when the connection has ended. Otherwise hyper must go on, beginning with the returned bytes.
pub(super) async fn serve(
    socket: &mut (impl AsyncRead + AsyncWrite + Unpin),
    entrance: &mut ClientEntrance,
    stopped: &watch::Receiver<bool>,
    settings: &Settings,
) -> io::Result<Option<Vec<u8>>> {
    let mut input = Vec::new();
    let mut head_timer = pin!(sleep(settings.head_timeout));
    let mut stopping = pin!(async { _ = stopped.clone().wait_for(|stopped| *stopped).await });

    'requests: loop {
        head_timer.as_mut().reset(Instant::now() + settings.head_timeout);
        let mut body_deadline = None;
        let (mut request, body) = loop {
            input.drain(..text::empty_lines_bytes(&input));
            let parsed = match input.is_empty() {
                true => Parsed::PartialHead,
                false => text::parse(&input, |head, body_bytes| entrance.begin_request(head, body_bytes)),
            };

            match parsed {
                Parsed::Whole(request, body) => break (request, body),
                Parsed::Other => return Ok(Some(input)),
                Parsed::PartialHead => tokio::select! {
                    biased;
                    is_open = receive_head(socket, &mut input) => if !is_open? {
                        break 'requests;
                    },
                    () = &mut head_timer => return Err(io::Error::other("the client has sent no request in time")),
                    () = &mut stopping => break 'requests,
                },
                Parsed::PartialBody => {
                    entrance.settle();
                    let until = *body_deadline.get_or_insert_with(|| Instant::now() + BODY_WAIT);
                    let received = Box::pin(timeout_at(until, receive(socket, &mut input))).await;
                    if received.unwrap_or(Ok(0))? == 0 {
                        return Ok(Some(input));
                    }
                }
            }
        };

        // Only a read shows that the client has left. If it finds the next request instead, the client is still there.
        let mut next_byte = None;
        let reply = tokio::select! {
            biased;
            reply = request.answer(&input[body.clone()]) => reply,
            error = until_closed(socket, &mut next_byte), if input.len() == body.end => return Err(error),
        };
        input.drain(..body.end);
        input.extend(next_byte);

        // The request is dropped only after this, because it counts until its response is written.
        let is_last = *stopped.borrow();
        send(socket, &reply, is_last, settings.write_timeout).await?;
        if is_last {
            break;
        }
    }

    // TLS has a last message.
    Box::pin(timeout(settings.write_timeout, socket.shutdown())).await??;
    Ok(None)
}

async fn receive(socket: &mut (impl AsyncRead + Unpin), input: &mut Vec<u8>) -> io::Result<usize> {
    input.reserve(READ_BYTES_MIN);
    socket.read_buf(input).await
}

/// Receives more of a head, until it is worth parsing again. Returns `false` if the connection has ended.
async fn receive_head(socket: &mut (impl AsyncRead + Unpin), input: &mut Vec<u8>) -> io::Result<bool> {
    loop {
        let known_bytes = input.len();
        if receive(socket, input).await? == 0 {
            return Ok(false);
        }

        // To parse after each byte of a long line would take quadratic time. But the first bytes show another protocol.
        if known_bytes == 0 || input[known_bytes..].contains(&b'\n') || input.len() >= HEAD_BYTES_MAX {
            return Ok(true);
        }
    }
}

/// Returns if the connection ends before it has another byte.
async fn until_closed(socket: &mut (impl AsyncRead + Unpin), next_byte: &mut Option<u8>) -> io::Error {
    match socket.read_u8().await {
        Ok(byte) => *next_byte = Some(byte),
        Err(error) => return error,
    }
    pending().await
}

async fn send(
    socket: &mut (impl AsyncWrite + Unpin),
    reply: &Reply,
    is_last: bool,
    write_timeout: Duration,
) -> io::Result<()> {
    let mut output = OUTPUT.take();
    output.clear();
    text::append_head(&mut output, reply, is_last);

    if reply.body.len() <= JOINED_BYTES_MAX {
        output.extend_from_slice(&reply.body);
        write(socket, &output, &[], write_timeout).await?;
    } else {
        for piece in reply.body.chunks(PIECE_BYTES) {
            write(socket, &output, piece, write_timeout).await?;
            output.clear();
        }
    }

    OUTPUT.set(output);
    Ok(())
}

/// Writes both parts, or fails after `time_max`.
async fn write(
    socket: &mut (impl AsyncWrite + Unpin),
    first: &[u8],
    second: &[u8],
    time_max: Duration,
) -> io::Result<()> {
    let writing = async {
        if second.is_empty() {
            socket.write_all(first).await?;
        } else {
            socket.write_all_buf(&mut Buf::chain(first, second)).await?;
        }
        socket.flush().await
    };

    // The timer is made only if the write has to wait, which few do.
    let stalled = async { Box::pin(sleep(time_max)).await };
    tokio::select! {
        biased;
        written = writing => written,
        () = stalled => Err(io::Error::other(format!("the client has read nothing of a response for {time_max:?}"))),
    }
}
