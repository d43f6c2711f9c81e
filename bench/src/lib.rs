//! The load generator of ringraft: open and closed loop, HDR latencies, the same load for rivals.
//!
//! It runs outside the servers and sees them as any client does.
//!
//! One generator thread runs one event loop ([`driver`]) over one [`targets::LoadTarget`] at a time.
//! The loop decides when an operation is due and what its latency is; a target only turns operations into bytes and
//! bytes into completions, so that every system is measured by the same code.
//!
//! Invariants:
//! - open loop: latency runs from the *intended* start, which is computed and never moves ([`schedule`]);
//! - nothing is unbounded: slots, socket buffers, histograms have fixed limits, and what does not fit waits in the
//!   schedule, which takes no memory;
//! - histograms and server figures cover the same window: from the end of the warm-up to the end of the run.
//!
//! This crate does not start or stop servers; `ringraft bench` does that. It does not compare runs from different
//! times either: ratios are only meaningful within one report. `tools/docs/benchmarking.md` explains them.

pub mod arguments;
pub mod clock;
pub mod driver;
pub mod duration;
pub mod figures;
pub mod hgrm;
pub mod host;
pub mod machine;
pub mod nodes;
pub mod plot;
pub mod progress;
mod real_time;
pub mod recorder;
pub mod report;
pub mod run;
pub mod samples;
pub mod schedule;
pub mod scratch;
pub mod steal;
pub mod steps;
pub mod system;
pub mod table;
pub mod targets;
pub mod verdict;
pub mod workload;

pub use arguments::{BenchArgs, Protocol, TargetName};
pub use report::{BenchReport, Floor};
pub use run::{
    BenchError, ClusterUnderLoad, Ended, RunSignals, Sampled, check_rights, prepare_output, run, run_sampled, run_until,
};
pub use system::ServerProcess;
