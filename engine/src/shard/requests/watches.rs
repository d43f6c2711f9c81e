//! Routes client watches to the replica of their group, within the shard's limits.
//!
//! Invariant: a watch that cannot start is sent the reason at once.
//! `group::watches` decides which events a watch receives.

use ringraft_net::wire::{WatchEnd, WatchRequest};
use ringraft_raft::GroupId;

use super::admission::RESERVED_MESSAGE;
use crate::group::watches::end_watch;
use crate::ports::clients::Requester;
use crate::shard::port::WatchPort;
use crate::state_machine::RESERVED;

/// Handles a client's request to watch the changes of a group.
pub(in crate::shard) fn watch(requester: Requester, request: &WatchRequest, shard: &mut WatchPort<'_>) {
    let group = GroupId(request.group);
    let caller = shard.clients.caller(requester.connection);
    let (may_watch, is_dismissed) = (caller.check_watch(&request.prefix), caller.is_nobody());
    if let Err(denied) = &may_watch {
        shard.clients.note_denied(requester.connection, "watch", &denied.to_string(), shard.now_us);
    }
    let mut end = |end, message: &str| end_watch(requester, group.0, end, 0, message, &mut *shard.clients);
    if group.0 >= shard.settings.groups {
        let message = format!("there is no group {group}; groups are 0 to {}", shard.settings.groups - 1);
        return end(WatchEnd::BadRequest, &message);
    }
    if request.prefix.starts_with(RESERVED) {
        return end(WatchEnd::BadRequest, RESERVED_MESSAGE);
    }
    if let Err(denied) = may_watch {
        let code = if denied.is_temporary() || is_dismissed { WatchEnd::Unavailable } else { WatchEnd::BadRequest };
        return end(code, &denied.to_string());
    }
    if shard.stopping {
        return end(WatchEnd::Unavailable, "this node is stopping; ask another node");
    }
    match shard.groups.get_mut(group) {
        Some(replica) => {
            let is_current = replica.is_current();
            replica.watches.add(request, requester, &mut replica.state, is_current, &mut *shard.clients);
        }
        None => end(WatchEnd::NotHere, "this shard has no replica of the group; ask another node"),
    }
}

/// Once a second: ends the watches of replicas that hear from their leader but make no progress, as with a stalled or
/// full disk.
pub(in crate::shard) fn check_progress(is_stalled: bool, shard: &mut WatchPort<'_>) {
    let stuck = shard.groups.iter().filter(|group| {
        let applied = group.state.last_applied();
        let is_behind = shard.peers.table.newest_state(group.id()).is_some_and(|newest| newest.applied > applied);
        group.watches.check_progress(applied, is_behind, is_stalled)
    });
    for id in stuck.map(|group| group.id()).collect::<Vec<_>>() {
        if let Some(group) = shard.groups.get_mut(id) {
            group
                .watches
                .end_all("this replica does not get the changes of its group; ask another node", &mut *shard.clients);
        }
    }
}

/// Ends a watch, if there is one.
pub(in crate::shard) fn unwatch(requester: Requester, shard: &mut WatchPort<'_>) {
    let group = shard.groups.iter().find(|group| group.watches.contains(requester)).map(|group| group.id());
    if let Some(replica) = group.and_then(|group| shard.groups.get_mut(group)) {
        replica.watches.remove(requester, &mut *shard.clients);
    }
}
