//! One blocking connection to one shard, without retries, routing or sessions: it says what the shard said.
//!
//! Invariant: every wait has a deadline.
//! What it does not do: follow a leader. `ringraft_client` does.

use std::io::{ErrorKind, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::tls::{Session, Tls};
use ringraft_net::wire::{
    self, AdminReply, AdminRequest, CLIENT_PROTOCOL_VERSION, Hello, Introduction, Reply, Request, Role, Welcome,
};

use crate::credentials;

/// Longest wait for a connection or an answer.
pub const PATIENCE: Duration = Duration::from_secs(2);
const READ_BYTES: usize = 64 << 10;

/// A frame, copied out of the receive buffer.
#[derive(Clone, Debug)]
pub struct OwnedFrame {
    /// What it is.
    pub kind: FrameKind,
    /// The number of the question.
    pub correlation: u32,
    /// Its archive or text.
    pub head: Vec<u8>,
}

/// A socket, and TLS on it.
#[derive(Debug)]
struct Stream {
    socket: TcpStream,
    session: Option<Session>,
    /// Sealed bytes that were not opened, and opened ones that were not read.
    wire: ReceiveBuffer,
    plain: ReceiveBuffer,
}

impl Stream {
    fn new(socket: TcpStream, tls: &Tls) -> Result<Self> {
        let (session, wire, plain) = (tls.dialing(None)?, ReceiveBuffer::new(), ReceiveBuffer::new());
        let mut stream = Self { socket, session, wire, plain };
        while stream.session.as_ref().is_some_and(Session::is_greeting) {
            stream.write(&[])?;
            let opened = stream.open();
            stream.write(&[])?; // what went wrong is told too
            let opened = opened.map_err(|error| match error.kind() {
                ErrorKind::WouldBlock | ErrorKind::TimedOut => anyhow::anyhow!("the node does not answer"),
                _ => anyhow::Error::new(error).context("TLS"),
            });
            ensure!(opened?, "the node ended the TLS handshake: it speaks no TLS, or refuses this certificate");
        }
        Ok(stream)
    }

    /// Reads once and opens what came; `false`: the end.
    fn open(&mut self) -> std::io::Result<bool> {
        let Some(session) = &mut self.session else { return Ok(false) };
        let count = self.socket.read(self.wire.spare(READ_BYTES))?;
        self.wire.fill(count);
        Ok(count > 0 && session.open(&mut self.wire, &mut self.plain)?)
    }

    fn write(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        let Some(session) = &mut self.session else { return self.socket.write_all(bytes) };
        let mut sealed = Vec::new();
        session.seal(bytes, &mut sealed)?;
        self.socket.write_all(&sealed)
    }

    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        if self.session.is_none() {
            return self.socket.read(buffer);
        }
        while self.plain.filled().is_empty() {
            if !self.open()? && self.plain.filled().is_empty() {
                return Ok(0);
            }
        }
        let count = buffer.len().min(self.plain.filled().len());
        buffer[..count].copy_from_slice(&self.plain.filled()[..count]);
        self.plain.consume(count);
        Ok(count)
    }
}

/// An open connection.
#[derive(Debug)]
pub struct Connection {
    stream: Stream,
    received: Vec<u8>,
    correlation: u32,
}

/// What a client says that takes any cluster, node and shard.
#[must_use]
pub fn client_hello() -> Hello {
    Hello {
        cluster: [0; 16],
        protocol: CLIENT_PROTOCOL_VERSION,
        role: Role::Client,
        node: 0,
        shard: 0,
        to_node: 0,
        to_shard: u16::MAX,
        config_digest: 0,
    }
}

impl Connection {
    /// Connects, without a handshake; to the first of the name's addresses where somebody listens.
    ///
    /// # Errors
    /// When nobody listens there.
    pub fn connect(address: &str) -> Result<Self> {
        let resolved = address.to_socket_addrs();
        let mut resolved = resolved.with_context(|| format!("{address:?} is no address (host:port)"))?.peekable();
        let stream = loop {
            let next = resolved.next().with_context(|| format!("{address:?} has no address"))?;
            match TcpStream::connect_timeout(&next, PATIENCE) {
                Err(_) if resolved.peek().is_some() => {}
                connected => break connected.context("cannot connect")?,
            }
        };
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_write_timeout(Some(PATIENCE))?;
        Ok(Self { stream: Stream::new(stream, &credentials::tls(address))?, received: Vec::new(), correlation: 0 })
    }

    /// Connects as a client.
    ///
    /// # Errors
    /// When nobody listens there or the shard refuses.
    pub fn open(address: &str) -> Result<(Self, Welcome)> {
        let mut connection = Self::connect(address)?;
        let welcome = connection.greet(&client_hello())?;
        Ok((connection, welcome))
    }

