//! Tests of the report: its fields, its arithmetic, its table.

use clap::Parser;
use ringraft_load::figures::median;
use ringraft_load::nodes::{EventKind, RunEvent};

use super::*;
use crate::reporting::ended::{Ended, Recording};
use crate::reporting::table;
use crate::reporting::unused_cores::LocalRun;
use crate::watch::system::DeviceCounters;

#[derive(Parser)]
struct Program {
    #[command(flatten)]
    bench: BenchArgs,
}

fn args(words: &[&str]) -> BenchArgs {
    Program::try_parse_from(std::iter::once(&"bench").chain(words)).unwrap().bench
}

fn round(achieved: u64, latency_ns: u64) -> MeasuredRound {
    let mut recorder = Recorder::new();
    for _ in 0..achieved {
        recorder.record(LoadKind::Put, Ok(latency_ns / 2), latency_ns);
    }
    let before = ResourceSample {
        server_cpu_us: Some(1_000),
        node_cpu_us: vec![Some(1_000), Some(0)],
        ..ResourceSample::default()
    };
    let after = ResourceSample {
        completed: achieved,
        server_cpu_us: Some(1_000 + achieved * 8),
        generator_cpu_us: achieved * 2,
        node_cpu_us: vec![Some(1_000 + achieved * 6), Some(achieved * 2)],
        server_rss_bytes: Some(4096),
        device: Some(DeviceCounters { writes: achieved / 2, written_bytes: achieved * 4096, flushes: 0 }),
        ..ResourceSample::default()
    };
    let before = ResourceSample { device: Some(DeviceCounters::default()), ..before };
    let (samples, window_start_ns, window_ns) = (Vec::new(), 0, 1_000_000_000);
    let offered = achieved;
    let interrupted = false;
    let outcome = Measurement { recorder, offered, achieved, samples, window_start_ns, window_ns, interrupted };
    let log_flushes = vec![BTreeMap::from([(1, 50)]), BTreeMap::from([(1, 50 + achieved / 4), (2, 9)])];
    let watched = Some(Watched { log_flushes, ..Watched::default() });
    MeasuredRound { outcome, before: Some(before), after: Some(after), watched }
}

fn system(target: TargetName, rounds: &[MeasuredRound]) -> SystemReport {
    let mut total = Recorder::new();
    for round in rounds {
        total.merge(&round.outcome.recorder);
    }
    let facts = TargetFacts { nodes: 3, groups: Some(1), connections: 8, ..TargetFacts::default() };
    let servers = [1, 2].map(|node| ServerProcess { pid: 0, node });
    let deployment = Deployment { servers: &servers, before_load: None };
    of_system(target, &args(&["--closed"]), facts, deployment, rounds, &total)
}

fn report() -> BenchReport {
    let system_a = system(TargetName::Ringraft, &[round(3_000, 1_000_000), round(1_000, 2_000_000)]);
    let rival = system(TargetName::Etcd, &[round(1_000, 4_000_000), round(500, 4_000_000)]);
    let ratios = vec![ratio(&system_a, &rival)];
    let run = RunFacts {
        version: "0",
        started_unix_s: 0,
        command: Vec::new(),
        keys: 1,
        distribution: KeyDistribution::Uniform,
        read_percent: 0,
        deletes: false,
        seed: 1,
        warmup_s: 0.0,
        repeat: 2,
        preloaded: false,
        wake_us: 100.0,
        steal_ordered_percent: None,
        steal_seed: None,
        interrupted: false,
    };
    let floor = Some(Floor { flush_us: 80.0, round_trip_us: 45.0, majority_flush_us: 150.0 });
    BenchReport { system: system_a, rivals: vec![rival], ratios, floor, run, host: HostFacts::default() }
}

