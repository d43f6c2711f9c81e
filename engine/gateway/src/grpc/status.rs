//! Converts errors to gRPC statuses, with the codes and details specified in `proto/kv/v1/kv.proto`.
//!
//! Invariant: every status says whether a retry is safe and whether the request may have taken effect; the two are
//! never both true.

use std::collections::HashMap;
use std::time::Duration;

use ringraft_client::{ClientError, ExplainedError};
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code as GrpcCode, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use crate::errors::{Code, Failure, Unanswered};
use crate::view::ClusterView;

const DOMAIN: &str = "ringraft";
const DEADLINE_EXCEEDED: &str = "DEADLINE_EXCEEDED";

/// The contents of an error status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Problem {
    pub(super) code: GrpcCode,
    pub(super) reason: String,
    pub(super) message: String,
    pub(super) retryable: bool,
    pub(super) outcome_unknown: bool,
    pub(super) retry_after: Option<Duration>,
    pub(super) leader: Option<u64>,
    pub(super) leader_address: Option<String>,
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        Self {
            code: if failure.is_out_of_memory() { GrpcCode::ResourceExhausted } else { grpc_code(failure.code) },
            reason: failure.code.name().to_ascii_uppercase(),
            message: failure.message,
            retryable: failure.code.is_retryable(),
            outcome_unknown: failure.code == Code::OutcomeUnknown,
            retry_after: failure.retry_after,
            leader: failure.leader,
            leader_address: None,
        }
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Self {
        ExplainedError::from(error).into()
    }
}

impl From<ExplainedError> for Problem {
    fn from(explained: ExplainedError) -> Self {
        let deadline = matches!(explained.error, ClientError::DeadlineExceeded { .. });
        let problem = Self::from(Failure::from(explained));
        if deadline {
            Self { code: GrpcCode::DeadlineExceeded, reason: DEADLINE_EXCEEDED.to_owned(), ..problem }
        } else {
            problem
        }
    }
}

impl From<Unanswered> for Problem {
    fn from(unanswered: Unanswered) -> Self {
        match unanswered {
            Unanswered::Here(failure) => failure.into(),
            Unanswered::Cluster(error) => error.into(),
        }
    }
}

impl Problem {
    /// Adds the group's leader and its address, if known.
    pub(super) fn in_group(mut self, group: u32, view: Option<&ClusterView>) -> Self {
        let leader = view.and_then(|view| view.leader(group));
        let node = leader.and_then(|leader| view.and_then(|view| view.node(leader)));
        let addresses = node.map(|node| [&node.grpc_address, &node.http_address]);
        let address = addresses.into_iter().flatten().find(|address| !address.is_empty());
        self.leader = self.leader.or(leader);
        self.leader_address = address.cloned();
        self
    }

    fn facts(&self) -> HashMap<String, String> {
        let mut facts = HashMap::from([
            ("retryable".to_owned(), self.retryable.to_string()),
            ("outcome-unknown".to_owned(), self.outcome_unknown.to_string()),
        ]);
        facts.extend(self.leader.map(|leader| ("leader-id".to_owned(), leader.to_string())));
        facts.extend(self.leader_address.clone().map(|address| ("leader-address".to_owned(), address)));
        facts
    }

    /// The details as trailers, for clients that do not decode status details.
    fn trailers(&self, facts: &HashMap<String, String>) -> MetadataMap {
        let mut trailers = MetadataMap::new();
        let named = facts.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        for (name, value) in named.chain([("reason", self.reason.as_str())]) {
            let key = tonic::metadata::AsciiMetadataKey::from_bytes(format!("{DOMAIN}-{name}").as_bytes());
            if let (Ok(key), Ok(value)) = (key, MetadataValue::try_from(value)) {
                trailers.insert(key, value);
            }
        }
        trailers
    }
}

impl From<Problem> for Status {
    fn from(problem: Problem) -> Self {
        let facts = problem.facts();
        let trailers = problem.trailers(&facts);
        let mut details = ErrorDetails::with_error_info(problem.reason, DOMAIN, facts);
        if let Some(delay) = problem.retry_after {
            details.set_retry_info(Some(delay));
        }
        Self::with_error_details_and_metadata(problem.code, problem.message, details, trailers)
    }
}

