//! Decides whether a client's request may enter its group, and queues it there.
//!
//! Steps 2 and 3 of a write: routing and admission.
//!
//! # The problem
//!
//! Every replica must apply a committed entry, whoever has sent its requests and however much memory they need.
//! So a bad request must be stopped before it reaches the log. And clients can send faster than a group commits, so the
//! queues need a bound. `Admission` makes these checks for the requests of all protocols. Only an *early read* of a
//! Redis pipeline becomes no request; it is made only if it would pass them all (`redis/early.rs`).
//!
//! # An example
//!
//! A cluster has 6 groups, and each node has 2 shards. A client puts the key `foo`, which hashes to slot 12,182. That
//! slot belongs to group 4, which lives on shard 0. The put passes these checks, in this order:
//!
//! | check | the put passes if | otherwise |
//! |---|---|---|
//! | form | it is well formed and within the limits, and its key is not reserved | `BadRequest` |
//! | user | its user may write `foo`, and is within the rate limits | it is denied, or waits |
//! | route | it has reached shard 0, and that shard has a replica of group 4 | `Moved`, or `NotLeader` |
//! | role | the node is not stopping, and the replica leads | `NotLeader`, or `Unavailable` |
//! | order | no earlier request or script must go first | it waits |
//! | load | fewer than `proposals_max` requests are open in group 4, and the buffers have room | it waits |
//! | capacity | the voters have memory and disk space for it | it waits, or `Unavailable` |
//!
//! A write also fails if a member runs a release that cannot apply it.
//!
//! The put then joins the queue of group 4 (`group/writes.rs`). Its bytes stay in the receive buffer.
//!
//! This file only says what a request could wait for. The caller (`waiting.rs`) decides whether it does wait, or is
//! refused with `Overloaded`. Each further try passes through the checks from the top.
//!
//! A check for a further resource belongs in `check_load`: after role and order, and before anything is queued. It
//! returns a `Wait` with a new kind of `Lack`. If reads must pass it too, add it for early ones as well.
//!
//! A new leader *has taken over* once it has applied the first entry of its term, and with it all earlier ones. Its
//! *backlog* is what it must apply until then.
//!
//! # Invariants
//!
//! - A request that exceeds a bound changes no data: it is refused whole, or waits.
//! - All keys of a request belong to one group.
//! - A request for a group of another shard gets `Moved` with the address to use.
//! - Values are not inspected.

use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::Frame;
use ringraft_net::keys::LEADER_CHECK;
use ringraft_net::slots;
use ringraft_net::wire::{
    self, ArchivedRequest, Consistency, OperationRef, Outcome, PROTOCOL_VERSION_BEFORE, Position, RequestClass,
};
use ringraft_raft::{GroupId, NodeId};

use super::buffers::RequestBuffers;
use super::lanes::Lanes;
use super::lines::{Lack, Lines, Wait};
use crate::capacity::{Shortage, too_full_to_lead};
use crate::group::Group;
use crate::group::writes::Proposal;
use crate::metrics::group_requests::RequestKind;
use crate::metrics::record::Rejection;
use crate::metrics::traffic::{COSTLY_BYTES, as_meant};
use crate::opening::{append_open_session, can_be_guessed};
use crate::ports::clients::{ConnectionId, HeldRead, Path, Requester};
use crate::ports::io::{Io, RETRY_AFTER_US};
use crate::ports::peers::Peers;
use crate::rounds::RoundEvent;
use crate::shard::control::{Control, Leaders};
use crate::shard::groups::Groups;
use crate::shard::port::ShardPort;
use crate::shard::rules;
use crate::shard::settings::ShardSettings;
use crate::state_machine::RESERVED;
use crate::verdict::Counts;

/// The error message for a request on the cluster's reserved keys.
pub(in crate::shard) const RESERVED_MESSAGE: &str =
    "keys that begin with \\0ringraft/ are the cluster's own: choose another key";

