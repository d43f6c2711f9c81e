//! The errors that end a run without a report.

use ringraft_load::targets::TargetError;
use ringraft_page::PlotError;
use thiserror::Error;

use crate::flags::checks::ArgumentsError;

/// Why a run gave no report. Failed operations are part of the report instead.
#[derive(Debug, Error)]
pub enum BenchError {
    /// Flags that contradict each other.
    #[error(transparent)]
    Arguments(#[from] ArgumentsError),
    /// No address of the ringraft cluster.
    #[error("no endpoint of the ringraft cluster was given")]
    NoEndpoints,
    /// A system cannot be reached or used.
    #[error("{system}: {source}")]
    Target {
        /// The system's name.
        system: &'static str,
        /// The cause.
        source: TargetError,
    },
    /// Keys could not be written before the run.
    #[error("{system}: preloading stopped after {written} keys: {failures} puts failed, the first as {first}")]
    Preload {
        /// The system's name.
        system: &'static str,
        /// Keys written.
        written: u64,
        /// Failed puts.
        failures: usize,
        /// Why the first failed.
        first: String,
    },
    /// The cluster's disk cannot be probed.
    #[error("cannot flush a file of our own beside the cluster's: {0}")]
    Disk(std::io::Error),
    /// The system refuses the real-time threads for `--steal`.
    #[error(
        "--steal needs real-time threads, which the system refuses ({0}): run it as root, or allow them to this user \
         (`ulimit -r 1`, or CAP_SYS_NICE)"
    )]
    Steal(std::io::Error),
    /// Stopped before anything was measured.
    #[error("stopped before anything was measured")]
    Interrupted,
    /// The directory of `--output` holds a report.
    #[error("{path} exists already: give another --output, or move it away")]
    Exists {
        /// The report.
        path: String,
    },
    /// A file of `--output` could not be written.
    #[error("{path}: {source}")]
    Output {
        /// The file.
        path: String,
        /// The cause.
        source: std::io::Error,
    },
    /// The plot could not be drawn.
    #[error(transparent)]
    Plot(#[from] PlotError),
}
