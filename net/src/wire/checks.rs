//! The checks that come before a group sees a request: its class, its limits and its one group.
//!
//! Invariant: what [`validate_request`] accepts is within the limits and of one class.

use super::request::{ArchivedOperation, ArchivedRequest, OperationRef};
use crate::limits::Limits;
use crate::redis::commands::{self, Verb};
use crate::slots;

/// Maximum size of each `ONCE` argument after the key. The name becomes part of a key, and every key limit allows this
/// size.
const ONCE_BYTES_MAX: usize = 32;

/// The path that a request takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RequestClass {
    /// Only gets, read commands or a range. Needs no log entry.
    Read,
    /// Any other request on keys. The whole request is logged.
    Write,
    /// Opens a session. The request is logged.
    OpenSession,
}

/// Why a request is refused before it reaches a group. A client that gets this error has a bug, or uses different
/// limits than the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// No operations.
    #[error("the request has no operations")]
    Empty,
    /// Too many operations.
    #[error("the request has {operations} operations, at most {operations_max} are allowed; split it")]
    TooManyOperations {
        /// The number of operations in the request.
        operations: usize,
        /// The limit.
        operations_max: usize,
    },
    /// A key is empty or too long.
    #[error("a key has {bytes} bytes, 1 to {bytes_max} are allowed")]
    KeyLength {
        /// The key's length.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// A value or an expected value is too long.
    #[error("a value has {bytes} bytes, at most {bytes_max} are allowed")]
    ValueLength {
        /// The value's length.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// `OpenSession` is combined with other operations or sent inside a session.
    #[error("open_session must be the only operation of a request without a session")]
    OpenSessionNotAlone,
    /// A range is combined with other operations.
    #[error("a range must be the only operation of its request")]
    RangeNotAlone,
    /// A group-wide command is combined with other operations.
    #[error("a command about all keys of a group must be the only operation of its request")]
    GroupCommandNotAlone,
    /// Commands are combined with operations other than leading version checks.
    #[error("a request with commands may otherwise only check versions, and the checks must come first")]
    CommandsMixed,
    /// The text is not a valid key command, a command with keys names a group, or one without keys names none.
    #[error("not a command on keys, or the wrong number of arguments")]
    NoCommand,
    /// A client sent a `Clock` operation.
    #[error("only the leader of a group may set its clock")]
    ClockOfClient,
    /// The start or end of a range is too long.
    #[error("a start or end of a range has {bytes} bytes, at most {bytes_max} are allowed")]
    BoundLength {
        /// The actual length.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// A request in a session whose numbers contradict each other.
    #[error(
        "sequence {sequence} with acknowledged {acknowledged}: sequences start at 1 and are not below acknowledged"
    )]
    Sequence {
        /// The request's sequence number.
        sequence: u64,
        /// The lowest unanswered sequence number.
        acknowledged: u64,
    },
    /// Keys of more than one group, or no such group.
    #[error("the keys of a request must be in one group; give them a common {{tag}} or send several requests")]
    CrossGroup,
    /// The request names a group that does not exist.
    #[error("there is no group {group}, the cluster has {groups}")]
    NoSuchGroup {
        /// The requested group.
        group: u32,
        /// The number of groups.
        groups: u32,
    },
}

impl RequestError {
    /// Always false: the same request will never be accepted.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        false
    }
}

/// Checks a request against the limits and returns its class.
///
/// # Errors
/// [`RequestError`] for the first violation.
#[inline]
pub fn validate_request(request: &ArchivedRequest, limits: &Limits) -> Result<RequestClass, RequestError> {
    let operations = request.operations.len();
    if operations == 0 {
        return Err(RequestError::Empty);
    }
    if operations > limits.operations_max {
        return Err(RequestError::TooManyOperations { operations, operations_max: limits.operations_max });
    }
    let (client, sequence) = (request.client.to_native(), request.sequence.to_native());
    let acknowledged = request.acknowledged.to_native();
    if client != 0 && (sequence == 0 || acknowledged > sequence) {
        return Err(RequestError::Sequence { sequence, acknowledged });
    }
    if operations > 1 && request.operations.iter().any(|operation| matches!(operation, ArchivedOperation::Range { .. }))
    {
        return Err(RequestError::RangeNotAlone);
    }
    if operations > 1
        && request.operations.iter().any(|operation| matches!(operation, ArchivedOperation::Command { .. }))
    {
        validate_commands(request)?;
    }
    match validate_operations(request.operations(), limits)? {
        RequestClass::OpenSession if operations > 1 || client != 0 => Err(RequestError::OpenSessionNotAlone),
        class => Ok(class),
    }
}

/// Commands may only be combined with version checks that precede them.
#[cold]
fn validate_commands(request: &ArchivedRequest) -> Result<(), RequestError> {
    let mut has_command = false;
    for operation in request.operations() {
        match operation {
            OperationRef::Command { group: Some(_), .. } => return Err(RequestError::GroupCommandNotAlone),
            OperationRef::Command { .. } => has_command = true,
            OperationRef::Check { .. } if !has_command => {}
            _ => return Err(RequestError::CommandsMixed),
        }
    }
    Ok(())
}

