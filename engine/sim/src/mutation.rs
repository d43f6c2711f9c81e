//! The mutation score: reintroduces historic bugs one at a time and counts the seeds until a checker catches each.
//!
//! The search needs a build with the feature `mutants`.
//! Invariant: one mutant is active at a time, for all threads. The unmutated code must pass the same seeds.

pub use ringraft_mutants::Mutant;
use ringraft_mutants::activate;

use crate::checkers::Violation;
use crate::run_seed;
use crate::runner::{Campaign, campaign};
use crate::scenario::{SCENARIOS, Scenario, run_scenario};
use crate::trace::TraceMode;

/// Where the searches for one mutant start: far apart, so that they share no seed.
const STARTS: [u64; 3] = [1, 1_000_001, 2_000_001];

/// The mutants that random plans seldom expose, by the scenario in which they are sought.
const SOUGHT_IN_SCENARIOS: &[(&str, &[Mutant])] = &[
    // Few random plans have a node that the others outgrow.
    ("outgrown-follower", &[Mutant::StarvedForEver, Mutant::SmallLeaderOverdraws, Mutant::HeldPassesBudget]),
    ("starved-leader", &[Mutant::NewLeaderOverdraws]),
    // In a random plan, a snapshot or a new leader can rescue the follower before the run ends.
    ("lost-tail", &[Mutant::LossIgnored]),
    // One random plan in three hundred is like each of these.
    ("older-copies", &[Mutant::OlderCopyVotes]),
    ("stale-tail", &[Mutant::StaleTailStays]),
    ("long-tail", &[Mutant::TailOutgrowsFollowers]),
    ("stranded-replica", &[Mutant::StrandedForEver]),
    ("interrupted-restore", &[Mutant::RestoreUnmarked]),
    // The disk must have hung for longer than most random faults last.
    ("hung-disk-in-changes", &[Mutant::HungDiskCounts]),
    ("hung-idle-disk", &[Mutant::IdleDiskUntried]),
    // The node must not have noticed yet that its disk hangs.
    ("hung-disk-in-quiet-changes", &[Mutant::VoterWithoutProof]),
    // These need a rare kind of plan, and within it a rare order of events.
    ("short-of-memory", &[Mutant::OnlyLeaderHasBudget]),
    ("shared-volume", &[Mutant::VolumeSplitEvenly]),
    ("changes-of-shards", &[Mutant::LeftBehindStays]),
    // Other faults excuse a change of the leader, which hides these.
    ("evenly-distant", &[Mutant::SlowWithoutComparison]),
    ("distant-leader", &[Mutant::UnfitNodePreferred]),
    ("flapping-leader", &[Mutant::FlappingNodePreferred]),
    // These need a lock that is held across a restart or a failover, while the clocks are wrong in a certain way.
    ("locks-under-wrong-clocks", &[Mutant::TimeFromReplayingState, Mutant::ClocksAtEveryElection]),
    ("one-wrong-clock", &[Mutant::OwnClockBelieved]),
    ("failovers-in-pauses", &[Mutant::TimeCountsFromArrival]),
    ("restart-after-a-correction", &[Mutant::SmallCorrectionIgnored]),
    // Random plans have too few groups for a shard to be uneven, and seldom a calm time in which nodes disagree.
    ("even-growth", &[Mutant::SpareReplicaCircles, Mutant::OnlyNodesEven]),
    ("even-in-zones", &[Mutant::BalanceBeforeZones]),
    ("seven-lose-four", &[Mutant::LostNodeKeepsGroups]),
    ("zone-fails", &[Mutant::RebuildIgnoresZones]),
    ("death-during-moves", &[Mutant::MoveWaitsForTheDead]),
    ("placements-disagree", &[Mutant::BalanceWithoutAgreement]),
    // Only a few plans in a hundred have one of these as their only fault.
    ("leader-disk-pauses", &[Mutant::LeaderWaitsForOwnDisk]),
    ("narrow-leader-link", &[Mutant::FullLinkExcusesLeader]),
    ("evenly-narrow", &[Mutant::IdleLinksCompared]),
    // Random plans have no links that are this narrow, and run no scripts.
    ("full-links", &[Mutant::FullLinkIsSilence]),
    ("silence-on-a-full-link", &[Mutant::SilenceExcusedForEver]),
    ("scripts", &[Mutant::ScriptUnchecked, Mutant::ScriptDrawsAgain, Mutant::FailedScriptLogged]),
];

