//! A node says what is not in force, which port a client needs, and what became of the requests of each protocol.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};

use ringraft_gateway::grpc::proto::kv::GetRequest;
use ringraft_gateway::grpc::proto::kv::kv_service_client::KvServiceClient;
use ringraft_net::redis::reply;
use ringraft_tools::local_cluster::Shape;
use ringraft_tools::ports;
use serde_json::json;
use socket2::{Domain, Socket, Type};

use crate::backup::{does, fails};
use crate::harness::{SMALL_LOG, START_TIMEOUT, binary, eventually, place, ringraft, shape, temp_dir, text};
use crate::http;
use crate::machines::LoneNode;

fn redis(address: &str, line: &str) -> String {
    let (mut stream, mut bytes) = (http::connect(address), [0; 500]);
    stream.write_all(&reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>())).unwrap();
    let count = stream.read(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes[..count]).into_owned()
}

fn grpc_get(address: &str) -> String {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let channel = tonic::transport::Endpoint::from_shared(format!("http://{address}")).unwrap().connect_lazy();
        format!(
            "{:?}",
            KvServiceClient::new(channel).get(GetRequest { key: "a".into(), ..GetRequest::default() }).await
        )
    })
}

#[track_caller]
fn comes(part: &str, look: impl Fn() -> String) {
    assert!(eventually(START_TIMEOUT, || look().contains(part).then_some(())).is_some(), "no {part} in {}", look());
}

