//! Snapshots: the front of the log is compacted, and a replica that needs those entries restarts from a snapshot.
//!
//! Raft 7, thesis 5.
//!
//! ```text
//!   host took a snapshot at i  -> compact(i):      base = i, entries up to i are gone
//!   a follower needs them      -> Ready::snapshots: the host streams its newest snapshot beside the messages
//!   all of it is durable there -> install_snapshot: the log begins at it, the answer goes after the flush
//! ```
//!
//! Relations: only committed entries are compacted. A snapshot is not installed if its last entry is already held or
//! committed (openraft #511). After an installation the log is empty and continues from the snapshot's last entry.
//!
//! Deliberately absent: state, files, chunks, rates. The host handles them.

use crate::{
    core::RaftCore,
    ids::{EntryId, Index, NodeId, Term},
    membership::Membership,
    ready::InstallOutcome,
    role::RoleState,
    rules,
};

impl RaftCore {
    /// Drops the entries up to and including `index`, which a durable snapshot covers. An index below the base has no
    /// effect.
    ///
    /// # Panics
    /// When `index` is not committed.
    pub fn compact(&mut self, index: Index) {
        assert!(index <= self.commit_index, "only committed entries are compacted: {index}");
        self.log.compact(index);
        self.memberships.compact(index);
        let base = self.log.base().index;
        if let RoleState::Leader(leader) = &mut self.role {
            for peer in leader.peers.iter_mut().filter(|peer| peer.next_index <= base) {
                peer.base_moved(&self.log, self.now);
            }
        }
        self.check();
    }

    /// How far the log may be compacted, at most to `index`, without dropping entries that members still need. A member
    /// needs the entries after the snapshot being sent to it (`ends` gives its last index), or after those that it
    /// holds. Otherwise a fast-growing log would be compacted during each transfer, and the member would receive
    /// snapshots forever.
    ///
    /// A member is ignored if it was silent for `timeout` ticks or lacks more than `bytes_max`: a new snapshot then
    /// costs less than the log.
    #[must_use]
    pub fn compactable(
        &self,
        index: Index,
        ends: impl Fn(NodeId) -> Option<Index>,
        timeout: u32,
        bytes_max: u64,
    ) -> Index {
        let RoleState::Leader(leader) = &self.role else { return index };
        let (base, last) = (self.log.base().index, self.log.last().index);
        let answers = leader.peers.iter().filter(|peer| self.now - peer.contact_tick < u64::from(timeout));
        let goes_on = answers.filter_map(|peer| peer.goes_on_behind(&ends));
        let is_worth_it = |from: &Index| *from >= base && self.log.bytes_between(*from, last) <= bytes_max;
        goes_on.filter(is_worth_it).fold(index, Index::min)
    }

    /// Reports that a snapshot up to `index`, requested by `Ready::snapshots`, was sent to `peer` in full. The response
    /// may be lost, so the leader probes from there.
    pub fn snapshot_sent(&mut self, peer: NodeId, index: Index) {
        let index = index.min(self.commit_index);
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(progress) = leader.peers.iter_mut().find(|progress| progress.id == peer)
        {
            progress.snapshot_sent(index, self.now);
        }
        self.check();
    }

    /// The snapshot that was asked for by `Ready::snapshots` did not reach `peer`.
    pub fn snapshot_failed(&mut self, peer: NodeId) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(progress) = leader.peers.iter_mut().find(|progress| progress.id == peer)
        {
            progress.snapshot_failed(self.now);
        }
        self.check();
    }

    /// Whether this node holds `entry`, or knows that the entry at its index is committed: a snapshot that ends with it is
    /// of no use.
    #[must_use]
    pub fn covers(&self, entry: EntryId) -> bool {
        entry.index <= self.commit_index || self.log.contains(entry)
    }

    /// Installs a complete, durable snapshot that `from` sent as leader of `term`. It ends with the entry `last`, under
    /// `membership`. It is accepted even if `from` has since been deposed, because a snapshot holds only committed
    /// entries. The response is in the next `Ready`.
    pub fn install_snapshot(
        &mut self,
        from: NodeId,
        term: Term,
        last: EntryId,
        membership: Membership,
    ) -> InstallOutcome {
        if from == self.config.id || term == Term::MAX || last.term > term || membership.voters().is_empty() {
            return InstallOutcome::Ignored;
        }
        let follows = self.follow(from, term);
        let held = self.covers(last);
        if !held && matches!(self.role, RoleState::Leader(_)) {
            return InstallOutcome::Ignored; // a leader holds everything that is committed (Raft 5.4)
        }
        if !held {
            self.step_down(); // the campaign used the old log, and the node may no longer be a voter
            rules::replace_log_by_snapshot(self, last, membership);
            self.durable_index = last.index;
            self.commit_index = last.index;
            self.outbox.begin_at(last.index);
        }
        if follows {
            self.accept(from, last.index, last.index);
        } else if term < self.hard_state.current_term {
            self.reject(from, last.index); // sends a deposed leader the term
        }
        self.check();
        if held { InstallOutcome::Held } else { InstallOutcome::Replaced }
    }
}
