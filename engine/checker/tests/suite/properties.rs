//! Random histories: sequential executions are accepted, and damaged ones get the same verdict as by brute force.

use std::time::Instant;

use proptest::prelude::*;
use ringraft_checker::history::{CallOutcome, ClientCall, History};
use ringraft_checker::linearizability::{Rule, check, check_without_positions};

use super::brute;
use super::generate::{self, Shape};

/// An optimised build runs this many times more cases.
const MORE: u32 = if cfg!(debug_assertions) { 1 } else { 20 };

const SMALL: Shape =
    Shape { calls: 7, keys: 2, values: 3, overlap: 4, unknown_percent: 20, several_percent: 25, stale_percent: 20 };

fn shape() -> impl Strategy<Value = Shape> {
    (1..5_u32, 0..4_u32, 0..12_u64, 0..30_u32, 0..30_u32, 0..30_u32).prop_map(
        |(keys, values, overlap, unknown_percent, several_percent, stale_percent)| Shape {
            calls: 150,
            keys: keys * keys,
            values: values * 2,
            overlap,
            unknown_percent,
            several_percent,
            stale_percent,
        },
    )
}

fn show(history: &History) -> String {
    history.calls.iter().map(|call| format!("{call:?}\n")).collect()
}

fn has_one_key(history: &History) -> bool {
    let mut keys = history.calls.iter().flat_map(|call| &call.operations).map(|operation| operation.as_operation_ref());
    let first = keys.next().and_then(|operation| operation.key().map(<[u8]>::to_vec));
    keys.all(|operation| operation.key() == first.as_deref())
}

/// Both checks agree with the brute-force verdict, and report the right rule.
fn agrees_with_the_definition(history: &History) -> Result<(), TestCaseError> {
    let (ordered, free) = (brute::is_linearizable(history, true), brute::is_linearizable(history, false));
    let checked = check(history);
    prop_assert_eq!(checked.is_ok(), ordered, "{:?} of\n{}", &checked, show(history));
    if let Ok(summary) = checked {
        prop_assert_eq!(summary.undecided, 0);
    }
    if let Err(violation) = checked {
        prop_assert!(!violation.to_string().is_empty());
        match violation.rule {
            Rule::NotLinearizable => prop_assert!(!free, "{}", violation),
            // The violation covers only the keys that it names; other keys may have no valid order at all.
            Rule::PositionsAgainstResults if has_one_key(history) => prop_assert!(free, "{}", violation),
            _ => {}
        }
    }
    let unordered = check_without_positions(history);
    let refused = matches!(&unordered, Err(violation) if violation.rule == Rule::NotLinearizable);
    if !matches!(&unordered, Err(violation) if violation.rule == Rule::StaleRead) {
        prop_assert_eq!(refused, !free, "{:?} of\n{}", &unordered, show(history));
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(MORE * 60))]

    #[test]
    fn what_a_sequential_execution_gave_is_accepted(seed: u64, shape in shape()) {
        let history = generate::history(seed, shape);
        let checked = check(&history);
        prop_assert!(checked.is_ok(), "{}\n{}", checked.unwrap_err(), show(&history));
        // Many unknown writes with few distinct values can give too many orders to try.
        if shape.unknown_percent < 10 {
            prop_assert_eq!(checked.unwrap().undecided, 0);
        }
    }

    #[test]
    fn without_positions_it_is_never_refused(seed: u64, shape in shape()) {
        let history = generate::history(seed, shape);
        let checked = check_without_positions(&history);
        prop_assert!(checked.is_ok(), "{}\n{}", checked.unwrap_err(), show(&history));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(MORE * 1_000))]

    #[test]
    fn damage_is_judged_as_the_definition_judges_it(seed: u64, damages in prop::collection::vec(any::<u64>(), 0..3)) {
        let mut history = generate::history(seed, SMALL);
        damages.iter().for_each(|damage| generate::damage(*damage, &mut history));
        agrees_with_the_definition(&history)?;
    }

    #[test]
    fn entangled_unknown_writes_are_judged_as_the_definition_judges_them(
        seed: u64,
        damages in prop::collection::vec(any::<u64>(), 0..2),
    ) {
        let shape = Shape { keys: 3, unknown_percent: 55, several_percent: 60, calls: 8, ..SMALL };
        let mut history = generate::history(seed, shape);
        damages.iter().for_each(|damage| generate::damage(*damage, &mut history));
        agrees_with_the_definition(&history)?;
    }

    #[test]
    fn unknown_writes_are_judged_as_the_definition_judges_them(seed: u64, damages in prop::collection::vec(any::<u64>(), 0..3)) {
        let shape = Shape { keys: 1, unknown_percent: 50, several_percent: 10, values: 2, ..SMALL };
        let mut history = generate::history(seed, shape);
        damages.iter().for_each(|damage| generate::damage(*damage, &mut history));
        agrees_with_the_definition(&history)?;
    }
}

