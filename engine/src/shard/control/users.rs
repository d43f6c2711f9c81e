//! Access control in a shard: follows the users stored in group 0, and handles an operator's changes to them.
//!
//! It runs after each tick.
//!
//! ```text
//!   group 0: key \0ringraft/access ──> shard 0 ──> NodeBoard ──> every shard: looks up its clients again
//!   a peer that knows newer users ───────┘            │
//!   access.json, while group 0 is unreachable ───────────┘
//!   operator ── SetAccess ──> leader of group 0 ── compare-and-set of the key ──> applied ──> the operator is answered
//! ```
//! The replica of group 0 can be behind for any length of time, for want of memory, space or a link to its leader, while
//! the node serves other groups. So the nodes compare their users once a second, and the newer document wins.
//!
//! A new cluster has no users in group 0. If its nodes have the setting `first_users`, the leader stores those, and until
//! then only nodes are admitted. So permissions are on from the first request, and stay on if the setting is lost.
//!
//! Invariants: all shards of a node use the same document. A client that loses all permissions is disconnected, and a watch
//! that is no longer allowed ends. A change replaces exactly the document that its author saw, because its epoch must
//! be one higher.
//! The rules themselves are in `engine/access`.

use std::sync::Arc;

use ringraft_access::{Access, ClusterRight, Document, changes};
use ringraft_net::tls::Mode;
use ringraft_net::wire::{AdminRefusal, AdminReply, Bulletin, OperationRef};
use ringraft_raft::{GroupId, NodeId};

use super::lead::write_control_key;
use crate::group::Group;
use crate::ports::clients::{ConnectionId, Requester};
use crate::ports::io::Handled;
use crate::ports::peers::Peers;
use crate::shard::board::NodeBoard;
use crate::shard::port::UsersPort;
use crate::shard::rules;
use crate::shard::settings::ShardSettings;
use crate::state_machine::ACCESS_KEY;
use crate::topology::CONTROL_GROUP;

/// If group 0 is still unreachable this many ticks after the start, the node uses its stored permissions.
const STORED_PERMISSIONS_TICKS: u64 = 40;

/// Timeout for an operator's change, in report intervals.
const CHANGE_REPORTS: u64 = 10;

const OVERTAKEN: &str = "the users were changed by another request: review them and try again";
const LOCKED_OUT: &str = "after this change you could not change the users any more: first create another way in for yourself, a \
     user with the role admin and your certificate or token (`ringraft access user NAME --role admin`)";

/// A shard's access control state.
#[derive(Debug, Default)]
pub(in crate::shard) struct ShardUsers {
    /// The permissions that this shard enforces.
    pub(in crate::shard) access: Arc<Access>,
    /// The epoch of the users that the node would start with.
    saved_epoch: u64,
    /// The document in the local replica of group 0. `read_at` is the applied index at the last read, if any.
    stored: Option<Vec<u8>>,
    read_at: Option<u64>,
    /// The newest document that this replica or a peer has shown since the start.
    newest: Option<Access>,
    /// See [`Bulletin::users_version`]. It never goes back.
    version: u64,
    /// A document that a peer has sent, until the next tick.
    received: Option<Vec<u8>>,
    /// The epoch of the users in the data directory at the start.
    kept_epoch: u64,
    /// The number of removed nodes when `newest` was published; `None` if it has not been yet.
    published: Option<usize>,
    /// The replica of group 0 follows a leader.
    is_current: bool,
    change: Option<PendingChange>,
    /// New permissions to publish to the other shards.
    news: Option<Arc<Access>>,
    /// Group 0 is unreachable, so the stored permissions apply.
    is_cut_off: bool,
    /// Clients that have lost all permissions, with the reason.
    pub(in crate::shard) dismissed: Vec<(ConnectionId, String)>,
}

/// An operator's change of the document that waits to be applied.
#[derive(Debug)]
struct PendingChange {
    requester: Requester,
    before: Option<Vec<u8>>,
    text: Vec<u8>,
    ticks_left: u64,
}

