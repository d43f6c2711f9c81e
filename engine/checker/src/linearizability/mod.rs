//! Linearizability: is there an order of a history's calls that respects real time and explains all replies?
//!
//! ```text
//!  history ─▶ calls ─▶ 1 witness: sort by position, check against time, replay ──▶ agrees: that order is the proof
//!                          │ a component of keys does not replay
//!                          ├─▶ 1b search: place its unknown writes among the calls in the order of their positions
//!                          └─▶ 2 search without positions ─▶ no order at all, or one that the positions contradict
//! ```
//!
//! 1. **Witness.** Every reply names its log position: (group, index, position in the entry). A read names the index
//!    that it saw and is ordered after that whole entry. A million calls take under a second, even on one key.
//! 2. **Search**, per component (keys connected by requests with several operations): Wing and Gong with memoization
//!    (`search.rs`). It trusts no position. A witness that replays is a proof even if servers lie, so [`check`]
//!    searches only components that do not replay. [`check_without_positions`] runs the search alone, as a second
//!    opinion and for histories without positions. A component that exceeds the work limit is counted as *undecided*.
//! 3. **Stale reads** promise less. A stale read returns all its keys as they were after the entry whose index it
//!    names, and that entry was committed before the call returned. Two stale reads of one client may go to different
//!    replicas, so their order is not guaranteed; the indexes in the replies show which is newer. But a stale read sees
//!    only committed state, so a linearizable call that begins later is ordered after it.
//!
//! A call with an unknown outcome took effect either never or once, at any time after its invocation. It is placed only
//! where a reply needs it. A failed call has no effect. This also checks exactly-once: no order explains a write that
//! took effect twice or a failed write that took effect, provided that values are unique or compare-and-sets act as
//! counters.
//!
//! [`stream`] checks histories that are too long to keep.

mod calls;
mod model;
mod pending;
mod search;
pub mod stream;
mod values;
mod violation;
mod witness;

pub use self::violation::{Rule, Violation};

use self::calls::{AnsweredPositions, Calls, observation, written};
use self::search::{CallOrder, SearchResult, search};
use self::violation::{bytes_text, result_text};
use self::witness::Contradiction;
use crate::history::{CallOutcome, ClientCall, Ended, History};

/// Counts of the checked calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckSummary {
    /// Calls with an answer.
    pub answered: usize,
    /// Of these, stale reads.
    pub stale_reads: usize,
    /// Writes whose outcome is unknown.
    pub unknown: usize,
    /// Components of keys that needed a search.
    pub searched: usize,
    /// Of these, the ones whose search did not end within its bound: neither proved nor refuted.
    pub undecided: usize,
}

/// The maximum number of calls that one search applies to the model: about a second, and 100 MB for visited states.
pub const STEPS_MAX: u64 = 3_000_000;

/// Checks a history with the positions its answers name.
///
/// # Errors
/// The promise that was broken and the calls that show it.
pub fn check(history: &History) -> Result<CheckSummary, Violation> {
    let mut calls = Calls::of(history)?;
    witness::sort(&mut calls.known);
    let mut summary = summary_of(&calls);
    if let Err(violation) = witness::check_time(&calls.known) {
        return Err(no_order_at_all(history, &calls).unwrap_or(violation));
    }
    if witness::replay(&calls.known).is_ok() {
        return Ok(summary);
    }
    values::check_origins(&calls).map_err(|violation| explained(violation, history, &calls))?;
    let answered = AnsweredPositions::of(&calls);
    for mut component in calls.components() {
        let Err(contradiction) = witness::replay(&component.known) else { continue };
        summary.searched += 1;
        component.note_positions(&answered);
        if let Some(rank) = values::find_return_of_overwritten(&component) {
            return Err(returned(history, &component, rank));
        }
        match search_with_unknown(&component, CallOrder::Given) {
            SearchResult::Explained => {}
            SearchResult::Impossible(_) => return Err(classify(history, &component, &contradiction)),
            SearchResult::Undecided => match search_with_unknown(&component, CallOrder::Time) {
                SearchResult::Impossible(stuck) => return Err(not_linearizable(history, &component, &stuck)),
                SearchResult::Explained | SearchResult::Undecided => summary.undecided += 1,
            },
        }
    }
    Ok(summary)
}

/// Checks a history as if its answers named no positions (they only hint where to search first).
///
/// # Errors
/// The promise that was broken and the calls that show it.
pub fn check_without_positions(history: &History) -> Result<CheckSummary, Violation> {
    let mut calls = Calls::of(history)?;
    witness::sort(&mut calls.known);
    let mut summary = summary_of(&calls);
    values::check_origins(&calls).map_err(|violation| explained(violation, history, &calls))?;
    for component in calls.components() {
        summary.searched += 1;
        match search_with_unknown(&component, CallOrder::Time) {
            SearchResult::Explained => {}
            SearchResult::Impossible(stuck) => return Err(not_linearizable(history, &component, &stuck)),
            SearchResult::Undecided => summary.undecided += 1,
        }
    }
    Ok(summary)
}

fn summary_of(calls: &Calls<'_>) -> CheckSummary {
    let stale_reads = calls.known.iter().filter(|known| known.stale).count();
    CheckSummary { answered: calls.known.len(), stale_reads, unknown: calls.unknown.len(), searched: 0, undecided: 0 }
}

