//! Cross-checks our checker against a published one.
//!
//! That one supports neither positions nor unknown outcomes, so it gets only complete histories of linearizable calls.

use proptest::prelude::*;
use ringraft_checker::history::{CallOutcome, History};
use ringraft_checker::linearizability::check_without_positions;
use ringraft_net::wire::{Operation, OperationResult};
use todc_utils::{Action, Specification, WGLChecker};

use super::generate::{self, Shape};
use super::script::{State, execute};

struct Store;

impl Specification for Store {
    type State = State;
    type Operation = (Vec<Operation>, Vec<OperationResult>);

    fn init() -> State {
        State::new()
    }

    fn apply(call: &Self::Operation, state: &State) -> (bool, State) {
        let (operations, results) = call;
        let mut after = state.clone();
        let fits = execute(&mut after, operations) == *results;
        (fits, after)
    }
}

/// Returns `None` for an incomplete history.
fn published_opinion(history: &History) -> Option<bool> {
    let mut actions = Vec::new();
    for (process, call) in history.calls.iter().enumerate() {
        let ended = call.ended.as_ref()?;
        let CallOutcome::Done { results, .. } = &ended.outcome else { return None };
        let operation = (call.operations.clone(), results.clone());
        // At equal times, calls sort before responses, so intervals that touch count as overlapping.
        actions.push(((call.invoked, 0), (process, Action::Call(operation.clone()))));
        actions.push(((ended.returned, 1), (process, Action::Response(operation))));
    }
    actions.sort_by_key(|(at, _)| *at);
    let actions = actions.into_iter().map(|(_, action)| action).collect();
    Some(WGLChecker::<Store>::is_linearizable(todc_utils::History::from_actions(actions)))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn a_published_checker_agrees(seed: u64, calls in 5..25_usize, keys in 1..4_u32, damages in prop::collection::vec(any::<u64>(), 0..2)) {
        let shape =
            Shape { calls, keys, values: 3, overlap: 3, unknown_percent: 0, several_percent: 20, stale_percent: 0 };
        let mut history = generate::history(seed, shape);
        history.calls.retain(|call| matches!(call.ended.as_ref().map(|ended| &ended.outcome), Some(CallOutcome::Done { .. })));
        damages.iter().for_each(|damage| generate::damage(*damage, &mut history));
        if let Some(opinion) = published_opinion(&history) {
            let checked = check_without_positions(&history);
            prop_assert_eq!(checked.is_ok(), opinion, "{:?}", checked);
        }
    }
}
