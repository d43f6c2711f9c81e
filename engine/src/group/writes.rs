//! The writes of a replica, from their admission until their entry is applied.
//!
//! Data path 4/9 and 9/9.
//! This part may append entries and refuse clients. It does not decide the result of a request. A write is *open* while
//! it is queued or proposed. A *command* is a Redis command. A leader *counts* the log time once it may set it
//! (`log_time.rs`).
//!
//! ```text
//!   client ──> Proposals: the bytes stay in the receive buffer ──> an entry ──> Waiters ──> applied: the client gets its reply
//! ```
//!
//! Keys expire by the *log time*, which the leader writes into the log as a clock operation. That operation is the first
//! of its entry. It precedes commands, and is written alone when a key is due. So all replicas expire a key at one index.
//!
//! A *fence* makes later reads wait for all writes before it, also for those that are still queued. Redis pipelines use it to
//! order requests to different groups (`ports/clients/reply_queue.rs`).
//!
//! Invariants:
//! - The bytes of a request are copied once, from the receive buffer into the WAL's open batch.
//! - The entries in `Waiters` are ordered by index, without gaps in the current term.
//! - The shard's admission bounds how many writes wait.

use std::collections::VecDeque;
use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::wire::{self, Consistency, OperationRef, OutcomeRef, Position, RequestRef};
use ringraft_raft::{EntryId, Index, NodeId, RaftCore};
use ringraft_wal::{Disk, record};

use super::replication::{EntrySize, Replication};
use super::rules::{self, WriteStage};
use crate::metrics::record::Rejection;
use crate::payload::{ENTRY_REQUESTS_MAX, REQUEST_PREFIX_BYTES, request_prefix};
use crate::ports::clients::{ConnectionId, Requester};
use crate::ports::io::{AppendPort, Proposed, RETRY_AFTER_US, Replies};
use crate::rounds::Open;
use crate::state_machine::{AHEAD_KEY, Forecast, Offsets, StateMachine};

/// Back-pressure on commands starts when the open commands together will scan or write this many bytes.
const COSTLY_BYTES: u64 = 16 << 20;

/// The fixed cost, in bytes, that is added to the forecast for each request that holds commands.
const COMMAND_BYTES: usize = 512;

/// The reason why the log has no space for an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogFull {
    /// A flush or a new segment is in progress and will make space.
    Briefly,
    DiskFull,
}

/// The state of the clock operation, which sets the log time.
#[derive(Debug, Default)]
struct ClockOperation {
    /// A command is queued, so the log time must be set before it.
    is_wanted: bool,
    /// The operation is the first of the proposals.
    is_queued: bool,
    /// The last entry in which this leader set the log time, or 0.
    index: Index,
    /// This leader counts the log time. Until it does, a command holds up all writes.
    is_known: bool,
}

/// The open writes of one replica.
#[derive(Debug)]
pub(crate) struct Writes {
    proposals: Proposals,
    pub(super) waiters: Waiters,
    forecast: Forecast,
    clock: ClockOperation,
    /// No entry is made until all earlier ones are applied.
    is_paused: bool,
    /// The last commit round has left writes in the queue.
    is_backed_up: bool,
    /// The deletion of a key that has outlived its lease has found the queue full. The next free slot of the queue is
    /// reserved for that deletion, or clients could starve it.
    pub(crate) has_reserved_slot: bool,
    /// While a fence is in the queue: the number of writes behind it.
    behind_fence: Option<usize>,
    /// The most bytes of requests in one entry. A longer request gets an entry of its own.
    pub(super) entry_bytes_max: usize,
}

impl Writes {
    pub(super) fn new(entry_bytes_max: usize) -> Self {
        let (proposals, waiters) = (Proposals::default(), Waiters::default());
        Self {
            proposals,
            waiters,
            forecast: Forecast::default(),
            clock: ClockOperation::default(),
            is_paused: false,
            is_backed_up: false,
            has_reserved_slot: false,
            behind_fence: None,
            entry_bytes_max,
        }
    }

    /// Queues an admitted write. It becomes part of an entry in the next commit round.
    pub(crate) fn push(&mut self, proposal: Proposal) {
        self.forecast.begin_write(self.len());
        self.forecast.add_puts(proposal.bytes());
        self.enqueue(proposal);
    }

