//! The watches on a replica. Any replica sends them the changes that it applies, as fast as their connections take them.
//!
//! This part may read the state machine's changes and write to clients. Nothing waits for it.
//! A *feed* buffers the unsent changes for the watches of one prefix. The *history* is the state machine's record of
//! recent changes. A watch's *position* is the log index from which it would resume.
//!
//! ```text
//!   waits in its feed ── a change of its keys ──▶ ready ── a turn ──▶ Changes
//!                                                   ├── the connection is full ──▶ blocked ── a tick ──▶ ready
//!                                                   └── the feeds are full, and it lags most ──▶ Ended: TooSlow
//!   no contact with a leader or no progress, a snapshot replaces the state, or the replica goes away ──▶ Ended: Unavailable
//! ```
//! Invariants:
//! - A watch gets every committed change from its start on, in order and once, until it is notified of its end.
//! - Only changes of its own keys can make a watch too slow.
//! - A turn spends a bounded time on watches, and visits only those with something to send. `ports/clients.rs` bounds
//!   their number.

mod feeds;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ringraft_net::wire::{WatchEnd, WatchEventRef, WatchRequest};
use ringraft_raft::{GroupId, Index};

use self::feeds::{FeedReader, Feeds, WatchId};
use super::apply::AppliedState;
use crate::ports::clients::{Clients, ConnectionId, Requester};
use crate::ports::io::Replies;
use crate::state_machine::{StateMachine, changes};

/// A connection with more unsent bytes than this gets no further changes.
const WATCH_QUEUE_BYTES: usize = 512 << 10;

/// The most bytes that a shard sends to watches in one turn. Each group gets a part in proportion to its number of
/// watches, and at least one frame.
const TURN_BYTES: usize = 256 << 10;
/// The fixed cost of visiting a watch, counted in bytes.
const VISIT_BYTES: usize = 128;
/// A turn tries this many blocked watches again. The others wait for a tick.
const RETRIES_PER_TURN: usize = 8;

/// The feeds may hold this many generations of the history. The history has two, so this is four times its size.
const FEED_GENERATIONS: u64 = 8;
/// A watch that lags by at most this many bytes is never ended as too slow.
const LAG_BYTES_FREE: u64 = 1 << 10;

/// A watch is sent its position at most once per this many bytes of changes. Even a watch whose keys do not change
/// needs a recent position, so that it can resume at a replica with a short history.
const BYTES_PER_POSITION: usize = 8 << 10;

#[derive(Debug)]
struct Watcher {
    reader: FeedReader,
    /// The next visit sends a frame even without changes.
    lacks_position: bool,
}

/// All watches of a replica.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    group: u32,
    watchers: BTreeMap<WatchId, Watcher>,
    feeds: Feeds,
    /// The feeds have the changes up to this entry.
    seen: Index,
    /// The watches to visit, round robin. Some may have ended.
    ready: VecDeque<WatchId>,
    /// The watches whose connections were full.
    blocked: BTreeSet<WatchId>,
    /// The bytes of changes since all watches were sent their positions.
    unreported_bytes: usize,
    /// The most bytes that have entered the feeds at once since they were empty.
    burst_bytes: u64,
    /// The bytes that the feeds may hold beyond bursts.
    feed_bytes_max: u64,
    /// The applied index at the last check, if another replica was ahead then.
    behind_at: Cell<Option<Index>>,
    /// At the last check the replica could not follow its group. This field and `behind_at` are cells, so that the
    /// check does not wake an idle replica.
    is_stuck: Cell<bool>,
}

fn id_of(requester: Requester) -> WatchId {
    (requester.connection.slot, requester.connection.generation, requester.correlation)
}

fn requester_of((slot, generation, correlation): WatchId) -> Requester {
    Requester { connection: ConnectionId { slot, generation }, correlation }
}

fn send(requester: Requester, event: WatchEventRef<'_>, clients: &mut Clients) {
    event.append_frame(clients.outgoing(requester.connection), requester.correlation);
}

