//! The load generator of ringraft: open and closed loop, HDR latencies, the same load for rivals.
//!
//! It runs outside the servers and sees them as any client does.
//!
//! Each load thread runs one event loop ([`driver`]) over one [`targets::LoadTarget`] at a time, and tells a collector
//! thread what has ended.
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
mod collector;
mod compat;
pub mod conditions;
pub mod driver;
pub mod duration;
mod ended;
mod error;
pub mod figures;
mod findings;
pub mod hgrm;
mod hlog;
pub mod host;
pub mod html;
#[doc(hidden)]
pub mod internal;
pub mod machine;
pub mod merge;
pub mod nodes;
mod pictures;
pub mod plot;
pub mod progress;
mod real_time;
pub mod recorder;
pub mod report;
mod report_page;
pub mod run;
pub mod run_arguments;
pub mod samples;
pub mod schedule;
pub mod scratch;
mod share;
pub mod steal;
pub mod steps;
pub mod system;
pub mod table;
pub mod targets;
mod timeline;
pub mod verdict;
mod verification;
pub mod workload;

pub use arguments::{BenchArgs, Protocol, TargetName};
pub use compat::{run, run_until, run_with};
pub use report::{BenchReport, Floor};
pub use run::{BenchError, ClusterUnderLoad, Ended, RunSignals, Sampled, check_rights, prepare_output, run_sampled};
pub use run_arguments::RunArgs;
pub use system::ServerProcess;
