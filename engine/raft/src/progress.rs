//! A leader's view of one other member, and the flow control of its stream.
//!
//! ```text
//!             Accepted
//!   Probe ----------------> Replicate     Probe: one message, then wait for its answer or for a heartbeat's
//!   |  ^  ^                     |         Replicate: stream while in_flight < inflight_bytes_max
//!   |  |  +---------------------+         Snapshot: what it needs is compacted; wait until it holds the base
//!   |  |    Rejected, unreachable, nothing came back for an election timeout
//!   |  | failed, unreachable
//!   v  |                 Accepted, base or more
//!   Snapshot -------------------------> Replicate
//!
//!   log:  ....... match_index | in flight .......... | next_index ....... last
//! ```
//!
//! Relations: `match_index < next_index <= last.index + 1`; `match_index` falls only when the member has lost
//! acknowledged entries and knows it (`loss.rs`); in Probe `next_index` only falls; outside Snapshot and a
//! waiting Probe `next_index` is above the base.
//!
//! Deliberately absent: any notion of a link. Loss shows as silence.

use crate::{
    config::Config,
    ids::{Index, NodeId, Term},
    log::LogTerms,
    message::{AppendResult, Message},
    ready::ProgressState,
};

/// A leader's view of one other member.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    pub(crate) id: NodeId,
    /// The member's log is durable and matches the leader's up to this index.
    pub(crate) match_index: Index,
    /// The next entry to send.
    pub(crate) next_index: Index,
    pub(crate) state: ProgressState,
    /// The highest read round that the member has answered.
    pub(crate) read_sequence: u64,
    /// The member is in the quorum that has answered a read round first.
    pub(crate) is_fast: bool,
    /// The member has a read in the open round.
    pub(crate) is_reading: bool,
    /// The commit index that the member's reads are waiting for.
    pub(crate) awaited_commit: Option<Index>,
    /// The latest heartbeat that the member answered.
    pub(crate) ack: HeartbeatAck,
    /// The tick of the member's last response.
    pub(crate) contact_tick: u64,
    /// Set if the member rejected the entry after `match_index`. Either it lost entries or the response is stale.
    suspected_loss: Option<SuspectedLoss>,
    /// The member has confirmed `match_index` since its link last broke. It may have restarted with a shorter log.
    confirmed: bool,
    /// Probe: a message is in flight, so no other is sent.
    waiting: bool,
    /// Probe: from this tick on, a heartbeat response ends the wait.
    retry_tick: u64,
    /// Replicate: when `match_index` last moved, or the stream started.
    moved_tick: u64,
    /// The tick since which new entries are held back from this member, because a quorum receives them without it.
    pub(crate) waits_since: Option<u64>,
    /// Bytes that the member may still receive in this tick while it lags. Negative after a larger entry.
    allowance: i64,
}

/// A suspected loss. The leader first sends the member what it had acknowledged, and only then accepts the loss.
#[derive(Clone, Copy, Debug)]
struct SuspectedLoss {
    /// The first heartbeat round that notifies the member.
    round: u64,
    /// That round's heartbeats report at least this index as acknowledged.
    announced: Index,
}

/// How the leader interprets a rejection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RefusalMeaning {
    /// The rejection shows where the logs may match, or is stale.
    Expected,
    /// The member may have lost entries: a round of heartbeats has to send it what it acknowledged.
    LossSuspected,
    /// The member was notified and still rejects. It lost entries up to this index, and the leader resends them.
    Lost(Index),
}

/// The leader's state that `Progress::next_append` needs.
pub(crate) struct SendContext<'core> {
    pub(crate) config: &'core Config,
    pub(crate) log: &'core LogTerms,
    pub(crate) term: Term,
    pub(crate) leader_commit: Index,
    pub(crate) now: u64,
    /// Lagging members are limited to their allowance.
    pub(crate) paced: bool,
}

