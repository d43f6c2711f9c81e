//! A node on machines unlike the developer's: other disks, limits, masks of cores and clients.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use ringraft_tools::ports;
use serde_json::Value;
use tempfile::TempDir;

use crate::client::Session;
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, ringraft, shape, temp_dir, text};

/// Writes the configuration of a lone node with further settings. Returns its path and the node's address.
pub(crate) fn configure(directory: &Path, data: &Path, further: &str) -> (String, String) {
    let (path, address) = (directory.join("node.toml"), format!("127.0.0.1:{}", ports::free_run(2).expect("ports")));
    let settings = format!(
        "id = 1\ncluster_id = '000102030405060708090a0b0c0d0e0f'\npeers = '1={address}'\ndata_dir = {data:?}\n\
         segment_bytes = '32MiB'\nsegment_pool = 1\n{further}"
    );
    fs::write(&path, settings).expect("a file");
    (path.to_string_lossy().into_owned(), address)
}

/// Runs the binary behind a wrapper such as `taskset`, and ends it if it still runs after a minute.
fn behind(wrapper: &[&str], arguments: &[&str]) -> Output {
    Command::new("timeout").arg("60").args(wrapper).arg(binary()).args(arguments).output().expect("coreutils are there")
}

#[track_caller]
fn does_not_start(wrapper: &[&str], config: &str, cause: &str) {
    let node = behind(wrapper, &["node", "--init", "--config", config]);
    let said = String::from_utf8_lossy(&node.stderr);
    assert!(node.status.code() == Some(73) && said.contains(cause), "{:?}: {said}", node.status);
    let doctor = behind(wrapper, &["doctor", "--seconds=1", "--json", "--config", config]);
    assert!(doctor.status.code() == Some(1) && text(&doctor).contains(cause), "{}", text(&doctor));
}

/// The entry of `doctor --json` or `tune --json` for one check.
fn entry(output: &Output, list: &str, check: &str) -> Value {
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    report[list].as_array().expect("a list").iter().find(|one| one["check"] == check).expect("it is looked at").clone()
}

/// A node that is killed at the end of the test.
pub(crate) struct LoneNode(pub(crate) Child);

impl LoneNode {
    fn start(config: &str, more: &[&str]) -> Self {
        let mut command = Command::new(binary());
        command.args(["node", "--stop-on-stdin-end", "--config", config]).args(more).stdin(Stdio::piped());
        Self(command.spawn().expect("the binary runs"))
    }
}

