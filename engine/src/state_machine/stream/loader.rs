//! Loads a snapshot: builds a state machine from a stream that may be split anywhere.
//!
//! Invariants: no input causes a panic; lengths are checked against the limits before memory is allocated; at most one
//! record is buffered; loading fails unless the state has the counts and the hash of the head. It knows nothing of
//! files and chunks; `crate::snapshot` does.

use ringraft_raft::GroupId;

use super::SnapshotHead;
use super::load_error::{LoadError, LoadProblem};
use super::records::{self, Record, RecordBounds, Splitter};
use crate::limits::Limits;
use crate::state_machine::session::SessionsLoader;
use crate::state_machine::store::{Content, Leftovers, Store};
use crate::state_machine::{LASTING_KEYS, StateMachine, rules};

/// All log indexes are below this; see `session`.
const INDEX_END: u64 = 1 << 48;

/// Builds a state machine from a snapshot's stream.
#[derive(Debug)]
pub struct StateLoader {
    group: GroupId,
    limits: Limits,
    head: SnapshotHead,
    bounds: RecordBounds,
    store: Store,
    sessions: SessionsLoader,
    splitter: Splitter,
    /// User keys are verified and measured, but not stored.
    is_hollow: bool,
}

impl StateLoader {
    /// Starts loading a stream with this head.
    #[must_use]
    pub fn new(group: GroupId, limits: Limits, head: SnapshotHead) -> Self {
        Self {
            group,
            limits,
            head,
            bounds: RecordBounds::new(&limits),
            store: Store::new(),
            sessions: SessionsLoader::new(&limits, head.last.index),
            splitter: Splitter::default(),
            is_hollow: false,
        }
    }

    /// Discards the keys so far, and only verifies and measures the others. The result [is hollow](StateMachine::is_hollow).
    pub(crate) fn make_hollow(&mut self) -> Leftovers {
        if std::mem::replace(&mut self.is_hollow, true) { Leftovers::default() } else { self.store.count_all() }
    }

    /// The memory of the keys that are stored so far.
    pub(crate) fn held_bytes(&self) -> u64 {
        self.store.held_bytes()
    }

    /// Takes the next bytes of the stream.
    ///
    /// # Errors
    /// The bytes are not valid in a snapshot. The loader is unusable afterwards.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), LoadError> {
        let (mut splitter, bounds) = (std::mem::take(&mut self.splitter), self.bounds);
        let taken = splitter.push(bytes, &bounds, |record| self.take(records::decode(record)));
        self.splitter = splitter;
        taken.map_err(|problem| LoadError { offset: self.splitter.offset(), problem })
    }

    fn take(&mut self, record: Record<'_>) -> Result<(), LoadProblem> {
        let left = self.sessions.answers_left();
        if left > 0 && !matches!(record, Record::Answer { .. }) {
            return Err(LoadProblem::MissingAnswers { left });
        }
        match record {
            Record::Key { key, value, expires_ms, version } => self.key(key, Content { value, expires_ms }, version),
            Record::Clock { unix_ms } => {
                self.store.advance_time(unix_ms);
                Ok(())
            }
            Record::Session { client, acknowledged, last_used, answers } => {
                self.sessions.session(client, acknowledged, last_used, answers)
            }
            Record::Answer { ahead, position, body } => {
                let results = records::results(body, self.sessions.operations_max())?;
                self.sessions.answer(ahead, position, &results)
            }
        }
    }

    fn key(&mut self, key: &[u8], content: Content<'_>, version: u64) -> Result<(), LoadProblem> {
        let (index, key_count) = (version >> 16, self.head.key_count);
        if index > self.head.last.index {
            return Err(LoadProblem::Version { index });
        }
        if (self.store.len() + self.store.counted()) as u64 >= key_count {
            return Err(LoadProblem::Keys { key_count });
        }
        if self.is_hollow && !LASTING_KEYS.contains(&key) {
            self.store.count(key, content, version);
            return Ok(());
        }
        if self.store.load(key, content, version) { Ok(()) } else { Err(LoadProblem::KeyTwice) }
    }

    /// Returns the state once the whole stream has been pushed.
    ///
    /// # Errors
    /// The stream is incomplete, or the state does not match the head.
    pub fn finish(self) -> Result<StateMachine, LoadError> {
        let Self { group, limits, head, store, sessions, splitter, .. } = self;
        let (offset, bytes) = (splitter.offset(), splitter.partial_bytes());
        let error = |problem| LoadError { offset, problem };
        if head.last.index >= INDEX_END {
            return Err(error(LoadProblem::Index { index: head.last.index }));
        }
        if bytes > 0 {
            return Err(error(LoadProblem::Unfinished { bytes }));
        }
        if sessions.answers_left() > 0 {
            return Err(error(LoadProblem::MissingAnswers { left: sessions.answers_left() }));
        }
        let sessions = sessions.finish().map_err(error)?;
        rules::load_state(StateMachine::new(group, limits), &head, store, sessions).map_err(error)
    }
}
