//! Restarts after a crash: during a node's creation, and while the previous process's writes are still in flight.

use std::fs::File;
use std::thread::sleep;
use std::time::{Duration, Instant};

use ringraft_tools::local_cluster::{Lifetime, LocalCluster};
use ringraft_tools::status;
use rustix::process::Signal;

use crate::client::Session;
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, shape, temp_dir};

const TIMEOUT: Duration = Duration::from_secs(20);

#[test]
fn a_node_that_is_killed_while_it_is_made_is_made_by_the_next_start() {
    let (_place, dir) = (place(), temp_dir());
    let mut clusters = Vec::new();
    let mut kill_after = |wait: &dyn Fn(&LocalCluster)| {
        let directory = dir.path().join(clusters.len().to_string());
        let mut cluster = LocalCluster::create(&directory, binary(), Lifetime::Tied, &shape(1)).expect("it is made");
        cluster.start().expect("it begins");
        wait(&cluster);
        cluster.kill(1).expect("it is killed");

        let identity = std::fs::read_to_string(cluster.data_directory(1).join("identity.json"));
        clusters.push(cluster);
        identity.is_ok_and(|text| text.contains("being_made"))
    };
    for delay_ms in (1..=12).map(|step| step * 10) {
        kill_after(&|_| sleep(Duration::from_millis(delay_ms)));
    }

    // On a busy machine, all those kills may come too early. The logs are made right after the identity.
    let await_identity = |cluster: &LocalCluster| {
        let (identity, began) = (cluster.data_directory(1).join("identity.json"), Instant::now());
        while !identity.exists() && began.elapsed() < START_TIMEOUT {
            sleep(Duration::from_micros(200));
        }
    };
    assert!((0..20).any(|_| kill_after(&await_identity)), "no kill met the making of the logs");

    // Only the second starts overlap: they would delay the first ones, which the kills must meet.
    for some in clusters.chunks_mut(3) {
        some.iter_mut().for_each(|cluster| cluster.start().expect("it begins again"));
        for cluster in some {
            cluster.wait_until_serving(START_TIMEOUT).expect("it serves");
            Session::without(&cluster.file().endpoints()).put("key", "value").expect("a write");
            cluster.kill(1).expect("it runs");
        }
    }
}

#[test]
fn a_shard_knows_its_volume_before_it_serves() {
    let mut cluster = TestCluster::prepare(&shape(1));
    let addresses = cluster.file().addresses();
    for start in ["a new log", "a restart"] {
        cluster.start().expect("it begins");
        let first = eventually(START_TIMEOUT, || status::shard(&addresses[0]).ok()).expect("it replies");
        assert!(first.room.disk_room_bytes.is_some(), "{start}");
        cluster.kill(1).expect("it is killed");
    }
}

#[test]
fn a_node_warns_if_it_can_no_longer_measure_its_volume() {
    let cluster = TestCluster::start(&shape(1));
    let log = cluster.data_directory(1).join("wal/shard-0");
    // The log opens this file by its path, once.
    let has_reach = || log.join("wal.reach").metadata().ok().filter(|file| file.len() > 0);
    eventually(TIMEOUT, has_reach).expect("wal.reach is written");
    std::fs::rename(&log, log.with_file_name("elsewhere")).expect("it is moved");
    let warns = || cluster.log_tail(1).contains("free disk space cannot be measured").then_some(());
    assert!(eventually(START_TIMEOUT, warns).is_some(), "{}", cluster.log_tail(1));
}

#[test]
fn a_start_waits_for_the_writes_of_the_process_before_it() {
    let mut shape = shape(1);
    shape.node_arguments.push(String::from("--watchdog-ms=1000"));
    let mut cluster = TestCluster::start(&shape);
    Session::without(&cluster.file().endpoints()).put("key", "value").expect("a write");
    cluster.kill(1).expect("it is killed");
    // An unfinished write holds the open file and its lock, as this handle does.
    let segment = cluster.data_directory(1).join("wal/shard-0/0000.segment");
    let late = File::options().write(true).open(segment).expect("the log is there");
    eventually(TIMEOUT, || late.try_lock().ok()).expect("the kernel lets go of the file");
    let addresses = cluster.file().addresses();

    cluster.start().expect("it begins");
    let says_so = eventually(TIMEOUT, || cluster.log_tail(1).contains("0000.segment").then_some(()));
    sleep(Duration::from_secs(2)); // longer than the watchdog waits
    assert!(cluster.exit_status(1).is_none(), "to wait is not to hang: {}", cluster.log_tail(1));
    assert!(status::cluster(&addresses).shards.is_empty(), "it serves over a file that is written to");
    assert!(says_so.is_some(), "it says what it waits for: {}", cluster.log_tail(1));
    cluster.signal(1, Signal::TERM).expect("it runs");
    let ended = eventually(TIMEOUT, || cluster.exit_status(1));
    assert_eq!(ended.and_then(|status| status.code()), Some(0), "{}", cluster.log_tail(1));

    cluster.start().expect("it begins");
    sleep(Duration::from_millis(300));
    drop(late);
    cluster.serve();
}

#[test]
fn a_node_that_ends_behind_the_look_for_those_that_run_is_started() {
    let mut cluster = TestCluster::start(&shape(3));
    let dir = cluster.node_directory(1).parent().expect("that of the cluster").to_owned();
    let mut second = LocalCluster::open(&dir, binary(), Lifetime::Tied).expect("it is there");
    second.start().expect("all of them run");
    cluster.kill(2).expect("it runs");
    second.wait_until_serving(START_TIMEOUT).expect("all of them run again");
    assert_eq!([1, 2, 3].map(|node| second.has_started(node)), [false, true, false]);
}

#[test]
fn the_error_of_a_start_names_the_node_the_reason_and_the_remedy() {
    let mut cluster = TestCluster::start(&shape(3));
    cluster.kill(2).expect("it runs");
    std::fs::write(cluster.data_directory(2).join("identity.json"), "{}").expect("a damaged file");
    cluster.start().expect("the processes start");
    let error = cluster.wait_until_serving(START_TIMEOUT).expect_err("node 2 cannot run").to_string();
    let log = std::fs::read_to_string(cluster.log_path(2)).expect("it has one");
    let [first, second] = [0, 1].map(|line| error.lines().nth(line).unwrap_or_default());
    assert!(
        first.starts_with("node 2 ended with exit code") && first.ends_with(log.lines().last().unwrap()),
        "{error}"
    );
    assert!(second.contains("run this command again"), "a temporary directory will be gone: {error}");
    let directory = cluster.node_directory(2).join("..").display().to_string();
    let (_, said) = crate::backup::fails(&["cluster", "start", "--dir", &directory]);
    assert!(said.contains("then run `ringraft cluster start --dir"), "{said}");
}
