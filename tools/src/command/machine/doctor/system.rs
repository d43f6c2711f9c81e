//! Kernel, io_uring, resource limits, cores.

use std::path::PathBuf;
use std::{fs, thread};

use ringraft_engine::config::{IoBackend, NodeConfig};
use ringraft_engine::host::{HostError, check_cores, locked_bytes, raise_limit, usable_cores};
use ringraft_wal::lacks_direct_io;
use rustix::process::Resource;

use super::{Finding, Level, directories};
use crate::command::machine::cores::ShardBounds;

/// The executor needs the io_uring of Linux 5.8.
const KERNEL_MIN: (u32, u32) = (5, 8);
/// A lower limit of open files than this gets a warning.
const OPEN_FILES_MIN: u64 = 4096;

pub(super) fn kernel() -> Finding {
    let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let release = release.trim();
    let (major, minor) = KERNEL_MIN;
    let finding = match version(release) {
        Some(version) if version >= KERNEL_MIN => Finding::ok("kernel", format!("Linux {release}")),
        Some(_) => Finding::bad(
            "kernel",
            format!("Linux {release} is older than {major}.{minor}"),
            format!("io_uring as ringraft uses it needs Linux {major}.{minor}"),
        ),
        None => Finding::new(
            "kernel",
            Level::Warn,
            format!("unknown release {release:?}"),
            "run on Linux with /proc mounted",
        ),
    };
    finding.with("release", release)
}

fn version(release: &str) -> Option<(u32, u32)> {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

pub(super) fn io_uring_allowed() -> Finding {
    let path = "/proc/sys/kernel/io_uring_disabled";
    let setting = fs::read_to_string(path).ok().map(|text| text.trim().to_owned());
    let remedy = "sysctl -w kernel.io_uring_disabled=0 (and in /etc/sysctl.d to keep it)";
    match setting.as_deref() {
        None => Finding::ok("io_uring allowed", "this kernel has no switch for it"),
        Some("0") => Finding::ok("io_uring allowed", "kernel.io_uring_disabled = 0"),
        Some("1") => {
            let text = "kernel.io_uring_disabled = 1: only for members of kernel.io_uring_group and the privileged";
            Finding::new("io_uring allowed", Level::Warn, text, remedy)
        }
        Some(other) => Finding::bad("io_uring allowed", format!("kernel.io_uring_disabled = {other}"), remedy),
    }
}

/// Starts the executors as a node does.
pub(super) fn executor(node: &NodeConfig, backend: IoBackend, logs: &[PathBuf]) -> Finding {
    const CHECK: &str = "io_uring works";
    let remedy = "do what this says, and look at the findings about the kernel and locked memory";
    if backend == IoBackend::Epoll {
        return match check_cores(node) {
            Ok(()) => Finding::bad(CHECK, "not tried, because io_backend is epoll", "set io_backend to auto")
                .with_fallback(backend),
            Err(reason) => Finding::bad(CHECK, reason.to_string(), "do what this says"),
        };
    }
    let direct: Vec<PathBuf> = logs.iter().filter(|log| !lacks_direct_io(log)).cloned().collect();
    match super::glommio::probe(node, &direct) {
        Ok(()) if direct.is_empty() => Finding::ok(CHECK, "the executors started"),
        Ok(()) => Finding::ok(CHECK, "the executors started; one wrote, synced and read a file with direct I/O"),
        Err(reason)
            if matches!(reason.downcast_ref(), Some(HostError::Refused { .. } | HostError::Executor { .. })) =>
        {
            Finding::bad(CHECK, reason.to_string(), remedy).with_fallback(backend)
        }
        Err(reason) => Finding::bad(CHECK, reason.to_string(), remedy),
    }
}

/// Checks the limit of locked memory. A low limit is only a warning: whether it matters depends on the kernel and the
/// user, which [`executor`] tests.
pub(super) fn memlock(node: &NodeConfig) -> Finding {
    let (limit, needed) = (raise_limit(Resource::Memlock), locked_bytes(node));
    let (kib, shards) = (needed.div_ceil(1 << 10), node.shards);
    let remedy = format!("ulimit -l {kib} (systemd: LimitMEMLOCK=infinity; docker: --ulimit memlock=-1)");
    let text = limit.map_or_else(|| "unlimited".to_owned(), |bytes| format!("{} KiB", bytes >> 10));
    let level = if limit.is_some_and(|bytes| bytes < needed) { Level::Warn } else { Level::Ok };
    let finding =
        Finding::new("locked memory", level, format!("{text}; {shards} shard(s) need up to {kib} KiB"), remedy);
    finding.with("limit_bytes", limit).with("needed_bytes", needed)
}

pub(super) fn open_files() -> Finding {
    let limit = raise_limit(Resource::Nofile);
    let text = limit.map_or_else(|| "unlimited".to_owned(), |files| format!("{files} descriptors"));
    let level = if limit.is_some_and(|files| files < OPEN_FILES_MIN) { Level::Warn } else { Level::Ok };
    let remedy =
        format!("ulimit -Hn {OPEN_FILES_MIN} or more (systemd: LimitNOFILE=): each client connection takes one");
    Finding::new("open files", level, text, remedy).with("limit", limit)
}

/// Checks that the number of shards suits the cores. `is_configured` means that `cpus` and `groups` are known from a
/// configuration file. `disk_shards` is the most that the disk holds, if that could be measured.
pub(super) fn cores(node: &NodeConfig, is_configured: bool, disk_shards: Option<u16>) -> Finding {
    let (cores, shards) = (usable_cores(), node.shards);
    let unpinned = thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let groups = if is_configured { Some(node.groups) } else { directories::stored_groups(&node.data_dir) };
    let bounds = ShardBounds { cores, groups, disk_shards };

    let remedy = if usize::from(shards) > cores {
        Some(String::from("have at most as many shards as cores, and no more than the disk holds"))
    } else if is_configured && node.cpus.0.is_empty() && usize::from(shards) > unpinned {
        Some(format!("set cpus: without it the shards share {unpinned} core(s), because of isolcpus or taskset"))
    } else {
        bounds.unused(shards)
    };

    let level = if remedy.is_some() { Level::Warn } else { Level::Ok };
    Finding::new("cores", level, format!("{cores} for {shards} shard(s)"), remedy.unwrap_or_default())
        .with("cores", cores)
}

/// The default (tick, shortest election timeout), in milliseconds.
pub(super) fn default_timers_ms() -> (u64, u64) {
    let defaults = NodeConfig::default();
    (defaults.tick_ms, defaults.election_timeout_min_ms())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernel_releases_are_read() {
        assert_eq!(version("6.18.44-fc-v657"), Some((6, 18)));
        assert_eq!(version("5.8"), Some((5, 8)));
        assert_eq!(version("5.10.0+"), Some((5, 10)));
        assert_eq!(version("weird"), None);
        assert!(version("5.4.1") < Some(KERNEL_MIN));
    }
}
