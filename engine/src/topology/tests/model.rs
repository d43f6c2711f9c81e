//! A cluster for tests of the planners. A move ends at once, unless the test holds it up.

use std::collections::BTreeMap;

use ringraft_net::wire::Size;
use ringraft_raft::{GroupId, Membership, NodeId};

use super::addresses;
use crate::topology::controller::next_topology;
use crate::topology::reports::ControllerView;
use crate::topology::{
    GroupReport, LeaderRules, LiveNode, NodeState, Observation, Outlook, Placement, PlacementRules, Topology, outlook,
};

/// The setting `rebuild_after_ms`, in seconds.
pub(super) const REBUILD_AFTER_S: u64 = 900;

/// What each group takes, unless a test says otherwise.
const GROUP: Size = Size { memory_bytes: 100 << 20, disk_bytes: 50 << 20 };

#[derive(Clone, Debug)]
pub(super) struct Model {
    pub(super) topology: Topology,
    pub(super) placing: PlacementRules,
    pub(super) moves_max: usize,
    pub(super) dead: Vec<NodeId>,
    /// The nodes that are alive, but have discarded their logs.
    pub(super) repairing: Vec<NodeId>,
    /// The nodes that lag in all their groups.
    pub(super) behind: Vec<NodeId>,
    /// The groups whose move has not ended, with the voters that they still have.
    pub(super) held_up: BTreeMap<GroupId, Vec<NodeId>>,
    /// Whether the new nodes of those groups are learners that lag. Otherwise they are no members yet.
    pub(super) is_copying: bool,
}

impl Model {
    /// A new cluster of the nodes from 1 on, which agree on `even`. Its groups are still where the ring has put them.
    pub(super) fn new(nodes: u64, groups: u32, shards: u16, factor: u32) -> Self {
        let founders = (1..=nodes).map(|id| (NodeId(id), addresses(id, shards)));
        Self {
            topology: Topology::initial(founders, groups, shards, factor).expect("a valid cluster"),
            placing: PlacementRules { sizes: vec![GROUP; groups as usize], ..PlacementRules::agreed(Placement::Even) },
            moves_max: usize::from(shards).max(4),
            dead: Vec::new(),
            repairing: Vec::new(),
            behind: Vec::new(),
            held_up: BTreeMap::new(),
            is_copying: false,
        }
    }

    pub(super) fn add(&mut self, id: u64) {
        self.change(self.topology.add(NodeId(id), &addresses(id, self.topology.shards), 0).expect("granted"));
    }

    pub(super) fn remove(&mut self, id: u64) {
        self.change(self.topology.remove(NodeId(id)).expect("granted"));
    }

    pub(super) fn set_factor(&mut self, factor: u32) {
        self.change(self.topology.with_replication_factor(factor).expect("granted"));
    }

    /// Leaves a node room for this many more groups. It does not shrink when they arrive.
    pub(super) fn set_room(&mut self, id: u64, groups: u64) {
        let room = Size { memory_bytes: groups * GROUP.memory_bytes + 1, disk_bytes: groups * GROUP.disk_bytes + 1 };
        self.placing.room.insert(NodeId(id), room);
    }

    /// Lets time pass for the absences, but makes no plan.
    pub(super) fn pass(&mut self, seconds: u64) {
        let observation = |node| {
            let is_alive = !self.dead.contains(&node);
            (node, Observation { serves: is_alive && !self.repairing.contains(&node), takes_replicas: is_alive })
        };
        let seen = self.topology.nodes.iter().map(|node| observation(node.id)).collect();
        for _ in 0..seconds {
            self.placing.absences.observe(&seen, 1_000, 1_000 * REBUILD_AFTER_S);
        }
    }

    /// Kills nodes, and waits until they are lost.
    pub(super) fn lose(&mut self, nodes: &[u64]) {
        self.pass(1);
        self.dead.extend(super::ids(nodes));
        self.pass(REBUILD_AFTER_S);
    }

    /// Gives the nodes these zones, in the order of their ids.
    pub(super) fn set_zones(&mut self, zones: &[&str]) {
        let nodes = self.topology.nodes.iter().map(|node| node.id);
        self.change(self.topology.with_zones(nodes.zip(zones.iter().copied())).expect("granted"));
    }

