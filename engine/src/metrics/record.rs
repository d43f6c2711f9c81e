//! Records a shard's metrics in plain numbers that only its thread touches.
//!
//! Recording costs only additions, with timestamps that the shard already has.
//! Invariants: recording does not affect behaviour and reads no clock. It uses the times of events
//! (`Shard::observe_time`), so latencies have their resolution, and are 0 without a clock. Memory is bounded by the
//! flushes in flight and `TRANSITIONS_MAX`.
//! For publishing, see `sample.rs`.

use std::collections::VecDeque;

use ringraft_net::wire::Outcome;
use ringraft_wal::BatchSize;

use super::crashes::RecentCrashes;
use super::group_requests::GroupRequests;
use super::histogram::{Histogram, Maximum};
use super::requests::RequestStats;
use super::slow_flushes::SlowFlushes;
use super::timeline::Timeline;

/// Why a request was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// The request is malformed or exceeds a limit.
    Malformed,
    /// Its group lives in another shard.
    Moved,
    /// This replica does not lead, or stopped leading before the request became an entry.
    NotLeader,
    /// The limit on pending requests is reached.
    Overloaded,
    /// The replica has not caught up, or cannot tell how current it is.
    NotReady,
    /// The disk of the leader is full.
    DiskFull,
    /// The node is stopping.
    Stopping,
    /// Another leader's entry took the place of its entry.
    Replaced,
    /// The user lacks the permission.
    Denied,
    /// The user has reached a usage limit.
    Limited,
}

impl Rejection {
    /// All reasons, in the order of [`Tally::rejected`].
    pub const ALL: [Self; 10] = [
        Self::Malformed,
        Self::Moved,
        Self::NotLeader,
        Self::Overloaded,
        Self::NotReady,
        Self::DiskFull,
        Self::Stopping,
        Self::Replaced,
        Self::Denied,
        Self::Limited,
    ];

    /// The label.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Malformed => "malformed",
            Self::Moved => "moved",
            Self::NotLeader => "not_leader",
            Self::Overloaded => "overloaded",
            Self::NotReady => "not_ready",
            Self::DiskFull => "disk_full",
            Self::Stopping => "stopping",
            Self::Replaced => "replaced",
            Self::Denied => "denied",
            Self::Limited => "limited",
        }
    }

    /// Why admission refused.
    pub(crate) fn of_admission(outcome: &Outcome) -> Option<Self> {
        match outcome {
            Outcome::BadRequest { .. } => Some(Self::Malformed),
            Outcome::Moved { .. } => Some(Self::Moved),
            Outcome::NotLeader { .. } => Some(Self::NotLeader),
            Outcome::Overloaded { .. } => Some(Self::Overloaded),
            Outcome::Unavailable { .. } => Some(Self::Stopping),
            _ => None,
        }
    }
}

/// Counters of one replica, or the totals of all replicas that a shard ever had.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Entries added to the log.
    pub entries: u64,
    /// Entries that were committed while the replica served.
    pub commits: u64,
    /// Elections started.
    pub elections: u64,
    /// Terms whose leader became known.
    pub leader_changes: u64,
    /// Entries applied.
    pub applied: u64,
    /// Rejected requests, by [`Rejection`].
    pub rejected: [u64; Rejection::ALL.len()],
    /// Requests whose outcome is unknown: leadership was lost while they waited.
    pub unknown: u64,
}

impl Tally {
    pub(crate) fn reject(&mut self, reason: Rejection) {
        self.rejected[reason as usize] += 1;
    }

    /// Adds the counters of `other`.
    pub(crate) fn add(&mut self, other: &Self) {
        self.entries += other.entries;
        self.commits += other.commits;
        self.elections += other.elections;
        self.leader_changes += other.leader_changes;
        self.applied += other.applied;
        self.unknown += other.unknown;
        for (count, more) in self.rejected.iter_mut().zip(&other.rejected) {
            *count += more;
        }
    }
}

/// The histograms of a shard. Times are in microseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Latencies {
    /// From the arrival of the oldest request of an entry until the entry is proposed.
    pub proposal_wait: Histogram,
    /// From the proposal of an entry until it is committed, applied and answered by the leader that proposed it.
    pub commit: Histogram,
    /// From the turn that handed a flush batch to the disk until the turn that saw it durable.
    pub flush: Histogram,
    /// Bytes of a flush batch.
    pub batch_bytes: Histogram,
    /// Records in a flush batch.
    pub batch_records: Histogram,
    /// Requests per entry, not counting entries without requests.
    pub entry_requests: Histogram,
}

impl Latencies {
    fn all(&mut self) -> [&mut Histogram; 6] {
        let Self { proposal_wait, commit, flush, batch_bytes, batch_records, entry_requests } = self;
        [proposal_wait, commit, flush, batch_bytes, batch_records, entry_requests]
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.proposal_wait.add(&other.proposal_wait);
        self.commit.add(&other.commit);
        self.flush.add(&other.flush);
        self.batch_bytes.add(&other.batch_bytes);
        self.batch_records.add(&other.batch_records);
        self.entry_requests.add(&other.entry_requests);
    }
}

/// Transitions of a shard that wait for its next report; older ones are forgotten.
pub(crate) const TRANSITIONS_MAX: usize = 256;

/// The role of a replica, as `raft_state` shows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReplicaState {
    /// Follows a leader, or waits for one.
    #[default]
    Follower = 0,
    /// Asks for votes.
    Candidate = 1,
    /// Leads.
    Leader = 2,
    /// Asks whether it could win an election.
    PreCandidate = 3,
    /// Follows without a vote.
    Learner = 4,
}

