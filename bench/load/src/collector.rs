//! The thread that does the bookkeeping of one round: intervals, steps, events, the check, and the line of progress.
//!
//! It keeps that work away from the load threads, whose delays would count as latency. The *window* is the measured
//! part of the round, after the warm-up.
//! Invariant: its memory does not grow with the number of operations, and only the ledger's with the length of the round.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal as _;
use std::sync::mpsc::Receiver;

use ringraft_checker::linearizability::stream::KeyCall;

use crate::clock::{Clock, MonotonicClock};
use crate::driver::journal::{Finished, JournalPage, ToCollector};
use crate::figures::{LatencyPercentiles, count, time};
use crate::ledger::{Delay, Ledger, Suspect};
use crate::nodes::{EVENTS_MAX, EventKind, NodeNews, RunEvent, RunEvents};
use crate::progress::{self, Field, ProgressLine};
use crate::steps::{AcknowledgedWrite, StepSums, Tracer};
use crate::team::GeneratorReport;
use crate::timeline::{Slice, Timeline};
use crate::verification::{Verification, Verifier};

const SECOND_NS: u64 = 1_000_000_000;

/// A node's CPU time in µs and its log flushes; each is `None` if the node does not report it.
pub type NodeUse = [Option<f64>; 2];

/// The collector's results for one round.
pub struct Collected {
    /// The intervals of the window, and its stalls.
    pub timeline: Timeline,
    /// Where the writes spent their time.
    pub steps: StepSums,
    /// The waits of the operations, and what may have caused them.
    pub ledger: Ledger,
    /// What the nodes have reported within the window.
    pub events: RunEvents,
    /// The resource usage that each node reported for the window.
    pub used: BTreeMap<u64, NodeUse>,
    /// The nodes' warnings about what their machines do not provide, each with its node id.
    pub caveats: BTreeSet<(u64, String)>,
    /// `None` without `--verify`.
    pub verification: Option<Verification>,
    /// The failed writes, which may still take effect in a later round.
    pub failed_writes: Vec<KeyCall>,
    /// The latest intended start of an operation of the window; 0 if it had none.
    pub last_due_ns: u64,
    /// The utilization of the busiest load thread. The caller fills it in, since the load threads measure it.
    pub busiest: GeneratorReport,
}

/// The collector of one round, with the components that it feeds.
pub struct Collector {
    /// The clock of the run.
    pub clock: MonotonicClock,
    /// When the warm-up ends, by that clock.
    pub window_start_ns: u64,
    /// An empty timeline with the planned length of the window.
    pub timeline: Timeline,
    /// The timeline gets coarser rather than have more intervals.
    pub intervals_max: usize,
    /// `None` if no node is asked for its timestamps.
    pub tracer: Option<Tracer>,
    /// `None` without `--verify`.
    pub verifier: Option<Verifier>,
    /// The system's name in the progress line; `None` disables that line.
    pub label: Option<&'static str>,
    /// Whether the round will last for its whole window, so that a bar can show its progress.
    pub has_known_end: bool,
}

/// The state that the collector accumulates while it runs.
#[derive(Default)]
struct RoundTally {
    ledger: Ledger,
    events: RunEvents,
    used: BTreeMap<u64, NodeUse>,
    caveats: BTreeSet<(u64, String)>,
    /// The latest counters of each node, and their time.
    readings: BTreeMap<u64, NodeReading>,
    last_due_ns: u64,
    /// The failed operations of the window.
    errors: u64,
    /// The operations that have ended since the last progress line.
    since_line: Slice,
    /// The time of the last progress line, or else of the first journal page; 0 before that page.
    last_line_ns: u64,
    /// The unfinished operations of each load thread.
    threads: BTreeMap<usize, Unfinished>,
}

/// The cumulative counters that a node reported at one moment.
struct NodeReading {
    at_ns: u64,
    /// CPU time in µs, and log flushes.
    counters: [Option<u64>; 2],
}

/// The operations of a load thread that have not ended.
struct Unfinished {
    /// Sent and unanswered.
    outstanding: usize,
    /// Due and unsent.
    backlog: u64,
}

