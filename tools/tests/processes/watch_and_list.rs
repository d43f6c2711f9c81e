//! Watches and listings of a real cluster through the client library, while leaders are killed.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use ringraft_client::tokio::Client;
use ringraft_client::watch::{ListWatchMessage, WatchFrom, WatchMessage};
use ringraft_client::{Options, RangeQuery};
use ringraft_tools::local_cluster::Shape;
use rustix::process::Signal;
use serde_json::Value;
use tokio::runtime::Builder;

use crate::harness::{TestCluster, binary, ringraft, ringraft_within, shape, temp_dir, text};

const TIMEOUT: Duration = Duration::from_secs(60);
const KEYS: u32 = 40;
const ROUNDS: u32 = 3;

fn value(round: u32, number: u32) -> String {
    format!("{round}-{number}")
}

/// Writes every key once; each write is repeated by the client until it is done.
async fn write(client: &Client, round: u32) {
    for number in 0..KEYS {
        client.put(format!("key-{number:03}"), value(round, number)).await.expect("a write in a session");
    }
}

#[test]
fn a_watch_leaves_a_frozen_node() {
    let mut cluster = TestCluster::start(&shape(3));
    let leader = cluster.leader(0);
    let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let options = Options { request_timeout: TIMEOUT, ..Options::default() };
        let client = Client::connect(&cluster.file().endpoints(), options).await.expect("a client");
        client.put("other", "the client knows the leader now").await.expect("a write");
        let mut watch = client.watch("key", WatchFrom::Now).await.expect("a watch");
        assert!(matches!(watch.next().await, Some(Ok(WatchMessage::Started { .. }))));
        cluster.signal(leader, Signal::STOP).expect("the leader is frozen");
        client.put("key", "new").await.expect("a write");
        let next = tokio::time::timeout(TIMEOUT, watch.next()).await;
        cluster.signal(leader, Signal::CONT).expect("it goes on");
        assert!(matches!(next, Ok(Some(Ok(WatchMessage::Change(_))))), "{next:?}");
    });
}

#[test]
fn a_watch_goes_on_without_gaps_or_duplicates_when_leaders_are_killed() {
    let mut cluster = TestCluster::start(&Shape { groups: 4, ..shape(3) });
    let endpoints = cluster.file().endpoints();
    let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let options = Options { request_timeout: TIMEOUT, ..Options::default() };
        let client = Client::connect(&endpoints, options).await.expect("a client");
        let mut watch = client.watch("key-", WatchFrom::Index(1)).await.expect("a watch");
        let mut seen: BTreeMap<Vec<u8>, Vec<(u64, Vec<u8>)>> = BTreeMap::new();
        let deadline = Instant::now() + TIMEOUT;
        for round in 0..ROUNDS {
            write(&client, round).await;
            client.put("other", "not watched").await.expect("a write");
            let reported = |seen: &BTreeMap<_, Vec<_>>| seen.values().map(Vec::len).sum::<usize>() as u32;
            while reported(&seen) < (round + 1) * KEYS {
                assert!(Instant::now() < deadline, "{} changes of round {round}", reported(&seen));
                match watch.next().await.expect("it goes on").expect("no error") {
                    WatchMessage::Change(change) => {
                        let value = change.value.expect("only puts");
                        seen.entry(change.key).or_default().push((change.version, value));
                    }
                    WatchMessage::Started { .. } => {}
                    gap @ WatchMessage::Compacted { .. } => panic!("{gap:?}"),
                }
            }
            let leader = cluster.leader(round % 4);
            cluster.kill(leader).expect("a leader is killed");
            cluster.start_node(leader).expect("it starts again");
        }
        assert_eq!(seen.len() as u32, KEYS);
        for (key, changes) in &seen {
            let number: u32 = String::from_utf8_lossy(&key[4..]).parse().expect("a number");
            let values: Vec<_> = changes.iter().map(|(_, value)| String::from_utf8_lossy(value).into_owned()).collect();
            assert_eq!(values, (0..ROUNDS).map(|round| value(round, number)).collect::<Vec<_>>());
            assert!(changes.windows(2).all(|pair| pair[0].0 < pair[1].0), "versions grow");
        }
        // The list has the same keys, values and versions.
        cluster.serve();
        let page = client.range(&RangeQuery::prefix("key-")).await.expect("a page");
        let listed: Vec<_> = page.items.into_iter().map(|item| (item.key, (item.version, item.value))).collect();
        let last = seen.into_iter().map(|(key, changes)| (key, changes.into_iter().next_back().expect("a change")));
        assert_eq!(listed, last.collect::<Vec<_>>());
    });
}