/// What a request keeps from one try at admission to the next.
pub(super) struct Attempt {
    /// With [`Path::Log`], even a read goes into an entry, so that it is answered after the preceding writes.
    pub(super) path: Path,
    /// The earliest time at which the request can have reached its socket.
    pub(super) arrived_us: u64,
    /// The number of scripts that had entered their lanes (`lanes.rs`) before the first try. The request waits for no
    /// later script.
    pub(super) scripts_before: u64,
    /// The request already counts against its user's rate limit.
    pub(super) is_charged: bool,
    /// The request replaces one that was admitted before: a script has run again, because another write has changed one
    /// of its keys.
    pub(super) is_repeated: bool,
}

/// Why a request is not admitted. A check returns an [`Outcome`] to refuse it, or a [`Wait`] if it may pass later.
pub(super) struct NotAdmitted {
    /// The label under which the metrics count the refusal, if it has one.
    reason: Option<Rejection>,
    /// The reply, unless the request waits.
    outcome: Outcome,
    /// What the request could wait for instead.
    pub(super) wait: Option<Wait>,
}

impl NotAdmitted {
    /// A refusal that asks the client to try again soon.
    pub(super) fn overloaded() -> Self {
        Outcome::Overloaded { retry_after_us: RETRY_AFTER_US }.into()
    }
}

impl From<Wait> for NotAdmitted {
    fn from(wait: Wait) -> Self {
        Self { wait: Some(wait), ..Self::overloaded() }
    }
}

impl From<Outcome> for NotAdmitted {
    fn from(outcome: Outcome) -> Self {
        Self { reason: Rejection::of_admission(&outcome), outcome, wait: None }
    }
}

/// A request whose form has been checked.
#[derive(Clone, Copy)]
struct ValidRequest<'a> {
    request: &'a ArchivedRequest,
    /// A read that goes through the log counts as a write.
    class: RequestClass,
    /// What the metrics of the group count it as. Opening a session does not count.
    kind: Option<RequestKind>,
    group: GroupId,
}

/// What a request needs in addition to a slot in the queue of its group.
#[derive(Clone, Copy)]
struct Demand {
    /// The request is a write, so it holds its receive buffer until it is in the log.
    is_write: bool,
    /// The request is a write with *commands*: Redis operations beyond get, put and delete, which may take long.
    has_commands: bool,
}

/// The parts of a shard that are needed to admit requests to their groups.
pub(in crate::shard) struct Admission<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) io: &'a mut Io,
    pub(super) ticks: u64,
    pub(super) buffers: &'a mut RequestBuffers,
    pub(super) lanes: &'a mut Lanes,
    /// The number of writes admitted since this `Admission` was created.
    pub(super) admitted_writes: usize,
    stopping: bool,
    /// Who is believed to lead the groups that have no replica here.
    leaders: &'a Leaders,
    is_access_enforced: bool,
}

impl<'a> Admission<'a> {
    #[inline]
    pub(in crate::shard) fn new(
        shard: ShardPort<'a>,
        buffers: &'a mut RequestBuffers,
        lanes: &'a mut Lanes,
        control: &'a Control,
    ) -> Self {
        let ShardPort { settings, groups, io, ticks, stopping } = shard;
        let leaders = &control.leaders;
        let is_access_enforced = control.users.access.is_enforced();
        Self { settings, groups, io, ticks, buffers, lanes, admitted_writes: 0, stopping, leaders, is_access_enforced }
    }

    /// The state of a request that has just arrived.
    #[inline]
    pub(super) fn first_attempt(&self) -> Attempt {
        Attempt {
            path: Path::Direct,
            arrived_us: self.io.rounds.unread_since_us(self.io.now_us),
            scripts_before: self.lanes.entered(),
            is_charged: false,
            is_repeated: false,
        }
    }

