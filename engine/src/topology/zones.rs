//! Places the replicas of a cluster whose nodes have zones, so that a group survives the loss of any one zone.
//!
//! The ring knows no zones, and ignores where the groups are. Here the present placement is changed as little as possible:
//!
//! ```text
//!   per group     drop leaving nodes -> add or drop replicas up to the size -> swap replicas while that lowers the risk
//!   if none has changed     move replicas from nodes far above the mean load, or to nodes far below it
//! ```
//! Invariants:
//! - A node without a zone is a zone of its own. If no node has a zone, the ring places the groups.
//! - Every group gets the lowest [`Risk::excess`] that the nodes allow.
//! - Unless nodes leave or the size of the group changes, no move makes a group depend on a zone that it could do without.
//!   That also holds during the move, when the group needs the majorities of both placements.
//! - Every move lowers a risk or evens out the load, whichever other moves are made. So the moves come to an end.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_raft::{GroupId, NodeId};

use super::ring::Ring;
use super::{CONTROL_VOTERS_MAX, ChangeError, Topology};

/// The smallest number of voters that group 0 falls back to, if five voters would not survive the loss of a zone but
/// fewer would.
const CONTROL_VOTERS_MIN: usize = 3;

/// How a group's placement depends on single zones. A zone is *fatal* if the group has no majority without it.
#[derive(Debug)]
struct Risk<'a> {
    /// The number of replicas that would have to move to another zone so that no zone is fatal.
    excess: usize,
    /// The fatal zones, except those that hold only one replica.
    fatal: BTreeSet<&'a str>,
}

/// The number of groups on each node that is not leaving, without group 0.
type Loads = BTreeMap<NodeId, usize>;

impl Topology {
    /// The zone of a node, if it has one.
    #[must_use]
    pub fn zone(&self, node: NodeId) -> Option<&str> {
        self.zones.get(&node).map(String::as_str)
    }

    /// Records the zones that nodes have reported. An empty name means none. `None` if nothing changes.
    pub(crate) fn with_zones<'a>(
        &self,
        zones: impl Iterator<Item = (NodeId, &'a str)>,
    ) -> Result<Option<Self>, ChangeError> {
        let mut next = self.clone();
        next.zones.extend(zones.map(|(node, zone)| (node, zone.to_owned())));
        next.zones.retain(|node, zone| !zone.is_empty() && self.node(*node).is_some());
        self.changed(next)
    }

    /// For each zone, the groups that have no majority without it. Zones that stop no group are left out.
    pub(crate) fn stopped_by_zones(&self) -> BTreeMap<String, Vec<u32>> {
        let mut stopped = BTreeMap::new();
        for zone in self.zones.values().collect::<BTreeSet<_>>() {
            let stops = |group: &u32| {
                let replicas = self.replicas(GroupId(*group));
                2 * replicas.iter().filter(|node| self.zones.get(node) != Some(zone)).count() <= replicas.len()
            };
            stopped.insert(zone.clone(), (0..self.groups()).filter(stops).collect::<Vec<_>>());
        }
        stopped.retain(|_, groups| !groups.is_empty());
        stopped
    }