impl ReplicaState {
    /// All roles, in numeric order.
    pub const ALL: [Self; 5] = [Self::Follower, Self::Candidate, Self::Leader, Self::PreCandidate, Self::Learner];

    /// The label.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
            Self::PreCandidate => "pre_candidate",
            Self::Learner => "learner",
        }
    }
}

/// A change of a replica's role, leader or term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transition {
    /// The group.
    pub group: u32,
    /// The new term.
    pub term: u64,
    /// The new role.
    pub state: ReplicaState,
    /// The previous role.
    pub before: ReplicaState,
    /// The new leader's node; 0 if unknown.
    pub leader: u64,
    /// The time of the previous transition on the host's clock; 0 if there was none.
    pub since_us: u64,
    /// The time of this transition on the host's clock.
    pub at_us: u64,
}

/// The metrics that a shard records in addition to `Counters`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recorder {
    /// Totals of all replicas, including dropped ones.
    pub(crate) tally: Tally,
    pub(crate) latencies: Latencies,
    pub(crate) requests: RequestStats,
    pub(crate) group_requests: GroupRequests,
    /// The CPU time of the shard's thread, as the host last told it.
    pub(crate) cpu_us: u64,
    pub(crate) crashes: RecentCrashes,
    /// The most requests that waited in a single group.
    pub(crate) waiting: Maximum,
    pub(crate) timeline: Timeline,
    pub(crate) slow_flushes: SlowFlushes,
    /// Elections that began because no leader was heard.
    pub(crate) unplanned_elections: u64,
    /// When a backup has last read each group to its end, in milliseconds since 1970.
    pub(crate) backed_up_ms: std::collections::BTreeMap<u32, u64>,
    /// Flushes in flight: batch sequence and submission time.
    flushes: VecDeque<(u64, u64)>,
    transitions: VecDeque<Transition>,
}

impl Recorder {
    /// A flush batch was handed to the disk.
    pub(crate) fn submitted(&mut self, sequence: u64, size: BatchSize, now_us: u64) {
        if self.flushes.is_empty() {
            self.slow_flushes.begin_waiting(now_us);
        }
        self.flushes.push_back((sequence, now_us));
        self.latencies.batch_bytes.record(size.bytes as u64);
        self.latencies.batch_records.record(u64::from(size.records));
    }

    /// All flush batches up to this one are durable.
    pub(crate) fn durable(&mut self, sequence: u64, now_us: u64) {
        while let Some((batch, begun_us)) = self.flushes.pop_front_if(|(first, _)| *first <= sequence) {
            self.timeline.durable(batch, begun_us, now_us);
            self.slow_flushes.on_durable(now_us);
            self.latencies.flush.record(now_us.saturating_sub(begun_us));
        }
    }

    /// Records that a leader proposed an entry whose oldest request arrived at `arrived_us`.
    pub(crate) fn proposed(&mut self, requests: usize, arrived_us: u64, now_us: u64) {
        self.latencies.entry_requests.record(requests as u64);
        self.latencies.proposal_wait.record(now_us.saturating_sub(arrived_us));
    }

    /// Records a change of a replica's role, leader or term.
    pub(crate) fn changed(&mut self, transition: Transition) {
        if self.transitions.len() == TRANSITIONS_MAX {
            self.transitions.pop_front();
        }
        self.transitions.push_back(transition);
    }

    /// The transitions since the last call, in their order.
    pub(crate) fn take_transitions(&mut self) -> impl Iterator<Item = Transition> + '_ {
        self.transitions.drain(..)
    }

    /// Advances the windows of all maxima by one second.
    pub(crate) fn end_second(&mut self) {
        self.latencies.all().into_iter().for_each(Histogram::end_second);
        self.waiting.end_second();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_stand_in_the_order_of_their_counts() {
        let mut tally = Tally::default();
        for (position, reason) in Rejection::ALL.into_iter().enumerate() {
            assert_eq!(reason as usize, position);
            tally.reject(reason);
        }
        let mut sum = tally;
        sum.add(&tally);
        assert_eq!(sum.rejected, [2; Rejection::ALL.len()]);
    }

    #[test]
    fn flushes_are_timed_in_the_order_of_their_batches() {
        let mut recorder = Recorder::default();
        let size = BatchSize { bytes: 4_096, records: 3 };
        recorder.submitted(7, size, 100);
        recorder.submitted(8, size, 150);
        recorder.durable(6, 1_000);
        assert_eq!(recorder.latencies.flush.count(), 0);
        recorder.durable(8, 350);
        let flush = &recorder.latencies.flush;
        assert_eq!((flush.count(), flush.sum(), flush.maximum()), (2, 450, 250));
        assert_eq!(recorder.latencies.batch_bytes.sum(), 8_192);
        recorder.durable(9, 500);
        assert_eq!(recorder.latencies.flush.count(), 2);
    }

    #[test]
    fn of_too_many_transitions_the_oldest_are_forgotten() {
        let mut recorder = Recorder::default();
        let (before, state) = (ReplicaState::Follower, ReplicaState::Candidate);
        for term in 1..=TRANSITIONS_MAX as u64 + 3 {
            recorder.changed(Transition { group: 1, term, state, before, leader: 0, since_us: 0, at_us: term });
        }
        let terms: Vec<u64> = recorder.take_transitions().map(|transition| transition.term).collect();
        assert_eq!((terms.len(), terms[0], terms[1]), (TRANSITIONS_MAX, 4, 5));
        assert_eq!(recorder.take_transitions().count(), 0, "each is reported once");
    }
}
