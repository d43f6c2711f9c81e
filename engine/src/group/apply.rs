//! The applied state of a replica: its state machine, and the loop that applies committed entries to it.
//!
//! Steps 8 and 9 of a write: applying, and the reply.
//!
//! # The problem
//!
//! Raft only says up to which index the log is committed. Usually a few entries are new, and they are still in the
//! WAL's cache. But after a restart or a long pause there may be very many, most of them only on the disk, and they
//! may need more memory than the node has left. The shard has one thread, and must serve its other groups meanwhile.
//! So the loop never waits. It stops, and is resumed later:
//!
//! | the loop stops because | it goes on |
//! |---|---|
//! | it has applied one *slice*, [`APPLY_SLICE_BYTES`] | in the next turn, or at an earlier event |
//! | the next entry is only on the disk | when the read ends, in [`AppliedState::apply_fetched`] |
//! | the next entry adds bytes, and the node has no memory | when a tick finds memory, or a snapshot covers the entry |
//! | the state is *hollow*: its keys are only in a snapshot file | when the keys are loaded |
//! | a backup needs the state as of this entry | as soon as its snapshot has begun |
//!
//! For example, 1,000 cached entries of 1 KiB each take four calls of [`AppliedState::apply_committed`]. They take more
//! if they hold *commands*, which are Redis commands: a short command can scan or write a long value.
//!
//! This part may read the log and reply to clients. It does not decide what is committed. `catch_up.rs` decides when
//! it has applied enough to serve.
//!
//! # Invariants
//!
//! - `last_applied <= commit_index`. Entries are applied in index order, each exactly once.
//! - An entry is applied in one go. A lack of memory can delay it, but never changes its result.
//! - An entry is read in place, from the WAL's cache or from verified bytes off the disk.
//! - The reply to a write carries the position of the request in the log, and the term of that entry if the log still
//!   knows it.

use ringraft_net::protocols::RequestTime;
use ringraft_net::wire::{self, OutcomeRef, Position};
use ringraft_raft::{EntryId, GroupId, Index, RaftCore, Role};
use ringraft_wal::{EntryBytes, ReadTicket, record};

use super::catch_up::CatchUp;
use super::digests::Digests;
use super::log_time::LogTime;
use super::memory::MemoryGate;
use super::rules;
use super::writes::{Waited, Waiters};
use crate::capacity::Capacity;
use crate::metrics::record::Rejection;
use crate::payload;
use crate::ports::clients::Requester;
use crate::ports::fatal::Fatal;
use crate::ports::io::{ApplyPort, Now, Replies};
use crate::state_machine::{DefragmentCursor, Growth, Leftovers, StateMachine};

/// The shard turns to other work after it has applied this many bytes. They count the records, and what the commands
/// in them have scanned and written.
const APPLY_SLICE_BYTES: usize = 256 << 10;

/// The amount of log that was applied since the last snapshot. It decides when the next snapshot is due.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogGrowth {
    pub(super) entries: u64,
    pub(super) bytes: u64,
    /// The bytes that the commands in these entries scanned and wrote, beyond their own size. A replay repeats that
    /// work.
    pub(super) work_bytes: u64,
}

impl LogGrowth {
    /// The growth of two stretches of the log together.
    pub(super) fn with(self, other: Self) -> Self {
        Self {
            entries: self.entries + other.entries,
            bytes: self.bytes + other.bytes,
            work_bytes: self.work_bytes + other.work_bytes,
        }
    }

    /// Counts an entry whose record has `record_bytes`, and whose commands have scanned and written `handled_bytes`.
    fn add_entry(&mut self, record_bytes: usize, handled_bytes: usize) {
        self.entries += 1;
        self.bytes += record_bytes as u64;
        self.work_bytes += handled_bytes.saturating_sub(record_bytes) as u64;
    }
}

/// The state machine of a replica, and its progress through the log.
pub(crate) struct AppliedState {
    pub(super) group: GroupId,

