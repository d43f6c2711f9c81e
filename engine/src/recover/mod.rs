//! A way out when groups have lost their majority for good: a backup out of what the surviving disks hold.
//!
//! ```text
//!   folders of the survivors ── inspect ──> a report each ── plan ──> who gives which group ── give ──> backups ── restore
//! ```
//! Invariants: a folder is only read until its part of the backup begins, and is marked before that: it never starts again; a plan
//! holds for folders as they were when their reports were made; where a group may lack acknowledged writes, the plan says so.
//! Nothing here runs beside a node, and it may block. `host/restore.rs` makes a new cluster out of the backups.

mod plan;
mod report;
mod survivor;

use std::io;
use std::path::{Path, PathBuf};

pub use self::plan::{PlanError, RecoveryPlan, Source};
pub use self::report::{FolderReport, MemberReport, ReplicaReport};
pub use self::survivor::Survivor;
use crate::exit;
use crate::identity::IdentityError;

/// Why a folder does not give what it holds.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// It is something else, or only one of a node's two folders.
    #[error("{path} holds no node (there is no identity.json in it): give the data directory of a node", path = path.display())]
    NoNode {
        /// The folder.
        path: PathBuf,
    },
    /// The log is on another disk.
    #[error("{path} holds no log: if the node had a wal_dir, give it with --wal-dir", path = path.display())]
    NoLog {
        /// Where it was looked for.
        path: PathBuf,
    },
    /// It cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// A file is not what it should be.
    #[error("{path} cannot be used: {problem}", path = path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        problem: String,
    },
    /// The operating system refuses.
    #[error("{path}: {error}", path = path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// Why not.
        error: io::Error,
    },
    /// The plan is for other folders.
    #[error("the plan does not know node {node}, whose data this is: make a report of this folder, and a new plan")]
    NotPlanned {
        /// The node.
        node: u64,
    },
    /// Something wrote to the folder.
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
