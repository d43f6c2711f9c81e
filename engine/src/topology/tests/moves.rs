//! Tests which moves begin while nodes are down, lag or have no room, and what the outlook then says.

use ringraft_net::wire::Size;
use ringraft_raft::{GroupId, NodeId};

use super::model::{Model, REBUILD_AFTER_S};
use super::{addresses, ids};
use crate::topology::valid::PAUSED_MAX;
use crate::topology::{CONTROL_GROUP, NodeState, Placement, PlanBounds, Topology, plan};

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
    model.set_room(4, 0);
    assert_eq!((model.settle(), counts(&model), model.state(4)), (0, [0, 0, 18], Some(NodeState::Active)));
    model.placing.room.clear();
    assert_eq!(model.settle(), 18);
}

#[test]
fn groups_that_are_on_their_way_count_against_the_room() {
    let mut model = growing();
    model.set_room(4, 2);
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
fn moves_to_a_node_that_stays_dead_are_taken_back_and_planned_again() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model::new(6, 25, 4, 3);
        model.placing.placement = Some(placement);
        model.settle();
        model.set_factor(5);
        model.moves_max = 99;
        model.begin();

        // A restart is no reason to give up a copy.
        model.dead.push(NodeId(6));
        model.pass(2);
        assert_eq!(model.take_back(), 0);
        model.pass(3);
        assert!(model.take_back() > 0);

        model.held_up.clear();
        model.settle();
        assert!(model.topology.placements.iter().all(|replicas| replicas.len() == 5), "{placement:?}");
    }
}

/// Four moves to node 4 have begun, and that node has not been heard of for a while.
fn moving_to_a_silent_node() -> Model {
    let mut model = growing();
    model.is_copying = true;
    model.begin();
    model.dead.push(NodeId(4));
    model.pass(10);
    model
}

#[test]
fn a_move_that_has_ended_before_its_pause_is_not_taken_back() {
    let mut model = moving_to_a_silent_node();
    let targets = model.topology.placements.clone();
    model.change(model.next());
    assert!(model.topology.paused.iter().eq(model.held_up.keys()));
    assert_eq!(model.topology.placements, targets);

    model.held_up.clear();
    model.settle();
    assert_eq!((model.loads()[3], model.topology.paused), (4, Vec::new()));
}

#[test]
fn a_group_stays_paused_until_it_reports_on_the_topology_with_the_pause() {
    let mut model = moving_to_a_silent_node();
    let earlier = model.reports();
    model.change(model.next());

    let bounds = PlanBounds { moves_max: 4, transfers_max: 0 };
    assert_eq!(plan(&model.topology, &earlier, &model.alive(), bounds).next, None);
    let leaderless = plan(&model.topology, &[], &model.alive(), bounds).next;
    assert_eq!(leaderless.unwrap().paused, [], "they would keep other groups from their pause");

    assert_eq!(model.take_back(), 4);
    assert_eq!(model.topology.paused, []);
}

#[test]
fn a_paused_move_goes_on_if_its_node_returns() {
    let mut model = moving_to_a_silent_node();
    model.change(model.next());
    model.dead.clear();
    model.pass(1);
    assert_eq!((model.take_back(), model.topology.paused), (0, Vec::new()));
}

#[test]
fn many_moves_are_taken_back_in_turns() {
    let mut model = Model { moves_max: 999, ..Model::new(3, 201, 4, 3) };
    model.add(4);
    let begun = model.begin();
    assert!(begun > 4 * PAUSED_MAX);

    model.dead.push(NodeId(4));
    model.pass(10);
    for _ in 0..begun.div_ceil(PAUSED_MAX) {
        model.take_back();
    }
    assert!(model.held_up.is_empty());
}

#[test]
fn a_pause_needs_format_4_and_waits_for_older_members() {
    let mut model = moving_to_a_silent_node();
    let paused = model.next().unwrap();
    let text = String::from_utf8(paused.encode()).unwrap();
    assert!(text.starts_with(r#"{"format":4,"#) && text.contains(r#","paused":["#), "{text}");
    assert_eq!(Topology::decode(text.as_bytes()), Ok(paused));
    assert!(Topology::decode(text.replace("]}", ",25]}").as_bytes()).is_err(), "there is no group 25");

    model.placing.has_older_member = true;
    assert_eq!(model.next(), None);

    // The removal of that node still releases the groups.
    model.remove(4);
    assert_eq!((model.take_back(), model.topology.format()), (4, 1));
}

#[test]
fn a_lower_factor_that_was_to_keep_a_node_that_has_died_is_planned_again() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model { moves_max: 99, ..Model::new(5, 25, 4, 5) };
        model.placing.placement = Some(placement);
        model.set_factor(3);
        model.begin();

        model.dead.push(NodeId(2));
        assert!(model.take_back() > 0);
        model.held_up.clear();
        model.settle();
        assert_eq!((model.loads()[1], model.loads().iter().sum()), (0, 3 * 24), "{placement:?}");
    }
}

