//! A simple reference model of counters, locks, lists and the time of the log.
//!
//! Invariant: it uses no code of the state machine.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::redis::collection::{Built, Kind, Parts};
use ringraft_net::redis::{Value, strings};
use ringraft_net::wire::{Operation, OperationResult, Position};
use ringraft_raft::Index;

use super::Violation;

/// Stands for any error.
const REFUSED: Value = Value::Error(String::new());

/// A value written to a key, and the entry that wrote it.
#[derive(Clone, Debug)]
pub(super) struct CommandWrite {
    pub(super) index: Index,
    /// The position of its request in that entry.
    pub(super) position: u32,
    pub(super) value: Vec<u8>,
    expires_ms: Option<u64>,
}

impl CommandWrite {
    fn is_there(&self, now_ms: u64) -> bool {
        self.expires_ms.is_none_or(|expires_ms| expires_ms > now_ms)
    }
}

/// The model's state: the keys that the commands of a log have set.
#[derive(Debug, Default)]
pub(crate) struct CommandModel {
    now_ms: u64,
    /// Entry index and resulting time of each clock operation.
    pub(super) times: Vec<(Index, u64)>,
    pub(super) writes: BTreeMap<Vec<u8>, Vec<CommandWrite>>,
    /// The names of the named writes that were applied.
    names: BTreeSet<Vec<u8>>,
    value_bytes_max: usize,
}

/// The words of a command.
pub(super) fn words(operation: &Operation) -> Vec<&[u8]> {
    let Operation::Command { text, .. } = operation else { return Vec::new() };
    strings(text).into_iter().flatten().collect()
}

pub(super) fn number(word: &[u8]) -> i64 {
    std::str::from_utf8(word).ok().and_then(|word| word.parse().ok()).unwrap_or_default()
}

/// Whether a command is a read.
pub(super) fn is_read(words: &[&[u8]]) -> bool {
    matches!(words[0], b"GET" | b"LRANGE")
}

/// The reply to a read command when its key has this value.
pub(super) fn shown(words: &[&[u8]], value: Option<&[u8]>) -> Value {
    match (words[0], value) {
        (b"GET", value) => value.map_or(Value::Null, |value| Value::Bytes(value.to_vec())),
        (_, value) => {
            let members = Parts::of(value.unwrap_or_default());
            Value::List(members.map(|member| Value::Bytes(member.to_vec())).collect())
        }
    }
}

impl CommandModel {
    pub(super) fn new(value_bytes_max: usize) -> Self {
        Self { value_bytes_max, ..Self::default() }
    }

    /// Applies a request if it is a command or a clock operation, and returns whether it is one.
    pub(crate) fn apply(
        &mut self,
        operations: &[Operation],
        results: &[OperationResult],
        at: Position,
    ) -> Result<bool, Violation> {
        match operations {
            [Operation::Clock { unix_ms }] => {
                self.now_ms = self.now_ms.max(*unix_ms);
                self.times.push((at.index, self.now_ms));
            }
            [Operation::Command { .. }, _, _] => self.apply_transaction(operations, results, at)?,
            [command @ Operation::Command { .. }, rest @ ..] => {
                let is_new = rest.first().is_none_or(|once| self.names.insert(words(once)[2].to_vec()));
                let expected = is_new.then(|| self.carry_out(&words(command), at));
                let found = results.first().and_then(reply);
                if found != expected {
                    let text = format!("at {at:?} {command:?} gave {found:?}, a plain reading gives {expected:?}");
                    return Err(Violation::new("the state machine applies the log", text));
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Applies several commands. If one of them makes a list too long, none may have an effect.
    fn apply_transaction(
        &mut self,
        commands: &[Operation],
        results: &[OperationResult],
        at: Position,
    ) -> Result<(), Violation> {
        let mut expected: Vec<_> = commands.iter().map(|command| self.carry_out(&words(command), at)).collect();
        if expected.contains(&REFUSED) {
            expected.fill(REFUSED);
            for writes in self.writes.values_mut() {
                while writes.pop_if(|write| (write.index, write.position) == (at.index, at.position)).is_some() {}
            }
        }
        let without_text = |value| if let Value::Error(_) = value { REFUSED } else { value };
        let found: Vec<_> = results.iter().filter_map(reply).map(without_text).collect();
        if found != expected {
            let text = format!("at {at:?} a transaction gave {found:?}, a plain reading gives {expected:?}");
            return Err(Violation::new("a limit refuses a transaction whole", text));
        }
        Ok(())
    }

    fn carry_out(&mut self, words: &[&[u8]], Position { index, position, .. }: Position) -> Value {
        if words[0] == b"FLUSHKEYS" {
            let gone = CommandWrite { index, position, value: Vec::new(), expires_ms: Some(0) };
            self.writes.values_mut().for_each(|writes| writes.push(gone.clone()));
            return Value::Text(String::from("OK"));
        }
        let now_ms = self.now_ms;
        let current = self.value(words[1]).map(<[u8]>::to_vec);
        let mut set = |value: Vec<u8>, expires_ms| {
            self.writes.entry(words[1].to_vec()).or_default().push(CommandWrite { index, position, value, expires_ms });
        };
        match (words, current) {
            ([b"INCRBY", _, by], current) => {
                let sum = current.as_deref().map_or(0, number) + number(by);
                set(sum.to_string().into_bytes(), None);
                Value::Integer(sum)
            }
            ([b"RPUSH", _, member], current) => {
                let (mut list, members) = (Built::new(Kind::List), current.unwrap_or_default());
                list.extend(Parts::of(&members).chain([*member]));
                if list.value().len() > self.value_bytes_max {
                    return REFUSED;
                }
                set(list.value().to_vec(), None);
                Value::Integer(Parts::of(list.value()).count() as i64)
            }
            ([b"LTRIM", _, start, b"-1"], current) => {
                let mut list = Built::new(Kind::List);
                list.extend(Parts::of(&current.unwrap_or_default()).skip(number(start) as usize));
                set(list.value().to_vec(), list.is_empty().then_some(0));
                Value::Text(String::from("OK"))
            }
            ([b"SET", .., wait_ms], None) => {
                set(words[2].to_vec(), Some(now_ms + number(wait_ms).unsigned_abs()));
                Value::Text(String::from("OK"))
            }
            (_, current) if is_read(words) => shown(words, current.as_deref()),
            _ => Value::Null,
        }
    }

    fn value(&self, key: &[u8]) -> Option<&[u8]> {
        let last = self.writes.get(key)?.last()?;
        last.is_there(self.now_ms).then_some(&last.value)
    }

    /// The final keys and values.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&Vec<u8>, &[u8])> {
        self.writes.keys().filter_map(|key| Some((key, self.value(key)?)))
    }

    /// The value of a key after an entry.
    pub(super) fn value_at(&self, key: &[u8], index: Index) -> Option<&CommandWrite> {
        let now_ms =
            self.times.iter().rev().find(|(logged_at, _)| *logged_at <= index).map_or(0, |(_, now_ms)| *now_ms);
        let write = self.writes.get(key)?.iter().rev().find(|write| write.index <= index)?;
        Some(write).filter(|write| write.is_there(now_ms))
    }
}

pub(super) fn reply(result: &OperationResult) -> Option<Value> {
    if let OperationResult::Reply(reply) = result { Value::parse(reply) } else { None }
}
