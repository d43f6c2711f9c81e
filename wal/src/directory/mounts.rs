//! The file system that a directory is on, from the kernel's list of mounts (proc_pid_mountinfo(5)).
//!
//! A write changes the time of its file. If that time goes into a journal whose commit waits for a paused disk, the writing
//! thread sleeps. Whether it does depends on the file system, on the option `lazytime`, and on the kernel:
//!
//! | Linux | ext4 with a journal and `lazytime` | XFS |
//! |---|---|---|
//! | before 6.0 | not relied on | may sleep: `xfs_file_write_checks` calls `file_modified` |
//! | 6.1 | `generic_update_time` only marks the time as dirty | `kiocb_modified` declines each new time, also with `lazytime` |
//! | 6.12 | may sleep: `inode_update_timestamps` raises `i_version` with each new time | as in 6.1 |
//! | from 7.1 | as in 6.1, by commit 834e98acb748 | `lazytime` spares the write that, by commit 85c871a02b03 |
//!
//! Invariant: `lazytime` counts only in 6.1 and from 7.1. Distributions backport changes to many other releases, so their
//! numbers prove nothing.

use std::fs;
use std::path::Path;

use procfs_core::KernelVersion;
use procfs_core::process::MountInfo;

/// The size that tmpfs gives an empty directory: `2 * BOGO_DIRENT_SIZE` in Linux's `mm/shmem.c`.
const TMPFS_DIRECTORY_BYTES: u64 = 40;

/// Where a directory is stored.
#[derive(Debug, PartialEq, Eq)]
pub struct Mount {
    /// Type of the file system.
    pub kind: String,
    /// Mount point.
    pub at: String,
    /// Number of the device, `major:minor`.
    pub device: String,
    /// It is an overlay that is configured to skip flushes.
    is_volatile: bool,
    /// It has the option `lazytime`, with which some kernels keep the new time of a file in memory.
    is_lazy: bool,
}

impl Mount {
    /// Whether the option `lazytime` would let each write of this file system pass its journal, on the running kernel.
    /// `read` returns the text of a file in `/proc`.
    #[must_use]
    pub fn gains_by_lazytime(&self, read: impl Fn(&str) -> Option<String>) -> bool {
        let Some(kernel) = kernel(read) else { return false };
        match self.kind.as_str() {
            "ext4" => kernel == (6, 1) || kernel >= (7, 1),
            "xfs" => kernel >= (7, 1),
            _ => false,
        }
    }

    /// Whether a write that changes the time of its file must put that time into a journal; `None` if that is unknown.
    /// `read` returns the text of a file in `/sys` or `/proc`.
    #[must_use]
    pub fn journals_times(&self, read: impl Fn(&str) -> Option<String>) -> Option<bool> {
        match self.kind.as_str() {
            "ext4" | "xfs" if self.is_lazy && self.gains_by_lazytime(&read) => Some(false),
            "xfs" => Some(true),
            "ext4" => {
                let device = read(&format!("/sys/dev/block/{}/uevent", self.device))?;
                let name = device.lines().find_map(|line| line.strip_prefix("DEVNAME="))?;
                let journal_task = read(&format!("/sys/fs/ext4/{name}/journal_task"))?;
                Some(journal_task.trim() != "<none>")
            }
            _ => None,
        }
    }

    /// Whether the thread that submits a direct overwrite to io_uring may sleep in it.
    ///
    /// io_uring first tries a write on that thread, and asks the file system not to wait. From Linux 6.0, XFS then declines
    /// a write that needs its journal, and a kernel worker repeats it. ext4 goes ahead, and waits for a commit that the disk
    /// holds up.
    fn write_may_sleep(&self, read: impl Fn(&str) -> Option<String>) -> bool {
        let declines = self.kind == "xfs" && kernel(&read).is_some_and(|kernel| kernel >= (6, 0));
        !declines && self.journals_times(read) != Some(false)
    }
}

/// The major and the minor number of the running kernel.
fn kernel(read: impl Fn(&str) -> Option<String>) -> Option<(u8, u8)> {
    let version: KernelVersion = read("/proc/sys/kernel/osrelease")?.trim().parse().ok()?;
    Some((version.major, version.minor))
}

/// The innermost mount that holds `dir`, by the text of `/proc/self/mountinfo`.
#[must_use]
pub fn mount_of(mountinfo: &str, dir: &Path) -> Option<Mount> {
    // Each line is parsed by itself, so that an odd one does not hide the others.
    let mounts = mountinfo.lines().filter_map(mount);
    // Of two mounts at the same point, the later one hides the earlier.
    mounts.filter(|mount| dir.starts_with(&mount.at)).max_by_key(|mount| mount.at.len())
}

