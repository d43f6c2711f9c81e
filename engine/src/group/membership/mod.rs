//! The members of a group: how a configuration is encoded, how the next one is planned, and how a leader gets there.
//!
//! The topology chooses the target (`topology/controller.rs`), and the shard creates the replicas (`shard/lifecycle/replicas.rs`).

pub(crate) mod driver;
pub(crate) mod encode;
pub(crate) mod plan;
pub(super) mod proof;
