//! Admits a client's request to its group: validation, routing and bounds.
//!
//! Data path 2/9 and 3/9.
//! Invariants: a request that exceeds a bound changes nothing: it is refused, or waits (`waiting.rs`).
//! All keys of a request belong to one group.
//! A request for a group of another shard gets `Moved` with the address to use.
//! Values are not inspected.

use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::Frame;
use ringraft_net::keys::LEADER_CHECK;
use ringraft_net::slots;
use ringraft_net::wire::{
    self, ArchivedRequest, Consistency, OperationRef, Outcome, PROTOCOL_VERSION_BEFORE, Position, RequestClass,
};
use ringraft_raft::{GroupId, NodeId};
use ringraft_wal::Disk;

use super::buffers::RequestBuffers;
use super::lanes::Lanes;
use super::lines::{Lack, Lines, Wait};
use crate::capacity::{Shortage, too_full_to_lead};
use crate::group::Group;
use crate::group::writes::Proposal;
use crate::metrics::record::Rejection;
use crate::opening::{append_open_session, can_be_guessed};
use crate::ports::clients::{ConnectionId, HeldRead, Path, Requester};
use crate::ports::io::{Io, RETRY_AFTER_US};
use crate::rounds::RoundEvent;
use crate::shard::control::{Control, Leaders};
use crate::shard::groups::Groups;
use crate::shard::port::ShardPort;
use crate::shard::rules;
use crate::shard::settings::ShardSettings;
use crate::state_machine::RESERVED;

/// The admission state of a request, which is kept from one attempt to the next.
pub(super) struct Attempt {
    /// With [`Path::Log`], even a read goes into an entry, so that it is answered after the preceding writes.
    pub(super) path: Path,
    pub(super) arrived_us: u64,
    /// The number of scripts that had entered their lanes before the first try.
    pub(super) scripts_before: u64,
    /// The request already counts against its user's rate limit.
    pub(super) is_charged: bool,
    /// The request replaces one that was admitted before.
    pub(super) is_repeated: bool,
}

/// The parts of a shard that are needed to admit requests to their groups.
pub(in crate::shard) struct Admission<'a, D: Disk> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) io: &'a mut Io<D>,
    pub(super) ticks: u64,
    pub(super) buffers: &'a mut RequestBuffers,
    pub(super) lanes: &'a mut Lanes,
    /// The number of writes admitted since this `Admission` was created.
    pub(super) admitted_writes: usize,
    stopping: bool,
    leaders: &'a Leaders,
    /// Whether access control is enforced.
    is_enforced: bool,
}

impl<'a, D: Disk> Admission<'a, D> {
    #[inline]
    pub(in crate::shard) fn new(
        shard: ShardPort<'a, D>,
        buffers: &'a mut RequestBuffers,
        lanes: &'a mut Lanes,
        control: &'a Control,
    ) -> Self {
        let ShardPort { settings, groups, io, ticks, stopping } = shard;
        let (leaders, is_enforced) = (&control.leaders, control.users.access.is_enforced());
        Self { settings, groups, io, ticks, buffers, lanes, admitted_writes: 0, stopping, leaders, is_enforced }
    }

    /// The state of a request that arrives now.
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

    /// Answers a request that is not admitted and does not wait.
    pub(super) fn refuse(&mut self, requester: Requester, request: &[u8], refusal: NotAdmitted) {
        let NotAdmitted { reason, outcome, .. } = refusal;
        let position = Position { group: 0, index: 0, position: u32::MAX };
        self.io.counters.overloaded += u64::from(matches!(reason, Some(Rejection::Overloaded)));
        self.note_rejected(request, reason);
        if matches!(reason, Some(Rejection::Limited)) && !self.io.clients.speaks_redis(requester.connection) {
            self.io.refuse_at_next_tick(requester, position, outcome);
        } else {
            self.io.refuse(requester, position, outcome);
        }
    }

