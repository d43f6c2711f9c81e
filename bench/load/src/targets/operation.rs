//! What a target is asked to do, and the ways in which that can fail.

/// Bytes of a key: [`KEY_PREFIX`] and ten digits.
pub const KEY_BYTES: usize = 16;

/// The prefix that distinguishes benchmark keys from user keys.
pub const KEY_PREFIX: &str = "bench-";

/// Refusals faster than this are left out of the histograms.
const FAST_REFUSAL_NS: u64 = 10_000_000;

/// A Redis command of the user's mix that is ready to be sent. Its buffers are reused.
#[derive(Debug, Default)]
pub struct FilledCommand {
    /// In the format of RESP.
    pub(crate) encoded: Vec<u8>,
    pub(crate) routing_key: Vec<u8>,
    pub(crate) may_write: bool,
    /// Space for building one word.
    pub(crate) word: Vec<u8>,
}

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationKind {
    /// Writes a value.
    Put,
    /// Reads a value, linearizable.
    Get,
    /// Removes a key that exists.
    Delete,
}

/// One operation, borrowed from the workload's buffers.
#[derive(Clone, Copy, Debug)]
pub struct Operation<'a> {
    /// What it does.
    pub kind: OperationKind,
    /// The key.
    pub key: &'a [u8; KEY_BYTES],
    /// The value of a put; else empty.
    pub value: &'a [u8],
}

/// A value's mark: its first eight bytes, little endian, padded with zeros.
#[must_use]
pub fn mark_of(value: &[u8]) -> u64 {
    let mut bytes = [0; 8];
    let count = value.len().min(8);
    bytes[..count].copy_from_slice(&value[..count]);
    u64::from_le_bytes(bytes)
}

/// Why an operation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The server was over one of its bounds.
    Overloaded,
    /// No leader was found in time.
    NotLeader,
    /// The slot moved and its new shard was not found in time.
    Moved,
    /// The session of the client had expired.
    SessionExpired,
    /// The operation may or may not have been applied.
    OutcomeUnknown,
    /// The service could not be reached or could not answer.
    Unavailable,
    /// The server refused the request as malformed.
    BadRequest,
    /// The server answered with another error.
    ServerError,
    /// The connection broke before the answer.
    Disconnected,
    /// The answer was malformed.
    Protocol,
    /// No answer arrived before the deadline or the end of the drain.
    Timeout,
    /// A key that was preloaded has no value.
    MissingValue,
    /// A value read is not one that was written to its key.
    WrongValue,
    /// Open loop: due within the window, never sent because too many operations were outstanding.
    Overrun,
}

impl ErrorKind {
    /// All kinds, in order of their discriminant.
    pub const ALL: [Self; 14] = [
        Self::Overloaded,
        Self::NotLeader,
        Self::Moved,
        Self::SessionExpired,
        Self::OutcomeUnknown,
        Self::Unavailable,
        Self::BadRequest,
        Self::ServerError,
        Self::Disconnected,
        Self::Protocol,
        Self::Timeout,
        Self::MissingValue,
        Self::WrongValue,
        Self::Overrun,
    ];

    /// Whether the wait for this failure counts as a latency. It is a lower bound of one, and goes into the histograms
    /// so that failures do not improve the percentiles. A fast refusal would improve them, so it is only counted.
    pub(crate) fn is_a_latency(self, waited_ns: u64) -> bool {
        let is_unanswered = matches!(self, Self::OutcomeUnknown | Self::Disconnected | Self::Timeout | Self::Overrun);
        is_unanswered || waited_ns >= FAST_REFUSAL_NS
    }

    /// Whether the server has refused the operation itself, and would do so at any rate.
    #[must_use]
    pub fn is_refusal(self) -> bool {
        matches!(self, Self::BadRequest | Self::ServerError)
    }

    /// The name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Overloaded => "overloaded",
            Self::NotLeader => "not_leader",
            Self::Moved => "moved",
            Self::SessionExpired => "session_expired",
            Self::OutcomeUnknown => "outcome_unknown",
            Self::Unavailable => "unavailable",
            Self::BadRequest => "bad_request",
            Self::ServerError => "server_error",
            Self::Disconnected => "disconnected",
            Self::Protocol => "protocol",
            Self::Timeout => "timeout",
            Self::MissingValue => "missing_value",
            Self::WrongValue => "wrong_value",
            Self::Overrun => "overrun",
        }
    }
}
