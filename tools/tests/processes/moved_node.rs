//! Nodes that move to other addresses with their data, as the manual says: one of them, and all at once.

use std::fs;
use std::process::{Child, Command, Stdio};

use ringraft_tools::{ports, status};

use crate::backup::{does, fails};
use crate::client::Session;
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, ringraft_within, shape};

/// A node process that stops when this is dropped.
struct Node(Child);

impl Node {
    fn start(arguments: impl IntoIterator<Item = String>) -> Self {
        let mut command = Command::new(binary());
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Self(command.spawn().expect("the binary runs"))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait(); // it ends with its standard input
    }
}

fn free_address() -> String {
    format!("127.0.0.1:{}", ports::free_run(1).expect("a port"))
}

/// Waits until all these nodes have the same applied index and leader.
fn are_equal(addresses: &[String]) -> bool {
    let equal = eventually(START_TIMEOUT, || {
        let status = status::cluster(addresses);
        let applied: Vec<_> = status.replicas(0).map(|(_, replica)| (replica.last_applied, replica.leader)).collect();
        let is_equal = applied.len() == addresses.len() && applied.windows(2).all(|pair| pair[0] == pair[1]);
        (is_equal && applied[0].1.is_some()).then_some(())
    });
    equal.is_some()
}

#[test]
fn a_node_moves_to_another_address() {
    let mut cluster = TestCluster::start(&shape(3));
    let (old, others, new) = (cluster.address(3), cluster.addresses_without(&[3]), free_address());
    let to = |address: &str, more: &[&str]| {
        let endpoints = others.join(",");
        let arguments = ["node", "move", "3", "--address", address, "--endpoints", &endpoints];
        ringraft_within(START_TIMEOUT, &[&arguments, more].concat())
    };
    let (code, said) = fails(&["node", "add", "3", "--address", &new, "--endpoints", &others[0]]);
    assert!(code == 1 && said.contains("`ringraft node move`"), "it is not a new node: {said}");
    let (code, said) = to(&others[0], &[]);
    assert!(code == Some(1) && said.contains("answers at"), "somebody else is there: {said}");
    cluster.kill(3).expect("it ends");
    let (code, said) = to(&new, &["--wait", "1"]);
    assert!(code == Some(1) && said.contains("does not answer"), "{said}");
    let moved = Node::start(cluster.arguments(3).into_iter().map(|word| word.replace(&old, &new)));
    let (code, said) = to(&new, &[]);
    assert!(code == Some(0) && said.contains("node 3 answers"), "{said}");
    assert!(are_equal(&[&others[..], std::slice::from_ref(&new)].concat()), "the moved node follows at {new}");
    // The moved node's peers still have its old address in their configuration.
    cluster.kill(1).expect("it ends");
    cluster.start_node(1).expect("it starts");
    let log = cluster.log_path(1);
    let warned = eventually(START_TIMEOUT, || {
        let text = fs::read_to_string(&log).ok()?;
        text.lines().any(|line| line.contains("WARN") && line.contains(&old) && line.contains(&new)).then_some(())
    });
    drop(moved);
    assert!(warned.is_some(), "node 1 logs both addresses: {}", cluster.log_tail(1));
}

#[test]
fn all_nodes_move_at_once() {
    let mut cluster = TestCluster::start(&shape(3));
    let olds = cluster.file().addresses();
    Session::without(&olds).put("key", "value").expect("it serves");
    (1..=3).for_each(|node| cluster.kill(node).expect("it ends"));
    let mut news: Vec<String> = Vec::new();
    while news.len() < olds.len() {
        let new = free_address();
        if !news.contains(&new) && !olds.contains(&new) {
            news.push(new);
        }
    }
    let moved: Vec<String> = olds.iter().zip(&news).map(|(old, new)| format!("{old}={new}")).collect();
    let moved = format!("--moved={}", moved.join(","));
    let at_new = |word: String| olds.iter().zip(&news).fold(word, |word, (old, new)| word.replace(old, new));
    let start = |node: u64, more: Option<&String>| {
        Node::start(cluster.arguments(node).into_iter().map(at_new).chain(more.cloned()))
    };
    let nodes = [1, 2, 3].map(|node| start(node, Some(&moved)));
    assert!(are_equal(&news), "they find each other");
    for (node, new) in (1..).zip(&news) {
        let reported = does(&["node", "move", &format!("{node}"), "--address", new, "--endpoints", &news.join(",")]);
        assert!(reported.contains("answers at"), "{reported}");
    }
    drop(nodes);
    let _nodes = [1, 2, 3].map(|node| start(node, None));
    assert!(are_equal(&news), "from now on without the setting");
    assert_eq!(Session::without(&news).get("key").expect("it serves"), Some(String::from("value")));
}
