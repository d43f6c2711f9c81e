//! Backs up a running cluster and restores it: no previously acknowledged write is missing, and all groups are as of
//! one moment.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use ringraft_client::Options;
use ringraft_client::blocking::BlockingClient;
use ringraft_client::watch::{WatchFrom, WatchMessage};
use ringraft_net::slots::group_of_key;
use ringraft_tools::local_cluster::{ClusterFile, Http, Shape};

use crate::client::Session;
use crate::harness::{SMALL_LOG, TestCluster, binary, eventually, ringraft, shape, temp_dir, text};
use crate::http;
use crate::local_cluster::ClusterIn;
use crate::users::Secured;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a command that must succeed, and returns its output.
#[track_caller]
pub(crate) fn does(arguments: &[&str]) -> String {
    let output = ringraft(arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    text(&output)
}

/// The exit code and error output of a failing command.
pub(crate) fn fails(arguments: &[&str]) -> (i32, String) {
    let output = ringraft(arguments);
    (output.status.code().expect("it ends by itself"), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn key(number: u64) -> String {
    format!("k{number:06}")
}

/// Every key with its value and version.
pub(crate) fn listed(endpoints: &str) -> BTreeMap<String, (String, u64)> {
    let lines = does(&["list", "--limit", "1000000", "--lock-keys", "--json", "--endpoints", endpoints]);
    let all: serde_json::Value = serde_json::from_str(&lines).expect("JSON");
    let items = all["keys"].as_array().expect("a list").iter();
    let text = |item: &serde_json::Value, name: &str| item[name].as_str().expect("text").to_owned();
    items.map(|item| (text(item, "key"), (text(item, "value"), item["version"].as_u64().expect("a number")))).collect()
}

#[test]
fn a_backup_under_load_is_restored_to_another_cluster() {
    const GROUPS: u32 = 18;
    let (scratch, old) = (temp_dir(), TestCluster::start(&Shape { groups: GROUPS, ..shape(3) }));
    let (endpoints, file) = (old.file().endpoints(), scratch.path().join("all.backup").display().to_string());
    let (stop, acknowledged) = (AtomicBool::new(false), AtomicU64::new(0));
    let (before, after) = thread::scope(|scope| {
        scope.spawn(|| {
            let mut session = Session::without(&endpoints);
            for number in 0.. {
                session.put(&key(number), &format!("value {number}")).expect("it serves on");
                acknowledged.store(number + 1, Ordering::Release);
                if stop.load(Ordering::Relaxed) {
                    return;
                }
            }
        });
        eventually(TIMEOUT, || (acknowledged.load(Ordering::Acquire) > 200).then_some(())).expect("it writes");
        let before = acknowledged.load(Ordering::Acquire);
        does(&["backup", "--to", &file, "--endpoints", &endpoints.join(",")]);
        let after = acknowledged.load(Ordering::Acquire);
        stop.store(true, Ordering::Relaxed);
        (before, after)
    });
    assert!(does(&["backup", "verify", &file]).contains("keys in 18 groups"));
    let versions = listed(&endpoints.join(","));

    let dir = scratch.path().join("new").display().to_string();
    let small = ["--segment-bytes=32MiB", "--segment-pool=1"];
    let (alone, id) = (format!("--data-dir={dir}-alone"), format!("--cluster-id={}", "7".repeat(32)));
    let said = does(&[&["restore", &file, "--id=1", "--peers=1=127.0.0.1:7100", &alone, &id][..], &small].concat());
    assert!(said.contains("keys in 18 groups"), "as many as the old cluster had: {said}");
    let start = ["cluster", "start", "--dir", &dir, "--nodes", "2", "--groups", "5", "--restore", &file, "--"];
    // The credentials in an operator's environment are for another cluster, and must not reach the new nodes.
    let tls = scratch.path().join("tls").display().to_string();
    does(&["tls", "authority", "--dir", &tls, &id]);
    does(&["tls", "user", "--dir", &tls, "ada"]);
    let stopped = Stopped(&dir);
    let mut command = Command::new(binary());
    let started = command.args(start).args(small).env("RINGRAFT_CREDENTIALS", format!("{tls}/ada.json")).output();
    assert!(started.as_ref().is_ok_and(|output| output.status.success()), "{started:?}");
    let cluster = fs::read_to_string(Path::new(&dir).join("cluster.json")).expect("it is there");
    let cluster: serde_json::Value = serde_json::from_str(&cluster).expect("JSON");
    let restored = listed(cluster["nodes"][0]["addresses"][0].as_str().expect("an address"));
    assert!((before..=after + 1).contains(&(restored.len() as u64)), "{before} {} {after}", restored.len());
    // The keys were written one after the other, so one moment has no gaps, whatever their groups are.
    assert!(restored.keys().cloned().eq((0..restored.len() as u64).map(key)), "{:?}", restored.keys());
    assert!(restored.iter().all(|(key, item)| versions.get(key) == Some(item)), "values and versions are the same");
    let highest = versions.values().map(|(_, version)| *version).max().expect("there are keys");
    for number in 0..20 {
        let put = does(&["put", "--json", "--dir", &dir, &key(number), "new"]);
        let put: serde_json::Value = serde_json::from_str(&put).expect("JSON");
        assert!(
            put["version"].as_u64().expect("a number") > highest,
            "versions go on rising, also above those after the backup: {put}"
        );
    }
    drop(stopped);
}

#[test]
fn each_restore_of_one_backup_gives_higher_tokens() {
    let (scratch, old) = (temp_dir(), TestCluster::start(&shape(1)));
    let file = scratch.path().join("night.backup").display().to_string();
    does(&["backup", "--to", &file, "--endpoints", &old.address(1)]);
    let mut highest = 1_u64 << 16;
    for (name, floor) in [("first", 0), ("second", 0), ("third", 1_u64 << 52)] {
        let dir = scratch.path().join(name).display().to_string();
        let _stopped = Stopped(&dir);
        let start = ["cluster", "start", "--dir", &dir, "--nodes=1", "--restore", &file];
        does(&[&start[..], &["--versions-above", &floor.to_string(), "--"], &SMALL_LOG].concat());
        let endpoints = ClusterFile::read(Path::new(&dir)).unwrap().endpoints();
        let client = BlockingClient::connect(&endpoints, Options::default()).unwrap();
        let first = client.watch("job", WatchFrom::Index(highest >> 16)).unwrap().next();
        assert!(matches!(first, Some(Ok(WatchMessage::Compacted { .. }))), "{name}: {first:?}");
        for _ in 0..5 {
            let token = client.lock("job", "me", TIMEOUT, TIMEOUT).unwrap().unwrap().token();
            assert!(highest.max(floor) < token && token < 1 << 53, "{name}: {token} after {highest}");
            highest = token;
        }
    }
}

/// Stops a cluster that was started from the command line, when dropped.
pub(crate) struct Stopped<'a>(pub(crate) &'a str);

impl Drop for Stopped<'_> {
    fn drop(&mut self) {
        ringraft(&["cluster", "stop", "--dir", self.0]);
    }
}

#[test]
fn what_is_wrong_with_a_backup_leaves_no_node_and_who_may_not_gets_none() {
    let (secured, scratch) = (Secured::start(), temp_dir());
    let path = |name: &str| scratch.path().join(name).display().to_string();
    ["saver", "shop"].into_iter().for_each(|name| secured.certificate(name));
    for change in [
        "put key value",
        "access user admin --role admin",
        "access role saver --cluster backup",
        "access role shop --read shop/ --cluster status,operate",
        "access user saver --role saver",
        "access user shop --role shop",
        "access on",
    ] {
        secured.allows("admin", change);
    }
    let whole = path("whole");
    secured.denies("shop", &format!("backup --to {}", path("none")), "may not");
    assert!(!Path::new(&path("none")).exists());
    secured.allows("saver", &format!("backup --to {whole}"));
    secured.denies("saver", "put key other", "may not write any key");
    let (code, said) = fails(&["backup", "--to", &whole, "--endpoints", "127.0.0.1:1"]);
    assert!(code == 1 && said.contains("exists already"), "{said}");

    let bytes = fs::read(&whole).expect("it is there");
    let reported = does(&["backup", "verify", &whole]);
    assert!(reported.contains(&format!(" {} bytes", bytes.len())), "{reported}");
    assert!(reported.contains("replication factor 3, TLS required"), "the permission `backup` is enough: {reported}");
    fs::write(path("short"), &bytes[..bytes.len() - 4_096]).expect("it can be written");
    let mut changed = bytes.clone();
    changed[4_096 + 100] ^= 1;
    fs::write(path("changed"), changed).expect("it can be written");
    let data = path("data");
    let node = ["--id=1", "--cluster-id=000102030405060708090a0b0c0d0e0f", "--data-dir", &data];
    let alone = "--peers=1=127.0.0.1:7100";
    for (name, said_of_it) in [("short", "is not complete"), ("changed", "damaged"), ("none", "No such file")] {
        let (code, said) = fails(&["backup", "verify", &path(name)]);
        assert!(code == 1 && said.contains(said_of_it), "{name}: {code} {said}");
        let (code, said) = fails(&[&["restore", &path(name)], &node[..], &[alone]].concat());
        assert!(code != 0 && said.contains(said_of_it) && !Path::new(&data).exists(), "{name}: {code} {said}");
    }
    // A failed restore leaves unrelated files in the cluster's directory alone.
    let here = path("here");
    fs::create_dir(&here).and_then(|()| fs::write(Path::new(&here).join("mine"), "1")).expect("it can be made");
    let (code, said) = fails(&["cluster", "start", "--dir", &here, "--restore", &path("changed")]);
    let left: Vec<_> =
        fs::read_dir(&here).expect("it is there").map(|entry| entry.expect("a name").file_name()).collect();
    assert!(code == 1 && left == ["mine"], "{code} {said} {left:?}");
    let two = "--peers=1=127.0.0.1:7100,2=127.0.0.1:7101";
    let (code, said) = fails(&[&["restore", &whole], &node[..], &[two]].concat());
    assert!(code == 64 && said.contains("must name this node only"), "{code} {said}");
    let (code, said) = fails(&[&["restore", &whole], &node[..], &[alone]].concat());
    assert!(code == 64 && said.contains("is of a secured cluster") && !Path::new(&data).exists(), "{code} {said}");
    let open = ringraft(&[&["restore", &whole, "--open"], &node[..], &[alone]].concat());
    assert!(open.status.success() && text(&open).starts_with("1 keys"), "{open:?}");
    assert!(String::from_utf8_lossy(&open.stderr).contains("NOT PROTECTED"), "{open:?}");
    let (code, said) = fails(&[&["restore", &whole], &node[..], &[alone]].concat());
    assert!(code == 64 && said.contains("is not empty"), "{code} {said}");
}

#[test]
fn only_what_an_attempt_has_made_goes_with_it() {
    let scratch = temp_dir();
    let [data, wal, other] = ["data", "wal", "other"].map(|name| scratch.path().join(name).display().to_string());
    let node = ["--id=1", "--cluster-id=000102030405060708090a0b0c0d0e0f", "--peers=1=127.0.0.1:7100", "--data-dir"];
    let with = |command: &'static [&'static str], wal: &str| {
        let wal_dir = format!("--wal-dir={wal}");
        ringraft(&[command, &node[..], &[&data, &wal_dir]].concat())
    };
    let interrupted = || {
        assert!(with(&["format"], &wal).status.success());
        fs::write(Path::new(&data).join("RESTORING"), "").expect("it can be written");
    };
    interrupted();
    fs::create_dir(&other).and_then(|()| fs::write(Path::new(&other).join("mine"), "1")).expect("it can be made");
    let refused = with(&["format"], &wal);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("restore"), "{refused:?}");
    let refused = with(&["restore", "/none"], &other);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("other is not empty"), "{refused:?}");
    assert!(Path::new(&other).join("mine").exists());
    interrupted();
    let running = fs::File::open(&data).expect("it is there");
    running.try_lock().expect("nobody else has it");
    let refused = with(&["restore", "/none"], &wal);
    assert!(refused.status.code() == Some(74) && Path::new(&data).join("RESTORING").exists(), "{refused:?}");
    drop(running);
    let made = Path::new(&wal).join("made");
    fs::write(&made, "1").expect("it can be written");
    let refused = with(&["restore", "/none"], &wal);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("No such file") && !made.exists(), "{refused:?}");
}

