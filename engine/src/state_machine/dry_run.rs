//! Runs the commands of scripts on copies of the keys, to find their effect before anything is logged.
//!
//! ```text
//!   command ──▶ its keys are copied ──▶ carried out on the copies ──▶ ... ──▶ check the versions that were copied, set what changed
//! ```
//! Several scripts can share a dry run. Each sees what those before it have kept.
//! Invariant: a request built from [`DryRun::finish`] has the effect of the kept commands, or no effect: it first checks
//! the version of every key that any command touched. A time to live stays relative in it, so that no change of the
//! clocks before the request is applied can shorten it.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, commands, reply, strings};
use ringraft_net::slots;
use ringraft_net::wire::Operation;

use super::commands::{self as carried, Keyspace};
use super::store::{Content, Store};
use super::{AHEAD_KEY, RESERVED, StateMachine};

/// The base version of changed copies. No log position gets this high.
const CHANGED: u64 = 1 << 63;
/// No further script joins a dry run that writes this many bytes of values.
const FULL_BYTES: usize = 256 << 10;

/// What a copy was before the present script could change it.
#[derive(Debug)]
struct PreImage {
    value: Vec<u8>,
    expires_ms: Option<u64>,
    /// 0 if the key was absent.
    version: u64,
}

/// Commands of one or several scripts.
#[derive(Debug)]
pub struct DryRun<'a> {
    machine: &'a StateMachine,
    copies: Store,
    /// The keys that were touched, with their versions.
    seen: BTreeMap<Vec<u8>, u64>,
    /// The keys that the present script has touched, and what those were that it may have changed.
    pre_images: BTreeMap<Vec<u8>, Option<PreImage>>,
    /// The keys for which the present script has named an absolute time.
    absolute: BTreeSet<Vec<u8>>,
    /// The changes of the scripts before it.
    writes: Vec<Operation>,
    /// The bytes of the values in `writes`.
    value_bytes: usize,
    slot: u16,
    changes: u64,
    written_bytes: usize,
}

impl StateMachine {
    /// Starts a dry run of commands on the keys of one slot. `now_ms` is the time of the log now.
    #[must_use]
    pub fn dry_run(&self, slot: u16, now_ms: u64) -> DryRun<'_> {
        let mut copies = Store::new();
        copies.tell_time(now_ms.max(self.store.now_ms()));
        if let Some(ahead) = self.store.get(AHEAD_KEY) {
            copies.put(AHEAD_KEY, ahead, 0);
        }
        let (seen, pre_images, absolute, writes) = Default::default();
        DryRun {
            machine: self,
            copies,
            seen,
            pre_images,
            absolute,
            writes,
            value_bytes: 0,
            slot,
            changes: 0,
            written_bytes: 0,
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

    fn carry_out(&mut self, text: &[u8], out: &mut Vec<u8>) -> Result<(), &'static str> {
        let Some((command, _)) = commands::parse(text) else {
            return Err("ERR unknown command, or wrong number of arguments, in a script");
        };
        if command.is_about_group() || command.verb == Verb::Watch {
            return Err("ERR This Redis command is not allowed from script");
        }
        let limits = &self.machine.wire_limits;
        let is_option = |word: &[u8]| word.eq_ignore_ascii_case(b"EXAT") || word.eq_ignore_ascii_case(b"PXAT");
        let names_time = matches!(command.verb, Verb::ExpireAt | Verb::PExpireAt)
            || strings(text).into_iter().flatten().skip(2).any(is_option);
        for key in commands::keys(text) {
            if slots::slot(key) != self.slot {
                return Err("ERR Script attempted to access a non local key in a cluster node");
            }
            if key.is_empty() || key.len() > limits.key_bytes_max || key.starts_with(RESERVED) {
                return Err("ERR a script used a key that no client can use");
            }
            if !self.seen.contains_key(key) {
                if let Some(item) = self.machine.store.item(key) {
                    self.copies.set(key, item.content(), self.machine.store.version(key));
                }
                // A key that is due has no version: the log gets the time before it gets this request.
                self.seen.insert(key.to_vec(), self.copies.version(key));
            }
            self.absolute.extend(names_time.then(|| key.to_vec()));
            let pre_image = self.pre_images.entry(key.to_vec()).or_default();
            if !command.reads() && pre_image.is_none() {
                let content = self.copies.item(key).map_or(Content::lasting(&[]), |item| item.content());
                let (value, version) = (content.value.to_vec(), self.copies.version(key));
                *pre_image = Some(PreImage { value, expires_ms: content.expires_ms, version });
            }
        }
        self.changes += 1;
        let mut keys = Keyspace {
            store: &mut self.copies,
            recent: &mut None,
            version: CHANGED | self.machine.last_applied() << 20 | self.changes, // seeds random choices
            value_bytes_max: limits.value_bytes_max,
            reply_bytes_max: self.machine.answer_bytes_max,
            write_bytes_left: limits.value_bytes_max,
            written_bytes: &mut self.written_bytes,
        };
        let mut replied = Vec::new();
        carried::write(&mut keys, text, &mut replied);
        reply::translated(out, &replied, Version::Two);
        Ok(())
    }

