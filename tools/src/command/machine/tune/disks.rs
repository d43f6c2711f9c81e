//! Finds the disks under a node's directories. A partition resolves to its disk, an `md` or `dm` device to all its disks.

use std::path::{Path, PathBuf};

use ringraft_wal::{Mount, mount_of};

use super::devices::{Interrupt, interrupts, node_of};
use super::setting::Setting;
use super::tree::Tree;

/// The maximum depth of stacked devices. Encryption on volumes on a RAID of partitions has four levels.
const DEPTH_MAX: u32 = 8;

/// The disks that back the directories.
#[derive(Debug, Default)]
pub(super) struct Disks {
    /// Each disk once, those of the first directory first.
    pub(super) found: Vec<Disk>,
    /// Directories on file systems without a visible disk, such as container and network file systems.
    pub(super) hidden: Vec<PathBuf>,
    /// The mount that holds the log, if the machine shows how it treats the times of files.
    pub(super) log_mount: Option<LogMount>,
}

/// The mount that holds the log.
#[derive(Debug)]
pub(super) struct LogMount {
    pub(super) mount: Mount,
    /// A write that changes the time of its file must put that time into a journal.
    pub(super) journals_times: bool,
    /// On this kernel, the option `lazytime` would spare the writes that.
    pub(super) gains_by_lazytime: bool,
}

/// A disk.
#[derive(Debug)]
pub(super) struct Disk {
    pub(super) name: String,
    /// The disk reports that it is rotational. Virtual disks report this too.
    pub(super) is_rotating: bool,
    /// This is a virtual machine, so the host may decide what backs the disk.
    pub(super) is_virtual: bool,
    pub(super) scheduler: Option<Setting>,
    /// `write back` or `write through`.
    pub(super) write_cache: Option<String>,
    /// A single write can bypass the cache (FUA).
    pub(super) can_force_writes: bool,
    /// The NUMA node of the disk.
    pub(super) node: Option<u32>,
    pub(super) interrupts: Vec<Interrupt>,
}

impl Disks {
    /// Finds the disks under these directories, which need not exist. The first is that of the log.
    pub(super) fn read(tree: &Tree, dirs: &[PathBuf]) -> Self {
        let mounts = tree.text("/proc/self/mountinfo").unwrap_or_default();
        let (mut devices, mut hidden) = (Vec::new(), Vec::<PathBuf>::new());
        for dir in dirs.iter().map(|dir| tree.resolved(dir)) {
            let device =
                mount_of(&mounts, &dir).and_then(|mount| tree.real(format!("/sys/dev/block/{}", mount.device)));
            let below = device.map(|device| disks_below(tree, &device, DEPTH_MAX)).unwrap_or_default();
            if below.is_empty() && !hidden.iter().any(|above| dir.starts_with(above)) {
                hidden.push(dir);
            }
            for device in below {
                if !devices.contains(&device) {
                    devices.push(device);
                }
            }
        }

        let has_host = has_host(tree);
        let found = devices.iter().filter_map(|device| Disk::read(tree, device, has_host)).collect();
        let log_mount = dirs.first().and_then(|dir| LogMount::read(tree, &mounts, dir));
        Self { found, hidden, log_mount }
    }
}

impl LogMount {
    fn read(tree: &Tree, mounts: &str, dir: &Path) -> Option<Self> {
        let mount = mount_of(mounts, &tree.resolved(dir))?;
        let journals_times = mount.journals_times(|path| tree.text(path))?;
        let gains_by_lazytime = mount.gains_by_lazytime(|path| tree.text(path));
        Some(Self { mount, journals_times, gains_by_lazytime })
    }
}

/// Whether the CPU flags show a hypervisor. Not every kind of virtual machine does.
fn has_host(tree: &Tree) -> bool {
    tree.text("/proc/cpuinfo").is_some_and(|text| text.split_whitespace().any(|flag| flag == "hypervisor"))
}

/// The disks under a device: the device itself, the disk of a partition, or the disks of its member devices.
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
