//! Estimates what commands will cost when they are applied, so that a leader can size its entries and slow its clients.
//!
//! A command's cost follows from the sizes of the values when it is applied. The *open* writes, which are admitted but
//! not applied yet, come first and can change these sizes, as when a pipeline fills a new list. So the forecast
//! remembers how many bytes each open write may add to its keys.
//! Invariant: no result depends on an estimate.

use std::collections::VecDeque;
use std::hash::BuildHasher;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::wire::{ArchivedRequest, OperationRef};

use super::collections::REPLY_OVERHEAD_BYTES;
use super::keyspace::LARGE_BYTES;
use super::{CommandRules, numbers};
use crate::state_machine::StateMachine;

/// The forecast ignores a write that sets a whole value of fewer bytes than this. A command that returns or copies a
/// value costs at least this many bytes.
const SHORT_BYTES: usize = 4 << 10;
/// A command on a few members costs the size of its collection divided by this. That overstates its work, because the
/// cost also bounds the bytes that watches receive for one entry.
const MEMBER_FRACTION: usize = 64;
/// A command that reads a range costs the size of its collection divided by this. So does a change that is copied for
/// watches.
const RANGE_FRACTION: usize = 8;
/// An empty forecast keeps the memory for this many keys.
const SPARE_KEYS_MAX: usize = 1_024;

/// What the open writes of a replica may add to the values of their keys.
#[derive(Debug, Default)]
pub(crate) struct Forecast {
    /// The bytes that may be added to each key, by the hash of the key.
    added: HashMap<u64, usize, FixedState>,
    /// The bytes that each open write may add, oldest first.
    additions: VecDeque<Addition>,
    /// The number of writes so far.
    writes: u64,
}

#[derive(Debug)]
struct Addition {
    write: u64,
    key_hash: u64,
    bytes: usize,
}

/// The fraction of a collection that a command costs if it can use an index.
fn indexed_fraction(verb: Verb) -> Option<usize> {
    use Verb::*;
    match verb {
        HDel | HExists | HGet | HIncrBy | HIncrByFloat | HLen | HMGet | HMSet | HSet | HSetNx | HStrLen | LIndex
        | LInsert | LLen | LMove | LMPop | LPop | LPush | LPushX | LRem | LSet | LTrim | RPop | RPopLPush | RPush
        | RPushX | BLMove | BLMPop | BLPop | BRPop | BRPopLPush | SAdd | SCard | SIsMember | SMIsMember | SMove
        | SPop | SRem | ZAdd | ZCard | ZCount | ZIncrBy | ZMPop | ZMScore | ZPopMax | ZPopMin | ZRank | ZRem
        | ZRemRangeByRank | ZRemRangeByScore | ZRevRank | ZScore | BZMPop | BZPopMax | BZPopMin => {
            Some(MEMBER_FRACTION)
        }
        HRandField | LPos | LRange | SRandMember | ZLexCount | ZRandMember | ZRange | ZRangeByLex | ZRangeByScore
        | ZRemRangeByLex | ZRevRange | ZRevRangeByLex | ZRevRangeByScore => Some(RANGE_FRACTION),
        _ => None,
    }
}

impl Forecast {
    /// Starts the next write. Only the latest `open` writes before it are not applied yet.
    #[inline]
    pub(crate) fn begin_write(&mut self, open: usize) {
        let ended = self.writes.saturating_sub(open as u64);
        while let Some(Addition { key_hash, bytes, .. }) = self.additions.pop_front_if(|first| first.write <= ended) {
            let left = self.added.entry(key_hash).or_insert(bytes);
            *left -= bytes;
            if *left == 0 {
                self.added.remove(&key_hash);
            }
            if self.additions.is_empty() {
                self.added.shrink_to(SPARE_KEYS_MAX);
                self.additions.shrink_to(SPARE_KEYS_MAX);
            }
        }
        self.writes += 1;
    }

    /// Remembers the long values in an encoded request without commands.
    #[inline]
    pub(crate) fn add_puts(&mut self, archive: &[u8]) {
        if archive.len() >= SHORT_BYTES
            && let Ok(request) = ringraft_net::wire::view_request(archive)
        {
            for operation in request.operations().filter(|operation| operation.payload_bytes() >= SHORT_BYTES) {
                self.grow(operation.key().unwrap_or_default(), operation.payload_bytes());
            }
        }
    }

