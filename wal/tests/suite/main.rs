//! All integration tests of the WAL. They share one binary, so that the helpers are compiled and linked once.
//!
//! To run one file: `cargo test -p ringraft-wal --test suite recovery_table::`.
#![allow(clippy::unwrap_used)] // a test may panic

mod batches;
mod common;
mod config;
mod crash_points;
mod failures;
mod foreign;
mod forged;
mod glommio;
mod glommio_snapshots;
mod golden;
mod inspect;
mod model;
mod reads;
mod records;
mod recovery_files;
mod recovery_memberships;
mod recovery_snapshots;
mod recovery_table;
mod room;
mod snapshot_files;
mod snapshots;
mod writer;