/// Damage must break some histories but not all; otherwise the properties above prove little.
#[test]
fn damage_breaks_some_histories_and_not_others() {
    let mut broken = 0;
    for seed in 0..500 {
        let mut history = generate::history(seed, SMALL);
        generate::damage(seed, &mut history);
        broken += usize::from(check(&history).is_err());
    }
    assert!((100..400).contains(&broken), "{broken} of 500");
}

/// One lost write is found in a long history with many unknown writes.
#[test]
fn one_lost_write_among_many_is_found() {
    let shape = Shape { calls: 500, keys: 10, values: 0, overlap: 12, unknown_percent: 5, ..SMALL };
    let (mut tried, mut found, mut undecided) = (0, 0, 0);
    for seed in 0..20 {
        let mut history = generate::history(seed, shape);
        let Some(read) = history.calls.iter().skip(250).position(saw_a_value) else { continue };
        let read = read + 250;
        let seen = value_seen(&history.calls[read]);
        // Mark as failed the write whose value a read in the middle saw.
        let Some(write) = history.calls.iter().position(|call| is_known_write_of(call, &seen)) else { continue };
        history.calls[write].ended.as_mut().expect("known").outcome = CallOutcome::Failed;
        tried += 1;
        match check(&history) {
            Err(_) => found += 1,
            Ok(summary) => undecided += summary.undecided,
        }
    }
    assert!(tried > 10, "{tried}");
    assert_eq!((found, undecided), (tried, 0));
}

fn saw_a_value(call: &ClientCall) -> bool {
    !value_seen(call).is_empty()
}

fn value_seen(call: &ClientCall) -> Vec<u8> {
    use ringraft_net::wire::OperationResult;
    match call.ended.as_ref().map(|ended| &ended.outcome) {
        Some(CallOutcome::Done { results, .. }) if call.operations.len() == 1 => match &results[0] {
            OperationResult::Value(Some(value)) => value.clone(),
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

fn is_known_write_of(call: &ClientCall, value: &[u8]) -> bool {
    use ringraft_net::wire::Operation;
    let writes = call.operations.iter().any(|operation| match operation {
        Operation::Put { value: written, .. } | Operation::CompareAndSet { value: written, .. } => written == value,
        _ => false,
    });
    writes && matches!(call.ended.as_ref().map(|ended| &ended.outcome), Some(CallOutcome::Done { .. }))
}

/// Prints the run time of witness and search. The bound is loose: only worse asymptotic growth exceeds it.
#[test]
fn long_histories_take_little_time() {
    let thousands = if cfg!(debug_assertions) { 3 } else { 100 };
    let runs = [
        ("100 keys", 100, 0, thousands * 1_000),
        ("one hot key", 1, 0, thousands * 1_000),
        ("100 keys, 1% unknown", 100, 1, thousands * 1_000),
        ("1,000 keys, ten times as long", 1_000, 0, thousands * 10_000),
    ];
    for (name, keys, unknown_percent, calls) in runs {
        let shape =
            Shape { calls, keys, values: 0, overlap: 16, unknown_percent, several_percent: 0, stale_percent: 0 };
        let history = generate::history(7, shape);
        let start = Instant::now();
        let summary = check(&history).expect("a sequential execution");
        let witness = start.elapsed();
        let start = Instant::now();
        let unordered = check_without_positions(&history).expect("a sequential execution");
        let search = start.elapsed();
        println!(
            "{calls} calls, {name}: check {witness:?} ({} searched, {} undecided), without positions {search:?} ({} undecided)",
            summary.searched, summary.undecided, unordered.undecided
        );
        assert_eq!(summary.undecided, 0);
        assert!(witness.as_secs() < 20, "{witness:?}");
    }
}
