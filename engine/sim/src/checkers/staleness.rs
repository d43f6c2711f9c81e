//! A stale read with an age bound sees every call that was acknowledged longer ago than the bound.
//!
//! A call acknowledged before (invocation of the read - its bound) has a log position at or below the read's. The
//! answering node measures the bound with its own clock, so the check extends it by the drift of the slowest clock.
//!
//! Only positions are compared here. The linearizability check verifies that the values match the positions.

use std::collections::BTreeMap;

use ringraft_net::wire::Consistency;

use super::{Checked, Violation};
use crate::history::{CallOutcome, ClientCall, History};

/// Pairs of a reply time and the highest index in any reply up to that time.
type Answers = Vec<(u64, u64)>;

/// Group, index and time of an answer.
pub(super) fn answer(call: &ClientCall) -> Option<(u32, u64, u64)> {
    let ended = call.ended.as_ref()?;
    match &ended.outcome {
        CallOutcome::Done { position, .. } => Some((position.group, position.index, ended.returned)),
        CallOutcome::Failed | CallOutcome::Unknown => None,
    }
}

/// The replies of each group, without stale reads, sorted by time.
pub(super) fn fresh_answers(history: &History) -> BTreeMap<u32, Answers> {
    let mut groups: BTreeMap<u32, Answers> = BTreeMap::new();
    let fresh = history.calls.iter().filter(|call| call.consistency != Consistency::Stale);
    for (group, index, returned) in fresh.filter_map(answer) {
        groups.entry(group).or_default().push((returned, index));
    }
    for answers in groups.values_mut() {
        answers.sort_unstable();
        let mut highest = 0;
        for (_, index) in answers {
            highest = highest.max(*index);
            *index = highest;
        }
    }
    groups
}

/// Checks the reads in `bounded`: (index in the history, bound in milliseconds).
pub(crate) fn check(history: &History, bounded: &[(usize, u32)], slowest_clock_percent: u64) -> Checked {
    let groups = fresh_answers(history);
    for (call_index, bound_ms) in bounded {
        let call = &history.calls[*call_index];
        let Some((group, index, _)) = answer(call) else { continue };
        let bound_us = u64::from(*bound_ms) * 1_000 * slowest_clock_percent / 100;
        let Some(before_us) = call.invoked.checked_sub(bound_us) else { continue };
        let answers = groups.get(&group).map_or(&[][..], Vec::as_slice);
        let count = answers.partition_point(|(returned, _)| *returned < before_us);
        let needed = count.checked_sub(1).map_or(0, |last| answers[last].1);
        if index < needed {
            let seen = format!(
                "call {call_index} allowed {bound_ms} ms and saw group {group} at {index}; {needed} was answered before"
            );
            return Err(Violation::new("a read is as old as it allows at most", seen));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::Position;

    use super::*;
    use crate::history::Ended;

    fn call(invoked: u64, returned: u64, index: u64, consistency: Consistency) -> ClientCall {
        let outcome = CallOutcome::Done { position: Position { group: 1, index, position: 0 }, results: Vec::new() };
        ClientCall { client: 0, invoked, operations: Vec::new(), consistency, ended: Some(Ended { returned, outcome }) }
    }

    #[test]
    fn an_answer_older_than_its_bound_is_seen() {
        let written = |index, returned| call(0, returned, index, Consistency::Linearizable);
        let read = call(50_000, 51_000, 7, Consistency::Stale);
        let history = History { calls: vec![written(9, 30_000), written(5, 31_000), written(7, 10_000), read] };
        assert_eq!(check(&history, &[(3, 20)], 100), Ok(()), "9 was answered 20 ms before, not earlier");
        assert!(check(&history, &[(3, 19)], 100).is_err());
        assert_eq!(check(&history, &[(3, 19)], 111), Ok(()), "21 ms of a slow clock");
        assert_eq!(check(&history, &[(3, 50)], 100), Ok(()));
        assert!(check(&history, &[(3, 1)], 100).is_err_and(|violation| violation.seen.contains("group 1 at 7; 9")));
    }
}
