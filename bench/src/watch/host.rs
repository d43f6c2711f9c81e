//! Facts about the machine that are needed to interpret figures: kernel, processors, file system, disk.
//!
//! They are read once per report.

use std::collections::BTreeSet;
use std::fs;

use procfs_core::process::MountInfo;
use serde::{Deserialize, Serialize};

use crate::watch::system::DeviceNumber;

/// The machine.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct HostFacts {
    /// Its name.
    pub hostname: String,
    /// Kernel release.
    pub kernel: String,
    /// Processor model.
    pub processor: String,
    /// Logical processors this process may use.
    pub processors: usize,
    /// Main memory.
    pub memory_bytes: u64,
    /// The disks that hold the servers' files; empty when servers are remote.
    pub disks: Vec<DiskFacts>,
}

impl HostFacts {
    /// The machine in one line, without its disks.
    #[must_use]
    pub fn summary(&self) -> String {
        let Self { hostname, kernel, processors, processor, memory_bytes, .. } = self;
        format!(
            "{hostname}: Linux {kernel}, {processors} x {processor}, {:.0} GiB",
            *memory_bytes as f64 / 1_073_741_824.0
        )
    }
}

/// A disk that holds server files.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DiskFacts {
    /// Name of the block device.
    pub device: String,
    /// File system on it.
    pub filesystem: String,
    /// Where it is mounted.
    pub mount_point: String,
    /// The model, if the device reports one.
    pub model: Option<String>,
    /// Whether it is a spinning disk.
    pub rotational: Option<bool>,
    /// `write back` (flushes matter) or `write through`.
    pub write_cache: Option<String>,
    /// Whether a single write can be made durable without a flush.
    pub force_unit_access: Option<bool>,
}

/// Reads the facts.
#[must_use]
pub fn facts(devices: &BTreeSet<DeviceNumber>) -> HostFacts {
    let cpu = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let processor = cpu.lines().find_map(|line| line.strip_prefix("model name")).unwrap_or_default();
    let memory = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let kilobytes = memory.lines().find_map(|line| line.strip_prefix("MemTotal:")).unwrap_or_default();
    HostFacts {
        hostname: text("/proc/sys/kernel/hostname").unwrap_or_default(),
        kernel: text("/proc/sys/kernel/osrelease").unwrap_or_default(),
        processor: processor.trim_start_matches(['\t', ' ', ':']).to_owned(),
        processors: std::thread::available_parallelism().map_or(0, usize::from),
        memory_bytes: kilobytes.split_ascii_whitespace().next().and_then(|n| n.parse().ok()).unwrap_or(0) * 1024,
        disks: devices.iter().map(|device| disk(*device)).collect(),
    }
}

fn disk(device: DeviceNumber) -> DiskFacts {
    let dir = fs::canonicalize(device.sysfs()).unwrap_or_default();
    // A partition has no queue of its own; its parent has.
    let whole = match dir.parent() {
        Some(parent) if !dir.join("queue").exists() => parent.to_path_buf(),
        _ => dir.clone(),
    };
    let attribute = |name: &str| text(&whole.join(name).to_string_lossy());
    let (filesystem, mount_point) = mount(device).unwrap_or_default();
    DiskFacts {
        device: dir.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default(),
        filesystem,
        mount_point,
        model: attribute("device/model"),
        rotational: attribute("queue/rotational").map(|value| value == "1"),
        write_cache: attribute("queue/write_cache"),
        force_unit_access: attribute("queue/fua").map(|value| value == "1"),
    }
}

/// File system and mount point of a device.
fn mount(device: DeviceNumber) -> Option<(String, String)> {
    let mountinfo = fs::read("/proc/self/mountinfo").ok()?;
    find_mount(&mountinfo, &format!("{}:{}", device.major, device.minor))
}

fn find_mount(mountinfo: &[u8], device: &str) -> Option<(String, String)> {
    // Each line is parsed by itself, so that an odd one does not hide the others.
    let text = String::from_utf8_lossy(mountinfo);
    let mount = text.lines().filter_map(|line| MountInfo::from_line(line).ok()).find(|mount| mount.majmin == device)?;

    // The kernel escapes a space, and the parser leaves it so.
    Some((mount.fs_type, mount.mount_point.to_string_lossy().replace("\\040", " ")))
}

fn text(path: &str) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    Some(text.trim().to_owned()).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_is_found_behind_odd_ones() {
        let mountinfo = b"no mount\n21 1 0:9 / /caf\xe9 rw - tmpfs tmpfs rw\n\
            22 1 254:0 / /my\\040data rw,relatime shared:1 - ext4 /dev/vda rw\n";
        assert_eq!(find_mount(mountinfo, "254:0"), Some(("ext4".to_owned(), "/my data".to_owned())));
        assert_eq!(find_mount(mountinfo, "254:1"), None);
    }

    #[test]
    fn knows_this_machine() {
        let facts = facts(&BTreeSet::new());
        assert!(!facts.kernel.is_empty());
        assert!(facts.processors > 0 && facts.memory_bytes > 0);
    }
}
