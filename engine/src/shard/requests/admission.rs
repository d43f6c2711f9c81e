//! Admits a client's request to its group: validation, routing and bounds.
//!
//! Data path 2/9 and 3/9.
//! Invariants: a request that exceeds a bound is answered and changes nothing. All keys of a request belong to one
//! group. A request for a group of another shard gets `Moved` with the address to use.
//! Values are not inspected.

use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{Frame, FrameKind};
use ringraft_net::slots;
use ringraft_net::wire::{
    self, ArchivedRequest, Consistency, OperationRef, Outcome, PROTOCOL_VERSION_BEFORE, Position, RequestClass,
    RequestRef,
};
use ringraft_raft::{GroupId, NodeId};
use ringraft_wal::Disk;

use super::buffers::RequestBuffers;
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

/// Requests that the shard has encoded for a client, stored back to back.
#[derive(Default)]
pub(in crate::shard) struct RequestBatch {
    bytes: Vec<u8>,
    /// Each request's end offset, correlation and path.
    requests: Vec<(usize, u32, Path)>,
    /// Bytes of values that these requests scan.
    pub(in crate::shard) cost_bytes: u64,
    /// About the bytes of the replies to its early reads.
    pub(in crate::shard) early_bytes: usize,
    /// The groups that get a fence behind these requests.
    pub(in crate::shard) fences: Vec<GroupId>,
}

impl RequestBatch {
    /// Adds a request outside any session. `correlation` learns its length.
    pub(in crate::shard) fn push(
        &mut self,
        operations: &[OperationRef<'_>],
        consistency: Consistency,
        path: Path,
        correlation: impl FnOnce(usize) -> u32,
    ) {
        let start = self.bytes.len();
        if start == 0 {
            // A short pipeline then needs no reallocation.
            self.bytes.reserve(4 << 10);
            self.requests.reserve(32);
        }
        RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_to(&mut self.bytes);
        self.requests.push((self.bytes.len(), correlation(self.bytes.len() - start), path));
    }

    /// The most bytes that these requests can add to a value.
    pub(in crate::shard) fn open_bytes(&self) -> u64 {
        self.bytes.len() as u64 + self.cost_bytes
    }

    pub(in crate::shard) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }
}

/// The way of requests into their groups.
pub(in crate::shard) struct Admission<'a, D: Disk> {
    settings: &'a ShardSettings,
    groups: &'a mut Groups,
    io: &'a mut Io<D>,
    stopping: bool,
    buffers: &'a mut RequestBuffers,
    leaders: &'a Leaders,
    is_enforced: bool,
}

impl<'a, D: Disk> Admission<'a, D> {
    #[inline]
    pub(in crate::shard) fn new(
        shard: ShardPort<'a, D>,
        buffers: &'a mut RequestBuffers,
        control: &'a Control,
    ) -> Self {
        let ShardPort { settings, groups, io, stopping, .. } = shard;
        let (leaders, is_enforced) = (&control.leaders, control.users.access.is_enforced());
        Self { settings, groups, io, stopping, buffers, leaders, is_enforced }
    }

    /// Admits the requests of a batch. They share one buffer until they are in the log.
    pub(in crate::shard) fn submit(&mut self, connection: ConnectionId, batch: RequestBatch) {
        let mut buffer = self.buffers.take(&mut self.io.counters);
        Rc::get_mut(&mut buffer).expect("a spare buffer is not shared").extend(&batch.bytes);
        let mut start = 0;
        for (end, correlation, path) in batch.requests {
            let head = &buffer.filled()[start..end];
            let parsed = Frame { kind: FrameKind::Request, correlation, head, tail: &[], total_bytes: end - start };
            self.request(connection, &buffer, &parsed, path);
            start = end;
        }
        self.buffers.hold(buffer);
        for group in batch.fences {
            self.groups.get_mut(group).into_iter().for_each(Group::fence);
        }
    }

    /// Handles one client request. With [`Path::Log`], even a read goes into an entry, so that it is answered after the
    /// preceding writes.
    pub(in crate::shard) fn request(
        &mut self,
        connection: ConnectionId,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
        path: Path,
    ) {
        let requester = Requester { connection, correlation: parsed.correlation };
        if let Err(NotAdmitted { reason, outcome }) = self.admit(requester, buffer, parsed, path) {
            let position = Position { group: 0, index: 0, position: u32::MAX };
            self.note_rejected(parsed, reason);
            if let Some(Rejection::Limited) = reason {
                self.io.refuse_late(requester, position, outcome);
            } else {
                self.io.refuse(requester, position, outcome);
            }
        }
    }

