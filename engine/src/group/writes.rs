//! The writes of a replica, from their admission until their entry is applied.
//!
//! Steps 4 and 9 of a write: batching, and the reply.
//!
//! # The problem
//!
//! A leader puts many requests into one entry, but each client wants its own reply, and an entry does not say who sent
//! its requests. So a write first waits in a queue until the shard begins a *commit round* (`rounds/`). Its bytes then
//! go into an entry, and its *requester*, the address of its reply, waits until that entry is applied. In the first
//! stage the write is *queued*, in the second it is *proposed*, and in both it is *open*.
//!
//! This part may append entries and refuse clients. It does not decide the result of a request; `apply.rs` does.
//!
//! # An example
//!
//! The clients A, B and C each send a put of 100 bytes. The leader's log ends at index 6.
//!
//! ```text
//!                       Proposals   the log                    Waiters
//!   push, three times   A B C                                               the bytes stay in the receive buffers
//!   propose                         entry 7: 3 x (4 + 100) B   7: A B C     each request follows its length
//!   7 is applied                    entry 7                                 the n-th result goes to the n-th requester
//! ```
//!
//! A plain put meets nothing else.
//!
//! # Three mechanisms for commands, pipelines and scripts
//!
//! A *command* is a Redis command that the log stores as such, and that every replica executes. A *pipeline* is a run
//! of commands that a Redis client sends without waiting for their replies.
//!
//! | mechanism | the need | what it does to the queue |
//! |---|---|---|
//! | [`ClockOperation`] | all replicas expire a key at the same index | puts the leader's time before all writes |
//! | [`Fence`] | a pipeline takes effect in order, in all groups | marks the writes that later reads wait for |
//! | [`Pause`] | a script ends although others change its keys | holds all writes until the script has run again |
//!
//! # Invariants
//!
//! - The bytes of a request are copied once, from the receive buffer into the WAL's open batch.
//! - At most one clock operation is queued. It is the first of the queue, and so the first of its entry.
//! - The entries in [`Waiters`] are ordered by index, without gaps in the current term.
//! - The shard's admission bounds how many writes wait.

mod proposals;
mod waiters;

use ringraft_net::wire::{self, OperationRef, OutcomeRef, Position};
use ringraft_raft::{EntryId, Index, NodeId, RaftCore};
use ringraft_wal::{Wal, record};

pub(crate) use self::proposals::Proposal;
use self::proposals::Proposals;
pub(super) use self::waiters::{Waited, Waiters};
use super::replication::{EntrySize, Replication};
use super::rules::{self, WriteStage};
use crate::capacity::TickLimits;
use crate::metrics::record::Rejection;
use crate::payload::request_prefix;
use crate::ports::clients::{ConnectionId, Requester};
use crate::ports::io::{AppendPort, RETRY_AFTER_US, Replies};
use crate::rounds::Open;
use crate::state_machine::{AHEAD_KEY, Forecast, Offsets, StateMachine};

/// Back-pressure on commands starts when the open commands together will scan or write more than this many bytes.
const COSTLY_BYTES: u64 = 16 << 20;

/// The fixed cost, in bytes, that is added to the forecast for each request that holds commands.
const COMMAND_BYTES: usize = 512;

/// The open writes of one replica.
#[derive(Debug)]
pub(crate) struct Writes {
    /// The queued writes.
    proposals: Proposals,
    /// The requesters of the proposed writes.
    pub(super) waiters: Waiters,
    /// Estimates what a command will cost, given the writes that are open before it.
    forecast: Forecast,

    clock: ClockOperation,
    fence: Fence,
    pause: Pause,

    /// The last commit round has left writes in the queue.
    is_backed_up: bool,
    /// The deletion of a key that has outlived its lease has found the queue full. The next free slot of the queue is
    /// reserved for that deletion, or clients could starve it.
    pub(crate) has_reserved_slot: bool,
    /// The most bytes of requests in one entry. A longer request gets an entry of its own.
    pub(super) entry_bytes_max: usize,
}

