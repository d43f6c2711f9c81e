//! Bounds the work of one request, because a replica applies it without yielding.
//!
//! Work is counted in bytes of values. What a request is charged decides its result, so it is part of the log's format, and
//! depends only on the values: never on which indexes a replica has at the moment.

mod old_formats;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use super::Failed;
use crate::state_machine::store::INDEXED_BYTES_MIN;

/// The budget of a request, in bytes.
pub(in super::super) const WORK_BYTES_MAX: usize = 24 << 20;
/// A search or a change by an index is this many times as fast as reading the whole collection.
const INDEX_SPEED: usize = 256;
/// A pass over all members is this many times as fast as reading the whole collection.
const FILTER_SPEED: usize = 4;
/// What it costs to compare one member with a name, in bytes.
const COMPARISON_BYTES: usize = 2;

/// How a log executes commands, from the oldest rules to the newest. `group/command_rules.rs` says when they change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CommandRules {
    /// Old format: the rules of the logs up to peer protocol 9 (`budget/old_formats.rs`).
    Protocol9,
    /// A limit refuses the whole request.
    Whole,
    /// Like `Whole`. In addition, `ONCE` keeps the answer of a request that has changed nothing, and neither `APPEND`
    /// nor `SETRANGE` turns a string into a collection.
    Protocol12,
}

/// One kind of work that a command does on a value. Its cost depends on the size of the value.
#[derive(Clone, Copy)]
pub(super) enum Work<'a> {
    /// Reads all of a collection.
    Read,
    /// Finds members by the index of the collection at this key.
    Search(&'a [u8]),
    /// Passes over all members after a search, because the index does not help.
    Filter,
    /// Changes members in place, after a search.
    Splice,
    /// Builds a collection anew.
    Build,
    /// Sets a whole value.
    Set,
    /// Changes the expiry time of the collection at this key.
    Expire(&'a [u8]),
}

impl Work<'_> {
    /// The work of this step on a value of `bytes`, if the value's index exists.
    pub(super) fn cost(self, bytes: usize) -> usize {
        match self {
            Self::Search(_) | Self::Splice | Self::Expire(_) if bytes >= INDEXED_BYTES_MIN => bytes / INDEX_SPEED,
            Self::Filter => bytes / FILTER_SPEED,
            _ => bytes,
        }
    }
}

/// What one request has been charged.
#[derive(Debug)]
pub(in super::super) struct Budget {
    pub(in super::super) rules: CommandRules,
    spent_bytes: Cell<usize>,
    /// The members that searches have compared with names. They are charged with the next step.
    pub(super) compared: Cell<usize>,
    /// The large collections that were used. The first use pays for building an index and for hashing the value.
    used_keys: RefCell<BTreeSet<Box<[u8]>>>,
    /// Under [`CommandRules::Protocol9`], the bytes of whole values that may still be set.
    set_bytes_left: Cell<usize>,
}

impl Budget {
    /// The budget of a whole request.
    pub(in super::super) fn under(rules: CommandRules) -> Self {
        Self {
            rules,
            spent_bytes: Cell::new(0),
            compared: Cell::new(0),
            used_keys: RefCell::default(),
            set_bytes_left: Cell::new(usize::MAX),
        }
    }

    /// Returns what was charged, and makes it available again.
    pub(in super::super) fn take_spent(&self) -> usize {
        self.spent_bytes.take()
    }

    /// Charges steps, each with the size of its value. A command does so before its first change.
    pub(super) fn charge(&self, steps: &[(Work<'_>, usize)]) -> Result<(), Failed> {
        if self.rules == CommandRules::Protocol9 {
            return self.charge_as_protocol_9(steps);
        }
        self.spent_bytes.update(|spent| spent + COMPARISON_BYTES * self.compared.take());
        for &(work, bytes) in steps {
            let is_first_use = match work {
                Work::Search(key) | Work::Expire(key) if bytes >= INDEXED_BYTES_MIN => {
                    self.used_keys.borrow_mut().insert(key.into())
                }
                _ => false,
            };
            self.spent_bytes.update(|spent| spent + if is_first_use { bytes } else { work.cost(bytes) });
        }
        if self.spent_bytes.get() > WORK_BYTES_MAX {
            let mib = WORK_BYTES_MAX >> 20;
            return Err(Failed::limit(format!(
                "ERR not done: the request handles more than {mib} MiB of values: split it"
            )));
        }
        Ok(())
    }
}
