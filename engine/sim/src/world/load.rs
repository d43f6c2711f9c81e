//! The client workload: reads and writes of hot and cold keys, with one or several operations per request.
//!
//! Invariants: every written value is unique, so a value that is read identifies its write. The keys of one call share
//! a tag and therefore a group.
//! Replies are used only to pick expected values for compare-and-set.

use std::collections::BTreeMap;

use ringraft_net::wire::{Consistency, Operation, OperationResult};

use super::{Stage, World};
use crate::checkers::Checked;
use crate::events::Event;
use crate::plan::{ClientLoad, RunPlan};
use crate::random::Random;

/// Keys that share a tag.
const KEYS_PER_TAG: u64 = 3;
/// Values remembered for comparing.
const KNOWN_MAX: usize = 64;
/// During overload, a client's request rate and its limit of outstanding requests grow by this factor.
const OVERLOAD: u64 = 12;
/// A light load is this many times slower than the planned one.
const LIGHT_LOAD: u64 = 16;

/// How recent the state that a read sees must be.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Freshness {
    pub(crate) consistency: Consistency,
    /// The bound of a stale read; 0 means no bound.
    pub(crate) max_staleness_ms: u32,
}

impl Freshness {
    pub(crate) const LINEARIZABLE: Self = Self { consistency: Consistency::Linearizable, max_staleness_ms: 0 };
}

/// A client's request generator.
pub(crate) struct RequestGenerator {
    random: Random,
    /// Draws the kinds of reads.
    kinds: Random,
    client: usize,
    written: u64,
    known: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
}

impl RequestGenerator {
    pub(crate) fn new(plan: &RunPlan, client: usize) -> Self {
        let random = Random::stream(plan.seed, &format!("client {client}"));
        let kinds = Random::stream(plan.seed, &format!("kinds of reads of client {client}"));
        Self { random, kinds, client, written: 0, known: BTreeMap::new() }
    }

    fn key(&mut self, load: &ClientLoad) -> Vec<u8> {
        let tag = self.tag(load);
        self.key_of(load, tag)
    }

    fn tag(&mut self, load: &ClientLoad) -> u64 {
        if self.random.chance(load.hot_per_million) {
            self.random.below(load.hot_tags)
        } else {
            load.hot_tags + self.random.below(load.cold_tags)
        }
    }

    fn key_of(&mut self, load: &ClientLoad, tag: u64) -> Vec<u8> {
        key(load, tag, self.random.below(KEYS_PER_TAG))
    }

    fn value(&mut self, load: &ClientLoad) -> Vec<u8> {
        self.written += 1;
        let mut value = format!("{}.{}.", self.client, self.written).into_bytes();
        let length = self.random.magnitude(load.value_bytes_min, load.value_bytes_max.max(8)) as usize;
        if value.len() < length {
            value.resize(length, b'_');
        }
        value
    }

    fn put(&mut self, load: &ClientLoad, key: Vec<u8>) -> Operation {
        Operation::Put { key, value: self.value(load) }
    }

    fn compare_and_set(&mut self, load: &ClientLoad, key: Vec<u8>) -> Operation {
        let expected = self.known.get(&key).cloned().flatten();
        Operation::CompareAndSet { key, expected, value: self.value(load) }
    }

    /// How fresh the next request must be, with the bound of a stale read in milliseconds.
    fn freshness(&mut self, load: &ClientLoad, stale: bool) -> Freshness {
        const FRESH: [Consistency; 3] = [Consistency::Linearizable, Consistency::Lease, Consistency::Follower];
        if stale {
            return Freshness { consistency: Consistency::Stale, max_staleness_ms: *self.kinds.pick(&load.bounds_ms) };
        }
        Freshness { consistency: FRESH[self.kinds.weighted(&load.reads).unwrap_or(0)], max_staleness_ms: 0 }
    }

