//! A blocking socket to a node, plain or with TLS. It carries bytes and knows no frames.
//!
//! Invariant: every wait for the socket or a name server has a time limit.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::tls::{Session, Tls};

use super::lookup::resolve_within;
use crate::ConnectionError;

const READ_BYTES: usize = 64 << 10;

/// A socket to a node. With TLS, the client has shown its certificate or token.
#[derive(Debug)]
pub struct BlockingStream {
    socket: TcpStream,
    session: Option<Session>,
    /// Bytes that are not decrypted yet.
    sealed: ReceiveBuffer,
    /// Bytes that the caller has not taken yet.
    plain: ReceiveBuffer,
}

impl BlockingStream {
    /// Connects to the first address of this name that accepts. `timeout` limits each wait, also in later calls.
    ///
    /// # Errors
    /// Nobody listens there, or the TLS handshake fails.
    pub fn connect(address: &str, tls: &Tls, timeout: Duration) -> Result<Self, ConnectionError> {
        let resolved =
            resolve_within(address, timeout).map_err(|error| ConnectionError::Resolve(address.to_owned(), error))?;
        let mut socket = Err(ConnectionError::NoAddress(address.to_owned()));
        for next in resolved {
            socket = socket.or_else(|_| TcpStream::connect_timeout(&next, timeout).map_err(ConnectionError::Connect));
        }
        let socket = socket?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(timeout))?;
        socket.set_write_timeout(Some(timeout))?;
        let session = tls.dialing(None)?;
        let mut stream = Self { socket, session, sealed: ReceiveBuffer::new(), plain: ReceiveBuffer::new() };
        while stream.session.as_ref().is_some_and(Session::is_greeting) {
            stream.write(&[])?;
            let read = stream.read();
            stream.write(&[])?; // After a failure, this sends the alert.
            match read {
                Ok(true) => {}
                Ok(false) => return Err(ConnectionError::TlsClosed),
                Err(error) if is_timeout(&error) => return Err(ConnectionError::TlsTimedOut),
                Err(error) => return Err(ConnectionError::Tls(error)),
            }
        }
        Ok(stream)
    }

    /// Sets how long [`Self::receive`] waits.
    ///
    /// # Errors
    /// `timeout` is zero.
    pub fn set_read_timeout(&mut self, timeout: Duration) -> Result<(), ConnectionError> {
        Ok(self.socket.set_read_timeout(Some(timeout))?)
    }

    /// Sends all of `bytes`.
    ///
    /// # Errors
    /// The connection is broken, or the node does not read.
    pub fn send(&mut self, bytes: &[u8]) -> Result<(), ConnectionError> {
        self.write(bytes).map_err(ConnectionError::Send)
    }

    /// Waits for at least one byte, and appends what has arrived to `buffer`.
    ///
    /// # Errors
    /// The connection is closed or broken, or nothing arrives in time.
    pub fn receive(&mut self, buffer: &mut ReceiveBuffer) -> Result<(), ConnectionError> {
        while self.plain.filled().is_empty() {
            match self.read() {
                Ok(false) if self.plain.filled().is_empty() => return Err(ConnectionError::Closed),
                Ok(_) => {}
                Err(error) if is_timeout(&error) => return Err(ConnectionError::TimedOut),
                Err(error) => return Err(ConnectionError::Receive(error)),
            }
        }
        buffer.extend(self.plain.filled());
        self.plain.clear();
        Ok(())
    }

    /// Reads from the socket once. Returns whether more may follow.
    fn read(&mut self) -> io::Result<bool> {
        let buffer = if self.session.is_some() { &mut self.sealed } else { &mut self.plain };
        let count = self.socket.read(buffer.spare(READ_BYTES))?;
        buffer.fill(count);
        match &mut self.session {
            Some(session) if count > 0 => session.open(&mut self.sealed, &mut self.plain),
            _ => Ok(count > 0),
        }
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some(session) = &mut self.session else { return self.socket.write_all(bytes) };
        let mut sealed = Vec::new();
        session.seal(bytes, &mut sealed)?;
        self.socket.write_all(&sealed)
    }
}

fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)
}