/// The lease timing from a member's last heartbeat response.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HeartbeatAck {
    /// When the acknowledged heartbeat was sent; 0 if none carried a time.
    pub(crate) sent_us: u64,
    /// How long after receiving that heartbeat the member grants no vote.
    pub(crate) shield_us: u64,
}

impl Progress {
    /// Tracks a member whose log is unknown. The first probe starts at `next_index`.
    pub(crate) fn new(id: NodeId, next_index: Index, now: u64) -> Self {
        Self {
            id,
            match_index: 0,
            next_index,
            state: ProgressState::Probe,
            read_sequence: 0,
            is_fast: false,
            is_reading: false,
            awaited_commit: None,
            ack: HeartbeatAck::default(),
            contact_tick: now,
            suspected_loss: None,
            confirmed: true,
            waiting: false,
            retry_tick: now,
            moved_tick: now,
            waits_since: None,
            allowance: 0,
        }
    }

    /// Whether the member needs compacted entries and must be sent a snapshot. Returns true once per attempt.
    pub(crate) fn begin_snapshot_if_needed(&mut self, log: &LogTerms) -> bool {
        let needs = self.state == ProgressState::Probe && !self.waiting && self.next_index <= log.base().index;
        if needs {
            self.state = ProgressState::Snapshot;
        }
        needs
    }

    /// The index after which replication continues. `ends` gives the last index of the snapshot being sent.
    pub(crate) fn goes_on_behind(&self, ends: impl Fn(NodeId) -> Option<Index>) -> Option<Index> {
        match self.state {
            ProgressState::Probe => Some(self.next_index - 1),
            ProgressState::Replicate => Some(self.match_index),
            ProgressState::Snapshot => ends(self.id),
        }
    }

    /// The member's next entry was compacted. Probing restarts and will lead to a snapshot.
    pub(crate) fn base_moved(&mut self, log: &LogTerms, now: u64) {
        if self.state != ProgressState::Snapshot {
            self.start_over(log, now);
        }
    }

    /// Probes again, although the member has not responded. If it needs a snapshot, it must first answer a heartbeat: a
    /// host sends few at a time, so one for a dead member would hold up the others.
    fn start_over(&mut self, log: &LogTerms, now: u64) {
        self.probe_from(self.match_index + 1, now);
        self.waiting = self.next_index <= log.base().index;
    }

    /// A snapshot up to `index` was sent. A probe after the next heartbeat response shows whether it was installed.
    pub(crate) fn snapshot_sent(&mut self, index: Index, now: u64) {
        if self.state == ProgressState::Snapshot {
            self.probe_from(self.match_index.max(index) + 1, now);
            self.waiting = true;
            self.retry_tick = now + 1;
        }
    }

    /// The snapshot did not arrive. The next heartbeat response triggers a retry.
    pub(crate) fn snapshot_failed(&mut self, now: u64) {
        if self.state == ProgressState::Snapshot {
            self.probe_from(self.match_index + 1, now);
            self.waiting = true;
            self.retry_tick = now + 1;
        }
    }

    /// The next `AppendEntries` for this member, if it may have one now.
    pub(crate) fn next_append(&mut self, context: &SendContext<'_>) -> Option<Message> {
        let log = context.log;
        // Probe even if there is nothing to send. A restarted member may have lost acknowledged entries, which would
        // otherwise go unnoticed until the next write.
        let has_all = self.next_index > log.last().index;
        let is_idle = has_all || self.waits_since.is_some();
        if self.state == ProgressState::Snapshot || (is_idle && self.state == ProgressState::Replicate) {
            return None;
        }
        let after = self.next_index - 1;
        let lags = context.paced && self.lags(context);
        let space = self.space(context, lags)?;
        let prev = crate::EntryId { term: log.term_at(after)?, index: after };
        let count = log.count_within(after, space).clamp(u64::from(!has_all), u64::from(u32::MAX));
        self.sent(count, context);
        if lags {
            self.allowance = self.allowance.saturating_sub_unsigned(log.bytes_between(after, after + count));
        }
        Some(Message::AppendEntries {
            term: context.term,
            prev,
            leader_commit: context.leader_commit,
            count: count as u32,
        })
    }

