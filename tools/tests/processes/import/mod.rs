//! `ringraft import` from each kind of source into a real cluster. No output shows a credential.

mod backups;
mod etcd;
mod valkey;

use std::time::Duration;

use ringraft_client::blocking::BlockingClient;
use ringraft_client::{Options, Value};
use ringraft_tools::local_cluster::Shape;

use crate::harness::{TestCluster, shape};
use crate::load_rivals::{Ended, Lab};

const TIMEOUT: Duration = Duration::from_secs(60);

/// A cluster to import into, and a directory for the sources.
struct Target {
    lab: Lab,
    client: BlockingClient,
    cluster: TestCluster,
}

impl Target {
    /// One node with three groups, and these further settings.
    fn start(settings: &[&str]) -> Self {
        let mut shape = Shape { groups: 3, ..shape(1) };
        shape.node_arguments.extend(settings.iter().map(ToString::to_string));
        let cluster = TestCluster::start(&shape);

        let options = Options { request_timeout: TIMEOUT, ..Options::default() };
        let client = BlockingClient::connect(&[cluster.address(1)], options).expect("a client");
        Self { lab: Lab::new(), client, cluster }
    }

    /// The line of a shell for a command of `ringraft` on this cluster.
    fn line(&self, arguments: &str) -> String {
        format!("./ringraft {arguments} --timeout-ms 60000 --endpoints {}", self.cluster.address(1))
    }

    #[track_caller]
    fn import(&self, arguments: &str, code: i32) -> Ended {
        let ended = self.lab.run(&self.line(&format!("import {arguments}")));
        assert_eq!(ended.code, Some(code), "{arguments}: {}{}", ended.stdout, ended.stderr);
        ended
    }

    /// Checks the exit code, and those counts of an import that `expected` has.
    #[track_caller]
    fn assert_counts(&self, arguments: &str, code: i32, expected: &[(&str, u64)]) -> Ended {
        let ended = self.import(&format!("{arguments} --json"), code);
        let report: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
        for (name, count) in expected {
            assert_eq!(report[name], *count, "{name} of {arguments}: {report}");
        }
        ended
    }

    #[track_caller]
    fn assert_refused(&self, arguments: &str, code: i32, reason: &str) {
        let said = self.import(arguments, code).stderr;
        assert!(said.contains(reason), "{arguments}: {said}");
    }

    /// Runs a command of Redis, whose words have no spaces.
    fn ask(&self, line: &str) -> Value {
        let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
        self.client.command(&words).expect("a reply").value
    }

    #[track_caller]
    fn number(&self, line: &str) -> i64 {
        match self.ask(line) {
            Value::Integer(number) => number,
            other => panic!("{line}: {other:?}"),
        }
    }

    fn get(&self, key: impl Into<Vec<u8>>) -> Option<Vec<u8>> {
        self.client.get(key).expect("a reply").value
    }
}

fn bytes(text: &str) -> Value {
    Value::Bytes(text.into())
}

#[test]
fn a_wrong_source_is_a_usage_error_that_shows_no_password() {
    let lab = Lab::new();
    for (arguments, reason) in [
        ("mysql://alice:hunter2@127.0.0.1", "unknown scheme"),
        ("redis://alice:hunter2", "invalid host or port"),
        ("redis://127.0.0.1?password=hunter2", "has a query"),
        ("alice:hunter2@127.0.0.1:6379", "expected a backup file"),
        ("etcd://alice:hunter2@127.0.0.1/config", "--prefix selects keys"),
        ("etcd://127.0.0.1 --etcd-cacert ca.crt", "write etcds://"),
        ("redis://127.0.0.1 --etcd-password hunter2", "is for a source that begins with etcd://"),
        ("missing.backup", "missing.backup: No such file"),
        ("- --mirror --keep-existing", "cannot be used with"),
    ] {
        let ended = lab.run(&format!("./ringraft import {arguments} --dir no-cluster"));
        assert!(ended.code == Some(2) && ended.stderr.contains(reason), "{arguments}: {}", ended.stderr);
    }
}
