//! Locks and times to live on six groups: through the client library, and with `ringraft lock`.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use procfs_core::FromRead as _;
use procfs_core::process::Stat;
use ringraft_client::tokio::{Client, Lock};
use ringraft_client::{ClientError, Options, Ttl, Value};
use ringraft_tools::local_cluster::Shape;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::timeout;

use crate::backup::{does, listed};
use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, ringraft, shape, text};
use crate::users::Secured;

const WAITERS: &[u8] = b"job:token{job}:waiters";
const LONG: Duration = Duration::from_secs(600);

fn start() -> TestCluster {
    TestCluster::start(&Shape { groups: 6, ..shape(3) })
}

async fn connect(cluster: &TestCluster) -> Client {
    let options = Options { request_timeout: START_TIMEOUT, ..Options::default() };
    Client::connect(&cluster.file().endpoints(), options).await.expect("a client")
}

async fn take(client: &Client, ttl: Duration) -> Lock {
    client.lock("job", "me", ttl, START_TIMEOUT).await.expect("an answer").expect("the lock")
}

async fn writes(client: &Client, check: (&[u8], u64)) -> bool {
    client.commands(&[check], &[&[b"INCR", b"{job}count"]]).await.expect("an answer").value.is_some()
}

#[tokio::test]
async fn a_lock_renews_itself_with_one_token_and_passes_on_with_a_higher_one() {
    let cluster = start();
    let (client, ttl) = (connect(&cluster).await, Duration::from_secs(3));
    let first = take(&client, ttl).await;
    assert!(client.lock("job", "other", ttl, Duration::ZERO).await.unwrap().is_none());
    assert!(client.lock("job", "other", ttl, 2 * ttl).await.unwrap().is_none(), "it outlives its time to live");
    assert!(first.is_held() && writes(&client, first.check()).await);

    let waiters: Vec<_> = (0..20)
        .map(|_| {
            let client = client.clone();
            tokio::spawn(async move {
                let lock = take(&client, LONG).await;
                let count = client.commands(&[lock.check()], &[&[b"INCR", b"{job}count"]]).await.unwrap().value;
                let Some(&[Value::Integer(count)]) = count.as_deref() else { panic!("{count:?}") };
                (count, lock.token()) // dropping the lock releases it
            })
        })
        .collect();
    let (key, token) = (first.check().0.to_vec(), first.token());
    assert!(first.release().await.unwrap());
    let mut holders = vec![(0, token)];
    for waiter in waiters {
        holders.push(waiter.await.unwrap());
    }
    holders.sort_unstable();
    assert!(holders.windows(2).all(|pair| pair[0].1 < pair[1].1), "{holders:?}");
    assert!(!writes(&client, (&key, token)).await);

    let short = client.lock("job", "me", Duration::from_millis(99), LONG).await;
    assert!(matches!(short, Err(ClientError::BadRequest { .. })), "{short:?}");
}

#[tokio::test]
async fn a_holder_is_notified_of_a_loss_and_never_touches_the_next_holder() {
    let mut cluster = start();
    let (client, ttl) = (connect(&cluster).await, Duration::from_secs(3));
    let first = take(&client, ttl).await;
    client.delete("job").await.unwrap();
    let second = take(&client, ttl).await; // with the same value
    timeout(START_TIMEOUT, first.lost()).await.unwrap();
    assert!(!first.is_held() && !writes(&client, first.check()).await);
    assert!(!first.release().await.unwrap());
    assert!(writes(&client, second.check()).await);

    (1..=3).for_each(|id| cluster.kill(id).unwrap());
    timeout(START_TIMEOUT, second.lost()).await.unwrap();
    (1..=3).for_each(|id| cluster.start_node(id).unwrap());
    let third = take(&client, LONG).await;
    assert!(third.token() > second.token() && !second.is_held() && !writes(&client, second.check()).await);
}

