//! What a node reports to those who look after it: a load balancer, the journal, Prometheus, and an operator at a shell.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Command, Stdio};

use ringraft_tools::local_cluster::Shape;
use ringraft_tools::ports;
use rustix::process::Signal;

use crate::backup::{does, fails};
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, ringraft, shape, temp_dir, text};
use crate::http::{self, http};
use crate::machines::{LoneNode, configure};

/// Runs a new node whose log goes to a file, which it takes for the journal if `is_journal`.
fn logging(config: &str, more: &[&str], log: &Path, is_journal: bool) -> LoneNode {
    let file = File::create(log).expect("a file");
    let found = file.metadata().expect("it is there");
    let mut command = Command::new(binary());
    command.args(["node", "--init", "--stop-on-stdin-end", "--config", config]).args(more).stdin(Stdio::piped());
    command.env("JOURNAL_STREAM", format!("{}:{}", found.dev(), found.ino() + u64::from(!is_journal)));
    LoneNode(command.stderr(file).spawn().expect("it runs"))
}

/// Waits for a line with this text.
#[track_caller]
fn line_with(log: &Path, part: &str) -> String {
    let all = || fs::read_to_string(log).unwrap_or_default();
    let line = eventually(START_TIMEOUT, || all().lines().find(|line| line.contains(part)).map(String::from));
    line.unwrap_or_else(|| panic!("{part:?} is not in\n{}", all()))
}

/// The sum of a metric over these nodes.
fn metric(cluster: &TestCluster, nodes: &[u64], name: &str) -> f64 {
    let of = |node: &u64| {
        let metrics = http::get(&http(cluster, *node), "/metrics").text();
        metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse::<f64>().ok()).expect(name)
    };
    nodes.iter().map(of).sum()
}

#[test]
fn a_stopping_node_is_not_ready_but_serves_until_its_delay_is_over() {
    let mut delayed = shape(1);
    delayed.node_arguments.push(String::from("--stop-delay-ms=8000"));
    let mut cluster = http::cluster(&delayed);
    let address = http(&cluster, 1);
    let says =
        |part: &str| eventually(START_TIMEOUT, || http::get(&address, "/readyz").text().contains(part).then_some(()));
    says("\"ok\"").expect("it is ready");
    cluster.signal(1, Signal::TERM).expect("it runs");
    says("this node is stopping").expect("it is not ready");
    http::send(&address, "PUT /kv/late", &serde_json::json!({ "value": "1" })).ok();
    let wait = ["wait", "--healthy", "--timeout-ms=500", "--endpoints", &cluster.address(1)];
    eventually(START_TIMEOUT, || fails(&wait).1.contains("node 1 is stopping").then_some(()))
        .expect("it is not counted on");
    cluster.free_places();
    assert!(cluster.wait_gone(1, START_TIMEOUT) && cluster.exit_status(1).is_some_and(|status| status.success()));
}

#[test]
fn a_setting_that_can_never_change_is_not_said_to_need_a_restart() {
    let (_place, dir) = (place(), temp_dir());
    let (config, address) = configure(dir.path(), &dir.path().join("data"), "");
    assert_eq!(does(&["config", "check", &config]), "valid\n");
    let log = dir.path().join("log");
    let _node = logging(&config, &[], &log, true);
    does(&["wait", "--healthy", "--endpoints", &address, "--timeout-ms=60000"]);
    assert_eq!(does(&["config", "check", &config]), "valid\n");
    let good = fs::read_to_string(&config).expect("a file");
    for (changed, cause) in [
        (format!("{good}shards = 2\n"), "shards = `1`"),
        (good.replace("id = 1", "id = 2").replace("'1=", "'2="), "nodes = `1`"),
        (format!("{good}wal_dir = '/no/such/disk'\n"), "holds no node"),
    ] {
        fs::write(&config, changed).expect("a file");
        let checked = ringraft(&["config", "check", &config]);
        let warned = String::from_utf8_lossy(&checked.stderr);
        assert!(checked.status.code() == Some(1) && text(&checked).is_empty() && warned.contains(cause), "{checked:?}");
        assert_eq!(ringraft(&["config", "show", "--config", &config]).status.code(), Some(1));

        let reloaded = ringraft(&["config", "reload", "--endpoints", &address]);
        let said = text(&reloaded);
        assert_eq!(reloaded.status.code(), Some(1), "{said}");
        assert!(
            said.contains("WARNING: do not restart") && said.contains(cause) && !said.contains("restart: shards"),
            "{said}"
        );
    }
    assert!(line_with(&log, "do not restart").starts_with("<4>") && line_with(&log, " INFO ").starts_with("<6>"));
}

