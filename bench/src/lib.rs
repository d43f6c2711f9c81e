//! The load generator of ringraft: open and closed loop, HDR latencies, the same load for rivals.
//!
//! It runs outside the servers and sees them as any client does. The crate `ringraft-load` makes the load itself. This
//! one does nothing for a single operation, so a release build optimises it only lightly.
//!
//! | directory | job |
//! |---|---|
//! | `flags` | declares and checks the flags |
//! | `runner` | leads each system through its rounds |
//! | `watch` | asks the nodes and the machine what they used, and what happened |
//! | `reporting` | makes figures, a verdict, a page and files of all that |
//!
//! Invariant: histograms and server figures cover the same window: from the end of the warm-up to the end of the run.
//!
//! This crate does not start or stop servers; `ringraft bench` does that. It does not compare runs from different
//! times either: ratios are only meaningful within one report. `tools/docs/benchmarking.md` explains them.

pub mod duration;
mod flags;
mod reporting;
mod runner;
mod turns;
mod watch;

pub use flags::conditions::FailCondition;
pub use flags::rivals::{SourceCredentials, SourceServer, with_credentials_of};
pub use flags::{BenchArgs, PreloadWhen, Protocol, TargetName};
pub use reporting::ended::{Ended, prepare_output};
pub use reporting::goal::KEEPS_UP;
pub use reporting::merge::merge;
pub use reporting::report::Floor;
pub use reporting::unused_cores::{LocalRun, SHARDS_MAX};
pub use ringraft_page as page;
pub use runner::command_line::Arguments;
pub use runner::hidden::{hidden_in_message, hidden_line, hidden_words};
pub use runner::run::{RunSignals, check_rights, measure};
pub use turns::{MedianRatio, in_turns};
pub use watch::cluster::{Cluster, watch};
pub use watch::{host, scratch, system};
