//! Access control in a shard: follows the users stored in group 0, and handles an operator's changes to them.
//!
//! It runs after each tick.
//!
//! ```text
//!   group 0: key \0ringraft/access ──> shard 0 ──> NodeBoard ──> every shard: looks up its clients again
//!   access.json, while group 0 is unreachable ───────────┘
//!   operator ── SetAccess ──> leader of group 0 ── compare-and-set of the key ──> applied ──> the operator is answered
//! ```
//! Invariants: all shards of a node use the same document. A client that loses all rights is disconnected, and a watch
//! that is no longer allowed ends. A change replaces exactly the document that its author saw, because its epoch must
//! be one higher.
//! The rules themselves are in `engine/access`.

use std::sync::Arc;

use ringraft_access::{Access, ClusterRight, Denied, Document, changes};
use ringraft_net::tls::Mode;
use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest};
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::super::Shard;
use super::super::board::NodeBoard;
use super::super::rules;
use crate::group::Group;
use crate::ports::clients::{ConnectionId, Requester};
use crate::state_machine::ACCESS_KEY;
use crate::topology::CONTROL_GROUP;

/// If group 0 is still unreachable this many ticks after the start, the node uses its stored rights.
const KEPT_COUNTS_TICKS: u64 = 40;

/// Timeout for an operator's change, in report intervals.
const CHANGE_REPORTS: u32 = 10;

const OVERTAKEN: &str = "the users were changed meanwhile: look at them and try again";

/// A shard's access control state.
#[derive(Debug, Default)]
pub(super) struct ShardAccess {
    /// The rights that this shard enforces.
    access: Arc<Access>,
    /// The document in the local replica of group 0. `read_at` is the applied index at the last read, if any.
    stored: Option<Vec<u8>>,
    read_at: Option<u64>,
    /// The number of removed nodes at the last read.
    removed: usize,
    change: Option<PendingChange>,
    /// New rights to publish to the other shards.
    news: Option<Arc<Access>>,
    /// Group 0 is unreachable, so the stored rights apply.
    is_cut_off: bool,
    /// Clients that have lost all rights, with the reason.
    dismissed: Vec<(ConnectionId, String)>,
}

/// An operator's change of the document that waits to be applied.
#[derive(Debug)]
struct PendingChange {
    requester: Requester,
    before: Option<Vec<u8>>,
    text: Vec<u8>,
    ticks_left: u32,
}

impl<D: Disk> Shard<D> {
    /// The rights that this shard enforces.
    #[must_use]
    pub fn access(&self) -> &Access {
        &self.control.users.access
    }

    /// Takes the clients that have lost all rights, with the reason. The host closes their connections.
    pub fn take_dismissed(&mut self) -> Vec<(ConnectionId, String)> {
        std::mem::take(&mut self.control.users.dismissed)
    }

    /// On shard 0's tick, reads the users from group 0, once it has applied all entries committed before this start.
    pub(in crate::shard) fn read_access(&mut self) {
        let Some(replica) = self.groups.get(CONTROL_GROUP) else { return };
        let (users, read_at) = (&mut self.control.users, Some(replica.state.last_applied()));
        users.is_cut_off =
            !replica.state.is_serving() && !replica.core().has_live_leader() && self.ticks > KEPT_COUNTS_TICKS;
        if !replica.state.is_serving() || users.read_at == read_at {
            return;
        }
        let (text, is_first) = (replica.state.machine().get(ACCESS_KEY), users.read_at.is_none());
        users.read_at = read_at;
        let removed = self.settings.topology.removed();
        if !is_first && text == users.stored.as_deref() && removed.len() == users.removed {
            return;
        }
        users.stored = text.map(<[u8]>::to_vec);
        let cluster = self.settings.security.cluster;
        let access = text.map_or_else(Access::default, |text| Access::read(text, cluster));
        (users.news, users.removed) = (Some(Arc::new(access.without(cluster, removed))), removed.len());
    }

    /// Publishes shard 0's rights to the other shards.
    pub(super) fn tell_access(&mut self, board: &mut NodeBoard) {
        match self.control.users.news.take() {
            Some(access) => board.set_access(access),
            None => board.count_kept_access(self.control.users.is_cut_off),
        }
    }

    /// Adopts the board's rights, and rechecks clients and watches.
    pub(super) fn take_access(&mut self, board: &NodeBoard) {
        if Arc::ptr_eq(&self.control.users.access, board.access()) {
            return;
        }
        let access = Arc::clone(board.access());
        self.control.users.dismissed.extend(rules::reauthorize_clients(&mut self.io.clients, &access));
        self.control.users.access = access;
        let denied: Vec<GroupId> =
            self.groups.iter().filter(|group| group.watches.any_denied(&self.io.clients)).map(Group::id).collect();
        for group in denied {
            if let Some(replica) = self.groups.get_mut(group) {
                replica.watches.end_denied(&mut self.io.clients);
            }
        }
    }

