//! What can be wrong with the stream of a snapshot.

use super::records::RecordError;

/// Why a snapshot cannot be loaded. Another snapshot may still be usable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the snapshot's stream is invalid at byte {offset}: {problem}")]
pub struct LoadError {
    /// Where in the stream the record begins.
    pub offset: u64,
    /// What is wrong.
    pub problem: LoadProblem,
}

impl LoadError {
    /// Always false: the same bytes would fail again.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        false
    }
}

/// What is wrong with a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoadProblem {
    /// The bytes are not a valid record.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// A key's version refers to an entry after the snapshot's last one.
    #[error("a key was written by entry {index}, after the snapshot's last entry")]
    Version {
        /// The index.
        index: u64,
    },
    /// A key appears twice.
    #[error("a key appears twice")]
    KeyTwice,
    /// More keys than the head says.
    #[error("more than the {key_count} keys of its head")]
    Keys {
        /// The count in the head.
        key_count: u64,
    },
    /// A session contradicts itself, the others or the head.
    #[error("the session of client {client} has invalid log positions or counts")]
    Session {
        /// The session's client id.
        client: u64,
    },
    /// A session appears twice.
    #[error("the session of client {client} appears twice")]
    SessionTwice {
        /// The session's client id.
        client: u64,
    },
    /// More sessions than a group may have.
    #[error("more than {sessions_max} sessions; was the cluster made with another `sessions_max`?")]
    SessionsMax {
        /// The limit.
        sessions_max: usize,
    },
    /// More kept answers than a group may have.
    #[error("the answers in its sessions take more than {bytes_max} bytes")]
    SessionsBytesMax {
        /// The limit.
        bytes_max: u64,
    },
    /// An answer is out of order or out of bounds for its session.
    #[error("the answer {ahead} ahead in the session of client {client} is out of order or out of bounds")]
    Answer {
        /// The session's client id.
        client: u64,
        /// The answer's sequence, relative to the session's `acknowledged`.
        ahead: u32,
    },
    /// An answer without a session before it.
    #[error("an answer without its session")]
    StrayAnswer,
    /// Another record appears where an answer is expected.
    #[error("{left} answers of the previous session are missing")]
    MissingAnswers {
        /// The number of missing answers.
        left: u32,
    },
    /// The head's index is too large for any log.
    #[error("its head is as of index {index}, beyond any log")]
    Index {
        /// The index.
        index: u64,
    },
    /// The stream ends in the middle of a record.
    #[error("it ends {bytes} bytes into a record")]
    Unfinished {
        /// The bytes of the partial record.
        bytes: usize,
    },
    /// Fewer or more parts than the head says.
    #[error("it has {found} {what} but its head says {expected}")]
    Count {
        /// The kind of part that was counted.
        what: &'static str,
        /// The count in the stream.
        found: u64,
        /// The count in the head.
        expected: u64,
    },
    /// The hash of the loaded state differs from that in the head.
    #[error("the loaded state has the hash {found:016x} but its head says {expected:016x}")]
    Hash {
        /// The hash of the loaded state.
        found: u64,
        /// The hash in the head.
        expected: u64,
    },
}
