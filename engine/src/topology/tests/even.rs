//! Tests the placement `even`: its rule, and its properties for random clusters and histories.

use proptest::prelude::*;
use ringraft_net::wire::Size;
use ringraft_raft::{GroupId, NodeId};

use super::model::Model;
use super::zones::{ZONES, fatal};
use super::{addresses, ids};
use crate::topology::{GROUPS_MAX, NODES_MAX, NodeState, Placement, Topology};

/// The difference between the highest and the lowest count.
fn spread(counts: &[usize]) -> usize {
    counts.iter().max().unwrap() - counts.iter().min().unwrap()
}

/// Asserts that the cores of each shard are even, and that the nodes are, with the spare replicas on the lowest ids.
fn assert_even(model: &Model) {
    let (cores, loads) = (model.cores(), model.loads());
    assert!(cores.iter().all(|shard| spread(shard) <= 1), "{cores:?}");
    assert!(spread(&loads) <= 1 && loads.is_sorted_by(|first, second| first >= second), "{loads:?}");
}

/// The replicas that would have to leave fatal zones.
fn risk(topology: &Topology, replicas: &[NodeId]) -> usize {
    let held_in = |zone| replicas.iter().filter(|node| topology.zone(**node) == Some(zone)).count();
    fatal(topology, replicas).into_iter().map(|zone| held_in(zone) - ((replicas.len() - 1) / 2).max(1)).sum()
}

/// Whether a group keeps its size, and loses no leaving node. Its move is then for balance or for the zones.
fn is_free(model: &Model, next: &Topology, group: GroupId) -> bool {
    let before = model.topology.replicas(group);
    before.len() == next.replicas(group).len()
        && before.iter().all(|node| model.state(node.0) != Some(NodeState::Leaving))
}

#[test]
fn a_grown_cluster_relieves_its_busiest_core_and_copies_little_more_than_the_new_shares() {
    for (nodes, busiest) in [(4, 5), (6, 3), (12, 2)] {
        let mut model = Model::new(3, 168, 28, 3);
        (4..=nodes).for_each(|id| model.add(id));
        let copies = model.settle();
        assert_even(&model);
        assert_eq!(model.cores().concat().into_iter().max(), Some(busiest));

        let new_shares: usize = model.loads()[3..].iter().sum();
        assert!(copies <= new_shares + new_shares / 10, "{copies} copies for {new_shares} replicas");
    }
}

#[test]
fn the_largest_difference_goes_first() {
    let mut model = Model { moves_max: 1, ..Model::new(2, 8, 2, 1) };
    model.place(&[&[1], &[2], &[1], &[2], &[1], &[2], &[1]]);
    assert_eq!(model.cores(), [[0, 3], [4, 0]]);
    assert_eq!(model.moved(&model.next().unwrap()), [GroupId(1)]);
}

#[test]
fn among_equal_moves_a_group_gets_the_nodes_of_another() {
    let mut model = Model { moves_max: 1, ..Model::new(5, 6, 1, 2) };
    model.place(&[&[1, 2], &[1, 3], &[1, 4], &[4, 5], &[2, 3]]);
    let next = model.next().unwrap();
    assert_eq!(model.loads(), [3, 2, 2, 2, 1]);
    assert_eq!((model.moved(&next), next.replicas(GroupId(3))), (vec![GroupId(3)], &ids(&[4, 5])[..]));
}

#[test]
fn a_node_gives_before_it_takes() {
    // Node 1 holds all of shard 1, and node 2 nothing of it. On shard 0 it is the other way round.
    let mut model = Model { moves_max: 99, ..Model::new(2, 41, 2, 1) };
    model.place(&[&[1_u64][..], &[2]].repeat(20));
    while model.begin() > 0 {
        // Until a move ends, the replica is on both nodes.
        for (node, load) in (1..).map(NodeId).zip(model.loads()) {
            let departing = model.held_up.values().filter(|voters| voters.contains(&node)).count();
            assert!(load + departing <= 21, "node {node} holds {load} and {departing}");
        }
        assert_eq!(model.begin(), 0, "both wait until they have given");
        model.held_up.clear();
    }
    assert_eq!(model.cores(), [[10, 10], [10, 10]]);
}

