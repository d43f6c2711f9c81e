//! Tests the steps in `tools/docs/profiling.md` that trace a slowdown to a function.

use std::fs;
use std::process::{Command, Stdio};

use ringraft_tools::ports;

use crate::harness::{SMALL_LOG, TestCluster, binary, exclusive, place, shape};
use crate::http::get;

const DOCUMENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/profiling.md");

/// The commands between the document's markers.
fn commands() -> Vec<String> {
    let text = fs::read_to_string(DOCUMENT).expect("the document");
    let block = text.split("<!-- test-begin -->").nth(1).and_then(|rest| rest.split("<!-- test-end -->").next());
    let lines = block.expect("the markers").lines().filter(|line| !line.is_empty() && !line.starts_with("```"));
    lines.map(String::from).collect()
}

pub(crate) fn the_steps_of_a_put_add_up_to_its_latency() {
    let _one = exclusive();
    let run = ["bench", "--rate", "500", "--warmup", "200ms", "--duration", "2s", "--json", "--"];
    let output = Command::new(binary()).args(run).args(SMALL_LOG).output().expect("it runs");
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("a report");
    assert!(output.status.success(), "{report}");
    let steps = &report["steps"];
    assert_eq!(steps["writes"], report["operations"], "every put is known: {steps}");
    for class in ["median", "slowest"] {
        let mean_us = steps[class]["mean_us"].as_f64().expect("a number");
        let times = steps[class]["steps"].as_array().expect("steps").iter().map(|step| step["mean_us"].as_f64());
        let times: Vec<f64> = times.collect::<Option<_>>().expect("numbers");
        assert!((times.iter().sum::<f64>() / mean_us - 1.0).abs() < 0.001, "{steps}");
        assert!(times.iter().all(|us| *us > -1.0), "nothing ends before it begins: {steps}");
        // The same puts as in the histogram, whose values are rounded.
        let percentile = |name: &str| report["latency_us"][name].as_f64().expect("a number");
        let is_among_them = match class {
            "median" => mean_us < 1.01 * percentile("p90"),
            _ => mean_us > 0.99 * percentile("p99") && mean_us < 1.01 * percentile("max"),
        };
        assert!(is_among_them, "{class}: {report}");
    }
}

