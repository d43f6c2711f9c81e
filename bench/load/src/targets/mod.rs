//! The trait that every measured system implements, so that one loop measures them all.
//!
//! Invariants:
//! - `submit` only queues bytes and `poll` does the I/O, so the operations of one turn share system calls.
//! - Every accepted operation yields exactly one completion, unless the target is dropped first. A broken connection
//!   completes its operations as failed.
//! - A target's queue is bounded; when it is full, `submit` returns [`Busy`].

pub mod access;
mod channel;
pub mod connect;
pub mod error_texts;
pub mod etcd;
mod greeting;
mod grpc;
mod http1;
pub mod operation;
mod pipelined;
pub mod redis;
pub mod redis_reader;
pub mod resp;
pub mod ringraft;
pub mod ringraft_grpc;
pub mod ringraft_http;
mod slot_map;
pub mod socket;
pub mod tls;

use std::collections::BTreeMap;
use std::time::Duration;

use thiserror::Error;

use crate::targets::error_texts::ErrorTexts;
use crate::targets::operation::{ErrorKind, FilledCommand, Operation, mark_of};

/// The exclusive end of scans: the first key after all keys that begin with [`KEY_PREFIX`](operation::KEY_PREFIX).
const KEYS_END: &str = "bench.";

/// The target cannot accept more now: poll, then retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Busy;

/// The result of a successful operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Observation {
    /// A put was acknowledged.
    Written,
    /// A key that existed was deleted; one that did not is `Missing`.
    Deleted,
    /// A get or a delete found nothing.
    Missing,
    /// A get found a value of this length and mark (`operation::mark_of`).
    Value {
        /// Bytes of the value.
        length: usize,
        /// Its first eight bytes.
        mark: u64,
    },
}

impl Observation {
    /// The result of a read that found this value, or none.
    fn of_read(value: Option<&[u8]>) -> Self {
        value.map_or(Self::Missing, |value| Self::Value { length: value.len(), mark: mark_of(value) })
    }
}

/// The end of one operation.
#[derive(Clone, Copy, Debug)]
pub struct Completion {
    /// The tag given to `submit`.
    pub tag: u64,
    /// When its answer had arrived, nanoseconds of the run's clock.
    pub at_ns: u64,
    /// The result or the error.
    pub result: Result<Observation, ErrorKind>,
    /// Group and index of a ringraft write's log entry, if the protocol reports them.
    pub entry: Option<(u32, u64)>,
}

/// A fatal error of a target. Failures of single operations are reported as completions.
#[derive(Debug, Error)]
pub enum TargetError {
    /// An address that cannot be used.
    #[error("{address}: {reason}")]
    Address {
        /// The address as given.
        address: String,
        /// What is wrong.
        reason: String,
    },
    /// No connection could be made at the start.
    #[error("cannot connect to {address}: {reason}")]
    Connect {
        /// The server's address.
        address: String,
        /// The connection error.
        reason: String,
    },
    /// The server does not speak the protocol or refused the client.
    #[error("{address}: {reason}")]
    Handshake {
        /// The server's address.
        address: String,
        /// What was wrong.
        reason: String,
    },
    /// The event loop failed.
    #[error("the event loop failed: {0}")]
    Loop(#[from] std::io::Error),
}

/// Facts about the measured system, for the report.
#[derive(Clone, Debug, Default)]
pub struct TargetFacts {
    /// Nodes of the system.
    pub nodes: usize,
    /// Number of replication groups, if the system has any.
    pub groups: Option<u32>,
    /// Connections the load went over.
    pub connections: usize,
    /// Settings that decide what the figures mean (version, durability).
    pub settings: BTreeMap<String, String>,
    /// Reasons to read the figures with care.
    pub warnings: Vec<String>,
}

/// A system under load.
pub trait LoadTarget {
    /// Queues an operation. Its completion carries `tag`; connections are chosen by tag.
    fn submit(&mut self, operation: &Operation<'_>, tag: u64, now_ns: u64) -> Result<(), Busy>;

    /// Like [`submit`](Self::submit) for a put that takes effect only if its key has the value `expected`. It then ends
    /// as [`Observation::Written`], and otherwise as a get of the key would. By default it is never accepted.
    fn compare_and_set(&mut self, _put: &Operation<'_>, _expected: &[u8], _tag: u64, _now_ns: u64) -> Result<(), Busy> {
        Err(Busy)
    }

    /// Like [`submit`](Self::submit) for a read of up to `keys` keys of the load with their values, in order from the key
    /// of `get` on. `keys` is at least 1. It ends as a get of the smallest key found would, or as
    /// [`Observation::Missing`] if it finds none. By default it is never accepted.
    fn scan(&mut self, _get: &Operation<'_>, _keys: u32, _tag: u64, _now_ns: u64) -> Result<(), Busy> {
        Err(Busy)
    }

    /// Like [`submit`](Self::submit) for a Redis command. Any reply but an error ends it as [`Observation::Written`]. By
    /// default it is never accepted.
    fn command(&mut self, _command: &FilledCommand, _tag: u64) -> Result<(), Busy> {
        Err(Busy)
    }

    /// The texts of the errors since the last call.
    fn take_error_texts(&mut self) -> ErrorTexts {
        ErrorTexts::default()
    }

    /// Sends what is queued, then waits until something arrives or `timeout` has passed, and appends completions.
    fn poll(&mut self, timeout: Duration, completions: &mut Vec<Completion>) -> Result<(), TargetError>;

    /// Facts about the system. They are final once connected.
    fn facts(&self) -> TargetFacts;
}
