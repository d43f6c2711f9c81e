//! No command calls a cluster broken because its poll fell into a handover of leadership.
//!
//! A mock plays the node, because a real handover is too short to hit on purpose.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use ringraft_net::frame::{self, FrameKind};
use ringraft_net::handshake::{Acceptor, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, NodeInfo, Topology};
use serde_json::json;

use crate::harness::{binary, place, temp_dir, text};

const CLUSTER_ID: [u8; 16] = [7; 16];

/// The commands that judge the leaders. The word `DIR` stands for the cluster's directory, and `ADDRESS` for its node.
const COMMANDS: [&str; 8] = [
    "status --endpoints ADDRESS",
    "status --endpoints ADDRESS --json",
    "status --dir DIR",
    "cluster status --dir DIR",
    "cluster leader --dir DIR",
    "dashboard --endpoints ADDRESS --once --interval-ms 100",
    "dashboard --endpoints ADDRESS --once --json",
    "shell --endpoints ADDRESS",
];

/// Serves one connection as the only node of a cluster. `role` returns the role for each status request.
fn serve(mut stream: TcpStream, role: impl Fn() -> &'static str) -> io::Result<()> {
    let nodes = vec![NodeInfo { node: 1, addresses: vec![stream.local_addr()?.to_string()] }];
    let topology = Topology { epoch: 1, groups: 1, shards: 1, nodes, leaders: vec![None] };
    let identity = Identity { cluster: CLUSTER_ID, node: 1, members: vec![1], ..Identity::default() };
    let mut bytes = [0; 4_096];
    // Each frame is short, and waits for the answer to the one before it.
    while let count @ 1.. = stream.read(&mut bytes)? {
        let mut out = Vec::new();
        let frame = frame::parse(&bytes[..count], &Limits::CLIENT).unwrap().unwrap();
        if frame.kind == FrameKind::Status {
            let group = json!({
                "group": 0, "role": role(), "term": 6, "leader": null, "serving": true, "commit_index": 1,
                "last_applied": 1, "last_index": 1, "state_hash": "0", "keys": 0, "voters": [1],
            });
            let status = json!({ "node": 1, "shard": 0, "groups": [group], "replication_factor": 1 });
            wire::append_status_reply(&mut out, frame.correlation, &status.to_string());
        } else {
            _ = Acceptor::new(&identity).receive(&bytes[..count], || topology.clone(), &mut out);
        }
        stream.write_all(&out)?;
    }
    Ok(())
}

/// Starts a node that is a candidate for this many status requests, and leads afterwards. Returns its address.
fn start_node(requests_as_candidate: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let requests = Arc::new(AtomicUsize::new(0));
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let requests = Arc::clone(&requests);
            let is_candidate = move || requests.fetch_add(1, Ordering::Relaxed) < requests_as_candidate;
            thread::spawn(move || serve(stream, || if is_candidate() { "candidate" } else { "leader" }));
        }
    });
    address
}

/// Runs a command against a node of its own, and returns the exit code and the output. The shell reads `status`.
fn run(command: &str, requests_as_candidate: usize) -> (Option<i32>, String) {
    let (address, dir) = (start_node(requests_as_candidate), temp_dir());
    let cluster = json!({
        "cluster_id": format!("{:032x}", u128::from_be_bytes(CLUSTER_ID)), "groups": 1, "shards": 1,
        "initialised": true, "node_arguments": [], "nodes": [{ "id": 1, "addresses": [address] }],
    });
    fs::write(dir.path().join("cluster.json"), cluster.to_string()).unwrap();
    let input = dir.path().join("input");
    fs::write(&input, "status\n").unwrap();
    let words = command.split(' ').map(|word| match word {
        "DIR" => dir.path().to_str().unwrap(),
        "ADDRESS" => &address,
        word => word,
    });
    let output = Command::new(binary()).args(words).stdin(File::open(input).unwrap()).output().unwrap();
    (output.status.code(), text(&output) + &String::from_utf8_lossy(&output.stderr))
}

#[test]
fn a_handover_is_no_failure() {
    let _one = place();
    // `dashboard --once` sends the most requests: one for the addresses, and two for its rates.
    let results = COMMANDS.map(|command| (command, run(command, 3)));
    let failed: Vec<_> = results.iter().filter(|(_, (code, _))| *code != Some(0)).collect();
    assert!(failed.is_empty(), "{failed:#?}");
}

#[test]
fn a_group_that_stays_without_a_leader_is_a_failure() {
    let _one = place();
    thread::scope(|scope| {
        for command in COMMANDS {
            scope.spawn(move || {
                let (code, said) = run(command, usize::MAX);
                // The words of `status`, of the dashboard and of `cluster leader`.
                let is_shown = ["candidate", "1:C", "without a leader"].iter().any(|words| said.contains(words));
                assert!(code == Some(1) && is_shown, "{command}: {code:?}, {said}");
            });
        }
    });
}

#[test]
fn status_names_the_groups_without_a_leader_and_the_remedy() {
    let _one = place();
    let command = "status --endpoints ADDRESS --timeout-ms 100";
    let (_, said) = run(command, usize::MAX);
    assert!(said.contains("no leader serves group 0: start the nodes that are down"), "{said}");
    let (code, said) = run(command, 0);
    assert!(code == Some(0) && !said.contains("no leader"), "{code:?}, {said}");
}
