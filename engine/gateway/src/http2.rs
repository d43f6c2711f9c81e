//! Serves one HTTP/2 connection, in *turns*: polls of its task, each of which reads a bounded amount and writes once.
//!
//! # The problem
//!
//! The library reads all that the socket has before it accepts the first of those calls. It closes a connection on which
//! too many calls are reset before they are accepted, because that is what an attack looks like (CVE-2023-44487). But a
//! client also resets each call that reaches its deadline. If the node stands still for 5 s under 1,000 calls a second,
//! 5,000 calls wait in the socket with their resets. No fixed limit is high enough for every pause. So a turn reads only
//! [`READ_BYTES_MAX`], and the limit is the number of calls that fit into that.
//!
//! The library also flushes after each response with 256 bytes or more. So 32 values of 1 KB would cost 32 system calls.
//! Here they wait in a buffer until the turn ends.
//!
//! # Invariants
//!
//! - Calls that are reset do not close their connection, however many there are.
//! - A connection without output keeps no buffer for it.
//! - When a turn ends, its output is in the socket, or the task wakes when the socket takes more.

use std::convert::Infallible;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::http::Request;
use axum::response::Response;
use hyper::body::Incoming;
use hyper::server::conn::http2::Builder;
use hyper::service::Service;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::graceful::Watcher;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf, Take};

use crate::entrance::Answering;
use crate::limits::bodies::http2_windows;
use crate::request_head::HEAD_BYTES_MAX;
use crate::settings::Settings;

/// Maximum concurrent streams per connection.
const STREAMS_MAX: u32 = 1_024;
/// Ping interval for an idle connection.
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// The connection is closed if a ping is unanswered for this long.
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// The most bytes that a turn reads: a little more than the longest frame.
const READ_BYTES_MAX: u64 = 17 << 10;
/// The fewest bytes that begin a call and reset it: a `HEADERS` frame with three indexed fields, and a `RST_STREAM`.
const RESET_CALL_BYTES_MIN: usize = (9 + 3) + (9 + 4);
/// The most calls that one turn can find reset. It may also decode what the turn before has read.
const RESET_CALLS_MAX: usize = 2 * READ_BYTES_MAX as usize / RESET_CALL_BYTES_MIN + 1;
/// Output of this length goes to the socket at once. That includes each full frame of a long response, which is not copied.
const WRITE_BYTES_MAX: usize = 16 << 10;

/// Serves the connection until it ends.
pub(crate) async fn serve(
    socket: impl AsyncRead + AsyncWrite + Unpin + 'static,
    service: impl Service<Request<Incoming>, Response = Response, Error = Infallible, Future = Answering>,
    watcher: Watcher,
    settings: &Settings,
) -> io::Result<()> {
    let (stream_window, connection_window) = http2_windows(settings);
    let mut builder = Builder::new(TokioExecutor::new());
    builder.max_concurrent_streams(STREAMS_MAX).max_pending_accept_reset_streams(RESET_CALLS_MAX);
    builder.max_header_list_size(HEAD_BYTES_MAX as u32);
    builder.initial_stream_window_size(stream_window).initial_connection_window_size(connection_window);
    builder.timer(TokioTimer::new()).keep_alive_interval(PING_INTERVAL).keep_alive_timeout(PING_TIMEOUT);

    let socket = TurnSocket::new(socket);
    let mut connection = pin!(watcher.watch(builder.serve_connection(TokioIo::new(socket.share()), service)));
    poll_fn(|context| {
        socket.begin_turn();
        let served = connection.as_mut().poll(context);

        // Output that the socket does not take yet must not stop the reading, so a pending flush is ignored.
        _ = socket.end_turn(context)?;
        served.map_err(io::Error::other)
    })
    .await
}

/// The socket, which the library shares with the code that begins and ends its turns. Both run in one task.
struct TurnSocket<S>(Arc<Mutex<Turn<S>>>);

struct Turn<S> {
    /// Its limit is what this turn may still read.
    socket: Take<S>,
    unsent: Vec<u8>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Turn<S> {
    fn writer(&mut self) -> Pin<&mut S> {
        Pin::new(self.socket.get_mut())
    }

    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.unsent.is_empty() {
            match ready!(Pin::new(self.socket.get_mut()).poll_write(context, &self.unsent))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                count => drop(self.unsent.drain(..count)),
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> TurnSocket<S> {
    fn new(socket: S) -> Self {
        Self(Arc::new(Mutex::new(Turn { socket: socket.take(0), unsent: Vec::new() })))
    }

    fn share(&self) -> Self {
        Self(Arc::clone(&self.0))
    }

    fn lock(&self) -> MutexGuard<'_, Turn<S>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn begin_turn(&self) {
        self.lock().socket.set_limit(READ_BYTES_MAX);
    }

    fn end_turn(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut turn = self.lock();
        ready!(turn.poll_send(context))?;
        turn.unsent = Vec::new();

        // TLS has a buffer of its own.
        turn.writer().poll_flush(context)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for TurnSocket<S> {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let socket = &mut self.lock().socket;
        if socket.limit() == 0 {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        Pin::new(socket).poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for TurnSocket<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut turn = self.lock();
        let bytes: usize = slices.iter().map(|slice| slice.len()).sum();
        if turn.unsent.len() + bytes >= WRITE_BYTES_MAX {
            ready!(turn.poll_send(context))?;
        }
        if bytes >= WRITE_BYTES_MAX {
            return turn.writer().poll_write_vectored(context, slices);
        }

        turn.unsent.reserve(bytes);
        for slice in slices {
            turn.unsent.extend_from_slice(slice);
        }
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// The end of the turn flushes.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut turn = self.lock();
        ready!(turn.poll_send(context))?;
        turn.writer().poll_shutdown(context)
    }
}

#[cfg(test)]
pub(crate) mod frames;
#[cfg(test)]
mod tests;