    fn risk(&self, replicas: &[NodeId], size: usize) -> Risk<'_> {
        let spare = crate::rules::replicas_per_zone(size);
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        replicas.iter().filter_map(|node| self.zone(*node)).for_each(|zone| *counts.entry(zone).or_default() += 1);
        counts.retain(|_, count| *count > spare);
        Risk { excess: counts.values().map(|count| count - spare).sum(), fatal: counts.into_keys().collect() }
    }

    /// Where each group should be.
    pub(super) fn placements_in_zones(&self) -> Vec<Vec<NodeId>> {
        let mut loads: Loads = self.placeable().map(|node| (node.id, 0)).collect();
        self.placements[1..].iter().for_each(|replicas| count(&mut loads, &[], replicas));
        let size = loads.len().min(self.replication_factor as usize);
        let mut placements = vec![self.control_voters(&loads)];
        for before in &self.placements[1..] {
            let after = self.safest(before, size, &loads);
            count(&mut loads, before, &after);
            placements.push(after);
        }
        if placements[1..] == self.placements[1..] {
            self.even_out(&mut placements[1..], size, &loads);
        }
        placements
    }

    fn control_voters(&self, loads: &Loads) -> Vec<NodeId> {
        let fewest = CONTROL_VOTERS_MIN.max(self.replication_factor as usize);
        let sizes = [CONTROL_VOTERS_MAX, fewest].map(|size| size.min(CONTROL_VOTERS_MAX).min(loads.len()));
        let [many, few] = sizes.map(|size| self.safest(&self.placements[0], size, loads));
        let is_safe = |voters: &[NodeId]| self.risk(voters, voters.len()).excess == 0;
        if is_safe(&few) && !is_safe(&many) { few } else { many }
    }

    /// The placement of this size with the lowest risk that keeps the most replicas of `before`.
    fn safest(&self, before: &[NodeId], size: usize, loads: &Loads) -> Vec<NodeId> {
        let known = self.risk(before, before.len());
        let mut replicas: Vec<NodeId> = before.iter().copied().filter(|node| loads.contains_key(node)).collect();
        let cost = |replicas: &Vec<NodeId>| {
            let risk = self.risk(replicas, size);
            (
                risk.excess,
                risk.fatal.difference(&known.fatal).count(),
                replicas.iter().map(|node| loads[node]).sum::<usize>(),
            )
        };
        let grown = |replicas: &[NodeId]| {
            let others = loads.keys().filter(|node| !replicas.contains(node));
            others.map(|node| [replicas, &[*node]].concat()).min_by_key(cost)
        };
        let shrunk = |replicas: &[NodeId]| {
            (0..replicas.len())
                .map(|position| [&replicas[..position], &replicas[position + 1..]].concat())
                .min_by_key(cost)
        };
        while let Some(next) = match replicas.len().cmp(&size) {
            std::cmp::Ordering::Less => grown(&replicas),
            std::cmp::Ordering::Greater => shrunk(&replicas),
            std::cmp::Ordering::Equal if cost(&replicas).0 == 0 => None,
            std::cmp::Ordering::Equal => {
                shrunk(&replicas).and_then(|fewer| grown(&fewer)).filter(|swapped| cost(swapped).0 < cost(&replicas).0)
            }
        } {
            replicas = next;
        }
        replicas.sort_unstable();
        replicas
    }

    /// Evens out the loads of the nodes by moving at most one replica of each group. A node's load may exceed the mean
    /// by as much as the ring allows, and may fall below the mean by the same amount.
    fn even_out(&self, placements: &mut [Vec<NodeId>], size: usize, loads: &Loads) {
        let most = Ring::capacity(placements.len(), size, loads.len());
        let least = (2 * placements.len() * size).div_ceil(loads.len()).saturating_sub(most);
        // Count the replicas that nodes give up apart from the replicas that they receive, so that each move is an
        // improvement even if the others are not made.
        let (mut giving, mut taking) = (loads.clone(), loads.clone());
        for replicas in placements {
            let takers = taking.iter().filter(|(node, _)| !replicas.contains(node));
            let pairs = takers.flat_map(|(&to, &low)| replicas.iter().map(move |from| (*from, to, low)));
            let pairs = pairs.map(|(from, to, low)| (from, to, giving[&from], low));
            let needed = pairs.filter(|&(_, _, high, low)| high > low + 1 && (high > most || low < least));
            let moved =
                |from, to| replicas.iter().map(|&node| if node == from { to } else { node }).collect::<Vec<_>>();
            let is_safe = |&(from, to, _, _): &(NodeId, NodeId, usize, usize)| {
                let (before, after) = (self.risk(replicas, size), self.risk(&moved(from, to), size));
                after.excess <= before.excess && after.fatal.is_subset(&before.fatal)
            };
            let Some((from, to, ..)) = needed.filter(is_safe).max_by_key(|(_, _, high, low)| high - low) else {
                continue;
            };
            *replicas = moved(from, to);
            replicas.sort_unstable();
            count(&mut giving, &[from], &[]);
            count(&mut taking, &[], &[to]);
        }
    }
}

/// Updates `loads` for a group that moves from the nodes `before` to the nodes `after`.
fn count(loads: &mut Loads, before: &[NodeId], after: &[NodeId]) {
    for (node, load) in loads {
        *load = *load + usize::from(after.contains(node)) - usize::from(before.contains(node));
    }
}
