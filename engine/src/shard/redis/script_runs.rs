//! Runs the queued scripts of a slot, and turns their effects into one request.
//!
//! ```text
//!   lane ──▶ each script runs on copies of the keys ──▶ request: check their versions, set what changed ──▶ log ──▶ the replies
//!     ▲                                                                            └──▶ another write has changed a key
//!     └── the group pauses until its entries are applied, and then takes this request first ◀──┘
//! ```
//! A *lane* is the queue of scripts of one slot (`requests/lanes.rs`). A script *loses* if another write changes one of
//! its keys between its run and the application of its request. It then runs again.
//!
//! Only the leader runs a script, so Lua need not be deterministic, and a failed script has no effect.
//! Invariants: a script takes effect atomically, and only if the keys that it read are unchanged. Even a script's error
//! is sent only after that check, because this node may no longer lead. A script has the permissions of its client. It
//! loses at most once, unless a key expires or the leader changes.

use ringraft_net::protocols::{RequestEnd, RequestTime};
use ringraft_net::redis::{Value, commands, error_of, reply, respell};
use ringraft_net::wire::{Consistency, Operation, OperationRef, Outcome, OutcomeRef};
use ringraft_scripts::{Interpreter, Script};

use super::data::BEHIND_FAILURE;
use super::port::{RedisAction, RedisPort};
use super::script_time::ScriptTime;
use super::table::{CommandAction, Here, find};
use super::time::TimeCommand;
use crate::group::Group;
use crate::metrics::group_requests::RequestKind;
use crate::metrics::record::Rejection;
use crate::metrics::traffic::{KeyStart, Pick, TrafficRequest};
use crate::ports::clients::{Clients, ConnectionId, Path, Requester};
use crate::shard::requests::batch::RequestBatch;
use crate::shard::requests::lanes::{LaneId, Lanes, ScriptCall};
use crate::shard::rules;
use crate::state_machine::DryRun;

/// A script fails after this many runs whose keys were changed concurrently.
const LOSSES_MAX: u32 = 100;
/// No further script joins a request while this many bytes of replies wait for it.
const REPLY_BYTES_MAX: usize = 1 << 20;

/// The scripts of one shard that are not answered yet, and what runs them.
#[derive(Debug, Default)]
pub(super) struct ScriptRunner {
    pub(super) lanes: Lanes,
    time: ScriptTime,
    interpreter: Interpreter,
    /// This many lanes at the head of `lanes.ready` have paused their groups.
    pausing: usize,
    /// Scripts whose users have reached a rate limit. They wait outside their lanes, so that others can run.
    limited: Vec<(ScriptCall, Unpaid)>,
}

/// The cost of a script that could not be charged yet, because its user had reached a rate limit.
#[derive(Debug)]
struct Unpaid {
    operations: usize,
    bytes: usize,
}

fn replica_of<'a>(lane: LaneId, shard: &RedisPort<'a>) -> Option<&'a Group> {
    shard.groups.get(shard.group_of(lane?))
}

impl ScriptRunner {
    pub(super) fn are_answered(&self) -> bool {
        self.lanes.is_empty() && self.limited.is_empty()
    }

    /// Requeues the scripts whose users are within their rate limits again. A client that does not pipeline gets an
    /// error instead of waiting.
    pub(super) fn tick(&mut self, shard: &mut RedisPort<'_>) {
        for (call, unpaid) in std::mem::take(&mut self.limited) {
            let connection = call.requester.connection;
            match shard.clients.take(connection, unpaid.operations, unpaid.bytes, shard.now.clock_us) {
                Ok(()) => self.lanes.push(ScriptCall { is_charged: true, ..call }),
                Err(_) if shard.clients.has_pipelined(connection) => self.limited.push((call, unpaid)),
                Err(retry_after_us) => {
                    shard.tally.reject(Rejection::Limited);
                    refuse(&call, &error_of(&OutcomeRef::Overloaded { retry_after_us }, 0), shard);
                }
            }
        }
    }

    /// Whether there is time and memory for another run.
    fn may_run(&self) -> bool {
        self.time.is_left() && self.lanes.may_run()
    }

    #[inline]
    pub(super) fn note_others(&mut self, now_us: u64) {
        self.time.others_at_us = now_us;
    }

    pub(super) fn alarm_us(&self) -> Option<u64> {
        self.time.alarm_us().filter(|_| !self.lanes.ready.is_empty())
    }

