//! Decides whether a shard takes part in its groups, by what its witness and its repair know.
//!
//! | the shard | until |
//! |---|---|
//! | waits for the testimonies of its peers | all have testified, or an election timeout has passed |
//! | runs on an older copy of its log | all nodes have told it what it may have promised |
//! | holds writes that the others have lost | an operator discards its log |
//!
//! Invariant: meanwhile its replicas neither get nor send Raft messages, so they act as in a partition. Reports still
//! travel, and so the peers and the operator learn why.

use ringraft_net::wire::{Conflict, LogPosition, Testimony};
use ringraft_raft::NodeId;

use super::port::port;
use super::{Shard, rules};

impl Shard {
    /// Whether the replicas exchange Raft messages.
    #[inline]
    pub(super) fn takes_part(&self) -> bool {
        !self.witness.is_waiting() && !self.is_set_aside()
    }

    /// Whether the log must stay as it is: it lacks promises, or holds what the others have lost.
    #[inline]
    pub(super) fn is_set_aside(&self) -> bool {
        self.repair.is_older_copy() || self.witness.conflicts.own().is_some()
    }

    /// Whether the shard knows all that it has promised, and may act on it. Otherwise its peers must not count on it.
    pub(super) fn has_usable_log(&self) -> bool {
        self.repair.has_log() && !self.is_set_aside()
    }

    /// What `node` is told when it dials this shard.
    #[must_use]
    pub fn testimony_for(&self, node: NodeId) -> Testimony {
        self.witness.testimony_for(node)
    }

    /// Takes the testimony of a peer that this shard has dialed. Call it just before [`Shard::peer_connected`].
    ///
    /// `known` is what this shard remembered of the peer when it dialed. The peer may have told it more since, and its
    /// testimony would then look like that of an older copy.
    pub fn peer_testifies(&mut self, node: NodeId, testimony: &Testimony, known: Option<LogPosition>) {
        // The peer may be an older copy too, and may have voted since.
        if testimony.voted_from.is_some_and(|position| rules::has_forgotten(position, known)) {
            self.witness.conflicts.doubt(node, &testimony.elected_in, &port!(self));
        }

        let has_forgotten = self.witness.on_testimony(node, testimony, &port!(self));
        if has_forgotten && self.repair_older_copy() {
            let text = format!(
                "node {} remembers more than the log of shard {} has: it is an older copy, or its disk has lost flushed \
                 writes. The shard takes no part until all nodes have told it what it may have promised",
                node.0, self.settings.shard
            );
            self.io.warnings.error("older_copy", text);
        }
    }

    /// Begins the repair of an older copy. Returns `false` if a repair asks about all groups already.
    pub(super) fn repair_older_copy(&mut self) -> bool {
        let has_begun = self.repair.begin_for_older_copy(&port!(self));
        if has_begun {
            self.withdraw();
        }
        has_begun
    }

    /// The conflict because of which this shard keeps its copy and takes no part.
    #[must_use]
    pub fn conflict(&self) -> Option<Conflict> {
        self.witness.conflicts.own()
    }

    /// Stops taking part, because a replica has found that its leader contradicts it.
    pub(super) fn keep_copy(&mut self, conflict: Conflict) {
        self.witness.conflicts.begin(conflict, &mut port!(self));
        self.withdraw();
    }

    fn withdraw(&mut self) {
        self.update_ports();
        let is_contradicted = self.conflict().is_some();
        self.groups.for_each(|group| group.withdraw(is_contradicted, &mut self.io));
    }

    /// Tells the ports whether the replicas may lead and send, and which position goes with their messages.
    pub(super) fn update_ports(&mut self) {
        self.io.is_log_set_aside = self.is_set_aside();
        self.io.peers.is_muted = !self.takes_part();
        self.io.peers.position = self.witness.position_to_tell().filter(|_| !self.repair.is_older_copy());
    }
}
