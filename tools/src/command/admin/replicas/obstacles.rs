//! Finds out, before anything changes, whether the nodes can follow another replication factor.
//!
//! A group's leader adds no replica to a node without room, so a change that does not fit would only stop halfway. But by
//! then it would have filled the nodes, and they would refuse writes. So the sizes are predicted here, with the
//! controller's own planner.

use std::collections::BTreeMap;

use ringraft_engine::cluster_health::{ClusterReport, Unreachable};
use ringraft_engine::topology::{Placement, Topology};
use ringraft_net::status_report::ShardReport;
use ringraft_raft::{GroupId, NodeId};

/// What some groups take on a node.
#[derive(Clone, Copy, Debug, Default)]
struct Size {
    memory_bytes: u64,
    disk_bytes: u64,
}

/// The first reason why the cluster of `topology` must not get this factor, with the remedy.
pub(super) fn first(topology: &Topology, factor: u32, report: &ClusterReport) -> Option<String> {
    let changed = match topology.with_replication_factor(factor) {
        Ok(changed) => changed?,
        Err(error) => return Some(error.to_string()),
    };
    if factor < topology.replication_factor() {
        return None; // that frees room, and must be possible while nodes are down
    }

    // A node that is leaving gets no group, and may be dead.
    let staying = || topology.nodes().iter().filter(|node| node.is_placeable());
    for Unreachable { address, error } in &report.unreachable {
        if let Some(node) = staying().find(|node| node.addresses.contains(address)) {
            let id = node.id.0;
            return Some(format!("node {id} does not answer, so its room is not known: start or remove it ({error})"));
        }
    }

    let planned = changed.at_rest(agreed_placement(report));
    let sizes = group_sizes(report);
    let shortages: Vec<String> = staying().filter_map(|node| shortage(node.id, &planned, &sizes, report)).collect();
    (!shortages.is_empty()).then(|| {
        format!(
            "for {factor} replicas, {}. Raise memory_bytes_max, free space, add nodes, or delete keys",
            shortages.join("; ")
        )
    })
}

/// The setting `placement` of all nodes; `None` if they disagree.
fn agreed_placement(report: &ClusterReport) -> Option<Placement> {
    let is_of_all = |placement: &Placement| report.shards.iter().all(|shard| shard.placement == placement.name());
    [Placement::Ring, Placement::Even].into_iter().find(is_of_all)
}

/// The size of each group, by its largest replica: one that catches up is smaller.
fn group_sizes(report: &ClusterReport) -> BTreeMap<u32, Size> {
    let mut sizes: BTreeMap<u32, Size> = BTreeMap::new();
    for replica in report.shards.iter().flat_map(|shard| &shard.groups) {
        let size = sizes.entry(replica.group).or_default();
        size.memory_bytes = size.memory_bytes.max(replica.data_bytes);
        size.disk_bytes = size.disk_bytes.max(replica.snapshot_bytes);
    }
    sizes
}

/// What a node lacks for the groups that it has in the `planned` topology.
fn shortage(node: NodeId, planned: &Topology, sizes: &BTreeMap<u32, Size>, report: &ClusterReport) -> Option<String> {
    let shards: Vec<&ShardReport> = report.shards.iter().filter(|shard| shard.node == node.0).collect();

    // Every node holds group 0.
    let is_planned =
        |group: u32| group == 0 || group < planned.groups() && planned.replicas(GroupId(group)).contains(&node);
    let mut growth = Size::default();
    for (_, size) in sizes.iter().filter(|(group, _)| is_planned(**group)) {
        growth.memory_bytes = growth.memory_bytes.saturating_add(size.memory_bytes);
        growth.disk_bytes = growth.disk_bytes.saturating_add(size.disk_bytes);
    }
    for held in shards.iter().flat_map(|shard| &shard.groups) {
        growth.memory_bytes = growth.memory_bytes.saturating_sub(held.data_bytes);
        growth.disk_bytes = growth.disk_bytes.saturating_sub(held.snapshot_bytes);
    }

    // Each shard reports the free memory of the whole node, but only its own part of the free space.
    let rooms = || shards.iter().map(|shard| shard.room);
    let free_memory_bytes = rooms().filter_map(|room| room.memory_room_bytes).min();
    let free_disk_bytes = rooms().filter_map(|room| room.disk_room_bytes).reduce(u64::saturating_add);

    let lack = |what: &str, needed_bytes: u64, free_bytes: Option<u64>| {
        let free_bytes = free_bytes.filter(|free_bytes| needed_bytes > *free_bytes)?;
        Some(format!("{} MiB more of {what}, and has room for {}", needed_bytes.div_ceil(1 << 20), free_bytes >> 20))
    };
    let lacks = [
        lack("memory", growth.memory_bytes, free_memory_bytes),
        lack("disk space", growth.disk_bytes, free_disk_bytes),
    ];
    let lacks: Vec<String> = lacks.into_iter().flatten().collect();
    (!lacks.is_empty()).then(|| format!("node {} needs {}", node.0, lacks.join(", and ")))
}

#[cfg(test)]
mod tests {
    use ringraft_net::status_report::{ReplicaReport, RoomReport};

    use super::*;

    const MIB: u64 = 1 << 20;

    /// Five nodes and six groups, each of which takes 100 MiB of memory and 50 MiB on disk. Each node holds four.
    fn cluster() -> (Topology, ClusterReport) {
        let nodes = (1..=5).map(|node| (NodeId(node), vec![format!("h{node}:1")]));
        let topology = Topology::initial(nodes, 6, 1, 3).unwrap().at_rest(Some(Placement::Even));
        let shard = |node| {
            let held = (0..6).filter(|group| *group == 0 || topology.replicas(GroupId(*group)).contains(&NodeId(node)));
            let replica =
                |group| ReplicaReport { group, data_bytes: 100 * MIB, snapshot_bytes: 50 * MIB, ..Default::default() };
            let (memory_room_bytes, disk_room_bytes) = (Some(200 * MIB), Some(100 * MIB));
            ShardReport {
                node,
                groups: held.map(replica).collect(),
                placement: String::from("even"),
                room: RoomReport { memory_room_bytes, disk_room_bytes, ..RoomReport::default() },
                ..ShardReport::default()
            }
        };
        let shards = (1..=5).map(shard).collect();
        (topology, ClusterReport { shards, unreachable: Vec::new() })
    }

    #[test]
    fn a_higher_factor_needs_the_memory_and_the_space_of_the_new_groups() {
        let (topology, mut report) = cluster();
        assert_eq!(first(&topology, 5, &report), None, "it just fits");

        report.shards[1].room.memory_room_bytes = Some(199 * MIB);
        report.shards[3].room.disk_room_bytes = Some(99 * MIB);
        let refusal = first(&topology, 5, &report).unwrap();
        assert!(refusal.contains("node 2 needs 200 MiB more of memory, and has room for 199; node 4"), "{refusal}");
        assert!(refusal.contains("node 4 needs 100 MiB more of disk space, and has room for 99. "), "{refusal}");
        assert_eq!([4, 3, 1].map(|factor| first(&topology, factor, &report)), [None, None, None]);
    }

    #[test]
    fn a_silent_node_stops_only_a_rise_and_an_old_one_every_change() {
        let (topology, mut report) = cluster();
        assert!(first(&topology, 6, &report).unwrap().contains("6 replicas need 6 nodes"));

        report.shards.pop();
        report.unreachable.push(Unreachable { address: String::from("h5:1"), error: String::from("refused") });
        assert!(first(&topology, 5, &report).unwrap().starts_with("node 5 does not answer"));
        assert_eq!(first(&topology, 2, &report), None);
    }
}
