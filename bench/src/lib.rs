//! The load generator of ringraft: open and closed loop, HDR latencies, the same load for rivals.
//!
//! It runs outside the servers and sees them as any client does. The `runner` takes a run through four directories:
//!
//! | directory | job |
//! |---|---|
//! | `load` | decides when an operation is due, and what its latency is |
//! | `targets` | turns operations into bytes and bytes into completions, so that one loop measures every system |
//! | `watch` | asks the nodes and the machine what they used, and what happened |
//! | `reporting` | makes figures, a verdict, a page and files of all that |
//!
//! Invariants:
//! - open loop: latency runs from the *intended* start, which is computed and never moves ([`schedule`]);
//! - nothing is unbounded: slots, socket buffers, histograms have fixed limits, and what does not fit waits in the
//!   schedule, which takes no memory;
//! - histograms and server figures cover the same window: from the end of the warm-up to the end of the run.
//!
//! This crate does not start or stop servers; `ringraft bench` does that. It does not compare runs from different
//! times either: ratios are only meaningful within one report. `tools/docs/benchmarking.md` explains them.

pub mod clock;
mod compat;
pub mod duration;
pub mod figures;
#[doc(hidden)]
pub mod internal;
mod load;
mod reporting;
mod runner;
pub mod targets;
mod watch;

pub use arguments::{BenchArgs, Protocol, TargetName};
pub use compat::{ClusterUnderLoad, Sampled, run, run_sampled, run_until, run_with, verdict};
pub use load::{arguments, driver, progress, recorder, samples, schedule, workload};
pub use report::{BenchReport, Floor};
pub use reporting::{conditions, hgrm, merge, report, table};
pub use ringraft_page::{html, plot};
pub use run::{BenchError, Ended, RunSignals, check_rights, prepare_output};
pub use run_arguments::RunArgs;
pub use runner::{run, run_arguments};
pub use system::ServerProcess;
pub use watch::{host, machine, nodes, scratch, steal, steps, system};
