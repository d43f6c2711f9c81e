//! Imports from a real Valkey, alone and as a secured cluster, and from a real Redis.

use std::process::{Child, Stdio};

use ringraft_client::Value;
use ringraft_load::targets::access::Access;
use ringraft_load::targets::redis_reader::{RedisReader, ReplyItem};
use ringraft_net::slots::slot;
use ringraft_tools::ports;

use super::{TIMEOUT, Target, bytes};
use crate::harness::eventually;
use crate::load_rivals::REDIS_TLS;

const LOCAL: &str = "--bind 127.0.0.1 --save '' --enable-debug-command yes";
/// A user who can write nothing, with the permissions that the manual names.
const READER: &str = "--user alice on '>hunter2' '~*' +@read +multi +exec +watch +select +info '+cluster|nodes'";

/// One server, and a cluster to import it into.
struct Single {
    target: Target,
    system: &'static str,
    /// The next port is reserved too, and nothing listens there.
    port: u16,
}

impl Single {
    /// `system` is `valkey` or `redis`.
    fn start(system: &'static str) -> Self {
        let (mut target, port) = (Target::start(&[]), ports::free_run(2).expect("ports"));
        target.lab.start(&format!("{system}-server {LOCAL} --port {port} {READER}"), port);
        Self { target, system, port }
    }

    fn cli(&self, words: &str) -> String {
        self.target.lab.tool(&format!("{}-cli -p {} {words}", self.system, self.port)).trim().to_owned()
    }

    fn source(&self, flags: &str) -> String {
        format!("redis://alice:hunter2@127.0.0.1:{} {flags}", self.port)
    }
}

