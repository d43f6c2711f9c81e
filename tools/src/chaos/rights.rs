//! The system features that a scenario needs. Each is probed by actually using it.

use std::path::Path;

use anyhow::{Context, Result};

use super::disk::FaultyDisk;
use super::image::Image;
use super::network::{Network, NetworkMember};

/// A feature that not every machine or user has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Network namespaces, and dropping packets in them.
    Network,
    /// FUSE file systems.
    Disk,
    /// Loop-mounted images.
    Image,
}

const IMAGE_BYTES: u64 = 16 << 20;

impl Need {
    /// A one-word name.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Network => "namespaces",
            Self::Disk => "FUSE",
            Self::Image => "images",
        }
    }

    /// Tries to use the feature, working in `dir`.
    ///
    /// # Errors
    /// Why it is unavailable, and how to get it.
    pub fn probe(self, dir: &Path) -> Result<()> {
        match self {
            Self::Network => network().context(
                "needs network namespaces and nft (Debian packages iproute2 and nftables), and the permissions of root",
            ),
            Self::Disk => {
                disk(dir).context("needs FUSE (/dev/fuse), and the permissions of root or Debian package fuse3")
            }
            Self::Image => image(dir)
                .context("needs mkfs.ext4 and mount (Debian packages e2fsprogs, mount), and the permissions of root"),
        }
    }
}

fn network() -> Result<()> {
    let mut network = Network::create(1)?;
    network.cut(NetworkMember::Node(1), NetworkMember::Clients)?;
    network.heal()
}

fn disk(dir: &Path) -> Result<()> {
    let dir = tempfile::tempdir_in(dir)?;
    let _disk = FaultyDisk::mount(&dir.path().join("backing"), &dir.path().join("mounted"))?;
    let file = dir.path().join("mounted/file");
    std::fs::write(&file, "text").context("cannot write to a FUSE file system")?;
    let read = std::fs::read(&file).context("cannot read from a FUSE file system")?;
    anyhow::ensure!(read == b"text", "a FUSE file system does not keep what is written");
    Ok(())
}

fn image(dir: &Path) -> Result<()> {
    let dir = tempfile::tempdir_in(dir)?;
    Image::mount(&dir.path().join("image"), IMAGE_BYTES, &dir.path().join("mounted")).map(drop)
}
