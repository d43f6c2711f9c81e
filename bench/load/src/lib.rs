//! What the load generator does for each operation: it decides when one is due, sends it, and keeps the books.
//!
//! Each thread of a [`team`] runs one [`driver`] over one of the [`targets`]. It takes operations from a [`workload`]
//! when the timetable of [`arrivals`] says so, and reports to the [`collector`] what has ended. The collector fills the
//! [`timeline`] and the [`ledger`], splits writes into their [`steps`], and runs the [`verification`].
//!
//! This is a crate of its own, so that a release build need not optimise the rest of the generator, `ringraft-bench`.
//! Generic code is compiled in the crate that uses it. So the ways into the load are not generic: [`targets::connect`],
//! [`team::Worker`], [`team::TeamLoad`] and [`collector::Collector`].
//!
//! Invariants:
//! - open loop: latency runs from the *intended* start, which is computed and never moves (`schedule.rs`);
//! - nothing is unbounded: slots, socket buffers, histograms have fixed limits, and what does not fit waits in the
//!   schedule, which takes no memory.

pub mod arrivals;
pub mod clock;
pub mod collector;
pub mod driver;
pub mod figures;
pub mod ledger;
pub mod nodes;
pub mod progress;
pub mod recorder;
pub mod samples;
mod schedule;
pub mod share;
pub mod stalls;
pub mod steps;
pub mod targets;
pub mod team;
pub mod timeline;
pub mod verification;
pub mod workload;
