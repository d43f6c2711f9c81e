//! [`Connection`] on a plain glommio executor, as releases export it. A shard waits in a ring of its own instead.
//!
//! The one `unsafe` line borrows a stream's descriptor, because glommio only implements `AsRawFd`.

use crate::{
    buffer::ReceiveBuffer,
    connection::{Direction, check_unused},
    socket::{Socket, SocketOptions},
};
use futures_lite::future::BoxedLocal;
use glommio::{
    GlommioError,
    io::PollableFd,
    net::{TcpListener, TcpStream},
};
use std::{
    io,
    net::SocketAddr,
    os::fd::{AsRawFd, BorrowedFd, RawFd},
    time::Duration,
};

pub use crate::connection::Connection;

impl Socket for TcpStream {
    #[allow(unsafe_code)]
    fn descriptor(&self) -> BorrowedFd<'_> {
        // SAFETY: the stream owns the descriptor and closes it only when dropped; the result borrows the stream.
        unsafe { BorrowedFd::borrow_raw(self.as_raw_fd()) }
    }
}

/// Listens on an address, unless another process does. Finding that out blocks briefly.
///
/// # Errors
/// An I/O error, for example if the address is in use.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    check_unused(address)?;
    TcpListener::bind(address).map_err(io_error)
}

/// Accepts one connection and sets its options.
///
/// # Errors
/// An I/O error. The listener stays usable.
pub async fn accept(listener: &TcpListener, options: &SocketOptions) -> io::Result<Connection> {
    Connection::new(listener.accept().await.map_err(io_error)?, options)
}

/// Connects within `timeout` and sets the options.
///
/// # Errors
/// An I/O error or a timeout.
pub async fn connect(address: SocketAddr, timeout: Duration, options: &SocketOptions) -> io::Result<Connection> {
    let stream = TcpStream::connect_timeout(address, timeout).await.map_err(io_error)?;
    Connection::new(stream, options)
}

fn io_error(error: GlommioError<()>) -> io::Error {
    match error {
        GlommioError::IoError(error) => error,
        GlommioError::EnhancedIoError { source, .. } => source,
        GlommioError::TimedOut(_) => io::ErrorKind::TimedOut.into(),
        other => io::Error::other(other.to_string()),
    }
}

fn wait(socket: RawFd, direction: Direction) -> BoxedLocal<()> {
    Box::pin(async move {
        let Ok(socket) = PollableFd::new(socket) else { return };
        _ = match direction {
            Direction::Read => socket.readable().await,
            Direction::Write => socket.writable().await,
        };
    })
}

impl Connection {
    /// Takes over the socket of a stream, without the timeouts that glommio keeps for it, and sets its options.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    #[allow(clippy::needless_pass_by_value, reason = "the stream is closed, and its socket lives on in the result")]
    pub fn new(stream: TcpStream, options: &SocketOptions) -> io::Result<Self> {
        Self::of(stream.descriptor().try_clone_to_owned()?.into(), options, wait)
    }

    /// Another name of [`Connection::read_some`].
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub async fn read_once(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<usize> {
        self.read_some(buffer, bytes_min).await
    }

    /// Writes as much as the socket accepts without waiting. Returns the number of bytes written.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    #[allow(clippy::unused_async, reason = "releases export it so")]
    pub async fn write_now(&self, bytes: &[u8]) -> io::Result<usize> {
        self.try_write(bytes)
    }
}

#[cfg(test)]
mod io_uring_tests {
    use super::*;
    use crate::tls::{Session, tests::Authority};
    use glommio::{LocalExecutorBuilder, Placement};

    #[test]
    #[ignore = "needs io_uring"]
    fn bytes_go_both_ways_and_a_half_close_is_seen() {
        let executor = LocalExecutorBuilder::new(Placement::Unbound).preempt_timer(Duration::from_secs(3600)).make();
        executor.unwrap().run(async {
            let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
            let address = listener.local_addr().unwrap();
            let server = glommio::spawn_local(async move {
                let connection = accept(&listener, &SocketOptions::default()).await.unwrap();
                let mut buffer = ReceiveBuffer::new();
                while connection.read_some(&mut buffer, 7).await.unwrap() > 0 {}
                connection.write_all(buffer.filled()).await.unwrap();
                connection.close();
                buffer.filled().len()
            });
            let connection = connect(address, Duration::from_secs(1), &SocketOptions::default()).await.unwrap();
            assert_eq!(connection.peer_address().unwrap(), address);
            assert_eq!(connection.local_address().unwrap().ip(), address.ip());
            let sent: Vec<u8> = (0..100_000u32).map(|byte| byte as u8).collect();
            let first = connection.write_now(&sent).await.unwrap();
            connection.write_all(&sent[first..]).await.unwrap();
            connection.half_close();
            let mut buffer = ReceiveBuffer::new();
            while connection.read_some(&mut buffer, 10_000).await.unwrap() > 0 {}
            assert_eq!(buffer.filled(), &sent[..]);
            assert_eq!(server.await, sent.len());
        });
    }

