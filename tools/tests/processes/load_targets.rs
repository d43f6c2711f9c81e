//! Tests compare-and-set and scans of the load generator's targets against real servers.

use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use ringraft_load::clock::{Clock, MonotonicClock};
use ringraft_load::targets::etcd::{EtcdApi, EtcdTarget};
use ringraft_load::targets::operation::{ErrorKind, KEY_BYTES, Operation, OperationKind, mark_of};
use ringraft_load::targets::redis::RedisTarget;
use ringraft_load::targets::ringraft::RingraftTarget;
use ringraft_load::targets::ringraft_grpc::{RingraftApi, RingraftGrpcTarget};
use ringraft_load::targets::ringraft_http::RingraftHttpTarget;
use ringraft_load::targets::{Busy, Completion, LoadTarget, Observation};
use ringraft_net::tls::Tls;
use ringraft_net::wire::Consistency::Linearizable;
use ringraft_tools::local_cluster::{Http, Shape};
use ringraft_tools::ports;
use rustix::process::Signal;

use crate::harness::{TestCluster, eventually, place, shape, temp_dir};

const TIMEOUT: Duration = Duration::from_secs(60);

fn key(number: u64) -> [u8; KEY_BYTES] {
    format!("bench-{number:010}").into_bytes().try_into().expect("a key")
}

fn found(value: &[u8]) -> Observation {
    Observation::Value { length: value.len(), mark: mark_of(value) }
}

/// Runs one operation at a time.
struct Probe<T> {
    target: T,
    clock: MonotonicClock,
}

impl<T: LoadTarget> Probe<T> {
    fn run(&mut self, submit: impl Fn(&mut T, u64) -> Result<(), Busy>) -> Completion {
        let (mut is_taken, mut ends) = (false, Vec::new());
        let end = eventually(TIMEOUT, || {
            is_taken = is_taken || submit(&mut self.target, self.clock.now()).is_ok();
            self.target.poll(Duration::from_millis(10), &mut ends).expect("the loop runs");
            ends.pop()
        });
        assert!(ends.is_empty(), "it ends once: {ends:?}");
        end.expect("it ends")
    }

    fn put(&mut self, key: &[u8; KEY_BYTES], value: &[u8]) -> Completion {
        self.run(|target, now_ns| target.submit(&Operation { kind: OperationKind::Put, key, value }, 7, now_ns))
    }

    fn swap(&mut self, key: &[u8; KEY_BYTES], expected: &[u8], value: &[u8]) -> Completion {
        let put = Operation { kind: OperationKind::Put, key, value };
        self.run(|target, now_ns| target.compare_and_set(&put, expected, 7, now_ns))
    }

    fn scan(&mut self, key: &[u8; KEY_BYTES], keys: u32) -> Observation {
        let get = Operation { kind: OperationKind::Get, key, value: &[] };
        self.run(|target, now_ns| target.scan(&get, keys, 7, now_ns)).result.expect("a scan")
    }

    /// Uses keys from `first` on, behind which the load must have none yet.
    fn check(&mut self, first: u64) {
        self.check_swaps(&key(first));
        assert_eq!(self.put(b"other-0000000000", b"not of the load").result, Ok(Observation::Written));
        for number in 8..16 {
            assert_eq!(self.put(&key(first + number), &[0xf0, number as u8]).result, Ok(Observation::Written));
        }
        assert_eq!(self.scan(&key(first), 1), found(b"last"));
        for number in 7..16 {
            assert_eq!(self.scan(&key(first + number), 100), found(&[0xf0, number.max(8) as u8]));
        }
        assert_eq!(self.scan(&key(first + 16), 100), Observation::Missing);
    }

    fn check_swaps(&mut self, key: &[u8; KEY_BYTES]) {
        let values: [&[u8]; 4] = [b"text", b"\xff\x00no text\r\n", b"", b"last"];
        assert_eq!(self.swap(key, b"", b"never").result, Ok(Observation::Missing));
        let put = self.put(key, values[0]);
        for pair in values.windows(2) {
            assert_eq!(self.swap(key, b"other", b"never").result, Ok(found(pair[0])));
            let swapped = self.swap(key, pair[0], pair[1]);
            assert_eq!(swapped.result, Ok(Observation::Written));
            assert!(put.entry.is_none() || swapped.entry > put.entry, "{swapped:?} after {put:?}");
        }
    }
}