    /// Hands a request to its group, if it passes all checks. `parsed` must lie in `buffer`. `lines` says what the
    /// earlier requests wait for.
    ///
    /// # Errors
    /// The request is neither queued nor answered. The caller must try it again, or [refuse](Self::refuse) it.
    pub(super) fn admit(
        &mut self,
        requester: Requester,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
        attempt: &mut Attempt,
        lines: &Lines,
    ) -> Result<(), NotAdmitted> {
        let connection = requester.connection;

        // Form and user. They precede the route, so that a user without permission learns of no shard or leader.
        let valid = self.validate(parsed, attempt.path)?;
        let ValidRequest { request, class, kind, group } = valid;
        self.authorize(connection, request, parsed.total_bytes, attempt)?;

        // This belongs to the order below. It is computed here because `replica` borrows a part of `self`.
        let is_behind = self.is_behind_earlier(connection, valid, attempt.scripts_before, lines);

        // Route and role. They precede order and load: a client that is asked to retry would not learn the leader.
        let Some(replica) = self.groups.get_mut(group) else { return Err(self.redirect(group).into()) };
        if self.stopping {
            let speaks_redis = self.io.clients.speaks_redis(connection);
            return Err(stopping_outcome(self.settings, replica, speaks_redis).into());
        }
        check_role(replica, valid, self.settings, self.io)?;
        check_members_understand(valid, self.io)?;

        // Order.
        if is_behind {
            return Err(Wait::Order(group).into());
        }
        // The replica would refuse this read. A native client repeats it, but a Redis pipeline would lose its order.
        if class == RequestClass::Read && awaits_first_commit(replica) && self.io.clients.speaks_redis(connection) {
            return Err(Wait::Leader.into());
        }

        // Load. A repeated request takes the place of one that has passed this check already.
        let is_write = class == RequestClass::Write;
        let demand = Demand { is_write, has_commands: is_write && request.has_commands() };
        if !attempt.is_repeated {
            check_load(replica, demand, self.buffers, lines, self.settings, self.io)?;
        }
        self.io.metrics.waiting.observe(replica.waiting() as u64 + 1);

        match class {
            RequestClass::Write => {
                // Capacity. The *credit* is the bytes that all voters can take in this tick, whatever the writes do.
                // A write needs the full check of memory and disk only once the earlier ones have used the credit up.
                if !self.io.capacity.has_credit(backlog_bytes(replica)) {
                    check_capacity(request, requester, replica, self.settings, self.io)?;
                }

                // The proposal shares the receive buffer, so the request is not copied before it goes into the log.
                let start = parsed.head.as_ptr().addr() - buffer.filled().as_ptr().addr();
                let length = parsed.head.len();
                let proposal = Proposal::new(Rc::clone(buffer), start, length, requester, attempt.arrived_us);
                let cost_bytes = queue_write(proposal, demand.has_commands, replica);

                self.io.capacity.note_admitted(length as u64 + cost_bytes);
                self.admitted_writes += 1;
                offer_to_samples(requester, valid, parsed, cost_bytes as usize, self.io);
            }
            RequestClass::Read => {
                // This comes first, because a read may be answered at once.
                offer_to_samples(requester, valid, parsed, read_cost_bytes(request, replica), self.io);

                self.io.rounds.note(RoundEvent::Read, self.io.now_us);
                replica.read_server(self.io).take(request, parsed.head, requester);
            }
            RequestClass::OpenSession => {
                // A secured cluster derives the session's id from a random salt, so that nobody can guess it.
                let salt = self.settings.security.random.map_or(0, |random| random());
                replica.writes.push(session_proposal(group, salt, requester, self.io));
            }
        }

        // One request carries the effects of many scripts, so those are counted when they end (`script_runs.rs`).
        if let Some(kind) = kind.filter(|_| connection != ConnectionId::SCRIPTS) {
            self.io.metrics.group_requests.count(group, kind);
        }
        Ok(())
    }

