//! The work on a state that grows with its size, in slices: sorting, defragmenting and freeing.
//!
//! Invariant: none of it changes a key or the hash.

use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::wire::{ArchivedRequest, OperationRef};

use super::{DefragmentCursor, Leftovers, StateMachine, listing_of};

impl StateMachine {
    /// Whether keys must be sorted before [`StateMachine::read`] can answer this request.
    #[must_use]
    pub fn wants_order(&self, request: &ArchivedRequest) -> bool {
        let listing = request.operations().next().as_ref().and_then(listing_of);
        listing.is_some_and(|listing| !self.store.can_list(&listing))
    }

    /// Does one slice of sorting all keys. Returns whether that is complete; it then stays complete.
    pub fn build_order(&mut self) -> bool {
        self.store.build_order()
    }

    /// Lets the next slices sort the keys that this request lists.
    pub(crate) fn sort_for(&mut self, request: &ArchivedRequest) {
        if let Some(listing) = request.operations().next().as_ref().and_then(listing_of) {
            self.store.want_order(&listing);
        }
    }

    /// The number of spans of keys that are being sorted.
    #[inline]
    pub(crate) fn unsorted_spans(&self) -> usize {
        self.store.walks()
    }

    /// Does one slice of sorting those spans, and returns the work done, in bytes.
    pub(crate) fn sort_slice(&mut self) -> u64 {
        self.store.sort_slice()
    }

    /// Whether more keys have expired than the entries so far have removed.
    #[inline]
    pub(crate) fn has_expired_keys(&self) -> bool {
        self.next_due_ms().is_some_and(|due_ms| due_ms <= self.now_ms())
    }

    /// Whether a read must wait until the keys that are due at `unix_ms` are removed, because it would count them or
    /// might have to skip very many of them.
    pub(crate) fn needs_removal(&self, request: &ArchivedRequest, unix_ms: u64) -> bool {
        request.operations().any(|operation| match (listing_of(&operation), operation) {
            (Some(listing), _) => self.store.passes_many(&listing, unix_ms),
            (_, OperationRef::Command { text, .. }) if operation.key().is_none() => {
                commands::parse(text).is_none_or(|(command, _)| command.verb != Verb::Scan)
            }
            _ => false,
        })
    }

    /// Moves one slice of the keys to new memory. Returns the cursor for the next slice, or `None` at the end.
    pub(crate) fn defragment(&mut self, cursor: DefragmentCursor) -> Option<DefragmentCursor> {
        self.store.defragment(cursor)
    }

    /// Frees up to `count_max` indexes of collections, and returns how many. The next use of a collection builds its index again.
    pub(crate) fn drop_indexes(&self, count_max: usize) -> usize {
        self.store.drop_indexes(count_max)
    }

    /// Whether the store was cleared and some of its old memory is not freed yet.
    #[inline]
    #[must_use]
    pub fn has_leftovers(&self) -> bool {
        !self.store.leftovers.is_empty()
    }

    /// Frees part of the memory of cleared keys. Returns whether more remains.
    pub fn give_back(&mut self) -> bool {
        self.store.give_back()
    }

    /// Takes the memory of cleared keys, for the caller to free.
    pub(crate) fn take_leftovers(&mut self) -> Leftovers {
        std::mem::take(&mut self.store.leftovers)
    }

    /// Consumes the state, and returns all its keys to be freed in slices.
    pub(crate) fn into_leftovers(self) -> Leftovers {
        self.store.into_leftovers()
    }
}
