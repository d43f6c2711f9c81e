//! The rules of a shard, one function each. `planted.rs` breaks them for the simulator.

use ringraft_access::Access;
use ringraft_net::wire::{Bulletin, LogPosition, RepairQuestion};
use ringraft_raft::{EntryId, HardState, NodeId, RaftCore, Term};
use ringraft_wal::Beginning;

use crate::capacity::Capacity;
use crate::group::Group;
use crate::ports::clients::{Clients, ConnectionId};
use crate::ports::views::MembershipView;

/// A group refuses a request when its queue is at the bound, or when the request would add to costly work that waits.
#[inline]
pub(crate) fn is_overloaded(waiting: usize, waiting_max: usize, adds_to_costly_work: bool) -> bool {
    waiting >= waiting_max || adds_to_costly_work
}

/// A disk shows that it hangs only when it has work, so an idle one gets some.
#[inline]
pub(crate) fn tries_idle_disk() -> bool {
    true
}

/// A disk that makes no progress for too long is stalled, even if it reports no error. Its leaders step down (etcd #15247).
#[inline]
pub(crate) fn disk_is_stalled(ticks_without_progress: u64, stall_ticks: u32) -> bool {
    ticks_without_progress >= u64::from(stall_ticks)
}

/// Changed permissions also apply to clients that are already connected. Returns the connections to close, with the reasons.
#[inline]
pub(crate) fn reauthorize_clients(clients: &mut Clients, access: &Access) -> Vec<(ConnectionId, String)> {
    clients.look_up(access)
}

/// The vote survives a restart together with its term (Raft figure 2).
#[inline]
pub(crate) fn load_hard_state(stored: ringraft_wal::HardState) -> HardState {
    HardState { current_term: stored.current_term, voted_for: stored.voted_for.map(NodeId) }
}

/// A replica that discarded an earlier log votes only for logs that reach `floor`, also after a restart (item 19 of the
/// contract of `ringraft_raft`).
#[inline]
pub(crate) fn load_vote_floor(core: &mut RaftCore, floor: EntryId) {
    core.withhold_votes_until(floor);
}

/// Only the group's leader can prove that a replica is no longer needed: with an entry that was committed under a
/// configuration without its node. The topology alone proves nothing.
#[inline]
pub(crate) fn proof_of_removal(leader_view: Option<&MembershipView>, node: NodeId) -> Option<EntryId> {
    leader_view?.excludes(node)
}

/// A replica stays while its group uses it: the proof of its removal may be older than its return to the group.
#[inline]
pub(crate) fn may_drop(replica: &Group) -> bool {
    !replica.core().has_live_leader()
}

/// A proof must cover the whole log of a replica, up to `last`. It then becomes the entry that a log must reach for the
/// vote of this node. Returns `None` if the replica holds more than was proved.
#[inline]
pub(crate) fn vote_floor_after_drop(last: EntryId, proof: EntryId) -> Option<EntryId> {
    (last <= proof).then_some(proof)
}

/// The time that a write would take if a shard were the leader.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteCost {
    /// The round-trip time to a majority.
    pub(crate) quorum_us: u64,
    pub(crate) flush_us: u64,
    /// The bytes written in the interval in which the flushes were timed.
    pub(crate) flushed_bytes: u64,
}

/// A peer is clearly faster if a write here takes more than four times as long as there, plus 25 ms. Flush times are
/// compared only if the peer writes more than half as many bytes as this shard.
#[inline]
pub(crate) fn is_clearly_faster(peer: &WriteCost, own: &WriteCost) -> bool {
    let counts_flushes = peer.flushed_bytes > own.flushed_bytes / 2;
    let write_us = |cost: &WriteCost| cost.quorum_us.saturating_add(if counts_flushes { cost.flush_us } else { 0 });
    write_us(own) > write_us(peer).saturating_mul(4).saturating_add(25_000)
}

/// The round trip of a peer if it sent `load_bytes` in that time. An idle one takes `idle_us`, and `padding_bytes` have
/// added `sending_us` to it.
#[inline]
pub(crate) fn trip_under_load(idle_us: u64, sending_us: u64, padding_bytes: u64, load_bytes: u64) -> u64 {
    idle_us.saturating_add(sending_us.saturating_mul(load_bytes) / padding_bytes.max(1))
}

