//! Whole runs against a server of our own: what `--verify` catches, what the files hold, and how they merge.

use std::collections::HashMap;
use std::fs;
use std::io::Write as _;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use clap::Parser;
use ringraft_bench::{Arguments, BenchArgs, Cluster, Ended, RunSignals, measure, merge};
use ringraft_load::clock::MonotonicClock;
use serde_json::Value;

use crate::redis_target::{answer, command};

const MARKUP: &str = "<script>alert(1)</script>";

#[derive(Clone, Copy, PartialEq)]
enum Planted {
    Nothing,
    /// One get returns the value before the latest.
    StaleRead,
    /// One put is acknowledged and dropped, and so are all later ones of its key.
    LostWrite,
    /// Every value loses its last byte.
    ShortValues,
    /// One put fails, and takes effect after the next preload. Every other get fails as well.
    LateWrite,
}

#[derive(Default)]
struct Store {
    values: HashMap<Vec<u8>, Vec<u8>>,
    /// The overwritten value of each key, and the number of the command that overwrote it.
    earlier: HashMap<Vec<u8>, (Vec<u8>, u64)>,
    commands: u64,
    victim: Option<Vec<u8>>,
    late: Option<Vec<u8>>,
}

impl Store {
    fn answer(&mut self, words: &[Vec<u8>], planted: Planted) -> Vec<u8> {
        self.commands += 1;
        let (key, is_due) = (&words[1], self.victim.is_none() && self.commands > 20_000);
        match (words[0].as_slice(), planted) {
            (b"INFO", _) => return format!("${}\r\nredis_version:{MARKUP}\r\n", 14 + MARKUP.len()).into_bytes(),
            // At most 64 operations are in flight on 4 connections, so the newer put has long been acknowledged.
            (b"GET", Planted::StaleRead)
                if is_due && self.earlier.get(key).is_some_and(|it| it.1 + 5_000 < self.commands) =>
            {
                self.victim = Some(key.clone());
                return answer(words, &mut HashMap::from([(key.clone(), self.earlier[key].0.clone())]));
            }
            (b"SET", Planted::LostWrite) if is_due || self.victim.as_ref() == Some(key) => {
                self.victim = Some(key.clone());
                return b"+OK\r\n".to_vec();
            }
            (b"GET", Planted::ShortValues) => _ = self.values.get_mut(key).map(Vec::pop),
            (b"SET", Planted::LateWrite) if self.victim.is_none() && self.values.contains_key(key) => {
                (self.victim, self.late) = (Some(key.clone()), Some(words[2].clone()));
                return b"-ERR busy\r\n".to_vec();
            }
            (b"GET", Planted::LateWrite) if self.commands.is_multiple_of(2) => return b"-ERR busy\r\n".to_vec(),
            // The first round has no good put, so an earlier value is there only after the second preload.
            (b"GET", Planted::LateWrite) if self.earlier.contains_key(key) => {
                self.values.extend(self.late.take().map(|value| (key.clone(), value)));
            }
            (b"SET", _) => {
                self.earlier.extend(self.values.get(key).map(|old| (key.clone(), (old.clone(), self.commands))));
            }
            _ => {}
        }
        answer(words, &mut self.values)
    }
}

/// Starts a server whose connections share their data.
fn serve(planted: Planted) -> (String, Arc<Mutex<Store>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, store) = (listener.local_addr().unwrap().to_string(), Arc::new(Mutex::new(Store::default())));
    let shared = Arc::clone(&store);
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let (store, mut buffer) = (Arc::clone(&shared), Vec::new());
            stream.set_nodelay(true).unwrap();
            std::thread::spawn(move || {
                while let Some(words) = command(&mut stream, &mut buffer) {
                    let answer = store.lock().unwrap().answer(&words, planted);
                    let _ = stream.write_all(&answer);
                }
            });
        }
    });
    (address, store)
}

#[derive(Parser)]
struct Program {
    #[command(flatten)]
    bench: BenchArgs,
}

fn run(address: &str, words: &str) -> Ended {
    let words = format!("bench --target redis --redis {address} --warmup 0s --timeout 60s {words}");
    let Program { bench } = Program::parse_from(words.split(' '));
    bench.validate().unwrap();
    let signals = RunSignals { begun: &AtomicBool::new(false), stop: &AtomicBool::new(false) };
    measure(&Arguments::of(bench), &Cluster::default(), MonotonicClock::start(), signals).unwrap()
}

