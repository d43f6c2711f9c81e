//! Checks on values alone: every value read was written, and no overwritten value comes back.
//!
//! Two findings refute a history without a search, even if it has too many unknown writes for one:
//! * An answered call saw a value, but by its return no other call, or only a failed one, had begun to write it.
//! * An answered write to the key lies between two calls that saw the same value, or between that value's writer and a
//!   reader. This check trusts positions, and applies only to values with a single writer.
//!
//! Neither check covers absent keys, or distinguishes two equal values.

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::calls::{Calls, Known, is_write, key_of, observation, written};
use super::violation::{Rule, Violation, bytes_text};

type Pair<'a> = (&'a [u8], &'a [u8]);

/// The calls that may have written a given value to a key.
#[derive(Clone, Copy)]
struct Writers {
    first_invoked: u64,
    count: usize,
    /// The history index of one of these calls, unless its outcome is unknown.
    known: Option<usize>,
}

fn writers<'a>(calls: &Calls<'a>) -> HashMap<Pair<'a>, Writers, FixedState> {
    let mut writers: HashMap<Pair<'a>, Writers, FixedState> = HashMap::default();
    let known = calls.known.iter().map(|known| (known.call, Some(known.number)));
    let unknown = calls.unknown.iter().map(|unknown| (unknown.call, None));
    for (call, known) in known.chain(unknown) {
        for pair in call.operations.iter().filter_map(written) {
            let of_pair = writers.entry(pair).or_insert(Writers { first_invoked: call.invoked, count: 0, known });
            of_pair.first_invoked = of_pair.first_invoked.min(call.invoked);
            of_pair.count += 1;
        }
    }
    writers
}

fn observations<'a>(known: &Known<'a>) -> impl Iterator<Item = Pair<'a>> {
    known.call.operations.iter().zip(known.results).filter_map(|(operation, result)| observation(operation, result))
}

/// Checks that the write of every observed value began before the observing call returned.
///
/// # Errors
/// The first value for which it did not.
pub(super) fn check_origins(calls: &Calls<'_>) -> Result<(), Violation> {
    let writers = writers(calls);
    for reader in &calls.known {
        for pair in observations(reader) {
            if writers.get(&pair).is_none_or(|writers| writers.first_invoked > reader.returned) {
                let rule = if reader.stale { Rule::StaleRead } else { Rule::NotLinearizable };
                let reason = format!(
                    "call {} saw {} in {}, but no call that may have taken effect had begun to write it",
                    reader.number,
                    bytes_text(pair.1),
                    bytes_text(pair.0)
                );
                return Err(Violation::of(rule, reason, [(reader.number, reader.call)]));
            }
        }
    }
    Ok(())
}

/// Finds a read of an overwritten value, and returns the reader's index in `calls`, which are sorted by position.
pub(super) fn find_return_of_overwritten(calls: &Calls<'_>) -> Option<usize> {
    let writers = writers(calls);
    let mut last_write: HashMap<&[u8], usize, FixedState> = HashMap::default();
    let mut first_seen: HashMap<Pair<'_>, Option<usize>, FixedState> = HashMap::default();
    for (rank, known) in calls.known.iter().enumerate() {
        for (operation, result) in known.call.operations.iter().zip(known.results) {
            if let Some(pair) = observation(operation, result)
                && !known.call.operations.iter().filter_map(written).any(|own| own == pair)
                && let Some(Writers { count: 1, known: writer, .. }) = writers.get(&pair)
            {
                let last = last_write.get(pair.0).copied();
                let expected = if writer.is_some() { *writer } else { *first_seen.entry(pair).or_insert(last) };
                if expected != last {
                    return Some(rank);
                }
            }
            if let Some(key) = key_of(operation)
                && is_write(result)
            {
                last_write.insert(key, known.number);
            }
        }
    }
    None
}
