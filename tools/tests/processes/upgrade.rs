//! A node that its peers refuse is not reported as serving, and does not convert its log.
//!
//! `tools/tests/upgrade.sh` rolls a cluster from the newest release to this build.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::thread;

use ringraft_engine::exit;
use ringraft_net::frame;
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, RefusalCode, Refused, Topology, Welcome};

use crate::backup::fails;
use crate::harness::{START_TIMEOUT, TestCluster, eventually, shape};
use crate::released_data::{FIRST, Released};

/// Answers `count` greetings at `address` like a node that accepts only the protocol version `accepted`.
fn peer(address: &str, accepted: Option<u16>, count: usize) {
    let listener = TcpListener::bind(address).unwrap();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten().take(count) {
            let (mut received, mut answer) = ([0; frame::HEADER_BYTES + 47], Vec::new());
            stream.read_exact(&mut received).unwrap();
            let hello = wire::view_hello(frame::parse(&received, &Limits::HANDSHAKE).unwrap().unwrap().head).unwrap();
            if Some(hello.protocol) == accepted {
                let topology = Topology { epoch: 1, groups: 1, shards: 1, nodes: Vec::new(), leaders: vec![None] };
                Welcome { cluster: hello.cluster, node: 3, shard: 0, topology }.append_frame(&mut answer);
            } else {
                Refused { code: RefusalCode::Protocol, message: String::new() }.append_frame(&mut answer);
            }
            stream.write_all(&answer).unwrap();
        }
    });
}

fn files_in(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files_in(&entry.unwrap().path())).collect(),
        Err(_) => BTreeMap::from([(path.to_owned(), fs::read(path).unwrap())]),
    }
}

#[test]
fn a_node_keeps_its_old_log_while_a_peer_runs_the_first_release() {
    let mut released = Released::unpack(FIRST, "killed");
    let cluster = &mut released.cluster;
    let (data, address) = (cluster.data_directory(2), &cluster.file().endpoints()[1]);
    let before = files_in(&data);
    peer(address, Some(3), 2);
    cluster.start_node(2).unwrap();
    let ended = eventually(START_TIMEOUT, || cluster.exit_status(2));
    let said = cluster.log_tail(2);
    assert_eq!(ended.and_then(|status| status.code()), Some(exit::USAGE), "{said}");
    assert!(said.contains(&format!("node 3 at {address} runs the first release")), "{said}");
    assert!(files_in(&data) == before, "the data has changed");
}

/// A node with `tls = require` answers so.
#[test]
fn a_peer_that_refuses_every_version_is_not_taken_for_the_first_release() {
    let mut released = Released::unpack(FIRST, "killed");
    let cluster = &mut released.cluster;
    peer(&cluster.file().endpoints()[1], None, 2);
    cluster.start_node(2).unwrap();
    let answer = eventually(START_TIMEOUT, || ringraft_tools::status::shard(&cluster.file().endpoints()[0]).ok());
    assert!(answer.is_some(), "{}", cluster.log_tail(2));
}

#[test]
fn cluster_start_fails_if_all_peers_refuse_a_node() {
    let mut cluster = TestCluster::start(&shape(3));
    // Node 3 finds node 2 where it looks for node 1, and the other way round.
    let [one, two] = [1, 2].map(|node| cluster.address(node));
    let [named_one, named_two] = [&one, &two].map(|address| address.replace("127.0.0.1", "localhost"));
    cluster.kill(3).unwrap();
    cluster.add_arguments(3, &[&format!("--moved={one}={named_two},{two}={named_one}")]).unwrap();
    cluster.start().unwrap();
    cluster.serve();
    let directory = cluster.node_directory(3).join("..").display().to_string();
    let (code, said) = fails(&["cluster", "start", "--dir", &directory, "--patience-seconds=5"]);
    assert!(code == 1 && said.contains("node 3 runs, but no other node has accepted it"), "{code} {said}");
    assert!(said.contains("the other side wants node"), "{said}");
}
