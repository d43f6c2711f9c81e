//! `EVAL`, `EVALSHA` and `SCRIPT`.
//!
//! ```text
//!   EVAL ──▶ run on copies of the keys ──▶ request: check their versions, set what changed ──▶ log ──▶ the reply of the script
//!             ▲                                                                  └──▶ a key has changed meanwhile
//!             └──────────────────────────────────────────────────────────────────────────────┘
//! ```
//! Only the leader runs a script, so Lua need not be deterministic, and a failed script has no effect.
//! Invariants: a script takes effect atomically, and only if the keys that it read are unchanged. It has the rights of
//! its client.

use std::collections::BTreeMap;

use ringraft_net::redis::commands::{self, Class};
use ringraft_net::redis::{Answer, Value, Words, reply};
use ringraft_net::slots;
use ringraft_net::wire::{Operation, OperationRef, Outcome};
use ringraft_raft::GroupId;
use ringraft_scripts::name_of;
use ringraft_wal::Disk;

use super::data::{DataRequest, script_keys};
use super::server::tell_time;
use super::table::{CommandAction, Eval, Here, find, refuse_part};
use super::{Destination, Next, RequestBatch};
use crate::group::Group;
use crate::ports::clients::{ConnectionId, Running, Then};
use crate::ports::io::Io;
use crate::shard::Shard;

/// Limit on the number of cached scripts.
const KNOWN_MAX: usize = 1_024;
/// Limit on the total bytes of cached scripts.
const KNOWN_BYTES_MAX: usize = 4 << 20;
/// Time budget for scripts per tick, so that heartbeats and other clients get to run. Overruns are paid off later.
const TICK_US: u64 = 4_000;
/// A script fails after this many attempts whose keys were changed concurrently.
const ATTEMPTS_MAX: u32 = 1_000;

/// The cache of scripts that clients have sent to this address. Clients resend a script that was evicted.
#[derive(Debug, Default)]
pub(in crate::shard) struct Known {
    scripts: BTreeMap<String, Vec<u8>>,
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
            self.scripts.insert(name.clone(), source.to_vec());
        }
        name
    }

    fn find(&self, name: &[u8]) -> Option<&Vec<u8>> {
        self.scripts.get(&String::from_utf8_lossy(name).to_lowercase())
    }
}

impl<D: Disk> Shard<D> {
    pub(super) fn eval(
        &mut self,
        connection: ConnectionId,
        eval: Eval,
        is_read_only: bool,
        words: &Words<'_>,
        batch: &mut RequestBatch,
    ) -> Next {
        if !self.io.clients.redis(connection).is_some_and(|client| client.is_idle()) {
            return Next::Waits;
        }
        if self.scripts_us > TICK_US {
            return Next::WaitsForTick;
        }
        let given = words.get(1).unwrap_or_default();
        let source = match eval {
            Eval::Text => Some(given.to_vec()),
            Eval::Name => self.scripts.find(given).cloned(),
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
            self.scripts.add(&source);
        }
        let slot = keys.first().map(|key| slots::slot(key));
        if keys.iter().any(|key| Some(slots::slot(key)) != slot) {
            self.refuse_command(connection, "CROSSSLOT Keys in request don't hash to the same slot");
            return Next::Taken;
        }
        let words = words.from(3).map(<[u8]>::to_vec).collect();
        let Some(slot) = slot else {
            let running = Running {
                source,
                words,
                keys: 0,
                is_read_only,
                group: GroupId(0),
                slot: 0,
                reply: Vec::new(),
                attempts: 0,
            };
            let (reply, time) = running.script(|script| {
                script.run(|words, out| {
                    if !answer_here(&self.io, words, out) {
                        reply::error(out, NO_KEYS);
                    }
                })
            });
            self.scripts_us += time.as_micros() as u64;
            self.end_script(connection, &reply);
            return Next::Taken;
        };
        let group = GroupId(slots::group_of_slot(slot, self.settings.groups));
        if let Some(next) = self.find_leader(connection, group, slot, false) {
            return next;
        }
        if !self.groups.get(group).is_some_and(Group::has_taken_over) {
            return Next::WaitsForTick;
        }
        let running =
            Running { source, words, keys: keys.len(), is_read_only, group, slot, reply: Vec::new(), attempts: 0 };
        self.attempt(connection, running, batch);
        Next::Taken
    }

