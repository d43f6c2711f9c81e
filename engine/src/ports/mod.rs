//! The resources that a group may use: the storage, the peers, the clients, and the state that the groups of a shard share.
//!
//! ```text
//!   group ──> Io ──> storage            the WAL and the snapshot files
//!              ├───> peers              frames of all groups to one node, with their heartbeats batched
//!              ├───> clients            replies, in the order and within the bounds of each connection
//!              ├───> rounds, space       when the next batch begins; how much the data may grow
//!              ├───> tails              how many uncommitted entries the followers have room for
//!              └───> losses, warnings   what the operator must know
//! ```
//! Invariant: nothing in here knows a group or a shard. Both import this module.

pub mod clients;
pub(crate) mod cluster_protocol;
pub(crate) mod convert;
pub mod fatal;
pub(crate) mod heartbeats;
pub mod io;
pub mod losses;
pub(crate) mod peer_table;
pub mod peers;
pub(crate) mod pins;
mod promise;
pub mod promise_record;
pub(crate) mod protocol_error;

#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub mod settings;
pub(crate) mod storage;
pub(crate) mod tails;
pub mod views;
pub mod warnings;
