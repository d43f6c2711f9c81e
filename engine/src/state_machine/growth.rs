//! The size of a state, and whether a request makes it larger.
//!
//! Invariant: nothing here decides the result of an entry. A node uses it before a request is in its log.

use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::wire::{ArchivedRequest, OperationRef};

use super::{RESERVED, StateMachine};

/// The memory of a session, without its answers.
const SESSION_BYTES: u64 = 256;
/// The most bytes that a key or a session adds to a snapshot, beside its content.
const RECORD_BYTES: u64 = 32;
/// The head and the end of a snapshot file, and the padding of its last chunk.
const FILE_BYTES: u64 = 12 << 10;

/// What a request does to the size of a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Growth {
    /// The request reads or removes data, or is a write of the cluster itself.
    Frees,
    /// The request replaces values by others that are not longer.
    Replaces,
    /// The request adds no value, but may add a longer name, an entry in an index or a stored answer.
    Shifts,
    Adds,
}

impl StateMachine {
    /// The estimated memory of the keys, their indexes, the sessions and the pre-images of a snapshot.
    #[must_use]
    pub fn memory_bytes(&self) -> u64 {
        if self.is_hollow() { self.data_bytes() } else { self.held_bytes() }
    }

    /// The memory of the keys, their indexes and the sessions. A hollow state reports what it will have.
    #[inline]
    #[must_use]
    pub fn data_bytes(&self) -> u64 {
        self.store.data_bytes() + self.session_bytes()
    }

    /// The memory that the state holds now, including cleared keys that are not freed yet and the pre-images (old
    /// values) that a running snapshot keeps.
    #[inline]
    pub(crate) fn held_bytes(&self) -> u64 {
        self.store.held_bytes() + self.session_bytes() + self.snapshot_pending_bytes() as u64
    }

    #[inline]
    fn session_bytes(&self) -> u64 {
        self.sessions.bytes() + self.sessions.len() as u64 * SESSION_BYTES
    }

    /// An upper estimate of the size of a snapshot file.
    #[must_use]
    pub fn snapshot_bytes(&self) -> u64 {
        let records = (self.store.len() + self.store.counted() + self.sessions.len()) as u64;
        let bytes = self.bytes() + self.sessions.bytes() + records * RECORD_BYTES;
        bytes + bytes / 64 + FILE_BYTES
    }

    /// Whether the state is *hollow*: it has the position and the hash of a snapshot, but not its keys. A hollow state
    /// must not apply or answer anything.
    #[inline]
    pub(crate) fn is_hollow(&self) -> bool {
        self.store.counted() > 0
    }

    /// What a request would do to the size of the present state.
    pub(crate) fn growth(&self, request: &ArchivedRequest) -> Growth {
        let growths = request.operations().map(|operation| match operation {
            OperationRef::Put { key, value }
            | OperationRef::CompareAndSet { key, value, .. }
            | OperationRef::CompareVersion { key, value: Some(value), .. } => self.growth_by(key, value),
            OperationRef::Command { text, .. } => self.growth_by_command(text),
            _ => Growth::Frees,
        });
        growths.max().unwrap_or(Growth::Frees)
    }

    fn growth_by(&self, key: &[u8], value: &[u8]) -> Growth {
        match self.store.get(key) {
            _ if key.starts_with(RESERVED) => Growth::Frees,
            Some(old) if value.len() <= old.len() => Growth::Replaces,
            _ => Growth::Adds,
        }
    }

    fn growth_by_command(&self, text: &[u8]) -> Growth {
        use Verb::*;
        let Some((command, mut words)) = commands::parse(text) else { return Growth::Frees };
        let (key, value) = (words.nth(1).unwrap_or_default(), words.next().unwrap_or_default());
        match command.verb {
            Rename | RenameNx | SMove | LMove | BLMove | RPopLPush | BRPopLPush | Once | WatchKeys => Growth::Shifts,
            Expire | ExpireAt | PExpire | PExpireAt | GetEx => Growth::Shifts,
            _ if command.reads() || command.blocks() => Growth::Frees,
            Set if words.next().is_some() => self.growth_by(key, value).max(Growth::Shifts),
            Set | GetSet => self.growth_by(key, value),
            Incr | IncrBy | Decr | DecrBy => self.growth_by(key, b""),
            Del | DelEx | DelIfEq | GetDel | FlushAll | FlushKeys | Persist => Growth::Frees,
            HDel | SRem | SPop | LPop | RPop | LMPop | LRem | LTrim => Growth::Frees,
            ZRem | ZRemRangeByLex | ZRemRangeByRank | ZRemRangeByScore | ZPopMax | ZPopMin | ZMPop => Growth::Frees,
            _ => Growth::Adds,
        }
    }
}
