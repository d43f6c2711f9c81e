//! What the machine lets this process have: cores, io_uring, locked memory, direct I/O and flushes. The start and
//! `ringraft doctor` both ask here.
//!
//! A missing permission is not a bug, and must not look like one.

use std::path::PathBuf;
use std::time::Duration;
use std::{fs, io, thread};

use glommio::GlommioError;
use ringraft_wal::glommio::file_system_of;
use ringraft_wal::lacks_direct_io;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

use crate::config::NodeConfig;
use crate::data_dir::disk::OnDisk;
use crate::host::{HostError, executor_builder, waiting};

/// glommio builds no executor below this limit of locked memory, not even for root.
const LOCKED_BYTES_MIN: u64 = 512 << 10;
/// An executor has three rings, and registers its buffers with each.
const RINGS: u64 = 3;
/// The locked bytes per entry of a ring: 64 for the submission, and 36 for its index and two completions, which Linux
/// may round up to 64.
const ENTRY_BYTES: u64 = 128;

/// The limit of locked memory that lets all shards of a node start. Every version of Linux counts the buffers against
/// it, and the rings before 5.12 and since 6.14. It counts neither for a process with `CAP_IPC_LOCK`, which root has.
/// The limit applies to all processes of a user together.
#[must_use]
pub fn locked_bytes(config: &NodeConfig) -> u64 {
    let ring = config.io_memory_bytes.next_multiple_of(4_096) + u64::from(config.io_ring_depth) * ENTRY_BYTES;
    (u64::from(config.shards) * (RINGS * ring + waiting::LOCKED_BYTES)).max(LOCKED_BYTES_MIN)
}

/// Raises a limit as far as this process may, and returns it. `None`: there is no limit.
pub fn raise_limit(resource: Resource) -> Option<u64> {
    let Rlimit { current, maximum } = getrlimit(resource);
    setrlimit(resource, Rlimit { current: maximum, maximum }).map_or(current, |()| maximum)
}

/// Checks that the shards may be pinned to their cores.
///
/// # Errors
/// A core is not allowed.
pub fn check_cores(config: &NodeConfig) -> Result<(), HostError> {
    on_all_cores(|| {
        let allowed = sched_getaffinity(None).unwrap_or_default();
        config.cpus.0.iter().try_for_each(|cpu| check_core(usize::from(*cpu), &allowed))
    })
}

/// Runs `work` while this thread may use every core of its cpuset. The affinity mask from `taskset` or `isolcpus` does
/// not limit a node, because a shard can be pinned to a core outside it.
pub fn on_all_cores<T>(work: impl FnOnce() -> T) -> T {
    let (before, mut all) = (sched_getaffinity(None), CpuSet::new());
    (0..CpuSet::MAX_CPU).for_each(|core| all.set(core));
    let _ = sched_setaffinity(None, &all); // if this is refused, the mask is a limit
    let result = work();
    let _ = before.and_then(|before| sched_setaffinity(None, &before));
    result
}

/// The number of cores that a node can use here, within its cpuset and its quota.
#[must_use]
pub fn usable_cores() -> usize {
    on_all_cores(|| thread::available_parallelism().map_or(1, std::num::NonZero::get))
}

fn check_core(core: usize, allowed: &CpuSet) -> Result<(), HostError> {
    let refused = |reason: String| {
        let allowed: Vec<String> =
            (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).map(|core| core.to_string()).collect();
        HostError::Core { core, reason, allowed: allowed.join(",") }
    };
    if core >= CpuSet::MAX_CPU {
        return Err(refused(format!("cores are numbered up to {}", CpuSet::MAX_CPU - 1)));
    }
    pin(core).map_err(|error| refused(error.to_string()))
}

/// Binds this thread to a core.
pub(in crate::host) fn pin(core: usize) -> io::Result<()> {
    let mut wanted = CpuSet::new();
    wanted.set(core);
    Ok(sched_setaffinity(None, &wanted)?)
}

/// The directory of a shard's log, or the nearest one above it that exists.
fn log_dir(config: &NodeConfig, shard: u16) -> Option<PathBuf> {
    let log = std::path::absolute(config.layout().shard(shard, &OnDisk).log).ok()?;
    log.ancestors().find(|dir| dir.is_dir()).map(PathBuf::from)
}

/// An explanation for the operator if a log is on a disk without direct I/O, which glommio needs.
pub(in crate::host) fn lack_of_direct_io(config: &NodeConfig) -> Option<String> {
    let dir = (0..config.shards).filter_map(|shard| log_dir(config, shard)).find(|log| lacks_direct_io(log))?;
    let file_system = file_system_of(&dir);
    Some(format!(
        "the file system of the log ({file_system}) has no direct I/O, so the node writes through the page cache and \
         flushes: put the data on ext4 or XFS to allow io_uring"
    ))
}

