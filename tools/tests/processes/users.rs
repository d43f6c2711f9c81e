//! Users of a secured cluster can do only what their roles allow, on every protocol and every node.
//!
//! Each test runs the real binary; `tools/docs/security.md` says what is protected.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use ringraft_tools::authority::Authority;
use ringraft_tools::local_cluster::{Http, Shape};
use rustix::process::Signal;

use crate::harness::{
    Places, START_TIMEOUT, TestCluster, binary, eventually, exclusive, five_with_three_replicas, place, ringraft,
    shape, text,
};
use crate::repair::stop;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A secured cluster, with its directory of certificates.
pub(crate) struct Secured {
    pub(crate) cluster: TestCluster,
    pub(crate) certificates: PathBuf,
}

impl Secured {
    pub(crate) fn start() -> Self {
        Self::start_as(shape(3), place())
    }

    fn start_as(shape: Shape, places: Places) -> Self {
        let mut shape = Shape { secure: true, http: Http::Free, ..shape };
        shape.node_arguments.push(String::from("--first-users=none"));
        let mut cluster = TestCluster::create(&shape, places);
        for node in 1..=shape.nodes {
            let file = audit_file(&cluster, node).display().to_string();
            cluster.add_arguments(node, &["--audit-file", file.as_str()]).expect("it is a node");
        }
        cluster.start().expect("nodes start");
        cluster.serve();
        let certificates = cluster.data_directory(1).join("../../tls").canonicalize().expect("it is secured");
        Self { cluster, certificates }
    }

    /// Issues a certificate for this name.
    pub(crate) fn certificate(&self, name: &str) {
        Authority::open(&self.certificates).and_then(|authority| authority.user(name, 30)).expect("a certificate");
    }

    /// Runs a command as this user, and returns its exit code and output. `arguments` is split into words.
    fn says(&self, name: &str, arguments: &str) -> (i32, String) {
        let credentials = self.certificates.join(format!("{name}.json")).display().to_string();
        self.says_to(Path::new(&credentials), arguments)
    }

    pub(crate) fn says_to(&self, credentials: &Path, arguments: &str) -> (i32, String) {
        let (endpoints, credentials) = (self.cluster.file().endpoints().join(","), credentials.display().to_string());
        let timeout = (!arguments.contains("--timeout-ms")).then_some("--timeout-ms=15000");
        let given = ["--endpoints", &endpoints, "--credentials", &credentials];
        let words: Vec<&str> = arguments.split(' ').chain(timeout).chain(given).collect();
        let output = ringraft(&words);
        let said = text(&output) + &String::from_utf8_lossy(&output.stderr);
        (output.status.code().expect("it ends by itself"), said)
    }

    #[track_caller]
    pub(crate) fn allows(&self, name: &str, arguments: &str) -> String {
        let (code, said) = self.says(name, arguments);
        assert_eq!(code, 0, "{name}: {arguments}: {said}");
        said
    }

    #[track_caller]
    pub(crate) fn denies(&self, name: &str, arguments: &str, why: &str) {
        let (code, said) = self.says(name, arguments);
        assert!(code == 1 && said.contains(why), "{name}: {arguments}: {code} {said}");
    }