#[test]
fn nodes_that_all_have_to_give_first_do_not_wait_for_each_other() {
    // Node 3 has no room, so the other two stay above their shares.
    let mut model = Model::new(3, 13, 2, 1);
    model.place(&[&[1_u64][..], &[2]].repeat(6));
    model.placing.room.insert(NodeId(3), Size::default());
    model.settle();
    assert_eq!(model.cores(), [[3, 3, 0], [3, 3, 0]]);
}

#[test]
fn the_largest_cluster_comes_to_rest_evenly() {
    for shards in [1, 256] {
        let mut model = Model::new(NODES_MAX as u64 - 1, GROUPS_MAX as u32, shards, 3);
        model.add(NODES_MAX as u64);
        assert!(model.outlook().groups_waiting > 0);
        model.topology = model.topology.at_rest(Some(Placement::Even));
        assert_even(&model);
        assert_eq!((model.next(), model.outlook().groups_waiting), (None, 0));
    }
}

/// What an operator does to a cluster.
#[derive(Clone, Debug)]
enum Change {
    Add,
    Remove(prop::sample::Index),
    Replace(prop::sample::Index),
    Factor(u32),
}

impl Change {
    /// Makes the change, unless it is refused. A node that joins gets the id `new`.
    fn make(&self, model: &mut Model, new: u64) {
        let topology = &model.topology;
        let (id, addresses) = (NodeId(new), addresses(new, topology.shards));
        let next = match self {
            Self::Add => topology.add(id, &addresses, 0),
            Self::Remove(which) => topology.remove(which.get(topology.nodes()).id),
            Self::Replace(which) => topology.replace(which.get(topology.nodes()).id, id, &addresses, 0),
            Self::Factor(factor) => topology.with_replication_factor(*factor),
        };
        model.change(next.ok().flatten());
    }
}

fn changes() -> impl Strategy<Value = Vec<Change>> {
    let change = prop_oneof![
        Just(Change::Add),
        any::<prop::sample::Index>().prop_map(Change::Remove),
        any::<prop::sample::Index>().prop_map(Change::Replace),
        (1..=9_u32).prop_map(Change::Factor),
    ];
    prop::collection::vec(change, 0..5)
}

/// Mostly small clusters, in which the rare cases are, and some with many nodes.
fn cluster() -> impl Strategy<Value = Model> {
    let nodes = prop_oneof![9 => 1..=9_u64, 1 => 10..=NODES_MAX as u64];
    let shape = (nodes, 1..=8_u16, 0..64_u32, 1..=5_u32, 1..=16_usize);
    shape.prop_map(|(nodes, shards, more_groups, factor, moves_max)| Model {
        moves_max,
        ..Model::new(nodes, u32::from(shards) + more_groups, shards, factor)
    })
}

/// Zones for the nodes in the order of their ids. Half of the clusters have none.
fn zones() -> impl Strategy<Value = Vec<&'static str>> {
    prop_oneof![Just(Vec::new()), prop::collection::vec(prop::sample::select(&ZONES[..]), NODES_MAX)]
}

/// Settles the cluster before the first change and after each, as far as `judge` lets it.
fn live(model: &mut Model, zones: &[&str], changes: &[Change], mut judge: impl FnMut(&Model, &mut Topology)) {
    model.set_zones(zones);
    model.settle_with(&mut judge);
    for (new, change) in (100..).zip(changes) {
        change.make(model, new);
        model.set_zones(zones);
        model.settle_with(&mut judge);
    }
}

/// What every move for balance lowers: the unevenness of the shards, that of the nodes, and the ids of the replicas.
fn unevenness(model: &Model) -> [usize; 3] {
    let squares = |counts: &[usize]| counts.iter().map(|count| count * count).sum();
    let loads = model.loads();
    [squares(&model.cores().concat()), squares(&loads), loads.iter().enumerate().map(|(node, load)| node * load).sum()]
}

