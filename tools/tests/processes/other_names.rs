//! Three nodes on one machine, set up as the documents of other Raft programs describe it.

use std::fs::{self, File};
use std::process::{Child, Command, Stdio};

use ringraft_tools::ports;

use crate::client::Session;
use crate::harness::{binary, place, temp_dir};

/// A node that ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts three nodes, each in its own working directory with `file` in it, writes a key, and reads it back.
///
/// `words` are variables (`APP_...=`) and flags. In them and in the file, `$N` is the number of the node, `$1` to `$9` are
/// free ports, and `$OWN`, `$HTTP` and `$GRPC` are the ports N, 3 + N and 6 + N of these.
fn three_nodes_store_a_key(words: &str, name: &str, file: &str) {
    let (_place, dir) = (place(), temp_dir());
    let first = ports::free_run(9).expect("ports");
    let start = |node: u16| {
        let own = [("$N", node), ("$OWN", first + node - 1), ("$HTTP", first + node + 2), ("$GRPC", first + node + 5)];
        let filled = |text: &str| {
            let text = own.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, &value.to_string()));
            (1..=9).fold(text, |text, port| text.replace(&format!("${port}"), &(first + port - 1).to_string()))
        };
        let directory = dir.path().join(node.to_string());
        fs::create_dir(&directory).and_then(|()| fs::write(directory.join(name), filled(file))).expect("a file");
        let words = filled(words);
        let (variables, flags): (Vec<_>, Vec<_>) = words.split(' ').partition(|word| word.starts_with("APP_"));
        let mut command = Command::new(binary());
        command
            .args(["node", "--init", "--segment-bytes=32MiB", "--segment-pool=1", "--stop-on-stdin-end"])
            .args(flags);
        command.envs(variables.iter().filter_map(|variable| variable.split_once('='))).current_dir(&directory);
        command.stdin(Stdio::piped()).stderr(File::create(directory.join("log")).expect("a file"));
        Running(command.spawn().expect("the binary runs"))
    };
    let mut nodes = [1, 2, 3].map(start);
    let mut session = Session::without(&[0, 1, 2].map(|at| format!("127.0.0.1:{}", first + at)));
    let read = session.put("greeting", "hello").and_then(|()| session.get("greeting"));
    let logs = ["1/log", "2/log", "3/log"].map(|log| fs::read_to_string(dir.path().join(log)).expect("a log")).concat();
    assert_eq!(read.ok().flatten().as_deref(), Some("hello"), "{logs}");
    assert!(nodes.iter_mut().all(|node| node.0.try_wait().expect("a child").is_none()), "{logs}");
    assert!(!logs.contains("0.0.0.0"), "{logs}");
}

#[test]
fn variables_with_addresses_that_have_no_host() {
    let words =
        "APP_NODE_ID=node-$N APP_GRPC_ADDR=:$OWN APP_DATA_DIR=./var/node-$N APP_PEERS=node-1=:$1,node-2=:$2,node-3=:$3";
    three_nodes_store_a_key(words, "unused", "");
}

#[test]
fn four_flags_without_a_cluster_id() {
    let words = "--id n$N --listen 127.0.0.1:$OWN --peers n1=127.0.0.1:$1,n2=127.0.0.1:$2,n3=127.0.0.1:$3 \
                 --data-dir .cluster/data/n$N";
    three_nodes_store_a_key(words, "unused", "");
}

#[test]
fn a_cluster_json() {
    let file = r#"{
      "nodes": {
        "1": { "id": 1, "http_addr": "localhost:$4", "rpc_addr": "localhost:$1" },
        "2": { "id": 2, "http_addr": "localhost:$5", "rpc_addr": "localhost:$2" },
        "3": { "id": 3, "http_addr": "localhost:$6", "rpc_addr": "localhost:$3" }
      }
    }"#;
    three_nodes_store_a_key("--config cluster.json --node-id $N --data-dir state", "cluster.json", file);
}

#[test]
fn a_raft_yaml_with_ports_that_have_no_host() {
    let file = r#"
cluster:
  nodes:
    - id: "node1"
      address: "localhost:$1"
    - id: "node2"
      address: "localhost:$2"
    - id: "node3"
      address: "localhost:$3"
raft:
  election_timeout: "150ms"
  heartbeat_interval: "50ms"
  snapshot_interval: "1000"
  log_compaction_threshold: "10000"
storage:
  data_dir: "./data"
  wal_dir: "./wal"
  sync_writes: true
api:
  http_port: $HTTP
  grpc_port: $GRPC
"#;
    three_nodes_store_a_key("--config raft.yaml --node-id node$N", "raft.yaml", file);
}

#[test]
#[ignore = "needs python3, curl and a network namespace: bash .ci/run ignored"]
fn each_quick_start_works_at_its_own_ports() {
    let (_place, dir, mut python) = (place(), temp_dir(), Command::new("unshare"));
    python.args([
        "--map-root-user",
        "--net",
        "python3",
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/processes/quick_starts.py"),
    ]);
    let output = python.arg(binary()).current_dir(&dir).output().expect("unshare runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
