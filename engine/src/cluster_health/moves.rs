//! Says which groups move or are going to, what holds them back, and so whether a cluster has settled.
//!
//! Health does not tell. The controller moves a few groups at a time, so between two of its plans every group can be
//! healthy while a new node has 5 of its 12 groups. Only the leader of group 0 knows what is to come. Its status says so,
//! in the *outlook*.
//!
//! Invariant: an outlook proves that nothing is to come only if it was planned from the newest topology and settings.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::condition::Reason;
use ringraft_net::status_report::{OutlookReport, ReplicaReport, ShardReport};
use ringraft_net::wire::Topology;

use super::{ClusterReport, named, nodes_named, serving_leader};
use crate::verdict::condition_of_shard;

/// The kinds of background work that bring a group's data to another node.
const COPYING_TASKS: [&str; 2] = ["sending_snapshots", "loading_snapshots"];

impl ClusterReport {
    /// What the controller still has to do. `None` if group 0 has no leader, or one that has not planned yet.
    #[must_use]
    pub fn outlook(&self) -> Option<&OutlookReport> {
        self.controller()?.outlook.as_ref()
    }

    /// The reasons why the cluster is not settled, one sentence each: its moves, and its [`Self::problems`].
    #[must_use]
    pub fn unsettled(&self, topology: &Topology, before: &BTreeMap<u32, u64>) -> Vec<String> {
        // All else follows from that, and changes from one poll to the next.
        if let Some(lost) = self.lost_majority(topology) {
            return vec![lost];
        }

        let mut reasons: Vec<String> =
            [self.moves(), self.held_moves(), self.placement_disagreement()].into_iter().flatten().collect();
        reasons.extend(self.problems(topology, before, None));
        reasons.extend(self.calls_for_operator());

        // The rest holds for a moment after every step of a move. It is worth a sentence only if nothing else is.
        if reasons.is_empty() {
            reasons.extend(self.missing_plan(topology));
            reasons.extend(self.leftover_replicas());
        }
        reasons
    }

    /// How many groups are moving and how many will follow, as a sentence; `None` if there are none.
    #[must_use]
    pub fn moves(&self) -> Option<String> {
        let moving = self.leading_replicas().filter(|leader| is_moving(leader) && !lacks_room(leader)).count() as u64;

        // A plan that has led to a newer topology counts the groups which it has started as waiting.
        let waiting = self.outlook().map_or(0, |outlook| {
            let started = if outlook.epoch < self.epoch() { moving } else { 0 };
            u64::from(outlook.groups_waiting).saturating_sub(started)
        });

        match (moving, waiting) {
            (0, 0) => None,
            (0, _) => Some(format!("{} about to move", groups_are(waiting))),
            (_, 0) => Some(format!("{} moving", groups_are(moving))),
            _ => Some(format!("{} moving, and {waiting} more will", groups_are(moving))),
        }
    }

    /// The number of groups that should move but cannot.
    #[must_use]
    pub fn groups_held_back(&self) -> u64 {
        let unplanned = self.outlook().map_or(0, |outlook| outlook.groups_held_back);
        u64::from(unplanned) + self.leading_replicas().filter(|leader| lacks_room(leader)).count() as u64
    }

    /// Whether moves are held back because a node is short of memory or disk space.
    #[must_use]
    pub fn lacks_room_for_moves(&self) -> bool {
        let is_unplanned = |outlook: &OutlookReport| outlook.groups_held_back > 0 && !outlook.short_nodes.is_empty();
        self.outlook().is_some_and(is_unplanned) || self.leading_replicas().any(lacks_room)
    }

    /// The groups that should move but cannot, as a sentence with the cause and the remedy; `None` if there are none.
    #[must_use]
    pub fn held_moves(&self) -> Option<String> {
        let groups = match self.groups_held_back() {
            0 => return None,
            1 => String::from("1 group"),
            count => format!("{count} groups"),
        };

        if self.lacks_room_for_moves() {
            let short = self.outlook().map_or(&[][..], |outlook| &outlook.short_nodes);
            let who = match short {
                [] => String::from("a new member is"),
                [node] => format!("node {node} is"),
                nodes => format!("{} are", nodes_named(nodes)),
            };
            return Some(format!(
                "{groups} cannot move, because {who} short of memory or disk space: raise memory_bytes_max, free some \
                 space, or delete keys"
            ));
        }

        let stalled = self.nodes_where(|shard| condition_of_shard(shard).has(Reason::Stalled));
        if let Some(node) = stalled.first().filter(|_| self.unreachable.is_empty()) {
            return Some(format!("{groups} cannot move while the disk of node {node} is stalled"));
        }

        // Without a cause of its own, the disagreement is the cause. It has its own sentence.
        if self.unreachable.is_empty() && self.placement_disagreement().is_some() {
            return None;
        }
        let cause = if self.unreachable.is_empty() { "has too little room or cannot be reached" } else { "is down" };
        Some(format!("{groups} cannot move while a node {cause}"))
    }

    /// A sentence with the remedy, if the nodes that answer differ in the setting `placement`.
    #[must_use]
    pub fn placement_disagreement(&self) -> Option<String> {
        let placements = self.placements();
        if placements.len() <= 1 {
            return None;
        }

        let side = |(placement, nodes): (&&str, &BTreeSet<u64>)| {
            format!("`{placement}` on {}", nodes_named(&Vec::from_iter(nodes.iter().copied())))
        };
        let sides: Vec<String> = placements.iter().map(side).collect();
        Some(format!(
            "the nodes disagree on `placement`, so no group moves for balance: it is {}. Give all nodes the same value, \
             and run `ringraft config reload`",
            sides.join(", and ")
        ))
    }