    /// Repeats a request with curl and this user's certificate, following redirects. Returns the HTTP statuses.
    fn curl_at(&self, node: usize, name: &str, method: &str, path: &str, times: usize) -> Vec<String> {
        let file = |name: &str| self.certificates.join(name).display().to_string();
        let address = self.cluster.file().nodes[node - 1].http.clone().expect("HTTP");
        let (certificate, key) = (file(&format!("{name}.pem")), file(&format!("{name}.key")));
        let own = ["--cacert", &file("authority.pem"), "--cert", &certificate, "--key", &key];
        let given = ["-sL", "-w", "%{http_code}\n", "-X", method];
        let body: &[&str] = match (method, path) {
            ("PUT", _) => &["-H", "content-type: text/plain", "-d", "v"],
            ("POST", "/commands") => {
                &["-H", "content-type: application/json", "-d", r#"{"commands":[["GET","long"]]}"#]
            }
            _ => &[],
        };
        let url = format!("https://{address}{path}");
        let urls = std::iter::repeat_n(["-o", "/dev/null", &url], times).flatten();
        let output = Command::new("curl").args(given).args(own).args(body).args(urls).output().expect("curl is there");
        text(&output).lines().map(String::from).collect()
    }

    fn curl(&self, name: &str, method: &str, path: &str) -> String {
        self.curl_at(1, name, method, path, 1).concat()
    }
}

fn audit_file(cluster: &TestCluster, node: u64) -> PathBuf {
    cluster.data_directory(node).with_file_name("audit.log")
}

#[test]
fn users_do_what_their_roles_allow_and_nothing_else() {
    let secured = Secured::start();
    ["shop", "bob"].into_iter().for_each(|name| secured.certificate(name));
    secured.allows("shop", "put other 1"); // a certificate is still sufficient
    secured.denies("admin", "access on", "you could not change the users any more");
    secured.allows("admin", "access user admin --role admin");
    secured.denies("admin", "access user shop --role shop", "which does not exist");
    secured.allows("admin", "access role shop --read shop/ --write shop/ --read prices/");
    secured.allows("admin", "access user shop --role shop");
    secured.allows("admin", "access on");

    secured.allows("shop", "put shop/1 one");
    assert_eq!(secured.allows("shop", "get shop/1"), "one");
    assert!(secured.allows("shop", "list --prefix shop/").contains("shop/1"));
    for (arguments, why) in [
        ("get other", "may not read the key \"other\""),
        ("put prices/1 1", "may not write the key \"prices/1\""),
        ("cas prices/1 2 --absent", "may not read and write the key \"prices/1\""),
        ("delete other", "may not write"),
        ("list", "may not read all keys up to the end from"),
        ("watch shop/", "may not watch keys that begin with \"shop/\""),
        ("status", "needs a role with --cluster status"),
        ("transfer --group 0", "needs a role with --cluster operate"),
        ("node remove 3", "needs a role with --cluster nodes"),
        ("access show", "needs a role with --cluster access"),
        ("access off", "needs a role with --cluster access"),
    ] {
        secured.denies("shop", arguments, why);
    }
    // A valid certificate without a matching user grants nothing.
    secured.denies("bob", "get shop/1", "only users of this cluster may connect");
    for (name, method, path, status) in [
        ("shop", "PUT", "/kv/shop%2F2", "200"),
        ("shop", "GET", "/kv/shop%2F2", "200"),
        ("shop", "GET", "/kv?prefix=shop%2F", "200"),
        ("shop", "GET", "/kv/other", "403"),
        ("shop", "PUT", "/kv/other", "403"),
        ("shop", "DELETE", "/kv/other", "403"),
        ("shop", "GET", "/kv", "403"),
        ("shop", "GET", "/cluster/status", "403"),
        ("shop", "GET", "/metrics", "403"),
        ("shop", "DELETE", "/admin/nodes/3", "403"),
        ("shop", "POST", "/admin/transfer", "403"),
        ("shop", "GET", "/readyz", "200"),
        ("bob", "GET", "/kv/shop%2F2", "403"),
        ("admin", "GET", "/kv/other", "200"),
        ("admin", "GET", "/cluster/status", "200"),
    ] {
        assert_eq!(secured.curl(name, method, path), status, "{name} {method} {path}");
    }
    // HTTP and the native protocol have separate limits. The native client backs off automatically.
    secured.allows("admin", "access user shop --role shop --operations-per-second 5");
    let answers = secured.curl_at(1, "shop", "GET", "/kv/shop%2F1", 40);
    let count = |status: &str| answers.iter().filter(|answer| *answer == status).count();
    assert!(count("200") >= 5 && count("429") > 0 && count("200") + count("429") == 40, "{answers:?}");
    secured.allows("shop", "get shop/1");
}

#[test]
fn values_that_commands_read_count_against_the_byte_limit() {
    let secured = Secured::start();
    secured.certificate("shop");
    secured.allows("admin", &format!("put long {}", "v".repeat(50_000)));
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access role shop --read long");
    secured.allows("admin", "access user shop --role shop --bytes-per-second 1000");
    secured.allows("admin", "access on");
    // The requests alone stay far below the limit. A node may need a moment to learn that the limit applies.
    let is_limited = (0..20).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(100));
        secured.curl("shop", "POST", "/commands") == "429"
    });
    assert!(is_limited);
}