/// Notifies a client that its watch has ended.
pub(crate) fn end_watch(
    requester: Requester,
    group: u32,
    end: WatchEnd,
    index: Index,
    message: &str,
    clients: &mut Clients,
) {
    send(requester, WatchEventRef::Ended { group, end, index, message }, clients);
}

impl Watches {
    pub(super) fn new(group: GroupId) -> Self {
        Self { group: group.0, ..Self::default() }
    }

    /// Whether a turn has changes to distribute or to send.
    pub(super) fn want_turn(&self, last_applied: Index) -> bool {
        !self.watchers.is_empty() && (!self.ready.is_empty() || self.seen != last_applied)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.watchers.is_empty()
    }

    /// Whether no watch waits for the next tick.
    pub(super) fn are_idle(&self) -> bool {
        self.blocked.is_empty()
    }

    /// Whether this requester has a watch here.
    pub(crate) fn contains(&self, requester: Requester) -> bool {
        self.watchers.contains_key(&id_of(requester))
    }

    /// Starts a watch, or sends the client the reason why not. `is_current` says that the replica follows a leader or
    /// is one.
    pub(crate) fn add(
        &mut self,
        request: &WatchRequest,
        requester: Requester,
        state: &mut AppliedState,
        is_current: bool,
        clients: &mut Clients,
    ) {
        self.remove(requester, clients);
        if self.watchers.len() > 2 * clients.watches() {
            for id in self.ids_where(|connection, _| !clients.is_open(connection)) {
                self.remove(requester_of(id), clients);
            }
        }
        self.take_news(&mut state.machine, clients);
        let (group, next, serves) =
            (self.group, self.seen + 1, state.is_serving() && is_current && !self.is_stuck.get());
        let Some(mut kept) = state.machine.history().filter(|_| serves) else {
            let message = "this replica cannot tell how current it is; ask another node, or try again";
            return end_watch(requester, group, WatchEnd::Unavailable, 0, message, clients);
        };
        let from = if request.from == 0 { next } else { request.from };
        kept.trim();
        let first = kept.recent.first_index(&request.prefix);
        if from < first {
            let message = format!("changes before index {first} of group {group} are no longer kept");
            return end_watch(requester, group, WatchEnd::Compacted, first, &message, clients);
        }
        kept.recent.keep_news(true);
        self.feed_bytes_max = FEED_GENERATIONS * kept.recent.generation_bytes() as u64;
        let items = if from < next { kept.since(from, &request.prefix) } else { Vec::new() };
        let history: Vec<_> = changes(&items).collect();
        let history_bytes = items.len() as u64;
        self.burst_bytes = self.burst_bytes.max(history_bytes);
        if history_bytes > LAG_BYTES_FREE && self.feeds.bytes() + history_bytes > self.bytes_max() {
            let message = "this replica has too many changes to send; ask another node, or try again";
            return end_watch(requester, group, WatchEnd::Unavailable, 0, message, clients);
        }
        if !clients.begin_watch(requester.connection) {
            let message = "this shard has reached watches_max, or its user a quarter of that";
            return end_watch(requester, group, WatchEnd::Overloaded, 0, message, clients);
        }
        let reader = self.feeds.join(&request.prefix, from, &history);
        self.watchers.insert(id_of(requester), Watcher { reader, lacks_position: true });
        self.ready.push_back(id_of(requester));
    }

    /// Removes the watch of this requester, if it has one.
    pub(crate) fn remove(&mut self, requester: Requester, clients: &mut Clients) {
        let id = id_of(requester);
        if let Some(watcher) = self.watchers.remove(&id) {
            self.feeds.leave(id, watcher.reader);
            self.blocked.remove(&id);
            clients.end_watch(requester.connection);
        }
    }

    fn end(&mut self, id: WatchId, end: WatchEnd, index: Index, message: &str, clients: &mut Clients) {
        self.remove(requester_of(id), clients);
        end_watch(requester_of(id), self.group, end, index, message, clients);
    }

    /// The watches whose connection and reader meet a condition.
    fn ids_where(&self, holds: impl Fn(ConnectionId, &FeedReader) -> bool) -> Vec<WatchId> {
        let meets = |(id, watcher): &(&WatchId, &Watcher)| holds(requester_of(**id).connection, &watcher.reader);
        self.watchers.iter().filter(meets).map(|(id, _)| *id).collect()
    }

