//! Runs the commands of scripts on copies of the keys, to find their effect before anything is logged.
//!
//! ```text
//!   command ──▶ its keys are copied ──▶ carried out on the copies ──▶ ... ──▶ check the versions that were copied, write the effect
//! ```
//! The effect of a script is logged as the commands that changed something, or as the values that they left, whichever is
//! shorter. Several scripts can share a dry run. Each sees what those before it have kept.
//! Invariant: a request built from [`DryRun::finish`] has the effect of the kept commands, or no effect: it first checks
//! the version of every key that any command touched. A time to live stays relative in it, so that no change of the
//! clocks before the request is applied can shorten it.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::redis::collection::NOT_A_STRING;
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{ARGUMENTS_MAX, Value, Version, commands, reply};
use ringraft_net::slots;
use ringraft_net::wire::Operation;

use super::commands::{self as carried, Budget, CommandRules, Keyspace, LimitReached, UndoLog, WORK_BYTES_MAX};
use super::store::{Content, Store};
use super::{AHEAD_KEY, RESERVED, StateMachine, rules};

/// The base version of changed copies. No log position gets this high.
const CHANGED: u64 = 1 << 63;
/// No further script joins a dry run that logs this many bytes.
const FULL_BYTES: usize = 256 << 10;
/// Values of up to this many bytes are always logged as they are. A watch then sees one change of each key.
const SHORT_VALUES_BYTES: usize = 1 << 10;

/// The expiry time and version of a copied key before the present script first touched it.
#[derive(Debug)]
struct PreImage {
    expires_ms: Option<u64>,
    /// 0 if the key was absent.
    version: u64,
}

/// What the present script has done.
#[derive(Debug, Default)]
struct ScriptEffect {
    /// The keys that the script has touched.
    pre_images: BTreeMap<Vec<u8>, PreImage>,
    undo: UndoLog,
    /// Commands that repeat its changes.
    commands: Vec<Operation>,
    /// The bytes of these commands and of their replies.
    command_bytes: usize,
    /// The work that the script's commands were charged, in bytes.
    work_bytes: usize,
    /// The script must be logged as values, for example because its commands could have another effect when applied.
    needs_values: bool,
    /// The first limit that one of its commands has reached.
    limit: Option<LimitReached>,
}

/// Commands of one or several scripts.
#[derive(Debug)]
pub struct DryRun<'a> {
    machine: &'a StateMachine,
    copies: Store,
    /// Each command gets the budget of a whole request. A script's time limit bounds the number of commands.
    budget: Budget,
    /// The keys that were touched, with their versions.
    seen: BTreeMap<Vec<u8>, u64>,
    /// The keys that scripts have given an absolute expiry time, each with that time. It may have passed by the time
    /// the request is applied.
    absolute_ms: BTreeSet<(Vec<u8>, u64)>,
    script: ScriptEffect,
    /// The changes of the scripts before the present one.
    writes: Vec<Operation>,
    /// The bytes of the values and commands in `writes`.
    logged_bytes: usize,
    /// What the commands in `writes` were charged.
    work_bytes: usize,
    slot: u16,
    changes: u64,
}

impl StateMachine {
    /// Starts a dry run of commands on the keys of one slot. `now_ms` is the time of the log now.
    #[must_use]
    pub fn dry_run(&self, slot: u16, now_ms: u64) -> DryRun<'_> {
        let mut copies = Store::new();
        copies.advance_time(now_ms.max(self.store.now_ms()));
        copies.copy_key(AHEAD_KEY, &self.store);
        DryRun {
            machine: self,
            copies,
            budget: Budget::under(CommandRules::Protocol12),
            seen: BTreeMap::new(),
            absolute_ms: BTreeSet::new(),
            script: ScriptEffect::default(),
            writes: Vec::new(),
            logged_bytes: 0,
            work_bytes: 0,
            slot,
            changes: 0,
        }
    }
}

