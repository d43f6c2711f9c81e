//! Keeps the requests that cannot be admitted yet, and tries them again in each turn, oldest first.
//!
//! # The problem
//!
//! A native client that is refused under load repeats its request, and its session keeps the order. A Redis client has
//! no session. If one command of its pipeline were refused, the later ones would take effect before the repeated one.
//! So under load its commands are delayed rather than refused. Native requests wait only where Redis clients would
//! otherwise starve them, or behind a script or a waiting request of their own connection (`lines.rs`).
//!
//! Waiting has a difficulty of its own. The Redis front end turns a pipeline into a *batch* of *steps* (`batch.rs`),
//! and plans by the state of that moment how they stay in order (`ports/clients/reply_queue.rs`). It has two means:
//!
//! - A read behind a write goes through the log. A *fence* in each group concerned makes later reads wait for the
//!   writes before it, so that no client can see which group commits first.
//! - A reply from the log cannot be delayed. So such a read reserves *shares* of its connection's budget for replies.
//!
//! After a wait, the plan may be out of date. So each remaining step is checked against the present state.
//!
//! # An example
//!
//! A client sends three commands together. Their keys are in groups 1 to 3, and the queue of group 2 is full.
//!
//! ```text
//!   step     SET a      SET b            GET c
//!   plan     logged     logged           logged, 16 shares        fences in groups 1 to 3
//!
//!   try 1    admitted   waits for room                            all fences are set
//!   try 2               admitted         admitted, 1,004 shares   all fences are set
//! ```
//!
//! 1. `SET b` finds the queue full, and the step behind it waits with it.
//! 2. Group 2 has room. The value of `c` has meanwhile grown from 100 to 8,000 bytes, so its reply needs more shares. They
//!    fit into the budget of 65,536, and the batch is finished.
//!
//! # Invariants
//!
//! - The requests of a batch are admitted in order. A Redis connection with a waiting batch starts no further command.
//! - A wait for a group lasts while that group works on admitted requests. A leader that cannot do so steps down.
//! - A wait for space has a deadline. After it, the rest of the pipeline is refused too.
//! - Waiting Redis requests count as memory of their connections. Native ones have [`NATIVE_BYTES_MAX`] together.

use std::collections::VecDeque;
use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{Frame, FrameKind};
use ringraft_net::traffic::Origin;
use ringraft_net::wire;
use ringraft_raft::GroupId;

use super::admission::{Admission, Attempt, NotAdmitted};
use super::batch::{Encoded, RequestBatch, Step, reply_size};
use super::lines::{Lack, Lines, Wait};
use crate::group::Group;
use crate::ports::clients::{ConnectionId, Path, ReplyQueue, ReplySize, Requester, SHARE_MAX, SHARES};
use crate::shard::rules;

/// Further native requests are refused while the waiting ones take this many bytes.
const NATIVE_BYTES_MAX: usize = 4 << 20;
/// Bytes that are counted for each waiting native request in addition to its size. This bounds the number of such
/// requests, and so the work of a turn.
const NATIVE_OVERHEAD_BYTES: usize = 1 << 10;

/// The requests of a shard that wait for admission.
#[derive(Default)]
pub(in crate::shard) struct WaitingRequests {
    /// In order of arrival. A native request is a batch of one step.
    batches: Vec<OpenBatch>,
    /// What the batches wait for. Admission consults it, so that a new request overtakes none of them.
    lines: Lines,
    /// The bytes that count against [`NATIVE_BYTES_MAX`].
    native_bytes: usize,
}

impl WaitingRequests {
    pub(in crate::shard) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Whether the queue of a group takes one more read, after `reads_before` others, without passing a waiting request.
    #[inline]
    pub(in crate::shard) fn has_room_for_read(&self, replica: &Group, reads_before: usize, waiting_max: usize) -> bool {
        let open_requests = replica.waiting() + usize::from(replica.writes.has_reserved_slot) + reads_before;
        !rules::is_overloaded(open_requests, waiting_max, self.lines.has(Wait::Load(replica.id(), Lack::Queue)))
    }

    /// Admits a batch of the Redis front end as far as possible, and keeps the rest.
    pub(super) fn submit(&mut self, connection: ConnectionId, batch: RequestBatch, shard: &mut Admission<'_>) {
        for (group, correlation) in batch.early_reads {
            shard.admit_early(Requester { connection, correlation }, group);
        }
        if batch.steps.is_empty() {
            return;
        }

        // A queued write refers to its bytes in a receive buffer, as if a native client had sent them.
        let mut buffer = shard.buffers.take(&mut shard.io.counters);
        Rc::get_mut(&mut buffer).expect("a spare buffer is not shared").extend(&batch.bytes);

        let attempt = Attempt { is_repeated: batch.is_repeated, ..shard.first_attempt() };
        let mut open = OpenBatch::new(connection, buffer, batch.steps, attempt);
        open.fences = batch.fences;

        open.advance(&self.lines, shard);
        self.keep_or_release(open, shard);
    }

