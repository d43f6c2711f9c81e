//! Made-up runs of a day, from the journal to the files and back through `merge`.

use std::sync::mpsc;

use ringraft_load::clock::MonotonicClock;
use ringraft_load::collector::Collector;
use ringraft_load::driver::journal::{Finished, JournalPage, ToCollector};
use ringraft_load::nodes::{EventKind, NodeNews};
use ringraft_load::recorder::Recorder;
use ringraft_load::targets::TargetFacts;
use ringraft_load::targets::operation::ErrorKind;
use ringraft_load::timeline::{INTERVALS_MAX, Timeline};
use ringraft_load::workload::LoadKind;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::ended::{Ended, Recording};
use super::report::{BenchReport, Deployment, SystemReport, of_system};
use crate::flags::{BenchArgs, TargetName};
use crate::runner::run::run_facts;
use crate::watch::host::HostFacts;

const MS: u64 = 1_000_000;
const S: u64 = 1_000 * MS;
const DAY_S: u64 = 86_400;

#[derive(Default)]
struct MadeUpDay {
    messages: Vec<ToCollector>,
    total: Recorder,
}

impl MadeUpDay {
    fn put(&mut self, intended_ns: u64, latency_ns: u64, error: Option<ErrorKind>) {
        let (kind, sent_ns, ended_ns) = (LoadKind::Put, intended_ns, intended_ns + latency_ns);
        let put = Finished { kind, error, is_measured: true, intended_ns, sent_ns, ended_ns, entry: None };
        self.total.record(kind, error.map_or(Ok(latency_ns), Err), latency_ns);
        self.messages.push(ToCollector::Page(JournalPage { finished: vec![(put, 1)], ..JournalPage::default() }));
    }

    fn event(&mut self, kind: EventKind, node: u64, at_ns: u64, length_ns: u64) {
        let text = format!("{} {node}", kind.name());
        self.messages.push(ToCollector::News(NodeNews::of_node(at_ns, length_ns, node, kind, text)));
    }

    /// An event that concerns node 1 as a leader.
    fn event_of_leader(&mut self, kind: EventKind, node: u64, at_ns: u64, length_ns: u64) {
        let text = format!("{} {node}", kind.name());
        let news = NodeNews::Event { at_ns, length_ns, node: Some(node), kind, text, led_before: vec![1] };
        self.messages.push(ToCollector::News(news));
    }

    /// Its report, and a directory with its files.
    fn written(self) -> (Value, TempDir) {
        let (sender, messages) = mpsc::channel();
        self.messages.into_iter().for_each(move |message| sender.send(message).unwrap());
        let (clock, timeline, intervals_max) = (MonotonicClock::start(), Timeline::new(0, DAY_S * S), INTERVALS_MAX);
        let collector = Collector {
            clock,
            window_start_ns: 0,
            timeline,
            intervals_max,
            tracer: None,
            verifier: None,
            label: None,
            has_known_end: true,
        };
        let (collected, args) = (collector.run(messages), BenchArgs::defaults());
        let system =
            of_system(TargetName::Ringraft, &args, TargetFacts::default(), Deployment::default(), &[], &self.total);
        let mut system = SystemReport { duration_s: DAY_S as f64, ..system };
        let mut recording = Recording { total: self.total, windows: vec![collected.timeline], ..Recording::default() };
        system.events = collected.events;
        recording.ledgers.push(collected.ledger);
        recording.conclude(&mut system);
        system.generator.limit = Some("busy".to_owned());
        let (rivals, ratios, conditions, samples) = Default::default();
        let report = BenchReport {
            system,
            rivals,
            ratios,
            floor: None,
            run: run_facts(&args, 0, false),
            host: HostFacts::default(),
        };
        let ended =
            Ended { report, recordings: vec![recording], keys_written: 0, conditions, samples, window_start_ns: 0 };
        let dir = tempfile::tempdir().unwrap();
        ended.write(dir.path()).unwrap();
        (ended.figures(), dir)
    }

    /// Its report, the one that `merge` makes of its files, and its page.
    fn reported(self) -> ([Value; 2], String) {
        let (report, dir) = self.written();
        let merged = super::merge::merge(&[dir.path().to_owned()]).unwrap();
        ([report, merged.figures()], std::fs::read_to_string(dir.path().join("report.html")).unwrap())
    }
}