fn mount(line: &str) -> Option<Mount> {
    let info = MountInfo::from_line(line).ok()?;

    let options = &info.super_options;
    let skips_fsync = options.get("fsync").is_some_and(|mode| mode.as_deref() == Some("volatile"));
    Some(Mount {
        // The kernel escapes a space, and the parser leaves it so.
        at: info.mount_point.to_string_lossy().replace("\\040", " "),
        is_volatile: options.contains_key("volatile") || skips_fsync,
        is_lazy: options.contains_key("lazytime"),
        kind: info.fs_type,
        device: info.majmin,
    })
}

fn own_mount(directory: &Path) -> Option<Mount> {
    let directory = directory.canonicalize().unwrap_or_else(|_| directory.to_owned());
    mount_of(&String::from_utf8_lossy(&fs::read("/proc/self/mountinfo").ok()?), &directory)
}

/// The type of the file system a directory is on, from the kernel's list of mounts.
#[must_use]
pub fn file_system_of(directory: &Path) -> String {
    own_mount(directory).map_or_else(|| String::from("unknown"), |mount| mount.kind)
}

/// Whether a direct overwrite in a directory may put the thread to sleep that submits it. In doubt, it may.
pub(crate) fn write_may_sleep(directory: &Path) -> bool {
    own_mount(directory).is_none_or(|mount| mount.write_may_sleep(|path| fs::read_to_string(path).ok()))
}

/// Describes the file system of an existing directory if it accepts a log but ignores flushes; otherwise `None`.
#[must_use]
pub fn ignored_flushes(directory: &Path) -> Option<&'static str> {
    if own_mount(directory).filter(|mount| mount.kind == "overlay")?.is_volatile {
        return Some("a volatile overlay");
    }
    // Detect an upper layer in memory by the sizes that the overlay passes on, because a container cannot see that
    // layer's mount. tmpfs gives an empty directory a typical size, and ramfs reports no blocks.
    let probe = directory.join(".ringraft-probe");
    fs::create_dir(&probe).ok(); // a crash may have left it
    let is_tmpfs = fs::metadata(&probe).is_ok_and(|found| found.len() == TMPFS_DIRECTORY_BYTES);
    fs::remove_dir(&probe).ok();
    let is_ramfs = rustix::fs::statvfs(directory).is_ok_and(|found| found.f_blocks == 0);
    (is_tmpfs || is_ramfs).then_some("an overlay over memory (tmpfs)")
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn only_the_option_makes_a_mount_volatile(path in "(/|volatile|[a-zé=])*", option in "(fsync=)?(volatile|auto)") {
            let line = format!("1 0 0:9 / / rw - overlay volatile rw,upperdir={path},{option},uuid=on");
            assert_eq!(mount(&line).unwrap().is_volatile, option.ends_with("volatile"));
            for (end, _) in line.char_indices() {
                assert_eq!(mount(&line[..end]).is_some(), line[..end].contains(" - overlay volatile "));
            }
        }
    }

    #[test]
    fn a_write_may_sleep_unless_the_mount_is_known_to_be_safe() {
        for (described, journal_task, may_sleep) in [
            ("ext4 /dev/mapper/data rw", Some("412\n"), true),
            ("ext4 /dev/mapper/data rw", None, true),
            ("ext4 /dev/mapper/data rw", Some("<none>\n"), false),
            ("ext4 /dev/mapper/data rw,lazytime,discard", Some("412\n"), false),
            ("xfs /dev/mapper/data rw", None, false),
            ("overlay overlay rw,lazytime", None, true),
        ] {
            let read = |path: &str| match path {
                "/sys/dev/block/253:1/uevent" => Some(String::from("MAJOR=253\nMINOR=1\nDEVNAME=dm-1\n")),
                "/sys/fs/ext4/dm-1/journal_task" => journal_task.map(String::from),
                "/proc/sys/kernel/osrelease" => Some(String::from("7.3.0\n")),
                _ => None,
            };
            let found = mount(&format!("1 0 253:1 / / rw - {described}")).unwrap();
            assert_eq!(found.write_may_sleep(read), may_sleep, "{described} with {journal_task:?}");
        }
    }

    #[test]
    fn a_mount_is_safe_only_on_the_kernels_whose_source_says_so() {
        for (release, ext4_may_sleep, xfs_may_sleep) in [
            ("5.14.0-503.el9.x86_64", true, true),
            ("6.1.0-50-cloud-amd64", false, false),
            ("6.8.0-60-generic", true, false),
            ("6.12.124+deb12-cloud-amd64", true, false),
            ("7.0.3", true, false),
            ("7.1.0", false, false),
            ("8.0.0", false, false),
            ("unknown", true, true),
        ] {
            let read = |path: &str| (path == "/proc/sys/kernel/osrelease").then(|| format!("{release}\n"));
            let may_sleep =
                |kind| mount(&format!("1 0 8:0 / / rw - {kind} /dev/sda rw,lazytime")).unwrap().write_may_sleep(read);
            assert_eq!([may_sleep("ext4"), may_sleep("xfs")], [ext4_may_sleep, xfs_may_sleep], "{release}");
        }
    }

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
