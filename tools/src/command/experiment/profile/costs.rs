//! Computes the CPU cost of functions and compares two profiles.
//!
//! Invariant: profiles with a load are compared by CPU time per operation, because a faster build does more in the same
//! time. Profiles without a load are compared by CPU time per second.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::text;
use ringraft_tools::perf::FREQUENCY;
use serde::Serialize;

use super::{ON_CPU, ProfileReport, REPORT};

/// The longest file of a baseline. Folded stacks of a long profile have a few megabytes.
const FILE_BYTES_MAX: usize = 64 << 20;
/// The minimum share of complete stacks for a flame graph to show callers reliably.
const WHOLE_MIN_PERCENT: f64 = 50.0;

/// The number of samples below which a profile gets a warning. With fewer, the time of a function that has 5% of the
/// samples is uncertain by more than a seventh.
pub(super) const SAMPLES_MIN: u64 = 1_000;

/// Processor time by stack.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Costs {
    per: Per,
    /// The arguments of the profiled load.
    load: Vec<String>,
    /// The percentage of the stacks that unwind to their thread's entry point.
    whole_percent: f64,
    /// Without the lost ones.
    samples: u64,
    lost_samples: u64,
    /// Nanoseconds, by stack without the number of its node.
    by_stack: BTreeMap<String, f64>,
}

/// The unit that CPU time is divided by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Per {
    Operation,
    Second,
}

/// A function in two profiles: its own time, without the functions that it called.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Changed {
    pub(super) function: String,
    pub(super) before_ns: f64,
    pub(super) now_ns: f64,
}

/// Two profiles.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Comparison {
    pub(super) per: Per,
    pub(super) before_ns: f64,
    pub(super) now_ns: f64,
    /// The largest differences.
    pub(super) functions: Vec<Changed>,
}

impl Costs {
    pub(super) fn new(report: &ProfileReport, on_cpu: &BTreeMap<String, u64>) -> Self {
        let (per, count) = match &report.load {
            Some(load) => (Per::Operation, load.achieved_ops_s * report.duration_s),
            None => (Per::Second, report.duration_s),
        };
        let sample_ns = 1e9 / f64::from(FREQUENCY) / count.max(f64::MIN_POSITIVE);
        let mut by_stack = BTreeMap::new();
        for (stack, samples) in on_cpu {
            *by_stack.entry(anonymous(stack)).or_default() += *samples as f64 * sample_ns;
        }
        let (load, whole_percent) = (report.load_arguments.clone(), report.whole_stacks_percent);
        let samples = on_cpu.values().sum::<u64>().saturating_sub(report.lost_samples);
        Self { per, load, whole_percent, samples, lost_samples: report.lost_samples, by_stack }
    }

    /// Reads the costs of an earlier profile, for comparison with a profile in the unit `per`.
    pub(super) fn read(dir: &Path, per: Per) -> Result<Self> {
        let text = |name| {
            let path = dir.join(name);
            text::read(&path, FILE_BYTES_MAX)
                .with_context(|| format!("no profile in {}: cannot read {name}", dir.display()))
        };
        let report = serde_json::from_str(&text(REPORT)?).map_err(|error| {
            anyhow!("{} is damaged: {}", dir.join(REPORT).display(), excerpt(error, MESSAGE_CHARS_MAX))
        })?;
        let line = |line: &str| {
            let (stack, samples) = line.rsplit_once(' ')?;
            Some((stack.to_owned(), samples.parse().ok()?))
        };
        let stacks: Option<BTreeMap<String, u64>> = text(ON_CPU)?.lines().map(line).collect();
        let stacks = stacks.with_context(|| format!("{} is damaged", dir.join(ON_CPU).display()))?;
        let costs = Self::new(&report, &stacks);
        ensure!(
            costs.per == per,
            "{} cannot be the baseline: one of the two profiles has a load of its own (`ringraft profile` without --pid and \
             --dir), and the other one has not",
            dir.display()
        );
        Ok(costs)
    }

    /// Reasons why a comparison with `before` may be misleading.
    pub(super) fn doubts(&self, before: &Self) -> Vec<String> {
        let mut doubts = Vec::new();
        if self.load != before.load {
            let load = before.load.join(" ");
            doubts.push(format!("the baseline was made with other options (`-- {load}`); if its load differs, the costs cannot be compared"));
        }
        if before.samples < SAMPLES_MIN {
            let samples = before.samples;
            doubts.push(format!(
                "the baseline has only {samples} samples, so differences may be chance: record it for longer"
            ));
        }
        if before.lost_samples > 0 {
            let lost = before.lost_samples;
            doubts.push(format!(
                "the baseline lost about {lost} samples, so its functions seem cheaper than they were: record it again"
            ));
        }
        if !self.has_whole_stacks() || !before.has_whole_stacks() {
            doubts.push(String::from(
                "the stacks of one build are not whole, so there is no difference.svg; build it with \
                 `RUSTFLAGS='-C force-frame-pointers=yes'`",
            ));
        }
        doubts
    }