/// The command that adds streams with long names in the slot of `b`.
fn add_streams(count: usize) -> String {
    let name = format!("{{b}}{}", "s".repeat(100));
    format!(r#"eval "for n = 1, {count} do redis.call('XADD', KEYS[1] .. n, '*', 'a', 1) end" 1 {name}"#)
}

/// An import that is held up within its scan, because the names of streams fill the pipe of standard error.
struct HeldImport(Child);

impl HeldImport {
    /// `cli` runs a command on the server that gets the streams.
    fn start(target: &Target, arguments: &str, cli: impl Fn(&str) -> String) -> Self {
        cli(&add_streams(20_000));
        let mut command = target.lab.command(&target.line(&format!("import {arguments}")));
        let import = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("env runs");

        let has_begun = || cli("info commandstats").contains("cmdstat_scan").then_some(());
        eventually(TIMEOUT, has_begun).expect("the scan begins");
        Self(import)
    }

    /// Lets it run to its end. Returns its output, and the last line of its standard error.
    fn finish(self) -> (String, String) {
        let output = self.0.wait_with_output().expect("the import ends");
        assert_eq!(output.status.code(), Some(1));

        let said = String::from_utf8_lossy(&output.stderr);
        let last = said.lines().last().expect("a message");
        (String::from_utf8_lossy(&output.stdout).into_owned(), last.to_owned())
    }
}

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

#[test]
#[ignore = "needs valkey-server"]
fn a_mirror_keeps_the_older_value_of_a_key_that_is_left_out() {
    let single = Single::start("valkey");
    let target = &single.target;
    single.cli("setrange grown 1048576 x");
    single.cli("xadd events * a 1");
    for key in ["grown", "events", "extra"] {
        target.ask(&format!("SET {key} older"));
    }

    for flags in ["--mirror --dry-run", "--mirror"] {
        target.assert_counts(&single.source(flags), 1, &[("left_out", 2), ("deleted", 1)]);
    }
    assert_eq!(["grown", "events", "extra"].map(|key| target.get(key).is_some()), [true, true, false]);

    // These names have 20 MB, which is more than a mirror remembers.
    single.cli(r#"eval "for n = 1, 5000 do redis.call('XADD', string.rep('s', 4000) .. n, '*', 'a', 1) end" 0"#);
    target.ask("SET extra older");
    let said = target.import(&single.source("--mirror"), 1).stderr;
    assert!(said.contains("--mirror deletes nothing: 5002 keys are left out"));
    assert_eq!(["grown", "events", "extra"].map(|key| target.get(key).is_some()), [true; 3]);
}

#[test]
#[ignore = "needs valkey-server"]
fn the_check_of_the_clock_leaves_the_end_of_a_newer_value_alone() {
    let single = Single::start("valkey");
    let target = &single.target;
    single.cli("set login imported ex 9000");

    // The client overwrites the key as soon as it is there, which is while the import asks for its times.
    let line = target.line(&format!("import {}", single.source("")));
    let mut import = target.lab.command(&line).stdout(Stdio::null()).spawn().unwrap();
    loop {
        let has_ended = import.try_wait().unwrap().is_some();
        if target.ask("SET login newer XX PXAT 9000000000000") != Value::Null {
            break;
        }
        assert!(!has_ended, "the import has not written the key");
    }

    assert!(import.wait().unwrap().success());
    assert_eq!((target.ask("GET login"), target.number("PEXPIRETIME login")), (bytes("newer"), 9_000_000_000_000));
}

#[test]
#[ignore = "needs valkey-server"]
fn kept_keys_without_an_end_are_not_tried_one_by_one() {
    let single = Single::start("valkey");
    let target = &single.target;
    single.cli("debug populate 3000 {t}");
    target.assert_counts(&single.source(""), 0, &[("written", 3_000)]);
    single.cli(r#"eval "for n = 0, 2999 do redis.call('SET', '{t}:' .. n, 'newer', 'EX', 9000) end" 0"#);

    // Each write that waits for the one before it is an entry of the log.
    let log_index = || target.client.get("{t}").unwrap().position.index;
    let index_before = log_index();
    target.assert_counts(&single.source("--keep-existing"), 0, &[("written", 0), ("kept", 3_000)]);
    assert!(log_index() - index_before < 1_000);

    single.cli("set {t}:3000 absent ex 9000");
    target.assert_counts(&single.source("--keep-existing"), 0, &[("written", 1), ("kept", 3_000)]);
    assert!(target.number("TTL {t}:0") == -1 && target.number("TTL {t}:3000") > 0);
}

#[test]
#[ignore = "needs valkey-server"]
fn keys_that_end_while_they_wait_do_not_count_as_written() {
    let single = Single::start("valkey");

    // These are too few to fill a batch, so none is sent before the scan has ended.
    single.cli(r#"eval "for n = 1, 500 do redis.call('SET', n, 'short', 'EX', 3) end" 0"#);
    let import = HeldImport::start(&single.target, &single.source(""), |words| single.cli(words));
    eventually(TIMEOUT, || (single.cli("exists 500") == "0").then_some(())).expect("the keys end");

    let (counts, _) = import.finish();
    assert!(counts.starts_with("keys: 0 written"), "{counts}");
}

#[test]
#[ignore = "needs valkey-server and redis-server"]
fn a_server_at_its_memory_limit_is_imported() {
    for system in ["redis", "valkey"] {
        let single = Single::start(system);
        for words in ["debug populate 3000", "hset user name ada", "expire user 9000", "config set maxmemory 1"] {
            single.cli(words);
        }
        assert!(single.cli("set one more").starts_with("OOM"));

        let target = &single.target;
        target.assert_counts(&single.source(""), 0, &[("written", 3_001)]);
        assert_eq!((target.ask("HGET user name"), target.ask("GET key:7")), (bytes("ada"), bytes("value:7")));
        assert!(target.number("TTL user") > 0);
    }
}

#[test]
#[ignore = "needs redis-server"]
fn an_empty_transaction_on_a_full_server_tells_whether_a_watched_key_has_changed() {
    let single = Single::start("redis");
    single.cli("set key value");
    single.cli("config set maxmemory 1");
    let mut server = RedisReader::connect(&format!("127.0.0.1:{}", single.port), &Access::default()).unwrap();
    let mut ask = |words: &[&[u8]]| {
        server.queue(words);
        server.next_item().unwrap()
    };

    for (meanwhile, expected) in [("get key", ReplyItem::Array(0)), ("del key", ReplyItem::Null)] {
        ask(&[b"WATCH", b"key"]);
        single.cli(meanwhile);
        ask(&[b"MULTI"]);
        assert_eq!(ask(&[b"EXEC"]), expected);
    }
}

#[test]
#[ignore = "needs valkey-server"]
fn a_mirror_deletes_nothing_if_a_single_server_fails_over() {
    for field in ["role", "master_replid"] {
        let single = Single::start("valkey");
        single.target.ask("SET extra stays");
        let import = HeldImport::start(&single.target, &single.source("--mirror"), |words| single.cli(words));

        // A server that is a master again has begun another history.
        single.cli(&format!("replicaof 127.0.0.1 {}", single.port + 1));
        if field == "master_replid" {
            single.cli("replicaof no one");
        }

        let (_, last) = import.finish();
        assert!(last.contains(&format!("keys may be missing: its {field} was")), "{last}");
        assert_eq!(single.target.ask("GET extra"), bytes("stays"));
    }
}

/// Two masters with a password and TLS, each with half of the slots.
struct SecuredPair {
    target: Target,
    ports: [u16; 2],
}

impl SecuredPair {
    fn start() -> Self {
        let (target, first) = (Target::start(&[]), ports::free_run(4).expect("ports"));
        let ports = [first, first + 1];
        let mut pair = Self { target, ports };
        for node in [0, 1] {
            pair.start_node(node);
        }

        for (node, slots) in ["0 8191", "8192 16383"].into_iter().enumerate() {
            pair.cli(node, &format!("cluster set-config-epoch {}", node + 1));
            pair.cli(node, &format!("cluster addslotsrange {slots}"));
        }
        pair.cli(0, &format!("cluster meet 127.0.0.1 {} {}", ports[1], ports[1] + 2));
        pair.wait_until_ready();
        pair
    }

    fn start_node(&mut self, node: usize) {
        let port = self.ports[node];
        let cluster = format!("--cluster-enabled yes --cluster-config-file {port}.conf --cluster-port {}", port + 2);
        let tls = format!("--port 0 --tls-port {port} --tls-cluster yes --tls-auth-clients no {REDIS_TLS}");
        self.target.lab.start(&format!("valkey-server {LOCAL} {cluster} {tls} --requirepass hunter2 {READER}"), port);
    }

    fn wait_until_ready(&self) {
        let is_ready = |node| self.cli(node, "cluster info").contains("state:ok");
        eventually(TIMEOUT, || (is_ready(0) && is_ready(1)).then_some(())).expect("the nodes meet");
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
    let arguments = format!("{} --mirror", pair.source("hunter2@"));
    let import = HeldImport::start(&pair.target, &arguments, |words| pair.cli(0, words));

    let (moved, new_owner) = (slot(b"a"), pair.cli(0, "cluster myid"));
    for node in [1, 0] {
        assert_eq!(pair.cli(node, &format!("cluster setslot {moved} node {new_owner}")), "OK");
    }

    let (_, last) = import.finish();
    assert!(last.contains("slots of the source have moved"), "{last}");
    assert_eq!(pair.target.ask("GET extra"), bytes("stays"));
}

#[test]
#[ignore = "needs valkey-server"]
fn a_mirror_deletes_nothing_if_a_master_restarts_empty() {
    let mut pair = SecuredPair::start();
    pair.cli(1, "set a lost");
    pair.target.ask("SET extra stays");
    let arguments = format!("{} --mirror", pair.source("hunter2@"));
    let import = HeldImport::start(&pair.target, &arguments, |words| pair.cli(0, words));

    // If the other master comes first, its scan is over by now. So the restart breaks no connection that is in use.
    pair.cli(1, "shutdown nosave");
    pair.start_node(1);
    pair.wait_until_ready();

    let (_, last) = import.finish();
    assert!(last.contains("keys may be missing: its run_id was"), "{last}");
    assert_eq!(pair.target.ask("GET extra"), bytes("stays"));
}