impl ShardUsers {
    /// On shard 0's tick, reads the users from group 0, once it has applied all entries committed before this start.
    pub(super) fn read(&mut self, removed: &[u64], shard: &mut UsersPort<'_>) {
        let (replica, cluster) = (shard.groups.get(CONTROL_GROUP), shard.settings.security.cluster);
        let serving = replica.filter(|replica| replica.state.is_serving());
        self.is_current = serving.is_some_and(Group::is_current);
        self.is_cut_off = !replica.is_some_and(Group::is_current) && shard.ticks > STORED_PERMISSIONS_TICKS;
        // Without certificates, anybody can speak as a peer.
        if let Some(text) = self.received.take().filter(|_| shard.settings.security.tls == Mode::Require) {
            self.take(Access::read(&text, cluster), shard.settings);
        }
        if let Some(Group { state, .. }) = serving.filter(|replica| self.read_at != Some(replica.state.last_applied()))
        {
            let text = state.machine().get(ACCESS_KEY);
            if self.read_at.replace(state.last_applied()).is_none() || text != self.stored.as_deref() {
                self.stored = text.map(<[u8]>::to_vec);
                self.take(text.map_or_else(Access::default, |text| Access::read(text, cluster)), shard.settings);
            }
        }
        if self.lacks_first_users(shard.settings) {
            store_first_users(shard);
        }
        if let Some(newest) = &self.newest
            && self.published.replace(removed.len()) != Some(removed.len())
        {
            self.news = Some(Arc::new(newest.clone().without(cluster, removed)));
        }
        if shard.settings.is_report_due(shard.ticks) {
            for node in shard.peers.nodes().collect::<Vec<_>>() {
                shard.peers.send_frame(node, |out| self.bulletin(false).append_frame(out));
            }
        }
    }

    /// Adopts a document of users unless it is outdated. An unreadable document, which has no epoch and admits no user,
    /// is always adopted.
    fn take(&mut self, access: Access, settings: &ShardSettings) {
        // The absence of users would let every certificate do everything, until the first ones are stored.
        let is_absence = access.epoch() == 0 && !access.is_enforced();
        if is_absence && settings.security.first_users.is_some() {
            return;
        }

        let is_unreadable = access.epoch() == 0 && access.is_enforced();
        if access.epoch() >= self.version || is_unreadable {
            self.version = self.version.max(access.epoch().saturating_add(1));
            self.newest = Some(access);
            self.published = None;
        }
    }

    /// The bulletin with this node's users, for its peers.
    pub(in crate::shard) fn bulletin(&self, with_document: bool) -> Bulletin {
        let users = self.newest.as_ref().and_then(Access::text).filter(|_| with_document).unwrap_or_default().to_vec();
        Bulletin { users_version: self.version, is_current: self.is_current, users, topology: Vec::new() }
    }

    /// Keeps a peer's document of users for the next tick, if it is newer than what this node knows.
    pub(in crate::shard) fn learn(&mut self, bulletin: &Bulletin) {
        if !bulletin.users.is_empty()
            && bulletin.users_version > self.kept_epoch
            && rules::takes_users(self.version, bulletin)
        {
            self.received = Some(bulletin.users.clone());
        }
    }

    /// Handles the bulletin of a linked peer, and sends this node's document if the peer needs it.
    pub(in crate::shard) fn on_bulletin(&mut self, from: NodeId, bulletin: &Bulletin, peers: &mut Peers) {
        self.learn(bulletin);
        if rules::takes_users(bulletin.users_version, &self.bulletin(false)) {
            peers.send_frame(from, |out| self.bulletin(true).append_frame(out));
        }
    }

    /// Publishes shard 0's permissions to the other shards.
    pub(in crate::shard) fn publish(&mut self, board: &mut NodeBoard) {
        self.kept_epoch = board.kept_access_epoch();
        match self.news.take() {
            Some(access) => board.set_access(access),
            None => board.count_kept_access(self.is_cut_off),
        }
    }

    /// Adopts the board's permissions, and rechecks clients and watches.
    pub(in crate::shard) fn adopt(&mut self, board: &NodeBoard, shard: &mut UsersPort<'_>) {
        self.saved_epoch = board.saved_access_epoch();
        if Arc::ptr_eq(&self.access, board.access()) {
            return;
        }

        let access = Arc::clone(board.access());
        self.dismissed.extend(rules::reauthorize_clients(shard.clients, &access));
        self.access = access;
        let denied: Vec<GroupId> =
            shard.groups.iter().filter(|group| group.watches.any_denied(shard.clients)).map(Group::id).collect();
        for group in denied {
            if let Some(replica) = shard.groups.get_mut(group) {
                replica.watches.end_denied(shard.clients);
            }
        }
    }

    /// The epoch of the users that hold here, also after a crash. A command that changes the users waits for it, or a node
    /// could come back with a user who was removed.
    pub(in crate::shard) fn lasting_epoch(&self) -> u64 {
        self.access.epoch().min(self.saved_epoch)
    }

    /// Whether the users have been read from group 0 since the start. The first ones count only once they are stored, so
    /// that no operator's change takes their place.
    pub(super) fn are_read(&self, settings: &ShardSettings) -> bool {
        self.read_at.is_some() && !self.lacks_first_users(settings)
    }