impl DryRun<'_> {
    /// Carries out a command, and appends its reply as RESP2.
    pub fn call(&mut self, text: &[u8], out: &mut Vec<u8>) {
        let start = out.len();
        if let Err(error) = self.carry_out(text, out) {
            out.truncate(start);
            reply::error(out, error);
        }
    }

    /// The error of a limit that the present script has reached. The script must fail then, even if it has caught the error.
    pub(crate) fn reached_limit(&self) -> Option<&str> {
        self.script.limit.as_ref().map(|limit| limit.0.as_str())
    }

    /// Makes the present script be logged as values. A node that is full can tell only from values whether the script
    /// adds bytes.
    pub(crate) fn log_values(&mut self) {
        self.script.needs_values = true;
    }

    fn note_limit(&mut self, text: &'static str) -> &'static str {
        self.script.limit.get_or_insert_with(|| LimitReached(text.into()));
        text
    }

    fn carry_out(&mut self, text: &[u8], out: &mut Vec<u8>) -> Result<(), &'static str> {
        let Some((command, words)) = commands::parse(text) else {
            return Err("ERR unknown command, or wrong number of arguments, in a script");
        };
        if command.is_about_group() || matches!(command.verb, Verb::Watch | Verb::WatchKeys | Verb::Expiries) {
            return Err("ERR This Redis command is not allowed from script");
        }
        if command.forges_collection(words.clone()) {
            return Err(self.note_limit(NOT_A_STRING));
        }
        let value_bytes_max = self.machine.wire_limits.value_bytes_max;
        commands::keys(text).try_for_each(|key| self.touch(key))?;
        let has_long_word = words.clone().any(|word| word.len() > value_bytes_max);
        if has_long_word && matches!(command.verb, Verb::MSet | Verb::MSetNx | Verb::SetNx) {
            return Err(self.note_limit("ERR string exceeds maximum allowed size (proto-max-bulk-len)"));
        }
        let may_be_gone = commands::keys(text).any(|key| self.absolute_expiry(key).is_some());
        let changes_before = self.script.undo.changes;
        self.changes += 1;
        let mut keys = Keyspace {
            store: &mut self.copies,
            recent: None,
            budget: &self.budget,
            undo: Some(&mut self.script.undo),
            version: CHANGED | self.machine.last_applied() << 20 | self.changes, // seeds random choices
            value_bytes_max,
            reply_bytes_max: self.machine.answer_bytes_max,
            written_bytes: 0,
            unrecorded: BTreeSet::new(),
        };
        let mut replied = Vec::new();
        if let Err(limit) = carried::write(&mut keys, text, &mut replied) {
            self.script.limit.get_or_insert(limit);
        }
        self.script.work_bytes += self.budget.take_spent();
        if self.script.undo.changes > changes_before {
            self.script.needs_values |= may_be_gone || has_long_word;
            self.script.command_bytes += text.len() + replied.len();
            self.record(command.verb, &words.collect::<Vec<_>>(), &replied);
        }
        reply::translated(out, &replied, Version::Two);
        Ok(())
    }

    /// Checks a key, and copies it at its first use.
    fn touch(&mut self, key: &[u8]) -> Result<(), &'static str> {
        if slots::slot(key) != self.slot {
            return Err("ERR Script attempted to access a non local key in a cluster node");
        }
        if key.is_empty() || key.len() > self.machine.wire_limits.key_bytes_max || key.starts_with(RESERVED) {
            return Err(self.note_limit("ERR a script used a key that no client can use"));
        }
        if !self.seen.contains_key(key) {
            self.copies.copy_key(key, &self.machine.store);
            // A key that is due counts as absent (version 0), because the log time is advanced before this request is
            // applied.
            self.seen.insert(key.to_vec(), self.copies.version(key));
        }
        if !self.script.pre_images.contains_key(key) {
            let pre_image = PreImage { expires_ms: self.expiry(key), version: self.copies.version(key) };
            self.script.pre_images.insert(key.to_vec(), pre_image);
        }
        Ok(())
    }

    fn expiry(&self, key: &[u8]) -> Option<u64> {
        self.copies.item(key)?.expires_ms()
    }

    /// The expiry time of a key, if a script has named it as an absolute one.
    fn absolute_expiry(&self, key: &[u8]) -> Option<u64> {
        self.expiry(key).filter(|expires_ms| self.absolute_ms.contains(&(key.to_vec(), *expires_ms)))
    }

    /// Records a command that has changed something, in a form whose effect depends neither on chance nor on the time.
    fn record(&mut self, verb: Verb, words: &[&[u8]], replied: &[u8]) {
        let key = words[1];
        let is_absolute = |word: &&[u8]| word.eq_ignore_ascii_case(b"EXAT") || word.eq_ignore_ascii_case(b"PXAT");
        let names_time = match verb {
            Verb::ExpireAt | Verb::PExpireAt => true,
            Verb::Set | Verb::GetEx => words[2..].iter().any(is_absolute),
            _ => false,
        };
        if names_time {
            self.absolute_ms.extend(self.expiry(key).map(|expires_ms| (key.to_vec(), expires_ms)));
        } else if matches!(verb, Verb::Copy | Verb::Rename | Verb::RenameNx)
            && let Some(expires_ms) = self.expiry(words[2])
            && self.absolute_ms.contains(&(key.to_vec(), expires_ms))
        {
            self.absolute_ms.insert((words[2].to_vec(), expires_ms));
        }
        let command = match verb {
            _ if names_time && self.copies.get(key).is_none() => Operation::command(&[b"DEL", key]),
            // The option NX, XX, GT or LT is dropped: its condition held when the script ran.
            Verb::Expire | Verb::ExpireAt | Verb::PExpire | Verb::PExpireAt => Operation::command(&words[..3]),
            _ if rules::draws_members(verb) => {
                let popped = popped_members(replied);
                let mut removal = vec![b"SREM", key];
                removal.extend(popped.iter().map(Vec::as_slice));
                self.script.needs_values |= removal.len() > ARGUMENTS_MAX;
                Operation::command(&removal)
            }
            _ => Operation::command(words),
        };
        self.script.commands.push(command);
    }

    /// The keys that the present script has changed, also those that it has created and removed again.
    fn changed(&self) -> impl Iterator<Item = &Vec<u8>> {
        let pre_images = self.script.pre_images.iter();
        let is_changed = |key: &[u8], before: &PreImage| {
            self.copies.version(key) != before.version || self.script.undo.has_replaced(key)
        };
        pre_images.filter(move |(key, before)| is_changed(key, before)).map(|(key, _)| key)
    }

    /// The bytes of the values that the present script has changed.
    fn value_bytes(&self) -> usize {
        self.changed().map(|key| self.copies.get(key).map_or(0, <[u8]>::len)).sum()
    }

    /// Whether the present script is logged as commands and not as values. Its commands and those of earlier scripts
    /// must be sure to fit in one request.
    fn logs_commands(&self) -> bool {
        let script = &self.script;
        let operations = self.seen.len() + self.writes.len() + script.commands.len();
        !script.needs_values
            && self.value_bytes() > script.command_bytes.max(SHORT_VALUES_BYTES)
            && operations <= self.machine.wire_limits.operations_max
            && self.work_bytes + script.work_bytes <= WORK_BYTES_MAX / 2
            && self.machine.next_command_rules() >= CommandRules::Whole
    }

    /// What the present script counts against the limits of its user: the keys that it used and changed, and their bytes.
    pub(crate) fn cost(&self) -> (usize, usize) {
        let key_lengths: Vec<usize> = self.script.pre_images.keys().chain(self.changed()).map(Vec::len).collect();
        let logged_bytes = if self.logs_commands() { self.script.command_bytes } else { self.value_bytes() };
        (key_lengths.len(), key_lengths.iter().sum::<usize>() + logged_bytes)
    }

    /// Takes back the changes of the present script.
    pub(crate) fn undo(&mut self) {
        self.script.undo.roll_back(&mut self.copies);
        self.script.commands.clear();
    }

    /// Ends the present script, and keeps its changes.
    pub(crate) fn keep(&mut self) {
        if self.logs_commands() {
            self.logged_bytes += self.script.command_bytes;
            self.work_bytes += self.script.work_bytes;
            self.writes.append(&mut self.script.commands);
        } else {
            self.logged_bytes += self.value_bytes();
            let mut writes = self.changed().map(|key| self.write_of(key)).collect();
            self.writes.append(&mut writes);
        }
        self.script = ScriptEffect::default();
    }

    /// The command that gives a changed key its present value and expiry time.
    fn write_of(&self, key: &[u8]) -> Operation {
        let Some(Content { value, expires_ms }) = self.copies.item(key).map(|item| item.content()) else {
            // `DEL` of an absent key is no write, and `WATCH` would miss it. A value that has long expired is one.
            let came_and_went = self.script.pre_images[key].version == 0;
            if came_and_went {
                return Operation::command(&[b"SET", key, b"", b"PXAT", b"1"]);
            }
            return Operation::command(&[b"DEL", key]);
        };
        let set_with = |option: &[u8], ms: u64| {
            Operation::command(&[b"SET", key, value, option, ms.max(1).to_string().as_bytes()])
        };
        match expires_ms {
            None => Operation::command(&[b"SET", key, value]),
            Some(due_ms) if self.absolute_expiry(key).is_some() => {
                set_with(b"PXAT", self.copies.offsets().to_clocks(due_ms))
            }
            Some(_) if expires_ms == self.script.pre_images[key].expires_ms => {
                Operation::command(&[b"SET", key, value, b"KEEPTTL"])
            }
            Some(due_ms) => set_with(b"PX", due_ms - self.copies.now_ms()),
        }
    }

    /// Whether the next script should get another request: this one is large, or that script might have to log a large
    /// value, because the key has an absolute expiry time.
    pub(crate) fn is_full(&self) -> bool {
        self.seen.len() + self.writes.len() >= self.machine.wire_limits.operations_max / 4
            || self.logged_bytes >= FULL_BYTES
            || self.work_bytes >= WORK_BYTES_MAX / 4
            || (self.work_bytes >= FULL_BYTES / 16 && !self.absolute_ms.is_empty())
    }

    /// The operations that reproduce the commands' effect, provided that no touched key has changed since. Empty if no
    /// key was touched.
    ///
    /// # Errors
    /// The scripts write more bytes, or use more keys, than one request may.
    pub fn finish(mut self) -> Result<Vec<Operation>, &'static str> {
        self.keep();
        if self.logged_bytes > self.machine.wire_limits.value_bytes_max.max(self.machine.answer_bytes_max) {
            return Err("ERR not done: the script changes too many bytes at once");
        }
        if self.seen.len() + self.writes.len() > self.machine.wire_limits.operations_max {
            return Err(
                "ERR not done: the script uses more keys than operations_max, where one that it changes counts twice",
            );
        }
        Ok(rules::request_of_scripts(self.seen, self.writes))
    }
}

