//! The order in which scripts run.
//!
//! ```text
//!   slot 7   in flight: [a b c] ──▶ one request      queued: d e f      they run when that request has ended
//!   slot 9                                           queued: g h        ready
//! ```
//! All keys of a script are in one slot. So the scripts of a slot form a lane, and no script undoes the work of another.
//! Invariants: a lane runs its scripts in order of arrival, and has at most one request in flight. Lanes take turns.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use crate::ports::clients::ConnectionId;

/// Further scripts stay in their connections' buffers while those in the lanes take this many bytes.
const BYTES_MAX: usize = 4 << 20;

/// The slot of a script's keys; `None` for a script without keys.
pub(super) type LaneId = Option<u16>;

/// A script that a client waits for.
#[derive(Debug)]
pub(super) struct ScriptCall {
    pub(super) connection: ConnectionId,
    pub(super) source: Rc<[u8]>,
    /// Its keys, then its arguments.
    pub(super) words: Vec<Vec<u8>>,
    /// How many of them are keys.
    pub(super) keys: usize,
    pub(super) is_read_only: bool,
    pub(super) arrived_us: u64,
    /// The length of the command and of the source.
    pub(super) bytes: usize,
    /// The result of the last run. The client receives it if that run takes effect.
    pub(super) reply: Vec<u8>,
    /// How often a write of another client has changed one of the keys after a run.
    pub(super) losses: u32,
    /// It gets a request of its own, because one that it shared was refused.
    pub(super) is_alone: bool,
}

#[derive(Debug, Default)]
struct ScriptLane {
    queued: VecDeque<ScriptCall>,
    in_flight: Vec<ScriptCall>,
}

/// The scripts of one shard that are not answered yet.
#[derive(Debug, Default)]
pub(super) struct Lanes {
    lanes: BTreeMap<LaneId, ScriptLane>,
    /// The lanes that have queued scripts and no request in flight, next first.
    pub(super) ready: VecDeque<LaneId>,
    /// The bytes of the scripts, and of the replies of those in flight.
    bytes: usize,
}

impl Lanes {
    pub(super) fn is_empty(&self) -> bool {
        self.lanes.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BYTES_MAX
    }

    pub(super) fn push(&mut self, id: LaneId, call: ScriptCall) {
        if !self.lanes.contains_key(&id) {
            self.ready.push_back(id);
        }
        self.bytes += call.bytes;
        self.lanes.entry(id).or_default().queued.push_back(call);
    }

    /// The script of a lane that runs next.
    pub(super) fn first(&self, id: LaneId) -> Option<&ScriptCall> {
        self.lanes.get(&id)?.queued.front()
    }

    pub(super) fn pop(&mut self, id: LaneId) -> Option<ScriptCall> {
        let call = self.lanes.get_mut(&id)?.queued.pop_front()?;
        self.bytes -= call.bytes;
        Some(call)
    }

    /// Keeps scripts that have run until their request has ended.
    pub(super) fn begin_flight(&mut self, id: LaneId, calls: Vec<ScriptCall>) {
        self.bytes += flight_bytes(&calls);
        let lane = self.lanes.entry(id).or_default();
        debug_assert!(lane.in_flight.is_empty(), "a lane has at most one request in flight");
        lane.in_flight = calls;
    }

    /// Takes the scripts whose request has ended. [`Lanes::release`] must follow.
    pub(super) fn end_flight(&mut self, id: LaneId) -> Vec<ScriptCall> {
        let calls = self.lanes.get_mut(&id).map(|lane| std::mem::take(&mut lane.in_flight)).unwrap_or_default();
        self.bytes -= flight_bytes(&calls);
        calls
    }

    /// Ends the turn of a lane. The scripts of `again` go back to its head.
    pub(super) fn release(&mut self, id: LaneId, again: Vec<ScriptCall>) {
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

fn flight_bytes(calls: &[ScriptCall]) -> usize {
    calls.iter().map(|call| call.bytes + call.reply.len()).sum()
}
