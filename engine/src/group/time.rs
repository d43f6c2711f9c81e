//! The time of the log: a leader tells it, and by it alone keys expire.
//!
//! ```text
//!   a command, or a key is due ──▶ the next entry begins with the time ──▶ applied: due keys are absent, everywhere at once
//!   a read that finds a due key ──▶ waits for that entry
//! ```
//! Invariants: no read of a leader shows a key that was due by its clock when the read came. A follower, whose clock may be
//! ahead, waits for an election timeout at most, and then shows what the log says.
//! What the time does to keys is the state machine's business.

use std::collections::VecDeque;

use ringraft_net::wire::{self, ArchivedRequest, Consistency, OperationRef};
use ringraft_raft::Index;
use ringraft_raft::mutants::{Mutant, is_active};
use ringraft_wal::Disk;

use super::Group;
use super::requests::Proposal;
use crate::metrics::record::Rejection;
use crate::ports::clients::Requester;
use crate::ports::io::Io;
use crate::state_machine::Trial;

/// Commands that write so much together are enough for the moment.
pub(crate) const COSTLY_BYTES: u64 = 8 << 20;

/// Values that are no longer cost little.
const SHORT_BYTES: u64 = 4 << 10;

/// What any command costs beside its own bytes.
const COMMAND_BYTES: usize = 512;

/// A read that waits until the log has told a time.
#[derive(Debug)]
struct Waiting {
    until_ms: u64,
    /// It is about many keys: those that are due must be gone, not only absent, for it passes by all of them.
    is_of_many: bool,
    ticks_left: u32,
    requester: Requester,
    request: Vec<u8>,
}

/// What a replica keeps for the time of its log.
#[derive(Debug, Default)]
pub(crate) struct Time {
    /// A command is among the proposals: the time is told before it.
    is_wanted: bool,
    /// The time is the first of the proposals.
    is_queued: bool,
    /// The last entry that told it; 0: none that this leader proposed.
    told: Index,
    /// The time of the log when it changed last, and what the host's clock showed then.
    seen: (u64, u64),
    waiting: VecDeque<Waiting>,
}

impl Time {
    /// Reads that wait here.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// How many of the proposals nobody waits for.
    pub(super) fn queued(&self) -> usize {
        usize::from(self.is_queued)
    }

    /// The proposals became an entry, from this index on.
    pub(super) fn proposed(&mut self, index: Index) {
        if std::mem::take(&mut self.is_queued) {
            self.told = index;
        }
    }

    /// The proposals are given up.
    pub(super) fn refused(&mut self) {
        (self.is_wanted, self.is_queued, self.told) = (false, false, 0);
    }
}

