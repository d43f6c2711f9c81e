//! A healthy majority serves, and `status` and `wait` tell the truth about the rest.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::io::Write;

use ringraft_net::redis::reply;
use ringraft_net::slots;
use ringraft_tools::local_cluster::Shape;
use ringraft_tools::{ports, status};
use rustix::process::Signal;

use crate::backup::{does, fails};
use crate::harness::{START_TIMEOUT, TestCluster, eventually, five_with_three_replicas, ringraft, shape, text};
use crate::http;
use crate::space::redis_at;

#[track_caller]
fn comes(what: &str, mut holds: impl FnMut() -> bool) {
    assert!(eventually(START_TIMEOUT, || holds().then_some(())).is_some(), "{what}");
}

fn pin_to_node_1(group: &str, address: &str) {
    comes("a transfer", || {
        ringraft(&["transfer", "--group", group, "--to=1", "--endpoints", address]).status.success()
    });
}

#[test]
fn a_node_may_not_be_stopped_while_the_other_two_do_not_reach_each_other() {
    let mut cluster = TestCluster::start(&shape(3));
    let address = cluster.address(1);
    let nowhere = format!("--moved={}=127.0.0.1:{}", cluster.address(3), ports::free_run(1).unwrap());
    cluster.kill(2).unwrap();
    cluster.add_arguments(2, &[&nowhere]).unwrap();
    cluster.start_node(2).unwrap();
    pin_to_node_1("0", &address);
    for allowed in [&[][..], &["--node=2"], &["--node=3"]] {
        does(&[&["wait", "--healthy", "--timeout-ms=60000", "--endpoints", &address], allowed].concat());
    }

    let (code, said) = fails(&["wait", "--healthy", "--node=1", "--timeout-ms=2000", "--endpoints", &address]);
    assert!(code == 1 && said.contains("group 0: node 2 does not reach node 3"), "{said}");
    comes("status warns, and succeeds", || {
        let status = ringraft(&["status", "--endpoints", &address]);
        let said = String::from_utf8_lossy(&status.stderr);
        status.status.success() && said.contains("warning: node 2 does not reach node 3")
    });
}

#[test]
fn a_log_that_uncommitted_entries_keep_full_is_reported_and_is_freed_when_they_are_replaced() {
    // On the ring, group 1 is on the nodes 1, 2 and 4, and group 11 on 1, 3 and 5.
    let mut shape = Shape { groups: 12, ..five_with_three_replicas() };
    shape.node_arguments.push(String::from("--segments-max=4"));
    let mut cluster = TestCluster::start_alone(&shape);
    let address = cluster.address(1);
    let key_of = |group| {
        (0..999)
            .map(|number| format!("k{number}"))
            .find(|key| slots::group_of_key(key.as_bytes(), 12) == group)
            .unwrap()
    };
    let first_node = || status::shard(&address).unwrap();
    let is_led_by_another = |at: &str, group| {
        let groups = status::shard(at).map(|shard| shard.groups).unwrap_or_default();
        groups.iter().any(|replica| replica.group == group && replica.leader.is_some_and(|leader| leader != 1))
    };
    pin_to_node_1("1", &address);
    pin_to_node_1("11", &address);
    let stranded = reply::command(&[b"SET", key_of(1).as_bytes(), &vec![b'x'; 900_000]]);
    let mut writers: Vec<_> = (0..8).map(|_| http::connect(&address)).collect();
    // Node 1 soon steps down, so only the last byte of each command is sent after the others have stopped.
    let (most, last) = stranded.split_at(stranded.len() - 1);
    writers.iter_mut().for_each(|writer| writer.write_all(most).unwrap());
    [2, 4].into_iter().for_each(|node| cluster.signal(node, Signal::STOP).unwrap());
    writers.iter_mut().for_each(|writer| writer.write_all(last).unwrap());
    [2, 4].into_iter().for_each(|node| cluster.kill(node).unwrap());

    let filler = format!("SET {} {}", key_of(11), "y".repeat(500_000));
    let mut leader = address.clone();
    comes("node 1 is full", || {
        for _ in 0..20 {
            match redis_at(&leader, &filler).split_whitespace().collect::<Vec<_>>()[..] {
                ["+OK"] => {}
                ["-MOVED", _, next] => next.clone_into(&mut leader),
                _ => break,
            }
        }
        first_node().wal.full
    });
    comes("it hands over", || is_led_by_another(&address, 11));
    does(&["put", &key_of(11), "served", "--timeout-ms=60000", "--endpoints", &address]);
    comes("it says so", || text(&ringraft(&["status", "--endpoints", &address])).contains("node 1: the log is full"));

    cluster.signal(1, Signal::STOP).unwrap();
    [2, 4].into_iter().for_each(|node| cluster.start_node(node).unwrap());
    comes("group 1 elects a leader without those entries", || is_led_by_another(&cluster.address(2), 1));
    cluster.signal(1, Signal::CONT).unwrap();
    comes("node 1 frees its log", || first_node().wal.segments < 4);
    does(&["wait", "--healthy", "--timeout-ms=60000", "--endpoints", &address]);
    for group in 0..12 {
        does(&["put", &key_of(group), "served", "--timeout-ms=60000", "--endpoints", &address]);
    }
}