    /// Remembers what the commands of a request add. Returns the bytes that they will scan, write or return.
    pub(crate) fn add_commands(&mut self, request: &ArchivedRequest, machine: &StateMachine) -> usize {
        request.operations().map(|operation| self.add_command(&operation, machine)).sum()
    }

    pub(in super::super) fn add_command(&mut self, operation: &OperationRef<'_>, machine: &StateMachine) -> usize {
        use Verb::*;
        let OperationRef::Command { text, .. } = *operation else { return 0 };
        let Some((command, words)) = commands::parse(text) else { return 0 };
        let word = |index: usize| words.clone().nth(index).unwrap_or_default();
        let number = || numbers::integer(word(2)).unwrap_or(0);
        let bounded = |number: i64| number.clamp(0, u32::MAX.into()) as usize;
        let mut cost: usize = operation.keys().map(|key| self.cost_at(key, command.verb, machine)).sum();
        match command.verb {
            // A negative count repeats members.
            HRandField | SRandMember | ZRandMember => {
                cost += bounded(number().saturating_mul(-(REPLY_OVERHEAD_BYTES as i64)));
            }
            SetRange => {
                cost += bounded(number());
                self.grow_to(word(1), bounded(number()) + text.len(), machine);
            }
            Copy | Rename | RenameNx => {
                cost = cost.max(SHORT_BYTES);
                self.grow_to(word(2), self.size(word(1), machine), machine);
            }
            SDiffStore | SInterStore | SUnionStore | ZDiffStore | ZInterStore | ZRangeStore | ZUnionStore => {
                cost = cost.max(SHORT_BYTES);
                let source_bytes = operation.keys().skip(1).map(|key| self.size(key, machine)).sum();
                self.grow_to(word(1), source_bytes, machine);
            }
            // One member may be all of the source.
            LMove | RPopLPush | BLMove | BRPopLPush => self.grow_to(word(2), self.size(word(1), machine), machine),
            SMove => self.grow(word(2), text.len()),
            _ if command.reads() => {}
            verb if verb == Append || indexed_fraction(verb).is_some() => {
                self.grow(operation.keys().next().unwrap_or_default(), text.len());
            }
            _ if text.len() >= SHORT_BYTES => {
                let longest = words.clone().map(<[u8]>::len).max().unwrap_or(0);
                operation.keys().for_each(|key| self.grow_to(key, longest, machine));
            }
            _ => {}
        }
        if command.reads() { cost.max(SHORT_BYTES) } else { cost }
    }

    /// What a command costs at one of its keys.
    fn cost_at(&self, key: &[u8], verb: Verb, machine: &StateMachine) -> usize {
        let bytes = self.size(key, machine);
        if bytes < SHORT_BYTES || machine.next_command_rules() == CommandRules::Protocol9 {
            return bytes;
        }
        let is_regular = machine.store.is_regular(key);
        let fraction = match verb {
            Verb::Expire | Verb::ExpireAt | Verb::PExpire | Verb::PExpireAt => is_regular.map(|_| MEMBER_FRACTION),
            // Without an index, the first open write of the key pays for building it.
            _ => indexed_fraction(verb).filter(|_| is_regular.unwrap_or_else(|| self.added_bytes(key) > 0)),
        };
        fraction.map_or(bytes, |fraction| (bytes / fraction).max(bytes.min(LARGE_BYTES) / RANGE_FRACTION))
    }

    fn added_bytes(&self, key: &[u8]) -> usize {
        self.added.get(&self.added.hasher().hash_one(key)).copied().unwrap_or(0)
    }

    /// The size that the value of a key may have after the open writes.
    fn size(&self, key: &[u8], machine: &StateMachine) -> usize {
        let bytes = machine.get(key).map_or(0, <[u8]>::len) + self.added_bytes(key);
        bytes.min(machine.wire_limits.value_bytes_max)
    }

    fn grow_to(&mut self, key: &[u8], bytes: usize, machine: &StateMachine) {
        self.grow(key, bytes.saturating_sub(self.size(key, machine)));
    }

    fn grow(&mut self, key: &[u8], bytes: usize) {
        if bytes > 0 {
            let key_hash = self.added.hasher().hash_one(key);
            *self.added.entry(key_hash).or_default() += bytes;
            self.additions.push_back(Addition { write: self.writes, key_hash, bytes });
        }
    }
}
