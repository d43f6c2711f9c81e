//! Commands whose endpoints are not all what they should be: of another cluster, frozen, or with a password.

use std::process::Command;

use ringraft_tools::local_cluster::{Lifetime, LocalCluster};
use rustix::process::Signal;

use crate::harness::{START_TIMEOUT, TestCluster, binary, ringraft, shape, temp_dir, text};

#[test]
fn endpoints_of_two_clusters_are_refused_unless_one_is_named() {
    let (meant, own) = (TestCluster::start(&shape(1)), temp_dir());
    let mut other = LocalCluster::create(own.path(), binary(), Lifetime::Tied, &shape(1)).unwrap();
    other.start().unwrap();
    other.wait_until_serving(START_TIMEOUT).unwrap();
    let (right, wrong, id) = (meant.address(1), other.file().endpoints().join(","), meant.file().cluster_id.clone());
    let run = |line: &str, endpoints: &str| {
        let output = ringraft(&line.split(' ').chain(["--endpoints", endpoints]).collect::<Vec<_>>());
        (output.status.code(), text(&output) + &String::from_utf8_lossy(&output.stderr))
    };
    let backup = format!("backup --to {}", own.path().join("backup").display());
    for both in [format!("{wrong},{right}"), format!("{right},{wrong}")] {
        for line in
            ["put k v", "list", "watch k", "lock k -- true", &backup, "wait --healthy --timeout-ms 2000", "bench"]
        {
            let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
            let output =
                ringraft(&[name, "--endpoints", &both].into_iter().chain(rest.split_whitespace()).collect::<Vec<_>>());
            let said = text(&output) + &String::from_utf8_lossy(&output.stderr);
            assert!(output.status.code() == Some(1) && said.contains("different clusters"), "{line}: {said}");
            assert!(said.contains(&id) && said.contains(&wrong), "{line}: {said}");
        }
        assert_eq!(run(&format!("put k v --cluster-id {id}"), &both).0, Some(0));
    }
    assert_eq!((run("get k", &right).0, run("get k", &wrong).0), (Some(0), Some(3)));
    let (code, said) = run(&format!("put k v --cluster-id {id}"), &wrong);
    assert!(code == Some(1) && said.contains("no endpoint belongs"), "{said}");
    assert_eq!(run("get k --cluster-id 12", &right).0, Some(2));
}

#[test]
fn a_command_begins_with_an_endpoint_that_answers() {
    let mut cluster = TestCluster::start(&shape(3));
    let frozen = cluster.leader(0) % 3 + 1;
    let endpoints = [vec![cluster.address(frozen)], cluster.addresses_without(&[frozen])].concat();
    cluster.signal(frozen, Signal::STOP).unwrap();
    let output = ringraft(&["put", "k", "v", "--endpoints", &endpoints.join(",")]);
    cluster.signal(frozen, Signal::CONT).unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
}

#[test]
fn no_command_repeats_the_password_of_an_address() {
    let lines = [
        "get key --endpoints URL",
        "--addr=URL status",
        "bench --protocol redis --endpoints URL",
        "bench --protocol http --endpoints 127.0.0.1:1,URL",
        "join --data-dir none --address 127.0.0.1:1 --seed URL",
        "join --data-dir none --address URL --seed 127.0.0.1:1",
        "node add 4 --address URL --endpoints 127.0.0.1:1",
        "node --join-addr URL",
        "config show --peers 1=URL",
        "config show --tracing-endpoint URL",
        "config show --http-address URL",
    ];
    let urls = ["http://ada:hunter2@127.0.0.1:1", "ada:hunter2,hunter2@127.0.0.1:1", "127.0.0.1:1?password=hunter2"];
    for url in urls {
        for line in lines {
            let output = ringraft(&line.replace("URL", url).split(' ').collect::<Vec<_>>());
            let said = text(&output) + &String::from_utf8_lossy(&output.stderr);
            assert!(said.contains("no user, password or query") && !said.contains("hunter2"), "{line}: {said}");
        }

        // The help shows the values of variables.
        for line in ["get key", "get --help", "config show", "node --help"] {
            let mut command = Command::new(binary());
            command.args(line.split(' ')).env("RINGRAFT_ENDPOINTS", url).env("RINGRAFT_TRACING_ENDPOINT", url);
            let output = command.output().unwrap();
            let said = text(&output) + &String::from_utf8_lossy(&output.stderr);
            assert!(!said.contains("hunter2"), "{line}: {said}");
        }
    }
}

#[test]
fn neither_a_broken_file_nor_a_list_of_machines_shows_a_password() {
    let (directory, url) = (temp_dir(), "http://ada:hunter2@127.0.0.1:1");
    let [file, prepared] = ["node.toml", "prod"].map(|name| directory.path().join(name).display().to_string());
    std::fs::write(&file, format!("tracing_endpoint = {url}\n")).unwrap();

    for words in [&["config", "show", "--config", &file][..], &["cluster", "prepare", "--dir", &prepared, url]] {
        let output = ringraft(words);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && !said.contains("hunter2"), "{said}");
    }
}
