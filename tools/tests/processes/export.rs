//! An export keeps everything: what `list`, `get` and `get-batch` print, `put-batch` reads back with its end.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use ringraft_client::Options;
use ringraft_client::blocking::BlockingClient;
use ringraft_net::redis::Value as Reply;
use ringraft_tools::local_cluster::Shape;
use serde_json::{Value, json};

use crate::backup::{does, fails};
use crate::harness::{TestCluster, binary, eventually, shape, temp_dir, text};
use crate::operator::fed;

const TIMEOUT: Duration = Duration::from_secs(60);
/// A time in the year 2100, in milliseconds since 1970.
const END_MS: i64 = 4_102_444_800_123;

fn client_of(cluster: &TestCluster) -> BlockingClient {
    BlockingClient::connect(&[cluster.address(1)], Options::default()).expect("it serves")
}

/// Sends a command whose words are separated by blanks.
fn command(client: &BlockingClient, words: &str) -> Reply {
    client.command(&words.split(' ').map(str::as_bytes).collect::<Vec<_>>()).expect("it serves").value
}

/// Runs a command that must succeed with this input, and returns its output.
#[track_caller]
fn with_input(cluster: &TestCluster, words: &str, input: &str) -> String {
    let address = cluster.address(1);
    let output = fed(&words.split(' ').chain(["--addr", &address]).collect::<Vec<_>>(), input);
    assert!(output.status.success(), "{words}: {output:?}");
    text(&output)
}

/// Stores `count` values of 20,000 bytes, and starts an export that waits until its output is read.
fn export_of_large_values(cluster: &TestCluster, count: usize, flags: &[&str]) -> Child {
    let value = "v".repeat(20_000);
    let pairs: String = (0..count).map(|number| format!("key-{number:05}\t{value}\n")).collect();
    with_input(cluster, "put-batch --timeout-ms=60000", &pairs);

    let mut list = Command::new(binary());
    list.args(["list", "--addr", &cluster.address(1)]).args(flags);
    list.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it runs")
}

#[test]
fn every_type_comes_back_with_its_end_from_every_output() {
    let cluster = TestCluster::start(&Shape { groups: 3, ..shape(1) });
    let client = client_of(&cluster);

    let mut keys = Vec::new();
    for (verb, content) in
        [("SET", "text"), ("HSET", "a 1 b 2"), ("RPUSH", "b a b"), ("SADD", "a b"), ("ZADD", "1.5 a")]
    {
        for key in [format!("{verb}-stays"), format!("{verb}-ends")] {
            command(&client, &format!("{verb} {key} {content}"));
            keys.push(key.into_bytes());
        }
        command(&client, &format!("PEXPIREAT {verb}-ends {END_MS}"));
    }
    let names: String = keys.iter().map(|key| format!("{}\n", key.escape_ascii())).collect();
    client.command(&[b"SET", b"\xff\n", b"\xfe", b"PXAT", END_MS.to_string().as_bytes()]).expect("it serves");
    keys.push(b"\xff\n".to_vec());

    let content_of = |key: &Vec<u8>| {
        let end = client.command(&[b"PEXPIRETIME", key]).expect("it serves").value;
        (client.get(key.clone()).expect("it serves").value, end)
    };
    let before: Vec<_> = keys.iter().map(content_of).collect();
    assert_eq!(before.iter().filter(|(_, end)| *end == Reply::Integer(END_MS)).count(), 6);

    let all_names = with_input(&cluster, "list --keys-only", "");
    let of_binary_key = with_input(&cluster, "get-batch", "{\"key_hex\":\"ff0a\"}\n");
    let of_get: String = names.lines().map(|name| with_input(&cluster, &format!("get --json {name}"), "")).collect();
    let gets: String = names.lines().map(|name| format!("get {name}\n")).collect();
    let exports = [
        with_input(&cluster, "list", ""),
        with_input(&cluster, "list --json", ""),
        with_input(&cluster, "list --consistency=stale", ""),
        with_input(&cluster, "get-batch", &all_names),
        with_input(&cluster, "get-batch --json", &all_names),
        with_input(&cluster, "shell", "list\n"),
        with_input(&cluster, "shell --json", "list\n"),
        with_input(&cluster, "shell --json", &gets) + &of_binary_key,
        of_get + &of_binary_key,
    ];
    let expiring_line = format!("{}\n", json!({ "key": "SET-ends", "value": "text", "expires_at_ms": END_MS }));
    assert!(exports[0].contains(&expiring_line) && exports[0].contains("SET-stays\ttext\n"), "{}", exports[0]);

    for export in exports {
        with_input(&cluster, "delete-batch", &all_names);
        with_input(&cluster, "put-batch", &export);
        assert_eq!(keys.iter().map(content_of).collect::<Vec<_>>(), before, "{export}");
    }
}

