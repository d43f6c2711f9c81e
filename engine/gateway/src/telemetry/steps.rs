//! Divides the time of a write into steps, from the times that the nodes have recorded for its log entry.
//!
//! ```text
//!   gateway   sent                                                               answered
//!   leader      |── round ──|── follower ──────────────────────────|── apply ───────|
//!                           |  |── flush ──|                       |
//!   follower                |           |── flush ──────────|      |
//!                         begun                                 applied
//! ```
//!
//! # The problem
//!
//! Each node counts from the start of its own machine, so the *offset* of its clock from this one must be found first.
//! Causes precede their effects, and that bounds it. For example, the gateway asks for a clock at 100, gets the answer
//! at 104, and the answer is 5,101: the offset is between 4,997 and 5,001. In the same way an entry begins after its
//! write was sent, and is applied before the answer arrives. Times that no offset can reconcile are not those of this
//! write.
//!
//! # Invariants
//!
//! - Every step lies between sending and answer, and a follower's flush within the step of that follower. No time is
//!   cut to make it fit: a step that does not fit is left out.
//! - A step begins and ends at most its `error_ns` from the true times.

use ringraft_net::wire::EntryTimes;

use super::writes::AnsweredWrite;

/// Two clocks are assumed to drift apart by at most one part in this many: 200 ppm.
const DRIFT_DIVISOR: i64 = 5_000;

/// What is known of a node's clock.
#[derive(Clone, Copy, Debug)]
pub(super) enum NodeClock {
    /// It is the clock of this process.
    Own,
    /// It showed `node_us` between two readings of this one.
    Read { asked_ns: i64, node_us: u64, answered_ns: i64 },
}

/// The times of an entry on one node.
#[derive(Clone, Copy, Debug)]
pub(super) struct EntryRecord {
    pub(super) node: u64,
    pub(super) times: EntryTimes,
    pub(super) clock: NodeClock,
}

/// One step of a write. Times are those of this machine's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) node: u64,
    pub(super) begin_ns: i64,
    pub(super) end_ns: i64,
    pub(super) error_ns: i64,
}

/// The flush of an entry on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Flush {
    pub(super) step: Step,
    /// How long the node had the entry before the flush began.
    pub(super) queued_us: u64,
}

/// The steps of one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WriteSteps {
    /// From sending until the leader makes the entry.
    pub(super) round: Step,
    /// The leader's flush; `None` if the followers have committed the entry without it.
    pub(super) flush: Option<Flush>,
    /// The wait for the follower whose answer has committed the entry, and that follower's flush. `None` if the
    /// leader's own flush has committed it, or if it is not known who has.
    pub(super) follower: Option<(Step, Flush)>,
    /// From the moment at which the leader turns to applying the entry, until its answer is here.
    pub(super) apply: Step,
}

/// The least and the greatest value that the offset between two clocks can have, in nanoseconds.
#[derive(Clone, Copy, Debug)]
struct Offsets {
    least: i64,
    greatest: i64,
}

impl Offsets {
    /// The offsets of an `inner` clock at which its period lies within the period of an `outer` clock.
    fn of_nesting(inner: [i64; 2], outer: [i64; 2]) -> Self {
        Self { least: inner[1] - outer[1], greatest: inner[0] - outer[0] }
    }

    /// The offsets that both allow; `None` if there is none.
    fn and(self, other: Self) -> Option<Self> {
        let both = Self { least: self.least.max(other.least), greatest: self.greatest.min(other.greatest) };
        (both.least <= both.greatest).then_some(both)
    }

    fn plus(self, other: Self) -> Self {
        Self { least: self.least + other.least, greatest: self.greatest + other.greatest }
    }

    fn minus(self, other: Self) -> Self {
        Self { least: self.least - other.greatest, greatest: self.greatest - other.least }
    }

    fn exactly(offset: i64) -> Self {
        Self { least: offset, greatest: offset }
    }

    /// The best guess. Nodes on one machine share their clock, so that is 0 wherever 0 is possible.
    fn likeliest(self) -> i64 {
        if (self.least..=self.greatest).contains(&0) { 0 } else { i64::midpoint(self.least, self.greatest) }
    }
}

