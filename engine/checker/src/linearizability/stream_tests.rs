//! Tests of the checker of growing histories, mostly against the search over the whole history.

use rand::{Rng, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

use super::*;

const FIRST: u64 = 1;

fn call(effect: KeyEffect, value: u64, invoked: u64, returned: u64) -> KeyCall {
    KeyCall { key: 7, invoked, returned, value, effect }
}

/// The calls of a correct register. Each takes effect at a multiple of 4, and lasts up to `spread` to either side.
fn correct_calls(random: &mut Xoshiro256PlusPlus, count: u64, spread: u64, swaps: bool) -> Vec<KeyCall> {
    let (mut calls, mut value) = (Vec::<KeyCall>::new(), FIRST);
    for number in 1..=count {
        let at = 1 + spread + number * 4;
        let (mut invoked, returned) = (at - random.random_range(0..=spread), at + random.random_range(0..=spread));
        let read = calls.iter().rev().find(|call| call.effect == KeyEffect::Read && call.value == value);
        let read = read.map(|read| read.returned).filter(|returned| *returned < at);
        if random.random_bool(0.5) || (swaps && read.is_none()) {
            calls.push(call(KeyEffect::Read, value, invoked, returned));
            continue;
        }
        invoked = invoked.max(read.filter(|_| swaps).map_or(0, |returned| returned + 1));
        let effect = if swaps { KeyEffect::Swap(value) } else { KeyEffect::Put };
        let is_unknown = random.random_bool(0.15);
        calls.push(call(effect, FIRST + number, invoked, if is_unknown { NEVER } else { returned }));
        if !is_unknown || random.random_bool(0.5) {
            value = FIRST + number;
        }
    }
    calls
}

/// Lets a read see another value, or a compare-and-set replace another one that was read before it.
fn falsify(random: &mut Xoshiro256PlusPlus, calls: &mut [KeyCall]) {
    let (victim, other) = (random.random_range(0..calls.len()), calls[random.random_range(0..calls.len())]);
    let victim = &mut calls[victim];
    match victim.effect {
        KeyEffect::Swap(_) if other.effect == KeyEffect::Read && other.returned < victim.invoked => {
            victim.effect = KeyEffect::Swap(other.value);
        }
        KeyEffect::Read => victim.value = other.value,
        _ => {}
    }
}

/// Hands the calls over in pieces of `step`, each as late as the contract allows.
fn streamed(calls: &[KeyCall], step: u64) -> Result<StreamChecker, Counterexample> {
    let mut checker = StreamChecker::new(|_| FIRST);
    let end = calls.iter().map(|call| call.invoked).max().unwrap_or(0);
    for piece in 0..=end / step {
        let begun: Vec<KeyCall> = calls.iter().filter(|call| call.invoked / step == piece).copied().collect();
        checker.add(&begun);
        checker.check_before((piece + 1) * step)?;
    }
    checker.check_before(NEVER).map(|()| checker)
}

#[test]
fn it_agrees_with_the_search_over_the_whole_history() {
    let mut verdicts = [0; 2];
    for seed in 0..6_000 {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let (spread, step) = (random.random_range(0..16), random.random_range(1..40));
        let mut calls = correct_calls(&mut random, 16, spread, seed % 2 == 0);
        assert_eq!(streamed(&calls, step).map(|checker| (checker.checked(), checker.undecided())), Ok((16, 0)));
        falsify(&mut random, &mut calls);
        let was_read = |swap: &KeyCall, value| {
            calls.iter().any(|it| it.effect == KeyEffect::Read && it.value == value && it.returned < swap.invoked)
        };
        if calls.iter().any(|call| matches!(call.effect, KeyEffect::Swap(expected) if !was_read(call, expected))) {
            continue;
        }
        let whole =
            check_without_positions(&whole_history(&[&[call(KeyEffect::Put, FIRST, 0, 0)], &calls[..]].concat()));
        let found = streamed(&calls, step).map(|checker| checker.undecided());
        assert_eq!(found.as_ref().ok(), whole.as_ref().ok().map(|_| &0), "seed {seed}: {found:?} {calls:#?}");
        verdicts[usize::from(whole.is_ok())] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 1_000), "{verdicts:?}");
}

#[test]
fn a_stale_read_is_shown_with_the_two_writes() {
    let calls = [call(KeyEffect::Put, 2, 10, 20), call(KeyEffect::Put, 3, 30, 40), call(KeyEffect::Read, 2, 500, 510)];
    let found = streamed(&calls, 50).err();
    assert_eq!(found, Some(Counterexample { calls: calls.to_vec(), impossible_value: None }));
}

#[test]
fn a_value_that_is_long_gone_is_shown_with_the_latest_write() {
    let calls =
        [call(KeyEffect::Put, 2, 10, 20), call(KeyEffect::Put, 3, 30, 40), call(KeyEffect::Read, FIRST, 500, 510)];
    let found = streamed(&calls, 50).err();
    assert_eq!(found, Some(Counterexample { calls: calls[1..].to_vec(), impossible_value: Some(FIRST) }));
}

#[test]
fn a_key_that_is_never_at_rest_keeps_few_versions() {
    for swaps in [false, true] {
        let calls = correct_calls(&mut Xoshiro256PlusPlus::seed_from_u64(1), 5_000, 40, swaps);
        let mut checker = StreamChecker::new(|_| FIRST);
        checker.add(&calls);
        for time in (100..20_000).step_by(100) {
            assert_eq!(checker.check_before(time), Ok(()));
            assert!(checker.keys[&7].versions.len() <= 30, "{} at {time}", checker.keys[&7].versions.len());
        }
    }
}

#[test]
fn a_read_of_a_forgotten_unknown_write_is_undecided() {
    let mut checker = StreamChecker::new(|_| FIRST);
    let unknown: Vec<KeyCall> = (0..=UNKNOWN_MAX as u64).map(|n| call(KeyEffect::Put, 2 + n, 1 + n, NEVER)).collect();
    checker.add(&unknown);
    assert_eq!(checker.check_before(2_000_000), Ok(()));
    checker.add(&[call(KeyEffect::Read, 2, 2_000_001, 2_000_002), call(KeyEffect::Read, 3, 2_000_003, 2_000_004)]);
    assert_eq!(checker.check_before(NEVER), Ok(()));
    assert_eq!((checker.undecided(), checker.unseen.writes.len()), (1, UNKNOWN_MAX - 1));
}
