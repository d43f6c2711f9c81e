//! A finished run: its report, its verdict, and the files of `--output`.

use std::fs;
use std::path::Path;

use hdrhistogram::Histogram;
use ringraft_load::ledger::Ledger;
use ringraft_load::nodes::EVENTS_MAX;
use ringraft_load::recorder::Recorder;
use ringraft_load::samples::OperationSample;
use ringraft_load::steps::StepSums;
use ringraft_load::timeline::{Timeline, placed, placed_stalls};
use ringraft_page::{Chart, Grid};
use serde::{Deserialize, Serialize};

use super::causes::Witness;
use super::error::BenchError;
use super::pictures::Plotted;
use super::report::{BenchReport, SystemReport};
use super::story::Evidence;
use super::unused_cores::{self, LocalRun};
use super::{hgrm, hlog, pictures, report_page, table};
use crate::flags::conditions::FailCondition;

/// The report in the directory of `--output`.
pub(crate) const REPORT: &str = "report.json";

/// The data of one system that is not in its report. Only what the interval log also lacks is serialized.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Recording {
    #[serde(skip)]
    pub(crate) total: Recorder,
    /// One for each round.
    pub(crate) windows: Vec<Timeline>,
    pub(crate) steps: StepSums,
    /// One for each round. A merged report has none, and comes with the causes that its generators have named.
    #[serde(skip)]
    pub(crate) ledgers: Vec<Ledger>,
}

impl Recording {
    /// Completes the report of the system with all that follows from its figures, and with the verdict.
    pub(crate) fn conclude(&self, system: &mut SystemReport) {
        system.conclude(&self.total);
        let noted = &placed_stalls(&self.windows);
        system.events.keep(EVENTS_MAX, &noted.spans());

        let SystemReport { events, causes, generator, .. } = &*system;
        let witness = if self.ledgers.is_empty() { Witness::Reports(causes) } else { Witness::Ledgers(&self.ledgers) };
        let is_generator_limit = generator.limit.is_some();
        let intervals = &placed(&self.windows);
        let story = Evidence { system, intervals, noted, events, witness, is_generator_limit }.story();

        system.verdict = story.sentences;
        system.causes = story.causes;
        system.disturbances = story.disturbances;
        system.stalls_s = story.stalls_s;
        system.keeps_up_outside_stalls = story.keeps_up_outside_stalls;
    }
}

/// A finished run: its report and the data for the `--output` files.
pub struct Ended {
    /// Its figures.
    pub report: BenchReport,
    /// The recordings of the first system and of each rival.
    pub(crate) recordings: Vec<Recording>,
    pub(crate) keys_written: u64,
    /// The conditions of `--fail-if`, for the page.
    pub conditions: Vec<FailCondition>,
    /// The operations of the first system's last round, in the order in which they ended, if they were to be kept.
    pub samples: Vec<OperationSample>,
    /// When the window of that round began, by the run's clock.
    pub window_start_ns: u64,
}

