//! `MULTI`, `EXEC` and `WATCH`, step by step.

use super::{Client, clients_of_leader, command, key, script};
use crate::cluster::Cluster;

#[test]
fn a_transaction_is_done_as_a_whole_or_not_at_all() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let (mut client, mut other) = (Client::new(&mut cluster, leader), Client::new(&mut cluster, leader));
    script(
        &mut cluster,
        &mut client,
        &key,
        "EXEC -> -ERR EXEC without MULTI
         DISCARD -> -ERR DISCARD without MULTI
         MULTI -> +OK
         EXEC -> *0
         MULTI -> +OK
         EXEC now -> -ERR wrong number of arguments for 'exec' command
         EXEC -> -ERR EXEC without MULTI
         MULTI -> +OK
         SET K 1 -> +QUEUED
         INCR K -> +QUEUED
         INCRBY K x -> +QUEUED
         GET K -> +QUEUED
         EXEC -> *4 +OK :2 -ERR value is not an integer or out of range $1 2
         MULTI -> +OK
         SET K 5 -> +QUEUED
         FLY K -> -ERR unknown command 'FLY', with args beginning with: 'K'
         EXEC -> -EXECABORT Transaction discarded because of previous errors.
         MULTI -> +OK
         SET K 5 -> +QUEUED
         PING -> -ERR a transaction has only commands about keys
         DISCARD -> +OK
         GET K -> $1 2
         WATCH K -> +OK
         MULTI -> +OK
         DISCARD -> +OK
         WATCH K -> +OK"
            .replace("'K'", &format!("'{key}'"))
            .as_str(),
    );
    script(&mut cluster, &mut other, &key, "SET K 7 -> +OK");
    script(
        &mut cluster,
        &mut client,
        &key,
        "MULTI -> +OK
         SET K 8 -> +QUEUED
         EXEC -> *-1
         WATCH K -> +OK
         MULTI -> +OK
         INCR K -> +QUEUED
         EXEC -> *1 :8
         MULTI -> +OK
         INCR K -> +QUEUED
         EXEC -> *1 :9
         WATCH K -> +OK",
    );
    script(&mut cluster, &mut other, &key, "INCR K -> :10");
    script(&mut cluster, &mut client, &key, "MULTI -> +OK\nEXEC -> *-1\nWATCH K -> +OK\nUNWATCH -> +OK");
    script(&mut cluster, &mut other, &key, "SET K 1 -> +OK");
    script(&mut cluster, &mut client, &key, "MULTI -> +OK\nINCR K -> +QUEUED\nEXEC -> *1 :2");
    let lines = ["WATCH K", "MULTI", "INCR K", "EXEC", "GET K"].map(|line| command(&line.replace('K', &key)));
    client.send(&mut cluster, &lines.concat()).expect("good commands");
    assert_eq!(client.replied(), "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:3\r\n$1\r\n3\r\n", "a pipeline");
}

#[test]
fn a_nested_multi_or_watch_aborts_the_transaction() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    script(
        &mut cluster,
        &mut client,
        &key(0, 0),
        "MULTI -> +OK
         SET K 1 -> +QUEUED
         MULTI -> -ERR Command 'multi' not allowed inside a transaction
         SET K 2 -> +QUEUED
         EXEC -> -EXECABORT Transaction discarded because of previous errors.
         MULTI -> +OK
         SET K 3 -> +QUEUED
         WATCH K -> -ERR Command 'watch' not allowed inside a transaction
         EXEC -> -EXECABORT Transaction discarded because of previous errors.
         EXISTS K -> :0",
    );
}

#[test]
fn unwatch_is_queued_and_leaves_the_watches_of_its_transaction() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    let key = key(0, 0);
    // The commands of a pipeline, and the replies from its last `EXEC` on.
    for (lines, expected) in [
        ("MULTI;UNWATCH;UNWATCH;EXEC", "*2 +OK +OK"),
        ("SET K 1;MULTI;UNWATCH;INCR K;UNWATCH;UNWATCH;GET K;UNWATCH;EXEC;INCR K", "*6 +OK :2 +OK +OK $1 2 +OK :3"),
        ("WATCH K;MULTI;INCR K;UNWATCH;INCR K;EXEC", "*3 :4 +OK :5"),
        ("WATCH K;MULTI;UNWATCH;EXEC", "*1 +OK"),
        ("WATCH K;INCR K;MULTI;UNWATCH;INCR K;EXEC;GET K", "*-1 $1 6"),
        ("MULTI;UNWATCH;SET K 1;SET elsewhere 1;EXEC;MULTI;INCR K;EXEC", "*1 :7"),
        (
            "MULTI;UNWATCH;INCR K;SETRANGE K 1048576 x;EXEC;GET K",
            "-EXECABORT Transaction discarded because of: string exceeds maximum allowed size (proto-max-bulk-len) $1 7",
        ),
    ] {
        let commands: Vec<_> = lines.split(';').map(|line| command(&line.replace('K', &key))).collect();
        client.send(&mut cluster, &commands.concat()).expect("good commands");
        let replied = client.replied().trim_end().replace("\r\n", " ");
        assert!(replied.ends_with(&format!("+QUEUED {expected}")), "{lines}: {replied}");
    }
}