proptest! {
    #[test]
    fn whichever_moves_of_a_plan_are_made_they_improve_and_they_end(
        mut model in cluster(), zones in zones(), changes in changes(), mut random: u64,
    ) {
        live(&mut model, &zones, &changes, |model, next| {
            let moved = model.moved(next);
            assert!(moved.len() <= model.moves_max);
            for group in moved {
                random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                if random >> 63 == 0 {
                    next.placements[group.0 as usize] = model.topology.replicas(group).to_vec();
                }
            }

            let is_for_balance = |group: &GroupId| {
                is_free(model, next, *group) && risk(next, next.replicas(*group)) == risk(next, model.topology.replicas(*group))
            };
            let mut made = model.clone();
            for group in model.moved(next).into_iter().filter(is_for_balance) {
                made.topology.placements[group.0 as usize] = next.replicas(group).to_vec();
            }
            assert!(made.topology == model.topology || unevenness(&made) < unevenness(model));
        });

        let outlook = model.outlook();
        prop_assert_eq!([outlook.groups_moving, outlook.groups_waiting, outlook.groups_held_back], [0; 3]);
        prop_assert!(model.topology.nodes().iter().all(|node| node.state == NodeState::Active));
        if model.topology.zones.is_empty() {
            assert_even(&model);
        }
    }

    #[test]
    fn no_move_raises_the_risk_from_zones(mut model in cluster(), zones in zones(), changes in changes()) {
        live(&mut model, &zones, &changes, |model, next| {
            for group in (0..next.groups()).map(GroupId).filter(|group| is_free(model, next, *group)) {
                let (before, after) = (model.topology.replicas(group), next.replicas(group));
                let is_as_safe = risk(next, after) <= risk(next, before) && fatal(next, after).is_subset(&fatal(next, before));
                assert!(is_as_safe, "{before:?} to {after:?} in {next:?}");
            }
        });
    }

    #[test]
    fn while_the_nodes_disagree_groups_move_only_if_they_must(mut model in cluster(), zones in zones(), changes in changes()) {
        model.placing.placement = None;
        live(&mut model, &zones, &changes, |model, next| {
            for group in (0..next.groups()).map(GroupId).filter(|group| is_free(model, next, *group)) {
                let (before, after) = (model.topology.replicas(group), next.replicas(group));
                assert!(before == after || risk(next, after) < risk(next, before), "{before:?} to {after:?}");
            }
        });
        prop_assert!(model.topology.nodes().iter().all(|node| node.state == NodeState::Active));
    }

    #[test]
    fn every_placement_follows_the_factor(
        mut model in cluster(), zones in zones(), changes in changes(),
        placement in prop::sample::select(&[None, Some(Placement::Ring), Some(Placement::Even)][..]),
    ) {
        model.placing.placement = placement;
        live(&mut model, &zones, &changes, |_, _| {});
        let size = model.topology.nodes().len().min(model.topology.replication_factor as usize);
        prop_assert!(model.topology.placements[1..].iter().all(|replicas| replicas.len() == size));
        prop_assert!(model.topology.placements[0].len() >= size.min(5));
    }

    #[test]
    fn a_node_becomes_active_only_when_it_has_all_its_groups(
        mut model in cluster(), zones in zones(), placement in prop::sample::select(&[Placement::Ring, Placement::Even][..]),
    ) {
        model.placing.placement = Some(placement);
        let new = NodeId(100);
        live(&mut model, &zones, &[Change::Add], |model, next| {
            let gains = |group: &GroupId| next.replicas(*group).contains(&new) && !model.topology.replicas(*group).contains(&new);
            let is_active = next.node(new).is_some_and(|node| node.state == NodeState::Active);
            assert!(!is_active || !model.moved(next).iter().any(gains));
        });
        prop_assert!(model.topology.nodes().iter().all(|node| node.state == NodeState::Active));
    }

    #[test]
    fn the_others_even_out_while_a_node_is_down_and_it_gets_nothing(
        nodes in 4..=9_u64, shards in 1..=4_u16, more_groups in 0..40_u32, which: prop::sample::Index,
    ) {
        let mut model = Model::new(nodes, u32::from(shards) + more_groups, shards, 3);
        let dead = which.get(model.topology.nodes()).id;
        model.dead.push(dead);
        model.add(100);
        model.settle_with(|model, next| {
            let keeps = |group: &GroupId| model.topology.replicas(*group).contains(&dead);
            assert!(model.moved(next).iter().filter(|group| next.replicas(**group).contains(&dead)).all(keeps));
        });

        for mut shard in model.cores() {
            shard.remove(dead.0 as usize - 1);
            prop_assert!(spread(&shard) <= 1, "{shard:?}");
        }
        prop_assert_eq!(model.state(100), Some(NodeState::Active));
    }
}
