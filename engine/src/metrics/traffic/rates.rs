//! Picks the samples, and estimates the rates of keys and clients from them.
//!
//! Invariant: each request is sampled by chance, so no pattern of a client can hide a key or exaggerate it.

use std::collections::{BTreeMap, VecDeque};

use ringraft_net::slots;
use ringraft_net::traffic::{ClientRate, KeyRate, TrafficReport};
use ringraft_net::wire::OperationRef;

use super::request::{KeyStart, MayRead, Sender, TrafficRequest};
use crate::metrics::group_requests::RequestKind;
use crate::state_machine::RESERVED;

/// After this many samples in one tick, requests are sampled half as often.
const TICK_SAMPLES: u32 = 16;
/// Rates are those of this time, or of a shorter one if the samples do not reach back so far.
const WINDOW_US: u64 = 5_000_000;
/// Among many equal keys, some are sampled once or twice by chance. That says nothing about their rates.
const KEY_SAMPLES_MIN: u32 = 3;
/// The most items in each list of a report.
const LISTED_MAX: usize = 32;

/// Decides which requests are sampled: one in `2^halvings`.
#[derive(Clone, Debug, Default)]
pub(super) struct SamplePicker {
    random: u64,
    halvings: u32,
    /// The samples since the last tick.
    taken: u32,
}

impl SamplePicker {
    /// The upper half of a linear congruential generator, with Knuth's constants for MMIX.
    #[inline]
    fn next_random(&mut self) -> u32 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 32) as u32
    }

    /// The weight of the next request; 0 if it is not sampled.
    #[inline]
    pub(super) fn draw_weight(&mut self) -> u32 {
        if self.next_random().leading_zeros() < self.halvings {
            return 0;
        }
        let weight = 1 << self.halvings;

        // Back off within the tick, so that a burst after an idle time is not sampled whole.
        self.taken += 1;
        if self.taken.is_multiple_of(TICK_SAMPLES) {
            self.halvings = (self.halvings + 1).min(u32::BITS - 1);
        }
        weight
    }

    /// Samples twice as often if the last tick had few samples.
    pub(super) fn tick(&mut self) {
        if self.taken < TICK_SAMPLES / 2 {
            self.halvings = self.halvings.saturating_sub(1);
        }
        self.taken = 0;
    }
}

/// A sampled request, with one of its keys.
#[derive(Clone, Debug)]
pub(super) struct Sample {
    at_us: u64,
    kind: RequestKind,
    /// `None` for a request that names no key, such as a list.
    key: Option<KeyStart>,
    sender: Sender,
    /// The number of operations that it stands for.
    weight: u64,
}

impl Sample {
    /// A request with several keys is represented by a random one, which stands for all of them.
    pub(super) fn new<'a>(
        request: &TrafficRequest,
        operations: impl Iterator<Item = OperationRef<'a>> + Clone,
        weight: u32,
        picker: &mut SamplePicker,
        at_us: u64,
    ) -> Self {
        // The cluster's own keys, such as those that remember idempotent requests, are no client's.
        let keys_of = |operation: OperationRef<'a>| operation.keys().filter(|key| !key.starts_with(RESERVED));
        let count = operations.clone().flat_map(keys_of).count().max(1);

        let key = operations.flat_map(keys_of).nth(picker.next_random() as usize % count).map(KeyStart::of);
        Self { at_us, kind: request.kind, key, sender: request.sender, weight: u64::from(weight) * count as u64 }
    }
}

/// The hot keys and the busy clients. `has_forgotten` says that older samples may have been dropped for lack of space.
pub(super) fn report(
    samples: &VecDeque<Sample>,
    has_forgotten: bool,
    groups: u32,
    may_read: MayRead<'_>,
    now_us: u64,
) -> TrafficReport {
    let oldest_us = samples.front().filter(|_| has_forgotten).map_or(0, |oldest| oldest.at_us);
    let since_us = now_us.saturating_sub(WINDOW_US).max(oldest_us);
    let window_s = now_us.saturating_sub(since_us).max(1) as f64 / 1e6;
    let recent = || samples.iter().filter(|sample| sample.at_us >= since_us);

    let keys_of = |kind| {
        let hottest = hottest(recent().filter(|sample| sample.kind == kind));
        let rate_of = |(key, weight): (&KeyStart, u64)| KeyRate {
            key: key.shown(may_read),
            group: slots::group_of_slot(key.slot, groups),
            per_s: weight as f64 / window_s,
        };
        hottest.into_iter().map(rate_of).collect()
    };

    TrafficReport {
        read_keys: keys_of(RequestKind::Read),
        written_keys: keys_of(RequestKind::Write),
        clients: busiest(recent(), window_s),
        ..TrafficReport::default()
    }
}

/// The keys with the greatest sums of weights.
fn hottest<'a>(samples: impl Iterator<Item = &'a Sample>) -> Vec<(&'a KeyStart, u64)> {
    let mut sums: BTreeMap<&KeyStart, (u32, u64)> = BTreeMap::new();
    for sample in samples {
        if let Some(key) = &sample.key {
            let (count, weight) = sums.entry(key).or_default();
            *count += 1;
            *weight += sample.weight;
        }
    }

    // Samples of weight 1 are a plain count, which is true however small it is.
    sums.retain(|_, (count, weight)| *count >= KEY_SAMPLES_MIN || *weight == u64::from(*count));

    let mut hottest: Vec<_> = sums.into_iter().map(|(key, (_, weight))| (key, weight)).collect();
    hottest.sort_by_key(|(_, weight)| std::cmp::Reverse(*weight));
    hottest.truncate(LISTED_MAX);
    hottest
}

/// The clients with the greatest sums of weights. A client's connections count together, or one with a pool, or with a
/// connection for each request, would look like many idle ones.
fn busiest<'a>(samples: impl Iterator<Item = &'a Sample>, window_s: f64) -> Vec<ClientRate> {
    let mut by_client: BTreeMap<_, (&Sender, BTreeMap<u16, u64>)> = BTreeMap::new();
    for Sample { sender, weight, .. } in samples {
        let origin = &sender.origin;
        let client = (origin.address, &origin.user, &sender.name, origin.protocol as u8);
        let (_, by_port) = by_client.entry(client).or_insert((sender, BTreeMap::new()));
        *by_port.entry(origin.port).or_default() += weight;
    }

    let mut busiest = Vec::new();
    for (sender, by_port) in by_client.into_values() {
        let per_s = by_port.values().sum::<u64>() as f64 / window_s;
        let (busiest_port, weight) = by_port.into_iter().max_by_key(|(_, weight)| *weight).unwrap_or_default();
        let client = sender.client_name();
        busiest.push(ClientRate { client, per_s, busiest_port, busiest_per_s: weight as f64 / window_s });
    }

    busiest.sort_by(|one, other| other.per_s.total_cmp(&one.per_s));
    busiest.truncate(LISTED_MAX);
    busiest
}
