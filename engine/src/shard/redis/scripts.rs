//! `EVAL`, `EVALSHA` and `SCRIPT`: a script is looked up, checked and queued. `script_runs.rs` runs it.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringraft_net::redis::{Words, reply};
use ringraft_net::slots;
use ringraft_scripts::{SOURCE_BYTES_MAX, name_of};

use super::connection::{Connection, Next};
use super::data::{SlotError, script_keys};
use super::script_runs::follow_script;
use super::table::{Eval, refuse_part};
use crate::group::Group;
use crate::shard::requests::lanes::ScriptCall;

/// The length of a script's name: a SHA-1 in hexadecimal digits.
const NAME_BYTES: usize = 40;
const NO_SCRIPT: &str = "NOSCRIPT No matching script. Please use EVAL.";
/// Limit on the number of cached scripts of each kind.
/// Scripts of `SCRIPT LOAD` have a cache of their own, which `EVAL` does not fill. Each drops its least recently used first.
const KNOWN_MAX: usize = 1_024;
/// Limit on their total bytes.
const KNOWN_BYTES_MAX: usize = 4 << 20;

/// A cache of scripts that evicts the least recently used one.
#[derive(Debug, Default)]
struct KnownScripts {
    /// By name: the source, and the number of its last use.
    scripts: BTreeMap<String, (Rc<[u8]>, u64)>,
    bytes: usize,
    uses: u64,
}

impl KnownScripts {
    fn add(&mut self, name: &str, source: &[u8]) {
        // Store at most one byte beyond the limit. That is enough to refuse the script when it runs, and evicts fewer
        // others.
        let source = &source[..source.len().min(SOURCE_BYTES_MAX + 1)];
        if self.find(name).is_some() {
            return;
        }
        while self.scripts.len() >= KNOWN_MAX || self.bytes + source.len() > KNOWN_BYTES_MAX {
            let oldest = self.scripts.iter().min_by_key(|(_, (_, used))| *used).map(|(name, _)| name.clone());
            let Some((gone, _)) = oldest.and_then(|name| self.scripts.remove(&name)) else { break };
            self.bytes -= gone.len();
        }
        self.bytes += source.len();
        self.scripts.insert(name.to_owned(), (source.into(), self.uses));
    }

    fn find(&mut self, name: &str) -> Option<Rc<[u8]>> {
        self.uses += 1;
        let (source, used) = self.scripts.get_mut(name)?;
        *used = self.uses;
        Some(Rc::clone(source))
    }
}

/// The scripts that clients have sent to this address. Those of `EVAL` never displace those of `SCRIPT LOAD`.
#[derive(Debug, Default)]
pub(super) struct ScriptCache {
    loaded: KnownScripts,
    evaluated: KnownScripts,
}

impl ScriptCache {
    fn find(&mut self, name: &[u8]) -> Option<Rc<[u8]>> {
        let name = String::from_utf8_lossy(name).to_lowercase();
        self.loaded.find(&name).or_else(|| self.evaluated.find(&name))
    }

    /// Checks a script, and sends it to the queue (lane) of its slot. As in Valkey, a redirection comes before the
    /// cache lookup. Otherwise a client that got `NOSCRIPT` from a former leader would load the script there, and then
    /// miss it on the current leader.
    pub(super) fn eval(
        &mut self,
        client: &mut Connection<'_>,
        eval: Eval,
        name: &'static str,
        words: &Words<'_>,
    ) -> Next {
        let is_read_only = name.ends_with("_ro");
        let keys = script_keys(words);
        let mut key_slots = keys.iter().flatten().map(|key| slots::slot(key));
        let slot = key_slots.next();
        if let Some(slot) = slot {
            let is_common = key_slots.all(|other| other == slot);
            if let Some(next) = client.route(if is_common { Ok(slot) } else { Err(SlotError::CrossSlot) }) {
                return next;
            }
        }
        if client.session.transaction.is_some() {
            return client.refuse("ERR a transaction has no scripts: a script is one already");
        }
        let given = words.get(1).unwrap_or_default();
        let keys = match keys {
            Ok(keys) => keys,
            Err(_) if eval == Eval::Name && given.len() != NAME_BYTES => return client.refuse(NO_SCRIPT),
            Err(text) => return client.refuse(text),
        };
        let source = match eval {
            Eval::Text => Some(given.into()),
            Eval::Name => self.find(given),
        };
        let Some(source) = source else { return client.refuse(NO_SCRIPT) };
        if let Some(next) = client.follow_failure() {
            return next;
        }
        let replica = slot.and_then(|slot| client.shard.groups.get(client.shard.group_of(slot)));
        if !replica.is_none_or(Group::has_taken_over) {
            return Next::WaitsForTick;
        }
        let bytes = words.text().len() + source.len();
        let Some(requester) = client.begin_script(slot, bytes) else { return Next::Waits };
        if eval == Eval::Text {
            self.evaluated.add(&name_of(&source), &source);
        }
        let call = ScriptCall {
            requester,
            command: name,
            lane: slot,
            is_pipelined: client.pipelines_script(slot),
            number: 0,
            arrived_us: client.shard.now.clock_us,
            bytes,
            source,
            words: words.from(3).map(<[u8]>::to_vec).collect(),
            keys: keys.len(),
            is_read_only,
            reply: Vec::new(),
            losses: 0,
            is_alone: false,
            logs_values: false,
            is_charged: false,
        };
        if let Some(pick) = client.shard.clients.traffic.pick(0, call.arrived_us) {
            follow_script(&call, pick, client.shard.clients);
        }
        client.batch.push_script(call);
        Next::Taken
    }

    /// `SCRIPT LOAD script`, `SCRIPT EXISTS name ...`, `SCRIPT FLUSH`
    pub(super) fn answer(&mut self, client: &mut Connection<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
        match (words.get(1).unwrap_or_default().to_ascii_uppercase().as_slice(), words.len()) {
            // Compiling is slow, so errors are reported only when the script is run.
            (b"LOAD", 3) => {
                let source = words.get(2).unwrap_or_default();
                let name = name_of(source);
                self.loaded.add(&name, source);
                reply::bulk(out, name.as_bytes());
            }
            (b"EXISTS", 3..) => {
                reply::array(out, words.len() - 2);
                words.from(2).for_each(|name| reply::integer(out, self.find(name).is_some().into()));
            }
            (b"FLUSH", _) => {
                if client.confirm_operator("flush the scripts", out) {
                    *self = Self::default();
                }
            }
            (b"KILL", 2) => reply::error(out, "NOTBUSY No scripts in execution right now."),
            (other, _) => refuse_part("SCRIPT", other, out),
        }
    }
}
