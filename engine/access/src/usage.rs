//! Per-user rate limiting.
//!
//! A request costs a few additions for users with limits, and nothing for others.
//! One second's allowance may be used in a burst, which suits batches and pauses. A larger request causes a longer wait
//! afterwards (the generic cell rate algorithm of ATM).
//! Invariant: over a long period, no user gets more than the rate limit plus one second's allowance.

use std::collections::BTreeMap;

use crate::caller::Caller;
use crate::document::UserLimits;

const SECOND_US: u64 = 1_000_000;
/// Minimum suggested wait, because retries also have a cost.
const WAIT_US_MIN: u64 = 1_000;

/// The times at which a user's past operations and bytes are paid off, in microseconds of the host's clock.
#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    operations_us: u64,
    bytes_us: u64,
    /// The limits that this usage was counted under. A change resets the usage.
    limits: UserLimits,
}

/// The usage of all rate-limited users.
#[derive(Clone, Debug, Default)]
pub struct Usages {
    of: BTreeMap<String, Usage>,
}

fn cost_us(count: u64, per_second: Option<u64>) -> u64 {
    per_second.map_or(0, |per_second| count.saturating_mul(SECOND_US) / per_second.max(1))
}

impl Usages {
    /// Charges a request to the caller.
    ///
    /// # Errors
    /// The microseconds that the caller must wait first. Nothing is charged.
    #[inline]
    pub fn take(&mut self, caller: &Caller, operations: usize, bytes: usize, now_us: u64) -> Result<(), u64> {
        let Some((user, limits)) = caller.limits() else { return Ok(()) };
        if !self.of.contains_key(user) {
            self.of.insert(user.to_owned(), Usage::default());
        }
        let Some(usage) = self.of.get_mut(user) else { return Ok(()) };
        if usage.limits != *limits {
            *usage = Usage { limits: *limits, ..Usage::default() };
        }
        let paid_us = usage.operations_us.max(usage.bytes_us);
        if paid_us > now_us + SECOND_US {
            return Err((paid_us - now_us - SECOND_US).max(WAIT_US_MIN));
        }
        usage.operations_us =
            usage.operations_us.max(now_us) + cost_us(operations as u64, limits.operations.map(u64::from));
        usage.bytes_us = usage.bytes_us.max(now_us) + cost_us(bytes as u64, limits.bytes);
        Ok(())
    }

    /// Charges bytes whose amount was unknown when the request was admitted.
    #[inline]
    pub fn add(&mut self, caller: &Caller, bytes: usize, now_us: u64) {
        let Some((user, limits)) = caller.limits() else { return };
        if !self.of.contains_key(user) {
            self.of.insert(user.to_owned(), Usage { limits: *limits, ..Usage::default() });
        }
        if let Some(usage) = self.of.get_mut(user) {
            usage.bytes_us = usage.bytes_us.max(now_us) + cost_us(bytes as u64, limits.bytes);
        }
    }

    /// Whether the caller is over its limit.
    #[must_use]
    pub fn has_to_wait(&self, caller: &Caller, now_us: u64) -> bool {
        let usage =
            caller.limits().and_then(|(user, limits)| self.of.get(user).filter(|usage| usage.limits == *limits));
        usage.is_some_and(|usage| usage.operations_us.max(usage.bytes_us) > now_us + SECOND_US)
    }

    /// Drops the users whose usage is paid off.
    pub fn forget(&mut self, now_us: u64) {
        self.of.retain(|_, usage| usage.operations_us.max(usage.bytes_us) > now_us);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the operations admitted in `seconds` for a user who requests `at_once` every millisecond.
    fn taken(limits: UserLimits, at_once: usize, bytes: usize, seconds: u64) -> usize {
        let (caller, mut usages) = (Caller::limited("shop", limits), Usages::default());
        let asked = (0..seconds * 1_000).map(|millisecond| 5_000_000 + millisecond * 1_000);
        asked.filter(|now_us| usages.take(&caller, at_once, bytes, *now_us).is_ok()).count() * at_once
    }

    #[test]
    fn a_limit_holds_over_time_and_a_second_may_come_at_once() {
        let limits = UserLimits { operations: Some(100), ..UserLimits::default() };
        for (at_once, seconds, most) in [(1, 1, 201), (1, 10, 1_101), (50, 10, 1_150), (500, 10, 1_500)] {
            let taken = taken(limits, at_once, 0, seconds);
            assert!((most * 8 / 10..=most).contains(&taken), "{at_once} {seconds}: {taken}");
        }
        let limits = UserLimits { bytes: Some(1_000), ..limits };
        assert!((80..=111).contains(&taken(limits, 1, 100, 10)), "what is used up first counts");
        assert_eq!(taken(UserLimits::default(), 1, 1 << 30, 1), 1_000);
    }

    #[test]
    fn a_refusal_reports_how_long_to_wait() {
        let limits = UserLimits { bytes: Some(1_000), ..UserLimits::default() };
        let (caller, mut usages) = (Caller::limited("shop", limits), Usages::default());
        assert_eq!(usages.take(&caller, 1, 3_000, 0), Ok(()));
        let wait_us = usages.take(&caller, 1, 1, 0).unwrap_err();
        assert_eq!(wait_us, 2_000_000);
        assert_eq!(usages.take(&caller, 1, 0, wait_us), Ok(()));
        usages.add(&caller, 500, wait_us);
        assert_eq!(usages.take(&caller, 1, 0, wait_us), Err(500_000));
        assert!(usages.has_to_wait(&caller, wait_us) && !usages.has_to_wait(&caller, wait_us + 500_000));
        assert_eq!(usages.take(&Caller::UNBOUND, 9, 9, 0), Ok(()));
        let more = Caller::limited("shop", UserLimits { bytes: Some(2_000), ..UserLimits::default() });
        assert_eq!(usages.clone().take(&more, 1, 0, wait_us), Ok(()), "other limits begin anew");
        usages.forget(3_000_000);
        assert_eq!(usages.of.len(), 1);
        usages.forget(9_000_000);
        assert!(usages.of.is_empty());
    }
}
