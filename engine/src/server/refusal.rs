//! Why a shard refuses an incoming connection. The other side gets the text and a code.

use ringraft_access::Refusal;
use ringraft_net::tls::TokenError;
use ringraft_net::wire::RefusalCode;

/// Why a connection is refused in its handshake.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectionRefusal {
    #[error("this node is stopping")]
    Stopping,
    #[error(
        "this node takes TLS connections only: give a client --credentials, a node the setting tls = prefer, redis-cli --tls"
    )]
    TlsRequired,
    #[error("this port takes the protocols of ringraft and of Redis")]
    UnknownProtocol,
    #[error("this port takes the protocols of ringraft and of Redis. {0}")]
    Http(String),
    #[error(transparent)]
    Token(TokenError),
    #[error(transparent)]
    Access(#[from] Refusal),
    #[error(
        "this address (with IPv6: its /64 network) has {max} connections to this shard, which is the limit: \
         close some, or raise connections_per_address_max"
    )]
    TooManyOfAddress { max: usize },
    #[error("user {user} has {count} connections to this shard, which is the limit: close some")]
    TooManyOfUser { user: String, count: usize },
    #[error("this shard has as many clients as connections_max allows: close some, or raise it")]
    TooManyClients,
    #[error("this node has no memory for more connections: close some, or raise memory_bytes_max")]
    NoMemory,
    #[error("this node has as many HTTP connections as http_connections_max allows: close some, or raise it")]
    GatewayFull,
}

impl ConnectionRefusal {
    /// The code on the wire. While permissions are unknown, a client is asked to retry, as during a shutdown.
    pub(super) fn code(&self) -> RefusalCode {
        match self {
            Self::Stopping | Self::Access(Refusal::NotKnown(_)) => RefusalCode::Stopping,
            Self::TlsRequired => RefusalCode::Protocol,
            Self::UnknownProtocol | Self::Http(_) => RefusalCode::NotHello,
            Self::Token(_) | Self::Access(_) => RefusalCode::Credentials,
            Self::TooManyOfAddress { .. }
            | Self::TooManyOfUser { .. }
            | Self::TooManyClients
            | Self::NoMemory
            | Self::GatewayFull => RefusalCode::TooManyConnections,
        }
    }
}