const VERIFIED: &str =
    "--verify --rate 50000 --operations 30000 --duration 10m --outstanding 64 --connections 4 --keys 3000";

#[test]
fn a_correct_server_passes_on_several_threads_and_hot_keys() {
    for load in ["--workload a --value-size 8 --value-size-max 300", "--workload d", "--workload f"] {
        let ended = run(&serve(Planted::Nothing).0, &format!("{VERIFIED} --threads 3 {load}"));
        assert_eq!((ended.judge(&[]), ended.report.system.operations), (Ok(()), 30_000), "{:?}", ended.verification());
        assert!(ended.verification()[0].starts_with("redis was linearizable"));
    }
}

#[test]
fn a_planted_stale_read_and_a_planted_lost_write_are_caught() {
    for (planted, reads) in [(Planted::StaleRead, 50), (Planted::LostWrite, 50), (Planted::LostWrite, 0)] {
        let (address, store) = serve(planted);
        let ended = run(&address, &format!("{VERIFIED} --read-percent {reads}"));
        let (said, victim) = (ended.verification().join("\n"), store.lock().unwrap().victim.clone().unwrap());
        assert!(ended.has_violation() && ended.judge(&[]).is_err() && ended.report.system.errors == 0, "{said}");
        assert!(said.contains(&*String::from_utf8_lossy(&victim)) && said.lines().count() <= 8, "{said}");
        assert!(said.contains(": wrote value") && said.contains(": read "), "{said}");
    }
}

#[test]
fn a_value_that_is_cut_off_is_a_violation() {
    let ended = run(&serve(Planted::ShortValues).0, "--verify --keys 5 --operations 20");
    assert!(ended.has_violation() && ended.verification()[0].contains("never written"), "{:?}", ended.verification());
}

#[test]
fn a_violation_beside_other_generators_says_that_their_seeds_must_differ() {
    let address = serve(Planted::ShortValues).0;
    let start_at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + 3;
    for (start, is_doubted) in [(format!(" --start-at {start_at}"), true), (String::new(), false)] {
        let ended = run(&address, &format!("--verify --keys 5 --operations 20{start}"));
        let has_doubt = ended.report.system.warnings.iter().any(|warning| warning.contains("the same --seed"));
        assert_eq!((ended.has_violation(), has_doubt), (true, is_doubted));
    }
}

#[test]
fn a_failed_write_may_take_effect_in_a_later_round_and_failed_reads_at_the_end_are_repeated() {
    let (address, store) = serve(Planted::LateWrite);
    let ended = run(&address, "--verify --read-percent 0 --keys 1 --operations 1 --repeat 2");
    assert!(store.lock().unwrap().late.is_none(), "it has taken effect");
    assert_eq!(ended.verification(), ["redis was linearizable: 4 operations checked"]);
}

fn written(ended: &Ended, dir: PathBuf) -> PathBuf {
    fs::create_dir(&dir).unwrap();
    ended.write(&dir).unwrap();
    dir
}

fn report(dir: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(dir.join("report.json")).unwrap()).unwrap()
}

#[test]
fn the_page_loads_nothing_and_keeps_markup_as_text() {
    let (temporary, address) = (tempfile::tempdir().unwrap(), serve(Planted::Nothing).0);
    let ended = run(&address, &format!("--rate 500 --duration 300ms --valkey {address}"));
    let page = fs::read_to_string(written(&ended, temporary.path().join("a")).join("report.html")).unwrap();
    let markup = page.split("<script").next().unwrap();
    assert!(markup.contains("version=&lt;script&gt;alert(1)") && markup.contains("default-src 'none'"));
    assert!(!page.contains(MARKUP) && !markup.contains("src=") && !markup.contains("url("));
    let offset_of = |text: &str| markup.find(text).unwrap();
    assert!(
        offset_of("p99 / valkey") < offset_of(" up with 500 ops/s")
            && offset_of(" up with 500 ops/s") < offset_of("valkey p99")
    );
}

/// The directories of two generators that ran at the same time.
fn two_generators(parent: &Path) -> [PathBuf; 2] {
    two_generators_with(parent, "--arrivals even")
}

