//! Serves one HTTP/1.1 connection.
//!
//! It begins on the short way (`whole.rs`), which knows only whole requests for one key. The first other request moves the
//! connection to hyper, where it stays.
//!
//! Invariants:
//! - The connection is closed if the head of its next request does not arrive in time.
//! - When the gateway stops, the connection closes after its current request.

mod text;
mod whole;

use std::io::{self, Cursor, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;

use crate::entrance::ClientEntrance;
use crate::request_head::HEAD_BYTES_MAX;
use crate::settings::Settings;

/// A head and a body that together have at most this length are copied into one piece.
const JOINED_BYTES_MAX: usize = 1 << 10;

/// Serves the connection until it ends. `stopped` turns true when the gateway stops.
pub(crate) async fn serve(
    mut socket: impl AsyncRead + AsyncWrite + Unpin,
    mut entrance: ClientEntrance,
    stopped: watch::Receiver<bool>,
    settings: &Settings,
) -> io::Result<()> {
    let Some(unread) = whole::serve(&mut socket, &mut entrance, &stopped, settings).await? else { return Ok(()) };

    // Boxed, so that a connection on the short way has no space for hyper's state between its own.
    let socket = JoiningSocket { socket, unread: Some(Cursor::new(unread)) };
    Box::pin(serve_any(socket, entrance, stopped, settings)).await.map_err(io::Error::other)
}

async fn serve_any(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    entrance: ClientEntrance,
    mut stopped: watch::Receiver<bool>,
    settings: &Settings,
) -> hyper::Result<()> {
    let mut builder = Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(settings.head_timeout);
    // Avoid `pipeline_flush`: it copies whole responses into its buffer, however slowly the client reads.
    // hyper allows 100 headers by default. Setting that number would cost an allocation for each request.
    // The buffer's size alone does not bound a head: hyper accepts one that is complete when the buffer outgrows it.
    builder.max_buf_size(HEAD_BYTES_MAX).max_header_size(HEAD_BYTES_MAX);

    // An empty body needs no allocation.
    let body_of = |body: Incoming| if body.is_end_stream() { Body::empty() } else { Body::new(body) };
    let service = service_fn(move |request: Request<Incoming>| entrance.answer(request.map(body_of)));
    let mut connection = pin!(builder.serve_connection(TokioIo::new(socket), service));

    tokio::select! {
        biased;
        served = &mut connection => return served,
        _ = stopped.wait_for(|stopped| *stopped) => connection.as_mut().graceful_shutdown(),
    }
    connection.await
}

/// The socket as hyper sees it.
///
/// It sends a short response with `send`. The kernel takes longer for `writev`, which passes through its layer for files.
struct JoiningSocket<S> {
    socket: S,
    /// What the short way has received, and not answered. It is read first.
    unread: Option<Cursor<Vec<u8>>>,
}

impl<S: AsyncRead + Unpin> AsyncRead for JoiningSocket<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.unread.take_if(|unread| unread.position() == unread.get_ref().len() as u64);
        match &mut self.unread {
            Some(unread) => Pin::new(unread).poll_read(context, buffer),
            None => Pin::new(&mut self.socket).poll_read(context, buffer),
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for JoiningSocket<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if slices.iter().map(|slice| slice.len()).sum::<usize>() > JOINED_BYTES_MAX {
            return Pin::new(&mut self.socket).poll_write_vectored(context, slices);
        }

        let mut joined = [0; JOINED_BYTES_MAX];
        let length = io::Write::write_vectored(&mut &mut joined[..], slices)?;
        self.poll_write(context, &joined[..length])
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests;
