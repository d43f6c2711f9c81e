//! Selects the node that a command examines: by a configuration file, or by a data directory and a number of shards.

use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;
use ringraft_engine::config::{NodeArgs, NodeConfig, ValidNodeConfig};

/// Data directory and shards of a node, by flags or by its configuration file.
#[derive(Clone, Debug, Args)]
pub(crate) struct NodeLocation {
    /// Data directory of the node (it need not exist).
    #[arg(long, visible_alias = "dir", value_name = "FOLDER", default_value = ".")]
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

/// The folder itself, or the nearest one above it that exists, with its symbolic links resolved.
///
/// # Errors
/// A node could not create the folder, because a file or a broken link is in the way.
pub(crate) fn nearest_folder(path: &Path) -> Result<PathBuf, String> {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let nearest = absolute.ancestors().find(|path| path.symlink_metadata().is_ok()).unwrap_or(Path::new("/"));
    let folder = nearest.canonicalize().ok().filter(|folder| folder.is_dir());
    folder.ok_or_else(|| format!("{} is neither a folder nor a link to one", nearest.display()))
}

/// Where a folder is stored.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mount {
    /// Type of the file system.
    pub(crate) kind: String,
    /// Mount point.
    pub(crate) at: String,
    /// Number of the device, `major:minor`.
    pub(crate) device: String,
}

/// The innermost mount that holds `folder`, by the text of `/proc/self/mountinfo`.
pub(crate) fn mount_of(mountinfo: &str, folder: &Path) -> Option<Mount> {
    let mounts = mountinfo.lines().filter_map(mount);
    // Of two mounts at the same point, the later one hides the earlier.
    mounts.filter(|mount| folder.starts_with(&mount.at)).max_by_key(|mount| mount.at.len())
}

fn mount(line: &str) -> Option<Mount> {
    let (before, after) = line.split_once(" - ")?;
    let mut fields = before.split(' ').skip(2);
    let device = fields.next()?.to_owned();
    let at = fields.nth(1)?.replace("\\040", " ");
    Some(Mount { kind: after.split(' ').next()?.to_owned(), at, device })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_mount_is_found() {
        let mountinfo = "\
22 1 254:0 / / rw,relatime - ext4 /dev/vda rw
no mount
23 22 0:21 / /var\\040x rw - xfs /dev/vdb rw
24 22 0:22 / /var rw shared:1 - ext4 /dev/vdc rw
25 22 0:23 / /var rw shared:1 - tmpfs tmpfs rw";
        let found = |path: &str| mount_of(mountinfo, Path::new(path)).map(|mount| (mount.kind, mount.device));
        let expected = |kind: &str, device: &str| Some((kind.to_owned(), device.to_owned()));
        assert_eq!(found("/home"), expected("ext4", "254:0"));
        assert_eq!(found("/var/lib"), expected("tmpfs", "0:23"));
        assert_eq!(found("/var x/lib"), expected("xfs", "0:21"));
        assert_eq!(found("/various"), expected("ext4", "254:0"));
        assert_eq!(mount_of("", Path::new("/")), None);
    }
}