    /// Queues a request in its group, if it is valid, authorized and at the right replica, need not wait for an earlier
    /// request, and fits within the limits.
    pub(super) fn admit(
        &mut self,
        requester: Requester,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
        attempt: &mut Attempt,
        lines: &Lines,
    ) -> Result<(), NotAdmitted> {
        let connection = requester.connection;
        let (request, class, group) = self.validate(parsed, attempt.path)?;
        self.allow(connection, request, parsed.total_bytes, attempt)?; // before revealing anything about groups
        let is_write = class == RequestClass::Write;
        let is_behind = is_write && lines.has_native(connection, group)
            || connection != ConnectionId::SCRIPTS && self.follows_script(request, is_write, attempt.scripts_before);
        let Some(replica) = self.groups.get_mut(group) else { return Err(self.elsewhere(group).into()) };
        if self.stopping {
            return Err(stopping_outcome(self.settings, replica, self.io.clients.speaks_redis(connection)).into());
        }
        check_role(replica, request, class, self.settings, self.io)?;
        if is_behind {
            return Err(Wait::Order(group).into());
        }
        if class == RequestClass::Read && is_new_leader(replica) && self.io.clients.speaks_redis(connection) {
            return Err(Wait::Leader.into());
        }
        let is_command = is_write && request.has_commands();
        let is_crowded = is_write
            && (self.buffers.held_bytes() > self.io.capacity.buffer_bytes_max()
                || lines.has(Wait::Load(group, Lack::Buffers)));
        if !attempt.is_repeated {
            check_load(replica, is_command, is_crowded, lines, self.settings)?;
        }
        self.io.metrics.waiting.observe(replica.waiting() as u64 + 1);
        match class {
            RequestClass::Read => {
                self.io.rounds.note(RoundEvent::Read, self.io.now_us);
                match attempt.path {
                    Path::Early => replica.read_server(self.io).take_early(parsed.head, requester),
                    _ => replica.read_server(self.io).take(request, parsed.head, requester),
                }
            }
            RequestClass::OpenSession => {
                let random = self.settings.security.random;
                replica.writes.push(open_session(group, random.map_or(0, |random| random()), requester, self.io));
            }
            RequestClass::Write => {
                if !self.io.capacity.has_credit(backlog_bytes(replica)) {
                    check_capacity(request, requester, replica, self.settings, self.io)?;
                }
                let start = parsed.head.as_ptr().addr() - buffer.filled().as_ptr().addr();
                let proposal =
                    Proposal::new(Rc::clone(buffer), start, parsed.head.len(), requester, attempt.arrived_us);
                self.admitted_writes += 1;
                self.io.capacity.note_admitted(parsed.head.len() as u64 + queue(proposal, is_command, replica));
            }
        }
        Ok(())
    }

    /// Whether a request must wait for a script that *guards* its slot (`lanes.rs`). Only the first `scripts_before`
    /// scripts count, because they arrived before the request.
    #[inline]
    fn follows_script(&self, request: &ArchivedRequest, is_write: bool, scripts_before: u64) -> bool {
        if self.lanes.is_empty() || !is_write && request.consistency.to_native() == Consistency::Stale {
            return false;
        }
        request.operations().any(|operation| match operation {
            OperationRef::Command { group: Some(_), .. } => is_write && self.lanes.guards_any(scripts_before),
            _ => operation.keys().any(|key| self.lanes.guards(slots::slot(key), scripts_before)),
        })
    }