    fn enqueue(&mut self, proposal: Proposal) {
        self.proposals.push(proposal);
        self.behind_fence = self.behind_fence.map(|count| count + 1);
    }

    /// Puts a fence behind all open writes.
    pub(super) fn fence(&mut self, core: &mut RaftCore) {
        self.behind_fence = Some(0);
        core.set_read_floor(Index::MAX);
        self.place_fence(core);
    }

    /// Turns the fence into a log index that reads wait for, as soon as all writes before the fence are in the log.
    #[inline]
    pub(super) fn place_fence(&mut self, core: &mut RaftCore) {
        if self.behind_fence.take_if(|count| *count >= self.proposals.queue.len()).is_some() {
            core.set_read_floor(core.last().index);
            core.hold_read_round(false); // the next fence may be queued before the shard begins a read round
        }
    }

    /// Whether a write that is queued now may miss the next commit round.
    pub(super) fn are_held_up(&self) -> bool {
        self.is_paused || self.is_paused() || (self.is_backed_up && self.has_queued())
    }

    /// Whether no entry waits to be applied and no fence is queued. A [preferred](Self::prefer) write then runs on the
    /// present state, and overtakes no fence.
    pub(crate) fn are_settled(&self) -> bool {
        self.waiters.len() == 0 && self.behind_fence.is_none()
    }

    pub(super) fn queued_bytes(&self) -> u64 {
        self.proposals.payload_bytes as u64
    }

    /// Queues an admitted request that holds commands. An entry is applied in one go, so few costly requests share one.
    pub(crate) fn push_commands(&mut self, proposal: Proposal, machine: &StateMachine) {
        self.clock.is_wanted = true;
        self.forecast.begin_write(self.len());
        let request = wire::view_request(proposal.bytes());
        let cost = request.map_or(0, |request| self.forecast.add_commands(request, machine)) + COMMAND_BYTES;
        self.enqueue(Proposal { cost_bytes: u32::try_from(cost).unwrap_or(u32::MAX), ..proposal });
    }

    /// Stops making entries until the writes [are settled](Self::are_settled). Writes before a fence still go ahead.
    pub(crate) fn pause(&mut self) {
        self.is_paused = true;
    }

    pub(super) fn is_paused(&self) -> bool {
        (self.is_paused && self.waiters.len() > 0 && self.behind_fence.is_none())
            || (self.clock.is_wanted && !self.clock.is_known)
    }

    /// Says whether this replica counts the log time.
    pub(super) fn set_time_known(&mut self, is_known: bool) {
        self.clock.is_known = is_known;
    }

    /// Whether a queued command needs the log time.
    pub(super) fn wants_time(&self) -> bool {
        self.clock.is_wanted || self.clock.is_queued
    }

    /// Moves the write that was queued last before those of all other clients, if it is this requester's.
    pub(crate) fn prefer(&mut self, requester: Requester) {
        if let Some(last) = self.proposals.queue.pop_back_if(|last| last.requester == requester) {
            self.proposals.queue.insert(usize::from(self.clock.is_queued), last);
        }
    }

    /// The writes that could become entries now, and those that are proposed but not applied.
    pub(crate) fn open(&self) -> Open {
        if self.is_paused() {
            return Open { queued: 0, queued_bytes: 0, proposed: self.waiters.len() };
        }
        let Proposals { queue, payload_bytes, .. } = &self.proposals;
        Open { queued: queue.len(), queued_bytes: *payload_bytes, proposed: self.waiters.len() }
    }

    /// The number of open writes, without clock operations.
    pub(super) fn len(&self) -> usize {
        self.proposals.queue.len() - usize::from(self.clock.is_queued) + self.waiters.len()
    }

    pub(super) fn has_queued(&self) -> bool {
        !self.proposals.queue.is_empty()
    }

    pub(super) fn has_queued_commands(&self) -> bool {
        self.proposals.cost_bytes > 0
    }

