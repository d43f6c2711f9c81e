//! What a running node must still write to its data directory. The host writes one file at a time, and reports each.
//!
//! Invariant: nothing acts on a file before its write was reported.

use std::sync::Arc;

use ringraft_access::Access;
use ringraft_net::wire::OldestProtocol;

use super::NodeBoard;
use crate::data_dir::layout;
use crate::ports::cluster_protocol::ClusterProtocol;
use crate::ports::promise_record::PromiseRecord;
use crate::shard::lifecycle::introductions::Kept;
use crate::shard::lifecycle::shutdown::End;
use crate::shard::rules;
use crate::topology::Topology;

/// The new content of one file.
#[derive(Clone, Debug)]
pub enum Save {
    /// The data directories of the nodes that this one has met.
    Instances(Kept),
    /// The oldest protocol version of the members.
    Protocol(OldestProtocol),
    /// What the shards need to judge the testimonies of their peers, and the writes that are known to be lost.
    Promises(PromiseRecord),
    /// Enough other founders know this one, so it is no longer a newcomer.
    Admission,
    /// Whether the node is drained.
    Drain(bool),
    /// The users and their permissions.
    Users(Arc<Access>),
    /// The newest topology.
    Topology(Arc<Topology>),
    /// The memory budget, once the replicas have fitted into it.
    Budget(u64),
}

impl Save {
    pub(crate) fn file(&self) -> &'static str {
        match self {
            Self::Instances(_) => layout::INSTANCES,
            Self::Protocol(_) => layout::PROTOCOL,
            Self::Promises(_) => layout::PROMISES,
            Self::Admission => layout::IDENTITY,
            Self::Drain(_) => layout::DRAINED,
            Self::Users(_) => layout::ACCESS,
            Self::Topology(_) => layout::TOPOLOGY,
            Self::Budget(_) => layout::BUDGET,
        }
    }
}

/// What this process has written to the data directory, and whether the node must restart because of it.
#[derive(Clone, Debug, Default)]
pub(in crate::shard) struct Saved {
    pub(in crate::shard) is_drained: bool,
    /// 0 if the node had no budget, or does not know.
    pub(in crate::shard) budget_bytes: u64,
    protocol: Option<OldestProtocol>,
    promises: PromiseRecord,
    /// Another record was handed to the host, and may be on the disk although its write was not reported.
    may_have_other_promises: bool,
    users: Option<Arc<Access>>,
    topology: Option<Arc<Topology>>,
    /// The number of shards that the topology wanted at the start.
    tried_shards: u16,
    /// The newest topology epoch in which, according to a peer with a different number of shards, no change of that
    /// number was in progress.
    pub(in crate::shard) settled_epoch: Option<u64>,
    can_restart: bool,
    is_restarting: bool,
}

impl Saved {
    pub(super) fn at_start(topology: &Topology) -> Self {
        Self { tried_shards: topology.wanted_shards(), ..Self::default() }
    }

    /// The number of shards that the next start would want.
    pub(in crate::shard) fn wanted_shards(&self) -> u16 {
        self.topology.as_ref().map_or(self.tried_shards, |topology| topology.wanted_shards())
    }
}

impl NodeBoard {
    /// Sets the drain state and the memory budget that were read from the data directory, and whether the host can
    /// restart the node.
    pub fn start_as(&mut self, is_drained: bool, budget_bytes: u64, can_restart: bool) {
        self.is_drained = is_drained;
        self.saved.is_drained = is_drained;
        self.saved.budget_bytes = budget_bytes;
        self.saved.can_restart = can_restart;
    }

    /// Sets the oldest protocol version that was read from the data directory. Only the directory of an older release
    /// has none.
    pub fn recall_protocol(&mut self, kept: Option<OldestProtocol>) {
        let upgraded = ClusterProtocol::of_upgraded_node(self.topology.epoch());
        self.cluster_protocol = kept.map_or(upgraded, ClusterProtocol::from);
        self.saved.protocol = kept;
    }