impl Collector {
    /// Runs until all senders are gone.
    pub fn run(mut self, messages: Receiver<ToCollector>) -> Collected {
        let mut tally = RoundTally { ledger: Ledger::new(self.window_start_ns), ..RoundTally::default() };
        for message in messages {
            match message {
                ToCollector::Page(page) => self.read_page(&page, &mut tally),
                ToCollector::News(news) => self.note_news(news, &mut tally),
                ToCollector::WindowEnded(at_ns) => {
                    self.timeline.window_ns = self.timeline.window_ns.min(at_ns.saturating_sub(self.window_start_ns));
                    if self.label.take().is_some() {
                        progress::clear_line();
                    }
                }
            }
        }
        self.timeline.stalls.tidy();
        tally.events.listed.retain(|event| event.at_s * 1e9 <= self.timeline.window_ns as f64);
        let (verification, failed_writes) = self.verifier.map(Verifier::finish).unzip();
        Collected {
            timeline: self.timeline,
            steps: self.tracer.map(Tracer::finish).unwrap_or_default(),
            ledger: tally.ledger,
            events: tally.events,
            used: tally.used,
            caveats: tally.caveats,
            verification,
            failed_writes: failed_writes.unwrap_or_default(),
            last_due_ns: tally.last_due_ns,
            busiest: GeneratorReport::default(),
        }
    }

    fn read_page(&mut self, page: &JournalPage, tally: &mut RoundTally) {
        for (operation, count) in &page.finished {
            self.record(operation, *count, &mut tally.ledger);
            if operation.is_measured {
                tally.last_due_ns = tally.last_due_ns.max(operation.intended_ns);
                tally.errors += operation.error.map_or(0, |_| u64::from(*count));
            }
            if self.label.is_some() {
                add_to_slice(&mut tally.since_line, operation, *count);
            }
        }
        let now_ns = self.clock.now();
        // Advance the tracer to the time of the last operation, not to the current time. If this thread lags, the
        // nodes' timestamps for later writes are still in its queue.
        if let (Some(tracer), Some((last, _))) = (&mut self.tracer, page.finished.last()) {
            tracer.advance(last.ended_ns);
        }
        if let Some(verifier) = &mut self.verifier {
            verifier.add(page.thread, &page.calls, page.reported_before_ns);
        }
        tally.threads.insert(page.thread, Unfinished { outstanding: page.outstanding, backlog: page.backlog });
        for span_ns in &page.absences_ns {
            // The mean of the threads counts, so that a pause of the whole process counts once.
            let absence = Delay::throughout(Suspect::Generator, None, span_ns.clone());
            tally.ledger.add_delay(&Delay { lost_ns: absence.lost_ns / tally.threads.len() as u64, ..absence });
        }
        if tally.last_line_ns == 0 {
            tally.last_line_ns = now_ns;
        } else if let Some(label) = self.label.filter(|_| now_ns >= tally.last_line_ns + SECOND_NS) {
            self.progress_line(label, now_ns, std::io::stderr().is_terminal(), tally).show();
        }
    }

    /// Records `count` identical operations. An operation that started in the warm-up counts only for the throughput.
    fn record(&mut self, operation: &Finished, count: u32, ledger: &mut Ledger) {
        let Finished { intended_ns, sent_ns, ended_ns, .. } = *operation;
        let Some(since_ns) = ended_ns.checked_sub(self.window_start_ns) else { return };
        let interval = self.timeline.at(since_ns, self.intervals_max);
        if !operation.is_measured {
            interval.achieved += if operation.error.is_none() { u64::from(count) } else { 0 };
            return;
        }
        add_to_slice(interval, operation, count);
        interval.slowest = interval.slowest.max((ended_ns.saturating_sub(intended_ns), since_ns));
        let wait = intended_ns.saturating_sub(self.window_start_ns) as f64 / 1e9..since_ns as f64 / 1e9;
        ledger.add_wait(wait.clone(), operation.error.is_some());
        self.timeline.stalls.note(wait, operation.error.map_or(0, |_| count.into()));
        if let (Some(tracer), Some(entry)) = (&mut self.tracer, operation.entry) {
            tracer.add_write(AcknowledgedWrite { intended_ns, sent_ns, ended_ns, entry }, count);
        }
    }

