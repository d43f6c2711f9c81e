//! While a majority of a group is healthy, and its leader can run and send, clients see that majority's latency.
//!
//! This is judged while the one fault of a plan lasts (`plan/single_fault.rs`), in simulated time. If the fault keeps a
//! leader from running or sending, the time begins after another node has had the chance to take over.

use std::ops::Range;

use super::{Checked, Violation};
use crate::history::{CallOutcome, ClientCall};

/// The share of the calls that may be slower than the bound. Delays are random, and a planned handover takes a moment.
const SLOW_PERCENT_MAX: usize = 2;
/// Fewer calls than this would prove nothing.
const CALLS_MIN: usize = 200;

/// Checks the calls that began in `watched_us`. All must have succeeded by now, and nearly all within `bound_us`.
pub(crate) fn check(calls: &[ClientCall], watched_us: &Range<u64>, bound_us: u64) -> Checked {
    let mut latencies_us = Vec::new();
    for call in calls.iter().filter(|call| watched_us.contains(&call.invoked)) {
        let done = call.ended.as_ref().filter(|ended| matches!(ended.outcome, CallOutcome::Done { .. }));
        let Some(ended) = done else {
            let seen = format!("a call of client {} at {} us has not succeeded", call.client, call.invoked);
            return Err(Violation::new("a majority serves its clients during a fault", seen));
        };
        latencies_us.push(ended.returned - call.invoked);
    }

    let count = latencies_us.len();
    let slow_count = latencies_us.iter().filter(|latency_us| **latency_us > bound_us).count();
    if count >= CALLS_MIN && 100 * slow_count <= SLOW_PERCENT_MAX * count {
        return Ok(());
    }

    let longest_us = latencies_us.iter().max().unwrap_or(&0);
    let seen = format!("{slow_count} of {count} calls took more than {bound_us} us, and up to {longest_us} us");
    Err(Violation::new("clients see the latency of the healthy majority", seen))
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::{Consistency, Position};

    use super::*;
    use crate::history::Ended;

    /// One call in each microsecond, with these latencies. `None` is a call that is still open.
    fn calls(latencies_us: impl Iterator<Item = Option<u64>>) -> Vec<ClientCall> {
        let call = |(invoked, latency_us): (u64, Option<u64>)| {
            let outcome = CallOutcome::Done { position: Position::default(), results: Vec::new() };
            let ended = latency_us.map(|latency_us| Ended { returned: invoked + latency_us, outcome });
            ClientCall { client: 0, invoked, operations: Vec::new(), consistency: Consistency::Linearizable, ended }
        };
        (0..).zip(latencies_us).map(call).collect()
    }

    #[test]
    fn two_calls_in_a_hundred_may_be_slow() {
        let with_slow = |slow| calls((0..1_000).map(|call| Some(if call < slow { 11 } else { 10 })));
        assert_eq!(check(&with_slow(20), &(0..1_000), 10), Ok(()));
        assert!(check(&with_slow(21), &(0..1_000), 10).is_err());
        assert_eq!(check(&with_slow(500), &(500..1_000), 10), Ok(()), "those were before the watched time");
    }

    #[test]
    fn no_call_may_stay_open_and_there_must_be_enough() {
        assert!(check(&calls((0..1_000).map(|call| (call != 7).then_some(1))), &(0..1_000), 10).is_err());
        assert!(check(&calls((0..100).map(|_| Some(1))), &(0..1_000), 10).is_err());
    }
}
