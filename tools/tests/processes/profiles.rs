//! Tests that a profile is right, or says what it lacks, when the binary is replaced or `perf` stalls.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use ringraft_tools::local_cluster::{Lifetime, LocalCluster};
use ringraft_tools::perf::LOST;
use ringraft_tools::ports;
use serde_json::Value;
use tempfile::TempDir;

use crate::harness::{Places, START_TIMEOUT, binary, exclusive, shape, temp_dir, text};
use crate::http::get;

/// A node under load, which runs the binary under a path of its own: `ringraft` in `dir`.
///
/// Programs in `dir` come first in the `PATH` of the node and of `ringraft profile`.
struct LoadedNode {
    load: Child,
    cluster: LocalCluster,
    pprof_address: String,
    dir: TempDir,
    _places: Places,
}

impl LoadedNode {
    fn start() -> Self {
        let places = exclusive();
        let dir = temp_dir();
        fs::hard_link(binary(), dir.path().join("ringraft")).expect("a link");
        script(dir.path(), "start", r#"PATH=${0%/*}:$PATH exec "${0%/*}/ringraft" "$@""#);

        let made = LocalCluster::create(&dir.path().join("one"), &dir.path().join("start"), Lifetime::Tied, &shape(1));
        let mut cluster = made.expect("a cluster");
        let pprof_address = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
        cluster.add_arguments(1, &[&format!("--pprof-address={pprof_address}")]).expect("a node");
        cluster.start().expect("it starts");
        cluster.wait_until_serving(START_TIMEOUT).expect("it serves");

        let mut load = Command::new(binary());
        load.args(["bench", "--rate=2000", "--keys=1000", "--value-size=4000", "--duration=3m", "--endpoints"]);
        let load = load.args(cluster.file().addresses()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        Self { load: load.expect("a load"), cluster, pprof_address, dir, _places: places }
    }

    /// Runs `ringraft profile`, and returns `profile` of its JSON, and its warnings.
    fn profile(&mut self) -> (Value, String) {
        let pid = self.cluster.running_pid(1).expect("it runs").to_string();
        let path = format!("{}:{}", self.dir.path().display(), std::env::var("PATH").expect("it is set"));
        let mut command = Command::new(binary());
        command.args(["profile", "--pid", &pid, "--duration=3s", "--json"]).env("PATH", path);
        let output = command.current_dir(self.dir.path()).output().expect("it runs");

        let warnings = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{warnings}");
        (serde_json::from_str::<Value>(&text(&output)).expect("JSON")["profile"].take(), warnings)
    }

    /// A profile over HTTP. Its names stand in it as plain text.
    fn pprof(&self, kind: &str) -> String {
        String::from_utf8_lossy(&get(&self.pprof_address, &format!("/debug/pprof/{kind}")).ok().body).into_owned()
    }

    fn assert_profile_has_names(&mut self) {
        self.profile();
        for file in ["on-cpu.folded", "off-cpu.folded"] {
            assert_has_names(&fs::read_to_string(self.dir.path().join("profile").join(file)).expect(file));
        }
    }

    /// Gives `perf record` further flags, and lets it run these commands in place of `cat`, which lasts for the recording.
    fn during_recordings(&self, flags: &str, commands: &str) {
        script(self.dir.path(), "during", commands);
        let perf = format!(
            r#"[ "${{@: -1}}" != cat ] || set -- record {flags} "${{@:2:$#-2}}" "${{0%/*}}/during"
               PATH=${{PATH#*:}} exec perf "$@""#
        );
        script(self.dir.path(), "perf", &perf);
    }

    /// Puts another program with symbols in place of the binary during the next recording: that of these tests.
    fn replace_while_recorded(&self) {
        fs::hard_link(std::env::current_exe().expect("a path"), self.dir.path().join("other")).expect("a link");
        self.during_recordings("", r#"mv "${0%/*}/other" "${0%/*}/ringraft" && exec cat"#);
    }

    fn assert_was_replaced(&self) {
        assert!(!self.dir.path().join("other").exists(), "the binary is still the same");
    }
}

impl Drop for LoadedNode {
    fn drop(&mut self) {
        let _ = self.load.kill();
        let _ = self.load.wait();
    }
}

fn script(dir: &Path, name: &str, commands: &str) {
    fs::write(dir.join(name), format!("#!/bin/bash\n{commands}\n")).expect("a file");
    fs::set_permissions(dir.join(name), Permissions::from_mode(0o755)).expect("a file");
}

#[track_caller]
fn assert_has_names(profile: &str) {
    let has_names = profile.contains("LocalExecutor::run_task_queues") && profile.contains("ringraft_engine::");
    assert!(has_names, "the node's functions have no names: {profile}");
    assert!(!profile.contains("processes::"), "functions have the names of another program: {profile}");
}

#[test]
#[ignore = "needs perf, and the right to profile the kernel"]
fn all_profiles_have_names_after_the_binary_was_deleted() {
    let mut node = LoadedNode::start();
    fs::remove_file(node.dir.path().join("ringraft")).expect("a file");
    node.assert_profile_has_names();
    assert_has_names(&node.pprof("profile?seconds=2"));
    assert_has_names(&node.pprof("heap"));
}

#[test]
#[ignore = "needs perf, and the right to profile the kernel"]
fn a_binary_that_is_replaced_during_the_recording_does_not_lend_its_names() {
    let mut node = LoadedNode::start();
    node.replace_while_recorded();
    node.assert_profile_has_names();
    node.assert_was_replaced();
}

#[test]
#[ignore = "needs perf, and the right to profile the kernel"]
fn a_binary_that_is_replaced_during_the_recording_does_not_lend_its_names_over_http() {
    let node = LoadedNode::start();
    node.replace_while_recorded();
    assert_has_names(&node.pprof("profile?seconds=2"));
    node.assert_was_replaced();
    assert_has_names(&node.pprof("heap"));
}

#[test]
#[ignore = "needs perf, and the right to profile the kernel"]
fn the_samples_that_a_stalled_perf_loses_are_told() {
    let mut node = LoadedNode::start();
    // `perf` gets a buffer of one page, and stands still for the whole recording.
    node.during_recordings("-m 1", "kill -STOP $PPID; cat; kill -CONT $PPID");

    let (report, warnings) = node.profile();
    assert!(warnings.contains("were lost"), "{warnings}");
    assert!(report["lost_samples"].as_u64().expect("a number") > 0, "{report}");
    assert_eq!(report["functions"][0]["name"], LOST, "{report}");
    assert!(node.pprof("profile?seconds=3").contains(LOST));
}
