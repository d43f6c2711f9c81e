//! Secured clusters refuse clients and peers without the right certificate.
//!
//! Each test runs the real binary; `tools/docs/security.md` says what is protected.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use ringraft_net::wire::{Hello, PROTOCOL_VERSION_BEFORE, Role};
use ringraft_tools::authority::Authority;
use ringraft_tools::credentials;
use ringraft_tools::local_cluster::{Http, Shape};
use ringraft_tools::ports;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::client::Session;
use crate::harness::{QUICK_START, TestCluster, assert_refused, eventually, ringraft, shape, temp_dir, text};
use crate::http;
use crate::raw::{RawConnection, client_hello};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Runs a get without `--dir`, with or without credentials. Returns the exit code and the output.
fn get(address: &str, credentials: Option<&Path>) -> (Option<i32>, String) {
    get_within("--timeout-ms=3000", address, credentials)
}

#[track_caller]
fn assert_get_is_refused(address: &str, credentials: Option<&Path>, why: &str) {
    assert_refused(&[why], |timeout| {
        let (code, said) = get_within(timeout, address, credentials);
        (code.expect("it ends by itself"), said)
    });
}

fn get_within(timeout: &str, address: &str, credentials: Option<&Path>) -> (Option<i32>, String) {
    let given = credentials.map(|path| path.display().to_string());
    let given = given.iter().flat_map(|path| ["--credentials", path.as_str()]);
    let arguments: Vec<&str> = ["get", "key", "--endpoints", address, timeout].into_iter().chain(given).collect();
    let output = ringraft(&arguments);
    (output.status.code(), text(&output).trim_end().to_owned() + &String::from_utf8_lossy(&output.stderr))
}

/// Runs curl with these credentials, following redirects, and returns the HTTP status.
fn curl(credentials: &Path, arguments: &[&str]) -> String {
    let file = |name: &str| credentials.with_file_name(name).display().to_string();
    let given = ["-sSL", "-o", "/dev/null", "-w", "%{http_code}", "--cacert", &file("authority.pem")];
    let own = ["--cert", &file("admin.pem"), "--key", &file("admin.key")];
    let output = Command::new("curl").args(given).args(own).args(arguments).output().expect("curl is there");
    text(&output) + &String::from_utf8_lossy(&output.stderr)
}

pub(crate) fn a_secured_cluster_serves_its_users_and_nobody_else() {
    let mut cluster = TestCluster::start_alone(&Shape { secure: true, http: Http::Free, ..shape(3) });
    let (endpoints, id) = (cluster.file().endpoints(), cluster.file().cluster_id.clone());
    let own = cluster.data_directory(1).join("../../tls/admin.json");
    Session::without(&endpoints).put("key", "value").expect("whoever has the directory has the credentials");
    assert_eq!(get(&endpoints[0], Some(&own)), (Some(0), String::from("value")));

    assert_get_is_refused(&endpoints[0], None, "takes TLS connections only");
    let other = temp_dir();
    let stranger = Authority::create(other.path(), &id).and_then(|authority| authority.user("admin", 30));
    assert_get_is_refused(&endpoints[0], Some(&stranger.expect("anybody can make an authority")), "another authority");
    let log = eventually(TIMEOUT, || cluster.log_tail(1).contains("TLS: ").then_some(()));
    log.unwrap_or_else(|| panic!("{}", cluster.log_tail(1)));
    let plain = http::exchange(
        cluster.file().nodes[0].http.as_ref().expect("HTTP"),
        b"GET /v1/kv/key HTTP/1.1\r\nhost: x\r\n\r\n",
    );
    let plain = plain.expect("an answer");
    assert!(plain.status == 400 && plain.text().contains("takes HTTPS"), "{}", plain.text());

    // A user's certificate cannot authenticate a peer node.
    let cluster_id = u128::from_str_radix(&id, 16).expect("an id").to_be_bytes();
    for (node, to) in [(2, 1), (3, 1), (1, 2)] {
        let mut connection = RawConnection::connect(&cluster.address(to)).expect("a user may connect");
        let protocol = PROTOCOL_VERSION_BEFORE;
        let hello =
            Hello { cluster: cluster_id, protocol, role: Role::Peer, node, to_node: to, to_shard: 0, ..client_hello() };
        let refused = connection.greet(&hello).expect_err("it is not a node").to_string();
        assert!(refused.contains("needs a certificate of its own"), "{refused}");
    }
    // A follower's redirect to the leader also uses TLS.
    for node in cluster.file().nodes.clone() {
        let url = format!("https://{}/kv/way", node.http.expect("HTTP"));
        assert_eq!(curl(&own, &["-X", "PUT", "-H", "content-type: text/plain", "-d", "there", &url]), "200", "{url}");
    }

    let data = temp_dir();
    let join = ringraft(&[
        "join",
        "--credentials",
        &own.display().to_string(),
        "--data-dir",
        &data.path().join("x").display().to_string(),
        "--address=127.0.0.1:1",
        "--seed",
        &endpoints[0],
    ]);
    let said = String::from_utf8_lossy(&join.stderr);
    assert!(join.status.code() == Some(2) && said.contains("this node would not"), "{said}");
    let added = cluster.add_node(None, TIMEOUT, |_| {}).expect("a new node gets a certificate");
    cluster.serve();
    assert_eq!(added, 4);
}

