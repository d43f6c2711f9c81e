//! For how long each checker demanded less than its whole property. `tools/docs/guarantees.md` gives the reasons.

use std::collections::BTreeMap;

/// By checker: the seconds in which it was excused, and all seconds of the runs that it applies to.
#[derive(Clone, Debug, Default)]
pub struct Excused(BTreeMap<&'static str, (u64, u64)>);

impl Excused {
    pub(super) fn count(&mut self, checker: &'static str, excused_s: u64, all_s: u64) {
        let counted = self.0.entry(checker).or_default();
        *counted = (counted.0 + excused_s, counted.1 + all_s);
    }

    /// Adds another run.
    pub fn add(&mut self, other: &Self) {
        other.0.iter().for_each(|(checker, (excused_s, all_s))| self.count(checker, *excused_s, *all_s));
    }

    /// The share of each checker that has an excuse, in percent, rounded up.
    #[must_use]
    pub fn percents(&self) -> BTreeMap<&'static str, u64> {
        self.0.iter().map(|(checker, (excused_s, all_s))| (*checker, (100 * excused_s).div_ceil(*all_s))).collect()
    }
}