    pub(super) fn change(&mut self, next: Option<Topology>) {
        if let Some(next) = next {
            self.topology = next;
        }
    }

    /// Gives the groups from 1 on these targets.
    pub(super) fn place(&mut self, targets: &[&[u64]]) {
        for (replicas, target) in self.topology.placements[1..].iter_mut().zip(targets) {
            *replicas = super::ids(target);
        }
    }

    pub(super) fn reports(&self) -> Vec<GroupReport> {
        let mut reports = self.topology.settled_reports();
        for (group, voters) in &self.held_up {
            let target = self.topology.replicas(*group).iter().copied();
            let learners = target.filter(|node| self.is_copying && !voters.contains(node)).collect();
            reports[group.0 as usize].membership = Membership::with(voters.clone(), Vec::new(), learners);
        }
        for report in &mut reports {
            let absent = self.behind.iter().chain(&self.dead).copied();
            report.behind = absent.filter(|node| report.membership.contains(*node)).collect();
            if self.held_up.contains_key(&report.group) {
                report.behind.extend(report.membership.learners());
            }
        }
        reports
    }

    pub(super) fn alive(&self) -> Vec<LiveNode> {
        self.topology.all_alive().into_iter().filter(|live| !self.dead.contains(&live.node)).collect()
    }

    pub(super) fn next(&self) -> Option<Topology> {
        let (reports, rules) = (self.reports(), LeaderRules::default());
        next_topology(
            &ControllerView::new(&self.topology, &reports, &self.alive(), &rules),
            &self.placing,
            self.moves_max,
        )
    }

    pub(super) fn outlook(&self) -> Outlook {
        outlook(&self.topology, &self.reports(), &self.alive(), &self.placing)
    }

    /// The groups that have another target in `next`, without group 0.
    pub(super) fn moved(&self, next: &Topology) -> Vec<GroupId> {
        (1..next.groups())
            .map(GroupId)
            .filter(|group| next.replicas(*group) != self.topology.replicas(*group))
            .collect()
    }

    /// Begins the moves of one plan, and holds them up. Returns their number.
    pub(super) fn begin(&mut self) -> usize {
        let Some(next) = self.next() else { return 0 };
        let moved = self.moved(&next);
        for group in &moved {
            self.held_up.entry(*group).or_insert_with(|| self.topology.replicas(*group).to_vec());
        }
        self.topology = next;
        moved.len()
    }

    /// Follows one plan, and one more if that pauses groups. Ends the held-up moves that they take back, and returns their
    /// number.
    pub(super) fn take_back(&mut self) -> usize {
        self.change(self.next());
        if !self.topology.paused.is_empty() {
            self.change(self.next());
        }
        let before = self.held_up.len();
        self.held_up.retain(|group, voters| self.topology.replicas(*group) != voters);
        before - self.held_up.len()
    }

    /// Follows the plans until there is none. `judge` sees each next topology first, and may take moves back.
    pub(super) fn settle_with(&mut self, mut judge: impl FnMut(&Self, &mut Topology)) {
        for _ in 0..2_000 {
            let Some(mut next) = self.next() else { return };
            judge(self, &mut next);
            self.topology = next;
        }
        panic!("the moves do not end: {:?}", self.topology);
    }

    /// Follows the plans until there is none. Returns the number of moves.
    pub(super) fn settle(&mut self) -> usize {
        let mut moves = 0;
        self.settle_with(|model, next| moves += model.moved(next).len());
        moves
    }

    /// By shard, the replicas on each node, without group 0.
    pub(super) fn cores(&self) -> Vec<Vec<usize>> {
        let topology = &self.topology;
        let mut cores = vec![vec![0; topology.nodes.len()]; topology.shards.into()];
        for (group, replicas) in topology.placements.iter().enumerate().skip(1) {
            for node in topology.set_of(replicas).iter() {
                cores[group % usize::from(topology.shards)][node] += 1;
            }
        }
        cores
    }

    /// The replicas on each node, without group 0.
    pub(super) fn loads(&self) -> Vec<usize> {
        let cores = self.cores();
        (0..self.topology.nodes.len()).map(|node| cores.iter().map(|shard| shard[node]).sum()).collect()
    }

    pub(super) fn state(&self, id: u64) -> Option<NodeState> {
        self.topology.node(NodeId(id)).map(|node| node.state)
    }
}