    /// Hands an early read to its group, which confirms it. The front end has made the checks (`redis/early.rs`).
    #[inline]
    pub(super) fn admit_early(&mut self, requester: Requester, group: GroupId) {
        let replica = self.groups.get_mut(group).expect("the read has just been answered from this replica");
        self.io.metrics.waiting.observe(replica.waiting() as u64 + 1);
        self.io.rounds.note(RoundEvent::Read, self.io.now_us);
        replica.read_server(self.io).take_early(requester);
        self.io.metrics.group_requests.count(group, RequestKind::Read);
    }

    /// Answers a request that is not admitted and does not wait. Its bytes, `request`, serve only the metrics.
    pub(super) fn refuse(&mut self, requester: Requester, request: &[u8], refusal: NotAdmitted) {
        let NotAdmitted { reason, outcome, .. } = refusal;
        if let Some(reason) = reason {
            self.count_rejected(request, reason);
        }

        // If refusals came at once, a user beyond the rate limit could keep the shard busy with them. A Redis command
        // has already waited until the next tick (`waiting.rs`).
        let position = no_position(0);
        if reason == Some(Rejection::Limited) && !self.io.clients.speaks_redis(requester.connection) {
            self.io.refuse_at_next_tick(requester, position, outcome);
        } else {
            self.io.refuse(requester, position, outcome);
        }
    }

    /// Answers the *held* reads whose connections have space again. Such a read was ready, but its client had not taken
    /// its earlier replies.
    pub(in crate::shard) fn answer_held(&mut self) {
        while let Some(HeldRead { group, requester, request, applied, arrived_us }) = self.io.clients.next_held() {
            // The replica may have been dropped and created anew. Its state may then be older than the read must see.
            if let Some(replica) = self.groups.get_mut(group)
                && replica.state.last_applied() >= applied
            {
                replica.read_server(self.io).resume(&request, requester, arrived_us);
            } else {
                let message = format!("this node no longer has a replica of group {group}; ask another node");
                self.io.refuse(requester, no_position(group.0), Outcome::Unavailable { message });
            }
        }
    }