    /// Whether enough stacks are complete. In truncated stacks, functions appear to have no caller.
    pub(super) fn has_whole_stacks(&self) -> bool {
        self.whole_percent >= WHOLE_MIN_PERCENT
    }

    fn by_function(&self) -> BTreeMap<&str, f64> {
        let mut functions = BTreeMap::new();
        for (stack, ns) in &self.by_stack {
            *functions.entry(stack.rsplit(';').next().unwrap_or_default()).or_default() += ns;
        }
        functions
    }

    /// Compares `self` with `before` and keeps the `shown` largest differences.
    pub(super) fn compare(&self, before: &Self, shown: usize) -> Comparison {
        let (old, new) = (before.by_function(), self.by_function());
        let names: BTreeSet<&str> = old.keys().chain(new.keys()).copied().collect();
        let changed = |name: &str| {
            let [before_ns, now_ns] = [&old, &new].map(|costs| costs.get(name).copied().unwrap_or(0.0));
            Changed { function: name.to_owned(), before_ns, now_ns }
        };
        let mut functions: Vec<Changed> = names.into_iter().map(changed).collect();
        let difference = |changed: &Changed| (changed.now_ns - changed.before_ns).abs();
        functions.sort_by(|one, other| difference(other).total_cmp(&difference(one)));
        functions.truncate(shown);
        Comparison { per: self.per, before_ns: old.values().sum(), now_ns: new.values().sum(), functions }
    }

    /// The input lines of a differential flame graph: stack, before, now, in picoseconds.
    pub(super) fn difference(&self, before: &Self) -> Vec<String> {
        let stacks: BTreeSet<&String> = self.by_stack.keys().chain(before.by_stack.keys()).collect();
        let of = |costs: &Self, stack| costs.by_stack.get(stack).copied().unwrap_or(0.0) * 1e3;
        stacks.into_iter().map(|stack| format!("{stack} {:.0} {:.0}", of(before, stack), of(self, stack))).collect()
    }
}

/// Replaces the node in a stack by its role, because the leader differs between runs. A node that leads only some
/// groups becomes just "node": their number varies too.
fn anonymous(stack: &str) -> String {
    let (process, rest) = stack.split_once(';').unwrap_or((stack, ""));
    let role = process.split_once(" (").and_then(|(_, role)| role.strip_suffix(')'));
    let role = role.filter(|role| matches!(*role, "leader" | "follower")).unwrap_or("node");
    format!("{role};{rest}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn costs(per: Per, stacks: &[(&str, f64)]) -> Costs {
        let by_stack = stacks.iter().map(|(stack, ns)| ((*stack).to_owned(), *ns)).collect();
        Costs {
            per,
            load: vec![String::from("--closed")],
            whole_percent: 90.0,
            samples: SAMPLES_MIN,
            lost_samples: 0,
            by_stack,
        }
    }

    #[test]
    fn the_largest_differences_come_first() {
        let before =
            costs(Per::Operation, &[("leader;shard;a", 500.0), ("leader;shard;a;b", 100.0), ("leader;shard;c", 70.0)]);
        let now = costs(
            Per::Operation,
            &[("leader;shard;a", 480.0), ("leader;shard;a;b", 300.0), ("follower;shard;b", 50.0)],
        );
        let compared = now.compare(&before, 2);
        assert_eq!((compared.before_ns, compared.now_ns), (670.0, 830.0));
        let changed = |function: &str, before_ns, now_ns| Changed { function: function.to_owned(), before_ns, now_ns };
        assert_eq!(compared.functions, [changed("b", 100.0, 350.0), changed("c", 70.0, 0.0)]);
        assert_eq!(now.difference(&before)[1], "leader;shard;a 500000 480000");
    }

    #[test]
    fn an_unreliable_comparison_is_reported() {
        let now = costs(Per::Operation, &[]);
        assert_eq!(now.doubts(&now), [""; 0]);
        let doubts = now.doubts(&Costs { load: Vec::new(), whole_percent: 7.0, ..now.clone() });
        assert!(doubts[0].contains("other options") && doubts[1].contains("not whole"), "{doubts:?}");
    }

    #[test]
    fn another_node_may_lead() {
        assert_eq!(anonymous("node 2 (leader);shard-0;turn"), "leader;shard-0;turn");
        for other in ["process 17", "node 3 (leads 2 of 8 groups)"] {
            assert_eq!(anonymous(&format!("{other};shard-0;turn")), "node;shard-0;turn");
        }
    }
}
