//! The keys as the commands of one request see them. Every change goes through here, to be charged, recorded for watches,
//! and undone if a later command reaches a limit.

use std::collections::BTreeSet;

use ringraft_net::redis::collection::Kind;
use ringraft_net::wire::items::ItemRef;

use super::Failed;
use super::budget::{Budget, CommandRules, Work};
use crate::state_machine::recent::{History, Recent};
use crate::state_machine::store::{Content, Item, Splice, Store};

/// Watches see one change per request of a collection with at least this many bytes, however many commands change it in
/// place. Replicas must agree on this size, because a watch can move to another replica in the middle of an entry.
pub(in super::super) const LARGE_BYTES: usize = 16 << 10;

/// Read-only access to the keys for a command.
#[derive(Clone, Copy)]
pub(in super::super) struct KeyspaceView<'a> {
    pub(in super::super) store: &'a Store,
    pub(in super::super) budget: &'a Budget,
    /// The current time for this command: the time of the log, or possibly a later time for a read.
    pub(in super::super) now_ms: u64,
    /// Maximum size of a reply.
    pub(in super::super) reply_bytes_max: usize,
    /// The command is being applied from the log.
    pub(in super::super) is_logged: bool,
}

impl KeyspaceView<'_> {
    /// Charges steps to the request, and counts them as work of the shard.
    pub(super) fn charge(&self, steps: &[(Work<'_>, usize)]) -> Result<(), Failed> {
        self.budget.charge(steps)?;
        self.store.count_work(steps.iter().map(|(work, bytes)| work.cost(*bytes)).sum());
        Ok(())
    }
}

/// How to take back one change of a key.
#[derive(Debug)]
enum UndoStep {
    Restore(Option<Item>),
    Splice { inverse: Vec<Splice>, version: u64 },
    Expire { expires_ms: Option<u64>, version: u64 },
}

/// The changes that can still be taken back, oldest first.
#[derive(Debug, Default)]
pub(in super::super) struct UndoLog {
    steps: Vec<(Box<[u8]>, UndoStep)>,
    /// The keys that a step restores as a whole. Their later changes need no step.
    restored: BTreeSet<Box<[u8]>>,
    /// The number of changes so far.
    pub(in super::super) changes: usize,
}

impl UndoLog {
    fn push(&mut self, key: &[u8], step: UndoStep) {
        self.changes += 1;
        if !self.restored.contains(key) {
            if let UndoStep::Restore(_) = step {
                self.restored.insert(key.into());
            }
            self.steps.push((key.into(), step));
        }
    }

    /// Whether a key was set or removed as a whole.
    pub(in super::super) fn has_replaced(&self, key: &[u8]) -> bool {
        self.restored.contains(key)
    }

    /// Takes back all changes.
    pub(in super::super) fn roll_back(&mut self, store: &mut Store) {
        self.restored.clear();
        while let Some((key, step)) = self.steps.pop() {
            match step {
                UndoStep::Restore(item) => store.restore(&key, item),
                UndoStep::Splice { inverse, version } => store.splice(&key, &inverse, version),
                UndoStep::Expire { expires_ms, version } => store.set_expiry(&key, expires_ms, version),
            }
        }
    }
}

/// Write access to the keys for a command.
pub(in super::super) struct Keyspace<'a> {
    pub(in super::super) store: &'a mut Store,
    pub(in super::super) recent: Option<&'a mut Recent>,
    pub(in super::super) budget: &'a Budget,
    /// `None` if nothing will be taken back. A single command checks all limits before its first change.
    pub(in super::super) undo: Option<&'a mut UndoLog>,
    /// The version given to every key that the request changes.
    pub(in super::super) version: u64,
    pub(in super::super) value_bytes_max: usize,
    pub(in super::super) reply_bytes_max: usize,
    /// The sizes of the values after each change, added up.
    pub(in super::super) written_bytes: usize,
    /// The large collections whose changes [`Self::commit`] will record.
    pub(in super::super) unrecorded: BTreeSet<Box<[u8]>>,
}

