//! Runs scenarios and collects the results. Each run gets its own directory and, if needed, its own network.
//!
//! Invariants: a scenario whose needs are not met is skipped, with the reason. The directory of a failed run is kept.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde::Serialize;
use tempfile::TempDir;

use super::cgroup::Cgroup;
use super::journal::{Journal, JournalEntry, milliseconds};
use super::load::LoadOptions;
use super::network::{Network, NetworkMember};
use super::rights::Need;
use super::scenario::ChaosScenario;
use super::setup::Environment;
use super::stage::ChaosStage;
use super::verdict::{self, NotLinearizable, RunSummary};
use super::{clocks, history};
use crate::namespace;

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RunVerdict {
    /// All checks passed.
    Ok,
    /// A step or a check failed.
    Failed,
    /// The scenario cannot run on this machine.
    Skipped,
}

/// One run of one scenario.
#[derive(Clone, Debug, Serialize)]
pub struct RunResult {
    /// The scenario.
    pub scenario: String,
    /// The number of the run, from 1.
    pub run: u32,
    /// How it ended.
    pub verdict: RunVerdict,
    /// Why it failed or was skipped.
    pub reason: Option<String>,
    /// How long it took.
    pub elapsed_ms: u64,
    /// The seed of the clients' random choices.
    pub seed: u64,
    /// For each failover, the time from the fault to the first write acknowledged by a new leader.
    pub failovers_ms: Vec<u64>,
    /// The statistics, if the run passed.
    pub summary: Option<RunSummary>,
    /// The journal.
    pub steps: Vec<JournalEntry>,
    /// The directory with the logs, the history and, if the run failed, the nodes' data.
    pub folder: Option<PathBuf>,
}

impl RunResult {
    /// The line that ends the run.
    #[must_use]
    pub fn line(&self) -> String {
        let reason = self.reason.as_deref().unwrap_or_default();
        let seconds = self.elapsed_ms as f64 / 1e3;
        match (self.verdict, &self.summary) {
            (RunVerdict::Skipped, _) => format!("{}: skipped: {reason}", self.scenario),
            (RunVerdict::Ok, Some(summary)) => {
                let mut seen = format!(
                    "{} calls are linearizable, {} of them unknown; longest gap between writes {} ms, memory {} MiB",
                    summary.counts.calls,
                    summary.counts.unknown,
                    summary.longest_gap_ms,
                    summary.memory_bytes >> 20
                );
                let mut add = |count: u64, what: &str| {
                    if count > 0 {
                        seen.push_str(&format!(", {count} {what}"));
                    }
                };
                add(summary.checked.undecided, "keys undecided");
                add(summary.packets_dropped, "packets dropped");
                add(summary.disk_faults, "disk requests met a fault");
                format!("{}: ok after {seconds:.1} s: {seen}", self.scenario)
            }
            (RunVerdict::Ok, None) => format!("{}: ok after {seconds:.1} s: the loss was found", self.scenario),
            (RunVerdict::Failed, _) => {
                let kept = self.folder.as_ref().map(|dir| format!("\n  kept: {}", dir.display()));
                format!("{}: FAILED after {seconds:.1} s: {reason}{}", self.scenario, kept.unwrap_or_default())
            }
        }
    }
}

/// Runs scenarios.
#[derive(Debug)]
pub struct Runner<'a> {
    environment: Environment<'a>,
    /// The directory in which temporary directories are made. It must be on a real disk.
    parent: PathBuf,
    /// Where results are kept.
    out: Option<PathBuf>,
    quiet: bool,
    probed: BTreeMap<Need, Option<String>>,
}

impl<'a> Runner<'a> {
    /// Creates a runner. With `quiet`, progress lines go to standard error, so that standard output is free for JSON.
    #[must_use]
    pub fn new(environment: Environment<'a>, parent: &Path, out: Option<&Path>, quiet: bool) -> Self {
        let (parent, out) = (parent.to_owned(), out.map(Path::to_owned));
        Self { environment, parent, out, quiet, probed: BTreeMap::new() }
    }

    /// Runs a scenario for the `run`th time.
    ///
    /// # Errors
    /// When no directory can be made; everything else is part of the result.
    pub fn run(&mut self, scenario: &ChaosScenario, run: u32) -> Result<RunResult> {
        let seed = self.environment.load.seed.wrapping_add(u64::from(run) - 1);
        let mut result = RunResult {
            scenario: scenario.name.to_owned(),
            run,
            verdict: RunVerdict::Skipped,
            reason: self.missing(scenario),
            elapsed_ms: 0,
            seed,
            failovers_ms: Vec::new(),
            summary: None,
            steps: Vec::new(),
            folder: None,
        };
        if result.reason.is_some() {
            return Ok(result);
        }
        let (dir, temporary) = self.make_dir(scenario, run)?;
        let environment = Environment { load: LoadOptions { seed, ..self.environment.load }, ..self.environment };
        let journal = Journal::begin(self.quiet);
        let performance = perform(scenario, environment, &dir, journal);
        let failure = performance.and_then(|performance| settle(scenario, performance, &mut result)).err();
        result.verdict = if failure.is_none() { RunVerdict::Ok } else { RunVerdict::Failed };
        result.reason = failure.map(|error| format!("{error:#}"));
        self.keep(&mut result, &dir, temporary)?;
        Ok(result)
    }

