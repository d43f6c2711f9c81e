//! Looks at what the machine gives the node, and puts it on the board: its memory and the volume of its logs.
//!
//! It runs on a thread of its own, because a file system may take long to answer. A shard measures the volume only
//! before it serves. The first shard reads the resident memory, because the memory accounting needs a value from the
//! same tick.
//! Invariant: the space of a volume is the size of its shards' files plus the free space. The shards' writes do not
//! change that sum, so an old measurement stays valid.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tracing::warn;

use super::quota;
use crate::capacity::disk::ShardFiles;
use crate::config::ValidNodeConfig;
use crate::config::memory::MemoryLimit;
use crate::data_dir::disk::OnDisk;
use crate::host::NodeContext;

const ROUND: Duration = Duration::from_millis(250);
/// The limit of a cgroup is looked up once in this many rounds.
const LIMIT_ROUNDS: u32 = 8;
/// The pause after a measurement of the volume, as a multiple of the time that the measurement took.
const PAUSE_FACTOR: u32 = 200;
/// The longest pause between two measurements of the volume.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// A warning is logged after this many failed measurements in a row. Fewer can occur while a repair renames a
/// directory.
const FAILURES_TO_WARN: u64 = 20;

/// Starts the thread.
///
/// # Errors
/// It could not be started.
pub(in crate::host) fn start(
    node: Arc<NodeContext>,
    config: Arc<ValidNodeConfig>,
    done: Arc<AtomicBool>,
) -> std::io::Result<()> {
    std::thread::Builder::new().name(String::from("resources")).spawn(move || {
        let (mut volume_at, mut limit, mut failures) = (Instant::now(), None, 0);
        for round in (0..LIMIT_ROUNDS).cycle().take_while(|_| !done.load(Ordering::Relaxed)) {
            if round == 0 {
                limit = MemoryLimit::of_process();
            }
            follow_cgroup(&node, limit.as_ref());
            let began = Instant::now();
            if began >= volume_at {
                let is_stale = !measure_volume(&node, &config) && is_volume_known(&node);
                failures = if is_stale { failures + 1 } else { 0 };
                if failures == FAILURES_TO_WARN {
                    warn!("free disk space cannot be measured, so its last value stays: is a log directory missing or unreadable?");
                } else if !is_stale {
                    volume_at = began + (began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
                }
            }
            std::thread::sleep(ROUND);
        }
    })?;
    Ok(())
}

/// Measures the volume unless the thread already has. A shard calls this before it serves, because without a
/// measurement its log would create files without a limit.
pub(in crate::host) fn measure_volume_if_unknown(node: &NodeContext, config: &ValidNodeConfig) {
    if !is_volume_known(node) {
        measure_volume(node, config);
    }
}

fn is_volume_known(node: &NodeContext) -> bool {
    !node.board().resources().volume_bytes.is_empty()
}

/// Puts the space of each shard's volume on the board, and returns whether that succeeded. The last result stays while
/// a directory is missing, as it is for a moment in a repair.
fn measure_volume(node: &NodeContext, config: &ValidNodeConfig) -> bool {
    let Some((space, is_under_quota)) = volume_bytes(config) else { return false };
    let mut board = node.board();
    let resources = board.resources_mut();
    (resources.volume_bytes, resources.files) = space.into_iter().unzip();
    resources.is_under_quota = is_under_quota;
    true
}

/// Puts the cgroup's memory limit and its kernel memory on the board. The kernel memory is ignored if the limit is more
/// than twice the budget: such a cgroup is shared with other programs, whose sockets it counts too.
fn follow_cgroup(node: &NodeContext, limit: Option<&MemoryLimit>) {
    let budget_bytes = node.board().resources().memory_budget_bytes;
    let kernel_bytes = limit.filter(|limit| limit.bytes / 2 <= budget_bytes).map_or(0, MemoryLimit::kernel_bytes);
    let mut board = node.board();
    board.resources_mut().memory_limit_bytes = limit.map_or(0, |limit| limit.bytes);
    board.resources_mut().kernel_bytes = kernel_bytes;
}

/// The kernel's count of the process's pages. Reading it takes a few microseconds, and waits for nothing.
pub(in crate::host) struct ResidentMemory(File);

impl ResidentMemory {
    pub(in crate::host) fn open() -> Option<Self> {
        File::open("/proc/self/statm").ok().map(Self)
    }

    /// The resident memory without the pages of files, which the kernel can take back (proc_pid_statm(5)).
    pub(in crate::host) fn bytes(&self) -> Option<u64> {
        let mut text = [0; 128];
        let length = self.0.read_at(&mut text, 0).ok()?;
        let mut pages =
            str::from_utf8(&text[..length]).ok()?.split(' ').skip(1).map_while(|field| field.parse::<u64>().ok());
        Some(pages.next()?.saturating_sub(pages.next()?) * rustix::param::page_size() as u64)
    }
}

/// The space and the files of each shard, and whether a quota bounds some of it. `None` if a directory is missing, or its file system reports
/// no size.
fn volume_bytes(config: &ValidNodeConfig) -> Option<(Vec<(u64, ShardFiles)>, bool)> {
    let mut is_under_quota = false;
    let dirs = (0..config.shards).map(|shard| config.layout().shard(shard, &OnDisk));
    let dirs = dirs.map(|shard| [shard.log, shard.new, shard.next].into_iter().find(|dir| dir.exists()));
    let dirs: Vec<_> = dirs.collect::<Option<_>>()?;
    let devices: Vec<u64> = dirs.iter().map(|dir| Some(fs::metadata(dir).ok()?.dev())).collect::<Option<_>>()?;
    let space = dirs.iter().zip(&devices).map(|(dir, device)| {
        let mut free = || {
            let found = rustix::fs::statvfs(dir).ok().filter(|found| found.f_blocks > 0)?;
            let (free_bytes, quota_bytes) =
                (found.f_bavail * found.f_frsize, quota::bytes_left(dir).unwrap_or(u64::MAX));
            is_under_quota |= quota_bytes < free_bytes;
            Some(free_bytes.min(quota_bytes))
        };
        let before = free()?;
        let files = fs::read_dir(dir).ok()?.filter_map(|entry| entry.ok()?.metadata().ok());
        let own: u64 = files.map(|file| file.len()).sum();
        let sharers = devices.iter().filter(|other| *other == device).count() as u64;
        Some((own + before.max(free()?) / sharers, ShardFiles { volume: *device, bytes: own }))
    });
    space.collect::<Option<_>>().map(|space| (space, is_under_quota))
}