    /// Whether a write of this requester is open.
    pub(crate) fn contains(&self, requester: Requester) -> bool {
        self.proposals.queue.iter().any(|proposal| proposal.requester == requester)
            || self.waiters.requests.iter().any(|(waiting, _)| *waiting == requester)
    }

    /// The bytes that the open commands will scan or write.
    pub(crate) fn cost_bytes(&self) -> u64 {
        self.proposals.cost_bytes + self.waiters.cost_bytes
    }

    /// Whether the open commands take so long to apply that more of them would only delay the other clients.
    pub(crate) fn are_costly(&self) -> bool {
        self.cost_bytes() > COSTLY_BYTES
    }

    /// The last entry in which this leader set the log time, or 0.
    pub(super) fn clock_index(&self) -> Index {
        self.clock.index
    }

    /// Queues a clock operation for `clock_ms` before all other proposals, if one is needed. Returns whether one is queued.
    ///
    /// A clock operation is needed if a command is queued. It is also needed if a key falls due or `is_awaited` returns
    /// true, unless an earlier clock operation is still waiting to be applied.
    pub(super) fn queue_clock(
        &mut self,
        clock_ms: u64,
        is_awaited: impl FnOnce() -> bool,
        machine: &StateMachine,
        now_us: u64,
    ) -> bool {
        let is_wanted = self.wants_time() && clock_ms > machine.now_ms();
        let is_due = || {
            machine.next_due_ms().is_some_and(|due_ms| machine.now_ms() < due_ms && due_ms <= clock_ms) || is_awaited()
        };
        if is_wanted || (self.clock.index <= machine.last_applied() && is_due()) {
            if self.clock.is_queued {
                self.proposals.drain(1).for_each(drop); // a time to live must count from now, not from the older time
            }
            self.clock.is_wanted = false;
            self.clock.is_queued = true;
            let operation = OperationRef::Clock { unix_ms: clock_ms };
            self.proposals.push_first(Proposal::own(operation, Requester::TIME, now_us));
        }
        self.clock.is_queued
    }

    /// Queues the write that records how the log time differs from the clocks, before the commands that need to know it.
    pub(super) fn queue_offsets(&mut self, offsets: Offsets, now_us: u64) {
        let (key, value) = (AHEAD_KEY, &offsets.encode());
        let operation =
            if offsets == Offsets::default() { OperationRef::Delete { key } } else { OperationRef::Put { key, value } };
        self.queue_before_commands(operation, Requester::AHEAD, now_us);
    }

    /// Queues an internal write ahead of all client writes, unless `requester` already has an open write.
    pub(super) fn queue_before_commands(&mut self, operation: OperationRef<'_>, requester: Requester, now_us: u64) {
        if !self.contains(requester) {
            let clock: Vec<Proposal> = self.proposals.drain(usize::from(self.clock.is_queued)).collect();
            self.proposals.push_first(Proposal::own(operation, requester, now_us));
            clock.into_iter().for_each(|clock| self.proposals.push_first(clock));
        }
    }

    /// Turns the queued writes into entries, as many as the core's bound on uncommitted bytes allows.
    ///
    /// # Errors
    /// The log has no space for the next entry. Its writes are still queued.
    pub(super) fn propose<D: Disk>(
        &mut self,
        replication: &mut Replication,
        port: &mut AppendPort<'_, D>,
    ) -> Result<(), LogFull> {
        self.is_paused &= self.behind_fence.is_some();
        while let Some(oldest) = self.proposals.queue.front() {
            let size = self.proposals.next_entry(self.entry_bytes_max);
            let (length, wal) = (record::padded_length(size.payload_bytes), &port.storage.wal);
            if !wal.has_room(length) || wal.waits_for_space() {
                let passes = !wal.stats().disk_full && (wal.is_making_segment() || wal.in_flight() > 0);
                return Err(if passes { LogFull::Briefly } else { LogFull::DiskFull });
            }
            let Ok(id) = replication.core.propose(length as u32) else { break };
            if std::mem::take(&mut self.clock.is_queued) {
                self.clock.index = id.index;
            }
            port.metrics.proposed(size.requests, oldest.arrived_us, port.now_us);
            self.append_entry(id, size, replication, port);
        }
        self.is_backed_up = self.has_queued();
        Ok(())
    }

