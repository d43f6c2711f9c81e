//! Keeps the requests that cannot be admitted yet, and tries them again in each turn, oldest first.
//!
//! A Redis client has no session that would restore the order of a repeated command. So under load its commands are
//! delayed rather than refused. Native requests wait only where Redis clients would otherwise starve them (`lines.rs`).
//!
//! `ports/clients/reply_queue.rs` explains *early reads*, *fences* and the *shares* of the budget for replies.
//!
//! Invariants:
//! - The requests of a batch are admitted in order. A Redis connection with a waiting batch starts no further command.
//! - A wait for a group lasts while that group works on admitted requests. A leader that cannot do so steps down.
//! - A wait for space has a deadline. After it, the rest of the pipeline is refused too.
//! - Waiting Redis requests count as memory of their connections. Native ones have [`NATIVE_BYTES_MAX`] together.

use std::collections::VecDeque;
use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{Frame, FrameKind};
use ringraft_net::wire;
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::admission::{Admission, Attempt, NotAdmitted};
use super::batch::{Encoded, RequestBatch, Step, early_reply_bytes, reply_size};
use super::lines::{Lack, Lines, Wait};
use crate::group::Group;
use crate::ports::clients::{ConnectionId, Path, Requester, SHARE_MAX, SHARES};
use crate::shard::rules;

/// Further native requests are refused while the waiting ones take this many bytes.
const NATIVE_BYTES_MAX: usize = 4 << 20;
/// Bytes that are counted for each waiting native request in addition to its size. This bounds the number of such
/// requests, and so the work of a turn.
const NATIVE_OVERHEAD_BYTES: usize = 1 << 10;

/// The requests of a shard that wait for admission.
#[derive(Default)]
pub(in crate::shard) struct WaitingRequests {
    /// In order of arrival.
    batches: Vec<OpenBatch>,
    lines: Lines,
    native_bytes: usize,
}

/// The part of a batch that is not admitted yet.
struct OpenBatch {
    connection: ConnectionId,
    is_native: bool,
    buffer: Rc<ReceiveBuffer>,
    steps: VecDeque<Step>,
    fences: Vec<GroupId>,
    /// The admission state of the first step.
    attempt: Attempt,
    /// Why the batch last had to wait; `None` if it has not waited yet.
    wait: Option<Wait>,
    /// The tick at which that wait began, or at which the batch or its line last made progress.
    since_tick: u64,
    /// The correlations and reply shares of the requests that were admitted after a wait, until their replies leave.
    shares: VecDeque<(u32, usize)>,
    /// The correlation of a read that was planned as early, but was admitted as an ordinary read. The next step waits
    /// for its reply.
    late_read: Option<u32>,
}

impl WaitingRequests {
    pub(in crate::shard) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Admits the requests of Redis clients as far as possible, and keeps the rest.
    pub(super) fn submit<D: Disk>(
        &mut self,
        connection: ConnectionId,
        batch: RequestBatch,
        shard: &mut Admission<'_, D>,
    ) {
        let mut buffer = shard.buffers.take(&mut shard.io.counters);
        Rc::get_mut(&mut buffer).expect("a spare buffer is not shared").extend(&batch.bytes);
        let attempt = Attempt { is_repeated: batch.is_repeated, ..shard.first_attempt() };
        let mut open = OpenBatch { fences: batch.fences, ..OpenBatch::new(connection, buffer, batch.steps, attempt) };
        open.advance(&self.lines, shard);
        self.keep(open, shard);
    }

    /// Admits a native request, refuses it, or keeps a copy of it.
    #[inline]
    pub(super) fn request<D: Disk>(
        &mut self,
        connection: ConnectionId,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
        shard: &mut Admission<'_, D>,
    ) {
        let correlation = parsed.correlation;
        let requester = Requester { connection, correlation };
        let mut attempt = shard.first_attempt();
        let Err(refusal) = shard.admit(requester, buffer, parsed, &mut attempt, &self.lines) else { return };
        let wait = refusal.wait.filter(|wait| self.lines.holds_native(*wait));
        if wait.is_none() || self.native_bytes >= NATIVE_BYTES_MAX {
            return shard.refuse(requester, parsed.head, refusal);
        }
        let mut copy = ReceiveBuffer::new();
        copy.extend(parsed.head);
        let request = Encoded { range: 0..parsed.head.len(), correlation, path: Path::Direct, has_share: false };
        let open = OpenBatch::new(connection, Rc::new(copy), [Step::Request(request)].into(), attempt);
        self.keep(OpenBatch { is_native: true, wait, since_tick: shard.ticks, ..open }, shard);
    }

