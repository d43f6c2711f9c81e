//! A node with several shards: its gateway has several threads too.

use std::{fs, thread};

use ringraft_tools::local_cluster::Shape;

use crate::backup::does;
use crate::harness::shape;
use crate::http;

/// The number of threads whose name begins with `name`.
fn threads(pid: u32, name: &str) -> usize {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("it runs").flatten();
    let names = threads.filter_map(|thread| fs::read_to_string(thread.path().join("comm")).ok());
    names.filter(|found| found.starts_with(name)).count()
}

#[test]
fn threads_share_the_gateway_and_every_shard_takes_snapshots() {
    let mut cluster = http::cluster(&Shape { groups: 3, shards: 3, ..shape(1) });
    let (address, pid) = (http::http(&cluster, 1), cluster.running_pid(1).expect("it runs"));
    assert!(threads(pid, "gateway") >= 3);

    thread::scope(|scope| {
        for client in 0..8 {
            let address = &address;
            scope.spawn(move || {
                for number in 0..50 {
                    let (path, value) = (format!("/kv/{client}-{}", number % 7), number.to_string());
                    http::call(address, &format!("PUT {path}"), &[("Content-Type", "text/plain")], value.as_bytes())
                        .ok();
                    assert_eq!(http::get(address, &path).ok().text(), value);
                }
            });
        }
    });
    // Snapshots make each shard wait for glommio as well as for its own ring.
    does(&["snapshot", "--all", "--endpoints", &cluster.address(1)]);
}
