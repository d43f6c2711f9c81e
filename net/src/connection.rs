//! Connections of a shard: listen, connect, read, write.
//!
//! It moves bytes between a socket and the caller's buffers, in one system call and without a copy.
//!
//! A connection is either plaintext or TLS from its first byte. With TLS, a write encrypts its input in one batch.
//! Its socket never blocks. The host says how to wait for it ([`Wait`]).
//!
//! Invariants: no blocking call after `listener`, no name resolution; a read goes straight into the caller's buffer; input
//! wakes nobody while no read waits for it.
//!
//! The one `unsafe` line asks the kernel for the unsent bytes of a socket, for which rustix has no function.
//!
//! This module knows nothing about frames.

use crate::{
    buffer::{ReceiveBuffer, SendBuffer},
    socket::{self, SocketOptions},
    tls::{Proven, Session},
};
use futures_lite::future::BoxedLocal;
use rustix::{
    io::Errno,
    ioctl::{Getter, Opcode, ioctl},
    net::{RecvFlags, SendFlags, Shutdown},
};
use socket2::{Domain, Socket, Type};
use std::{
    cell::{Cell, RefCell},
    io,
    net::{SocketAddr, TcpListener, TcpStream},
    os::fd::{AsFd, AsRawFd, BorrowedFd, RawFd},
    rc::Rc,
    time::Duration,
};

/// What a task wants to do with a socket.
#[derive(Clone, Copy, Debug)]
pub enum Direction {
    /// Read from it, or accept a connection.
    Read,
    /// Write to it.
    Write,
}

/// Waits until a socket is ready, or has ended. It may return early.
pub type Wait = fn(RawFd, Direction) -> BoxedLocal<()>;

/// How long [`check_unused`] waits for an answer.
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);
/// Connections that the kernel holds until they are accepted.
const BACKLOG: i32 = 1_024;

/// Both directions of one connection, for the reading and the writing task of one executor.
#[derive(Clone, Debug)]
pub struct Connection(Rc<SharedConnection>);