    fn note_news(&mut self, news: NodeNews, tally: &mut RoundTally) {
        match news {
            NodeNews::Times { node, entries } => {
                if let Some(tracer) = self.tracer.as_mut().filter(|_| self.clock.now() >= self.window_start_ns) {
                    tracer.add_times(node, &entries);
                }
            }
            NodeNews::Event { at_ns, length_ns, node, kind, text, led_before } => {
                let Some(event) = self.event_after_warmup(at_ns, length_ns, kind, text) else { return };
                if let (EventKind::Background, Some(node)) = (kind, node) {
                    tally.ledger.add_task(&event.text, node, event.at_s..event.at_s + event.length_s);
                }
                self.keep_event(RunEvent { node, led_before, ..event }, &mut tally.events);
            }
            NodeNews::DiskDelay { at_ns, length_ns, node } => {
                tally.ledger.add_delay(&Delay::throughout(Suspect::Disk, Some(node), at_ns..at_ns + length_ns));
            }
            NodeNews::LinkDelay { at_ns, length_ns, node } => {
                tally.ledger.add_delay(&Delay::throughout(Suspect::Link, Some(node), at_ns..at_ns + length_ns));
            }
            NodeNews::Caveat { node, text } => _ = tally.caveats.insert((node, text)),
            NodeNews::Used { at_ns, node, cpu_us, log_flushes } => {
                self.add_usage(node, NodeReading { at_ns, counters: [cpu_us, log_flushes] }, tally);
            }
        }
    }

    /// Adds the growth of a node's counters since its previous reading. If only a part of that time lies in the window,
    /// the growth counts in proportion.
    fn add_usage(&self, node: u64, reading: NodeReading, tally: &mut RoundTally) {
        let (at_ns, counters) = (reading.at_ns, reading.counters);
        let Some(previous) = tally.readings.insert(node, reading) else { return };
        let end_ns = self.window_start_ns + self.timeline.window_ns;
        let inside_ns = at_ns.min(end_ns).saturating_sub(previous.at_ns.max(self.window_start_ns));
        let share = inside_ns as f64 / at_ns.saturating_sub(previous.at_ns).max(1) as f64;
        let sums = tally.used.entry(node).or_default();
        for ((sum, before), now) in sums.iter_mut().zip(previous.counters).zip(counters) {
            let (Some(before), Some(now)) = (before, now) else { continue };
            // The counters of a restarted node begin at zero.
            let growth = now.checked_sub(before).unwrap_or(now);
            *sum = Some(sum.unwrap_or(0.0) + growth as f64 * share);
        }
    }

    /// Adds an event, and drops the least important ones when the list has grown too long.
    fn keep_event(&self, event: RunEvent, events: &mut RunEvents) {
        events.listed.push(event);
        if events.listed.len() > 3 * EVENTS_MAX {
            // Events are ranked by the stalls near them. Exempt the newest events, because a stall is known only once
            // the delayed operations have ended.
            let newest = events.listed.split_off(2 * EVENTS_MAX);
            events.keep(EVENTS_MAX, &self.timeline.stalls.spans());
            events.listed.extend(newest);
        }
    }

    /// The part of an event that lies after the warm-up; `None` if the event ended earlier.
    fn event_after_warmup(&self, at_ns: u64, length_ns: u64, kind: EventKind, text: String) -> Option<RunEvent> {
        let end_ns = (at_ns + length_ns).checked_sub(self.window_start_ns)?;
        let since_ns = at_ns.saturating_sub(self.window_start_ns);
        Some(RunEvent::new(since_ns, end_ns - since_ns, kind, text))
    }