#[test]
fn a_cluster_whose_certificates_have_ended_starts_again() {
    let mut cluster = TestCluster::start(&Shape { secure: true, ..shape(3) });
    let certificates = cluster.data_directory(1).join("../../tls").canonicalize().expect("it is secured");
    let authority = Authority::open(&certificates).expect("an authority").renewing(true);
    (1..=3).for_each(|node| _ = authority.node(node, &[], 0).expect("a certificate that ends at once"));
    thread::sleep(Duration::from_secs(2));
    for node in 1..=3 {
        cluster.signal(node, Signal::TERM).expect("it runs");
        assert!(cluster.wait_gone(node, TIMEOUT), "{}", cluster.log_tail(node));
    }
    (1..=3).for_each(|node| cluster.start_node(node).expect("it starts"));
    cluster.serve();
    let endpoints = cluster.file().endpoints();
    Session::without(&endpoints).put("key", "value").expect("users may go on too");
    let shown = ringraft(&[
        "tls",
        "status",
        "--endpoints",
        &endpoints[0],
        "--credentials",
        &certificates.join("admin.json").display().to_string(),
    ]);
    assert!(text(&shown).contains("next: renew the certificate of node 1, which"), "{}", text(&shown));
}

/// Writes a node's TLS settings to its configuration file.
fn write_settings(file: &Path, mode: &str, certificates: &Path, node: u64) {
    let path = |name: String| certificates.join(name).display().to_string();
    let text = format!(
        "tls = \"{mode}\"\ntls_certificate = \"{}\"\ntls_key = \"{}\"\ntls_authorities = \"{}\"\n",
        path(format!("node-{node}.pem")),
        path(format!("node-{node}.key")),
        path(String::from("authority.pem"))
    );
    fs::write(file, text).expect("it is written");
}

/// Writes in a loop until stopped. The thread returns the number of writes and the errors.
fn write_on(endpoints: Vec<String>, stop: Arc<AtomicBool>) -> thread::JoinHandle<(u32, Vec<String>)> {
    thread::spawn(move || {
        let (mut count, mut failed) = (0, Vec::new());
        let mut session = Session::without(&endpoints);
        while !stop.load(Ordering::Relaxed) {
            count += 1;
            failed.extend(session.put("key", &count.to_string()).err().map(|error| format!("{error:#}")));
        }
        (count, failed)
    })
}

