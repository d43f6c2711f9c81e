//! ringraft-client: the Rust client of a ringraft cluster.
//!
//! Use [`tokio::Client`] in async code, and [`blocking::BlockingClient`] elsewhere. Both find the leaders and retry
//! requests by themselves.
//!
//! ```no_run
//! use ringraft_client::Options;
//! use ringraft_client::blocking::BlockingClient;
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let client = BlockingClient::connect(&["127.0.0.1:7100"], Options::default())?;
//!     client.put("greeting", "hello")?;
//!     assert_eq!(client.get("greeting")?.value, Some(b"hello".to_vec()));
//!     Ok(())
//! }
//! ```
//!
//! [`tokio::Client`], [`tokio::Client::lock`] and [`tokio::Client::list_and_watch`] have more examples.
//!
//! Both clients run the same [core logic](crate::core), which decides and does no I/O. A program with its own event loop,
//! such as the load generator, drives the core directly.
//!
//! # What is retried
//!
//! | what happens | read | write in a session | write without a session |
//! |---|---|---|---|
//! | `NotLeader`, `Moved`, `Unavailable`, `Overloaded` | retry | retry | retry |
//! | the connection breaks before the request was sent | retry | retry | retry |
//! | the connection breaks after it was sent | retry | retry, same sequence | `OutcomeUnknown` |
//! | `OutcomeUnknown` from the server | retry | retry, same sequence | `OutcomeUnknown` |
//! | `SessionExpired` | - | retry in a new session if surely not applied, else `SessionExpired` | - |
//! | the leader's disk is full | - | retry for `disk_full_patience`, then `DiskFull` | the same |
//! | a node is out of memory | - | `Refused` | the same |
//! | the deadline passes | `DeadlineExceeded` | `DeadlineExceeded { outcome_unknown }` | the same |
//!
//! Invariants: every accepted request completes exactly once, at its deadline at the latest. A write in a session takes
//! effect at most once, however often it is sent. `in_flight_max` and `pending_bytes_max` bound the memory. The client finds
//! nodes that join and forgets nodes that leave.
//!
//! Requests that are in flight together may take effect in any order.

mod address;
pub mod blocking;
pub mod core;
mod errors;
mod pages;
pub mod tokio;
mod ttl;
pub mod watch;

/// Items that only the other crates of this repository use. They are not covered by the compatibility promise.
#[doc(hidden)]
pub mod internal {
    pub use super::core::listing::{ListStep, Listing};
    pub use super::core::lock::{Holder, KeyWatch, Reply, Waiter, WaiterStep, owning_token_key};
    pub use super::tokio::lock::lock_clock_us;
}

pub use self::address::{Address, addresses, listed};
pub use self::core::{Action, ClusterInfo, Completion, ConnectionId, Core, CoreStatistics, Results, Submission};
pub use self::errors::{AdminError, ConnectionError, ExplainedError};
pub use self::pages::{KeyValue, PAGE_BYTES_MAX, PAGE_KEYS, RangePage, RangeQuery};
pub use self::ttl::Ttl;
#[doc(hidden)]
pub use self::ttl::{result_of_commands, write_as_commands};
// With these, an application needs no other crate of ringraft.
pub use ringraft_net::keys::{key_behind, prefix_end};
pub use ringraft_net::limits::Limits;
pub use ringraft_net::redis::Value;
pub use ringraft_net::{tls, wire};

use ringraft_net::tls::Tls;
use ringraft_net::wire::{RefusalCode, RequestError};
use std::net::SocketAddr;
use std::time::Duration;

