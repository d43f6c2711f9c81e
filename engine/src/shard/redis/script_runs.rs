//! Runs the queued scripts of a slot, and turns their effects into one request.
//!
//! ```text
//!   lane ──▶ each script runs on copies of the keys ──▶ request: check their versions, set what changed ──▶ log ──▶ the replies
//!     ▲                                                                            └──▶ another write has changed a key
//!     └── the group pauses until its entries are applied, and then takes this request first ◀──┘
//! ```
//! Only the leader runs a script, so Lua need not be deterministic, and a failed script has no effect.
//! Invariants: a script takes effect atomically, and only if the keys that it read are unchanged. Even its error is told
//! only then, because this node may no longer lead. It has the rights of its client. Other writes outrun it at most once,
//! unless a key expires or the leader changes.

use ringraft_net::redis::{Value, commands, error_of, reply, respell};
use ringraft_net::slots;
use ringraft_net::wire::{Consistency, Operation, OperationRef, Outcome, OutcomeRef, RequestRef};
use ringraft_raft::GroupId;
use ringraft_scripts::{Interpreter, Script};
use ringraft_wal::Disk;

use super::RequestBatch;
use super::lanes::{LaneId, ScriptCall};
use super::table::{CommandAction, Here, find};
use super::time::ToldTime;
use crate::metrics::record::Rejection;
use crate::ports::clients::{Clients, ConnectionId, Path, Requester};
use crate::ports::io::Io;
use crate::shard::Shard;
use crate::state_machine::Trial;

/// A script fails after this many runs whose keys were changed concurrently.
const LOSSES_MAX: u32 = 100;
/// No further script joins a request while this many bytes of replies wait for it.
const REPLY_BYTES_MAX: usize = 1 << 20;

impl<D: Disk> Shard<D> {
    /// At the start of a turn, runs scripts while there is time for them. Their requests join the turn's commit round.
    pub(in crate::shard) fn run_scripts(&mut self) {
        self.answer_scripts();
        if self.scripts.lanes.ready.is_empty() {
            return;
        }
        self.scripts.time.pay(self.io.now_us, self.settings.consensus.tick_us);
        // A lane that has paused its group goes on in any case: otherwise busy lanes could keep it waiting for ever.
        let (mut is_owed, mut pausing) = (std::mem::take(&mut self.scripts.pausing) > 0, Vec::new());
        while (std::mem::take(&mut is_owed) || self.scripts.time.is_left())
            && let Some(lane) = self.scripts.lanes.ready.pop_front()
        {
            let has_lost = self.scripts.lanes.first(lane).is_some_and(|call| call.losses > 0);
            let replica = self.group_of(lane).and_then(|group| self.groups.get_mut(group));
            match replica.filter(|replica| has_lost && replica.writes.open().proposed > 0) {
                Some(replica) => {
                    replica.writes.pause();
                    pausing.push(lane);
                }
                None => self.run_lane(lane, has_lost),
            }
        }
        self.scripts.pausing = pausing.len();
        pausing.into_iter().rev().for_each(|lane| self.scripts.lanes.ready.push_front(lane));
    }

    /// At the end of a turn, answers the scripts that it has applied, and asks for another turn if more can run.
    pub(in crate::shard) fn end_script_turn(&mut self) {
        self.answer_scripts();
        let (ready, pausing) = (&self.scripts.lanes.ready, self.scripts.pausing);
        let is_settled = |lane: &LaneId| {
            let replica = self.group_of(*lane).and_then(|group| self.groups.get(group));
            replica.is_none_or(|replica| replica.writes.open().proposed == 0)
        };
        self.io.more_work |=
            ready.iter().take(pausing).any(is_settled) || ready.len() > pausing && self.scripts.time.is_left();
    }

    /// When scripts that have used up their time go on.
    pub(in crate::shard) fn script_alarm_us(&self) -> Option<u64> {
        self.scripts.time.alarm_us().filter(|_| !self.scripts.lanes.ready.is_empty())
    }

    fn group_of(&self, lane: LaneId) -> Option<GroupId> {
        lane.map(|slot| GroupId(slots::group_of_slot(slot, self.settings.groups)))
    }

