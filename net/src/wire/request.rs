//! Requests: what a client asks of a group.
//!
//! An [`ArchivedRequest`] is read in place, out of the receive buffer, the log and the followers' log.
//!
//! Invariants: every request has one archived form, written from borrowed parts ([`RequestRef`]) or owned ones
//! ([`Request`]) alike.
//!
//! It neither routes nor queues requests.

use super::archive::{self, AsVec, WireError};
use crate::{
    frame::{self, FrameKind},
    redis::{commands, respell},
};
use rkyv::{
    Archive, Deserialize, Serialize,
    rancor::Source,
    ser::{Allocator, Writer},
    with::Map,
};
use std::mem::offset_of;

/// How fresh the result of a read must be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[rkyv(derive(Clone, Copy, Debug, PartialEq, Eq))]
#[repr(u8)]
pub enum Consistency {
    /// At least as new as everything acknowledged before the read was sent.
    #[default]
    Linearizable = 0,
    /// The receiving replica's applied state. Only [`ArchivedRequest::max_staleness_ms`] limits its age.
    Stale = 1,
    /// Linearizable, but a leader with a lease answers without contacting a quorum. Requires that clock drift stays
    /// below the configured limit.
    Lease = 2,
    /// Linearizable follower read: any replica answers, after asking the leader which index it must have applied.
    Follower = 3,
}

impl Consistency {
    /// All consistency levels.
    pub const ALL: [Self; 4] = [Self::Linearizable, Self::Lease, Self::Follower, Self::Stale];

    /// Its name on command lines.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Stale => "stale",
            Self::Lease => "lease",
            Self::Follower => "follower",
        }
    }
}

/// A name that no [`Consistency`] has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected linearizable, lease, follower or stale")]
pub struct UnknownConsistency;

impl std::str::FromStr for Consistency {
    type Err = UnknownConsistency;

    fn from_str(name: &str) -> Result<Self, UnknownConsistency> {
        Self::ALL.into_iter().find(|consistency| consistency.name() == name).ok_or(UnknownConsistency)
    }
}

/// One operation, borrowed: the form that is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Archive, Serialize)]
#[rkyv(as = ArchivedOperation)]
pub enum OperationRef<'a> {
    /// Sets a key.
    Put {
        /// The key.
        #[rkyv(with = AsVec)]
        key: &'a [u8],
        /// Its new value.
        #[rkyv(with = AsVec)]
        value: &'a [u8],
    },
    /// Reads a key.
    Get {
        /// The key.
        #[rkyv(with = AsVec)]
        key: &'a [u8],
    },
    /// Removes a key.
    Delete {
        /// The key.
        #[rkyv(with = AsVec)]
        key: &'a [u8],
    },
    /// Sets a key when its value is the expected one.
    CompareAndSet {
        /// The key.
        #[rkyv(with = AsVec)]
        key: &'a [u8],
        /// The value it must have; `None`: it must be absent.
        #[rkyv(with = Map<AsVec>)]
        expected: Option<&'a [u8]>,
        /// Its new value.
        #[rkyv(with = AsVec)]
        value: &'a [u8],
    },
    /// Opens a session in a group; the only operation of its request.
    OpenSession {
        /// The group.
        group: u32,
    },
    /// Sets or removes a key when its version is the expected one.
    CompareVersion {
        /// The key.
        #[rkyv(with = AsVec)]
        key: &'a [u8],
        /// The version it must have; 0: it must be absent.
        version: u64,
        /// Its new value; `None`: it is removed.
        #[rkyv(with = Map<AsVec>)]
        value: Option<&'a [u8]>,
    },
    /// Reads the keys of a group in their order; the only operation of its request.
    Range {
        /// The group.
        group: u32,
        /// The first key that may be part of the answer.
        #[rkyv(with = AsVec)]
        start: &'a [u8],
        /// Exclusive end; empty means unbounded.
        #[rkyv(with = AsVec)]
        end: &'a [u8],
        /// Maximum keys in the reply; 0 means the protocol's limit.
        limit: u32,
        /// Without the values.
        keys_only: bool,
    },
    /// A command of the Redis protocol about keys, see [`crate::redis::commands`].
    Command {
        /// The group, for a command that names no key.
        group: Option<u32>,
        /// The command as its client wrote it: an array of strings.
        #[rkyv(with = AsVec)]
        text: &'a [u8],
    },
    /// Lets a request take effect only if a key has the expected version.
    Check {
        /// The key.
        #[rkyv(with = AsVec)]
        key: &'a [u8],
        /// The version it must have; 0: it must be absent.
        version: u64,
    },
    /// Advances the group's time, by which keys expire. Only the leader writes this operation.
    Clock {
        /// Milliseconds since the beginning of 1970.
        unix_ms: u64,
    },
}