fn two_generators_with(parent: &Path, flags: &str) -> [PathBuf; 2] {
    let address = serve(Planted::Nothing).0;
    let start_at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + 3;
    let words = format!("--rate 1000 --duration 2s --read-percent 30 --preload never --start-at {start_at} {flags}");
    std::thread::scope(|scope| {
        let running = ["a", "b"].map(|name| (name, scope.spawn(|| run(&address, &words))));
        running.map(|(name, running)| written(&running.join().unwrap(), parent.join(name)))
    })
}

#[test]
fn two_reports_merge_into_one_and_wrong_ones_are_refused() {
    let temporary = tempfile::tempdir().unwrap();
    let dirs = two_generators(temporary.path());
    let merged = written(&merge(&dirs).unwrap(), temporary.path().join("both"));
    let ([first, second], both) = ([report(&dirs[0]), report(&dirs[1])], report(&merged));
    for path in
        ["/operations", "/offered_ops_s", "/get/latency_us/samples", "/service_us/samples", "/generator/threads"]
    {
        let of = |report: &Value| report.pointer(path).unwrap().as_f64().unwrap();
        assert_eq!(of(&both), of(&first) + of(&second), "{path}");
    }
    let slowest = |report: &Value| report["latency_us"]["max"].as_f64().unwrap();
    assert_eq!(slowest(&both), slowest(&first).max(slowest(&second)));
    assert_eq!(merge(&[merged.join("redis.hlog")]).unwrap().report.system.operations, 4_000);

    let refusal = |dirs: &[PathBuf]| merge(dirs).err().unwrap().to_string();
    assert!(refusal(&[dirs[0].clone(), dirs[0].clone()]).contains("is the same run"));
    assert!(refusal(&[merged, dirs[0].clone()]).contains("is a merged report"));
    let verified = run(&serve(Planted::Nothing).0, "--duration 10ms --read-percent 30 --keys 5 --verify");
    let verified = written(&verified, temporary.path().join("verified"));
    assert!(refusal(&[dirs[0].clone(), verified]).contains("its use of keys is 5"));
    let later = run(&serve(Planted::Nothing).0, "--rate 1000 --duration 200ms --read-percent 30 --preload never");
    assert!(refusal(&[dirs[0].clone(), written(&later, temporary.path().join("later"))]).contains("--start-at"));
    let log = fs::read_to_string(dirs[1].join("redis.hlog")).unwrap();
    fs::write(dirs[1].join("redis.hlog"), format!("\u{feff}{}", log.replace('\n', "\r\n"))).unwrap();
    assert_eq!(merge(&dirs).unwrap().report.system.operations, 4_000);
    fs::write(dirs[1].join("redis.hlog"), log.lines().take(20).collect::<Vec<_>>().join("\n")).unwrap();
    assert!(refusal(&dirs).contains("redis.hlog: it is cut off"));
    fs::copy(dirs[0].join("redis.hlog"), dirs[1].join("redis.hlog")).unwrap();
    assert!(refusal(&dirs).contains("redis.hlog: "));
    let mut foreign = report(&dirs[1]);
    foreign["events"] = serde_json::json!([{ "at_s": 1e308, "kind": "steal", "text": "" }]);
    fs::write(dirs[1].join("report.json"), foreign.to_string()).unwrap();
    assert!(refusal(&dirs).contains("an event that is not in its window"));
    foreign["target"] = "\u{1b}[2J\n".repeat(100_000).into();
    fs::write(dirs[1].join("report.json"), foreign.to_string()).unwrap();
    let said = refusal(&dirs);
    assert!(said.contains("report.json") && said.len() < 4_000 && !said.contains(char::is_control), "{}", said.len());
}

#[test]
fn a_merge_counts_each_key_once_and_believes_a_violation_only_on_keys_of_one_generator() {
    let temporary = tempfile::tempdir().unwrap();
    let dirs = two_generators(temporary.path());
    let merged = |first_keys: [Option<u64>; 2]| {
        for (dir, first_key) in dirs.iter().zip(first_keys) {
            let mut changed = report(dir);
            changed["first_key"] = first_key.into();
            changed["verification"] = serde_json::json!({
                "linearizable": false, "operations": 9, "undecided": 0, "unread_keys": 0, "violation": ["no order"],
            });
            fs::write(dir.join("report.json"), changed.to_string()).unwrap();
        }
        let ended = merge(&dirs).unwrap();
        assert!(ended.judge(&[]).is_err(), "a violation that is withdrawn is not a pass");
        (ended.report.run.keys, ended.has_violation(), ended.report.system.warnings.join("\n"))
    };

    for (first_keys, keys, has_violation) in [
        ([Some(0), Some(0)], 100_000, false),
        ([Some(99_999), Some(0)], 199_999, false),
        ([Some(0), Some(100_000)], 200_000, true),
        ([Some(u64::MAX), Some(0)], 200_000, true),
        ([None, Some(0)], 100_000, true),
    ] {
        let found = merged(first_keys);
        assert_eq!((found.0, found.1), (keys, has_violation), "{first_keys:?}");
        assert_eq!(found.2.contains("proves nothing"), !has_violation, "{}", found.2);
        assert_eq!(found.2.contains("an older release"), first_keys.contains(&None), "{}", found.2);
    }
}

