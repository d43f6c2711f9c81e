//! A disk that fills up, on ext4 and on XFS: writes are refused and resume, the node starts, and nothing is lost.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::{FileExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use ringraft_net::wire::{AdminReply, AdminRequest, BackupStep, Operation, Outcome, Request};
use ringraft_tools::local_cluster::{Lifetime, LocalCluster};
use ringraft_tools::{admin, status};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

use crate::client::Session;
use crate::data_dir::Mounted;
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, ringraft_within, shape, temp_dir};
use crate::raw::RawConnection;

const TIMEOUT: Duration = Duration::from_secs(20);
const FILE_SYSTEMS: [&str; 2] = ["ext4", "xfs"];
const IMAGE_BYTES: u64 = 320 << 20;
const VALUE_BYTES: usize = 64 << 10;

/// Takes the space of a volume but for `left` bytes, with the file that it returns.
fn fill(at: &Path, left: u64) -> PathBuf {
    let (path, found) = (at.join("filler"), rustix::fs::statvfs(at).expect("a volume"));
    let filler = File::create(&path).expect("a filler");
    let bytes = found.f_bavail * found.f_frsize - left.max(4 << 20);
    rustix::fs::fallocate(&filler, rustix::fs::FallocateFlags::empty(), 0, bytes).expect("the space is free");
    if left == 0 {
        let mut end = File::options().append(true).open(&path).expect("the filler");
        while end.write_all(&[1; 4096]).and_then(|()| end.sync_data()).is_ok() {}
    }
    path
}

/// A node whose data directory is on a volume, and a connection to it.
fn start_on(mounted: &Mounted) -> (LocalCluster, RawConnection, String) {
    let mut cluster = LocalCluster::create(&mounted.at.with_file_name("cluster"), binary(), Lifetime::Tied, &shape(1))
        .expect("a cluster");
    fs::create_dir_all(cluster.node_directory(1))
        .and_then(|()| fs::create_dir(mounted.at.join("data")))
        .expect("directories");
    symlink(mounted.at.join("data"), cluster.data_directory(1)).expect("a link");
    cluster.start().expect("it starts");
    cluster.wait_until_serving(START_TIMEOUT).expect("it serves");
    let address = cluster.file().endpoints()[0].clone();
    let (mut connection, _) = RawConnection::open(&address).expect("a connection");
    connection.set_timeout(TIMEOUT).expect("a socket");
    (cluster, connection, address)
}

fn restart(cluster: &mut LocalCluster) {
    cluster.kill(1).expect("it is killed");
    cluster.start().expect("it starts again");
    cluster.wait_until_serving(START_TIMEOUT).expect("it serves again");
}

#[test]
#[ignore = "needs root and mkfs.xfs"]
fn a_full_disk_refuses_writes_and_resumes_when_there_is_space() {
    FILE_SYSTEMS.into_iter().for_each(refuses_and_resumes);
}

fn refuses_and_resumes(file_system: &str) {
    let (_one, dir) = (place(), temp_dir());
    let mounted = Mounted::image_of(file_system, dir.path(), IMAGE_BYTES, "");
    let filler = fill(&mounted.at, 112 << 20);
    let (mut cluster, mut connection, address) = start_on(&mounted);
    let (written, refusal) = write_until_refused(&mut connection, &cluster);
    println!("{written} values of {VALUE_BYTES} bytes, then: {refusal}");
    assert!(written > 100 && refusal.contains("full"), "{written} values, then {refusal}");
    assert_written(&address, written);
    let wal = status::shard(&address).expect("its status").wal;
    assert!(wal.full, "{wal:?}");
    let (code, said) = ringraft_within(TIMEOUT, &["put", "new", "1", "--addr", &address]);
    assert!(code != Some(0) && said.contains(&format!("(the node at {address})")), "{said}");
    fs::remove_file(&filler).expect("the filler goes");
    let resumed = eventually(TIMEOUT, || put_one(&mut connection, written).is_ok().then_some(()));
    assert!(resumed.is_some(), "writes do not resume by themselves: {:?}", put_one(&mut connection, written));
    restart(&mut cluster);
    assert_written(&address, written + 1);
}

#[test]
fn a_node_that_may_open_no_more_files_refuses_writes_and_resumes() {
    let mut cluster = TestCluster::start(&shape(1));
    let (mut connection, _) = RawConnection::open(&cluster.address(1)).expect("a connection");
    connection.set_timeout(TIMEOUT).expect("a socket");
    put_one(&mut connection, 0).expect("there is space");
    let pid = cluster.running_pid(1).expect("it runs");
    let open = fs::read_dir(format!("/proc/{pid}/fd")).expect("its files").count() as u64;
    let process = Pid::from_raw(pid as i32);
    let before = getrlimit(Resource::Nofile);
    prlimit(process, Resource::Nofile, Rlimit { current: Some(open), maximum: before.maximum }).expect("a limit");
    let (written, refusal) = write_until_refused(&mut connection, &cluster);
    assert!(written > 100 && refusal.contains("no more files"), "{written} values, then {refusal}");
    prlimit(process, Resource::Nofile, before).expect("the limit that was");
    let resumed = eventually(TIMEOUT, || put_one(&mut connection, written).is_ok().then_some(()));
    assert!(resumed.is_some(), "writes do not resume by themselves: {:?}", put_one(&mut connection, written));
    cluster.kill(1).expect("it is killed");
    cluster.start().expect("it starts again");
    cluster.serve();
    assert_written(&cluster.address(1), written + 1);
}

