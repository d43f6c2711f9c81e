//! A restore keeps the replication factor and the protection of the old cluster, unless it is told otherwise.

use std::fs;
use std::path::Path;

use ringraft_engine::host::restore::{Origin, head_of};
use ringraft_engine::snapshot::{BLOCK_BYTES, BackupHead, BackupReader};
use ringraft_tools::local_cluster::ClusterFile;
use serde_json::{Value, json};

use crate::backup::{does, fails};
use crate::harness::{place, temp_dir};
use crate::local_cluster::ClusterIn;

const NEW_NODE: [&str; 3] = ["--id=1", "--cluster-id=000102030405060708090a0b0c0d0e0f", "--peers=1=127.0.0.1:7100"];

/// Starts a secured cluster of one node without users. Its factor is 2, but its setting says 3.
fn secured(directory: &Path) -> ClusterIn<'_> {
    let cluster = ClusterIn(directory);
    cluster.does("cluster start", "--nodes=1 --secure -- --first-users=none --segment-bytes=32MiB --segment-pool=1");
    cluster.does("cluster replicas", "2");
    cluster.does("put", "card secret");
    cluster
}

fn text_of(path: &Path) -> String {
    path.display().to_string()
}

fn json_of(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

/// The factor that a node of the cluster goes by.
fn factor_of(cluster: &ClusterIn<'_>) -> Value {
    json_of(&does(&["status", "--json", "--dir", &text_of(cluster.0)]))["shards"][0]["replication_factor"].take()
}

/// Whether a client without credentials gets the secret.
fn is_open(cluster: &ClusterIn<'_>) -> bool {
    let endpoints = ClusterFile::read(cluster.0).expect("a cluster").endpoints().join(",");
    fails(&["get", "card", "--endpoints", &endpoints]).0 == 0
}

/// Gives a backup the head that release 0.1.4 would have written.
fn make_old(backup: &Path) {
    let head = BackupHead { replication_factor: None, tls_required: None, ..head_of(backup).expect("a backup") };
    let bytes = fs::read(backup).expect("a file");
    let old = [&head.encode()[..], &bytes[BLOCK_BYTES..bytes.len() - BLOCK_BYTES]].concat();

    let mut reader = BackupReader::default();
    reader.push(&old, |_, _| {}).expect("it is whole");
    fs::write(backup, [old, reader.end()].concat()).expect("it can be written");
}

#[test]
fn a_local_cluster_stays_secured_and_keeps_its_factor() {
    let (_place, scratch) = (place(), temp_dir());
    let [old, kept, opened, backup] = ["old", "kept", "opened", "backup"].map(|name| scratch.path().join(name));
    let backup = text_of(&backup);
    let said = secured(&old).does("backup", &format!("--to {backup}"));
    assert!(said.contains("replication factor 2, TLS required"), "{said}");

    let kept = ClusterIn(&kept);
    kept.start(&format!("--nodes=2 --restore={backup}"));
    assert!(!is_open(&kept));
    assert_eq!(kept.does("get", "card"), "secret");

    // No flag has the factor, so both the restored node and the one that has joined must remember it.
    kept.does("cluster stop", "");
    kept.does("cluster start", "");
    assert_eq!(factor_of(&kept), 2);
    drop(kept);

    let opened = ClusterIn(&opened);
    let flags = format!("--nodes=1 --open --restore={backup} -- --replication-factor=1 --segment-bytes=32MiB");
    let said = opened.does("cluster start", &flags);
    assert!(said.contains("NOT PROTECTED") && said.contains("the backup has 2"), "{said}");
    assert!(is_open(&opened));
    assert_eq!(factor_of(&opened), 1);

    let again = text_of(&scratch.path().join("again"));
    opened.does("backup", &format!("--to {again}"));
    let verified = json_of(&does(&["backup", "verify", "--json", &again]));
    assert_eq!((&verified["replication_factor"], &verified["tls_required"]), (&json!(1), &json!(false)));
}

#[test]
fn prepared_machines_keep_the_factor_and_are_opened_only_on_request() {
    let (_place, scratch) = (place(), temp_dir());
    let path = |name: &str| text_of(&scratch.path().join(name));
    secured(&scratch.path().join("old")).does("backup", &format!("--to {}", path("backup")));

    for (name, flags, factor) in
        [("kept", &[][..], 2), ("opened", &["--open"], 2), ("chosen", &["--", "--replication-factor=5"], 5)]
    {
        let prepare = ["cluster", "prepare", "--dir", &path(name), "--restore", &path("backup"), "a=1", "b=1"];
        let steps = does(&[&prepare[..], flags].concat());
        assert_eq!(steps.contains("NOT PROTECTED"), name == "opened", "{steps}");
        assert_eq!(steps.contains("node.toml --open "), name == "opened", "{steps}");
        for node in [1, 2] {
            let settings = fs::read_to_string(path(&format!("{name}/node-{node}/node.toml"))).expect("a file");
            assert!(settings.contains(&format!("\nreplication_factor = {factor}\n")), "{settings}");
        }
    }
}

#[test]
fn what_is_recovered_from_a_secured_node_is_not_opened() {
    let (_place, scratch) = (place(), temp_dir());
    let path = |name: &str| text_of(&scratch.path().join(name));
    drop(secured(&scratch.path().join("old")));

    let data = path("old/node-1/data");
    does(&["recover", "inspect", &data, "--to", &path("report")]);
    does(&["recover", "plan", &path("report"), "--all-stopped", "--addresses-reused", "--to", &path("plan")]);
    let said = does(&["recover", "backup", &data, "--plan", &path("plan"), "--to", &path("part")]);
    assert!(said.contains("replication factor 2, TLS required"), "{said}");

    let (code, said) = fails(&[&["restore", &path("part"), "--data-dir", &path("new")], &NEW_NODE[..]].concat());
    assert!(code == 64 && said.contains("set tls = require") && said.contains("--open"), "{code} {said}");
    assert!(!Path::new(&path("new")).exists());
}

#[test]
fn the_users_and_the_topology_speak_for_a_backup_of_an_older_release() {
    let (_place, scratch) = (place(), temp_dir());
    let [old, new] = ["old", "new"].map(|name| scratch.path().join(name));
    let cluster = secured(&old);

    for (name, changes, was_secured) in [
        ("without-users", &[][..], false),
        ("with-users", &[("access user", "admin --role admin")], true),
        ("with-permissions", &[("access on", "")], true),
    ] {
        for (command, rest) in changes {
            cluster.does(command, rest);
        }
        let backup = scratch.path().join(name);
        cluster.does("backup", &format!("--to {}", backup.display()));
        make_old(&backup);
        let origin = Origin::of(std::slice::from_ref(&backup));
        assert_eq!(origin, Some(Origin { groups: 1, replication_factor: Some(2), was_secured }), "{name}");

        let data = text_of(&new.join(name));
        let restore = ["restore", &text_of(&backup), "--data-dir", &data, "--segment-bytes=32MiB", "--segment-pool=1"];
        let (code, said) = fails(&[&restore[..], &NEW_NODE].concat());
        assert_eq!(code, if was_secured { 64 } else { 0 }, "{name}: {said}");
    }
}

#[test]
fn open_data_is_restored_to_a_secured_node_only_with_its_first_users() {
    let (_place, scratch) = (place(), temp_dir());
    let [old, tls, new, backup] = ["old", "tls", "new", "backup"].map(|name| scratch.path().join(name));
    let cluster = ClusterIn(&old);
    cluster.does("cluster start", "--nodes=1 -- --segment-bytes=32MiB --segment-pool=1");
    cluster.does("backup", &format!("--to {}", backup.display()));

    // A restore does not read the certificates.
    let files = ["certificate", "key", "authorities"].map(|file| format!("--tls-{file}={}", tls.join(file).display()));
    let (backup, new) = (text_of(&backup), text_of(&new));
    let mut restore = vec!["restore", &backup, "--data-dir", &new, "--segment-bytes=32MiB", "--segment-pool=1"];
    restore.extend(NEW_NODE.into_iter().chain(["--tls=require"]).chain(files.iter().map(String::as_str)));

    let (code, said) = fails(&restore);
    assert!(code == 64 && said.contains("needs first_users"), "{code} {said}");
    restore.push("--first-users=ada=admin");
    does(&restore);
}