/// Reads one of the node's metrics, without TLS.
fn metric(address: &str, name: &str) -> u64 {
    let reported = http::exchange(address, b"GET /metrics HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    let text = reported.expect("an answer").text();
    let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    line.and_then(|value| value.parse::<f64>().ok())
        .map(|value| value as u64)
        .unwrap_or_else(|| panic!("{name}: {text}"))
}

/// A cluster whose nodes have configuration files, and the certificates that these name.
struct Prepared {
    cluster: TestCluster,
    certificates: TempDir,
    endpoints: Vec<String>,
    /// Where node 1 shows its metrics.
    watched: String,
    ada: PathBuf,
}

impl Prepared {
    fn start() -> Self {
        let mut shape = shape(3);
        shape.node_arguments.push(String::from(QUICK_START));
        let mut cluster = TestCluster::prepare(&shape);
        let certificates = temp_dir();
        let authority = Authority::create(certificates.path(), &cluster.file().cluster_id).expect("an authority");
        let ada = authority.user("ada", 90).expect("a user");
        let watched = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
        for node in 1..=3 {
            authority.node(node, &[], 90).expect("a certificate");
            let file = certificates.path().join(format!("node-{node}.toml"));
            write_settings(&file, "off", certificates.path(), node);
            cluster.add_arguments(node, &["--config", &file.display().to_string()]).expect("it is a node");
        }
        cluster.add_arguments(1, &["--metrics-address", watched.as_str()]).expect("it is a node");
        cluster.start().expect("nodes start");
        cluster.serve();
        let endpoints = cluster.file().endpoints();
        Self { cluster, certificates, endpoints, watched, ada }
    }

    /// Restarts the nodes one by one with another TLS mode.
    fn roll(&mut self, mode: &str) {
        for node in 1..=3 {
            let file = self.certificates.path().join(format!("node-{node}.toml"));
            write_settings(&file, mode, self.certificates.path(), node);
            self.cluster.signal(node, Signal::TERM).expect("it runs");
            assert!(self.cluster.wait_gone(node, TIMEOUT), "{}", self.cluster.log_tail(node));
            self.cluster.start_node(node).expect("it starts");
            self.cluster.serve();
        }
    }

    /// Runs a command as the user ada; it must succeed.
    fn does(&self, arguments: &str) -> String {
        let (endpoints, ada) = (self.endpoints.join(","), self.ada.display().to_string());
        let given = ["--endpoints", &endpoints, "--credentials", &ada];
        let output = ringraft(&arguments.split(' ').chain(given).collect::<Vec<_>>());
        assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
        text(&output)
    }

    /// Makes node 1 reload its certificate, and waits for this text in its log.
    fn reload(&mut self, said: &str) {
        self.cluster.signal(1, Signal::HUP).expect("it runs");
        let reported = eventually(TIMEOUT, || self.cluster.log_tail(1).contains(said).then_some(()));
        reported.unwrap_or_else(|| panic!("{}", self.cluster.log_tail(1)));
    }
}

#[test]
fn an_open_cluster_is_secured_and_opened_again_while_it_serves() {
    let mut own = Prepared::start();
    let stop = Arc::new(AtomicBool::new(false));
    let writer = write_on(own.endpoints.clone(), Arc::clone(&stop));
    let next = ["set tls = prefer on", "set tls = require on", "ringraft access on"];
    for (mode, next) in ["accept", "prefer", "require"].into_iter().zip(next) {
        if mode == "require" {
            credentials::take_for(own.endpoints.clone(), &own.ada).expect("clients move last");
        }
        own.roll(mode);
        let is_open = mode != "require";
        assert_eq!(get(&own.endpoints[0], Some(&own.ada)).0, Some(0), "{mode}");
        assert_eq!(get(&own.endpoints[0], None).0 == Some(0), is_open, "{mode}");
        assert_eq!(metric(&own.watched, "ringraft_plain_connections") > 0, is_open, "{mode}");
        let shown = own.does("tls status");
        assert!(shown.contains(next), "{mode}: {shown}");
    }
    renew(&mut own);
    revoke(&own);
    // Roll back: clients must drop TLS before the nodes stop accepting it.
    own.roll("prefer");
    own.roll("accept");
    credentials::take_none_for(own.endpoints.clone(), &own.cluster.file().cluster_id);
    own.roll("off");
    assert_eq!(get(&own.endpoints[0], None).0, Some(0));
    stop.store(true, Ordering::Relaxed);
    let (count, failed) = writer.join().expect("the writer");
    assert!(count > 10 && failed.is_empty(), "{count} writes: {failed:?}");
}

/// A running node loads new certificates, and keeps the old ones if a file is unusable.
fn renew(own: &mut Prepared) {
    let watched = own.watched.clone();
    let ends = || metric(&watched, "ringraft_certificate_expiry_seconds");
    let before = ends();
    for name in ["node-1.key", "node-1.pem"] {
        fs::remove_file(own.certificates.path().join(name)).expect("it was there");
    }
    own.reload("node-1.pem: No such file");
    assert_eq!((get(&own.endpoints[0], Some(&own.ada)).0, ends()), (Some(0), before));
    let authority = Authority::open(own.certificates.path()).expect("an authority").renewing(true);
    authority.node(1, &[], 0).expect("a certificate that ends at once");
    thread::sleep(Duration::from_secs(2));
    own.reload("this certificate has expired");
    assert_eq!((get(&own.endpoints[0], Some(&own.ada)).0, ends()), (Some(0), before));
    authority.node(1, &[], 180).expect("a new certificate");
    own.cluster.signal(1, Signal::HUP).expect("it runs");
    eventually(TIMEOUT, || (ends() > before).then_some(())).expect("it is taken");
    assert_eq!(get(&own.endpoints[0], Some(&own.ada)).0, Some(0));
}

/// A removed user's certificate stops working by the time the command returns.
fn revoke(own: &Prepared) {
    let authority = Authority::open(own.certificates.path()).expect("an authority");
    let eve = authority.user("eve", 90).expect("a user");
    for change in ["access user ada --role admin", "access user eve --role admin", "access on"] {
        own.does(change);
    }
    assert_eq!(get(&own.endpoints[0], Some(&eve)).0, Some(0));
    own.does("access user eve --remove");
    let (code, said) = get(&own.endpoints[0], Some(&eve));
    assert!(code == Some(1) && said.contains("only users of this cluster may connect"), "{said}");
    own.does("access off");
}
