//! The watches on a replica. Any replica sends them the changes that it applies, as fast as their connections take them.
//!
//! This part may read the state machine and write to clients. Nothing waits for it.
//!
//! ```text
//!   watch ──▶ At(cursor) ── a turn after more was applied ──▶ Changes
//!     │          ├── the connection is full ──▶ continues after the next tick
//!     │          ├── its share of the turn is used ──▶ continues in the next turn
//!     │          └── the next change is no longer kept ──▶ Ended: TooSlow
//!     └─────▶ Ahead(index): the first entry is not applied here yet
//!   no contact with a leader, or the replica goes away ──▶ Ended: Unavailable
//! ```
//! Invariants:
//! - A watch gets every committed change from its start on, in order and once, until it is told that it has ended.
//! - Unsent changes stay in the state machine's ring (`state_machine/recent.rs`). So a slow connection costs no memory.
//! - A turn spends a bounded time on watches, and visits them round robin. `ports/clients.rs` bounds their number.

use ringraft_net::limits::{WATCH_BYTES_MAX, WATCH_EVENTS_MAX};
use ringraft_net::wire::{WatchEnd, WatchEventRef, WatchRequest};
use ringraft_raft::{GroupId, Index};

use super::apply::AppliedState;
use crate::ports::clients::{Clients, Requester};
use crate::ports::io::Replies;
use crate::state_machine::{ChangeCursor, PortionBounds, Recent, StateMachine};

/// A connection with more unsent bytes than this gets no further changes.
const WATCH_QUEUE_BYTES: usize = 512 << 10;

/// The most bytes of changes that a shard scans in one turn. Each watch has an equal share.
const TURN_BYTES: usize = 256 << 10;
/// The fixed cost of visiting a watch, counted in bytes.
const VISIT_BYTES: usize = 128;
/// The most bytes that one visit scans.
const VISIT_BYTES_MAX: usize = 32 << 10;

/// The position of a watch in the stream of changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WatchPosition {
    /// It is before a change, or after the last one.
    At(ChangeCursor),
    /// It starts with an entry that is not applied here.
    Ahead(Index),
}

#[derive(Debug)]
struct Watcher {
    requester: Requester,
    prefix: Box<[u8]>,
    position: WatchPosition,
    /// The bytes of changes that were scanned since the last event was sent.
    passed_bytes: usize,
    /// No event was sent yet.
    is_new: bool,
    /// The connection was full at the last visit.
    is_behind: bool,
}

/// The result of visiting a watch.
enum WatchVisit {
    /// The watch has all changes.
    Everything,
    /// The visit has scanned as much as it may.
    More,
    /// The connection is full.
    Behind,
    /// The connection is closed.
    Closed,
    /// The next change is no longer kept.
    Forgotten,
}

/// One pass over the watches of a replica.
struct WatchPass<'a> {
    group: u32,
    recent: &'a Recent,
    last_applied: Index,
    now_us: u64,
    /// The bytes that the pass may scan.
    share: usize,
    /// The bytes that it has scanned so far.
    spent: usize,
}

/// All watches of a replica.
#[derive(Debug)]
pub(crate) struct Watches {
    group: u32,
    watchers: Vec<Watcher>,
    /// The last applied index at the last pass.
    sent_index: Index,
    /// Some watches lack changes because their connections are full.
    behind: bool,
    /// Some watches lack changes because the last pass used up its share.
    unfinished: bool,
    /// The next watch to visit.
    next: usize,
}

