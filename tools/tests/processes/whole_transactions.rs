//! A limit refuses a transaction whole, whichever nodes the leader has seen since its start.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use ringraft_net::redis::reply;

use crate::harness::{QUICK_START, START_TIMEOUT, TestCluster, eventually, shape};

fn prepare(nodes: u64) -> TestCluster {
    let mut shape = shape(nodes);
    shape.node_arguments.push(String::from(QUICK_START));
    TestCluster::prepare(&shape)
}

/// The first line of the reply to `EXEC`, from whichever of the nodes leads. The second command reaches a limit.
fn exec_at(cluster: &TestCluster, nodes: &std::ops::RangeInclusive<u64>) -> String {
    let commands: [&[&[u8]]; 4] = [&[b"MULTI"], &[b"INCR", b"a"], &[b"SETRANGE", b"a", b"2000000", b"x"], &[b"EXEC"]];
    let ask = |node| {
        let mut link = TcpStream::connect(cluster.address(node)).ok()?;
        link.set_read_timeout(Some(START_TIMEOUT)).ok()?;
        link.write_all(&commands.map(reply::command).concat()).ok()?;
        let line = BufReader::new(link).lines().nth(3)?.ok()?;
        (line.starts_with('*') || line.contains("string exceeds")).then_some(line)
    };
    eventually(START_TIMEOUT, || nodes.clone().find_map(ask)).expect("a node leads")
}

fn kill_all_and_start(cluster: &mut TestCluster, running: u64, started: u64) {
    (1..=running).for_each(|node| cluster.kill(node).expect("it is killed"));
    (1..=started).for_each(|node| cluster.start_node(node).expect("it starts"));
}

#[test]
fn the_first_transaction_is_whole_after_a_restart_without_one_node() {
    let mut cluster = prepare(3);
    cluster.serve();
    kill_all_and_start(&mut cluster, 3, 2);
    assert!(exec_at(&cluster, &(1..=2)).starts_with("-EXECABORT"));
}

#[test]
fn the_first_transaction_is_whole_although_a_founder_has_never_run() {
    let mut cluster = prepare(5);
    (1..=4).for_each(|node| cluster.start_node(node).expect("it starts"));
    assert!(exec_at(&cluster, &(1..=4)).starts_with("-EXECABORT"));
}

#[test]
fn a_damaged_record_of_the_protocol_is_replaced_by_that_of_a_peer() {
    let mut cluster = prepare(3);
    cluster.serve();
    let file = cluster.data_directory(1).join("protocol.json");
    let has_seen_all = |cluster: &TestCluster, node| {
        let text = std::fs::read_to_string(cluster.data_directory(node).join("protocol.json")).ok()?;
        text.contains(r#""epoch": 1"#).then_some(())
    };
    for node in [1, 2] {
        eventually(START_TIMEOUT, || has_seen_all(&cluster, node)).expect("it is saved");
    }

    cluster.kill(1).expect("it is killed");
    std::fs::write(file, "{").expect("it is damaged");
    cluster.kill(3).expect("it is killed");
    cluster.start_node(1).expect("it starts");
    eventually(START_TIMEOUT, || has_seen_all(&cluster, 1)).expect("it is written again");
    assert!(exec_at(&cluster, &(1..=2)).starts_with("-EXECABORT"));
}