    /// Why the scenario cannot be run here.
    fn missing(&mut self, scenario: &ChaosScenario) -> Option<String> {
        let (probed, parent) = (&mut self.probed, &self.parent);
        if let Some(Err(error)) = scenario.setup.memory_bytes.first().map(|bytes| Cgroup::create(0, *bytes)) {
            return Some(format!("{error:#}"));
        }
        if let Some(Err(error)) = clocks::SCENARIOS.contains(&scenario.name).then(clocks::library) {
            return Some(format!("{error:#}"));
        }
        scenario.setup.needs.iter().find_map(|need| {
            let probe = || need.probe(parent).err().map(|error| format!("{error:#}"));
            probed.entry(*need).or_insert_with(probe).clone()
        })
    }

    fn make_dir(&self, scenario: &ChaosScenario, run: u32) -> Result<(PathBuf, Option<TempDir>)> {
        let Some(out) = &self.out else {
            let dir = TempDir::with_prefix_in("ringraft-chaos-", &self.parent);
            let dir = dir.with_context(|| format!("cannot make a directory in {}", self.parent.display()))?;
            return Ok((dir.path().to_owned(), Some(dir)));
        };
        // Do not overwrite earlier results.
        let dirs = (run..).map(|number| out.join(format!("{}-{number}", scenario.name)));
        let dir = dirs.into_iter().find(|dir| !dir.exists()).context("no number is free")?;
        fs::create_dir_all(&dir).with_context(|| format!("cannot make {}", dir.display()))?;
        Ok((dir, None))
    }

    /// Keeps the run's files if they were asked for or the run failed.
    fn keep(&self, result: &mut RunResult, dir: &Path, temporary: Option<TempDir>) -> Result<()> {
        let failed = result.verdict == RunVerdict::Failed;
        if !failed {
            remove_data(dir)?;
        }
        match temporary {
            Some(temporary) if !failed => return temporary.close().context("cannot remove the directory of the run"),
            Some(temporary) => drop(temporary.keep()),
            None => {}
        }
        result.folder = Some(dir.to_owned());
        let path = dir.join("result.json");
        fs::write(&path, serde_json::to_vec_pretty(result)?).with_context(|| format!("cannot write {}", path.display()))
    }
}

/// Copies a run's measurements into `result`. Returns an error if the run failed.
fn settle(scenario: &ChaosScenario, performance: Performance, result: &mut RunResult) -> Result<()> {
    result.elapsed_ms = performance.elapsed_ms;
    result.failovers_ms = performance.failovers_ms;
    result.steps = performance.steps;
    match performance.judged {
        Ok(_) if scenario.loses_writes => bail!("acknowledged writes were lost and the check did not find it"),
        Ok(summary) => {
            let nothing = "nothing was tried:";
            let needs = scenario.setup.needs;
            let (network, disk) = (needs.contains(&Need::Network), needs.contains(&Need::Disk));
            ensure!(!network || summary.packets_dropped > 0, "{nothing} no packet was dropped");
            ensure!(!disk || summary.disk_faults > 0, "{nothing} no request met a fault of its disk");
            result.summary = Some(summary);
        }
        Err(error) if scenario.loses_writes && error.is::<NotLinearizable>() => {
            result.steps.push(JournalEntry { elapsed_ms: result.elapsed_ms, text: format!("found: {error:#}") });
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Removes the nodes' data, which is not needed after a successful run.
fn remove_data(directory: &Path) -> Result<()> {
    for node in 1..=9 {
        let node = directory.join(format!("cluster/node-{node}"));
        for part in ["data", "backing", "backing.removed"] {
            match fs::remove_dir_all(node.join(part)) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(error).with_context(|| format!("cannot remove {}", node.join(part).display()));
                }
                _ => {}
            }
        }
        // Only some scenarios have a disk image.
        let _ = fs::remove_file(node.join("image"));
    }
    Ok(())
}

/// The raw result of a run.
struct Performance {
    judged: Result<RunSummary>,
    elapsed_ms: u64,
    failovers_ms: Vec<u64>,
    steps: Vec<JournalEntry>,
}

/// Runs the scenario in the clients' network namespace.
fn perform(
    scenario: &ChaosScenario,
    environment: Environment<'_>,
    directory: &Path,
    journal: Journal,
) -> Result<Performance> {
    let setup = &scenario.setup;
    let network = if setup.needs.contains(&Need::Network) { Some(Network::create(setup.nodes)?) } else { None };
    let namespace = network.as_ref().map(|network| network.namespace(NetworkMember::Clients));
    namespace::inside(namespace.as_deref(), || {
        let mut stage = ChaosStage::set(setup, environment, &directory.join("cluster"), network, journal)?;
        let judged = (scenario.steps)(&mut stage).and_then(|()| verdict::judge(&mut stage, directory));
        if let Some(load) = stage.load.take() {
            history::save(&load.stop()?, directory)?;
        }
        let elapsed_ms = milliseconds(stage.journal.elapsed());
        let (failovers_ms, steps) = (stage.failovers_ms.clone(), stage.journal.steps().to_vec());
        Ok(Performance { judged, elapsed_ms, failovers_ms, steps })
    })
}