    /// Formats the progress line for the last second, and resets the counts for the next.
    fn progress_line(&self, label: &str, now_ns: u64, is_terminal: bool, tally: &mut RoundTally) -> ProgressLine {
        let second = std::mem::take(&mut tally.since_line);
        let began_ns = std::mem::replace(&mut tally.last_line_ns, now_ns);

        let mut line = ProgressLine::default();
        if is_terminal && self.has_known_end {
            line.add_bar(now_ns.saturating_sub(self.window_start_ns) as f64 / self.timeline.window_ns.max(1) as f64);
        }
        line.add(Field::Label, label.to_owned());

        // The time since the window began, rounded to whole seconds; `None` until that rounds to 1.
        let measured_s = now_ns.checked_sub(self.window_start_ns + SECOND_NS / 2).map(|ns| ns / SECOND_NS + 1);
        let phase = measured_s.map_or("warm-up".to_owned(), |seconds| format!("{seconds} s"));
        line.add(Field::Phase, format!(" {phase:>7}"));

        let rate = count(second.achieved as f64 * 1e9 / (now_ns - began_ns) as f64);
        line.add(Field::Rate, format!(" {rate:>7} ops/s"));

        let latency = LatencyPercentiles::of(&second.latencies.histogram(None));
        if latency.samples > 0 {
            line.add(Field::P50, format!("  p50 {}", time(latency.p50)));
            line.add(Field::P99, format!("  p99 {}", time(latency.p99)));
            line.add(Field::Max, format!("  max {}", time(latency.max)));
        }

        // On a terminal the next line replaces this one, so it counts all errors of the window. The warm-up has only
        // those of the second.
        let errors = if is_terminal && tally.errors > 0 { tally.errors } else { second.errors };
        let outstanding: usize = tally.threads.values().map(|thread| thread.outstanding).sum();
        let backlog: u64 = tally.threads.values().map(|thread| thread.backlog).sum();
        for (field, name, number) in [
            (Field::Outstanding, "outstanding", outstanding as u64),
            (Field::Behind, "behind", backlog),
            (Field::Errors, "errors", errors),
        ] {
            if number > 0 {
                line.add(field, format!("  {name} {}", count(number as f64)));
            }
        }
        line
    }
}

fn add_to_slice(interval: &mut Slice, operation: &Finished, count: u32) {
    let latency_ns = operation.ended_ns.saturating_sub(operation.intended_ns);
    if operation.error.is_none() {
        interval.achieved += u64::from(count);
    } else {
        interval.errors += u64::from(count);
    }
    if operation.error.is_none_or(|error| error.is_a_latency(latency_ns)) {
        interval.latencies.add(operation.kind, latency_ns, count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::targets::operation::ErrorKind;
    use crate::workload::LoadKind;

    /// The lines for a second in which 1,200 operations time out, and for a calm second after it.
    fn lines(is_terminal: bool, columns: usize) -> [String; 2] {
        let mut collector = Collector {
            clock: MonotonicClock::start(),
            window_start_ns: 0,
            timeline: Timeline::new(0, 10 * SECOND_NS),
            intervals_max: 100,
            tracer: None,
            verifier: None,
            label: Some("ringraft"),
            has_known_end: true,
        };
        let timeout = Finished {
            kind: LoadKind::Put,
            error: Some(ErrorKind::Timeout),
            is_measured: true,
            intended_ns: 0,
            sent_ns: 0,
            ended_ns: SECOND_NS / 2,
            entry: None,
        };
        let page = JournalPage {
            finished: vec![(timeout, 1_200)],
            outstanding: 16_384,
            backlog: 9_000,
            ..JournalPage::default()
        };

        let mut tally = RoundTally::default();
        collector.read_page(&page, &mut tally);
        tally.last_line_ns = 0;
        [1, 2].map(|second| {
            collector.progress_line("ringraft", second * SECOND_NS, is_terminal, &mut tally).fitted(columns)
        })
    }

    #[test]
    fn a_terminal_of_any_width_shows_the_errors_and_keeps_them() {
        for columns in 12..=140 {
            for line in lines(true, columns) {
                assert!(line.len() <= columns && line.ends_with("errors 1,200"), "{columns} columns: {line}");
            }
        }
        assert_eq!(lines(true, 80)[0], "ringraft     1 s       0 ops/s  p99 500.17 ms  behind 9,000  errors 1,200");
    }

    #[test]
    fn a_log_gets_all_fields_and_the_errors_of_each_second() {
        let [failing, calm] = lines(false, usize::MAX);
        assert!(failing.ends_with("max 500.17 ms  outstanding 16,384  behind 9,000  errors 1,200"), "{failing}");
        assert_eq!(calm, "ringraft     2 s       0 ops/s  outstanding 16,384  behind 9,000");
    }
}