/// Waits until a command gives this number.
async fn becomes(client: &Client, words: &[&[u8]], number: i64) {
    let reached = async {
        while client.command(words).await.expect("an answer").value != Value::Integer(number) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(START_TIMEOUT, reached).await.expect("that number");
}

#[tokio::test]
async fn waiters_take_turns_in_their_order_and_leave_no_key() {
    let cluster = TestCluster::start(&shape(1));
    let client = connect(&cluster).await;
    let first = take(&client, LONG).await;
    let mut waiters = Vec::new();
    for count in 1..=30 {
        let own = client.clone();
        waiters.push(tokio::spawn(async move { take(&own, LONG).await.token() }));
        becomes(&client, &[b"LLEN", WAITERS], count).await;
    }
    assert!(str::from_utf8(&client.get(WAITERS).await.unwrap().value.unwrap()).is_ok(), "older clients decode it");
    waiters.drain(3..6).for_each(|waiter| waiter.abort());
    assert!(client.lock("job", "me", LONG, Duration::from_millis(200)).await.unwrap().is_none());
    becomes(&client, &[b"LLEN", WAITERS], 27).await;
    client.command(&[b"LPUSH", WAITERS, b"dead", b"dead too"]).await.unwrap();

    let proposed = async || {
        let status: serde_json::Value = serde_json::from_str(&client.status(1, 0).await.unwrap()).unwrap();
        status["counters"]["requests_proposed"].as_u64().unwrap()
    };
    let before = proposed().await;
    assert!(first.release().await.unwrap());
    let again = take(&client, LONG).await;
    let writes = proposed().await - before;
    assert!(writes <= 8 * 28, "{writes}");
    let mut tokens = Vec::new();
    for waiter in waiters {
        tokens.push(waiter.await.unwrap());
    }
    assert!(tokens.iter().chain([&again.token()]).is_sorted(), "who comes back at once is last: {tokens:?}");
    assert!(again.release().await.unwrap());
    assert_eq!(listed(&cluster.address(1)), [].into());
}

#[tokio::test]
async fn neither_a_dead_waiter_nor_a_long_name_keeps_a_free_lock_from_anybody() {
    let cluster = TestCluster::start(&shape(1));
    let client = connect(&cluster).await;
    client.command(&[b"RPUSH", WAITERS, b"dead"]).await.unwrap();
    client.put("job:token{job}:waiter:dead", "").await.unwrap();
    assert!(client.lock("job", "me", LONG, Duration::ZERO).await.unwrap().is_some());

    let longest = "x".repeat(2_044);
    let first = client.lock(&*longest, "me", LONG, Duration::ZERO).await.unwrap().unwrap();
    assert!(client.lock(&*longest, "me", LONG, Duration::from_millis(200)).await.unwrap().is_none());
    let (second, _) = tokio::join!(client.lock(&*longest, "me", LONG, START_TIMEOUT), first.release());
    assert!(second.unwrap().is_some());
}

#[test]
fn a_waiter_outlasts_an_outage_and_a_killed_holder_leaves_no_key() {
    let mut cluster = TestCluster::start(&shape(1));
    let endpoints = cluster.address(1);
    let (mut killed, _) = holder(&endpoints, &["--ttl-ms", "2000"], "echo held; exec sleep 600");
    killed.kill().unwrap();
    assert_eq!(exit_code(&mut killed), None);
    cluster.kill(1).unwrap();
    let lock = |flags: &[&str]| {
        let mut command = Command::new(binary());
        command.args(["lock", "other", "--endpoints", &endpoints]).args(flags).args(["--", "true"]);
        command.stderr(Stdio::piped()).spawn().unwrap()
    };
    let mut waiters = [lock(&[]), lock(&["--timeout-ms=1000", "--wait-ms=600000"])];
    assert_eq!(exit_code(&mut lock(&["--timeout-ms=1000"])), Some(1), "a given timeout bounds the first contact");
    assert_eq!(exit_code(&mut lock(&["--timeout-ms=1000", "--wait-ms=0"])), Some(1));
    for waiter in &mut waiters {
        let said = BufReader::new(waiter.stderr.take().unwrap()).lines().next().unwrap().unwrap();
        assert!(said.contains("still waiting"), "{said}");
    }
    cluster.start_node(1).unwrap();
    assert_eq!(waiters.each_mut().map(exit_code), [Some(0); 2]);
    eventually(START_TIMEOUT, || listed(&endpoints).is_empty().then_some(())).expect("no key is left");
}

#[test]
fn list_and_watch_show_the_lease_and_the_queue_only_on_request() {
    let cluster = TestCluster::start(&Shape { groups: 6, ..shape(1) });
    let endpoints = cluster.address(1);
    let run = |line: &str| does(&line.split(' ').chain(["--endpoints", &endpoints]).collect::<Vec<_>>());
    let (mut held, _) = holder(&endpoints, &["--ttl-ms=10000", "--value=me"], "echo held; exec sleep 600");
    let mut waiter = Command::new(binary())
        .args(["lock", "job", "--wait-ms=120000", "--endpoints", &endpoints, "--", "true"])
        .spawn()
        .unwrap();
    eventually(START_TIMEOUT, || (run("list --lock-keys").lines().count() == 5).then_some(())).expect("it queues");

    assert_eq!(run("list --keys-only"), "job\njob:token{job}\n");
    assert_eq!(run("list --prefix job:token{job}:").lines().count(), 3);
    assert!(run("list --limit 2 --json").contains(r#""more":false"#));
    run("put kitchen:waiters 3");
    assert!(run("list --limit 2 --json").contains(r#""more":true"#));
    assert_eq!(run("list --limit 1 --after job:token{job}"), "kitchen:waiters\t3\n");

    for (line, expected_lines) in [("watch job --from 1 --count 3", 3), ("watch job --list --count 1", 5)] {
        let printed = run(line);
        assert!(printed.lines().count() == expected_lines && !printed.contains("{job}:"), "{line}: {printed}");
    }
    for line in ["watch job --from 1 --count 3 --lock-keys", "watch job:token{job}: --from 1 --count 1"] {
        assert!(run(line).contains(":ringraft-lease"), "{line}");
    }
    kill_process(Pid::from_child(&held), Signal::TERM).unwrap();
    assert_eq!([exit_code(&mut held), exit_code(&mut waiter)], [Some(128 + 15), Some(0)]);
}

#[test]
fn who_could_not_renew_a_lock_does_not_get_it() {
    let secured = Secured::start();
    secured.certificate("blind");
    for line in [
        "access user admin --role admin",
        "access role blind --write job",
        "access user blind --role blind",
        "access on",
    ] {
        secured.allows("admin", line);
    }
    secured.denies("blind", "get job", "may not");
    let credentials = secured.certificates.join("blind.json").display().to_string();
    let endpoints = secured.cluster.address(1);
    let output =
        ringraft(&["lock", "job", "--endpoints", &endpoints, "--credentials", &credentials, "--", "echo", "ran"]);
    assert_eq!((output.status.code(), text(&output).as_str()), (Some(1), ""));
    assert!(String::from_utf8_lossy(&output.stderr).contains("may not read and write"), "{output:?}");
}

#[tokio::test]
async fn a_write_sets_keeps_or_drops_a_time_to_live() {
    let cluster = start();
    let (client, endpoints) = (connect(&cluster).await, cluster.file().endpoints().join(","));
    let ttl_s = async || match client.command(&[b"TTL", b"k"]).await.unwrap().value {
        Value::Integer(seconds @ 0..) => (seconds + 500) / 1_000 * 1_000,
        Value::Integer(none) => none,
        other => panic!("{other:?}"),
    };
    for (line, code, expected_s) in [
        ("cas k 1 --expected-version 0 --ttl-ms 1000000", 0, 1_000),
        ("cas k 2 --expected 1 --keep-ttl", 0, 1_000),
        ("cas k 3 --expected 1 --ttl-ms 2000000", 4, 1_000),
        ("cas k 3 --expected-version 1 --ttl-ms 2000000", 4, 1_000),
        ("cas k 3 --expected 2 --ttl-ms 2000000", 0, 2_000),
        ("put k 4 --keep-ttl", 0, 2_000),
        ("put k 5 --keep-ttl --ttl-ms 1", 2, 2_000),
        ("cas k 5 --expected 4", 0, -1),
        ("put k 6 --ttl-ms 3000000", 0, 3_000),
    ] {
        let output = ringraft(&line.split(' ').chain(["--endpoints", &endpoints]).collect::<Vec<_>>());
        assert_eq!((output.status.code(), ttl_s().await), (Some(code), expected_s), "{line}: {output:?}");
    }
    client.put_with_ttl("k", "7", Ttl::Keep).await.unwrap();
    assert_eq!(ttl_s().await, 3_000);
    client.put_with_ttl("k", "8", Ttl::After(Duration::from_secs(4_000))).await.unwrap();
    assert_eq!(ttl_s().await, 4_000);
}

/// Starts `ringraft lock job` with a script, and returns the first line that the script prints.
fn holder(endpoints: &str, flags: &[&str], script: &str) -> (Child, String) {
    let mut command = Command::new(binary());
    command.args(["lock", "job", "--endpoints", endpoints]).args(flags).args(["--", "sh", "-c", script]);
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("the binary runs");
    let mut line = String::new();
    BufReader::new(child.stdout.take().expect("a pipe")).read_line(&mut line).expect("a line");
    (child, line.trim().to_owned())
}

fn exit_code(child: &mut Child) -> Option<i32> {
    eventually(START_TIMEOUT, || child.try_wait().expect("a child")).expect("it ends").code()
}

#[track_caller]
fn ends(pid: &str) {
    let runs = || Stat::from_file(format!("/proc/{pid}/stat")).is_ok_and(|stat| stat.state != 'Z');
    eventually(START_TIMEOUT, || (!runs()).then_some(())).expect("the process ends");
}

#[test]
fn the_command_gets_the_token_and_its_exit_code_is_passed_on() {
    let cluster = start();
    let endpoints = cluster.file().endpoints().join(",");
    let run = |words: &[&str]| ringraft(&[&[words[0], "--endpoints", &endpoints], &words[1..]].concat());
    let code = |words: &[&str]| run(words).status.code();
    assert_eq!(code(&["lock", "job", "--", "sh", "-c", "exit 42"]), Some(42));
    assert_eq!(code(&["lock", "job", "--", "/no/such/program"]), Some(127));
    assert_eq!(code(&["lock", "a{", "--", "true"]), Some(2));
    let deletes = ["lock", "job", "--", binary().to_str().unwrap(), "delete", "job", "--endpoints", &endpoints];
    assert_eq!(code(&deletes), Some(6), "the loss shows only when the lock is given back");
    run(&["put", "plain", "data"]);
    let blocked = run(&["lock", "plain", "--wait-ms", "0", "--", "true"]);
    assert!(String::from_utf8_lossy(&blocked.stderr).contains("no time to live"), "{blocked:?}");
    let hangs_up = ["lock", "job", "--endpoints", &endpoints, "--", "sh", "-c", "kill -HUP $PPID $$; sleep 0.2"];
    assert!(Command::new("nohup").arg(binary()).args(hangs_up).output().unwrap().status.success());

    let (mut child, token) = holder(&endpoints, &["--value", "here"], "echo $RINGRAFT_LOCK_TOKEN; exec sleep 600");
    assert_eq!(text(&run(&["get", "job"])).trim(), "here");
    assert_eq!(code(&["lock", "job", "--wait-ms", "100", "--", "true"]), Some(4));
    let fenced = |words: &[&str]| code(&[words, &["--lock", "job", "--token", &token]].concat());
    assert_eq!(fenced(&["put", "{job}a", "1"]), Some(0));
    assert_eq!(fenced(&["cas", "{job}a", "2", "--expected", "1", "--ttl-ms", "600000"]), Some(0));
    assert_eq!(fenced(&["put", "untagged", "1"]), Some(2));
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!(exit_code(&mut child), Some(128 + 15));
    assert_eq!(code(&["get", "job"]), Some(3), "it was given back");
    for words in [&["put", "{job}a", "3"][..], &["cas", "{job}a", "3", "--expected", "2"], &["delete", "{job}a"]] {
        assert_eq!(fenced(words), Some(4), "{words:?}");
    }
    assert_eq!(text(&run(&["get", "{job}a"])).trim(), "2");
}

#[test]
fn no_background_process_works_beside_the_next_holder() {
    let cluster = start();
    let endpoints = cluster.file().endpoints().join(",");
    let directory = crate::harness::temp_dir();
    let done = directory.path().join("done");
    let lock = |script: &str| ringraft(&["lock", "job", "--endpoints", &endpoints, "--", "sh", "-c", script]);

    let first = lock(&format!("(sleep 1; touch {}) >/dev/null 2>&1 &", done.display()));
    assert!(first.status.success() && done.exists(), "{first:?}");

    let failed = lock("sleep 600 >/dev/null 2>&1 & echo $!; exit 3");
    assert_eq!(failed.status.code(), Some(3));
    ends(String::from_utf8_lossy(&failed.stdout).trim());
}

#[test]
fn the_command_ends_with_its_lock_and_with_its_holder() {
    let cluster = start();
    let (endpoints, flags) = (cluster.file().endpoints().join(","), ["--ttl-ms", "3000"]);
    let (mut child, grandchild) = holder(&endpoints, &flags, "trap '' TERM; sleep 600 & echo $!; wait");
    assert!(ringraft(&["delete", "job", "--endpoints", &endpoints]).status.success());
    assert_eq!(exit_code(&mut child), Some(6));
    ends(&grandchild);

    let (mut child, command) = holder(&endpoints, &flags, "echo $$; exec sleep 600");
    child.kill().unwrap();
    assert_eq!(exit_code(&mut child), None);
    ends(&command);
    let (mut next, said) = holder(&endpoints, &["--wait-ms", "30000"], "echo next");
    assert_eq!((said.as_str(), exit_code(&mut next)), ("next", Some(0)), "the lock expires, and the waiter is woken");
}

#[test]
fn the_clock_of_locks_is_the_uptime() {
    let uptime_s =
        || std::fs::read_to_string("/proc/uptime").unwrap().split('.').next().unwrap().parse::<u64>().unwrap();
    let (before_s, clock_s) = (uptime_s(), ringraft_client::internal::lock_clock_us() / 1_000_000);
    assert!(before_s <= clock_s, "{before_s} {clock_s}");
}

#[test]
#[ignore = "needs root and time namespaces"]
fn the_clock_of_locks_counts_a_suspend() {
    let mut test = Command::new("unshare");
    test.args(["--time", "--boottime=86400", "--fork"]).arg(std::env::current_exe().unwrap());
    let output = test.arg("the_clock_of_locks_is_the_uptime").output().unwrap();
    assert!(text(&output).contains("ok. 1 passed"), "{output:?}");
}
