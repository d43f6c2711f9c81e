//! The state machine of one group: keys, values and sessions, changed only by the log.
//!
//! Step 8 of a write: applying.
//! Invariants: the state is a function of the applied log and of [`Limits`] (not of a local clock, randomness or hash
//! map order); entries are applied strictly by index; a request takes effect as a whole or not at all, and in a session
//! at most once; `digest` is updated incrementally. A put of about the old value's length allocates nothing. The
//! state machine does no I/O, and does not know who waits for an answer.
//!
//! ```text
//!  entry payload -> payload::requests -> wire::view_request -> [session: seen? expired?] -> store -> [session: keep]
//!                                                                        |                    |
//!                                                                        '---> reply(position, outcome) borrowing both
//! ```

mod command_request;
mod commands;
mod digest;
mod dry_run;
mod growth;
mod long_tasks;
mod newer_rules;
mod offsets;
mod prefetch;
mod recent;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
mod session;
mod store;
mod stream;
mod transaction;

use ringraft_net::limits::Limits as WireLimits;
use ringraft_net::wire::items::ItemRef;
use ringraft_net::wire::{self, ArchivedRequest, OperationRef, OperationResultRef, OutcomeRef, Position, RequestClass};
use ringraft_raft::{EntryId, GroupId, Index, Term};

pub(crate) use self::commands::{CommandRules, Forecast, ONCE_PREFIX};
pub use self::digest::StateDigest;
pub use self::dry_run::DryRun;
pub(crate) use self::growth::Growth;
pub(crate) use self::offsets::Offsets;
use self::prefetch::PrefetchWindow;
pub(crate) use self::recent::{EncodedChange, changes, shared_bytes};
use self::recent::{History, Recent};
use self::session::{RequestPosition, SessionLookup, Sessions};
pub use self::store::keys_walked;
pub(crate) use self::store::{DefragmentCursor, KeyPrefetch, Leftovers, PREFETCH_KEYS_MAX, REMOVAL_BYTES, SLICE_BYTES};
use self::store::{Listing, REMOVED_BYTES_MAX, REMOVED_MAX, Store};
pub use self::stream::SnapshotHead;
pub(crate) use self::stream::key_reader::LogOffsets;
pub use self::stream::key_reader::{KeyReader, KeyRecord, KeysDigest};
pub use self::stream::load_error::{LoadError, LoadProblem};
pub use self::stream::loader::StateLoader;
pub use self::stream::records::RecordError;
pub use self::stream::writer::SnapshotRuns;
use crate::limits::Limits;
use crate::opening::session_salt;
use crate::payload::PayloadError;

/// The prefix of the cluster's internal keys. Clients may neither read nor write them.
pub const RESERVED: &[u8] = b"\0ringraft/";

/// Group 0 stores the topology under this key. Every other group stores the newest epoch that its leaders acted on.
pub const TOPOLOGY_KEY: &[u8] = b"\0ringraft/topology";

/// Group 0 stores the users and roles under this key, once any exist.
pub const ACCESS_KEY: &[u8] = b"\0ringraft/access";

/// A group whose log time differs from the wall clocks stores its [`Offsets`] under this key.
pub(crate) const AHEAD_KEY: &[u8] = b"\0ringraft/ahead";

/// A group stores under this key a term, and the [`CommandRules`] that its entries follow (`newer_rules.rs`).
pub(crate) const RULES_KEY: &[u8] = b"\0ringraft/rules";

/// The internal keys that are kept when the store is cleared, or when its keys are discarded for lack of memory.
const LASTING_KEYS: [&[u8]; 3] = [TOPOLOGY_KEY, ACCESS_KEY, AHEAD_KEY];

/// The outcome of a request, borrowed from the state machine, ready to be encoded.
pub type Applied<'a> = OutcomeRef<'a>;

/// When a client whose session is full should try again.
const WINDOW_RETRY_AFTER_US: u64 = 1_000;