impl Watcher {
    /// Sends changes until the connection is full or the visit has used its share.
    fn visit(&mut self, pass: &mut WatchPass<'_>, clients: &mut Clients) -> WatchVisit {
        let WatchPass { group, recent, last_applied, now_us, share, .. } = *pass;
        pass.spent += VISIT_BYTES;
        let mut left = share.min(VISIT_BYTES_MAX);
        loop {
            match clients.takes_more(self.requester.connection, WATCH_QUEUE_BYTES) {
                None => return WatchVisit::Closed,
                Some(false) => return WatchVisit::Behind,
                Some(true) if clients.has_to_wait(self.requester.connection, now_us) => return WatchVisit::Behind,
                Some(true) => {}
            }
            let cursor = match self.position {
                WatchPosition::At(cursor) => Some(cursor),
                WatchPosition::Ahead(index) if index > last_applied => {
                    if self.is_new {
                        self.send(group, index, &[], clients);
                    }
                    return WatchVisit::Everything;
                }
                WatchPosition::Ahead(index) => recent.seek(index),
            };
            let Some(cursor) = cursor else { return WatchVisit::Forgotten };
            if recent.is_end(cursor) && !self.is_new {
                return WatchVisit::Everything;
            }
            if left == 0 {
                return WatchVisit::More;
            }
            let mut items = Vec::new();
            let bounds =
                PortionBounds { changes_max: WATCH_EVENTS_MAX, bytes_max: WATCH_BYTES_MAX, passed_bytes_max: left };
            let Some(read) = recent.read(cursor, &self.prefix, &bounds, &mut items) else {
                return WatchVisit::Forgotten;
            };
            self.position = WatchPosition::At(read.cursor);
            self.passed_bytes += read.passed_bytes;
            left = left.saturating_sub(read.passed_bytes);
            pass.spent += read.passed_bytes;
            if !items.is_empty() || self.is_new || self.passed_bytes > recent.news_bytes() {
                self.send(group, read.next.unwrap_or(last_applied + 1), &items, clients);
                clients.note_bytes(self.requester.connection, items.len(), now_us);
            }
        }
    }

    fn send(&mut self, group: u32, next: Index, items: &[u8], clients: &mut Clients) {
        let out = clients.outgoing(self.requester.connection);
        WatchEventRef::Changes { group, next, items }.append_frame(out, self.requester.correlation);
        (self.passed_bytes, self.is_new) = (0, false);
    }

    fn end(&self, group: u32, end: WatchEnd, index: Index, message: &str, clients: &mut Clients) {
        clients.end_watch(self.requester.connection);
        end_watch(self.requester, group, end, index, message, clients);
    }
}

/// Tells a client that its watch has ended.
pub(crate) fn end_watch(
    requester: Requester,
    group: u32,
    end: WatchEnd,
    index: Index,
    message: &str,
    clients: &mut Clients,
) {
    let out = clients.outgoing(requester.connection);
    WatchEventRef::Ended { group, end, index, message }.append_frame(out, requester.correlation);
}

impl Watches {
    pub(super) fn new(group: GroupId) -> Self {
        Self { group: group.0, watchers: Vec::new(), sent_index: 0, behind: false, unfinished: false, next: 0 }
    }

    /// Whether a turn has changes to send.
    pub(super) fn want_turn(&self, last_applied: Index) -> bool {
        !self.watchers.is_empty() && (self.unfinished || self.sent_index != last_applied)
    }

    /// Whether no watch waits for the next tick.
    pub(super) fn are_idle(&self) -> bool {
        !self.behind
    }

    /// Whether this requester has a watch here.
    pub(crate) fn contains(&self, requester: Requester) -> bool {
        self.watchers.iter().any(|watcher| watcher.requester == requester)
    }

    /// Starts a watch, or tells the client why not. `has_leader` says that the replica leads or is in contact with a leader.
    pub(crate) fn add(
        &mut self,
        request: WatchRequest,
        requester: Requester,
        state: &AppliedState,
        has_leader: bool,
        clients: &mut Clients,
    ) {
        let (group, machine) = (self.group, state.machine());
        self.watchers.retain(|watcher| clients.takes_more(watcher.requester.connection, 1).is_some());
        let Some(recent) = machine.recent().filter(|_| state.is_serving() && has_leader) else {
            let message = "this replica cannot tell how current it is; ask another node, or try again";
            return end_watch(requester, group, WatchEnd::Unavailable, 0, message, clients);
        };
        let next = machine.last_applied() + 1;
        let from = if request.from == 0 { next } else { request.from };
        let position =
            if from > next { Some(WatchPosition::Ahead(from)) } else { recent.seek(from).map(WatchPosition::At) };
        let Some(position) = position else {
            let first = recent.first_index();
            let message = format!("changes before index {first} of group {group} are no longer kept");
            return end_watch(requester, group, WatchEnd::Compacted, first, &message, clients);
        };
        if !clients.begin_watch(requester.connection) {
            let message = "this shard has reached watches_max, or its user a quarter of that";
            return end_watch(requester, group, WatchEnd::Overloaded, 0, message, clients);
        }
        let prefix = request.prefix.into_boxed_slice();
        self.watchers.push(Watcher { requester, prefix, position, passed_bytes: 0, is_new: true, is_behind: false });
        self.unfinished = true;
    }

