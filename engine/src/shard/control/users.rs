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

use ringraft_access::{Access, ClusterRight, Document, changes};
use ringraft_net::tls::Mode;
use ringraft_net::wire::{AdminRefusal, AdminReply, OperationRef};
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::lead::write_control_key;
use crate::group::Group;
use crate::ports::clients::{ConnectionId, Requester};
use crate::shard::board::NodeBoard;
use crate::shard::port::ShardPort;
use crate::shard::rules;
use crate::state_machine::ACCESS_KEY;
use crate::topology::CONTROL_GROUP;

/// If group 0 is still unreachable this many ticks after the start, the node uses its stored rights.
const STORED_RIGHTS_TICKS: u64 = 40;

/// Timeout for an operator's change, in report intervals.
const CHANGE_REPORTS: u64 = 10;

const OVERTAKEN: &str = "the users were changed meanwhile: look at them and try again";
const LOCKED_OUT: &str = "after this change you could not change the users any more: first create another way in for yourself, a \
     user with the role admin and your certificate or token (`ringraft access user NAME --role admin`)";

/// A shard's access control state.
#[derive(Debug, Default)]
pub(in crate::shard) struct ShardUsers {
    /// The rights that this shard enforces.
    pub(in crate::shard) access: Arc<Access>,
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
    pub(in crate::shard) fn read<D: Disk>(&mut self, shard: &ShardPort<'_, D>) {
        let Some(replica) = shard.groups.get(CONTROL_GROUP) else {
            return self.is_cut_off = shard.ticks > STORED_RIGHTS_TICKS; // a repair waits
        };
        let read_at = Some(replica.state.last_applied());
        self.is_cut_off =
            !replica.state.is_serving() && !replica.core().has_live_leader() && shard.ticks > STORED_RIGHTS_TICKS;
        if !replica.state.is_serving() || self.read_at == read_at {
            return;
        }
        let (text, is_first) = (replica.state.machine().get(ACCESS_KEY), self.read_at.is_none());
        self.read_at = read_at;
        let removed = shard.settings.topology.removed();
        if !is_first && text == self.stored.as_deref() && removed.len() == self.removed {
            return;
        }
        self.stored = text.map(<[u8]>::to_vec);
        let cluster = shard.settings.security.cluster;
        let access = text.map_or_else(Access::default, |text| Access::read(text, cluster));
        (self.news, self.removed) = (Some(Arc::new(access.without(cluster, removed))), removed.len());
    }

    /// Publishes shard 0's rights to the other shards.
    pub(in crate::shard) fn publish(&mut self, board: &mut NodeBoard) {
        match self.news.take() {
            Some(access) => board.set_access(access),
            None => board.count_kept_access(self.is_cut_off),
        }
    }

    /// Adopts the board's rights, and rechecks clients and watches.
    pub(in crate::shard) fn adopt<D: Disk>(&mut self, board: &NodeBoard, shard: &mut ShardPort<'_, D>) {
        if Arc::ptr_eq(&self.access, board.access()) {
            return;
        }
        let access = Arc::clone(board.access());
        self.dismissed.extend(rules::reauthorize_clients(&mut shard.io.clients, &access));
        self.access = access;
        let denied: Vec<GroupId> =
            shard.groups.iter().filter(|group| group.watches.any_denied(&shard.io.clients)).map(Group::id).collect();
        for group in denied {
            if let Some(replica) = shard.groups.get_mut(group) {
                replica.watches.end_denied(&mut shard.io.clients);
            }
        }
    }

    /// Whether the users have been read from group 0 since the start.
    pub(super) fn are_read(&self) -> bool {
        self.read_at.is_some()
    }

    pub(super) fn reply(&self) -> AdminReply {
        let stored = self.stored.as_deref().map(String::from_utf8_lossy);
        AdminReply::Access { text: stored.map_or_else(|| Document::default().encode(), String::from) }
    }

    /// Takes an operator's request to replace the users. The error is the reply.
    pub(super) fn begin_change<D: Disk>(
        &mut self,
        text: String,
        requester: Requester,
        shard: &mut ShardPort<'_, D>,
    ) -> Result<(), AdminReply> {
        let not_allowed = |message: String| AdminReply::Refused { code: AdminRefusal::NotAllowed, message };
        let control = shard.groups.get(CONTROL_GROUP);
        if self.change.is_some() || control.is_some_and(|replica| replica.writes.contains(Requester::USERS)) {
            let message = "another change of the users is in progress; try again later";
            return Err(refused(AdminRefusal::Pending, message));
        }
        if self.stored.as_deref() == Some(text.as_bytes()) {
            return Err(AdminReply::Access { text }); // a repeated request
        }
        let next = Document::decode(text.as_bytes()).map_err(|error| not_allowed(error.to_string()))?;
        let before = self.stored.clone();
        let known = before.as_deref().map_or_else(|| Ok(Document::default()), Document::decode);
        let known = known.map_err(|error| not_allowed(error.to_string()))?;
        if next.epoch != known.epoch + 1 {
            return Err(refused(AdminRefusal::Pending, OVERTAKEN));
        }
        if next.enforced && shard.settings.security.tls != Mode::Require {
            let message = "without certificates nobody can tell who a user is: set tls = require on every node first";
            return Err(not_allowed(String::from(message)));
        }
        let author = Access::read(text.as_bytes(), shard.settings.security.cluster)
            .caller(shard.io.clients.names(requester.connection));
        if !author.is_ok_and(|author| author.check_cluster(ClusterRight::Access).is_ok()) {
            return Err(refused(AdminRefusal::NotAllowed, LOCKED_OUT));
        }
        if text.len() > shard.settings.limits.value_bytes_max as usize {
            let message = "the users and roles would be longer than value_bytes_max: remove some first";
            return Err(not_allowed(String::from(message)));
        }
        shard.io.clients.note_done(requester.connection, changes(&known, &next));
        let write =
            OperationRef::CompareAndSet { key: ACCESS_KEY, expected: before.as_deref(), value: text.as_bytes() };
        write_control_key(write, Requester::USERS, shard);
        let ticks_left = shard.settings.reports(CHANGE_REPORTS);
        self.change = Some(PendingChange { requester, before, text: text.into_bytes(), ticks_left });
        Ok(())
    }

    /// Answers an operator whose change is in group 0, was overtaken by another one, or took too long.
    pub(super) fn settle<D: Disk>(&mut self, shard: &mut ShardPort<'_, D>) {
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
        shard.io.reply_admin(requester, &reply);
    }
}

fn refused(code: AdminRefusal, message: &str) -> AdminReply {
    AdminReply::Refused { code, message: String::from(message) }
}
