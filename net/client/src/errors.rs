//! Errors of a connection to one shard and of admin calls, and the error of a request with its cause.

use std::io;

use ringraft_net::wire::{DISK_FULL, Refused};

use crate::ClientError;
use crate::core::admin::NoCandidate;
use crate::core::protocol::ProtocolError;

/// Why a call on a connection to one shard failed. A call that was already sent may still take effect.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// The address cannot be resolved.
    #[error("cannot resolve {0:?} (expected HOST:PORT)")]
    Resolve(String, #[source] io::Error),
    /// The name resolves to nothing.
    #[error("{0:?} has no address")]
    NoAddress(String),
    /// The TCP connection cannot be established.
    #[error("cannot connect")]
    Connect(#[source] io::Error),
    /// The TLS handshake failed.
    #[error("TLS")]
    Tls(#[source] io::Error),
    /// The TLS handshake timed out.
    #[error("the node does not answer")]
    TlsTimedOut,
    /// The node closed the connection during the TLS handshake.
    #[error("the node ended the TLS handshake: it does not use TLS, or refuses this certificate")]
    TlsClosed,
    /// The node refused the greeting of a blocking connection.
    #[error("refused: {}", .0.message)]
    Refused(Refused),
    /// A write failed.
    #[error("cannot send")]
    Send(#[source] io::Error),
    /// A read failed.
    #[error("no answer")]
    Receive(#[source] io::Error),
    /// A read timed out.
    #[error("no answer in time; the request may still take effect")]
    TimedOut,
    /// The node closed the connection.
    #[error("the connection was closed")]
    Closed,
    /// The handshake failed, or the node broke the protocol.
    #[error(transparent)]
    Protocol(#[from] ProtocolError),
    /// Any other error of the socket. The tokio adapter reports all socket errors this way.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Why an admin call failed. The call can have taken effect only if the error is [`AdminError::AnswerLost`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// The client does not know its cluster.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// There is no node to ask.
    #[error(transparent)]
    NoCandidate(#[from] NoCandidate),
    /// A shard cannot be reached. The text names its address and the reason.
    #[error("{0}")]
    Unreachable(String),
    /// No node answered as the leader before the deadline.
    #[error("no leader of group {group} was found in time: {problem}")]
    NoLeader {
        /// The group.
        group: u32,
        /// What went wrong in the last attempt.
        problem: String,
    },
    /// The call was sent, and then the connection broke or the deadline passed.
    #[error("{0}: it may have been or may yet be done")]
    AnswerLost(String),
}

/// The error of a request, with what the client knows about its cause. [`Core::explain`](crate::Core::explain) makes one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ExplainedError {
    /// The error.
    pub error: ClientError,
    /// The human-readable text. If [`ClientError::is_out_of_room`], this is the node's whole message.
    pub message: String,
}

impl From<ClientError> for ExplainedError {
    fn from(error: ClientError) -> Self {
        let message = if error == ClientError::DiskFull { String::from(DISK_FULL) } else { error.to_string() };
        Self { error, message }
    }
}
