//! The environment of one benchmark: a running cluster, its loads, and a shared clock.
//!
//! Invariant: actions on the cluster during a load start and end within the load's measurement window.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use clap::{Command, FromArgMatches};
use ringraft_bench::clock::MonotonicClock;
use ringraft_bench::system::DeviceNumber;
use ringraft_bench::{BenchArgs, RunSignals, Sampled};
use ringraft_tools::local_cluster::{Http, Shape};

use super::Suite;
use crate::command::experiment::local_run::{LocalRun, servers};
pub(super) use crate::command::experiment::under_load::LoadContext;

/// Longest wait for anything the cluster has to do.
pub(super) const PATIENCE: Duration = Duration::from_secs(120);
/// The polling interval.
pub(super) const LOOK: Duration = Duration::from_millis(10);
/// Longer than any concurrent work, so that the end of the work ends the load.
const LOAD_MAX: Duration = Duration::from_secs(3_600);

/// A cluster under test.
pub(super) struct Testbed<'a> {
    pub(super) suite: &'a Suite,
    stop: &'a AtomicBool,
    local: LocalRun,
    devices: BTreeSet<DeviceNumber>,
}

impl<'a> Testbed<'a> {
    pub(super) fn start(suite: &'a Suite, stop: &'a AtomicBool) -> Result<Self> {
        let shape = Shape {
            nodes: suite.nodes,
            groups: 1,
            shards: 1,
            base_port: None,
            http: Http::Off,
            hosts: Vec::new(),
            node_arguments: [&["--lease-reads=on".to_owned()][..], &suite.node_arguments].concat(),
            secure: false,
        };
        let local = LocalRun::start(suite.dir.as_deref(), None, &shape)?;
        Ok(Self { suite, stop, local, devices: BTreeSet::new() })
    }

    /// Stops the cluster and returns the devices that held its files.
    pub(super) fn stop(self) -> Result<BTreeSet<DeviceNumber>> {
        self.local.stop()?;
        Ok(self.devices)
    }

    /// One address of each node.
    pub(super) fn endpoints(&self) -> Vec<String> {
        self.local.cluster.file().endpoints()
    }

    /// An open loop of puts as the command line describes it.
    pub(super) fn load(&self) -> Result<BenchArgs> {
        let command = <BenchArgs as clap::Args>::augment_args(Command::new("bench")).no_binary_name(true);
        let matches = command.try_get_matches_from(std::iter::empty::<&str>()).context("the defaults of a load")?;
        let defaults = BenchArgs::from_arg_matches(&matches)?;
        let suite = self.suite;
        let (rate, duration, warmup, seed) = (suite.rate, suite.duration, suite.warmup, suite.seed);
        Ok(BenchArgs { rate, duration, warmup, seed, value_size: suite.value_size, keys: suite.keys, ..defaults })
    }

    /// Runs a load to its end.
    pub(super) fn run(&mut self, load: &BenchArgs) -> Result<Sampled> {
        let signals = RunSignals { begun: &AtomicBool::new(false), stop: self.stop };
        let (processes, endpoints) = (servers(&mut self.local.cluster), self.endpoints());
        let clock = MonotonicClock::start();
        let sampled = ringraft_bench::run_sampled(load, &processes, &endpoints, clock, signals)?;
        ensure!(!self.stop.load(Ordering::Relaxed), "interrupted");
        self.devices.extend(&sampled.devices);
        Ok(sampled)
    }

    /// Runs a load until `work` is done. `work` starts within the measurement window.
    pub(super) fn run_during<T>(
        &mut self,
        load: &BenchArgs,
        work: impl FnOnce(&mut LoadContext<'_>) -> Result<T>,
    ) -> Result<(Sampled, T)> {
        let load = BenchArgs { duration: LOAD_MAX, ..load.clone() };
        let (processes, endpoints) = (servers(&mut self.local.cluster), self.endpoints());
        let (begun, done) = (AtomicBool::new(false), AtomicBool::new(false));
        let clock = MonotonicClock::start();
        let signals = RunSignals { begun: &begun, stop: &done };
        let (sampled, worked) = thread::scope(|scope| {
            let loading = scope.spawn(|| ringraft_bench::run_sampled(&load, &processes, &endpoints, clock, signals));
            let mut context = LoadContext {
                cluster: &mut self.local.cluster,
                clock,
                stop: self.stop,
                patience: PATIENCE,
                look: LOOK,
            };
            let worked = context
                .wait("the window of the load", || {
                    ensure!(!loading.is_finished(), "the load ended by itself");
                    Ok(begun.load(Ordering::Acquire).then_some(()))
                })
                .and_then(|()| work(&mut context));
            done.store(true, Ordering::Relaxed);
            (loading.join().map_err(|_| anyhow!("the load panicked")), worked)
        });
        // Report the load's error first: it is more informative.
        let sampled = sampled??;
        self.devices.extend(&sampled.devices);
        Ok((sampled, worked?))
    }
}