#[test]
fn poisson_arrivals_follow_from_the_seed_whatever_the_threads() {
    let address = serve(Planted::Nothing).0;
    let drawn = |words: &str| {
        let figures = run(&address, &format!("--arrivals poisson --rate 1000 {words}")).figures();
        assert_eq!((&figures["arrivals"], &figures["errors"]), (&"poisson".into(), &0.into()));
        (figures["operations"].as_u64().unwrap(), figures["drawn_ops_s"].as_f64().unwrap())
    };

    let (operations, rate) = drawn("--duration 250ms");
    assert_eq!(rate, operations as f64 * 4.0);
    assert_eq!(drawn("--duration 250ms --threads 3"), (operations, rate));
    assert_ne!(drawn("--duration 250ms --seed 2"), (operations, rate));

    // The time of the last answer varies, and must have no part in the drawn rate.
    let counted = drawn("--operations 100");
    assert!(counted.0 == 100 && (700.0..1_400.0).contains(&counted.1), "{counted:?}");
    assert_eq!(drawn("--operations 100 --threads 3"), counted);
}

#[test]
fn poisson_arrivals_merge_only_with_their_like() {
    let temporary = tempfile::tempdir().unwrap();
    let dirs = two_generators_with(temporary.path(), "--arrivals poisson");
    let merged = written(&merge(&dirs).unwrap(), temporary.path().join("both"));

    let drawn = |dir: &Path| report(dir)["drawn_ops_s"].as_f64().unwrap();
    assert_eq!(drawn(&merged), drawn(&dirs[0]) + drawn(&dirs[1]));
    let page = fs::read_to_string(merged.join("report.html")).unwrap();
    assert!(page.contains("open loop with Poisson arrivals, 2,000 ops/s") && page.contains("drew the same arrivals"));

    let mut even = report(&dirs[1]);
    even["arrivals"] = "even".into();
    fs::write(dirs[1].join("report.json"), even.to_string()).unwrap();
    assert!(merge(&dirs).err().unwrap().to_string().contains("its kind of arrivals is"));
}

#[test]
#[ignore = "needs java and libhdrhistogram-java"]
fn hdrhistograms_own_tool_reads_the_same_percentiles() {
    let temporary = tempfile::tempdir().unwrap();
    let merged = written(&merge(&two_generators(temporary.path())).unwrap(), temporary.path().join("both"));
    for (tag, ours) in
        [(&[][..], &report(&merged)["latency_us"]), (&["-tag", "get"], &report(&merged)["get"]["latency_us"])]
    {
        let mut java = std::process::Command::new("java");
        java.args(["-cp", "/usr/share/java/hdrhistogram.jar", "org.HdrHistogram.HistogramLogProcessor"]);
        let output = java
            .args(["-outputValueUnitRatio", "1000", "-i"])
            .arg(merged.join("redis.hlog"))
            .args(tag)
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).replace(',', ".");
        let rows = text.lines().map(|line| line.split_whitespace().map_while(|word| word.parse().ok()).collect());
        let rows: Vec<Vec<f64>> = rows.filter(|row: &Vec<f64>| row.len() >= 3).collect();
        for (name, percentile) in [("p50", 0.5), ("p90", 0.9), ("max", 1.0)] {
            let theirs = rows.iter().find(|row| row[1] == percentile).unwrap_or_else(|| panic!("{output:?}"))[0];
            assert!((theirs - ours[name].as_f64().unwrap()).abs() <= 0.051, "{name}: {theirs} and {ours}");
        }
        assert_eq!(rows.last().map(|row| row[2]), ours["samples"].as_f64());
    }
}
