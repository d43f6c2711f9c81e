//! Methods that only programs of release e249d82 call.

use crate::frame::FrameError;
use crate::handshake::HandshakeError;
use crate::wire::items::ItemsError;
use crate::wire::{RequestError, WireError};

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
    /// Whether it takes another configuration, address or release to succeed.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        !self.is_retryable()
    }
}