impl Writes {
    pub(super) fn new(entry_bytes_max: usize) -> Self {
        Self {
            proposals: Proposals::default(),
            waiters: Waiters::default(),
            forecast: Forecast::default(),
            clock: ClockOperation::default(),
            fence: Fence::default(),
            pause: Pause::default(),
            is_backed_up: false,
            has_reserved_slot: false,
            entry_bytes_max,
        }
    }

    // A write is queued.

    /// Queues an admitted write without commands. It waits for the next commit round.
    pub(crate) fn push(&mut self, proposal: Proposal) {
        // A put costs no more than its own bytes, but a long value raises the cost of later commands on its key.
        self.forecast.begin_write(self.len());
        self.forecast.add_puts(proposal.bytes());

        self.enqueue(proposal);
    }

    /// Queues an admitted request that holds commands.
    pub(crate) fn push_commands(&mut self, mut proposal: Proposal, machine: &StateMachine) {
        self.clock.on_command_queued();

        // An entry is applied in one go, and a short command can scan or write a long value. So the request gets a
        // cost, which limits how many others share its entry.
        self.forecast.begin_write(self.len());
        let forecast_bytes = match wire::view_request(proposal.bytes()) {
            Ok(request) => self.forecast.add_commands(request, machine),
            Err(_) => 0,
        };
        proposal.cost_bytes = u32::try_from(forecast_bytes + COMMAND_BYTES).unwrap_or(u32::MAX);

        self.enqueue(proposal);
    }

    fn enqueue(&mut self, proposal: Proposal) {
        self.proposals.push(proposal);
        self.fence.on_write_queued();
    }

    // The queued writes become entries.

    /// Turns the queued writes into entries, as many as the core accepts and a majority has room for. The others stay
    /// queued for a later round. The caller checks first that the writes are not [blocked](Self::are_blocked).
    ///
    /// # Errors
    /// The log has no space for the next entry. Its writes are still queued, for [`Self::refuse_full`].
    pub(super) fn propose(&mut self, replication: &mut Replication, port: &mut AppendPort<'_>) -> Result<(), LogFull> {
        self.pause.on_round(self.fence);

        while let Some(arrived_us) = self.proposals.first_arrived_us() {
            let size = self.proposals.next_entry(self.entry_bytes_max);
            let record_bytes = record::padded_length(size.payload_bytes);

            // Ask the log before the core: once the core has given the entry an index, its record must be appended.
            check_space(&port.storage.wal, port.capacity.limits(), record_bytes)?;

            // The entries of this very round count too.
            replication.update_claim(port.tails, port.now_us);
            if !port.tails.have_room(&replication.core, record_bytes as u64, port.nodes) {
                break;
            }

            // The core refuses while too many bytes are uncommitted, or while it hands the leadership over.
            let Ok(id) = replication.core.propose(record_bytes as u32) else { break };

            self.clock.on_entry_proposed(id.index);
            port.metrics.proposed(size.requests, arrived_us, port.now_us);
            self.append_entry(id, size, replication, port);
        }

        self.is_backed_up = self.has_queued();
        Ok(())
    }

    /// Appends the entry `id` with the first `size.requests` queued requests, byte for byte. Their requesters then wait
    /// for that entry.
    pub(super) fn append_entry(
        &mut self,
        id: EntryId,
        size: EntrySize,
        replication: &mut Replication,
        port: &mut AppendPort<'_>,
    ) {
        replication.append_entry(id, size, port, |wal, proposed| {
            self.waiters.open(id, proposed);

            for proposal in self.proposals.drain(size.requests) {
                let bytes = proposal.bytes();
                wal.put(&request_prefix(bytes.len()));
                wal.put(bytes);
                self.waiters.push(proposal.requester, proposal.arrived_us, proposal.cost_bytes);
            }
        });
    }

    /// Keeps the queued writes, although this round has no entry for them.
    pub(super) fn back_up(&mut self) {
        self.is_backed_up = true;
    }

    // Writes end without being applied.

