//! Translates Redis commands on keys into operations.
//!
//! The most frequent commands map to native operations. All others go into the log verbatim.
//! Invariant: a command is one request, so it is atomic.

use std::ops::Deref;

use ringraft_net::redis::commands::{self, Class, Command, Verb};
use ringraft_net::redis::{Answer, Words};
use ringraft_net::slots;
use ringraft_net::wire::{Consistency, OperationRef};
use ringraft_raft::GroupId;

use crate::ports::clients::{OpenRequest, Path, ReplyQueue, Then};
use crate::shard::requests::batch::RequestBatch;

/// The error for a command whose pipeline has failed: an earlier command was refused after waiting.
pub(super) const BEHIND_FAILURE: &str = "TRYAGAIN not done: an earlier command of this pipeline was not done";

/// About what a key takes in a replica beside its name and its value: its head, and its place in the table.
const KEY_OVERHEAD_BYTES: usize = 48;

/// Why a command has no slot. The text is its reply.
#[derive(Debug, thiserror::Error)]
pub(super) enum SlotError {
    #[error("ERR there is no key")]
    NoKey,
    #[error("{0}")]
    WrongCount(String),
    #[error("CROSSSLOT Keys in request don't hash to the same slot")]
    CrossSlot,
}

/// Where a request goes.
#[derive(Clone, Copy)]
pub(super) struct Destination {
    pub(super) group: GroupId,
    /// The slot that a redirection would name; `None` for a command about all keys.
    pub(super) slot: Option<u16>,
    /// The request is a follower read.
    pub(super) reads_here: bool,
    pub(super) path: Path,
    /// The request's share of the connection's budget for replies.
    pub(super) share: usize,
}

/// The operations of a request. Most commands have one, which needs no allocation.
pub(super) enum Operations<'a> {
    One(OperationRef<'a>),
    Many(Vec<OperationRef<'a>>),
}

impl<'a> Deref for Operations<'a> {
    type Target = [OperationRef<'a>];

    fn deref(&self) -> &Self::Target {
        match self {
            Self::One(operation) => std::slice::from_ref(operation),
            Self::Many(operations) => operations,
        }
    }
}

/// The request that a command translates to.
pub(super) struct DataRequest<'a> {
    pub(super) operations: Operations<'a>,
    pub(super) class: Class,
    pub(super) answer: Answer,
}

impl<'a> DataRequest<'a> {
    /// A request that carries the command's text unchanged. `group` names the group for a command without keys.
    pub(super) fn verbatim(group: Option<u32>, text: &'a [u8], class: Class) -> Self {
        Self { operations: Operations::One(OperationRef::Command { group, text }), class, answer: Answer::Reply }
    }

    /// The slot of the command's keys.
    pub(super) fn slot(&self) -> Result<u16, SlotError> {
        let (mut found, mut differs) = (None, false);
        for operation in &*self.operations {
            let mut slots = operation.keys().map(slots::slot);
            let slot = slots.next().ok_or_else(|| match operation {
                OperationRef::Command { text, .. } => SlotError::WrongCount(commands::wrong_count(text)),
                _ => SlotError::NoKey,
            })?;
            differs |= *found.get_or_insert(slot) != slot || slots.any(|other| other != slot);
        }
        if differs { Err(SlotError::CrossSlot) } else { Ok(found.unwrap_or_default()) }
    }

    /// Adds this request to `batch`, and reserves a position for its reply in the queue.
    pub(super) fn begin(&self, to: Destination, then: Then, queue: &mut ReplyQueue, batch: &mut RequestBatch) {
        let Destination { group: GroupId(group), slot, path, share, .. } = to;
        let Self { class, answer, .. } = *self;
        let consistency = if to.reads_here { Consistency::Follower } else { Consistency::Linearizable };
        batch.push(&self.operations, consistency, path, share > 0, |bytes| {
            queue.begin(OpenRequest { group, class, path, bytes, share, slot, answer, then })
        });
    }
}

/// Translates a command whose arity has been checked.
pub(super) fn ask<'a>(command: &Command, words: &Words<'a>) -> DataRequest<'a> {
    use Operations::{Many, One};

    let (key, value) = (words.get(1).unwrap_or_default(), words.get(2).unwrap_or_default());
    let (operations, answer) = match (command.verb, words.len()) {
        (Verb::Get, _) => (One(OperationRef::Get { key }), Answer::Value),
        (Verb::MGet, _) => (Many(words.from(1).map(|key| OperationRef::Get { key }).collect()), Answer::Values),
        (Verb::Set, 3) => (One(OperationRef::Put { key, value }), Answer::Ok),
        (Verb::MSet, count) if !count.is_multiple_of(2) => {
            let pairs = words.from(1).step_by(2).zip(words.from(2).step_by(2));
            (Many(pairs.map(|(key, value)| OperationRef::Put { key, value }).collect()), Answer::Ok)
        }
        (Verb::Del, _) => (Many(words.from(1).map(|key| OperationRef::Delete { key }).collect()), Answer::Count),
        _ => (One(OperationRef::Command { group: None, text: words.text() }), Answer::Reply),
    };
    DataRequest { operations, class: command.class(words.from(0)), answer }
}

