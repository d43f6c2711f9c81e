//! Tests which moves begin while nodes are down, lag or have no room, and what the outlook then says.

use ringraft_raft::{GroupId, NodeId};

use super::ids;
use super::model::Model;
use crate::topology::{CONTROL_GROUP, NodeState, Placement};

/// The groups that move, wait and are held back.
fn counts(model: &Model) -> [u32; 3] {
    let outlook = model.outlook();
    [outlook.groups_moving, outlook.groups_waiting, outlook.groups_held_back]
}

/// Three nodes with 24 groups beside group 0, and a fourth that is joining. Its share is 18.
fn growing() -> Model {
    let mut model = Model::new(3, 25, 4, 3);
    model.add(4);
    model
}

#[test]
fn the_outlook_counts_each_move_once() {
    let mut model = growing();
    assert_eq!(counts(&model), [0, 19, 0], "group 0 gets a fourth voter too");
    assert_eq!((model.begin(), counts(&model)), (4, [4, 14, 0]));
    model.held_up.clear();
    assert_eq!((model.settle(), counts(&model)), (14, [0, 0, 0]));
}

#[test]
fn a_node_stays_joining_between_its_moves() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = growing();
        model.placing.placement = Some(placement);
        while model.begin() > 0 {
            assert_eq!(model.state(4), Some(NodeState::Joining));
            model.held_up.clear();
        }
        assert_eq!(model.state(4), Some(NodeState::Active));
    }
}

#[test]
fn a_node_without_room_gets_nothing_for_balance_and_becomes_active() {
    let mut model = growing();
    model.placing.room.insert(NodeId(4), 0);
    assert_eq!((model.settle(), counts(&model), model.state(4)), (0, [0, 0, 18], Some(NodeState::Active)));
    model.placing.room.clear();
    assert_eq!(model.settle(), 18);
}

#[test]
fn groups_that_are_on_their_way_count_against_the_room() {
    let mut model = growing();
    model.placing.room.insert(NodeId(4), 2);
    assert_eq!([model.begin(), model.begin()], [2, 0]);
}

#[test]
fn moves_to_a_node_that_has_died_delay_no_others() {
    let mut model = growing();
    assert_eq!(model.begin(), model.moves_max);
    model.dead.push(NodeId(4));
    model.add(5);
    model.settle();
    assert!(model.loads()[4] >= 16, "{:?}", model.loads());
    assert_eq!(model.state(5), Some(NodeState::Active));
}

#[test]
fn on_the_ring_a_node_becomes_active_if_moves_to_a_dead_one_block_its_own() {
    let mut model = growing();
    model.placing.placement = Some(Placement::Ring);
    assert_eq!(model.begin(), model.moves_max);
    model.dead.push(NodeId(4));
    model.add(5);
    assert_eq!((model.settle(), model.state(5)), (0, Some(NodeState::Active)));
}

#[test]
fn only_a_few_wanted_moves_wait_for_room_and_a_new_node_takes_the_others() {
    let mut model = Model::new(4, 25, 4, 3);
    model.settle();
    model.placing.room = (1..=4).map(|id| (NodeId(id), 0)).collect();
    model.remove(4);
    assert_eq!([model.begin(), model.begin()], [model.moves_max, 0]);
    model.add(5);
    model.settle();
    assert_eq!(model.loads()[3], 0, "the leaving node is in no target");
}

#[test]
fn a_leaving_node_is_emptied_onto_live_nodes_also_while_the_nodes_disagree() {
    for placement in [None, Some(Placement::Even)] {
        let mut model = Model::new(6, 25, 4, 3);
        model.placing.placement = placement;
        model.add(7);
        model.dead.push(NodeId(7));
        model.remove(1);
        model.settle();
        assert_eq!((model.state(1), model.loads()[5]), (None, 0));
    }
}

#[test]
fn a_higher_factor_passes_over_a_dead_node() {
    for (placement, zones) in [(Placement::Even, &[][..]), (Placement::Ring, &["a", "b", "c", "d", "e", "f"])] {
        let mut model = Model::new(6, 25, 4, 3);
        model.placing.placement = Some(placement);
        model.set_zones(zones);
        model.dead.push(NodeId(6));
        model.set_factor(5);
        model.settle();
        assert!(model.topology.placements.iter().all(|replicas| replicas.len() == 5), "{:?}", model.topology);
    }
}

#[test]
fn a_lower_factor_drops_the_dead_and_the_lagging_first() {
    for (placement, zones) in [(None, &[][..]), (Some(Placement::Ring), &["a", "b", "c", "d", "e"])] {
        let mut model = Model { moves_max: 99, ..Model::new(5, 25, 4, 5) };
        model.placing.placement = placement;
        model.set_zones(zones);
        (model.dead, model.behind) = (ids(&[1]), ids(&[2]));
        model.set_factor(3);
        assert!(model.next().unwrap().placements[1..].iter().all(|replicas| *replicas == ids(&[3, 4, 5])));
    }
}

#[test]
fn on_the_ring_a_group_shrinks_only_to_nodes_that_are_alive_and_have_caught_up() {
    let mut model = Model::new(5, 2, 1, 5);
    model.placing.placement = Some(Placement::Ring);
    model.set_factor(3);
    let target = model.next().unwrap().replicas(GroupId(1)).to_vec();

    model.behind = target[..1].to_vec();
    assert_eq!((model.next(), counts(&model)), (None, [0, 0, 1]));
    model.dead = std::mem::take(&mut model.behind);
    assert_eq!((model.next(), counts(&model)), (None, [0, 0, 1]));
}

#[test]
fn group_0_has_as_many_voters_as_the_factor_demands_and_at_most_five() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model::new(7, 8, 1, 3);
        model.placing.placement = Some(placement);
        model.set_zones(&["a", "a", "a", "a", "a", "b", "c"]);
        for (factor, voters) in [(3, 3), (5, 5), (7, 5), (3, 3)] {
            model.set_factor(factor);
            model.settle();
            assert_eq!(model.topology.replicas(CONTROL_GROUP).len(), voters, "factor {factor}");
        }
    }
}

#[test]
fn a_node_that_lags_is_relieved_by_a_lower_factor_although_other_groups_wait_for_it() {
    let mut model = Model::new(5, 25, 4, 5);
    model.placing.placement = Some(Placement::Ring);
    model.set_factor(3);
    let share = model.topology.clone().at_rest(Some(Placement::Ring));
    model.behind = ids(&[3]);
    model.settle();
    for group in (1..25).map(GroupId) {
        let size = if share.replicas(group).contains(&NodeId(3)) { 5 } else { 3 };
        assert_eq!(model.topology.replicas(group).len(), size, "group {}", group.0);
    }
}

#[test]
fn a_higher_factor_that_is_stuck_can_be_taken_back() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model::new(5, 25, 4, 3);
        model.placing.placement = Some(placement);
        model.settle();
        let before = model.topology.placements.clone();
        model.set_factor(5);
        assert_eq!(model.begin(), model.moves_max);

        model.placing.room.insert(NodeId(5), 0);
        model.set_factor(3);
        model.settle();
        assert_eq!(model.topology.placements, before, "{placement:?}");
    }
}

#[test]
fn a_small_node_gets_no_more_groups_of_a_leaving_one_than_it_has_room_for() {
    let mut model = Model::new(5, 25, 4, 3);
    model.settle();
    model.add(6);
    model.placing.room.insert(NodeId(6), 1);
    model.remove(1);
    assert_eq!(model.begin(), model.moves_max);
    assert_eq!(model.loads()[5], 1);
}