    /// Checks that the client has the right for this admin request.
    pub(in crate::shard) fn check_admin(&self, requester: Requester, request: &AdminRequest) -> Result<(), Denied> {
        let right = match request {
            AdminRequest::Topology | AdminRequest::Times => ClusterRight::Status,
            AdminRequest::Transfer { .. } | AdminRequest::Snapshot { .. } | AdminRequest::Reload => {
                ClusterRight::Operate
            }
            AdminRequest::AddNode { .. } | AdminRequest::RemoveNode { .. } | AdminRequest::ReplaceNode { .. } => {
                ClusterRight::Nodes
            }
            AdminRequest::Access | AdminRequest::SetAccess { .. } => ClusterRight::Access,
            AdminRequest::ReadSnapshot { .. } => ClusterRight::Backup,
        };
        self.io.clients.caller(requester.connection).check_cluster(right)
    }

    /// Handles an operator's request to read the users, or to replace them with `next`.
    pub(in crate::shard) fn administrate_access(&mut self, next: Option<String>, requester: Requester) {
        let group = CONTROL_GROUP.0;
        let leads = self.groups.get(CONTROL_GROUP).is_some_and(Group::has_taken_over) && !self.stopping;
        let reply = if self.settings.shard != 0 {
            AdminReply::Moved { group, shard: 0 }
        } else if !leads || self.control.users.read_at.is_none() {
            AdminReply::NotLeader { group, leader: self.leader_hint(CONTROL_GROUP) }
        } else if let Some(text) = next {
            match self.begin_change(text, requester) {
                Ok(()) => return,
                Err((code, message)) => AdminReply::Refused { code, message },
            }
        } else {
            self.access_reply()
        };
        self.io.reply_admin(requester, &reply);
    }

    fn access_reply(&self) -> AdminReply {
        let stored = self.control.users.stored.as_deref().map(String::from_utf8_lossy);
        AdminReply::Access { text: stored.map_or_else(|| Document::default().encode(), String::from) }
    }

    fn begin_change(&mut self, text: String, requester: Requester) -> Result<(), (AdminRefusal, String)> {
        let not_allowed = |message: String| (AdminRefusal::NotAllowed, message);
        let control = self.groups.get(CONTROL_GROUP);
        if self.control.users.change.is_some()
            || control.is_some_and(|replica| replica.writes.contains(Requester::USERS))
        {
            let message = "another change of the users is in progress; try again later";
            return Err((AdminRefusal::Pending, String::from(message)));
        }
        if self.control.users.stored.as_deref() == Some(text.as_bytes()) {
            self.io.reply_admin(requester, &AdminReply::Access { text }); // a repeated request
            return Ok(());
        }
        let next = Document::decode(text.as_bytes()).map_err(|error| not_allowed(error.to_string()))?;
        let before = self.control.users.stored.clone();
        let known = before.as_deref().map_or_else(|| Ok(Document::default()), Document::decode);
        let known = known.map_err(|error| not_allowed(error.to_string()))?;
        if next.epoch != known.epoch + 1 {
            return Err((AdminRefusal::Pending, String::from(OVERTAKEN)));
        }
        if next.enforced && self.settings.security.tls != Mode::Require {
            let message = "without certificates nobody can tell who a user is: set tls = require on every node first";
            return Err(not_allowed(String::from(message)));
        }
        self.check_author(&text, requester).map_err(not_allowed)?;
        if text.len() > self.settings.limits.value_bytes_max as usize {
            let message = "the users and roles would be longer than value_bytes_max: remove some first";
            return Err(not_allowed(String::from(message)));
        }
        self.io.clients.note_done(requester.connection, changes(&known, &next));
        self.write_control_key(Requester::USERS, ACCESS_KEY, before.as_deref(), text.as_bytes());
        let ticks_left = CHANGE_REPORTS * self.settings.report_ticks.max(1);
        self.control.users.change = Some(PendingChange { requester, before, text: text.into_bytes(), ticks_left });
        Ok(())
    }

    /// Refuses a change that would lock out its author.
    fn check_author(&self, text: &str, requester: Requester) -> Result<(), String> {
        let next = Access::read(text.as_bytes(), self.settings.security.cluster);
        let caller = next.caller(self.io.clients.names(requester.connection));
        if caller.is_ok_and(|caller| caller.check_cluster(ClusterRight::Access).is_ok()) {
            return Ok(());
        }
        Err(String::from(
            "after this change you could not change the users any more: first create another way in for yourself, a user with the \
             role admin and your certificate or token (`ringraft access user NAME --role admin`)",
        ))
    }

    /// Answers an operator whose change is in group 0, was overtaken by another one, or took too long.
    pub(super) fn settle_access(&mut self) {
        let Some(change) = &mut self.control.users.change else { return };
        change.ticks_left = change.ticks_left.saturating_sub(1);
        let (stored, requester) = (&self.control.users.stored, change.requester);
        let refused = |code, message: &str| AdminReply::Refused { code, message: String::from(message) };
        let leads = self.groups.get(CONTROL_GROUP).is_some_and(Group::is_leader) && !self.stopping;
        let reply = if stored.as_ref() == Some(&change.text) {
            self.access_reply()
        } else if *stored != change.before {
            refused(AdminRefusal::Pending, OVERTAKEN)
        } else if !leads || change.ticks_left == 0 {
            // The change is in the log, so the next leader may still commit it.
            refused(AdminRefusal::TimedOut, "the change was not committed in time; it may still be")
        } else {
            return;
        };
        self.control.users.change = None;
        self.io.reply_admin(requester, &reply);
    }
}