fn scenario_named(name: &str) -> &'static Scenario {
    SCENARIOS.iter().find(|scenario| scenario.name == name).expect("it is listed")
}

/// The scenario in which a mutant is sought; `None` for random plans.
fn scenario_of(mutant: Mutant) -> Option<&'static Scenario> {
    let sought_in = SOUGHT_IN_SCENARIOS.iter().find(|(_, mutants)| mutants.contains(&mutant));
    sought_in.map(|(name, _)| scenario_named(name))
}

/// The result for one mutant.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Score {
    /// The mutant.
    pub mutant: &'static str,
    /// Where the bug comes from.
    pub origin: &'static str,
    /// Properties that caught it, one for each start; empty: it survived everywhere.
    pub caught_by: Vec<String>,
    /// The median number of seeds needed per start; `None` if the mutant survived most searches.
    pub seeds_median: Option<u64>,
    /// Seeds run in all.
    pub seeds: u64,
}

/// Searches for one mutant from every start.
#[must_use]
pub fn search_for(mutant: Mutant, seeds_max: u64, jobs: usize) -> Score {
    activate(Some(mutant));
    let scenario = scenario_of(mutant);
    let mut needed = Vec::new();
    let mut caught_by = Vec::new();
    let mut seeds = 0;
    for first in STARTS {
        let summary = search(scenario, first, seeds_max, jobs);
        seeds += summary.seeds;
        match summary.violations.first() {
            Some((seed, violation)) => {
                needed.push(seed - first + 1);
                caught_by.push(violation.property.clone());
            }
            None => needed.push(u64::MAX),
        }
    }
    activate(None);
    needed.sort_unstable();
    let seeds_median = Some(needed[STARTS.len() / 2]).filter(|median| *median != u64::MAX);
    Score { mutant: mutant.name(), origin: mutant.origin(), caught_by, seeds_median, seeds }
}

/// Searches for one mutant from one start after the other, until a seed catches it. If that seed fails without the
/// mutant too, it proves nothing, and is returned with its violation.
#[must_use]
pub fn search_until_caught(mutant: Mutant, seeds_max: u64, jobs: usize) -> (Score, Option<(u64, Violation)>) {
    let scenario = scenario_of(mutant);
    let mut score =
        Score { mutant: mutant.name(), origin: mutant.origin(), caught_by: Vec::new(), seeds_median: None, seeds: 0 };

    activate(Some(mutant));
    let caught = STARTS.into_iter().find_map(|first| {
        let summary = search(scenario, first, seeds_max, jobs);
        score.seeds += summary.seeds;
        summary.violations.into_iter().next()
    });
    activate(None);
    let Some((seed, violation)) = caught else { return (score, None) };

    let wrong = search(scenario, seed, 1, 1).violations.pop();
    if wrong.is_none() {
        score.caught_by.push(violation.property);
        score.seeds_median = Some(score.seeds);
    }
    (score, wrong)
}

/// Runs the same seeds without mutants and returns the violations. There should be none.
#[must_use]
pub fn unmutated(seeds_max: u64, jobs: usize) -> Vec<(u64, Violation)> {
    activate(None);
    let found =
        |scenario| STARTS.into_iter().flat_map(move |first| search(scenario, first, seeds_max, jobs).violations);
    let in_scenarios = SOUGHT_IN_SCENARIOS.iter().flat_map(|(name, _)| {
        found(Some(scenario_named(name))).map(move |(seed, mut violation)| {
            violation.seen = format!("in the scenario {name}: {}", violation.seen);
            (seed, violation)
        })
    });
    found(None).chain(in_scenarios).collect()
}

fn search(scenario: Option<&Scenario>, first: u64, seeds_max: u64, jobs: usize) -> crate::runner::CampaignSummary {
    let behind = first + seeds_max;
    let search = Campaign { first, behind, within: None, jobs, keep_going: false };
    let run = |seed| match scenario {
        Some(scenario) => run_scenario(scenario, seed, TraceMode::Hash),
        None => run_seed(seed, TraceMode::Hash),
    };
    campaign(&search, run, |_, _| {})
}