#[derive(Debug)]
struct SharedConnection {
    stream: TcpStream,
    wait: Wait,
    /// The last read emptied the socket, so the next read waits for readiness before it tries.
    is_drained: Cell<bool>,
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
/// It binds with `SO_REUSEPORT`, as every release does. Without that it would fail while connections of a just-stopped node
/// are in `TIME_WAIT`.
///
/// # Errors
/// An I/O error, for example if the address is in use.
pub fn listener(address: SocketAddr) -> io::Result<TcpListener> {
    check_unused(address)?;
    let socket = Socket::new(Domain::for_address(address), Type::STREAM.nonblocking(), None)?;
    socket.set_reuse_port(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Fails if any socket already listens on `address`, also one of this process. With `SO_REUSEPORT`, two listeners would
/// silently split the connections between them. This function blocks briefly.
fn check_unused(address: SocketAddr) -> io::Result<()> {
    // Without a listener, a socket connects to itself if its ephemeral port happens to be the target port.
    let is_other = |stream: TcpStream| stream.local_addr().ok() != stream.peer_addr().ok();
    if address.port() != 0 && TcpStream::connect_timeout(&address, PROBE_TIMEOUT).is_ok_and(is_other) {
        let message = format!("{address} is already in use: stop its listener or choose another port");
        return Err(io::Error::new(io::ErrorKind::AddrInUse, message));
    }
    Ok(())
}

impl Connection {
    fn of(stream: TcpStream, options: &SocketOptions, wait: Wait) -> io::Result<Self> {
        socket::configure(&stream, options)?;
        Ok(Self(Rc::new(SharedConnection { stream, wait, is_drained: Cell::new(false), tls: RefCell::new(None) })))
    }

    /// Accepts one connection and sets its options.
    ///
    /// # Errors
    /// An I/O error. The listener stays usable.
    pub async fn accept(listener: &TcpListener, options: &SocketOptions, wait: Wait) -> io::Result<Self> {
        loop {
            // Waiting first lets other tasks run during a flood of connections.
            wait(listener.as_raw_fd(), Direction::Read).await;
            match listener.accept() {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                accepted => return Self::of(accepted?.0, options, wait),
            }
        }
    }

    /// Connects and sets the options. The caller bounds the time.
    ///
    /// # Errors
    /// An I/O error.
    pub async fn connect(address: SocketAddr, options: &SocketOptions, wait: Wait) -> io::Result<Self> {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM.nonblocking(), None)?;
        // Each repeated `connect` call reports the state of the first attempt; see connect(2).
        loop {
            match rustix::net::connect(&socket, &address) {
                Ok(()) | Err(Errno::ISCONN) => return Self::of(socket.into(), options, wait),
                Err(Errno::INPROGRESS | Errno::ALREADY) => wait(socket.as_raw_fd(), Direction::Write).await,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Sets its options anew.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn configure(&self, options: &SocketOptions) -> io::Result<()> {
        socket::configure(&self.0.stream, options)
    }

    /// Waits for the first bytes, and copies them without taking them from the socket. Returns their number.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub async fn peek(&self, bytes: &mut [u8]) -> io::Result<usize> {
        loop {
            match rustix::net::recv(&self.0.stream, &mut *bytes, RecvFlags::PEEK | RecvFlags::DONTWAIT) {
                Err(Errno::AGAIN | Errno::INTR) => (self.0.wait)(self.0.stream.as_raw_fd(), Direction::Read).await,
                peeked => return Ok(peeked?.0),
            }
        }
    }

    /// Lends the descriptor of its socket.
    pub fn with_descriptor<T>(&self, act: impl FnOnce(BorrowedFd<'_>) -> T) -> T {
        act(self.0.stream.as_fd())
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
        self.0.stream.peer_addr()
    }

    /// This side's address.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn local_address(&self) -> io::Result<SocketAddr> {
        self.0.stream.local_addr()
    }

    /// Waits for input, and reads it into the buffer's spare capacity, which is grown to at least `bytes_min`. Returns
    /// the number of bytes read; 0 means the end of the stream.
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
        loop {
            if self.0.is_drained.get() {
                (self.0.wait)(self.0.stream.as_raw_fd(), Direction::Read).await;
            }
            if let Some(count) = self.read_plain_now(buffer, bytes_min)? {
                return Ok(count);
            }
        }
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
        let spare = buffer.spare(bytes_min);
        let spare_bytes = spare.len();
        let read = rustix::net::recv(&self.0.stream, spare, RecvFlags::DONTWAIT);
        self.0.is_drained.set(read.is_err() || read.is_ok_and(|(count, _)| count < spare_bytes));
        match read {
            Ok((count, _)) => {
                buffer.fill(count);
                Ok(Some(count))
            }
            Err(Errno::AGAIN | Errno::INTR) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Writes all of `bytes`. After a partial write without waiting, `bytes` must begin with the unwritten rest.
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
            bytes = &bytes[self.write_plain_now(bytes)?..];
            if !bytes.is_empty() {
                (self.0.wait)(self.0.stream.as_raw_fd(), Direction::Write).await;
            }
        }
        Ok(())
    }

    /// Writes as much as the socket accepts without waiting. Returns the number of bytes written.
    ///
    /// # Errors
    /// An I/O error from the operating system.
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        if !self.has_tls() {
            return self.write_plain_now(bytes);
        }
        let (mut unsent, sealed) = self.seal(bytes)?;
        let sent = self.write_plain_now(unsent.pending());
        unsent.sent(*sent.as_ref().unwrap_or(&0));
        // Ciphertext must be sent in order. While any is pending, none of its plaintext counts as written.
        let (waiting, written) = if unsent.is_empty() { (0, sealed) } else { (sealed, 0) };
        self.put_unsent(unsent, waiting);
        sent.map(|_| written)
    }

    fn write_plain_now(&self, bytes: &[u8]) -> io::Result<usize> {
        match rustix::net::send(&self.0.stream, bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL) {
            Err(Errno::AGAIN | Errno::INTR) => Ok(0),
            sent => Ok(sent?),
        }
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
            tls.unsent = unsent;
            tls.sealed = sealed;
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

    /// The bytes in the kernel's queues for this connection: output that the peer has not acknowledged, plus unread
    /// input.
    #[must_use]
    #[allow(unsafe_code)]
    pub fn queued_bytes(&self) -> u64 {
        self.with_descriptor(|socket| {
            // SAFETY: on a socket, `TIOCOUTQ` writes one `int` (`SIOCOUTQ` in tcp(7)).
            let unsent = unsafe { ioctl(socket, Getter::<{ libc::TIOCOUTQ as Opcode }, u32>::new()) };
            u64::from(unsent.unwrap_or(0)) + rustix::io::ioctl_fionread(socket).unwrap_or(0)
        })
    }

    /// Makes closing the connection send a reset (`SO_LINGER` of 0). Otherwise the kernel would keep the unsent bytes
    /// and continue trying to deliver them.
    pub fn discard_at_close(&self) {
        let _ = self.with_descriptor(|socket| rustix::net::sockopt::set_socket_linger(socket, Some(Duration::ZERO)));
    }

    fn shut(&self, how: Shutdown) {
        let _ = rustix::net::shutdown(self.0.stream.as_fd(), how); // fails if the peer closed first
    }
}

#[cfg(test)]
mod tests;