/// Why a committed entry cannot be applied. The node must stop, or it would diverge from the other replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApplyError {
    /// The payload is not a sequence of requests.
    #[error("its payload is malformed: {0}")]
    Payload(#[from] PayloadError),
    /// A request's bytes are not a valid archive.
    #[error("its request {position} cannot be decoded: {error}")]
    Request {
        /// Which request of the entry.
        position: u32,
        /// The decoding error.
        error: wire::WireError,
    },
    /// A command follows the rules of a later release.
    #[error("its commands follow the rules of a later release")]
    NewerRules,
}

impl ApplyError {
    /// Always false: the same bytes would fail again.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        false
    }
}

/// The state of one group.
#[derive(Debug)]
pub struct StateMachine {
    group: u32,
    wire_limits: WireLimits,
    answer_bytes_max: usize,
    last_applied: EntryId,
    store: Store,
    sessions: Sessions,
    /// Recent changes for watches; `None` if they are not kept.
    recent: Option<Box<Recent>>,
    /// Bytes of values that commands wrote since the host last took this count.
    written_bytes: usize,
    /// The term of the entry that is being applied.
    entry_term: Term,
    /// Under [`CommandRules::Protocol9`], the bytes that the commands of the current entry have read and written.
    entry_bytes: usize,
}

impl StateMachine {
    /// The empty state before index 1.
    #[must_use]
    pub fn new(group: GroupId, limits: Limits) -> Self {
        Self {
            group: group.0,
            wire_limits: limits.client(),
            answer_bytes_max: limits.answer_bytes_max as usize,
            last_applied: EntryId::ZERO,
            store: Store::new(),
            sessions: Sessions::new(&limits),
            recent: None,
            written_bytes: 0,
            entry_term: 0,
            entry_bytes: 0,
        }
    }

    /// Keeps the latest changes from now on, in about `bytes_max` of memory.
    pub fn keep_recent(&mut self, bytes_max: usize) {
        self.store.forget_earlier_values();
        self.recent = Some(Box::new(Recent::new(bytes_max, self.last_applied.index + 1)));
    }