    /// Runs the first scripts of a lane, and submits their effects. `goes_first` puts them before all queued writes.
    fn run_lane(&mut self, lane: LaneId, goes_first: bool) {
        let group = self.group_of(lane);
        let (calls, finished) = self.try_scripts(lane);
        let (slot, operations) = match (lane, finished) {
            (Some(slot), Ok(operations)) if !operations.is_empty() => (slot, operations),
            (_, Ok(_)) => return self.end_scripts(lane, calls, &Value::List(Vec::new())),
            (_, Err(text)) => return self.end_scripts(lane, calls, &Value::Error(text.into())),
        };
        self.scripts.lanes.begin_flight(lane, calls);
        let operations: Vec<_> = operations.iter().map(Operation::as_operation_ref).collect();
        let (mut batch, consistency) = (RequestBatch::default(), Consistency::Linearizable);
        RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations: &operations }
            .append_to(&mut batch.bytes);
        batch.requests.push((batch.bytes.len(), slot.into(), Path::Log));
        self.request_all(ConnectionId::SCRIPTS, batch);
        if let Some(replica) = group.filter(|_| goes_first).and_then(|group| self.groups.get_mut(group)) {
            replica.writes.prefer(Requester { connection: ConnectionId::SCRIPTS, correlation: slot.into() });
        }
    }

    /// Runs as many scripts of a lane as one request and the time allow, at least one. Returns them and their effects.
    fn try_scripts(&mut self, lane: LaneId) -> (Vec<ScriptCall>, Result<Vec<Operation>, &'static str>) {
        let now = self.io.now();
        let replica = self.group_of(lane).and_then(|group| self.groups.get(group));
        let state = replica.filter(|replica| replica.has_taken_over()).map(|replica| &replica.state);
        let mut trial = lane.zip(state).map(|(slot, state)| state.machine().try_out(slot, state.clock_ms(now)));
        let (lanes, mut calls, mut reply_bytes) = (&mut self.scripts.lanes, Vec::new(), 0);
        if lane.is_some() && trial.is_none() {
            return (lanes.pop(lane).into_iter().collect(), Err("TRYAGAIN not done: another node leads the keys now"));
        }
        while let Some(mut call) = lanes.pop(lane) {
            let is_alone = call.is_alone;
            if self.io.clients.is_open(call.connection) {
                let mut host = ScriptHost { io: &mut self.io, time: &mut self.told_time, trial: trial.as_mut() };
                self.scripts.time.spend(host.run(&mut self.scripts.interpreter, &mut call));
                if host.settle(&call) {
                    reply_bytes += call.reply.len();
                    calls.push(call);
                }
            }
            let is_full = reply_bytes >= REPLY_BYTES_MAX || trial.as_ref().is_some_and(Trial::is_full);
            if is_alone || is_full || !self.scripts.time.is_left() {
                break;
            }
        }
        (calls, trial.map_or(Ok(Vec::new()), Trial::finish))
    }

    fn answer_scripts(&mut self) {
        for (slot, result) in std::mem::take(&mut self.io.clients.script_results) {
            let calls = self.scripts.lanes.end_flight(Some(slot));
            self.io.counters.replies += calls.len().saturating_sub(1) as u64;
            self.end_scripts(Some(slot), calls, &Value::parse(&result).unwrap_or_else(in_part));
        }
    }

    /// Answers scripts or queues them again. `result` is that of their request, in the form of a transaction's.
    fn end_scripts(&mut self, lane: LaneId, calls: Vec<ScriptCall>, result: &Value) {
        let is_error = |result: &Value| matches!(result, Value::Error(_));
        let (is_shared, mut again) = (calls.len() > 1, Vec::new());
        for call in calls {
            let told = match result {
                Value::Null if call.losses + 1 < LOSSES_MAX => {
                    again.push(ScriptCall { losses: call.losses + 1, ..call });
                    continue;
                }
                Value::Null => error("TRYAGAIN not done: the keys of the script change all the time"),
                // The cause may be one of the other scripts: it is too large, or adds bytes to a full node.
                Value::Error(text) if is_shared && !text.starts_with("TIMEOUT") => {
                    again.push(ScriptCall { is_alone: true, ..call });
                    continue;
                }
                Value::Error(text) => error(text),
                Value::List(results) if results.iter().any(is_error) => error(IN_PART),
                _ => call.reply,
            };
            if let Some(out) = end_wait(&mut self.io.clients, call.connection, &told) {
                self.io.clients.reply_redis(call.connection, out);
            }
        }
        self.scripts.lanes.release(lane, again);
    }
}

