//! Decides which suspect made operations wait, if the ledgers of a run prove it.
//!
//! # The problem
//!
//! On a shared machine something is always going on, so every stall overlaps with some suspect. A wrong explanation
//! sends people to mend the wrong thing. So a suspect is named only for what it cost *beyond the calm parts of the same
//! run*: the slots in which no operation waited as long as those that need an explanation. For a background task, the
//! limit is half as long.
//!
//! # An example
//!
//! An operation waited for 400 ms, which touches five slots.
//!
//! | suspect | lost in these slots | lost in five calm slots | share of the wait | less the earlier suspects |
//! |---|---|---|---|---|
//! | cores | 190 ms | 150 ms | 10% | 10% |
//! | disk of node 1 | 385 ms | 5 ms | 95% | 85% |
//!
//! The disk is named. The cores would have got the blame for 190 ms if the calm slots had not been asked.
//!
//! # Invariants
//!
//! - At most one suspect is named, and only for at least [`SHARE_MIN`] of the waits.
//! - Without calm slots nothing is named. What slows all of a run equally cannot be told from the system's own speed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use ringraft_load::ledger::{Ledger, SLOT_S, Suspect, slots};
use ringraft_load::stalls::length;
use serde::{Deserialize, Serialize};

/// The suspects whose cost is measured. Each can make the later ones look slow: a node without a core is late to see
/// the end of its flush, and a leader holds its messages back while the follower's disk is slow.
const IN_ORDER: [Suspect; 6] =
    [Suspect::Steal, Suspect::Cores, Suspect::Generator, Suspect::Disk, Suspect::BareDisk, Suspect::Link];
/// The part of the waits that a suspect must account for.
const SHARE_MIN: f64 = 0.5;
/// A node is named if it has at least this fraction of the share of the node with the greatest.
const NODE_SHARE_MIN: f64 = 0.25;
/// Fewer calm slots do not show what is usual.
const CALM_SLOTS_MIN: usize = 5;
/// Fewer long waits may fall into a background task by chance.
const TASK_WAITS_MIN: usize = 5;

/// A cause that the verdict names.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cause {
    pub(crate) cause: Suspect,
    pub(crate) nodes: BTreeSet<u64>,
    /// The name of a background task.
    pub(crate) task: Option<String>,
    /// The start and end of the wait that it explains, in seconds; `None` if it explains the p99.
    pub(crate) wait_s: Option<[f64; 2]>,
}

impl Cause {
    pub(crate) fn new(cause: Suspect, nodes: BTreeSet<u64>) -> Self {
        Self { cause, nodes, task: None, wait_s: None }
    }
}

