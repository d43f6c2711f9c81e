//! The client with the interface of the first release. New programs use the crate `ringraft-client`.
//!
//! Programs of that release match on every variant of its errors, and may name every field of its structs. So the types
//! that have more of them in [`client_library`](library) stand here as that release has them, and so do the types whose
//! methods use them. All others are the same types.
//!
//! Invariants: this module only converts and forwards. It gets no new item, variant or field.

/// Defines a struct with some fields of its namesake in the library, and the conversion from it.
macro_rules! fields_of {
    ($(#[$attribute:meta])* $name:ident { $($field:ident: $type:ty,)* }) => {
        $(#[$attribute])*
        pub struct $name {$(
            #[doc = concat!("See [`crate::client_library::", stringify!($name), "::", stringify!($field), "`].")]
            pub $field: $type,
        )*}

        impl From<$crate::client_library::$name> for $name {
            fn from(all: $crate::client_library::$name) -> Self {
                Self { $($field: all.$field),* }
            }
        }

        impl From<$name> for $crate::client_library::$name {
            fn from(some: $name) -> Self {
                Self { $($field: some.$field,)* ..Self::default() }
            }
        }

        impl Default for $name {
            fn default() -> Self {
                $crate::client_library::$name::default().into()
            }
        }
    };
}

mod core;
pub mod tokio;

/// What a watch reports.
pub mod watch {
    pub use crate::client_library::watch::{Change, WatchFrom, WatchMessage};

    /// The messages of a watch.
    pub mod tokio {
        pub use crate::compat::client::tokio::Watch;
    }
}

use std::{net::SocketAddr, time::Duration};

pub use self::core::{Completion, Core};
use crate::client_library as library;
pub use crate::client_library::{
    Action, Address, ConnectionId, CoreStatistics, IN_FLIGHT_MAX, KeyValue, OptionsError, PAGE_BYTES_MAX, PAGE_KEYS,
    RangePage, RangeQuery, Results, Submission, key_behind, prefix_end,
};
use crate::limits::Limits;
use crate::wire::{RefusalCode, RequestError};

fields_of! {
    /// How a client behaves.
    #[derive(Clone, Debug)]
    Options {
        endpoints: Vec<SocketAddr>,
        cluster: Option<[u8; 16]>,
        connections: usize,
        in_flight_max: usize,
        pending_bytes_max: usize,
        sessions: bool,
        session_window_max: usize,
        request_timeout: Duration,
        connect_timeout: Duration,
        stall_timeout: Duration,
        backoff_min: Duration,
        backoff_max: Duration,
        near: Option<u64>,
        seed: u64,
        limits: Limits,
    }
}

/// Why a request has no result. A write for which no disk has space ends as `DeadlineExceeded`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.in_library())]
#[allow(missing_docs, reason = "the variants are those of `client_library::ClientError`")]
pub enum ClientError {
    DeadlineExceeded { outcome_unknown: bool },
    Overloaded { what: &'static str },
    BadRequest { message: String },
    SessionExpired,
    OutcomeUnknown,
    Refused { code: RefusalCode, message: String },
    Closed { outcome_unknown: bool },
}

/// Generates the conversions between this `ClientError` and the library's. The common variants come first. After the
/// semicolon follow `match` arms for the variants that only the library has.
macro_rules! convert_errors {
    ($($variant:ident { $($field:ident),* }),*; $($other:tt)*) => {
        impl From<library::ClientError> for ClientError {
            fn from(error: library::ClientError) -> Self {
                match error {
                    $(library::ClientError::$variant { $($field),* } => Self::$variant { $($field),* },)*
                    $($other)*
                }
            }
        }

        impl ClientError {
            fn in_library(&self) -> library::ClientError {
                match self.clone() {
                    $(Self::$variant { $($field),* } => library::ClientError::$variant { $($field),* },)*
                }
            }
        }
    };
}

convert_errors! {
    DeadlineExceeded { outcome_unknown },
    Overloaded { what },
    BadRequest { message },
    SessionExpired {},
    OutcomeUnknown {},
    Refused { code, message },
    Closed { outcome_unknown };
    library::ClientError::DiskFull => Self::DeadlineExceeded { outcome_unknown: false },
}

impl ClientError {
    /// Whether the request was certainly not applied and may succeed on a retry.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        self.in_library().is_retryable()
    }

    /// Whether the request may have been applied, or may yet be.
    #[must_use]
    pub fn is_outcome_unknown(&self) -> bool {
        self.in_library().is_outcome_unknown()
    }

    /// Whether no request of this client will succeed.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        self.in_library().is_fatal()
    }
}

impl From<RequestError> for ClientError {
    fn from(error: RequestError) -> Self {
        library::ClientError::from(error).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lack_of_space_may_be_retried_and_only_a_lasting_refusal_is_fatal() {
        let refused = |code| library::ClientError::Refused { code, message: String::new() };
        for (error, is_fatal) in [
            (library::ClientError::DiskFull, false),
            (refused(RefusalCode::Stopping), false),
            (refused(RefusalCode::Cluster), true),
            (library::ClientError::Closed { outcome_unknown: false }, true),
        ] {
            let error = ClientError::from(error);
            assert_eq!(
                (error.is_fatal(), error.is_retryable(), error.is_outcome_unknown()),
                (is_fatal, !is_fatal, false)
            );
        }
    }
}
