//! The calls and the CPU time of each Redis command, for `INFO commandstats`.
//!
//! The calls are counted exactly. The time is an estimate from the followed requests.

use std::collections::BTreeMap;

/// The statistics of all commands that were called.
#[derive(Clone, Debug, Default)]
pub(crate) struct CommandStats {
    /// The name and the calls of each command, by its number in the table of the front end.
    calls: Vec<(&'static str, u64)>,
    times_us: BTreeMap<&'static str, u64>,
}

impl CommandStats {
    #[inline]
    pub(crate) fn count_call(&mut self, number: usize, name: &'static str) {
        if number >= self.calls.len() {
            self.calls.resize(number + 1, ("", 0));
        }
        self.calls[number] = (name, self.calls[number].1 + 1);
    }

    pub(super) fn add_time(&mut self, name: &'static str, time_us: u64) {
        *self.times_us.entry(name).or_default() += time_us;
    }

    /// The name, the calls and the microseconds of each command.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&'static str, u64, u64)> {
        let called = self.calls.iter().filter(|(_, calls)| *calls > 0);
        called.map(|(name, calls)| (*name, *calls, self.times_us.get(name).copied().unwrap_or(0)))
    }
}
