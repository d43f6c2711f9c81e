//! What a Redis client has set for its connection: its transaction, and the keys that it watches.

use ringraft_net::limits::Limits;
use ringraft_raft::GroupId;

use crate::ports::clients::{Clients, ConnectionId, ReplyQueue};

/// A version that no key has.
const NO_VERSION: u64 = u64::MAX;

/// The sessions of a shard's connections, by slot.
#[derive(Debug, Default)]
pub(super) struct Sessions(Vec<Option<(ConnectionId, RedisSession)>>);

impl Sessions {
    /// The session of an open connection. It begins with the first command, and only then calls `masters_of_tick`.
    pub(super) fn of(&mut self, id: ConnectionId, masters_of_tick: impl FnOnce() -> u64) -> &mut RedisSession {
        let slot = id.slot as usize;
        self.0.resize_with(self.0.len().max(slot + 1), || None);
        self.0[slot].take_if(|(owner, _)| *owner != id);

        let begin = || (id, RedisSession { masters_of_tick: masters_of_tick(), ..RedisSession::default() });
        &mut self.0[slot].get_or_insert_with(begin).1
    }

    pub(super) fn forget_closed(&mut self, clients: &Clients) {
        self.0.iter_mut().for_each(|session| _ = session.take_if(|(id, _)| !clients.is_open(*id)));
    }
}

/// The state of one connection between its commands.
#[derive(Debug, Default)]
pub(super) struct RedisSession {
    /// Replicas may answer its reads (`READONLY`).
    pub(super) reads_here: bool,
    /// The leaderless group that the client waits for, and the tick when the wait began.
    pub(super) leaderless: Option<(GroupId, u64)>,
    /// Before this tick, a command for another leaderless group continues that wait. So a pipeline waits only once.
    pub(super) same_wait_until: u64,
    /// The minimum length of the next command, in bytes.
    pub(super) needed_bytes: usize,
    /// The commands since `MULTI`.
    pub(super) transaction: Option<Transaction>,
    /// Keys that must not change before `EXEC`, with their versions.
    pub(super) watched: Vec<(Vec<u8>, u64)>,
    /// The keys of the latest `WATCH`, whose versions come with its reply.
    pub(super) watching: Vec<Vec<u8>>,
    /// That `WATCH` gives a version other than 0 to each key that was absent when it arrived.
    pub(super) marks_absence: bool,
    /// The client may still rely on masters as they were at this tick of the shard (`masters.rs`).
    pub(super) masters_of_tick: u64,
}

impl RedisSession {
    /// Adds the keys of the latest `WATCH` to the watched keys, unless that command failed. Call it only after the
    /// `WATCH` has its reply.
    pub(super) fn settle_watch(&mut self, queue: &mut ReplyQueue) {
        let versions = std::mem::take(&mut queue.watch_versions);
        for (key, version) in self.watching.drain(..).zip(versions) {
            // The key was removed while `WATCH` ran. That is a change, and version 0 would hide it and all later ones.
            let has_changed = version == 0 && self.marks_absence;
            self.watched.push((key, if has_changed { NO_VERSION } else { version }));
        }
    }

    /// Forgets a transaction and what it watches.
    pub(super) fn end_transaction(&mut self) {
        (self.transaction, self.watched, self.watching) = Default::default();
    }
}

/// Commands to execute atomically, stored as received.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    text: Vec<u8>,
    /// The end offset of each command in `text`.
    ends: Vec<usize>,
    /// The position of each `UNWATCH` among all queued commands. It has no effect, because `EXEC` checks the watched
    /// keys first. So it is not in `text`, and only gets its reply.
    pub(super) unwatches: Vec<usize>,
    /// A command was refused, so none will be executed.
    pub(super) is_broken: bool,
}

impl Transaction {
    /// Queues a command; `false` if there is no space. Half of a request's operations are reserved for watched keys.
    pub(super) fn push(&mut self, text: &[u8], limits: &Limits) -> bool {
        let has_room = self.has_room(text.len(), limits);
        if has_room {
            self.text.extend_from_slice(text);
            self.ends.push(self.text.len());
        }
        has_room
    }

    /// Queues an `UNWATCH`; `false` if there is no space.
    pub(super) fn push_unwatch(&mut self, limits: &Limits) -> bool {
        let has_room = self.has_room(0, limits);
        if has_room {
            self.unwatches.push(self.count());
        }
        has_room
    }

    fn has_room(&self, bytes: usize, limits: &Limits) -> bool {
        self.count() < limits.operations_max / 2 && self.text.len() + bytes < limits.frame_bytes_max / 2
    }

    fn count(&self) -> usize {
        self.ends.len() + self.unwatches.len()
    }

    /// The queued commands on keys, in order.
    pub(super) fn commands(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| &self.text[start..*end])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_queued_as_they_came_and_bounded() {
        let limits = Limits { operations_max: 6, frame_bytes_max: 100, ..Limits::CLIENT };
        let mut transaction = Transaction::default();
        assert!(transaction.push(b"one", &limits) && transaction.push(b"two", &limits));
        assert!(!transaction.push(&[0; 50], &limits), "too long");
        assert!(transaction.push(b"three", &limits) && !transaction.push(b"four", &limits), "too many");
        assert_eq!(transaction.commands().collect::<Vec<_>>(), [&b"one"[..], b"two", b"three"]);
    }
}
