//! Tests what happens to the groups of nodes that are lost.

use proptest::prelude::*;
use ringraft_net::status_report::Obstacle;
use ringraft_raft::NodeId;

use super::ids;
use super::model::{Model, REBUILD_AFTER_S};
use crate::topology::{CONTROL_GROUP, NodeState, Observation, Placement};

/// Settled nodes with three replicas of 24 groups beside group 0.
fn settled(nodes: u64, placement: Placement, zones: &[&str]) -> Model {
    let mut model = Model::new(nodes, 25, 4, 3);
    model.placing.placement = Some(placement);
    model.set_zones(zones);
    model.settle();
    model.pass(1);
    model
}

/// How many groups of the one node that is away cannot be rebuilt, and why.
fn kept(model: &Model) -> (u32, Option<Obstacle>) {
    let absence = &model.outlook().absences[0];
    (absence.groups_kept, absence.kept_for)
}

#[test]
fn a_lost_node_gives_up_its_groups_stays_a_member_and_gets_its_share_back() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = settled(5, placement, &[]);
        let shares = model.loads();
        model.dead.push(NodeId(2));
        model.pass(REBUILD_AFTER_S - 1);
        assert_eq!((model.settle(), kept(&model)), (0, (0, None)));

        model.pass(1);
        model.settle();
        assert_eq!((model.loads()[1], model.loads().iter().sum()), (0, 3 * 24));
        assert_eq!(model.state(2), Some(NodeState::Active));
        assert_eq!((model.outlook().groups_held_back, model.outlook().absences[0].groups), (0, 0));

        model.dead.clear();
        model.pass(59);
        assert_eq!(model.settle(), 0, "it may go again");
        assert!(model.outlook().groups_waiting > 0, "the cluster has not settled");
        model.pass(1);
        model.settle();
        assert_eq!((model.loads(), model.topology.replicas(CONTROL_GROUP).len()), (shares, 5));
    }
}

#[test]
fn seven_nodes_lose_four_and_the_last_three_have_every_vote() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = settled(7, placement, &[]);
        for node in 1..=4 {
            model.lose(&[node]);
            model.settle();
        }
        assert!(model.topology.placements.iter().all(|replicas| *replicas == ids(&[5, 6, 7])), "{placement:?}");

        model.lose(&[5]);
        assert_eq!(model.next(), None, "no group goes below the factor");
        assert_eq!(model.outlook().absences[4].kept_for, Some(Obstacle::NoSpareNode));
    }
}

#[test]
fn a_group_that_is_to_shrink_drops_a_lost_node_before_a_leaving_one_without_a_successor() {
    for placement in [Placement::Ring, Placement::Even] {
        // The nodes, how many of them are lost, and their zones. The new factor is the number of those that work.
        for (nodes, lost, zones) in [
            (5, 1, &[][..]),
            (4, 1, &[]),
            (7, 1, &[]),
            (7, 2, &[]),
            (5, 1, &["a", "b", "c", "d", "e"]),
            (5, 1, &["a", "a", "b", "b", "c"]),
        ] {
            let factor = nodes - lost;
            let mut model = Model::new(nodes, 8, 4, nodes as u32);
            model.placing.placement = Some(placement);
            model.set_zones(zones);
            model.settle();

            model.set_factor(factor as u32);
            model.remove(1);
            model.lose(&Vec::from_iter(factor + 1..=nodes));
            model.settle();

            let case = format!("{placement:?}, {lost} of {nodes} nodes, {zones:?}");
            let working = ids(&Vec::from_iter(1..=factor));
            let placements = &model.topology.placements;
            assert!(placements.iter().all(|replicas| *replicas == working), "{case}: {placements:?}");

            // The removal ends as soon as there is a successor.
            model.add(8);
            model.settle();
            assert_eq!(model.state(1), None, "{case}");
        }
    }
}

#[test]
fn a_group_with_fewer_working_nodes_than_its_lower_factor_drops_the_lost_ones_beyond_that() {
    for placement in [Placement::Ring, Placement::Even] {
        for (nodes, factor, working) in [(7, 5, 4), (7, 6, 4), (7, 6, 5), (5, 4, 3)] {
            let mut model = Model::new(nodes, 4, 1, nodes as u32);
            model.placing.placement = Some(placement);
            model.settle();
            model.set_factor(factor);

            // Any of them may return, and would then be worth more than one that stays away.
            model.pass(1);
            model.dead.extend((working + 1..=nodes).map(NodeId));
            model.pass(REBUILD_AFTER_S - 1);
            assert_eq!(model.settle(), 0, "{placement:?}, {working} of {nodes} nodes");

            // A leader of the older release would refuse the move, which would then hold up others.
            model.pass(1);
            let mut upgrading = model.clone();
            upgrading.placing.has_older_member = true;
            upgrading.settle();
            assert!(upgrading.topology.placements[1..].iter().all(|replicas| replicas.len() == nodes as usize));

            model.settle();
            for replicas in &model.topology.placements {
                assert_eq!(replicas.len(), factor as usize, "{placement:?}, {working} of {nodes} nodes");
                assert!((1..=working).all(|node| replicas.contains(&NodeId(node))), "{replicas:?}");
            }
        }
    }
}

#[test]
fn a_group_that_is_to_shrink_keeps_a_leaving_node_that_works_before_any_dead_one() {
    let shrunk = |nodes: u64, factor, leaving: &[u64], dead: &[u64], lost: &[u64]| {
        let mut model = Model::new(nodes, 2, 1, nodes as u32);
        model.settle();
        model.set_factor(factor);
        leaving.iter().for_each(|node| model.remove(*node));
        model.lose(lost);
        model.dead.extend(ids(dead));
        model.settle();
        model.topology.placements[1].clone()
    };

    let five = shrunk(7, 5, &[1], &[], &[5, 6, 7]);
    assert_eq!((five.len(), &five[..4]), (5, &ids(&[1, 2, 3, 4])[..]));
    assert_eq!(shrunk(5, 3, &[1, 2], &[2], &[5]), ids(&[1, 3, 4]));
}

