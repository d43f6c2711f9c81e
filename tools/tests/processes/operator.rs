//! Operator commands on a running cluster: batches, the shell, the dashboard, configuration reloads.

use std::fs;
use std::io::Write;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use ringraft_tools::local_cluster::Shape;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::harness::{TestCluster, binary, eventually, ringraft, shape, temp_dir, text};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Runs the binary with this standard input.
pub(crate) fn fed(arguments: &[&str], input: &str) -> Output {
    let mut command = Command::new(binary());
    command.args(arguments).env_remove("RINGRAFT_ENDPOINTS");
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    child.stdin.take().expect("a pipe").write_all(input.as_bytes()).expect("it reads");
    child.wait_with_output().expect("its output")
}

#[track_caller]
fn expect(output: &Output, code: i32) -> String {
    let said = format!("{}{}", text(output), String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{said}");
    text(output)
}

#[track_caller]
fn json_of(output: &Output, code: i32) -> Value {
    let text = expect(output, code);
    serde_json::from_str(text.lines().last().unwrap_or_default()).unwrap_or_else(|error| panic!("{error}: {text}"))
}

#[track_caller]
fn json_of_all(output: &Output, code: i32) -> Value {
    let text = expect(output, code);
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

#[test]
fn many_keys_a_shell_and_a_dashboard() {
    let cluster = TestCluster::start(&shape(3));
    let addresses = cluster.addresses_without(&[]).join(",");
    batches(&addresses);
    exports_are_imports(&addresses);
    shell(&addresses);
    dashboard(&addresses);
}

fn batches(addresses: &str) {
    let pairs: String = (0..500).map(|number| format!("key-{number}=value {number}\n")).collect();
    let put = json_of(&fed(&["put-batch", "--addr", addresses, "--json"], &pairs), 0);
    assert_eq!((&put["done"], &put["failed"]), (&Value::from(500), &Value::from(0)), "{put}");
    let dir = temp_dir();
    let file = dir.path().join("keys.txt");
    fs::write(&file, "key-0\nkey-499\nno-such-key\n").expect("a file");
    let file = file.to_string_lossy();
    let mut lines: Vec<String> =
        expect(&ringraft(&["get-batch", "--addr", addresses, &file]), 3).lines().map(String::from).collect();
    lines.sort();
    assert_eq!(lines, ["key-0\tvalue 0", "key-499\tvalue 499"]);
    let same = "one=1\none=2\none=3\n".repeat(50);
    expect(&fed(&["put-batch", "--addr", addresses], &same), 0);
    assert_eq!(expect(&ringraft(&["get", "--addr", addresses, "one"]), 0), "3", "the last line of a key counts");
    let output = fed(&["put-batch", "--addr", addresses, "--json"], "good=1\nbad\nnever=1\n");
    assert_eq!(json_of(&output, 1)["done"], 1);
    assert!(String::from_utf8_lossy(&output.stderr).contains("line 2: there is no `=`"));
    expect(&ringraft(&["get", "--addr", addresses, "never"]), 3);
    let deleted = json_of(&fed(&["delete-batch", "--addr", addresses, "--format", "pairs", "--json"], &pairs), 0);
    assert_eq!((&deleted["done"], &deleted["missing"]), (&Value::from(500), &Value::from(0)), "{deleted}");
    let deleted = json_of(&fed(&["delete-batch", "--addr", addresses, "--format", "pairs", "--json"], &pairs), 3);
    assert_eq!(deleted["missing"], 500, "{deleted}");
}

/// `put-batch` can import the output of `list` and `get-batch`, for any bytes.
fn exports_are_imports(addresses: &str) {
    let to = |command: &'static str| [command, "--addr", addresses];
    expect(&fed(&to("put-batch"), "{user:7}name=ada\n"), 0);
    assert_eq!(expect(&ringraft(&[&to("get")[..], &["{user:7}name"]].concat()), 0), "ada");
    let odd = r#"{"key":"two lines\n\r","value":"a\nb=c\nd\te\r"}
{"key_hex":"00ff7b","value_hex":"fffe0d"}
{"key":"{\"key\":\"x\"}","value":"{\"value\":1}"}
{"key":"a tab\t=","value":""}
"#;
    expect(&fed(&to("put-batch"), odd), 0);
    let all = || -> Value {
        let listed = expect(&ringraft(&[&to("list")[..], &["--limit", "0", "--json"]].concat()), 0);
        let mut listed: Value = serde_json::from_str(&listed).expect("JSON");
        let keys = listed["keys"].as_array_mut().expect("a list").iter_mut();
        keys.map(|item| item.as_object_mut().and_then(|item| item.remove("version")).map(|_| item.take())).collect()
    };
    let before = all();
    assert!(before.as_array().is_some_and(|keys| keys.len() >= 5), "{before}");
    let keys = expect(&ringraft(&[&to("list")[..], &["--limit", "0", "--keys-only"]].concat()), 0);
    let exports = [
        expect(&ringraft(&[&to("list")[..], &["--limit", "0"]].concat()), 0),
        expect(&fed(&to("get-batch"), &keys), 0),
        expect(&fed(&[&to("get-batch")[..], &["--json"]].concat(), &format!("{keys}no such key\n")), 3),
    ];
    for export in exports {
        expect(&fed(&to("delete-batch"), &keys), 0);
        assert_eq!(all(), serde_json::json!([]));
        expect(&fed(&to("put-batch"), &export), 0);
        assert_eq!(all(), before, "{export}");
    }
}

fn shell(addresses: &str) {
    let script =
        "# a comment\nset greeting hello world\nget greeting\nget nothing\ndelete greeting\nstatus\nhelp get\n";
    let output = fed(&["shell", "--addr", addresses], script);
    let said = expect(&output, 3);
    assert!(said.starts_with("OK\nhello world\nnot found\nOK\n"), "{said}");
    assert!(said.contains("leader") && said.contains("get <key>"), "{said}");
    let output = fed(&["shell", "--addr", addresses, "--json"], "set a 1\nget a\nfrobnicate\nexit\nset b 2\n");
    let lines: Vec<Value> =
        expect(&output, 1).lines().map(|line| serde_json::from_str(line).expect("JSON lines")).collect();
    assert_eq!(lines.len(), 3, "nothing behind exit: {lines:?}");
    assert_eq!((&lines[0]["replaced"], &lines[1]["value"]), (&Value::from(false), &Value::from("1")));
    assert!(lines[2]["error"].as_str().is_some_and(|error| error.contains("frobnicate")), "{lines:?}");
    let refused = fed(&["shell", "--addr", addresses], "clean\n");
    expect(&refused, 1);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("clean --yes"), "a pipe cannot be asked");
    assert_eq!(expect(&ringraft(&["get", "--addr", addresses, "a"]), 0), "1");
    let removed = fed(&["shell", "--addr", addresses], "set b 2\nclean --yes\nget a\n");
    assert!(expect(&removed, 3).contains("key(s) are removed\nnot found"), "{removed:?}");
    let unknown = fed(&["shell", "--addr", addresses], "remove-server 77\n");
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("77"), "{unknown:?}");
    expect(&unknown, 1);
}