    /// Says hello.
    ///
    /// # Errors
    /// When the shard refuses; the error is what it said.
    pub fn greet(&mut self, hello: &Hello) -> Result<Welcome> {
        self.greet_as(hello, None)
    }

    /// The same for whoever claims to be a node, which introduces itself.
    ///
    /// # Errors
    /// See [`Connection::greet`].
    pub fn greet_as(&mut self, hello: &Hello, introduction: Option<Introduction>) -> Result<Welcome> {
        let mut bytes = Vec::new();
        hello.append_frame(&mut bytes);
        introduction.into_iter().for_each(|introduction| _ = introduction.append_frame(&mut bytes));
        self.send(&bytes)?;
        let answer = self.receive()?;
        match answer.kind {
            FrameKind::Welcome => Ok(wire::view_welcome(&answer.head)?),
            FrameKind::Refused => bail!("refused: {}", wire::view_refused(&answer.head)?.message),
            other => bail!("answered a hello with {other:?}"),
        }
    }

    /// Sends bytes as they are.
    ///
    /// # Errors
    /// When the connection is closed.
    pub fn send(&mut self, bytes: &[u8]) -> Result<()> {
        self.stream.write(bytes).context("cannot send")
    }

    /// Waits for the next frame.
    ///
    /// # Errors
    /// When the connection ends, nothing comes in time, or what comes is no frame.
    pub fn receive(&mut self) -> Result<OwnedFrame> {
        self.receive_or_end()?.context("the connection was closed")
    }

    /// Waits for the next frame; `None` when the other side closed the connection in order.
    ///
    /// # Errors
    /// When nothing comes in time, the connection breaks, or what comes is no frame.
    pub fn receive_or_end(&mut self) -> Result<Option<OwnedFrame>> {
        loop {
            if let Some(frame) = frame::parse(&self.received, &Limits::CLIENT)? {
                let owned = OwnedFrame { kind: frame.kind, correlation: frame.correlation, head: frame.head.to_vec() };
                let total = frame.total_bytes;
                self.received.drain(..total);
                return Ok(Some(owned));
            }
            let start = self.received.len();
            self.received.resize(start + READ_BYTES, 0);
            let read = self.stream.read(&mut self.received[start..]);
            self.received.truncate(start + *read.as_ref().unwrap_or(&0));
            match read {
                Ok(0) => return Ok(None),
                Ok(_) => {}
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                    bail!("no answer in time; what was asked may still be done")
                }
                Err(error) => return Err(error).context("no answer"),
            }
        }
    }

    /// Asks and waits for the answer.
    ///
    /// # Errors
    /// When none comes; what became of the request is unknown then.
    pub fn request(&mut self, request: &Request) -> Result<Reply> {
        self.correlation += 1;
        let mut bytes = Vec::new();
        request.append_frame(&mut bytes, self.correlation);
        self.send(&bytes)?;
        loop {
            let answer = self.receive()?;
            if answer.kind == FrameKind::Reply && answer.correlation == self.correlation {
                return Ok(wire::view_reply(&answer.head)?.to_owned_reply());
            }
            ensure!(answer.kind != FrameKind::Refused, "refused: {}", wire::view_refused(&answer.head)?.message);
        }
    }

    /// Bounds the wait for each answer from now on.
    ///
    /// # Errors
    /// When the time is 0.
    pub fn set_patience(&mut self, patience: Duration) -> Result<()> {
        Ok(self.stream.socket.set_read_timeout(Some(patience))?)
    }

    /// Asks what an operator asks, and waits for the answer.
    ///
    /// # Errors
    /// When none comes; what became of it is unknown then.
    pub fn administrate(&mut self, request: &AdminRequest) -> Result<AdminReply> {
        self.correlation += 1;
        let mut bytes = Vec::new();
        request.append_frame(&mut bytes, self.correlation);
        self.send(&bytes)?;
        let answer = self.receive()?;
        ensure!(answer.kind == FrameKind::AdminReply, "answered an admin question with {:?}", answer.kind);
        Ok(wire::view_admin_reply(&answer.head)?)
    }

    /// Asks for the status, as JSON text.
    ///
    /// # Errors
    /// When none comes.
    pub fn status_json(&mut self) -> Result<String> {
        self.correlation += 1;
        let mut bytes = Vec::new();
        wire::append_status(&mut bytes, self.correlation);
        self.send(&bytes)?;
        let answer = self.receive()?;
        ensure!(answer.kind == FrameKind::StatusReply, "answered a status question with {:?}", answer.kind);
        String::from_utf8(answer.head).context("the status is no text")
    }
}

/// Asks one shard for its status, as JSON text.
///
/// # Errors
/// When it does not answer.
pub fn status_json(address: &str) -> Result<String> {
    let (mut connection, _) = Connection::open(address)?;
    connection.status_json()
}
