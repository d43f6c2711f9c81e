//! The cluster knows the oldest protocol version of its members, whichever of them restart or are down.

use ringraft_net::wire::PROTOCOL_VERSION;
use ringraft_raft::NodeId;

use crate::cluster::Cluster;

const OLDER: u16 = PROTOCOL_VERSION - 1;

/// Lets the link from `node` to `peer` have this version.
fn link(cluster: &mut Cluster, node: u64, peer: u64, protocol: u16) {
    cluster.nodes[node as usize - 1].shard.peer_connected(NodeId(peer), protocol);
}

/// The version that every member speaks, as far as the leader of group 0 knows.
fn spoken_by_all(cluster: &mut Cluster) -> u16 {
    let leader = cluster.leader(0);
    cluster.nodes[leader as usize - 1].shard.oldest_protocol().at_least
}

#[test]
fn it_follows_the_oldest_node() {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(0);
    for protocol in [OLDER, PROTOCOL_VERSION, OLDER, PROTOCOL_VERSION] {
        link(&mut cluster, leader, leader % 3 + 1, protocol);
        cluster.tick(4);
        assert_eq!(spoken_by_all(&mut cluster), protocol);
    }
}

/// The nodes that remain restart one after the other, so none of their processes has seen node 3.
#[test]
fn it_counts_a_node_that_no_running_process_has_seen() {
    for protocol in [OLDER, PROTOCOL_VERSION] {
        let mut cluster = Cluster::new(5);
        cluster.tick(50);
        for node in [1, 2, 4, 5] {
            link(&mut cluster, node, 3, protocol);
        }
        cluster.crash(3);
        for node in [1, 2, 4, 5] {
            cluster.crash(node);
            cluster.restart(node);
            cluster.tick(50);
        }
        assert_eq!(spoken_by_all(&mut cluster), protocol);
    }
}

#[test]
fn a_leader_learns_of_a_downgraded_node_that_it_does_not_reach() {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(0);
    let (downgraded, witness) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    cluster.crash(downgraded);
    link(&mut cluster, witness, downgraded, OLDER);
    cluster.tick(50);
    assert_eq!(spoken_by_all(&mut cluster), OLDER);
}
