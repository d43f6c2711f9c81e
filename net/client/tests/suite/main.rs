//! The tests of the client core and its adapters, in one binary.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod client_blocking;
mod client_core;
mod client_exactly_once;
mod client_failover;
mod client_reads;
mod client_sessions;
mod client_space;
mod client_tokio;
mod client_topology;
mod client_watch;
mod conversation;
mod dependencies;
mod fake;
mod served;
mod watcher;
mod world;