/// The members in the reply to `SPOP`.
fn popped_members(replied: &[u8]) -> Vec<Vec<u8>> {
    let values = match Value::parse(replied) {
        Some(Value::List(values)) => values,
        single => Vec::from_iter(single),
    };
    values.into_iter().filter_map(|value| if let Value::Bytes(member) = value { Some(member) } else { None }).collect()
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::OperationRef;
    use ringraft_raft::GroupId;

    use super::*;
    use crate::limits::Limits;

    fn call(run: &mut DryRun<'_>, line: &str) -> String {
        let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
        let mut out = Vec::new();
        run.call(&reply::command(&words), &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_time_is_logged_in_the_form_in_which_the_script_gave_it() {
        let mut machine = StateMachine::new(GroupId(0), Limits::default());
        machine.store.set(b"a", Content { value: b"1", expires_ms: Some(9_000) }, 7);
        for (line, logged) in
            [("INCR a", "2 KEEPTTL"), ("PEXPIRE a 700", "1 PX 700"), ("SET a 3 pxat 7000", "3 PXAT 7000")]
        {
            let mut run = machine.dry_run(slots::slot(b"a"), 5_000);
            call(&mut run, line);
            let words: Vec<&[u8]> = ["SET", "a"].into_iter().chain(logged.split(' ')).map(str::as_bytes).collect();
            assert_eq!(run.finish().unwrap().last(), Some(&Operation::command(&words)), "{line}");
        }
    }

    #[test]
    fn commands_see_each_other_and_nobody_else_sees_them() {
        let mut machine = StateMachine::new(GroupId(0), Limits::default());
        machine.store.put(b"a", b"1", 7);
        machine.store.put(b"{a}gone", b"1", 8);
        let mut run = machine.dry_run(slots::slot(b"a"), 5_000);
        assert_eq!(call(&mut run, "INCR a"), ":2\r\n");
        assert_eq!(call(&mut run, "GET a"), "$1\r\n2\r\n");
        assert_eq!(call(&mut run, "GET {a}none"), "$-1\r\n");
        assert_eq!(call(&mut run, "DEL {a}gone"), ":1\r\n");
        assert_eq!(call(&mut run, "SET {a}new x PX 1000"), "+OK\r\n");
        for refused in ["GET b", "FLUSHALL", "FLUSHKEYS", "EVAL x 0", "GET", "HGET a f"] {
            assert!(call(&mut run, refused).starts_with('-'), "{refused}");
        }
        let operations = run.finish().unwrap();
        let lines: Vec<String> = operations
            .iter()
            .map(|operation| match operation.as_operation_ref() {
                OperationRef::Check { key, version } => format!("{} {version}", key.escape_ascii()),
                OperationRef::Command { text, .. } => {
                    let words = ringraft_net::redis::strings(text).unwrap();
                    words.map(|word| word.escape_ascii().to_string()).collect::<Vec<_>>().join(" ")
                }
                other => panic!("{other:?}"),
            })
            .collect();
        let expected = ["a 7", "{a}gone 8", "{a}new 0", "{a}none 0", "SET a 2", "DEL {a}gone", "SET {a}new x PX 1000"];
        assert_eq!(lines, expected);
        assert_eq!(machine.get(b"a"), Some(&b"1"[..]));
        assert!(machine.dry_run(0, 0).finish().unwrap().is_empty());
    }
}
