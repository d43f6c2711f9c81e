//! `EVAL`, `EVALSHA` and `SCRIPT`: a script is looked up, checked and queued. `script_runs.rs` runs it.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringraft_net::redis::{Words, reply};
use ringraft_net::slots;
use ringraft_raft::GroupId;
use ringraft_scripts::{Interpreter, name_of};
use ringraft_wal::Disk;

use super::Next;
use super::data::script_keys;
use super::lanes::{Lanes, ScriptCall};
use super::script_time::ScriptTime;
use super::table::{Eval, refuse_part};
use crate::group::Group;
use crate::ports::clients::ConnectionId;
use crate::shard::Shard;

/// Limit on the number of cached scripts.
const KNOWN_MAX: usize = 1_024;
/// Limit on the total bytes of cached scripts.
const KNOWN_BYTES_MAX: usize = 4 << 20;

/// The scripts of the Redis clients of one shard.
#[derive(Debug, Default)]
pub(in crate::shard) struct Scripts {
    known: Known,
    pub(super) lanes: Lanes,
    pub(super) time: ScriptTime,
    pub(super) interpreter: Interpreter,
    /// This many lanes at the head of `lanes.ready` have paused their groups.
    pub(super) pausing: usize,
}

impl Scripts {
    pub(in crate::shard) fn are_answered(&self) -> bool {
        self.lanes.is_empty()
    }

    /// Notes that the shard works for a client that runs no script.
    #[inline]
    pub(in crate::shard) fn note_others(&mut self, now_us: u64) {
        self.time.others_at_us = now_us;
    }
}

/// The cache of scripts that clients have sent to this address. Clients resend a script that was evicted.
#[derive(Debug, Default)]
struct Known {
    scripts: BTreeMap<String, Rc<[u8]>>,
    bytes: usize,
}

impl Known {
    fn add(&mut self, source: &[u8]) -> String {
        let name = name_of(source);
        if !self.scripts.contains_key(&name) {
            if self.scripts.len() >= KNOWN_MAX || self.bytes + source.len() > KNOWN_BYTES_MAX {
                *self = Self::default();
            }
            self.bytes += source.len();
            self.scripts.insert(name.clone(), source.into());
        }
        name
    }

    fn find(&self, name: &[u8]) -> Option<&Rc<[u8]>> {
        self.scripts.get(&String::from_utf8_lossy(name).to_lowercase())
    }
}

impl<D: Disk> Shard<D> {
    pub(super) fn eval(&mut self, connection: ConnectionId, eval: Eval, is_read_only: bool, words: &Words<'_>) -> Next {
        if !self.io.clients.redis(connection).is_some_and(|client| client.is_idle()) {
            return Next::Waits;
        }
        if self.scripts.lanes.is_full() {
            return Next::WaitsForTick;
        }
        let given = words.get(1).unwrap_or_default();
        let source = match eval {
            Eval::Text => Some(given.into()),
            Eval::Name => self.scripts.known.find(given).cloned(),
        };
        let found = source.ok_or("NOSCRIPT No matching script. Please use EVAL.");
        let (source, keys) = match found.and_then(|source| Ok((source, script_keys(words)?))) {
            Ok(found) => found,
            Err(text) => {
                self.refuse_command(connection, text);
                return Next::Taken;
            }
        };
        if eval == Eval::Text {
            self.scripts.known.add(&source);
        }
        let slot = keys.first().map(|key| slots::slot(key));
        if keys.iter().any(|key| Some(slots::slot(key)) != slot) {
            self.refuse_command(connection, "CROSSSLOT Keys in request don't hash to the same slot");
            return Next::Taken;
        }
        if let Some(slot) = slot {
            let group = GroupId(slots::group_of_slot(slot, self.settings.groups));
            if let Some(next) = self.find_leader(connection, group, slot, false) {
                return next;
            }
            if !self.groups.get(group).is_some_and(Group::has_taken_over) {
                return Next::WaitsForTick;
            }
        }
        let call = ScriptCall {
            connection,
            bytes: words.text().len() + source.len(),
            source,
            words: words.from(3).map(<[u8]>::to_vec).collect(),
            keys: keys.len(),
            is_read_only,
            reply: Vec::new(),
            losses: 0,
            is_alone: false,
        };
        self.scripts.lanes.push(slot, call);
        self.io.clients.redis(connection).into_iter().for_each(|client| client.awaits_script = true);
        self.io.more_work = true;
        Next::Taken
    }

    /// `SCRIPT LOAD script`, `SCRIPT EXISTS name ...`, `SCRIPT FLUSH`
    pub(super) fn tell_scripts(&mut self, connection: ConnectionId, words: &Words<'_>, out: &mut Vec<u8>) {
        let known = &mut self.scripts.known;
        match (words.get(1).unwrap_or_default().to_ascii_uppercase().as_slice(), words.len()) {
            // Compiling is slow, so errors are reported only when the script is run.
            (b"LOAD", 3) => reply::bulk(out, known.add(words.get(2).unwrap_or_default()).as_bytes()),
            (b"EXISTS", 3..) => {
                reply::array(out, words.len() - 2);
                words.from(2).for_each(|name| reply::integer(out, known.find(name).is_some().into()));
            }
            (b"FLUSH", _) => {
                if self.confirm_operator(connection, "flush the scripts", out) {
                    self.scripts.known = Known::default();
                }
            }
            (b"KILL", 2) => reply::error(out, "NOTBUSY No scripts in execution right now."),
            (other, _) => refuse_part("SCRIPT", other, out),
        }
    }
}