#[test]
fn users_and_their_permissions_are_restored() {
    let (_place, parent) = (crate::harness::place(), temp_dir());
    let [old, new] = ["old", "new"].map(|name| parent.path().join(name));
    let backup = parent.path().join("backup").display().to_string();
    let credentials = |cluster: &Path, name: &str| {
        let tls = cluster.join("tls").display().to_string();
        does(&["tls", "user", "--dir", &tls, name]);
        format!("--credentials={tls}/{name}.json")
    };
    let cluster = ClusterIn(&old);
    cluster.start("--nodes=1 --secure");
    let ada = credentials(&old, "ada");
    cluster.does("put", "shop/a 1");
    cluster.does("access role", "reader --read shop/");
    cluster.does("access user", "shop --role reader");
    cluster.does("access user", "ada --role admin");
    cluster.does("access user", &format!("admin --remove {ada}"));
    cluster.does("backup", &format!("--to {backup} {ada}"));
    let users = cluster.does("access show", &format!("--json {ada}"));
    drop(cluster);

    let cluster = ClusterIn(&new);
    let said = cluster.start(&format!("--nodes=2 --groups=3 --secure --restore={backup}"));
    assert!(said.contains("2 user(s) and 1 role(s)") && said.contains("the certificate of ada"), "{said}");
    assert_eq!(cluster.does("access show", "--json"), users);
    let (shop, directory) = (credentials(&new, "shop"), new.display().to_string());
    assert_eq!(cluster.does("get", &format!("shop/a {shop}")).trim_end(), "1");
    let (code, said) = fails(&["delete", "shop/a", "--dir", &directory, &shop]);
    assert!(code == 1 && said.contains("user shop may not"), "{code} {said}");
    cluster.does("access user", "bob --role reader");
}