#[test]
fn json_is_one_object_with_the_promised_fields() {
    let report = report();
    let text = report.to_json();
    assert!(!text.contains('\n'));
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    for field in [
        "protocol",
        "offered_ops_s",
        "achieved_ops_s",
        "operations",
        "errors",
        "errors_by_kind",
        "latency_us",
        "service_us",
        "server_cpu_us_per_op",
        "generator_cpu_us_per_op",
        "device_writes_per_op",
        "server_rss_bytes",
        "nodes",
        "groups",
        "value_bytes",
        "clients",
        "pipeline",
        "connections",
        "host",
        "rivals",
        "ratios",
    ] {
        assert!(!json[field].is_null(), "{field}");
    }
    for histogram in ["latency_us", "service_us"] {
        for percentile in ["p50", "p90", "p99", "p999", "max"] {
            assert!(json[histogram][percentile].as_f64().unwrap() > 0.0, "{histogram}.{percentile}");
            assert!(json["rivals"][0][histogram][percentile].is_number());
        }
    }
    assert_eq!(json["put"]["latency_us"]["samples"], 4_000);
    assert!(json["get"].is_null());
    assert_eq!(json["server_written_bytes_per_op"], serde_json::Value::Null);
}

#[test]
fn figures_are_what_was_measured() {
    let report = report();
    let system = &report.system;
    assert!((system.achieved_ops_s - 2_000.0).abs() < 0.1);
    assert_eq!((system.operations, system.errors), (4_000, 0));
    assert_eq!(system.server_cpu_us_per_op, Some(8.0));
    assert_eq!(system.generator_cpu_us_per_op, Some(2.0));
    assert_eq!(system.device_writes_per_op, Some(0.5));
    // The second node did not report its flushes at the start.
    let node = |node, cpu, flushes| NodeReport { node, cpu_us_per_op: Some(cpu), log_flushes_per_op: flushes };
    assert_eq!(system.per_node, Some(vec![node(1, 6.0, Some(0.25)), node(2, 2.0, None)]));
    assert_eq!(system.device_written_bytes_per_op, Some(4096.0));
    assert!((system.latency_us.p50 - 1_000.0).abs() < 2.0 && (system.latency_us.p99 - 2_000.0).abs() < 3.0);
    // Rounds are compared with their neighbours: 3 and 2, 1/4 and 1/2.
    assert_eq!(report.ratios[0].achieved, Some(2.5));
    assert!((report.ratios[0].p50.unwrap() - 0.375).abs() < 0.002);
    assert_eq!(report.ratios[0].server_cpu, Some(1.0));
}

#[test]
fn no_ratio_of_rates_or_latencies_is_printed_if_the_generator_was_the_limit() {
    let mut report = report();
    report.system.generator.limit = Some("busy".to_owned());
    report.ratios = vec![ratio(&report.system, &report.rivals[0])];

    let in_json = &serde_json::json!(report)["ratios"][0];
    assert!(["achieved", "p50", "p99"].iter().all(|name| in_json[name].is_null()), "{in_json}");
    let text = table::format(&report);
    assert!(text.contains("ringraft / etcd:  server CPU 1.00x  (no ratio of rates or latencies"), "{text}");
}

#[test]
fn refusals_are_the_verdict_only_if_they_are_no_stray_errors() {
    for (refusals, is_refused) in [(1, false), (2_000, true)] {
        let mut system = report().system;
        system.errors = refusals;
        system.errors_by_kind.insert("server_error", refusals);
        system.error_texts.insert("NOPERM".to_owned(), refusals);

        let line = system.refusal_line();
        assert_eq!(line.as_deref(), is_refused.then_some("ringraft refused 2,000 of 4,000 operations: NOPERM"));
    }
}

#[test]
fn one_failure_anywhere_is_not_ok() {
    let mut report = report();
    assert!(report.ok());
    report.rivals[0].errors = 1;
    assert!(!report.ok());
    report.rivals[0].errors = 0;
    report.run.interrupted = true;
    assert!(!report.ok());
}