#[test]
fn expiries_gives_the_version_and_the_end_of_each_key() {
    let cluster = TestCluster::start(&shape(1));
    let client = client_of(&cluster);
    command(&client, &format!("SET ends 1 PXAT {END_MS}"));
    command(&client, "RPUSH stays 1");

    let Reply::List(versions) = command(&client, "WATCH ends stays absent") else { panic!("no versions") };
    let expected = versions.into_iter().zip([END_MS, -1, -2]).flat_map(|(version, end)| [version, Reply::Integer(end)]);
    assert_eq!(command(&client, "EXPIRIES ends stays absent"), Reply::List(expected.collect()));
}

#[test]
fn the_ends_are_exported_within_low_limits_too() {
    // The lease of this token key would be too long, so the node refuses `EXPIRIES`, as one of protocol 11 does.
    let mut shape = shape(1);
    shape.node_arguments.extend(["--operations-max=3", "--key-bytes-max=64"].map(String::from));
    let cluster = TestCluster::start(&shape);
    let token_key = format!("{{z}}{}:token", "x".repeat(50));

    let mut lines = String::new();
    for (key, end_ms) in ["a", "b", "c", "d", "e", &token_key].into_iter().zip(END_MS..) {
        lines += &format!("{}\n", json!({ "key": key, "value": "1", "expires_at_ms": end_ms }));
    }
    with_input(&cluster, "put-batch", &lines);
    assert_eq!(with_input(&cluster, "list", ""), lines);
    assert_eq!(with_input(&cluster, "get-batch --in-flight=1", &lines), lines);
}

#[test]
fn a_key_whose_end_has_passed_does_not_come_to_life() {
    let cluster = TestCluster::start(&shape(1));
    let past = |key: &str| json!({ "key": key, "value": "old", "expires_at_ms": 1_000_000_000_000_u64 });
    let lines = format!("replaced\tnew\n{}\n{}\nother\t1\n", past("replaced"), past("absent"));

    let summary: Value = serde_json::from_str(&with_input(&cluster, "put-batch --json", &lines)).expect("JSON");
    assert_eq!((&summary["done"], &summary["expired"]), (&json!(4), &json!(2)));
    assert_eq!(with_input(&cluster, "list", ""), "other\t1\n");
}

#[test]
fn a_held_lock_ends_with_all_its_keys() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    for flags in [&[][..], &["--lock-keys"]] {
        // The holder writes the export.
        let holder = ["lock", "--addr", &address, "job", "--ttl=2s", "--", binary().to_str().expect("text")];
        let export = does(&[&holder[..], &["list", "--addr", &address], flags].concat());
        assert_eq!(export.matches("expires_at_ms").count(), 2 + flags.len(), "{export}");

        with_input(&cluster, "put-batch", &export);
        let is_empty = || with_input(&cluster, "list --lock-keys", "").is_empty().then_some(());
        eventually(TIMEOUT, is_empty).expect("nothing of the lock stays");
    }
}

