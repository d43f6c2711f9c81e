//! A terminal gets the short status, a pipe gets every replica, and the exit code is the same.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::process::{Command, Stdio};

use ringraft_tools::local_cluster::Shape;

use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, ringraft, shape, text};

/// Runs the binary on a pseudo-terminal. Returns its exit code, and what the terminal shows.
fn on_terminal(arguments: &[&str]) -> (Option<i32>, String) {
    let words = [&[binary().to_str().unwrap()], arguments].concat();
    let mut command = Command::new("script");
    command.args(["--quiet", "--return", "--command", &shlex::try_join(words).unwrap(), "/dev/null"]);

    let output = command.stdin(Stdio::null()).output().expect("`script` of util-linux runs");
    (output.status.code(), text(&output).replace('\r', ""))
}

fn in_pipe(arguments: &[&str]) -> (Option<i32>, String) {
    let output = ringraft(arguments);
    (output.status.code(), text(&output))
}

#[test]
fn a_terminal_gets_the_first_address_of_many_shards_and_a_pipe_all() {
    let cluster = TestCluster::start(&Shape { groups: 4, shards: 4, ..shape(1) });
    let directory = cluster.node_directory(1).join("..").display().to_string();
    let addresses = &cluster.file().nodes[0].addresses;

    for command in [["node", "list", "--dir", &directory], ["cluster", "start", "--dir", &directory]] {
        let (_, shown) = on_terminal(&command);
        assert!(shown.contains(&format!(" {} and 3 more ", addresses[0])), "{shown}");
        let (_, piped) = in_pipe(&command);
        assert!(piped.contains(&addresses.join(",")), "{piped}");
    }
}

#[test]
fn a_terminal_gets_the_nodes_and_a_pipe_the_replicas() {
    let mut cluster = TestCluster::start(&Shape { groups: 4, shards: 2, ..shape(3) });
    let address = cluster.address(1);
    let directory = cluster.node_directory(1).join("..").display().to_string();
    let commands: [&[&str]; 3] = [
        &["status", "--endpoints", &address],
        &["status", "--dir", &directory],
        &["cluster", "status", "--dir", &directory],
    ];
    let has_replicas = |shown: &str| shown.contains("state hash");
    let has_nodes = |shown: &str| shown.contains("4 of 4 group(s) have a leader");

    for command in commands {
        let with = |flag| [command, &[flag]].concat();
        for ((code, shown), expected) in [
            (on_terminal(command), (false, true)),
            (on_terminal(&with("--groups")), (true, true)),
            (in_pipe(command), (true, false)),
            (in_pipe(&with("--short")), (false, true)),
        ] {
            assert_eq!((code, (has_replicas(&shown), has_nodes(&shown))), (Some(0), expected), "{command:?}: {shown}");
        }
        assert!(on_terminal(&with("--json")).1.starts_with('{'));
    }

    let down = format!("node 3: no answer at {}: ", cluster.address(3));
    cluster.kill(3).unwrap();
    eventually(START_TIMEOUT, || has_nodes(&on_terminal(commands[0]).1).then_some(())).expect("new leaders");
    for command in commands {
        let (code, shown) = on_terminal(command);
        assert_eq!((code, shown.matches(&down).count()), (Some(1), 1), "{shown}");
        assert!(shown.contains("groups 0, 1, 2, 3: the replica on node 3 does not answer"), "{shown}");
        let verdict = Some("node 3 is down; no further node may fail");
        assert_eq!(shown.lines().last(), verdict);

        let (code, piped) = in_pipe(command);
        let is_listed = |address: &String| piped.contains(&format!("\n{address}: "));
        assert!(code == Some(1) && cluster.file().nodes[2].addresses.iter().all(is_listed), "{piped}");
        assert_eq!(piped.lines().last(), verdict);
    }
    assert!(on_terminal(&["tls", "status", "--endpoints", &address]).1.contains(&down));

    cluster.kill(2).unwrap();
    let leader_error =
        || Some(on_terminal(&["cluster", "leader", "--dir", &directory])).filter(|(code, _)| *code == Some(1));
    let (_, shown) = eventually(START_TIMEOUT, leader_error).expect("the last leader steps down");
    assert!(shown.contains(&down), "{shown}");
}
