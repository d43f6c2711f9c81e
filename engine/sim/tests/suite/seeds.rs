//! A seed always gives the same run. Fifty seeds pass, and so does every scenario.
//!
//! No seed is kept for a fault that it has found, because any change gives it another run. A fix gets a direct test.

use ringraft_sim::runner::{Campaign, campaign};
use ringraft_sim::scenario::{SCENARIOS, run_scenario};
use ringraft_sim::{TraceMode, run_seed};

const JOBS: usize = 2;
/// This seed reproduced every past failure of a scenario.
const SCENARIO_SEED: u64 = 4;

#[track_caller]
fn assert_clean(seed: u64) {
    let run = run_seed(seed, TraceMode::Hash);
    if let Some(violation) = run.violation {
        let lines = run_seed(seed, TraceMode::Last).lines.join("\n");
        panic!("{lines}\nseed {seed}: {violation}\nagain: ringraft sim --seed {seed} --trace");
    }
}

#[test]
fn one_seed_passes_and_repeats_itself() {
    let (first, second) = (run_seed(1, TraceMode::Hash), run_seed(1, TraceMode::Last));
    assert_eq!((first.violation, first.trace_hash), (None, second.trace_hash));
}

/// A node is paused while its groups outgrow its volume, and another one stalls afterwards.
#[test]
#[ignore = "a long campaign: bash .ci/run campaigns"]
fn campaign_in_which_a_volume_is_outgrown_demands_no_service_of_it() {
    assert_clean(123_007_980);
}

#[test]
#[ignore = "a long campaign: bash .ci/run campaigns"]
fn campaign_of_repeats_gives_the_same_runs() {
    let (mut added, mut removed) = (0, 0);
    for seed in 1..=6 {
        let (first, second) = (run_seed(seed, TraceMode::Hash), run_seed(seed, TraceMode::Last));
        added += first.statistics.nodes_added;
        removed += first.statistics.nodes_removed;
        assert_eq!(first.trace_hash, second.trace_hash, "seed {seed}");
        assert_eq!(first.statistics, second.statistics, "seed {seed}");
        assert!(first.lines.is_empty() && !second.lines.is_empty());
    }
    assert!(added > 0 && removed > 0, "members change in some of them");
    let (one, other) = (run_seed(1, TraceMode::Hash), run_seed(2, TraceMode::Hash));
    assert_ne!(one.trace_hash, other.trace_hash, "two seeds are two runs");
}

#[test]
#[ignore = "a long campaign: bash .ci/run campaigns"]
fn campaign_of_fifty_seeds_finds_nothing() {
    let first = 1_000_000;
    let fresh = Campaign { first, behind: first + 50, within: None, jobs: JOBS, keep_going: false };
    let summary = campaign(&fresh, |seed| run_seed(seed, TraceMode::Hash), |_, _| {});
    if let Some((seed, _)) = summary.violations.first() {
        assert_clean(*seed);
    }
    assert_eq!(summary.seeds, 50);
    let counts = summary.statistics;
    assert!(counts.done > 1_000 && counts.elections > 50 && counts.crashes > 10, "they did something: {counts:?}");
    assert!(counts.nodes_added > 5 && counts.replicas_dropped > 5, "members changed in some of them: {counts:?}");
}

#[test]
#[ignore = "a long campaign: bash .ci/run campaigns"]
fn campaign_of_every_scenario_holds() {
    for scenario in SCENARIOS {
        let run = run_scenario(scenario, SCENARIO_SEED, TraceMode::Last);
        assert_eq!(run.violation, None, "scenario {}:\n{}", scenario.name, run.lines.join("\n"));
    }
}