impl<'a> OperationRef<'a> {
    /// The operation's key, if it has one. For a command with several keys, the first.
    #[inline]
    #[must_use]
    pub fn key(&self) -> Option<&'a [u8]> {
        match *self {
            Self::Put { key, .. }
            | Self::Get { key }
            | Self::Delete { key }
            | Self::CompareAndSet { key, .. }
            | Self::CompareVersion { key, .. }
            | Self::Check { key, .. } => Some(key),
            Self::Command { text, .. } => first_key(text),
            Self::OpenSession { .. } | Self::Range { .. } | Self::Clock { .. } => None,
        }
    }

    /// All its keys.
    #[inline]
    pub fn keys(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let (mut key, mut of_command) = match *self {
            Self::Command { text, .. } => (None, Some(commands::keys(text))),
            _ => (self.key(), None),
        };
        std::iter::from_fn(move || of_command.as_mut().map_or_else(|| key.take(), Iterator::next))
    }

    /// The explicit group of an operation that has no key.
    #[must_use]
    #[inline]
    pub fn group(&self) -> Option<u32> {
        match *self {
            Self::OpenSession { group } | Self::Range { group, .. } => Some(group),
            Self::Command { group, .. } => group,
            _ => None,
        }
    }

    /// Total size of keys and values: the variable part of the archive.
    #[must_use]
    #[inline]
    pub fn payload_bytes(&self) -> usize {
        match *self {
            Self::Put { key, value } => key.len() + value.len(),
            Self::Get { key } | Self::Delete { key } => key.len(),
            Self::CompareAndSet { key, expected, value } => key.len() + expected.map_or(0, <[u8]>::len) + value.len(),
            Self::OpenSession { .. } | Self::Clock { .. } => 0,
            Self::Command { text, .. } => text.len(),
            Self::Check { key, .. } => key.len(),
            Self::CompareVersion { key, value, .. } => key.len() + value.map_or(0, <[u8]>::len),
            Self::Range { start, end, .. } => start.len() + end.len(),
        }
    }
}

/// One request, borrowed: the form that is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Archive, Serialize)]
#[rkyv(as = ArchivedRequest, serialize_bounds(__S: Writer + Allocator, __S::Error: Source))]
pub struct RequestRef<'a> {
    /// The session, 0 = none.
    pub client: u64,
    /// The request's number in its session, from 1. A stale read has no session and puts its maximum staleness here, in
    /// milliseconds; 0 means no limit.
    pub sequence: u64,
    /// The client has received the replies for all lower sequence numbers, so the group may forget those replies.
    pub acknowledged: u64,
    /// For requests that only read.
    pub consistency: Consistency,
    /// The operations, applied atomically.
    #[rkyv(with = AsVec, omit_bounds)]
    pub operations: &'a [OperationRef<'a>],
}

impl RequestRef<'_> {
    /// Appends the archive.
    #[inline]
    pub fn append_to(&self, out: &mut Vec<u8>) {
        let payload: usize = self.operations.iter().map(OperationRef::payload_bytes).sum();
        out.reserve(payload + size_of::<ArchivedOperation>() * self.operations.len() + size_of::<ArchivedRequest>());
        archive::append(out, self, self.operations.len());
    }

    /// Appends a whole frame. Returns its size.
    #[inline]
    pub fn append_frame(&self, out: &mut Vec<u8>, correlation: u32) -> usize {
        let mut frame = frame::begin(out, FrameKind::Request, correlation);
        self.append_to(frame.bytes());
        frame.finish()
    }
}

/// The first key of a command. This is a separate function so that [`OperationRef::key`] stays small enough to be
/// inlined.
#[inline(never)]
fn first_key(text: &[u8]) -> Option<&[u8]> {
    commands::keys(text).next()
}

