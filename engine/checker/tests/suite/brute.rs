//! A brute-force check by the definition of linearizability: it tries every order of the calls.
//!
//! It is usable only for a handful of calls.

use ringraft_checker::history::{CallOutcome, ClientCall, History};
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};

use super::script::{State, execute};

struct Item<'a> {
    call: &'a ClientCall,
    /// Log position, results and return time; `None` if the outcome is unknown.
    answer: Option<(Position, &'a [OperationResult], u64)>,
    stale: bool,
}

impl Item<'_> {
    /// Whether real time orders this call before `other`. It orders no call before a stale read.
    fn precedes(&self, other: &Self) -> bool {
        !other.stale && self.answer.is_some_and(|(_, _, returned)| returned < other.call.invoked)
    }

    fn log_position(&self) -> Option<(u64, u32)> {
        self.answer.map(|(position, _, _)| (position.index, position.position))
    }
}

/// Whether some order of the calls explains all replies. With `positions`, it must follow the log positions.
pub(crate) fn is_linearizable(history: &History, positions: bool) -> bool {
    let items: Vec<Item<'_>> = history.calls.iter().filter_map(item).filter(|item| positions || !item.stale).collect();
    if positions && !positions_agree_with_time(&items) {
        return false;
    }
    let mut left: Vec<&Item<'_>> = items.iter().collect();
    explain(&State::new(), &mut left, positions)
}

fn item(call: &ClientCall) -> Option<Item<'_>> {
    let reads = call.operations.iter().all(|operation| matches!(operation, Operation::Get { .. }));
    let stale = reads && call.consistency == Consistency::Stale;
    match call.ended.as_ref().map(|ended| (&ended.outcome, ended.returned)) {
        Some((CallOutcome::Failed, _)) => None,
        Some((CallOutcome::Done { position, results }, returned)) => {
            Some(Item { call, answer: Some((*position, results, returned)), stale })
        }
        Some((CallOutcome::Unknown, _)) | None => (!reads).then_some(Item { call, answer: None, stale: false }),
    }
}

fn positions_agree_with_time(items: &[Item<'_>]) -> bool {
    let is_read = |item: &Item<'_>| item.log_position().is_some_and(|log_position| log_position.1 == u32::MAX);
    items.iter().enumerate().all(|(at, one)| {
        items.iter().enumerate().all(|(other_at, other)| {
            let (Some(log_position), Some(other_position)) = (one.log_position(), other.log_position()) else {
                return true;
            };
            let same = at != other_at && log_position == other_position && !is_read(one) && !is_read(other);
            !(same || one.precedes(other) && log_position > other_position)
        })
    })
}

fn explain(state: &State, left: &mut Vec<&Item<'_>>, positions: bool) -> bool {
    if left.iter().all(|item| item.answer.is_none()) {
        return true;
    }
    for at in 0..left.len() {
        let item = left[at];
        let too_early = left.iter().any(|other| {
            // A stale read sees committed state, so an unknown call that began later comes after it too.
            let earlier_position =
                positions && item.log_position().is_some() && other.log_position() < item.log_position();
            other.precedes(item) || other.log_position().is_some() && earlier_position
        });
        if too_early {
            continue;
        }
        let mut after = state.clone();
        let results = execute(&mut after, &item.call.operations);
        if item.answer.is_some_and(|(_, given, _)| given != results) {
            continue;
        }
        left.remove(at);
        let explained = explain(&after, left, positions);
        left.insert(at, item);
        if explained {
            return true;
        }
    }
    false
}
