//! Tests with real processes: a cluster's guarantees while nodes are killed, stopped, damaged or attacked.
//!
//! Invariant: at most two tests run processes at a time (`harness::place`). One that depends on timing runs alone.

mod attacks;
mod backup;
mod backup_faults;
mod bad_peers;
mod catch_up;
mod client;
mod closed_pipe;
mod command_line;
mod data_folder;
mod environment;
mod failover;
mod founders;
mod grpc;
mod harness;
mod http;
mod insiders;
mod joins;
mod library;
mod load;
mod local_cluster;
mod machines;
mod measure;
mod moved_node;
mod names;
mod operator;
mod raw;
mod recover;
mod released_data;
mod room;
mod scripts;
mod secured;
mod service;
mod silent_connections;
mod stale_leader;
mod starts;
mod storage_faults;
mod suite;
mod tokens;
mod tracing;
mod transfer;
mod tune;
mod upgrade;
mod users;
mod watch_and_list;