/// The warning for the log and for status reports if a shard falls back to epoll.
pub(in crate::host) fn fallback_caveat(cause: &str) -> String {
    format!("the slower fallback on epoll runs in place of io_uring. Cause: {cause}")
}

/// The builder of an executor with the rings and buffers of a shard.
pub(in crate::host) fn sized_builder(
    name: &str,
    cpu: Option<usize>,
    config: &NodeConfig,
) -> glommio::LocalExecutorBuilder {
    executor_builder(name, cpu, Duration::from_micros(config.spin_before_park_us))
        .ring_depth(config.io_ring_depth as usize)
        .io_memory(config.io_memory_bytes as usize)
}

/// Explains why the executor of a shard could not be built.
pub(in crate::host) fn not_built(shard: u16, config: &NodeConfig, error: &GlommioError<()>) -> HostError {
    // glommio keeps only the text of these errors.
    let text = error.to_string();
    let lacks_memory =
        text.contains("MemLockLimit") || text.contains(&io::Error::from_raw_os_error(libc::ENOMEM).to_string());
    let reason = match (error, getrlimit(Resource::Memlock).current) {
        (_, Some(limit)) if lacks_memory => {
            let (shards, limit, needed) = (config.shards, limit >> 10, locked_bytes(config).div_ceil(1 << 10));
            let lower = if limit < LOCKED_BYTES_MIN >> 10 { "" } else { ", or lower io_ring_depth or io_memory_bytes" };
            format!(
                "this user may lock {limit} KiB of memory in all its processes together, and the {shards} shard(s) of this \
                 node need {needed} KiB: raise the limit (`ulimit -l`; systemd: LimitMEMLOCK=infinity; docker: --ulimit \
                 memlock=-1){lower}"
            )
        }
        (GlommioError::IoError(error), _) if error.kind() == io::ErrorKind::Unsupported && !lacks_memory => {
            let setting = fs::read_to_string("/proc/sys/kernel/io_uring_disabled").unwrap_or_default();
            return HostError::Refused { cause: refusal(setting.trim(), &text) };
        }
        _ => text,
    };
    HostError::Executor { shard, reason }
}

/// Explains why io_uring is refused and how to allow it, given the value of `kernel.io_uring_disabled` and the error.
fn refusal(setting: &str, error: &str) -> String {
    const SELINUX: &str = "under SELinux, as on RHEL 9, the policy must allow create, map, read and write on anon_inode \
                           of type io_uring_t (`ausearch -m avc` shows what it denies)";
    let is = |code| error.contains(&io::Error::from_raw_os_error(code).to_string());
    match setting {
        // Every kernel with the setting has io_uring.
        "" if is(libc::ENOSYS) => String::from(
            "its kernel seems to be built without io_uring, as those of RHEL 9 are before 9.3: use another kernel. In a \
             container, a seccomp profile that does not allow io_uring_setup can look the same",
        ),
        "" | "0" if is(libc::EACCES) => format!("a security module denies it: {SELINUX}"),
        "" | "0" => String::from(
            "allow io_uring_setup, io_uring_enter and io_uring_register in the seccomp profile of its container or service \
             (for Docker: tools/deploy/seccomp.json); Linux must be 5.8 or newer",
        ),
        "1" => format!(
            "kernel.io_uring_disabled = 1 allows it for the members of kernel.io_uring_group only: run this process \
             in that group, or run `sysctl -w kernel.io_uring_disabled=0`; {SELINUX}"
        ),
        other => format!("kernel.io_uring_disabled = {other}: run `sysctl -w kernel.io_uring_disabled=0`; {SELINUX}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_who_refuses_and_the_remedy() {
        for (setting, code, cause) in [
            ("", libc::EPERM, "in the seccomp profile"),
            ("0", libc::ENOSYS, "in the seccomp profile"),
            ("", libc::ENOSYS, "built without io_uring"),
            ("0", libc::EACCES, "denies it: under SELinux"),
            ("1", libc::EPERM, "io_uring_group"),
            ("2", libc::EPERM, "io_uring_disabled=0`; under SELinux"),
        ] {
            let error = format!("failed to create an io_uring: {}", io::Error::from_raw_os_error(code));
            let said = HostError::Refused { cause: refusal(setting, &error) }.to_string();
            assert!(
                said.contains("does not let this process use io_uring") && said.contains(cause),
                "{setting}: {said}"
            );
        }
    }
}