#[test]
fn the_clusters_own_keys_are_counted_in_no_group() {
    const GROUPS: u32 = 3;
    let (scratch, cluster) = (temp_dir(), TestCluster::start(&Shape { groups: GROUPS, http: Http::Free, ..shape(1) }));
    let key = (0..).map(key).find(|key| group_of_key(key.as_bytes(), GROUPS) == 2).expect("there is one");
    for name in ["a", "b", "c"] {
        let headers = [("Content-Type", "text/plain"), ("Idempotency-Key", name)];
        http::call(&http::http(&cluster, 1), &format!("PUT /kv/{key}"), &headers, b"v").ok();
    }
    let file = scratch.path().join("backup").display().to_string();
    does(&["backup", "--to", &file, "--addr", &cluster.address(1)]);
    let found: serde_json::Value = serde_json::from_str(&does(&["backup", "verify", "--json", &file])).expect("JSON");
    assert_eq!([0, 1, 2].map(|group| found["groups"][group]["keys"].as_u64()), [Some(0), Some(0), Some(1)]);
}

#[test]
fn a_named_write_is_not_done_again_after_a_restore() {
    let shape = |groups| Shape { groups, http: Http::Free, ..shape(1) };
    let increment = |cluster: &TestCluster, key: &str, name: &str| {
        let body = serde_json::json!({ "commands": [["INCR", key]] }).to_string();
        let headers = [("Idempotency-Key", name)];
        http::call(&http::http(cluster, 1), "POST /commands", &headers, body.as_bytes()).ok().json()["results"][0]
            .clone()
    };
    let keys: Vec<String> = (0..12).map(key).collect();

    let scratch = temp_dir();
    let file = scratch.path().join("backup");
    let old = TestCluster::start(&shape(3));
    for key in &keys {
        increment(&old, key, key);
    }
    for group in 0..3 {
        let key = (100..).map(key).find(|key| group_of_key(key.as_bytes(), 3) == group).expect("there is one");
        increment(&old, &key, "one name in each group");
    }
    does(&["backup", "--to", &file.display().to_string(), "--addr", &old.address(1)]);
    drop(old);

    for groups in [3, 1, 7] {
        let new = TestCluster::restored(&shape(groups), &file);
        for key in &keys {
            assert_eq!(increment(&new, key, key), 1, "{key} in {groups} groups");
        }
    }
}
