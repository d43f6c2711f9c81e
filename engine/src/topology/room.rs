//! Counts how much memory and disk space each node has left while a plan gives it groups.
//!
//! One voter without free memory stops the writes of all its groups. So a move that fills a node does more harm than one
//! that is not made.
//!
//! Invariant: a replica counts from the beginning of its move, and a replica that leaves frees nothing before it is gone.

use ringraft_net::wire::Size;
use ringraft_raft::{GroupId, NodeId};

use super::node_set::NodeSet;
use super::reports::ControllerView;
use super::{CONTROL_GROUP, PlacementRules};

/// The room of a node whose limits are not known.
const UNLIMITED: Size = Size { memory_bytes: u64::MAX, disk_bytes: u64::MAX };

/// The room of all nodes.
#[derive(Clone)]
pub(super) struct Room<'a> {
    placing: &'a PlacementRules,
    /// By node.
    left: Vec<Size>,
    /// No group is larger in either respect.
    largest: Size,
    /// The nodes for which that is too large. Only they need a closer look.
    tight: NodeSet,
}

impl<'a> Room<'a> {
    /// The room beside the groups that the nodes hold, and those that are on their way to them.
    pub(super) fn new(view: &ControllerView<'_>, placing: &'a PlacementRules) -> Self {
        let topology = view.topology;
        let left: Vec<Size> =
            topology.nodes.iter().map(|node| placing.room.get(&node.id).copied().unwrap_or(UNLIMITED)).collect();
        let largest = placing.sizes.iter().skip(1).fold(Size::default(), |largest, size| Size {
            memory_bytes: largest.memory_bytes.max(size.memory_bytes),
            disk_bytes: largest.disk_bytes.max(size.disk_bytes),
        });
        let tight = (0..left.len()).filter(|node| lack(largest, left[*node]).is_some()).collect();

        let mut room = Self { placing, left, largest, tight };
        for group in view.groups().filter(|group| *group != CONTROL_GROUP && !view.is_settled(*group)) {
            let Some(report) = view.latest_report(group) else { continue };
            let newcomers = topology.set_of(topology.replicas(group)) - topology.set_of(report.membership.voters());
            room.take(group.0 as usize, newcomers);
        }
        room
    }

    pub(super) fn size_of(&self, group: usize) -> Size {
        self.placing.sizes.get(group).copied().unwrap_or_default()
    }

    /// Those of `nodes` that have room for a replica of `group`.
    pub(super) fn takers(&self, group: usize, nodes: NodeSet) -> NodeSet {
        let short = (nodes & self.tight).iter().filter(|node| self.lack(group, *node).is_some());
        nodes - short.collect()
    }

    /// The resource of which a node has too little for a replica of `group`. Every node holds group 0 already.
    pub(super) fn lack(&self, group: usize, node: usize) -> Option<&'static str> {
        lack(self.size_of(group), self.left[node]).filter(|_| group != CONTROL_GROUP.0 as usize)
    }

    /// Those of `nodes` on which `group` would not fit even if no other group were on its way to them.
    pub(super) fn outgrown_by(&self, group: GroupId, nodes: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
        let size = self.size_of(group.0 as usize);
        let is_too_small = |node: &NodeId| self.placing.room.get(node).is_some_and(|left| lack(size, *left).is_some());
        nodes.filter(|node| group != CONTROL_GROUP && is_too_small(node)).collect()
    }

    /// Counts a replica of `group` on each of these nodes.
    pub(super) fn take(&mut self, group: usize, nodes: NodeSet) {
        let size = self.size_of(group);
        for node in nodes.iter() {
            let left = &mut self.left[node];
            left.memory_bytes = left.memory_bytes.saturating_sub(size.memory_bytes);
            left.disk_bytes = left.disk_bytes.saturating_sub(size.disk_bytes);
            if lack(self.largest, *left).is_some() {
                self.tight = self.tight.with(node);
            }
        }
    }

    /// The nodes that have no room for the largest group.
    pub(super) fn tight(&self) -> NodeSet {
        self.tight
    }

    /// Pretends that every node has room for everything.
    pub(super) fn lift(&mut self) {
        self.left.fill(UNLIMITED);
        self.tight = NodeSet::EMPTY;
    }
}

/// A node with nothing left takes not even an empty group.
fn lack(needed: Size, left: Size) -> Option<&'static str> {
    if needed.memory_bytes >= left.memory_bytes {
        return Some("memory");
    }
    (needed.disk_bytes >= left.disk_bytes).then_some("disk space")
}