    /// Validates a request against the limits, and returns it with its class and its group.
    #[inline]
    fn validate<'b>(
        &self,
        parsed: &Frame<'b>,
        path: Path,
    ) -> Result<(&'b ArchivedRequest, RequestClass, GroupId), NotAdmitted> {
        let request = wire::view_request(parsed.head).map_err(bad_request)?;
        let limits = self.settings.limits.client();
        let class = wire::validate_request(request, &limits).map_err(bad_request)?;
        let (bytes, bytes_max) = (parsed.total_bytes, limits.frame_bytes_max);
        if bytes > bytes_max {
            let message = format!("the request has {bytes} bytes, at most {bytes_max} are allowed: split it");
            return Err(bad_request(message).into());
        }
        let group = GroupId(wire::group_of_request(request, self.settings.groups).map_err(bad_request)?);
        if request.operations().any(|operation| is_reserved(&operation)) {
            return Err(Outcome::BadRequest { message: String::from(RESERVED_MESSAGE) }.into());
        }
        let is_logged = path == Path::Log && class == RequestClass::Read;
        Ok((request, if is_logged { RequestClass::Write } else { class }, group))
    }

    /// Checks the permissions, rate limits and session of the connection's user. There is no later check: the log holds only
    /// authorized requests.
    #[inline]
    fn allow(
        &mut self,
        connection: ConnectionId,
        request: &ArchivedRequest,
        bytes: usize,
        attempt: &mut Attempt,
    ) -> Result<(), NotAdmitted> {
        let now_us = self.io.now_us;
        let denied = self.io.clients.check(connection, request.operations());
        if let Err(outcome) = denied {
            if let Outcome::BadRequest { message } = &outcome {
                self.io.clients.note_denied(connection, "request", message, now_us);
            }
            return Err(NotAdmitted { reason: Some(Rejection::Denied), outcome, wait: None });
        }
        if !attempt.is_charged {
            let taken = self.io.clients.take(connection, request.operations().len(), bytes, now_us);
            taken.map_err(|wait_us| NotAdmitted {
                reason: Some(Rejection::Limited),
                outcome: Outcome::Overloaded { retry_after_us: wait_us },
                wait: Some(Wait::RateLimit),
            })?;
            attempt.is_charged = true;
        }
        if self.is_enforced && can_be_guessed(request.client.to_native()) {
            return Err(Outcome::SessionExpired.into()); // the session predates access control
        }
        Ok(())
    }

    /// Answers held reads whose connections have space again.
    pub(in crate::shard) fn answer_held(&mut self) {
        while let Some(HeldRead { group, requester, request, applied, arrived_us }) = self.io.clients.next_held() {
            match self.groups.get_mut(group) {
                Some(replica) if replica.state.last_applied() >= applied => {
                    replica.read_server(self.io).resume(&request, requester, arrived_us);
                }
                _ => {
                    let message = format!("this node no longer has a replica of group {group}; ask another node");
                    let position = Position { group: group.0, index: 0, position: u32::MAX };
                    self.io.refuse(requester, position, Outcome::Unavailable { message });
                }
            }
        }
    }

    /// Counts a rejected request for the shard, and for its group if that has a replica here.
    fn note_rejected(&mut self, request: &[u8], reason: Option<Rejection>) {
        let Some(reason) = reason else { return };
        self.io.metrics.tally.reject(reason);
        let request = wire::view_request(request).ok();
        let group = request.and_then(|request| wire::group_of_request(request, self.settings.groups).ok());
        if let Some(replica) = group.and_then(|group| self.groups.get_mut(GroupId(group))) {
            replica.stats.count_rejected(reason);
        }
    }

    /// Where to ask for a group that has no replica in this shard.
    fn elsewhere(&mut self, group: GroupId) -> Outcome {
        if self.groups.lives_here(group) {
            return Outcome::NotLeader { group: group.0, leader: self.leaders.hint(group, self.settings, self.groups) };
        }
        self.io.counters.moved += 1;
        let shard = slots::shard_of_group(group.0, self.settings.shards);
        let own = self.settings.topology.node(self.settings.node);
        let address = own.and_then(|node| node.addresses.get(usize::from(shard))).cloned().unwrap_or_default();
        Outcome::Moved { group: group.0, node: self.settings.node.0, shard, address }
    }
}