    /// Refuses all queued writes because the log has no space, or keeps them all if they had better wait for it.
    pub(super) fn refuse_full(
        &mut self,
        full: LogFull,
        passes_disk: bool,
        position: Position,
        replies: &mut Replies<'_>,
    ) {
        // A Redis client would not retry its commands in their original order. So a brief shortage refuses nothing if
        // one of the writes is from such a client, or from a script.
        let is_redis = |requester: Requester| {
            requester.connection == ConnectionId::SCRIPTS || replies.clients.speaks_redis(requester.connection)
        };

        // Nor does it if the round passes a late disk, which also holds up the next segment. Without that round, the
        // writes would simply have waited for the disk.
        if full == LogFull::Briefly && (passes_disk || self.proposals.requesters().any(is_redis)) {
            self.is_backed_up = true;
            return;
        }

        let (why, outcome) = match full {
            LogFull::Briefly => (Rejection::Overloaded, OutcomeRef::Overloaded { retry_after_us: RETRY_AFTER_US }),
            LogFull::DiskFull => (Rejection::DiskFull, OutcomeRef::Unavailable { message: wire::DISK_FULL }),
        };
        for requester in self.take_queued() {
            replies.reject(requester, position, why, outcome);
        }
    }

    /// Answers all writes of one stage, because this replica does not lead. `leader` is the one that does, if known.
    pub(super) fn abandon(
        &mut self,
        stage: WriteStage,
        position: Position,
        leader: Option<NodeId>,
        replies: &mut Replies<'_>,
    ) {
        let requesters: Vec<Requester> = match stage {
            WriteStage::Queued => self.take_queued().collect(),
            WriteStage::Proposed => rules::take_abandoned(&mut self.waiters).requesters().collect(),
        };

        // The next leader may commit a proposed write, so its client must not be told that it has failed. A queued
        // write is in no log, so it has certainly not happened.
        for requester in requesters {
            if rules::may_still_commit(stage) {
                replies.outcome_unknown(requester, position);
            } else {
                replies.not_leader(requester, position, leader);
            }
        }
    }

    /// Empties the queue, and returns its requesters in order.
    fn take_queued(&mut self) -> impl Iterator<Item = Requester> {
        self.clock.on_queue_emptied();
        self.proposals.drain(self.proposals.len()).map(|proposal| proposal.requester)
    }

    // The clock operation, and the other writes that must precede commands.

    /// Queues a clock operation for `clock_ms` before all other writes, if [one is needed](ClockOperation::is_needed).
    /// Returns whether one is queued, by this call or an earlier one.
    pub(super) fn queue_clock(
        &mut self,
        clock_ms: u64,
        is_awaited: impl FnOnce() -> bool,
        machine: &StateMachine,
        now_us: u64,
    ) -> bool {
        if !self.clock.is_needed(clock_ms, is_awaited, machine) {
            return self.clock.is_queued;
        }

        // Replace a clock operation that still waits: a time to live must count from now, not from the older time.
        if self.clock.is_queued {
            self.proposals.remove_first();
        }

        let operation = OperationRef::Clock { unix_ms: clock_ms };
        self.proposals.insert(0, Proposal::own(operation, Requester::TIME, now_us));
        self.clock.on_queued();
        true
    }

    /// Queues the write that records how the log time differs from the wall clocks, before the commands that need to
    /// know it.
    pub(super) fn queue_offsets(&mut self, offsets: Offsets, now_us: u64) {
        let value = offsets.encode();

        // Only a group whose log time differs from the wall clocks has the key.
        let operation = if offsets == Offsets::default() {
            OperationRef::Delete { key: AHEAD_KEY }
        } else {
            OperationRef::Put { key: AHEAD_KEY, value: &value }
        };
        self.queue_before_commands(operation, Requester::AHEAD, now_us);
    }

    /// Queues an internal write ahead of all client writes, unless `requester` already has an open write.
    pub(super) fn queue_before_commands(&mut self, operation: OperationRef<'_>, requester: Requester, now_us: u64) {
        // The callers judge by the applied state, so they ask again and again until their write is applied.
        if self.contains(requester) {
            return;
        }

        let behind_clock = self.clock.queued_count();
        self.proposals.insert(behind_clock, Proposal::own(operation, requester, now_us));
    }

    /// Says whether this replica [counts](ClockOperation) the log time.
    pub(super) fn set_time_known(&mut self, is_known: bool) {
        self.clock.is_time_known = is_known;
    }

    /// Whether a command has asked for the log time, or a clock operation is queued.
    pub(super) fn wants_time(&self) -> bool {
        self.clock.wants_time()
    }

