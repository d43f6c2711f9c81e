//! A client that asks outdated masters about all keys gets the right result, or an error.

use ringraft_net::wire::AdminRequest;
use ringraft_raft::NodeId;

use super::{Client, clients_of_leader, key};
use crate::cluster::{Cluster, TICK_US};

const FIVE_MINUTES_TICKS: u32 = (300_000_000 / TICK_US) as u32;

/// Gives each group a key, and a client that knows their only master.
fn filled() -> (Cluster, Client) {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    for group in [0, 1] {
        assert_eq!(client.answer(&mut cluster, &["SET", &key(group, 0), "v"]), "+OK");
    }
    assert_eq!(client.answer(&mut cluster, &["DBSIZE"]), ":2");
    (cluster, client)
}

fn transfer(cluster: &mut Cluster, group: u32, to: u64) {
    let from = cluster.leader(group);
    cluster.administrate(from, &AdminRequest::Transfer { group, to });
    cluster.tick(10);
    assert_eq!(cluster.find_leader(group), Some(to));
}

fn assert_refused(cluster: &mut Cluster, client: &mut Client, code: &str) {
    for command in ["DBSIZE", "FLUSHALL", "FLUSHDB"] {
        let reply = client.answer(cluster, &[command]);
        assert!(reply.starts_with(code), "{command}: {reply}");
    }
}

#[test]
fn a_master_refuses_while_the_client_may_not_know_of_a_new_one() {
    let (mut cluster, mut client) = filled();
    let new_master = client.node % 3 + 1;
    transfer(&mut cluster, 1, new_master);
    cluster.tick(200);

    // A client with outdated masters may also open a new connection.
    let mut late = Client::new(&mut cluster, client.node);
    assert_refused(&mut cluster, &mut client, "-CLUSTERDOWN");
    assert_refused(&mut cluster, &mut late, "-CLUSTERDOWN");

    assert!(client.answer(&mut cluster, &["CLUSTER", "SLOTS"]).starts_with('*'));
    let mut there = Client::new(&mut cluster, new_master);
    there.answer(&mut cluster, &["CLUSTER", "NODES"]);
    for master in [&mut client, &mut there] {
        assert_eq!(master.answer(&mut cluster, &["DBSIZE"]), ":1");
        assert_eq!(master.answer(&mut cluster, &["FLUSHALL"]), "+OK");
    }
}

#[test]
fn a_former_master_counts_nothing() {
    let (mut cluster, mut client) = filled();
    let new_master = client.node % 3 + 1;
    for group in [0, 1] {
        transfer(&mut cluster, group, new_master);
    }

    assert_refused(&mut cluster, &mut client, "-READONLY");
    assert_eq!(Client::new(&mut cluster, new_master).answer(&mut cluster, &["DBSIZE"]), ":2");
}

#[test]
fn a_master_that_has_restarted_does_not_rely_on_what_it_has_forgotten() {
    let (mut cluster, client) = filled();
    cluster.crash(client.node);
    cluster.restart(client.node);
    cluster.tick(100);
    for (group, to) in [(0, client.node % 3 + 1), (1, client.node % 3 + 1), (0, client.node)] {
        if cluster.leader(group) != to {
            transfer(&mut cluster, group, to);
        }
    }
    cluster.tick(200);

    let mut again = Client::new(&mut cluster, client.node);
    assert_refused(&mut cluster, &mut again, "-CLUSTERDOWN");
}

#[test]
fn a_connection_that_is_older_than_the_change_is_warned_however_late_it_asks() {
    let (mut cluster, mut client) = filled();
    let mut scanner = Client::new(&mut cluster, client.node);
    scanner.answer(&mut cluster, &["PING"]);
    transfer(&mut cluster, 1, client.node % 3 + 1);
    cluster.tick(FIVE_MINUTES_TICKS + 10);

    assert!(client.answer(&mut cluster, &["FLUSHALL"]).starts_with("-CLUSTERDOWN"));
    assert!(scanner.answer(&mut cluster, &["SCAN", "0"]).starts_with("-CLUSTERDOWN"));

    let mut fresh = Client::new(&mut cluster, client.node);
    for connection in [&mut client, &mut fresh] {
        assert_eq!(connection.answer(&mut cluster, &["DBSIZE"]), ":1");
    }
}

#[test]
fn a_client_that_fetched_the_masters_during_an_election_is_refused() {
    let (mut cluster, _) = filled();
    for (group, to) in [(0, 1), (1, 2)] {
        if cluster.leader(group) != to {
            transfer(&mut cluster, group, to);
        }
    }
    cluster.tick(FIVE_MINUTES_TICKS + 100);

    // Node 1 shows itself as the master of both groups while it does not reach node 2.
    let mut client = Client::new(&mut cluster, 1);
    cluster.nodes[0].shard.peer_disconnected(NodeId(2));
    client.answer(&mut cluster, &["CLUSTER", "SLOTS"]);
    cluster.tick(1);
    cluster.link_all();
    cluster.tick(200);

    assert_refused(&mut cluster, &mut client, "-CLUSTERDOWN");
}