/// The settings of a client. Start from [`Options::default`].
#[derive(Clone, Debug)]
pub struct Options {
    /// Seed addresses. The client learns the others from the first node that answers.
    pub endpoints: Vec<SocketAddr>,
    /// The expected cluster id: endpoints of other clusters are skipped. `None` accepts the first cluster that answers.
    pub cluster: Option<[u8; 16]>,
    /// Number of connections to each shard in use.
    pub connections: usize,
    /// Maximum number of requests in flight, up to [`IN_FLIGHT_MAX`].
    pub in_flight_max: usize,
    /// Maximum total frame size of the requests in flight.
    pub pending_bytes_max: usize,
    /// Enables exactly-once writes. Otherwise a write whose connection breaks ends as `OutcomeUnknown`.
    pub sessions: bool,
    /// Maximum number of a session's writes, counted from the lowest unanswered one. Must not exceed the servers'
    /// limit.
    pub session_window_max: usize,
    /// Default total timeout of a request.
    pub request_timeout: Duration,
    /// Timeout for connecting, including the handshake.
    pub connect_timeout: Duration,
    /// A connection with requests in flight is closed after it has received nothing for this long. A request of more than
    /// 64 KiB gets twice as long after each such failure, because it may still be on its way over a slow link.
    /// A client with sessions leaves a silent node earlier if another one has taken over.
    pub stall_timeout: Duration,
    /// How long to retry a write that is refused because the disk is full. A node with space may take over meanwhile.
    pub disk_full_patience: Duration,
    /// Initial backoff after a failure.
    pub backoff_min: Duration,
    /// Maximum backoff.
    pub backoff_max: Duration,
    /// Preferred node, while reachable, for reads that any replica may serve; `None` means round robin.
    pub near: Option<u64>,
    /// Random seed for the backoff jitter.
    pub seed: u64,
    /// Size limits of requests and frames.
    pub limits: Limits,
    /// TLS settings. Only the driver uses them, not the core.
    pub tls: Tls,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            endpoints: Vec::new(),
            cluster: None,
            connections: 1,
            in_flight_max: 4_096,
            pending_bytes_max: 64 << 20,
            sessions: true,
            session_window_max: 4_096,
            request_timeout: Duration::from_secs(5),
            connect_timeout: Duration::from_secs(1),
            stall_timeout: Duration::from_millis(1_500),
            disk_full_patience: Duration::from_secs(86_400),
            backoff_min: Duration::from_millis(2),
            backoff_max: Duration::from_millis(100),
            near: None,
            seed: 1,
            limits: Limits::CLIENT,
            tls: Tls::default(),
        }
    }
}

/// Maximum number of requests a client can have in flight.
pub const IN_FLIGHT_MAX: usize = 1 << 15;

/// Invalid options.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OptionsError {
    /// The list of endpoints is empty.
    #[error("no endpoint was given")]
    NoEndpoint,
    /// A value out of bounds.
    #[error("{name} must be {allowed}, not {value}")]
    OutOfBounds {
        /// Name of the option.
        name: &'static str,
        /// The allowed values.
        allowed: &'static str,
        /// The given value.
        value: String,
    },
}

impl Options {
    fn validate(&self) -> Result<(), OptionsError> {
        if self.endpoints.is_empty() {
            return Err(OptionsError::NoEndpoint);
        }
        let counts = [
            ("connections", self.connections, "1 to 1024", 1..=1024),
            ("in_flight_max", self.in_flight_max, "1 to 32768", 1..=IN_FLIGHT_MAX),
            ("session_window_max", self.session_window_max, "1 to 32768", 1..=IN_FLIGHT_MAX),
            ("pending_bytes_max", self.pending_bytes_max, "at least 4096", 4096..=usize::MAX),
        ];
        for (name, value, allowed, range) in counts {
            if !range.contains(&value) {
                return Err(OptionsError::OutOfBounds { name, allowed, value: value.to_string() });
            }
        }
        let times = [
            ("request_timeout", self.request_timeout),
            ("connect_timeout", self.connect_timeout),
            ("stall_timeout", self.stall_timeout),
            ("backoff_min", self.backoff_min),
        ];
        for (name, value) in times {
            if value < Duration::from_micros(1) || value > Duration::from_secs(86_400) {
                let allowed = "1 us to a day";
                return Err(OptionsError::OutOfBounds { name, allowed, value: format!("{value:?}") });
            }
        }
        if self.backoff_max < self.backoff_min || self.backoff_max > Duration::from_secs(86_400) {
            let (allowed, value) = ("from backoff_min to a day", format!("{:?}", self.backoff_max));
            return Err(OptionsError::OutOfBounds { name: "backoff_max", allowed, value });
        }
        Ok(())
    }
}