    #[test]
    #[ignore = "needs io_uring"]
    fn what_a_socket_took_in_part_arrives_once_and_in_order_in_tls_too() {
        let authority = Authority::new("glommio");
        let (dialer, acceptor) = (authority.node(1), authority.node(2));
        let executor = LocalExecutorBuilder::new(Placement::Unbound).preempt_timer(Duration::from_secs(3600)).make();
        executor.unwrap().run(async {
            let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
            let address = listener.local_addr().unwrap();
            let server = glommio::spawn_local(async move {
                let connection = accept(&listener, &SocketOptions::default()).await.unwrap();
                let mut buffer = ReceiveBuffer::new();
                connection.secure(Session::accepting(&acceptor).unwrap(), &mut buffer).await.unwrap();
                assert!(connection.proven().unwrap().is_node([7; 16], 1));
                glommio::timer::sleep(Duration::from_millis(20)).await; // until the dialer's socket is full
                while connection.read_once(&mut buffer, 7).await.unwrap() > 0 {}
                connection.write_all(b"all").await.unwrap();
                buffer.filled().to_vec()
            });
            let connection = connect(address, Duration::from_secs(1), &SocketOptions::default()).await.unwrap();
            let mut answer = ReceiveBuffer::new();
            connection.secure(Session::dialing(&dialer.into(), Some(2)).unwrap(), &mut answer).await.unwrap();
            let sent: Vec<u8> = (0..3_000_000u32).flat_map(u32::to_le_bytes).collect();
            let (mut written, mut was_full) = (0, false);
            while written < sent.len() {
                let count = connection.write_now(&sent[written..]).await.unwrap();
                written += count;
                if count == 0 {
                    let more = sent.len().min(written + 1_500_000); // more than is already encrypted
                    connection.write_all(&sent[written..more]).await.unwrap();
                    written = more;
                    was_full = true;
                }
            }
            assert!(was_full);
            connection.half_close();
            while connection.read_some(&mut answer, 10).await.unwrap() > 0 {}
            assert_eq!(answer.filled(), b"all");
            assert!(server.await == sent);
        });
    }

    #[test]
    #[ignore = "needs io_uring"]
    fn a_reader_takes_what_is_there_or_waits_once() {
        let executor = LocalExecutorBuilder::new(Placement::Unbound).preempt_timer(Duration::from_secs(3600)).make();
        executor.unwrap().run(async {
            let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
            let options = SocketOptions::default();
            let connection = connect(listener.local_addr().unwrap(), Duration::from_secs(1), &options).await.unwrap();
            let server = accept(&listener, &options).await.unwrap();
            let mut buffer = ReceiveBuffer::new();
            assert_eq!(server.read_now(&mut buffer, 10).unwrap(), None, "nothing came");
            connection.write_all(b"first").await.unwrap();
            let mut count = 0;
            while count < 5 {
                count += server.read_once(&mut buffer, 10).await.unwrap();
            }
            connection.write_all(b" second").await.unwrap();
            while count < 12 {
                count += server.read_now(&mut buffer, 10).unwrap().unwrap_or(0);
            }
            assert_eq!(buffer.filled(), b"first second");
            connection.close();
            assert_eq!(server.read_once(&mut buffer, 10).await.unwrap(), 0);
            assert_eq!(server.read_now(&mut buffer, 10).unwrap(), Some(0));
        });
    }

    #[test]
    #[ignore = "needs io_uring"]
    fn an_address_is_listened_on_once() {
        let executor = LocalExecutorBuilder::new(Placement::Unbound).preempt_timer(Duration::from_secs(3600)).make();
        executor.unwrap().run(async {
            let first = listen("127.0.0.1:0".parse().unwrap()).unwrap();
            let address = first.local_addr().unwrap();
            assert_eq!(listen(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);
            // Listening again works even while old connections are in TIME_WAIT.
            let connection = connect(address, Duration::from_secs(1), &SocketOptions::default()).await.unwrap();
            accept(&first, &SocketOptions::default()).await.unwrap().close();
            drop((first, connection));
            listen(address).unwrap();
        });
    }

    #[test]
    #[ignore = "needs io_uring"]
    fn a_refused_connection_is_an_error() {
        let executor = LocalExecutorBuilder::new(Placement::Unbound).preempt_timer(Duration::from_secs(3600)).make();
        executor.unwrap().run(async {
            let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            let address = listener.local_addr().unwrap();
            drop(listener);
            let error = connect(address, Duration::from_secs(1), &SocketOptions::default()).await.unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
        });
    }
}