    /// Checks the form of a request, and finds its class and its group.
    #[inline]
    fn validate<'b>(&self, parsed: &Frame<'b>, path: Path) -> Result<ValidRequest<'b>, NotAdmitted> {
        let request = wire::view_request(parsed.head).map_err(bad_request)?;
        let limits = self.settings.limits.client();
        let class = wire::validate_request(request, &limits).map_err(bad_request)?;

        // The request that is made of a Redis command has not passed the parser of frames. It can be longer than the
        // command, and too long for a record of the log.
        let bytes = parsed.total_bytes;
        let bytes_max = limits.frame_bytes_max;
        if bytes > bytes_max {
            let message = format!("the request has {bytes} bytes, at most {bytes_max} are allowed: split it");
            return Err(bad_request(message).into());
        }

        // From key to slot to group. This fails if the keys belong to different groups.
        let group = GroupId(wire::group_of_request(request, self.settings.groups).map_err(bad_request)?);
        if request.operations().any(|operation| is_reserved(&operation)) {
            return Err(Outcome::BadRequest { message: String::from(RESERVED_MESSAGE) }.into());
        }

        let kind = match class {
            RequestClass::Read => Some(RequestKind::Read),
            RequestClass::Write => Some(RequestKind::Write),
            RequestClass::OpenSession => None,
        };
        let is_logged_read = path == Path::Log && class == RequestClass::Read;
        let class = if is_logged_read { RequestClass::Write } else { class };
        Ok(ValidRequest { request, class, kind, group })
    }

    /// Checks the permissions and the session of the connection's user, and charges the request to the user's rate
    /// limits. A write is not checked again after its admission: the log holds only authorized requests.
    #[inline]
    fn authorize(
        &mut self,
        connection: ConnectionId,
        request: &ArchivedRequest,
        bytes: usize,
        attempt: &mut Attempt,
    ) -> Result<(), NotAdmitted> {
        let now_us = self.io.now_us;

        // Permissions are checked at every try, because the user may lose them while the request waits.
        if let Err(outcome) = self.io.clients.check(connection, request.operations()) {
            // Only a lack of permission goes into the audit log. `Unavailable` may be the node's own trouble.
            if let Outcome::BadRequest { message } = &outcome {
                self.io.clients.note_denied(connection, "request", message, now_us);
            }
            return Err(NotAdmitted { reason: Some(Rejection::Denied), outcome, wait: None });
        }

        // A request is charged once, however often it is tried.
        if !attempt.is_charged {
            if let Err(wait_us) = self.io.clients.take(connection, request.operations().len(), bytes, now_us) {
                let outcome = Outcome::Overloaded { retry_after_us: wait_us };
                return Err(NotAdmitted { reason: Some(Rejection::Limited), outcome, wait: Some(Wait::RateLimit) });
            }
            attempt.is_charged = true;
        }

        // Such a session predates access control, and another user could pose as its owner.
        if self.is_access_enforced && can_be_guessed(request.client.to_native()) {
            return Err(Outcome::SessionExpired.into());
        }
        Ok(())
    }

    /// Whether a request would overtake an earlier request of its connection, or a script that must go first.
    #[inline]
    fn is_behind_earlier(
        &self,
        connection: ConnectionId,
        valid: ValidRequest<'_>,
        scripts_before: u64,
        lines: &Lines,
    ) -> bool {
        // Only a native connection needs this. A Redis connection starts no command while an earlier one waits.
        if valid.class == RequestClass::Write && lines.has_native(connection, valid.group) {
            return true;
        }

        // The request that carries the writes of a script must not wait for that script.
        connection != ConnectionId::SCRIPTS && self.is_behind_script(valid, scripts_before)
    }

    /// Whether a request must wait for a script that *guards* its slot. A pipelined script does so until it has ended,
    /// so that it sees nothing that arrived after it (`lanes.rs`). Only the first `scripts_before` scripts count,
    /// because they arrived before the request.
    #[inline]
    fn is_behind_script(&self, valid: ValidRequest<'_>, scripts_before: u64) -> bool {
        if self.lanes.is_empty() {
            return false;
        }

        // A stale read need not see the script's writes.
        let is_write = valid.class == RequestClass::Write;
        if !is_write && valid.request.consistency.to_native() == Consistency::Stale {
            return false;
        }

        valid.request.operations().any(|operation| match operation {
            // A command on a whole group, such as `FLUSHALL`, names no keys. So any guard holds it up if it writes.
            OperationRef::Command { group: Some(_), .. } => is_write && self.lanes.guards_any(scripts_before),
            _ => operation.keys().any(|key| self.lanes.guards(slots::slot(key), scripts_before)),
        })
    }

    /// Says where to ask for a group that has no replica in this shard.
    fn redirect(&mut self, group: GroupId) -> Outcome {
        // The shard is the right one, but the replicas are on other nodes.
        if self.groups.lives_here(group) {
            let leader = self.leaders.hint(group, self.settings, self.groups);
            return Outcome::NotLeader { group: group.0, leader };
        }

        // The group belongs to another shard, so send the client to that shard of this node.
        self.io.counters.moved += 1;
        let shard = slots::shard_of_group(group.0, self.settings.shards);
        let own_node = self.settings.topology.node(self.settings.node);
        let address = own_node.and_then(|node| node.addresses.get(usize::from(shard))).cloned().unwrap_or_default();
        Outcome::Moved { group: group.0, node: self.settings.node.0, shard, address }
    }

    /// Counts a rejected request for the shard, and for its group if that has a replica here.
    fn count_rejected(&mut self, request: &[u8], reason: Rejection) {
        if reason == Rejection::Overloaded {
            self.io.counters.overloaded += 1;
        }
        self.io.metrics.tally.reject(reason);

        // A malformed request may have no group.
        if let Ok(request) = wire::view_request(request)
            && let Ok(group) = wire::group_of_request(request, self.settings.groups)
            && let Some(replica) = self.groups.get_mut(GroupId(group))
        {
            replica.stats.count_rejected(reason);
        }
    }
}

