//! ringraft-engine: groups, shards, the state machine and the host of a node.
//!
//! `ARCHITECTURE.md` beside this crate walks the path of a write through it.

pub mod address;
mod background;
mod capacity;
mod cluster_health;
mod compat;
pub mod config;
mod data_dir;
pub mod exit;
pub(crate) mod group;
pub mod host;
pub mod identity;
#[doc(hidden)]
pub mod internal;
pub mod limits;
pub mod metrics;
mod opening;
pub mod payload;
pub mod ports;
pub mod recover;
pub mod repair;
mod rounds;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub mod server;
pub mod shard;
pub mod snapshot;
pub mod state_machine;
pub mod topology;

pub use compat::node;