    /// A request must be valid, allowed, at the right replica, and within its bounds. Then it is queued.
    fn admit(
        &mut self,
        requester: Requester,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
        path: Path,
    ) -> Result<(), NotAdmitted> {
        let (request, class, group) = self.validate(parsed, path)?;
        self.allow(requester, request, parsed.total_bytes)?; // before revealing anything about groups
        let Some(replica) = self.groups.get_mut(group) else { return Err(self.elsewhere(group).into()) };
        check_role(replica, request, class, self.stopping, self.settings, self.io)?;
        let is_command = class == RequestClass::Write && request.has_commands();
        let is_crowded =
            class == RequestClass::Write && self.buffers.held_bytes() > self.io.capacity.buffer_bytes_max();
        check_load(replica, is_command, is_crowded, self.settings, self.io)?;
        match class {
            RequestClass::Read => {
                self.io.rounds.note(RoundEvent::Read, self.io.now_us);
                match path {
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
                let arrived_us = self.io.rounds.unread_since_us(self.io.now_us);
                let proposal = Proposal::new(Rc::clone(buffer), start, parsed.head.len(), requester, arrived_us);
                self.io.capacity.note_admitted(parsed.head.len() as u64 + queue(proposal, is_command, replica));
            }
        }
        Ok(())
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
    fn allow(&mut self, requester: Requester, request: &ArchivedRequest, bytes: usize) -> Result<(), NotAdmitted> {
        let (connection, now_us) = (requester.connection, self.io.now_us);
        let denied = self.io.clients.check(connection, request.operations());
        if let Err(outcome) = denied {
            if let Outcome::BadRequest { message } = &outcome {
                self.io.clients.note_denied(connection, "request", message, now_us);
            }
            return Err(NotAdmitted { reason: Some(Rejection::Denied), outcome });
        }
        let taken = self.io.clients.take(connection, request.operations().len(), bytes, now_us);
        taken.map_err(|wait_us| NotAdmitted {
            reason: Some(Rejection::Limited),
            outcome: Outcome::Overloaded { retry_after_us: wait_us },
        })?;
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
    fn note_rejected(&mut self, parsed: &Frame<'_>, reason: Option<Rejection>) {
        let Some(reason) = reason else { return };
        self.io.metrics.tally.reject(reason);
        let request = wire::view_request(parsed.head).ok();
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

/// Refuses a request that this replica cannot serve: its node stops, it does not lead, or a member is too old for it.
#[inline]
fn check_role<D: Disk>(
    replica: &Group,
    request: &ArchivedRequest,
    class: RequestClass,
    stopping: bool,
    settings: &ShardSettings,
    io: &Io<D>,
) -> Result<(), Outcome> {
    if stopping {
        return Err(stopping_outcome(settings, replica));
    }
    let consistency = request.consistency.to_native();
    let asks_leader =
        class != RequestClass::Read || matches!(consistency, Consistency::Linearizable | Consistency::Lease);
    if asks_leader && !replica.is_leader() {
        // Redirect even if the queue is full: a client that is told to retry would not learn the leader.
        return Err(not_leader(replica, settings, io));
    }
    let is_unknown = |since| since > PROTOCOL_VERSION_BEFORE && !replica.all_understand(since, &io.peers);
    if class == RequestClass::Write && is_unknown(request.since()) {
        let message =
            String::from("a member may run an older release, which does not know this command: upgrade it first");
        return Err(Outcome::Unavailable { message });
    }
    Ok(())
}

/// Refuses a request while too many wait. `is_crowded`: the buffers of the waiting writes are full.
#[inline]
fn check_load<D: Disk>(
    replica: &Group,
    is_command: bool,
    is_crowded: bool,
    settings: &ShardSettings,
    io: &mut Io<D>,
) -> Result<(), Outcome> {
    let waiting = replica.waiting() + usize::from(replica.writes.has_reserved_place);
    io.metrics.waiting.observe(waiting as u64 + 1);
    let adds_to_costly_work = is_command && replica.writes.are_costly() || is_crowded && waiting > 0;
    if rules::is_overloaded(waiting, settings.live.proposals_max, adds_to_costly_work) {
        io.counters.overloaded += 1;
        return Err(Outcome::Overloaded { retry_after_us: RETRY_AFTER_US });
    }
    Ok(())
}

/// The entries that a leader still replays. It has that much less free memory than was measured.
#[inline]
fn backlog_bytes(replica: &Group) -> u64 {
    if replica.has_taken_over() { 0 } else { replica.core().bytes_after(replica.state.last_applied()) }
}

/// Queues a write. Returns the bytes that its commands may write beyond its own.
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
    // Until the state has caught up, it does not tell what a write adds.
    let (reason, message) = match checked.and(replica.has_taken_over().then_some(()).ok_or(Shortage::Brief)) {
        Ok(()) => return Ok(()),
        Err(Shortage::Brief) => {
            if !io.capacity.health().is_fit && io.capacity.health().credit_bytes == 0 {
                replica.leadership.on_unfit();
            }
            io.counters.overloaded += 1;
            return Err(Outcome::Overloaded { retry_after_us: RETRY_AFTER_US }.into());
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
    Err(NotAdmitted { reason, outcome: Outcome::Unavailable { message } })
}

/// Builds the proposal that opens a session. Only the group comes from the client.
fn open_session<D: Disk>(group: GroupId, salt: u64, requester: Requester, io: &Io<D>) -> Proposal {
    let (mut bytes, mut buffer) = (Vec::new(), ReceiveBuffer::new());
    append_open_session(group.0, salt, &mut bytes);
    buffer.extend(&bytes);
    Proposal::new(Rc::new(buffer), 0, bytes.len(), requester, io.rounds.unread_since_us(io.now_us))
}

/// The refusal of a replica that does not lead. It names a full disk, which may be why nobody does.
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
fn stopping_outcome(settings: &ShardSettings, replica: &Group) -> Outcome {
    match replica.core().leader().filter(|leader| *leader != settings.node) {
        Some(leader) => Outcome::NotLeader { group: replica.id().0, leader: Some(leader.0) },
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
        OperationRef::Range { start, .. } => start.starts_with(RESERVED),
        _ => operation.keys().any(|key| key.starts_with(RESERVED)),
    }
}

/// Why a request is rejected, for the metrics and for the requester.
struct NotAdmitted {
    reason: Option<Rejection>,
    outcome: Outcome,
}

impl From<Outcome> for NotAdmitted {
    fn from(outcome: Outcome) -> Self {
        Self { reason: Rejection::of_admission(&outcome), outcome }
    }
}

fn bad_request(error: impl std::fmt::Display) -> Outcome {
    Outcome::BadRequest { message: error.to_string() }
}
