//! Connections of a glommio executor: listen, connect, read, write.
//!
//! Data path 1/9, 6b/9 and 9/9: moves bytes between a socket and the caller's buffers, in one system call and without a
//! copy.
//!
//! A connection is either plaintext or TLS from its first byte. With TLS, a write encrypts its input in one batch.
//!
//! Invariants: no cross-thread wake, no blocking call after `listen`, no name resolution; a stream is borrowed only
//! within one poll, never across an await; a read goes straight into the caller's buffer.
//!
//! glommio's streams call `recv(2)` first and wait for readiness only if there is no data. A short read already starts
//! the wait for more. Writes work the same way.
//!
//! One `unsafe` line borrows a stream's descriptor, because glommio only implements `AsRawFd`. The other asks the kernel for
//! the unsent bytes of a socket, for which rustix has no function.
//!
//! This module knows nothing about frames.

use crate::{
    buffer::{ReceiveBuffer, SendBuffer},
    socket::{self, Socket, SocketOptions},
    tls::{Proven, Session},
};
use futures_lite::{AsyncRead, AsyncWrite};
use glommio::{
    GlommioError,
    net::{TcpListener, TcpStream},
};
use rustix::{
    io::{Errno, FdFlags},
    ioctl::{Getter, Opcode, ioctl},
    net::{RecvFlags, Shutdown},
};
use std::{
    cell::RefCell,
    future::poll_fn,
    io,
    net::SocketAddr,
    os::fd::{AsRawFd, BorrowedFd},
    pin::Pin,
    rc::Rc,
    task::Poll,
    time::Duration,
};

impl Socket for TcpStream {
    #[allow(unsafe_code)]
    fn descriptor(&self) -> BorrowedFd<'_> {
        // SAFETY: the stream owns the descriptor and closes it only when dropped; the result borrows the stream.
        unsafe { BorrowedFd::borrow_raw(self.as_raw_fd()) }
    }
}

/// How long [`listen`] waits for an answer from its own address.
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);

/// Both directions of one connection, for the reading and the writing task of one executor.
#[derive(Clone, Debug)]
pub struct Connection(Rc<SharedConnection>);

#[derive(Debug)]
struct SharedConnection {
    stream: RefCell<TcpStream>,
    /// Set once, before anything else is read or written.
    tls: RefCell<Option<TlsLayer>>,
}

/// The TLS state of a connection.
#[derive(Debug)]
struct TlsLayer {
    session: Session,
    /// Received ciphertext that is not yet decrypted.
    wire: ReceiveBuffer,
    /// Ciphertext that the socket has not yet accepted.
    unsent: SendBuffer,
    /// Number of plaintext bytes already encrypted into `unsent`. The next write must not encrypt them again.
    sealed: usize,
}

/// Maximum bytes encrypted in one batch.
const SEALED_BYTES_MAX: usize = 1 << 20;
/// Minimum buffer space for a read from a TLS connection.
const WIRE_BYTES_MIN: usize = 32 << 10;

/// Listens on one shard's address.
///
/// glommio binds with `SO_REUSEPORT`, so two processes could silently share an address and split its connections. This
/// function therefore first probes for another listener. (Binding without the option would fail while connections of a
/// just-stopped node are in `TIME_WAIT`.) The probe blocks briefly, so call this only at startup.
///
/// # Errors
/// An I/O error, for example if the address is in use.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    if address.port() != 0 && somebody_listens(address) {
        let message = format!("{address} is in use: somebody listens there already; stop it or take another port");
        return Err(io::Error::new(io::ErrorKind::AddrInUse, message));
    }
    TcpListener::bind(address).map_err(io_error)
}

fn somebody_listens(address: SocketAddr) -> bool {
    // Without a listener, a socket connects to itself if its ephemeral port happens to be the target port.
    std::net::TcpStream::connect_timeout(&address, PROBE_TIMEOUT)
        .is_ok_and(|stream| stream.local_addr().ok() != stream.peer_addr().ok())
}