// Form.

/// Whether an operation addresses one of the keys in which the cluster stores its own data.
#[inline]
pub(in crate::shard) fn is_reserved(operation: &OperationRef<'_>) -> bool {
    match operation {
        // A range that merely spans reserved keys skips them. `LEADER_CHECK` is an empty range, which every client may
        // read to find out whether a node leads.
        OperationRef::Range { start, end, .. } => start.starts_with(RESERVED) && (*start, *end) != LEADER_CHECK,
        _ => operation.keys().any(|key| key.starts_with(RESERVED)),
    }
}

fn bad_request(error: impl std::fmt::Display) -> Outcome {
    Outcome::BadRequest { message: error.to_string() }
}

/// The position in a reply for which nothing was applied or read.
fn no_position(group: u32) -> Position {
    Position { group, index: 0, position: u32::MAX }
}

// Role.

/// The refusal of a stopping node. It redirects the client to the next leader as soon as that is known.
fn stopping_outcome(settings: &ShardSettings, replica: &Group, speaks_redis: bool) -> Outcome {
    let group = replica.id().0;
    if let Some(leader) = replica.core().leader()
        && leader != settings.node
    {
        return Outcome::NotLeader { group, leader: Some(leader.0) };
    }

    // For a Redis client, `NotLeader` holds the reply back until it can name the next leader (`redis/redirects.rs`).
    let expects_other_leader = !replica.is_leader() || replica.core().transfer_target().is_some();
    if speaks_redis && expects_other_leader {
        return Outcome::NotLeader { group, leader: None };
    }

    Outcome::Unavailable { message: String::from("this node is stopping; ask another node") }
}

/// Refuses a request that needs the leader, unless this replica leads. Any replica serves follower and stale reads.
#[inline]
fn check_role(replica: &Group, valid: ValidRequest<'_>, settings: &ShardSettings, io: &Io) -> Result<(), Outcome> {
    let consistency = valid.request.consistency.to_native();
    let needs_leader =
        valid.class != RequestClass::Read || matches!(consistency, Consistency::Linearizable | Consistency::Lease);
    if needs_leader && !replica.is_leader() {
        return Err(not_leader_outcome(replica, settings, io));
    }
    Ok(())
}

/// The refusal of a replica that does not lead.
#[cold]
fn not_leader_outcome(replica: &Group, settings: &ShardSettings, io: &Io) -> Outcome {
    let leader = replica.core().leader();

    // If no leader is known and the disk is full, name that as the likely cause.
    if leader.is_none() && is_too_full_to_lead(io) {
        return Outcome::Unavailable { message: too_full_to_lead(settings.node) };
    }

    Outcome::NotLeader { group: replica.id().0, leader: leader.map(|node| node.0) }
}

/// Whether the log waits for disk space, or has stayed too full for this shard to lead.
fn is_too_full_to_lead(io: &Io) -> bool {
    io.storage.wal.waits_for_space() || (io.capacity.limits().is_log_stuck && !io.storage.has_space_to_lead())
}

/// Refuses a write with a command that a member's release may not know. Every replica has to execute what is logged.
#[inline]
fn check_members_understand(valid: ValidRequest<'_>, io: &Io) -> Result<(), Outcome> {
    if valid.class != RequestClass::Write {
        return Ok(());
    }

    // Every member speaks at least `PROTOCOL_VERSION_BEFORE`.
    let needed_version = valid.request.since();
    if needed_version > PROTOCOL_VERSION_BEFORE && !io.peers.cluster_protocol.all_understand(needed_version) {
        let message =
            String::from("a member may run an older release, which does not know this command: upgrade it first");
        return Err(Outcome::Unavailable { message });
    }
    Ok(())
}

