//! A node at its memory budget refuses, says why, and does everything else. `ringraft chaos` does it under real limits.
//! The other tests are about limits that keep a node within it.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::Barrier;
use std::{fs, thread};

use ringraft_gateway::grpc::proto::kv::PutRequest;
use ringraft_gateway::grpc::proto::kv::kv_service_client::KvServiceClient;
use ringraft_net::redis::reply;
use ringraft_tools::local_cluster::{Http, Shape};
use serde_json::Value;
use tokio::task::JoinSet;
use tonic::transport::Endpoint;

use crate::backup::does;
use crate::harness::{START_TIMEOUT, TestCluster, eventually, ringraft, shape, temp_dir, text};
use crate::http;

fn redis(cluster: &TestCluster, line: &str) -> String {
    redis_at(&cluster.address(1), line)
}

pub(crate) fn redis_at(address: &str, line: &str) -> String {
    let (mut stream, mut answer) = (http::connect(address), vec![0; 4_096]);
    stream.write_all(&reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>())).expect("it is open");
    let length = stream.read(&mut answer).expect("an answer");
    String::from_utf8_lossy(&answer[..length]).into_owned()
}

fn put(cluster: &TestCluster, number: usize) -> http::Reply {
    http::call(
        &http::http(cluster, 1),
        &format!("PUT /kv/{number}"),
        &[("Content-Type", "text/plain")],
        &vec![b'v'; 500_000],
    )
}

fn restart(cluster: &mut TestCluster, budget: &str) {
    cluster.kill(1).expect("it runs");
    cluster.add_arguments(1, &[budget]).expect("a node");
    cluster.start_node(1).expect("it starts");
    cluster.serve();
}

