//! A node with several shards: they do not interrupt each other, and its gateway has several threads.

use std::{fs, thread};

use ringraft_tools::local_cluster::Shape;

use crate::backup::does;
use crate::harness::shape;
use crate::http;

/// The number of seccomp filters of each thread whose name begins with `name`. Linux tells it since 5.9.
fn filters(pid: u32, name: &str) -> Vec<Option<u32>> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("it runs").flatten();
    let states = threads.filter_map(|thread| fs::read_to_string(thread.path().join("status")).ok());
    let count = |status: String| status.lines().find_map(|line| line.strip_prefix("Seccomp_filters:\t")?.parse().ok());
    states.filter(|status| status.starts_with(&format!("Name:\t{name}"))).map(count).collect()
}

#[test]
fn shards_skip_the_barrier_and_threads_share_the_gateway() {
    let mut cluster = http::cluster(&Shape { groups: 3, shards: 3, ..shape(1) });
    let (address, pid) = (http::http(&cluster, 1), cluster.running_pid(1).expect("it runs"));
    let (gateway, shards) = (filters(pid, "gateway"), filters(pid, "shard-"));
    assert!(gateway.len() > 3, "{gateway:?}");
    let with_own_filter = shards.iter().filter(|count| **count == gateway[0].map(|inherited| inherited + 1));
    assert!(with_own_filter.count() >= 3, "{shards:?}");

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
    // glommio's helper thread renames these files, and must wake the shards.
    does(&["snapshot", "--all", "--endpoints", &cluster.address(1)]);
}
