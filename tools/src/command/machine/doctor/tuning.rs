//! Turns the advice of `ringraft tune` into findings. None is worse than a warning.

use super::{Finding, Level, NOT_MEASURED};
use crate::command::machine::tune::{Advice, Remedy, SettingVerdict};

/// Converts one piece of advice. Only a costly setting is a warning; `ringraft tune` shows the optional advice.
pub(super) fn finding(advice: Advice) -> Finding {
    let level = if advice.verdict == SettingVerdict::Costly { Level::Warn } else { Level::Ok };
    let finding = Finding::new(advice.check, level, advice.now, advice.remedy.map(sentence).unwrap_or_default());
    if advice.verdict == SettingVerdict::NotMeasured { finding.with(NOT_MEASURED, true) } else { finding }
}

fn sentence(Remedy { better, why, command, .. }: Remedy) -> String {
    format!("{better}, because {why}: {command}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::machine::tune::Requires;

    #[test]
    fn only_what_costs_something_is_a_warning() {
        let of = |verdict| {
            let [better, why, command] = ["b", "w", "c"].map(String::from);
            let remedy = Remedy { better, why, command, takes: Requires::Operator, changes: Vec::new() };
            finding(Advice { check: "x", verdict, now: String::from("now"), remedy: Some(remedy) })
        };
        let costly = of(SettingVerdict::Costly);
        assert_eq!((costly.level, costly.remedy.as_deref()), (Level::Warn, Some("b, because w: c")));
        for verdict in [SettingVerdict::Good, SettingVerdict::Optional, SettingVerdict::NotMeasured] {
            assert_eq!(of(verdict).level, Level::Ok);
        }
    }

    #[test]
    fn what_is_not_measured_is_not_shown_as_ok() {
        let mark = |verdict| finding(Advice { check: "x", verdict, now: String::new(), remedy: None }).mark();
        assert_eq!([SettingVerdict::Good, SettingVerdict::NotMeasured].map(mark), ["ok", "?"]);
    }
}
