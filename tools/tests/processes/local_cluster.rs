//! `ringraft cluster`: the directory and the ports that it is given are the ones that its nodes use.

use std::ffi::OsStr;
use std::fs;
use std::net::TcpStream;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::{Command, Output};

use ringraft_tools::local_cluster::ClusterFile;
use ringraft_tools::ports;

use crate::backup::does;
use crate::harness::{TestCluster, binary, place, shape, temp_dir, text};

const SMALL: &str = "-- --segment-bytes=32MiB --segment-pool=1";

/// A cluster that is run from the command line, and stopped when this is dropped.
pub(crate) struct ClusterIn<'a>(pub(crate) &'a Path);

impl ClusterIn<'_> {
    /// Runs a command with `--dir`. Both texts are split into words.
    fn run(&self, command: &str, rest: &str) -> Output {
        let mut ringraft = Command::new(binary());
        ringraft.args(command.split(' ')).arg("--dir").arg(self.0).args(rest.split_whitespace());
        ringraft.output().expect("it runs")
    }

    /// Runs a command that must succeed, and returns both outputs.
    #[track_caller]
    pub(crate) fn does(&self, command: &str, rest: &str) -> String {
        let output = self.run(command, rest);
        let said = text(&output) + &String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{command} {rest}: {said}");
        said
    }

    #[track_caller]
    pub(crate) fn start(&self, flags: &str) -> String {
        self.does("cluster start", &format!("{flags} {SMALL}"))
    }
}

impl Drop for ClusterIn<'_> {
    fn drop(&mut self) {
        self.run("cluster stop", "");
    }
}

#[test]
fn a_cluster_lives_in_a_directory_whose_name_is_not_utf8() {
    let (_place, parent) = (place(), temp_dir());
    let directory = parent.path().join(OsStr::from_bytes(b"caf\xe9"));
    let cluster = ClusterIn(&directory);
    cluster.start("--nodes=1 --secure");
    cluster.does("put", "k v");
    cluster.does("cluster add", "");
    assert!(cluster.does("cluster stop", "").contains("stopped 2 node(s)"));
    let addresses = ClusterFile::read(&directory).expect("a cluster").addresses();
    assert!(addresses.iter().all(|address| TcpStream::connect(address).is_err()));
    assert_eq!(fs::read_dir(parent.path()).expect("a directory").count(), 1, "nothing is beside it");
    cluster.start("");
    assert_eq!(cluster.does("get", "k").trim_end(), "v");
}

#[test]
fn a_secured_local_cluster_begins_with_permissions() {
    let (_place, parent) = (place(), temp_dir());
    let directory = parent.path().join("cluster");
    let cluster = ClusterIn(&directory);
    cluster.start("--nodes=1 --secure");
    assert!(cluster.does("access show", "").contains("on: users may do only what their roles allow"));

    // The same command starts it again, although it has stored one more argument for the nodes.
    cluster.does("cluster stop", "");
    cluster.start("--nodes=1 --secure");
}

#[test]
fn all_nodes_of_a_restored_cluster_get_the_given_ports() {
    let (old, parent) = (TestCluster::start(&shape(1)), temp_dir());
    let (backup, directory) = (parent.path().join("backup").display().to_string(), parent.path().join("new"));
    does(&["backup", "--to", &backup, "--addr", &old.address(1)]);
    let (cluster, port) = (ClusterIn(&directory), ports::free_run(4).expect("ports"));
    cluster.start(&format!("--nodes=2 --restore={backup} --port={port} --http-port={}", port + 2));
    let file = ClusterFile::read(&directory).expect("a cluster");
    let used: Vec<_> =
        file.addresses().into_iter().chain(file.nodes.into_iter().filter_map(|node| node.http)).collect();
    assert_eq!(used, (port..port + 4).map(|port| format!("127.0.0.1:{port}")).collect::<Vec<_>>());
    assert!(used.iter().all(|address| TcpStream::connect(address).is_ok()));
}