#[test]
fn nodes_name_the_shared_settings_in_which_they_differ() {
    let (_place, dir) = (place(), temp_dir());
    let port = ports::free_run(2).expect("ports");
    let peers = format!("--peers=1=127.0.0.1:{port},2=127.0.0.1:{}", port + 1);
    let (config, _) = configure(dir.path(), dir.path(), "");
    let log = |id: u64| dir.path().join(format!("log-{id}"));
    let _nodes = [1, 2].map(|id| {
        let data = format!("--data-dir={}/data-{id}", dir.path().display());
        logging(&config, &[&peers, &data, &format!("--id={id}"), &format!("--groups={}", id + 3)], &log(id), false)
    });
    line_with(&log(1), "must share differ: groups = 4 here, but 5 there");
    let line = line_with(&log(2), "must share differ: groups = 5 here, but 4 there");
    assert!(!line.starts_with('<'), "the variable is that of another stream: {line}");
}

#[test]
fn status_through_a_tunnel_advises_no_move() {
    let (_place, dir) = (place(), temp_dir());
    let tunnel = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
    let (config, _) = configure(dir.path(), &dir.path().join("data"), &format!("listen = '{tunnel}'\n"));
    let _node = logging(&config, &[], &dir.path().join("log"), false);
    let status = || Some(fails(&["status", "--endpoints", &tunnel]).1).filter(|said| said.contains("node 1 answers"));
    let said = eventually(START_TIMEOUT, status).expect("it answers");
    assert!(said.contains("tunnel") && !said.contains("node move"), "{said}");
}

#[test]
fn a_backup_of_four_nodes_reports_no_failure_and_shows_in_the_metrics() {
    let cluster = http::cluster(&Shape { groups: 8, ..shape(4) });
    let time = || metric(&cluster, &[1, 2, 3, 4], "ringraft_backup_time_seconds");
    let (dir, endpoints) = (temp_dir(), cluster.file().endpoints().join(","));
    does(&["wait", "--settled", "--endpoints", &endpoints, "--timeout-ms=60000"]);
    assert_eq!(time(), 0.0);
    let (code, said) = fails(&["backup", "--to", &dir.path().join("b").to_string_lossy(), "--endpoints", &endpoints]);
    assert!(code == 0 && !said.contains("replica"), "{said}");
    let time =
        eventually(START_TIMEOUT, || Some(time()).filter(|time| *time > 0.0)).expect("one node has sent its end");
    assert!((1.7e9..3.4e9).contains(&time), "{time}");
}

#[test]
fn a_handover_is_no_unplanned_election_and_a_crash_is() {
    let mut cluster = http::cluster(&shape(3));
    let counts = |cluster: &TestCluster, nodes: &[u64]| {
        let all = metric(cluster, nodes, "ringraft_elections_total");
        (all, all - metric(cluster, nodes, "ringraft_unplanned_elections_total"))
    };
    let next = cluster.leader(0) % 3 + 1;
    http::lead(&cluster, next, 0);
    let has_planned = || (counts(&cluster, &[next]).1 >= 1.0).then_some(());
    eventually(START_TIMEOUT, has_planned).expect("the handover counts among all elections only");
    let others: Vec<u64> = (1..=3).filter(|node| *node != next).collect();
    let unplanned = |cluster: &TestCluster| metric(cluster, &others, "ringraft_unplanned_elections_total");
    let before = unplanned(&cluster);
    cluster.kill(next).expect("it ends");
    eventually(START_TIMEOUT, || (unplanned(&cluster) > before).then_some(())).expect("the crash counts");
}
