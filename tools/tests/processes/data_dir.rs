//! Data directories that a node must refuse: clear errors, nothing lost.

use std::fs::{self, File};

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use ringraft_tools::ports;

use crate::client::Session;
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, ringraft_within, shape, temp_dir};

const CLUSTER_ID: &str = "000102030405060708090a0b0c0d0e0f";
const TIMEOUT: Duration = Duration::from_secs(20);

/// Starts a single node on this directory, and returns its exit code and output.
fn start_on(data: &Path, further: &[&str]) -> (Option<i32>, String) {
    let peers = format!("1=127.0.0.1:{}", ports::free_run(1).expect("a port"));
    let data = data.to_string_lossy();
    let mut arguments = vec!["node", "--id", "1", "--cluster-id", CLUSTER_ID, "--peers", &peers, "--data-dir", &data];
    arguments.extend(["--segment-bytes=32MiB", "--segment-pool=1"]);
    arguments.extend(further);
    ringraft_within(TIMEOUT, &arguments)
}

/// A mounted file system, unmounted when the test ends.
pub(crate) struct Mounted {
    pub(crate) at: PathBuf,
}

impl Mounted {
    /// Runs `mount ARGUMENTS... AT`.
    fn new(at: &Path, arguments: &[&str]) -> Self {
        fs::create_dir_all(at).expect("a mount point");
        let output = Command::new("mount").args(arguments).arg(at).stdin(Stdio::null()).output().expect("mount runs");
        assert!(output.status.success(), "cannot mount {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        Self { at: at.to_owned() }
    }

    /// A new ext4 in a file.
    fn image(dir: &Path, bytes: u64, option: &str) -> Self {
        Self::image_of("ext4", dir, bytes, option)
    }

    /// A new file system of this type in a file. An XFS needs 300 MiB.
    pub(crate) fn image_of(file_system: &str, dir: &Path, bytes: u64, option: &str) -> Self {
        let image = dir.join("image");
        File::create(&image).and_then(|file| file.set_len(bytes)).expect("an image file");
        let options: &[&str] = if file_system == "ext4" { &["-q", "-F", "-m", "0"] } else { &["-q"] };
        let made = Command::new(format!("mkfs.{file_system}")).args(options).arg(&image).status();
        assert!(made.expect("mkfs runs").success());
        Self::new(&dir.join("mounted"), &["-o", &format!("loop{option}"), &image.to_string_lossy()])
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // The kernel tears an io_uring down after its process is gone, and holds the files until then.
        let unmount = || Command::new("umount").arg(&self.at).output().is_ok_and(|output| output.status.success());
        if eventually(TIMEOUT, || unmount().then_some(())).is_none() {
            println!("cannot unmount {}", self.at.display());
        }
    }
}

#[test]
fn an_empty_directory_without_init_is_refused() {
    let _one = place();
    let dir = temp_dir();
    let (code, said) = start_on(dir.path(), &[]);
    assert_eq!(code, Some(64), "{said}");
    assert!(said.contains("--init"), "{said}");
}

#[test]
fn a_directory_that_is_no_directory_is_refused() {
    let _one = place();
    let dir = temp_dir();
    let file = dir.path().join("file");
    fs::write(&file, "not a directory").expect("a file");
    let (code, said) = start_on(&file.join("data"), &["--init"]);
    assert_eq!(code, Some(73), "{said}");
    assert!(said.contains("file/data"), "the message must name the directory: {said}");
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn a_read_only_directory_is_refused() {
    let _one = place();
    let dir = temp_dir();
    let mounted = Mounted::image(dir.path(), 16 << 20, ",ro");
    let (code, said) = start_on(&mounted.at.join("data"), &["--init"]);
    assert_eq!(code, Some(73), "{said}");
    assert!(said.contains("Read-only file system"), "{said}");
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn a_directory_that_is_too_small_is_refused() {
    let _one = place();
    let dir = temp_dir();
    let mounted = Mounted::image(dir.path(), 24 << 20, "");
    let (code, said) = start_on(&mounted.at.join("data"), &["--init"]);
    assert_eq!(code, Some(73), "{said}");
    assert!(said.to_lowercase().contains("no space"), "{said}");
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn a_file_system_without_direct_io_is_refused() {
    let _one = place();
    let dir = temp_dir();
    // ramfs has neither a disk nor O_DIRECT.
    let mounted = Mounted::new(&dir.path().join("ram"), &["-t", "ramfs", "ramfs"]);
    let (code, said) = start_on(&mounted.at.join("data"), &["--init"]);
    assert_eq!(code, Some(73), "{said}");
    assert!(
        said.contains("direct I/O") && said.contains("ext4"),
        "the message must say what is missing and the remedy: {said}"
    );
    let doctor = ringraft_within(TIMEOUT, &["doctor", "--seconds", "1", "--data-dir", &mounted.at.to_string_lossy()]);
    assert_eq!(doctor.0, Some(1), "{}", doctor.1);
    assert!(doctor.1.contains("direct I/O"), "{}", doctor.1);
}

#[test]
fn the_directory_of_another_node_or_cluster_is_refused() {
    let mut cluster = TestCluster::start(&shape(1));
    cluster.stop(Duration::from_secs(10)).expect("it stops");
    let data = cluster.data_directory(1);
    let (code, said) = start_on(&data, &[]);
    assert_eq!(code, Some(66), "another cluster id: {said}");
    assert!(said.contains(CLUSTER_ID) && said.contains(&cluster.file().cluster_id), "both ids must be named: {said}");
    cluster.start().expect("the right node starts");
    cluster.serve();
    Session::without(&cluster.file().endpoints()).put("key", "value").expect("a write");
    let mut arguments = cluster.arguments(1);
    arguments.retain(|argument| argument != "--stop-on-stdin-end");
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let (code, said) = ringraft_within(TIMEOUT, &arguments);
    assert_eq!(code, Some(74), "the directory is in use: {said}");
}

#[test]
fn a_copy_that_runs_beside_its_node_is_noticed() {
    let mut cluster = TestCluster::start(&shape(3));
    cluster.kill(3).expect("a node is killed");
    let copy = temp_dir();
    let copied = Command::new("cp").arg("-r").arg(cluster.data_directory(3)).arg(copy.path().join("data")).status();
    assert!(copied.expect("cp runs").success());
    cluster.start_node(3).expect("the node starts");
    cluster.serve();
    let (whole, _) = status_of(&cluster);
    assert_eq!(whole, Some(0));
    let mut second = Command::new(binary());
    let (original, copy) = (cluster.data_directory(3), copy.path().join("data"));
    for argument in cluster.arguments(3).iter().filter(|argument| *argument != "--stop-on-stdin-end") {
        second.arg(if Path::new(argument) == original { copy.as_os_str() } else { argument.as_ref() });
    }
    second.env("RINGRAFT_LISTEN", format!("127.0.0.1:{}", ports::free_run(1).expect("a port")));
    let mut second = second.stdin(Stdio::null()).stderr(Stdio::null()).spawn().expect("the copy starts");
    let noticed = eventually(START_TIMEOUT, || {
        let (code, said) = status_of(&cluster);
        (code == Some(1) && said.contains("node 3 runs twice")).then_some(())
    });
    second.kill().expect("a child");
    let ended = second.wait().expect("a child");
    assert!(noticed.is_some(), "the copy: {ended}{}{}", cluster.log_tail(1), cluster.log_tail(2));
    let reported = [1, 2].map(|node| cluster.log_tail(node).contains("two processes run as this node"));
    assert!(reported.contains(&true), "{}{}", cluster.log_tail(1), cluster.log_tail(2));
}

/// Exit code and text of `ringraft status`.
fn status_of(cluster: &TestCluster) -> (Option<i32>, String) {
    ringraft_within(TIMEOUT, &["status", "--endpoints", &cluster.file().endpoints().join(",")])
}

#[test]
fn a_wiped_node_does_not_come_back_under_its_old_name() {
    let mut cluster = TestCluster::start(&shape(3));
    cluster.kill(3).expect("a node is killed");
    fs::remove_dir_all(cluster.data_directory(3)).expect("its disk is lost");
    cluster.start_node(3).expect("the process starts");
    let ended = eventually(TIMEOUT, || cluster.exit_status(3));
    assert_eq!(ended.and_then(|status| status.code()), Some(64), "{}", cluster.log_tail(3));
    assert!(cluster.log_tail(3).contains("lost"), "{}", cluster.log_tail(3));
}

#[test]
fn a_node_whose_log_is_gone_does_not_start_without_it() {
    let mut cluster = TestCluster::start(&shape(1));
    Session::without(&cluster.file().endpoints()).put("key", "value").expect("a write");
    cluster.kill(1).expect("it is killed");
    let log = cluster.data_directory(1).join("wal").join("shard-0");
    let segments: Vec<PathBuf> = segments_of(&log);
    assert!(segments.len() > 1, "{segments:?}");
    fs::remove_file(log.join("wal.meta")).expect("it is there");
    fs::remove_file(&segments[0]).expect("it is there");
    expect_refusal(&mut cluster, "no wal.meta");
    segments[1..].iter().for_each(|segment| fs::remove_file(segment).expect("it is there"));
    expect_refusal(&mut cluster, "the write-ahead log is missing");
    fs::remove_dir_all(&log).expect("it is there");
    expect_refusal(&mut cluster, "the write-ahead log is missing");
}

fn segments_of(log: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(log).expect("a directory").map(|entry| entry.expect("an entry").path());
    let mut segments: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|extension| extension == "segment")).collect();
    segments.sort();
    segments
}

fn expect_refusal(cluster: &mut TestCluster, reason: &str) {
    cluster.start_node(1).expect("the process starts");
    let ended = eventually(TIMEOUT, || cluster.exit_status(1));
    assert_eq!(ended.and_then(|status| status.code()), Some(65), "{}", cluster.log_tail(1));
    assert!(cluster.log_tail(1).contains(reason), "{reason}: {}", cluster.log_tail(1));
}
