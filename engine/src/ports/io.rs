//! What a shard's groups share: the WAL and its disk, the links to peers, the client connections, counters.
//!
//! Every stage of the data path goes through here.
//! Invariant: after a `Fatal` nothing more is sent or answered; the host ends the process.

use ringraft_net::wire;
use ringraft_raft::{EntryId, GroupId, Term};
use ringraft_wal::{Disk, Wal};

use super::clients::{Clients, Requester};
use super::fatal::Fatal;
use super::losses::Losses;
use super::peers::Peers;
use super::rounds::Rounds;
use super::settings::SnapshotSettings;
use crate::metrics::counters::Counters;
use crate::metrics::record::{Recorder, Rejection, Tally};
use crate::state_machine::Applied;

/// How long a client should wait after `Overloaded`, in microseconds.
pub(crate) const RETRY_AFTER_US: u64 = 2_000;

/// What the groups of a shard may still do for snapshots in this tick.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Budget {
    pub(crate) write_bytes: u64,
    pub(crate) send_bytes: u64,
    /// Snapshots that are being sent.
    pub(crate) streams: usize,
    /// The group that is taking a snapshot: only one in each shard at a time.
    pub(crate) taking: Option<GroupId>,
}

impl Budget {
    /// A tick begins. What was overdrawn by the last chunk of a tick is not counted.
    pub(crate) fn refill(&mut self, settings: &SnapshotSettings) {
        self.write_bytes = settings.write_bytes_per_tick;
        self.send_bytes = settings.send_bytes_per_tick;
    }
}

/// What the two clocks of a machine show at one moment. Neither is worked out from the other: in a long pause they drift apart,
/// and somebody may set the calendar.
#[derive(Clone, Copy, Debug, Default)]
pub struct Now {
    /// One that never goes back, goes on while the process is paused, and is above 0, in microseconds; 0: the host has none.
    pub clock_us: u64,
    /// The calendar, in milliseconds since 1970, which may jump; 0: the host has none.
    pub unix_ms: u64,
}

/// What is noted of an entry when it is proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Proposed {
    /// When that was.
    pub(crate) at_us: u64,
    /// Its number in the shard's timeline.
    pub(crate) number: u64,
}

/// The shared part of a shard.
pub(crate) struct Io<D: Disk> {
    pub(crate) wal: Wal<D>,
    pub(crate) disk: D,
    pub(crate) clients: Clients,
    pub(crate) peers: Peers,
    pub(crate) counters: Counters,
    pub(crate) metrics: Recorder,
    /// When waiting requests become entries.
    pub(crate) rounds: Rounds,
    pub(crate) snapshots: Budget,
    pub(crate) losses: Losses,
    pub(crate) fatal: Option<Fatal>,
    /// The host's clock, when it showed it last; 0: it has none.
    pub(crate) now_us: u64,
    /// Its calendar at that moment, in milliseconds since 1970; 0: it has none.
    pub(crate) unix_ms: u64,
    /// A slice of work ended before the work did: the host gives another turn soon.
    pub(crate) more_work: bool,
}

impl<D: Disk> Io<D> {
    /// Stops the node; the first reason stands.
    pub(crate) fn fail(&mut self, fatal: Fatal) {
        self.fatal.get_or_insert(fatal);
    }

    /// Answers a request that is not done.
    pub(crate) fn refuse(&mut self, requester: Requester, position: wire::Position, outcome: wire::Outcome) {
        self.counters.replies += 1;
        wire::Reply { position, outcome, term: 0 }.with_ref(|reply| self.clients.answer(requester, reply));
    }

    /// The same with the next tick, for whoever has to wait anyway.
    pub(crate) fn refuse_late(&mut self, requester: Requester, position: wire::Position, outcome: wire::Outcome) {
        self.counters.replies += 1;
        wire::Reply { position, outcome, term: 0 }.with_ref(|reply| self.clients.answer_late(requester, reply));
    }

    /// Answers a request with an outcome that needs no state.
    pub(crate) fn reply(&mut self, requester: Requester, position: wire::Position, outcome: wire::OutcomeRef<'_>) {
        self.counters.replies += 1;
        self.clients.answer(requester, wire::ReplyRef { position, outcome, term: 0 });
    }

    /// Answers an operator.
    pub(crate) fn reply_admin(&mut self, requester: Requester, reply: &wire::AdminReply) {
        self.counters.replies += 1;
        reply.append_frame(self.clients.outgoing(requester.connection), requester.correlation);
    }

    /// Answers a read; the place is the position and the term.
    pub(crate) fn reply_applied(
        &mut self,
        requester: Requester,
        (position, term): (wire::Position, Term),
        outcome: Applied<'_>,
    ) {
        self.counters.replies += 1;
        self.counters.reads += 1;
        self.clients.answer(requester, wire::ReplyRef { position, outcome, term });
    }
}

/// Where the answers of applied requests go: the part of [`Io`] that may change while the WAL's bytes are borrowed.
pub(crate) struct Replies<'a> {
    pub(crate) clients: &'a mut Clients,
    pub(crate) counters: &'a mut Counters,
    pub(crate) metrics: &'a mut Recorder,
    pub(crate) rounds: &'a mut Rounds,
    /// Of the group.
    pub(crate) tally: &'a mut Tally,
    pub(crate) group: GroupId,
    pub(crate) now_us: u64,
}

impl Replies<'_> {
    /// Answers a write that was applied; the place is the position and the term of the entry there.
    pub(crate) fn applied(
        &mut self,
        requester: Requester,
        (position, term): (wire::Position, Term),
        outcome: Applied<'_>,
    ) {
        self.counters.replies += 1;
        let is_told = self.clients.answer_write(requester, wire::ReplyRef { position, outcome, term });
        self.counters.replies_put_off += u64::from(!is_told);
    }

    /// An entry was applied; `proposed`: what was noted of it, if this replica proposed it and still leads.
    pub(crate) fn entry_applied(&mut self, proposed: Option<Proposed>) {
        self.tally.applied += 1;
        self.metrics.tally.applied += 1;
        if let Some(Proposed { at_us, number }) = proposed {
            let took_us = self.now_us.saturating_sub(at_us);
            self.metrics.latencies.commit.record(took_us);
            self.metrics.timeline.applied(number, self.now_us);
            self.rounds.applied(took_us);
        }
    }

    /// Answers a request whose entry was replaced by another leader's: it certainly did not happen.
    pub(crate) fn lost(&mut self, requester: Requester, replaced_by: EntryId) {
        self.counters.replies += 1;
        self.tally.reject(Rejection::Replaced);
        self.metrics.tally.reject(Rejection::Replaced);
        let position = wire::Position { group: self.group.0, index: replaced_by.index, position: u32::MAX };
        let outcome = wire::OutcomeRef::NotLeader { group: self.group.0, leader: None };
        self.clients.answer(requester, wire::ReplyRef { position, outcome, term: 0 });
    }
}