    /// Whether the member lacks more committed entries than fit in one message.
    fn lags(&self, context: &SendContext<'_>) -> bool {
        context.log.bytes_between(self.match_index, context.leader_commit) > u64::from(context.config.append_bytes_max)
    }

    /// Refills the allowance for a lagging member. Called once per tick.
    pub(crate) fn refill(&mut self, bytes_per_tick: Option<u64>) {
        self.allowance = bytes_per_tick.map_or(0, |bytes| {
            let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
            self.allowance.saturating_add(bytes).min(bytes)
        });
    }

    /// The byte budget of the next message, or `None` if it must wait. A single entry may exceed the budget.
    fn space(&self, context: &SendContext<'_>, lags: bool) -> Option<u64> {
        let mut append_bytes_max = u64::from(context.config.append_bytes_max);
        if lags {
            let allowed = u64::try_from(self.allowance).ok().filter(|allowed| *allowed > 0)?;
            append_bytes_max = append_bytes_max.min(allowed);
        }
        if self.state == ProgressState::Probe {
            return (!self.waiting).then_some(append_bytes_max);
        }
        let after = self.next_index - 1;
        if after == self.match_index {
            return Some(append_bytes_max);
        }
        let in_flight = context.log.bytes_between(self.match_index, after);
        let space = append_bytes_max.min(context.config.inflight_bytes_max.saturating_sub(in_flight));
        (context.log.count_within(after, space) > 0).then_some(space)
    }

    fn sent(&mut self, count: u64, context: &SendContext<'_>) {
        match self.state {
            ProgressState::Probe => {
                self.waiting = true;
                self.retry_tick = context.now + u64::from(context.config.heartbeat_ticks);
            }
            ProgressState::Snapshot => {}
            ProgressState::Replicate => {
                if self.next_index == self.match_index + 1 {
                    self.moved_tick = context.now;
                }
                self.next_index += count;
            }
        }
    }

    /// Records that the member holds everything up to `match_index`. Returns whether this is new information.
    pub(crate) fn accepted(&mut self, match_index: Index, log: &LogTerms, now: u64) -> bool {
        self.suspected_loss.take_if(|_| match_index >= self.match_index);
        let confirms = match_index >= self.match_index && !self.confirmed;
        self.confirmed |= confirms;
        if match_index == self.match_index && self.state == ProgressState::Probe && match_index >= log.base().index {
            self.state = ProgressState::Replicate; // the logs match at this index
            self.next_index = match_index + 1;
            self.moved_tick = now;
        }
        if match_index <= self.match_index {
            return confirms; // late or duplicate: progress never moves back
        }
        self.match_index = match_index;
        self.next_index = self.next_index.max(match_index + 1);
        self.moved_tick = now;
        // Streaming cannot resume below the base: a probe leads to a snapshot, and a pending snapshot must finish.
        if self.state != ProgressState::Replicate && match_index >= log.base().index {
            self.state = ProgressState::Replicate;
            self.next_index = match_index + 1;
        }
        true
    }

