//! Fake machines: kernel files in a temporary directory.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::super::advice::{Advice, TunedNode};
use super::super::tree::Tree;

/// A machine.
pub(super) struct MadeUp(TempDir);

/// Interrupts of the network card; their affinity can be changed.
pub(super) const CARD_INTERRUPTS: [u32; 2] = [50, 51];
/// Interrupt of the SATA controller.
pub(super) const SATA_INTERRUPT: u32 = 60;

impl MadeUp {
    /// A machine without any files.
    pub(super) fn blank() -> Self {
        Self(tempfile::tempdir().expect("a directory"))
    }

    /// Two sockets with four cores of two threads each: 0-7 and 8-15, where N and N+4 share a core. The first socket
    /// has a network card and an SSD, the second a SATA disk. Linux has its default settings.
    pub(super) fn server() -> Self {
        let machine = Self::blank();
        for core in 0..16 {
            let (dir, first) = (format!("/sys/devices/system/cpu/cpu{core}"), core / 8 * 8 + core % 4);
            machine.file(&format!("{dir}/topology/thread_siblings_list"), format!("{first},{}", first + 4));
            machine.file(&format!("{dir}/cpufreq/scaling_governor"), "powersave");
            machine.file(&format!("{dir}/cpufreq/scaling_available_governors"), "performance powersave");
        }
        for (path, text) in [
            ("/sys/devices/system/cpu/online", "0-15"),
            ("/sys/devices/system/cpu/isolated", ""),
            ("/sys/devices/system/cpu/nohz_full", "(null)"),
            ("/sys/devices/system/node/node0/cpulist", "0-7"),
            ("/sys/devices/system/node/node1/cpulist", "8-15"),
            ("/sys/devices/system/clocksource/clocksource0/current_clocksource", "hpet"),
            ("/sys/devices/system/clocksource/clocksource0/available_clocksource", "tsc hpet acpi_pm"),
            ("/sys/kernel/mm/transparent_hugepage/enabled", "[always] madvise never"),
            ("/proc/self/status", "Name:\tringraft\nCpus_allowed_list:\t0-15\n"),
            (
                "/proc/self/mountinfo",
                "1 0 259:1 / / rw - ext4 /dev/x rw\n2 1 8:0 / /log rw - xfs /dev/sda rw,lazytime\n",
            ),
            ("/proc/interrupts", "     CPU0\n 50:  1 eth0-0\n 51:  1 eth0-1\n 60: 1 ahci\n 70: 1 nvme0q0\nNMI: 0\n"),
            ("/proc/swaps", "Filename\tType\tSize\n/dev/sdz2  partition 100\n"),
            ("/proc/sys/kernel/osrelease", "7.3.0"),
            ("/proc/sys/vm/swappiness", "60"),
            ("/proc/meminfo", "MemTotal: 9 kB\nHugePages_Free:   0\nHugepagesize: 2048 kB\n"),
            ("/proc/stat", "cpu  10 0 10 980 0 0 0 0 0 0\n"),
        ] {
            machine.file(path, text);
        }
        machine.card();
        machine.ssd();
        machine.disk("8:0", "1/ata1/sda", "[mq-deadline] none", "write back", "0");
        machine.file("/sys/devices/pci/1/numa_node", "1").interrupt("1", SATA_INTERRUPT, "8-15");
        machine
    }

    fn card(&self) {
        for number in CARD_INTERRUPTS {
            self.interrupt("0", number, "0-15");
        }
        self.file("/sys/devices/pci/0/numa_node", "0");
        self.file("/sys/devices/pci/0/net/eth0/operstate", "up");
        self.link("/sys/devices/pci/0/net/eth0/device", "/sys/devices/pci/0");
        self.link("/sys/class/net/eth0", "/sys/devices/pci/0/net/eth0");
        self.file("/sys/devices/virtual/net/lo/operstate", "unknown");
        self.link("/sys/class/net/lo", "/sys/devices/virtual/net/lo");
    }

    /// Adds an SSD with a partition, which has no queue of its own.
    fn ssd(&self) {
        self.disk("259:0", "2/nvme/nvme0/nvme0n1", "[none] mq-deadline", "write through", "0");
        self.file("/sys/devices/pci/2/numa_node", "0").interrupt("2", 70, "0-7");
        self.file("/sys/devices/pci/2/nvme/nvme0/nvme0n1/nvme0n1p1/partition", "1");
        self.link("/sys/dev/block/259:1", "/sys/devices/pci/2/nvme/nvme0/nvme0n1/nvme0n1p1");
    }

    /// A disk with its scheduler, its write cache, and whether it rotates.
    pub(super) fn disk(&self, number: &str, device_path: &str, scheduler: &str, cache: &str, rotates: &str) {
        let dir = format!("/sys/devices/pci/{device_path}");
        let name = device_path.rsplit('/').next().expect("its name");
        self.file(&format!("{dir}/queue/scheduler"), scheduler);
        self.file(&format!("{dir}/queue/write_cache"), cache);
        self.file(&format!("{dir}/queue/rotational"), rotates);
        self.link(&format!("/sys/dev/block/{number}"), &dir);
        self.link(&format!("/sys/block/{name}"), &dir);
    }

    /// An interrupt of the device in a slot.
    pub(super) fn interrupt(&self, slot: &str, number: u32, cores: &str) -> &Self {
        self.file(&format!("/sys/devices/pci/{slot}/irq"), "0");
        self.file(&format!("/sys/devices/pci/{slot}/msi_irqs/{number}"), "msix");
        self.file(&format!("/proc/irq/{number}/smp_affinity_list"), cores)
    }

    /// Makes an interrupt's affinity read-only, as kernels do for driver-managed interrupts.
    pub(super) fn fix(&self, number: u32) {
        let path = self.at(&format!("/proc/irq/{number}/smp_affinity_list"));
        fs::set_permissions(path, Permissions::from_mode(0o444)).expect("a file");
    }

    /// Writes a file, with its directories.
    pub(super) fn file(&self, path: &str, text: impl AsRef<[u8]>) -> &Self {
        let path = self.at(path);
        fs::create_dir_all(path.parent().expect("a directory")).expect("a directory");
        fs::write(path, text).expect("a file");
        self
    }

    pub(super) fn link(&self, path: &str, to: &str) {
        fs::create_dir_all(self.at(path).parent().expect("a directory")).expect("a directory");
        symlink(self.at(to), self.at(path)).expect("a link");
    }

    pub(super) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.at(path)).expect("a file").trim().to_owned()
    }

    pub(super) fn remove(&self, path: &str) {
        let path = self.at(path);
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.expect("it was there");
    }

    pub(super) fn tree(&self) -> Tree {
        Tree::new(self.0.path())
    }

    /// The advice for a node on this machine.
    pub(super) fn advise(&self, node: &TunedNode) -> Vec<Advice> {
        super::super::observe(&self.tree(), node)
    }

    /// The directory that stands for `/`.
    pub(super) fn root(&self) -> PathBuf {
        self.0.path().to_owned()
    }

    fn at(&self, path: &str) -> PathBuf {
        self.0.path().join(Path::new(path).strip_prefix("/").expect("an absolute path"))
    }
}