/// A repair needs the answers of all other nodes. A majority need not know of a vote that this node has granted.
pub(crate) fn round_is_complete(answered: usize, others: usize) -> bool {
    answered == others
}

/// Only an answer to the current question counts: an earlier answer may miss votes and entries that came after it.
pub(crate) fn answer_counts(answered: RepairQuestion, asked: RepairQuestion) -> bool {
    answered == asked
}

/// The hard state of a repaired replica; `None` if no other node knows a term. The replica may have voted in the
/// highest term that the others know, so it records a vote for itself and grants no other in that term.
pub(crate) fn hard_state_after_repair(highest_term: Term, me: NodeId) -> Option<HardState> {
    (highest_term > 0).then_some(HardState { current_term: highest_term, voted_for: Some(me) })
}

/// The record that begins the log of a repaired replica. The replica may have acknowledged up to the `highest` entry
/// that the others have, so that entry becomes its vote floor. `held` says whether the node keeps the replica.
pub(crate) fn beginning_after_repair(highest: EntryId, held: bool) -> Beginning {
    // A leader may send its log from entry 1, which does not name the founders.
    Beginning { held, term: highest.term, index: highest.index, is_first: true }
}

/// The new log replaces the damaged one only when it is complete, and durable up to the last record of its bounds.
/// Otherwise a crash would leave an empty log.
pub(crate) fn may_replace_log(is_complete: bool, durable_sequence: u64, bounds_sequence: u64) -> bool {
    is_complete && durable_sequence >= bounds_sequence
}

/// Once the other nodes have answered, the damaged log is only a spare copy. It is removed as soon as the kernel or the
/// shard's own limits deny the new log space.
pub(crate) fn frees_damaged_log(is_disk_full: bool, capacity: &Capacity) -> bool {
    is_disk_full || capacity.lacks_space()
}

/// Whether a node adopts the users in a peer's bulletin. It takes newer users from any peer. After a start it knows no
/// users (version 0), and then trusts only a peer that is up to date.
pub(crate) fn takes_users(own_version: u64, bulletin: &Bulletin) -> bool {
    bulletin.users_version > own_version && (own_version > 0 || bulletin.is_current)
}

/// Whether a node restarts itself to adopt the number of shards on which its cluster has `settled`. It does not if the
/// current start has already `tried` that number.
pub(crate) fn restarts_for(settled: u16, own: u16, tried: u16) -> bool {
    settled != own && settled != tried
}

/// Whether a Redis command keeps waiting under load. It is not refused, because its client would repeat it out of
/// order. Only a wait for space times out, after four election timeouts, which is enough for another node to take over.
pub(crate) fn waits_under_load(lacks_space: bool, waited_ticks: u64, election_ticks: u32) -> bool {
    !lacks_space || waited_ticks < 4 * u64::from(election_ticks)
}

/// A replica is stranded if it reaches no leader of its group. It then asks for one that it can reach.
pub(crate) fn is_stranded(leader: Option<NodeId>, reached: &[u64]) -> bool {
    leader.is_none_or(|leader| !reached.contains(&leader.0))
}

/// Takes the peers whose silence in a heartbeat interval is excused: they were `sending` a long frame, and no heartbeat
/// was `heard` behind it. Each part of a frame excuses one interval, or a leader that dies within a frame would never
/// be replaced.
pub(crate) fn take_excused(sending: &mut Vec<NodeId>, heard: &[NodeId]) -> Vec<NodeId> {
    sending.drain(..).filter(|node| !heard.contains(node)).collect()
}

/// Whether a script with this reply has failed. None of its commands is logged then, although they have succeeded.
pub(crate) fn has_script_failed(reply: &[u8]) -> bool {
    reply.starts_with(b"-")
}

/// A shard has forgotten a promise if a peer remembers a higher position of its log than it can have been told.
pub(crate) fn has_forgotten(told_at_most: LogPosition, remembered: Option<LogPosition>) -> bool {
    remembered.is_some_and(|remembered| remembered > told_at_most)
}

/// A shard makes no entries while a backup holds its writes, so that all groups stand still at one moment.
#[inline]
pub(crate) fn holds_writes(hold_ticks: u32) -> bool {
    hold_ticks > 0
}