    /// Admits a native request, refuses it, or keeps a copy of it.
    #[inline]
    pub(super) fn request(
        &mut self,
        connection: ConnectionId,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
        shard: &mut Admission<'_>,
    ) {
        let requester = Requester { connection, correlation: parsed.correlation };
        let mut attempt = shard.first_attempt();
        let Err(refusal) = shard.admit(requester, buffer, parsed, &mut attempt, &self.lines) else { return };

        // An overloaded group refuses a native request, unless a Redis client waits for that group. However often the
        // request were repeated, it would then never get past the line, so it joins the line.
        let should_wait = refusal.wait.is_some_and(|wait| self.lines.holds_native(wait));
        if !should_wait || self.native_bytes >= NATIVE_BYTES_MAX {
            shard.refuse(requester, parsed.head, refusal);
            return;
        }

        let mut open = OpenBatch::of_native(connection, parsed, attempt);
        open.wait = refusal.wait;
        open.since_tick = shard.ticks;
        self.keep_or_release(open, shard);
    }

    /// Tries the waiting requests again. Returns whether any has stopped waiting.
    pub(super) fn retry(&mut self, shard: &mut Admission<'_>) -> bool {
        // Begin with empty lines, which each batch joins again if it still waits. So only older batches hold it up.
        let batches = std::mem::take(self).batches;

        let mut has_moved = false;
        let mut has_found_space = false;
        for mut open in batches {
            let steps_before = open.steps.len();
            let writes_before = shard.admitted_writes;

            // An older batch has just got space, so the line moves. The deadline is only for a line that is stuck.
            let waits_for_space = matches!(open.wait, Some(Wait::Load(_, Lack::Space)));
            if waits_for_space && has_found_space {
                open.since_tick = shard.ticks;
            }

            // The writes of scripts come from an internal connection, which does not count as open.
            let is_client_gone = open.connection != ConnectionId::SCRIPTS && !shard.io.clients.is_open(open.connection);
            if is_client_gone {
                open.steps.clear();
            } else if !open.is_behind_older(&self.lines) {
                open.advance(&self.lines, shard);
            }

            if waits_for_space && shard.admitted_writes > writes_before {
                has_found_space = true;
            }
            if open.steps.len() < steps_before {
                has_moved = true;
            }
            self.keep_or_release(open, shard);
        }
        has_moved
    }

    /// Puts a batch at the end of the line. If no step of it is left, gives its buffer back instead.
    fn keep_or_release(&mut self, open: OpenBatch, shard: &mut Admission<'_>) {
        // A finished batch still remembers its last wait.
        let wait = if open.steps.is_empty() { None } else { open.wait };

        // While this is set, a Redis connection starts no command, and the batch counts as its memory.
        if let Some(queue) = shard.io.clients.queue(open.connection) {
            queue.delayed_bytes = wait.map(|_| open.buffer.filled().len());
        }

        let Some(wait) = wait else {
            shard.buffers.hold(open.buffer);
            return;
        };

        if open.is_native {
            self.native_bytes += open.buffer.capacity() + NATIVE_OVERHEAD_BYTES;
            self.lines.join(wait, Some(open.connection));
        } else {
            self.lines.join(wait, None);
        }
        self.batches.push(open);
    }
}

/// The shares that the requests of one batch have reserved since its plan became out of date, oldest first.
///
/// The reply queue counts the shares that were estimated on arrival. The values may have grown since, so the batch
/// keeps this second account, by their sizes on admission.
#[derive(Default)]
struct ReservedShares(VecDeque<Reservation>);

struct Reservation {
    correlation: u32,
    shares: usize,
}

impl ReservedShares {
    fn has_room_for(&self, shares: usize) -> bool {
        let reserved: usize = self.0.iter().map(|reservation| reservation.shares).sum();
        reserved + shares <= SHARES
    }

    fn reserve(&mut self, correlation: u32, shares: usize) {
        self.0.push_back(Reservation { correlation, shares });
    }

    /// Frees the shares of the replies that have left `queue`. Replies leave in order, so these are the oldest.
    fn release_answered(&mut self, queue: &ReplyQueue) {
        while let Some(oldest) = self.0.front()
            && !queue.owes(oldest.correlation)
        {
            self.0.pop_front();
        }
    }
}

/// The part of a batch that is not admitted yet.
struct OpenBatch {
    connection: ConnectionId,
    is_native: bool,
    /// The encoded requests, including those that are admitted already.
    buffer: Rc<ReceiveBuffer>,
    steps: VecDeque<Step>,
    /// The groups that get a fence behind the admitted steps.
    fences: Vec<GroupId>,