    /// The keys that the present script has changed.
    fn changed(&self) -> impl Iterator<Item = &Vec<u8>> {
        let versions = self.pre_images.iter().filter_map(|(key, image)| Some((key, image.as_ref()?.version)));
        versions.filter(|(key, version)| self.copies.version(key) != *version).map(|(key, _)| key)
    }

    /// The operations that the present script would need in a request of its own, and their bytes.
    pub(crate) fn cost(&self) -> (usize, usize) {
        let checks = self.pre_images.keys().map(Vec::len);
        let writes = self.changed().map(|key| key.len() + self.copies.get(key).map_or(0, <[u8]>::len));
        checks.chain(writes).fold((0, 0), |(count, sum), bytes| (count + 1, sum + bytes))
    }

    /// Takes back the changes of the present script.
    pub(crate) fn undo(&mut self) {
        for (key, pre_image) in &mut self.pre_images {
            _ = match pre_image.take() {
                None => false,
                Some(PreImage { version: 0, .. }) => self.copies.delete(key),
                Some(PreImage { value, expires_ms, version }) => {
                    self.copies.set(key, Content { value: &value, expires_ms }, version)
                }
            };
        }
    }

    /// Ends the present script, and keeps its changes. They stay apart from those of the next one, for watches.
    pub(crate) fn keep(&mut self) {
        let (mut writes, mut value_bytes) = (std::mem::take(&mut self.writes), self.value_bytes);
        for key in self.changed() {
            let Some(Content { value, expires_ms }) = self.copies.item(key).map(|item| item.content()) else {
                writes.push(Operation::command(&[b"DEL", key]));
                continue;
            };
            value_bytes += value.len();
            let set_with = |option: &[u8], ms: u64| {
                Operation::command(&[b"SET", key, value, option, ms.max(1).to_string().as_bytes()])
            };
            let before_ms = self.pre_images[key].as_ref().and_then(|before| before.expires_ms);
            writes.push(match expires_ms {
                None => Operation::command(&[b"SET", key, value]),
                Some(_) if expires_ms == before_ms => Operation::command(&[b"SET", key, value, b"KEEPTTL"]),
                Some(due_ms) if self.absolute.contains(key) => {
                    set_with(b"PXAT", self.copies.offsets().to_clocks(due_ms))
                }
                Some(due_ms) => set_with(b"PX", due_ms - self.copies.now_ms()),
            });
        }
        self.absolute.clear();
        (self.writes, self.value_bytes) = (writes, value_bytes);
        self.pre_images.clear();
    }

    /// Whether the request is so large that the next script should get another one.
    pub(crate) fn is_full(&self) -> bool {
        self.seen.len() + self.writes.len() >= self.machine.wire_limits.operations_max / 4
            || self.value_bytes >= FULL_BYTES
    }

    /// The operations that reproduce the commands' effect, provided that no touched key has changed since. Empty if no
    /// key was touched.
    ///
    /// # Errors
    /// They write more bytes, or use more keys, than one request may.
    pub fn finish(mut self) -> Result<Vec<Operation>, &'static str> {
        self.keep();
        if self.value_bytes > self.machine.wire_limits.value_bytes_max.max(self.machine.answer_bytes_max) {
            return Err("ERR not done: the script changes too many bytes at once");
        }
        if self.seen.len() + self.writes.len() > self.machine.wire_limits.operations_max {
            return Err(
                "ERR not done: the script uses more keys than operations_max, where one that it changes counts twice",
            );
        }
        let checks = self.seen.into_iter().map(|(key, version)| Operation::Check { key, version });
        Ok(checks.chain(self.writes).collect())
    }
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
