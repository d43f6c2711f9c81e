//! Replies that clients rely on. The expected ones are those of Valkey 9.1.

use ringraft_net::redis::{Value, reply};
use ringraft_net::wire::Operation;

use super::{Client, key, script};
use crate::cluster::{Cluster, TICK_US};

fn cluster_and_client(nodes: u64) -> (Cluster, Client) {
    let mut cluster = Cluster::new(nodes);
    let leader = cluster.leader(0);
    cluster.tick(4);
    let client = Client::new(&mut cluster, leader);
    (cluster, client)
}

#[test]
fn wait_counts_the_replicas_of_a_majority_not_the_nodes() {
    let (mut cluster, mut client) = cluster_and_client(3);
    assert_eq!(client.ask(&mut cluster, "WAIT 1 100"), ":1\r\n");
    for line in ["WAIT one 100", "WAIT 1 1.5", "WAIT 1 -1", "WAIT 1 9223372036854775807", "WAIT 1"] {
        assert!(client.ask(&mut cluster, line).starts_with("-ERR"), "{line}");
    }
    cluster.retarget(0, &[client.node], &[]);
    cluster.settle_members(0);
    assert_eq!(client.ask(&mut cluster, "WAIT 1 100"), ":0\r\n");
}

#[test]
fn other_scripts_evict_none_that_was_loaded_or_is_in_use() {
    let (mut cluster, mut client) = cluster_and_client(1);
    let name = |source: &str| ringraft_scripts::name_of(source.as_bytes());
    client.ask(&mut cluster, "SCRIPT LOAD return(-1)");
    client.ask(&mut cluster, "EVAL return(-2) 0");
    for number in 0..1_100 {
        assert_eq!(client.answer(&mut cluster, &["EVAL", &format!("return({number})"), "0"]), format!(":{number}"));
        if number % 500 == 0 {
            assert_eq!(client.answer(&mut cluster, &["EVALSHA", &name("return(-2)"), "0"]), ":-2");
        }
    }
    let exists = format!("SCRIPT EXISTS {} {} {}", name("return(-1)"), name("return(-2)"), name("return(0)"));
    assert_eq!(client.ask(&mut cluster, &exists), "*3\r\n:1\r\n:1\r\n:0\r\n");
}

#[test]
fn the_time_never_goes_back() {
    let (mut cluster, mut client) = cluster_and_client(1);
    let mut last_us = 0;
    for step in 0..3_000 {
        // The milliseconds of the wall clock begin in the middle of those of the monotonic one.
        let node = &mut cluster.nodes[0];
        node.clock_us += 70;
        node.ahead_ms = u64::from(node.clock_us % 1_000 >= 500);
        let Some(Value::List(parts)) = Value::parse(client.ask(&mut cluster, "TIME").as_bytes()) else { panic!() };
        let unix_us = parts.iter().fold(0, |sum, part| match part {
            Value::Bytes(digits) => sum * 1_000_000 + String::from_utf8_lossy(digits).parse::<u64>().unwrap(),
            other => panic!("{other:?}"),
        });
        assert!(unix_us > last_us && (step == 0 || unix_us < last_us + TICK_US), "{unix_us} after {last_us}");
        last_us = unix_us;
    }
}

#[test]
fn ranges_mean_the_same_alone_in_a_transaction_and_in_a_script() {
    let ((mut cluster, mut client), key) = (cluster_and_client(3), key(0, 0));
    let mut ask = |line: &str| {
        let line = line.replace("_K", &key);
        client.answer(&mut cluster, &line.split(' ').collect::<Vec<_>>())
    };
    assert_eq!(ask("SET _Kc c") + &ask("ZADD _K -1 a 0 b 1 c"), "+OK:3");
    for (line, expected) in [
        ("GETRANGE _Kc -1 -3", "$0"),
        ("ZRANGE _K 0 -1 LIMIT 1 -1", "*3 $1 a $1 b $1 c"),
        ("ZRANGEBYSCORE _K ( 1e309", "*1 $1 c"),
        ("ZRANGESTORE _Ks _K ( -1e309 BYSCORE REV", ":1"),
        ("ZREMRANGEBYSCORE _K 1e309 1e309", ":0"),
    ] {
        assert_eq!(ask(line), expected, "{line}");
        assert_eq!(ask("MULTI") + &ask(line) + &ask("EXEC"), format!("+OK+QUEUED*1 {expected}"), "{line}");
        assert_eq!(ask(&format!("EVAL return(redis.call(unpack(ARGV))) 1 _K {line}")), expected, "{line}");
    }
    let built = Operation::command(&[b"GETRANGE", b"k", b"-1", b"-3"]);
    let text = reply::command(&[b"GETRANGE", b"k", b"1", b"0"]);
    assert_eq!(built, Operation::Command { group: None, text }, "the Rust client and the gateways do the same");
}

#[test]
fn scripts_return_all_types_of_resp3() {
    let (mut cluster, mut client) = cluster_and_client(1);
    let cases = [
        ("{double=1.5}", "$3 1.5", ",1.5"),
        ("{double=0/0}", "$3 nan", ",nan"),
        ("{map={a={double=3}}}", "*2 $1 a $1 3", "%1 $1 a ,3"),
        ("{set={a=true}}", "*1 $1 a", "~1 $1 a"),
        ("{big_number='12345678901234567890'}", "$20 12345678901234567890", "(12345678901234567890"),
        ("{{verbatim_string={format='txt',string='&\\r\\n_'}},7}", "*2 $4 & _ :7", "*2 =8 txt:& _ :7"),
    ];
    for version in ["2", "3"] {
        client.answer(&mut cluster, &["HELLO", version]);
        for (value, two, three) in cases {
            let replied = client.answer(&mut cluster, &["EVAL", &format!("return {value}"), "0"]);
            assert_eq!(replied, if version == "2" { two } else { three }, "{value}");
        }
    }
}

#[test]
fn info_has_the_figures_that_redis_cli_shows() {
    let (mut cluster, mut client) = cluster_and_client(1);
    let mut waiting = Client::new(&mut cluster, 1);
    assert_eq!(waiting.ask(&mut cluster, "BLPOP list 0"), "");
    let info = client.ask(&mut cluster, "INFO");
    let figure = |name: &str| {
        let found = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.parse::<u64>().ok());
        found.unwrap_or_else(|| panic!("no {name} in {info}"))
    };
    assert_eq!((figure("blocked_clients"), figure("total_connections_received")), (1, figure("connected_clients")));
    ["used_memory", "total_commands_processed", "loading"].into_iter().for_each(|name| _ = figure(name));
}

#[test]
fn only_operators_flush_scripts_and_reset_statistics() {
    let (mut cluster, mut operator) = cluster_and_client(1);
    let mut user = Client::new(&mut cluster, 1);
    let clients = cluster.nodes[0].shard.clients();
    user.id = clients.open_for([].into(), ringraft_access::Caller::nobody()).expect("space");
    clients.speak_redis(user.id);
    let exists = format!("SCRIPT EXISTS {}", ringraft_scripts::name_of(b"return(1)"));
    script(&mut cluster, &mut operator, "", "EVAL return(1) 0 -> :1");
    for line in ["SCRIPT FLUSH", "CONFIG RESETSTAT"] {
        let refusal = user.ask(&mut cluster, line);
        assert!(refusal.starts_with("-NOPERM") && refusal.contains("--cluster operate"), "{refusal}");
    }
    let lines = format!("{exists} -> *1 :1\n SCRIPT FLUSH -> +OK\n {exists} -> *1 :0\n CONFIG RESETSTAT -> +OK");
    script(&mut cluster, &mut operator, "K", &lines);
}