/// Five nodes, of which node 1 is being replaced by node 6.
fn replacing(placement: Placement) -> Model {
    let mut model = Model::new(5, 21, 4, 3);
    model.placing.placement = Some(placement);
    model.settle();
    model.change(model.topology.replace(NodeId(1), NodeId(6), &addresses(6, 4), 0).unwrap());
    model
}

#[test]
fn the_groups_wait_for_a_replacement_that_does_not_run_yet_until_it_is_lost() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = replacing(placement);
        model.dead.push(NodeId(6));
        model.pass(REBUILD_AFTER_S - 1);
        assert_eq!(model.settle(), 0);

        model.pass(1);
        model.settle();
        assert_eq!((model.state(1), model.loads()[4]), (None, 0));
    }
}

#[test]
fn a_group_keeps_its_size_while_it_waits_for_one_heir_and_the_other_has_no_room() {
    let mut model = Model::new(3, 5, 1, 3);
    for (old, new) in [(1, 4), (2, 5)] {
        model.change(model.topology.replace(NodeId(old), NodeId(new), &addresses(new, 1), 0).unwrap());
    }
    model.dead.push(NodeId(4));
    model.set_room(5, 0);
    model.settle();
    assert!(model.topology.placements.iter().all(|replicas| replicas.len() >= 3), "{:?}", model.topology);
}

#[test]
fn a_replacement_inherits_the_groups_but_only_those_that_fit() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = replacing(placement);
        let share = model.loads()[0];
        let mut small = model.clone();
        assert_eq!((model.settle(), model.loads()[4]), (share, share));

        small.set_room(6, 5);
        small.moves_max = 25;
        while small.begin() > 0 {}
        assert_eq!(small.loads()[5], 5);
    }
}

#[test]
fn no_move_begins_without_room_and_a_new_node_takes_what_waits() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model::new(4, 25, 4, 3);
        model.placing.placement = Some(placement);
        model.settle();
        (1..=4).for_each(|id| model.set_room(id, 0));
        model.remove(4);
        assert_eq!(model.settle(), 0);
        model.add(5);
        model.settle();
        assert_eq!(model.state(4), None, "{placement:?}");
    }
}

#[test]
fn each_group_counts_with_its_own_size() {
    let mut model = growing();
    model.set_room(4, 20);
    model.placing.sizes[7] = Size { memory_bytes: 1 << 40, disk_bytes: 1 };
    model.placing.sizes[8] = Size { memory_bytes: 1, disk_bytes: 1 << 40 };
    assert_eq!(model.settle(), 18);
    assert!([7, 8].iter().all(|group| !model.topology.replicas(GroupId(*group)).contains(&NodeId(4))));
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
fn on_the_ring_a_group_shrinks_to_nodes_that_work_and_goes_to_its_place_later() {
    let mut model = Model::new(5, 25, 4, 5);
    model.placing.placement = Some(Placement::Ring);
    model.set_factor(3);
    let of_ring = model.topology.clone().at_rest(Some(Placement::Ring));

    for (dead, behind) in [(ids(&[3]), Vec::new()), (Vec::new(), ids(&[3]))] {
        let mut model = Model { dead, behind, ..model.clone() };
        model.settle_with(|model, next| {
            let shrinking = model.moved(next).into_iter().filter(|group| model.topology.replicas(*group).len() == 5);
            shrinking.for_each(|group| assert!(!next.replicas(group).contains(&NodeId(3))));
        });
        assert_eq!(model.loads().iter().sum::<usize>(), 3 * 24);

        model.dead.clear();
        model.settle();
        assert_eq!(model.topology.placements, of_ring.placements);
    }
}

#[test]
fn group_0_has_no_fewer_voters_than_any_other_group() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model::new(7, 8, 1, 3);
        model.placing.placement = Some(placement);
        model.set_zones(&["a", "a", "a", "a", "a", "b", "c"]);
        for (factor, voters) in [(3, 3), (5, 5), (7, 7), (3, 3)] {
            model.set_factor(factor);
            model.settle();
            assert_eq!(model.topology.replicas(CONTROL_GROUP).len(), voters, "factor {factor}");
        }
    }
}

#[test]
fn group_0_gets_more_than_five_voters_only_when_all_members_can_read_that() {
    for placement in [Placement::Ring, Placement::Even] {
        let mut model = Model::new(7, 8, 1, 7);
        model.placing.placement = Some(placement);
        for (has_older_member, voters, format) in [(true, 5, 1), (false, 7, 4)] {
            model.placing.has_older_member = has_older_member;
            model.settle();
            assert_eq!((model.topology.replicas(CONTROL_GROUP).len(), model.topology.format()), (voters, format));
        }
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

        model.set_room(5, 0);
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
    model.set_room(6, 1);
    model.remove(1);
    assert_eq!(model.begin(), model.moves_max);
    assert_eq!(model.loads()[5], 1);
}
