//! A connection on which a test can send any greeting and any bytes, and sees every frame.
//!
//! It shares only the socket with `ringraft_client`, so that tests of a node do not depend on that client's protocol code.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ringraft_client::ConnectionError;
use ringraft_client::blocking::BlockingStream;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::tls::Tls;
use ringraft_net::wire::{self, CLIENT_PROTOCOL_VERSION, Hello, Introduction, Reply, Request, Role, Welcome};
use ringraft_tools::{admin::TIMEOUT, credentials};

/// A frame, copied out of the receive buffer.
#[derive(Clone, Debug)]
pub(crate) struct OwnedFrame {
    /// The frame type.
    pub(crate) kind: FrameKind,
    /// The correlation number of the request.
    pub(crate) correlation: u32,
    /// Its archive or text.
    pub(crate) head: Vec<u8>,
}

/// An open connection.
#[derive(Debug)]
pub(crate) struct RawConnection {
    stream: BlockingStream,
    received: ReceiveBuffer,
    correlation: u32,
}

/// The hello of a client that accepts any cluster, node and shard.
#[must_use]
pub(crate) fn client_hello() -> Hello {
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

impl RawConnection {
    /// Connects to the first resolved address that accepts, without sending a hello.
    ///
    /// # Errors
    /// When no address accepts.
    pub(crate) fn connect(address: &str) -> Result<Self> {
        Self::connect_with(address, &credentials::tls(address))
    }

    /// Like `connect`, with other credentials than those of the cluster's directory.
    pub(crate) fn connect_with(address: &str, tls: &Tls) -> Result<Self> {
        let stream = BlockingStream::connect(address, tls, TIMEOUT)?;
        Ok(Self { stream, received: ReceiveBuffer::new(), correlation: 0 })
    }

    /// Connects as a client.
    ///
    /// # Errors
    /// When nobody listens there or the shard refuses.
    pub(crate) fn open(address: &str) -> Result<(Self, Welcome)> {
        let mut connection = Self::connect(address)?;
        let welcome = connection.greet(&client_hello())?;
        Ok((connection, welcome))
    }

    /// Sends a hello and waits for the welcome.
    ///
    /// # Errors
    /// When the shard refuses; the error contains its message.
    pub(crate) fn greet(&mut self, hello: &Hello) -> Result<Welcome> {
        self.greet_as(hello, None)
    }

    /// Like `greet`, but can also send the introduction of a peer node.
    ///
    /// # Errors
    /// See [`RawConnection::greet`].
    pub(crate) fn greet_as(&mut self, hello: &Hello, introduction: Option<Introduction>) -> Result<Welcome> {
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
    pub(crate) fn send(&mut self, bytes: &[u8]) -> Result<()> {
        Ok(self.stream.send(bytes)?)
    }

    /// Waits for the next frame.
    ///
    /// # Errors
    /// When the connection ends, the read times out, or the data is not a valid frame.
    pub(crate) fn receive(&mut self) -> Result<OwnedFrame> {
        self.receive_or_end()?.context("the connection was closed")
    }

    /// Waits for the next frame. Returns `None` if the other side closed the connection cleanly.
    ///
    /// # Errors
    /// When the read times out, the connection breaks, or the data is not a valid frame.
    pub(crate) fn receive_or_end(&mut self) -> Result<Option<OwnedFrame>> {
        loop {
            if let Some(frame) = frame::parse(self.received.filled(), &Limits::CLIENT)? {
                let owned = OwnedFrame { kind: frame.kind, correlation: frame.correlation, head: frame.head.to_vec() };
                let total = frame.total_bytes;
                self.received.consume(total);
                return Ok(Some(owned));
            }
            match self.stream.receive(&mut self.received) {
                Err(ConnectionError::Closed) => return Ok(None),
                received => received?,
            }
        }
    }

    /// Sends a request and waits for the reply.
    ///
    /// # Errors
    /// When no reply arrives. The outcome of the request is then unknown.
    pub(crate) fn request(&mut self, request: &Request) -> Result<Reply> {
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
    pub(crate) fn set_timeout(&mut self, timeout: Duration) -> Result<()> {
        Ok(self.stream.set_read_timeout(timeout)?)
    }
}