fn dashboard(addresses: &str) {
    let frame = expect(&ringraft(&["dashboard", "--addr", addresses, "--once", "--interval-ms", "200"]), 0);
    assert!(frame.contains("3 node(s), 1 group(s)") && frame.contains(":L"), "{frame}");
    let status = expect(&ringraft(&["admin", "--addr", addresses, "--once", "--json"]), 0);
    let status: Value = serde_json::from_str(&status).expect("JSON");
    assert_eq!(status["shards"].as_array().map(Vec::len), Some(3));
}

#[test]
fn a_configuration_is_read_again() {
    let mut cluster = TestCluster::prepare(&shape(1));
    let dir = temp_dir();
    let file = dir.path().join("node.yaml");
    let write = |text: &str| fs::write(&file, text).expect("a file");
    write("snapshot_log_entries: 1000\nlog_level: info\n");
    let config = format!("--config={}", file.display());
    cluster.add_arguments(1, &[config.as_str()]).expect("a node");
    cluster.start().expect("it starts");
    cluster.serve();
    let address = cluster.address(1);
    let reload = |code| json_of(&ringraft(&["config", "reload", "--addr", &address, "--json"]), code)[0].clone();
    let none: [&str; 0] = [];
    assert_eq!(
        (&reload(0)["changed"], &reload(0)["needs_restart"]),
        (&Value::from(&none[..]), &Value::from(&none[..]))
    );
    write("snapshot_log_entries: 16\nlog_level: debug\ntick_ms: 50\nelection_ticks_max: 80\n");
    let changed = reload(0);
    assert_eq!(changed["changed"], serde_json::json!(["log_level = debug", "snapshot_log_entries = 16"]), "{changed}");
    assert_eq!(changed["needs_restart"], serde_json::json!(["tick_ms", "election_ticks_max"]), "{changed}");
    write("snapshot_log_entries: 16\nlog_level: debug\nleader_priority: 200\nkey_bytes_max: 100\n");
    let doomed = reload(1);
    assert_eq!(doomed["needs_restart"], serde_json::json!(["leader_priority", "key_bytes_max"]), "{doomed}");
    assert!(doomed["warnings"].to_string().contains("would not start"), "{doomed}");
    let pairs: String = (0..100).map(|number| format!("key-{number}=1\n")).collect();
    expect(&fed(&["put-batch", "--addr", &address, "--in-flight", "1"], &pairs), 0);
    let taken = eventually(TIMEOUT, || {
        let status = json_of_status(&address);
        (status["shards"][0]["counters"]["snapshots_taken"].as_u64()? > 0).then_some(())
    });
    assert!(taken.is_some(), "the new snapshot_log_entries is in effect");
    write("snapshot_log_entries: 16\nlog_level: chatty\n");
    let refused = reload(1);
    assert!(refused["error"].as_str().is_some_and(|error| error.contains("log_level")), "{refused}");
    write("snapshot_log_entries: 17\nlog_level: info\n");
    let pid = cluster.file().nodes[0].pid.and_then(|pid| Pid::from_raw(pid as i32)).expect("a pid");
    kill_process(pid, Signal::HUP).expect("it runs");
    let log = cluster.log_path(1);
    let reported = eventually(TIMEOUT, || {
        let text = fs::read_to_string(&log).ok()?;
        (text.matches("was read again").count() >= 5).then_some(())
    });
    assert!(reported.is_some(), "{:?}", fs::read_to_string(&log));
}