#[test]
fn a_value_is_exported_with_its_own_end_while_both_change() {
    let cluster = TestCluster::start(&shape(1));
    let client = client_of(&cluster);
    let write = |end_ms: i64| {
        let end = end_ms.to_string();
        let end = end.as_bytes();
        let set: &[&[u8]] = &[b"SET", b"text", end, b"PXAT", end];
        client
            .commands(&[], &[set, &[b"HSET", b"hash", b"end", end], &[b"PEXPIREAT", b"hash", end]])
            .expect("it serves");
    };
    write(END_MS);

    let is_done = AtomicBool::new(false);
    let address = cluster.address(1);
    let output = thread::scope(|scope| {
        scope.spawn(|| (END_MS..).take_while(|_| !is_done.load(Ordering::Relaxed)).for_each(write));
        let output = fed(&["shell", "--addr", &address], &"list\n".repeat(300));
        is_done.store(true, Ordering::Relaxed);
        output
    });

    assert_eq!(text(&output).lines().count(), 600, "{}", String::from_utf8_lossy(&output.stderr));
    for line in text(&output).lines() {
        let object: Value = serde_json::from_str(line).expect("JSON");
        assert!(object["value"].as_str().expect("text").ends_with(&object["expires_at_ms"].to_string()), "{line}");
    }
}

#[test]
fn an_export_prints_before_it_has_read_everything() {
    let cluster = TestCluster::start(&shape(1));
    let mut list = export_of_large_values(&cluster, 1_000, &["--json"]);
    let mut output = list.stdout.take().expect("a pipe");
    let mut printed = vec![0];
    output.read_exact(&mut printed).expect("it prints");

    with_input(&cluster, "put late 1", "");
    output.read_to_end(&mut printed).expect("it prints");
    assert!(list.wait().expect("it ends").success());

    let listed: Value = serde_json::from_slice(&printed).expect("JSON");
    assert_eq!((&listed["keys"][1_000]["key"], &listed["more"]), (&json!("late"), &json!(false)));
}

#[test]
fn an_export_that_fails_midway_is_not_taken_for_a_whole_one() {
    let mut cluster = TestCluster::start(&shape(1));
    let scratch = temp_dir();
    let mut lists = [(1_000, "--limit=0"), (0, "--json")]
        .map(|(count, flag)| export_of_large_values(&cluster, count, &[flag, "--timeout-ms=3000"]));
    let outputs = lists.each_mut().map(|list| {
        let mut output = BufReader::new(list.stdout.take().expect("a pipe"));
        output.fill_buf().expect("it prints");
        output
    });

    cluster.kill(1).expect("it runs");
    let [lines, document] = outputs.map(|output| std::io::read_to_string(output).expect("text"));
    assert_eq!(lists.map(|mut list| list.wait().expect("it ends").code()), [Some(1); 2]);
    assert!(serde_json::from_str::<Value>(document.lines().next().expect("a line")).is_err());

    cluster.start_node(1).expect("it starts");
    cluster.serve();
    let file = scratch.path().join("export").display().to_string();
    fs::write(&file, lines).expect("it can be written");
    let (code, said) = fails(&["put-batch", &file, "--addr", &cluster.address(1), "--timeout-ms=60000"]);
    assert!(code == 1 && said.contains("has failed, so keys are missing"), "{code} {said}");
}

#[test]
fn a_batch_names_the_command_that_takes_a_backup() {
    let cluster = TestCluster::start(&shape(1));
    let scratch = temp_dir();
    let backup = scratch.path().join("backup").display().to_string();
    does(&["backup", "--to", &backup, "--addr", &cluster.address(1)]);

    let (code, said) = fails(&["put-batch", &backup, "--addr", &cluster.address(1)]);
    assert!(code == 1 && said.contains("is a backup: copy its keys with `ringraft import`"), "{code} {said}");
}