#[test]
fn a_full_node_refuses_only_what_adds_bytes_also_above_its_budget() {
    let mut cluster = TestCluster::start(&Shape { http: Http::Free, groups: 1, shards: 1, ..shape(1) });
    (0..150).for_each(|number| _ = put(&cluster, number).ok());
    restart(&mut cluster, "--memory-bytes-max=64MiB");
    let (address, target) = (cluster.address(1), temp_dir());

    let refused = put(&cluster, 150);
    assert!(refused.status == 507 && refused.text().contains("of its budget of 64 MiB"), "{}", refused.text());
    assert!(redis(&cluster, "SET new 1").starts_with("-OOM out of memory: node 1 uses "));
    let said = ringraft(&["put", "new", "1", "--addr", &address]);
    assert!(!said.status.success() && String::from_utf8_lossy(&said.stderr).contains("delete keys"), "{said:?}");
    assert!(redis(&cluster, "INFO memory").contains("\r\nmaxmemory:67108864\r\n"));
    assert!(redis(&cluster, "CONFIG GET maxmemory").contains("67108864"));
    let status = || String::from_utf8_lossy(&ringraft(&["status", "--addr", &address]).stdout).into_owned();
    assert!(eventually(START_TIMEOUT, || status().contains("node 1: out of memory").then_some(())).is_some());
    assert!(status().contains(" of 64 MiB of memory; data can grow by 0 MiB"), "{}", status());
    let warns = |line: &str| {
        let output = ringraft(&line.split(' ').chain(["--addr", &address]).collect::<Vec<_>>());
        String::from_utf8_lossy(&output.stderr).contains("are refused in group 0: node 1 is out of memory")
    };
    assert_eq!(["status", "status --json", "wait --healthy"].map(warns), [true; 3]);
    assert!(
        does(&["wait", "--healthy", "--timeout-ms=30000", "--json", "--addr", &address])
            .contains(r#""warnings":["writes that add"#)
    );

    put(&cluster, 0).ok();
    assert_eq!(redis(&cluster, "STRLEN 149"), ":500000\r\n");
    assert_eq!(redis(&cluster, "DEL 149"), ":1\r\n");
    assert!(redis(&cluster, "RENAME 1 {1}x").starts_with("-OOM"), "with a put of the old name it would add a value");
    does(&["backup", "--addr", &address, "--to", &target.path().join("backup").to_string_lossy()]);
    assert_eq!(redis(&cluster, "FLUSHALL"), "+OK\r\n");
    assert!(eventually(START_TIMEOUT, || (put(&cluster, 150).status == 200).then_some(())).is_some());
    assert_eq!(["status", "wait --healthy"].map(warns), [false; 2]);
}

/// Sends these commands at once, and returns the first line of each answer.
fn pipeline(stream: &mut BufReader<TcpStream>, commands: &[Vec<u8>]) -> Vec<String> {
    stream.get_mut().write_all(&commands.concat()).expect("it is open");
    stream.lines().take(commands.len()).map(|line| line.expect("an answer")).collect()
}

#[test]
fn a_node_whose_pages_are_mostly_empty_takes_writes_again() {
    let mut shape = shape(1);
    shape.node_arguments.push(String::from("--memory-bytes-max=96MiB"));
    let cluster = TestCluster::start(&shape);
    let mut stream = BufReader::new(http::connect(&cluster.address(1)));
    // Each round leaves one value in ten, on pages that the next size cannot use.
    for value_bytes in [1_000, 2_000, 3_000] {
        let keys: Vec<String> = (0..48_000_000 / value_bytes).map(|number| format!("{value_bytes}-{number}")).collect();
        for keys in keys.chunks(200) {
            let sets: Vec<_> =
                keys.iter().map(|key| reply::command(&[b"SET", key.as_bytes(), &vec![7; value_bytes]])).collect();
            let is_done = || {
                let answers = pipeline(&mut stream, &sets);
                assert!(!answers.iter().any(|answer| answer.starts_with("-OOM")), "{}: {answers:?}", keys[0]);
                answers.iter().all(|answer| answer == "+OK").then_some(())
            };
            assert!(eventually(START_TIMEOUT, is_done).is_some(), "{}", keys[0]);
        }
        for keys in keys.chunks(1_000) {
            let gone = keys.chunks(10).flat_map(|ten| &ten[1..]);
            pipeline(&mut stream, &gone.map(|key| reply::command(&[b"DEL", key.as_bytes()])).collect::<Vec<_>>());
        }
    }
}

#[test]
fn data_that_moves_from_tag_to_tag_is_not_refused() {
    let mut shape = Shape { http: Http::Free, groups: 6, ..shape(3) };
    shape.node_arguments.extend(["--memory-bytes-max=64MiB", "--http-proxy=on"].map(String::from));
    let (cluster, value) = (TestCluster::start(&shape), "x".repeat(60_000));
    let batch = |op: &str, tag: &str, chunk: usize| {
        let value = if op == "put" { format!(r#","value":"{value}""#) } else { String::new() };
        let operations: Vec<_> =
            (0..8).map(|key| format!(r#"{{"op":"{op}","key":"{{{tag}}}{chunk}-{key}"{value}}}"#)).collect();
        let body = format!(r#"{{"operations":[{}]}}"#, operations.join(","));
        let is_done = || {
            let reply = http::call(
                &http::http(&cluster, 1),
                "POST /batch",
                &[("Content-Type", "application/json")],
                body.as_bytes(),
            );
            assert_ne!(reply.status, 507, "{}", reply.text());
            (reply.status == 200).then_some(())
        };
        assert!(eventually(START_TIMEOUT, is_done).is_some(), "{op} {tag} {chunk}");
    };
    for (old, new) in [("none", "a"), ("a", "b"), ("b", "c")] {
        for chunk in 0..80 {
            batch("delete", old, chunk);
            batch("put", new, chunk);
        }
    }
}

#[test]
fn the_buffers_of_a_burst_leave_the_data_its_space() {
    let mut shape = Shape { groups: 4, ..shape(3) };
    shape.node_arguments.push(String::from("--memory-bytes-max=96MiB")); // 72 of them are for data
    let (cluster, dir) = (TestCluster::start(&shape), temp_dir());
    let (file, address, value) = (dir.path().join("pairs"), cluster.address(1), "v".repeat(8_000));
    fs::write(&file, (0..7_000).map(|number| format!("{number}\t{value}\n")).collect::<String>()).expect("a file");
    for round in 0..4 {
        does(&["put-batch", &file.to_string_lossy(), "--addr", &address, "--timeout-ms=60000"]);
        let adds =
            || ringraft(&["put", &format!("new-{round}"), "1", "--addr", &address]).status.success().then_some(());
        assert!(eventually(START_TIMEOUT, adds).is_some(), "after round {round}: {}", cluster.log_tail(1));
    }
}

#[test]
fn the_sockets_of_clients_that_do_not_read_hold_little() {
    let mut shape = shape(1);
    shape.node_arguments.push(String::from("--memory-bytes-max=64MiB"));
    let cluster = TestCluster::start(&shape);
    let address = cluster.address(1);
    assert_eq!(redis(&cluster, &format!("SET long {}", "v".repeat(1_000_000))), "+OK\r\n");
    let ask_and_pause = |_| {
        let mut stream = http::connect(&address);
        stream.write_all(&reply::command(&[b"GET", b"long"]).repeat(2)).expect("it is open");
        _ = stream.peek(&mut [0]); // the node has answered, or has closed it
        stream
    };
    let clients: Vec<_> = (0..70).map(ask_and_pause).collect();
    let port =
        format!(":{:04X}", address.rsplit(':').next().and_then(|port| port.parse::<u16>().ok()).expect("a port"));
    let unsent_bytes = || -> u64 {
        let sockets = fs::read_to_string("/proc/net/tcp").expect("the kernel's list");
        let rows = sockets.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        rows.filter(|row| row[1].ends_with(&port))
            .map(|row| u64::from_str_radix(&row[4][..8], 16).expect("tx_queue"))
            .sum()
    };
    // Their share is 16 MiB. Sockets that the node has closed count too.
    assert!(eventually(START_TIMEOUT, || (unsent_bytes() < 16 << 20).then_some(())).is_some(), "{}", unsent_bytes());
    drop(clients);
}

#[test]
fn an_emptied_store_gives_its_files_back_and_keeps_the_answers_of_idempotent_requests() {
    let cluster = TestCluster::start(&Shape { http: Http::Free, groups: 1, shards: 1, ..shape(1) });
    let once =
        || http::call(&http::http(&cluster, 1), "PUT /kv/once", &[("Idempotency-Key", "k")], br#"{"value":"v"}"#).ok();
    let bytes = || -> u64 {
        let files = fs::read_dir(cluster.data_directory(1).join("wal/shard-0")).expect("a directory");
        files.filter_map(|file| file.ok()?.metadata().ok()).map(|file| file.len()).sum()
    };
    once();
    (0..400).for_each(|number| _ = put(&cluster, number).ok());
    assert!(bytes() > 200 << 20);
    assert_eq!(redis(&cluster, "FLUSHALL"), "+OK\r\n");
    assert!(eventually(START_TIMEOUT, || (bytes() < 100 << 20).then_some(())).is_some(), "{} bytes", bytes());
    once();
    assert_eq!(redis(&cluster, "EXISTS once"), ":0\r\n", "it was not done again");
}

pub(crate) fn long_bodies_that_do_not_fit_together_wait_their_turn_over_http_and_grpc() {
    let mut shape = Shape { http: Http::Free, groups: 1, shards: 1, ..shape(1) };
    shape.node_arguments.push(String::from("--memory-bytes-max=400MiB"));
    let cluster = TestCluster::start_alone(&shape);
    let address = http::http(&cluster, 1);
    put(&cluster, 0).ok();
    let (value, start) = (vec![b'v'; 1_000_000], Barrier::new(32));
    thread::scope(|scope| {
        for _ in 0..32 {
            scope.spawn(|| {
                start.wait();
                http::call(&address, "PUT /kv/long", &[("Content-Type", "text/plain")], &value).ok();
            });
        }
    });
    // These share one connection, and its window.
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(async {
        let client =
            KvServiceClient::new(Endpoint::from_shared(format!("http://{address}")).expect("a URL").connect_lazy());
        let mut puts = JoinSet::new();
        for _ in 0..32 {
            let (mut client, put) =
                (client.clone(), PutRequest { key: b"long".into(), value: value.clone(), ttl_ms: 0 });
            puts.spawn(async move { client.put(put).await });
        }
        puts.join_all().await.into_iter().for_each(|answer| _ = answer.expect("it had its turn"));
    });
}

#[test]
fn the_limit_of_keys_is_reloaded_and_its_refusals_are_counted() {
    let dir = temp_dir();
    let file = dir.path().join("node.toml");
    fs::write(&file, "redis_keys_max = 1").expect("a file");
    let mut shape = Shape { http: Http::Free, groups: 1, shards: 1, ..shape(1) };
    shape.node_arguments.push(format!("--config={}", file.display()));
    let cluster = TestCluster::start(&shape);
    assert_eq!(redis(&cluster, "MSET {a}1 v {a}2 v"), "+OK\r\n");
    assert!(redis(&cluster, "KEYS *").contains("too many keys"));
    let status = text(&ringraft(&["status", "--json", "--addr", &cluster.address(1)]));
    let counters = &serde_json::from_str::<Value>(&status).expect("JSON")["shards"][0]["counters"];
    assert!(counters["redis_keys_refused"] == 1 && counters["turns"].as_u64() > Some(0), "{counters}");
    let metrics = || http::get(&http::http(&cluster, 1), "/metrics").text();
    let is_counted = || metrics().contains("\nringraft_redis_keys_refused_total 1\n").then_some(());
    assert!(eventually(START_TIMEOUT, is_counted).is_some());
    fs::write(&file, "redis_keys_max = 100").expect("a file");
    does(&["config", "reload", "--addr", &cluster.address(1)]);
    assert!(redis(&cluster, "KEYS *").starts_with("*2\r\n"));
}