// Order.

/// Whether a replica leads, but cannot take reads before an entry of its term is committed (thesis 6.4).
#[inline]
fn awaits_first_commit(replica: &Group) -> bool {
    let core = replica.core();
    replica.is_leader() && !replica.has_taken_over() && core.term_at(core.commit_index()) != Some(core.term())
}

// Load.

/// Makes a request wait while its group is overloaded.
///
/// A resource also counts as exhausted while earlier requests stand in line for it. Otherwise new requests could take
/// whatever becomes free, and the line would never move.
///
/// | exhausted | who waits | who passes |
/// |---|---|---|
/// | the group's queue | all requests | nobody |
/// | the time to apply commands | writes with commands | all others |
/// | the shard's receive buffers | writes | reads and new sessions; a write to a group without open requests or a line |
///
/// A repeated request of a script skips this function, so it always passes.
#[inline]
fn check_load(
    replica: &Group,
    demand: Demand,
    buffers: &RequestBuffers,
    lines: &Lines,
    settings: &ShardSettings,
    io: &Io,
) -> Result<(), Wait> {
    let group = replica.id();
    let has_line = |lack| lines.has(Wait::Load(group, lack));

    // The requests that wait for their replies, and a place that the leader may have reserved to delete the key of an
    // expired lease.
    let open_requests = replica.waiting() + usize::from(replica.writes.has_reserved_slot);

    // All groups share the buffers. A group without open requests refers to none, so it still takes a write, unless
    // earlier writes stand in line for buffers.
    let lacks_buffers = || open_requests > 0 && buffers.held_bytes() > io.capacity.buffer_bytes_max();

    let lack = if has_line(Lack::Queue) {
        Some(Lack::Queue)
    } else if demand.has_commands && (replica.writes.are_costly() || has_line(Lack::Time)) {
        Some(Lack::Time)
    } else if demand.is_write && (lacks_buffers() || has_line(Lack::Buffers)) {
        Some(Lack::Buffers)
    } else {
        None
    };

    // The request also waits if the group has `proposals_max` open requests. Then nothing else need be lacking.
    if rules::is_overloaded(open_requests, settings.live.proposals_max, lack.is_some()) {
        return Err(Wait::Load(group, lack.unwrap_or(Lack::Queue)));
    }
    Ok(())
}

// Capacity.

/// The bytes of the entries that a new leader has yet to apply. Its free memory may be that much less than was
/// measured.
#[inline]
fn backlog_bytes(replica: &Group) -> u64 {
    if replica.has_taken_over() { 0 } else { replica.core().bytes_after(replica.state.last_applied()) }
}

/// Stops a write that the memory of a voter, the disks of a majority or the log cannot take. The write waits if the
/// shortage is brief, and is refused otherwise.
#[cold]
fn check_capacity(
    request: &ArchivedRequest,
    requester: Requester,
    replica: &Group,
    settings: &ShardSettings,
    io: &mut Io,
) -> Result<(), NotAdmitted> {
    let growth = replica.state.machine().growth(request);
    let voters = replica.core().membership().voters();
    let health_reports = voters.iter().filter_map(|node| Some((*node, io.peers.table.health(*node)?)));
    let shortage =
        match io.capacity.check(growth, settings.node, spare_voters(voters, settings, &io.peers), health_reports) {
            Ok(()) if replica.has_taken_over() => return Ok(()),
            // Until a new leader has applied its backlog, its state cannot show how much a write adds, so the write waits.
            Ok(()) => Shortage::Brief,
            Err(shortage) => shortage,
        };

    let unavailable = |reason, message| NotAdmitted { reason, outcome: Outcome::Unavailable { message }, wait: None };
    match shortage {
        Shortage::Brief => Err(Wait::Load(replica.id(), Lack::Space).into()),
        Shortage::Memory(message) => {
            io.counters.out_of_memory += 1;
            Err(unavailable(None, message))
        }
        Shortage::OwnDisk => {
            let message = own_disk_message(requester.connection, settings.node, io);
            Err(unavailable(Some(Rejection::DiskFull), message))
        }
        Shortage::PeerDisk(NodeId(node)) => {
            let message =
                format!("{} (here not its own, but that of node {node}, which a majority needs)", wire::DISK_FULL);
            Err(unavailable(Some(Rejection::DiskFull), message))
        }
    }
}