    // The state.
    pub(super) machine: StateMachine,
    /// The bytes of recent changes that the state machine keeps for watches.
    recent_bytes: usize,
    /// This replica's estimate of the *log time*, by which keys expire.
    pub(super) log_time: LogTime,

    // What the loop may have to wait for.
    /// Closes while the next entry waits for memory.
    pub(crate) memory: MemoryGate,
    /// The disk read that fetches the next entries, if they have left the WAL's cache.
    fetching: Option<ReadTicket>,
    /// The loop stops behind this entry, until the snapshot for a backup has begun there.
    pub(super) stop_at: Option<Index>,

    // How far the loop has come.
    pub(super) catch_up: CatchUp,
    pub(super) since_snapshot: LogGrowth,
    digests: Digests,

    /// The requesters of the entry that is being applied, each with the time at which its request arrived. The vector
    /// is reused.
    requesters: Vec<(Requester, u64)>,
}

/// The state as a whole.
impl AppliedState {
    pub(super) fn new(group: GroupId, mut machine: StateMachine, recent_bytes: usize, held_before: Index) -> Self {
        machine.keep_recent(recent_bytes);
        let memory = MemoryGate::new(machine.held_bytes(), held_before);
        Self {
            group,
            machine,
            recent_bytes,
            log_time: LogTime::default(),
            memory,
            fetching: None,
            stop_at: None,
            catch_up: CatchUp::default(),
            since_snapshot: LogGrowth::default(),
            digests: Digests::default(),
            requesters: Vec::new(),
        }
    }

    /// Replaces the state with that of a snapshot: a leader's, or the one whose keys a hollow state has waited for.
    /// Returns the old keys, which the caller frees in slices.
    pub(super) fn replace(&mut self, machine: StateMachine) -> Leftovers {
        // The snapshot covers the entry that may have waited for memory, and a replay would begin with its size.
        let index = machine.last_applied();
        let new_bytes = machine.held_bytes();
        self.memory.open();
        self.memory.on_snapshot(index, new_bytes);
        self.memory.note_size(index, self.machine.held_bytes(), new_bytes);

        let old = std::mem::replace(&mut self.machine, machine);
        self.machine.keep_recent(self.recent_bytes);

        // These belong to the old state. A read that is in flight still ends, and `end_fetch` then finds it outdated.
        self.fetching = None;
        self.stop_at = None;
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

    /// The current log time, as far as this replica knows; 0 without a wall clock.
    pub(crate) fn clock_ms(&self, now: Now) -> u64 {
        self.log_time.now_ms(now, &self.machine)
    }
}

/// Catching up (`catch_up.rs`). A hollow state never counts as caught up: it has the index, but not the keys.
impl AppliedState {
    /// Whether this replica has applied everything that was committed before it started. It serves no stale read and no
    /// watch before that.
    pub(crate) fn is_serving(&self) -> bool {
        self.catch_up.has_caught_up_once() && !self.machine.is_hollow()
    }

    /// Whether this replica answers stale reads without a bound. It goes on with that while it repairs an older copy,
    /// which takes for as long as another node is away.
    pub(super) fn answers_stale_reads(&self) -> bool {
        self.catch_up.allows_stale_reads() && !self.machine.is_hollow()
    }

    /// Whether this replica has applied everything that was committed before it started or last began to lead.
    pub(super) fn has_caught_up(&self) -> bool {
        self.catch_up.is_reached(self.last_applied()) && !self.machine.is_hollow()
    }

    /// Whether this replica must ask its leader how far to apply before it serves. A tick then asks for a read index.
    /// An append would carry that index too, but in an idle group no append follows a snapshot that covers the leader's
    /// whole log.
    pub(super) fn lacks_commit_index(&self, core: &RaftCore) -> bool {
        self.catch_up.lacks_commit_index(core.term())
    }

    /// Notes that this replica has become the leader. Its term starts with the entry `first_index`.
    pub(super) fn on_elected(&mut self, first_index: Index) {
        self.catch_up.on_elected(first_index);
    }

