//! `ringraft bench` against a real cluster: its check, its events and steps, and its conditions.

use std::io::{BufRead as _, BufReader, Lines};
use std::process::{Child, ChildStderr, Command, Stdio};
use std::thread;
use std::time::Duration;

use ringraft_bench::FailCondition;
use ringraft_tools::local_cluster::Shape;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::harness::{TestCluster, binary, ringraft, shape, temp_dir, text};

/// A generator that runs until it is stopped, or for five minutes.
struct Generator(Child, Lines<BufReader<ChildStderr>>);

impl Generator {
    fn start(cluster: &TestCluster, words: &str) -> Self {
        let mut command = Command::new(binary());
        command.args(["bench", "--json", "--progress", "--warmup=0s", "--duration=5m", "--timeout=1m", "--endpoints"]);
        command.arg(cluster.file().endpoints().join(",")).args(words.split(' '));
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
        let lines = BufReader::new(child.stderr.take().expect("a pipe")).lines();
        Self(child, lines)
    }

    /// Waits until so many more seconds of the window had answers.
    fn await_seconds(&mut self, seconds: usize) {
        let answered =
            self.1.by_ref().map_while(Result::ok).filter(|line| line.contains(" s ") && line.contains("p99"));
        assert_eq!(answered.take(seconds).count(), seconds, "the generator has ended");
    }

    fn stop(self) -> Value {
        kill_process(Pid::from_child(&self.0), Signal::INT).expect("it runs");
        let said: Vec<String> = self.1.map_while(Result::ok).collect();
        serde_json::from_slice(&self.0.wait_with_output().expect("it ends").stdout)
            .unwrap_or_else(|_| panic!("{said:?}"))
    }
}

fn events<'a>(report: &'a Value, kind: &str) -> Vec<&'a Value> {
    report["events"].as_array().expect("a list").iter().filter(|event| event["kind"] == kind).collect()
}

#[test]
fn the_answers_are_linearizable_over_three_killed_leaders() {
    let mut cluster = TestCluster::start(&shape(3));
    let mut generator = Generator::start(&cluster, "--verify --workload=f --keys=50 --rate=300 --threads=2");
    for _ in 0..3 {
        generator.await_seconds(2);
        let leader = cluster.leader(0);
        cluster.kill(leader).expect("it runs");
        cluster.wait_for_new_leader(leader);
        cluster.start_node(leader).expect("it starts");
        cluster.serve();
    }
    generator.await_seconds(2);
    let report = generator.stop();
    assert_eq!((&report["verification"]["linearizable"], &report["errors"]), (&true.into(), &0.into()), "{report}");
    assert!(report["verification"]["operations"].as_u64() > report["operations"].as_u64(), "{report}");
    let of_nodes = |kind| events(&report, kind).iter().any(|event| event["node"].is_u64());
    assert!(of_nodes("election") && of_nodes("silent_node"), "{report}");
}

pub(crate) fn an_early_pause_is_an_event_and_explains_the_tail() {
    let mut cluster = TestCluster::start_alone(&shape(1));
    let mut generator = Generator::start(&cluster, "--rate=2000");
    generator.await_seconds(1);
    cluster.signal(1, Signal::STOP).expect("it runs");
    thread::sleep(Duration::from_millis(300));
    cluster.signal(1, Signal::CONT).expect("it runs");
    generator.await_seconds(8);
    let report = generator.stop();
    assert!(!events(&report, "silent_node").is_empty(), "{report}");
    let figure =
        |path: &str| report.pointer(path).and_then(Value::as_f64).unwrap_or_else(|| panic!("{path}: {report}"));
    assert_eq!(figure("/steps/writes"), figure("/operations"));
    assert!(figure("/steps/slowest/mean_us") >= 0.95 * figure("/latency_us/p99"), "{report}");
    assert!(figure("/per_node/0/log_flushes_per_op") > 0.0 && figure("/per_node/0/cpu_us_per_op") > 0.0);
    let mut paths = Vec::new();
    figures_of(&report, "", &mut paths);
    let facts = ["run.", "host.", "events.", "stalls_s.", "causes."];
    for path in paths.iter().filter(|path| !facts.iter().any(|fact| path.starts_with(fact))) {
        assert!(["0.5", "1s"].iter().any(|bound| format!("{path}>{bound}").parse::<FailCondition>().is_ok()), "{path}");
    }
}

/// Collects the paths of all numbers.
fn figures_of(value: &Value, path: &str, paths: &mut Vec<String>) {
    match value {
        Value::Number(_) => paths.push(path.trim_end_matches('.').to_owned()),
        Value::Array(items) => items.iter().for_each(|item| figures_of(item, &format!("{path}0."), paths)),
        Value::Object(fields) => {
            fields.iter().for_each(|field| figures_of(field.1, &format!("{path}{}.", field.0), paths));
        }
        _ => {}
    }
}