impl Group {
    /// Tries what a script does, on the keys as they are here.
    pub(crate) fn try_out<D: Disk>(&self, slot: u16, io: &Io<D>) -> Trial<'_> {
        self.machine.try_out(slot, self.clock_ms(io))
    }

    /// Bytes that the commands under way write, and look through.
    pub(crate) fn costly_bytes(&self) -> u64 {
        self.proposals.cost_bytes() + self.waiters.cost_bytes()
    }

    /// The same of commands that may come. Short values count nothing.
    pub(crate) fn cost_bytes(&self, operations: &[OperationRef<'_>]) -> u64 {
        let commands = operations.iter().filter(|operation| matches!(operation, OperationRef::Command { .. }));
        let values = commands.flat_map(OperationRef::keys).filter_map(|key| self.value(key));
        values.map(|value| value.len() as u64).filter(|bytes| *bytes > SHORT_BYTES).sum()
    }

    /// Whether the commands under way take long to apply: more of them would only wait, and hold up all others of the group.
    pub(crate) fn has_costly_work(&self) -> bool {
        self.costly_bytes() > 2 * COSTLY_BYTES
    }

    /// An admitted request of commands.
    pub(crate) fn request_command(&mut self, proposal: Proposal) {
        self.time.is_wanted = true;
        let cost = wire::view_request(proposal.bytes()).map_or(0, |request| self.machine.cost(request));
        self.request(proposal.costing(cost + COMMAND_BYTES));
    }

    /// The time now: what the calendar of the machine shows. If that is behind the log, time goes on from there all the same, a
    /// little slower until the calendar has caught up: one that was wrong for a moment must not make locks last for ever.
    pub(crate) fn clock_ms<D: Disk>(&self, io: &Io<D>) -> u64 {
        let (seen_ms, at_us) = self.time.seen;
        let passed_ms = io.now_us.saturating_sub(at_us) / 1_000;
        match io.unix_ms {
            0 => 0,
            unix_ms => unix_ms.max(seen_ms + passed_ms * 7 / 8),
        }
    }

    /// Whether keys are due, or reads wait, and no entry is under way that tells the time.
    fn is_time_due<D: Disk>(&self, io: &Io<D>) -> bool {
        if self.machine.next_due_ms().is_none() && self.time.waiting.is_empty() {
            return false;
        }
        let (now_ms, clock_ms) = (self.machine.now_ms(), self.clock_ms(io));
        let is_due = self.machine.next_due_ms().is_some_and(|due_ms| due_ms <= clock_ms);
        let is_awaited = || self.time.waiting.iter().any(|read| (now_ms + 1..=clock_ms).contains(&read.until_ms));
        (is_due || is_awaited()) && self.time.told <= self.machine.last_applied()
    }

    /// Puts the time before the proposals, if it is to be told.
    pub(super) fn queue_time<D: Disk>(&mut self, io: &Io<D>) {
        let is_queued = self.time.is_queued;
        let is_wanted = (self.time.is_wanted || is_queued) && self.clock_ms(io) > self.machine.now_ms();
        if !(is_wanted || self.is_time_due(io)) {
            return;
        }
        if is_queued {
            self.proposals.drain(1).for_each(drop); // a wait that begins now is counted from now
        }
        (self.time.is_wanted, self.time.is_queued) = (false, true);
        let clock = OperationRef::Clock { unix_ms: self.clock_ms(io) };
        self.proposals.push_first(Proposal::own(clock, Requester::TIME, io.now_us));
    }

    /// Whether a tick has something to do here: a leader looks for keys that are due.
    pub(super) fn is_time_at_rest(&self) -> bool {
        self.time.waiting.is_empty() && !(self.is_leader() && self.machine.next_due_ms().is_some())
    }

    /// Tells the time if it is due, and gives up waiting for it.
    pub(super) fn tick_time<D: Disk>(&mut self, io: &mut Io<D>) {
        if self.is_leader() {
            self.queue_time(io);
        }
        self.time.waiting.iter_mut().for_each(|read| read.ticks_left = read.ticks_left.saturating_sub(1));
        self.serve_after_time(io);
    }

    /// Keeps a read that would show a due key, unless it asks for whatever there is; whether it did.
    pub(super) fn await_time<D: Disk>(&mut self, request: &[u8], requester: Requester, io: &Io<D>) -> bool {
        if self.machine.next_due_ms().is_none() || is_active(Mutant::DueKeyShown) {
            return false;
        }
        let until_ms = self.clock_ms(io);
        let shows_due = |view: &&ArchivedRequest| {
            view.consistency.to_native() != Consistency::Stale && self.machine.shows_due(view, until_ms)
        };
        let Some(view) = wire::view_request(request).ok().filter(shows_due) else { return false };
        let is_of_many = view.operations().next().is_some_and(|operation| operation.key().is_none());
        let (ticks_left, request) = (self.core.config().election_ticks_max, request.to_vec());
        self.time.waiting.push_back(Waiting { until_ms, is_of_many, ticks_left, requester, request });
        true
    }

    /// Answers reads whose time the log has told, or that have waited long enough.
    pub(super) fn serve_after_time<D: Disk>(&mut self, io: &mut Io<D>) {
        let now_ms = self.machine.now_ms();
        if now_ms != self.time.seen.0 && io.now_us > 0 {
            self.time.seen = (now_ms, io.now_us);
        }
        let next_due_ms = self.machine.next_due_ms().unwrap_or(u64::MAX);
        // The log may have told a time between that of the due key and that of the read, and then no more.
        let shows_none = |read: &Waiting| next_due_ms > read.until_ms;
        let can_go =
            |read: &Waiting| shows_none(read) || read.until_ms <= now_ms && !(read.is_of_many && next_due_ms <= now_ms);
        while let Some(read) = self.time.waiting.pop_front_if(|read| can_go(read) || read.ticks_left == 0) {
            if !can_go(&read) && (self.is_leader() || read.is_of_many) {
                self.reject(Rejection::NotReady, io);
                let message = "keys have expired, and are not removed yet; ask again";
                io.reply(read.requester, self.position(), wire::OutcomeRef::Unavailable { message });
            } else {
                self.answer_waited(&read.request, read.requester, io);
            }
        }
        if self.time.told == self.machine.last_applied() && self.is_leader() {
            self.queue_time(io); // more keys were due than go with one entry
            io.more_work |= self.time.is_queued;
        }
    }

    /// The replica is given up.
    pub(super) fn close_time<D: Disk>(&mut self, io: &mut Io<D>) {
        for read in std::mem::take(&mut self.time.waiting) {
            let message = format!("this node is giving up its replica of group {}; ask another node", self.id);
            io.reply(read.requester, self.position(), wire::OutcomeRef::Unavailable { message: &message });
        }
    }
}
