//! The order that the servers claim: calls are sorted by position, checked against real time, and replayed.
//!
//! A write is ordered at its log position, a read after the whole entry whose index it names. If this order agrees with
//! real time and the replay matches every result, the order itself proves the history linearizable, without trust in
//! the servers. Wrong positions can only make this stage reject.

use super::calls::Known;
use super::model::{Mismatch, Model};
use super::violation::{Rule, Violation};
use crate::history::ClientCall;

/// A call whose results are not what the replay gives.
#[derive(Clone, Debug)]
pub(super) struct Contradiction {
    /// The contradicted call's rank in the order.
    pub(super) rank: usize,
    pub(super) mismatch: Mismatch,
}

/// Sorts by position. Reads at the same position, whose order is irrelevant, are sorted by invocation.
pub(super) fn sort(known: &mut [Known<'_>]) {
    known.sort_by_key(|known| {
        let at = known.position;
        (at.group, at.index, at.position, known.reads_only, known.call.invoked)
    });
}

/// Checks sorted calls against real time.
///
/// # Errors
/// Two writes have the same position, or a call is ordered before one that returned before it began. Stale reads may
/// see the past, but only committed state: a call that begins after their return must be ordered after them.
pub(super) fn check_time(known: &[Known<'_>]) -> Result<(), Violation> {
    let mut latest: Option<&Known<'_>> = None;
    let mut previous: Option<&Known<'_>> = None;
    for this in known {
        if let Some(previous) = previous
            && previous.position == this.position
            && !previous.reads_only
            && !this.reads_only
        {
            let reason = "each position of the log has one request";
            return Err(Violation::of(Rule::SamePlace, reason, pair(previous, this)));
        }
        previous = Some(this);
        latest = latest.filter(|latest| latest.position.group == this.position.group);
        if let Some(latest) = latest.filter(|latest| this.returned < latest.call.invoked) {
            let (first, second) = (latest.number, this.number);
            let reason = format!("call {first} stands before call {second} but began after it had ended");
            return Err(Violation::of(Rule::PositionsAgainstTime, reason, pair(latest, this)));
        }
        if !this.stale && latest.is_none_or(|latest| latest.call.invoked < this.call.invoked) {
            latest = Some(this);
        }
    }
    Ok(())
}

fn pair<'a>(first: &Known<'a>, second: &Known<'a>) -> [(usize, &'a ClientCall); 2] {
    [(first.number, first.call), (second.number, second.call)]
}

/// Replays sorted calls, group by group.
///
/// # Errors
/// The first contradiction. Calls with an unknown outcome are not replayed, so one of them may explain it.
pub(super) fn replay(known: &[Known<'_>]) -> Result<(), Contradiction> {
    let mut model = Model::new();
    let mut group = None;
    for (rank, this) in known.iter().enumerate() {
        if group != Some(this.position.group) {
            model = Model::new();
            group = Some(this.position.group);
        }
        model.apply(&this.call.operations, this.results).map_err(|mismatch| Contradiction { rank, mismatch })?;
        model.forget_undo();
    }
    Ok(())
}
