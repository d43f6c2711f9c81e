//! Serves one HTTP/2 connection: accepts its calls, and notices a client that is gone.
//!
//! It uses h2 itself, and not through hyper. hyper does work for each call that gRPC does not need, and shows a body that is
//! reset with `NO_ERROR` to its route as a complete one.
//!
//! Invariants:
//! - A whole call for one key runs in the task of its connection. Any other call has a task of its own, on the same thread.
//! - After each [`PING_INTERVAL`] without a new call, the client must answer a ping, or its connection is closed.
//! - When the gateway stops, the client is told to begin no further call, and the open ones are finished.

mod call;
mod turns;

use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use futures_lite::StreamExt;
use futures_util::stream::FuturesUnordered;
use h2::server::Builder;
use h2::{Ping, PingPong};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{sleep, timeout};

use crate::entrance::ClientEntrance;
use crate::limits::bodies::http2_windows;
use crate::request_head::HEAD_BYTES_MAX;
use crate::settings::Settings;

/// Maximum concurrent streams per connection.
const STREAMS_MAX: u32 = 1_024;
/// Ping interval for an idle connection.
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// The connection is closed if a ping is unanswered for this long.
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves the connection until it ends. `stopped` returns when the gateway stops.
pub(crate) async fn serve(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    entrance: ClientEntrance,
    stopped: impl Future<Output = ()>,
    settings: &Settings,
) -> io::Result<()> {
    turns::run(socket, |socket| accept_calls(socket, entrance, stopped, settings)).await
}

async fn accept_calls(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    entrance: ClientEntrance,
    stopped: impl Future<Output = ()>,
    settings: &Settings,
) -> io::Result<()> {
    let (stream_window, connection_window) = http2_windows(settings);
    let mut builder = Builder::new();
    builder.max_concurrent_streams(STREAMS_MAX).max_pending_accept_reset_streams(turns::RESET_CALLS_MAX);
    builder.max_header_list_size(HEAD_BYTES_MAX as u32);
    builder.initial_window_size(stream_window).initial_connection_window_size(connection_window);
    let mut connection = builder.handshake(socket).await.map_err(io::Error::other)?;

    let has_got_call = AtomicBool::new(false);
    let pings = connection.ping_pong().expect("it is taken only here");
    let mut client_is_gone = pin!(keep_alive(pings, &has_got_call));
    let mut stopped = pin!(stopped);
    let mut is_stopping = false;
    let mut whole_calls = FuturesUnordered::new();

    loop {
        // The calls come first, so that all responses that are ready share one write. Accepting comes next, so that a burst
        // of calls polls the rest only once. It ends when the turn has read enough.
        tokio::select! {
            biased;
            Some(_) = whole_calls.next() => {}
            accepted = connection.accept() => {
                let Some(accepted) = accepted else { return Ok(()) };
                let (request, reply) = accepted.map_err(io::Error::other)?;
                has_got_call.store(true, Relaxed);
                if let Some(call) = call::begin(request, reply, &entrance) {
                    whole_calls.push(call);
                }
            }
            () = &mut stopped, if !is_stopping => {
                connection.graceful_shutdown();
                is_stopping = true;
            }
            error = &mut client_is_gone => return Err(error),
        }
    }
}

/// Returns when the client has not answered a ping.
async fn keep_alive(mut pings: PingPong, has_got_call: &AtomicBool) -> io::Error {
    loop {
        sleep(PING_INTERVAL).await;

        // On a busy connection the ping could wait long behind responses.
        if has_got_call.swap(false, Relaxed) {
            continue;
        }
        match timeout(PING_TIMEOUT, pings.ping(Ping::opaque())).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return io::Error::other(error),
            Err(_) => return io::Error::new(io::ErrorKind::TimedOut, "the client has not answered a ping"),
        }
    }
}

#[cfg(test)]
pub(crate) mod frames;
#[cfg(test)]
mod tests;
