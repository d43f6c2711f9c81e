//! A prepared cluster places its groups evenly, and ends with the shares that `cluster prepare` has printed.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::time::Duration;

use ringraft_tools::{ports, status};

use crate::backup::does;
use crate::harness::{QUICK_START, SMALL_LOG, binary, eventually, place, temp_dir};
use crate::machines::LoneNode;

/// Generous: ten shards of debug processes share two cores.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(120);

/// The number of groups of each node, from lines such as `node 4 (127.0.0.4) holds 9 of 12 groups, 75% of the keys`.
fn predicted(steps: &str) -> BTreeMap<u64, usize> {
    let share = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
        ["node", id, _, "holds", groups, ..] => Some((id.parse().expect("an id"), groups.parse().expect("a number"))),
        _ => None,
    };
    steps.lines().filter_map(share).collect()
}

/// The number of groups on each core, by node and shard.
fn cores(nodes: u64, port: u16) -> BTreeMap<(u64, u16), usize> {
    let of_node = |id| [port, port + 1].map(|port| format!("127.0.0.{id}:{port}"));
    let addresses: Vec<String> = (1..=nodes).flat_map(of_node).collect();
    status::cluster(&addresses).shards.iter().map(|shard| ((shard.node, shard.shard), shard.groups.len())).collect()
}

fn by_node(cores: &BTreeMap<(u64, u16), usize>) -> BTreeMap<u64, usize> {
    let mut nodes = BTreeMap::new();
    for ((node, _), groups) in cores {
        *nodes.entry(*node).or_default() += groups;
    }
    nodes
}

/// Waits until every node has its share, and the cores of each shard differ by at most one group.
fn assert_comes_true(shares: &BTreeMap<u64, usize>, port: u16) {
    let mut last = BTreeMap::new();
    let reached = eventually(SETTLE_TIMEOUT, || {
        last = cores(shares.len() as u64, port);
        let is_level = |((_, shard), groups): (&(u64, u16), &usize)| {
            last.iter().all(|((_, other), more)| other != shard || *more <= groups + 1)
        };
        (by_node(&last) == *shares && last.iter().all(is_level)).then_some(())
    });
    assert!(reached.is_some(), "predicted {shares:?}, but the cores hold {last:?}");
}

#[test]
fn a_cluster_ends_with_the_predicted_shares_also_after_a_node_has_joined() {
    let (_place, dir) = (place(), temp_dir());
    let files = dir.path().join("files").display().to_string();
    let port = ports::free_run(3).expect("ports");
    let first = format!("127.0.0.1:{port}");
    let data = |id: u64| format!("--data-dir={}/data-{id}", dir.path().display());
    let start = |id: u64, creation: &[&str]| {
        let config = format!("--config={files}/node-{id}/node.toml");
        does(&[creation, &[&config]].concat());
        let mut node = Command::new(binary());
        node.args(["node", "--stop-on-stdin-end", &config, &data(id)]).stdin(Stdio::piped()).stderr(Stdio::null());
        LoneNode(node.spawn().expect("it runs"))
    };

    let (native, http) = (format!("--port={port}"), format!("--http-port={}", port + 2));
    let prepare = ["cluster", "prepare", "--dir", &files, "--cores=2"];
    let founders = ["--open", "--shards=2", &native, &http, "127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"];
    let settings = ["--", "--io-backend=auto", QUICK_START];
    let shares = predicted(&does(&[&prepare[..], &founders, &settings, &SMALL_LOG].concat()));
    assert_eq!(shares, [(1, 10), (2, 9), (3, 9), (4, 9)].into());
    let _founders = [1, 2, 3, 4].map(|id| start(id, &["format", &data(id)]));
    assert_comes_true(&shares, port);

    let shares = predicted(&does(&[&prepare[..], &["--add", "127.0.0.5", "--", &data(5)]].concat()));
    assert_eq!(shares, [(1, 8), (2, 8), (3, 8), (4, 7), (5, 7)].into());
    let _added = start(5, &["join", "--seed", &first]);
    does(&["wait", "--healthy", "--endpoints", &first, &format!("--timeout-ms={}", SETTLE_TIMEOUT.as_millis())]);
    assert_eq!(by_node(&cores(5, port))[&5], shares[&5], "a node is joining until it has all its groups");
    assert_comes_true(&shares, port);
}
