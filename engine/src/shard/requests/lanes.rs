//! The order in which scripts run.
//!
//! ```text
//!   slot 7   in flight: [a b c] ──▶ one request      queued: d e f      they run when that request has ended
//!   slot 9                                           queued: g h        ready
//! ```
//! All keys of a script are in one slot. So the scripts of a slot form a lane, and no script undoes the work of another.
//!
//! A script reads its keys some time after its arrival, and again if it must be repeated. Later commands of its pipeline may
//! have taken effect by then. So a pipelined script *guards* its slot: requests that arrive later wait until it has ended.
//! It then sees nothing that was caused after its arrival, and its connection's effects on a key stay in order.
//!
//! Invariants: a lane runs its scripts in order of arrival, and has at most one request in flight. Lanes take turns.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use crate::ports::clients::Requester;

/// Further scripts wait for admission while those in the lanes take this many bytes.
const BYTES_MAX: usize = 4 << 20;
/// No script runs while the requests in flight and their replies take this many bytes.
const FLIGHT_BYTES_MAX: usize = 8 << 20;

/// The slot of a script's keys; `None` for a script without keys.
pub(in crate::shard) type LaneId = Option<u16>;

/// A script that a client waits for.
#[derive(Debug)]
pub(in crate::shard) struct ScriptCall {
    pub(in crate::shard) requester: Requester,
    /// Such as `evalsha`.
    pub(in crate::shard) command: &'static str,
    pub(in crate::shard) lane: LaneId,
    /// Later commands of its connection do not wait for its reply, so it guards its slot.
    pub(in crate::shard) is_pipelined: bool,
    /// The script's number among all scripts of the shard, from 1. [`Lanes::push`] sets it.
    pub(in crate::shard) number: u64,
    pub(in crate::shard) source: Rc<[u8]>,
    /// The script's keys, then its arguments.
    pub(in crate::shard) words: Vec<Vec<u8>>,
    /// How many of them are keys.
    pub(in crate::shard) keys: usize,
    pub(in crate::shard) is_read_only: bool,
    pub(in crate::shard) arrived_us: u64,
    /// The length of the command and of the source.
    pub(in crate::shard) bytes: usize,
    /// The result of the last run. The client receives it if that run takes effect.
    pub(in crate::shard) reply: Vec<u8>,
    /// How often a write of another client has changed one of the keys after a run.
    pub(in crate::shard) losses: u32,
    /// The script gets a request of its own, because a request that it shared with other scripts was refused.
    pub(in crate::shard) is_alone: bool,
    /// The script's effects are logged as the resulting values, because a full node has refused them as commands.
    pub(in crate::shard) logs_values: bool,
    /// The script has waited for its user's rate limit, and was charged then.
    pub(in crate::shard) is_charged: bool,
}

#[derive(Debug, Default)]
struct ScriptLane {
    queued: VecDeque<ScriptCall>,
    in_flight: Vec<ScriptCall>,
    /// The bytes of the request in flight, and of its scripts and their replies.
    flight_bytes: usize,
    /// The number of the newest pipelined script, or 0.
    last_pipelined: u64,
}

impl ScriptLane {
    fn guards(&self, scripts_before: u64) -> bool {
        let oldest = self.in_flight.first().or(self.queued.front());
        oldest.is_some_and(|call| call.number <= scripts_before.min(self.last_pipelined))
    }
}

/// The scripts of one shard that are not answered yet.
#[derive(Debug, Default)]
pub(in crate::shard) struct Lanes {
    lanes: BTreeMap<LaneId, ScriptLane>,
    /// The lanes that have queued scripts and no request in flight, next first.
    pub(in crate::shard) ready: VecDeque<LaneId>,
    /// The bytes of the queued scripts.
    bytes: usize,
    /// The sum of the lanes' `flight_bytes`.
    flight_bytes: usize,
    entered: u64,
}

impl Lanes {
    pub(in crate::shard) fn is_empty(&self) -> bool {
        self.lanes.is_empty()
    }

    pub(in crate::shard) fn is_full(&self) -> bool {
        self.bytes >= BYTES_MAX
    }

    /// Whether there is memory for the request and the replies of another run.
    pub(in crate::shard) fn may_run(&self) -> bool {
        self.flight_bytes < FLIGHT_BYTES_MAX
    }

    /// The number of scripts that have ever entered a lane.
    pub(super) fn entered(&self) -> u64 {
        self.entered
    }

    /// Whether a request to `slot` that arrived after the first `scripts_before` scripts must wait for one of them.
    pub(super) fn guards(&self, slot: u16, scripts_before: u64) -> bool {
        self.lanes.get(&Some(slot)).is_some_and(|lane| lane.guards(scripts_before))
    }

    /// Whether a request to `slot` that arrives now must wait for a script.
    #[inline]
    pub(in crate::shard) fn guards_now(&self, slot: u16) -> bool {
        !self.is_empty() && self.guards(slot, self.entered)
    }

    /// Whether [`Self::guards`] holds for any slot.
    pub(super) fn guards_any(&self, scripts_before: u64) -> bool {
        self.lanes.values().any(|lane| lane.guards(scripts_before))
    }

    pub(in crate::shard) fn push(&mut self, call: ScriptCall) {
        let id = call.lane;
        if !self.lanes.contains_key(&id) {
            self.ready.push_back(id);
        }
        self.bytes += call.bytes;
        self.entered += 1;
        let lane = self.lanes.entry(id).or_default();
        if call.is_pipelined {
            lane.last_pipelined = self.entered;
        }
        lane.queued.push_back(ScriptCall { number: self.entered, ..call });
    }

    /// The script of a lane that runs next.
    pub(in crate::shard) fn first(&self, id: LaneId) -> Option<&ScriptCall> {
        self.lanes.get(&id)?.queued.front()
    }

    pub(in crate::shard) fn pop(&mut self, id: LaneId) -> Option<ScriptCall> {
        let call = self.lanes.get_mut(&id)?.queued.pop_front()?;
        self.bytes -= call.bytes;
        Some(call)
    }

    /// Keeps scripts that have run until their request has ended.
    pub(in crate::shard) fn begin_flight(&mut self, id: LaneId, calls: Vec<ScriptCall>, request_bytes: usize) {
        let lane = self.lanes.entry(id).or_default();
        debug_assert!(lane.in_flight.is_empty(), "a lane has at most one request in flight");
        lane.flight_bytes = request_bytes + calls.iter().map(|call| call.bytes + call.reply.len()).sum::<usize>();
        self.flight_bytes += lane.flight_bytes;
        lane.in_flight = calls;
    }

    /// Takes the scripts whose request has ended. [`Lanes::release`] must follow.
    pub(in crate::shard) fn end_flight(&mut self, id: LaneId) -> Vec<ScriptCall> {
        let Some(lane) = self.lanes.get_mut(&id) else { return Vec::new() };
        self.flight_bytes -= std::mem::take(&mut lane.flight_bytes);
        std::mem::take(&mut lane.in_flight)
    }

    /// Ends the turn of a lane. The scripts of `again` go back to its head.
    pub(in crate::shard) fn release(&mut self, id: LaneId, again: Vec<ScriptCall>) {
        let queued = &mut self.lanes.entry(id).or_default().queued;
        for call in again.into_iter().rev() {
            self.bytes += call.bytes;
            queued.push_front(ScriptCall { reply: Vec::new(), ..call });
        }
        if queued.is_empty() {
            self.lanes.remove(&id);
        } else {
            debug_assert!(!self.ready.contains(&id), "lanes take turns");
            self.ready.push_back(id);
        }
    }
}
