//! The resources that the groups of a shard share, and the narrow ports through which a part of a group reaches them.
//!
//! Only the shard and `Group` see all of `Io`. A part of a group gets single fields of it, or these ports:
//!
//! | port | storage | peers | clients |
//! |---|---|---|---|
//! | `AppendPort` | yes | no | no |
//! | `SnapshotPort` | yes | yes | no |
//! | `ApplyPort` | yes | no | yes |
//! | `Replies` | no | no | yes |
//!
//! Invariant: after a fatal error nothing more is sent or answered. The host ends the process.

use ringraft_net::protocols::RequestTime;
use ringraft_net::status_report::Counters;
use ringraft_net::wire::{self, OutcomeRef, Position};
use ringraft_raft::{GroupId, NodeId, Term};

use super::clients::{Clients, Requester};
use super::losses::Losses;
use super::peers::Peers;
use super::pins::Pins;
use super::settings::SnapshotSettings;
use super::storage::Storage;
use super::tails::Tails;
use super::warnings::Warnings;
use crate::background::stagger::Stagger;
use crate::background::{Background, Pace};
use crate::capacity::Capacity;
use crate::metrics::record::{Recorder, Rejection, Tally};
use crate::rounds::{RoundEvent, Rounds};
use crate::state_machine::Applied;

/// How long a client should wait after `Overloaded`, in microseconds.
pub(crate) const RETRY_AFTER_US: u64 = 2_000;

/// When an operator's request gets its reply.
#[derive(Debug)]
#[must_use]
pub(crate) enum Handled {
    /// The request has succeeded or was refused already. The caller sends this reply.
    Now(wire::AdminReply),
    /// The part that took the request has stored its requester, and sends the reply itself.
    Later,
}

/// The snapshot work that the groups of a shard may still do in this tick.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    pub(crate) write_bytes: u64,
    pub(crate) send_bytes: u64,
    /// The number of snapshots that are being sent.
    pub(crate) streams: usize,
    /// The group whose turn it is to write its snapshot. The disk has space for only one of them at a time.
    pub(crate) taking: Option<GroupId>,
    /// The number of snapshots that have begun for a backup, and wait for their turn.
    pub(crate) parked: usize,
    /// An urgent snapshot has had the latest turn, although parked ones waited.
    pub(crate) were_parked_overtaken: bool,
    /// The bytes of all snapshots that the shard has taken since its start.
    pub(crate) written_bytes: u64,
    pub(crate) pins: Pins,
    /// Older snapshots must be removed before the next one begins.
    pub(crate) is_crowded: bool,
    /// The pace of the snapshot that is being taken. Groups that wait to take their own snapshots raise it too.
    pub(crate) pace: Pace,
    pub(crate) stagger: Stagger,
}

impl Budget {
    /// Starts a tick. The last chunk of a tick may exceed the budget; the excess is not carried over.
    pub(crate) fn refill(&mut self, settings: &SnapshotSettings) {
        self.write_bytes = settings.write_bytes_per_tick;
        self.send_bytes = settings.send_bytes_per_tick;
        self.pace = Pace::default();
    }
}

/// One reading of both clocks of a machine. Neither is derived from the other: they drift apart in a long pause, and an
/// operator may set the wall clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct Now {
    /// The monotonic clock, in microseconds. It keeps running while the process is paused. 0 means that the host has none.
    pub clock_us: u64,
    /// The wall clock, in milliseconds since 1970. It may jump. 0 means that the host has none.
    pub unix_ms: u64,
}

/// The timing data of an entry that this replica proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Proposed {
    /// When the entry was proposed.
    pub(crate) at_us: u64,
    /// The entry's number in the shard's timeline.
    pub(crate) number: u64,
}

/// Everything that the groups of a shard share.
pub(crate) struct Io {
    pub(crate) storage: Storage,
    pub(crate) clients: Clients,
    pub(crate) peers: Peers,
    pub(crate) counters: Counters,
    pub(crate) metrics: Recorder,
    /// Decides when queued requests become entries.
    pub(crate) rounds: Rounds,
    /// Decides when long tasks run.
    pub(crate) background: Background,
    pub(crate) snapshots: Budget,
    pub(crate) capacity: Capacity,
    pub(crate) tails: Tails,
    pub(crate) losses: Losses,
    /// The log lacks promises, or holds what the others have lost. Not even a group's only voter may lead on it.
    pub(crate) is_log_set_aside: bool,
    /// A replica has just found that its leader contradicts it. The shard takes this after each frame.
    pub(crate) conflict: Option<wire::Conflict>,
    pub(crate) warnings: Warnings,
    /// The latest [`Now::clock_us`] that the host reported.
    pub(crate) now_us: u64,
    /// The latest [`Now::unix_ms`] that the host reported, unless the clocks of the other nodes overrule it.
    pub(crate) unix_ms: u64,
    /// While read rounds are in flight: the time at which the first of them counts as late.
    pub(crate) read_deadline_us: Option<u64>,
    /// A replica has won an election since the last tick. The other nodes should learn that at once.
    pub(crate) has_new_leader: bool,
    /// Some work did not fit into this turn, so the host must give another turn soon.
    pub(crate) more_work: bool,
}

