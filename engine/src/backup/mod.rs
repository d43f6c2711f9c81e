//! The client's side of a backup, without I/O. `ringraft backup` and the simulator both drive it.
//!
//! # The problem
//!
//! A client writes an order to group 1, waits for the reply, and writes its payment to group 2. If a backup copies
//! group 1 first and group 2 later, it has the payment without the order. So all groups must be copied as they were at
//! one moment, although they share no log and no clock.
//!
//! # The steps
//!
//! Each step is a *round*: one request to each of several shards, and all their replies. A *cut* is one index for each
//! group.
//!
//! ```text
//!   Survey     who leads each group, and which replica will copy it?
//!   Hold       the leaders make no entries, and name their commit indexes: the cut   ─┐
//!   Pin        each chosen replica begins a snapshot when it has applied its index    │ the pause
//!   Survey     the leaders read their indexes again, linearizably, and go on         ─┘
//!   Progress   until all snapshots are written                                        cut.rs
//!   ReadSnapshot   piece by piece                                                     copy.rs
//! ```
//!
//! # Why the cut is one moment
//!
//! Take any time between the last reply to `Hold` and the second `Survey`. Each group had committed its index of the
//! cut before that time. If the survey finds the same index, the group had committed nothing more by that time. So the
//! cluster was then in exactly that state. The hold only makes it likely that both agree: if it ends too early or a
//! leader changes, an index differs, and the backup begins again (`attempts.rs`).
//!
//! # Invariants
//!
//! - A backup that has a write has every write that was acknowledged or read before that one began.
//! - The cluster pauses only if every group has just shown a leader with a majority, and a replica that can be copied.
//! - No byte is fetched before all snapshots are finished. So even a pipe can begin again until then.

mod attempts;
mod copy;
mod cut;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
mod sources;
#[cfg(test)]
mod tests;

use std::fmt;

use ringraft_net::wire::{AdminReply, AdminRequest};

pub use self::attempts::Attempts;
pub use self::copy::{Copying, Piece};
pub use self::cut::{Cut, CutProgress};

/// A shard of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShardId {
    /// The id of the node.
    pub node: u64,
    /// The number of the shard.
    pub shard: u16,
}

impl fmt::Display for ShardId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "node {}, shard {}", self.node, self.shard)
    }
}

/// The requests of a round, at most one for each shard. All requests for a shard must use the same connection.
pub type Round = Vec<(ShardId, AdminRequest)>;

/// The outcome of each request of a round: its reply, or why there is none.
pub type Replies = Vec<(ShardId, Result<AdminReply, String>)>;

/// The finished snapshot of one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupFile {
    /// The shard that keeps it.
    pub source: ShardId,
    /// The group's index of the cut.
    pub index: u64,
    /// The size of the file.
    pub bytes: u64,
}

/// Why an attempt has failed. Its connections must be closed, which ends its holds and releases its snapshots.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Setback {
    /// No shard has answered the first request, or all have refused it.
    #[error("no node serves the backup: {0}")]
    Unserved(String),
    /// A group has no leader with a majority, or no replica that can be copied.
    #[error("{0}")]
    NotReady(String),
    /// The replicas of this group are taking their snapshots for other backups.
    #[error("another backup is taking a snapshot of group {0}")]
    Busy(u32),
    /// This group has not stayed at one index during the pause.
    #[error("group {0} did not stand still, because its leader has changed or is slow")]
    Moved(u32),
    /// The writes went on before this shard had heard of the cut.
    #[error("the pause had ended before {0} began its snapshots")]
    Late(ShardId),
    /// A shard could not take or send its snapshots.
    #[error("{0}: {1}")]
    Source(ShardId, String),
}

/// Says what is wrong with an outcome that is not the expected reply.
fn problem_of(outcome: Result<AdminReply, String>) -> String {
    match outcome {
        Ok(AdminReply::Refused { message, .. }) | Err(message) => message,
        Ok(_) => String::from("its reply does not fit the request"),
    }
}