fn grpc_code(code: Code) -> GrpcCode {
    match code {
        Code::BadRequest | Code::MethodNotAllowed | Code::UnsupportedMediaType => GrpcCode::InvalidArgument,
        Code::NotFound | Code::KeyNotFound => GrpcCode::NotFound,
        Code::TooLarge | Code::Overloaded => GrpcCode::ResourceExhausted,
        Code::PreconditionFailed | Code::CommandFailed | Code::NotAllowed => GrpcCode::FailedPrecondition,
        Code::NotLeader | Code::Unavailable | Code::RequestTimeout => GrpcCode::Unavailable,
        Code::OutcomeUnknown => GrpcCode::Unknown,
        Code::Unauthenticated => GrpcCode::Unauthenticated,
        Code::Forbidden => GrpcCode::PermissionDenied,
        Code::Compacted => GrpcCode::OutOfRange,
        Code::Internal => GrpcCode::Internal,
    }
}

/// Converts a failure to a status.
pub(crate) fn of(failure: Failure) -> Status {
    Problem::from(failure).into()
}

/// The status for an invalid request.
pub(super) fn bad_request(message: impl Into<String>) -> Status {
    of(Failure::bad_request(message))
}

/// The status for a request that timed out and had no effect.
pub(super) fn too_late() -> Status {
    Problem::from(ClientError::DeadlineExceeded { outcome_unknown: false }).into()
}

/// The status for a request that timed out and may have taken effect.
pub(super) fn lost() -> Status {
    Problem::from(ClientError::DeadlineExceeded { outcome_unknown: true }).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text<'a>(status: &'a Status, name: &str) -> Option<&'a str> {
        status.metadata().get(name).map(|value| value.to_str().unwrap())
    }

    #[test]
    fn every_error_of_the_client_has_its_code() {
        let errors = [
            (ClientError::DeadlineExceeded { outcome_unknown: true }, GrpcCode::DeadlineExceeded, "false", "true"),
            (ClientError::DeadlineExceeded { outcome_unknown: false }, GrpcCode::DeadlineExceeded, "true", "false"),
            (ClientError::Overloaded { what: "x" }, GrpcCode::ResourceExhausted, "true", "false"),
            (ClientError::BadRequest { message: "x".into() }, GrpcCode::InvalidArgument, "false", "false"),
            (ClientError::SessionExpired, GrpcCode::Unknown, "false", "true"),
            (ClientError::OutcomeUnknown, GrpcCode::Unknown, "false", "true"),
            (ClientError::Closed { outcome_unknown: true }, GrpcCode::Unknown, "false", "true"),
            (ClientError::Closed { outcome_unknown: false }, GrpcCode::Unavailable, "true", "false"),
        ];
        for (error, code, retryable, outcome_unknown) in errors {
            let status = Status::from(Problem::from(error.clone()));
            assert_eq!(status.code(), code, "{error}");
            assert_eq!(text(&status, "ringraft-retryable"), Some(retryable), "{error}");
            assert_eq!(text(&status, "ringraft-outcome-unknown"), Some(outcome_unknown), "{error}");
            let info = status.get_details_error_info().unwrap();
            assert_eq!((info.domain.as_str(), info.metadata["retryable"].as_str()), (DOMAIN, retryable));
            assert_eq!(Some(info.reason.as_str()), text(&status, "ringraft-reason"));
        }
    }

    #[test]
    fn a_good_time_to_ask_again_is_reported() {
        let status = of(Failure::new(Code::Overloaded, "full"));
        assert!(status.get_details_retry_info().unwrap().retry_delay.is_some());
        assert_eq!(status.message(), "full");
    }

    #[test]
    fn the_leader_is_reported_where_known() {
        let node = crate::view::PeerNodeReport { node: 2, http_address: "h:1".into(), ..Default::default() };
        let elsewhere = crate::view::ElsewhereReport { group: 5, leader: 2, term: 1 };
        let view =
            ClusterView { nodes: [(2, node)].into(), elsewhere: [(5, elsewhere)].into(), ..ClusterView::default() };
        let status = Status::from(Problem::from(ClientError::OutcomeUnknown).in_group(5, Some(&view)));
        assert_eq!(text(&status, "ringraft-leader-id"), Some("2"));
        assert_eq!(text(&status, "ringraft-leader-address"), Some("h:1"));
        let status = Status::from(Problem::from(ClientError::OutcomeUnknown).in_group(6, Some(&view)));
        assert_eq!(text(&status, "ringraft-leader-id"), None);
    }
}