#[test]
fn the_table_shows_both_systems_and_the_errors() {
    let mut first = round(1_000, 1_000_000);
    first.outcome.recorder.record(LoadKind::Put, Err(ErrorKind::Overloaded), 1);
    let mut report = report();
    report.system = system(TargetName::Ringraft, &[first]);
    let text = table::format(&report);
    let nodes = "ringraft: per op, node 1: 6.00 us CPU, 0.25 flushes; node 2: 2.00 us CPU";
    for word in ["ringraft", "etcd", "achieved", "p99", "overloaded", "CPU", nodes] {
        assert!(text.contains(word), "{word} is missing:\n{text}");
    }
}

#[test]
fn a_report_ends_with_rate_percentiles_and_verdict() {
    let text = table::format(&report());
    let last_screen: Vec<&str> = text.lines().rev().take(24).collect();
    for row in ["achieved ops/s", "latency p50", "latency max"] {
        assert!(last_screen.iter().any(|line| line.contains(row)), "{row} has scrolled away:\n{text}");
    }
}

#[test]
fn a_rate_beyond_the_system_names_the_flags_that_measure_it() {
    let mut report = report();
    report.system = SystemReport { mode: "open", achieved_ops_s: 500.0, duration_s: 10.0, ..report.system };
    for (asked_ops_s, is_advised) in [(500, false), (900, true)] {
        report.system.asked_ops_s = Some(asked_ops_s);
        let text = table::format(&report);
        assert_eq!(text.contains("--closed") && text.contains("sweep --search"), is_advised, "{text}");
    }
}

#[test]
fn a_late_stall_is_no_overload() {
    let mut report = report();
    report.system = SystemReport { mode: "open", achieved_ops_s: 500.0, duration_s: 10.0, ..report.system };

    report.system = SystemReport { asked_ops_s: Some(900), keeps_up_outside_stalls: true, ..report.system };
    let text = table::format(&report);
    assert!(text.contains("ringraft kept up with 900 ops/s except while it stalled"), "{text}");
    assert!(!text.contains("did not keep up") && !text.contains("sweep --search"), "{text}");
}

#[test]
fn unused_cores_are_named_before_the_verdict_and_in_json() {
    let mut report = report();
    report.host.processors = 32;
    let recordings: Vec<Recording> = (0..=report.rivals.len()).map(|_| Recording::default()).collect();
    report.system.generator.threads = 1;
    let (conditions, samples) = Default::default();
    let mut ended = Ended { report, recordings, keys_written: 0, conditions, samples, window_start_ns: 0 };

    ended.name_unused_cores(LocalRun { nodes: 3, shards: 1, groups: None, has_default_rate: true });

    let text = table::format(&ended.report);
    let advice = text.lines().nth_back(1).unwrap().strip_prefix("ringraft: ").unwrap();
    assert!(advice.contains("28 of 32 cores") && advice.contains("--shards 8"), "{text}");
    assert_eq!(ended.figures()["unused_cores"], advice);
}

#[test]
fn repeated_events_are_merged_unless_they_fall_in_a_stall() {
    let zeroing = |at_s: u64| RunEvent::new(at_s * 1_000_000_000, 0, EventKind::Background, "zeroing".to_owned());
    let mut report = report();
    report.system.stalls_s = vec![[6.9, 7.4]];
    report.system.events.listed = [1, 3, 5, 7].map(zeroing).into();
    let text = table::format(&report);
    let lines: Vec<&str> =
        text.lines().filter(|line| line.starts_with("ringraft") && line.contains("zeroing")).collect();
    assert_eq!(lines, ["ringraft: at 7.0 s zeroing", "ringraft: events: 3 x zeroing"]);
}

#[test]
fn an_election_keeps_its_line_among_many_events() {
    let event = |kind, text: &str| RunEvent::new(7_000_000_000, 0, kind, text.to_owned());
    let mut report = report();
    report.system.stalls_s = vec![[6.9, 7.4]];
    report.system.events.listed = vec![event(EventKind::Background, "zeroing"); 9];
    report.system.events.listed.push(event(EventKind::Election, "node 2 leads group 0"));

    let text = table::format(&report);
    assert!(text.contains("at 7.0 s node 2 leads group 0\nringraft: events: 9 x zeroing"), "{text}");
}

