//! Who leads each group, as far as a shard knows: from its own replicas, or else from the reports of the leaders.

use std::sync::Arc;

use ringraft_net::status_report::ElsewhereReport;
use ringraft_net::wire;
use ringraft_raft::{GroupId, NodeId};

use super::gossip::EXPIRY_REPORTS;
use crate::ports::views::MembershipView;
use crate::shard::board::KnownGroups;
use crate::shard::groups::Groups;
use crate::shard::settings::ShardSettings;

/// Report intervals from a new link until every shard knows the leaders behind it: one for an election, one until the
/// leader's shard publishes it, one until its node reports it, and one until shard 0 here passes it on.
const FIRST_REPORTS: u64 = 4;

/// The latest reports of the groups' leaders.
#[derive(Debug, Default)]
pub(in crate::shard) struct Leaders {
    pub(super) known: Arc<KnownGroups>,
    /// The tick at which the latest link came up.
    linked_at: u64,
    /// The tick at which the latest link came up to a node from which this shard has no report.
    awaits_since: u64,
}

impl Leaders {
    /// The group's leader, if known.
    pub(in crate::shard) fn of(&self, group: GroupId, settings: &ShardSettings, groups: &Groups) -> Option<NodeId> {
        self.latest(group, groups).filter(|node| settings.topology.node(*node).is_some())
    }

    fn latest(&self, group: GroupId, groups: &Groups) -> Option<NodeId> {
        let here = groups.get(group).and_then(|replica| replica.core().leader());
        here.or_else(|| self.known.get(&group.0).map(|known| known.leader))
    }

    /// A redirect for a group that is not led here: its known leader, or else another node that should hold it.
    pub(in crate::shard) fn hint(&self, group: GroupId, settings: &ShardSettings, groups: &Groups) -> Option<u64> {
        let is_other = |node: &NodeId| *node != settings.node;
        let others = || settings.topology.replicas(group).iter().copied().find(is_other);
        self.of(group, settings, groups).filter(is_other).or_else(others).map(|node| node.0)
    }

    /// A group's members, as its leader reports them. A report of the node `me`, from when it led, may be stale.
    pub(in crate::shard) fn view_of_other(&self, group: GroupId, me: NodeId) -> Option<&MembershipView> {
        self.known.get(&group.0).filter(|known| known.leader != me).map(|known| &known.view)
    }

    /// The topology as clients see it.
    pub(in crate::shard) fn client_topology(&self, settings: &ShardSettings, groups: &Groups) -> wire::Topology {
        let (epoch, nodes) = (settings.topology.epoch(), settings.topology.nodes().iter());
        let nodes = nodes.map(|node| wire::NodeInfo { node: node.id.0, addresses: node.addresses.clone() }).collect();
        let leaders = (0..settings.groups).map(|group| Some(self.latest(GroupId(group), groups)?.0)).collect();
        wire::Topology { epoch, groups: settings.groups, shards: settings.shards, nodes, leaders }
    }

    /// Records that a link has come up. The wait for reports starts again, unless the link is merely flapping.
    pub(super) fn on_link(&mut self, is_first: bool, ticks: u64, settings: &ShardSettings) {
        if is_first || ticks >= self.linked_at + settings.reports(EXPIRY_REPORTS) {
            self.awaits_since = ticks;
        }
        self.linked_at = ticks;
    }

    /// Whether some group may have a leader whose first report is still on its way here.
    pub(in crate::shard) fn awaits_reports(&self, ticks: u64, settings: &ShardSettings, groups: &Groups) -> bool {
        ticks < self.awaits_since + settings.reports(FIRST_REPORTS)
            && (0..settings.groups).any(|group| self.of(GroupId(group), settings, groups).is_none())
    }

    /// The groups of this shard that have no replica here, but a reported leader.
    pub(in crate::shard) fn elsewhere(&self, groups: &Groups) -> Vec<ElsewhereReport> {
        let absent = groups.ids().filter(|group| groups.get(*group).is_none());
        let known = absent.filter_map(|group| self.known.get(&group.0));
        known.map(|led| ElsewhereReport { group: led.view.group, leader: led.leader.0, term: led.view.term }).collect()
    }
}