#[test]
fn ringraft_swaps_and_scans_over_all_groups() {
    let cluster = TestCluster::start(&Shape { groups: 4, http: Http::Free, ..shape(1) });
    let (native, clock) = (cluster.file().endpoints(), MonotonicClock::start());
    let gateways: Vec<String> = cluster.file().nodes.iter().filter_map(|node| node.http.clone()).collect();
    let target = RingraftTarget::connect(&native, 2, Linearizable, TIMEOUT, &Tls::default(), clock);
    Probe { target: target.expect("native"), clock }.check(0);
    let target = RingraftGrpcTarget::connect(RingraftApi { consistency: Linearizable }, &gateways, 2, TIMEOUT, clock);
    Probe { target: target.expect("gRPC"), clock }.check(1_000);
    let target = RingraftHttpTarget::connect(&gateways, &Tls::default(), 2, Linearizable, clock);
    Probe { target: target.expect("HTTP"), clock }.check(2_000);
}

#[test]
fn a_native_client_that_hears_nothing_still_meets_its_deadline() {
    let (mut cluster, clock) = (TestCluster::start(&shape(1)), MonotonicClock::start());
    let (endpoints, timeout) = (cluster.file().endpoints(), Duration::from_millis(200));
    let target = RingraftTarget::connect(&endpoints, 16, Linearizable, timeout, &Tls::default(), clock);
    let mut probe = Probe { target: target.expect("native"), clock };
    let is_written = |probe: &mut Probe<_>| probe.put(&key(0), b"value").result.ok();
    assert_eq!(eventually(TIMEOUT, || is_written(&mut probe)), Some(Observation::Written));
    cluster.signal(1, Signal::STOP).expect("the node stands still");
    assert_eq!(eventually(TIMEOUT, || probe.put(&key(0), b"unheard").result.err()), Some(ErrorKind::Timeout));
    cluster.signal(1, Signal::CONT).expect("the node goes on");
    assert_eq!(eventually(TIMEOUT, || is_written(&mut probe)), Some(Observation::Written));
}

#[test]
fn ringraft_swaps_as_redis() {
    let (cluster, clock) = (TestCluster::start(&shape(1)), MonotonicClock::start());
    let target = RedisTarget::connect_to_leader(&cluster.file().endpoints(), &Tls::default(), 2, clock);
    Probe { target: target.expect("RESP"), clock }.check_swaps(&key(0));
}

/// A server of another system. It is killed when this is dropped.
struct Rival(Child);

impl Drop for Rival {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Checks a target against a server that listens at `port`, and again after that was killed and started anew.
fn check_rival<T: LoadTarget>(command: &mut Command, port: u16, connect: impl Fn(String, MonotonicClock) -> Option<T>) {
    let (_place, data, clock) = (place(), temp_dir(), MonotonicClock::start());
    let address = format!("127.0.0.1:{port}");
    command.current_dir(data.path()).stdout(Stdio::null()).stderr(Stdio::null());
    let server = Rival(command.spawn().expect("the server is installed"));
    let target = eventually(TIMEOUT, || connect(address.clone(), clock)).expect("it answers");
    let mut probe = Probe { target, clock };
    probe.check(0);
    drop(server);
    assert!(TcpStream::connect(&address).is_err());
    let _server = Rival(command.spawn().expect("it starts again"));
    eventually(TIMEOUT, || probe.put(b"bench-0000000000", b"again").result.ok()).expect("the target goes on");
    probe.check(1_000);
}

#[test]
#[ignore = "needs etcd"]
fn etcd_swaps_and_scans_also_after_a_restart() {
    let port = ports::free_run(2).expect("ports");
    let [client, peer] = [port, port + 1].map(|port| format!("http://127.0.0.1:{port}"));
    let mut etcd = Command::new("etcd");
    etcd.args(["--listen-client-urls", &client, "--advertise-client-urls", &client, "--listen-peer-urls", &peer]);
    check_rival(&mut etcd, port, |address, clock| EtcdTarget::connect(EtcdApi, &[address], 2, TIMEOUT, clock).ok());
}

#[test]
#[ignore = "needs redis-server"]
fn redis_swaps_and_scans_also_after_a_restart() {
    let port = ports::free_run(1).expect("a port");
    let mut redis = Command::new("redis-server");
    redis.args(["--bind", "127.0.0.1", "--port", &port.to_string()]);
    check_rival(&mut redis, port, |address, clock| RedisTarget::connect(&address, 2, clock).ok());
}