fn json_of_status(address: &str) -> Value {
    let output = ringraft(&["status", "--addr", address, "--json"]);
    serde_json::from_str(&text(&output)).unwrap_or_default()
}

#[test]
fn configurations_are_printed_checked_and_shown() {
    let dir = temp_dir();
    let path = |name: &str| dir.path().join(name).to_string_lossy().into_owned();
    for format in ["toml", "yaml", "json"] {
        let default = expect(&ringraft(&["config", "default", "--format", format]), 0);
        fs::write(path(&format!("default.{format}")), &default).expect("a file");
        let said = expect(&ringraft(&["config", "check", &path(&format!("default.{format}"))]), 0);
        assert!(
            said.starts_with("valid; flags or environment must still give: id, cluster_id, data_dir, peers"),
            "{said}"
        );
    }
    fs::write(path("bad.toml"), "tick_ms = 0\n").expect("a file");
    let checked = json_of(&ringraft(&["config", "check", "--json", &path("bad.toml")]), 1);
    assert!(checked["error"].as_str().is_some_and(|error| error.contains("tick_ms")), "{checked}");
    fs::write(path("node.json"), "{\"tick_ms\": 20, \"digest_ms\": 500}").expect("a file");
    let mut command = Command::new(binary());
    let config = format!("--config={}", path("node.json"));
    command.args(["config", "show", "--json", &config, "--digest-ms=600"]);
    command.env("APP_NODE_ID", "node-3").env("APP_PEERS", ":8081,:8082,:8083").env("RINGRAFT_TICK_MS", "30");
    let output = command.env("APP_DATA_DIR", "d").output().expect("it runs");
    let shown: Value = serde_json::from_str(&expect(&output, 0)).expect("JSON");
    let setting = |key: &str| {
        let found = shown["settings"].as_array().into_iter().flatten().find(|setting| setting["key"] == key);
        let found = found.unwrap_or_else(|| panic!("{key}"));
        (
            found["value"].as_str().unwrap_or_default().to_owned(),
            found["origin"].as_str().unwrap_or_default().to_owned(),
        )
    };
    let pair = |value: &str, origin: &str| (value.to_owned(), origin.to_owned());
    assert_eq!(setting("tick_ms"), pair("30", "RINGRAFT_TICK_MS"));
    assert_eq!(setting("digest_ms"), pair("600", "--digest-ms"));
    assert_eq!(setting("id"), pair("3", "APP_NODE_ID"));
    assert_eq!(setting("groups"), pair("1", "default"));
    assert_eq!(setting("peers"), pair("1=127.0.0.1:8081,2=127.0.0.1:8082,3=127.0.0.1:8083", "APP_PEERS"));
    let table = expect(&ringraft(&["config", "show", "--id=2", "--peers=2=a:1"]), 1);
    assert!(table.contains("log_level") && table.contains("reload") && table.contains("--peers"), "{table}");
}