    /// Moves the newly applied changes into the feeds.
    fn take_news(&mut self, machine: &mut StateMachine, clients: &mut Clients) {
        let unseen = std::mem::replace(&mut self.seen, machine.last_applied()) + 1;
        let Some(mut history) = machine.history() else { return };
        if self.watchers.is_empty() {
            return history.recent.keep_news(false);
        }
        let position_bytes = (history.recent.generation_bytes() / 4).max(self.watchers.len() * BYTES_PER_POSITION);
        let floor = history.recent.floor();
        if floor > unseen {
            // End only the watches that start before the floor. A watch that came from a replica which is further ahead
            // may start after it.
            for id in self.ids_where(|_, reader| reader.from < floor) {
                self.end(id, WatchEnd::Compacted, floor, "all keys of the group were removed", clients);
            }
        }
        let news = history.take_news(|key| self.feeds.covers(key));
        for key in news.overrun {
            for id in self.ids_where(|_, reader| key.starts_with(&reader.prefix)) {
                self.end(id, WatchEnd::TooSlow, 0, "a large collection changes faster than it can be sent", clients);
            }
        }
        let before = self.feeds.bytes();
        self.feeds.distribute(&news.items, &mut self.ready);
        self.burst_bytes = (self.feeds.bytes() - before).max(if before > 0 { self.burst_bytes } else { 0 });
        self.unreported_bytes += news.bytes;
        if self.unreported_bytes > position_bytes {
            self.unreported_bytes = 0;
            self.watchers.values_mut().for_each(|watcher| watcher.lacks_position = true);
            self.feeds.wake_all(&mut self.ready);
        }
    }

    /// Sends the newly applied changes, within this replica's share of the turn. Returns whether another turn is needed.
    pub(super) fn send_changes(&mut self, machine: &mut StateMachine, replies: &mut Replies<'_>) -> bool {
        self.take_news(machine, replies.clients);
        if self.watchers.is_empty() {
            self.ready.clear();
            return false;
        }
        self.ready.extend(std::iter::from_fn(|| self.blocked.pop_first()).take(RETRIES_PER_TURN));
        let share = TURN_BYTES * self.watchers.len() / replies.clients.watches().max(self.watchers.len());
        let (mut spent, mut items) = (0, Vec::new());
        while spent <= share
            && let Some(id) = self.ready.pop_front()
        {
            items.clear();
            self.visit(id, &mut items, replies.now.clock_us, replies.clients);
            spent += VISIT_BYTES + items.len();
        }
        replies.counters.watch_bytes += spent as u64;
        self.end_slowest(replies.clients);
        !self.ready.is_empty()
    }

    /// Sends one frame to a watch, if its connection takes it.
    fn visit(&mut self, id: WatchId, items: &mut Vec<u8>, now_us: u64, clients: &mut Clients) {
        let (requester, Some(watcher)) = (requester_of(id), self.watchers.get_mut(&id)) else { return };
        match clients.takes_more(requester.connection, WATCH_QUEUE_BYTES) {
            None => return self.remove(requester, clients),
            Some(true) if !clients.has_to_wait(requester.connection, now_us) => {}
            Some(_) => {
                self.blocked.insert(id);
                return;
            }
        }
        let unsent = self.feeds.read(id, &mut watcher.reader, items, clients.outgoing_bytes_max());
        if std::mem::take(&mut watcher.lacks_position) || !items.is_empty() {
            let next = unsent.unwrap_or(self.seen + 1).max(watcher.reader.from);
            send(requester, WatchEventRef::Changes { group: self.group, next, items }, clients);
            clients.note_bytes(requester.connection, items.len(), now_us);
        }
        self.ready.extend(unsent.map(|_| id));
    }

    /// The most bytes that the feeds may hold.
    fn bytes_max(&self) -> u64 {
        self.feed_bytes_max + 2 * self.burst_bytes + LAG_BYTES_FREE * self.watchers.len() as u64
    }

