//! Builds a backup from the disks of stopped nodes: after groups have permanently lost their majority, or to move a
//! cluster with every acknowledged write.
//!
//! ```text
//!   surviving directories ── inspect ──> a report each ── plan ──> a source for each group ── give ──> backups ── restore
//! ```
//! Invariants: a directory is not modified until its export begins. It is then marked first, so that its node never starts
//! again. A plan is valid only while the directories match their reports. The plan flags every group that may lack
//! acknowledged writes.
//! This code never runs in a live node, so it may block. `host/maintenance/restore.rs` creates a new cluster from the backups.

pub(crate) mod all_stopped;
mod plan;
mod report;
mod survivor;

use std::io;
use std::path::{Path, PathBuf};

pub use self::all_stopped::{AllStoppedError, plan_all_stopped};
pub use self::plan::{PlanError, RecoveryPlan, Source};
pub use self::report::{DirectoryReport, MemberReport, ReplicaReport};
pub use self::survivor::Survivor;
use crate::exit;
use crate::identity::IdentityError;

/// Why a directory's data cannot be recovered.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// The directory is not a node's data directory.
    #[error("{path} holds no node (there is no identity.json in it): give the data directory of a node", path = path.display())]
    NoNode {
        /// The directory.
        path: PathBuf,
    },
    /// The log is on another disk.
    #[error("{path} holds no log: if the node had a wal_dir, give it with --wal-dir", path = path.display())]
    NoLog {
        /// The directory that was searched.
        path: PathBuf,
    },
    /// The data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// A file has invalid content.
    #[error("{path} cannot be used: {problem}", path = path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        problem: String,
    },
    /// An I/O error.
    #[error("{path}: {error}", path = path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The plan is for other directories.
    #[error(
        "this directory belongs to node {node}, which is not in the plan: make a report of this directory, and a new \
         plan"
    )]
    NotPlanned {
        /// The node.
        node: u64,
    },
    /// Something wrote to the directory.
    #[error("the data of node {node} has changed since its report was made: make a new report, and a new plan")]
    Changed {
        /// The node.
        node: u64,
    },
}

impl RecoverError {
    /// The process exit code.
    #[must_use]
    pub fn exit_code(&self) -> i32 {
        match self {
            Self::NoNode { .. } | Self::NoLog { .. } | Self::NotPlanned { .. } | Self::Changed { .. } => exit::USAGE,
            Self::Identity(error) => error.exit_code(),
            Self::File { .. } => exit::DATA_CORRUPT,
            Self::Io { .. } => exit::CANNOT_START,
        }
    }
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> RecoverError + '_ {
    |error| RecoverError::Io { path: path.to_owned(), error }
}