/// Refuses a request that this replica cannot serve: it does not lead, or a member's release does not know the command.
#[inline]
fn check_role<D: Disk>(
    replica: &Group,
    request: &ArchivedRequest,
    class: RequestClass,
    settings: &ShardSettings,
    io: &Io<D>,
) -> Result<(), Outcome> {
    let consistency = request.consistency.to_native();
    let asks_leader =
        class != RequestClass::Read || matches!(consistency, Consistency::Linearizable | Consistency::Lease);
    if asks_leader && !replica.is_leader() {
        // Redirect even if the queue is full: a client that is asked to retry would not learn the leader.
        return Err(not_leader(replica, settings, io));
    }
    let is_unknown = |since| since > PROTOCOL_VERSION_BEFORE && !io.peers.all_understand(since);
    if class == RequestClass::Write && is_unknown(request.since()) {
        let message =
            String::from("a member may run an older release, which does not know this command: upgrade it first");
        return Err(Outcome::Unavailable { message });
    }
    Ok(())
}

/// Whether a replica leads, but cannot take reads before an entry of its term is committed (thesis 6.4).
#[inline]
fn is_new_leader(replica: &Group) -> bool {
    let core = replica.core();
    replica.is_leader() && !replica.has_taken_over() && core.term_at(core.commit_index()) != Some(core.term())
}

/// Makes a request wait while its group is overloaded, or earlier requests wait for a resource that it needs.
/// `is_crowded` says that the request is a write, and the buffers of the pending writes are full.
#[inline]
fn check_load(
    replica: &Group,
    is_command: bool,
    is_crowded: bool,
    lines: &Lines,
    settings: &ShardSettings,
) -> Result<(), Wait> {
    let wait_for = |lack| Wait::Load(replica.id(), lack);
    let waiting = replica.waiting() + usize::from(replica.writes.has_reserved_slot);
    let lack = if lines.has(wait_for(Lack::Queue)) {
        Some(Lack::Queue)
    } else if is_command && (replica.writes.are_costly() || lines.has(wait_for(Lack::Time))) {
        Some(Lack::Time)
    } else if is_crowded && (waiting > 0 || lines.has(wait_for(Lack::Buffers))) {
        Some(Lack::Buffers)
    } else {
        None
    };
    if rules::is_overloaded(waiting, settings.live.proposals_max, lack.is_some()) {
        return Err(wait_for(lack.unwrap_or(Lack::Queue)));
    }
    Ok(())
}

/// The bytes of the entries that a new leader has yet to apply. Its free memory may be that much less than was
/// measured.
#[inline]
fn backlog_bytes(replica: &Group) -> u64 {
    if replica.has_taken_over() { 0 } else { replica.core().bytes_after(replica.state.last_applied()) }
}

/// Queues a write. Returns how many bytes its commands may write in addition to the size of the request.
#[inline]
fn queue(proposal: Proposal, is_command: bool, replica: &mut Group) -> u64 {
    let cost_before = replica.writes.cost_bytes();
    if is_command {
        replica.writes.push_commands(proposal, replica.state.machine());
    } else {
        replica.writes.push(proposal);
    }
    replica.writes.cost_bytes() - cost_before
}

