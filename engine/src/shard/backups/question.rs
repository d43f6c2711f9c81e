//! Tells a backup how far the groups of this shard are, and which of its replicas could take a snapshot.
//!
//! Invariants:
//! - Every index in a reply is committed.
//! - An index in the reply to a survey covers all that its group had committed when the request arrived.
//! - A group that is not ready in time is left out, so that one group without a majority does not silence the others.

use ringraft_net::wire::{AdminReply, BackupSource, GroupIndex};
use ringraft_raft::{GroupId, ReadContext};

use crate::group::Group;
use crate::ports::clients::Requester;
use crate::shard::groups::Groups;
use crate::shard::port::ShardPort;
use crate::topology::CONTROL_GROUP;

/// A request that waits for the groups that this shard leads.
#[derive(Debug)]
pub(super) struct Question {
    requester: Requester,
    awaited: Awaited,
    ticks_left: u32,
}

#[derive(Debug)]
enum Awaited {
    /// A quorum of each of these groups has answered this round.
    Quorums(Vec<(GroupId, ReadContext)>),
    /// All groups that the shard leads have applied their whole logs.
    Rest,
}

impl Question {
    /// Asks the quorums of all groups that this shard leads whether it still does.
    pub(super) fn survey(requester: Requester, shard: &mut ShardPort<'_>) -> Self {
        let led: Vec<GroupId> = shard.groups.iter().filter(|group| group.is_leader()).map(Group::id).collect();

        let mut rounds = Vec::new();
        for id in led {
            if let Some(round) = shard.groups.get_mut(id).and_then(|group| group.question_lead(shard.io)) {
                rounds.push((id, round));
            }
        }

        // A leader without a quorum steps down after an election timeout.
        Self { requester, awaited: Awaited::Quorums(rounds), ticks_left: shard.settings.consensus.election_ticks_max }
    }

    /// Waits for the entries that were under way when a hold of `ticks` began.
    pub(super) fn hold(requester: Requester, ticks: u32) -> Self {
        Self { requester, awaited: Awaited::Rest, ticks_left: ticks }
    }

    pub(super) fn is_survey(&self) -> bool {
        matches!(self.awaited, Awaited::Quorums(_))
    }

    pub(super) fn tick(&mut self) {
        self.ticks_left = self.ticks_left.saturating_sub(1);
    }

    /// Whether nothing is gained by waiting longer.
    pub(super) fn is_settled(&self, groups: &Groups) -> bool {
        if self.ticks_left == 0 {
            return true;
        }

        match &self.awaited {
            Awaited::Rest => groups.iter().all(|group| !group.is_leader() || group.is_at_rest()),
            Awaited::Quorums(rounds) => rounds.iter().all(|(id, round)| {
                groups.get(*id).is_none_or(|group| !group.is_leader() || group.core().is_lead_confirmed(*round))
            }),
        }
    }

    /// Sends the reply. A shard that is not sound offers no snapshots.
    pub(super) fn answer(self, is_sound: bool, shard: &mut ShardPort<'_>) {
        let ready: Vec<&Group> = match &self.awaited {
            Awaited::Rest => shard.groups.iter().filter(|group| group.is_at_rest()).collect(),
            Awaited::Quorums(rounds) => rounds
                .iter()
                .filter_map(|(id, round)| shard.groups.get(*id).filter(|group| group.core().is_lead_confirmed(*round)))
                .collect(),
        };
        let led = ready.iter().map(|group| GroupIndex { group: group.id().0, index: group.core().commit_index() });

        let copyable = shard.groups.iter().filter(|group| is_sound && group.can_be_copied());
        let sources = copyable.map(|group| describe(group, shard));

        let reply = AdminReply::BackupView { led: led.collect(), sources: sources.collect() };
        shard.io.reply_admin(self.requester, &reply);
    }
}

fn describe(group: &Group, shard: &ShardPort<'_>) -> BackupSource {
    let topology = &shard.settings.topology;
    let me = shard.settings.node;
    let is_node_staying = topology.node(me).is_some_and(|node| node.is_placeable());
    let is_replica_staying = group.id() == CONTROL_GROUP || topology.replicas(group.id()).contains(&me);

    let health = shard.io.capacity.health();
    let has_room = health.free_space_bytes > 0 && health.free_memory_bytes > 0 && !shard.io.snapshots.is_crowded;

    BackupSource {
        group: group.id().0,
        applied: group.state.last_applied(),
        is_busy: shard.io.snapshots.pins.unfinished(group.id()).is_some(),
        is_reluctant: !(is_node_staying && is_replica_staying && has_room),
    }
}
