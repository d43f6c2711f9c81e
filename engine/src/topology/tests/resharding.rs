//! Tests how a topology begins, shows and ends a change of the number of shards.

use super::{addresses, cluster};
use crate::topology::{LiveNode, PlanBounds, Topology, plan};
use ringraft_raft::NodeId;

fn begun() -> Topology {
    cluster(&[1, 2, 3], 4, 3).begin_resharding(2).unwrap().unwrap()
}

#[test]
fn every_node_sees_its_own_number_and_the_one_that_is_wanted() {
    let changed = begun().with_shards(2).unwrap();
    assert_eq!((changed.epoch(), changed.next_shards(), &changed.nodes()[2].addresses), (2, Some(2), &addresses(3, 2)));
    assert_eq!(changed.clone().with_shards(1).unwrap(), begun());
    let ended = changed.end_resharding().unwrap().unwrap();
    assert_eq!((ended.epoch(), ended.shards(), ended.next_shards()), (3, 2, None));
    assert_eq!(ended.with_shards(1).unwrap().wanted_shards(), 2, "a node that was left behind");
    let taken_back = begun().end_resharding().unwrap().unwrap();
    assert_eq!(taken_back.with_shards(2).unwrap().wanted_shards(), 1, "a node that had gone ahead");
}

#[test]
fn the_change_ends_when_all_nodes_report_to_a_leader_with_the_new_number() {
    let ends = |topology: &Topology, nodes: u64| {
        let alive: Vec<_> = (1..=nodes).map(|node| LiveNode { node: NodeId(node), leader_priority: 1 }).collect();
        plan(topology, &[], &alive, PlanBounds { moves_max: 1, transfers_max: 1 }).next.is_some()
    };
    let changed = begun().with_shards(2).unwrap();
    assert_eq!([ends(&begun(), 3), ends(&changed, 2), ends(&changed, 3)], [false, false, true]);
}

#[test]
fn nothing_else_changes_meanwhile() {
    let topology = begun();
    assert_eq!(topology.begin_resharding(2), Ok(None));
    for refused in [
        topology.begin_resharding(3),
        topology.add(NodeId(4), &addresses(4, 1), 0),
        topology.remove(NodeId(3)),
        topology.replace(NodeId(3), NodeId(4), &addresses(4, 1), 0),
        topology.with_zones([(NodeId(1), "a")].into_iter()),
    ] {
        assert!(refused.unwrap_err().to_string().contains("is changing to 2 shard(s)"));
    }
}

#[test]
fn what_stands_in_the_way_is_named() {
    let at = |addresses: [&str; 2]| {
        Topology::initial((1..).map(NodeId).zip(addresses.map(|address| vec![address.to_owned()])), 4, 1, 3).unwrap()
    };
    let leaving = cluster(&[1, 2], 4, 3).remove(NodeId(2)).unwrap().unwrap();
    for (topology, shards, cause) in [
        (cluster(&[1], 4, 3), 5, "has 4 group(s)"),
        (leaving, 2, "joining or leaving"),
        (at(["a:7100", "a:7101"]), 2, "`a:7101` is named twice"),
        (at(["a:7100", "b:65535"]), 2, "b:65536"),
    ] {
        let problem = topology.begin_resharding(shards).unwrap_err().to_string();
        assert!(problem.contains(cause), "{problem}");
    }
}