    /// Tries the waiting requests again. Returns whether any was admitted or refused.
    pub(super) fn retry<D: Disk>(&mut self, shard: &mut Admission<'_, D>) -> bool {
        let mut has_moved = false;
        let mut has_found_space = false;
        for mut open in std::mem::take(self).batches {
            let steps_before = open.steps.len();
            let wants_space = matches!(open.wait, Some(Wait::Load(_, Lack::Space)));
            let admitted_before = shard.admitted_writes;
            if wants_space && has_found_space {
                open.since_tick = shard.ticks;
            }
            if open.connection != ConnectionId::SCRIPTS && !shard.io.clients.is_open(open.connection) {
                open.steps.clear();
            } else if !open.wait.is_some_and(|wait| self.lines.has(wait)) {
                open.advance(&self.lines, shard);
            }
            has_found_space |= wants_space && shard.admitted_writes > admitted_before;
            has_moved |= open.steps.len() < steps_before;
            self.keep(open, shard);
        }
        has_moved
    }

    /// Puts a batch at the end of the line, unless nothing is left of it.
    fn keep<D: Disk>(&mut self, open: OpenBatch, shard: &mut Admission<'_, D>) {
        let wait = open.wait.filter(|_| !open.steps.is_empty());
        if let Some(queue) = shard.io.clients.queue(open.connection) {
            queue.delayed_bytes = wait.map(|_| open.buffer.filled().len());
        }
        let Some(wait) = wait else { return shard.buffers.hold(open.buffer) };
        if open.is_native {
            self.native_bytes += open.buffer.capacity() + NATIVE_OVERHEAD_BYTES;
        }
        self.lines.join(wait, open.is_native.then_some(open.connection));
        self.batches.push(open);
    }
}

impl OpenBatch {
    fn new(connection: ConnectionId, buffer: Rc<ReceiveBuffer>, steps: VecDeque<Step>, attempt: Attempt) -> Self {
        Self {
            connection,
            is_native: false,
            buffer,
            steps,
            fences: Vec::new(),
            attempt,
            wait: None,
            since_tick: 0,
            shares: VecDeque::new(),
            late_read: None,
        }
    }

    /// Admits or refuses steps until one must wait.
    fn advance<D: Disk>(&mut self, lines: &Lines, shard: &mut Admission<'_, D>) {
        let steps_before = self.steps.len();
        while let Some(step) = self.steps.pop_front() {
            let keeps_turn = self.wait.is_some() && self.shares_slot_with_next(&step, shard);
            match self.try_step(&step, lines, shard) {
                Ok(()) => {
                    if let Step::Script(call) = step {
                        shard.lanes.push(*call);
                        shard.io.more_work = true;
                    }
                }
                Err(NotAdmitted { wait: Some(wait), .. }) if self.goes_on_waiting(wait, shard) => {
                    self.steps.push_front(step);
                    break;
                }
                Err(refusal) => self.refuse(&step, refusal, shard),
            }
            let fresh = shard.first_attempt();
            let scripts_before = if keeps_turn { self.attempt.scripts_before } else { fresh.scripts_before };
            self.attempt = Attempt { arrived_us: self.attempt.arrived_us, scripts_before, ..fresh };
            self.since_tick = shard.ticks;
        }
        if self.steps.len() < steps_before {
            // Any of the admitted requests may rely on the fences, so each part of the batch gets all of them.
            for group in &self.fences {
                shard.groups.get_mut(*group).into_iter().for_each(Group::fence);
            }
        }
    }

    /// Whether `step` and the next step are requests to the same slot. If so, the next step does not wait for scripts
    /// that arrived while `step` waited.
    fn shares_slot_with_next<D: Disk>(&self, step: &Step, shard: &mut Admission<'_, D>) -> bool {
        let Some(queue) = shard.io.clients.queue(self.connection) else { return false };
        let slot_of = |step: &Step| match step {
            Step::Request(request) => queue.open_request(request.correlation)?.slot,
            Step::Script(_) => None,
        };
        slot_of(step).is_some_and(|slot| self.steps.front().and_then(slot_of) == Some(slot))
    }

    /// Notes why the first step cannot be admitted. Returns `false` if it has waited long enough.
    fn goes_on_waiting<D: Disk>(&mut self, wait: Wait, shard: &mut Admission<'_, D>) -> bool {
        if self.wait.replace(wait) != Some(wait) {
            self.since_tick = shard.ticks;
        }
        let ticks = shard.ticks - self.since_tick;
        match wait {
            Wait::Load(_, lack) => {
                rules::waits_under_load(lack == Lack::Space, ticks, shard.settings.consensus.election_ticks_max)
            }
            // A client that does not pipeline gets an error instead of waiting beyond this tick.
            Wait::RateLimit => ticks == 0 || shard.io.clients.has_pipelined(self.connection),
            _ => true,
        }
    }

