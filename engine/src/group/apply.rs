//! The applied state of a replica: its state machine, and the loop that applies committed entries to it.
//!
//! Data path 8/9 and 9/9.
//! This part may read the log and reply to clients. It does not decide what is committed.
//!
//! Invariants:
//! - `last_applied <= commit_index`. Entries are applied in index order, each exactly once.
//! - An entry is read in place, from the WAL's cache or from verified bytes off the disk.
//! - The reply to a write carries the position of the request in the log and the term of that entry.

use ringraft_net::internal::RequestTime;
use ringraft_net::wire::{self, OutcomeRef, Position};
use ringraft_raft::{EntryId, GroupId, Index, RaftCore, Role, Term};
use ringraft_wal::{Disk, EntryBytes, ReadTicket, record};

use super::digests::Digests;
use super::log_time::LogTime;
use super::memory::{BeforeStart, MemoryGate};
use super::rules;
use super::writes::{Waited, Waiters};
use crate::capacity::Capacity;
use crate::metrics::record::Rejection;
use crate::payload;
use crate::ports::clients::Requester;
use crate::ports::fatal::Fatal;
use crate::ports::io::{ApplyPort, Now, Replies};
use crate::state_machine::{DefragmentCursor, Growth, Leftovers, StateMachine};

/// The shard turns to other work after it has applied this many bytes.
const APPLY_SLICE_BYTES: usize = 256 << 10;

/// The amount of log that was applied since the last snapshot.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogGrowth {
    pub(super) entries: u64,
    pub(super) bytes: u64,
    /// The bytes that the commands in these entries scanned and wrote, beyond their own size. A replay repeats that
    /// work.
    pub(super) work_bytes: u64,
}

/// The state machine of a replica, and its progress through the log.
pub(crate) struct AppliedState {
    pub(super) group: GroupId,
    pub(super) machine: StateMachine,
    pub(crate) memory: MemoryGate,
    digests: Digests,
    pub(super) since_snapshot: LogGrowth,
    /// The disk read that fetches the next entries, if they have left the WAL's cache.
    fetching: Option<ReadTicket>,
    /// Everything that was committed before this replica started, or began to lead, is at or below this index.
    caught_up_at: Option<Index>,
    /// The term of the latest leader that has sent its commit index, and the first commit index that it sent.
    first_leader_commit: Option<(Term, Index)>,
    /// The replica has caught up once. It serves no stale read and no watch before that (openraft #1511).
    serving: bool,
    /// The bytes of recent changes that the state machine keeps for watches.
    recent_bytes: usize,
    pub(super) log_time: LogTime,
    /// The requesters of the entry that is being applied. The vector is reused.
    requesters: Vec<(Requester, u64)>,
}

impl AppliedState {
    pub(super) fn new(group: GroupId, mut machine: StateMachine, recent_bytes: usize, before: BeforeStart) -> Self {
        machine.keep_recent(recent_bytes);
        Self {
            group,
            memory: MemoryGate::new(machine.held_bytes(), before),
            machine,
            digests: Digests::default(),
            since_snapshot: LogGrowth::default(),
            fetching: None,
            caught_up_at: None,
            first_leader_commit: None,
            serving: false,
            recent_bytes,
            log_time: LogTime::default(),
            requesters: Vec::new(),
        }
    }

    /// Replaces the state with the state in a leader's snapshot, and returns the old keys.
    pub(super) fn replace(&mut self, machine: StateMachine) -> Leftovers {
        self.memory.open();
        self.memory.on_snapshot(machine.last_applied(), machine.held_bytes());
        self.memory.note_size(machine.last_applied(), self.machine.held_bytes(), machine.held_bytes());
        let old = std::mem::replace(&mut self.machine, machine);
        self.machine.keep_recent(self.recent_bytes);
        self.fetching = None;
        self.digests = Digests::default();
        self.since_snapshot = LogGrowth::default();
        old.into_leftovers()
    }

    /// The keys and sessions as of the last applied entry.
    pub(crate) fn machine(&self) -> &StateMachine {
        &self.machine
    }

    /// Moves one slice of the state to new memory. Returns the cursor for the next slice, or `None` at the end.
    pub(crate) fn defragment(&mut self, cursor: DefragmentCursor) -> Option<DefragmentCursor> {
        self.machine.defragment(cursor)
    }

    /// The latest checkpoints of the state hash.
    pub(crate) fn digests(&self) -> &Digests {
        &self.digests
    }

