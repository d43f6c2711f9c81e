//! A node that ends by itself closes its connections and its ports before the kernel frees its memory.
//!
//! `strace` causes the fault, and holds the process at the start of its exit. Elections have no timeout that a test
//! would live to see. So whatever peers and clients notice, the node has done itself.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use ringraft_engine::exit;
use ringraft_tools::local_cluster::Shape;
use rustix::process::Signal;

use crate::harness::{QUICK_START, START_TIMEOUT, TestCluster, eventually, ringraft, shape};

/// Holds a system call for ten minutes before it begins.
const HOLD: &str = "delay_enter=600000000";
const EPOLL: &str = "--io-backend=epoll";
/// A thread that is held in its exit must not count as stalled.
const NO_WATCHDOG: &str = "--watchdog-ms=3600000";

/// `strace`, attached to a node. The node goes on when this is dropped.
struct Tracer(Child);

impl Tracer {
    fn attach(pid: u32, fault: Option<&str>) -> Self {
        let mut command = Command::new("strace");
        command.args(["-f", "-o", "/dev/null", "-p", &pid.to_string(), &format!("--inject=exit_group:{HOLD}")]);
        command.args(fault.map(|fault| format!("--inject={fault}")));
        let mut tracer = Self(command.stderr(Stdio::piped()).spawn().expect("strace runs"));

        let mut line = String::new();
        BufReader::new(tracer.0.stderr.as_mut().unwrap()).read_line(&mut line).unwrap();
        assert!(line.contains("attached"), "{line}");
        tracer
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// A client that the shard at `address` has served.
fn served_client(address: &str) -> TcpStream {
    let mut client = TcpStream::connect(address).unwrap();
    client.set_read_timeout(Some(START_TIMEOUT)).unwrap();
    client.write_all(b"*1\r\n$4\r\nPING\r\n").unwrap();

    let mut reply = [0; 7];
    client.read_exact(&mut reply).unwrap();
    assert_eq!(&reply, b"+PONG\r\n");
    client
}

/// Ends the leader of group 0 by a fault of its system calls, or else by SIGTERM, and checks what others see of it
/// before it exits with `code`.
fn ends_in_sight_of_all(arguments: &[&str], fault: Option<&str>, code: i32) {
    let mut shape = Shape { groups: 2, shards: 2, ..shape(3) };
    let common = ["--election-ticks-min=10000", "--election-ticks-max=20000", QUICK_START];
    shape.node_arguments.extend(common.iter().chain(arguments).map(|word| (*word).to_owned()));
    let mut cluster = TestCluster::start(&shape);
    cluster.wait_for_equal_replicas(START_TIMEOUT);

    let old = cluster.leader(0);
    let pid = cluster.running_pid(old).unwrap();
    let addresses = cluster.file().nodes.iter().find(|node| node.id == old).unwrap().addresses.clone();
    let clients: Vec<TcpStream> = addresses.iter().map(|address| served_client(address)).collect();

    let tracer = Tracer::attach(pid, fault);
    if fault.is_some() {
        // A fault of the disk shows only at a write, whose outcome does not matter here. This key is in group 0.
        ringraft(&["put", "b", "value", "--timeout-ms=2000", "--endpoints", &cluster.addresses_without(&[old])[0]]);
    } else {
        cluster.signal(old, Signal::TERM).unwrap();
    }

    for (mut client, address) in clients.into_iter().zip(&addresses) {
        assert_eq!(client.read(&mut [0]).ok(), Some(0), "{address} keeps its client{}", cluster.log_tail(old));
        let refuses = || TcpStream::connect(address).err().filter(|error| error.kind() == ErrorKind::ConnectionRefused);
        assert!(eventually(START_TIMEOUT, refuses).is_some(), "{address} still listens");
    }
    cluster.wait_for_new_leader(old);

    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    assert!(status.contains("VmRSS"), "the node has freed its memory already: {status}");

    drop(tracer);
    let ended = eventually(START_TIMEOUT, || cluster.exit_status(old)).and_then(|status| status.code());
    assert_eq!(ended, Some(code), "{}", cluster.log_tail(old));
}

#[test]
#[ignore = "needs root and strace"]
fn a_node_that_is_stopped_closes_its_sockets_first() {
    ends_in_sight_of_all(&[NO_WATCHDOG], None, exit::OK);
}

#[test]
#[ignore = "needs root and strace"]
fn a_node_whose_disk_fails_closes_its_sockets_first() {
    ends_in_sight_of_all(&[NO_WATCHDOG, EPOLL], Some("fdatasync:error=EIO"), exit::WAL_POISONED);
}

#[test]
#[ignore = "needs root and strace"]
fn a_node_whose_shards_stall_closes_its_sockets_first() {
    ends_in_sight_of_all(&["--watchdog-ms=5000", EPOLL], Some(&format!("ppoll:{HOLD}")), exit::SHARD_STALLED);
}

#[test]
#[ignore = "needs root and strace"]
fn a_node_that_panics_closes_its_sockets_first() {
    // `thread::sleep` panics at this error. No shard calls it, so the shards still run when their sockets are closed.
    ends_in_sight_of_all(&[NO_WATCHDOG], Some("clock_nanosleep:error=EINVAL:when=1"), 101);
}