    /// The latest changes, when they are kept.
    pub(crate) fn history(&mut self) -> Option<History<'_>> {
        Some(History { recent: self.recent.as_deref_mut()?, store: &mut self.store })
    }

    /// Index of the last applied entry.
    #[must_use]
    pub fn last_applied(&self) -> Index {
        self.last_applied.index
    }

    /// The last applied entry.
    #[must_use]
    pub fn last_applied_id(&self) -> EntryId {
        self.last_applied
    }

    /// The number of live user keys, excluding the cluster's internal keys.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.store.user_keys()
    }

    /// Keys that expire and are not removed yet.
    #[must_use]
    pub fn expiring_count(&self) -> usize {
        self.store.expiring()
    }

    /// Open sessions.
    #[must_use]
    pub fn session_count(&self) -> usize {
        self.sessions.len()
    }

    /// Bytes of keys, values and kept answers, without the tables around them.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.store.bytes() + self.sessions.bytes()
    }

    /// The value of a key.
    #[must_use]
    pub fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.store.get(key)
    }

    /// The hash of the current state. Replicas at the same applied index have the same hash.
    #[must_use]
    pub fn digest(&self) -> StateDigest {
        let hash = digest::state_hash(self.store.hash(), self.sessions.hash(), self.store.now_ms());
        StateDigest { index: self.last_applied.index, hash }
    }

    /// The digest computed anew from the whole state; a check for tests and debugging, not for the data path.
    ///
    /// # Panics
    /// When the sessions' bookkeeping is inconsistent.
    #[must_use]
    pub fn recompute_digest(&self) -> StateDigest {
        let (sessions_hash, sessions_bytes) = self.sessions.recompute();
        assert_eq!(sessions_bytes, self.sessions.bytes(), "bytes of kept answers");
        let hash = digest::state_hash(self.store.recompute_hash(), sessions_hash, self.store.now_ms());
        StateDigest { index: self.last_applied.index, hash }
    }

    /// Applies one committed entry and calls `reply` once per request, in order, with the request's log position and
    /// outcome. A repeated request of a session gets its original position and answer.
    ///
    /// An empty payload (a leader's first entry) changes nothing but `last_applied`.
    ///
    /// # Errors
    /// When the payload cannot be decoded, or has a command that follows the rules of a later release. The requests
    /// before that one have been applied, and `last_applied` stays.
    ///
    /// # Panics
    /// When the entry is not the next one.
    pub fn apply_entry(
        &mut self,
        index: Index,
        term: Term,
        payload: &[u8],
        mut reply: impl FnMut(Position, Applied<'_>),
    ) -> Result<(), ApplyError> {
        assert_eq!(index, self.last_applied.index + 1, "entries are applied one after the other");
        if let Some(mut history) = self.history() {
            history.recent.begin();
            history.trim();
        }
        self.entry_term = term;
        self.entry_bytes = 0;
        self.store.take_work(); // discard the work counted for reads
        let mut window = PrefetchWindow::of(payload);
        while window.advance() {
            if window.requests().len() > 1 {
                self.prefetch(window.requests().map(|(_, request)| request));
            }
            for (position, request) in window.requests() {
                if request.has_commands() && self.newer_rules().is_some() {
                    return Err(ApplyError::NewerRules);
                }
                self.apply(index, position, request, &mut reply);
            }
        }
        self.store.update_hashes();
        window.end()?;
        self.written_bytes += self.store.take_work();
        self.last_applied = EntryId { term, index };
        Ok(())
    }

    /// Fetches the first key of each request into the CPU caches, for up to [`PREFETCH_KEYS_MAX`] requests together.
    #[inline]
    pub(crate) fn prefetch<'a>(&self, requests: impl Iterator<Item = &'a ArchivedRequest>) {
        let first_key = |request: &'a ArchivedRequest| match request.operations().next()? {
            // HTTP reads a key as a range, which has its version.
            OperationRef::Range { start, limit: 1, .. } => Some(start),
            operation => operation.key(),
        };
        self.store.prefetch(requests.filter_map(first_key));
    }

    /// Lets `prefetch` fetch this key too.
    #[inline]
    pub(crate) fn add_to_prefetch<'a>(&'a self, key: &[u8], prefetch: &mut KeyPrefetch<'a>) {
        self.store.add_to_prefetch(key, prefetch);
    }

    /// Applies one request. The result must depend only on the log, so the leader's checks are repeated.
    #[inline]
    fn apply(
        &mut self,
        index: Index,
        position: u32,
        request: &ArchivedRequest,
        reply: &mut impl FnMut(Position, Applied<'_>),
    ) {
        let log_position = RequestPosition::new(index, position);
        let at = Position { group: self.group, index, position };
        if let Some(salt) = session_salt(request) {
            let client = self.sessions.open(log_position, salt);
            return reply(at, OutcomeRef::Done(&[OperationResultRef::Session { client }]));
        }
        if let Some(unix_ms) = request.clock() {
            self.advance_time(log_position, unix_ms);
            return reply(at, OutcomeRef::Done(&[]));
        }
        match wire::validate_request(request, &self.wire_limits) {
            Ok(RequestClass::OpenSession) => {
                let client = self.sessions.open(log_position, 0);
                return reply(at, OutcomeRef::Done(&[OperationResultRef::Session { client }]));
            }
            Ok(RequestClass::Read | RequestClass::Write) => {}
            Err(error) => return reply(at, OutcomeRef::BadRequest { message: &error.to_string() }),
        }
        let Some(client) = rules::session_of(request) else {
            return self.execute(log_position, request, |_, outcome| reply(at, outcome));
        };
        let (sequence, acknowledged) = (request.sequence.to_native(), request.acknowledged.to_native());
        match self.sessions.begin(client, sequence, acknowledged, log_position) {
            SessionLookup::Fresh(handle) => self.execute(log_position, request, |sessions, outcome| {
                if let OutcomeRef::Done(results) = outcome {
                    sessions.record(handle, sequence, log_position, results);
                }
                reply(at, outcome);
            }),
            SessionLookup::Repeated(answer) => answer.with(|first, results| {
                let at = Position { group: self.group, index: first.index(), position: first.position() };
                reply(at, OutcomeRef::Done(results));
            }),
            SessionLookup::Unknown => reply(at, OutcomeRef::SessionExpired),
            SessionLookup::Acknowledged => reply(at, OutcomeRef::TooStale),
            SessionLookup::WindowFull => reply(at, OutcomeRef::Overloaded { retry_after_us: WINDOW_RETRY_AFTER_US }),
        }
    }

    /// Advances the time of the log. Expired keys are absent from now on, and a bounded number of them is removed.
    #[cold]
    fn advance_time(&mut self, log_position: RequestPosition, unix_ms: u64) {
        self.store.advance_time(unix_ms);
        let end_bytes = self.store.bytes().saturating_sub(REMOVED_BYTES_MAX);
        for removed in 0..REMOVED_MAX {
            if removed % PREFETCH_KEYS_MAX == 1 {
                self.store.prefetch_due();
            }
            if self.store.bytes() < end_bytes {
                break;
            }
            let Some(key) = self.store.remove_due() else { break };
            if let Some(recent) = &mut self.recent {
                recent.note(&ItemRef { key: &key, value: None, version: log_position.as_u64() });
            }
        }
    }

    /// Executes a request and passes its outcome, borrowed from the store, to `done`.
    #[inline]
    fn execute(
        &mut self,
        log_position: RequestPosition,
        request: &ArchivedRequest,
        done: impl FnOnce(&mut Sessions, Applied<'_>),
    ) {
        if request.has_commands() {
            let Some(results) = self.apply_commands(request, log_position.as_u64()) else {
                return done(&mut self.sessions, OutcomeRef::Overloaded { retry_after_us: WINDOW_RETRY_AFTER_US });
            };
            let results: Vec<_> = results.iter().map(wire::OperationResult::as_result_ref).collect();
            return done(&mut self.sessions, OutcomeRef::Done(&results));
        }
        let Self { store, sessions, recent, .. } = self;
        let mut operations = request.operations();
        if operations.len() == 1
            && let Some(operation) = operations.next()
        {
            if let OperationRef::Range { .. } = operation {
                return done(sessions, OutcomeRef::BadRequest { message: "a range is not for the log" });
            }
            let result = execute_one(store, operation, log_position.as_u64());
            note_change(recent, &operation, &result, log_position.as_u64());
            return done(sessions, OutcomeRef::Done(&[result]));
        }
        match transaction::execute(store, request, log_position.as_u64(), self.answer_bytes_max) {
            Ok(results) => {
                let results: Vec<_> = results.iter().map(wire::OperationResult::as_result_ref).collect();
                for (operation, result) in request.operations().zip(&results) {
                    note_change(recent, &operation, result, log_position.as_u64());
                }
                done(sessions, OutcomeRef::Done(&results));
            }
            Err(error) => done(sessions, OutcomeRef::BadRequest { message: &error.to_string() }),
        }
    }

    /// The earliest expiry time of any key that is not removed yet, in milliseconds since 1970.
    #[inline]
    #[must_use]
    pub fn next_due_ms(&self) -> Option<u64> {
        self.store.next_due_ms()
    }

    /// A key that has outlived its lease, and its version. The leader deletes one such key in each tick, by an ordinary write.
    pub(crate) fn next_unleased(&mut self) -> Option<(&[u8], u64)> {
        self.store.next_unleased()
    }

    /// The time of the log, in milliseconds since 1970; 0 if none was set.
    #[inline]
    #[must_use]
    pub fn now_ms(&self) -> u64 {
        self.store.now_ms()
    }

    /// How the time of the log is known to differ from the clocks.
    #[inline]
    pub(crate) fn offsets(&self) -> Offsets {
        self.store.offsets()
    }

    /// Whether a read may return a key that has expired by `unix_ms` but not yet by the time of the log.
    #[inline]
    #[must_use]
    pub fn shows_due(&self, request: &ArchivedRequest, unix_ms: u64) -> bool {
        if self.store.next_due_ms().is_none_or(|due_ms| due_ms > unix_ms) {
            return false;
        }
        request.operations().any(|operation| {
            let mut keys = operation.keys().peekable();
            // An operation without a key may read any key.
            keys.peek().is_none() || keys.any(|key| self.store.is_due_by(key, unix_ms))
        })
    }

    /// The length of a key's value, or 0 if the key is absent. `None` if the key has expired by `unix_ms`, but not yet
    /// by the time of the log.
    #[inline]
    pub(crate) fn value_bytes_at(&self, key: &[u8], unix_ms: u64) -> Option<usize> {
        let Some(content) = self.store.item(key).map(store::Item::content) else { return Some(0) };
        content.expires_ms.is_none_or(|expires_ms| expires_ms > unix_ms).then_some(content.value.len())
    }

    /// Whether a key exists, and will not have expired at `unix_ms`.
    pub(crate) fn has_key_at(&self, key: &[u8], unix_ms: u64) -> bool {
        self.store.get(key).is_some() && !self.store.is_due_by(key, unix_ms)
    }

    /// Bytes that commands wrote, scanned or returned since the last call: the cost of applying them beyond their own size.
    pub fn take_written_bytes(&mut self) -> usize {
        std::mem::take(&mut self.written_bytes)
    }

    /// The bytes that the last request of read commands scanned, in addition to those of its reply. Scanning a byte
    /// costs about as much as returning one.
    #[must_use]
    pub fn take_read_work(&self) -> usize {
        self.store.take_work()
    }

    /// Whether a command has written a collection since the last call. A blocked client may be waiting for its members.
    #[must_use]
    pub fn take_filled(&self) -> bool {
        self.store.take_filled()
    }

    /// Estimates from the current state how many bytes the commands of a request will write or return.
    #[must_use]
    pub fn cost(&self, request: &ArchivedRequest) -> usize {
        Forecast::default().add_commands(request, self)
    }

    /// Like [`Self::cost`] for one operation. The result is 0 unless the operation is a command.
    #[inline]
    pub(crate) fn cost_of(&self, operation: &OperationRef<'_>) -> usize {
        Forecast::default().add_command(operation, self)
    }

    /// Visits some keys of clients, each with the length of its value. A walk begins at position 0, and goes on at the
    /// returned position until that is `None`.
    pub(crate) fn visit_sizes(&self, position: u64, visit: impl FnMut(&[u8], usize)) -> Option<u64> {
        self.store.visit_sizes(position, visit)
    }

    /// Answers a request of gets, read commands or a range from the current state. `now_ms` is the wall-clock time,
    /// used to report the remaining TTL of keys.
    ///
    /// # Panics
    /// When [`StateMachine::wants_order`].
    pub fn read(&self, request: &ArchivedRequest, now_ms: u64, reply: impl FnOnce(Applied<'_>)) {
        // One get is harmless whatever its key, and most reads are one.
        let mut operations = request.operations();
        let is_one_get = operations.len() == 1 && matches!(operations.next(), Some(OperationRef::Get { .. }));
        if !is_one_get {
            match wire::validate_request(request, &self.wire_limits) {
                Ok(RequestClass::Read) => {}
                Ok(_) => return reply(OutcomeRef::BadRequest { message: "a request that writes is not a read" }),
                Err(error) => return reply(OutcomeRef::BadRequest { message: &error.to_string() }),
            }
        }
        self.read_valid(request.operations(), now_ms, reply);
    }

    /// Like [`Self::read`], for operations that are known to be a valid read.
    #[inline]
    pub(crate) fn read_valid<'a>(
        &self,
        operations: impl ExactSizeIterator<Item = OperationRef<'a>> + Clone,
        now_ms: u64,
        reply: impl FnOnce(Applied<'_>),
    ) {
        let first = operations.clone().next();
        if let (1, Some(OperationRef::Get { key })) = (operations.len(), first) {
            return reply(OutcomeRef::Done(&[OperationResultRef::Value(self.store.get(key))]));
        }

        if let Some(listing) = first.as_ref().and_then(listing_of) {
            let mut items = Vec::new();
            let more = self.store.list(&listing, &mut items);
            return reply(OutcomeRef::Done(&[OperationResultRef::Items { items: &items, more }]));
        }

        // A read does not mix commands with gets.
        if matches!(first, Some(OperationRef::Command { .. })) {
            self.store.take_work();
            let results = self.read_commands(operations, now_ms.max(self.store.now_ms()));
            let results: Vec<_> = results.iter().map(wire::OperationResult::as_result_ref).collect();
            return reply(OutcomeRef::Done(&results));
        }

        match transaction::read(&self.store, operations, self.answer_bytes_max) {
            Ok(results) => reply(OutcomeRef::Done(&results)),
            Err(error) => reply(OutcomeRef::BadRequest { message: &error.to_string() }),
        }
    }
}

/// Executes the only operation of a request.
#[inline]
fn execute_one<'a>(store: &'a mut Store, operation: OperationRef<'_>, version: u64) -> OperationResultRef<'a> {
    match operation {
        OperationRef::Put { key, value } => OperationResultRef::Put { replaced: store.put(key, value, version) },
        OperationRef::Get { key } => OperationResultRef::Value(store.get(key)),
        OperationRef::Delete { key } => OperationResultRef::Deleted { existed: store.delete(key) },
        OperationRef::CompareAndSet { key, expected, value } => {
            let swapped = store.get(key) == expected;
            if swapped {
                store.put(key, value, version);
            }
            let current = if swapped { None } else { store.get(key) };
            OperationResultRef::Compared { swapped, current }
        }
        OperationRef::CompareVersion { key, version: expected, value } => {
            let found = store.version(key);
            if found != expected {
                return OperationResultRef::ComparedVersion { swapped: false, version: found };
            }
            match value {
                Some(value) => _ = store.put(key, value, version),
                None => _ = store.delete(key),
            }
            OperationResultRef::ComparedVersion { swapped: true, version: value.map_or(0, |_| version) }
        }
        OperationRef::Check { key, version: expected } => {
            let (holds, version) = store.check(key, expected);
            OperationResultRef::ComparedVersion { swapped: holds, version }
        }
        OperationRef::OpenSession { .. }
        | OperationRef::Range { .. }
        | OperationRef::Command { .. }
        | OperationRef::Clock { .. } => unreachable!("handled before"),
    }
}

/// The parameters of a range operation; `None` for other operations.
#[inline]
fn listing_of<'a>(operation: &OperationRef<'a>) -> Option<Listing<'a>> {
    match *operation {
        OperationRef::Range { start, end, limit, keys_only, .. } => Some(Listing { start, end, limit, keys_only }),
        _ => None,
    }
}

/// Records an operation's change, if any, for watchers.
#[inline]
fn note_change(
    recent: &mut Option<Box<Recent>>,
    operation: &OperationRef<'_>,
    result: &OperationResultRef<'_>,
    version: u64,
) {
    let Some(recent) = recent else { return };
    let (key, value) = match (*operation, *result) {
        (OperationRef::Put { key, value }, OperationResultRef::Put { .. })
        | (OperationRef::CompareAndSet { key, value, .. }, OperationResultRef::Compared { swapped: true, .. }) => {
            (key, Some(value))
        }
        (OperationRef::Delete { key }, OperationResultRef::Deleted { existed: true }) => (key, None),
        (
            OperationRef::CompareVersion { key, version: found, value },
            OperationResultRef::ComparedVersion { swapped, .. },
        ) if swapped && (found != 0 || value.is_some()) => (key, value),
        _ => return,
    };
    recent.note(&ItemRef { key, value, version });
}

#[cfg(test)]
mod tests;
