//! Applying committed entries in order, answering those who wait for them, and serving reads.
//!
//! Data path 8/9 and 9/9.
//! Invariants: entries are applied strictly by index and exactly once; an entry is read in place, from the WAL's
//! cache or from verified bytes off the disk; a reply carries the position of its request in the log
//! and the term of that entry, a read's the term that this replica is in.
//! It decides nothing about commitment.

use ringraft_net::wire;
use ringraft_raft::mutants::{Mutant, is_active};
use ringraft_raft::{EntryId, RaftCore};
use ringraft_wal::{Disk, EntryBytes, record};

use super::Group;
use super::requests::{Waited, Waiters};
use crate::metrics::record::Rejection;
use crate::ports::clients::Requester;
use crate::ports::fatal::Fatal;
use crate::ports::io::{Io, RETRY_AFTER_US, Replies};

/// Bytes applied at most before the shard turns to something else.
const APPLY_SLICE_BYTES: usize = 256 << 10;

/// Bytes fetched at once when the entries to apply have left the cache. They are applied in one go, and other threads of
/// this processor wait for that; flushes of others on this disk wait for the read.
const APPLY_READ_BYTES: usize = 256 << 10;

impl Group {
    /// Applies what is committed, up to a slice of bytes; asks for another turn when more is left.
    pub(super) fn apply_committed<D: Disk>(&mut self, io: &mut Io<D>) {
        let mut applied_bytes = 0;
        while self.machine.last_applied() < self.core.commit_index() && self.applying.is_none() {
            if applied_bytes >= APPLY_SLICE_BYTES {
                io.more_work = true;
                break;
            }
            let index = self.machine.last_applied() + 1;
            match io.wal.entry_bytes(self.id.0, index) {
                EntryBytes::Cached(record) => {
                    applied_bytes += record.len() + self.machine.take_written_bytes();
                    self.snapshots.note_applied(record.len());
                    let replies = Replies {
                        clients: &mut io.clients,
                        counters: &mut io.counters,
                        metrics: &mut io.metrics,
                        rounds: &mut io.rounds,
                        tally: &mut self.tally,
                        group: self.id,
                        now_us: io.now_us,
                    };
                    let read = (&self.core, record);
                    let applied =
                        apply_record(&mut self.machine, &mut self.waiters, &mut self.requesters, read, replies);
                    if let Err(error) = applied {
                        return io.fail(Fatal::Unreadable { group: self.id.0, index, error });
                    }
                    self.digests.note(index, self.machine.digest().hash);
                }
                EntryBytes::OnDisk if is_active(Mutant::AppliedAheadOfData) => self.machine.pass_over(index),
                EntryBytes::OnDisk => match io.wal.read_entries(self.id.0, index, APPLY_READ_BYTES, &mut io.disk) {
                    Ok(ticket) => self.applying = Some(ticket),
                    Err(error) => return io.fail(Fatal::Wal(error.to_string())),
                },
                EntryBytes::Missing => {
                    let error = String::from("the log does not hold a committed entry");
                    return io.fail(Fatal::Unreadable { group: self.id.0, index, error });
                }
            }
        }
    }

    /// Entries read from the disk for applying; `records` are verified and contiguous.
    pub(super) fn apply_read<D: Disk>(&mut self, records: &[u8], io: &mut Io<D>) {
        self.applying = None;
        let (mut offset, mut written_bytes) = (0, 0);
        // What is left when commands have written much is read again.
        while offset < records.len() && written_bytes < APPLY_SLICE_BYTES {
            let length = record::padded_record_length(&records[offset..]);
            let bytes = &records[offset..offset + length];
            offset += length;
            let header = record::header(bytes);
            let next = self.machine.last_applied() + 1;
            // What was read may have been replaced or applied meanwhile: only the committed entry itself counts.
            let current = self.core.term_at(header.index) == Some(header.term);
            if header.index != next || header.index > self.core.commit_index() || !current {
                continue;
            }
            let replies = Replies {
                clients: &mut io.clients,
                counters: &mut io.counters,
                metrics: &mut io.metrics,
                rounds: &mut io.rounds,
                tally: &mut self.tally,
                group: self.id,
                now_us: io.now_us,
            };
            let read = (&self.core, bytes);
            let applied = apply_record(&mut self.machine, &mut self.waiters, &mut self.requesters, read, replies);
            if let Err(error) = applied {
                return io.fail(Fatal::Unreadable { group: self.id.0, index: next, error });
            }
            written_bytes += self.machine.take_written_bytes();
            self.snapshots.note_applied(length);
            self.digests.note(header.index, self.machine.digest().hash);
        }
    }

