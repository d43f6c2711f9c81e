//! All integration tests of the WAL. They share one binary, so that the helpers are compiled and linked once.
//!
//! To run one file: `cargo test -p ringraft-wal --test suite recovery_table::`.
#![allow(clippy::unwrap_used)] // a test may panic

mod appends;
mod batches;
mod cache;
mod common;
mod config;
mod conformance;
mod contract;
mod crash_points;
mod failures;
mod fault_sweep;
mod foreign;
mod forged;
mod glommio;
mod glommio_opening;
mod glommio_operations;
mod glommio_snapshots;
mod golden;
mod group_commit;
mod inspect;
mod inspect_output;
mod mem_disk;
mod model;
mod parsing;
mod read_faults;
mod reads;
mod records;
mod recovery_chain;
mod recovery_files;
mod recovery_memberships;
mod recovery_records;
mod recovery_snapshots;
mod recovery_table;
mod reference;
mod salt;
mod scrub;
mod segment_pool;
mod snapshot_files;
mod snapshot_limits;
mod snapshots;
mod space;
mod writer;