    // The wait.
    /// The admission state of the first step.
    attempt: Attempt,
    /// Why the batch last had to wait; `None` if it has not waited yet. It stays set when that wait ends.
    wait: Option<Wait>,
    /// The tick at which that wait began, or at which the batch or its line last made progress.
    since_tick: u64,
    shares: ReservedShares,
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
            shares: ReservedShares::default(),
        }
    }

    /// A batch of one native request. It has a copy of the request, so it does not hold the whole receive buffer.
    fn of_native(connection: ConnectionId, parsed: &Frame<'_>, attempt: Attempt) -> Self {
        let mut copy = ReceiveBuffer::new();
        copy.extend(parsed.head);
        // The tail names the client of a gateway.
        copy.extend(parsed.tail.get(..Origin::BYTES_MAX).unwrap_or(parsed.tail));

        let range = 0..parsed.head.len();
        let request = Encoded { range, correlation: parsed.correlation, path: Path::Direct, has_share: false };
        let steps = VecDeque::from([Step::Request(request)]);
        Self { is_native: true, ..Self::new(connection, Rc::new(copy), steps, attempt) }
    }

    /// Whether an older batch still waits for the same resource, so that this one has no turn yet.
    fn is_behind_older(&self, lines: &Lines) -> bool {
        self.wait.is_some_and(|wait| lines.has(wait))
    }

    /// Whether the plan of the front end may no longer hold: the batch has waited.
    fn is_plan_outdated(&self) -> bool {
        self.wait.is_some()
    }

    /// Admits or refuses steps until one must wait.
    fn advance(&mut self, lines: &Lines, shard: &mut Admission<'_>) {
        let steps_before = self.steps.len();

        while let Some(step) = self.steps.pop_front() {
            // Ask before the try, because the reply queue forgets the slot of a request that is answered.
            let next_keeps_turn = self.wait.is_some() && self.has_slot_of_next(&step, shard);

            if let Err(refusal) = self.try_step(&step, lines, shard) {
                if let Some(wait) = refusal.wait {
                    self.note_wait(wait, shard.ticks);
                    if self.may_keep_waiting(wait, shard) {
                        self.steps.push_front(step);
                        break;
                    }
                }
                self.refuse(&step, refusal, shard);
            } else if let Step::Script(call) = step {
                shard.lanes.push(*call);
                shard.io.more_work = true; // scripts run at the start of a turn
            }

            self.begin_next_step(next_keeps_turn, shard);
        }

        // Any of the admitted requests may rely on the fences, and the batch does not record which. So if a batch is
        // admitted in parts, all its fences follow each part.
        if self.steps.len() < steps_before {
            for group in &self.fences {
                if let Some(replica) = shard.groups.get_mut(*group) {
                    replica.fence();
                }
            }
        }
    }

    /// Gives the next step an attempt and a deadline of its own. It has arrived together with the step before it.
    ///
    /// The step waits for the scripts that are in the lanes by this time, such as the earlier ones of its batch.
    /// With `keeps_turn`, it waits for no later script than the step before it did. Without that exception, each
    /// request of a pipeline to one slot could wait anew for the scripts of other clients.
    fn begin_next_step(&mut self, keeps_turn: bool, shard: &Admission<'_>) {
        let mut next = shard.first_attempt();
        next.arrived_us = self.attempt.arrived_us;
        if keeps_turn {
            next.scripts_before = self.attempt.scripts_before;
        }

        self.attempt = next;
        self.since_tick = shard.ticks;
    }

    /// Whether `step` and the next step are requests to the same hash slot.
    fn has_slot_of_next(&self, step: &Step, shard: &mut Admission<'_>) -> bool {
        let Some(queue) = shard.io.clients.queue(self.connection) else { return false };
        let slot_of = |step: &Step| match step {
            Step::Request(request) => queue.open_request(request.correlation)?.slot,
            Step::Script(_) => None,
        };

        let Some(slot) = slot_of(step) else { return false };
        self.steps.front().and_then(slot_of) == Some(slot)
    }

    // A step that is not admitted.

    /// Notes why the first step cannot be admitted. A wait for something else counts from its own beginning.
    fn note_wait(&mut self, wait: Wait, ticks: u64) {
        if self.wait != Some(wait) {
            self.wait = Some(wait);
            self.since_tick = ticks;
        }
    }

    /// Whether the first step may wait any longer. Every deadline of a wait is decided here. Only the first batch of a
    /// line is tried, so only it can time out.
    fn may_keep_waiting(&self, wait: Wait, shard: &mut Admission<'_>) -> bool {
        let waited_ticks = shard.ticks - self.since_tick;
        match wait {
            // Of the waits under load, only that for the voters' memory or disk space times out. It gets four election
            // timeouts, which is enough for another node to take over.
            Wait::Load(_, lack) => {
                let election_ticks = shard.settings.consensus.election_ticks_max;
                rules::waits_under_load(lack == Lack::Space, waited_ticks, election_ticks)
            }

            // A client that does not pipeline gets an error instead of waiting beyond this tick. It has no later
            // commands that the refusal could put out of order.
            Wait::RateLimit => waited_ticks == 0 || shard.io.clients.has_pipelined(self.connection),

            Wait::Order(_) | Wait::Leader | Wait::Lanes | Wait::Replies => true,
        }
    }

    fn refuse(&self, step: &Step, refusal: NotAdmitted, shard: &mut Admission<'_>) {
        // The step has waited in vain, and its client may repeat it. The later commands of the pipeline must be refused
        // too, or they would take effect first.
        if refusal.wait.is_some() {
            shard.io.clients.fail_pipeline(self.connection, shard.ticks);
        }

        let (correlation, bytes) = match step {
            Step::Request(request) => (request.correlation, &self.buffer.filled()[request.range.clone()]),
            Step::Script(call) => (call.requester.correlation, &[][..]),
        };
        shard.refuse(Requester { connection: self.connection, correlation }, bytes, refusal);
    }

    // One try of a step.

    /// Admits a request, or checks that a script may enter its lane, the queue of scripts for its hash slot.
    fn try_step(&mut self, step: &Step, lines: &Lines, shard: &mut Admission<'_>) -> Result<(), NotAdmitted> {
        if self.is_plan_outdated()
            && let Some(queue) = shard.io.clients.queue(self.connection)
        {
            // An earlier command of the pipeline has been refused since this one was planned.
            if queue.is_failing() {
                return Err(NotAdmitted::overloaded());
            }

            self.shares.release_answered(queue);
        }

        match step {
            Step::Request(request) => self.try_request(request, lines, shard),
            Step::Script(_) if shard.lanes.is_full() || lines.has(Wait::Lanes) => Err(Wait::Lanes.into()),
            Step::Script(_) => Ok(()),
        }
    }

    /// Admits a request. Its shares were chosen on arrival, so they are first checked again.
    fn try_request(&mut self, request: &Encoded, lines: &Lines, shard: &mut Admission<'_>) -> Result<(), NotAdmitted> {
        let correlation = request.correlation;
        let head = &self.buffer.filled()[request.range.clone()];
        let tail = if self.is_native { &self.buffer.filled()[request.range.end..] } else { &[] };

        let shares = if request.has_share && self.is_plan_outdated() {
            Some(self.check_reply_budget(head, shard)?)
        } else {
            None
        };

        self.attempt.path = request.path;
        let requester = Requester { connection: self.connection, correlation };
        let parsed = Frame { kind: FrameKind::Request, correlation, head, tail, total_bytes: head.len() };
        shard.admit(requester, &self.buffer, &parsed, &mut self.attempt, lines)?;

        // Reserve the shares only after admission. A request that has to wait is judged anew at its next try.
        if let Some(shares) = shares {
            self.shares.reserve(correlation, shares);
        }
        Ok(())
    }

    /// Returns the shares that the reply to a logged request needs in the present state.
    ///
    /// # Errors
    /// The connection's budget for replies is exhausted, so earlier replies must leave first.
    fn check_reply_budget(&self, head: &[u8], shard: &Admission<'_>) -> Result<usize, Wait> {
        let outgoing_bytes_max = shard.io.clients.outgoing_bytes_max();

        // A reply that is long, or whose length is unknown, reserves the most that one reply can.
        let size = logged_reply_size(head, shard);
        let shares = size.and_then(|size| size.share(outgoing_bytes_max)).unwrap_or(SHARE_MAX);

        // A reply frees its shares when it leaves the reply queue, but it takes memory until the client has read it.
        if !self.shares.has_room_for(shares) || shard.io.clients.unsent_bytes(self.connection) >= outgoing_bytes_max {
            return Err(Wait::Replies);
        }
        Ok(shares)
    }
}

/// Estimates the reply to an encoded request that is about to go into the log; `None` if there is no estimate.
fn logged_reply_size(head: &[u8], shard: &Admission<'_>) -> Option<ReplySize> {
    let request = wire::view_request(head).ok()?;
    let group = wire::group_of_request(request, shard.settings.groups).ok()?;
    let replica = shard.groups.get(GroupId(group))?;
    let machine = replica.state.machine();

    // Before the reply is made, the open writes of the group and the request itself may lengthen the values.
    let cost_bytes: usize = request.operations().map(|operation| machine.cost_of(&operation)).sum();
    let growth_bytes = replica.open_bytes() as usize + cost_bytes + head.len();

    let clock_ms = replica.state.clock_ms(shard.io.now());
    reply_size(request.operations(), machine, clock_ms, growth_bytes)
}