#[test]
fn list_and_watch_on_the_command_line() {
    let cluster = TestCluster::start(&Shape { groups: 4, ..shape(3) });
    let endpoints = cluster.file().endpoints().join(",");
    let run = |arguments: &[&str]| {
        let output = ringraft(&[arguments, &["--endpoints", &endpoints]].concat());
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        text(&output)
    };
    for number in 0..7 {
        run(&["put", &format!("user:{number}"), &format!("name {number}")]);
    }
    run(&["put", "other", "x"]);
    assert_eq!(run(&["list", "--prefix", "user:", "--limit", "2"]), "user:0\tname 0\nuser:1\tname 1\n");
    assert_eq!(run(&["list", "--prefix", "user:", "--limit", "2", "--after", "user:5", "--keys-only"]), "user:6\n");
    assert_eq!(run(&["list", "--end", "user:1", "--consistency", "follower"]), "other\tx\nuser:0\tname 0\n");
    let all: Value = serde_json::from_str(&run(&["list", "--limit", "0", "--json"])).expect("JSON");
    assert_eq!((all["keys"].as_array().map(Vec::len), &all["more"]), (Some(8), &Value::from(false)));
    assert!(all["keys"][0]["version"].as_u64().is_some_and(|version| version > 0));
    let status: Value = serde_json::from_str(&run(&["status", "--json"])).expect("JSON");
    let groups = status["shards"].as_array().expect("a list").iter().filter_map(|shard| shard["groups"].as_array());
    let leaders = groups.flatten().filter(|group| group["role"] == "leader");
    // A poll during a handover can find both the old and the new leader of a group.
    let keys: BTreeMap<_, _> = leaders.map(|group| (group["group"].as_u64(), group["keys"].as_u64())).collect();
    assert_eq!(keys.values().flatten().sum::<u64>(), 8, "keys that no user wrote do not count");
    let reported = run(&["watch", "user:", "--from", "1", "--count", "7", "--json"]);
    let changes: Vec<Value> = reported.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let puts: Vec<_> = changes.iter().filter(|line| line["type"] == "put").collect();
    assert_eq!(puts.len(), 7);
    assert!(puts.iter().all(|put| put["key"].as_str().is_some_and(|key| key.starts_with("user:"))));
}

#[tokio::test]
async fn a_list_and_its_changes_have_no_gap_while_keys_are_written() {
    let cluster = TestCluster::start(&Shape { groups: 6, ..shape(3) });
    let options = Options { request_timeout: TIMEOUT, ..Options::default() };
    let client = Client::connect(&cluster.file().endpoints(), options).await.unwrap();
    write(&client, 0).await;
    let last = 9;
    let follow = async || {
        let mut watch = client.list_and_watch("key-", TIMEOUT).await.unwrap();
        assert_eq!(watch.next().await.unwrap().unwrap(), ListWatchMessage::Reset);
        let (mut rounds, mut is_complete) = (BTreeMap::new(), false);
        while !is_complete || rounds.values().any(|round| *round < last) {
            match watch.next().await.unwrap().unwrap() {
                ListWatchMessage::Change(change) => {
                    let round = change.value.unwrap()[0] - b'0';
                    assert_eq!(rounds.insert(change.key, round), is_complete.then(|| round - 1));
                }
                ListWatchMessage::Complete => is_complete = rounds.len() == KEYS as usize,
                other => panic!("{other:?}"),
            }
        }
    };
    let writes = async {
        for round in 1..=last {
            write(&client, round.into()).await;
        }
    };
    let later = async |ms| {
        tokio::time::sleep(Duration::from_millis(ms)).await;
        follow().await;
    };
    tokio::time::timeout(TIMEOUT, async { tokio::join!(writes, later(0), later(30), later(100)) }).await.unwrap();

    let mut command = Command::new(binary());
    command.args(["watch", "key-00", "--list", "--count", "1", "--endpoints", &cluster.address(1)]);
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let listed: Vec<_> = lines.by_ref().take_while(|line| line != "complete").collect();
    assert!(listed.len() == 11 && listed[0] == "reset", "{listed:?}");
    client.delete("key-003").await.unwrap();
    let changes: Vec<_> = lines.collect();
    assert!(matches!(&changes[..], [line] if line.contains("delete") && line.contains("key-003")), "{changes:?}");
    assert!(child.wait().unwrap().success());
}

#[tokio::test]
async fn a_list_begins_again_when_changes_were_missed_and_other_watches_miss_none() {
    let cluster = TestCluster::start(&shape(1));
    let client = Client::connect(&cluster.file().endpoints(), Options::default()).await.unwrap();
    let mut watch = client.list_and_watch("key", TIMEOUT).await.unwrap();
    assert_eq!(watch.next().await.unwrap().unwrap(), ListWatchMessage::Reset);
    assert_eq!(watch.next().await.unwrap().unwrap(), ListWatchMessage::Complete);
    // The first watch is not read meanwhile, which must not hold up the second.
    let mut reader = client.list_and_watch("key", TIMEOUT).await.unwrap();
    while reader.next().await.unwrap().unwrap() != ListWatchMessage::Complete {}
    for round in 0..120 {
        client.put("key", vec![round; 1_000_000]).await.unwrap();
        for _ in 0..2 * (round % 2) {
            assert!(matches!(reader.next().await, Some(Ok(ListWatchMessage::Change(_)))));
        }
    }
    let (mut resets, mut round) = (0, 0);
    while round < 119 {
        match watch.next().await.unwrap().unwrap() {
            ListWatchMessage::Change(change) => round = change.value.unwrap()[0],
            ListWatchMessage::Reset => resets += 1,
            _ => {}
        }
    }
    assert_eq!(resets, 1);
}

