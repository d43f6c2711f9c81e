//! The disks below the folders of a node: a partition leads to its disk, an `md` or `dm` device to all of its own.

use std::path::{Path, PathBuf};

use super::devices::{Interrupt, interrupts, node_of};
use super::setting::Setting;
use super::tree::Tree;
use crate::command::machine::place::mount_of;

/// Devices upon devices: encryption on volumes on a RAID of partitions has four.
const DEPTH_MAX: u32 = 8;

/// What was found below the folders.
#[derive(Debug, Default)]
pub(super) struct Disks {
    /// Each disk once, those of the first folder first.
    pub(super) found: Vec<Disk>,
    /// Folders whose file system shows no disk, as those of containers and networks.
    pub(super) hidden: Vec<PathBuf>,
}

/// A disk.
#[derive(Debug)]
pub(super) struct Disk {
    pub(super) name: String,
    /// It has heads that move. Virtual disks say so too, without having any.
    pub(super) is_rotating: bool,
    /// A host decides what is behind it, or may do so: this is a virtual machine.
    pub(super) is_virtual: bool,
    pub(super) scheduler: Option<Setting>,
    /// `write back` or `write through`.
    pub(super) write_cache: Option<String>,
    /// A single write can pass the cache (FUA).
    pub(super) can_force_writes: bool,
    /// Its NUMA node.
    pub(super) node: Option<u32>,
    pub(super) interrupts: Vec<Interrupt>,
}

impl Disks {
    /// Reads what is below these folders, which need not exist.
    pub(super) fn read(tree: &Tree, folders: &[PathBuf]) -> Self {
        let mounts = tree.text("/proc/self/mountinfo").unwrap_or_default();
        let (mut devices, mut hidden) = (Vec::new(), Vec::<PathBuf>::new());
        for folder in folders.iter().map(|folder| tree.resolved(folder)) {
            let device =
                mount_of(&mounts, &folder).and_then(|mount| tree.real(format!("/sys/dev/block/{}", mount.device)));
            let below = device.map(|device| disks_below(tree, &device, DEPTH_MAX)).unwrap_or_default();
            if below.is_empty() && !hidden.iter().any(|above| folder.starts_with(above)) {
                hidden.push(folder);
            }
            for device in below {
                if !devices.contains(&device) {
                    devices.push(device);
                }
            }
        }
        let has_host = has_host(tree);
        Self { found: devices.iter().filter_map(|device| Disk::read(tree, device, has_host)).collect(), hidden }
    }
}

/// Whether the processor says that this is a virtual machine. Not every kind does.
fn has_host(tree: &Tree) -> bool {
    tree.text("/proc/cpuinfo").is_some_and(|text| text.split_whitespace().any(|flag| flag == "hypervisor"))
}

/// The disks that a device consists of: itself, the one that it is a part of, or those of its parts.
fn disks_below(tree: &Tree, device: &Path, depth: u32) -> Vec<PathBuf> {
    let slaves = device.join("slaves");
    let parts: Vec<PathBuf> = tree.names(&slaves).iter().filter_map(|name| tree.real(slaves.join(name))).collect();
    if !parts.is_empty() {
        let left = depth.saturating_sub(1);
        return parts.into_iter().filter(|_| left > 0).flat_map(|part| disks_below(tree, &part, left)).collect();
    }
    // A partition has no queue of its own.
    tree.nearest_with("queue", device).map(Path::to_owned).into_iter().collect()
}

impl Disk {
    fn read(tree: &Tree, device: &Path, has_host: bool) -> Option<Self> {
        let name = device.file_name()?.to_str()?.to_owned();
        let queue = format!("/sys/block/{name}/queue");
        let is = |file: &str| tree.text(format!("{queue}/{file}")).as_deref() == Some("1");
        Some(Self {
            is_rotating: is("rotational"),
            is_virtual: has_host || ["vd", "xvd"].iter().any(|kind| name.starts_with(kind)),
            scheduler: Setting::of_list(tree, &format!("{queue}/scheduler")),
            write_cache: tree.text(format!("{queue}/write_cache")).filter(|mode| !mode.is_empty()),
            can_force_writes: is("fua"),
            node: node_of(tree, device),
            interrupts: interrupts(tree, device),
            name,
        })
    }
}
