//! Code shared by the `ringraft` binary and the process tests: local clusters of node processes, and chaos tests.
//!
//! The commands belong to the binary, not to this library: `src/command/mod.rs` lists them, and each has a file in a
//! directory beside it. This crate also holds the manual in `docs`, and the files for a deployment in `deploy`.

#![warn(clippy::print_stdout, clippy::print_stderr)]

// Must come first: its macros replace those of std.
#[macro_use]
pub mod output;

pub mod admin;
pub mod authority;
pub mod chaos;
pub mod checked_change;
pub mod credentials;
pub mod greeting;
pub mod local_cluster;
pub mod namespace;
pub mod perf;
pub mod ports;
mod process;
pub mod protection;
pub mod real_disk;
pub mod resharding;
pub mod status;