#[tokio::test]
async fn a_watch_counts_once_however_many_groups_it_covers_and_a_refusal_is_reported() {
    let mut shape = Shape { groups: 6, ..shape(1) };
    shape.node_arguments.push(String::from("--watches-max=20"));
    let cluster = TestCluster::start(&shape);
    let client = Client::connect(&cluster.file().endpoints(), Options::default()).await.unwrap();
    let mut watches = Vec::new();
    for _ in 0..20 {
        let mut watch = client.watch("key", WatchFrom::Now).await.unwrap();
        for _ in 0..6 {
            assert!(matches!(watch.next().await, Some(Ok(WatchMessage::Started { .. }))));
        }
        watches.push(watch);
    }
    for flags in [&[][..], &["--list"]] {
        let (code, said) =
            ringraft_within(TIMEOUT, &[&["watch", "key", "--endpoints", &cluster.address(1)], flags].concat());
        assert!(code == Some(1) && said.contains("watches_max"), "{code:?}: {said}");
    }
    client.put("key", "1").await.unwrap();
    for watch in &mut watches {
        assert!(matches!(watch.next().await, Some(Ok(WatchMessage::Change(_)))));
    }
    watches.pop();
    let mut another = client.list_and_watch("key", TIMEOUT).await.unwrap();
    assert_eq!(another.next().await.unwrap().unwrap(), ListWatchMessage::Reset, "a dropped watch makes space");
}

#[tokio::test]
async fn a_large_import_waits_for_its_turn_and_costs_a_watcher_of_other_keys_nothing() {
    let (cluster, own) = (TestCluster::start(&Shape { groups: 6, ..shape(1) }), temp_dir());
    let client = Client::connect(&cluster.file().endpoints(), Options::default()).await.unwrap();
    let mut watch = client.list_and_watch("config/", TIMEOUT).await.unwrap();
    while watch.next().await.unwrap().unwrap() != ListWatchMessage::Complete {}
    let line = |number| format!("config/{number}\t1\nblob/{number}\t{}\n", "x".repeat(1_000_000));
    let file = own.path().join("pairs.tsv");
    std::fs::write(&file, (0..100).map(line).collect::<String>()).unwrap();
    let words = ["put-batch", file.to_str().unwrap(), "--timeout-ms", "60000", "--endpoints", &cluster.address(1)];
    let output = ringraft(&words);
    assert!(output.status.success(), "{output:?}");
    for _ in 0..100 {
        assert!(matches!(watch.next().await, Some(Ok(ListWatchMessage::Change(_)))));
    }
}

#[tokio::test]
async fn listings_that_pause_hold_up_no_other_and_lose_no_key() {
    let cluster = TestCluster::start(&shape(1));
    let client = Client::connect(&cluster.file().endpoints(), Options::default()).await.unwrap();
    let keys: Vec<String> = (10..25).map(|number| format!("{{key}}{number}")).collect();
    for key in &keys {
        client.put(key.clone(), vec![0; 100_000]).await.unwrap();
    }
    let mut paused = Vec::new();
    for _ in 0..40 {
        let mut watch = client.list_and_watch("{key}", TIMEOUT).await.unwrap();
        assert_eq!(watch.next().await.unwrap().unwrap(), ListWatchMessage::Reset);
        assert!(matches!(watch.next().await, Some(Ok(ListWatchMessage::Change(_)))));
        paused.push(watch);
    }
    for mut watch in paused {
        let mut rest = Vec::new();
        while let ListWatchMessage::Change(change) = watch.next().await.unwrap().unwrap() {
            rest.push(String::from_utf8(change.key).unwrap());
        }
        assert_eq!(rest, keys[1..]);
    }
}

#[test]
fn a_listing_into_a_pipe_has_all_keys() {
    let cluster = TestCluster::start(&shape(1));
    let (dir, address) = (temp_dir(), cluster.address(1));
    let pairs: String = (0..1_500).map(|number| format!("user/{number:04}\tx\n")).collect();
    let file = dir.path().join("pairs.tsv");
    std::fs::write(&file, &pairs).expect("a file");

    let mut put = Command::new(binary());
    put.args(["put-batch", "--endpoints", &address]).stdin(std::fs::File::open(&file).expect("a file"));
    assert!(put.output().expect("it runs").status.success());

    let list = |more: &[&str]| text(&ringraft(&[&["list", "--endpoints", &address, "user/"], more].concat()));
    assert_eq!(list(&[]).lines().count(), 1_500);
    assert_eq!(list(&["--limit", "10"]).lines().count(), 10);
    let document: Value = serde_json::from_str(&list(&["--json"])).expect("JSON");
    assert_eq!(document["keys"].as_array().map(Vec::len), Some(1_500));
}