    /// Appends the entry `id` with the first `size.requests` queued requests, byte for byte.
    pub(super) fn append_entry<D: Disk>(
        &mut self,
        id: EntryId,
        size: EntrySize,
        replication: &mut Replication,
        port: &mut AppendPort<'_, D>,
    ) {
        replication.append_entry(id, size, port, |wal, proposed| {
            self.waiters.open(id, proposed);
            for proposal in self.proposals.drain(size.requests) {
                let bytes = proposal.bytes();
                wal.put(&request_prefix(bytes.len(), false));
                wal.put(bytes);
                self.waiters.push(proposal.requester, proposal.arrived_us, proposal.cost_bytes);
            }
        });
    }

    /// Refuses the queued writes, because the log has no space. If the shortage is brief and a write is from a Redis
    /// client, all writes stay queued instead, because a Redis client would not retry its commands in their original
    /// order.
    pub(super) fn refuse_full(&mut self, full: LogFull, position: Position, replies: &mut Replies<'_>) {
        let is_redis = |Proposal { requester, .. }: &Proposal| {
            requester.connection == ConnectionId::SCRIPTS || replies.clients.speaks_redis(requester.connection)
        };
        if full == LogFull::Briefly && self.proposals.queue.iter().any(is_redis) {
            self.is_backed_up = true;
            return;
        }
        let (why, outcome) = match full {
            LogFull::Briefly => (Rejection::Overloaded, OutcomeRef::Overloaded { retry_after_us: RETRY_AFTER_US }),
            LogFull::DiskFull => (Rejection::DiskFull, OutcomeRef::Unavailable { message: wire::DISK_FULL }),
        };
        self.take_queued().for_each(|requester| replies.reject(requester, position, why, outcome));
    }

    /// Answers all writes of one stage, because this replica does not lead. `leader` is the one that does, if known.
    pub(super) fn abandon(
        &mut self,
        stage: WriteStage,
        position: Position,
        leader: Option<NodeId>,
        replies: &mut Replies<'_>,
    ) {
        let requesters = match stage {
            WriteStage::Queued => self.take_queued().collect(),
            WriteStage::Proposed => rules::take_abandoned(&mut self.waiters)
                .requests
                .into_iter()
                .map(|(requester, _)| requester)
                .collect::<Vec<_>>(),
        };
        for requester in requesters {
            if rules::may_still_commit(stage) {
                replies.outcome_unknown(requester, position);
            } else {
                replies.not_leader(requester, position, leader);
            }
        }
    }

    fn take_queued(&mut self) -> impl Iterator<Item = Requester> {
        self.clock = ClockOperation { is_known: self.clock.is_known, ..ClockOperation::default() };
        self.proposals.drain(self.proposals.queue.len()).map(|proposal| proposal.requester)
    }
}

/// One admitted write: a range of a shared receive buffer, and its requester.
#[derive(Debug)]
pub(crate) struct Proposal {
    buffer: Rc<ReceiveBuffer>,
    start: u32,
    length: u32,
    requester: Requester,
    arrived_us: u64,
    /// The bytes that applying it scans or writes, in addition to its own. A short command can write a long value.
    cost_bytes: u32,
}

impl Proposal {
    /// Wraps the request at `start..start + length` of the filled part of `buffer`.
    pub(crate) fn new(
        buffer: Rc<ReceiveBuffer>,
        start: usize,
        length: usize,
        requester: Requester,
        arrived_us: u64,
    ) -> Self {
        debug_assert!(start + length <= buffer.filled().len());
        Self { buffer, start: start as u32, length: length as u32, requester, arrived_us, cost_bytes: 0 }
    }

    /// Builds a write of one operation that the cluster itself makes.
    pub(crate) fn own(operation: OperationRef<'_>, requester: Requester, now_us: u64) -> Self {
        let (consistency, operations) = (Consistency::Linearizable, &[operation]);
        let (mut bytes, mut buffer) = (Vec::new(), ReceiveBuffer::new());
        RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_to(&mut bytes);
        buffer.extend(&bytes);
        Self::new(Rc::new(buffer), 0, bytes.len(), requester, now_us)
    }