#[test]
fn each_workload_reports_its_kinds_and_leaves_no_keys() {
    let cluster = TestCluster::start(&Shape { groups: 3, ..shape(1) });
    let address = cluster.address(1);
    let short =
        ["bench", "--closed", "--clients=8", "--operations=400", "--warmup=0s", "--keys=20", "--endpoints", &address];
    for (workload, kinds) in [("d", &["get", "insert"][..]), ("e", &["scan", "insert"]), ("cas", &["compare_and_set"])]
    {
        let output = ringraft(&[&short[..], &["--json", "--verify", "--threads=2", "--workload", workload]].concat());
        assert_eq!(output.status.code(), Some(0), "{}", text(&output));
        let report: Value = serde_json::from_slice(&output.stdout).expect("a report");
        let samples: Option<u64> = kinds.iter().map(|kind| report[kind]["latency_us"]["samples"].as_u64()).sum();
        assert_eq!((samples, report["value_bytes"].as_u64()), (Some(400), Some(1_000)), "{report}");
        assert_eq!(report["conflicts"].as_u64() > Some(0), workload == "cas", "{report}");
    }
    let listed = ringraft(&["list", "--endpoints", &address]);
    assert!(listed.status.success() && listed.stdout.is_empty(), "{}", text(&listed));
    for (condition, code) in
        [("p99>1h", 0), ("p99>1us", 1), ("get.p99>1h", 1), ("p98.5>1us", 1), ("error_rate>1%", 0), ("p101>1h", 2)]
    {
        let output = ringraft(&[&short[..], &["--fail-if", condition]].concat());
        assert_eq!(output.status.code(), Some(code), "{condition}: {}", text(&output));
        let last = String::from_utf8_lossy(&output.stdout).lines().last().map(str::to_owned);
        assert_eq!(last.is_some_and(|last| last.contains("ops/s in a closed loop")), code != 2);
    }
}

#[test]
fn a_workload_file_gives_the_load_however_it_was_saved_and_a_temporary_cluster_is_named() {
    let (cluster, dir) = (TestCluster::start(&shape(1)), temp_dir());
    let (address, file) = (cluster.address(1), dir.path().join("workload"));
    let properties = "\u{feff}recordcount=30\r\noperationcount=200\r\nthreadcount=4\r\nfieldcount=2\r\nreadproportion=1\r\n\
                      updateproportion=0\r\nscanproportion=1\r\ninsertproportion=1\r\nreadmodifywriteproportion=1\r\ntable=t";
    std::fs::write(&file, properties.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).expect("a file");
    let run = |cluster_flags: &[&str]| {
        let mut command = Command::new(binary());
        command.args(["bench", "--json", "--verify", "--warmup=0s", "--workload"]).arg(&file).args(cluster_flags);
        let output = command.env("RINGRAFT_ENDPOINTS", &address).output().expect("it runs");
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{said}");
        (serde_json::from_slice::<Value>(&output.stdout).expect("a report"), said)
    };
    let (report, said) = run(&["--endpoints", &address]);
    assert!(said.contains("ignored properties: table") && !said.contains("temporary"), "{said}");
    let figures = ["/operations", "/run/keys", "/value_bytes", "/clients"].map(|path| report.pointer(path)?.as_u64());
    assert_eq!(figures, [200, 30, 200, 4].map(Some), "{report}");
    assert!(["get", "scan", "insert", "read_modify_write"].iter().all(|kind| report[kind].is_object()), "{report}");
    let (report, said) = run(&["--nodes=1", "--keys=7"]);
    assert!(said.contains("temporary cluster, not that of RINGRAFT_ENDPOINTS"), "{said}");
    assert!(report["run"]["keys"] == 7 && report["warnings"].to_string().contains("RINGRAFT_ENDPOINTS"), "{report}");
}

#[test]
fn commands_take_turns_and_a_missing_figure_is_named() {
    let output = ringraft(&[
        "bench",
        "turns",
        "--json",
        "--figure=a.b",
        r#"echo '{"a": {"b": 2}}'"#,
        r#"echo '{"a": {"b": 5}}'"#,
    ]);
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert_eq!(report["figures"]["a.b"][1]["over"][0]["ratio"], 2.5, "{report}");
    assert_eq!(report["reports"][1].as_array().map(Vec::len), Some(6));
    let output = ringraft(&["bench", "turns", "echo {}"]);
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("no number at achieved_ops_s")
    );
}

#[test]
fn turns_are_drawn_over_the_number_that_differs() {
    let dir = temp_dir();
    let output = dir.path().to_str().expect("UTF-8");
    let commands = [r#"echo '{"achieved_ops_s": 2}'"#, r#"echo '{"achieved_ops_s": 5}'"#];
    let draw = |over| ringraft(&[&["bench", "turns", "--over", over, "--output", output][..], &commands].concat());

    let refused = draw("shards=1,2,4");
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(refused.status.code() == Some(2) && said.contains("one for each"), "{said}");

    let drawn = draw("shards=1,2");
    assert!(drawn.status.success(), "{drawn:?}");
    let picture = std::fs::read_to_string(dir.path().join("achieved_ops_s.svg")).expect("a picture");
    assert!(picture.contains("operations per second, by shards"), "{picture}");

    assert!(String::from_utf8_lossy(&draw("shards=1,2").stderr).contains("exists already"));
}

#[test]
fn a_closed_loop_fits_the_shards_unless_its_flags_are_given() {
    let cluster = TestCluster::start(&Shape { groups: 3, shards: 3, ..shape(1) });
    let address = cluster.address(1);
    let run = |words: &str| {
        let line =
            format!("bench --json --closed --operations=900 --warmup=0s --keys=900 --endpoints {address} {words}");
        let output = ringraft(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(output.status.code(), Some(0), "{words}: {output:?}");
        serde_json::from_slice::<Value>(&output.stdout).expect("a report")
    };

    // The threads depend on this machine, but up to three of them need no more clients or connections.
    for words in ["--verify", "--protocol=redis"] {
        let report = run(words);
        assert!(report["clients"] == 3 * 256 && report["connections"] == 3 * 3, "{words}: {report}");
        assert!(report["nodes"] == 1 && report["unused_cores"].is_null(), "{words}: {report}");
    }

    let report = run("--clients=256 --connections=8 --threads=2");
    assert!(report["clients"] == 256 && report["connections"] == 3 * 8, "{report}");
    assert_eq!(report["generator"]["threads"], 2);
}