#[test]
fn permissions_that_are_taken_are_gone_at_once_and_a_node_helps_out() {
    let secured = Secured::start();
    ["shop", "ada"].into_iter().for_each(|name| secured.certificate(name));
    secured.allows("admin", "access role shop --read shop/ --write shop/ --watch shop/");
    secured.allows("admin", "access user shop --role shop");
    secured.allows("admin", "access user ada --role admin");
    secured.allows("ada", "access on");
    let credentials = secured.certificates.join("shop.json").display().to_string();
    let endpoints = secured.cluster.file().endpoints().join(",");
    let mut watch = Command::new(binary())
        .args(["watch", "shop/", "--endpoints", &endpoints, "--credentials", &credentials])
        .stdout(Stdio::piped())
        .spawn()
        .expect("it starts");
    let (sender, received) = mpsc::channel();
    let lines = BufReader::new(watch.stdout.take().expect("piped")).lines();
    let reader = thread::spawn(move || lines.map_while(Result::ok).for_each(|line| _ = sender.send(line)));
    let received = eventually(TIMEOUT, || {
        secured.allows("ada", "put shop/1 seen");
        received.try_recv().ok()
    });
    assert!(received.expect("it watches").contains("shop/1"));

    secured.allows("ada", "access role shop --read shop/ --write shop/");
    let ended = eventually(TIMEOUT, || watch.try_wait().expect("it is there"));
    assert_eq!(ended.expect("the watch ends").code(), Some(1));
    reader.join().expect("the reader ends with it");
    secured.allows("shop", "get shop/1");
    secured.denies("shop", "access off", "--cluster access");
    secured.allows("ada", "access user shop --remove");
    secured.denies("shop", "get shop/1", "only users of this cluster may connect");

    // If all administrators are lost, a node's key can restore access.
    secured.denies("ada", "access user ada --remove", "you could not change the users any more");
    let node = secured.certificates.join("node.toml");
    let path = |name: &str| secured.certificates.join(name).display().to_string();
    let settings = format!(
        "cluster_id = {:?}\ntls_certificate = {:?}\ntls_key = {:?}\ntls_authorities = {:?}\n",
        secured.cluster.file().cluster_id,
        path("node-1.pem"),
        path("node-1.key"),
        path("authority.pem")
    );
    std::fs::write(&node, settings).expect("it is written");
    let (code, said) = secured.says_to(&node, "access user eve --role admin");
    assert_eq!(code, 0, "{said}");
    let shown = secured.allows("ada", "access show");
    assert!(shown.contains("eve") && shown.contains("on: users may do only what their roles allow"), "{shown}");
    let (code, said) = secured.says_to(&node, "access off");
    assert_eq!(code, 0, "{said}");
    secured.allows("admin", "get shop/1"); // a certificate without a user
    secured.denies("shop", "get shop/1", "only users of this cluster may connect");

    check_audit_log(&secured);
}

#[test]
fn with_permissions_off_a_removed_user_is_refused_and_the_status_says_who_is_not() {
    let secured = Secured::start_as(shape(1), place());
    secured.certificate("ada");
    assert!(secured.allows("admin", "status").contains("whoever has a certificate of this cluster may do everything"));

    secured.allows("admin", "access user ada --role admin --certificate ada.example");
    secured.denies("admin", "access user ada --forget", "is not removed");
    secured.allows("admin", "access user ada --remove");
    secured.denies("ada", "put key 1", "only users of this cluster may connect");
    assert_eq!(secured.curl("ada", "PUT", "/kv/key"), "403");

    // What remains of the user is no user, and does not hold on to the name of its certificate.
    let shown: serde_json::Value = serde_json::from_str(&secured.allows("admin", "access show --json")).expect("JSON");
    assert!(shown["users"].get("ada").is_none() && shown["removed"][0] == "ada", "{shown}");
    let token = secured.certificates.join("token").display().to_string();
    secured.denies("admin", &format!("access token ada --to {token}"), "there is no user ada");
    secured.allows("admin", "access user bob --role admin --certificate ada.example");

    secured.allows("admin", "access user ada --forget");
    secured.allows("ada", "put key 1");
}

