//! An entry is applied in one go, so transactions that may take long do not share one. Costly commands also bring snapshots forward.

use super::{Client, command, key};
use crate::cluster::{Cluster, group_of, settings, with};
use ringraft_engine::ports::settings::SnapshotSettings;

/// The entries that the transactions of 100 clients need, if they all arrive in one turn.
fn entries(prepare: &str, read: &str) -> u64 {
    let mut cluster = Cluster::of([with(settings(1, 1), |settings| settings.live.connections_max = 200)].into_iter());
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    Client::new(&mut cluster, leader).ask(&mut cluster, &prepare.replace('#', &key));
    let mut clients: Vec<Client> = (0..100).map(|_| Client::new(&mut cluster, leader)).collect();
    for client in &mut clients {
        for line in ["MULTI", "SET #-other 1", read] {
            assert!(client.ask(&mut cluster, &line.replace('#', &key)).starts_with('+'));
        }
    }
    let before = cluster.status(leader, 0).last_index;
    for client in &mut clients {
        client.received.extend(&command("EXEC"));
        cluster.nodes[0].shard.client_bytes(client.id, &mut client.received).expect("a good command");
    }
    cluster.settle();
    cluster.status(leader, 0).last_index - before
}

#[test]
fn transactions_that_return_much_get_entries_of_their_own() {
    let short = entries("SET # short", "GET #");
    let (long, repeated) = (entries("SETRANGE # 140000 long", "GET #"), entries("SADD # a", "SRANDMEMBER # -3000"));
    assert!(short > 1 && long > 4 * short && repeated > 4 * short, "{short} {long} {repeated}");
}

#[test]
fn a_snapshot_is_due_by_the_work_of_a_replay_too() {
    let snapshots = SnapshotSettings { log_bytes: 4 << 20, ..SnapshotSettings::default() };
    for (verb, is_due) in
        [("SET {board}small ", false), ("ZINCRBY {board} 1 ", false), ("ZUNIONSTORE {board} 2 {board} {board}", true)]
    {
        let mut cluster = Cluster::with(1, snapshots);
        let group = group_of("board");
        let leader = cluster.leader(group);
        let mut client = Client::new(&mut cluster, leader);
        let members: Vec<String> = (0..2_000).map(|number| format!("{number} player{number}")).collect();
        assert_eq!(client.ask(&mut cluster, &format!("ZADD {{board}} {}", members.join(" "))), ":2000\r\n");
        for number in 0..100 {
            let line = format!("{verb}player{number}");
            assert!(!client.answer(&mut cluster, &line.split(' ').collect::<Vec<_>>()).starts_with('-'));
        }
        cluster.tick(40);
        assert_eq!(cluster.status(leader, group).snapshot_index > 0, is_due, "{verb}");
    }
}
