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

use ringraft_net::wire::{Conflict, Testimony};
use ringraft_raft::NodeId;

use super::Shard;
use super::port::port;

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
    pub fn peer_testifies(&mut self, node: NodeId, testimony: &Testimony) {
        let has_forgotten = self.witness.on_testimony(node, testimony, &port!(self));
        if has_forgotten && self.repair.begin_for_older_copy(node, &mut port!(self)) {
            self.withdraw();
        }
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
        self.update_peers_port();
        self.groups.for_each(|group| group.withdraw(&mut self.io));
    }

    /// Tells the send queues whether the replicas may send, and which position goes with their messages.
    pub(super) fn update_peers_port(&mut self) {
        self.io.peers.is_muted = !self.takes_part();
        self.io.peers.position = self.witness.position_to_tell().filter(|_| !self.repair.is_older_copy());
    }
}
