//! Request errors: a machine-readable code, a message, and whether a retry is safe.
//!
//! Invariant: an error is `retryable` only if the request certainly had no effect, so such a retry never applies it
//! twice. A request that may have taken effect always gets [`Code::OutcomeUnknown`].
//!
//! `http` and `grpc` define the wire encoding.

use std::time::Duration;

use ringraft_client::{ClientError, ExplainedError};
use ringraft_net::wire::{self, AdminRefusal};

/// A machine-readable error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Code {
    /// The request is malformed or exceeds a limit.
    BadRequest,
    /// No such route, node or group.
    NotFound,
    /// The key has no value.
    KeyNotFound,
    /// The route does not know the method.
    MethodNotAllowed,
    /// The body, or what the request reads, is longer than is allowed.
    TooLarge,
    /// The body did not come in time.
    RequestTimeout,
    /// The route does not accept the body's content type.
    UnsupportedMediaType,
    /// The version or value is not the expected one.
    PreconditionFailed,
    /// Every command of the request has failed, so nothing was done.
    CommandFailed,
    /// This node does not lead the key's group.
    NotLeader,
    /// A bound of the node is reached.
    Overloaded,
    /// The request could not be served in time: there is no leader, no majority, or no space for a write.
    Unavailable,
    /// The request may have taken effect, or may yet.
    OutcomeUnknown,
    /// The cluster's state does not allow the request.
    NotAllowed,
    /// The caller is not authenticated.
    Unauthenticated,
    /// The caller lacks permission.
    Forbidden,
    /// An event asked for is no longer kept.
    Compacted,
    /// An internal error of the node.
    Internal,
}

impl Code {
    /// The code's name in responses.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::BadRequest => "bad_request",
            Self::NotFound => "not_found",
            Self::KeyNotFound => "key_not_found",
            Self::MethodNotAllowed => "method_not_allowed",
            Self::TooLarge => "too_large",
            Self::RequestTimeout => "request_timeout",
            Self::UnsupportedMediaType => "unsupported_media_type",
            Self::PreconditionFailed => "precondition_failed",
            Self::CommandFailed => "command_failed",
            Self::NotLeader => "not_leader",
            Self::Overloaded => "overloaded",
            Self::Unavailable => "unavailable",
            Self::OutcomeUnknown => "outcome_unknown",
            Self::NotAllowed => "not_allowed",
            Self::Unauthenticated => "unauthenticated",
            Self::Forbidden => "forbidden",
            Self::Compacted => "compacted",
            Self::Internal => "internal",
        }
    }

    /// Whether the request certainly had no effect and may succeed on a retry.
    #[must_use]
    pub fn is_retryable(self) -> bool {
        matches!(self, Self::NotLeader | Self::Overloaded | Self::Unavailable | Self::RequestTimeout)
    }
}

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {message}", code.name())]
pub struct Failure {
    /// Machine-readable reason.
    pub code: Code,
    /// Human-readable reason.
    pub message: String,
    /// Suggested delay before a retry.
    pub retry_after: Option<Duration>,
    /// The group's leader, if the request failed because another node leads.
    pub leader: Option<u64>,
}

impl Failure {
    /// Creates a failure with a message.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        let retry_after = matches!(code, Code::Overloaded | Code::Unavailable).then_some(Duration::from_secs(1));
        Self { code, message: message.into(), retry_after, leader: None }
    }

    /// A request that can never be done.
    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new(Code::BadRequest, message)
    }

    /// Whether a node refused a write for want of memory.
    pub(crate) fn is_out_of_memory(&self) -> bool {
        self.code == Code::Unavailable && wire::Lack::of(&self.message) == Some(wire::Lack::Memory)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        ExplainedError::from(error).into()
    }
}

impl From<ExplainedError> for Failure {
    fn from(explained: ExplainedError) -> Self {
        let code = match &explained.error {
            error if error.is_outcome_unknown() => Code::OutcomeUnknown,
            ClientError::Overloaded { .. } => Code::Overloaded,
            ClientError::BadRequest { message } if message == wire::ANSWER_TOO_LARGE => Code::TooLarge,
            ClientError::BadRequest { .. } => Code::BadRequest,
            error @ ClientError::Refused { .. } if !error.is_retryable() => Code::Internal,
            _ => Code::Unavailable,
        };
        Self::new(code, explained.message)
    }
}

/// Why a client request has no result: the gateway refused it, or it failed in the cluster.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub(crate) enum Unanswered {
    /// The gateway refused the request.
    Here(#[from] Failure),
    /// The request was forwarded and failed.
    Cluster(#[from] ExplainedError),
}

impl From<ClientError> for Unanswered {
    fn from(error: ClientError) -> Self {
        Self::Cluster(error.into())
    }
}

impl From<Unanswered> for Failure {
    fn from(unanswered: Unanswered) -> Self {
        match unanswered {
            Unanswered::Here(failure) => failure,
            Unanswered::Cluster(error) => error.into(),
        }
    }
}

impl Failure {
    /// Converts the refusal of an admin request.
    pub(crate) fn of_refusal(refusal: AdminRefusal, message: String) -> Self {
        let code = match refusal {
            AdminRefusal::UnknownGroup | AdminRefusal::UnknownNode => Code::NotFound,
            AdminRefusal::NotAVoter | AdminRefusal::NotAllowed => Code::NotAllowed,
            AdminRefusal::Failed => Code::Internal,
            refusal if refusal.is_retryable() => Code::Unavailable,
            _ => Code::Internal,
        };
        Self::new(code, message)
    }
}