/// Translates `MEMORY USAGE key [SAMPLES count]`. A collection is one value, so its size needs no samples.
pub(super) fn ask_memory_usage<'a>(words: &Words<'a>) -> Result<DataRequest<'a>, &'static str> {
    let is_at = |position, word: &[u8]| words.get(position).is_some_and(|given| given.eq_ignore_ascii_case(word));
    let Some(key) = words.get(2).filter(|_| is_at(1, b"USAGE")) else {
        return Err("ERR unknown subcommand or wrong number of arguments: expected MEMORY USAGE key");
    };
    let has_samples = words.len() == 5 && is_at(3, b"SAMPLES");
    if words.len() > 3 && !has_samples {
        return Err("ERR syntax error");
    }

    // Admission refuses a key that is too long.
    let answer = Answer::Size(u16::try_from(key.len() + KEY_OVERHEAD_BYTES).unwrap_or(u16::MAX));
    Ok(DataRequest { operations: Operations::One(OperationRef::Get { key }), class: Class::Read, answer })
}

/// The keys that an `EVAL` names.
pub(super) fn script_keys<'a>(words: &Words<'a>) -> Result<Vec<&'a [u8]>, &'static str> {
    let count = words.get(2).and_then(|count| std::str::from_utf8(count).ok()?.parse::<i64>().ok());
    let count = count.ok_or("ERR value is not an integer or out of range")?;
    let count = usize::try_from(count).map_err(|_| "ERR Number of keys can't be negative")?;
    if count > words.len() - 3 {
        return Err("ERR Number of keys can't be greater than number of args");
    }
    Ok(words.from(3).take(count).collect())
}

#[cfg(test)]
mod tests {
    use ringraft_net::redis::{Arguments, Read, commands, reply};

    use super::*;

    fn asked(line: &str) -> (String, Class, Answer) {
        let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
        let (bytes, mut arguments) = (reply::command(&words), Arguments::default());
        assert_eq!(arguments.read(&bytes, 1 << 10), Ok(Read::Whole(bytes.len())));
        let asked = ask(commands::find(words[0]).expect("it is known"), &arguments.words(&bytes));
        let kinds = asked.operations.iter().map(|operation| match operation {
            OperationRef::Put { .. } => 'p',
            OperationRef::Get { .. } => 'g',
            OperationRef::Delete { .. } => 'd',
            OperationRef::Command { group: None, text } if *text == bytes => 'c',
            other => panic!("{other:?}"),
        });
        (kinds.collect(), asked.class, asked.answer)
    }

    #[test]
    fn commands_are_operations() {
        let cases = [
            ("GET k", "g", Class::Read, Answer::Value),
            ("MGET {k}1 {k}2", "gg", Class::Read, Answer::Values),
            ("SET k v", "p", Class::Write, Answer::Ok),
            ("SET k v NX", "c", Class::Write, Answer::Reply),
            ("SET k v GET", "c", Class::Exchange, Answer::Reply),
            ("MSET {k}1 v {k}2 v", "pp", Class::Write, Answer::Ok),
            ("MSET k v w", "c", Class::Write, Answer::Reply),
            ("DEL k k", "dd", Class::Write, Answer::Count),
            ("INCR k", "c", Class::Write, Answer::Reply),
            ("TTL k", "c", Class::Read, Answer::Reply),
            ("GETDEL k", "c", Class::Exchange, Answer::Reply),
        ];
        for (line, kinds, class, answer) in cases {
            assert_eq!(asked(line), (String::from(kinds), class, answer), "{line}");
        }
    }
}