    /// The last entry in which this leader set the log time, or 0.
    pub(super) fn clock_index(&self) -> Index {
        self.clock.index
    }

    // The fence.

    /// Puts a [`Fence`] behind all open writes. It replaces a fence that is still queued.
    pub(super) fn fence(&mut self, core: &mut RaftCore) {
        self.fence.queue();

        // The queued writes have no index yet. For the core, `Index::MAX` stands for the one that it is given next.
        core.set_read_floor(Index::MAX);

        // If no write is queued, that index is known already.
        self.place_fence(core);
    }

    /// Turns the fence into a log index that reads wait for, as soon as all writes before the fence have left the
    /// queue.
    #[inline]
    pub(super) fn place_fence(&mut self, core: &mut RaftCore) {
        if !self.fence.is_at_front(self.proposals.len()) {
            return;
        }

        self.fence.remove();
        core.set_read_floor(core.last().index);

        // Let the waiting reads begin their round of heartbeats. If they waited for the shard to begin one, the next
        // fence might be queued first, and hold them up again.
        core.hold_read_round(false);
    }

    /// Whether a write that is queued now may miss the next commit round. Reads would wait long for a fence behind it.
    pub(super) fn are_held_up(&self) -> bool {
        let has_backlog = self.is_backed_up && self.has_queued();
        self.pause.is_requested || self.are_blocked() || has_backlog
    }

    // The pause.

    /// Begins a [`Pause`]: no entry is made until the writes [are settled](Self::are_settled), unless a fence is
    /// queued.
    pub(crate) fn pause(&mut self) {
        self.pause.request();
    }

    /// Whether no write, other than a clock operation, waits to be applied, and no fence is queued. A
    /// [preferred](Self::prefer) write then runs on the present values, and overtakes no fence.
    pub(crate) fn are_settled(&self) -> bool {
        self.waiters.len() == 0 && !self.fence.is_queued()
    }

    /// Moves the write that was queued last before those of all other clients, if it is this requester's.
    pub(crate) fn prefer(&mut self, requester: Requester) {
        let behind_clock = self.clock.queued_count();
        self.proposals.move_last_to(behind_clock, requester);
    }

    // What is open.

    /// Whether the queued writes must stay queued even if a commit round begins.
    pub(super) fn are_blocked(&self) -> bool {
        self.pause.blocks_writes(&self.waiters, self.fence) || self.clock.blocks_writes()
    }

    /// The writes that could become entries now, and those that are proposed but not applied.
    pub(crate) fn open(&self) -> Open {
        let proposed = self.waiters.len();

        // The shard begins its commit rounds by these numbers, and a round is of no use to blocked writes.
        if self.are_blocked() {
            return Open { proposed, ..Open::NONE };
        }

        let queued_bytes = self.proposals.payload_bytes();
        let unhindered_bytes = if self.has_proposed() { 0 } else { queued_bytes };
        Open { queued: self.proposals.len(), queued_bytes, proposed, unhindered_bytes }
    }

    /// Whether a write, other than a clock operation, is in an entry that is not applied yet.
    pub(super) fn has_proposed(&self) -> bool {
        self.waiters.len() > 0
    }

    /// The number of open writes, without clock operations.
    pub(super) fn len(&self) -> usize {
        let queued = self.proposals.len() - self.clock.queued_count();
        queued + self.waiters.len()
    }

    pub(super) fn has_queued(&self) -> bool {
        self.proposals.len() > 0
    }

    pub(super) fn has_queued_commands(&self) -> bool {
        // Only a request with commands has a cost, and that is at least `COMMAND_BYTES`.
        self.proposals.cost_bytes() > 0
    }

    /// The size of the queued writes as the payload of entries.
    pub(super) fn queued_bytes(&self) -> u64 {
        self.proposals.payload_bytes() as u64
    }

    /// Whether a write of this requester is open.
    pub(crate) fn contains(&self, requester: Requester) -> bool {
        self.proposals.requesters().any(|queued| queued == requester)
            || self.waiters.requesters().any(|waiting| waiting == requester)
    }

    /// The bytes that the open commands will scan or write.
    pub(crate) fn cost_bytes(&self) -> u64 {
        self.proposals.cost_bytes() + self.waiters.cost_bytes()
    }