impl Io {
    /// The latest time that the host reported.
    pub(crate) fn now(&self) -> Now {
        Now { clock_us: self.now_us, unix_ms: self.unix_ms }
    }

    /// How far this node's wall clock is ahead of the agreed time.
    pub(crate) fn clock_off_ms(&self) -> i64 {
        self.peers.table.own_ms().cast_signed().saturating_sub_unsigned(self.unix_ms)
    }

    /// Refuses a request that no replica has taken.
    pub(crate) fn refuse(&mut self, requester: Requester, position: Position, outcome: wire::Outcome) {
        self.counters.replies += 1;
        wire::Reply { position, outcome, term: 0 }.with_ref(|reply| {
            self.metrics.requests.of_client(self.clients.protocol(requester.connection), &reply.outcome, None);
            self.clients.answer(requester, reply);
        });
    }

    /// Refuses a request at the next tick. This slows down a client that has to wait anyway.
    pub(crate) fn refuse_at_next_tick(&mut self, requester: Requester, position: Position, outcome: wire::Outcome) {
        self.counters.replies += 1;
        wire::Reply { position, outcome, term: 0 }.with_ref(|reply| {
            self.metrics.requests.of_client(self.clients.protocol(requester.connection), &reply.outcome, None);
            self.clients.delay_refusal(requester, reply);
        });
    }

    /// Replies to an operator.
    pub(crate) fn reply_admin(&mut self, requester: Requester, reply: &wire::AdminReply) {
        self.clients.reply_admin(requester, reply, &mut self.counters);
    }

    /// The port for appending entries. `tally` holds the counts of the replica.
    pub(crate) fn append_port<'a>(&'a mut self, tally: &'a mut Tally) -> AppendPort<'a> {
        let nodes = self.peers.nodes().count() + 1;
        let Self { storage, capacity, tails, counters, metrics, now_us, .. } = self;
        AppendPort { storage, capacity, tails, nodes, counters, metrics, tally, now_us: *now_us }
    }

    /// The port for taking, sending and receiving snapshots.
    pub(crate) fn snapshot_port(&mut self) -> SnapshotPort<'_> {
        let Self { storage, peers, snapshots, capacity, counters, warnings, background, .. } = self;
        SnapshotPort { storage, peers, budget: snapshots, capacity, counters, warnings, background }
    }

    /// The port for replying to clients. `tally` holds the counts of the replica.
    pub(crate) fn replies<'a>(&'a mut self, tally: &'a mut Tally) -> Replies<'a> {
        self.apply_port(tally).replies
    }

    /// The port for applying entries.
    pub(crate) fn apply_port<'a>(&'a mut self, tally: &'a mut Tally) -> ApplyPort<'a> {
        let now = self.now();
        let Self { storage, capacity, clients, counters, metrics, rounds, .. } = self;
        ApplyPort { storage, capacity, replies: Replies { clients, counters, metrics, rounds, tally, now } }
    }
}

/// Lets a replica apply entries. It writes replies while the bytes of an entry are borrowed from the WAL.
pub(crate) struct ApplyPort<'a> {
    pub(crate) storage: &'a mut Storage,
    pub(crate) capacity: &'a mut Capacity,
    pub(crate) replies: Replies<'a>,
}

/// Lets a replica append entries to the log and count them.
pub(crate) struct AppendPort<'a> {
    pub(crate) storage: &'a mut Storage,
    pub(crate) capacity: &'a Capacity,
    pub(crate) tails: &'a mut Tails,
    /// The number of nodes in the cluster.
    pub(crate) nodes: usize,
    pub(crate) counters: &'a mut Counters,
    pub(crate) metrics: &'a mut Recorder,
    tally: &'a mut Tally,
    pub(crate) now_us: u64,
}

impl AppendPort<'_> {
    /// Starts to time an entry.
    pub(crate) fn entry_begun(&mut self, group: GroupId, index: u64) -> Proposed {
        Proposed { at_us: self.now_us, number: self.metrics.timeline.begun(group.0, index, self.now_us) }
    }

    /// Counts the entry that was begun last. It is part of the WAL batch `sequence`.
    pub(crate) fn entry_appended(&mut self, sequence: u64) {
        self.metrics.timeline.joined(sequence);
        self.tally.entries += 1;
        self.metrics.tally.entries += 1;
    }
}

