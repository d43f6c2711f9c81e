//! Recovers a new cluster from the surviving disks after a majority is lost for good, or from all disks after a stop.

use std::fs;
use std::net::TcpStream;
use std::path::Path;

use ringraft_net::slots::group_of_key;
use ringraft_tools::local_cluster::Shape;
use serde_json::Value;

use crate::backup::{Stopped, does, fails, listed};
use crate::client::Session;
use crate::harness::{SMALL_LOG, START_TIMEOUT, TestCluster, eventually, five_with_three_replicas, temp_dir};

const GROUPS: u32 = 6;
const SURVIVORS: [u64; 2] = [1, 3];

/// The cluster that loses its majority, and a directory for the recovery files.
struct Disaster {
    scratch: tempfile::TempDir,
    cluster: TestCluster,
}

impl Disaster {
    fn path(&self, name: &str) -> String {
        self.scratch.path().join(name).display().to_string()
    }

    fn data(&self, node: u64) -> String {
        self.cluster.data_directory(node).display().to_string()
    }

    /// Makes the recovery plan. Returns the groups that only lost nodes had.
    fn plan(&self) -> Vec<u32> {
        let reports = SURVIVORS.map(|node| self.path(&format!("{node}.report")));
        let plan = |more: &[&str]| {
            let to = self.path("plan");
            let (arguments, reports) = (["--lost=2,4,5", "--to", &to], reports.each_ref().map(String::as_str));
            [&["recover", "plan"], &reports[..], &arguments, more]
                .concat()
                .into_iter()
                .map(String::from)
                .collect::<Vec<_>>()
        };
        let run = |more: &[&str]| {
            let arguments = plan(more);
            fails(&arguments.iter().map(String::as_str).collect::<Vec<_>>())
        };
        let (code, said) = run(&[]);
        if code == 0 {
            return Vec::new();
        }
        let list = said.trim().rsplit_once("--without-group ").expect("it says what to add").1.to_owned();
        assert_eq!(run(&["--without-group", &list]).0, 0);
        list.split(',').map(|group| group.parse().expect("a group")).collect()
    }
}

#[test]
fn survivors_of_a_lost_majority_give_a_new_cluster() {
    let cluster = TestCluster::start(&Shape { groups: GROUPS, ..five_with_three_replicas() });
    let mut disaster = Disaster { scratch: temp_dir(), cluster };
    let endpoints = disaster.cluster.file().endpoints();
    let mut session = Session::without(&endpoints);
    (0..300).for_each(|number| session.put(&format!("k{number}"), &format!("value {number}")).expect("it serves"));
    does(&["wait", "--healthy", "--endpoints", &endpoints.join(",")]);
    let before = listed(&endpoints.join(","));
    let (code, said) = fails(&["recover", "inspect", &disaster.data(1), "--to", &disaster.path("none")]);
    assert!(code == 1 && said.contains("another process uses"), "it runs: {code} {said}");
    [2, 4, 5, 1, 3].into_iter().for_each(|node| disaster.cluster.kill(node).expect("it runs"));

    for node in SURVIVORS {
        let reported =
            does(&["recover", "inspect", &disaster.data(node), "--to", &disaster.path(&format!("{node}.report"))]);
        assert!(reported.contains(&format!("node {node} holds")), "{reported}");
    }
    let report = disaster.path("1.report");
    for (lost, said_of_it) in
        [("2,4", "there is no report of nodes 3, 5"), ("2,3,4,5,6", "node 6 is not a cluster member")]
    {
        let (code, said) = fails(&["recover", "plan", &report, "--lost", lost, "--to", &disaster.path("none")]);
        assert!(code == 1 && said.contains(said_of_it), "{code} {said}");
    }
    let as_windows_saves_it = |path: String| {
        let text = format!("\u{feff}{}", fs::read_to_string(&path).expect("a text").replace('\n', "\r\n"));
        fs::write(path, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).expect("a file");
    };
    as_windows_saves_it(report);
    let gone = disaster.plan();
    as_windows_saves_it(disaster.path("plan"));

    let backups = SURVIVORS.map(|node| disaster.path(&format!("{node}.backup")));
    for (node, backup) in SURVIVORS.iter().zip(&backups) {
        for again in ["", ".again"] {
            std::thread::sleep(std::time::Duration::from_secs(u64::from(!again.is_empty())));
            let to = format!("{backup}{again}");
            does(&["recover", "backup", &disaster.data(*node), "--plan", &disaster.path("plan"), "--to", &to]);
        }
        let head = |path: &str| fs::read(path).expect("a backup")[..4_096].to_vec();
        assert!(head(backup) == head(&format!("{backup}.again")), "a second export is not newer");
        assert!(does(&["backup", "verify", backup]).contains(" of 6 groups"), "each gives a part");
    }
    let started = disaster.cluster.start_node(1).is_ok() && disaster.cluster.wait_gone(1, START_TIMEOUT);
    let log = fs::read_to_string(disaster.cluster.log_path(1)).expect("it has a log");
    assert!(started && log.contains("must not start again"), "{log}");

    let new = disaster.path("new");
    let start = |backups: &[&str]| {
        let restore = backups.iter().flat_map(|backup| ["--restore", *backup]);
        let start = ["cluster", "start", "--dir", &new, "--nodes=1", "--groups=2"].into_iter().chain(restore);
        fails(&start.chain(["--", "--segment-bytes=32MiB", "--segment-pool=1"]).collect::<Vec<_>>())
    };
    for (backups, said_of_it) in [
        (vec![&*backups[0]], "the backup of node 3 is missing"),
        (vec![&*backups[0], &*backups[1], &*backups[0]], "in an earlier backup"),
    ] {
        let (code, said) = start(&backups);
        assert!(code == 1 && said.contains(said_of_it), "{code} {said}");
    }
    let (code, said) = start(&[&backups[1], &backups[0]]);
    let _stopped = Stopped(&new);
    assert_eq!(code, 0, "{said}");
    let file = fs::read_to_string(Path::new(&new).join("cluster.json")).expect("it is there");
    let file: Value = serde_json::from_str(&file).expect("JSON");
    let after = listed(file["nodes"][0]["addresses"][0].as_str().expect("an address"));
    let kept = before.into_iter().filter(|(key, _)| !gone.contains(&group_of_key(key.as_bytes(), GROUPS)));
    assert_eq!(
        after,
        kept.collect(),
        "every key of the groups that somebody has, with its version; groups {gone:?} are gone"
    );
}

