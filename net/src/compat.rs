//! Paths, aliases and methods that releases export and the product does not use. They only convert and forward.

pub mod client;

use crate::frame::FrameError;
use crate::handshake::HandshakeError;
use crate::socket::SocketOptions;
use crate::wire::items::ItemsError;
use crate::wire::{ArchivedRequest, PROTOCOL_VERSION, RequestError, WireError};

/// Another name of [`SocketOptions`].
pub type Options = SocketOptions;

macro_rules! is_fatal {
    ($($error:ty => $is_fatal:literal),*) => {$(
        impl $error {
            #[doc = concat!("Whether the connection must be closed: always `", $is_fatal, "`.")]
            #[must_use]
            pub fn is_fatal(&self) -> bool {
                $is_fatal
            }
        }
    )*};
}

is_fatal!(FrameError => true, WireError => true, ItemsError => true, RequestError => false);

impl HandshakeError {
    /// Whether a retry can succeed only with a different configuration, address or release.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        !self.is_retryable()
    }
}

impl ArchivedRequest {
    /// Whether the request has a command that nodes of the protocol version before this one do not understand.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.since() == PROTOCOL_VERSION
    }
}
