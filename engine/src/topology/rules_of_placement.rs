//! What the controller is told about placing groups, and what it tells operators in return.

use std::collections::BTreeMap;

use ringraft_net::status_report::AbsenceReport;
use ringraft_net::wire::Size;
use ringraft_raft::NodeId;

use super::Absences;

/// How the groups are spread over the nodes: the values of the setting `placement`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Placement {
    /// By the hash ring, or by the zones if the nodes have any. That bounds the groups of a node, but not of a core.
    Ring,
    /// Each shard's groups are spread evenly over the nodes.
    #[default]
    Even,
}

impl Placement {
    /// The value as the setting spells it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ring => "ring",
            Self::Even => "even",
        }
    }
}

/// What limits the moves.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlacementRules {
    /// The setting of all running nodes. `None` while they disagree, or one may not have reported yet.
    pub(crate) placement: Option<Placement>,
    /// What each node may take beside the groups that it holds now. Groups that are on their way to it are not deducted.
    /// A node that is not listed has no known limit.
    pub(crate) room: BTreeMap<NodeId, Size>,
    /// By group. One that is not listed counts as empty.
    pub(crate) sizes: Vec<Size>,
    pub(crate) absences: Absences,
    /// The nodes that an operator has drained.
    pub(crate) drained: Vec<NodeId>,
    /// Some member may run a release that reads no topology of format 4.
    pub(crate) has_older_member: bool,
}

impl PlacementRules {
    /// The rules of nodes that agree on this placement, and have room for everything.
    pub(crate) fn agreed(placement: Placement) -> Self {
        Self { placement: Some(placement), ..Self::default() }
    }

    pub(super) fn is_ring(&self) -> bool {
        self.placement == Some(Placement::Ring)
    }
}

/// What the controller still has to do, as of its latest plan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Outlook {
    /// The epoch of the topology that was planned from.
    pub(crate) epoch: u64,
    /// The groups whose members are not known to match their target.
    pub(crate) groups_moving: u32,
    /// The other groups that get a new target now, or as soon as earlier moves have ended. More may follow them.
    pub(crate) groups_waiting: u32,
    /// The groups that should move but cannot, because a node is down or has no room.
    pub(crate) groups_held_back: u32,
    /// See [`PlacementRules::placement`].
    pub(crate) placement: Option<Placement>,
    /// The nodes that have no room for the largest group.
    pub(crate) short: Vec<NodeId>,
    /// The nodes that are not steady.
    pub(crate) absences: Vec<AbsenceReport>,
}
