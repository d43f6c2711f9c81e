//! The inputs of a chaos run: its environment, and the cluster that its scenario needs.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use super::load::LoadOptions;
use super::rights::Need;

/// The inputs common to all runs.
#[derive(Clone, Copy, Debug)]
pub struct Environment<'a> {
    /// The binary `ringraft`.
    pub executable: &'a Path,
    /// Raised by ^C.
    pub stop: &'a AtomicBool,
    /// The clients.
    pub load: LoadOptions,
}

/// The cluster that a scenario wants, and what its machine must have.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// The number of Raft groups.
    pub groups: u32,
    /// Executors of each node.
    pub shards: u16,
    /// What the machine must have.
    pub needs: &'static [Need],
    /// The memory limit of each node; empty if they have none.
    pub memory_bytes: &'static [u64],
    /// The size of each node's image, if it needs one.
    pub image_bytes: u64,
    /// Further arguments of all nodes.
    pub arguments: &'static [&'static str],
    /// Further arguments of each node.
    pub node_arguments: &'static [&'static [&'static str]],
}