    fn payload_bytes(&self) -> usize {
        REQUEST_PREFIX_BYTES + self.length as usize
    }

    /// The encoded request.
    fn bytes(&self) -> &[u8] {
        &self.buffer.filled()[self.start as usize..(self.start + self.length) as usize]
    }
}

/// The writes that wait to become entries, in order of arrival.
#[derive(Debug, Default)]
struct Proposals {
    queue: VecDeque<Proposal>,
    /// The total size of the proposals as the payload of entries.
    payload_bytes: usize,
    /// The sum of their `cost_bytes`.
    cost_bytes: u64,
}

impl Proposals {
    fn push(&mut self, proposal: Proposal) {
        self.payload_bytes += proposal.payload_bytes();
        self.cost_bytes += u64::from(proposal.cost_bytes);
        self.queue.push_back(proposal);
    }

    /// Adds a write at the front of the queue.
    fn push_first(&mut self, proposal: Proposal) {
        self.payload_bytes += proposal.payload_bytes();
        self.cost_bytes += u64::from(proposal.cost_bytes);
        self.queue.push_front(proposal);
    }

    /// Sizes the next entry. It takes at least one request, then as many as fit in `entry_bytes_max` of payload.
    fn next_entry(&self, entry_bytes_max: usize) -> EntrySize {
        let (mut next, mut cost_bytes) = (EntrySize { requests: 0, payload_bytes: 0 }, 0);
        for proposal in &self.queue {
            let bytes = proposal.payload_bytes();
            cost_bytes += proposal.cost_bytes as usize;
            let full = next.payload_bytes + bytes + cost_bytes > entry_bytes_max || next.requests == ENTRY_REQUESTS_MAX;
            if next.requests > 0 && full {
                break;
            }
            next.requests += 1;
            next.payload_bytes += bytes;
        }
        next
    }

    /// Takes the first `count` requests.
    fn drain(&mut self, count: usize) -> impl Iterator<Item = Proposal> + '_ {
        self.payload_bytes -= self.queue.range(..count).map(Proposal::payload_bytes).sum::<usize>();
        self.cost_bytes -= self.queue.range(..count).map(|proposal| u64::from(proposal.cost_bytes)).sum::<u64>();
        self.queue.drain(..count)
    }
}

#[derive(Debug)]
struct EntryWaiters {
    id: EntryId,
    count: u32,
    cost_bytes: u64,
    proposed: Proposed,
}

/// Whether requesters waited for the index of an applied entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Waited {
    /// Nobody here waits for this index.
    Nobody,
    /// Requesters waited for this entry.
    ForThis(Proposed),
    /// Requesters waited for an entry that another leader replaced. Their writes did not happen.
    ForAnother,
}

/// The requesters of the entries that are proposed but not applied, oldest entry first.
#[derive(Debug, Default)]
pub(super) struct Waiters {
    entries: VecDeque<EntryWaiters>,
    /// The requester of each request, with the time at which the request arrived.
    requests: VecDeque<(Requester, u64)>,
    /// How many of the requests are clock operations, for which no client waits.
    clock_operations: usize,
    /// The sum of the `cost_bytes` of the requests.
    cost_bytes: u64,
}

impl Waiters {
    /// Adds an entry that was just proposed. [`Waiters::push`] adds its requesters.
    pub(super) fn open(&mut self, id: EntryId, proposed: Proposed) {
        debug_assert!(self.entries.back().is_none_or(|last| last.id.index < id.index));
        self.entries.push_back(EntryWaiters { id, count: 0, cost_bytes: 0, proposed });
    }

    /// Adds the next request of the entry opened last.
    fn push(&mut self, requester: Requester, arrived_us: u64, cost_bytes: u32) {
        if let Some(last) = self.entries.back_mut() {
            last.count += 1;
            last.cost_bytes += u64::from(cost_bytes);
            self.cost_bytes += u64::from(cost_bytes);
            self.clock_operations += usize::from(requester == Requester::TIME);
            self.requests.push_back((requester, arrived_us));
        }
    }

