//! Selects the node that a command examines: by a configuration file, or by a data directory and a number of shards.

use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;
use ringraft_engine::config::{NodeArgs, NodeConfig, ValidNodeConfig};

/// Data directory and shards of a node, by flags or by its configuration file.
#[derive(Clone, Debug, Args)]
pub(crate) struct NodeLocation {
    /// Data directory of the node (it need not exist).
    #[arg(long, visible_alias = "dir", value_name = "DIR", default_value = ".")]
    pub(crate) data_dir: PathBuf,
    /// Number of shards that the node will have.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub(crate) shards: u16,
    /// Configuration file of the node, which says both, and the cores of its shards.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["data_dir", "shards"])]
    pub(crate) config: Option<PathBuf>,
}

impl NodeLocation {
    /// The configuration, if a file is named.
    ///
    /// # Errors
    /// The file cannot be read, or a node would refuse it.
    pub(crate) fn read(&self) -> Result<Option<ValidNodeConfig>> {
        self.config.as_deref().map(read).transpose()
    }

    /// The settings of the node: those of its file, or else the defaults with the flags.
    pub(crate) fn settings(&self, file: Option<&ValidNodeConfig>) -> NodeConfig {
        let of_flags = || NodeConfig { data_dir: self.data_dir.clone(), shards: self.shards, ..NodeConfig::default() };
        file.map_or_else(of_flags, |file| NodeConfig::clone(file))
    }
}

/// Reads a node's configuration file, ignoring environment variables.
pub(crate) fn read(path: &Path) -> Result<ValidNodeConfig> {
    let arguments = NodeArgs { config: Some(path.to_owned()), ..NodeArgs::default() };
    Ok(arguments.resolve_file()?.validate()?)
}

/// The directory itself, or the nearest one above it that exists, with its symbolic links resolved.
///
/// # Errors
/// A node could not create the directory, because a file or a broken link is in the way.
pub(crate) fn nearest_dir(path: &Path) -> Result<PathBuf, String> {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let nearest = absolute.ancestors().find(|path| path.symlink_metadata().is_ok()).unwrap_or(Path::new("/"));
    let dir = nearest.canonicalize().ok().filter(|dir| dir.is_dir());
    dir.ok_or_else(|| format!("{} is neither a directory nor a link to one", nearest.display()))
}
