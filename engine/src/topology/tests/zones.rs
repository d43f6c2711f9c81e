//! Tests the placement in zones against a search over all placements, for random zones and changes.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::{addresses, cluster, load_of};
use crate::topology::{CONTROL_VOTERS, GroupReport, LiveNode, NodeState, PlanBounds, Topology, plan};
use ringraft_raft::{GroupId, NodeId};

pub(super) const ZONES: [&str; 5] = ["", "a", "b", "c", "d"];

fn zoned(zones: &[&str], groups: u32, factor: u32) -> Topology {
    let topology = cluster(&(1..=zones.len() as u64).collect::<Vec<_>>(), groups, factor);
    topology.with_zones((1..).map(NodeId).zip(zones.iter().copied())).unwrap().unwrap_or(topology)
}

/// The zones that hold several of these replicas, and whose loss leaves no majority.
pub(super) fn fatal(topology: &Topology, replicas: &[NodeId]) -> BTreeSet<&'static str> {
    let lost = |zone| replicas.iter().filter(|node| topology.zone(**node) == Some(zone)).count();
    ZONES.into_iter().filter(|zone| lost(zone) > 1 && 2 * lost(zone) >= replicas.len()).collect()
}

/// Every set of `size` nodes that stay.
fn choices(topology: &Topology, size: usize) -> Vec<Vec<NodeId>> {
    let nodes: Vec<NodeId> = topology.placeable().map(|node| node.id).collect();
    let chosen = |bits: u32| {
        (0..nodes.len()).filter(|position| bits >> position & 1 == 1).map(|position| nodes[position]).collect()
    };
    (0..1_u32 << nodes.len()).filter(|bits| bits.count_ones() as usize == size).map(chosen).collect()
}

/// Runs the controller, with groups that follow at once, until it rests. Returns the number of replicas that have moved.
fn settle(topology: &mut Topology, moves_max: usize) -> usize {
    let mut moved = 0;
    for _ in 0..500 {
        let report = |(group, membership)| {
            let (group, leader) = (GroupId(group), topology.replicas(GroupId(group))[0]);
            GroupReport { group, term: 1, epoch: topology.epoch(), leader, membership, behind: Vec::new() }
        };
        let reports: Vec<GroupReport> = (0..).zip(topology.memberships()).map(report).collect();
        let alive: Vec<_> =
            topology.nodes().iter().map(|node| LiveNode { node: node.id, leader_priority: 1 }).collect();
        let Some(next) = plan(topology, &reports, &alive, PlanBounds { moves_max, transfers_max: 0 }).next else {
            return moved;
        };
        for (before, after) in topology.placements.iter().zip(&next.placements) {
            moved += after.iter().filter(|node| !before.contains(node)).count();
            let is_free =
                before.len() == after.len() && before.iter().all(|node| topology.node(*node).unwrap().is_placeable());
            let is_as_safe = fatal(topology, after).is_subset(&fatal(topology, before));
            assert!(is_as_safe || !is_free || topology.zones.is_empty(), "{before:?} to {after:?} in {topology:?}");
        }
        *topology = next;
    }
    panic!("it never rests: {topology:?}");
}

#[test]
fn six_nodes_in_three_racks_survive_each_rack_with_the_fewest_moves() {
    let mut topology = zoned(&["a", "a", "b", "b", "c", "c"], 12, 3);
    let stopped = topology.stopped_by_zones().values().map(Vec::len).sum::<usize>();
    assert!(stopped > 0, "the ring alone is not safe");
    assert_eq!(settle(&mut topology, 4), stopped, "one replica of each such group");
    assert!(topology.stopped_by_zones().is_empty());
}

#[test]
fn group_0_has_three_voters_if_five_cannot_be_safe() {
    for (zones, voters, stopped) in
        [(&["a", "a", "a", "b", "c"][..], 3, 0), (&["a", "a", "b", "b", "c"], 5, 0), (&["a", "a", "a", "b", "b"], 5, 4)]
    {
        let mut topology = zoned(zones, 4, 3);
        settle(&mut topology, 4);
        let found = topology.stopped_by_zones().values().map(Vec::len).sum::<usize>();
        assert_eq!((topology.replicas(GroupId(0)).len(), found), (voters, stopped), "{zones:?}");
    }
}

#[test]
fn a_new_node_takes_groups_from_its_own_zone() {
    let mut topology = zoned(&["a", "b", "c"], 25, 3).add(NodeId(4), &addresses(4, 1), 0).unwrap().unwrap();
    topology = topology.with_zones([(NodeId(4), "a")].into_iter()).unwrap().unwrap();
    settle(&mut topology, 4);
    assert_eq!([1, 2, 3, 4].map(|node| load_of(&topology, NodeId(node))), [12, 24, 24, 12]);
}

proptest! {
    #[test]
    fn every_group_becomes_as_safe_as_it_can_be_and_never_less_safe(
        zones in prop::collection::vec(prop::sample::select(&ZONES[..]), 1..8),
        groups in 1_u32..20, factor in 1_u32..6, moves_max in 1_usize..5,
        changes in prop::collection::vec((0..4, any::<prop::sample::Index>(), prop::sample::select(&ZONES[..])), 0..5),
    ) {
        let mut topology = zoned(&zones, groups, factor);
        settle(&mut topology, moves_max);
        for (new, (kind, which, zone)) in (10..).zip(changes) {
            let (old, id) = (which.get(topology.nodes()).id, NodeId(new));
            let changed = match kind {
                0 => topology.add(id, &addresses(new, 1), 0),
                1 => topology.replace(old, id, &addresses(new, 1), 0),
                2 => topology.remove(old),
                _ => topology.with_zones([(old, zone)].into_iter()),
            };
            topology = changed.ok().flatten().unwrap_or(topology);
            topology = topology.with_zones([(id, zone)].into_iter()).unwrap().unwrap_or(topology);
            settle(&mut topology, moves_max);
        }
        prop_assert!(topology.nodes().iter().all(|node| node.state == NodeState::Active));
        if topology.zones.is_empty() {
            prop_assert_eq!(&topology.placements, &topology.placements_of_ring(groups, CONTROL_VOTERS));
        }
        let size = topology.nodes().len().min(factor as usize);
        for replicas in &topology.placements {
            let can_be_safe = choices(&topology, replicas.len()).iter().any(|other| fatal(&topology, other).is_empty());
            prop_assert_eq!(fatal(&topology, replicas).is_empty(), can_be_safe, "{:?} in {:?}", replicas, topology);
            prop_assert!(replicas.len() >= size);
        }
    }
}
