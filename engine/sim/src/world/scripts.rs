//! A Redis client that runs Lua scripts, and plain commands on the same key, each on a new connection.
//!
//! The set is larger than the commands that change it, so the leader logs the commands of a script, not its values.
//! `checkers/scripts.rs` judges the replies.

use std::collections::BTreeMap;

use ringraft_net::redis::{Value, reply};
use ringraft_net::slots;

use super::World;
use crate::checkers::Checked;
use crate::checkers::scripts::{POISON, PREFIX};
use crate::events::Event;
use crate::nemesis::FaultTarget;
use crate::network::{Delivery, LinkId, Party, Side};
use crate::plan::RunPlan;
use crate::random::Random;

/// The mean interval between two calls, in microseconds.
const STEP_US: u64 = 10_000;
/// With more open connections than this, the client closes its oldest one.
const OPEN_MAX: usize = 8;

/// The keys are the counter and the set. The arguments are a new member, and what to add before it fails, or 0.
const SCRIPT: &str = "
local count, drawn = redis.call('INCR', KEYS[1]), false
redis.call('SADD', KEYS[2], ARGV[1])
if redis.call('SCARD', KEYS[2]) > 30 then drawn = redis.call('SPOP', KEYS[2]) end
if ARGV[2] ~= '0' then
    redis.call('INCRBY', KEYS[1], ARGV[2])
    return redis.error_reply('ERR as planned')
end
return {count, drawn}";

struct Call {
    command: Vec<u8>,
    /// The highest count that was known when the call began.
    highest: u64,
    received: Vec<u8>,
}

/// The open calls of that client.
pub(crate) struct ScriptClient {
    random: Random,
    open: BTreeMap<LinkId, Call>,
    calls: u64,
}

impl ScriptClient {
    pub(super) fn new(plan: &RunPlan) -> Self {
        Self { random: Random::stream(plan.seed, "scripts"), open: BTreeMap::new(), calls: 0 }
    }

    pub(super) fn has_link(&self, link: LinkId) -> bool {
        self.open.contains_key(&link)
    }

    /// A plain increment, a script that fails, or one that succeeds.
    fn next_command(&mut self) -> Vec<u8> {
        self.calls += 1;
        let [counter, set] = ["count", "set"].map(|name| format!("{PREFIX}{name}"));
        let poison = match self.random.below(10) {
            0..=3 => return reply::command(&[b"INCR", counter.as_bytes()]),
            4 => POISON,
            _ => 0,
        };
        let (member, poison) = (format!("{:060}", self.calls), poison.to_string());
        reply::command(&["EVAL", SCRIPT, "2", &counter, &set, &member, &poison].map(str::as_bytes))
    }
}

impl World {
    /// Dials the leader of the keys for another call.
    pub(super) fn scripts_step(&mut self) {
        while self.scripts.open.len() > if self.clients_active { OPEN_MAX } else { 0 }
            && let Some((&oldest, _)) = self.scripts.open.first_key_value()
        {
            self.close_script_call(oldest);
        }
        if !self.clients_active {
            return;
        }
        self.events.after(1 + self.scripts.random.waiting_us(STEP_US), Event::Scripts);

        let group = slots::group_of_key(PREFIX.as_bytes(), self.plan.groups);
        let (node, shard) = (self.aim(FaultTarget::Leader(group)), slots::shard_of_group(group, self.plan.shards));
        let acceptor = Party::Shard { node, incarnation: 0, shard: shard.into() };
        let (link, due) = self.network.dial(Party::Client { client: 1, generation: 0 }, acceptor, self.now_us());
        let (command, highest) = (self.scripts.next_command(), self.checkers.scripts.highest());
        self.scripts.open.insert(link, Call { command, highest, received: Vec::new() });
        self.due(due);
    }

    /// Handles network input for a call.
    pub(super) fn script_part(&mut self, link: LinkId, part: Delivery) -> Checked {
        let now_us = self.now_us();
        let Some(call) = self.scripts.open.get_mut(&link) else { return Ok(()) };
        match part {
            Delivery::Open | Delivery::Opened => {
                let due = self.network.send(link, Side::Dialer, std::mem::take(&mut call.command), now_us);
                self.due(due);
            }
            Delivery::Bytes(bytes) => {
                call.received.extend(bytes);
                let Some(replied) = Value::parse(&call.received) else { return Ok(()) };
                if let Some((count, member)) = count_and_member(&replied) {
                    self.checkers.scripts.on_reply(call.highest, count, member)?;
                }
                self.close_script_call(link);
            }
            Delivery::End => self.close_script_call(link),
        }
        Ok(())
    }

    fn close_script_call(&mut self, link: LinkId) {
        self.scripts.open.remove(&link);
        let due = self.network.leave(link, Side::Dialer, self.events.now_us());
        self.due(due);
    }
}

/// What a reply shows; `None` for an error.
fn count_and_member(replied: &Value) -> Option<(u64, Option<&str>)> {
    let parts = if let Value::List(parts) = replied { parts } else { std::slice::from_ref(replied) };
    match parts {
        [Value::Integer(count), Value::Bytes(member)] => Some((count.unsigned_abs(), std::str::from_utf8(member).ok())),
        [Value::Integer(count), ..] => Some((count.unsigned_abs(), None)),
        _ => None,
    }
}