    /// Runs scripts while there is time for them.
    pub(super) fn run(&mut self, clock: &mut TimeCommand, shard: &mut RedisPort<'_>) -> Vec<RedisAction> {
        self.answer(shard);
        let (mut actions, mut pausing) = (Vec::new(), Vec::new());
        if self.lanes.ready.is_empty() {
            return actions;
        }
        self.time.pay(shard.now.clock_us, shard.settings.consensus.tick_us);
        // The first lane that has paused its group runs even without time or memory left. Otherwise busy lanes could
        // keep it waiting for ever.
        let mut is_owed = self.pausing > 0;
        while (std::mem::take(&mut is_owed) || self.may_run())
            && let Some(lane) = self.lanes.ready.pop_front()
        {
            let has_lost = self.lanes.first(lane).is_some_and(|call| call.losses > 0);
            if let Some(replica) = replica_of(lane, shard).filter(|group| has_lost && !group.writes.are_settled()) {
                actions.push(RedisAction::Pause(replica.id()));
                pausing.push(lane);
            } else if let Some((slot, mut batch)) = self.run_lane(lane, clock, shard) {
                batch.is_repeated = has_lost;
                let requester = Requester { connection: ConnectionId::SCRIPTS, correlation: slot.into() };
                actions.push(RedisAction::Submit(requester.connection, batch));
                actions.extend(has_lost.then(|| RedisAction::Prefer(shard.group_of(slot), requester)));
            }
        }
        self.pausing = pausing.len();
        pausing.into_iter().rev().for_each(|lane| self.lanes.ready.push_front(lane));
        actions
    }

    /// Answers the scripts that a turn has applied, and asks for another turn if more can run.
    pub(super) fn end_turn(&mut self, shard: &mut RedisPort<'_>) {
        self.answer(shard);
        let (ready, pausing) = (&self.lanes.ready, self.pausing);
        let is_settled = |lane: &LaneId| replica_of(*lane, shard).is_none_or(|group| group.writes.are_settled());
        *shard.more_work |= ready.iter().take(pausing).any(is_settled) || ready.len() > pausing && self.may_run();
    }

    /// Runs the first scripts of a lane. Returns its slot and the request for their effects, if they have any.
    fn run_lane(
        &mut self,
        lane: LaneId,
        clock: &mut TimeCommand,
        shard: &mut RedisPort<'_>,
    ) -> Option<(u16, RequestBatch)> {
        let (calls, finished) = self.try_scripts(lane, clock, shard);
        let result = match (lane, finished) {
            (Some(slot), Ok(operations)) if !operations.is_empty() => {
                let operations: Vec<_> = operations.iter().map(Operation::as_operation_ref).collect();
                let mut batch = RequestBatch::default();
                batch.push(&operations, Consistency::Linearizable, Path::Log, false, |bytes| {
                    self.lanes.begin_flight(lane, calls, bytes);
                    slot.into()
                });
                return Some((slot, batch));
            }
            (_, Ok(_)) => Value::List(Vec::new()),
            (_, Err(text)) => Value::Error(text.into()),
        };
        self.end_scripts(lane, calls, &result, shard);
        None
    }

    /// Runs as many scripts of a lane as one request and the time allow, at least one. Returns them and their effects.
    fn try_scripts(
        &mut self,
        lane: LaneId,
        clock: &mut TimeCommand,
        shard: &mut RedisPort<'_>,
    ) -> (Vec<ScriptCall>, Result<Vec<Operation>, &'static str>) {
        let (now, replica) = (shard.now, replica_of(lane, shard));
        let state = replica.filter(|replica| replica.has_taken_over()).map(|replica| &replica.state);
        let mut dry_run = lane.zip(state).map(|(slot, state)| state.machine().dry_run(slot, state.clock_ms(now)));
        let (lanes, mut calls, mut reply_bytes) = (&mut self.lanes, Vec::new(), 0);
        if lane.is_some() && dry_run.is_none() {
            return (lanes.pop(lane).into_iter().collect(), Err(NOT_LEADER));
        }
        while let Some(mut call) = lanes.pop(lane) {
            let is_alone = call.is_alone;
            // Keep new scripts out of a repeated request: it overtakes queued writes, which a new script may have to
            // follow.
            let is_last_loser = call.losses > 0 && lanes.first(lane).is_some_and(|next| next.losses == 0);
            match shard.clients.queue(call.requester.connection) {
                None => {}
                Some(queue) if queue.is_failing() => refuse(&call, BEHIND_FAILURE, shard),
                Some(_) => {
                    let mut host = ScriptHost { shard, clock, dry_run: dry_run.as_mut() };
                    self.time.spend(host.run(&mut self.interpreter, &mut call));
                    if let Err(unpaid) = host.settle(&call) {
                        self.limited.push((ScriptCall { reply: Vec::new(), losses: 0, ..call }, unpaid));
                    } else {
                        reply_bytes += call.reply.len();
                        calls.push(call);
                    }
                }
            }
            let is_full = reply_bytes >= REPLY_BYTES_MAX || dry_run.as_ref().is_some_and(DryRun::is_full);
            if is_alone || is_last_loser || is_full || !self.time.is_left() {
                break;
            }
        }
        (calls, dry_run.map_or(Ok(Vec::new()), DryRun::finish))
    }

