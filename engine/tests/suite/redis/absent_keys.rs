//! `WATCH` of an absent key notices that the key came and went.

use ringraft_net::wire::{AdminRequest, PROTOCOL_VERSION_BEFORE};
use ringraft_raft::NodeId;

use super::{Client, clients_of_leader};
use crate::cluster::Cluster;

/// Runs a transaction of one command, and returns whether it took effect.
fn commits(cluster: &mut Cluster, client: &mut Client) -> bool {
    assert_eq!(client.answer(cluster, &["MULTI"]), "+OK");
    assert_eq!(client.answer(cluster, &["SET", "{k}seats", "9"]), "+QUEUED");
    match client.answer(cluster, &["EXEC"]).as_str() {
        "*1 +OK" => true,
        "*-1" => false,
        other => panic!("{other}"),
    }
}

/// Sends commands that are separated by semicolons. `wait` lets a short time to live pass.
fn run(cluster: &mut Cluster, client: &mut Client, lines: &str) {
    for line in lines.split(';') {
        if line == "wait" {
            cluster.tick(20);
            continue;
        }
        let reply = client.answer(cluster, &line.split(' ').collect::<Vec<_>>());
        assert!(!reply.starts_with('-'), "{line}: {reply}");
    }
}

#[test]
fn every_way_to_come_and_go_aborts_the_transaction() {
    let (mut cluster, [mut client, mut other]) = clients_of_leader(|_| {});
    for lines in [
        "SET k v;DEL k",
        "SET k v NX;GETDEL k",
        "MSET k v {k}2 v;DEL k {k}2",
        "RPUSH k job;LPOP k",
        "SET k v PX 50;wait",
        "SET k v;FLUSHALL",
        "SET {k}2 v;RENAME {k}2 k;RENAME k {k}2",
        "MULTI;INCR k;DEL k;EXEC",
        "EVAL redis.call('INCR',KEYS[1])redis.call('DEL',KEYS[1]) 1 k",
        "SET k v;DEL k;WATCH k",
    ] {
        run(&mut cluster, &mut client, "WATCH {k}seats k");
        run(&mut cluster, &mut other, lines);
        assert!(!commits(&mut cluster, &mut client), "{lines}");
        assert_eq!(client.answer(&mut cluster, &["EXISTS", "k"]), ":0", "{lines}");
    }
}

#[test]
fn what_does_not_write_the_key_aborts_nothing() {
    let (mut cluster, [mut client, mut other]) = clients_of_leader(|_| {});
    run(&mut cluster, &mut other, "SET k v PX 50;wait");
    for lines in ["PING", "DEL k", "SET k v XX", "LPOP k", "WATCH k", "SET {k}2 v;DEL {k}2", "wait"] {
        run(&mut cluster, &mut client, "WATCH k");
        run(&mut cluster, &mut other, lines);
        assert!(commits(&mut cluster, &mut client), "{lines}");
    }

    for watch in ["WATCH k", "WATCH k {k}2"] {
        run(&mut cluster, &mut client, &format!("{watch};MULTI"));
        assert_eq!(client.answer(&mut cluster, &["EXEC"]), "*0", "{watch}");
    }
    assert_eq!(client.answer(&mut cluster, &["DBSIZE"]), ":1");
}

#[test]
fn a_key_that_is_removed_while_watch_runs_aborts_the_transaction() {
    let (mut cluster, [mut client, mut other]) = clients_of_leader(|_| {});
    run(&mut cluster, &mut other, "SET k v");

    other.queue(&mut cluster, &["DEL", "k"]);
    client.queue(&mut cluster, &["WATCH", "k"]);
    assert_eq!(client.await_reply(&mut cluster), "+OK");
    assert_eq!(other.await_reply(&mut cluster), ":1");

    run(&mut cluster, &mut other, "SET k v;DEL k");
    assert!(!commits(&mut cluster, &mut client));
}

#[test]
fn a_replica_that_has_restarted_from_a_snapshot_judges_alike() {
    for is_written in [false, true] {
        let (mut cluster, [mut client]) = clients_of_leader(|_| {});
        let group = crate::cluster::group_of("k");
        let successor = client.node % 3 + 1;
        run(&mut cluster, &mut client, "WATCH k");

        cluster.administrate(successor, &AdminRequest::Snapshot { group });
        cluster.tick(20);
        cluster.crash(successor);
        cluster.restart(successor);
        cluster.tick(20);

        cluster.administrate(client.node, &AdminRequest::Transfer { group, to: successor });
        cluster.tick(10);
        let mut other = Client::new(&mut cluster, successor);
        run(&mut cluster, &mut other, if is_written { "SET k v;DEL k" } else { "DEL k" });
        cluster.administrate(successor, &AdminRequest::Transfer { group, to: client.node });
        cluster.tick(10);

        assert_eq!(commits(&mut cluster, &mut client), !is_written);
        let seats = if is_written { "$-1" } else { "$1 9" };
        run(&mut cluster, &mut other, "READONLY");
        assert_eq!(other.answer(&mut cluster, &["GET", "{k}seats"]), seats);
    }
}

#[test]
fn beside_an_older_release_watch_works_and_logs_nothing() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    let older = NodeId(client.node % 3 + 1);
    cluster.nodes[client.node as usize - 1].shard.peer_connected(older, PROTOCOL_VERSION_BEFORE);

    let group = crate::cluster::group_of("k");
    let committed = cluster.status(client.node, group).commit_index;
    run(&mut cluster, &mut client, "WATCH k");
    assert_eq!(cluster.status(client.node, group).commit_index, committed);
    assert!(commits(&mut cluster, &mut client));
}
