//! The client's side of the wire protocol: the only code that greets a node and decodes its frames.
//!
//! ```text
//!   Hello ──▶ node ──▶ Welcome, then any number of Reply, StatusReply, AdminReply, WatchEvent, Goodbye
//! ```
//!
//! Invariants: the first message of a connection is its only `Welcome`. Bytes from a node never cause a panic.

use ringraft_net::frame::{self, Frame, FrameError, FrameKind};
use ringraft_net::handshake::{ANY_CLUSTER, ANY_NODE, ANY_SHARD, Dialer, HandshakeError};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, AdminReply, ArchivedReply, RefusalCode, Refused, WatchEvent, Welcome, WireError};

use crate::ClientError;

/// The cluster, node and shard that a connection expects to reach. The handshake fails if another one answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Destination {
    cluster: Option<[u8; 16]>,
    node: u64,
    shard: u16,
}

impl Destination {
    /// Accepts any shard of `cluster`. `None` accepts any cluster.
    #[must_use]
    pub fn any_shard(cluster: Option<[u8; 16]>) -> Self {
        Self { cluster, node: ANY_NODE, shard: ANY_SHARD }
    }

    /// Accepts only this shard of this node.
    #[must_use]
    pub fn shard(cluster: Option<[u8; 16]>, node: u64, shard: u16) -> Self {
        Self { cluster, node, shard }
    }

    pub(crate) fn node(self) -> u64 {
        self.node
    }
}

/// A node refused the client or broke the protocol. The connection must be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    /// The handshake failed.
    #[error(transparent)]
    Handshake(#[from] HandshakeError),
    /// The bytes are not a frame.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The contents of a frame are malformed.
    #[error(transparent)]
    Wire(#[from] WireError),
    /// A status is not UTF-8.
    #[error("the status is not UTF-8")]
    StatusNotText,
    /// No key can be routed with the topology that the node has sent.
    #[error("the node describes a cluster without shards or groups")]
    EmptyTopology,
    /// The node answered with the wrong kind of frame.
    #[error("answered {call} with {kind:?}")]
    WrongAnswer {
        /// What the client had sent.
        call: &'static str,
        /// What the node sent.
        kind: FrameKind,
    },
}

impl ProtocolError {
    /// Returns the refusal if every other node would refuse this client for the same reason.
    #[must_use]
    pub fn lasting_refusal(&self) -> Option<ClientError> {
        let Self::Handshake(HandshakeError::Refused(refused) | HandshakeError::Mismatch(refused)) = self else {
            return None;
        };
        let Refused { code, message } = refused.clone();
        let is_lasting = matches!(code, RefusalCode::Protocol | RefusalCode::Cluster | RefusalCode::Credentials);
        is_lasting.then_some(ClientError::Refused { code, message })
    }
}

/// A message from a node. Replies are read in place. The rarer messages are boxed to keep this type small.
pub(super) enum NodeMessage<'a> {
    Welcome(Box<Welcome>),
    Reply(&'a ArchivedReply),
    Status(&'a str),
    Admin(Box<AdminReply>),
    /// A watch event, with the correlation id of its watch.
    Watch(u32, Box<WatchEvent>),
    /// The node is about to stop.
    Goodbye,
    /// A frame that no node may send to a client after the handshake.
    Unexpected,
}

/// A message and the header of its frame.
pub(super) struct Decoded<'a> {
    pub(super) message: NodeMessage<'a>,
    pub(super) kind: FrameKind,
    pub(super) correlation: u32,
    pub(super) total_bytes: usize,
}

/// The protocol state of one connection. It owns no buffer, so a caller can decode bytes where they were read.
#[derive(Debug)]
pub(super) struct ClientProtocol {
    dialer: Dialer,
    is_welcomed: bool,
}

impl ClientProtocol {
    pub(super) fn new(to: Destination) -> Self {
        Self {
            dialer: Dialer::client(to.cluster.unwrap_or(ANY_CLUSTER), to.node, to.shard).following_shards(),
            is_welcomed: false,
        }
    }

    /// Appends the first frame of the connection.
    pub(super) fn greet(&self, out: &mut Vec<u8>) {
        self.dialer.start(out);
    }

    /// Decodes the frame at the start of `bytes`. Returns `None` if the frame is incomplete.
    #[inline]
    pub(super) fn decode<'a>(
        &mut self,
        bytes: &'a [u8],
        limits: &Limits,
    ) -> Result<Option<Decoded<'a>>, ProtocolError> {
        if !self.is_welcomed {
            return self.decode_welcome(bytes);
        }
        let Some(Frame { kind, correlation, head, total_bytes, .. }) = frame::parse(bytes, limits)? else {
            return Ok(None);
        };
        let message = match kind {
            FrameKind::Reply => NodeMessage::Reply(wire::view_reply(head)?),
            FrameKind::StatusReply => NodeMessage::Status(str::from_utf8(head).or(Err(ProtocolError::StatusNotText))?),
            FrameKind::AdminReply => NodeMessage::Admin(Box::new(wire::view_admin_reply(head)?)),
            FrameKind::WatchEvent => NodeMessage::Watch(correlation, Box::new(wire::view_watch_event(head)?)),
            FrameKind::Goodbye => NodeMessage::Goodbye,
            _ => NodeMessage::Unexpected,
        };
        Ok(Some(Decoded { message, kind, correlation, total_bytes }))
    }

    #[cold]
    fn decode_welcome(&mut self, bytes: &[u8]) -> Result<Option<Decoded<'static>>, ProtocolError> {
        let Some((welcome, total_bytes)) = self.dialer.receive(bytes)? else { return Ok(None) };
        self.is_welcomed = true;
        let message = NodeMessage::Welcome(Box::new(welcome));
        Ok(Some(Decoded { message, kind: FrameKind::Welcome, correlation: 0, total_bytes }))
    }
}
