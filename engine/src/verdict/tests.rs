//! The table of verdicts, column by column.

use super::*;

/// The codes of the reasons that alone give a verdict for which `holds` is true.
fn reasons_where(holds: impl Fn(Verdict) -> bool) -> String {
    let found = Reason::ALL.iter().filter(|reason| holds(Verdict::of((**reason).into())));
    found.map(|reason| reason.code()).collect::<Vec<_>>().join(" ")
}

#[test]
fn who_counts_for_a_majority() {
    assert_eq!(reasons_where(|verdict| verdict.counts == Counts::No), "stalled stopping newcomer starved gone silent");
    assert_eq!(reasons_where(|verdict| verdict.counts == Counts::Barely), "full lacks_log");
    assert_eq!(reasons_where(|verdict| verdict.counts == Counts::ForNow), "told_to_stop distant repairing behind");
}

#[test]
fn who_serves_reads_and_copies() {
    assert_eq!(reasons_where(|verdict| !verdict.may_serve), "stalled stopping lacks_log newcomer starved gone silent");
}

#[test]
fn who_gets_groups() {
    assert_eq!(reasons_where(|verdict| !verdict.may_get_groups), "stalled stopping gone silent");
}

#[test]
fn who_should_lead() {
    let unfit = "stalled stopping slow drained full short choked applying lacks_log newcomer starved gone";
    assert_eq!(reasons_where(|verdict| !verdict.may_lead()), unfit);
    assert_eq!(reasons_where(|verdict| !verdict.may_get_leaders), format!("{unfit} probation"));
    assert_eq!(reasons_where(|verdict| verdict.reluctance == Reluctance::LastResort), "last_resort");
    assert_eq!(reasons_where(|verdict| verdict.reluctance == Reluctance::Slight), "probation");
}

#[test]
fn who_leaves_and_how() {
    let leaving = |departure| {
        reasons_where(|verdict| {
            verdict.gives_up.is_some_and(|reason| Cause::Condition(reason).departure() == departure)
        })
    };
    assert_eq!(leaving(Departure::AtOnce), "stalled");
    assert_eq!(leaving(Departure::Hurried), "stopping");
    assert_eq!(leaving(Departure::Nominating), "distant");
    assert_eq!(leaving(Departure::InOrder), "slow drained full choked");
}

#[test]
fn a_further_reason_improves_no_verdict() {
    let departure = |verdict: Verdict| verdict.gives_up.map(|reason| Cause::Condition(reason).departure());
    for first in Reason::ALL.iter().copied().map(Condition::from).chain([Condition::default()]) {
        for further in Reason::ALL.iter().copied().map(Condition::from) {
            let (before, after) = (Verdict::of(first), Verdict::of(first | further));
            assert!(after.counts <= before.counts && after.reluctance >= before.reluctance);
            assert!(after.may_serve <= before.may_serve && after.may_get_groups <= before.may_get_groups);
            assert!(after.may_get_leaders <= before.may_get_leaders && departure(after) >= departure(before));
        }
    }
}