impl NodeClock {
    /// The offsets that the clock can have had during a write.
    fn offsets(self, write: &AnsweredWrite) -> Offsets {
        let Self::Read { asked_ns, node_us, answered_ns } = self else { return Offsets::exactly(0) };
        let drift_ns = (answered_ns - write.sent_ns).abs() / DRIFT_DIVISOR;
        Offsets::of_nesting([nanoseconds(node_us); 2], [asked_ns - drift_ns, answered_ns + drift_ns])
    }
}

/// Converts a time that came over the network. The cap keeps sums of a few such times from overflowing.
fn nanoseconds(us: u64) -> i64 {
    i64::try_from(us).unwrap_or(i64::MAX).min(i64::MAX / 16_000) * 1_000
}

/// A node's record with the offset that was chosen for its clock, out of those that are `possible`.
struct Aligned {
    record: EntryRecord,
    offset_ns: i64,
    possible: Offsets,
}

impl Aligned {
    fn step(&self, begin_us: u64, end_us: u64) -> Step {
        Step {
            node: self.record.node,
            begin_ns: nanoseconds(begin_us) - self.offset_ns,
            end_ns: nanoseconds(end_us) - self.offset_ns,
            error_ns: (self.offset_ns - self.possible.least).max(self.possible.greatest - self.offset_ns),
        }
    }

    /// The node's flush, if it has ended.
    fn flush(&self) -> Option<Flush> {
        let EntryTimes { begun_us, submitted_us, durable_us, .. } = self.record.times;
        let has_ended = durable_us > 0 && [begun_us, submitted_us, durable_us].is_sorted();
        has_ended.then(|| Flush { step: self.step(submitted_us, durable_us), queued_us: submitted_us - begun_us })
    }
}

/// The steps of a write, from the records of its `leader` and of the follower that the leader's record names. Returns
/// `None` if the leader's times cannot be those of this write.
pub(super) fn steps_of(
    write: &AnsweredWrite,
    leader: EntryRecord,
    follower: Option<EntryRecord>,
) -> Option<WriteSteps> {
    let EntryTimes { begun_us, durable_us, applied_us, .. } = leader.times;
    if applied_us < begun_us {
        return None;
    }
    let by_write = Offsets::of_nesting([begun_us, applied_us].map(nanoseconds), [write.sent_ns, write.answered_ns]);
    let possible = leader.clock.offsets(write).and(by_write)?;

    // The follower that the leader names counts only if its own record agrees.
    let (leader, follower) = match follower.and_then(|follower| align_both(write, leader, possible, follower)) {
        Some((leader, follower_flush)) => (leader, Some(follower_flush)),
        None => (Aligned { record: leader, offset_ns: possible.likeliest(), possible }, None),
    };

    let commit = leader.step(begun_us, applied_us);
    Some(WriteSteps {
        round: Step { begin_ns: write.sent_ns, end_ns: commit.begin_ns, ..commit },
        flush: leader.flush().filter(|_| durable_us <= applied_us),
        follower: follower.map(|flush| (Step { node: flush.step.node, ..commit }, flush)),
        apply: Step { begin_ns: commit.end_ns, end_ns: write.answered_ns, ..commit },
    })
}

/// Chooses the offsets of leader and follower so that the follower gets and flushes the entry while the leader waits.
/// Returns the leader and the follower's flush; `None` if there are no such offsets.
fn align_both(
    write: &AnsweredWrite,
    leader: EntryRecord,
    of_leader: Offsets,
    follower: EntryRecord,
) -> Option<(Aligned, Flush)> {
    let waited = [leader.times.begun_us, leader.times.applied_us].map(nanoseconds);
    let followed = [follower.times.begun_us, follower.times.durable_us].map(nanoseconds);
    let from_leader = Offsets::of_nesting(followed, waited);

    // Each clock bounds the other. That matters most if the follower is this node, whose clock is known exactly.
    let of_follower = follower.clock.offsets(write).and(of_leader.plus(from_leader))?;
    let of_leader = of_leader.and(of_follower.minus(from_leader))?;

    let leader_ns = of_leader.likeliest();
    let follower_ns = of_follower.and(Offsets::exactly(leader_ns).plus(from_leader))?.likeliest();
    let flush = Aligned { record: follower, offset_ns: follower_ns, possible: of_follower }.flush()?;
    Some((Aligned { record: leader, offset_ns: leader_ns, possible: of_leader }, flush))
}

#[cfg(test)]
mod tests;