/// Lets a replica move snapshots between its disk and its peers, within the budget of the shard.
pub(crate) struct SnapshotPort<'a> {
    pub(crate) storage: &'a mut Storage,
    pub(crate) peers: &'a mut Peers,
    pub(crate) budget: &'a mut Budget,
    pub(crate) capacity: &'a mut Capacity,
    pub(crate) counters: &'a mut Counters,
    pub(crate) warnings: &'a mut Warnings,
    pub(crate) background: &'a mut Background,
}

/// Lets a replica reply to clients. It counts every reply.
pub(crate) struct Replies<'a> {
    pub(crate) clients: &'a mut Clients,
    pub(crate) counters: &'a mut Counters,
    metrics: &'a mut Recorder,
    rounds: &'a mut Rounds,
    tally: &'a mut Tally,
    pub(crate) now: Now,
}

impl Replies<'_> {
    /// Counts a request in the metrics of its protocol. [`Self::written`] and [`Self::read`] leave this to their
    /// callers, which know how long the request took.
    #[inline]
    pub(crate) fn count(&mut self, requester: Requester, outcome: &OutcomeRef<'_>, time: Option<RequestTime>) {
        self.metrics.requests.of_client(self.clients.protocol(requester.connection), outcome, time);
        self.clients.traffic.answered(requester.id(), time, self.now.clock_us);
    }

    /// Replies to a write that was applied. `term` is the term of the entry at `position`.
    pub(crate) fn written(&mut self, requester: Requester, position: Position, term: Term, outcome: Applied<'_>) {
        self.counters.replies += 1;
        let is_sent = self.clients.answer_write(requester, wire::ReplyRef { position, outcome, term });
        self.counters.replies_put_off += u64::from(!is_sent);
    }

    /// Replies to a read. `term` is the current term of the replica.
    pub(crate) fn read(&mut self, requester: Requester, position: Position, term: Term, outcome: Applied<'_>) {
        self.counters.replies += 1;
        self.counters.reads += 1;
        self.clients.answer(requester, wire::ReplyRef { position, outcome, term });
    }

    /// Lets the reply to an early read leave, and counts it.
    pub(crate) fn confirmed(&mut self, requester: Requester, time: RequestTime) {
        self.counters.replies += 1;
        self.counters.reads += 1;
        self.count(requester, &OutcomeRef::Done(&[]), Some(time));
        self.clients.confirm_read(requester);
    }

    /// Counts an applied entry. `proposed` is present if this replica proposed the entry and still leads.
    pub(crate) fn entry_applied(&mut self, proposed: Option<Proposed>) {
        self.tally.applied += 1;
        self.metrics.tally.applied += 1;
        if let Some(Proposed { at_us, number }) = proposed {
            let took_us = self.now.clock_us.saturating_sub(at_us);
            self.metrics.latencies.commit.record(took_us);
            self.metrics.timeline.applied(number, self.now.clock_us);
            self.rounds.note(RoundEvent::Applied(took_us), self.now.clock_us);
        }
    }

    /// Replies with an error, and does not count a rejection.
    pub(crate) fn error(&mut self, requester: Requester, position: Position, outcome: OutcomeRef<'_>) {
        self.counters.replies += 1;
        self.count(requester, &outcome, None);
        self.clients.answer(requester, wire::ReplyRef { position, outcome, term: 0 });
    }

    /// Rejects a request. The request has no effect, now or later.
    pub(crate) fn reject(&mut self, requester: Requester, position: Position, why: Rejection, outcome: OutcomeRef<'_>) {
        self.count_rejection(why);
        self.error(requester, position, outcome);
    }

    /// Rejects a request that only the leader can take, and names the leader if it is known.
    pub(crate) fn not_leader(&mut self, requester: Requester, position: Position, leader: Option<NodeId>) {
        let outcome = OutcomeRef::NotLeader { group: position.group, leader: leader.map(|node| node.0) };
        self.reject(requester, position, Rejection::NotLeader, outcome);
    }

    /// Rejects a request that its user has no right to make.
    pub(crate) fn deny(&mut self, requester: Requester, position: Position, outcome: wire::Outcome) {
        self.count_rejection(Rejection::Denied);
        wire::Reply { position, outcome, term: 0 }.with_ref(|reply| self.error(requester, position, reply.outcome));
    }

    /// Replies that a write may or may not take effect.
    pub(crate) fn outcome_unknown(&mut self, requester: Requester, position: Position) {
        self.tally.unknown += 1;
        self.metrics.tally.unknown += 1;
        self.error(requester, position, OutcomeRef::OutcomeUnknown);
    }

    /// Replies to an operator.
    pub(crate) fn admin(&mut self, requester: Requester, reply: &wire::AdminReply) {
        self.clients.reply_admin(requester, reply, self.counters);
    }

    fn count_rejection(&mut self, why: Rejection) {
        self.tally.reject(why);
        self.metrics.tally.reject(why);
    }
}