/// Accepts one connection and sets its options.
///
/// # Errors
/// An I/O error. The listener stays usable.
pub async fn accept(listener: &TcpListener, options: &SocketOptions) -> io::Result<Connection> {
    let stream = listener.accept().await.map_err(io_error)?;
    let connection = Connection::new(stream, options)?;
    // glommio may accept without `CLOEXEC`. A child process must not keep the connection open.
    rustix::io::fcntl_setfd(connection.0.stream.borrow().descriptor(), FdFlags::CLOEXEC)?;
    Ok(connection)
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

impl Connection {
    /// Takes over a stream and sets its options.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn new(stream: TcpStream, options: &SocketOptions) -> io::Result<Self> {
        socket::configure(&stream, options)?;
        Ok(Self(Rc::new(SharedConnection { stream: RefCell::new(stream), tls: RefCell::new(None) })))
    }

    /// Sets its options anew.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn configure(&self, options: &SocketOptions) -> io::Result<()> {
        socket::configure(&*self.0.stream.borrow(), options)
    }

    /// Lends the descriptor of its socket.
    pub fn with_descriptor<T>(&self, act: impl FnOnce(BorrowedFd<'_>) -> T) -> T {
        act(self.0.stream.borrow().descriptor())
    }

    /// Performs the TLS handshake of `session`. On entry, `received` holds the bytes already read. On return, it holds
    /// the plaintext that followed the handshake.
    ///
    /// # Errors
    /// An I/O error, or the remote side failed authentication.
    pub async fn secure(&self, mut session: Session, received: &mut ReceiveBuffer) -> io::Result<()> {
        let (mut wire, mut unsent) = (std::mem::take(received), SendBuffer::new());
        loop {
            let opened = session.open(&mut wire, received);
            session.take_sealed(unsent.tail())?;
            self.write_plain(unsent.pending()).await?; // after a failure, this sends the TLS alert
            let sent = unsent.pending().len();
            unsent.sent(sent);
            if !opened? {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if !session.is_greeting() {
                *self.0.tls.borrow_mut() = Some(TlsLayer { session, wire, unsent, sealed: 0 });
                return Ok(());
            }
            if self.read_plain(&mut wire, WIRE_BYTES_MIN).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }

    /// The identity in the remote certificate; `None` if none was presented.
    #[must_use]
    pub fn proven(&self) -> Option<Proven> {
        self.0.tls.borrow().as_ref()?.session.proven()
    }

    /// Whether it is TLS.
    #[must_use]
    pub fn has_tls(&self) -> bool {
        self.0.tls.borrow().is_some()
    }

    /// Decrypts received bytes. Returns the plaintext length, 0 at end of stream, or `None` if more input is needed.
    fn open(&self, buffer: &mut ReceiveBuffer) -> io::Result<Option<usize>> {
        let mut tls = self.0.tls.borrow_mut();
        let Some(TlsLayer { session, wire, .. }) = &mut *tls else { return Ok(None) };
        let before = buffer.filled().len();
        let goes_on = session.open(wire, buffer)?;
        let count = buffer.filled().len() - before;
        Ok((count > 0 || !goes_on).then_some(count))
    }

    /// Takes out the ciphertext buffer for a read; [`Connection::put_wire`] puts it back.
    fn take_wire(&self) -> ReceiveBuffer {
        self.0.tls.borrow_mut().as_mut().map(|tls| std::mem::take(&mut tls.wire)).unwrap_or_default()
    }

    fn put_wire(&self, wire: ReceiveBuffer) {
        if let Some(tls) = &mut *self.0.tls.borrow_mut() {
            tls.wire = wire;
        }
    }

    /// The other side's address.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn peer_address(&self) -> io::Result<SocketAddr> {
        self.0.stream.borrow().peer_addr().map_err(io_error)
    }

    /// This side's address.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn local_address(&self) -> io::Result<SocketAddr> {
        self.0.stream.borrow().local_addr().map_err(io_error)
    }

    /// Reads what is there into the buffer's spare part, which is at least `bytes_min`. 0 is the end of the stream.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub async fn read_some(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<usize> {
        if !self.has_tls() {
            return self.read_plain(buffer, bytes_min).await;
        }
        loop {
            let mut wire = self.take_wire();
            let count = self.read_plain(&mut wire, WIRE_BYTES_MIN).await;
            self.put_wire(wire);
            if count? == 0 {
                return Ok(0);
            }
            if let Some(count) = self.open(buffer)? {
                return Ok(count);
            }
        }
    }

    async fn read_plain(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<usize> {
        let count = poll_fn(|context| {
            let mut stream = self.0.stream.borrow_mut();
            Pin::new(&mut *stream).poll_read(context, buffer.spare(bytes_min))
        })
        .await?;
        buffer.fill(count);
        Ok(count)
    }

    /// Reads the available bytes without waiting. Returns `None` if there are none.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn read_now(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<Option<usize>> {
        if !self.has_tls() {
            return self.read_plain_now(buffer, bytes_min);
        }
        let mut wire = self.take_wire();
        let read = self.read_plain_now(&mut wire, WIRE_BYTES_MIN);
        self.put_wire(wire);
        match read? {
            Some(0) => Ok(Some(0)),
            Some(_) => self.open(buffer),
            None => Ok(None),
        }
    }

    fn read_plain_now(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<Option<usize>> {
        match rustix::net::recv(self.0.stream.borrow().descriptor(), buffer.spare(bytes_min), RecvFlags::DONTWAIT) {
            Ok((count, _)) => {
                buffer.fill(count);
                Ok(Some(count))
            }
            Err(Errno::AGAIN | Errno::INTR) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Like [`Connection::read_some`], but data that arrives later causes no wake-up until the next read.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub async fn read_once(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<usize> {
        if !self.has_tls() {
            return self.read_plain_once(buffer, bytes_min).await;
        }
        loop {
            let mut wire = self.take_wire();
            let count = self.read_plain_once(&mut wire, WIRE_BYTES_MIN).await;
            self.put_wire(wire);
            if count? == 0 {
                return Ok(0);
            }
            if let Some(count) = self.open(buffer)? {
                return Ok(count);
            }
        }
    }

    async fn read_plain_once(&self, buffer: &mut ReceiveBuffer, bytes_min: usize) -> io::Result<usize> {
        // glommio starts waiting for more data after a short read. A one-byte read is never short.
        let first = poll_fn(|context| {
            let mut stream = self.0.stream.borrow_mut();
            Pin::new(&mut *stream).poll_read(context, &mut buffer.spare(bytes_min)[..1])
        })
        .await?;
        buffer.fill(first);
        let more = if first == 0 { None } else { self.read_plain_now(buffer, 1)? };
        Ok(first + more.unwrap_or(0))
    }

    /// Writes all of `bytes`. After a partial [`Connection::write_now`], `bytes` must begin with the unwritten rest.
    ///
    /// # Errors
    /// An I/O error. Some bytes may have been sent.
    pub async fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        if !self.has_tls() {
            return self.write_plain(bytes).await;
        }
        while !bytes.is_empty() {
            let (mut unsent, sealed) = self.seal(bytes)?;
            let written = self.write_plain(unsent.pending()).await;
            let sent = unsent.pending().len();
            unsent.sent(sent);
            self.put_unsent(unsent, 0);
            written?;
            bytes = &bytes[sealed..];
        }
        Ok(())
    }

    async fn write_plain(&self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let count = poll_fn(|context| {
                let mut stream = self.0.stream.borrow_mut();
                Pin::new(&mut *stream).poll_write(context, bytes)
            })
            .await?;
            if count == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            bytes = &bytes[count..];
        }
        Ok(())
    }

    /// Writes as much as the socket accepts without waiting. Returns the number of bytes written.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub async fn write_now(&self, bytes: &[u8]) -> io::Result<usize> {
        if !self.has_tls() {
            return self.write_plain_now(bytes).await;
        }
        let (mut unsent, sealed) = self.seal(bytes)?;
        let sent = self.write_plain_now(unsent.pending()).await;
        unsent.sent(*sent.as_ref().unwrap_or(&0));
        // Ciphertext must be sent in order. While any is pending, none of its plaintext counts as written.
        let (waiting, written) = if unsent.is_empty() { (0, sealed) } else { (sealed, 0) };
        self.put_unsent(unsent, waiting);
        sent.map(|_| written)
    }

    async fn write_plain_now(&self, bytes: &[u8]) -> io::Result<usize> {
        poll_fn(|context| {
            let mut stream = self.0.stream.borrow_mut();
            match Pin::new(&mut *stream).poll_write(context, bytes) {
                Poll::Pending => Poll::Ready(Ok(0)),
                ready => ready,
            }
        })
        .await
    }

    /// Takes out the ciphertext to send next, and returns how many of `bytes` it covers.
    fn seal(&self, bytes: &[u8]) -> io::Result<(SendBuffer, usize)> {
        let mut tls = self.0.tls.borrow_mut();
        let Some(tls) = &mut *tls else { return Ok((SendBuffer::new(), 0)) };
        let mut unsent = std::mem::take(&mut tls.unsent);
        if tls.sealed == 0 {
            tls.sealed = bytes.len().min(SEALED_BYTES_MAX);
            tls.session.seal(&bytes[..tls.sealed], unsent.tail())?;
        }
        Ok((unsent, tls.sealed))
    }

    fn put_unsent(&self, unsent: SendBuffer, sealed: usize) {
        if let Some(tls) = &mut *self.0.tls.borrow_mut() {
            (tls.unsent, tls.sealed) = (unsent, sealed);
        }
    }

    /// Says that nothing more will be written; reading goes on.
    pub fn half_close(&self) {
        self.shut(Shutdown::Write);
    }

    /// Ends both directions; the other task of the connection sees the end of the stream.
    pub fn close(&self) {
        self.shut(Shutdown::Both);
    }

    /// The bytes that the kernel holds of this connection: those that are not acknowledged, and those that were not read.
    #[doc(hidden)]
    #[must_use]
    #[allow(unsafe_code)]
    pub fn queued_bytes(&self) -> u64 {
        self.with_descriptor(|socket| {
            // SAFETY: on a socket, `TIOCOUTQ` writes one `int` (`SIOCOUTQ` in tcp(7)).
            let unsent = unsafe { ioctl(socket, Getter::<{ libc::TIOCOUTQ as Opcode }, u32>::new()) };
            u64::from(unsent.unwrap_or(0)) + rustix::io::ioctl_fionread(socket).unwrap_or(0)
        })
    }

    /// Makes the end of the connection reset it. Otherwise the kernel keeps the unsent bytes, and goes on to offer them.
    #[doc(hidden)]
    pub fn discard_at_close(&self) {
        let _ = self.with_descriptor(|socket| rustix::net::sockopt::set_socket_linger(socket, Some(Duration::ZERO)));
    }

    fn shut(&self, how: Shutdown) {
        let _ = rustix::net::shutdown(self.0.stream.borrow().descriptor(), how); // fails if the peer closed first
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tls::tests::Authority;
    use glommio::{LocalExecutorBuilder, Placement};

    #[test]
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
                    (written, was_full) = (more, true);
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
