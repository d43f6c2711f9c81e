//! A name whose lookup never ends holds up neither a node nor a command.
//!
//! The processes run in a mount namespace in which `/etc/hosts` is a pipe that nobody writes to. So the resolver blocks
//! for ever, as it does for a while with a silent name server, and no query leaves the machine.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use ringraft_tools::{admin, ports};

use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, shape, temp_dir};

const SILENT: &str = "silent.invalid:7100";

/// A process that is killed when it is dropped.
struct WithoutNames(Child);

impl WithoutNames {
    /// Starts the binary.
    fn start(dir: &Path, arguments: &[&str]) -> Self {
        let setup = "mount --bind hosts /etc/hosts && mount --bind nsswitch.conf /etc/nsswitch.conf && exec \"$@\"";
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", setup, "sh"]).arg(binary()).current_dir(dir);
        command.stdin(Stdio::piped()).stdout(Stdio::null());
        if !dir.join("hosts").exists() {
            assert!(Command::new("mkfifo").arg(dir.join("hosts")).status().expect("it runs").success());
            fs::write(dir.join("nsswitch.conf"), "hosts: files\n").expect("a file");
        }
        Self(command.args(arguments).spawn().expect("it runs"))
    }

    fn exit_code(&mut self) -> Option<i32> {
        eventually(START_TIMEOUT, || self.0.try_wait().expect("a child")).expect("it ends").code()
    }
}

impl Drop for WithoutNames {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "needs the right to make a mount namespace"]
fn a_node_listens_and_stops_although_the_name_of_a_peer_never_resolves() {
    let (_place, dir) = (place(), temp_dir());
    let first = ports::free_run(2).expect("ports");
    let (own, http) = (format!("127.0.0.1:{first}"), format!("--http-address=127.0.0.1:{}", first + 1));
    let (peers, id) = (format!("--peers=1={own},2={SILENT}"), format!("--cluster-id={}", "7".repeat(32)));
    let node = ["node", "--init", "--id=1", "--data-dir=data", "--stop-on-stdin-end", &peers, &id, &http];
    let small = ["--segment-bytes=32MiB", "--segment-pool=1", "--open-network=on", "--log-level=error"];
    let mut node = WithoutNames::start(dir.path(), &[&node[..], &small].concat());
    eventually(START_TIMEOUT, || admin::connect(&own).ok()).expect("it listens");
    // Without a leader, the gateway tries every node.
    let refused = crate::http::get(&format!("127.0.0.1:{}", first + 1), "/kv/k?timeout_ms=500");
    assert_eq!(refused.status, 503, "{}", refused.text());
    drop(node.0.stdin.take());
    assert_eq!(node.exit_code(), Some(0));
}

#[test]
#[ignore = "needs the right to make a mount namespace"]
fn commands_end_although_a_name_never_resolves() {
    let (cluster, dir) = (TestCluster::start(&shape(1)), temp_dir());
    let both = format!("--endpoints={SILENT},{}", cluster.address(1));
    for (arguments, code) in [
        (&["put", "k", "v", &both][..], 0),
        (&["node", "list", &both], 0),
        (&["put", "k", "v", "--timeout-ms=200", "--endpoints", SILENT], 1),
    ] {
        let mut command = WithoutNames::start(dir.path(), arguments);
        assert_eq!(command.exit_code(), Some(code), "{arguments:?}");
    }
}