    pub(crate) fn last_applied(&self) -> Index {
        self.machine.last_applied()
    }

    /// The position after the last applied request.
    pub(super) fn position(&self) -> Position {
        Position { group: self.group.0, index: self.last_applied(), position: u32::MAX }
    }

    /// Whether this replica has applied everything that was committed before it started.
    pub(crate) fn is_serving(&self) -> bool {
        self.serving && !self.machine.is_hollow()
    }

    /// Whether this replica has applied everything that was committed before it started or last began to lead.
    pub(super) fn has_caught_up(&self) -> bool {
        self.caught_up_at.is_some_and(|index| self.last_applied() >= index) && !self.machine.is_hollow()
    }

    /// Whether this replica must ask its leader how far to apply before it serves. An append would carry that index,
    /// but no append follows a snapshot that covers the leader's whole log.
    pub(super) fn lacks_commit_index(&self, core: &RaftCore) -> bool {
        !self.serving && self.first_leader_commit.is_none_or(|(known_term, _)| known_term < core.term())
    }

    /// Notes the commit index of an append, or a read index.
    pub(super) fn note_commit_index(&mut self, term: Term, leader_commit: Index, core: &RaftCore) {
        if term >= core.term() && self.first_leader_commit.is_none_or(|(known_term, _)| known_term < term) {
            self.first_leader_commit = Some((term, leader_commit));
            self.caught_up_at.take_if(|_| !self.serving); // the former leader may have been cut off
        }
        self.note_leader_commit(term, leader_commit, core);
    }

    /// Learns from a leader's commit index how far this replica must apply before it serves. A heartbeat's commit
    /// index is not enough, because it is no higher than what this replica has acknowledged.
    pub(super) fn note_leader_commit(&mut self, term: Term, leader_commit: Index, core: &RaftCore) {
        if self.caught_up_at.is_none() && term >= core.term() && rules::covers_earlier_terms(leader_commit, term, core)
        {
            let first = self.first_leader_commit.filter(|(known_term, _)| *known_term == term);
            self.caught_up_at = first.map(|(_, index)| index.max(leader_commit));
        }
    }

    /// This replica leads now. Its term starts with the entry `first_index`.
    pub(super) fn on_elected(&mut self, first_index: Index) {
        self.caught_up_at = Some(first_index);
    }

    /// Starts to serve if the replica has caught up.
    pub(super) fn update_serving(&mut self) {
        self.serving = self.serving || self.has_caught_up();
    }

    /// The time of the log now, as far as this replica knows; 0 without a wall clock.
    pub(crate) fn clock_ms(&self, now: Now) -> u64 {
        self.log_time.now_ms(now, &self.machine)
    }

    /// Whether a committed entry is not applied yet, and waits neither for the disk nor for memory.
    pub(super) fn can_apply(&self, core: &RaftCore) -> bool {
        self.last_applied() < core.commit_index()
            && self.fetching.is_none()
            && !self.machine.is_hollow()
            && !self.memory.is_closed()
    }

    /// Whether there is memory to apply the entry in this record. A leader that has caught up skips the check, because
    /// it checked its memory when it admitted the writes.
    #[inline]
    fn has_memory_for(&mut self, bytes: &[u8], core: &RaftCore, capacity: &Capacity) -> bool {
        let adds = || {
            let requests = payload::requests(record::requests(bytes)).map_while(Result::ok);
            requests.flat_map(wire::view_request).any(|request| self.machine.growth(request) >= Growth::Shifts)
        };
        (core.role() == Role::Leader && self.has_caught_up())
            || self.memory.admits(self.machine.last_applied() + 1, bytes.len() as u64, capacity, adds)
    }

    /// Applies one slice of the committed entries. Returns whether more can be applied at once.
    ///
    /// # Errors
    /// A committed entry is missing or unreadable.
    pub(super) fn apply_committed<D: Disk>(
        &mut self,
        core: &RaftCore,
        waiters: &mut Waiters,
        port: &mut ApplyPort<'_, D>,
    ) -> Result<bool, Fatal> {
        let ApplyPort { storage, capacity, replies } = port;
        let mut applied_bytes = 0;
        while self.can_apply(core) {
            if applied_bytes >= APPLY_SLICE_BYTES {
                return Ok(true);
            }
            let index = self.last_applied() + 1;
            match storage.wal.entry_bytes(self.group.0, index) {
                EntryBytes::Cached(record) if !self.has_memory_for(record, core, capacity) => {}
                EntryBytes::Cached(record) => {
                    applied_bytes += record.len() + self.apply_record(record, core, waiters, capacity, replies)?;
                }
                EntryBytes::OnDisk => rules::fetch_next(self.group, &mut self.machine, &mut self.fetching, storage)?,
                EntryBytes::Missing => {
                    let error = String::from("the log does not hold a committed entry");
                    return Err(Fatal::Unreadable { group: self.group.0, index, error });
                }
            }
        }
        Ok(false)
    }