    /// Whether the open commands take so long to apply that more of them would only delay the other clients.
    pub(crate) fn are_costly(&self) -> bool {
        self.cost_bytes() > COSTLY_BYTES
    }
}

/// The reason why the log has no space for an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogFull {
    /// A flush, a new segment or a snapshot is in progress and will make space.
    Briefly,
    /// The disk is full, or nothing is in progress that would make space.
    DiskFull,
}

/// Checks that the log takes an entry whose record has `record_bytes`.
fn check_space(wal: &Wal, limits: &TickLimits, record_bytes: usize) -> Result<(), LogFull> {
    if wal.has_room(record_bytes) && !wal.waits_for_space() {
        return Ok(());
    }

    if wal.stats().disk_full {
        return Err(LogFull::DiskFull);
    }

    // A burst can fill the log before the snapshots that free it are done. As in the admission of writes, that counts as
    // a full disk only once it lasts.
    let has_only_reserve = wal.spare_bytes().cast_signed() <= limits.disk.log_reserve_bytes;
    let awaits_snapshots = has_only_reserve && !limits.is_log_stuck;
    let is_making_space = awaits_snapshots || wal.is_making_segment() || wal.in_flight() > 0;
    Err(if is_making_space { LogFull::Briefly } else { LogFull::DiskFull })
}

/// The state of the clock operation, the write that sets the log time.
///
/// The clocks of the replicas differ, so keys expire by the *log time*, which only the leader's clock operations
/// advance. Such an operation precedes commands, because they may set or depend on a time to live. It is written
/// without any command when a key is due. So all replicas expire a key at one index.
///
/// A new leader may first have to learn the log time from the other replicas. It *counts* that time once it may set it
/// (`log_time.rs`).
#[derive(Debug, Default)]
struct ClockOperation {
    /// A command was queued after the last clock operation, so it asks for a newer time.
    is_wanted: bool,
    /// A clock operation is the first of the queue.
    is_queued: bool,
    /// The last entry in which this leader set the log time, or 0.
    index: Index,
    /// This leader counts the log time.
    is_time_known: bool,
}

impl ClockOperation {
    fn on_command_queued(&mut self) {
        self.is_wanted = true;
    }

    fn on_queued(&mut self) {
        self.is_wanted = false;
        self.is_queued = true;
    }

    /// An entry takes the first writes of the queue, and with them a queued clock operation.
    fn on_entry_proposed(&mut self, index: Index) {
        if self.is_queued {
            self.is_queued = false;
            self.index = index;
        }
    }

    /// Forgets everything except whether the leader counts.
    fn on_queue_emptied(&mut self) {
        *self = Self { is_time_known: self.is_time_known, ..Self::default() };
    }

    fn wants_time(&self) -> bool {
        self.is_wanted || self.is_queued
    }

    /// The number of clock operations in the queue, 0 or 1. That is also the first position that is open to other
    /// writes.
    fn queued_count(&self) -> usize {
        usize::from(self.is_queued)
    }

    /// Whether a command waits for the leader to count. The queue keeps its order, so all writes wait with it.
    fn blocks_writes(&self) -> bool {
        self.is_wanted && !self.is_time_known
    }

    /// Whether the log needs a clock operation for the time `clock_ms`. `is_awaited` says whether something else waits
    /// for one, such as a read.
    fn is_needed(&self, clock_ms: u64, is_awaited: impl FnOnce() -> bool, machine: &StateMachine) -> bool {
        let log_ms = machine.now_ms();

        // Commands get the latest time, unless the applied state has it already.
        if self.wants_time() && clock_ms > log_ms {
            return true;
        }

        // A key stays due, and a read keeps waiting, until the last clock operation is applied. They must not cause
        // another entry at every call meanwhile.
        if self.index > machine.last_applied() {
            return false;
        }

        let key_falls_due = machine.next_due_ms().is_some_and(|due_ms| log_ms < due_ms && due_ms <= clock_ms);
        key_falls_due || is_awaited()
    }
}