#[test]
fn one_port_serves_and_counts_every_protocol_and_a_changed_file_is_reported() {
    let (_place, dir) = (place(), temp_dir());
    let (at, file) = (format!("127.0.0.1:{}", ports::free_run(1).unwrap()), dir.path().join("node.toml"));
    let settings =
        format!("id = 1\ncluster_id = '{:032}'\npeers = '1={at}'\nhttp_address = '{at}'\ndata_dir = 'd'\n", 1);
    fs::write(&file, &settings).unwrap();
    let on_node = |words: &[&str]| {
        let mut command = Command::new(binary());
        command.args(words).env("RINGRAFT_CONFIG", &file).current_dir(&dir);
        command
    };
    let mut node = on_node(&["node", "--init", "--stop-on-stdin-end"]);
    let _node = LoneNode(node.args(SMALL_LOG).stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
    does(&["wait", "--healthy", "--endpoints", &at, "--timeout-ms=60000"]);

    assert_eq!(["SET a 1", "GET a"].map(|line| redis(&at, line)), ["+OK\r\n", "$1\r\n1\r\n"]);
    assert!(redis(&at, "GET").starts_with("-ERR") && grpc_get(&at).starts_with("Ok"));
    assert_eq!(["/kv/a", "/kv/b", "/kv/a?x=1"].map(|path| http::get(&at, path).status), [200, 404, 400]);
    assert_eq!(does(&["get", "a", "--endpoints", &at]).trim(), "1");
    let has = |series: String| comes(&series, || http::get(&at, "/metrics").text());
    for (protocol, done, refused, reads) in
        [("redis", 2, 1, 1), ("http", 2, 1, 2), ("grpc", 1, 0, 1), ("native", 4, 0, 4)]
    {
        has(format!("requests_total{{protocol=\"{protocol}\",outcome=\"done\"}} {done}\n"));
        has(format!("requests_total{{protocol=\"{protocol}\",outcome=\"refused\"}} {refused}\n"));
        has(format!("request_latency_seconds_count{{protocol=\"{protocol}\",kind=\"read\"}} {reads}\n"));
    }

    for (line, command, part) in [
        ("stop_delay_ms = 1", "status", "until the node restarts: stop_delay_ms"),
        ("no_such = 1", &format!("status --endpoints {at}"), "is not in effect. Correct it"),
        ("no_such = 1", &format!("node list --endpoints {at}"), "stop_delay_ms"),
        ("memory_bytes_max = '256MiB'", "node list --json", "\"needs_restart\": []"),
        ("", "node list", env!("CARGO_PKG_VERSION")),
    ] {
        fs::write(&file, format!("{settings}{line}\n")).unwrap();
        ringraft(&["config", "reload", "--endpoints", &at]);
        comes(part, || text(&on_node(&line_of(command)).output().unwrap()));
    }
    assert_eq!(on_node(&["put", "a", "2"]).output().unwrap().status.code(), Some(2), "a change needs a named cluster");
}

#[test]
fn surplus_clients_of_a_shared_port_get_a_reply() {
    // With one slot the gateway's queue overflows. With two, the clients' address has used up its half.
    for slots in ["1", "2"] {
        let (_place, dir) = (place(), temp_dir());
        let at = format!("127.0.0.1:{}", ports::free_run(1).unwrap());
        let line = format!("node --init --stop-on-stdin-end --id=1 --cluster-id={:032} --peers=1={at} --data-dir=d", 1);
        let mut node = Command::new(binary());
        node.args(line_of(&line)).args(["--http-address", &at, "--http-connections-max", slots]).current_dir(&dir);
        let _node = LoneNode(node.args(SMALL_LOG).stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
        does(&["wait", "--healthy", "--endpoints", &at, "--timeout-ms=60000"]);
        let ask = |from: u8| {
            let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
            socket.bind(&SocketAddr::from(([127, 0, 0, from], 0)).into()).unwrap();
            socket.connect(&at.parse::<SocketAddr>().unwrap().into()).unwrap();
            socket.set_read_timeout(Some(START_TIMEOUT)).unwrap();
            socket.send(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
            TcpStream::from(socket)
        };
        let status = |stream: &mut TcpStream| {
            let mut start = [0; "HTTP/1.1 200".len()];
            stream.read_exact(&mut start).expect("a reply");
            String::from_utf8_lossy(&start[9..]).parse::<u16>().unwrap()
        };
        let mut holder = ask(2);
        assert_eq!(status(&mut holder), 200);
        let mut surplus: Vec<_> = (3..40).map(|from| ask(if slots == "1" { from } else { 2 })).collect();
        assert_eq!(status(&mut surplus.pop().unwrap()), 503);
        assert_eq!(redis(&at, "PING"), "+PONG\r\n");
        drop(holder);
        // Each waiting client gets its slot when the one before it leaves.
        let clients: Vec<_> =
            surplus.into_iter().map(|mut stream| std::thread::spawn(move || status(&mut stream))).collect();
        assert!(clients.into_iter().all(|client| matches!(client.join().unwrap(), 200 | 503)));
    }
}

fn line_of(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn a_client_at_the_wrong_port_learns_the_right_one() {
    let cluster = http::cluster(&shape(1));
    let (shard, gateway) = (cluster.address(1), http::http(&cluster, 1));
    let long = http::call(&shard, "PUT /kv/a", &[], &[b'x'; 50_000]);
    assert!(long.status == 400 && long.text().contains(&format!("http://{gateway}")), "{}", long.text());
    comes(&gateway, || grpc_get(&shard));
    comes(&shard, || redis(&gateway, "PING"));
    comes(&shard, || fails(&["put", "a", "1", "--endpoints", &gateway, "--timeout-ms=500"]).1);

    let added = http::send(
        &gateway,
        "POST /admin/nodes",
        &json!({ "id": 2, "address": shard.replace("127.0.0.1", "0.0.0.0") }),
    );
    assert!(added.json()["warning"].as_str().is_some_and(|text| text.contains("cannot connect")), "{}", added.text());
    comes("other nodes cannot connect to 0.0.0.0", || text(&ringraft(&["status", "--endpoints", &shard])));
}

#[test]
fn with_tls_too_and_a_user_who_may_not_see_the_status_gets_a_true_answer() {
    let mut secured = Shape { secure: true, ..shape(1) };
    secured.node_arguments.push(String::from("--first-users=none"));
    let cluster = http::cluster(&secured);
    let (shard, gateway) = (cluster.address(1), http::http(&cluster, 1));
    let tls = cluster.data_directory(1).join("../../tls").display().to_string();
    does(&["tls", "user", "--dir", &tls, "ops"]);
    let run = |user: &str, at: &str, line: &str| {
        let credentials = format!("{tls}/{user}.json");
        let output = ringraft(&[line_of(line), vec!["--endpoints", at, "--credentials", &credentials]].concat());
        format!("{:?} {}", output.status.code(), String::from_utf8_lossy(&output.stderr))
    };
    comes(&format!("https://{gateway}"), || http::get(&shard, "/").text());
    comes(&shard, || run("ops", &gateway, "get a --timeout-ms=500"));
    for line in ["user admin --role admin", "on", "role ops --cluster operate", "user ops --role ops"] {
        comes("Some(0)", || run("admin", &shard, &format!("access {line}")));
    }
    comes("Some(5) ringraft: the change is accepted", || run("ops", &shard, "node drain 1"));
    comes("Some(0)", || run("ops", &shard, "config reload"));
}

#[test]
fn an_added_node_listens_as_the_others_do() {
    for (hosts, edit, has, lacks) in [
        ("a.example,b.example,c.example", "", "\"192.0.2.4:8080", "0.0.0.0"),
        ("192.0.2.1,192.0.2.2,192.0.2.3", "listen = '0.0.0.0:7100'\n", "\"0.0.0.0:7100", "0.0.0.0:8080"),
    ] {
        let dir = temp_dir();
        let file = |id: u64| dir.path().join(format!("node-{id}/node.toml"));
        let prepare = ["cluster", "prepare", "--cores=1", "--dir", dir.path().to_str().unwrap()];
        does(&[&prepare[..], &[hosts]].concat());
        (1..=3).for_each(|id| fs::write(file(id), fs::read_to_string(file(id)).unwrap() + edit).unwrap());
        does(&[&prepare[..], &["--add", "192.0.2.4"]].concat());
        let added = fs::read_to_string(file(4)).unwrap();
        assert!(added.contains(has) && !added.contains(lacks), "{added}");
    }
}

#[test]
fn a_renewal_replaces_only_certificates_of_its_own_authority() {
    let dir = temp_dir();
    let path = |name: &str| dir.path().join(name).display().to_string();
    for cluster in ["a", "b"] {
        does(&["cluster", "prepare", "--cores=1", "--dir", &path(cluster), "192.0.2.1"]);
    }
    let (key, renew) =
        (|| fs::read(path("a/node-1/node-1.key")).unwrap(), ["tls", "renew", "--dir", &path("a/operator")]);
    let first = key();
    does(&renew);
    let second = key();
    fs::copy(path("b/node-1/node-1.pem"), path("a/node-1/node-1.pem")).unwrap();
    assert!(fails(&renew).1.contains("another authority"));
    does(&["tls", "node", "--id=1", "--renew", "--dir", &path("a/operator")]);
    assert!(first != second && second == key());
}