#[test]
fn a_known_delay_is_reported_from_microseconds_to_hours() {
    for delay_ns in [3_000, 7 * MS, 150 * S, 40_000 * S] {
        let mut day = MadeUpDay::default();
        day.put(0, delay_ns, None);
        for report in day.reported().0 {
            for figure in [&report["latency_us"]["p50"], &report["latency_us"]["max"], &report["service_us"]["p99"]] {
                assert!(
                    (figure.as_f64().unwrap() * 1e3 / delay_ns as f64 - 1.0).abs() < 0.002,
                    "{figure} of {delay_ns}"
                );
            }
            assert_eq!(report["generator"]["limit"], "busy");
        }
    }
}

#[test]
fn the_cause_of_a_stall_is_known_after_a_day_and_after_a_merge() {
    let mut day = MadeUpDay::default();
    for second in 0..DAY_S {
        day.put(second * S, if second == 50_000 { 400 * MS } else { MS }, None);
    }
    day.messages.push(ToCollector::News(NodeNews::DiskDelay { at_ns: 50_000 * S, length_ns: 390 * MS, node: 2 }));

    for report in day.reported().0 {
        let said = report["verdict"][0].as_str().unwrap();
        assert!(said.ends_with("400.00 ms, while the disk of node 2 was slow"), "{said}");
        assert_eq!(
            report["causes"],
            json!([{"cause": "disk", "nodes": [2], "task": null, "wait_s": [50_000.0, 50_000.4]}])
        );
    }
}

#[test]
fn a_merged_p99_has_the_cause_that_the_slowest_generator_found() {
    // One put in twenty waits for the disk of `node`, for `shortest_ms` or up to 5 ms more.
    let generator = |node, shortest_ms| {
        let mut day = MadeUpDay::default();
        for second in 0..2_000 {
            let waited_ns = if second % 20 == 7 { shortest_ms * MS + second * 2_500 } else { 0 };
            day.put(second * S, MS + waited_ns, None);
            if waited_ns > 0 {
                let delay = NodeNews::DiskDelay { at_ns: second * S, length_ns: waited_ns, node };
                day.messages.push(ToCollector::News(delay));
            }
        }
        day.written()
    };
    let disk_of = |node: u64| json!([{"cause": "disk", "nodes": [node], "task": null, "wait_s": null}]);

    let ((fast_report, fast), (slow_report, slow)) = (generator(2, 12), generator(3, 30));
    assert_eq!([&fast_report["causes"], &slow_report["causes"]], [&disk_of(2), &disk_of(3)]);

    for order in [[&fast, &slow], [&slow, &fast]] {
        let merged = super::merge::merge(&order.map(|dir| dir.path().to_owned())).unwrap();
        assert_eq!(merged.figures()["causes"], disk_of(3));
    }
}

#[test]
fn a_day_of_hiccups_hides_no_failover() {
    let mut day = MadeUpDay::default();
    for second in 0..DAY_S {
        let now = second * S;
        match second {
            // Both are in one interval, and longer than the timeout.
            70_001..70_005 | 70_031..70_033 => {
                (0..10).for_each(|step| day.put(now + step * 100 * MS, 50 * MS, Some(ErrorKind::Timeout)));
            }
            _ => day.put(now, if second % 80 == 9 { 150 * MS } else { MS }, None),
        }
        if let Some(seconds) = [(70_005, 4), (70_033, 2)].iter().find(|it| it.0 == second).map(|it| it.1) {
            day.event_of_leader(EventKind::Election, 2, now, 0);
            day.event_of_leader(EventKind::SilentNode, 1, now - seconds * S, seconds * S);
        } else if second % 10 == 7 {
            day.event(EventKind::SilentNode, 3, now, 230 * MS);
            day.event(EventKind::Election, 4, now, 0);
        } else if second == 86_000 {
            day.event(EventKind::Members, 5, now, 0);
        }
    }
    let (reports, page) = day.reported();
    for report in reports {
        let expected = json!([
            "node 1 went silent at 70001.0 s, and node 2 took over at 70005.0 s: operations waited up to 50.00 ms and 40 failed",
            "node 1 went silent at 70031.0 s, and node 2 took over at 70033.0 s: operations waited up to 50.00 ms and 20 failed",
            report["verdict"][2],
            "there were 1079 shorter stalls"
        ]);
        assert_eq!(report["verdict"], expected);
        let listed = report["events"].as_array().unwrap().iter().filter(|event| event["kind"] == "election").count();
        assert_eq!(report["events_unlisted"]["election"][0], 8_642 - listed);
        assert!(report.to_string().len() < 200_000);
    }
    let library_bytes = ringraft_page::PLOT_LIBRARY.len();
    assert!(page.len() - library_bytes < 1 << 20 && page.matches("<tr>").count() < 200);
    for part in ["8642 x election in all", ">election 2<", ">silent node 1<", ">members 5<"] {
        assert!(page.contains(part), "{part}");
    }
}
