//! Runs an HTTP/2 connection in *turns*: polls of its task, each of which reads a bounded amount and writes once.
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

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf, Take};

/// The most bytes that a turn reads: a little more than the longest frame.
const READ_BYTES_MAX: u64 = 17 << 10;
/// The fewest bytes that begin a call and reset it: a `HEADERS` frame with three indexed fields, and a `RST_STREAM`.
const RESET_CALL_BYTES_MIN: usize = (9 + 3) + (9 + 4);
/// The most calls that one turn can find reset. It may also decode what the turn before has read.
pub(super) const RESET_CALLS_MAX: usize = 2 * READ_BYTES_MAX as usize / RESET_CALL_BYTES_MIN + 1;
/// Output of this length goes to the socket at once. That includes each full frame of a long response, which is not copied.
const WRITE_BYTES_MAX: usize = 16 << 10;

/// Gives `serve` the socket, and runs it until it ends.
pub(super) async fn run<S, F>(socket: S, serve: impl FnOnce(TurnSocket<S>) -> F) -> io::Result<()>
where
    S: AsyncRead + AsyncWrite + Unpin,
    F: Future<Output = io::Result<()>>,
{
    let socket = TurnSocket::new(socket);
    let mut serving = pin!(serve(socket.share()));
    poll_fn(|context| {
        socket.begin_turn();
        let served = serving.as_mut().poll(context);

        // Output that the socket does not take yet must not stop the reading, so a pending flush is ignored.
        _ = socket.end_turn(context)?;
        served
    })
    .await
}

/// The socket, which the library shares with the code that begins and ends its turns. Both run in one task.
pub(super) struct TurnSocket<S>(Arc<Mutex<Turn<S>>>);

struct Turn<S> {
    /// Its limit is what this turn may still read.
    socket: Take<S>,
    /// The socket has had no more input in this turn, and wakes the task when it has.
    is_drained: bool,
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
        Self(Arc::new(Mutex::new(Turn { socket: socket.take(0), is_drained: false, unsent: Vec::new() })))
    }

    fn share(&self) -> Self {
        Self(Arc::clone(&self.0))
    }

    fn lock(&self) -> MutexGuard<'_, Turn<S>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn begin_turn(&self) {
        let mut turn = self.lock();
        turn.socket.set_limit(READ_BYTES_MAX);
        turn.is_drained = false;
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
        // The library reads again before each call that it hands out.
        let mut turn = self.lock();
        if turn.is_drained {
            return Poll::Pending;
        }
        if turn.socket.limit() == 0 {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }

        let read = Pin::new(&mut turn.socket).poll_read(context, buffer);
        turn.is_drained = read.is_pending();
        read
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
mod tests {
    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;
    use crate::fake::run;

    #[test]
    fn output_leaves_when_the_turn_ends_and_is_not_lost_if_the_socket_is_full() {
        run(async {
            let (near, mut far) = duplex(1_000);
            let socket = TurnSocket::new(near);
            let mut of_library = socket.share();
            for _ in 0..8 {
                of_library.write_all(&[7; 1_000]).await.unwrap();
                of_library.flush().await.unwrap();
            }
            assert!(futures_lite::future::poll_once(far.read(&mut [0])).await.is_none());

            let mut received = [0; 8_000];
            let (ended, read) =
                tokio::join!(poll_fn(|context| socket.end_turn(context)), far.read_exact(&mut received));
            assert!(ended.is_ok() && read.is_ok() && received == [7; 8_000]);
            assert_eq!(socket.lock().unsent.capacity(), 0);
        });
    }
}