    /// Starts to serve if the replica has caught up.
    pub(super) fn update_serving(&mut self) {
        if !self.catch_up.has_caught_up_once() && self.has_caught_up() {
            self.catch_up.on_caught_up();
        }
    }
}

/// Applying entries.
impl AppliedState {
    /// Whether a committed entry is not applied yet, and waits neither for the disk nor for memory.
    pub(super) fn can_apply(&self, core: &RaftCore) -> bool {
        self.last_applied() < core.commit_index()
            && self.fetching.is_none()
            && !self.machine.is_hollow()
            && !self.memory.is_closed()
            && !self.is_stopped()
    }

    /// Whether the state is as a backup needs it.
    pub(super) fn is_stopped(&self) -> bool {
        self.stop_at == Some(self.last_applied())
    }

    /// Applies one slice of the committed entries. Returns whether more can be applied at once.
    ///
    /// # Errors
    /// A committed entry is missing or unreadable. No entry may be skipped, so the node must stop.
    pub(super) fn apply_committed(
        &mut self,
        core: &RaftCore,
        waiters: &mut Waiters,
        port: &mut ApplyPort<'_>,
    ) -> Result<bool, Fatal> {
        let ApplyPort { storage, capacity, replies } = port;
        let mut slice_bytes = 0;

        // A pass that applies nothing closes the memory gate or starts a disk read. Either makes `can_apply` false.
        while self.can_apply(core) {
            if slice_bytes >= APPLY_SLICE_BYTES {
                return Ok(true);
            }

            let index = self.last_applied() + 1;
            match storage.wal.entry_bytes(self.group.0, index) {
                EntryBytes::Cached(record) => {
                    if self.try_pass_memory_gate(record, core, capacity) {
                        let handled_bytes = self.apply_record(record, core, waiters, capacity, replies)?;
                        slice_bytes += record.len() + handled_bytes;
                    }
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
        let is_awaited = self.fetching == Some(ticket);
        if is_awaited {
            self.fetching = None;
        }
        is_awaited
    }

    /// Applies verified, contiguous records from the disk. Those that it does not apply are dropped, and are read again
    /// if they are still needed.
    ///
    /// # Errors
    /// A committed entry is unreadable.
    pub(super) fn apply_fetched(
        &mut self,
        mut records: &[u8],
        core: &RaftCore,
        waiters: &mut Waiters,
        port: &mut ApplyPort<'_>,
    ) -> Result<(), Fatal> {
        // One read fetches about a slice of records at most, so only the work of their commands is counted here.
        let mut handled_bytes = 0;
        while !records.is_empty() && handled_bytes < APPLY_SLICE_BYTES && !self.is_stopped() {
            let (bytes, rest) = records.split_at(record::padded_record_length(records));
            records = rest;

            // The read may reach beyond the commit index, and the entry may have been replaced or applied meanwhile.
            let header = record::header(bytes);
            let is_committed = header.index <= core.commit_index() && core.term_at(header.index) == Some(header.term);
            let is_next = header.index == self.last_applied() + 1;
            if !is_committed || !is_next {
                continue;
            }

            if self.try_pass_memory_gate(bytes, core, port.capacity) {
                handled_bytes += self.apply_record(bytes, core, waiters, port.capacity, &mut port.replies)?;
            }
        }
        Ok(())
    }

    /// Returns whether there is memory to apply the next entry, whose record is `bytes`. If not, the gate closes.
    #[inline]
    fn try_pass_memory_gate(&mut self, bytes: &[u8], core: &RaftCore, capacity: &Capacity) -> bool {
        // A leader checked its memory when it admitted its own writes. That does not cover those of earlier leaders,
        // which it applies until it has caught up.
        if core.role() == Role::Leader && self.has_caught_up() {
            return true;
        }

        // An entry that only frees or replaces data needs no memory. Finding that out takes a pass over its requests,
        // so the gate asks only if memory is short.
        let adds_bytes = || {
            let encoded = payload::requests(record::requests(bytes)).map_while(Result::ok);
            let mut requests = encoded.flat_map(wire::view_request);
            requests.any(|request| self.machine.growth(request) >= Growth::Shifts)
        };
        let index = self.machine.last_applied() + 1;
        self.memory.admits(index, bytes.len() as u64, capacity, adds_bytes)
    }

    /// Applies one entry and replies to the requesters that wait for its index. Returns the bytes that its commands
    /// have scanned and written.
    fn apply_record(
        &mut self,
        bytes: &[u8],
        core: &RaftCore,
        waiters: &mut Waiters,
        capacity: &mut Capacity,
        replies: &mut Replies<'_>,
    ) -> Result<usize, Fatal> {
        let header = record::header(bytes);
        let id = EntryId { term: header.term, index: header.index };
        let held_bytes_before = self.machine.held_bytes();
        let data_bytes_before = self.machine.data_bytes();
        let log_ms_before = self.machine.now_ms();

        // Requesters wait only on the leader that has proposed an entry at this index. If another leader has reused the
        // index, they must not get the results of that leader's requests.
        let waited = waiters.take(id, &mut self.requesters);
        let was_replaced = waited == Waited::ForAnother;

        // An outcome borrows from the state, so each reply is written before the next request runs. The requesters are
        // in the order of their requests.
        let mut requesters = self.requesters.iter();
        time_next(requesters.as_slice(), replies);
        let applied = self.machine.apply_entry(id.index, id.term, record::requests(bytes), |position, outcome| {
            if !was_replaced && let Some(&(requester, arrived_us)) = requesters.next() {
                let took_us = replies.now.clock_us.saturating_sub(arrived_us);
                replies.count(requester, &outcome, Some(RequestTime::Write(took_us)));

                // A repeated request is answered with the position of its first occurrence. That entry may have been
                // compacted, and its term is then given as 0.
                let term = if position.index == id.index { Some(id.term) } else { core.term_at(position.index) };
                replies.written(requester, position, term.unwrap_or(0), outcome);
                time_next(requesters.as_slice(), replies);
            }
        });
        if let Err(error) = applied {
            let error = self.machine.explain(error);
            return Err(Fatal::Unreadable { group: self.group.0, index: id.index, error });
        }

        if self.machine.now_ms() > log_ms_before {
            self.log_time.moved_at = id;
        }

        if was_replaced {
            self.reject_replaced(replies);
        }

        // Only the replica that has proposed the entry can time its commit round.
        let proposed = match waited {
            Waited::ForThis(proposed) => Some(proposed),
            Waited::Nobody | Waited::ForAnother => None,
        };
        replies.entry_applied(proposed);

        // Memory is measured only once in a tick. Until the next one, this growth counts against what is left.
        let grown_bytes = self.machine.held_bytes().saturating_sub(held_bytes_before);
        capacity.note_claimed(grown_bytes);
        self.memory.note_size(id.index, data_bytes_before, self.machine.data_bytes());

        let handled_bytes = self.machine.take_written_bytes();
        self.since_snapshot.add_entry(bytes.len(), handled_bytes);
        self.digests.note(id.index, self.machine.digest().hash);
        Ok(handled_bytes)
    }

    /// Rejects the requesters of an entry that another leader has replaced. A different entry is committed at its
    /// index, so their writes can never take effect.
    fn reject_replaced(&self, replies: &mut Replies<'_>) {
        let outcome = OutcomeRef::NotLeader { group: self.group.0, leader: None };
        for &(requester, _) in &self.requesters {
            replies.reject(requester, self.position(), Rejection::Replaced, outcome);
        }
    }
}

/// Starts to time the request that is applied next, if it is one that `metrics/traffic` follows.
#[inline]
fn time_next(requesters: &[(Requester, u64)], replies: &mut Replies<'_>) {
    if let Some((requester, _)) = requesters.first() {
        replies.clients.traffic.begin_run(requester.id());
    }
}