    /// If the feeds are too large, ends the watches that lag most, first those whose connections are full.
    fn end_slowest(&mut self, clients: &mut Clients) {
        let bytes_max = self.bytes_max();
        if self.feeds.bytes() <= bytes_max {
            return;
        }
        let lag = |(id, watcher): (&WatchId, &Watcher)| {
            let is_full = clients.takes_more(requester_of(*id).connection, WATCH_QUEUE_BYTES) != Some(true);
            (is_full, self.feeds.lag_bytes(&watcher.reader), *id)
        };
        let mut lags: Vec<_> = self.watchers.iter().map(lag).filter(|(_, bytes, _)| *bytes > LAG_BYTES_FREE).collect();
        lags.sort_unstable();
        // End more blocked watches than needed, so that this search is rare.
        while let Some((is_full, _, id)) = lags.pop()
            && self.feeds.bytes() + u64::from(is_full) * self.feed_bytes_max / 2 > bytes_max
        {
            self.end(id, WatchEnd::TooSlow, 0, "the client reads the changes of its keys too slowly", clients);
        }
    }

    /// Retries the watches whose connections were full. Ends all if the replica is not current: they could miss changes.
    pub(super) fn tick(&mut self, is_current: bool, clients: &mut Clients) {
        if !is_current {
            self.end_all("this replica has no contact with a leader, or cannot follow it; ask another node", clients);
        }
        self.ready.extend(std::mem::take(&mut self.blocked));
    }

    /// Checks once a second that the replica makes progress. Returns whether its watches must end, because the replica
    /// is stalled, or is behind and has applied nothing since the last check.
    pub(crate) fn check_progress(&self, applied: Index, is_behind: bool, is_stalled: bool) -> bool {
        let was_behind_at = self.behind_at.replace(is_behind.then_some(applied));
        self.is_stuck.set(is_stalled || (is_behind && was_behind_at == Some(applied)));
        self.is_stuck.get() && !self.watchers.is_empty()
    }

    /// Whether the user of any watch has lost the permission for it.
    pub(crate) fn any_denied(&self, clients: &Clients) -> bool {
        !self.ids_where(|connection, reader| clients.caller(connection).check_watch(&reader.prefix).is_err()).is_empty()
    }

    /// Ends the watches whose users have lost the permission for them.
    pub(crate) fn end_denied(&mut self, clients: &mut Clients) {
        for id in self.ids_where(|_, _| true) {
            let caller = clients.caller(requester_of(id).connection);
            if let Err(denied) = caller.check_watch(&self.watchers[&id].reader.prefix) {
                // The denial is not final if this node does not know the user. If the user was deleted, the client
                // finds out when it next connects.
                let is_final = !denied.is_temporary() && !caller.is_nobody();
                let end = if is_final { WatchEnd::BadRequest } else { WatchEnd::Unavailable };
                self.end(id, end, 0, &denied.to_string(), clients);
            }
        }
    }

    /// Ends all watches, so that their clients move to another node. A watch that has received all its changes is first
    /// sent its position.
    pub(crate) fn end_all(&mut self, message: &str, clients: &mut Clients) {
        while let Some((&id, Watcher { reader, .. })) = self.watchers.first_key_value() {
            if self.feeds.lag_bytes(reader) == 0 {
                let next = reader.from.max(self.seen + 1);
                send(requester_of(id), WatchEventRef::Changes { group: self.group, next, items: &[] }, clients);
            }
            self.end(id, WatchEnd::Unavailable, 0, message, clients);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_stuck_while_it_is_behind_and_applies_nothing_between_two_checks() {
        let watches = Watches::default();
        let is_stuck = |applied, is_behind| {
            watches.check_progress(applied, is_behind, false);
            watches.is_stuck.get()
        };
        assert!(!is_stuck(5, false));
        assert!(!is_stuck(5, true), "it has only just fallen behind");
        assert!(is_stuck(5, true));
        assert!(!is_stuck(6, true), "it catches up");
        assert!(!is_stuck(6, false), "the group is idle");
    }
}
