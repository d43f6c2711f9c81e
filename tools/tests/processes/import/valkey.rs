//! Imports from a real Valkey, alone and as a secured cluster, and from a real Redis.

use std::io::Read as _;
use std::process::Stdio;

use ringraft_client::Value;
use ringraft_net::slots::slot;
use ringraft_tools::ports;

use super::{TIMEOUT, Target, bytes};
use crate::harness::eventually;
use crate::load_rivals::REDIS_TLS;

const LOCAL: &str = "--bind 127.0.0.1 --save '' --enable-debug-command yes";
/// A user who can write nothing, with the permissions that the manual names.
const READER: &str = "--user alice on '>hunter2' '~*' +@read +multi +exec +select +info '+cluster|nodes'";

/// Fills a server with each type, and imports it three times. `system` is `valkey` or `redis`.
fn every_type_arrives_and_a_mirror_deletes(system: &str) {
    let (mut target, port) = (Target::start(&[]), ports::free_run(1).expect("a port"));
    target.lab.start(&format!("{system}-server {LOCAL} --port {port} {READER}"), port);
    let cli = |words: &str| target.lab.tool(&format!("{system}-cli -p {port} {words}"));
    let source = format!("{system}://alice:hunter2@127.0.0.1:{port}");

    cli("debug populate 5000");
    cli(r#"eval "for n = 1, 9000 do redis.call('ZADD', 'scores', n / 3, 'p' .. n) end" 0"#);
    cli(r#"eval "redis.call('HSET', 'user', 'photo', '\\255\\0') redis.call('SET', '\\254', '')" 0"#);
    for words in [
        "zadd scores -inf last",
        "rpush list b a b",
        "sadd set x y",
        "expire set 9000",
        "set login ada ex 9000",
        "set far away px 9000000000000000000",
        "setrange largest 1048575 x",
        "set a*[b] glob",
        "set axxb other",
    ] {
        cli(words);
    }

    target.assert_counts(&format!("{source} --prefix a*[b]"), 0, &[("written", 1)]);
    target.assert_refused(&source, 1, "--mirror");
    target.assert_counts(&format!("{source} --keep-existing"), 0, &[("written", 5_009), ("kept", 1)]);

    assert_eq!(["ZCARD scores", "ZRANK scores p9000", "SCARD set"].map(|line| target.number(line)), [9_001, 9_000, 2]);
    assert_eq!(target.number(&format!("ZCOUNT scores {0} {0}", 1.0 / 3.0)), 1);
    assert_eq!(target.ask("LRANGE list 0 -1"), Value::List(["b", "a", "b"].map(bytes).into()));
    assert_eq!(target.ask("HGET user photo"), Value::Bytes(vec![255, 0]));
    assert_eq!((target.get([254]), target.ask("GET key:4999")), (Some(Vec::new()), bytes("value:4999")));
    assert_eq!((target.number("STRLEN largest"), target.number("TTL list")), (1 << 20, -1));
    for key in ["set", "login", "far"] {
        let end_ms: i64 = cli(&format!("pexpiretime {key}")).trim().parse().expect("a number");

        // Both servers round to milliseconds, and so does the import.
        assert!((1..=end_ms + 5).contains(&target.number(&format!("PEXPIRETIME {key}"))), "{key}");
    }

    for words in ["del key:1 key:2 list", "persist login", "srem set x"] {
        cli(words);
    }
    target.assert_counts(&format!("{source} --mirror"), 0, &[("written", 5_007), ("deleted", 3)]);
    assert_eq!(["EXISTS key:1", "TTL login", "SCARD set"].map(|line| target.number(line)), [0, -1, 1]);
}

#[test]
#[ignore = "needs valkey-server"]
fn every_type_of_valkey_arrives() {
    every_type_arrives_and_a_mirror_deletes("valkey");
}

#[test]
#[ignore = "needs redis-server"]
fn every_type_of_redis_arrives() {
    every_type_arrives_and_a_mirror_deletes("redis");
}

#[test]
#[ignore = "needs valkey-server 9"]
fn what_cannot_be_stored_is_named() {
    let (mut target, port) = (Target::start(&[]), ports::free_run(1).expect("a port"));
    target.lab.start(&format!("valkey-server {LOCAL} --port {port}"), port);
    for words in [
        "hset plain field value",
        "xadd events * a 1",
        "setrange string 1048576 x",
        r#"eval "for n = 1, 3 do redis.call('RPUSH', 'list', string.rep('x', 500000)) end" 0"#,
        r#"eval "redis.call('HSET', 'hash', 'field', string.rep('x', 3000000))" 0"#,
        r#"eval "redis.call('SET', 'forged', '\\0ringraft/h') redis.call('SET', '\\0ringraft/access', '')" 0"#,
        "set '' empty",
        "hset session user ada code 1234",
        "hexpire session 9000 fields 1 code",
        "-n 2 set elsewhere 2",
    ] {
        target.lab.tool(&format!("valkey-cli -p {port} {words}"));
    }

    let source = format!("redis://127.0.0.1:{port}");
    target.assert_refused(&source, 2, "it has keys in database 2");
    for flag in ["--dry-run", ""] {
        let ended = target.assert_counts(&format!("{source}/0 {flag}"), 1, &[("written", 1), ("left_out", 8)]);
        for key in ["events", "string", "list", "hash", "forged", r"\u{0}ringraft/access", "", "session"] {
            assert!(ended.stderr.contains(&format!("left out \"{key}\": ")), "{key}: {}", ended.stderr);
        }
        assert!(ended.stdout.contains(r#""key":"events""#), "{}", ended.stdout);
        assert_eq!(target.number("EXISTS plain"), i64::from(flag.is_empty()));
    }

    target.assert_counts(&format!("{source}/2 --keep-existing"), 0, &[("written", 1)]);
    assert_eq!((target.ask("GET elsewhere"), target.get("session")), (bytes("2"), None));
}

/// Two masters with a password and TLS, each with half of the slots.
struct SecuredPair {
    target: Target,
    ports: [u16; 2],
}

impl SecuredPair {
    fn start() -> Self {
        let (mut target, first) = (Target::start(&[]), ports::free_run(4).expect("ports"));
        let ports = [first, first + 1];
        for port in ports {
            let cluster =
                format!("--cluster-enabled yes --cluster-config-file {port}.conf --cluster-port {}", port + 2);
            let tls = format!("--port 0 --tls-port {port} --tls-cluster yes --tls-auth-clients no {REDIS_TLS}");
            target.lab.start(&format!("valkey-server {LOCAL} {cluster} {tls} --requirepass hunter2 {READER}"), port);
        }

        let pair = Self { target, ports };
        for (node, slots) in ["0 8191", "8192 16383"].into_iter().enumerate() {
            pair.cli(node, &format!("cluster set-config-epoch {}", node + 1));
            pair.cli(node, &format!("cluster addslotsrange {slots}"));
        }
        pair.cli(0, &format!("cluster meet 127.0.0.1 {} {}", ports[1], ports[1] + 2));
        let is_ready = |node| pair.cli(node, "cluster info").contains("state:ok");
        eventually(TIMEOUT, || (is_ready(0) && is_ready(1)).then_some(())).expect("the nodes meet");
        pair
    }

    fn cli(&self, node: usize, words: &str) -> String {
        let line = format!("REDISCLI_AUTH=hunter2 valkey-cli -c --tls --insecure -p {} {words}", self.ports[node]);
        self.target.lab.tool(&line).trim().to_owned()
    }

    fn source(&self, login: &str) -> String {
        format!("rediss://{login}localhost:{} --redis-cacert ca.crt", self.ports[0])
    }
}

#[test]
#[ignore = "needs valkey-server"]
fn a_secured_cluster_is_read_from_all_its_masters() {
    let pair = SecuredPair::start();
    for number in 0..20 {
        pair.cli(0, &format!("hset key:{number} field {number}"));
    }
    assert!(pair.cli(0, "dbsize") != "0" && pair.cli(1, "dbsize") != "0");

    let target = &pair.target;
    target.assert_refused(&pair.source(""), 1, "requires a password: give --redis-password or REDISCLI_AUTH");
    target.assert_refused(&pair.source("alice:hunter22@"), 1, "refuses the user or the password");
    target.assert_counts(&pair.source("alice:hunter2@"), 0, &[("written", 20)]);
    target.assert_counts(&format!("{} --redis-password hunter2 --mirror", pair.source("")), 0, &[("written", 20)]);
    for number in 0..20 {
        assert_eq!(target.ask(&format!("HGET key:{number} field")), bytes(&number.to_string()));
    }

    pair.cli(0, &format!("cluster setslot 7 migrating {}", pair.cli(1, "cluster myid")));
    target.assert_refused(&format!("{} --mirror", pair.source("hunter2@")), 1, "is moving a slot");
}

#[test]
#[ignore = "needs valkey-server"]
fn a_mirror_deletes_nothing_if_a_slot_moves_during_the_scan() {
    let pair = SecuredPair::start();
    pair.target.ask("SET extra stays");

    // The names of these streams fill the pipe of standard error, which holds the import up within its scan.
    let name = format!("{{b}}{}", "s".repeat(100));
    pair.cli(0, &format!(r#"eval "for n = 1, 20000 do redis.call('XADD', KEYS[1] .. n, '*', 'a', 1) end" 1 {name}"#));
    let line = pair.target.line(&format!("import {} --mirror", pair.source("hunter2@")));
    let mut import = pair.target.lab.command(&line).stderr(Stdio::piped()).spawn().unwrap();
    let has_begun = || pair.cli(0, "info commandstats").contains("cmdstat_scan").then_some(());
    eventually(TIMEOUT, has_begun).expect("the scan begins");

    let (moved, new_owner) = (slot(b"a"), pair.cli(0, "cluster myid"));
    for node in [1, 0] {
        assert_eq!(pair.cli(node, &format!("cluster setslot {moved} node {new_owner}")), "OK");
    }

    let mut said = String::new();
    import.stderr.take().unwrap().read_to_string(&mut said).unwrap();
    assert_eq!(import.wait().unwrap().code(), Some(1));
    let last = said.lines().last().unwrap();
    assert!(last.contains("slots of the source have moved"), "{last}");
    assert_eq!(pair.target.ask("GET extra"), bytes("stays"));
}