/// One operation, owned.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive)]
#[cfg_attr(test, derive(Serialize))]
#[rkyv(derive(Debug))]
#[allow(missing_docs, reason = "the same fields as `OperationRef`")]
pub enum Operation {
    /// See [`OperationRef::Put`].
    Put { key: Vec<u8>, value: Vec<u8> },
    /// See [`OperationRef::Get`].
    Get { key: Vec<u8> },
    /// See [`OperationRef::Delete`].
    Delete { key: Vec<u8> },
    /// See [`OperationRef::CompareAndSet`].
    CompareAndSet { key: Vec<u8>, expected: Option<Vec<u8>>, value: Vec<u8> },
    /// See [`OperationRef::OpenSession`].
    OpenSession { group: u32 },
    /// See [`OperationRef::CompareVersion`].
    CompareVersion { key: Vec<u8>, version: u64, value: Option<Vec<u8>> },
    /// See [`OperationRef::Range`].
    Range { group: u32, start: Vec<u8>, end: Vec<u8>, limit: u32, keys_only: bool },
    /// See [`OperationRef::Command`].
    Command { group: Option<u32>, text: Vec<u8> },
    /// See [`OperationRef::Check`].
    Check { key: Vec<u8>, version: u64 },
    /// See [`OperationRef::Clock`].
    Clock { unix_ms: u64 },
}

// The log holds arrays of operations, so a size change would make existing logs unreadable.
const _: () = assert!(size_of::<ArchivedOperation>() == 26);

impl Operation {
    /// Builds a key command from its words, such as `SET`, `lock`, `me`, `NX`, `PX`, `30000`.
    #[must_use]
    pub fn command(words: &[&[u8]]) -> Self {
        Self::Command { group: None, text: respell::command(words) }
    }

    /// The borrowed form.
    #[must_use]
    pub fn as_operation_ref(&self) -> OperationRef<'_> {
        match self {
            Self::Put { key, value } => OperationRef::Put { key, value },
            Self::Get { key } => OperationRef::Get { key },
            Self::Delete { key } => OperationRef::Delete { key },
            Self::CompareAndSet { key, expected, value } => {
                OperationRef::CompareAndSet { key, expected: expected.as_deref(), value }
            }
            Self::OpenSession { group } => OperationRef::OpenSession { group: *group },
            Self::CompareVersion { key, version, value } => {
                OperationRef::CompareVersion { key, version: *version, value: value.as_deref() }
            }
            Self::Range { group, start, end, limit, keys_only } => {
                OperationRef::Range { group: *group, start, end, limit: *limit, keys_only: *keys_only }
            }
            Self::Command { group, text } => OperationRef::Command { group: *group, text },
            Self::Check { key, version } => OperationRef::Check { key, version: *version },
            Self::Clock { unix_ms } => OperationRef::Clock { unix_ms: *unix_ms },
        }
    }
}

impl From<OperationRef<'_>> for Operation {
    fn from(operation: OperationRef<'_>) -> Self {
        match operation {
            OperationRef::Put { key, value } => Self::Put { key: key.to_vec(), value: value.to_vec() },
            OperationRef::Get { key } => Self::Get { key: key.to_vec() },
            OperationRef::Delete { key } => Self::Delete { key: key.to_vec() },
            OperationRef::CompareAndSet { key, expected, value } => {
                Self::CompareAndSet { key: key.to_vec(), expected: expected.map(<[u8]>::to_vec), value: value.to_vec() }
            }
            OperationRef::OpenSession { group } => Self::OpenSession { group },
            OperationRef::CompareVersion { key, version, value } => {
                Self::CompareVersion { key: key.to_vec(), version, value: value.map(<[u8]>::to_vec) }
            }
            OperationRef::Range { group, start, end, limit, keys_only } => {
                Self::Range { group, start: start.to_vec(), end: end.to_vec(), limit, keys_only }
            }
            OperationRef::Command { group, text } => Self::Command { group, text: text.to_vec() },
            OperationRef::Check { key, version } => Self::Check { key: key.to_vec(), version },
            OperationRef::Clock { unix_ms } => Self::Clock { unix_ms },
        }
    }
}

/// One request, owned. For tests and off the data path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Archive)]
#[cfg_attr(test, derive(Serialize))]
#[rkyv(derive(Debug))]
pub struct Request {
    /// See [`RequestRef::client`].
    pub client: u64,
    /// See [`RequestRef::sequence`].
    pub sequence: u64,
    /// See [`RequestRef::acknowledged`].
    pub acknowledged: u64,
    /// See [`RequestRef::consistency`].
    pub consistency: Consistency,
    /// See [`RequestRef::operations`].
    pub operations: Vec<Operation>,
}

impl Request {
    /// Calls `encode` with the borrowed form.
    fn with_ref<R>(&self, encode: impl FnOnce(RequestRef<'_>) -> R) -> R {
        let operations: Vec<_> = self.operations.iter().map(Operation::as_operation_ref).collect();
        encode(RequestRef {
            client: self.client,
            sequence: self.sequence,
            acknowledged: self.acknowledged,
            consistency: self.consistency,
            operations: &operations,
        })
    }

    /// Appends the archive.
    pub fn append_to(&self, out: &mut Vec<u8>) {
        self.with_ref(|request| request.append_to(out));
    }

    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>, correlation: u32) -> usize {
        self.with_ref(|request| request.append_frame(out, correlation))
    }
}

