//! Which of several errors a client gets. The expected ones are those of a cluster of Valkey 9.1.

use ringraft_net::slots;
use ringraft_net::wire::AdminRequest;

use super::{Client, clients_of_leader, key};

#[test]
fn errors_about_slots_go_before_those_about_scripts_and_arguments() {
    let (mut cluster, [mut at_leader]) = clients_of_leader(|_| {});
    let mut at_follower = Client::new(&mut cluster, at_leader.node % 3 + 1);
    let cases = [
        ("EVALSHA # 1 a", "-NOSCRIPT", "-MOVED"),
        ("EVALSHA # 2 a b", "-CROSSSLOT", "-CROSSSLOT"),
        ("EVALSHA # 3 a", "-ERR Number of keys", "-ERR Number of keys"),
        ("EVALSHA short 3 a", "-NOSCRIPT", "-NOSCRIPT"),
        ("BLPOP a soon", "-ERR timeout", "-MOVED"),
        ("BLPOP a b soon", "-CROSSSLOT", "-CROSSSLOT"),
        ("BLMPOP soon 0 a LEFT", "-ERR numkeys", "-ERR numkeys"),
        ("GET a b", "-ERR wrong number", "-ERR wrong number"),
        ("MULTI", "+OK", "+OK"),
        ("SET a 1", "+QUEUED", "-MOVED"),
        ("SET b 1", "+QUEUED", "-MOVED"),
        ("EXEC", "-CROSSSLOT", "-EXECABORT"),
        ("MULTI", "+OK", "+OK"),
        ("EVALSHA # 2 a b", "-CROSSSLOT", "-CROSSSLOT"),
        ("EXEC", "-EXECABORT", "-EXECABORT"),
    ];
    for (line, of_leader, of_follower) in cases {
        for (client, expected) in [(&mut at_leader, of_leader), (&mut at_follower, of_follower)] {
            let replied = client.ask(&mut cluster, &line.replace('#', &"f".repeat(40)));
            assert!(replied.starts_with(expected), "{line}: {replied}");
        }
    }
}

#[test]
fn a_missing_permission_goes_before_a_redirection() {
    let document = br#"{"format":1,"epoch":1,"enforced":true,"roles":{"reader":{"keys":{"":["read"]}}},"users":{
        "rita":{"roles":["reader"],"certificates":["rita.example"]}}}"#;
    let (mut cluster, [at_leader]) = clients_of_leader(|_| {});
    let mut client = Client::new(&mut cluster, at_leader.node % 3 + 1);
    client.become_user(&mut cluster, document, "rita");
    assert!(client.ask(&mut cluster, "GET a").starts_with("-MOVED"));
    assert!(client.ask(&mut cluster, "SET a 1").contains("may not"));
}

#[test]
fn commands_that_meet_a_hand_over_are_sent_to_the_next_leader() {
    let key = key(0, 0);
    for stops in [false, true] {
        let (mut cluster, mut clients) = clients_of_leader::<3>(|_| {});
        let old = clients[0].node;
        clients[0].queue(&mut cluster, &["INCR", &key]);
        if stops {
            cluster.nodes[old as usize - 1].shard.begin_stop();
        } else {
            cluster.administrate(old, &AdminRequest::Transfer { group: 0, to: old % 3 + 1 });
        }
        clients[1].queue(&mut cluster, &["EVAL", "return redis.call('INCR', KEYS[1])", "1", &key]);
        clients[2].queue(&mut cluster, &["BLPOP", &key, "0"]);
        for client in &mut clients {
            let replied = client.await_reply(&mut cluster);
            assert_eq!(replied, format!("-MOVED {} 127.0.0.1:{}", slots::slot(key.as_bytes()), cluster.leader(0)));
        }
        assert!(cluster.nodes[old as usize - 1].shard.is_drained());
    }
}

#[test]
fn a_read_waits_for_the_first_commit_of_a_new_leader() {
    for turns in 0..18 {
        let (mut cluster, [at_old]) = clients_of_leader(|_| {});
        let mut client = Client::new(&mut cluster, at_old.node % 3 + 1);
        cluster.administrate(at_old.node, &AdminRequest::Transfer { group: 0, to: client.node });
        (0..turns).for_each(|turn| _ = cluster.turn(turn % 3));
        let replied = client.answer(&mut cluster, &["EXISTS", &key(0, 0)]);
        assert!(replied == ":0" || replied.starts_with("-MOVED"), "{replied}");
    }
}

#[test]
fn an_open_node_accepts_no_password() {
    let (mut cluster, [mut client]) = super::clients_of_leader(|_| {});
    for line in ["AUTH wrong", "AUTH app wrong", "AUTH default wrong", "HELLO 3 AUTH app wrong"] {
        let reply = client.ask(&mut cluster, line);
        assert!(reply.starts_with("-ERR") && reply.contains("without any password configured"), "{line}: {reply}");
    }
}

#[test]
fn no_command_stores_a_string_that_passes_for_a_collection() {
    let (mut cluster, [mut client]) = super::clients_of_leader(|_| {});
    for line in [
        "SET k #",
        "SET k # NX",
        "SETNX k #",
        "GETSET k #",
        "SETEX k 9 #",
        "PSETEX k 9000 #",
        "MSET {k}2 v k #",
        "MSETNX k #",
        "APPEND k #",
        "SETRANGE k 0 #",
        "EVAL redis.pcall('SET',KEYS[1],ARGV[1]) 1 k #",
        "EVAL redis.pcall('APPEND',KEYS[1],ARGV[1]) 1 k #",
    ] {
        let forged = line.replace('#', "\0ringraft/h\x01a\x01b");
        let reply = client.answer(&mut cluster, &forged.split(' ').collect::<Vec<_>>());
        assert!(reply.starts_with('-') && reply.contains("a string cannot begin with"), "{line}: {reply}");
        assert_eq!(client.answer(&mut cluster, &["DBSIZE"]), ":0", "{line}");
    }
}
