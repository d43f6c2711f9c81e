//! Entry points that releases export and the product does not use. They only forward.

use std::sync::atomic::AtomicBool;

use crate::arguments::BenchArgs;
use crate::ended::Ended;
use crate::error::BenchError;
use crate::findings::{Findings, WholeReport};
use crate::nodes::WatchNodes;
use crate::report::BenchReport;
use crate::run::{ClusterUnderLoad, Run, RunSignals, measure};
use crate::run_arguments::RunArgs;
use crate::system::ServerProcess;
use crate::table::format_whole;
use crate::workload::OperationKind;

/// Runs the load that the flags describe. `servers` are the processes of the ringraft cluster and `endpoints` its
/// addresses, as in [`ClusterUnderLoad`]. Call [`Ended::write`] to write the output files.
pub fn run(args: &BenchArgs, servers: &[ServerProcess], endpoints: &[String]) -> Result<Ended, BenchError> {
    let cluster = ClusterUnderLoad { servers, endpoints, ..ClusterUnderLoad::default() };
    run_until(args, &cluster, RunSignals { begun: &AtomicBool::new(false), stop: &AtomicBool::new(false) })
}

/// Like [`run`], but sets `begun` when the first window begins, and ends early with a partial report when `stop`
/// becomes true.
pub fn run_until(
    args: &BenchArgs,
    cluster: &ClusterUnderLoad<'_>,
    signals: RunSignals<'_>,
) -> Result<Ended, BenchError> {
    run_with(args, &RunArgs::default(), cluster, None, signals)
}

/// Like [`run_until`], with the further flags, which must have passed [`RunArgs::validate`]. `watch_nodes` brings the
/// events, costs and steps of a ringraft cluster.
pub fn run_with(
    args: &BenchArgs,
    more: &RunArgs,
    cluster: &ClusterUnderLoad<'_>,
    watch_nodes: Option<&WatchNodes<'_>>,
    signals: RunSignals<'_>,
) -> Result<Ended, BenchError> {
    measure(Run { args, more, cluster, watch_nodes, signals })
}

/// Formats a report.
#[must_use]
pub fn format(report: &BenchReport) -> String {
    let nothing = Findings::default();
    format_whole(&WholeReport::new(report, |_| &nothing))
}

impl OperationKind {
    /// All kinds with their names in reports.
    pub const NAMED: [(Self, &'static str); 3] = [(Self::Put, "put"), (Self::Get, "get"), (Self::Delete, "delete")];
}