    /// Runs a script, and submits its effects as a request.
    fn attempt(&mut self, connection: ConnectionId, mut running: Running, batch: &mut RequestBatch) {
        let Some(replica) = self.groups.get(running.group).filter(|replica| replica.has_taken_over()) else {
            return self.end_script(connection, &error("TRYAGAIN not done: another node leads the keys now"));
        };
        let (clients, mut trial) =
            (&self.io.clients, replica.state.machine().try_out(running.slot, replica.state.clock_ms(self.io.now())));
        let (reply, time) = running.script(|script| {
            script.run(|words, out| {
                if answer_here(&self.io, words, out) {
                    return;
                }
                let text = reply::command(words);
                if running.is_read_only && commands::parse(&text).is_some_and(|(command, _)| !command.reads()) {
                    return reply::error(out, "ERR Write commands are not allowed from read-only scripts.");
                }
                match clients.check(connection, [OperationRef::Command { group: None, text: &text }]) {
                    Ok(()) => trial.call(&text, out),
                    Err(Outcome::BadRequest { message } | Outcome::Unavailable { message }) => {
                        reply::error(out, &format!("NOPERM {message}"));
                    }
                    Err(_) => reply::error(out, "NOPERM"),
                }
            })
        });
        let finished = trial.finish();
        self.scripts_us += time.as_micros() as u64;
        let failed = matches!(Value::parse(&reply), Some(Value::Error(_)));
        // Even an error result is valid only if the keys read are unchanged: this node may no longer be the leader.
        let counts = |operation: &Operation| !failed || matches!(operation, Operation::Check { .. });
        let operations: Vec<Operation> = match finished {
            Ok(operations) => operations.into_iter().filter(counts).collect(),
            Err(text) => return self.end_script(connection, &error(text)),
        };
        if operations.is_empty() {
            return self.end_script(connection, &reply);
        }
        running.reply = reply;
        let operations = operations.iter().map(Operation::as_operation_ref).collect();
        let asked = DataRequest { operations, class: Class::Exchange, answer: Answer::Transaction };
        self.begin(connection, Destination { group: running.group, slot: running.slot }, &asked, Then::Script, batch);
        if let Some(client) = self.io.clients.redis(connection) {
            client.running = Some(running);
        }
    }

    fn end_script(&mut self, connection: ConnectionId, text: &[u8]) {
        let Some(client) = self.io.clients.redis(connection) else { return };
        let (mut out, version) = (Vec::new(), client.version);
        reply::translated(&mut out, text, version);
        self.io.clients.reply_redis(connection, out);
    }

    /// At the end of a turn, reruns the scripts whose keys had changed.
    pub(in crate::shard) fn repeat_scripts(&mut self) {
        for connection in std::mem::take(&mut self.io.clients.outrun) {
            if self.scripts_us > TICK_US {
                self.io.clients.outrun.push(connection); // retry at a later tick
                continue;
            }
            let running = self.io.clients.redis(connection).and_then(|client| client.running.take());
            let Some(mut running) = running else { continue };
            running.attempts += 1;
            if running.attempts == ATTEMPTS_MAX {
                let text = "TRYAGAIN not done: other clients change the keys of the script all the time";
                self.end_script(connection, &error(text));
                continue;
            }
            let mut batch = RequestBatch::default();
            self.attempt(connection, running, &mut batch);
            self.request_all(connection, batch);
            self.io.more_work = true;
        }
    }

    /// Adds one tick's time budget for scripts.
    pub(in crate::shard) fn tick_scripts(&mut self) {
        self.scripts_us = self.scripts_us.saturating_sub(TICK_US);
    }

    /// `SCRIPT LOAD script`, `SCRIPT EXISTS name ...`, `SCRIPT FLUSH`
    pub(super) fn tell_scripts(&mut self, words: &Words<'_>, out: &mut Vec<u8>) {
        match (words.get(1).unwrap_or_default().to_ascii_uppercase().as_slice(), words.len()) {
            // Compiling is slow, so errors are reported only when the script is run.
            (b"LOAD", 3) => reply::bulk(out, self.scripts.add(words.get(2).unwrap_or_default()).as_bytes()),
            (b"EXISTS", 3..) => {
                reply::array(out, words.len() - 2);
                words.from(2).for_each(|name| reply::integer(out, self.scripts.find(name).is_some().into()));
            }
            (b"FLUSH", _) => {
                self.scripts = Known::default();
                reply::simple(out, "OK");
            }
            (b"KILL", 2) => reply::error(out, "NOTBUSY No scripts in execution right now."),
            (other, _) => refuse_part("SCRIPT", other, out),
        }
    }
}

const NO_KEYS: &str = "ERR Script attempted to access a non local key in a cluster node: name its keys";

/// Answers a script's call that is invalid or needs no keys. Returns whether it answered.
fn answer_here<D: Disk>(io: &Io<D>, words: &[&[u8]], out: &mut Vec<u8>) -> bool {
    let command = words.first().and_then(|name| find(name));
    match command.map(|command| (command.action, command.takes(words.len()))) {
        None if words.is_empty() => {
            reply::error(out, "ERR Please specify at least one argument for this redis.call() call");
        }
        None => reply::error(out, "ERR Unknown command called from script"),
        Some((_, false)) => reply::error(out, "ERR Wrong number of args calling command from script"),
        Some((CommandAction::Keys(_), _)) => return false,
        Some((CommandAction::Here(Here::Time), _)) => tell_time(io, out),
        Some((CommandAction::Here(Here::Ping), _)) if words.len() == 1 => reply::simple(out, "PONG"),
        Some((CommandAction::Here(Here::Ping | Here::Echo), _)) => reply::bulk(out, words[1]),
        Some(_) => reply::error(out, "ERR This Redis command is not allowed from script"),
    }
    true
}

fn error(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    reply::error(&mut out, text);
    out
}
