//! Locks and times to live on six groups: through the client library, and with `ringraft lock`.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use ringraft_client::tokio::{Client, Lock};
use ringraft_client::{ClientError, Options, Ttl, Value};
use ringraft_tools::local_cluster::Shape;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::timeout;

use crate::harness::{START_PATIENCE, TestCluster, binary, eventually, ringraft, shape, text};

const LONG: Duration = Duration::from_secs(600);

fn start() -> TestCluster {
    TestCluster::start(&Shape { groups: 6, ..shape(3) })
}

async fn connect(cluster: &TestCluster) -> Client {
    let options = Options { request_timeout: START_PATIENCE, ..Options::default() };
    Client::connect(&cluster.file().endpoints(), options).await.expect("a client")
}

async fn take(client: &Client, ttl: Duration) -> Lock {
    client.lock("job", "me", ttl, START_PATIENCE).await.expect("an answer").expect("the lock")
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
async fn a_holder_is_told_of_a_loss_and_never_touches_the_next_holder() {
    let mut cluster = start();
    let (client, ttl) = (connect(&cluster).await, Duration::from_secs(3));
    let first = take(&client, ttl).await;
    client.delete("job").await.unwrap();
    let second = take(&client, ttl).await; // with the same value
    timeout(START_PATIENCE, first.lost()).await.unwrap();
    assert!(!first.is_held() && !writes(&client, first.check()).await);
    assert!(!first.release().await.unwrap());
    assert!(writes(&client, second.check()).await);

    (1..=3).for_each(|id| cluster.kill(id).unwrap());
    timeout(START_PATIENCE, second.lost()).await.unwrap();
    (1..=3).for_each(|id| cluster.start_node(id).unwrap());
    let third = take(&client, LONG).await;
    assert!(third.token() > second.token() && !second.is_held() && !writes(&client, second.check()).await);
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
    eventually(START_PATIENCE, || child.try_wait().expect("a child")).expect("it ends").code()
}

#[track_caller]
fn ends(pid: &str) {
    let runs =
        || std::fs::read_to_string(Path::new("/proc").join(pid).join("stat")).is_ok_and(|stat| !stat.contains(") Z"));
    eventually(START_PATIENCE, || (!runs()).then_some(())).expect("the process ends");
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
