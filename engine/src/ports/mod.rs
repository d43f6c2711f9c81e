//! The resources that a group may use: the storage, the peers, the clients, and the state that the groups of a shard share.
//!
//! ```text
//!   group ──> Io ──> storage            the WAL and the snapshot files
//!              ├───> peers              frames of all groups to one node, with their heartbeats batched
//!              ├───> clients            replies, in the order and within the bounds of each connection
//!              └───> rounds, losses     when the next batch begins; which entries disks have lost
//! ```
//! Invariant: nothing in here knows a group or a shard. Both import this module.

pub mod clients;
pub(crate) mod convert;
pub mod fatal;
pub(crate) mod gathered;
pub mod io;
pub mod losses;
pub mod peers;
pub(crate) mod rounds;
pub mod settings;
pub(crate) mod storage;
pub mod views;