#[test]
fn random_arrivals_are_judged_by_the_operations_that_were_due() {
    let calm = SystemReport { mode: "open", ..system(TargetName::Ringraft, &[round(500, 1_000_000)]) };

    // With `--operations`, the offered rate is the answered one.
    for (drawn_ops_s, answered, is_reached) in
        [(9_000.0, 9_000.0, true), (9_990.0, 9_990.0, true), (9_990.0, 9_000.0, false)]
    {
        let mut report = SystemReport { offered_ops_s: answered, achieved_ops_s: answered, ..calm.clone() };
        report.asked_ops_s = Some(10_000);
        report.drawn_ops_s = Some(drawn_ops_s);
        report.conclude(&Recorder::new());

        let (is_good, verdict) = report.goal();
        assert_eq!((is_good, report.goal_reached), (is_reached, is_reached), "{verdict}");
    }
}

#[test]
fn medians() {
    assert_eq!(median(vec![]), None);
    assert_eq!(median(vec![3.0, 1.0, 2.0]), Some(2.0));
    assert_eq!(median(vec![4.0, 1.0]), Some(2.5));
}

#[test]
fn the_generator_is_the_limit_if_it_is_busy_and_behind() {
    let limit = |system: &SystemReport, cpu_percent, core_wait_percent, collector_wait_percent| {
        let generator =
            GeneratorReport { cpu_percent, core_wait_percent, collector_wait_percent, ..Default::default() };
        let mut system = SystemReport { generator, ..system.clone() };
        system.conclude(&Recorder::new());
        system.generator.limit.unwrap_or_default()
    };
    let closed = system(TargetName::Ringraft, &[round(1_000, 400_000)]);
    assert_eq!(limit(&closed, 50.0, 20.0, 0.0), "");
    assert!(limit(&closed, 97.0, 1.0, 0.0).ends_with("more --threads"));
    assert!(limit(&closed, 45.0, 50.0, 0.0).ends_with("cores of its own"));
    assert!(limit(&closed, 45.0, 5.0, 45.0).ends_with("several generators"));
    let on_time = SystemReport { mode: "open", service_us: closed.latency_us, ..closed };
    assert_eq!(limit(&on_time, 97.0, 1.0, 0.0), "");
    assert_ne!(limit(&SystemReport { achieved_ops_s: 900.0, ..on_time }, 97.0, 1.0, 0.0), "");
}

#[test]
fn a_run_is_judged_by_what_was_asked_for() {
    let judged = |asked_ops_s, report: &SystemReport| SystemReport { asked_ops_s, ..report.clone() }.goal();
    let closed = system(TargetName::Ringraft, &[round(500, 20_000_000)]);
    let open = SystemReport { mode: "open", ..closed.clone() };
    assert_eq!(judged(Some(500), &open), (true, "ringraft kept up with 500 ops/s: p99 20.00 ms".to_owned()));
    assert_eq!(judged(None, &closed), (true, "ringraft answered 500 ops/s in a closed loop: p99 20.00 ms".to_owned()));
    assert!(!judged(Some(900), &open).0, "with --operations the offered rate is the answered one");
    let behind = SystemReport { offered_ops_s: 900.0, errors: 3, ..open.clone() };
    let said = "ringraft did not keep up with 900 ops/s: only 500 ops/s answered, 3 errors";
    assert_eq!(judged(Some(900), &behind), (false, said.to_owned()));
    let default = SystemReport { offered_ops_s: 10_000.0, ..open };
    let said = "ringraft did not reach 10,000 ops/s with a p99 below 10 ms: a p99 of 20.00 ms";
    assert_eq!(judged(Some(10_000), &default), (false, said.to_owned()));
}
