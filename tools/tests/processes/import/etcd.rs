//! Imports from a real etcd, with leases, large values, users and TLS.

use std::fs;

use ringraft_load::targets::access::Access;
use ringraft_load::targets::etcd::reader::EtcdReader;
use ringraft_tools::ports;

use super::{TIMEOUT, Target, bytes};
use crate::harness::{eventually, place};
use crate::load_rivals::Lab;

/// Starts an etcd, and returns its plain port. The next port has TLS.
fn start_etcd(lab: &mut Lab) -> u16 {
    let port = ports::free_run(3).expect("ports");
    let plain = format!("http://127.0.0.1:{port}");
    let urls = format!("--listen-client-urls {plain},https://127.0.0.1:{} --advertise-client-urls {plain}", port + 1);
    let peer = format!("http://127.0.0.1:{}", port + 2);
    let peers =
        format!("--listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --initial-cluster default={peer}");
    let others = "--cert-file server.crt --key-file server.key --bcrypt-cost 4";
    let limits = "--max-request-bytes 8000000 --max-txn-ops 4000";
    lab.start(&format!("etcd {urls} {peers} {others} {limits}"), port);

    eventually(TIMEOUT, || etcdctl(lab, port, "put ready yes").contains("OK").then_some(())).expect("etcd serves");
    port
}

/// `words` may redirect the input.
fn etcdctl(lab: &Lab, port: u16, words: &str) -> String {
    lab.tool(&format!("sh -c 'etcdctl --endpoints 127.0.0.1:{port} --command-timeout 60s {words}'"))
}

#[test]
#[ignore = "needs etcd and etcdctl"]
fn keys_and_leases_of_etcd_arrive() {
    let mut target = Target::start(&[]);
    let port = start_etcd(&mut target.lab);
    let ctl = |words: &str| etcdctl(&target.lab, port, words);

    // Together these exceed one answer.
    fs::write(target.lab.dir.path().join("largest"), vec![0xfe; 1 << 20]).unwrap();
    fs::write(target.lab.dir.path().join("too-large"), vec![0xfe; 3 << 19]).unwrap();
    for number in 0..5 {
        ctl(&format!("put /app/large/{number} < largest"));
    }
    ctl("put /blob < too-large");
    let granted = ctl("lease grant 9000");
    ctl(&format!("put /app/leader me --lease {}", granted.split(' ').nth(1).unwrap()));
    ctl("put /app/mode fast");

    let source = format!("etcd://127.0.0.1:{port}");
    let said = target.assert_counts(&source, 1, &[("written", 8), ("left_out", 1)]).stderr;
    assert!(said.contains("left out \"/blob\""), "{said}");
    assert_eq!(target.get("/app/large/4"), Some(vec![0xfe; 1 << 20]));
    assert!((1..=9_000).contains(&target.number("TTL /app/leader")));
    assert_eq!((target.ask("GET /app/mode"), target.number("TTL /app/mode")), (bytes("fast"), -1));

    for words in [
        "del --prefix /app/large/",
        "user add root:hunter2",
        "user grant-role root root",
        "user add alice:hunter2",
        "role add reader",
        "role grant-permission reader --prefix read /app/",
        "user grant-role alice reader",
        "auth enable",
    ] {
        ctl(words);
    }
    let secured = format!("etcds://alice:hunter2@localhost:{} --etcd-cacert ca.crt --mirror", port + 1);
    target.assert_refused(&format!("{source} --mirror"), 1, "requires a password: give --etcd-password");
    target.assert_refused(&secured, 1, "the user may not read all of these keys");
    target.assert_counts(&format!("{secured} --prefix /app/"), 0, &[("written", 2), ("deleted", 5)]);
    assert_eq!((target.get("/app/large/4"), target.ask("GET ready")), (None, bytes("yes")));
}

#[test]
#[ignore = "needs etcd and etcdctl"]
fn all_pages_are_of_one_revision_until_that_is_compacted() {
    let (_place, mut lab) = (place(), Lab::new());
    let port = start_etcd(&mut lab);
    let puts: String = (0..100).map(|number| format!("put key/{number:02} old\n")).collect();
    fs::write(lab.dir.path().join("puts"), format!("\n{puts}\n\n")).unwrap();
    etcdctl(&lab, port, "txn < puts");

    let [mut early, mut late] = [(); 2].map(|()| {
        let mut reader = EtcdReader::connect(&format!("127.0.0.1:{port}"), &Access::default(), b"key/").unwrap();
        assert!(reader.next_page().unwrap().unwrap().len() < 50);
        reader
    });
    etcdctl(&lab, port, "put key/99 new");

    let last = std::iter::from_fn(|| early.next_page().unwrap()).flatten().last().unwrap();
    assert_eq!((last.key, last.value), (b"key/99".to_vec(), Some(b"old".to_vec())));

    // A new etcd is at revision 1, and three writes have followed.
    etcdctl(&lab, port, "compact 4");
    let error = late.next_page().unwrap_err().to_string();
    assert!(error.contains("has compacted the revision"), "{error}");
}

#[test]
#[ignore = "needs etcd and etcdctl"]
fn pages_of_small_keys_stop_growing() {
    let (_place, mut lab) = (place(), Lab::new());
    let port = start_etcd(&mut lab);
    let puts: String = (0..4_000).map(|number| format!("put key/{number} small\n")).collect();
    fs::write(lab.dir.path().join("puts"), format!("\n{puts}\n\n")).unwrap();
    etcdctl(&lab, port, "txn < puts");

    let mut reader = EtcdReader::connect(&format!("127.0.0.1:{port}"), &Access::default(), b"key/").unwrap();
    let sizes: Vec<usize> = std::iter::from_fn(|| reader.next_page().unwrap()).map(|page| page.len()).collect();
    assert_eq!((sizes.iter().sum::<usize>(), sizes.iter().max()), (4_000, Some(&1_024)));
}