    pub(super) fn note_serving(&mut self) {
        if !self.serving && self.serve_from.is_some_and(|index| self.machine.last_applied() >= index) {
            self.serving = true;
        }
    }

    /// Answers the reads that waited for the time, and every round of reads that is confirmed and caught up with.
    pub(super) fn serve_reads<D: Disk>(&mut self, io: &mut Io<D>) {
        self.serve_after_time(io);
        while let Some(round) = self.reads.take_served(self.machine.last_applied()) {
            for (requester, request) in round.requests() {
                self.answer_read(request, requester, io);
            }
            self.reads.recycle(round);
        }
    }

    /// Answers one read from the state as it is. It waits when its connection has enough to send, or when the turn gave many
    /// bytes of answers; then the answer is from a later state, which is as good.
    pub(crate) fn answer_read<D: Disk>(&mut self, request: &[u8], requester: Requester, io: &mut Io<D>) {
        if !io.clients.is_open(requester.connection) {
            return;
        }
        if !self.put_off(request, requester, io) {
            self.answer_read_now(request, requester, io);
        }
    }

    /// The same for a read that has waited for the time.
    pub(super) fn answer_waited<D: Disk>(&mut self, request: &[u8], requester: Requester, io: &mut Io<D>) {
        if io.clients.is_open(requester.connection) && !self.put_off(request, requester, io) {
            self.answer_as_it_is(request, requester, io);
        }
    }

    /// Keeps a read until its connection takes more, or the next turn; whether it has to wait.
    fn put_off<D: Disk>(&mut self, request: &[u8], requester: Requester, io: &mut Io<D>) -> bool {
        let has_enough = io.clients.has_enough(requester.connection) || io.clients.holds_earlier(requester.connection);
        let waits = has_enough || io.clients.ended_slice();
        if waits {
            io.counters.replies_put_off += u64::from(has_enough);
            if !io.clients.hold((self.id, self.machine.last_applied()), requester, request) {
                self.reject(Rejection::Overloaded, io);
                io.reply(requester, self.position(), wire::OutcomeRef::Overloaded { retry_after_us: RETRY_AFTER_US });
            }
        }
        waits
    }

    /// The same for a read that has waited for room.
    pub(crate) fn answer_read_now<D: Disk>(&mut self, request: &[u8], requester: Requester, io: &mut Io<D>) {
        if !self.await_time(request, requester, io) {
            self.answer_as_it_is(request, requester, io);
        }
    }

    /// The same without a look at the clock.
    pub(super) fn answer_as_it_is<D: Disk>(&mut self, request: &[u8], requester: Requester, io: &mut Io<D>) {
        let (position, term) = (self.position(), self.core.term());
        let before = io.clients.unsent_bytes(requester.connection);
        match wire::view_request(request) {
            // It may have waited for long, and what it tells is of now.
            Ok(view) if let Err(denied) = io.clients.check(requester.connection, view.operations()) => {
                self.reject(Rejection::Denied, io);
                io.refuse(requester, position, denied);
            }
            Ok(view) if self.machine.wants_order(view) => self.await_order(request, requester),
            Ok(request) => {
                let clock_ms = self.clock_ms(io);
                self.machine.read(request, clock_ms, |outcome| io.reply_applied(requester, (position, term), outcome));
                io.clients.note_work(self.machine.take_read_work());
            }
            Err(error) => {
                self.reject(Rejection::Malformed, io);
                io.reply(requester, position, wire::OutcomeRef::BadRequest { message: &error.to_string() });
            }
        }
        io.clients.note_answer(requester.connection, before, io.now_us);
    }