    /// Sets the record that was read from `promises.json`.
    pub fn recall_promises(&mut self, kept: PromiseRecord) {
        self.promises = kept.clone();
        self.saved.promises = kept;
    }

    /// The record that belongs in `promises.json`.
    #[must_use]
    pub fn promises(&self) -> &PromiseRecord {
        &self.promises
    }

    /// Whether the disk has that record, and no other one can replace it.
    #[must_use]
    pub fn is_promise_record_saved(&self) -> bool {
        !self.saved.may_have_other_promises && self.saved.promises == self.promises
    }

    /// The epoch of the users in `access.json`, as far as this process has read or written it.
    pub(in crate::shard) fn saved_access_epoch(&self) -> u64 {
        self.saved.users.as_ref().map_or_else(|| self.kept_access_epoch(), |saved| saved.epoch())
    }

    /// The files that are out of date, the most urgent first. Without TLS, the absence of users is not recorded.
    pub fn unsaved(&mut self, has_tls: bool) -> Vec<Save> {
        let instances = self.introductions.to_keep(&self.topology).map(Save::Instances);
        let oldest = self.cluster_protocol.oldest();
        let protocol = (self.saved.protocol != Some(oldest)).then_some(Save::Protocol(oldest));
        self.saved.may_have_other_promises = !self.is_promise_record_saved();
        let promises = self.saved.may_have_other_promises.then(|| Save::Promises(self.promises.clone()));
        let is_admitted = self.introductions.is_newcomer() && self.introductions.missing().is_empty();
        // A node that stops as wiped must not become a member.
        let admission = (is_admitted && self.life.end().is_none()).then_some(Save::Admission);
        let drain = (self.is_drained != self.saved.is_drained).then_some(Save::Drain(self.is_drained));
        let has_new_users = self.is_access_confirmed()
            && (has_tls || self.access().epoch() > 0)
            && self.saved.users.as_ref().is_none_or(|saved| !Arc::ptr_eq(saved, self.access()));
        let users = has_new_users.then(|| Save::Users(Arc::clone(self.access())));
        let has_new_topology = self.saved.topology.as_ref() != Some(&self.topology);
        let topology = has_new_topology.then(|| Save::Topology(Arc::clone(&self.topology)));
        let budget_bytes = self.resources.memory_budget_bytes;
        let fits = self
            .posts
            .iter()
            .all(|post| post.memory.is_some_and(|memory| !memory.is_reloading) && post.left_bytes > Some(0));
        let budget = (fits && budget_bytes != self.saved.budget_bytes).then_some(Save::Budget(budget_bytes));
        [instances.or(admission), promises, protocol, drain, users, topology, budget].into_iter().flatten().collect()
    }

    /// Records that the file is durable.
    pub fn on_saved(&mut self, save: Save) {
        match save {
            Save::Instances(kept) => self.introductions.kept(&kept),
            Save::Protocol(oldest) => self.saved.protocol = Some(oldest),
            Save::Promises(record) => {
                self.saved.promises = record;
                self.saved.may_have_other_promises = false;
            }
            Save::Admission => self.introductions.take_part(),
            Save::Drain(is_drained) => self.saved.is_drained = is_drained,
            Save::Users(access) => self.saved.users = Some(access),
            Save::Topology(topology) => self.saved.topology = Some(topology),
            Save::Budget(bytes) => self.saved.budget_bytes = bytes,
        }
    }

    /// Stops the node for a restart, if the cluster has finished changing the number of shards without it.
    pub(in crate::shard) fn restart_if_left_behind(&mut self) {
        let Some(saved) = self.saved.topology.as_ref().filter(|_| self.saved.can_restart) else { return };
        if self.saved.settled_epoch == Some(saved.epoch())
            && self.life.end().is_none()
            && rules::restarts_for(saved.wanted_shards(), saved.shards(), self.saved.tried_shards)
        {
            self.saved.is_restarting = true;
            self.life.end_as(End::Asked);
        }
    }

    /// Whether the host must start the node again once it has stopped.
    #[must_use]
    pub fn is_restarting(&self) -> bool {
        self.saved.is_restarting && self.life.end() == Some(End::Asked)
    }
}
