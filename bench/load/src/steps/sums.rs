//! Sums of the steps of writes, by latency, so that any class of writes can be described afterwards.
//!
//! Invariant: memory depends on the range of latencies, not on the number of writes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::breakdown::{ClassReport, StepReport, StepsReport, WriteStep};
use crate::figures::rounded;

/// A step, its node, and nanoseconds.
pub(super) type StepTime = (WriteStep, Option<u64>, i64);

/// The writes of one latency.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct EqualWrites {
    writes: f64,
    /// Sums in nanoseconds.
    steps: Vec<(WriteStep, Option<u64>, f64)>,
}

impl EqualWrites {
    fn add(&mut self, step: WriteStep, node: Option<u64>, ns: f64) {
        match self.steps.iter_mut().find(|sum| (sum.0, sum.1) == (step, node)) {
            Some(sum) => sum.2 += ns,
            None => self.steps.push((step, node, ns)),
        }
    }

    fn add_share(&mut self, other: &Self, share: f64) {
        self.writes += other.writes * share;
        other.steps.iter().for_each(|sum| self.add(sum.0, sum.1, sum.2 * share));
    }
}

/// Writes by their latency in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StepSums(BTreeMap<i64, EqualWrites>);

impl StepSums {
    /// Adds `count` equal writes to those of latency `latency_ns`, which the caller rounds.
    pub(super) fn add(&mut self, latency_ns: i64, steps: &[StepTime], count: u32) {
        let equal = self.0.entry(latency_ns).or_default();
        equal.writes += f64::from(count);
        steps.iter().for_each(|step| equal.add(step.0, step.1, step.2 as f64 * f64::from(count)));
    }

    /// Adds the writes of another round or generator.
    pub fn merge(&mut self, other: &Self) {
        other.0.iter().for_each(|(latency_ns, equal)| self.0.entry(*latency_ns).or_default().add_share(equal, 1.0));
    }

    /// `None` if no write was traced.
    pub fn report(&self) -> Option<StepsReport> {
        // A write without timestamps has only a `Round` step without a node. Return `None` if all writes are like that.
        self.0.values().flat_map(|equal| &equal.steps).find(|sum| sum.1.is_some() || sum.0 != WriteStep::Round)?;
        let count: f64 = self.0.values().map(|equal| equal.writes).sum();
        let class = |from: f64, to: f64| {
            let first = (count * from).floor().min(count - 1.0);
            self.class(first, (count * to).floor().max(first + 1.0))
        };
        Some(StepsReport { writes: count as usize, median: class(0.45, 0.55), slowest: class(0.99, 1.0) })
    }

    /// The writes with the ranks `first..end`.
    fn class(&self, first: f64, end: f64) -> ClassReport {
        let (mut sum, mut rank) = (EqualWrites::default(), 0.0_f64);
        for equal in self.0.values() {
            let inside = (rank + equal.writes).min(end) - rank.max(first);
            if inside > 0.0 {
                sum.add_share(equal, inside / equal.writes);
            }
            rank += equal.writes;
        }
        sum.steps.sort_by_key(|step| (step.0, step.1));
        let mean_us = |ns: f64| rounded(ns / 1_000.0 / sum.writes);
        ClassReport {
            writes: sum.writes.round() as usize,
            mean_us: mean_us(sum.steps.iter().map(|step| step.2).sum()),
            steps: sum.steps.iter().map(|it| StepReport { step: it.0, node: it.1, mean_us: mean_us(it.2) }).collect(),
        }
    }
}
