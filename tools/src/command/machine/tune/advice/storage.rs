//! Advice on the disks of the data directory and of the log.

use super::super::disks::{Disk, Disks, LogMount};
use super::super::setting::TuningChange;
use super::{Advice, Remedy};

/// Lists a property of each disk; `None` if no disk reports it.
fn of_each(disks: &Disks, say: impl Fn(&Disk) -> Option<String>) -> Option<String> {
    let said: Vec<String> =
        disks.found.iter().filter_map(|disk| Some(format!("{}: {}", disk.name, say(disk)?))).collect();
    let hidden = disks.hidden.iter().map(|dir| format!("{}: not measured here", dir.display()));
    (!said.is_empty()).then(|| said.into_iter().chain(hidden).collect::<Vec<_>>().join(", "))
}

/// Advice that explains why a setting could not be measured.
fn unknown(check: &'static str, disks: &Disks) -> Advice {
    match disks.hidden.first() {
        Some(dir) => Advice::not_measured(check, &format!("the machine shows no disk below {}", dir.display())),
        None => Advice::not_measured(check, "the disk does not report it"),
    }
}

pub(super) fn scheduler(disks: &Disks) -> Advice {
    const CHECK: &str = "I/O scheduler";
    const DIRECT: &str = "none";
    let Some(now) = of_each(disks, |disk| Some(disk.scheduler.as_ref()?.now.clone())) else {
        return unknown(CHECK, disks);
    };
    // A scheduler only saves seeks on rotating disks. For virtual disks, the host does that.
    let without_heads = disks.found.iter().filter(|disk| disk.is_virtual || !disk.is_rotating);
    let slowed = without_heads.filter_map(|disk| disk.scheduler.as_ref()).filter(|scheduler| scheduler.now != DIRECT);
    let changes: Vec<TuningChange> = slowed.filter_map(|scheduler| scheduler.to(DIRECT)).collect();
    if changes.is_empty() {
        return Advice::good(CHECK, now);
    }
    let why = "the writes of the log wait in a queue of the kernel, where reads may pass them";
    let files: Vec<&str> = changes.iter().map(|change| change.path.as_str()).collect();
    let command = format!("echo {DIRECT} | tee {}", files.join(" "));
    Advice::costly(CHECK, now, Remedy::new(DIRECT, why, command).with(changes))
}

/// `lazytime` holds for all programs on a file system, and a crash can set their files' times back. So an operator decides.
pub(super) fn file_times(disks: &Disks) -> Advice {
    const CHECK: &str = "file times";
    let Some(LogMount { mount, journals_times, gains_by_lazytime }) = &disks.log_mount else {
        return Advice::not_measured(CHECK, "the machine does not show whether the log's file system has a journal");
    };

    let place = format!("{} at {}", mount.kind, mount.at);
    if !journals_times {
        return Advice::good(CHECK, format!("{place}: no write waits for a journal"));
    }
    if !gains_by_lazytime {
        let now = "a kernel thread makes the writes that need the journal; lazytime does not spare that on this kernel";
        return Advice::good(CHECK, format!("{place}: {now}"));
    }

    let why =
        "a write of the log puts the time of its file into the journal, so it takes a detour through a kernel thread";
    let command = format!("mount -o remount,lazytime {}  # also add it in /etc/fstab, and restart the node", mount.at);
    Advice::costly(CHECK, format!("{place}, without lazytime"), Remedy::new("lazytime", why, command))
}

const WRITE_BACK: &str = "write back";

/// The disks with a volatile cache.
fn with_cache(disks: &Disks) -> Vec<&Disk> {
    disks.found.iter().filter(|disk| disk.write_cache.as_deref() == Some(WRITE_BACK)).collect()
}

/// Disabling the cache speeds up flushes only on some disks and increases wear, so an operator must decide.
pub(super) fn write_cache(disks: &Disks) -> Advice {
    const CHECK: &str = "write cache";
    let Some(now) = of_each(disks, |disk| disk.write_cache.clone()) else { return unknown(CHECK, disks) };
    let commands = with_cache(disks).into_iter().filter(|disk| !disk.is_virtual).map(|disk| match &disk.name {
        name if name.starts_with("nvme") => format!("nvme set-feature /dev/{name} --feature-id=6 --value=0"),
        name => format!("hdparm -W 0 /dev/{name}"),
    });
    let commands: Vec<String> = commands.collect();
    if commands.is_empty() {
        return Advice::good(CHECK, now);
    }
    let better = "off, if `ringraft doctor` then measures faster flushes";
    Advice::optional(CHECK, now, Remedy::new(better, "each flush has to empty the cache", commands.join("; ")))
}

/// The kernel knows whether a disk has a volatile cache, but not whether a capacitor protects it or what a host does.
pub(super) fn power_loss(disks: &Disks) -> Advice {
    const CHECK: &str = "power-loss protection";
    if let Some(disk) = disks.found.iter().find(|disk| disk.is_virtual) {
        return Advice::not_measured(
            CHECK,
            &format!("only the host of this machine knows what is behind {}", disk.name),
        );
    }
    let cached = with_cache(disks);
    let is_known = disks.hidden.is_empty() && disks.found.iter().all(|disk| disk.write_cache.is_some());
    let names = |disks: &[&Disk]| disks.iter().map(|disk| disk.name.as_str()).collect::<Vec<_>>().join(", ");
    if !cached.is_empty() {
        let forced =
            if cached.iter().all(|disk| disk.can_force_writes) { "; a single write can pass it (FUA)" } else { "" };
        let reason = format!("{} does not say whether its cache survives a power cut{forced}", names(&cached));
        return Advice::not_measured(CHECK, &reason);
    }
    if disks.found.is_empty() || !is_known {
        return unknown(CHECK, disks);
    }
    let all: Vec<&Disk> = disks.found.iter().collect();
    Advice::good(CHECK, format!("{}: no volatile cache, as the kernel sees it", names(&all)))
}