#[test]
fn a_group_keeps_its_lost_node_while_fewer_nodes_stay_than_the_factor() {
    let mut model = Model::new(4, 2, 1, 3);
    model.place(&[&[1, 3, 4]]);
    model.remove(1);
    model.remove(2);
    model.lose(&[4]);
    model.dead.push(NodeId(2));

    let next = model.next().unwrap_or_else(|| model.topology.clone());
    assert!(next.placements[1].contains(&NodeId(4)), "{next:?}");
}

#[test]
fn a_failed_zone_moves_nothing_but_a_single_node_is_made_up_for_within_its_zone() {
    for placement in [Placement::Ring, Placement::Even] {
        let start = settled(6, placement, &["a", "a", "b", "b", "c", "c"]);
        for zone in [[1, 2], [3, 4], [5, 6]] {
            let mut model = start.clone();
            model.lose(&zone);
            assert_eq!((model.settle(), kept(&model).1), (0, Some(Obstacle::Zones)), "{placement:?}");
        }

        let mut model = start;
        model.lose(&[1]);
        model.settle();
        assert_eq!(model.loads()[..2], [0, 24]);
        assert!(model.topology.stopped_by_zones().is_empty());
    }
}

#[test]
fn a_node_gets_only_what_it_has_room_for() {
    let mut model = settled(4, Placement::Even, &[]);
    (2..=4).for_each(|node| model.set_room(node, 1));
    model.lose(&[1]);
    assert_eq!(kept(&model), (18 - 3, Some(Obstacle::NoRoom)));
    assert_eq!([model.begin(), model.begin()], [3, 0]);
}

#[test]
fn a_drained_node_neither_loses_groups_nor_gets_those_of_a_lost_one() {
    let mut model = settled(6, Placement::Even, &[]);
    model.placing.drained = ids(&[1]);
    let mut away = model.clone();
    away.lose(&[1]);
    assert_eq!(away.next(), None);

    let share = model.loads()[0];
    model.lose(&[2]);
    model.settle();
    assert_eq!(model.loads()[..2], [share, 0]);
    assert_eq!(model.outlook().groups_held_back, 0);
}

#[test]
fn a_node_that_comes_and_goes_is_emptied_once() {
    let mut model = settled(5, Placement::Even, &[]);
    let mut once = model.clone();
    once.lose(&[2]);

    let mut moves = 0;
    for _ in 0..20 {
        model.dead = ids(&[2]);
        model.pass(300);
        moves += model.settle();
        model.dead.clear();
        model.pass(30);
        moves += model.settle();
    }
    assert_eq!(moves, once.settle());
}

proptest! {
    #[test]
    fn no_rebuild_goes_below_the_factor_or_makes_a_group_depend_on_a_further_zone(
        zones in prop::collection::vec(prop::sample::select(&["a", "b", "c", "d"][..]), 4..10),
        factor in prop::sample::select(&[3_u32, 5][..]),
        deaths in prop::collection::vec(any::<prop::sample::Index>(), 1..5),
        is_ring: bool,
    ) {
        let mut model = Model::new(zones.len() as u64, 9, 2, factor);
        model.placing.placement = Some(if is_ring { Placement::Ring } else { Placement::Even });
        model.set_zones(&zones);
        model.settle();

        let size = zones.len().min(factor as usize);
        for death in deaths {
            model.lose(&[1 + death.index(zones.len()) as u64]);
            model.settle_with(|model, next| {
                assert!(next.placements.iter().all(|replicas| replicas.len() >= size), "{next:?}");
                let before = model.topology.stopped_by_zones();
                for (zone, groups) in next.stopped_by_zones() {
                    let depended = |group| before.get(&zone).is_some_and(|before| before.contains(group));
                    assert!(groups.iter().all(depended), "{:?} becomes {next:?}", model.topology);
                }
            });
        }
    }
}

#[test]
fn a_spare_node_that_is_full_is_named_as_lacking_room() {
    let mut model = Model::new(4, 13, 1, 3);
    model.settle();
    model.lose(&[4]);
    let full = |id: u64| (NodeId(id), Observation { serves: id != 4, takes_replicas: false });
    for _ in 0..5 {
        model.placing.absences.observe(&(1..=4).map(full).collect(), 1_000, 1_000 * REBUILD_AFTER_S);
    }
    assert_eq!(model.outlook().absences[0].kept_for, Some(Obstacle::NoRoom));
}

/// Five nodes and a sixth, to which as many groups are on their way as may move at once. They no longer fit there, and
/// node 1 is lost.
fn outgrown(placement: Placement, is_copying: bool) -> Model {
    let mut model = settled(5, placement, &[]);
    model.add(6);
    model.is_copying = is_copying;
    assert_eq!(model.begin(), model.moves_max);
    model.set_room(6, 0);
    model.lose(&[1]);
    model
}

#[test]
fn a_move_is_taken_back_if_its_group_has_outgrown_the_new_node() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = outgrown(placement, false);
        assert_eq!(model.take_back(), model.moves_max, "{placement:?}");
        model.settle();
        assert_eq!([model.loads()[0], model.loads()[5]], [0, 0], "{placement:?}");
    }
}

#[test]
fn a_copy_that_may_not_fit_goes_on_but_delays_no_rebuild() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = outgrown(placement, true);
        let copying = model.held_up.len();
        assert_eq!(model.begin(), model.moves_max, "{placement:?}");
        assert_eq!(model.loads()[5], copying, "{placement:?}");
    }
}