impl Ended {
    fn plotted(&self) -> Vec<Plotted<'_>> {
        let systems = self.report.systems().zip(&self.recordings);
        systems.map(|(system, it)| Plotted { system, total: &it.total, intervals: placed(&it.windows) }).collect()
    }

    /// The report of `--json`.
    #[must_use]
    pub fn figures(&self) -> serde_json::Value {
        serde_json::to_value(&self.report).expect("a report has only string keys")
    }

    /// The latencies of the first system.
    #[must_use]
    pub fn latencies(&self) -> Histogram<u64> {
        self.recordings[0].total.response()
    }

    /// The plot of its latency over time.
    #[must_use]
    pub fn latency_over_time(&self) -> Chart {
        pictures::latency_over_time(&self.plotted())
    }

    /// The figures of several runs side by side, each under its name.
    #[must_use]
    pub fn side_by_side(runs: &[(&str, &Self)]) -> Grid {
        table::figures(&runs.iter().map(|(name, ended)| (*name, &ended.report.system)).collect::<Vec<_>>())
    }

    /// Lets the report name the cores that this temporary cluster and the generator have left unused.
    pub fn name_unused_cores(&mut self, run: LocalRun) {
        let cores = self.report.host.processors as u32;
        let system = &mut self.report.system;
        system.unused_cores = unused_cores::advice(run, system.generator.threads, cores);
    }

    /// A sentence for each condition that is met.
    fn met(&self, conditions: &[FailCondition]) -> Vec<String> {
        let figures = self.figures();
        let totals: Vec<&Recorder> = self.recordings.iter().map(|recording| &recording.total).collect();
        conditions.iter().filter_map(|condition| condition.met_by(&figures, &totals)).collect()
    }

    /// How many keys from the first one on the run may have written to the first system: `--keys`, and its inserts.
    #[must_use]
    pub fn keys_written(&self) -> u64 {
        self.keys_written
    }

    /// Whether `--verify` found a system not to be linearizable.
    #[must_use]
    pub fn has_violation(&self) -> bool {
        self.verdicts().any(|linearizable| linearizable == Some(false))
    }

    fn verdicts(&self) -> impl Iterator<Item = Option<bool>> {
        self.report.systems().filter_map(|system| Some(system.verification.as_ref()?.linearizable))
    }

    /// The results of `--verify` as text, with the verdicts last.
    #[must_use]
    pub fn verification(&self) -> Vec<String> {
        table::verification(&self.report)
    }

    /// Whether the run is ok, all that was to be verified is proved, and no condition is met. A
    /// condition on `errors` or `error_rate` replaces the rule that the first system has none.
    ///
    /// # Errors
    /// The run has failed. The error has a sentence for each condition that is met.
    pub fn judge(&self, conditions: &[FailCondition]) -> Result<(), Vec<String>> {
        let met = self.met(conditions);
        let mut report = self.report.clone();
        if conditions.iter().any(FailCondition::is_about_errors) {
            report.system.errors = 0;
        }
        let is_good = met.is_empty() && report.ok() && self.verdicts().all(|linearizable| linearizable == Some(true));
        if is_good { Ok(()) } else { Err(met) }
    }

    /// Writes the files of `--output`.
    pub fn write(&self, dir: &Path) -> Result<(), BenchError> {
        let error = |name: &str, source| BenchError::Output { path: dir.join(name).display().to_string(), source };
        let write = |name: &str, text: &str| fs::write(dir.join(name), text).map_err(|source| error(name, source));
        write(REPORT, &(self.report.to_json() + "\n"))?;
        for (system, recording) in self.report.systems().zip(&self.recordings) {
            let name = system.target.name();
            for (kind, recorder) in recording.total.kinds() {
                write(&format!("{name}-{}.hgrm", kind.name()), &hgrm::format(&recorder.response))?;
                write(&format!("{name}-{}-service.hgrm", kind.name()), &hgrm::format(&recorder.service))?;
            }
            let log = format!("{name}.hlog");
            write(&log, &hlog::format(&recording.windows, &recording.total).map_err(|source| error(&log, source))?)?;
            write(&format!("{name}-timeline.json"), &(serde_json::to_string(recording).expect("it is JSON") + "\n"))?;
        }
        let plotted = self.plotted();
        write("latency.svg", &pictures::by_percentile(&plotted).svg()?)?;
        write("latency-over-time.svg", &pictures::latency_over_time(&plotted).svg()?)?;
        write("throughput.svg", &pictures::throughput(&plotted).svg()?)?;
        write("report.html", &report_page::page(&self.report, &plotted, &self.met(&self.conditions)).html())
    }

    /// Prints the report on standard output, as one JSON object or as a table.
    pub fn print(&self, json: bool) -> std::io::Result<()> {
        use std::io::Write as _;
        let mut out = std::io::stdout().lock();
        writeln!(out, "{}", if json { self.report.to_json() } else { table::format(&self.report) })?;
        out.flush()
    }
}

/// Creates the `--output` directory before the run. Fails if it already holds a report.
pub fn prepare_output(dir: &Path) -> Result<(), BenchError> {
    let error = |source| BenchError::Output { path: dir.display().to_string(), source };
    fs::create_dir_all(dir).map_err(error)?;
    let path = dir.join(REPORT);
    if path.try_exists().map_err(error)? {
        return Err(BenchError::Exists { path: path.display().to_string() });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_that_is_there_already_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let output = dir.path().join("a/b");
        prepare_output(&output).unwrap();
        prepare_output(&output).unwrap();
        fs::write(output.join("report.json"), "kept").unwrap();
        let error = prepare_output(&output).unwrap_err().to_string();
        assert!(error.contains("report.json exists already"), "{error}");
        assert_eq!(fs::read_to_string(output.join("report.json")).unwrap(), "kept");
        assert!(prepare_output(&output.join("report.json")).is_err(), "no directory");
    }
}