/// Reads a request in place.
///
/// # Errors
/// The bytes are malformed.
#[inline]
pub fn view_request(bytes: &[u8]) -> Result<&ArchivedRequest, WireError> {
    archive::access(bytes, "request")
}

impl ArchivedConsistency {
    /// The plain value.
    #[must_use]
    pub fn to_native(self) -> Consistency {
        match self {
            Self::Linearizable => Consistency::Linearizable,
            Self::Stale => Consistency::Stale,
            Self::Lease => Consistency::Lease,
            Self::Follower => Consistency::Follower,
        }
    }
}

impl ArchivedOperation {
    /// The operation with its bytes borrowed from the archive.
    #[inline]
    #[must_use]
    pub fn as_operation_ref(&self) -> OperationRef<'_> {
        match self {
            Self::Put { key, value } => OperationRef::Put { key, value },
            Self::Get { key } => OperationRef::Get { key },
            Self::Delete { key } => OperationRef::Delete { key },
            Self::CompareAndSet { key, expected, value } => {
                OperationRef::CompareAndSet { key, expected: expected.as_ref().map(|bytes| &**bytes), value }
            }
            Self::OpenSession { group } => OperationRef::OpenSession { group: group.to_native() },
            Self::CompareVersion { key, version, value } => OperationRef::CompareVersion {
                key,
                version: version.to_native(),
                value: value.as_ref().map(|bytes| &**bytes),
            },
            Self::Range { group, start, end, limit, keys_only } => OperationRef::Range {
                group: group.to_native(),
                start,
                end,
                limit: limit.to_native(),
                keys_only: *keys_only,
            },
            Self::Command { group, text } => {
                OperationRef::Command { group: group.as_ref().map(|group| group.to_native()), text }
            }
            Self::Check { key, version } => OperationRef::Check { key, version: version.to_native() },
            Self::Clock { unix_ms } => OperationRef::Clock { unix_ms: unix_ms.to_native() },
        }
    }
}

impl ArchivedRequest {
    /// The maximum staleness of a stale read; `None` means no limit.
    #[must_use]
    pub fn max_staleness_ms(&self) -> Option<u64> {
        let bounded = self.client.to_native() == 0 && self.consistency == ArchivedConsistency::Stale;
        Some(self.sequence.to_native()).filter(|milliseconds| bounded && *milliseconds > 0)
    }

    /// The operations with their bytes borrowed from the archive.
    #[inline]
    pub fn operations(&self) -> impl ExactSizeIterator<Item = OperationRef<'_>> + Clone {
        self.operations.iter().map(ArchivedOperation::as_operation_ref)
    }

    /// Whether the request consists of commands, optionally preceded by version checks.
    #[inline]
    #[must_use]
    pub fn has_commands(&self) -> bool {
        matches!(self.operations.last(), Some(ArchivedOperation::Command { .. }))
    }

    /// The peer protocol version that introduced the newest of its commands; 0 if it has none.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn since(&self) -> u16 {
        let since = |operation| match operation {
            OperationRef::Command { text, .. } => commands::parse(text).map(|(command, _)| command.since),
            _ => None,
        };
        self.operations().filter_map(since).max().unwrap_or(0)
    }

    /// The time in a leader's `Clock` request; `None` for other requests.
    #[inline]
    #[must_use]
    pub fn clock(&self) -> Option<u64> {
        match self.operations.as_slice() {
            [ArchivedOperation::Clock { unix_ms }] => Some(unix_ms.to_native()),
            _ => None,
        }
    }
}

/// Writes session numbers into an encoded request frame and updates the head checksum. The header checksum is left to
/// [`frame::set_correlation`], which every send calls anyway.
///
/// # Panics
/// If `frame` is not a request frame.
#[inline]
pub fn set_session(frame: &mut [u8], client: u64, sequence: u64, acknowledged: u64) {
    let root = frame::head_end(frame) - size_of::<ArchivedRequest>();
    assert!(root >= frame::HEADER_BYTES, "the head of a request ends with its root");
    let mut set = |offset: usize, number: u64| {
        frame[root + offset..root + offset + 8].copy_from_slice(&number.to_le_bytes());
    };
    set(offset_of!(ArchivedRequest, client), client);
    set(offset_of!(ArchivedRequest, sequence), sequence);
    set(offset_of!(ArchivedRequest, acknowledged), acknowledged);
    frame::set_head_checksum(frame);
}
