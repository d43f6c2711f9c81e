//! The rules of a shard, one function each. `planted.rs` breaks them for the simulator.

use ringraft_access::Access;
use ringraft_net::internal::Bulletin;
use ringraft_net::wire::RepairQuestion;
use ringraft_raft::{EntryId, HardState, NodeId, RaftCore};

use crate::group::Group;
use crate::ports::clients::{Clients, ConnectionId};
use crate::ports::views::MembershipView;

/// A group refuses a request when its queue is at the bound, or when the request would add to costly work that waits.
#[inline]
pub(crate) fn is_overloaded(waiting: usize, waiting_max: usize, adds_to_costly_work: bool) -> bool {
    waiting >= waiting_max || adds_to_costly_work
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

/// What a write waits for if a shard leads.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteCost {
    pub(crate) quorum_us: u64,
    pub(crate) flush_us: u64,
    /// The load under which the flushes were timed.
    pub(crate) flushed_bytes: u64,
}

/// A peer is clearly faster if a write there takes a quarter of the time and 25 ms less. Flushes count only if the peer
/// writes about as much.
#[inline]
pub(crate) fn is_clearly_faster(peer: &WriteCost, own: &WriteCost) -> bool {
    let counts_flushes = peer.flushed_bytes > own.flushed_bytes / 2;
    let write_us = |cost: &WriteCost| cost.quorum_us.saturating_add(if counts_flushes { cost.flush_us } else { 0 });
    write_us(own) > write_us(peer).saturating_mul(4).saturating_add(25_000)
}

/// A repair needs the answers of all other nodes. A majority need not know of a vote that this node has granted.
pub(crate) fn round_is_complete(answered: usize, others: usize) -> bool {
    answered == others
}

/// An answer bounds only what was promised before its question.
pub(crate) fn answer_counts(answered: RepairQuestion, asked: RepairQuestion) -> bool {
    answered == asked
}

/// A repaired replica may have voted in the highest term that others know, so it grants no other vote in it.
#[expect(clippy::unnecessary_wraps, reason = "it is the field of a hard state")]
pub(crate) fn vote_after_repair(me: NodeId) -> Option<NodeId> {
    Some(me)
}

/// A repaired replica may have acknowledged up to the highest entry that others have.
pub(crate) fn floor_after_repair(highest: EntryId) -> EntryId {
    highest
}

/// The new log replaces the damaged one only when its bounds are durable. Else a crash would leave an empty log.
pub(crate) fn may_replace_log(bounds_are_durable: bool) -> bool {
    bounds_are_durable
}

/// Once the other nodes have answered, the damaged log is only a spare copy. It goes as soon as its space is needed.
pub(crate) fn frees_damaged_log(lacks_space: bool) -> bool {
    lacks_space
}

/// A node takes newer users from any peer. After a start it knows none, and believes only a peer that is up to date.
pub(crate) fn takes_users(own_version: u64, bulletin: &Bulletin) -> bool {
    bulletin.users_version > own_version && (own_version > 0 || bulletin.is_current)
}

/// A node restarts by itself for the number of shards on which its cluster has settled, unless this start has tried that.
pub(crate) fn restarts_for(settled: u16, own: u16, tried: u16) -> bool {
    settled != own && settled != tried
}

/// Load delays a Redis command, because its client would repeat a refused one out of order. Only a wait for space ends:
/// after four election timeouts, which is enough for another node to take over.
pub(crate) fn waits_under_load(lacks_space: bool, waited_ticks: u64, election_ticks: u32) -> bool {
    !lacks_space || waited_ticks < 4 * u64::from(election_ticks)
}