    /// Whether group 0 was read and has no users, although the cluster is to begin with some.
    fn lacks_first_users(&self, settings: &ShardSettings) -> bool {
        self.read_at.is_some() && self.stored.is_none() && settings.security.first_users.is_some()
    }

    pub(super) fn reply(&self) -> AdminReply {
        let stored = self.stored.as_deref().map(String::from_utf8_lossy);
        AdminReply::Access { text: stored.map_or_else(|| Document::default().encode(), String::from) }
    }

    /// Takes an operator's request to replace the users.
    pub(super) fn begin_change(&mut self, text: String, requester: Requester, shard: &mut UsersPort<'_>) -> Handled {
        let not_allowed = |message: String| AdminReply::Refused { code: AdminRefusal::NotAllowed, message };
        let control = shard.groups.get(CONTROL_GROUP);
        if self.change.is_some() || control.is_some_and(|replica| replica.writes.contains(Requester::USERS)) {
            let message = "another change of the users is in progress; try again later";
            return Handled::Now(refused(AdminRefusal::Pending, message));
        }
        if self.stored.as_deref() == Some(text.as_bytes()) {
            return Handled::Now(AdminReply::Access { text }); // a repeated request
        }
        let before = self.stored.clone();
        let known = before.as_deref().map_or_else(|| Ok(Document::default()), Document::decode);
        let (next, known) = match (Document::decode(text.as_bytes()), known) {
            (Ok(next), Ok(known)) => (next, known),
            (Err(error), _) | (_, Err(error)) => return Handled::Now(not_allowed(error.to_string())),
        };
        if next.epoch != known.epoch + 1 {
            return Handled::Now(refused(AdminRefusal::Pending, OVERTAKEN));
        }
        if next.enforced && shard.settings.security.tls != Mode::Require {
            let message = "users cannot be authenticated without certificates: set tls = require on every node first";
            return Handled::Now(not_allowed(String::from(message)));
        }
        let author = Access::read(text.as_bytes(), shard.settings.security.cluster)
            .caller(shard.clients.names(requester.connection));
        if !author.is_ok_and(|author| author.check_cluster(ClusterRight::Access).is_ok()) {
            return Handled::Now(refused(AdminRefusal::NotAllowed, LOCKED_OUT));
        }
        if text.len() > shard.settings.limits.value_bytes_max as usize {
            let message = "the users and roles would be longer than value_bytes_max: remove some first";
            return Handled::Now(not_allowed(String::from(message)));
        }
        shard.clients.note_done(requester.connection, changes(&known, &next));
        let write =
            OperationRef::CompareAndSet { key: ACCESS_KEY, expected: before.as_deref(), value: text.as_bytes() };
        write_control_key(write, Requester::USERS, shard.now_us, shard.groups);
        let ticks_left = shard.settings.reports(CHANGE_REPORTS);
        self.change = Some(PendingChange { requester, before, text: text.into_bytes(), ticks_left });
        Handled::Later
    }

    /// Answers an operator whose change is in group 0, was overtaken by another one, or took too long.
    pub(super) fn settle(&mut self, shard: &mut UsersPort<'_>) {
        let Some(change) = &mut self.change else { return };
        change.ticks_left = change.ticks_left.saturating_sub(1);
        let (stored, requester) = (&self.stored, change.requester);
        let leads = shard.groups.get(CONTROL_GROUP).is_some_and(Group::is_leader) && !shard.stopping;
        let reply = if stored.as_ref() == Some(&change.text) {
            self.reply()
        } else if *stored != change.before {
            refused(AdminRefusal::Pending, OVERTAKEN)
        } else if !leads || change.ticks_left == 0 {
            // The change is in the log, so the next leader may still commit it.
            refused(AdminRefusal::TimedOut, "the change was not committed in time; it may still be")
        } else {
            return;
        };
        self.change = None;
        shard.clients.reply_admin(requester, &reply, shard.counters);
    }
}

/// Proposes the first users, if this shard leads group 0. The write changes nothing if another has come before it, so
/// each new leader can simply try again.
fn store_first_users(shard: &mut UsersPort<'_>) {
    let control = shard.groups.get(CONTROL_GROUP);
    let may_propose =
        control.is_some_and(|replica| replica.has_taken_over() && !replica.writes.contains(Requester::USERS));

    if may_propose && let Some(document) = &shard.settings.security.first_users {
        let text = document.encode();
        let write = OperationRef::CompareAndSet { key: ACCESS_KEY, expected: None, value: text.as_bytes() };
        write_control_key(write, Requester::USERS, shard.now_us, shard.groups);
    }
}

fn refused(code: AdminRefusal, message: &str) -> AdminReply {
    AdminReply::Refused { code, message: String::from(message) }
}
