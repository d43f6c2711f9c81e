//! The one verdict on each replica: whether it counts, serves, gets groups, and should lead.
//!
//! # The problem
//!
//! The disk of node 2 hangs. It still answers heartbeats, and in an idle group it lacks no entry. If each part of a
//! node judged that by itself, `status` would call the disk stalled while a change of members gave up node 3 and relied
//! on node 2. The group would stop.
//!
//! # The design
//!
//! ```text
//!   the parts of a shard ── reasons ──> its condition ── a frame ──> the table of each peer    shard/condition.rs
//!                                            │                        + gone, silent, ...      ports/peer_table/
//!                                            │                              │
//!                                         status ──────> Verdict::of <──────┘                  this file
//!                                       (status.rs)           │
//!        members, placement, leaders, backups, Redis, metrics, `status` and `wait` ask the verdict, and nothing else
//! ```
//!
//! Parts only report a [`Reason`]. `row` says what follows from each, and a verdict takes the worst of each column.
//! A new reason needs a name in `net/src/condition.rs` and a row here. `cause.rs` has why and how a leader leaves.
//!
//! # Invariants
//!
//! - A further reason never improves a verdict.
//! - What a peer only sees of a shard never keeps that shard from taking over, except a broken link. A leader behind a
//!   bad link sees all others as silent, and must still be able to leave.
//! - No verdict proves that a disk works, because a shard needs seconds to notice that it hangs. So a change of voters
//!   also needs a fresh flush (`group/membership/proof.rs`).

mod cause;
mod status;
#[cfg(test)]
mod tests;

use ringraft_net::condition::{Condition, Reason};
use ringraft_raft::Reluctance;

pub(crate) use self::cause::{Cause, Departure};
pub use self::status::{condition_of_replica, condition_of_shard};
use crate::rules;

/// How far a replica counts for a majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counts {
    /// It acknowledges no entries, or soon will not.
    No,
    /// It acknowledges some entries at most, such as deletes.
    Barely,
    /// It acknowledges entries, but nobody should rely on it when another node fails.
    ForNow,
    /// It could stand in for any other replica.
    Fully,
}

/// All that follows from a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// How far the replica counts for a majority.
    pub counts: Counts,
    /// Whether clients may be sent to it for reads, and backups for a copy.
    pub(crate) may_serve: bool,
    /// Whether moves of groups may rely on its node.
    pub(crate) may_get_groups: bool,
    /// Its rank among those who could lead. Elections and handovers both go by this.
    pub(crate) reluctance: Reluctance,
    /// Whether the balance of leaders may give it groups to lead.
    pub(crate) may_get_leaders: bool,
    /// Why it must give up the groups that it leads, if it must.
    pub(crate) gives_up: Option<Reason>,
}

/// What follows from one reason: how far the replica counts, whether it may serve, whether it may get groups, its rank as
/// a leader, and how it leaves the groups that it leads.
type Row = (Counts, bool, bool, Reluctance, Option<Departure>);

#[rustfmt::skip]
fn row(reason: Reason) -> Row {
    use Counts::{Barely, ForNow, Fully, No};
    use Departure::{AtOnce, Hurried, InOrder, Nominating};
    use Reluctance::{LastResort, Slight, Unfit};
    const ANY: Reluctance = Reluctance::None;

    match reason {
        //                     counts  serves groups rank        leaves
        Reason::Stalled    => (No,     false, false, Unfit,      Some(AtOnce)),
        Reason::Stopping   => (No,     false, false, Unfit,      Some(Hurried)),
        Reason::Gone       => (No,     false, false, Unfit,      None),
        Reason::Silent     => (No,     false, false, ANY,        None),
        Reason::Newcomer   => (No,     false, true,  Unfit,      None),

        // `shard/resources/starved.rs` moves a starved leader, because any voter with more memory is a better one.
        Reason::Starved    => (No,     false, true,  Unfit,      None),

        // A repair may wait for the removal of a dead node, so the moves of that removal must not wait for the repair.
        Reason::LacksLog   => (Barely, false, true,  Unfit,      None),
        Reason::Repairing  => (ForNow, true,  true,  ANY,        None),

        // A full disk still takes deletes and changes of members, which may be the way out. Placement counts its room.
        Reason::Full       => (Barely, true,  true,  Unfit,      Some(InOrder)),
        Reason::Distant    => (ForNow, true,  true,  ANY,        Some(Nominating)),
        Reason::ToldToStop => (ForNow, true,  true,  ANY,        None),
        Reason::Behind     => (ForNow, true,  true,  ANY,        None),

        // These replicas work, but others would serve clients better.
        Reason::Slow       => (Fully,  true,  true,  Unfit,      Some(InOrder)),
        Reason::Drained    => (Fully,  true,  true,  Unfit,      Some(InOrder)),
        Reason::Choked     => (Fully,  true,  true,  Unfit,      Some(InOrder)),
        Reason::Short      => (Fully,  true,  true,  Unfit,      None),
        Reason::Applying   => (Fully,  true,  true,  Unfit,      None),
        Reason::LastResort => (Fully,  true,  true,  LastResort, None),
        Reason::Probation  => (Fully,  true,  true,  Slight,     None),
    }
}

impl Verdict {
    /// The verdict on a shard or a replica in this condition.
    #[must_use]
    pub fn of(condition: Condition) -> Self {
        let mut verdict = Self {
            counts: Counts::Fully,
            may_serve: true,
            may_get_groups: true,
            reluctance: Reluctance::None,
            may_get_leaders: true,
            gives_up: None,
        };

        let mut quickest = None;
        for reason in condition.reasons() {
            let (counts, may_serve, may_get_groups, reluctance, departure) = row(reason);
            if rules::lowers_count(reason) {
                verdict.counts = verdict.counts.min(counts);
            }
            verdict.may_serve &= may_serve;
            verdict.may_get_groups &= may_get_groups;
            verdict.reluctance = verdict.reluctance.max(reluctance);
            if departure > quickest {
                quickest = departure;
                verdict.gives_up = Some(reason);
            }
        }

        verdict.may_get_leaders = rules::may_get_leaders(verdict.may_lead(), condition.has(Reason::Probation));
        verdict
    }

    /// Whether the replica may take over from a leader that must leave.
    pub(crate) fn may_lead(&self) -> bool {
        self.reluctance < Reluctance::Unfit
    }
}