    fn refuse<D: Disk>(&self, step: &Step, refusal: NotAdmitted, shard: &mut Admission<'_, D>) {
        let (correlation, bytes) = match step {
            Step::Request(request) => (request.correlation, &self.buffer.filled()[request.range.clone()]),
            Step::Script(call) => (call.requester.correlation, &[][..]),
        };
        if refusal.wait.is_some() {
            shard.io.clients.fail_pipeline(self.connection, shard.ticks);
        }
        shard.refuse(Requester { connection: self.connection, correlation }, bytes, refusal);
    }

    /// Admits a request, or checks that a script may enter its lane.
    fn try_step<D: Disk>(
        &mut self,
        step: &Step,
        lines: &Lines,
        shard: &mut Admission<'_, D>,
    ) -> Result<(), NotAdmitted> {
        let has_waited = self.wait.is_some() || self.late_read.is_some();
        if has_waited && let Some(queue) = shard.io.clients.queue(self.connection) {
            if queue.is_failing() {
                return Err(NotAdmitted::overloaded());
            }
            if self.late_read.is_some_and(|read| queue.owes(read)) {
                return Err(Wait::Replies.into());
            }
            while self.shares.pop_front_if(|(request, _)| !queue.owes(*request)).is_some() {}
        }
        let request = match step {
            Step::Script(_) if shard.lanes.is_full() || lines.has(Wait::Lanes) => return Err(Wait::Lanes.into()),
            Step::Script(_) => return Ok(()),
            Step::Request(request) => request,
        };
        let correlation = request.correlation;
        let requester = Requester { connection: self.connection, correlation };
        let head = &self.buffer.filled()[request.range.clone()];
        // The path and the share were chosen when the request arrived, so check them again against the current state.
        let is_late = request.path == Path::Early
            && (shard.io.clients.ended_slice() || has_waited && !self.is_still_early(head, shard));
        let share = if has_waited && request.has_share { Some(self.share_now(head, shard)?) } else { None };
        self.attempt.path = if is_late { Path::Direct } else { request.path };
        let parsed = Frame { kind: FrameKind::Request, correlation, head, tail: &[], total_bytes: head.len() };
        shard.admit(requester, &self.buffer, &parsed, &mut self.attempt, lines)?;
        if let Some(share) = share {
            self.shares.push_back((correlation, share));
        }
        if is_late && let Some(queue) = shard.io.clients.queue(self.connection) {
            queue.make_direct(correlation);
            self.late_read = Some(correlation);
        }
        Ok(())
    }

    /// Whether a read can take effect at once, and its reply has space to wait.
    fn is_still_early<D: Disk>(&self, head: &[u8], shard: &mut Admission<'_, D>) -> bool {
        let now = shard.io.now();
        let bytes = replica_of(head, shard)
            .and_then(|(request, replica)| early_reply_bytes(request.operations(), replica, now));
        let clients = &mut shard.io.clients;
        let space_bytes = clients.queue(self.connection).map_or(0, |queue| queue.parking_space());
        bytes.is_some_and(|bytes| bytes <= space_bytes) && !clients.is_backlogged(self.connection)
    }

    /// The shares that a logged request's reply needs in the current state. Fails if the budget for replies is
    /// exhausted.
    fn share_now<D: Disk>(&self, head: &[u8], shard: &Admission<'_, D>) -> Result<usize, Wait> {
        let size = replica_of(head, shard).and_then(|(request, replica)| {
            let machine = replica.state.machine();
            let own_bytes: usize = request.operations().map(|operation| machine.cost_of(&operation)).sum();
            let growth_bytes = replica.open_bytes() as usize + own_bytes + head.len();
            reply_size(request.operations(), machine, replica.state.clock_ms(shard.io.now()), growth_bytes)
        });
        let bytes_max = shard.io.clients.outgoing_bytes_max();
        let share = size.and_then(|size| size.share(bytes_max)).unwrap_or(SHARE_MAX);
        let used: usize = self.shares.iter().map(|(_, share)| share).sum();
        let fits = used + share <= SHARES && shard.io.clients.unsent_bytes(self.connection) < bytes_max;
        if fits { Ok(share) } else { Err(Wait::Replies) }
    }
}

/// An encoded request and the replica of its group.
fn replica_of<'a, D: Disk>(
    head: &'a [u8],
    shard: &'a Admission<'_, D>,
) -> Option<(&'a wire::ArchivedRequest, &'a Group)> {
    let request = wire::view_request(head).ok()?;
    let group = wire::group_of_request(request, shard.settings.groups).ok()?;
    Some((request, shard.groups.get(GroupId(group))?))
}