    /// Whether the next entries come from the disk.
    pub(crate) fn is_fetching(&self) -> bool {
        self.fetching.is_some()
    }

    /// Ends the disk read `ticket`. Returns `false` if it is outdated, because a snapshot has replaced the state.
    pub(super) fn end_fetch(&mut self, ticket: ReadTicket) -> bool {
        self.fetching.take_if(|fetching| *fetching == ticket).is_some()
    }

    /// Applies verified, contiguous records from the disk. It stops early once their commands have handled a slice's
    /// worth of bytes, and the remaining records are read again later.
    ///
    /// # Errors
    /// A committed entry is unreadable.
    pub(super) fn apply_fetched<D: Disk>(
        &mut self,
        mut records: &[u8],
        core: &RaftCore,
        waiters: &mut Waiters,
        port: &mut ApplyPort<'_, D>,
    ) -> Result<(), Fatal> {
        let mut written_bytes = 0;
        while !records.is_empty() && written_bytes < APPLY_SLICE_BYTES {
            let (bytes, rest) = records.split_at(record::padded_record_length(records));
            records = rest;
            let header = record::header(bytes);
            // The entry may have been replaced or applied while the disk was read.
            let is_committed = header.index <= core.commit_index() && core.term_at(header.index) == Some(header.term);
            if is_committed
                && header.index == self.last_applied() + 1
                && self.has_memory_for(bytes, core, port.capacity)
            {
                written_bytes += self.apply_record(bytes, core, waiters, port.capacity, &mut port.replies)?;
            }
        }
        Ok(())
    }

    /// Applies one entry and replies to the requesters that wait for its index. Returns the bytes that its commands handled.
    fn apply_record(
        &mut self,
        bytes: &[u8],
        core: &RaftCore,
        waiters: &mut Waiters,
        capacity: &mut Capacity,
        replies: &mut Replies<'_>,
    ) -> Result<usize, Fatal> {
        let (held_bytes, data_bytes) = (self.machine.held_bytes(), self.machine.data_bytes());
        let (header, group) = (record::header(bytes), self.group.0);
        let id = EntryId { term: header.term, index: header.index };
        let waited = waiters.take(id, &mut self.requesters);
        let is_ours = waited != Waited::ForAnother;
        let mut requesters = self.requesters.iter();
        let log_ms = self.machine.now_ms();
        let applied = self.machine.apply_entry(id.index, id.term, record::requests(bytes), |at, outcome| {
            if is_ours && let Some((requester, arrived_us)) = requesters.next() {
                // A repeated request is answered with the position of its first occurrence.
                let term = if at.index == id.index { Some(id.term) } else { core.term_at(at.index) };
                replies.count(
                    *requester,
                    &outcome,
                    Some(RequestTime::Write(replies.now.clock_us.saturating_sub(*arrived_us))),
                );
                replies.written(*requester, at, term.unwrap_or(0), outcome);
            }
        });
        applied.map_err(|error| Fatal::Unreadable { group, index: id.index, error: self.machine.explain(error) })?;
        if self.machine.now_ms() > log_ms {
            self.log_time.moved_at = id;
        }
        if !is_ours {
            let outcome = OutcomeRef::NotLeader { group, leader: None };
            requesters
                .for_each(|(requester, _)| replies.reject(*requester, self.position(), Rejection::Replaced, outcome));
        }
        replies.entry_applied(if let Waited::ForThis(proposed) = waited { Some(proposed) } else { None });
        capacity.note_claimed(self.machine.held_bytes().saturating_sub(held_bytes));
        self.memory.note_size(id.index, data_bytes, self.machine.data_bytes());
        self.since_snapshot.entries += 1;
        self.since_snapshot.bytes += bytes.len() as u64;
        let written_bytes = self.machine.take_written_bytes();
        self.since_snapshot.work_bytes += written_bytes.saturating_sub(bytes.len()) as u64;
        self.digests.note(id.index, self.machine.digest().hash);
        Ok(written_bytes)
    }
}
