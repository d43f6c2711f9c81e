//! Serves one HTTP/1.1 connection.
//!
//! Invariants:
//! - The connection is closed if the head of its next request does not arrive in time.
//! - When the gateway stops, the connection closes after its current request.

use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::entrance::Answering;
use crate::request_head::HEAD_BYTES_MAX;
use crate::settings::Settings;

/// A head and a body that together have at most this length are copied into one piece.
const JOINED_BYTES_MAX: usize = 1 << 10;

/// Serves the connection until it ends. `stopped` returns when the gateway stops.
pub(crate) async fn serve(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    answer: impl Fn(Request) -> Answering,
    stopped: impl Future<Output = ()>,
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
    let service = service_fn(move |request: Request<Incoming>| answer(request.map(body_of)));
    let mut connection = pin!(builder.serve_connection(TokioIo::new(JoiningSocket(socket)), service));

    tokio::select! {
        biased;
        served = &mut connection => return served,
        () = stopped => connection.as_mut().graceful_shutdown(),
    }
    connection.await
}

/// Sends a short response with `send`. The kernel takes longer for `writev`, which passes through its layer for files.
struct JoiningSocket<S>(S);

impl<S: AsyncRead + Unpin> AsyncRead for JoiningSocket<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for JoiningSocket<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if slices.iter().map(|slice| slice.len()).sum::<usize>() > JOINED_BYTES_MAX {
            return Pin::new(&mut self.0).poll_write_vectored(context, slices);
        }

        let mut joined = [0; JOINED_BYTES_MAX];
        let length = io::Write::write_vectored(&mut &mut joined[..], slices)?;
        self.poll_write(context, &joined[..length])
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