    /// Handles a rejection: backs off to where the logs may match (Raft 5.3, end). `next_round` is the next heartbeat
    /// round.
    pub(crate) fn rejected(
        &mut self,
        result: AppendResult,
        log: &LogTerms,
        now: u64,
        leader_commit: Index,
        next_round: u64,
    ) -> RefusalMeaning {
        let AppendResult::Rejected { prev_index, conflict_term, conflict_first_index, last_index } = result else {
            return RefusalMeaning::Expected;
        };
        debug_assert!(prev_index >= self.match_index, "the caller drops stale refusals");
        let is_late = match self.state {
            ProgressState::Probe => prev_index != self.next_index - 1,
            ProgressState::Replicate => prev_index >= self.next_index,
            ProgressState::Snapshot => true,
        };
        if is_late || prev_index == 0 {
            return RefusalMeaning::Expected;
        }
        let mut refused = RefusalMeaning::Expected;
        if prev_index == self.match_index {
            let announced = leader_commit.min(self.match_index);
            let knows = |loss: SuspectedLoss| self.read_sequence >= loss.round;
            match self.suspected_loss {
                Some(loss) if !knows(loss) => return refused, // retried when it answers heartbeats
                Some(loss) if loss.announced == announced => {}
                _ => {
                    self.probe_from(prev_index + 1, now);
                    self.waiting = true; // for its answer to that round
                    self.suspected_loss = Some(SuspectedLoss { round: next_round, announced });
                    return RefusalMeaning::LossSuspected;
                }
            }
            refused = RefusalMeaning::Lost(self.match_index);
            self.match_index = 0;
            self.suspected_loss = None;
        }
        let lowest = self.match_index + 1;
        // The logs match at most up to `bound`. They do match where both have an entry of `conflict_term`.
        let bound = last_index.min(prev_index - 1);
        let meeting = match log.last_index_of_term(conflict_term, bound) {
            Some(index) if index >= conflict_first_index => index + 1,
            Some(index) => conflict_first_index.min(index + 1),
            None => conflict_first_index.min(bound + 1),
        };
        self.probe_from(meeting.min(prev_index).max(lowest), now);
        refused
    }

    /// A learner's log is shorter than it acknowledged: its host dropped and recreated the replica. This is safe
    /// because a learner is part of no quorum. A stale response that looks the same costs one probe.
    pub(crate) fn begins_anew(&mut self, last_index: Index, now: u64) {
        if self.state != ProgressState::Snapshot {
            self.match_index = 0;
            self.probe_from(last_index + 1, now);
        }
    }

    /// The member has discarded its log. Probing starts over at `next_index` when it answers a heartbeat.
    pub(crate) fn forget_log(&mut self, next_index: Index, now: u64) {
        self.match_index = 0;
        self.suspected_loss = None;
        self.unreachable(now);
        self.next_index = next_index;
    }

    /// Starts over at `next_index`, at once.
    fn probe_from(&mut self, next_index: Index, now: u64) {
        self.state = ProgressState::Probe;
        self.next_index = next_index;
        self.waiting = false;
        self.retry_tick = now;
    }

    /// The match index that counts toward a new commit. Entries up to `committed` were already counted.
    pub(crate) fn counted(&self, committed: Index) -> Index {
        if self.confirmed { self.match_index } else { self.match_index.min(committed) }
    }

    /// Treats messages in flight as lost. The next heartbeat response restarts probing.
    pub(crate) fn unreachable(&mut self, now: u64) {
        self.confirmed = false;
        self.probe_from(self.match_index + 1, now);
        self.waiting = true;
        self.retry_tick = now + 1;
    }

    /// The member responded to a heartbeat, so it is reachable: an unanswered probe is retried.
    pub(crate) fn answered_heartbeat(&mut self, now: u64) {
        if now >= self.retry_tick {
            self.waiting = false;
        }
    }

    /// Takes one tick out of the wait for a response.
    pub(crate) fn put_off_resend(&mut self, now: u64) {
        self.moved_tick = now.min(self.moved_tick + 1);
        self.retry_tick += u64::from(self.retry_tick > now);
    }

    /// Whether the member is in Replicate with no entries in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.state == ProgressState::Replicate && self.next_index == self.match_index + 1
    }

    /// Called once a tick: a stream without progress for `timeout` starts over.
    pub(crate) fn tick(&mut self, log: &LogTerms, now: u64, timeout: u32) {
        let streams = self.state == ProgressState::Replicate && self.next_index > self.match_index + 1;
        if streams && now - self.moved_tick >= u64::from(timeout) {
            self.start_over(log, now);
        }
    }
}
