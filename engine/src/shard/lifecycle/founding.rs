//! Bootstraps a cluster: founders participate once they have met, and groups elect without waiting for a timeout.
//!
//! Invariant: until its node participates, a shard appears offline to all groups. It does not vote, acknowledge or
//! campaign.

use ringraft_raft::NodeId;

use super::introductions::Introductions;
use crate::group::Group;
use crate::group::leadership::LeaderChange;
use crate::shard::port::ShardPort;
use crate::shard::settings::ShardSettings;

/// The node's progress in founding the cluster.
#[derive(Clone, Debug)]
pub(in crate::shard) struct Founding {
    /// The latest copy of the board's introductions.
    introductions: Introductions,
    /// At this tick the preferred node of a brand-new group stands for election.
    elections_tick: u64,
    election_ticks: u64,
}

impl Founding {
    pub(in crate::shard) fn new(settings: &ShardSettings) -> Self {
        let election_ticks = u64::from(settings.first_election_ticks);
        Self { introductions: Introductions::default(), elections_tick: election_ticks, election_ticks }
    }

    /// See [`Introductions::is_newcomer`].
    pub(in crate::shard) fn is_newcomer(&self) -> bool {
        self.introductions.is_newcomer()
    }

    /// The nodes that have introduced themselves.
    pub(in crate::shard) fn introductions(&self) -> &Introductions {
        &self.introductions
    }

    pub(in crate::shard) fn follow(&mut self, introductions: &Introductions, ticks: u64) {
        let was_newcomer = self.is_newcomer();
        self.introductions.clone_from(introductions);
        if was_newcomer && !self.is_newcomer() {
            self.elections_tick = ticks + self.election_ticks;
        }
    }

    /// Starts the first election of each brand-new group that this node should lead, without waiting for a timeout.
    pub(in crate::shard) fn first_elections(&self, shard: &mut ShardPort<'_>) {
        // A node that should not lead leaves its groups to the timeouts of the others.
        if shard.ticks != self.elections_tick || shard.settings.leader_priority == 0 || shard.io.is_log_set_aside {
            return;
        }
        for group in shard.groups.ids() {
            let is_ours =
                |group: &Group| group.core().term() == 0 && preferred(group, shard) == Some(shard.settings.node);
            if shard.groups.get(group).is_some_and(is_ours)
                && let Some(group) = shard.groups.get_mut(group)
            {
                group.change_leader(LeaderChange::Campaign, shard.io);
            }
        }
    }
}

/// The node that should lead a brand-new group, so that the controller finds little to transfer.
fn preferred(group: &Group, shard: &ShardPort<'_>) -> Option<NodeId> {
    let voters = group.core().membership().voters();
    if shard.settings.live.spreads_leaders {
        // The voters take turns within each shard. Each shard begins with another one, to even out their totals.
        let position_in_shard = group.id().0 as usize / usize::from(shard.settings.shards);
        let turn = position_in_shard + usize::from(shard.settings.shard);
        voters.get(turn % voters.len().max(1)).copied()
    } else {
        voters.iter().copied().min_by_key(|node| shard.settings.topology.rank(shard.settings.shard, *node))
    }
}