const IN_PART: &str = "TIMEOUT the script may have taken effect in part: read its keys";

fn in_part() -> Value {
    Value::Error(String::from(IN_PART))
}

/// Lets a client send its next command. Returns `told` in the client's version of the protocol, unless it has gone.
fn end_wait(clients: &mut Clients, connection: ConnectionId, told: &[u8]) -> Option<Vec<u8>> {
    let (client, mut out) = (clients.redis(connection)?, Vec::new());
    client.awaits_script = false;
    reply::translated(&mut out, told, client.version);
    Some(out)
}

/// What one script can reach.
struct ScriptHost<'a, 'b, D: Disk> {
    io: &'a mut Io<D>,
    time: &'a mut ToldTime,
    /// `None` for a script without keys.
    trial: Option<&'a mut Trial<'b>>,
}

impl<D: Disk> ScriptHost<'_, '_, D> {
    /// Runs a script, stores its reply, and returns its CPU time.
    fn run(&mut self, interpreter: &mut Interpreter, call: &mut ScriptCall) -> std::time::Duration {
        let words: Vec<&[u8]> = call.words.iter().map(Vec::as_slice).collect();
        let (keys, arguments) = words.split_at(call.keys);
        let script = Script { source: &call.source, keys, arguments };
        let (reply, time) = interpreter.run(script, |words, out| self.carry_out(call, words, out));
        call.reply = reply;
        time
    }

    /// Keeps the changes of a script, unless it has failed. Returns `false` if it is refused for its user's limits.
    fn settle(&mut self, call: &ScriptCall) -> bool {
        let Some(trial) = &mut self.trial else { return true };
        if call.reply.starts_with(b"-") {
            trial.undo();
        }
        let (operations, bytes) = trial.cost();
        let taken = self.io.clients.take(call.connection, operations, bytes, self.io.now_us);
        if taken.is_err() {
            trial.undo();
        }
        trial.keep();
        let Err(retry_after_us) = taken else { return true };
        self.io.metrics.tally.reject(Rejection::Limited);
        self.io.counters.replies += 1;
        let refusal = error(&error_of(&OutcomeRef::Overloaded { retry_after_us }, 0));
        let out = end_wait(&mut self.io.clients, call.connection, &refusal).unwrap_or_default();
        self.io.clients.late(call.connection).extend_from_slice(&out);
        false
    }

    /// Answers one `redis.call`.
    fn carry_out(&mut self, call: &ScriptCall, words: &[&[u8]], out: &mut Vec<u8>) {
        let command = words.first().and_then(|name| find(name));
        match command.map(|command| (command.action, command.takes(words.len()))) {
            None if words.is_empty() => {
                reply::error(out, "ERR Please specify at least one argument for this redis.call() call");
            }
            None => reply::error(out, "ERR Unknown command called from script"),
            Some((_, false)) => reply::error(out, "ERR Wrong number of args calling command from script"),
            Some((CommandAction::Keys(command), _)) => self.use_keys(call, command, &respell::command(words), out),
            Some((CommandAction::Here(Here::Time), _)) => self.time.tell(self.io.now(), out),
            Some((CommandAction::Here(Here::Ping), _)) if words.len() == 1 => reply::simple(out, "PONG"),
            Some((CommandAction::Here(Here::Ping | Here::Echo), _)) => reply::bulk(out, words[1]),
            Some(_) => reply::error(out, "ERR This Redis command is not allowed from script"),
        }
    }

    fn use_keys(&mut self, call: &ScriptCall, command: &commands::Command, text: &[u8], out: &mut Vec<u8>) {
        let Some(trial) = &mut self.trial else {
            return reply::error(
                out,
                "ERR Script attempted to access a non local key in a cluster node: name its keys",
            );
        };
        if call.is_read_only && !command.reads() {
            return reply::error(out, "ERR Write commands are not allowed from read-only scripts.");
        }
        match self.io.clients.check(call.connection, [OperationRef::Command { group: None, text }]) {
            Ok(()) => trial.call(text, out),
            Err(Outcome::BadRequest { message } | Outcome::Unavailable { message }) => {
                reply::error(out, &format!("NOPERM {message}"));
            }
            Err(_) => reply::error(out, "NOPERM"),
        }
    }
}

fn error(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    reply::error(&mut out, text);
    out
}