/// Refuses a write that the memory of a voter, the disks of a majority or the log cannot take.
#[cold]
fn check_capacity<D: Disk>(
    request: &ArchivedRequest,
    requester: Requester,
    replica: &mut Group,
    settings: &ShardSettings,
    io: &mut Io<D>,
) -> Result<(), NotAdmitted> {
    let (growth, voters) = (replica.state.machine().growth(request), replica.core().membership().voters());
    let others = voters.iter().filter_map(|node| Some((*node, io.peers.table.health(*node)?)));
    let checked = io.capacity.check(growth, settings.node, voters.len(), others);
    // Until a new leader has applied its backlog, its state cannot show how much a write adds, so the write waits.
    let (reason, message) = match checked.and(replica.has_taken_over().then_some(()).ok_or(Shortage::Brief)) {
        Ok(()) => return Ok(()),
        Err(Shortage::Brief) => {
            if !io.capacity.health().is_fit && io.capacity.health().credit_bytes == 0 {
                replica.leadership.on_unfit();
            }
            return Err(Wait::Load(replica.id(), Lack::Space).into());
        }
        Err(Shortage::Memory(message)) => {
            io.counters.out_of_memory += 1;
            (None, message)
        }
        Err(Shortage::OwnDisk) => {
            replica.leadership.on_unfit();
            let NodeId(node) = settings.node;
            let detail = if io.capacity.limits().is_held_by_backup {
                format!(" (node {node}, where a backup still reads a snapshot whose space the next one needs)")
            } else if io.clients.speaks_redis(requester.connection) {
                format!(" (node {node})")
            } else {
                String::new() // clients of older releases match the whole text, and newer ones add the node themselves
            };
            (Some(Rejection::DiskFull), format!("{}{detail}", wire::DISK_FULL))
        }
        Err(Shortage::PeerDisk(NodeId(node))) => (
            Some(Rejection::DiskFull),
            format!("{} (here not its own, but that of node {node}, which a majority needs)", wire::DISK_FULL),
        ),
    };
    Err(NotAdmitted { reason, outcome: Outcome::Unavailable { message }, wait: None })
}

/// Builds the proposal that opens a session. Only the group comes from the client.
fn open_session<D: Disk>(group: GroupId, salt: u64, requester: Requester, io: &Io<D>) -> Proposal {
    let (mut bytes, mut buffer) = (Vec::new(), ReceiveBuffer::new());
    append_open_session(group.0, salt, &mut bytes);
    buffer.extend(&bytes);
    Proposal::new(Rc::new(buffer), 0, bytes.len(), requester, io.rounds.unread_since_us(io.now_us))
}

/// The refusal of a replica that does not lead. If no leader is known and the disk is full, it names that as the likely
/// cause.
#[cold]
fn not_leader<D: Disk>(replica: &Group, settings: &ShardSettings, io: &Io<D>) -> Outcome {
    match replica.core().leader() {
        None if io.storage.wal.waits_for_space()
            || io.capacity.limits().is_log_stuck && !io.storage.has_space_to_lead() =>
        {
            Outcome::Unavailable { message: too_full_to_lead(settings.node) }
        }
        leader => Outcome::NotLeader { group: replica.id().0, leader: leader.map(|node| node.0) },
    }
}

/// The refusal of a stopping node. It redirects the client to the next leader as soon as that is known.
fn stopping_outcome(settings: &ShardSettings, replica: &Group, speaks_redis: bool) -> Outcome {
    let expects_leader = !replica.is_leader() || replica.core().transfer_target().is_some();
    match replica.core().leader().filter(|leader| *leader != settings.node) {
        Some(leader) => Outcome::NotLeader { group: replica.id().0, leader: Some(leader.0) },
        None if speaks_redis && expects_leader => Outcome::NotLeader { group: replica.id().0, leader: None },
        None => Outcome::Unavailable { message: String::from("this node is stopping; ask another node") },
    }
}

/// The error message for a request on the cluster's reserved keys.
pub(in crate::shard) const RESERVED_MESSAGE: &str =
    "keys that begin with \\0ringraft/ are the cluster's own: choose another key";

/// Whether an operation addresses a reserved key. A range that merely spans reserved keys skips them.
#[inline]
fn is_reserved(operation: &OperationRef<'_>) -> bool {
    match operation {
        OperationRef::Range { start, end, .. } => start.starts_with(RESERVED) && (*start, *end) != LEADER_CHECK,
        _ => operation.keys().any(|key| key.starts_with(RESERVED)),
    }
}

/// Why a request is rejected, for the metrics and for the requester.
pub(super) struct NotAdmitted {
    reason: Option<Rejection>,
    outcome: Outcome,
    /// What the request could wait for instead.
    pub(super) wait: Option<Wait>,
}

impl NotAdmitted {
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

fn bad_request(error: impl std::fmt::Display) -> Outcome {
    Outcome::BadRequest { message: error.to_string() }
}