#[test]
fn a_stopped_cluster_gives_every_write_and_its_changed_replication_factor_counts() {
    const NODES: [u64; 5] = [1, 2, 3, 4, 5];
    let cluster = TestCluster::start(&Shape { groups: 3, ..five_with_three_replicas() });
    let mut old = Disaster { scratch: temp_dir(), cluster };
    let endpoints = old.cluster.file().endpoints();
    let cluster_flag = format!("--endpoints={}", endpoints.join(","));
    does(&["wait", "--settled", &cluster_flag]);
    does(&["cluster", "replicas", "5", "--timeout-ms=60000", &cluster_flag]);
    does(&["wait", "--settled", &cluster_flag]);
    let mut session = Session::without(&endpoints);
    for number in 0..100 {
        session.put(&format!("k{number}"), &format!("value {number}")).expect("it serves");
    }
    let before = listed(&endpoints.join(","));

    let reports = NODES.map(|node| old.path(&format!("{node}.report")));
    for node in NODES {
        old.cluster.kill(node).expect("it runs");
    }
    for (node, report) in NODES.into_iter().zip(&reports) {
        does(&["recover", "inspect", &old.data(node), "--to", report]);
    }
    let reports = reports.each_ref().map(String::as_str);
    let plan = old.path("the plan");
    let make_plan = ["recover", "plan", "--to", &plan];

    // With the founding factor of three, some of these pairs would be the majority of a group.
    for (lost, left) in [("4,5", &reports[..3]), ("1,2", &reports[2..]), ("1,5", &reports[1..4])] {
        let (code, said) = fails(&[&make_plan[..], left, &["--lost", lost]].concat());
        assert!(code == 1 && said.contains("every group still has a majority"), "{lost}: {said}");
    }
    let (code, said) = fails(&[&make_plan[..], &reports[..4], &["--all-stopped"]].concat());
    assert!(code == 1 && said.contains("there is no report of node 5: --all-stopped needs"), "{said}");

    let of_all = [&make_plan[..], &reports, &["--all-stopped"]].concat();
    old.cluster.start_node(2).expect("a report changes nothing");
    eventually(START_TIMEOUT, || TcpStream::connect(old.cluster.address(2)).ok()).expect("it listens");
    let (code, said) = fails(&of_all);
    assert!(code == 1 && said.contains("the address of node 2"), "{said}");
    old.cluster.kill(2).expect("it runs");
    fs::remove_file(reports[1]).expect("a file");
    does(&["recover", "inspect", &old.data(2), "--to", reports[1]]);

    // The kernel takes a while to close the ports of a killed node.
    let is_silent = || TcpStream::connect(old.cluster.address(2)).is_err().then_some(());
    eventually(START_TIMEOUT, is_silent).expect("nothing listens");

    let said = does(&of_all);
    assert!(said.contains("3 groups, all complete"), "{said}");
    assert!(said.contains(&format!("--plan '{plan}' ")), "{said}");

    let new = old.path("new");
    let mut start = ["cluster", "start", "--dir", &new, "--nodes=1", "--groups=7"].map(String::from).to_vec();
    for node in NODES {
        let backup = old.path(&format!("{node}.backup"));
        does(&["recover", "backup", &old.data(node), "--plan", &plan, "--to", &backup]);
        start.push(format!("--restore={backup}"));
        assert!(old.cluster.start_node(node).is_ok() && old.cluster.wait_gone(node, START_TIMEOUT));
        assert!(fs::read_to_string(old.cluster.log_path(node)).expect("a log").contains("must not start again"));
    }

    let (code, said) = fails(&["cluster", "prepare", "--dir", &old.path("next"), "--open", "a=1", &start[6]]);
    assert!(code == 0 && said.contains("the backup of node 2 is missing"), "{said}");
    assert!(fs::read_to_string(old.path("next/node-1/node.toml")).expect("a file").contains("replication_factor = 5"));

    let _stopped = Stopped(&new);
    does(&start.iter().map(String::as_str).chain(["--"]).chain(SMALL_LOG).collect::<Vec<_>>());
    let file = fs::read_to_string(Path::new(&new).join("cluster.json")).expect("it is there");
    let file: Value = serde_json::from_str(&file).expect("JSON");
    assert_eq!(listed(file["nodes"][0]["addresses"][0].as_str().expect("an address")), before);
}