    /// Removes the watch of this requester.
    pub(crate) fn remove(&mut self, requester: Requester, clients: &mut Clients) {
        self.watchers.retain(|watcher| {
            let stays = watcher.requester != requester;
            if !stays {
                clients.end_watch(requester.connection);
            }
            stays
        });
    }

    /// Sends the newly applied changes, within this replica's share of the turn. Returns whether another turn is needed.
    pub(super) fn send_changes(&mut self, machine: &StateMachine, replies: &mut Replies<'_>) -> bool {
        let (group, last_applied, count) = (self.group, machine.last_applied(), self.watchers.len());
        let Some(recent) = machine.recent().filter(|_| self.want_turn(last_applied)) else { return false };
        let clients = &mut *replies.clients;
        let share = (TURN_BYTES / clients.watches().max(1)).max(VISIT_BYTES) * count;
        let mut pass = WatchPass { group, recent, last_applied, now_us: replies.now.clock_us, share, spent: 0 };
        (self.sent_index, self.unfinished) = (last_applied, false);
        let mut over = Vec::new();
        for _ in 0..count {
            if pass.spent >= share {
                self.unfinished = true;
                break;
            }
            let at = self.next % count;
            self.next = at + 1;
            let watcher = &mut self.watchers[at];
            let visit = watcher.visit(&mut pass, clients);
            watcher.is_behind = matches!(visit, WatchVisit::Behind);
            match visit {
                WatchVisit::Everything | WatchVisit::Behind => {}
                WatchVisit::More => self.unfinished = true,
                WatchVisit::Closed => over.push(at),
                WatchVisit::Forgotten => {
                    let message = "the next changes are no longer kept: the client read too slowly";
                    watcher.end(group, WatchEnd::TooSlow, 0, message, clients);
                    over.push(at);
                }
            }
        }
        replies.counters.watch_bytes += pass.spent as u64;
        over.sort_unstable();
        for at in over.into_iter().rev() {
            self.watchers.remove(at);
            self.next -= usize::from(at < self.next);
        }
        self.behind = self.watchers.iter().any(|watcher| watcher.is_behind);
        self.unfinished
    }

    /// Retries the watches whose connections were full. Without a leader it ends all watches: they could miss changes.
    pub(super) fn tick(&mut self, has_leader: bool, clients: &mut Clients) {
        if self.watchers.is_empty() {
            return;
        }
        if !has_leader {
            return self.end_all("this replica has no contact with a leader; ask another node", clients);
        }
        self.unfinished |= self.behind;
    }

    /// Whether the user of a watch has lost the right to it.
    pub(crate) fn any_denied(&self, clients: &Clients) -> bool {
        let is_denied =
            |watcher: &Watcher| clients.caller(watcher.requester.connection).check_watch(&watcher.prefix).is_err();
        self.watchers.iter().any(is_denied)
    }

    /// Ends the watches whose users have lost the right to them.
    pub(crate) fn end_denied(&mut self, clients: &mut Clients) {
        self.watchers.retain(|watcher| {
            let denied = clients.caller(watcher.requester.connection).check_watch(&watcher.prefix).err();
            if let Some(denied) = &denied {
                watcher.end(self.group, WatchEnd::BadRequest, 0, &denied.to_string(), clients);
            }
            denied.is_none()
        });
    }

    /// Ends all watches, so that their clients move to another node.
    pub(crate) fn end_all(&mut self, message: &str, clients: &mut Clients) {
        for watcher in std::mem::take(&mut self.watchers) {
            watcher.end(self.group, WatchEnd::Unavailable, 0, message, clients);
        }
        self.behind = false;
    }

    /// Ends the watches that need changes up to `last_index`. A snapshot does not say what those changes were.
    pub(super) fn on_snapshot_installed(&mut self, last_index: Index, clients: &mut Clients) {
        let (group, first) = (self.group, last_index + 1);
        let message = format!("changes before index {first} of group {group} are in a snapshot");
        self.watchers.retain(|watcher| {
            let stays = matches!(watcher.position, WatchPosition::Ahead(index) if index >= first);
            if !stays {
                watcher.end(group, WatchEnd::Compacted, first, &message, clients);
            }
            stays
        });
    }
}