/// Checks operations against the limits and returns their combined class. `OpenSession` overrides the others.
#[inline]
pub fn validate_operations<'a>(
    operations: impl IntoIterator<Item = OperationRef<'a>>,
    limits: &Limits,
) -> Result<RequestClass, RequestError> {
    let mut class = RequestClass::Read;
    for operation in operations {
        class = match (class, validate_operation(&operation, limits)?) {
            (RequestClass::OpenSession, _) | (_, RequestClass::OpenSession) => RequestClass::OpenSession,
            (RequestClass::Write, _) | (_, RequestClass::Write) => RequestClass::Write,
            (RequestClass::Read, RequestClass::Read) => RequestClass::Read,
        };
    }
    Ok(class)
}

#[inline]
fn validate_operation(operation: &OperationRef<'_>, limits: &Limits) -> Result<RequestClass, RequestError> {
    if let OperationRef::Command { group, text } = *operation {
        return validate_command(group, text, limits);
    }
    let Some(key) = operation.key() else { return validate_keyless(operation, limits) };
    if key.is_empty() || key.len() > limits.key_bytes_max {
        return Err(RequestError::KeyLength { bytes: key.len(), bytes_max: limits.key_bytes_max });
    }
    let value_bytes = match *operation {
        OperationRef::Get { .. } => return Ok(RequestClass::Read),
        OperationRef::Put { value, .. } => value.len(),
        OperationRef::CompareAndSet { expected, value, .. } => value.len().max(expected.map_or(0, <[u8]>::len)),
        OperationRef::CompareVersion { value, .. } => value.map_or(0, <[u8]>::len),
        _ => 0,
    };
    if value_bytes > limits.value_bytes_max {
        return Err(RequestError::ValueLength { bytes: value_bytes, bytes_max: limits.value_bytes_max });
    }
    Ok(RequestClass::Write)
}

fn validate_command(group: Option<u32>, text: &[u8], limits: &Limits) -> Result<RequestClass, RequestError> {
    let (command, words) = commands::parse(text).ok_or(RequestError::NoCommand)?;
    if command.is_about_group() != group.is_some() {
        return Err(RequestError::NoCommand);
    }
    if let Some(key) = commands::keys(text).find(|key| key.is_empty() || key.len() > limits.key_bytes_max) {
        return Err(RequestError::KeyLength { bytes: key.len(), bytes_max: limits.key_bytes_max });
    }
    if command.verb == Verb::Once && words.clone().skip(2).any(|word| word.len() > ONCE_BYTES_MAX) {
        return Err(RequestError::NoCommand);
    }
    if let Some(word) = words.into_iter().find(|word| word.len() > limits.value_bytes_max) {
        return Err(RequestError::ValueLength { bytes: word.len(), bytes_max: limits.value_bytes_max });
    }
    Ok(if command.reads() { RequestClass::Read } else { RequestClass::Write })
}

/// Range bounds may be one byte longer than a key, so that a range can start right after the longest key.
fn validate_keyless(operation: &OperationRef<'_>, limits: &Limits) -> Result<RequestClass, RequestError> {
    let (start, end) = match *operation {
        OperationRef::Range { start, end, .. } => (start, end),
        OperationRef::Clock { .. } => return Err(RequestError::ClockOfClient),
        _ => return Ok(RequestClass::OpenSession),
    };
    let (bytes, bytes_max) = (start.len().max(end.len()), limits.key_bytes_max + 1);
    if bytes > bytes_max { Err(RequestError::BoundLength { bytes, bytes_max }) } else { Ok(RequestClass::Read) }
}

/// The one group all operations belong to.
///
/// # Errors
/// [`RequestError::CrossGroup`], [`RequestError::NoSuchGroup`] or [`RequestError::Empty`].
#[inline]
pub fn group_of_operations<'a>(
    operations: impl IntoIterator<Item = OperationRef<'a>>,
    groups: u32,
) -> Result<u32, RequestError> {
    let mut found = None;
    for operation in operations {
        let mut keys = operation.keys();
        let group = match (keys.next(), operation.group()) {
            (Some(key), _) => slots::group_of_key(key, groups),
            (None, Some(group)) if group >= groups => return Err(RequestError::NoSuchGroup { group, groups }),
            (None, Some(group)) => group,
            (None, None) => return Err(RequestError::Empty),
        };
        if found.is_some_and(|other| other != group) || keys.any(|key| slots::group_of_key(key, groups) != group) {
            return Err(RequestError::CrossGroup);
        }
        found = Some(group);
    }
    found.ok_or(RequestError::Empty)
}

/// The one group a request belongs to.
///
/// # Errors
/// See [`group_of_operations`].
#[inline]
pub fn group_of_request(request: &ArchivedRequest, groups: u32) -> Result<u32, RequestError> {
    group_of_operations(request.operations(), groups)
}