#[test]
fn the_next_node_may_stop_when_the_one_before_is_back() {
    let mut cluster = TestCluster::start(&shape(3));
    let addresses = cluster.addresses_without(&[]).join(",");
    let wait = |node: &str, timeout: &str| {
        ringraft(&["wait", "--healthy", "--node", node, "--timeout-ms", timeout, "--json", "--addr", &addresses])
    };
    assert_eq!(json_of(&wait("2", "20000"), 0), serde_json::json!({ "healthy": true, "problems": [], "warnings": [] }));
    expect(&wait("4", "20000"), 2);
    cluster.kill(2).expect("a node is killed");
    let nodes = json_of_all(&ringraft(&["node", "list", "--json", "--addr", &addresses]), 1);
    let down = |index: usize| &nodes["nodes"][index]["down"];
    assert_eq!([down(0), down(1), down(2)], [false, true, false], "{nodes}");
    assert!(expect(&ringraft(&["node", "list", "--addr", &addresses]), 1).contains("active, down"));
    let refused = json_of(&wait("3", "1500"), 1);
    assert!(refused["problems"].to_string().contains("node 2 does not answer"), "{refused}");
    let of_dead_node = wait("2", "20000");
    json_of(&of_dead_node, 0);
    assert!(String::from_utf8_lossy(&of_dead_node.stderr).contains("node 2 is already down"), "{of_dead_node:?}");
    cluster.start_node(2).expect("it starts again");
    json_of(&wait("3", "20000"), 0);
    expect(&ringraft(&["wait", "--healthy", "--timeout-ms", "20000", "--addr", &addresses]), 0);
}

#[test]
fn a_snapshot_of_all_groups_waits_only_once_for_a_frozen_node() {
    let mut cluster = TestCluster::start(&Shape { groups: 4, ..shape(3) });
    cluster.signal(3, Signal::STOP).expect("it stops");
    let output = ringraft(&["snapshot", "--all", "--json", "--endpoints", &cluster.address(1)]);
    cluster.signal(3, Signal::CONT).expect("it continues");
    let rows: Vec<Value> = serde_json::from_slice(&output.stdout).expect("JSON");
    let is_skipped = |row: &Value| row["error"].as_str().is_some_and(|error| error.starts_with("not asked"));
    let skipped: Vec<bool> = rows.iter().filter(|row| row["node"] == 3).map(is_skipped).collect();
    assert_eq!((output.status.code(), skipped), (Some(1), vec![false, true, true, true]), "{rows:?}");
    assert!(rows.iter().any(|row| row["group"] == 3 && row["index"].is_u64()), "the others go on: {rows:?}");
}
