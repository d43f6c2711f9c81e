//! Tests which changes of the nodes and of the replication factor are refused, and that the refusal has the remedy.

use ringraft_raft::NodeId;

use super::model::Model;
use super::{addresses, ids};
use crate::topology::{ChangeError, NodeState, Placement, Topology, check_change};

fn settled(nodes: u64, factor: u32) -> Model {
    let mut model = Model::new(nodes, 13, 1, factor);
    model.settle();
    model
}

/// The refusal of a change, or the empty text.
fn refusal(model: &Model, next: Result<Option<Topology>, ChangeError>) -> String {
    let next = next.unwrap().unwrap();
    check_change(&model.topology, &next, &model.reports(), &model.alive(), &model.placing).err().unwrap_or_default()
}

fn of_removal(model: &Model, node: u64) -> String {
    refusal(model, model.topology.remove(NodeId(node)))
}

fn of_factor(model: &Model, factor: u32) -> String {
    refusal(model, model.topology.with_replication_factor(factor))
}

fn of_replacement(model: &Model, node: u64) -> String {
    refusal(model, model.topology.replace(NodeId(node), NodeId(9), &addresses(9, 1), 0))
}

#[test]
fn a_working_node_is_not_removed_below_the_factor_but_a_dead_one_is() {
    let mut model = settled(3, 3);
    assert!(
        of_removal(&model, 3).ends_with("First add a node, or accept fewer copies with `ringraft cluster replicas 2`")
    );

    model.dead = ids(&[3]);
    assert!(of_removal(&model, 2).contains("only 1 node(s) would work"));
    assert_eq!([of_removal(&model, 3), of_replacement(&model, 3), of_replacement(&model, 2)], ["", "", ""]);
}

#[test]
fn only_the_nodes_that_work_count_for_the_factor() {
    let mut model = settled(6, 5);
    assert_eq!(of_removal(&model, 1), "");
    model.dead = ids(&[6]);
    assert!(of_removal(&model, 1).contains("First start or replace node 6"));

    model.set_factor(3);
    model.settle();
    assert_eq!(of_factor(&model, 5), "");
    assert!(of_factor(&model, 6).contains("and the cluster has 5: start or replace node 6"));
}

#[test]
fn two_removals_do_not_add_up_to_what_one_may_not_do() {
    let mut model = settled(4, 3);
    model.remove(4);
    assert!(of_removal(&model, 3).contains("without nodes 3, 4"));
    model.dead = ids(&[3]);
    assert!(of_removal(&model, 3).contains("--undo"));
}

#[test]
fn a_removal_and_a_higher_factor_need_room_for_all_their_replicas() {
    for placement in [Placement::Ring, Placement::Even] {
        // Each node holds 9 of the 12 groups.
        let mut model = settled(4, 3);
        model.placing.placement = Some(placement);
        (1..=4).for_each(|node| model.set_room(node, 3));
        assert_eq!([of_removal(&model, 4), of_factor(&model, 4)], ["", ""]);

        model.set_room(2, 2);
        for refusal in [of_removal(&model, 4), of_factor(&model, 4)] {
            assert!(refusal.contains("no room for 1 group(s), whose new replicas need 100 MiB of memory"), "{refusal}");
            assert!(refusal.contains("too little memory on node 2."), "{refusal}");
        }
        assert_eq!([of_factor(&model, 2), of_replacement(&model, 4)], ["", ""]);
    }
}

#[test]
fn no_change_is_accepted_that_a_group_without_a_majority_could_not_make() {
    let mut model = settled(5, 3);
    model.place(&[&[1, 2, 3]]);
    model.dead = ids(&[1, 2]);
    for refusal in [of_removal(&model, 1), of_replacement(&model, 1), of_factor(&model, 1)] {
        assert!(
            refusal.contains("lost the majority, with nodes 1, 2 down") && refusal.contains("recover"),
            "{refusal}"
        );
    }
}

#[test]
fn a_removal_is_taken_back_by_an_operator_until_it_is_done() {
    let mut model = settled(5, 3);
    let shares = model.loads();
    let keep = |model: &Model| model.topology.keep(NodeId(5));
    assert_eq!(keep(&model), Ok(None), "it is not leaving");

    model.remove(5);
    model.change(model.next());
    let kept = keep(&model).unwrap().unwrap();

    let mut undone = Model { topology: kept, ..model.clone() };
    undone.settle();
    assert_eq!((undone.state(5), undone.loads()), (Some(NodeState::Active), shares));

    model.settle();
    assert_eq!(keep(&model), Err(ChangeError::Gone { id: 5 }));

    undone.change(undone.topology.replace(NodeId(5), NodeId(6), &addresses(6, 1), 0).unwrap());
    assert_eq!(keep(&undone), Err(ChangeError::Replaced { id: 5, new: 6 }));
}

#[test]
fn a_drain_is_stored_in_format_4_and_goes_with_its_node() {
    let mut model = settled(4, 3);
    model.change(model.topology.with_drained(&ids(&[4, 2, 9])).unwrap());
    let text = String::from_utf8(model.topology.encode()).unwrap();
    assert!(text.starts_with(r#"{"format":4,"#) && text.ends_with(r#","drained":[2,4]}"#), "{text}");
    assert_eq!(Topology::decode(text.as_bytes()).as_ref(), Ok(&model.topology));
    for wrong in ["[4,2]", "[2,9]", "[]"] {
        assert!(Topology::decode(text.replace(":[2,4]", &format!(":{wrong}")).as_bytes()).is_err(), "{wrong}");
    }

    model.remove(4);
    model.settle();
    assert_eq!(model.topology.drained, ids(&[2]));
}

#[test]
fn a_dead_node_is_removed_for_a_repair_that_has_no_room_until_then() {
    let mut model = settled(4, 3);
    model.dead = ids(&[1]);
    model.set_room(4, 0);
    assert!(of_removal(&model, 1).contains("no room"));

    model.repairing = ids(&[4]);
    model.pass(1);
    assert_eq!(of_removal(&model, 1), "");
    model.remove(1);
    model.settle();
    assert_eq!(model.state(1), None);

    model.repairing.clear();
    model.placing.room.clear();
    model.pass(5);
    model.settle();
    assert_eq!(model.loads(), [12; 3]);
}