/// How many voters with a full disk a commit can do without, beside those that are absent or stalled.
///
/// A full voter that every commit needs must not be given more data. It would lose the space for its next snapshot, and
/// could then not even take deletes.
fn spare_voters(voters: &[NodeId], settings: &ShardSettings, peers: &Peers) -> usize {
    let is_missing = |node: &&NodeId| match peers.table.health(**node) {
        Some(report) if report.free_space_bytes <= 0 => false, // it counts as full
        _ => peers.table.verdict(**node).counts == Counts::No,
    };

    let missing = voters.iter().filter(|node| **node != settings.node).filter(is_missing).count();
    (voters.len().saturating_sub(1) / 2).saturating_sub(missing)
}

/// The message for a write that the disk of this node cannot take.
fn own_disk_message(connection: ConnectionId, NodeId(node): NodeId, io: &Io) -> String {
    let detail = if io.capacity.limits().is_held_by_backup {
        format!(" (node {node}, where a backup still reads a snapshot whose space the next one needs)")
    } else if io.clients.speaks_redis(connection) {
        format!(" (node {node})")
    } else {
        // Native clients of older releases match the whole text, and newer ones add the node themselves.
        String::new()
    };
    format!("{}{detail}", wire::DISK_FULL)
}

// Into the queue.

/// Queues a write. Returns the bytes that its commands may scan or write, in addition to the size of the request.
#[inline]
fn queue_write(proposal: Proposal, has_commands: bool, replica: &mut Group) -> u64 {
    let cost_before = replica.writes.cost_bytes();
    if has_commands {
        replica.writes.push_commands(proposal, replica.state.machine());
    } else {
        replica.writes.push(proposal);
    }
    replica.writes.cost_bytes() - cost_before
}

/// The bytes that a read may scan or return, as far as that is known before it runs.
#[inline]
fn read_cost_bytes(request: &ArchivedRequest, replica: &Group) -> usize {
    let cost_of = |operation| match operation {
        OperationRef::Range { .. } | OperationRef::Command { group: Some(_), .. } => COSTLY_BYTES,
        OperationRef::Command { .. } => replica.state.machine().cost_of(&operation),
        _ => 0,
    };
    request.operations().map(as_meant).map(cost_of).sum()
}

/// Lets `metrics/traffic` follow an admitted request, if that picks it.
#[inline]
fn offer_to_samples(requester: Requester, valid: ValidRequest<'_>, parsed: &Frame<'_>, cost_bytes: usize, io: &mut Io) {
    if let Some(pick) = io.clients.traffic.pick(parsed.head.len() + cost_bytes, io.now_us)
        && let Some(kind) = valid.kind
    {
        io.clients.follow(requester, pick, valid.request.operations(), kind, parsed.tail);
    }
}

/// Builds the proposal that opens a session. The leader encodes it anew with the salt, so only the group comes from the
/// client (`opening.rs`).
fn session_proposal(group: GroupId, salt: u64, requester: Requester, io: &Io) -> Proposal {
    let mut bytes = Vec::new();
    append_open_session(group.0, salt, &mut bytes);

    let mut buffer = ReceiveBuffer::new();
    buffer.extend(&bytes);
    let arrived_us = io.rounds.unread_since_us(io.now_us);
    Proposal::new(Rc::new(buffer), 0, bytes.len(), requester, arrived_us)
}