/// What knows the causes of a run.
#[derive(Clone, Copy)]
pub(crate) enum Witness<'a> {
    /// The ledgers of its rounds.
    Ledgers(&'a [Ledger]),
    /// For a merged report: what the single reports have named. Their files have no ledgers.
    Reports(&'a [Cause]),
}

impl Witness<'_> {
    /// The cause of one wait on the report's time axis. Slots are calm if their waits are shorter than `calm_s`.
    pub(crate) fn of_wait(self, wait: &Range<f64>, calm_s: f64) -> Option<Cause> {
        match self {
            Self::Ledgers(ledgers) => {
                let ledger = ledgers.iter().rfind(|ledger| ledger.placed_at_s <= wait.start)?;
                let in_round = wait.start - ledger.placed_at_s..wait.end - ledger.placed_at_s;

                let mut shares = Shares::default();
                shares.add(ledger, &calm_slots(ledger, calm_s), &[(in_round, 1.0)]);
                shares.cause()
            }
            Self::Reports(causes) => {
                let covers_most = |cause: &&Cause| {
                    let overlap_s = cause.wait_s.map_or(0.0, |[from, to]| to.min(wait.end) - from.max(wait.start));
                    overlap_s >= SHARE_MIN * length(wait) && cause.cause != Suspect::SilentNode
                };
                causes.iter().find(covers_most).cloned()
            }
        }
    }

    /// The cause of the waits that are longer than the p99, and then the background task during which they happened.
    /// Either may be missing.
    pub(crate) fn of_tail(self, p99_s: f64) -> Vec<Cause> {
        let ledgers = match self {
            Self::Ledgers(ledgers) => ledgers,
            Self::Reports(causes) => return causes.iter().filter(|cause| cause.wait_s.is_none()).cloned().collect(),
        };

        let mut shares = Shares::default();
        let mut tasks = TaskCounts::default();
        for ledger in ledgers {
            // The longest wait of a slot stands for the others. At a steady rate, a pause puts operations into the tail
            // for as long as it outlasts the p99, so that time is its weight.
            let weighted = ledger.waits.iter().map(|ended| (ended.longest.clone(), length(&ended.longest) - p99_s));
            let long_waits: Vec<WeightedWait> = weighted.filter(|(_, weight)| *weight > 0.0).collect();

            shares.add(ledger, &calm_slots(ledger, p99_s), &long_waits);

            // A long task can cause many waits just below the p99. Their slots must not speak for its innocence.
            tasks.add(ledger, &calm_slots(ledger, p99_s / 2.0), &long_waits);
        }

        // A node's task can use up its disk, its link or the cores. It cannot hold up the hypervisor or the generator.
        let measured = shares.cause();
        let is_outside = measured.as_ref().is_some_and(|it| matches!(it.cause, Suspect::Steal | Suspect::Generator));
        let task = if is_outside { None } else { tasks.cause() };
        measured.into_iter().chain(task).collect()
    }
}

type WeightedWait = (Range<f64>, f64);

/// The slots in which operations succeeded, and none was waiting that took `calm_s` or more. Empty if they are too few.
fn calm_slots(ledger: &Ledger, calm_s: f64) -> Vec<usize> {
    let mut calm = Vec::new();

    // A wait is recorded in the slot of its end, so go backwards to know the long waits that pass through a slot.
    let mut disturbed_from = usize::MAX;
    for (slot, ended) in ledger.waits.iter().enumerate().rev() {
        if length(&ended.longest) >= calm_s {
            disturbed_from = disturbed_from.min(slots(&ended.longest).start);
        }
        if slot < disturbed_from && !ended.has_failure && !ended.longest.is_empty() {
            calm.push(slot);
        }
    }

    if calm.len() < CALM_SLOTS_MIN { Vec::new() } else { calm }
}

/// The parts of some waits that each suspect accounts for, as weighted sums.
#[derive(Default)]
struct Shares {
    weight: f64,
    of_suspects: BTreeMap<Suspect, f64>,
    of_nodes: BTreeMap<(Suspect, u64), f64>,
}

impl Shares {
    fn add(&mut self, ledger: &Ledger, calm: &[usize], waits: &[WeightedWait]) {
        // The waits of a round without calm slots count as unexplained.
        self.weight += waits.iter().map(|(_, weight)| weight).sum::<f64>();
        if calm.is_empty() {
            return;
        }

        for suspect in IN_ORDER {
            let own = || ledger.lost_s.iter().filter(|((of, _), _)| *of == suspect);
            let at = |series: &[f32], slot: usize| series.get(slot).copied().map_or(0.0, f64::from);

            // Nodes that share a disk all lose the same moment, so a slot counts for the worst hit node alone.
            let worst_s = |slot| own().map(|(_, series)| at(series, slot)).fold(0.0, f64::max);
            *self.of_suspects.entry(suspect).or_default() += weighted_share(worst_s, calm, waits);

            for (node, series) in own().filter_map(|((_, node), series)| Some(((*node)?, series))) {
                let share = weighted_share(|slot| at(series, slot), calm, waits);
                *self.of_nodes.entry((suspect, node)).or_default() += share;
            }
        }
    }

    fn cause(&self) -> Option<Cause> {
        // A suspect gets only what no earlier one accounts for. So the parts add up to 1 at most, and only one suspect
        // can have more than half.
        let mut explained = 0.0;
        for suspect in IN_ORDER {
            let share = self.of_suspects.get(&suspect)? / self.weight;
            if share - explained >= SHARE_MIN {
                return Some(Cause::new(suspect, self.involved_nodes(suspect)));
            }
            explained = share.max(explained);
        }
        None
    }