    /// Leadership is lost: nothing that waits here will be answered by this replica.
    pub(super) fn lose_leadership<D: Disk>(&mut self, io: &mut Io<D>) {
        let mut requesters = std::mem::take(&mut self.requesters);
        if !is_active(Mutant::ReplyByIndexAlone) {
            self.waiters.take_all(&mut requesters);
        }
        for requester in requesters.drain(..) {
            if is_active(Mutant::UnknownToldAsFailed) {
                self.reply_not_leader(requester, io);
                continue;
            }
            self.tally.unknown += 1;
            io.metrics.tally.unknown += 1;
            io.reply(requester, self.position(), wire::OutcomeRef::OutcomeUnknown);
        }
        self.requesters = requesters;
        let nodes: Vec<_> = self.followers.iter().map(|follower| follower.node).collect();
        nodes.into_iter().for_each(|node| self.drop_backlog(node));
        self.stop_sending(None, io);
        self.refuse_proposals(io);
        self.fail_reads(io);
    }

    /// Requests that were never proposed: they certainly did not happen.
    pub(super) fn refuse_proposals<D: Disk>(&mut self, io: &mut Io<D>) {
        self.time.refused();
        let count = self.proposals.len();
        let requesters: Vec<Requester> = self.proposals.drain(count).map(|proposal| proposal.requester).collect();
        for requester in requesters {
            self.reply_not_leader(requester, io);
        }
    }

    /// The log has no room: writes are refused, reads go on. If that does not pass by itself, the disk is full, and the next
    /// tick looks for a leader with room.
    pub(super) fn refuse_full<D: Disk>(&mut self, io: &mut Io<D>) {
        let passes = !io.wal.stats().disk_full && (io.wal.is_making_segment() || io.wal.in_flight() > 0);
        let (outcome, reason) = if passes {
            (wire::OutcomeRef::Overloaded { retry_after_us: RETRY_AFTER_US }, Rejection::Overloaded)
        } else {
            (wire::OutcomeRef::Unavailable { message: wire::DISK_FULL }, Rejection::DiskFull)
        };
        self.refused_full |= !passes;
        self.time.refused();
        let count = self.proposals.len();
        let requesters: Vec<Requester> = self.proposals.drain(count).map(|proposal| proposal.requester).collect();
        for requester in requesters {
            self.reject(reason, io);
            io.reply(requester, self.position(), outcome);
        }
    }

    pub(super) fn fail_reads<D: Disk>(&mut self, io: &mut Io<D>) {
        self.refuse_questions(io);
        while let Some(round) = self.reads.take_any() {
            for (requester, _) in round.requests() {
                self.reply_not_leader(requester, io);
            }
            self.reads.recycle(round);
        }
    }
}

/// Applies one record and answers those who wait for it.
fn apply_record(
    machine: &mut crate::state_machine::StateMachine,
    waiters: &mut Waiters,
    requesters: &mut Vec<Requester>,
    (core, bytes): (&RaftCore, &[u8]),
    mut replies: Replies<'_>,
) -> Result<(), String> {
    let header = record::header(bytes);
    let id = EntryId { term: header.term, index: header.index };
    let waited = waiters.take(id, requesters);
    let ours = waited != Waited::ForAnother;
    let payload = record::requests(bytes);
    let mut position = 0_usize;
    machine
        .apply_entry(id.index, id.term, payload, |at, outcome| {
            if ours && let Some(requester) = requesters.get(position) {
                // A repeated request is answered from where it stood first.
                let term = if at.index == id.index { Some(id.term) } else { core.term_at(at.index) };
                replies.applied(*requester, (at, term.unwrap_or(0)), outcome);
            }
            position += 1;
        })
        .map_err(|error| error.to_string())?;
    if !ours {
        for requester in requesters.drain(..) {
            replies.lost(requester, id);
        }
    }
    replies.entry_applied(if let Waited::ForThis(proposed) = waited { Some(proposed) } else { None });
    Ok(())
}
