//! Runs many seeds on several threads and sums up the results.
//!
//! Invariants: a run has its thread to itself and shares nothing. A panic in the code under test counts as a violation.
//! The violation with the lowest seed is reported, whichever thread found it.

use std::cell::RefCell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, Once};
use std::time::{Duration, Instant};

use crate::checkers::Violation;
use crate::run::RunOutcome;
use crate::statistics::Statistics;

thread_local! {
    /// Message and location of the current panic, kept for the report.
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
    static QUIET: RefCell<bool> = const { RefCell::new(false) };
}

static HOOK: Once = Once::new();

/// Runs `run`; a panic in it becomes a violation.
pub(crate) fn caught(run: impl FnOnce() -> RunOutcome) -> RunOutcome {
    HOOK.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if QUIET.with_borrow(|quiet| *quiet) {
                PANIC.set(Some(info.to_string()));
            } else {
                usual(info);
            }
        }));
    });
    QUIET.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    QUIET.set(false);
    result.unwrap_or_else(|_| {
        let text = PANIC.take().unwrap_or_else(|| String::from("a panic without a message"));
        RunOutcome {
            violation: Some(Violation::new("no panic", text)),
            trace_hash: 0,
            lines: Vec::new(),
            statistics: Statistics::default(),
        }
    })
}

/// Which seeds to run, and for how long.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// The first seed.
    pub first: u64,
    /// One past the last seed.
    pub behind: u64,
    /// No new seed is begun after this time.
    pub within: Option<Duration>,
    /// Threads.
    pub jobs: usize,
    /// Go on after a violation.
    pub keep_going: bool,
}

/// The results of a campaign.
#[derive(Clone, Debug, Default)]
pub struct CampaignSummary {
    /// Seeds run.
    pub seeds: u64,
    /// The failing seeds, in order.
    pub violations: Vec<(u64, Violation)>,
    /// Counts over all seeds.
    pub statistics: Statistics,
    /// How long it took.
    pub elapsed: Duration,
}

/// Runs the seeds of a campaign. `run` runs one seed; `progress` is called after each seed.
pub fn campaign(
    campaign: &Campaign,
    run: impl Fn(u64) -> RunOutcome + Sync,
    progress: impl Fn(u64, &RunOutcome) + Sync,
) -> CampaignSummary {
    let begin = Instant::now();
    let next = AtomicU64::new(campaign.first);
    let stop = AtomicBool::new(false);
    let found = Mutex::new(CampaignSummary::default());
    std::thread::scope(|scope| {
        for _ in 0..campaign.jobs.max(1) {
            scope.spawn(|| {
                loop {
                    let late = campaign.within.is_some_and(|within| begin.elapsed() >= within);
                    if late || stop.load(Ordering::Relaxed) {
                        return;
                    }
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= campaign.behind {
                        return;
                    }
                    let outcome = run(seed);
                    progress(seed, &outcome);
                    let mut found = found.lock().expect("no thread panics while it holds this");
                    found.seeds += 1;
                    found.statistics.add(&outcome.statistics);
                    if let Some(violation) = outcome.violation {
                        found.violations.push((seed, violation));
                        stop.fetch_or(!campaign.keep_going, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    let mut summary = found.into_inner().expect("no thread panics while it holds this");
    summary.violations.sort_by_key(|(seed, _)| *seed);
    summary.elapsed = begin.elapsed();
    summary
}