    fn answer(&mut self, shard: &mut RedisPort<'_>) {
        for (slot, result) in std::mem::take(&mut shard.clients.script_results) {
            let calls = self.lanes.end_flight(Some(slot));
            shard.counters.replies += calls.len().saturating_sub(1) as u64;
            self.end_scripts(Some(slot), calls, &Value::parse(&result).unwrap_or_else(in_part), shard);
        }
    }

    /// Answers scripts or queues them again. `result` is the result of their request, in the format of a transaction's
    /// reply: null means that a key was changed.
    fn end_scripts(&mut self, lane: LaneId, calls: Vec<ScriptCall>, result: &Value, shard: &mut RedisPort<'_>) {
        let is_error = |result: &Value| matches!(result, Value::Error(_));
        let (is_shared, mut again) = (calls.len() > 1, Vec::new());
        for call in calls {
            let final_reply = match result {
                Value::Null if call.losses + 1 < LOSSES_MAX => {
                    again.push(ScriptCall { losses: call.losses + 1, ..call });
                    continue;
                }
                Value::Null => {
                    shard.clients.fail_pipeline(call.requester.connection, shard.ticks);
                    error("TRYAGAIN not done: the keys of the script change all the time")
                }
                Value::Error(text) if text.starts_with("TRYAGAIN") => {
                    let group = shard.group_of(lane.unwrap_or_default());
                    // Fail the pipeline, unless the error is only a change of leader. A script that was refused after
                    // waiting fails it even during a leadership transfer, because the transfer may not succeed.
                    if shard.keeps_leading(group) || text != NOT_LEADER {
                        shard.clients.fail_pipeline(call.requester.connection, shard.ticks);
                    }
                    if !shard.keeps_leading(group) {
                        shard.count(RequestEnd::Redirected, None);
                        shard.clients.leaderless.push((group, call.requester));
                        continue;
                    }
                    error(text)
                }
                // Run each script alone, because only one may have caused the error: it is too large, or adds bytes to
                // a full node.
                Value::Error(text) if is_shared && !text.starts_with("TIMEOUT") => {
                    again.push(ScriptCall { is_alone: true, ..call });
                    continue;
                }
                Value::Error(text) if !call.logs_values && (text.starts_with("OOM") || text.starts_with("MISCONF")) => {
                    again.push(ScriptCall { is_alone: true, logs_values: true, is_charged: true, ..call });
                    continue;
                }
                Value::Error(text) => error(text),
                Value::List(results) if results.iter().any(is_error) => error(IN_PART),
                _ => call.reply,
            };
            let end =
                if matches!(result, Value::Null | Value::Error(_)) { RequestEnd::Failed } else { RequestEnd::Done };
            let kind = if call.is_read_only { RequestTime::Read } else { RequestTime::Write };
            shard.count(end, Some(kind(shard.now.clock_us.saturating_sub(call.arrived_us))));
            shard.clients.traffic.answered(call.requester.id(), None, shard.now.clock_us);
            if let Some(slot) = lane {
                shard.count_script(slot, call.is_read_only);
            }
            shard.clients.answer_script(call.requester, &final_reply);
        }
        self.lanes.release(lane, again);
    }
}

const NOT_LEADER: &str = "TRYAGAIN not done: another node leads the keys now";
const IN_PART: &str = "TIMEOUT the script may have taken effect in part: read its keys";

fn in_part() -> Value {
    Value::Error(String::from(IN_PART))
}

