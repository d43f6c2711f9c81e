//! A stream that sends everything that `h2` writes in one turn with one system call.
//!
//! `h2` flushes after each request of about 1,000 bytes or more. With the values of YCSB, those system calls would double
//! the generator's CPU time. So a flush only wakes the task again. `h2` reads first in each turn, and the bytes are sent
//! when that read finds nothing more.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};

/// Further bytes are written at once, and wait for the socket.
const BATCH_BYTES: usize = 64 << 10;

pub(super) struct Batched<S> {
    stream: BufWriter<S>,
    /// Whether bytes were written since the last flush, which then has to wake the task.
    has_new_bytes: bool,
}

impl<S: AsyncWrite> Batched<S> {
    pub(super) fn new(stream: S) -> Self {
        Self { stream: BufWriter::with_capacity(BATCH_BYTES, stream), has_new_bytes: false }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Batched<S> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        // The read comes first: a write to a closed connection fails, and would hide its GOAWAY and its last answers.
        let read = Pin::new(&mut self.stream).poll_read(context, into);
        if read.is_pending() {
            ready!(Pin::new(&mut self.stream).poll_flush(context))?;
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Batched<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.has_new_bytes = true;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.has_new_bytes) {
            context.waker().wake_by_ref();
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
