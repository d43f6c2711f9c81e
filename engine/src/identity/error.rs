//! Errors about a data directory. Each message names the remedy.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::exit;
use crate::topology::NODE_ID_MAX;

/// Why a directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The directory holds no node.
    #[error(
        "{path} holds no node (there is no identity.json). If this is the node's first start, use --init. If it ran before, do not: \
         mount its disk, or replace the node if the disk is lost (ringraft join --replace)"
    )]
    NotInitialised {
        /// The directory.
        path: PathBuf,
    },
    /// The log directory belongs to a node whose data directory is elsewhere or lost.
    #[error(
        "{path} holds the log of node {node}, which has a different data directory: use that one. If it is lost, let \
         a new node take its place (ringraft join --replace {node}), with an empty wal_dir"
    )]
    AlreadyInitialised {
        /// The directory.
        path: PathBuf,
        /// The node in it.
        node: u64,
    },
    /// `--init` was given for a directory with unrelated files.
    #[error("{path} is not empty (it has `{found}`) but holds no node: use an empty directory")]
    NotEmpty {
        /// The directory.
        path: PathBuf,
        /// One of the files found.
        found: String,
    },
    /// The stored identity does not match the configuration.
    #[error(
        "{path} was made with {key} = `{stored}` but the configuration says `{configured}`: \
         correct the configuration, or use the right directory"
    )]
    Mismatch {
        /// The directory.
        path: PathBuf,
        /// The setting that differs.
        key: String,
        /// The stored value.
        stored: String,
        /// The configured value.
        configured: String,
    },
    /// A later release has run on the directory, and may have written what this one would misread.
    #[error(
        "{path} has format {format}, which a later release than {} has written. Nothing is damaged, so do not repair or \
         replace the node: start it with that release",
        env!("CARGO_PKG_VERSION")
    )]
    LaterRelease {
        /// The directory.
        path: PathBuf,
        /// The format in its identity.
        format: u64,
    },
    /// The cluster to be joined has other settings.
    #[error(
        "the cluster has {key} = `{cluster}` but the configuration says `{configured}`: a node that joins must use the \
         cluster's value"
    )]
    OtherCluster {
        /// The setting that differs.
        key: String,
        /// The cluster's value.
        cluster: String,
        /// The configured value.
        configured: String,
    },
    /// The id was used before.
    #[error("node {node} was removed from this cluster, and ids are never reused: give the node a new id")]
    IdRemoved {
        /// The id.
        node: u64,
    },
    /// A new node's id is so high that some JSON parsers would round it.
    #[error(
        "node {node}: the id of a new node must be at most {NODE_ID_MAX}, because many JSON parsers round higher numbers: \
         give the node a lower id"
    )]
    IdTooHigh {
        /// The id.
        node: u64,
    },
    /// The node would begin to accept unauthenticated connections from the network.
    #[error(
        "a node that listens on {address} needs tls = require, since whoever can connect to it could read and change all \
         data: restore its TLS settings, or create certificates (ringraft tls node; tools/docs/security.md says how). If nobody else can connect to this \
         network, set open_network = on instead"
    )]
    OpenNetwork {
        /// Where it would listen.
        address: String,
    },
    /// A new secured cluster would begin with permissions off.
    #[error(
        "a new cluster with tls = require needs first_users, or every certificate could do everything: name its \
         administrator on all founders, such as first_users = \"ada=admin\", or say \"none\" (tools/docs/security.md). \
         A node that has lost its data comes back with `ringraft join --replace` instead"
    )]
    NoFirstUsers,
    /// The file is damaged.
    #[error(
        "{path} is damaged: {problem}. Replace the node (ringraft join --replace). Do not put an older copy of the data directory in \
         its place: writes that were acknowledged since would be lost"
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        problem: String,
    },
    /// A restore was interrupted.
    #[error("the restore of a backup to {path} is incomplete: run `ringraft restore` again")]
    Restoring {
        /// The directory.
        path: PathBuf,
    },
    /// The directory's data was exported to another cluster.
    #[error(
        "`ringraft recover backup` was run on {path}, so this node must not start again. If you want the old cluster back, and \
         nobody has written to a new one, delete the file RECOVERED there, on each node of the old cluster"
    )]
    Recovered {
        /// The directory.
        path: PathBuf,
    },
    /// Another process uses the directory.
    #[error("another process uses {path}: stop it, or give this node a directory of its own")]
    Locked {
        /// The directory.
        path: PathBuf,
    },
    /// An I/O error.
    #[error("cannot {action} {path}: {error}{}", owner_remedy(path, error))]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
}

/// What to do if a file is denied because it belongs to another user; otherwise nothing.
fn owner_remedy(path: &Path, error: &io::Error) -> String {
    let user = rustix::process::geteuid().as_raw();
    let group = rustix::process::getegid().as_raw();
    let owner = path.ancestors().find_map(|path| path.metadata().ok()).map_or(user, |found| found.uid());
    if error.kind() != io::ErrorKind::PermissionDenied || owner == user {
        return String::new();
    }
    format!(
        ". It belongs to user {owner}, and this process runs as user {user}: run it as the owner (Docker: --user {owner}), or \
         let root run `chown -R {user}:{group}` on the data directory (Docker: docker run --rm --user 0 --entrypoint chown \
         -v VOLUME:/data IMAGE -R {user}:{group} /data)"
    )
}

impl IdentityError {
    /// The process exit code.
    #[must_use]
    pub fn exit_code(&self) -> i32 {
        match self {
            Self::NotInitialised { .. } | Self::AlreadyInitialised { .. } | Self::NotEmpty { .. } => exit::USAGE,
            Self::IdTooHigh { .. } | Self::OpenNetwork { .. } | Self::NoFirstUsers => exit::USAGE,
            Self::Mismatch { .. } | Self::OtherCluster { .. } | Self::IdRemoved { .. } => exit::IDENTITY_MISMATCH,
            Self::Recovered { .. } | Self::LaterRelease { .. } => exit::IDENTITY_MISMATCH,
            Self::Damaged { .. } | Self::Restoring { .. } => exit::DATA_CORRUPT,
            Self::Locked { .. } => exit::LOCKED,
            Self::Io { .. } => exit::CANNOT_START,
        }
    }

    /// Whether the same start may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Locked { .. } | Self::Io { .. })
    }
}