    fn involved_nodes(&self, suspect: Suspect) -> BTreeSet<u64> {
        let own = || self.of_nodes.range((suspect, 0)..=(suspect, u64::MAX));
        let greatest = own().map(|(_, sum)| *sum).fold(0.0, f64::max);
        own().filter(|(_, sum)| **sum >= NODE_SHARE_MIN * greatest).map(|((_, node), _)| *node).collect()
    }
}

/// The part of each wait that was lost beyond the level of the calm slots, times the wait's weight, and summed up.
fn weighted_share(lost_s: impl Fn(usize) -> f64, calm: &[usize], waits: &[WeightedWait]) -> f64 {
    let mut calm_s: Vec<f64> = calm.iter().copied().map(&lost_s).collect();
    calm_s.sort_by(f64::total_cmp);
    let mean_s = calm_s.iter().sum::<f64>() / calm_s.len() as f64;
    let high_s = calm_s[calm_s.len() * 9 / 10].max(mean_s);

    // A slot is longer than most waits, so the excess is noisy. A wait with less than the mean counts against the
    // suspect, which lets the noise cancel out over many waits. A long wait may be the only one, and may have fallen
    // into a busy phase, so it must stand out from nine of ten calm slots.
    let share_of = |wait: &Range<f64>| {
        let level_s = if length(wait) < SLOT_S { mean_s } else { high_s };
        let excess_s: f64 = slots(wait).map(|slot| lost_s(slot) - level_s).sum();
        (excess_s / length(wait)).clamp(-1.0, 1.0)
    };
    waits.iter().map(|(wait, weight)| weight * share_of(wait)).sum()
}

/// How many long waits and calm slots there were, and how many of them fell into each background task.
#[derive(Default)]
struct TaskCounts {
    long_waits: usize,
    calm_slots: usize,
    tasks: BTreeMap<String, DuringTask>,
}

#[derive(Default)]
struct DuringTask {
    long_waits: usize,
    calm_slots: usize,
    nodes: BTreeSet<u64>,
}

impl TaskCounts {
    fn add(&mut self, ledger: &Ledger, calm: &[usize], long_waits: &[WeightedWait]) {
        // The waits of one pause overlap. They count once, or a single pause would look like a pattern.
        let mut separate: Vec<&Range<f64>> = Vec::new();
        for (wait, _) in long_waits {
            if separate.last().is_none_or(|previous| previous.end < wait.start) {
                separate.push(wait);
            }
        }
        self.long_waits += separate.len();
        self.calm_slots += calm.len();

        for (task, spans) in &ledger.tasks {
            let mut nodes_by_slot: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
            for (node, span) in spans {
                for slot in slots(span) {
                    nodes_by_slot.entry(slot).or_default().push(*node);
                }
            }

            let during = self.tasks.entry(task.clone()).or_default();
            during.calm_slots += calm.iter().filter(|slot| nodes_by_slot.contains_key(slot)).count();
            for nodes in separate.iter().filter_map(|wait| nodes_by_slot.get(&slots(wait).start)) {
                during.long_waits += 1;
                during.nodes.extend(nodes);
            }
        }
    }

    /// The task that ran during most of the long waits, after its part of the calm slots is deducted.
    fn cause(&self) -> Option<Cause> {
        if self.calm_slots == 0 {
            return None;
        }

        let share = |during: &DuringTask| {
            during.long_waits as f64 / self.long_waits as f64 - during.calm_slots as f64 / self.calm_slots as f64
        };
        let is_proved = |during: &DuringTask| during.long_waits >= TASK_WAITS_MIN && share(during) >= SHARE_MIN;

        let proved = self.tasks.iter().filter(|(_, during)| is_proved(during));
        let (task, during) = proved.max_by(|(_, one), (_, other)| share(one).total_cmp(&share(other)))?;
        Some(Cause { task: Some(task.clone()), ..Cause::new(Suspect::Background, during.nodes.clone()) })
    }
}
