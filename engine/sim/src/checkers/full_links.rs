//! A follower does not take a leader for silent whose heartbeats only wait behind its entries.

use ringraft_engine::shard::Shard;
use ringraft_raft::Role;

use super::{Checked, Violation};

/// Checks a shard after a tick, while narrow links are the only fault.
pub(crate) fn tick(node: usize, shard: &Shard) -> Checked {
    let Some(view) = shard.group_views().find(|view| view.role == Role::PreCandidate) else { return Ok(()) };
    Err(Violation::new("a leader that lives stays", format!("node {} campaigns in group {}", node + 1, view.group)))
}