#[test]
#[ignore = "needs root and mkfs.xfs"]
fn a_node_starts_again_on_a_full_disk() {
    for file_system in FILE_SYSTEMS {
        let (_one, dir) = (place(), temp_dir());
        let mounted = Mounted::image_of(file_system, dir.path(), IMAGE_BYTES, "");
        let (mut cluster, mut connection, address) = start_on(&mounted);
        (0..5).for_each(|number| put_one(&mut connection, number).expect("there is space"));
        fill(&mounted.at, 0);
        restart(&mut cluster);
        assert_written(&address, 5);
    }
}

#[test]
#[ignore = "needs root and mkfs.xfs"]
fn a_log_that_shares_its_blocks_with_a_copy_waits_for_space() {
    let (_one, dir) = (place(), temp_dir());
    let mounted = Mounted::image_of("xfs", dir.path(), IMAGE_BYTES, "");
    let (mut cluster, mut connection, address) = start_on(&mounted);
    put_one(&mut connection, 0).expect("there is space");
    let mut copy = Command::new("cp");
    copy.args(["-r", "--reflink=always"]).arg(mounted.at.join("data")).arg(mounted.at.join("copy"));
    assert!(copy.status().expect("cp runs").success());
    let filler = fill(&mounted.at, 0);

    // The first write meets the shared blocks, and stays under way. The later ones are refused.
    let delete = || ringraft_within(TIMEOUT, &["delete", "absent", "--timeout-ms=3000", "--addr", &address]);
    assert!(
        eventually(TIMEOUT, || delete().1.contains("disk of the leader is full").then_some(())).is_some(),
        "{:?}",
        delete()
    );
    assert_written(&address, 1);
    fs::remove_file(&filler).expect("the filler goes");
    assert!(eventually(TIMEOUT, || put_one(&mut connection, 1).ok()).is_some(), "{}", cluster.log_tail(1));
    restart(&mut cluster);
    assert_written(&address, 2);
}

#[test]
#[ignore = "needs root and mkfs.xfs"]
fn a_node_that_cannot_write_its_vote_names_the_full_disk() {
    let (_one, dir) = (place(), temp_dir());
    let mounted = Mounted::image_of("xfs", dir.path(), IMAGE_BYTES, "");
    let (mut cluster, mut connection, address) = start_on(&mounted);
    put_one(&mut connection, 0).expect("there is space");
    cluster.kill(1).expect("it is killed");
    let mut copy = Command::new("cp");
    copy.args(["-r", "--reflink=always"]).arg(mounted.at.join("data")).arg(mounted.at.join("copy"));
    assert!(copy.status().expect("cp runs").success());
    let filler = fill(&mounted.at, 0);
    cluster.start().expect("it starts again");

    let get = || ringraft_within(TIMEOUT, &["get", "key", "--timeout-ms=2000", "--addr", &address]).1;
    assert!(eventually(TIMEOUT, || get().contains("disk of node 1 is full").then_some(())).is_some(), "{}", get());
    let answer = crate::space::redis_at(&address, "GET key");
    assert!(answer.starts_with("-CLUSTERDOWN") && answer.contains("disk of node 1 is full"), "{answer}");
    fs::remove_file(&filler).expect("the filler goes");
    cluster.wait_until_serving(START_TIMEOUT).expect("it serves again");
    assert_written(&address, 1);
}

#[test]
#[ignore = "needs root and mkfs.xfs"]
fn a_repair_takes_the_space_of_the_damaged_log() {
    for file_system in FILE_SYSTEMS {
        let (dir, mut shape) = (temp_dir(), shape(3));
        shape.node_arguments.push(String::from("--repair=auto"));
        let mounted = Mounted::image_of(file_system, dir.path(), IMAGE_BYTES, "");
        let mut cluster = TestCluster::prepare(&shape);
        cluster.add_arguments(3, &[&format!("--wal-dir={}/wal", mounted.at.display())]).expect("a node");
        cluster.start().expect("it starts");
        cluster.serve();
        let mut session = Session::without(&cluster.file().endpoints());
        (0..50).for_each(|number| session.put(&format!("key-{number}"), "value").expect("a write"));
        cluster.wait_for_equal_replicas(START_TIMEOUT);
        cluster.kill(3).expect("it is killed");
        let meta = File::options().write(true).open(mounted.at.join("wal/shard-0/wal.meta")).expect("a log");
        meta.write_all_at(&vec![0; meta.metadata().expect("a size").len() as usize], 0).expect("damage");
        fill(&mounted.at, 20 << 20); // less than one segment
        cluster.start_node(3).expect("it starts");
        let (code, said) = ringraft_within(
            4 * START_TIMEOUT,
            &["wait", "--healthy", "--timeout-ms=60000", "--addr", &cluster.address(1)],
        );
        assert_eq!(code, Some(0), "{said}{}", cluster.log_tail(3));
        cluster.wait_for_equal_replicas(START_TIMEOUT);
    }
}