impl Drop for LoneNode {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// ext4 with sectors of 4 KiB, on a partition of a loop device. Linux gives such partitions the major number 259.
struct Partition {
    device: String,
    mounted: PathBuf,
    directory: TempDir,
}

fn run(program: &str, arguments: &[&str]) -> Result<String, String> {
    let output = Command::new(program).args(arguments).output().map_err(|error| format!("{program}: {error}"))?;
    let failed = || format!("{program}: {}", String::from_utf8_lossy(&output.stderr).trim());
    if output.status.success() { Ok(text(&output).trim().to_owned()) } else { Err(failed()) }
}

impl Partition {
    fn create() -> Self {
        let directory = temp_dir();
        let (image, node, mounted) =
            (directory.path().join("image"), directory.path().join("node"), directory.path().join("disk"));
        fs::File::create(&image).and_then(|file| file.set_len(600 << 20)).expect("a sparse file");
        let device =
            run("losetup", &["--find", "--show", "--partscan", "--sector-size=4096", &image.to_string_lossy()]);
        let device = device.expect("a loop device");
        let made = Self { device, mounted, directory };
        run("addpart", &[&made.device, "1", "2048", "1200000"]).expect("a partition");
        let name = made.device.trim_start_matches("/dev/");
        let number = fs::read_to_string(format!("/sys/block/{name}/{name}p1/dev")).expect("its number");
        let (node, (major, minor)) = (node.to_string_lossy(), number.trim().split_once(':').expect("major:minor"));
        if major != "259" {
            println!("the partition has the major number {major}, because the module loop was given max_part");
        }
        // Without udev, nobody else makes a file for the partition.
        let node = match format!("{}p1", made.device) {
            usual if Path::new(&usual).exists() => usual,
            _ => run("mknod", &[&node, "b", major, minor]).map(|_| node.into_owned()).expect("a device file"),
        };
        run("mkfs.ext4", &["-q", &node]).expect("a file system");
        fs::create_dir(&made.mounted).expect("a directory");
        run("mount", &[&node, &made.mounted.to_string_lossy()]).expect("it is mounted");
        made
    }
}

impl Drop for Partition {
    fn drop(&mut self) {
        let _ = run("umount", &["--lazy", &self.mounted.to_string_lossy()]);
        let _ = run("losetup", &["--detach", &self.device]);
    }
}

#[test]
#[ignore = "needs root, for a loop device"]
fn a_node_serves_from_a_partition_once_its_blocks_fit_the_sectors() {
    let _place = place();
    let partition = Partition::create();
    let (directory, data) = (partition.directory.path(), partition.mounted.join("data"));
    for method in ["auto", "fdatasync"] {
        let (config, _) = configure(directory, &data, &format!("block_bytes = 512\nflush_method = '{method}'"));
        does_not_start(&[], &config, "sectors of 4096 bytes; a new node needs block_bytes = 4096");
    }
    let (config, address) = configure(directory, &data, "");
    let _node = LoneNode::start(&config, &["--init"]);
    let mut session = Session::without(&[address]);
    assert!(eventually(START_TIMEOUT, || session.put("key", "value").ok()).is_some());
}

#[test]
#[ignore = "needs io_uring"]
fn too_little_locked_memory_for_io_uring_ends_the_start_and_names_the_need() {
    let (_place, directory) = (place(), temp_dir());
    let data = directory.path().join("data");
    let (config, _) = configure(directory.path(), &data, "shards = 2\nio_backend = 'io_uring'");
    does_not_start(&["prlimit", "--memlock=65536"], &config, "need 800 KiB");
    assert!(!data.join("wal/shard-0").exists(), "no shard has begun");
}

#[test]
fn doctor_looks_where_the_log_would_be() {
    let (_place, directory) = (place(), temp_dir());
    let memory = TempDir::new_in("/dev/shm").expect("Linux has a tmpfs there");
    let link = directory.path().join("link");
    std::os::unix::fs::symlink(memory.path(), &link).expect("a link");
    let wal_dir = format!("wal_dir = {:?}", memory.path().join("wal"));
    for (data, further) in [(directory.path().join("data"), wal_dir.as_str()), (link.join("data"), "")] {
        does_not_start(&[], &configure(directory.path(), &data, further).0, "(tmpfs) does not support direct I/O");
    }
    drop(memory);
    let broken = ringraft(&["doctor", "--json", "--data-dir", &link.to_string_lossy()]);
    assert_eq!((broken.status.code(), &entry(&broken, "findings", "folders")["level"]), (Some(1), &"bad".into()));
}

#[test]
fn an_interrupted_doctor_leaves_no_file_and_removes_those_of_a_killed_one() {
    let (_place, directory) = (place(), temp_dir());
    let names =
        || -> Vec<_> { directory.path().read_dir().expect("it exists").flatten().map(|it| it.file_name()).collect() };

    // No process has this id: the kernel's limit is 2^22.
    let leftover = ".ringraft-probe-4194305-flush";
    fs::write(directory.path().join(leftover), "").expect("a file");

    let mut command = Command::new(binary());
    let mut doctor =
        command.arg("doctor").arg("--data-dir").arg(directory.path()).stdout(Stdio::null()).spawn().expect("it runs");
    let own = format!(".ringraft-probe-{}-", doctor.id());
    let has_probe = || names().iter().any(|name| name.to_string_lossy().starts_with(&own)).then_some(());
    eventually(START_TIMEOUT, has_probe).expect("a probe");

    let pid = rustix::process::Pid::from_child(&doctor);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it runs");
    assert_eq!(doctor.wait().expect("it ends").code(), None);
    assert_eq!(names(), [""; 0]);
}

#[test]
#[ignore = "needs two cores"]
fn a_mask_of_cores_is_no_limit_for_pinned_shards() {
    let (_place, directory) = (place(), temp_dir());
    let allowed = rustix::thread::sched_getaffinity(None).expect("a mask");
    let cores: Vec<usize> = (0..rustix::thread::CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).collect();
    let ([first, second, ..], 2..) = (&cores[..], ringraft_engine::host::usable_cores()) else {
        panic!("this process may use only one core");
    };
    let (mask, data) = (first.to_string(), directory.path().join("data"));
    let ask = |command: &[&str], further: &str| {
        let (config, _) = configure(directory.path(), &data, further);
        behind(&["taskset", "-c", &mask], &[command, &["--json", "--config", &config]].concat())
    };
    let pinned = format!("shards = 2\ncpus = '{first},{second}'");
    assert_eq!(entry(&ask(&["tune"], &pinned), "advice", "cpus")["verdict"], "good");
    let remedy = |further| entry(&ask(&["doctor", "--seconds=1"], further), "findings", "cores")["remedy"].to_string();
    assert!(!remedy(&pinned).contains("at most as many"), "{}", remedy(&pinned));
    assert!(remedy("shards = 2").contains("set cpus"));
    let one_shard = ask(&["doctor", "--seconds=1"], "");
    let holds_two = entry(&one_shard, "findings", "shards on this disk")["values"]["disk_shards"].as_u64() > Some(1);
    assert_eq!(entry(&one_shard, "findings", "cores")["remedy"].to_string().contains("cores stay unused"), holds_two);
    let formatted =
        ringraft(&["format", "--config", &configure(directory.path(), &data, "spin_before_park_us = 50").0]);
    let said = String::from_utf8_lossy(&formatted.stderr);
    assert!(said.contains("cores stay unused") && said.contains("spin_before_park_us has no effect"), "{said}");
}

#[test]
fn no_warning_proposes_more_shards_than_there_are_groups() {
    let (_place, directory) = (place(), temp_dir());
    let data = directory.path().join("data");
    let (config, _) = configure(directory.path(), &data, "groups = 1");
    let formatted = ringraft(&["format", "--config", &config]);
    assert!(
        formatted.status.success() && !String::from_utf8_lossy(&formatted.stderr).contains("unused"),
        "{formatted:?}"
    );

    // Without the configuration, the data directory tells the number of groups.
    for node in [["--config", &config], ["--data-dir", &data.to_string_lossy()]] {
        let doctor = ringraft(&[&["doctor", "--seconds=1", "--json"], &node[..]].concat());
        assert_eq!(entry(&doctor, "findings", "cores")["level"], "ok", "{node:?}");
    }
}

#[test]
fn prepare_warns_of_more_shards_than_the_disks_hold() {
    let directory = temp_dir();
    let prepare = |flags: &[&str]| {
        let output = ringraft(&[&["cluster", "prepare", "--dir", &directory.path().to_string_lossy()], flags].concat());
        assert!(output.status.success(), "{output:?}");
        (text(&output), String::from_utf8_lossy(&output.stderr).into_owned())
    };

    let (steps, warnings) = prepare(&["--open", "--disk-shards=3", "a=32", "b=32", "c=32"]);
    assert!(steps.contains("with 3 shard(s) each") && steps.contains("9000 flushes a second"), "{steps}");
    assert_eq!(warnings, "");

    // An added node must have the shards of the others, whatever its disk holds.
    let (_, warnings) = prepare(&["--add", "--disk-shards=2", "d=32"]);
    assert!(warnings.contains("every node has 3 shards, but the disks hold only 2"), "{warnings}");
}

#[test]
fn a_client_that_pauses_its_reading_keeps_its_connection() {
    const GETS: usize = 12;
    let mut cluster = TestCluster::start(&shape(1));
    let value = "x".repeat(1 << 20);
    Session::without(&[cluster.address(1)]).put("key", &value).expect("it is written");
    let mut client = TcpStream::connect(cluster.address(1)).expect("the node listens");
    client.write_all(&b"*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n".repeat(GETS)).expect("it is sent");
    cluster.free_places();
    std::thread::sleep(Duration::from_secs(15)); // longer than a node waits for another node
    let mut replies = vec![0; GETS * ("$1048576\r\n".len() + value.len() + 2)];
    client.set_read_timeout(Some(START_TIMEOUT)).expect("an option");
    client.read_exact(&mut replies).expect("all replies arrive");
    assert!(replies.ends_with(b"x\r\n"));
}

#[test]
fn a_prepared_directory_starts_a_secured_node_and_is_never_overwritten() {
    let (_place, directory) = (place(), temp_dir());
    let path = |name: &str| directory.path().join(name).to_string_lossy().into_owned();
    let port = ports::free_run(3).expect("ports");
    let (native, http) = (format!("--port={port}"), format!("--http-port={}", port + 2));
    let (dir, data, files) = (path("prod"), path("data"), path("prod/node-1"));
    let prepare = ["cluster", "prepare", "--dir", &dir, "--data-dir", &data, "--config-dir", &files, &native, &http];
    let prepare = [&prepare[..], &["127.0.0.1=2", "--", "--segment-bytes=32MiB", "--segment-pool=1"]].concat();
    let steps = text(&ringraft(&prepare));
    assert!(steps.contains(&format!("TCP {port}-{}", port + 1)), "{steps}");
    let config = fs::read_to_string(path("prod/node-1/node.toml")).expect("it is there");
    assert!(config.contains("io_backend = \"io_uring\""), "{config}");
    assert_eq!(ringraft(&prepare).status.code(), Some(2));
    assert_eq!(fs::read_to_string(path("prod/node-1/node.toml")).ok(), Some(config));
    assert!(!Path::new(&path("prod/node-1/authority.key")).exists());
    let _node = LoneNode::start(&path("prod/node-1/node.toml"), &["--init", "--io-backend=auto"]);
    let (endpoints, credentials) = (format!("--endpoints=127.0.0.1:{port}"), path("prod/operator/admin.json"));
    let put = ["put", "key", "value", &endpoints, "--credentials", &credentials];
    assert!(eventually(START_TIMEOUT, || ringraft(&put).status.success().then_some(())).is_some());
    assert!(!ringraft(&["status", &endpoints]).status.success(), "without credentials");
}