    /// Moves the requesters that wait for the index of `applied` into `out`, in the order of their requests.
    pub(super) fn take(&mut self, applied: EntryId, out: &mut Vec<(Requester, u64)>) -> Waited {
        out.clear();
        let Some(first) = self.entries.front() else { return Waited::Nobody };
        if first.id.index != applied.index {
            return Waited::Nobody;
        }
        let &EntryWaiters { id, count, cost_bytes, proposed } = first;
        self.cost_bytes -= cost_bytes;
        self.entries.pop_front();
        out.extend(self.requests.drain(..count as usize));
        // A clock operation is the first of its entry.
        self.clock_operations -= usize::from(matches!(out.first(), Some((Requester::TIME, _))));
        if rules::is_same_entry(id, applied) { Waited::ForThis(proposed) } else { Waited::ForAnother }
    }

    /// The number of requests, without clock operations.
    fn len(&self) -> usize {
        self.requests.len() - self.clock_operations
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ports::clients::ConnectionId;

    fn proposal(length: usize) -> Proposal {
        let requester = Requester { connection: ConnectionId { slot: 0, generation: 0 }, correlation: 0 };
        let mut buffer = ReceiveBuffer::new();
        buffer.extend(&vec![7; length]);
        Proposal::new(Rc::new(buffer), 0, length, requester, length as u64)
    }

    #[test]
    fn an_entry_takes_what_fits_and_at_least_one() {
        let mut proposals = Proposals::default();
        for length in [1000, 10, 10, 10] {
            proposals.push(proposal(length));
        }
        assert_eq!(proposals.next_entry(100), EntrySize { requests: 1, payload_bytes: 1004 });
        assert_eq!(proposals.drain(1).count(), 1);
        assert_eq!(proposals.next_entry(28), EntrySize { requests: 2, payload_bytes: 28 });
        assert_eq!(proposals.next_entry(27), EntrySize { requests: 1, payload_bytes: 14 });
        assert_eq!((proposals.queue.len(), proposals.payload_bytes), (3, 42));
    }

    #[test]
    fn a_command_is_preceded_by_one_clock_operation_with_the_latest_time() {
        let machine = StateMachine::new(ringraft_raft::GroupId(0), crate::limits::Limits::default());
        let mut writes = Writes::new(1000);
        writes.set_time_known(true);
        writes.push(proposal(10));
        assert!(!writes.queue_clock(5, || false, &machine, 1), "a put needs no time");
        writes.push_commands(proposal(10), &machine);
        assert!(writes.queue_clock(5, || false, &machine, 1) && writes.queue_clock(9, || false, &machine, 2));
        let latest = Proposal::own(OperationRef::Clock { unix_ms: 9 }, Requester::TIME, 2);
        assert_eq!(writes.proposals.queue[0].bytes(), latest.bytes());
        assert_eq!((writes.open().queued, writes.len()), (3, 2), "no client waits for the clock operation");
    }

    fn requester(correlation: u32) -> Requester {
        Requester { connection: ConnectionId { slot: 0, generation: 0 }, correlation }
    }

    #[test]
    fn requesters_leave_with_their_entry_in_order() {
        let mut waiters = Waiters::default();
        let mut out = Vec::new();
        let [first, second] = [70, 80].map(|at_us| Proposed { at_us, number: at_us / 10 });
        waiters.open(EntryId { term: 1, index: 5 }, first);
        waiters.push(requester(1), 0, 5);
        waiters.push(requester(2), 0, 5);
        waiters.open(EntryId { term: 1, index: 6 }, second);
        waiters.push(requester(3), 0, 5);
        assert_eq!(waiters.take(EntryId { term: 1, index: 4 }, &mut out), Waited::Nobody);
        assert!(out.is_empty(), "nobody waits for index 4");
        assert_eq!(waiters.take(EntryId { term: 1, index: 5 }, &mut out), Waited::ForThis(first));
        assert_eq!(out.iter().map(|requester| requester.0.correlation).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(waiters.requests, [(requester(3), 0)]);
        let replaced = EntryId { term: 2, index: 6 };
        assert_eq!(waiters.take(replaced, &mut out), Waited::ForAnother, "another term took the index");
        assert_eq!(out[0].0.correlation, 3);
        assert_eq!(waiters.len(), 0);
    }
}
