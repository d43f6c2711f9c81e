//! The requests that the shard has made of a client's commands, and estimates of their replies.

use std::collections::VecDeque;
use std::ops::Range;

use ringraft_net::redis::commands::{self, Class};
use ringraft_net::wire::{Consistency, OperationRef, RequestRef};
use ringraft_raft::GroupId;

use super::lanes::ScriptCall;
use crate::group::Group;
use crate::ports::clients::{Path, ReplySize};
use crate::ports::io::Now;
use crate::state_machine::StateMachine;

/// One encoded request of a batch.
pub(super) struct Encoded {
    /// The request's bytes in the batch.
    pub(super) range: Range<usize>,
    pub(super) correlation: u32,
    pub(super) path: Path,
    /// The request goes into the log, and has reserved a share of its connection's budget for replies.
    pub(super) has_share: bool,
}

/// One step of a batch.
pub(super) enum Step {
    Request(Encoded),
    Script(Box<ScriptCall>),
}

/// Requests of one connection, stored back to back, and the scripts between them. They are admitted in order.
#[derive(Default)]
pub(in crate::shard) struct RequestBatch {
    pub(super) bytes: Vec<u8>,
    pub(super) steps: VecDeque<Step>,
    /// How many bytes these requests may write in addition to their own size.
    pub(in crate::shard) growth_bytes: u64,
    /// The estimated size of the replies to the batch's early reads, which are computed on arrival.
    pub(in crate::shard) early_bytes: usize,
    /// The groups that get a fence after these requests, so that later reads wait for them (`group/writes.rs`).
    pub(in crate::shard) fences: Vec<GroupId>,
    /// The batch replaces a request that was admitted before, so it does not wait for its group's load again.
    pub(in crate::shard) is_repeated: bool,
}

impl RequestBatch {
    /// Adds a request outside any session. `correlation` is called with its encoded length, and returns its correlation
    /// number.
    pub(in crate::shard) fn push(
        &mut self,
        operations: &[OperationRef<'_>],
        consistency: Consistency,
        path: Path,
        has_share: bool,
        correlation: impl FnOnce(usize) -> u32,
    ) {
        let start = self.bytes.len();
        if start == 0 {
            // A short pipeline then needs no reallocation.
            self.bytes.reserve(4 << 10);
            self.steps.reserve(32);
        }
        RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_to(&mut self.bytes);
        let range = start..self.bytes.len();
        let correlation = correlation(range.len());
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
        self.steps.is_empty()
    }
}

/// The estimated size of the reply to a read; `None` unless the read can take effect at once.
pub(in crate::shard) fn early_reply_bytes<'a>(
    operations: impl Iterator<Item = OperationRef<'a>>,
    replica: &Group,
    now: Now,
) -> Option<usize> {
    if !replica.has_taken_over() || replica.state.last_applied() < replica.core().read_floor() {
        return None;
    }
    Some(reply_size(operations, replica.state.machine(), replica.state.clock_ms(now), 0)?.bytes)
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
    /// The bytes that the protocol adds around a value, or sends instead of one.
    const FRAMING_BYTES: usize = 32;
    let mut size = ReplySize::default();
    for operation in operations {
        let copies = if let OperationRef::Command { text, .. } = operation { copies_in_reply(text)? } else { 1 };
        for key in operation.keys() {
            let bytes = copies * machine.value_bytes_at(key, clock_ms)? + FRAMING_BYTES;
            size.bytes += bytes;
            size.bytes_max += bytes + copies * growth_bytes;
        }
        size.bytes += copies.saturating_sub(1) * FRAMING_BYTES;
    }
    Some(size)
}

/// An upper bound on how often a value can appear in the reply to a command: each argument may name the same member.
/// `None` for commands that draw random members, which may repeat any number of times.
fn copies_in_reply(text: &[u8]) -> Option<usize> {
    let (command, words) = commands::parse(text)?;
    match command.name {
        "hrandfield" | "srandmember" | "zrandmember" => None,
        "exists" | "type" | "ttl" | "pttl" | "strlen" | "hlen" | "llen" | "scard" | "zcard" => Some(0),
        _ if command.class(words.clone()) == Class::Write => Some(0),
        _ => Some(words.len()),
    }
}