    /// The next request.
    fn next(&mut self, load: &ClientLoad) -> (Vec<Operation>, Freshness) {
        let what = self.random.weighted(&load.mix).unwrap_or(0);
        let freshness = self.freshness(load, what == 1);
        let operations = match what {
            0 | 1 => vec![Operation::Get { key: self.key(load) }],
            2 => {
                let key = self.key(load);
                vec![self.put(load, key)]
            }
            3 => vec![Operation::Delete { key: self.key(load) }],
            4 => {
                let key = self.key(load);
                vec![self.compare_and_set(load, key)]
            }
            5 => self.several(load),
            _ => {
                let tag = self.tag(load);
                (0..KEYS_PER_TAG).map(|number| Operation::Get { key: key(load, tag, number) }).collect()
            }
        };
        (operations, freshness)
    }

    /// Several operations of one tag, all or nothing.
    fn several(&mut self, load: &ClientLoad) -> Vec<Operation> {
        let tag = self.tag(load);
        let count = self.random.between(2, 4);
        let mut operations = Vec::new();
        for _ in 0..count {
            let key = self.key_of(load, tag);
            operations.push(match self.random.below(5) {
                0 => Operation::Get { key },
                1 => Operation::Delete { key },
                2 => self.compare_and_set(load, key),
                _ => self.put(load, key),
            });
        }
        operations
    }

    /// Remembers observed values for later compare-and-sets.
    pub(crate) fn learn(&mut self, operations: &[Operation], results: &[OperationResult]) {
        for pair in operations.iter().zip(results) {
            let (key, value) = match pair {
                (Operation::Get { key }, OperationResult::Value(value)) => (key, value.clone()),
                (Operation::Put { key, value }, OperationResult::Put { .. }) => (key, Some(value.clone())),
                (Operation::CompareAndSet { key, value, .. }, OperationResult::Compared { swapped: true, .. }) => {
                    (key, Some(value.clone()))
                }
                (Operation::CompareAndSet { key, .. }, OperationResult::Compared { current, .. }) => {
                    (key, current.clone())
                }
                (Operation::Delete { key }, OperationResult::Deleted { .. }) => (key, None),
                _ => continue,
            };
            if self.known.len() >= KNOWN_MAX && !self.known.contains_key(key) {
                self.known.pop_first();
            }
            self.known.insert(key.clone(), value);
        }
    }
}

/// Builds a key. The first tag in braces decides its group.
fn key(load: &ClientLoad, tag: u64, number: u64) -> Vec<u8> {
    format!("{}{{t{tag}}}k{number}", if load.is_skewed { "{all}" } else { "" }).into_bytes()
}

/// Every key the load may touch.
pub(crate) fn all_keys(load: &ClientLoad) -> impl Iterator<Item = (u64, Vec<Vec<u8>>)> {
    let tags = load.hot_tags + load.cold_tags;
    (0..tags).map(move |tag| (tag, (0..KEYS_PER_TAG).map(|number| key(load, tag, number)).collect()))
}

impl World {
    /// How many times slower than planned the clients are now. A run that has spent its budget of events goes on with a light
    /// load, until all nodes are healed: they must catch up under the whole load.
    pub(super) fn load_divisor(&self) -> u64 {
        let is_spent = match self.stage {
            Stage::Faults | Stage::Majority => self.trace.events() > self.events_max,
            Stage::Healed | Stage::Unlimited => false,
        };
        if is_spent { LIGHT_LOAD } else { 1 }
    }

    /// A client generates a request and schedules its next one.
    pub(crate) fn client_ask(&mut self, client: usize, generation: u32) -> Checked {
        if self.clients[client].generation != generation || !self.clients_active {
            return Ok(());
        }
        let factor = if self.active_faults.overload { OVERLOAD } else { 1 };
        let load = &self.plan.load;
        let mean_us = load.pause_us * self.load_divisor() / factor;
        let pause_us = 1 + self.clients[client].generator.random.waiting_us(mean_us);
        let outstanding_max = load.outstanding_max * factor as usize;
        self.events.after(pause_us, Event::ClientAsk { client, generation });
        if self.clients[client].open.len() >= outstanding_max {
            return Ok(());
        }
        let (operations, freshness) = self.clients[client].generator.next(load);
        self.submit(client, operations, freshness, None)?;
        self.client_command(client)
    }
}
