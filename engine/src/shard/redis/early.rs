//! Answers the reads of a pipeline on arrival, so that they share one round of heartbeats.
//!
//! # The problem
//!
//! The commands of a pipeline must take effect in their order. An ordinary read takes effect when its group has confirmed
//! its leader, and groups do that independently. So a read would have to wait for the reply to the one before it.
//!
//! An *early read* takes effect at once instead: its reply is built from the leader's present state. That reply stays in
//! the reply queue until a later round proves that no other node led at this moment (`group/reads/serve.rs`). If the leader
//! has been replaced, the client gets a redirection in its place.
//!
//! # An example
//!
//! A client sends `GET a`, `GET b` and `GET c` together, and each key is in another group. All three replies are built while
//! the commands are parsed. The next turn sends the heartbeats of the three groups in one frame, and the replies leave when
//! a follower has answered it.
//!
//! # Invariants
//!
//! - A read is early only if admission would let it pass at once (`requests/admission.rs`). Any other read takes the
//!   ordinary way, so this file refuses nothing and makes nothing wait.
//! - All commands before an early read have taken effect.

use ringraft_net::redis::commands::Class;
use ringraft_net::wire::{self, Consistency, OperationRef, RequestClass, RequestRef};

use super::connection::Connection;
use super::data::DataRequest;
use crate::group::Group;
use crate::metrics::group_requests::RequestKind;
use crate::metrics::traffic::COSTLY_BYTES;
use crate::ports::clients::{OpenRequest, Path, Requester, Then};
use crate::shard::requests::admission::is_reserved;
use crate::shard::requests::batch::reply_size;

/// Answers a command as an early read. Returns `false`, and changes nothing, if it cannot be one.
#[inline]
pub(super) fn try_answer(client: &mut Connection<'_>, asked: &DataRequest<'_>) -> bool {
    if asked.class != Class::Read || !client.expects_early_reads() || client.queue.is_failing() {
        return false;
    }

    let Ok(slot) = asked.slot() else { return false };
    let group = client.shard.group_of(slot);
    let Some(replica) = client.shard.groups.get(group).filter(|replica| has_all_writes(replica)) else { return false };
    let operations: &[OperationRef<'_>] = &asked.operations;
    let request_bytes = request_bytes(client, operations);
    if request_bytes > client.shard.limits().frame_bytes_max || !would_be_admitted(client, operations, slot, replica) {
        return false;
    }

    // There is no estimate if a key is due to expire, and the read must then wait for that. No write comes between the
    // estimate and the reply, so the values cannot grow.
    let machine = replica.state.machine();
    let clock_ms = replica.state.clock_ms(client.shard.now);
    let growth_bytes = 0;
    let Some(size) = reply_size(operations.iter().copied(), machine, clock_ms, growth_bytes) else { return false };
    if !has_space(client, size.bytes) {
        return false;
    }

    // The rate limit comes last, because the ordinary way would charge the read again.
    let now_us = client.shard.now.clock_us;
    if client.shard.clients.take(client.id, operations.len(), request_bytes, now_us).is_err() {
        return false;
    }

    // A command on short values is never costly, so most reads need no closer estimate.
    let cost_of = |operation| machine.cost_of(operation);
    let cost_bytes = if size.bytes < COSTLY_BYTES { 0 } else { operations.iter().map(cost_of).sum() };
    let requester = Requester { connection: client.id, correlation: client.queue.next_number() };
    let pick = client.shard.clients.traffic.pick(cost_bytes, now_us);
    if let Some(pick) = pick {
        client.shard.clients.follow(requester, pick, operations.iter().copied(), RequestKind::Read, &[]);
        client.shard.clients.traffic.begin_run(requester.id());
    }

    let mut reply = Vec::new();
    machine.read_valid(operations.iter().copied(), clock_ms, |outcome| {
        asked.answer.append(&outcome, slot, client.queue.version, &mut reply);
    });
    if pick.is_some() {
        client.shard.clients.traffic.end_run(requester.id());
    }

    // The reply counts against this turn's budget, and against its user's rate limit.
    client.shard.clients.note_work(reply.len() + machine.take_read_work());
    client.shard.clients.note_bytes(client.id, reply.len(), now_us);

    let request = OpenRequest {
        group: group.0,
        class: Class::Read,
        path: Path::Early,
        bytes: 0,
        share: 0,
        slot: Some(slot),
        answer: asked.answer,
        then: Then::Reply,
    };
    let correlation = client.queue.begin_early(request, reply);
    client.batch.early_reads.push((group, correlation));

    // The group has a leader again. At its next election, the connection waits anew (`Connection::redirect`).
    client.session.leaderless.take_if(|(of, _)| *of == group);
    true
}

/// The length of the request that these operations would make, if a limit depends on it; otherwise 0.
#[inline]
fn request_bytes(client: &Connection<'_>, operations: &[OperationRef<'_>]) -> usize {
    // One valid get is far shorter than a request may be.
    if matches!(operations, [OperationRef::Get { .. }]) && client.shard.clients.caller(client.id).limits().is_none() {
        return 0;
    }

    let mut bytes = Vec::new();
    let consistency = Consistency::Linearizable;
    RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_to(&mut bytes);
    bytes.len()
}

/// Whether the state of a replica has every write that a read must see, provided that the replica still leads.
#[inline]
fn has_all_writes(replica: &Group) -> bool {
    // Only a leader that has applied the entries of earlier terms has all acknowledged writes in its state. A hollow state
    // has its keys only on the disk.
    if !replica.has_taken_over() || replica.state.machine().is_hollow() {
        return false;
    }

    // The *read floor* is the index that every read must see. A fence raises it above what is applied.
    replica.state.last_applied() >= replica.core().read_floor()
}

/// Whether a read at its leader would pass the checks of admission, apart from its user's rate limit.
#[inline]
fn would_be_admitted(client: &Connection<'_>, operations: &[OperationRef<'_>], slot: u16, replica: &Group) -> bool {
    // Form.
    let limits = client.shard.limits();
    let class = wire::validate_operations(operations.iter().copied(), &limits);
    if class != Ok(RequestClass::Read) || operations.len() > limits.operations_max || operations.iter().any(is_reserved)
    {
        return false;
    }

    // User, role and order.
    let is_allowed = client.shard.clients.check(client.id, operations.iter().copied()).is_ok();
    if !is_allowed || client.shard.is_stopping || client.scripts.lanes.guards_now(slot) {
        return false;
    }

    // Load. The earlier reads of this batch are in no queue yet. They are counted as if they were all for this group.
    let proposals_max = client.shard.settings.live.proposals_max;
    client.waiting.has_room_for_read(replica, client.batch.early_reads.len(), proposals_max)
}

/// Whether a reply of this size may be built now, and wait for its round.
#[inline]
fn has_space(client: &Connection<'_>, reply_bytes: usize) -> bool {
    let clients = &client.shard.clients;

    // Without the turn's budget, one pipeline could scan many large collections at once.
    !clients.is_backlogged(client.id)
        && !clients.is_slice_used_up()
        && reply_bytes <= clients.parking_space(&client.queue)
}