/// Most unknown writes are never observed. Searches without those first, on part of the budget, and then with all.
fn search_with_unknown(component: &Calls<'_>, order: CallOrder) -> SearchResult {
    let observed = component.with_observed_only();
    if observed.unknown.len() < component.unknown.len()
        && search(&observed, order, STEPS_MAX / 4) == SearchResult::Explained
    {
        return SearchResult::Explained;
    }
    search(component, order, STEPS_MAX)
}

/// Classifies a component whose positions do not explain its results: either another order does, or none.
fn classify(history: &History, component: &Calls<'_>, contradiction: &Contradiction) -> Violation {
    let mut fresh = component.clone();
    fresh.known.retain(|known| !known.stale);
    let only_stale = fresh.known.len() < component.known.len()
        && search_with_unknown(&fresh, CallOrder::Given) == SearchResult::Explained;
    let culprit = component.known[contradiction.rank];
    let asked = &culprit.call.operations[contradiction.mismatch.operation];
    let expected = result_text(&contradiction.mismatch.expected);
    let key = calls::key_of(asked).map(bytes_text).unwrap_or_default();
    let seen = format!("replayed to call {}, key {key} should have given: {expected}", culprit.number);
    let (rule, reason) = if only_stale {
        (Rule::StaleRead, seen)
    } else {
        match search_with_unknown(component, CallOrder::Time) {
            SearchResult::Impossible(stuck) => {
                let mut violation = Violation::of(Rule::NotLinearizable, seen, [(culprit.number, culprit.call)]);
                explain(&mut violation, history, component, culprit.number);
                violation.add(stuck.iter().map(|number| (*number, &history.calls[*number])));
                return violation;
            }
            SearchResult::Explained => {
                (Rule::PositionsAgainstResults, format!("{seen}; another order explains the results"))
            }
            SearchResult::Undecided => {
                (Rule::PositionsAgainstResults, format!("{seen}; whether another order explains it was not decided"))
            }
        }
    };
    let mut violation = Violation::of(rule, reason, [(culprit.number, culprit.call)]);
    explain(&mut violation, history, component, culprit.number);
    violation
}

/// Called when positions contradict time. Returns a violation only if some component has no valid order at all.
fn no_order_at_all(history: &History, calls: &Calls<'_>) -> Option<Violation> {
    calls.components().iter().find_map(|component| match search_with_unknown(component, CallOrder::Time) {
        SearchResult::Impossible(stuck) => Some(not_linearizable(history, component, &stuck)),
        SearchResult::Explained | SearchResult::Undecided => None,
    })
}

fn not_linearizable(history: &History, component: &Calls<'_>, stuck: &[usize]) -> Violation {
    let calls = stuck.iter().map(|number| (*number, &history.calls[*number]));
    let reason =
        "no order of the calls that respects time explains all results; the longest one ends before these calls";
    let mut violation = Violation::of(Rule::NotLinearizable, reason, calls);
    for number in stuck {
        explain(&mut violation, history, component, *number);
    }
    violation
}

/// Adds the calls that wrote what call `number` saw, and the last one that wrote to its keys before it.
fn explain(violation: &mut Violation, history: &History, component: &Calls<'_>, number: usize) {
    for (key, value) in observations_of(&history.calls[number]) {
        let writes = |call: &ClientCall| call.operations.iter().filter_map(written).any(|pair| pair == (key, value));
        let writers = history.calls.iter().enumerate().filter(|(_, call)| writes(call));
        violation.add(writers.take(2));
    }
    let touched: Vec<&[u8]> = history.calls[number].operations.iter().filter_map(calls::key_of).collect();
    let writes_to =
        |call: &ClientCall| call.operations.iter().filter_map(written).any(|(key, _)| touched.contains(&key));
    let rank = component.known.iter().position(|known| known.number == number).unwrap_or_default();
    let before = component.known[..rank].iter().rev().find(|known| writes_to(known.call));
    violation.add(before.map(|known| (known.number, known.call)));
}

fn explained(mut violation: Violation, history: &History, calls: &Calls<'_>) -> Violation {
    for number in violation.calls.clone() {
        explain(&mut violation, history, calls, number);
    }
    violation
}

/// The violation for a value that was read after it had been overwritten.
fn returned(history: &History, component: &Calls<'_>, rank: usize) -> Violation {
    let reader = component.known[rank];
    let mut reason = format!("call {} saw a value that another write stands behind", reader.number);
    let rule = match search_with_unknown(component, CallOrder::Time) {
        _ if reader.stale => Rule::StaleRead,
        SearchResult::Impossible(_) => Rule::NotLinearizable,
        SearchResult::Explained => {
            reason.push_str("; another order explains the results");
            Rule::PositionsAgainstResults
        }
        SearchResult::Undecided => {
            reason.push_str("; whether another order explains it was not decided");
            Rule::PositionsAgainstResults
        }
    };
    explained(Violation::of(rule, reason, [(reader.number, reader.call)]), history, component)
}

fn observations_of(call: &ClientCall) -> impl Iterator<Item = (&[u8], &[u8])> {
    let results = match &call.ended {
        Some(Ended { outcome: CallOutcome::Done { results, .. }, .. }) => results.as_slice(),
        _ => &[],
    };
    call.operations.iter().zip(results).filter_map(|(operation, result)| observation(operation, result))
}