#[test]
#[ignore = "needs root"]
fn a_slow_backup_that_holds_the_space_of_the_next_snapshot_is_named() {
    const VALUES: u64 = 1_100; // one snapshot fits beside the next, and two do not
    let (_one, dir) = (place(), temp_dir());
    let mounted = Mounted::image_of("ext4", dir.path(), IMAGE_BYTES, "");
    let (_cluster, mut connection, address) = start_on(&mounted);
    let mut put = |number: u64| put_one(&mut connection, number % VALUES);
    (0..VALUES).for_each(|number| eventually(TIMEOUT, || put(number).ok()).expect("the data fits"));

    let (mut backup, _) = admin::connect(&address).expect("a connection");
    backup.set_timeout(TIMEOUT).expect("a socket");
    let Ok(AdminReply::BackupView { led, .. }) = backup.administrate(&AdminRequest::Backup(BackupStep::Survey)) else {
        panic!("no survey")
    };
    let index = led[0].index;
    backup.administrate(&AdminRequest::Backup(BackupStep::Pin { snapshots: led })).expect("it pins");
    let mut read = |index, offset| backup.administrate(&AdminRequest::ReadSnapshot { group: 0, index, offset });
    let is_piece = |reply| matches!(reply, Ok(AdminReply::SnapshotPiece { .. }));
    eventually(TIMEOUT, || is_piece(read(index, 0)).then_some(())).expect("the snapshot is written");
    let (mut number, mut offset) = (0, 0);
    let refusal = eventually(4 * TIMEOUT, || {
        let Ok(AdminReply::SnapshotPiece { bytes, .. }) = read(index, offset) else { panic!("the backup has ended") };
        offset += bytes.len() as u64;
        let answers = (0..500).map(|_| {
            number += 1;
            put(number)
        });
        answers.filter_map(Result::err).find(|refusal| refusal != "overloaded")
    });
    assert!(refusal.as_ref().is_some_and(|refusal| refusal.contains("a backup still reads")), "{refusal:?}");
    drop(backup);
    assert!(eventually(4 * TIMEOUT, || put(0).ok()).is_some(), "writes do not resume: {:?}", put(0));
}

fn value_of(number: u64) -> Vec<u8> {
    let mut value = vec![(number % 251) as u8; VALUE_BYTES];
    value[..8].copy_from_slice(&number.to_le_bytes());
    value
}

fn put_one(connection: &mut RawConnection, number: u64) -> Result<(), String> {
    let operations = vec![Operation::Put { key: format!("key-{number}").into(), value: value_of(number) }];
    match connection.request(&Request { operations, ..Request::default() }).map(|reply| reply.outcome) {
        Ok(Outcome::Done(_)) => Ok(()),
        Ok(Outcome::Unavailable { message }) => Err(message),
        Ok(Outcome::Overloaded { .. }) => Err("overloaded".into()),
        Ok(other) => Err(format!("BROKEN: neither done nor refused: {other:?}")),
        Err(error) => Err(format!("BROKEN: {error:#}")),
    }
}

fn write_until_refused(connection: &mut RawConnection, cluster: &LocalCluster) -> (u64, String) {
    for number in 0..10_000 {
        // Near the limit a node slows its writers down.
        let answer = || Some(put_one(connection, number)).filter(|answer| *answer != Err(String::from("overloaded")));
        match eventually(TIMEOUT, answer).expect("the node stays overloaded") {
            Ok(()) => {}
            Err(message) if message.starts_with("BROKEN") => panic!("value {number}: {message}{}", cluster.log_tail(1)),
            Err(message) => return (number, message),
        }
    }
    panic!("the disk does not fill");
}

fn assert_written(address: &str, count: u64) {
    let mut session = Session::without(&[address.to_owned()]);
    for number in 0..count {
        let reply = session.call(vec![Operation::Get { key: format!("key-{number}").into() }]).expect("reads go on");
        let results = crate::client::done(&reply).expect("a value");
        let expected = ringraft_net::wire::OperationResult::Value(Some(value_of(number)));
        assert!(results == [expected], "value {number} is not what was written");
    }
}
