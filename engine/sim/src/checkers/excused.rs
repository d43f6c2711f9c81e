//! How often each checker demanded less than its whole property. `tools/docs/guarantees.md` gives the reasons.

use std::collections::BTreeMap;

/// The runs to which one checker applies.
#[derive(Clone, Copy, Debug, Default)]
struct Coverage {
    seconds: u64,
    excused_seconds: u64,
    runs: u64,
    judged_runs: u64,
}

/// The coverage of each checker that has an excuse, in one run or in many.
#[derive(Clone, Debug, Default)]
pub struct Excused(BTreeMap<&'static str, Coverage>);

impl Excused {
    /// Counts a second of this run.
    pub(super) fn count(&mut self, checker: &'static str, is_excused: bool) {
        let coverage = self.0.entry(checker).or_default();
        coverage.runs = 1;
        coverage.seconds += 1;
        coverage.excused_seconds += u64::from(is_excused);
    }

    /// Notes whether a checker has judged this run.
    pub(crate) fn set_judged(&mut self, checker: &'static str, has_judged: bool) {
        let coverage = self.0.entry(checker).or_default();
        coverage.runs = 1;
        coverage.judged_runs = has_judged.into();
    }

    /// Adds another run.
    pub fn add(&mut self, other: &Self) {
        for (checker, more) in &other.0 {
            let coverage = self.0.entry(checker).or_default();
            coverage.seconds += more.seconds;
            coverage.excused_seconds += more.excused_seconds;
            coverage.runs += more.runs;
            coverage.judged_runs += more.judged_runs;
        }
    }

    /// The share of the time for which each checker was excused, in percent, rounded up.
    #[must_use]
    pub fn percents(&self) -> BTreeMap<&'static str, u64> {
        let timed = self.0.iter().filter(|(_, of)| of.seconds > 0);
        timed.map(|(checker, of)| (*checker, (100 * of.excused_seconds).div_ceil(of.seconds))).collect()
    }

    /// The share of the runs that each checker has judged, in percent, rounded down.
    #[must_use]
    pub fn judged_percents(&self) -> BTreeMap<&'static str, u64> {
        self.0.iter().map(|(checker, of)| (*checker, 100 * of.judged_runs / of.runs)).collect()
    }
}