#[test]
fn a_configuration_without_tls_fails_its_check_where_permissions_are_on() {
    let secured = Secured::start();
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access on");
    let access = secured.cluster.data_directory(1).join("access.json");
    let is_stored = || std::fs::read_to_string(&access).ok().filter(|text| text.contains(r#""enforced":true"#));
    eventually(TIMEOUT, is_stored).expect("the users are stored");

    let mut check = Command::new(binary());
    check.args(["config", "show"]);
    let flags = secured.cluster.arguments(1).into_iter().skip(1);
    let is_setting =
        |flag: &String| !["--tls", "--first-users", "--stop-on-stdin-end"].iter().any(|other| flag.starts_with(other));
    let output = check.args(flags.filter(is_setting)).output().expect("the binary runs");

    let said = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.code() == Some(1) && said.contains("have limited permissions"), "{said}");
}

/// The audit log records all these events, and only its owner can read it.
fn check_audit_log(secured: &Secured) {
    let read = |node| {
        let file = audit_file(&secured.cluster, node);
        let mode = std::fs::metadata(&file).map_or(0o600, |found| found.permissions().mode());
        assert_eq!(mode & 0o777, 0o600, "{}", file.display());
        std::fs::read_to_string(&file).unwrap_or_default()
    };
    let expected = [
        r#""user":"ada","action":"remove user shop"}"#,
        r#""user":"ada","action":"switch access on"}"#,
        r#""user":"shop","action":"connect","refused":"only users of this cluster may connect"#,
        r#""user":"shop","action":"see the state of the cluster","refused":"user shop may not see or change the users"#,
        r#""user":"node-1","action":"set user eve to {\"roles\":[\"admin\"]}"}"#,
    ];
    let missing = |log: &str| expected.iter().copied().filter(|line| !log.contains(line)).collect::<Vec<_>>();
    let log = || (1..=3).map(read).collect::<String>();
    let found = eventually(TIMEOUT, || missing(&log()).is_empty().then_some(()));
    found.unwrap_or_else(|| panic!("{:?} are missing in {}", missing(&log()), log()));
}

#[test]
fn a_node_that_was_away_lets_nobody_in_by_permissions_that_are_gone() {
    let mut shape = shape(3);
    // The last command must reach the leader before that steps down, and must last until it has.
    shape.node_arguments.extend(["--election-ticks-min=80", "--election-ticks-max=120"].map(String::from));
    let mut secured = Secured::start_as(shape, place());
    secured.certificate("temp");
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access user temp --role admin");
    secured.allows("admin", "access on");
    secured.allows("temp", "put key 1");
    let leader = secured.cluster.leader(0);
    let away = (1..=3).find(|node| *node != leader).expect("there are three");
    secured.cluster.signal(away, Signal::KILL).expect("it runs");
    assert!(secured.cluster.wait_gone(away, TIMEOUT));
    secured.allows("admin", "access user temp --remove");
    secured.cluster.start_node(away).expect("it starts");
    // The node must refuse from the start, even through its HTTP server, which itself has full permissions.
    let mut seen = Vec::new();
    let refused = eventually(TIMEOUT, || {
        seen.extend(secured.curl_at(away as usize, "temp", "GET", "/kv/key", 5));
        seen.iter().any(|status| status == "403").then_some(())
    });
    refused.unwrap_or_else(|| panic!("{seen:?}"));
    assert!(!seen.iter().any(|status| status == "200"), "{seen:?}");
    secured.denies("temp", "get key", "only users of this cluster may connect");
    secured.cluster.serve();

    // A change that only a minority has may still commit, so it must not be reported as failed.
    let leader = secured.cluster.leader(0);
    let others: Vec<u64> = (1..=3).filter(|node| *node != leader).collect();
    others.iter().for_each(|node| secured.cluster.signal(*node, Signal::STOP).expect("it runs"));
    let (code, said) = secured.says("admin", "access user mallory --role admin --timeout-ms=6000");
    others.iter().for_each(|node| secured.cluster.signal(*node, Signal::CONT).expect("it runs"));
    assert_eq!(code, 5, "{said}");
    secured.cluster.serve();
}

#[test]
fn a_node_that_stops_or_crashes_right_after_a_change_has_stored_the_users() {
    let mut secured = Secured::start();
    secured.allows("admin", "access user admin --role admin");
    for round in 0..6 {
        let name = format!("user{round}");
        secured.allows("admin", &format!("access user {name} --role admin"));
        if round % 2 == 0 {
            secured.cluster.kill(3).expect("it runs");
        } else {
            stop(&mut secured.cluster, 3);
        }
        let stored = std::fs::read_to_string(secured.cluster.data_directory(3).join("access.json"));
        assert!(stored.is_ok_and(|text| text.contains(&name)), "{name}");

        secured.cluster.start_node(3).expect("it starts");
        secured.cluster.wait_until_serving(START_TIMEOUT).expect("it serves");
    }
}

#[test]
fn a_change_does_not_succeed_while_a_node_cannot_store_it() {
    let secured = Secured::start();
    secured.certificate("keeper");
    for command in ["user admin --role admin", "role keys --cluster access", "user keeper --role keys", "on"] {
        secured.allows("admin", &format!("access {command}"));
    }

    // No file can take the place of a directory.
    let file = secured.cluster.data_directory(3).join("access.json");
    std::fs::remove_file(&file).expect("it is stored");
    std::fs::create_dir(&file).expect("it is made");
    for user in ["admin", "keeper"] {
        let (code, said) = secured.says(user, &format!("access role of-{user} --read a --timeout-ms=4000"));
        assert!(code == 5 && said.contains("not yet in effect at node 3"), "{user}: {code} {said}");
    }

    std::fs::remove_dir(&file).expect("it is empty");
    secured.allows("keeper", "access role later --read a");
}

#[test]
fn a_change_does_not_succeed_while_a_node_that_answers_lacks_it() {
    let mut secured = Secured::start();
    for command in ["access user admin --role admin", "access user temp --role admin", "access on"] {
        secured.allows("admin", command);
    }

    // Nodes refuse a peer with other shared settings or another instance, and still it serves its clients.
    stop(&mut secured.cluster, 3);
    secured.allows("admin", "access user guest --role admin");
    let dead_ends = (1..=2).map(|node| format!("{}=127.0.0.1:{node}", secured.cluster.address(node)));
    let moved = format!("--moved={}", dead_ends.collect::<Vec<_>>().join(","));
    secured.cluster.add_arguments(3, &[&moved]).expect("it is a node");
    secured.cluster.start_node(3).expect("it starts");

    let (code, said) = secured.says("admin", "access user temp --remove --timeout-ms=6000");
    assert!(code == 5 && said.contains("not yet in effect at node 3"), "{code} {said}");

    // Node 3 has never heard of this user, and shows it no status.
    secured.certificate("late");
    assert_eq!(secured.says("admin", "access user late --role admin --timeout-ms=6000").0, 5);
    let (code, said) = secured.says("late", "access role reader --read a --timeout-ms=6000");
    let at_node_3 = format!("not yet in effect at {}", secured.cluster.address(3));
    assert!(code == 5 && said.contains(&at_node_3), "{code} {said}");
}

#[test]
fn a_node_without_memory_for_group_0_refuses_a_removed_user() {
    let mut secured = Secured::start();
    secured.certificate("temp");
    for command in ["access user admin --role admin", "access user temp --role admin", "access on"] {
        secured.allows("admin", command);
    }
    stop(&mut secured.cluster, 3);
    secured.cluster.add_arguments(3, &["--memory-bytes-max=32MiB"]).expect("it is a node");
    secured.cluster.start_node(3).expect("it starts");
    secured.allows("admin", "wait --healthy");
    secured.cluster.signal(3, Signal::STOP).expect("it runs");
    let batch = secured.certificates.join("batch");
    let puts: String = (0..48).map(|number| format!("k{number}\t{}\n", "x".repeat(900_000))).collect();
    std::fs::write(&batch, puts).expect("there is space");
    let is_written = || secured.says("admin", &format!("put-batch {}", batch.display())).0 == 0;
    assert!(eventually(2 * TIMEOUT, || is_written().then_some(())).is_some());
    secured.cluster.signal(3, Signal::CONT).expect("it runs");
    assert!(
        eventually(TIMEOUT, || secured.says("admin", "status").1.contains("has no memory").then_some(())).is_some()
    );
    secured.allows("admin", "access user temp --remove");
    for method in ["GET", "DELETE"] {
        assert_eq!(secured.curl_at(3, "temp", method, "/kv/k1", 1), ["403"]);
        assert_eq!(secured.curl_at(3, "admin", method, "/kv/k1", 1), ["200"]);
    }
}

pub(crate) fn halfway_through_a_change_of_shards_every_group_serves_the_present_users() {
    let mut secured = Secured::start_as(Shape { groups: 6, shards: 2, ..five_with_three_replicas() }, exclusive());
    secured.certificate("temp");
    for command in ["access user admin --role admin", "access user temp --role admin", "access on", "node shards 1"] {
        secured.allows("admin", command);
    }
    for node in [1, 2] {
        stop(&mut secured.cluster, node);
        secured.cluster.start_node(node).expect("it starts");
        secured.allows("admin", &format!("wait --healthy --node {}", node + 1));
    }
    for number in 0..24 {
        secured.allows("temp", &format!("put k{number} v"));
    }
    secured.allows("admin", "access user temp --remove");
    assert_eq!(secured.curl("temp", "GET", "/kv/k0"), "403");
}