/// Why a request failed. [`Self::is_retryable`] and [`Self::is_outcome_unknown`] say what the caller can do next.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// The deadline passed.
    #[error("no answer before the deadline{}", if *.outcome_unknown { "; it may have been or may yet be applied" } else { "; it was not applied" })]
    DeadlineExceeded {
        /// Whether the request may have been applied, or may yet be.
        outcome_unknown: bool,
    },
    /// Not applied: the leader has no space for it on its disk.
    #[error("not applied: {}", ringraft_net::wire::DISK_FULL)]
    DiskFull,
    /// Not sent: this client has too many requests or bytes in flight.
    #[error("too much in flight in this client ({what})")]
    Overloaded {
        /// The limit that was reached.
        what: &'static str,
    },
    /// The request is invalid; a retry cannot succeed.
    #[error("bad request: {message}")]
    BadRequest {
        /// What is wrong with the request.
        message: String,
    },
    /// The request was sent, but its session expired before the answer came. The request may have been applied.
    #[error("the session expired; the request may have been applied")]
    SessionExpired,
    /// The request was sent, but the connection broke or the server does not know the outcome. The request may have
    /// been applied, or may yet be.
    #[error("the outcome is unknown: it may have been or may yet be applied")]
    OutcomeUnknown,
    /// The cluster refused this client, or is not the expected cluster. [`RefusalCode::Stopping`] means that the
    /// refusal is temporary: a node is out of memory, or no node serves a watch. Nothing was applied.
    #[error("{}{message}", if *.code == RefusalCode::Stopping { String::new() } else { format!("refused by the cluster ({code:?}): ") })]
    Refused {
        /// Machine-readable reason.
        code: RefusalCode,
        /// Human-readable reason.
        message: String,
    },
    /// The client was closed.
    #[error("the client is closed{}", if *.outcome_unknown { "; the request may have been applied" } else { "" })]
    Closed {
        /// Whether the request may have been applied, or may yet be.
        outcome_unknown: bool,
    },
}

impl ClientError {
    fn no_such_shard(node: u64, shard: u16) -> Self {
        Self::BadRequest { message: format!("there is no shard {shard} of node {node}") }
    }

    /// The cluster cannot serve for now.
    fn unavailable(message: String) -> Self {
        Self::Refused { code: RefusalCode::Stopping, message }
    }

    /// Whether a write was refused because disk space or memory ran out. Such a write was not applied.
    #[must_use]
    pub fn is_out_of_room(&self) -> bool {
        matches!(self, Self::DiskFull) || matches!(self, Self::Refused { message, .. } if wire::is_out_of_room(message))
    }

    /// Whether the request was certainly not applied and may succeed on a retry.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self,
            Self::DeadlineExceeded { outcome_unknown: false }
                | Self::DiskFull
                | Self::Overloaded { .. }
                | Self::Refused { code: RefusalCode::Stopping, .. }
        )
    }

    /// Whether the cluster has refused this client, or the client is closed: no further request will succeed.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        matches!(self, Self::Refused { .. } | Self::Closed { .. }) && !self.is_retryable()
    }

    /// Whether the request may have been applied, or may yet be.
    #[must_use]
    pub fn is_outcome_unknown(&self) -> bool {
        matches!(
            self,
            Self::DeadlineExceeded { outcome_unknown: true }
                | Self::SessionExpired
                | Self::OutcomeUnknown
                | Self::Closed { outcome_unknown: true }
        )
    }
}

impl From<RequestError> for ClientError {
    fn from(error: RequestError) -> Self {
        Self::BadRequest { message: error.to_string() }
    }
}

/// Compiles the example in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
