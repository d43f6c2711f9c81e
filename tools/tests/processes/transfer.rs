//! Leadership is handed over between real processes, by command, by a drain and by a node that stops, while writers go on.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::Value;

use crate::harness::{TestCluster, eventually, ringraft, ringraft_within, shape, text};
use crate::load::{self, Load};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Far below the election timeouts used here, so an ordinary election cannot pass for a transfer.
const HANDED_OVER_WITHIN: Duration = Duration::from_secs(10);
const LONG_ELECTIONS: [&str; 2] = ["--election-ticks-min=800", "--election-ticks-max=1600"];

/// Runs `ringraft transfer` with `--json`: exit code and answer.
fn transfer(cluster: &TestCluster, arguments: &[&str]) -> (Option<i32>, Value) {
    let endpoints = cluster.file().endpoints().join(",");
    let given = ["transfer", "--endpoints", &endpoints, "--group", "0", "--json"];
    let output = ringraft(&[&given[..], arguments].concat());
    let printed = text(&output);
    let answer = serde_json::from_str(&printed);
    (output.status.code(), answer.unwrap_or_else(|_| panic!("{printed} {}", String::from_utf8_lossy(&output.stderr))))
}

pub(crate) fn leadership_goes_around_under_load_and_no_request_is_lost() {
    let mut cluster = TestCluster::start_alone(&shape(3));
    let endpoints = cluster.file().endpoints();
    let load = Load::start(&endpoints, 4, TIMEOUT);
    load.wait_for_more(100, TIMEOUT);
    for to in [1, 2, 3, 1] {
        let start = Instant::now();
        let (code, answer) = transfer(&cluster, &["--to", &to.to_string()]);
        println!("to node {to}: {answer} in {:?}", start.elapsed());
        assert_eq!((code, &answer["leader"]), (Some(0), &Value::from(to)), "{answer}");
        assert_eq!(cluster.leader(0), to);
        load.wait_for_more(100, TIMEOUT);
    }
    let (code, answer) = transfer(&cluster, &[]);
    assert_eq!(code, Some(0), "{answer}");
    assert_ne!(answer["leader"], 1, "somebody else");
    let pin = format!("node {} is pinned as the leader of group 0", answer["leader"]);
    let is_pinned = || text(&ringraft(&["status", "--endpoints", &endpoints[0]])).contains(&pin);
    assert!(is_pinned());
    assert_eq!(transfer(&cluster, &["--undo"]), (Some(0), answer));
    assert!(!is_pinned());
    load.wait_for_more(100, TIMEOUT);
    let promises = load.stop();
    load::assert_all_went_on(&promises);
    cluster.wait_for_equal_replicas(TIMEOUT);
    load::check(&endpoints, &promises);
}

#[test]
fn what_cannot_be_done_is_said_and_leadership_stays() {
    let mut cluster = TestCluster::start(&shape(3));
    let leader = cluster.leader(0);
    let to = leader % 3 + 1;
    let (code, answer) = transfer(&cluster, &["--to", "9"]);
    assert_eq!((code, &answer["error"]), (Some(1), &Value::from("UnknownNode")), "{answer}");
    let endpoints = cluster.file().endpoints().join(",");
    let output = ringraft(&["transfer", "--endpoints", &endpoints, "--group", "7"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("groups are 0 to 0"));
    cluster.signal(to, Signal::STOP).expect("a node stands still");
    let (code, answer) = transfer(&cluster, &["--to", &to.to_string()]);
    cluster.signal(to, Signal::CONT).expect("it goes on");
    // On a slow machine, the link to the paused node may already have timed out.
    let reported = ["TimedOut", "Unreachable"].map(Value::from);
    assert!(code == Some(1) && reported.contains(&answer["error"]), "{answer}");
    cluster.kill(to).expect("a node is killed");
    // Retry until the leader has noticed the kill.
    let refused = eventually(TIMEOUT, || {
        let (code, answer) = transfer(&cluster, &["--to", &to.to_string()]);
        (code == Some(1) && answer["error"] == "Unreachable").then_some(())
    });
    assert!(refused.is_some(), "a node that is gone cannot be reached");
}

pub(crate) fn a_leader_that_stops_in_order_leaves_a_leader_behind() {
    let mut shape = shape(3);
    shape.node_arguments.extend(LONG_ELECTIONS.map(String::from));
    let mut cluster = TestCluster::start_alone(&shape);
    let endpoints = cluster.file().endpoints();
    let load = Load::start(&endpoints, 4, TIMEOUT);
    load.wait_for_more(100, TIMEOUT);
    for _ in 0..2 {
        let old = cluster.leader(0);
        cluster.signal(old, Signal::TERM).expect("the leader is asked to stop");
        let (new, took) = cluster.wait_for_new_leader(old);
        println!("node {old} stops, node {new} leads after {took:?}");
        assert!(took < HANDED_OVER_WITHIN, "it took {took:?}");
        assert!(cluster.wait_gone(old, TIMEOUT), "it stops");
        assert_eq!(cluster.exit_status(old).and_then(|status| status.code()), Some(0));
        load.wait_for_more(100, TIMEOUT);
        cluster.start_node(old).expect("it starts again");
        cluster.serve();
    }
    let promises = load.stop();
    load::assert_all_went_on(&promises);
    cluster.wait_for_equal_replicas(TIMEOUT);
    load::check(&endpoints, &promises);
}

#[test]
fn a_drained_node_leads_nothing_also_after_a_restart_until_that_is_undone() {
    let mut shape = shape(3);
    (shape.groups, shape.shards) = (6, 3);
    let mut cluster = TestCluster::start(&shape);
    let endpoints = cluster.file().endpoints();
    let run = |words: &[&str]| {
        let (code, said) = ringraft_within(3 * TIMEOUT, &[words, &["--endpoints", &endpoints.join(",")]].concat());
        assert_eq!(code, Some(0), "{words:?}: {said}");
        said
    };
    let node = cluster.leader(0);
    let id = node.to_string();
    let leads = |cluster: &mut TestCluster| cluster.serve().leaders().values().any(|(leader, _)| *leader == node);
    assert!(run(&["node", "drain", &id, "--timeout-ms=60000"]).contains("it leads no group"));
    run(&["put", "key", "value"]);
    assert!(!leads(&mut cluster));

    cluster.kill(node).expect("a node is killed");
    cluster.start_node(node).expect("it starts again");
    cluster.serve();
    assert!(run(&["status"]).contains(&format!("node {node} is drained")));
    assert_eq!(run(&["node", "list"]).matches("active, drained").count(), 1);
    assert_eq!(run(&["node", "list", "--json"]).matches("\"drained\": true").count(), 1);
    assert!(run(&["node", "drain", &id, "--undo"]).contains("may lead again"));
    assert!(!run(&["node", "list"]).contains("active, drained"));
    assert!(!cluster.data_directory(node).join("DRAINED").exists());
    assert!(eventually(3 * TIMEOUT, || leads(&mut cluster).then_some(())).is_some(), "it gets its share back");
}

#[test]
fn a_drain_that_nobody_can_relieve_says_so() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    for (node, code, expected) in [("1", 1, "still leads group 0."), ("2", 2, "no node 2")] {
        let (found, said) =
            ringraft_within(TIMEOUT, &["node", "drain", node, "--timeout-ms=5000", "--endpoints", &address]);
        assert!(found == Some(code) && said.contains(expected), "{found:?} {said}");
    }
    assert!(ringraft(&["put", "key", "value", "--endpoints", &address]).status.success());
}
