//! The requests that the shard has made of a Redis client's commands, and estimates of their replies.
//!
//! # The problem
//!
//! The Redis front end reads a whole pipeline at once, but cannot reach the groups' queues itself. So it encodes a
//! command as the request that a native client would send, and returns them together as a [`RequestBatch`].
//! `waiting.rs` admits the batch, and explains *fences* and *shares*. An *early read* becomes no request, because the
//! front end has built its reply already (`redis/early.rs`). The batch only names it, so that its group confirms it.
//!
//! A short command can have a long reply. Some replies are made before they can be sent, so their size must be known
//! before the request is admitted. This file estimates it from the lengths of the stored values.
//!
//! # An example
//!
//! ```text
//!   commands   SET a 1        EVAL ...   MGET {b}1 {b}2
//!   steps      Request        Script     Request
//!   bytes      [ put a 1 ]               [ get {b}1, get {b}2 ]
//! ```
//!
//! If both values of the `MGET` have 100 bytes, its reply is estimated at 2 * (100 + 32) = 264 bytes. If writes that
//! come before it can add 1,000 bytes to a value, the worst case is 2,264 bytes.
//!
//! # Invariants
//!
//! - The steps are in the order of their commands.
//! - An estimate changes nothing, and holds only for the state from which it was made.

use std::collections::VecDeque;
use std::ops::Range;

use ringraft_net::redis::commands::{self, Class};
use ringraft_net::wire::{Consistency, OperationRef, RequestRef};
use ringraft_raft::GroupId;

use super::lanes::ScriptCall;
use crate::ports::clients::{Path, ReplySize};
use crate::state_machine::StateMachine;

/// The room that a batch reserves with its first request, so that a short pipeline needs no reallocation.
const INITIAL_BYTES: usize = 4 << 10;
const INITIAL_STEPS: usize = 32;

/// The bytes that the Redis protocol adds around a value, or sends instead of one.
const FRAMING_BYTES: usize = 32;

/// One encoded request of a batch.
pub(super) struct Encoded {
    /// The request's bytes in the batch.
    pub(super) range: Range<usize>,
    /// The number by which the reply finds its command.
    pub(super) correlation: u32,
    /// How the front end has planned to execute the request.
    pub(super) path: Path,
    /// The request goes into the log, and has reserved a share of its connection's budget for replies.
    pub(super) has_share: bool,
}

/// One step of a batch.
pub(super) enum Step {
    Request(Encoded),
    /// A script has no request yet. It first waits in its lane, and its writes become a batch of their own.
    Script(Box<ScriptCall>),
}

/// Requests of one connection, stored back to back, and the scripts between them. They are admitted in order.
#[derive(Default)]
pub(in crate::shard) struct RequestBatch {
    pub(super) bytes: Vec<u8>,
    pub(super) steps: VecDeque<Step>,
    /// How many bytes these requests may write in addition to their own size.
    pub(in crate::shard) growth_bytes: u64,
    /// The early reads, each with its group and its correlation number. They come before all steps.
    pub(in crate::shard) early_reads: Vec<(GroupId, u32)>,
    /// The groups that get a fence after these requests, so that later reads wait for them (`group/writes.rs`).
    pub(in crate::shard) fences: Vec<GroupId>,
    /// The batch replaces a request that was admitted before, so it does not wait for its group's load again.
    pub(in crate::shard) is_repeated: bool,
}

impl RequestBatch {
    /// Adds a request outside any session. `register` is called with its encoded length, and returns its correlation
    /// number.
    pub(in crate::shard) fn push(
        &mut self,
        operations: &[OperationRef<'_>],
        consistency: Consistency,
        path: Path,
        has_share: bool,
        register: impl FnOnce(usize) -> u32,
    ) {
        let start = self.bytes.len();
        if start == 0 {
            self.bytes.reserve(INITIAL_BYTES);
            self.steps.reserve(INITIAL_STEPS);
        }

        let request = RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations };
        request.append_to(&mut self.bytes);
        let range = start..self.bytes.len();

        // The caller counts the bytes that are in flight, and these are known only after the encoding.
        let correlation = register(range.len());
        self.steps.push_back(Step::Request(Encoded { range, correlation, path, has_share }));
    }

    pub(in crate::shard) fn push_script(&mut self, call: ScriptCall) {
        self.steps.push_back(Step::Script(Box::new(call)));
    }

    /// The most bytes that these requests can add to a value.
    pub(in crate::shard) fn open_bytes(&self) -> u64 {
        self.bytes.len() as u64 + self.growth_bytes
    }

    pub(in crate::shard) fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.early_reads.is_empty()
    }
}

/// Estimates the size of the reply to these operations, both for the current state of `machine` and for the case that
/// each value first grows by `growth_bytes`. `None` if a key is due to expire at `clock_ms`, or if the sizes of the
/// values do not bound the reply.
pub(in crate::shard) fn reply_size<'a>(
    operations: impl Iterator<Item = OperationRef<'a>>,
    machine: &StateMachine,
    clock_ms: u64,
    growth_bytes: usize,
) -> Option<ReplySize> {
    let mut size = ReplySize::default();
    for operation in operations {
        let copies = match operation {
            OperationRef::Command { text, .. } => copies_in_reply(text)?,
            _ => 1,
        };

        // A hash, list or set is stored as one value, so the length of that value bounds each of its members.
        for key in operation.keys() {
            let value_bytes = machine.value_bytes_at(key, clock_ms)?;
            let bytes = copies * value_bytes + FRAMING_BYTES;
            size.bytes += bytes;
            size.bytes_max += bytes + copies * growth_bytes;
        }

        // Each further copy has a framing of its own.
        size.bytes += copies.saturating_sub(1) * FRAMING_BYTES;
    }
    Some(size)
}

/// An upper bound on how often a value can appear in the reply to a command; `None` if there is no bound, or the
/// command is unknown.
fn copies_in_reply(text: &[u8]) -> Option<usize> {
    let (command, words) = commands::parse(text)?;
    match command.name {
        // These draw random members, which may repeat any number of times.
        "hrandfield" | "srandmember" | "zrandmember" => None,

        // These return a number or a word, and so does a command that only writes.
        "exists" | "type" | "ttl" | "pttl" | "strlen" | "hlen" | "llen" | "scard" | "zcard" => Some(0),
        _ if command.class(words.clone()) == Class::Write => Some(0),

        // Each argument may name the same member, as in `HMGET key field field field`.
        _ => Some(words.len()),
    }
}