impl Keyspace<'_> {
    pub(super) fn view(&self) -> KeyspaceView<'_> {
        KeyspaceView {
            store: self.store,
            budget: self.budget,
            now_ms: self.store.now_ms(),
            reply_bytes_max: self.reply_bytes_max,
            is_logged: true,
        }
    }

    /// Sets a key, or removes it if its expiry time has already passed.
    pub(super) fn set(&mut self, key: &[u8], content: Content<'_>) -> Result<(), Failed> {
        if content.value.len() > self.value_bytes_max {
            return Err(Failed::too_long());
        }
        if content.expires_ms.is_some_and(|expires_ms| expires_ms <= self.store.now_ms()) {
            // An absent key has come and gone. That is also how a script logs such a key (`dry_run.rs`).
            if !self.delete(key) {
                self.store.end_absence(key);
            }
            return Ok(());
        }
        self.view().charge(&[(Work::Set, content.value.len())])?;
        self.set_charged(key, content);
        Ok(())
    }

    /// Sets a key to a value that has passed all limits.
    pub(super) fn set_charged(&mut self, key: &[u8], content: Content<'_>) {
        if let Some(undo) = &mut self.undo {
            undo.push(key, UndoStep::Restore(self.store.take(key)));
        }
        self.store.set(key, content, self.version);
        self.written_bytes += content.value.len();
        if Kind::of(content.value).is_some() {
            self.store.note_filled();
        }
        self.record(key, Some(content.value));
    }

    /// Changes a collection in place, by splices that have passed all limits.
    pub(super) fn splice_charged(&mut self, key: &[u8], splices: &[Splice]) {
        if let Some(undo) = &mut self.undo
            && let Some(item) = self.store.item(key)
        {
            let inverse = Splice::inverse(splices, item.content().value);
            undo.push(key, UndoStep::Splice { inverse, version: item.version() });
        }
        self.store.splice(key, splices, self.version);
        self.store.note_filled();
        self.record_in_place(key);
    }

    /// Changes only a key's expiry time. Returns whether the key existed.
    pub(super) fn set_expiry(&mut self, key: &[u8], expires_ms: Option<u64>) -> Result<bool, Failed> {
        let Some(item) = self.store.item(key) else { return Ok(false) };
        if expires_ms.is_some_and(|expires_ms| expires_ms <= self.store.now_ms()) {
            return Ok(self.delete(key));
        }
        let value = item.content().value;
        let work = if Kind::of(value).is_some() { Work::Expire(key) } else { Work::Set };
        self.view().charge(&[(work, value.len())])?;
        if let Some(undo) = &mut self.undo {
            undo.push(key, UndoStep::Expire { expires_ms: item.expires_ms(), version: item.version() });
        }
        self.store.set_expiry(key, expires_ms, self.version);
        self.record_in_place(key);
        Ok(true)
    }

    /// Removes a key and returns whether it existed.
    pub(super) fn delete(&mut self, key: &[u8]) -> bool {
        let Some(item) = self.store.take_live(key) else { return false };
        if let Some(undo) = &mut self.undo {
            undo.push(key, UndoStep::Restore(Some(item)));
        }
        self.record(key, None);
        true
    }

    /// Records a change for watches.
    fn record(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.unrecorded.remove(key);
        if let Some(recent) = &mut self.recent {
            recent.note(&ItemRef { key, value, version: self.version });
        }
    }

    /// Records the value of a key that has changed in place. For a large collection, that waits for the end of the request.
    fn record_in_place(&mut self, key: &[u8]) {
        let value = self.store.get(key).unwrap_or_default();
        self.written_bytes += value.len();
        let Some(recent) = &mut self.recent else { return };
        let is_large = value.len() >= LARGE_BYTES.min(self.value_bytes_max / 4) && Kind::of(value).is_some();
        if is_large && self.budget.rules >= CommandRules::Whole {
            self.unrecorded.insert(key.into());
        } else {
            self.unrecorded.remove(key);
            self.store.count_work(value.len());
            recent.note(&ItemRef { key, value: Some(value), version: self.version });
        }
    }

    /// Ends a request whose changes stay.
    pub(in super::super) fn commit(&mut self) {
        if let Some(recent) = &mut self.recent {
            let mut history = History { recent, store: self.store };
            while let Some(key) = self.unrecorded.pop_first() {
                history.note_large(&key);
            }
        }
    }
}