/// A mark in the queue. Linearizable reads that arrive after it wait for all writes before it, also for those that are
/// still queued.
///
/// The commands of a Redis pipeline must seem to take effect in order, although they go to different groups. Fences
/// keep other clients from seeing which group commits first (`ports/clients/reply_queue.rs`).
///
/// ```text
///   A B | C      A and B have no index yet, so new reads wait for one that is unknown
///       | C      A and B are in entry 7: the fence is at the front, and the reads wait for index 7
/// ```
///
/// The fence counts the writes behind it. Writes that leave the front of the queue, or are inserted there, then need
/// not update it.
#[derive(Clone, Copy, Debug, Default)]
struct Fence {
    /// `Some` while a fence is in the queue: the number of writes that were queued after it.
    writes_behind: Option<usize>,
}

impl Fence {
    /// Puts the fence at the end of the queue.
    fn queue(&mut self) {
        self.writes_behind = Some(0);
    }

    fn remove(&mut self) {
        self.writes_behind = None;
    }

    fn on_write_queued(&mut self) {
        if let Some(behind) = &mut self.writes_behind {
            *behind += 1;
        }
    }

    fn is_queued(self) -> bool {
        self.writes_behind.is_some()
    }

    /// Whether there is a fence, and none of the `queued` writes is before it. Writes behind it may have left too.
    fn is_at_front(self, queued: usize) -> bool {
        self.writes_behind.is_some_and(|behind| behind >= queued)
    }
}

/// Holds the queued writes, so that a Lua script can run on a state that no entry is about to change.
///
/// A script runs on the leader's applied state, and its request fails if another write changes one of its keys first.
/// On a busy key that could happen for ever. So after one such failure, the shard (`shard/redis/script_runs.rs`)
///
/// 1. [pauses](Writes::pause) the group, until the writes [are settled](Writes::are_settled),
/// 2. runs the script again, and
/// 3. [moves](Writes::prefer) its request before the writes that have gathered.
///
/// The next commit round that finds no fence in the queue ends the pause.
#[derive(Clone, Copy, Debug, Default)]
struct Pause {
    /// A pause has begun and not ended. It need not [block writes](Self::blocks_writes) at this moment.
    is_requested: bool,
}

impl Pause {
    fn request(&mut self) {
        self.is_requested = true;
    }

    /// Writes are blocked only while earlier ones wait to be applied. A queued fence lifts the block, because reads
    /// wait for the writes before it.
    fn blocks_writes(self, waiters: &Waiters, fence: Fence) -> bool {
        self.is_requested && waiters.len() > 0 && !fence.is_queued()
    }

    /// Ends the pause, unless the round finds a fence in the queue. The writes are not settled then, so the script may
    /// still be waiting.
    fn on_round(&mut self, fence: Fence) {
        if !fence.is_queued() {
            self.is_requested = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use ringraft_wal::mem::MemDisk;
    use ringraft_wal::{WalConfig, WalIdentity};

    use super::proposals::tests::proposal;
    use super::*;
    use crate::capacity::Capacity;

    #[test]
    fn a_log_that_waits_for_snapshots_is_no_full_disk_until_that_lasts() {
        let config = WalConfig { segment_bytes: 16 << 20, ..WalConfig::default() };
        let config = config.validate(WalIdentity::default()).unwrap();
        let mut disk = MemDisk::new(&config, config.segments_ready + 1);
        let mut wal = Wal::new(config.clone(), disk.recover(&config).unwrap(), &mut disk);
        disk.run(&mut wal, &mut Vec::new()).unwrap();

        let mut limits = *Capacity::default().limits();
        limits.disk.log_reserve_bytes = wal.spare_bytes().cast_signed();
        let too_many_bytes = config.backlog_bytes_max + 1;
        assert_eq!(check_space(&wal, &limits, too_many_bytes), Err(LogFull::Briefly));

        limits.is_log_stuck = true;
        assert_eq!(check_space(&wal, &limits, too_many_bytes), Err(LogFull::DiskFull));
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
        assert_eq!((writes.open().queued, writes.len()), (3, 2), "no client waits for the clock operation");

        let latest = Proposal::own(OperationRef::Clock { unix_ms: 9 }, Requester::TIME, 2);
        let first = writes.proposals.drain(1).next().unwrap();
        assert_eq!(first.bytes(), latest.bytes());
    }
}