/// What one script can reach.
struct ScriptHost<'a, 'b, 'c> {
    shard: &'a mut RedisPort<'c>,
    clock: &'a mut TimeCommand,
    /// `None` for a script without keys.
    dry_run: Option<&'a mut DryRun<'b>>,
}

impl ScriptHost<'_, '_, '_> {
    /// Runs a script, stores its reply, and returns its CPU time.
    fn run(&mut self, interpreter: &mut Interpreter, call: &mut ScriptCall) -> std::time::Duration {
        let words: Vec<&[u8]> = call.words.iter().map(Vec::as_slice).collect();
        let (keys, arguments) = words.split_at(call.keys);
        let script = Script { source: &call.source, keys, arguments };
        let (reply, time) = interpreter.run(script, |words, out| self.carry_out(call, words, out));
        call.reply = self.dry_run.as_ref().and_then(|run| run.reached_limit()).map_or(reply, error);

        let time = self.shard.settings.script_time.unwrap_or(time);
        let ran_us = time.as_micros() as u64;
        if let Some(pick) = Pick::after_run(ran_us, call.arrived_us) {
            follow_script(call, pick, self.shard.clients);
        }
        self.shard.clients.traffic.add_run(call.requester.id(), ran_us);
        time
    }

    /// Keeps the changes of a script, unless it has failed or must wait for its user's limits.
    fn settle(&mut self, call: &ScriptCall) -> Result<(), Unpaid> {
        let Some(dry_run) = &mut self.dry_run else { return Ok(()) };
        if rules::has_script_failed(&call.reply) {
            dry_run.undo();
        }
        if call.logs_values {
            dry_run.log_values();
        }
        let (operations, bytes) = dry_run.cost();
        let is_paid = call.is_charged
            || self.shard.clients.take(call.requester.connection, operations, bytes, self.shard.now.clock_us).is_ok();
        // An unpaid pipelined script arrived before its user got limits. Keep it, so that it stays in order in its
        // lane.
        let is_kept = is_paid || call.is_pipelined;
        if !is_kept {
            dry_run.undo();
        }
        dry_run.keep();
        if is_kept { Ok(()) } else { Err(Unpaid { operations, bytes }) }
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
            Some((CommandAction::Here(Here::Time), _)) => self.clock.answer(self.shard.now, out),
            Some((CommandAction::Here(Here::Ping), _)) if words.len() == 1 => reply::simple(out, "PONG"),
            Some((CommandAction::Here(Here::Ping | Here::Echo), _)) => reply::bulk(out, words[1]),
            Some(_) => reply::error(out, "ERR This Redis command is not allowed from script"),
        }
    }

    fn use_keys(&mut self, call: &ScriptCall, command: &commands::Command, text: &[u8], out: &mut Vec<u8>) {
        let Some(dry_run) = &mut self.dry_run else {
            return reply::error(
                out,
                "ERR Script attempted to access a non local key in a cluster node: name its keys",
            );
        };
        if call.is_read_only && !command.reads() {
            return reply::error(out, "ERR Write commands are not allowed from read-only scripts.");
        }
        match self.shard.clients.check(call.requester.connection, [OperationRef::Command { group: None, text }]) {
            Ok(()) => dry_run.call(text, out),
            Err(Outcome::BadRequest { message } | Outcome::Unavailable { message }) => {
                reply::error(out, &format!("NOPERM {message}"));
            }
            Err(_) => reply::error(out, "NOPERM"),
        }
    }
}

/// Lets `metrics/traffic` follow a script that it has picked.
pub(super) fn follow_script(call: &ScriptCall, pick: Pick, clients: &mut Clients) {
    let Some(sender) = clients.sender(call.requester.connection) else { return };
    let keys = &call.words[..call.keys];

    let kind = if call.is_read_only { RequestKind::Read } else { RequestKind::Write };
    let key = KeyStart::of(keys.first().map_or(&[], Vec::as_slice));
    let request = TrafficRequest { command: call.command, kind, key, sender };
    let operations = keys.iter().map(|key| OperationRef::Get { key });
    clients.traffic.follow(call.requester.id(), pick, request, operations);
}

/// Answers a script that is part of no request.
fn refuse(call: &ScriptCall, text: &str, shard: &mut RedisPort<'_>) {
    shard.count(RequestEnd::Failed, None);
    shard.counters.replies += 1;
    shard.clients.traffic.answered(call.requester.id(), None, shard.now.clock_us);
    shard.clients.answer_script(call.requester, &error(text));
}

fn error(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    reply::error(&mut out, text);
    out
}