    /// Whether the cluster cannot settle until an operator acts, for a cause that [`Self::unsettled`] names.
    ///
    /// A node that is silent is no such cause, because it may be starting.
    #[must_use]
    pub fn is_held_back(&self) -> bool {
        let is_blocked = self.groups_held_back() > 0 && self.unreachable.is_empty();
        let needs_operator = self.shards.iter().any(|shard| shard.needs_operator);
        is_blocked || needs_operator || self.lacks_room_for_moves() || self.placement_disagreement().is_some()
    }

    /// A number that grows while data reaches replicas that lack it. Only its growth between two polls has a meaning.
    ///
    /// One large group can take an hour to move, and no other figure of the cluster changes meanwhile.
    #[must_use]
    pub fn copy_progress(&self) -> u64 {
        let mut progress = 0_u64;
        for shard in &self.shards {
            let copying_us = COPYING_TASKS.iter().filter_map(|task| shard.background_us.get(*task).copied());

            // Replicas that have caught up apply the writes of clients, which is no progress. A learner of group 0 stays
            // one for ever, so only a learner that is to vote counts.
            let is_catching_up = |replica: &&ReplicaReport| {
                let is_to_vote = replica.target.as_ref().is_some_and(|target| target.voters.contains(&shard.node));
                !replica.serving || is_to_vote && !replica.voters.contains(&shard.node)
            };
            let applied = shard.groups.iter().filter(is_catching_up).map(|replica| replica.last_applied);

            progress = copying_us.chain(applied).fold(progress, u64::saturating_add);
        }
        progress
    }

    /// The epoch of the newest topology that a shard acts on.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.newest_shard().map_or(0, |shard| shard.topology_epoch)
    }

    /// The shard that leads group 0.
    fn controller(&self) -> Option<&ShardReport> {
        serving_leader(&self.replicas_by_node(0)).map(|(shard, _)| shard)
    }

    /// The serving leader of each group that has one.
    fn leading_replicas(&self) -> impl Iterator<Item = &ReplicaReport> {
        self.replicas_by_group().into_values().filter_map(|replicas| Some(serving_leader(&replicas)?.1))
    }

    /// The nodes with each value of `placement`. Only shard 0 acts on it.
    fn placements(&self) -> BTreeMap<&str, BTreeSet<u64>> {
        let mut placements: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
        for shard in self.shards.iter().filter(|shard| shard.shard == 0) {
            let placement = shard.placement.as_str();
            placements.entry(placement).or_default().insert(shard.node);
        }
        placements
    }

    /// The warnings of each node that cannot get a replica back until an operator acts. They name the remedy.
    fn calls_for_operator(&self) -> impl Iterator<Item = String> {
        // One shard speaks for its node: the others mostly have the same cause.
        let mut calls = BTreeMap::new();
        for shard in self.shards.iter().filter(|shard| shard.needs_operator) {
            calls.entry(shard.node).or_insert_with(|| shard.warnings.join("; "));
        }
        calls.into_iter().map(|(node, warnings)| format!("node {node} asks you to act: {warnings}"))
    }

    /// The reason why the latest plan does not prove that nothing is to come.
    fn missing_plan(&self, topology: &Topology) -> Option<String> {
        let epoch = self.epoch().max(topology.epoch);
        if let Some(shard) = self.shards.iter().find(|shard| shard.topology_epoch < epoch) {
            return Some(format!("node {} does not have the newest topology yet", shard.node));
        }

        let controller = self.controller()?;
        let placement = &controller.placement;

        let is_current = |outlook: &OutlookReport| {
            outlook.epoch == epoch && outlook.placement.as_ref() == Some(placement) && outlook.groups_moving == 0
        };
        let has_plan = controller.outlook.as_ref().is_some_and(is_current);
        (!has_plan)
            .then(|| format!("node {}, which plans the moves, has not heard from all groups yet", controller.node))
    }

    /// A sentence for each node that still holds the data of groups which have left it.
    fn leftover_replicas(&self) -> Vec<String> {
        let mut groups_by_node: BTreeMap<u64, Vec<u32>> = BTreeMap::new();
        for (group, replicas) in self.replicas_by_group() {
            let Some((_, leader)) = serving_leader(&replicas) else { continue };
            let is_member = |node: &u64| leader.voters.contains(node) || leader.learners.contains(node);
            for node in replicas.keys().filter(|node| !is_member(node)) {
                groups_by_node.entry(*node).or_default().push(group);
            }
        }

        let sentence =
            |(node, groups): (u64, Vec<u32>)| format!("node {node} has yet to drop its replica of {}", named(&groups));
        groups_by_node.into_iter().map(sentence).collect()
    }
}

/// Whether the members of a leader's group differ from its target.
fn is_moving(leader: &ReplicaReport) -> bool {
    !leader.outgoing.is_empty() || leader.target.as_ref().is_some_and(|target| target.voters != leader.voters)
}

/// Whether a leader waits until a future voter has room for its group.
fn lacks_room(leader: &ReplicaReport) -> bool {
    leader.change == "no_room"
}

fn groups_are(count: u64) -> String {
    if count == 1 { String::from("1 group is") } else { format!("{count} groups are") }
}