#[test]
fn a_secured_cluster_can_be_loaded() {
    let _one = place();
    let run = ["bench", "--secure", "--nodes=1", "--rate=200", "--warmup=0s", "--duration=500ms"];
    let output = Command::new(binary()).args(run).output().expect("it runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
#[ignore = "it takes two minutes: bash .ci/run ignored"]
fn each_kind_of_background_work_gets_a_row() {
    let _one = exclusive();
    let run =
        ["bench", "--background", "--json", "--secure", "--keys=2000", "--groups=2", "--rate=200", "--timeout=1m"];
    let output = Command::new(binary()).args(run).args(["--", "--snapshot-log-bytes=4MiB"]).output().expect("it runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("a report");
    let phases = report["phases"].as_array().expect("rows");
    assert_eq!(phases.iter().filter(|row| row["errors"] == 0 && row["operations"] != 0).count(), 8, "{report}");
}

#[test]
fn a_sweep_shows_an_earlier_build_beside_this_one() {
    let _one = place();
    let sweep = |load: &[&str]| {
        let mut command = Command::new(binary());
        command.args(["bench", "sweep", "--json", "--rates=200", "--before"]).arg(binary());
        command.arg("--").args(load).output().expect("it runs")
    };
    let output = sweep(&["--nodes=1", "--warmup=0s", "--duration=500ms"]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let systems = &report["points"][0]["systems"];
    assert_eq!([&systems[0]["target"], &systems[1]["target"]], ["ringraft", "ringraft, before"]);
    let refused = sweep(&["--endpoints", "127.0.0.1:1"]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("leave out --endpoints"));
}

#[test]
fn a_running_node_gives_profiles() {
    let mut cluster = TestCluster::prepare(&shape(1));
    let address = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
    cluster.add_arguments(1, &[&format!("--pprof-address={address}")]).expect("a node");
    cluster.start().expect("it starts");
    cluster.serve();
    let load = [
        "bench",
        "--rate=1000",
        "--value-size=4000",
        "--warmup=0s",
        "--duration=5s",
        "--endpoints",
        &cluster.address(1),
    ];
    let mut load = Command::new(binary()).args(load).stdout(Stdio::null()).spawn().expect("a load");
    assert_eq!(get(&address, "/debug/pprof/profile?seconds=61").status, 400);
    let reply = get(&address, "/debug/pprof/profile?seconds=1");
    if may_poll() {
        assert_eq!(reply.status, 200);
        let text = String::from_utf8_lossy(&reply.body);
        assert!(text.contains("shard-0") && text.contains("nanoseconds"), "threads and units have names");
    } else {
        assert_eq!(reply.status, 503, "it says what is missing");
        assert!(String::from_utf8_lossy(&reply.body).contains("perf"));
    }
    assert!(load.wait().expect("it ends").success(), "the node went on serving");
    assert_eq!(get(&address, "/debug/pprof/heap?seconds=1").status, 400, "there are no differences of heap profiles");
    let reply = get(&address, "/debug/pprof/heap?gc=1");
    let text = String::from_utf8_lossy(&reply.body);
    assert!(reply.status == 200 && text.contains("inuse_space") && text.contains("ringraft_wal::"), "{text}");
}

/// Whether `perf` is installed and may profile the kernel.
fn may_poll() -> bool {
    let look = ["record", "-q", "-e", "cs:k", "-o", "/dev/null", "--", "true"];
    Command::new("perf").args(look).output().is_ok_and(|perf| perf.status.success())
}

#[test]
#[ignore = "needs perf with a DWARF unwinder, and the right to profile the kernel"]
fn time_in_send_and_recv_is_attributed_to_callers() {
    let _one = exclusive();
    let dir = tempfile::tempdir().expect("a directory");
    let run = ["profile", "--duration", "4s", "--", "--closed", "--clients", "4", "--warmup", "200ms"];
    let output = Command::new(binary()).args(run).current_dir(dir.path()).output().expect("it runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let stacks = fs::read_to_string(dir.path().join("profile/on-cpu.folded")).expect("the stacks");
    let (mut all, mut attributed) = (0, 0);
    for line in stacks.lines().filter(|line| ["__sys_sendto", "__sys_recvfrom"].iter().any(|name| line.contains(name)))
    {
        let samples: u64 = line.rsplit(' ').next().and_then(|word| word.parse().ok()).expect("a weight");
        all += samples;
        attributed += if line.contains("ringraft_net::connection") { samples } else { 0 };
    }
    assert!(attributed * 2 > all, "{attributed} of {all} samples");
}

#[test]
#[ignore = "needs perf, and the right to profile the kernel"]
fn the_way_of_the_document_ends_at_functions() {
    let _one = exclusive();
    let dir = tempfile::tempdir().expect("a directory");
    let commands = commands().try_into();
    let [load, compared, before, now]: [String; 4] = commands.expect("four commands");
    assert!(load.starts_with("load="), "{load}");
    let run = |way: &String, load: &str| {
        let mut shell = Command::new("bash");
        shell.args(["-c", way]).env("load", load);
        shell.env("before", binary()).env("now", binary()).current_dir(dir.path());
        let output = shell.output().expect("bash runs");
        let text = [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
        (output.status.code(), text.concat())
    };
    // All rounds would take a minute, so check only that it reaches the first.
    let (code, text) = run(&compared, "--no-such-flag");
    assert!(code == Some(1) && text.contains("round 1") && text.contains("--no-such-flag"), "{code:?}: {text}");
    // Too short for three busy shards to give the 1,000 samples that need no warning.
    let load = "--rate 300 --warmup 200ms --duration 300ms";
    let (code, text) = run(&before, load);
    assert!(code == Some(0) && text.contains("own time") && text.contains("(leader)"), "{code:?}: {text}");
    assert!(!text.contains("of the stacks are whole"), "{text}");
    let (code, text) = run(&now, load);
    assert!(code == Some(0) && text.contains("us per operation"), "{code:?}: {text}");
    assert!(text.contains("the recording has only") && text.contains("the baseline has only"), "{text}");
    for file in ["on-cpu.svg", "off-cpu.svg", "difference.svg"] {
        let graph = fs::read_to_string(dir.path().join("profile-now").join(file)).expect(file);
        assert!(graph.contains("shard-0"), "{file}");
    }
}
